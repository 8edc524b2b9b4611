//! The commands, events, replies and state of a channel.
//!
//! The root is small and written with every commit. Each outgoing or inbound message is a part, and its body
//! is stored in a separate row. [`Event::Moved`] and [`Part::Message`] have the same variant index, so a
//! message part's bytes are contained in its event's bytes.

use super::{
    notes::{EndedMessage, ExternalState, Note, NoteResult, Poller, Postponed, Review},
    settings::Settings,
};
use crate::{
    command::{begins, completes, rows},
    entity::{EntityRef, Principal},
    exchange::{BodyRef, Content, Outcome},
    file::FileId,
    level,
    method::Method,
    since::Since,
};
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr, sync::Arc};

/// The maximum number of messages that one call may take. The commit writes the part of each.
pub const TAKE_MAX: u16 = 64;
/// The maximum number of verdicts, notes or inbound messages in one call.
pub const ITEMS_MAX: usize = 64;
/// The maximum total size of one call's bodies, so that the whole commit fits in 256 KiB.
pub const CALL_BYTES_MAX: usize = 192 * 1024;
/// The maximum number of messages per redrive or discard. Repeat the command for more.
pub const REDRIVE_MAX: usize = 64;
/// The maximum number of progress reports per delivery. Each costs a commit and a message to the case.
pub const PROGRESS_MAX: u32 = 32;
/// The number of consecutive unacknowledged deliveries that count as one failed attempt.
pub const UNACKED_MAX: u32 = 8;
/// The maximum number of distinct failure responses stored per message: the default attempt limit.
pub const RECEIVED_MAX: usize = 8;
/// The longest retry delay that a connector may request.
pub const RETRY_AFTER_MAX_MS: u64 = 24 * 3_600 * 1_000;
/// The default expiry of a subrequest.
pub const SUBREQUEST_EXPIRES_MS: i64 = 24 * 3_600 * 1_000;
/// The maximum number of outgoing and inbound messages that one firing of the timer removes.
pub const SWEEP_MAX: usize = 64;

/// A fencing token that identifies a delivery. Only a message's latest delivery is valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Token {
    /// The cluster's generation, which increases after a restore.
    pub generation: u64,
    pub term: u64,
    /// A counter within the channel. It is never reused.
    pub sequence: u64,
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.generation, self.term, self.sequence)
    }
}

/// The error returned when a text is not a valid token.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a token looks like 1.7.42")]
pub struct TokenError;

impl FromStr for Token {
    type Err = TokenError;
    fn from_str(text: &str) -> Result<Self, TokenError> {
        let mut numbers = text.split('.').map(|number| number.parse::<u64>().map_err(|_| TokenError));
        let mut next = || numbers.next().ok_or(TokenError).flatten();
        let token = Self { generation: next()?, term: next()?, sequence: next()? };
        if numbers.next().is_some() { Err(TokenError) } else { Ok(token) }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Creates the channel or changes its policies.
    Configure { settings: Box<Settings> },
    /// A connector submits verdicts on its messages and takes more, in a single commit.
    Exchange { verdicts: Vec<Verdict>, take: Take },
    /// A node reports expired delivery leases. `term` is that of the leader that timed them.
    Lapse { lapsed: Vec<Lapsed>, term: u64 },
    /// A connector submits inbound messages from the external system.
    Receive { letters: Vec<NewInbound> },
    /// An operator pauses, resumes or drains the channel.
    Steer { mode: Mode, reason: String },
    /// Retries the selected dead letters.
    Redrive { which: Selection },
    /// Discards the selected dead letters and answers their requesters.
    Discard { which: Selection, reason: String },
    /// Routes a parked inbound message to this case.
    AssignLetter { letter: u64, case: String },
    /// Drops a parked inbound message that belongs to no case.
    DropLetter { letter: u64, reason: String },
    /// A connector reports on exchanges with an external system that answers asynchronously.
    Note { notes: Vec<Note> },
    /// A node of a restored cluster asks for the next batch of the backlog to be marked as doubted.
    AskAgain,
    /// Asks the connectors to check the parked inbound messages again.
    RecheckLetters,
}

rows! { Command {
    // An operator must be able to change and to stop a channel at any time.
    Self::Configure { .. } => completes(&[Method::InstallModule]),
    // This is allowed while new work is blocked, because dispatching empties the backlog.
    Self::Exchange { .. } => completes(&[Method::PullMessages, Method::SettleMessages]),
    Self::Lapse { .. } => completes(&[]),
    // Inbound messages can wait, because their sender retains them until we accept them.
    Self::Receive { .. } => begins(&[Method::BringLetters]),
    Self::Steer { mode: Mode::Paused, .. } => completes(&[Method::PauseChannel]),
    Self::Steer { mode: Mode::Open, .. } => completes(&[Method::ResumeChannel]),
    Self::Steer { mode: Mode::Draining, .. } => completes(&[Method::DrainChannel]),
    Self::Redrive { .. } => completes(&[Method::RedriveDeadLetters]),
    Self::Discard { .. } => completes(&[Method::DiscardDeadLetters]),
    Self::AssignLetter { .. } => completes(&[Method::AssignLetter]),
    Self::DropLetter { .. } => completes(&[Method::DropLetter]),
    Self::Note { .. } => completes(&[Method::NoteMessages]).since(level::STATE),
    Self::AskAgain => completes(&[]).since(level::RECOVERY),
    Self::RecheckLetters => completes(&[Method::RecheckLetters]).since(level::RECHECKS),
} }

/// The number and size of the messages that a connector wants to take.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Take {
    /// The maximum number of messages, which may be 0.
    pub messages: u16,
    /// The maximum total size of bodies. The first message is returned regardless of its size.
    pub bytes: u32,
}

