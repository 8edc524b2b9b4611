//! Benchmarks of whole clusters that are too long for a test. Each prints one JSON object on standard output.
//! Defaults are in parentheses.
//!
//! - `measure failover [N]`: kills the leader N times (20) under 16 writers; time to the next acknowledged
//!   write.
//! - `measure transfer [N]`: transfers leadership N times (20) under 16 writers; the effect on them.
//! - `measure rolling [N]`: restarts every node in turn, for N rounds (2).
//! - `measure mains [N]`: cuts mains power at one host N times (10); time to the notice at a workstation of
//!   another node.
//! - `measure replace [N]`: replaces a member's host N times (5): add, send a snapshot, promote, remove the
//!   old member.
//! - `measure residency [CASES]`: memory of idle resident case actors (100,000).
//! - `measure restart [CASES]`: time until a node with this many cases on disk is ready (1,000,000).
//! - `measure archive [CASES] [MIB]`: writes with a tenth of the cases (1,000,000) and with all, a command on a case that
//!   is not in memory, memory under `node.memory_max` (1,024), commands beside a backup and a report rebuild, and a restore.
//! - `measure boards [WATCHERS]`: 500 commits per second in one office, without and with boards on one node
//!   (1,000).
//! - `measure pages [PAGES]`: commits without and with open officers' pages (1,000), and their memory.
//! - `measure strangers [CONNECTIONS]`: a clerk's page without and with idle connections (2,000) and a password
//!   guesser.
//! - `measure link`: an officer's page over the slowest link that the law allows.
//! - `measure timers [TIMERS]`: commands and restarts without and with pending timers (1,000,000).
//! - `measure calendar [CASES]`: a calendar change that moves the deadlines of open cases (100,000).
//! - `measure erasure [CASES]`: a retention term that erases ended cases (100,000) beside running work; the time
//!   and the share of freed bytes.
//! - `measure import [CASES]`: `oknoctl import` of open cases (100,000) beside running work, and their export.
//! - `measure intake [CASES]`: disk use over rounds of this many new cases (5,000), with and without a term.
//! - `measure reports [SECONDS]`: commands at half load with and without report collection, in eight phases
//!   of this length (15).
//! - `measure scans [OFFICERS]`: commands without scans and while this many officers each add 2 MB per minute
//!   (50).
//! - `measure document [PAGES]`: the time to the first and the last thumbnail of an uploaded colour scan (20).
//! - `measure channel [MESSAGES]`: messages per second of one channel with eight connectors (10,000).
//! - `measure restore-files [MEGABYTES]`: the return of files after the loss of all hosts (2,000).
//! - `measure recovery-point`: what a restore lacks while the archiving node is cut off, frozen, removed or quarantined.
//! - `measure bucket [MEGABYTES]`: opening files and replacing a member with files in a bucket (2,000).
//! - `measure standby [CASES]`: the loss of a site under load (1,000,000).
//! - `measure smev [MESSAGES] [BACKLOG]`: round trips of signed requests through one connector (6,000);
//!   commands without and while draining a backlog of answers from SMEV (100,000).
//! - `measure office [PART] [PERCENT]`: an office server on a slow or broken link, printed as a Markdown
//!   table. The parts are `break`, `first`, `day`, `pages` and `days`, of at most four minutes each (`all`);
//!   PERCENT scales their size (100).
//!
//! `measure file-start [FILES]` times a start until the files are complete, with so many files and with ten times as many.
//!
//! The exit code is 1 if the result exceeds one of its `LIMITS`, or has a false `targets_met` or `within_target`. `docs/operator/performance.md` has the figures.

mod archive;
mod boards;
mod bucket;
mod calendar;
mod channel;
mod document;
mod erasure;
mod file_start;
mod import;
mod mains;
mod maintenance;
mod office;
mod pages;
mod recovery_point;
mod reports;
mod restore;
mod restore_files;
mod scans;
mod smev;
mod standby;
mod stats;
mod strangers;
mod timers;

use okno_client::{Call, Client};
use okno_e2e::cluster::Cluster;
use okno_e2e::load::Load;
use okno_e2e::{desk, people};
use std::collections::BTreeMap;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

const WRITERS: usize = 16;
const TRIES: usize = 20;
const ROUNDS: usize = 2;
const LOSSES: usize = 10;
const REPLACEMENTS: usize = 5;
/// A try without an acknowledged write within this has failed.
const NEXT_WRITE_WITHIN: Duration = Duration::from_secs(30);
/// Writes between two tries: everybody is back and at work.
const WRITES_BETWEEN: usize = 300;
/// Openers at a time: enough to fill the leader's batches.
const OPENERS: usize = 128;

