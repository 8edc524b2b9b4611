//! The rules of a topology that its types cannot express.

use super::{
    source::{Source, nearest},
    topology::{CLIENTS_PORT, SHIPPED_CONNECTORS, Topology, address, connector_program},
};
use okno_ops::backup::crypt::Recipients;
use okno_pki::identity::{Caller, Kind, check_cluster_name};
use okno_proto::address::Address;
use std::{
    collections::BTreeSet,
    net::IpAddr,
    path::{Component, Path},
};
use toml::{Table, Value};

/// The maximum number of nodes of one site. Clients list both sites, and take at most 16 endpoints.
const NODES_MAX: usize = 7;
const OFFICES_MAX: usize = 1_000;
const CALLERS_MAX: usize = 1_000;
/// The folders that the node's systemd unit lets it write to, besides its data.
const WRITABLE: [&str; 3] = ["/mnt", "/media", "/srv"];

/// The settings of a node that follow from the topology, and on which the playbooks rely.
const NODE_MANAGED: &[&str] = &[
    "cluster",
    "node.id",
    "node.data_dir",
    "clients.listen",
    "clients.advertise",
    "clients.tls",
    "peers.listen",
    "peers.tls",
    "ops.listen",
    "web.listen",
    "web.public_listen",
    "web.certificate",
    "web.key",
    "web.addresses",
    "web.domain",
    "web.proxies",
    "backup.recipients",
    "standby.of",
    "standby.members",
    "standby.identity",
];
const OFFICE_MANAGED: &[&str] =
    &["cluster", "office.code", "office.data_dir", "ops.listen", "web.certificate", "web.key"];
const CONNECTOR_MANAGED: &[&str] = &["okno", "connector.instance"];

struct Checker<'a> {
    source: &'a Source,
    topology: &'a Topology,
    problems: Vec<String>,
}

/// Returns every mistake in the topology.
pub fn problems(source: &Source, topology: &Topology) -> Vec<String> {
    let mut checker = Checker { source, topology, problems: Vec::new() };
    checker.cluster();
    checker.nodes();
    checker.pages();
    checker.offices();
    checker.backup();
    checker.connectors();
    checker.problems
}

/// Returns what is allowed but probably not meant.
pub fn warnings(source: &Source, topology: &Topology) -> Vec<String> {
    let mut found = Vec::new();
    if topology.nodes.len() < 3 {
        found.push(source.problem("nodes", "with fewer than three nodes, every restart stops the service"));
    }
    if topology.backup.is_none() {
        found.push("the topology has no [backup], so the cluster takes no backups".to_owned());
    }
    found
}

