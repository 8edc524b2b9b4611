//! The file archive: a node follows its journal and copies every new file to the target, so that a restore to a point
//! between backups has the files of that point.
//!
//! A turn works on the log entries that no list covers yet. It leaves a hole for a file that this node lacks, which a later
//! turn or another node fills. In the same way, it writes a lost list again.
//!
//! Invariant: a list covers an entry only if the file that it names is on the target, or is no longer referenced.

use super::{
    backfill::Backfill,
    copy::Copier,
    lists::{self, Mark, Name, Range},
    partition::{self, FileState, Index, IndexEntry},
    referenced,
};
use crate::backup::{BackupError, lock::Writers};
use okno_storage::{files::Id, state::StateView};
use std::collections::BTreeMap;

/// The number of journal rows per page, and (`PAGES_MAX`) the number of pages per turn.
const ROWS: usize = 1_024;
const PAGES_MAX: usize = 256;
/// The number of files at which a list is closed. Until then, it grows by being written again under a new name.
const LIST_FILES_MAX: usize = 64;

/// What the archive of files builds on.
#[derive(Debug, Clone, Copy)]
pub struct Base {
    /// The index of the newest backup, which covers all earlier files.
    pub index: u64,
    pub writers: Writers,
    /// The end of the log archive.
    pub archived: u64,
}

/// The part of the work that falls to a node.
#[derive(Debug, Clone, Copy)]
pub enum Share {
    /// All that it has applied, and the older files that the target lacks.
    All { applied: u64 },
    /// Only the entries that another node should have dealt with by now.
    Overdue { through: u64 },
}

/// The state of a writer of the file archive between turns.
#[derive(Debug, Default)]
pub struct FileArchiver {
    /// The last list that this writer has created, while it may grow.
    open: Option<(Name, Index)>,
    /// The ranges that this writer has put straight into the indexes, beyond their mark.
    indexed: Vec<Range>,
    backfill: Backfill,
}

impl FileArchiver {
    /// Copies new files, and returns the log index up to which the target has them all. That is `u64::MAX` if there is no
    /// `base`. After an error, continue with a new `FileArchiver`.
    ///
    /// No `view` is held while files are written, because it would keep old tables on the node's disk.
    pub fn turn(
        &mut self,
        view: impl Fn() -> StateView,
        base: impl FnOnce() -> Result<Option<Base>, BackupError>,
        share: Share,
        copier: &mut Copier<'_>,
    ) -> Result<u64, BackupError> {
        let folder = copier.folder;
        // The lists come first, because a backup that has deleted some is on the target by then.
        let mut covered = Vec::from_iter(lists::names(folder)?.iter().map(Name::range));
        let Some(base) = base()? else { return Ok(u64::MAX) };
        let floor = base.index.max(Mark::Indexes.read_or_restart(folder)?);
        self.open.take_if(|(name, _)| name.from <= floor);
        self.indexed.retain(|(_, to)| *to > floor && base.writers == Writers::Earlier);
        covered.extend(&self.indexed);
        let (Share::All { applied: through } | Share::Overdue { through }) = share;
        // The newest hole comes first, so that files which no node has do not hold up new ones.
        let (mut holes, mut has_written) = (lists::holes(covered.iter().copied(), floor, through), false);
        for _ in 0..PAGES_MAX {
            let Some((from, to)) = holes.pop() else { break };
            let (end, named) = named_files(&view(), (from, to))?;
            holes.extend((end < to).then_some((end + 1, to)));
            let written = self.archive((from, end), &named, base.writers, copier)?;
            has_written |= !written.is_empty();
            covered.extend(written);
        }
        let reached = lists::reach(covered, floor);
        if has_written || matches!(share, Share::All { .. }) {
            let mark = if base.writers == Writers::Current { Mark::Lists } else { Mark::Indexes };
            mark.raise(folder, reached.min(base.archived))?;
        }
        if matches!(share, Share::All { .. }) {
            self.backfill.turn(base, copier)?;
        }
        Ok(reached)
    }

