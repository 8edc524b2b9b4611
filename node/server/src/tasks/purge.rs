//! Completes erasures in the background (ADR 0024). The leader redacts the journal, and every node periodically
//! purges its own disk.

use okno_api::{failure::Failure, node_backend::NodeBackend};
use okno_cluster::api::Proposer;
use okno_domain::time::DAY_MS;
use okno_infra::alarms::{Alarms, Duty, Outcome, kinds::PURGE_FAILS};
use okno_settings::{at_least, section};
use okno_storage::{error::StorageError, keys, state::StateReader};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

/// The compaction takes hours on a large database, and says nothing meanwhile.
const PURGE: Duty = Duty { alarm: PURGE_FAILS, within: Duration::from_hours(24), ..Duty::new("purge") };
const REDACTION: Duty = Duty::new("journal redaction");
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const RETRY_AFTER: Duration = Duration::from_secs(600);
/// How long after the latest erasure the purges go on. An offline office may report on an erased case for days, and
/// what it sends passes through the log.
const LATE_MS: i64 = 30 * DAY_MS;
/// The file in the data directory that holds the replicated time at which the last periodic purge began.
const FILE: &str = "purged";

section! {
    /// The removal of erased records' remains from this node's disk. Nothing runs until a record is erased.
    pub struct PurgeSection {
        /// The longest time from an erasure to the start of the next purge. A purge rewrites about a third of the database.
        interval: Duration = Duration::from_secs(7 * 24 * 3_600), at_least(Duration::from_secs(1));
    }
}

/// Runs both tasks until the node stops.
pub async fn run(backend: Arc<NodeBackend>, settings: PurgeSection, data_dir: PathBuf) {
    let file = data_dir.join(FILE);
    tokio::select! {
        () = backend.stop.cancelled() => {}
        () = redact(&backend) => {}
        () = purge(&backend, settings.interval, &file) => {}
    }
}

async fn redact(backend: &NodeBackend) {
    loop {
        backend.alarms.progress(REDACTION);
        let (began, mut pause) = (Instant::now(), POLL_INTERVAL);
        if backend.cluster.role().leading_term().is_some() {
            let step = backend.redact_step(0).await;
            backend.alarms.report(REDACTION, &step);
            if matches!(step, Ok(true)) {
                // Half of the time is left to other work.
                pause = began.elapsed();
            }
        } else {
            backend.alarms.report(REDACTION, Outcome::Idle);
        }
        tokio::time::sleep(pause).await;
    }
}

async fn purge(backend: &Arc<NodeBackend>, interval: Duration, file: &Path) {
    // Nodes come due at different times, so that their disks are not all busy at once.
    let share = u32::try_from(backend.node_id % 4).unwrap_or(0);
    let interval_ms = i64::try_from((interval - interval / 16 * share).as_millis()).unwrap_or(i64::MAX);
    let mut last_ms = purged_at(file);
    loop {
        backend.alarms.sleep(PURGE, interval.min(RETRY_AFTER)).await;
        let now_ms = backend.query.applied().1;
        let purged = async {
            if !erasure_times(backend)?.is_some_and(|times| is_due(times, last_ms, interval_ms, now_ms)) {
                return Ok(false);
            }
            backend.purge().await.map(|()| true)
        };
        let purged = purged.await;
        backend.alarms.report(PURGE, outcome(&purged));
        if matches!(purged, Ok(true)) {
            last_ms = Some(now_ms);
            // Losing the file only causes an early purge.
            drop(std::fs::write(file, now_ms.to_string()));
        }
    }
}

/// `purged` is false if no purge was due, which is no success.
fn outcome<E: std::fmt::Display>(purged: &Result<bool, E>) -> Outcome {
    if matches!(purged, Ok(false)) { Outcome::Idle } else { purged.into() }
}

fn purged_at(file: &Path) -> Option<i64> {
    std::fs::read_to_string(file).ok().and_then(|text| text.trim().parse().ok())
}

/// Purges a standby's database when a node would, and returns the pause before the next call. The primary has redacted
/// the journal, and a standby has no log. Blocks.
pub fn standby_turn(
    reader: Option<&StateReader>,
    settings: &PurgeSection,
    data_dir: &Path,
    alarms: &Alarms,
) -> Duration {
    let (file, pause) = (data_dir.join(FILE), settings.interval.min(RETRY_AFTER));
    let Some(reader) = reader else { return pause };
    let times = || -> Result<Option<(i64, i64)>, StorageError> {
        let view = reader.view();
        let time = |key: Option<bytes::Bytes>| -> Result<Option<i64>, StorageError> {
            let Some(key) = key else { return Ok(None) };
            Ok(view.journal(keys::journal_index(&key)?.saturating_sub(1), 1)?.pop().map(|row| row.time_ms))
        };
        let first = view.rows(keys::TABLE_BY_INDEX, &[], &[], None, 1)?.pop().map(|(key, _)| key);
        Ok(time(first)?.zip(time(view.last_row(keys::TABLE_BY_INDEX)?)?))
    };
    let (interval_ms, now_ms) =
        (i64::try_from(settings.interval.as_millis()).unwrap_or(i64::MAX), reader.applied().1);
    let due =
        times().map(|times| times.is_some_and(|times| is_due(times, purged_at(&file), interval_ms, now_ms)));
    let purged = due.and_then(|due| if due { reader.purge().map(|()| true) } else { Ok(false) });
    alarms.report(PURGE, outcome(&purged));
    if matches!(purged, Ok(true)) {
        drop(std::fs::write(file, now_ms.to_string()));
    }
    pause
}

/// Returns the times of the first and the latest erasure, if there was any.
fn erasure_times(backend: &NodeBackend) -> Result<Option<(i64, i64)>, Failure> {
    backend.blocking_read(|| {
        let state = backend.query.snapshot()?;
        let Some(last) = state.last_erasure()? else { return Ok(None) };
        let time = |after| {
            state.erased_records(after, 1).map(|mut found| found.pop().map(|one| one.tombstone.at_ms))
        };
        Ok(time(0)?.zip(time(last - 1)?))
    })
}

fn is_due((first_ms, latest_ms): (i64, i64), purged_ms: Option<i64>, interval_ms: i64, now_ms: i64) -> bool {
    let since_ms = purged_ms.unwrap_or(first_ms);
    since_ms < latest_ms + LATE_MS && now_ms.saturating_sub(since_ms) >= interval_ms
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_purge_that_was_not_due_is_no_success() {
        let (alarms, data) = (Alarms::default(), tempfile::tempdir().unwrap());
        let state = okno_storage::state::StateStore::open(
            Arc::new(okno_storage::memory::MemoryEngine::new()),
            okno_ops::backup::verify::no_genesis(),
        )
        .unwrap();
        standby_turn(Some(&state.reader()), &PurgeSection::default(), data.path(), &alarms);
        assert!(alarms.duty_samples().is_empty());
    }

    #[test]
    fn purges_follow_an_erasure_within_the_interval_and_end_after_late_reports() {
        let day = |n: i64| n * DAY_MS;
        let due = |latest, purged: Option<i64>, now| {
            is_due((day(10), day(latest)), purged.map(day), day(7), day(now))
        };
        assert!(!due(10, None, 16) && due(10, None, 17));
        assert!(!due(10, Some(17), 23) && due(10, Some(38), 45));
        assert!(!due(10, Some(45), 400), "nothing was erased since");
        assert!(due(400, Some(45), 400));
    }
}
