//! Forecasts how long the waiting visitors will wait (R-Q3).
//!
//! The forecast plays the hall forward several times, with the staffed windows, their breaks, the calling order
//! and the booked visitors who are still to come, and takes the median. A visit's length is drawn around today's
//! mean for its service. Until there are visits to measure, that mean leans on the service's slot length.
//!
//! The draws depend only on the tickets, so every node gives the same forecast. Walk-in visitors who will arrive
//! with a priority category are not foreseen.

use super::{
    BookingState, Purpose, Queue, Ticket, TicketState, WindowState,
    builder::QueueContext,
    capacity::{Period, breaks_of},
    order::{self, Lane},
};
use crate::{
    directory::{QueueSettings, Window},
    entity::Context,
    time::{HOUR_MS, MINUTE_MS},
};
use std::collections::BTreeMap;

/// The number of times that the hall is played forward. It is odd, so that the median is one of the results.
const RUNS: u64 = 15;
/// Equally likely lengths of a visit, as percentages of the mean: a right-skewed spread whose standard deviation
/// is about half the mean.
const SPREAD: [i64; 15] = [38, 49, 57, 64, 70, 76, 83, 89, 97, 105, 114, 125, 140, 163, 230];
/// The service time that is assumed to have gone exactly as planned before the day's first visit.
const PRIOR_MS: i64 = 30 * MINUTE_MS;
/// The number of visits at the office's pace that are assumed for each service before its first one.
const PRIOR_VISITS: i64 = 4;
/// A visit counts as at most this many slot lengths, since a longer one was probably left open by mistake.
const VISIT_SLOTS_MAX: i64 = 4;
/// Bookings later than this are not considered.
const BOOKINGS_AHEAD_MS: i64 = 3 * HOUR_MS;
/// The maximum number of tickets, and of bookings, that are played. It bounds the cost of a forecast.
const VISITORS_MAX: usize = 300;

/// The forecast for an office's hall.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Forecast<'a> {
    /// The waiting tickets in calling order, with their remaining waits in minutes. A wait is unknown if no staffed
    /// window serves the ticket, or if the ticket is too far back.
    pub waiting: Vec<(&'a Ticket, Option<u32>)>,
    /// The wait of a visitor who takes a ticket now and whom any window could serve.
    pub newcomer_minutes: Option<u32>,
}

/// Today's measured service times.
struct Pace<'a> {
    settings: &'a QueueSettings,
    /// The time that today's visits took, per thousand of their slot lengths.
    per_mille: i64,
    /// The number of finished visits of each kind, and their total length.
    visits: BTreeMap<(Purpose, &'a str), (i64, i64)>,
}

impl<'a> Pace<'a> {
    fn of(tickets: impl Iterator<Item = &'a Ticket>, settings: &'a QueueSettings) -> Self {
        let mut pace = Self { settings, per_mille: 0, visits: BTreeMap::new() };
        let (mut actual_ms, mut planned_ms) = (PRIOR_MS, PRIOR_MS);
        for ticket in tickets {
            // The window is taken from the call on, also by a visitor who does not come.
            let TicketState::Finished { called_ms, finished_ms, .. } = ticket.state else { continue };
            let slot_ms = pace.slot_ms(&ticket.service);
            let took_ms = (finished_ms - called_ms).clamp(0, VISIT_SLOTS_MAX * slot_ms);
            (actual_ms, planned_ms) = (actual_ms + took_ms, planned_ms + slot_ms);
            let own = pace.visits.entry((ticket.purpose, ticket.service.as_str())).or_default();
            *own = (own.0 + 1, own.1 + took_ms);
        }
        pace.per_mille = actual_ms * 1_000 / planned_ms;
        pace
    }

    fn slot_ms(&self, service: &str) -> i64 {
        i64::from(self.settings.step_minutes(service)) * MINUTE_MS
    }

    fn mean_ms(&self, purpose: Purpose, service: &'a str) -> i64 {
        let (visits, total_ms) = self.visits.get(&(purpose, service)).copied().unwrap_or_default();
        (total_ms + PRIOR_VISITS * self.slot_ms(service) * self.per_mille / 1_000) / (visits + PRIOR_VISITS)
    }
}

