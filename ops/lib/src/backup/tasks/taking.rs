//! The task that takes a backup when one is due, and prunes after it.

use super::{AGE_MAX, BackupAlarm, BackupTasks, Node, RETRY_AFTER, Task, rank};
use crate::backup::{
    BackupError, NoObserver, Observer,
    coverage::FUTURE_MAX_MS,
    lease,
    lineage::{self, Lineage},
    lock::Writers,
    manifest::Manifest,
    retention::{self, Pruned},
    take::{Options, take},
    target::{Folder, Target, Work, WorkLock},
    throttle,
};
use std::{
    sync::TryLockError,
    time::{Duration, Instant},
};

/// The interval at which a node checks whether a backup is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The extra delay per rank before a node takes a due backup.
const BACKUP_RANK_DELAY: Duration = Duration::from_secs(120);
/// How long the holder of the backups' lease may make no progress before a due backup takes it over. A busy host can starve
/// a backup for a while, and a takeover starts from the beginning.
const HOLDER_SILENCE_MAX: Duration = Duration::from_secs(300);
/// The time limit for copying files during a backup, if the archive can copy the rest later. Copying all
/// files to a new target may take days, and the database must not be without a backup and an archive for that
/// long.
const FILES_WITHIN: Duration = Duration::from_secs(600);

impl<N: Node> BackupTasks<N> {
    /// Takes backups whenever they are due, until stopped.
    pub fn run_backups(&self) {
        throttle::lower_priority();
        let mut had_leader = false;
        while self.pause(Task::Backups, CHECK_INTERVAL.min(self.settings.every / 4)) {
            // A new cluster raises its level right after its first election. A backup from before that would need a second one.
            let has_leader = self.node.member_view().leader.is_some();
            if had_leader || !has_leader || self.has_current_writers() {
                self.check();
            }
            had_leader = has_leader;
        }
    }

    /// Returns true if the cluster's feature level is known to keep earlier programs away.
    fn has_current_writers(&self) -> bool {
        self.node.view().level().is_ok_and(|level| Writers::at_level(level) == Writers::Current)
    }

    /// Runs one check: reads the target's state, updates the alarms, and takes a backup if one is due on this
    /// node.
    pub fn check(&self) {
        self.check_with(&NoObserver);
    }

    pub(in crate::backup) fn check_with(&self, observer: &dyn Observer) {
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
        if self.state().recount_at.is_some_and(|due| due <= Instant::now()) {
            self.update_missing_files_alarm(&folder, &self.watched(Task::Backups, &NoObserver));
        }
        if !self.is_due() {
            return;
        }
        let known = self.state().newest.as_ref().map(|m| m.id.clone()).unwrap_or_default();
        self.state().tried = Some(self.node.now_ms());
        match self.run(&folder, Some(&known), observer) {
            Ok(_) | Err(BackupError::Stopped) => {}
            Err(error @ BackupError::Busy { .. }) => tracing::info!(%error, "the backup that is due waits"),
            Err(error) => tracing::error!(%error, "the backup that was due failed"),
        }
        // The next check reports a failure.
        drop(self.survey(&folder));
        self.update_age_alarm();
    }

    /// Loads the newest readable manifest from the target, so that it is known even after the node restarts.
    pub(super) fn refresh(&self, folder: &Folder) -> Result<(), BackupError> {
        let known = self.state().newest.as_ref().map(|m| m.id.clone());
        let last = folder.backup_ids()?.pop();
        if last.is_none() && self.state().continues.is_none() {
            // A member that has joined a restored cluster has no record of its own. The survey names a damaged one.
            self.state().continues =
                folder.record::<Lineage>().unwrap_or_default().map(|record| record.after);
        }
        if last == known {
            return Ok(());
        }
        let (newest, mut state) = (folder.newest()?, self.state());
        // This node may have finished a backup meanwhile.
        if state.newest.as_ref().map(|m| &m.id) == known.as_ref()
            && newest.as_ref().map(|m| &m.id) != known.as_ref()
        {
            (state.newest, state.gap, state.surveyed.done) = (newest, None, None);
            if std::mem::take(&mut state.has_failed) {
                // Another node has done the work.
                state.recount_at = Some(Instant::now());
            }
        }
        Ok(())
    }

