//! Apply's in-memory caches. They let it avoid most reads, which would double its CPU time.
//!
//! Each cache either answers exactly or reports a miss, which one read then resolves, so cache contents never
//! affect an outcome. A batch's changes enter the caches after it is written; until then the overlay in
//! `apply` holds them.

use crate::{
    commit::EntityKey,
    engine::{Cf, Read},
    error::StorageError,
    keys,
    rows::{self, Head},
    validate::{Validity, require},
};
use ahash::RandomState;
use lru::LruCache;
use std::{
    borrow::Borrow,
    collections::{BTreeMap, BTreeSet, HashSet},
    hash::Hash,
    ops::ControlFlow,
};

/// The capacity of the entity head cache, about 20 MiB. It covers every entity changed in a few minutes at
/// full load.
const HEADS_MAX: usize = 131_072;
/// The capacity of the outbox and timer key caches. Recently written rows are the likeliest to be consumed,
/// fired or cleared next.
const PRESENT_MAX: usize = 32_768;
/// The capacity of the quarantine cache. Each quarantine needs an operator, so more indicate a larger
/// problem, and reads are then acceptable.
const QUARANTINES_MAX: usize = 65_536;
/// The span of replicated time that the request filter covers. Retries arrive within minutes.
const REQUEST_WINDOW_MS: i64 = 10 * 60 * 1000;
/// The capacity of the request filter, at 8 bytes per fingerprint plus table overhead. On overflow its window
/// shrinks.
const REQUESTS_MAX: usize = 2 * 1024 * 1024;
/// The maximum number of rows read at startup to refill the request filter (about a second). Older requests
/// are read on demand.
const REQUESTS_LOADED_MAX: usize = 400_000;
const REQUEST_BUCKET_MS: i64 = 10_000;

/// A filter of recently executed requests, which lets deduplication skip the read for a new one.
///
/// It holds fingerprints of request keys, bucketed by the time in the request id. Invariant: it contains
/// every stored request created at or after `complete_from_ms`, so such a request that is absent was never
/// executed.
pub(crate) struct RequestFilter {
    buckets: BTreeMap<i64, HashSet<u64, RandomState>>,
    count: usize,
    complete_from_ms: i64,
    hasher: RandomState,
}

impl RequestFilter {
    /// Fills the filter from the store, as of replicated time `now_ms`.
    pub fn load(read: &dyn Read, now_ms: i64) -> Result<Self, StorageError> {
        // Fixed seeds keep runs reproducible. A false positive only costs a read.
        let hasher = RandomState::with_seeds(0x6f6b_6e6f, 0x7265_7175, 0x6573_7473, 0x6669_6c74);
        let from_ms = now_ms.saturating_sub(REQUEST_WINDOW_MS);
        let mut filter = Self { buckets: BTreeMap::new(), count: 0, complete_from_ms: from_ms, hasher };
        let mut loaded = 0;
        let mut stopped_at = None;
        read.scan_back(Cf::Request, &keys::request_from(from_ms), keys::END, &mut |key, _| {
            if loaded == REQUESTS_LOADED_MAX {
                stopped_at = Some(keys::request_time(key));
                return ControlFlow::Break(());
            }
            loaded += 1;
            filter.insert(key);
            ControlFlow::Continue(())
        })?;
        if let Some(ms) = stopped_at {
            filter.complete_from_ms = filter.complete_from_ms.max(ms + 1);
        }
        Ok(filter)
    }

    pub fn insert(&mut self, key: &[u8]) {
        let ms = keys::request_time(key);
        if ms < self.complete_from_ms {
            return;
        }
        let bucket = self.buckets.entry(ms.div_euclid(REQUEST_BUCKET_MS)).or_default();
        if bucket.insert(self.hasher.hash_one(key)) {
            self.count += 1;
        }
        while self.count > REQUESTS_MAX {
            self.drop_oldest();
        }
    }

    fn drop_oldest(&mut self) {
        if let Some((bucket, ids)) = self.buckets.pop_first() {
            self.count -= ids.len();
            self.complete_from_ms = self.complete_from_ms.max((bucket + 1) * REQUEST_BUCKET_MS);
        }
    }

