//! A single node for the backup tasks. It has a clock of its own, and records what the tasks tell it.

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
    pub alarms: BTreeMap<BackupAlarm, String>,
    pub retained: u64,
    pub fork: Option<String>,
}

#[derive(Clone)]
pub(super) struct Lone {
    fixture: Arc<Mutex<Fixture>>,
    told: Arc<Mutex<Told>>,
    files: Arc<Files>,
}

impl Lone {
    pub fn new(fixture: Fixture) -> Self {
        let told = Told { now_ms: BEGUN_MS + 1_000 * STEP_MS, ..Told::default() };
        let files = Files::open(&fixture.node.work, Key::of([7; 32])).expect("opens");
        Self {
            fixture: Arc::new(Mutex::new(fixture)),
            told: Arc::new(Mutex::new(told)),
            files: Arc::new(files),
        }
    }

    pub fn fixture(&self) -> MutexGuard<'_, Fixture> {
        self.fixture.lock().expect("no panic")
    }

    pub fn told(&self) -> MutexGuard<'_, Told> {
        self.told.lock().expect("no panic")
    }

    pub fn alarm_text(&self, alarm: BackupAlarm) -> String {
        self.told().alarms.get(&alarm).cloned().unwrap_or_default()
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
        BackupTasks::new(self.clone(), (&settings.target).into(), settings).expect("valid settings")
    }
}

impl LogSource for Lone {
    fn applied(&self) -> u64 {
        self.fixture().node.applied()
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
        MemberView { own: 1, leader: Some(1), connected: vec![1] }
    }
    fn now_ms(&self) -> i64 {
        self.told().now_ms
    }
    fn doubts_time(&self) -> bool {
        self.told().doubts_time
    }
    fn read_index(&self) -> Option<u64> {
        Some(self.applied())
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
        self.fixture().node.work.clone()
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
        alarms.remove(&trouble);
        alarms.extend(reason.map(|reason| (trouble, reason)));
    }
}
