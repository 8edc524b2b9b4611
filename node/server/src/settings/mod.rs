//! What a node is told: a TOML file, environment variables and flags.
//!
//! Precedence: flag > environment > file > default. Unknown keys are refused everywhere, and every error names
//! where it stands (file and line, variable or flag), the key and what was expected there. A setting never holds
//! a secret: keys are named by path.
//!
//! Each part of the program declares its own section, with defaults, bounds and meanings (`okno_settings::section`). Here
//! they are put together, with those of the process and its listeners. `docs/operator/settings.md` is made from them.

mod doubts;
mod esia;
mod load;
#[cfg(test)]
mod page;
mod web;

pub use crate::{
    files::FilesSection,
    keepers::{connectors::ConnectorSection, reports::ReportsSection, scrub::ScrubSection},
    observability::{
        logs::{LogFormat, LogSection},
        security::SecuritySection,
        traces::TracingSection,
    },
    services::hand_out::ChannelsSection,
    signer::SignerSection,
};
pub use doubts::doubts;
pub use esia::EsiaSection;
pub use load::{ENV_PREFIX, Override, SettingsError, Source, load, load_as};
pub use web::WebSection;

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
    crate::keepers::connectors::check_names(settings.connectors.keys())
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
    crate::identity::check_cluster_name(&cluster.name).map_err(|detail| Wrong::new("name", detail))?;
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
    /// Certificates of this side, PEM. The files are watched: a change is taken over without a restart.
    pub struct TlsSection {
        /// Required. Authorities whose certificates are accepted here. Clients and peers have separate ones.
        ca: PathBuf = PathBuf::new();
        /// Required. This node's certificate.
        certificate: PathBuf = PathBuf::new();
        /// Required. Its key.
        key: PathBuf = PathBuf::new();
        /// Revocation lists; of several of one authority the newest counts. Once any is named, a certificate whose status no list
        /// tells is refused, and so is everything when a list has passed its next update.
        revocation_lists: Vec<PathBuf> = Vec::new();
    }
    check = no_plain_text;
}

fn no_plain_text(tls: &TlsSection) -> Result<(), Wrong> {
    let mut files = [("ca", &tls.ca), ("certificate", &tls.certificate), ("key", &tls.key)].into_iter();
    match files.find(|(_, path)| path.as_os_str().is_empty()) {
        Some((key, _)) => {
            Err(Wrong::new(key, "required: path of a PEM file; there is no listener without TLS"))
        }
        None => Ok(()),
    }
}

section! {
    /// The listener for clients.
    pub struct ClientsSection {
        /// Where it listens.
        listen: SocketAddr = SocketAddr::from(([0, 0, 0, 0], 7400));
        /// host:port clients reach this node at; `listen` if empty.
        advertise: String = String::new();
        tls: TlsSection = TlsSection::default();
        /// Connections beyond this are closed at once.
        connections_max: usize = 4_096, at_least(1);
        /// Handshakes at a time: they are the expensive part of a connection and come before authentication.
        handshakes_max: usize = 64, at_least(1);
        /// A handshake that takes longer is cut off.
        handshake_timeout: Duration = Duration::from_secs(5);
        /// A connection is asked to end after this, so that new certificates reach every client.
        connection_age_max: Duration = Duration::from_secs(3_600);
        /// HTTP/2 streams of one connection at a time.
        streams_per_connection_max: u32 = 256;
        /// A request larger than this is refused.
        message_size_max: ByteSize = ByteSize::mib(1), between(ByteSize::kib(64), ByteSize::mib(16));
        /// For calls that carry no deadline.
        deadline_default: Duration = Duration::from_secs(15);
        /// Watch streams at a time, over all clients.
        watches_max: usize = 2_048;
        /// Attached workstations at a time.
        workstations_max: usize = 8_192;
        /// A workstation is lost when nothing was heard of it for this long.
        workstation_lease: Duration = Duration::from_secs(15),
            // The leader needs the rest of the 30 s (R-R1).
            between(Duration::from_secs(1), Duration::from_secs(25))
                .because("an unattended window is marked within 30 s");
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
