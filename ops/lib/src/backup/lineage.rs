//! Which cluster replaces which. A restore, a recovery and a promotion record that in the new data directory, and its node
//! repeats the record in its folder on each target before it archives anything there.
//!
//! ```text
//! lineage.json   the cluster that this one continues, and after which entry
//! rehearsal      this cluster is a trial, and replaces nothing
//! ```
//!
//! Each file counts by being there, so damage changes no verdict. Earlier releases ignore both, and write neither.

use super::{
    BackupError, archive, generation,
    manifest::{self, Manifest},
    medium::Medium,
    route::Route,
    sidecar,
    target::{Folder, Record, Target},
};
use serde::{Deserialize, Serialize};
use std::path::Path;
use uuid::Uuid;

const REHEARSAL: &str = "rehearsal";
/// The name of a folder among the backups that holds no backup. Earlier releases take it for a renamed or unreadable one, and
/// then delete no segment and no file.
pub(super) const GUARD: &str = "continued";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    pub cluster: Uuid,
    pub replaces: Uuid,
    pub replaces_generation: u64,
    /// The last entry that both clusters share.
    pub after: u64,
}

impl Record for Lineage {
    const FILE: &'static str = "lineage.json";
}

impl Lineage {
    /// Reads the record of `cluster` in a data directory.
    pub fn open(data: &Path, cluster: Uuid) -> Result<Option<Self>, BackupError> {
        Ok(Medium::Directory.read_json::<Self>(&data.join(Self::FILE))?.filter(|own| own.cluster == cluster))
    }

    pub fn save(&self, data: &Path) -> Result<(), BackupError> {
        Medium::Directory.write_json(&data.join(Self::FILE), self)
    }
}

/// Returns true if a data directory belongs to a rehearsal.
pub fn is_rehearsal(data: &Path) -> Result<bool, BackupError> {
    Ok(Medium::Directory.stat(&data.join(REHEARSAL))?.is_some())
}

/// Marks a data directory or a cluster's folder as a rehearsal's.
pub(crate) fn mark_rehearsal(medium: &Medium, directory: &Path) -> Result<(), BackupError> {
    medium.create(&directory.join(REHEARSAL), b"This cluster must never do real work.\n").map(drop)
}

/// Fails if a rehearsal must not write to this target.
pub fn admit_rehearsal(target: &Target) -> Result<(), BackupError> {
    for folder in target.clusters()?.into_iter().map(|cluster| target.folder(cluster)) {
        if !folder.backup_ids()?.is_empty() && !folder.is_rehearsal()? {
            return Err(BackupError::Refused(format!(
                "{} holds a real cluster's backups",
                folder.path().display()
            )));
        }
    }
    Ok(())
}

/// Repeats a data directory's records in its cluster's folder.
pub(super) fn publish(data: &Path, folder: &Folder) -> Result<(), BackupError> {
    if is_rehearsal(data)? && !folder.is_rehearsal()? {
        mark_rehearsal(folder.medium(), folder.path())?;
    }
    let Some(own) = Lineage::open(data, folder.cluster)? else { return Ok(()) };
    if !folder.record().is_ok_and(|found| found == Some(own)) {
        folder.medium().make_folder(folder.path())?;
        folder.put_record(&own)?;
    }
    guard_continuation(folder)
}

/// Keeps earlier releases from pruning the archives that a restored cluster needs until its first backup: its own, and its
/// predecessor's. After that backup, it removes the guards.
pub(super) fn guard_continuation(folder: &Folder) -> Result<(), BackupError> {
    let Some(own) = folder.record::<Lineage>().unwrap_or_default() else { return Ok(()) };
    let (medium, is_needed) = (folder.medium(), folder.backup_ids()?.is_empty());
    let predecessor = Target::of(folder).folder(own.replaces);
    let guard_of = |folder: &Folder| folder.backups().join(GUARD);
    if medium.stat(&guard_of(folder).join(manifest::FILE))?.is_some() == is_needed {
        return Ok(());
    }
    let has_predecessor = !medium.names(predecessor.path())?.is_empty();
    for guard in has_predecessor.then(|| guard_of(&predecessor)).into_iter().chain([guard_of(folder)]) {
        if is_needed {
            medium.create(
                &guard.join(manifest::FILE),
                b"A restored cluster without a backup needs this archive.\n",
            )?;
        } else {
            medium.remove(&[guard.join(manifest::FILE), guard])?;
        }
    }
    Ok(())
}

impl Folder {
    pub fn is_rehearsal(&self) -> Result<bool, BackupError> {
        Ok(self.medium().stat(&self.path().join(REHEARSAL))?.is_some())
    }
}

/// A cluster that continues another's history, and is not marked as a rehearsal.
pub struct Successor {
    pub cluster: Uuid,
    pub has_backup: bool,
    /// For a cluster without a record, the date of its oldest backup.
    unrecorded_ms: Option<i64>,
}

impl Successor {
    pub fn is_recorded(&self) -> bool {
        self.unrecorded_ms.is_none()
    }

    /// Returns true if it replaces a cluster that last wrote at `written_ms`. That time matters only if an earlier release
    /// made the successor: nothing else then tells a trial, beside which the cluster went on, from a real restore.
    pub fn replaces(&self, written_ms: Option<i64>) -> bool {
        self.is_recorded() || written_ms <= self.unrecorded_ms
    }
}

