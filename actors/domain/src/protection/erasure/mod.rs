//! The erasure of a record: a case, a complaint or a register entry (R-S4, R-S7; ADR 0024).
//!
//! An [`Order`] makes the record delete its state and leave a [`Tombstone`]. A case also sends a [`Notice`] to
//! every entity that may hold something of it. [`crate::redact`] then says what stays of the journal.
//!
//! Invariants:
//!
//! - A tombstone holds no personal data, never changes and is never removed.
//! - An erased record accepts no command, message or offline action that would store anything.
//! - An order with [`Ground::Restore`] succeeds in every state, even if the record does not exist.

use crate::{
    access,
    command::{CommandSpec, completes},
    directory::Role,
    entity::{Context, EntityRef, Kind, Principal, Refusal, Send},
    level,
    message::Message,
    privacy::{Age, Restrictions},
    refusal::{ERASURE_UNCONFIRMED, RECORD_ERASED, RECORD_HELD, RETENTION_RUNNING, refuse},
    validators::expect_line,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub use crate::tombstone::{Category, Ground, Notice, Summary, Tombstone};

/// The maximum length of an act's id, in characters.
pub const ACT_MAX: usize = 64;
/// The maximum length of an order's reason, in characters.
pub const REASON_MAX: usize = 300;
/// The name of the part that holds a record's tombstone.
pub const PART: &str = "erased:0001";
/// The timer with which an erased case releases its remaining files and bodies.
pub const TIMER: &str = "erase";

/// The beginning of the acts that take an import back.
const TAKE_BACK: &str = "import-";

/// Returns true if an act erased cases that were imported by mistake. Unlike others, they may be imported again.
pub fn is_take_back(act: &str) -> bool {
    act.starts_with(TAKE_BACK)
}

/// The specification of every `Erase` command. It is allowed while new work is blocked, because it frees space.
pub const SPEC: CommandSpec = completes(&[]).by(&["operator", "admin", "node"]).since(level::LIFE_CYCLE);

/// An order to erase one record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// The id of the act of destruction, which the records of one act share. It may be empty.
    pub act: String,
    pub ground: Ground,
    /// The reason for the act, such as the number of a request. It is kept, so it must not name the person.
    pub reason: String,
    /// True if the caller confirms that a record which is still open may be erased.
    pub open: bool,
    /// True if the caller confirms that a record which is on hold or blocked may be erased.
    pub held: bool,
    /// True if the order applies only while the record's retention term is over.
    pub only_if_due: bool,
    /// The tombstone from before a restore. It describes a record that did not exist at the restored moment.
    pub earlier: Option<Box<Tombstone>>,
}

impl Order {
    /// Creates an order that does not cover an open record.
    pub fn new(ground: Ground, act: &str, reason: &str) -> Self {
        Self {
            act: act.to_owned(),
            ground,
            reason: reason.to_owned(),
            open: false,
            held: false,
            only_if_due: false,
            earlier: None,
        }
    }

    /// Creates the order that applies a retention term. It covers open records, because drafts have terms too.
    pub fn by_term() -> Self {
        Self { open: true, only_if_due: true, ..Self::new(Ground::Term, "", "") }
    }

    /// Creates the order that takes back the import of a case on which nobody has worked. The cases of a day share an act.
    pub fn take_back(today: jiff::civil::Date) -> Self {
        let reason = "Дело аннулировано как перенесённое по ошибке";
        Self { open: true, ..Self::new(Ground::Request, &format!("{TAKE_BACK}{today}"), reason) }
    }

    pub(crate) fn takes_back(&self) -> bool {
        self.ground == Ground::Request && is_take_back(&self.act)
    }

    /// Refuses to erase a record that must be kept. `age` is `None` while its retention term has not begun. Nothing
    /// stops an erasure that is repeated after a restore.
    pub(crate) fn expect_free(
        &self,
        restrictions: &Restrictions,
        age: Option<Age<'_>>,
        context: &Context<'_>,
    ) -> Result<(), Refusal> {
        let policy = context.directory.privacy();
        let is_due = || {
            !policy.is_paused(context.fence.generation)
                && age.is_some_and(|age| policy.is_over(age, context.now_ms))
        };
        match self.ground {
            Ground::Term if restrictions.suspends_term() || (self.only_if_due && !is_due()) => {
                Err(refuse(RETENTION_RUNNING))
            }
            Ground::Request if restrictions.suspends_term() && !self.held => Err(refuse(RECORD_HELD)),
            Ground::Term | Ground::Request | Ground::Restore => Ok(()),
        }
    }

    /// Creates the order that repeats an erasure after a restore.
    pub fn repeat(earlier: Tombstone) -> Self {
        let order = Self::new(Ground::Restore, &earlier.act, &earlier.reason);
        Self { open: true, earlier: Some(Box::new(earlier)), ..order }
    }

    /// Checks that the caller may give this order. Only a node repeats an erasure.
    pub(crate) fn authorise(&self, context: &Context<'_>) -> Result<(), Refusal> {
        SPEC.check(context)?;
        let Principal { kind, id } = &context.origin.principal;
        let allowed = match kind.as_str() {
            "node" => true,
            _ if self.ground == Ground::Restore => false,
            "operator" => context.directory.person(id).is_some_and(|person| person.role == Role::Security),
            _ => kind == "admin",
        };
        if allowed { Ok(()) } else { Err(access::denied(context)) }
    }

    /// Decides the order and returns the record's tombstone. `record` is the refusal to give if it does not exist.
    pub(crate) fn tombstone(
        &self,
        record: Result<Summary, Refusal>,
        is_open: bool,
        context: &Context<'_>,
    ) -> Result<Arc<Tombstone>, Refusal> {
        let record = if self.ground == Ground::Restore {
            let earlier = self.earlier.as_ref().map(|earlier| earlier.record.clone());
            earlier.or(record.ok()).unwrap_or_default()
        } else {
            expect_line("act", &self.act, ACT_MAX)?;
            expect_line("reason", &self.reason, REASON_MAX)?;
            let record = record?;
            if is_open && !self.open {
                return Err(refuse(ERASURE_UNCONFIRMED).with("record", record.number));
            }
            record
        };
        Ok(Arc::new(Tombstone {
            record,
            act: self.act.clone(),
            ground: self.ground,
            reason: self.reason.clone(),
            at_ms: context.now_ms,
            by: context.origin.principal.clone(),
        }))
    }
}

/// Returns the refusal of a command to an erased record.
pub(crate) fn erased() -> Refusal {
    refuse(RECORD_ERASED)
}

impl Notice {
    pub(crate) fn to(&self, kind: Kind, id: &str) -> Send {
        Send {
            target: EntityRef { kind, id: id.to_owned() },
            message: Message::Erased(Box::new(self.clone())),
        }
    }
}
