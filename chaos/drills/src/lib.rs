//! Drills inject faults into real `okno` processes and report the effect on the service (R-O2).
//!
//! Each [`Drill`] (all are listed in [`drills`]) runs on a [`mod@bench`]: a cluster from the [`harness`]
//! under a recorded [`load`]. The [`runner`] runs drills one at a time, performs the final checks
//! ([`finish`]) and builds the reports. [`live`] has the guarded drills for an existing cluster. Both kinds check
//! the standing [`promises`]. Every change to the host is undone through [`cleanup`].

pub mod bench;
pub mod cleanup;
pub mod clock;
pub mod disk;
pub mod drill;
pub mod drills;
pub mod fate;
pub mod finish;
pub mod harness;
pub mod limits;
pub mod live;
pub mod load;
pub mod net;
pub mod programs;
pub mod promises;
pub mod runner;
pub mod tools;
pub mod trace;
pub mod watch;

pub use drill::{Drill, Need};
pub use runner::{Progress, run};

use std::path::PathBuf;
use std::time::Duration;

/// The default length of a power outage in drills, overridden by `--wait`. The product promises to recover
/// from such an outage unattended.
pub const WAIT: Duration = Duration::from_secs(15 * 60);

/// Options for a run of drills.
#[derive(Debug, Clone)]
pub struct Options {
    /// The seed that chooses nodes and timings. It does not control the interleaving of real processes.
    pub seed: u64,
    /// The length of a power outage, in drills that have one.
    pub wait: Duration,
    /// The directory of `okno`, `oknoctl` and `okno-faulty`, if they are not next to this program.
    pub bin_dir: Option<PathBuf>,
    /// A binary to run instead of `okno`.
    pub binary: Option<PathBuf>,
    /// The mutant (injected bug) to enable in that binary. A drill that covers it must fail.
    pub mutant: Option<String>,
}

impl Default for Options {
    fn default() -> Self {
        Self { seed: 1, wait: WAIT, bin_dir: None, binary: None, mutant: None }
    }
}

/// Returns all drills.
pub fn list() -> &'static [Drill] {
    drills::ALL
}

/// Returns the drills with these names, or every drill if one name is `all`. Fails with the first unknown
/// name.
pub fn select(names: &[String]) -> Result<Vec<&'static Drill>, String> {
    if names.iter().any(|name| name == "all") {
        return Ok(drills::ALL.iter().collect());
    }
    names.iter().map(|name| drills::find(name).ok_or_else(|| name.clone())).collect()
}
