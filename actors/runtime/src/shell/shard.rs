//! The actor of one shard. It runs the core turn by turn on its arbiter, and starts and stops entity actors.

use super::{
    Clock,
    entity::{Decide, EntityActor, Halt},
    inbox::{Batches, Caller, Inbox, Inboxes},
    loaders::{FinishedLoad, Load, Loaders},
};
use crate::{
    call::Answer,
    cell::CellEnv,
    fatal::FatalError,
    load::{CellFactory, Loaded},
    runtime::Fatal,
    shard::{self, Effect, Host, Input, LoadedAs, Shard, ShardEnv, ShardMetrics, ShardSettings},
};
use actix::{Actor, ActorContext, Addr, AsyncContext, Context, SpawnHandle, StreamHandler};
use ahash::{AHashMap, AHashSet};
use okno_cluster::api::{Proposer, StampError};
use okno_storage::{
    commit::{MessageKey, RequestKey, SystemOp, TimerKey},
    error::StorageError,
    state::{RememberedRequest, StateReader},
};
use parking_lot::Mutex;
use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    thread::JoinHandle,
    time::Duration,
};

/// Receives a shard's results for messages and timers, and its requests for system operations.
pub trait ShardSinks: Send + Sync {
    fn delivered(&self, key: MessageKey, answer: Answer);
    fn fired(&self, key: TimerKey, answer: Answer);
    /// Submits a system operation. The shard ignores the outcome.
    fn system(&self, op: SystemOp);
}

/// The settings and dependencies shared by all shards.
pub struct ShardsStart {
    pub settings: ShardSettings,
    pub arbiters: usize,
    pub inboxes: Inboxes,
    pub proposer: Arc<dyn Proposer>,
    pub reader: StateReader,
    pub cells: Arc<dyn CellFactory>,
    pub loaders: Arc<Loaders>,
    pub env: Arc<CellEnv>,
    pub sinks: Arc<dyn ShardSinks>,
    pub clock: Clock,
    pub fatal: Fatal,
}

/// The number of entities in memory, and a limit on it below `actors.resident_max`. Clones share them.
#[derive(Clone)]
pub struct Residency {
    metrics: Arc<[Mutex<ShardMetrics>]>,
    limit_per_shard: Arc<AtomicUsize>,
}

impl Residency {
    pub fn entities(&self) -> usize {
        self.metrics.iter().map(|shard| shard.lock().residents).sum()
    }

    pub fn limit(&self, entities: usize) {
        self.limit_per_shard.store(entities.div_ceil(self.metrics.len()), Ordering::Relaxed);
    }
}

/// A handle to the running actor system and its shards' metrics.
pub struct Shards {
    system: actix::System,
    /// The threads of the actor system and of the loaders.
    threads: Vec<JoinHandle<()>>,
    inboxes: Inboxes,
    loaders: Arc<Loaders>,
    pub residency: Residency,
}

impl Shards {
    /// Starts the arbiters and one shard actor per inbox. Blocks until they run.
    pub fn start(start: ShardsStart) -> std::io::Result<Self> {
        let inboxes = start.inboxes.clone();
        for (id, inbox) in inboxes.iter().enumerate() {
            let port: Arc<dyn okno_cluster::api::ShardPort> = Arc::clone(inbox) as _;
            start.proposer.register(u16::try_from(id).unwrap_or(u16::MAX), port);
        }
        let residency = Residency {
            metrics: inboxes.iter().map(|_| Mutex::new(ShardMetrics::default())).collect(),
            limit_per_shard: Arc::new(AtomicUsize::new(usize::MAX)),
        };
        let loaders = Arc::clone(&start.loaders);
        let mut threads = loaders.start(&start.cells)?;
        let (started, ready) = std::sync::mpsc::channel();
        let shared = residency.clone();
        let thread = std::thread::Builder::new().name("okno-actors".into()).spawn(move || {
            let runner = actix::System::new();
            runner.block_on(async {
                let arbiters: Vec<_> = (0..start.arbiters.max(1)).map(|_| actix::Arbiter::new()).collect();
                let start = Arc::new(start);
                for (id, inbox) in start.inboxes.iter().enumerate() {
                    let (start, inbox, residency) = (Arc::clone(&start), Arc::clone(inbox), shared.clone());
                    let arbiter = arbiters[id % arbiters.len()].handle();
                    ShardActor::start_in_arbiter(&arbiter, move |context| {
                        ShardActor::new(id, inbox, start, residency, context)
                    });
                }
            });
            // The receiver waits below, and is gone only if startup was abandoned.
            let _gone = started.send(actix::System::current());
            if let Err(error) = runner.run() {
                tracing::error!(%error, "the actor system ended with an error");
            }
        })?;
        let system = ready.recv().map_err(|_| std::io::Error::other("the actor system did not start"))?;
        threads.push(thread);
        Ok(Self { system, threads, inboxes, loaders, residency })
    }

