//! A leader without Raft, and one office server. A failure of the leader's store ends the history.

use super::region::{HOME, admin, node, principal};
use bytes::Bytes;
use okno_domain::{
    entity::{EntityRef, Kind, Origin, Principal},
    exchange::Content,
    office_sync::{self, Pass},
    registry::{AnyCommand, AnyReply, Registered},
};
use okno_runtime::{
    Call, CallResult, Snapshot,
    office::{Asked, Now, Office, Owners, Route, SILENT_MS, Source, SyncRequest, SyncResponse},
    solo::{Solo, SoloError},
};
use okno_storage::{
    commit::SystemOp,
    memory::MemoryEngine,
    state::{Genesis, StateStore},
};
use std::{
    ops::{Deref, DerefMut},
    sync::Arc,
};
use uuid::Uuid;

/// The reason why the in-memory store cannot fail.
pub const IN_MEMORY: &str = "the store holds only what the cells wrote";
/// The number of rounds after which a sync counts as endless.
const ROUNDS_MAX: usize = 2_000;
const PASS: Pass = Pass { generation: 1, machine: [2; 32], starts: 1, start: Uuid::from_u128(1) };

pub struct Cluster {
    pub engine: MemoryEngine,
    pub is_cut: bool,
    /// The panics and the work that never ended.
    pub failures: Vec<String>,
    leader: Solo,
    office: Option<Office>,
    owners: Owners,
}

impl Deref for Cluster {
    type Target = Solo;

    fn deref(&self) -> &Solo {
        &self.leader
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut Solo {
        &mut self.leader
    }
}

impl Cluster {
    pub fn open(engine: MemoryEngine, now_ms: i64) -> Self {
        let genesis = Genesis { chain: [7; 32], conf_state: Bytes::new() };
        let store = StateStore::open(Arc::new(engine.clone()), genesis).expect(IN_MEMORY);
        let mut leader = Solo::open(store, node(), now_ms).expect(IN_MEMORY);
        leader.passivates = true;
        Self { engine, is_cut: false, failures: Vec::new(), leader, office: None, owners: Owners::default() }
    }

    /// Returns the feature level of the office server or of the cluster.
    pub fn level_at(&self, offline: bool) -> u32 {
        self.office.as_ref().filter(|_| offline).map_or(self.level(), |office| office.reader().level())
    }

    /// Returns the state of the office server or of the cluster.
    pub fn snapshot_at(&self, offline: bool) -> Snapshot {
        match self.office.as_ref().filter(|_| offline) {
            Some(office) => office.query().snapshot().expect(IN_MEMORY),
            None => self.snapshot(),
        }
    }

    pub fn snapshot(&self) -> Snapshot {
        self.leader.snapshot().expect(IN_MEMORY)
    }

    pub fn read<E: Registered>(&self, id: &str) -> Option<E> {
        self.leader.read(id).expect(IN_MEMORY)
    }

    pub fn read_offline<E: Registered>(&self, id: &str) -> Option<E> {
        Some(
            self.office
                .as_ref()?
                .query()
                .snapshot()
                .and_then(|replica| replica.entity(id))
                .expect(IN_MEMORY)?
                .value,
        )
    }

    /// Records a failure, and returns the reason of a refusal.
    fn note(&mut self, error: SoloError) -> String {
        match error {
            SoloError::Refused(_) | SoloError::Key(_) => error.to_string(),
            SoloError::Failed(failure) => {
                self.failures.push(failure);
                String::new()
            }
            SoloError::Storage(error) => panic!("{IN_MEMORY}: {error}"),
        }
    }

    pub fn call(&mut self, by: &Principal, id: &str, command: AnyCommand) -> Result<AnyReply, String> {
        let origin = Origin { principal: by.clone(), workstation: String::new() };
        self.leader.call(origin, id, command).map_err(|error| self.note(error))
    }

