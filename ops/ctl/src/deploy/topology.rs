//! The contents of a topology file, and the names and addresses that follow from them.

use serde::{Deserialize, Deserializer, de::Error};
use std::{collections::BTreeMap, net::IpAddr, path::PathBuf};
use toml::Table;
use uuid::Uuid;

pub const CLIENTS_PORT: u16 = 7400;
pub const PEERS_PORT: u16 = 7401;
pub const METRICS_PORT: u16 = 7402;
pub const OFFICE_METRICS_PORT: u16 = 7412;
pub const PAGES_PORT: u16 = 8443;
pub const PUBLIC_PORT: u16 = 8444;
/// The port of the public pages on a load balancer. It differs from the staff's, so that a firewall can open only it.
pub const BALANCER_PUBLIC_PORT: u16 = 9443;

/// Paths are relative to the file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Topology {
    pub name: String,
    /// The id of a cluster that was restored, promoted or installed by hand.
    pub id: Option<Uuid>,
    /// The first members of such a cluster, as `okno init --join` needs them.
    pub founders: Option<String>,
    /// An existing folder of `okno certificates`.
    pub authorities: Option<PathBuf>,
    #[serde(default)]
    pub packages: PathBuf,
    /// A folder whose contents go into `/etc/okno` on every node.
    pub files: Option<PathBuf>,
    /// The people and programs that get a client certificate, as `<kind>/<id>`.
    #[serde(default)]
    pub callers: Vec<String>,
    pub nodes: Vec<Node>,
    #[serde(default)]
    pub offices: Vec<Office>,
    #[serde(default)]
    pub ssh: Ssh,
    pub pages: Pages,
    /// The nodes' section `[backup]`.
    pub backup: Option<Table>,
    /// The signer's settings, and `files`: a folder whose contents go into `/etc/okno-signer`.
    pub signer: Option<Table>,
    /// Each connector's settings, and its `program`.
    #[serde(default)]
    pub connectors: BTreeMap<String, Table>,
    pub standby: Option<Standby>,
    pub copy: Option<Copy>,
    /// True if all hosts listen on IPv6 as well as IPv4.
    #[serde(default)]
    pub ipv6: bool,
    /// Further settings of all nodes.
    #[serde(default)]
    pub settings: Table,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Node {
    pub id: u64,
    /// The name or address at which clients and the other nodes reach the node.
    pub host: String,
    /// The name or address at which Ansible reaches it, if that is another one.
    pub ssh: Option<String>,
    /// The name at which browsers reach it.
    pub pages: Option<String>,
    /// The only address on which the node serves metrics, which need no certificate.
    pub metrics: Option<IpAddr>,
    #[serde(default)]
    pub settings: Table,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Office {
    pub code: String,
    /// The name at which the office's browsers reach the server.
    pub host: String,
    pub ssh: Option<String>,
    pub certificate: Option<PathBuf>,
    pub key: Option<PathBuf>,
    #[serde(default)]
    pub settings: Table,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Ssh {
    pub user: String,
    pub port: Option<u16>,
}

impl Default for Ssh {
    fn default() -> Self {
        Self { user: "root".to_owned(), port: None }
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pages {
    /// The name that the staff open. The nodes' names for browsers are under it.
    pub domain: String,
    /// The name that applicants open.
    pub public: Option<String>,
    /// The hosts that get HAProxy.
    #[serde(default, deserialize_with = "addresses")]
    pub balancers: Vec<IpAddr>,
    /// Further trusted proxies, such as a GOST TLS gateway.
    #[serde(default, deserialize_with = "addresses")]
    pub proxies: Vec<IpAddr>,
    pub certificate: Option<PathBuf>,
    pub key: Option<PathBuf>,
    /// The authority of `certificate`, against which the balancers verify the nodes.
    pub ca: Option<PathBuf>,
}

fn addresses<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<IpAddr>, D::Error> {
    let parse = |text: &String| {
        text.parse().map_err(|_| {
            D::Error::custom(format!(
                "{text:?} is not an IP address such as 192.0.2.5; the nodes recognise a proxy by its address, not by its name"
            ))
        })
    };
    Vec::<String>::deserialize(deserializer)?.iter().map(parse).collect()
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Standby {
    pub nodes: Vec<Node>,
    /// Further settings of the standby's nodes.
    #[serde(default)]
    pub settings: Table,
}

/// The host that pulls a copy of the backups, and rehearses restores from it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Copy {
    /// The directory of the copy.
    pub directory: PathBuf,
    /// A directory on an encrypted volume for rehearsals. Without it the host gets no key, and rehearses nothing.
    pub scratch: Option<PathBuf>,
    /// Where the host has mounted the backup target, if not at `backup.target`.
    pub from: Option<PathBuf>,
    /// Further options of `oknoctl backup pull`, such as `--keep-monthly=6`.
    #[serde(default)]
    pub options: Vec<String>,
}

impl Node {
    pub fn metrics_address(&self, otherwise: &str) -> String {
        address(&self.metrics.map_or(otherwise.to_owned(), |own| own.to_string()), METRICS_PORT)
    }
}

/// A node with its place in the file.
#[derive(Clone, Copy)]
pub struct Placed<'a> {
    pub node: &'a Node,
    pub is_standby: bool,
    index: usize,
}

impl Placed<'_> {
    /// Returns the dotted path of one of the node's keys.
    pub fn key(&self, key: &str) -> String {
        format!("{}nodes.{}.{key}", if self.is_standby { "standby." } else { "" }, self.index)
    }
}

impl Topology {
    /// Returns the nodes of both sites, those of the primary first.
    pub fn all_nodes(&self) -> impl Iterator<Item = Placed<'_>> {
        let standby = self.standby.iter().flat_map(|standby| standby.nodes.iter().enumerate());
        let primary =
            self.nodes.iter().enumerate().map(|(index, node)| Placed { node, is_standby: false, index });
        primary.chain(standby.map(|(index, node)| Placed { node, is_standby: true, index }))
    }

    /// Returns the address on which a host listens.
    pub fn any_address(&self, host: &str) -> &'static str {
        if self.ipv6 || host.contains(':') { "::" } else { "0.0.0.0" }
    }

    /// Returns the client addresses of the nodes of both sites.
    pub fn endpoints(&self) -> Vec<String> {
        self.all_nodes().map(|placed| address(&placed.node.host, CLIENTS_PORT)).collect()
    }

    /// Returns the name at which browsers reach a node.
    pub fn page_name(&self, node: &Node) -> String {
        match &node.pages {
            Some(name) => name.clone(),
            None if self.pages.covers(&node.host) => node.host.clone(),
            None => format!("n{}.{}", node.id, self.pages.domain),
        }
    }

    /// Returns every name that the certificate of the pages must have.
    pub fn page_names(&self) -> Vec<String> {
        let nodes = self.all_nodes().map(|placed| self.page_name(placed.node));
        [self.pages.domain.clone()].into_iter().chain(nodes).chain(self.pages.public.clone()).collect()
    }

    /// Returns the callers. There is always an administrator, because the playbooks need one.
    pub fn all_callers(&self) -> Vec<&str> {
        let has_admin = self.callers.iter().any(|caller| caller.starts_with("admin/"));
        self.callers.iter().map(String::as_str).chain((!has_admin).then_some("admin/deploy")).collect()
    }
}

