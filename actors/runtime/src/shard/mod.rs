//! The pure core of a shard. It tracks which entities are resident, what work they have in flight, and which
//! callers wait for it. It takes inputs and returns effects, and uses no clock, thread or actix. The shell
//! ([`crate::shell`]) or the simulator executes the effects.
//!
//! An entity moves through the states of [`Phase`]:
//!
//! ```text
//! (absent) ─work─► Loading ─loaded─► Active ─idle─────────────► Leaving ─stopped, lane closed, settled─► (absent)
//!                     ▲                 └─failed, panic, term─►    │
//!                     └──────── work waits ◄─ Backoff ◄─ Passing ◄─┘
//! ```
//!
//! Invariants:
//! - An entity has at most one activation, which ends completely before the next begins: the actor has
//!   stopped, its lane (its ordered stream of proposals) is closed, every proposal is settled, and apply has
//!   passed the lane's last index.
//! - The raft thread settles each proposal that it accepted exactly once. The shard responds to the others
//!   itself.
//! - Success is returned only on `Applied` or `Duplicate`. A refusal is returned only after everything it
//!   depends on is applied and a ReadIndex requested after the decision has confirmed leadership (rule
//!   "refusals are reads").
//! - Every caller gets exactly one response. Concurrent callers of the same request share one unit of work.

mod calls;
pub use calls::{REQUEST_ID_EXPIRED, check_request_id};
mod lifecycle;
mod turn;
pub use turn::{Host, turn};
mod validate;

use crate::{
    call::{Answer, Cause},
    cell::{CellInput, CellOutput},
    fatal::FatalError,
    intake::Intake,
    settings::ActorsSection,
    work::Work,
};
use ahash::AHashMap;
use bytes::Bytes;
use okno_cluster::api::{Lane, Proposal, ProposeError, RoleState, ShardNotice, StampError};
use okno_domain::entity::Refusal;
use okno_storage::{
    commit::{EntityKey, Message, MessageKey, Record, RequestKey, TimerKey},
    error::StorageError,
    state::RememberedRequest,
};
use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

/// The limits and timeouts of a shard. It has no limit on work of its own: [`crate::admission`] bounds the calls, and the courier
/// and the timer scanner bound their deliveries.
#[derive(Debug, Clone)]
pub struct ShardSettings {
    /// The number of resident entities, about 3 KB each, above which the least recently used are evicted.
    pub resident_max: usize,
    /// An entity that is idle for this long is evicted.
    pub idle_ms: u64,
    /// This many panics within `panic_window_ms` quarantine an entity until it is released.
    pub panics_max: usize,
    pub panic_window_ms: u64,
    /// Pause before an entity that panicked is rebuilt; doubles up to `backoff_max_ms`.
    pub backoff_min_ms: u64,
    pub backoff_max_ms: u64,
    /// The node's admission control.
    pub intake: Arc<Intake>,
}

impl Default for ShardSettings {
    fn default() -> Self {
        let actors = ActorsSection::default();
        Self {
            resident_max: actors.resident_max,
            idle_ms: actors.idle_ms(),
            panics_max: 3,
            panic_window_ms: 600_000,
            backoff_min_ms: 100,
            backoff_max_ms: 5_000,
            intake: Arc::default(),
        }
    }
}

/// How many times work is decided again after a proposal that it depended on has failed. After that the
/// caller must retry.
const TRIES_MAX: u8 = 5;
/// The maximum number of ReadIndex requests in flight. Further refusals wait for the next one; the cluster
/// batches them anyway.
const TICKETS_MAX: usize = 16;
/// The maximum number of entities with a panic history. The oldest histories are dropped first.
const PANIC_HISTORIES_MAX: usize = 1_024;
/// The pause before resubmitting proposals that the raft thread had no room for.
const STALL_MS: u64 = 2;
/// The interval for checking whether apply has passed a closed lane's last index.
const PASSING_MS: u64 = 2;
/// The maximum number of residents examined in one eviction sweep, which keeps a turn short.
const SWEEP_MAX: usize = 512;
/// The interval between eviction sweeps.
const SWEEP_MS: u64 = 1_000;
/// How far a request id's timestamp may be ahead of replicated time, and how far behind it (the deduplication
/// window).
pub(crate) const REQUEST_AHEAD_MS: i64 = 5 * 60 * 1_000;
pub(crate) const REQUEST_WINDOW_MS: i64 = 7 * 24 * 3_600 * 1_000;

/// The shard's read access to the applied state and the leader's clock.
pub trait ShardEnv {
    /// Returns the applied index and the replicated time.
    fn applied(&self) -> (u64, i64);
    fn request(&self, key: &RequestKey) -> Result<Option<RememberedRequest>, StorageError>;
    fn stamp(&self) -> Result<i64, StampError>;
}

