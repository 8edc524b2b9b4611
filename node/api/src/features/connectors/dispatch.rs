//! Dispatches channel messages to connectors on this node. It orders the callers that wait for messages,
//! tracks attached sessions, and limits each connector's calls and streams.
//!
//! A dispatch is a command to the channel and is forwarded to the leader like any other. A node therefore
//! sends one only if its local state shows that a message may be ready, and for one caller per channel at a
//! time. Streams and pulls wait in the same queue.
//!
//! Invariants:
//! - This node has one session per channel, certificate and instance: the newest.
//! - A connector has at most [`CALLS_MAX`] calls and [`STREAMS_OF_ONE_MAX`] streams in progress here, and
//!   attaches at most [`ATTACHES_MAX`] times per [`ATTACH_WINDOW`].
//! - A channel's wait queue is dropped after its last caller has left.

use crate::{
    backend::{Backend, WriteRequest},
    failure::Failure,
    node_backend::NodeBackend,
    platform::Platform,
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
        Ask, ChannelHead, Delivered, Keeper, LeaderAnswer, Session, SessionName, Worth,
        presence::SESSIONS_MAX,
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
    time::{Duration, Instant, SystemTime},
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
const STREAMS_OF_ONE_MAX: usize = 16;
/// The number of tracked connectors at which idle ones are evicted. It covers all connectors that the
/// settings of many channels name.
const GUARDED_MAX: usize = 4_096;
/// The time limit for one dispatch. It is longer than a leader election.
const HAND_OUT_WITHIN: Duration = Duration::from_secs(10);
/// The time limit for a request to the leader about deliveries.
pub const ASK_WITHIN: Duration = Duration::from_secs(5);
/// The minimum time that a caller waits for its turn, even if it does not want to wait for messages. The
/// callers ahead of it finish quickly.
const TURN_WITHIN: Duration = Duration::from_secs(2);
/// The minimum delay before an empty channel is tried again, unless it changes.
const AGAIN_MIN: Duration = Duration::from_millis(50);
/// The maximum delay before a channel is checked again. It is bounded because node clocks differ slightly.
const LOOK_AFTER: Duration = Duration::from_secs(10);
/// The interval at which this node reports its sessions to the leader.
const TELL_EVERY: Duration = Duration::from_secs(2);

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
pub struct Traffic {
    pub keeper: Keeper,
    /// The interval between heartbeats on a stream.
    pub heartbeat: Duration,
    /// Limits the number of concurrent connector streams on this node.
    pub streams: Arc<Semaphore>,
    lines: Mutex<BTreeMap<String, Arc<Line>>>,
    sessions: Mutex<BTreeMap<(String, String, String), Attached>>,
    guards: Mutex<BTreeMap<String, Guard>>,
}

/// The queue of callers that wait for one channel's messages. The holder of `turn` may dispatch.
struct Line {
    /// The log index of the channel's latest commit known to this node.
    moved: watch::Sender<u64>,
    turn: tokio::sync::Mutex<LastHandOut>,
}

/// The result of the channel's last dispatch that returned no messages.
#[derive(Default)]
struct LastHandOut {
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
    shown: Arc<Shown>,
    /// Cancelled when a newer session replaces this one.
    replaced: CancellationToken,
}

/// The live statistics of a session, which are reported to the leader.
#[derive(Debug, Default)]
pub struct Shown {
    pub heard_ms: AtomicI64,
    pub unacknowledged: AtomicU32,
    pub working: AtomicU32,
}

struct Guard {
    calls: Arc<Semaphore>,
    streams: Arc<Semaphore>,
    attached: Vec<Instant>,
}

impl Guard {
    fn new() -> Self {
        Self {
            calls: Arc::new(Semaphore::new(CALLS_MAX)),
            streams: Arc::new(Semaphore::new(STREAMS_OF_ONE_MAX)),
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
            let detail = format!("the connector has {STREAMS_OF_ONE_MAX} streams here, as many as it may");
            Failure::exhausted("CONNECTORS_FULL", detail)
        })
    }
}

/// The result of a dispatch command: the leased messages, their time limits, and the results of any verdicts.
pub struct HandedOut {
    pub exchanged: Exchanged,
    /// The log index of the commit.
    pub index: u64,
}

/// A session's registration in the session table. Dropping it removes the entry.
pub struct SessionSlot {
    traffic: Arc<Traffic>,
    name: (String, String, String),
    pub shown: Arc<Shown>,
    pub replaced: CancellationToken,
}

impl Drop for SessionSlot {
    fn drop(&mut self) {
        let mut sessions = self.traffic.sessions.lock();
        // A newer session may already have replaced this entry.
        if sessions.get(&self.name).is_some_and(|own| Arc::ptr_eq(&own.shown, &self.shown)) {
            sessions.remove(&self.name);
        }
    }
}

