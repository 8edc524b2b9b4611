//! Tracks which windows are attended (R-R1). The leader collects the attached workstations of all nodes, and
//! notifies an office's queue when the workstation of a working window is lost or returns.
//!
//! Every node holds the leases of its own workstations ([`crate::features::workstations`]). It reports them
//! to the leader when one attaches, and every [`REPORT_INTERVAL`]. The leader's [`Ledger`] is in memory, uses its
//! monotonic clock, and is pure ([`okno_runtime::attendance`]). A new leader reads from the queues which
//! windows had a workstation, and grants each a full lease. A leader that was stalled also grants full
//! leases.
//!
//! Each change becomes a command to the queue, with the node as its principal and the ledger's term. The
//! command is retried until it is settled. It is idempotent, and the queue refuses one from another term.

use crate::{backend::Backend, platform::Platform};
use bytes::Bytes;
use futures::{StreamExt, future::OptionFuture, stream::FuturesUnordered};
use okno_cluster::api::{Proposer, Role};
use okno_domain::{
    entity::{EntityRef, Kind},
    queue::{Command, Subset},
    registry::AnyCommand,
};
use okno_proto::peer::v1 as pb;
use okno_runtime::{
    attendance::{Ledger, is_final},
    call::CallResult,
    codec::WIRE_FORM_ATTENDANCE,
};
use parking_lot::Mutex;
use prost::Message;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};
use tokio::{sync::Notify, time::Instant};

/// The interval between a node's reports to the leader, unless a workstation attaches or detaches.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// The minimum pause between reports, so that a workstation that attaches in a loop cannot cause a flood of
/// them.
const REPORT_PAUSE: Duration = Duration::from_millis(200);
/// The interval between the leader's checks for workstations that are no longer reported.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The maximum number of workstations in one report, which is then about 64 KiB.
const REPORT_BATCH_MAX: usize = 1_000;
/// The maximum number of commands in flight. Losing a node with all its workstations takes several rounds.
const COMMANDS_MAX: usize = 64;
/// The maximum number of commands in flight to one queue, so that an unresponsive queue leaves room for the
/// others.
const COMMANDS_OF_OFFICE_MAX: usize = 4;
/// The pause before a command is retried.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The leader's attendance ledger, and a signal that it has changes to send.
#[derive(Debug)]
pub struct Attendance {
    ledger: Mutex<Ledger>,
    news: Notify,
    /// The origin of the ledger's clock.
    began: Instant,
}

impl Default for Attendance {
    fn default() -> Self {
        Self { ledger: Mutex::default(), news: Notify::new(), began: Instant::now() }
    }
}

impl Attendance {
    /// Records another node's report of its workstations.
    pub fn receive_report(&self, from: u64, message: &[u8]) {
        match pb::Attendance::decode(message) {
            Ok(message) => {
                self.record(message.attached.into_iter().map(|attached| {
                    (attached.workstation, Duration::from_millis(u64::from(attached.left_ms)))
                }))
            }
            Err(error) => {
                tracing::warn!(from, %error, "what a node tells of its workstations cannot be read")
            }
        }
    }

    /// Returns the metrics: the workstations that the leader tracks, and the changes it has not sent to
    /// queues yet. Both are 0 on other nodes.
    pub fn metrics(&self) -> Vec<(&'static str, f64)> {
        let ledger = self.ledger.lock();
        vec![("workstations", ledger.tracked() as f64), ("untold", ledger.pending().len() as f64)]
    }

    fn now_ms(&self) -> u64 {
        millis(self.began.elapsed())
    }

    fn record(&self, active: impl IntoIterator<Item = (String, Duration)>) {
        let mut ledger = self.ledger.lock();
        let before = ledger.pending().len();
        ledger.record_report(active.into_iter().map(|(name, left)| (name, millis(left))), self.now_ms());
        if ledger.pending().len() != before {
            self.news.notify_one();
        }
    }
}

