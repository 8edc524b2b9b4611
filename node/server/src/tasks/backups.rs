//! Connects `okno_ops::backup` to this node: implements the traits that it requires, and starts its threads.

use super::{backup_software, clock};
use crate::settings::Settings;
use okno_api::{
    blobs::{self, BlobStore, Retained},
    node_backend::NodeBackend,
    trail::ClusterTrail,
};
use okno_cluster::{ClusterHandle, NodePhase, api::Role};
use okno_infra::{
    alarms::{Alarms, Duty, Outcome, kinds},
    time_guard::TimeGuard,
};
use okno_ops::backup::{
    BackupError,
    archive::{LogSource, Position},
    files::copy::FileSource,
    fork::Fork,
    lineage,
    software::{LEFT_OUT, SETTINGS},
    take::{BackupInfo, Source},
    target::Target,
    tasks::{self, BackupAlarm, Figures, MemberView, Sign, Targets, Task},
};
use okno_storage::{
    error::StorageError,
    files::{Id, Reader},
    identity::IdentityRecord,
    log::LogEntry,
    snapshot::RocksHome,
    state::StateView,
};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};
use uuid::Uuid;

/// The file in the data directory that receives the effective settings, so that a backup can include them.
const SETTINGS_FILE: &str = "backup-settings.toml";
/// The file in the data directory that lists what this node's last backup left out.
const LEFT_OUT_FILE: &str = "backup-left-out.txt";

/// The proof that the cluster's history has forked, once the node has one.
pub type ForkProof = Arc<parking_lot::Mutex<Option<Fork>>>;

/// The parts of a node that backups use.
pub struct Parts {
    pub cluster: Arc<ClusterHandle>,
    pub files: Arc<BlobStore>,
    pub trail: Arc<ClusterTrail>,
    pub alarms: Arc<Alarms>,
    pub time: Arc<TimeGuard>,
    pub fork: ForkProof,
}

/// Gives the backup code access to this node's data, cluster status and alarms.
pub struct BackupSource {
    settings: Settings,
    parts: Parts,
    home: Arc<RocksHome>,
    record: IdentityRecord,
    /// The network threads, on which the trail is copied.
    network: tokio::runtime::Handle,
    writing_settings: parking_lot::Mutex<()>,
    /// The duties of each target's tasks, in the order of the targets.
    duties: Vec<[(Task, Duty); 5]>,
}

/// Returns the duties of a target's tasks. A target that hangs stops their threads, so only their deadlines can tell.
fn duties(target: &Path) -> [(Task, Duty); 5] {
    let (quick, long) = (Duty::quick("").within, Duration::from_secs(900));
    let all = [
        (Task::Log, "archiving the log", quick),
        (Task::History, "comparing the history", quick),
        (Task::Files, "archiving scans", long),
        (Task::Backups, "taking backups", long),
        (Task::Scrubs, "scrubbing", long),
    ];
    all.map(|(task, name, within)| {
        // A duty's name lasts as long as the process, and a node has at most two targets.
        let name = format!("{name} on {}", target.display()).leak();
        (task, Duty { alarm: kinds::BACKUP_TARGET_SILENT, within, ..Duty::new(name) })
    })
}

pub type Backups = Targets<BackupSource>;

/// Keeps a rehearsal that was given a real cluster's settings away from that cluster's targets, files and outside systems.
/// A target that cannot be read may be a real one.
pub fn confine_rehearsal(settings: &mut Settings) -> Result<(), BackupError> {
    let admit = |place| lineage::admit_rehearsal(&Target::open(place)?);
    if lineage::is_rehearsal(&settings.node.data_dir)?
        && let Err(reason) = settings.backup.places()?.into_iter().try_for_each(admit)
    {
        tracing::warn!(%reason, "this node is a rehearsal, and ignores [backup], files.bucket and [connectors]");
        (settings.backup, settings.files.bucket, settings.connectors) = Default::default();
    }
    Ok(())
}

/// Creates the backup service. Returns `None` if no target is configured, or if the node is quarantined and
/// its data must not be touched.
pub fn new(
    settings: &Settings,
    home: Option<&Arc<RocksHome>>,
    record: Option<&IdentityRecord>,
    parts: Parts,
) -> Result<Option<Arc<Backups>>, BackupError> {
    let (Some(home), Some(record)) = (home, record) else { return Ok(None) };
    if !settings.backup.has_target() {
        return Ok(None);
    }
    let source = BackupSource {
        settings: settings.clone(),
        parts,
        home: home.clone(),
        record: record.clone(),
        network: tokio::runtime::Handle::current(),
        writing_settings: parking_lot::Mutex::default(),
        duties: settings.backup.places()?.iter().map(|place| duties(place.root())).collect(),
    };
    Ok(Some(Arc::new(Targets::new(source, &settings.backup)?)))
}