/// The result of loading an entity from storage for an activation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LoadedAs {
    Ready,
    Quarantined(String),
    /// The entity cannot be loaded. The fault affects only this entity.
    Unusable(String),
}

#[derive(Debug)]
pub enum Input<H> {
    /// A caller's command or a system operation. The response is returned through `handle`.
    Call {
        work: Arc<Work>,
        attempt: u32,
        handle: H,
    },
    Message(Message),
    Timer(TimerKey),
    Role(RoleState),
    Notice(ShardNotice),
    Loaded {
        activation: u64,
        result: LoadedAs,
    },
    Output {
        activation: u64,
        output: CellOutput,
    },
    /// The actor has terminated, either on request or by a panic.
    Gone {
        activation: u64,
    },
    /// The raft thread rejected this whole batch.
    NotProposed {
        proposals: Vec<Proposal>,
        error: ProposeError,
    },
    Tick,
}

#[derive(Debug)]
pub enum Effect<H> {
    /// Read the entity, start its actor, report [`Input::Loaded`].
    Load {
        activation: u64,
        entity: EntityKey,
        term: u64,
    },
    Deliver {
        activation: u64,
        input: CellInput,
    },
    /// Stop the actor, report [`Input::Gone`].
    Stop {
        activation: u64,
    },
    Propose(Vec<Proposal>),
    CloseLane(Lane),
    Confirm(u64),
    Answer(H, Answer),
    Delivered(MessageKey, Answer),
    Fired(TimerKey, Answer),
    /// The catalogue or directory changed at this index. This effect precedes the response that reports the
    /// change.
    WorldChanged(u64),
    Quarantine {
        entity: EntityKey,
        reason: String,
    },
    /// Storage has failed, so this node cannot continue.
    Fatal(FatalError),
}

/// A unit of work. `caller` holds its caller if the work has no request id; otherwise the callers are in a
/// [`Join`].
#[derive(Debug)]
struct Item<H> {
    work: Arc<Work>,
    caller: Option<H>,
    tries: u8,
}

/// The refusals that wait for one ReadIndex request to confirm leadership.
#[derive(Debug)]
struct LeadershipCheck<H> {
    /// The entities that hold such refusals.
    entities: Vec<EntityKey>,
    rejected: Vec<EarlyRejection<H>>,
}

/// Work rejected before it reached an entity, because of replicated time or a quarantine. This is also a
/// read: a deposed leader may see a stale time or quarantine, so leadership is confirmed first.
#[derive(Debug)]
struct EarlyRejection<H> {
    item: Item<H>,
    answer: Answer,
    /// The "not applied" cause to return instead of `answer` if the request has been retried by the time
    /// leadership is confirmed. The rejection is not stored, so an earlier attempt could still be executed.
    retried: Cause,
}

/// A refusal that is held until the state it depends on is applied and leadership is confirmed.
#[derive(Debug)]
struct WaitingRefusal<H> {
    item: Item<H>,
    refusal: Refusal,
    decided_on: u64,
    /// The ReadIndex ticket, or 0 if none has been requested yet.
    ticket: u64,
    confirmed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Loading,
    Active,
    Leaving {
        stopped: bool,
        /// The lane's last index, once it is closed.
        closed: Option<u64>,
    },
    Passing {
        index: u64,
    },
    Backoff {
        until: u64,
    },
}

/// An entity that has an activation or is waiting for one.
#[derive(Debug)]
struct Resident<H> {
    activation: u64,
    term: u64,
    phase: Phase,
    /// Work that waits for the entity to become active.
    buffer: VecDeque<Item<H>>,
    /// Work delivered to the actor and not yet decided, in order.
    deciding: VecDeque<Item<H>>,
    /// The proposals from `first_seq` on, each with the reply to send when it is applied. `None` marks one
    /// that was settled out of order.
    in_flight: VecDeque<Option<(Item<H>, Option<Record>)>>,
    first_seq: u64,
    /// The first proposal that failed. No result may depend on it or on a later one.
    failed_seq: Option<u64>,
    held: Vec<WaitingRefusal<H>>,
    last_used: u64,
}

impl<H> Resident<H> {
    fn new(activation: u64, term: u64, now: u64) -> Self {
        Self {
            activation,
            term,
            phase: Phase::Loading,
            buffer: VecDeque::new(),
            deciding: VecDeque::new(),
            in_flight: VecDeque::new(),
            first_seq: 1,
            failed_seq: None,
            held: Vec::new(),
            last_used: now,
        }
    }

