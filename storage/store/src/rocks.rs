//! The RocksDB storage engine: one database with one write-ahead log (WAL) and eight column families.
//!
//! It meets the contract of [`crate::engine`] as follows:
//!
//! - *Recovery gives a prefix of the write order.* Recovery is point-in-time, so replay stops at the first
//!   torn or corrupt record. Families are flushed separately, without atomic flush. That is safe because with
//!   several families RocksDB syncs every closed WAL file before it installs a flushed table, and refuses to
//!   open if a table is ahead of the WAL. No write bypasses the WAL, and no files are ingested or
//!   range-deleted.
//! - *Synced writes.* The batch is written unsynced, and then the WAL, which already contains it, is synced.
//!   This keeps the sync out of RocksDB's write queue, so the apply thread can write while the raft thread
//!   waits for the disk.
//! - *Errors are fatal.* They are returned to the caller and never retried.

pub(crate) use purge::free_bytes;

use crate::{
    engine::{Batch, BatchOp, Cf, Engine, Read, Sync, Visit},
    error::{ENGINE, StorageError},
};
use bytes::Bytes;
use okno_settings::{ByteSize, section};
use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, Cache, ColumnFamily, ColumnFamilyDescriptor, DB,
    DBCompressionType, DBRecoveryMode, ErrorKind, LogLevel, Options, ReadOptions, SliceTransform, Snapshot,
    WriteBatch, WriteOptions, checkpoint::Checkpoint, properties,
};
use std::{
    fs::File,
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
};

mod metrics;
mod purge;
mod tables;
mod threads;

pub use tables::check_table;

const MIB: usize = 1024 * 1024;
/// Bloom filter bits per key. At about 1 % false positives, looking up a new entity or request rarely reads a
/// table.
const BLOOM_BITS: f64 = 10.0;
/// The length of the key prefix in the Bloom filters of `entity`, which is that of `case/<UUID>`. Loading a case is a
/// range scan, for which a filter of whole keys cannot skip a table.
const ENTITY_PREFIX_BYTES: usize = 41;
/// The number of level 0 tables that triggers a compaction. It is far below RocksDB's slowdown trigger of 20.
const L0_TABLES: i32 = 8;
/// The number of level 0 tables at which RocksDB stops all writes until a compaction ends. A saturated host reaches the
/// default of 36, and its nodes then exit as if their disks hung. This value is out of reach, because RocksDB lowers the
/// write rate with every table after the twentieth.
const L0_TABLES_STOP: i32 = 1_000;
/// Tables are written back to the device in steps of this size, so that finishing one does not delay a WAL
/// sync.
const BYTES_PER_SYNC: u64 = MIB as u64;
/// An option that disables RocksDB's extra rewrite of bottommost tables, which drops versions retained for
/// snapshots. Log and journal rows are written once, unless an erasure
/// redacts them, after which a purge drops the old ones. The option has no setter, and its value is
/// in seconds.
const NEVER_REWRITTEN: (&str, &str) = ("bottommost_file_compaction_delay", "4294967295");
/// The block cache size for preparing a snapshot, which reads little data.
const SNAPSHOT_CACHE_BYTES: usize = 4 * MIB;
/// The number and size of RocksDB's own info log files.
const INFO_LOGS: usize = 4;
const INFO_LOG_BYTES: usize = 8 * MIB;

section! {
    /// Memory and threads for the RocksDB database. The defaults are small enough to run three nodes on one
    /// small host.
    pub struct StorageSection {
        /// The size of the read cache for data blocks, indexes and filters, shared by all column families.
        block_cache: ByteSize = ByteSize::mib(128);
        /// The total size of the in-memory write buffers (memtables) of all column families.
        write_buffers: ByteSize = ByteSize::mib(128);
        /// The maximum number of concurrent flushes and compactions. 0 is treated as 1. Below 3, a purge takes the only
        /// thread of compactions.
        background_jobs: u16 = 3;
    }
}

