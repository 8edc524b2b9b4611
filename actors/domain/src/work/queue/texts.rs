//! Text messages to visitors who booked on the public pages: the confirmation code, the confirmation, the reminder
//! and the warning that the visit cannot take place. They use the region's notice rules and channel.
//!
//! Invariants:
//!
//! - A telephone number is only in bodies, never in an event. A booking's messages are therefore all written when it
//!   is made, and held until they are due. The sweep after the visit's day deletes them.
//! - A held message is sent at most once, and only while its booking is expected.
//! - At most [`SENDING_MAX`] messages await a channel's answer, so that a failed gateway leaves room for the
//!   queue's other requests.

use super::{
    Booking, BookingRef, BookingState, Event, Queue, Reply,
    builder::{Builder, QueueContext},
    day::PAUSE_MS,
    guests::{CODE_VALID_MS, over_quota},
};
use crate::{
    channel::by_holder,
    entity::{BodyWrite, Decision, EntityRef, Kind, Refusal, Send},
    exchange::{BodyRef, ChannelRequest, Content},
    message::Message,
    notice::{Method, Occasion, Order, Route},
    time::{DAY_MS, HOUR_MS, MINUTE_MS, local_hour_ms},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// The timer that sends the due messages. It runs only in the cluster, also while the office is offline.
pub const TEXTS_TIMER: &str = "texts";
const SENDING_MAX: usize = 256;
/// The maximum number of messages that one commit sends or drops.
const ROUND_MAX: usize = 64;
/// How long before the visit the reminder is sent: the first of these that is at least an hour after booking.
const REMIND_BEFORE_MS: [i64; 2] = [DAY_MS, 2 * HOUR_MS];
/// The index of the decision's first random number that becomes a body number.
const NUMBER_DRAW: u32 = 200;

/// Where a booking's messages go.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recipient {
    /// The telephone number. Empty if there is none.
    pub phone: String,
    /// The beginning of the address of a booking's page. Empty if the region has no public address.
    pub page: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum TextState {
    /// The message is sent at this time, provided that its occasion applies.
    Held {
        from_ms: i64,
    },
    Sending,
    /// The channel has answered, with any outcome.
    Done,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Text {
    /// The last day on which the message is needed.
    pub day: Date,
    /// The code of its booking on that day. Empty for a confirmation code.
    pub booking: String,
    pub occasion: Occasion,
    /// The serialized [`Order`], which the queue stores.
    pub body: BodyRef,
    pub state: TextState,
}

impl Text {
    pub fn part_name(&self) -> String {
        format!("text:{}:{}", self.day, self.body.number)
    }

    fn message_id(&self) -> String {
        format!("b{}_{}", self.day, self.body.number)
    }
}

/// Parses a message's day and body number, which `separator` joins.
pub(super) fn parse(name: &str, separator: char) -> Option<(Date, u64)> {
    let (day, number) = name.split_once(separator)?;
    Some((day.parse().ok()?, number.parse().ok()?))
}

/// An event with a message's new state.
#[derive(Debug, Clone, Eq, Serialize, Deserialize)]
pub struct Texted {
    pub text: Arc<Text>,
    /// The body of a new message. The commit stores it in its own row, and the journaled event omits it.
    #[serde(skip)]
    pub order: Option<Content>,
}

/// Equality ignores `order`, which the message identifies by its SHA-256.
impl PartialEq for Texted {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

/// Returns the bodies that these events write and delete.
pub(super) fn body_writes(events: &[Event]) -> Vec<BodyWrite<'_>> {
    let mut writes = Vec::new();
    for event in events {
        match event {
            Event::Texted(Texted { text, order: Some(order) }) => {
                writes.push(BodyWrite { number: text.body.number, body: Some(&order.0) });
            }
            Event::Cleared { parts } => {
                let cleared = parts.iter().filter_map(|part| parse(part.strip_prefix("text:")?, ':'));
                writes.extend(cleared.map(|(_, number)| BodyWrite { number, body: None }));
            }
            _ => {}
        }
    }
    writes
}

fn route<'a>(at: &QueueContext<'a>) -> Option<&'a Route> {
    at.context.catalogue.notice_rules()?.routes.get(&Method::Sms)
}

