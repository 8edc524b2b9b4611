//! Drills with disks that fill up or hang.

use super::power;
use crate::bench::Bench;
use crate::disk::volume::Journal;
use crate::drill::{Drill, no_fault};
use crate::fate::NodeObserver;
use crate::harness::http::get;
use crate::harness::{desk, in_time, people};
use okno_checks::invariants::Invariant;
use std::time::{Duration, Instant};

const NEXT_WRITE_WITHIN: Duration = Duration::from_secs(15);
const REDUNDANT_WITHIN: Duration = Duration::from_secs(45);
const GOES_ON_WRITES: u64 = 200;

pub const DISK_NEARLY_FULL: Drill = Drill {
    name: "disk-nearly-full",
    faults: &[13],
    needs: power::NEEDS,
    scenario: "The leader's disk fills up step by step under load, then a second one half of the way, and there is room again at last.",
    expected: "A warning; then leadership goes to a node with more room, and work is begun there; then the full one takes \
               nothing. With two of three disks short of room nothing new is begun while what was begun goes on. It all clears \
               by itself, and no process ends.",
    run: |bench| Box::pin(disk_nearly_full(bench)),
};

/// The free space thresholds, in percent of a volume. They are far apart so that the node's own writes do not
/// cross them.
const LEVELS: [(&str, f64); 3] = [("warn", 45.0), ("stop_new", 35.0), ("stop", 12.0)];
/// Pairs of a disk level in the node's metrics (1 to 3, one per threshold in `LEVELS`) and the percentage of
/// free space to leave in order to reach it.
const LEFT: [(u64, u64); 3] = [(1, 40), (2, 25), (3, 5)];
const LEVEL_WITHIN: Duration = Duration::from_secs(10);

/// Returns the disk level from a node's metrics.
async fn level(bench: &mut Bench, node: u64) -> Option<u64> {
    let health = bench.cluster().entry(node).health;
    let text = get(health, "/metrics").await.ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("okno_disk_level "))?;
    line.trim().parse().ok()
}

async fn reaches(bench: &mut Bench, node: u64, target: u64) -> bool {
    let reached = in_time("the level", LEVEL_WITHIN, async || match level(bench, node).await {
        Some(found) if found == target => Ok(()),
        found => Err(found),
    });
    reached.await.is_ok()
}

/// Waits for a node other than `node` to lead, and returns it.
async fn leads_elsewhere(bench: &mut Bench, node: u64) -> Option<u64> {
    let elsewhere = in_time("another leader", LEVEL_WITHIN, async || match bench.cluster().leader().await {
        leader if leader != node => Ok(leader),
        leader => Err(leader),
    });
    elsewhere.await.ok()
}

/// Opens cases until one is refused with `DISK_FULL`. The leader learns of its peers' full disks with a short
/// delay.
async fn refused_for_room(officer: &desk::Desk) -> Result<(), String> {
    let mut numbers = 100..;
    in_time("a refusal for want of room", LEVEL_WITHIN, async || {
        let number = numbers.next().expect("there are numbers enough");
        let answer = officer.once(desk::open(people::QUIET_OFFICE, number)).await;
        match &answer {
            Err(error) if error.reason() == "DISK_FULL" => Ok(()),
            _ => Err(format!("{answer:?}")),
        }
    })
    .await
}

