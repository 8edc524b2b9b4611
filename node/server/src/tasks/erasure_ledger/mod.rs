//! Keeps a restore from bringing erased people back (ADR 0024). This module writes each erasure to the ledger on every
//! backup target of the node, and [`repeat`] erases the ledger's records again after a restore or recovery.
//!
//! Every node writes, because nodes may have different targets. On a shared one, it skips what another has written.

pub mod repeat;

use okno_api::node_backend::NodeBackend;
use okno_infra::{
    alarms::{Alarms, kinds},
    error_chain,
};
use okno_ops::backup::{
    BackupError,
    ledger::{Erased, Ledger, RECORDS_MAX, note_end},
    target::{Place, Target},
};
use okno_runtime::erasure::ErasedRecord;
use okno_storage::error::StorageError;
use parking_lot::Mutex;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio_util::sync::CancellationToken;

/// The interval between looks for a new erasure.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after a write or a failure, so that a long run of erasures makes few files.
const WRITE_PAUSE: Duration = Duration::from_secs(1);
/// How often the whole ledger is listed, to notice a replaced medium or a deleted file.
const LIST_EVERY: Duration = Duration::from_secs(60);
/// How often the cluster's files are read again, to notice damage.
const READ_EVERY: Duration = Duration::from_secs(24 * 3_600);
/// How long an erasure may be missing from a ledger before an alarm is raised.
const LAG_MAX: Duration = Duration::from_secs(10);

/// What one target's writer has achieved.
#[derive(Default)]
struct Progress {
    /// The log index up to which the ledger has all erasures.
    reached: u64,
    error: Option<String>,
}

struct Writer {
    backend: Arc<NodeBackend>,
    place: Place,
    progress: Arc<Mutex<Progress>>,
    listed: Option<Instant>,
    read: Option<Instant>,
}

fn last_erasure(backend: &NodeBackend) -> Result<u64, StorageError> {
    Ok(backend.query.snapshot()?.last_erasure()?.unwrap_or_default())
}

fn erased(record: ErasedRecord) -> Erased {
    let ErasedRecord { index, entity, tombstone } = record;
    let summary = serde_json::to_value(&tombstone.record).unwrap_or_default();
    let ground = tombstone.ground.name().to_owned();
    Erased { index, entity: entity.to_string(), at_ms: tombstone.at_ms, ground, act: tombstone.act, summary }
}

impl Writer {
    /// Writes what the ledger lacks. Returns false if there was no need to touch the target.
    fn turn(&mut self) -> Result<bool, BackupError> {
        let is_due = |done: Option<Instant>, every| done.is_none_or(|at| at.elapsed() >= every);
        let (last, mut reached) = (last_erasure(&self.backend)?, self.progress.lock().reached);
        let list = is_due(self.listed, LIST_EVERY);
        if last == 0 || (reached >= last && !list) {
            return Ok(false);
        }
        let cluster = self.backend.cluster.status().cluster;
        let target = Target::open(self.place.clone())?;
        let ledger = Ledger::on(&target, &self.backend.cluster.origin().1);
        reached = ledger.reached(cluster, if list { 0 } else { reached })?;
        loop {
            self.progress.lock().reached = reached;
            if reached >= last {
                break;
            }
            let records = self.backend.query.snapshot()?.erased_records(reached, RECORDS_MAX)?;
            if records.is_empty() {
                break;
            }
            reached =
                ledger.append(cluster, reached, &records.into_iter().map(erased).collect::<Vec<_>>())?;
        }
        note_end(&target.folder(cluster), reached)?;
        if list {
            self.listed = Some(Instant::now());
        }
        if is_due(self.read, READ_EVERY) {
            (self.read, self.listed) = (Some(Instant::now()), None);
            ledger.remove_damaged(cluster)?;
        }
        Ok(true)
    }

    fn run(mut self, stop: &CancellationToken) {
        while !stop.is_cancelled() {
            let outcome = self.turn();
            let pause = if matches!(outcome, Ok(false)) { POLL_INTERVAL } else { WRITE_PAUSE };
            if outcome.is_err() {
                // The medium may come back without its files.
                self.listed = None;
            }
            self.progress.lock().error = outcome.err().map(|error| error_chain(&error));
            std::thread::sleep(pause);
        }
    }
}

/// Starts a writer's thread for each target, and returns the task that raises their alarm. The threads run until
/// `stop_writing` is cancelled, and shutdown does not wait for them, because a target may hang.
pub fn start(
    backend: &Arc<NodeBackend>,
    places: &[Place],
    alarms: Arc<Alarms>,
    stop_writing: &CancellationToken,
) -> std::io::Result<impl Future<Output = ()> + use<>> {
    let mut watched = Vec::new();
    for place in places {
        let (progress, stop) = (Arc::<Mutex<Progress>>::default(), stop_writing.clone());
        watched.push((place.root().display().to_string(), progress.clone(), None));
        let writer =
            Writer { backend: backend.clone(), place: place.clone(), progress, listed: None, read: None };
        std::thread::Builder::new().name("erasure-ledger".into()).spawn(move || writer.run(&stop))?;
    }
    Ok(watch(backend.clone(), watched, alarms))
}

/// A target's name and progress, and the erasure that it is waited for since some time.
type Watched = (String, Arc<Mutex<Progress>>, Option<(u64, Instant)>);

async fn watch(backend: Arc<NodeBackend>, mut targets: Vec<Watched>, alarms: Arc<Alarms>) {
    let work = async {
        while !targets.is_empty() {
            tokio::time::sleep(WRITE_PAUSE).await;
            let Ok(last) = backend.blocking_read(|| last_erasure(&backend)) else { continue };
            let mut reasons = Vec::new();
            for (name, progress, awaited) in &mut targets {
                let progress = progress.lock();
                let behind = (progress.reached < last).then(|| (last, Instant::now()));
                *awaited = awaited.filter(|(index, _)| progress.reached < *index).or(behind);
                if let Some((index, _)) = awaited.filter(|(_, since)| since.elapsed() >= LAG_MAX) {
                    let cause = progress.error.as_deref().unwrap_or("the target is slow or hangs");
                    reasons.push(format!("{name} lacks the erasures up to entry {index}: {cause}"));
                }
            }
            alarms.set(kinds::ERASURE_LEDGER_BEHIND, (!reasons.is_empty()).then(|| reasons.join("; ")));
        }
    };
    backend.stop.run_until_cancelled(work).await;
}
