//! Keyed locks that let only one task at a time work on a file or an upload. Waiting tasks get the lock in
//! arrival order.

use parking_lot::Mutex;
use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};
use tokio::sync::{Mutex as Lock, OwnedMutexGuard};

pub type KeyGuard = OwnedMutexGuard<()>;

/// A table of locks by key. An entry is needed only while its lock is held or awaited, so the table stays
/// small.
#[derive(Default)]
pub struct KeyedLocks(Mutex<HashMap<[u8; 32], Weak<Lock<()>>>>);

impl KeyedLocks {
    pub async fn acquire(&self, key: &[u8; 32]) -> KeyGuard {
        let lock = {
            let mut all = self.0.lock();
            all.retain(|_, lock| lock.strong_count() > 0);
            let lock = all.get(key).and_then(Weak::upgrade).unwrap_or_default();
            all.insert(*key, Arc::downgrade(&lock));
            lock
        };
        lock.lock_owned().await
    }
}