    /// Returns a backup's age. A date in the future is a fault of its own, which makes a backup due.
    pub(super) fn age(&self, newest: &Manifest) -> Duration {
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
        let has_current_writers = self.has_current_writers();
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
            // New scans are archived without a lock only after a backup that keeps earlier programs away.
            Some(newest) if has_current_writers && Writers::beside(Some(newest)) == Writers::Earlier => true,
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
        let _taking = match self.taking.try_lock() {
            Err(TryLockError::WouldBlock) => {
                return Err(BackupError::Busy { holder: "this node is taking a backup".to_owned() });
            }
            held => held,
        };
        let observer = &self.watched(Task::Backups, observer);
        if !self.compare_history(folder)? {
            return Err(self.unconfirmed());
        }
        let (manifest, lock) = match self.take_if_due(folder, unless_newer, observer) {
            Ok(Some(taken)) => taken,
            Ok(None) => return Ok(None),
            Err(error @ (BackupError::Stopped | BackupError::Busy { .. })) => return Err(error),
            Err(error) => {
                let mut state = self.state();
                state.failed += 1;
                (state.has_failed, state.recount_at, state.tried) = (true, None, Some(self.node.now_ms()));
                drop(state);
                self.node.alarm(BackupAlarm::Failed, Some(error.to_string()));
                return Err(error);
            }
        };
        tracing::info!(
            id = manifest.id,
            index = manifest.index,
            bytes = manifest.bytes(),
            new_bytes = manifest.new_bytes,
            seconds = manifest.seconds,
            "backup taken"
        );
        let mut state = self.state();
        state.taken += 1;
        (state.gap, state.tried, state.has_failed) = (None, None, false);
        let before = state.newest.replace(manifest.clone());
        let own = &mut state.surveyed;
        if before.is_none_or(|before| Manifest::order(&before.id) < Manifest::order(&manifest.id)) {
            own.answered.append(&mut own.due);
        }
        (own.done, own.keys_settled) = (None, true);
        drop(state);
        // The backup itself succeeded, and the next one will prune.
        self.state().surveyed.prune_error = match self.prune(folder, &lock, observer) {
            Ok(leftovers) => leftovers,
            Err(BackupError::Stopped | BackupError::Busy { .. }) => None,
            Err(error) => Some(format!("backups are not pruned: {error}")),
        };
        drop(lock);
        self.update_missing_files_alarm(folder, observer);
        Ok(Some(manifest))
    }

    /// Acquires the lease, and takes a backup unless another node has. Returns it with the lease.
    fn take_if_due(
        &self,
        folder: &Folder,
        unless_newer: Option<&str>,
        observer: &dyn Observer,
    ) -> Result<Option<(Manifest, WorkLock)>, BackupError> {
        self.publish_lineage(folder)?;
        let holder = format!("node {}, process {}", self.node.member_view().own, std::process::id());
        let patience = unless_newer.map_or(lease::TERM, |_| HOLDER_SILENCE_MAX.min(self.settings.every));
        let request = lease::Request { holder: &holder, exclusive: true, patience, observer };
        let lock = folder.lock(Work::Backup, Writers::at_level(self.node.view().level()?), &request)?;
        if let Some(known) = unless_newer {
            self.refresh(folder)?;
            if self.state().newest.as_ref().is_some_and(|newest| newest.id != known) {
                return Ok(None);
            }
        }
        let mut info = self.node.info();
        info.add_trail(self.node.trail()?);
        let work = self.node.data();
        let (rate, store) = (self.settings.rate.as_u64(), self.node.store());
        let files_within = if self.settings.archive { FILES_WITHIN } else { Duration::MAX };
        let options = Options { recipients: &self.recipients, rate, work: &work, store, files_within };
        let manifest = take(folder, &lock, &self.node, &info, &options, observer)?;
        Ok(Some((manifest, lock)))
    }

    pub(super) fn publish_lineage(&self, folder: &Folder) -> Result<(), BackupError> {
        match lineage::publish(&self.node.data(), folder) {
            // The survey names a damaged record, which must not stop the backups.
            Ok(()) | Err(BackupError::Damaged { .. }) => Ok(()),
            Err(error) => Err(error),
        }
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

    /// Prunes, and says what had to stay.
    fn prune(
        &self,
        folder: &Folder,
        lock: &WorkLock,
        observer: &dyn Observer,
    ) -> Result<Option<String>, BackupError> {
        let mut pruned = Pruned::default();
        // The way back from a false time needs a backup from before it.
        if !self.node.doubts_time() {
            pruned = retention::prune(folder, lock, &self.settings.policy(), false, observer)?;
        }
        if pruned != Pruned::default() {
            tracing::info!(?pruned, "backups pruned");
        }
        folder.put_record(&self.settings.policy())?;
        Ok(pruned.leftovers())
    }
}
