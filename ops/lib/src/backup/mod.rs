//! Backups of data and software, the log archive that covers the time between backups, and restore (R-R6,
//! R-R7, ADR 0010).
//!
//! - [`target`]: the layout of a backup target.
//! - [`medium`]: reading and writing a target, which is a directory or a bucket.
//! - `lock`: the locks that admit one writer of backups; each is a `lease`.
//! - [`manifest`]: the description of one backup.
//! - [`crypt`]: encryption in the age format.
//! - [`throttle`]: I/O rate limiting.
//! - [`objects`]: content-addressed files shared between backups.
//! - [`take`]: creating a backup; `known` spares it reading what has not changed.
//! - [`software`]: the programs, settings and modules in a backup.
//! - [`archive`]: the log between backups.
//! - [`sidecar`]: what is known about a segment without the key.
//! - [`inventory`] and [`coverage`]: what a target holds, and what it can therefore restore.
//! - [`rehearsal`]: a regular real restore, with a receipt.
//! - [`pull`]: a copy of a target that no node can reach.
//! - [`fork`]: the proof that a cluster was reverted.
//! - [`retention`]: deciding what to delete.
//! - [`verify`]: a full check of one backup.
//! - [`scrub`]: a periodic check of all stored bytes that needs no key.
//! - [`damage`]: remembering that a backup failed a verification or a rehearsal.
//! - [`restore`]: creating the data directories of a new cluster; [`member`] is its last step.
//! - [`route`]: the backup and the archives that lead to a moment; [`outlook`]: where a restore would end.
//! - [`dropped`]: the history that a restore to an earlier moment leaves behind.
//! - [`generation`]: numbering the clusters that share a history; [`lineage`]: which of them replaces which.
//! - [`ledger`]: the erased records, which a restored cluster erases again.
//! - [`files`]: scans and forms, which are stored outside the Raft log.
//! - [`tasks`]: a node's automatic backup tasks.
//! - [`settings`]: the `[backup]` section.
//!
//! All functions block, so callers run them on a dedicated thread. Nothing here retries. If the target fails,
//! everything that was already complete stays intact, and the next run starts over.

pub mod archive;
pub mod coverage;
pub mod crypt;
mod cutoff;
pub mod damage;
pub mod dropped;
pub mod files;
pub mod fork;
pub mod generation;
pub mod inventory;
mod known;
mod lease;
pub mod ledger;
pub mod lineage;
mod lock;
pub mod manifest;
pub mod medium;
pub mod member;
pub mod objects;
pub mod outlook;
mod planted;
pub mod pull;
pub mod rehearsal;
pub mod restore;
pub mod retention;
pub mod route;
pub mod scrub;
pub mod settings;
pub mod sidecar;
pub mod software;
#[cfg_attr(test, path = "tests/system.rs")]
mod system;
pub mod take;
pub mod target;
pub mod tasks;
#[cfg(test)]
mod tests;
pub mod throttle;
pub mod verify;

pub use settings::BackupSection;

use okno_bucket::BucketError;
use okno_storage::error::StorageError;
use std::{io, path::Path, path::PathBuf};

/// An error from a backup, verification or restore.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{path}: {source}")]
    Io {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    /// The request is invalid or cannot be carried out. Nothing was changed.
    #[error("{0}")]
    Refused(String),
    /// The target or the node is not in a state for backups. Callers of the API see this refusal, so it has two languages.
    #[error("{english}")]
    Unfit { english: String, russian: String },
    /// Stored data is corrupted: it differs from what was written.
    #[error("{place}: {detail}")]
    Damaged { place: String, detail: String },
    /// The data was written in a format newer than this binary supports.
    #[error("{place} has format {found}, this program knows formats up to {known}: use the newer program")]
    Newer { place: String, found: u32, known: u32 },
    #[error("in use: {holder}")]
    Busy { holder: String },
    #[error("stopped before it was complete")]
    Stopped,
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl BackupError {
    pub(crate) fn damaged(place: impl Into<String>, detail: impl Into<String>) -> Self {
        Self::Damaged { place: place.into(), detail: detail.into() }
    }

    /// Returns a function for `map_err` that attaches `path` to an I/O error.
    pub(crate) fn io(path: &Path) -> impl Fn(io::Error) -> Self + '_ {
        move |source| Self::Io { path: path.to_owned(), source }
    }

    /// Like [`BackupError::io`], for an error of a bucket.
    pub(crate) fn bucket(path: &Path) -> impl Fn(BucketError) -> Self + '_ {
        move |error| Self::Io { path: path.to_owned(), source: error.into() }
    }

    pub(crate) fn missing(path: &Path) -> Self {
        Self::Io { path: path.to_owned(), source: io::Error::from_raw_os_error(libc::ENOENT) }
    }

    /// Returns true if a bucket failed, which says nothing about the file that was asked for.
    pub(crate) fn is_of_bucket(&self) -> bool {
        matches!(self, Self::Io { source, .. } if BucketError::within(source).is_some())
    }
}

/// The current phase of a long operation, for progress reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// Creating a checkpoint of the database at one log index.
    Copy,
    /// Computing the digest of all rows in the checkpoint.
    Digest,
    /// Reading, encrypting and writing the database and software files.
    Store,
    /// Copying or checking the files stored outside the log (scans, signatures and forms).
    Blobs,
    /// Reading every file of a backup.
    Read,
    /// Recomputing the hash chain.
    Chain,
    /// Applying archived log entries.
    Replay,
    /// Writing data directories.
    Write,
    /// Deleting data that the retention policy no longer needs.
    Prune,
}

impl Phase {
    pub fn name(self) -> &'static str {
        match self {
            Self::Copy => "copy",
            Self::Digest => "digest",
            Self::Store => "store",
            Self::Blobs => "blobs",
            Self::Read => "read",
            Self::Chain => "chain",
            Self::Replay => "replay",
            Self::Write => "write",
            Self::Prune => "prune",
        }
    }
}

/// Receives progress reports from a long operation, and can cancel it.
pub trait Observer: Send + Sync {
    /// Called before each step that changes something. Returning an error aborts the operation at that point.
    fn step(&self, _step: &'static str) -> Result<(), BackupError> {
        Ok(())
    }
    /// Reports that `done` of `total` units are finished; a `total` of 0 means unknown. The units are log
    /// entries for [`Phase::Chain`] and [`Phase::Replay`], and otherwise bytes.
    fn progress(&self, _phase: Phase, _done: u64, _total: u64) {}
}

/// A [`Observer`] that ignores progress and never cancels.
pub struct NoObserver;

impl Observer for NoObserver {}

/// Formats milliseconds since the Unix epoch as RFC 3339. Returns an empty string if the value is out of
/// range.
pub fn format_time(ms: i64) -> String {
    jiff::Timestamp::from_millisecond(ms).map(|t| t.to_string()).unwrap_or_default()
}

/// Returns the wall-clock time in milliseconds since the Unix epoch.
pub fn now_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}
