//! The wall and monotonic clocks of a simulated host, with skew, drift and jumps. "True time" is the world's
//! virtual time.

/// The wall time at the start of a run: 10:00 at UTC+7 on Monday 2 March 2026.
pub const START_MS: i64 = 1_772_420_400_000;

/// A host's clocks. Monotonic time never goes back; faults may move wall time in either direction.
#[derive(Debug, Clone, Copy, Default)]
pub struct Clock {
    /// The offset of the wall clock from true time, excluding drift.
    pub offset_ms: i64,
    /// The rate at which both clocks run fast, in parts per million.
    pub drift_ppm: i64,
    /// The true time at which the current drift began. `gained_us` is the drift accumulated before that.
    since_us: u64,
    gained_us: i64,
}

impl Clock {
    fn gained(&self, now_us: u64) -> i64 {
        let span = i64::try_from(now_us.saturating_sub(self.since_us)).unwrap_or(i64::MAX);
        self.gained_us + span.saturating_mul(self.drift_ppm) / 1_000_000
    }

    pub fn set_drift(&mut self, now_us: u64, ppm: i64) {
        self.gained_us = self.gained(now_us);
        (self.since_us, self.drift_ppm) = (now_us, ppm);
    }

    /// Returns monotonic time, in microseconds since the host started.
    pub fn mono_us(&self, now_us: u64) -> u64 {
        now_us.saturating_add_signed(self.gained(now_us))
    }

    /// Returns wall time. `global_jump_ms` is the amount by which all clocks in the world have jumped together.
    pub fn wall_ms(&self, now_us: u64, global_jump_ms: i64) -> i64 {
        let true_ms = START_MS + i64::try_from(now_us / 1_000).unwrap_or(i64::MAX) + global_jump_ms;
        true_ms + self.offset_ms + self.gained(now_us) / 1_000
    }

    /// Converts a duration measured on this clock to true time.
    pub fn span_us(&self, span_us: u64) -> u64 {
        let slow = span_us.saturating_mul(1_000_000);
        slow / (1_000_000u64.saturating_add_signed(self.drift_ppm)).max(1)
    }

    /// Returns the difference between the wall clock and true time.
    pub fn error_ms(&self, now_us: u64) -> i64 {
        self.offset_ms + self.gained(now_us) / 1_000
    }

    /// Corrects the wall clock and stops the drift, as time synchronisation does. The monotonic clock retains
    /// its accumulated drift.
    pub fn correct(&mut self, now_us: u64) {
        self.set_drift(now_us, 0);
        self.offset_ms = -self.gained_us / 1_000;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drift_adds_up_and_monotonic_time_never_goes_back() {
        let mut clock = Clock::default();
        clock.set_drift(1_000_000, 100_000);
        assert_eq!(clock.mono_us(2_000_000), 2_100_000);
        clock.set_drift(2_000_000, -100_000);
        assert_eq!(clock.mono_us(3_000_000), 3_000_000);
        clock.offset_ms = -5_000;
        assert_eq!(clock.wall_ms(3_000_000, 0), START_MS + 3_000 - 5_000);
        clock.correct(2_500_000);
        assert_eq!(clock.error_ms(9_000_000), 0);
        assert_eq!(clock.wall_ms(9_000_000, 60_000), START_MS + 9_000 + 60_000);
    }
}
