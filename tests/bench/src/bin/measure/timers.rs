//! Measures the cost of pending timers: command latency, restarts and the punctuality of other timers, before
//! and after a million are set.
//!
//! - The timers are case deadlines (R-C2). An accepted case has one for the approaching deadline and one for
//!   its end, so half as many cases as timers are opened. Timers are ordinary rows ordered by due time; none
//!   is held in memory.
//! - Both phases use the same cases on the same disks: first as drafts, which have no timers, then accepted.
//!   The only difference is one commit with two timers per case.
//! - The timers that fire meanwhile belong to visitors postponed for a minute, one timer per queue, in
//!   separate offices.

use crate::{
    OPENERS, clients, open_cases_of,
    stats::{Metrics, Worker, millis, paced, percentile, ratio, resident_mib, summary},
    write,
};
use futures::StreamExt;
use okno_client::{Client, v1 as proto};
use okno_e2e::{
    cluster::{Cluster, shipped_catalogue},
    desk::{self, Desk, reference},
    people, queue,
};
use proto::advance_case_request::Step;
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    fmt::Write as _,
    time::{Duration, Instant},
};

/// Timers of one accepted case.
const TIMERS_A_CASE: u64 = 2;
/// Services whose terms differ by a day each: due times are spread over weeks, as where people work.
const SERVICES: u32 = 30;
/// Commands per second during measurement, a rate that does not saturate the host.
const RATE: u32 = 500;
/// Length of a phase, which exceeds the time for which visitors are postponed.
const SECONDS: u32 = 90;
const WARM_UP_SECONDS: u32 = 5;
const WORKERS: usize = 32;
/// Documents of a case before the next is opened.
const DOCUMENTS: u32 = 20;
/// Number of offices with postponed visitors. Those visitors are spaced out, because a queue has one timer
/// for all of them, which fires at most once a second.
const OFFICES: usize = 20;
const PUT_OFF: u32 = 10;
const PUT_OFF_EVERY: Duration = Duration::from_secs(3);
/// Restarts of each kind.
const RESTARTS: usize = 3;
const FAMILY: &str = "okno_runtime_timers_late_seconds_bucket";

pub async fn timers(count: u64) -> Value {
    let mut cluster = Cluster::prepare(3);
    cluster.start_all();
    cluster.wait_ready().await;
    set_up(&cluster).await;
    let clients = clients(&cluster);
    let cases = count.div_ceil(TIMERS_A_CASE);
    let begun = Instant::now();
    let opened = open_cases_of(&clients, cases, 0, |number| service(number % SERVICES)).await;
    let seconds_to_open = begun.elapsed().as_secs_f64();

    let without = phase(&mut cluster, 0).await;
    let begun = Instant::now();
    accept_all(&clients, &opened).await;
    let seconds_to_accept = begun.elapsed().as_secs_f64();
    let with = phase(&mut cluster, 1).await;
    json!({
        "measurement": "timers",
        "kind": "terms of accepted cases, two a case",
        "timers": cases * TIMERS_A_CASE,
        "cases": cases,
        "seconds_to_open": seconds_to_open.round(),
        "seconds_to_accept": seconds_to_accept.round(),
        "without": without.told(),
        "with": with.told(),
        "p99_ratio": ratio(percentile(&with.commands, 99), percentile(&without.commands, 99)),
        "follower_ready_later_ms": with.follower.later_than(&without.follower),
        "cluster_writes_later_ms": with.whole.later_than(&without.whole),
    })
}

struct Phase {
    commands: Vec<Duration>,
    /// A cumulative histogram of timer lateness: counts by upper bound in seconds.
    late: BTreeMap<String, f64>,
    /// Rows of the family of timers, as the engine estimates them.
    timer_rows: f64,
    leader_mib: u64,
    follower: Restarts,
    whole: Restarts,
}

impl Phase {
    fn told(&self) -> Value {
        json!({
            "timer_rows_estimated": self.timer_rows,
            "commands_a_second_wanted": RATE,
            "command": summary(&self.commands),
            "timers_fired_late_by_seconds_at_most": self.late,
            "leader_mib": self.leader_mib,
            "follower_ready_ms": self.follower.to_json(),
            "cluster_writes_again_ms": self.whole.to_json(),
        })
    }
}