/// A connector's report on a message that was dispatched to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// Our message id.
    pub id: String,
    pub token: Token,
    pub said: VerdictKind,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum VerdictKind {
    /// The request succeeded. `body` is the answer as received.
    Complete { summary: String, body: Option<Content> },
    /// The attempt failed and may be retried. Any response in `body` is stored.
    Fail { reason: String, retry_after_ms: Option<u64>, body: Option<Content> },
    /// The external system rejected the request permanently.
    Reject { reason: String, body: Option<Content> },
    /// The connector is still working on the message.
    Progress { text: String },
    /// Sends subrequests to other channels. The message is dispatched again once all are answered.
    Ask { requests: Vec<NewSubRequest> },
    /// The external system accepted the message and will answer later. Requires [`level::STATE`].
    Await,
    /// The message cannot be sent now, but no attempt is used up. Requires [`level::STATE`].
    Postpone(Postponed),
}

impl VerdictKind {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Complete { .. } => "complete",
            Self::Fail { .. } => "fail",
            Self::Reject { .. } => "reject",
            Self::Progress { .. } => "progress",
            Self::Ask { .. } => "ask",
            Self::Await => "await",
            Self::Postpone(_) => "postpone",
        }
    }

    /// Returns the bodies that the verdict submits.
    pub fn bodies(&self) -> impl Iterator<Item = &Content> {
        let one = match self {
            Self::Complete { body, .. } | Self::Reject { body, .. } | Self::Fail { body, .. } => {
                body.as_ref()
            }
            Self::Postpone(postponed) => postponed.body.as_ref(),
            Self::Progress { .. } | Self::Ask { .. } | Self::Await => None,
        };
        let many = match self {
            Self::Ask { requests } => requests.as_slice(),
            _ => &[],
        };
        one.into_iter().chain(many.iter().map(|request| &request.body))
    }
}

/// A subrequest that a connector asks to send to another channel.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewSubRequest {
    pub channel: String,
    pub kind: String,
    pub key: String,
    pub subject: String,
    pub body: Content,
    /// The expiry from now, a day by default. It never exceeds that of the parent request.
    pub expires_ms: Option<u32>,
}

/// A delivery whose lease has expired.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lapsed {
    pub id: String,
    pub token: Token,
    pub why: Lapse,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lapse {
    /// The delivery was not acknowledged. It may never have arrived, so it is not a failed attempt.
    Unheard,
    /// The delivery was acknowledged but not settled in time.
    Overdue,
    /// The connector disconnected while it held the message.
    Gone,
}

impl Lapse {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Unheard => "LEASE_UNHEARD",
            Self::Overdue => "LEASE_OVERDUE",
            Self::Gone => "CONNECTOR_GONE",
        }
    }
}

