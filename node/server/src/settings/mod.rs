//! What a node is told: a TOML file, environment variables and flags.
//!
//! Precedence: flag > environment > file > default. Unknown keys are refused everywhere, and every error names
//! where it stands (file and line, variable or flag), the key and what was expected there. A setting never holds
//! a secret: keys are named by path.
//!
//! Each part of the program declares its own section, with defaults, bounds and meanings (`okno_settings::section`). Here
//! they are put together, with those of the process and its listeners. `docs/operator/settings.md` is made from them.

#[cfg(test)]
mod page;
#[cfg(test)]
mod tests;
pub mod warnings;

use crate::tasks::{connectors::ConnectorSection, scrub::ScrubSection};
use okno_api::features::accounts::esia::settings::EsiaSection;
use okno_api::features::{
    connectors::dispatch::ChannelsSection, files::store::FilesSection, reports::facts::ReportsSection,
    signatures::signer::SignerSection,
};
use okno_api::settings::ClientsSection;
use okno_api::web::settings::WebSection;
use okno_infra::settings::{Override, SettingsError, load_as};
use okno_infra::tls::TlsSection;
use okno_infra::{
    logs::{LogFormat, LogSection},
    security_log::SecuritySection,
    traces::TracingSection,
};
use okno_storage::files::KEY_NAME;
use std::path::Path;
pub use warnings::doubts;

use okno_cluster::RaftSection;
use okno_ops::{backup::BackupSection, disk::DiskSection, power::PowerSection};
use okno_runtime::ActorsSection;
use okno_settings::{ByteSize, Wrong, at_least, between, section};
use okno_storage::rocks::StorageSection;
use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf, time::Duration};

/// Where settings stand on an installed machine.
pub const SETTINGS_PATH: &str = "/etc/okno/okno.toml";

section! {
    /// All settings of a node, by the sections of the file.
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
        reports: ReportsSection = ReportsSection::default();
        files: FilesSection = FilesSection::default();
        signer: SignerSection = SignerSection::default();
        backup: BackupSection = BackupSection::default();
        power: PowerSection = PowerSection::default();
        channels: ChannelsSection = ChannelsSection::default();
        /// Connectors that this node starts with itself, starts again when they end, and ends with itself; 64 at most. Each
        /// is a table `[connectors.<name>]`; the name has 1 to 64 of a-z, 0-9, '.', '-', '_'.
        connectors: BTreeMap<String, ConnectorSection> = BTreeMap::new();
    }
    check = named_connectors;
}

fn named_connectors(settings: &Settings) -> Result<(), Wrong> {
    crate::tasks::connectors::check_names(settings.connectors.keys())
}

section! {
    /// Which cluster this node belongs to.
    pub struct ClusterSection {
        /// Required. The name in certificates: `okno://<name>/<kind>/<id>`. It outlives a restore, which gives the cluster a
        /// new id, so that the certificates of a region need not be issued again.
        name: String = String::new();
        /// Required. The cluster id given to `okno init`; the data directory must carry the same.
        id: Option<uuid::Uuid> = None;
        /// Node id → host:port clients reach that node at, for lists of members. Nodes left out are told by id only.
        client_addresses: BTreeMap<String, String> = BTreeMap::new();
    }
    check = one_cluster;
}

fn one_cluster(cluster: &ClusterSection) -> Result<(), Wrong> {
    okno_infra::identity::check_cluster_name(&cluster.name).map_err(|detail| Wrong::new("name", detail))?;
    if cluster.id.is_none() {
        return Err(Wrong::new("id", "required: the id given to `okno init`, a UUID"));
    }
    if cluster.client_addresses.keys().any(|id| id.parse::<u64>().is_err()) {
        let detail = "expected node ids as keys, such as 1 = \"host:7400\"";
        return Err(Wrong::new("client_addresses", detail));
    }
    Ok(())
}

section! {
    /// This node.
    pub struct NodeSection {
        /// Required. This node's id, from 1; it dies with its data directory.
        id: u64 = 0;
        /// Where its data lie.
        data_dir: PathBuf = PathBuf::from("/var/lib/okno");
        /// Threads that serve the network. Raft, apply and the shards have threads of their own.
        worker_threads: usize = 2, between(1, 64);
        /// How long SIGTERM waits for calls in flight after leadership was handed over.
        drain_timeout: Duration = Duration::from_secs(5);
    }
    check = some_node;
}

fn some_node(node: &NodeSection) -> Result<(), Wrong> {
    match node.id {
        0 => Err(Wrong::new("id", "required: this node's id, a number from 1")),
        _ => Ok(()),
    }
}

section! {
    /// The listener for the other nodes.
    pub struct PeersSection {
        /// Where it listens.
        listen: SocketAddr = SocketAddr::from(([0, 0, 0, 0], 7401));
        tls: TlsSection = TlsSection::default();
        /// A handshake that takes longer is cut off.
        handshake_timeout: Duration = Duration::from_secs(5);
        /// As for clients; a node's streams are opened again at once.
        connection_age_max: Duration = Duration::from_secs(24 * 3_600);
    }
}

section! {
    /// Metrics and health.
    pub struct OpsSection {
        /// Where they are served: plain HTTP without personal data, loopback unless told otherwise.
        listen: SocketAddr = SocketAddr::from(([127, 0, 0, 1], 7402));
    }
}

impl Settings {
    /// Address clients are told to reach this node at.
    pub fn clients_advertised(&self) -> String {
        if self.clients.advertise.is_empty() {
            self.clients.listen.to_string()
        } else {
            self.clients.advertise.clone()
        }
    }

    /// The effective settings as a file that would give them.
    pub fn to_toml(&self) -> String {
        toml::to_string_pretty(self).expect("settings are tables of plain values, which TOML can hold")
    }
}

/// Loads the file at `path` (if any) under `overrides`, which are given in ascending precedence.
pub fn load(path: Option<&Path>, overrides: &[Override]) -> Result<Settings, SettingsError> {
    load_as(path, overrides)
}

/// Returns the path of the key that encrypts this node's files.
pub fn key_path(settings: &Settings) -> PathBuf {
    settings.files.key.clone().unwrap_or_else(|| settings.peers.tls.key.with_file_name(KEY_NAME))
}
