//! Files beside the log (`docs/operator/files.md`): this node's copies, and how they come, go and stay sound. The state says which
//! files there are (`okno_domain::file`); `okno_storage::files` seals them.
//!
//! `upload` from a caller's pieces to the commit · `read` giving them out · `known` what the state says, and who may read ·
//! `peers` their way between nodes · `keeper` fetching what is lacking · `sweep` finding damage, removing what is named no
//! more · `members` no change of members leaves files behind · `turns` one worker for each file ·
//! `office` the shelf of an office's machine, which has no peers.
//!
//! Invariants: a file is on the disks of a quorum of voters before its commit; a copy goes only when the state, read after a
//! ReadIndex, does not know it, and no upload has counted on it lately; nothing that happens to files closes the node; the
//! work is done on threads that stand back for those who serve.

mod known;
mod locks;
pub(crate) mod members;
mod office;
mod peers;
mod read;
mod repair;
mod sweep;
mod upload;

use crate::node_backend::NodeBackend;
use crate::{backend::Backend, failure::Failure};
pub use known::{Known, ON_ITS_WAY, id_of, on_its_way};
pub use office::keep_in_office;
use okno_infra::{
    alarms::{Alarms, kinds},
    tls::PeerDialer,
};
pub use peers::service as peer_service;
pub use read::{Content, Plain};
pub use upload::scan_failure;

use okno_runtime::{call::Cause, intake::Intake};
use okno_settings::{ByteSize, at_least, between, section};
use okno_storage::files::{FileError, Files, Id, KEY_NAME};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    path::PathBuf,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};
use tokio::{
    runtime::{Handle, Runtime},
    sync::Semaphore,
};

const DAY: Duration = Duration::from_secs(24 * 3_600);
/// A copy that an upload counts on stays at least this long; the commit follows within half of it, or not at all.
const PROMISED_FOR: Duration = Duration::from_secs(3_600);
/// Threads that read and write, or wait for a process that looks into a file: more than may wait for those.
const THREADS_MAX: usize = 96;
/// Pieces being written at a time, each with half a megabyte at most; as many files that the node makes itself.
const WRITES_MAX: usize = 64;
/// Uploads being finished at a time. Most of them wait, for the process that recognises or for other members.
const FINISHES_MAX: usize = 256;
/// Downloads at a time, of clients and of other members each.
const READS_MAX: usize = 256;
/// Files being recognised at a time, each another caller's.
const RECOGNISING_MAX: usize = 2;

section! {
    /// Scans and other files. Give all nodes the same limits.
    pub struct FilesSection {
        /// The key that seals this node's files: 64 hexadecimal digits, outside the data directory. If not set, `files.key`
        /// beside `peers.tls.key`. It is made when the node has no files yet and may write there.
        key: Option<PathBuf> = None;
        /// Of one file. 300 pages in colour at 300 dpi have about 150 MiB.
        file_bytes_max: ByteSize = ByteSize::mib(256), between(ByteSize::kib(1), ByteSize::gib(1));
        /// Of all files of one case.
        case_bytes_max: ByteSize = ByteSize::gib(2), at_least(ByteSize::kib(1));
        /// Of the files that an office uploads on one of its days, and of those of one portal or connector. 50 windows with a
        /// 2 MB scan a minute bring 67 GiB in twelve hours.
        office_day_bytes_max: ByteSize = ByteSize::gib(100), at_least(ByteSize::kib(1));
        /// Whether files are taken that are no PDF, JPEG, PNG, TIFF, XML or signature, such as archives and office documents.
        /// They are kept and given out, and never shown.
        other_kinds: bool = true;
        /// An upload that nobody goes on with is dropped after this.
        unfinished_kept: Duration = DAY, at_least(Duration::from_secs(10));
        /// A file that no commit ever named, as a loss of power between file and commit leaves it, is removed after this.
        orphans_kept: Duration = 7 * DAY, at_least(Duration::from_secs(10));
        /// From the beginning of one reading of all files to the next.
        scrub_interval: Duration = 30 * DAY, at_least(Duration::from_secs(1));
        /// Read in a second by that; 8 MiB make 20 TB in 30 days.
        scrub_rate: ByteSize = ByteSize::mib(8), at_least(ByteSize::kib(64));
    }
}

#[derive(Debug, Default)]
struct Figures {
    uploaded: AtomicU64,
    uploaded_bytes: AtomicU64,
    fetched: AtomicU64,
    damaged: AtomicU64,
    removed: AtomicU64,
    scrubbed_bytes: AtomicU64,
    scrub_passes: AtomicU64,
    unfinished_bytes: AtomicU64,
}