    /// Drops the buckets that have left the window.
    pub fn expire(&mut self, now_ms: i64) {
        let from = now_ms.saturating_sub(REQUEST_WINDOW_MS).div_euclid(REQUEST_BUCKET_MS);
        while self.buckets.first_key_value().is_some_and(|(bucket, _)| *bucket < from) {
            self.drop_oldest();
        }
    }

    /// Returns false if the request was certainly never executed. If it returns true, read the store.
    pub fn may_hold(&self, key: &[u8]) -> bool {
        let ms = keys::request_time(key);
        ms < self.complete_from_ms
            || self
                .buckets
                .get(&ms.div_euclid(REQUEST_BUCKET_MS))
                .is_some_and(|ids| ids.contains(&self.hasher.hash_one(key)))
    }
}

/// A cache of the quarantined entities. It is `complete` unless it has overflowed.
pub(crate) struct Quarantines {
    set: BTreeSet<EntityKey>,
    complete: bool,
}

impl Quarantines {
    pub fn load(read: &dyn Read) -> Result<Self, StorageError> {
        let mut out = Self { set: BTreeSet::new(), complete: true };
        let mut failed = None;
        let (from, to) = keys::QUARANTINES;
        read.scan(Cf::Meta, from, to, &mut |key, _| match keys::parse_quarantine(key) {
            Ok(entity) => {
                out.put(entity);
                if out.complete { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            }
            Err(error) => {
                failed = Some(error);
                ControlFlow::Break(())
            }
        })?;
        failed.map_or(Ok(out), Err)
    }

    fn put(&mut self, entity: EntityKey) {
        self.set.insert(entity);
        if self.set.len() > QUARANTINES_MAX {
            self.complete = false;
            self.set.clear();
        }
    }

    pub fn set(&mut self, entity: EntityKey, quarantined: bool) {
        match (self.complete, quarantined) {
            (false, _) => {}
            (true, true) => self.put(entity),
            (true, false) => {
                self.set.remove(&entity);
            }
        }
    }

    pub fn holds(&self, read: &dyn Read, entity: &EntityKey) -> Result<bool, StorageError> {
        if self.complete {
            return Ok(self.set.contains(entity));
        }
        Ok(read.get(Cf::Meta, &keys::quarantine(entity))?.is_some())
    }
}

/// An LRU cache of at most `max` entries that allocates as it fills. [`LruCache::new`] allocates everything
/// up front, which is costly for a simulator that opens thousands of stores.
pub(crate) struct BoundedLru<K: Hash + Eq, V> {
    cache: LruCache<K, V>,
    max: usize,
}

impl<K: Hash + Eq, V> BoundedLru<K, V> {
    pub fn new(max: usize) -> Self {
        Self { cache: LruCache::unbounded(), max }
    }
    pub fn put(&mut self, key: K, value: V) {
        self.cache.put(key, value);
        if self.cache.len() > self.max {
            self.cache.pop_lru();
        }
    }
    pub fn get<Q: Hash + Eq + ?Sized>(&mut self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.cache.get(key)
    }
    pub fn contains<Q: Hash + Eq + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.cache.contains(key)
    }
    pub fn pop<Q: Hash + Eq + ?Sized>(&mut self, key: &Q)
    where
        K: Borrow<Q>,
    {
        self.cache.pop(key);
    }
}

/// A cache of the keys of rows known to exist.
pub(crate) struct KeyCache(BoundedLru<Vec<u8>, ()>);

impl KeyCache {
    pub fn new() -> Self {
        Self(BoundedLru::new(PRESENT_MAX))
    }
    pub fn set(&mut self, key: Vec<u8>, present: bool) {
        if present {
            self.0.put(key, ());
        } else {
            self.0.pop(&key);
        }
    }
    pub fn holds(&self, key: &[u8]) -> bool {
        self.0.contains(key)
    }
}

/// The caches that only the apply thread uses.
pub(crate) struct ApplyCaches {
    pub heads: BoundedLru<EntityKey, Head>,
    pub outbox: KeyCache,
    pub timers: KeyCache,
    pub quarantines: Quarantines,
}

