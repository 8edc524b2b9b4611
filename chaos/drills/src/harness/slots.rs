//! Divides the host among the clusters that run on it at the same time.
//!
//! The host has 24 slots, each with a lock file and its own ports, so that one cluster cannot take the port of
//! another cluster's stopped node. A test uses the slot that cargo-nextest gives it. Everything else, such as a
//! drill or a measurement, takes all slots, so that its timings are meaningful.
//!
//! `okno dev` chooses its own ports, from the range that a cluster without a slot uses too. That range has one more
//! lock, so a test of the demo can run beside the slots.

use std::{fs::File, ops::Range, path::PathBuf};

/// The number of slots. It equals `max-threads` of the test group in `.config/nextest.toml`.
const SLOTS: u16 = 24;
/// The ports of all slots. They begin above the last port that browsers refuse, which is 10,080.
const SLOT_PORTS: Range<u16> = 11_000..COMMON_PORTS.start;
/// The ports of a cluster without a slot: above well-known services and below the ephemeral range.
const COMMON_PORTS: Range<u16> = 20_000..32_768;
/// The number of the lock of [`COMMON_PORTS`].
const COMMON_LOCK: u16 = SLOTS;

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
    let Some(slot) = own_slot() else { return COMMON_PORTS };
    let width = (SLOT_PORTS.end - SLOT_PORTS.start) / SLOTS;
    let first = SLOT_PORTS.start + slot * width;
    first..first + width
}

/// Waits for this process's slot, or for all slots if it has none.
pub fn reserve() -> Reservation {
    own_slot().map_or_else(reserve_all, |slot| Reservation { _locks: vec![lock(slot)] })
}

/// Waits until no other cluster uses the ports from which `okno dev` chooses.
pub fn reserve_common_ports() -> Reservation {
    Reservation { _locks: vec![lock(COMMON_LOCK)] }
}

/// Waits until no other cluster runs on the host.
pub fn reserve_all() -> Reservation {
    Reservation { _locks: (0..=COMMON_LOCK).map(lock).collect() }
}

fn lock(slot: u16) -> File {
    // A test that keeps its temporary files in memory must still meet the locks of a drill.
    let folder = std::env::var_os("TEST_LOCKS").map_or_else(std::env::temp_dir, PathBuf::from);
    let path = folder.join(format!("okno-tests-{slot}.lock"));
    let file =
        File::options().create(true).truncate(false).write(true).open(&path).expect("the lock file opens");
    if file.try_lock().is_err() {
        eprintln!("waiting for another cluster on this machine to end ({})", path.display());
        file.lock().expect("the lock file locks");
    }
    file
}
