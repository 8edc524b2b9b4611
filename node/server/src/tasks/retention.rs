//! Erases the records whose retention term is over. The leader scans the indexes from time to time, and sends `Erase`
//! commands at a bounded pace.
//!
//! The task keeps no state. An erased record leaves the indexes, so a new leader's scan finds exactly what remains.
//! Each record checks its term and its restrictions again when it decides.

use futures::{StreamExt, stream};
use okno_api::node_backend::NodeBackend;
use okno_cluster::api::Proposer;
use okno_domain::{
    entity::{EntityRef, Kind},
    erasure::Order,
    level,
    method::Method,
    privacy::RecordClass,
};
use okno_infra::{
    alarms::{Duty, Outcome},
    security_log::{Action, Event},
};
use okno_runtime::{CallResult, query::privacy::RetentionScan};
use okno_storage::{error::StorageError, priority};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

const DUTY: Duty = Duty::new("retention");
const RETRY_AFTER: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The least time for each erasure. It allows 400 a second, or 100,000 in about four minutes.
const ERASURE_INTERVAL: Duration = Duration::from_micros(2_500);
/// The number of concurrent erasures. They share an fsync, and an officer's command waits behind only these.
const CONCURRENCY: usize = 16;
/// The number of erasures between two pauses, which is also the number that one audit record names.
const BATCH: usize = 50;
/// The pause after a step of a scan, as a multiple of the step's time. This limits a scan to a quarter of one core.
const PAUSE_FACTOR: u32 = 3;
/// The pause between scans, as a multiple of the time spent reading, and its bounds. A change of the directory ends it.
const RESCAN_FACTOR: u32 = 100;
const RESCAN: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(3_600));

/// What one scan has done.
#[derive(Debug, Default)]
struct Scanned {
    erased: usize,
    /// The number of records whose erasure was not applied, or has an unknown outcome.
    postponed: usize,
    reading: Duration,
}

/// Applies the retention terms whenever this node is the leader. Returns when the node stops.
pub async fn run(backend: Arc<NodeBackend>) {
    // The directory version of the last scan, whether the time was on probation, and the uptime of the next scan.
    let mut last: Option<((u64, bool), Duration)> = None;
    let uptime = || Duration::from_millis(okno_infra::uptime::millis().unsigned_abs());
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = backend.alarms.sleep(DUTY, POLL_INTERVAL) => {}
        }
        if !may_erase(&backend) {
            backend.alarms.report(DUTY, Outcome::Idle);
            last = None;
            continue;
        }
        let world = backend.query.world();
        let version = (world.directory.version(), backend.time.probation(&backend.cluster).is_some());
        if last.is_some_and(|(seen, next)| seen == version && uptime() < next) {
            continue;
        }
        if world.directory.privacy().is_paused(backend.cluster.origin().0) {
            let reason = "the terms are paused after a restore: check the holds, then set a term again";
            backend.alarms.report(DUTY, Outcome::Paused(reason.to_owned()));
            last = Some((version, uptime() + RESCAN.1));
            continue;
        }
        let pause = match scan(&backend).await {
            Ok(Scanned { erased, postponed, reading }) => {
                if erased + postponed > 0 {
                    tracing::info!(erased, postponed, "records whose retention term is over were erased");
                }
                let failed = (postponed > 0).then(|| format!("{postponed} records could not be erased"));
                backend.alarms.report(DUTY, failed.map_or(Outcome::Done, Outcome::Failed));
                // Back off less while work remains, but do not let one quarantined record cause constant scans.
                (reading * if postponed > 0 { PAUSE_FACTOR } else { RESCAN_FACTOR }).clamp(RESCAN.0, RESCAN.1)
            }
            Err(error) => {
                backend.alarms.report(DUTY, Outcome::Failed(okno_infra::error_chain(&error)));
                RETRY_AFTER
            }
        };
        last = Some((version, uptime() + pause));
    }
}

fn may_erase(backend: &NodeBackend) -> bool {
    backend.platform.level() >= level::LIFE_CYCLE
        && backend.cluster.role().leading_term().is_some()
        && !backend.stop.is_cancelled()
}

/// Scans all records that have a term. It ends early if the node stops or loses leadership.
async fn scan(backend: &NodeBackend) -> Result<Scanned, StorageError> {
    let mut scan = RetentionScan::new(backend.query.world().directory.privacy(), &RecordClass::ALL);
    let mut scanned = Scanned::default();
    while !scan.is_done() && may_erase(backend) {
        backend.alarms.progress(DUTY);
        let (began, world) = (Instant::now(), backend.query.world());
        let step = || {
            let snapshot = backend.query.snapshot()?;
            scan.step(
                &snapshot,
                world.directory.privacy(),
                snapshot.time_ms.min(backend.time.trusted_ms(&backend.cluster)),
            )
        };
        let mut due = tokio::task::block_in_place(|| priority::run_low(step))?;
        let reading = began.elapsed();
        scanned.reading += reading;
        due.retain(|record| !record.suspended);
        for batch in due.chunks(BATCH) {
            if !may_erase(backend) {
                break;
            }
            backend.alarms.progress(DUTY);
            let earliest = Instant::now() + ERASURE_INTERVAL * u32::try_from(batch.len()).unwrap_or(u32::MAX);
            erase(backend, batch.iter().map(|record| record.entity.clone()).collect(), &mut scanned).await;
            tokio::time::sleep_until(earliest.into()).await;
        }
        tokio::time::sleep_until((began + reading * (1 + PAUSE_FACTOR)).into()).await;
    }
    Ok(scanned)
}

/// Erases a batch of records, and records that in the audit trail.
async fn erase(backend: &NodeBackend, records: Vec<EntityRef>, scanned: &mut Scanned) {
    let calls = records.into_iter().map(|record| async move {
        let command = Order::by_term().command(record.kind)?;
        let result =
            backend.internal_command(record.clone(), command, "", backend.platform.limits().command).await;
        Some((record, result))
    });
    let results: Vec<_> = stream::iter(calls).buffer_unordered(CONCURRENCY).collect().await;
    let (mut count, mut cases) = (0, Vec::new());
    for (record, result) in results.into_iter().flatten() {
        match result {
            CallResult::Done { .. } => {
                count += 1;
                cases.extend((record.kind == Kind::Case).then_some(record.id));
            }
            // The record or its term has changed since the scan.
            CallResult::Refused(_) => {}
            CallResult::NotApplied { .. } | CallResult::Unknown { .. } => scanned.postponed += 1,
        }
    }
    scanned.erased += count;
    if count > 0 {
        let (principal, method) = (format!("node/{}", backend.node_id), Method::EraseRecord.path);
        let subject = format!("ground=term records={count}");
        let mut event = Event::new(Action::Changed, principal, String::new(), method.to_owned(), subject);
        event.cases = cases;
        // The tombstones are the record that the law requires, so a failed log does not stop the erasure.
        if backend.security.record(event).is_err() {
            tracing::warn!(count, "erasures are missing from the security log");
        }
    }
}
