//! Removes deleted and replaced data from a live database's files (ADR 0024).
//!
//! Such data stays in the write-ahead log until every family is flushed, and in tables until they are rewritten. The
//! MANIFEST also holds the first and last key of every table that it has ever listed.

use super::{MIB, Shared, engine_error};
use crate::{engine::Cf, error::StorageError};
use crate::{
    engine::{Batch, Engine, Read, Sync},
    keys,
};
use rocksdb::{BottommostLevelCompaction, CompactOptions, DEFAULT_COLUMN_FAMILY_NAME, LiveFile};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    os::fd::AsRawFd,
    path::Path,
    time::{Duration, Instant},
};

/// The size below which RocksDB never starts a new MANIFEST. Above it, it does so once the file has six times the
/// size of its live content.
pub(super) const MANIFEST_BYTES: usize = MIB;
/// The length of the key that pads the MANIFEST, and the number of paddings tried. They outgrow the MANIFEST of
/// several terabytes of tables.
const PADDING_BYTES: usize = MIB / 4;
const PADDINGS_MAX: usize = 1_024;
/// How long to wait for older views to end. A digest of a large store holds one for hours.
const VIEWS_TIMEOUT: Duration = Duration::from_hours(12);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The bounds of the size of a rewritten table of the journal. Between them, it is a 64th of the journal.
const JOURNAL_TABLE_BYTES: (u64, u64) = (64 << 10, 64 << 20);

pub(super) fn run(engine: &super::RocksEngine) -> Result<(), StorageError> {
    let (shared, mut done, mut stale) = (&*engine.0, Batch::default(), Vec::new());
    // Below this level, a node may go back to a release that marks nothing.
    if crate::view::level(engine)? >= crate::level::PARTIAL_UPKEEP {
        done.put(Cf::Meta, keys::PURGED.to_vec(), Vec::new());
    }
    engine.scan(Cf::Meta, keys::STALE.0, keys::STALE.1, &mut |key, _| {
        stale.push(keys::journal_index(key));
        done.delete(Cf::Meta, key.to_vec());
        std::ops::ControlFlow::Continue(())
    })?;
    wait_for_views(shared)?;
    let mut options = CompactOptions::default();
    // Ordinary compactions must go on, or writes would stall.
    options.set_exclusive_manual_compaction(false);
    // `ForceOptimized` would spare the tables that the purge has just written, but RocksDB 11 then also skips the old ones
    // behind them.
    options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
    for cf in Cf::ALL {
        shared.db.flush_cf(shared.family(cf)).map_err(engine_error)?;
    }
    let io = |source| StorageError::Io { path: shared.path.clone(), source };
    let mut old = shared.db.live_files().map_err(engine_error)?;
    let ranges = match engine.get(Cf::Meta, keys::PURGED)? {
        Some(_) => narrow(&mut old, &stale.into_iter().collect::<Result<_, _>>()?),
        None => vec![[0, u64::MAX].map(keys::journal)],
    };
    expect_room(&old, free_bytes(&shared.path).map_err(io)?)?;

    for cf in Cf::ALL.into_iter().filter(|cf| *cf != Cf::Journal) {
        shared.db.compact_range_cf_opt(shared.family(cf), None::<&[u8]>, None::<&[u8]>, &options);
    }

    fit_journal_tables(shared, true)?;
    for [first, last] in ranges {
        shared.db.compact_range_cf_opt(shared.family(Cf::Journal), Some(first), Some(last), &options);
    }
    fit_journal_tables(shared, false)?;
    expect_rewritten(shared, &old)?;
    replace_manifest(shared, &options)?;
    for entry in fs::read_dir(&shared.path).map_err(io)? {
        let entry = entry.map_err(io)?;
        if entry.file_name().to_string_lossy().starts_with("LOG.old") {
            fs::remove_file(entry.path()).map_err(io)?;
        }
    }
    engine.write(done, Sync::Yes)
}

/// Sizes the journal's tables so that one erasure rewrites a small share of them.
///
/// During a purge, a table of scattered redacted rows is also split, or it would be merged with all the tables between them. At other
/// times, that limit would keep flushed tables from moving down unchanged.
pub(super) fn fit_journal_tables(shared: &Shared, is_purging: bool) -> Result<(), StorageError> {
    let journal = shared.family(Cf::Journal);
    let bytes = shared
        .db
        .property_int_value_cf(journal, rocksdb::properties::LIVE_SST_FILES_SIZE)
        .map_err(engine_error)?
        .unwrap_or(0);
    let size = (bytes / 64).clamp(JOURNAL_TABLE_BYTES.0, JOURNAL_TABLE_BYTES.1);
    let spanned = if is_purging { 2 * size } else { 4 * JOURNAL_TABLE_BYTES.1 };
    shared
        .db
        .set_options_cf(
            journal,
            &[("target_file_size_base", &size.to_string()), ("max_compaction_bytes", &spanned.to_string())],
        )
        .map_err(engine_error)
}

