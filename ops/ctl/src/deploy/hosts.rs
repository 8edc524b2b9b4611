//! Assembles the files of every host, and the Ansible inventory that tells the playbooks where they go.

use super::{
    Plan,
    certificates::Issuer,
    inputs::Files,
    services::{self, BALANCER_CA, BALANCER_PAIR},
    settings::{self, STANDBY_KEY},
    state::Sites,
    topology::{
        CLIENTS_PORT, Copy, Office, PEERS_PORT, Placed, SHIPPED_CONNECTORS, Topology, address,
        connector_program, members,
    },
};
use anyhow::{Context as _, Result, bail};
use okno_ops::certificates::Side;
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};
use std::{fs, os::unix::fs::MetadataExt as _};
use toml::Table;

/// The version of the inventory's variables. `ops/ansible/plays/rendered.yml` refuses another one.
const FORMAT: u32 = 1;

/// How a service takes a changed file.
#[derive(Clone, Copy, PartialEq)]
enum Change {
    /// It rereads the file by itself, and a renewal distributes it.
    Reread,
    /// It must be restarted.
    Restart,
    /// It must be reloaded, and a renewal does that too.
    Reload,
}

/// The files of one systemd service on one host.
struct Service<'a> {
    files: &'a mut Files,
    host: &'a str,
    listed: Vec<Value>,
}

impl<'a> Service<'a> {
    fn new(files: &'a mut Files, host: &'a str) -> Self {
        Self { files, host, listed: Vec::new() }
    }

    fn add(&mut self, path: &str, content: impl AsRef<[u8]>, change: Change) {
        self.add_checked(path, content, change, &[]);
    }

    /// Adds a file that `check`, followed by a path, must accept before it replaces the old one.
    fn add_checked(&mut self, path: &str, content: impl AsRef<[u8]>, change: Change, check: &[&str]) {
        self.listed.push(json!({
            "path": path,
            // The line that `sha256sum` prints for the file.
            "sum": format!("{}  {path}", hex::encode(Sha256::digest(content.as_ref()))),
            "renewed": change != Change::Restart,
            "watched": change != Change::Reread,
            "check": check,
        }));
        self.files.insert(format!("hosts/{}{path}", self.host), content.as_ref().to_vec());
    }
}

struct Renderer<'a> {
    plan: &'a Plan,
    sites: &'a Sites,
    issuer: &'a mut Issuer,
    files: Files,
}

/// Returns all rendered files.
pub fn render(plan: &Plan, sites: &Sites, issuer: &mut Issuer) -> Result<Files> {
    let topology = &plan.topology;
    let mut renderer = Renderer { plan, sites, issuer, files: Files::new() };
    let pages = match &plan.inputs.pages {
        Some(pair) => pair.clone(),
        None => renderer.issuer.pages("nodes", &topology.page_names())?,
    };
    let [mut nodes, mut standby, mut balancers, mut offices] = [(); 4].map(|()| Map::new());
    for placed in topology.all_nodes() {
        let name = format!("node-{}", placed.node.id);
        let variables = renderer.node(&name, placed, &pages)?;
        if placed.is_standby { &mut standby } else { &mut nodes }.insert(name, variables);
    }
    for (balancer, number) in topology.pages.balancers.iter().zip(1..) {
        let name = format!("balancer-{number}");
        let files = renderer.balancer(&name, &pages)?;
        balancers.insert(name, json!({"ansible_host": balancer, "okno_files": files}));
    }
    for office in &topology.offices {
        let name = format!("office-{}", office.code);
        let variables = renderer.office(&name, office)?;
        offices.insert(name, variables);
    }
    let inventory = json!({"all": {
        "vars": renderer.variables()?,
        "hosts": {"localhost": {"ansible_connection": "local", "ansible_become": false}},
        "children": {
            "okno_nodes": {"hosts": nodes},
            "okno_standby": {"hosts": standby},
            "okno_balancers": {"hosts": balancers},
            "okno_offices": {"hosts": offices},
        },
    }});
    check_plain(&inventory)?;
    let Renderer { issuer, mut files, .. } = renderer;
    let mut add = |path: &str, text: String| {
        files.insert(path.to_owned(), text.into_bytes());
    };
    for caller in topology.all_callers() {
        add(&settings::caller_path(caller), issuer.caller(caller, None)?);
    }
    add("callers/ca.pem", issuer.ca(Side::Clients)?);
    if let Some(copy) = &topology.copy {
        add("hosts/copy/etc/okno/backup-copy.env", copy_environment(topology, copy)?);
        sites
            .copy_key
            .iter()
            .filter(|_| copy.scratch.is_some())
            .for_each(|key| add("hosts/copy/etc/okno/copy.key", key.clone()));
    }
    add("inventory.json", format!("{inventory:#}\n"));
    add("oknoctl.toml", settings::oknoctl(plan)?);
    add("prometheus.yml", services::PROMETHEUS.to_owned());
    add("prometheus-targets.json", services::targets(topology));
    add("okno-renew.service", services::renew_service(plan, fs::metadata(&plan.dir)?.uid()));
    add("okno-renew.timer", services::RENEW_TIMER.to_owned());
    Ok(files)
}