    pub fn call_offline(&mut self, by: &Principal, id: &str, command: AnyCommand) -> Option<AnyReply> {
        #[allow(clippy::disallowed_methods, reason = "an office never reads a call's deadline")]
        let deadline = std::time::Instant::now();
        let (target, now) = (EntityRef { kind: command.kind(), id: id.to_owned() }, self.now());
        let call = Call {
            principal: by.clone(),
            workstation: String::new(),
            request_id: self.request_id(),
            attempt: 1,
            hash: [0; 32],
            target,
            command,
            deadline,
            trace: String::new(),
        };
        let CallResult::Done { reply, .. } = self.office.as_mut()?.call(call, now).expect(IN_MEMORY) else {
            return None;
        };
        self.commands += 1;
        Some(reply)
    }

    pub fn system(&mut self, op: SystemOp) {
        self.leader.system(op).expect("a system operation is not refused");
    }

    /// Lets time pass, while all messages are delivered and all timers fire.
    pub fn pass(&mut self, ms: i64) {
        if let Err(error) = self.leader.pass(ms) {
            self.note(error);
        }
    }

    /// Redacts the journal, as the purge after an erasure does.
    pub fn redact(&mut self) {
        let through = self.store.position().index;
        while let Some(op) = self.snapshot().next_redaction(through).expect(IN_MEMORY) {
            self.system(op);
        }
    }

    fn now(&self) -> Now {
        Now {
            wall_ms: self.now_ms,
            monotonic_ms: self.now_ms.unsigned_abs(),
            uptime_ms: self.now_ms,
            boot: 1,
        }
    }

    fn answer(&mut self, request: &[u8]) -> SyncResponse {
        let asked = Asked::decode(request).expect("the office wrote the request");
        if let Some(command) = asked.command() {
            // The response tells the office of a refusal.
            let _ = self.call(&principal("office", HOME), HOME, AnyCommand::Outpost(command));
            self.pass(0);
        }
        let source = Source {
            snapshot: &self.snapshot(),
            directory: &self.world().directory,
            owners: &self.owners,
            office: HOME,
            origin: 1,
            now_ms: self.now_ms,
        };
        let bytes = source.respond(&asked.ask).expect(IN_MEMORY).encode().expect("a frame is bounded");
        SyncResponse::decode(&bytes).expect("the cluster wrote the response")
    }

    /// Restores the link, and exchanges requests until neither side lacks anything.
    pub fn sync(&mut self) {
        let (Some(mut office), now) = (self.office.take(), self.now()) else { return };
        let is_synced = (0..ROUNDS_MAX).any(|_| {
            let response = self.answer(&office.next_request(now).expect(IN_MEMORY));
            office.on_response(response, now).expect(IN_MEMORY);
            office.is_ready()
                && office.route(now) == Route::Cluster
                && office.has_replicated(self.store.position().index)
        });
        self.failures.extend((!is_synced).then(|| "the sync never ends".to_owned()));
        (self.office, self.is_cut) = (Some(office), false);
    }

    /// Cuts the office's link. The office gets its server when that is first needed.
    pub fn cut(&mut self) -> Option<()> {
        if self.office.is_none() {
            let invite = office_sync::Command::Invite { code: [1; 32], reserve: 1_000 };
            self.call(&admin(), HOME, AnyCommand::Outpost(invite)).ok()?;
            let claim = SyncRequest::Claim { code: [1; 32], pass: PASS, secret: Content(vec![3; 32]) };
            self.answer(&claim.encode(self.level())?);
            self.office =
                Some(Office::open(Arc::new(MemoryEngine::new()), HOME, PASS, self.now()).expect(IN_MEMORY));
        }
        self.sync();
        self.pass(SILENT_MS.cast_signed());
        let now = self.now();
        self.office.as_mut()?.tick(now).expect(IN_MEMORY);
        self.is_cut = true;
        Some(())
    }

    /// Returns true if the head of the office has a task about the case.
    pub fn has_task(&self, case: &str) -> bool {
        let tasks = self.snapshot().office_tasks(HOME, 0, usize::MAX).expect(IN_MEMORY);
        tasks
            .iter()
            .any(|task| task.finding.entry.target() == EntityRef { kind: Kind::Case, id: case.to_owned() })
    }
}