impl Pages {
    /// Returns true if `name` is below the domain.
    pub fn covers(&self, name: &str) -> bool {
        name.strip_suffix(self.domain.as_str()).is_some_and(|rest| rest.ends_with('.'))
    }

    pub fn trusted_proxies(&self) -> Vec<IpAddr> {
        self.balancers.iter().chain(&self.proxies).copied().collect()
    }

    /// Returns the URL that the staff open. A proxy in front of the nodes serves the standard port.
    pub fn url(&self) -> String {
        if self.trusted_proxies().is_empty() {
            format!("https://{}:{PAGES_PORT}", self.domain)
        } else {
            format!("https://{}", self.domain)
        }
    }
}

/// Returns the full path of a connector's program, or `None` if neither the table nor the name says which it is.
pub fn connector_program(name: &str, table: &Table) -> Option<String> {
    let program = match (table.get("program"), name) {
        (Some(program), _) => program.as_str()?,
        (None, "smev") => "okno-smev",
        (None, "mail" | "sms") => "okno-notify",
        (None, _) => return None,
    };
    Some(if program.starts_with('/') { program.to_owned() } else { format!("/usr/bin/{program}") })
}

/// The programs of the shipped connectors that a node can run. They all take `--config FILE --check`.
pub const SHIPPED_CONNECTORS: [&str; 3] =
    ["/usr/bin/okno-smev", "/usr/bin/okno-notify", "/usr/bin/okno-https"];

/// Formats `host:port`, with an IPv6 address in brackets.
pub fn address(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Formats a member list as `okno init --members` takes it.
pub fn members(nodes: &[Node]) -> String {
    let member = |node: &Node| format!("{}={}", node.id, address(&node.host, PEERS_PORT));
    nodes.iter().map(member).collect::<Vec<_>>().join(",")
}
