//! Exponential back-off: a delay that doubles after each failure, up to a maximum.
//!
//! The crate reads no clock and draws no random numbers, so deterministic code can use it. A caller that needs jitter
//! applies it to the result. Use [`delay`] or [`delay_ms`] if the failures are already counted, and [`Backoff`] otherwise.

use std::time::Duration;

/// Returns `first` doubled `doublings` times, but at most `max`.
pub fn delay(first: Duration, max: Duration, doublings: u32) -> Duration {
    first.saturating_mul(2_u32.saturating_pow(doublings)).min(max)
}

/// Computes [`delay`] in milliseconds, the unit of the runtime's clock.
pub fn delay_ms(first: u64, max: u64, doublings: u32) -> u64 {
    let delay = delay(Duration::from_millis(first), Duration::from_millis(max), doublings);
    u64::try_from(delay.as_millis()).unwrap_or(max)
}

/// The delays of one retry loop, for example 1 s, 2 s, 4 s, 5 s, 5 s.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Backoff {
    first: Duration,
    max: Duration,
    doublings: u32,
}

impl Backoff {
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self { first, max, doublings: 0 }
    }

    /// Returns the delay before the next attempt, and doubles the one after it.
    pub fn next_delay(&mut self) -> Duration {
        let next = delay(self.first, self.max, self.doublings);
        self.doublings = self.doublings.saturating_add(1);
        next
    }

    /// Starts again from the first delay.
    pub fn reset(&mut self) {
        self.doublings = 0;
    }

    /// Skips to the longest delay, for a failure that a quick retry cannot fix.
    pub fn skip_to_max(&mut self) {
        self.doublings = u32::MAX;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_up_to_the_maximum_and_never_overflow() {
        let delays = [0, 1, 2, 8, 9, 64, u32::MAX].map(|doublings| delay_ms(100, 30_000, doublings));
        assert_eq!(delays, [100, 200, 400, 25_600, 30_000, 30_000, 30_000]);
        assert_eq!(delay_ms(u64::MAX, u64::MAX, 40), u64::MAX);
    }

    #[test]
    fn a_loop_can_start_again_or_skip_to_the_maximum() {
        let mut backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(5));
        assert_eq!([(); 5].map(|()| backoff.next_delay().as_secs()), [1, 2, 4, 5, 5]);
        backoff.reset();
        assert_eq!(backoff.next_delay().as_secs(), 1);
        backoff.skip_to_max();
        assert_eq!([(); 2].map(|()| backoff.next_delay().as_secs()), [5, 5]);
    }
}
