//! An entry of an office's journal, and what the cluster makes of it.
//!
//! An entry holds the outcome beside the command, because a visitor may hold that outcome on paper. Its types are closed and
//! none holds itself: they are read from a machine that stands outside the data centre.

use crate::{
    account, case, draft,
    entity::{Decision, Entity, EntityRef, Kind, Origin, Refusal, Send, TimerChange},
    exchange::ChannelRequest,
    message::Message,
    number::CaseNumber,
    queue, register,
    registry::{AnyCommand, AnyEvent, AnyReply, Registered},
    transfer,
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// Largest encoded entry, in bytes: it travels in a commit, and may come back in a task.
pub const ENTRY_BYTES_MAX: usize = 160 * 1024;

/// One decision with events that an office made alone.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// Within the machine's generation: from 1, without gaps.
    pub sequence: u64,
    /// When it was decided, milliseconds since the Unix epoch; never before the entry before it.
    pub at_ms: i64,
    /// Id of the entity; the deed names its kind.
    pub entity: String,
    pub origin: Origin,
    /// `None`: a timer or a message led to it.
    pub request: Option<Request>,
    pub footing: Footing,
    pub deed: Deed,
    /// What it sent to entities that the office does not have. Messages between its cases and its queue were delivered there,
    /// and have entries of their own.
    pub sends: Vec<(EntityRef, Far)>,
    /// Name and when it is due; `None`: cleared.
    pub timers: Vec<(String, Option<i64>)>,
}

// No float stands in a deed.
impl Eq for Entry {}

/// The request that an entry answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    pub id: Uuid,
    /// Of method and body.
    pub hash: [u8; 32],
    /// Its id was made before the line broke, so the cluster may have carried it out: behind this index of the log.
    pub perhaps_after: Option<u64>,
}

/// What a decision rested on, as far as the cluster may have changed it meanwhile. Each kind says what it puts here.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Footing {
    /// Of content, without times: one request carried out on both sides leaves the same.
    pub digest: [u8; 16],
    /// When the numbered thing that the command names (a document, a print) was made; by that it is found under another
    /// number. 0: it names none.
    pub named_ms: i64,
    /// Digest of that thing's content, and how many with the same come before it: for where its time does not tell.
    pub named: [u8; 8],
    pub twins_before: u32,
}

/// A command with what followed from it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Done<C, V, R> {
    /// `None`: a timer or a message led to it.
    pub command: Option<C>,
    /// Never empty.
    pub events: Vec<V>,
    pub reply: Option<R>,
}

/// The kinds that an office decides alone.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Deed {
    Case(Done<case::Command, case::Event, case::Reply>),
    Queue(Done<queue::Command, queue::Event, queue::Reply>),
    Draft(Done<draft::Command, draft::Event, draft::Reply>),
    Account(Done<account::Command, account::Event, account::Reply>),
}

