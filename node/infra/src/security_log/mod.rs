//! The node's log of security events that change nothing: denials, and reads of personal data (R-S3).
//!
//! A JSON line per event, each with the hash of the line before it, so that an edited or cut line shows. One
//! thread writes; what gathers is written and synced together. Nothing that must be recorded is served when it
//! cannot be: see [`SecurityLog::record`].
//!
//! `security.log` is written; full ones are `security-<first sequence>.log`. They may be taken away at any time (see `closed`):
//! the chain goes on without them, and how long they are kept is for whoever answers for the journal (R-S3).
//!
//! Invariants: line n's `previous` is the SHA-256 of line n−1 (zeroes for the first), over all files; `sequence`
//! counts from 1 without gaps; after a failed write or sync the log takes nothing more until the node is started
//! again, because nobody knows what the medium then holds. A full disk is no such failure: the file is cut back to its
//! last whole batch, what was taken in waits, nothing more is taken in, and all goes on once there is room.

mod archive;
mod chain;

use self::{
    archive::{Closed, Concern},
    chain::{Line, hash},
};
pub use chain::{Head, Held, verify};

use okno_settings::{ByteSize, Wrong, at_least, section};
use serde::{Deserialize, Serialize};
use std::{
    fs::{File, OpenOptions},
    io::{Seek, SeekFrom, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
        mpsc,
    },
    time::{Duration, SystemTime},
};

/// Events that wait for the writer. When it is full the disk does not keep up, and recording refuses.
const QUEUE_MAX: usize = 16_384;
/// Size at which a file is closed. A start checks the newest file only, which takes less than a second.
const FILE_BYTES_MAX: u64 = 64 * 1024 * 1024;
/// Pause before the disk is checked for room again.
const ROOM_LOOK_EVERY: Duration = Duration::from_millis(500);
/// The file that is written.
pub const FILE: &str = "security.log";

section! {
    /// The log of security events.
    pub struct SecuritySection {
        /// Record reads of personal data too, and refuse them when they cannot be recorded.
        record_reads: bool = true;
        /// Records written are synced together at least this often.
        sync_interval: Duration = Duration::from_millis(200);
        /// Directory that full files of the log are taken to, by its full path and best on another medium. Each node has a folder
        /// `node-<id>` in it. Empty: they stay with the data until somebody takes them away.
        archive: PathBuf = PathBuf::new();
        /// Full files that may lie with the data, together, where there is no archive. Beyond it the oldest are removed, but not
        /// before an alarm has stood for 14 days.
        closed_max: ByteSize = ByteSize::gib(16), at_least(ByteSize::mib(128)).or(ByteSize(0), "unbounded");
    }
    check = own_archive;
}

impl SecuritySection {
    /// Where full files of a node are taken to; `None`: they stay.
    pub fn archive_of(&self, node: u64) -> Option<PathBuf> {
        (!self.archive.as_os_str().is_empty()).then(|| self.archive.join(format!("node-{node}")))
    }
}

fn own_archive(security: &SecuritySection) -> Result<(), Wrong> {
    if security.archive.as_os_str().is_empty() || security.archive.is_absolute() {
        return Ok(());
    }
    Err(Wrong::new("archive", "expected an absolute path"))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventKind {
    Denied,
    PersonalRead,
    /// Somebody changed how this node runs, for example what it logs.
    Operated,
    /// What happened to the machine's power (R-R4).
    Power,
}

/// What happened; texts are short and hold no personal data beyond ids.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    pub kind: EventKind,
    pub principal: String,
    pub remote: String,
    pub method: String,
    /// Entity or filter read, or the reason of a denial.
    pub subject: String,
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

/// The event was not taken in, so the action that it belongs to must be refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the security log cannot be written")]
pub struct NotRecorded;

/// Figures and the state of the writer.
#[derive(Debug, Default)]
struct Shared {
    failed: AtomicBool,
    written: AtomicU64,
    dropped: AtomicU64,
    concern: Concern,
}

/// Where events are recorded; cheap to clone.
#[derive(Clone)]
pub struct SecurityLog {
    queue: mpsc::SyncSender<Event>,
    shared: Arc<Shared>,
}

impl SecurityLog {
    /// Opens or creates the log in `directory`, checks the chain of its newest file, and starts the writer. A torn
    /// last line (power cut) is cut off.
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
        let (closed, told) = mpsc::sync_channel(1);
        let shared = Arc::new(Shared::default());
        let writer = Writer {
            directory: directory.to_owned(),
            file,
            file_bytes_max,
            first: chain::first_sequence(&path)?.unwrap_or(head.sequence + 1),
            head,
            events,
            shared: shared.clone(),
            sync_interval: settings.sync_interval,
            closed,
        };
        std::thread::Builder::new().name("security-log".into()).spawn(move || writer.run()).map_err(io)?;
        let keeper = Closed::new(directory, node, settings, Arc::clone(&shared.concern));
        std::thread::Builder::new()
            .name("security-closed".into())
            .spawn(move || keeper.run(&told))
            .map_err(io)?;
        Ok(Self { queue, shared })
    }

    /// A log without a file, for an office, whose disk holds nothing readable: whoever has the other end keeps the events.
    pub fn kept_elsewhere() -> (Self, Taken) {
        let (queue, events) = mpsc::sync_channel(QUEUE_MAX);
        let shared = Arc::new(Shared::default());
        (Self { queue, shared: shared.clone() }, Taken { events, shared })
    }

    /// Takes an event in; it is on stable storage within the sync interval.
    pub fn record(&self, event: Event) -> Result<(), NotRecorded> {
        if self.shared.failed.load(Ordering::Acquire) {
            return Err(NotRecorded);
        }
        self.queue.try_send(event).map_err(|_| {
            self.shared.dropped.fetch_add(1, Ordering::Relaxed);
            NotRecorded
        })
    }

    pub fn is_failed(&self) -> bool {
        self.shared.failed.load(Ordering::Acquire)
    }

    /// What an operator should know of the log's full files.
    pub fn concern(&self) -> Option<String> {
        self.shared.concern.lock().clone()
    }

    /// Events written and events that found no room.
    pub fn figures(&self) -> (u64, u64) {
        (self.shared.written.load(Ordering::Relaxed), self.shared.dropped.load(Ordering::Relaxed))
    }
}