pub fn now_ms() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

impl Traffic {
    pub fn new(keeper: Keeper, settings: &ChannelsSection) -> Self {
        Self {
            keeper,
            heartbeat: settings.heartbeat,
            streams: Arc::new(Semaphore::new(settings.streams_max)),
            lines: Mutex::default(),
            sessions: Mutex::default(),
            guards: Mutex::default(),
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
            shown: Arc::new(Shown { heard_ms: AtomicI64::new(now_ms()), ..Shown::default() }),
            replaced: CancellationToken::new(),
        };
        if let Some(before) = self.sessions.lock().insert(name.clone(), attached.clone()) {
            before.replaced.cancel();
        }
        let Attached { shown, replaced, .. } = attached;
        SessionSlot { traffic: self.clone(), name, shown, replaced }
    }

    /// Returns the number of attached streams per channel.
    pub fn attached(&self) -> BTreeMap<String, usize> {
        let mut count = BTreeMap::new();
        for (channel, _, _) in self.sessions.lock().keys() {
            *count.entry(channel.clone()).or_insert(0) += 1;
        }
        count
    }

    /// Takes a permit for one call of this connector. Fails if it has too many calls in progress.
    pub fn call_of(&self, connector: &str) -> Result<OwnedSemaphorePermit, Failure> {
        let calls = self.guard(connector, |guard| guard.calls.clone());
        calls
            .try_acquire_owned()
            .map_err(|_| Failure::exhausted("CONNECTOR_FLOODS", "the connector has too many calls under way"))
    }

    /// Takes a permit for one stream of this connector. The stream is counted until the permit is dropped.
    pub fn attach_of(&self, connector: &str) -> Result<OwnedSemaphorePermit, Failure> {
        self.guard(connector, |guard| guard.attach(Instant::now()))
    }

    fn guard<T>(&self, connector: &str, with: impl FnOnce(&mut Guard) -> T) -> T {
        let mut guards = self.guards.lock();
        if guards.len() >= GUARDED_MAX && !guards.contains_key(connector) {
            // Only connectors with calls or streams in progress must be remembered. There are few.
            guards.retain(|_, guard| {
                guard.calls.available_permits() < CALLS_MAX
                    || guard.streams.available_permits() < STREAMS_OF_ONE_MAX
            });
        }
        with(guards.entry(connector.to_owned()).or_insert_with(Guard::new))
    }

    fn line(&self, channel: &str) -> Arc<Line> {
        let fresh = || Arc::new(Line { moved: watch::Sender::new(0), turn: tokio::sync::Mutex::default() });
        self.lines.lock().entry(channel.to_owned()).or_insert_with(fresh).clone()
    }

    /// Wakes the callers that wait for channels changed by this slice of applied entries.
    fn applied(&self, slice: &AppliedSlice) {
        let entities = slice.entries.iter().filter(|entry| entry.moved);
        let lines = self.lines.lock();
        for (entity, index) in entities.filter_map(|entry| Some((entry.entity.as_ref()?, entry.index))) {
            if entity.kind() == Kind::Channel.name()
                && let Some(line) = lines.get(entity.id())
            {
                line.moved.send_replace(index);
            }
        }
    }

    fn wake_all(&self, index: u64) {
        for line in self.lines.lock().values() {
            line.moved.send_replace(index);
        }
    }

    /// Removes the wait queues that have no callers.
    fn forget_lines(&self) {
        self.lines.lock().retain(|_, line| Arc::strong_count(line) > 1);
    }

    fn sessions(&self) -> Vec<Session> {
        let sessions = self.sessions.lock();
        sessions
            .iter()
            .map(|((channel, connector, instance), attached)| Session {
                channel: channel.clone(),
                connector: connector.clone(),
                instance: instance.clone(),
                software: attached.software.clone(),
                attached_ms: attached.attached_ms,
                heard_ms: attached.shown.heard_ms.load(Ordering::Relaxed),
                unacknowledged: attached.shown.unacknowledged.load(Ordering::Relaxed),
                working: attached.shown.working.load(Ordering::Relaxed),
            })
            .collect()
    }

    /// Cancels the sessions that the leader reports as replaced. The attach time must match, so a newer
    /// session of the same name is not affected.
    fn replace(&self, told: &[(SessionName, i64)]) {
        let sessions = self.sessions.lock();
        for (name, attached_ms) in told {
            if let Some(attached) = sessions.get(name).filter(|own| own.attached_ms == *attached_ms) {
                attached.replaced.cancel();
            }
        }
    }
}

