//! Notices from a case to its applicant (R-C18): the addresses that the applicant chose, and each notice with
//! its delivery status.
//!
//! `news` determines what there is to notify about. `round` handles the timer that creates, sends and drops
//! notices and deletes their bodies. `report` finds out whether a sent notice arrived.
//!
//! Invariants:
//!
//! - A step sends no notice. It only sets the timer, so a full channel cannot delay or refuse a step.
//! - A notice is sent only to a chosen address, only while it is still true, and outside quiet hours. Its
//!   request expires in the channel when they begin.
//! - A notice's order (the request for the connector) is stored once as a body. It is deleted a year after
//!   the case ends, together with the responses (R-I2).

mod contacts;
mod correction;
mod news;
mod recipients;
mod report;
mod round;

pub use report::DeliveryReport;

use crate::{
    case::{
        Case, Event, Numbered, Part, Reply, State,
        decide::{done, known},
        get, part_name, put,
    },
    entity::{BodyWrite, Context, Decision, EntityRef, PartName, Refusal, TimerChange},
    exchange::{BodyRef, ChannelAnswer, Content, LINE_MAX, Outcome},
    level,
    message::Message,
    notice::{self, Method, Occasion},
    refusal::{CASE_CLOSED, FIELD_INVALID, refuse},
    since::Since,
    validators,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of notices per case, after which no more are sent. A long case with e-mail and SMS has
/// about twelve.
pub const NOTICES_MAX: u32 = 64;
pub(crate) const TIMER: &str = "notices";

/// The addresses at which the applicant wants to be notified. If all are empty, no notices are sent.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Addresses {
    pub email: String,
    /// The mobile number for SMS. When stored, it is normalised by `crate::notice::mobile`.
    pub phone: String,
    /// The number for voice calls. When stored, it is normalised by `crate::notice::callable`.
    #[serde(with = "Since::<7>")]
    pub call: String,
    /// The id of the party whose addresses these are. With 0, they replace all addresses of the case.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub party: u32,
}

impl Addresses {
    pub fn of(&self, way: Method) -> Option<&str> {
        let address = match way {
            Method::Mail => &self.email,
            Method::Sms => &self.phone,
            Method::Call => &self.call,
        };
        Some(address.as_str()).filter(|address| !address.is_empty())
    }
}

/// The applicant's latest choice of addresses for notices.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Choice {
    /// The choice's number within the case, from 1.
    pub number: u32,
    pub to: Addresses,
    pub at_ms: i64,
    pub by: crate::entity::Principal,
    /// The ids of the members to whom the addresses may belong.
    #[serde(
        default,
        with = "crate::since::Since::<10>",
        skip_serializing_if = "crate::since::Since::<10>::is_absent"
    )]
    pub owners: Vec<u32>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// The notice's number within the case, from 1.
    pub number: u32,
    pub occasion: Occasion,
    /// A value that distinguishes repeats of the same occasion, such as two suspensions. It is the number of
    /// the step that caused the notice or, for a request for documents, the time of that request.
    pub about: i64,
    /// The number of the applicant's choice of addresses ([`Choice::number`]) under which the notice was
    /// created.
    pub choice: u32,
    pub way: Method,
    pub to: String,
    pub made_ms: i64,
    pub fate: NoticeStatus,
    /// The time at which the notice got its current status.
    pub since_ms: i64,
    /// The reason the latest attempt failed. Empty if none failed.
    pub trouble: String,
    /// The channel that the notice was sent to. Empty, like `order`, until it is first sent.
    pub channel: String,
    /// The serialized `crate::notice::Order`, which the case stores.
    pub order: Option<BodyRef>,
    /// The connector's report of what it sent, which the channel stores.
    pub answer: Option<BodyRef>,
    /// The bodies received with failed attempts.
    pub others: Vec<BodyRef>,
    /// True once the retention year is over (R-I2). The bodies are deleted, but their hashes remain.
    pub forgotten: bool,
    #[serde(with = "Since::<9>", skip_serializing_if = "Since::<9>::is_absent")]
    pub report: DeliveryReport,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeStatus {
    /// The case holds the notice until `until_ms`, usually the end of quiet hours.
    Waiting {
        until_ms: i64,
    },
    /// The channel is delivering the notice.
    Sending,
    /// The channel has the notice, but was asked to withdraw it.
    Recalled(DropReason),
    /// The mail server or SMS gateway accepted the notice, or the call was answered.
    Sent,
    Failed(Outcome),
    Dropped(DropReason),
}

