//! The scrubber's core. It incrementally reads a whole store, to find corruption before the data is needed.
//!
//! A pass scans all column families in key order. It verifies RocksDB's block checksums and this crate's
//! value checksums, recomputes the journal's hash chain, and checks that each row's entity or journal row
//! exists. Every step takes a fresh view, so a pass of several hours pins nothing, and each check compares
//! rows of one consistent view.
//!
//! There are two kinds of finding. Corruption affects only this replica and closes the node. An orphan, which
//! is a row without its owner, may come from a bug that affects all members, so it is only reported.

use crate::{
    apply::chain_step,
    codec,
    commit::EntityKey,
    engine::{Cf, Read},
    error::StorageError,
    keys, rows,
};
use bytes::Bytes;
use std::ops::ControlFlow;

/// The number of orphans described individually in one pass. The rest are only counted.
pub const ORPHAN_SAMPLES_MAX: usize = 16;

/// The statistics of a scrub pass so far.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ScrubStats {
    pub rows: u64,
    pub bytes: u64,
    /// The number of rows whose owner is missing. The next field describes the first few.
    pub orphans: u64,
    pub orphan_samples: Vec<String>,
}

/// One scrub pass over a store. Invariant: all families before `family`, and its keys before `cursor`, have
/// been read.
#[derive(Debug, Default)]
pub struct Pass {
    family: usize,
    cursor: Vec<u8>,
    /// The index and hash chain of the last journal row read.
    chain: Option<(u64, [u8; 32])>,
    /// The entity whose root was read last.
    root: Option<EntityKey>,
    stats: ScrubStats,
    /// True if the `log` family is skipped.
    without_log: bool,
}

/// The key and value of a scanned row, to be checked after the scan.
type ScannedRow = (Vec<u8>, Bytes);

impl Pass {
    /// Creates a pass over a snapshot, which has no log.
    pub fn for_snapshot() -> Self {
        Self { without_log: true, ..Self::default() }
    }

    /// Returns where [`Self::resume`] goes on. Index keys hold names, so it names only their table.
    pub fn position(&self) -> Vec<u8> {
        let kept = if matches!(Cf::ALL.get(self.family), Some(Cf::Entity | Cf::Journal)) { 41 } else { 2 };
        [self.family as u8].into_iter().chain(self.cursor.iter().copied().take(kept)).collect()
    }

    pub fn resume(position: &[u8]) -> Self {
        position
            .split_first()
            .map(|(family, cursor)| Self {
                family: usize::from(*family) % Cf::ALL.len(),
                cursor: cursor.to_vec(),
                ..Self::default()
            })
            .unwrap_or_default()
    }

    pub fn stats(&self) -> &ScrubStats {
        &self.stats
    }

    /// Checks about `budget` more bytes of `read`, which should be a fresh view. Returns true when the pass
    /// is complete. An error means corruption (`Corrupt`) or a disk failure, and ends the pass.
    pub fn step(&mut self, read: &dyn Read, budget: usize) -> Result<bool, StorageError> {
        let mut left = budget.max(1);
        while let Some(family) = Cf::ALL.get(self.family).copied() {
            if self.without_log && family == Cf::Log {
                self.family += 1;
                continue;
            }
            let mut scanned: Vec<ScannedRow> = Vec::new();
            let mut size = 0;
            read.scan(family, &self.cursor, keys::END, &mut |key, value| {
                size += key.len() + value.len();
                scanned.push((key.to_vec(), keys::owned(value)));
                if size >= left { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
            for (key, value) in &scanned {
                self.check_row(read, family, key, value)?;
            }
            self.stats.rows += scanned.len() as u64;
            self.stats.bytes += size as u64;
            match scanned.pop() {
                Some((key, _)) if size >= left => {
                    self.cursor = keys::successor(key);
                    return Ok(false);
                }
                _ => {
                    left = left.saturating_sub(size).max(1);
                    self.family += 1;
                    self.cursor.clear();
                }
            }
        }
        Ok(true)
    }

    fn check_row(
        &mut self,
        read: &dyn Read,
        family: Cf,
        key: &[u8],
        value: &Bytes,
    ) -> Result<(), StorageError> {
        if !value.is_empty() {
            // Check only the header and checksum. The contents are opaque here.
            codec::unframe(value)?;
        }
        match family {
            Cf::Journal => self.journal(key, value),
            Cf::Row if key.starts_with(&keys::TABLE_RESERVED.to_be_bytes()) => {
                let index = keys::journal_index(key)?;
                if read.get(Cf::Journal, &keys::journal(index))?.is_none() {
                    self.orphan(format!("the index of the journal names row {index}, which is not there"));
                }
                Ok(())
            }
            Cf::Row => {
                let (_, entity) = keys::row_parts(key)?;
                self.check_owner(read, &entity, "a row of a table")
            }
            Cf::Timer => {
                let timer = keys::parse_timer(key)?;
                self.check_owner(read, &timer.entity, "a timer")
            }
            Cf::Entity => match keys::entity_of(key)? {
                (entity, true) => {
                    self.root = Some(entity);
                    Ok(())
                }
                // Parts sort after their root. A root seen in an earlier step still exists as long as its
                // parts do.
                (entity, false) if self.root.as_ref() == Some(&entity) => Ok(()),
                (entity, false) => self.check_owner(read, &entity, "a part"),
            },
            Cf::Log | Cf::Outbox | Cf::Request | Cf::Meta => Ok(()),
        }
    }

    fn journal(&mut self, key: &[u8], value: &Bytes) -> Result<(), StorageError> {
        let row = rows::parse_journal(keys::journal_index(key)?, value)?;
        if let Some((index, chain)) = self.chain {
            if row.index != index + 1 {
                return Err(codec::corrupt("journal", format!("it goes from {index} to {}", row.index)));
            }
            let computed =
                chain_step(&chain, row.index, row.term, row.outcome_code, &row.events_hash(), &row.rest);
            if computed != row.chain {
                return Err(codec::corrupt("journal", format!("the hash chain breaks at {}", row.index)));
            }
        }
        self.chain = Some((row.index, row.chain));
        Ok(())
    }

    fn check_owner(&mut self, read: &dyn Read, entity: &EntityKey, what: &str) -> Result<(), StorageError> {
        if read.get(Cf::Entity, &keys::root(entity))?.is_none() {
            self.orphan(format!("{what} belongs to {entity}, which is not there"));
        }
        Ok(())
    }

    fn orphan(&mut self, text: String) {
        self.stats.orphans += 1;
        if self.stats.orphan_samples.len() < ORPHAN_SAMPLES_MAX {
            self.stats.orphan_samples.push(text);
        }
    }
}