/// Writes a message from the region's template, or returns `None` if the occasion has none.
fn write(
    (occasion, draw): (Occasion, u32),
    to: &str,
    facts: &BTreeMap<&'static str, String>,
    at: &QueueContext<'_>,
) -> Option<(BodyRef, Content)> {
    let (_, template) = at.context.catalogue.notice_rules()?.of(occasion, Method::Sms)?;
    let names = occasion.facts(Method::Sms).into_iter();
    let facts = names.map(|name| (name, facts.get(name).cloned().unwrap_or_default())).collect();
    let content = Order { to, occasion: occasion.name(), subject: "", text: &template.text, facts }.content();
    Some((BodyRef::of(at.context.this, at.context.random(NUMBER_DRAW + draw), &content), content))
}

fn send(text: Text, order: Option<Content>, route: &Route, expires_ms: i64, draft: &mut Builder<'_>) {
    let request = ChannelRequest {
        id: text.message_id(),
        case: String::new(),
        kind: Method::Sms.name().to_owned(),
        key: text.message_id(),
        subject: text.occasion.name().to_owned(),
        body: text.body.clone(),
        expires_ms: Some(expires_ms),
        depth: 0,
    };
    let target = EntityRef { kind: Kind::Channel, id: route.channel.clone() };
    draft.sends.push(Send { target, message: Message::ChannelRequest(Box::new(request)) });
    draft
        .events
        .push(Event::Texted(Texted { text: Arc::new(Text { state: TextState::Sending, ..text }), order }));
}

impl Queue {
    /// Returns the body of one of a booking's messages, which names the visitor's number.
    pub fn text_of(&self, booking: &BookingRef) -> Option<&BodyRef> {
        let mut of_day = self.texts.range((booking.day, 0)..=(booking.day, u64::MAX)).map(|(_, text)| text);
        of_day.find(|text| text.booking == booking.code).map(|text| &text.body)
    }

    pub(super) fn put_text(&mut self, text: Arc<Text>) {
        self.texts.insert((text.day, text.body.number), text);
    }

    fn sending(&self) -> usize {
        self.texts.values().filter(|text| text.state == TextState::Sending).count()
    }

