//! Cells of system entities (`sys/…`). They handle the operations that belong to no domain entity, except
//! founding: quarantine and release, dead letters, purges, markers, the feature level and time.
//!
//! An operation that a person performed, or may need to look up later, produces an event in its entity's
//! history. Housekeeping operations (time, purge, marker) produce none.

use crate::{
    call::{refusal, with_detail},
    cell::{AnyCell, CellEnv, CellInput, CellOutput, principal_text},
    checkpoints::{self, CheckpointNote},
    codec::{self, CodecError, RecordKind},
    work::{SystemWork, Work},
};
use okno_domain::entity::{Refusal, RefusalClass};
use okno_storage::{
    commit::{
        Body, Commit, CommitId, EntityKey, Origin as CommitOrigin, Record, RememberedReply, SystemOp, Value,
    },
    error::StorageError,
    level,
    state::{StateView, StoredEntity},
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The state of a system entity: the number of events it has recorded.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SysRoot {
    pub events: u64,
}

/// The journal event of a system operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SysEvent {
    Quarantined { entity: String, reason: String },
    Released { entity: String },
    MessageBuried { source: String, target: String, reason: String },
    LevelRaised { level: u32 },
}

/// The power state of a node that is not on mains. Nodes absent from a [`PowerNote`] are on mains.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PowerState {
    OnBattery,
    /// The battery is low or unreliable, so the node has shut down or is about to.
    Failing,
}

/// A journal record of the whole cluster's power state, written whenever that state changes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PowerNote {
    /// Nodes that are not on mains; all others are.
    pub short: BTreeMap<u64, PowerState>,
    pub russian: String,
    pub english: String,
}

impl PowerNote {
    /// Returns the system operation that writes this note, or `None` if it exceeds the maximum commit size.
    pub fn op(&self) -> Option<SystemOp> {
        codec::encode(RecordKind::PowerNote, self).map(|record| SystemOp::Note { record })
    }
}

/// The newest synced record of a node's security log, which the node commits so that it cannot be cut unnoticed. It
/// needs feature level 9.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrailHead {
    pub node: u64,
    /// The cluster's generation. A restore starts new logs.
    pub generation: u64,
    /// The name of the file that holds the record; empty if the log has no record.
    pub segment: String,
    pub sequence: u64,
    /// The SHA-256 of the record's line, in hexadecimal.
    pub hash: String,
    /// The latest loss of a committed record.
    pub lost: Option<TrailLoss>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrailLoss {
    pub sequence: u64,
    pub found_ms: i64,
}

impl TrailHead {
    /// Returns the system operation that writes this head, or `None` if it exceeds the maximum commit size.
    pub fn op(&self) -> Option<SystemOp> {
        codec::encode(RecordKind::TrailHead, self).map(|record| SystemOp::Note { record })
    }

    /// Returns the system entity that holds the heads of a node. Each node has its own, so its newest head is that
    /// entity's last event.
    pub fn entity(node: u64) -> EntityKey {
        EntityKey::parse(&format!("sys/trail-{node}")).expect("names of system entities are well-formed")
    }
}

/// The system entity that holds power notes. Every other kind of note has its own entity.
pub const POWER_ENTITY: &str = "sys/power";

/// The system entity whose last event says how far the journal is redacted.
pub const REDACTION_ENTITY: &str = "sys/redaction";

/// The system entities that record events in the journal.
pub const WITH_EVENTS: [&str; 4] = [QUARANTINE_ENTITY, DEAD_LETTER_ENTITY, LEVEL_ENTITY, POWER_ENTITY];
const DEAD_LETTER_ENTITY: &str = "sys/bury";
pub(crate) const LEVEL_ENTITY: &str = "sys/level";

const FOUNDING: &str = "sys/founding";

