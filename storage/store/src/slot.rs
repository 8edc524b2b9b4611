//! The engine a node runs on, exchangeable when a snapshot is installed.
//!
//! Log, state and readers hold the slot, not the database: after [`EngineSlot::exchange`] they reach the new one, while
//! views taken before, and scans under way, finish on the old one, which closes when the last of them is gone.
//!
//! Invariant: nobody writes while the slot is exchanged. The raft thread exchanges it while apply stands still, and only
//! these two threads write.

use crate::{
    engine::{Batch, Cf, Engine, Read, Sync, Visit},
    error::StorageError,
};
use bytes::Bytes;
use parking_lot::RwLock;
use std::sync::Arc;

/// Holds the current engine, which can be exchanged; clones share it.
#[derive(Clone)]
pub struct EngineSlot(Arc<RwLock<Arc<dyn Engine>>>);

impl EngineSlot {
    pub fn new(engine: Arc<dyn Engine>) -> Self {
        Self(Arc::new(RwLock::new(engine)))
    }

    /// The current engine. The lock is held only while the handle is cloned.
    pub fn now(&self) -> Arc<dyn Engine> {
        self.0.read().clone()
    }

    /// Puts another engine in its place; returns the one before. Log and state have to be reloaded
    /// ([`crate::log::LogStore::reload`], [`crate::state::StateStore::reload`]).
    pub fn exchange(&self, engine: Arc<dyn Engine>) -> Arc<dyn Engine> {
        std::mem::replace(&mut *self.0.write(), engine)
    }
}

impl Read for EngineSlot {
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

impl Engine for EngineSlot {
    fn write(&self, batch: Batch, sync: Sync) -> Result<(), StorageError> {
        self.now().write(batch, sync)
    }
    fn view(&self) -> Arc<dyn Read> {
        self.now().view()
    }
    fn stats(&self) -> Vec<(&'static str, u64)> {
        self.now().stats()
    }
}
