//! The definition of a drill: its name, its faults, its prerequisites and its procedure.

use crate::bench::Bench;
use futures::future::LocalBoxFuture;
use serde::Serialize;
use std::path::{Path, PathBuf};

/// One drill. All drills are listed in [`crate::drills::ALL`].
#[derive(Clone, Copy)]
pub struct Drill {
    /// The kebab-case name used on the command line and in the report.
    pub name: &'static str,
    /// The numbers of the faults it injects, as listed in `docs/operator/drills.md`.
    pub faults: &'static [u32],
    pub needs: &'static [Need],
    /// A description of what is done to the cluster, in a sentence or two.
    pub scenario: &'static str,
    /// A description of the expected result.
    pub expected: &'static str,
    /// Starts a cluster ([`Bench::start`]), injects faults and waits for recovery. A panic fails the drill,
    /// and [`no_fault`] ends it without a result. The runner performs the final checks and builds the report.
    pub run: for<'a> fn(&'a mut Bench) -> LocalBoxFuture<'a, ()>,
}

/// The reason why a drill could not cause its fault. [`no_fault`] unwinds with it.
pub(crate) struct NoFault(pub String);

/// Ends a drill that cannot cause its fault, for example because the host refuses a command. Unlike a panic, this says
/// nothing against the product.
pub fn no_fault(why: impl Into<String>) -> ! {
    let why = why.into();
    // A test that uses the harness has no report, so it needs the reason here.
    eprintln!("the fault could not be caused: {why}");
    std::panic::resume_unwind(Box::new(NoFault(why)))
}

/// A prerequisite of a drill on the host, beyond the basic binaries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Need {
    Root,
    /// `ip netns` and `iptables`.
    NetworkNamespaces,
    /// `tc` with its token bucket filter.
    TrafficControl,
    /// `losetup`, `mkfs.ext4` and the ability to mount.
    LoopDevices,
    Strace,
    /// `/dev/fuse`.
    Fuse,
    /// A C compiler, to build a preloaded library.
    Compiler,
    /// `unshare` with time namespaces.
    TimeNamespaces,
    /// `okno-faulty`, the binary that contains the mutants (injected bugs).
    FaultyBinary,
    /// `oknoctl` beside `okno`.
    Oknoctl,
    /// Network UPS Tools: `upsd` and `dummy-ups`.
    Nut,
    /// `okno-signer`, `okno-state` and `okno-smev` beside `okno`, and the shipped modules.
    State,
    /// `okno-office` beside `okno`.
    Office,
}

impl Need {
    /// Returns a message for the operator if the prerequisite is missing.
    pub fn missing(self) -> Option<String> {
        let tools = |names: &[&str]| {
            let absent: Vec<&str> = names.iter().copied().filter(|name| !on_path(name)).collect();
            (!absent.is_empty()).then(|| format!("not installed: {}", absent.join(", ")))
        };
        match self {
            Self::Root => (!is_root()).then(|| "it must be run as root".to_owned()),
            Self::NetworkNamespaces => tools(&["ip", "iptables"]),
            Self::TrafficControl => tools(&["tc"]),
            Self::LoopDevices => {
                tools(&["losetup", "mkfs.ext4", "mount", "umount", "e2fsck"]).or_else(|| {
                    (!Path::new("/dev/loop-control").exists()).then(|| "no loop devices here".to_owned())
                })
            }
            Self::Strace => tools(&["strace"]),
            Self::Fuse => (!Path::new("/dev/fuse").exists()).then(|| "/dev/fuse is not here".to_owned()),
            Self::Compiler => tools(&["cc"]),
            Self::TimeNamespaces => tools(&["unshare"]).or_else(|| {
                (!Path::new("/proc/self/ns/time").exists())
                    .then(|| "this kernel has no time namespaces".to_owned())
            }),
            Self::FaultyBinary => binary_missing("okno-faulty"),
            Self::Oknoctl => binary_missing("oknoctl"),
            Self::Nut => crate::harness::ups::missing(),
            Self::State => crate::harness::rig::missing(),
            Self::Office => binary_missing(crate::harness::office::PROGRAM),
        }
    }
}

fn binary_missing(name: &str) -> Option<String> {
    let path = crate::harness::cluster::binary_path(name);
    (!path.is_file()).then(|| format!("{} is not there", path.display()))
}

fn is_root() -> bool {
    effective_user() == 0
}

#[allow(unsafe_code)]
fn effective_user() -> u32 {
    // SAFETY: geteuid(2) accesses no memory of this process and cannot fail.
    unsafe { libc::geteuid() }
}

/// Returns true if a program is on `PATH` or in `/usr/sbin` or `/sbin`.
fn on_path(name: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .chain(["/usr/sbin", "/sbin"].map(PathBuf::from))
        .any(|folder| folder.join(name).is_file())
}

impl Drill {
    /// Returns a message for each missing prerequisite.
    pub fn missing(&self) -> Vec<String> {
        self.needs.iter().filter_map(|need| need.missing()).collect()
    }

    pub fn needs_root(&self) -> bool {
        self.needs.contains(&Need::Root)
    }
}
