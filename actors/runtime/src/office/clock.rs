//! The time of an office server. It is counted from the last contact with the cluster on the host's uptime, so
//! setting the host's clock does not change it.
//!
//! The count survives a restart of the program, but not one of the host. After that, only the host's clock can say
//! how long the host was off, and the time is a guess until the cluster confirms it.

use super::Now;
use okno_domain::{office_sync::OFFLINE_MAX_MS, time::MINUTE_MS};
use serde::{Deserialize, Serialize};

/// Clocks that differ by less than this count as equal, because the difference includes a response's transit time.
pub(super) const SAME_TIME_MS: i64 = 2_000;
/// A larger change of the host's clock against its uptime means that the clock was set.
const JUMP_MS: i64 = MINUTE_MS;
/// The error from which people are told.
const ERROR_MAX_MS: i64 = 5 * MINUTE_MS;

/// What people must know about an office server's time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClockFault {
    /// The host's clock is wrong, and the server does not follow it.
    Ignored,
    /// The host has restarted, and the time comes from its clock alone.
    Unconfirmed,
    /// The host has restarted with a clock that cannot be trusted, so the time is probably wrong.
    Lost,
}

/// The effect of a reading of the host's clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    None,
    /// The clock was set, and the server ignores that.
    Jumped,
    /// The clock was set, and the server has replaced its guess with it.
    Corrected,
}

/// The state of a time that the cluster has not confirmed since the host started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Guess {
    /// The last time that was certain.
    floor_ms: i64,
    /// The sequence of the first journal entry after that time.
    first_entry: u64,
    lost: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct Clock {
    boot: u128,
    /// The time at which the host's uptime was 0.
    booted_ms: i64,
    /// The time at the last reading.
    seen_ms: i64,
    /// How far the host's clock was ahead at the last reading, and at the last contact.
    error_ms: i64,
    confirmed_error_ms: i64,
    guess: Option<Guess>,
    /// The first and the last of the journal entries whose dates a person must check.
    doubted: Option<(u64, u64)>,
}

impl Clock {
    /// Returns the clock of a store that an earlier release wrote. `offset_ms` is the cluster's time minus the host's.
    pub fn of_earlier_release(offset_ms: i64) -> Self {
        Self { error_ms: -offset_ms, confirmed_error_ms: -offset_ms, ..Self::default() }
    }

    /// Continues after a start of the program. `last_ms` is the latest time in the store, and `written` is the sequence
    /// of the last journal entry.
    pub fn resume(&mut self, now: Now, last_ms: i64, written: u64) -> Change {
        if now.boot != 0 && now.boot == self.boot {
            return self.observe(now, written);
        }
        let last_ms = last_ms.max(self.seen_ms);
        let guess = self.guess.unwrap_or(Guess { floor_ms: last_ms, first_entry: written + 1, lost: false });
        // A clock that was wrong may be as wrong as before, or it may have been corrected while the host was off.
        let was_wrong = self.error_ms.abs() > ERROR_MAX_MS;
        let readings =
            if was_wrong { vec![now.wall_ms - self.error_ms, now.wall_ms] } else { vec![now.wall_ms] };
        let possible: Vec<i64> = readings.into_iter().filter(|ms| *ms >= guess.floor_ms - JUMP_MS).collect();
        // Of two dates, the earlier one cannot delay a deadline.
        let time_ms = possible.iter().min().map_or(last_ms, |ms| guess.floor_ms.max(*ms));
        let goes_back = time_ms < last_ms - ERROR_MAX_MS;
        if goes_back {
            self.doubt(guess.first_entry, written);
        }
        // A time that was lost stays so, unless the host's clock itself is believed now.
        let lost = possible.len() != 1 || (guess.lost && (time_ms - now.wall_ms).abs() > JUMP_MS);
        (self.boot, self.guess) = (now.boot, Some(Guess { lost, ..guess }));
        self.set(now, time_ms);
        Change::Corrected
    }

    /// Returns the time in Unix milliseconds.
    pub fn time(&self, now: Now) -> i64 {
        let counted_ms = self.booted_ms + now.uptime_ms;
        if (now.wall_ms - counted_ms).abs() < SAME_TIME_MS { now.wall_ms } else { counted_ms }
    }

