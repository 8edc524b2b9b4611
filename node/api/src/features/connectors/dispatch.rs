//! Dispatches channel messages to connectors on this node. It orders the callers that wait for messages,
//! tracks attached sessions, and limits each connector's calls and streams.
//!
//! A dispatch is a command to the channel and is forwarded to the leader like any other. A node therefore
//! sends one only if its local state shows that a message may be ready, and for one caller per channel at a
//! time. Streams and pulls wait in the same queue.
//!
//! Invariants:
//! - This node has one session per channel, certificate and instance: the newest.
//! - A connector has at most [`CALLS_MAX`] calls and [`CONNECTOR_STREAMS_MAX`] streams in progress here, and
//!   attaches at most [`ATTACHES_MAX`] times per [`ATTACH_WINDOW`].
//! - A channel's wait queue is dropped after its last caller has left.

use super::refusals::Refusals;
use crate::{
    backend::{Backend, WriteRequest},
    failure::Failure,
    node_backend::NodeBackend,
    platform::Platform,
    sessions::now_ms,
};
use bytes::Bytes;
use okno_cluster::api::Proposer;
use okno_domain::{
    channel::{Command, Exchanged, Reply, Take, Verdict},
    entity::{EntityRef, Kind, Principal},
    exchange::BodyRef,
    refusal::{CHANNEL_FOREIGN, CHANNEL_UNKNOWN, refuse},
    registry::{AnyCommand, AnyReply},
};
use okno_runtime::{
    call::{Call, CallResult},
    channels::{
        ChannelHead, ChannelTracker, DeliveryRef, LeaderRequest, LeaderResponse, PollHint, Session,
        SessionName, presence::SESSIONS_MAX,
    },
};
use okno_settings::{between, section};
use okno_storage::state::AppliedSlice;
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicU32, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, broadcast::error::RecvError, watch};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

/// The maximum number of concurrent calls of one connector on one node. It allows several for each of its
/// workers.
const CALLS_MAX: usize = 32;
/// The maximum number of streams that one connector may open within [`ATTACH_WINDOW`]. A restarting process
/// needs a few, but one that attaches in a loop would slow down everyone.
const ATTACHES_MAX: usize = 20;
const ATTACH_WINDOW: Duration = Duration::from_secs(10);
/// The maximum number of concurrent streams per certificate. It is several times the number of processes that
/// share a channel's work on a node, and far below the node's total limit.
const CONNECTOR_STREAMS_MAX: usize = 16;
/// The number of tracked connectors at which idle ones are evicted. It covers all connectors that the
/// settings of many channels name.
const TRACKED_MAX: usize = 4_096;
/// The time limit for one dispatch. It is longer than a leader election.
const DISPATCH_TIMEOUT: Duration = Duration::from_secs(10);
/// The minimum time that a caller waits for its turn, even if it does not want to wait for messages. The
/// callers ahead of it finish quickly.
const TURN_TIMEOUT: Duration = Duration::from_secs(2);
/// The minimum delay before dispatch is retried on a channel that had no message to deliver. A change to the
/// channel ends the wait early.
const RECHECK_MIN: Duration = Duration::from_millis(50);
/// The maximum delay before a channel is checked again. It is bounded because node clocks differ slightly.
const RECHECK_MAX: Duration = Duration::from_secs(10);
/// The interval at which this node reports its sessions to the leader.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// How long a pull shows that a channel has a connector. Such a connector may run only once a day.
const PULL_REMEMBERED_FOR: Duration = Duration::from_secs(25 * 3_600);
/// The maximum length of the problem that a connector reports.
const PROBLEM_CHARS_MAX: usize = 300;

section! {
    /// Streams of connectors, which carry the traffic of integration channels.
    pub struct ChannelsSection {
        /// The interval between heartbeats on a stream. Three missed heartbeats end the stream.
        heartbeat: Duration = Duration::from_secs(5), between(Duration::from_millis(100), Duration::from_secs(60));
        /// The maximum number of concurrent connector streams on this node.
        streams_max: usize = 256, between(1, SESSIONS_MAX);
    }
}

