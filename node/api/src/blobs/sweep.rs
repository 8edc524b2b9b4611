//! Background passes over the files on disk. The scrub rereads every replica to detect corruption. The sweep
//! removes abandoned uploads, and replicas of files that the state does not know.

use crate::{failure::Failure, node_backend::NodeBackend};
use okno_domain::file::FileId;
use okno_infra::alarms::Duty;
use okno_runtime::files::FileStatus;
use okno_storage::files::{FOLDER, FileError, Id};
use std::{
    io::Read,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, Instant, SystemTime},
};

const PAGE: usize = 4_096;
/// The maximum interval between sweeps.
const SWEEP_EVERY: Duration = Duration::from_secs(6 * 3_600);
/// The number of bytes that the scrub reads in one step.
const STEP_BYTES: u64 = 1024 * 1024;
/// The file in `blobs/` that records when the current scrub began and the last file it checked. A scrub takes
/// weeks, so it must survive restarts.
const CHECKPOINT_FILE: &str = "scrubbed";
const CHECKPOINT_EVERY: Duration = Duration::from_secs(60);
const RETRY_AFTER: Duration = Duration::from_secs(60);
/// The difference between this node's clock and replicated time that is allowed for.
const CLOCK_SLACK: Duration = Duration::from_secs(1);

pub async fn run(backend: &Arc<NodeBackend>) {
    let settings = &backend.files.settings;
    let sweeps = async {
        let interval = SWEEP_EVERY.min(settings.orphans_kept.min(settings.unfinished_kept) / 4);
        let mut pause = interval;
        loop {
            tokio::time::sleep(pause).await;
            let swept = sweep(backend).await;
            backend.alarms.report(Duty::new("file removal"), &swept);
            pause = if swept.is_ok() { interval } else { interval.min(RETRY_AFTER) };
        }
    };
    let scrubs = async {
        loop {
            let pause = scrub(backend).await;
            backend.alarms.report(Duty::new("file scrub"), &pause);
            tokio::time::sleep(pause.unwrap_or(RETRY_AFTER)).await;
        }
    };
    tokio::join!(sweeps, scrubs);
}

pub(crate) async fn sweep(backend: &Arc<NodeBackend>) -> Result<(), Failure> {
    let blobs = &backend.files;
    blobs.pins.lock().retain(|_, at| at.elapsed() < blobs.pin_duration());
    blobs.uploads.lock().forget_older(blobs.settings.unfinished_kept);
    let before = ago(blobs.settings.unfinished_kept);
    let (_, bytes) = blobs.with_store(move |files| files.sweep_partials(before)).await?;
    blobs.metrics.unfinished_bytes.store(bytes, Relaxed);
    let mut after = None;
    loop {
        let page = blobs.with_store(move |files| files.list(after.as_ref(), PAGE)).await?;
        let Some(last) = page.last().copied() else { return Ok(()) };
        after = Some(last);
        let reading = backend.clone();
        let found = blobs
            .blocking(move || page.into_iter().filter(|id| is_removable(&reading, id)).collect::<Vec<Id>>());
        for id in found.await? {
            remove(backend, id).await?;
        }
    }
}

fn ago(time: Duration) -> SystemTime {
    SystemTime::now().checked_sub(time).unwrap_or(SystemTime::UNIX_EPOCH)
}

/// Returns whether a replica may be removed according to this node's applied state. Returns false if that
/// cannot be determined.
fn is_removable(backend: &NodeBackend, id: &Id) -> bool {
    let blobs = &backend.files;
    let old = |at| at < ago(blobs.settings.orphans_kept);
    backend.file_status(id).is_ok_and(|status| {
        let old = status == FileStatus::Unknown
            && blobs.store().is_ok_and(|files| files.written_at(id).is_ok_and(old));
        okno_runtime::files::may_delete(status, is_needed(backend, id), old)
    })
}

/// Returns true if an upload may still rely on a replica. An erased file is not kept for the upload that stored it,
/// only for a later one.
fn is_needed(backend: &NodeBackend, id: &Id) -> bool {
    let pinned_at = backend.files.pins.lock().get(id).copied().unwrap_or(backend.files.started);
    let is_older = |stored_ms: i64| {
        let stored = SystemTime::UNIX_EPOCH + Duration::from_millis(stored_ms.unsigned_abs());
        ago(pinned_at.elapsed()) < stored + CLOCK_SLACK
    };
    let stored_ms = || backend.query.snapshot().and_then(|state| state.erased_file_stored_ms(FileId(*id)));
    backend.files.is_pinned(id)
        && !(backend.file_status(id).is_ok_and(|status| status == FileStatus::Removed)
            && stored_ms().is_ok_and(|stored_ms| stored_ms.is_some_and(is_older)))
}

