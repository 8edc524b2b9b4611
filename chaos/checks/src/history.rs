//! A history records the calls that clients made and the outcomes that they observed. It is the only evidence
//! that the checks accept.
//!
//! The types are the checkers' own and share nothing with the domain, so that a bug there cannot mask itself
//! here. The simulator and the drills translate into them. Histories serialise to JSON, so that failing ones
//! can be committed as files.
//!
//! All times come from one clock per history: virtual microseconds in the simulator, monotonic ones in a
//! drill. An operation that ended before another began happened before it. Equal times imply no order.

use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

/// An office's local date as the number yyyymmdd: 20260302.
pub type Day = u32;

/// Everything that was observed in one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    pub setting: Setting,
    /// The operations in order of their start. Each client's operations are sequential.
    pub operations: Vec<Operation>,
    /// The contents of each node's store after the run had ended and all nodes had caught up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub finals: Vec<Final>,
}

/// The fixed environment of a run: its services, offices and clock bounds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Setting {
    pub services: BTreeMap<String, Service>,
    pub offices: BTreeMap<String, Office>,
    /// Pairs of a history time and the local date that the fastest clock may show from then on, sorted by
    /// time. No node can use a date before its time, but a slower clock may still show an earlier one.
    pub days: Vec<(u64, Day)>,
    /// Upper bounds on the fastest clock, as pairs of history time and Unix milliseconds, sorted by time.
    /// Between entries the clock may run 20% fast. If empty, any time is possible.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clocks: Vec<(u64, i64)>,
    /// The offices in which each client works. A client that is not listed works in all of them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub officers: BTreeMap<u32, BTreeSet<String>>,
    /// True if a case may still be waiting, at the end of the history, for the queue's response about its
    /// ticket ([`Link::Pending`]). Otherwise that is a violation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub links_may_wait: bool,
    /// True if the cluster underwent a forced recovery, which may leave gaps in ticket numbers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recovered: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    /// False if the service exists but accepts no new cases.
    pub active: bool,
    /// The prefix of the service's tickets.
    pub letter: char,
    /// The codes of the reasons for which the service's cases may be suspended.
    #[serde(default)]
    pub suspensions: BTreeSet<String>,
    /// True if results have a storage period of at least a day, before which none can be marked unclaimed.
    #[serde(default)]
    pub storage: bool,
    #[serde(default)]
    pub route: Route,
}

/// The sequence of steps that a service's cases follow.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Route {
    #[default]
    Authority,
    IssuedByAuthority,
    Centre,
    OnTheSpot,
    Automatic,
    ResultOnly,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Office {
    /// The ticket prefixes that each window serves. An empty list means all.
    pub windows: BTreeMap<String, Vec<char>>,
    /// The codes of the office's priority categories.
    #[serde(default)]
    pub categories: BTreeSet<String>,
    /// The office's fairness bound, in milliseconds. Every category here gets all of it as a head start, so
    /// an ordinary visitor is called first only if they arrived this much earlier.
    #[serde(default = "fairness_default_ms")]
    pub fairness_ms: i64,
    /// The number of calls required before a visitor can be marked as a no-show.
    #[serde(default = "one_call")]
    pub calls_before_no_show: u8,
}

impl Office {
    /// The maximum number of times that a ticket may be postponed, followed by the limit on redirects.
    pub const PUT_OFFS_MAX: u8 = 3;
    pub const REDIRECTS_MAX: u8 = 16;
    /// The maximum number of times that a ticket is called to one window.
    pub const CALLS_MAX: u8 = 20;
}

const fn one_call() -> u8 {
    1
}

/// Returns the default fairness bound, half an hour.
pub const fn fairness_default_ms() -> i64 {
    30 * 60 * 1_000
}

/// How far a leader's timestamps may lead the fastest clock: half a second, plus an allowance for rounding.
const STAMP_AHEAD_MS: i64 = 600;

impl Setting {
    /// Returns the latest local date that any node may have used by history time `by`.
    pub fn latest_day(&self, by: u64) -> Day {
        self.days.iter().take_while(|(since, _)| *since <= by).map(|(_, day)| *day).max().unwrap_or(0)
    }

    /// Returns the latest timestamp that any leader may have assigned by history time `by`.
    pub fn latest_ms(&self, by: u64) -> i64 {
        let shown = self.clocks.iter().take_while(|(since, _)| *since <= by).map(|(since, shown_ms)| {
            let passed = i64::try_from((by - since) / 1_000).unwrap_or(i64::MAX);
            shown_ms.saturating_add(passed.saturating_add(passed / 5))
        });
        shown.max().map_or(i64::MAX, |shown_ms| shown_ms.saturating_add(STAMP_AHEAD_MS))
    }
}

