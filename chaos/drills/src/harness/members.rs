//! Helpers for membership changes: adding nodes on a new host or in place of a lost node, removing nodes, and
//! running `oknoctl` as an operator would.

use crate::harness::cluster::{Cluster, NodeEntry, Pair, bare, okno_of, sibling};
use crate::harness::eventually;
use crate::harness::pki::{self, Leaf};
use crate::harness::plan;
use okno_client::v1 as proto;
use rand::Rng;
use serde_json::Value;
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::process::Stdio;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// The result of a call of `oknoctl -o json`.
#[derive(Debug)]
pub struct CtlOutput {
    pub code: i32,
    /// The last JSON value printed, or `Null` if there was none.
    pub answer: Value,
    /// All JSON values printed. A multi-step command prints one per step.
    pub answers: Vec<Value>,
    /// The standard error output. `reason` is the reason code in it, if it is JSON.
    pub error: String,
    pub reason: String,
    pub took: Duration,
}

impl CtlOutput {
    /// Asserts that the command succeeded and returns its result.
    #[track_caller]
    pub fn done(self) -> Value {
        assert_eq!(self.code, 0, "{self:?}");
        self.answer
    }

    /// Returns the command's result, or its exit code and error output.
    pub fn result(self) -> Result<Value, String> {
        if self.code == 0 { Ok(self.answer) } else { Err(format!("exit code {}: {}", self.code, self.error)) }
    }

    /// Asserts that the command failed and returns the reason code.
    #[track_caller]
    pub fn refused(self) -> String {
        assert_ne!(self.code, 0, "{self:?}");
        self.reason
    }
}

/// Runs `oknoctl` as the administrator of a cluster.
pub async fn oknoctl(cluster: &Cluster, arguments: &[&str]) -> CtlOutput {
    let began = Instant::now();
    // Run asynchronously, because a background load may share this thread.
    let output = tokio::process::Command::from(bare(&sibling("oknoctl")))
        .args(["-o", "json", "--config"])
        .arg(&cluster.file.context)
        .args(arguments)
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .output()
        .await
        .expect("oknoctl can be started");
    let error = String::from_utf8_lossy(&output.stderr).trim().to_owned();
    let answers: Vec<Value> =
        serde_json::Deserializer::from_slice(&output.stdout).into_iter().map_while(Result::ok).collect();
    let parsed: Value = serde_json::from_str(&error).unwrap_or_default();
    CtlOutput {
        code: output.status.code().unwrap_or(-1),
        answer: answers.last().cloned().unwrap_or_default(),
        answers,
        reason: parsed["error"]["reason"].as_str().unwrap_or_default().to_owned(),
        error,
        took: began.elapsed(),
    }
}

/// Returns the sum of a metric's samples in the text of `/metrics`, if it has any.
pub fn sum_of_metric(text: &str, name: &str) -> Option<f64> {
    let of = |line: &str| {
        let rest = line.strip_prefix(name).filter(|rest| rest.starts_with([' ', '{']))?;
        rest.rsplit(' ').next()?.parse::<f64>().ok()
    };
    text.lines().filter_map(of).reduce(|sum, value| sum + value)
}

/// Extracts the numbers from a JSON array.
pub fn numbers(list: &Value) -> Vec<u64> {
    list.as_array().map(|all| all.iter().filter_map(Value::as_u64).collect()).unwrap_or_default()
}

impl Cluster {
    /// Prepares a node with its own ports and runs `okno init --join`. It is neither started nor added to the
    /// cluster.
    pub fn make_joiner(&mut self, id: u64) {
        self.make_joiner_on(id, Ipv4Addr::LOCALHOST);
    }

    /// Like [`Cluster::make_joiner`], but the node listens on the given address.
    pub fn make_joiner_on(&mut self, id: u64, host: Ipv4Addr) {
        let held: Vec<TcpListener> = std::iter::from_fn(|| Some(free_port())).take(3).collect();
        let at = |l: &TcpListener| SocketAddr::from((host, l.local_addr().expect("it is bound").port()));
        let at: Vec<SocketAddr> = held.iter().map(at).collect();
        drop(held);
        self.lay_out(id, [at[0], at[1], at[2]]);
    }

    /// Like [`Cluster::make_joiner`], but the node takes over the addresses of node `place_of`, which is
    /// dropped from the harness.
    pub fn make_joiner_at(&mut self, id: u64, place_of: u64) {
        let old = self.entry(place_of).clone();
        self.retire(place_of);
        self.lay_out(id, [old.clients, old.peers, old.health]);
    }

