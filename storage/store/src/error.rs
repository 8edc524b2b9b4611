//! Storage errors and their consequences.

use std::path::PathBuf;

/// A storage error. `Io` and `Engine` are fatal: the process exits and never retries. `Corrupt` quarantines
/// the node. The others prevent it from starting.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    #[error("i/o error on {path}")]
    Io {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[error("storage engine: {0}")]
    Engine(String),
    /// Bytes that fail their checksum or cannot be decoded.
    #[error("corrupt {what}: {detail}")]
    Corrupt { what: &'static str, detail: String },
    /// A record of a newer schema than this binary knows.
    #[error("record type {kind} of schema version {version} is newer than this binary knows")]
    Newer { kind: u16, version: u16 },
    /// The log ends before the entry that `identity` records as synced, so data was lost.
    #[error("log ends at ({found_term}, {found_index}), but ({expected_term}, {expected_index}) was synced")]
    LogLost { found_term: u64, found_index: u64, expected_term: u64, expected_index: u64 },
    #[error("data directory {path}: {detail}")]
    Directory { path: PathBuf, detail: String },
    #[error("{0}")]
    TooLarge(String),
}

/// The `what` of a [`StorageError::Corrupt`] that comes from the engine itself: a failed checksum or a
/// missing file.
pub const ENGINE: &str = "database";

impl StorageError {
    /// Returns true if the engine detected corruption, which affects only this replica. Undecodable bytes, by
    /// contrast, may come from a bug that affects every member.
    pub fn is_local_corruption(&self) -> bool {
        matches!(self, Self::Corrupt { what, .. } if *what == ENGINE)
    }
}
