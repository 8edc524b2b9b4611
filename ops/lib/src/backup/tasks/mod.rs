//! A node's automatic backup tasks: they take a backup when one is due, archive the log in between, prune,
//! and report the age of the newest backup.
//!
//! Nodes do not need to agree on which of them does the work. Each node ranks itself from its own view:
//! connected followers by id, then the leader. Rank 0 acts as soon as work is due, and each further rank
//! waits longer, so a node that is down or cannot reach the target is replaced.
//!
//! Conflicting views are harmless. On a shared target, a lock admits one writer at a time, and the node that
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
mod targets;

pub use rank::{MemberView, rank};
pub use targets::{OnTarget, Targets};

use super::{
    BackupError, Observer, Phase,
    archive::LogSource,
    coverage::FUTURE_MAX_MS,
    crypt::Recipients,
    files::copy::FileSource,
    inventory::Inventory,
    lineage,
    manifest::Manifest,
    medium::Medium,
    now_ms,
    retention::{self, Pruned},
    scrub::{self, ScrubRecord},
    settings::BackupSection,
    take::{BackupInfo, Options, Source, take},
    target::{Folder, Place, Target, Work, WorkLock},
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
/// The interval at which a node checks whether a backup is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The extra delay per rank before a node takes a due backup, and (`ARCHIVE_RANK_DELAY`) before it takes over
/// an archive that has no writer.
const BACKUP_RANK_DELAY: Duration = Duration::from_secs(120);
const ARCHIVE_RANK_DELAY: Duration = Duration::from_secs(4);
/// The pause after a failed backup, and between backups taken because the archive has a gap.
const RETRY_AFTER: Duration = Duration::from_secs(60);
/// The interval at which a node checks whether a scrub is due. It is also the pause after a failed scrub.
const SCRUB_CHECK_INTERVAL: Duration = Duration::from_secs(600);
/// The time limit for copying files during a backup, if the archive can copy the rest later. Copying all
/// files to a new target may take days, and the database must not be without a backup and an archive for that
/// long.
const FILES_WITHIN: Duration = Duration::from_secs(600);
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
    /// The applied index at startup. Until something is archived, the log after this index is retained.
    unarchived: u64,
    /// The last time at which the archive contained everything that this node had applied.
    caught_up: Option<Instant>,
    archiving: bool,
    scrubbed: Option<ScrubRecord>,
    /// The reason why the file archive is lagging, if this node writes it and it is.
    files_behind: Option<String>,
    /// The last time at which the newest backup was found to be missing files.
    missing_files_at: Option<Instant>,
    /// The first index of the last archive segment that another node wrote.
    last_segment: u64,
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
    stop: AtomicBool,
    wake: (Mutex<()>, Condvar),
}

/// A [`Observer`] that cancels the operation when the node stops, and forwards everything else to `inner`.
struct Cancellable<'a> {
    stop: &'a AtomicBool,
    inner: &'a dyn Observer,
}

impl Observer for Cancellable<'_> {
    fn step(&self, step: &'static str) -> Result<(), BackupError> {
        if self.stop.load(Ordering::Relaxed) {
            return Err(BackupError::Stopped);
        }
        self.inner.step(step)
    }
    fn progress(&self, phase: Phase, done: u64, total: u64) {
        self.inner.progress(phase, done, total);
    }
}