async fn disk_nearly_full(bench: &mut Bench) {
    let (mut plan, disks) = power::plan(bench, FULL_MEBIBYTES, Journal::Ordered);
    for (key, percent) in LEVELS {
        let threshold = toml::Table::from_iter([
            ("percent".to_owned(), toml::Value::from(percent)),
            ("bytes".to_owned(), toml::Value::from("1TiB")),
        ]);
        plan = plan.setting("disk", key, threshold);
    }
    bench.start(plan.setting("storage", "write_buffers", SMALL_BUFFERS)).await;
    let node = bench.cluster().leader().await;
    let officer = bench.cluster().officer();
    let case = officer.open(1).await.expect("there is room");
    let fault = bench.fault(format!("the disk of node {node}, the leader, fills up"));
    let size = FULL_MEBIBYTES << 20;
    for (target, left) in LEFT {
        bench.injected("levels", 0);
        disks.of(node).fill_to(size * left / 100);
        let reached = reaches(bench, node, target).await;
        bench.injected("levels", u64::from(reached));
        bench.note(format!("node {node} has {left} % left: level {target} reached: {reached}"));
        assert!(reached, "node {node} does not say level {target} with {left} % left");
        if target == 2 {
            let moment = Instant::now();
            let to = leads_elsewhere(bench, node).await;
            bench.measure("handed_over_ms", moment.elapsed().as_secs_f64() * 1000.0);
            bench.check(
                Invariant::Progress,
                to.is_some(),
                format!("led by node {node} before, by {to:?} after"),
            );
            let opened = officer.open(2).await;
            bench.check(Invariant::Progress, opened.is_ok(), format!("a new case at level 2: {opened:?}"));
        }
    }
    let moment = Instant::now();
    let next = bench.served_since(moment, NEXT_WRITE_WITHIN).await;
    bench.measure("next_write_ms", next.as_secs_f64() * 1000.0);
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    let lives = !bench.cluster().has_ended(node);
    bench.check(Invariant::StopsWhenWrong, lives, format!("node {node} lives on with a full disk: {lives}"));

    let leader = bench.cluster().leader().await;
    let second = (1..=3).find(|n| ![node, leader].contains(n)).expect("three nodes");
    let (target, left) = LEFT[1];
    disks.of(second).fill_to(size * left / 100);
    let reached = reaches(bench, second, target).await;
    bench.injected("levels", u64::from(reached));
    assert!(reached, "node {second} does not say level {target} with {left} % left");
    let refused = refused_for_room(&officer).await;
    bench.check(
        Invariant::Refused,
        refused.is_ok(),
        format!("a new case with two disks short of room: {refused:?}"),
    );
    let completed = officer.add(&case, "второй уровень").await;
    bench.check(Invariant::Progress, completed.is_ok(), format!("a document then: {completed:?}"));
    disks.of(second).free();
    disks.of(node).free();
    bench.fault_ended(fault);
    let cleared = reaches(bench, node, 0).await;
    bench.check(Invariant::Progress, cleared, "with room again the level clears by itself");
    bench.redundant(fault, REDUNDANT_WITHIN).await;
    let opened = officer.open(3).await;
    bench.check(Invariant::Progress, opened.is_ok(), format!("a new case with room again: {opened:?}"));
}

pub const DISK_FULL: Drill = Drill {
    name: "disk-full",
    faults: &[13],
    needs: power::NEEDS,
    scenario: "The leader's disk is filled up under load at once; later there is room again, and the node is started if it \
               has ended.",
    expected: "The node takes nothing more: it hands leadership over and stands by, or ends with the reason; what it had \
               promised is intact; the others serve; with room again it catches up.",
    run: |bench| Box::pin(disk_full(bench)),
};

pub const HUNG_DISK: Drill = Drill {
    name: "hung-disk",
    faults: &[17],
    needs: power::NEEDS,
    scenario: "The leader's file system is frozen under load (fsfreeze): every write of its stands still. Thawed after its \
               watchdog had its time (10 s), and started again.",
    expected: "The others elect a leader within seconds; the watchdog ends the process and says why; thawed, the node \
               catches up.",
    run: |bench| Box::pin(hung_disk(bench)),
};

/// A small write buffer size. The database preallocates space, and small buffers make it need more soon.
const SMALL_BUFFERS: &str = "8MiB";
const FULL_MEBIBYTES: u64 = 256;
/// The time for a node to use up its preallocated space, at a few hundred writes per second.
const NOTICES_WITHIN: Duration = Duration::from_secs(25);

