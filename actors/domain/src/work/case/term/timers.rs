//! The timers that watch a case's deadlines (R-C2).
//!
//! When a timer fires, it sets a marker: a flag on the case which says that its deadline is near or has
//! passed, or that its suspension or the storage of its result has run out. A marker that is set needs no
//! timer.
//!
//! The required timers are derived from the case's root alone ([`wanted`]). The gate compares them before and
//! after it, and changes only the difference.

use crate::{
    case::{
        Case, Event, Lifecycle, Marker, Markers, Reply, Root, deadlines::TermContext, decide::done,
        outbound::BODIES_TIMER,
    },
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
pub(super) const NEAR_HOUR: i8 = 8;

/// Returns the last day of the period that `marker` watches: the service's term, the suspension or the
/// storage of the result. Returns `None` if the case has no such day.
fn last_day(root: &Root, marker: Marker) -> Option<Date> {
    match (marker, &root.life) {
        (Marker::DeadlineNear | Marker::DeadlinePassed, _) => {
            root.due.as_ref().map(|due| due.deadlines.ready.date)
        }
        (Marker::SuspensionOver, Lifecycle::Suspended(suspension)) => suspension.until,
        (Marker::StorageOver, Lifecycle::ReadyForIssue { keep_until, .. }) => *keep_until,
        (Marker::SuspensionOver | Marker::StorageOver, _) => None,
    }
}

/// Returns the time at which to flag a case with `marker`, in milliseconds since the Unix epoch. `last` is
/// the last day of the watched period. "Deadline near" is set [`NEAR_DAYS`] before that day, and the other
/// flags at the local midnight that ends it.
fn moment(marker: Marker, last: Date, place: &TermContext<'_>) -> i64 {
    let (day, hour) = match marker {
        Marker::DeadlineNear => {
            let day = plus_days(last, -NEAR_DAYS);
            // Without that year's calendar, use the unadjusted day.
            (place.catalogue.last_working_day(day, &place.office.region).unwrap_or(day), NEAR_HOUR)
        }
        Marker::DeadlinePassed | Marker::SuspensionOver | Marker::StorageOver => (plus_days(last, 1), 0),
    };
    local_hour_ms(day, hour, place.office.utc_offset_minutes)
}

/// Returns the last day that a marker's timer must watch. Returns `None` if the marker is already set, or its
/// term is suspended or finished.
fn watched(root: &Root, marker: Marker) -> Option<Date> {
    let runs =
        !matches!(marker, Marker::DeadlineNear | Marker::DeadlinePassed) || root.life.state().term_runs();
    last_day(root, marker).filter(|_| runs && root.marks.get(marker).is_none())
}

/// Returns the deadline timers that a case with this root needs. Maps the marker that each sets to its due
/// time, in milliseconds since the Unix epoch.
pub(crate) fn wanted(root: &Root, place: &TermContext<'_>) -> BTreeMap<Marker, i64> {
    let watched = Marker::ALL.into_iter().filter_map(|marker| Some((marker, watched(root, marker)?)));
    watched.map(|(marker, last)| (marker, moment(marker, last, place))).collect()
}

/// Returns the timer changes that turn `before` into `after`.
pub(crate) fn changes(before: &BTreeMap<Marker, i64>, after: &BTreeMap<Marker, i64>) -> Vec<TimerChange> {
    let mut changes = Vec::new();
    for marker in Marker::ALL {
        let name = || marker.timer().to_owned();
        match (before.get(&marker), after.get(&marker)) {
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
pub(crate) fn clear_outdated(root: &mut Root, now_ms: i64, place: &TermContext<'_>) -> Vec<Marker> {
    let holds = |marker| match last_day(root, marker) {
        // A term does not run out during a suspension, to which a revocation may return.
        Some(last)
            if marker == Marker::DeadlinePassed
                && let Lifecycle::Suspended(pause) = &root.life =>
        {
            pause.since > last
        }
        Some(last) => now_ms >= moment(marker, last, place),
        None => marker != Marker::SuspensionOver,
    };
    let set = Marker::ALL.into_iter().filter(|marker| root.marks.get(*marker).is_some());
    let gone: Vec<_> = set.filter(|marker| !holds(*marker)).collect();
    gone.iter().for_each(|marker| *root.marks.get_mut(*marker) = None);
    gone
}

impl Markers {
    pub const fn get(&self, mark: Marker) -> Option<i64> {
        match mark {
            Marker::DeadlineNear => self.deadline_near_ms,
            Marker::DeadlinePassed => self.deadline_passed_ms,
            Marker::SuspensionOver => self.suspension_over_ms,
            Marker::StorageOver => self.storage_over_ms,
        }
    }

    pub fn get_mut(&mut self, mark: Marker) -> &mut Option<i64> {
        match mark {
            Marker::DeadlineNear => &mut self.deadline_near_ms,
            Marker::DeadlinePassed => &mut self.deadline_passed_ms,
            Marker::SuspensionOver => &mut self.suspension_over_ms,
            Marker::StorageOver => &mut self.storage_over_ms,
        }
    }
}

impl Case {
    pub(crate) fn take_timer(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        if timer == crate::case::complex::TIMER {
            return Ok(self.report_to_followers(context));
        }
        if let Some(range) = timer.strip_prefix(crate::case::sharing::TIMER_PREFIX) {
            return Ok(self.share_batch(range));
        }
        if timer == super::procedures::TIMER {
            return Ok(self.remind(context));
        }
        if timer == crate::case::delivery::TIMER {
            return self.end_undelivered(context);
        }
        if timer == BODIES_TIMER {
            return Ok(self.forget_bodies(context));
        }
        if timer == crate::case::notices::TIMER {
            return self.notice_round(context);
        }
        let marker = Marker::ALL.into_iter().find(|marker| marker.timer() == timer);
        let marker = marker.ok_or_else(|| refuse(TIMER_UNKNOWN).with("timer", timer))?;
        if matches!(marker, Marker::DeadlineNear | Marker::DeadlinePassed)
            && let Some(decision) = self.keep_waiting(context)
        {
            return Ok(decision);
        }
        // A step decided just before may have made the timer obsolete.
        let event = watched(&self.root, marker).map(|_| Event::Marked { mark: marker });
        Ok(done(event.into_iter().collect(), Reply::None))
    }
}
