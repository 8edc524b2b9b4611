//! Drills with network partitions: an isolated node, a one-way cut, a cut pair, and cuts in changing order.
//!
//! Clients can always reach every node, so the responses of a partitioned node are checked too.

use crate::bench::{Bench, Fault as Marked};
use crate::drill::{Drill, Need};
use crate::harness::eventually;
use crate::harness::plan::{Launch, Plan};
use crate::net::fault::{self, Fault, Rule};
use crate::net::lab::{self, Lab};
use okno_checks::invariants::Invariant;
use okno_client::v1 as proto;
use rand::Rng;
use rand::seq::SliceRandom;
use std::time::{Duration, Instant};

/// The timeout for the next write after a leader is cut off or a cut ends. The product's target is 3 s, but a
/// two-core host running three nodes and their load gets more, and the report shows the actual time. TCP
/// itself may back off for seconds after a cut.
pub(super) const NEXT_WRITE_WITHIN: Duration = Duration::from_secs(15);
pub(super) const REDUNDANT_WITHIN: Duration = Duration::from_secs(30);
/// How long a cut lasts: several times the longest election timeout (1 s), so that any effect on leadership
/// has shown.
const CUT_FOR: Duration = Duration::from_secs(5);
/// How long the archive's writer is cut off: longer than the archive may lag.
const ARCHIVER_CUT_FOR: Duration = Duration::from_secs(15);
/// The timeout for an isolated leader to step down. It notices the lost quorum within two election timeouts.
const STEPS_DOWN_WITHIN: Duration = Duration::from_secs(10);
/// The number of writes that shows sustained service, not just an occasional success.
const GOES_ON_WRITES: u64 = 100;

pub(super) const NEEDS: &[Need] = &[Need::Root, Need::NetworkNamespaces];

pub const LEADER_ISOLATED: Drill = Drill {
    name: "leader-isolated",
    faults: &[20],
    needs: NEEDS,
    scenario: "Everything between the leader and the other nodes is dropped, in both directions; its clients still \
               reach it. Healed after the service has gone on elsewhere.",
    expected: "The others elect a leader within seconds; the old one steps down and acknowledges nothing meanwhile; \
               healed, it follows.",
    run: |bench| Box::pin(leader_isolated(bench)),
};

pub const FOLLOWER_ISOLATED: Drill = Drill {
    name: "follower-isolated",
    faults: &[20],
    needs: NEEDS,
    scenario: "Everything between the follower that writes the archive and the other nodes is dropped, in both \
               directions, for 15 s.",
    expected: "The service goes on without a new term, also when the follower comes back. Another node archives.",
    run: |bench| Box::pin(follower_isolated(bench)),
};

pub const ONE_WAY_CUT: Drill = Drill {
    name: "one-way-cut",
    faults: &[21],
    needs: NEEDS,
    scenario: "A follower does not hear the leader but can speak to it; then the other way round. 5 s each.",
    expected: "The service goes on and the term stays as it was.",
    run: |bench| Box::pin(one_way_cut(bench)),
};

pub const PARTIAL_CUT: Drill = Drill {
    name: "partial-cut",
    faults: &[22],
    needs: NEEDS,
    scenario: "The leader and one follower do not hear each other; both hear the third node. 5 s.",
    expected: "The service goes on, at most one leader a term; the follower catches up when the cut has ended.",
    run: |bench| Box::pin(partial_cut(bench)),
};

pub const SWIZZLE: Drill = Drill {
    name: "swizzle",
    faults: &[26],
    needs: NEEDS,
    scenario: "Nodes are cut off one after the other in random order at random distances until nobody hears anybody, \
               and healed in another order; three times.",
    expected: "Nothing acknowledged is lost whatever the order, and the service goes on once the last cut has ended.",
    run: |bench| Box::pin(swizzle(bench)),
};

/// Starts three nodes under load, each in its own network namespace.
pub(super) async fn start(bench: &mut Bench) -> Vec<u64> {
    let mut plan = Plan::default();
    let nodes: Vec<u64> = plan.ids().collect();
    bench.retain(Lab::new(&nodes));
    for node in &nodes {
        plan = plan.host(*node, lab::address(*node).into()).launch(*node, Launch::by(Lab::prefix(*node)));
    }
    bench.start(plan).await;
    nodes
}

/// Returns the leader and its term, as confirmed by the leader itself.
pub(super) async fn confirmed_leader(bench: &mut Bench) -> (u64, u64) {
    let cluster = bench.cluster();
    eventually("a leader that says so", NEXT_WRITE_WITHIN, async || {
        let leader = cluster.leader().await;
        let status = cluster.status(leader).await.map_err(|error| error.to_string())?;
        if status.role() == proto::MemberRole::Leader {
            Ok((leader, status.term))
        } else {
            Err(format!("node {leader} is {:?}", status.role()))
        }
    })
    .await
}

/// Ends a fault by removing its firewall rules. The packets that they matched are counted as injected, and
/// must not be zero.
pub(super) fn heal(bench: &mut Bench, fault: Marked, kind: &str, rules: Vec<Rule>) -> Instant {
    let caught = fault::heal(rules);
    bench.injected(kind, caught);
    bench.fault_ended(fault);
    Instant::now()
}

