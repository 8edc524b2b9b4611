//! Manages the nodes of a development cluster as a group: starts them, waits for readiness, finds the leader
//! and stops them.
//!
//! Every wait polls a condition and has a timeout. A node that exits unexpectedly is reported with the tail
//! of its log.

use crate::{
    client::DemoClient,
    prepare::{self, DevFile},
    processes::NodeProcess,
};
use anyhow::{Context, Result, bail};
use okno_client::{CallError, v1 as proto};
use okno_storage::level::FEATURE_LEVEL;
use std::{
    collections::BTreeMap,
    path::Path,
    time::{Duration, Instant},
};

/// The time allowed for the first start of three nodes on a busy host, until they have formed a cluster and
/// elected a leader.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(25);
/// The timeout of a status call. It is short because a node answers from memory.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
const LOG_TAIL_LINES: usize = 15;

pub struct DevCluster {
    pub file: DevFile,
    /// True if this run has created the directory.
    pub is_new: bool,
    nodes: BTreeMap<u64, NodeProcess>,
    /// An administrator's client for any node. `admin_at` has one client per node.
    admin: DemoClient,
    admin_at: BTreeMap<u64, DemoClient>,
}

impl DevCluster {
    /// Opens the development cluster in `directory`, or creates one. No node is started yet.
    pub fn open(directory: &Path, nodes: u64) -> Result<Self> {
        let is_new = !prepare::is_prepared(directory);
        let file = if is_new { prepare::prepare(directory, nodes, None)? } else { DevFile::read(directory)? };
        let binary = std::env::current_exe().context("finding this program's own file")?;
        let processes = file
            .nodes
            .iter()
            .map(|node| (node.id, NodeProcess::new(node.id, &binary, &node.settings, &node.log)))
            .collect();
        let admin = DemoClient::anywhere(&file, "admin", "dev")?;
        let admin_at = file
            .nodes
            .iter()
            .map(|node| Ok((node.id, DemoClient::at(&file, node.id, "admin", "dev")?)))
            .collect::<Result<_>>()?;
        Ok(Self { file, is_new, nodes: processes, admin, admin_at })
    }

    pub fn node_ids(&self) -> Vec<u64> {
        self.nodes.keys().copied().collect()
    }

    pub fn admin(&self) -> &DemoClient {
        &self.admin
    }

    /// Returns a client with the given identity that may call any node.
    pub fn client(&self, kind: &str, id: &str) -> Result<DemoClient> {
        DemoClient::anywhere(&self.file, kind, id)
    }

    /// Returns a client with the given identity that calls only `node`.
    pub fn client_at(&self, node: u64, kind: &str, id: &str) -> Result<DemoClient> {
        DemoClient::at(&self.file, node, kind, id)
    }

    pub fn start_all(&mut self) -> Result<()> {
        for node in self.nodes.values_mut() {
            node.start()?;
        }
        self.write_file()
    }

    pub fn start(&mut self, node: u64) -> Result<()> {
        self.process(node)?.start()?;
        self.write_file()
    }

    /// Kills a node with SIGKILL.
    pub async fn kill(&mut self, node: u64) -> Result<()> {
        self.process(node)?.kill().await?;
        self.write_file()
    }

    /// Sends SIGTERM to all nodes at once. Returns the ids of those that had to be killed or exited with an
    /// error.
    pub async fn stop_all(&mut self) -> Vec<u64> {
        let stops = self.nodes.values_mut().filter(|node| node.is_started()).map(|node| async move {
            let id = node.id;
            let clean = matches!(node.stop().await, Ok(Some(status)) if status.success());
            (!clean).then_some(id)
        });
        let bad: Vec<u64> = futures::future::join_all(stops).await.into_iter().flatten().collect();
        if let Err(error) = self.write_file() {
            tracing::warn!(%error, "dev.json was not brought up to date");
        }
        bad
    }

    fn process(&mut self, node: u64) -> Result<&mut NodeProcess> {
        self.nodes.get_mut(&node).with_context(|| format!("there is no node {node}"))
    }

    pub fn pid(&self, node: u64) -> Option<u32> {
        self.nodes.get(&node).and_then(NodeProcess::pid)
    }

    /// Fails if a started node has exited unexpectedly.
    pub fn check_running(&mut self) -> Result<()> {
        for node in self.nodes.values_mut() {
            if let Some(status) = node.exit_status()? {
                bail!(
                    "node {} has ended by itself ({status}); the end of {}:\n{}",
                    node.id,
                    node.log_path().display(),
                    node.log_tail(LOG_TAIL_LINES)
                );
            }
        }
        Ok(())
    }

