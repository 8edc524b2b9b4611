//! The blob store, which holds this node's replicas of files outside the Raft log (`docs/operator/files.md`).
//! The replicated state records which files exist (`okno_domain::file`), and `okno_storage::files` encrypts
//! them on disk. This module uploads, serves, repairs and removes the replicas.
//!
//! Invariants:
//!
//! - A file is on the disks of a quorum of voters before it is committed.
//! - A replica is removed only if the state, read after a ReadIndex, does not know the file, and no upload
//!   has pinned it recently. A file that is in the bucket counts as unknown for this purpose (see `cold`).
//! - No file error stops the node.
//! - File work runs on low-priority threads, so that it does not delay requests.

mod blanks;
mod clamd;
mod cold;
pub(crate) mod known;
mod locks;
pub(crate) mod members;
mod office;
mod peers;
mod probe;
mod read;
mod repair;
mod sweep;
mod upload;
mod virus_check;
mod watermark;

pub(crate) use cold::purge_bucket;
pub(crate) use sweep::sweep_now;

use crate::{failure::Failure, node_backend::NodeBackend};
pub use cold::{Backups, Retained};
pub use known::{FileInfo, IN_TRANSIT, id_of, in_transit};
pub use office::run_in_office;
use okno_bucket::BucketSection;
use okno_infra::{
    alarms::{Alarms, kinds},
    shares::Shares,
    tls::PeerDialer,
};
pub use peers::service as peer_service;
pub(crate) use peers::{PeerConnections, calling_member};
pub use read::{PlainReader, RangeReader};
pub use upload::scan_failure;

use okno_runtime::{call::Cause, intake::Intake};
use okno_settings::{ByteSize, at_least, between, section};
use okno_storage::files::{FileError, Files, Id};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    path::PathBuf,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant, SystemTime},
};
use tokio::{
    runtime::{Handle, Runtime},
    sync::Semaphore,
};

const DAY: Duration = Duration::from_secs(24 * 3_600);
/// An upload pins a replica against removal for this long. Its commit happens within half of this time, or
/// not at all.
const PIN_DURATION: Duration = Duration::from_secs(3_600);
/// The maximum number of threads that do file I/O or wait for a scan worker. It exceeds the number that can
/// be waiting for scan workers.
const THREADS_MAX: usize = 96;
/// The maximum number of upload pieces (up to 512 KiB each) written at once. The same limit applies
/// separately to files that the node generates.
const WRITES_MAX: usize = 64;
/// The maximum number of uploads being finished at once. Most of them are waiting for type detection or for
/// other members.
const FINISHES_MAX: usize = 256;
/// The maximum number of concurrent downloads, counted separately for clients and for other members.
const READS_MAX: usize = 256;
/// The maximum number of files in type detection at once. Each belongs to a different caller.
const RECOGNISING_MAX: usize = 2;

