//! One worker at a time for each file and each upload; the others wait in the order in which they came.

use parking_lot::Mutex;
use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};
use tokio::sync::{Mutex as Lock, OwnedMutexGuard};

pub type Turn = OwnedMutexGuard<()>;

/// Holds as many names as are worked on or waited for.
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
