//! The preset commands for hosts that run a node under systemd. The operator's `ssh` runs them on the hosts of the inventory
//! that `oknoctl deploy render` writes.
//!
//! Before a fault, the command starts a timer on the host that undoes it, in case the drill's own host is lost.

use super::LiveError;
use super::fault::Fault;
use super::shell::quote;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const INVENTORY_BYTES_MAX: u64 = 1 << 20;
const UNIT: &str = "okno.service";
/// Fails if the node could not start again, for example because somebody has edited its settings since its last start.
const CAN_START: &str =
    "runuser -u okno -- /usr/bin/okno check-config --config /etc/okno/okno.toml >/dev/null";
/// The name of the transient timer and service that undo a fault.
const TIMER: &str = "okno-drill-undo";
/// The firewall chain that holds the rules of an isolation.
const CHAIN: &str = "OKNO-DRILL";

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Group {
    vars: Host,
    hosts: BTreeMap<String, Host>,
    children: BTreeMap<String, Group>,
}

#[derive(Debug, Clone, Default, Deserialize)]
struct Host {
    ansible_host: Option<String>,
    ansible_user: Option<String>,
    ansible_port: Option<u16>,
    okno_id: Option<u64>,
    okno_endpoint: Option<String>,
}

#[derive(Debug)]
pub struct Preset {
    /// The shell words that run `ssh`.
    ssh: String,
    hosts: BTreeMap<u64, Host>,
}

/// The commands for one fault on one host.
pub(super) struct Commands {
    /// Fails unless the host can cause and undo the fault. It changes nothing.
    pub check: String,
    pub fault: String,
    pub undo: String,
}

impl Preset {
    pub fn load(inventory: &Path, ssh: &str) -> Result<Self, LiveError> {
        let text =
            okno_settings::read_text(inventory, INVENTORY_BYTES_MAX).map_err(|error| error.to_string());
        text.and_then(|text| Self::parse(&text, ssh))
            .map_err(|why| LiveError::Usage(format!("--inventory {}: {why}", inventory.display())))
    }

    fn parse(text: &str, ssh: &str) -> Result<Self, String> {
        let expected = "expected the inventory.json that `oknoctl deploy render` writes";
        let groups: BTreeMap<String, Group> =
            serde_json::from_str(text).map_err(|error| format!("{expected}: {error}"))?;
        let mut hosts = BTreeMap::new();
        for group in groups.values() {
            collect(group, &Host::default(), &mut hosts);
        }
        if hosts.is_empty() {
            return Err(format!("{expected}: no host has an okno_id"));
        }
        Ok(Self { ssh: ssh.to_owned(), hosts })
    }

    /// Returns the commands for the node that answers at `endpoint`. `ports` are the members' peer ports, and the host undoes
    /// the fault by itself after `seconds`.
    pub(super) fn commands(
        &self,
        fault: Fault,
        (node, endpoint): (u64, &str),
        ports: &BTreeSet<u16>,
        seconds: u64,
    ) -> Result<Commands, String> {
        let host = self.hosts.get(&node).ok_or_else(|| format!("the inventory has no node {node}"))?;
        let listed = host.okno_endpoint.as_deref().unwrap_or("no endpoint");
        if !listed.eq_ignore_ascii_case(endpoint) {
            return Err(format!(
                "node {node} answers at {endpoint}, but the inventory has {listed}; use the context file that lies beside it"
            ));
        }
        let same = |other: &Host| {
            (&other.ansible_host, other.ansible_port) == (&host.ansible_host, host.ansible_port)
        };
        if let Some((other, _)) = self.hosts.iter().find(|(id, other)| **id != node && same(other)) {
            return Err(format!("the inventory has nodes {node} and {other} on the same host"));
        }
        let signal = |name: &str| format!("systemctl kill --kill-who=main --signal={name} {UNIT}");
        let start = format!("systemctl start {UNIT}");
        let mut check =
            format!("systemctl is-active {UNIT} && {CAN_START} && systemd-run --version >/dev/null");
        let (cause, undo) = match fault {
            Fault::Stop => (format!("systemctl stop {UNIT}"), start),
            Fault::Kill => (signal("SIGKILL"), start),
            Fault::Pause => (signal("SIGSTOP"), format!("{}; {start}", signal("SIGCONT"))),
            Fault::Isolate => {
                check.push_str(" && iptables -w -S INPUT >/dev/null");
                // A host may have no IPv6. If the nodes use it and its rules fail, the drill sees no fault.
                let cause =
                    format!("{} && ({} || true)", block("iptables", ports), block("ip6tables", ports));
                (cause, format!("({}) && ({})", unblock("iptables"), unblock("ip6tables")))
            }
        };
        let timer = format!(
            "systemd-run --collect --unit={TIMER} --on-active={seconds} --timer-property=AccuracySec=1s /bin/sh -c \"{undo}\""
        );
        Ok(Commands {
            check: self.on(host, &check),
            fault: self.on(host, &format!("{timer} && {cause}")),
            undo: self.on(host, &format!("({undo}) && (systemctl stop {TIMER}.timer || true)")),
        })
    }

    /// Returns the command that runs `script` as root on a host.
    fn on(&self, host: &Host, script: &str) -> String {
        let mut words =
            vec![self.ssh.clone(), "-o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=5".into()];
        words.extend(host.ansible_port.map(|port| format!("-p {port}")));
        words.extend(host.ansible_user.as_ref().map(|user| format!("-l {}", quote(user))));
        words.push(format!("-- {}", quote(host.ansible_host.as_deref().unwrap_or_default())));
        words.push(quote(&format!("$([ $(id -u) = 0 ] || echo sudo -n) sh -c {}", quote(script))));
        words.join(" ")
    }
}

