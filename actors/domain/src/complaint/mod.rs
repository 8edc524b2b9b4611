//! An out-of-court complaint (досудебная жалоба; R-C16, 210-ФЗ 11.1 and 11.2), stored as the entity
//! `complaint/<uuid>`.
//!
//! Invariants:
//!
//! - Complaints are numbered consecutively per office and year, with a gap after a restore.
//! - A complaint ends once, by a decision or by being forwarded. Only the office's head may end it, since it
//!   may be about any officer.
//! - Nobody ends a complaint against themselves. If it is against every head of the office, it goes to the
//!   centre's founder (210-ФЗ 11.2, part 1), and any other officer may record that it was forwarded.
//! - While it is open, its deadline follows the current production calendar. The deadline is frozen when it
//!   ends.

mod respondent;

use crate::{
    access,
    catalogue::{Catalogue, Deadline, Term},
    command::{OPERATOR, completes, rows},
    directory::{Directory, Role},
    entity::{Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Principal, Refusal, Row},
    erasure::{self, Category, Summary, Tombstone},
    level,
    message::Message,
    number::CaseNumber,
    privacy::{self, Age, HoldChange, RecordClass, Restriction, Restrictions},
    refusal::{COMPLAINT_AGAINST_CALLER, COMPLAINT_CLOSED, COMPLAINT_UNKNOWN, TIMER_UNKNOWN, refuse},
    register::{
        RegisterMessage, allow_line, decision_of, expect_text, invalid_field, number_wanted, unexpected,
    },
    rows as keys,
    since::Since,
    time::{local_date, plus_days},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum length of a name, address or reference, in characters.
pub const LINE_MAX: usize = 300;
/// The maximum length of a complaint's text and of its answer, in characters.
pub const TEXT_MAX: usize = 10_000;
/// The maximum number of days by which a complaint's registration may be backdated. An earlier date is
/// treated as a typo.
const BACK_DAYS_MAX: i32 = 366;

/// The ground of a complaint. The variants follow the items of 210-ФЗ 11.1, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Ground {
    RegistrationLate,
    ServiceLate,
    ExtraDocuments,
    DocumentsRefused,
    ServiceRefused,
    ExtraPayment,
    /// Errors in an issued document were not corrected, or not in time.
    CorrectionRefused,
    IssueWrong,
    Suspended,
    /// The applicant was asked for something that the first refusal did not mention.
    NewDemands,
    Other,
}

impl Ground {
    /// Returns the term for deciding a complaint on this ground, counted from its registration (210-ФЗ 11.2,
    /// part 6).
    pub const fn term(self) -> Term {
        Term::working(if matches!(self, Self::DocumentsRefused | Self::CorrectionRefused) { 5 } else { 15 })
    }
}

