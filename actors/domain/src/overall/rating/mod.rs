//! An applicant's quality rating of a case (R-I11, `docs/administrator/ratings.md`). Each rated case has an
//! entity `mark/<case id>`. It is separate from the case, so that a rating changes nothing that officers can
//! read, including the case's history.
//!
//! [`Rules`] is the region's rules file, which the catalogue stores. `forward` forwards ratings to the state
//! monitoring system.
//!
//! Invariants:
//!
//! - A rating is given once and never changes. It stops counting if its case is annulled.
//! - Giving a rating only sets a timer and sends nothing, so a channel cannot delay or refuse it.
//! - A request that a channel refuses or lets expire is retried indefinitely.
//! - No outgoing data identifies the case.

mod forward;

pub use crate::catalogue::rating::Rules;
pub use forward::{Parcel, ParcelKind, ParcelStatus};

use crate::{
    access,
    case::{Case, State},
    command::{begins, rows},
    entity::{
        BodyWrite, Context, Decision, Entity, EntityRef, EventMeta, Input, Kind, PartName, Principal,
        Refusal, Row, decision_of,
    },
    exchange::Content,
    level,
    message::Message,
    method::Method,
    refusal::{MARK_EARLY, MARK_GIVEN, MARK_OFFICE_FOREIGN, TIMER_UNKNOWN, refuse},
    rows::Table,
    time::local_date,
    validators::invalid_field,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

pub use crate::catalogue::rating::{CRITERIA, Scores};

/// The details of the rated case. The node that receives a rating reads them from the case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RatedCase {
    pub office: String,
    pub service: String,
    /// The officer who worked on the case. Empty if unknown.
    pub officer: String,
    pub accepted_ms: i64,
    /// When the result was handed out, if it was.
    pub issued_ms: Option<i64>,
}

