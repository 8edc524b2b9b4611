//! A node's tasks that concern a second site (ADR 0027). As a primary, it watches its standbys, and closes for a fence or
//! when its lease ends. The same gate closes it if its history has forked. As a promoted standby, it says so on the target.

use super::backups::{Backups, ForkProof};
use okno_cluster::{ClusterHandle, NodePhase};
use okno_infra::{
    alarms::{Alarms, Duty, kinds},
    uptime,
};
use okno_ops::{
    backup::{
        fork::Fork,
        target::{Place, Target},
    },
    standby::{
        TURN,
        local::Promoted,
        watch::{Gate, Own, Watch},
    },
};
use parking_lot::Mutex;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// The interval at which the lease is compared with the clock.
const GATE_INTERVAL: Duration = Duration::from_millis(100);
/// The interval at which a node without a standby looks for one.
const LOOK_INTERVAL: Duration = Duration::from_secs(3);
/// How long a starting node may wait for its first lease without an alarm.
const FIRST_LEASE_WITHIN: Duration = Duration::from_secs(5);
const REMEDY: &str =
    "leave this site closed, and make it the new site's standby as the runbook site-fenced says";

/// The clock of the lease. It also counts the time for which the host was suspended.
pub(super) fn now() -> Duration {
    Duration::from_millis(uptime::millis().unsigned_abs())
}

/// The watch over the node's standbys, and the gate that it controls.
pub struct SiteGuard {
    watch: Arc<Watch>,
    backups: Option<Arc<Backups>>,
    fork: ForkProof,
    cluster: Arc<ClusterHandle>,
    alarms: Arc<Alarms>,
    /// The number of the fence for which the node has closed, and an index that covers all its responses.
    closed: Mutex<Option<(u64, u64)>>,
    started: Instant,
}

impl SiteGuard {
    pub fn new(
        watch: Arc<Watch>,
        cluster: Arc<ClusterHandle>,
        alarms: Arc<Alarms>,
        (backups, fork): (Option<Arc<Backups>>, ForkProof),
    ) -> Arc<Self> {
        let guard =
            Self { watch, backups, fork, cluster, alarms, closed: Mutex::default(), started: Instant::now() };
        // A node that starts in quarantine runs no task, but still says why it is closed.
        guard.raise(&guard.watch.gate(now()));
        Arc::new(guard)
    }

    pub fn knows_standby(&self) -> bool {
        self.watch.health(now()).known > 0 || self.watch.gate(now()) != Gate::Open
    }

    pub fn metrics(&self) -> Vec<(&'static str, f64)> {
        let health = self.watch.health(now());
        let counts = [("known", health.known as f64), ("silent_members", health.silent.len() as f64)];
        counts.into_iter().chain(health.lag.map(|lag| ("lag_seconds", lag.as_secs_f64()))).collect()
    }

    /// Starts a thread that reads one target. Shutdown does not wait for it, because the target may hang.
    pub fn read(self: &Arc<Self>, place: Place, stop: CancellationToken) -> std::io::Result<()> {
        let guard = self.clone();
        let own = move |guard: &Self| {
            let (status, closed) = (guard.cluster.status(), *guard.closed.lock());
            let members = status.members.iter().map(|member| member.id).collect();
            let chain_at = |index: u64| {
                // A standby takes an empty chain for unknown, and calls no switchover lossless with it.
                let rows = guard.cluster.state().view().journal(index.saturating_sub(1), 1);
                let rows =
                    rows.inspect_err(|error| tracing::error!(index, %error, "the hash chain cannot be read"));
                rows.iter()
                    .flatten()
                    .find(|row| row.index == index)
                    .map(|row| hex::encode(row.chain))
                    .unwrap_or_default()
            };
            let (chain, closed_chain) =
                (chain_at(status.applied), chain_at(closed.map_or(0, |(_, index)| index)));
            let is_forked = guard.fork.lock().is_some();
            Own {
                node: status.node_id,
                members,
                applied: status.applied,
                chain,
                closed,
                closed_chain,
                is_forked,
            }
        };
        // The name lasts as long as the process, and a node has at most two targets.
        let name = format!("watching for a standby on {}", place.root().display()).leak();
        let duty = Duty { alarm: kinds::BACKUP_TARGET_SILENT, ..Duty::quick(name) };
        let work = move || {
            while !stop.is_cancelled() {
                guard.alarms.progress(duty);
                // An unavailable target has its own alarm.
                let is_idle = matches!(guard.watch.turn(&place, now(), || own(&guard)), Ok(false));
                std::thread::sleep(if is_idle { LOOK_INTERVAL } else { TURN });
            }
        };
        std::thread::Builder::new().name("site".to_owned()).spawn(work).map(drop)
    }

