//! A cell is the pure core of one entity on the leader. It turns each unit of work into a proposal, a refusal
//! or a failure. It does not wait, read storage or use actix, so the simulator runs the same code.
//!
//! Invariants of a [`Cell`]:
//! - `state` is speculative: it is the fold of all committed events and all events that this activation has
//!   proposed. `head` is the id of the last of those commits that had events.
//! - `seq` counts the activation's proposals. Each carries the previous head as its `base`, so that apply
//!   fences everything built on a failed commit.
//! - `last_ms` never decreases, so an entity's decisions have ordered timestamps. A replayed offline action
//!   is the exception: it keeps the time at which the office decided it.
//! - Once `failed` is set, every input yields [`CellOutput::Failed`]. Events that cannot be folded are never
//!   proposed.

mod propose;
mod replay;
mod validate;

pub use propose::principal_text;
pub use validate::CellHistory;

use crate::{
    call::{self, Cause},
    codec::{self, RecordKind},
    depth::Depths,
    fatal::FatalError,
    work::{CallWork, Work},
    world::Worlds,
};
use bytes::Bytes;
use okno_domain::{
    catalogue::SEQUENTIAL_MAX,
    entity::{Context, EntityRef, Fence, Origin, Principal, Refusal, RefusalClass},
    exchange::DEPTH_MAX,
    level::BASE,
    message::Message as DomainMessage,
    registry::Registered,
};
use okno_storage::commit::{CommitId, EntityKey, Message, Record, TimerKey};
use sha2::{Digest, Sha256};
use std::{
    any::Any,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};
use uuid::Uuid;

/// The maximum length of a chain in which each message triggers the next. The assertion below checks that it
/// is enough for the domain.
pub const HOPS_MAX: u16 = 16;

// An outbound request tries its alternatives in turn, and each one that is refused and replaced costs two
// messages. A call sends the first; its response may come back through nested requests, at one message per
// level.
const _: () = assert!(DEPTH_MAX as usize + 2 + 2 * (SEQUENTIAL_MAX - 2) <= HOPS_MAX as usize);

/// A unit of work for a cell, with the context that the shard supplies.
#[derive(Debug, Clone)]
pub struct CellInput {
    pub work: Arc<Work>,
    /// The leader's current timestamp, in Unix milliseconds.
    pub stamp_ms: i64,
    /// True if a refusal must be committed as the request's stored reply, because an earlier attempt may
    /// still arrive.
    pub commit_refusal: bool,
}

/// A cell's result for one input. Each input has exactly one output, in order.
#[derive(Debug, Clone, PartialEq)]
pub enum CellOutput {
    Proposed {
        seq: u64,
        /// The encoded commit.
        data: Bytes,
        /// The reply to send once the commit is applied, or `None` if there is no caller.
        reply: Option<Record>,
    },
    Refused {
        refusal: Refusal,
        /// The `seq` of this activation's last proposal on which the refusal may depend, or 0 if there is
        /// none.
        decided_on: u64,
        /// True if the refusal depends on no state and can be returned immediately.
        immediate: bool,
        /// True if the speculative state is invalid and the cell must be rebuilt from storage.
        needs_rebuild: bool,
    },
    /// Nothing was decided, for a temporary cause.
    NotNow(Cause),
    /// The entity panicked or violated the domain contract. The cell is unusable.
    Failed { reason: String },
    /// This node cannot read state that decisions depend on, such as the catalogue or directory, so it must
    /// stop deciding.
    Fatal { end: FatalError },
}

/// The environment shared by all cells of a node.
pub struct CellEnv {
    pub worlds: Arc<Worlds>,
    pub depths: Arc<Depths>,
    pub counter: CommitCounter,
    /// The principal `node/<id>`, recorded as the caller when an entity handles a message or a timer.
    pub node: Principal,
    pub generation: Generation,
}

/// A function that returns the cluster's current generation, which fencing tokens carry beside the term. It
/// is called for every decision, because a snapshot from a recovered cluster can raise the generation while
/// the node runs.
pub type Generation = Arc<dyn Fn() -> u64 + Send + Sync>;

/// Allocates the counter part of commit ids. A value is never reused within the process, and therefore never
/// within a term, because a restarted node can lead only in a later term.
#[derive(Debug)]
pub struct CommitCounter(AtomicU64);

impl CommitCounter {
    /// The first value allocated. Lower ones are reserved for the cluster layer's own commits (founding).
    pub const FIRST: u64 = 1_024;

    pub fn next(&self) -> u64 {
        self.0.fetch_add(1, Ordering::Relaxed)
    }
}

impl Default for CommitCounter {
    fn default() -> Self {
        Self(AtomicU64::new(Self::FIRST))
    }
}

