//! A queue's timers, the end of its day, and the nightly cleanup.
//!
//! The hall has only three timers, because setting one rewrites the list of all. `due` handles the next due
//! item: a deferred ticket's return, the end of a grace period, or a lapsed booking. `close` ends the day,
//! and `sweep` cleans up at night. Each does a bounded amount of work per commit and fires again soon while
//! more remains. A fourth timer, in [`super::texts`], is set only while text messages are held.

use super::{
    Due, Event, Move, Queue, Reply, SWEEP_TICKETS_MAX, TEXTS_TIMER, Ticket, TicketRef, TicketState,
    builder::{Builder, QueueContext},
    external,
    statistics::{RETENTION_DAYS, RETENTION_MONTHS},
};
use crate::{
    directory::OpeningHours,
    entity::{Context, Decision, Refusal},
    refusal::{OFFICE_CLOSED, TIMER_UNKNOWN, refuse},
    time::{local_hour_ms, plus_days},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, sync::Arc};

/// The timer that removes tickets of past days and all other expired data.
pub(super) const SWEEP_TIMER: &str = "sweep";
/// The timer that gives the day's remaining tickets their final state.
pub(super) const CLOSE_TIMER: &str = "close";
/// The timer for the next due item.
pub(super) const DUE_TIMER: &str = "due";
/// The local hour at which the nightly sweep starts, when every office is closed.
const SWEEP_HOUR: i8 = 3;
/// The delay between two batches of one timer's work. It lets other commits through.
pub(super) const PAUSE_MS: i64 = 1_000;
/// The maximum number of tickets closed per commit, so that they and their tallies stay below 256 KiB.
pub const CLOSE_TICKETS_MAX: usize = 100;
/// The maximum number of due items handled per commit.
pub const DUES_MAX: usize = 64;
/// The maximum number of parts other than tickets removed per sweep.
const SWEEP_PARTS_MAX: usize = 200;

/// The record that an office's head ended a day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DayEnd {
    pub day: Date,
    pub closed_ms: i64,
}

impl DayEnd {
    pub fn part_name(&self) -> String {
        format!("day:{}", self.day)
    }
}

/// Returns the time of the next night's sweep.
pub(super) fn next_sweep_ms(at: &QueueContext<'_>) -> i64 {
    local_hour_ms(plus_days(at.day, 1), SWEEP_HOUR, at.offset_minutes)
}

/// Returns the number of past days whose tickets stay, because an external system may still report on them.
fn days_kept(at: &QueueContext<'_>) -> i32 {
    if at.settings.outside.is_empty() { 0 } else { external::LATE_DAYS }
}

impl Queue {
    /// Returns true if the queue holds nothing that a sweep would ever remove.
    pub(super) fn is_bare(&self) -> bool {
        self.tickets.is_empty()
            && self.bookings.is_empty()
            && self.tallies.is_empty()
            && self.seen.is_empty()
            && self.ends.is_empty()
            && self.consultations.is_empty()
            && self.codes.is_empty()
            && self.texts.is_empty()
    }

    /// Refuses a ticket outside the office's hours, or after the head has ended the day.
    pub(super) fn open_now(&self, at: &QueueContext<'_>) -> Result<(), Refusal> {
        let closed = || refuse(OFFICE_CLOSED).with("day", at.day.to_string());
        if self.ends.contains_key(&at.day) {
            return Err(closed());
        }
        if at.timetable.is_always_open() {
            return Ok(());
        }
        match at.timetable.receives(at.day) {
            OpeningHours::Hours { opens_ms, closes_ms } if (opens_ms..closes_ms).contains(&at.now_ms) => {
                Ok(())
            }
            OpeningHours::Hours { .. } | OpeningHours::Closed => Err(closed()),
        }
    }

    pub(super) fn take_timer(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let at = self.at_office(context.directory.office(&self.id), context);
        match timer {
            // The timers are set again when the office is back online.
            SWEEP_TIMER | CLOSE_TIMER | DUE_TIMER if self.root.alone => Ok(self.draft(&at).done(Reply::None)),
            TEXTS_TIMER => Ok(self.text_round(&at)),
            SWEEP_TIMER => Ok(self.sweep(&at)),
            CLOSE_TIMER => Ok(self.close(&at)),
            DUE_TIMER => Ok(self.with_calls_by_load(self.dues(&at), &at)),
            _ => Err(refuse(TIMER_UNKNOWN).with("timer", timer)),
        }
    }

