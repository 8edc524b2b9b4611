//! The blob store of an office server, which has no peers and no quorum. A file stays here until the office
//! server (`okno-office`) has uploaded it to the cluster. The official blanks in force stay for good.

use super::{BlobStore, FilesSection, intake_closed};
use crate::{
    backend::Backend,
    failure::Failure,
    offline::file_notes::{FileNotes, WAITING_MAX},
};
use okno_domain::file::{FileId, FileRef};
use okno_infra::alarms::kinds;
use okno_runtime::call::Cause;
use okno_storage::files::{Files, Id};
use std::{
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant, SystemTime},
};

/// Disk space reserved for the journal, without which the office cannot work at all. New uploads are rejected
/// below `FREE_FOR_NEW`, and pieces of uploads in progress below `FREE_FOR_BEGUN`.
const FREE_FOR_NEW: u64 = 512 * 1024 * 1024;
const FREE_FOR_BEGUN: u64 = 256 * 1024 * 1024;
const POLL_INTERVAL: Duration = Duration::from_secs(2);
const SWEEP_EVERY: Duration = Duration::from_secs(3_600);
const PAGE: usize = 1_024;

impl BlobStore {
    /// Creates an office server's blob store over an already open directory.
    pub fn in_office(data_dir: PathBuf, store: Files, notes: Arc<FileNotes>) -> std::io::Result<Self> {
        let mut blobs = Self::at(FilesSection::default(), data_dir, PathBuf::new(), None)?;
        (blobs.store, blobs.notes) = (store.into(), Some(notes));
        Ok(blobs)
    }

    /// Records that the file must be uploaded to the cluster, which takes the place of replication to a
    /// quorum. The caller must hold the file's lock.
    pub(super) async fn note(
        &self,
        notes: &Arc<FileNotes>,
        file: &FileRef,
        now_ms: i64,
    ) -> Result<(), Failure> {
        if notes.count() >= WAITING_MAX {
            return Err(intake_closed(Cause::DiskFull));
        }
        let (notes, file) = (notes.clone(), file.clone());
        self.blocking(move || notes.stored(&file, now_ms)).await
    }

    /// Removes a replica if `should_remove` yields true. The file's lock prevents a concurrent upload of the same
    /// content. The work completes even if the caller stops waiting.
    pub async fn remove_if(
        self: &Arc<Self>,
        id: Id,
        should_remove: impl Future<Output = bool> + Send + 'static,
    ) -> Result<(), Failure> {
        let blobs = self.clone();
        self.detached(async move {
            let _turn = blobs.locks.acquire(&id).await;
            if should_remove.await {
                blobs.with_store(move |files| files.remove(&id)).await?;
            }
            Ok(())
        })
        .await
    }

    /// Removes abandoned uploads, and replicas that are neither among `blanks` nor recorded as waiting for
    /// upload. A crash or a replaced blank leaves such replicas behind.
    async fn sweep_office(
        self: &Arc<Self>,
        notes: &Arc<FileNotes>,
        blanks: &[FileRef],
    ) -> Result<(), Failure> {
        let max_age = self.settings.unfinished_kept;
        self.uploads.lock().forget_older(max_age);
        self.pins.lock().retain(|_, (at, _)| at.elapsed() < self.pin_duration());
        self.with_store(move |files| files.sweep_partials(SystemTime::now() - max_age)).await?;
        let mut after = None;
        loop {
            let page = self.with_store(move |files| files.list(after.as_ref(), PAGE)).await?;
            let Some(last) = page.last() else { return Ok(()) };
            after = Some(*last);
            let is_needed = |id: FileId| notes.is_waiting(id) || blanks.iter().any(|blank| blank.id == id);
            for id in page.into_iter().filter(|id| !is_needed(FileId(*id))) {
                let (blobs, notes) = (self.clone(), notes.clone());
                self.remove_if(id, async move { !notes.is_waiting(FileId(id)) && !blobs.is_pinned(&id) })
                    .await?;
            }
        }
    }
}

/// Monitors an office server's free disk space and periodically sweeps its blob store. Runs forever.
pub async fn run_in_office(backend: Arc<Backend>) {
    let blobs = backend.files.clone();
    let Some(notes) = blobs.notes.clone() else { return };
    let mut swept: Option<Instant> = None;
    loop {
        let folder = blobs.data_dir.clone();
        if let Ok(Ok(free)) = blobs.blocking(move || okno_infra::disk::free_bytes(&folder)).await {
            let short = |least| (free < least).then(|| format!("less than {least} bytes are free"));
            blobs.alarms.set(kinds::DISK_FULL, short(FREE_FOR_NEW));
            blobs.alarms.set(kinds::DISK_STOPPED, short(FREE_FOR_BEGUN));
        }
        if swept.is_none_or(|at| at.elapsed() >= SWEEP_EVERY) {
            swept = Some(Instant::now());
            let sweep = async {
                let backend = backend.clone();
                let blanks = blobs.blocking(move || backend.blanks_in_force()).await??;
                blobs.sweep_office(&notes, &blanks).await
            };
            if let Err(failure) = sweep.await {
                tracing::warn!(reason = failure.reason(), "what is left of files is not removed");
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
