//! The timers that watch a case's deadlines (R-C2).
//!
//! A case's timers are derived from its root alone ([`wanted`]). A step compares the timers before and after
//! it, and changes only the difference. When a timer fires, it sets a marker on the case, and a marker that
//! is set needs no timer.

use super::{Case, Event, Life, Mark, Reply, Root, deadlines::Place, decide::done, outbound::BODIES_TIMER};
use crate::{
    entity::{Context, Decision, Refusal, TimerChange},
    refusal::{TIMER_UNKNOWN, refuse},
    time::{local_hour_ms, plus_days},
};
use jiff::civil::Date;
use std::collections::BTreeMap;

/// The number of calendar days before the deadline at which it is marked as near. If that is a day off, the
/// previous working day is used, so there is always a working day left to act.
const NEAR_DAYS: i32 = 3;
/// The local hour at which a deadline is marked as near: when the office opens.
const NEAR_HOUR: i8 = 8;

/// Returns the last day of the term that a marker refers to, if the case has that term.
fn last_day(root: &Root, mark: Mark) -> Option<Date> {
    match (mark, &root.life) {
        (Mark::DeadlineNear | Mark::DeadlinePassed, _) => {
            root.due.as_ref().map(|due| due.deadlines.ready.date)
        }
        (Mark::SuspensionOver, Life::Suspended(suspension)) => suspension.until,
        (Mark::StorageOver, Life::ReadyForIssue { keep_until, .. }) => *keep_until,
        (Mark::SuspensionOver | Mark::StorageOver, _) => None,
    }
}

/// Returns when a marker is due for a term that ends on `last`.
fn moment(mark: Mark, last: Date, place: &Place<'_>) -> i64 {
    let (day, hour) = match mark {
        Mark::DeadlineNear => {
            let day = plus_days(last, -NEAR_DAYS);
            // Without that year's calendar, use the unadjusted day.
            (place.catalogue.last_working_day(day, &place.office.region).unwrap_or(day), NEAR_HOUR)
        }
        Mark::DeadlinePassed | Mark::SuspensionOver | Mark::StorageOver => (plus_days(last, 1), 0),
    };
    local_hour_ms(day, hour, place.office.utc_offset_minutes)
}

/// Returns the last day that a marker's timer must watch. Returns `None` if the marker is already set, or its
/// term is suspended or finished.
fn watched(root: &Root, mark: Mark) -> Option<Date> {
    let runs = !matches!(mark, Mark::DeadlineNear | Mark::DeadlinePassed) || root.life.state().term_runs();
    last_day(root, mark).filter(|_| runs && root.marks.get(mark).is_none())
}

/// Returns the timers that a case with this root needs, with their due times.
pub(super) fn wanted(root: &Root, place: &Place<'_>) -> BTreeMap<Mark, i64> {
    let watched = Mark::ALL.into_iter().filter_map(|mark| Some((mark, watched(root, mark)?)));
    watched.map(|(mark, last)| (mark, moment(mark, last, place))).collect()
}

/// Returns the timer changes that turn `before` into `after`.
pub(super) fn changes(before: &BTreeMap<Mark, i64>, after: &BTreeMap<Mark, i64>) -> Vec<TimerChange> {
    let mut changes = Vec::new();
    for mark in Mark::ALL {
        let name = || mark.timer().to_owned();
        match (before.get(&mark), after.get(&mark)) {
            (one, Some(due_ms)) if one != Some(due_ms) => {
                changes.push(TimerChange::Set { name: name(), due_ms: *due_ms });
            }
            (Some(_), None) => changes.push(TimerChange::Clear { name: name() }),
            _ => {}
        }
    }
    changes
}

/// Clears and returns the markers that no longer apply after a step.
pub(super) fn clear_outdated(root: &mut Root, now_ms: i64, place: &Place<'_>) -> Vec<Mark> {
    let holds = |mark| match last_day(root, mark) {
        Some(last) => now_ms >= moment(mark, last, place),
        None => mark != Mark::SuspensionOver,
    };
    let set = Mark::ALL.into_iter().filter(|mark| root.marks.get(*mark).is_some());
    let gone: Vec<_> = set.filter(|mark| !holds(*mark)).collect();
    gone.iter().for_each(|mark| *root.marks.get_mut(*mark) = None);
    gone
}

impl Case {
    pub(super) fn take_timer(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if timer == BODIES_TIMER {
            return Ok(self.forget_bodies(context));
        }
        if timer == super::notices::TIMER {
            return self.notice_round(context);
        }
        let mark = Mark::ALL.into_iter().find(|mark| mark.timer() == timer);
        let mark = mark.ok_or_else(|| refuse(TIMER_UNKNOWN).with("timer", timer))?;
        // A step decided just before may have made the timer obsolete.
        let event = watched(&self.root, mark).map(|_| Event::Marked { mark });
        Ok(done(event.into_iter().collect(), Reply::None))
    }
}
