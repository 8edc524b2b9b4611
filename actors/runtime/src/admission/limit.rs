//! Steers the number of calls that a [`Gate`](super::Gate) lets run at once.
//!
//! More calls in flight give larger batches, until the host is saturated. Beyond that they only queue up behind each other. So
//! the limit falls while the delay is noticeable and over twice that of an unloaded host, and rises otherwise.

use super::Settings;
use okno_storage::mutants::{self, Mutant};
use std::time::Duration;

/// The time over which one reading is taken.
pub const WINDOW: Duration = Duration::from_millis(100);
/// The unloaded delay that learning starts from.
const LEARNING_FROM: Duration = Duration::from_millis(10);
/// A cut is proportional to the excess of the delay, within these factors.
const CUT: (f64, f64) = (0.7, 0.9);
/// The growth in one window: careful within [`CAREFUL_FOR`] of a cut, and otherwise quick, so that a burst gets in.
const GROWTH_CAREFUL: f64 = 1.1;
const GROWTH_QUICK: f64 = 2.0;
const CAREFUL_FOR: Duration = Duration::from_secs(1);
/// Under load, the unloaded delay is forgotten by this factor in each window, which halves it in about 35 s. If a disk was slow
/// only for a while, the limit thus comes down again. If it still is, the delay is measured anew at the minimum.
const FORGETTING: f64 = 0.998;
/// The unloaded delay grows by at most this factor in a window, so that one stall does not count as a slow disk.
const LEARNING: f64 = 1.25;

/// The state of the courier, which delivers the messages that admitted commands cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Downstream {
    Clear,
    /// It has a backlog, which shrinks.
    Draining,
    /// It gets more than it can do.
    Swamped,
}

/// What one window has shown.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading {
    pub delay: Duration,
    pub downstream: Downstream,
}

/// All times are offsets from an arbitrary start.
#[derive(Debug)]
pub(super) struct Limit {
    settings: Settings,
    value: f64,
    /// The most calls that were in flight during this window.
    peak: usize,
    /// The delay with few calls in flight.
    unloaded: Duration,
    window_began: Duration,
    cut_at: Option<Duration>,
    /// The latency of the quickest command of this window.
    quickest: Duration,
    /// The courier's backlog at the end of the last window.
    backlog: usize,
}

impl Limit {
    pub fn new(settings: Settings) -> Self {
        Self {
            settings,
            value: settings.start as f64,
            peak: 0,
            unloaded: Duration::ZERO,
            window_began: Duration::ZERO,
            cut_at: None,
            quickest: Duration::MAX,
            backlog: 0,
        }
    }

    pub const fn get(&self) -> usize {
        self.value as usize
    }

    pub fn note_in_flight(&mut self, calls: usize) {
        self.peak = self.peak.max(calls);
    }

    /// Records a committed command, and returns a reading if that ends a window. Only a window's quickest command counts,
    /// because a queue delays every command, and a cold entity or a large commit only some.
    pub fn on_command(&mut self, began: Duration, now: Duration, backlog: usize) -> Option<Reading> {
        // It says nothing about the present limit.
        if self.cut_at.is_some_and(|cut_at| began < cut_at) {
            return None;
        }
        self.quickest = self.quickest.min(now.saturating_sub(began));
        if now < self.window_began + WINDOW {
            return None;
        }
        let downstream = match (std::mem::replace(&mut self.backlog, backlog), backlog) {
            (_, 0) => Downstream::Clear,
            (before, _) if backlog > before => Downstream::Swamped,
            _ => Downstream::Draining,
        };
        Some(Reading { delay: std::mem::replace(&mut self.quickest, Duration::MAX), downstream })
    }

