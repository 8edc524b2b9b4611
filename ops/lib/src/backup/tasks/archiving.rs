//! The task that archives the log between backups.

use super::{
    ARCHIVE_RANK_DELAY, BackupAlarm, BackupTasks, Cancellable, LAG_MAX, MemberView, Node, State, rank,
};
use crate::backup::{
    BackupError, NoObserver,
    archive::{self, ArchiveStatus, Archiver},
    target::Work,
};
use std::time::{Duration, Instant};

impl<N: Node> BackupTasks<N> {
    /// Archives the log until stopped.
    pub fn run_archive(&self) {
        if !self.settings.archive {
            return;
        }
        let mut writer = None;
        let mut led = false;
        while self.pause(self.settings.archive_every) {
            self.archive_turn(&mut writer, &mut led);
        }
    }

    /// Runs one archive cycle: appends to the archive if this node holds its lock, or takes the archive over
    /// if its rank says so. `led` remembers whether the node was the leader in the previous cycle.
    pub fn archive_turn(&self, writer: &mut Option<Archiver>, led: &mut bool) {
        let member_view = self.node.member_view();
        let leads = member_view.leader == Some(member_view.own);
        // A new leader gives the archive up, to spare its CPU and disk, and takes it back only if no other node writes it.
        if leads && !*led && member_view.connected.len() > 1 {
            *writer = None;
        }
        *led = leads;
        let before = Instant::now();
        let outcome = self.write_archive(writer, &member_view);
        if outcome.is_err() {
            // Releasing a lease may wait for the bucket, so the state must not be locked yet.
            *writer = None;
        }
        let mut state = self.state();
        state.archiving = writer.is_some();
        match outcome {
            Ok(Some(ArchiveStatus::CaughtUp(index))) => {
                (state.archived, state.caught_up) = (index, Some(before));
            }
            Ok(Some(ArchiveStatus::Gap { archived, detail })) => {
                state.archived = archived;
                tracing::warn!(archived, detail, "the archive goes on behind a new backup");
                state.gap = Some(detail);
            }
            Ok(Some(ArchiveStatus::Behind { archived })) => state.archived = archived,
            Ok(Some(ArchiveStatus::NoBackup) | None) => {}
            Err(error) => {
                (state.archiving, state.bucket_checked) = (false, None);
                tracing::warn!(%error, "the log is not archived");
            }
        }
        let lag = self.lag(&state);
        let after = match state.archived {
            0 => state.unarchived,
            archived => archived,
        };
        let files_behind = state.files_behind.clone();
        drop(state);
        // Every node retains the unarchived log, because any of them may have to take over the archive.
        self.node.retain_log(after);
        let reason = (lag > LAG_MAX).then(|| format!("nothing was archived for {} s", lag.as_secs()));
        self.node.alarm(BackupAlarm::ArchiveBehind, reason.or(files_behind));
    }

    /// Appends to the archive, first acquiring its lock if this node should take over. Returns `None` if this
    /// node is not the writer.
    fn write_archive(
        &self,
        writer: &mut Option<Archiver>,
        member_view: &MemberView,
    ) -> Result<Option<ArchiveStatus>, BackupError> {
        let folder = self.folder()?;
        let observer = Cancellable { stop: &self.stop, inner: &NoObserver };
        if self.node.is_forked() {
            *writer = None;
            return Ok(None);
        }
        if writer.is_none() {
            let generation = self.node.generation();
            // If the archive has grown, or covers everything applied here, another node is writing it.
            let applied = self.node.applied();
            let known = self.state().last_segment;
            let (from, archived) = archive::last_segment(&folder, generation, known)?
                .map_or((0, 0), |name| (name.from, name.to));
            self.state().last_segment = from;
            let reaches = archived > 0 && {
                let mut state = self.state();
                let grown = archived > state.archived;
                state.archived = state.archived.max(archived);
                if grown || archived >= applied {
                    state.caught_up = Some(Instant::now());
                }
                grown || archived >= applied
            };
            let Some(rank) = rank(member_view) else { return Ok(None) };
            if rank > 0 && (reaches || self.lag(&self.state()) < ARCHIVE_RANK_DELAY * rank) {
                return Ok(None);
            }
            if !self.compare_history(&folder)? {
                return Ok(None);
            }
            let holder = format!("node {}, process {}", member_view.own, std::process::id());
            match folder.lock_exclusive(Work::Archive, &holder) {
                Ok(lock) => {
                    *writer = Some(Archiver::new(folder, generation, self.recipients.clone(), lock));
                }
                Err(BackupError::Busy { .. }) => return Ok(None),
                Err(error) => return Err(error),
            }
        }
        match writer {
            Some(writer) => writer.turn(&self.node, &observer).map(Some),
            None => Ok(None),
        }
    }

    pub(super) fn lag(&self, state: &State) -> Duration {
        if state.newest.is_none() {
            // The archive begins after a backup; a missing backup has its own alarm.
            return Duration::ZERO;
        }
        state.caught_up.unwrap_or(self.begun).elapsed()
    }
}
