//! Keyed locks that let only one task at a time work on a file or an upload. Waiting tasks get the lock in
//! arrival order.

use parking_lot::Mutex;
use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};
use tokio::sync::{Mutex as Lock, OwnedMutexGuard};

pub type Turn = OwnedMutexGuard<()>;

/// A table of locks by key. An entry is needed only while its lock is held or awaited, so the table stays
/// small.
#[derive(Default)]
pub struct Turns(Mutex<HashMap<[u8; 32], Weak<Lock<()>>>>);

impl Turns {
    pub async fn take(&self, name: &[u8; 32]) -> Turn {
        let lock = {
            let mut all = self.0.lock();
            all.retain(|_, lock| lock.strong_count() > 0);
            let lock = all.get(name).and_then(Weak::upgrade).unwrap_or_default();
            all.insert(*name, Arc::downgrade(&lock));
            lock
        };
        lock.lock_owned().await
    }
}
