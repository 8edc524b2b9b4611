//! The threads that load entities from storage, so that a disk read never delays a shard's other entities.

use super::inbox::Inbox;
use crate::{
    cell::panic_text,
    load::{CellFactory, Loaded},
};
use okno_storage::{commit::EntityKey, error::StorageError};
use parking_lot::{Condvar, Mutex};
use std::{
    collections::VecDeque,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    thread::JoinHandle,
};

/// The number of concurrent loads. It keeps an SSD busy, and lets small cases pass a large one.
const THREADS: usize = 4;
/// The number of queued loads for which one thread is woken. Most loads take less time than a wake-up.
const LOADS_PER_WAKE: usize = 8;

/// A request to load an entity for an activation. The shard's callers, messages and timers bound their number.
pub struct Load {
    pub activation: u64,
    pub entity: EntityKey,
    pub term: u64,
    pub inbox: Arc<Inbox>,
}

pub struct FinishedLoad {
    pub activation: u64,
    pub entity: EntityKey,
    pub result: Result<Loaded, StorageError>,
}

/// The queue of loads that all shards share.
pub struct Loaders {
    /// `None` once the loaders have been stopped.
    queue: Mutex<Option<VecDeque<Load>>>,
    queued: Condvar,
    /// Each thread's count of started and finished loads. It is odd during a load.
    steps: [AtomicU64; THREADS],
}

impl Default for Loaders {
    fn default() -> Self {
        Self { queue: Mutex::new(Some(VecDeque::new())), queued: Condvar::new(), steps: Default::default() }
    }
}

impl Loaders {
    /// Starts the threads, which run until [`Loaders::stop`].
    pub fn start(self: &Arc<Self>, cells: &Arc<dyn CellFactory>) -> std::io::Result<Vec<JoinHandle<()>>> {
        let start = |thread| {
            let (loaders, cells) = (Arc::clone(self), Arc::clone(cells));
            std::thread::Builder::new().name("okno-load".into()).spawn(move || loaders.work(thread, &*cells))
        };
        (0..THREADS).map(start).collect()
    }

    pub fn stop(&self) {
        self.queue.lock().take();
        self.queued.notify_all();
    }

    /// Queues and removes all of `loads`. Each result goes to the inbox that its load names.
    pub fn submit(&self, loads: &mut Vec<Load>) {
        let wakes = loads.len().div_ceil(LOADS_PER_WAKE).min(THREADS);
        if wakes == 0 {
            return;
        }
        match &mut *self.queue.lock() {
            Some(queue) => queue.extend(loads.drain(..)),
            None => loads.clear(),
        }
        for _ in 0..wakes {
            self.queued.notify_one();
        }
    }

    /// Returns a number for each thread's current load, or `None` for an idle thread.
    pub fn running(&self) -> [Option<u64>; THREADS] {
        self.steps.each_ref().map(|steps| Some(steps.load(Relaxed)).filter(|steps| steps % 2 == 1))
    }

    /// Wakes an idle thread if loads are queued, which may be waiting behind a slow one.
    pub fn nudge(&self) {
        if self.queue.lock().as_ref().is_some_and(|queue| !queue.is_empty()) {
            self.queued.notify_one();
        }
    }

    fn work(&self, thread: usize, cells: &dyn CellFactory) {
        while let Some(Load { activation, entity, term, inbox }) = self.next() {
            self.steps[thread].fetch_add(1, Relaxed);
            let result = catch_unwind(AssertUnwindSafe(|| cells.load(&entity, term)))
                .unwrap_or_else(|panic| Ok(Loaded::Unusable(format!("panic: {}", panic_text(&*panic)))));
            self.steps[thread].fetch_add(1, Relaxed);
            inbox.push_loaded(FinishedLoad { activation, entity, result });
        }
    }

    fn next(&self) -> Option<Load> {
        let mut queue = self.queue.lock();
        loop {
            if let Some(load) = queue.as_mut()?.pop_front() {
                return Some(load);
            }
            self.queued.wait(&mut queue);
        }
    }
}