/// The targets that are a limit on one figure: the measurement, the figure's name and its greatest value.
const LIMITS: [(&str, &str, f64); 16] = [
    ("failover", "median_ms", 100.0),
    ("failover", "worst_ms", 250.0),
    ("restart", "ready_after_clean_stop_ms", 10_000.0),
    ("restart", "ready_after_kill_ms", 10_000.0),
    ("transfer", "calls_failed", 0.0),
    ("rolling", "calls_failed", 0.0),
    ("replace", "calls_failed", 0.0),
    ("mains", "worst_ms", 5_000.0),
    ("boards", "p99_ratio", 1.2),
    ("timers", "p99_ratio", 1.2),
    ("pages", "p99_ratio", 1.2),
    ("pages", "kib_a_page", 100.0),
    ("link", "first_page_bytes", 100_000.0),
    ("reports", "p99_ratio", 1.05),
    ("strangers", "p50_ratio", 2.0),
    ("file-start", "ratio", 1.5),
];

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1);
    let what = arguments.next().unwrap_or_default();
    if what == "office" {
        return office::run(&arguments.collect::<Vec<_>>())
            .map_or_else(|problem| usage(&problem), |()| ExitCode::SUCCESS);
    }
    let number = arguments.next().map(|text| text.parse::<u64>());
    let number = match number.transpose() {
        Ok(number) => number,
        Err(error) => return usage(&error.to_string()),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    // The measurements of files take megabytes, and upload files of 2 MB.
    let files = number.unwrap_or(2_000).div_ceil(2).max(1);
    let measured = match what.as_str() {
        "failover" => runtime.block_on(failovers(small(number, TRIES))),
        "transfer" => runtime.block_on(maintenance::transfers(small(number, TRIES))),
        "rolling" => runtime.block_on(maintenance::rolling(small(number, ROUNDS))),
        "mains" => runtime.block_on(mains::losses(small(number, LOSSES))),
        "replace" => runtime.block_on(maintenance::replacements(small(number, REPLACEMENTS))),
        "residency" => runtime.block_on(residency(number.unwrap_or(100_000))),
        "restart" => runtime.block_on(restart(number.unwrap_or(1_000_000))),
        "boards" => runtime.block_on(boards::boards(small(number, 1_000))),
        "pages" => runtime.block_on(pages::pages(small(number, 1_000))),
        "strangers" => runtime.block_on(strangers::strangers(small(number, 2_000))),
        "document" => runtime.block_on(document::measure(u32::try_from(small(number, 20)).unwrap_or(20))),
        "channel" => runtime.block_on(channel::measure(small(number, 10_000))),
        "restore-files" => runtime.block_on(restore_files::measure(files)),
        "recovery-point" => runtime.block_on(recovery_point::measure()),
        "bucket" => runtime.block_on(bucket::measure(files)),
        "standby" => runtime.block_on(standby::measure(small(number, 1_000_000))),
        "file-start" => runtime.block_on(file_start::measure(number.unwrap_or(300))),
        "link" => runtime.block_on(pages::link()),
        "timers" => runtime.block_on(timers::timers(number.unwrap_or(1_000_000))),
        "calendar" => runtime.block_on(calendar::calendar(number.unwrap_or(100_000))),
        "erasure" => {
            runtime.block_on(erasure::erasure(u32::try_from(small(number, 100_000)).unwrap_or(100_000)))
        }
        "import" => {
            runtime.block_on(import::import(u32::try_from(small(number, 100_000)).unwrap_or(100_000)))
        }
        "intake" => runtime.block_on(erasure::intake(u32::try_from(small(number, 5_000)).unwrap_or(5_000))),
        "reports" => runtime.block_on(reports::reports(u32::try_from(small(number, 15)).unwrap_or(15))),
        "scans" => runtime.block_on(scans::scans(u32::try_from(small(number, 50)).unwrap_or(50))),
        "archive" => match std::env::args().nth(3).map_or(Ok(1_024), |text| text.parse()) {
            Ok(mib) => runtime.block_on(archive::archive(number.unwrap_or(1_000_000), mib)),
            Err(error) => return usage(&format!("MIB: {error}")),
        },
        "smev" => match std::env::args().nth(3).map_or(Ok(100_000), |text| text.parse()) {
            Ok(backlog) => runtime.block_on(smev::smev(number.unwrap_or(6_000), backlog)),
            Err(error) => return usage(&format!("BACKLOG: {error}")),
        },
        _ => return usage(&format!("{what:?} is no measurement")),
    };
    println!("{measured:#}");
    let is_missed = |(own, figure, most): &(&str, &str, f64)| {
        *own == what && measured[figure].as_f64().is_none_or(|value| value > *most)
    };
    if LIMITS.iter().any(is_missed)
        || ["targets_met", "within_target"].iter().any(|key| measured[key] == false)
    {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    }
}

