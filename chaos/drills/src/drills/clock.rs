//! Drills with wall clocks that jump or oscillate, and monotonic clocks that change across restarts.

use crate::bench::{Bench, Fault};
use crate::clock::{self, Clock, Library};
use crate::disk::Folder;
use crate::drill::{Drill, Need, no_fault};
use crate::harness::eventually;
use crate::harness::plan::{Launch, Plan};
use okno_checks::invariants::Invariant;
use okno_client::v1::ListAlarmsRequest;
use rand::Rng;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::{Duration, Instant, SystemTime};

const NEXT_WRITE_WITHIN: Duration = Duration::from_secs(15);
const REDUNDANT_WITHIN: Duration = Duration::from_secs(30);
const GOES_ON_WRITES: u64 = 100;
const HOUR_MS: i64 = 3_600_000;
/// How long a clock offset is held. Peers hear a clock within 2 s, and the leader may step down a little
/// later.
const HOLD: Duration = Duration::from_secs(3);
/// The maximum lead of replicated time: the 500 ms that a leader may stamp beyond the median clock, plus
/// query latency on a busy host.
const REPLICATED_AHEAD_MAX: Duration = Duration::from_secs(2);

pub const CLOCK_JUMP: Drill = Drill {
    name: "clock-jump",
    faults: &[18],
    needs: &[Need::Compiler],
    scenario: "The leader's wall clock jumps an hour ahead, and back after 3 s; then a follower's an hour behind; then the \
               leader's again, 2 s ahead.",
    expected: "The service goes on, and replicated time follows the clocks of the majority: nobody's request or deadline \
               expires by one wrong clock.",
    run: |bench| Box::pin(clock_jump(bench)),
};

pub const CLOCK_STROBE: Drill = Drill {
    name: "clock-strobe",
    faults: &[18],
    needs: &[Need::Compiler],
    scenario: "For 5 s one node's wall clock is another every 20–120 ms: right, or off by up to a minute either way; then \
               another node's.",
    expected: "The service goes on, histories stay in order, replicated time follows the majority.",
    run: |bench| Box::pin(clock_strobe(bench)),
};

pub const ALL_CLOCKS_JUMP: Drill = Drill {
    name: "all-clocks-jump",
    faults: &[58],
    needs: &[Need::Compiler],
    scenario: "All wall clocks jump 40 days ahead, as after a fault of their time server. All nodes are restarted meanwhile, \
               and then the clocks are corrected.",
    expected: "Writes wait, and an alarm says why. Replicated time never follows, so nothing expires, and the service goes on \
               as soon as the clocks are right.",
    run: |bench| Box::pin(all_jump(bench)),
};

pub const BOOT_CLOCK_WRONG: Drill = Drill {
    name: "boot-clock-wrong",
    faults: &[58],
    needs: &[Need::Compiler],
    scenario: "All nodes are killed, and their hosts boot seven hours ahead, as with hardware clocks in local time. Then the \
               clocks are corrected.",
    expected: "Writes wait, and an alarm says why. Replicated time never follows, and the service goes on as soon as the \
               clocks are right.",
    run: |bench| Box::pin(boot_wrong(bench)),
};

pub const MONOTONIC: Drill = Drill {
    name: "monotonic",
    faults: &[19],
    needs: &[Need::Root, Need::TimeNamespaces],
    scenario: "Every node is killed and started again, one after the other, each time with a monotonic clock that is \
               days away from the one it had before.",
    expected: "Nothing that was kept rests on a monotonic clock: the service goes on.",
    run: |bench| Box::pin(monotonic(bench)),
};

/// Starts three nodes under load, each with a controllable wall clock.
async fn start(bench: &mut Bench) -> BTreeMap<u64, Clock> {
    let mut plan = Plan::default();
    let folder = Rc::new(Folder::new());
    let library = Library::build(folder.path());
    let clocks: BTreeMap<u64, Clock> = plan.ids().map(|node| (node, library.clock(node))).collect();
    bench.retain(folder);
    for (node, clock) in &clocks {
        // This leaves room for a boot.
        clock.set_uptime(HOUR_MS);
        let launch = clock
            .environment()
            .into_iter()
            .fold(Launch::default(), |launch, (name, value)| launch.env(&name, value));
        plan = plan.launch(*node, launch);
    }
    bench.start(plan).await;
    clocks
}

/// Checks that replicated time is not ahead of this host's clock, which a majority of nodes uses at all
/// times.
async fn replicated_time(bench: &mut Bench, when: &str) {
    for node in bench.cluster().running() {
        let Ok(status) = bench.cluster().status(node).await else { continue };
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970");
        let time = status.cluster_time.expect("a cluster that has commits has a time");
        let ahead_s = time.seconds as f64 + f64::from(time.nanos) / 1e9 - now.as_secs_f64();
        bench.check(
            Invariant::TimersOnce,
            ahead_s <= REPLICATED_AHEAD_MAX.as_secs_f64(),
            format!("{when}, replicated time on node {node} is {ahead_s:+.3} s from the majority's clocks"),
        );
    }
}

async fn jump(bench: &mut Bench, clocks: &BTreeMap<u64, Clock>, node: u64, role: &str, offset_ms: i64) {
    let fault = bench.fault(format!("the clock of node {node}, {role}, is {offset_ms:+} ms off"));
    let clock = &clocks[&node];
    let before = clock.readings();
    clock.set(offset_ms);
    let jumped = Instant::now();
    let next = bench.served_since(jumped, NEXT_WRITE_WITHIN).await;
    bench.measure(&format!("next_write_at_{offset_ms}_ms"), next.as_secs_f64() * 1000.0);
    tokio::time::sleep(HOLD.saturating_sub(jumped.elapsed())).await;
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    replicated_time(bench, &format!("with a clock {offset_ms:+} ms off")).await;
    clock.set(0);
    bench.injected("wrong-times-read", clock.readings() - before);
    bench.injected("clock-jumps", 2);
    bench.fault_ended(fault);
    let back = Instant::now();
    bench.served_since(back, NEXT_WRITE_WITHIN).await;
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}

