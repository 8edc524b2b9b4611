//! What the apply thread waits for.

use crate::core::change::Configured;
use parking_lot::{Condvar, Mutex};
use std::time::Duration;

#[derive(Default)]
struct ApplyState {
    watermark: u64,
    stopped: bool,
    /// The result of the configuration entry that apply waits at.
    configured: Option<Configured>,
    /// Copies installed: what apply had begun before an install is void.
    installs: u64,
}

/// How far apply may go.
#[derive(Default)]
pub struct ApplySignal {
    state: Mutex<ApplyState>,
    wake: Condvar,
    /// Apart from `wake`, so that a rising watermark does not end a rest.
    hurry: Condvar,
}

impl ApplySignal {
    fn change(&self, change: impl FnOnce(&mut ApplyState)) {
        change(&mut self.state.lock());
        self.wake.notify_one();
    }
    pub fn raise(&self, watermark: u64) {
        self.change(|s| s.watermark = s.watermark.max(watermark));
    }
    pub fn stop(&self) {
        self.change(|s| s.stopped = true);
    }
    pub fn configured(&self, configured: Configured) {
        self.change(|s| s.configured = Some(configured));
    }
    pub fn installed(&self) {
        self.change(|s| s.installs += 1);
    }
    /// Waits until there is something beyond `applied`; `None` when stopped.
    pub fn wait(&self, applied: u64) -> Option<u64> {
        let mut state = self.state.lock();
        while state.watermark <= applied && !state.stopped {
            self.wake.wait(&mut state);
        }
        (!state.stopped).then_some(state.watermark)
    }
    /// Waits for `most`, or until somebody waits for apply, which `awaited` tells.
    pub fn rest(&self, most: Duration, awaited: impl FnOnce() -> bool) {
        // Asked under the lock: whoever begins to wait later finds this thread asleep.
        let mut state = self.state.lock();
        if !awaited() {
            self.hurry.wait_for(&mut state, most);
        }
    }
    /// Somebody has begun to wait for apply. The caller does not hold the table of waiters.
    pub fn hurry(&self) {
        drop(self.state.lock());
        self.hurry.notify_one();
    }
    pub fn installs(&self) -> u64 {
        self.state.lock().installs
    }
    /// Waits until raft uses the configuration entry at `index`; `None` when stopped, or when a copy was installed since
    /// `installs` were counted.
    pub fn wait_configured(&self, index: u64, installs: u64) -> Option<Configured> {
        let mut state = self.state.lock();
        loop {
            if state.stopped || state.installs != installs {
                return None;
            }
            if let Some(configured) = state.configured.take_if(|c| c.index == index) {
                return Some(configured);
            }
            self.wake.wait(&mut state);
        }
    }
}
