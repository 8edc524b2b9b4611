//! Copies files from a node's store to the backup target. Each file is decrypted with the node's key and
//! encrypted for the backup recipients, so a restore needs no node's key.

use super::{
    inventory::Scans,
    lists::Lists,
    partition::{self, FileState, Index, IndexEntry, Partition},
    referenced,
};
use crate::backup::{
    BackupError,
    crypt::Recipients,
    lock::Writers,
    medium::Staged,
    objects::{self, CopyError, HashingWriter, Progress, StoredForm, sum},
    target::Folder,
};
use okno_storage::{
    files::{Files, Id, Reader},
    state::StateView,
};
use std::{
    collections::{BTreeMap, BTreeSet},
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
    pub recipients: &'a Recipients,
    /// The node's file store; `None` if it is unavailable, in which case no file can be copied.
    pub store: Option<&'a dyn FileSource>,
    pub progress: Progress<'a>,
}

/// What a backup has recorded of its files.
pub struct Recorded {
    /// The number of files in each partition.
    pub counts: BTreeMap<u8, usize>,
    /// One stored file of each partition.
    pub examples: Vec<Id>,
    /// The lists whose entries are in the indexes now.
    merged: Lists,
}

impl Recorded {
    /// Deletes the lists that the backup at `index` makes needless. It must be on the target.
    pub fn remove_lists(&self, folder: &Folder, index: u64) -> Result<(), BackupError> {
        self.merged.remove_through(folder, index)
    }
}

/// A file that is written but not in its place yet, with the log entry that references it.
struct Written {
    id: Id,
    referenced_at: u64,
    staged: Staged,
    form: StoredForm,
}