/// Starts the threads that archive the log and new scans on each target. Shutdown does not wait for them, because the target
/// may hang. What they leave behind expires.
pub fn start_archives(backups: &Arc<Backups>) -> std::io::Result<()> {
    for backups in backups.each() {
        let keeper = backups.clone();
        std::thread::Builder::new().name("archive".into()).spawn(move || keeper.run_archive())?;
        let keeper = backups.clone();
        std::thread::Builder::new().name("archive-files".into()).spawn(move || keeper.run_file_archive())?;
    }
    Ok(())
}

/// Starts the threads that take backups and scrub each target, like [`start_archives`].
pub fn start_backups(backups: &Arc<Backups>) -> std::io::Result<()> {
    for backups in backups.each() {
        let keeper = backups.clone();
        std::thread::Builder::new().name("backup".into()).spawn(move || keeper.run_backups())?;
        let keeper = backups.clone();
        std::thread::Builder::new().name("backup-scrub".into()).spawn(move || keeper.run_scrubs())?;
    }
    Ok(())
}

/// Keeps the alarm about the archives true while their threads hang. It never returns.
pub async fn watch_archives(backups: Arc<Backups>) {
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        backups.each().iter().for_each(|tasks| tasks.watch_archive());
    }
}

impl BackupSource {
    /// Runs `work` on the network threads. Returns `None` if they have stopped.
    fn wait_for<T: Send + 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> Option<T> {
        let (done, result) = std::sync::mpsc::sync_channel(1);
        self.network.spawn(async move { drop(done.send(work.await)) });
        result.recv().ok()
    }

    /// Writes a text unless the file has it, because a backup to another target may be reading it.
    fn write_text(&self, path: &Path, text: &str) -> std::io::Result<()> {
        let _writing = self.writing_settings.lock();
        if std::fs::read(path).is_ok_and(|found| found == text.as_bytes()) {
            Ok(())
        } else {
            std::fs::write(path, text)
        }
    }
}

/// Returns the function by which the cold tier learns what the retained backups may still name.
pub fn retained(backups: Option<Arc<Backups>>, backend: &NodeBackend, settings: &Settings) -> blobs::Backups {
    let (time, cluster) = (backend.time.clone(), backend.cluster.clone());
    let kept_ms = i64::try_from(settings.files.removed_kept.as_millis()).unwrap_or(i64::MAX);
    Arc::new(move || {
        let (oldest_ms, of_others) = match &backups {
            Some(backups) => backups.oldest()?,
            None => (time.trusted_ms(&cluster).saturating_sub(kept_ms), false),
        };
        Some(Retained { oldest_ms, of_others })
    })
}

/// A backup reads a file that has left the node from the bucket, by way of the node's cache.
impl FileSource for BackupSource {
    fn has(&self, id: &Id) -> bool {
        self.parts.files.store().is_ok_and(|files| files.has(id))
            || self.parts.files.recall(self.parts.cluster.state().view(), id)
    }

    fn read(&self, id: &Id) -> Option<Reader> {
        self.parts.files.store().ok().filter(|_| self.has(id))?.read(id).ok()
    }
}

impl LogSource for BackupSource {
    fn applied(&self) -> u64 {
        self.parts.cluster.state().applied().0
    }

    fn entries(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<LogEntry>, StorageError> {
        self.parts.cluster.log().map_or_else(|| Ok(Vec::new()), |log| log.entries(from, to, bytes_max))
    }

    fn positions(&self, after: u64, limit: usize) -> Result<Vec<Position>, StorageError> {
        let rows = self.parts.cluster.state().view().journal(after, limit)?;
        Ok(rows
            .into_iter()
            .map(|row| Position { index: row.index, chain: row.chain, time_ms: row.time_ms })
            .collect())
    }
}

impl Source for BackupSource {
    fn checkpoint(&self, into: &Path) -> Result<(), StorageError> {
        self.home.live().checkpoint(into)
    }
}

impl tasks::Node for BackupSource {
    fn cluster(&self) -> Uuid {
        self.record.cluster
    }

    fn generation(&self) -> u64 {
        self.parts.cluster.origin().0
    }

    fn genesis(&self) -> [u8; 32] {
        self.parts.cluster.origin().1
    }

    fn now_ms(&self) -> i64 {
        clock::agreed_ms(&self.parts.time, &self.parts.cluster)
    }

    fn doubts_time(&self) -> bool {
        self.parts.time.probation(&self.parts.cluster).is_some()
    }

    fn read_index(&self) -> Option<u64> {
        let (cluster, deadline) =
            (self.parts.cluster.clone(), Instant::now() + self.settings.standby.target_wait());
        let index = self.wait_for(async move { cluster.read_index(deadline).await })?.ok()?;
        (self.applied() >= index).then(|| self.applied())
    }

    fn fork(&self, proof: String) {
        let fork = Fork { cluster: self.record.cluster, proof };
        *self.parts.fork.lock() = Some(fork.clone());
        if let Err(error) = fork.save(&self.data()) {
            tracing::error!(%error, "the fork is not remembered across a restart");
        }
    }

    fn is_forked(&self) -> bool {
        self.parts.fork.lock().is_some()
    }

    fn is_quarantined(&self) -> bool {
        matches!(*self.parts.cluster.phases().borrow(), NodePhase::Quarantined { .. })
    }