/// One call by one client, including all of its attempts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    pub client: u32,
    pub entity: Entity,
    /// The request id, or `None` for reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<RequestId>,
    pub call: Call,
    pub begun: u64,
    /// The time at which the call ended, or `None` if the client was still waiting when the history ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<u64>,
    /// The number of the first attempt. A value above 1 means that the call continues an earlier request.
    #[serde(default = "one")]
    pub first_attempt: u32,
    /// The number of attempts made.
    #[serde(default = "one")]
    pub attempts: u32,
    pub outcome: Outcome,
    /// The responses to attempts that the client had abandoned, in order of arrival. They are evidence for
    /// the checks, but not the operation's outcome.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub late: Vec<Late>,
}

const fn one() -> u32 {
    1
}

/// A response that arrived after the client had abandoned its attempt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Late {
    pub at: u64,
    pub outcome: Outcome,
}

/// A request id, which together with the client identifies a request. Every retry uses the same one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u128);

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl fmt::Debug for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for RequestId {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for RequestId {
    fn deserialize<D: serde::Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let text = String::deserialize(from)?;
        let digits: String = text.chars().filter(|letter| *letter != '-').collect();
        u128::from_str_radix(&digits, 16).map(Self).map_err(serde::de::Error::custom)
    }
}

/// The entity that an operation targets. Operations on different entities are independent.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Entity {
    Case(String),
    /// The queue of the office with this code.
    Queue(String),
}

impl fmt::Display for Entity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Case(id) => write!(f, "case {id}"),
            Self::Queue(office) => write!(f, "queue of {office}"),
        }
    }
}

/// The identifier of a ticket within its office.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TicketName {
    pub day: Day,
    /// The ticket's number: a prefix letter and three digits.
    pub number: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Call {
    OpenCase {
        office: String,
        service: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ticket: Option<TicketName>,
    },
    AddDocument {
        /// A reference that is unique per call, so that a document identifies the call that added it.
        reference: String,
        sheets: u32,
    },
    RemoveDocument {
        document: u32,
    },
    Advance(Step),
    ReadCase,
    TakeTicket {
        purpose: Purpose,
        /// The service's code, or empty if none was named.
        service: String,
        /// The priority category, or empty for none.
        category: String,
    },
    CallNext {
        window: String,
    },
    Begin {
        ticket: TicketName,
        window: String,
    },
    Finish {
        ticket: TicketName,
        window: String,
        /// True if the visitor was served, and false for a no-show.
        served: bool,
    },
    /// Calls a waiting or postponed visitor out of turn.
    CallNumber {
        ticket: TicketName,
        window: String,
    },
    /// Calls the window's current visitor again.
    CallAgain {
        ticket: TicketName,
        window: String,
    },
    PutOff {
        ticket: TicketName,
        window: String,
        minutes: u16,
    },
    Redirect {
        ticket: TicketName,
        window: String,
        to: Destination,
    },
    /// Restricts a ticket to one window. An empty window removes the restriction.
    Bind {
        ticket: TicketName,
        window: String,
    },
    ReturnToQueue {
        ticket: TicketName,
        window: String,
    },
    /// The visitor leaves the queue.
    Leave {
        ticket: TicketName,
    },
    OpenWindow {
        window: String,
    },
    CloseWindow {
        window: String,
    },
    StartBreak {
        window: String,
        minutes: u16,
    },
    ReadQueue,
    /// A different command under a request id that was already used. It must be refused.
    ReuseRequest,
    /// A command with a malformed request id. It must be refused.
    MalformedRequest,
}

impl Call {
    /// Returns true if the call can succeed as a no-op, because the state was already as requested.
    pub const fn may_change_nothing(&self) -> bool {
        matches!(
            self,
            Self::Bind { .. } | Self::OpenWindow { .. } | Self::CloseWindow { .. } | Self::StartBreak { .. }
        )
    }

    /// Returns true if the call is a read, which has no effect.
    pub const fn reads(&self) -> bool {
        matches!(self, Self::ReadCase | Self::ReadQueue)
    }
}

/// The window or service to which a visitor is redirected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Destination {
    Window(String),
    Service(String),
}

/// A step in the life cycle of a case.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Step {
    Accept,
    RequestInteragency,
    InteragencyAnswered { request: u32 },
    SendToAuthority,
    Suspend { reason: String },
    Resume,
    ReceiveResult,
    ReceiveRefusal,
    MakeReady,
    Issue,
    Withdraw,
    MarkUnclaimed,
    Archive,
    ReturnForCorrection,
    RegisterResult,
    CompleteOnTheSpot,
    RefuseAcceptance,
    Revoke { step: u32 },
}