/// The duration of each restart.
#[derive(Default)]
struct Restarts(Vec<Duration>);

impl Restarts {
    fn to_json(&self) -> Vec<f64> {
        self.0.iter().copied().map(millis).collect()
    }

    /// Returns how many milliseconds longer the slowest restart took than the slowest of `other`.
    fn later_than(&self, other: &Self) -> Option<f64> {
        let slowest = |one: &Self| one.0.iter().max().copied().map(millis);
        Some(((slowest(self)? - slowest(other)?) * 100.0).round() / 100.0)
    }
}

/// Officers who call the leader; each phase has its own visitors, beyond those of the cases.
pub fn officers(cluster: &Cluster, leader: u64, phase: u32) -> Vec<Documents> {
    let officer = |n: usize| Documents {
        desk: cluster.desk_at(leader, "operator", &people::writer(n % people::WRITERS_MAX)),
        visitor: 900_000 + phase * 10_000 + u32::try_from(n).unwrap_or(0) * 300,
        case: String::new(),
        added: 0,
    };
    (0..WORKERS).map(officer).collect()
}

async fn phase(cluster: &mut Cluster, number: u32) -> Phase {
    let leader = cluster.wait_ready().await.0;
    let mut workers = officers(cluster, leader, number);
    paced(&mut workers, RATE, WARM_UP_SECONDS).await;
    let before = Metrics::of(cluster, leader).await;
    let ((), commands) = tokio::join!(put_off_all(cluster, leader), paced(&mut workers, RATE, SECONDS));
    let after = Metrics::of(cluster, leader).await;
    assert_eq!(cluster.leader().await, leader, "leadership moved: measure again");
    let earlier = before.by_label(FAMILY, "le");
    let late: BTreeMap<String, f64> = after
        .by_label(FAMILY, "le")
        .into_iter()
        .map(|(bound, count)| (bound.clone(), count - earlier.get(&bound).copied().unwrap_or(0.0)))
        .collect();
    let rows = after.by_label("okno_storage_rocksdb_keys", "family");
    let leader_mib = resident_mib(cluster, leader);
    let follower = restarts_of_a_follower(cluster).await;
    let whole = restarts_of_all(cluster).await;
    let timer_rows = rows.get("timer").copied().expect("the family of timers has its figure");
    Phase { commands, late, timer_rows, leader_mib, follower, whole }
}

/// Kills a follower and times its restart, which reapplies the tail of the log.
async fn restarts_of_a_follower(cluster: &mut Cluster) -> Restarts {
    let mut took = Restarts::default();
    for _ in 0..RESTARTS {
        let node = cluster.follower().await;
        cluster.kill(node);
        let begun = Instant::now();
        cluster.start_node(node);
        cluster.wait_ready().await;
        took.0.push(begun.elapsed());
    }
    took
}

/// Kills all nodes and times the first acknowledged write, by a leader that has scanned its timers.
async fn restarts_of_all(cluster: &mut Cluster) -> Restarts {
    let mut took = Restarts::default();
    for turn in 0..RESTARTS {
        cluster.kill_all();
        let begun = Instant::now();
        cluster.start_all();
        cluster.officer().open(990_000 + u32::try_from(turn).unwrap_or(0)).await.expect("a case");
        took.0.push(begun.elapsed());
        cluster.wait_ready().await;
    }
    took
}

/// An officer who adds documents to cases of their own.
pub struct Documents {
    desk: Desk,
    visitor: u32,
    case: String,
    added: u32,
}

impl Worker for Documents {
    async fn turn(&mut self) {
        if self.case.is_empty() || self.added == DOCUMENTS {
            self.visitor += 1;
            let request = desk::open(people::BUSY_OFFICE, self.visitor);
            self.case = self.desk.call(request).await.expect("a case").case_id;
            self.added = 0;
        } else {
            self.added += 1;
            self.desk.add(&self.case, &format!("д-{}", self.added)).await.expect("a document");
        }
    }
}

