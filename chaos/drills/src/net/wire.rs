//! Two network namespaces joined by a veth pair, with an office at the near end and everything else at the
//! far end.
//!
//! Invariants:
//! - The host's own network is not touched, so all wires use the same addresses and any number can coexist.
//! - This process reaches either end only through sockets created inside its namespace.
//! - Both namespaces are removed with the guard.

use crate::cleanup::{self, Guard};
use crate::net::proxy::Dial;
use crate::tools;
use std::fs::File;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::net::TcpSocket;

/// An unused MAC address. Frames sent to it are discarded by the receiver.
const NOBODY: &str = "02:00:00:00:00:ff";
/// The queueing delay limit of a rate-limited wire, as in a typical router.
const QUEUE_MS: u32 = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    Near,
    Far,
}

impl End {
    pub const fn address(self) -> Ipv4Addr {
        Ipv4Addr::new(10, 213, 78, self as u8 + 1)
    }

    fn hardware(self) -> String {
        format!("02:00:00:00:00:0{}", self as u8 + 1)
    }

    fn other(self) -> Self {
        if self == Self::Near { Self::Far } else { Self::Near }
    }
}

#[derive(Debug)]
pub struct Wire {
    names: [String; 2],
    _guard: Guard,
}

fn run(program: &str, line: &str) -> String {
    tools::run(program, line.split_whitespace())
}

impl Wire {
    /// Creates the namespaces and the wire. This needs root and iproute2.
    pub fn lay() -> Self {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let names = ["near", "far"].map(|end| format!("okno-{}-{number}-{end}", std::process::id()));
        let owned = names.clone();
        let guard = cleanup::register("network namespaces of a wire", move || {
            for name in owned {
                // Ignore the error if the namespace was not created yet.
                let _ = tools::try_run("ip", ["netns", "del", &name]);
            }
        });
        let [near, far] = &names;
        run("ip", &format!("netns add {near}"));
        run("ip", &format!("netns add {far}"));
        run("ip", &format!("-n {near} link add eth0 type veth peer name eth0 netns {far}"));
        let wire = Self { names, _guard: guard };
        for end in [End::Near, End::Far] {
            wire.ip(end, &format!("addr add {}/24 dev eth0", end.address()));
            wire.ip(end, "link set lo up");
            // Disable segmentation offload, or the rate limiter would pass 64 KiB at a time instead of
            // real-sized packets.
            wire.ip(end, &format!("link set eth0 address {} gso_max_segs 1 up", end.hardware()));
            wire.lose(end, false);
        }
        wire
    }

    fn ip(&self, end: End, line: &str) {
        run("ip", &format!("-n {} {line}", self.names[end as usize]));
    }

    /// Returns the command prefix that runs a process at the near end.
    pub fn prefix(&self) -> [&str; 4] {
        ["ip", "netns", "exec", &self.names[End::Near as usize]]
    }

    /// Sets whether all packets sent from an end are silently lost.
    pub fn lose(&self, from: End, lost: bool) {
        let to = from.other();
        let hardware = if lost { NOBODY.to_owned() } else { to.hardware() };
        self.ip(from, &format!("neigh replace {} lladdr {hardware} nud permanent dev eth0", to.address()));
    }

    /// Brings the near end's interface up or down. While it is down, there is no route.
    pub fn plug(&self, plugged: bool) {
        self.ip(End::Near, if plugged { "link set eth0 up" } else { "link set eth0 down" });
    }

    /// Limits the rate in both directions, including headers. 0 removes the limit.
    pub fn narrow(&self, kilobits_per_second: u32) {
        let queue = match kilobits_per_second {
            0 => "pfifo limit 1000".to_owned(),
            rate => format!("tbf rate {rate}kbit burst 4kb latency {QUEUE_MS}ms"),
        };
        for name in &self.names {
            run("tc", &format!("-n {name} qdisc replace dev eth0 root {queue}"));
        }
    }

    /// Returns a factory for sockets in an end's namespace, which can be used from any thread.
    pub fn sockets(&self, end: End) -> Dial {
        let path = format!("/var/run/netns/{}", self.names[end as usize]);
        let namespace = File::open(path).expect("the namespace is there as long as the wire");
        Arc::new(move || {
            // Use a temporary thread, because it never leaves the namespace.
            let made = std::thread::scope(|scope| {
                scope.spawn(|| enter(&namespace).and_then(|()| TcpSocket::new_v4())).join()
            });
            made.unwrap_or_else(|_| Err(std::io::Error::other("the thread that makes a socket panicked")))
        })
    }
}

/// Moves the calling thread into a network namespace.
#[allow(unsafe_code)]
fn enter(namespace: &File) -> std::io::Result<()> {
    // SAFETY: setns(2) accesses no memory of this process, and the descriptor is open while it is borrowed.
    if unsafe { libc::setns(namespace.as_raw_fd(), libc::CLONE_NEWNET) } == 0 {
        Ok(())
    } else {
        Err(std::io::Error::last_os_error())
    }
}