async fn clock_jump(bench: &mut Bench) {
    let clocks = start(bench).await;
    let leader = bench.cluster().leader().await;
    jump(bench, &clocks, leader, "the leader", HOUR_MS).await;
    let follower = bench.cluster().follower().await;
    jump(bench, &clocks, follower, "a follower", -HOUR_MS).await;
    let leader = bench.cluster().leader().await;
    jump(bench, &clocks, leader, "the leader", 2_000).await;
}

/// Waits for the leader's alarm. The first node whose clock jumps may hand the leadership over, so any node counts.
async fn step_is_held(bench: &mut Bench) {
    bench.allow(REDUNDANT_WITHIN);
    let admin = bench.cluster().admin();
    eventually("the leader raises CLOCK_STEP", REDUNDANT_WITHIN, async || {
        let alarms = admin.call(ListAlarmsRequest {}).await.map_err(|error| error.to_string())?.alarms;
        if alarms.iter().any(|alarm| alarm.kind == "CLOCK_STEP") {
            Ok(())
        } else {
            Err(format!("{alarms:?}"))
        }
    })
    .await;
}

async fn all_jump(bench: &mut Bench) {
    let clocks = start(bench).await;
    let fault = bench.outage("all clocks are 40 days ahead");
    clocks.values().for_each(|clock| clock.set(40 * 24 * HOUR_MS));
    for when in ["after the jump", "after the restart"] {
        step_is_held(bench).await;
        replicated_time(bench, when).await;
        if when == "after the jump" {
            for node in clocks.keys() {
                bench.cluster().terminate(*node).await;
            }
            bench.cluster().start_all();
        }
    }
    correct(bench, &clocks, fault).await;
}

async fn boot_wrong(bench: &mut Bench) {
    let clocks = start(bench).await;
    let fault = bench.outage("all hosts boot with clocks that are 7 hours ahead");
    bench.cluster().kill_all();
    for clock in clocks.values() {
        clock.set_uptime(0);
        clock.set(7 * HOUR_MS);
    }
    bench.injected("boots", clocks.len() as u64);
    bench.cluster().start_all();
    step_is_held(bench).await;
    replicated_time(bench, "after the boot").await;
    correct(bench, &clocks, fault).await;
}

/// Corrects all clocks, and checks that nothing of the false time remains.
async fn correct(bench: &mut Bench, clocks: &BTreeMap<u64, Clock>, fault: Fault) {
    clocks.values().for_each(|clock| clock.set(0));
    bench.injected("wrong-times-read", clocks.values().map(Clock::readings).sum());
    bench.fault_ended(fault);
    bench.served_since(Instant::now(), REDUNDANT_WITHIN).await;
    bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
    replicated_time(bench, "after the correction").await;
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}

const STROBE_FOR: Duration = Duration::from_secs(5);

async fn clock_strobe(bench: &mut Bench) {
    let clocks = start(bench).await;
    for leads in [true, false] {
        let node = if leads { bench.cluster().leader().await } else { bench.cluster().follower().await };
        let fault = bench.fault(format!("the clock of node {node} strobes"));
        let clock = &clocks[&node];
        let (before, began) = (clock.readings(), Instant::now());
        let mut strobes = 0;
        while began.elapsed() < STROBE_FOR {
            let offset_ms = if strobes % 2 == 0 { bench.rng.gen_range(-60_000..60_000) } else { 0 };
            clock.set(offset_ms);
            strobes += 1;
            let pause = Duration::from_millis(bench.rng.gen_range(20..120));
            tokio::time::sleep(pause).await;
        }
        bench.served_since(began, NEXT_WRITE_WITHIN).await;
        replicated_time(bench, "under a strobing clock").await;
        clock.set(0);
        bench.injected("clock-strobes", strobes);
        bench.injected("wrong-times-read", clock.readings() - before);
        bench.fault_ended(fault);
        let back = Instant::now();
        bench.served_since(back, NEXT_WRITE_WITHIN).await;
        bench.progress(GOES_ON_WRITES, NEXT_WRITE_WITHIN).await;
        bench.redundant(fault, REDUNDANT_WITHIN).await;
    }
}

const DAY_S: u64 = 24 * 3_600;

async fn monotonic(bench: &mut Bench) {
    bench.start(Plan::default()).await;
    for node in bench.cluster().ids() {
        let ahead_s = bench.rng.gen_range(1..1_000) * DAY_S;
        let fault = bench.fault(format!("node {node} is started with a monotonic clock {ahead_s} s ahead"));
        bench.cluster().kill(node);
        bench.cluster().set_launch(node, Launch::by(clock::monotonic_ahead(ahead_s)));
        bench.cluster().start_node(node);
        let back = Instant::now();
        bench.served_since(back, NEXT_WRITE_WITHIN).await;
        bench.redundant(fault, REDUNDANT_WITHIN).await;
        let process = bench.cluster().pid(node).expect("it was just started");
        let offset = clock::monotonic_offset(process);
        if offset != i64::try_from(ahead_s).ok() {
            no_fault(format!("the monotonic clock of node {node} was not moved"));
        }
        bench.injected("monotonic-clocks-moved", 1);
        bench.fault_ended(fault);
    }
}