/// Returns the name of the system entity that handles an operation other than a [`TrailHead`].
fn entity_of(op: &SystemOp) -> &'static str {
    match op {
        SystemOp::Found { .. } => FOUNDING,
        SystemOp::Quarantine { .. } | SystemOp::Release { .. } => QUARANTINE_ENTITY,
        SystemOp::PurgeRequests { .. } => "sys/purge",
        SystemOp::BuryMessage { .. } => DEAD_LETTER_ENTITY,
        SystemOp::Marker => "sys/marker",
        SystemOp::Level { .. } => LEVEL_ENTITY,
        SystemOp::Time => "sys/time",
        SystemOp::Redact { .. } => REDACTION_ENTITY,
        SystemOp::Note { record } if record.tag.kind == RecordKind::Checkpoint.number() => {
            checkpoints::ENTITY
        }
        SystemOp::Note { .. } => POWER_ENTITY,
    }
}

/// Returns the replicated time (Unix milliseconds) of the last marker, a commit at which all members compare
/// digests of their data. Without one it returns the time of the founding, or `None` if the cluster is not
/// founded.
pub fn last_marker_ms(view: &StateView) -> Result<Option<i64>, StorageError> {
    for name in [entity_of(&SystemOp::Marker), FOUNDING] {
        let key = EntityKey::parse(name).expect("names of system entities are well-formed");
        if let Some(last) = view.last_of(&key)? {
            return Ok(Some(last.time_ms));
        }
    }
    Ok(None)
}

/// The system entity whose events begin and end quarantines. The courier and the timer scanner watch it.
pub const QUARANTINE_ENTITY: &str = "sys/quarantine";

/// Returns the key of the system entity that handles an operation.
pub fn key_of(op: &SystemOp) -> EntityKey {
    if let SystemOp::Note { record } = op
        && let Ok(head) = codec::decode::<TrailHead>(RecordKind::TrailHead, record)
    {
        return TrailHead::entity(head.node);
    }
    EntityKey::parse(entity_of(op)).expect("names of system entities are well-formed")
}

/// Encodes the journal event of an operation. Returns `Some(None)` if it has no event, and `None` if the
/// event exceeds the maximum commit size.
fn event_of(op: &SystemOp) -> Option<Option<Record>> {
    let event = match op {
        SystemOp::Quarantine { entity, reason } => {
            SysEvent::Quarantined { entity: entity.to_string(), reason: reason.clone() }
        }
        SystemOp::Release { entity } => SysEvent::Released { entity: entity.to_string() },
        SystemOp::BuryMessage { message, reason } => SysEvent::MessageBuried {
            source: message.source.to_string(),
            target: message.target.to_string(),
            reason: reason.clone(),
        },
        SystemOp::Level { level } => SysEvent::LevelRaised { level: *level },
        SystemOp::Note { record } | SystemOp::Redact { note: record, .. } => {
            return Some(Some(record.clone()));
        }
        SystemOp::Found { .. } | SystemOp::PurgeRequests { .. } | SystemOp::Marker | SystemOp::Time => {
            return Some(None);
        }
    };
    codec::encode(RecordKind::SystemEvent, &event).map(Some)
}

/// A decoded journal event of a system entity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SystemJournalEvent {
    System(SysEvent),
    Power(PowerNote),
}

impl SystemJournalEvent {
    pub fn decode(record: &Record) -> Result<Self, CodecError> {
        if record.tag.kind == RecordKind::PowerNote.number() {
            codec::decode(RecordKind::PowerNote, record).map(Self::Power)
        } else {
            codec::decode(RecordKind::SystemEvent, record).map(Self::System)
        }
    }
}

/// Checks that the principal may request the operation. An administrator may release an entity, place a
/// marker or raise the level. A `node` may request anything except founding, which only the raft core
/// proposes, once.
fn authorise(work: &SystemWork) -> Result<(), Refusal> {
    let by_admin = matches!(work.op, SystemOp::Release { .. } | SystemOp::Marker | SystemOp::Level { .. });
    let allowed = match work.origin.principal.kind.as_str() {
        "node" => !matches!(work.op, SystemOp::Found { .. }),
        "admin" => by_admin,
        _ => false,
    };
    if allowed {
        return Ok(());
    }
    Err(with_detail(
        refusal(
            RefusalClass::PermissionDenied,
            "SYSTEM_OPERATION_DENIED",
            "Это действие разрешено только администратору",
            "Only an administrator may do this",
        ),
        "operation",
        key_of(&work.op).to_string(),
    ))
}

