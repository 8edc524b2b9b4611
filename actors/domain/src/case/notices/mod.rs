//! What a case tells its applicant (R-C18): the applicant's choice, and each notice with its fate.
//!
//! - `news`: what is true to tell now · `round`: the timer that makes, sends, drops and forgets notices
//!
//! Invariants:
//! - a step sends nothing: it only sets the timer, so no channel, however full, holds a step up or refuses it;
//! - a notice leaves only to an address that is chosen, while it is true, and outside quiet hours: the channel is told to
//!   give it back when they begin;
//! - its order lies beside the state, is written once and goes a year after the case's end, with what came back (R-I2).

mod news;
mod round;

use super::{
    Case, Event, Numbered, Part, Reply, State,
    decide::{done, known},
    get, part_name, put,
};
use crate::{
    entity::{Context, Decision, EntityRef, Kept, PartName, Refusal, TimerChange},
    exchange::{BodyRef, ChannelAnswer, Content, LINE_MAX, Outcome},
    message::Message,
    notice::{self, Occasion, Way},
    refusal::{CASE_CLOSED, FIELD_INVALID, refuse},
    validators,
};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Notices of one case; beyond them nothing more is told. A long case by both ways has about twelve.
pub const NOTICES_MAX: u32 = 64;
pub(super) const TIMER: &str = "notices";

/// Where the applicant wants word. All empty: nowhere.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Addresses {
    pub email: String,
    /// As `crate::notice::mobile` writes it, once it is kept.
    pub phone: String,
    /// As `crate::notice::callable` writes it, once it is kept.
    #[serde(with = "crate::since::Since::<7>")]
    pub call: String,
}

impl Addresses {
    pub fn of(&self, way: Way) -> Option<&str> {
        let address = match way {
            Way::Mail => &self.email,
            Way::Sms => &self.phone,
            Way::Call => &self.call,
        };
        Some(address.as_str()).filter(|address| !address.is_empty())
    }
}

/// The applicant's latest word on it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Choice {
    /// Counts the choices of the case, from 1.
    pub number: u32,
    pub to: Addresses,
    pub at_ms: i64,
    pub by: crate::entity::Principal,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notice {
    /// Within the case, from 1.
    pub number: u32,
    pub occasion: Occasion,
    /// Tells apart occasions of one name: the number of the step, or the moment at which papers were asked for.
    pub about: i64,
    /// The choice it was made under.
    pub choice: u32,
    pub way: Way,
    pub to: String,
    pub made_ms: i64,
    pub fate: Fate,
    /// Since when it has this fate.
    pub since_ms: i64,
    /// Why its last attempt failed; empty: none did.
    pub trouble: String,
    /// Empty, and no order, until it is first handed over.
    pub channel: String,
    /// A `crate::notice::Order`, kept by the case.
    pub order: Option<BodyRef>,
    /// What the connector says it sent; kept by the channel.
    pub answer: Option<BodyRef>,
    /// What came with attempts that failed.
    pub others: Vec<BodyRef>,
    /// The year is over (R-I2): the bodies are gone, their hashes stay.
    pub forgotten: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fate {
    /// In the case, for quiet hours to end.
    Waiting {
        until_ms: i64,
    },
    /// With the channel.
    Sending,
    /// With the channel, which was asked to give it back.
    Recalled(Needless),
    /// The mail server or the gateway has taken it, or the call was answered.
    Sent,
    Failed(Outcome),
    Dropped(Needless),
}

/// Why a notice is not to be sent after all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Needless {
    /// The case has gone on.
    Outdated,
    ChoiceChanged,
    RulesChanged,
}

impl Needless {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Outdated => "outdated",
            Self::ChoiceChanged => "choice-changed",
            Self::RulesChanged => "rules-changed",
        }
    }
}

impl Fate {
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

/// Notices as they are now. Without any, only the timer was set.
#[derive(Debug, Clone, Eq, Default, Serialize, Deserialize)]
pub struct Noticed {
    pub notices: Vec<Arc<Notice>>,
    /// Bodies by their numbers, on their way from the decision to rows of their own; `None`: it goes. No journal has them.
    #[serde(skip)]
    pub orders: Vec<(u64, Option<Content>)>,
}

/// The notices name their orders by SHA-256: the event is the same with the bytes and without them.
impl PartialEq for Noticed {
    fn eq(&self, other: &Self) -> bool {
        self.notices == other.notices
    }
}

impl Noticed {
    pub(super) fn touched(&self) -> Vec<PartName> {
        self.notices.iter().map(|notice| part_name("notice", notice.number)).collect()
    }

    pub(super) fn kept(&self) -> impl Iterator<Item = Kept<'_>> {
        let orders = self.orders.iter();
        orders.map(|(number, order)| Kept { number: *number, body: order.as_ref().map(|order| &order.0[..]) })
    }
}

/// What a case has of all this, from the first choice on.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Told {
    choice: Option<Arc<Choice>>,
    notices: Numbered<Notice>,
}

impl Case {
    /// `None`: the applicant has not said.
    pub fn choice(&self) -> Option<&Choice> {
        self.told.as_ref()?.choice.as_deref()
    }

    /// By number.
    pub fn notices(&self) -> impl Iterator<Item = &Notice> {
        self.told.iter().flat_map(|told| &told.notices).map(|(_, notice)| notice.as_ref())
    }