section! {
    /// Scans and other files. Give all nodes the same limits.
    pub struct FilesSection {
        /// The path of the key that encrypts this node's files: 64 hexadecimal digits, stored outside the
        /// data directory. The default is `files.key` beside `peers.tls.key`. The node creates the key if it
        /// has no files yet and may write there.
        key: Option<PathBuf> = None;
        /// The maximum size of one file. 300 colour pages at 300 dpi take about 150 MiB.
        file_bytes_max: ByteSize = ByteSize::mib(256), between(ByteSize::kib(1), ByteSize::gib(1));
        /// The maximum total size of the files of one case.
        case_bytes_max: ByteSize = ByteSize::gib(2), at_least(ByteSize::kib(1));
        /// The maximum total size of the files that one office, portal or connector uploads in a day. An
        /// office's day is in its local time. 50 windows that each upload a 2 MB scan a minute produce 67 GiB
        /// in twelve hours.
        office_day_bytes_max: ByteSize = ByteSize::gib(100), at_least(ByteSize::kib(1));
        /// Whether to accept files other than PDF, pictures, XML and signatures, such as archives and
        /// office documents. They can be stored and downloaded, but are never displayed.
        other_kinds: bool = true;
        /// An unfinished upload is deleted after it has been idle for this long.
        unfinished_kept: Duration = DAY, at_least(Duration::from_secs(10));
        /// A file that no commit has ever referred to is deleted after this time. A power loss between
        /// storing a file and committing it leaves such a file.
        orphans_kept: Duration = 7 * DAY, at_least(Duration::from_secs(10));
        /// The time from the start of one scrub to the start of the next. A scrub reads all files to detect
        /// corruption.
        scrub_interval: Duration = 30 * DAY, at_least(Duration::from_secs(1));
        /// The number of bytes that a scrub reads per second. 8 MiB a second covers 20 TB in 30 days.
        scrub_rate: ByteSize = ByteSize::mib(8), at_least(ByteSize::kib(64));
        /// The virus scanner that checks every upload, by clamd's protocol: `host:port`, or the absolute path
        /// of a Unix socket. While it is down, uploads are refused. If it is not set, files are not scanned.
        scanner: Option<String> = None;
        /// The maximum size of an upload if there is a scanner. It must not exceed clamd's `StreamMaxLength`
        /// and `MaxFileSize`.
        scanner_bytes_max: ByteSize = ByteSize::mib(25), between(ByteSize::kib(1), ByteSize::gib(1));
        /// The maximum time for scanning one file, including the connection and the transfer.
        scanner_timeout: Duration = Duration::from_secs(60), between(Duration::from_secs(1), Duration::from_secs(600));
        /// The age, from its latest upload, at which a file moves to `bucket`.
        move_after: Duration = 90 * DAY, at_least(Duration::from_secs(1));
        /// The number of bytes that are moved to the bucket per second.
        move_rate: ByteSize = ByteSize::mib(32), at_least(ByteSize::kib(64));
        /// The maximum total size of this node's replicas of files that are in the bucket.
        cache_bytes_max: ByteSize = ByteSize::gib(10);
        /// How long the bucket keeps a removed file if this node has no backup target and so cannot tell which backups
        /// still name the file. An erased file is always deleted at once.
        removed_kept: Duration = 400 * DAY;
        /// A bucket for old files. Give all nodes the same one.
        bucket: BucketSection = BucketSection::default();
    }
    check = virus_check::check_settings;
}

#[derive(Debug, Default)]
struct FileMetrics {
    uploaded: AtomicU64,
    uploaded_bytes: AtomicU64,
    fetched: AtomicU64,
    removed: AtomicU64,
    scrubbed_bytes: AtomicU64,
    scrub_passes: AtomicU64,
    unfinished_bytes: AtomicU64,
}

/// This node's blob store: its encrypted file replicas, with the uploads, repairs and limits that concern
/// them.
pub struct BlobStore {
    pub settings: FilesSection,
    /// Parses files in separate processes.
    pub worker: okno_scans::Worker,
    data_dir: PathBuf,
    key: PathBuf,
    /// The encrypted files on disk. It is set once the key has been read.
    store: OnceLock<Files>,
    /// The reason why `store` is not open.
    closed_reason: Mutex<String>,
    alarms: Arc<Alarms>,
    intake: Arc<Intake>,
    threads: FileRuntime,
    links: peers::PeerConnections,
    /// The office server's notes about its files. `None` on a node.
    notes: Option<Arc<crate::offline::file_notes::FileNotes>>,
    /// Locks keyed by a file id, an upload key, or the digest of a caller's principal.
    locks: locks::KeyedLocks,
    uploads: Mutex<upload::Uploads>,
    missing: repair::MissingFiles,
    cold: cold::ColdTier,
    /// The time when an upload last pinned each replica. Pins from before the node started are unknown, so
    /// every replica counts as pinned at `started`.
    pins: Mutex<HashMap<Id, (Instant, SystemTime)>>,
    started: Instant,
    writes: Shares,
    /// Separate from `writes` and `generating`, so that slow files delay neither upload pieces nor printed forms.
    finishes: Shares,
    generating: Shares,
    reads: Shares,
    recognising: Semaphore,
    virus_check: virus_check::VirusCheck,
    metrics: FileMetrics,
}

/// A Tokio runtime for file work that can be dropped on any thread.
struct FileRuntime {
    handle: Handle,
    runtime: Option<Runtime>,
}

impl Drop for FileRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