/// A type-erased cell of any entity kind.
pub trait AnyCell: Send {
    fn handle(&mut self, input: &CellInput, env: &CellEnv) -> CellOutput;
}

/// The pure core of one entity: it holds the speculative state and turns work into commits or refusals.
pub struct Cell<E: Registered> {
    this: EntityRef,
    key: EntityKey,
    term: u64,
    state: E,
    /// The timers that are set and have not been cleared or fired, sorted by name.
    timers: Vec<TimerKey>,
    head: CommitId,
    last_ms: i64,
    seq: u64,
    failed: bool,
}

/// The loaded state from which a [`Cell`] is created.
pub struct CellStart<E> {
    pub this: EntityRef,
    pub key: EntityKey,
    /// The leader's term; every commit of this activation carries it.
    pub term: u64,
    pub state: E,
    pub timers: Vec<TimerKey>,
    pub head: CommitId,
    /// The replicated time at load, which is at least the time of the entity's last commit.
    pub floor_ms: i64,
}

impl<E: Registered> Cell<E> {
    pub fn new(start: CellStart<E>) -> Self {
        Self {
            this: start.this,
            key: start.key,
            term: start.term,
            state: start.state,
            timers: start.timers,
            head: start.head,
            last_ms: start.floor_ms,
            seq: 0,
            failed: false,
        }
    }

    /// The speculative state.
    pub fn state(&self) -> &E {
        &self.state
    }

    /// The id of the last commit with events, speculative ones included.
    pub(crate) const fn head(&self) -> CommitId {
        self.head
    }

    /// Returns the timers that are set, as recorded by commits with events.
    pub(crate) fn timers(&self) -> &[TimerKey] {
        &self.timers
    }

    fn step(&mut self, input: &CellInput, env: &CellEnv) -> CellOutput {
        #[cfg(feature = "mutants")]
        propagate_mutant();
        if env.worlds.level() < BASE {
            // Formats older than the first release's are never written, so decide nothing yet. The leader
            // raises the feature level to `BASE` within a second.
            return CellOutput::NotNow(Cause::EntityRebuilding);
        }
        let now_ms = input.stamp_ms.max(self.last_ms);
        let world = match env.worlds.current() {
            Ok(world) => world,
            Err(error) => return CellOutput::Fatal { end: FatalError::of("catalogue or directory", &error) },
        };
        match &*input.work {
            Work::Call(call) => {
                let Some(command) = E::command_of(&call.command) else {
                    return refuse_immediately(kind_mismatch(call));
                };
                let context = Context {
                    this: &self.this,
                    now_ms,
                    origin: &call.origin,
                    request_id: call.request.key.id,
                    catalogue: &world.catalogue,
                    directory: &world.directory,
                    level: env.worlds.level(),
                    fence: Fence { generation: (env.generation)(), term: self.term },
                };
                let serves = |channel: &str| env.worlds.channel_names(channel, &call.origin.principal.id);
                let decided = self
                    .state
                    .admit(command, &context, &serves)
                    .and_then(|()| self.state.authorise(command, &context))
                    .and_then(|()| self.state.decide(command, &context));
                match decided {
                    Ok(decision) => self.propose(
                        decision,
                        propose::Trigger::Call(call),
                        now_ms,
                        env,
                        input.commit_refusal,
                    ),
                    Err(refusal) => {
                        self.refuse(refusal, &propose::Trigger::Call(call), now_ms, env, input.commit_refusal)
                    }
                }
            }
            Work::Message(message) => {
                let origin = Origin { principal: env.node.clone(), workstation: String::new() };
                let source = crate::work::entity_ref(&message.key.source);
                let content = codec::decode::<DomainMessage>(RecordKind::Message, &message.record);
                let (Some(source), Ok(content)) = (source, content) else {
                    // A newer node may have written it. The courier counts the failures and eventually moves
                    // it to the dead letters.
                    return refuse_immediately(call::refusal(
                        RefusalClass::FailedPrecondition,
                        "MESSAGE_UNREADABLE",
                        "Сообщение не может быть прочитано этой версией",
                        "The message cannot be read by this version",
                    ));
                };
                if let DomainMessage::Synced(entry) = &content {
                    return self.replay((message, &source), entry, &world, now_ms, env);
                }
                let context = Context {
                    this: &self.this,
                    now_ms,
                    origin: &origin,
                    request_id: message_request_id(message),
                    catalogue: &world.catalogue,
                    directory: &world.directory,
                    level: env.worlds.level(),
                    fence: Fence { generation: (env.generation)(), term: self.term },
                };
                let received = self.state.receive(&source, &content, &context);
                let trigger = propose::Trigger::Message { message, content: &content, origin: &origin };
                match received {
                    Ok(decision) => self.propose(decision, trigger, now_ms, env, true),
                    Err(refusal) => self.refuse(refusal, &trigger, now_ms, env, true),
                }
            }
            Work::Timer(timer) => {
                let origin = Origin { principal: env.node.clone(), workstation: String::new() };
                let trigger = propose::Trigger::Timer { timer, origin: &origin };
                if !self.timers.contains(timer) {
                    // The timer is orphaned or was replaced by a commit in flight. Either way its row can be
                    // deleted.
                    return self.clear_timer(timer, &origin, now_ms, env);
                }
                let context = Context {
                    this: &self.this,
                    now_ms,
                    origin: &origin,
                    request_id: timer_request_id(timer),
                    catalogue: &world.catalogue,
                    directory: &world.directory,
                    level: env.worlds.level(),
                    fence: Fence { generation: (env.generation)(), term: self.term },
                };
                match self.state.fire(&timer.name, &context) {
                    Ok(decision) => self.propose(decision, trigger, now_ms, env, true),
                    Err(refusal) => self.refuse(refusal, &trigger, now_ms, env, true),
                }
            }
            Work::System(_) => {
                CellOutput::Failed { reason: "a system operation came to a domain entity".into() }
            }
        }
    }
}