/// This node's dispatch state: the wait queues of channels, the attached sessions, and the limits per
/// connector.
pub struct Dispatcher {
    pub tracker: ChannelTracker,
    /// The interval between heartbeats on a stream.
    pub heartbeat: Duration,
    /// Limits the number of concurrent connector streams on this node.
    pub streams: Arc<Semaphore>,
    pub refusals: Refusals,
    /// The time of the latest pull from each channel.
    pulls: Mutex<BTreeMap<String, Instant>>,
    queues: Mutex<BTreeMap<String, Arc<WaitQueue>>>,
    sessions: Mutex<BTreeMap<(String, String, String), Attached>>,
    limits: Mutex<BTreeMap<String, ConnectorLimits>>,
}

/// The queue of callers that wait for one channel's messages. The holder of `turn` may dispatch.
struct WaitQueue {
    /// The log index of the channel's latest commit known to this node.
    changed: watch::Sender<u64>,
    turn: tokio::sync::Mutex<LastDispatch>,
}

/// The result of the channel's last dispatch that returned no messages.
#[derive(Default)]
struct LastDispatch {
    /// The log index at which the channel had nothing to dispatch.
    empty_at: u64,
    /// The time at which a message may become ready, in milliseconds since the Unix epoch.
    again_ms: Option<i64>,
}

/// The entry of an attached stream in the session table.
#[derive(Clone)]
struct Attached {
    software: String,
    attached_ms: i64,
    stats: Arc<SessionStats>,
    /// Cancelled when a newer session replaces this one.
    replaced: CancellationToken,
}

/// The live statistics of a session, which are reported to the leader.
#[derive(Debug, Default)]
pub struct SessionStats {
    pub heard_ms: AtomicI64,
    pub unacknowledged: AtomicU32,
    pub working: AtomicU32,
    /// The problem in the connector's latest heartbeat. Only this node knows it.
    problem: Mutex<String>,
}

impl SessionStats {
    pub fn set_problem(&self, text: &str) {
        let printable = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
        *self.problem.lock() = printable.take(PROBLEM_CHARS_MAX).collect();
    }
}

/// Returns the channel name under which the leader is told about pulls. No real channel can have it, so pulls are not
/// listed among the attached connectors.
pub(super) fn pulls_of(channel: &str) -> String {
    format!("pulls of {channel}")
}

struct ConnectorLimits {
    calls: Arc<Semaphore>,
    streams: Arc<Semaphore>,
    attached: Vec<Instant>,
}

impl ConnectorLimits {
    fn new() -> Self {
        Self {
            calls: Arc::new(Semaphore::new(CALLS_MAX)),
            streams: Arc::new(Semaphore::new(CONNECTOR_STREAMS_MAX)),
            attached: Vec::new(),
        }
    }

    /// Takes a permit for a new stream. Rejects a connector that attaches too often or has reached its stream
    /// limit, regardless of the instance names it uses.
    fn attach(&mut self, now: Instant) -> Result<OwnedSemaphorePermit, Failure> {
        self.attached.retain(|at| now.duration_since(*at) < ATTACH_WINDOW);
        self.attached.push(now);
        // Further attempts are not recorded. This bounds the list and lets the connector attach again once
        // the window has passed.
        self.attached.truncate(ATTACHES_MAX + 1);
        if self.attached.len() > ATTACHES_MAX {
            return Err(Failure::NotApplied {
                reason: "CONNECTOR_LOOPS".into(),
                exhausted: true,
                retry_after: ATTACH_WINDOW,
                detail: "the connector attaches again and again".into(),
            });
        }
        self.streams.clone().try_acquire_owned().map_err(|_| {
            let detail = format!("the connector has {CONNECTOR_STREAMS_MAX} streams here, as many as it may");
            Failure::exhausted("CONNECTORS_FULL", detail)
        })
    }
}

/// The result of a dispatch command: the leased messages, their time limits, and the results of any verdicts.
pub struct Dispatched {
    pub exchanged: Exchanged,
    /// The log index of the commit.
    pub index: u64,
}

