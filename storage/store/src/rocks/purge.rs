//! Removes deleted and replaced data from a live database's files (ADR 0024).
//!
//! Such data stays in the write-ahead log until every family is flushed, and in tables until they are rewritten. The
//! MANIFEST also holds the first and last key of every table that it has ever listed.

use super::{MIB, Shared, engine_error};
use crate::{engine::Cf, error::StorageError};
use rocksdb::{BottommostLevelCompaction, CompactOptions};
use std::{
    fs,
    time::{Duration, Instant},
};

/// The size below which RocksDB never starts a new MANIFEST. Above it, it does so once the file has six times the
/// size of its live content.
pub(super) const MANIFEST_BYTES: usize = MIB;
/// The length of the key that pads the MANIFEST, and the number of paddings tried. They outgrow the MANIFEST of
/// several terabytes of tables.
const PADDING_BYTES: usize = MIB / 4;
const PADDINGS_MAX: usize = 1_024;
/// How long to wait for older views to end. A digest of a large store holds one for minutes.
const VIEWS_TIMEOUT: Duration = Duration::from_secs(3_600);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(super) fn run(shared: &Shared) -> Result<(), StorageError> {
    wait_for_views(shared)?;
    let mut options = CompactOptions::default();
    // Ordinary compactions must go on, or writes would stall.
    options.set_exclusive_manual_compaction(false);
    options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
    for cf in Cf::ALL {
        shared.db.flush_cf(shared.family(cf)).map_err(engine_error)?;
    }
    for cf in Cf::ALL {
        shared.db.compact_range_cf_opt(shared.family(cf), None::<&[u8]>, None::<&[u8]>, &options);
    }
    // A compaction reports its failure only as the database's background error, which also fails these writes.
    replace_manifest(shared, &options)?;
    let io = |source| StorageError::Io { path: shared.path.clone(), source };
    for entry in fs::read_dir(&shared.path).map_err(io)? {
        let entry = entry.map_err(io)?;
        if entry.file_name().to_string_lossy().starts_with("LOG.old") {
            fs::remove_file(entry.path()).map_err(io)?;
        }
    }
    Ok(())
}

/// Waits until no view is older than this call, because a compaction keeps what a view can see.
fn wait_for_views(shared: &Shared) -> Result<(), StorageError> {
    let (began, sequence) = (Instant::now(), shared.db.latest_sequence_number());
    let property = |name: &str| shared.db.property_int_value(name).map(Option::unwrap_or_default);
    // The oldest sequence is 0 if there is no view.
    while (1..sequence).contains(&property("rocksdb.oldest-snapshot-sequence").map_err(engine_error)?) {
        if began.elapsed() > VIEWS_TIMEOUT {
            return Err(StorageError::Engine("a view of the database has been open for an hour".to_owned()));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Makes RocksDB start a new MANIFEST. The binding cannot ask for that, so this grows the current one: it flushes
/// the deletion of a long key in the unused default family, and compacts that table away.
fn replace_manifest(shared: &Shared, options: &CompactOptions) -> Result<(), StorageError> {
    let path = shared.path.join("CURRENT");
    let current = || fs::read(&path).map_err(|source| StorageError::Io { path: path.clone(), source });
    let (before, padding) = (current()?, vec![0; PADDING_BYTES]);
    for _ in 0..PADDINGS_MAX {
        shared.db.delete_opt(&padding, &shared.unsynced).map_err(engine_error)?;
        shared.db.flush().map_err(engine_error)?;
        shared.db.compact_range_opt(None::<&[u8]>, None::<&[u8]>, options);
        if current()? != before {
            return Ok(());
        }
    }
    Err(StorageError::Engine("the database did not start a new MANIFEST".to_owned()))
}
