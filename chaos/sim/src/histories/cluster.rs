//! A leader without Raft, and one office server. Each commit is applied at once.

use super::region::{HOME, admin, node, principal};
use bytes::Bytes;
use okno_domain::{
    entity::{EntityRef, Kind, Origin, Principal},
    exchange::Content,
    office_sync::{self, Pass},
    registry::{AnyCommand, AnyReply, Registered},
    with_kind,
};
use okno_runtime::{
    Call, CallResult, Snapshot,
    cell::{AnyCell, CellEnv, CellInput, CellOutput, principal_text},
    codec::{self, RecordKind},
    load::{CellFactory, Loaded, StorageCells},
    office::{Asked, Now, Office, Owners, Route, SILENT_MS, Source, SyncRequest, SyncResponse},
    work::{CallWork, SystemWork, Work, entity_key},
    world::{World, Worlds, is_world},
};
use okno_storage::{
    commit::{EntityKey, Outcome, Record, RequestKey, RequestRef, SystemOp},
    log::{EntryKind, LogEntry},
    memory::MemoryEngine,
    state::{Genesis, StateStore},
};
use std::{any::Any, cell::RefCell, collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// The reason why the in-memory store cannot fail.
pub const IN_MEMORY: &str = "the store holds only what the cells wrote";
/// The number of rounds after which messages, timers or a sync count as endless.
const ROUNDS_MAX: usize = 2_000;
const PASS: Pass = Pass { generation: 1, machine: [2; 32], starts: 1, start: Uuid::from_u128(1) };

/// Entities by kind and id.
type Reads = BTreeMap<(&'static str, String), Box<dyn Any>>;

pub struct Cluster {
    pub engine: MemoryEngine,
    pub store: StateStore,
    pub now_ms: i64,
    pub is_cut: bool,
    /// The panics and the work that never ended.
    pub failures: Vec<String>,
    env: CellEnv,
    term: u64,
    /// The number of commands that have succeeded.
    pub commands: u64,
    office: Option<Office>,
    owners: Owners,
    cells: BTreeMap<EntityKey, Box<dyn AnyCell>>,
    /// The entities that were read from the store since their last commits.
    reads: RefCell<Reads>,
}

impl Cluster {
    pub fn open(engine: MemoryEngine, now_ms: i64) -> Self {
        let genesis = Genesis { chain: [7; 32], conf_state: Bytes::new() };
        let store = StateStore::open(Arc::new(engine.clone()), genesis).expect(IN_MEMORY);
        let worlds = Arc::new(Worlds::open(store.reader()).expect(IN_MEMORY));
        let env = CellEnv {
            worlds,
            depths: Arc::default(),
            counter: Default::default(),
            node: node(),
            generation: Arc::new(|| 1),
        };
        let term = store.position().term + 1;
        Self {
            engine,
            store,
            now_ms,
            is_cut: false,
            failures: Vec::new(),
            env,
            term,
            commands: 0,
            office: None,
            owners: Owners::default(),
            cells: BTreeMap::new(),
            reads: RefCell::default(),
        }
    }

    pub fn level(&self) -> u32 {
        self.env.worlds.level()
    }

    pub fn world(&self) -> Arc<World> {
        self.env.worlds.last()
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
        Snapshot::of(self.store.reader().view()).expect(IN_MEMORY)
    }

    pub fn read<E: Registered>(&self, id: &str) -> Option<E> {
        let load = || {
            Box::new(self.snapshot().entity::<E>(id).expect(IN_MEMORY).map(|read| read.value)) as Box<dyn Any>
        };
        self.reads
            .borrow_mut()
            .entry((E::KIND.name(), id.to_owned()))
            .or_insert_with(load)
            .downcast_ref::<Option<E>>()?
            .clone()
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

    /// Returns the id of the next request.
    pub fn request_id(&self) -> Uuid {
        let mut rest = [0; 10];
        rest[2..].copy_from_slice(&self.commands.to_be_bytes());
        uuid::Builder::from_unix_timestamp_millis(self.now_ms.unsigned_abs(), &rest).into_uuid()
    }

    /// Decides and applies one piece of work. The error is the reason of its refusal.
    fn run(&mut self, work: Work) -> Result<Option<Record>, String> {
        let key = work.entity().clone();
        let input = CellInput { work: Arc::new(work), stamp_ms: self.now_ms, commit_refusal: false };
        // Actors are passivated now and then, so that decisions also run on what the store gives back.
        let active = self.cells.remove(&key).filter(|_| !key.is_system() && !self.commands.is_multiple_of(5));
        let load = || StorageCells::new(self.store.reader()).load(&key, self.term).expect(IN_MEMORY);
        let output = match active.map_or_else(load, Loaded::Cell) {
            Loaded::Cell(mut cell) => {
                let output = cell.handle(&input, &self.env);
                if matches!(
                    output,
                    CellOutput::Proposed { .. } | CellOutput::Refused { needs_rebuild: false, .. }
                ) {
                    self.cells.insert(key.clone(), cell);
                }
                output
            }
            Loaded::Quarantined(reason) | Loaded::Unusable(reason) => CellOutput::Failed { reason },
        };
        match output {
            CellOutput::Proposed { data, reply, .. } => {
                let index = self.store.position().index + 1;
                let entry = LogEntry { index, term: self.term, kind: EntryKind::Normal, data };
                assert_eq!(
                    self.store.apply(&[entry], index).expect(IN_MEMORY).entries[0].outcome,
                    Outcome::Applied
                );
                self.reads.get_mut().retain(|(kind, id), _| (*kind, id.as_str()) != (key.kind(), key.id()));
                if is_world(key.kind()) {
                    self.env.worlds.require(index);
                }
                Ok(reply)
            }
            CellOutput::Refused { refusal, .. } if input.work.request().is_some() => {
                Err(format!("{} {:?}", refusal.reason, refusal.details))
            }
            other => {
                self.failures.push(format!("{key}: {other:?}"));
                Err(String::new())
            }
        }
    }

    #[allow(clippy::unit_arg, reason = "some entities reply with nothing")]
    pub fn call(&mut self, by: &Principal, id: &str, command: AnyCommand) -> Result<AnyReply, String> {
        let (kind, origin) = (command.kind(), Origin { principal: by.clone(), workstation: String::new() });
        let request = RequestRef {
            key: RequestKey { id: self.request_id(), principal: principal_text(&origin) },
            hash: [0; 32],
        };
        let entity = entity_key(&EntityRef { kind, id: id.to_owned() }).map_err(|error| error.to_string())?;
        let reply = self.run(Work::Call(CallWork {
            decided: Default::default(),
            entity,
            origin,
            request,
            command,
            expires_ms: u64::MAX,
        }))?;
        self.commands += 1;
        let reply = reply.expect("a command has a reply");
        Ok(
            with_kind!(kind, E => E::reply_into(codec::decode(RecordKind::Reply(kind), &reply).expect(IN_MEMORY))),
        )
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
        self.run(Work::System(SystemWork::internal(op, node(), 0)))
            .expect("a system operation is not refused");
    }

    /// Lets time pass, while all messages are delivered and all timers fire.
    pub fn pass(&mut self, ms: i64) {
        let until_ms = self.now_ms + ms;
        for _ in 0..ROUNDS_MAX {
            let view = self.store.reader().view();
            let work = if let Some(message) = view.outbox(None, 1).expect(IN_MEMORY).pop() {
                Work::Message(message)
            } else if let Some(timer) = view.timers(None, until_ms, 1).expect(IN_MEMORY).pop() {
                self.now_ms = self.now_ms.max(timer.due_ms);
                Work::Timer(timer)
            } else {
                self.now_ms = until_ms;
                return;
            };
            drop(view);
            if self.run(work).is_err() {
                return;
            }
        }
        self.failures.push("messages and timers never end".to_owned());
    }

    /// Redacts the journal, as the purge after an erasure does.
    pub fn redact(&mut self) {
        let through = self.store.position().index;
        while let Some(op) = self.snapshot().next_redaction(through).expect(IN_MEMORY) {
            self.system(op);
        }
    }

    const fn now(&self) -> Now {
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