/// This node's files.
pub struct Shelf {
    pub settings: FilesSection,
    /// Looks into files, in processes of its own.
    pub worker: okno_scans::Worker,
    data_dir: PathBuf,
    key: PathBuf,
    /// Set once the key could be read.
    store: OnceLock<Files>,
    /// Why it is not.
    closed: Mutex<String>,
    alarms: Arc<Alarms>,
    intake: Arc<Intake>,
    threads: Threads,
    links: peers::Links,
    /// In an office: its notes of files.
    papers: Option<Arc<crate::offline::file_notes::Papers>>,
    /// By a file's id, an upload's name, or the digest of a caller's.
    turns: locks::Turns,
    uploads: Mutex<upload::Uploads>,
    lacking: repair::Lacking,
    /// When an upload last counted on a copy. What was promised before the node's start is not known, so nothing goes
    /// within that time of `began`.
    promised: Mutex<HashMap<Id, Instant>>,
    began: Instant,
    writes: Arc<Semaphore>,
    /// Apart from those, so that slow files hold up neither pieces nor printed forms.
    finishes: Arc<Semaphore>,
    making: Arc<Semaphore>,
    reads: Arc<Semaphore>,
    recognising: Semaphore,
    figures: Figures,
}

/// A runtime that may be dropped on any thread.
struct Threads {
    handle: Handle,
    runtime: Option<Runtime>,
}

impl Drop for Threads {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl Shelf {
    /// Touches no file: see [`Shelf::open`].
    pub fn new(
        settings: FilesSection,
        data_dir: PathBuf,
        key: PathBuf,
        dialer: PeerDialer,
        alarms: Arc<Alarms>,
        intake: Arc<Intake>,
    ) -> std::io::Result<Self> {
        let shelf = Self::at(settings, data_dir, key, Some(dialer))?;
        Ok(Self { alarms, intake, ..shelf })
    }

    fn at(
        settings: FilesSection,
        data_dir: PathBuf,
        key: PathBuf,
        dialer: Option<PeerDialer>,
    ) -> std::io::Result<Self> {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .max_blocking_threads(THREADS_MAX)
            .thread_name("files")
            .on_thread_start(|| _ = okno_storage::priority::lower(0))
            .enable_all()
            .build()?;
        Ok(Self {
            worker: okno_scans::Worker::own(okno_scans::Limits {
                output: settings.file_bytes_max.as_u64().max(okno_scans::Limits::default().output),
                // Half for uploads, half for pictures and documents.
                at_once: 2 * RECOGNISING_MAX,
                ..okno_scans::Limits::default()
            }),
            settings,
            data_dir,
            key,
            papers: None,
            store: OnceLock::new(),
            closed: Mutex::new("the node leaves its data alone".to_owned()),
            alarms: Arc::default(),
            intake: Arc::default(),
            threads: Threads { handle: runtime.handle().clone(), runtime: Some(runtime) },
            links: peers::Links::new(dialer),
            turns: locks::Turns::default(),
            uploads: Mutex::default(),
            lacking: repair::Lacking::default(),
            promised: Mutex::default(),
            began: Instant::now(),
            writes: Arc::new(Semaphore::new(WRITES_MAX)),
            finishes: Arc::new(Semaphore::new(FINISHES_MAX)),
            making: Arc::new(Semaphore::new(WRITES_MAX)),
            reads: Arc::new(Semaphore::new(READS_MAX)),
            recognising: Semaphore::new(RECOGNISING_MAX),
            figures: Figures::default(),
        })
    }

    /// Reads the key and opens the folder, unless that is done; blocks. Without them the node serves everything else.
    pub fn open(&self) -> bool {
        if self.store.get().is_none() {
            match Files::open_with_key_at(&self.data_dir, &self.key) {
                Ok(files) => drop(self.store.set(files)),
                Err(error) => *self.closed.lock() = error.to_string(),
            }
        }
        self.store.get().is_some()
    }

    /// The sealed copies themselves, whose calls block.
    pub fn store(&self) -> Result<&Files, Failure> {
        self.store.get().ok_or_else(|| unavailable(self.closed.lock().clone()))
    }

    /// Runs blocking work on the files' threads.
    pub async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Failure> {
        self.threads.handle.spawn_blocking(work).await.map_err(|_| ended())
    }

