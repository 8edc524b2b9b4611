//! Deletes the scans that no restorable moment needs. Whatever the [inventory](super::inventory) does not know stays.

use super::{
    inventory::{Compared, Scans, Verdict},
    partition::{FileState, IndexEntry},
};
use crate::backup::{
    BackupError, Observer, Phase,
    manifest::Manifest,
    objects::{self, Progress},
    retention::Pruned,
    target::Folder,
};
use okno_storage::files::Id;

/// Deletes the files that were last referenced before the oldest of the `retained` backups.
pub fn prune(
    folder: &Folder,
    retained: &[&Manifest],
    dry_run: bool,
    pruned: &mut Pruned,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    let scans = Scans::with_backups(folder, retained)?;
    let Some(current) = scans.newest.as_ref().map(|newest| newest.recipients_name.as_str()) else {
        return Ok(());
    };
    // A lost list may have named an old file again.
    pruned.scans_held_by = scans.doubt.clone();
    if scans.doubt.is_some() {
        return Ok(());
    }
    let mut thinned = Vec::new();
    for (first, set) in scans.partitions() {
        observer.step("partition")?;
        let found = scans.compare(&set, first)?;
        let surplus = found.scans.iter().filter(|(_, scan)| scan.verdict == Verdict::Surplus);
        let mut surplus = Vec::from_iter(surplus.map(|(id, _)| *id));
        let mut doubt = found.doubt.as_ref().map(ToString::to_string);
        if set != current && !surplus.is_empty() {
            // After a change of recipients, the copy for the old set may be the only one.
            let newer = scans.compare(current, first)?;
            let is_lacking = |id: &Id| {
                newer
                    .scans
                    .get(id)
                    .is_some_and(|scan| !matches!(scan.verdict, Verdict::Sound | Verdict::Surplus))
            };
            surplus.retain(|id| !is_lacking(id));
            doubt = doubt.or(newer.doubt.map(|doubt| doubt.to_string()));
        }
        if doubt.is_some() {
            surplus.clear();
            pruned.scans_held_by = doubt;
        }
        // The next backup rebuilds the index of the current set. That of an old one is rebuilt here, from its listing.
        if !dry_run && (found.doubt.is_none() || set != current) {
            record_unrecorded(folder, &found, observer)?;
            found.partition.remove_abandoned()?;
        }
        if !surplus.is_empty() {
            remove(folder, &found, &surplus, dry_run, pruned, observer)?;
            thinned.push((first, set));
        }
    }
    // A node may have listed one of those files again meanwhile. It must be copied again then.
    if !dry_run && !thinned.is_empty() {
        let later = Scans::with_backups(folder, retained)?;
        for (first, set) in thinned {
            if later.added(&set, first) != scans.added(&set, first) {
                // This writes the lists' entries into the index, in which the archive looks for files to copy.
                let found = later.compare(&set, first)?;
                found.partition.change(|_, _| Ok(()))?;
                found.mark()?;
            }
        }
    }
    Ok(())
}

/// Puts the files without a checksum into the index as they are now, so that they are scrubbed and expire.
fn record_unrecorded(folder: &Folder, found: &Compared, observer: &dyn Observer) -> Result<(), BackupError> {
    let (mut progress, mut entries) = (Progress::new(observer, 0, Phase::Prune), Vec::new());
    for (id, scan) in found.scans.iter().filter(|(_, scan)| scan.verdict == Verdict::Unrecorded) {
        let form = objects::read_stored(folder, &found.partition.file_path(id), &mut progress)?;
        let state = form.map_or(FileState::Wanted, FileState::Intact);
        entries.push((*id, IndexEntry { referenced_at: scan.referenced_at, state }));
    }
    if !entries.is_empty() || found.doubt.is_some() {
        found.partition.change(|index, _| {
            super::partition::fill(index, entries.into_iter().collect());
            Ok(())
        })?;
        found.partition.mark_complete()?;
    }
    Ok(())
}

fn remove(
    folder: &Folder,
    found: &Compared,
    surplus: &[Id],
    dry_run: bool,
    pruned: &mut Pruned,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    let mut count = |id: &Id| {
        if let Some(size) = found.scans[id].size {
            (pruned.blobs, pruned.bytes) = (pruned.blobs + 1, pruned.bytes + size);
            observer.progress(Phase::Prune, pruned.objects + pruned.blobs, 0);
        }
    };
    if dry_run {
        surplus.iter().for_each(count);
        return Ok(());
    }
    found.partition.change(|index, held| {
        for id in surplus {
            // Below feature level 12, a node may have recorded a later reference in the index meanwhile.
            if index.get(id).is_some_and(|entry| entry.referenced_at == found.scans[id].referenced_at) {
                observer.step("blob removed")?;
                held.confirm()?;
                folder.medium().remove(&[found.partition.file_path(id)])?;
                index.remove(id);
                count(id);
            }
        }
        Ok(())
    })
}
