//! Purges an office's store of the cases that the cluster has erased (ADR 0024). A frame has already removed them
//! from the replica, but synced journal entries, remembered replies and the store's free pages still hold them.

use super::{
    Office,
    disk::{self, ERASED, JOURNAL},
};
use crate::{codec, erasure::redacted_reply};
use okno_domain::{case::Case, level, queue::Queue, redact};
use okno_storage::{
    engine::{Batch, Cf, Sync},
    error::StorageError,
    share,
};

/// The minimum time between two purges. Each rewrites the store, and retention terms erase cases by the thousand.
const PAUSE_MS: i64 = 10_000;
/// The size of the changes written at once.
const BATCH_BYTES: usize = 1 << 20;

impl Office {
    /// Returns true if the store may still hold something of a case that the cluster has erased.
    pub fn awaits_purge(&self) -> Result<bool, StorageError> {
        Ok(!disk::rows(&*self.engine, &[ERASED], &[ERASED + 1], 1)?.is_empty())
    }

    /// Purges the store if a case was erased since the last purge. Call it only while the replica matches the
    /// cluster, which has then taken every journal entry.
    pub(super) fn purge_erased(&mut self) -> Result<(), StorageError> {
        let paused =
            self.purged_ms.is_some_and(|at_ms| (at_ms..at_ms + PAUSE_MS).contains(&self.saved.heard_ms));
        if paused || !self.awaits_purge()? {
            return Ok(());
        }
        self.purged_ms = Some(self.saved.heard_ms);
        let mut batch = Batch::default();
        for sequence in self.saved.removed + 1..=self.saved.synced {
            let Some((_, entry)) = self.entry(sequence)? else { continue };
            let is_erased =
                self.engine.get(Cf::Log, &[&[ERASED], entry.entity.as_bytes()].concat())?.is_some();
            let redacted = redact::synced_entry(&entry, is_erased);
            let key = disk::key(JOURNAL, sequence);
            if redacted != entry
                && let Some(row) = self.engine.get(Cf::Log, &key)?
                && let Ok(bytes) = codec::encode_wire_at(self.saved.level.max(level::LIFE_CYCLE), &redacted)
            {
                // The row starts with the running count of user actions.
                batch.put(Cf::Log, key, [&row[..8], &bytes[..]].concat());
            }
            if batch.bytes >= BATCH_BYTES {
                self.engine.write(std::mem::take(&mut batch), Sync::No)?;
            }
        }
        share::replace_replies(&*self.engine, &mut batch, |reply| {
            redacted_reply::<Case>(reply).or_else(|| redacted_reply::<Queue>(reply))
        })?;
        self.engine.write(batch, Sync::No)?;
        self.engine.purge()?;
        // The marks go last, so that a crash repeats the purge.
        let mut batch = Batch::default();
        batch.delete_range(Cf::Log, vec![ERASED], vec![ERASED + 1]);
        self.engine.write(batch, Sync::Yes)
    }
}
