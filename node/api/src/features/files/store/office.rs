//! The blob store of an office server, which has no peers and no quorum. A file stays here until the office
//! server (`okno-office`) has uploaded it to the cluster.

use super::{FilesSection, Shelf, shut};
use crate::{
    failure::Failure,
    offline::file_notes::{Papers, WAITING_MAX},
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
const LOOK_EVERY: Duration = Duration::from_secs(2);
const SWEEP_EVERY: Duration = Duration::from_secs(3_600);
const PAGE: usize = 1_024;

impl Shelf {
    /// Creates an office server's blob store over an already open directory.
    pub fn in_office(data_dir: PathBuf, store: Files, papers: Arc<Papers>) -> std::io::Result<Self> {
        let mut shelf = Self::at(FilesSection::default(), data_dir, PathBuf::new(), None)?;
        (shelf.store, shelf.papers) = (store.into(), Some(papers));
        Ok(shelf)
    }

    /// Records that the file must be uploaded to the cluster, which takes the place of replication to a
    /// quorum. The caller must hold the file's lock.
    pub(super) async fn note(
        &self,
        papers: &Arc<Papers>,
        file: &FileRef,
        now_ms: i64,
    ) -> Result<(), Failure> {
        if papers.count() >= WAITING_MAX {
            return Err(shut(Cause::DiskFull));
        }
        let (papers, file) = (papers.clone(), file.clone());
        self.blocking(move || papers.stored(&file, now_ms)).await
    }

    /// Removes a replica if `goes` yields true. The file's lock prevents a concurrent upload of the same
    /// content. The work completes even if the caller stops waiting.
    pub async fn remove_if(
        self: &Arc<Self>,
        id: Id,
        goes: impl Future<Output = bool> + Send + 'static,
    ) -> Result<(), Failure> {
        let shelf = self.clone();
        self.detached(async move {
            let _turn = shelf.turns.take(&id).await;
            if goes.await {
                shelf.with_store(move |files| files.remove(&id)).await?;
            }
            Ok(())
        })
        .await
    }

    /// Removes abandoned uploads, and replicas that a crash has left without a note.
    async fn sweep_office(self: &Arc<Self>, papers: &Arc<Papers>) -> Result<(), Failure> {
        let kept = self.settings.unfinished_kept;
        self.uploads.lock().forget_older(kept);
        self.promised.lock().retain(|_, at| at.elapsed() < self.promised_for());
        self.with_store(move |files| files.sweep_partials(SystemTime::now() - kept)).await?;
        let mut after = None;
        loop {
            let page = self.with_store(move |files| files.list(after.as_ref(), PAGE)).await?;
            let Some(last) = page.last() else { return Ok(()) };
            after = Some(*last);
            for id in page.into_iter().filter(|id| !papers.waits(FileId(*id))) {
                let (shelf, papers) = (self.clone(), papers.clone());
                self.remove_if(id, async move { !papers.waits(FileId(id)) && !shelf.is_promised(&id) })
                    .await?;
            }
        }
    }
}

/// Monitors an office server's free disk space and periodically sweeps its blob store. Runs forever.
pub async fn keep_in_office(shelf: Arc<Shelf>) {
    let Some(papers) = shelf.papers.clone() else { return };
    let mut swept: Option<Instant> = None;
    loop {
        let folder = shelf.data_dir.clone();
        if let Ok(Ok(free)) = shelf.blocking(move || okno_infra::disk::free_bytes(&folder)).await {
            let short = |least| (free < least).then(|| format!("less than {least} bytes are free"));
            shelf.alarms.set(kinds::DISK_FULL, short(FREE_FOR_NEW));
            shelf.alarms.set(kinds::DISK_STOPPED, short(FREE_FOR_BEGUN));
        }
        if swept.is_none_or(|at| at.elapsed() >= SWEEP_EVERY) {
            swept = Some(Instant::now());
            if let Err(failure) = shelf.sweep_office(&papers).await {
                tracing::warn!(reason = failure.reason(), "what is left of files is not removed");
            }
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}
