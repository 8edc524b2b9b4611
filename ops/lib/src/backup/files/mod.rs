//! Backup of the files that are stored outside the Raft log: scans, signatures and printed forms. Each file
//! is stored once on the target and shared by all backups and the archive.
//!
//! - `partition`: the on-disk layout, and the index of each partition.
//! - [`copy`]: copying files to the target during a backup.
//! - [`follow`]: copying new files between backups, by following the journal.
//! - `backfill`: copying the older files that the target lacks.
//! - [`lists`]: the record of those new files.
//! - [`inventory`]: comparing what should exist with what does. [`prune`], `pull` and [`verify`] rest on it.
//! - [`referenced`]: finding the files that a state references.
//! - [`sample`]: noticing quickly that files are gone.
//!
//! Manifests do not list these files, because there are millions. A backup's database determines which ones
//! it needs, and a partition's index records the last log entry at which each file was known to be
//! referenced. A backup records its own index for all its files, and the archive records the entry that added
//! a new file. So a file whose recorded entry precedes the oldest backup is not referenced at any restorable
//! point, and can be deleted.
//!
//! A backup does not copy the files that were moved to the bucket of old files. It only keeps the copies that the target
//! got earlier, from which a lost bucket can be refilled.

mod backfill;
pub mod copy;
pub mod follow;
pub mod inventory;
pub mod lists;
mod partition;
pub mod prune;
pub(super) mod pull;
pub mod referenced;
pub mod sample;
pub mod verify;

use super::{BackupError, crypt::Identities, target::Folder};
use okno_storage::files::Id;
use std::{
    io::{self, Read},
    path::PathBuf,
};

/// Returns the paths of a file's stored copies, one for each recipient set that it was written for. Works
/// without the partition indexes.
pub fn locations(folder: &Folder, id: &Id) -> Result<Vec<PathBuf>, BackupError> {
    let mut found = Vec::new();
    for set in partition::recipient_sets(folder)? {
        let location = partition::file_path(folder, &set, id);
        found.extend(folder.medium().stat(&location)?.map(|_| location));
    }
    Ok(found)
}

/// Opens one of the [`locations`] and returns a reader of its plaintext. The caller must verify the content
/// against the file's id.
pub fn open(
    folder: &Folder,
    location: &std::path::Path,
    identities: &Identities,
) -> Result<Box<dyn Read>, BackupError> {
    let (_, file) = folder.medium().open(location)?.ok_or_else(|| BackupError::missing(location))?;
    let encrypted = location.extension().is_some_and(|extension| extension == "age");
    identities.open(&location.display().to_string(), encrypted, io::BufReader::new(file))
}
