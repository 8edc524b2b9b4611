//! The node's log of security events that produce no commit, such as denied calls and reads of personal data
//! (R-S3).
//!
//! Each event is a JSON line that includes the hash of the previous line, so an edited or removed line is
//! detectable. One thread writes and syncs the events in batches. A call that must be recorded is refused if
//! it cannot be: see [`SecurityLog::record`].
//!
//! The active file is `security.log`. When it is full, it is rotated to `security-<first sequence>.log`.
//! Rotated files may be moved away at any time (see `archive`), and the chain continues without them. The
//! person responsible for the log decides how long they are retained (R-S3). The module [`trail`] joins the logs of
//! all nodes.
//!
//! Invariants:
//!
//! - Across all files, `previous` in line n is the SHA-256 of line n−1, or zeroes in the first line.
//! - `sequence` counts from 1 without gaps.
//! - After a failed write or sync, the log rejects events until the node restarts, because the disk's
//!   contents are then unknown.
//! - A full disk is not such a failure. The file is truncated to its last complete batch, accepted events
//!   wait, and new ones are rejected until there is space again.

mod archive;
mod chain;
mod event;
mod siem;
pub mod trail;

use self::{
    archive::{Archiver, SharedWarning},
    chain::{Line, hash},
};
pub use chain::{Head, VerifiedChain, verify};
pub use event::{Action, Event, EventKind, Record};
pub use siem::{Siem, SiemFormat, SiemSection};

use okno_settings::{ByteSize, InvalidSetting, at_least, section};
use parking_lot::Mutex;
use std::{
    fs::{File, OpenOptions},
    io::{Seek, SeekFrom, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
        mpsc,
    },
    thread::Thread,
    time::{Duration, Instant, SystemTime},
};

/// The maximum number of events that wait for the writer. A full queue means that the disk cannot keep up,
/// and new events are rejected.
const QUEUE_MAX: usize = 16_384;
/// The size at which the active file is rotated. Startup verifies only the newest file, which takes less than
/// a second.
const FILE_BYTES_MAX: u64 = 64 * 1024 * 1024;
/// With `security.keep`, the active file is also rotated at this age, so that a quiet node's records expire too.
const FILE_AGE_MAX_MS: u64 = 30 * 86_400_000;
/// The delay before a write is retried on a full disk.
const DISK_FULL_RETRY: Duration = Duration::from_millis(500);
/// The interval at which a flush checks whether the writer has finished.
const FLUSH_POLL: Duration = Duration::from_millis(2);
/// The name of the active log file.
pub const FILE: &str = "security.log";

section! {
    /// The log of security events.
    pub struct SecuritySection {
        /// If true, reads of personal data are recorded too, and are refused when they cannot be recorded.
        record_reads: bool = true;
        /// The interval at which new records are written and synced to disk as one batch.
        sync_interval: Duration = Duration::from_millis(200);
        /// The absolute path of a directory to which full log files are moved, preferably on another disk.
        /// Each node uses a subdirectory `node-<id>`. If empty, full files stay in the data directory until
        /// you move them.
        archive: PathBuf = PathBuf::new();
        /// The maximum total size of full log files in the data directory when no archive is set. Above it,
        /// the oldest files are deleted, but only after an alarm has been active for 14 days. The same limit
        /// applies to this node's copy of each other node's log, whose oldest files are deleted at once.
        closed_max: ByteSize = ByteSize::gib(16), at_least(ByteSize::mib(128)).or(ByteSize(0), "unbounded");
        /// How long records are retained. A full file is deleted from the data directory and from the archive
        /// when its newest record is older, unless a SIEM has not received it yet. Three years is `1096d`.
        keep: Duration = Duration::ZERO, at_least(Duration::from_secs(30 * 86_400)).or(Duration::ZERO, "for ever");
        /// The interval at which the hash of the newest record is committed to the cluster, if there are new
        /// records. Removing a committed record raises an alarm.
        commit_interval: Duration = Duration::from_secs(60), at_least(Duration::from_secs(1));
        siem: SiemSection = SiemSection::default();
    }
    check = check_archive;
}

