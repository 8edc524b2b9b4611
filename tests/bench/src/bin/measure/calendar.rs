//! Measures the cost of a production calendar change that moves the deadlines of open cases (R-C2). The
//! leader recomputes them alongside normal work. This is the worst case: all are due on one day, which
//! becomes a holiday.

use crate::{
    clients, open_cases,
    stats::{baseline, paced, percentile, ratio, summary},
    timers::{accept_all, officers},
};
use okno_client::v1 as proto;
use okno_e2e::{calendars::with_holiday, cluster::Cluster, desk::Desk, people, queue};
use proto::case_filter::{By, DeadlineFilter};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// Commands per second of the officers' background load.
const RATE: u32 = 300;
/// A timeout longer than recomputing all deadlines may take.
const WITHIN: Duration = Duration::from_secs(900);

pub async fn calendar(cases: u64) -> Value {
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let leader = cluster.wait_ready().await.0;
    let clients = clients(&cluster);
    let opened = open_cases(&clients, cases, 0).await;
    accept_all(&clients, &opened).await;
    let officer = cluster.desk("operator", &people::writer(0));
    let day = officer.case(&opened[0]).await.expect("a case").deadline.expect("accepted").date;

    let mut workers = officers(&cluster, leader, 0);
    let without = baseline(&mut workers, RATE).await;
    cluster.admin().load_catalogue(&with_holiday(&day)).await.expect("a good calendar");
    let begun = Instant::now();
    let mut with = Vec::new();
    while is_due(&officer, &day).await {
        assert!(begun.elapsed() < WITHIN, "cases are still due on {day}");
        with.extend(paced(&mut workers, RATE, 1).await);
    }
    json!({
        "measurement": "calendar",
        "cases": cases,
        "seconds_to_count_all_at_most": begun.elapsed().as_secs(),
        "commands_a_second_wanted": RATE,
        "without": summary(&without),
        "with": summary(&with),
        "p99_ratio": ratio(percentile(&with, 99), percentile(&without, 99)),
    })
}

async fn is_due(desk: &Desk, day: &str) -> bool {
    let by = DeadlineFilter { office: people::BUSY_OFFICE.into(), from: day.into(), to: day.into() };
    let filter = Some(proto::CaseFilter { by: Some(By::Deadline(by)) });
    let request = proto::ListCasesRequest { filter, page_size: 1, ..Default::default() };
    !desk.call(request).await.expect("a list").cases.is_empty()
}
