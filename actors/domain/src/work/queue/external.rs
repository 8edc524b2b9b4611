//! The universal interface for external queue systems (R-Q13; 844 XV.2–3), which uses the same events in both
//! directions.
//!
//! Inbound, [`super::Command::Outside`] applies an event once per system and id. A duplicate, even on the
//! next day, is answered with the ticket's current state. An external ticket is known by its own name but
//! also gets one of our numbers, because numbers must be unique across issuers. Outbound,
//! [`ExternalEvent::of`] converts one of our events to the same form.

use super::{
    Command, Destination, Event, Move, Moved, Purpose, Queue, Reply, Ticket, TicketRef, VisitOutcome,
    builder::QueueContext, tickets::Visitor,
};
use crate::{
    entity::{Decision, Refusal},
    limits::SYSTEM_MAX,
    refusal::{FIELD_INVALID, OUTSIDE_LIMIT, TICKET_STATE, TICKET_UNKNOWN, refuse},
    time::plus_days,
    validators::{expect_code, expect_len},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of external events per office and day: 1,000 visitors with a dozen each. It bounds
/// memory, which holds up to three days' events until the nightly sweep removes the oldest.
pub const EXTERNAL_EVENTS_PER_DAY_MAX: usize = 20_000;
/// The maximum lengths of event ids and external ticket names.
const ID_MAX: usize = 64;
const NAME_MAX: usize = 32;
/// The system name in the events that we send to external systems.
pub const OWN_SYSTEM: &str = "okno";

/// A ticket's name in an external queue system.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ExternalName {
    pub system: String,
    pub number: String,
}

/// The kind and details of an event exchanged between queue systems.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExternalEventKind {
    Registered { purpose: Purpose, service: String, category: String },
    Called { window: String },
    CalledAgain { window: String },
    Begun { window: String },
    PutOff { window: String, minutes: u16 },
    CameBack,
    Redirected { window: String, to: Destination },
    Returned { window: String },
    Finished { window: String },
    DidNotCome { window: String },
    Left,
}

impl ExternalEventKind {
    /// Returns the window at which the event happened, if any.
    pub fn window_mut(&mut self) -> Option<&mut String> {
        match self {
            Self::Called { window }
            | Self::CalledAgain { window }
            | Self::Begun { window }
            | Self::PutOff { window, .. }
            | Self::Redirected { window, .. }
            | Self::Returned { window }
            | Self::Finished { window }
            | Self::DidNotCome { window } => Some(window),
            Self::Registered { .. } | Self::CameBack | Self::Left => None,
        }
    }
}

/// An event in the form that queue systems exchange.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalEvent {
    /// The name of the reporting system.
    pub system: String,
    /// The event's id in that system, used to detect duplicates.
    pub id: String,
    /// The ticket's name in that system.
    pub ticket: String,
    /// When the event happened in that system. It is only recorded: decisions use our own time.
    pub at_ms: i64,
    pub happened: ExternalEventKind,
}

/// The record of an external event that was processed, used to detect duplicates.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenEvent {
    /// The day on which the event was processed.
    pub day: Date,
    pub system: String,
    pub id: String,
    pub ticket: Option<TicketRef>,
    /// The event's time as reported by the external system.
    pub happened_ms: i64,
}

impl SeenEvent {
    pub fn part_name(&self) -> String {
        seen_part(self.day, &self.system, &self.id)
    }
}

fn seen_part(day: Date, system: &str, id: &str) -> String {
    format!("{}{system}:{id}", seen_prefix(day))
}

/// Returns the name prefix of the parts that record a day's external events.
pub(super) fn seen_prefix(day: Date) -> String {
    format!("seen:{day}:")
}

impl ExternalEvent {
    /// Converts one of our events for external systems, or returns `None` if it does not concern them. The id
    /// is deterministic: office, ticket and ticket revision.
    pub fn of(office: &str, event: &Event, at_ms: i64) -> Option<Self> {
        let Event::Moved(moved) = event else { return None };
        let Moved { ticket, what, window, .. } = &**moved;
        let window = window.clone();
        let happened = match what {
            Move::Taken => ExternalEventKind::Registered {
                purpose: ticket.purpose,
                service: ticket.service.clone(),
                category: ticket.category.clone(),
            },
            Move::Called => ExternalEventKind::Called { window },
            Move::CalledAgain => ExternalEventKind::CalledAgain { window },
            Move::Begun => ExternalEventKind::Begun { window },
            Move::PutOff => {
                let super::TicketState::PutOff { until_ms } = ticket.state else { return None };
                let minutes = (until_ms - at_ms).max(0) / crate::time::MINUTE_MS;
                ExternalEventKind::PutOff { window, minutes: u16::try_from(minutes).unwrap_or(u16::MAX) }
            }
            Move::CameBack => ExternalEventKind::CameBack,
            Move::Redirected => ExternalEventKind::Redirected {
                window,
                to: if ticket.bound.is_empty() {
                    Destination::Service(ticket.service.clone())
                } else {
                    Destination::Window(ticket.bound.clone())
                },
            },
            Move::Returned | Move::ReturnedToHead => ExternalEventKind::Returned { window },
            Move::Finished => ExternalEventKind::Finished { window },
            Move::DidNotCome => ExternalEventKind::DidNotCome { window },
            Move::Left | Move::DayOver => ExternalEventKind::Left,
            // Only the moves listed above are reported externally.
            _ => return None,
        };
        let TicketRef { day, number } = &ticket.ticket;
        Some(Self {
            system: OWN_SYSTEM.to_owned(),
            id: format!("{office}:{day}:{number}:{}", ticket.revision),
            ticket: number.clone(),
            at_ms,
            happened,
        })
    }
}

