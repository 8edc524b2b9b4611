//! The node's report facts (ADR 0018). A low-priority thread follows the journal and stores the facts derived
//! from it. Readers take views of the facts, and compute reports on their own threads, a few at a time.
//!
//! Nothing here is on the commit path: commits do not notify the thread. It polls once a second, and when a
//! reader is waiting for it.

use crate::failure::Failure;
use okno_domain::entity::EntityRef;
use okno_infra::{
    alarms::{Alarms, Duty, Outcome},
    error_chain,
    shares::Turns,
};
use okno_reports::{
    Error, Store, View,
    extract::{Entry, Extractor, JournalHistory},
    store::JournalPosition,
};
use okno_runtime::{
    codec::adds_document,
    query::{Change, Snapshot},
};
use okno_settings::{between, section};
use okno_storage::{commit::Record, error::StorageError, priority, state::StateReader};
use parking_lot::Mutex;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};
use tokio::{
    sync::{oneshot, watch},
    time::timeout,
};
use tokio_util::sync::CancellationToken;

/// The name of the facts' directory, within the data directory.
const FOLDER: &str = "figures";
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval between saves. After a crash, the node derives the facts since the last save again.
const SAVE_EVERY: Duration = Duration::from_secs(60);
/// The number of journal entries read at once. It bounds memory use, and how long a database snapshot is
/// held.
pub const ENTRIES: usize = 128;
/// The number of entries processed between two writes of facts while catching up.
const ROUND_ENTRIES: usize = 32 * ENTRIES;
/// The pause after each read. The kernel may leave a thread of low priority on its core until the next tick, so
/// only short pieces of work do not delay commands.
const READ_PAUSE: Duration = Duration::from_millis(1);
/// The shorter pause while the thread is at least `CATCH_UP_LAG` entries behind.
const CATCH_UP_PAUSE: Duration = Duration::from_micros(500);
const CATCH_UP_LAG: u64 = 20_000;
const DUTY: Duty = Duty::new("report data");
const PAUSE_AFTER_ERROR: Duration = Duration::from_secs(10);
/// How long the fact store may be ahead of the database after startup. This happens after a power loss, until
/// the database has reapplied its log.
const AHEAD_GRACE: Duration = Duration::from_secs(20);
/// The longest that a reader waits for the fact store to catch up, and again for a computation slot.
const WAIT_MAX: Duration = Duration::from_secs(4);

section! {
    /// Data for reports, which every node derives from its journal and stores in `figures/` in its data
    /// directory.
    pub struct ReportsSection {
        /// Whether this node stores report data. If false, it neither serves reports nor sends them by
        /// e-mail.
        keep: bool = true;
        /// The number of reports computed at once, each on a low-priority thread.
        at_once: usize = 2, between(1, 64);
        /// The number of one caller's reports that may wait to be computed, and half of the number for all callers.
        /// Further requests are rejected and can be retried.
        waiting_max: usize = 32, between(1, 1_000);
    }
}

pub struct ReportFacts {
    folder: PathBuf,
    keep: bool,
    /// The latest view of the facts, or `None` while there are no trustworthy facts.
    views: watch::Sender<Option<View>>,
    thread: Mutex<Option<JoinHandle<()>>>,
    turns: Turns,
}

impl ReportFacts {
    pub fn new(data_dir: &Path, settings: &ReportsSection) -> Self {
        Self {
            folder: data_dir.join(FOLDER),
            keep: settings.keep,
            views: watch::Sender::new(None),
            thread: Mutex::new(None),
            turns: Turns::new(settings.at_once, settings.waiting_max),
        }
    }

    pub fn start(self: &Arc<Self>, journal: StateReader, alarms: &Arc<Alarms>, stop: CancellationToken) {
        if !self.keep {
            return;
        }
        let (this, own) = (Arc::clone(self), alarms.clone());
        match thread::Builder::new().name("figures".into()).spawn(move || this.follow(&journal, &own, &stop))
        {
            Ok(thread) => *self.thread.lock() = Some(thread),
            Err(error) => {
                alarms.report(DUTY, Outcome::Paused(format!("its thread cannot start: {error}")));
                alarms.retire(DUTY);
            }
        }
    }

