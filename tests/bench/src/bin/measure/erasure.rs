//! Measures erasure by a retention term: its time and its effect on running work, the bytes that it frees, and the
//! growth of the disk under steady intake.

use crate::{
    OPENERS, scans,
    stats::{Metrics, baseline, paced, percentile, ratio, summary, within_target},
    timers::officers,
};
use futures::StreamExt;
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{
    cluster::Cluster,
    desk::{self, Desk},
    people, queue,
};
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    path::Path,
    time::{Duration, Instant},
};

/// Commands per second of the officers' background load.
const RATE: u32 = 100;
/// One case in this many has a scan of this many bytes. A scan for each would need 60 GB on three nodes.
const SCAN: (u32, usize) = (50, 200_000);
const DOCUMENTS: u32 = 4;
const WITHIN: Duration = Duration::from_secs(3_600);
const ROUNDS: u32 = 6;

pub fn bytes(path: &Path) -> u64 {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| bytes(&entry.path())).sum(),
        Err(_) => path.metadata().map_or(0, |file| file.len()),
    }
}

/// Returns the bytes of node 1's data directory without its audit trail, which has a term of its own, and those of
/// its files alone.
fn disk(cluster: &Cluster) -> (u64, u64) {
    let data = &cluster.entry(1).data;
    let entries = std::fs::read_dir(data).expect("a data directory").flatten();
    let counted = entries.filter(|entry| {
        !["security", "trail"].iter().any(|own| entry.file_name().to_string_lossy().starts_with(own))
    });
    (counted.map(|entry| bytes(&entry.path())).sum(), bytes(&data.join("blobs")))
}

/// Takes cases from their opening to their handing out.
async fn finish_cases(cluster: &Cluster, visitors: std::ops::Range<u32>, page: &[u8]) {
    let desks: Vec<Desk> =
        (0..people::WRITERS_MAX).map(|n| cluster.desk("operator", &people::writer(n))).collect();
    let finish = async |visitor: u32| {
        let officer = &desks[visitor as usize % desks.len()];
        let case = officer.call(desk::open(people::BUSY_OFFICE, visitor)).await.expect("opened").case_id;
        for number in 1..=DOCUMENTS {
            officer.add(&case, &format!("{visitor}-{number} от 01.03.2026")).await.expect("a document");
        }
        if visitor.is_multiple_of(SCAN.0) {
            scans::add(officer, people::BUSY_OFFICE, (&case, 1), page, visitor).await;
        }
        for step in [
            Step::Accept(Default::default()),
            Step::SendToAuthority(Default::default()),
            Step::ReceiveResult(Default::default()),
            Step::MakeReady(Default::default()),
            Step::Issue(proto::IssueStep {
                received_by: "Посетителев Пример".into(),
                paper_copy: false,
                party_id: 0,
            }),
        ] {
            officer.step(&case, step).await.expect("a step");
        }
    };
    futures::stream::iter(visitors).for_each_concurrent(OPENERS / 4, finish).await;
}

async fn set_term(cluster: &Cluster, term: &str) {
    let term = Some(proto::RetentionTerm { kind: "case".into(), term: term.into(), ..Default::default() });
    cluster
        .admin()
        .call(proto::PutRetentionTermRequest { meta: None, term, confirmed: true })
        .await
        .expect("a term");
}

async fn any_is_left(cluster: &Cluster) -> bool {
    let by = proto::case_filter::OfficeFilter {
        office: people::BUSY_OFFICE.into(),
        state: proto::CaseState::Issued.into(),
    };
    let filter = Some(proto::CaseFilter { by: Some(proto::case_filter::By::Office(by)) });
    let request = proto::ListCasesRequest { filter, page_size: 1, ..Default::default() };
    !cluster.admin().call(request).await.expect("a list").cases.is_empty()
}

/// Purges node 1, and returns what its disk then holds.
async fn purged(cluster: &Cluster) -> (u64, u64) {
    let (admin, mut purge) = (cluster.desk_at(1, "admin", "dev"), proto::PurgeNodeResponse::default());
    while !purge.done {
        purge =
            admin.call(proto::PurgeNodeRequest { ticket: purge.ticket }).await.expect("the purge goes on");
    }
    disk(cluster)
}

