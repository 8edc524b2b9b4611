//! Drills in which mains power fails while uninterruptible power supplies (UPS) hold, testing how nodes react
//! to the UPS status (R-R4).

use crate::bench::Bench;
use crate::drill::{Drill, Need};
use crate::harness::{eventually, http, plan::Plan, ups::Supplies};
use okno_checks::invariants::Invariant;
use std::time::{Duration, Instant};

/// The time within which a node must raise an alarm about its UPS. R-R4 requires that staff are alerted.
const KNOWN_WITHIN: Duration = Duration::from_secs(20);
/// The timeout for a node to shut down: deciding, finishing work in progress, transferring leadership and
/// draining.
const LEAVES_WITHIN: Duration = Duration::from_secs(60);
const NEXT_WRITE_WITHIN: Duration = Duration::from_secs(15);
const REDUNDANT_WITHIN: Duration = Duration::from_secs(90);
const GOES_ON_WRITES: u64 = 100;
/// The duration of each state of a flapping supply. UPS drivers poll every second, so each change is seen.
const FLAP: Duration = Duration::from_millis(1_500);

pub const UPS_ON_BATTERY: Drill = Drill {
    name: "ups-on-battery",
    faults: &[48],
    needs: &[Need::Nut],
    scenario: "The leader's supply loses mains and has it back later.",
    expected: "An alarm while it lasts; leadership goes to a node on mains; service goes on; all clear after.",
    run: |bench| Box::pin(on_battery(bench)),
};

pub const UPS_FLAPPING: Drill = Drill {
    name: "ups-flapping",
    faults: &[48],
    needs: &[Need::Nut],
    scenario: "Mains of a node comes and goes every second or two, and its supply says both at once in between.",
    expected: "One alarm for all of it, one that the supply cannot be believed, and no node leaves.",
    run: |bench| Box::pin(flapping(bench)),
};

pub const UPS_LOW: Drill = Drill {
    name: "ups-low",
    faults: &[48],
    needs: &[Need::Nut],
    scenario: "Every supply runs on battery; one becomes low, another announces a forced shutdown. Later mains is back.",
    expected: "These nodes leave with code 0 and their data whole, wait with closed data while mains is away, and come back by themselves.",
    run: |bench| Box::pin(low(bench)),
};

pub const UPS_LOST: Drill = Drill {
    name: "ups-lost",
    faults: &[48],
    needs: &[Need::Nut],
    scenario: "The driver of one node's supply hangs on mains; that of another hangs on battery.",
    expected: "On mains an alarm and nothing else; on battery the node leaves with code 0.",
    run: |bench| Box::pin(lost(bench)),
};

/// Starts three nodes, each with its own UPS and with timings shortened for a drill.
async fn start(bench: &mut Bench) -> Supplies {
    start_steady(bench, 3).await
}

/// Like [`start`], where `steady_s` is how long mains must be stable before it counts as restored.
async fn start_steady(bench: &mut Bench, steady_s: u32) -> Supplies {
    let supplies = Supplies::start(&["u1", "u2", "u3"]).await;
    let second = |n: u32| toml::Value::from(format!("{n}s"));
    let plan = Plan::of(3)
        .setting("power", "steady", second(steady_s))
        .setting("power", "confirm", second(1))
        .setting("power", "lost_after", second(3))
        .setting("power", "finish_within", second(1));
    let cluster = bench.prepare(plan);
    for node in 1..=3 {
        supplies.feed(cluster, node, &[&format!("u{node}")]);
    }
    bench.begin().await;
    supplies
}

fn supply_of(node: u64) -> String {
    format!("u{node}")
}

/// Returns a node's `/readyz?verbose` output, which includes its alarms.
async fn readiness(bench: &mut Bench, node: u64) -> String {
    let address = bench.cluster().entry(node).health;
    http::get(address, "/readyz?verbose").await.unwrap_or_default()
}

async fn wait_alarm(bench: &mut Bench, node: u64, alarm: &str, active: bool) -> Duration {
    let began = Instant::now();
    let text = format!("alarm {alarm}");
    let what = format!("{alarm} {} node {node}", if active { "at" } else { "over at" });
    eventually(&what, KNOWN_WITHIN, async || {
        let output = readiness(bench, node).await;
        if !output.is_empty() && output.contains(&text) == active { Ok(()) } else { Err(output) }
    })
    .await;
    began.elapsed()
}

async fn leaves(bench: &mut Bench, node: u64) {
    let status = bench.cluster().ended(node, LEAVES_WITHIN).await;
    let status = status.unwrap_or_else(|| panic!("node {node} did not leave within {LEAVES_WITHIN:?}"));
    bench.check(Invariant::Progress, status.success(), format!("node {node} left with {status}"));
    assert!(status.success(), "node {node} left with {status}");
}

