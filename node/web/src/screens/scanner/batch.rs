//! Runs a scanner and uploads its pages like any other files. Scanning does not wait for the uploads, because a
//! scanner gives up a job whose pages are not fetched.

use super::words::{self, Progress};
use crate::{prelude::*, screens::scans::edit::FILES_MAX};
use axum::body::Bytes;
use http::StatusCode;
use okno_client::v1::FileRef;
use okno_escl::{Patience, Problem, Scanner, Settings, Source};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch},
    time::{Instant, sleep},
};

/// The number of scans that one server runs at once.
const RUNS_MAX: usize = 32;
/// The total size of the scanned files that wait for their upload. It exceeds the limit of one file.
const WAITING_BYTES_MAX: usize = 64 << 20;
/// The number of pages in one run, including the dropped ones.
const SIDES_MAX: usize = 400;
/// How long a call is repeated while the cluster does not answer, and the pause between the attempts.
const RETRY_TIME: Duration = Duration::from_secs(120);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// The scans that this server is running.
pub struct Scanners {
    /// The addresses of the scanners in use. There are at most as many as runs.
    in_use: Arc<Mutex<BTreeSet<String>>>,
    runs: Arc<Semaphore>,
    waiting_bytes: Arc<Semaphore>,
}

impl Default for Scanners {
    fn default() -> Self {
        let limit = |most| Arc::new(Semaphore::new(most));
        Self { in_use: Arc::default(), runs: limit(RUNS_MAX), waiting_bytes: limit(WAITING_BYTES_MAX) }
    }
}

/// The use of a scanner by one run. Dropping it frees the scanner.
struct Turn(Arc<Mutex<BTreeSet<String>>>, String);

fn lock(in_use: &Mutex<BTreeSet<String>>) -> MutexGuard<'_, BTreeSet<String>> {
    in_use.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Drop for Turn {
    fn drop(&mut self) {
        lock(&self.0).remove(&self.1);
    }
}

/// The reason why a run ended before the paper did.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Stop {
    Scanner(Problem),
    /// A page was not stored.
    Upload(PageError),
    /// The document has as many files as it may have.
    Full,
}

/// What became of one scanned side of a sheet.
enum Side {
    Kept(FileRef, u32),
    Blank,
    /// The file is byte for byte one that the document has, and a document has each file once.
    Repeated,
}

/// The result of one press of the button.
#[derive(Debug, Clone, Default)]
pub struct Batch {
    /// The pages to add: a file and a page number each.
    pub pages: Vec<(FileRef, u32)>,
    /// The number of sheets that were scanned completely.
    pub sheets: u32,
    pub blank: usize,
    pub repeated: usize,
    pub from_glass: bool,
    pub stop: Option<Stop>,
}

impl Batch {
    /// Counts the sides. A sheet of which an interruption left only the front is dropped, because it is scanned again.
    fn of(mut sides: Vec<Side>, source: Option<Source>, stop: Option<Stop>) -> Self {
        let per_sheet = if source == Some(Source::Duplex) { 2 } else { 1 };
        if stop.is_some() {
            sides.truncate(sides.len() - sides.len() % per_sheet);
        }
        let sheets = u32::try_from(sides.len().div_ceil(per_sheet)).unwrap_or(u32::MAX);
        let mut batch = Self { sheets, from_glass: source == Some(Source::Glass), stop, ..Self::default() };
        for side in sides {
            match side {
                Side::Kept(file, page) => batch.pages.push((file, page)),
                Side::Blank => batch.blank += 1,
                Side::Repeated => batch.repeated += 1,
            }
        }
        batch
    }
}

/// Repeats a call while the cluster does not answer. No browser does that for a scan.
pub async fn patiently<T, F: Future<Output = PageResult<T>>>(call: impl Fn() -> F) -> PageResult<T> {
    let until = Instant::now() + RETRY_TIME;
    loop {
        match call().await {
            Err(error) if error.status == StatusCode::SERVICE_UNAVAILABLE && Instant::now() < until => {}
            done => return done,
        }
        sleep(RETRY_PAUSE).await;
    }
}

/// Returns the name of a document's `number`-th file.
pub(super) fn file_name(number: usize, file: &FileRef) -> String {
    format!("Скан {number}.{}", file.media_type.rsplit('/').next().unwrap_or_default().replace("jpeg", "jpg"))
}

/// A scanned file with its share of the memory limit.
type Waiting = (Bytes, OwnedSemaphorePermit);

/// One run of a scanner.
pub(super) struct Run {
    signed: SignedIn,
    office: String,
    scanner: v1::WindowScanner,
    settings: Settings,
    drop_blank: bool,
    files: Vec<String>,
    progress: watch::Sender<Progress>,
    turn: Option<Turn>,
    _place: OwnedSemaphorePermit,
}