/// Returns the clusters that name the cluster of `from` in their record, or have its history in a later generation.
pub fn successors(from: &Folder, genesis: &str, generation: u64) -> Result<Vec<Successor>, BackupError> {
    let (target, mut found) = (Target::of(from), Vec::new());
    for cluster in target.clusters()?.into_iter().filter(|cluster| *cluster != from.cluster) {
        let folder = target.folder(cluster);
        let (is_recorded, is_named) = match folder.record::<Lineage>() {
            Err(BackupError::Damaged { .. }) => (true, false),
            read => read?.map_or((false, false), |record| (true, record.replaces == from.cluster)),
        };
        let first = manifest::readable(&folder)?
            .into_iter()
            .find(|one| one.genesis == genesis && one.generation > generation);
        if (is_named || first.is_some()) && !folder.is_rehearsal()? {
            let unrecorded_ms = first.filter(|_| !is_recorded).map(|first| first.created_ms);
            found.push(Successor { cluster, has_backup: !folder.backup_ids()?.is_empty(), unrecorded_ms });
        }
    }
    Ok(found)
}

/// Returns the latest generation of which a folder has any trace, or 0.
pub(super) fn generation_of(folder: &Folder) -> Result<u64, BackupError> {
    let backups = manifest::readable(folder)?.into_iter().map(|one| one.generation);
    let archives = archive::generations(folder)?.into_iter().chain(sidecar::generations(folder)?);
    // A claim that cannot be read is named by the survey, and stops a restore.
    let claimed = generation::claimed(folder).unwrap_or_default();
    Ok(backups.chain(archives).chain(claimed).max().unwrap_or(0))
}

pub(super) fn has_segments(folder: &Folder) -> Result<bool, BackupError> {
    let Some(generation) = archive::generations(folder)?.pop() else { return Ok(false) };
    Ok(archive::last_segment(folder, generation, 0)?.is_some())
}

/// Returns true for a restored cluster that has archived work, and after which no other has stored any.
pub(super) fn is_last_continuation(folder: &Folder) -> Result<bool, BackupError> {
    if !has_segments(folder)? {
        return Ok(false);
    }
    let Some(route) = Route::older(folder, u64::MAX)? else { return Ok(false) };
    Ok(last_with_work(folder, &route.backup.genesis, generation_of(folder)?)?.is_none())
}

fn last_with_work(from: &Folder, genesis: &str, generation: u64) -> Result<Option<Folder>, BackupError> {
    for Later { folder, .. } in later(from, genesis, generation)?.into_iter().rev() {
        if !folder.backup_ids()?.is_empty() || has_segments(&folder)? {
            return Ok(Some(folder));
        }
    }
    Ok(None)
}

/// A cluster of the same family in a later generation.
pub struct Later {
    pub folder: Folder,
    pub generation: u64,
}

/// Returns the clusters that descend from the founding `genesis` and came after `generation`, oldest first. It omits
/// rehearsals, and includes a cluster of which that cannot be told.
pub fn later(from: &Folder, genesis: &str, generation: u64) -> Result<Vec<Later>, BackupError> {
    let (target, mut found) = (Target::of(from), Vec::new());
    for cluster in target.clusters()?.into_iter().filter(|cluster| *cluster != from.cluster) {
        let folder = target.folder(cluster);
        // A recovered cluster has no claim, so its record may be all that is left of it.
        let record = folder.record::<Lineage>().unwrap_or_default();
        let own = generation_of(&folder)?.max(record.map_or(0, |record| record.replaces_generation + 1));
        let is_unknown = own == 0 && !folder.backup_ids()?.is_empty();
        let is_foreign =
            Route::older(&folder, u64::MAX)?.is_some_and(|route| route.backup.genesis != genesis);
        if (own > generation || is_unknown) && !is_foreign && !folder.is_rehearsal()? {
            found.push(Later { folder, generation: own });
        }
    }
    found.sort_by_key(|one| one.generation);
    Ok(found)
}

/// Returns the newest cluster if it has only an archive so far, so that a restore of it needs this folder's backups.
pub(super) fn dependent(from: &Folder, newest: &Manifest) -> Result<Option<Uuid>, BackupError> {
    let Some(folder) = last_with_work(from, &newest.genesis, newest.generation)? else { return Ok(None) };
    Ok(folder.backup_ids()?.is_empty().then_some(folder.cluster))
}

/// Returns the last entry that a cluster is known to have stored, even if it can no longer be read.
pub(super) fn end_of(folder: &Folder, generation: u64) -> Result<u64, BackupError> {
    let archived = match super::inventory::Archive::end_of(folder, generation) {
        Err(BackupError::Damaged { .. }) => {
            archive::last_segment(folder, generation, 0)?.map_or(0, |name| name.to)
        }
        archived => archived?,
    };
    let backups = manifest::list(folder)?.into_iter();
    let backups = backups.filter(|(_, read)| read.as_ref().map_or(true, |one| one.generation == generation));
    Ok(backups.map(|(id, _)| manifest::Manifest::order(&id).0).fold(archived, u64::max))
}

/// Returns the folders that a restore of a cluster without a backup reads besides its own, nearest first. The last one has
/// the backups.
pub(super) fn needed_predecessors(folder: &Folder) -> Result<Vec<Folder>, BackupError> {
    let (target, mut found) = (Target::of(folder), Vec::<Folder>::new());
    let present = target.clusters()?;
    loop {
        let own = found.last().unwrap_or(folder);
        if !own.backup_ids()?.is_empty() {
            return Ok(found);
        }
        // The inventory names a damaged record, and a predecessor that is gone.
        let replaced = match own.record::<Lineage>() {
            Err(BackupError::Damaged { .. }) => None,
            record => record?.map(|record| record.replaces),
        };
        let is_new = |cluster: &Uuid| found.iter().chain([folder]).all(|one| one.cluster != *cluster);
        let Some(cluster) = replaced.filter(|cluster| present.contains(cluster) && is_new(cluster)) else {
            return Ok(found);
        };
        found.push(target.folder(cluster));
    }
}