fn small(number: Option<u64>, default: usize) -> usize {
    number.map_or(default, |n| usize::try_from(n).unwrap_or(default))
}

fn usage(problem: &str) -> ExitCode {
    eprintln!(
        "measure: {problem}\nusage: measure failover [N] | transfer [N] | rolling [N] | replace [N] | mains [N] | \
         residency [CASES] | restart [CASES] | boards [WATCHERS] | pages [PAGES] | link | timers [TIMERS] | \
         calendar [CASES] | scans [OFFICERS] | reports [SECONDS] | smev [MESSAGES] [BACKLOG] | \
         erasure [CASES] | import [CASES] | intake [CASES] | document [PAGES] | channel [MESSAGES] | \
         restore-files [MEGABYTES] | recovery-point | bucket [MEGABYTES] | standby [CASES] | \
         archive [CASES] [MIB] | strangers [CONNECTIONS] | office [all|break|first|day|pages|days] [PERCENT]"
    );
    ExitCode::from(2)
}

/// Kills whoever leads, again and again, and brings it back each time.
async fn failovers(count: usize) -> serde_json::Value {
    let mut cluster = Cluster::start(3).await;
    let load = Load::start(&cluster, WRITERS);
    let mut gaps = Vec::new();
    for number in 1..=count {
        cluster.wait_ready().await;
        load.progress(WRITES_BETWEEN).await;
        let leader = cluster.leader().await;
        let killed = Instant::now();
        cluster.kill(leader);
        let gap = load.first_write_after(killed, NEXT_WRITE_WITHIN).await;
        eprintln!("try {number}: node {leader} killed, next write after {} ms", gap.as_millis());
        gaps.push(gap);
        cluster.start_node(leader);
    }
    cluster.wait_ready().await;
    let ledger = load.finish().await;
    ledger.assert_on(&cluster, &cluster.ids()).await;
    cluster.assert_alike().await;
    gaps.sort();
    let ms = |gap: &Duration| u64::try_from(gap.as_millis()).unwrap_or(u64::MAX);
    serde_json::json!({
        "measurement": "failover",
        "tries": count,
        "writers": WRITERS,
        "median_ms": gaps.get(count / 2).map(ms),
        "worst_ms": gaps.last().map(ms),
        "all_ms": gaps.iter().map(ms).collect::<Vec<_>>(),
        "writes_acknowledged": ledger.writes.len(),
        "lost_or_doubled": 0,
    })
}

/// Opens cases and compares the leader's memory growth with the followers'. Stores, caches and queues grow
/// alike on all nodes, but actors live only on the leader. Write buffers and queues are filled beforehand by
/// writes to a few entities.
async fn residency(cases: u64) -> serde_json::Value {
    let mut cluster = Cluster::start(3).await;
    let leader = cluster.wait_ready().await.0;
    let clients = clients(&cluster);
    let few = open_cases(&clients, 1_000, 0).await;
    let warm = add_documents(&clients, few, cases.min(50_000)).await;
    let before = memory(&cluster);
    let begun = Instant::now();
    open_cases(&clients, cases, 1_000).await;
    let seconds = begun.elapsed().as_secs_f64();
    // Wait until the followers have applied everything.
    let index = cluster.status(leader).await.expect("the leader answers").applied_index;
    for node in cluster.ids() {
        cluster.wait_applied(node, index).await;
    }
    assert_eq!(cluster.leader().await, leader, "leadership moved: measure again");
    let after = memory(&cluster);
    let growth = |node: &u64| after[node].saturating_sub(before[node]);
    let followers: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
    let beside = followers.iter().map(growth).sum::<u64>() / followers.len() as u64;
    serde_json::json!({
        "measurement": "residency",
        "cases": cases,
        "seconds_to_open": seconds,
        "warm_up_writes": warm,
        "leader_mib": { "before": before[&leader] / 1024, "after": after[&leader] / 1024 },
        "leader_growth_mib": growth(&leader) / 1024,
        "followers_growth_mib": beside / 1024,
        "actors_mib": growth(&leader).saturating_sub(beside) / 1024,
        "resident_actors": resident_actors(&cluster, leader).await,
    })
}

/// Resident memory of every node, KiB.
fn memory(cluster: &Cluster) -> BTreeMap<u64, u64> {
    cluster.ids().into_iter().map(|node| (node, resident_kib(cluster.pid(node).expect("it runs")))).collect()
}

