//! The disk watchdog. A hung disk blocks the raft thread, which stops its heartbeats but also prevents it
//! from reacting. This thread then fails all waiters and ends the process.

use super::{fatal::EXIT_IO, hub::Hub};
use crate::api::Unknown;
use std::{
    sync::{Arc, atomic::Ordering::Acquire},
    time::Duration,
};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// A longer gap between two checks means that the whole process was suspended.
const SUSPENDED_MS: u64 = 2_000;

pub fn run(hub: &Arc<Hub>) {
    let limit = u64::try_from(hub.settings.disk_hung.as_millis()).unwrap_or(u64::MAX);
    let (mut polled, mut awake_since) = (hub.now_ms(), 0);
    while !hub.stopped.load(Acquire) {
        std::thread::sleep(POLL_INTERVAL);
        let now = hub.now_ms();
        // The whole process was suspended (SIGSTOP, a paused VM), so restart the disk's timeout.
        if now.saturating_sub(polled) > SUSPENDED_MS {
            awake_since = now;
        }
        polled = now;
        let since = hub.disk_busy_since_ms.load(Acquire);
        if since != 0 && now.saturating_sub(since.max(awake_since)) > limit {
            hub.close_table(Unknown::DiskHung);
            hub.fatal.exit(EXIT_IO, "the disk does not answer: an append has not returned in time");
            return;
        }
    }
}