/// A visit whose length is still to be drawn.
#[derive(Clone, Copy)]
struct Visit {
    /// The seed of its draws.
    key: u64,
    mean_ms: i64,
}

impl Visit {
    /// Draws the rest of a visit that has already lasted `elapsed_ms`.
    fn rest_ms(self, run: u64, elapsed_ms: i64) -> i64 {
        let shorter = SPREAD.partition_point(|percent| self.mean_ms * percent / 100 <= elapsed_ms);
        let possible = &SPREAD[shorter..];
        let Some(index) =
            mix(self.key.wrapping_mul(RUNS).wrapping_add(run)).checked_rem(possible.len() as u64)
        else {
            return self.mean_ms / 3;
        };
        self.mean_ms * possible[index as usize] / 100 - elapsed_ms
    }
}

/// Scrambles a number with the finaliser of SplitMix64.
const fn mix(seed: u64) -> u64 {
    let bits = seed.wrapping_add(0x9E37_79B9_7F4A_7C15);
    let bits = (bits ^ (bits >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let bits = (bits ^ (bits >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    bits ^ (bits >> 31)
}

struct Visitor {
    visit: Visit,
    rank_ms: i64,
    arrives_ms: i64,
    /// For each staffed window, whether it may call the visitor.
    served_at: Vec<bool>,
    /// The index of the visitor's result. It is `None` for a booked visitor who is still to come.
    result: Option<usize>,
}

struct StaffedWindow {
    /// The current visit, and how long it has lasted.
    visit: Option<(Visit, i64)>,
    free_from_ms: i64,
    breaks: Vec<Period>,
}

/// Plays the hall forward once, and adds each called visitor's wait to `waits`. `visitors` are in calling order.
fn play(run: u64, now_ms: i64, windows: &[StaffedWindow], visitors: &[Visitor], waits: &mut [Vec<i64>]) {
    let first_free = |window: &StaffedWindow| {
        window.free_from_ms + window.visit.map_or(0, |(visit, elapsed_ms)| visit.rest_ms(run, elapsed_ms))
    };
    let mut free: Vec<Option<i64>> = windows.iter().map(|window| Some(first_free(window))).collect();
    let mut left: Vec<&Visitor> = visitors.iter().collect();
    while left.iter().any(|visitor| visitor.result.is_some()) {
        let next = free.iter().enumerate().filter_map(|(window, at_ms)| Some(((*at_ms)?, window))).min();
        let Some((at_ms, window)) = next else { return };
        let pause = windows[window].breaks.iter().find(|(from, until)| (*from..*until).contains(&at_ms));
        if let Some((_, until_ms)) = pause {
            free[window] = Some(*until_ms);
            continue;
        }
        let called = left.iter().position(|one| one.served_at[window] && one.arrives_ms <= at_ms);
        free[window] = match called.map(|index| left.remove(index)) {
            Some(visitor) => {
                if let Some(result) = visitor.result {
                    waits[result].push(at_ms - now_ms);
                }
                Some(at_ms + visitor.visit.rest_ms(run, 0))
            }
            None => left.iter().filter(|one| one.served_at[window]).map(|one| one.arrives_ms).min(),
        };
    }
}

fn median_minutes(waits_ms: &mut [i64]) -> Option<u32> {
    waits_ms.sort_unstable();
    u32::try_from((waits_ms.get(waits_ms.len() / 2)? + MINUTE_MS / 2) / MINUTE_MS).ok()
}

impl Queue {
    /// Returns the forecast at the context's time. It needs [`super::Subset::Forecast`].
    pub fn forecast(&self, context: &Context<'_>) -> Forecast<'_> {
        let Ok(at) = self.at(context) else { return Forecast::default() };
        let mut waiting = self.in_order();
        waiting.retain(|ticket| ticket.ticket.day == at.day);
        let pace = Pace::of(self.tickets().filter(|ticket| ticket.ticket.day == at.day), at.settings);
        let staffed: Vec<&Window> =
            context.directory.windows(&self.id).filter(|window| self.works(&window.number, at.day)).collect();
        let windows: Vec<_> = staffed.iter().map(|window| self.staffed(window, &pace, &at)).collect();
        let served_at = |lane: &Lane| -> Vec<bool> {
            staffed.iter().map(|window| self.calls_from(window, lane, at.day)).collect()
        };

        let mut visitors = Vec::new();
        for (index, ticket) in waiting.iter().take(VISITORS_MAX).enumerate() {
            visitors.push(Visitor {
                visit: Visit { key: ticket.sequence, mean_ms: pace.mean_ms(ticket.purpose, &ticket.service) },
                rank_ms: if ticket.at_head { i64::MIN } else { ticket.rank_ms },
                arrives_ms: at.now_ms,
                served_at: served_at(&order::lane(ticket)),
                result: Some(index),
            });
        }
        let mut expected: Vec<_> = self.bookings_of(at.day).collect();
        expected.retain(|one| {
            one.state == BookingState::Booked
                && one.lapses_ms >= at.now_ms
                && one.slot_ms < at.now_ms + BOOKINGS_AHEAD_MS
        });
        expected.sort_by_key(|one| one.slot_ms);
        for one in expected.into_iter().take(VISITORS_MAX) {
            let arrives_ms = one.slot_ms.max(at.now_ms);
            let key = (1 << 48) + one.booking.code.parse::<u64>().unwrap_or_default();
            visitors.push(Visitor {
                visit: Visit { key, mean_ms: pace.mean_ms(one.purpose, &one.service) },
                rank_ms: arrives_ms - at.settings.head_start_ms(at.settings.booking.weight),
                arrives_ms,
                served_at: served_at(&(String::new(), self.prefix(one.purpose, &one.service, at.day, &at))),
                result: None,
            });
        }
        visitors.sort_by_key(|visitor| visitor.rank_ms);
        if waiting.len() < VISITORS_MAX {
            // The newcomer is only imagined, so it takes none of a window's time.
            let newcomer = Visitor {
                visit: Visit { key: 0, mean_ms: 0 },
                rank_ms: at.now_ms,
                arrives_ms: at.now_ms,
                served_at: vec![true; staffed.len()],
                result: Some(waiting.len()),
            };
            visitors.insert(visitors.partition_point(|visitor| visitor.rank_ms <= at.now_ms), newcomer);
        }

        let mut waits = vec![Vec::new(); waiting.len() + 1];
        for run in 0..RUNS {
            play(run, at.now_ms, &windows, &visitors, &mut waits);
        }
        let mut minutes: Vec<_> = waits.iter_mut().map(|waits_ms| median_minutes(waits_ms)).collect();
        let newcomer_minutes = minutes.pop().flatten().filter(|_| self.open_now(&at).is_ok());
        Forecast { waiting: waiting.into_iter().zip(minutes).collect(), newcomer_minutes }
    }

    /// Returns how many tickets are ahead of a waiting one, counted as when it was issued.
    pub fn ahead_of(&self, ticket: &Ticket, context: &Context<'_>) -> u32 {
        self.at(context).map_or(0, |at| self.ahead(ticket, &at))
    }

    fn staffed<'a>(&'a self, window: &Window, pace: &Pace<'a>, at: &QueueContext<'_>) -> StaffedWindow {
        let visit = self.held_by(&window.number, at.day).and_then(|ticket| {
            let (TicketState::Called { called_ms, .. } | TicketState::InService { called_ms, .. }) =
                ticket.state
            else {
                return None;
            };
            let mean_ms = pace.mean_ms(ticket.purpose, &ticket.service);
            Some((Visit { key: ticket.sequence, mean_ms }, (at.now_ms - called_ms).max(0)))
        });
        let free_from_ms = match self.desk(&window.number).map(|desk| desk.state) {
            Some(WindowState::Break { until_ms }) => until_ms.max(at.now_ms),
            _ => at.now_ms,
        };
        let breaks = breaks_of(&at.settings.booking.capacity, &window.number, at.day, at.offset_minutes);
        StaffedWindow { visit, free_from_ms, breaks }
    }
}
