//! The unit of replication, `Commit`, and the possible outcomes of applying one.
//!
//! This module knows nothing about the domain. A commit carries opaque records (type, version, bytes) and
//! names the rows that they go to, so every replica can apply it without interpreting it ("leader decides,
//! everybody applies").

use crate::{error::StorageError, keys, level, schema};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::{fmt, sync::Arc};
use uuid::Uuid;

/// The maximum size of an encoded commit in bytes. A commit must fit in one raft message.
pub const COMMIT_BYTES_MAX: usize = 256 * 1024;
/// The maximum length of an entity key in bytes.
pub const ENTITY_KEY_BYTES_MAX: usize = 96;
/// The maximum length of a timer name in bytes. The name is part of the timer's storage key.
pub const TIMER_NAME_BYTES_MAX: usize = 64;
/// The maximum length of a part name in bytes. It is limited because the engine's filters and indexes hold
/// keys in memory.
pub const PART_NAME_BYTES_MAX: usize = 256;
/// The maximum length of a row key in bytes. It is limited because the engine's filters and indexes hold keys
/// in memory.
pub const ROW_KEY_BYTES_MAX: usize = 1024;
/// The maximum length of a principal or workstation name in bytes. The principal is part of every request
/// key.
pub const PRINCIPAL_BYTES_MAX: usize = 256;
/// The maximum length of the reason for a quarantine or a dead letter, in bytes.
pub const REASON_BYTES_MAX: usize = 4096;

/// Identifies an entity as `<kind>/<id>`, for example `case/018f…` or `sys/founding`.
///
/// Invariants: `kind` matches `[a-z]+`, `id` matches `[A-Za-z0-9._:-]+`, and the key has at most
/// [`ENTITY_KEY_BYTES_MAX`] bytes. It therefore never contains NUL, which storage keys use as a separator.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct EntityKey(Arc<str>);

/// The error for text that is not a valid [`EntityKey`].
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[error("not an entity key: {0:?}")]
pub struct EntityKeyError(String);

impl EntityKey {
    /// Parses and validates an entity key.
    pub fn parse(text: &str) -> Result<Self, EntityKeyError> {
        let refuse = || EntityKeyError(text.chars().take(128).collect());
        let (kind, id) = text.split_once('/').ok_or_else(refuse)?;
        let kind_ok = !kind.is_empty() && kind.bytes().all(|b| b.is_ascii_lowercase());
        let id_ok = !id.is_empty()
            && id.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b':' | b'-'));
        if kind_ok && id_ok && text.len() <= ENTITY_KEY_BYTES_MAX {
            Ok(Self(text.into()))
        } else {
            Err(refuse())
        }
    }

    /// The part before the slash.
    pub fn kind(&self) -> &str {
        self.0.split_once('/').map_or("", |(kind, _)| kind)
    }

    /// The part after the slash.
    pub fn id(&self) -> &str {
        self.0.split_once('/').map_or("", |(_, id)| id)
    }

    /// The whole key.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns true for system entities (`sys/…`), the only ones whose commits may carry a [`SystemOp`].
    pub fn is_system(&self) -> bool {
        self.kind() == "sys"
    }
}

impl TryFrom<String> for EntityKey {
    type Error = EntityKeyError;
    fn try_from(text: String) -> Result<Self, EntityKeyError> {
        Self::parse(&text)
    }
}

impl From<EntityKey> for String {
    fn from(key: EntityKey) -> Self {
        key.0.to_string()
    }
}

impl fmt::Debug for EntityKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Display for EntityKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Identifies a commit: the term it was decided in and a counter never reused in that term.
/// `CommitId::NONE` is the head of an entity that has no commits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct CommitId {
    pub term: u64,
    pub counter: u64,
}

impl CommitId {
    pub const NONE: Self = Self { term: 0, counter: 0 };
}

/// The type and schema version of a durable record, as stored in its header. The crate that encodes the
/// record assigns the numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RecordTag {
    pub kind: u16,
    pub version: u16,
}

/// A typed opaque record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub tag: RecordTag,
    pub body: Bytes,
}

/// The body of a value to store. `OfEvent` refers to a range in an event of the same commit, so that the
/// commit contains the bytes only once even if several rows hold them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    Inline(Bytes),
    OfEvent { event: u16, start: u32, len: u32 },
}

/// A value to store, framed with its tag, length and checksum.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Value {
    pub tag: RecordTag,
    pub body: Body,
}

