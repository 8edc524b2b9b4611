//! The scrubber periodically reads the whole store at a low rate, to detect corruption before the data is
//! needed (`okno_storage::scrub`).
//!
//! Corruption quarantines the node, because only this replica is affected. Orphaned rows (rows whose owner is
//! missing) only raise an alarm, because every member would have them. A read error ends the process, as it
//! does elsewhere.

use okno_cluster::{
    ClusterHandle, ProcessExit, REMEDY_REBUILD,
    shell::fatal::{EXIT_IO, Fatal},
};
use okno_infra::alarms::{Alarms, Duty, kinds};
use okno_settings::{ByteSize, at_least, section};
use okno_storage::{
    error::StorageError,
    priority,
    scrub::{Pass, ScrubStats},
    snapshot::{DatabaseHome, RocksHome},
};
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};
use tokio_util::sync::CancellationToken;

/// The number of bytes read per step. It bounds memory use, and costs a few milliseconds of disk and CPU
/// time.
const STEP_BYTES: u64 = 256 * 1024;
/// The minimum pause after a step, as a multiple of the time the step took, whatever the configured rate.
/// Small rows make scrubbing CPU-bound, and serving requests needs the CPU.
const PAUSE_FACTOR: u32 = 9;
/// The number of orphaned rows listed in the alarm. The log lists more.
const ORPHANS_LISTED: usize = 3;
/// The interval at which a pass saves its position for the next process.
const SAVE_EVERY: Duration = Duration::from_secs(60);

section! {
    /// A periodic background read of the whole store that detects corruption. It uses at most a tenth of one
    /// CPU core.
    pub struct ScrubSection {
        /// The time from the start of one pass to the start of the next.
        interval: Duration = Duration::from_secs(7 * 24 * 3_600), at_least(Duration::from_secs(1));
        /// The delay between the node's start and its first pass.
        first_after: Duration = Duration::from_secs(600);
        /// The maximum amount of data read per second.
        rate: ByteSize = ByteSize::mib(8), at_least(ByteSize::kib(64));
    }
}

/// The scrubber's metrics.
#[derive(Debug, Default)]
pub struct ScrubMetrics {
    rows: AtomicU64,
    bytes: AtomicU64,
    passes: AtomicU64,
    orphans: AtomicU64,
    damaged: AtomicU64,
    /// The time at which the last pass ended, in Unix seconds.
    ended: AtomicU64,
}

impl ScrubMetrics {
    pub fn list(&self) -> Vec<(&'static str, f64)> {
        let of = |metric: &AtomicU64| metric.load(Relaxed) as f64;
        vec![
            ("rows_total", of(&self.rows)),
            ("bytes_total", of(&self.bytes)),
            ("passes_total", of(&self.passes)),
            ("orphans", of(&self.orphans)),
            ("damage_total", of(&self.damaged)),
            ("last_pass_timestamp_seconds", of(&self.ended)),
        ]
    }
}

const DUTY: Duty = Duty::new("database scrub");

/// The dependencies of the scrub task.
pub struct ScrubTask {
    pub cluster: Arc<ClusterHandle>,
    pub alarms: Arc<Alarms>,
    pub home: Arc<RocksHome>,
    pub settings: ScrubSection,
    pub metrics: Arc<ScrubMetrics>,
    pub stop: CancellationToken,
}

/// Scrubs the store periodically, until the node stops or corruption is found.
pub async fn run(task: ScrubTask) {
    let mut pause = task.settings.first_after;
    loop {
        tokio::select! {
            () = task.stop.cancelled() => return,
            () = task.alarms.sleep(DUTY, pause) => {}
        }
        let began = Instant::now();
        match task.pass().await {
            Ok(Some(stats)) => task.record_pass(&stats, began.elapsed()),
            Ok(None) => return,
            Err(error) => {
                task.alarms.retire(DUTY);
                return task.damaged(&error);
            }
        }
        pause = task.settings.interval.saturating_sub(began.elapsed());
    }
}

impl ScrubTask {
    /// Reads the whole store once at the configured rate. Returns `None` if the node is stopping or a step
    /// panicked.
    async fn pass(&self) -> Result<Option<ScrubStats>, StorageError> {
        let rate = self.settings.rate.as_u64().max(1);
        // Losing this file only causes repeated work.
        let (file, mut saved) = (self.home.live().path().with_file_name("scrubbed"), Instant::now());
        let mut pass = Pass::resume(&std::fs::read(&file).unwrap_or_default());
        loop {
            let began = Instant::now();
            let (engine, before) = (self.home.engine(), pass.stats().clone());
            let budget = usize::try_from(STEP_BYTES.min(rate)).unwrap_or(usize::MAX);
            let step = tokio::task::spawn_blocking(move || {
                let step = priority::run_low(|| pass.step(&*engine.view(), budget));
                (pass, step)
            });
            // A panic while reading is a bug. The scrubber then stays off until the node restarts.
            let Ok((after, step)) = step.await else { return Ok(None) };
            pass = after;
            let bytes = pass.stats().bytes - before.bytes;
            self.metrics.rows.fetch_add(pass.stats().rows - before.rows, Relaxed);
            self.metrics.bytes.fetch_add(bytes, Relaxed);
            if step? {
                drop(std::fs::remove_file(&file));
                return Ok(Some(pass.stats().clone()));
            }
            if saved.elapsed() > SAVE_EVERY {
                drop(std::fs::write(&file, pass.position()));
                saved = Instant::now();
            }
            let (took, due) = (began.elapsed(), Duration::from_secs_f64(bytes as f64 / rate as f64));
            tokio::select! {
                () = self.stop.cancelled() => return Ok(None),
                () = self.alarms.sleep(DUTY, due.saturating_sub(took).max(took * PAUSE_FACTOR)) => {}
            }
        }
    }

    fn record_pass(&self, stats: &ScrubStats, took: Duration) {
        let ScrubStats { rows, bytes, orphans, orphan_samples: orphans_told } = stats;
        self.metrics.passes.fetch_add(1, Relaxed);
        self.metrics.orphans.store(*orphans, Relaxed);
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        self.metrics.ended.store(now.as_secs(), Relaxed);
        tracing::info!(rows, bytes, orphans, ?took, "the store was read through");
        for orphan in orphans_told {
            tracing::error!(orphan, "a row without its owner");
        }
        let named = &orphans_told[..orphans_told.len().min(ORPHANS_LISTED)];
        let reason = || format!("{orphans} rows without their owner: {}", named.join("; "));
        self.alarms.set(kinds::SCRUB_DAMAGE, (*orphans > 0).then(reason));
    }

    fn damaged(&self, error: &StorageError) {
        if matches!(error, StorageError::Io { .. } | StorageError::Engine(_)) {
            return ProcessExit.exit(EXIT_IO, &format!("scrub: {error}"));
        }
        self.metrics.damaged.fetch_add(1, Relaxed);
        let text = format!("reading the store through found damage: {error}");
        self.alarms.raise((kinds::SCRUB_DAMAGE, text.clone()));
        self.cluster.quarantine(&text, REMEDY_REBUILD);
    }
}