/// A session's registration in the session table. Dropping it removes the entry.
pub struct SessionSlot {
    traffic: Arc<Dispatcher>,
    name: (String, String, String),
    pub stats: Arc<SessionStats>,
    pub replaced: CancellationToken,
}

impl Drop for SessionSlot {
    fn drop(&mut self) {
        let mut sessions = self.traffic.sessions.lock();
        // A newer session may already have replaced this entry.
        if sessions.get(&self.name).is_some_and(|own| Arc::ptr_eq(&own.stats, &self.stats)) {
            sessions.remove(&self.name);
        }
    }
}

impl Dispatcher {
    pub fn new(tracker: ChannelTracker, settings: &ChannelsSection) -> Self {
        Self {
            tracker,
            heartbeat: settings.heartbeat,
            streams: Arc::new(Semaphore::new(settings.streams_max)),
            refusals: Refusals::default(),
            pulls: Mutex::default(),
            queues: Mutex::default(),
            sessions: Mutex::default(),
            limits: Mutex::default(),
        }
    }

    /// Registers a session, and cancels any previous one with the same channel, connector and instance.
    pub fn attach(
        self: &Arc<Self>,
        channel: &str,
        connector: &str,
        instance: &str,
        software: &str,
    ) -> SessionSlot {
        let name = (channel.to_owned(), connector.to_owned(), instance.to_owned());
        let attached = Attached {
            software: software.to_owned(),
            attached_ms: now_ms(),
            stats: Arc::new(SessionStats { heard_ms: AtomicI64::new(now_ms()), ..SessionStats::default() }),
            replaced: CancellationToken::new(),
        };
        if let Some(before) = self.sessions.lock().insert(name.clone(), attached.clone()) {
            before.replaced.cancel();
        }
        let Attached { stats, replaced, .. } = attached;
        SessionSlot { traffic: self.clone(), name, stats, replaced }
    }

    /// Returns the number of attached streams per channel.
    pub fn attached(&self) -> BTreeMap<String, usize> {
        let mut count = BTreeMap::new();
        for (channel, _, _) in self.sessions.lock().keys() {
            *count.entry(channel.clone()).or_insert(0) += 1;
        }
        count
    }

    /// Describes the problems that the attached connectors report.
    pub fn problems(&self) -> Vec<String> {
        let sessions = self.sessions.lock();
        let problems = sessions.iter().filter_map(|((channel, connector, _), attached)| {
            let problem = attached.stats.problem.lock();
            (!problem.is_empty()).then(|| format!("{connector} on channel {channel}: {problem}"))
        });
        problems.collect()
    }

    /// Records that a connector pulls from an existing channel.
    pub fn note_pull(&self, channel: &str) {
        self.pulls.lock().insert(channel.to_owned(), Instant::now());
    }

    /// Takes a permit for one call of this connector. Fails if it has too many calls in progress.
    pub fn call_permit(&self, connector: &str) -> Result<OwnedSemaphorePermit, Failure> {
        let calls = self.guard(connector, |guard| guard.calls.clone());
        calls
            .try_acquire_owned()
            .map_err(|_| Failure::exhausted("CONNECTOR_FLOODS", "the connector has too many calls under way"))
    }

    /// Takes a permit for one stream of this connector. The stream is counted until the permit is dropped.
    pub fn stream_permit(&self, connector: &str) -> Result<OwnedSemaphorePermit, Failure> {
        self.guard(connector, |guard| guard.attach(Instant::now()))
    }

    fn guard<T>(&self, connector: &str, with: impl FnOnce(&mut ConnectorLimits) -> T) -> T {
        let mut limits = self.limits.lock();
        if limits.len() >= TRACKED_MAX && !limits.contains_key(connector) {
            // Only connectors with calls or streams in progress must be remembered. There are few.
            limits.retain(|_, guard| {
                guard.calls.available_permits() < CALLS_MAX
                    || guard.streams.available_permits() < CONNECTOR_STREAMS_MAX
            });
        }
        with(limits.entry(connector.to_owned()).or_insert_with(ConnectorLimits::new))
    }