/// The maximum number of quarantined entities that the cell tracks; apply's cache has the same limit. Each
/// quarantine needs an operator, so more than this indicates a larger problem. Beyond it, a release is
/// executed without checking that the entity is quarantined.
pub const QUARANTINES_MAX: usize = 65_536;

/// The cell of one system entity. It has the invariants of [`crate::cell::Cell`]. `quarantines` is
/// speculative: it reflects applied commits and this activation's proposals.
pub struct SysCell {
    key: EntityKey,
    term: u64,
    root: SysRoot,
    head: CommitId,
    last_ms: i64,
    seq: u64,
    /// The quarantined entities. `None` if there are too many or this is not the quarantine entity.
    quarantines: Option<BTreeSet<EntityKey>>,
}

/// The stored data from which a system entity's cell is loaded.
pub struct SysStart {
    pub key: EntityKey,
    pub term: u64,
    pub stored: Option<StoredEntity>,
    pub floor_ms: i64,
    /// The applied quarantines. `None` if there are too many or this is not the quarantine entity.
    pub quarantines: Option<BTreeSet<EntityKey>>,
}

impl SysStart {
    pub fn read(view: &StateView, key: EntityKey, term: u64) -> Result<Self, StorageError> {
        let mut quarantines = None;
        if key.as_str() == QUARANTINE_ENTITY {
            let known = view.quarantines(QUARANTINES_MAX + 1)?;
            if known.len() <= QUARANTINES_MAX {
                quarantines = Some(known.into_iter().map(|(entity, _)| entity).collect());
            }
        }
        let (stored, floor_ms) = (view.entity(&key)?, view.position()?.time_ms);
        Ok(Self { key, term, stored, floor_ms, quarantines })
    }
}

impl SysCell {
    pub fn load(start: SysStart) -> Result<Self, CodecError> {
        let SysStart { key, term, stored, floor_ms, quarantines } = start;
        let (root, head) = match stored {
            // The founding entity's root, if any, belongs to the cluster layer and is irrelevant here.
            Some(stored) => (codec::decode(RecordKind::SystemRoot, &stored.root)?, stored.head),
            None => (SysRoot::default(), CommitId::NONE),
        };
        Ok(Self { key, term, root, head, last_ms: floor_ms, seq: 0, quarantines })
    }

    /// Returns the refusal for an operation whose precondition does not hold.
    fn check_op(&self, op: &SystemOp) -> Option<Refusal> {
        match op {
            SystemOp::Release { entity } => {
                let known = self.quarantines.as_ref()?;
                (!known.contains(entity)).then(|| not_quarantined(entity))
            }
            SystemOp::Level { level } if *level > level::known() => {
                Some(level_unsupported(*level, "the leader"))
            }
            SystemOp::Note { record } => {
                let number = CheckpointNote::of(record)?.number;
                (number != self.root.events + 1).then(|| {
                    refusal(
                        RefusalClass::FailedPrecondition,
                        checkpoints::OUT_OF_TURN,
                        "Контрольная точка не следует за последней",
                        "The checkpoint does not follow the newest one",
                    )
                })
            }
            _ => None,
        }
    }

