//! Monitoring of office servers. The leader raises the alarms about an office's state, and each node those about its
//! own exchanges. Every node exports the metrics.

use okno_api::{
    backend::Backend,
    features::offices::{convert::reserved_numbers, servers::OfficeServers},
    sessions::now_ms,
};
use okno_cluster::api::Proposer;
use okno_domain::{
    office_sync::OfficeSync,
    time::{DAY_MS, MINUTE_MS},
};
use okno_infra::{
    alarms::{
        Alarms, Duty,
        kinds::{
            OFFICE_CASE_TOO_LARGE, OFFICE_EXCHANGE_FAILS, OFFICE_NUMBERS_LOW, OFFICE_TASKS_WAIT,
            OFFICE_WORKS_ALONE,
        },
        listing,
    },
    error_chain,
    metrics::Sample,
};
use okno_runtime::query::Snapshot;
use okno_storage::error::StorageError;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How long an office may be offline before the alarm is raised. A flapping link or a restart should not
/// alert anyone.
const OFFLINE_ALARM_MS: i64 = 5 * MINUTE_MS;
/// How long an office's task may stay open before the alarm is raised. It is longer than a weekend.
const TASK_ALARM_MS: i64 = 3 * DAY_MS;

/// The monitored state of one office. Durations are in milliseconds, and 0 means that the condition does not
/// apply.
struct OfficeStatus {
    sync: OfficeSync,
    offline_ms: i64,
    oldest_task_ms: i64,
}

fn read_statuses(snapshot: &Snapshot) -> Result<Vec<OfficeStatus>, StorageError> {
    let now_ms = now_ms().max(snapshot.time_ms);
    let age = |since_ms: i64| if since_ms == 0 { 0 } else { (now_ms - since_ms).max(0) };
    let statuses = |sync: OfficeSync| {
        let wanted = usize::from(sync.head().tasks_open != 0);
        let oldest = snapshot.office_tasks(sync.office(), 0, wanted)?.first().map_or(0, |task| task.found_ms);
        Ok(OfficeStatus { offline_ms: age(sync.head().alone_ms), oldest_task_ms: age(oldest), sync })
    };
    snapshot.office_syncs()?.into_iter().map(statuses).collect()
}

const DUTY: Duty = Duty::new("office checks");

/// Updates the office alarms until the node stops.
pub async fn run(backend: Arc<Backend>, servers: Arc<OfficeServers>, alarms: Arc<Alarms>) {
    // The offices that were low on reserved case numbers at the previous check. Reserves are refilled
    // quickly, so the alarm requires two consecutive low checks.
    let mut short_before = BTreeSet::new();
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = alarms.sleep(DUTY, POLL_INTERVAL) => {}
        }
        let failing = servers.repeats.lock().failing(servers.now_ms());
        alarms.set(OFFICE_EXCHANGE_FAILS, listing("the exchange fails", failing));
        match tokio::task::block_in_place(|| servers.owners.left_out(&backend.query.snapshot()?)) {
            Ok(cases) => alarms.set(OFFICE_CASE_TOO_LARGE, listing("served only online", cases)),
            Err(error) => tracing::warn!(error = error_chain(&error), "an oversized case cannot be read"),
        }
        let read = match servers.cluster().role().leading_term() {
            Some(_) => tokio::task::block_in_place(|| read_statuses(&backend.query.snapshot()?)),
            None => Ok(Vec::new()),
        };
        alarms.report(DUTY, &read);
        let Ok(statuses) = read else { continue };
        let offline = statuses.iter().filter(|one| one.offline_ms >= OFFLINE_ALARM_MS);
        let offline =
            offline.map(|one| format!("{} for {} min", one.sync.office(), one.offline_ms / MINUTE_MS));
        alarms.set(OFFICE_WORKS_ALONE, listing("without its line", offline));
        let waiting = statuses.iter().filter(|one| one.oldest_task_ms >= TASK_ALARM_MS);
        let waiting =
            waiting.map(|one| format!("{} for {} days", one.sync.office(), one.oldest_task_ms / DAY_MS));
        alarms.set(OFFICE_TASKS_WAIT, listing("tasks are open", waiting));
        let syncs = statuses.iter().map(|one| &one.sync).filter(|sync| sync.in_charge().is_some());
        let short: Vec<_> =
            syncs.filter(|sync| reserved_numbers(sync) * 2 < u64::from(sync.head().reserve)).collect();
        let still = short.iter().filter(|sync| short_before.contains(sync.office()));
        let still = still.map(|sync| format!("{} has {}", sync.office(), reserved_numbers(sync)));
        alarms.set(OFFICE_NUMBERS_LOW, listing("under half of the reserve of case numbers", still));
        short_before = short.iter().map(|sync| sync.office().to_owned()).collect::<BTreeSet<String>>();
    }
}

/// Returns the metrics of every office that has or had an office server.
pub fn samples(snapshot: &Snapshot) -> Result<Vec<Sample>, StorageError> {
    let mut samples = Vec::new();
    for OfficeStatus { sync, offline_ms, oldest_task_ms } in read_statuses(snapshot)? {
        let metrics = [
            ("okno_outpost_alone_seconds", offline_ms as f64 / 1e3),
            ("okno_outpost_numbers", reserved_numbers(&sync) as f64),
            ("okno_outpost_oldest_task_seconds", oldest_task_ms as f64 / 1e3),
            ("okno_outpost_tasks", f64::from(sync.head().tasks_open)),
        ];
        let label = format!("office=\"{}\"", sync.office());
        samples.extend(metrics.map(|(name, value)| Sample::labelled(name, label.clone(), value)));
    }
    Ok(samples)
}
