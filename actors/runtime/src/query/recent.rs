//! A cache of decoded cases. Every commit of a case rewrites its root, so the root's log index tells whether a copy is current.

use super::{Read, Snapshot};
use crate::{
    load::{from_stored, unreadable},
    work::entity_key,
};
use lru::LruCache;
use okno_domain::{
    case::Case,
    entity::{Entity, EntityRef, Kind},
};
use okno_storage::error::StorageError;
use parking_lot::Mutex;
use std::{num::NonZeroUsize, sync::Arc};

/// The number of cases, and the stored size of the largest one. Together they bound the cache to about 16 MiB.
const CASES_MAX: NonZeroUsize = NonZeroUsize::new(1_024).expect("not zero");
const CASE_BYTES_MAX: usize = 16 << 10;

pub(super) struct RecentCases(Mutex<LruCache<String, (u64, Arc<Case>)>>);

impl Default for RecentCases {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(CASES_MAX)))
    }
}

impl RecentCases {
    /// Returns the same as [`Snapshot::entity`].
    pub fn case(&self, snapshot: &Snapshot, id: &str) -> Result<Option<Read<Case>>, StorageError> {
        let Ok(key) = entity_key(&EntityRef { kind: Kind::Case, id: id.to_owned() }) else { return Ok(None) };
        let (known, applied_index) = (self.0.lock().get(id).cloned(), snapshot.applied_index);
        if let Some((head_index, case)) = known {
            if snapshot.view.root(&key)?.is_some_and(|(index, _)| index == head_index) {
                return Ok(Some(Read { value: Case::clone(&case), head_index, applied_index }));
            }
            self.0.lock().pop(id);
        }
        let Some(stored) = snapshot.view.entity(&key)? else { return Ok(None) };
        let value = from_stored::<Case>(id, &stored).map_err(|error| unreadable(&key, &error))?.state;
        if value.tombstone().is_some() {
            return Ok(None);
        }
        if stored.parts.iter().map(|(_, part)| part.body.len()).sum::<usize>() <= CASE_BYTES_MAX {
            let copy = (stored.head_index, Arc::new(value.clone()));
            self.0.lock().put(id.to_owned(), copy);
        }
        Ok(Some(Read { value, head_index: stored.head_index, applied_index }))
    }
}
