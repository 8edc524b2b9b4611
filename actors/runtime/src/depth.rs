//! Backlog limits for messages between entities. The courier counts applied messages, and cells check the
//! counts before sending. Messages not yet applied, whose number the shards bound, can therefore exceed the
//! limit.
//!
//! A request is counted twice: as waiting at its target, and as outstanding at its source until the response
//! is consumed. Sending a request thus reserves room for its response, and responses need no check.

use ahash::AHashMap;
use okno_storage::commit::{EntityKey, Message};
use parking_lot::Mutex;

/// The maximum number of requests waiting for one target. A queue handles about 5,000 per second, so only a
/// stuck target reaches this limit.
pub const REQUESTS_PER_TARGET_MAX: u32 = 1_024;
/// The maximum number of requests per source whose response has not been consumed.
pub const OUTSTANDING_PER_SOURCE_MAX: u32 = 1_024;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Depth {
    waiting: u32,
    outstanding: u32,
}

/// Message backlog counts per entity. The courier writes them and all cells read them. An entity without a
/// backlog has no entry.
#[derive(Debug, Default)]
pub struct Depths {
    by_entity: Mutex<AHashMap<EntityKey, Depth>>,
}

impl Depths {
    /// Returns true if `source` may send another request to `target`.
    pub fn has_room(&self, source: &EntityKey, target: &EntityKey) -> bool {
        let by_entity = self.by_entity.lock();
        by_entity.get(target).is_none_or(|depth| depth.waiting < REQUESTS_PER_TARGET_MAX)
            && by_entity.get(source).is_none_or(|depth| depth.outstanding < OUTSTANDING_PER_SOURCE_MAX)
    }

    /// Counts a message that has entered the outbox.
    pub fn add(&self, message: &Message) {
        let mut by_entity = self.by_entity.lock();
        if message.answers.is_some() {
            // A response takes over its request's slot, which is released when the request is consumed.
            by_entity.entry(message.key.target.clone()).or_default().outstanding += 1;
        } else {
            by_entity.entry(message.key.target.clone()).or_default().waiting += 1;
            by_entity.entry(message.key.source.clone()).or_default().outstanding += 1;
        }
    }

    /// Releases the counts of a message that has left the outbox.
    pub fn remove(&self, message: &Message) {
        let mut by_entity = self.by_entity.lock();
        let mut change = |key: &EntityKey, change: fn(&mut Depth)| {
            if let Some(depth) = by_entity.get_mut(key) {
                change(depth);
                if *depth == Depth::default() {
                    by_entity.remove(key);
                }
            }
        };
        if message.answers.is_some() {
            change(&message.key.target, |depth| depth.outstanding = depth.outstanding.saturating_sub(1));
        } else {
            change(&message.key.target, |depth| depth.waiting = depth.waiting.saturating_sub(1));
            change(&message.key.source, |depth| depth.outstanding = depth.outstanding.saturating_sub(1));
        }
    }

    pub fn clear(&self) {
        self.by_entity.lock().clear();
    }

    /// Returns the number of entities with a backlog, and the length of the longest backlog.
    pub fn metrics(&self) -> (usize, u32) {
        let by_entity = self.by_entity.lock();
        (by_entity.len(), by_entity.values().map(|depth| depth.waiting).max().unwrap_or(0))
    }
}
