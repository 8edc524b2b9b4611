//! Replica repair, which ensures that every member eventually has every file that is not in the bucket. A node follows the commits of
//! files and fetches those it lacks. At startup, after missing commits and after any file was found absent, it checks the
//! newer files and a sample (`super::watermark`), and then compares its disk with the whole state. That also follows each scrub,
//! and happens once a day. It goes page by page, and slowly unless something is absent or a change of members waits for it.

use super::{
    BlobStore, DAY,
    known::FileInfo,
    peers::{self, FetchError},
};
use crate::{failure::Failure, node_backend::NodeBackend};
use futures::{StreamExt, stream};
use okno_backoff::Backoff;
use okno_domain::entity::Kind;
use okno_infra::alarms::Duty;
use okno_infra::alarms::kinds;
use okno_storage::files::{FileError, Id};
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::{Notify, broadcast::error::RecvError};

/// The maximum number of missing files that are tracked. The next comparison finds the rest again.
const WANTED_MAX: usize = 10_000;
/// The number of concurrent fetches, counted separately for the repair queue and for the comparison.
const FETCHES_MAX: usize = 2;
const PAGE: usize = 256;
/// The bounds of the backoff between attempts to fetch a file. `PAUSE_MAX` is also the minimum pause after a
/// comparison that could not track all missing files.
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// An alarm is raised when a file has been missing for this long.
const MISSING_ALARM_AFTER: Duration = Duration::from_secs(600);
/// A comparison that is not urgent rests this many times as long as it works.
const PAUSE_FACTOR: u32 = 4;
/// One step may fetch a file of a gigabyte.
const FETCHING: Duty = Duty { within: Duration::from_hours(1), ..Duty::new("file fetching") };
const COMPARISON: Duty = Duty { name: "file comparison", ..FETCHING };
pub(super) const LOST_IDS_MAX: usize = 20;

/// A file that must be checked, and fetched if necessary.
struct RepairItem {
    /// The index of the commit that referred to the file, or 0 if the file was queued for another reason,
    /// such as damage.
    index: u64,
    since: Instant,
    due: Instant,
    backoff: Backoff,
    /// True if the local replica is damaged and must be replaced.
    damaged: bool,
    lost: bool,
}

#[derive(Default)]
struct RepairState {
    wanted: BTreeMap<Id, RepairItem>,
    /// The log index up to which commits have been checked for new files. Any that were missed are counted in
    /// `gaps`.
    followed: u64,
    /// The number of events that required a full comparison.
    gaps: u64,
    /// The value of `gaps` when the last completed sample or full comparison began, and (`compared`) the last full one.
    sampled: Option<u64>,
    compared: Option<u64>,
    /// True if somebody waits for the full comparison.
    is_urgent: bool,
    /// True if a miss has counted as a gap since the last comparison began.
    has_missed: bool,
    /// Files that were found absent before the commits up to the given index were followed, so they may just be new.
    misses: BTreeMap<Id, u64>,
    /// The number of files that the last comparison could neither fetch nor track, and how many of those are
    /// lost.
    untracked: (u64, u64),
    /// The number of files and their total size at the last comparison.
    known: (u64, u64),
    /// The number of replicas found damaged since the start. It changes together with `wanted`, so that a status never shows
    /// damage as repaired before it is queued.
    damaged: u64,
}

/// Tracks the files that are missing or damaged on this node.
#[derive(Default)]
pub struct MissingFiles {
    state: Mutex<RepairState>,
    wake: Notify,
    compare: Notify,
}

pub struct FileCounts {
    pub files: u64,
    pub bytes: u64,
    pub lacking: u64,
    pub damaged: u64,
    pub lost: u64,
    pub lost_ids: Vec<Id>,
    /// True if every file was looked for since the start and the last miss.
    pub compared: bool,
    /// Every file committed up to this log index is either on this node or lost.
    pub complete_up_to: u64,
    longest: Duration,
}

impl MissingFiles {
    /// Queues a file for repair. Returns false if the queue is full.
    fn want(&self, id: Id, index: u64, damaged: bool, lost: bool) -> bool {
        let (mut state, now) = (self.state.lock(), Instant::now());
        state.damaged += u64::from(damaged && !state.wanted.get(&id).is_some_and(|want| want.damaged));
        if state.wanted.len() >= WANTED_MAX && !state.wanted.contains_key(&id) {
            return false;
        }
        state.misses.remove(&id);
        let new = RepairItem {
            index,
            since: now,
            due: now,
            backoff: Backoff::new(PAUSE_MIN, PAUSE_MAX),
            damaged,
            lost,
        };
        let want = state.wanted.entry(id).or_insert(new);
        want.damaged |= damaged;
        self.wake.notify_one();
        true
    }