/// The other end of [`SecurityLog::kept_elsewhere`].
pub struct Taken {
    events: mpsc::Receiver<Event>,
    shared: Arc<Shared>,
}

impl Taken {
    /// All events that wait, after blocking so long at most for the first. `None`: the log is gone.
    pub fn next(&self, within: Duration) -> Option<Vec<Event>> {
        match self.events.recv_timeout(within) {
            Ok(first) => Some([first].into_iter().chain(self.events.try_iter().take(QUEUE_MAX)).collect()),
            Err(mpsc::RecvTimeoutError::Timeout) => Some(Vec::new()),
            Err(mpsc::RecvTimeoutError::Disconnected) => None,
        }
    }

    /// While there is no room, the log takes nothing.
    pub fn set_full(&self, full: bool) {
        self.shared.failed.store(full, Ordering::Release);
    }
}

struct Writer {
    directory: PathBuf,
    file: File,
    file_bytes_max: u64,
    /// Sequence of the file's first line.
    first: u64,
    head: Head,
    events: mpsc::Receiver<Event>,
    shared: Arc<Shared>,
    sync_interval: Duration,
    /// Told of each file that is closed.
    closed: mpsc::SyncSender<()>,
}

impl Writer {
    fn run(mut self) {
        while let Ok(first) = self.events.recv() {
            let mut batch = Vec::new();
            let mut count = 1;
            self.line(first, &mut batch);
            // Bounded by the queue; everything waiting goes together.
            while count < QUEUE_MAX as u64
                && let Ok(event) = self.events.try_recv()
            {
                self.line(event, &mut batch);
                count += 1;
            }
            if let Err(error) = self.append(&batch).and_then(|()| self.close_full()) {
                tracing::error!(%error, "the security log cannot be written: recorded calls are refused from now on");
                self.shared.failed.store(true, Ordering::Release);
                return;
            }
            self.shared.written.fetch_add(count, Ordering::Relaxed);
            // Groups what comes meanwhile into one sync; the queue has room for it.
            std::thread::sleep(self.sync_interval);
        }
    }

    /// Writes and syncs a batch; waits for room while there is none.
    fn append(&mut self, batch: &[u8]) -> std::io::Result<()> {
        while let Err(error) = self.file.write_all(batch) {
            // Nobody else uses the log any more: the node ends, and does not wait for room.
            let alone = Arc::strong_count(&self.shared) == 1;
            if error.kind() != std::io::ErrorKind::StorageFull || alone {
                return Err(error);
            }
            self.file.set_len(self.head.bytes)?;
            self.file.seek(SeekFrom::Start(self.head.bytes))?;
            if !self.shared.failed.swap(true, Ordering::AcqRel) {
                tracing::error!("no room for the security log: recorded calls are refused until there is");
            }
            std::thread::sleep(ROOM_LOOK_EVERY);
        }
        self.file.sync_data()?;
        self.head.bytes += batch.len() as u64;
        if self.shared.failed.swap(false, Ordering::AcqRel) {
            tracing::info!("there is room for the security log again");
        }
        Ok(())
    }

    /// Closes the file when it is full, and begins the next.
    fn close_full(&mut self) -> std::io::Result<()> {
        if self.head.bytes < self.file_bytes_max {
            return Ok(());
        }
        let path = self.directory.join(FILE);
        std::fs::rename(&path, self.directory.join(format!("security-{:020}.log", self.first)))?;
        chain::write_end(&self.directory, &self.head)?;
        self.file = create(&path)?;
        self.file.sync_all()?;
        (self.first, self.head.bytes) = (self.head.sequence + 1, 0);
        sync_directory(&self.directory)?;
        // One notice is enough for all that wait, while an archive holds its thread up. Without the thread the files stay.
        let _ = self.closed.try_send(());
        Ok(())
    }

    fn line(&mut self, event: Event, into: &mut Vec<u8>) {
        let time = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let line = Line {
            sequence: self.head.sequence + 1,
            time_ms: u64::try_from(time.as_millis()).unwrap_or(u64::MAX),
            event,
            previous: std::mem::take(&mut self.head.hash),
        };
        let text = serde_json::to_vec(&line).expect("a line is plain strings and numbers");
        self.head.sequence += 1;
        self.head.hash = hash(&text);
        into.extend_from_slice(&text);
        into.push(b'\n');
    }
}

fn create(path: &Path) -> std::io::Result<File> {
    OpenOptions::new().create(true).truncate(false).write(true).mode(0o600).open(path)
}

fn sync_directory(directory: &Path) -> std::io::Result<()> {
    File::open(directory)?.sync_all()
}

#[cfg(test)]
mod tests;
