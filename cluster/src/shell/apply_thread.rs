//! The apply thread. It reads the log up to the watermark, applies it in bounded slices, notifies listeners
//! and reports outcomes.
//!
//! It is the only writer of the applied state, apart from snapshot installation on the raft thread. Only its
//! membership changes are synced. Other batches need no sync, because the shared WAL orders them after the
//! log.

use super::{
    digests::{ViewReceiver, ViewSender},
    fatal::EXIT_IO,
    hub::Hub,
    pace::Pace,
    system,
};
use crate::{
    core::{steps, table::Answers},
    settings::APPLY_PAUSE,
    status::{REASON_REMOVED, REMEDY_NEW_ID, REMEDY_NEWER_PROGRAM, REMEDY_REBUILD},
};
use okno_storage::{
    error::StorageError,
    log::{EntryKind, LogStore},
    priority,
    state::{AppliedSlice, StateStore, StateView},
};
use parking_lot::Mutex;
use std::sync::{
    Arc,
    atomic::Ordering::{Acquire, Relaxed, Release},
};
use uuid::Uuid;

pub struct ApplyThread {
    pub hub: Arc<Hub>,
    /// The applied state. The raft thread locks it only to install a snapshot.
    pub state: Arc<Mutex<StateStore>>,
    pub log: LogStore,
    /// True once the founding commit is applied.
    pub founded: bool,
    pub cluster: Uuid,
    /// True if this node was set up to join, and so takes the founders' pins from the founding commit.
    pub joined: bool,
    /// Passes views to the digest thread. Reading every row here would block apply for seconds.
    pub digests: ViewSender,
}

impl ApplyThread {
    /// Runs until stopped. Corrupt data quarantines the node, and a disk failure ends the process (rule "stop
    /// on wrong data").
    pub fn run(mut self) {
        match self.slices() {
            Ok(()) => {}
            Err(error @ (StorageError::Io { .. } | StorageError::Engine(_))) => {
                self.hub.fatal.exit(EXIT_IO, &format!("apply thread: {error}"));
            }
            Err(error) => {
                let newer = matches!(error, StorageError::Newer { .. });
                self.hub.quarantine(
                    &format!("entry {} cannot be applied: {error}", self.state.lock().position().index + 1),
                    if newer { REMEDY_NEWER_PROGRAM } else { REMEDY_REBUILD },
                );
            }
        }
    }

    fn slices(&mut self) -> Result<(), StorageError> {
        let mut pace = Pace::default();
        loop {
            let applied = self.state.lock().position().index;
            let Some(watermark) = self.hub.apply.wait(applied) else { return Ok(()) };
            let installs = self.hub.apply.installs();
            let began = system::monotonic();
            let Some(slice) = self.slice(watermark, installs)? else { continue };
            let slice = Arc::new(slice);
            let took = u64::try_from(began.elapsed().as_micros()).unwrap_or(u64::MAX);
            let count = &self.hub.count;
            count.apply_us.fetch_add(took, Relaxed);
            count.apply_slices.fetch_add(1, Relaxed);
            count.applied.fetch_add(slice.entries.len() as u64, Relaxed);
            self.applied(&slice)?;
            if pace.is_busy(began) && slice.last >= watermark {
                self.hub.apply.pause(APPLY_PAUSE, || self.hub.table.lock().is_awaited());
            }
        }
    }

    /// Applies the next slice. Returns `None` if there is none or a snapshot has superseded it.
    fn slice(&self, watermark: u64, installs: u64) -> Result<Option<AppliedSlice>, StorageError> {
        let (entry, reached) = {
            let mut state = self.state.lock();
            let entries = steps::next_slice(&state, &self.log, watermark)?;
            let Some(first) = entries.first() else { return Ok(None) };
            if first.kind != EntryKind::Configuration {
                return state.apply(&entries, watermark).map(Some);
            }
            match steps::decode_change(&state, first)? {
                Some(reached) => (first.clone(), reached),
                None => return steps::apply_configuration(&mut state, first, watermark, None).map(Some),
            }
        };
        self.hub.push(reached.event());
        let Some(configured) = self.hub.apply.wait_configured(reached.index, installs) else {
            return Ok(None);
        };
        let mut state = self.state.lock();
        if state.position().index + 1 != reached.index {
            return Ok(None);
        }
        let led_to = Some((&reached.change, configured.conf_state));
        let slice = steps::apply_configuration(&mut state, &entry, watermark, led_to)?;
        drop(state);
        tracing::info!(index = reached.index, change = ?reached.change, "the members changed");
        if reached.table.is_removed(self.hub.own) {
            self.hub.quarantine(REASON_REMOVED, REMEDY_NEW_ID);
        }
        Ok(Some(slice))
    }