impl BlobStore {
    /// Creates the store without touching the disk. Call [`BlobStore::open`] before use.
    pub fn new(
        settings: FilesSection,
        data_dir: PathBuf,
        key: PathBuf,
        dialer: PeerDialer,
        alarms: Arc<Alarms>,
        intake: Arc<Intake>,
    ) -> std::io::Result<Self> {
        let blobs = Self::at(settings, data_dir, key, Some(dialer))?;
        Ok(Self { alarms, intake, ..blobs })
    }

    fn at(
        settings: FilesSection,
        data_dir: PathBuf,
        key: PathBuf,
        dialer: Option<PeerDialer>,
    ) -> std::io::Result<Self> {
        for missing in okno_scans::missing_on_host() {
            tracing::warn!(missing, "the host lacks something that scans need");
        }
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
                // Half of the workers are for uploads, and half for page images and documents.
                at_once: 2 * RECOGNISING_MAX,
                ..okno_scans::Limits::default()
            }),
            cold: cold::ColdTier::new(&settings)?,
            settings,
            data_dir,
            key,
            notes: None,
            store: OnceLock::new(),
            closed_reason: Mutex::new("the node leaves its data alone".to_owned()),
            alarms: Arc::default(),
            intake: Arc::default(),
            threads: FileRuntime { handle: runtime.handle().clone(), runtime: Some(runtime) },
            links: peers::PeerConnections::new(dialer),
            locks: locks::KeyedLocks::default(),
            uploads: Mutex::default(),
            missing: repair::MissingFiles::default(),
            pins: Mutex::default(),
            started: Instant::now(),
            writes: Shares::new(WRITES_MAX, 1),
            finishes: Shares::new(FINISHES_MAX, 1),
            generating: Shares::new(WRITES_MAX, 1),
            reads: Shares::new(READS_MAX, 1),
            recognising: Semaphore::new(RECOGNISING_MAX),
            virus_check: virus_check::VirusCheck::default(),
            metrics: FileMetrics::default(),
        })
    }

    /// Reads the key and opens the directory if necessary, and returns whether the store is open. Blocks.
    /// While the store is closed, the node still serves everything except files.
    pub fn open(&self) -> bool {
        if self.store.get().is_none() {
            match Files::open_with_key_at(&self.data_dir, &self.key) {
                Ok(files) => drop(self.store.set(files)),
                Err(error) => *self.closed_reason.lock() = error.to_string(),
            }
        }
        self.store.get().is_some()
    }

    /// Returns the encrypted files on disk, or fails if the store is closed. Their methods block.
    pub fn store(&self) -> Result<&Files, Failure> {
        self.store.get().ok_or_else(|| unavailable(self.closed_reason.lock().clone()))
    }

    /// Runs blocking work on the file threads.
    pub async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Failure> {
        self.threads.handle.spawn_blocking(work).await.map_err(|_| task_aborted())
    }

    /// Runs blocking work on the file threads, with access to the files on disk.
    pub async fn with_store<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Files) -> Result<T, FileError> + Send + 'static,
    ) -> Result<T, Failure> {
        let files = self.store()?.clone();
        self.blocking(move || work(&files)).await?.map_err(disk_failure)
    }

    /// Runs a future on the file threads to completion, even if the caller stops waiting.
    async fn detached<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> Result<T, Failure> {
        self.threads.handle.spawn(work).await.map_err(|_| task_aborted())?
    }

    /// Fails if the disk takes no files or is too full. `new` work is rejected at `DISK_FULL`, and work already begun only at
    /// `DISK_STOPPED`.
    pub fn check_space(&self, new: bool) -> Result<(), Failure> {
        if self.is_disk_full(new) {
            return Err(intake_closed(Cause::DiskFull));
        }
        self.check_writable()
    }

    fn is_disk_full(&self, new: bool) -> bool {
        self.alarms.is_active(kinds::DISK_STOPPED) || (new && self.alarms.is_active(kinds::DISK_FULL))
    }

    pub fn data_dir(&self) -> &std::path::Path {
        &self.data_dir
    }

    fn pin_duration(&self) -> Duration {
        PIN_DURATION.min(self.settings.orphans_kept)
    }

    /// Pins a replica against removal, because an upload relies on it. The caller must hold the file's lock.
    fn pin(&self, id: &Id) {
        self.pins.lock().insert(*id, (Instant::now(), SystemTime::now()));
    }

    fn is_pinned(&self, id: &Id) -> bool {
        self.pins.lock().get(id).map_or(self.started, |(at, _)| *at).elapsed() < self.pin_duration()
    }

    pub fn metrics(&self) -> Vec<(&'static str, f64)> {
        let (of, counted) = (|counter: &AtomicU64| counter.load(Relaxed) as f64, self.missing.counts());
        let mut metrics = vec![
            ("uploaded_total", of(&self.metrics.uploaded)),
            ("uploaded_bytes_total", of(&self.metrics.uploaded_bytes)),
            ("fetched_total", of(&self.metrics.fetched)),
            ("damaged_total", counted.damaged as f64),
            ("removed_total", of(&self.metrics.removed)),
            ("scrub_bytes_total", of(&self.metrics.scrubbed_bytes)),
            ("scrub_passes_total", of(&self.metrics.scrub_passes)),
            ("unfinished_bytes", of(&self.metrics.unfinished_bytes)),
            ("known", counted.files as f64),
            ("known_bytes", counted.bytes as f64),
            ("lacking", counted.lacking as f64),
            ("lost", (counted.lost + self.cold.broken().0) as f64),
        ];
        metrics.extend(self.cold.metrics());
        metrics
    }

    pub fn status(&self, served_by: u64) -> okno_proto::v1::GetFilesStatusResponse {
        let (counted, (broken, broken_ids)) = (self.missing.counts(), self.cold.broken());
        okno_proto::v1::GetFilesStatusResponse {
            served_by,
            closed: self.closed().unwrap_or_default(),
            files: counted.files,
            bytes: counted.bytes,
            lacking: counted.lacking,
            lost: counted.lost + broken,
            lost_ids: counted
                .lost_ids
                .iter()
                .chain(&broken_ids)
                .take(repair::LOST_IDS_MAX)
                .map(hex::encode)
                .collect(),
            compared: counted.compared,
            fetched: self.metrics.fetched.load(Relaxed),
            damaged: counted.damaged,
            file_bytes_max: self.settings.file_bytes_max.as_u64(),
            case_bytes_max: self.settings.case_bytes_max.as_u64(),
            office_day_bytes_max: self.settings.office_day_bytes_max.as_u64(),
            missing_on_host: okno_scans::missing_on_host(),
            ..self.cold.status()
        }
    }
}