    pub fn metrics(&self) -> Vec<ShardMetrics> {
        self.residency.metrics.iter().map(|one| *one.lock()).collect()
    }

    /// Stops the shards and arbiters. Callers that still wait get an unknown outcome.
    pub fn stop(&mut self) {
        for inbox in self.inboxes.iter() {
            inbox.close();
        }
        self.system.stop();
        self.loaders.stop();
        for thread in self.threads.drain(..) {
            if thread.join().is_err() {
                tracing::error!("a thread of the shards panicked");
            }
        }
    }
}

impl Drop for Shards {
    fn drop(&mut self) {
        self.stop();
    }
}

struct Env<'a>(&'a ShardsStart);

impl ShardEnv for Env<'_> {
    fn applied(&self) -> (u64, i64) {
        self.0.reader.applied()
    }

    fn request(&self, key: &RequestKey) -> Result<Option<RememberedRequest>, StorageError> {
        self.0.reader.request(key)
    }

    fn stamp(&self) -> Result<i64, StampError> {
        self.0.proposer.stamp()
    }
}

struct ShardActor {
    core: Shard<Caller>,
    id: usize,
    inbox: Arc<Inbox>,
    start: Arc<ShardsStart>,
    residency: Residency,
    actors: AHashMap<u64, Addr<EntityActor>>,
    /// The activations whose entity is being loaded. The result for one that has been stopped is discarded.
    loading: AHashSet<u64>,
    /// The loads of this turn, which go to the loaders together.
    loads: Vec<Load>,
    /// The due time and handle of the timer that wakes an idle shard.
    wake: Option<(u64, SpawnHandle)>,
    /// True if the actor was stopped on request rather than by a panic.
    closed: bool,
}

impl Actor for ShardActor {
    type Context = Context<Self>;
}

impl Drop for ShardActor {
    fn drop(&mut self) {
        if std::thread::panicking() {
            // This is a bug outside any entity. The shard's callers are lost with it, so the process exits.
            (self.start.fatal)(FatalError::Failed(format!("shard {} panicked", self.id)));
        }
    }
}

impl ShardActor {
    fn new(
        id: usize,
        inbox: Arc<Inbox>,
        start: Arc<ShardsStart>,
        residency: Residency,
        context: &mut Context<Self>,
    ) -> Self {
        context.add_stream(Batches(Arc::clone(&inbox)));
        Self {
            core: Shard::new(u16::try_from(id).unwrap_or(u16::MAX), start.settings.clone()),
            id,
            inbox,
            start,
            residency,
            actors: AHashMap::new(),
            loading: AHashSet::new(),
            loads: Vec::new(),
            wake: None,
            closed: false,
        }
    }

    /// Runs one turn of the core, publishes its metrics and schedules the next wake-up.
    fn turn(&mut self, mut inputs: Vec<Input<Caller>>, context: &mut Context<Self>) {
        let start = Arc::clone(&self.start);
        let env = Env(&start);
        let now = start.clock.now_ms();
        self.inbox.last_turn_ms.store(now, Ordering::Release);
        self.inbox.turns.fetch_add(1, Ordering::Relaxed);
        let limit = self.residency.limit_per_shard.load(Ordering::Relaxed);
        self.core.set_resident_max(start.settings.resident_max.min(limit));
        for load in self.inbox.take_loaded() {
            let activation = load.activation;
            if self.loading.remove(&activation) {
                inputs.push(Input::Loaded { activation, result: self.launch(load) });
            }
        }
        shard::turn(self, start.proposer.role(), inputs, now, &env);
        start.loaders.submit(&mut self.loads);
        *self.residency.metrics[self.id].lock() = self.core.metrics();
        self.schedule(now, context);
    }