/// A change to one part of an entity's state, such as a ticket or a document. A `value` of `None` deletes the
/// part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartChange {
    pub part: Bytes,
    pub value: Option<Value>,
}

/// A change to a table or index row. The stored key is `table ‖ key ‖ entity ‖ length of entity`, so a commit
/// cannot touch another entity's rows. A `value` of `Some(None)` writes a key-only row, and `None` deletes
/// the row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RowChange {
    pub table: u16,
    pub key: Bytes,
    pub value: Option<Option<Value>>,
}

/// Identifies an outbox message. `commit` is the commit that sent it, and `place` its position among that
/// commit's messages. Messages between the same source and target are delivered in key order.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MessageKey {
    pub target: EntityKey,
    pub source: EntityKey,
    pub commit: CommitId,
    pub place: u16,
}

/// An outbox message as stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    pub key: MessageKey,
    /// The length of the message chain that led to this message. It is limited, so that two entities cannot
    /// respond to each other forever.
    pub hops: u16,
    /// The request that this message responds to, if it is a response.
    pub answers: Option<MessageKey>,
    pub record: Record,
}

/// Identifies one setting of a timer. Firing the timer deletes exactly this row.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct TimerKey {
    /// The replicated time at which the timer is due, in Unix milliseconds.
    pub due_ms: i64,
    pub entity: EntityKey,
    pub name: String,
    /// The id of the commit that set the timer.
    pub generation: CommitId,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum TimerChange {
    Set(TimerKey),
    /// Deletes the timer if it still exists.
    Clear(TimerKey),
    /// Deletes the timer. If it no longer exists, the commit is fenced.
    Fire(TimerKey),
}

/// Identifies a request for deduplication by its id and principal (rule "request memory").
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RequestKey {
    pub id: Uuid,
    pub principal: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestRef {
    pub key: RequestKey,
    /// A hash of the request's method and body, which detects reuse of its id.
    pub hash: [u8; 32],
}

/// The caller on whose behalf a commit was made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The `<kind>/<id>` from the caller's certificate, or `node/<id>` for the cluster's own operations.
    pub principal: String,
    /// The workstation named by the caller, empty if none.
    pub workstation: String,
    pub request: Option<RequestRef>,
}

/// A reply to store for a request, so that a retry gets the same response.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RememberedReply {
    pub request: RequestRef,
    pub reply: Record,
}

/// One member of the initial configuration.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MemberRecord {
    pub node_id: u64,
    pub incarnation: Uuid,
    pub peer_address: String,
}

/// An operation that only commits of system entities (`sys/…`) may carry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SystemOp {
    /// The first commit. It names the cluster and its founders, which must match the pinned incarnations
    /// (rule "a cluster is founded once").
    Found {
        cluster: Uuid,
        members: Vec<MemberRecord>,
    },
    /// Closes an entity after repeated panics, until it is released.
    Quarantine {
        entity: EntityKey,
        reason: String,
    },
    Release {
        entity: EntityKey,
    },
    /// Deletes the stored replies of requests whose id was created before `before_ms`.
    PurgeRequests {
        before_ms: i64,
    },
    /// Moves an undeliverable message to the dead letters.
    BuryMessage {
        message: MessageKey,
        reason: String,
    },
    /// Makes every member compute a digest of all rows at this index, for comparison.
    Marker,
    /// Raises the replicated feature level.
    Level {
        level: u32,
    },
    /// Only advances replicated time, so that timers also fire in an idle cluster.
    Time,
    /// Writes a record to the journal and changes nothing else. The record must be the commit's only event.
    Note {
        record: Record,
    },
    /// Replaces the events of earlier journal rows, and deletes dead letters. `note` is the commit's event. It
    /// needs feature level 9.
    Redact {
        rows: Vec<Redaction>,
        dead_letters: Vec<MessageKey>,
        note: Record,
    },
}

/// What replaces the contents of one journal row. A row that never had events is left as it is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Redaction {
    pub index: u64,
    pub events: Vec<Record>,
    /// The replacement for the remembered reply to the row's request, if that must change too.
    pub reply: Option<Record>,
}

