//! Maintenance of the backed-up files on a target: pruning unreferenced files, scrubbing for damage, and
//! verifying that a backup has all its files.

use super::{
    open,
    partition::{self, Lies, Shelf},
    places, referenced,
};
use crate::backup::{
    BackupError, Phase, Watch,
    crypt::Identities,
    manifest::Manifest,
    objects::{self, Counting, Course, Cut, sum},
    retention::Pruned,
    target::{Folder, remove},
};
use okno_storage::{files::Id, state::StateView};
use std::{collections::BTreeSet, io};

/// Deletes the files that were last referenced before the oldest of the `staying` backups.
pub fn prune(
    folder: &Folder,
    staying: &[&Manifest],
    dry_run: bool,
    pruned: &mut Pruned,
    watch: &dyn Watch,
) -> Result<(), BackupError> {
    let by_index = |manifest: &&&Manifest| manifest.index;
    let (Some(oldest), Some(newest)) =
        (staying.iter().min_by_key(by_index), staying.iter().max_by_key(by_index))
    else {
        return Ok(());
    };
    let (oldest, mut shelves) = (oldest.index, partition::all(folder)?);
    // After a change of recipients, the copies for the old set may be the only ones. Do not prune them until
    // the new set is complete.
    let current = |shelf: &Shelf| shelf.is_of(&newest.recipients_name);
    if !shelves.iter().all(current) && !lacking(folder, newest, 1).is_ok_and(|count| count == 0) {
        shelves.retain(current);
    }
    for shelf in shelves {
        let mut sweep = |index: &mut partition::Index| {
            for (id, _) in index.clone().into_iter().filter(|(_, line)| line.named_at < oldest) {
                watch.step("blob removed")?;
                let place = shelf.place(&id);
                if let Ok(found) = place.metadata() {
                    (pruned.blobs, pruned.bytes) = (pruned.blobs + 1, pruned.bytes + found.len());
                    watch.progress(Phase::Prune, pruned.objects + pruned.blobs, 0);
                }
                if !dry_run {
                    remove(&place)?;
                    index.remove(&id);
                }
            }
            Ok(())
        };
        match shelf.index() {
            // With a damaged index, it is unknown which files are still needed, so skip the partition.
            Err(BackupError::Damaged { .. }) => {}
            index if dry_run => sweep(&mut index?)?,
            index => {
                if index?.values().any(|line| line.named_at < oldest) {
                    shelf.change(sweep)?;
                }
            }
        }
    }
    Ok(())
}

/// Reads every stored file and checks its hash. A damaged file is marked in its partition's index, so that
/// the next writer that has the file rewrites it. Returns the number of files read and descriptions of any
/// damage.
pub fn scrub(folder: &Folder, course: &mut Course<'_>) -> Result<(u64, Vec<String>), BackupError> {
    let (mut count, mut damaged) = (0, Vec::new());
    for shelf in partition::all(folder)? {
        let index = match shelf.index() {
            Err(error @ BackupError::Damaged { .. }) => {
                damaged.push(error.to_string());
                continue;
            }
            other => other?,
        };
        for (id, line) in index {
            let (Lies::Whole(form) | Lies::Damaged(form)) = &line.lies else { continue };
            (count, course.total) = (count + 1, course.total + form.0);
            let place = shelf.place(&id);
            let wrong = match objects::read_stored(&place, course)? {
                Ok(found) if found == *form => None,
                Ok(_) => Some("does not match its SHA-256 as stored".to_owned()),
                Err(detail) => Some(detail),
            };
            if wrong.is_none() && line.is_whole() {
                continue;
            }
            let lies = if wrong.is_some() { Lies::Damaged(form.clone()) } else { Lies::Whole(form.clone()) };
            // The file may have been pruned or rewritten since its index entry was read.
            let still = shelf.change(|index| {
                Ok(index
                    .get_mut(&id)
                    .filter(|now| now.lies == line.lies)
                    .map(|now| now.lies = lies)
                    .is_some())
            })?;
            damaged.extend(wrong.filter(|_| still).map(|detail| format!("{}: {detail}", place.display())));
        }
    }
    Ok((count, damaged))
}

/// Counts the files of a backup that have no intact copy according to the indexes. Only accurate for the
/// newest backup. Stops counting once `limit` is reached.
pub fn lacking(folder: &Folder, manifest: &Manifest, limit: usize) -> Result<usize, BackupError> {
    let mut count = 0;
    for first in 0..=u8::MAX {
        let index = Shelf::of(folder, &manifest.recipients_name, first).index()?;
        count += index.values().filter(|line| line.named_at == manifest.index && !line.is_whole()).count();
        if count >= limit {
            break;
        }
    }
    Ok(count)
}

/// Totals for the files that [`verify`] checked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Read {
    pub files: u64,
    /// The total plaintext size.
    pub bytes: u64,
    /// The number of files that the backup references but that were never written, because the node did not
    /// have them or the archive has not copied them yet.
    pub lacking: u64,
}

/// Decrypts every file that the backup's state references, and every file added later, and verifies each
/// against its id.
pub fn verify(
    folder: &Folder,
    manifest: &Manifest,
    view: &StateView,
    identities: &Identities,
    course: &mut Course<'_>,
) -> Result<Read, BackupError> {
    let mut read = Read::default();
    let sets = partition::sets(folder)?;
    for first in 0..=u8::MAX {
        let mut ids: BTreeSet<Id> = referenced::on_shelf(view, first)?.into_iter().collect();
        let mut wanted = BTreeSet::new();
        for set in &sets {
            for (id, line) in Shelf::of(folder, set, first).index()? {
                if line.lies == Lies::Wanted {
                    wanted.insert(id);
                } else if line.named_at > manifest.index && *set == manifest.recipients_name {
                    ids.insert(id);
                }
            }
        }
        for id in ids {
            let missing = BackupError::damaged(format!("file {}", hex::encode(id)), "is missing");
            let (places, mut size) = (places(folder, &id)?, Err(missing));
            if places.is_empty() && wanted.contains(&id) {
                read.lacking += 1;
                continue;
            }
            for place in places {
                size = size.or_else(|_| plain_size(&place, &id, identities, course));
            }
            (read.files, read.bytes) = (read.files + 1, read.bytes + size?);
        }
    }
    Ok(read)
}

fn plain_size(
    place: &std::path::Path,
    id: &Id,
    identities: &Identities,
    course: &mut Course<'_>,
) -> Result<u64, BackupError> {
    let damaged = |detail: String| BackupError::damaged(place.display().to_string(), detail);
    let mut plain = Counting::new(io::sink());
    match objects::copy(open(place, identities)?, &mut plain, course) {
        // A decryption failure surfaces as a read error without an OS error code.
        Err(Cut::Read(error)) if error.raw_os_error().is_none() => {
            Err(damaged(format!("cannot be decrypted: {error}")))
        }
        Err(cut) => Err(cut.told(place, place)),
        Ok(()) if sum(plain.hash) == hex::encode(id) => Ok(plain.bytes),
        Ok(()) => Err(damaged("does not match its SHA-256".into())),
    }
}
