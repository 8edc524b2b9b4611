//! The layout of a test cluster: its binary, addresses, data directories and launch commands.

use crate::harness::cluster::{DevFile, NodeEntry, okno_of};
use crate::harness::pki::{self, Leaf};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

/// The layout of a cluster. The default is three nodes on the loopback address.
#[derive(Debug, Clone)]
pub struct Plan {
    pub nodes: usize,
    /// A binary to run instead of `okno`.
    pub binary: Option<PathBuf>,
    /// Environment variables for every node.
    pub env: BTreeMap<String, OsString>,
    /// The address on which each node listens for clients, peers and health checks. The default is loopback.
    pub hosts: BTreeMap<u64, IpAddr>,
    /// Alternative data directories, for example on a mounted device. They must be absent or empty.
    pub data: BTreeMap<u64, PathBuf>,
    /// The proxy address through which peers reach a node, if they do not connect directly.
    pub through: BTreeMap<u64, SocketAddr>,
    pub launch: BTreeMap<u64, Launch>,
    /// Settings for every node, as (section, key, value).
    pub settings: Vec<(&'static str, &'static str, toml::Value)>,
}

/// How one node's process is launched.
#[derive(Debug, Clone, Default)]
pub struct Launch {
    /// A wrapper command to which the node's command line is appended, such as `ip netns exec NAME` or
    /// `strace …`.
    pub prefix: Vec<OsString>,
    pub env: BTreeMap<String, OsString>,
}

impl Launch {
    pub fn by(prefix: impl IntoIterator<Item = impl Into<OsString>>) -> Self {
        Self { prefix: prefix.into_iter().map(Into::into).collect(), env: BTreeMap::new() }
    }

    #[must_use]
    pub fn env(mut self, name: &str, value: impl Into<OsString>) -> Self {
        self.env.insert(name.to_owned(), value.into());
        self
    }
}

impl Default for Plan {
    fn default() -> Self {
        Self::of(3)
    }
}

impl Plan {
    pub fn of(nodes: usize) -> Self {
        Self {
            nodes,
            binary: None,
            env: BTreeMap::new(),
            hosts: BTreeMap::new(),
            data: BTreeMap::new(),
            through: BTreeMap::new(),
            launch: BTreeMap::new(),
            settings: Vec::new(),
        }
    }

    #[must_use]
    pub fn host(mut self, node: u64, host: IpAddr) -> Self {
        self.hosts.insert(node, host);
        self
    }

    #[must_use]
    pub fn data(mut self, node: u64, directory: impl Into<PathBuf>) -> Self {
        self.data.insert(node, directory.into());
        self
    }

    #[must_use]
    pub fn through(mut self, node: u64, proxy: SocketAddr) -> Self {
        self.through.insert(node, proxy);
        self
    }

    #[must_use]
    pub fn launch(mut self, node: u64, launch: Launch) -> Self {
        self.launch.insert(node, launch);
        self
    }

    #[must_use]
    pub fn setting(
        mut self,
        section: &'static str,
        key: &'static str,
        value: impl Into<toml::Value>,
    ) -> Self {
        self.settings.push((section, key, value.into()));
        self
    }

    pub fn ids(&self) -> impl Iterator<Item = u64> {
        1..=self.nodes as u64
    }
}