/// Returns the size of node 1's tables by column family.
async fn families(cluster: &Cluster) -> BTreeMap<String, f64> {
    Metrics::of(cluster, 1).await.by_label("okno_storage_rocksdb_table_bytes", "family")
}

async fn wait_erased(cluster: &Cluster) {
    let begun = Instant::now();
    while any_is_left(cluster).await {
        assert!(begun.elapsed() < WITHIN, "cases are left");
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

/// Starts a cluster with one erased case. A purge does nothing before the first erasure, and every size is measured
/// after a purge, so that compaction alone does not count as freed.
async fn start(page: &[u8]) -> Cluster {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    finish_cases(&cluster, 1..2, page).await;
    set_term(&cluster, "0d").await;
    wait_erased(&cluster).await;
    cluster
}

fn percent(part: u64, whole: u64) -> u64 {
    part * 100 / whole.max(1)
}

pub async fn erasure(cases: u32) -> Value {
    let page = scans::page(150, SCAN.1);
    let mut cluster = start(&page).await;
    set_term(&cluster, "").await;
    let empty = purged(&cluster).await;
    finish_cases(&cluster, 2..2 + cases, &page).await;
    let full = purged(&cluster).await;
    let families_before = families(&cluster).await;

    let leader = cluster.wait_ready().await.0;
    let mut workers = officers(&cluster, leader, 0);
    let without = baseline(&mut workers, RATE).await;
    set_term(&cluster, "0d").await;
    let (begun, mut with) = (Instant::now(), Vec::new());
    while any_is_left(&cluster).await {
        assert!(begun.elapsed() < WITHIN, "cases are left");
        with.extend(paced(&mut workers, RATE, 1).await);
    }
    let erased_in = begun.elapsed();
    // The officers' own cases stay, so the share that is freed is a lower bound.
    let after = purged(&cluster).await;
    json!({
        "measurement": "erasure",
        "cases": cases,
        "seconds_to_erase_at_most": erased_in.as_secs(),
        "seconds_until_purged": begun.elapsed().as_secs(),
        "within_target": within_target(cases.into(), erased_in, &with, &without),
        "commands_a_second_wanted": RATE,
        "without": summary(&without),
        "with": summary(&with),
        "p99_ratio": ratio(percentile(&with, 99), percentile(&without, 99)),
        "table_bytes_before": families_before,
        "table_bytes_after": families(&cluster).await,
        "bytes_before": full.0,
        "bytes_after": after.0,
        "percent_freed": percent(full.0.saturating_sub(after.0), full.0.saturating_sub(empty.0)),
        "percent_of_files_freed": percent(full.1.saturating_sub(after.1), full.1.saturating_sub(empty.1)),
        "percent_of_database_freed": percent(
            (full.0 - full.1).saturating_sub(after.0 - after.1),
            (full.0 - full.1).saturating_sub(empty.0 - empty.1),
        ),
    })
}

/// Takes in `cases` in each round, first under a term and then without one.
pub async fn intake(cases: u32) -> Value {
    let page = scans::page(150, SCAN.1);
    let cluster = start(&page).await;
    let mut sizes = vec![purged(&cluster).await.0];
    for round in 0..=ROUNDS {
        if round == ROUNDS {
            set_term(&cluster, "").await;
        }
        finish_cases(&cluster, 2 + round * cases..2 + (round + 1) * cases, &page).await;
        if round < ROUNDS {
            wait_erased(&cluster).await;
        }
        sizes.push(purged(&cluster).await.0);
    }
    let (kept, last) = (sizes.pop().unwrap_or(0), sizes.last().copied().unwrap_or(0));
    json!({
        "measurement": "intake",
        "cases_a_round": cases,
        "bytes_after_each_round_with_a_term": sizes,
        "bytes_a_case_with_a_term": last.saturating_sub(sizes[0]) / u64::from(ROUNDS * cases).max(1),
        "bytes_a_case_without": kept.saturating_sub(last) / u64::from(cases).max(1),
    })
}
