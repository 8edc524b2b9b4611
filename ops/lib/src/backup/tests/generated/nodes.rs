//! The three nodes of a generated history, and their faults. They share one database, so a node that is cut off only sees
//! less of it. A node freezes inside an observer's step, while the others go on.

use super::{steps::HOUR_MS, *};
use crate::backup::{
    files,
    inventory::Inventory,
    retention::BackupState,
    tasks::{FilesTask, LogTask},
};
use std::sync::Mutex;

/// One process.
pub(super) struct Process {
    pub tasks: Arc<BackupTasks<Lone>>,
    pub log: LogTask,
    files: FilesTask,
}

impl Process {
    pub fn start(host: &Lone, id: u64, settings: &BackupSection) -> Self {
        let tasks = host.member(id).start(settings.clone());
        // A node compares the histories before it does anything else.
        drop(tasks.compare_history(&host.fixture_folder()));
        Self { tasks, log: LogTask::default(), files: FilesTask::default() }
    }

    fn turn(&mut self, observer: &dyn Observer) {
        self.tasks.archive_turn(&mut self.log, observer);
        self.tasks.files_turn(&mut self.files, observer);
    }
}

/// An observer that lets something else happen at one step.
struct FreezeAt<F>(AtomicUsize, Mutex<Option<F>>);

impl<F: FnOnce() + Send> Observer for FreezeAt<F> {
    fn step(&self, _: &'static str) -> Result<(), BackupError> {
        if self.0.fetch_sub(1, Ordering::Relaxed) == 0 {
            self.1.lock().unwrap().take().into_iter().for_each(|meanwhile| meanwhile());
        }
        Ok(())
    }
}

impl World {
    /// Gives every node that is not frozen one turn of both archives. `choice` says which goes first.
    pub fn archive(&mut self, choice: usize) {
        let mut order = Vec::from_iter(self.nodes.values_mut());
        let count = order.len();
        order.rotate_left(choice % count);
        order.into_iter().for_each(|node| node.turn(&NoObserver));
    }

    /// Returns the node that should take the backups.
    pub fn first(&self) -> Arc<BackupTasks<Lone>> {
        let is_sound = |id: &u64| self.host.told().failed.is_none_or(|(failed, _)| failed != *id);
        self.nodes.iter().find(|(id, _)| is_sound(id)).expect("only one node fails").1.tasks.clone()
    }

    /// Does some work. After three turns, the target must have it, whatever one node does.
    pub fn expect_archived(&mut self, choice: usize) -> Verdict {
        self.commit();
        let scan = self.upload();
        (0..3).for_each(|turn| self.archive(choice + turn));
        let folder = self.folder();
        let Some(newest) = folder.newest().unwrap().filter(|_| !self.is_reverted) else { return Ok(()) };
        let archived = archive::last_segment(&folder, 1, 0).unwrap().map_or(0, |last| last.to);
        ensure(archived == self.index(), || format!("the archive stays at {archived} of {}", self.index()))?;
        // Below format 4, a frozen writer holds up the scans of its partition.
        let is_copied = !files::locations(&folder, &scan).unwrap().is_empty();
        ensure(is_copied || newest.format < 4, || "the archive stays without a scan".to_owned())
    }

    /// Freezes a node at a step of its archives or of a backup. The others must go on, and it must do no harm when it wakes.
    pub fn freeze(&mut self, choice: usize) -> Verdict {
        self.host.told().failed = None;
        self.commit();
        self.upload();
        let (id, is_backup) = (1 + choice as u64 % 2, choice.is_multiple_of(3));
        let (before, mut verdict) = (self.folder().backup_ids().unwrap(), Ok(()));
        let mut frozen = self.nodes.remove(&id).expect("it is awake");
        let meanwhile = || {
            verdict = self
                .expect_archived(choice)
                .and_then(|()| if is_backup { self.expect_backup() } else { Ok(()) });
        };
        let observer = FreezeAt(
            AtomicUsize::new(choice / 6 % if is_backup { 70 } else { 11 }),
            Mutex::new(Some(meanwhile)),
        );
        if is_backup {
            drop(frozen.tasks.create(&observer));
        } else {
            frozen.turn(&observer);
        }
        self.nodes.insert(id, frozen);
        verdict?;
        let found = Inventory::of(&self.folder()).unwrap();
        let broken = found
            .readable()
            .find(|(one, state)| !before.contains(&one.id) && *state == BackupState::FilesMissing);
        ensure(broken.is_none(), || {
            format!("a backup was taken without its files: {:?}", broken.map(|(one, _)| &one.id))
        })
    }

    /// Lets a day pass. Another node must take a backup, unless a lock for earlier programs keeps it away.
    fn expect_backup(&mut self) -> Verdict {
        self.host.told().now_ms += 24 * HOUR_MS;
        self.commit();
        self.check();
        let newest = self.folder().newest().unwrap();
        let is_excused = self.is_reverted || self.level() < 12 || newest.is_none();
        let is_taken = newest.is_some_and(|newest| newest.index == self.index());
        ensure(is_taken || is_excused, || "a frozen node holds up the backups".to_owned())
    }
}