impl SecuritySection {
    /// Returns the directory to which the rotated files of `node` are moved, or `None` if no archive is
    /// configured.
    pub fn archive_of(&self, data: &Path, node: u64) -> Option<PathBuf> {
        let cluster = std::fs::read_to_string(data.join(ARCHIVE_CLUSTER))
            .map(|id| format!("_{}", id.trim()))
            .unwrap_or_default();
        (!self.archive.as_os_str().is_empty()).then(|| self.archive.join(format!("node-{node}{cluster}")))
    }
}

/// The file in the data directory with the cluster id that the name of the node's archive has.
const ARCHIVE_CLUSTER: &str = "security-archive";

/// Gives a log that has not begun an archive of its own. A restored cluster's nodes may have the ids of its predecessor's.
pub fn archive_apart(data: &Path, cluster: &str) -> std::io::Result<()> {
    if data.join(FILE).exists() {
        return Ok(());
    }
    std::fs::write(data.join(ARCHIVE_CLUSTER), cluster)?;
    std::fs::File::open(data.join(ARCHIVE_CLUSTER))?.sync_all()
}

fn check_archive(security: &SecuritySection) -> Result<(), InvalidSetting> {
    if security.archive.as_os_str().is_empty() || security.archive.is_absolute() {
        return Ok(());
    }
    Err(InvalidSetting::new("archive", "expected an absolute path"))
}

#[derive(Debug, thiserror::Error)]
pub enum SecurityLogError {
    #[error("{path}: cannot be used")]
    Io {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[error("{path}:{line}: {detail}")]
    Broken { path: PathBuf, line: u64, detail: String },
}

/// The log rejected an event, so the action that caused it must be refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the security log cannot be written")]
pub struct NotRecorded;

/// The state and counters that the log's handles share with its writer.
#[derive(Debug, Default)]
struct Shared {
    /// The head of the chain on stable storage. The writer holds the lock while it renames the active file.
    synced: Mutex<Head>,
    /// The sequence number at which the active file starts.
    active_from: AtomicU64,
    /// The writer's thread, which [`SecurityLog::flush`] wakes.
    writer: OnceLock<Thread>,
    failed: AtomicBool,
    /// The number of events that were offered to the queue. Each is later counted as written or as dropped.
    offered: AtomicU64,
    written: AtomicU64,
    dropped: AtomicU64,
    warning: SharedWarning,
    siem: Siem,
}

/// A handle for recording security events. It is cheap to clone.
#[derive(Clone)]
pub struct SecurityLog {
    queue: mpsc::SyncSender<Event>,
    shared: Arc<Shared>,
}

impl SecurityLog {
    /// Opens or creates the log in `directory`, verifies the hash chain of its newest file, and starts the
    /// writer and archiver threads. An incomplete last line, left by a power cut, is truncated.
    pub fn open(directory: &Path, node: u64, settings: &SecuritySection) -> Result<Self, SecurityLogError> {
        Self::open_with(directory, node, settings, FILE_BYTES_MAX)
    }

    fn open_with(
        directory: &Path,
        node: u64,
        settings: &SecuritySection,
        file_bytes_max: u64,
    ) -> Result<Self, SecurityLogError> {
        let path = directory.join(FILE);
        let io = |source| SecurityLogError::Io { path: path.clone(), source };
        let head = chain::resume(directory)?;
        let mut file = create(&path).map_err(io)?;
        file.set_len(head.bytes).map_err(io)?;
        file.seek(SeekFrom::End(0)).map_err(io)?;
        file.sync_all().map_err(io)?;
        sync_directory(directory).map_err(io)?;
        let (queue, events) = mpsc::sync_channel(QUEUE_MAX);
        let (rotated, rotations) = mpsc::sync_channel(1);
        let siem = Siem::start(directory, node, settings, head.sequence).map_err(io)?;
        let shared = Arc::new(Shared { siem, synced: Mutex::new(head.clone()), ..Shared::default() });
        let first = chain::first_line(&path)?;
        let writer = Writer {
            directory: directory.to_owned(),
            file,
            file_bytes_max,
            first: first.as_ref().map_or(head.sequence + 1, |line| line.sequence),
            first_ms: first.map(|line| line.time_ms),
            expires: !settings.keep.is_zero(),
            head,
            events,
            shared: shared.clone(),
            sync_interval: settings.sync_interval,
            rotated,
        };
        shared.active_from.store(writer.first, Ordering::Release);
        let writer = std::thread::Builder::new()
            .name("security-log".into())
            .spawn(move || writer.run())
            .map_err(io)?;
        shared.writer.get_or_init(|| writer.thread().clone());
        let archiver = Archiver::new(directory, node, settings, Arc::clone(&shared.warning));
        std::thread::Builder::new()
            .name("security-closed".into())
            .spawn(move || archiver.run(&rotations))
            .map_err(io)?;
        Ok(Self { queue, shared })
    }