    fn report(&self, target: usize, task: Task, sign: Sign) {
        let Some((_, duty)) = self.duties[target].iter().find(|(own, _)| *own == task) else { return };
        match sign {
            Sign::Alive => self.parts.alarms.progress(*duty),
            Sign::Turn(failure) => {
                self.parts.alarms.report(*duty, failure.map_or(Outcome::Idle, Outcome::Failed))
            }
        }
    }

    fn space(&self, directory: &Path) -> Option<(u64, u64)> {
        okno_infra::disk::free_and_total_bytes(directory).ok()
    }

    fn member_view(&self) -> MemberView {
        let status = self.parts.cluster.status();
        let leader = match status.role {
            Role::Leader { .. } => Some(status.node_id),
            Role::Follower { leader } => leader,
            Role::Candidate => None,
        };
        // Only a serving node takes part. A node that has not joined yet, or was removed, reports no leader.
        let serving = self.parts.cluster.phases().borrow().is_serving();
        MemberView {
            own: status.node_id,
            leader: leader.filter(|_| serving),
            connected: status.members.iter().filter(|m| m.connected).map(|m| m.id).collect(),
        }
    }

    fn info(&self) -> BackupInfo {
        let collected =
            backup_software::collect(&self.settings, &std::env::current_exe().unwrap_or_default());
        let texts = [
            (SETTINGS, SETTINGS_FILE, self.settings.to_toml()),
            (LEFT_OUT, LEFT_OUT_FILE, collected.left_out_text()),
        ];
        let mut software = collected.files;
        for (name, file, text) in texts {
            let path = self.data().join(file);
            match self.write_text(&path, &text) {
                Ok(()) => software.push((name.to_owned(), path)),
                Err(error) => tracing::warn!(name, %error, "a file is not in the backup"),
            }
        }
        BackupInfo {
            cluster_name: self.settings.cluster.name.clone(),
            generation: tasks::Node::generation(self),
            genesis: self.parts.cluster.origin().1,
            node: self.settings.node.id,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            now_ms: self.now_ms(),
            software,
        }
    }

    fn trail(&self) -> Result<Vec<(String, PathBuf)>, BackupError> {
        let trail = self.parts.trail.clone();
        self.wait_for(async move { trail.for_backup().await }).ok_or(BackupError::Stopped)
    }

    fn data(&self) -> PathBuf {
        self.settings.node.data_dir.clone()
    }

    fn store(&self) -> Option<&dyn FileSource> {
        self.parts.files.store().is_ok().then_some(self as &dyn FileSource)
    }

    fn view(&self) -> StateView {
        self.parts.cluster.state().view()
    }

    fn retain_log(&self, behind: u64) {
        self.parts.cluster.set_archived(behind);
    }

    fn alarm(&self, trouble: BackupAlarm, reason: Option<String>) {
        let kind = match trouble {
            BackupAlarm::Target => kinds::BACKUP_TARGET,
            BackupAlarm::Failed => kinds::BACKUP_FAILED,
            BackupAlarm::Overdue => kinds::BACKUP_OVERDUE,
            BackupAlarm::Damaged => kinds::BACKUP_DAMAGED,
            BackupAlarm::ArchiveBehind => kinds::ARCHIVE_BEHIND,
            BackupAlarm::Gap => kinds::BACKUP_GAP,
            BackupAlarm::Upkeep => kinds::BACKUP_UPKEEP,
        };
        self.parts.alarms.set(kind, reason);
    }
}

/// Returns the `okno_backup_…` metrics as pairs of name suffix and value.
pub fn backup_metrics(metrics: &Figures) -> Vec<(&'static str, f64)> {
    let mut found = vec![
        ("last_duration_seconds", metrics.last_duration),
        ("bytes", metrics.bytes),
        ("new_bytes", metrics.new_bytes),
        ("taken_total", metrics.taken_total),
        ("failed_total", metrics.failed_total),
    ];
    // The age is omitted until a backup exists, so that an alert can distinguish "no backup" from "fresh
    // backup".
    let optional = [
        ("age_seconds", metrics.age),
        ("restorable_from_timestamp_seconds", metrics.restorable_from),
        ("restorable_to_timestamp_seconds", metrics.restorable_to),
        ("rehearsal_age_seconds", metrics.rehearsal_age),
        ("rehearsal_duration_seconds", metrics.rehearsal_duration),
        ("target_free_bytes", metrics.free_bytes),
    ];
    found.extend(optional.into_iter().filter_map(|(name, value)| Some((name, value?))));
    if let Some(age) = metrics.scrub_age {
        found.extend([("scrub_age_seconds", age), ("damaged_files", metrics.damaged)]);
    }
    found
}

/// Returns the `okno_archive_…` metrics as pairs of name suffix and value.
pub fn archive_metrics(metrics: &Figures) -> Vec<(&'static str, f64)> {
    vec![
        ("lag_seconds", metrics.archive_lag),
        ("index", metrics.archived_index),
        ("writes", metrics.archiving),
    ]
}