impl Run {
    /// Reserves the scanner. `files` are the ids of the files that the document has.
    pub fn begin(
        signed: SignedIn,
        scanner: v1::WindowScanner,
        settings: Settings,
        drop_blank: bool,
        files: Vec<String>,
    ) -> PageResult<Self> {
        let (l, office, scanners) = (signed.l, signed.office()?.code.clone(), &signed.visit.app.scanners);
        if files.len() >= FILES_MAX {
            return Err(PageError::new(l, words::stop(l, &Stop::Full)));
        }
        let place = scanners.runs.clone().try_acquire_owned().map_err(|_| {
            let russian = "Сервер сейчас занят сканами других окон. Повторите через минуту.";
            PageError::new(
                l,
                l.t(russian, "The server is busy with other windows' scans. Try again in a minute."),
            )
        })?;
        if !lock(&scanners.in_use).insert(scanner.address.clone()) {
            return Err(PageError::new(l, words::problem(l, &Problem::Busy)));
        }
        let turn = Some(Turn(scanners.in_use.clone(), scanner.address.clone()));
        let progress = watch::Sender::new(Progress::default());
        Ok(Self { signed, office, scanner, settings, drop_blank, files, progress, turn, _place: place })
    }

    pub fn progress(&self) -> watch::Receiver<Progress> {
        self.progress.subscribe()
    }

    pub async fn scan(mut self) -> Batch {
        let ((to, from), turn, mut sides) = (mpsc::channel(SIDES_MAX), self.turn.take(), Vec::new());
        let fetch = async {
            let _turn = turn;
            self.fetch(to).await
        };
        let ((source, fetched), stored) = tokio::join!(fetch, self.store(from, &mut sides));
        if let Err(problem) = &fetched {
            tracing::info!(scanner = self.scanner.address, %problem, "a scan has stopped");
        }
        Batch::of(sides, source, stored.err().or(fetched.err().map(Stop::Scanner)))
    }

    /// Passes the scanner's files on until the paper ends or the receiver is dropped. Returns the source that was used.
    async fn fetch(&self, to: mpsc::Sender<Waiting>) -> (Option<Source>, Result<(), Problem>) {
        let started = async {
            Scanner::new(&self.scanner.address, &self.scanner.fingerprint, Patience::default())?
                .start(self.settings)
                .await
        };
        let mut job = match started.await {
            Ok(job) => job,
            Err(problem) => return (None, Err(problem)),
        };
        let pass_on = async {
            while let Some(bytes) = job.next().await? {
                self.progress.send_modify(|progress| progress.scanned += 1);
                let memory = self.signed.visit.app.scanners.waiting_bytes.clone();
                let share = memory.acquire_many_owned(bytes.len().min(WAITING_BYTES_MAX) as u32).await;
                let share = share.map_err(|_| Problem::Stopped)?;
                to.send((bytes, share)).await.map_err(|_| Problem::Stopped)?;
            }
            Ok(())
        };
        let end = tokio::select! { end = pass_on => end, () = to.closed() => Err(Problem::Stopped) };
        let source = job.source();
        job.finish().await;
        (Some(source), end)
    }

    /// Uploads the files in order, and records each of their pages in `sides`.
    async fn store(&self, mut from: mpsc::Receiver<Waiting>, sides: &mut Vec<Side>) -> Result<(), Stop> {
        let (signed, mut files) = (&self.signed, self.files.clone());
        while let Some((bytes, _share)) = from.recv().await {
            // The name has no extension, because only the content says what a scanner has sent.
            let upload = || async {
                let uploaded = signed.client.upload_file(&self.office, "Скан", &bytes).await;
                uploaded.map_err(|error| PageError::of(signed.l, &error))
            };
            let mut file = patiently(upload).await.map_err(Stop::Upload)?;
            if file.pages == 0 {
                return Err(Stop::Scanner(Problem::Failed("it sent a file without pages".to_owned())));
            }
            file.name = file_name(files.len() + 1, &file);
            let (repeated, full) = (files.contains(&file.id), files.len() >= FILES_MAX);
            for page in 1..=file.pages {
                if sides.len() >= SIDES_MAX {
                    return Err(Stop::Full);
                }
                if self.drop_blank && self.is_blank(&file, page).await {
                    sides.push(Side::Blank);
                } else if repeated {
                    sides.push(Side::Repeated);
                } else if full {
                    return Err(Stop::Full);
                } else {
                    files.extend((!files.contains(&file.id)).then(|| file.id.clone()));
                    sides.push(Side::Kept(file.clone(), page));
                }
            }
            self.progress.send_modify(|progress| progress.stored += 1);
        }
        Ok(())
    }

    /// Returns true if the sandboxed worker finds the page blank. A page that cannot be checked is kept.
    async fn is_blank(&self, file: &FileRef, page: u32) -> bool {
        let request =
            v1::GetPictureRequest { file: file.id.clone(), page, check_blank: true, ..Default::default() };
        self.signed.call(request).await.is_ok_and(|checked| checked.blank)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sheets_are_counted_and_half_a_sheet_before_a_jam_is_dropped() {
        let kept = |page| Side::Kept(FileRef::default(), page);
        let counts = |source, stop| {
            let batch =
                Batch::of(vec![kept(1), Side::Blank, kept(2), Side::Repeated, kept(3)], Some(source), stop);
            (batch.sheets, batch.pages.len(), batch.blank, batch.repeated)
        };
        let jam = || Some(Stop::Scanner(Problem::Jam));
        assert_eq!(counts(Source::Duplex, jam()), (2, 2, 1, 1));
        assert_eq!(counts(Source::Duplex, None), (3, 3, 1, 1));
        assert_eq!(counts(Source::Feeder, jam()), (5, 3, 1, 1));
    }
}