/// Reports this node's workstations to the leader until the node stops.
///
/// It calls `progress` at each turn.
pub async fn report_leases(backend: Arc<Backend>, attendance: Arc<Attendance>, progress: impl Fn()) {
    let mut roles = match &backend.platform {
        Platform::Node(member) => Some(member.cluster.roles()),
        Platform::Office(_) => None,
    };
    loop {
        progress();
        report_once(&backend, &attendance).await;
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = tokio::time::sleep(REPORT_INTERVAL) => continue,
            () = backend.leases.changed() => {}
            // There is a new leader to report to.
            Some(changed) = OptionFuture::from(roles.as_mut().map(|roles| roles.changed())) => if changed.is_err() { return },
        }
        tokio::time::sleep(REPORT_PAUSE).await;
    }
}

async fn report_once(backend: &Backend, attendance: &Attendance) {
    let world = backend.query.world();
    let active: Vec<(String, Duration)> = backend
        .leases
        .active(Instant::now())
        .into_iter()
        .filter(|(name, _)| world.directory.window_of(name).is_some())
        .collect();
    let cluster = match &backend.platform {
        Platform::Node(member) => &member.cluster,
        Platform::Office(office) => {
            // An offline office server acts as its own leader.
            if office.is_offline() {
                attendance.record(active);
            }
            return;
        }
    };
    match cluster.role().role {
        Role::Leader { .. } => attendance.record(active),
        Role::Follower { leader: Some(leader) } => {
            for some in active.chunks(REPORT_BATCH_MAX) {
                let attached = some.iter().map(|(name, left)| pb::AttachedWorkstation {
                    workstation: name.clone(),
                    left_ms: u32::try_from(left.as_millis()).unwrap_or(u32::MAX),
                });
                let mut payload = vec![WIRE_FORM_ATTENDANCE];
                payload.extend(pb::Attendance { attached: attached.collect() }.encode_to_vec());
                let deadline = std::time::Instant::now() + backend.platform.limits().exchange;
                // Do not retry, because the next report follows soon and goes to the current leader.
                if let Err(error) = cluster.forward(leader, Bytes::from(payload), deadline).await {
                    tracing::debug!(leader, ?error, "the leader was not told of the workstations here");
                    return;
                }
            }
        }
        Role::Follower { leader: None } | Role::Candidate => {}
    }
}

/// An attendance change to send to a queue. A workstation has one in flight at a time, so that its queue
/// receives them in order.
#[derive(Debug, Clone)]
struct Update {
    term: u64,
    workstation: String,
    office: String,
    window: String,
    attended: bool,
}

/// Maintains the ledger while this node is the leader, and sends its changes to the queues. Runs until the
/// node stops.
///
/// It calls `progress` at each turn.
pub async fn run_ledger(backend: Arc<Backend>, attendance: Arc<Attendance>, progress: impl Fn()) {
    let mut under_way = FuturesUnordered::new();
    let mut sending: BTreeMap<String, Update> = BTreeMap::new();
    // The retry times of workstations whose queue was unreachable or refused the command.
    let mut waiting: BTreeMap<String, Instant> = BTreeMap::new();
    loop {
        progress();
        match backend.platform.deciding_term() {
            None => {
                *attendance.ledger.lock() = Ledger::default();
                waiting.clear();
            }
            Some(term) if attendance.ledger.lock().term() != Some(term) => {
                let expected = tokio::task::block_in_place(|| expected(&backend));
                let lease_ms = millis(backend.leases.lease());
                attendance.ledger.lock().begin(term, expected, lease_ms, attendance.now_ms());
                // Record this node's own workstations immediately.
                report_once(&backend, &attendance).await;
            }
            Some(term) => {
                let wanted = {
                    let mut ledger = attendance.ledger.lock();
                    ledger.poll(attendance.now_ms());
                    ledger.pending().clone()
                };
                waiting.retain(|name, _| wanted.contains_key(name));
                for update in next_updates(&backend, &attendance, term, wanted, &sending, &waiting) {
                    sending.insert(update.workstation.clone(), update.clone());
                    let backend = &backend;
                    under_way.push(async move {
                        let message = command(backend, &update).await;
                        (update, message)
                    });
                }
            }
        }
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = tokio::time::sleep(POLL_INTERVAL) => {}
            () = attendance.news.notified() => {}
            Some((word, told)) = under_way.next(), if !under_way.is_empty() => {
                sending.remove(&word.workstation);
                handle_reply(&attendance, &word, told, &mut waiting);
            }
        }
    }
}

