//! Copies files from a node's store to the backup target. Each file is decrypted with the node's key and
//! encrypted for the backup recipients, so a restore needs no node's key.

use super::{
    partition::{self, FileState, IndexEntry, Partition},
    referenced,
};
use crate::backup::{
    BackupError,
    crypt::Recipients,
    medium::Staged,
    objects::{self, CopyError, HashingWriter, Progress, StoredForm, sum},
    target::{Folder, WorkLock},
};
use okno_storage::{
    files::{Files, Id, Reader},
    state::StateView,
};
use std::{
    collections::BTreeSet,
    path::Path,
    time::{Duration, Instant},
};

/// The number of files written per index update, which bounds the work lost to an interruption.
const BATCH: usize = 32;
/// The size at which a batch ends early. For a bucket, the last part of each file waits in memory.
const BATCH_BYTES: u64 = 16 * 1024 * 1024;

/// The files that a node can supply.
pub trait FileSource {
    fn has(&self, id: &Id) -> bool;
    /// Returns `None` if the file is not available.
    fn read(&self, id: &Id) -> Option<Reader>;
}

impl FileSource for Files {
    fn has(&self, id: &Id) -> bool {
        Self::has(self, id)
    }
    fn read(&self, id: &Id) -> Option<Reader> {
        Self::read(self, id).ok()
    }
}

/// Copies files from a node's store to one cluster's folder on the target.
pub struct Copier<'a> {
    pub folder: &'a Folder,
    pub lock: &'a mut WorkLock,
    pub recipients: &'a Recipients,
    /// The node's file store; `None` if it is unavailable, in which case no file can be copied.
    pub store: Option<&'a dyn FileSource>,
    pub progress: Progress<'a>,
    /// True if the backups have a format that keeps away the programs which know no lists beside an index.
    pub appends: bool,
}