    /// Records that commits may have been missed, and triggers a full comparison.
    fn gap(&self) {
        self.state.lock().gaps += 1;
        self.compare.notify_one();
    }

    /// Records that a file of the state at the log index `applied` is not on the disk. Unless it is only new, others may be
    /// gone too.
    fn miss(&self, id: Id, applied: u64) {
        let mut state = self.state.lock();
        if !state.wanted.contains_key(&id) && state.misses.len() < PAGE {
            state.misses.insert(id, applied);
        }
        drop(state);
        self.follow_to(0);
    }

    /// Records that the commits up to `index` have been checked for new files.
    fn follow_to(&self, index: u64) {
        let mut state = self.state.lock();
        state.followed = state.followed.max(index);
        let (followed, before) = (state.followed, state.misses.len());
        state.misses.retain(|_, applied| *applied > followed);
        // A comparison that is under way may have passed the others, so one more must follow. One is enough.
        if state.misses.len() < before && !std::mem::replace(&mut state.has_missed, true) {
            state.is_urgent = true;
            drop(state);
            self.gap();
        }
    }

    pub fn needs_repair(&self, id: &Id) -> bool {
        self.state.lock().wanted.get(id).is_some_and(|want| want.damaged)
    }

    pub fn compare_soon(&self) {
        self.compare.notify_one();
    }

    /// Returns true if every file was looked for. Otherwise it hurries the comparison that is due.
    pub fn prove(&self) -> bool {
        let mut state = self.state.lock();
        let is_proven = state.compared == Some(state.gaps);
        state.is_urgent |= !is_proven;
        is_proven
    }

    pub fn counts(&self) -> FileCounts {
        let state = self.state.lock();
        let lost = || state.wanted.iter().filter(|(_, want)| want.lost).map(|(id, _)| *id);
        let (sampled, compared) = (state.sampled == Some(state.gaps), state.compared == Some(state.gaps));
        let open = state.wanted.values().filter(|want| !want.lost).map(|want| want.index.saturating_sub(1));
        FileCounts {
            files: state.known.0,
            bytes: state.known.1,
            lacking: state.wanted.len() as u64 + state.untracked.0,
            damaged: state.damaged,
            lost: lost().count() as u64 + state.untracked.1,
            lost_ids: lost().take(LOST_IDS_MAX).collect(),
            compared,
            complete_up_to: match sampled && state.untracked.0 == state.untracked.1 {
                true => open.fold(state.followed, u64::min),
                false => 0,
            },
            longest: state.wanted.values().map(|want| want.since.elapsed()).max().unwrap_or_default(),
        }
    }
}

impl BlobStore {
    /// Queues a damaged replica for repair. The replica stays until an intact one replaces it, because its
    /// undamaged pieces may be all that is left of the file.
    pub(super) fn found_damaged(&self, id: Id, error: &FileError) {
        if !self.missing.needs_repair(&id) {
            tracing::error!(file = hex::encode(id), %error, "a copy is damaged and will be fetched again");
        }
        // If the queue is full, the next read detects the damage again.
        self.missing.want(id, 0, true, false);
    }

    /// Records that a file which the state names at the log index `applied`, and which is not in the bucket, is absent.
    pub fn found_absent(&self, id: Id, applied: u64) {
        self.missing.miss(id, applied);
    }

    /// Returns whether the local replica was found damaged and has not been replaced since.
    pub fn is_damaged(&self, id: &Id) -> bool {
        self.missing.needs_repair(id)
    }

    /// Removes a file from the repair queue, because an intact replica has been restored from a backup.
    pub fn mark_restored(&self, id: &Id) {
        self.missing.state.lock().wanted.remove(id);
        self.replica_restored(id);
    }

    /// Reads the whole replica and returns whether it is intact. An intact replica is durable on disk when
    /// this returns.
    pub(super) async fn is_intact(&self, id: Id) -> Result<bool, Failure> {
        match self.with_store(move |files| Ok(files.verify(&id).and_then(|_| files.sync_entry(&id)))).await? {
            Ok(()) => Ok(true),
            Err(FileError::Missing) => Ok(false),
            Err(error) => {
                self.found_damaged(id, &error);
                Ok(false)
            }
        }
    }
}

/// The interval at which commits without files are counted as followed.
const FOLLOW_INTERVAL: Duration = Duration::from_millis(100);

pub async fn run(backend: &Arc<NodeBackend>) {
    tokio::join!(follow(backend), compare(backend), fetch_wanted(backend), super::watermark::run(backend));
}

