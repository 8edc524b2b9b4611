//! The pure core of the budget. It spaces background work evenly at a rate, and steers that rate by the latency of
//! interactive commands.
//!
//! A command that takes over 1.6 times the [`Reference`] is slow and lowers the rate; any other raises it slightly. The
//! factors balance when 0.7 % of the commands are slow, which keeps their p99 below twice the reference.

use super::{BudgetMetrics, reference::Reference};
use std::time::Duration;

/// The bounds of the rate, in units a second. The minimum keeps background work from starving.
const RATE_MIN: f64 = 50.0;
const RATE_MAX: f64 = 100_000.0;
/// While people work, the rate exceeds this only up to twice what is spent, so that a new backlog starts gently.
const RATE_START: f64 = 200.0;
/// The time over which spending is averaged, in seconds.
const AVERAGED_OVER: f64 = 0.25;
/// While less than this is spent, background work is not the cause of a slow command.
const QUIET_SPENDING: f64 = 0.5 * RATE_MIN;
/// The reference may rise only while less than this is spent.
const LOW_SPENDING: f64 = 1.2 * RATE_MIN;
/// The rate doubles at this interval once no interactive command has ended for [`IDLE_AFTER`].
const DOUBLING_SECONDS: f64 = 0.25;
const IDLE_AFTER: Duration = Duration::from_secs(1);
/// The growth of the rate for each command that is not slow. Rare commands count once for each [`GROWTH_INTERVAL`].
const GROWTH: f64 = 0.003;
const GROWTH_INTERVAL: Duration = Duration::from_millis(100);
/// A command that takes this many times the reference multiplies the rate by [`CUT`].
const SLOW: f64 = 1.6;
const CUT: f64 = 0.65;
/// The unused budget that is carried over, as a time. It absorbs the jitter of callers that pace themselves.
const CARRIED_OVER: Duration = Duration::from_millis(20);

/// All times are offsets from an arbitrary start.
#[derive(Debug)]
pub(super) struct Controller {
    rate: f64,
    /// The moving average of the units spent each second.
    spending: f64,
    /// The time up to which the budget has been spent.
    spent_until: Duration,
    updated: Duration,
    last_command: Option<Duration>,
    reference: Reference,
    pub metrics: BudgetMetrics,
}

impl Default for Controller {
    fn default() -> Self {
        Self {
            rate: RATE_MAX,
            spending: 0.0,
            spent_until: Duration::ZERO,
            updated: Duration::ZERO,
            last_command: None,
            reference: Reference::default(),
            metrics: BudgetMetrics::default(),
        }
    }
}

impl Controller {
    pub fn rate(&mut self, now: Duration) -> f64 {
        self.advance(now);
        self.rate
    }

    pub const fn reference(&self) -> Duration {
        self.reference.get()
    }

    pub fn reserve(&mut self, now: Duration, units: f64, within: Duration) -> Option<Duration> {
        self.advance(now);
        let start = self.spent_until.max(now.saturating_sub(CARRIED_OVER));
        let wait = start.saturating_sub(now);
        if wait > within {
            return None;
        }
        self.spent_until = start + Duration::from_secs_f64(units / self.rate);
        self.spending += units / AVERAGED_OVER;
        self.metrics.waited += wait;
        Some(wait)
    }

    pub fn observe(&mut self, began: Duration, now: Duration) {
        self.advance(now);
        let gap = self.last_command.replace(now).map_or(Duration::ZERO, |last| now.saturating_sub(last));
        let (latency, quiet) = (now.saturating_sub(began), self.spending < QUIET_SPENDING);
        self.reference.add(latency, if self.spending < LOW_SPENDING { gap } else { Duration::ZERO });
        if !quiet && !self.reference.is_measured() {
            // A node that becomes the leader during a backlog must first see commands beside little of it.
            self.rate = RATE_MIN;
        } else if quiet || latency <= self.reference().mul_f64(SLOW) {
            let steps = gap.min(IDLE_AFTER).div_duration_f64(GROWTH_INTERVAL).max(1.0);
            self.rate = (self.rate * (1.0 + GROWTH * steps)).min(RATE_START.max(2.0 * self.spending));
        } else {
            self.rate = self.rate.min(self.spending) * CUT;
        }
        self.rate = self.rate.clamp(RATE_MIN, RATE_MAX);
    }

    pub fn overloaded(&mut self, now: Duration) {
        self.advance(now);
        (self.rate, self.last_command) = (RATE_MIN, Some(now));
    }

