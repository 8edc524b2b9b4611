//! The audit trail of the whole cluster, as one node has it. The files belong to [`Trail`]; this module copies the
//! other nodes' logs (`peers`), commits the head of this node's log (`heads`), and runs the upkeep.

mod heads;
mod peers;

pub use peers::service as peer_service;

use crate::{blobs::PeerConnections, node_backend::NodeBackend};
use okno_cluster::ClusterHandle;
use okno_infra::{
    alarms::{self, Alarms, kinds},
    error_chain,
    security_log::{
        SecurityLogError,
        trail::{LogStatus, Trail},
    },
    time_guard::TimeGuard,
    tls::PeerDialer,
};
use okno_runtime::query::Query;
use okno_storage::priority;
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    ops::Deref,
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};

/// These two only have deadlines; their failures have an alarm of their own. A new member copies gigabytes in one turn.
const COPYING: alarms::Duty =
    alarms::Duty { within: Duration::from_hours(12), ..alarms::Duty::new("audit trail copies") };
const TIDYING: alarms::Duty = alarms::Duty::new("audit trail upkeep");

/// The time that a query waits for the newest records.
const CATCH_UP_MAX: Duration = Duration::from_millis(1_500);
/// The interval between rounds of copying. A node that is destroyed loses about this much of its log.
const COPY_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between rounds of indexing and retention.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(60);
/// How long copying or upkeep may fail before an alarm is raised.
const FAILURE_ALARM_AFTER: Duration = Duration::from_secs(10 * 60);

/// A node's [`Trail`] with its connections to the other members. It dereferences to the `Trail`.
pub struct ClusterTrail {
    files: Trail,
    cluster: Arc<ClusterHandle>,
    query: Query,
    alarms: Arc<Alarms>,
    links: PeerConnections,
    time: Arc<TimeGuard>,
    /// The background work that is failing, with the start of the failure and its latest cause.
    failing: Mutex<BTreeMap<Duty, (Instant, String)>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Duty {
    CopyFrom(u64),
    Upkeep,
    Backup,
}

impl Deref for ClusterTrail {
    type Target = Trail;

    fn deref(&self) -> &Trail {
        &self.files
    }
}

impl ClusterTrail {
    pub fn new(
        files: Trail,
        cluster: Arc<ClusterHandle>,
        query: Query,
        alarms: Arc<Alarms>,
        dialer: PeerDialer,
        time: Arc<TimeGuard>,
    ) -> Arc<Self> {
        let links = PeerConnections::new(Some(dialer));
        Arc::new(Self { files, cluster, query, alarms, links, time, failing: Mutex::default() })
    }

    /// Writes this node's queued records and fetches the newest records of the other members, so that a search sees
    /// every call that has been answered. Returns the nodes whose newest records may be missing.
    pub async fn catch_up(&self) -> Vec<u64> {
        let status = self.cluster.status();
        let rounds = status.members.iter().map(|member| async move {
            let complete = if member.id == status.node_id {
                self.files.log().flush(CATCH_UP_MAX).await
            } else if peers::serves_trail(member) {
                let copied =
                    tokio::time::timeout(CATCH_UP_MAX, self.copy_from(member.id, peers::Pace::Urgent));
                matches!(copied.await, Ok(Ok(())))
            } else {
                false
            };
            (!complete).then_some(member.id)
        });
        futures::future::join_all(rounds).await.into_iter().flatten().collect()
    }

    /// Returns the state of each node's log. With `verify`, every record is checked against the hash chain. This
    /// call blocks on the disk.
    pub fn status(&self, verify: bool) -> Result<Vec<LogStatus>, SecurityLogError> {
        let mut nodes: Vec<u64> = self.files.offers()?.iter().map(|offer| offer.name.node).collect();
        nodes.extend(self.members());
        nodes.sort_unstable();
        nodes.dedup();
        let (mut anchors, mut problems) = (Vec::new(), Vec::new());
        for node in nodes {
            match self.committed(node) {
                Ok(Some(head)) => {
                    anchors.extend(heads::anchor_of(&head));
                    problems.extend(head.lost.map(|lost| (node, heads::describe_loss(&lost))));
                }
                Ok(None) => {}
                Err(problem) => problems.push((node, problem)),
            }
        }
        let mut logs = self.files.status(&anchors, verify)?;
        for (duty, (_, reason)) in &*self.failing.lock() {
            let node = if let Duty::CopyFrom(node) = duty { *node } else { self.cluster.node_id() };
            problems.push((node, reason.clone()));
        }
        for node in self.members().into_iter().chain(problems.iter().map(|(node, _)| *node)) {
            if let Err(place) = logs.binary_search_by_key(&node, |log| log.node) {
                logs.insert(place, LogStatus { node, ..LogStatus::default() });
            }
        }
        for log in &mut logs {
            let own = problems.iter().filter(|(node, _)| *node == log.node);
            log.problems.extend(own.map(|(_, problem)| problem.clone()));
        }
        Ok(logs)
    }

