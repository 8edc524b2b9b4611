//! Renders pages as images (`okno.v1.PictureService`) and composes pages into one PDF. `okno_scans` does the
//! work in a separate process.
//!
//! A job may take longer than a client waits for one attempt. It therefore runs independently of its call,
//! and a retry joins the running job.

use crate::{
    blobs::scan_failure,
    call::{Call, ReadCall},
    failure::{Failure, Result},
    rpc::Routes,
};
use bytes::Bytes;
use futures::{
    FutureExt,
    future::{BoxFuture, Shared},
};
use okno_domain::file::{FileId, FileRef, Media};
use okno_infra::shares::{Turn, Turns};
use okno_proto::v1::{self};
use okno_scans::{Extras, LaterChange, Page, Size};
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

/// The maximum number of jobs running at once. The scan worker's other slots are for uploads.
const RUNNING_MAX: usize = 2;
/// The maximum number of waiting jobs. A browser requests six images at a time.
const WAITING_MAX: usize = 128;
/// The maximum number and total size of cached results. Browsers may not cache the images, and request them
/// again after every page rotation.
const CACHED_MAX: usize = 512;
const CACHED_BYTES_MAX: usize = 3 << 20;
/// How long a result is cached. A composed document waits this long for the caller to record it, which is
/// well within its file's retention period.
const CACHE_TTL: Duration = Duration::from_secs(900);
/// The deadline of a job. It covers the wait for a slot, the worker's time limit, and replication to a
/// quorum.
const JOB_TIMEOUT: Duration = Duration::from_secs(300);

type Job<T> = Shared<BoxFuture<'static, Result<T>>>;

/// Running jobs and cached results by key, oldest first.
struct Jobs<K, T>(Mutex<VecDeque<(K, Job<T>, Instant)>>);

impl<K: PartialEq, T: Clone + Send + Sync + 'static> Jobs<K, T> {
    /// Returns the job for `key`, starting `work` if there is none. `weight` gives a result's size in bytes.
    /// Failures are not cached.
    fn join(
        &self,
        key: K,
        weight: impl Fn(&T) -> usize,
        work: impl Future<Output = Result<T>> + Send + 'static,
    ) -> Job<T> {
        let mut jobs = self.0.lock();
        let (mut cached, mut bytes) = (0, 0);
        for slot in (0..jobs.len()).rev() {
            let stays = match jobs[slot].1.peek().map(|result| result.as_ref().ok().map(&weight)) {
                None => true,
                Some(None) => false,
                Some(Some(weight)) => {
                    (cached, bytes) = (cached + 1, bytes + weight);
                    cached <= CACHED_MAX && bytes <= CACHED_BYTES_MAX && jobs[slot].2.elapsed() < CACHE_TTL
                }
            };
            if !stays {
                jobs.remove(slot);
            }
        }
        if let Some((_, job, _)) = jobs.iter().find(|(known, ..)| *known == key) {
            return job.clone();
        }
        let job = work.boxed().shared();
        tokio::spawn(job.clone());
        jobs.push_back((key, job.clone(), Instant::now()));
        job
    }
}

/// The key of a composition job: the office, the file name, and the pages with their rotations.
type Composition = (String, String, Vec<(FileId, u32, u8)>);

/// Runs and caches this node's page rendering and PDF composition jobs.
pub struct PageRenderer {
    turns: Turns,
    pictures: Jobs<(FileId, u32, u8, Size), Bytes>,
    blank_checks: Jobs<(FileId, u32), bool>,
    documents: Jobs<Composition, FileRef>,
    extras: Jobs<FileId, Extras>,
}

impl Default for PageRenderer {
    fn default() -> Self {
        Self {
            turns: Turns::new(RUNNING_MAX, WAITING_MAX),
            pictures: Jobs(Mutex::default()),
            blank_checks: Jobs(Mutex::default()),
            documents: Jobs(Mutex::default()),
            extras: Jobs(Mutex::default()),
        }
    }
}

impl Call {
    /// Waits for the caller's turn without occupying a thread. Gives up after a minute, when nobody is waiting any more.
    async fn page_turn(&self) -> Result<Turn> {
        let turn = self.page_renderer.turns.take(&self.caller().principal);
        let turn = tokio::time::timeout(Duration::from_secs(60), turn).await;
        turn.ok().flatten().ok_or_else(|| scan_failure(okno_scans::Error::Busy))
    }

    /// Compares a PDF's pages with those of its earlier versions, each given by its length in bytes.
    pub(crate) async fn later_changes(&self, pdf: Vec<u8>, lengths: Vec<usize>) -> Result<Vec<LaterChange>> {
        let (_place, worker) = (self.page_turn().await?, self.files.worker.clone());
        self.files.blocking(move || worker.later_changes(&pdf[..], lengths)).await?.map_err(scan_failure)
    }

