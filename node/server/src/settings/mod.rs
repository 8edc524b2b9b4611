//! A node's settings, from a TOML file, environment variables and flags.
//!
//! Flags override environment variables, which override the file, which overrides the defaults. Unknown keys
//! are rejected in every source. Each error names the source (file and line, variable or flag), the key and
//! the expected value. A setting never holds a secret, only the path to one.
//!
//! Each component declares its own section, with defaults, bounds and descriptions
//! (`okno_settings::section`). This module combines them with the sections for the process and its listeners.
//! `docs/operator/settings.md` is generated from them.

#[cfg(test)]
mod page;
#[cfg(test)]
mod tests;
pub mod warnings;

use crate::tasks::{
    connectors::ConnectorSection, encryption::EncryptionSection, purge::PurgeSection, scrub::ScrubSection,
};
use okno_api::{
    blobs::FilesSection,
    features::{
        connectors::dispatch::ChannelsSection, proofs::notary::ProofSection, reports::facts::ReportsSection,
        signatures::signer::SignerSection,
    },
    settings::ClientsSection,
    web::settings::WebSection,
};
use okno_cluster::RaftSection;
use okno_infra::{
    logs::LogSection,
    security_log::SecuritySection,
    settings::{Override, SettingsError, load_as},
    tls::TlsSection,
    traces::TracingSection,
};
use okno_ops::{backup::BackupSection, disk::DiskSection, power::PowerSection, standby::StandbySection};
use okno_runtime::ActorsSection;
use okno_settings::{ByteSize, InvalidSetting, between, section};
use okno_storage::{files::KEY_NAME, rocks::StorageSection};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::{Path, PathBuf},
    time::Duration,
};

/// The default path of the settings file on an installed host.
pub const SETTINGS_PATH: &str = "/etc/okno/okno.toml";

section! {
    /// All settings of a node, grouped by the sections of the file.
    pub struct Settings {
        cluster: ClusterSection = ClusterSection::default();
        node: NodeSection = NodeSection::default();
        clients: ClientsSection = ClientsSection::default();
        web: WebSection = WebSection::default();
        peers: PeersSection = PeersSection::default();
        ops: OpsSection = OpsSection::default();
        raft: RaftSection = RaftSection::default();
        actors: ActorsSection = ActorsSection::default();
        storage: StorageSection = StorageSection::default();
        log: LogSection = LogSection::default();
        tracing: TracingSection = TracingSection::default();
        security: SecuritySection = SecuritySection::default();
        disk: DiskSection = DiskSection::default();
        scrub: ScrubSection = ScrubSection::default();
        purge: PurgeSection = PurgeSection::default();
        reports: ReportsSection = ReportsSection::default();
        files: FilesSection = FilesSection::default();
        signer: SignerSection = SignerSection::default();
        backup: BackupSection = BackupSection::default();
        standby: StandbySection = StandbySection::default();
        encryption: EncryptionSection = EncryptionSection::default();
        proof: ProofSection = ProofSection::default();
        power: PowerSection = PowerSection::default();
        channels: ChannelsSection = ChannelsSection::default();
        /// Connector processes that this node supervises, at most 64. They start and stop with the node, and
        /// are restarted when they exit. Each is a table `[connectors.<name>]`, whose name has 1 to 64
        /// characters from a-z, 0-9, '.', '-' and '_'.
        connectors: BTreeMap<String, ConnectorSection> = BTreeMap::new();
    }
    check = check_sections;
}

fn check_sections(settings: &Settings) -> Result<(), InvalidSetting> {
    if settings.files.bucket.overlaps(&settings.backup.bucket) {
        return Err(InvalidSetting::new(
            "files.bucket.url",
            "expected another bucket or prefix than backup.bucket.url",
        ));
    }
    crate::standby::check_settings(settings)?;
    crate::tasks::memory::check_settings(settings)?;
    crate::tasks::encryption::check_backups(settings)?;
    crate::tasks::connectors::check_names(settings.connectors.keys())
}

section! {
    /// The cluster that this node belongs to.
    pub struct ClusterSection {
        /// Required. The cluster's name in certificates: `okno://<name>/<kind>/<id>`. A restore gives the
        /// cluster a new id but retains its name, so the region's certificates need not be reissued.
        name: String = String::new();
        /// Required. The cluster id that was given to `okno init`. It must match the data directory.
        id: Option<uuid::Uuid> = None;
        /// The host:port at which clients reach each node, by node id, as reported in member lists. Nodes
        /// without an entry are listed by id only.
        client_addresses: BTreeMap<String, String> = BTreeMap::new();
    }
    check = check_cluster;
}