async fn follow(backend: &NodeBackend) {
    let lacking = &backend.files.missing;
    let mut slices = backend.query.subscribe_beside_cases();
    lacking.state.lock().followed = backend.query.applied().0;
    lacking.gap();
    loop {
        let announced = backend.query.announced();
        let Ok(received) = tokio::time::timeout(FOLLOW_INTERVAL, slices.recv()).await else {
            // Only cases have changed up to that index.
            lacking.follow_to(announced);
            continue;
        };
        let slice = match received {
            Ok(slice) => slice,
            Err(RecvError::Lagged(_)) => {
                lacking.gap();
                continue;
            }
            Err(RecvError::Closed) => return,
        };
        // An installed snapshot is reported as a slice without entries.
        let mut missed = slice.entries.is_empty();
        for entry in slice.entries.iter().filter(|entry| entry.changed) {
            let entity = entry.entity.as_ref().filter(|entity| entity.kind() == Kind::File.name());
            if let Some(id) = entity.and_then(|entity| super::known::id_of(entity.id()).ok()) {
                missed |= !lacking.want(id, entry.index, false, false);
            }
        }
        if missed {
            lacking.gap();
        }
        lacking.follow_to(slice.last);
    }
}

/// Fetches the file from a peer unless this node has it or the replicated state has no record of it. If
/// `damaged` is set, the local replica counts only if it verifies as intact.
async fn ensure_local(backend: &Arc<NodeBackend>, id: Id, damaged: bool) -> Result<(), FetchError> {
    let (blobs, reading) = (&backend.files, backend.clone());
    let guard = blobs.locks.acquire(&id).await;
    let here = match damaged {
        true => blobs.is_intact(id).await?,
        false => blobs.with_store(move |files| Ok(files.has(&id))).await?,
    };
    if here {
        return Ok(());
    }
    let known =
        blobs.blocking(move || reading.file_info(&id).map_err(|error| reading.storage_failure(error)));
    let Some(FileInfo { file, holders, cold, .. }) = known.await?? else { return Ok(()) };
    // A node without a bucket can serve a moved file only from a replica, so it treats the file like any other.
    if let Some(cold) = cold.filter(|_| blobs.cold.is_set()) {
        return if damaged { Ok(blobs.fetch_cold(cold).await?) } else { Ok(()) };
    }
    // The last free disk space is reserved for the Raft log.
    blobs.check_space(true)?;
    peers::fetch(backend, &guard, id, file.size, &holders).await
}

async fn fetch_wanted(backend: &Arc<NodeBackend>) {
    let lacking = &backend.files.missing;
    loop {
        backend.alarms.progress(FETCHING);
        let mut due: Vec<(Instant, Id, bool)> = {
            let (state, now) = (lacking.state.lock(), Instant::now());
            let due = state.wanted.iter().filter(|(_, want)| want.due <= now);
            due.map(|(id, want)| (want.due, *id, want.damaged)).collect()
        };
        due.sort_unstable();
        due.truncate(PAGE);
        let idle = due.is_empty();
        let tried = stream::iter(due).for_each_concurrent(FETCHES_MAX, |(_, id, damaged)| async move {
            let outcome = ensure_local(backend, id, damaged).await;
            backend.alarms.progress(FETCHING);
            let mut state = lacking.state.lock();
            let Some(want) = state.wanted.get_mut(&id) else { return };
            match outcome {
                // The replica was found damaged in the meantime.
                Ok(()) if want.damaged != damaged => {}
                Ok(()) => drop(state.wanted.remove(&id)),
                Err(why) => {
                    tracing::debug!(file = hex::encode(id), ?why, "a file was not fetched");
                    want.lost = matches!(why, FetchError::Lost);
                    want.due = Instant::now() + want.backoff.next_delay();
                }
            }
        });
        tried.await;
        let FileCounts { lacking: count, lost, lost_ids, longest, .. } = lacking.counts();
        let first = lost_ids.first().map(hex::encode);
        let alarms = &backend.files.alarms;
        alarms.set(
            kinds::FILES_LOST,
            first.map(|first| {
                format!("no member within reach has a sound copy of {lost} files, such as {first}")
            }),
        );
        let long = count > lost && longest >= MISSING_ALARM_AFTER;
        alarms.set(kinds::FILES_LACKING, long.then(|| format!("{} files are not fetched yet", count - lost)));
        if idle {
            _ = tokio::time::timeout(PAUSE_MIN, lacking.wake.notified()).await;
        }
    }
}

