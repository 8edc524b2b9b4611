//! An office's own machine without its network and its clock (R-R8, R-R10; ADR 0021). `okno-office` and the simulator run it.
//!
//! - `wire` what crosses the line · `share` the cluster's side of it · `ledger` the leader's count of leases · `outposts` a node's reads
//! - `line` the lease, what is asked next, where calls go · `copy` the office's share of the state
//! - `decide` working alone, and the journal · `disk` what is kept
//!
//! Invariants:
//! - what the cluster answered through the office is in its copy, with the request, before anybody sees it;
//! - what the office answered alone is on its disk, and stays there until the cluster has had it for a week;
//! - calls go to the cluster again only when it has every entry, and the copy has what came of them;
//! - a case number is given once: blocks are the generation's own, and the place in them only grows.

mod copy;
mod decide;
mod disk;
mod ledger;
mod line;
mod outposts;
mod share;
mod wire;

pub use disk::Notes;
pub use ledger::{Heard, Ledger};
pub use line::{LEASE_MS, PULL_WAIT_MS, Route, SILENT_MS, Status};
pub use share::{CLOSED, Owners, Source};
pub use wire::{Ask, Asked, Filling, Frame, Place, SAID_BYTES_MAX, Said, Standing};

use crate::{
    cell::{Cell, CellEnv},
    query::Query,
    world::Worlds,
};
use disk::{Phase, Recorder, Saved};
use okno_domain::{
    entity::{Kind, Principal},
    outpost::Pass,
    queue::Queue,
};
use okno_storage::{
    commit::Message,
    engine::{Batch, Cf, Engine, Sync},
    error::StorageError,
    planted::{self, Mutant},
    state::{AppliedSlice, Genesis, StateReader, StateStore},
};
use std::{
    collections::VecDeque,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};
use tokio::sync::broadcast;

/// The kinds whose decisions are told.
const DECIDED: [Kind; 4] = [Kind::Case, Kind::Queue, Kind::Draft, Kind::Account];
/// Slices that a watcher may lag before it reads the journal.
const WATCH_SLICES: usize = 256;

/// The machine's clocks, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// Since the Unix epoch.
    pub wall_ms: i64,
    /// Since any moment; it never goes back.
    pub steady_ms: u64,
}

/// See the module. Its methods block on the disk. After an error of one, the program ends.
pub struct Office {
    office: Box<str>,
    pass: Pass,
    engine: Arc<dyn Engine>,
    recorder: Arc<Recorder>,
    state: StateStore,
    saved: Saved,
    line: line::Line,
    env: CellEnv,
    /// The cluster's generation, for decisions.
    generation: Arc<AtomicU64>,
    /// Of commits made here; each start has its own.
    term: u64,
    /// Catalogue and directory are to be as of this index.
    world_at: u64,
    queue: Option<Box<Cell<Queue>>>,
    /// The cell that decided last must not be used again.
    spoiled: bool,
    /// In the outbox, and to be delivered here.
    messages: VecDeque<Message>,
    /// Applied and not synced.
    unpublished: Vec<Arc<AppliedSlice>>,
    watchers: broadcast::Sender<Arc<AppliedSlice>>,
}

impl Office {
    /// Opens an office's store, which may be empty. The engine must sync when a write says so, whatever the batch holds.
    pub fn open(engine: Arc<dyn Engine>, office: &str, pass: Pass, now: Now) -> Result<Self, StorageError> {
        let mut saved: Saved =
            engine.get(Cf::Log, disk::SAVED)?.map_or(Ok(Saved::default()), |row| disk::decode(&row))?;
        if saved.origin == 0 {
            // Nothing was kept of what was fetched.
            saved.place = None;
        }
        if planted::is(Mutant::ForgetNumberPlace) {
            saved.number = (0, 0);
        }
        let recorder = Arc::new(Recorder { inner: Arc::clone(&engine), beside: Default::default() });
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
            term: state.mark().term + 1,
            world_at: 0,
            state,
            saved,
            line: line::Line::new(now),
            env,
            generation,
            queue: None,
            spoiled: false,
            messages: VecDeque::new(),
            unpublished: Vec::new(),
            watchers: broadcast::channel(WATCH_SLICES).0,
        };
        match opened.saved.phase {
            Phase::Linked => {}
            Phase::Alone => opened.resume()?,
            Phase::Swapping => opened.swap()?,
        }
        Ok(opened)
    }

    /// Code of the office.
    pub fn code(&self) -> &str {
        &self.office
    }

    /// Reads the copy, with what was decided alone. It needs no lock, and is up to date while the route is [`Route::Here`].
    pub fn query(&self) -> Query {
        Query::new(self.state.reader(), Arc::clone(&self.env.worlds), self.watchers.clone())
    }

    /// The same as storage has it.
    pub fn reader(&self) -> StateReader {
        self.state.reader()
    }

    pub fn notes(&self) -> Notes {
        Notes(Arc::clone(&self.engine))
    }

    /// The cluster's generation, and the term of decisions here.
    pub fn fence(&self) -> (u64, u64) {
        (self.generation.load(Ordering::Relaxed), self.term)
    }

    /// Writes a batch together with what a start goes on from.
    fn save(&self, mut batch: Batch, sync: Sync) -> Result<(), StorageError> {
        batch.put(Cf::Log, disk::SAVED.to_vec(), disk::encode(&self.saved)?);
        self.engine.write(batch, sync)
    }
}
