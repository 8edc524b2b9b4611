//! Decides whether an office's windows have room for one more booking ([`Capacity`]).
//!
//! A booking takes one window for its service's slot length. It is admitted if all of these hold:
//!
//! - At every moment of the visit, each booked visitor can have a window of their own that serves their group and
//!   is not on a planned break.
//! - At no moment do bookings take more than their share of the group's windows, rounded up.
//! - In no hour around the visit do bookings take more than their share of those windows' time. For a long visit
//!   or a small share, the period is as long as one visit needs.

use super::{Booking, BookingState, Queue, builder::QueueContext, order};
use crate::{
    directory::{Capacity, Window},
    time::{HOUR_MS, MINUTE_MS, local_hour_ms},
};
use jiff::civil::Date;
use std::collections::{BTreeMap, BTreeSet};

/// The distance between the starts of the periods in which the share is checked.
const PERIOD_STEP_MS: i64 = 5 * MINUTE_MS;
/// The load of one visit that only the group's own windows can serve.
const WHOLE: i64 = 1_000;

/// A period from its first millisecond to the one after its last.
pub(super) type Period = (i64, i64);

fn overlap_ms((from, until): Period, (other_from, other_until): Period) -> i64 {
    (until.min(other_until) - from.max(other_from)).max(0)
}

fn contains((from, until): Period, at_ms: i64) -> bool {
    (from..until).contains(&at_ms)
}

fn count(items: impl Iterator) -> i64 {
    i64::try_from(items.count()).unwrap_or(i64::MAX)
}

/// Returns a window's planned breaks on a day, in order and without overlaps.
pub(super) fn breaks_of(capacity: &Capacity, window: &str, day: Date, offset_minutes: i32) -> Vec<Period> {
    let at_ms = |minute: u16| local_hour_ms(day, 0, offset_minutes) + i64::from(minute) * MINUTE_MS;
    let own = capacity.breaks.iter().filter(|one| one.window.is_empty() || one.window == window);
    let sorted: BTreeSet<Period> = own.map(|one| (at_ms(one.from_minute), at_ms(one.until_minute))).collect();
    let mut merged: Vec<Period> = Vec::new();
    for (from, until) in sorted {
        match merged.last_mut() {
            Some(last) if from <= last.1 => last.1 = last.1.max(until),
            _ => merged.push((from, until)),
        }
    }
    merged
}

/// One day's windows and bookings, as a visitor of one group finds them.
pub(super) struct DayPlan {
    group: char,
    /// The percentage of the windows' time that may be booked.
    percent: i64,
    /// The planned breaks of each window. The other fields refer to windows by their index here.
    breaks: Vec<Vec<Period>>,
    /// The windows that serve each group.
    pools: BTreeMap<char, Vec<usize>>,
    /// How much of a visit of each group falls on the windows of `group`, out of [`WHOLE`].
    loads: BTreeMap<char, i64>,
    visits: Vec<(Period, char)>,
}

impl Queue {
    pub(super) fn day_plan(&self, group: char, day: Date, at: &QueueContext<'_>) -> DayPlan {
        self.day_plan_with(|_| true, group, day, at)
    }

    /// Returns the plan as it would be with only the bookings that `counts` selects.
    pub(super) fn day_plan_with(
        &self,
        counts: impl Fn(&Booking) -> bool,
        group: char,
        day: Date,
        at: &QueueContext<'_>,
    ) -> DayPlan {
        let capacity = &at.settings.booking.capacity;
        let held = self.bookings_of(day).filter(|one| !matches!(one.state, BookingState::Cancelled { .. }));
        let visits: Vec<(Period, char)> = held
            .filter(|one| counts(one))
            .map(|one| {
                let until_ms = one.slot_ms + i64::from(at.settings.step_minutes(&one.service)) * MINUTE_MS;
                ((one.slot_ms, until_ms), self.prefix(one.purpose, &one.service, day, at))
            })
            .collect();
        let windows: Vec<&Window> = at.context.directory.windows(&self.id).collect();
        let groups: BTreeSet<char> = visits.iter().map(|(_, group)| *group).chain([group]).collect();
        let pool_of = |group: char| -> Vec<usize> {
            (0..windows.len()).filter(|index| order::serves(windows[*index], group)).collect()
        };
        let own = pool_of(group);
        let pools: BTreeMap<char, Vec<usize>> = groups.into_iter().map(|one| (one, pool_of(one))).collect();
        let load = |pool: &[usize]| {
            WHOLE * count(pool.iter().filter(|window| own.contains(*window))) / count(pool.iter()).max(1)
        };
        DayPlan {
            group,
            percent: (100 - i64::from(capacity.walk_in_percent)).max(1),
            breaks: windows
                .iter()
                .map(|one| breaks_of(capacity, &one.number, day, at.offset_minutes))
                .collect(),
            loads: pools.iter().map(|(one, pool)| (*one, load(pool))).collect(),
            pools,
            visits,
        }
    }
}