/// Passes the active mutant on to the domain crate, which does not depend on storage.
#[cfg(feature = "mutants")]
fn propagate_mutant() {
    use okno_domain::mutants::{Fault, choose};
    use okno_storage::mutants::{self, Mutant};
    const DOMAIN_MUTANTS: [(Mutant, Fault); 8] = [
        (Mutant::AcceptOldToken, Fault::AcceptOldToken),
        (Mutant::LoseDeferredTimer, Fault::LoseDeferredTimer),
        (Mutant::CallUnbounded, Fault::CallUnbounded),
        (Mutant::HeedFormerClock, Fault::HeedFormerClock),
        (Mutant::IgnoreCursor, Fault::IgnoreCursor),
        (Mutant::ReuniteUnsettled, Fault::ReuniteUnsettled),
        (Mutant::HeedGivenUp, Fault::HeedGivenUp),
        (Mutant::ReviveErased, Fault::ReviveErased),
    ];
    choose(DOMAIN_MUTANTS.iter().find(|(mutant, _)| mutants::is(*mutant)).map(|(_, fault)| *fault));
}

impl<E: Registered> AnyCell for Cell<E> {
    fn handle(&mut self, input: &CellInput, env: &CellEnv) -> CellOutput {
        if self.failed {
            return CellOutput::Failed { reason: "failed earlier in this activation".into() };
        }
        let output = match catch_unwind(AssertUnwindSafe(|| self.step(input, env))) {
            Ok(output) => output,
            Err(panic) => CellOutput::Failed { reason: format!("panic: {}", panic_text(&*panic)) },
        };
        self.failed =
            matches!(output, CellOutput::Failed { .. } | CellOutput::Refused { needs_rebuild: true, .. });
        output
    }
}

fn refuse_immediately(refusal: Refusal) -> CellOutput {
    CellOutput::Refused { refusal, decided_on: 0, immediate: true, needs_rebuild: false }
}

fn kind_mismatch(work: &CallWork) -> Refusal {
    call::with_detail(
        call::refusal(
            RefusalClass::InvalidArgument,
            "COMMAND_KIND_MISMATCH",
            "Команда предназначена объекту другого вида",
            "The command is for another kind of entity",
        ),
        "command",
        work.command.kind().name(),
    )
}

/// Returns the first 200 characters of a panic's message, or "no text".
pub fn panic_text(panic: &(dyn Any + Send)) -> String {
    let text = panic
        .downcast_ref::<&'static str>()
        .map(|text| (*text).to_owned())
        .or_else(|| panic.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "no text".to_owned());
    text.chars().take(200).collect()
}

/// Derives the request id under which a message is handled. It depends only on the message key, so a
/// redelivery derives the same ids.
fn message_request_id(message: &Message) -> Uuid {
    let key = &message.key;
    derive_uuid(&[
        b"message",
        key.source.as_str().as_bytes(),
        key.target.as_str().as_bytes(),
        &key.commit.term.to_be_bytes(),
        &key.commit.counter.to_be_bytes(),
        &key.place.to_be_bytes(),
    ])
}

fn timer_request_id(timer: &TimerKey) -> Uuid {
    derive_uuid(&[
        b"timer",
        timer.entity.as_str().as_bytes(),
        timer.name.as_bytes(),
        &timer.generation.term.to_be_bytes(),
        &timer.generation.counter.to_be_bytes(),
    ])
}

fn derive_uuid(parts: &[&[u8]]) -> Uuid {
    let mut hash = Sha256::new();
    for part in parts {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part);
    }
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&hash.finalize()[..16]);
    uuid::Builder::from_custom_bytes(bytes).into_uuid()
}