async fn on_battery(bench: &mut Bench) {
    let supplies = start(bench).await;
    let leader = bench.cluster().leader().await;
    let fault = bench.fault(format!("the supply of node {leader}, the leader, loses mains"));
    supplies.set_status(&supply_of(leader), "OB DISCHRG", 95, 1_500);
    let known = wait_alarm(bench, leader, "ON_BATTERY", true).await;
    bench.injected("mains-lost", 1);
    bench.measure("alarm_after_ms", known.as_secs_f64() * 1000.0);
    eventually("leadership on mains", KNOWN_WITHIN, async || {
        let now = bench.cluster().leader().await;
        if now == leader { Err(format!("node {now} still leads")) } else { Ok(()) }
    })
    .await;
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    supplies.set_status(&supply_of(leader), "OL CHRG", 90, 1_500);
    wait_alarm(bench, leader, "ON_BATTERY", false).await;
    bench.fault_ended(fault);
    bench.cluster().assert_running();
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}

async fn flapping(bench: &mut Bench) {
    let supplies = start_steady(bench, 10).await;
    let node = bench.cluster().follower().await;
    let fault = bench.fault(format!("mains of node {node} flaps"));
    let supply = supply_of(node);
    for round in 0..6 {
        supplies.set_status(&supply, if round % 2 == 0 { "OB" } else { "OL OB" }, 80, 1_200);
        if round == 0 {
            wait_alarm(bench, node, "ON_BATTERY", true).await;
        }
        tokio::time::sleep(FLAP).await;
        supplies.set_status(&supply, "OL", 400, -1);
        tokio::time::sleep(FLAP).await;
        bench.injected("mains-lost", 1);
    }
    wait_alarm(bench, node, "UPS_UNRELIABLE", true).await;
    supplies.set_status(&supply, "OL", 80, 1_200);
    wait_alarm(bench, node, "ON_BATTERY", false).await;
    bench.fault_ended(fault);
    bench.cluster().assert_running();
    let log = bench.cluster().log(node);
    let raised = log.lines().filter(|line| line.contains("ON_BATTERY") && line.contains("severity")).count();
    bench.check(Invariant::Progress, raised == 1, format!("ON_BATTERY was raised {raised} times"));
    assert_eq!(raised, 1, "a flapping supply makes one alarm");
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}

async fn low(bench: &mut Bench) {
    let supplies = start(bench).await;
    let leader = bench.cluster().leader().await;
    let fault = bench.fault("mains is lost everywhere; the leader's battery is low");
    for node in 1..=3 {
        supplies.set_status(&supply_of(node), "OB", 70, 900);
    }
    wait_alarm(bench, leader, "ON_BATTERY", true).await;
    bench.injected("mains-lost", 3);
    supplies.set_status(&supply_of(leader), "OB LB", 8, 90);
    let began = Instant::now();
    leaves(bench, leader).await;
    bench.injected("low-batteries", 1);
    bench.measure("left_after_ms", began.elapsed().as_secs_f64() * 1000.0);
    bench.cluster().assert_verified(leader);
    bench.served_since(began, NEXT_WRITE_WITHIN).await;
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;

    // Restart the node as systemd would. Mains is still off, so it waits without opening its data.
    bench.cluster().start_node(leader);
    eventually("the start waits", KNOWN_WITHIN, async || {
        let log = bench.cluster().log(leader);
        if log.contains("the start waits") { Ok(()) } else { Err("no word of it".to_owned()) }
    })
    .await;
    assert!(readiness(bench, leader).await.is_empty(), "a node that waits for mains serves nothing");

    let next = bench.cluster().leader().await;
    let outage = bench.outage(format!("node {next}: forced shutdown"));
    supplies.set_status(&supply_of(next), "FSD OB LB", 5, 30);
    leaves(bench, next).await;
    bench.injected("forced-shutdowns", 1);
    bench.cluster().assert_verified(next);

    bench.note("mains is back");
    let back = Instant::now();
    for node in 1..=3 {
        supplies.set_status(&supply_of(node), "OL CHRG", 30, 600);
    }
    bench.cluster().start_node(next);
    bench.fault_ended(outage);
    bench.fault_ended(fault);
    let resumed = bench.served_since(back, REDUNDANT_WITHIN).await;
    bench.measure("resumed_after_power_ms", resumed.as_secs_f64() * 1000.0);
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}

async fn lost(bench: &mut Bench) {
    let supplies = start(bench).await;
    let leader = bench.cluster().leader().await;
    let others: Vec<u64> = bench.cluster().ids().into_iter().filter(|node| *node != leader).collect();
    let (quiet, dark) = (others[0], others[1]);
    let fault = bench.fault(format!("the driver of node {quiet}'s supply hangs on mains"));
    supplies.silence(&supply_of(quiet));
    wait_alarm(bench, quiet, "UPS_UNREACHABLE", true).await;
    bench.injected("supplies-lost-on-mains", 1);
    bench.note(format!("node {dark} runs on battery, then its supply is not heard"));
    supplies.set_status(&supply_of(dark), "OB", 80, 1_200);
    wait_alarm(bench, dark, "ON_BATTERY", true).await;
    supplies.silence(&supply_of(dark));
    leaves(bench, dark).await;
    bench.injected("supplies-lost-on-battery", 1);
    bench.cluster().assert_verified(dark);
    bench.cluster().assert_running();
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    supplies.set_status(&supply_of(dark), "OL", 80, 1_200);
    for node in [quiet, dark] {
        supplies.wake(&supply_of(node));
    }
    bench.cluster().start_node(dark);
    wait_alarm(bench, quiet, "UPS_UNREACHABLE", false).await;
    bench.fault_ended(fault);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}
