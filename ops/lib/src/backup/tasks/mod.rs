//! A node's automatic backup tasks: they take a backup when one is due, archive the log in between, prune,
//! and report the age of the newest backup.
//!
//! Nodes do not need to agree on which of them does the work. Each node ranks itself from its own view:
//! connected followers by id, then the leader. Rank 0 acts as soon as work is due. For a backup, each further rank
//! waits longer, so a node that is down or cannot reach the target is replaced. The archives have a faster rule (`archiving`).
//!
//! Conflicting views are harmless. On a shared target, a lease admits one writer of backups at a time, and the node that
//! acquires it first checks whether the work has been done in the meantime. A node without a target never
//! takes part, and nodes with separate targets each maintain their own.
//!
//! The tasks block and run on dedicated threads, one for each `run_` method. A hung target therefore delays nothing else, and the
//! process exits without waiting for these threads. Each target of a node has tasks of its own ([`Targets`]).

mod archiving;
mod files;
mod history;
mod rank;
mod survey;
mod taking;
mod targets;

pub use archiving::LogTask;
pub use files::FilesTask;
pub use rank::{MemberView, rank};
pub use targets::{OnTarget, Targets};

use super::{
    BackupError, Observer, Phase,
    archive::LogSource,
    crypt::Recipients,
    files::copy::FileSource,
    inventory::Inventory,
    lineage::Lineage,
    manifest::Manifest,
    medium::Medium,
    now_ms,
    scrub::{self, ScrubRecord},
    settings::BackupSection,
    take::{BackupInfo, Source},
    target::{Folder, Place, Target},
    throttle,
};
use okno_storage::state::StateView;
use std::{
    path::PathBuf,
    sync::{
        Arc, Condvar, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};
use uuid::Uuid;

/// The age of the newest backup above which an alarm is raised (R-R6).
pub const AGE_MAX: Duration = Duration::from_secs(24 * 3_600);
/// The archive lag above which an alarm is raised. The promised lag is 10 s.
pub const LAG_MAX: Duration = Duration::from_secs(30);
/// The interval at which a task that waits shows that it is alive.
const ALIVE_INTERVAL: Duration = Duration::from_secs(5);
/// The pause after a failed backup, and between backups taken because the archive has a gap.
const RETRY_AFTER: Duration = Duration::from_secs(60);
/// The interval at which a node checks whether a scrub is due. It is also the pause after a failed scrub.
const SCRUB_CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// The interval at which a bucket that worked is tested again.
const BUCKET_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// The alarms that the backup tasks can raise on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum BackupAlarm {
    Target,
    Failed,
    Overdue,
    Damaged,
    ArchiveBehind,
    Gap,
    Upkeep,
}

/// The tasks of one target. Each has a thread, which a hung target stops without a word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Task {
    Backups,
    Log,
    Files,
    Scrubs,
    History,
}

/// What a task says about itself.
#[derive(Debug)]
pub enum Sign {
    /// It has taken a step, or is waiting for its next turn.
    Alive,
    /// A turn has ended, with the reason if it has failed.
    Turn(Option<String>),
}

