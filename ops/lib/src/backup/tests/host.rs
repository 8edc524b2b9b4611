//! A node for the backup tasks. It has a clock of its own, and records what the tasks tell it.

use super::*;
use crate::backup::{
    BackupSection,
    files::copy::FileSource,
    take::Source,
    tasks::{self, BackupAlarm, BackupTasks, MemberView},
};
use okno_storage::state::StateView;
use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard},
};

#[derive(Default)]
pub(super) struct Told {
    pub now_ms: i64,
    pub doubts_time: bool,
    pub space: Option<(u64, u64)>,
    pub alarms: BTreeMap<(u64, BackupAlarm), String>,
    pub retained: u64,
    pub fork: Option<String>,
    /// The member of a cluster of three that has failed.
    pub failed: Option<(u64, Failure)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Failure {
    /// It has lost its peers after this entry, and still reaches the target.
    CutOff(u64),
    Quarantined,
}

#[derive(Clone)]
pub(super) struct Lone {
    fixture: Arc<Mutex<Fixture>>,
    told: Arc<Mutex<Told>>,
    files: Arc<Files>,
    /// Its id in a cluster of three that node 3 leads, or 0 for a single node.
    id: u64,
}

impl Lone {
    pub fn new(fixture: Fixture) -> Self {
        let told = Told { now_ms: BEGUN_MS + 1_000 * STEP_MS, ..Told::default() };
        let files = Files::open(&fixture.node.work, Key::of([7; 32])).expect("opens");
        Self {
            fixture: Arc::new(Mutex::new(fixture)),
            told: Arc::new(Mutex::new(told)),
            files: Arc::new(files),
            id: 0,
        }
    }

    pub fn member(&self, id: u64) -> Self {
        let member = Self { id, ..self.clone() };
        fs::create_dir_all(tasks::Node::data(&member)).expect("our own folder");
        member
    }

    fn failure(&self) -> Option<Failure> {
        self.told().failed.filter(|(id, _)| *id == self.id).map(|(_, failure)| failure)
    }

    pub fn fixture_folder(&self) -> Folder {
        self.fixture().folder()
    }

    pub fn fixture(&self) -> MutexGuard<'_, Fixture> {
        self.fixture.lock().expect("no panic")
    }

    pub fn told(&self) -> MutexGuard<'_, Told> {
        self.told.lock().expect("no panic")
    }

    pub fn alarm_text(&self, alarm: BackupAlarm) -> String {
        self.told().alarms.get(&(self.id, alarm)).cloned().unwrap_or_default()
    }

    pub fn settings(&self) -> BackupSection {
        let fixture = self.fixture();
        let (target, recipients) = (fixture.target.root().to_owned(), fixture.recipients.texts().to_vec());
        BackupSection {
            target,
            recipients,
            same_medium: true,
            rate: okno_settings::ByteSize(0),
            ..Default::default()
        }
    }

    /// Starts the tasks as a new process does.
    pub fn start(&self, settings: BackupSection) -> Arc<BackupTasks<Self>> {
        BackupTasks::new(self.clone(), settings.places().expect("a place").remove(0), settings)
            .expect("valid settings")
    }
}

impl LogSource for Lone {
    fn applied(&self) -> u64 {
        match self.failure() {
            Some(Failure::CutOff(index)) => index,
            _ => self.fixture().node.applied(),
        }
    }
    fn entries(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<LogEntry>, StorageError> {
        self.fixture().node.entries(from, to, bytes_max)
    }
    fn positions(&self, after: u64, limit: usize) -> Result<Vec<Position>, StorageError> {
        self.fixture().node.positions(after, limit)
    }
}

impl Source for Lone {
    fn checkpoint(&self, into: &Path) -> Result<(), StorageError> {
        self.fixture().node.engine.checkpoint(into)
    }
}

impl tasks::Node for Lone {
    fn cluster(&self) -> Uuid {
        CLUSTER
    }
    fn generation(&self) -> u64 {
        1
    }
    fn genesis(&self) -> [u8; 32] {
        [0; 32]
    }
    fn member_view(&self) -> MemberView {
        let failed = self.told().failed.map(|(id, _)| id);
        let connected = Vec::from_iter((1..=3).filter(|id| failed != Some(*id)));
        match self.id {
            0 => MemberView { own: 1, leader: Some(1), connected: vec![1] },
            own if failed == Some(own) => MemberView { own, leader: None, connected: vec![own] },
            own => MemberView { own, leader: connected.last().copied(), connected },
        }
    }
    fn now_ms(&self) -> i64 {
        self.told().now_ms
    }
    fn doubts_time(&self) -> bool {
        self.told().doubts_time
    }
    fn read_index(&self) -> Option<u64> {
        self.failure().is_none().then(|| self.applied())
    }
    fn is_quarantined(&self) -> bool {
        self.failure() == Some(Failure::Quarantined)
    }
    fn fork(&self, proof: String) {
        self.told().fork = Some(proof);
    }
    fn is_forked(&self) -> bool {
        self.told().fork.is_some()
    }
    fn space(&self, _: &Path) -> Option<(u64, u64)> {
        self.told().space
    }
    fn info(&self) -> BackupInfo {
        let now_ms = self.told().now_ms;
        BackupInfo { now_ms, ..self.fixture().info() }
    }
    fn data(&self) -> PathBuf {
        let work = self.fixture().node.work.clone();
        if self.id == 0 { work } else { work.join(self.id.to_string()) }
    }
    fn store(&self) -> Option<&dyn FileSource> {
        Some(&*self.files)
    }
    fn view(&self) -> StateView {
        self.fixture().node.state.reader().view()
    }
    fn retain_log(&self, behind: u64) {
        self.told().retained = behind;
    }
    fn alarm(&self, trouble: BackupAlarm, reason: Option<String>) {
        let alarms = &mut self.told().alarms;
        alarms.remove(&(self.id, trouble));
        alarms.extend(reason.map(|reason| ((self.id, trouble), reason)));
    }
}
