//! Measures the cost of collecting report data: commands at half the cluster's capacity, with collection on
//! and off. `node/reports/examples/year.rs` measures how long a year's report takes.

use crate::stats::{Worker, paced, percentile, ratio, summary};
use okno_client::v1::{self as proto, advance_case_request::Step};
use okno_e2e::{cluster::Cluster, desk, eventually, people, queue};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

const WORKERS: u32 = 64;
/// Whether collection is on in each phase. The order gives neither setting the younger database or a quieter
/// minute.
const COLLECTS: [bool; 8] = [false, true, true, false, true, false, false, true];

/// Takes one case after another through its whole life, a command a turn; a third of the commands give a fact.
struct Officer {
    desk: desk::Desk,
    visitor: u32,
    case: String,
    turn: u32,
}

impl Worker for Officer {
    async fn turn(&mut self) {
        let turn = self.turn % 9;
        self.turn += 1;
        let step = match turn {
            0 => {
                self.visitor += 1;
                let opened = self.desk.call(desk::open(people::BUSY_OFFICE, self.visitor)).await;
                self.case = opened.expect("a case is opened").case_id;
                return;
            }
            1..=3 => {
                self.desk.add(&self.case, "paper").await.expect("a document is added");
                return;
            }
            4 => Step::Accept(proto::AcceptStep {}),
            5 => Step::SendToAuthority(proto::SendToAuthorityStep { register_number: "1".into() }),
            6 => Step::ReceiveResult(proto::ReceiveResultStep { reference: "1".into(), note: String::new() }),
            7 => Step::MakeReady(proto::MakeReadyStep::default()),
            _ => Step::Issue(proto::IssueStep {
                received_by: "Заявитель".into(),
                paper_copy: false,
                party_id: 0,
            }),
        };
        self.desk.step(&self.case, step).await.expect("the step is taken");
    }
}

fn officers(cluster: &Cluster, leader: u64, phase: u32) -> Vec<Officer> {
    let officer = |n: u32| Officer {
        desk: cluster.desk_at(leader, "operator", &people::writer(n as usize % people::WRITERS_MAX)),
        visitor: (phase * WORKERS + n) * 1_000,
        case: String::new(),
        turn: 0,
    };
    (0..WORKERS).map(officer).collect()
}

/// Eight phases of so many seconds each.
pub async fn reports(seconds: u32) -> Value {
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let leader = cluster.wait_ready().await.0;
    let (mut workers, begun) = (officers(&cluster, leader, 0), Instant::now());
    let flat_out = workers.iter_mut().map(async |worker| {
        while begun.elapsed() < Duration::from_secs(seconds.min(10).into()) {
            worker.turn().await;
        }
        worker.turn
    });
    let turns: u32 = futures::future::join_all(flat_out).await.into_iter().sum();
    let rate = ((f64::from(turns) / begun.elapsed().as_secs_f64() / 2.0) as u32).max(1);
    let (mut without, mut with, mut phases) = (Vec::new(), Vec::new(), Vec::new());
    for (phase, keep) in (1..).zip(COLLECTS) {
        cluster.set("reports", "keep", keep);
        for node in cluster.ids() {
            cluster.terminate(node).await;
        }
        cluster.start_all();
        let leader = cluster.wait_ready().await.0;
        for node in cluster.ids().into_iter().filter(|_| keep) {
            let query = Some(proto::ReportQuery { report: "cases".into(), ..Default::default() });
            let (admin, request) =
                (cluster.desk_at(node, "admin", "dev"), proto::GetReportRequest { read: None, query });
            eventually("figures have caught up", Duration::from_secs(120), async || {
                admin.call(request.clone()).await
            })
            .await;
        }
        let mut workers = officers(&cluster, leader, phase);
        paced(&mut workers, rate, seconds.min(2)).await;
        let times = paced(&mut workers, rate, seconds).await;
        phases.push(json!({"keep": keep, "commands": summary(&times)}));
        if keep { &mut with } else { &mut without }.extend(times);
    }
    json!({
        "measurement": "reports",
        "commands_a_second": rate,
        "without": summary(&without),
        "with": summary(&with),
        "p99_ratio": ratio(percentile(&with, 99), percentile(&without, 99)),
        "phases": phases,
    })
}