/// Returns the first and last keys of the journal's stale ranges. Of its tables, only the deepest of each range stay in `tables`.
/// Ranges that share such a table are joined, so that it is rewritten once.
fn narrow(tables: &mut Vec<LiveFile>, stale: &BTreeSet<u64>) -> Vec<[[u8; 8]; 2]> {
    let (mut ranges, mut names) = (Vec::<[[u8; 8]; 2]>::new(), BTreeSet::new());
    for [first, last] in stale.iter().map(|first| [*first, first + keys::STALE_ROWS - 1].map(keys::journal)) {
        let mut own = Vec::from_iter(tables.iter().filter(|table| {
            table.column_family_name == Cf::Journal.name()
                && table.start_key.as_deref() <= Some(&last)
                && table.end_key.as_deref() >= Some(&first)
        }));
        let deepest = own.iter().map(|table| table.level).max();
        own.retain(|table| Some(table.level) == deepest);
        match ranges.last_mut().filter(|_| own.iter().any(|table| names.contains(&table.name))) {
            Some(range) => range[1] = last,
            None => ranges.push([first, last]),
        }
        names.extend(own.iter().map(|table| table.name.clone()));
    }
    tables.retain(|table| table.column_family_name != Cf::Journal.name() || names.contains(&table.name));
    ranges
}

/// Fails unless the largest family fits on the disk a second time, because its old tables go only after the new ones
/// are complete.
fn expect_room(tables: &[LiveFile], free: u64) -> Result<(), StorageError> {
    let mut families = BTreeMap::<&str, u64>::new();
    for table in tables {
        *families.entry(&table.column_family_name).or_default() += table.size as u64;
    }
    match families.into_values().max() {
        Some(needed) if needed > free => {
            let [needed, free] = [needed, free].map(okno_settings::ByteSize);
            Err(StorageError::Engine(format!(
                "the purge needs {needed} of free space, and the disk has {free}"
            )))
        }
        _ => Ok(()),
    }
}

#[allow(unsafe_code)]
pub(crate) fn free_bytes(folder: &Path) -> io::Result<u64> {
    let folder = fs::File::open(folder)?;
    // SAFETY: the struct consists of integers, for which zero is valid.
    let mut found: libc::statvfs = unsafe { std::mem::zeroed() };
    // SAFETY: the descriptor is open, and the call writes only to the struct.
    match unsafe { libc::fstatvfs(folder.as_raw_fd(), &raw mut found) } {
        0 => Ok(found.f_bavail.saturating_mul(found.f_frsize)),
        _ => Err(io::Error::last_os_error()),
    }
}

/// Fails if one of the `old` tables is still live. RocksDB's C API drops a compaction's status, and a compaction that
/// runs out of space does not fail later writes.
fn expect_rewritten(shared: &Shared, old: &[LiveFile]) -> Result<(), StorageError> {
    let with_data = old.iter().filter(|table| table.column_family_name != DEFAULT_COLUMN_FAMILY_NAME);
    let old: BTreeSet<&str> = with_data.map(|table| table.name.as_str()).collect();
    let live = shared.db.live_files().map_err(engine_error)?;
    match live.iter().filter(|table| old.contains(table.name.as_str())).count() {
        0 => Ok(()),
        left => Err(StorageError::Engine(format!(
            "{left} of {} tables were not rewritten and may hold erased data: check the free space and {}",
            old.len(),
            shared.path.join("LOG").display()
        ))),
    }
}

/// Waits until no view is older than this call, because a compaction keeps what a view can see.
fn wait_for_views(shared: &Shared) -> Result<(), StorageError> {
    let (began, sequence) = (Instant::now(), shared.db.latest_sequence_number());
    let property = |name: &str| shared.db.property_int_value(name).map(Option::unwrap_or_default);
    // The oldest sequence is 0 if there is no view.
    while (1..sequence).contains(&property("rocksdb.oldest-snapshot-sequence").map_err(engine_error)?) {
        if began.elapsed() > VIEWS_TIMEOUT {
            return Err(StorageError::Engine(
                "a view of the database has been open for twelve hours".to_owned(),
            ));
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

#[cfg(test)]
mod tests {
    use crate::{
        engine::{Cf, Engine},
        rocks::{RocksEngine, RocksOptions},
    };

    #[test]
    fn a_purge_also_rewrites_the_tables_behind_one_that_has_changed() {
        let folder = tempfile::tempdir().unwrap();
        let engine = RocksEngine::open(folder.path(), &RocksOptions::default()).unwrap();
        let (db, journal) = (&engine.0.db, engine.0.family(Cf::Journal));
        for key in ["a", "b", "c"] {
            db.put_cf(journal, key, "row").unwrap();
            // A table that overlaps no other moves to the last level as it is.
            db.compact_range_cf(journal, None::<&[u8]>, None::<&[u8]>);
        }
        assert_eq!(db.live_files().unwrap().len(), 3);
        db.put_cf(journal, "b", "redacted").unwrap();
        engine.purge().unwrap();
    }
}