/// The reason a notice is dropped without being sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum DropReason {
    /// The case has moved on, so the notice is no longer true.
    Outdated,
    ChoiceChanged,
    RulesChanged,
    /// The case is blocked, or the applicant has withdrawn their consent.
    Restricted,
}

impl DropReason {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Outdated => "outdated",
            Self::ChoiceChanged => "choice-changed",
            Self::RulesChanged => "rules-changed",
            Self::Restricted => "restricted",
        }
    }
}

impl NoticeStatus {
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Waiting { .. } => "waiting",
            Self::Sending | Self::Recalled(_) => "sending",
            Self::Sent => "sent",
            Self::Failed(_) => "failed",
            Self::Dropped(_) => "dropped",
        }
    }

    const fn is_open(&self) -> bool {
        matches!(self, Self::Waiting { .. } | Self::Sending | Self::Recalled(_))
    }
}

/// An event with the new state of the notices that changed. If the list is empty, the decision only set the
/// notice timer.
#[derive(Debug, Clone, Eq, Default, Serialize, Deserialize)]
pub struct Noticed {
    pub notices: Vec<Arc<Notice>>,
    /// The notices' request bodies to write (`Some`) or delete (`None`), by body number. The commit stores
    /// them in separate rows, and the journaled event omits them.
    #[serde(skip)]
    pub orders: Vec<(u64, Option<Content>)>,
}

/// Equality ignores `orders`. The notices identify their orders by SHA-256, so the event is the same with or
/// without the bytes.
impl PartialEq for Noticed {
    fn eq(&self, other: &Self) -> bool {
        self.notices == other.notices
    }
}

impl Noticed {
    pub(crate) fn touched(&self) -> Vec<PartName> {
        self.notices.iter().map(|notice| part_name("notice", notice.number)).collect()
    }

    pub(crate) fn body_writes(&self) -> impl Iterator<Item = BodyWrite<'_>> {
        let orders = self.orders.iter();
        orders.map(|(number, order)| BodyWrite {
            number: *number,
            body: order.as_ref().map(|order| &order.0[..]),
        })
    }
}

/// A case's choice of addresses and its notices. It exists from the first choice on.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct NoticeState {
    choices: Numbered<Choice>,
    notices: Numbered<Notice>,
}

impl Case {
    /// Returns the case's notices, ordered by number.
    pub fn notices(&self) -> impl Iterator<Item = &Notice> {
        self.told.iter().flat_map(|state| &state.notices).map(|(_, notice)| notice.as_ref())
    }

    pub(crate) fn put_choice(&mut self, choice: &Arc<Choice>) {
        put(&mut self.told.get_or_insert_default().choices, choice.slot(), Arc::clone(choice));
    }

    pub(crate) fn put_notice(&mut self, notice: &Arc<Notice>) {
        put(&mut self.told.get_or_insert_default().notices, notice.number, Arc::clone(notice));
    }

    pub(crate) fn notice_part(&self, kind: &str, number: u32) -> Option<Part> {
        let state = self.told.as_ref()?;
        match (kind, number) {
            ("choice", _) => get(&state.choices, number).cloned().map(Part::Choice),
            ("notice", _) => get(&state.notices, number).cloned().map(Part::Notice),
            _ => None,
        }
    }

