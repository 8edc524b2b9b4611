//! An engine wrapper whose database can be replaced when a snapshot is installed.
//!
//! The log, the state and readers hold the slot rather than the database. After [`EngineSlot::exchange`] they
//! use the new database, while existing views and scans finish on the old one, which closes when the last of
//! them ends.
//!
//! Invariant: nothing writes during an exchange. Only the raft and apply threads write, and the raft thread
//! performs the exchange while apply is paused.

use crate::{
    engine::{Batch, Cf, Engine, Read, Sync, Visit},
    error::StorageError,
};
use bytes::Bytes;
use parking_lot::RwLock;
use std::sync::Arc;

/// An engine that delegates to a replaceable inner engine. Clones share the slot.
#[derive(Clone)]
pub struct EngineSlot(Arc<RwLock<Arc<dyn Engine>>>);

impl EngineSlot {
    pub fn new(engine: Arc<dyn Engine>) -> Self {
        Self(Arc::new(RwLock::new(engine)))
    }

    /// Returns the current engine. The lock is held only to clone the handle.
    pub fn current(&self) -> Arc<dyn Engine> {
        self.0.read().clone()
    }

    /// Replaces the engine and returns the previous one. Reload the log and the state afterwards
    /// ([`crate::log::LogStore::reload`], [`crate::state::StateStore::reload`]).
    pub fn exchange(&self, engine: Arc<dyn Engine>) -> Arc<dyn Engine> {
        std::mem::replace(&mut *self.0.write(), engine)
    }
}

impl Read for EngineSlot {
    fn get(&self, cf: Cf, key: &[u8]) -> Result<Option<Bytes>, StorageError> {
        self.current().get(cf, key)
    }
    fn scan(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.current().scan(cf, from, to, visit)
    }
    fn scan_back(&self, cf: Cf, from: &[u8], to: &[u8], visit: Visit<'_>) -> Result<(), StorageError> {
        self.current().scan_back(cf, from, to, visit)
    }
}

impl Engine for EngineSlot {
    fn write(&self, batch: Batch, sync: Sync) -> Result<(), StorageError> {
        self.current().write(batch, sync)
    }
    fn view(&self) -> Arc<dyn Read> {
        self.current().view()
    }
    fn stats(&self) -> Vec<(&'static str, u64)> {
        self.current().stats()
    }
    fn bytes(&self, cf: Cf, from: &[u8], to: &[u8]) -> Result<u64, StorageError> {
        self.current().bytes(cf, from, to)
    }
    fn purge(&self) -> Result<(), StorageError> {
        self.current().purge()
    }
}