/// Runs the store's background tasks until the node stops. It must not run on a quarantined node.
pub async fn run(
    backend: Arc<NodeBackend>,
    backups: Backups,
    phase: tokio::sync::watch::Receiver<okno_cluster::NodePhase>,
) {
    let (blobs, stop) = (backend.files.clone(), backend.stop.clone());
    let node = backend.clone();
    let own = async move {
        probe::open(&backend).await;
        let cold = cold::run(&backend, backups, phase);
        tokio::join!(probe::run(&backend.files), repair::run(&backend), sweep::run(&backend), cold);
    };
    let work = async move { tokio::join!(own, members::poll_learners(&node), node.files.watch_scanner()) };
    if blobs.threads.handle.spawn(stop.run_until_cancelled_owned(work)).await.is_err() {
        blobs.alarms.raise((kinds::FILES_LACKING, "the keeper of files has failed: restart the node"));
    }
}

fn unavailable(detail: impl Into<String>) -> Failure {
    Failure::not_applied("FILES_UNAVAILABLE", Duration::from_secs(1), detail)
}

fn disk_failure(error: FileError) -> Failure {
    tracing::warn!(%error, "a file cannot be read or written");
    match error {
        FileError::Io(error) if error.kind() == std::io::ErrorKind::StorageFull => {
            intake_closed(Cause::DiskFull)
        }
        other => unavailable(other.to_string()),
    }
}

fn intake_closed(cause: Cause) -> Failure {
    Failure::NotApplied {
        reason: cause.code().to_owned(),
        exhausted: Cause::code_is_exhaustion(cause.code()),
        retry_after: Duration::from_millis(cause.retry_after_ms()),
        detail: "no files are taken at the moment".to_owned(),
    }
}

fn task_aborted() -> Failure {
    Failure::Internal { detail: "work on a file ended early".into() }
}
