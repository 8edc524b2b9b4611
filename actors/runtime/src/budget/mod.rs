//! Priority at admission (ADR 0029). It never delays interactive commands. Background work shares one budget, a rate
//! that falls when interactive commands become noticeably slower than they are without it.
//!
//! The log cannot reorder, so work waits before it reaches its shard. The messages that admitted work causes are not
//! delayed again.

mod controller;
mod priority;
mod reference;

pub use priority::Priority;

use self::controller::Controller;
use parking_lot::Mutex;
use std::time::{Duration, Instant};

/// The longest wait for the budget. Work that would wait longer is refused at once.
pub const WAIT_MAX: Duration = Duration::from_secs(2);

/// The leader's budget for background work.
pub struct Budget {
    controller: Mutex<Controller>,
    epoch: Instant,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BudgetMetrics {
    /// The budget in units a second. An imported case is one unit.
    pub rate: u64,
    /// The estimated p99 of interactive commands without background work.
    pub reference: Duration,
    /// The total time that background work has waited.
    pub waited: Duration,
    /// The number of background commands that were refused.
    pub shed: u64,
}

impl Default for Budget {
    fn default() -> Self {
        Self { controller: Mutex::default(), epoch: Instant::now() }
    }
}

impl Budget {
    /// Takes `units` from the budget, and returns how long the work must wait. Returns `None` and takes nothing if
    /// that would be longer than `within`.
    pub fn reserve(&self, units: f64, within: Duration) -> Option<Duration> {
        self.controller.lock().reserve(self.epoch.elapsed(), units, within)
    }

    /// Records the latency of an interactive command that was submitted at `began` and has just ended.
    pub fn observe(&self, began: Instant) {
        self.controller.lock().observe(began.saturating_duration_since(self.epoch), self.epoch.elapsed());
    }

    /// Records that the leader has turned a command away, which reduces the budget to its minimum.
    pub fn overloaded(&self) {
        self.controller.lock().overloaded(self.epoch.elapsed());
    }

    /// Counts a background command that was refused.
    pub fn count_shed(&self) {
        self.controller.lock().metrics.shed += 1;
    }

    /// Returns the interval at which inbound messages are admitted without waiting.
    pub fn inbound_interval(&self) -> Duration {
        Duration::from_secs_f64(priority::INBOUND_MESSAGE / self.controller.lock().rate(self.epoch.elapsed()))
    }

    pub fn metrics(&self) -> BudgetMetrics {
        let mut controller = self.controller.lock();
        let rate = controller.rate(self.epoch.elapsed()) as u64;
        BudgetMetrics { rate, reference: controller.reference(), ..controller.metrics }
    }
}
