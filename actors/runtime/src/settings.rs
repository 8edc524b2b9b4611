//! The section `[actors]` of a node's settings.

use crate::timers::MARKER_EVERY_MS;
use okno_settings::{at_least, at_most, section};
use std::time::Duration;

section! {
    /// Threads and memory limits for the actors that process commands on the leader.
    pub struct ActorsSection {
        /// The number of shards. Entities (cases, queues and so on) are distributed among shards by hash, and
        /// each shard is one actor. 0 means one shard per thread.
        shards: u16 = 0, at_most(256);
        /// The number of threads that run the shards. 0 means a quarter of the CPU cores, at least 1 and at
        /// most 8.
        threads: usize = 0, at_most(64);
        /// An entity that receives no commands for this long is evicted from memory.
        idle_timeout: Duration = Duration::from_secs(600);
        /// The maximum number of entities in memory across all shards, at about 3 KB each. The least recently
        /// used are evicted first.
        resident_max: usize = 200_000, at_least(1);
        /// How often all members compute and compare a digest of all their data, measured in replicated
        /// (cluster) time.
        marker_every: Duration = Duration::from_millis(MARKER_EVERY_MS.unsigned_abs()),
            at_least(Duration::from_secs(60)).because("every member reads all its rows at each");
    }
}

impl ActorsSection {
    /// Returns the number of actor threads, resolving 0 to the default.
    pub(crate) fn thread_count(&self) -> usize {
        if self.threads > 0 {
            return self.threads;
        }
        // Deciding is a small part of a commit's cost. The other cores are left for raft, apply and TLS.
        let cores = std::thread::available_parallelism().map_or(2, std::num::NonZero::get);
        (cores / 4).clamp(1, 8)
    }

    /// Returns the number of shards, resolving 0 to one per thread.
    pub(crate) fn shard_count(&self) -> u16 {
        if self.shards > 0 { self.shards } else { u16::try_from(self.thread_count()).unwrap_or(u16::MAX) }
    }

    pub(crate) fn idle_ms(&self) -> u64 {
        u64::try_from(self.idle_timeout.as_millis()).unwrap_or(u64::MAX)
    }

    pub(crate) fn marker_every_ms(&self) -> i64 {
        i64::try_from(self.marker_every.as_millis()).unwrap_or(i64::MAX)
    }
}
