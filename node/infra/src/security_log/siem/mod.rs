//! Sends the node's security log to a SIEM by syslog (RFC 5424) over TLS (RFC 5425).
//!
//! A thread of its own reads the log's files, so recording never waits for the SIEM and nothing is queued in
//! memory. Syslog has no acknowledgements. A record therefore counts as delivered only when its connection has
//! outlived it by [`CONFIRM_AFTER`], and a new connection starts [`REWIND_RECORDS`] before the last such
//! record. Delivery is at least once, in order within a connection.

mod connection;
mod message;
mod settings;
mod tail;

pub use settings::{SiemFormat, SiemSection};

use self::{connection::Connection, message::Encoder, tail::Tail};
use super::SecuritySection;
use okno_pki::atomic;
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

/// The name of the file that stores the sequence number of the last delivered record.
const CURSOR_FILE: &str = "security.siem";
/// How long a connection must outlive a record. A connection whose data is not acknowledged fails sooner.
const CONFIRM_AFTER: Duration = Duration::from_secs(60);
/// The number of delivered records that a new connection repeats. It covers those that a stalled receiver had
/// accepted into its buffers and lost.
const REWIND_RECORDS: u64 = 10_000;
/// The interval at which the sender notes its position. A connection that lasts this long counts as working.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const RETRY_MIN: Duration = Duration::from_millis(500);
const RETRY_MAX: Duration = Duration::from_secs(10);
const BATCH_BYTES: usize = 32 * 1024;
/// How long sending may fail before the alarm is raised. A restart of the SIEM should not alert anyone.
const ALARM_AFTER: Duration = Duration::from_secs(30);
/// The backlog at which the alarm is raised although the connection works.
const ALARM_BACKLOG: u64 = 100_000;
/// How long the alarm reports records that were skipped because their file is gone.
const SKIPPED_SHOWN_FOR: Duration = Duration::from_secs(24 * 3_600);

#[derive(Debug, Default)]
struct Progress {
    /// The sequence number of the last record that is synced to the log's file.
    head: AtomicU64,
    /// The last record written to the current connection, or `delivered` if that is greater.
    sent: AtomicU64,
    delivered: AtomicU64,
    /// The time since which sending has failed, and the last error.
    failure: Mutex<Option<(Instant, String)>>,
    /// The time at which records were last skipped, and their first and last sequence numbers.
    skipped: Mutex<Option<(Instant, u64, u64)>>,
}

/// A handle to the SIEM output. It is cheap to clone, and the sender ends after the last clone is dropped. The
/// default value stands for a node without a SIEM.
#[derive(Debug, Clone, Default)]
pub struct Siem(Option<Arc<Progress>>);

impl Siem {
    /// Starts the sender if a SIEM is configured. `head` is the sequence number of the log's last record.
    pub(super) fn start(
        directory: &Path,
        node: u64,
        settings: &SecuritySection,
        head: u64,
    ) -> io::Result<Self> {
        if settings.siem.address.is_empty() {
            return Ok(Self(None));
        }
        let delivered = read_cursor(directory, head);
        let progress = Arc::new(Progress {
            head: head.into(),
            sent: delivered.into(),
            delivered: delivered.into(),
            ..Progress::default()
        });
        let sender = Sender {
            directory: directory.to_owned(),
            archive: settings.archive_of(directory, node),
            settings: settings.siem.clone(),
            encoder: Encoder::new(node, settings.siem.format),
            progress: Arc::clone(&progress),
        };
        std::thread::Builder::new().name("security-siem".into()).spawn(move || sender.run())?;
        Ok(Self(Some(progress)))
    }

    /// Tells the sender that the records up to `head` are synced to the log's files.
    pub(super) fn advance(&self, head: u64) {
        if let Some(progress) = &self.0 {
            progress.head.store(head, Ordering::Release);
        }
    }

    /// Returns the number of records that wait to be sent, or `None` if no SIEM is configured.
    pub fn backlog(&self) -> Option<u64> {
        let progress = self.0.as_ref()?;
        Some(progress.head.load(Ordering::Acquire).saturating_sub(progress.sent.load(Ordering::Relaxed)))
    }

    /// Returns the sequence number of the oldest record that may still be sent, or `None` if no SIEM is
    /// configured. Files with this record or later ones may be moved to the archive, but must not be deleted.
    pub fn needed_from(&self) -> Option<u64> {
        self.0.as_ref().map(|progress| rewound(progress.delivered.load(Ordering::Relaxed)))
    }