/// An inbound message as submitted by a connector.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewInbound {
    /// The id that the sender gave the message, used to detect duplicates.
    pub outside_id: String,
    /// The case id or our message id that it refers to. If empty, a person must find the case.
    pub about: String,
    pub kind: String,
    pub subject: String,
    pub body: Content,
}

/// A selection of dead letters: by message id, or the oldest ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Selection {
    Named(Vec<String>),
    Oldest(u16),
}

/// The operating mode of a channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Mode {
    /// The channel accepts requests and dispatches them.
    #[default]
    Open,
    /// The channel accepts requests but dispatches none. Messages in flight may still be settled.
    Paused,
    /// The channel refuses new requests and dispatches the remaining ones.
    Draining,
}

impl Mode {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Paused => "paused",
            Self::Draining => "draining",
        }
    }
}

/// An outgoing message in the backlog, as stored in its part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outgoing {
    /// The message's position in the backlog. A redrive assigns a new one.
    pub sequence: u64,
    pub id: String,
    /// The entity that made the request and receives the answer.
    pub source: EntityRef,
    pub case: String,
    pub kind: String,
    pub key: String,
    pub subject: String,
    pub body: BodyRef,
    pub accepted_ms: i64,
    pub expires_ms: Option<i64>,
    pub depth: u8,
    /// The number of failed attempts since the message was accepted or redriven.
    pub attempts: u32,
    /// The total number of times the message was dispatched.
    pub deliveries: u32,
    /// The number of consecutive deliveries, up to the latest, that were not acknowledged.
    pub unheard: u32,
    pub progress: u32,
    /// True if the requester no longer needs it. This is reported to the connector that holds it.
    pub withdrawn: bool,
    pub state: MessageState,
    /// The subrequests sent to other channels for this message.
    pub subs: Vec<SubRequest>,
    /// The reason for the latest failure. Empty if there was none.
    pub failure: String,
    /// The distinct failure responses (R-I2). Beyond [`RECEIVED_MAX`], the newest replaces the last.
    pub received: Vec<BodyRef>,
    /// The message's state with an external system that answers asynchronously.
    #[serde(with = "Since::<7>")]
    pub outside: ExternalState,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum MessageState {
    /// The message is waiting to be dispatched.
    Ready,
    /// The message will be retried no earlier than `until_ms`.
    Delayed { until_ms: i64 },
    /// A connector holds the message. `instance` is the name that its process gives itself.
    Out { token: Token, connector: String, instance: String, since_ms: i64 },
    /// The message is waiting for the answers to its subrequests.
    Asking,
    /// The message is a dead letter and needs a person's attention. The reason is in `failure`.
    Dead { at_ms: i64 },
    /// The external system has yet to answer. The message stays in its lane but uses no slot.
    Awaiting { since_ms: i64 },
}

impl MessageState {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Delayed { .. } => "delayed",
            Self::Out { .. } => "out",
            Self::Asking => "asking",
            Self::Dead { .. } => "dead",
            Self::Awaiting { .. } => "awaiting",
        }
    }
}

impl Outgoing {
    /// Returns the expiry time, or `None` if there is none or the message is being worked on.
    pub fn may_expire(&self) -> Option<i64> {
        match self.state {
            MessageState::Ready
            | MessageState::Delayed { .. }
            | MessageState::Dead { .. }
            | MessageState::Awaiting { .. } => self.expires_ms,
            MessageState::Out { .. } | MessageState::Asking => None,
        }
    }
}

/// A subrequest sent to another channel, and its answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubRequest {
    pub id: String,
    pub channel: String,
    pub kind: String,
    pub body: BodyRef,
    pub answer: Option<SubAnswer>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubAnswer {
    pub outcome: Outcome,
    pub summary: String,
    pub body: Option<BodyRef>,
    pub others: Vec<BodyRef>,
}

