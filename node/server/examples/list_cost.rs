//! Measures work lists over a million cases, for `docs/operator/performance.md`. It fails if a query exceeds 300 ms.
//!
//! `cargo run --release -p okno-node --example list_cost [CASES]`
//!
//! It applies one commit per case to a temporary RocksDB store, with the case's root, applicant, officer and index
//! rows, and reopens the store so that the block cache is empty. The cases span a year, and those of the last tenth
//! are unfinished. One of the 50 offices has a fifth of them. The times exclude gRPC and rendering.

use anyhow::{Context, Result, anyhow, ensure};
use bytes::Bytes;
use okno_domain::{
    case::{self, Assignment, Case, DueDates, Edition, Lifecycle, Part, Root, Stamp, State},
    catalogue::{Deadline, Route, ServiceDeadlines},
    entity::{Entity, Kind, Principal},
    people::{Applicant, Person, PersonName},
    time::{DAY_MS, local_date, plus_days},
};
use okno_runtime::{
    Snapshot,
    codec::{self, RecordKind},
    query::work_lists::{Filter, Order, ROWS_MAX, Request, Urgency},
};
use okno_storage::{
    commit::{Body, Commit, CommitId, EntityKey, Origin, Outcome, PartChange, Record, RowChange, Value},
    level::FEATURE_LEVEL,
    log::{EntryKind, LogEntry},
    rocks::{RocksEngine, RocksOptions},
    state::{Genesis, StateStore},
};
use std::{
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};
use uuid::Uuid;

const NOW_MS: i64 = 1_800_000_000_000;
const OFFICES: u64 = 50;
const BATCH: usize = 1_000;
const RUNS: usize = 11;
const TARGET: Duration = Duration::from_millis(300);

/// Returns the id, root and parts of the `n`-th of `total` cases.
fn sample(n: u64, total: u64) -> (String, Root, Vec<(String, Part)>) {
    let id = okno_domain::ids::derived(Uuid::from_u128(n.into()), 1);
    let random = |shift: u32, below: u64| (id.as_u64_pair().1 >> shift) % below;
    let at_ms = NOW_MS - 365 * DAY_MS * (total - n) as i64 / total as i64;
    let (day, outcome) = (local_date(at_ms, 0), case::Outcome::Result);
    let office = if random(0, 5) == 0 { 0 } else { 1 + random(8, OFFICES - 1) };
    let officer = format!("officer-{office}-{}", random(16, 20));
    let deadline = Deadline { date: plus_days(day, 20 + random(24, 20) as i32), provisional: None };
    let by = Principal { kind: "operator".into(), id: officer.clone() };
    let root = Root {
        office: format!("office-{office}"),
        service: format!("authority.service-{}", random(32, 400)),
        life: match n % 10 {
            _ if n <= total / 10 * 9 => Lifecycle::Issued { at_ms, outcome, received_by: String::new() },
            0 => Lifecycle::Accepted,
            1..=3 => Lifecycle::ReadyForIssue { since_ms: at_ms, outcome, keep_until: None },
            _ => Lifecycle::AtAuthority { since_ms: at_ms },
        },
        opened: Some(Stamp { at_ms, by, workstation: String::new(), window: String::new() }),
        due: Some(DueDates {
            accepted_ms: at_ms,
            accepted_on: day,
            catalogue_version: 1,
            deadlines: ServiceDeadlines { execution: deadline.clone(), ready: deadline },
            verified: true,
            transfer: Some(plus_days(day, 2)),
        }),
        edition: Some(Edition { has_result_kinds: false, number: 1, route: Route::Authority }),
        ..Root::default()
    };
    let name = PersonName { last_name: "Образцов".into(), ..PersonName::default() };
    let applicant = Part::Applicant(Arc::new(Applicant::Person(Person { name, ..Person::default() })));
    let officer = Part::Listed(Some(Arc::new(Assignment { officer, since_ms: at_ms, by_load: false })));
    (id.to_string(), root, vec![("applicant:0001".into(), applicant), ("officer:0001".into(), officer)])
}

fn record(kind: RecordKind, content: &impl serde::Serialize) -> Result<Record> {
    codec::encode_at(kind, FEATURE_LEVEL, content).map_err(|error| anyhow!("{error:?}"))
}

fn value(kind: RecordKind, content: &impl serde::Serialize) -> Result<Value> {
    let record = record(kind, content)?;
    Ok(Value { tag: record.tag, body: Body::Inline(record.body) })
}

