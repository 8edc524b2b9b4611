//! The entries of an office's offline journal, and the results of replaying them in the cluster.
//!
//! An entry holds the outcome as well as the command, because a visitor may hold a receipt of that outcome.
//! Its types are closed and not recursive, because they are decoded from a server outside the data centre.

use crate::{
    account, case, draft,
    entity::{Decision, Entity, EntityRef, Kind, Origin, Refusal, Send, TimerChange},
    exchange::ChannelRequest,
    message::Message,
    number::CaseNumber,
    queue,
    registry::{AnyCommand, AnyEvent, AnyReply, Registered},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// The maximum size of an encoded entry. It must fit in a commit, and may come back in a task.
pub const ENTRY_BYTES_MAX: usize = 160 * 1024;

/// A journal entry: one decision with events that an office made offline.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// The entry's number within the server's generation, from 1 and without gaps.
    pub sequence: u64,
    /// The decision time in milliseconds since the Unix epoch. It is not before the previous entry's, unless a
    /// wrong clock was corrected in between.
    pub at_ms: i64,
    /// The id of the entity. Its kind is given by `deed`.
    pub entity: String,
    pub origin: Origin,
    /// The request that caused the decision, or `None` for a timer or message.
    pub request: Option<Request>,
    pub footing: Precondition,
    pub deed: OfflineAction,
    /// The messages to entities that the office does not have. Messages between its cases and its queue were
    /// delivered locally and have their own entries.
    pub sends: Vec<(EntityRef, DeferredMessage)>,
    /// The timer changes as (name, due time), where `None` clears the timer.
    pub timers: Vec<(String, Option<i64>)>,
}

// Offline actions contain no floats, so equality is total.
impl Eq for Entry {}

/// The client request that caused a journal entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    pub id: Uuid,
    /// The hash of the request's method and body.
    pub hash: [u8; 32],
    /// The log index that the office's replica had reached, if the request may have reached the cluster
    /// before the link failed. Replay can search the entity's history after this index to avoid applying the
    /// request twice.
    pub perhaps_after: Option<u64>,
}

/// The precondition of an offline decision: a summary of the state it depended on that the cluster may have
/// changed since. Each entity kind defines its contents.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Precondition {
    /// A digest of the state without timestamps, so a request executed on both sides leaves the same digest.
    pub digest: [u8; 16],
    /// The creation time of the numbered item that the command refers to, such as a document or print, or 0
    /// if there is none. Replay uses it to find the item under another number.
    pub named_ms: i64,
    /// The digest of that item's content. With `twins_before`, the count of identical earlier items, it
    /// identifies the item when the time does not.
    pub named: [u8; 8],
    pub twins_before: u32,
}

/// A command together with its events and reply.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Decided<C, V, R> {
    /// The command, or `None` for a timer or message.
    pub command: Option<C>,
    /// The resulting events, of which there is at least one.
    pub events: Vec<V>,
    pub reply: Option<R>,
}

/// An offline action, for one of the entity kinds that an office can decide offline.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum OfflineAction {
    Case(Decided<case::Command, case::Event, case::Reply>),
    Queue(Decided<queue::Command, queue::Event, queue::Reply>),
    Draft(Decided<draft::Command, draft::Event, draft::Reply>),
    Account(Decided<account::Command, account::Event, account::Reply>),
}

impl OfflineAction {
    /// Converts from the `Any…` unions. Returns `None` if the kind is not synced or any value belongs to
    /// another kind.
    pub fn of(kind: Kind, done: Decided<AnyCommand, AnyEvent, AnyReply>) -> Option<Self> {
        fn typed<E: Registered>(
            done: Decided<AnyCommand, AnyEvent, AnyReply>,
        ) -> Option<Decided<E::Command, E::Event, E::Reply>> {
            Some(Decided {
                command: match &done.command {
                    Some(command) => Some(E::command_of(command)?.clone()),
                    None => None,
                },
                events: done
                    .events
                    .into_iter()
                    .map(|event| E::event_from(event).ok())
                    .collect::<Option<_>>()?,
                reply: done.reply.map(E::reply_from).transpose().ok()?,
            })
        }
        match kind {
            Kind::Case => typed::<case::Case>(done).map(Self::Case),
            Kind::Queue => typed::<queue::Queue>(done).map(Self::Queue),
            Kind::Draft => typed::<draft::Draft>(done).map(Self::Draft),
            Kind::Account => typed::<account::Account>(done).map(Self::Account),
            _ => None,
        }
    }

    pub const fn kind(&self) -> Kind {
        match self {
            Self::Case(_) => Kind::Case,
            Self::Queue(_) => Kind::Queue,
            Self::Draft(_) => Kind::Draft,
            Self::Account(_) => Kind::Account,
        }
    }
}

/// A message to a cluster entity that an offline office may defer until the link is back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeferredMessage {
    ChannelRequest(Box<ChannelRequest>),
    RequestWithdrawn { id: String },
    ForgetBodies { numbers: Vec<u64> },
    FileHeld { office: String },
    FileReleased,
    Register(crate::message::register::RegisterMessage),
    TransferReport(Box<crate::message::transfer::Report>),
}

impl DeferredMessage {
    /// Converts a message. Returns `None` if it is of a type that offices never send.
    pub fn of(message: Message) -> Option<Self> {
        Some(match message {
            Message::ChannelRequest(request) => Self::ChannelRequest(request),
            Message::RequestWithdrawn { id } => Self::RequestWithdrawn { id },
            Message::ForgetBodies { numbers } => Self::ForgetBodies { numbers },
            Message::FileHeld { office } => Self::FileHeld { office },
            Message::FileReleased => Self::FileReleased,
            Message::Register(word) => Self::Register(word),
            Message::TransferReport(report) => Self::TransferReport(report),
            _ => return None,
        })
    }

