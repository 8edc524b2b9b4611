//! The gateway's request and result types. They keep apart the three ways in which a call can fail: refused,
//! not applied and unknown ("three honest outcomes" in docs/contributor/rules.md).

use crate::codec::Unwritable;
use okno_domain::{
    entity::{EntityRef, Principal, Refusal, RefusalClass},
    registry::{AnyCommand, AnyReply},
};
use okno_storage::commit::{COMMIT_BYTES_MAX, Record, SystemOp};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Instant};
use uuid::Uuid;

/// A command to an entity. The caller's certificate determines the principal.
#[derive(Debug, Clone)]
pub struct Call {
    pub principal: Principal,
    /// Workstation id, or empty.
    pub workstation: String,
    /// A UUIDv7 that, together with the principal, identifies the request. The cluster deduplicates requests
    /// for 7 days.
    pub request_id: Uuid,
    /// The attempt number, starting at 1. A larger number means that an earlier attempt may still arrive, so
    /// a refusal is stored as the request's reply.
    pub attempt: u32,
    /// Hash of method and canonical body.
    pub hash: [u8; 32],
    pub target: EntityRef,
    pub command: AnyCommand,
    pub deadline: Instant,
    /// Trace context, passed through to logs; empty if none.
    pub trace: String,
}

/// An administrator's command to a system entity: release an entity from quarantine, make all members compare
/// digests of their data (a marker), or raise the feature level.
#[derive(Debug, Clone)]
pub struct SystemCall {
    pub principal: Principal,
    pub workstation: String,
    pub request_id: Uuid,
    pub attempt: u32,
    pub hash: [u8; 32],
    pub op: SystemOp,
    pub deadline: Instant,
    pub trace: String,
}

/// The result of a call: done, refused, not applied or unknown.
#[derive(Debug, Clone, PartialEq)]
pub enum CallResult {
    /// The command was committed and applied at `index`, either now or on an earlier attempt.
    Done { reply: AnyReply, index: u64 },
    /// A rule rejected the command, and nothing changed.
    Refused(Refusal),
    /// The command did not and will not take effect, so it is safe to retry.
    NotApplied { reason: String, retry_after_ms: u64 },
    /// The command may or may not take effect. The caller should retry with the same request id.
    Unknown { reason: String },
}

/// The result of a [`SystemCall`].
#[derive(Debug, Clone, PartialEq)]
pub enum SystemResult {
    Done { index: u64 },
    Refused(Refusal),
    NotApplied { reason: String, retry_after_ms: u64 },
    Unknown { reason: String },
}

/// The reason why a command was not applied. Callers see it as the string from `code`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Cause {
    /// No leader, or leadership ended before the command was proposed.
    NoLeader,
    /// The leader has no place for the call ([`crate::admission`]), or the raft thread is full.
    Overloaded,
    /// The entity has too many commands in flight. Only a leader of 0.4.0 or earlier says so.
    EntityBusy,
    /// The entity panicked; it is rebuilt from storage.
    EntityFailed,
    /// The entity was rebuilt repeatedly while the command waited.
    EntityRebuilding,
    /// The clock stepped forward and no majority of members agrees.
    ClockStep,
    /// Replicated time lags the wall clocks, for example after a long shutdown. A time commit is in progress.
    TimeBehind,
    /// Too many messages already wait for the entity that this command would send one to.
    TargetBacklog,
    /// The caller's deadline passed while the command waited for its turn.
    DeadlinePassed,
    /// The node is shutting down or has closed itself.
    Closed,
    /// A disk is filling up, so new work, or every write, is rejected.
    DiskFull,
    /// The leader is about to lose power and accepts no new work.
    PowerFailing,
}

impl Cause {
    pub const fn code(self) -> &'static str {
        match self {
            Self::NoLeader => "NO_LEADER",
            Self::Overloaded => "OVERLOADED",
            Self::EntityBusy => "ENTITY_BUSY",
            Self::EntityFailed => "ENTITY_FAILED",
            Self::EntityRebuilding => "ENTITY_REBUILDING",
            Self::ClockStep => "CLOCK_STEP",
            Self::TimeBehind => "CLUSTER_TIME_BEHIND",
            Self::TargetBacklog => "TARGET_BACKLOG",
            Self::DeadlinePassed => "DEADLINE_PASSED",
            Self::Closed => "NODE_CLOSED",
            Self::DiskFull => "DISK_FULL",
            Self::PowerFailing => "POWER_FAILING",
        }
    }

    /// Returns true if the cause is a reached limit, which maps to RESOURCE_EXHAUSTED rather than
    /// UNAVAILABLE.
    pub const fn is_exhaustion(self) -> bool {
        matches!(self, Self::Overloaded | Self::EntityBusy | Self::TargetBacklog | Self::DiskFull)
    }

    /// Returns how long the caller should wait before retrying.
    pub const fn retry_after_ms(self) -> u64 {
        match self {
            Self::NoLeader | Self::TimeBehind => 200,
            Self::Overloaded => 100,
            Self::EntityBusy | Self::EntityRebuilding => 50,
            Self::EntityFailed => 1_000,
            Self::ClockStep | Self::TargetBacklog | Self::Closed | Self::PowerFailing => 1_000,
            Self::DeadlinePassed => 100,
            Self::DiskFull => 2_000,
        }
    }

    /// [`Cause::is_exhaustion`], for a cause known only by its code.
    pub fn code_is_exhaustion(code: &str) -> bool {
        [Self::Overloaded, Self::EntityBusy, Self::TargetBacklog, Self::DiskFull]
            .iter()
            .any(|cause| cause.code() == code)
    }
}