    /// Creates a log without a file, and the receiver that must store its events. An office server uses this,
    /// because its disk may hold no unencrypted data.
    pub fn with_receiver() -> (Self, EventReceiver) {
        let (queue, events) = mpsc::sync_channel(QUEUE_MAX);
        let shared = Arc::new(Shared::default());
        (Self { queue, shared: shared.clone() }, EventReceiver { events, shared })
    }

    /// Queues an event, which reaches stable storage within the sync interval. Fails if the queue is full or
    /// the log cannot be written.
    pub fn record(&self, event: Event) -> Result<(), NotRecorded> {
        if self.shared.failed.load(Ordering::Acquire) {
            return Err(NotRecorded);
        }
        self.shared.offered.fetch_add(1, Ordering::Relaxed);
        self.queue.try_send(event).map_err(|_| {
            self.shared.dropped.fetch_add(1, Ordering::Relaxed);
            NotRecorded
        })
    }

    /// Waits until the events that are queued now are on stable storage. Returns false if that takes longer than
    /// `within`.
    pub async fn flush(&self, within: Duration) -> bool {
        let (shared, until) = (&self.shared, Instant::now() + within);
        let offered = shared.offered.load(Ordering::Relaxed);
        while shared.written.load(Ordering::Acquire) + shared.dropped.load(Ordering::Relaxed) < offered {
            if self.is_failed() || Instant::now() >= until {
                return false;
            }
            if let Some(writer) = shared.writer.get() {
                writer.unpark();
            }
            tokio::time::sleep(FLUSH_POLL).await;
        }
        true
    }

    /// Calls `read` with the head of the chain on stable storage. The active file is not rotated meanwhile.
    fn with_synced<T>(&self, read: impl FnOnce(&Head) -> T) -> T {
        read(&self.shared.synced.lock())
    }

    /// Returns the sequence number up to which a SIEM no longer needs the records.
    pub fn delivered(&self) -> u64 {
        self.shared.siem.needed_from().map_or(u64::MAX, |needed| needed.saturating_sub(1))
    }

    fn active_from(&self) -> u64 {
        self.shared.active_from.load(Ordering::Acquire)
    }

    pub fn is_failed(&self) -> bool {
        self.shared.failed.load(Ordering::Acquire)
    }

    /// Returns the current warning about rotated files, for example that the archive is unreachable.
    pub fn warning(&self) -> Option<String> {
        self.shared.warning.lock().clone()
    }

    pub fn siem(&self) -> &Siem {
        &self.shared.siem
    }

    /// Returns the number of events written and the number rejected because the queue was full.
    pub fn metrics(&self) -> (u64, u64) {
        (self.shared.written.load(Ordering::Relaxed), self.shared.dropped.load(Ordering::Relaxed))
    }
}

/// The receiver of the events of a log created by [`SecurityLog::with_receiver`].
pub struct EventReceiver {
    events: mpsc::Receiver<Event>,
    shared: Arc<Shared>,
}

impl EventReceiver {
    /// Waits up to `timeout` for an event, and returns all queued events, which are none after a timeout.
    /// Returns `None` once the log has been dropped.
    pub fn next(&self, timeout: Duration) -> Option<Vec<Event>> {
        match self.events.recv_timeout(timeout) {
            Ok(first) => Some([first].into_iter().chain(self.events.try_iter().take(QUEUE_MAX)).collect()),
            Err(mpsc::RecvTimeoutError::Timeout) => Some(Vec::new()),
            Err(mpsc::RecvTimeoutError::Disconnected) => None,
        }
    }