    fn raise(&self, gate: &Gate) {
        let unconfirmed = match gate {
            Gate::Unconfirmed(why) if self.started.elapsed() >= FIRST_LEASE_WITHIN => Some(why.clone()),
            _ => None,
        };
        self.alarms.set(kinds::SITE_UNCONFIRMED, unconfirmed);
        let fenced = if let Gate::Fenced(fenced) = gate { Some(fenced.reason()) } else { None };
        self.alarms.set(kinds::SITE_FENCED, fenced);
        let forked = self.fork.lock().as_ref().map(Fork::reason);
        self.alarms.set(kinds::HISTORY_FORKED, forked);
    }

    fn phase(&self, inner: &NodePhase) -> (Gate, NodePhase) {
        let gate = self.watch.gate(now());
        let (fork, mut targets) =
            (self.fork.lock().clone(), self.backups.iter().flat_map(|backups| backups.each()));
        let is_comparing = self.started.elapsed() < self.watch.settings().target_wait()
            && targets.any(|tasks| !tasks.has_compared());
        let phase = match &gate {
            Gate::Open => match fork {
                Some(fork) => NodePhase::Closed { reason: fork.reason() },
                None if is_comparing && inner.is_serving() => NodePhase::Starting,
                None => inner.clone(),
            },
            Gate::Unconfirmed(reason) => NodePhase::Closed { reason: reason.clone() },
            Gate::Fenced(fenced) => NodePhase::Closed { reason: fenced.reason() },
        };
        (gate, phase)
    }

    /// Returns the phase that clients must see, which is `inner` while the gate is open, and the task that updates it.
    pub fn gate(
        self: Arc<Self>,
        mut inner: watch::Receiver<NodePhase>,
    ) -> (watch::Receiver<NodePhase>, impl Future<Output = ()>) {
        let (sender, phases) = watch::channel(self.phase(&inner.borrow()).1);
        let task = async move {
            let (fence, mut fences) = watch::channel(None);
            let follow = async {
                loop {
                    let (gate, phase) = self.phase(&inner.borrow_and_update());
                    sender.send_if_modified(|shown| std::mem::replace(shown, phase.clone()) != phase);
                    self.raise(&gate);
                    let fenced = if let Gate::Fenced(fenced) = gate { Some(fenced) } else { None };
                    fence.send_if_modified(|known| std::mem::replace(known, fenced.clone()) != fenced);
                    tokio::select! {
                        () = tokio::time::sleep(GATE_INTERVAL) => {}
                        changed = inner.changed() => if changed.is_err() { return },
                    }
                }
            };
            let act = async {
                loop {
                    self.set_standby_alarms();
                    let fenced = fences.borrow_and_update().clone();
                    match fenced {
                        // Timers and retention must stop too, or they would delete from a bucket what the new site needs.
                        Some(fenced) if fenced.cut.is_some() => self.quarantine(&fenced.reason()),
                        Some(fenced) => self.acknowledge(fenced.number).await,
                        None => *self.closed.lock() = None,
                    }
                    drop(tokio::time::timeout(TURN, fences.changed()).await);
                }
            };
            tokio::select! {
                () = follow => {}
                () = act => {}
            }
        };
        (phases, task)
    }

