//! An out-of-court complaint (досудебная жалоба; R-C16, 210-ФЗ 11.1 and 11.2), stored as the entity
//! `complaint/<uuid>`.
//!
//! Invariants:
//!
//! - Complaints are numbered consecutively per office and year, with a gap after a restore.
//! - A complaint ends by a decision or by being forwarded. Only the office's head or the director decides it, since
//!   it may be about any officer. The decision can be revoked until its answer is sent.
//! - Nobody handles a complaint against themselves. One against the centre or its head goes to the founder
//!   (210-ФЗ 11.2, part 1), and one against an authority goes there. Any officer may record that it was forwarded.
//! - A correction has a reason and keeps what it replaced.
//! - While it is open, its deadline follows the current production calendar. The deadline is frozen when it
//!   ends.

mod changes;
mod redact;
mod respondent;
mod terms;

pub use changes::{ATTACHMENTS_MAX, CORRECTIONS_MAX, Correction, Sent, Superseded};
pub use terms::{DeadlineStatus, Recipient};

use crate::{
    access,
    catalogue::{Deadline, Term},
    command::{completes, rows},
    directory::{Directory, Role},
    entity::{
        Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Principal, Refusal, Row, Send,
        decision_of, unexpected,
    },
    erasure::{self, Category, Summary, Tombstone},
    file::{FileId, FileRef},
    level,
    message::{Message, register::number_wanted},
    method::Method,
    number::CaseNumber,
    privacy::{self, Age, HoldChange, RecordClass, Restriction, Restrictions, mentions},
    refusal::{
        COMPLAINT_AGAINST_CALLER, COMPLAINT_CLOSED, COMPLAINT_FOR_AUTHORITY, COMPLAINT_FOR_FOUNDER,
        COMPLAINT_UNKNOWN, refuse,
    },
    register::RegisterMessage,
    rows as keys,
    since::Since,
    time::{local_date, plus_days},
    validators::{allow_line, expect_text, invalid_field},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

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

/// Whose act a complaint is about, which determines who decides it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Respondent {
    Employee,
    /// The head of the office or the director of the network.
    Head,
    Centre,
    Authority,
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
    /// `None` if the client did not say. Only `against` then tells whether the complaint is against the head.
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub respondent: Option<Respondent>,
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

impl Outcome {
    /// Returns the outcome's code in reports and templates.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Upheld => "upheld",
            Self::PartlyUpheld => "partly-upheld",
            Self::Rejected => "rejected",
            Self::Unanswered => "unanswered",
            Self::Forwarded { .. } => "forwarded",
        }
    }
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
    /// The day by which the violation will be remedied, if the complaint is upheld.
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub remedy_by: Option<Date>,
    /// The last day for sending the answer, if one is due.
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub answer_due: Option<Date>,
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
    #[serde(with = "Since::<9>")]
    pub attachments: Vec<FileRef>,
    #[serde(with = "Since::<9>")]
    pub sent: Option<Sent>,
    /// The hashes of the complainant's numbers. The case leads to its complaints, so they get these only before its erasure.
    #[serde(with = "Since::<12>")]
    pub keys: BTreeSet<mentions::Key>,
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
        #[serde(with = "Since::<9>")]
        remedy_by: Option<Date>,
    },
    Erase(Box<erasure::Order>),
    Hold(HoldChange),
    /// Replaces the content and the registration date. `seen` is the number of corrections that the caller saw.
    Correct {
        lodged: Box<Lodged>,
        on: Date,
        seen: u32,
        reason: String,
    },
    /// Takes the decision back, so that the complaint is open again.
    Revoke {
        reason: String,
    },
    Attach(Vec<FileRef>),
    RemoveFile {
        file: FileId,
        reason: String,
    },
    /// Records that the answer was sent. `on` is the date, if it is not today.
    RecordSent {
        means: String,
        on: Option<Date>,
    },
    /// Adds to [`Root::keys`]. Issued by nodes.
    Identify(BTreeSet<mentions::Key>),
}