    fn set(&mut self, now: Now, time_ms: i64) {
        (self.booted_ms, self.seen_ms, self.error_ms) =
            (time_ms - now.uptime_ms, time_ms, now.wall_ms - time_ms);
    }

    /// Compares the host's clock with the count. A guess is given up for a newly set clock if the guess was lost, or if
    /// the clock was set back to a time that is still possible.
    pub fn observe(&mut self, now: Now, written: u64) -> Change {
        let (time_ms, before_ms) = (self.time(now), self.error_ms);
        (self.seen_ms, self.error_ms) = (time_ms, now.wall_ms - time_ms);
        if (self.error_ms - before_ms).abs() <= JUMP_MS {
            return Change::None;
        }
        let possible = |guess: &Guess| (0..=OFFLINE_MAX_MS).contains(&(now.wall_ms - guess.floor_ms));
        let believed = |guess: &Guess| possible(guess) && (guess.lost || self.error_ms < -JUMP_MS);
        let Some(guess) = self.guess.filter(believed) else { return Change::Jumped };
        self.doubt(guess.first_entry, written);
        self.guess = Some(Guess { lost: false, ..guess });
        self.set(now, now.wall_ms);
        Change::Corrected
    }

    /// Adopts the cluster's time. If a guess was wrong, everything that was dated by it is doubted.
    pub fn confirm(&mut self, now: Now, cluster_ms: i64, written: u64) {
        if let Some(guess) = self.guess.take()
            && (self.time(now) - cluster_ms).abs() > ERROR_MAX_MS
        {
            self.doubt(guess.first_entry, written);
        }
        self.boot = now.boot;
        self.set(now, cluster_ms);
        self.confirmed_error_ms = self.error_ms;
    }

    /// Notes a new journal entry. It is doubted if the time is lost, or if the host's clock has jumped since the last
    /// contact. The count is right then, unless the host is a virtual machine that was paused.
    pub fn record(&mut self, sequence: u64) {
        let jumped = self.error_ms.abs().min((self.error_ms - self.confirmed_error_ms).abs()) > ERROR_MAX_MS;
        if jumped || self.guess.is_some_and(|guess| guess.lost) {
            self.doubt(sequence, sequence);
        }
    }

    fn doubt(&mut self, first: u64, last: u64) {
        if first <= last {
            self.doubted =
                Some(self.doubted.map_or((first, last), |(from, to)| (from.min(first), to.max(last))));
        }
    }

    /// Forgets the doubts if the cluster has all their entries.
    pub fn synced(&mut self, sequence: u64) {
        self.doubted.take_if(|(_, last)| *last <= sequence);
    }

    pub const fn doubted(&self) -> Option<(u64, u64)> {
        self.doubted
    }