    fn lay_out(&mut self, id: u64, [clients, peers, health]: [SocketAddr; 3]) {
        assert!(!self.ids().contains(&id), "node {id} is there already");
        let folder = self.scratch().join("cluster").join(format!("node-{id}"));
        std::fs::create_dir(&folder).expect("a folder of the cluster's own");
        let uri = format!("okno://{}/peer/{id}", self.file.cluster);
        let serial = pki::fresh_serial();
        let server = Leaf::server(&uri, serial).at(clients.ip());
        let server: Pair = self.authority("clients").issue(&folder, "server", &server);
        let peer: Pair =
            self.authority("peers").issue(&folder, "peer", &Leaf::peer(&uri, serial).at(peers.ip()));
        let model = self.file.nodes.first().expect("a cluster has a node");
        let settings = folder.join("okno.toml");
        std::fs::copy(&model.settings, &settings).expect("settings of a member");
        let (data, log) = (folder.join("data"), folder.join("node.log"));
        let entry =
            NodeEntry { id, clients, peers, health, settings, data, log, server, peer, pages: String::new() };
        plan::edit(&entry, |table| {
            plan::put(table, "node", "id", i64::try_from(id).expect("a small number").into());
            plan::put(table, "node", "data_dir", plan::path_value(&entry.data));
            plan::put(table, "clients", "listen", entry.clients.to_string().into());
            // Use any port, since no test opens this node's pages.
            plan::put(table, "web", "listen", "127.0.0.1:0".into());
            plan::put(table, "peers", "listen", entry.peers.to_string().into());
            plan::put(table, "ops", "listen", entry.health.to_string().into());
            plan::put(table, "cluster", "id", self.file.cluster_id.to_string().into());
            for (section, pair) in [("clients", &entry.server), ("peers", &entry.peer)] {
                let tls = table[section]["tls"].as_table_mut().expect("a section of the settings");
                tls.insert("certificate".into(), plan::path_value(&pair.certificate));
                tls.insert("key".into(), plan::path_value(&pair.key));
            }
        });
        self.init_joiner(&entry).expect("a node that joins is made");
        self.file.nodes.push(entry);
        self.admin_at.insert(id, self.desk_at(id, "admin", "dev"));
        self.write_endpoints();
    }

    /// Runs `okno init --join` with the founding member list. The error is its standard error output.
    pub fn init_joiner(&self, entry: &NodeEntry) -> Result<(), String> {
        let settings = entry.settings.to_str().expect("temporary folders have plain names");
        let arguments = ["init", "--config", settings, "--members", &self.founders, "--join"];
        let output = okno_of(None, &arguments);
        if output.status.success() {
            return Ok(());
        }
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    }

    /// Deletes a stopped node's data directory, as if its disk had been replaced.
    pub fn wipe(&self, node: u64) {
        assert!(self.pid(node).is_none(), "node {node} runs");
        std::fs::remove_dir_all(&self.entry(node).data).expect("a stopped node's directory");
    }

    /// Drops a stopped node from the harness's node list, leaving its directory.
    pub fn retire(&mut self, node: u64) {
        assert!(self.pid(node).is_none(), "node {node} runs");
        self.file.nodes.retain(|entry| entry.id != node);
        self.admin_at.remove(&node);
        self.write_endpoints();
    }

    /// Updates the harness after a forced recovery: the stopped node is the sole founder of a cluster with a
    /// new id, and the other nodes are dropped.
    pub fn refound(&mut self, node: u64, cluster: uuid::Uuid) {
        for other in self.ids().into_iter().filter(|id| *id != node) {
            self.retire(other);
        }
        self.file.cluster_id = cluster;
        self.founders = format!("{node}={}", self.entry(node).peers);
        self.set_of(node, "cluster", "id", cluster.to_string());
    }

    /// Waits until a node has raised an alarm, and returns its reason.
    pub async fn wait_for_alarm(&self, node: u64, kind: &str, within: Duration) -> String {
        eventually(&format!("node {node} raises {kind}"), within, async || {
            let listed = self.admin_at[&node]
                .call(proto::ListAlarmsRequest {})
                .await
                .map_err(|error| error.to_string())?;
            let own = listed.alarms.iter().find(|alarm| alarm.node_id == node && alarm.kind == kind);
            own.map(|alarm| alarm.reason.clone()).ok_or_else(|| format!("{:?}", listed.alarms))
        })
        .await
    }

    /// Returns the founding members in the format that `okno init` takes.
    pub fn founders(&self) -> &str {
        &self.founders
    }

    fn write_endpoints(&self) {
        let all = self.file.nodes.iter().map(|entry| entry.clients.to_string()).collect();
        plan::set_endpoints(&self.file.context, all);
    }

