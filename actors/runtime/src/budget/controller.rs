//! The pure core of the budget. It admits background work in batches at a rate, and steers that rate by the latency of
//! interactive commands.
//!
//! A command is slow if a person could feel its delay, and it takes over 1.6 times the [`Reference`]. Commands that
//! are slow at the same time count as one delay, which cuts the rate; every other command raises it slightly. The two
//! balance at 375 units a second when one command in a hundred meets a delay.

use super::{BudgetMetrics, reference::Reference};
use std::time::Duration;

/// The bounds of the rate, in units a second. The minimum keeps background work from starving.
const RATE_MIN: f64 = 50.0;
const RATE_MAX: f64 = 100_000.0;
/// While people work, the rate exceeds this only up to [`HEADROOM`] times what is spent, so that a new backlog starts
/// gently and a cut takes effect.
const RATE_START: f64 = 600.0;
const HEADROOM: f64 = 1.5;
/// The time over which spending is averaged, in seconds.
const AVERAGED_OVER: f64 = 0.25;
/// While less than this is spent, background work is not the cause of a slow command.
const QUIET_SPENDING: f64 = 0.5 * RATE_MIN;
/// The reference may rise only while less than this is spent.
const LOW_SPENDING: f64 = 1.2 * RATE_MIN;
/// The rate doubles at this interval once no interactive command has ended for [`IDLE_AFTER`].
const DOUBLING_SECONDS: f64 = 0.25;
const IDLE_AFTER: Duration = Duration::from_secs(1);
/// The units a second that each prompt command adds to the rate.
const GROWTH: f64 = 0.3;
/// The units a second that a command also adds while no background work runs, up to [`RATE_START`].
const RECOVERY: f64 = 5.0;
/// A slow command takes longer than [`FELT`], and [`SLOW`] times the reference. The network and the client need the
/// rest of the 25 ms within which a clerk's command should end.
const FELT: Duration = Duration::from_millis(20);
const SLOW: f64 = 1.6;
/// A delay multiplies the rate by [`CUT`], or by [`DEEP_CUT`] if no command has been prompt for [`LASTING`] since an
/// earlier one.
const CUT: f64 = 0.92;
const DEEP_CUT: f64 = 0.5;
const LASTING: Duration = Duration::from_millis(250);
/// The work of this much time is admitted at once, so that its commits share an fsync.
const BATCH_MS: u64 = 20;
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
    /// The end of the last delay.
    delayed_until: Duration,
    /// The end of the first delay since the last prompt command or deep cut.
    slow_since: Option<Duration>,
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
            delayed_until: Duration::ZERO,
            slow_since: None,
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
        let batch = Duration::from_millis(start.as_millis() as u64 / BATCH_MS * BATCH_MS);
        let wait = batch.saturating_sub(now);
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
        // A node that becomes the leader during a backlog has no reference yet.
        let usual = if self.reference.is_measured() { self.reference() } else { Duration::ZERO };
        self.rate = self.rate.min(RATE_START.max(HEADROOM * self.spending));
        if quiet {
            // The cuts of an earlier backlog do not hold back the next one.
            self.rate = self.rate.max(RATE_START.min(self.rate + RECOVERY));
        }
        if quiet || latency <= FELT.max(usual.mul_f64(SLOW)) {
            (self.rate, self.slow_since) = (self.rate + GROWTH, None);
        } else if began >= self.delayed_until {
            let lasts = now - *self.slow_since.get_or_insert(now) >= LASTING;
            if lasts {
                self.slow_since = Some(now);
            }
            self.rate *= if lasts { DEEP_CUT } else { CUT };
            self.delayed_until = now;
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
    use std::collections::BTreeSet;

    const MS: Duration = Duration::from_millis(1);

    /// A host with 100 interactive commands a second, and a background job that takes all that it is given.
    #[derive(Default)]
    struct Host {
        controller: Controller,
        now: Duration,
        /// The commands that have not ended, as (end, start).
        running: Vec<(Duration, Duration)>,
        /// The latencies of the last run.
        latencies: Vec<Duration>,
    }

    impl Host {
        /// Runs for `seconds`, and returns the units admitted in each second of the later half. `latency` gives a
        /// command's latency in milliseconds from its number and the rate of background work.
        fn run(&mut self, seconds: u32, backlog: bool, latency: impl Fn(u32, f64) -> Option<u32>) -> u32 {
            let mut admitted = 0;
            self.latencies.clear();
            for tick in 0..seconds * 100 {
                self.now += 10 * MS;
                self.running.sort();
                let ended = self.running.partition_point(|(end, _)| *end <= self.now);
                for (end, began) in self.running.drain(..ended) {
                    self.controller.observe(began, end);
                    self.latencies.push(end - began);
                }
                while backlog && self.controller.reserve(self.now, 1.0, Duration::ZERO).is_some() {
                    admitted += u32::from(tick >= seconds * 50);
                }
                let latency = latency(tick, self.controller.spending);
                self.running.extend(latency.map(|latency| (self.now + latency * MS, self.now)));
            }
            admitted * 2 / seconds
        }

        fn calibrated() -> Self {
            let mut host = Self::default();
            host.run(15, false, |_, _| Some(2));
            host
        }

        fn share_over(&self, millis: u32) -> f64 {
            self.latencies.iter().filter(|latency| **latency > millis * MS).count() as f64
                / self.latencies.len() as f64
        }
    }

    /// Returns the latency of a host on which commands slow down evenly with the rate, to 20 ms at 900.
    fn gradual(_: u32, rate: f64) -> Option<u32> {
        Some(2 + (rate / 50.0) as u32)
    }

    #[test]
    fn background_work_is_not_limited_while_nobody_works() {
        assert!(Host::default().run(2, true, |_, _| None) > 90_000);
    }

    #[test]
    fn the_rate_settles_below_the_point_at_which_commands_slow_down() {
        for knee in [400.0, 1_000.0] {
            let (mut host, latency) = (Host::calibrated(), |_, rate| Some(if rate > knee { 30 } else { 2 }));
            host.run(30, true, latency);
            let admitted = host.run(60, true, latency);
            assert!((0.5 * knee..=knee).contains(&f64::from(admitted)), "{admitted} at a knee of {knee}");
            assert!(host.share_over(25) < 0.03, "{} at a knee of {knee}", host.share_over(25));
        }
    }

    #[test]
    fn a_delay_that_nobody_feels_does_not_hold_work_back() {
        assert!(
            Host::calibrated().run(60, true, |tick, _| Some(if tick % 10 == 0 { 15 } else { 2 })) > 1_000
        );
    }

    #[test]
    fn a_noisy_disk_leaves_two_hundred_answers_a_second() {
        // The disk stalls for 30 to 300 ms, at irregular times about two seconds apart, whatever the rate is.
        let noisy = |tick: u32, _| {
            let random = (tick / 200).wrapping_mul(0x9E37_79B9) >> 16;
            let (from, ticks) = (random % 160, 3 + random % 28);
            Some(2 + 10 * (tick % 200).checked_sub(from).map_or(0, |past| ticks.saturating_sub(past)))
        };
        let admitted = Host::calibrated().run(600, true, noisy);
        assert!(f64::from(admitted) > 200.0 * super::super::priority::INBOUND_MESSAGE, "{admitted}");
    }

    #[test]
    fn work_is_admitted_in_batches() {
        let mut host = Host::calibrated();
        let waits: BTreeSet<_> =
            (0..300).map(|_| host.controller.reserve(host.now, 1.0, Duration::MAX)).collect();
        assert!((20..=30).contains(&waits.len()), "{waits:?}");
    }

    #[test]
    fn one_stall_does_not_raise_the_reference() {
        let mut host = Host::calibrated();
        host.run(1, false, |_, _| Some(10));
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
        assert!(host.run(2, true, |_, _| Some(30)) < 70);
    }

    #[test]
    fn a_backlog_after_a_rush_of_clerks_still_yields() {
        let mut host = Host::calibrated();
        host.run(60, false, |_, _| Some(50));
        assert!((450..=950).contains(&host.run(60, true, gradual)));
    }

    #[test]
    fn a_leader_that_is_elected_during_a_backlog_yields_too() {
        let mut host = Host::default();
        host.run(5, true, |_, rate| Some(if rate > 900.0 { 100 } else { 2 }));
        assert!((450..=950).contains(&host.run(60, true, gradual)));
    }

    #[test]
    fn a_long_backlog_does_not_raise_the_reference() {
        let mut host = Host::calibrated();
        host.run(3_600, true, gradual);
        assert_eq!(host.controller.reference(), 2 * MS);
    }

    #[test]
    fn a_new_backlog_starts_gently_while_people_work() {
        assert!(Host::calibrated().run(1, true, |_, _| Some(2)) < 700);
    }

    #[test]
    fn background_work_never_starves_and_recovers_when_people_stop() {
        for latency in [30, 500] {
            let mut host = Host::calibrated();
            assert!((49..70).contains(&host.run(6, true, |_, _| Some(latency))));
            assert!(host.run(10, true, |_, _| None) > 90_000);
        }
    }

    #[test]
    fn a_host_that_has_become_slower_gets_a_new_reference() {
        assert!(Host::calibrated().run(2_400, true, |_, _| Some(24)) > 1_000);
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
