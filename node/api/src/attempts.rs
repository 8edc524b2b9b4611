//! Limits guessing by counting failed attempts per key, such as a browser's address or a case number. The
//! counts are in this node's memory only.
//!
//! Invariants:
//! - Successful attempts are not counted.
//! - A key with [`AttemptLimiter::max`] failures within the limiter's window is blocked until the first of
//!   those failures is that old.
//! - Memory is bounded. When the table is full, the keys with the fewest failures are evicted.

use crate::middleware::CallContext;
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

/// The default period over which a key's failures are counted, starting at its first failure.
const WINDOW: Duration = Duration::from_secs(60 * 60);
/// The maximum number of keys that are tracked.
const KEYS_MAX: usize = 50_000;

#[derive(Debug)]
pub struct AttemptLimiter {
    max: u32,
    window: Duration,
    failures: Mutex<HashMap<String, FailureCount>>,
}

#[derive(Debug, Clone, Copy)]
struct FailureCount {
    since: Instant,
    count: u32,
}

/// Returns the key under which the attempts from a call's address are counted.
pub fn address_key(context: &CallContext) -> String {
    okno_http::network_of(context.connection.remote.ip()).to_string()
}

impl AttemptLimiter {
    /// Creates a limiter that allows `max` failed attempts per key per hour.
    pub fn new(max: u32) -> Self {
        Self::per(max, WINDOW)
    }

    pub fn per(max: u32, window: Duration) -> Self {
        Self { max, window, failures: Mutex::default() }
    }

    /// Returns the number of failures of `key` in its current window.
    pub fn failures(&self, key: &str, now: Instant) -> u32 {
        let all = self.failures.lock();
        all.get(key)
            .filter(|failures| now < failures.since + self.window)
            .map_or(0, |failures| failures.count)
    }

    /// Takes back a failure that was recorded before the attempt's outcome was known.
    pub fn forgive(&self, key: &str) {
        let mut all = self.failures.lock();
        match all.get_mut(key) {
            Some(failures) if failures.count > 1 => failures.count -= 1,
            _ => drop(all.remove(key)),
        }
    }

    /// Checks that `key` may make another attempt. If it is blocked, the error is the remaining wait.
    pub fn check(&self, key: &str, now: Instant) -> Result<(), Duration> {
        match self.failures.lock().get(key) {
            Some(failures) if failures.count >= self.max && now < failures.since + self.window => {
                Err(failures.since + self.window - now)
            }
            _ => Ok(()),
        }
    }

    pub fn record_failure(&self, key: &str, now: Instant) {
        let mut all = self.failures.lock();
        if all.len() >= KEYS_MAX && !all.contains_key(key) {
            all.retain(|_, failures| now < failures.since + self.window);
            let least = all.values().map(|failures| failures.count).min().unwrap_or(0);
            if all.len() >= KEYS_MAX {
                all.retain(|_, failures| failures.count > least);
            }
        }
        let failures = all.entry(key.to_owned()).or_insert(FailureCount { since: now, count: 0 });
        if now >= failures.since + self.window {
            *failures = FailureCount { since: now, count: 0 };
        }
        failures.count += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_guessing_caller_is_delayed() {
        let tries = AttemptLimiter::new(3);
        let start = Instant::now();
        for second in 0..3 {
            assert_eq!(tries.check("a", start), Ok(()));
            tries.record_failure("a", start + Duration::from_secs(second));
        }
        assert_eq!(
            tries.check("a", start + Duration::from_secs(600)),
            Err(WINDOW - Duration::from_secs(600))
        );
        assert_eq!(tries.check("b", start), Ok(()));
        assert_eq!(tries.check("a", start + WINDOW), Ok(()));
        tries.record_failure("a", start + WINDOW);
        assert_eq!(tries.check("a", start + WINDOW), Ok(()), "counted anew");
    }

    #[test]
    fn a_full_table_evicts_callers_with_the_fewest_failures() {
        let tries = AttemptLimiter::new(2);
        let start = Instant::now();
        tries.record_failure("guesser", start);
        tries.record_failure("guesser", start);
        (0..KEYS_MAX + 10).for_each(|n| tries.record_failure(&n.to_string(), start));
        assert!(tries.failures.lock().len() <= KEYS_MAX);
        assert!(tries.check("guesser", start).is_err());
    }
}