/// Runs until the node stops. Wakes waiting callers when commits are applied, and periodically reports the
/// attached sessions to the leader.
pub async fn follow(backend: Arc<NodeBackend>) {
    let mut slices = backend.query.subscribe();
    let mut tell = tokio::time::interval(TELL_EVERY);
    tell.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut told_some = false;
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            slice = slices.recv() => match slice {
                Ok(slice) => backend.traffic.applied(&slice),
                Err(RecvError::Lagged(_)) => backend.traffic.wake_all(backend.query.applied().0),
                Err(RecvError::Closed) => return,
            },
            _ = tell.tick() => {
                backend.traffic.forget_lines();
                let sessions = backend.traffic.sessions();
                // One empty report follows the end of the last session, so that the leader does not have to
                // wait for a timeout.
                if !sessions.is_empty() || told_some {
                    told_some = !sessions.is_empty();
                    tokio::spawn(tell_leader(backend.clone(), sessions));
                }
            }
        }
    }
}

async fn tell_leader(backend: Arc<NodeBackend>, sessions: Vec<Session>) {
    let ask = Ask::Present { node: backend.node_id, sessions };
    if let Some(LeaderAnswer::Replaced(told)) =
        backend.traffic.keeper.ask(ask, Instant::now() + TELL_EVERY).await
    {
        backend.traffic.replace(&told);
    }
}

impl NodeBackend {
    /// Returns the channel's head if its settings list this connector, and refuses otherwise.
    pub fn own_channel(&self, code: &str, connector: &str) -> Result<ChannelHead, Failure> {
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
        (mut named, until): (Option<WriteRequest>, Option<Instant>),
    ) -> Result<Option<HandedOut>, Failure> {
        let line = self.traffic.line(channel);
        let turn_until = until.map(|until| until.max(Instant::now() + TURN_WITHIN));
        loop {
            // A retry gets the stored response to its request id, whatever the channel holds now.
            let again = named.as_ref().is_some_and(|named| named.attempt > 1);
            let mut moved = line.moved.subscribe();
            let pause = {
                let mut asked = match turn_until {
                    None => line.turn.lock().await,
                    Some(until) => match tokio::time::timeout_at(until.into(), line.turn.lock()).await {
                        Ok(asked) => asked,
                        Err(_) => return Ok(None),
                    },
                };
                let head = self.own_channel(channel, connector)?;
                match pause_of(&head, &asked).filter(|_| !again) {
                    None => {
                        let want = want();
                        if want.messages == 0 {
                            // The connector sent its goodbye while waiting, so the messages are left for the
                            // next caller.
                            return Ok(None);
                        }
                        let handed =
                            self.exchange_own((connector, instance), channel, (want, named.take())).await?;
                        // Once the commit is applied here, the bodies can be read and the next caller sees
                        // what is left.
                        self.wait_for_own(handed.index).await?;
                        if !handed.exchanged.handed.is_empty() {
                            return Ok(Some(handed));
                        }
                        asked.empty_at = handed.index.max(head.head_index);
                        asked.again_ms = handed.exchanged.again_ms;
                        pause_of(&head, &asked).unwrap_or(AGAIN_MIN)
                    }
                    Some(pause) => pause,
                }
            };
            let wake = Instant::now() + pause;
            tokio::select! {
                _ = moved.changed() => {}
                () = tokio::time::sleep_until(until.map_or(wake, |until| until.min(wake)).into()) => {}
                () = self.stop.cancelled() => return Ok(None),
            }
            if until.is_some_and(|until| Instant::now() >= until) {
                return Ok(None);
            }
        }
    }

