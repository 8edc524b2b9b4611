//! Maintenance of the backed-up files on a target: pruning unreferenced files, scrubbing for damage, and
//! verifying that a backup has all its files.

use super::{
    follow, locations_in, open,
    partition::{self, FileState, IndexEntry, Partition},
    referenced,
};
use crate::backup::{
    BackupError, Observer, Phase,
    crypt::Identities,
    lock::Held,
    manifest::Manifest,
    medium,
    objects::{self, CopyError, HashingWriter, Progress, sum},
    pull::Puller,
    retention::Pruned,
    target::{Folder, Target, WorkLock},
    throttle::Throttle,
};
use okno_storage::{files::Id, state::StateView};
use std::{collections::BTreeSet, io};

/// Deletes the files that were last referenced before the oldest of the `retained` backups.
pub fn prune(
    folder: &Folder,
    retained: &[&Manifest],
    dry_run: bool,
    pruned: &mut Pruned,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    let by_index = |manifest: &&&Manifest| manifest.index;
    let (Some(oldest), Some(newest)) =
        (retained.iter().min_by_key(by_index), retained.iter().max_by_key(by_index))
    else {
        return Ok(());
    };
    let (oldest, mut partitions) = (oldest.index, partition::all(folder)?);
    // After a change of recipients, the copies for the old set may be the only ones. Do not prune them until
    // the new set is complete.
    let current = |partition: &Partition| partition.is_of(&newest.recipients_name);
    if !partitions.iter().all(current) && !lacking(folder, newest, 1).is_ok_and(|count| count == 0) {
        partitions.retain(current);
    }
    for partition in partitions {
        let mut sweep = |index: &mut partition::Index, held: Option<&Held>| {
            for (id, _) in index.clone().into_iter().filter(|(_, entry)| entry.referenced_at < oldest) {
                observer.step("blob removed")?;
                let place = partition.file_path(&id);
                if let Some(found) = folder.medium().stat(&place)? {
                    (pruned.blobs, pruned.bytes) = (pruned.blobs + 1, pruned.bytes + found.size);
                    observer.progress(Phase::Prune, pruned.objects + pruned.blobs, 0);
                }
                if let Some(held) = held {
                    held.confirm()?;
                    folder.medium().remove(&[place])?;
                    index.remove(&id);
                }
            }
            Ok(())
        };
        match partition.index() {
            // With a damaged index, it is unknown which files are still needed, so skip the partition.
            Err(BackupError::Damaged { .. }) => {}
            index if dry_run => sweep(&mut index?, None)?,
            index => {
                if index?.values().any(|entry| entry.referenced_at < oldest) {
                    partition.change(|index, held| sweep(index, Some(held)))?;
                }
            }
        }
    }
    Ok(())
}

/// Reads every stored file and checks its hash. A damaged file is marked in its partition's index, so that
/// the next writer that has the file rewrites it. Returns the number of files read and descriptions of any
/// damage.
pub fn scrub(folder: &Folder, progress: &mut Progress<'_>) -> Result<(u64, Vec<String>), BackupError> {
    let (mut count, mut damaged) = (0, Vec::new());
    for partition in partition::all(folder)? {
        let index = match partition.index() {
            Err(error @ BackupError::Damaged { .. }) => {
                damaged.push(error.to_string());
                continue;
            }
            other => other?,
        };
        damaged.extend(partition.loss()?.map(|loss| loss.to_string()));
        for (id, entry) in index {
            let (FileState::Intact(form) | FileState::Damaged(form)) = &entry.state else { continue };
            (count, progress.total) = (count + 1, progress.total + form.0);
            let place = partition.file_path(&id);
            let problem = match objects::read_stored(folder, &place, progress)? {
                Ok(found) if found == *form => None,
                Ok(_) => Some("does not match its SHA-256 as stored".to_owned()),
                Err(detail) => Some(detail),
            };
            if problem.is_none() && entry.is_intact() {
                continue;
            }
            let state = if problem.is_some() {
                FileState::Damaged(form.clone())
            } else {
                FileState::Intact(form.clone())
            };
            // The file may have been pruned or rewritten since its index entry was read.
            let still = partition.change(|index, _| {
                Ok(index
                    .get_mut(&id)
                    .filter(|now| now.state == entry.state)
                    .map(|now| now.state = state)
                    .is_some())
            })?;
            damaged.extend(problem.filter(|_| still).map(|detail| format!("{}: {detail}", place.display())));
        }
    }
    Ok((count, damaged))
}

