//! Measures what the size of the archive costs: writes to an equal working set with a tenth of the cases and with all of
//! them, a command on a case that is not in memory, the nodes' memory, commands beside a backup and a report rebuild,
//! and a restore.

use crate::{
    clients, open_cases,
    stats::{Worker, baseline, millis, paced, percentile, ratio, summary},
    timers::officers,
};
use okno_client::{Client, v1 as proto};
use okno_e2e::{cluster::Cluster, desk, members::oknoctl, people, queue};
use serde_json::{Value, json};
use std::{
    cell::Cell,
    time::{Duration, Instant},
};

/// The number of cases in the working set, and the clients that write to it.
const WORKING_SET: usize = 10_000;
const WRITERS: usize = 64;
/// The number of runs at each size, and the documents that each run adds to each case of the working set.
const RUNS: usize = 5;
const DOCUMENTS_PER_RUN: usize = 2;
/// The number of cases whose first and second commands are compared.
const COLD_CASES: usize = 2_000;
/// Commands per second of the officers' load.
const RATE: u32 = 100;
/// The nodes count as idle when they use less processor time than this in a second.
const IDLE_BELOW: Duration = Duration::from_millis(200);
const IDLE_WITHIN: Duration = Duration::from_secs(1_800);

pub async fn archive(cases: u64, memory_mib: u64) -> Value {
    let mut cluster = Cluster::prepare(3);
    let target = cluster.scratch().join("target").display().to_string();
    cluster.set("backup", "target", target.as_str());
    cluster.set("backup", "same_medium", true);
    cluster.set("node", "memory_max", format!("{memory_mib}MiB"));
    // A year's cases arrive within minutes here. The first scrub and the first checkpoints would begin between the two
    // sizes, and keep the nodes busy for a long time.
    cluster.set("scrub", "first_after", "1day");
    cluster.set("proof", "every", "1day");
    oknoctl(&cluster, &["backup", "init", "--target", &target]).await.done();
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    let clients = clients(&cluster);

    // A proof makes the first checkpoint, from which `proof.every` counts.
    let case_id = open_cases(&clients, 1, 0).await.remove(0);
    cluster
        .admin()
        .call(proto::GetCaseProofRequest { case_id, ..Default::default() })
        .await
        .expect("a proof");

    let mut opened = open_cases(&clients, cases / 10, 0).await;
    let small = writes(&cluster, &clients[0], recent(&opened)).await;
    eprintln!("{} cases: {small}", opened.len());
    let first = u32::try_from(opened.len()).unwrap_or(u32::MAX);
    // The second working set has no documents yet either. Both are the most recent cases.
    opened = open_cases(&clients, cases - cases / 10, first).await;
    let large = writes(&cluster, &clients[0], recent(&opened)).await;
    eprintln!("{cases} cases: {large}");
    let peak_mib: Vec<u64> = cluster.ids().into_iter().map(|node| peak_kib(&cluster, node) >> 10).collect();
    let data_bytes = crate::erasure::bytes(&cluster.entry(1).data);
    let cold = cold_and_warm(&mut cluster, &spread(&opened, COLD_CASES)).await;
    eprintln!("{cold}; memory {peak_mib:?}");
    let per_second = |size: &Value| size["writes_a_second"][1].as_f64().unwrap_or(0.0);
    let (background, restore) =
        (backup_and_rebuild(&mut cluster).await, crate::restore::backed_up(&mut cluster).await);
    let met = per_second(&large) >= 0.9 * per_second(&small)
        && cold["ratio"].as_f64() <= Some(2.0)
        && peak_mib.iter().all(|peak| 10 * peak <= 11 * memory_mib)
        && restore["ratio"].as_f64() >= Some(0.7);
    json!({
        "measurement": "archive",
        "targets_met": met,
        "cases": cases,
        "data_bytes_of_a_node": data_bytes,
        "writes_ratio": (per_second(&large) / per_second(&small) * 100.0).round() / 100.0,
        "with_a_tenth": small,
        "with_all": large,
        "memory_max_mib": memory_mib,
        "memory_peak_mib": peak_mib,
        "cold": cold,
        "background": background,
        "restore": restore,
    })
}

/// Picks up to `count` cases at even distances.
fn spread(cases: &[String], count: usize) -> Vec<String> {
    cases.iter().step_by((cases.len() / count).max(1)).take(count).cloned().collect()
}

fn recent(cases: &[String]) -> &[String] {
    &cases[cases.len().saturating_sub(WORKING_SET)..]
}

fn document(case: &str) -> proto::AddDocumentRequest {
    proto::AddDocumentRequest { note: okno_ctl::sample::note(), ..desk::document(case, "0000 000000") }
}

/// Returns the largest resident size that a node has had.
fn peak_kib(cluster: &Cluster, node: u64) -> u64 {
    crate::status_kib(cluster.pid(node).expect("it runs"), "VmHWM:")
}

