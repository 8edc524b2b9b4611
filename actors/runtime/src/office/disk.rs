//! The data that an office server stores besides entities. It uses the `log` column family, since an office
//! has no raft log.
//!
//! | key | value |
//! |---|---|
//! | `s` | [`Saved`] |
//! | `c` | the office's clock |
//! | `e case` | nothing; the case is erased, and the store has yet to be purged of it |
//! | `j sequence` | the running count of user actions (8 bytes), then a journal entry |
//! | `p number` | a pending frame |
//! | `u family key` | the key's value before it was changed offline: `0` if absent, or `1` and the value |
//! | `n space key` | an application record ([`Notes`]) |

use super::wire::{self, ReplicaPosition};
use crate::codec::CodecError;
use bincode::Options;
use bytes::Bytes;
use okno_domain::office_sync::Block;
use okno_storage::{
    engine::{Batch, BatchOp, Cf, Engine, Read, Sync, Visit},
    error::StorageError,
    keys,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{ops::ControlFlow, sync::Arc};

pub(super) const SAVED: &[u8] = b"s";
pub(super) const CLOCK: &[u8] = b"c";
pub(super) const ERASED: u8 = b'e';
pub(super) const JOURNAL: u8 = b'j';
pub(super) const PENDING: u8 = b'p';
pub(super) const UNDO: u8 = b'u';
const NOTE: u8 = b'n';
/// The format byte that starts [`Saved`] and each pending frame. A new format gets a new number, and old ones
/// stay readable.
const FORMAT: u8 = 1;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) enum Phase {
    /// The entities match the cluster's as of index `copied`.
    #[default]
    Linked,
    /// The office is offline, and the entities include its local decisions.
    #[serde(rename = "Alone")]
    Offline,
    /// The entities are being brought back to `Linked`. A restart completes the transition.
    Swapping,
}

/// The office server's persistent state, from which a restart resumes.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct Saved {
    pub phase: Phase,
    /// The position in the cluster's journal up to which frames (batches of replica updates) have been
    /// fetched. `pending` is the number under which the next frame is stored until it is applied.
    pub place: Option<ReplicaPosition>,
    pub pending: u64,
    /// The cluster index that the entities reflect, or `None` if the replica is incomplete.
    pub copied: Option<u64>,
    /// The cluster's generation and feature level, as of the last frame fetched.
    pub origin: u64,
    pub level: u32,
    /// The cluster's time at the last contact. `offline_since_ms` is its value when the office went offline.
    pub heard_ms: i64,
    #[serde(rename = "alone_ms")]
    pub offline_since_ms: i64,
    /// The cluster's clock minus this server's clock, at the last contact. Earlier releases tell the time by it.
    pub offset_ms: i64,
    /// The timestamp of the last journal entry.
    pub stamp_ms: i64,
    /// The sequence numbers of the last offline journal entry that was written here (`written`), accepted by
    /// the cluster (`synced`) and deleted after its retention period (`removed`).
    pub written: u64,
    #[serde(rename = "told")]
    pub synced: u64,
    pub removed: u64,
    /// The running count of journal entries that are user actions on a case or the queue.
    pub things: u64,
    pub blocks: Vec<Block>,
    /// The series and position of the next case number. No lower number is ever issued.
    pub number: (u64, u64),
    /// True if the cluster last reported that this is not the office's active server.
    pub fenced: bool,
}

pub(super) fn key(prefix: u8, number: u64) -> Vec<u8> {
    [&[prefix][..], &number.to_be_bytes()].concat()
}

pub(super) fn corrupt(error: &CodecError) -> StorageError {
    StorageError::Corrupt { what: "office's store", detail: error.to_string() }
}

pub(super) fn encode(value: &impl Serialize) -> Result<Vec<u8>, StorageError> {
    let mut bytes = vec![FORMAT];
    let written = wire::plain().serialize_into(&mut bytes, value);
    written.map_err(|error| StorageError::Corrupt { what: "office's store", detail: error.to_string() })?;
    Ok(bytes)
}

