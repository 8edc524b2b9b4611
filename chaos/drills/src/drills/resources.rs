//! Drills in which a node runs out of file descriptors or memory.

use crate::bench::{Bench, Fault};
use crate::drill::{Drill, Need, no_fault};
use crate::drills::process::{NEXT_WRITE_WITHIN, REDUNDANT_WITHIN, SOME_WRITES};
use crate::harness::plan::Plan;
use crate::limits::{self, Resource};
use okno_checks::invariants::Invariant;
use std::time::{Duration, Instant};
use tokio::net::TcpStream;

/// How long the limit is applied. In that time the node must either exit or tolerate it.
const LIMITED_FOR: Duration = Duration::from_secs(8);

pub const OUT_OF_DESCRIPTORS: Drill = Drill {
    name: "out-of-descriptors",
    faults: &[41],
    needs: &[Need::Root],
    scenario: "The leader is left no file descriptor beyond those it has (prlimit), while new connections knock and its store \
               wants new files.",
    expected: "It bears it, or ends at once rather than half work; the cluster serves on; with its descriptors back, or \
               started again, it is whole.",
    run: |bench| Box::pin(out_of_descriptors(bench)),
};

async fn out_of_descriptors(bench: &mut Bench) {
    bench.injected("descriptor-refused", 0);
    bench.start(Plan::default()).await;
    let node = bench.cluster().leader().await;
    let process = bench.cluster().pid(node).expect("it runs");
    let has = limits::lowest_free_descriptor(process).expect("a process of ours");
    let before = limits::limit(process, Resource::Descriptors).expect("its limits are readable");
    let fault = bench.fault(format!("node {node}, the leader, has no descriptor left"));
    limits::set_limit(process, Resource::Descriptors, has)
        .unwrap_or_else(|why| no_fault(format!("the limit cannot be lowered: {why}")));
    bench.measure("descriptors_max", has as f64);
    let address = bench.cluster().entry(node).clients;
    // The kernel completes each connection, but the node has no descriptor to accept it.
    let mut connections = Vec::new();
    let mut refused = 0;
    while fault.began.elapsed() < LIMITED_FOR {
        if let Ok(stream) = TcpStream::connect(address).await {
            connections.push(stream);
        }
        if bench.cluster().has_ended(node) {
            break;
        }
        refused = count_in_log(bench, node, &["Too many open files", "os error 24"]);
        tokio::time::sleep(Duration::from_millis(50)).await;
        if refused > 0 && fault.began.elapsed() > LIMITED_FOR / 2 {
            break;
        }
    }
    let refused = refused.max(count_in_log(bench, node, &["Too many open files", "os error 24"]));
    bench.injected("descriptor-refused", refused);
    drop(connections);
    if !bench.cluster().has_ended(node) {
        limits::set_limit(process, Resource::Descriptors, before).expect("a limit can be put back");
    }
    recover(bench, node, fault).await;
}

pub const OUT_OF_MEMORY: Drill = Drill {
    name: "out-of-memory",
    faults: &[41],
    needs: &[],
    scenario: "The leader is left no address space beyond what it has (RLIMIT_AS), so that its next large allocation fails.",
    expected: "It bears it, or ends at once; the cluster serves on without it; started again, it is whole.",
    run: |bench| Box::pin(out_of_memory(bench)),
};

async fn out_of_memory(bench: &mut Bench) {
    bench.injected("memory-limit", 0);
    bench.start(Plan::default()).await;
    let node = bench.cluster().leader().await;
    let process = bench.cluster().pid(node).expect("it runs");
    let has = limits::address_space(process).expect("a process of ours");
    let before = limits::limit(process, Resource::AddressSpace).expect("its limits are readable");
    let fault = bench.fault(format!("node {node}, the leader, gets no more memory"));
    limits::set_limit(process, Resource::AddressSpace, has)
        .unwrap_or_else(|why| no_fault(format!("the limit cannot be lowered: {why}")));
    bench.measure("address_space_mib", (has >> 20) as f64);
    // New connections and the ongoing load both need more memory.
    let address = bench.cluster().entry(node).clients;
    let mut connections = Vec::new();
    while fault.began.elapsed() < LIMITED_FOR && !bench.cluster().has_ended(node) {
        if let Ok(stream) = TcpStream::connect(address).await {
            connections.push(stream);
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let refused = count_in_log(bench, node, &["memory allocation", "Cannot allocate memory", "os error 12"]);
    bench.measure("allocations_refused_in_the_log", refused as f64);
    // Whether an allocation fails depends on what the node has already reserved. The measurement above shows
    // it.
    bench.injected("memory-limit", 1);
    drop(connections);
    if !bench.cluster().has_ended(node) {
        limits::set_limit(process, Resource::AddressSpace, before).expect("a limit can be put back");
    }
    recover(bench, node, fault).await;
}

/// Returns the highest number of occurrences of any of `texts` in a node's log.
fn count_in_log(bench: &mut Bench, node: u64, texts: &[&str]) -> u64 {
    let log = bench.cluster().log(node);
    texts.iter().map(|text| log.matches(text).count() as u64).max().unwrap_or(0)
}

/// Checks that the service continues, and restarts the node if it exited.
async fn recover(bench: &mut Bench, node: u64, fault: Fault) {
    let ended = bench.cluster().ended(node, Duration::ZERO).await;
    bench.note(match &ended {
        Some(status) => format!("node {node} has ended: {status}"),
        None => format!("node {node} has borne it"),
    });
    bench.measure("ended_by_itself", f64::from(u8::from(ended.is_some())));
    // Exiting is acceptable, but not with a success status.
    let clean = ended.is_some_and(|status| status.success());
    bench.check(Invariant::StopsWhenWrong, !clean, format!("node {node}: {ended:?}"));
    bench.served_since(Instant::now(), NEXT_WRITE_WITHIN).await;
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
    if ended.is_some() {
        bench.cluster().start_node(node);
    }
    bench.fault_ended(fault);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
}
