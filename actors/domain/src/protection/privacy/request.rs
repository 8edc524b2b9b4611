//! A person's request about their data (152-ФЗ, articles 9, 14, 20 and 21), stored as the entity
//! `privacyrequest/<uuid>`.
//!
//! Invariants:
//!
//! - A request holds no name and no identifying number, only references to records. It can therefore outlast
//!   the erasure that it asks for. The paper with the name is filed under the request's reference.
//! - Requests are numbered consecutively per year, with a gap after a restore.
//! - A request to block keeps its records blocked exactly while it is open.

use super::{PrivacyMessage, day_of, expect_line, expect_responsible};
use crate::{
    catalogue::{Catalogue, Deadline, Term},
    command::{completes, rows},
    directory::Directory,
    entity::{
        Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Principal, Refusal, Row, Send,
        decision_of, unexpected,
    },
    level,
    message::{
        Message,
        register::{RegisterMessage, number_wanted},
    },
    method::Method,
    refusal::{PRIVACY_REQUEST_CLOSED, PRIVACY_REQUEST_UNKNOWN, refuse},
    rows as keys,
    time::plus_days,
    validators::invalid_field,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

pub use crate::retention::RequestKind;

/// The maximum number of records in one request. A person with more needs several requests.
pub const RECORDS_MAX: usize = okno_application::limits::PRIVACY_RECORDS_MAX;
/// The working days by which the answer to a request for information may be put off (article 20).
const EXTENSION_DAYS: u16 = 5;
/// The maximum number of days by which a request may be backdated. An earlier date is treated as a typo.
const BACK_DAYS_MAX: i32 = 366;

/// One record of the person who made a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    pub record: EntityRef,
    /// The person's position among a case's applicants when the request was registered, from 1. It is 0 for other
    /// records.
    pub party: u8,
    /// True if the person acts for that applicant.
    pub representative: bool,
    /// The person's id in the case. It is 0 for other records and for older requests, whose position the journal resolves.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub member: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registered {
    pub kind: RequestKind,
    /// The incoming number of the paper or letter.
    pub reference: String,
    pub subjects: Vec<Subject>,
    pub on: Date,
    pub term: Term,
    pub at_ms: i64,
    pub by: Principal,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Closed {
    pub refused: bool,
    /// The outgoing number of the answer, and the reason of a refusal.
    pub answer: String,
    pub on: Date,
    /// The deadline as calculated when the request was closed.
    pub deadline: Option<Deadline>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    pub registered: Option<Registered>,
    /// The number within the year, from 1. It is 0 until assigned.
    pub number: u64,
    /// The reason for extending the term, if it was extended.
    pub extension: Option<String>,
    pub closed: Option<Closed>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Registers a request. `on` is the day of its arrival, if that is not today.
    Register {
        kind: RequestKind,
        reference: String,
        subjects: Vec<Subject>,
        on: Option<Date>,
    },
    Extend {
        reason: String,
    },
    Close {
        refused: bool,
        answer: String,
    },
}

// The legal terms run while new work is blocked.
rows! { Command {
    Self::Register { .. } => completes(&[Method::RegisterPrivacyRequest]).since(level::LIFE_CYCLE),
    Self::Extend { .. } => completes(&[Method::ExtendPrivacyRequest]).since(level::LIFE_CYCLE),
    Self::Close { .. } => completes(&[Method::ClosePrivacyRequest]).since(level::LIFE_CYCLE),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Registered(Box<Registered>),
    Numbered { number: u64 },
    Extended { reason: String },
    Closed(Box<Closed>),
}

/// A request has no parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrivacyRequest(Box<Root>);

impl PrivacyRequest {
    pub fn head(&self) -> &Root {
        &self.0
    }

    /// Returns the display number, e.g. `3/2026`, or an empty string until a number is assigned.
    pub fn number(&self) -> String {
        let registered = self.0.registered.as_ref().filter(|_| self.0.number != 0);
        registered
            .map_or_else(String::new, |registered| format!("{}/{}", self.0.number, registered.on.year()))
    }

    pub fn subjects(&self) -> &[Subject] {
        self.0.registered.as_ref().map_or(&[], |registered| &registered.subjects)
    }

    /// Returns the last day for the answer, or `None` if a production calendar is missing.
    pub fn deadline(&self, catalogue: &Catalogue, directory: &Directory) -> Option<Deadline> {
        if let Some(closed) = &self.0.closed {
            return closed.deadline.clone();
        }
        let Registered { term, on, .. } = self.0.registered.as_ref()?;
        let days = term.days + if self.0.extension.is_some() { EXTENSION_DAYS } else { 0 };
        let region = directory.offices().next().map_or("", |office| &office.region);
        catalogue.deadline(&Term { days, ..*term }, *on, region).ok()
    }

    /// Returns what was registered, if the request exists and is not closed.
    pub fn expect_open(&self) -> Result<&Registered, Refusal> {
        let registered = self.0.registered.as_ref().ok_or_else(|| refuse(PRIVACY_REQUEST_UNKNOWN))?;
        if self.0.closed.is_some() { Err(refuse(PRIVACY_REQUEST_CLOSED)) } else { Ok(registered) }
    }

    fn register(registered: Registered, today: Date) -> Result<Decision<Self>, Refusal> {
        expect_line("reference", "Входящий номер", &registered.reference)?;
        if registered.on > today || registered.on < plus_days(today, -BACK_DAYS_MAX) {
            let russian = "День поступления — не позже сегодняшнего и не раньше чем год назад";
            return Err(invalid_field("received_on", russian, "today, or a day of the year before it"));
        }
        let is_record = |one: &Subject| matches!(one.record.kind, Kind::Case | Kind::Complaint | Kind::Entry);
        if registered.subjects.len() > RECORDS_MAX || !registered.subjects.iter().all(is_record) {
            let russian = format!("В обращении не более {RECORDS_MAX} дел, жалоб и записей реестров");
            return Err(invalid_field("records", &russian, &format!("at most {RECORDS_MAX} records")));
        }
        let mut sends = match registered.kind {
            RequestKind::Block => tell(&registered, PrivacyMessage::Block),
            RequestKind::ConsentWithdrawal => tell(&registered, PrivacyMessage::WithdrawConsent),
            RequestKind::Access | RequestKind::Correction | RequestKind::Erasure => Vec::new(),
        };
        // This id cannot collide with a register's, because register codes contain no colon.
        sends.push(number_wanted(format!("privacy-requests:{}", registered.on.year())));
        Ok(Decision { sends, ..decision_of(vec![Event::Registered(Box::new(registered))], ()) })
    }
}

fn tell(registered: &Registered, message: PrivacyMessage) -> Vec<Send> {
    let own = |subject: &Subject| match (message, subject.member) {
        (PrivacyMessage::WithdrawConsent, id @ 1..) => PrivacyMessage::WithdrawConsentOf(id),
        _ => message,
    };
    registered.subjects.iter().map(|subject| own(subject).to(&subject.record)).collect()
}

impl Entity for PrivacyRequest {
    const KIND: Kind = Kind::PrivacyRequest;
    type Command = Command;
    type Event = Event;
    type Reply = ();
    type Root = Root;
    type Part = Part;

    fn empty(_id: &str) -> Self {
        Self(Box::default())
    }

    fn exists(&self) -> bool {
        self.0.registered.is_some()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let today = day_of(context.now_ms, context.directory);
        match command {
            // The id is derived from the request, so this is a retry.
            Command::Register { .. } if self.exists() => Ok(decision_of(Vec::new(), ())),
            Command::Register { kind, reference, subjects, on } => {
                let registered = Registered {
                    kind: *kind,
                    reference: reference.clone(),
                    subjects: subjects.clone(),
                    on: on.unwrap_or(today),
                    term: context.directory.privacy().settings().request_term(*kind),
                    at_ms: context.now_ms,
                    by: context.origin.principal.clone(),
                };
                Self::register(registered, today)
            }
            Command::Extend { reason } => {
                if self.expect_open()?.kind != RequestKind::Access || self.0.extension.is_some() {
                    let russian = "Продлить можно только срок ответа на запрос сведений, и только один раз";
                    return Err(invalid_field(
                        "request",
                        russian,
                        "a request for access that was not extended",
                    ));
                }
                expect_line("reason", "Причина", reason)?;
                Ok(decision_of(vec![Event::Extended { reason: reason.clone() }], ()))
            }
            Command::Close { refused, answer } => {
                let registered = self.expect_open()?;
                expect_line("answer", "Ответ", answer)?;
                let deadline = self.deadline(context.catalogue, context.directory);
                let closed = Closed { refused: *refused, answer: answer.clone(), on: today, deadline };
                let mut decision = decision_of(vec![Event::Closed(Box::new(closed))], ());
                if registered.kind == RequestKind::Block {
                    decision.sends = tell(registered, PrivacyMessage::Unblock);
                }
                Ok(decision)
            }
        }
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        _context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        match message {
            Message::Register(RegisterMessage::PlaceGiven { number })
                if self.exists() && self.0.number == 0 =>
            {
                Ok(decision_of(vec![Event::Numbered { number: *number }], ()))
            }
            // Readers take the restrictions from the records themselves.
            Message::Privacy(PrivacyMessage::Noted) | Message::Refused { .. } => {
                Ok(decision_of(Vec::new(), ()))
            }
            _ => Err(unexpected(source, message)),
        }
    }

    fn evolve(&mut self, event: &Event, _meta: &EventMeta) {
        match event {
            Event::Registered(registered) => self.0.registered = Some(registered.as_ref().clone()),
            Event::Numbered { number } => self.0.number = *number,
            Event::Extended { reason } => self.0.extension = Some(reason.clone()),
            Event::Closed(closed) => self.0.closed = Some(closed.as_ref().clone()),
        }
    }

    fn level(_event: &Event) -> u32 {
        level::LIFE_CYCLE
    }

    fn root(&self) -> Root {
        (*self.0).clone()
    }

    fn load(_id: &str, root: Root, _parts: Vec<(PartName, Part)>) -> Self {
        Self(Box::new(root))
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        let registered = self.0.registered.iter().filter(|_| part.is_none() && self.0.number != 0);
        registered.map(|registered| keys::privacy_request(registered.on.year(), self.0.number)).collect()
    }

    fn no_reply() {}

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        expect_responsible(context)
    }
}

impl Subject {
    /// Names a person in a record, as precisely as the feature level allows.
    pub fn new(record: EntityRef, person: &super::Party, level: u32) -> Self {
        let member = if level::allows(level, level::PARTIES) { person.id } else { 0 };
        Self { record, party: person.position, representative: person.representative, member }
    }
}