    fn queue(&self, channel: &str) -> Arc<WaitQueue> {
        let fresh =
            || Arc::new(WaitQueue { changed: watch::Sender::new(0), turn: tokio::sync::Mutex::default() });
        self.queues.lock().entry(channel.to_owned()).or_insert_with(fresh).clone()
    }

    /// Wakes the callers that wait for channels changed by this slice of applied entries.
    fn applied(&self, slice: &AppliedSlice) {
        let entities = slice.entries.iter().filter(|entry| entry.changed);
        let queues = self.queues.lock();
        for (entity, index) in entities.filter_map(|entry| Some((entry.entity.as_ref()?, entry.index))) {
            if entity.kind() == Kind::Channel.name()
                && let Some(queue) = queues.get(entity.id())
            {
                queue.changed.send_replace(index);
            }
        }
    }

    fn wake_all(&self, index: u64) {
        for queue in self.queues.lock().values() {
            queue.changed.send_replace(index);
        }
    }

    /// Removes the wait queues that have no callers.
    fn drop_idle_queues(&self) {
        self.queues.lock().retain(|_, queue| Arc::strong_count(queue) > 1);
    }

    fn sessions(&self) -> Vec<Session> {
        let mut pulls = self.pulls.lock();
        pulls.retain(|_, at| at.elapsed() < PULL_REMEMBERED_FOR);
        let pulls = pulls.keys().map(|channel| Session { channel: pulls_of(channel), ..Session::default() });
        let sessions = self.sessions.lock();
        sessions
            .iter()
            .map(|((channel, connector, instance), attached)| Session {
                channel: channel.clone(),
                connector: connector.clone(),
                instance: instance.clone(),
                software: attached.software.clone(),
                attached_ms: attached.attached_ms,
                heard_ms: attached.stats.heard_ms.load(Ordering::Relaxed),
                unacknowledged: attached.stats.unacknowledged.load(Ordering::Relaxed),
                working: attached.stats.working.load(Ordering::Relaxed),
            })
            .chain(pulls)
            .collect()
    }

    /// Cancels the sessions that the leader reports as replaced. The attach time must match, so a newer
    /// session of the same name is not affected.
    fn replace(&self, response: &[(SessionName, i64)]) {
        let sessions = self.sessions.lock();
        for (name, attached_ms) in response {
            if let Some(attached) = sessions.get(name).filter(|own| own.attached_ms == *attached_ms) {
                attached.replaced.cancel();
            }
        }
    }
}

/// Runs until the node stops. Wakes waiting callers when commits are applied, and periodically reports the
/// attached sessions to the leader.
pub async fn follow(backend: Arc<NodeBackend>) {
    let mut slices = backend.query.subscribe_beside_cases();
    let mut report = tokio::time::interval(REPORT_INTERVAL);
    report.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut reported_some = false;
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            slice = slices.recv() => match slice {
                Ok(slice) => backend.traffic.applied(&slice),
                Err(RecvError::Lagged(_)) => backend.traffic.wake_all(backend.query.applied().0),
                Err(RecvError::Closed) => return,
            },
            _ = report.tick() => {
                backend.traffic.drop_idle_queues();
                let sessions = backend.traffic.sessions();
                // One empty report follows the end of the last session, so that the leader does not have to
                // wait for a timeout.
                if !sessions.is_empty() || reported_some {
                    reported_some = !sessions.is_empty();
                    tokio::spawn(report_sessions(backend.clone(), sessions));
                }
            }
        }
    }
}

async fn report_sessions(backend: Arc<NodeBackend>, sessions: Vec<Session>) {
    let request = LeaderRequest::Present { node: backend.node_id, sessions };
    if let Some(LeaderResponse::Replaced(response)) =
        backend.traffic.tracker.request(request, Instant::now() + REPORT_INTERVAL).await
    {
        backend.traffic.replace(&response);
    }
}

