//! What an office's machine keeps beside the entities, in the family `log`, which it has no other use for.
//!
//! | key | value |
//! |---|---|
//! | `s` | [`Saved`] |
//! | `j sequence` | things so far (8 bytes), an entry of the journal |
//! | `p number` | a frame that is not applied yet |
//! | `u family key` | what the key held before the office changed it alone: `0`, or `1` and the value |
//! | `n space key` | a note of the program's |

use super::wire::{self, Place};
use crate::codec::CodecError;
use bincode::Options;
use bytes::Bytes;
use okno_domain::outpost::Block;
use okno_storage::{
    engine::{Batch, BatchOp, Cf, Engine, Read, Sync, Visit},
    error::StorageError,
    keys,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{ops::ControlFlow, sync::Arc};

pub(super) const SAVED: &[u8] = b"s";
pub(super) const JOURNAL: u8 = b'j';
pub(super) const PENDING: u8 = b'p';
pub(super) const UNDO: u8 = b'u';
const NOTE: u8 = b'n';
/// First byte of [`Saved`] and of a pending frame. A new form gets a new number, and the old ones stay readable.
const FORM: u8 = 1;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) enum Phase {
    /// The entities are the cluster's, as of `copied`.
    #[default]
    Linked,
    /// They have what the office has decided on top.
    Alone,
    /// They are on the way to `Linked`, which a start completes.
    Swapping,
}

/// What a start goes on from.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct Saved {
    pub phase: Phase,
    /// How far frames were fetched, and the number of the next one to wait.
    pub place: Option<Place>,
    pub pending: u64,
    /// Index as of which the entities are the cluster's; `None`: they are not all there.
    pub copied: Option<u64>,
    /// The cluster's generation and feature level, as of the last frame fetched.
    pub origin: u64,
    pub level: u32,
    /// The cluster's time when it was heard last, and when the office was left alone.
    pub heard_ms: i64,
    pub alone_ms: i64,
    /// What the cluster's clock was ahead of this machine's.
    pub offset_ms: i64,
    /// Time of the last entry.
    pub stamp_ms: i64,
    /// Sequences: of the last entry, of the last that the cluster has, and of the last that was removed.
    pub written: u64,
    pub told: u64,
    pub removed: u64,
    /// Entries so far that people count as something done.
    pub things: u64,
    pub blocks: Vec<Block>,
    /// Series and place below which no case number is given.
    pub number: (u64, u64),
    /// The cluster's last word was that this is not the office's machine.
    pub fenced: bool,
}

pub(super) fn key(prefix: u8, number: u64) -> Vec<u8> {
    [&[prefix][..], &number.to_be_bytes()].concat()
}

pub(super) fn damaged(error: &CodecError) -> StorageError {
    StorageError::Corrupt { what: "office's store", detail: error.to_string() }
}

pub(super) fn encode(value: &impl Serialize) -> Result<Vec<u8>, StorageError> {
    let mut bytes = vec![FORM];
    let written = wire::plain().serialize_into(&mut bytes, value);
    written.map_err(|error| StorageError::Corrupt { what: "office's store", detail: error.to_string() })?;
    Ok(bytes)
}

pub(super) fn decode<T: serde::de::DeserializeOwned>(bytes: &[u8]) -> Result<T, StorageError> {
    match bytes.split_first() {
        Some((&FORM, rest)) => wire::read(rest).map_err(|error| damaged(&error)),
        other => Err(StorageError::Newer { kind: 0, version: other.map_or(0, |(form, _)| u16::from(*form)) }),
    }
}

/// Keys and values in `[from, to)`, at most `limit`.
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

/// What the program keeps for itself under the same key as everything else. Cheap to clone; it needs no lock.
#[derive(Clone)]
pub struct Notes(pub(super) Arc<dyn Engine>);

impl Notes {
    /// Sets a note of a space, or with `None` removes it. Each user has a space of its own, below 255.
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

    /// Notes of a space from a key on, in the order of their keys, at most `limit`.
    pub fn list(&self, space: u8, from: &[u8], limit: usize) -> Result<Vec<(Vec<u8>, Bytes)>, StorageError> {
        let found =
            rows(&*self.0, &[&[NOTE, space], from].concat(), &[NOTE, space.saturating_add(1)], limit)?;
        Ok(found.into_iter().map(|(key, value)| (key[2..].to_vec(), value)).collect())
    }
}

/// What goes into the next batch of apply.
#[derive(Default)]
pub(super) struct Beside {
    pub batch: Batch,
    /// What the batch changes of entities is undone when the line is back.
    pub undone: bool,
}

/// The engine as apply sees it: a commit, its entry and what undoes it are one write.
pub(super) struct Recorder {
    pub inner: Arc<dyn Engine>,
    pub beside: Mutex<Beside>,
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
        let Beside { batch: mut all, undone } = std::mem::take(&mut *self.beside.lock());
        let before = self.inner.view();
        for op in batch.ops.iter().filter(|_| undone) {
            let (BatchOp::Put(cf, key, _) | BatchOp::Delete(cf, key)) = op else { continue };
            // The other families and the journal's index are emptied.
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