impl ApplyCaches {
    pub fn load(read: &dyn Read) -> Result<Self, StorageError> {
        Ok(Self {
            heads: BoundedLru::new(HEADS_MAX),
            outbox: KeyCache::new(),
            timers: KeyCache::new(),
            quarantines: Quarantines::load(read)?,
        })
    }

    /// Compares the caches with the store. Of the heads, it takes those that were used last.
    pub fn validate(&self, read: &dyn Read) -> Validity {
        const HEADS: usize = 16;
        let unread = |error: StorageError| error.to_string();
        for (entity, cached) in self.heads.cache.iter().take(HEADS) {
            let stored = match read.get(Cf::Entity, &keys::root(entity)).map_err(unread)? {
                Some(row) => rows::parse_root(&row).map_err(unread)?.0,
                None => Head::default(),
            };
            require(stored == *cached, "a cached head is the stored one")?;
        }
        for (family, known) in [(Cf::Outbox, &self.outbox), (Cf::Timer, &self.timers)] {
            for (key, ()) in &known.0.cache {
                require(
                    read.get(family, key).map_err(unread)?.is_some(),
                    "a cached message or timer is stored",
                )?;
            }
        }
        let stored = Quarantines::load(read).map_err(unread)?;
        require(
            !self.quarantines.complete || self.quarantines.set == stored.set,
            "the cached quarantines are the stored ones",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        commit::RequestKey,
        engine::{Batch, Engine, Sync},
        memory::MemoryEngine,
    };
    use uuid::Uuid;

    fn key(ms: u64, n: u64) -> Vec<u8> {
        let id = Uuid::from_u128(u128::from(ms) << 80 | 7 << 76 | u128::from(n));
        keys::request(&RequestKey { id, principal: "workstation/1".into() })
    }

    #[test]
    fn the_request_filter_is_exact_only_within_its_window() {
        let engine = MemoryEngine::new();
        let now = 100_000_000;
        let mut batch = Batch::default();
        batch.put(Cf::Request, key(now - 1000, 1), vec![]);
        batch.put(Cf::Request, key(now - 20 * 60_000, 2), vec![]);
        engine.write(batch, Sync::No).expect("memory does not fail");
        let mut filter = RequestFilter::load(&engine, now as i64).expect("loads");
        assert!(filter.may_hold(&key(now - 1000, 1)));
        assert!(!filter.may_hold(&key(now - 1000, 3)), "absent in the window");
        assert!(filter.may_hold(&key(now - 20 * 60_000, 2)), "older than the window: read");
        assert!(filter.may_hold(&key(now - 20 * 60_000, 3)), "older than the window: read");
        filter.insert(&key(now + 5, 4));
        assert!(filter.may_hold(&key(now + 5, 4)));
        filter.expire(now as i64 + REQUEST_WINDOW_MS + 2 * REQUEST_BUCKET_MS);
        assert_eq!(filter.count, 0);
        assert!(filter.may_hold(&key(now - 1000, 3)), "left the window: read");
    }

    #[test]
    fn the_least_recently_used_goes_first() {
        let mut cache = BoundedLru::new(2);
        cache.put(1, 'a');
        cache.put(2, 'b');
        assert_eq!(cache.get(&1), Some(&'a'));
        cache.put(3, 'c');
        assert_eq!([1, 2, 3].map(|key| cache.contains(&key)), [true, false, true]);
        cache.pop(&1);
        assert!(!cache.contains(&1));
    }

    #[test]
    fn a_full_filter_shortens_its_window_instead_of_growing() {
        let mut filter = RequestFilter::load(&MemoryEngine::new(), 0).expect("loads");
        for n in 0..=REQUESTS_MAX as u64 {
            filter.insert(&key(n / 64, n));
        }
        assert!(filter.count <= REQUESTS_MAX);
        assert!(filter.may_hold(&key(0, u64::MAX >> 8)), "fell out of the window: read");
        assert!(!filter.may_hold(&key(REQUESTS_MAX as u64 / 64, u64::MAX >> 8)));
    }
}