pub(super) fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> Result<T, StorageError> {
    match bytes.split_first() {
        Some((&FORMAT, rest)) => wire::read(rest).map_err(|error| corrupt(&error)),
        other => Err(StorageError::Newer { kind: 0, version: other.map_or(0, |(form, _)| u16::from(*form)) }),
    }
}

/// Returns up to `limit` keys and values in `[from, to)` of the `log` column family.
pub(super) fn rows(
    read: &dyn Read,
    from: &[u8],
    to: &[u8],
    limit: usize,
) -> Result<Vec<(Vec<u8>, Bytes)>, StorageError> {
    let mut found = Vec::new();
    read.scan(Cf::Log, from, to, &mut |key, value| {
        found.push((key.to_vec(), keys::owned(value)));
        if found.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    found.truncate(limit);
    Ok(found)
}

/// A key-value store for the office program's own records, encrypted with the same key as all other data. It
/// is cheap to clone and needs no lock.
#[derive(Clone)]
pub struct Notes(pub(super) Arc<dyn Engine>);

impl Notes {
    /// Sets a record, or removes it if `value` is `None`. Each component uses its own `space`, which must be
    /// below 255.
    pub fn put(&self, space: u8, key: &[u8], value: Option<&[u8]>, sync: Sync) -> Result<(), StorageError> {
        let (mut batch, key) = (Batch::default(), [&[NOTE, space], key].concat());
        match value {
            Some(value) => batch.put(Cf::Log, key, value.to_vec()),
            None => batch.delete(Cf::Log, key),
        }
        self.0.write(batch, sync)
    }

    pub fn get(&self, space: u8, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.0.get(Cf::Log, &[&[NOTE, space], key].concat())
    }

    /// Lists up to `limit` records of a space in key order, starting at `from`.
    pub fn list(&self, space: u8, from: &[u8], limit: usize) -> Result<Vec<(Vec<u8>, Bytes)>, StorageError> {
        let found =
            rows(&*self.0, &[&[NOTE, space], from].concat(), &[NOTE, space.saturating_add(1)], limit)?;
        Ok(found.into_iter().map(|(key, value)| (key[2..].to_vec(), value)).collect())
    }
}

/// Extra writes to add atomically to apply's next batch.
#[derive(Default)]
pub(super) struct ExtraWrites {
    pub batch: Batch,
    /// True if the batch's entity changes need undo records, so that they can be reverted after reconnection.
    pub undoable: bool,
}

/// An engine wrapper for apply that writes a commit, its journal entry and its undo records in one batch.
pub(super) struct Recorder {
    pub inner: Arc<dyn Engine>,
    pub extra: Mutex<ExtraWrites>,
}

impl Read for Recorder {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.inner.get(cf, key)
    }
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.inner.scan(cf, from, to, visit)
    }
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.inner.scan_back(cf, from, to, visit)
    }
}

impl Engine for Recorder {
    fn write(&self, batch: Batch, sync: Sync) -> Result<(), StorageError> {
        let ExtraWrites { batch: mut all, undoable } = std::mem::take(&mut *self.extra.lock());
        let before = self.inner.view();
        for op in batch.ops.iter().filter(|_| undoable) {
            let (BatchOp::Put(cf, key, _) | BatchOp::Delete(cf, key)) = op else { continue };
            // The other column families and the journal index need no undo records, because undo clears them.
            if *cf == Cf::Entity || (*cf == Cf::Row && !key.starts_with(&keys::TABLE_RESERVED.to_be_bytes()))
            {
                let undo = [&[UNDO, *cf as u8], key.as_slice()].concat();
                if before.get(Cf::Log, &undo)?.is_none() {
                    let held = before.get(*cf, key)?;
                    all.put(Cf::Log, undo, held.map_or_else(|| vec![0], |held| [&[1], &*held].concat()));
                }
            }
        }
        drop(before);
        all.bytes += batch.bytes;
        all.ops.extend(batch.ops);
        self.inner.write(all, sync)
    }

    fn view(&self) -> Arc<dyn Read> {
        self.inner.view()
    }

    fn stats(&self) -> Vec<(&'static str, u64)> {
        self.inner.stats()
    }
}