impl DayPlan {
    /// Returns true if the windows work throughout this period, so that it is a slot, whether or not it is free.
    pub fn is_staffed(&self, visit: Period) -> bool {
        self.moments(visit, &[]).all(|at_ms| self.working(self.group, at_ms).next().is_some())
    }

    /// Returns true if one more visit can be booked for this period.
    pub fn has_room(&self, visit: Period) -> bool {
        let span_ms = HOUR_MS.max(((visit.1 - visit.0) * 100 + self.percent - 1) / self.percent);
        let around = (visit.1 - span_ms, visit.0 + span_ms);
        let near: Vec<(Period, char)> =
            self.visits.iter().filter(|(period, _)| overlap_ms(*period, around) > 0).copied().collect();
        let starts = std::iter::successors(Some(around.0), |from| Some(from + PERIOD_STEP_MS));
        let mut starts = starts.take_while(|from| *from < visit.0).chain([visit.0]);
        starts.all(|from| self.keeps_share((from, from + span_ms), visit, &near))
            && self.moments(visit, &near).all(|at_ms| self.has_window(at_ms, &near))
    }

    /// Returns the moments of a visit at which the room can shrink.
    fn moments(&self, visit: Period, near: &[(Period, char)]) -> std::collections::btree_set::IntoIter<i64> {
        let periods = near.iter().map(|(period, _)| period).chain(self.breaks.iter().flatten());
        let within = periods.map(|(from, _)| *from).filter(|from| contains(visit, *from));
        within.chain([visit.0]).collect::<BTreeSet<i64>>().into_iter()
    }

    fn working(&self, group: char, at_ms: i64) -> impl Iterator<Item = usize> {
        let works = move |window: &usize| !self.breaks[*window].iter().any(|one| contains(*one, at_ms));
        self.pools[&group].iter().copied().filter(works)
    }

    /// Returns true if the bookings take at least `percent` of the time that may be booked in `period`.
    pub fn is_booked_to(&self, percent: i64, period: Period) -> bool {
        self.booked(period, &self.visits) * 100 >= self.bookable(period) * percent
    }

    fn keeps_share(&self, period: Period, visit: Period, near: &[(Period, char)]) -> bool {
        self.booked(period, near) + (visit.1 - visit.0) * WHOLE <= self.bookable(period)
    }

    /// Returns the load of `visits` on the group's windows, in milliseconds times [`WHOLE`].
    fn booked(&self, period: Period, visits: &[(Period, char)]) -> i64 {
        visits.iter().map(|(one, group)| overlap_ms(*one, period) * self.loads[group]).sum()
    }

    /// Returns the load that bookings may put on the group's windows, in the same unit.
    fn bookable(&self, period: Period) -> i64 {
        let working_ms = |window: &usize| {
            period.1 - period.0 - self.breaks[*window].iter().map(|one| overlap_ms(*one, period)).sum::<i64>()
        };
        let available: i64 = self.pools[&self.group].iter().map(working_ms).sum();
        available * WHOLE * self.percent / 100
    }

    fn has_window(&self, at_ms: i64, near: &[(Period, char)]) -> bool {
        let present: Vec<char> =
            near.iter().filter(|(one, _)| contains(*one, at_ms)).map(|(_, group)| *group).collect();
        let most = (count(self.working(self.group, at_ms)) * self.percent + 99) / 100;
        if present.iter().map(|group| self.loads[group]).sum::<i64>() + WHOLE > most * WHOLE {
            return false;
        }
        let mut seated = vec![None; self.breaks.len()];
        // An imported booking may find no window. That does not affect the windows of other groups.
        for group in present {
            self.seat(group, at_ms, &mut seated, &mut BTreeSet::new());
        }
        self.seat(self.group, at_ms, &mut seated, &mut BTreeSet::new())
    }

    /// Gives a visitor a window, moving others to other windows if necessary (Kuhn's bipartite matching).
    fn seat(
        &self,
        group: char,
        at_ms: i64,
        seated: &mut [Option<char>],
        tried: &mut BTreeSet<usize>,
    ) -> bool {
        let free = self.working(group, at_ms).find(|window| seated[*window].is_none());
        let found = free.or_else(|| {
            self.working(group, at_ms).find(|window| {
                let holder = seated[*window];
                tried.insert(*window) && holder.is_some_and(|other| self.seat(other, at_ms, seated, tried))
            })
        });
        if let Some(window) = found {
            seated[window] = Some(group);
        }
        found.is_some()
    }
}