/// The purpose of a visit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Purpose {
    Apply,
    AskStatus,
    CollectResult,
    Other,
}

/// The outcome of an operation, as its client observed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The operation took effect. `index` is the log index that the cluster reported, which for a read is
    /// that of the entity's last commit.
    Done { reply: Reply, index: u64 },
    /// A business rule refused the operation with this reason code, and nothing changed.
    Refused(String),
    /// The operation had no effect and never will. The value is the reason code.
    NotApplied(String),
    /// The operation takes effect at most once, at any time after it began. The value is the reason code.
    Unknown(String),
}

impl Outcome {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Done { .. } => "done",
            Self::Refused(_) => "refused",
            Self::NotApplied(_) => "not-applied",
            Self::Unknown(_) => "unknown",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reply {
    Opened,
    DocumentAdded {
        document: u32,
    },
    DocumentRemoved,
    Advanced {
        /// The number of the step within the case.
        step: u32,
        stage: Stage,
        /// The number of the interagency request that the step made or answered, or 0 for none.
        request: u32,
    },
    TicketTaken {
        ticket: TicketSeen,
        /// The number of visitors waiting ahead of this ticket.
        ahead: u32,
    },
    /// A ticket's state after an operation on it.
    Ticket(TicketSeen),
    Window(WindowSeen),
    Read(Seen),
}

/// The stage that a case has reached in its life cycle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    Draft,
    Accepted,
    Interagency,
    AtAuthority,
    Suspended,
    ResultReceived,
    Refused,
    ReadyForIssue,
    Issued,
    Withdrawn,
    Unclaimed,
    Archived,
}

/// The state that a read of an entity returned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Seen {
    /// The entity does not exist.
    Absent,
    Case(CaseSeen),
    Queue(QueueSeen),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseSeen {
    pub stage: Stage,
    /// The number and reference of each document, sorted by number.
    pub documents: Vec<(u32, String)>,
    /// The last number assigned to a document. The next two fields hold the same for steps and interagency
    /// requests.
    pub documents_last: u32,
    pub steps_last: u32,
    pub requests_last: u32,
    /// The number of unanswered interagency requests.
    pub requests_open: u32,
    /// The ticket from which the case was opened, and the state of its link.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link: Option<(TicketName, Link)>,
    /// The log index of the entity's last commit.
    pub index: u64,
}

/// The queue's response to a case that asked to be linked to the ticket from which it was opened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Link {
    Pending,
    Linked,
    Refused(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueueSeen {
    /// The day of the latest ticket, or 0 if there is none yet.
    pub day: Day,
    /// The tickets of that day, sorted by number.
    pub tickets: Vec<TicketSeen>,
    /// The windows that were ever opened or closed, sorted by number. `None` if the read did not include
    /// them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub windows: Option<Vec<WindowSeen>>,
    pub index: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WindowSeen {
    pub number: String,
    /// The day to which the window's state applies.
    pub day: Day,
    pub stand: WindowStatus,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WindowStatus {
    Open,
    Closed,
    /// The window is on a break, which ends by itself or with the window's next call.
    Break {
        until_ms: i64,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TicketSeen {
    pub name: TicketName,
    pub priority: bool,
    /// The time from which the visitor has waited, in Unix milliseconds, or 0 if it was not reported.
    #[serde(default)]
    pub since_ms: i64,
    /// True if the ticket was taken under the ordering of release 0.2, in which priority visitors preceded
    /// all others.
    #[serde(default)]
    pub before_all: bool,
    pub phase: Phase,
    /// The only window that may call this ticket, or empty for any.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub bound: String,
    /// The ids of the cases opened from this ticket.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cases: Vec<String>,
}

/// The state of a ticket, with its window once it has been called. A ticket closed by the end of the day is
/// finished with an empty window.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    Waiting,
    Called(String),
    InService(String),
    Finished(String),
    /// The ticket is postponed, and returns to the queue by itself at `until_ms`.
    PutOff {
        until_ms: i64,
    },
}

/// The contents of one node's own store at the end of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Final {
    pub node: u64,
    pub cases: BTreeMap<String, CaseSeen>,
    pub queues: BTreeMap<String, QueueSeen>,
}

impl Final {
    /// Returns an entity's final state on this node.
    pub fn seen(&self, entity: &Entity) -> Seen {
        match entity {
            Entity::Case(id) => self.cases.get(id).cloned().map_or(Seen::Absent, Seen::Case),
            Entity::Queue(office) => self.queues.get(office).cloned().map_or(Seen::Absent, Seen::Queue),
        }
    }
}