    /// Sets every timer that the queue needs, regardless of which are already set.
    pub(super) fn set_timers(&self, draft: &mut Builder<'_>) {
        let at = draft.at;
        let soon_ms = at.now_ms + PAUSE_MS;
        if let Some((due_ms, _)) = self.dues.first() {
            draft.set_timer(DUE_TIMER, *due_ms.max(&at.now_ms));
        }
        let open = self.open.iter().filter_map(|name| self.ticket(name));
        let ends =
            open.map(|ticket| if ticket.ticket.day < at.day { soon_ms } else { self.over_ms(ticket, at) });
        if let Some(ends_ms) = ends.min() {
            draft.set_timer(CLOSE_TIMER, ends_ms.max(soon_ms));
        }
        if !self.is_bare() {
            let missed = self.sweep(at).events != [Event::Woke];
            let tonight_ms = local_hour_ms(at.day, SWEEP_HOUR, at.offset_minutes);
            draft.set_timer(SWEEP_TIMER, if missed { tonight_ms.max(soon_ms) } else { next_sweep_ms(at) });
        }
    }

    /// Does one batch of the nightly cleanup. In order: closes open tickets of past days, removes past data,
    /// folds daily statistics into months, and removes old months.
    fn sweep(&self, at: &QueueContext<'_>) -> Decision<Self> {
        let mut draft = self.draft(at);
        self.close_some(&mut draft, |ticket| ticket.day < at.day);
        if draft.events.is_empty() {
            let past =
                self.tickets.keys().take_while(|ticket| ticket.day < plus_days(at.day, -days_kept(at)));
            let tickets: Vec<_> = past.take(SWEEP_TICKETS_MAX).cloned().collect();
            if !tickets.is_empty() {
                draft.events.push(Event::Swept { tickets });
            }
        }
        if draft.events.is_empty() {
            let parts = self.parts_of_the_past(at);
            if !parts.is_empty() {
                draft.events.push(Event::Cleared { parts });
            }
        }
        // Fold whole months, so that no month is partly daily and partly folded.
        let days_from = plus_days(at.day, -RETENTION_DAYS).first_of_month();
        if draft.events.is_empty() {
            let parts: Vec<_> = self.past_consultations(days_from).take(SWEEP_PARTS_MAX).collect();
            if !parts.is_empty() {
                draft.events.push(Event::Cleared { parts });
            }
        }
        if draft.events.is_empty() {
            let parts = self.tallies_to_fold(days_from);
            if !parts.is_empty() {
                draft.events.push(Event::StatisticsFolded { parts });
            }
        }
        if draft.events.is_empty() {
            let oldest = at.day.saturating_sub(jiff::Span::new().months(RETENTION_MONTHS));
            let parts = self.tallies_to_clear(oldest);
            if !parts.is_empty() {
                draft.events.push(Event::Cleared { parts });
            }
        }
        if !draft.events.is_empty() {
            draft.set_timer(SWEEP_TIMER, at.now_ms + PAUSE_MS);
        } else if !self.is_bare() {
            draft.events.push(Event::Woke);
            draft.set_timer(SWEEP_TIMER, next_sweep_ms(at));
        }
        draft.done(Reply::None)
    }

    /// Returns the parts to remove: bookings, codes, texts and day ends of past days, and external events that can
    /// no longer be resent.
    fn parts_of_the_past(&self, at: &QueueContext<'_>) -> Vec<String> {
        let bookings = self.bookings.keys().take_while(|booking| booking.day < at.day);
        let oldest = external::seen_prefix(plus_days(at.day, -days_kept(at).max(1)));
        let seen = self.seen.keys().take_while(|name| **name < oldest);
        let ends = self.ends.values().take_while(|end| end.day < at.day);
        let codes = self.codes.values().filter(|code| code.day < at.day);
        let texts = self.texts.values().take_while(|text| text.day < at.day);
        bookings
            .map(|booking| booking.part_name())
            .chain(codes.map(|code| code.part_name()))
            .chain(texts.map(|text| text.part_name()))
            .chain(seen.cloned())
            .chain(ends.map(|end| end.part_name()))
            .take(SWEEP_PARTS_MAX)
            .collect()
    }

