//! Remembers that a backup's own data failed a verification or a rehearsal. A scrub cannot find all such damage, because it
//! has no key and opens no database. The mark lies beside the manifest, and earlier releases ignore it.

use super::{BackupError, manifest::DAMAGED, target::Folder};
use std::path::PathBuf;

pub(super) fn path(folder: &Folder, id: &str) -> PathBuf {
    folder.backups().join(id).join(DAMAGED)
}

fn is_marked(folder: &Folder, id: &str) -> Result<bool, BackupError> {
    Ok(folder.medium().stat(&path(folder, id))?.is_some())
}

pub(super) fn is_newest_marked(folder: &Folder) -> Result<bool, BackupError> {
    folder.backup_ids()?.last().map_or(Ok(false), |id| is_marked(folder, id))
}

/// Records the outcome of reading a backup's database: damage marks it, and success clears the mark. Other errors say
/// nothing about the backup. A medium that cannot be written does not change the outcome.
pub(super) fn note<T>(folder: &Folder, id: &str, outcome: &Result<T, BackupError>) {
    let noted = match outcome {
        // The backup may have been pruned meanwhile, and must not come back as an empty folder.
        Err(error @ BackupError::Damaged { .. }) if super::manifest::Manifest::load(folder, id).is_ok() => {
            folder.medium().write(&path(folder, id), format!("{error}\n").as_bytes())
        }
        Ok(_) if is_marked(folder, id).unwrap_or(false) => folder.medium().remove(&[path(folder, id)]),
        _ => Ok(()),
    };
    if let Err(error) = noted {
        tracing::warn!(%error, backup = id, "the target does not remember how the backup's check ended");
    }
}
