//! The contract between the pure domain and the runtime that executes it.
//!
//! An entity is a state machine. `decide` turns a command, message or timer into events or a refusal, without
//! side effects. `evolve` folds one event into the state and cannot fail. Time, ids and randomness enter
//! through [`Context`] and are recorded in events. State consists of a small root plus parts. A commit writes
//! the root and only the parts that its events touched (rule "small roots, many parts").
//!
//! Property tests check these invariants:
//!
//! - `load(root, parts) == fold(events)`.
//! - An event's `touched` lists every part whose value it changes.
//! - An event changes only the rows of the root and of the touched parts.

use crate::{
    catalogue::{Catalogue, Dated},
    directory::Directory,
    level,
    message::Message,
    refusal::{MESSAGE_UNEXPECTED, TIMER_UNKNOWN, refuse},
    replay::{Precondition, Replay, SyncedEntry},
    tombstone::Tombstone,
};
use serde::{Serialize, de::DeserializeOwned};
use std::fmt;
use uuid::Uuid;

pub use crate::rows::Row;

pub use crate::ids::{EntityRef, Origin, Principal};

pub use crate::refusal::{Refusal, RefusalClass};

pub use crate::kind::Kind;

/// The name of a part within its entity, e.g. `ticket:А015`. It must not contain NUL.
pub type PartName = String;

/// The environment of a decision. It holds every impure input that a decision may use.
pub struct Context<'a> {
    /// The deciding entity.
    pub this: &'a EntityRef,
    /// The time stamped by the leader, in milliseconds since the Unix epoch. It is never before an earlier
    /// decision of this entity, except in [`Entity::replay`], where it is the office's time of the offline
    /// action.
    pub now_ms: i64,
    pub origin: &'a Origin,
    /// An id derived from the request, so a retry has the same one. Use it through [`Context::fresh_id`].
    pub request_id: Uuid,
    /// The applied state of the catalogue: services, terms and production calendars.
    pub catalogue: &'a Catalogue,
    /// The applied state of the directory: offices, windows and people.
    pub directory: &'a Directory,
    /// The replicated feature level. Only data that every member can read at this level may be written; see
    /// [`crate::level`].
    pub level: u32,
    /// The prefix of every fencing token that this decision issues.
    pub fence: Fence,
}

/// Identifies the leadership under which a decision is made. Deliveries dispatched under an older fence are
/// outdated. A restored cluster has a higher generation, which invalidates the tokens of the original
/// cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Fence {
    pub generation: u64,
    pub term: u64,
}

impl<'a> Context<'a> {
    pub const fn dated(&self) -> Dated<'a> {
        Dated { catalogue: self.catalogue, directory: self.directory, now_ms: self.now_ms }
    }

    /// Refuses if the cluster's feature level is below `needed`.
    pub fn require_level(&self, needed: u32) -> Result<(), Refusal> {
        if level::allows(self.level, needed) { Ok(()) } else { Err(level::too_low(self.level, needed)) }
    }

    /// Returns the `n`-th id of this decision. It depends only on the request id, so a retry produces the
    /// same id.
    pub fn fresh_id(&self, n: u32) -> Uuid {
        crate::ids::derived(self.request_id, n)
    }

    /// Returns the `n`-th pseudo-random number of this decision. It is evenly distributed, and the same on a
    /// retry.
    pub fn random(&self, n: u32) -> u64 {
        let [high, low] = [0, 8].map(|at| {
            let bytes = *self.fresh_id(n).as_bytes();
            bytes[at..at + 8].iter().fold(0_u64, |sum, byte| sum << 8 | u64::from(*byte))
        });
        // Some bits of a UUID are fixed. Mix them so that no bit of the result is.
        (high ^ low.rotate_left(32)).wrapping_mul(0x9E37_79B9_7F4A_7C15)
    }
}

/// An event's time and origin. They are the same at decision time and whenever the journal is folded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventMeta {
    pub time_ms: i64,
    pub origin: Origin,
}

/// A message to another entity. It is delivered exactly once, in order per (source, target).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Send {
    pub target: EntityRef,
    pub message: Message,
}

/// Sets or clears a timer of this entity. Setting an existing name replaces that timer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TimerChange {
    Set { name: String, due_ms: i64 },
    Clear { name: String },
}

/// The result of deciding a command, message or timer.
#[derive(Debug, Clone)]
pub struct Decision<E: Entity> {
    /// The events to fold. If there are none, the state is unchanged, but the reply is still committed and
    /// remembered.
    pub events: Vec<E::Event>,
    pub reply: E::Reply,
    pub sends: Vec<Send>,
    /// The timer changes. Setting a timer requires at least one event, because set timers are part of the
    /// stored state. Clearing one does not.
    pub timers: Vec<TimerChange>,
}

pub use crate::rows::Table;

/// The input that led to a decision, passed to [`Entity::body_writes`].
#[derive(Debug)]
pub enum Input<'a, E: Entity> {
    Command(&'a E::Command),
    Message(&'a Message),
    Timer,
}

/// A write or removal of a body: a payload stored outside the entity's state, in its own row
/// ([`Table::Body`]), as part of the commit. A body never appears in an event and is never loaded with the
/// entity. Events refer to it by number and SHA-256 ([`crate::exchange::BodyRef`]).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BodyWrite<'a> {
    /// The body's number, which the entity assigns and never reuses.
    pub number: u64,
    /// The bytes to store, or `None` to remove the body.
    pub body: Option<&'a [u8]>,
}