fn office(number: usize) -> String {
    format!("later-{number:02}")
}

/// Postpones visitors in all offices concurrently.
async fn put_off_all(cluster: &Cluster, leader: u64) {
    let officer = cluster.desk_at(leader, "operator", people::OFFICER);
    futures::stream::iter(0..OFFICES)
        .for_each_concurrent(OFFICES, async |number| {
            let office = office(number);
            let mut turn = tokio::time::interval(PUT_OFF_EVERY);
            for _ in 0..PUT_OFF {
                turn.tick().await;
                officer.take_ticket(&office, people::SERVICE).await.expect("a ticket");
                let called = officer.call_next(&office, "1").await.expect("the visitor");
                let request = proto::PutOffTicketRequest {
                    meta: None,
                    office: office.clone(),
                    ticket: Some(reference(&called)),
                    window: "1".into(),
                    minutes: 1,
                };
                officer.call(request).await.expect("put off");
            }
        })
        .await;
}

/// Loads the shipped catalogue and directory, services that require no documents, and offices for postponed
/// visitors.
async fn set_up(cluster: &Cluster) {
    let mut files = shipped_catalogue();
    files.push(proto::CatalogueFile { path: "services/measured.toml".into(), text: catalogue() });
    cluster.fill_with(&files).await;
    queue::wait_level(cluster).await;
    let admin = cluster.admin();
    let mut codes = vec![people::QUIET_OFFICE.to_owned()];
    for number in 0..OFFICES {
        let code = office(number);
        let quiet = people::offices().swap_remove(0);
        let office = proto::Office { code: code.clone(), kiosks: Vec::new(), ..quiet };
        let request = proto::PutOfficeRequest { meta: None, office: Some(office) };
        admin.call(request).await.expect("an office is taken");
        let window = proto::Window { office: code.clone(), number: "1".into(), ..Default::default() };
        let request = proto::PutWindowRequest { meta: None, window: Some(window) };
        admin.call(request).await.expect("a window is taken");
        codes.push(code);
    }
    let officer = people::people().into_iter().find(|person| person.person_id == people::OFFICER);
    let person = proto::OfficePerson { offices: codes, ..officer.expect("she is one of them") };
    let request = proto::PutPersonRequest { meta: None, person: Some(person) };
    admin.call(request).await.expect("a person is taken");
}

fn service(number: u32) -> String {
    format!("measured.s{number:02}")
}

/// Services made up for the measurement: terms of 10 to 39 calendar days, documents only when they apply.
fn catalogue() -> String {
    let mut text = String::from("format = 1\n");
    for number in 0..SERVICES {
        let source = "{ act = \"Вымышленный приказ № 1\", checked = 2026-01-01, against = \"вымысел\", verified = false }";
        // A string takes whatever is written to it.
        let _ = write!(
            text,
            "[[service]]\ncode = \"{code}\"\nname = {{ ru = \"Замер {number}\", en = \"Measured {number}\" }}\n\
             authority = \"mfc\"\ngroup = \"З\"\nreceivers = [\"person\"]\n\
             execution = {{ days = {days}, kind = \"calendar\" }}\n\
             documents = [{{ code = \"passport\", name = {{ ru = \"Паспорт\", en = \"Passport\" }}, \
             need = \"when_applies\", form = \"original\" }}]\n\
             source = {source}\ndocuments_source = {source}\n\
             delivery = {{ days = 0, kind = \"calendar\", source = {source} }}\n",
            code = service(number),
            days = 10 + number,
        );
    }
    text
}

/// Accepts every case with many calls under way.
pub async fn accept_all(clients: &[Client], cases: &[String]) {
    let accepted = futures::stream::iter(cases.iter().enumerate())
        .map(|(number, case)| {
            let client = &clients[number % clients.len()];
            write(client, desk::advance(case, Step::Accept(proto::AcceptStep {})))
        })
        .buffer_unordered(OPENERS);
    let count = accepted.fold(0_usize, async |count, _| count + 1).await;
    assert_eq!(count, cases.len());
}
