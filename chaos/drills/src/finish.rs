//! The final checks of every drill. They use the public API and each node's own store.

use crate::bench::Bench;
use crate::harness::cluster::Cluster;
use crate::load::record::{Acknowledged, Record};
use crate::load::{Load, finals};
use okno_checks::examine::examine;
use okno_checks::history::{CaseSeen, Final, History, Setting};
use okno_checks::invariants::{CheckResult, Invariant};
use okno_checks::report::{DrillReport, Timeline};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// How long calls with an unknown outcome are retried after the load has ended.
const SETTLE_WITHIN: Duration = Duration::from_secs(20);
/// The limit on a node's resident memory. It includes 64 MiB each for the block cache and the write buffers.
/// The rest covers RocksDB's overhead, bounded queues and caches, and copies of data in flight.
pub const RESIDENT_MAX: u64 = 512 << 20;
/// The width of a timeline bucket.
const BUCKET: Duration = Duration::from_millis(250);
/// The maximum number of problems reported per invariant.
const REPORTED_MAX: usize = 4;

/// Stops the load, runs all final checks, and records the results. `is_complete` is false if the drill failed half-way.
pub async fn checks(bench: &mut Bench, report: &mut DrillReport, is_complete: bool) {
    let Some(mut load) = bench.load.take() else { return };
    let ended = Instant::now();
    let mut promises = bench.promises.take().expect("a load has its promises");
    let (open, ()) = tokio::join!(load.finish(SETTLE_WITHIN), promises.stop());
    let record = load.recorder.take();
    bench.note("load ends");
    measure(bench, report, &record, ended);
    let settled = format!("{} settled under their own request ids", record.settled);
    bench.results.push(verdict(Invariant::UnknownResolves, &open, settled));

    if let Some(watch) = bench.watch.take() {
        bench.results.push(watch.one_leader());
        bench.results.push(memory(&watch.resident_max()));
        let most = watch.resident_max().into_values().max().unwrap_or(0);
        bench.measure("resident_max_mib", (most >> 20) as f64);
        bench.measure("terms", watch.terms().len() as f64);
    }
    let absent: Vec<u64> = bench.absent.keys().copied().collect();
    let cluster = bench.cluster.as_mut().expect("a load has a cluster");
    let nodes: Vec<u64> = cluster.running().into_iter().filter(|node| !absent.contains(node)).collect();
    for (node, why) in bench.absent.iter().filter(|(node, _)| cluster.ids().contains(node)) {
        promises.leave(None, &format!("node {node} does not return ({why})"));
    }
    if !is_complete {
        promises.leave(None, "the drill has not undone its fault");
    }
    let verdicts = compare(cluster, &nodes, &load, record, bench.recovered_by_force, report).await;
    promises.settle().await;
    report.promises = promises.conclude(&[None]).await.results;
    bench.results.extend(verdicts);
    let cluster = bench.cluster.as_mut().expect("as above");
    let verdict = verify_journals(cluster, &nodes).await;
    bench.results.push(verdict);
}

fn verdict(id: Invariant, problems: &[String], fine: String) -> CheckResult {
    let held = problems.is_empty();
    let detail = if held {
        fine
    } else {
        let more = problems.len().saturating_sub(REPORTED_MAX);
        let reported = problems[..problems.len().min(REPORTED_MAX)].join("; ");
        if more == 0 { reported } else { format!("{reported}; and {more} more") }
    };
    CheckResult { id, held, detail }
}

/// Adds throughput, latency, downtime and error counts to the report.
fn measure(bench: &mut Bench, report: &mut DrillReport, record: &Record, ended: Instant) {
    report.acknowledged = record.acknowledged.len() as u64;
    report.errors.clone_from(&record.errors);
    report.timeline = timeline(bench, &record.acknowledged);
    report.downtime_ms = downtime(bench, &record.acknowledged, ended)
        .map(|gap| u64::try_from(gap.as_millis()).unwrap_or(u64::MAX));
    report.after_fault_ms = after_fault_ms(bench, &record.acknowledged);
    let mut took: Vec<Duration> = record.acknowledged.iter().map(|write| write.ended - write.begun).collect();
    took.sort();
    if let (Some(median), Some(last)) = (took.get(took.len() / 2), took.last()) {
        bench.measure("latency_median_ms", median.as_secs_f64() * 1e3);
        bench.measure("latency_max_ms", last.as_secs_f64() * 1e3);
    }
    bench.measure("retries", record.retries as f64);
    bench.measure("unknown_settled", record.settled as f64);
}

fn timeline(bench: &Bench, writes: &[Acknowledged]) -> Timeline {
    let bucket_ms = u64::try_from(BUCKET.as_millis()).expect("a quarter of a second");
    let buckets = usize::try_from(bench.now_ms() / bucket_ms + 1).unwrap_or(0);
    let mut timeline = Timeline {
        bucket_ms,
        acknowledged: vec![0; buckets],
        latency_max_ms: vec![0.0; buckets],
        marks: Vec::new(),
    };
    for write in writes {
        let bucket = usize::try_from(bench.ms(write.ended) / bucket_ms).unwrap_or(0).min(buckets - 1);
        timeline.acknowledged[bucket] += 1;
        let latency = (write.ended - write.begun).as_secs_f64() * 1e3;
        timeline.latency_max_ms[bucket] = timeline.latency_max_ms[bucket].max(latency);
    }
    timeline
}

/// Returns the longest gap between acknowledged writes that ended after the first fault began.
fn downtime(bench: &Bench, writes: &[Acknowledged], ended: Instant) -> Option<Duration> {
    let first = bench.faults.first()?.began;
    let mut moments: Vec<Instant> = writes.iter().map(|write| write.ended).collect();
    moments.push(ended);
    moments.sort();
    moments.windows(2).filter(|pair| pair[1] > first).map(|pair| pair[1] - pair[0]).max()
}