/// An event-sourced state machine. Each entity kind implements this trait. By default, it has no parts, rows or timers,
/// and takes no messages.
pub trait Entity: Clone + fmt::Debug + PartialEq + std::marker::Send + 'static {
    const KIND: Kind;
    type Command: Clone + fmt::Debug + PartialEq + Serialize + DeserializeOwned + std::marker::Send;
    type Event: Clone + fmt::Debug + PartialEq + Serialize + DeserializeOwned + std::marker::Send;
    type Reply: Clone + fmt::Debug + PartialEq + Serialize + DeserializeOwned + std::marker::Send;
    type Root: Clone + fmt::Debug + PartialEq + Serialize + DeserializeOwned;
    type Part: Clone + fmt::Debug + PartialEq + Serialize + DeserializeOwned;

    /// Returns the state of the entity `id` before its first event.
    fn empty(id: &str) -> Self;
    /// Returns false until the first event. Each command decides for itself how to treat an entity that does
    /// not exist.
    fn exists(&self) -> bool;
    /// Returns the tombstone if the entity is an erased record. Queries treat such an entity as absent.
    fn tombstone(&self) -> Option<&Tombstone> {
        None
    }
    fn decide(&self, command: &Self::Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal>;
    /// Decides a message from another entity. A refusal is committed and returned to the source as
    /// [`Message::Refused`].
    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        _: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        Err(unexpected(source, message))
    }
    /// Decides what happens when one of this entity's timers is due. The timer is removed when the decision
    /// commits.
    fn fire(&self, timer: &str, _: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        Err(refuse(TIMER_UNKNOWN).with("timer", timer))
    }
    /// Folds one event into the state. It cannot fail. A panic is a bug, and is caught before any effect of
    /// the decision is visible.
    fn evolve(&mut self, event: &Self::Event, meta: &EventMeta);
    /// Returns the parts whose value the event may change. The root is always written.
    fn touched(_event: &Self::Event) -> Vec<PartName> {
        Vec::new()
    }
    fn root(&self) -> Self::Root;
    /// Returns the named part, or `None` if it does not exist.
    fn part(&self, _name: &str) -> Option<Self::Part> {
        None
    }
    fn load(id: &str, root: Self::Root, parts: Vec<(PartName, Self::Part)>) -> Self;
    /// Returns the index rows of the root (`None`) or of a part, at most 9 each.
    fn rows(&self, _part: Option<&str>) -> Vec<Row> {
        Vec::new()
    }
    /// Returns the bodies that a decision's commit writes and removes. Called before its events are folded.
    fn body_writes<'a>(&self, _input: &Input<'a, Self>, _events: &'a [Self::Event]) -> Vec<BodyWrite<'a>> {
        Vec::new()
    }
    /// Returns the lowest feature level at which the event may be written.
    fn level(_event: &Self::Event) -> u32 {
        level::BASE
    }
    /// Returns the preconditions of a decision that an office makes offline. Called before its events are
    /// folded.
    fn precondition(&self, _command: Option<&Self::Command>) -> Precondition {
        Precondition::default()
    }
    /// Replays an action that an office performed on this entity while offline ([`crate::office_sync`]).
    /// `context` has the action's original time, origin and request id, but the current catalogue and
    /// directory. A refusal becomes a task that retains the journal entry.
    fn replay(&self, _told: &SyncedEntry<'_>, _context: &Context<'_>) -> Result<Replay<Self>, Refusal> {
        Err(refuse(MESSAGE_UNEXPECTED).with("message", "told"))
    }
    /// Returns the placeholder reply for decisions without a caller (messages and timers).
    fn no_reply() -> Self::Reply;
    /// Checks that the principal may issue this command to this entity, denying by default. Called on the
    /// leader before it decides a command, and never for messages or timers.
    fn authorise(&self, command: &Self::Command, context: &Context<'_>) -> Result<(), Refusal>;
    /// Checks that the caller's grant reaches this entity. Called before [`Entity::authorise`], so that a refusal
    /// reveals nothing about an entity beyond that reach.
    fn admit(
        &self,
        _command: &Self::Command,
        _context: &Context<'_>,
        _serves: Serves<'_>,
    ) -> Result<(), Refusal> {
        Ok(())
    }
}

/// Returns true if the settings of the channel with this code name the calling connector.
pub type Serves<'a> = &'a dyn Fn(&str) -> bool;

/// Returns a decision without messages or timer changes.
pub(crate) fn decision_of<E: Entity>(events: Vec<E::Event>, reply: E::Reply) -> Decision<E> {
    Decision { events, reply, sends: Vec::new(), timers: Vec::new() }
}

pub(crate) fn unexpected(source: &EntityRef, message: &Message) -> Refusal {
    refuse(MESSAGE_UNEXPECTED).with("message", message.name()).with("source", source.to_string())
}