    fn office_facts(&self, at: &QueueContext<'_>) -> BTreeMap<&'static str, String> {
        let office = at.context.directory.office(&self.id).into_iter();
        office
            .flat_map(|office| [("office", office.name.clone()), ("address", office.address.clone())])
            .collect()
    }

    /// Sends a confirmation code at once, even in quiet hours, because the visitor is waiting for it.
    pub(super) fn send_code_text(
        &self,
        to: &str,
        code: &str,
        draft: &mut Builder<'_>,
    ) -> Result<(), Refusal> {
        let at = draft.at;
        let mut facts = self.office_facts(at);
        facts.insert("code", code.to_owned());
        let written = write((Occasion::BookingCode, 0), to, &facts, at).zip(route(at));
        let ((body, order), route) =
            written.filter(|_| self.sending() < SENDING_MAX).ok_or_else(|| over_quota("gateway"))?;
        let (occasion, state) = (Occasion::BookingCode, TextState::Sending);
        let text = Text { day: at.day, booking: String::new(), occasion, body, state };
        send(text, Some(order), route, at.now_ms + CODE_VALID_MS, draft);
        Ok(())
    }

    /// Writes all messages of a new booking. `link` is the secret that ends the address of its page.
    pub(super) fn prepare_texts(
        &self,
        booking: &Booking,
        to: &Recipient,
        link: &str,
        draft: &mut Builder<'_>,
    ) {
        let (at, day) = (draft.at, booking.booking.day);
        let minute = (booking.slot_ms - local_hour_ms(day, 0, at.offset_minutes)) / MINUTE_MS;
        let mut facts = self.office_facts(at);
        facts.extend([
            ("day", day.strftime("%d.%m.%Y").to_string()),
            ("time", format!("{:02}:{:02}", minute / 60, minute % 60)),
            ("code", booking.booking.code.clone()),
            ("link", if to.page.is_empty() { String::new() } else { format!("{}{link}", to.page) }),
        ]);
        let mut reminders = REMIND_BEFORE_MS.into_iter().map(|before_ms| booking.slot_ms - before_ms);
        let due = [
            (Occasion::Booked, Some(at.now_ms)),
            (Occasion::BookingReminder, reminders.find(|at_ms| *at_ms >= at.now_ms + HOUR_MS)),
            (Occasion::BookingHindered, Some(at.now_ms)),
        ];
        for (draw, (occasion, from_ms)) in (0..).zip(due) {
            let Some((from_ms, (body, order))) = from_ms.zip(write((occasion, draw), &to.phone, &facts, at))
            else {
                continue;
            };
            let state = TextState::Held { from_ms };
            let text = Arc::new(Text { day, booking: booking.booking.code.clone(), occasion, body, state });
            draft.events.push(Event::Texted(Texted { text, order: Some(order) }));
        }
        draft.set_timer(TEXTS_TIMER, at.now_ms);
    }

    /// Sends the held messages that are due, drops those that are no longer true, and sets the timer for the rest.
    pub(super) fn text_round(&self, at: &QueueContext<'_>) -> Decision<Self> {
        let mut draft = self.draft(at);
        let mut room = SENDING_MAX.saturating_sub(self.sending());
        let (mut dropped, mut wakes) = (Vec::new(), Vec::new());
        for text in self.texts.values() {
            let TextState::Held { from_ms } = text.state else { continue };
            if draft.events.len() + dropped.len() >= ROUND_MAX {
                wakes.push(at.now_ms + PAUSE_MS);
                break;
            }
            let booking = self.booking(&BookingRef { day: text.day, code: text.booking.clone() });
            let booking = booking.filter(|one| one.state == BookingState::Booked && one.slot_ms > at.now_ms);
            let Some((booking, route)) = booking.zip(route(at)) else {
                dropped.push(text.part_name());
                continue;
            };
            // The confirmation answers what the visitor has just done, so it ignores the quiet hours.
            let quiet = route.quiet.filter(|_| text.occasion != Occasion::Booked);
            let due_ms = from_ms.max(at.now_ms);
            let due_ms = quiet.map_or(due_ms, |quiet| quiet.over_ms(due_ms, at.offset_minutes));
            let is_warning = text.occasion == Occasion::BookingHindered;
            // A reminder keeps its timer while the visit is hindered, because the cause may go away.
            let applies = (!is_warning && due_ms > at.now_ms)
                || is_warning == self.hindrance(booking, at.context).is_some();
            if !applies {
                continue;
            }
            if due_ms > at.now_ms {
                wakes.push(due_ms);
            } else if room == 0 {
                wakes.push(at.now_ms + MINUTE_MS);
            } else {
                room -= 1;
                let night_ms = quiet.map_or(i64::MAX, |quiet| quiet.begins_ms(at.now_ms, at.offset_minutes));
                send(Text::clone(text), None, route, booking.slot_ms.min(night_ms), &mut draft);
            }
        }
        if !dropped.is_empty() {
            draft.events.push(Event::Cleared { parts: dropped });
        }
        if let Some(due_ms) = wakes.into_iter().min() {
            if draft.events.is_empty() {
                draft.events.push(Event::Woke);
            }
            draft.set_timer(TEXTS_TIMER, due_ms);
        }
        draft.done(Reply::None)
    }

    /// Takes a channel's message about a text. The channel's copies of what was sent are deleted at once.
    pub(super) fn take_text_answer(&self, message: &Message, mut draft: Builder<'_>) -> Decision<Self> {
        let id = match message {
            Message::ChannelAnswer(answer) => {
                let held = by_holder(answer.body.iter().chain(&answer.others)).into_iter();
                let forget = |(target, numbers)| Send { target, message: Message::ForgetBodies { numbers } };
                draft.sends.extend(held.map(forget));
                Some(&answer.id)
            }
            Message::Refused { of, .. } => match of.as_ref() {
                Message::ChannelRequest(request) => Some(&request.id),
                _ => None,
            },
            _ => None,
        };
        if let Some(text) = id.and_then(|id| self.texts.get(&parse(id.strip_prefix('b')?, '_')?)) {
            let text = Arc::new(Text { state: TextState::Done, ..Text::clone(text) });
            draft.events.push(Event::Texted(Texted { text, order: None }));
        }
        draft.done(Reply::None)
    }
}
