//! The core of an office server, without networking or clocks (R-R8, R-R10; ADR 0021). It keeps a replica of
//! the office's state and decides commands locally while the link to the cluster is down. Both `okno-office`
//! and the simulator run it.
//!
//! - `wire`: the sync protocol. `share`: its cluster side. `ledger`: the leader's office leases. `office_sync`:
//!   a node's reads of the sync state. `repeats`: a node's detection of exchanges that keep failing.
//! - `link`: the link's lease, the next request, and call routing. `replica`: the office's replica.
//! - `decide`: offline decisions and the journal. `disk`: the stored data. `erase`: purging erased cases.
//! - `clock`: the office's time.
//!
//! Invariants:
//! - A result that the cluster returned through the office is in the replica, with its request, before any
//!   client sees it.
//! - A result decided offline is on the office's disk, and stays there until the cluster has had it for a
//!   week.
//! - Calls go to the cluster again only when it has every journal entry and the replica has their results.
//! - A case number is issued only once: each generation has its own blocks, and the position in them only
//!   advances.

mod clock;
mod decide;
mod disk;
mod erase;
mod ledger;
mod link;
mod office_sync;
mod repeats;
mod replica;
mod share;
mod wire;

pub use clock::ClockFault;
pub use disk::Notes;
pub use ledger::{Contact, Ledger};
pub use link::{LEASE_MS, PULL_WAIT_MS, Route, SILENT_MS, Status};
pub use repeats::{FAILING_MS, Repeats};
pub use share::{CASE_BYTES_MAX, CLOSED, Owners, Source};
pub use wire::{
    Asked, Frame, InitialFetch, RESPONSE_BYTES_MAX, ReplicaPosition, SyncRequest, SyncResponse, SyncStatus,
};

use crate::{
    announcements::Announcements,
    cell::{Cell, CellEnv},
    query::Query,
    world::Worlds,
};
use clock::{Change, Clock};
use disk::{Phase, Recorder, Saved};
use okno_domain::{
    entity::{Kind, Principal},
    office_sync::Pass,
    queue::Queue,
};
use okno_storage::{
    commit::Message,
    engine::{Batch, Cf, Engine, Sync},
    error::StorageError,
    mutants::{self, Mutant},
    state::{AppliedSlice, Genesis, StateReader, StateStore},
};
use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

/// The entity kinds whose offline decisions are synced to the cluster.
const SYNCED_KINDS: [Kind; 4] = [Kind::Case, Kind::Queue, Kind::Draft, Kind::Account];
/// The number of slices that a watcher may lag before it has to read the journal.
const WATCH_SLICES: usize = 256;

/// A reading of the office server's clocks, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// Wall-clock time since the Unix epoch.
    pub wall_ms: i64,
    /// Monotonic time since an arbitrary origin.
    pub monotonic_ms: u64,
    /// The time since the host started, including time spent suspended.
    pub uptime_ms: i64,
    /// The id of that start of the host, or 0 if it is unknown.
    pub boot: u128,
}

/// The state machine of an office server: its replica, its offline journal and its link to the cluster. The
/// methods block on disk I/O. After any of them returns an error, the program must exit.
pub struct Office {
    office: Box<str>,
    pass: Pass,
    engine: Arc<dyn Engine>,
    recorder: Arc<Recorder>,
    state: StateStore,
    saved: Saved,
    clock: Clock,
    link: link::Link,
    env: CellEnv,
    /// The cluster's generation, used in offline decisions.
    generation: Arc<AtomicU64>,
    /// The term of local commits. Each start uses a new one.
    term: u64,
    /// The minimum index that the cached catalogue and directory must reflect. An older cache is reloaded.
    world_at: u64,
    queue: Option<Box<Cell<Queue>>>,
    /// True if the most recently used cell is invalid and must not be reused.
    needs_rebuild: bool,
    /// Outbox messages that are still to be delivered locally.
    messages: VecDeque<Message>,
    /// Slices that are applied but not yet synced to disk.
    unpublished: Vec<Arc<AppliedSlice>>,
    watchers: Arc<Announcements>,
    /// The cluster's time when this process last purged the store.
    purged_ms: Option<i64>,
}