async fn compare(backend: &Arc<NodeBackend>) {
    let lacking = &backend.files.missing;
    let mut pause = DAY;
    loop {
        backend.alarms.rest(COMPARISON, pause);
        _ = tokio::time::timeout(pause, lacking.compare.notified()).await;
        lacking.state.lock().has_missed = false;
        let (gaps, began) = (lacking.state.lock().gaps, Instant::now());
        let is_sampled = lacking.state.lock().sampled == Some(gaps);
        if !is_sampled {
            let sample = super::watermark::check(backend).await;
            let sample = sample
                .filter(|(_, newer)| newer.iter().all(|(id, index)| lacking.want(*id, *index, false, false)));
            let mut state = lacking.state.lock();
            match sample {
                Some((known, _)) => (state.sampled, state.known) = (Some(gaps), known),
                None => state.is_urgent = true,
            }
        }
        let compared = compare_all(backend).await;
        backend.alarms.report(COMPARISON, &compared);
        pause = match compared {
            Ok((known, untracked)) => {
                let mut state = lacking.state.lock();
                (state.sampled, state.compared) = (Some(gaps), Some(gaps));
                (state.known, state.untracked, state.is_urgent) = (known, untracked, false);
                if untracked.0 > 0 { PAUSE_MAX.max(began.elapsed()) } else { DAY }
            }
            Err(_) => PAUSE_MAX,
        };
    }
}

/// Compares the disk with the state and fetches missing files. Returns the new [`RepairState::known`] and
/// [`RepairState::untracked`].
async fn compare_all(backend: &Arc<NodeBackend>) -> Result<((u64, u64), (u64, u64)), Failure> {
    let (mut known, mut untracked, mut after) = ((0, 0), (0, 0), None);
    loop {
        let (reading, files, began) = (backend.clone(), backend.files.store()?.clone(), Instant::now());
        let page = backend.files.blocking(move || {
            let state = reading.query.snapshot().map_err(|error| reading.storage_failure(error))?;
            let (page, last) =
                state.files_by_id(after.as_ref(), PAGE).map_err(|error| reading.storage_failure(error))?;
            let is_moved =
                |id| reading.files.cold.is_set() && state.cold_file(id).is_ok_and(|cold| cold.is_some());
            let absent: Vec<Id> = page
                .iter()
                .filter(|(id, _)| !files.has(&id.0) && !is_moved(*id))
                .map(|(id, _)| id.0)
                .collect();
            Ok::<_, Failure>((page, absent, last))
        });
        let (page, absent, last) = page.await??;
        let is_urgent = {
            let mut state = backend.files.missing.state.lock();
            state.is_urgent |= !absent.is_empty();
            state.is_urgent
        };
        let pause = if is_urgent || last.is_none() { Duration::ZERO } else { began.elapsed() * PAUSE_FACTOR };
        known = page.iter().fold(known, |(files, bytes), (_, size)| (files + 1, bytes + size));
        let tries =
            stream::iter(absent).map(|id| async move { (id, ensure_local(backend, id, false).await) });
        let mut tries = tries.buffer_unordered(FETCHES_MAX);
        while let Some((id, outcome)) = tries.next().await {
            backend.alarms.progress(COMPARISON);
            let Err(why) = outcome else { continue };
            let lost = matches!(why, FetchError::Lost);
            // Leave half of the queue for files that are committed in the meantime.
            let room = backend.files.missing.state.lock().wanted.len() < WANTED_MAX / 2;
            let noted = backend.files.missing.state.lock().wanted.contains_key(&id);
            if !(noted || room && backend.files.missing.want(id, 0, false, lost)) {
                untracked = (untracked.0 + 1, untracked.1 + u64::from(lost));
            }
        }
        if last.is_none() {
            return Ok((known, untracked));
        }
        after = last;
        backend.alarms.sleep(COMPARISON, pause).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_miss_withdraws_the_comparison_unless_the_file_is_only_new() {
        let missing = MissingFiles::default();
        missing.state.lock().sampled = Some(0);
        assert!(!missing.counts().compared && !missing.prove(), "a sample is no comparison");
        missing.state.lock().compared = Some(0);
        missing.miss([1; 32], 7);
        missing.want([1; 32], 7, false, false);
        missing.follow_to(7);
        missing.miss([2; 32], 8);
        assert!(missing.counts().compared);
        missing.follow_to(8);
        assert!(!missing.counts().compared);
    }

    #[test]
    fn damage_is_counted_once_and_together_with_its_repair() {
        let missing = MissingFiles::default();
        for (file, damaged, expected) in
            [(1, false, (0, 1)), (1, true, (1, 1)), (1, true, (1, 1)), (2, true, (2, 2))]
        {
            missing.want([file; 32], 0, damaged, false);
            let counts = missing.counts();
            assert_eq!((counts.damaged, counts.lacking), expected);
        }
    }
}
