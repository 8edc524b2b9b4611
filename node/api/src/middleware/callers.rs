//! Counts each caller's recent calls, so that `oknoctl top` and the log can name a runaway one. Metrics cannot, because
//! their labels never identify anybody.

use okno_infra::rate_limit::LogLimiter;
use okno_proto::v1::BusyCaller;
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

/// The counts cover the current period and the one before it.
const PERIOD: Duration = Duration::from_secs(3);
/// The number of callers that one period counts. A caller that comes after them is counted in the next.
const CALLERS_MAX: usize = 16_384;
const LISTED_MAX: usize = 10;

#[derive(Debug, Default, Clone, Copy)]
struct Counts {
    calls: u64,
    turned_away: u64,
}

struct Period {
    began: Instant,
    counts: HashMap<Arc<str>, Counts>,
}

impl Period {
    fn new(began: Instant) -> Self {
        Self { began, counts: HashMap::new() }
    }
}

pub struct Callers {
    /// The previous period and the current one.
    periods: Mutex<[Period; 2]>,
    logged: LogLimiter,
}

impl Default for Callers {
    fn default() -> Self {
        let now = Instant::now();
        Self { periods: Mutex::new([Period::new(now), Period::new(now)]), logged: LogLimiter::default() }
    }
}

fn advance(periods: &mut [Period; 2], now: Instant) {
    let age = now.saturating_duration_since(periods[1].began);
    if age >= PERIOD {
        let ended = std::mem::replace(&mut periods[1], Period::new(now));
        periods[0] = if age < 2 * PERIOD { ended } else { Period::new(now - PERIOD) };
    }
}

impl Callers {
    pub(super) fn count(&self, caller: &Arc<str>, is_turned_away: bool, now: Instant) {
        let mut periods = self.periods.lock();
        advance(&mut periods, now);
        let current = &mut periods[1].counts;
        if current.len() >= CALLERS_MAX && !current.contains_key(caller) {
            return;
        }
        let counts = current.entry(caller.clone()).or_default();
        counts.calls += 1;
        counts.turned_away += u64::from(is_turned_away);
        let is_first = is_turned_away && counts.turned_away == 1;
        drop(periods);
        if is_first && self.logged.due(caller.to_string(), now).is_some() {
            tracing::warn!(target: "okno::request", %caller, "a caller's calls are turned away at a limit");
        }
    }

    /// Returns the callers with the most calls, the busiest first.
    pub fn busiest(&self, now: Instant) -> Vec<BusyCaller> {
        let mut periods = self.periods.lock();
        advance(&mut periods, now);
        let seconds = now.saturating_duration_since(periods[0].began).as_secs_f64().max(1.0);
        let mut sums = periods[0].counts.clone();
        for (caller, counts) in &periods[1].counts {
            let sum = sums.entry(caller.clone()).or_default();
            (sum.calls, sum.turned_away) = (sum.calls + counts.calls, sum.turned_away + counts.turned_away);
        }
        drop(periods);
        let mut sums = Vec::from_iter(sums);
        sums.sort_unstable_by(|a, b| b.1.calls.cmp(&a.1.calls).then_with(|| a.0.cmp(&b.0)));
        let listed = sums.into_iter().take(LISTED_MAX).map(|(caller, counts)| BusyCaller {
            caller: caller.to_string(),
            calls_per_second: counts.calls as f64 / seconds,
            turned_away_per_second: counts.turned_away as f64 / seconds,
        });
        listed.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_busiest_caller_comes_first_and_is_forgotten_after_it_has_stopped() {
        let (callers, began) = (Callers::default(), Instant::now());
        let at = |ms| began + Duration::from_millis(ms);
        for ms in 0..10_000 {
            let caller = if ms % 100 == 0 { "operator/anna" } else { "portal/region" };
            callers.count(&caller.into(), ms % 2 == 1, at(ms));
        }
        let rates = |one: &BusyCaller| [one.calls_per_second, one.turned_away_per_second].map(f64::round);
        let busiest = callers.busiest(at(10_000));
        let listed = Vec::from_iter(busiest.iter().map(|one| (one.caller.as_str(), rates(one))));
        assert_eq!(listed, [("portal/region", [990.0, 500.0]), ("operator/anna", [10.0, 0.0])]);
        assert_eq!(callers.busiest(at(17_000)), []);
    }
}