impl Checker<'_> {
    fn fail(&mut self, key: &str, detail: impl AsRef<str>) {
        self.problems.push(self.source.problem(key, detail));
    }

    fn cluster(&mut self) {
        let topology = self.topology;
        if let Err(detail) = check_cluster_name(&topology.name) {
            self.fail("name", detail);
        }
        if let Some(founders) = &topology.founders {
            if let Err(detail) = okno_ops::members::parse(founders) {
                self.fail("founders", detail);
            } else if topology.id.is_none() {
                self.fail("founders", "it describes an existing cluster, so `id` is needed too");
            }
        }
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "._-@".contains(letter);
        let user = &topology.ssh.user;
        if user.is_empty() || user.starts_with('-') || !user.chars().all(is_plain) {
            self.fail("ssh.user", format!("expected a user name, found {user:?}"));
        }
        if topology.ssh.port == Some(0) {
            self.fail("ssh.port", "expected a port from 1 to 65535");
        }
        if topology.callers.len() > CALLERS_MAX {
            return self.fail("callers", format!("expected at most {CALLERS_MAX}"));
        }
        for (index, caller) in topology.callers.iter().enumerate() {
            if let Err(detail) = check_caller(caller) {
                self.fail(&format!("callers.{index}"), detail);
            } else if topology.callers[..index].contains(caller) {
                self.fail(&format!("callers.{index}"), format!("{caller} is listed twice"));
            }
        }
    }

    fn nodes(&mut self) {
        let topology = self.topology;
        let standby = topology.standby.as_ref().map(|standby| ("standby.nodes", standby.nodes.len()));
        for (key, count) in [("nodes", topology.nodes.len())].into_iter().chain(standby) {
            if !(1..=NODES_MAX).contains(&count) {
                return self.fail(key, format!("expected 1 to {NODES_MAX} nodes, found {count}"));
            }
        }
        let (mut ids, mut hosts, mut names) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
        for placed in topology.all_nodes() {
            let node = placed.node;
            let others =
                || topology.all_nodes().map(|other| other.node).filter(|other| !std::ptr::eq(*other, node));
            if node.id == 0 {
                self.fail(&placed.key("id"), "expected a number from 1");
            } else if !ids.insert(node.id) {
                self.fail(&placed.key("id"), format!("two nodes have the id {}", node.id));
            }
            if self.host(&placed.key("host"), &node.host) && !hosts.insert(&node.host) {
                self.fail(&placed.key("host"), format!("two nodes have the host {}", node.host));
            }
            if let Some(ssh) = &node.ssh {
                self.host(&placed.key("ssh"), ssh);
                if others().any(|other| other.ssh.as_ref().unwrap_or(&other.host) == ssh) {
                    self.fail(&placed.key("ssh"), format!("two nodes are reached at {ssh}"));
                }
            }
            if let Some(name) = &node.pages
                && self.name(&placed.key("pages"), name)
                && (!topology.pages.covers(name)
                    || !names.insert(name)
                    || others().any(|other| other.host == *name))
            {
                let detail = format!("expected a name of its own under {}", topology.pages.domain);
                self.fail(&placed.key("pages"), detail);
            }
            self.unmanaged(&placed.key("settings"), NODE_MANAGED);
        }
        self.unmanaged("settings", NODE_MANAGED);
        self.unmanaged("standby.settings", NODE_MANAGED);
        if self.source.has("settings.backup") {
            self.fail("settings.backup", "put these settings under [backup]");
        }
    }

    fn pages(&mut self) {
        let pages = &self.topology.pages;
        self.name("pages.domain", &pages.domain);
        if let Some(public) = &pages.public
            && self.name("pages.public", public)
            && (pages.covers(public) || *public == pages.domain)
        {
            self.fail(
                "pages.public",
                "expected a name outside pages.domain, which gets the staff's sessions",
            );
        }
        if pages.balancers.iter().collect::<BTreeSet<_>>().len() < pages.balancers.len() {
            self.fail("pages.balancers", "an address is listed twice");
        }
        if pages.certificate.is_some() && pages.ca.is_none() && !pages.balancers.is_empty() {
            self.fail(
                "pages.ca",
                "required: the balancers verify the nodes against the certificate's authority",
            );
        }
        if pages.certificate.is_none() && pages.ca.is_some() {
            self.fail("pages.ca", "it is used only with pages.certificate");
        }
    }

    fn offices(&mut self) {
        let topology = self.topology;
        if topology.offices.len() > OFFICES_MAX {
            return self.fail("offices", format!("expected at most {OFFICES_MAX}"));
        }
        let (mut codes, mut hosts) = (BTreeSet::new(), BTreeSet::new());
        for (index, office) in topology.offices.iter().enumerate() {
            let key = |key: &str| format!("offices.{index}.{key}");
            if !is_code(&office.code) {
                self.fail(&key("code"), format!("expected {CODE_FORM}, found {:?}", office.code));
            } else if !codes.insert(&office.code) {
                self.fail(&key("code"), format!("two offices have the code {}", office.code));
            }
            if self.name(&key("host"), &office.host) && !hosts.insert(&office.host) {
                self.fail(&key("host"), format!("two offices have the host {}", office.host));
            }
            if topology.pages.public.as_ref() == Some(&office.host)
                || topology.all_nodes().any(|one| one.node.host == office.host)
            {
                self.fail(&key("host"), "expected a name that neither the public site nor a node has");
            }
            if topology.pages.covers(&office.host) {
                self.fail(
                    &key("host"),
                    "expected a name outside pages.domain, which gets the nodes' sessions",
                );
            }
            if let Some(ssh) = &office.ssh {
                self.host(&key("ssh"), ssh);
            }
            self.unmanaged(&key("settings"), OFFICE_MANAGED);
        }
    }

    fn backup(&mut self) {
        let topology = self.topology;
        let Some(backup) = &topology.backup else {
            if topology.standby.is_some() {
                self.fail("standby", "a standby follows the backups, so [backup] is needed too");
            }
            return;
        };
        if let Some(target) = backup.get("target").and_then(Value::as_str).map(Path::new) {
            let is_below = |folder: &&str| target.starts_with(folder) && target != Path::new(folder);
            if !WRITABLE.iter().any(is_below) || target.components().any(|part| part == Component::ParentDir)
            {
                let detail =
                    "expected a folder under /mnt, /media or /srv, because the service writes nowhere else";
                self.fail("backup.target", detail);
            }
        } else if !backup.contains_key("bucket") {
            match backup.keys().find(|key| nearest(key, ["target"]).is_some()) {
                Some(key) if key != "target" => {
                    self.fail(
                        &format!("backup.{key}"),
                        format!("unknown key `{key}`; did you mean `target`?"),
                    );
                }
                _ => self.fail("backup.target", "expected a folder in quotation marks, or a `bucket`"),
            }
        }
        if backup.contains_key("recipients") {
            match Recipients::parse(&recipients(backup)) {
                Ok(parsed) if !parsed.is_empty() => {}
                Ok(_) => self.fail("backup.recipients", "expected a list of public keys (age1…)"),
                Err(error) => self.fail("backup.recipients", error.to_string()),
            }
        }
        if topology.standby.is_some() && backup.get("archive") == Some(&Value::Boolean(false)) {
            self.fail("backup.archive", "a standby follows the archive, so it must stay on");
        }
    }

    fn connectors(&mut self) {
        let topology = self.topology;
        for (name, table) in &topology.connectors {
            let key = format!("connectors.{name}");
            if !is_code(name) || name == "okno" {
                self.fail(&key, format!("expected {CODE_FORM}, other than okno"));
                continue;
            }
            let shipped = || SHIPPED_CONNECTORS.iter().filter_map(|path| path.strip_prefix("/usr/bin/"));
            match (connector_program(name, table), table.get("program").and_then(Value::as_str)) {
                (None, _) => {
                    let near = nearest(name, ["smev", "mail", "sms"])
                        .map(|near| format!("; did you mean `{near}`?"));
                    self.fail(
                        &key,
                        format!("only smev, mail and sms need no `program`{}", near.unwrap_or_default()),
                    );
                }
                (_, Some(program))
                    if !program.starts_with('/') && !shipped().any(|known| known == program) =>
                {
                    let known: Vec<&str> = shipped().collect();
                    self.fail(
                        &format!("{key}.program"),
                        format!("expected {} or a full path", known.join(", ")),
                    );
                }
                (Some(program), _) if program == SHIPPED_CONNECTORS[0] && topology.signer.is_none() => {
                    self.fail(&key, "okno-smev signs its messages, so [signer] is needed too");
                }
                _ => {}
            }
            self.unmanaged(&key, CONNECTOR_MANAGED);
        }
    }

    /// Refuses the keys under `table` that the topology sets itself.
    fn unmanaged(&mut self, table: &str, managed: &[&str]) {
        for key in managed.iter().map(|key| format!("{table}.{key}")) {
            if self.source.has(&key) {
                self.fail(&key, "this follows from the rest of the topology; remove it");
            }
        }
    }

    /// Checks a host name or an IP address, and returns true if it is valid.
    fn host(&mut self, key: &str, host: &str) -> bool {
        let is_dialled = Address::for_others(&address(host, CLIENTS_PORT)).is_ok();
        let is_plain = host.trim() == host && !host.ends_with('.') && !host.contains(char::is_uppercase);
        if !is_dialled || !is_plain {
            let odd = host.chars().find(|letter| !letter.is_ascii());
            let odd =
                odd.map(|odd| format!(", where {odd:?} is U+{:04X}", u32::from(odd))).unwrap_or_default();
            let form = "a host in lower-case Latin letters (xn--… for a Cyrillic name), without a port";
            self.fail(key, format!("expected {form}, found {host:?}{odd}"));
        }
        is_dialled && is_plain
    }

    /// Checks a host name for browsers, and returns true if it is valid.
    fn name(&mut self, key: &str, name: &str) -> bool {
        if name.parse::<IpAddr>().is_ok() {
            self.fail(key, "expected a name, because browsers' sessions belong to names");
            return false;
        }
        self.host(key, name)
    }
}