    fn pending_count(&self) -> usize {
        self.buffer.len() + self.deciding.len() + self.in_flight.len() + self.held.len()
    }

    /// Frees the buffers left by a burst of work. This matters because residents are numerous and mostly
    /// idle.
    fn shrink(&mut self) {
        if self.pending_count() == 0 {
            self.buffer = VecDeque::new();
            self.deciding = VecDeque::new();
            self.in_flight = VecDeque::new();
            self.held = Vec::new();
        }
    }

    /// Returns the number of proposals that this activation has made.
    fn proposed(&self) -> u64 {
        self.first_seq + self.in_flight.len() as u64 - 1
    }
}

/// Appends to a queue. The first allocation holds one element, because most entities have only one item in
/// flight.
fn push<T>(queue: &mut VecDeque<T>, one: T) {
    if queue.capacity() == 0 {
        queue.reserve_exact(1);
    }
    queue.push_back(one);
}

/// The callers that wait for the same request.
#[derive(Debug)]
struct Join<H> {
    hash: [u8; 32],
    /// The largest attempt number among them.
    attempt: u32,
    callers: Vec<H>,
}

/// Recent panics of one entity.
#[derive(Debug, Default)]
struct PanicHistory {
    at: Vec<u64>,
    until: u64,
}

/// Counters for metrics.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ShardMetrics {
    pub residents: usize,
    pub callers: usize,
    pub activations: u64,
    pub passivations: u64,
    pub rebuilds: u64,
    pub panics: u64,
    pub proposals: u64,
    pub refusals: u64,
    pub joined: u64,
    pub remembered: u64,
}

/// The state machine that owns a subset of the entities on the leader: it activates them, feeds them work and
/// responds to callers. `H` is the handle through which a response is returned.
pub struct Shard<H> {
    id: u16,
    settings: ShardSettings,
    term: Option<u64>,
    entities: AHashMap<EntityKey, Resident<H>>,
    activations: AHashMap<u64, EntityKey>,
    next_activation: u64,
    joins: AHashMap<RequestKey, Join<H>>,
    callers: usize,
    /// The number of residents in [`Phase::Active`].
    active: usize,
    /// Proposals not yet submitted to the raft thread, in lane order.
    outgoing: Vec<Proposal>,
    /// No proposals are submitted before this time.
    stalled_until: u64,
    /// Entities whose refusals have no ReadIndex ticket yet.
    unconfirmed: Vec<EntityKey>,
    /// Work rejected before it reached an entity, for which no leadership check (ReadIndex) has been requested
    /// yet. Each entry counts towards `callers`, so the limit on waiting callers bounds this list.
    rejected: Vec<EarlyRejection<H>>,
    tickets: BTreeMap<u64, LeadershipCheck<H>>,
    next_ticket: u64,
    /// The eviction queue (clock algorithm), in the order of examination. Each element is an activation and
    /// its `last_used` time when it was queued.
    sweep: VecDeque<(u64, u64)>,
    next_sweep: u64,
    /// Entities in [`Phase::Passing`] or [`Phase::Backoff`].
    waiting: Vec<EntityKey>,
    panic_histories: BTreeMap<EntityKey, PanicHistory>,
    /// The leader's timestamp, read once per turn.
    stamp: Option<Result<i64, StampError>>,
    metrics: ShardMetrics,
}

impl<H> Shard<H> {
    pub fn new(id: u16, settings: ShardSettings) -> Self {
        Self {
            id,
            settings,
            term: None,
            entities: AHashMap::new(),
            activations: AHashMap::new(),
            next_activation: 1,
            joins: AHashMap::new(),
            callers: 0,
            active: 0,
            outgoing: Vec::new(),
            stalled_until: 0,
            unconfirmed: Vec::new(),
            rejected: Vec::new(),
            tickets: BTreeMap::new(),
            next_ticket: 1,
            sweep: VecDeque::new(),
            next_sweep: 0,
            waiting: Vec::new(),
            panic_histories: BTreeMap::new(),
            stamp: None,
            metrics: ShardMetrics::default(),
        }
    }

    /// Returns the leadership term in which this shard's actors run, if any.
    pub fn term(&self) -> Option<u64> {
        self.term
    }

    pub fn metrics(&self) -> ShardMetrics {
        ShardMetrics { residents: self.entities.len(), callers: self.callers, ..self.metrics }
    }

    /// Replaces [`ShardSettings::resident_max`]. Entities above it are evicted in the following turns.
    pub const fn set_resident_max(&mut self, entities: usize) {
        self.settings.resident_max = entities;
    }

