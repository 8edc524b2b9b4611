//! `okno.v1.PictureService`, and pages put together into one PDF. The work is `okno_scans`'s, in a process of its own.
//!
//! A job may take longer than a client waits for one attempt. So it runs apart from its call, and the next attempt joins it.

use crate::{
    backend::Backend, failure::Failure, features::files::store::scan_failure, middleware::CallContext,
    rpc::Routes,
};
use bytes::Bytes;
use futures::{
    FutureExt,
    future::{BoxFuture, Shared},
};
use okno_domain::file::{FileId, FileRef, Media};
use okno_proto::v1::{self};
use okno_scans::{Page, Size};
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::{Request, Response, Status};

/// Jobs that run at a time; the worker's other places are for uploads.
const RUNNING_MAX: usize = 2;
/// Jobs of one kind that run or wait: a browser asks for six pictures at a time.
const OPEN_MAX: usize = 64;
/// Results that are remembered, and their bytes: browsers may keep no picture, and ask again after every turn of a page.
const KEPT_MAX: usize = 512;
const KEPT_BYTES_MAX: usize = 3 << 20;
/// Also how long a document waits for the caller who records it, well within the days that its file lives.
const KEPT_FOR: Duration = Duration::from_secs(900);
/// A place, the process's own time, and the way to a quorum.
const JOB_WITHIN: Duration = Duration::from_secs(300);

type Job<T> = Shared<BoxFuture<'static, Result<T, Failure>>>;

/// Jobs by what they were asked, the oldest first.
struct Jobs<K, T>(Mutex<VecDeque<(K, Job<T>, Instant)>>);

impl<K: PartialEq, T: Clone + Send + Sync + 'static> Jobs<K, T> {
    /// The job for `key`, begun now if there is none. `weight` is the bytes of a result. Failures are not remembered.
    fn join(
        &self,
        key: K,
        weight: impl Fn(&T) -> usize,
        work: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> Result<Job<T>, Failure> {
        let mut jobs = self.0.lock();
        let (mut open, mut kept, mut bytes) = (0, 0, 0);
        for place in (0..jobs.len()).rev() {
            let stays = match jobs[place].1.peek().map(|result| result.as_ref().ok().map(&weight)) {
                None => {
                    open += 1;
                    true
                }
                Some(None) => false,
                Some(Some(weight)) => {
                    (kept, bytes) = (kept + 1, bytes + weight);
                    kept <= KEPT_MAX && bytes <= KEPT_BYTES_MAX && jobs[place].2.elapsed() < KEPT_FOR
                }
            };
            if !stays {
                jobs.remove(place);
            }
        }
        if let Some((_, job, _)) = jobs.iter().find(|(known, ..)| *known == key) {
            return Ok(job.clone());
        }
        if open >= OPEN_MAX {
            return Err(scan_failure(okno_scans::Error::Busy));
        }
        let job = work.boxed().shared();
        tokio::spawn(job.clone());
        jobs.push_back((key, job.clone(), Instant::now()));
        Ok(job)
    }
}

/// Office, name, and the pages with their turns.
type Composition = (String, String, Vec<(FileId, u32, u8)>);

/// What this node draws and composes.
pub struct Easel {
    running: Arc<Semaphore>,
    pictures: Jobs<(FileId, u32, u8, Size), Bytes>,
    documents: Jobs<Composition, FileRef>,
}

impl Default for Easel {
    fn default() -> Self {
        Self {
            running: Arc::new(Semaphore::new(RUNNING_MAX)),
            pictures: Jobs(Mutex::default()),
            documents: Jobs(Mutex::default()),
        }
    }
}

impl Easel {
    /// Waits without a thread. Whoever has waited this long is waited for no more.
    async fn place(&self) -> Result<OwnedSemaphorePermit, Failure> {
        let place = tokio::time::timeout(Duration::from_secs(60), self.running.clone().acquire_owned()).await;
        place.ok().and_then(Result::ok).ok_or_else(|| scan_failure(okno_scans::Error::Busy))
    }
}

impl Backend {
    /// Makes one PDF of these pages (file, its page from 1, quarter turns clockwise) and keeps it. The caller must be able to read each file.
    pub async fn compose_pages(
        self: &Arc<Self>,
        context: &CallContext,
        office: &str,
        name: &str,
        pages: &[(FileRef, u32, u8)],
    ) -> Result<FileRef, Failure> {
        let (mut ids, mut order) = (Vec::new(), Vec::new());
        for (file, number, turn) in pages {
            let place = ids.iter().position(|id| *id == file.id).unwrap_or(ids.len());
            if place == ids.len() {
                ids.push(file.id);
                self.file_readable(context, file.id).await?;
            }
            order.push(Page { file: place, number: *number, turn: *turn });
        }
        let asked = pages.iter().map(|(file, number, turn)| (file.id, *number, *turn)).collect();
        let (backend, context, office, name) =
            (self.clone(), patient(context), office.to_owned(), name.to_owned());
        let key = (office.clone(), name.clone(), asked);
        let work = async move {
            let _place = backend.easel.place().await?;
            let mut readers = Vec::new();
            for id in ids {
                readers.push(backend.read_file(&context, id).await?.1);
            }
            let (worker, count) = (backend.files.worker.clone(), order.len() as u32);
            let write = move |mut output: &mut dyn std::io::Write| {
                worker.compose(readers.into_iter().map(Ok), &order, &mut output).map_err(scan_failure)
            };
            backend.keep_file_from(&context, &office, &name, Media::Pdf, count, write).await
        };
        self.easel
            .documents
            .join(key, |file| file.pages as usize * size_of::<(FileId, u32, u8)>(), work)?
            .await
    }
}

/// The caller's context for a job, which outlives the call.
fn patient(context: &CallContext) -> CallContext {
    let mut context = context.clone();
    context.deadline = Instant::now() + JOB_WITHIN;
    context
}

/// Registers the handlers of `okno.v1.PictureService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().unary(get_picture);
}

async fn get_picture(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::GetPictureRequest,
) -> Result<v1::GetPictureResponse, Failure> {
    let id = FileId::parse(&message.file).ok_or_else(|| {
        Failure::field("file", "ожидаются 64 шестнадцатеричные цифры", "expected 64 hexadecimal digits")
    })?;
    if !matches!(message.turn, 0 | 90 | 180 | 270) {
        return Err(Failure::field("turn", "ожидается 0, 90, 180 или 270", "expected 0, 90, 180 or 270"));
    }
    backend.read_point(&context, message.read.as_ref()).await?;
    // Also for a picture that is remembered: this is the check of who may see it.
    let file = backend.file_readable(&context, id).await?.file;
    if !(1..=file.pages).contains(&message.page) {
        let refusal = okno_scans::Refusal::NoSuchPage { pages: file.pages };
        return Err(Failure::field("page", &refusal.russian(), &refusal.to_string()));
    }
    backend.record_read(&context, &id.entity().to_string())?;
    let (page, turn) = (message.page, (message.turn / 90) as u8);
    let (size, own) = (if message.full { Size::Full } else { Size::Small }, backend.clone());
    let work = async move {
        let _place = own.easel.place().await?;
        let (worker, (_, reader)) = (own.files.worker.clone(), own.read_file(&patient(&context), id).await?);
        let drawn = own.files.blocking(move || worker.draw(reader, page, turn, size)).await?;
        drawn.map(Bytes::from).map_err(scan_failure)
    };
    let job = backend.easel.pictures.join((id, page, turn, size), Bytes::len, work)?;
    Ok(v1::GetPictureResponse { jpeg: job.await?, meta: backend.read_meta() })
}