/// Removes a replica if it is still removable after a ReadIndex. This is safe against an upload of the same
/// content: the upload either pinned the replica (protected it from removal for a limited time) before the
/// lock was taken, or finds it gone afterwards. An upload whose pin has expired committed before the
/// ReadIndex, or never will.
async fn remove(backend: &Arc<NodeBackend>, id: Id) -> Result<(), Failure> {
    let _turn = backend.files.locks.acquire(&id).await;
    if is_needed(backend, &id) {
        return Ok(());
    }
    let caught_up = backend.cluster.read_index(Instant::now() + backend.platform.limits().command).await;
    caught_up.map_err(|error| super::unavailable(error.to_string()))?;
    let reading = backend.clone();
    if backend.files.with_store(move |files| Ok(is_removable(&reading, &id) && files.remove(&id)?)).await? {
        tracing::info!(file = hex::encode(id), "a file that nothing names was removed");
        backend.files.metrics.removed.fetch_add(1, Relaxed);
    }
    Ok(())
}

/// Resumes the scrub, or starts a new one if it is due. Returns the time until the next scrub.
async fn scrub(backend: &Arc<NodeBackend>) -> Result<Duration, Failure> {
    let blobs = &backend.files;
    let (path, interval) = (blobs.data_dir.join(FOLDER).join(CHECKPOINT_FILE), blobs.settings.scrub_interval);
    let now = || SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    let from = path.clone();
    let checkpoint = blobs.blocking(move || std::fs::read_to_string(from).unwrap_or_default()).await?;
    let (began, behind) = checkpoint.split_once(' ').unwrap_or_default();
    let (mut began, mut after) = (began.parse().unwrap_or(0), super::known::id_of(behind).ok());
    let left =
        |began: u64| now().checked_sub(began).map(|gone| interval.saturating_sub(Duration::from_secs(gone)));
    if after.is_none() {
        if let Some(left) = left(began).filter(|left| !left.is_zero()) {
            return Ok(left);
        }
        began = now();
    }
    // Losing the checkpoint only causes repeated work.
    let note = |behind: String| {
        let path = path.clone();
        blobs.blocking(move || drop(std::fs::write(path, format!("{began} {behind}"))))
    };
    let mut noted = Instant::now();
    loop {
        let page = blobs.with_store(move |files| files.list(after.as_ref(), PAGE)).await?;
        if page.is_empty() {
            break;
        }
        for id in page {
            match verify_replica(backend, id).await? {
                Ok(()) | Err(FileError::Missing) => {}
                Err(error) => blobs.found_damaged(id, &error),
            }
            after = Some(id);
            if noted.elapsed() >= CHECKPOINT_EVERY {
                note(hex::encode(id)).await?;
                noted = Instant::now();
            }
        }
    }
    note(String::new()).await?;
    blobs.metrics.scrub_passes.fetch_add(1, Relaxed);
    // A scrub cannot detect missing files, so trigger a comparison with the state.
    blobs.missing.compare_soon();
    Ok(left(began).unwrap_or_default().max(Duration::from_secs(1)))
}

/// Reads a whole replica at the scrub rate. This verifies it, because each piece is authenticated with its
/// position, and the end of the replica identifies the file.
async fn verify_replica(backend: &NodeBackend, id: Id) -> Result<Result<(), FileError>, Failure> {
    let blobs = &backend.files;
    let mut reader = match blobs.with_store(move |files| Ok(files.read(&id))).await? {
        Ok(reader) => reader,
        Err(error) => return Ok(Err(error)),
    };
    loop {
        let step = blobs.blocking(move || {
            let read = std::io::copy(&mut reader.by_ref().take(STEP_BYTES), &mut std::io::sink());
            read.map(|bytes| (reader, bytes))
        });
        let bytes;
        (reader, bytes) = match step.await? {
            Ok(read) => read,
            Err(error) => return Ok(Err(error.into())),
        };
        blobs.metrics.scrubbed_bytes.fetch_add(bytes, Relaxed);
        let rate = blobs.settings.scrub_rate.as_u64().max(1);
        tokio::time::sleep(Duration::from_secs_f64(bytes as f64 / rate as f64)).await;
        if bytes < STEP_BYTES {
            return Ok(Ok(()));
        }
    }
}