impl NodeBackend {
    /// Returns the channel's head if its settings list this connector, and refuses otherwise.
    pub fn connector_channel(&self, code: &str, connector: &str) -> Result<ChannelHead, Failure> {
        let unknown = || Failure::Refused(refuse(CHANNEL_UNKNOWN).with("channel", code));
        let head = self.channel_head(code)?.ok_or_else(unknown)?;
        if head.settings.connectors.iter().any(|own| own == connector) {
            return Ok(head);
        }
        Err(Failure::Refused(refuse(CHANNEL_FOREIGN).with("channel", code).with("connector", connector)))
    }

    /// Waits for this caller's turn and for available messages, and leases them. Returns `None` if `until`
    /// passes first, the node stops, or the caller wants no more. `want` is evaluated when the turn comes.
    ///
    /// The first dispatch uses the caller's request id, if there is one, so that a retry gets the same
    /// messages. Later dispatches use new ids. If such a response is lost, the messages return to the channel
    /// when their leases expire.
    pub async fn take(
        &self,
        (connector, instance): (&str, &str),
        channel: &str,
        want: impl Fn() -> Take,
        (mut caller_request, until): (Option<WriteRequest>, Option<Instant>),
    ) -> Result<Option<Dispatched>, Failure> {
        let queue = self.traffic.queue(channel);
        let turn_until = until.map(|until| until.max(Instant::now() + TURN_TIMEOUT));
        loop {
            // A retry gets the stored response to its request id, whatever the channel holds now.
            let again = caller_request.as_ref().is_some_and(|caller_request| caller_request.attempt > 1);
            let mut changed = queue.changed.subscribe();
            let pause = {
                let mut last = match turn_until {
                    None => queue.turn.lock().await,
                    Some(until) => match tokio::time::timeout_at(until.into(), queue.turn.lock()).await {
                        Ok(last) => last,
                        Err(_) => return Ok(None),
                    },
                };
                let head = self.connector_channel(channel, connector)?;
                match dispatch_delay(&head, &last, now_ms()).filter(|_| !again) {
                    None => {
                        let want = want();
                        if want.messages == 0 {
                            // The connector sent its goodbye while waiting, so the messages are left for the
                            // next caller.
                            return Ok(None);
                        }
                        let dispatched = self
                            .dispatch((connector, instance), channel, (want, caller_request.take()))
                            .await?;
                        // Once the commit is applied here, the bodies can be read and the next caller sees
                        // what is left.
                        self.wait_for_commit(dispatched.index).await?;
                        if !dispatched.exchanged.handed.is_empty() {
                            return Ok(Some(dispatched));
                        }
                        last.empty_at = dispatched.index.max(head.head_index);
                        last.again_ms = dispatched.exchanged.again_ms;
                        dispatch_delay(&head, &last, now_ms()).unwrap_or(RECHECK_MIN)
                    }
                    Some(pause) => pause,
                }
            };
            let wake = Instant::now() + pause;
            tokio::select! {
                _ = changed.changed() => {}
                () = tokio::time::sleep_until(until.map_or(wake, |until| until.min(wake)).into()) => {}
                () = self.stop.cancelled() => return Ok(None),
            }
            if until.is_some_and(|until| Instant::now() >= until) {
                return Ok(None);
            }
        }
    }