/// The limits on a database's memory and disk use.
#[derive(Debug, Clone)]
pub struct RocksOptions {
    pub section: StorageSection,
    /// The maximum size of the write-ahead log. Beyond it, the family with the oldest unflushed data is
    /// flushed. It also bounds startup time.
    pub max_total_wal_bytes: u64,
    pub max_open_files: i32,
}

impl Default for RocksOptions {
    fn default() -> Self {
        Self {
            section: StorageSection::default(),
            max_total_wal_bytes: 256 * MIB as u64,
            max_open_files: 512,
        }
    }
}

/// Returns a family's memtable size. Families that take about a kilobyte per commit get more.
/// [`StorageSection::write_buffers`] limits the total.
fn write_buffer(cf: Cf) -> usize {
    match cf {
        Cf::Log | Cf::Journal | Cf::Entity => 32 * MIB,
        Cf::Row | Cf::Request => 16 * MIB,
        Cf::Outbox | Cf::Timer => 8 * MIB,
        Cf::Meta => 2 * MIB,
    }
}

fn family_options(cf: Cf, cache: &Cache) -> Options {
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(cache);
    table.set_cache_index_and_filter_blocks(true);
    table.set_pin_l0_filter_and_index_blocks_in_cache(true);
    // Partition the filters. A large table's filter takes megabytes, and once filters outgrow the cache each
    // read would load a whole one.
    table.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    table.set_partition_filters(true);
    table.set_pin_top_level_index_and_filter(true);
    table.set_block_size(16 * 1024);
    table.set_format_version(6);
    if matches!(cf, Cf::Entity | Cf::Request | Cf::Row | Cf::Outbox | Cf::Timer) {
        table.set_bloom_filter(BLOOM_BITS, false);
        table.set_whole_key_filtering(true);
    }
    let mut options = Options::default();
    options.set_block_based_table_factory(&table);
    if cf == Cf::Entity {
        options.set_prefix_extractor(SliceTransform::create_fixed_prefix(ENTITY_PREFIX_BYTES));
    }
    options.set_write_buffer_size(write_buffer(cf));
    // RocksDB slows writes down before it stops them only if there are more than three memtables.
    options.set_max_write_buffer_number(4);
    options.set_level_zero_stop_writes_trigger(L0_TABLES_STOP);
    options.set_level_compaction_dynamic_level_bytes(true);
    // Compressing a block costs less than writing it whole. The tables of log and journal are written in ascending order,
    // so with one compression on all levels they move down unchanged.
    options.set_compression_type(DBCompressionType::Lz4);
    if cf == Cf::Journal {
        // A flushed table with a redacted row spans the journal, and is merged with the whole base level.
        options.set_max_bytes_for_level_base(MIB as u64);
    }
    if !matches!(cf, Cf::Log | Cf::Journal) {
        // Bloom filters make extra level 0 tables cheap for point reads, and each compaction then merges twice as much.
        options.set_level_zero_file_num_compaction_trigger(L0_TABLES);
    }
    if matches!(cf, Cf::Outbox | Cf::Timer) {
        // These families are used like queues. Compact tables with many deletions early, or scans slow down
        // on tombstones.
        options.add_compact_on_deletion_collector_factory(4096, 2048, 0.3);
    }
    options
}

fn bytes(size: ByteSize) -> usize {
    usize::try_from(size.as_u64()).unwrap_or(usize::MAX)
}

