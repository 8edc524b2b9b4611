//! Fills the feeds from the event journal (`docs/administrator/feeds.md`). For each enabled feed, the leader
//! reads the journal and sends the relevant entries to the feed entity. The task has no durable state: the
//! cursor belongs to the feed, and a new leader continues from it.

use okno_api::node_backend::NodeBackend;
use okno_cluster::api::Proposer;
use okno_domain::{
    feed::{Batch, Command, Reply, Root, Source},
    level,
    registry::{AnyCommand, AnyReply},
    time::HOUR_MS,
};
use okno_infra::{
    alarms::{Duty, Outcome, kinds::FEED_BEHIND},
    metrics::Sample,
};
use okno_runtime::{CallResult, query::Snapshot};
use okno_storage::error::StorageError;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The number of journal entries read per page.
const PAGE: usize = 1_024;
/// The pause after a page, as a multiple of the time the read took. This limits reading to a quarter of one
/// core.
const PAUSE_FACTOR: u32 = 3;
/// The number of journal entries with nothing for the feed after which an empty batch is sent to advance its
/// cursor. It is large because each batch writes a journal entry itself.
const IDLE_ENTRIES: u64 = 10_000;
/// The alarm is raised when an undelivered event is this old, or when a feed has been blocked for
/// `STUCK_FOR`.
const BEHIND_MS: i64 = 4 * HOUR_MS;
const STUCK_FOR: Duration = Duration::from_secs(600);

struct FeedReader {
    source: Source,
    /// The feed's cursor at the last read, and the log index up to which that read found nothing for the
    /// feed. While the cursor is unchanged, the next read resumes from that index.
    scanned: (u64, u64),
    /// The alarm text for this feed, if it is behind.
    alarm: Option<String>,
}

/// Fills all feeds whenever this node is the leader. Returns when the node stops.
pub async fn run(backend: Arc<NodeBackend>) {
    let mut readers = Source::ALL.map(|source| FeedReader { source, scanned: (0, 0), alarm: None });
    let mut pause = POLL_INTERVAL;
    loop {
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = tokio::time::sleep(pause) => {}
        }
        pause = POLL_INTERVAL;
        let leads =
            backend.platform.level() >= level::STATE && backend.cluster.role().leading_term().is_some();
        for reader in &mut readers {
            let duty = Duty {
                name: reader.source.name(),
                alarm: FEED_BEHIND,
                patience: STUCK_FOR,
                within: STUCK_FOR,
            };
            backend.alarms.progress(duty);
            if !leads {
                backend.alarms.report(duty, Outcome::Idle);
                continue;
            }
            let again = reader.send_batch(&backend).await;
            let cause = again.as_ref().err().map(|why| format!(" ({why})")).unwrap_or_default();
            let behind = reader.alarm.take().map(|behind| Outcome::Paused(behind + &cause));
            backend.alarms.report(duty, behind.unwrap_or_else(|| (&again).into()));
            pause = pause.min(again.unwrap_or(pause));
        }
    }
}

impl FeedReader {
    /// Sends one batch to the feed, and returns the delay before the next one.
    async fn send_batch(&mut self, backend: &NodeBackend) -> Result<Duration, String> {
        let began = Instant::now();
        let read = tokio::task::block_in_place(|| self.read(backend));
        let rest = began.elapsed() * PAUSE_FACTOR;
        let Some((batch, applied, stall)) = read.map_err(|error| okno_infra::error_chain(&error))? else {
            return Ok(POLL_INTERVAL);
        };
        let through = batch.through;
        if batch.items.is_empty() && batch.visits.is_empty() && through - batch.after < IDLE_ENTRIES {
            self.scanned = (batch.after, through);
        } else {
            let take = AnyCommand::Feed(Command::Take(Box::new(batch)));
            match backend
                .internal_command(self.source.entity(), take, "", backend.platform.limits().command)
                .await
            {
                CallResult::Done { reply: AnyReply::Feed(Reply::Taken(true)), .. } => {}
                // The next read of the cursor shows whether the batch was accepted.
                CallResult::Done { .. } => return Ok(POLL_INTERVAL),
                CallResult::Refused(refusal) => return Err(refusal.reason),
                CallResult::NotApplied { reason, .. } | CallResult::Unknown { reason } => return Err(reason),
            }
        }
        stall.map_or(Ok(if through < applied { rest } else { POLL_INTERVAL }), Err)
    }

    /// Returns the next batch, the journal's last applied index, and the reason if the batch ended early.
    /// Returns `None` if the feed accepts no batch now.
    fn read(&mut self, backend: &NodeBackend) -> Result<Option<(Batch, u64, Option<String>)>, StorageError> {
        // It is harmless if the directory is newer than the entries.
        let (snapshot, world) = (backend.query.snapshot()?, backend.query.world());
        let Some(root) = snapshot.feed_head(self.source)? else { return Ok(None) };
        let age_ms = age_ms(&root, &snapshot);
        if age_ms > BEHIND_MS {
            let hours = age_ms / HOUR_MS;
            self.alarm = Some(format!("what happened {hours} hours ago is not delivered yet"));
        }
        if !root.takes() {
            return Ok(None);
        }
        let scanned = if self.scanned.0 == root.cursor { self.scanned.1 } else { root.cursor };
        let (batch, stall) = snapshot.feed_batch((self.source, &root), &world, scanned, PAGE)?;
        Ok(Some((batch, snapshot.applied_index, stall.map(|stall| stall.to_string()))))
    }
}

fn age_ms(root: &Root, snapshot: &Snapshot) -> i64 {
    root.oldest_ms.map_or(0, |at| snapshot.time_ms.saturating_sub(at).max(0))
}

/// Returns the metrics of every feed that has ever been enabled.
pub fn samples(snapshot: &Snapshot) -> Result<Vec<Sample>, StorageError> {
    let mut samples = Vec::new();
    for source in Source::ALL {
        let Some(root) = snapshot.feed_head(source)? else { continue };
        let metrics = [
            ("okno_feed_messages", f64::from(root.held)),
            ("okno_feed_oldest_seconds", age_ms(&root, snapshot) as f64 / 1e3),
            ("okno_feed_delivered_total", root.delivered as f64),
            ("okno_feed_given_up_total", root.given_up as f64),
        ];
        let label = format!("feed=\"{}\"", source.name());
        samples.extend(metrics.map(|(name, value)| Sample::labelled(name, label.clone(), value)));
    }
    Ok(samples)
}
