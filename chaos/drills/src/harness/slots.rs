//! Divides the host among the clusters that run on it at the same time.
//!
//! The host has 24 slots, each with a lock file and its own ports, so that one cluster cannot take the port of
//! another cluster's stopped node. A test uses the slot that cargo-nextest gives it. Everything else, such as a
//! drill or a measurement, takes all slots, so that its timings are meaningful.

use std::{fs::File, ops::Range};

/// The number of slots. It equals `max-threads` of the test group in `.config/nextest.toml`.
const SLOTS: u16 = 24;
/// The ports of all slots: above well-known services and below the ephemeral range.
const PORTS: Range<u16> = 20_000..32_768;

/// Holds slots until it is dropped.
#[derive(Debug)]
pub struct Reservation {
    _locks: Vec<File>,
}

fn own_slot() -> Option<u16> {
    std::env::var("NEXTEST_TEST_GROUP_SLOT").ok()?.parse().ok().filter(|slot| *slot < SLOTS)
}

/// Returns the ports that this process's cluster may use.
pub fn ports() -> Range<u16> {
    let width = (PORTS.end - PORTS.start) / SLOTS;
    own_slot().map_or(PORTS, |slot| PORTS.start + slot * width..PORTS.start + (slot + 1) * width)
}

/// Waits for this process's slot, or for all slots if it has none.
pub fn reserve() -> Reservation {
    own_slot().map_or_else(reserve_all, |slot| Reservation { _locks: vec![lock(slot)] })
}

/// Waits until no other cluster runs on the host.
pub fn reserve_all() -> Reservation {
    Reservation { _locks: (0..SLOTS).map(lock).collect() }
}

fn lock(slot: u16) -> File {
    let path = std::env::temp_dir().join(format!("okno-tests-{slot}.lock"));
    let file =
        File::options().create(true).truncate(false).write(true).open(&path).expect("the lock file opens");
    if file.try_lock().is_err() {
        eprintln!("waiting for another cluster on this machine to end ({})", path.display());
        file.lock().expect("the lock file locks");
    }
    file
}
