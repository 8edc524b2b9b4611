//! Copies files from a node's store to the backup target. Each file is decrypted with the node's key and
//! encrypted for the backup recipients, so a restore needs no node's key.

use super::{
    partition::{FileState, IndexEntry, Partition},
    referenced,
};
use crate::backup::{
    BackupError,
    crypt::Recipients,
    objects::{self, CopyError, HashingWriter, Progress, StoredForm, SyncingFile, sum},
    target::{Folder, WorkLock, remove, sync_folder},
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
    pub lock: &'a mut WorkLock,
    pub recipients: &'a Recipients,
    /// The node's file store; `None` if it is unavailable, in which case no file can be copied.
    pub store: Option<&'a Files>,
    pub progress: Progress<'a>,
}

impl Copier<'_> {
    pub(super) fn partition(&self, first: u8) -> Partition {
        Partition::of(self.folder, &self.recipients.name(), first)
    }

    /// Copies every file that a backup's state references, and records them as referenced at `index`. A file
    /// stays marked as wanted if the node does not have it, or if its copy has not started `within` the time
    /// limit.
    pub fn copy_referenced(
        &mut self,
        view: &StateView,
        index: u64,
        within: Duration,
    ) -> Result<(), BackupError> {
        let begun = Instant::now();
        for first in 0..=u8::MAX {
            let named: Vec<(Id, u64)> =
                referenced::in_partition(view, first)?.into_iter().map(|id| (id, index)).collect();
            if !named.is_empty() {
                let partition = self.partition(first);
                for batch in record_references(&partition, &named)?
                    .chunks(BATCH)
                    .take_while(|_| begun.elapsed() < within)
                {
                    self.copy_files(&partition, batch)?;
                }
            }
        }
        Ok(())
    }

    /// Copies the given files, which must already be in the partition's index. Returns those that the node
    /// cannot supply.
    pub(super) fn copy_files(&mut self, partition: &Partition, ids: &[Id]) -> Result<Vec<Id>, BackupError> {
        let mut missing = Vec::new();
        for batch in ids.chunks(BATCH) {
            let mut written = Vec::new();
            for id in batch {
                self.progress.observer.step("blob")?;
                let temporary = self.lock.temporary();
                match self.write(id, &temporary)? {
                    Some(form) => written.push((id, temporary, form)),
                    None => {
                        remove(&temporary)?;
                        missing.push(*id);
                    }
                }
            }
            if written.is_empty() {
                continue;
            }
            self.progress.observer.step("blobs written")?;
            partition.change(|index| {
                for (id, temporary, form) in written {
                    match index.get_mut(id).filter(|entry| !entry.is_intact()) {
                        Some(entry) => {
                            let location = partition.file_path(id);
                            fs::rename(&temporary, &location).map_err(BackupError::io(&location))?;
                            entry.state = FileState::Intact(form);
                        }
                        // The backup and the archive both copied this file, and the other one finished first.
                        None => remove(&temporary)?,
                    }
                }
                sync_folder(partition.path())
            })?;
        }
        Ok(missing)
    }

    /// Encrypts one file into `temporary` and returns its stored form. Returns `None` if the node has no
    /// intact replica; the node's own repair deals with that, and it must not hold up other files.
    fn write(&mut self, id: &Id, temporary: &Path) -> Result<Option<StoredForm>, BackupError> {
        let Some(Ok(reader)) = self.store.map(|store| store.read(id)) else { return Ok(None) };
        self.progress.total += reader.size();
        let io = BackupError::io(temporary);
        let file = SyncingFile::new(File::create(temporary).map_err(&io)?);
        let mut plain = HashingWriter::new(self.recipients.seal(HashingWriter::new(file)).map_err(&io)?);
        match objects::copy(reader, &mut plain, &mut self.progress) {
            Err(CopyError::Read(error)) => {
                tracing::warn!(file = hex::encode(id), %error, "a file cannot be read for the backup");
                return Ok(None);
            }
            other => other.map_err(|cut| cut.into_error(temporary, temporary))?,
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
pub(super) fn record_references(partition: &Partition, named: &[(Id, u64)]) -> Result<Vec<Id>, BackupError> {
    partition.change(|index| {
        let mut wanted = Vec::new();
        for (id, at) in named {
            let entry =
                index.entry(*id).or_insert(IndexEntry { referenced_at: *at, state: FileState::Wanted });
            entry.referenced_at = entry.referenced_at.max(*at);
            // Check only the size here. There are too many files to read for every backup, so the scrub does
            // that.
            if let FileState::Intact(form) = &entry.state
                && !partition.file_path(id).metadata().is_ok_and(|found| found.len() == form.0)
            {
                entry.state = FileState::Damaged(form.clone());
            }
            if !entry.is_intact() {
                wanted.push(*id);
            }
        }
        Ok(wanted)
    })
}