/// Returns the longest time from the end of a fault until the next acknowledged write.
fn after_fault_ms(bench: &Bench, writes: &[Acknowledged]) -> Option<u64> {
    let ends = bench.marks.iter().filter_map(|mark| mark.until_ms);
    ends.filter_map(|end_ms| {
        writes.iter().filter_map(|write| bench.ms(write.ended).checked_sub(end_ms)).min()
    })
    .max()
}

fn memory(resident: &BTreeMap<u64, u64>) -> CheckResult {
    let over: Vec<String> = resident
        .iter()
        .filter(|(_, bytes)| **bytes > RESIDENT_MAX)
        .map(|(node, bytes)| format!("node {node} took {} MiB", bytes >> 20))
        .collect();
    let most = resident.values().max().copied().unwrap_or(0) >> 20;
    verdict(
        Invariant::MemoryBounded,
        &over,
        format!("{most} MiB at most; {} are allowed", RESIDENT_MAX >> 20),
    )
}

/// Checks the load's responses against every node's store and the sequential models, and compares the nodes
/// with each other.
async fn compare(
    cluster: &Cluster,
    nodes: &[u64],
    load: &Load,
    record: Record,
    recovered: bool,
    report: &mut DrillReport,
) -> Vec<CheckResult> {
    let mut verdicts = Vec::new();
    let mut problems = Vec::new();
    let mut found = Vec::new();
    for node in nodes {
        let arrived = crate::watch::applied(cluster, *node, record.index_highest).await;
        match arrived {
            Ok(()) => match finals::read(cluster, *node, record.index_highest).await {
                Ok(own) => found.push(own),
                Err(problem) => problems.push(problem),
            },
            Err(problem) => problems.push(problem),
        }
    }
    if nodes.is_empty() {
        problems.push("no node is left to be asked".to_owned());
    }
    verdicts.push(verdict(Invariant::Acknowledged, &problems, format!("{} stores were read", found.len())));
    let stale = invalid_local_reads(&record.locals, &found);
    let fine = format!("{} local reads were beginnings of what came to be", record.locals.len());
    verdicts.push(verdict(Invariant::StopsWhenWrong, &stale, fine));
    let alike = cluster.alike(nodes).await;
    let (differences, fine) = match alike {
        Ok(fine) => (Vec::new(), fine),
        Err(difference) => (vec![difference], String::new()),
    };
    verdicts.push(verdict(Invariant::SameState, &differences, fine));

    let history = History {
        setting: Setting { recovered, ..finals::setting(load.recorder.began()) },
        operations: record.operations,
        finals: found,
    };
    count(&history, report);
    // The linearizability search is CPU-bound, but nothing else is waiting for this thread.
    let examined = examine(&history);
    report.figures.insert("operations".to_owned(), history.operations.len() as f64);
    report.figures.insert("facts_compared".to_owned(), examined.compared as f64);
    verdicts.extend(examined.verdicts);
    verdicts
}

/// Returns the local reads that are not a prefix of the case's final state. Documents and steps are only ever
/// appended, so every read must be one.
fn invalid_local_reads(locals: &[(u64, String, CaseSeen)], finals: &[Final]) -> Vec<String> {
    let Some(last) = finals.first() else { return Vec::new() };
    let mut problems = Vec::new();
    for (node, id, seen) in locals {
        let fits = last.cases.get(id).is_some_and(|case| {
            seen.documents.len() <= case.documents.len()
                && seen.documents == case.documents[..seen.documents.len()]
                && seen.steps_last <= case.steps_last
        });
        if !fits {
            problems.push(format!("node {node} showed of case {id} what never was: {seen:?}"));
        }
    }
    problems
}

/// Counts, for the report, the acknowledged documents that are missing or duplicated on any node.
fn count(history: &History, report: &mut DrillReport) {
    use okno_checks::history::{Call, Entity, Outcome, Reply};
    let mut reported: BTreeMap<(&str, &str), u32> = BTreeMap::new();
    for operation in &history.operations {
        if let (Entity::Case(id), Call::AddDocument { reference, .. }) = (&operation.entity, &operation.call)
            && let Outcome::Done { reply: Reply::DocumentAdded { document }, .. } = &operation.outcome
        {
            reported.insert((id, reference), *document);
        }
    }
    let mut lost = std::collections::BTreeSet::new();
    let mut twice = std::collections::BTreeSet::new();
    for node in &history.finals {
        for ((id, reference), document) in &reported {
            let documents = node.cases.get(*id).map_or(&[][..], |case| &case.documents);
            if !documents.iter().any(|(number, own)| number == document && own == reference) {
                lost.insert((*id, *reference));
            }
            if documents.iter().filter(|(_, own)| own == reference).count() > 1 {
                twice.insert((*id, *reference));
            }
        }
    }
    report.lost = lost.len() as u64;
    report.duplicated = twice.len() as u64;
}

/// Stops the nodes and verifies their log, hash chain and rows on disk.
async fn verify_journals(cluster: &mut Cluster, nodes: &[u64]) -> CheckResult {
    let mut problems = Vec::new();
    for node in nodes {
        let status = cluster.terminate(*node).await;
        if !status.success() {
            problems.push(format!("node {node} ended with {status} after SIGTERM"));
        }
    }
    for node in nodes {
        problems.extend(cluster.verified(*node).err());
    }
    verdict(
        Invariant::JournalWhole,
        &problems,
        format!("{} data directories passed okno verify", nodes.len()),
    )
}