    /// Updates the process ids in `dev.json`.
    fn write_file(&mut self) -> Result<()> {
        let pids: BTreeMap<u64, Option<u32>> =
            self.nodes.iter().map(|(id, node)| (*id, node.pid())).collect();
        for node in &mut self.file.nodes {
            node.pid = pids.get(&node.id).copied().flatten();
        }
        let running = pids.values().any(Option::is_some);
        self.file.pid = running.then(std::process::id);
        self.file.write()
    }

    /// Returns the status that a node reports about itself.
    pub async fn status(&self, node: u64) -> Result<proto::GetStatusResponse, CallError> {
        let client = &self.admin_at[&node];
        client.status(STATUS_TIMEOUT).await
    }

    pub async fn digests(&self, node: u64) -> Result<Vec<proto::MemberDigest>, CallError> {
        self.admin_at[&node].digests().await
    }

    /// Waits until all started nodes are serving and agree on the leader. Returns the leader's id.
    pub async fn wait_ready(&mut self) -> Result<u64> {
        let deadline = Instant::now() + READY_TIMEOUT;
        loop {
            self.check_running()?;
            let mut seen = BTreeMap::new();
            for node in self.started() {
                seen.insert(node, self.status(node).await);
            }
            let views: Vec<_> = seen
                .values()
                .filter_map(|status| status.as_ref().ok())
                .filter(|status| status.phase() == proto::NodePhase::Serving && status.leader != 0)
                .map(|status| (status.leader, status.term))
                .collect();
            if views.len() == seen.len()
                && let Some(first) = views.first()
                && views.iter().all(|view| view == first)
            {
                return Ok(first.0);
            }
            if Instant::now() > deadline {
                let states: Vec<String> = seen
                    .iter()
                    .map(|(node, status)| match status {
                        Ok(status) => format!(
                            "node {node}: {:?}, leader {}, term {}, {}",
                            status.phase(),
                            status.leader,
                            status.term,
                            status.reason
                        ),
                        Err(error) => format!("node {node}: {error}"),
                    })
                    .collect();
                bail!("the cluster was not ready within {READY_TIMEOUT:?}:\n{}", states.join("\n"));
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Waits until all started nodes are at the current feature level. A new cluster raises its level
    /// automatically, but one created by an older release needs an operator to do so.
    pub async fn wait_level(&self) -> Result<()> {
        let deadline = Instant::now() + READY_TIMEOUT;
        loop {
            let mut levels = BTreeMap::new();
            for node in self.started() {
                levels.insert(node, self.status(node).await.map_or(0, |status| status.level));
            }
            if levels.values().all(|level| *level >= FEATURE_LEVEL) {
                return Ok(());
            }
            if Instant::now() > deadline {
                bail!(
                    "the cluster's levels are {levels:?}, the story needs {FEATURE_LEVEL}: oknoctl level raise"
                );
            }
            tokio::time::sleep(POLL).await;
        }
    }

    fn started(&self) -> Vec<u64> {
        self.nodes.values().filter(|node| node.is_started()).map(|node| node.id).collect()
    }

    /// Waits for a leader and returns its id. If the nodes disagree, the report with the highest term wins.
    pub async fn leader(&self) -> Result<u64> {
        let deadline = Instant::now() + READY_TIMEOUT;
        loop {
            let mut best = (0, 0);
            for node in self.started() {
                if let Ok(status) = self.status(node).await
                    && status.leader != 0
                {
                    best = best.max((status.term, status.leader));
                }
            }
            if best.1 != 0 {
                return Ok(best.1);
            }
            if Instant::now() > deadline {
                bail!("no node led for {READY_TIMEOUT:?}");
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Waits until a node has applied `index`, and returns its applied index.
    pub async fn wait_applied(&self, node: u64, index: u64, within: Duration) -> Result<u64> {
        let deadline = Instant::now() + within;
        loop {
            let status = self.status(node).await;
            match &status {
                Ok(status)
                    if status.applied_index >= index && status.phase() == proto::NodePhase::Serving =>
                {
                    return Ok(status.applied_index);
                }
                _ if Instant::now() > deadline => {
                    let found =
                        status.map(|status| format!("{:?} at {}", status.phase(), status.applied_index));
                    bail!("node {node} had not applied index {index} after {within:?}: {found:?}");
                }
                _ => tokio::time::sleep(POLL).await,
            }
        }
    }
}