    /// Returns the reason for the alarm `SIEM_BEHIND`, or `None` if there is no problem.
    pub fn warning(&self) -> Option<String> {
        let (progress, backlog) = (self.0.as_ref()?, self.backlog()?);
        let failure = progress.failure.lock().clone();
        if let Some((_, error)) = failure.filter(|(since, _)| since.elapsed() >= ALARM_AFTER) {
            return Some(format!("{backlog} records wait: {error}"));
        }
        if backlog >= ALARM_BACKLOG {
            return Some(format!("{backlog} records wait: the SIEM has not caught up"));
        }
        let (at, from, to) = (*progress.skipped.lock())?;
        (at.elapsed() < SKIPPED_SHOWN_FOR)
            .then(|| format!("records {from} to {to} were not sent: their file is missing or damaged"))
    }
}

/// Returns the first record that a new connection sends.
const fn rewound(delivered: u64) -> u64 {
    delivered.saturating_sub(REWIND_RECORDS) + 1
}

struct Sender {
    directory: PathBuf,
    archive: Option<PathBuf>,
    settings: SiemSection,
    encoder: Encoder,
    progress: Arc<Progress>,
}

impl Sender {
    fn run(self) {
        let mut pause = RETRY_MIN;
        while self.is_wanted() {
            let Err(error) = self.send() else { return };
            let progress = &self.progress;
            progress.sent.store(progress.delivered.load(Ordering::Relaxed), Ordering::Relaxed);
            let error = format!("{}: {error}", self.settings.address);
            let mut failure = progress.failure.lock();
            if failure.is_none() {
                tracing::warn!(error, "the security log cannot be sent to the SIEM");
                pause = RETRY_MIN;
            }
            *failure = Some((failure.as_ref().map_or_else(Instant::now, |(since, _)| *since), error));
            drop(failure);
            std::thread::sleep(pause);
            pause = (pause * 2).min(RETRY_MAX);
        }
    }

    fn is_wanted(&self) -> bool {
        Arc::strong_count(&self.progress) > 1
    }

    /// Sends records over one connection, until it fails or the log is closed.
    fn send(&self) -> io::Result<()> {
        let progress = &self.progress;
        let mut connection = Connection::open(&self.settings)?;
        let mut tail = Tail::new(&self.directory, self.archive.as_deref());
        let mut next = rewound(progress.delivered.load(Ordering::Relaxed));
        let (mut checkpoints, mut noted_at) = (VecDeque::new(), Instant::now());
        let mut batch = Vec::new();
        while self.is_wanted() {
            let head = progress.head.load(Ordering::Acquire);
            while next <= head && batch.len() < BATCH_BYTES {
                let line = tail.read(next)?;
                let from = next.max(progress.delivered.load(Ordering::Relaxed) + 1);
                // The files that were removed before the SIEM was set up are no loss.
                if line.sequence > from && from > 1 {
                    let to = line.sequence - 1;
                    tracing::error!(from, to, "records of the security log are missing and were not sent");
                    *progress.skipped.lock() = Some((Instant::now(), from, to));
                }
                self.encoder.encode(&line, &mut batch);
                next = line.sequence + 1;
            }
            connection.send(&batch)?;
            batch.clear();
            progress.sent.fetch_max(next - 1, Ordering::Relaxed);
            if noted_at.elapsed() >= CHECKPOINT_INTERVAL {
                noted_at = Instant::now();
                checkpoints.push_back((noted_at, next - 1));
                self.confirm(&mut checkpoints, noted_at)?;
                if progress.failure.lock().take().is_some() {
                    tracing::info!("the security log is sent to the SIEM again");
                }
            }
            if next > head {
                std::thread::sleep(POLL_INTERVAL);
            }
        }
        Ok(())
    }

    /// Advances the cursor to the newest checkpoint that the connection has outlived by [`CONFIRM_AFTER`].
    fn confirm(&self, checkpoints: &mut VecDeque<(Instant, u64)>, now: Instant) -> io::Result<()> {
        let old = checkpoints.iter().take_while(|(at, _)| now.duration_since(*at) >= CONFIRM_AFTER).count();
        let newest = checkpoints.drain(..old).next_back().map_or(0, |(_, sequence)| sequence);
        if newest > self.progress.delivered.load(Ordering::Relaxed) {
            write_cursor(&self.directory, newest)
                .map_err(|error| io::Error::other(format!("{CURSOR_FILE} cannot be written: {error}")))?;
            self.progress.delivered.store(newest, Ordering::Relaxed);
        }
        Ok(())
    }
}

/// Reads the cursor. If it is absent, damaged or belongs to a longer log, everything is sent again.
fn read_cursor(directory: &Path, head: u64) -> u64 {
    let text = fs::read_to_string(directory.join(CURSOR_FILE)).unwrap_or_default();
    text.trim().parse().ok().filter(|cursor| *cursor <= head).unwrap_or(0)
}

fn write_cursor(directory: &Path, sequence: u64) -> io::Result<()> {
    atomic::write(&directory.join(CURSOR_FILE), 0o600, |file| writeln!(file, "{sequence}"))
}

#[cfg(test)]
mod tests;