    /// Ends a window. A delay up to `tolerated` does not cut the limit.
    pub fn steer(&mut self, Reading { delay, downstream }: Reading, tolerated: Duration, now: Duration) {
        let Settings { least, start, most, .. } = self.settings;
        let elapsed = now.saturating_sub(std::mem::replace(&mut self.window_began, now));
        // A window lasts at least as long as one call.
        let windows = elapsed.div_duration_f64(WINDOW.max(delay));
        let peak = std::mem::take(&mut self.peak);
        // If the delay stays at the minimum, its cause is not the number of calls, but a slow disk or host.
        let is_light = (peak <= least || self.get() <= least) && downstream == Downstream::Clear;
        let remembered = match is_light {
            true => self.unloaded.max(LEARNING_FROM).mul_f64(LEARNING),
            false => self.unloaded.mul_f64(FORGETTING.powf(windows)),
        };
        self.unloaded = delay.min(remembered);
        let allowed = tolerated.max(2 * self.unloaded);
        let is_over = delay > allowed || downstream == Downstream::Swamped;
        // A limit that rose now would end the learning halfway, and soon fall back to the minimum.
        let is_learning = self.get() <= least && is_light && delay > tolerated.max(self.unloaded);
        if is_over && peak > least && !mutants::is(Mutant::NeverCutLimit) {
            let factor = allowed.div_duration_f64(delay).clamp(CUT.0, CUT.1);
            self.value = (self.value.min(peak as f64) * factor).max(least as f64);
            self.cut_at = Some(now);
        } else if !is_learning && (downstream != Downstream::Draining || peak <= least) {
            let is_careful = self.cut_at.is_some_and(|cut_at| now < cut_at + CAREFUL_FOR);
            let growth = if is_careful { GROWTH_CAREFUL } else { GROWTH_QUICK };
            // A limit that is not used must not grow, or the next flood would find none.
            let useful = start.max(2 * peak).min(most) as f64;
            let grown =
                if peak <= least { self.value * growth.powf(windows.max(1.0)) } else { self.value * growth };
            self.value = grown.max(self.value + 1.0).min(useful);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// A leader with more calls than it admits.
    struct Flooded {
        limit: Limit,
        now: Duration,
    }

    impl Flooded {
        fn new() -> Self {
            Self { limit: Limit::new(Settings::LEADER), now: Duration::ZERO }
        }

        /// Runs for `seconds` with a sync of `sync_ms` and 0.25 ms for each call. Returns the least and the greatest limit of
        /// the later half.
        fn run(&mut self, seconds: u64, sync_ms: u32, backlog: impl Fn(u128) -> usize) -> (usize, usize) {
            let (span, began, mut seen) = (Duration::from_secs(seconds), self.now, Vec::new());
            while self.now < began + span {
                let (calls, submitted) = (self.limit.get(), self.now);
                self.limit.note_in_flight(calls);
                self.now += sync_ms * MS + calls as u32 * MS / 4;
                if let Some(reading) =
                    self.limit.on_command(submitted, self.now, backlog(self.now.as_millis()))
                {
                    self.limit.steer(reading, 20 * MS, self.now);
                }
                seen.extend((self.now > began + span / 2).then_some(calls));
            }
            (*seen.iter().min().unwrap(), *seen.iter().max().unwrap())
        }
    }

    #[test]
    fn the_limit_settles_where_the_delay_begins_to_be_felt() {
        let (least, most) = Flooded::new().run(2, 2, |_| 0);
        assert!(least >= 60 && most <= 80, "{least} to {most}");
    }

    #[test]
    fn a_disk_that_has_become_slow_is_not_overload_and_is_forgotten_afterwards() {
        let mut leader = Flooded::new();
        leader.run(2, 2, |_| 0);
        let (least, _) = leader.run(16, 100, |_| 0);
        assert!(least >= 250, "only {least} calls share a sync");
        let (_, most) = leader.run(240, 2, |_| 0);
        assert!(most <= 80, "{most}");
    }

    #[test]
    fn a_growing_backlog_of_messages_cuts_it_and_a_shrinking_one_holds_it() {
        let mut leader = Flooded::new();
        assert_eq!(leader.run(6, 2, |now_ms| now_ms as usize), (16, 17));
        assert!(leader.run(2, 2, |now_ms| 9_000 - now_ms as usize).1 <= 18);
        assert!(leader.run(2, 2, |_| 0).0 >= 60);
    }
}
