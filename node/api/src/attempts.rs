//! How often somebody may guess: wrong tries by key, such as a browser's address or a case's number, in this node's memory.
//!
//! Invariants: right answers cost nothing; a key that was wrong [`Tries::max`] times within [`WINDOW`] waits until the first of
//! them is that old; the memory is bounded, and when it is full the keys that were wrong least often make room.

use parking_lot::Mutex;
use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

/// What is counted together.
const WINDOW: Duration = Duration::from_secs(60 * 60);
/// Keys that are remembered.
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
    /// `max` wrong tries of one key in an hour.
    pub fn new(max: u32) -> Self {
        Self { max, wrong: Mutex::default() }
    }

    /// `Err`: how long the key must wait.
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
