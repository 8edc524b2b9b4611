//! An office server's store. It implements [`okno_storage::engine`] with redb, on top of the cipher in
//! [`crate::sectors`].
//!
//! A batch is a write transaction, and a view is a read transaction. All column families share one table,
//! with the family as a key prefix. A crash rolls back to the last durable transaction, which includes all
//! earlier ones.

use crate::{
    SealedError, StoreKey, file_ops,
    sectors::{self, Sectors},
};
use bytes::Bytes;
use okno_storage::{
    engine::{Batch, BatchOp, Cf, Engine, Read, Sync, Visit},
    error::{ENGINE, StorageError},
};
use parking_lot::{Mutex, RwLock};
use redb::{
    Database, Durability, ReadOnlyTable, ReadableDatabase, ReadableTable, StorageBackend, TableDefinition,
    backends::FileBackend,
};
use std::{
    fs::{File, OpenOptions},
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The store's file name in the data directory.
pub const STORE_NAME: &str = "store.sealed";

/// The size of redb's cache, for clean and dirty pages together.
const CACHE_BYTES: usize = 16 << 20;
/// A sync is forced beyond either limit, because redb can reuse the pages of the last durable state only
/// after the next sync.
const UNSYNCED_BATCHES_MAX: u64 = 1_024;
const UNSYNCED_BYTES_MAX: usize = 8 << 20;

type Raw = &'static [u8];
const TABLE: TableDefinition<'static, Raw, Raw> = TableDefinition::new("all");

#[derive(Default)]
struct WriteCounts {
    batches: u64,
    syncs: u64,
    unsynced_batches: u64,
    unsynced_bytes: usize,
}

/// An encrypted storage engine in a single file. Dropping it syncs and closes the file, after which remaining
/// views fail.
pub struct SealedEngine {
    store: RwLock<Store>,
    /// The stores that a purge replaced while views still used them.
    retired: Mutex<Vec<Store>>,
    /// The store's path and key, which a purge needs. `None` on any other medium.
    file: Option<(PathBuf, StoreKey)>,
    /// The write counters. The lock is held throughout a write, so that they follow transaction order.
    counts: Mutex<WriteCounts>,
    /// The file lock, which is released after the database is closed.
    lock: Option<File>,
}

/// An open database, with a token that each of its views holds.
struct Store {
    database: Database,
    views: Arc<()>,
}

impl SealedEngine {
    /// Opens the store, or creates it if the file does not exist. It always verifies every page in use, so it
    /// takes as long as reading them. Fails with [`SealedError::WrongKey`] or [`SealedError::InUse`] before
    /// anything is written, or with [`SealedError::Damaged`].
    pub fn open(path: &Path, key: &StoreKey) -> Result<Self, SealedError> {
        let lock = file_ops::lock(path)?;
        let mut engine = match OpenOptions::new().read(true).write(true).open(path) {
            Ok(file) => Self::open_on(FileBackend::new(file), key)?,
            // Create it under a temporary name, because redb rejects a file whose creation was interrupted.
            Err(why) if why.kind() == io::ErrorKind::NotFound => {
                let engine = Self::create_on(FileBackend::new(file_ops::create_temp(path)?), key)?;
                file_ops::publish(path)?;
                engine
            }
            Err(why) => return Err(SealedError::io(path)(why)),
        };
        engine.lock = Some(lock);
        engine.file = Some((path.to_owned(), StoreKey(key.0.clone())));
        Ok(engine)
    }

    /// Creates and syncs a store on an empty medium that nobody else uses.
    pub fn create_on(medium: impl StorageBackend, key: &StoreKey) -> Result<Self, SealedError> {
        let engine = Self::over(Sectors::create(medium, key)?)?;
        // Create the table now, because read transactions cannot.
        engine.commit(Batch::default(), Durability::Immediate).map_err(open_error)?;
        Ok(engine)
    }

    /// Opens a store created by [`SealedEngine::create_on`].
    pub fn open_on(medium: impl StorageBackend, key: &StoreKey) -> Result<Self, SealedError> {
        Self::over(Sectors::open(medium, key)?)
    }

    fn over(sectors: impl StorageBackend) -> Result<Self, SealedError> {
        let database = Database::builder()
            .set_cache_size(CACHE_BYTES)
            .set_check_integrity_on_open(true)
            .create_with_backend(sectors)
            .map_err(open_error)?;
        let store = RwLock::new(Store { database, views: Arc::default() });
        Ok(Self { store, retired: Mutex::default(), file: None, counts: Mutex::default(), lock: None })
    }

    fn commit(&self, batch: Batch, durability: Durability) -> Result<(), redb::Error> {
        let mut transaction = self.store.read().database.begin_write()?;
        transaction.set_durability(durability)?;
        let mut table = transaction.open_table(TABLE)?;
        for op in batch.ops {
            match op {
                BatchOp::Put(cf, key, value) => drop(table.insert(&*full_key(cf, &key), &*value)?),
                BatchOp::Delete(cf, key) => drop(table.remove(&*full_key(cf, &key))?),
                BatchOp::DeleteRange(cf, from, to) if from < to => {
                    table.retain_in(&*full_key(cf, &from)..&*full_key(cf, &to), |_, _| false)?;
                }
                BatchOp::DeleteRange(..) => {}
            }
        }
        drop(table);
        Ok(transaction.commit()?)
    }

    fn read_view(&self) -> View {
        let store = self.store.read();
        let table = || -> Result<_, redb::Error> { Ok(store.database.begin_read()?.open_table(TABLE)?) };
        View { table: table().map_err(|why| why.to_string()), _token: Arc::clone(&store.views) }
    }

    /// Copies every row into `other`, and syncs it.
    fn copy_to(&self, other: &Self) -> Result<(), redb::Error> {
        let from = self.store.read().database.begin_read()?.open_table(TABLE)?;
        let transaction = other.store.read().database.begin_write()?;
        let mut to = transaction.open_table(TABLE)?;
        for row in from.iter()? {
            let (key, value) = row?;
            to.insert(key.value(), value.value())?;
        }
        drop(to);
        Ok(transaction.commit()?)
    }

    fn close_retired(&self) {
        self.retired.lock().retain(|store| Arc::strong_count(&store.views) > 1);
    }
}

fn full_key(cf: Cf, key: &[u8]) -> Vec<u8> {
    [&[cf as u8], key].concat()
}

fn open_error(why: impl Into<redb::Error>) -> SealedError {
    match why.into() {
        redb::Error::Corrupted(why) => SealedError::Damaged { what: "the store".into(), why },
        other => SealedError::Store(other.to_string()),
    }
}

fn storage_error(why: impl Into<redb::Error>) -> StorageError {
    match why.into() {
        redb::Error::Corrupted(detail) => StorageError::Corrupt { what: ENGINE, detail },
        other => StorageError::Engine(other.to_string()),
    }
}

impl Read for SealedEngine {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.read_view().get(cf, key)
    }
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.read_view().scan(cf, from, to, visit)
    }
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.read_view().scan_back(cf, from, to, visit)
    }
}