    /// Processes one input. A turn is any number of inputs followed by [`Shard::end_turn`].
    pub fn on(&mut self, input: Input<H>, now: u64, env: &dyn ShardEnv, fx: &mut Vec<Effect<H>>) {
        match input {
            Input::Call { work, attempt, handle } => self.on_call(work, attempt, handle, now, env, fx),
            Input::Message(message) => self.on_internal(Work::Message(message), now, env, fx),
            Input::Timer(timer) => self.on_internal(Work::Timer(timer), now, env, fx),
            Input::Role(role) => self.on_role(role.leading_term(), now, env, fx),
            Input::Notice(ShardNotice::Settled(settled)) => {
                for one in settled {
                    self.on_settled(one.lane, one.seq, one.outcome, now, env, fx);
                }
            }
            Input::Notice(ShardNotice::LaneClosed { lane, last_index }) => {
                self.on_lane_closed(lane, last_index, now, env, fx);
            }
            Input::Notice(ShardNotice::ReadDone { ticket, result }) => {
                self.on_read_done(ticket, result.is_ok(), now, env, fx);
            }
            Input::Loaded { activation, result } => self.on_loaded(activation, result, now, env, fx),
            Input::Output { activation, output } => self.on_output(activation, output, now, env, fx),
            Input::Gone { activation } => self.on_gone(activation, now, env, fx),
            Input::NotProposed { proposals, error } => self.on_not_proposed(proposals, error, now, fx),
            Input::Tick => {}
        }
    }

    /// Ends a turn: advances entities that wait for time or apply, evicts idle ones, and emits the turn's
    /// proposals as one batch.
    pub fn end_turn(&mut self, now: u64, env: &dyn ShardEnv, fx: &mut Vec<Effect<H>>) {
        self.poll_waiting(now, env, fx);
        self.evict(now, fx);
        if !self.outgoing.is_empty() && now >= self.stalled_until {
            fx.push(Effect::Propose(std::mem::take(&mut self.outgoing)));
        }
        let unconfirmed = !self.unconfirmed.is_empty() || !self.rejected.is_empty();
        if unconfirmed && self.tickets.len() < TICKETS_MAX {
            self.request_ticket(fx);
        }
        self.stamp = None;
    }

    /// Returns when the next turn is due if no input arrives, on the caller's monotonic clock.
    pub fn next_wake(&self, now: u64) -> Option<u64> {
        let stalled = (!self.outgoing.is_empty()).then(|| self.stalled_until.max(now + 1));
        let waiting = self
            .waiting
            .iter()
            .filter_map(|key| match self.entities.get(key)?.phase {
                Phase::Passing { .. } => Some(now + PASSING_MS),
                Phase::Backoff { until } => Some(until.max(now + 1)),
                Phase::Loading | Phase::Active | Phase::Leaving { .. } => None,
            })
            .min();
        let sweep = (!self.sweep.is_empty()).then_some(self.next_sweep.max(now + 1));
        [stalled, waiting, sweep].into_iter().flatten().min()
    }

    fn lane(&self, activation: u64) -> Lane {
        Lane { shard: self.id, activation }
    }

    fn stamp(&mut self, env: &dyn ShardEnv) -> Result<i64, StampError> {
        *self.stamp.get_or_insert_with(|| env.stamp())
    }

    fn on_internal(&mut self, work: Work, now: u64, env: &dyn ShardEnv, fx: &mut Vec<Effect<H>>) {
        let item = Item { work: Arc::new(work), caller: None, tries: 0 };
        if self.term.is_none() {
            return self.respond(item, Answer::NotApplied(Cause::NoLeader), fx);
        }
        self.admit(item, now, env, fx);
    }

    /// Handles proposals that the raft thread rejected. If it was full, they are queued for resubmission, and
    /// new calls are rejected meanwhile.
    fn on_not_proposed(
        &mut self,
        mut proposals: Vec<Proposal>,
        error: ProposeError,
        now: u64,
        fx: &mut Vec<Effect<H>>,
    ) {
        match error {
            ProposeError::Full => {
                // They go before newer proposals to preserve lane order. Proposals of lanes that have ended
                // since are dropped.
                proposals.retain(|proposal| self.activations.contains_key(&proposal.lane.activation));
                proposals.append(&mut self.outgoing);
                self.outgoing = proposals;
                self.stalled_until = now + STALL_MS;
            }
            ProposeError::Closed => {
                for proposal in proposals {
                    self.drop_proposal(&proposal, Cause::Closed, fx);
                }
            }
        }
    }

    fn push_outgoing(&mut self, activation: u64, term: u64, seq: u64, data: Bytes) {
        self.metrics.proposals += 1;
        self.outgoing.push(Proposal { lane: self.lane(activation), seq, term, data });
    }
}
