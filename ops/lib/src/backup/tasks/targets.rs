//! Runs the backup tasks of all of a node's targets side by side. The targets are independent, so one that hangs or
//! fails does not affect the other. Only what the node has once is combined: its alarms, metrics and retained log.

use super::{BackupAlarm, BackupTasks, Figures, MemberView, Node, Sign, Task};
use crate::backup::{
    BackupError, BackupSection, Observer,
    archive::{LogSource, Position},
    files::copy::FileSource,
    manifest::{self, Manifest},
    take::{BackupInfo, Source},
    target::Target,
};
use okno_storage::{error::StorageError, log::LogEntry, state::StateView};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use uuid::Uuid;

/// What each target's tasks have told the node, by the target's number.
#[derive(Default)]
struct Told {
    alarms: BTreeMap<BackupAlarm, BTreeMap<usize, String>>,
    retained: BTreeMap<usize, u64>,
}

/// The node as the tasks of one target see it.
pub struct OnTarget<N> {
    pub node: Arc<N>,
    number: usize,
    /// The target's name in alarms, if the node has several targets.
    name: Option<String>,
    told: Arc<Mutex<Told>>,
}

pub struct Targets<N>(Vec<Arc<BackupTasks<OnTarget<N>>>>);

impl<N: Node> Targets<N> {
    pub fn new(node: N, settings: &BackupSection) -> Result<Self, BackupError> {
        let (node, told, places) = (Arc::new(node), Arc::<Mutex<Told>>::default(), settings.places()?);
        let several = places.len() > 1;
        let tasks = places.into_iter().enumerate().map(|(number, place)| {
            let name = several.then(|| place.root().display().to_string());
            BackupTasks::new(
                OnTarget { node: node.clone(), number, name, told: told.clone() },
                place,
                settings.clone(),
            )
        });
        tasks.collect::<Result<_, _>>().map(Self)
    }

    /// Returns the tasks of each target: the directory first, then the bucket.
    pub fn each(&self) -> &[Arc<BackupTasks<OnTarget<N>>>] {
        &self.0
    }

    pub fn stop(&self) {
        self.0.iter().for_each(|tasks| tasks.stop());
    }

    /// Takes a backup on every target, also if one of them fails. Returns the first failure, or else the first
    /// target's backup.
    pub fn create(&self, observer: &dyn Observer) -> Result<Manifest, BackupError> {
        let taken: Vec<_> = self.0.iter().map(|tasks| tasks.create(observer)).collect();
        taken.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().next().ok_or(BackupError::Stopped)
    }

    /// Returns the replicated time of the cluster's oldest backup on any target, and true if a target also has backups
    /// of another cluster. Returns `None` if a target or a manifest is unreadable, or if a target has no backup yet.
    pub fn oldest(&self) -> Option<(i64, bool)> {
        let (mut oldest_ms, mut of_others) = (i64::MAX, false);
        for tasks in &self.0 {
            let (target, own) = (Target::open(tasks.place.clone()).ok()?, tasks.node.cluster());
            let listed = manifest::list(&target.folder(own)).ok()?;
            let times: Option<Vec<i64>> =
                listed.into_iter().map(|(_, read)| Some(read.ok()?.time_ms)).collect();
            oldest_ms = oldest_ms.min(times?.into_iter().min()?);
            for other in target.clusters().ok()?.into_iter().filter(|cluster| *cluster != own) {
                of_others |= !target.folder(other).backup_ids().ok()?.is_empty();
            }
        }
        Some((oldest_ms, of_others))
    }