impl Renderer<'_> {
    fn variables(&self) -> Result<Value> {
        let (plan, topology) = (self.plan, &self.plan.topology);
        let source = fs::read(&plan.source.path).with_context(|| plan.source.path.display().to_string())?;
        let mut variables = json!({
            "ansible_user": topology.ssh.user,
            "ansible_become": topology.ssh.user != "root",
            "ansible_pipelining": true,
            "ansible_python_interpreter": "auto_silent",
            "okno_format": FORMAT,
            "okno_dir": plan.dir,
            "okno_topology": plan.source.path,
            "okno_topology_sum": hex::encode(Sha256::digest(source)),
            "okno_packages": plan.source.resolve(&topology.packages),
            "okno_authorities": self.issuer.authorities,
            "okno_program": plan.programs.join("okno"),
            "okno_ctl": [plan.programs.join("oknoctl"), "--config", plan.dir.join("oknoctl.toml")],
            "okno_id_is_given": topology.id.is_some(),
            "okno_founders_given": self.sites.founders.as_deref().unwrap_or_default(),
            "okno_members": members(&topology.nodes),
            "okno_url": topology.pages.url(),
        });
        if let Some(port) = topology.ssh.port {
            variables["ansible_port"] = port.into();
        }
        Ok(variables)
    }

    fn node(&mut self, name: &str, placed: Placed<'_>, pages: &str) -> Result<Value> {
        let (plan, node) = (self.plan, placed.node);
        let mut signer = Service::new(&mut self.files, name);
        if let Some(table) = &plan.topology.signer {
            for (path, content) in &plan.inputs.signer {
                signer.add(&format!("/etc/okno-signer/{path}"), content, Change::Reread);
            }
            let check = ["/usr/bin/okno-signer", "--check", "--config"];
            signer.add_checked(
                "/etc/okno-signer/signer.toml",
                settings::signer(table)?,
                Change::Restart,
                &check,
            );
        }
        let signer = signer.listed;

        let mut okno = Service::new(&mut self.files, name);
        let tls = |name: &str| format!("/etc/okno/tls/{name}");
        let [server, peer] = self.issuer.node(node.id, &node.host)?;
        for (name, pair) in [("server", server.as_str()), ("peer", peer.as_str()), ("pages", pages)] {
            okno.add(&tls(&format!("{name}-with-key.pem")), pair, Change::Reread);
        }
        for side in Side::BOTH {
            okno.add(&tls(&format!("{}-ca.pem", side.name())), self.issuer.ca(side)?, Change::Reread);
            okno.add(&tls(&format!("{}.crl", side.name())), self.issuer.list(side)?, Change::Reread);
        }
        let standby = self.sites.standby.as_ref().filter(|_| placed.is_standby);
        if let Some(standby) = standby {
            okno.add(
                "/etc/okno/standby",
                "The unit starts a host without data only if this file exists.\n",
                Change::Restart,
            );
            okno.add(STANDBY_KEY, &standby.key, Change::Restart);
        }
        for (path, content) in &plan.inputs.files {
            okno.add(&format!("/etc/okno/{path}"), content, Change::Restart);
        }
        let mut schemas_for = Vec::new();
        for (name, table) in &plan.topology.connectors {
            let pair = self.issuer.caller(&format!("connector/{name}"), Some(node.id))?;
            okno.add(&tls(&format!("connector-{name}-with-key.pem")), pair, Change::Reread);
            let (path, program) =
                (settings::connector_path(name), connector_program(name, table).unwrap_or_default());
            let check = [program.as_str(), "--check", "--config"];
            let check = if SHIPPED_CONNECTORS.contains(&check[0]) { &check[..] } else { &[] };
            okno.add_checked(&path, settings::connector(plan, node, name, table)?, Change::Restart, check);
            if program == SHIPPED_CONNECTORS[0]
                && plan.inputs.files.keys().any(|path| path.starts_with("schemas/"))
            {
                schemas_for.push(path);
            }
        }
        let text = settings::node(&plan.topology, self.sites, placed)?;
        let backup = text.parse::<Table>()?.remove("backup");
        let target = backup.as_ref().and_then(|backup| backup.get("target")?.as_str());
        okno.add_checked(
            "/etc/okno/okno.toml",
            text,
            Change::Restart,
            &["/usr/bin/okno", "check-config", "--config"],
        );
        Ok(json!({
            "ansible_host": node.ssh.as_ref().unwrap_or(&node.host),
            "okno_id": node.id,
            "okno_cluster": standby.map_or(self.sites.id, |standby| standby.id),
            "okno_host": node.host,
            "okno_endpoint": address(&node.host, CLIENTS_PORT),
            "okno_metrics": node.metrics_address("127.0.0.1"),
            "okno_peer": address(&node.host, PEERS_PORT),
            "okno_backup_target": target.unwrap_or_default(),
            "okno_bucket_options": backup.as_ref().and_then(bucket_options).unwrap_or_default(),
            "okno_schemas_for": schemas_for,
            "okno_files": okno.listed,
            "okno_signer_files": signer,
        }))
    }

    fn balancer(&mut self, name: &str, pages: &str) -> Result<Vec<Value>> {
        let ca = match &self.plan.inputs.pages_ca {
            Some(ca) => ca.clone(),
            None => self.issuer.pages_ca()?,
        };
        let mut haproxy = Service::new(&mut self.files, name);
        haproxy.add(BALANCER_PAIR, pages, Change::Reload);
        haproxy.add(BALANCER_CA, ca, Change::Reload);
        let text = services::haproxy(&self.plan.topology);
        haproxy.add_checked(
            "/etc/haproxy/haproxy.cfg",
            text,
            Change::Restart,
            &["/usr/sbin/haproxy", "-c", "-f"],
        );
        Ok(haproxy.listed)
    }

    fn office(&mut self, name: &str, office: &Office) -> Result<Value> {
        let pages = match self.plan.inputs.offices.get(&office.code) {
            Some(pair) => pair.clone(),
            None => self.issuer.pages(name, std::slice::from_ref(&office.host))?,
        };
        let pair = self.issuer.caller(&format!("office/{}", office.code), None)?;
        let mut server = Service::new(&mut self.files, name);
        server.add("/etc/okno-office/tls/ca.pem", self.issuer.ca(Side::Clients)?, Change::Reread);
        server.add("/etc/okno-office/tls/office-with-key.pem", pair, Change::Reread);
        server.add("/etc/okno-office/tls/pages-with-key.pem", pages, Change::Reread);
        let emblem = settings::shipped_emblem(&self.plan.topology);
        if let Some(content) = emblem.and_then(|path| self.plan.inputs.files.get(path)) {
            server.add(settings::OFFICE_EMBLEM, content, Change::Restart);
        }
        let text = settings::office(&self.plan.topology, office)?;
        let check = ["/usr/bin/okno-office", "check", "--config"];
        server.add_checked("/etc/okno-office/office.toml", text, Change::Restart, &check);
        Ok(json!({
            "ansible_host": office.ssh.as_ref().unwrap_or(&office.host),
            "okno_office": office.code,
            "okno_files": server.listed,
        }))
    }
}