/// An inbound message from the external system, as stored in its part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboundRecord {
    pub number: u64,
    pub outside_id: String,
    pub about: String,
    pub kind: String,
    pub subject: String,
    pub body: BodyRef,
    pub received_ms: i64,
    pub connector: String,
    pub state: InboundState,
    /// The files that the body refers to, held until a case accepts the message or it is removed.
    #[serde(with = "Since::<7>")]
    pub files: Vec<FileId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum InboundState {
    /// The message was sent to the case, which has not answered yet.
    Routing { case: String },
    /// The case has accepted the message and now controls the retention of its body.
    Taken { case: String, at_ms: i64 },
    /// A person must identify the message's case. `reason` is a reason code.
    Parked { reason: String, since_ms: i64 },
    /// The message belongs to no case.
    Dropped { reason: String, by: Principal, at_ms: i64 },
}

impl InboundState {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Routing { .. } => "routing",
            Self::Taken { .. } => "taken",
            Self::Parked { .. } => "parked",
            Self::Dropped { .. } => "dropped",
        }
    }
}

/// The state of the circuit breaker, which tracks whether the external system is available.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Breaker {
    /// The system is considered available. `failures` counts consecutive failures.
    Closed { failures: u32 },
    /// Nothing is dispatched before `until_ms`. `trips` counts consecutive openings.
    Open { until_ms: i64, trips: u32 },
    /// A few messages are dispatched to probe whether the system has recovered.
    HalfOpen { trips: u32 },
}

impl Breaker {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Closed { .. } => "closed",
            Self::Open { .. } => "open",
            Self::HalfOpen { .. } => "half-open",
        }
    }
}

impl Default for Breaker {
    fn default() -> Self {
        Self::Closed { failures: 0 }
    }
}

/// A channel's flow control state. It changes with nearly every call and is written once per commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FlowState {
    pub breaker: Breaker,
    /// The rate limiter's state: when the next message is nominally due, in microseconds since the epoch.
    pub paced_us: i64,
    /// The due time of the channel's timer, if it is set.
    pub alarm_ms: Option<i64>,
    pub lapses: Lapses,
}

/// The total counts of expired leases, by reason, since each reason needs a different remedy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Lapses {
    pub unheard: u64,
    pub overdue: u64,
    pub gone: u64,
}

impl Lapses {
    pub const fn count(&mut self, why: Lapse) {
        match why {
            Lapse::Unheard => self.unheard += 1,
            Lapse::Overdue => self.overdue += 1,
            Lapse::Gone => self.gone += 1,
        }
    }

    pub const fn total(&self) -> u64 {
        self.unheard + self.overdue + self.gone
    }
}

/// The reason for a change to a message, as recorded in the journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Move {
    Accepted,
    HandedOut,
    /// An attempt failed, and the message will be retried.
    Failed,
    /// The delivery was not acknowledged.
    Unheard,
    Buried,
    Progressed,
    Asked,
    /// A subrequest was answered.
    SubAnswered,
    Withdrawn,
    /// The message is about to be sent under an external id.
    Leaving,
    /// The message was sent and awaits an asynchronous answer.
    Awaiting,
    /// The cluster was restored, so the message may have been sent and answered.
    Doubted,
}

impl Move {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Accepted => "accepted",
            Self::HandedOut => "handed-out",
            Self::Failed => "failed",
            Self::Unheard => "unheard",
            Self::Buried => "buried",
            Self::Progressed => "progressed",
            Self::Asked => "asked",
            Self::SubAnswered => "sub-answered",
            Self::Withdrawn => "withdrawn",
            Self::Leaving => "leaving",
            Self::Awaiting => "awaiting",
            Self::Doubted => "doubted",
        }
    }
}

/// An event of a channel. Events hold the new state of the message that they change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Moved {
        message: Arc<Outgoing>,
        why: Move,
    },
    Configured {
        settings: Arc<Settings>,
        version: u32,
    },
    /// A message left the backlog, and its requester was answered.
    Ended(Box<Ended>),
    Redriven {
        from: u64,
        message: Arc<Outgoing>,
    },
    LetterMoved {
        letter: Arc<InboundRecord>,
    },
    /// Inbound messages were removed. `bodies` lists the deleted bodies of the dropped ones.
    LettersForgotten {
        numbers: Vec<u64>,
        bodies: Vec<u64>,
    },
    /// Bodies were deleted, because they are no longer needed.
    BodiesForgotten {
        numbers: Vec<u64>,
    },
    Steered {
        mode: Mode,
        reason: String,
    },
    Accounted(FlowState),
    /// An ended message's external ids were recorded, and the oldest records were evicted.
    Remembered {
        past: Arc<EndedMessage>,
        forgotten: Vec<u64>,
    },
    Polled(Option<Poller>),
    Reviewed(Review),
    /// An operator asked for the parked inbound messages to be checked again.
    RecheckAsked,
}

