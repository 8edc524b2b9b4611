//! Finds free ports on the loopback address.
//!
//! Ports that the OS assigns come from the ephemeral range, which outgoing connections also use. A node that
//! is killed and restarted could then find its port taken by a client. Ports are therefore chosen below that
//! range, and tested by binding them.

use anyhow::{Result, bail};
use rand::Rng;
use std::net::{Ipv4Addr, TcpListener};

/// The lowest port to use. Lower ports belong to well-known services that developers may run.
const LOWEST: u16 = 20_000;
/// The start of the ephemeral port range if the OS does not report it. This is the Linux default.
const EPHEMERAL_START: u16 = 32_768;
/// The maximum number of ports to try. With thousands to choose from, this many failures indicate another
/// problem.
const TRIES: usize = 1_000;

/// Returns `count` distinct ports that are free on 127.0.0.1 at the time of the call.
pub fn free_ports(count: usize) -> Result<Vec<u16>> {
    let end = ephemeral_start().max(LOWEST + 1_000);
    // Hold every listener until the end, so that no port is chosen twice.
    let mut held: Vec<(u16, TcpListener)> = Vec::with_capacity(count);
    for _ in 0..TRIES {
        if held.len() == count {
            break;
        }
        let port = rand::thread_rng().gen_range(LOWEST..end);
        if let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, port)) {
            held.push((port, listener));
        }
    }
    if held.len() < count {
        bail!("found only {} of {count} free ports between {LOWEST} and {end} on 127.0.0.1", held.len());
    }
    Ok(held.into_iter().map(|(port, _)| port).collect())
}

fn ephemeral_start() -> u16 {
    let text = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    text.split_whitespace().next().and_then(|first| first.parse().ok()).unwrap_or(EPHEMERAL_START)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_distinct_and_below_those_of_outgoing_connections() {
        let ports: std::collections::BTreeSet<u16> = free_ports(9).unwrap().into_iter().collect();
        assert_eq!(ports.len(), 9);
        assert!(ports.iter().all(|port| (LOWEST..ephemeral_start().max(LOWEST + 1_000)).contains(port)));
    }
}