impl Copier<'_> {
    pub(super) fn partition(&self, first: u8, writers: Writers) -> Partition {
        Partition::of(self.folder, &self.recipients.name(), first, writers)
    }

    /// Copies every file that a backup's state references on the nodes' disks, and records them as referenced at `index`. A file
    /// stays marked as wanted if the node does not have it, or if its copy has not started `within` the time
    /// limit. It also merges the lists of new files into the indexes.
    pub fn copy_referenced(
        &mut self,
        (view, index): (&StateView, u64),
        writers: Writers,
        within: Duration,
    ) -> Result<Recorded, BackupError> {
        let (begun, scans, own) = (Instant::now(), Scans::open(self.folder)?, self.recipients.name());
        let (mut counts, mut examples) = (BTreeMap::new(), Vec::new());
        let folder = self.folder;
        let partition =
            |set: &str, first| Partition::of(folder, set, first, writers).with(scans.added(set, first));
        for first in 0..=u8::MAX {
            let referenced::InPartition { local, mut cold } = referenced::in_partition(view, first)?;
            let sets = scans.sets_of(first);
            if local.is_empty() && sets.is_empty() {
                continue;
            }
            self.progress.observer.step("partition")?;
            let found = scans.compare(&own, first)?;
            let named = found.scans.keys().filter(|id| cold.remove(*id)).copied().chain(local);
            let named = Vec::from_iter(named);
            // A copy for earlier recipients stays if it is the only one.
            for set in sets.iter().filter(|set| **set != own) {
                let other = scans.compare(set, first)?;
                let kept = other.scans.iter().filter(|(id, scan)| scan.size.is_some() && cold.remove(*id));
                let kept = Vec::from_iter(kept.map(|(id, _)| *id));
                if !kept.is_empty() || !scans.added(set, first).is_empty() {
                    record_references(&partition(set, first), &kept, &BTreeSet::new(), index)?;
                }
            }
            let partition = partition(&own, first);
            // Only sizes are checked here. There are too many files to read for every backup, so the scrub does that.
            let is_sound = |id: &Id| {
                let scan = found.scans.get(id);
                scan.is_some_and(
                    |scan| matches!(&scan.state, FileState::Intact(form) if scan.size == Some(form.0)),
                )
            };
            let wanted = Vec::from_iter(named.iter().filter(|id| !is_sound(id)).map(|id| (*id, index)));
            let mut lacking = BTreeSet::from_iter(wanted.iter().map(|(id, _)| *id));
            for batch in wanted.chunks(BATCH).take_while(|_| begun.elapsed() < within) {
                let missing = self.repair(&partition, batch)?;
                for (id, _) in batch.iter().filter(|(id, _)| !missing.contains(id)) {
                    lacking.remove(id);
                }
            }
            // The references come last, so that a file counts as wanted only if its copy has really failed.
            if !named.is_empty() || sets.contains(&own) {
                record_references(&partition, &named, &lacking, index)?;
                partition.mark_complete()?;
            }
            counts.extend((!named.is_empty()).then_some((first, named.len())));
            examples.extend(named.iter().find(|id| !lacking.contains(*id)));
        }
        Ok(Recorded { counts, examples, merged: scans.lists })
    }

    /// Copies a new file without a lock, unless the target has it. Returns the state to record for it, or `None` if
    /// neither the target nor the node has it.
    pub(super) fn add(&mut self, id: &Id) -> Result<Option<FileState>, BackupError> {
        let location = partition::file_path(self.folder, &self.recipients.name(), id);
        self.progress.observer.step("blob")?;
        if self.folder.medium().stat(&location)?.is_some() {
            return Ok(Some(FileState::Wanted));
        }
        self.folder.prepare()?;
        let Some((staged, form)) = self.write(id, &location)? else { return Ok(None) };
        self.progress.observer.step("blobs written")?;
        Ok(Some(if staged.commit_new()? { FileState::Intact(form) } else { FileState::Wanted }))
    }

    /// Writes files over whatever the target has of them, and records each as referenced at the given log entry. Returns
    /// those that the node cannot supply.
    pub(super) fn repair(
        &mut self,
        partition: &Partition,
        files: &[(Id, u64)],
    ) -> Result<Vec<Id>, BackupError> {
        let (mut missing, mut written) = (Vec::new(), Vec::<Written>::new());
        for (id, referenced_at) in files.iter().copied() {
            self.progress.observer.step("blob")?;
            match self.write(&id, &partition.file_path(&id))? {
                Some((staged, form)) => written.push(Written { id, referenced_at, staged, form }),
                None => missing.push(id),
            }
            if written.len() >= BATCH || written.iter().map(|one| one.form.0).sum::<u64>() >= BATCH_BYTES {
                self.commit(partition, std::mem::take(&mut written))?;
            }
        }
        self.commit(partition, written)?;
        Ok(missing)
    }

    /// Moves written files into place, and records them in the partition's index.
    fn commit(&self, partition: &Partition, written: Vec<Written>) -> Result<(), BackupError> {
        if written.is_empty() {
            return Ok(());
        }
        self.progress.observer.step("blobs written")?;
        partition.change(|index, held| {
            let mut files = Vec::new();
            for Written { id, referenced_at, staged, form } in written {
                let entry = IndexEntry { referenced_at, state: FileState::Intact(form) };
                partition::merge(index, Index::from([(id, entry)]));
                files.push(staged);
            }
            held.confirm()?;
            Staged::commit_all(files)
        })
    }

    /// Encrypts one file for `location` and returns it with its stored form. Returns `None` if the node has no
    /// intact replica; the node's own repair deals with that, and it must not hold up other files.
    fn write(&mut self, id: &Id, location: &Path) -> Result<Option<(Staged, StoredForm)>, BackupError> {
        let Some(reader) = self.store.and_then(|store| store.read(id)) else { return Ok(None) };
        self.progress.total += reader.size();
        let io = BackupError::io(location);
        let staged = self.folder.stage(location)?;
        let mut plain = HashingWriter::new(self.recipients.seal(HashingWriter::new(staged)).map_err(&io)?);
        match objects::copy(reader, &mut plain, &mut self.progress) {
            Err(CopyError::Read(error)) => {
                tracing::warn!(file = hex::encode(id), %error, "a file cannot be read for the backup");
            }
            other => other.map_err(|cut| cut.into_error(location, location))?,
        }
        let stored = plain.into.finish().map_err(&io)?;
        if sum(plain.hash) != hex::encode(id) {
            return Ok(None);
        }
        stored.into.sync()?;
        Ok(Some((stored.into, (stored.bytes, sum(stored.hash)))))
    }
}

/// Records in the partition's index that the `named` files are referenced at the log entry `at`, and which of them the
/// target is `lacking` in a sound form.
fn record_references(
    partition: &Partition,
    named: &[Id],
    lacking: &BTreeSet<Id>,
    at: u64,
) -> Result<(), BackupError> {
    partition.change(|index, _| {
        for id in named {
            let entry =
                index.entry(*id).or_insert(IndexEntry { referenced_at: at, state: FileState::Wanted });
            entry.referenced_at = entry.referenced_at.max(at);
            if let FileState::Intact(form) = &entry.state
                && lacking.contains(id)
            {
                entry.state = FileState::Damaged(form.clone());
            }
        }
        Ok(())
    })
}