/// Returns the public keys that `[backup]` lists.
pub fn recipients(backup: &Table) -> Vec<String> {
    let listed = backup.get("recipients").and_then(Value::as_array).into_iter().flatten();
    listed.map(|key| key.as_str().map_or_else(|| key.to_string(), str::to_owned)).collect()
}

const CODE_FORM: &str = "1 to 40 lower-case Latin letters, digits, - and _";

fn is_code(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_".contains(&byte);
    (1..=40).contains(&text.len()) && !text.starts_with('-') && text.bytes().all(is_plain)
}

fn check_caller(caller: &str) -> Result<(), String> {
    let Some((kind, _)) = caller.split_once('/') else {
        return Err(format!("expected a kind and an id, such as admin/petrov, found {caller:?}"));
    };
    match (Kind::parse(kind), nearest(kind, Kind::ALL.map(Kind::name))) {
        (Some(Kind::Peer | Kind::Office), _) => {
            Err(format!("{caller}: `nodes` and `offices` get their certificates without being listed here"))
        }
        (Some(_), _) => Caller::parse(&format!("okno://region/{caller}"))
            .map(drop)
            .map_err(|_| format!("{caller:?}: an id has 1 to 64 Latin letters, digits and . _ : - @")),
        (None, Some(near)) => Err(format!("unknown kind `{kind}`; did you mean `{near}`?")),
        (None, None) => {
            Err(format!("unknown kind {kind:?}; kinds are {}", Kind::ALL.map(Kind::name).join(", ")))
        }
    }
}
