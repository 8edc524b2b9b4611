//! Copies the older files that the target lacks: those that a backup had to omit, as after a restore, and those that a check
//! has found damaged. It gets a part of each turn of the file archive.

use super::{copy::Copier, follow::Base};
use crate::backup::{BackupError, medium::Stat};
use okno_storage::files::Id;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

/// The time after which a turn begins no further partition, so that new files do not wait long.
const TURN_TIME: Duration = Duration::from_secs(1);
/// The number of files that are copied at a time, and (`AWAITED_MAX`) of a partition's files that are watched for.
const BATCH: usize = 64;
const AWAITED_MAX: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Backfill {
    /// The index of the backup after which all partitions were last made due.
    backup: Option<u64>,
    /// The partitions to look at as soon as possible.
    due: BTreeSet<u8>,
    /// The partition whose regular turn is next. That finds what a check has marked.
    next: u8,
    /// For each partition, some of the files that the node did not have. It is due again when one arrives.
    awaited: BTreeMap<u8, Vec<Id>>,
    /// The size and time of each index when it last lacked nothing. It is read again only after a change.
    complete: BTreeMap<u8, Stat>,
}

impl Backfill {
    pub(super) fn turn(&mut self, base: Base, copier: &mut Copier<'_>) -> Result<(), BackupError> {
        let began = Instant::now();
        if self.backup.replace(base.index) != Some(base.index) {
            let (own, all) = (copier.recipients.name(), super::partition::all(copier.folder)?);
            self.due.extend(all.into_iter().filter(|(_, set)| *set == own).map(|(first, _)| first));
        }
        self.due.insert(self.next);
        self.next = self.next.wrapping_add(1);
        let has = |id: &Id| copier.store.is_some_and(|store| store.has(id));
        self.due.extend(self.awaited.iter().filter(|(_, ids)| ids.iter().any(has)).map(|(first, _)| *first));
        while began.elapsed() < TURN_TIME
            && let Some(first) = self.due.pop_first()
        {
            if self.copy_batch(first, base, copier)? {
                self.due.insert(first);
            }
        }
        Ok(())
    }

    /// Copies some of a partition's lacking files. Returns true if the node has more of them.
    fn copy_batch(&mut self, first: u8, base: Base, copier: &mut Copier<'_>) -> Result<bool, BackupError> {
        let partition = copier.partition(first, base.writers);
        let stat = partition.stat()?;
        self.awaited.remove(&first);
        if stat.as_ref() == self.complete.get(&first) {
            return Ok(false);
        }
        let index = match partition.index() {
            // The next backup rebuilds a damaged index.
            Err(BackupError::Damaged { .. }) => BTreeMap::new(),
            other => other?,
        };
        let (mut present, mut awaited) = (Vec::new(), Vec::new());
        for (id, entry) in index.iter().filter(|(_, entry)| !entry.is_intact()) {
            if copier.store.is_some_and(|store| store.has(id)) {
                present.push((*id, entry.referenced_at));
            } else if awaited.len() < AWAITED_MAX {
                awaited.push(*id);
            }
            if present.len() == BATCH {
                break;
            }
        }
        self.complete
            .extend(stat.filter(|_| present.is_empty() && awaited.is_empty()).map(|stat| (first, stat)));
        self.awaited.extend((!awaited.is_empty()).then_some((first, awaited)));
        let unreadable = copier.repair(&partition, &present)?;
        Ok(present.len() == BATCH && unreadable.is_empty())
    }
}
