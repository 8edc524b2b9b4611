//! Keeps the local replicas of moved files within `files.cache_bytes_max`.

use super::{Activity, BlobStore, IDLE, catch_up, interval, is_of_object, look_up, out_of_reach, with_state};
use crate::{failure::Failure, node_backend::NodeBackend};
use futures::{StreamExt as _, stream};
use okno_runtime::query::Snapshot;
use okno_storage::files::Id;
use std::sync::{Arc, atomic::Ordering::Relaxed};

const PAGE: usize = 4_096;
/// The number of replicas that are evicted concurrently.
const EVICTIONS_MAX: usize = 4;

pub(super) async fn run(backend: &Arc<NodeBackend>) {
    let blobs = &backend.files;
    loop {
        let pause = match trim(backend).await {
            Ok(true) => IDLE,
            // The excess cannot go yet.
            Ok(false) => interval(&blobs.settings).min(10 * IDLE),
            Err(failure) => {
                tracing::debug!(?failure, "the cache of files was not trimmed");
                interval(&blobs.settings)
            }
        };
        backend.alarms.sleep(super::duty("bucket cache"), pause).await;
    }
}

/// Counts the local replica of a file towards the cache if the file is in the bucket, and otherwise not. Blocks.
pub(super) fn track(blobs: &BlobStore, state: &Snapshot, id: &Id) -> Result<(), Failure> {
    match look_up(state, id)? {
        Some(file) if blobs.store()?.has(id) => blobs.cold.cache.lock().insert(*id, file.size, false),
        _ => blobs.cold.cache.lock().remove(id),
    }
    Ok(())
}

/// Evicts replicas until the cache is within its bounds. Returns true if it is.
async fn trim(backend: &Arc<NodeBackend>) -> Result<bool, Failure> {
    let blobs = &backend.files;
    let exceeds = || blobs.cold.cache.lock().exceeds(blobs.settings.cache_bytes_max.as_u64());
    if !exceeds() && std::mem::take(&mut blobs.cold.cache.lock().incomplete) {
        list_disk(backend).await.inspect_err(|_| blobs.cold.cache.lock().incomplete = true)?;
    }
    if !exceeds() {
        return Ok(true);
    }
    let order = blobs.cold.cache.lock().eviction_order();
    for batch in order.chunks(EVICTIONS_MAX) {
        if !exceeds() {
            break;
        }
        let evictions =
            stream::iter(batch.to_vec()).map(|id| evict(backend, id)).buffer_unordered(EVICTIONS_MAX);
        evictions.collect::<Vec<_>>().await.into_iter().collect::<Result<(), _>>()?;
    }
    Ok(!exceeds())
}

async fn list_disk(backend: &Arc<NodeBackend>) -> Result<(), Failure> {
    let mut after = None;
    loop {
        let page = backend.files.with_store(move |files| files.list(after.as_ref(), PAGE)).await?;
        let Some(last) = page.last().copied() else { return Ok(()) };
        after = Some(last);
        let blobs = backend.files.clone();
        with_state(backend, move |state| page.iter().try_for_each(|id| track(&blobs, state, id))).await?;
    }
}

/// Removes a replica if the bucket has a sound copy. It is safe against an upload of the same content for the reason
/// that the sweep is: such an upload has pinned the replica, or has committed, which ends the file's stay in the bucket.
async fn evict(backend: &Arc<NodeBackend>, id: Id) -> Result<(), Failure> {
    let blobs = &backend.files;
    let is_needed = || {
        let cache = blobs.cold.cache.lock();
        // An upload from before the node started cannot rely on a replica that was fetched since.
        let may_be_pinned = !cache.was_fetched(&id) || blobs.pins.lock().contains_key(&id);
        cache.is_in_use(&id) || (may_be_pinned && blobs.is_pinned(&id))
    };
    if is_needed() || blobs.cold.suspects.contains(&id) {
        return Ok(());
    }
    let Some(file) = with_state(backend, move |state| look_up(state, &id)).await? else {
        blobs.cold.cache.lock().remove(&id);
        return Ok(());
    };
    let verified = file.clone();
    match blobs.with_bucket(move |store| store.verify(&verified)).await {
        Ok(()) => {}
        Err(error) if is_of_object(&error) && blobs.cold.passed_check() => {
            blobs.cold.suspects.add(id, true);
            return Ok(());
        }
        Err(error) => {
            blobs.report(Activity::Read, Some(format!("a file was not read back: {error}")));
            return Err(out_of_reach(error));
        }
    }
    let _turn = blobs.locks.acquire(&id).await;
    if is_needed() {
        return Ok(());
    }
    catch_up(backend).await?;
    if with_state(backend, move |state| look_up(state, &id)).await? == Some(file) {
        let removed = blobs.with_store(move |files| files.remove(&id)).await?;
        blobs.cold.cache.lock().remove(&id);
        blobs.cold.evicted.fetch_add(u64::from(removed), Relaxed);
    }
    Ok(())
}