/// Returns the arguments of the packaged units `okno-backup-pull` and `okno-backup-rehearse`.
fn copy_environment(topology: &Topology, copy: &Copy) -> Result<String> {
    let backup = toml::Value::Table(topology.backup.clone().context("[copy] needs [backup]")?);
    let mounted = copy
        .from
        .as_ref()
        .map(|from| from.display().to_string())
        .or_else(|| Some(backup.get("target")?.as_str()?.to_owned()));
    let from = match mounted {
        Some(path) => vec![format!("--from={path}")],
        None => bucket_options(&backup)
            .unwrap_or_default()
            .iter()
            .map(|one| one.replacen("--target=", "--from=", 1))
            .collect(),
    };
    let directory = copy.directory.display();
    let pull = [from, vec![format!("--to={directory}")], copy.options.clone()].concat();
    let rehearse = copy.scratch.as_ref().map(|scratch| {
        vec![
            format!("--target={directory}"),
            "--identity=/etc/okno/copy.key".to_owned(),
            format!("--scratch={}", scratch.display()),
        ]
    });
    if !copy.scratch.iter().chain([&copy.directory]).all(|path| path.is_absolute()) {
        bail!("[copy] needs absolute paths");
    }
    let mut text = "# `oknoctl deploy render` made this file.\n".to_owned();
    for (name, arguments) in [("PULL", pull)].into_iter().chain(rehearse.map(|all| ("REHEARSE", all))) {
        if let Some(odd) = arguments
            .iter()
            .find(|one| one.contains(|letter: char| letter.is_control() || "'\"\\".contains(letter)))
        {
            bail!("[copy]: {odd:?} has a quotation mark, a backslash or a control character");
        }
        text += &format!("{name}='\"{}\"'\n", arguments.join("\" \""));
    }
    Ok(text)
}

/// Returns the options of `oknoctl backup init` for the bucket of a `[backup]` section, if it has one.
fn bucket_options(backup: &toml::Value) -> Option<Vec<String>> {
    let bucket = backup.get("bucket")?;
    let options = [
        ("url", "target"),
        ("credentials_file", "bucket-credentials"),
        ("region", "bucket-region"),
        ("ca", "bucket-ca"),
        ("proxy", "bucket-proxy"),
        ("proxy_credentials_file", "bucket-proxy-credentials"),
    ];
    let option = |(key, flag): (&str, &str)| Some(format!("--{flag}={}", bucket.get(key)?.as_str()?));
    Some(options.into_iter().filter_map(option).collect())
}

/// Refuses text that Ansible would evaluate as a template.
fn check_plain(value: &Value) -> Result<()> {
    match value {
        Value::String(text) if ["{{", "{%", "{#"].iter().any(|mark| text.contains(mark)) => {
            bail!("{text:?}: Ansible would take this for a template; remove the braces")
        }
        Value::Array(items) => items.iter().try_for_each(check_plain),
        Value::Object(fields) => fields.values().try_for_each(check_plain),
        _ => Ok(()),
    }
}