/// Opens so many cases, stops a follower, and measures how long it takes until it is ready again.
async fn restart(cases: u64) -> serde_json::Value {
    let mut cluster = Cluster::start(3).await;
    let clients = clients(&cluster);
    let begun = Instant::now();
    open_cases(&clients, cases, 0).await;
    let seconds = begun.elapsed().as_secs_f64();
    let mut ready = Vec::new();
    // Once after a clean stop, once after SIGKILL: the log's tail is then applied anew.
    for clean in [true, false] {
        let follower = cluster.follower().await;
        if clean {
            cluster.terminate(follower).await;
        } else {
            cluster.kill(follower);
        }
        let started = Instant::now();
        cluster.start_node(follower);
        cluster.wait_ready().await;
        ready.push(started.elapsed().as_millis());
    }
    serde_json::json!({
        "measurement": "restart",
        "cases": cases,
        "seconds_to_open": seconds,
        "ready_after_clean_stop_ms": ready.first(),
        "ready_after_kill_ms": ready.get(1),
    })
}

fn clients(cluster: &Cluster) -> Vec<Client> {
    (0..people::WRITERS_MAX).map(|n| cluster.desk("operator", &people::writer(n)).client).collect()
}

/// Opens cases with many calls under way; returns their ids, oldest first.
async fn open_cases(clients: &[Client], count: u64, from: u32) -> Vec<String> {
    open_cases_of(clients, count, from, |_| people::SERVICE.to_owned()).await
}

/// Like [`open_cases`], but `service` chooses each case's service from the visitor's number.
async fn open_cases_of(clients: &[Client], count: u64, from: u32, service: fn(u32) -> String) -> Vec<String> {
    let next = Arc::new(AtomicU64::new(0));
    let openers = (0..OPENERS).map(|n| {
        let (client, next) = (clients[n % clients.len()].clone(), Arc::clone(&next));
        tokio::spawn(async move {
            let mut opened = Vec::new();
            loop {
                let number = next.fetch_add(1, Ordering::Relaxed);
                if number >= count {
                    return opened;
                }
                let visitor = from.wrapping_add(u32::try_from(number).unwrap_or(0));
                let mut request = desk::open(people::BUSY_OFFICE, visitor);
                request.service = service(visitor);
                opened.push((number, write(&client, request).await.case_id));
                if number % 100_000 == 99_999 {
                    eprintln!("{} cases", number + 1);
                }
            }
        })
    });
    let opened = futures::future::join_all(openers).await;
    let mut opened: Vec<(u64, String)> =
        opened.into_iter().flat_map(|ids| ids.expect("an opener never panics")).collect();
    opened.sort_unstable();
    opened.into_iter().map(|(_, id)| id).collect()
}

async fn add_documents(clients: &[Client], cases: Vec<String>, count: u64) -> u64 {
    let cases = Arc::new(cases);
    let next = Arc::new(AtomicU64::new(0));
    let adders = (0..OPENERS).map(|n| {
        let (client, cases, next) =
            (clients[n % clients.len()].clone(), Arc::clone(&cases), Arc::clone(&next));
        tokio::spawn(async move {
            loop {
                let number = next.fetch_add(1, Ordering::Relaxed);
                if number >= count {
                    return;
                }
                let case = &cases[usize::try_from(number).unwrap_or(0) % cases.len()];
                write(&client, desk::document(case, &format!("w-{number}"))).await;
            }
        })
    });
    for adder in futures::future::join_all(adders).await {
        adder.expect("an adder never panics");
    }
    count
}

async fn write<C: Call>(client: &Client, request: C) -> C::Response {
    client.call(request).await.expect("a healthy cluster takes it").response
}

/// Resident memory of a process.
fn resident_kib(pid: u32) -> u64 {
    status_kib(pid, "VmRSS:")
}

/// Returns a size from the kernel's status of a process.
fn status_kib(pid: u32, field: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).expect("the process runs");
    let line = status.lines().find(|line| line.starts_with(field)).expect("Linux tells the resident size");
    line.split_whitespace().nth(1).and_then(|kib| kib.parse().ok()).expect("a number of KiB")
}

/// Returns the node's own metrics about resident actors, for comparison with the measured memory.
async fn resident_actors(cluster: &Cluster, node: u64) -> Vec<String> {
    let text = okno_e2e::http::get(cluster.entry(node).health, "/metrics").await.expect("the metrics port");
    text.lines()
        .filter(|line| !line.starts_with('#') && line.contains("resident"))
        .map(str::to_owned)
        .collect()
}
