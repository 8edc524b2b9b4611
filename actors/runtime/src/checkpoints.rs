//! The signed checkpoints of the journal, as the cluster stores and finds them (ADR 0026).
//!
//! Each one is a note of the system entity [`ENTITY`]. Its cell accepts only the next number, so nodes that sign at the
//! same time cannot fork the sequence.

use crate::{
    codec::{self, RecordKind},
    load::unreadable,
};
use okno_storage::{
    commit::{EntityKey, Record, SystemOp},
    error::StorageError,
    state::{JournalEntry, StateView},
};
use serde::{Deserialize, Serialize};

pub const ENTITY: &str = "sys/checkpoint";
/// The reason code for a checkpoint that does not have the next number.
pub const OUT_OF_TURN: &str = "CHECKPOINT_OUT_OF_TURN";

/// A stored checkpoint. It needs feature level 9. Only `okno-proof` interprets the text and the signatures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckpointNote {
    /// The position in the sequence of checkpoints, from 1.
    pub number: u64,
    /// The index of the last journal row that it covers.
    pub last: u64,
    pub text: String,
    pub signature: Vec<u8>,
    pub certificates: Vec<Vec<u8>>,
    pub gost: Option<Vec<u8>>,
}

impl CheckpointNote {
    /// Returns the system operation that writes this note, or `None` if it exceeds the maximum commit size.
    pub fn op(&self) -> Option<SystemOp> {
        codec::encode(RecordKind::Checkpoint, self).map(|record| SystemOp::Note { record })
    }

    /// Decodes the record of a note. Returns `None` if it is another kind of note.
    pub fn of(record: &Record) -> Option<Self> {
        codec::decode(RecordKind::Checkpoint, record).ok()
    }
}

/// A checkpoint, with the index and replicated time of its own journal row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Committed {
    pub index: u64,
    pub time_ms: i64,
    pub note: CheckpointNote,
}

fn key() -> EntityKey {
    EntityKey::parse(ENTITY).expect("names of system entities are well-formed")
}

fn decode(row: &JournalEntry) -> Result<Committed, StorageError> {
    let empty =
        || StorageError::Corrupt { what: "checkpoint", detail: format!("row {} is empty", row.index) };
    let note = codec::decode(RecordKind::Checkpoint, row.events.last().ok_or_else(empty)?);
    let note = note.map_err(|error| unreadable(&key(), &error))?;
    Ok(Committed { index: row.index, time_ms: row.time_ms, note })
}

pub fn newest(view: &StateView) -> Result<Option<Committed>, StorageError> {
    view.last_of(&key())?.as_ref().map(decode).transpose()
}

/// Returns up to `limit` checkpoints whose own rows are at the log index `from` or later.
pub fn starting_at(view: &StateView, from: u64, limit: usize) -> Result<Vec<Committed>, StorageError> {
    view.history(&key(), from.saturating_sub(1), limit)?.iter().map(decode).collect()
}

/// Finds the oldest checkpoint for which `reached` holds, by bisecting the log. `reached` must also hold for all later
/// ones.
pub fn first_that(
    view: &StateView,
    reached: impl Fn(&CheckpointNote) -> bool,
) -> Result<Option<Committed>, StorageError> {
    let Some(mut found) = newest(view)?.filter(|newest| reached(&newest.note)) else { return Ok(None) };
    // An older match can only lie between these indexes, excluding both.
    let (mut low, mut high) = (0_u64, found.index);
    while low + 1 < high {
        let middle = low.midpoint(high);
        match starting_at(view, middle, 1)?.pop() {
            Some(next) if reached(&next.note) => (found, high) = (next, middle),
            Some(next) => low = next.index,
            None => break,
        }
    }
    Ok(Some(found))
}
