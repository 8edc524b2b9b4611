//! The store of an office's machine: the contract of [`okno_storage::engine`] on redb, over [`crate::sectors`].
//!
//! A batch is a transaction, and a view a read transaction. The families share one table: a key begins with its family.
//! A crash leaves the last durable transaction, which holds all before it.

use crate::{SealedError, StoreKey, place, sectors::Sectors};
use bytes::Bytes;
use okno_storage::{
    engine::{Batch, BatchOp, Cf, Engine, Read, Sync, Visit},
    error::{ENGINE, StorageError},
};
use parking_lot::Mutex;
use redb::{
    Database, Durability, ReadOnlyTable, ReadableDatabase, ReadableTable, StorageBackend, TableDefinition,
    backends::FileBackend,
};
use std::{
    fs::{File, OpenOptions},
    io,
    path::Path,
    sync::Arc,
};

/// The store's name in the data directory.
pub const STORE_NAME: &str = "store.sealed";

/// Pages that were read and pages that wait to be written, together.
const CACHE_BYTES: usize = 16 << 20;
/// A batch beyond either bound is synced unasked: redb uses the pages of the last durable state again only after the next.
const UNSYNCED_BATCHES_MAX: u64 = 1_024;
const UNSYNCED_BYTES_MAX: usize = 8 << 20;

type Raw = &'static [u8];
const TABLE: TableDefinition<'static, Raw, Raw> = TableDefinition::new("all");

#[derive(Default)]
struct Written {
    batches: u64,
    syncs: u64,
    unsynced_batches: u64,
    unsynced_bytes: usize,
}

/// An encrypted store in one file. Dropping it syncs and closes it; views that are left then fail.
pub struct SealedEngine {
    database: Database,
    /// Held through a write, so that the counts follow the order of the transactions.
    written: Mutex<Written>,
    /// Let go after the database is closed.
    lock: Option<File>,
}

impl SealedEngine {
    /// Opens the store, or makes it if the file is not there. It checks every page in use, after a crash or not, and
    /// so takes as long as reading them. Errors: [`SealedError::WrongKey`] and [`SealedError::InUse`], before anything
    /// is written; [`SealedError::Damaged`].
    pub fn open(path: &Path, key: &StoreKey) -> Result<Self, SealedError> {
        let lock = place::lock(path)?;
        let mut engine = match OpenOptions::new().read(true).write(true).open(path) {
            Ok(file) => Self::open_on(FileBackend::new(file), key)?,
            // Under another name until it is whole: redb refuses a file whose making was cut short.
            Err(why) if why.kind() == io::ErrorKind::NotFound => {
                let engine = Self::create_on(FileBackend::new(place::draft(path)?), key)?;
                place::publish(path)?;
                engine
            }
            Err(why) => return Err(SealedError::io(path)(why)),
        };
        engine.lock = Some(lock);
        Ok(engine)
    }

    /// Makes a store on an empty medium that nobody else uses, and syncs it.
    pub fn create_on(medium: impl StorageBackend, key: &StoreKey) -> Result<Self, SealedError> {
        let engine = Self::over(Sectors::create(medium, key)?)?;
        // Makes the table, which readers cannot.
        engine.commit(Batch::default(), Durability::Immediate).map_err(unopened)?;
        Ok(engine)
    }

    /// Opens what [`SealedEngine::create_on`] made.
    pub fn open_on(medium: impl StorageBackend, key: &StoreKey) -> Result<Self, SealedError> {
        Self::over(Sectors::open(medium, key)?)
    }

    fn over(sectors: impl StorageBackend) -> Result<Self, SealedError> {
        let database = Database::builder()
            .set_cache_size(CACHE_BYTES)
            .set_check_integrity_on_open(true)
            .create_with_backend(sectors)
            .map_err(unopened)?;
        Ok(Self { database, written: Mutex::default(), lock: None })
    }

