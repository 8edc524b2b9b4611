//! Forwards a rating to the state monitoring system. Each message is a parcel, which a timer sends to the
//! channel until the channel reports a final outcome.

use super::{CRITERIA, Event, Given, Mark, Passed, Reply, Rules};
use crate::{
    channel::by_holder,
    entity::{Context, Decision, EntityRef, Kind, Refusal, Send, TimerChange, decision_of, unexpected},
    exchange::{BodyRef, ChannelRequest, Content, LINE_MAX, Outcome, hex, sha256},
    message::Message,
    time::{HOUR_MS, MINUTE_MS, local_date, year_over_ms},
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(super) const TIMER: &str = "pass";
pub(super) const FORGET: &str = "forget";
/// The minimum and maximum delay before a parcel is sent again, in milliseconds. Within these bounds, the
/// delay equals the rating's age, so an old rating is retried four times a day.
const PAUSE_MS: (i64, i64) = (MINUTE_MS / 12, 6 * HOUR_MS);
/// The maximum number of response bodies tracked per parcel, so that they can be deleted after the retention
/// year.
const RECEIVED_MAX: usize = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ParcelKind {
    /// The scores.
    Rates,
    /// The applicant's telephone number, to which the state sends its own survey.
    Survey,
}

impl ParcelKind {
    /// Returns the request kind used in the channel.
    pub const fn kind(self) -> &'static str {
        match self {
            Self::Rates => "mkgu.rates",
            Self::Survey => "mkgu.events",
        }
    }

    /// Returns the number used for the parcel's body and in its message id.
    pub(super) const fn number(self) -> u64 {
        self as u64 + 1
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ParcelStatus {
    /// The parcel is waiting to be sent. Holds the reason: a channel's reason code, or what the rules lack.
    Waiting(String),
    /// The parcel is at the channel with this code.
    Sending(String),
    Passed,
    /// The monitoring system rejected the parcel, or an administrator discarded it.
    Failed(String),
}

impl ParcelStatus {
    pub(super) const fn is_open(&self) -> bool {
        matches!(self, Self::Waiting(_) | Self::Sending(_))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parcel {
    pub sort: ParcelKind,
    pub fate: ParcelStatus,
    /// The request body, which the rating entity stores when it is first sent.
    pub body: Option<BodyRef>,
    /// The response bodies, which the channel stores.
    pub received: Vec<BodyRef>,
}

impl Parcel {
    pub(super) fn all_of(given: &Given) -> Vec<Self> {
        let sorts = [Some(ParcelKind::Rates), (!given.phone.is_empty()).then_some(ParcelKind::Survey)];
        let new = |sort| Self {
            sort,
            fate: ParcelStatus::Waiting(String::new()),
            body: None,
            received: Vec::new(),
        };
        sorts.into_iter().flatten().map(new).collect()
    }

    /// Ends the parcel, and returns the messages that delete the responses to it.
    fn abandon(&mut self) -> Vec<Send> {
        if self.fate != ParcelStatus::Passed {
            self.fate = ParcelStatus::Failed("erased".to_owned());
        }
        self.body = None;
        let forget = |(target, numbers)| Send { target, message: Message::ForgetBodies { numbers } };
        by_holder(&std::mem::take(&mut self.received)).into_iter().map(forget).collect()
    }
}

pub(super) fn wake(due_ms: i64) -> TimerChange {
    TimerChange::Set { name: TIMER.to_owned(), due_ms }
}

/// Returns an office's UTC offset in minutes.
pub(super) fn offset(office: &str, context: &Context<'_>) -> i32 {
    context.directory.office(office).map_or(0, |office| office.utc_offset_minutes)
}

impl Mark {
    /// Returns a parcel's external id. It is a hash, because the case id would reveal the receipt's code.
    fn outside_id(&self, sort: ParcelKind) -> String {
        let digest = hex(&sha256(format!("okno/mark/1/{}", self.id).as_bytes()));
        format!("m{}-{}", &digest[..24], sort.number())
    }

    /// Builds a parcel's body. Returns `None` if the rules lack the office or the service.
    ///
    /// Regions keep copies of the module, so a field never changes its form. `received_date` is there for such copies.
    fn body(&self, sort: ParcelKind, given: &Given, rules: &Rules, context: &Context<'_>) -> Option<Content> {
        let moment = |at_ms: i64| jiff::Timestamp::from_second(at_ms / 1_000).ok().map(|at| at.to_string());
        let (office, service) =
            (rules.offices.get(&given.about.office)?, rules.services.get(&given.about.service)?);
        let service = service.or_those_of(context.catalogue.service(&given.about.service))?;
        let received_ms = given.about.issued_ms.unwrap_or(given.about.accepted_ms);
        let mut body = json!({
            "foreign_id": self.outside_id(sort),
            "vendor": rules.vendor,
            "authority": office.authority,
            "okato": office.okato,
            "service": service.service,
            "received_date": local_date(received_ms, offset(&given.about.office, context)).to_string(),
            "received_at": moment(received_ms)?,
        });
        if let Some(office) = context.directory.office(&given.about.office) {
            body["authority_name"] = json!(office.name);
        }
        if let Some(service) = context.catalogue.service(&given.about.service) {
            body["service_name"] = json!(service.name.ru);
        }
        if !service.procedure.is_empty() {
            body["procedure"] = json!(service.procedure);
        }
        match sort {
            ParcelKind::Survey => body["mobile"] = json!(given.phone.trim_start_matches('+')),
            ParcelKind::Rates => {
                let rate = |(criterion, score): (&&str, u8)| {
                    let indicator = rules.indicators.get(*criterion)?;
                    let value = indicator.values.get(usize::from(score).checked_sub(1)?)?;
                    Some(json!({ "indicator_id": indicator.id.to_string(), "value_id": value.to_string() }))
                };
                body["rates"] = Value::Array(CRITERIA.iter().zip(given.marks).filter_map(rate).collect());
                body["user"] = json!(self.outside_id(sort));
                body["date"] = json!(moment(given.at_ms)?);
            }
        }
        Some(Content(body.to_string().into_bytes()))
    }

    /// Sends the waiting parcels to the channel that the current rules name.
    pub(super) fn round(&self, given: &Given, context: &Context<'_>) -> Decision<Self> {
        let mut passed = Passed { parcels: self.root.parcels.clone(), bodies: Vec::new() };
        let mut sends = Vec::new();
        let rules = context.catalogue.rating_rules().filter(|rules| !rules.channel.is_empty());
        for parcel in
            passed.parcels.iter_mut().filter(|parcel| matches!(parcel.fate, ParcelStatus::Waiting(_)))
        {
            if self.root.is_void {
                parcel.fate = ParcelStatus::Failed("annulled".to_owned());
                continue;
            }
            if parcel.body.is_none()
                && let Some(content) = rules.and_then(|rules| self.body(parcel.sort, given, rules, context))
            {
                parcel.body = Some(BodyRef::of(context.this, parcel.sort.number(), &content));
                passed.bodies.push((parcel.sort.number(), content));
            }
            let (Some(rules), Some(body)) = (rules, parcel.body.clone()) else {
                parcel.fate =
                    ParcelStatus::Waiting("the rules lack its office, its service or a channel".to_owned());
                continue;
            };
            let request = ChannelRequest {
                id: self.outside_id(parcel.sort),
                case: String::new(),
                kind: parcel.sort.kind().to_owned(),
                key: self.outside_id(parcel.sort),
                subject: "Оценка качества".to_owned(),
                body,
                expires_ms: None,
                depth: 0,
            };
            let target = EntityRef { kind: Kind::Channel, id: rules.channel.clone() };
            sends.push(Send { target, message: Message::ChannelRequest(Box::new(request)) });
            parcel.fate = ParcelStatus::Sending(rules.channel.clone());
        }
        Decision { sends, ..Self::settled(passed, given, context) }
    }

    /// Returns the decision that stores the parcels' new state and sets the next timer.
    fn settled(passed: Passed, given: &Given, context: &Context<'_>) -> Decision<Self> {
        let now_ms = context.now_ms;
        let timer = if passed.parcels.iter().any(|parcel| matches!(parcel.fate, ParcelStatus::Waiting(_))) {
            Some(wake(now_ms + (now_ms - given.at_ms).clamp(PAUSE_MS.0, PAUSE_MS.1)))
        } else if passed.parcels.iter().any(|parcel| parcel.fate.is_open()) {
            None
        } else {
            let due_ms = year_over_ms(now_ms, offset(&given.about.office, context));
            Some(TimerChange::Set { name: FORGET.to_owned(), due_ms })
        };
        Decision { timers: Vec::from_iter(timer), ..decision_of(vec![Event::Passed(passed)], Reply::None) }
    }

    pub(super) fn take_channel_message(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let line = |text: &str| text.chars().take(LINE_MAX).collect::<String>();
        let (id, fate, received) = match message {
            Message::ChannelAnswer(answer) => {
                let fate = match &answer.outcome {
                    Outcome::Answered => ParcelStatus::Passed,
                    Outcome::Rejected { reason } | Outcome::Discarded { reason } => {
                        ParcelStatus::Failed(line(reason))
                    }
                    outcome => ParcelStatus::Waiting(outcome.name().to_owned()),
                };
                (&answer.id, fate, answer.body.iter().chain(&answer.others).cloned().collect())
            }
            Message::Refused { reason, of } => match of.as_ref() {
                Message::ChannelRequest(request) => {
                    (&request.id, ParcelStatus::Waiting(line(reason)), Vec::new())
                }
                _ => return Ok(decision_of(Vec::new(), Reply::None)),
            },
            Message::BodiesForgotten { .. } => return Ok(decision_of(Vec::new(), Reply::None)),
            _ => return Err(unexpected(source, message)),
        };
        let mut parcels = self.root.parcels.clone();
        let sent = ParcelStatus::Sending(source.id.clone());
        let parcel =
            parcels.iter_mut().find(|parcel| parcel.fate == sent && self.outside_id(parcel.sort) == *id);
        let (Some(parcel), Some(given)) = (parcel, &self.root.given) else {
            return Err(unexpected(source, message));
        };
        parcel.fate = fate;
        parcel.received.extend(received);
        parcel.received.truncate(RECEIVED_MAX);
        // A survey has no number only if its case was erased while it was at the channel.
        let erased = parcel.sort == ParcelKind::Survey && given.phone.is_empty();
        let sends = if erased { parcel.abandon() } else { Vec::new() };
        Ok(Decision { sends, ..Self::settled(Passed { parcels, bodies: Vec::new() }, given, context) })
    }

    /// Deletes the telephone number of an erased case's applicant, and stops its survey.
    pub(super) fn erase_phone(&self, context: &Context<'_>) -> Decision<Self> {
        let Some(given) = self.root.given.as_deref().filter(|given| !given.phone.is_empty()) else {
            return decision_of(Vec::new(), Reply::None);
        };
        let (mut parcels, mut sends) = (self.root.parcels.clone(), Vec::new());
        for parcel in parcels.iter_mut().filter(|parcel| parcel.sort == ParcelKind::Survey) {
            if let ParcelStatus::Sending(channel) = &parcel.fate {
                let target = EntityRef { kind: Kind::Channel, id: channel.clone() };
                sends.push(Send {
                    target,
                    message: Message::RequestWithdrawn { id: self.outside_id(parcel.sort) },
                });
            } else {
                sends.extend(parcel.abandon());
            }
        }
        let mut decision =
            Decision { sends, ..Self::settled(Passed { parcels, bodies: Vec::new() }, given, context) };
        decision.events.push(Event::PhoneErased);
        decision
    }

    pub(super) fn forget(&self) -> Decision<Self> {
        let elsewhere = by_holder(self.root.parcels.iter().flat_map(|parcel| &parcel.received));
        let forget = |(target, numbers)| Send { target, message: Message::ForgetBodies { numbers } };
        let sends = elsewhere.into_iter().map(forget).collect();
        Decision { sends, ..decision_of(vec![Event::Forgotten], Reply::None) }
    }
}
