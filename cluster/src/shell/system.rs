//! The crate's only source of time and randomness. The core receives them as parameters.
#![allow(clippy::disallowed_methods, reason = "this is where they enter")]

use std::time::{Instant, SystemTime, UNIX_EPOCH};

/// Reads the monotonic clock.
pub fn monotonic() -> Instant {
    Instant::now()
}

/// Reads the wall clock in Unix milliseconds. A time before the epoch gives 0.
pub fn wall_ms() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

/// Returns a random id for this start of the node, unique with high probability.
pub fn boot_id() -> u64 {
    rand::random()
}

/// Returns a random number in `[0, 1)`, used to keep nodes from acting in lockstep.
pub fn jitter() -> f64 {
    rand::random()
}