/// The final outcome of an outgoing message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ended {
    pub sequence: u64,
    pub id: String,
    pub outcome: Outcome,
    /// The body of the answer.
    pub body: Option<BodyRef>,
    pub attempts: u32,
    /// The failure responses, as in [`Outgoing::received`], including the last attempt's.
    pub received: Vec<BodyRef>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The empty reply to messages and timers.
    None,
    Configured {
        version: u32,
    },
    Exchanged(Box<Exchanged>),
    Lapsed {
        count: u32,
    },
    Received {
        results: Vec<Received>,
    },
    Steered {
        mode: Mode,
    },
    /// The numbers of dead letters that were redriven or discarded, and that remain.
    Moved {
        count: u32,
        left: u32,
    },
    Letter(Arc<InboundRecord>),
    /// One result per note, in order.
    Noted(Vec<NoteResult>),
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Exchanged {
    /// One result per verdict, in order.
    pub results: Vec<Settled>,
    /// The messages dispatched, with token and connector in their state. Bodies are read from rows.
    pub handed: Vec<Arc<Outgoing>>,
    /// The time at which the connector should try again to take messages. If `None`, waiting alone makes no
    /// more available.
    pub again_ms: Option<i64>,
    /// The time allowed to acknowledge the dispatched messages. `work_ms` is the time to settle them.
    pub ack_ms: u32,
    pub work_ms: u32,
}

/// The result of one verdict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settled {
    pub id: String,
    /// The reason code if the verdict was refused, or empty if it was accepted.
    pub reason: String,
    /// True if the requester no longer needs the answer.
    pub withdrawn: bool,
}

/// The result of submitting one inbound message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Received {
    pub outside_id: String,
    /// The message's number in the channel, or 0 if it was refused.
    pub number: u64,
    /// True if the message had been received before.
    pub duplicate: bool,
    /// The reason code if the message was refused.
    pub reason: String,
}

/// A channel's statistics as of its latest commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Counts {
    /// The number of messages in the backlog, excluding dead letters.
    pub live: u32,
    pub out: u32,
    /// The number of messages waiting for subrequests.
    pub asking: u32,
    pub dead: u32,
    pub letters: u32,
    pub parked: u32,
    /// The acceptance time of the oldest message that is neither dead nor awaiting an answer.
    pub oldest_ms: Option<i64>,
    /// The number of messages awaiting an asynchronous answer.
    #[serde(with = "Since::<7>")]
    pub awaiting: u32,
}

/// The small part of a channel that every commit writes.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The version of the settings, or 0 if the channel was never configured.
    pub version: u32,
    pub mode: Mode,
    /// The reason the channel is paused or draining.
    pub mode_reason: String,
    pub mode_since_ms: i64,
    pub changed_ms: i64,
    /// The last sequence assigned. Like the three counters below, it is never reused.
    pub last_sequence: u64,
    pub last_token: u64,
    pub last_body: u64,
    pub last_letter: u64,
    pub account: FlowState,
    pub counts: Counts,
    /// The total number of dispatches. Like the two totals below, it is used to compute rates.
    pub handed_total: u64,
    pub failed_total: u64,
    pub ended_total: u64,
    /// The holder of the lease to poll the external system's answer queue.
    #[serde(with = "Since::<7>")]
    pub poller: Option<Poller>,
    #[serde(with = "Since::<9>")]
    pub review: Review,
    /// The number of times an operator asked for a recheck. Connectors watch it for changes.
    #[serde(with = "Since::<9>")]
    pub rechecks: u64,
}

/// A part of a channel: `settings`, or `message:`, `letter:` or `past:` with a twenty-digit number.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Message(Arc<Outgoing>),
    Letter(Arc<InboundRecord>),
    Settings(Arc<Settings>),
    Past(Arc<EndedMessage>),
}
