//! Drills with parts that are slow or half broken. The work must go on, and `oknoctl` must tell the truth about them.

use super::network::{self, NEXT_WRITE_WITHIN, REDUNDANT_WITHIN};
use super::{membership, network_links, power};
use crate::bench::Bench;
use crate::disk::volume::Journal;
use crate::drill::{Drill, Need};
use crate::harness::members::oknoctl;
use crate::harness::plan::{Launch, Plan};
use crate::net::fault::{self, Fault};
use crate::tools;
use crate::trace::{RAFT_THREAD, SYNCS, Tamper, Threads, Tracer};
use okno_checks::invariants::Invariant;
use std::fs::{self, File};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

const NAMED_WITHIN: Duration = Duration::from_secs(120);
const FAST_AGAIN_WITHIN: Duration = Duration::from_secs(30);
const SOUND: &str = "further failures tolerated: 1";

pub const SLOW_QUORUM: Drill = Drill {
    name: "slow-quorum",
    faults: &[24],
    needs: &[Need::Oknoctl],
    scenario: "All links between nodes have round trips of 300 ms. Every node gets 20 writes and 20 reads without retries.",
    expected: "No call fails, the leader stays, and no member is blamed.",
    run: |bench| Box::pin(slow_quorum(bench)),
};

pub const SLOW_LEADER: Drill = Drill {
    name: "slow-leader",
    faults: &[16],
    needs: &[Need::Root, Need::Strace, Need::Oknoctl],
    scenario: "Each sync of the leader takes 400 ms longer.",
    expected: "The leader hands over, and the median write is back within twice its baseline in 30 s. `doctor` names the \
               node, and `top` shows the step.",
    run: |bench| Box::pin(slow_leader(bench)),
};

pub const ONE_WAY_RESTART: Drill = Drill {
    name: "one-way-restart",
    faults: &[21],
    needs: &[Need::Root, Need::NetworkNamespaces, Need::Oknoctl],
    scenario: "A follower cannot open connections to the leader. Each node is restarted if the gate allows that.",
    expected: "The follower is not ready, and soon refuses calls as not applied. The gate allows only its own restart.",
    run: |bench| Box::pin(one_way_restart(bench)),
};

pub const HALF_BROKEN: Drill = Drill {
    name: "half-broken",
    faults: &[13],
    needs: &[Need::Root, Need::LoopDevices, Need::Oknoctl],
    scenario: "Nobody reads the leader's log, a member is moved to a wrong address, and a volume runs out of inodes.",
    expected: "Reads and writes go on. `doctor` names each fault within two minutes, and none after the repair.",
    run: |bench| Box::pin(half_broken(bench)),
};

pub const SNAPSHOT_TOO_LARGE: Drill = Drill {
    name: "snapshot-too-large",
    faults: &[30],
    needs: HALF_BROKEN.needs,
    scenario: "A follower needs a snapshot for which its disk has no space.",
    expected: "It keeps running, is not ready, and says why. Once there is space, it shows its progress and catches up.",
    run: |bench| Box::pin(snapshot_too_large(bench)),
};