fn database_options(options: &RocksOptions) -> Options {
    let mut db = Options::default();
    db.set_paranoid_checks(true);
    db.set_wal_recovery_mode(DBRecoveryMode::PointInTime);
    // Detect at startup a synced WAL file that is missing or truncated.
    db.set_track_and_verify_wals_in_manifest(true);
    db.set_max_total_wal_size(options.max_total_wal_bytes);
    db.set_db_write_buffer_size(bytes(options.section.write_buffers));
    db.set_max_background_jobs(options.section.background_jobs.max(1).into());
    db.set_max_subcompactions(1);
    db.set_max_open_files(options.max_open_files);
    // With that limit, RocksDB opens only 16 tables at the start. By default, it starts 15 threads per family for them.
    db.set_max_file_opening_threads(1);
    db.set_bytes_per_sync(BYTES_PER_SYNC);
    db.set_keep_log_file_num(INFO_LOGS);
    db.set_max_log_file_size(INFO_LOG_BYTES);
    // At lower levels RocksDB logs the keys at which a purge's compactions stop, and index keys hold names.
    db.set_log_level(LogLevel::Warn);
    db.set_max_manifest_file_size(purge::MANIFEST_BYTES);
    // The two writing threads rarely overlap. Without concurrent inserts a memtable remembers its last insert
    // position, which suits the ascending keys of log, journal and requests.
    db.set_allow_concurrent_memtable_write(false);
    // A waiting writer should sleep, because spinning takes the core that the other needs.
    db.set_enable_write_thread_adaptive_yield(false);
    db.set_skip_stats_update_on_db_open(true);
    db
}

/// The operating system's message for a disk failure. RocksDB reports corruption when it cannot read a file.
const DISK_FAILED: &str = "Input/output error";
/// The operating system's message for a missing file.
const FILE_GONE: &str = "No such file or directory";

/// Converts a RocksDB error. A failed checksum is corruption, which a restart cannot fix, so it quarantines
/// the node. Any other error ends the process.
fn engine_error(error: rocksdb::Error) -> StorageError {
    let corruption = error.kind() == ErrorKind::Corruption;
    let detail = error.into_string();
    if corruption && !detail.contains(DISK_FAILED) {
        return StorageError::Corrupt { what: ENGINE, detail };
    }
    StorageError::Engine(detail)
}

/// Converts an error from opening the database. A missing file or column family counts as corruption.
fn open_error(error: rocksdb::Error) -> StorageError {
    let gone = match error.kind() {
        ErrorKind::IOError => error.as_ref().contains(FILE_GONE),
        // "Column families not opened", "Column family not found", "does not exist (create_if_missing is false)".
        ErrorKind::InvalidArgument => true,
        _ => false,
    };
    match engine_error(error) {
        StorageError::Engine(detail) if gone => StorageError::Corrupt { what: ENGINE, detail },
        other => other,
    }
}

/// Returns the descriptors of all column families, plus the mandatory "default" family, which stays empty.
fn descriptors(cache: &Cache) -> impl Iterator<Item = ColumnFamilyDescriptor> {
    let families =
        Cf::ALL.into_iter().map(|cf| ColumnFamilyDescriptor::new(cf.name(), family_options(cf, cache)));
    families.chain([ColumnFamilyDescriptor::new("default", Options::default())])
}

/// The condition of the end of a closed database's write-ahead log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LogTail {
    Whole,
    /// The last good record is followed by an incomplete or corrupt one, from a power cut or later
    /// corruption. Holds RocksDB's message.
    Damaged(String),
}

struct Shared {
    db: DB,
    cache: Cache,
    unsynced: WriteOptions,
    path: PathBuf,
    writes: AtomicU64,
    syncs: AtomicU64,
    bytes: AtomicU64,
    /// This must be the last field, so that the database is closed before its directory is removed.
    cleanup: RemoveOnDrop,
}

/// A guard that removes the database directory on drop, if a path has been set.
#[derive(Default)]
struct RemoveOnDrop(OnceLock<PathBuf>);

impl Drop for RemoveOnDrop {
    fn drop(&mut self) {
        if let Some(path) = self.0.get()
            && let Err(error) = std::fs::remove_dir_all(path)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            // This is harmless, because the next start removes the directory.
            tracing::warn!(path = %path.display(), %error, "an old database is not removed");
        }
    }
}

impl Shared {
    /// Returns a column family's handle. It cannot fail, because `open` opens all families and none is ever
    /// dropped.
    fn family(&self, cf: Cf) -> &ColumnFamily {
        self.db.cf_handle(cf.name()).expect("every family is opened with the database")
    }
}

