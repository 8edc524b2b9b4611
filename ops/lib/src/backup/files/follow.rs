//! The file archive: one node follows its journal and copies every new file to the target, so that a restore
//! to a point between backups has the files of that point. It runs separately from the log archive, so that a
//! large file cannot delay the log.
//!
//! Invariant: every file added by an entry up to [`reached`] is on the target, or a backup has recorded it as
//! wanted.

use super::{copy::Copier, referenced};
use crate::backup::{BackupError, target::Folder};
use okno_storage::{files::Id, state::StateView};
use std::{collections::BTreeMap, path::PathBuf};

/// The number of journal rows per page, and (`PAGES_MAX`) the number of pages per turn.
const ROWS: usize = 1_024;
const PAGES_MAX: usize = 256;
/// The maximum number of new files waiting to be copied, for example because the node does not have them yet.
/// At this limit, reading the journal pauses.
const WAITING_MAX: usize = 10_000;
/// The maximum number of older missing files copied per turn, so that new files do not wait long.
const BACKFILL_MAX: usize = 64;

fn watermark_path(folder: &Folder) -> PathBuf {
    folder.files().join("archived")
}

/// Returns the log index up to which all new files are archived; 0 if the file archive has not started.
pub fn reached(folder: &Folder) -> Result<u64, BackupError> {
    Ok(folder.medium().read_json(&watermark_path(folder))?.unwrap_or(0))
}

/// Like [`reached`], for the writer, who begins anew after damage.
pub(super) fn resume_at(folder: &Folder) -> Result<u64, BackupError> {
    match reached(folder) {
        Err(BackupError::Damaged { .. }) => Ok(0),
        read => read,
    }
}

pub(super) fn set_reached(folder: &Folder, index: u64) -> Result<(), BackupError> {
    folder.medium().make_folder(&folder.files())?;
    folder.medium().write(&watermark_path(folder), format!("{index}\n").as_bytes())
}

/// The state of the file archive's writer between turns.
#[derive(Debug, Default)]
pub struct FileArchiver {
    /// The log index up to which the journal has been read.
    read: u64,
    /// The new files that are not on the target yet, each with the log entry that added it.
    waiting: BTreeMap<Id, u64>,
    /// The next partition to check for wanted and damaged files.
    partition: u8,
    /// The size and time of each index when it last lacked nothing. It is read again only after a change.
    complete: BTreeMap<u8, crate::backup::medium::Stat>,
}

impl FileArchiver {
    /// Copies the files added since the last turn, and returns the log index reached. `backup` is the index
    /// of the newest backup, which covers all earlier files. The recorded index never passes `archived`, the end of the
    /// log archive. After an error, continue with a new `FileArchiver`.
    ///
    /// The `view` is dropped before files are written, because holding it would keep old tables on the node's
    /// disk.
    pub fn turn(
        &mut self,
        view: impl FnOnce() -> StateView,
        (backup, archived): (u64, u64),
        copier: &mut Copier<'_>,
    ) -> Result<u64, BackupError> {
        let before = resume_at(copier.folder)?;
        self.read = self.read.max(before).max(backup);
        let view = view();
        self.read_journal(&view)?;
        let mut partitions: BTreeMap<u8, Vec<(Id, u64)>> = BTreeMap::new();
        for (id, at) in std::mem::take(&mut self.waiting) {
            if at > backup && referenced::contains(&view, &id)? {
                partitions.entry(id[0]).or_default().push((id, at));
            }
        }
        drop(view);
        for (first, new) in partitions {
            let partition = copier.partition(first);
            let missing = copier.copy_files(&partition, &copier.record_new(&partition, &new)?)?;
            self.waiting.extend(new.into_iter().filter(|(id, _)| missing.contains(id)));
        }
        let now = self.waiting.values().min().map_or(self.read, |first| first - 1);
        if now.min(archived) > before {
            copier.lock.confirm()?;
            set_reached(copier.folder, now.min(archived))?;
        }
        self.backfill(copier)?;
        Ok(now)
    }

    fn read_journal(&mut self, view: &StateView) -> Result<(), BackupError> {
        for _ in 0..PAGES_MAX {
            let rows =
                if self.waiting.len() < WAITING_MAX { view.journal(self.read, ROWS)? } else { Vec::new() };
            let Some(last) = rows.last() else { break };
            self.read = last.index;
            for row in rows {
                if let Some(id) = row.entity.as_ref().and_then(referenced::id_of) {
                    self.waiting.entry(id).or_insert(row.index);
                }
            }
        }
        Ok(())
    }

    /// Backfills one partition per turn: copies the files that a backup had to omit or that a scrub found
    /// damaged, if the node has them now.
    fn backfill(&mut self, copier: &mut Copier<'_>) -> Result<(), BackupError> {
        let partition = copier.partition(self.partition);
        let stat = partition.stat()?;
        if stat.as_ref() == self.complete.get(&self.partition) {
            self.partition = self.partition.wrapping_add(1);
            return Ok(());
        }
        let index = match partition.index() {
            // The next update rebuilds a damaged index.
            Err(BackupError::Damaged { .. }) => BTreeMap::new(),
            other => other?,
        };
        self.complete.extend(
            stat.filter(|_| index.values().all(|entry| entry.is_intact())).map(|stat| (self.partition, stat)),
        );
        let wanted = index
            .iter()
            .filter(|(id, entry)| !entry.is_intact() && copier.store.is_some_and(|store| store.has(id)));
        let wanted: Vec<Id> = wanted.map(|(id, _)| *id).take(BACKFILL_MAX).collect();
        let missing = copier.copy_files(&partition, &wanted)?;
        if wanted.len() < BACKFILL_MAX || !missing.is_empty() {
            self.partition = self.partition.wrapping_add(1);
        }
        Ok(())
    }
}
