//! The background task for the file archive. It has a thread of its own, so that a large file cannot delay the log, and it
//! chooses its writer by the same rule as the log archive (`archiving`).

use super::{BackupAlarm, BackupTasks, Node, Task, archiving::Turns, rank};
use crate::backup::{
    BackupError, NoObserver, Observer, Phase,
    files::{
        copy::Copier,
        follow::{Base, FileArchiver, Share},
        inventory::{self, Check},
    },
    lock::Writers,
    objects::Progress,
    planted::{self, Planted},
    target::Folder,
    throttle,
};
use std::time::{Duration, Instant};

/// The delay in archiving a new file above which an alarm is raised. It allows for the node having to fetch
/// the file from another member first.
const LAG_MAX: Duration = Duration::from_secs(300);
/// The approximate limit at which counting a backup's missing files stops.
const COUNTED_MAX: u64 = 1_000;
/// The pause until the files are counted again is this multiple of the time that counting takes.
const RECOUNT_PAUSE_FACTOR: u32 = 100;

/// The state of the task between its turns.
#[derive(Default)]
pub struct FilesTask {
    writer: FileArchiver,
    turns: Turns,
    /// A log index that the archive has yet to reach, and the time at which it became the goal.
    goal: Option<(u64, Instant)>,
}

impl<N: Node> BackupTasks<N> {
    /// Archives new files until stopped.
    pub fn run_file_archive(&self) {
        throttle::lower_priority();
        let mut task = FilesTask { turns: Turns::after_start(self.node.applied()), ..FilesTask::default() };
        while self.settings.archive && self.pause(Task::Files, self.settings.archive_every) {
            self.files_turn(&mut task, &NoObserver);
        }
    }

    /// Runs one turn: copies the new files that fall to this node.
    pub fn files_turn(&self, task: &mut FilesTask, observer: &dyn Observer) {
        let applied = self.node.applied();
        let overdue = task.turns.overdue(applied);
        let share = if rank(&self.node.member_view()) == Some(0) {
            Share::All { applied }
        } else {
            Share::Overdue { through: if planted::is(Planted::NobodyStandsIn) { 0 } else { overdue } }
        };
        let reached = self.write_files(&mut task.writer, share, &self.watched(Task::Files, observer));
        let reached = reached.unwrap_or_else(|error| {
            tracing::warn!(%error, "new files are not archived");
            task.writer = FileArchiver::default();
            0
        });
        task.goal = task.goal.filter(|(goal, _)| reached < *goal).or(Some((applied, Instant::now())));
        let lag = task.goal.map_or(Duration::ZERO, |(_, since)| since.elapsed());
        self.state().files_behind =
            (lag > LAG_MAX).then(|| format!("a file of {} s ago is not archived", lag.as_secs()));
    }

    /// Returns the log index up to which the target has all new files, or `u64::MAX` if this node has none to archive.
    fn write_files(
        &self,
        writer: &mut FileArchiver,
        share: Share,
        observer: &dyn Observer,
    ) -> Result<u64, BackupError> {
        let folder = self.folder()?;
        if !self.may_archive() || !self.state().compared.is_own {
            return Ok(u64::MAX);
        }
        let base = || {
            self.refresh(&folder)?;
            let level = self.node.view().level()?;
            let state = self.state();
            let base = match &state.newest {
                Some(newest) => Some((newest.index, Writers::beside(Some(newest)))),
                None => state.continues.map(|after| (after, Writers::at_level(level))),
            };
            Ok(base.map(|(index, writers)| Base { index, writers, archived: state.archived }))
        };
        let progress = Progress::new(observer, self.settings.rate.as_u64(), Phase::Blobs);
        let (recipients, store) = (&self.recipients, self.node.store());
        let mut copier = Copier { folder: &folder, recipients, store, progress };
        writer.turn(|| self.node.view(), base, share, &mut copier)
    }

    /// Compares the newest backup's files with a listing, and raises or clears the alarm for those that the target lacks.
    ///
    /// A backup completes even if some files are missing, so that they do not hold up everything else. The
    /// alarm stays active until the archive has copied them or a later backup no longer references them.
    pub(super) fn update_missing_files_alarm(&self, folder: &Folder, observer: &dyn Observer) {
        let Some(newest) = self.state().newest.as_ref().map(|newest| newest.id.clone()) else { return };
        let began = Instant::now();
        let check = Check { reads: false, marks: true, lacking_max: COUNTED_MAX };
        let reason = match inventory::check(folder, check, &mut Progress::new(observer, 0, Phase::Blobs)) {
            Ok(found) if found.lacking == 0 => found.doubt,
            Ok(found) => {
                Some(format!("{} or more files of backup {newest} are not on the target yet", found.lacking))
            }
            Err(error) => Some(error.to_string()),
        };
        let pause = (began.elapsed() * RECOUNT_PAUSE_FACTOR).min(super::RETRY_AFTER);
        self.state().recount_at = reason.is_some().then(|| Instant::now() + pause);
        self.node.alarm(BackupAlarm::Failed, reason);
    }
}