async fn leader_isolated(bench: &mut Bench) {
    let nodes = start(bench).await;
    let (leader, term) = confirmed_leader(bench).await;
    let fault = bench.fault(format!("node {leader}, the leader, is cut off from the others"));
    let rules = fault::around(leader, &nodes, Fault::Drop);
    let cut = Instant::now();
    let next = bench.served_since(cut, NEXT_WRITE_WITHIN).await;
    bench.measure("next_write_ms", next.as_secs_f64() * 1000.0);
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    let (successor, later) = confirmed_leader(bench).await;
    assert!(
        successor != leader && later > term,
        "node {successor} leads term {later}, after {leader} in {term}"
    );
    let cluster = bench.cluster();
    let stepped_down = eventually("the isolated leader steps down", STEPS_DOWN_WITHIN, async || {
        let status = cluster.status(leader).await.map_err(|error| error.to_string())?;
        if status.role() == proto::MemberRole::Leader {
            Err("it still leads".to_owned())
        } else {
            Ok(cut.elapsed())
        }
    })
    .await;
    bench.measure("stepped_down_within_ms", stepped_down.as_secs_f64() * 1000.0);
    heal(bench, fault, "packets-dropped", rules);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}

/// Applies a cut under load and checks that service continues with the same leader and term.
async fn term_is_stable(bench: &mut Bench, what: String, lasts: Duration, rules: impl FnOnce() -> Vec<Rule>) {
    let (leader, term) = confirmed_leader(bench).await;
    let fault = bench.fault(what);
    let rules = rules();
    let cut = Instant::now();
    bench.served_since(cut, NEXT_WRITE_WITHIN).await;
    tokio::time::sleep(lasts.saturating_sub(cut.elapsed())).await;
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    let healed = heal(bench, fault, "packets-dropped", rules);
    bench.served_since(healed, NEXT_WRITE_WITHIN).await;
    bench.redundant(fault, REDUNDANT_WITHIN).await;
    let (now_leader, now_term) = confirmed_leader(bench).await;
    bench.check(
        Invariant::OneLeader,
        (now_leader, now_term) == (leader, term),
        format!("node {leader} led term {term} before the cut, node {now_leader} term {now_term} after it"),
    );
}

async fn a_follower(bench: &mut Bench, nodes: &[u64]) -> (u64, u64) {
    let (leader, _) = confirmed_leader(bench).await;
    let followers: Vec<u64> = nodes.iter().copied().filter(|node| *node != leader).collect();
    let chosen = *followers.choose(&mut bench.rng).expect("three nodes run");
    (leader, chosen)
}

async fn follower_isolated(bench: &mut Bench) {
    let nodes = start(bench).await;
    let cluster = &*bench.cluster();
    let follower = eventually("a follower that writes the archive", REDUNDANT_WITHIN, async || {
        let leader = cluster.leader().await;
        for node in nodes.iter().filter(|node| **node != leader) {
            if cluster.metric(*node, "okno_archive_writes").await? > 0.0 {
                return Ok(*node);
            }
        }
        Err("there is none".to_owned())
    })
    .await;
    let what = format!("node {follower}, a follower that writes the archive, is cut off from the others");
    term_is_stable(bench, what, ARCHIVER_CUT_FOR, || fault::around(follower, &nodes, Fault::Drop)).await;
}

async fn one_way_cut(bench: &mut Bench) {
    let nodes = start(bench).await;
    let (leader, follower) = a_follower(bench, &nodes).await;
    let what = format!("node {follower} does not hear node {leader}, the leader");
    term_is_stable(bench, what, CUT_FOR, || vec![fault::one_way(leader, follower, Fault::Drop)]).await;
    let (leader, follower) = a_follower(bench, &nodes).await;
    let what = format!("node {leader}, the leader, does not hear node {follower}");
    term_is_stable(bench, what, CUT_FOR, || vec![fault::one_way(follower, leader, Fault::Drop)]).await;
}

async fn partial_cut(bench: &mut Bench) {
    let nodes = start(bench).await;
    let (leader, follower) = a_follower(bench, &nodes).await;
    let what = format!("nodes {leader}, the leader, and {follower} do not hear each other");
    term_is_stable(bench, what, CUT_FOR, || fault::between(leader, follower, Fault::Drop)).await;
}

const SWIZZLES: usize = 3;
/// The range of delays between consecutive cuts or heals.
const SWIZZLE_STEP_MS: std::ops::Range<u64> = 50..700;

async fn swizzle(bench: &mut Bench) {
    let mut order = start(bench).await;
    let nodes = order.clone();
    let mut last = None;
    for round in 1..=SWIZZLES {
        order.shuffle(&mut bench.rng);
        let fault = bench.outage(format!("swizzle {round}: cut off in the order {order:?}"));
        let mut cuts = Vec::new();
        for node in &order {
            cuts.push((*node, fault::around(*node, &nodes, Fault::Drop)));
            pause(bench).await;
        }
        cuts.shuffle(&mut bench.rng);
        let healed: Vec<u64> = cuts.iter().map(|(node, _)| *node).collect();
        bench.note(format!("healed in the order {healed:?}"));
        for (_, rules) in cuts {
            pause(bench).await;
            bench.injected("packets-dropped", fault::heal(rules));
        }
        bench.injected("swizzles", 1);
        bench.fault_ended(fault);
        let end = Instant::now();
        let next = bench.served_since(end, NEXT_WRITE_WITHIN).await;
        bench.measure(&format!("next_write_after_{round}_ms"), next.as_secs_f64() * 1000.0);
        bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
        last = Some(fault);
    }
    bench.redundant(last.expect("more than one round"), REDUNDANT_WITHIN).await;
}

async fn pause(bench: &mut Bench) {
    let time = Duration::from_millis(bench.rng.gen_range(SWIZZLE_STEP_MS));
    tokio::time::sleep(time).await;
}
