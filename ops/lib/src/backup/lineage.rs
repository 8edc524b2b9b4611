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
    BackupError, archive,
    manifest::{self, Manifest},
    medium::Medium,
    restore::Until,
    route::Route,
    target::{Folder, Record, Target},
};
use serde::{Deserialize, Serialize};
use std::path::Path;
use uuid::Uuid;

const REHEARSAL: &str = "rehearsal";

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
    match Lineage::open(data, folder.cluster)? {
        Some(own) if !folder.record().is_ok_and(|found| found == Some(own)) => {
            folder.medium().make_folder(folder.path())?;
            folder.put_record(&own)
        }
        _ => Ok(()),
    }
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

/// Returns the latest generation of which a folder has a backup or an archive, or 0.
pub(super) fn generation_of(folder: &Folder) -> Result<u64, BackupError> {
    let backups = manifest::readable(folder)?.into_iter().map(|one| one.generation);
    Ok(backups.chain(archive::generations(folder)?).max().unwrap_or(0))
}

/// A cluster of the same family that has stored work of a later generation.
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
        let own = generation_of(&folder)?;
        let is_unknown = own == 0 && !folder.backup_ids()?.is_empty();
        let is_foreign = match Route::choose(&folder, None, Until::End) {
            Err(error) if error.is_of_bucket() => return Err(error),
            route => route.is_ok_and(|route| route.backup.genesis != genesis),
        };
        if (own > generation || is_unknown) && !is_foreign && !folder.is_rehearsal()? {
            found.push(Later { folder, generation: own });
        }
    }
    found.sort_by_key(|one| one.generation);
    Ok(found)
}

/// Returns the newest cluster if it has only an archive so far, so that a restore of it needs this folder's backups.
pub(super) fn dependent(from: &Folder, newest: &Manifest) -> Result<Option<Uuid>, BackupError> {
    let Some(Later { folder, .. }) = later(from, &newest.genesis, newest.generation)?.pop() else {
        return Ok(None);
    };
    Ok(folder.backup_ids()?.is_empty().then_some(folder.cluster))
}