/// Waits until compactions and reports have caught up.
async fn wait_idle(cluster: &Cluster) {
    let began = Instant::now();
    loop {
        let before = cluster.processor_time();
        tokio::time::sleep(Duration::from_secs(1)).await;
        if cluster.processor_time() - before < IDLE_BELOW {
            return;
        }
        assert!(began.elapsed() < IDLE_WITHIN, "the nodes do not become idle");
    }
}

/// Returns the least, median and greatest rate of writes to the cases, and the nodes' processor time for each.
async fn writes(cluster: &Cluster, client: &Client, cases: &[String]) -> Value {
    let run = async |count: usize| {
        let (next, began) = (Cell::new(0), Instant::now());
        let writers = (0..WRITERS).map(async |_| {
            while next.get() < count {
                let case = &cases[next.replace(next.get() + 1) % cases.len()];
                crate::write(client, document(case)).await;
            }
        });
        futures::future::join_all(writers).await;
        (count as f64 / began.elapsed().as_secs_f64()).round()
    };
    // The first pass loads the working set.
    run(cases.len()).await;
    wait_idle(cluster).await;
    let (before, count, mut rates) = (cluster.processor_time(), cases.len() * DOCUMENTS_PER_RUN, Vec::new());
    for _ in 0..RUNS {
        rates.push(run(count).await);
    }
    wait_idle(cluster).await;
    rates.sort_by(f64::total_cmp);
    json!({
        "writes_a_second": [rates[0], rates[RUNS / 2], rates[RUNS - 1]],
        "processor_us_a_write": (cluster.processor_time() - before).as_micros() / (RUNS * count) as u128,
    })
}

/// Times two commands on each case from one client. A new leader has no case in memory, so the first one loads it.
async fn cold_and_warm(cluster: &mut Cluster, cases: &[String]) -> Value {
    cluster.admin().call(proto::TransferLeaderRequest::default()).await.expect("another node leads");
    let leader = cluster.wait_ready().await.0;
    wait_idle(cluster).await;
    let officer = cluster.desk_at(leader, "operator", &people::writer(0));
    let activations =
        async || cluster.metric(leader, "okno_runtime_activations_total").await.expect("a metric");
    let (before, mut times) = (activations().await, [Vec::new(), Vec::new()]);
    for case in cases {
        for times in &mut times {
            let began = Instant::now();
            crate::write(&officer.client, document(case)).await;
            times.push(began.elapsed());
        }
    }
    assert!(activations().await - before >= cases.len() as f64, "every case was loaded");
    let [cold, warm] = times.map(|times| percentile(&times, 50));
    json!({ "cold_p50_ms": cold.map(millis), "warm_p50_ms": warm.map(millis), "ratio": ratio(cold, warm) })
}

/// Runs the officers' load until `job` ends, and then alone. Returns both latencies.
async fn beside(cluster: &Cluster, leader: u64, job: impl Future<Output = ()>) -> Value {
    let mut workers = officers(cluster, leader, 0);
    // The baseline does not include the handshakes either.
    futures::future::join_all(workers.iter_mut().map(Worker::turn)).await;
    let (done, began) = (Cell::new(false), Instant::now());
    let load = async {
        let mut times = Vec::new();
        while !done.get() {
            times.extend(paced(&mut workers, RATE, 1).await);
        }
        times
    };
    let (with, ()) = tokio::join!(load, async {
        job.await;
        done.set(true);
    });
    let seconds = began.elapsed().as_secs();
    wait_idle(cluster).await;
    let without = baseline(&mut workers, RATE).await;
    json!({
        "seconds": seconds,
        "with": summary(&with),
        "without": summary(&without),
        "p99_ratio": ratio(percentile(&with, 99), percentile(&without, 99)),
    })
}

async fn backup_and_rebuild(cluster: &mut Cluster) -> Value {
    let leader = cluster.wait_ready().await.0;
    let backup =
        beside(cluster, leader, async { drop(oknoctl(cluster, &["backup", "now"]).await.done()) }).await;
    eprintln!("backup: {backup}");
    // All nodes rebuild their reports at once, as they do after a restore.
    for node in cluster.ids() {
        cluster.terminate(node).await;
        std::fs::remove_dir_all(cluster.entry(node).data.join("figures")).expect("the node had reports");
    }
    cluster.start_all();
    let leader = cluster.wait_ready().await.0;
    let (admin, today) =
        (cluster.desk_at(leader, "admin", "dev"), jiff::ZonedDateTime::now().date().to_string());
    let query =
        proto::ReportQuery { report: "cases".into(), from: today.clone(), to: today, ..Default::default() };
    let rebuilt = async {
        while let Err(error) =
            admin.call(proto::GetReportRequest { read: None, query: Some(query.clone()) }).await
        {
            assert_ne!(error.class(), okno_client::Class::Refused, "{error}");
        }
    };
    json!({ "backup": backup, "report_rebuild": beside(cluster, leader, rebuilt).await })
}