// Recording is allowed while new work is blocked, so that a complainant is not turned away.
rows! { Command {
    Self::Record { .. } => completes(&[Method::RecordComplaint]).since(level::DOCUMENTS),
    Self::End { .. } => completes(&[Method::EndComplaint]).since(level::DOCUMENTS),
    Self::Identify(_) => completes(&[]).since(level::AFTER_CASES),
    Self::Erase(_) => erasure::SPEC,
    Self::Hold(_) => HoldChange::SPEC,
    Self::Correct { .. } => completes(&[Method::CorrectComplaint]).since(level::SERVICES),
    Self::Revoke { .. } => completes(&[Method::RevokeComplaintDecision]).since(level::SERVICES),
    Self::Attach(_) => completes(&[Method::AttachComplaintFiles]).since(level::SERVICES),
    Self::RemoveFile { .. } => completes(&[Method::RemoveComplaintFile]).since(level::SERVICES),
    Self::RecordSent { .. } => completes(&[Method::RecordComplaintAnswerSent]).since(level::SERVICES),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Recorded(Box<Recorded>),
    Numbered {
        number: u64,
    },
    Ended(Box<Ended>),
    Erased(Arc<Tombstone>),
    Restricted(Restriction),
    /// `recorded` is the new record, if the correction replaced it.
    Corrected {
        correction: Arc<Correction>,
        recorded: Option<Box<Recorded>>,
    },
    Attached(Box<FileRef>),
    AnswerSent(Box<Sent>),
    Identified(BTreeSet<mentions::Key>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    /// The tombstone, named [`erasure::PART`].
    Erased(Arc<Tombstone>),
    Correction(Arc<Correction>),
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Complaint {
    root: Box<Root>,
    corrections: Vec<Arc<Correction>>,
    erased: Option<Arc<Tombstone>>,
}

fn check_lodged(lodged: &Lodged) -> Result<(), Refusal> {
    expect_text("complainant", "Кто жалуется", &lodged.complainant, LINE_MAX)?;
    allow_line("contact", "Куда ответить", &lodged.contact, LINE_MAX)?;
    allow_line("against", "На кого", &lodged.against, LINE_MAX)?;
    expect_text("text", "Суть жалобы", &lodged.text, TEXT_MAX)
}

fn today(office: &str, directory: &Directory, now_ms: i64) -> Date {
    local_date(now_ms, directory.office(office).map_or(0, |office| office.utc_offset_minutes))
}

impl Complaint {
    pub fn head(&self) -> &Root {
        &self.root
    }

    /// Returns what decides the complaint's retention term, or `None` while it is open.
    pub fn age(&self) -> Option<Age<'_>> {
        self.root.ended.as_ref().map(|ended| Age {
            class: RecordClass::Complaint,
            scope: "",
            since_ms: ended.at_ms,
        })
    }

    /// Returns the display number, e.g. `12/2026`, or an empty string until a number is assigned.
    pub fn number(&self) -> String {
        let recorded = self.root.recorded.as_ref().filter(|_| self.root.number != 0);
        recorded.map_or_else(String::new, |recorded| format!("{}/{}", self.root.number, recorded.on.year()))
    }

    /// Returns true if the complaint is against the person with this id.
    pub fn is_against(&self, person: &str, directory: &Directory) -> bool {
        self.root.recorded.as_ref().zip(directory.person(person)).is_some_and(
            |(Recorded { lodged, .. }, person)| {
                let office = directory.office(&lodged.office).map_or("", |office| &office.name);
                let is_own_head = person.role == Role::Head && person.offices.contains(&lodged.office);
                (is_own_head && lodged.respondent == Some(Respondent::Head))
                    || respondent::names(&lodged.against, person, office)
            },
        )
    }

    /// Returns true if the office has a head, and the complaint is against every one of them.
    pub fn is_against_head(&self, directory: &Directory) -> bool {
        let Some(Recorded { lodged, .. }) = &self.root.recorded else { return false };
        let mut heads = directory
            .people()
            .filter(|person| person.role == Role::Head && person.offices.contains(&lodged.office))
            .peekable();
        heads.peek().is_some() && heads.all(|head| self.is_against(&head.id, directory))
    }

    /// Checks that the caller is the director or works in the office, and that the complaint is not against them.
    /// Unless `any_officer` is set, a caller from the office must be its head.
    fn expect_staff(&self, any_officer: bool, context: &Context<'_>) -> Result<(), Refusal> {
        let (office, caller) = (self.office()?, &context.origin.principal.id);
        let is_director =
            context.directory.person(caller).is_some_and(|person| person.role == Role::Director);
        if !is_director {
            access::officer_of(context, office)?;
        }
        if self.is_against(caller, context.directory) {
            return Err(refuse(COMPLAINT_AGAINST_CALLER));
        }
        if is_director || any_officer { Ok(()) } else { access::head_of(context, office) }
    }

    fn authorise_end(&self, outcome: &Outcome, context: &Context<'_>) -> Result<(), Refusal> {
        let (recipient, forwards) =
            (self.recipient(context.directory), matches!(outcome, Outcome::Forwarded { .. }));
        self.expect_staff(forwards && recipient.is_some(), context)?;
        match recipient.filter(|_| !forwards) {
            Some(Recipient::Founder) => Err(refuse(COMPLAINT_FOR_FOUNDER)),
            Some(Recipient::Authority) => Err(refuse(COMPLAINT_FOR_AUTHORITY)),
            None => Ok(()),
        }
    }

    pub fn recorded(&self) -> Result<&Recorded, Refusal> {
        self.root.recorded.as_ref().ok_or_else(|| refuse(COMPLAINT_UNKNOWN))
    }

    fn office(&self) -> Result<&str, Refusal> {
        Ok(&self.recorded()?.lodged.office)
    }

    fn erase(&self, order: &erasure::Order, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if self.erased.is_some() {
            return Ok(decision_of(Vec::new(), ()));
        }
        order.expect_free(&self.root.restrictions, self.age(), context)?;
        let summary = self.office().map(|office| Summary {
            number: self.number(),
            office: office.to_owned(),
            service: String::new(),
            categories: [Category::Name, Category::Contacts, Category::Statement]
                .into_iter()
                .chain(self.held_files().next().map(|_| Category::Files))
                .collect(),
        });
        let tombstone = order.tombstone(summary, self.root.ended.is_none(), context)?;
        let sends =
            self.held_files().map(|id| Send { target: id.entity(), message: Message::FileErased }).collect();
        Ok(Decision { sends, ..decision_of(vec![Event::Erased(tombstone)], ()) })
    }

    fn record(lodged: &Lodged, on: Option<Date>, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        check_lodged(lodged)?;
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
        Self::default()
    }

    fn exists(&self) -> bool {
        self.root.recorded.is_some() || self.erased.is_some()
    }

    fn tombstone(&self) -> Option<&Tombstone> {
        self.erased.as_deref()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        match command {
            Command::Erase(order) => self.erase(order, context),
            _ if self.erased.is_some() => Err(erasure::erased()),
            Command::Hold(change) => {
                self.office()?;
                Ok(decision_of(vec![Event::Restricted(self.root.restrictions.decide(change, context)?)], ()))
            }
            // The id is derived from the request, so this is a retry.
            Command::Record { .. } if self.exists() => Ok(decision_of(Vec::new(), ())),
            Command::Record { lodged, on } => Self::record(lodged, *on, context),
            Command::Correct { lodged, on, seen, reason } => {
                self.correct((lodged.as_ref(), *on), *seen, reason, context)
            }
            Command::Identify(keys) => {
                self.office()?;
                Ok(decision_of(
                    Vec::from_iter(
                        (!keys.is_subset(&self.root.keys)).then(|| Event::Identified(keys.clone())),
                    ),
                    (),
                ))
            }
            Command::Revoke { reason } => self.revoke(reason, context),
            Command::Attach(files) => self.attach(files),
            Command::RemoveFile { file, reason } => self.remove_file(*file, reason, context),
            Command::RecordSent { means, on } => self.record_sent(means, *on, context),
            Command::End { .. } if self.root.ended.is_some() => Err(refuse(COMPLAINT_CLOSED)),
            Command::End { outcome, answer, reference, on, remedy_by } => {
                if let Outcome::Forwarded { to } = outcome {
                    expect_text("forwarded_to", "Куда направлена", to, LINE_MAX)?;
                }
                expect_text("answer", "Ответ заявителю", answer, TEXT_MAX)?;
                allow_line("reference", "Исходящий номер", reference, LINE_MAX)?;
                let today = today(self.office()?, context.directory, context.now_ms);
                let on = on.unwrap_or(today);
                if on > today || self.root.recorded.as_ref().is_some_and(|recorded| on < recorded.on) {
                    let russian = "День решения — не раньше регистрации и не позже сегодняшнего";
                    return Err(invalid_field(
                        "ended_on",
                        russian,
                        "a day from that of registration to today",
                    ));
                }
                if remedy_by.is_some_and(|day| {
                    day < on || !matches!(outcome, Outcome::Upheld | Outcome::PartlyUpheld)
                }) {
                    let russian =
                        "Срок устранения бывает у удовлетворённой жалобы, и он не раньше дня решения";
                    return Err(invalid_field(
                        "remedy_by",
                        russian,
                        "only if upheld, and not before the decision",
                    ));
                }
                let ended = Ended {
                    remedy_by: *remedy_by,
                    answer_due: terms::answer_due(outcome, on, self.office()?, context),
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
            Message::Privacy(message) if self.root.recorded.is_some() => {
                self.root.restrictions.receive((source, *message), context.now_ms, Event::Restricted)
            }
            Message::Register(RegisterMessage::PlaceGiven { number })
                if self.root.recorded.is_some() && self.root.number == 0 =>
            {
                Ok(decision_of(vec![Event::Numbered { number: *number }], ()))
            }
            // A file only acknowledges a hold.
            _ if source.kind == Kind::File => Ok(decision_of(Vec::new(), ())),
            _ => Err(unexpected(source, message)),
        }
    }

    fn evolve(&mut self, event: &Event, _meta: &EventMeta) {
        match event {
            Event::Recorded(recorded) => self.root.recorded = Some(recorded.as_ref().clone()),
            Event::Restricted(change) => self.root.restrictions.apply(change),
            Event::Numbered { number } => self.root.number = *number,
            Event::Ended(ended) => self.root.ended = Some(ended.as_ref().clone()),
            Event::Erased(tombstone) => {
                *self = Self { erased: Some(Arc::clone(tombstone)), ..Self::default() }
            }
            Event::Corrected { correction, recorded } => {
                self.apply_correction(correction, recorded.as_deref())
            }
            Event::Attached(file) => self.root.attachments.push(file.as_ref().clone()),
            Event::Identified(keys) => self.root.keys.extend(keys),
            Event::AnswerSent(sent) => self.root.sent = Some(sent.as_ref().clone()),
        }
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::Erased(_) => {
                (1..=CORRECTIONS_MAX).map(changes::part_name).chain([erasure::PART.to_owned()]).collect()
            }
            Event::Corrected { correction, .. } => vec![changes::part_name(correction.number)],
            _ => Vec::new(),
        }
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::Recorded(_) | Event::Numbered { .. } | Event::Ended(_) => level::DOCUMENTS,
            Event::Erased(_) | Event::Restricted(_) => level::LIFE_CYCLE,
            Event::Corrected { .. } | Event::Attached(_) | Event::AnswerSent(_) => level::SERVICES,
            Event::Identified(_) => level::AFTER_CASES,
        }
    }

    fn root(&self) -> Root {
        (*self.root).clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        if name == erasure::PART {
            return self.erased.clone().map(Part::Erased);
        }
        self.corrections
            .iter()
            .find(|one| changes::part_name(one.number) == name)
            .cloned()
            .map(Part::Correction)
    }

    fn load(_id: &str, root: Root, mut parts: Vec<(PartName, Part)>) -> Self {
        let mut complaint = Self { root: Box::new(root), ..Self::default() };
        parts.sort_by(|(one, _), (other, _)| one.cmp(other));
        for (_, part) in parts {
            match part {
                Part::Erased(tombstone) => complaint.erased = Some(tombstone),
                Part::Correction(correction) => complaint.corrections.push(correction),
            }
        }
        complaint
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        if let (Some(erasure::PART), Some(tombstone)) = (part, &self.erased) {
            return tombstone.rows(Kind::Complaint);
        }
        let (None, Some(Recorded { lodged, on, at_ms, .. })) = (part, &self.root.recorded) else {
            return Vec::new();
        };
        let mut rows = vec![keys::complaint_by_day(&lodged.office, *on, *at_ms)];
        rows.extend(self.is_pending().then(|| keys::complaint_open(&lodged.office, *on, *at_ms)));
        rows.extend(self.root.restrictions.row());
        let case = lodged.case.iter().flat_map(|case| {
            case.number.map(|number| number.to_string()).into_iter().chain([case.id.clone()])
        });
        rows.extend(mentions::rows(&[&lodged.complainant], case, &at_ms.to_string()));
        for key in &self.root.keys {
            let row = mentions::row(key, &at_ms.to_string());
            if !rows.contains(&row) {
                rows.push(row);
            }
        }
        rows
    }

    fn no_reply() {}

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        match command {
            Command::Record { lodged, .. } => access::officer_of(context, &lodged.office),
            Command::End { outcome, .. } => self.authorise_end(outcome, context),
            Command::Attach(_) | Command::RecordSent { .. } => self.expect_staff(true, context),
            Command::Correct { .. } | Command::RemoveFile { .. } => {
                self.expect_staff(self.recorded()?.by == context.origin.principal, context)
            }
            Command::Revoke { .. } => {
                let is_own =
                    self.root.ended.as_ref().is_some_and(|ended| ended.by == context.origin.principal);
                self.expect_staff(is_own, context)
            }
            Command::Erase(order) => order.authorise(context),
            Command::Hold(_) => privacy::expect_responsible(context),
            // Its row admits only nodes.
            Command::Identify(_) => Ok(()),
        }
    }
}