    /// Adds a prepared, running node to the cluster and waits until every member sees it as a voter. Returns
    /// the time taken.
    pub async fn add_voter(&self, node: u64, within: Duration) -> Duration {
        let began = Instant::now();
        let address = self.entry(node).peers.to_string();
        oknoctl(self, &["member", "add", &node.to_string(), "--address", &address]).await.done();
        self.wait_voter(node, within).await;
        began.elapsed()
    }

    /// Waits until every running node sees `node` as a voter.
    pub async fn wait_voter(&self, node: u64, within: Duration) {
        eventually(&format!("node {node} votes"), within, async || {
            for seen_by in self.running() {
                let status = self.status(seen_by).await.map_err(|error| format!("{seen_by}: {error}"))?;
                let voter = status.members.iter().any(|m| m.node_id == node && !m.learner);
                if !voter || status.phase() != proto::NodePhase::Serving {
                    return Err(format!("as node {seen_by} sees it: {:?}", members(&status)));
                }
            }
            Ok(())
        })
        .await;
    }

    /// Removes a member through the current leader.
    pub async fn remove_member(&self, node: u64) -> CtlOutput {
        oknoctl(self, &["member", "remove", &node.to_string()]).await
    }

    /// Waits until a node has quarantined itself, and returns its reason and suggested remedy.
    pub async fn wait_closed(&self, node: u64, within: Duration) -> (String, String) {
        eventually(&format!("node {node} closes itself"), within, async || {
            let status = self.status(node).await.map_err(|error| error.to_string())?;
            if status.phase() == proto::NodePhase::Quarantined {
                Ok((status.reason, status.remedy))
            } else {
                Err(format!("{:?}", status.phase()))
            }
        })
        .await
    }

    /// Waits until every running node has truncated its log past `index`, so that a node whose log ends there
    /// needs a snapshot.
    pub async fn wait_truncated(&self, index: u64, within: Duration) {
        eventually(&format!("the log is cut beyond {index}"), within, async || {
            for node in self.running() {
                let first = self.metric(node, "okno_cluster_raft_log_first_index").await?;
                if first <= index as f64 + 1.0 {
                    return Err(format!("node {node}'s log begins at {first}"));
                }
            }
            Ok(())
        })
        .await;
    }

    /// Waits until a node's metrics show one installed snapshot since it started. The new state is visible
    /// slightly before it is counted.
    pub async fn wait_installed(&self, node: u64, within: Duration) {
        let metric = || self.metric(node, "okno_cluster_snapshots_installed_total");
        eventually(&format!("node {node} has installed a copy"), within, async || match metric().await {
            Ok(count) if (count - 1.0).abs() < f64::EPSILON => Ok(()),
            other => Err(other),
        })
        .await;
    }

    /// Returns the names of the database directories of a node, one of which is the live one.
    pub fn databases(&self, node: u64) -> BTreeSet<String> {
        let all = names(&self.entry(node).data);
        all.into_iter().filter(|name| name == "db" || name.starts_with("db-")).collect()
    }

    /// Returns the value of a node's metric, summed over its labels.
    pub async fn metric(&self, node: u64, name: &str) -> Result<f64, String> {
        let answer =
            super::http::get(self.entry(node).health, "/metrics").await.map_err(|e| e.to_string())?;
        sum_of_metric(&answer, name).ok_or_else(|| format!("node {node} shows no {name}"))
    }
}

/// Returns the members as one node sees them, as (node id, is learner) pairs.
pub fn members(status: &proto::GetStatusResponse) -> BTreeSet<(u64, bool)> {
    status.members.iter().map(|m| (m.node_id, m.learner)).collect()
}

/// The ports that this process has given out. Such a port may only look free because its node is down.
static GIVEN: Mutex<BTreeSet<u16>> = Mutex::new(BTreeSet::new());

/// Keeps [`free_port`] from giving out a founder's ports, which `okno dev --prepare` has chosen.
pub(super) fn reserve_ports(founder: &NodeEntry) {
    let pages = founder.pages.rsplit(':').next().and_then(|port| port.parse().ok());
    let ports = [founder.clients, founder.peers, founder.health].map(|address| address.port());
    GIVEN.lock().expect("never poisoned").extend(ports.into_iter().chain(pages));
}

/// Binds a free port that this process has not used before.
pub(super) fn free_port() -> TcpListener {
    // Hundreds of consecutive failures indicate some other problem.
    (0..1_000)
        .map(|_| rand::thread_rng().gen_range(super::slots::ports()))
        .find_map(|port| {
            let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()?;
            GIVEN.lock().expect("never poisoned").insert(port).then_some(listener)
        })
        .expect("a free port of the loopback address")
}

/// Returns the names of a directory's entries.
pub fn names(folder: &Path) -> BTreeSet<String> {
    let entries = std::fs::read_dir(folder).map(|all| all.flatten().collect()).unwrap_or_else(|_| Vec::new());
    entries.into_iter().map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}
