//! Checks the block checksums of one table file, without reading the rest of its database.

use super::engine_error;
use crate::{
    error::{ENGINE, StorageError},
    snapshot::files::{io_error, remove_directory},
};
use rocksdb::{DB, LogLevel, Options};
use std::{fs, path::Path};

/// Reads every row of `table`, and fails if one is corrupt. `scratch` is a directory on the same file system, which
/// this function creates and removes.
///
/// The binding cannot open a single table. RocksDB's repair can: it scans the tables of a directory, and moves an
/// unreadable one aside. It gets a hard link, and never writes to a table.
pub fn check_table(table: &Path, scratch: &Path) -> Result<(), StorageError> {
    remove_directory(scratch)?;
    fs::create_dir(scratch).map_err(io_error(scratch))?;
    let link = scratch.join(table.file_name().unwrap_or_default());
    let mut options = Options::default();
    options.set_log_level(LogLevel::Warn);
    let scanned = fs::hard_link(table, &link)
        .map_err(io_error(table))
        .and_then(|()| DB::repair(&options, scratch).map_err(engine_error))
        .map(|()| link.exists());
    remove_directory(scratch)?;
    if scanned? {
        return Ok(());
    }
    let detail = format!("{} is unreadable or does not match its block checksums", table.display());
    Err(StorageError::Corrupt { what: ENGINE, detail })
}