/// The content of a complaint, as entered by the officer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lodged {
    pub office: String,
    /// The name of the person or organisation that complains.
    pub complainant: String,
    /// The postal address, e-mail address or telephone number for the answer.
    pub contact: String,
    pub ground: Ground,
    /// The authority, office or person complained about. May be empty.
    pub against: String,
    pub text: String,
    pub case: Option<LinkedCase>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkedCase {
    /// The case id. Empty if the officer who recorded the complaint may not read that case.
    pub id: String,
    pub number: Option<CaseNumber>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Upheld,
    PartlyUpheld,
    Rejected,
    /// The complaint is left unanswered, which the rules allow if it is abusive or illegible.
    Unanswered,
    /// Another authority must decide the complaint. Its term starts again there.
    Forwarded {
        to: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ended {
    pub outcome: Outcome,
    /// The reasoned answer to the complainant (210-ФЗ 11.2, parts 8 to 8.2).
    pub answer: String,
    /// The outgoing number of the answer or the covering letter. May be empty.
    pub reference: String,
    /// The date of the decision, as entered by the head.
    pub on: Date,
    /// The time at which the decision was recorded.
    pub at_ms: i64,
    pub by: Principal,
    /// The deadline as calculated when the complaint ended.
    pub deadline: Option<Deadline>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recorded {
    pub lodged: Lodged,
    pub on: Date,
    pub at_ms: i64,
    pub by: Principal,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    pub recorded: Option<Recorded>,
    /// The complaint's number within its office and year, from 1. It is 0 until assigned.
    pub number: u64,
    pub ended: Option<Ended>,
    #[serde(with = "Since::<9>")]
    pub restrictions: Restrictions,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Records a complaint. `on` is the registration date, if it is not today.
    Record {
        lodged: Box<Lodged>,
        on: Option<Date>,
    },
    /// Ends the complaint. `on` is the date of the decision, if it is not today.
    End {
        outcome: Outcome,
        answer: String,
        reference: String,
        on: Option<Date>,
    },
    Erase(Box<erasure::Order>),
    Hold(HoldChange),
}

// Recording is allowed while new work is blocked, so that a complainant is not turned away.
rows! { Command {
    Self::Record { .. } => completes(&["/okno.v1.ComplaintService/RecordComplaint"], OPERATOR).since(level::DOCUMENTS),
    Self::End { .. } => completes(&["/okno.v1.ComplaintService/EndComplaint"], OPERATOR).since(level::DOCUMENTS),
    Self::Erase(_) => erasure::SPEC,
    Self::Hold(_) => HoldChange::SPEC,
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Recorded(Box<Recorded>),
    Numbered { number: u64 },
    Ended(Box<Ended>),
    Erased(Arc<Tombstone>),
    Restricted(Restriction),
}

/// The only part of a complaint is its tombstone, named [`erasure::PART`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Erased(Arc<Tombstone>),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Complaint(Box<Root>, Option<Arc<Tombstone>>);

/// A complaint's deadline and whether it was missed.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DeadlineStatus {
    /// The deadline. `None` if the production calendar is not loaded for a year that the term spans.
    pub deadline: Option<Deadline>,
    /// True if the complaint is still open after its last day, or was ended after that day.
    pub overdue: bool,
}

fn today(office: &str, directory: &Directory, now_ms: i64) -> Date {
    local_date(now_ms, directory.office(office).map_or(0, |office| office.utc_offset_minutes))
}

impl Complaint {
    pub fn head(&self) -> &Root {
        &self.0
    }

    /// Returns what decides the complaint's retention term, or `None` while it is open.
    pub fn age(&self) -> Option<Age<'_>> {
        self.0.ended.as_ref().map(|ended| Age {
            class: RecordClass::Complaint,
            scope: "",
            since_ms: ended.at_ms,
        })
    }

    /// Returns the display number, e.g. `12/2026`, or an empty string until a number is assigned.
    pub fn number(&self) -> String {
        let recorded = self.0.recorded.as_ref().filter(|_| self.0.number != 0);
        recorded.map_or_else(String::new, |recorded| format!("{}/{}", self.0.number, recorded.on.year()))
    }

    pub fn deadline_status(
        &self,
        catalogue: &Catalogue,
        directory: &Directory,
        now_ms: i64,
    ) -> DeadlineStatus {
        let Some(Recorded { lodged, on, .. }) = &self.0.recorded else { return DeadlineStatus::default() };
        let (deadline, day) = match &self.0.ended {
            Some(ended) => (ended.deadline.clone(), ended.on),
            None => {
                let region = directory.office(&lodged.office).map_or("", |office| &office.region);
                let deadline = catalogue.deadline(&lodged.ground.term(), *on, region).ok();
                (deadline, today(&lodged.office, directory, now_ms))
            }
        };
        DeadlineStatus { overdue: deadline.as_ref().is_some_and(|deadline| deadline.date < day), deadline }
    }

    /// Returns true if the complaint is against the person with this id.
    pub fn is_against(&self, person: &str, directory: &Directory) -> bool {
        self.0.recorded.as_ref().zip(directory.person(person)).is_some_and(
            |(Recorded { lodged, .. }, person)| {
                let office = directory.office(&lodged.office).map_or("", |office| &office.name);
                respondent::names(&lodged.against, person, office)
            },
        )
    }

    /// Returns true if the office has a head, and the complaint is against every one of them.
    pub fn is_against_head(&self, directory: &Directory) -> bool {
        let Some(Recorded { lodged, .. }) = &self.0.recorded else { return false };
        let mut heads = directory
            .people()
            .filter(|person| person.role == Role::Head && person.offices.contains(&lodged.office))
            .peekable();
        heads.peek().is_some() && heads.all(|head| self.is_against(&head.id, directory))
    }

    fn authorise_end(&self, outcome: &Outcome, context: &Context<'_>) -> Result<(), Refusal> {
        let office = self.office()?;
        access::officer_of(context, office)?;
        if self.is_against(&context.origin.principal.id, context.directory) {
            return Err(refuse(COMPLAINT_AGAINST_CALLER));
        }
        if matches!(outcome, Outcome::Forwarded { .. }) && self.is_against_head(context.directory) {
            return Ok(());
        }
        access::head_of(context, office)
    }

    fn office(&self) -> Result<&str, Refusal> {
        let recorded = self.0.recorded.as_ref().ok_or_else(|| refuse(COMPLAINT_UNKNOWN))?;
        Ok(&recorded.lodged.office)
    }

    fn erase(&self, order: &erasure::Order, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if self.1.is_some() {
            return Ok(decision_of(Vec::new(), ()));
        }
        order.expect_free(&self.0.restrictions, self.age(), context)?;
        let summary = self.office().map(|office| Summary {
            number: self.number(),
            office: office.to_owned(),
            service: String::new(),
            categories: vec![Category::Name, Category::Contacts, Category::Statement],
        });
        let tombstone = order.tombstone(summary, self.0.ended.is_none(), context)?;
        Ok(decision_of(vec![Event::Erased(tombstone)], ()))
    }

    fn record(lodged: &Lodged, on: Option<Date>, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        expect_text("complainant", "Кто жалуется", &lodged.complainant, LINE_MAX)?;
        allow_line("contact", "Куда ответить", &lodged.contact, LINE_MAX)?;
        allow_line("against", "На кого", &lodged.against, LINE_MAX)?;
        expect_text("text", "Суть жалобы", &lodged.text, TEXT_MAX)?;
        let today = today(&lodged.office, context.directory, context.now_ms);
        let on = on.unwrap_or(today);
        if on > today || on < plus_days(today, -BACK_DAYS_MAX) {
            let russian = "День регистрации — не позже сегодняшнего и не раньше чем год назад";
            return Err(invalid_field("registered_on", russian, "today, or a day of the year before it"));
        }
        let by = context.origin.principal.clone();
        let recorded = Recorded { lodged: lodged.clone(), on, at_ms: context.now_ms, by };
        // This id cannot collide with a register's, because register codes contain no colon.
        let sends = vec![number_wanted(format!("complaints:{}:{}", lodged.office, on.year()))];
        Ok(Decision { sends, ..decision_of(vec![Event::Recorded(Box::new(recorded))], ()) })
    }
}

impl Entity for Complaint {
    const KIND: Kind = Kind::Complaint;
    type Command = Command;
    type Event = Event;
    type Reply = ();
    type Root = Root;
    type Part = Part;

    fn empty(_id: &str) -> Self {
        Self(Box::default(), None)
    }

    fn exists(&self) -> bool {
        self.0.recorded.is_some() || self.1.is_some()
    }

    fn tombstone(&self) -> Option<&Tombstone> {
        self.1.as_deref()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        match command {
            Command::Erase(order) => self.erase(order, context),
            _ if self.1.is_some() => Err(erasure::erased()),
            Command::Hold(change) => {
                self.office()?;
                Ok(decision_of(vec![Event::Restricted(self.0.restrictions.decide(change, context)?)], ()))
            }
            // The id is derived from the request, so this is a retry.
            Command::Record { .. } if self.exists() => Ok(decision_of(Vec::new(), ())),
            Command::Record { lodged, on } => Self::record(lodged, *on, context),
            Command::End { .. } if self.0.ended.is_some() => Err(refuse(COMPLAINT_CLOSED)),
            Command::End { outcome, answer, reference, on } => {
                if let Outcome::Forwarded { to } = outcome {
                    expect_text("forwarded_to", "Куда направлена", to, LINE_MAX)?;
                }
                expect_text("answer", "Ответ заявителю", answer, TEXT_MAX)?;
                allow_line("reference", "Исходящий номер", reference, LINE_MAX)?;
                let today = today(self.office()?, context.directory, context.now_ms);
                let on = on.unwrap_or(today);
                if on > today || self.0.recorded.as_ref().is_some_and(|recorded| on < recorded.on) {
                    let russian = "День решения — не раньше регистрации и не позже сегодняшнего";
                    return Err(invalid_field(
                        "ended_on",
                        russian,
                        "a day from that of registration to today",
                    ));
                }
                let ended = Ended {
                    outcome: outcome.clone(),
                    answer: answer.clone(),
                    reference: reference.clone(),
                    on,
                    at_ms: context.now_ms,
                    by: context.origin.principal.clone(),
                    deadline: self
                        .deadline_status(context.catalogue, context.directory, context.now_ms)
                        .deadline,
                };
                Ok(decision_of(vec![Event::Ended(Box::new(ended))], ()))
            }
        }
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        match message {
            Message::Privacy(message) if self.0.recorded.is_some() => {
                self.0.restrictions.receive((source, *message), context.now_ms, Event::Restricted)
            }
            Message::Register(RegisterMessage::PlaceGiven { number })
                if self.0.recorded.is_some() && self.0.number == 0 =>
            {
                Ok(decision_of(vec![Event::Numbered { number: *number }], ()))
            }
            _ => Err(unexpected(source, message)),
        }
    }

    fn fire(&self, timer: &str, _context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        Err(refuse(TIMER_UNKNOWN).with("timer", timer))
    }

    fn evolve(&mut self, event: &Event, _meta: &EventMeta) {
        match event {
            Event::Recorded(recorded) => self.0.recorded = Some(recorded.as_ref().clone()),
            Event::Restricted(change) => self.0.restrictions.apply(change),
            Event::Numbered { number } => self.0.number = *number,
            Event::Ended(ended) => self.0.ended = Some(ended.as_ref().clone()),
            Event::Erased(tombstone) => *self = Self(Box::default(), Some(Arc::clone(tombstone))),
        }
    }

    fn touched(event: &Event) -> Vec<PartName> {
        matches!(event, Event::Erased(_)).then(|| erasure::PART.to_owned()).into_iter().collect()
    }

    fn level(event: &Event) -> u32 {
        if matches!(event, Event::Erased(_) | Event::Restricted(_)) {
            level::LIFE_CYCLE
        } else {
            level::DOCUMENTS
        }
    }

    fn root(&self) -> Root {
        (*self.0).clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        self.1.clone().filter(|_| name == erasure::PART).map(Part::Erased)
    }

    fn load(_id: &str, root: Root, mut parts: Vec<(PartName, Part)>) -> Self {
        Self(Box::new(root), parts.pop().map(|(_, Part::Erased(tombstone))| tombstone))
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        if let (Some(erasure::PART), Some(tombstone)) = (part, &self.1) {
            return tombstone.rows(Kind::Complaint);
        }
        let (None, Some(Recorded { lodged, on, at_ms, .. })) = (part, &self.0.recorded) else {
            return Vec::new();
        };
        let mut rows = vec![keys::complaint_by_day(&lodged.office, *on, *at_ms)];
        rows.extend(self.0.ended.is_none().then(|| keys::complaint_open(&lodged.office, *on, *at_ms)));
        rows.extend(self.0.restrictions.row());
        rows
    }

    fn no_reply() {}

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        match command {
            Command::Record { lodged, .. } => access::officer_of(context, &lodged.office),
            Command::End { outcome, .. } => self.authorise_end(outcome, context),
            Command::Erase(order) => order.authorise(context),
            Command::Hold(_) => privacy::expect_responsible(context),
        }
    }
}
