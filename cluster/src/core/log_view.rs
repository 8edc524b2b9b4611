//! Adapts the log to the raft-rs `Storage` trait.
//!
//! When raft reads entries to pass them to apply or to scan for configuration changes, normal entries are
//! returned without their data. Apply reads the log itself, so copying the data would be wasted.

use super::snapshots::SnapshotSource;
use okno_storage::{
    error::StorageError as StoreError,
    log::{EntryKind, HardState, LogEntry, LogStore},
};
use raft::{
    Error, GetEntriesContext, RaftState, Result, Storage, StorageError,
    eraftpb::{ConfState, Entry, EntryType, HardState as RaftHardState, Snapshot},
};
use std::sync::{Arc, OnceLock};

/// The chunk size for reading an unbounded range. It bounds memory when a node starts with a large backlog.
const CHUNK_BYTES: usize = 8 << 20;

/// Holds the first error that raft hit while reading the log. raft-rs panics on any such error; this value
/// decides whether the process exits (I/O error) or the node quarantines itself (corrupt data).
pub type LogReadError = Arc<OnceLock<StoreError>>;

pub struct LogView {
    log: LogStore,
    initial: RaftState,
    snapshots: SnapshotSource,
    unreadable: LogReadError,
}

impl LogView {
    /// Creates the adapter. `hard_state` is the newer of the states in `identity` and in the database.
    pub(super) fn new(
        log: LogStore,
        hard_state: HardState,
        conf_state: ConfState,
        snapshots: SnapshotSource,
        unreadable: LogReadError,
    ) -> Self {
        let hard_state =
            RaftHardState { term: hard_state.term, vote: hard_state.vote, commit: hard_state.commit };
        Self { log, initial: RaftState { hard_state, conf_state }, snapshots, unreadable }
    }

    fn unreadable(&self, error: StoreError) -> Error {
        let text = error.to_string();
        // Retain only the first error, which is the root cause.
        let _ = self.unreadable.set(error);
        Error::Store(StorageError::Other(text.into()))
    }
}

pub fn entry_type(kind: EntryKind) -> EntryType {
    match kind {
        EntryKind::Normal => EntryType::EntryNormal,
        EntryKind::Configuration => EntryType::EntryConfChangeV2,
    }
}

/// Converts a raft entry to its stored form.
pub fn to_log(entry: Entry) -> LogEntry {
    let kind = match entry.get_entry_type() {
        EntryType::EntryNormal => EntryKind::Normal,
        EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => EntryKind::Configuration,
    };
    LogEntry { index: entry.index, term: entry.term, kind, data: entry.data.into() }
}

fn to_raft(entry: &LogEntry, with_data: bool) -> Entry {
    let mut out = Entry { index: entry.index, term: entry.term, ..Entry::default() };
    out.set_entry_type(entry_type(entry.kind));
    if with_data || entry.kind == EntryKind::Configuration {
        out.data = entry.data.to_vec();
    }
    out
}

impl Storage for LogView {
    fn initial_state(&self) -> Result<RaftState> {
        Ok(self.initial.clone())
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        // Only reads for a follower may be asynchronous. All other reads need just indexes, terms and kinds.
        let with_data = context.can_async();
        if low < self.log.first_index() {
            return Err(Error::Store(StorageError::Compacted));
        }
        match max_size.into() {
            Some(bytes) => {
                let bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
                let entries = self.log.entries(low, high, bytes).map_err(|e| self.unreadable(e))?;
                Ok(entries.iter().map(|e| to_raft(e, with_data)).collect())
            }
            None => {
                let mut all = Vec::new();
                let mut next = low;
                while next < high {
                    let entries =
                        self.log.entries(next, high, CHUNK_BYTES).map_err(|e| self.unreadable(e))?;
                    if entries.is_empty() {
                        return Err(Error::Store(StorageError::Unavailable));
                    }
                    next += entries.len() as u64;
                    all.extend(entries.iter().map(|e| to_raft(e, with_data)));
                }
                Ok(all)
            }
        }
    }

    fn term(&self, index: u64) -> Result<u64> {
        match self.log.term(index).map_err(|e| self.unreadable(e))? {
            Some(term) => Ok(term),
            None if index < self.log.first_index() => Err(Error::Store(StorageError::Compacted)),
            None => Err(Error::Store(StorageError::Unavailable)),
        }
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.log.first_index())
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.log.last_index())
    }

    fn snapshot(&self, request_index: u64, to: u64) -> Result<Snapshot> {
        self.snapshots.snapshot(self.log.first_index(), request_index, to)
    }
}