    /// Sends a command that leases messages and submits no verdicts.
    async fn exchange_own(
        &self,
        (connector, instance): (&str, &str),
        channel: &str,
        (take, named): (Take, Option<WriteRequest>),
    ) -> Result<HandedOut, Failure> {
        // A stream, or a pull that had to wait, has no request id to use and gets a new one for this call
        // only.
        let (request_id, attempt, hash) = match named {
            Some(named) => (named.request_id, named.attempt, named.hash),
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
            deadline: Instant::now() + HAND_OUT_WITHIN,
            trace: String::new(),
        };
        match self.gateway.call(call).await {
            CallResult::Done { reply: AnyReply::Channel(Reply::Exchanged(exchanged)), index } => {
                Ok(HandedOut { exchanged: *exchanged, index })
            }
            CallResult::Done { .. } => Err(crate::backend::wrong_reply()),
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
        deliveries: Vec<Delivered>,
    ) -> Result<Vec<String>, Failure> {
        if deliveries.is_empty() {
            return Ok(Vec::new());
        }
        let (channel, connector) = (channel.to_owned(), connector.to_owned());
        match self.ask_leader(Ask::Acknowledge { channel, connector, deliveries }).await? {
            LeaderAnswer::Acknowledged(reasons) => Ok(reasons),
            _ => Err(crate::backend::wrong_reply()),
        }
    }

    /// Sends a request about leases or sessions to the leader.
    pub async fn ask_leader(&self, ask: Ask) -> Result<LeaderAnswer, Failure> {
        let told = self.traffic.keeper.ask(ask, Instant::now() + ASK_WITHIN).await;
        told.ok_or_else(|| {
            Failure::not_applied("NO_LEADER", Duration::from_millis(200), "nobody keeps leases at the moment")
        })
    }

    /// Reports to the leader which deliveries a reattaching process still holds. Its other deliveries return
    /// to the channel.
    pub async fn resume(&self, connector: &str, channel: &str, instance: &str, holds: Vec<Delivered>) {
        let (channel, connector, instance) = (channel.into(), connector.into(), instance.into());
        // If this report is lost, the leases of the missing deliveries expire on their own.
        let _told = self.ask_leader(Ask::Resumed { channel, connector, instance, holds }).await;
    }

    /// Reports to the leader that the connection to the holder of these deliveries is lost. `gone` means that
    /// the holder will not return for them.
    pub async fn give_back(&self, connector: &str, channel: &str, deliveries: Vec<Delivered>, gone: bool) {
        if deliveries.is_empty() {
            return;
        }
        let (channel, connector) = (channel.to_owned(), connector.to_owned());
        // If this report is lost, the leases expire on their own.
        let _told = self.ask_leader(Ask::Lost { channel, connector, deliveries, gone }).await;
    }
}

/// Returns the time to wait before the next dispatch attempt, or `None` to try now.
fn pause_of(head: &ChannelHead, asked: &LastHandOut) -> Option<Duration> {
    let now = now_ms();
    let until = |at: i64| {
        let left = u64::try_from(at.saturating_sub(now)).unwrap_or(0);
        Duration::from_millis(left).clamp(AGAIN_MIN, LOOK_AFTER)
    };
    match head.worth_asking(now) {
        Worth::Moved => Some(LOOK_AFTER),
        Worth::At(at) => Some(until(at)),
        Worth::Now if head.head_index > asked.empty_at => None,
        Worth::Now => match asked.again_ms {
            Some(at) if at <= now => None,
            Some(at) => Some(until(at)),
            None => Some(LOOK_AFTER),
        },
    }
}

impl Backend {
    /// Reads a channel's head from this node's store.
    pub fn channel_head(&self, code: &str) -> Result<Option<ChannelHead>, Failure> {
        self.query.snapshot().and_then(|view| view.channel_head(code)).map_err(|error| self.unreadable(error))
    }

    /// Waits until this node has applied the commit at `index`.
    pub async fn wait_for_own(&self, index: u64) -> Result<(), Failure> {
        // An office server applies a commit before it answers.
        let Platform::Node(member) = &self.platform else { return Ok(()) };
        if member.cluster.applied_index() >= index {
            return Ok(());
        }
        let waited = member.cluster.wait_applied(index, Instant::now() + HAND_OUT_WITHIN).await;
        waited.map(|_| ()).map_err(|error| {
            Failure::not_applied("NODE_BEHIND", Duration::from_millis(500), error.to_string())
        })
    }

    /// Reads a body and verifies its hash. Returns `None` if the body is not stored here.
    pub fn body_bytes(&self, body: &BodyRef) -> Result<Option<Bytes>, Failure> {
        let read = self.query.snapshot().and_then(|view| view.body(body));
        read.map_err(|error| self.unreadable(error))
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
    fn a_channel_is_asked_only_when_it_is_worth_it() {
        let never = LastHandOut::default();
        assert_eq!(pause_of(&head(1, 0, 7), &never), None);
        assert_eq!(pause_of(&head(0, 0, 7), &never), Some(LOOK_AFTER), "nothing waits");
        assert_eq!(pause_of(&head(3, 3, 7), &never), Some(LOOK_AFTER), "all of it is out");
        assert_eq!(pause_of(&head(9, 4, 7), &never), Some(LOOK_AFTER), "no slot is free");
        let empty = LastHandOut { empty_at: 7, again_ms: None };
        assert_eq!(pause_of(&head(1, 0, 7), &empty), Some(LOOK_AFTER), "asked in vain since it moved");
        assert_eq!(pause_of(&head(1, 0, 8), &empty), None, "it moved");
        let later = LastHandOut { empty_at: 7, again_ms: Some(now_ms() + 3_000) };
        let pause = pause_of(&head(1, 0, 7), &later).expect("a pause");
        assert!(pause > Duration::from_secs(2) && pause <= Duration::from_secs(3), "{pause:?}");
        let due = LastHandOut { empty_at: 7, again_ms: Some(now_ms() - 1) };
        assert_eq!(pause_of(&head(1, 0, 7), &due), None, "its time has come");
    }

    #[test]
    fn one_certificate_has_so_many_streams_and_attaches_so_often() {
        let mut guard = Guard::new();
        let (begin, mut streams) = (Instant::now(), Vec::new());
        for n in 0..u32::try_from(STREAMS_OF_ONE_MAX).expect("small") {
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
