//! Monitoring of office servers. The leader raises the alarms, and every node exports the metrics.

use okno_api::{backend::Backend, features::offices::convert::numbers, sessions::now_ms};
use okno_cluster::{ClusterHandle, api::Proposer};
use okno_domain::{
    office_sync::Outpost,
    time::{DAY_MS, MINUTE_MS},
};
use okno_infra::{
    alarms::{
        Alarms,
        kinds::{OFFICE_NUMBERS_LOW, OFFICE_TASKS_WAIT, OFFICE_WORKS_ALONE},
    },
    chain,
    metrics::Sample,
};
use okno_runtime::query::Snapshot;
use okno_storage::error::StorageError;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

const LOOK_EVERY: Duration = Duration::from_secs(5);
/// How long an office may be offline before the alarm is raised. A flapping link or a restart should not
/// alert anyone.
const ALONE_FOR_MS: i64 = 5 * MINUTE_MS;
/// How long an office's task may stay open before the alarm is raised. It is longer than a weekend.
const TASK_WAITS_MS: i64 = 3 * DAY_MS;
/// The maximum number of offices listed in one alarm.
const NAMED_MAX: usize = 10;

/// The monitored state of one office. Durations are in milliseconds, and 0 means that the condition does not
/// apply.
struct Seen {
    outpost: Outpost,
    alone_ms: i64,
    oldest_task_ms: i64,
}

fn look(snapshot: &Snapshot) -> Result<Vec<Seen>, StorageError> {
    let now_ms = now_ms().max(snapshot.time_ms);
    let age = |since_ms: i64| if since_ms == 0 { 0 } else { (now_ms - since_ms).max(0) };
    let seen = |outpost: Outpost| {
        let wanted = usize::from(outpost.head().tasks_open != 0);
        let oldest =
            snapshot.office_tasks(outpost.office(), 0, wanted)?.first().map_or(0, |task| task.found_ms);
        Ok(Seen { alone_ms: age(outpost.head().alone_ms), oldest_task_ms: age(oldest), outpost })
    };
    snapshot.outposts()?.into_iter().map(seen).collect()
}

/// Updates the office alarms until the node stops. They are raised only while this node is the leader.
pub async fn keep(backend: Arc<Backend>, cluster: Arc<ClusterHandle>, alarms: Arc<Alarms>) {
    // Blocks of case numbers are refilled quickly, so an office is reported only if it is short in two
    // consecutive checks.
    let mut short_before = BTreeSet::new();
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = tokio::time::sleep(LOOK_EVERY) => {}
        }
        let read = match cluster.role().leading_term() {
            Some(_) => tokio::task::block_in_place(|| look(&backend.query.snapshot()?)),
            None => Ok(Vec::new()),
        };
        let seen = read.unwrap_or_else(|error| {
            tracing::warn!(error = chain(&error), "the offices' outposts cannot be read");
            Vec::new()
        });
        let alone = seen.iter().filter(|one| one.alone_ms >= ALONE_FOR_MS);
        let alone = alone.map(|one| format!("{} for {} min", one.outpost.office(), one.alone_ms / MINUTE_MS));
        alarms.set(OFFICE_WORKS_ALONE, named("without its line", alone));
        let waiting = seen.iter().filter(|one| one.oldest_task_ms >= TASK_WAITS_MS);
        let waiting =
            waiting.map(|one| format!("{} for {} days", one.outpost.office(), one.oldest_task_ms / DAY_MS));
        alarms.set(OFFICE_TASKS_WAIT, named("tasks are open", waiting));
        let outposts = seen.iter().map(|one| &one.outpost).filter(|outpost| outpost.in_charge().is_some());
        let short: Vec<_> =
            outposts.filter(|outpost| numbers(outpost) * 2 < u64::from(outpost.head().reserve)).collect();
        let still = short.iter().filter(|outpost| short_before.contains(outpost.office()));
        let still = still.map(|outpost| format!("{} has {}", outpost.office(), numbers(outpost)));
        alarms.set(OFFICE_NUMBERS_LOW, named("under half of the reserve of case numbers", still));
        short_before = short.iter().map(|outpost| outpost.office().to_owned()).collect::<BTreeSet<String>>();
    }
}

/// Formats an alarm text that lists the offices. Returns `None` if there are none.
fn named(what: &str, offices: impl Iterator<Item = String>) -> Option<String> {
    let offices: Vec<_> = offices.collect();
    let (shown, others) = offices.split_at(offices.len().min(NAMED_MAX));
    let more = if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
    (!shown.is_empty()).then(|| format!("{what}: {}{more}", shown.join(", ")))
}

/// Returns the metrics of every office that has or had an office server.
pub fn samples(snapshot: &Snapshot) -> Result<Vec<Sample>, StorageError> {
    let mut samples = Vec::new();
    for Seen { outpost, alone_ms, oldest_task_ms } in look(snapshot)? {
        let figures = [
            ("okno_outpost_alone_seconds", alone_ms as f64 / 1e3),
            ("okno_outpost_numbers", numbers(&outpost) as f64),
            ("okno_outpost_oldest_task_seconds", oldest_task_ms as f64 / 1e3),
            ("okno_outpost_tasks", f64::from(outpost.head().tasks_open)),
        ];
        let label = format!("office=\"{}\"", outpost.office());
        samples.extend(figures.map(|(name, value)| Sample::labelled(name, label.clone(), value)));
    }
    Ok(samples)
}
