//! The steps of a call, for spans and the list of slow calls. The code that waits records a step in its task, and the code
//! that serves the call collects them.

use crate::shell::system;
use std::{
    cell::RefCell,
    collections::VecDeque,
    time::{Duration, Instant},
};

/// A call that makes many commands has only its first steps recorded.
const STEPS_MAX: usize = 64;
/// Unless the call is traced, a shorter wait is not recorded, so that a fast call allocates nothing.
const NOTABLE: Duration = Duration::from_millis(20);
/// The number of appends or commits whose times are kept. A caller looks its own up as soon as it is applied.
const MARKS_MAX: usize = 4_096;

#[derive(Debug, Clone, Copy)]
pub struct Step {
    pub name: &'static str,
    pub began: Instant,
    pub ended: Instant,
}

tokio::task_local! {
    static CALL: (bool, RefCell<Vec<Step>>);
}

/// Runs a call, and returns its steps with its result.
pub async fn collect<T>(is_traced: bool, call: impl Future<Output = T>) -> (T, Vec<Step>) {
    CALL.scope((is_traced, RefCell::default()), async { (call.await, CALL.with(|(_, steps)| steps.take())) })
        .await
}

/// Records a wait that ends now, as consecutive steps. `ends` gives the name and end of each step before the `last`.
pub fn record_parts(began: Instant, ends: impl FnOnce() -> Vec<(&'static str, Instant)>, last: &'static str) {
    // Background work has no collector.
    let _ = CALL.try_with(|(is_traced, steps)| {
        let (now, mut steps, mut began) = (system::monotonic(), steps.borrow_mut(), began);
        if (*is_traced || now - began >= NOTABLE) && steps.len() < STEPS_MAX {
            for (name, ended) in ends().into_iter().chain([(last, now)]) {
                let ended = ended.min(now).max(began);
                steps.push(Step { name, began, ended });
                began = ended;
            }
        }
    });
}

/// Records a step that ends now.
pub fn record(name: &'static str, began: Instant) {
    record_parts(began, Vec::new, name);
}

/// The times at which a position in the log recently advanced.
#[derive(Debug, Default)]
pub struct Marks(VecDeque<(u64, Instant)>);

impl Marks {
    pub fn reach(&mut self, index: u64) {
        // A new leader may replace the end of the log.
        while self.0.pop_back_if(|(last, _)| *last >= index).is_some() {}
        if self.0.len() == MARKS_MAX {
            self.0.pop_front();
        }
        self.0.push_back((index, system::monotonic()));
    }

    pub fn reached(&self, index: u64) -> Option<Instant> {
        self.0.get(self.0.partition_point(|(mark, _)| *mark < index)).map(|(_, at)| *at)
    }
}
