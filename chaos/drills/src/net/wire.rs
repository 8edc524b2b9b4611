//! Two network namespaces with one wire between them: an office at its near end, the world at its far end.
//!
//! Invariants: the machine's own network is not touched, so addresses are the same on every wire and any number can be there
//! at a time; this process reaches either end only by sockets that it makes inside; both go with the guard.

use crate::cleanup::{self, Guard};
use crate::net::proxy::Dial;
use crate::tools;
use std::fs::File;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::net::TcpSocket;

/// Frames for this hardware address are thrown away by whoever gets them.
const NOBODY: &str = "02:00:00:00:00:ff";
/// What the queue before a narrow wire holds, as in a plain router.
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
    /// Needs root and iproute2.
    pub fn lay() -> Self {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let names = ["near", "far"].map(|end| format!("okno-{}-{number}-{end}", std::process::id()));
        let owned = names.clone();
        let guard = cleanup::register("network namespaces of a wire", move || {
            for name in owned {
                // One that was not made yet cannot be removed.
                let _ = tools::attempt("ip", ["netns", "del", &name]);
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
            // Packets no larger than on a real line: a rate would otherwise let them through by the 64 KiB.
            wire.ip(end, &format!("link set eth0 address {} gso_max_segs 1 up", end.hardware()));
            wire.lose(end, false);
        }
        wire
    }

    fn ip(&self, end: End, line: &str) {
        run("ip", &format!("-n {} {line}", self.names[end as usize]));
    }

    /// What stands before the command line of a process at the near end.
    pub fn prefix(&self) -> [&str; 4] {
        ["ip", "netns", "exec", &self.names[End::Near as usize]]
    }

    /// Whether every packet that an end sends is lost, without anybody being told.
    pub fn lose(&self, from: End, lost: bool) {
        let to = from.other();
        let hardware = if lost { NOBODY.to_owned() } else { to.hardware() };
        self.ip(from, &format!("neigh replace {} lladdr {hardware} nud permanent dev eth0", to.address()));
    }

    /// Whether the near end's link is up. While it is not, there is no route.
    pub fn plug(&self, plugged: bool) {
        self.ip(End::Near, if plugged { "link set eth0 up" } else { "link set eth0 down" });
    }

    /// Holds both ways to a rate, headers included; 0: to none.
    pub fn narrow(&self, kilobits_per_second: u32) {
        let queue = match kilobits_per_second {
            0 => "pfifo limit 1000".to_owned(),
            rate => format!("tbf rate {rate}kbit burst 4kb latency {QUEUE_MS}ms"),
        };
        for name in &self.names {
            run("tc", &format!("-n {name} qdisc replace dev eth0 root {queue}"));
        }
    }

    /// Makes sockets that belong to an end, wherever they are used.
    pub fn sockets(&self, end: End) -> Dial {
        let path = format!("/var/run/netns/{}", self.names[end as usize]);
        let namespace = File::open(path).expect("the namespace is there as long as the wire");
        Arc::new(move || {
            // A thread of its own: it never comes back from there.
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
    // SAFETY: setns(2) touches no memory of ours, and the descriptor is open for as long as it is borrowed.
    if unsafe { libc::setns(namespace.as_raw_fd(), libc::CLONE_NEWNET) } == 0 {
        Ok(())
    } else {
        Err(std::io::Error::last_os_error())
    }
}
