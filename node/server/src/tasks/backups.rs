//! Connects `okno_ops::backup` to this node: implements the traits that it requires, and starts its threads.

use crate::settings::Settings;
use okno_api::{features::files::store::BlobStore, trail::ClusterTrail};
use okno_cluster::{ClusterHandle, api::Role};
use okno_infra::alarms::{Alarms, kinds};
use okno_ops::backup::{
    BackupError,
    archive::{LogSource, Position},
    take::{BackupInfo, Source},
    tasks::{self, BackupAlarm, BackupTasks, Figures, MemberView},
};
use okno_storage::{
    error::StorageError, files::Files, identity::IdentityRecord, log::LogEntry, snapshot::RocksHome,
    state::StateView,
};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};
use uuid::Uuid;

/// The file in the data directory that receives the effective settings, so that a backup can include them.
const SETTINGS_FILE: &str = "backup-settings.toml";

/// Gives the backup code access to this node's data, cluster status and alarms.
pub struct BackupSource {
    settings: Settings,
    cluster: Arc<ClusterHandle>,
    home: Arc<RocksHome>,
    record: IdentityRecord,
    files: Arc<BlobStore>,
    trail: Arc<ClusterTrail>,
    /// The network threads, on which the trail is copied.
    network: tokio::runtime::Handle,
    alarms: Arc<Alarms>,
}

pub type Backups = BackupTasks<BackupSource>;

/// Creates the backup service. Returns `None` if no target is configured, or if the node is quarantined and
/// its data must not be touched.
pub fn new(
    settings: &Settings,
    cluster: &Arc<ClusterHandle>,
    home: Option<&Arc<RocksHome>>,
    record: Option<&IdentityRecord>,
    files: &Arc<BlobStore>,
    trail: &Arc<ClusterTrail>,
    alarms: &Arc<Alarms>,
) -> Result<Option<Arc<Backups>>, BackupError> {
    let (Some(home), Some(record)) = (home, record) else { return Ok(None) };
    if settings.backup.target.as_os_str().is_empty() {
        return Ok(None);
    }
    let source = BackupSource {
        settings: settings.clone(),
        cluster: cluster.clone(),
        home: home.clone(),
        record: record.clone(),
        files: files.clone(),
        trail: trail.clone(),
        network: tokio::runtime::Handle::current(),
        alarms: alarms.clone(),
    };
    BackupTasks::new(source, settings.backup.clone()).map(Some)
}

/// Starts the backup, archive and scrub threads. Shutdown does not wait for them, because the target may
/// hang. The next run cleans up whatever they leave behind.
pub fn start(backups: &Arc<Backups>) -> std::io::Result<()> {
    let keeper = backups.clone();
    std::thread::Builder::new().name("backup".into()).spawn(move || keeper.run_backups())?;
    let keeper = backups.clone();
    std::thread::Builder::new().name("archive".into()).spawn(move || keeper.run_archive())?;
    let keeper = backups.clone();
    std::thread::Builder::new().name("archive-files".into()).spawn(move || keeper.run_file_archive())?;
    let keeper = backups.clone();
    std::thread::Builder::new().name("backup-scrub".into()).spawn(move || keeper.run_scrubs())?;
    Ok(())
}

impl LogSource for BackupSource {
    fn applied(&self) -> u64 {
        self.cluster.state().applied().0
    }

    fn entries(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<LogEntry>, StorageError> {
        self.cluster.log().map_or_else(|| Ok(Vec::new()), |log| log.entries(from, to, bytes_max))
    }

    fn positions(&self, after: u64, limit: usize) -> Result<Vec<Position>, StorageError> {
        let rows = self.cluster.state().view().journal(after, limit)?;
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
        self.cluster.origin().0
    }

    fn member_view(&self) -> MemberView {
        let status = self.cluster.status();
        let leader = match status.role {
            Role::Leader { .. } => Some(status.node_id),
            Role::Follower { leader } => leader,
            Role::Candidate => None,
        };
        // Only a serving node takes part. A node that has not joined yet, or was removed, reports no leader.
        let serving = self.cluster.phases().borrow().is_serving();
        MemberView {
            own: status.node_id,
            leader: leader.filter(|_| serving),
            connected: status.members.iter().filter(|m| m.connected).map(|m| m.id).collect(),
        }
    }

    fn info(&self) -> BackupInfo {
        let mut software = Vec::new();
        if let Ok(program) = std::env::current_exe() {
            let tool = program.with_file_name("oknoctl");
            software.push(("okno".to_owned(), program));
            software.push(("oknoctl".to_owned(), tool));
        }
        let written = self.data().join(SETTINGS_FILE);
        match std::fs::write(&written, self.settings.to_toml()) {
            Ok(()) => software.push(("okno.toml".to_owned(), written)),
            Err(error) => tracing::warn!(%error, "settings are not in the backup"),
        }
        for path in &self.settings.backup.more_files {
            let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
            software.push((name, path.clone()));
        }
        software.retain(|(name, path)| {
            let exists = path.is_file();
            if !exists {
                tracing::warn!(name, path = %path.display(), "not there, and not in the backup");
            }
            exists
        });
        BackupInfo {
            cluster_name: self.settings.cluster.name.clone(),
            generation: tasks::Node::generation(self),
            genesis: self.cluster.origin().1,
            node: self.settings.node.id,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            software,
        }
    }

    fn trail(&self) -> Result<Vec<(String, PathBuf)>, BackupError> {
        let (trail, (done, files)) = (self.trail.clone(), std::sync::mpsc::sync_channel(1));
        self.network.spawn(async move { done.send(trail.for_backup().await) });
        files.recv().map_err(|_| BackupError::Stopped)
    }

    fn data(&self) -> PathBuf {
        self.settings.node.data_dir.clone()
    }

    fn store(&self) -> Option<&Files> {
        self.files.store().ok()
    }

    fn view(&self) -> StateView {
        self.cluster.state().view()
    }

    fn retain_log(&self, behind: u64) {
        self.cluster.set_archived(behind);
    }

    fn alarm(&self, trouble: BackupAlarm, reason: Option<String>) {
        let kind = match trouble {
            BackupAlarm::Target => kinds::BACKUP_TARGET,
            BackupAlarm::Failed => kinds::BACKUP_FAILED,
            BackupAlarm::Overdue => kinds::BACKUP_OVERDUE,
            BackupAlarm::Damaged => kinds::BACKUP_DAMAGED,
            BackupAlarm::ArchiveBehind => kinds::ARCHIVE_BEHIND,
        };
        self.alarms.set(kind, reason);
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
    found.extend(metrics.age.map(|age| ("age_seconds", age)));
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