/// A RocksDB storage engine. Clones share the database, which is closed when the last clone and view are
/// dropped.
#[derive(Clone)]
pub struct RocksEngine(Arc<Shared>);

impl RocksEngine {
    /// Opens the database in `path`, creating it if there is none.
    pub fn open(path: impl AsRef<Path>, options: &RocksOptions) -> Result<Self, StorageError> {
        let path = path.as_ref();
        let io = |at: &Path| {
            let path = at.to_owned();
            move |source| StorageError::Io { path, source }
        };
        std::fs::create_dir_all(path).map_err(io(path))?;
        let parent = path.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or(Path::new("."));
        File::open(parent).and_then(|dir| dir.sync_all()).map_err(io(parent))?;
        let cache = Cache::new_lru_cache(bytes(options.section.block_cache));
        let mut database = database_options(options);
        // Create only in an empty directory. A database that lost column families with part of its MANIFEST
        // must not get empty replacements.
        let new = std::fs::read_dir(path).map_err(io(path))?.next().is_none();
        database.create_if_missing(new);
        database.create_missing_column_families(new);
        let db = DB::open_cf_descriptors(&database, path, descriptors(&cache)).map_err(open_error)?;
        for cf in [Cf::Log, Cf::Journal] {
            let family = db.cf_handle(cf.name()).expect("every family is opened with the database");
            db.set_options_cf(family, &[NEVER_REWRITTEN]).map_err(engine_error)?;
        }
        threads::lower_priorities();
        let engine = Self::of(db, cache, path);
        purge::fit_journal_tables(&engine.0, false)?;
        Ok(engine)
    }

    /// Opens an existing database read-only. The write-ahead log is replayed into memory, so not even
    /// recovery changes the files. Every write fails.
    pub fn open_read_only(path: impl AsRef<Path>, options: &RocksOptions) -> Result<Self, StorageError> {
        let path = path.as_ref();
        let cache = Cache::new_lru_cache(bytes(options.section.block_cache));
        let db = open_existing(path, &database_options(options), &cache).map_err(open_error)?;
        Ok(Self::of(db, cache, path))
    }

    /// Checks whether the write-ahead log ends cleanly, without changing anything. A normal open cannot tell,
    /// because point-in-time recovery treats the first corrupt record as the end.
    pub fn log_tail(path: impl AsRef<Path>, options: &RocksOptions) -> Result<LogTail, StorageError> {
        let mut strict = database_options(options);
        strict.set_wal_recovery_mode(DBRecoveryMode::AbsoluteConsistency);
        let cache = Cache::new_lru_cache(bytes(options.section.block_cache));
        match open_existing(path.as_ref(), &strict, &cache).map_err(open_error) {
            Ok(_) => Ok(LogTail::Whole),
            Err(StorageError::Corrupt { detail, .. }) => Ok(LogTail::Damaged(detail)),
            Err(error) => Err(error),
        }
    }

    fn of(db: DB, cache: Cache, path: &Path) -> Self {
        let mut unsynced = WriteOptions::default();
        unsynced.set_sync(false);
        Self(Arc::new(Shared {
            db,
            cache,
            unsynced,
            path: path.to_owned(),
            writes: AtomicU64::new(0),
            syncs: AtomicU64::new(0),
            bytes: AtomicU64::new(0),
            cleanup: RemoveOnDrop::default(),
        }))
    }

    pub fn path(&self) -> &Path {
        &self.0.path
    }