    pub fn fault(&self) -> Option<ClockFault> {
        match self.guess {
            Some(guess) if guess.lost => Some(ClockFault::Lost),
            _ if self.error_ms.abs() > ERROR_MAX_MS => Some(ClockFault::Ignored),
            guess => guess.map(|_| ClockFault::Unconfirmed),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::time::{DAY_MS, HOUR_MS};

    /// A host whose clock can be wrong, with a server that last heard the cluster an hour ago.
    struct Host {
        clock: Clock,
        true_ms: i64,
        error_ms: i64,
        booted_ms: i64,
        written: u64,
    }

    impl Host {
        fn new() -> Self {
            let true_ms = 1_798_000_000_000;
            let mut host =
                Self { clock: Clock::default(), true_ms, error_ms: 0, booted_ms: true_ms, written: 0 };
            host.clock.resume(host.now(), 0, 0);
            host.connect();
            host.true_ms += HOUR_MS;
            assert_eq!(host.accept(), (0, None));
            host
        }

        fn now(&self) -> Now {
            let (wall_ms, uptime_ms) = (self.true_ms + self.error_ms, self.true_ms - self.booted_ms);
            Now { wall_ms, monotonic_ms: 0, uptime_ms, boot: self.booted_ms.unsigned_abs().into() }
        }

        fn connect(&mut self) {
            self.clock.confirm(self.now(), self.true_ms, self.written);
        }

        /// Writes an entry. Returns the error of its time, and what people are told.
        fn accept(&mut self) -> (i64, Option<ClockFault>) {
            self.clock.observe(self.now(), self.written);
            self.written += 1;
            self.clock.record(self.written);
            (self.clock.time(self.now()) - self.true_ms, self.clock.fault())
        }

        /// Switches the host off for a night. Its clock then has this error.
        fn reboot(&mut self, error_ms: i64) {
            self.true_ms += 12 * HOUR_MS;
            (self.booted_ms, self.error_ms) = (self.true_ms, error_ms);
            self.clock.resume(self.now(), 0, self.written);
        }
    }

    #[test]
    fn a_jump_in_either_direction_changes_no_date_even_if_the_program_restarts() {
        for jump_ms in [3 * DAY_MS, 365 * DAY_MS, -HOUR_MS, -3_650 * DAY_MS] {
            let mut host = Host::new();
            host.error_ms = jump_ms;
            assert_eq!(host.accept(), (0, Some(ClockFault::Ignored)));
            host.true_ms += DAY_MS;
            host.clock.resume(host.now(), 0, host.written);
            assert_eq!(host.accept(), (0, Some(ClockFault::Ignored)));
            host.error_ms = 0;
            assert_eq!(host.accept(), (0, None));
            host.connect();
            assert_eq!(host.clock.doubted(), Some((2, 3)));
            host.clock.synced(2);
            assert!(host.clock.doubted().is_some());
            host.clock.synced(3);
            assert_eq!(host.clock.doubted(), None);
        }
    }

    #[test]
    fn an_error_that_the_cluster_has_measured_casts_no_doubt() {
        let mut host = Host::new();
        host.error_ms = 7 * HOUR_MS;
        host.connect();
        assert_eq!((host.accept(), host.clock.doubted()), ((0, Some(ClockFault::Ignored)), None));
    }

    #[test]
    fn a_right_clock_is_believed_after_a_reboot_and_a_later_jump_ahead_is_not() {
        let mut host = Host::new();
        host.reboot(0);
        assert_eq!(host.accept(), (0, Some(ClockFault::Unconfirmed)));
        host.error_ms = 3 * DAY_MS;
        assert_eq!(host.accept(), (0, Some(ClockFault::Ignored)));
        host.error_ms = 0;
        host.connect();
        assert_eq!((host.clock.fault(), host.clock.doubted()), (None, Some((3, 3))));
    }

    #[test]
    fn a_clock_that_was_reset_loses_the_time_until_it_is_set() {
        let mut host = Host::new();
        host.reboot(-3_650 * DAY_MS);
        assert_eq!(host.accept(), (-12 * HOUR_MS, Some(ClockFault::Lost)));
        host.reboot(-3_650 * DAY_MS);
        assert_eq!(host.accept().1, Some(ClockFault::Lost));
        host.error_ms = 365 * DAY_MS;
        assert_eq!(host.accept().1, Some(ClockFault::Lost));
        host.error_ms = 0;
        assert_eq!((host.accept(), host.clock.doubted()), ((0, Some(ClockFault::Unconfirmed)), Some((2, 4))));
    }

    #[test]
    fn work_under_a_clock_that_was_ahead_at_the_start_is_doubted_once_that_is_known() {
        for corrected in [false, true] {
            let mut host = Host::new();
            host.reboot(3 * DAY_MS);
            assert_eq!(
                (host.accept(), host.clock.doubted()),
                ((3 * DAY_MS, Some(ClockFault::Unconfirmed)), None)
            );
            if corrected {
                host.error_ms = 0;
                assert_eq!(host.accept().0, 0);
            }
            host.connect();
            assert_eq!(host.clock.doubted(), Some((2, 2)));
        }
    }

    #[test]
    fn a_jump_before_a_reboot_is_remembered() {
        for (after_ms, fault) in [(3 * DAY_MS, ClockFault::Lost), (0, ClockFault::Unconfirmed)] {
            let mut host = Host::new();
            host.error_ms = 3 * DAY_MS;
            host.accept();
            host.reboot(after_ms);
            assert_eq!(host.accept(), (0, Some(fault)));
        }
    }
}