/// Brings a pulled copy's files up to the index `reached`. Its indexes keep their own stored forms, and no reference is ever lowered.
/// With `recount`, it also looks for files that the copy has lost.
pub(in crate::backup) fn pull(
    source: &Folder,
    copy: &Folder,
    (oldest, reached): (u64, u64),
    recount: bool,
    puller: &mut Puller<'_>,
    lock: &mut WorkLock,
) -> Result<(), BackupError> {
    for from in partition::all(source)? {
        let (to, mut theirs) = match from.index() {
            Err(error @ BackupError::Damaged { .. }) => {
                puller.problem(error.to_string());
                continue;
            }
            index => (from.twin_in(source, copy), index?),
        };
        theirs.retain(|_, entry| entry.referenced_at >= oldest);
        let sizes = recount.then(|| to.sizes(theirs.keys().copied())).transpose()?;
        puller.healed(to.index().is_err());
        // The copy has no other writer, so the lock may be held while files are copied.
        to.change(|own, _| {
            for (id, IndexEntry { referenced_at, state }) in theirs {
                let entry = own.entry(id).or_insert(IndexEntry { referenced_at, state: FileState::Wanted });
                entry.referenced_at = entry.referenced_at.max(referenced_at);
                if let (FileState::Intact(form), Some(sizes)) = (&entry.state, &sizes)
                    && sizes.get(&to.file_path(&id)) != Some(&form.0)
                {
                    entry.state = FileState::Damaged(form.clone());
                }
                if let (false, FileState::Intact(form)) = (entry.is_intact(), &state)
                    && puller.copy(&from.file_path(&id), lock, |found| found == form)?.is_some()
                {
                    puller.healed(entry.state != FileState::Wanted);
                    entry.state = state;
                }
            }
            Ok(())
        })?;
        match from.loss()? {
            Some(loss) => puller.problem(loss.to_string()),
            None => to.mark_complete()?,
        }
    }
    if reached > follow::resume_at(copy)? { follow::set_reached(copy, reached) } else { Ok(()) }
}

/// Decrypts one file of each partition that a restored state references. Returns their number. Old files may be only in a
/// former cluster's folder, and the newest may not be archived yet.
pub fn sample(
    folder: &Folder,
    view: &StateView,
    identities: &Identities,
    observer: &dyn Observer,
) -> Result<u64, BackupError> {
    let mut progress =
        Progress { observer, throttle: Throttle::new(0), phase: Phase::Blobs, done: 0, total: 0 };
    let (target, mut count) = (Target::of(folder), 0);
    let folders = Vec::from_iter(target.clusters()?.into_iter().map(|cluster| target.folder(cluster)));
    let reached = follow::reached(folder)?.max(folder.newest()?.map_or(0, |newest| newest.index));
    let recent = view
        .journal(reached, usize::MAX)?
        .into_iter()
        .filter_map(|row| referenced::id_of(row.entity.as_ref()?));
    let recent = BTreeSet::from_iter(recent);
    for first in 0..=u8::MAX {
        let mut ids = referenced::in_partition(view, first)?.local;
        ids.retain(|id| !recent.contains(id));
        let Some(id) = (uuid::Uuid::new_v4().as_u128() as usize).checked_rem(ids.len()).map(|at| ids[at])
        else {
            continue;
        };
        let mut size = Err(BackupError::damaged(format!("file {}", hex::encode(id)), "is missing"));
        for folder in &folders {
            for place in super::locations(folder, &id)? {
                size = size.or_else(|_| plain_size(folder, &place, &id, identities, &mut progress));
            }
        }
        count += size.map(|_| 1)?;
    }
    Ok(count)
}