/// The runtime's internal result for one unit of work: a call, a message or a timer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    Done {
        /// The reply or the stored refusal. It is `None` for messages and timers, which have no caller.
        reply: Option<Record>,
        index: u64,
    },
    Refused(Refusal),
    NotApplied(Cause),
    /// The work may or may not take effect. The string explains why the outcome is unknown.
    Unknown(String),
    /// The entity is quarantined, for this reason.
    Quarantined(String),
    /// The message was already consumed, or the timer has already fired or been replaced.
    Gone,
}

/// Builds a refusal without details.
pub(crate) fn refusal(class: RefusalClass, reason: &str, ru: &str, en: &str) -> Refusal {
    Refusal { class, reason: reason.into(), text_ru: ru.into(), text_en: en.into(), details: BTreeMap::new() }
}

pub(crate) fn with_detail(mut refusal: Refusal, key: &str, value: impl Into<String>) -> Refusal {
    refusal.details.insert(key.into(), value.into());
    refusal
}

/// Builds the refusal for a change that exceeds the maximum commit size.
pub(crate) fn too_large() -> Refusal {
    with_detail(
        refusal(
            RefusalClass::InvalidArgument,
            "COMMIT_TOO_LARGE",
            "Изменение слишком велико для одной записи",
            "The change is larger than one commit may be",
        ),
        "limit_bytes",
        COMMIT_BYTES_MAX.to_string(),
    )
}

/// Builds the refusal for a value that is too large or needs a higher feature level than `level`.
pub(crate) fn unwritable(why: Unwritable, level: u32) -> Refusal {
    match why {
        Unwritable::TooLarge => too_large(),
        Unwritable::Level { needed } => okno_domain::level::too_low(level, needed),
    }
}

/// Reason codes this crate refuses with, with their meaning, for `docs/client-developer/reasons.md`.
pub const REASONS: &[(&str, &str)] = &[
    ("REQUEST_ID_REUSED", "the request id was used before with another method or body"),
    ("REQUEST_ID_MALFORMED", "the request id is not a UUID of version 7"),
    ("REQUEST_ID_AHEAD", "the request id lies more than 5 minutes ahead of the cluster's time"),
    (
        "REQUEST_ID_EXPIRED",
        "the request id is older than 7 days, mostly because the caller's clock is wrong; details name both times. \
         Nothing is done under it any more; whether anything was done back then only the data tell",
    ),
    ("CALLER_NAME_TOO_LONG", "the name of the principal or of the workstation is longer than 256 bytes"),
    ("ENTITY_ID_MALFORMED", "the id of the entity has characters or a length an id cannot have"),
    ("COMMAND_KIND_MISMATCH", "the command is for another kind of entity than the one it was sent to"),
    ("COMMIT_TOO_LARGE", "the change would be larger than one commit may be (256 KiB)"),
    ("MESSAGE_TARGET_MALFORMED", "the change would send a message to something that cannot be an entity"),
    ("MESSAGE_HOPS_EXCEEDED", "too many messages led to this one"),
    ("MESSAGE_UNREADABLE", "a message between entities cannot be read by this version"),
    ("ENTITY_QUARANTINED", "the entity failed repeatedly and is closed until an administrator releases it"),
    ("ENTITY_NOT_QUARANTINED", "the entity is not quarantined: there is nothing to release"),
    (
        "FEATURE_LEVEL_UNSUPPORTED",
        "a node's program is not known to understand this feature level: install the newer program on each first. \
         Where the programs do and the cluster's level is behind, it is FEATURE_LEVEL_LOW",
    ),
    (
        "DISK_FULL",
        "disks fill up: new work is not begun, or nothing is written, until there is room; retry later (RESOURCE_EXHAUSTED)",
    ),
    ("SYSTEM_OPERATION_DENIED", "only an administrator may do this"),
    (
        crate::checkpoints::OUT_OF_TURN,
        "another node has committed a checkpoint with this number; only nodes get this",
    ),
];

pub(crate) fn quarantined(reason: &str) -> Refusal {
    with_detail(
        refusal(
            RefusalClass::FailedPrecondition,
            "ENTITY_QUARANTINED",
            "Объект закрыт после повторных сбоев до вмешательства администратора",
            "The entity failed repeatedly and is closed until an administrator releases it",
        ),
        "quarantine",
        reason,
    )
}

/// Builds the refusal for a request id that was already used for a different request.
pub fn reused() -> Refusal {
    refusal(
        RefusalClass::InvalidArgument,
        "REQUEST_ID_REUSED",
        "Идентификатор запроса уже использован с другим содержанием",
        "The request id was used before with another content",
    )
}