impl Copier<'_> {
    pub(super) fn partition(&self, first: u8) -> Partition {
        Partition::of(self.folder, &self.recipients.name(), first)
    }

    /// Copies every file that a backup's state references on the nodes' disks, and records them as referenced at `index`. A file
    /// stays marked as wanted if the node does not have it, or if its copy has not started `within` the time
    /// limit. Returns one stored file of each partition.
    pub fn copy_referenced(
        &mut self,
        view: &StateView,
        index: u64,
        within: Duration,
    ) -> Result<Vec<Id>, BackupError> {
        let (begun, mut stored) = (Instant::now(), Vec::new());
        let mut other_sets = partition::recipient_sets(self.folder)?;
        other_sets.retain(|set| *set != self.recipients.name());
        for first in 0..=u8::MAX {
            let referenced::InPartition { local, mut cold } = referenced::in_partition(view, first)?;
            let kept = take_indexed(&self.partition(first), &mut cold, |_| true)?;
            // A copy for earlier recipients stays if it is the only one.
            for other in other_sets.iter().map(|set| Partition::of(self.folder, set, first)) {
                let kept = take_indexed(&other, &mut cold, IndexEntry::is_intact)?;
                if !kept.is_empty() {
                    record_references(&other, &kept.into_iter().map(|id| (id, index)).collect::<Vec<_>>())?;
                }
            }
            let named: Vec<(Id, u64)> = local.into_iter().chain(kept).map(|id| (id, index)).collect();
            if !named.is_empty() {
                let partition = self.partition(first);
                let wanted = record_references(&partition, &named)?;
                let mut lacking = BTreeSet::from_iter(wanted.iter().copied());
                for batch in wanted.chunks(BATCH).take_while(|_| begun.elapsed() < within) {
                    let missing = self.copy_files(&partition, batch)?;
                    for id in batch.iter().filter(|id| !missing.contains(id)) {
                        lacking.remove(id);
                    }
                }
                stored.extend(named.iter().map(|(id, _)| *id).find(|id| !lacking.contains(id)));
            }
            self.partition(first).mark_complete()?;
        }
        Ok(stored)
    }

    /// Records new references like [`record_references`], but takes a file that is in its place for intact. The next backup checks that.
    pub(super) fn record_new(
        &self,
        partition: &Partition,
        named: &[(Id, u64)],
    ) -> Result<Vec<Id>, BackupError> {
        if self.appends
            && let Some(held) = partition.lock_if_large()?
        {
            partition.append(
                &held,
                named
                    .iter()
                    .map(|(id, at)| (*id, IndexEntry { referenced_at: *at, state: FileState::Wanted }))
                    .collect(),
            )?;
            let ids = named.iter().map(|(id, _)| *id);
            let sizes = partition.sizes(ids.clone())?;
            return Ok(ids.filter(|id| !sizes.contains_key(&partition.file_path(id))).collect());
        }
        record_references(partition, named)
    }

    /// Copies the given files, which must already be in the partition's index. Returns those that the node
    /// cannot supply.
    pub(super) fn copy_files(&mut self, partition: &Partition, ids: &[Id]) -> Result<Vec<Id>, BackupError> {
        let (mut missing, mut written) = (Vec::new(), Vec::new());
        for id in ids {
            self.progress.observer.step("blob")?;
            match self.write(id, &partition.file_path(id))? {
                Some((staged, form)) => written.push((*id, staged, form)),
                None => missing.push(*id),
            }
            if written.len() >= BATCH || written.iter().map(|(_, _, form)| form.0).sum::<u64>() >= BATCH_BYTES
            {
                self.commit(partition, std::mem::take(&mut written))?;
            }
        }
        self.commit(partition, written)?;
        Ok(missing)
    }

    /// Moves written files into place, and records them in the partition's index.
    fn commit(
        &self,
        partition: &Partition,
        written: Vec<(Id, Staged, StoredForm)>,
    ) -> Result<(), BackupError> {
        if written.is_empty() {
            return Ok(());
        }
        self.progress.observer.step("blobs written")?;
        if self.appends
            && let Some(held) = partition.lock_if_large()?
            && partition.sizes(written.iter().map(|(id, ..)| *id))?.is_empty()
        {
            let (entries, staged) = written
                .into_iter()
                .map(|(id, staged, form)| {
                    ((id, IndexEntry { referenced_at: 0, state: FileState::Intact(form) }), staged)
                })
                .unzip();
            held.confirm()?;
            Staged::commit_all(staged)?;
            return partition.append(&held, entries);
        }
        partition.change(|index, held| {
            let mut needed = Vec::new();
            for (id, staged, form) in written {
                match index.get_mut(&id).filter(|entry| !entry.is_intact()) {
                    Some(entry) => {
                        entry.state = FileState::Intact(form);
                        needed.push(staged);
                    }
                    // The backup and the archive both copied this file, and the other one finished first.
                    None => staged.discard()?,
                }
            }
            held.confirm()?;
            Staged::commit_all(needed)
        })
    }

    /// Encrypts one file for `location` and returns it with its stored form. Returns `None` if the node has no
    /// intact replica; the node's own repair deals with that, and it must not hold up other files.
    fn write(&mut self, id: &Id, location: &Path) -> Result<Option<(Staged, StoredForm)>, BackupError> {
        let Some(reader) = self.store.and_then(|store| store.read(id)) else { return Ok(None) };
        self.progress.total += reader.size();
        let io = BackupError::io(location);
        let staged = self.folder.medium().stage(&self.lock.temporary(), location)?;
        let mut plain = HashingWriter::new(self.recipients.seal(HashingWriter::new(staged)).map_err(&io)?);
        match objects::copy(reader, &mut plain, &mut self.progress) {
            Err(CopyError::Read(error)) => {
                tracing::warn!(file = hex::encode(id), %error, "a file cannot be read for the backup");
            }
            other => other.map_err(|cut| cut.into_error(location, location))?,
        }
        let stored = plain.into.finish().map_err(&io)?;
        if sum(plain.hash) != hex::encode(id) {
            return stored.into.discard().map(|()| None);
        }
        stored.into.sync()?;
        Ok(Some((stored.into, (stored.bytes, sum(stored.hash)))))
    }
}

/// Removes from `ids` the files that have a matching entry in the partition's index, and returns them.
fn take_indexed(
    partition: &Partition,
    ids: &mut BTreeSet<Id>,
    matches: impl Fn(&IndexEntry) -> bool,
) -> Result<Vec<Id>, BackupError> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let index = match partition.index() {
        // Without an index, pruning leaves the stored files alone.
        Err(BackupError::Damaged { .. }) => return Ok(Vec::new()),
        other => other?,
    };
    Ok(index.into_iter().filter(|(id, entry)| matches(entry) && ids.remove(id)).map(|(id, _)| id).collect())
}

/// Records in the partition's index that each file is referenced at the given log entry. Returns the files
/// that have no intact copy on the target.
fn record_references(partition: &Partition, named: &[(Id, u64)]) -> Result<Vec<Id>, BackupError> {
    partition.change(|index, _| {
        let is_stored = |id: &Id| index.get(id).is_some_and(IndexEntry::is_intact);
        let stored: Vec<Id> = named.iter().map(|(id, _)| *id).filter(is_stored).collect();
        let (sizes, mut wanted) = (partition.sizes(stored.into_iter())?, Vec::new());
        for (id, at) in named {
            let entry =
                index.entry(*id).or_insert(IndexEntry { referenced_at: *at, state: FileState::Wanted });
            entry.referenced_at = entry.referenced_at.max(*at);
            // Check only the size here. There are too many files to read for every backup, so the scrub does
            // that.
            if let FileState::Intact(form) = &entry.state
                && sizes.get(&partition.file_path(id)) != Some(&form.0)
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
