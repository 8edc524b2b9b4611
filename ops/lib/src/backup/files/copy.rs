//! Copies files from a node's store to the backup target. Each file is decrypted with the node's key and
//! encrypted for the backup recipients, so a restore needs no node's key.

use super::{
    partition::{Lies, Line, Shelf},
    referenced,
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

/// The number of files written per index update, which bounds the work lost to an interruption.
const BATCH: usize = 32;

/// Copies files from a node's store to one cluster's folder on the target.
pub struct Copier<'a> {
    pub folder: &'a Folder,
    pub held: &'a mut Held,
    pub recipients: &'a Recipients,
    /// The node's file store; `None` if it is unavailable, in which case no file can be copied.
    pub store: Option<&'a Files>,
    pub course: Course<'a>,
}

impl Copier<'_> {
    pub(super) fn shelf(&self, first: u8) -> Shelf {
        Shelf::of(self.folder, &self.recipients.name(), first)
    }

    /// Copies every file that a backup's state references, and records them as referenced at `index`. A file
    /// stays marked as wanted if the node does not have it, or if its copy has not started `within` the time
    /// limit.
    pub fn all(&mut self, view: &StateView, index: u64, within: Duration) -> Result<(), BackupError> {
        let begun = Instant::now();
        for first in 0..=u8::MAX {
            let named: Vec<(Id, u64)> =
                referenced::on_shelf(view, first)?.into_iter().map(|id| (id, index)).collect();
            if !named.is_empty() {
                let shelf = self.shelf(first);
                for batch in note(&shelf, &named)?.chunks(BATCH).take_while(|_| begun.elapsed() < within) {
                    self.bring(&shelf, batch)?;
                }
            }
        }
        Ok(())
    }

    /// Copies the given files, which must already be in the partition's index. Returns those that the node
    /// cannot supply.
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
                        // The backup and the archive both copied this file, and the other one finished first.
                        None => remove(&temporary)?,
                    }
                }
                sync_folder(shelf.path())
            })?;
        }
        Ok(lacking)
    }

    /// Encrypts one file into `temporary` and returns its stored form. Returns `None` if the node has no
    /// intact replica; the node's own repair deals with that, and it must not hold up other files.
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

/// Records in the partition's index that each file is referenced at the given log entry. Returns the files
/// that have no intact copy on the target.
pub(super) fn note(shelf: &Shelf, named: &[(Id, u64)]) -> Result<Vec<Id>, BackupError> {
    shelf.change(|index| {
        let mut wanted = Vec::new();
        for (id, at) in named {
            let line = index.entry(*id).or_insert(Line { named_at: *at, lies: Lies::Wanted });
            line.named_at = line.named_at.max(*at);
            // Check only the size here. There are too many files to read for every backup, so the scrub does
            // that.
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