/// The interface through which the backup tasks access their node.
pub trait Node: LogSource + Source {
    fn cluster(&self) -> Uuid;
    fn generation(&self) -> u64;
    /// Returns the initial value h₀ of the hash chain.
    fn genesis(&self) -> [u8; 32];
    fn member_view(&self) -> MemberView;
    /// Returns the time that the cluster's clocks agree on, in milliseconds since the Unix epoch.
    fn now_ms(&self) -> i64;
    /// Returns true while a step of the clocks may still turn out to be false.
    fn doubts_time(&self) -> bool;
    /// Returns an index that covers all that the cluster has committed, once it is applied here. Returns `None` without a
    /// leader.
    fn read_index(&self) -> Option<u64>;
    /// Closes the node, because its cluster's history has forked.
    fn fork(&self, proof: String);
    fn is_forked(&self) -> bool;
    /// Returns true if the node has stopped because it cannot trust its data, or because it was removed or fenced.
    fn is_quarantined(&self) -> bool;
    /// Returns the free and the total bytes of a directory's file system.
    fn space(&self, directory: &std::path::Path) -> Option<(u64, u64)>;
    fn info(&self) -> BackupInfo;
    /// Returns the files of the audit trail, as (name in the trail's directory, path). They may grow meanwhile.
    fn trail(&self) -> Result<Vec<(String, PathBuf)>, BackupError> {
        Ok(Vec::new())
    }
    /// Returns the node's data directory.
    fn data(&self) -> PathBuf;
    /// Returns the node's store of files outside the log, or `None` while it is unavailable.
    fn store(&self) -> Option<&dyn FileSource>;
    /// Returns a view of the currently applied state.
    fn view(&self) -> StateView;
    /// Asks the node to retain the log after the index `behind`, as far as space allows, because it is not
    /// archived yet.
    fn retain_log(&self, behind: u64);
    /// Raises an alarm with the given reason, or clears it if the reason is `None`.
    fn alarm(&self, trouble: BackupAlarm, reason: Option<String>);
    /// Tells the node how a task of the target with this number fares. The node raises an alarm if a task falls silent.
    fn report(&self, _target: usize, _task: Task, _sign: Sign) {}
}

/// The current values of the backup metrics.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Figures {
    /// The age of the newest backup in seconds; `None` if there is none or the target has never been reached.
    pub age: Option<f64>,
    /// The duration of the newest backup in seconds.
    pub last_duration: f64,
    /// The total size of the newest backup, and the size of the files that it added to the target.
    pub bytes: f64,
    pub new_bytes: f64,
    pub taken_total: f64,
    pub failed_total: f64,
    pub archive_lag: f64,
    pub archived_index: f64,
    /// 1 while this node writes the archive.
    pub archiving: f64,
    /// The seconds since the last completed scrub; `None` if there has been none.
    pub scrub_age: Option<f64>,
    /// The number of damaged files that the last scrub found.
    pub damaged: f64,
    /// The ends of the newest period that can be restored without a gap, in Unix seconds.
    pub restorable_from: Option<f64>,
    pub restorable_to: Option<f64>,
    /// The age and the duration of the last successful rehearsal of a restore, in seconds.
    pub rehearsal_age: Option<f64>,
    pub rehearsal_duration: Option<f64>,
    pub free_bytes: Option<f64>,
}

#[derive(Default)]
struct State {
    newest: Option<Manifest>,
    taken: u64,
    failed: u64,
    /// The time of the last backup attempt, which delays the next by up to `RETRY_AFTER`. `None` if that
    /// attempt succeeded or there was none.
    tried: Option<i64>,
    /// A description of the archive's gap, if it has one. Archiving resumes only after a new backup.
    gap: Option<String>,
    archived: u64,
    /// The applied index when this node started. Until there is a backup, the log after it is retained.
    started_at: u64,
    /// For a restored cluster, the last entry of its predecessor.
    continues: Option<u64>,
    unarchived: archiving::Unarchived,
    archiving: bool,
    scrubbed: Option<ScrubRecord>,
    /// The reason why the file archive is lagging, if it is.
    files_behind: Option<String>,
    /// When the newest backup's files are next compared with the target, while an alarm says that some are missing.
    recount_at: Option<Instant>,
    /// True if this node's last backup has failed, and no newer one is known.
    has_failed: bool,
    /// The time at which the target, if it is a bucket, passed its latest test.
    bucket_checked: Option<Instant>,
    surveyed: survey::Surveyed,
    compared: history::Compared,
}

pub struct BackupTasks<N> {
    pub node: N,
    place: Place,
    settings: BackupSection,
    recipients: Recipients,
    begun: Instant,
    state: Mutex<State>,
    /// Held during a backup. A slow one may lose the lease, but its checkpoint is still in the node's directory then.
    taking: Mutex<()>,
    stop: AtomicBool,
    wake: (Mutex<()>, Condvar),
}

