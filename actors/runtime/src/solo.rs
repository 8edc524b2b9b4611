//! A leader without Raft, whose time is a field. It runs the real cells, messages and timers on the caller's thread, and
//! applies each commit at once. The simulator's histories run on it, and so does the past of the demo.

use crate::{
    Snapshot,
    cell::{AnyCell, CellEnv, CellInput, CellOutput, principal_text},
    codec::{self, RecordKind},
    load::{CellFactory, Loaded, StorageCells},
    work::{CallWork, SystemWork, Work, entity_key},
    world::{World, Worlds, is_world},
};
use okno_domain::{
    entity::{EntityRef, Origin, Principal, Refusal},
    registry::{AnyCommand, AnyReply, Registered},
    with_kind,
};
use okno_storage::{
    commit::{EntityKey, EntityKeyError, Outcome, Record, RequestKey, RequestRef, SystemOp},
    error::StorageError,
    log::{EntryKind, LogEntry},
    state::StateStore,
};
use std::{any::Any, cell::RefCell, collections::BTreeMap, sync::Arc};
use uuid::Uuid;

/// The number of messages and timers in one pause after which they count as endless.
const ROUNDS_MAX: usize = 2_000;

/// Entities by kind and id.
type Reads = BTreeMap<(&'static str, String), Box<dyn Any>>;

/// The reason why a piece of work has had no effect.
#[derive(Debug, thiserror::Error)]
pub enum SoloError {
    #[error("{} {:?}", .0.reason, .0.details)]
    Refused(Box<Refusal>),
    /// The command names no possible entity.
    #[error(transparent)]
    Key(#[from] EntityKeyError),
    /// An entity has panicked, or its work never ends.
    #[error("{0}")]
    Failed(String),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

pub struct Solo {
    pub store: StateStore,
    pub now_ms: i64,
    /// The number of commands that have succeeded.
    pub commands: u64,
    /// If true, every fifth command loads its entity anew, so that decisions also run on what the store gives back.
    pub passivates: bool,
    env: CellEnv,
    term: u64,
    cells: BTreeMap<EntityKey, Box<dyn AnyCell>>,
    /// The entities that were read from the store since their last commits.
    reads: RefCell<Reads>,
}

impl Solo {
    /// Takes over a store in a new term of the first generation. `node` is the caller of messages and timers.
    pub fn open(store: StateStore, node: Principal, now_ms: i64) -> Result<Self, StorageError> {
        let env = CellEnv {
            worlds: Arc::new(Worlds::open(store.reader())?),
            depths: Arc::default(),
            counter: Default::default(),
            node,
            generation: Arc::new(|| 1),
        };
        let term = store.position().term + 1;
        let (cells, reads) = Default::default();
        Ok(Self { store, now_ms, commands: 0, passivates: false, env, term, cells, reads })
    }

    pub fn level(&self) -> u32 {
        self.env.worlds.level()
    }

    pub fn world(&self) -> Arc<World> {
        self.env.worlds.last()
    }

    pub fn snapshot(&self) -> Result<Snapshot, StorageError> {
        Snapshot::of(self.store.reader().view())
    }

    pub fn read<E: Registered>(&self, id: &str) -> Result<Option<E>, StorageError> {
        let (key, mut reads) = ((E::KIND.name(), id.to_owned()), self.reads.borrow_mut());
        if let Some(known) = reads.get(&key).and_then(|any| any.downcast_ref::<Option<E>>()) {
            return Ok(known.clone());
        }
        let read = self.snapshot()?.entity::<E>(id)?.map(|read| read.value);
        reads.insert(key, Box::new(read.clone()));
        Ok(read)
    }

    /// Returns the id of the next request.
    pub fn request_id(&self) -> Uuid {
        let mut rest = [0; 10];
        rest[2..].copy_from_slice(&self.commands.to_be_bytes());
        uuid::Builder::from_unix_timestamp_millis(self.now_ms.unsigned_abs(), &rest).into_uuid()
    }

    /// Gives an entity a command. Its messages wait for [`Self::pass`].
    #[allow(clippy::unit_arg, reason = "some entities reply with nothing")]
    pub fn call(&mut self, origin: Origin, id: &str, command: AnyCommand) -> Result<AnyReply, SoloError> {
        let kind = command.kind();
        let key = RequestKey { id: self.request_id(), principal: principal_text(&origin) };
        let entity = entity_key(&EntityRef { kind, id: id.to_owned() })?;
        let reply = self.run(Work::Call(CallWork {
            decided: Default::default(),
            entity,
            origin,
            request: RequestRef { key, hash: [0; 32] },
            command,
            expires_ms: u64::MAX,
        }))?;
        self.commands += 1;
        let reply = reply.ok_or_else(|| SoloError::Failed(format!("{id} has given no reply")))?;
        with_kind!(kind, E => codec::decode(RecordKind::Reply(kind), &reply).map(E::reply_into))
            .map_err(|error| SoloError::Failed(error.to_string()))
    }

    pub fn system(&mut self, op: SystemOp) -> Result<(), SoloError> {
        self.run(Work::System(SystemWork::internal(op, self.env.node.clone(), 0))).map(drop)
    }

    /// Lets time pass, while all messages are delivered and all timers fire.
    pub fn pass(&mut self, ms: i64) -> Result<(), SoloError> {
        let until_ms = self.now_ms + ms;
        for _ in 0..ROUNDS_MAX {
            let view = self.store.reader().view();
            let work = if let Some(message) = view.outbox(None, 1)?.pop() {
                Work::Message(message)
            } else if let Some(timer) = view.timers(None, until_ms, 1)?.pop() {
                self.now_ms = self.now_ms.max(timer.due_ms);
                Work::Timer(timer)
            } else {
                self.now_ms = until_ms;
                return Ok(());
            };
            drop(view);
            self.run(work)?;
        }
        Err(SoloError::Failed("messages and timers never end".to_owned()))
    }

    /// Decides and applies one piece of work, and returns its reply.
    fn run(&mut self, work: Work) -> Result<Option<Record>, SoloError> {
        let key = work.entity().clone();
        let input = CellInput { work: Arc::new(work), stamp_ms: self.now_ms, commit_refusal: false };
        let is_reloaded = key.is_system() || (self.passivates && self.commands.is_multiple_of(5));
        let loaded = match self.cells.remove(&key).filter(|_| !is_reloaded) {
            Some(cell) => Loaded::Cell(cell),
            None => StorageCells::new(self.store.reader()).load(&key, self.term)?,
        };
        let mut cell = match loaded {
            Loaded::Cell(cell) => cell,
            Loaded::Quarantined(reason) | Loaded::Unusable(reason) => {
                return Err(SoloError::Failed(format!("{key}: {reason}")));
            }
        };
        let output = cell.handle(&input, &self.env);
        if matches!(output, CellOutput::Proposed { .. } | CellOutput::Refused { needs_rebuild: false, .. }) {
            self.cells.insert(key.clone(), cell);
        }
        match output {
            CellOutput::Proposed { data, reply, .. } => {
                let index = self.store.position().index + 1;
                let entry = LogEntry { index, term: self.term, kind: EntryKind::Normal, data };
                let slice = self.store.apply(&[entry], index)?;
                if let Some(other) = slice.entries.iter().find(|entry| entry.outcome != Outcome::Applied) {
                    return Err(SoloError::Failed(format!("{key}: {:?}", other.outcome)));
                }
                self.reads.get_mut().retain(|(kind, id), _| (*kind, id.as_str()) != (key.kind(), key.id()));
                if is_world(key.kind()) {
                    self.env.worlds.require(index);
                }
                Ok(reply)
            }
            CellOutput::Refused { refusal, .. } if input.work.request().is_some() => {
                Err(SoloError::Refused(Box::new(refusal)))
            }
            other => Err(SoloError::Failed(format!("{key}: {other:?}"))),
        }
    }
}