    /// Creates a durable checkpoint of the database in `into`, which must not exist. Its parent must exist on
    /// the same file system, because tables are hard-linked and initially take no space.
    ///
    /// Memtables are flushed and the write-ahead log is included, so the checkpoint is consistent at one
    /// applied index, which [`crate::state::StateView::position`] reads. It is an ordinary database:
    /// [`RocksEngine::open`] modifies its files, and [`RocksEngine::open_read_only`] does not. An interrupted
    /// checkpoint is left in `<into>.tmp`.
    pub fn checkpoint(&self, into: impl AsRef<Path>) -> Result<(), StorageError> {
        let into = into.as_ref();
        let io = |at: &Path| {
            let path = at.to_owned();
            move |source| StorageError::Io { path, source }
        };
        Checkpoint::new(&self.0.db).and_then(|copy| copy.create_checkpoint(into)).map_err(engine_error)?;
        // RocksDB syncs the files and the new directory, but not the directory's entry in its parent.
        let parent = into.parent().filter(|p| !p.as_os_str().is_empty()).unwrap_or(Path::new("."));
        File::open(parent).and_then(|dir| dir.sync_all()).map_err(io(parent))
    }

    /// Schedules the database directory for removal when the last user drops the database.
    pub(crate) fn remove_when_closed(&self) {
        // A second call would set the same path.
        let _ = self.0.cleanup.0.set(self.0.path.clone());
    }

    /// Turns a fresh [`RocksEngine::checkpoint`] into a snapshot for another member. It writes the batch that
    /// `strip` returns, drops the raft log and its tables, and flushes all memtables. Returns the other
    /// result of `strip` and the sorted names of the snapshot's files. All other files are removed.
    pub(crate) fn strip_checkpoint<T, E: From<StorageError>>(
        path: &Path,
        options: &RocksOptions,
        strip: impl FnOnce(&dyn Read) -> Result<(T, Batch), E>,
    ) -> Result<(T, Vec<String>), E> {
        let cache = Cache::new_lru_cache(SNAPSHOT_CACHE_BYTES);
        // A snapshot is read once and sent, so compacting it would only turn hard links into new files.
        let families = Cf::ALL.into_iter().map(|cf| {
            let mut family = family_options(cf, &cache);
            family.set_disable_auto_compactions(true);
            ColumnFamilyDescriptor::new(cf.name(), family)
        });
        let families = families.chain([ColumnFamilyDescriptor::new("default", Options::default())]);
        let db = DB::open_cf_descriptors(&database_options(options), path, families).map_err(open_error)?;
        let copy = Self::of(db, cache.clone(), path);
        let (result, batch) = strip(&copy)?;
        copy.write(batch, Sync::No)?;
        let mut db = Arc::into_inner(copy.0).expect("nobody else holds what was opened here").db;
        db.drop_cf(Cf::Log.name()).map_err(engine_error)?;
        db.create_cf(Cf::Log.name(), &family_options(Cf::Log, &cache)).map_err(engine_error)?;
        for cf in Cf::ALL {
            let family = db.cf_handle(cf.name()).expect("every family was opened or made");
            db.flush_cf(family).map_err(engine_error)?;
        }
        let tables = db.live_files().map_err(engine_error)?;
        drop(db);
        let io = |source| StorageError::Io { path: path.to_owned(), source };
        let current = std::fs::read_to_string(path.join("CURRENT")).map_err(io)?;
        let mut names: Vec<String> =
            tables.iter().map(|t| t.name.trim_start_matches('/').to_owned()).collect();
        names.extend([current.trim_end().to_owned(), "CURRENT".to_owned(), "IDENTITY".to_owned()]);
        for entry in std::fs::read_dir(path).map_err(io)? {
            let entry = entry.map_err(io)?;
            match entry.file_name().into_string() {
                // The write-ahead log is empty, but the manifest refers to it.
                Ok(name) if name.ends_with(".log") => names.push(name),
                Ok(name) if names.contains(&name) => {}
                _ => std::fs::remove_file(entry.path()).map_err(io)?,
            }
        }
        names.sort();
        names.dedup();
        Ok((result, names))
    }

    /// Flushes all memtables, so that the next start replays no log. Used in tests and before a planned stop.
    pub fn flush(&self) -> Result<(), StorageError> {
        Cf::ALL.into_iter().try_for_each(|cf| self.0.db.flush_cf(self.0.family(cf)).map_err(engine_error))
    }
}