    pub(super) fn put_choice(&mut self, choice: &Arc<Choice>) {
        self.told.get_or_insert_default().choice = Some(Arc::clone(choice));
    }

    pub(super) fn put_notice(&mut self, notice: &Arc<Notice>) {
        put(&mut self.told.get_or_insert_default().notices, notice.number, Arc::clone(notice));
    }

    pub(super) fn told_part(&self, kind: &str, number: u32) -> Option<Part> {
        let told = self.told.as_ref()?;
        match (kind, number) {
            ("choice", 1) => told.choice.clone().map(Part::Choice),
            ("notice", _) => get(&told.notices, number).cloned().map(Part::Notice),
            _ => None,
        }
    }

    /// The same choice again is a new one: what failed under the last is tried anew.
    pub(super) fn choose(&self, to: &Addresses, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        known(self)?;
        if self.state() == State::Archived {
            return Err(refuse(CASE_CLOSED).with("state", self.state().name()));
        }
        let mut wrong = refuse(FIELD_INVALID);
        if let Some(Err(expected)) = to.of(Way::Mail).map(validators::email) {
            wrong = wrong.with("email", expected);
        }
        let phone = to.of(Way::Sms).map(notice::mobile);
        if phone == Some(None) {
            wrong = wrong.with("phone", "one number of a mobile telephone, e.g. +7 900 000-00-00");
        }
        let call = to.of(Way::Call).map(notice::callable);
        if call.is_some() {
            crate::level::needs(crate::level::STATE, context)?;
        }
        if call == Some(None) {
            wrong = wrong.with("call", "one Russian number with its area code, e.g. +7 384 200-00-00");
        }
        if !wrong.details.is_empty() {
            return Err(wrong);
        }
        let choice = Choice {
            number: self.choice().map_or(1, |last| last.number.saturating_add(1)),
            to: Addresses {
                email: to.email.clone(),
                phone: phone.flatten().unwrap_or_default(),
                call: call.flatten().unwrap_or_default(),
            },
            at_ms: context.now_ms,
            by: context.origin.principal.clone(),
        };
        let mut decision = done(vec![Event::NoticesChosen(Arc::new(choice))], Reply::None);
        decision.timers.push(wake(context.now_ms));
        Ok(decision)
    }

    /// Whatever may change what there is to tell is followed by a round.
    pub(super) fn with_notices(&self, mut decision: Decision<Self>, context: &Context<'_>) -> Decision<Self> {
        let wanted = self.choice().is_some_and(|choice| choice.to != Addresses::default());
        if (wanted || self.notices().next().is_some())
            && decision.events.iter().any(|event| self.is_news(event))
        {
            decision.timers.push(wake(context.now_ms));
        }
        decision
    }

    /// What a channel says of a notice; `None`: the message is about something else.
    pub(super) fn take_word(
        &self,
        source: &EntityRef,
        message: &Message,
        now_ms: i64,
    ) -> Option<Decision<Self>> {
        let named = |id: &str| {
            let notice = get(&self.told.as_ref()?.notices, notice::number_of(id)?)?;
            let handed = matches!(notice.fate, Fate::Sending | Fate::Recalled(_));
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
            Message::ChannelAnswer(answer) => answered(named(&answer.id)?, answer, now_ms),
            Message::Refused { reason, of } => {
                let Message::ChannelRequest(request) = of.as_ref() else { return None };
                let fate = Fate::Failed(Outcome::Refused { reason: reason.clone() });
                Notice { fate, since_ms: now_ms, ..named(&request.id)? }
            }
            _ => return None,
        };
        // It is to be sent again, or the case is over and its bodies want their year.
        let again = matches!(notice.fate, Fate::Waiting { .. }) || self.ended_ms().is_some();
        let noticed = Noticed { notices: vec![Arc::new(notice)], orders: Vec::new() };
        let mut decision = done(vec![Event::Noticed(Box::new(noticed))], Reply::None);
        decision.timers.extend(again.then(|| wake(now_ms)));
        Some(decision)
    }
}

fn answered(mut notice: Notice, answer: &ChannelAnswer, now_ms: i64) -> Notice {
    let line = |text: &String| text.chars().take(LINE_MAX).collect();
    notice.fate = match (&answer.outcome, &notice.fate) {
        // Also one that was recalled too late.
        (Outcome::Answered, _) => Fate::Sent,
        (Outcome::Withdrawn | Outcome::Expired, Fate::Recalled(why)) => Fate::Dropped(*why),
        // Quiet hours have begun, or its days are over: the next round knows which.
        (Outcome::Expired, _) => Fate::Waiting { until_ms: now_ms },
        (Outcome::Rejected { reason }, _) => Fate::Failed(Outcome::Rejected { reason: line(reason) }),
        (Outcome::Discarded { reason }, _) => Fate::Failed(Outcome::Discarded { reason: line(reason) }),
        (outcome @ (Outcome::Withdrawn | Outcome::Refused { .. }), _) => Fate::Failed(outcome.clone()),
    };
    if notice.fate == Fate::Sent {
        notice.trouble.clear();
    }
    notice.since_ms = now_ms;
    notice.answer.clone_from(&answer.body);
    notice.others.extend(answer.others.iter().cloned());
    notice
}

fn wake(due_ms: i64) -> TimerChange {
    TimerChange::Set { name: TIMER.to_owned(), due_ms }
}
