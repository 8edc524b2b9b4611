//! The files beside the log (scans, signatures, printed forms) on a target: each lies there once for all backups and the archive.
//!
//! `shelf` how they lie and what is noted of each · `copy` bringing them there · `follow` the same between backups, behind the
//! journal · `care` pruning, scrubbing, verifying · `named` which files a state names.
//!
//! No manifest lists them, because there are millions: the database of a backup says which it needs, and a shelf notes of each the
//! last entry at which it was known to be named. Every backup notes its own entry at all its files, and the archive notes the entry
//! that brought a new one. So a file whose note is older than the oldest backup is named at no moment that can be restored.

pub mod care;
pub mod copy;
pub mod follow;
pub mod named;
mod shelf;

use super::{BackupError, crypt::Identities, target::Folder};
use okno_storage::files::Id;
use shelf::Shelf;
use std::{
    fs::File,
    io::{self, Read},
    path::PathBuf,
};

/// Where copies of a file lie: one for every set of recipients that it was written for. Needs no shelf's index.
pub fn places(folder: &Folder, id: &Id) -> Result<Vec<PathBuf>, BackupError> {
    let sets = shelf::sets(folder)?;
    Ok(sets
        .iter()
        .map(|set| Shelf::of(folder, set, id[0]).place(id))
        .filter(|place| place.is_file())
        .collect())
}

/// The plain bytes of the copy at one of the [`places`]. The caller holds them against the file's id.
pub fn open(place: &std::path::Path, identities: &Identities) -> Result<Box<dyn Read>, BackupError> {
    let file = io::BufReader::new(File::open(place).map_err(BackupError::io(place))?);
    let sealed = place.extension().is_some_and(|extension| extension == "age");
    identities.open(&place.display().to_string(), sealed, file)
}
