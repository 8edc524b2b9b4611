//! The background load of a drill: simulated officers, visitors and readers ([`officers`]), whose requests
//! and responses are all recorded ([`record`]). Some drills add the [`hall`], [`exchange`] or [`visitors`]
//! loads, each with its own ledger and checks.
//!
//! Errors are counted but do not stop the load. Calls with an unknown outcome are retried with the same
//! request id once the fault is over ([`Load::finish`]).

pub mod exchange;
pub mod finals;
pub mod hall;
pub mod journal;
pub mod officers;
pub mod record;
pub mod translate;
pub mod visitors;

use crate::harness::cluster::Cluster;
use record::Recorder;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// The timeout for the workers to stop. Each finishes its current call, which is bounded by its deadline.
const STOP_WITHIN: Duration = Duration::from_secs(30);

/// The mix of simulated users in a load.
#[derive(Debug, Clone, Copy)]
pub struct Staff {
    /// The number of officers who work on their own cases.
    pub writers: usize,
    /// The number of officers who work on the same cases concurrently.
    pub sharers: usize,
    /// The number of readers, who read everybody's cases from all nodes in turn.
    pub readers: usize,
    /// If true, an office's queue is also exercised, with a kiosk, windows and a display board.
    pub queue: bool,
    /// The pause between two calls of one user.
    pub pause: Duration,
}

impl Default for Staff {
    fn default() -> Self {
        Self { writers: 6, sharers: 3, readers: 2, queue: true, pause: Duration::from_millis(8) }
    }
}

/// A running load.
pub struct Load {
    pub(crate) recorder: Arc<Recorder>,
    stop: Arc<AtomicBool>,
    tasks: Vec<JoinHandle<()>>,
}

impl Load {
    pub fn start(cluster: &Cluster, staff: &Staff, seed: u64) -> Self {
        let recorder = Arc::new(Recorder::new());
        let stop = Arc::new(AtomicBool::new(false));
        let tasks = officers::spawn_all(cluster, staff, seed, &recorder, &stop);
        Self { recorder, stop, tasks }
    }

    /// Returns the number of writes acknowledged so far.
    pub fn acknowledged(&self) -> u64 {
        self.recorder.acknowledged()
    }

    /// Returns the time from `moment` to the first acknowledgement of a write begun after it, if there is one
    /// yet.
    pub fn first_write_after(&self, moment: Instant) -> Option<Duration> {
        self.recorder.first_write_after(moment)
    }

    /// Stops the load and resolves every call with an unknown outcome. Returns descriptions of the calls that
    /// stay unresolved and of workers that failed.
    pub async fn finish(&mut self, settle_within: Duration) -> Vec<String> {
        self.stop.store(true, Ordering::Relaxed);
        let mut problems = Vec::new();
        let until = Instant::now() + STOP_WITHIN;
        for task in &mut self.tasks {
            let left = until.saturating_duration_since(Instant::now());
            match tokio::time::timeout(left, &mut *task).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => problems.push(format!("somebody at work failed: {error}")),
                Err(_) => {
                    task.abort();
                    problems.push("somebody at work did not end".to_owned());
                }
            }
        }
        self.tasks.clear();
        problems.extend(self.recorder.settle(settle_within).await);
        problems
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}
