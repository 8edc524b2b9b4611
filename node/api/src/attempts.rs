//! Limits guessing by counting failed attempts per key, such as a browser's address or a case number. The
//! counts are in this node's memory only.
//!
//! Invariants:
//! - Successful attempts are not counted.
//! - A key with [`Tries::max`] failures within [`WINDOW`] is blocked until the first of those failures is
//!   that old.
//! - Memory is bounded. When the table is full, the keys with the fewest failures are evicted.

use parking_lot::Mutex;
use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

/// The period over which a key's failures are counted, starting at its first failure.
const WINDOW: Duration = Duration::from_secs(60 * 60);
/// The maximum number of keys that are tracked.
const KEYS_MAX: usize = 50_000;

#[derive(Debug)]
pub struct Tries {
    max: u32,
    wrong: Mutex<HashMap<String, Wrong>>,
}

#[derive(Debug, Clone, Copy)]
struct Wrong {
    since: Instant,
    times: u32,
}

impl Tries {
    /// Creates a limiter that allows `max` failed attempts per key per hour.
    pub fn new(max: u32) -> Self {
        Self { max, wrong: Mutex::default() }
    }

    /// Checks that `key` may make another attempt. If it is blocked, the error is the remaining wait.
    pub fn check(&self, key: &str, now: Instant) -> Result<(), Duration> {
        match self.wrong.lock().get(key) {
            Some(wrong) if wrong.times >= self.max && now < wrong.since + WINDOW => {
                Err(wrong.since + WINDOW - now)
            }
            _ => Ok(()),
        }
    }

    pub fn failed(&self, key: &str, now: Instant) {
        let mut all = self.wrong.lock();
        if all.len() >= KEYS_MAX && !all.contains_key(key) {
            all.retain(|_, wrong| now < wrong.since + WINDOW);
            let least = all.values().map(|wrong| wrong.times).min().unwrap_or(0);
            if all.len() >= KEYS_MAX {
                all.retain(|_, wrong| wrong.times > least);
            }
        }
        let wrong = all.entry(key.to_owned()).or_insert(Wrong { since: now, times: 0 });
        if now >= wrong.since + WINDOW {
            *wrong = Wrong { since: now, times: 0 };
        }
        wrong.times += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_guesses_waits_and_nobody_else() {
        let tries = Tries::new(3);
        let start = Instant::now();
        for second in 0..3 {
            assert_eq!(tries.check("a", start), Ok(()));
            tries.failed("a", start + Duration::from_secs(second));
        }
        assert_eq!(
            tries.check("a", start + Duration::from_secs(600)),
            Err(WINDOW - Duration::from_secs(600))
        );
        assert_eq!(tries.check("b", start), Ok(()));
        assert_eq!(tries.check("a", start + WINDOW), Ok(()));
        tries.failed("a", start + WINDOW);
        assert_eq!(tries.check("a", start + WINDOW), Ok(()), "counted anew");
    }

    #[test]
    fn full_memory_forgets_those_who_guessed_least() {
        let tries = Tries::new(2);
        let start = Instant::now();
        tries.failed("guesser", start);
        tries.failed("guesser", start);
        (0..KEYS_MAX + 10).for_each(|n| tries.failed(&n.to_string(), start));
        assert!(tries.wrong.lock().len() <= KEYS_MAX);
        assert!(tries.check("guesser", start).is_err());
    }
}