impl RatedCase {
    /// Reads the details from a case. Returns `None` if it was never accepted, or is annulled.
    pub fn of(case: &Case) -> Option<Self> {
        let head = case.head();
        Some(Self {
            office: head.office.clone(),
            service: head.service.clone(),
            officer: case.officer().map(|one| one.officer.clone()).unwrap_or_default(),
            accepted_ms: head.due.as_ref().filter(|_| !case.is_annulled())?.accepted_ms,
            issued_ms: case.steps().find(|step| step.to == State::Issued).map(|step| step.stamp.at_ms),
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Given {
    pub about: RatedCase,
    pub marks: Scores,
    /// The telephone number for the state's survey, as `+79000000000`. Empty if the applicant declined.
    pub phone: String,
    pub at_ms: i64,
    /// The date of the rating in the office's local time.
    pub on: Date,
    pub by: Principal,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mark {
    id: Box<str>,
    root: Root,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    pub given: Option<Box<Given>>,
    /// The messages for the monitoring system. Empty if the rating is not forwarded.
    pub parcels: Vec<Parcel>,
    /// True once the case is annulled.
    #[serde(with = "crate::since::Since::<12>")]
    pub is_void: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Gives a rating. `phone` is the number as typed.
    Give { about: Box<RatedCase>, marks: Scores, phone: String },
    /// Imports a rating from the region's own system. `answers` maps its questions to its answers.
    Bring { about: Box<RatedCase>, answers: BTreeMap<String, String>, phone: String },
}

// No certificate kind used by officers is allowed here.
rows! { Command {
    Self::Give { .. } => begins(&[Method::GiveMark]).since(level::STATE),
    Self::Bring { .. } => begins(&[Method::BringMark]).since(level::STATE),
} }

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Given(Box<Given>),
    Passed(Passed),
    /// The retention year is over (R-I2), so the bodies and telephone number were deleted.
    Forgotten,
    /// The case was erased, so the telephone number and the survey's body were deleted. The scores stay.
    PhoneErased,
    /// The case was annulled. Holds the rating that reports take back, without its telephone number.
    Voided(Box<Given>),
}

/// The new state of a rating's messages for the monitoring system.
#[derive(Debug, Clone, Eq, Default, Serialize, Deserialize)]
pub struct Passed {
    pub parcels: Vec<Parcel>,
    /// Bodies to write, by number. They only pass from the decision to their own rows and are never
    /// journaled.
    #[serde(skip)]
    pub bodies: Vec<(u64, Content)>,
}

/// Equality ignores `bodies`. The parcels identify their bodies by SHA-256, so the event is the same with or
/// without the bytes.
impl PartialEq for Passed {
    fn eq(&self, other: &Self) -> bool {
        self.parcels == other.parcels
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
}

/// A rating has no parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {}

/// The status of forwarding a rating to the monitoring system. The numbers are part of stored keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForwardStatus {
    LocalOnly = 0,
    Waiting = 1,
    Passed = 2,
    Failed = 3,
}

/// The data in a [`Table::MarkByDay`] key. It is enough to build a summary without loading entities.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RatingRow<'a> {
    pub marks: Scores,
    pub status: ForwardStatus,
    pub service: &'a str,
}

impl<'a> RatingRow<'a> {
    /// Returns the key prefix of an office's ratings of one day.
    pub fn prefix(office: &str, on: Date) -> Vec<u8> {
        crate::rows::complaint_prefix(office, on)
    }

    /// Decodes a key of this office. Returns `None` if it is malformed.
    pub fn read(office: &str, key: &'a [u8]) -> Option<Self> {
        let (marks, rest) = key.get(office.len() + 5..)?.split_first_chunk()?;
        let (status, service) = rest.split_first()?;
        let all =
            [ForwardStatus::LocalOnly, ForwardStatus::Waiting, ForwardStatus::Passed, ForwardStatus::Failed];
        Some(Self {
            marks: *marks,
            status: *all.get(usize::from(*status))?,
            service: std::str::from_utf8(service.strip_suffix(&[0])?).ok()?,
        })
    }
}

impl Mark {
    pub fn head(&self) -> &Root {
        &self.root
    }

    /// Checks that the case may be rated now. `rules` are the region's rules, if it has any.
    pub fn check(&self, about: &RatedCase, rules: Option<&Rules>) -> Result<(), Refusal> {
        if self.exists() {
            return Err(refuse(MARK_GIVEN));
        }
        if about.issued_ms.is_none() && rules.is_some_and(|rules| rules.only_issued) {
            return Err(refuse(MARK_EARLY));
        }
        Ok(())
    }

    fn void(&self, context: &Context<'_>) -> Decision<Self> {
        let Some(given) = self.root.given.as_deref().filter(|_| !self.root.is_void) else {
            return decision_of(Vec::new(), Reply::None);
        };
        let event = Event::Voided(Box::new(Given { phone: String::new(), ..given.clone() }));
        let is_waiting =
            self.root.parcels.iter().any(|parcel| matches!(parcel.fate, ParcelStatus::Waiting(_)));
        Decision {
            timers: Vec::from_iter(is_waiting.then(|| forward::wake(context.now_ms))),
            ..decision_of(vec![event], Reply::None)
        }
    }

    pub fn status(&self) -> ForwardStatus {
        let any = |is: fn(&ParcelStatus) -> bool| self.root.parcels.iter().any(|parcel| is(&parcel.fate));
        if self.root.parcels.is_empty() {
            ForwardStatus::LocalOnly
        } else if any(ParcelStatus::is_open) {
            ForwardStatus::Waiting
        } else if any(|fate| matches!(fate, ParcelStatus::Failed(_))) {
            ForwardStatus::Failed
        } else {
            ForwardStatus::Passed
        }
    }
}

/// Normalises a telephone number for the survey, which requires a Russian mobile number.
fn survey_phone(typed: &str) -> Result<String, Refusal> {
    if typed.trim().is_empty() {
        return Ok(String::new());
    }
    crate::notice::mobile(typed).filter(|number| number.starts_with("+79")).ok_or_else(|| {
        invalid_field(
            "phone",
            "Нужен российский мобильный номер, например 900 000-00-00",
            "a Russian mobile number",
        )
    })
}

impl Entity for Mark {
    const KIND: Kind = Kind::Mark;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self { id: id.into(), root: Root::default() }
    }

    fn exists(&self) -> bool {
        self.root.given.is_some()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let rules = context.catalogue.rating_rules();
        let (Command::Give { about, phone, .. } | Command::Bring { about, phone, .. }) = command;
        self.check(about, rules)?;
        let marks = match (command, rules) {
            (Command::Give { marks, .. }, _) => {
                if let Some(at) = marks.iter().position(|mark| !(1..=5).contains(mark)) {
                    let field = format!("marks.{}", CRITERIA[at]);
                    return Err(invalid_field(
                        &field,
                        "Поставьте оценку от 1 до 5 по каждому вопросу",
                        "1 to 5",
                    ));
                }
                *marks
            }
            (Command::Bring { answers, .. }, Some(rules)) => rules.scores_of(answers)?,
            (Command::Bring { .. }, None) => return Err(access::denied(context)),
        };
        let phone = survey_phone(phone)?;
        let passes = rules.is_some_and(|rules| rules.forwards(&about.service));
        let given = Given {
            about: about.as_ref().clone(),
            marks,
            // Do not store a number that would never be used.
            phone: if passes { phone } else { String::new() },
            at_ms: context.now_ms,
            on: local_date(context.now_ms, forward::offset(&about.office, context)),
            by: context.origin.principal.clone(),
        };
        let parcels = if passes { Parcel::all_of(&given) } else { Vec::new() };
        let mut decision = decision_of(vec![Event::Given(Box::new(given))], Reply::None);
        if passes {
            decision.events.push(Event::Passed(Passed { parcels, bodies: Vec::new() }));
            decision.timers.push(forward::wake(context.now_ms));
        }
        Ok(decision)
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        match message {
            Message::Annulled => Ok(self.void(context)),
            Message::Erased(_) => Ok(self.erase_phone(context)),
            _ => self.take_channel_message(source, message, context),
        }
    }

    fn fire(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        match (&self.root.given, timer) {
            (Some(given), forward::TIMER) => Ok(self.round(given, context)),
            (Some(_), forward::FORGET) => Ok(self.forget()),
            _ => Err(refuse(TIMER_UNKNOWN).with("timer", timer)),
        }
    }

    fn evolve(&mut self, event: &Event, _meta: &EventMeta) {
        match event {
            Event::Given(given) => self.root.given = Some(given.clone()),
            Event::Voided(_) => self.root.is_void = true,
            Event::Passed(passed) => self.root.parcels.clone_from(&passed.parcels),
            Event::Forgotten | Event::PhoneErased => {
                self.root.given.iter_mut().for_each(|given| given.phone.clear())
            }
        }
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::Given(_) | Event::Passed(_) | Event::Forgotten => level::STATE,
            Event::PhoneErased => level::LIFE_CYCLE,
            Event::Voided(_) => level::AFTER_CASES,
        }
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn load(id: &str, root: Root, _parts: Vec<(PartName, Part)>) -> Self {
        Self { id: id.into(), root }
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        let row = |given: &Given| {
            let prefix = RatingRow::prefix(&given.about.office, given.on);
            let rest = [&given.marks[..], &[self.status() as u8], given.about.service.as_bytes(), &[0]];
            Row { table: Table::MarkByDay, key: [prefix, rest.concat()].concat() }
        };
        self.root
            .given
            .as_deref()
            .filter(|_| part.is_none() && !self.root.is_void)
            .map(row)
            .into_iter()
            .collect()
    }

    fn body_writes<'a>(&self, _input: &Input<'a, Self>, events: &'a [Event]) -> Vec<BodyWrite<'a>> {
        let mut body_writes = Vec::new();
        for event in events {
            match event {
                Event::Given(_) | Event::Voided(_) => {}
                Event::PhoneErased => {
                    body_writes.push(BodyWrite { number: ParcelKind::Survey.number(), body: None })
                }
                Event::Passed(passed) => body_writes.extend(
                    passed
                        .bodies
                        .iter()
                        .map(|(number, body)| BodyWrite { number: *number, body: Some(&body.0) }),
                ),
                Event::Forgotten => {
                    let bodies = self.root.parcels.iter().filter_map(|parcel| parcel.body.as_ref());
                    body_writes.extend(bodies.map(|body| BodyWrite { number: body.number, body: None }));
                }
            }
        }
        body_writes
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        let Principal { kind, id } = &context.origin.principal;
        match command {
            Command::Give { about, .. } if kind == "kiosk" => {
                access::kiosk_of(context, &about.office).map_err(|_| refuse(MARK_OFFICE_FOREIGN))
            }
            // The node has already verified the receipt's code.
            Command::Give { .. } => Ok(()),
            Command::Bring { .. } => match context.catalogue.rating_rules() {
                Some(rules) if rules.connectors.contains(id) => Ok(()),
                _ => Err(access::denied(context).with("expected", "one of regional.connectors of the rules")),
            },
        }
    }
}
