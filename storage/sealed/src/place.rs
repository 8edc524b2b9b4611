//! Files in the data directory: only their owner reads them, one process has them, and they appear whole or not at all.

use crate::SealedError;
use std::{
    fs::{self, File, OpenOptions, TryLockError},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

fn private(path: &Path, emptied: bool) -> Result<File, SealedError> {
    let mut options = OpenOptions::new();
    options.read(true).write(true).create(true).truncate(emptied).mode(0o600);
    options.open(path).map_err(SealedError::io(path))
}

/// Holds `path` for this process until the file is dropped. The lock lies beside it, because renaming replaces a file.
pub(crate) fn lock(path: &Path) -> Result<File, SealedError> {
    let beside = path.with_added_extension("lock");
    let file = private(&beside, false)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(SealedError::InUse(path.into())),
        Err(TryLockError::Error(why)) => Err(SealedError::Io { path: beside, why }),
    }
}

fn draft_of(path: &Path) -> PathBuf {
    path.with_added_extension("new")
}

/// An empty file that [`publish`] makes `path`. The caller holds the lock.
pub(crate) fn draft(path: &Path) -> Result<File, SealedError> {
    private(&draft_of(path), true)
}

/// Gives the draft, which the caller has synced, its name for good.
pub(crate) fn publish(path: &Path) -> Result<(), SealedError> {
    fs::rename(draft_of(path), path).map_err(SealedError::io(path))?;
    sync_name(path)
}

/// Makes the entry of `path` in its directory last.
pub(crate) fn sync_name(path: &Path) -> Result<(), SealedError> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(SealedError::io(directory))
}