/// Returns the updates to send now: at most one per workstation, and a bounded number per queue.
fn next_updates(
    backend: &Backend,
    attendance: &Attendance,
    term: u64,
    wanted: BTreeMap<String, bool>,
    sending: &BTreeMap<String, Update>,
    waiting: &BTreeMap<String, Instant>,
) -> Vec<Update> {
    let now = Instant::now();
    let world = backend.query.world();
    let mut of_office: BTreeMap<String, usize> = BTreeMap::new();
    sending.values().for_each(|update| *of_office.entry(update.office.clone()).or_default() += 1);
    let mut updates = Vec::new();
    for (workstation, attended) in wanted {
        if sending.len() + updates.len() >= COMMANDS_MAX {
            break;
        }
        if sending.contains_key(&workstation) || waiting.get(&workstation).is_some_and(|until| *until > now) {
            continue;
        }
        let Some(window) = world.directory.window_of(&workstation) else {
            // The workstation is no longer assigned to a window, so there is no queue to notify.
            attendance.ledger.lock().settled(term, &workstation, attended);
            continue;
        };
        let under_way = of_office.entry(window.office.clone()).or_default();
        if *under_way < COMMANDS_OF_OFFICE_MAX {
            *under_way += 1;
            let (office, window) = (window.office.clone(), window.number.clone());
            updates.push(Update { term, workstation, office, window, attended });
        }
    }
    updates
}

/// Handles a queue's reply. The update is settled if the queue applied it, or has no such window.
fn handle_reply(
    attendance: &Attendance,
    update: &Update,
    answer: CallResult,
    waiting: &mut BTreeMap<String, Instant>,
) {
    let Update { term, workstation, office, window, attended: there } = update;
    match answer {
        CallResult::Done { .. } => {
            tracing::info!(workstation, office, window, there, "a window's workstation");
        }
        // The window or its office was removed from the directory.
        CallResult::Refused(refusal) if is_final(&refusal.reason) => {
            tracing::warn!(
                workstation,
                office,
                window,
                reason = refusal.reason,
                "a workstation without a window"
            );
        }
        CallResult::Refused(refusal) => {
            // Try again later: a quarantined queue may be released, and after a change of term the next ledger takes
            // over.
            if waiting.insert(workstation.clone(), Instant::now() + RETRY_AFTER).is_none() {
                let reason = refusal.reason;
                tracing::warn!(
                    workstation,
                    office,
                    window,
                    reason,
                    "a queue refuses to hear of a workstation"
                );
            }
            return;
        }
        CallResult::NotApplied { .. } | CallResult::Unknown { .. } => {
            waiting.insert(workstation.clone(), Instant::now() + RETRY_AFTER);
            return;
        }
    }
    attendance.ledger.lock().settled(*term, workstation, *there);
}

/// Converts a duration to milliseconds. Every duration used here fits.
fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the workstations whose windows are recorded as leased. An unreadable queue is skipped: its
/// workstations are added when they are next reported, and the next client that reads the queue gets the
/// error.
fn expected(backend: &Backend) -> BTreeSet<String> {
    let world = backend.query.world();
    let mut expected = BTreeSet::new();
    for office in world.directory.offices() {
        let queue = match backend.query.queue(&office.code, Subset::Windows) {
            Ok(Some(queue)) => queue,
            Ok(None) => continue,
            Err(error) => {
                let (office, error) = (&office.code, okno_infra::error_chain(&error));
                tracing::error!(office, error, "the workstations of an office's windows cannot be read");
                continue;
            }
        };
        let leased = queue.value.desks().filter(|desk| desk.leased);
        let windows = leased.filter_map(|desk| world.directory.window(&office.code, &desk.window));
        expected.extend(windows.map(|window| window.workstation.clone()).filter(|name| !name.is_empty()));
    }
    expected
}

/// Notifies a window's queue that the window is attended or unattended.
async fn command(backend: &Backend, update: &Update) -> CallResult {
    let (window, term) = (update.window.clone(), update.term);
    let command = if update.attended {
        Command::Attended { window, term }
    } else {
        Command::Unattended { window, term }
    };
    let target = EntityRef { kind: Kind::Queue, id: update.office.clone() };
    backend
        .internal_command(
            target,
            AnyCommand::Queue(command),
            &update.workstation,
            backend.platform.limits().command,
        )
        .await
}