/// Adds the nodes of a group and its children. As in Ansible, a host's own values override its groups'.
fn collect(group: &Group, inherited: &Host, hosts: &mut BTreeMap<u64, Host>) {
    let over = |own: &Host, base: &Host| Host {
        ansible_user: own.ansible_user.clone().or_else(|| base.ansible_user.clone()),
        ansible_port: own.ansible_port.or(base.ansible_port),
        ..own.clone()
    };
    let vars = over(&group.vars, inherited);
    for (name, host) in &group.hosts {
        let mut host = over(host, &vars);
        host.ansible_host.get_or_insert_with(|| name.clone());
        hosts.extend(host.okno_id.map(|id| (id, host)));
    }
    group.children.values().for_each(|child| collect(child, &vars, hosts));
}

/// Returns the commands that drop the traffic between nodes. Clients and `ssh` still reach the host.
fn block(tool: &str, ports: &BTreeSet<u16>) -> String {
    let mut steps = vec![format!("-N {CHAIN}")];
    for port in ports {
        steps.extend(["dport", "sport"].map(|side| format!("-A {CHAIN} -p tcp --{side} {port} -j DROP")));
    }
    steps.extend(["INPUT", "OUTPUT"].map(|hook| format!("-I {hook} -j {CHAIN}")));
    steps.iter().map(|step| format!("{tool} -w {step}")).collect::<Vec<_>>().join(" && ")
}

/// Returns the commands that remove whatever [`block`] has added. They succeed if the chain no longer exists.
fn unblock(tool: &str) -> String {
    let steps = ["-F", "-D INPUT -j", "-D OUTPUT -j", "-X"].map(|step| format!("{tool} -w {step} {CHAIN}; "));
    format!("{}! {tool} -w -S {CHAIN}", steps.concat())
}

#[cfg(test)]
mod tests {
    use super::super::shell::Script;
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    const INVENTORY: &str = r#"{"all": {"vars": {"ansible_user": "o'k", "ansible_port": 2222, "ansible_become": true},
        "children": {"okno_nodes": {"hosts": {
            "node-1": {"ansible_host": "n1.example", "okno_id": 1, "okno_endpoint": "n1.example:7400"},
            "node-2": {"ansible_host": "n2.example", "okno_id": 2, "okno_endpoint": "n2.example:7400"},
            "node-3": {"ansible_host": "n2.example", "okno_id": 3, "okno_endpoint": "n2.example:7500"}}}}}}"#;

    fn commands(fault: Fault, node: u64, endpoint: &str) -> Result<Commands, String> {
        Preset::parse(INVENTORY, "ssh").unwrap().commands(fault, (node, endpoint), &[7401].into(), 90)
    }

    /// Runs a command with stand-ins for the programs that it calls, and returns their calls.
    async fn calls(text: String) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let log = r#"echo "${0##*/} $*" >> "$LOG""#;
        let ssh =
            r#"while [ $# -gt 1 ]; do all="$all $1"; shift; done; echo "ssh$all" >> "$LOG"; exec sh -c "$1""#;
        for (name, body) in [
            ("ssh", ssh),
            ("id", "echo 1000"),
            ("sudo", "shift; exec \"$@\""),
            ("systemctl", log),
            ("systemd-run", log),
            ("runuser", log),
        ] {
            let path = folder.path().join(name);
            std::fs::write(&path, format!("#!/bin/sh\n{body}\n")).unwrap();
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        }
        let folder = folder.path().display();
        let env = vec![("PATH", format!("{folder}:/usr/bin:/bin")), ("LOG", format!("{folder}/log"))];
        Script { text, env }.run(None).await.unwrap();
        std::fs::read_to_string(format!("{folder}/log")).unwrap().lines().map(str::to_owned).collect()
    }

    #[tokio::test]
    async fn the_timer_is_set_before_the_fault_and_stopped_after_the_undo() {
        let Commands { check, fault, undo } = commands(Fault::Pause, 1, "n1.example:7400").unwrap();
        let check = calls(check).await;
        assert!(check[2].starts_with("runuser -u okno -- /usr/bin/okno check-config"), "{check:?}");
        let resume = "systemctl kill --kill-who=main --signal=SIGCONT okno.service";
        let fault = calls(fault).await;
        assert!(fault[0].ends_with("-p 2222 -l o'k -- n1.example"), "{fault:?}");
        assert!(fault[1].contains("--on-active=90 "), "{fault:?}");
        assert!(
            fault[1].ends_with(&format!("/bin/sh -c {resume}; systemctl start okno.service")),
            "{fault:?}"
        );
        assert_eq!(fault[2..], ["systemctl kill --kill-who=main --signal=SIGSTOP okno.service"]);
        assert_eq!(
            calls(undo).await[1..],
            [resume, "systemctl start okno.service", "systemctl stop okno-drill-undo.timer"]
        );
    }

    #[test]
    fn an_inventory_that_could_hit_another_node_is_refused() {
        let why = |node, endpoint| commands(Fault::Kill, node, endpoint).err().unwrap();
        assert!(why(1, "other.example:7400").contains("the inventory has n1.example:7400"));
        assert!(why(2, "n2.example:7400").contains("nodes 2 and 3 on the same host"));
        assert!(why(4, "n4.example:7400").contains("no node 4"));
        for text in ["[okno_nodes]\nn1.example", "{}"] {
            assert!(Preset::parse(text, "ssh").unwrap_err().contains("inventory.json"));
        }
    }
}
