//! Reads what a cluster's folder holds, from listings and small files. It needs no key, and decides nothing:
//! [`coverage`](super::coverage) says what can be restored.

use super::{
    BackupError,
    archive::{self, SegmentName},
    files::{follow, sample},
    generation,
    manifest::{self, Manifest},
    objects::StoredForms,
    planted::{self, Planted},
    pull::Pulled,
    rehearsal::Receipt,
    retention::{self, BackupState},
    scrub::{self, Damage, ScrubRecord},
    sidecar::{Sidecar, Sidecars},
    target::Folder,
};
use std::collections::BTreeMap;

/// A backup's id with its manifest and state, or with the error from reading it.
pub type Backup = (String, Result<(Manifest, BackupState), BackupError>);

#[derive(Debug)]
pub struct Segment {
    pub name: SegmentName,
    pub sidecar: Option<Sidecar>,
    /// True if it has another size than was written, or the last scrub found it damaged.
    pub is_damaged: bool,
}

/// The log archive of one generation.
#[derive(Debug, Default)]
pub struct Archive {
    pub segments: Vec<Segment>,
    /// The last index that is known to have been archived, even if its segment is gone.
    pub end: u64,
}

#[derive(Debug, Default)]
pub struct Inventory {
    /// The backups, oldest first.
    pub backups: Vec<Backup>,
    pub archives: BTreeMap<u64, Archive>,
    /// The index up to which new scans and forms are archived.
    pub files_to: u64,
    /// A damaged file outside the cluster's folder that a restore reads.
    pub obstacle: Option<String>,
    /// What a sample of the newest backup's scans and forms lacks.
    pub scans_lost: Option<String>,
    /// A folder that holds a backup under another name than its id.
    pub renamed: Option<String>,
    pub scrubbed: Option<ScrubRecord>,
    pub rehearsed: Option<Receipt>,
    pub pulled: Option<Pulled>,
}

/// Lists the backups with their states, oldest first.
pub fn backups(folder: &Folder) -> Result<Vec<Backup>, BackupError> {
    let listed = manifest::list(folder)?;
    let stored = StoredForms::of(listed.iter().filter_map(|(_, manifest)| manifest.as_ref().ok()));
    let damage = Damage::on(folder)?;
    let with_state = |manifest| {
        let state = retention::state(folder, &manifest, &stored, &damage);
        (manifest, state)
    };
    Ok(listed.into_iter().map(|(id, manifest)| (id, manifest.map(with_state))).collect())
}

/// Returns the index that the archive had reached if all of it is gone, or else 0. The file archive never passes it.
fn vanished_end(folder: &Folder) -> Result<u64, BackupError> {
    let reached = follow::reached(folder);
    Ok(if archive::generations(folder)?.is_empty() { reached } else { 0 })
}

impl Archive {
    /// Returns [`Archive::end`] alone.
    pub(super) fn end_of(folder: &Folder, generation: u64) -> Result<u64, BackupError> {
        let known = Sidecars::list(folder, generation)?.end().max(vanished_end(folder)?);
        Ok(archive::last_segment(folder, generation, 0)?.map_or(0, |last| last.to).max(known))
    }

    fn read(folder: &Folder, generation: u64, damage: &Damage) -> Result<Self, BackupError> {
        // The sidecars are listed first, so each of their segments has been written by the second listing.
        let (sidecars, directory) = (Sidecars::list(folder, generation)?, folder.archive(generation));
        let sizes = folder.medium().sizes(&directory)?;
        let own = sizes.keys().filter(|path| path.parent() == Some(&directory));
        let (names, _) = archive::arrange(own.filter_map(|path| path.file_name()?.to_str()));
        let segment = |name: SegmentName| {
            let (path, written) = (directory.join(name.text()), sidecars.of(&name));
            let size = sizes.get(&path).copied().unwrap_or(0);
            let sidecar = written.iter().find(|one| one.stored.0 == size).cloned();
            let is_damaged =
                size == 0 || sidecar.is_none() && !written.is_empty() || damage.has(folder, &path);
            Segment { name, sidecar, is_damaged: is_damaged && !planted::is(Planted::SegmentIsUnchecked) }
        };
        let end = names.last().map_or(0, |last| last.to).max(sidecars.end()).max(vanished_end(folder)?);
        Ok(Self { segments: names.into_iter().map(segment).collect(), end })
    }
}

impl Inventory {
    pub fn of(folder: &Folder) -> Result<Self, BackupError> {
        let found = Self::read(folder)?;
        // A listing can miss a file that is being replaced or pruned.
        if found.loss(0).is_some() { Self::read(folder) } else { Ok(found) }
    }

    fn read(folder: &Folder) -> Result<Self, BackupError> {
        let (backups, scrubbed) = (backups(folder)?, scrub::last(folder));
        let (damage, mut archives) = (Damage::found_by(folder, scrubbed.as_ref()), BTreeMap::new());
        for (manifest, _) in backups.iter().filter_map(|(_, read)| read.as_ref().ok()) {
            if let std::collections::btree_map::Entry::Vacant(place) = archives.entry(manifest.generation) {
                place.insert(Archive::read(folder, manifest.generation, &damage)?);
            }
        }
        let claims = match generation::highest_claim(folder) {
            Err(error @ BackupError::Damaged { .. }) => Some(error.to_string()),
            other => other.map(|_| None)?,
        };
        let ledger = damage.of_ledger(folder).map(|path| format!("{} is damaged", path.display()));
        let newest = backups.last().and_then(|(_, read)| read.as_ref().ok());
        Ok(Self {
            scans_lost: newest.map_or(Ok(None), |(manifest, _)| sample::loss(folder, manifest))?,
            renamed: folder.renamed_backup()?,
            backups,
            archives,
            files_to: follow::reached(folder),
            obstacle: claims.or(ledger),
            scrubbed,
            rehearsed: folder.record(),
            pulled: folder.record(),
        })
    }
}