    /// Sends a command that leases messages and submits no verdicts.
    async fn dispatch(
        &self,
        (connector, instance): (&str, &str),
        channel: &str,
        (take, caller_request): (Take, Option<WriteRequest>),
    ) -> Result<Dispatched, Failure> {
        // A stream, or a pull that had to wait, has no request id to use and gets a new one for this call
        // only.
        let (request_id, attempt, hash) = match caller_request {
            Some(caller_request) => (caller_request.request_id, caller_request.attempt, caller_request.hash),
            None => (Uuid::now_v7(), 1, [0; 32]),
        };
        let call = Call {
            principal: Principal { kind: "connector".into(), id: connector.to_owned() },
            workstation: instance.to_owned(),
            request_id,
            attempt,
            hash,
            target: EntityRef { kind: Kind::Channel, id: channel.to_owned() },
            command: AnyCommand::Channel(Command::Exchange { verdicts: Vec::<Verdict>::new(), take }),
            deadline: Instant::now() + DISPATCH_TIMEOUT,
            trace: String::new(),
        };
        match self.gateway.call(call).await {
            CallResult::Done { reply: AnyReply::Channel(Reply::Exchanged(exchanged)), index } => {
                Ok(Dispatched { exchanged: *exchanged, index })
            }
            CallResult::Done { .. } => Err(crate::backend::unexpected_reply()),
            CallResult::Refused(refusal) => Err(Failure::Refused(refusal)),
            CallResult::NotApplied { reason, retry_after_ms } => {
                let pause = Duration::from_millis(retry_after_ms);
                Err(Failure::not_applied(&reason, pause, "nothing was handed out"))
            }
            // If messages were dispatched after all, they return to the channel when their acknowledgement
            // times out.
            CallResult::Unknown { reason } => Err(Failure::Unknown { reason }),
        }
    }

    /// Reports to the leader that the connector has received these deliveries. Returns one reason code per
    /// delivery, which is empty if the delivery is still valid.
    pub async fn acknowledge(
        &self,
        connector: &str,
        channel: &str,
        deliveries: Vec<DeliveryRef>,
    ) -> Result<Vec<String>, Failure> {
        if deliveries.is_empty() {
            return Ok(Vec::new());
        }
        let (channel, connector) = (channel.to_owned(), connector.to_owned());
        match self.query_leader(LeaderRequest::Acknowledge { channel, connector, deliveries }).await? {
            LeaderResponse::Acknowledged(reasons) => Ok(reasons),
            _ => Err(crate::backend::unexpected_reply()),
        }
    }

    /// Sends a request about leases or sessions to the leader.
    pub async fn query_leader(&self, request: LeaderRequest) -> Result<LeaderResponse, Failure> {
        let response =
            self.traffic.tracker.request(request, Instant::now() + self.platform.limits().command).await;
        response.ok_or_else(|| {
            Failure::not_applied("NO_LEADER", Duration::from_millis(200), "nobody keeps leases at the moment")
        })
    }

    /// Reports to the leader which deliveries a reattaching process still holds. Its other deliveries return
    /// to the channel.
    pub async fn resume(&self, connector: &str, channel: &str, instance: &str, holds: Vec<DeliveryRef>) {
        let (channel, connector, instance) = (channel.into(), connector.into(), instance.into());
        // If this report is lost, the leases of the missing deliveries expire on their own.
        let _told = self.query_leader(LeaderRequest::Resumed { channel, connector, instance, holds }).await;
    }

    /// Reports to the leader that the connection to the holder of these deliveries is lost. `gone` means that
    /// the holder will not return for them.
    pub async fn release(&self, connector: &str, channel: &str, deliveries: Vec<DeliveryRef>, gone: bool) {
        if deliveries.is_empty() {
            return;
        }
        let (channel, connector) = (channel.to_owned(), connector.to_owned());
        // If this report is lost, the leases expire on their own.
        let _told = self.query_leader(LeaderRequest::Lost { channel, connector, deliveries, gone }).await;
    }
}

/// Returns the time to wait before the next dispatch attempt, or `None` to try now.
fn dispatch_delay(head: &ChannelHead, last: &LastDispatch, now: i64) -> Option<Duration> {
    let until = |at: i64| {
        let left = u64::try_from(at.saturating_sub(now)).unwrap_or(0);
        Duration::from_millis(left).clamp(RECHECK_MIN, RECHECK_MAX)
    };
    match head.poll_hint(now) {
        PollHint::OnChange => Some(RECHECK_MAX),
        PollHint::At(at) => Some(until(at)),
        PollHint::Now if head.head_index > last.empty_at => None,
        PollHint::Now => match last.again_ms {
            Some(at) if at <= now => None,
            Some(at) => Some(until(at)),
            None => Some(RECHECK_MAX),
        },
    }
}

