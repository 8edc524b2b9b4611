//! Background passes over the files on disk. The scrub rereads every replica to detect corruption. The sweep
//! removes abandoned uploads, and replicas of files that the state does not know.

use crate::{failure::Failure, node_backend::NodeBackend};
use okno_domain::file::FileId;
use okno_infra::alarms::Duty;
use okno_runtime::files::FileStatus;
use okno_storage::{
    error::StorageError,
    files::{FOLDER, FileError, Id},
};
use std::{
    io::Read,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, Instant, SystemTime},
};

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
const REMOVAL: Duty = Duty::new("file removal");
const SCRUB: Duty = Duty::new("file scrub");

pub async fn run(backend: &Arc<NodeBackend>) {
    let settings = &backend.files.settings;
    let sweeps = async {
        let interval = SWEEP_EVERY.min(settings.orphans_kept.min(settings.unfinished_kept) / 4);
        let mut pause = interval;
        loop {
            backend.alarms.sleep(REMOVAL, pause).await;
            let swept = sweep(backend, || backend.alarms.progress(REMOVAL)).await;
            backend.alarms.report(REMOVAL, &swept);
            pause = if swept.is_ok() { interval } else { interval.min(RETRY_AFTER) };
        }
    };
    let scrubs = async {
        loop {
            backend.alarms.progress(SCRUB);
            let pause = scrub(backend).await;
            backend.alarms.report(SCRUB, &pause);
            backend.alarms.sleep(SCRUB, pause.unwrap_or(RETRY_AFTER)).await;
        }
    };
    tokio::join!(sweeps, scrubs);
}

/// Sweeps for a purge, whose own deadline covers that. Returns the number of erased files that stay for an upload.
pub(crate) async fn sweep_now(backend: &Arc<NodeBackend>) -> Result<usize, Failure> {
    sweep(backend, || ()).await
}

async fn sweep(backend: &Arc<NodeBackend>, progress: impl Fn()) -> Result<usize, Failure> {
    let blobs = &backend.files;
    blobs.pins.lock().retain(|_, (at, _)| at.elapsed() < blobs.pin_duration());
    blobs.uploads.lock().forget_older(blobs.settings.unfinished_kept);
    let before = ago(blobs.settings.unfinished_kept);
    let (_, bytes) = blobs.with_store(move |files| files.sweep_partials(before)).await?;
    blobs.metrics.unfinished_bytes.store(bytes, Relaxed);
    let (mut after, mut kept) = (None, 0);
    loop {
        let page = blobs.with_store(move |files| files.next_folder(after.as_ref())).await?;
        let Some(last) = page.last().copied() else { return Ok(kept) };
        after = Some(last);
        progress();
        let reading = backend.clone();
        let found = blobs.blocking(move || {
            let (mut removable, mut pinned) = (Vec::new(), 0);
            for id in page {
                if is_removable(&reading, &id)? {
                    removable.push(id);
                } else if reading.files.is_pinned(&id) && erased_stored_at(&reading, &id)?.is_some() {
                    pinned += 1;
                }
            }
            Ok::<_, StorageError>((removable, pinned))
        });
        let (removable, pinned) = found.await?.map_err(|error| backend.storage_failure(error))?;
        kept += pinned;
        for id in removable {
            remove(backend, id).await?;
            progress();
        }
    }
}

fn ago(time: Duration) -> SystemTime {
    SystemTime::now().checked_sub(time).unwrap_or(SystemTime::UNIX_EPOCH)
}

/// Returns whether a replica may be removed according to this node's applied state.
fn is_removable(backend: &NodeBackend, id: &Id) -> Result<bool, StorageError> {
    let (blobs, status) = (&backend.files, backend.file_status(id)?);
    let old = |at| at < ago(blobs.settings.orphans_kept);
    let old =
        status == FileStatus::Unknown && blobs.store().is_ok_and(|files| files.written_at(id).is_ok_and(old));
    Ok(okno_runtime::files::may_delete(status, is_needed(backend, id)?, old))
}

/// Returns when a file that is now erased was stored.
fn erased_stored_at(backend: &NodeBackend, id: &Id) -> Result<Option<SystemTime>, StorageError> {
    if backend.file_status(id)? != FileStatus::Removed {
        return Ok(None);
    }
    let stored_ms = backend.query.snapshot()?.erased_file_stored_ms(FileId(*id))?;
    Ok(stored_ms.map(|ms| SystemTime::UNIX_EPOCH + Duration::from_millis(ms.unsigned_abs())))
}

/// Returns true if an upload may still rely on a replica. An erased file is not kept for the upload that stored it,
/// only for a later one.
fn is_needed(backend: &NodeBackend, id: &Id) -> Result<bool, StorageError> {
    let blobs = &backend.files;
    Ok(blobs.is_pinned(id)
        && erased_stored_at(backend, id)?.is_none_or(|stored| {
            let (later, pin) = (stored + CLOCK_SLACK, blobs.pins.lock().get(id).copied());
            let before_start = later.max(ago(blobs.pin_duration()))..ago(blobs.started.elapsed());
            match pin {
                Some((_, at)) => at >= later,
                None => blobs
                    .store()
                    .is_ok_and(|files| files.written_at(id).is_ok_and(|at| before_start.contains(&at))),
            }
        }))
}

/// Removes a replica if it is still removable after a ReadIndex. This is safe against an upload of the same
/// content: the upload either pinned the replica (protected it from removal for a limited time) before the
/// lock was taken, or finds it gone afterwards. An upload whose pin has expired committed before the
/// ReadIndex, or never will.
async fn remove(backend: &Arc<NodeBackend>, id: Id) -> Result<(), Failure> {
    let _turn = backend.files.locks.acquire(&id).await;
    if backend.blocking_read(|| is_needed(backend, &id))? {
        return Ok(());
    }
    let caught_up = backend.cluster.read_index(Instant::now() + backend.platform.limits().command).await;
    caught_up.map_err(|error| super::unavailable(error.to_string()))?;
    if backend.blocking_read(|| is_removable(backend, &id))?
        && backend.files.with_store(move |files| files.remove(&id)).await?
    {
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
        let page = blobs.with_store(move |files| files.next_folder(after.as_ref())).await?;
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
        backend.alarms.sleep(SCRUB, Duration::from_secs_f64(bytes as f64 / rate as f64)).await;
        if bytes < STEP_BYTES {
            return Ok(Ok(()));
        }
    }
}