    /// Returns the files for a backup, with the newest records of all members. If that fails, it returns none and
    /// raises an alarm, because a backup of the data without the trail is better than none.
    pub async fn for_backup(&self) -> Vec<(String, PathBuf)> {
        let behind = self.catch_up().await;
        if !behind.is_empty() {
            tracing::warn!(nodes = ?behind, "the backup may lack the newest audit records of these nodes");
        }
        let files = self.blocking(Trail::files_for_backup).await;
        let failure = files.as_ref().err().map(|why| format!("the last backup lacks the audit trail: {why}"));
        self.report(Duty::Backup, failure.map_or(Ok(()), Err));
        files.unwrap_or_default()
    }

    fn members(&self) -> Vec<u64> {
        self.cluster.members().current.iter().map(|member| member.node_id).collect()
    }

    /// Runs blocking work on the files, and returns its error as text.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Trail) -> Result<T, SecurityLogError> + Send + 'static,
    ) -> Result<T, String> {
        let files = self.files.clone();
        match tokio::task::spawn_blocking(move || work(&files)).await {
            Ok(result) => result.map_err(|error| error_chain(&error)),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Notes the outcome of background work, and raises the alarm for work that keeps failing.
    fn report(&self, duty: Duty, outcome: Result<(), String>) {
        let mut failing = self.failing.lock();
        match outcome {
            Ok(()) => drop(failing.remove(&duty)),
            Err(reason) => failing.entry(duty).or_insert_with(|| (Instant::now(), String::new())).1 = reason,
        }
        let lasting = failing.values().filter(|(since, _)| since.elapsed() >= FAILURE_ALARM_AFTER);
        let reasons: Vec<&str> = lasting.map(|(_, reason)| reason.as_str()).collect();
        self.alarms.set(kinds::AUDIT_TRAIL_BEHIND, (!reasons.is_empty()).then(|| reasons.join("; ")));
    }

    async fn keep_copying(&self) {
        loop {
            self.alarms.sleep(COPYING, COPY_INTERVAL).await;
            let status = self.cluster.status();
            let others = status.members.iter().filter(|member| member.id != status.node_id);
            // A member that cannot be reached has an alarm of its own.
            let sources: Vec<u64> =
                others.filter(|member| peers::serves_trail(member)).map(|member| member.id).collect();
            self.failing
                .lock()
                .retain(|duty, _| !matches!(duty, Duty::CopyFrom(node) if !sources.contains(node)));
            for node in sources {
                let copied = self.copy_from(node, peers::Pace::Calm).await;
                self.report(
                    Duty::CopyFrom(node),
                    copied.map_err(|why| format!("copying from node {node} fails: {why}")),
                );
            }
        }
    }

    async fn keep_tidy(&self) {
        loop {
            self.alarms.progress(TIDYING);
            let done = self.tidy().await;
            self.report(Duty::Upkeep, done.map_err(|why| format!("indexing or retention fails: {why}")));
            self.alarms.sleep(TIDYING, UPKEEP_INTERVAL).await;
        }
    }

    async fn tidy(&self) -> Result<(), String> {
        let now_ms = u64::try_from(self.time.trusted_ms(&self.cluster)).unwrap_or_default();
        let members = self.members();
        self.blocking(move |files| files.expire(now_ms, &members, files.log().delivered())).await?;
        loop {
            let begun = Instant::now();
            if !self.blocking(|files| priority::run_low(|| files.index_next())).await? {
                return Ok(());
            }
            // Indexing takes at most half of one core.
            self.alarms.sleep(TIDYING, begun.elapsed()).await;
        }
    }
}

/// Copies, indexes and commits the trail until the node stops.
pub async fn run(backend: Arc<NodeBackend>, commit_interval: Duration) {
    let trail = &backend.trail;
    tokio::select! {
        () = backend.stop.cancelled() => {}
        () = trail.keep_copying() => {}
        () = trail.keep_tidy() => {}
        () = heads::keep_committing(&backend, commit_interval) => {}
    }
}