impl Backend {
    /// Reads a channel's head from this node's store.
    pub fn channel_head(&self, code: &str) -> Result<Option<ChannelHead>, Failure> {
        self.query
            .snapshot()
            .and_then(|view| view.channel_head(code))
            .map_err(|error| self.storage_failure(error))
    }

    /// Waits until this node has applied the commit at `index`.
    pub async fn wait_for_commit(&self, index: u64) -> Result<(), Failure> {
        // An office server applies a commit before it answers.
        let Platform::Node(member) = &self.platform else { return Ok(()) };
        if member.cluster.applied_index() >= index {
            return Ok(());
        }
        let waited = member.cluster.wait_applied(index, Instant::now() + DISPATCH_TIMEOUT).await;
        waited.map(|_| ()).map_err(|error| {
            Failure::not_applied("NODE_BEHIND", Duration::from_millis(500), error.to_string())
        })
    }

    /// Reads a body and verifies its hash. Returns `None` if the body is not stored here.
    pub fn body_bytes(&self, body: &BodyRef) -> Result<Option<Bytes>, Failure> {
        let read = self.query.snapshot().and_then(|view| view.body(body));
        read.map_err(|error| self.storage_failure(error))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::channel::{Root, Settings};

    fn head(live: u32, out: u32, head_index: u64) -> ChannelHead {
        let mut root = Root::default();
        root.counts.live = live;
        root.counts.out = out;
        let settings = Arc::new(Settings { parallel: 4, ..Settings::default() });
        ChannelHead { code: "egrn".into(), root, settings, head_index, applied_index: head_index }
    }

    #[test]
    fn a_channel_is_polled_only_when_it_may_have_work() {
        let now = now_ms();
        let never = LastDispatch::default();
        assert_eq!(dispatch_delay(&head(1, 0, 7), &never, now), None);
        assert_eq!(dispatch_delay(&head(0, 0, 7), &never, now), Some(RECHECK_MAX), "nothing waits");
        assert_eq!(dispatch_delay(&head(3, 3, 7), &never, now), Some(RECHECK_MAX), "all of it is out");
        assert_eq!(dispatch_delay(&head(9, 4, 7), &never, now), Some(RECHECK_MAX), "no slot is free");
        let empty = LastDispatch { empty_at: 7, again_ms: None };
        assert_eq!(
            dispatch_delay(&head(1, 0, 7), &empty, now),
            Some(RECHECK_MAX),
            "asked in vain since it moved"
        );
        assert_eq!(dispatch_delay(&head(1, 0, 8), &empty, now), None, "it moved");
        let later = LastDispatch { empty_at: 7, again_ms: Some(now + 3_000) };
        let pause = dispatch_delay(&head(1, 0, 7), &later, now).expect("a pause");
        assert_eq!(pause, Duration::from_secs(3));
        let due = LastDispatch { empty_at: 7, again_ms: Some(now - 1) };
        assert_eq!(dispatch_delay(&head(1, 0, 7), &due, now), None, "its time has come");
    }

    #[test]
    fn streams_and_attach_rate_are_limited_per_certificate() {
        let mut guard = ConnectorLimits::new();
        let (begin, mut streams) = (Instant::now(), Vec::new());
        for n in 0..u32::try_from(CONNECTOR_STREAMS_MAX).expect("small") {
            streams.push(guard.attach(begin + ATTACH_WINDOW * n).expect("one of so many"));
        }
        let later = begin + ATTACH_WINDOW * 100;
        let full = guard.attach(later).expect_err("one too many");
        assert_eq!(full.reason(), "CONNECTORS_FULL");
        streams.pop();
        streams.push(guard.attach(later).expect("one has ended"));
        for _ in 2..ATTACHES_MAX {
            assert_eq!(guard.attach(later).expect_err("full again").reason(), "CONNECTORS_FULL");
        }
        streams.clear();
        assert_eq!(guard.attach(later).expect_err("too often").reason(), "CONNECTOR_LOOPS");
        assert!(guard.attach(later + ATTACH_WINDOW).is_ok(), "and after a while again");
    }
}