/// One change to one entity, decided by the leader and replicated as one log entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Commit {
    pub entity: EntityKey,
    /// The term in which the commit was decided. The commit is fenced if its log entry has a different term.
    pub term: u64,
    pub id: CommitId,
    /// The entity's last commit when this one was decided, or [`CommitId::NONE`] for a new entity.
    pub base: CommitId,
    /// The leader's timestamp, in Unix milliseconds.
    pub time_ms: i64,
    pub origin: Option<Origin>,
    /// The events. A commit without any neither changes nor creates its entity, and has no `root`, `parts` or
    /// `rows`.
    pub events: Vec<Record>,
    /// The entity's root after the events; `Some` exactly when there are events.
    pub root: Option<Value>,
    pub parts: Vec<PartChange>,
    pub rows: Vec<RowChange>,
    pub sent: Vec<Message>,
    pub consumed: Vec<MessageKey>,
    pub timers: Vec<TimerChange>,
    pub replies: Vec<RememberedReply>,
    pub system: Option<SystemOp>,
}

impl Commit {
    /// Creates an empty commit.
    pub fn bare(entity: EntityKey, id: CommitId, base: CommitId, time_ms: i64) -> Self {
        Self {
            entity,
            term: id.term,
            id,
            base,
            time_ms,
            origin: None,
            events: Vec::new(),
            root: None,
            parts: Vec::new(),
            rows: Vec::new(),
            sent: Vec::new(),
            consumed: Vec::new(),
            timers: Vec::new(),
            replies: Vec::new(),
            system: None,
        }
    }

    /// Encodes the commit for the log. Fails if [`Commit::check`] does, or if it exceeds
    /// [`COMMIT_BYTES_MAX`].
    ///
    /// It uses the first release's format, which every later release reads. Prefer [`Commit::encode_at`]
    /// where the feature level is known.
    pub fn encode(&self) -> Result<Bytes, StorageError> {
        schema::encode_commit(self, level::BASE)
    }

    /// Encodes the commit like [`Commit::encode`], in the newest format that the feature level allows.
    pub fn encode_at(&self, level: u32) -> Result<Bytes, StorageError> {
        schema::encode_commit(self, level)
    }

    /// Decodes a commit. Its bodies share the memory of `data`.
    pub fn decode(data: &Bytes) -> Result<Self, StorageError> {
        schema::decode_commit(data).map(|decoded| decoded.commit)
    }

    /// Validates the invariants of a commit. It runs on every encode and decode, and the error names the
    /// violation.
    pub fn check(&self) -> Result<(), String> {
        let refuse = |text: &str| Err(format!("{text} ({} {:?})", self.entity, self.id));
        if self.id.term != self.term || self.id == CommitId::NONE {
            return refuse("the commit's id is not of its term");
        }
        if self.events.is_empty() && !(self.root.is_none() && self.parts.is_empty() && self.rows.is_empty()) {
            return refuse("a commit without events writes rows");
        }
        if !self.events.is_empty() && self.root.is_none() {
            return refuse("a commit with events has no root");
        }
        if self.events.len() > usize::from(u16::MAX) {
            return refuse("too many events");
        }
        if self.rows.iter().any(|row| row.table == keys::TABLE_RESERVED) {
            return refuse("the journal's own table is not a commit's to write");
        }
        if self.system.is_some() && !self.entity.is_system() {
            return refuse("an entity that is not the cluster's own carries a system operation");
        }
        match &self.system {
            Some(SystemOp::Quarantine { entity, .. }) if entity.is_system() => {
                return refuse(
                    "the cluster's own entities cannot be quarantined: nothing could release them",
                );
            }
            Some(SystemOp::Quarantine { reason, .. } | SystemOp::BuryMessage { reason, .. })
                if reason.len() > REASON_BYTES_MAX =>
            {
                return refuse("a reason is too long");
            }
            Some(SystemOp::Note { record }) if self.events != std::slice::from_ref(record) => {
                return refuse("a note is not the commit's only event");
            }
            _ => {}
        }
        self.check_values().or_else(refuse)?;
        self.check_messages().or_else(refuse)?;
        self.check_timers().or_else(refuse)?;
        self.check_origin().or_else(refuse)
    }