    /// Announces an applied slice to listeners, waiters and raft. Listeners come first, so that a caller who
    /// has a response also sees what they derived from the slice.
    fn applied(&mut self, slice: &Arc<AppliedSlice>) -> Result<(), StorageError> {
        if !self.founded {
            self.check_founding(slice)?;
        }
        if let Some(why) = steps::level_above(&self.hub.reader) {
            self.hub.quarantine(&why, REMEDY_NEWER_PROGRAM);
        }
        for listener in self.hub.listeners.read().iter() {
            listener.applied(slice);
        }
        let mut answers = Answers::default();
        self.hub.table.lock().settle(slice, &mut answers);
        self.hub.deliver(answers);
        self.hub.inbox.applied(slice.last, self.founded, self.hub.applied_wanted.load(Acquire));
        // A snapshot may have been installed meanwhile, leaving no state at this index to compare or digest.
        let (compares, mark, reader) = {
            let state = self.state.lock();
            (steps::is_compare_point(&state, slice), state.position().clone(), state.reader())
        };
        if mark.index != slice.last {
            return Ok(());
        }
        if compares {
            let found = self.hub.peers.lock().chain(self.hub.own, (mark.index, mark.chain));
            self.hub.handle_disagreements(found.into_iter().collect());
        }
        if let Some(index) = slice.marker {
            // Take the view before apply continues, so that it is at exactly this index.
            let view = reader.view();
            if view.position()?.index != index {
                return Ok(());
            }
            if let Some(passed_over) = self.digests.put(index, view) {
                self.hub.count.markers_skipped.fetch_add(1, Relaxed);
                tracing::warn!(index, passed_over, "markers come faster than rows are digested");
            }
        }
        Ok(())
    }

    /// Handles the founding commit if the slice contains it. It must name the incarnations pinned here (rule
    /// "a cluster is founded once").
    fn check_founding(&mut self, slice: &AppliedSlice) -> Result<(), StorageError> {
        let pins = self.hub.members.lock().pins().filter(|_| !self.joined);
        let founding = steps::founded(&self.state.lock(), slice, self.cluster, pins.as_deref())?;
        if let Some(founding) = founding {
            if self.joined && founding.agrees {
                self.hub.inbox.pins(founding.pins());
            }
            self.hub.set_table(founding.table);
            if !founding.agrees {
                self.hub.quarantine(
                    "the cluster's first commit names other members than those pinned here",
                    "this node belongs to another cluster: remove its data and run `okno init` again",
                );
            }
            self.founded = true;
            self.hub.founded_here.store(true, Release);
        }
        Ok(())
    }
}

/// The bytes digested between two pauses, a few milliseconds of work.
const DIGEST_CHUNK_BYTES: usize = 256 * 1024;
/// The pause after each chunk, as a multiple of the time that it took. All members digest at the same moment
/// while clients need the CPU, and there is a day until the next digest.
const DIGEST_PAUSE_FACTOR: u32 = 3;

/// The reason why a digest was not completed.
enum DigestError {
    Stopped,
    Storage(StorageError),
}

impl From<StorageError> for DigestError {
    fn from(error: StorageError) -> Self {
        Self::Storage(error)
    }
}

fn digest(hub: &Hub, view: &StateView) -> Result<[u8; 32], DigestError> {
    let (mut passed, mut since) = (0, system::monotonic());
    view.marker_digest(&mut |bytes| {
        passed += bytes;
        if passed < DIGEST_CHUNK_BYTES {
            return Ok(());
        }
        if hub.stopped.load(Acquire) {
            return Err(DigestError::Stopped);
        }
        std::thread::sleep(since.elapsed() * DIGEST_PAUSE_FACTOR);
        (passed, since) = (0, system::monotonic());
        Ok(())
    })
}

/// Runs the digest thread, which hashes all rows of each view that it receives.
pub fn digest_thread(hub: &Hub, views: &ViewReceiver) {
    priority::lower(0);
    while let Some((index, view)) = views.next() {
        let began = system::monotonic();
        match digest(hub, &view) {
            Ok(hash) => {
                tracing::info!(index, hash = %hex::encode(hash), took = ?began.elapsed(), "digest of all rows");
                let found = hub.peers.lock().digest(hub.own, (index, hash));
                hub.handle_disagreements(found.into_iter().collect());
            }
            Err(DigestError::Stopped) => return,
            // A disk failure does not prove that the data is corrupt, so do not quarantine.
            Err(DigestError::Storage(error @ (StorageError::Io { .. } | StorageError::Engine(_)))) => {
                hub.fatal.exit(EXIT_IO, &format!("digest at index {index}: {error}"));
            }
            Err(DigestError::Storage(error)) => hub.quarantine(
                &format!("rows cannot be read for the digest at index {index}: {error}"),
                REMEDY_REBUILD,
            ),
        }
    }
}