    /// Returns true if a ticket's day has ended.
    fn is_over(&self, name: &TicketRef, at: &QueueContext<'_>) -> bool {
        name.day < at.day || self.ticket(name).is_some_and(|ticket| self.over_ms(ticket, at) <= at.now_ms)
    }

    /// Returns when a ticket's day ends: some time after closing, or when the head ended it. A booked visitor
    /// who was admitted after that is served until midnight.
    pub(super) fn over_ms(&self, ticket: &Ticket, at: &QueueContext<'_>) -> i64 {
        let day = ticket.ticket.day;
        let ends_ms = at.timetable.day_ends_ms(day);
        let ends_ms = self.ends.get(&day).map_or(ends_ms, |end| end.closed_ms.min(ends_ms));
        if ticket.taken_ms <= ends_ms { ends_ms } else { at.timetable.midnight_ms(day) }
    }

    /// Closes a batch of the open tickets selected by `over`, oldest first. Returns true if more remain.
    fn close_some(&self, draft: &mut Builder<'_>, over: impl Fn(&TicketRef) -> bool) -> bool {
        let mut left = self.open.iter().filter(|ticket| over(ticket));
        for name in left.by_ref().take(CLOSE_TICKETS_MAX) {
            let Some(ticket) = self.ticket(name) else { continue };
            draft.end_day(ticket);
        }
        left.next().is_some()
    }

    /// Handles the `close` timer by closing a batch of the tickets whose day has ended.
    fn close(&self, at: &QueueContext<'_>) -> Decision<Self> {
        let mut draft = self.draft(at);
        let more = self.close_some(&mut draft, |ticket| self.is_over(ticket, at));
        let closed: BTreeSet<_> = self.open.iter().filter(|ticket| self.is_over(ticket, at)).collect();
        if more {
            draft.set_timer(CLOSE_TIMER, at.now_ms + PAUSE_MS);
        } else if let Some(next) = self.open.iter().find(|ticket| !closed.contains(ticket)) {
            if draft.events.is_empty() {
                draft.events.push(Event::Woke);
            }
            let ends_ms = self.ticket(next).map_or(at.now_ms, |ticket| self.over_ms(ticket, at));
            draft.set_timer(CLOSE_TIMER, ends_ms.max(at.now_ms + PAUSE_MS));
        }
        draft.done(Reply::None)
    }

    /// Ends the day on the command of the office's head. No more tickets are issued.
    pub(super) fn close_day(&self, at: &QueueContext<'_>) -> Result<Decision<Self>, Refusal> {
        let mut draft = self.draft(at);
        if !self.ends.contains_key(&at.day) {
            let end = DayEnd { day: at.day, closed_ms: at.now_ms };
            draft.events.push(Event::DayClosed(Arc::new(end)));
        }
        self.ensure_sweep(&mut draft);
        let open = self.open.iter().filter(|ticket| ticket.day <= at.day).count();
        let more = self.close_some(&mut draft, |ticket| ticket.day <= at.day);
        if more {
            draft.set_timer(CLOSE_TIMER, at.now_ms + PAUSE_MS);
        }
        if draft.events.is_empty() {
            draft.timers.clear();
        }
        let left = u32::try_from(open.saturating_sub(CLOSE_TICKETS_MAX)).unwrap_or(u32::MAX);
        Ok(draft.done(Reply::DayClosed { left }))
    }

    /// Handles a batch of due items, earliest first.
    fn dues(&self, at: &QueueContext<'_>) -> Decision<Self> {
        let mut draft = self.draft(at);
        let mut dues = self.dues.iter();
        let now: Vec<_> =
            dues.by_ref().take_while(|(due_ms, _)| *due_ms <= at.now_ms).take(DUES_MAX).collect();
        for (_, due) in &now {
            match due {
                Due::Back(name) => {
                    if let Some(ticket) = self.ticket(name) {
                        let mut ticket = ticket.clone();
                        ticket.state = TicketState::Waiting;
                        draft.moved(ticket, Move::CameBack, "");
                    }
                }
                Due::Grace(window) => self.grace_over(window, &mut draft),
                Due::Slot(name) => self.lapse(name, &mut draft),
            }
        }
        if let Some((next_ms, _)) = self.dues.iter().nth(now.len()) {
            if draft.events.is_empty() {
                draft.events.push(Event::Woke);
            }
            draft.set_timer(DUE_TIMER, (*next_ms).max(at.now_ms + PAUSE_MS));
        }
        draft.done(Reply::None)
    }
}