    /// Composes pages into one PDF and stores it. Each page is a file, a page number from 1, and clockwise
    /// quarter turns. Fails unless the caller may read every file.
    pub async fn compose_pages(
        &self,
        office: &str,
        name: &str,
        pages: &[(FileRef, u32, u8)],
    ) -> Result<FileRef> {
        let (mut ids, mut counts, mut order) = (Vec::new(), Vec::new(), Vec::new());
        for (file, number, turn) in pages {
            let slot = ids.iter().position(|id| *id == file.id).unwrap_or(ids.len());
            if slot == ids.len() {
                ids.push(file.id);
                counts.push(file.pages);
                self.file_readable(file.id).await?;
            }
            order.push(Page { file: slot, number: *number, turn: *turn });
        }
        let page_keys = pages.iter().map(|(file, number, turn)| (file.id, *number, *turn)).collect();
        let (job, office, name) = (self.with_timeout(JOB_TIMEOUT), office.to_owned(), name.to_owned());
        let key = (office.clone(), name.clone(), page_keys);
        let work = async move {
            let _place = job.page_turn().await?;
            let mut readers = Vec::new();
            for id in ids {
                readers.push(job.read_file(id).await?.1);
            }
            let (worker, count) = (job.files.worker.for_counts(counts), order.len() as u32);
            let write = move |mut output: &mut dyn std::io::Write| {
                worker.compose(readers.into_iter().map(Ok), &order, &mut output).map_err(scan_failure)
            };
            job.store_file_from(&office, &name, Media::Pdf, count, write).await
        };
        self.page_renderer
            .documents
            .join(key, |file| file.pages as usize * size_of::<(FileId, u32, u8)>(), work)
            .await
    }

    /// Returns the byte ranges of the signatures inside a PDF that the caller may read.
    pub(crate) async fn signed_ranges(&self, id: FileId) -> Result<Vec<Vec<i64>>> {
        let _place = self.page_turn().await?;
        let (worker, (_, reader)) = (self.files.worker.clone(), self.read_file(id).await?);
        self.files.blocking(move || worker.signed_ranges(reader)).await?.map_err(scan_failure)
    }

    /// Returns what a PDF holds besides its pages. Access must have been checked already.
    pub async fn extras_of(&self, id: FileId) -> Result<v1::FileExtras> {
        let own = self.with_timeout(JOB_TIMEOUT);
        let work = async move {
            let _place = own.page_turn().await?;
            let (worker, (_, reader)) = (own.files.worker.clone(), own.read_file(id).await?);
            own.files.blocking(move || worker.extras(reader)).await?.map_err(scan_failure)
        };
        let extras = self.page_renderer.extras.join(id, |_| size_of::<Extras>(), work).await?;
        Ok(v1::FileExtras { has_signature: extras.is_signed, attachments: extras.attachments })
    }
}

/// Registers the handlers of `okno.v1.PictureService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().unary(get_picture);
}

async fn get_picture(call: ReadCall, message: v1::GetPictureRequest) -> Result<v1::GetPictureResponse> {
    let id = FileId::parse(&message.file).ok_or_else(|| {
        Failure::field("file", "ожидаются 64 шестнадцатеричные цифры", "expected 64 hexadecimal digits")
    })?;
    if !matches!(message.turn, 0 | 90 | 180 | 270) {
        return Err(Failure::field("turn", "ожидается 0, 90, 180 или 270", "expected 0, 90, 180 or 270"));
    }
    let call = call.read_barrier(message.read.as_ref()).await?;
    // This is the access check, so it is needed for cached images too.
    let file = call.file_downloadable(id, "").await?.file;
    if !(1..=file.pages).contains(&message.page) {
        let refusal = okno_scans::Refusal::NoSuchPage { pages: file.pages };
        return Err(Failure::field("page", &refusal.russian(), &refusal.to_string()));
    }
    call.record_file_read(id)?;
    if message.check_blank {
        let blank = is_blank(&call, &file, message.page).await?;
        return Ok(v1::GetPictureResponse { meta: call.read_meta(), blank, ..Default::default() });
    }
    let (page, turn) = (message.page, (message.turn / 90) as u8);
    let size = match (message.print, message.full) {
        (true, _) => Size::Print,
        (_, true) => Size::Full,
        _ => Size::Small,
    };
    let own = call.clone();
    let work = async move {
        let _place = own.page_turn().await?;
        let (worker, (_, reader)) = (
            own.files.worker.for_counts(vec![file.pages]),
            own.with_timeout(JOB_TIMEOUT).read_file(id).await?,
        );
        let drawn = own.files.blocking(move || worker.draw(reader, page, turn, size)).await?;
        drawn.map(Bytes::from).map_err(scan_failure)
    };
    let job = call.page_renderer.pictures.join((id, page, turn, size), Bytes::len, work);
    Ok(v1::GetPictureResponse { jpeg: job.await?, meta: call.read_meta(), blank: false })
}

/// Returns true if a page is blank. The caller must have checked the access to the file.
async fn is_blank(call: &Call, file: &FileRef, page: u32) -> Result<bool> {
    let (own, id, pages) = (call.with_timeout(JOB_TIMEOUT), file.id, file.pages);
    let work = async move {
        let _place = own.page_turn().await?;
        let (worker, (_, reader)) = (own.files.worker.for_counts(vec![pages]), own.read_file(id).await?);
        own.files.blocking(move || worker.is_empty(reader, page)).await?.map_err(scan_failure)
    };
    call.page_renderer.blank_checks.join((id, page), |_| 0, work).await
}
