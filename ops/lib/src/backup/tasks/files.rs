//! The background task for the file archive. The node that writes the log archive also writes this one, on a
//! separate thread.

use super::{Keeper, Node, Stopping, Trouble};
use crate::backup::{
    BackupError, Phase, Silent,
    files::{copy::Copier, follow::Follower, maintenance},
    objects::Course,
    target::{Folder, Held, Work},
    throttle::{self, Pace},
};
use std::time::{Duration, Instant};

/// The delay in archiving a new file above which an alarm is raised. It allows for the node having to fetch
/// the file from another member first.
const LAG_MAX: Duration = Duration::from_secs(300);
/// The approximate limit at which counting a backup's missing files stops.
const COUNTED_MAX: usize = 1_000;

impl<N: Node> Keeper<N> {
    /// Archives new files until stopped.
    pub fn keep_files(&self) {
        if !self.settings.archive {
            return;
        }
        throttle::be_humble();
        let mut writer = None;
        // A log index that the archive has yet to reach, and the time at which it became the goal.
        let mut aim = (0, Instant::now());
        while self.pause(self.settings.archive_every) {
            let applied = self.node.applied();
            let caught_up = match self.files_turn(&mut writer) {
                Ok(reached) => reached.is_none_or(|reached| reached >= aim.0),
                Err(error) => {
                    tracing::warn!(%error, "new files are not archived");
                    writer = None;
                    false
                }
            };
            if caught_up {
                aim = (applied, Instant::now());
            }
            let lag = aim.1.elapsed();
            self.state().files_behind =
                (lag > LAG_MAX).then(|| format!("a file of {} s ago is not archived", lag.as_secs()));
        }
    }

    /// Runs one cycle of the file archive. Returns the log index reached, or `None` if this node is not
    /// currently the writer.
    fn files_turn(&self, writer: &mut Option<(Held, Follower)>) -> Result<Option<u64>, BackupError> {
        let backup = {
            let state = self.state();
            state.newest.as_ref().filter(|_| state.archiving).map(|newest| newest.index)
        };
        let Some(backup) = backup else {
            *writer = None;
            return Ok(None);
        };
        let folder = self.folder()?;
        let (held, follower) = match writer {
            Some(writer) => writer,
            None => {
                let holder = format!("node {}, process {}", self.node.sight().own, std::process::id());
                writer.insert((folder.take_on(Work::Files, &holder)?, Follower::default()))
            }
        };
        let watch = Stopping { stop: &self.stop, beside: &Silent };
        let pace = Pace::new(self.settings.rate.as_u64());
        let course = Course { watch: &watch, pace, phase: Phase::Blobs, done: 0, total: 0 };
        let (recipients, store) = (&self.recipients, self.node.store());
        let mut copier = Copier { folder: &folder, held, recipients, store, course };
        follower.turn(|| self.node.view(), backup, &mut copier).map(Some)
    }

    /// Raises or clears the alarm for files that the newest backup is missing.
    ///
    /// A backup completes even if some files are missing, so that they do not hold up everything else. The
    /// alarm stays active until the archive has copied them or a later backup no longer references them.
    pub(super) fn tell_lacking(&self, folder: &Folder) {
        let Some(newest) = self.state().newest.clone() else { return };
        let reason = match maintenance::lacking(folder, &newest, COUNTED_MAX) {
            Ok(0) => None,
            Ok(count) => {
                Some(format!("{count} or more files of backup {} are not on the target yet", newest.id))
            }
            Err(error) => Some(error.to_string()),
        };
        self.state().lacked = reason.is_some().then(Instant::now);
        self.node.trouble(Trouble::Failed, reason);
    }
}