    /// Waits until the thread has noticed that the node is stopping, and has saved its facts.
    pub async fn join(&self) {
        let Some(thread) = self.thread.lock().take() else { return };
        thread.thread().unpark();
        if timeout(WAIT_MAX, tokio::task::spawn_blocking(move || thread.join())).await.is_err() {
            tracing::warn!("figures were not saved in time: their last minute is counted again");
        }
    }

    /// Returns a view of the facts that covers the journal at least up to `index`.
    pub async fn view(&self, index: u64) -> Result<View, Failure> {
        let good = |view: &Option<View>| {
            view.as_ref().is_some_and(|view| view.index() >= index && !view.is_damaged())
        };
        let mut views = self.views.subscribe();
        if self.keep && !good(&views.borrow()) {
            self.thread.lock().iter().for_each(|thread| thread.thread().unpark());
            // A timeout is handled by the check below.
            let _ = timeout(WAIT_MAX, views.wait_for(good)).await;
        }
        let view = views.borrow().clone();
        let counted = view.as_ref().map_or(0, View::index);
        Some(view).filter(good).flatten().ok_or_else(|| match self.keep {
            true => behind(format!("this node has counted {counted} of {index} entries of its journal")),
            false => behind("this node keeps no figures (reports.keep)".to_owned()),
        })
    }

    /// Runs work that reads facts or the journal on a low-priority thread, once it is the turn of `holder`, who is a
    /// caller or a task of the node.
    pub async fn run<T: Send + 'static>(
        &self,
        holder: &str,
        work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Failure> {
        let busy = || Failure::exhausted("REPORTS_BUSY", "the node computes as many reports as it may");
        let slot = timeout(WAIT_MAX, self.turns.take(holder)).await.ok().flatten().ok_or_else(busy)?;
        let (done, outcome) = oneshot::channel();
        // Use a new thread, because a lowered priority cannot be raised again. The thread holds the slot even
        // if the caller disconnects.
        let spawned = thread::Builder::new().name("report".into()).spawn(move || {
            priority::lower(0);
            let result = work();
            drop(slot);
            let _ = done.send(result);
        });
        spawned.map_err(|_| busy())?;
        outcome
            .await
            .unwrap_or_else(|_| Err(Failure::Internal { detail: "the report was not computed".into() }))
    }

    fn follow(&self, journal: &StateReader, alarms: &Alarms, stop: &CancellationToken) {
        priority::lower(0);
        while let Err(error) = self.derive_facts(journal, alarms, stop) {
            alarms.report(DUTY, Outcome::Failed(okno_infra::error_chain(&error)));
            let again = Instant::now() + PAUSE_AFTER_ERROR;
            while Instant::now() < again && !stop.is_cancelled() {
                thread::park_timeout(POLL_INTERVAL);
            }
            if stop.is_cancelled() {
                return;
            }
        }
    }

    /// Derives facts from the journal, from the last saved position until the node stops.
    fn derive_facts(
        &self,
        journal: &StateReader,
        alarms: &Alarms,
        stop: &CancellationToken,
    ) -> Result<(), Error> {
        self.views.send_replace(None);
        alarms.progress(DUTY);
        let mut store = Store::open(&self.folder)?;
        let (began, mut saved, mut extractor) = (Instant::now(), Instant::now(), None);
        while !stop.is_cancelled() {
            let (place, applied) = (store.place(), journal.applied().0);
            if applied < place.index && began.elapsed() < AHEAD_GRACE {
                thread::park_timeout(POLL_INTERVAL / 10);
                continue;
            }
            let foreign =
                applied < place.index || (place.index > 0 && place != place_at(journal, place.index)?);
            if foreign || store.is_damaged() {
                tracing::warn!(foreign, "the figures are damaged or of another journal: counting anew");
                self.views.send_replace(None);
                store.clear()?;
                extractor = None;
                continue;
            }
            let (mut through, mut facts) = (place.index, Vec::new());
            for _ in 0..ROUND_ENTRIES / ENTRIES {
                alarms.progress(DUTY);
                let past = Journal::of(journal)?;
                if through >= past.0.applied_index {
                    break;
                }
                let extractor = match &mut extractor {
                    Some(extractor) => extractor,
                    none => none.insert(Extractor::new(&past, through)?),
                };
                // Documents are the commonest and largest events, and yield no facts.
                through =
                    past.read(through, adds_document, |entry| extractor.process(entry, &past, &mut facts))?;
                thread::sleep(if applied - place.index < CATCH_UP_LAG { READ_PAUSE } else { CATCH_UP_PAUSE });
            }
            if through > place.index {
                store.add(&facts, place_at(journal, through)?)?;
            }
            self.views.send_replace(Some(store.view()));
            if saved.elapsed() >= SAVE_EVERY {
                store.save()?;
                saved = Instant::now();
                alarms.report(DUTY, Outcome::Done);
            }
            if through >= applied {
                thread::park_timeout(POLL_INTERVAL);
            }
        }
        if store.is_damaged() { store.clear() } else { store.save() }
    }
}