    pub fn message(&self) -> Message {
        match self.clone() {
            Self::ChannelRequest(request) => Message::ChannelRequest(request),
            Self::RequestWithdrawn { id } => Message::RequestWithdrawn { id },
            Self::ForgetBodies { numbers } => Message::ForgetBodies { numbers },
            Self::FileHeld { office } => Message::FileHeld { office },
            Self::FileReleased => Message::FileReleased,
            Self::Register(word) => Message::Register(word),
            Self::TransferReport(report) => Message::TransferReport(report),
        }
    }
}

impl Entry {
    pub fn target(&self) -> EntityRef {
        EntityRef { kind: self.deed.kind(), id: self.entity.clone() }
    }

    /// Returns a copy without bodies, for a task about an entry that was applied. Bodies would otherwise
    /// appear twice in one commit, and might not fit.
    pub fn without_bodies(&self) -> Arc<Self> {
        use case::Command::{Ask, AskKinds, AskSigned, SendSet};
        let mut entry = Self { sends: Vec::new(), ..self.clone() };
        match &mut entry.deed {
            OfflineAction::Case(done) => {
                done.command.take_if(|command| {
                    matches!(command, Ask { .. } | AskKinds(_) | AskSigned(_) | SendSet(_))
                        || command.answers().is_some()
                });
            }
            OfflineAction::Draft(done) => done.command = None,
            OfflineAction::Queue(_) | OfflineAction::Account(_) => {}
        }
        Arc::new(entry)
    }

    /// Returns the case number that the entry assigns, if any.
    pub fn number(&self) -> Option<CaseNumber> {
        let OfflineAction::Case(done) = &self.deed else { return None };
        done.events
            .iter()
            .find_map(|event| if let case::Event::NumberGiven(number) = event { Some(*number) } else { None })
    }

    /// Returns the entry's messages in the form used by a decision.
    pub fn sends(&self) -> Vec<Send> {
        self.sends
            .iter()
            .map(|(target, deferred)| Send { target: target.clone(), message: deferred.message() })
            .collect()
    }

    /// Returns the entry's timer changes in the form used by a decision.
    pub fn timers(&self) -> Vec<TimerChange> {
        let change = |(name, due_ms): &(String, Option<i64>)| match due_ms {
            Some(due_ms) => TimerChange::Set { name: name.clone(), due_ms: *due_ms },
            None => TimerChange::Clear { name: name.clone() },
        };
        self.timers.iter().map(change).collect()
    }
}

/// A synced journal entry, as passed to its entity for replay.
#[derive(Debug, Clone, Copy)]
pub struct SyncedEntry<'a> {
    /// The code of the syncing office. An entity accepts entries only from its own office.
    pub office: &'a str,
    pub entry: &'a Entry,
    /// True if the cluster had already executed the same request, but its reply did not reach the office.
    pub repeated: bool,
    /// The cluster's current time, in milliseconds since the Unix epoch.
    pub now_ms: i64,
}

/// The result of replaying a journal entry on an entity.
#[derive(Debug, Clone)]
pub struct Replay<E: Entity> {
    /// The decision, which is committed with the entry's time and origin. Its reply is remembered under the
    /// entry's request.
    pub decision: Decision<E>,
    /// The command that holds the bodies which the events refer to (`Entity::body_writes`).
    pub command: Option<E::Command>,
    /// A warning, if a person must review the entry.
    pub warning: Option<Warning>,
}

/// The reason a person must review a synced entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConflictKind {
    /// The service was ended or removed before the office accepted the case.
    ServiceEnded,
    /// The current catalogue or calendar gives a different deadline from the receipt.
    TermChanged,
    /// The case was also changed in the cluster.
    CaseMoved,
    /// Two visitors have a booking for one slot.
    SlotTaken,
    /// The visitor checked in with a booking that had been cancelled in the cluster.
    BookingCancelled,
    /// Two tickets or two bookings have the same name, or a case has two numbers.
    NameTwice,
    /// The person who acted had lost the permission to do so.
    PersonBarred,
    /// A rule of the cluster refuses the action.
    Refused,
    /// The office's clock was wrong when the entry was made.
    ClockWrong,
    /// Earlier entries are lost, e.g. after the cluster was restored from an old backup.
    EntriesMissing,
}

/// A warning about a synced entry: the cluster's side of a conflict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Warning {
    pub why: ConflictKind,
    /// True if the office's action was applied in the cluster. Otherwise only the task retains it.
    pub stands: bool,
    /// The refusal that the cluster's rules gave, if any.
    pub refusal: Option<Refusal>,
    /// The cluster's conflicting values by name, e.g. `state`, `deadline` or `booking`.
    pub there: BTreeMap<String, String>,
}

impl Warning {
    pub const fn new(why: ConflictKind, stands: bool) -> Self {
        Self { why, stands, refusal: None, there: BTreeMap::new() }
    }

    /// Returns the warning for an entry that was refused and not applied.
    pub fn refused(refusal: Refusal) -> Self {
        Self { refusal: Some(refusal), ..Self::new(ConflictKind::Refused, false) }
    }

    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<String>) -> Self {
        self.there.insert(name.to_owned(), value.into());
        self
    }
}

/// A sync conflict: the office's journal entry and the cluster's warning about it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conflict {
    pub entry: Arc<Entry>,
    #[serde(rename = "doubt")]
    pub warning: Warning,
}
