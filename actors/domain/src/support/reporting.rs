//! A region's report configuration (R-P1, `docs/administrator/reports.md`) and the state of scheduled reports
//! sent by e-mail. Both are stored in the single entity `reporting/all`.
//!
//! `okno-reports` parses the configuration files before they are stored here, and again whenever they are
//! used. Report data is not stored here: every node computes it from its journal.
//!
//! Invariant: a recipient gets a schedule's report for a period once, however many nodes offer it and however
//! often.

use crate::{
    access,
    channel::by_holder,
    command::{begins, rows},
    entity::{
        BodyWrite, Context, Decision, Entity, EntityRef, EventMeta, Input, Kind, PartName, Refusal, Send,
        decision_of, unexpected,
    },
    exchange::{BODY_BYTES_MAX, BodyRef, ChannelRequest, Content, LINE_MAX, Outcome},
    level,
    message::Message,
    method::Method,
    refusal::{BODY_TOO_LARGE, REPORT_UNKNOWN, refuse},
    time::{DAY_MS, MINUTE_MS},
    typed::with_known,
    validators::invalid_field,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

pub const ENTITY_ID: &str = "all";
/// The maximum number of recipients of one schedule.
pub const RECIPIENTS_MAX: usize = 20;
/// How long a channel keeps trying to deliver an e-mail.
const EMAIL_TTL_MS: i64 = 3 * DAY_MS;
/// The delay before an e-mail that no channel accepted may be offered again.
const RETRY_MS: i64 = 10 * MINUTE_MS;

/// Returns true if `code` is a valid code, safe to use in URLs, file names and certificates.
pub fn is_code(code: &str) -> bool {
    (1..=48).contains(&code.len())
        && code.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SettingKind {
    Report,
    /// A plan for one year. Its code is the year.
    Plan,
    Schedule,
    Partner,
}

impl SettingKind {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Report => "report",
            Self::Plan => "plan",
            Self::Schedule => "schedule",
            Self::Partner => "partner",
        }
    }

    /// Returns the maximum number of files of this kind and the maximum bytes of each. All kinds together
    /// take about 7 MB at most.
    pub const fn bounds(self) -> (usize, usize) {
        match self {
            Self::Report => (100, 32 * 1024),
            Self::Plan => (20, 120 * 1024),
            Self::Schedule | Self::Partner => (200, 4 * 1024),
        }
    }

    /// Refuses a text that is too large. Call this before parsing it.
    pub fn expect_fits(self, text: &str) -> Result<(), Refusal> {
        let max = self.bounds().1;
        if text.len() > max {
            let russian = format!("Файл слишком велик: не больше {} КБ", max / 1024);
            return Err(invalid_field("text", &russian, &format!("at most {max} bytes")));
        }
        Ok(())
    }
}

/// One of the region's report configuration files.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Setting {
    pub sort: SettingKind,
    pub code: String,
    pub text: String,
    pub changed_ms: i64,
}

/// The e-mails sent for a schedule's latest period.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mailing {
    pub schedule: String,
    /// The last day of the period.
    pub until: Date,
    pub letters: Vec<Email>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Email {
    pub to: String,
    /// The number of the e-mail's stored body.
    pub number: u64,
    pub at_ms: i64,
    /// The result of the delivery, or `None` while the channel is still working on it.
    pub outcome: Option<Outcome>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Stores a configuration file. An empty text removes it.
    Put { sort: SettingKind, code: String, text: String },
    /// A node offers a report e-mail for sending. `body` is the request for the mail connector.
    Offer { schedule: String, until: Date, to: String, channel: String, body: Content },
}

rows! { Command {
    Self::Put { .. } => begins(&[Method::PutReportSetting]).since(level::STATE),
    Self::Offer { .. } => begins(&[]).since(level::STATE),
} }

/// A change to the reporting state. The first two variants have the same indexes as those of [`Part`], so a
/// commit stores their bytes only once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    Put(Arc<Setting>),
    /// The new state of a schedule's mailing.
    Round(Arc<Mailing>),
    Removed {
        sort: SettingKind,
        code: String,
    },
    BodyKept {
        number: u64,
    },
    BodyForgotten {
        number: u64,
    },
}

/// A part of the reporting entity: `report:<code>`, `plan:<year>`, `schedule:<code>`, `partner:<code>` or
/// `round:<schedule>`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Setting(Arc<Setting>),
    Round(Arc<Mailing>),
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The number of events folded so far.
    pub revision: u64,
    pub last_body: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Reporting {
    root: Root,
    parts: BTreeMap<PartName, Part>,
}

