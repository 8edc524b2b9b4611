//! Creates the directory of a development cluster. It holds the authorities, certificates, and a settings
//! file and data directory for each node. Two files describe the cluster: `dev.json` for programs, and
//! `oknoctl.toml` for `oknoctl --config`.
//!
//! Invariants:
//!
//! - All paths in both files are absolute.
//! - A directory that holds anything other than a development cluster is never written to.
//! - A node's data directory is created only by `okno init`. `crate::past` may replace its contents before the first start.

use crate::{
    certificates::{Authority, AuthorityFiles, CertificateFiles, Realm},
    fixtures, ports,
};
use anyhow::{Context, Result, bail};
use okno_ops::volume;
use okno_pki::Usage;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
};

pub const DEV_FILE: &str = "dev.json";
pub const CONTEXT_FILE: &str = "oknoctl.toml";

/// The parent domain of the nodes' pages. Each node has its own host name, as in production, because browsers
/// scope cookies by name and not by port. Browsers resolve all names under `localhost` to the local host.
pub const PAGES_DOMAIN: &str = "okno.localhost";
/// The made-up region's emblem, which lies beside each node's settings.
const EMBLEM_FILE: &str = "emblem.svg";

fn loopback(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

/// The contents of `dev.json`, which describes a development cluster to other programs.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DevFile {
    /// The cluster's name in certificates.
    pub cluster: String,
    pub cluster_id: uuid::Uuid,
    pub directory: PathBuf,
    /// The id of the `okno dev` process that runs the nodes, or `None` while no node runs.
    pub pid: Option<u32>,
    pub nodes: Vec<NodeEntry>,
    /// The client addresses of all nodes, as URLs.
    pub endpoints: Vec<String>,
    pub authorities: BTreeMap<String, AuthorityFiles>,
    /// The certificate and key of each identity, keyed by `<kind>/<id>`.
    pub identities: BTreeMap<String, CertificateFiles>,
    /// The context file for `oknoctl --config`.
    pub context: PathBuf,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NodeEntry {
    pub id: u64,
    pub endpoint: String,
    pub clients: SocketAddr,
    pub peers: SocketAddr,
    pub health: SocketAddr,
    /// The URL of the node's pages. It is empty in directories created by older versions.
    #[serde(default)]
    pub pages: String,
    pub settings: PathBuf,
    pub data: PathBuf,
    pub log: PathBuf,
    pub server: CertificateFiles,
    pub peer: CertificateFiles,
    /// The node's process id while it runs.
    pub pid: Option<u32>,
}

impl DevFile {
    pub fn path(directory: &Path) -> PathBuf {
        directory.join(DEV_FILE)
    }

    pub fn read(directory: &Path) -> Result<Self> {
        let path = Self::path(directory);
        let text = std::fs::read(&path).with_context(|| format!("reading {}", path.display()))?;
        serde_json::from_slice(&text)
            .with_context(|| format!("{} is not what okno dev wrote", path.display()))
    }

    /// Writes `dev.json` through a temporary file and a rename, so that readers never see a partial file.
    pub fn write(&self) -> Result<()> {
        let path = Self::path(&self.directory);
        let temporary = self.directory.join(".dev.json.new");
        let text = serde_json::to_vec_pretty(self).context("encoding dev.json")?;
        std::fs::write(&temporary, text).with_context(|| format!("writing {}", temporary.display()))?;
        std::fs::rename(&temporary, &path).with_context(|| format!("writing {}", path.display()))
    }

    pub fn identity(&self, kind: &str, id: &str) -> Result<&CertificateFiles> {
        let name = format!("{kind}/{id}");
        self.identities.get(&name).with_context(|| format!("dev.json names no certificate of {name}"))
    }

    pub fn clients_authority(&self) -> Result<&AuthorityFiles> {
        self.authorities.get(Realm::Clients.name()).context("dev.json names no authority of clients")
    }
}

/// Returns true if the directory already holds a development cluster.
pub fn is_prepared(directory: &Path) -> bool {
    DevFile::path(directory).is_file()
}

/// Creates a cluster of `nodes` nodes in an empty or missing directory, without starting it.
pub fn prepare(
    directory: &Path,
    nodes: u64,
    port_range: Option<std::ops::RangeInclusive<u16>>,
) -> Result<DevFile> {
    let contents = volume::contents(directory);
    if !contents.with_context(|| format!("reading {}", directory.display()))?.is_empty() {
        bail!("{} is not empty and holds no development cluster ({DEV_FILE})", directory.display());
    }
    make_private_directory(directory)?;
    let directory =
        &directory.canonicalize().with_context(|| format!("resolving {}", directory.display()))?;
    let authorities_directory = make_directory(directory, "ca")?;
    let identities_directory = make_directory(directory, "identities")?;
    let clients = Authority::create(Realm::Clients)?;
    let peers = Authority::create(Realm::Peers)?;
    let clients_files = clients.save(&authorities_directory)?;
    let peers_files = peers.save(&authorities_directory)?;

    let mut identities = BTreeMap::new();
    for (kind, id) in fixtures::identities() {
        let uri = format!("okno://{}/{kind}/{id}", fixtures::CLUSTER);
        let files =
            clients.issue(&identities_directory, &format!("{kind}-{id}"), Usage::Client, &uri, &[])?;
        identities.insert(format!("{kind}/{id}"), files);
    }

    let cluster_id = uuid::Uuid::new_v4();
    let per_node = 4;
    let ports = ports::free_ports(per_node * usize::try_from(nodes).context("number of nodes")?, port_range)?;
    let mut entries = Vec::new();
    for (id, ports) in (1..=nodes).zip(ports.chunks_exact(per_node)) {
        let [clients_port, peers_port, health_port, pages_port] = ports else {
            bail!("a node takes {per_node} ports")
        };
        let address = |port: &u16| loopback(*port);
        let node_directory = make_directory(directory, &format!("node-{id}"))?;
        let uri = format!("okno://{}/peer/{id}", fixtures::CLUSTER);
        let hosts = ["localhost".to_owned(), format!("okno-{id}"), Ipv4Addr::LOCALHOST.to_string()];
        let server = clients.issue(&node_directory, "server", Usage::Server, &uri, &hosts)?;
        let peer = peers.issue(&node_directory, "peer", Usage::Peer, &uri, &hosts)?;
        entries.push(NodeEntry {
            id,
            endpoint: format!("https://{}", address(clients_port)),
            clients: address(clients_port),
            peers: address(peers_port),
            health: address(health_port),
            pages: format!("http://n{id}.{PAGES_DOMAIN}:{pages_port}"),
            settings: node_directory.join("okno.toml"),
            data: node_directory.join("data"),
            log: node_directory.join("node.log"),
            server,
            peer,
            pid: None,
        });
    }
    for entry in &entries {
        let emblem = entry.settings.with_file_name(EMBLEM_FILE);
        std::fs::write(&emblem, include_str!("emblem.svg"))
            .with_context(|| format!("writing {}", emblem.display()))?;
        write_settings(entry, &settings(entry, &entries, cluster_id, &clients_files, &peers_files))?;
    }
    for entry in &entries {
        init(entry, &entries)?;
    }
    let file = DevFile {
        cluster: fixtures::CLUSTER.into(),
        cluster_id,
        directory: directory.clone(),
        pid: None,
        endpoints: entries.iter().map(|entry| entry.endpoint.clone()).collect(),
        nodes: entries,
        authorities: BTreeMap::from([
            (Realm::Clients.name().to_owned(), clients_files),
            (Realm::Peers.name().to_owned(), peers_files),
        ]),
        identities,
        context: directory.join(CONTEXT_FILE),
    };
    write_context(&file)?;
    Ok(file)
}

/// Returns the settings of a node that differ from the defaults.
fn settings(
    node: &NodeEntry,
    all: &[NodeEntry],
    cluster_id: uuid::Uuid,
    clients: &AuthorityFiles,
    peers: &AuthorityFiles,
) -> serde_json::Value {
    let tls = |authority: &AuthorityFiles, leaf: &CertificateFiles| {
        json!({
            "ca": authority.certificate,
            "certificate": leaf.certificate,
            "key": leaf.key,
            "revocation_lists": [authority.revocation_list],
        })
    };
    let addresses: BTreeMap<_, _> = all.iter().map(|entry| (entry.id.to_string(), entry.clients)).collect();
    let pages: Vec<_> = all.iter().map(|entry| &entry.pages).collect();
    let pages_port = node.pages.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
    json!({
        "cluster": { "name": fixtures::CLUSTER, "id": cluster_id, "client_addresses": addresses },
        // All nodes and their clients share one host.
        "node": { "id": node.id, "data_dir": node.data, "worker_threads": 1 },
        "clients": { "listen": node.clients, "tls": tls(clients, &node.server) },
        "peers": { "listen": node.peers, "tls": tls(peers, &node.peer) },
        // The demo takes no backups, and its connectors run only while a scenario does.
        "ops": { "listen": node.health, "accepted_alarms": ["BACKUP_ABSENT", "CONNECTOR_ABSENT"] },
        "web": {
            "listen": pages_port.map(loopback),
            "addresses": pages,
            "domain": PAGES_DOMAIN,
            // A person who tries the demo has no authenticator set up.
            "second_factor": [],
            "site": {
                "name": "МФЦ Вымышленной области",
                "name_en": "Imaginary Region Service Centres",
                "tagline": "Государственные и муниципальные услуги",
                "emblem": node.settings.with_file_name(EMBLEM_FILE),
                "colour": "#0b5c8a",
                "accent": "#e0a526",
                "phone": "+7 000 000-00-00",
                "email": "help@mfc.example",
                "address": "Вымышленск, пл. Примерная, 1",
            },
        },
        "storage": { "block_cache": "64 MiB", "write_buffers": "64 MiB" },
        "log": { "format": "text" },
    })
}

/// Writes a node's complete settings file. `okno check-config` produces it from the overrides in `overrides` and
/// the defaults.
fn write_settings(node: &NodeEntry, overrides: &serde_json::Value) -> Result<()> {
    let write = |text: String| {
        std::fs::write(&node.settings, text).with_context(|| format!("writing {}", node.settings.display()))
    };
    write(toml::to_string(overrides)?)?;
    let all = run_okno(node, "check-config", &[])?;
    write(format!(
        "# Settings of node {} of a development cluster, as `okno dev` wrote them.\n{all}",
        node.id
    ))
}

/// Sets a key of a section in a node's settings.
pub fn set(node: &NodeEntry, section: &str, key: &str, value: &str) -> Result<()> {
    let change = || {
        let text = std::fs::read_to_string(&node.settings)?;
        let mut table: toml::Table = text.parse()?;
        let own = table.entry(section).or_insert_with(|| toml::Table::new().into());
        own.as_table_mut().context("a section is a table")?.insert(key.into(), value.into());
        let heading: String =
            text.lines().take_while(|line| line.starts_with('#')).map(|line| format!("{line}\n")).collect();
        anyhow::Ok(std::fs::write(&node.settings, heading + &toml::to_string(&table)?)?)
    };
    change().with_context(|| format!("in {}", node.settings.display()))
}

/// Creates a node's data directory as an administrator would, by running `okno init` with the full list of
/// members.
fn init(node: &NodeEntry, all: &[NodeEntry]) -> Result<()> {
    let members: Vec<String> = all.iter().map(|entry| format!("{}={}", entry.id, entry.peers)).collect();
    run_okno(node, "init", &["--members", &members.join(",")]).map(drop)
}

/// Runs a subcommand of this program with a node's settings file, and returns its standard output.
fn run_okno(node: &NodeEntry, subcommand: &str, arguments: &[&str]) -> Result<String> {
    let binary = std::env::current_exe().context("finding this program's own file")?;
    let mut command = std::process::Command::new(&binary);
    for name in crate::processes::settings_env_vars() {
        command.env_remove(name);
    }
    command.arg(subcommand).arg("--config").arg(&node.settings).args(arguments);
    let output = command.output().with_context(|| format!("starting {} {subcommand}", binary.display()))?;
    if !output.status.success() {
        bail!(
            "okno {subcommand} of node {} failed: {}",
            node.id,
            String::from_utf8_lossy(&output.stderr).trim()
        );
    }
    Ok(String::from_utf8(output.stdout)?)
}

fn make_directory(parent: &Path, name: &str) -> Result<PathBuf> {
    let path = parent.join(name);
    std::fs::create_dir(&path).with_context(|| format!("making {}", path.display()))?;
    Ok(path)
}

/// Creates a directory, or restricts an existing one, so that only its owner has access. It will hold the
/// authorities' keys.
fn make_private_directory(path: &Path) -> Result<()> {
    use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
    if path.is_dir() {
        let private = std::fs::Permissions::from_mode(0o700);
        return std::fs::set_permissions(path, private)
            .with_context(|| format!("closing {}", path.display()));
    }
    let mut builder = std::fs::DirBuilder::new();
    builder.recursive(true).mode(0o700).create(path).with_context(|| format!("making {}", path.display()))
}

/// Writes the context file for `oknoctl --config`.
fn write_context(file: &DevFile) -> Result<()> {
    let authority = file.clients_authority()?;
    let admin = file.identity("admin", "dev")?;
    let text = |path: &Path| toml::Value::from(path.display().to_string());
    let mut table = toml::Table::new();
    let endpoints: Vec<String> = file.nodes.iter().map(|node| node.clients.to_string()).collect();
    table.insert("endpoints".into(), toml::Value::from(endpoints));
    table.insert("cluster".into(), toml::Value::from(file.cluster.clone()));
    table.insert("ca".into(), text(&authority.certificate));
    table.insert("cert".into(), text(&admin.certificate));
    table.insert("key".into(), text(&admin.key));
    // An administrator cannot open cases. Add an officer's identity for those calls, and for taking tickets.
    let officer = file.identity("operator", fixtures::STORY_OFFICER)?;
    let mut identities = toml::Table::new();
    for (name, identity) in [("operator", officer), ("auditor", file.identity("auditor", "revizor")?)] {
        let mut files = toml::Table::new();
        files.insert("cert".into(), text(&identity.certificate));
        files.insert("key".into(), text(&identity.key));
        identities.insert(name.to_owned(), toml::Value::Table(files));
    }
    table.insert("identity".into(), toml::Value::Table(identities));
    let text = toml::to_string(&table).context("encoding the context of oknoctl")?;
    let text = format!("# Context of a development cluster: oknoctl --config <this file> …\n{text}");
    std::fs::write(&file.context, text).with_context(|| format!("writing {}", file.context.display()))
}