    /// Reports whether the receiver's storage is full. While it is, the log rejects new events.
    pub fn set_full(&self, full: bool) {
        self.shared.failed.store(full, Ordering::Release);
    }
}

struct Writer {
    directory: PathBuf,
    file: File,
    file_bytes_max: u64,
    /// The sequence number of the active file's first line.
    first: u64,
    /// The time of that line, or `None` if the file is empty.
    first_ms: Option<u64>,
    /// True if records have a retention term.
    expires: bool,
    head: Head,
    events: mpsc::Receiver<Event>,
    shared: Arc<Shared>,
    sync_interval: Duration,
    /// Notifies the archiver that a file was rotated.
    rotated: mpsc::SyncSender<()>,
}

impl Writer {
    fn run(mut self) {
        while let Ok(first) = self.events.recv() {
            let mut batch = Vec::new();
            let mut count = 1;
            self.line(first, &mut batch);
            // Add all queued events to the batch, up to the queue's capacity.
            while count < QUEUE_MAX as u64
                && let Ok(event) = self.events.try_recv()
            {
                self.line(event, &mut batch);
                count += 1;
            }
            if let Err(error) = self.append(&batch).and_then(|()| self.rotate_if_full()) {
                tracing::error!(%error, "the security log cannot be written: recorded calls are refused from now on");
                self.shared.failed.store(true, Ordering::Release);
                return;
            }
            self.shared.siem.advance(self.head.sequence);
            self.shared.written.fetch_add(count, Ordering::Release);
            // Let events accumulate in the queue, so that they share one sync. A flush ends the pause.
            std::thread::park_timeout(self.sync_interval);
        }
    }

    /// Writes and syncs a batch. If the disk is full, retries until there is space.
    fn append(&mut self, batch: &[u8]) -> std::io::Result<()> {
        while let Err(error) = self.file.write_all(batch) {
            // If all handles are gone, the node is shutting down and must not wait for space.
            let abandoned = Arc::strong_count(&self.shared) == 1;
            if error.kind() != std::io::ErrorKind::StorageFull || abandoned {
                return Err(error);
            }
            self.file.set_len(self.head.bytes)?;
            self.file.seek(SeekFrom::Start(self.head.bytes))?;
            if !self.shared.failed.swap(true, Ordering::AcqRel) {
                tracing::error!("no room for the security log: recorded calls are refused until there is");
            }
            std::thread::sleep(DISK_FULL_RETRY);
        }
        self.file.sync_data()?;
        self.head.bytes += batch.len() as u64;
        *self.shared.synced.lock() = self.head.clone();
        if self.shared.failed.swap(false, Ordering::AcqRel) {
            tracing::info!("there is room for the security log again");
        }
        Ok(())
    }

    /// Rotates the active file if it has reached its limit of size or age.
    fn rotate_if_full(&mut self) -> std::io::Result<()> {
        let age_ms = self.first_ms.map_or(0, |first_ms| now_ms().saturating_sub(first_ms));
        if self.head.bytes < self.file_bytes_max && (!self.expires || age_ms < FILE_AGE_MAX_MS) {
            return Ok(());
        }
        let path = self.directory.join(FILE);
        let mut synced = self.shared.synced.lock();
        std::fs::rename(&path, self.directory.join(format!("security-{:020}.log", self.first)))?;
        synced.bytes = 0;
        self.shared.active_from.store(self.head.sequence + 1, Ordering::Release);
        drop(synced);
        chain::write_end(&self.directory, &self.head)?;
        self.file = create(&path)?;
        self.file.sync_all()?;
        (self.first, self.first_ms, self.head.bytes) = (self.head.sequence + 1, None, 0);
        sync_directory(&self.directory)?;
        // If the archiver is busy, one pending notification covers all rotated files. If it has exited, the
        // files stay in place.
        let _ = self.rotated.try_send(());
        Ok(())
    }

    fn line(&mut self, event: Event, into: &mut Vec<u8>) {
        let line = Line {
            sequence: self.head.sequence + 1,
            time_ms: now_ms(),
            event,
            previous: std::mem::take(&mut self.head.hash),
        };
        self.first_ms.get_or_insert(line.time_ms);
        let start = into.len();
        serde_json::to_writer(&mut *into, &line).expect("a line is plain strings and numbers");
        self.head.sequence += 1;
        self.head.hash = hash(&into[start..]);
        into.push(b'\n');
    }
}

fn now_ms() -> u64 {
    let time = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

fn create(path: &Path) -> std::io::Result<File> {
    OpenOptions::new().create(true).truncate(false).write(true).mode(0o600).open(path)
}

fn sync_directory(directory: &Path) -> std::io::Result<()> {
    File::open(directory)?.sync_all()
}

#[cfg(test)]
mod tests;