impl Engine for SealedEngine {
    fn write(&self, batch: Batch, sync: Sync) -> Result<(), StorageError> {
        let mut counts = self.counts.lock();
        self.close_retired();
        counts.batches += 1;
        counts.unsynced_batches += 1;
        counts.unsynced_bytes += batch.bytes;
        let due =
            counts.unsynced_batches > UNSYNCED_BATCHES_MAX || counts.unsynced_bytes > UNSYNCED_BYTES_MAX;
        if sync == Sync::No && !due {
            return self.commit(batch, Durability::None).map_err(storage_error);
        }
        self.commit(batch, Durability::Immediate).map_err(storage_error)?;
        *counts = WriteCounts { batches: counts.batches, syncs: counts.syncs + 1, ..WriteCounts::default() };
        Ok(())
    }

    fn view(&self) -> Arc<dyn Read> {
        Arc::new(self.read_view())
    }

    /// redb leaves old rows in its free pages, so this replaces the file with a copy of the current rows.
    fn purge(&self) -> Result<(), StorageError> {
        let Some((path, key)) = &self.file else { return Ok(()) };
        let failed = |why: SealedError| StorageError::Engine(why.to_string());
        let _no_writes = self.counts.lock();
        let medium = FileBackend::new(file_ops::create_temp(path).map_err(failed)?);
        let copy = Self::create_on(medium, key).map_err(failed)?;
        self.copy_to(&copy).map_err(storage_error)?;
        file_ops::publish(path).map_err(failed)?;
        let old = std::mem::replace(&mut *self.store.write(), copy.store.into_inner());
        self.retired.lock().push(old);
        self.close_retired();
        Ok(())
    }