fn open_existing(path: &Path, options: &Options, cache: &Cache) -> Result<DB, rocksdb::Error> {
    // `false` makes RocksDB read an existing write-ahead log rather than fail.
    DB::open_cf_descriptors_read_only(options, path, descriptors(cache), false)
}

/// Returns the options of a scan of `[from, to)`. Only a forward scan within one prefix may use the prefix filters; any
/// other would miss the keys of later prefixes.
fn bounded(cf: Cf, from: &[u8], to: &[u8], back: bool) -> ReadOptions {
    let prefix = from.get(..ENTITY_PREFIX_BYTES).filter(|_| cf == Cf::Entity && !back);
    let filtered = prefix.is_some_and(|prefix| to.starts_with(prefix));
    let mut options = ReadOptions::default();
    options.set_total_order_seek(!filtered);
    options.set_prefix_same_as_start(filtered);
    options.set_iterate_lower_bound(from);
    options.set_iterate_upper_bound(to);
    options
}

/// Visits all keys within an iterator's bounds, backwards if `back` is set.
fn walk<'a>(
    mut iterator: rocksdb::DBRawIterator<'a>,
    back: bool,
    visit: Visit<'_>,
) -> Result<(), StorageError> {
    if back {
        iterator.seek_to_last();
    } else {
        iterator.seek_to_first();
    }
    count_read();
    crate::read_faults::next_read()?;
    while let Some((key, value)) = iterator.item() {
        count_read();
        if visit(key, value).is_break() {
            return Ok(());
        }
        if back {
            iterator.prev();
        } else {
            iterator.next();
        }
    }
    iterator.status().map_err(engine_error)
}

/// The number of lookups, seeks and visited rows in this process. A shipped program does not count them.
#[cfg(feature = "mutants")]
pub static READS: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);

fn count_read() {
    #[cfg(feature = "mutants")]
    READS.fetch_add(1, Ordering::Relaxed);
}

impl Read for RocksEngine {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        count_read();
        crate::read_faults::next_read()?;
        let found = self.0.db.get_cf(self.0.family(cf), key).map_err(engine_error)?;
        Ok(found.map(Bytes::from))
    }
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        if from >= to {
            return Ok(());
        }
        walk(self.0.db.raw_iterator_cf_opt(self.0.family(cf), bounded(cf, from, to, false)), false, visit)
    }
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        if from >= to {
            return Ok(());
        }
        walk(self.0.db.raw_iterator_cf_opt(self.0.family(cf), bounded(cf, from, to, true)), true, visit)
    }
}

impl Engine for RocksEngine {
    fn bytes(&self, cf: Cf, from: &[u8], to: &[u8]) -> Result<u64, StorageError> {
        let range = [rocksdb::Range::new(from, to)];
        Ok(self.0.db.get_approximate_sizes_cf(self.0.family(cf), &range).into_iter().sum())
    }