fn check_cluster(cluster: &ClusterSection) -> Result<(), InvalidSetting> {
    okno_infra::identity::check_cluster_name(&cluster.name)
        .map_err(|detail| InvalidSetting::new("name", detail))?;
    if cluster.id.is_none() {
        return Err(InvalidSetting::new("id", "required: the id given to `okno init`, a UUID"));
    }
    if cluster.client_addresses.keys().any(|id| id.parse::<u64>().is_err()) {
        let detail = "expected node ids as keys, such as 1 = \"host:7400\"";
        return Err(InvalidSetting::new("client_addresses", detail));
    }
    Ok(())
}

section! {
    /// This node's identity, data directory and process options.
    pub struct NodeSection {
        /// Required. This node's id, 1 or greater. It is tied to the data directory and cannot be reused if
        /// that is lost.
        id: u64 = 0;
        /// The directory that stores this node's data.
        data_dir: PathBuf = PathBuf::from("/var/lib/okno");
        /// The number of network threads for clients, and again for other nodes. Raft, apply and the shards
        /// have their own threads.
        worker_threads: usize = 2, between(1, 64);
        /// The resident memory that the node's process keeps to. Near it, the leader evicts the least recently used
        /// entities. It must exceed `storage.block_cache` and `storage.write_buffers` together by 256 MiB. `0B` means
        /// that sum and 768 MiB, which is 1 GiB by default.
        memory_max: ByteSize = ByteSize(0);
        /// How long a shutdown (SIGTERM) waits for calls in flight after leadership has been transferred.
        drain_timeout: Duration = Duration::from_secs(5);
    }
    check = check_node;
}

fn check_node(node: &NodeSection) -> Result<(), InvalidSetting> {
    match node.id {
        0 => Err(InvalidSetting::new("id", "required: this node's id, a number from 1")),
        _ => Ok(()),
    }
}

section! {
    /// The listener for connections from other nodes.
    pub struct PeersSection {
        /// The address on which this node listens for other nodes.
        listen: SocketAddr = SocketAddr::from(([0, 0, 0, 0], 7401));
        tls: TlsSection = TlsSection::default();
        /// The time after which an unfinished TLS handshake is aborted.
        handshake_timeout: Duration = Duration::from_secs(5);
        /// The age at which a peer connection is closed, as with `clients.connection_age_max`. The other node
        /// reconnects immediately.
        connection_age_max: Duration = Duration::from_secs(24 * 3_600);
    }
}

section! {
    /// Alarms, and the HTTP endpoints for metrics and health checks.
    pub struct OpsSection {
        /// The address of the metrics and health endpoints. They use plain HTTP and expose no personal data.
        /// The default accepts only local connections.
        listen: SocketAddr = SocketAddr::from(([127, 0, 0, 1], 7402));
        /// Alarms that this node does not raise, because their condition is intended. Only `BACKUP_ABSENT`,
        /// `CONNECTOR_ABSENT`, `LANDLOCK_MISSING` and `SCAN_DECODER_UNFIT` can be listed.
        accepted_alarms: Vec<String> = Vec::new();
    }
    check = check_ops;
}

fn check_ops(ops: &OpsSection) -> Result<(), InvalidSetting> {
    let acceptable = okno_infra::alarms::kinds::ACCEPTABLE;
    match ops.accepted_alarms.iter().find(|kind| !acceptable.contains(&kind.as_str())) {
        Some(kind) => {
            let detail = format!("{kind:?}: expected one of {}", acceptable.join(", "));
            Err(InvalidSetting::new("accepted_alarms", detail))
        }
        None => Ok(()),
    }
}

impl Settings {
    /// Returns the address advertised to clients: `clients.advertise`, or `clients.listen` if that is empty.
    pub fn clients_advertised(&self) -> String {
        if self.clients.advertise.is_empty() {
            self.clients.listen.to_string()
        } else {
            self.clients.advertise.clone()
        }
    }

    /// Serializes the effective settings as a TOML settings file.
    pub fn to_toml(&self) -> String {
        toml::to_string_pretty(self).expect("settings are tables of plain values, which TOML can hold")
    }
}

/// Loads the file at `path` (if any) and applies `overrides`, which are given in ascending precedence.
pub fn load(path: Option<&Path>, overrides: &[Override]) -> Result<Settings, SettingsError> {
    load_as(path, overrides)
}

/// Returns the path of the key that encrypts this node's files.
pub fn key_path(settings: &Settings) -> PathBuf {
    settings.files.key.clone().unwrap_or_else(|| settings.peers.tls.key.with_file_name(KEY_NAME))
}