    fn stats(&self) -> Vec<(&'static str, u64)> {
        let counts = self.counts.lock();
        vec![
            ("sealed_writes", counts.batches),
            ("sealed_syncs", counts.syncs),
            ("sealed_unsynced", counts.unsynced_batches),
        ]
    }
}

/// A read transaction, kept alive by its table. The engine contract makes taking a view infallible, so a
/// failure is stored and returned by its reads.
struct View {
    table: Result<ReadOnlyTable<Raw, Raw>, String>,
    _token: Arc<()>,
}

impl View {
    fn table(&self) -> Result<&ReadOnlyTable<Raw, Raw>, StorageError> {
        self.table.as_ref().map_err(|why| StorageError::Engine(why.clone()))
    }

    fn scan_range(
        &self,
        cf: Cf,
        from: &[u8],
        to: &[u8],
        back: bool,
        visit: Visit<'_>,
    ) -> Result<(), StorageError> {
        if from >= to {
            return Ok(());
        }
        let mut range =
            self.table()?.range(&*full_key(cf, from)..&*full_key(cf, to)).map_err(storage_error)?;
        while let Some(found) = if back { range.next_back() } else { range.next() } {
            let (key, value) = found.map_err(storage_error)?;
            if visit(&key.value()[1..], value.value()).is_break() {
                break;
            }
        }
        Ok(())
    }
}

impl Read for View {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        let found = self.table()?.get(&*full_key(cf, key)).map_err(storage_error)?;
        Ok(found.map(|value| Bytes::copy_from_slice(value.value())))
    }
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.scan_range(cf, from, to, false, visit)
    }
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.scan_range(cf, from, to, true, visit)
    }
}

/// Returns a store's whole file after decryption, including its free pages, so that an erasure can be checked.
pub fn decrypt(path: &Path, key: &StoreKey) -> Result<Vec<u8>, SealedError> {
    let sectors = Sectors::open(FileBackend::new(File::open(path).map_err(SealedError::io(path))?), key)?;
    let mut bytes = vec![0; sectors.len().map_err(sectors::failed)? as usize];
    sectors.read(0, &mut bytes).map_err(sectors::failed)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_purge_leaves_no_deleted_row_in_the_decrypted_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let (path, key) = (folder.path().join(STORE_NAME), StoreKey::of([7; 32]));
        let holds = |text: &[u8]| {
            decrypt(&path, &key).expect("reads").windows(text.len()).any(|window| window == text)
        };
        let engine = SealedEngine::open(&path, &key).expect("creates");
        let write = |key: &[u8], value: Option<&[u8]>, sync| {
            let mut batch = Batch::default();
            match value {
                Some(value) => batch.put(Cf::Entity, key.to_vec(), value.to_vec()),
                None => batch.delete(Cf::Entity, key.to_vec()),
            }
            engine.write(batch, sync).expect("writes");
        };
        write(b"gone", Some(b"Erasable Example"), Sync::Yes);
        let earlier = engine.view();
        write(b"gone", None, Sync::Yes);
        write(b"kept", Some(b"Lasting Example"), Sync::No);
        assert!(holds(b"Erasable Example"), "the search finds a deleted row");

        engine.purge().expect("purges");
        assert!(!holds(b"Erasable Example") && holds(b"Lasting Example"));
        assert!(earlier.get(Cf::Entity, b"gone").expect("an earlier view still reads").is_some());
        drop(earlier);
        write(b"later", Some(b"written afterwards"), Sync::Yes);
        assert!(engine.retired.lock().is_empty());

        drop(engine);
        let engine = SealedEngine::open(&path, &key).expect("opens");
        let has = |key: &[u8]| engine.get(Cf::Entity, key).expect("reads").is_some();
        assert_eq!((has(b"gone"), has(b"kept"), has(b"later")), (false, true, true));
    }
}