/// Counts the files of a backup that have no intact copy according to the indexes. Only accurate for the
/// newest backup. Stops counting once `limit` is reached.
pub fn lacking(folder: &Folder, manifest: &Manifest, limit: usize) -> Result<usize, BackupError> {
    let mut count = 0;
    for first in 0..=u8::MAX {
        let index = Partition::of(folder, &manifest.recipients_name, first).index()?;
        count += index
            .values()
            .filter(|entry| entry.referenced_at == manifest.index && !entry.is_intact())
            .count();
        if count >= limit {
            break;
        }
    }
    Ok(count)
}

/// Totals for the files that [`verify`] checked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VerifiedFiles {
    pub files: u64,
    /// The total plaintext size.
    pub bytes: u64,
    /// The number of files that the backup references but that were never written, because the node did not
    /// have them or the archive has not copied them yet.
    pub lacking: u64,
    /// The number of files that are in the bucket of old files and have no copy for these recipients. They are not checked.
    pub in_bucket: u64,
}

/// Decrypts every file that the backup's state references, and every file added later, and verifies each
/// against its id.
pub fn verify(
    folder: &Folder,
    manifest: &Manifest,
    view: &StateView,
    identities: &Identities,
    progress: &mut Progress<'_>,
) -> Result<VerifiedFiles, BackupError> {
    let mut read = VerifiedFiles::default();
    let sets = partition::recipient_sets(folder)?;
    for first in 0..=u8::MAX {
        let referenced::InPartition { local, mut cold } = referenced::in_partition(view, first)?;
        let mut ids: BTreeSet<Id> = local.into_iter().collect();
        let mut wanted = BTreeSet::new();
        for set in &sets {
            let partition = Partition::of(folder, set, first);
            partition.loss()?.map_or(Ok(()), Err)?;
            for (id, entry) in partition.index()? {
                if entry.state == FileState::Wanted {
                    wanted.insert(id);
                } else if *set == manifest.recipients_name
                    && (cold.remove(&id) || entry.referenced_at > manifest.index)
                {
                    ids.insert(id);
                }
            }
        }
        read.in_bucket += cold.len() as u64;
        for id in ids {
            let missing = BackupError::damaged(format!("file {}", hex::encode(id)), "is missing");
            let (places, mut size) = (locations_in(folder, &sets, &id)?, Err(missing));
            if places.is_empty() && wanted.contains(&id) {
                read.lacking += 1;
                continue;
            }
            for place in places {
                size = size.or_else(|_| plain_size(folder, &place, &id, identities, progress));
            }
            (read.files, read.bytes) = (read.files + 1, read.bytes + size?);
        }
    }
    Ok(read)
}

fn plain_size(
    folder: &Folder,
    place: &std::path::Path,
    id: &Id,
    identities: &Identities,
    progress: &mut Progress<'_>,
) -> Result<u64, BackupError> {
    let damaged = |detail: String| BackupError::damaged(place.display().to_string(), detail);
    let mut plain = HashingWriter::new(io::sink());
    match objects::copy(open(folder, place, identities)?, &mut plain, progress) {
        Err(CopyError::Read(error)) if !medium::is_failure(&error) => {
            Err(damaged(format!("cannot be decrypted: {error}")))
        }
        Err(cut) => Err(cut.into_error(place, place)),
        Ok(()) if sum(plain.hash) == hex::encode(id) => Ok(plain.bytes),
        Ok(()) => Err(damaged("does not match its SHA-256".into())),
    }
}
