//! The signals that wake the apply thread.

use crate::core::change::Configured;
use parking_lot::{Condvar, Mutex};
use std::time::Duration;

#[derive(Default)]
struct ApplyState {
    watermark: u64,
    stopped: bool,
    /// The result of the configuration entry at which apply is waiting.
    configured: Option<Configured>,
    /// The number of snapshots installed. Work that apply started before an installation is void.
    installs: u64,
}

/// Tells the apply thread how far it may apply, and wakes it.
#[derive(Default)]
pub struct ApplySignal {
    state: Mutex<ApplyState>,
    wake: Condvar,
    /// Wakes the apply thread early from [`ApplySignal::pause`]. It is separate from `wake`, so that newly
    /// committed entries alone do not end the pause.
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
    /// Waits until the watermark exceeds `applied` and returns it. Returns `None` once stopped.
    pub fn wait(&self, applied: u64) -> Option<u64> {
        let mut state = self.state.lock();
        while state.watermark <= applied && !state.stopped {
            self.wake.wait(&mut state);
        }
        (!state.stopped).then_some(state.watermark)
    }
    /// Pauses for up to `max`, or until someone waits for apply. It does not pause if `awaited` returns
    /// true.
    pub fn pause(&self, max: Duration, awaited: impl FnOnce() -> bool) {
        // Check under the lock, so that a later waiter finds this thread asleep and can wake it.
        let mut state = self.state.lock();
        if !awaited() {
            self.hurry.wait_for(&mut state, max);
        }
    }
    /// Ends apply's pause because someone has started to wait. The caller must not hold the waiter table's
    /// lock.
    pub fn hurry(&self) {
        drop(self.state.lock());
        self.hurry.notify_one();
    }
    pub fn installs(&self) -> u64 {
        self.state.lock().installs
    }
    /// Waits until raft adopts the configuration entry at `index`. Returns `None` if stopped, or if a
    /// snapshot was installed since `installs` was read.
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