    fn commit(&self, batch: Batch, durability: Durability) -> Result<(), redb::Error> {
        let mut transaction = self.database.begin_write()?;
        transaction.set_durability(durability)?;
        let mut table = transaction.open_table(TABLE)?;
        for op in batch.ops {
            match op {
                BatchOp::Put(cf, key, value) => drop(table.insert(&*whole(cf, &key), &*value)?),
                BatchOp::Delete(cf, key) => drop(table.remove(&*whole(cf, &key))?),
                BatchOp::DeleteRange(cf, from, to) if from < to => {
                    table.retain_in(&*whole(cf, &from)..&*whole(cf, &to), |_, _| false)?;
                }
                BatchOp::DeleteRange(..) => {}
            }
        }
        drop(table);
        Ok(transaction.commit()?)
    }

    fn now(&self) -> View {
        let table = || -> Result<_, redb::Error> { Ok(self.database.begin_read()?.open_table(TABLE)?) };
        View(table().map_err(|why| why.to_string()))
    }
}

fn whole(cf: Cf, key: &[u8]) -> Vec<u8> {
    [&[cf as u8], key].concat()
}

fn unopened(why: impl Into<redb::Error>) -> SealedError {
    match why.into() {
        redb::Error::Corrupted(why) => SealedError::Damaged { what: "the store".into(), why },
        other => SealedError::Store(other.to_string()),
    }
}

fn failed(why: impl Into<redb::Error>) -> StorageError {
    match why.into() {
        redb::Error::Corrupted(detail) => StorageError::Corrupt { what: ENGINE, detail },
        other => StorageError::Engine(other.to_string()),
    }
}

impl Read for SealedEngine {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.now().get(cf, key)
    }
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.now().scan(cf, from, to, visit)
    }
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.now().scan_back(cf, from, to, visit)
    }
}

impl Engine for SealedEngine {
    fn write(&self, batch: Batch, sync: Sync) -> Result<(), StorageError> {
        let mut written = self.written.lock();
        written.batches += 1;
        written.unsynced_batches += 1;
        written.unsynced_bytes += batch.bytes;
        let due =
            written.unsynced_batches > UNSYNCED_BATCHES_MAX || written.unsynced_bytes > UNSYNCED_BYTES_MAX;
        if sync == Sync::No && !due {
            return self.commit(batch, Durability::None).map_err(failed);
        }
        self.commit(batch, Durability::Immediate).map_err(failed)?;
        *written = Written { batches: written.batches, syncs: written.syncs + 1, ..Written::default() };
        Ok(())
    }

    fn view(&self) -> Arc<dyn Read> {
        Arc::new(self.now())
    }

    fn stats(&self) -> Vec<(&'static str, u64)> {
        let written = self.written.lock();
        vec![
            ("sealed_writes", written.batches),
            ("sealed_syncs", written.syncs),
            ("sealed_unsynced", written.unsynced_batches),
        ]
    }
}

/// The table keeps its transaction alive. Taking a view cannot fail by the contract, so its reads tell why it did.
struct View(Result<ReadOnlyTable<Raw, Raw>, String>);

impl View {
    fn table(&self) -> Result<&ReadOnlyTable<Raw, Raw>, StorageError> {
        self.0.as_ref().map_err(|why| StorageError::Engine(why.clone()))
    }

    fn walk(&self, cf: Cf, from: &[u8], to: &[u8], back: bool, visit: Visit<'_>) -> Result<(), StorageError> {
        if from >= to {
            return Ok(());
        }
        let mut range = self.table()?.range(&*whole(cf, from)..&*whole(cf, to)).map_err(failed)?;
        while let Some(found) = if back { range.next_back() } else { range.next() } {
            let (key, value) = found.map_err(failed)?;
            if visit(&key.value()[1..], value.value()).is_break() {
                break;
            }
        }
        Ok(())
    }
}

impl Read for View {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        let found = self.table()?.get(&*whole(cf, key)).map_err(failed)?;
        Ok(found.map(|value| Bytes::copy_from_slice(value.value())))
    }
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.walk(cf, from, to, false, visit)
    }
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.walk(cf, from, to, true, visit)
    }
}