async fn disk_full(bench: &mut Bench) {
    let (plan, disks) = power::plan(bench, FULL_MEBIBYTES, Journal::Ordered);
    bench.start(plan.setting("storage", "write_buffers", SMALL_BUFFERS)).await;
    let node = bench.cluster().leader().await;
    let disk = disks.of(node);
    let fault = bench.fault(format!("the disk of node {node}, the leader, is full"));
    let observer = NodeObserver::begin(bench, node).await;
    let bytes = disk.fill();
    bench.measure("filled_mib", bytes as f64 / f64::from(1 << 20));
    let free = disk.available();
    if free >= 1 << 20 {
        no_fault(format!("the disk still has {free} free bytes"));
    }
    bench.injected("disks-filled", 1);
    // The node either notices the full disk before writing, or a write fails.
    let until = Instant::now() + NOTICES_WITHIN;
    let mut stands_by;
    let fate = loop {
        let fate = observer.fate_of_serving(bench, Duration::ZERO).await;
        let full = level(bench, node).await == Some(3);
        stands_by = full && bench.cluster().leader().await != node;
        if fate.stopped() || stands_by || Instant::now() > until {
            break fate;
        }
        tokio::time::sleep(crate::harness::POLL).await;
    };
    let detail = format!("with a full disk node {node} stands by: {stands_by}; {fate}");
    bench.note(detail.clone());
    bench.check(Invariant::StopsWhenWrong, fate.stopped() || stands_by, detail);
    bench.measure("noticed_after_ms", fault.began.elapsed().as_secs_f64() * 1000.0);
    let gone = Instant::now();
    let next = bench.served_since(gone, NEXT_WRITE_WITHIN).await;
    bench.measure("next_write_ms", next.as_secs_f64() * 1000.0);
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    disk.free();
    bench.fault_ended(fault);
    if bench.cluster().has_ended(node) || !bench.cluster().running().contains(&node) {
        if bench.cluster().running().contains(&node) {
            bench.cluster().kill(node);
        }
        bench.cluster().start_node(node);
    }
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}

/// The watchdog's 10 s timeout plus a margin for a busy host.
const WATCHDOG_WITHIN: Duration = Duration::from_secs(20);
/// The time for the process to disappear, which the kernel allows only once the disk responds.
const ENDS_WITHIN: Duration = Duration::from_secs(10);
/// The message that the watchdog logs.
const WATCHDOG_MESSAGE: &str = "the disk does not answer";

async fn hung_disk(bench: &mut Bench) {
    let (plan, disks) = power::plan(bench, FULL_MEBIBYTES, Journal::Ordered);
    bench.start(plan).await;
    let node = bench.cluster().leader().await;
    let observer = NodeObserver::begin(bench, node).await;
    let fault = bench.fault(format!("the disk of node {node}, the leader, does not answer"));
    let frozen = disks.of(node).freeze();
    let began = Instant::now();
    let next = bench.served_since(began, NEXT_WRITE_WITHIN).await;
    bench.measure("next_write_ms", next.as_secs_f64() * 1000.0);
    let until = began + WATCHDOG_WITHIN;
    while !observer.log(bench).contains(WATCHDOG_MESSAGE) && Instant::now() < until {
        tokio::time::sleep(crate::harness::POLL).await;
    }
    let logged = observer.log(bench).contains(WATCHDOG_MESSAGE);
    // The watchdog firing proves that the disk really hung.
    bench.injected("disks-frozen-until-the-watchdog", u64::from(logged));
    bench.measure("watchdog_after_ms", began.elapsed().as_secs_f64() * 1000.0);
    drop(frozen);
    let status = bench.cluster().ended(node, ENDS_WITHIN).await;
    let detail = format!("the watchdog of node {node} spoke: {logged}; the process ended with {status:?}");
    bench.check(Invariant::StopsWhenWrong, logged && status.is_some_and(|status| !status.success()), detail);
    assert!(status.is_some(), "node {node} did not end");
    bench.fault_ended(fault);
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    bench.cluster().start_node(node);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}