    fn check_values(&self) -> Result<(), &'static str> {
        let parts = self.parts.iter().filter_map(|p| p.value.as_ref());
        let rows = self.rows.iter().filter_map(|r| r.value.as_ref().and_then(Option::as_ref));
        for value in self.root.iter().chain(parts).chain(rows) {
            if value.resolve(&self.events).is_none() {
                return Err("a value points outside the commit's events");
            }
        }
        if self.parts.iter().any(|p| p.part.len() > PART_NAME_BYTES_MAX) {
            return Err("a part's name is too long");
        }
        if self.rows.iter().any(|r| r.key.len() > ROW_KEY_BYTES_MAX) {
            return Err("a row's key is too long");
        }
        Ok(())
    }

    fn check_messages(&self) -> Result<(), &'static str> {
        if self.sent.iter().any(|m| m.key.source != self.entity || m.key.commit != self.id) {
            return Err("a sent message is not the commit's");
        }
        if !self.sent.is_sorted_by(|a, b| a.key.place < b.key.place) {
            return Err("places of sent messages do not ascend");
        }
        if self.consumed.iter().any(|k| k.target != self.entity) {
            return Err("a consumed message is for another entity");
        }
        if (1..self.consumed.len()).any(|i| self.consumed[..i].contains(&self.consumed[i])) {
            return Err("a message is consumed twice");
        }
        Ok(())
    }

    fn check_timers(&self) -> Result<(), &'static str> {
        for (place, change) in self.timers.iter().enumerate() {
            let key = change.key();
            if key.entity != self.entity {
                return Err("a timer is another entity's");
            }
            if key.name.is_empty() || key.name.len() > TIMER_NAME_BYTES_MAX || key.name.contains('\0') {
                return Err("a timer's name is empty, too long or holds a NUL");
            }
            if matches!(change, TimerChange::Set(_)) && key.generation != self.id {
                return Err("a timer's generation is not the commit that sets it");
            }
            let fired = |c: &TimerChange| matches!(c, TimerChange::Fire(k) if k == key);
            if matches!(change, TimerChange::Fire(_)) && self.timers[..place].iter().any(fired) {
                return Err("a timer is fired twice");
            }
        }
        Ok(())
    }

    fn check_origin(&self) -> Result<(), &'static str> {
        let long = |text: &str| text.len() > PRINCIPAL_BYTES_MAX;
        if self.origin.as_ref().is_some_and(|o| long(&o.principal) || long(&o.workstation)) {
            return Err("the name of a principal or workstation is too long");
        }
        if self.requests().any(|r| long(&r.key.principal)) {
            return Err("the name of a principal is too long");
        }
        Ok(())
    }

    /// Returns the requests that this commit responds to: first its origin's, then any others whose replies
    /// it stores.
    pub fn requests(&self) -> impl Iterator<Item = &RequestRef> {
        let origin = self.origin.as_ref().and_then(|o| o.request.as_ref());
        let others = self.replies.iter().map(|r| &r.request).filter(move |r| Some(*r) != origin);
        origin.into_iter().chain(others)
    }
}

impl Value {
    /// Returns the body's bytes, resolving a reference into `events`. Returns `None` if the reference is out
    /// of range.
    pub fn resolve<'a>(&'a self, events: &'a [Record]) -> Option<&'a [u8]> {
        match &self.body {
            Body::Inline(bytes) => Some(bytes),
            Body::OfEvent { event, start, len } => {
                let body = &events.get(usize::from(*event))?.body;
                let start = usize::try_from(*start).ok()?;
                body.get(start..start.checked_add(usize::try_from(*len).ok()?)?)
            }
        }
    }
}

impl TimerChange {
    pub fn key(&self) -> &TimerKey {
        match self {
            Self::Set(key) | Self::Clear(key) | Self::Fire(key) => key,
        }
    }
}

/// The reason why apply rejected ("fenced") a commit. The variants are in the order of the checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum FenceReason {
    /// The request id is already recorded with a different hash.
    RequestReused,
    /// The commit was decided in a term other than its log entry's.
    Term,
    /// The entity is quarantined.
    Quarantined,
    /// The base commit is not the entity's last.
    Base,
    /// A consumed message is not in the outbox.
    Message,
    /// A fired timer no longer exists.
    Timer,
}

/// The result of applying one entry. It depends only on the state and the entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    Applied,
    /// The request was already executed. Holds the stored reply.
    Duplicate(Record),
    Fenced(FenceReason),
    /// The entry is not a commit: it is a new leader's empty entry or a configuration entry.
    NoCommit,
}

impl Outcome {
    /// Returns the byte that represents the outcome in the hash chain.
    pub fn code(&self) -> u8 {
        match self {
            Self::Applied => 1,
            Self::Duplicate(_) => 2,
            Self::NoCommit => 3,
            Self::Fenced(FenceReason::RequestReused) => 16,
            Self::Fenced(FenceReason::Term) => 17,
            Self::Fenced(FenceReason::Quarantined) => 18,
            Self::Fenced(FenceReason::Base) => 19,
            Self::Fenced(FenceReason::Message) => 20,
            Self::Fenced(FenceReason::Timer) => 21,
        }
    }
}