impl<N: Node> BackupTasks<N> {
    pub fn new(node: N, place: Place, settings: BackupSection) -> Result<Arc<Self>, BackupError> {
        let recipients = Recipients::parse(&settings.recipients)?;
        let applied = node.applied();
        if settings.archive {
            // Retain the log from the start, so that the entries after the first backup still exist when it
            // completes.
            node.retain_log(applied);
        }
        Ok(Arc::new(Self {
            node,
            place,
            settings,
            recipients,
            begun: Instant::now(),
            state: Mutex::new(State { unarchived: applied, ..State::default() }),
            stop: AtomicBool::new(false),
            wake: Default::default(),
        }))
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
    fn pause(&self, time: Duration) -> bool {
        let until = Instant::now() + time;
        let mut guard = self.wake.0.lock().unwrap_or_else(PoisonError::into_inner);
        while !self.stop.load(Ordering::Relaxed) {
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return true;
            }
            guard = self.wake.1.wait_timeout(guard, left).unwrap_or_else(PoisonError::into_inner).0;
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

    /// Takes backups whenever they are due, until stopped.
    pub fn run_backups(&self) {
        throttle::lower_priority();
        while self.pause(CHECK_INTERVAL.min(self.settings.every / 4)) {
            self.check();
        }
    }

    /// Runs one check: reads the target's state, updates the alarms, and takes a backup if one is due on this
    /// node.
    pub fn check(&self) {
        let folder = match self.check_bucket().and_then(|()| self.folder()) {
            Ok(folder) => folder,
            Err(error) => {
                self.node.alarm(BackupAlarm::Target, Some(error.to_string()));
                self.update_age_alarm();
                return;
            }
        };
        let same = self.settings.same_medium
            && Target::open(self.place.clone())
                .and_then(|target| target.on_another_medium(&self.node.data()))
                .is_ok_and(|another| !another);
        let warning = same.then(|| {
            format!("{} lies on the medium of the data: a lost disk takes both", self.target().display())
        });
        self.node.alarm(BackupAlarm::Target, warning);
        if let Err(error) = self.refresh(&folder).and_then(|()| self.survey(&folder)) {
            self.node.alarm(BackupAlarm::Target, Some(error.to_string()));
        }
        self.update_age_alarm();
        if self.state().missing_files_at.is_some_and(|found| found.elapsed() >= RETRY_AFTER) {
            self.update_missing_files_alarm(&folder);
        }
        if !self.is_due() {
            return;
        }
        let known = self.state().newest.as_ref().map(|m| m.id.clone()).unwrap_or_default();
        self.state().tried = Some(self.node.now_ms());
        match self.run(&folder, Some(&known), &super::NoObserver) {
            Ok(_) | Err(BackupError::Busy { .. } | BackupError::Stopped) => {}
            Err(error) => tracing::error!(%error, "the backup that was due failed"),
        }
        // The next check reports a failure.
        drop(self.survey(&folder));
        self.update_age_alarm();
    }

    /// Loads the newest readable manifest from the target, so that it is known even after the node restarts.
    fn refresh(&self, folder: &Folder) -> Result<(), BackupError> {
        let known = self.state().newest.as_ref().map(|m| m.id.clone());
        if folder.backup_ids()?.pop() == known {
            return Ok(());
        }
        let (newest, mut state) = (folder.newest()?, self.state());
        // This node may have finished a backup meanwhile.
        if state.newest.as_ref().map(|m| &m.id) == known.as_ref()
            && newest.as_ref().map(|m| &m.id) != known.as_ref()
        {
            (state.newest, state.gap, state.surveyed.done) = (newest, None, None);
        }
        Ok(())
    }

    /// Returns a backup's age. A date in the future is a fault of its own, which makes a backup due.
    fn age(&self, newest: &Manifest) -> Duration {
        Duration::from_millis(u64::try_from(self.node.now_ms() - newest.created_ms).unwrap_or_default())
    }

    fn update_age_alarm(&self) {
        let newest = self.state().newest.clone();
        let reason = match newest {
            Some(newest) if self.age(&newest) > AGE_MAX => {
                Some(format!("the newest backup is of {}", newest.created))
            }
            // A new cluster is allowed some time without a backup.
            None if self.begun.elapsed() > AGE_MAX => Some("there is no backup".to_owned()),
            Some(_) | None => None,
        };
        self.node.alarm(BackupAlarm::Overdue, reason);
    }

    fn is_due(&self) -> bool {
        let Some(rank) = rank(&self.node.member_view()) else { return false };
        let (applied, state) = (self.node.applied(), self.state());
        if state.tried.is_some_and(|tried| self.since(tried) < RETRY_AFTER.min(self.settings.every)) {
            return false;
        }
        let delay = BACKUP_RANK_DELAY.min(self.settings.every) * rank;
        match &state.newest {
            None => self.begun.elapsed() >= delay,
            // Among backups of one entry the latest date counts, so only a later entry replaces a false date.
            Some(newest)
                if newest.index >= applied && newest.created_ms > self.node.now_ms() + FUTURE_MAX_MS =>
            {
                false
            }
            Some(_) if state.gap.is_some() || !state.surveyed.due.is_empty() => true,
            Some(newest) => self.age(newest) >= self.settings.every + delay,
        }
    }

    /// Takes a backup immediately, on an operator's request.
    pub fn create(&self, observer: &dyn Observer) -> Result<Manifest, BackupError> {
        self.state().bucket_checked = None;
        let folder = self.check_bucket().and_then(|()| self.folder())?;
        match self.run(&folder, None, observer)? {
            Some(manifest) => Ok(manifest),
            None => Err(BackupError::Stopped),
        }
    }

    /// Takes a backup and then prunes.
    ///
    /// For a scheduled backup, `unless_newer` is the id of the newest known backup, or empty if there is
    /// none. If the target has a newer readable one, another node has done the work in the meantime, and this returns
    /// `None`.
    fn run(
        &self,
        folder: &Folder,
        unless_newer: Option<&str>,
        observer: &dyn Observer,
    ) -> Result<Option<Manifest>, BackupError> {
        let observer = Cancellable { stop: &self.stop, inner: observer };
        let mut info = self.node.info();
        let holder = format!("node {}, process {}", info.node, std::process::id());
        if !self.compare_history(folder)? {
            return Err(self.unconfirmed());
        }
        match lineage::publish(&self.node.data(), folder) {
            // The survey names a damaged record, which must not stop the backups.
            Ok(()) | Err(BackupError::Damaged { .. }) => {}
            Err(error) => return Err(error),
        }
        let mut lock = folder.lock_exclusive(Work::Backup, &holder)?;
        if let Some(known) = unless_newer {
            self.refresh(folder)?;
            if self.state().newest.as_ref().is_some_and(|newest| newest.id != known) {
                return Ok(None);
            }
        }
        info.add_trail(self.node.trail()?);
        let work = self.node.data();
        let (rate, store) = (self.settings.rate.as_u64(), self.node.store());
        let files_within = if self.settings.archive { FILES_WITHIN } else { Duration::MAX };
        let options = Options { recipients: &self.recipients, rate, work: &work, store, files_within };
        let taken = take(folder, &mut lock, &self.node, &info, &options, &observer);
        let mut state = self.state();
        match &taken {
            Ok(manifest) => {
                tracing::info!(
                    id = manifest.id,
                    index = manifest.index,
                    bytes = manifest.bytes(),
                    new_bytes = manifest.new_bytes,
                    seconds = manifest.seconds,
                    "backup taken"
                );
                state.taken += 1;
                state.gap = None;
                state.tried = None;
                let before = state.newest.replace(manifest.clone());
                let own = &mut state.surveyed;
                if before.is_none_or(|before| Manifest::order(&before.id) < Manifest::order(&manifest.id)) {
                    own.answered.append(&mut own.due);
                }
                (own.done, own.keys_settled) = (None, true);
                drop(state);
                self.update_missing_files_alarm(folder);
                // The backup itself succeeded, and the next one will prune.
                let error = self
                    .prune(folder, &lock, &observer)
                    .err()
                    .filter(|error| !matches!(error, BackupError::Stopped));
                self.state().surveyed.prune_error =
                    error.map(|error| format!("backups are not pruned: {error}"));
            }
            Err(BackupError::Stopped) => {}
            Err(error) => {
                state.failed += 1;
                state.missing_files_at = None;
                state.tried = Some(self.node.now_ms());
                drop(state);
                self.node.alarm(BackupAlarm::Failed, Some(error.to_string()));
            }
        }
        taken.map(Some)
    }

    /// Stores the audit records that the newest backup lacks, for the standby that a fence promotes.
    pub fn hand_over_trail(&self, fence: u64) -> Result<(), BackupError> {
        let by = (fence, self.node.member_view().own);
        crate::standby::trail::hand_over(&self.folder()?, by, &self.recipients, &self.node.trail()?)
    }

    fn unconfirmed(&self) -> BackupError {
        match self.node.is_forked() {
            true => BackupError::Unfit {
                english: "the target holds another history than this cluster's (HISTORY_FORKED)".to_owned(),
                russian: "в хранилище копий другая история, чем у этого кластера (HISTORY_FORKED)".to_owned(),
            },
            false => BackupError::Busy {
                holder: "the target is ahead of this node, which has no leader".to_owned(),
            },
        }
    }

    fn prune(&self, folder: &Folder, lock: &WorkLock, observer: &dyn Observer) -> Result<(), BackupError> {
        // The way back from a false time needs a backup from before it.
        if !self.node.doubts_time() {
            let pruned = retention::prune(folder, lock, &self.settings.policy(), false, observer)?;
            if pruned != Pruned::default() {
                tracing::info!(?pruned, "backups pruned");
            }
        }
        folder.put_record(&self.settings.policy())
    }

    /// Scrubs the target whenever a scrub is due, until stopped.
    pub fn run_scrubs(&self) {
        if self.settings.scrub_every.is_zero() {
            return;
        }
        throttle::lower_priority();
        while self.pause(SCRUB_CHECK_INTERVAL.min(self.settings.scrub_every / 4)) {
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
            let observer = Cancellable { stop: &self.stop, inner: observer };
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
            archive_lag: self.lag(&state).as_secs_f64(),
            archived_index: state.archived as f64,
            archiving: f64::from(u8::from(state.archiving)),
            scrub_age: state.scrubbed.as_ref().map(|s| (now_ms() - s.at_ms).max(0) as f64 / 1e3),
            damaged: state.scrubbed.as_ref().map_or(0.0, |s| s.damaged as f64),
        }
    }
}