    fn advance(&mut self, now: Duration) {
        if now <= self.updated {
            return;
        }
        self.spending *= (-(now - self.updated).as_secs_f64() / AVERAGED_OVER).exp();
        let idle_from = self.last_command.map_or(self.updated, |last| self.updated.max(last + IDLE_AFTER));
        if now > idle_from {
            self.rate =
                (self.rate * ((now - idle_from).as_secs_f64() / DOUBLING_SECONDS).exp2()).min(RATE_MAX);
        }
        self.updated = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// A host with 100 interactive commands a second, and a background job that takes all that it is given.
    #[derive(Default)]
    struct Host {
        controller: Controller,
        now: Duration,
    }

    impl Host {
        /// Runs for `seconds`, and returns the units admitted in the last one. `latency` gives a command's latency in
        /// milliseconds at a rate of background work.
        fn run(&mut self, seconds: u32, backlog: bool, latency: impl Fn(f64) -> Option<u32>) -> u32 {
            let mut admitted = 0;
            for tick in 0..seconds * 100 {
                self.now += 10 * MS;
                if tick % 100 == 0 {
                    admitted = 0;
                }
                while backlog && self.controller.reserve(self.now, 1.0, Duration::ZERO).is_some() {
                    admitted += 1;
                }
                if let Some(latency) = latency(self.controller.spending) {
                    self.controller.observe(self.now - latency.min(10) * MS, self.now);
                }
            }
            admitted
        }

        fn calibrated() -> Self {
            let mut host = Self::default();
            host.run(15, false, |_| Some(2));
            host
        }
    }

    #[test]
    fn background_work_is_not_limited_while_nobody_works() {
        assert!(Host::default().run(2, true, |_| None) > 90_000);
    }

    #[test]
    fn the_rate_settles_below_the_point_at_which_commands_slow_down() {
        for knee in [120.0, 1_000.0] {
            let admitted = Host::calibrated().run(60, true, |rate| Some(if rate > knee { 9 } else { 2 }));
            assert!((0.5 * knee..=knee).contains(&f64::from(admitted)), "{admitted} at a knee of {knee}");
        }
    }

    #[test]
    fn one_stall_does_not_raise_the_reference() {
        let mut host = Host::calibrated();
        host.run(1, false, |_| Some(10));
        assert_eq!(host.controller.reference(), 2 * MS);
    }

    #[test]
    fn a_backlog_after_a_burst_of_commands_still_yields() {
        let mut host = Host::calibrated();
        for command in 0..6_000 {
            let began = host.now + command * MS / 4;
            host.controller.observe(began, host.now + (100 + command) * MS);
        }
        host.now += 6_100 * MS;
        assert!(host.controller.reference() < 2 * MS + MS / 50);
        assert!(host.run(2, true, |_| Some(9)) < 70);
    }

    /// Returns the latency of a host on which commands slow down evenly with the rate, to twice their time at 300.
    fn gradual(rate: f64) -> Option<u32> {
        Some(2 + (rate / 150.0) as u32)
    }

    #[test]
    fn a_backlog_after_a_rush_of_clerks_still_yields() {
        let mut host = Host::calibrated();
        host.run(60, false, |_| Some(10));
        assert!((150..=300).contains(&host.run(60, true, gradual)));
    }

    #[test]
    fn a_leader_that_is_elected_during_a_backlog_yields_too() {
        assert!((150..=300).contains(&Host::default().run(60, true, gradual)));
    }

    #[test]
    fn a_long_backlog_does_not_raise_the_reference() {
        let mut host = Host::calibrated();
        host.run(3_600, true, gradual);
        assert_eq!(host.controller.reference(), 2 * MS);
    }

    #[test]
    fn a_new_backlog_starts_gently_while_people_work() {
        assert!(Host::calibrated().run(1, true, |_| Some(2)) < 300);
    }

    #[test]
    fn background_work_never_starves_and_recovers_when_people_stop() {
        let mut host = Host::calibrated();
        assert!((49..70).contains(&host.run(2, true, |_| Some(9))));
        assert!(host.run(5, true, |_| None) > 90_000);
    }

    #[test]
    fn a_host_that_has_become_slower_gets_a_new_reference() {
        assert!(Host::calibrated().run(1_000, true, |_| Some(9)) > 1_000);
    }

    #[test]
    fn overload_leaves_the_minimum_and_a_long_wait_is_refused_at_no_cost() {
        let (mut controller, now) = (Controller::default(), Duration::from_secs(10));
        controller.overloaded(now);
        assert_eq!(controller.reserve(now, 101.0, Duration::ZERO), Some(Duration::ZERO));
        assert_eq!(controller.reserve(now, 1.0, Duration::from_secs(1)), None);
        assert_eq!(controller.reserve(now, 1.0, Duration::from_secs(3)), Some(Duration::from_secs(2)));
    }
}