/// An [`Observer`] that shows the node each step of a task, and cancels the work when the node stops.
struct Watched<'a, N> {
    tasks: &'a BackupTasks<N>,
    task: Task,
    inner: &'a dyn Observer,
}

impl<N: Node> Observer for Watched<'_, N> {
    fn step(&self, step: &'static str) -> Result<(), BackupError> {
        if self.tasks.stop.load(Ordering::Relaxed) {
            return Err(BackupError::Stopped);
        }
        self.tasks.node.report(0, self.task, Sign::Alive);
        self.inner.step(step)
    }
    fn progress(&self, phase: Phase, done: u64, total: u64) {
        self.inner.progress(phase, done, total);
    }
}

impl<N: Node> BackupTasks<N> {
    pub fn new(node: N, place: Place, settings: BackupSection) -> Result<Arc<Self>, BackupError> {
        let recipients = Recipients::parse(&settings.recipients)?;
        if settings.archive {
            // The whole log stays until the target has shown where the archive ends.
            node.retain_log(0);
        }
        // The survey names a record that cannot be read.
        let continues = Lineage::open(&node.data(), node.cluster()).unwrap_or_default().map(|own| own.after);
        let started_at = node.applied();
        let state = State {
            continues,
            started_at,
            unarchived: archiving::Unarchived::after(started_at),
            ..State::default()
        };
        Ok(Arc::new(Self {
            node,
            place,
            settings,
            recipients,
            begun: Instant::now(),
            state: Mutex::new(state),
            taking: Mutex::default(),
            stop: AtomicBool::new(false),
            wake: Default::default(),
        }))
    }

    fn watched<'a>(&'a self, task: Task, inner: &'a dyn Observer) -> impl Observer + 'a {
        Watched { tasks: self, task, inner }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // The state holds only counters and times, which stay valid even if a thread panicked while holding
        // the lock.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the distance to a reading of the node's clock. A clock that went back shortens a pause, and never extends it.
    fn since(&self, at_ms: i64) -> Duration {
        Duration::from_millis(self.node.now_ms().abs_diff(at_ms))
    }

    /// Stops all task loops, and cancels any running operation at its next step.
    pub fn stop(&self) {
        self.stop.store(true, Ordering::Relaxed);
        let _guard = self.wake.0.lock().unwrap_or_else(PoisonError::into_inner);
        self.wake.1.notify_all();
    }

    /// Sleeps for `time`. Returns false, possibly early, if the tasks have been stopped.
    fn pause(&self, task: Task, time: Duration) -> bool {
        let until = Instant::now() + time;
        let mut guard = self.wake.0.lock().unwrap_or_else(PoisonError::into_inner);
        while !self.stop.load(Ordering::Relaxed) {
            self.node.report(0, task, Sign::Alive);
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return true;
            }
            guard = self
                .wake
                .1
                .wait_timeout(guard, left.min(ALIVE_INTERVAL))
                .unwrap_or_else(PoisonError::into_inner)
                .0;
        }
        false
    }

    /// Opens this cluster's folder on the target. Fails if the target shares a medium with the data and the
    /// settings do not allow that.
    fn folder(&self) -> Result<Folder, BackupError> {
        let target = Target::open(self.place.clone())?;
        if !self.settings.same_medium && !target.on_another_medium(&self.node.data())? {
            let root = target.root().display();
            return Err(BackupError::Unfit {
                english: format!(
                    "{root} lies on the medium of the data and would be lost with them: use another one, or allow it \
                     with backup.same_medium"
                ),
                russian: format!(
                    "{root} находится на одном носителе с данными и пропадёт вместе с ними: выберите другой носитель \
                     или разрешите это настройкой backup.same_medium"
                ),
            });
        }
        Ok(target.folder(self.node.cluster()))
    }

    /// Tests a bucket from time to time, so that an alarm names its fault before a backup depends on it.
    fn check_bucket(&self) -> Result<(), BackupError> {
        let Medium::Bucket(bucket) = self.place.medium() else { return Ok(()) };
        if self
            .state()
            .bucket_checked
            .is_none_or(|at| at.elapsed() >= BUCKET_CHECK_INTERVAL.min(self.settings.every))
        {
            bucket.check().map_err(BackupError::bucket(self.target()))?;
            self.state().bucket_checked = Some(Instant::now());
        }
        Ok(())
    }

