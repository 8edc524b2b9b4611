//! The I/O shells around the pure cores: actix actors for shards and entities, and supervised tasks for the
//! courier and the timer scanner. No other module of the product imports actix. It is only passively
//! maintained, and replacing it should affect only this module.

pub mod courier;
mod entity;
mod inbox;
pub mod loaders;
mod shard;
pub mod supervise;
pub mod timers;

pub use inbox::{Inbox, Inboxes};
pub use shard::{Residency, ShardSinks, Shards, ShardsStart};

use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// The runtime's monotonic clock, in milliseconds since its start. The cores receive it as `now`.
#[derive(Debug, Clone, Copy)]
pub struct Clock(Instant);

impl Clock {
    pub fn start() -> Self {
        Self(Instant::now())
    }

    pub fn now_ms(self) -> u64 {
        u64::try_from(self.0.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Converts an `Instant` to this clock. An instant before the clock's start gives 0.
    pub fn at_ms(self, moment: Instant) -> u64 {
        u64::try_from(moment.saturating_duration_since(self.0).as_millis()).unwrap_or(u64::MAX)
    }
}

/// Waits for a core's next event, or returns `tick` at the time `wake`. Returns `None` if the queue is
/// closed.
async fn next_event<E>(
    queue: &mut mpsc::UnboundedReceiver<E>,
    wake: Option<u64>,
    now: u64,
    tick: E,
) -> Option<E> {
    let idle = async {
        match wake.map(|at| Duration::from_millis(at.saturating_sub(now))) {
            Some(pause) => tokio::time::sleep(pause).await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        biased;
        event = queue.recv() => event,
        () = idle => Some(tick),
    }
}