    /// Builds the commit for `op`. If `op` is `None`, the commit only stores the reply.
    fn propose(
        &mut self,
        work: &SystemWork,
        op: Option<&SystemOp>,
        reply: Option<Record>,
        stamp_ms: i64,
        env: &CellEnv,
    ) -> Option<CellOutput> {
        let time_ms = stamp_ms.max(self.last_ms);
        let id = CommitId { term: self.term, counter: env.counter.next() };
        let mut events = Vec::new();
        let mut root = None;
        if let Some(op) = op
            && let Some(event) = event_of(op)?
        {
            events.push(event);
            let next = SysRoot { events: self.root.events + 1 };
            let Record { tag, body } = codec::encode(RecordKind::SystemRoot, &next)?;
            root = Some(Value { tag, body: Body::Inline(body) });
        }
        let has_events = !events.is_empty();
        let commit = Commit {
            origin: Some(CommitOrigin {
                principal: principal_text(&work.origin),
                workstation: work.origin.workstation.clone(),
                request: work.request.clone(),
            }),
            events,
            root,
            replies: work
                .request
                .iter()
                .zip(&reply)
                .map(|(request, reply)| RememberedReply { request: request.clone(), reply: reply.clone() })
                .collect(),
            system: op.cloned(),
            ..Commit::bare(self.key.clone(), id, self.head, time_ms)
        };
        let data = commit.encode_at(env.worlds.level()).ok()?;
        if has_events {
            self.root.events += 1;
            self.head = id;
        }
        match (op, &mut self.quarantines) {
            (Some(SystemOp::Quarantine { entity, .. }), Some(known)) => {
                known.insert(entity.clone());
            }
            (Some(SystemOp::Release { entity }), Some(known)) => {
                known.remove(entity);
            }
            _ => {}
        }
        self.last_ms = time_ms;
        self.seq += 1;
        Some(CellOutput::Proposed { seq: self.seq, data, reply })
    }

    /// Decides one operation. Returns `None` if it does not fit in a commit.
    fn step(&mut self, work: &SystemWork, input: &CellInput, env: &CellEnv) -> Option<CellOutput> {
        if let Some(refusal) = self.check_op(&work.op) {
            if !input.commit_refusal {
                return Some(CellOutput::Refused {
                    refusal,
                    decided_on: self.seq,
                    immediate: false,
                    needs_rebuild: false,
                });
            }
            let reply = codec::encode(RecordKind::Refusal, &refusal)?;
            return self.propose(work, None, Some(reply), input.stamp_ms, env);
        }
        let reply = match &work.request {
            Some(_) => Some(codec::encode(RecordKind::SystemReply, &())?),
            None => None,
        };
        self.propose(work, Some(&work.op), reply, input.stamp_ms, env)
    }
}

fn not_quarantined(entity: &EntityKey) -> Refusal {
    with_detail(
        refusal(
            RefusalClass::FailedPrecondition,
            "ENTITY_NOT_QUARANTINED",
            "Объект не закрыт: открывать нечего",
            "The entity is not quarantined: there is nothing to release",
        ),
        "entity",
        entity.to_string(),
    )
}

/// Builds the refusal for a feature level that some member may not support. `who` names that member.
pub fn level_unsupported(level: u32, who: &str) -> Refusal {
    let refusal = refusal(
        RefusalClass::FailedPrecondition,
        "FEATURE_LEVEL_UNSUPPORTED",
        &format!("Уровень {level} знают не все узлы: сначала обновите программу на каждом ({who})"),
        &format!(
            "Not every member is known to understand level {level}: install the newer program first on {who}"
        ),
    );
    with_detail(with_detail(refusal, "level", level.to_string()), "members", who)
}

impl AnyCell for SysCell {
    fn handle(&mut self, input: &CellInput, env: &CellEnv) -> CellOutput {
        let Work::System(work) = &*input.work else {
            return CellOutput::Failed { reason: "a system entity takes system operations only".into() };
        };
        // Authorisation depends only on the caller's identity, so the refusal can be returned immediately.
        if let Err(refusal) = authorise(work) {
            return CellOutput::Refused { refusal, decided_on: 0, immediate: true, needs_rebuild: false };
        }
        self.step(work, input, env).unwrap_or_else(|| CellOutput::Failed {
            reason: "a system operation is larger than a commit".into(),
        })
    }
}