    /// Starts the actor of an entity that has been loaded.
    fn launch(&mut self, FinishedLoad { activation, entity, result }: FinishedLoad) -> LoadedAs {
        match result {
            Ok(Loaded::Cell(cell)) => {
                let (env, inbox) = (Arc::clone(&self.start.env), Arc::clone(&self.inbox));
                let actor = EntityActor { activation, cell, env, inbox };
                self.actors.insert(activation, actor.launch());
                LoadedAs::Ready
            }
            Ok(Loaded::Quarantined(reason)) => LoadedAs::Quarantined(reason),
            Ok(Loaded::Unusable(reason)) => LoadedAs::Unusable(reason),
            Err(error) => {
                (self.start.fatal)(FatalError::of(format_args!("loading {entity}"), &error));
                LoadedAs::Unusable(error.to_string())
            }
        }
    }

    /// Maintains a single timer, set to the earliest wake-up that the core has requested.
    fn schedule(&mut self, now: u64, context: &mut Context<Self>) {
        let Some(at) = self.core.next_wake(now) else { return };
        if let Some((set_for, handle)) = self.wake {
            if set_for <= at && set_for > now {
                return;
            }
            context.cancel_future(handle);
        }
        let handle =
            context.run_later(Duration::from_millis(at.saturating_sub(now).max(1)), |actor, context| {
                actor.wake = None;
                actor.turn(vec![Input::Tick], context);
            });
        self.wake = Some((at, handle));
    }
}

impl Host<Caller> for ShardActor {
    fn core(&mut self) -> &mut Shard<Caller> {
        &mut self.core
    }

    fn execute(
        &mut self,
        effect: Effect<Caller>,
        now: u64,
        env: &dyn ShardEnv,
        fx: &mut Vec<Effect<Caller>>,
    ) {
        match effect {
            Effect::Deliver { activation, input } => {
                let sent =
                    self.actors.get(&activation).is_some_and(|actor| actor.try_send(Decide(input)).is_ok());
                if !sent {
                    // A dead actor eventually reports this itself. A duplicate report is harmless.
                    self.core.on(Input::Gone { activation }, now, env, fx);
                }
            }
            Effect::Propose(proposals) => {
                if let Err(error) = self.start.proposer.propose(proposals.clone()) {
                    self.core.on(Input::NotProposed { proposals, error }, now, env, fx);
                }
            }
            Effect::Answer(caller, answer) => caller.respond(answer),
            Effect::Confirm(ticket) => {
                self.start.proposer.confirm_leadership(u16::try_from(self.id).unwrap_or(u16::MAX), ticket);
            }
            Effect::Load { activation, entity, term } => {
                self.loading.insert(activation);
                self.loads.push(Load { activation, entity, term, inbox: Arc::clone(&self.inbox) });
            }
            Effect::Stop { activation } => match self.actors.remove(&activation) {
                // A closed mailbox means that the actor is gone, which it reports itself.
                Some(actor) => {
                    let _closed = actor.try_send(Halt);
                }
                None => {
                    self.loading.remove(&activation);
                    self.core.on(Input::Gone { activation }, now, env, fx);
                }
            },
            Effect::CloseLane(lane) => self.start.proposer.close_lane(lane),
            Effect::Delivered(key, answer) => self.start.sinks.delivered(key, answer),
            Effect::Fired(key, answer) => self.start.sinks.fired(key, answer),
            Effect::WorldChanged(index) => self.start.env.worlds.require(index),
            Effect::Quarantine { entity, reason } => {
                self.start.sinks.system(SystemOp::Quarantine { entity, reason });
            }
            Effect::Fatal(reason) => (self.start.fatal)(reason),
        }
    }
}

impl StreamHandler<Vec<Input<Caller>>> for ShardActor {
    fn handle(&mut self, inputs: Vec<Input<Caller>>, context: &mut Context<Self>) {
        self.turn(inputs, context);
    }

    fn finished(&mut self, context: &mut Context<Self>) {
        self.closed = true;
        context.stop();
    }
}
