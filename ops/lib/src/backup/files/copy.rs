//! Bringing files from a node's store to the target: plain bytes out of the one, sealed for the recipients into the other, so that
//! a restore needs no node's key.

use super::{
    named,
    shelf::{Lies, Line, Shelf},
};
use crate::backup::{
    BackupError,
    crypt::Recipients,
    objects::{self, Counting, Course, Cut, Form, Steady, sum},
    target::{Folder, Held, remove, sync_folder},
};
use okno_storage::{
    files::{Files, Id},
    state::StateView,
};
use std::{
    fs::{self, File},
    path::Path,
    time::{Duration, Instant},
};

/// Files that are written before the index is: what an interruption may cost.
const BATCH: usize = 32;

/// Who copies, and where to.
pub struct Copier<'a> {
    pub folder: &'a Folder,
    pub held: &'a mut Held,
    pub recipients: &'a Recipients,
    /// `None`: the node's files are closed, and it can give none.
    pub store: Option<&'a Files>,
    pub course: Course<'a>,
}

impl Copier<'_> {
    pub(super) fn shelf(&self, first: u8) -> Shelf {
        Shelf::of(self.folder, &self.recipients.name(), first)
    }

    /// Every file that a backup's state names, at its entry `index`. Those that the node does not have stay wanted, and
    /// so do those that are not begun `within` that time.
    pub fn all(&mut self, view: &StateView, index: u64, within: Duration) -> Result<(), BackupError> {
        let begun = Instant::now();
        for first in 0..=u8::MAX {
            let named: Vec<(Id, u64)> =
                named::on_shelf(view, first)?.into_iter().map(|id| (id, index)).collect();
            if !named.is_empty() {
                let shelf = self.shelf(first);
                for batch in note(&shelf, &named)?.chunks(BATCH).take_while(|_| begun.elapsed() < within) {
                    self.bring(&shelf, batch)?;
                }
            }
        }
        Ok(())
    }

    /// Writes these files of one shelf, which are noted there; returns those that the node cannot give.
    pub(super) fn bring(&mut self, shelf: &Shelf, ids: &[Id]) -> Result<Vec<Id>, BackupError> {
        let mut lacking = Vec::new();
        for batch in ids.chunks(BATCH) {
            let mut written = Vec::new();
            for id in batch {
                self.course.watch.step("blob")?;
                let temporary = self.held.temporary();
                match self.write(id, &temporary)? {
                    Some(form) => written.push((id, temporary, form)),
                    None => {
                        remove(&temporary)?;
                        lacking.push(*id);
                    }
                }
            }
            if written.is_empty() {
                continue;
            }
            self.course.watch.step("blobs written")?;
            shelf.change(|index| {
                for (id, temporary, form) in written {
                    match index.get_mut(id).filter(|line| !line.is_whole()) {
                        Some(line) => {
                            let place = shelf.place(id);
                            fs::rename(&temporary, &place).map_err(BackupError::io(&place))?;
                            line.lies = Lies::Whole(form);
                        }
                        // Backup and archive were both at it, and the other was faster.
                        None => remove(&temporary)?,
                    }
                }
                sync_folder(shelf.path())
            })?;
        }
        Ok(lacking)
    }

    /// `None`: the node has no sound copy. That is its repair's affair, and holds up no other file.
    fn write(&mut self, id: &Id, temporary: &Path) -> Result<Option<Form>, BackupError> {
        let Some(Ok(reader)) = self.store.map(|store| store.read(id)) else { return Ok(None) };
        self.course.total += reader.size();
        let io = BackupError::io(temporary);
        let file = Steady::new(File::create(temporary).map_err(&io)?);
        let mut plain = Counting::new(self.recipients.seal(Counting::new(file)).map_err(&io)?);
        match objects::copy(reader, &mut plain, &mut self.course) {
            Err(Cut::Read(error)) => {
                tracing::warn!(file = hex::encode(id), %error, "a file cannot be read for the backup");
                return Ok(None);
            }
            other => other.map_err(|cut| cut.told(temporary, temporary))?,
        }
        if sum(plain.hash) != hex::encode(id) {
            return Ok(None);
        }
        let stored = plain.into.finish().map_err(&io)?;
        stored.into.sync().map_err(&io)?;
        Ok(Some((stored.bytes, sum(stored.hash))))
    }
}

/// Notes that these files of one shelf are named at these entries; returns those of which no whole copy lies there.
pub(super) fn note(shelf: &Shelf, named: &[(Id, u64)]) -> Result<Vec<Id>, BackupError> {
    shelf.change(|index| {
        let mut wanted = Vec::new();
        for (id, at) in named {
            let line = index.entry(*id).or_insert(Line { named_at: *at, lies: Lies::Wanted });
            line.named_at = line.named_at.max(*at);
            // Reading them all is the scrub's work: there are too many for every backup.
            if let Lies::Whole(form) = &line.lies
                && !shelf.place(id).metadata().is_ok_and(|found| found.len() == form.0)
            {
                line.lies = Lies::Damaged(form.clone());
            }
            if !line.is_whole() {
                wanted.push(*id);
            }
        }
        Ok(wanted)
    })
}
