//! The file archive: one node follows its journal and copies every new file to the target, so that a restore
//! to a point between backups has the files of that point. It runs separately from the log archive, so that a
//! large file cannot delay the log.
//!
//! Invariant: every file added by an entry up to [`reached`] is on the target, or a backup has recorded it as
//! wanted.

use super::{
    copy::{Copier, note},
    referenced,
};
use crate::backup::{
    BackupError,
    target::{Folder, make_folder, publish},
};
use okno_storage::{files::Id, state::StateView};
use std::{collections::BTreeMap, fs, path::PathBuf};

/// The number of journal rows per page, and (`PAGES_MAX`) the number of pages per turn.
const ROWS: usize = 1_024;
const PAGES_MAX: usize = 256;
/// The maximum number of new files waiting to be copied, for example because the node does not have them yet.
/// At this limit, reading the journal pauses.
const WAITING_MAX: usize = 10_000;
/// The maximum number of older missing files copied per turn, so that new files do not wait long.
const MADE_UP_MAX: usize = 64;

fn mark(folder: &Folder) -> PathBuf {
    folder.files().join("archived")
}

/// Returns the log index up to which all new files are archived; 0 if the file archive has not started.
pub fn reached(folder: &Folder) -> u64 {
    fs::read_to_string(mark(folder)).ok().and_then(|text| text.trim().parse().ok()).unwrap_or(0)
}

/// The state of the file archive's writer between turns.
#[derive(Debug, Default)]
pub struct Follower {
    /// The log index up to which the journal has been read.
    read: u64,
    /// The new files that are not on the target yet, each with the log entry that added it.
    waiting: BTreeMap<Id, u64>,
    /// The next partition to check for wanted and damaged files.
    shelf: u8,
}

impl Follower {
    /// Copies the files added since the last turn, and returns the log index reached. `backup` is the index
    /// of the newest backup, which covers all earlier files. After an error, continue with a new `Follower`.
    ///
    /// The `view` is dropped before files are written, because holding it would keep old tables on the node's
    /// disk.
    pub fn turn(
        &mut self,
        view: impl FnOnce() -> StateView,
        backup: u64,
        copier: &mut Copier<'_>,
    ) -> Result<u64, BackupError> {
        let before = reached(copier.folder);
        self.read = self.read.max(before).max(backup);
        let view = view();
        self.read_on(&view)?;
        let mut shelves: BTreeMap<u8, Vec<(Id, u64)>> = BTreeMap::new();
        for (id, at) in std::mem::take(&mut self.waiting) {
            if at > backup && referenced::is(&view, &id)? {
                shelves.entry(id[0]).or_default().push((id, at));
            }
        }
        drop(view);
        for (first, new) in shelves {
            let shelf = copier.shelf(first);
            let lacking = copier.bring(&shelf, &note(&shelf, &new)?)?;
            self.waiting.extend(new.into_iter().filter(|(id, _)| lacking.contains(id)));
        }
        let now = self.waiting.values().min().map_or(self.read, |first| first - 1);
        if now > before {
            let mark = mark(copier.folder);
            make_folder(&copier.folder.files())?;
            publish(&copier.held.temporary(), &mark, format!("{now}\n").as_bytes())?;
        }
        self.make_up(copier)?;
        Ok(now)
    }

    fn read_on(&mut self, view: &StateView) -> Result<(), BackupError> {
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
    fn make_up(&mut self, copier: &mut Copier<'_>) -> Result<(), BackupError> {
        let shelf = copier.shelf(self.shelf);
        let index = match shelf.index() {
            // The next update rebuilds a damaged index.
            Err(BackupError::Damaged { .. }) => BTreeMap::new(),
            other => other?,
        };
        let wanted = index
            .iter()
            .filter(|(id, line)| !line.is_whole() && copier.store.is_some_and(|store| store.has(id)));
        let wanted: Vec<Id> = wanted.map(|(id, _)| *id).take(MADE_UP_MAX).collect();
        let lacking = copier.bring(&shelf, &wanted)?;
        if wanted.len() < MADE_UP_MAX || !lacking.is_empty() {
            self.shelf = self.shelf.wrapping_add(1);
        }
        Ok(())
    }
}