fn entry(n: u64, total: u64) -> Result<LogEntry> {
    let (id, root, parts) = sample(n, total);
    let entity = EntityKey::parse(&format!("case/{id}"))?;
    let mut commit = Commit::bare(entity, CommitId { term: 1, counter: n }, CommitId::NONE, NOW_MS);
    commit.origin = Some(Origin { principal: "node/1".into(), workstation: String::new(), request: None });
    // Storage takes rows only from a commit with an event.
    commit.events.push(record(RecordKind::Event(Kind::Case), &case::Event::TimersSet)?);
    commit.root = Some(value(RecordKind::Root(Kind::Case), &root)?);
    let case = Case::load(&id, root, parts.clone());
    let mut rows = case.rows(None);
    for (name, part) in parts {
        rows.extend(case.rows(Some(&name)));
        commit
            .parts
            .push(PartChange { part: name.into(), value: Some(value(RecordKind::Part(Kind::Case), &part)?) });
    }
    commit.rows.extend(rows.into_iter().map(|row| RowChange {
        table: row.table.number(),
        key: row.key.into(),
        value: Some(None),
    }));
    Ok(LogEntry { index: n, term: 1, kind: EntryKind::Normal, data: commit.encode()? })
}

fn open(folder: &Path) -> Result<StateStore> {
    let engine = Arc::new(RocksEngine::open(folder, &RocksOptions::default())?);
    Ok(StateStore::open(engine, Genesis { chain: [7; 32], conf_state: Bytes::new() })?)
}

fn fill(folder: &Path, total: u64) -> Result<()> {
    let mut store = open(folder)?;
    for first in (1..=total).step_by(BATCH) {
        let entries = (first..=total).take(BATCH).map(|n| entry(n, total)).collect::<Result<Vec<_>>>()?;
        let applied = store.apply(&entries, first + entries.len() as u64 - 1)?;
        ensure!(
            applied.entries.iter().all(|entry| entry.outcome == Outcome::Applied),
            "a commit was not applied"
        );
    }
    Ok(())
}

/// Returns the measured filters, without their offices.
fn filters() -> [(&'static str, Filter, Order); 8] {
    let unfinished = Filter::default;
    let any = || Filter { states: State::ALL.into(), ..Filter::default() };
    let ago = |days: i32| Some(plus_days(local_date(NOW_MS, 0), -days));
    let service = || Some("authority.service-7".to_owned());
    [
        ("unfinished", unfinished(), Order::Newest),
        ("unfinished, by deadline", unfinished(), Order::Deadline),
        ("overdue", Filter { urgency: Some(Urgency::Overdue), ..unfinished() }, Order::Deadline),
        ("one officer", Filter { officers: vec!["officer-0-3".into()], ..unfinished() }, Order::Deadline),
        ("issued", Filter { states: vec![State::Issued], ..any() }, Order::Newest),
        ("one service", Filter { service: service(), ..any() }, Order::Newest),
        (
            "one service and month",
            Filter { service: service(), opened_from: ago(200), opened_to: ago(170), ..any() },
            Order::Oldest,
        ),
        ("no match", Filter { officers: vec![String::new()], ..any() }, Order::Newest),
    ]
}

fn main() -> Result<()> {
    let total = std::env::args()
        .nth(1)
        .map_or(Ok(1_000_000), |text| text.parse::<u64>())
        .context("the number of cases")?;
    let (folder, begun) = (tempfile::tempdir()?, Instant::now());
    fill(folder.path(), total)?;
    let store = open(folder.path())?;
    println!("{total} cases were stored in {:.0?}", begun.elapsed());
    let mut worst = Duration::ZERO;
    for (scope, offices) in [("largest office", 1), ("region", OFFICES)] {
        for (name, mut filter, order) in filters() {
            filter.offices = (0..offices).map(|office| (format!("office-{office}"), 0)).collect();
            let request = Request {
                filter: &filter,
                order,
                after: &[],
                size: 25,
                now_ms: NOW_MS,
                indexed: true,
                has_queues: true,
                rows_max: ROWS_MAX,
            };
            let (mut times, mut found) = (Vec::new(), String::new());
            for _ in 0..RUNS {
                let begun = Instant::now();
                let page = Snapshot::of(store.reader().view())?.work_list(request)?;
                times.push(begun.elapsed());
                let count: u32 = page.states.iter().map(|(_, count)| count).sum();
                found = format!("{} of {count}{}", page.cases.len(), if page.complete { "" } else { "+" });
            }
            times.sort();
            let (median, longest) = (times[RUNS / 2], times[RUNS - 1]);
            println!("{scope:<15} {name:<24} {found:<15} median {median:>6.0?}, longest {longest:>6.0?}");
            worst = worst.max(longest);
        }
    }
    ensure!(worst <= TARGET, "the slowest query took {worst:.0?}, and the target is {TARGET:?}");
    Ok(())
}