    /// Scrubs the target whenever a scrub is due, until stopped.
    pub fn run_scrubs(&self) {
        if self.settings.scrub_every.is_zero() {
            return;
        }
        throttle::lower_priority();
        while self.pause(Task::Scrubs, SCRUB_CHECK_INTERVAL.min(self.settings.scrub_every / 4)) {
            self.scrub_turn(&super::NoObserver);
        }
    }

    /// Runs one check: reads the last scrub's record, and scrubs if one is due and this node has rank 0. Two
    /// nodes may scrub at the same time, which only duplicates reads.
    pub fn scrub_turn(&self, observer: &dyn Observer) {
        // An unavailable target has its own alarm.
        let Ok(folder) = self.folder() else { return };
        let (known, is_unreadable) = match folder.record() {
            Ok(known) => (known, false),
            Err(error) => (self.state().scrubbed.clone(), !error.is_of_bucket()),
        };
        let due =
            is_unreadable || scrub::due_in(known.as_ref(), self.settings.scrub_every, now_ms()).is_zero();
        let found = if due && rank(&self.node.member_view()) == Some(0) && self.state().newest.is_some() {
            let observer = self.watched(Task::Scrubs, observer);
            match scrub::scrub(&folder, self.settings.rate.as_u64(), &observer) {
                Ok(found) => {
                    tracing::info!(found.files, found.bytes, found.damaged, "the backups were read again");
                    Some(found)
                }
                Err(BackupError::Stopped) => return,
                Err(error) => {
                    tracing::warn!(%error, "the backups could not be read again");
                    known
                }
            }
        } else {
            known
        };
        self.node.alarm(BackupAlarm::Damaged, found.as_ref().and_then(ScrubRecord::alarm_text));
        let mut state = self.state();
        if state.scrubbed != found {
            (state.scrubbed, state.surveyed.done) = (found, None);
        }
    }

    pub fn inventory(&self) -> Result<Inventory, BackupError> {
        Inventory::of(&Target::open(self.place.clone())?.folder(self.node.cluster()))
    }

    pub fn target(&self) -> &std::path::Path {
        self.place.root()
    }

    pub fn metrics(&self) -> Figures {
        let state = self.state();
        let newest = state.newest.as_ref();
        let (seconds, own) = (|ms: i64| ms as f64 / 1e3, &state.surveyed);
        let rehearsed = own.rehearsed.as_ref().filter(|receipt| receipt.error.is_none());
        Figures {
            restorable_from: own.unbroken.and_then(|(from, _)| from.time_ms).map(seconds),
            restorable_to: own
                .unbroken
                .and_then(|(from, to)| to.time_ms.or(newest.map(|one| one.time_ms)).max(from.time_ms))
                .map(seconds),
            rehearsal_age: rehearsed.map(|receipt| self.since(receipt.at_ms).as_secs_f64()),
            rehearsal_duration: rehearsed.map(|receipt| receipt.seconds),
            free_bytes: own.free_bytes.map(|bytes| bytes as f64),
            age: newest.map(|newest| self.age(newest).as_secs_f64()),
            last_duration: newest.map_or(0.0, |newest| newest.seconds),
            bytes: newest.map_or(0.0, |newest| newest.bytes() as f64),
            new_bytes: newest.map_or(0.0, |newest| newest.new_bytes as f64),
            taken_total: state.taken as f64,
            failed_total: state.failed as f64,
            archive_lag: state.unarchived.lag().as_secs_f64(),
            archived_index: state.archived as f64,
            archiving: f64::from(u8::from(state.archiving)),
            scrub_age: state.scrubbed.as_ref().map(|s| (now_ms() - s.at_ms).max(0) as f64 / 1e3),
            damaged: state.scrubbed.as_ref().map_or(0.0, |s| s.damaged as f64),
        }
    }
}