    /// Records a choice of addresses. Repeating the same addresses counts as a new choice, which retries the
    /// notices that failed under the previous one.
    pub(crate) fn choose(&self, to: &Addresses, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        if self.state() == State::Archived {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        let mut invalid = refuse(FIELD_INVALID);
        if let Some(Err(expected)) = to.of(Method::Mail).map(validators::email) {
            invalid = invalid.with("email", expected);
        }
        let phone = to.of(Method::Sms).map(notice::mobile);
        if phone == Some(None) {
            invalid = invalid.with("phone", "one number of a mobile telephone, e.g. +7 900 000-00-00");
        }
        let call = to.of(Method::Call).map(notice::callable);
        if call.is_some() {
            context.require_level(level::STATE)?;
        }
        if call == Some(None) {
            invalid = invalid.with("call", "one Russian number with its area code, e.g. +7 384 200-00-00");
        }
        if !invalid.details.is_empty() {
            return Err(invalid);
        }
        let mut choice = Choice {
            number: self.stored_choices().map(|own| own.number).max().unwrap_or(0).saturating_add(1),
            to: Addresses {
                email: to.email.clone(),
                phone: phone.flatten().unwrap_or_default(),
                call: call.flatten().unwrap_or_default(),
                party: to.party,
            },
            at_ms: context.now_ms,
            by: context.origin.principal.clone(),
            owners: Vec::new(),
        };
        if level::allows(context.level, level::PARTIES) {
            choice.owners = self.owners_of_new(&choice.to)?.iter().map(|owner| owner.id).collect();
        }
        let mut decision = done(vec![Event::NoticesChosen(Arc::new(choice))], Reply::None);
        decision.timers.push(wake(context.now_ms));
        Ok(decision)
    }

    /// Returns true if the events may change what somebody must be notified about.
    pub(crate) fn needs_round(&self, events: &[Event]) -> bool {
        let wanted = self.stored_choices().any(|choice| choice.to.all().next().is_some());
        (wanted || self.notices().next().is_some()) && events.iter().any(|event| self.is_news(event))
    }

    /// Decides a channel's message about a notice. Returns `None` if the message is about something else.
    pub(crate) fn take_notice_message(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Option<Decision<Self>> {
        let now_ms = context.now_ms;
        if let Some(decision) = self.take_report_message(source, message, now_ms) {
            return Some(decision);
        }
        let named = |id: &str| {
            let notice = get(&self.told.as_ref()?.notices, notice::number_of(id)?)?;
            let handed = matches!(notice.fate, NoticeStatus::Sending | NoticeStatus::Recalled(_));
            (handed && notice.channel == source.id).then(|| notice.as_ref().clone())
        };
        let notice = match message {
            Message::ChannelProgress { id, text } => {
                let notice = named(id)?;
                if notice.trouble == *text {
                    return Some(done(Vec::new(), Reply::None));
                }
                Notice { trouble: text.clone(), ..notice }
            }
            Message::ChannelAnswer(answer) => answered(named(&answer.id)?, answer, context),
            Message::Refused { reason, of } => {
                let Message::ChannelRequest(request) = of.as_ref() else { return None };
                let fate = NoticeStatus::Failed(Outcome::Refused { reason: reason.clone() });
                Notice { fate, since_ms: now_ms, ..named(&request.id)? }
            }
            _ => return None,
        };
        // Run another round if the notice must be resent, awaits a report or may need a correction, or if the
        // case has ended and the retention of its bodies must be scheduled.
        let again = matches!(notice.fate, NoticeStatus::Waiting { .. })
            || notice.report != DeliveryReport::Untracked
            || !self.revoked.is_empty()
            || self.ended_ms().is_some();
        let noticed = Noticed { notices: vec![Arc::new(notice)], orders: Vec::new() };
        let mut decision = done(vec![Event::Noticed(Box::new(noticed))], Reply::None);
        decision.timers.extend(again.then(|| wake(now_ms)));
        Some(decision)
    }
}

fn answered(mut notice: Notice, answer: &ChannelAnswer, context: &Context<'_>) -> Notice {
    let now_ms = context.now_ms;
    let line = |text: &String| text.chars().take(LINE_MAX).collect();
    notice.fate = match (&answer.outcome, &notice.fate) {
        // The notice counts as sent even if the case tried to withdraw it, but too late.
        (Outcome::Answered, _) => NoticeStatus::Sent,
        (Outcome::Withdrawn | Outcome::Expired, NoticeStatus::Recalled(why)) => NoticeStatus::Dropped(*why),
        // Either quiet hours began or the retry period ended. The next round determines which.
        (Outcome::Expired, _) => NoticeStatus::Waiting { until_ms: now_ms },
        (Outcome::Rejected { reason }, _) => NoticeStatus::Failed(Outcome::Rejected { reason: line(reason) }),
        (Outcome::Discarded { reason }, _) => {
            NoticeStatus::Failed(Outcome::Discarded { reason: line(reason) })
        }
        (outcome @ (Outcome::Withdrawn | Outcome::Refused { .. }), _) => {
            NoticeStatus::Failed(outcome.clone())
        }
    };
    if notice.fate == NoticeStatus::Sent {
        notice.trouble.clear();
        if answer.summary.starts_with(report::PENDING)
            && level::allows(context.level, level::DELIVERY_REPORTS)
        {
            notice.report = DeliveryReport::Pending { passed: 0 };
        }
    }
    notice.since_ms = now_ms;
    notice.answer.clone_from(&answer.body);
    notice.others.extend(answer.others.iter().cloned());
    notice
}

pub(crate) fn wake(due_ms: i64) -> TimerChange {
    TimerChange::Set { name: TIMER.to_owned(), due_ms }
}
