//! The universal interface for external queue systems (R-Q13; 844 XV.2–3), which uses the same events in both
//! directions.
//!
//! Inbound, [`super::Command::Outside`] applies an event once per system and id. A duplicate, even on the
//! next day, is answered with the ticket's current state. An external ticket is known by its own name but
//! also gets one of our numbers, because numbers must be unique across issuers. Outbound,
//! [`ExternalEvent::of`] converts one of our events to the same form.

use super::{
    Destination, Event, Move, Moved, Purpose, Queue, Reply, Source, TicketRef, builder::QueueContext,
    reported::Report,
};
use crate::{
    entity::{Decision, Refusal},
    level,
    limits::SYSTEM_MAX,
    refusal::{FIELD_INVALID, OUTSIDE_EVENT_AHEAD, OUTSIDE_EVENT_OLD, OUTSIDE_LIMIT, refuse},
    time::{HOUR_MS, MINUTE_MS, local_date, plus_days},
    validators::{expect_code, expect_line},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of external events per office and day: 1,000 visitors with a dozen each. It bounds
/// memory, which holds up to five days' events until the nightly sweep removes the oldest.
pub const EXTERNAL_EVENTS_PER_DAY_MAX: usize = 20_000;
/// The further events for systems that have reported fewer than this many today, so that one which loops stops no other.
const EXTERNAL_EVENTS_RESERVE: usize = EXTERNAL_EVENTS_PER_DAY_MAX / 2;
/// The number of past days whose events are accepted. It covers an outage from Friday to Monday.
pub(super) const LATE_DAYS: i32 = 3;
/// How far an external system's clock may differ from the cluster's.
pub(super) const SKEW_MS: i64 = 5 * MINUTE_MS;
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
    pub(super) const fn as_move(&self) -> Move {
        match self {
            Self::Registered { .. } => Move::Taken,
            Self::Called { .. } => Move::Called,
            Self::CalledAgain { .. } => Move::CalledAgain,
            Self::Begun { .. } => Move::Begun,
            Self::PutOff { .. } => Move::PutOff,
            Self::CameBack => Move::CameBack,
            Self::Redirected { .. } => Move::Redirected,
            Self::Returned { .. } => Move::Returned,
            Self::Finished { .. } => Move::Finished,
            Self::DidNotCome { .. } => Move::DidNotCome,
            Self::Left => Move::Left,
        }
    }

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
    /// When the event happened in that system.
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
    /// Returns the context with the event's own day and time. Below feature level 11, an event counts at its arrival.
    fn context<'a>(&self, at: &QueueContext<'a>) -> Result<QueueContext<'a>, Refusal> {
        if !level::allows(at.context.level, level::LEDGERS) {
            return Ok(at.clone());
        }
        if self.at_ms > at.now_ms + SKEW_MS {
            return Err(refuse(OUTSIDE_EVENT_AHEAD).with("event.at", "not in the future"));
        }
        let [day, today] = [self.at_ms, at.now_ms].map(|ms| local_date(ms, at.offset_minutes));
        let first = plus_days(at.day, -LATE_DAYS);
        if day < first {
            return Err(refuse(OUTSIDE_EVENT_OLD).with("event.at", format!("not before {first}")));
        }
        Ok(QueueContext { day: if day < today { day } else { at.day }, now_ms: self.at_ms, ..at.clone() })
    }

    /// Converts one of our events for external systems, or returns `None` if it does not concern them. The id
    /// is deterministic: office, ticket and ticket revision.
    pub fn of(office: &str, event: &Event, at_ms: i64) -> Option<Self> {
        let Event::Moved(moved) = event else { return None };
        let Moved { ticket, what, window, .. } = &**moved;
        let window = window.clone();
        let at_ms = match ticket.source() {
            Source::Own => at_ms,
            Source::Reported(at_ms) => at_ms,
            Source::Assumed | Source::Amended => ticket.state.since_ms().unwrap_or(at_ms),
        };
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
                let minutes = (until_ms - at_ms).max(0) / MINUTE_MS;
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
    /// Returns the time at which an event with this system and id was counted, if one arrived today or yesterday.
    pub fn counted_at(&self, event: &ExternalEvent, today: Date) -> Option<i64> {
        let seen_on = |day| self.seen.get(&seen_part(day, &event.system, &event.id));
        seen_on(today).or_else(|| seen_on(plus_days(today, -1))).map(|seen| seen.happened_ms)
    }

    fn has_room_for_event(&self, system: &str, day: Date) -> bool {
        if self.seen.len() < EXTERNAL_EVENTS_PER_DAY_MAX {
            return true;
        }
        let of_today = || self.seen.range(seen_prefix(day)..).map(|(_, seen)| seen);
        let all = of_today().count();
        if all < EXTERNAL_EVENTS_PER_DAY_MAX {
            return true;
        }
        all < EXTERNAL_EVENTS_PER_DAY_MAX + EXTERNAL_EVENTS_RESERVE
            && of_today().filter(|seen| seen.system == system).count() < EXTERNAL_EVENTS_RESERVE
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
        expect_line("event.ticket", &event.ticket, NAME_MAX)?;
        // A system's counter may start again, so an id with another ticket, kind or hour is another event.
        let is_other = |seen: &SeenEvent| {
            let ticket = seen.ticket.as_ref().and_then(|name| self.ticket(name));
            let is_other_ticket = ticket.is_some_and(|own| {
                ![own.outside_number(), &own.ticket.number].contains(&event.ticket.as_str())
                    // A timeline omits some events, whose repeats have the same time.
                    || seen.happened_ms != event.at_ms
                        && super::Timeline::of(own).steps.iter().all(|step| step.1 != event.happened.as_move())
            });
            level::allows(at.context.level, level::LEDGERS)
                && (is_other_ticket || seen.happened_ms.abs_diff(event.at_ms) > HOUR_MS.unsigned_abs())
        };
        let seen = (0..=LATE_DAYS).find_map(|age| {
            let seen = self.seen.get(&seen_part(plus_days(at.day, -age), &event.system, &event.id));
            seen.filter(|seen| (age <= 1 || seen.happened_ms == event.at_ms) && !is_other(seen))
        });
        if let Some(seen) = seen {
            let ticket = seen.ticket.as_ref().and_then(|name| self.tickets.get(name)).cloned();
            return Ok(self.draft(at).done(Reply::Outside(ticket)));
        }
        if !self.has_room_for_event(&event.system, at.day) {
            return Err(
                refuse(OUTSIDE_LIMIT).with("events", format!("at most {EXTERNAL_EVENTS_PER_DAY_MAX}"))
            );
        }
        let then = event.context(at)?;
        let mut report = Report { queue: self, event, draft: self.draft(&then), today: at.day };
        let ticket = report.apply()?;
        let mut draft = report.draft;
        draft.at = at;
        if ticket.state.is_final() {
            self.ensure_sweep(&mut draft);
        } else if !self.open.contains(&ticket.ticket) {
            self.ensure_timers(&ticket, &mut draft);
        }
        draft.events.push(Event::OutsideTaken(Arc::new(SeenEvent {
            day: at.day,
            system: event.system.clone(),
            id: event.id.clone(),
            ticket: Some(ticket.ticket.clone()),
            happened_ms: event.at_ms,
        })));
        Ok(draft.done(Reply::Outside(Some(ticket))))
    }
}
