//! The task that archives the log between backups.
//!
//! No node needs another's consent to protect data. Rank 0 writes at every turn. Any other node stands in when the target
//! lacks what that node had applied two turns ago, even without a leader. So an entry is on the target within three turns
//! and one write, for as long as one node that has it reaches the target.

use super::{BackupAlarm, BackupTasks, LAG_MAX, Node, Task, rank};
use crate::backup::{
    BackupError, Observer,
    archive::{self, ArchiveStatus, Archiver},
    planted::{self, Planted},
    target::Folder,
};
use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

/// The number of moments that [`Unarchived`] tells apart.
const MOMENTS_MAX: usize = 1_024;

/// What a node had applied at its last two turns.
#[derive(Debug, Default)]
pub(super) struct Turns([u64; 2]);

impl Turns {
    /// What a node has applied at its start is overdue at once. Otherwise nodes that restart every few seconds would never
    /// stand in.
    pub(super) fn after_start(applied: u64) -> Self {
        Self([applied; 2])
    }

    /// Begins a turn. Returns the index that another node should have archived by now.
    pub(super) fn overdue(&mut self, applied: u64) -> u64 {
        let [older, newer] = self.0;
        self.0 = [newer, applied];
        older
    }
}

/// The state of the task between its turns.
#[derive(Default)]
pub struct LogTask {
    /// The writer, for as long as this node writes.
    pub(in crate::backup) writer: Option<Archiver>,
    turns: Turns,
    /// The first index of the last segment that was seen.
    segment: u64,
}

/// The applied entries that the target is not known to have, with the times at which they were first seen.
#[derive(Debug, Default)]
pub(super) struct Unarchived {
    /// The last index that was seen applied.
    seen: u64,
    moments: VecDeque<(u64, Instant)>,
}

impl Unarchived {
    pub(super) fn after(index: u64) -> Self {
        Self { seen: index, moments: VecDeque::new() }
    }

    fn note_applied(&mut self, applied: u64) {
        if applied > self.seen {
            let full = self.moments.len() >= MOMENTS_MAX;
            let merged = if full { self.moments.pop_back() } else { None };
            self.moments.push_back((applied, merged.map_or_else(Instant::now, |(_, at)| at)));
            self.seen = applied;
        }
    }

    /// Notes that the target has the entries up to `index`, and no more.
    fn note_held(&mut self, index: u64) {
        self.moments.retain(|(applied, _)| *applied > index);
        if self.moments.is_empty() {
            self.seen = index;
        }
    }

    /// Returns the age of the oldest one.
    pub(super) fn lag(&self) -> Duration {
        self.moments.front().map_or(Duration::ZERO, |(_, at)| at.elapsed())
    }
}

impl<N: Node> BackupTasks<N> {
    /// Archives the log until stopped.
    pub fn run_archive(&self) {
        let mut task = LogTask { turns: Turns::after_start(self.node.applied()), ..LogTask::default() };
        let mut pause = Duration::ZERO;
        while self.settings.archive && self.pause(Task::Log, pause) {
            self.archive_turn(&mut task, &crate::backup::NoObserver);
            pause = self.settings.archive_every;
        }
    }

    /// Runs one turn: looks at the archive's end, and appends to it if that falls to this node.
    pub fn archive_turn(&self, task: &mut LogTask, observer: &dyn Observer) {
        self.watch_archive();
        if let Err(error) = self.write_archive(task, &self.watched(Task::Log, observer)) {
            task.writer = None;
            self.state().bucket_checked = None;
            tracing::warn!(%error, "the log is not archived");
        }
        self.state().archiving = task.writer.is_some();
        self.watch_archive();
    }

    /// Raises or clears the alarm about the archive. It does no I/O, so it also works while the target hangs.
    pub fn watch_archive(&self) {
        if !self.settings.archive {
            return;
        }
        let applied = self.node.applied();
        let mut state = self.state();
        state.unarchived.note_applied(applied);
        let lag = state.unarchived.lag();
        let reason = if lag > LAG_MAX {
            Some(format!("the target is not known to have a write of {} s ago", lag.as_secs()))
        } else {
            state.files_behind.clone()
        };
        drop(state);
        // A node that may not archive has an alarm of its own, and says nothing about the others.
        self.node.alarm(BackupAlarm::ArchiveBehind, reason.filter(|_| self.may_archive()));
    }

    /// Returns false if this node's data must not reach the target.
    pub(super) fn may_archive(&self) -> bool {
        !self.node.is_forked() && !self.node.is_quarantined()
    }

    fn write_archive(&self, task: &mut LogTask, observer: &dyn Observer) -> Result<(), BackupError> {
        let applied = self.node.applied();
        let overdue = task.turns.overdue(applied);
        let folder = self.folder()?;
        let Some(held) = self.look_at_archive(&folder, task)? else {
            task.writer = None;
            return Ok(());
        };
        // A stand-in goes on until another node's segment passes its own, or until it has nothing to write.
        let goes_on = applied > held && task.writer.as_ref().is_some_and(|own| own.end() >= Some(held));
        let stands_in = (held < overdue || goes_on) && !planted::is(Planted::NobodyStandsIn);
        if !self.may_archive() || !(stands_in || rank(&self.node.member_view()) == Some(0)) {
            task.writer = None;
            return Ok(());
        }
        let writer = match &mut task.writer {
            Some(writer) => writer,
            None if self.compare_history(&folder)? => {
                let continues = self.state().continues;
                if continues.is_some() {
                    self.publish_lineage(&folder)?;
                }
                let writer = Archiver::new(folder, self.node.generation(), self.recipients.clone());
                task.writer.insert(writer.knowing(continues, task.segment))
            }
            None => return Ok(()),
        };
        match writer.turn(&self.node, observer)? {
            ArchiveStatus::CaughtUp(index) => {
                let mut state = self.state();
                (state.archived, state.gap) = (index, None);
                state.unarchived.note_held(index);
                drop(state);
                self.node.retain_log(index);
            }
            ArchiveStatus::Gap { archived, detail } => {
                tracing::warn!(archived, detail, "the archive goes on behind a new backup");
                self.state().gap = Some(detail);
            }
            ArchiveStatus::Behind { .. } | ArchiveStatus::NoBackup => {}
        }
        Ok(())
    }

    /// Reads how far the target holds the log, in segments or in a backup, and retains the rest. Every node does, because
    /// any of them may have to stand in. Returns `None` if the archive has nothing to begin after.
    fn look_at_archive(&self, folder: &Folder, task: &mut LogTask) -> Result<Option<u64>, BackupError> {
        let generation = self.node.generation();
        let last = archive::last_segment(folder, generation, task.segment)?;
        if last.is_none() || self.state().newest.is_none() {
            self.refresh(folder)?;
        }
        let mut state = self.state();
        if last.as_ref().is_some_and(|last| last.to > state.archived) {
            // Another node may have had the entries that this one lacks.
            state.gap = None;
        }
        let archived = last.as_ref().map(|last| last.to);
        task.segment = last.map_or(0, |last| last.from);
        state.archived = state.archived.max(archived.unwrap_or(0));
        let backup = state.newest.as_ref().filter(|one| one.generation == generation).map(|one| one.index);
        let held = archived.max(backup).or(state.continues);
        // Without a backup, the archive cannot be behind: that has its own alarm.
        let seen = state.unarchived.seen;
        state.unarchived.note_held(held.unwrap_or(seen));
        let own = task.writer.as_ref().and_then(Archiver::end);
        let retained = archived.max(own).or(backup).or(state.continues).unwrap_or(state.started_at);
        drop(state);
        self.node.retain_log(retained);
        Ok(held)
    }
}
