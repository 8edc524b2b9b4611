//! The wall clocks of a cluster and its offices, moved on together.
//!
//! Invariants: all nodes read one clock, so a step of any size finds the majority that the cluster asks for; request ids that a
//! [`desk::Desk`] makes go with it. Sessions of people end when it passes their idle time: sign in again. Certificates of a
//! development cluster last 90 days.

use crate::clock::{Clock, Library};
use crate::harness::cluster::Cluster;
use crate::harness::desk;
use crate::harness::plan::Launch;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Clones are the same clocks.
#[derive(Debug, Clone)]
pub struct Time(Arc<Mutex<Clocks>>);

#[derive(Debug)]
struct Clocks {
    library: Library,
    /// The nodes' first, then one for each machine.
    all: Vec<Clock>,
}

impl Time {
    /// Gives the nodes a clock, from their next start on.
    pub fn of(cluster: &mut Cluster) -> Self {
        let library = Library::build(cluster.scratch());
        let all = vec![library.clock(0)];
        let time = Self(Arc::new(Mutex::new(Clocks { library, all })));
        for node in cluster.ids() {
            cluster.set_launch(node, time.launch());
        }
        time
    }

    fn clocks(&self) -> MutexGuard<'_, Clocks> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How a node that reads the cluster's clock is launched.
    pub fn launch(&self) -> Launch {
        let env = self.environment(0).into_iter().map(|(name, value)| (name, value.into()));
        Launch { prefix: Vec::new(), env: env.collect() }
    }

    /// Moves every clock on at once.
    pub fn forward(&self, by: Duration) {
        let by_ms = i64::try_from(by.as_millis()).expect("days, not ages");
        let clocks = self.clocks();
        for clock in &clocks.all {
            clock.set(clock.offset_ms() + by_ms);
        }
        desk::set_ahead(Duration::from_millis(clocks.all[0].offset_ms().unsigned_abs()));
    }

    /// One more clock that shows the cluster's time; returns its number.
    pub(super) fn add(&self) -> usize {
        let mut clocks = self.clocks();
        let number = clocks.all.len();
        let clock = clocks.library.clock(number as u64);
        clock.set(clocks.all[0].offset_ms());
        clocks.all.push(clock);
        number
    }

    pub(super) fn environment(&self, clock: usize) -> Vec<(String, String)> {
        self.clocks().all[clock].environment()
    }

    pub(super) fn set_off(&self, clock: usize, off_ms: i64) {
        let clocks = self.clocks();
        clocks.all[clock].set(clocks.all[0].offset_ms() + off_ms);
    }
}