impl Office {
    /// Opens an office's store, which may be empty. The engine must honour every sync request, whatever the
    /// batch contains.
    pub fn open(engine: Arc<dyn Engine>, office: &str, pass: Pass, now: Now) -> Result<Self, StorageError> {
        let mut saved: Saved =
            engine.get(Cf::Log, disk::SAVED)?.map_or(Ok(Saved::default()), |row| disk::decode(&row))?;
        if saved.origin == 0 {
            // The replica holds no frame, for example because an outdated program skipped them, so fetch
            // everything from scratch.
            saved.place = None;
        }
        if mutants::is(Mutant::ForgetNumberPlace) {
            saved.number = (0, 0);
        }
        let mut clock = match engine.get(Cf::Log, disk::CLOCK)? {
            Some(row) => disk::decode(&row)?,
            None => Clock::of_earlier_release(saved.offset_ms),
        };
        if clock.resume(now, saved.stamp_ms.max(saved.heard_ms), saved.written) == Change::Corrected {
            saved.stamp_ms = saved.stamp_ms.min(clock.time(now));
        }
        let recorder = Arc::new(Recorder { inner: Arc::clone(&engine), extra: Default::default() });
        let state =
            StateStore::open(recorder.clone(), Genesis { chain: [0; 32], conf_state: Default::default() })?;
        let generation = Arc::new(AtomicU64::new(saved.origin));
        let current = Arc::clone(&generation);
        let env = CellEnv {
            worlds: Arc::new(Worlds::open(state.reader())?),
            depths: Arc::default(),
            counter: Default::default(),
            node: Principal { kind: "node".to_owned(), id: format!("office.{office}") },
            generation: Arc::new(move || current.load(Ordering::Relaxed)),
        };
        let mut opened = Self {
            office: office.into(),
            pass,
            engine,
            recorder,
            term: state.position().term + 1,
            world_at: 0,
            state,
            saved,
            clock,
            link: link::Link::new(now),
            env,
            generation,
            queue: None,
            needs_rebuild: false,
            purged_ms: None,
            messages: VecDeque::new(),
            unpublished: Vec::new(),
            watchers: Announcements::new(WATCH_SLICES, 0),
        };
        match opened.saved.phase {
            Phase::Linked => {}
            Phase::Offline => opened.resume()?,
            Phase::Swapping => opened.swap()?,
        }
        Ok(opened)
    }

    /// Returns the office's code.
    pub fn code(&self) -> &str {
        &self.office
    }

    /// Returns a query handle over the replica, including offline decisions. It needs no lock, and is current
    /// while the route is [`Route::Local`].
    pub fn query(&self) -> Query {
        Query::new(self.state.reader(), Arc::clone(&self.env.worlds), self.watchers.clone())
    }

    /// Returns a storage-level reader of the replica, including offline decisions.
    pub fn reader(&self) -> StateReader {
        self.state.reader()
    }

    pub fn notes(&self) -> Notes {
        Notes(Arc::clone(&self.engine))
    }

    /// Returns the cluster's generation and the term of local decisions.
    pub fn fence(&self) -> (u64, u64) {
        (self.generation.load(Ordering::Relaxed), self.term)
    }

    /// Writes a batch together with the saved state from which a restart resumes.
    fn save(&self, mut batch: Batch, sync: Sync) -> Result<(), StorageError> {
        batch.put(Cf::Log, disk::SAVED.to_vec(), disk::encode(&self.saved)?);
        batch.put(Cf::Log, disk::CLOCK.to_vec(), disk::encode(&self.clock)?);
        self.engine.write(batch, sync)
    }
}
