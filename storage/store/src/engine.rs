//! The storage engine abstraction: column families that share one write-ahead log.
//!
//! [`crate::rocks::RocksEngine`] implements it with RocksDB. [`crate::memory::MemoryEngine`] serves tests and
//! the simulator, and can lose any unsynced suffix of its log in a crash. The log, the state and apply are
//! written once, against this trait.
//!
//! Contract:
//! - A batch is atomic. Batches become visible, and are recovered, in the order of the `write` calls. After a
//!   crash the store holds a prefix of that order, which includes at least the last synced write.
//! - `write(batch, Sync::Yes)` returns once this batch and all earlier ones are on stable storage. An error
//!   is fatal: the caller must end the process and never retry, because the disk's contents are unknown after
//!   a failed fsync.
//! - Iteration is in byte order of keys.

use crate::error::StorageError;
use bytes::Bytes;
use std::{ops::ControlFlow, sync::Arc};

/// The column families. The `keys` module describes their contents.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Cf {
    Log = 0,
    Entity = 1,
    Row = 2,
    Journal = 3,
    Outbox = 4,
    Timer = 5,
    Request = 6,
    Meta = 7,
}

impl Cf {
    pub const ALL: [Self; 8] = [
        Self::Log,
        Self::Entity,
        Self::Row,
        Self::Journal,
        Self::Outbox,
        Self::Timer,
        Self::Request,
        Self::Meta,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Entity => "entity",
            Self::Row => "row",
            Self::Journal => "journal",
            Self::Outbox => "outbox",
            Self::Timer => "timer",
            Self::Request => "request",
            Self::Meta => "meta",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BatchOp {
    Put(Cf, Vec<u8>, Vec<u8>),
    Delete(Cf, Vec<u8>),
    /// Deletes keys in `[from, to)`.
    DeleteRange(Cf, Vec<u8>, Vec<u8>),
}

/// An ordered, atomic set of changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Batch {
    pub ops: Vec<BatchOp>,
    /// Sum of key and value lengths, bytes.
    pub bytes: usize,
}

impl Batch {
    pub fn put(&mut self, cf: Cf, key: Vec<u8>, value: Vec<u8>) {
        self.bytes += key.len() + value.len();
        self.ops.push(BatchOp::Put(cf, key, value));
    }
    pub fn delete(&mut self, cf: Cf, key: Vec<u8>) {
        self.bytes += key.len();
        self.ops.push(BatchOp::Delete(cf, key));
    }
    pub fn delete_range(&mut self, cf: Cf, from: Vec<u8>, to: Vec<u8>) {
        self.bytes += from.len() + to.len();
        self.ops.push(BatchOp::DeleteRange(cf, from, to));
    }
    pub fn is_empty(&self) -> bool {
        self.ops.is_empty()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sync {
    Yes,
    No,
}

/// A scan callback, which receives each key and value. Returning `Break` ends the scan.
pub type Visit<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> ControlFlow<()>;

/// Read access to a live store or to a point-in-time view of it.
pub trait Read: Send + std::marker::Sync {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError>;
    /// Visits keys in `[from, to)` in ascending order.
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError>;
    /// Visits keys in `[from, to)` in descending order.
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError>;
}

/// A key-value storage engine with atomic, ordered batches. The module documentation gives the full contract.
pub trait Engine: Read + 'static {
    fn write(&self, batch: Batch, sync: Sync) -> Result<(), StorageError>;
    /// Takes a consistent point-in-time view. It pins resources, so hold it briefly.
    fn view(&self) -> Arc<dyn Read>;
    /// Returns the engine's metrics as (name, value).
    fn stats(&self) -> Vec<(&'static str, u64)>;
    /// Returns the space that the keys in `[from, to)` take. It may be an estimate that lacks the latest writes.
    fn bytes(&self, cf: Cf, from: &[u8], to: &[u8]) -> Result<u64, StorageError> {
        let mut bytes = 0;
        self.scan(cf, from, to, &mut |key, value| {
            bytes += (key.len() + value.len()) as u64;
            std::ops::ControlFlow::Continue(())
        })?;
        Ok(bytes)
    }
    /// Removes from the engine's files every key and value that was deleted or replaced before the call. It may
    /// rewrite the whole store, so keep it off the raft and apply threads. An engine without files does nothing.
    fn purge(&self) -> Result<(), StorageError> {
        Ok(())
    }
}