impl Queue {
    /// Returns our ticket for an external system's ticket.
    pub fn ticket_of_external(&self, day: Date, name: &ExternalName) -> Option<&Ticket> {
        self.outside.get(&(day, name.clone())).and_then(|ticket| self.ticket(ticket))
    }

    pub(super) fn take_external(
        &self,
        event: &ExternalEvent,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        expect_code("event.system", &event.system, SYSTEM_MAX)?;
        expect_code("event.id", &event.id, ID_MAX)?;
        if event.ticket.trim().is_empty() {
            return Err(refuse(FIELD_INVALID).with("event.ticket", "not empty"));
        }
        expect_len("event.ticket", &event.ticket, NAME_MAX)?;
        // Also look for a duplicate on the previous day, since the original may have arrived just before
        // midnight.
        let mut days = [at.day, plus_days(at.day, -1)].into_iter();
        let seen = days.find_map(|day| self.seen.get(&seen_part(day, &event.system, &event.id)));
        if let Some(seen) = seen {
            let ticket = seen.ticket.as_ref().and_then(|name| self.tickets.get(name)).cloned();
            return Ok(self.draft(at).done(Reply::Outside(ticket)));
        }
        let of_today = || self.seen.range(seen_prefix(at.day)..).count();
        if self.seen.len() >= EXTERNAL_EVENTS_PER_DAY_MAX && of_today() >= EXTERNAL_EVENTS_PER_DAY_MAX {
            return Err(
                refuse(OUTSIDE_LIMIT).with("events", format!("at most {EXTERNAL_EVENTS_PER_DAY_MAX}"))
            );
        }
        let name = ExternalName { system: event.system.clone(), number: event.ticket.clone() };
        let known = self.ticket_of_external(at.day, &name);
        let mut decision = match (&event.happened, known) {
            (ExternalEventKind::Registered { .. }, Some(ticket)) => {
                return Err(refuse(TICKET_STATE)
                    .with("state", ticket.state.name())
                    .with("expected", "a ticket that is new here"));
            }
            (ExternalEventKind::Registered { purpose, service, category }, None) => {
                let visitor = Visitor {
                    purpose: *purpose,
                    service,
                    category,
                    weight: 0,
                    wait_from_ms: at.now_ms,
                    booking: None,
                    outside: Some(name),
                };
                let mut draft = self.draft(at);
                let ticket = self.register(&visitor, &mut draft)?;
                self.given(ticket, draft)
            }
            (_, None) => return Err(refuse(TICKET_UNKNOWN).with("ticket", event.ticket.clone())),
            (happened, Some(ticket)) => match command(happened, &ticket.ticket) {
                Some(command) => self.command(&command, at)?,
                // A deferred ticket returns by our own timer, so there is nothing to do.
                None => self.draft(at).done(Reply::Shown(Arc::new(ticket.clone()))),
            },
        };
        let ticket = decision.reply.ticket();
        decision.events.push(Event::OutsideTaken(Arc::new(SeenEvent {
            day: at.day,
            system: event.system.clone(),
            id: event.id.clone(),
            ticket: ticket.as_ref().map(|ticket| ticket.ticket.clone()),
            happened_ms: event.at_ms,
        })));
        decision.reply = Reply::Outside(ticket);
        Ok(decision)
    }
}

/// Returns the command that reproduces an external event in our queue, if one is needed.
fn command(happened: &ExternalEventKind, ticket: &TicketRef) -> Option<Command> {
    let ticket = ticket.clone();
    Some(match happened {
        ExternalEventKind::Called { window } => Command::CallNumber { ticket, window: window.clone() },
        ExternalEventKind::CalledAgain { window } => Command::CallAgain { ticket, window: window.clone() },
        ExternalEventKind::Begun { window } => Command::Begin { ticket, window: window.clone() },
        ExternalEventKind::PutOff { window, minutes } => {
            Command::PutOff { ticket, window: window.clone(), minutes: *minutes }
        }
        ExternalEventKind::Redirected { window, to } => {
            Command::Redirect { ticket, window: window.clone(), to: to.clone() }
        }
        ExternalEventKind::Returned { window } => Command::ReturnToQueue { ticket, window: window.clone() },
        ExternalEventKind::Finished { window } => {
            Command::Finish { ticket, window: window.clone(), outcome: VisitOutcome::Served }
        }
        ExternalEventKind::DidNotCome { window } => {
            Command::Finish { ticket, window: window.clone(), outcome: VisitOutcome::NoShow }
        }
        ExternalEventKind::Left => Command::Leave { ticket },
        ExternalEventKind::Registered { .. } | ExternalEventKind::CameBack => return None,
    })
}
