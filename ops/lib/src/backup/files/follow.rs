//! The archive of files: one node follows its journal and brings every new file to the target, so that a restore to a moment
//! between backups has the files of that moment. It works beside the archive of the log, which a large file must not hold up.
//!
//! Invariant: every file that an entry up to [`reached`] brought lies on the target, or a backup has noted it as wanted.

use super::{
    copy::{Copier, note},
    named,
};
use crate::backup::{
    BackupError,
    target::{Folder, make_folder, publish},
};
use okno_storage::{files::Id, state::StateView};
use std::{collections::BTreeMap, fs, path::PathBuf};

/// Journal rows read at a time, and how often in one turn.
const ROWS: usize = 1_024;
const PAGES_MAX: usize = 256;
/// New files that wait for the node to have them. Beyond it the journal is not read on.
const WAITING_MAX: usize = 10_000;
/// Files of older times that one turn makes up for, so that new ones do not wait long.
const MADE_UP_MAX: usize = 64;

fn mark(folder: &Folder) -> PathBuf {
    folder.files().join("archived")
}

/// The entry up to which the archive has its files; 0: it has not begun.
pub fn reached(folder: &Folder) -> u64 {
    fs::read_to_string(mark(folder)).ok().and_then(|text| text.trim().parse().ok()).unwrap_or(0)
}

/// What the writer knows between turns.
#[derive(Debug, Default)]
pub struct Follower {
    /// The journal was read up to here.
    read: u64,
    /// New files that are not on the target yet, and the entry that brought each.
    waiting: BTreeMap<Id, u64>,
    /// The shelf at which wanted and damaged files are looked for next.
    shelf: u8,
}

impl Follower {
    /// Brings what is new. No `view` is held while files are written: it would keep old tables on the node's disk. `backup` is the entry of the newest backup, which answers for all before it. Returns the
    /// entry reached. After an error, begin with another follower.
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
            if at > backup && named::is(&view, &id)? {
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
                if let Some(id) = row.entity.as_ref().and_then(named::id_of) {
                    self.waiting.entry(id).or_insert(row.index);
                }
            }
        }
        Ok(())
    }

    /// One shelf a turn: what a backup had to leave out, and what a scrub found damaged, as far as the node has it now.
    fn make_up(&mut self, copier: &mut Copier<'_>) -> Result<(), BackupError> {
        let shelf = copier.shelf(self.shelf);
        let index = match shelf.index() {
            // The next change begins it anew.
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
