//! The background task for the file archive. The node that writes the log archive also writes this one, on a
//! separate thread.

use super::{BackupAlarm, BackupTasks, Cancellable, Node};
use crate::backup::{
    BackupError, NoObserver, Phase,
    files::{copy::Copier, follow::FileArchiver, maintenance},
    objects::Progress,
    target::{Folder, Work, WorkLock},
    throttle::{self, Throttle},
};
use std::time::{Duration, Instant};

/// The delay in archiving a new file above which an alarm is raised. It allows for the node having to fetch
/// the file from another member first.
const LAG_MAX: Duration = Duration::from_secs(300);
/// The approximate limit at which counting a backup's missing files stops.
const COUNTED_MAX: usize = 1_000;

impl<N: Node> BackupTasks<N> {
    /// Archives new files until stopped.
    pub fn run_file_archive(&self) {
        if !self.settings.archive {
            return;
        }
        throttle::lower_priority();
        let mut writer = None;
        // A log index that the archive has yet to reach, and the time at which it became the goal.
        let mut goal = (0, Instant::now());
        while self.pause(self.settings.archive_every) {
            let applied = self.node.applied();
            let caught_up = match self.files_turn(&mut writer) {
                Ok(reached) => reached.is_none_or(|reached| reached >= goal.0),
                Err(error) => {
                    tracing::warn!(%error, "new files are not archived");
                    writer = None;
                    false
                }
            };
            if caught_up {
                goal = (applied, Instant::now());
            }
            let lag = goal.1.elapsed();
            self.state().files_behind =
                (lag > LAG_MAX).then(|| format!("a file of {} s ago is not archived", lag.as_secs()));
        }
    }

    /// Runs one cycle of the file archive. Returns the log index reached, or `None` if this node is not
    /// currently the writer.
    fn files_turn(&self, writer: &mut Option<(WorkLock, FileArchiver)>) -> Result<Option<u64>, BackupError> {
        let backup = {
            let state = self.state();
            state.newest.as_ref().filter(|_| state.archiving).map(|newest| (newest.index, state.archived))
        };
        let Some(backup) = backup else {
            *writer = None;
            return Ok(None);
        };
        let folder = self.folder()?;
        let (lock, archiver) = match writer {
            Some(writer) => writer,
            None => {
                let holder = format!("node {}, process {}", self.node.member_view().own, std::process::id());
                writer.insert((folder.lock_exclusive(Work::Files, &holder)?, FileArchiver::default()))
            }
        };
        let observer = Cancellable { stop: &self.stop, inner: &NoObserver };
        let throttle = Throttle::new(self.settings.rate.as_u64());
        let progress = Progress { observer: &observer, throttle, phase: Phase::Blobs, done: 0, total: 0 };
        let (recipients, store) = (&self.recipients, self.node.store());
        let appends = self
            .state()
            .newest
            .as_ref()
            .is_some_and(|newest| newest.format > crate::backup::manifest::FORMAT_WITHOUT_LISTS);
        let mut copier = Copier { appends, folder: &folder, lock, recipients, store, progress };
        archiver.turn(|| self.node.view(), backup, &mut copier).map(Some)
    }

    /// Raises or clears the alarm for files that the newest backup is missing.
    ///
    /// A backup completes even if some files are missing, so that they do not hold up everything else. The
    /// alarm stays active until the archive has copied them or a later backup no longer references them.
    pub(super) fn update_missing_files_alarm(&self, folder: &Folder) {
        let Some(newest) = self.state().newest.clone() else { return };
        let reason = match maintenance::lacking(folder, &newest, COUNTED_MAX) {
            Ok(0) => None,
            Ok(count) => {
                Some(format!("{count} or more files of backup {} are not on the target yet", newest.id))
            }
            Err(error) => Some(error.to_string()),
        };
        self.state().missing_files_at = reason.is_some().then(Instant::now);
        self.node.alarm(BackupAlarm::Failed, reason);
    }
}