    /// Returns the figures of the target that is worse off, and the sums of the counters.
    pub fn metrics(&self) -> Figures {
        let older = |one: Option<f64>, other: Option<f64>| one.into_iter().chain(other).reduce(f64::max);
        let least = |one: Option<f64>, other: Option<f64>| one.into_iter().chain(other).reduce(f64::min);
        let combined = self.0.iter().map(|tasks| tasks.metrics()).reduce(|one, other| Figures {
            age: older(one.age, other.age),
            last_duration: one.last_duration.max(other.last_duration),
            bytes: one.bytes.max(other.bytes),
            new_bytes: one.new_bytes.max(other.new_bytes),
            taken_total: one.taken_total + other.taken_total,
            failed_total: one.failed_total + other.failed_total,
            archive_lag: one.archive_lag.max(other.archive_lag),
            archived_index: one.archived_index.min(other.archived_index),
            archiving: one.archiving.max(other.archiving),
            scrub_age: older(one.scrub_age, other.scrub_age),
            damaged: one.damaged + other.damaged,
            restorable_from: older(one.restorable_from, other.restorable_from),
            restorable_to: least(one.restorable_to, other.restorable_to),
            rehearsal_age: older(one.rehearsal_age, other.rehearsal_age),
            rehearsal_duration: older(one.rehearsal_duration, other.rehearsal_duration),
            free_bytes: least(one.free_bytes, other.free_bytes),
        });
        combined.unwrap_or_default()
    }
}

impl<N> OnTarget<N> {
    fn told(&self) -> MutexGuard<'_, Told> {
        self.told.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<N: Node> LogSource for OnTarget<N> {
    fn applied(&self) -> u64 {
        self.node.applied()
    }
    fn entries(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<LogEntry>, StorageError> {
        self.node.entries(from, to, bytes_max)
    }
    fn positions(&self, after: u64, limit: usize) -> Result<Vec<Position>, StorageError> {
        self.node.positions(after, limit)
    }
}

impl<N: Node> Source for OnTarget<N> {
    fn checkpoint(&self, into: &Path) -> Result<(), StorageError> {
        self.node.checkpoint(into)
    }
}

impl<N: Node> Node for OnTarget<N> {
    fn cluster(&self) -> Uuid {
        self.node.cluster()
    }
    fn generation(&self) -> u64 {
        self.node.generation()
    }
    fn genesis(&self) -> [u8; 32] {
        self.node.genesis()
    }
    fn now_ms(&self) -> i64 {
        self.node.now_ms()
    }
    fn doubts_time(&self) -> bool {
        self.node.doubts_time()
    }
    fn read_index(&self) -> Option<u64> {
        self.node.read_index()
    }
    fn fork(&self, proof: String) {
        self.node.fork(proof);
    }
    fn is_forked(&self) -> bool {
        self.node.is_forked()
    }
    fn is_quarantined(&self) -> bool {
        self.node.is_quarantined()
    }
    fn report(&self, _: usize, task: Task, sign: Sign) {
        self.node.report(self.number, task, sign);
    }
    fn space(&self, directory: &Path) -> Option<(u64, u64)> {
        self.node.space(directory)
    }
    fn member_view(&self) -> MemberView {
        self.node.member_view()
    }
    fn info(&self) -> BackupInfo {
        self.node.info()
    }
    fn trail(&self) -> Result<Vec<(String, PathBuf)>, BackupError> {
        self.node.trail()
    }
    fn data(&self) -> PathBuf {
        self.node.data()
    }
    fn store(&self) -> Option<&dyn FileSource> {
        self.node.store()
    }
    fn view(&self) -> StateView {
        self.node.view()
    }

    /// The node retains the log for the target whose archive is furthest behind.
    fn retain_log(&self, behind: u64) {
        let mut told = self.told();
        told.retained.insert(self.number, behind);
        self.node.retain_log(told.retained.values().fold(behind, |least, other| least.min(*other)));
    }

    /// An alarm stays active while any target has a reason for it.
    fn alarm(&self, trouble: BackupAlarm, reason: Option<String>) {
        let mut told = self.told();
        let reasons = told.alarms.entry(trouble).or_default();
        match (reason, &self.name) {
            (None, _) => reasons.remove(&self.number),
            (Some(reason), Some(name)) if !reason.contains(name) => {
                reasons.insert(self.number, format!("{name}: {reason}"))
            }
            (Some(reason), _) => reasons.insert(self.number, reason),
        };
        let all: Vec<&str> = reasons.values().map(String::as_str).collect();
        self.node.alarm(trouble, (!all.is_empty()).then(|| all.join("; ")));
    }
}
