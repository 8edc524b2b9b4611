//! File helpers for the data directory. Files are private to their owner, locked by one process, and created
//! atomically.

use crate::SealedError;
use std::{
    fs::{self, File, OpenOptions, TryLockError},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

fn open_private(path: &Path, truncate: bool) -> Result<File, SealedError> {
    let mut options = OpenOptions::new();
    options.read(true).write(true).create(true).truncate(truncate).mode(0o600);
    options.open(path).map_err(SealedError::io(path))
}

/// Locks `path` for this process until the returned file is dropped. The lock is a separate file, because a
/// rename replaces `path`.
pub(crate) fn lock(path: &Path) -> Result<File, SealedError> {
    let lock_path = path.with_added_extension("lock");
    let file = open_private(&lock_path, false)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(SealedError::InUse(path.into())),
        Err(TryLockError::Error(why)) => Err(SealedError::Io { path: lock_path, why }),
    }
}

fn temp_path(path: &Path) -> PathBuf {
    path.with_added_extension("new")
}

/// Creates an empty temporary file that [`publish`] renames to `path`. The caller must hold the lock.
pub(crate) fn create_temp(path: &Path) -> Result<File, SealedError> {
    open_private(&temp_path(path), true)
}

/// Durably renames the temporary file to `path`. The caller must have synced its contents.
pub(crate) fn publish(path: &Path) -> Result<(), SealedError> {
    fs::rename(temp_path(path), path).map_err(SealedError::io(path))?;
    sync_parent(path)
}

/// Syncs the parent directory, to make the directory entry of `path` durable.
pub(crate) fn sync_parent(path: &Path) -> Result<(), SealedError> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    File::open(directory).and_then(|directory| directory.sync_all()).map_err(SealedError::io(directory))
}