impl Deed {
    /// `None`: not of a kind that is told, or not all of that kind.
    pub fn of(kind: Kind, done: Done<AnyCommand, AnyEvent, AnyReply>) -> Option<Self> {
        fn typed<E: Registered>(
            done: Done<AnyCommand, AnyEvent, AnyReply>,
        ) -> Option<Done<E::Command, E::Event, E::Reply>> {
            Some(Done {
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

/// The messages that may wait in an office for its line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Far {
    ChannelRequest(Box<ChannelRequest>),
    RequestWithdrawn { id: String },
    ForgetBodies { numbers: Vec<u64> },
    FileHeld { office: String },
    FileReleased,
    Register(register::Word),
    TransferReport(Box<transfer::Report>),
}

impl Far {
    /// `None`: no office sends it.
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

    /// For a task about an entry that is in force. Bodies would stand in one commit twice, and might not fit.
    pub fn without_bodies(&self) -> Arc<Self> {
        use case::Command::{Ask, AskKinds, AskSigned, SendSet};
        let mut entry = Self { sends: Vec::new(), ..self.clone() };
        match &mut entry.deed {
            Deed::Case(done) => {
                done.command.take_if(|command| {
                    matches!(command, Ask { .. } | AskKinds(_) | AskSigned(_) | SendSet(_))
                });
            }
            Deed::Draft(done) => done.command = None,
            Deed::Queue(_) | Deed::Account(_) => {}
        }
        Arc::new(entry)
    }

    /// The number that it gives its case.
    pub fn number(&self) -> Option<CaseNumber> {
        let Deed::Case(done) = &self.deed else { return None };
        done.events
            .iter()
            .find_map(|event| if let case::Event::NumberGiven(number) = event { Some(*number) } else { None })
    }

    /// Its messages as a decision has them.
    pub fn sends(&self) -> Vec<Send> {
        self.sends
            .iter()
            .map(|(target, far)| Send { target: target.clone(), message: far.message() })
            .collect()
    }

    /// Its timers as a decision has them.
    pub fn timers(&self) -> Vec<TimerChange> {
        let change = |(name, due_ms): &(String, Option<i64>)| match due_ms {
            Some(due_ms) => TimerChange::Set { name: name.clone(), due_ms: *due_ms },
            None => TimerChange::Clear { name: name.clone() },
        };
        self.timers.iter().map(change).collect()
    }
}

/// An entry as its entity gets it.
#[derive(Debug, Clone, Copy)]
pub struct Told<'a> {
    /// Code of the office that tells: an entity takes nothing from another one than its own.
    pub office: &'a str,
    pub entry: &'a Entry,
    /// The cluster has carried the same request out, and its answer did not reach the office.
    pub repeated: bool,
    /// The cluster's time, milliseconds since the Unix epoch.
    pub now_ms: i64,
}

/// What an entity makes of an entry.
#[derive(Debug, Clone)]
pub struct Retelling<E: Entity> {
    /// Committed with the entry's time and origin. Its reply is remembered under the entry's request.
    pub decision: Decision<E>,
    /// The command whose bodies the events name (`Entity::kept`).
    pub command: Option<E::Command>,
    /// A person has to look.
    pub doubt: Option<Doubt>,
}

/// Why a person has to look at an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Why {
    /// The service was ended or removed before the office accepted the case.
    ServiceEnded,
    /// The catalogue or a calendar of now gives another deadline than the receipt.
    TermChanged,
    /// The case was moved on in the cluster too.
    CaseMoved,
    /// Two visitors have a booking for one slot.
    SlotTaken,
    /// The visitor came with a booking that had been cancelled in the cluster.
    BookingCancelled,
    /// Two tickets or two bookings have one name, or a case has got two numbers.
    NameTwice,
    /// Whoever did it had lost the right to.
    PersonBarred,
    /// A rule of the cluster refuses it.
    Refused,
    /// The office's clock gave a time that cannot be.
    ClockWrong,
    /// Entries before this one are lost, as after a restore of the cluster from an old backup.
    EntriesMissing,
}

/// The cluster's side of a task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Doubt {
    pub why: Why,
    /// What the office did is in force in the cluster. Otherwise only the task keeps it.
    pub stands: bool,
    /// What the cluster's rules say to it.
    pub refusal: Option<Refusal>,
    /// What the cluster had, by name: `state`, `deadline`, `booking`.
    pub there: BTreeMap<String, String>,
}

impl Doubt {
    pub const fn new(why: Why, stands: bool) -> Self {
        Self { why, stands, refusal: None, there: BTreeMap::new() }
    }

    /// Of what was not taken over.
    pub fn refused(refusal: Refusal) -> Self {
        Self { refusal: Some(refusal), ..Self::new(Why::Refused, false) }
    }

    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<String>) -> Self {
        self.there.insert(name.to_owned(), value.into());
        self
    }
}

/// Both sides of a disagreement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    pub entry: Arc<Entry>,
    pub doubt: Doubt,
}