/// Moves prepared, stopped nodes to the plan's addresses and directories, recreating their certificates,
/// settings and data.
pub(crate) fn rehome(file: &mut DevFile, plan: &Plan) {
    if plan.hosts.is_empty() && plan.data.is_empty() && plan.through.is_empty() {
        return;
    }
    let moved = |address: &mut SocketAddr, host: Option<&IpAddr>| {
        if let Some(host) = host {
            address.set_ip(*host);
        }
    };
    for entry in &mut file.nodes {
        let host = plan.hosts.get(&entry.id);
        moved(&mut entry.clients, host);
        moved(&mut entry.peers, host);
        moved(&mut entry.health, host);
    }
    let clients = pki::Authority::open(&file.authorities["clients"]);
    let peers = pki::Authority::open(&file.authorities["peers"]);
    let directory: Vec<(String, toml::Value)> = file
        .nodes
        .iter()
        .map(|entry| (entry.id.to_string(), toml::Value::from(entry.clients.to_string())))
        .collect();
    let member = |entry: &NodeEntry| {
        format!("{}={}", entry.id, plan.through.get(&entry.id).copied().unwrap_or(entry.peers))
    };
    let members: Vec<String> = file.nodes.iter().map(member).collect();
    for entry in &mut file.nodes {
        if let Some(host) = plan.hosts.get(&entry.id) {
            let uri = format!("okno://{}/peer/{}", file.cluster, entry.id);
            clients.issue_into(&entry.server, &Leaf::server(&uri, pki::fresh_serial()).at(*host));
            peers.issue_into(&entry.peer, &Leaf::peer(&uri, pki::fresh_serial()).at(*host));
        }
        std::fs::remove_dir_all(&entry.data).expect("a data directory that was just made");
        if let Some(data) = plan.data.get(&entry.id) {
            entry.data.clone_from(data);
        }
        edit(entry, |table| {
            let addresses = toml::Table::from_iter(directory.iter().cloned());
            put(table, "cluster", "client_addresses", addresses.into());
            put(table, "node", "data_dir", path_value(&entry.data));
            put(table, "clients", "listen", entry.clients.to_string().into());
            put(table, "peers", "listen", entry.peers.to_string().into());
            put(table, "ops", "listen", entry.health.to_string().into());
        });
        let settings = entry.settings.to_str().expect("temporary folders have plain names");
        let output =
            okno_of(plan.binary.as_deref(), &["init", "--config", settings, "--members", &members.join(",")]);
        assert!(
            output.status.success(),
            "okno init of node {} failed: {}",
            entry.id,
            String::from_utf8_lossy(&output.stderr)
        );
    }
    set_endpoints(&file.context, file.nodes.iter().map(|entry| entry.clients.to_string()).collect());
}

/// Sets the endpoints in an `oknoctl` context file.
pub(crate) fn set_endpoints(context: &Path, endpoints: Vec<String>) {
    let text = std::fs::read_to_string(context).expect("the context file was written");
    let mut table: toml::Table = text.parse().expect("okno dev wrote TOML");
    table.insert("endpoints".to_owned(), endpoints.into());
    std::fs::write(context, table.to_string()).expect("the context file can be written");
}

pub(crate) fn path_value(path: &Path) -> toml::Value {
    path.to_str().expect("temporary folders have plain names").into()
}

/// Changes a node's settings file.
pub(crate) fn edit(entry: &NodeEntry, change: impl FnOnce(&mut toml::Table)) {
    let text = std::fs::read_to_string(&entry.settings).expect("the settings are readable");
    let mut table: toml::Table = text.parse().expect("okno dev wrote TOML");
    change(&mut table);
    std::fs::write(&entry.settings, table.to_string()).expect("the settings are writable");
}

/// The settings that have no default, and are therefore absent from a generated file.
const UNSET_BY_DEFAULT: [&str; 7] =
    ["keep_log_for", "keep_log_bytes", "of", "public_listen", "scanner", "alarm", "silence_min"];

/// Overwrites a setting. Panics if it is unknown, so that a misspelt name does not go unnoticed.
pub(crate) fn put(table: &mut toml::Table, section: &str, key: &str, value: toml::Value) {
    let section = section.split('.').fold(table, |table, name| {
        table.get_mut(name).and_then(toml::Value::as_table_mut).expect("a section of the settings")
    });
    let replaced = section.insert(key.to_owned(), value).is_some();
    assert!(replaced || UNSET_BY_DEFAULT.contains(&key), "{key} is no setting");
}