/// Runs a command until its output passes `is_right`, and records that as a check.
async fn expect(bench: &mut Bench, command: &[&str], what: &str, is_right: impl Fn(&str) -> bool) {
    bench.allow(NAMED_WITHIN);
    let began = Instant::now();
    loop {
        let said = oknoctl(bench.cluster(), command).await.answer.to_string();
        if is_right(&said) {
            let detail = format!("`{}` showed {what} after {} s", command[0], began.elapsed().as_secs());
            return bench.check(Invariant::HealthTrue, true, detail);
        }
        assert!(began.elapsed() < NAMED_WITHIN, "`{}` does not show {what}: {said}", command[0]);
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

async fn shows(bench: &mut Bench, command: &[&str], texts: &[&str]) {
    expect(bench, command, &format!("{texts:?}"), |said| texts.iter().all(|text| said.contains(text))).await;
}

async fn is_green(bench: &mut Bench) {
    let problems = ["\"check\":\"members\"", "\"check\":\"clocks\"", "DISK_"];
    let is_right = |said: &str| said.contains(SOUND) && !problems.iter().any(|text| said.contains(text));
    expect(bench, &["doctor"], "sound members", is_right).await;
}

fn others(bench: &mut Bench, node: u64) -> Vec<u64> {
    bench.cluster().ids().into_iter().filter(|other| *other != node).collect()
}

async fn slow_quorum(bench: &mut Bench) {
    let (links, nodes) = (network_links::start_behind_proxies(bench).await, bench.cluster().ids());
    let before = network::confirmed_leader(bench).await;
    let fault = bench.fault("round trips between nodes take 300 ms");
    links.iter().for_each(|link| link.set(Duration::from_millis(150), Duration::ZERO, 0));
    let median = bench.reads_and_writes(&nodes, 20).await;
    bench.measure("median_write_ms", median.as_secs_f64() * 1e3);
    is_green(bench).await;
    let after = network::confirmed_leader(bench).await;
    bench.check(
        Invariant::QuorumServes,
        before == after,
        format!("leader and term were {before:?}, and are {after:?}"),
    );
    for link in &links {
        link.set(Duration::ZERO, Duration::ZERO, 0);
        bench.injected("chunks-held-back", link.held.load(Ordering::Relaxed));
    }
    bench.fault_ended(fault);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}

async fn slow_leader(bench: &mut Bench) {
    bench.start(Plan::default()).await;
    let (leader, term) = network::confirmed_leader(bench).await;
    let followers = others(bench, leader);
    let baseline = bench.reads_and_writes(&followers, 20).await;
    let (process, record) = (bench.cluster().pid(leader).expect("it runs"), bench.scratch().join("syncs"));
    let fault = bench.fault(format!("syncs of node {leader}, the leader, take 400 ms longer"));
    let delay = Tamper::Delay(Duration::from_millis(400));
    let tracer = Tracer::attach(process, Threads::Named(RAFT_THREAD), SYNCS, delay, &record).await;
    let mut median = Duration::MAX;
    while median > 2 * baseline && fault.began.elapsed() < FAST_AGAIN_WITHIN {
        median = bench.reads_and_writes(&followers, 5).await;
    }
    let took = fault.began.elapsed();
    let detail =
        format!("the median write took {median:.0?} after {took:.1?}, against {baseline:.0?} before");
    bench.check(Invariant::QuorumServes, took < FAST_AGAIN_WITHIN, detail);
    shows(bench, &["doctor"], &["MEMBER_SLOW", "a sync takes 4"]).await;
    shows(bench, &["top", "--once"], &["syncing ", "forwarding "]).await;
    bench.reads_and_writes(&followers, 50).await;
    let (_, later) = network::confirmed_leader(bench).await;
    bench.check(Invariant::QuorumServes, later <= term + 2, format!("the term went from {term} to {later}"));
    bench.injected("syncs-delayed", tracer.detach());
    bench.fault_ended(fault);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
    is_green(bench).await;
}

async fn one_way_restart(bench: &mut Bench) {
    let nodes = network::start(bench).await;
    is_green(bench).await;
    let (leader, _) = network::confirmed_leader(bench).await;
    let cut = others(bench, leader)[0];
    let fault = bench.fault(format!("node {cut} cannot connect to node {leader}, the leader"));
    let rule = fault::one_way(cut, leader, Fault::Refuse(bench.cluster().entry(leader).peers.port()));
    shows(bench, &["doctor"], &["NODE_NOT_READY", "cannot connect to a leader", "tolerated: 0"]).await;
    let (admin, began) = (bench.cluster().desk_at(cut, "admin", "dev"), Instant::now());
    let read =
        admin.once(okno_client::v1::ListRegistersRequest::default()).await.map_err(|error| error.class());
    let is_prompt = read == Err(okno_client::Class::NotApplied) && began.elapsed() < Duration::from_secs(5);
    bench.check(
        Invariant::HealthTrue,
        is_prompt,
        format!("a read there gave {read:?} after {:.1?}", began.elapsed()),
    );
    let sound = others(bench, cut);
    for node in sound.iter().copied().chain([cut]) {
        let code = oknoctl(bench.cluster(), &["health", "--without", &node.to_string()]).await.code;
        bench.check(
            Invariant::HealthTrue,
            code == i32::from(node != cut),
            format!("the gate of node {node} gave {code}"),
        );
        if code == 0 {
            bench.cluster().terminate(node).await;
            bench.reads_and_writes(&sound, 3).await;
            bench.cluster().start_node(node);
        }
    }
    network::heal(bench, fault, "packets-refused", vec![rule]);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
    is_green(bench).await;
    bench.reads_and_writes(&nodes, 3).await;
}

async fn half_broken(bench: &mut Bench) {
    let (plan, disks) = power::plan(bench, 512, Journal::Ordered);
    let pipe = bench.prepare(plan).scratch().join("log.pipe");
    tools::run("mkfifo", [&pipe]);
    let mut unread = File::options().read(true).write(true).open(&pipe).expect("a pipe opens");
    bench.cluster().set_launch(1, Launch::by(["sh", "-c", "exec \"$@\" 2>\"$0\"", &pipe.to_string_lossy()]));
    bench.cluster().set_of(1, "log", "filter", "info,okno::request=debug");
    bench.begin().await;
    oknoctl(bench.cluster(), &["transfer-leader", "--to", "1"]).await.done();
    let fault = bench.fault("node 1's log is not read, node 2 has a wrong address, and node 3 lacks inodes");
    // The health port answers, but not as a member.
    let [wrong, right] =
        [bench.cluster().entry(2).health, bench.cluster().entry(2).peers].map(|at| at.to_string());
    oknoctl(bench.cluster(), &["member", "move", "2", "--address", &wrong]).await.done();
    let litter = disks.volumes[&3].path().join("litter");
    fs::create_dir(&litter).expect("the volume has space");
    let free: u64 =
        tools::run("stat", ["-fc", "%d", &litter.to_string_lossy()]).trim().parse().expect("a number");
    (200..free).for_each(|name| drop(File::create(litter.join(name.to_string())).expect("an inode is free")));
    bench.injected("inodes-taken", free - 200);
    shows(
        bench,
        &["doctor"],
        &["nobody reads standard error", "node 2 does not answer at", "inodes are free"],
    )
    .await;
    bench.reads_and_writes(&[1, 2], 5).await;
    let dropped = bench.cluster().metric(1, "okno_log_lines_dropped_total").await.expect("a metric");
    bench.injected("log-lines-dropped", dropped as u64);

    std::thread::spawn(move || std::io::copy(&mut unread, &mut std::io::sink()));
    fs::remove_dir_all(&litter).expect("the files can be removed");
    oknoctl(bench.cluster(), &["member", "move", "2", "--address", &right]).await.done();
    bench.fault_ended(fault);
    bench.redundant(fault, REDUNDANT_WITHIN).await;
    is_green(bench).await;
}

async fn snapshot_too_large(bench: &mut Bench) {
    let (plan, disks) = power::plan(bench, 512, Journal::Ordered);
    let plan = Plan { settings: membership::short_log_plan().settings, ..plan };
    bench
        .start(plan.setting("disk", "reserve", 0).setting("raft", "snapshot_bytes_per_second", 1 << 20))
        .await;
    let node = bench.cluster().follower().await;
    let fault = bench.fault(format!("node {node} falls behind the log, and its disk fills up"));
    bench.cluster().pause(node);
    bench.progress(1_000, 4 * NEXT_WRITE_WITHIN).await;
    bench.injected("bytes-taken", disks.volumes[&node].fill_to(256 << 10));
    bench.cluster().resume(node);
    shows(bench, &["doctor"], &["NODE_NOT_READY", "a snapshot does not fit"]).await;
    let sound = others(bench, node);
    bench.reads_and_writes(&sound, 5).await;
    disks.volumes[&node].free();
    bench.fault_ended(fault);
    crate::harness::eventually("the snapshot's progress", REDUNDANT_WITHIN, async || {
        let progress = bench.cluster().status(node).await.map_err(|error| error.to_string())?.snapshot;
        progress.starts_with("receiving a snapshot: ").then_some(()).ok_or(progress)
    })
    .await;
    bench.redundant(fault, NAMED_WITHIN).await;
    is_green(bench).await;
}