fn setting_part(sort: SettingKind, code: &str) -> PartName {
    format!("{}:{code}", sort.name())
}

fn round_part(schedule: &str) -> PartName {
    format!("round:{schedule}")
}

impl Reporting {
    pub fn entity() -> EntityRef {
        EntityRef { kind: Kind::Reporting, id: ENTITY_ID.to_owned() }
    }

    /// Returns the configuration files of one kind, ordered by code.
    pub fn settings(&self, sort: SettingKind) -> impl Iterator<Item = &Setting> {
        self.parts.values().filter_map(move |part| match part {
            Part::Setting(setting) if setting.sort == sort => Some(setting.as_ref()),
            _ => None,
        })
    }

    pub fn setting(&self, sort: SettingKind, code: &str) -> Option<&Setting> {
        self.settings(sort).find(|setting| setting.code == code)
    }

    fn rounds(&self) -> impl Iterator<Item = &Mailing> {
        self.parts.values().filter_map(|part| match part {
            Part::Round(round) => Some(round.as_ref()),
            Part::Setting(_) => None,
        })
    }

    pub fn round(&self, schedule: &str) -> Option<&Mailing> {
        self.rounds().find(|round| round.schedule == schedule)
    }

    /// Returns true if this recipient still needs the report for the period ending on `until`.
    pub fn wants(&self, schedule: &str, until: Date, to: &str, now_ms: i64) -> bool {
        let Some(round) = self.round(schedule).filter(|round| round.until >= until) else { return true };
        let again = |email: &Email| {
            matches!(email.outcome, Some(Outcome::Refused { .. })) && now_ms >= email.at_ms + RETRY_MS
        };
        round.until == until && round.letters.iter().find(|email| email.to == to).is_none_or(again)
    }

    fn put(&self, sort: SettingKind, code: &str, text: &str, now_ms: i64) -> Result<Option<Event>, Refusal> {
        let (before, known) = (self.setting(sort, code), || self.settings(sort).map(|one| one.code.as_str()));
        if text.is_empty() {
            before.ok_or_else(|| with_known(refuse(REPORT_UNKNOWN), sort.name(), code, known()))?;
            return Ok(Some(Event::Removed { sort, code: code.to_owned() }));
        }
        sort.expect_fits(text)?;
        if !is_code(code) {
            return Err(invalid_field(
                "code",
                "Код — латинские буквы, цифры, «-» и «_»",
                "Latin letters, digits, - and _",
            ));
        }
        let max = sort.bounds().0;
        if before.is_none() && known().count() >= max {
            let russian = format!("Таких файлов уже {max}: сначала уберите ненужный");
            return Err(invalid_field(
                "code",
                &russian,
                &format!("there are {max} already: remove one first"),
            ));
        }
        let setting = Setting { sort, code: code.to_owned(), text: text.to_owned(), changed_ms: now_ms };
        Ok(before.is_none_or(|before| before.text != text).then(|| Event::Put(Arc::new(setting))))
    }

    /// Returns the events for an e-mail that the channel has finished or refused.
    fn ended(&self, id: &str, outcome: &Outcome) -> Vec<Event> {
        let Some(number) = id.rsplit('.').next().and_then(|number| number.parse().ok()) else {
            return Vec::new();
        };
        let cut = |reason: &str| reason.chars().take(LINE_MAX).collect();
        let outcome = match outcome {
            Outcome::Rejected { reason } => Outcome::Rejected { reason: cut(reason) },
            Outcome::Discarded { reason } => Outcome::Discarded { reason: cut(reason) },
            other => other.clone(),
        };
        let round = self.rounds().find(|round| round.letters.iter().any(|email| email.number == number));
        let round = round.cloned().map(|mut round| {
            let own = round.letters.iter_mut().filter(|email| email.number == number);
            own.for_each(|email| email.outcome = Some(outcome.clone()));
            Event::Round(Arc::new(round))
        });
        round.into_iter().chain([Event::BodyForgotten { number }]).collect()
    }
}

impl Entity for Reporting {
    const KIND: Kind = Kind::Reporting;
    type Command = Command;
    type Event = Event;
    type Reply = ();
    type Root = Root;
    type Part = Part;

    fn empty(_id: &str) -> Self {
        Self::default()
    }

