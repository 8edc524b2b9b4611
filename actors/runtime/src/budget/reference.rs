//! Estimates the p99 that interactive commands have without background work. The budget steers by this reference, so no
//! host needs tuning.
//!
//! Any load can only lengthen commands. A lower p99 therefore replaces the reference at once, whatever ran beside it. A
//! higher one may come from a rush of clerks or from the background work itself, so the reference follows it slowly, and
//! only while little of that work runs.

use std::{collections::VecDeque, time::Duration};

/// The estimate is the median of the p99s of the last blocks of commands, so one stall of the disk does not change it.
const BLOCK: usize = 200;
const BLOCKS: usize = 7;
/// The reference until a block has been measured, and its minimum.
const START: Duration = Duration::from_millis(25);
const MIN: Duration = Duration::from_micros(1_500);
/// The reference at most doubles in this time.
const DOUBLING: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(super) struct Reference {
    value: Duration,
    /// The latencies of the incomplete block, and the p99s of the last complete ones.
    block: Vec<Duration>,
    p99s: VecDeque<Duration>,
    /// The time for which little background work ran during the incomplete block.
    calm: Duration,
}

impl Default for Reference {
    fn default() -> Self {
        Self { value: START, block: Vec::new(), p99s: VecDeque::new(), calm: Duration::ZERO }
    }
}

impl Reference {
    pub const fn get(&self) -> Duration {
        self.value
    }

    pub fn is_measured(&self) -> bool {
        !self.p99s.is_empty()
    }

    /// Adds a command's latency. `calm` is the time since the previous command if little background work ran, and
    /// zero otherwise.
    pub fn add(&mut self, latency: Duration, calm: Duration) {
        self.block.push(latency);
        self.calm += calm;
        if self.block.len() < BLOCK {
            return;
        }
        if self.p99s.len() == BLOCKS {
            self.p99s.pop_front();
        }
        self.p99s.push_back(*self.block.select_nth_unstable(BLOCK * 99 / 100).1);
        self.block.clear();
        let mut p99s = Vec::from(self.p99s.clone());
        let median = *p99s.select_nth_unstable((self.p99s.len() - 1) / 2).1;
        let doublings = std::mem::take(&mut self.calm).div_duration_f64(DOUBLING).min(1.0);
        self.value = median.min(self.value.mul_f64(doublings.exp2())).max(MIN);
    }
}