fn behind(detail: String) -> Failure {
    Failure::not_applied("REPORTS_BEHIND", Duration::from_secs(1), detail)
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        if let Error::Refused(refusal) = error {
            return Self::Refused(refusal);
        }
        tracing::error!(%error, "no figures");
        match error {
            Error::File(detail) => Self::Internal { detail },
            _ => behind("this node cannot read its figures; another may".to_owned()),
        }
    }
}

fn unreadable(error: StorageError) -> Error {
    Error::Journal(error_chain(&error))
}

fn place_at(journal: &StateReader, index: u64) -> Result<JournalPosition, Error> {
    Ok(JournalPosition {
        index,
        chain: journal.view().chain_at(index).map_err(unreadable)?.unwrap_or_default(),
    })
}

/// A snapshot of the journal. It pins storage resources, so hold it only briefly.
pub struct Journal(pub Snapshot);

impl Journal {
    pub fn of(reader: &StateReader) -> Result<Self, Error> {
        Snapshot::of(reader.view()).map(Self).map_err(unreadable)
    }

    /// Passes up to [`ENTRIES`] entries after index `after` to `each`, except those whose events are all `ignored`. Returns
    /// the index that was reached.
    pub fn read(
        &self,
        after: u64,
        ignored: fn(&Record) -> bool,
        mut each: impl FnMut(Entry<'_>) -> Result<(), Error>,
    ) -> Result<u64, Error> {
        let read = self.0.changes_except(after, ENTRIES, ignored).map_err(unreadable)?;
        for Change { index, time_ms, decided_ms, entity, events, .. } in &read.changes {
            if let Some(entity) = entity {
                each(Entry {
                    index: *index,
                    time_ms: *decided_ms,
                    delay_ms: time_ms - decided_ms,
                    entity,
                    events,
                })?;
            }
        }
        Ok(read.through)
    }

    /// Finds by binary search an index up to which all entries were written before `at_ms`. Entry timestamps
    /// are ordered to within seconds.
    pub fn before(&self, at_ms: i64) -> Result<u64, Error> {
        let (mut low, mut high) = (0, self.0.applied_index);
        while high - low > ENTRIES as u64 {
            let middle = low.midpoint(high);
            let changes = self.0.changes(middle, ENTRIES).map_err(unreadable)?.changes;
            *if changes.first().is_some_and(|first| first.time_ms < at_ms) { &mut low } else { &mut high } =
                middle;
        }
        Ok(low)
    }
}

impl JournalHistory for Journal {
    fn replay(&self, entity: &EntityRef, before: u64, each: &mut dyn FnMut(Entry<'_>)) -> Result<(), Error> {
        let mut after = 0;
        loop {
            let page = self.0.history(entity, after, ENTRIES).map_err(unreadable)?;
            for old in page.iter().filter(|old| old.index < before) {
                // Replayed entries produce no facts, so their delay does not matter.
                each(Entry {
                    index: old.index,
                    time_ms: old.time_ms,
                    delay_ms: 0,
                    entity,
                    events: &old.events,
                });
            }
            match page.last() {
                Some(last) if page.len() == ENTRIES && last.index < before => after = last.index,
                _ => return Ok(()),
            }
        }
    }
}
