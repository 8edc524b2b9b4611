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
    catalogue::Catalogue,
    directory::Directory,
    erasure::Tombstone,
    level,
    message::Message,
    office_sync::{Precondition, Replay, SyncedEntry},
    refusal::{MESSAGE_UNEXPECTED, refuse},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{collections::BTreeMap, fmt, sync::Arc};
use uuid::Uuid;

pub use crate::registry::Kind;

/// Identifies an entity by its kind and its id within that kind.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct EntityRef {
    pub kind: Kind,
    pub id: String,
}

impl fmt::Display for EntityRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.kind.name(), self.id)
    }
}

/// The name of a part within its entity, e.g. `ticket:А015`. It must not contain NUL.
pub type PartName = String;

/// The caller's identity, as established by its certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Principal {
    /// The kind of identity: operator, workstation, kiosk, board, connector, portal, auditor, admin or node.
    pub kind: String,
    pub id: String,
}

/// The caller and workstation that issued a command. It is recorded with every step (R-C2).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    pub principal: Principal,
    /// Workstation id, or empty.
    pub workstation: String,
}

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

impl Context<'_> {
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

/// The category of error that a refusal is reported as.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RefusalClass {
    InvalidArgument,
    NotFound,
    FailedPrecondition,
    PermissionDenied,
}

/// The rejection of an input by a business rule. Reason codes are stable, SCREAMING_SNAKE_CASE, and listed in
/// `docs/client-developer/reasons.md`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    pub class: RefusalClass,
    pub reason: String,
    /// The human-readable message in Russian, the default language. English is shown on request.
    pub text_ru: String,
    pub text_en: String,
    /// Maps a field path to what was expected there, or holds other facts about the refusal.
    pub details: BTreeMap<String, String>,
}

/// A row of a table or index that queries read. Its stored key also includes the entity.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Row {
    pub table: Table,
    /// The order-preserving key, built by the `crate::rows` helpers.
    pub key: Vec<u8>,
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

/// An event-sourced state machine. Each entity kind implements this trait.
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
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal>;
    /// Decides what happens when one of this entity's timers is due. The timer is removed when the decision
    /// commits.
    fn fire(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal>;
    /// Folds one event into the state. It cannot fail. A panic is a bug, and is caught before any effect of
    /// the decision is visible.
    fn evolve(&mut self, event: &Self::Event, meta: &EventMeta);
    /// Returns the parts whose value the event may change. The root is always written.
    fn touched(event: &Self::Event) -> Vec<PartName>;
    fn root(&self) -> Self::Root;
    /// Returns the named part, or `None` if it does not exist.
    fn part(&self, name: &str) -> Option<Self::Part>;
    fn load(id: &str, root: Self::Root, parts: Vec<(PartName, Self::Part)>) -> Self;
    /// Returns the index rows of the root (`None`) or of a part, at most 9 each.
    fn rows(&self, part: Option<&str>) -> Vec<Row>;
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

/// An immutable catalogue, shared between decision contexts.
pub type SharedCatalogue = Arc<Catalogue>;
pub type SharedDirectory = Arc<Directory>;