    fn exists(&self) -> bool {
        self.root.revision != 0
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let now_ms = context.now_ms;
        match command {
            Command::Put { sort, code, text } => {
                Ok(decision_of(Vec::from_iter(self.put(*sort, code, text, now_ms)?), ()))
            }
            Command::Offer { body, .. } if body.0.len() > BODY_BYTES_MAX => Err(refuse(BODY_TOO_LARGE)),
            Command::Offer { schedule, until, to, channel, body } => {
                if self.setting(SettingKind::Schedule, schedule).is_none()
                    || !self.wants(schedule, *until, to, now_ms)
                {
                    return Ok(decision_of(Vec::new(), ()));
                }
                let number = self.root.last_body + 1;
                let before = self.round(schedule).filter(|round| round.until == *until);
                let mut letters = before.map(|round| round.letters.clone()).unwrap_or_default();
                letters.retain(|email| email.to != *to);
                // If the recipients keep changing, drop the oldest e-mails: their addressees are no longer
                // recipients.
                letters.drain(..letters.len().saturating_sub(4 * RECIPIENTS_MAX));
                letters.push(Email { to: to.clone(), number, at_ms: now_ms, outcome: None });
                let request = ChannelRequest {
                    id: format!("report-{}.{number}", until.strftime("%Y%m%d")),
                    case: String::new(),
                    kind: "mail".to_owned(),
                    key: format!("report-{number}"),
                    subject: format!("report {schedule}"),
                    body: BodyRef::of(context.this, number, body),
                    expires_ms: Some(now_ms + EMAIL_TTL_MS),
                    depth: 0,
                };
                let target = EntityRef { kind: Kind::Channel, id: channel.clone() };
                let round = Arc::new(Mailing { schedule: schedule.clone(), until: *until, letters });
                Ok(Decision {
                    sends: vec![Send { target, message: Message::ChannelRequest(Box::new(request)) }],
                    ..decision_of(vec![Event::Round(round), Event::BodyKept { number }], ())
                })
            }
        }
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        _: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        match message {
            // A report can be regenerated at any time, so none of its bodies are retained.
            Message::ChannelAnswer(answer) => {
                let forget = |(target, numbers)| Send { target, message: Message::ForgetBodies { numbers } };
                let sends =
                    by_holder(answer.body.iter().chain(&answer.others)).into_iter().map(forget).collect();
                Ok(Decision { sends, ..decision_of(self.ended(&answer.id, &answer.outcome), ()) })
            }
            Message::Refused { reason, of } => Ok(match of.as_ref() {
                Message::ChannelRequest(request) => {
                    decision_of(self.ended(&request.id, &Outcome::Refused { reason: reason.clone() }), ())
                }
                _ => decision_of(Vec::new(), ()),
            }),
            Message::BodiesForgotten { .. } | Message::ChannelProgress { .. } => {
                Ok(decision_of(Vec::new(), ()))
            }
            _ => Err(unexpected(source, message)),
        }
    }

    fn evolve(&mut self, event: &Event, _meta: &EventMeta) {
        self.root.revision += 1;
        match event {
            Event::Put(one) => {
                _ = self.parts.insert(setting_part(one.sort, &one.code), Part::Setting(Arc::clone(one)))
            }
            Event::Round(round) => {
                _ = self.parts.insert(round_part(&round.schedule), Part::Round(Arc::clone(round)))
            }
            Event::Removed { .. } => Self::touched(event).iter().for_each(|name| _ = self.parts.remove(name)),
            Event::BodyKept { number } => self.root.last_body = *number,
            Event::BodyForgotten { .. } => {}
        }
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::Put(setting) => vec![setting_part(setting.sort, &setting.code)],
            Event::Round(round) => vec![round_part(&round.schedule)],
            Event::Removed { sort: SettingKind::Schedule, code } => {
                vec![setting_part(SettingKind::Schedule, code), round_part(code)]
            }
            Event::Removed { sort, code } => vec![setting_part(*sort, code)],
            Event::BodyKept { .. } | Event::BodyForgotten { .. } => Vec::new(),
        }
    }

    fn level(_event: &Event) -> u32 {
        level::STATE
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        self.parts.get(name).cloned()
    }

    fn load(_id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        Self { root, parts: parts.into_iter().collect() }
    }

    fn body_writes<'a>(&self, input: &Input<'a, Self>, events: &'a [Event]) -> Vec<BodyWrite<'a>> {
        let kept = |event: &Event| match (event, input) {
            (Event::BodyKept { number }, Input::Command(Command::Offer { body, .. })) => {
                Some(BodyWrite { number: *number, body: Some(body.0.as_slice()) })
            }
            (Event::BodyForgotten { number }, _) => Some(BodyWrite { number: *number, body: None }),
            _ => None,
        };
        events.iter().filter_map(kept).collect()
    }

    fn no_reply() {}

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        match command {
            Command::Put { .. } => access::administrator(context),
            Command::Offer { .. } => Ok(()),
        }
    }
}
