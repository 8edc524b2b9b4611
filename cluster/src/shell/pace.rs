//! Detects whether events arrive fast enough to be worth batching. A quiet cluster has spare capacity and
//! delays nothing.

use std::time::{Duration, Instant};

/// The load counts as busy after `RUN` consecutive events, each within `GAP` of the previous one.
const RUN: u32 = 64;
const GAP: Duration = Duration::from_millis(20);

#[derive(Debug, Default)]
pub struct Pace {
    last: Option<Instant>,
    run: u32,
}

impl Pace {
    /// Records an event and returns true if the load is currently busy.
    pub fn is_busy(&mut self, now: Instant) -> bool {
        let close = self.last.replace(now).is_some_and(|last| now.saturating_duration_since(last) <= GAP);
        self.run = if close { self.run.saturating_add(1) } else { 0 };
        self.run >= RUN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_run_is_busy_and_one_pause_ends_it() {
        let (mut pace, start) = (Pace::default(), crate::shell::system::monotonic());
        assert_eq!((0..100).position(|n| pace.is_busy(start + GAP * n)), Some(RUN as usize));
        assert!(!pace.is_busy(start + GAP * (RUN + 2)));
    }
}