    fn set_standby_alarms(&self) {
        let (health, reason) =
            (self.watch.health(now()), |all: Vec<String>| (!all.is_empty()).then(|| all.join("; ")));
        self.alarms.set(kinds::STANDBY_BEHIND, reason(health.behind));
        self.alarms.set(kinds::STANDBY_SILENT, reason(health.silent));
        self.alarms.set(kinds::SITE_UNARCHIVED, reason(health.witnessed));
    }

    /// Notes an index that covers every response of this node, which gives none any more.
    async fn acknowledge(&self, fence: u64) {
        let is_done = self.closed.lock().is_some_and(|(number, _)| number == fence);
        let until = Instant::now() + self.watch.settings().closing_time();
        if !is_done && let Ok(index) = self.cluster.read_index(until).await {
            self.hand_over_trail(fence, until).await;
            *self.closed.lock() = Some((fence, index));
        }
    }

    /// If this fails, the promotion goes on, and its command reports the loss.
    async fn hand_over_trail(&self, fence: u64, until: Instant) {
        let Some(backups) = self.backups.clone() else { return };
        let watch = self.watch.clone();
        let work = move || {
            for tasks in backups.each().iter().filter(|tasks| watch.is_fenced_on(tasks.target())) {
                // The nodes take turns.
                while let Err(error) = tasks.hand_over_trail(fence) {
                    if Instant::now() >= until {
                        return tracing::error!(%error, "the newest records of the audit trail stay on this site");
                    }
                    std::thread::sleep(GATE_INTERVAL);
                }
            }
        };
        drop(tokio::time::timeout_at(until.into(), tokio::task::spawn_blocking(work)).await);
    }

    fn quarantine(&self, reason: &str) {
        if !matches!(*self.cluster.phases().borrow(), NodePhase::Quarantined { .. }) {
            let applied = self.cluster.state().applied().0;
            self.cluster.quarantine(&format!("{reason}; this node has entries up to {applied}"), REMEDY);
        }
    }
}

/// Runs `work` whenever the node is not closed for a standby. The token that `work` gets is cancelled when it closes.
pub async fn while_open<F: Future<Output = ()>>(
    mut phases: watch::Receiver<NodePhase>,
    stop: CancellationToken,
    work: impl Fn(CancellationToken) -> F,
) {
    let is_closed = |phase: &NodePhase| matches!(phase, NodePhase::Closed { .. });
    loop {
        let opened =
            stop.run_until_cancelled(async { phases.wait_for(|phase| !is_closed(phase)).await.is_ok() });
        if opened.await != Some(true) {
            return;
        }
        let closed = stop.child_token();
        let close = async {
            closed.run_until_cancelled(async { phases.wait_for(is_closed).await.is_ok() }).await;
            closed.cancel();
        };
        tokio::join!(work(closed.clone()), close);
        if stop.is_cancelled() {
            return;
        }
    }
}

/// Reports on the target that a promoted node serves, once it does. If the target shows that others have taken over as
/// well, it raises an alarm.
pub async fn announce(
    promoted: Promoted,
    place: Place,
    cluster: Arc<ClusterHandle>,
    phases: watch::Receiver<NodePhase>,
    alarms: Arc<Alarms>,
    wait: Duration,
) {
    loop {
        if phases.borrow().is_serving() && cluster.read_index(Instant::now() + wait).await.is_ok() {
            let (promoted, place) = (promoted.clone(), place.clone());
            match tokio::task::spawn_blocking(move || promoted.announce(&Target::open(place)?)).await {
                Ok(Ok(conflict)) => return alarms.set(kinds::SITE_CONFLICT, conflict),
                // An unavailable target has its own alarm.
                _ => tokio::time::sleep(LOOK_INTERVAL).await,
            }
        }
        tokio::time::sleep(GATE_INTERVAL).await;
    }
}
