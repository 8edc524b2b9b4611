//! The pure core of the budget. It spaces background work evenly at a rate, and steers that rate by the latency of
//! interactive commands.
//!
//! The reference is the p99 of the commands that ran beside little background work, so no host needs tuning. A command
//! that takes over 1.6 times the reference is slow and lowers the rate; any other raises it slightly. The factors balance
//! when 0.7 % of the commands are slow, which keeps their p99 below twice the reference.

use super::BudgetMetrics;
use std::{collections::VecDeque, time::Duration};

/// The bounds of the rate, in units a second. The minimum keeps background work from starving.
const RATE_MIN: f64 = 50.0;
const RATE_MAX: f64 = 100_000.0;
/// While people work, the rate exceeds this only up to twice what is spent, so that a new backlog starts gently.
const RATE_START: f64 = 200.0;
/// The time over which spending is averaged, in seconds.
const AVERAGED_OVER: f64 = 0.25;
/// All commands count towards the reference while less than this is spent.
const QUIET_SPENDING: f64 = 0.5 * RATE_MIN;
/// While about the minimum is spent, one command in [`LOW_SAMPLING`] counts, so that a reference that has become too low
/// corrects itself slowly.
const LOW_SPENDING: f64 = 1.2 * RATE_MIN;
const LOW_SAMPLING: u64 = 8;
/// The rate doubles at this interval once no interactive command has ended for [`IDLE_AFTER`].
const DOUBLING_SECONDS: f64 = 0.25;
const IDLE_AFTER: Duration = Duration::from_secs(1);
/// The growth of the rate for each command that is not slow. Rare commands count once for each [`GROWTH_INTERVAL`].
const GROWTH: f64 = 0.003;
const GROWTH_INTERVAL: Duration = Duration::from_millis(100);
/// A command that takes this many times the reference multiplies the rate by [`CUT`].
const SLOW: f64 = 1.6;
const CUT: f64 = 0.65;
/// The reference is the median of the p99s of the last blocks of commands, so one stall of the disk does not set it.
const BLOCK: usize = 200;
const BLOCKS: usize = 7;
/// The number of concurrent commands that count towards the reference. One burst would otherwise fill all blocks with
/// its queueing times, and a backlog that follows would not be slowed down.
const CONCURRENT_SAMPLES_MAX: u32 = 8;
/// The reference until enough commands have been measured, and its minimum.
const REFERENCE_START: Duration = Duration::from_millis(25);
const REFERENCE_MIN: Duration = Duration::from_micros(1_500);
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
    commands: u64,
    reference: Duration,
    /// The latencies of the incomplete block, and the p99s of the last complete ones.
    block: Vec<Duration>,
    p99s: VecDeque<Duration>,
    /// The end of a sampled command, and the number of sampled commands that were running then.
    concurrent: (Duration, u32),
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
            commands: 0,
            reference: REFERENCE_START,
            block: Vec::new(),
            p99s: VecDeque::new(),
            concurrent: (Duration::ZERO, 0),
            metrics: BudgetMetrics::default(),
        }
    }
}

impl Controller {
    pub fn rate(&mut self, now: Duration) -> f64 {
        self.advance(now);
        self.rate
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
        self.commands += 1;
        if quiet || (self.spending < LOW_SPENDING && self.commands.is_multiple_of(LOW_SAMPLING)) {
            self.add_sample(began, latency);
        }
        if quiet || latency <= self.reference.mul_f64(SLOW) {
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

    fn add_sample(&mut self, began: Duration, latency: Duration) {
        match &mut self.concurrent {
            (at, _) if began >= *at => self.concurrent = (began + latency, 1),
            (_, CONCURRENT_SAMPLES_MAX) => return,
            (_, count) => *count += 1,
        }
        self.block.push(latency);
        if self.block.len() < BLOCK {
            return;
        }
        if self.p99s.len() == BLOCKS {
            self.p99s.pop_front();
        }
        self.p99s.push_back(*self.block.select_nth_unstable(BLOCK * 99 / 100).1);
        self.block.clear();
        let mut p99s = Vec::from(self.p99s.clone());
        self.reference = REFERENCE_MIN.max(*p99s.select_nth_unstable((self.p99s.len() - 1) / 2).1);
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
        host.run(2, false, |_| Some(2));
        assert_eq!(host.controller.reference, 2 * MS);
    }

    #[test]
    fn a_backlog_after_a_burst_of_commands_still_yields() {
        let mut host = Host::calibrated();
        for command in 0..6_000 {
            let began = host.now + command * MS / 4;
            host.controller.observe(began, host.now + (100 + command) * MS);
        }
        host.now += 6_100 * MS;
        assert_eq!(host.controller.reference, 2 * MS);
        assert!(host.run(2, true, |_| Some(9)) < 70);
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
        assert!(Host::calibrated().run(120, true, |_| Some(9)) > 1_000);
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
