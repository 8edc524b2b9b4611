//! The accounts of a node's cache: the local replicas of files that are also in the bucket.

use super::Id;
use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

/// The maximum number of cached files. Twice as many can be tracked while the excess is evicted.
const FILES_MAX: usize = 50_000;
/// A file is not evicted for this long after its last use, so that the reader who fetched it can open it.
const IN_USE: Duration = Duration::from_secs(2);

struct Entry {
    size: u64,
    used: Option<Instant>,
    fetched: bool,
}

#[derive(Default)]
pub struct Cache {
    entries: HashMap<Id, Entry>,
    bytes: u64,
    /// True if there may be replicas that are not tracked, so that the disk must be listed again.
    pub incomplete: bool,
}

impl Cache {
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Tracks a replica. `fetched` means that this process has just fetched it from the bucket.
    pub fn insert(&mut self, id: Id, size: u64, fetched: bool) {
        if self.entries.len() >= 2 * FILES_MAX && !self.entries.contains_key(&id) {
            self.incomplete = true;
            return;
        }
        let entry = self.entries.entry(id).or_insert_with(|| {
            self.bytes += size;
            Entry { size, used: None, fetched }
        });
        if fetched {
            entry.used = Some(Instant::now());
        }
    }

    pub fn remove(&mut self, id: &Id) {
        self.bytes -= self.entries.remove(id).map_or(0, |entry| entry.size);
    }

    pub fn touch(&mut self, id: &Id) {
        if let Some(entry) = self.entries.get_mut(id) {
            entry.used = Some(Instant::now());
        }
    }

    /// Returns true if the replica did not exist until this process fetched it from the bucket.
    pub fn was_fetched(&self, id: &Id) -> bool {
        self.entries.get(id).is_some_and(|entry| entry.fetched)
    }

    pub fn is_in_use(&self, id: &Id) -> bool {
        self.entries.get(id).and_then(|entry| entry.used).is_some_and(|used| used.elapsed() < IN_USE)
    }

    pub fn exceeds(&self, bytes_max: u64) -> bool {
        self.bytes > bytes_max || self.entries.len() > FILES_MAX
    }

    /// Returns all files in the order of eviction: those never read, and then the least recently read.
    pub fn eviction_order(&self) -> Vec<Id> {
        let mut all: Vec<_> = self.entries.iter().map(|(id, entry)| (entry.used, *id)).collect();
        all.sort_unstable();
        all.into_iter().map(|(_, id)| id).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unread_files_go_first_and_sizes_count_once() {
        let mut cache = Cache::default();
        cache.insert([1; 32], 10, true);
        cache.insert([2; 32], 20, false);
        cache.insert([3; 32], 30, false);
        cache.insert([2; 32], 20, true);
        assert_eq!((cache.bytes(), cache.exceeds(59), cache.exceeds(60)), (60, true, false));
        assert_eq!(cache.eviction_order(), [[3; 32], [1; 32], [2; 32]]);
        assert!(cache.was_fetched(&[1; 32]) && !cache.was_fetched(&[2; 32]) && !cache.is_in_use(&[3; 32]));
        cache.remove(&[2; 32]);
        cache.remove(&[2; 32]);
        assert_eq!(cache.bytes(), 40);
    }

    #[test]
    fn the_number_of_tracked_files_is_bounded() {
        let mut cache = Cache::default();
        for n in 0..=2 * FILES_MAX {
            let mut id = [0; 32];
            id[..8].copy_from_slice(&(n as u64).to_be_bytes());
            cache.insert(id, 1, false);
        }
        assert!(cache.incomplete && cache.exceeds(u64::MAX) && cache.bytes() == 2 * FILES_MAX as u64);
    }
}