    fn write(&self, batch: Batch, sync: Sync) -> Result<(), StorageError> {
        let families = Cf::ALL.map(|cf| self.0.family(cf));
        let mut out = WriteBatch::with_capacity_bytes(batch.bytes + 16 * batch.ops.len() + 64);
        for op in &batch.ops {
            match op {
                BatchOp::Put(cf, key, value) => out.put_cf(families[*cf as usize], key, value),
                BatchOp::Delete(cf, key) => out.delete_cf(families[*cf as usize], key),
                BatchOp::DeleteRange(cf, from, to) if from < to => {
                    out.delete_range_cf(families[*cf as usize], from, to);
                }
                BatchOp::DeleteRange(..) => {}
            }
        }
        self.0.bytes.fetch_add(out.size_in_bytes() as u64, Ordering::Relaxed);
        self.0.writes.fetch_add(1, Ordering::Relaxed);
        self.0.db.write_opt(out, &self.0.unsynced).map_err(engine_error)?;
        if sync == Sync::Yes {
            self.0.db.flush_wal(true).map_err(engine_error)?;
            self.0.syncs.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    fn view(&self) -> Arc<dyn Read> {
        Arc::new(RocksView::new(self.0.clone()))
    }

    fn purge(&self) -> Result<(), StorageError> {
        purge::run(self)
    }

    fn stats(&self) -> Vec<(&'static str, u64)> {
        let shared = &*self.0;
        let mut out = vec![
            ("rocksdb_writes", shared.writes.load(Ordering::Relaxed)),
            ("rocksdb_syncs", shared.syncs.load(Ordering::Relaxed)),
            ("rocksdb_written_bytes", shared.bytes.load(Ordering::Relaxed)),
            ("rocksdb_block_cache_bytes", shared.cache.get_usage() as u64),
        ];
        let whole = [
            ("rocksdb_write_stopped", properties::IS_WRITE_STOPPED),
            ("rocksdb_delayed_write_rate", properties::ACTUAL_DELAYED_WRITE_RATE),
            ("rocksdb_background_errors", properties::BACKGROUND_ERRORS),
        ];
        for (name, property) in whole {
            out.push((name, shared.db.property_int_value(property).ok().flatten().unwrap_or(0)));
        }
        let (mut tables, mut pending) = (0, 0);
        for cf in Cf::ALL {
            let family = shared.family(cf);
            let value =
                |property| shared.db.property_int_value_cf(family, property).ok().flatten().unwrap_or(0);
            tables += value(properties::CUR_SIZE_ALL_MEM_TABLES);
            pending += value(properties::ESTIMATE_PENDING_COMPACTION_BYTES);
            let l0 = shared.db.property_int_value_cf(family, properties::num_files_at_level(0));
            out.push((l0_name(cf), l0.ok().flatten().unwrap_or(0)));
        }
        out.push(("rocksdb_memtable_bytes", tables));
        out.push(("rocksdb_pending_compaction_bytes", pending));
        out
    }
}

fn l0_name(cf: Cf) -> &'static str {
    match cf {
        Cf::Log => "rocksdb_l0_files_log",
        Cf::Entity => "rocksdb_l0_files_entity",
        Cf::Row => "rocksdb_l0_files_row",
        Cf::Journal => "rocksdb_l0_files_journal",
        Cf::Outbox => "rocksdb_l0_files_outbox",
        Cf::Timer => "rocksdb_l0_files_timer",
        Cf::Request => "rocksdb_l0_files_request",
        Cf::Meta => "rocksdb_l0_files_meta",
    }
}

/// A RocksDB snapshot that keeps its database open.
///
/// Invariant: `snapshot` borrows from `shared.db`, which has a fixed address behind the `Arc`. Fields are
/// dropped in declaration order, so the snapshot is dropped first.
struct RocksView {
    snapshot: Snapshot<'static>,
    shared: Arc<Shared>,
}

impl RocksView {
    #[expect(
        unsafe_code,
        reason = "the binding's snapshot borrows the database; owning both needs one lifetime cast"
    )]
    fn new(shared: Arc<Shared>) -> Self {
        let snapshot: Snapshot<'_> = shared.db.snapshot();
        // SAFETY: by the invariant above, the database outlives the snapshot. The extended lifetime never
        // leaves this struct, because the field is private and never moved out.
        let snapshot = unsafe { std::mem::transmute::<Snapshot<'_>, Snapshot<'static>>(snapshot) };
        Self { snapshot, shared }
    }
}

impl Read for RocksView {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        count_read();
        crate::read_faults::next_read()?;
        let found = self.snapshot.get_cf(self.shared.family(cf), key).map_err(engine_error)?;
        Ok(found.map(Bytes::from))
    }
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        if from >= to {
            return Ok(());
        }
        walk(
            self.snapshot.raw_iterator_cf_opt(self.shared.family(cf), bounded(cf, from, to, false)),
            false,
            visit,
        )
    }
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        if from >= to {
            return Ok(());
        }
        walk(
            self.snapshot.raw_iterator_cf_opt(self.shared.family(cf), bounded(cf, from, to, true)),
            true,
            visit,
        )
    }
}
