//! The erasure of a record: a case, a complaint or a register entry (R-S4, R-S7; ADR 0024).
//!
//! An [`Order`] makes the record delete its state and leave a [`Tombstone`]. A case also sends a [`Notice`] to
//! every entity that may hold something of it. [`redact`] then says what stays of the journal.
//!
//! Invariants:
//!
//! - A tombstone holds no personal data, never changes and is never removed.
//! - An erased record accepts no command, message or offline action that would store anything.
//! - An order with [`Ground::Restore`] succeeds in every state, even if the record does not exist.

pub mod redact;

use crate::{
    access, case,
    command::{CommandSpec, completes},
    complaint,
    directory::Role,
    draft,
    entity::{Context, EntityRef, Kind, Principal, Refusal, Row, Send},
    entry, level,
    message::Message,
    privacy::{Age, Restrictions},
    queue::TicketRef,
    refusal::{ERASURE_UNCONFIRMED, RECORD_ERASED, RECORD_HELD, RETENTION_RUNNING, refuse},
    registry::AnyCommand,
    rows,
    validators::expect_line,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum length of an act's id, in characters.
pub const ACT_MAX: usize = 64;
/// The maximum length of an order's reason, in characters.
pub const REASON_MAX: usize = 300;
/// The name of the part that holds a record's tombstone.
pub const PART: &str = "erased:0001";
/// The timer with which an erased case releases its remaining files and bodies.
pub const TIMER: &str = "erase";

/// The specification of every `Erase` command. It is allowed while new work is blocked, because it frees space.
pub const SPEC: CommandSpec = completes(&[]).by(&["operator", "admin", "node"]).since(level::LIFE_CYCLE);

/// Why a record is erased.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ground {
    /// Its retention term is over.
    Term,
    /// A person asked for it.
    Request,
    /// It had been erased before the cluster was restored to an earlier moment.
    Restore,
}

impl Ground {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Term => "term",
            Self::Request => "request",
            Self::Restore => "restore",
        }
    }
}

/// A category of destroyed data, as an act of destruction lists it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Category {
    /// Names, with dates and places of birth.
    Name,
    IdentityDocument,
    /// СНИЛС, ИНН and registration numbers.
    Identifiers,
    /// Addresses and telephone numbers.
    Contacts,
    /// The answers to an application form, the text of a complaint, or the values of an entry.
    Statement,
    /// The list of documents and the notes about them.
    Documents,
    /// Scans, printed forms and signatures.
    Files,
    /// Requests to authorities and their answers.
    Correspondence,
}

impl Category {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::IdentityDocument => "identity-document",
            Self::Identifiers => "identifiers",
            Self::Contacts => "contacts",
            Self::Statement => "statement",
            Self::Documents => "documents",
            Self::Files => "files",
            Self::Correspondence => "correspondence",
        }
    }

    pub const fn text_ru(self) -> &'static str {
        match self {
            Self::Name => "фамилия, имя, отчество, дата и место рождения",
            Self::IdentityDocument => "данные документа, удостоверяющего личность",
            Self::Identifiers => "СНИЛС, ИНН, регистрационные номера",
            Self::Contacts => "адрес, телефон, электронная почта",
            Self::Statement => "сведения из заявления, жалобы или записи реестра",
            Self::Documents => "сведения о представленных документах",
            Self::Files => "электронные образы документов и печатные формы",
            Self::Correspondence => "межведомственные запросы и ответы",
        }
    }
}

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

/// What describes a record without its personal data.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Summary {
    /// The number by which people knew the record. It is empty if the record had none.
    pub number: String,
    pub office: String,
    /// The code of a case's service or of an entry's register. It is empty for a complaint.
    pub service: String,
    pub categories: Vec<Category>,
}

/// What stays of an erased record. Read it with [`crate::entity::Entity::tombstone`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tombstone {
    pub record: Summary,
    pub act: String,
    pub ground: Ground,
    pub reason: String,
    pub at_ms: i64,
    pub by: Principal,
}

/// Tells an entity that a case was erased, so that it deletes what it holds of that case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    pub case: String,
    pub ground: Ground,
    /// The ticket from which the case was opened.
    pub ticket: Option<TicketRef>,
}

impl Notice {
    pub(crate) fn to(&self, kind: Kind, id: &str) -> Send {
        Send {
            target: EntityRef { kind, id: id.to_owned() },
            message: Message::Erased(Box::new(self.clone())),
        }
    }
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

    /// Returns the command that gives this order to an entity of `kind`, if that kind can be erased. A draft only
    /// loses its text, and leaves no tombstone.
    pub fn command(self, kind: Kind) -> Option<AnyCommand> {
        let order = Box::new(self);
        match kind {
            Kind::Case => Some(AnyCommand::Case(case::Command::Erase(order))),
            Kind::Complaint => Some(AnyCommand::Complaint(complaint::Command::Erase(order))),
            Kind::Entry => Some(AnyCommand::Entry(entry::Command::Erase(order))),
            Kind::Draft => Some(AnyCommand::Draft(draft::Command::Erase(order))),
            _ => None,
        }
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

impl Tombstone {
    /// Returns the index rows of the part [`PART`] of a record of `kind`.
    pub(crate) fn rows(&self, kind: Kind) -> Vec<Row> {
        let Summary { number, service, .. } = &self.record;
        let scope = match kind {
            Kind::Case => Some(""),
            Kind::Entry => Some(service.as_str()),
            _ => None,
        };
        let by_number =
            scope.filter(|_| !number.is_empty()).map(|scope| rows::erased_by_number(scope, number));
        [rows::erased()].into_iter().chain(by_number).collect()
    }
}

/// Returns the refusal of a command to an erased record.
pub(crate) fn erased() -> Refusal {
    refuse(RECORD_ERASED)
}