    /// The same for work on the copies.
    pub async fn with_store<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Files) -> Result<T, FileError> + Send + 'static,
    ) -> Result<T, Failure> {
        let files = self.store()?.clone();
        self.blocking(move || work(&files)).await?.map_err(disk_failure)
    }

    /// Runs work there to its end, also when nobody waits any more.
    async fn detached<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> Result<T, Failure> {
        self.threads.handle.spawn(work).await.map_err(|_| ended())?
    }

    /// Refuses what this node's disk has no room for. What is `new` stops a level earlier than what was begun.
    pub(crate) fn room(&self, new: bool) -> Result<(), Failure> {
        if self.alarms.stands(kinds::DISK_STOPPED) || (new && self.alarms.stands(kinds::DISK_FULL)) {
            return Err(shut(Cause::DiskFull));
        }
        Ok(())
    }

    fn promised_for(&self) -> Duration {
        PROMISED_FOR.min(self.settings.orphans_kept)
    }

    /// An upload counts on this copy. Call it in the file's turn.
    fn promise(&self, id: &Id) {
        self.promised.lock().insert(*id, Instant::now());
    }

    fn is_promised(&self, id: &Id) -> bool {
        self.promised.lock().get(id).unwrap_or(&self.began).elapsed() < self.promised_for()
    }

    pub fn figures(&self) -> Vec<(&'static str, f64)> {
        let (of, counted) = (|figure: &AtomicU64| figure.load(Relaxed) as f64, self.lacking.counted());
        vec![
            ("uploaded_total", of(&self.figures.uploaded)),
            ("uploaded_bytes_total", of(&self.figures.uploaded_bytes)),
            ("fetched_total", of(&self.figures.fetched)),
            ("damaged_total", of(&self.figures.damaged)),
            ("removed_total", of(&self.figures.removed)),
            ("scrub_bytes_total", of(&self.figures.scrubbed_bytes)),
            ("scrub_passes_total", of(&self.figures.scrub_passes)),
            ("unfinished_bytes", of(&self.figures.unfinished_bytes)),
            ("known", counted.files as f64),
            ("known_bytes", counted.bytes as f64),
            ("lacking", counted.lacking as f64),
            ("lost", counted.lost as f64),
        ]
    }

    pub fn status(&self, served_by: u64) -> okno_proto::v1::GetFilesStatusResponse {
        let counted = self.lacking.counted();
        okno_proto::v1::GetFilesStatusResponse {
            served_by,
            closed: if self.store.get().is_some() { String::new() } else { self.closed.lock().clone() },
            files: counted.files,
            bytes: counted.bytes,
            lacking: counted.lacking,
            lost: counted.lost,
            lost_ids: counted.lost_ids.iter().map(hex::encode).collect(),
            compared: counted.compared,
            fetched: self.figures.fetched.load(Relaxed),
            damaged: self.figures.damaged.load(Relaxed),
            file_bytes_max: self.settings.file_bytes_max.as_u64(),
            case_bytes_max: self.settings.case_bytes_max.as_u64(),
            office_day_bytes_max: self.settings.office_day_bytes_max.as_u64(),
        }
    }
}

/// Looks after the files until the node stops. Not for a quarantined node.
pub async fn keep(backend: Arc<NodeBackend>) {
    let (shelf, stop) = (backend.files.clone(), backend.stop.clone());
    let asking = backend.clone();
    let own = async move {
        loop {
            let shelf = backend.files.clone();
            if backend.files.blocking(move || shelf.open()).await == Ok(true) {
                break;
            }
            // Below that level nobody needs the key.
            let needed = backend.platform.level() >= okno_domain::level::PAPERS;
            backend
                .files
                .alarms
                .set(kinds::FILES_CLOSED, needed.then(|| backend.files.closed.lock().clone()));
            tokio::time::sleep(Duration::from_secs(2)).await;
        }
        backend.files.alarms.clear(kinds::FILES_CLOSED);
        tokio::join!(repair::keep(&backend), sweep::keep(&backend));
    };
    let work = async move { tokio::join!(own, members::look_at_learners(&asking)) };
    if shelf.threads.handle.spawn(stop.run_until_cancelled_owned(work)).await.is_err() {
        shelf.alarms.raise((kinds::FILES_LACKING, "the keeper of files has failed: restart the node"));
    }
}

fn unavailable(detail: impl Into<String>) -> Failure {
    Failure::not_applied("FILES_UNAVAILABLE", Duration::from_secs(1), detail)
}

fn disk_failure(error: FileError) -> Failure {
    tracing::warn!(%error, "a file cannot be read or written");
    match error {
        FileError::Io(error) if error.kind() == std::io::ErrorKind::StorageFull => shut(Cause::DiskFull),
        other => unavailable(other.to_string()),
    }
}

fn shut(cause: Cause) -> Failure {
    Failure::NotApplied {
        reason: cause.code().to_owned(),
        exhausted: Cause::code_is_exhaustion(cause.code()),
        retry_after: Duration::from_millis(cause.retry_after_ms()),
        detail: "no files are taken at the moment".to_owned(),
    }
}

fn ended() -> Failure {
    Failure::Internal { detail: "work on a file ended early".into() }
}