    /// Copies the files that a range of entries has `named`, and records them. Returns the parts that are then covered.
    fn archive(
        &mut self,
        (mut from, to): Range,
        named: &[(u64, Id)],
        writers: Writers,
        copier: &mut Copier<'_>,
    ) -> Result<Vec<Range>, BackupError> {
        let (mut entries, mut covered) = (Index::new(), Vec::new());
        for (at, id) in named {
            let state = match entries.get(id) {
                Some(known) => Some(known.state.clone()),
                None => copier.add(id)?,
            };
            let is_lacking = state.is_none();
            entries.extend(state.map(|state| (*id, IndexEntry { referenced_at: *at, state })));
            if is_lacking || entries.len() >= LIST_FILES_MAX {
                let range = (from, at - u64::from(is_lacking));
                covered.extend(self.record(range, std::mem::take(&mut entries), writers, copier)?);
                from = at + 1;
            }
        }
        covered.extend(self.record((from, to), entries, writers, copier)?);
        Ok(covered)
    }

    /// Records that the target has the files of a range, and returns the range unless it is empty.
    fn record(
        &mut self,
        (from, to): Range,
        entries: Index,
        writers: Writers,
        copier: &mut Copier<'_>,
    ) -> Result<Option<Range>, BackupError> {
        if from > to {
            return Ok(None);
        }
        copier.progress.observer.step("list")?;
        let found = entries.iter().filter(|(_, entry)| entry.state == FileState::Wanted);
        let found = Vec::from_iter(found.map(|(id, _)| *id));
        match writers {
            Writers::Current => self.write_list((from, to), entries, copier)?,
            Writers::Earlier => {
                let mut partitions: BTreeMap<u8, Index> = BTreeMap::new();
                for (id, entry) in entries {
                    partitions.entry(id[0]).or_default().insert(id, entry);
                }
                for (first, added) in partitions {
                    copier.partition(first, writers).with(added).change(|_, _| Ok(()))?;
                }
                self.indexed.push((from, to));
            }
        }
        // A file that was there already may have been pruned before this record protected it.
        for id in &found {
            copier.add(id)?;
        }
        Ok(Some((from, to)))
    }

    fn write_list(&mut self, (from, to): Range, new: Index, copier: &Copier<'_>) -> Result<(), BackupError> {
        let (folder, set) = (copier.folder, copier.recipients.name());
        let shorter =
            self.open.take_if(|(name, entries)| name.to + 1 == from && entries.len() < LIST_FILES_MAX);
        let (shorter, mut entries) = shorter.map_or((None, Index::new()), |(name, old)| (Some(name), old));
        partition::merge(&mut entries, new);
        let name = Name { from: shorter.as_ref().map_or(from, |shorter| shorter.from), to, set };
        if name.create(folder, &entries)? {
            copier.progress.observer.step("list in place")?;
            folder.medium().remove(&Vec::from_iter(shorter.map(|shorter| shorter.path(folder))))?;
            if self.open.as_ref().is_none_or(|(open, _)| open.to < to) {
                self.open = Some((name, entries));
            }
        }
        Ok(())
    }
}

/// Reads a page of a range of the journal. Returns its last index, and the files that it names and that are still referenced.
fn named_files(view: &StateView, (from, to): Range) -> Result<(u64, Vec<(u64, Id)>), BackupError> {
    let count = usize::try_from(to - from + 1).map_or(ROWS, |count| count.min(ROWS));
    let (rows, mut named) = (view.journal(from - 1, count)?, Vec::new());
    let Some(last) = rows.last().filter(|last| last.index == from - 1 + rows.len() as u64) else {
        return Err(BackupError::damaged("journal", format!("a row from {from} on is missing")));
    };
    for row in &rows {
        if let Some(id) = row.entity.as_ref().and_then(referenced::id_of)
            && referenced::contains(view, &id)?
        {
            named.push((row.index, id));
        }
    }
    Ok((last.index, named))
}
