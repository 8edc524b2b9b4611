//! File helpers for the data directory. Files are private to their owner, locked by one process, and created
//! atomically.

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

/// Locks `path` for this process until the returned file is dropped. The lock is a separate file, because a
/// rename replaces `path`.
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

/// Creates an empty temporary file that [`publish`] renames to `path`. The caller must hold the lock.
pub(crate) fn draft(path: &Path) -> Result<File, SealedError> {
    private(&draft_of(path), true)
}

/// Durably renames the temporary file to `path`. The caller must have synced its contents.
pub(crate) fn publish(path: &Path) -> Result<(), SealedError> {
    fs::rename(draft_of(path), path).map_err(SealedError::io(path))?;
    sync_name(path)
}

/// Syncs the parent directory, to make the directory entry of `path` durable.
pub(crate) fn sync_name(path: &Path) -> Result<(), SealedError> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(SealedError::io(directory))
}
