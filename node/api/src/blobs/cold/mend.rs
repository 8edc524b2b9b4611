//! Finds objects that are missing or damaged in the bucket, and uploads them again from any member's replica.

use super::{
    super::{DAY, peers, unavailable},
    Activity, IDLE, cache, cold_file, interval, is_of_object, look_up, out_of_reach, with_state,
};
use crate::{failure::Failure, node_backend::NodeBackend};
use okno_bucket::{BucketError, cold::ColdFile};
use okno_infra::alarms::kinds;
use okno_storage::files::Id;
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Instant,
};
use tokio::sync::Notify;

/// The maximum number of suspect files. As many again are admitted if this node has a replica to mend them with.
const SUSPECTS_MAX: usize = 10_000;
const LISTED_MAX: usize = 20;
const PAGE: usize = 4_096;
/// A file that cannot be mended is tried again after this many intervals.
const RETRY_INTERVALS: u32 = 10;

struct Suspect {
    due: Instant,
    /// True if the object was confirmed to be missing or damaged, and could not be replaced.
    broken: bool,
}

/// The files whose objects must be checked.
#[derive(Default)]
pub(super) struct Suspects {
    files: Mutex<BTreeMap<Id, Suspect>>,
    compare: Notify,
}

impl Suspects {
    /// Returns false if there is no room. A file that `is_here` is checked at once, even if it was checked recently.
    pub(super) fn add(&self, id: Id, is_here: bool) -> bool {
        let (mut files, now) = (self.files.lock(), Instant::now());
        if files.len() >= SUSPECTS_MAX * (1 + usize::from(is_here)) && !files.contains_key(&id) {
            return false;
        }
        let suspect = files.entry(id).or_insert(Suspect { due: now, broken: false });
        if is_here {
            suspect.due = now;
        }
        true
    }

    /// Has a suspect checked at once, because its file has changed and may need no object any more.
    pub(super) fn check_again(&self, id: &Id) {
        if let Some(suspect) = self.files.lock().get_mut(id) {
            suspect.due = Instant::now();
        }
    }

    pub(super) fn contains(&self, id: &Id) -> bool {
        self.files.lock().contains_key(id)
    }

    pub(super) fn is_broken(&self, id: &Id) -> bool {
        self.files.lock().get(id).is_some_and(|suspect| suspect.broken)
    }

    pub(super) fn broken(&self) -> (u64, Vec<Id>) {
        let files = self.files.lock();
        let broken = || files.iter().filter(|(_, suspect)| suspect.broken).map(|(id, _)| *id);
        (broken().count() as u64, broken().take(LISTED_MAX).collect())
    }

    pub(super) fn compare_soon(&self) {
        self.compare.notify_one();
    }
}

pub(super) async fn run(backend: &Arc<NodeBackend>) {
    tokio::join!(compare_regularly(backend), mend_suspects(backend));
}

async fn compare_regularly(backend: &Arc<NodeBackend>) {
    let (blobs, settings) = (&backend.files, &backend.files.settings);
    loop {
        let began = Instant::now();
        let compared = compare(backend).await;
        blobs.report(Activity::Compare, compared.clone().err().flatten().map(|error| error.to_string()));
        // However often it is requested, comparing takes at most half of the time.
        tokio::time::sleep(began.elapsed().max(interval(settings))).await;
        if compared == Ok(true) {
            _ = tokio::time::timeout(
                DAY.min(settings.scrub_interval),
                blobs.cold.suspects.compare.notified(),
            )
            .await;
        }
    }
}

/// Compares the bucket's listing with the state. Returns false if not all absent objects could be noted. The error is
/// `None` if the state could not be read.
async fn compare(backend: &Arc<NodeBackend>) -> Result<bool, Option<BucketError>> {
    let (blobs, mut known, mut complete, mut after) = (&backend.files, 0, true, None);
    loop {
        let page = with_state(backend, move |state| {
            state.cold_files(after.as_ref(), PAGE).map_err(|error| unavailable(error.to_string()))
        });
        let (page, last) = page.await.map_err(|_| None)?;
        let files: Vec<ColdFile> = page.iter().map(|(id, size, cold)| cold_file(*id, *size, cold)).collect();
        known += files.len() as u64;
        for id in blobs.with_bucket(move |store| store.absent(&files)).await.map_err(Some)? {
            complete &= blobs.cold.suspects.add(id, false);
        }
        if last.is_none() {
            blobs.cold.known.store(known, Relaxed);
            return Ok(complete);
        }
        after = last;
    }
}

async fn mend_suspects(backend: &Arc<NodeBackend>) {
    let (blobs, suspects) = (&backend.files, &backend.files.cold.suspects);
    loop {
        let due: Vec<(Id, Instant)> = {
            let (files, now) = (suspects.files.lock(), Instant::now());
            let due = files.iter().filter(|(_, suspect)| suspect.due <= now);
            due.map(|(id, suspect)| (*id, suspect.due)).take(LISTED_MAX).collect()
        };
        // A bucket that fails as a whole has its own alarm, and says nothing about single objects.
        if due.is_empty() || !blobs.cold.passed_check() {
            backend.alarms.sleep(super::duty("mending the bucket"), IDLE).await;
            continue;
        }
        for (id, was_due) in due {
            let outcome = mend(backend, id).await;
            let mut files = suspects.files.lock();
            let Some(suspect) = files.get_mut(&id) else { continue };
            match outcome {
                Ok(true) => drop(files.remove(&id)),
                // A replica has been restored meanwhile.
                _ if suspect.due != was_due => {}
                Ok(false) => {
                    // One lost object is rarely alone.
                    if !std::mem::replace(&mut suspect.broken, true) {
                        suspects.compare_soon();
                    }
                    suspect.due = Instant::now() + RETRY_INTERVALS * interval(&blobs.settings);
                }
                Err(_) => suspect.due = Instant::now() + interval(&blobs.settings),
            }
        }
        let (count, first) = suspects.broken();
        let reason = first.first().map(|first| {
            format!(
                "{count} files are missing or damaged in the bucket and were not replaced, such as {}",
                hex::encode(first)
            )
        });
        blobs.alarms.set(kinds::BUCKET_DAMAGED, reason);
    }
}

/// Checks a file's object, and replaces it if necessary. Returns false if it stays missing or damaged.
async fn mend(backend: &Arc<NodeBackend>, id: Id) -> Result<bool, Failure> {
    let blobs = &backend.files;
    let Some(file) = with_state(backend, move |state| look_up(state, &id)).await? else { return Ok(true) };
    let track = || {
        let blobs = blobs.clone();
        with_state(backend, move |state| cache::track(&blobs, state, &id))
    };
    track().await?;
    let verified = file.clone();
    match blobs.with_bucket(move |store| store.verify(&verified)).await {
        Ok(()) => return Ok(true),
        Err(error) if is_of_object(&error) => {
            tracing::warn!(file = hex::encode(id), %error, "a moved file is unsound")
        }
        Err(error) => return Err(out_of_reach(error)),
    }
    {
        let turn = blobs.locks.acquire(&id).await;
        if !blobs.is_intact(id).await? && peers::fetch(backend, &turn, id, file.size, &[]).await.is_err() {
            return Ok(false);
        }
    }
    track().await?;
    let files = blobs.store()?.clone();
    let stored = blobs.with_bucket(move |store| {
        Ok(files.read(&id).map_err(Into::into).and_then(|plain| store.store(&file, plain)).is_ok())
    });
    Ok(stored.await == Ok(true))
}
