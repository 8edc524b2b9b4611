//! Assembles the runtime: shards on their arbiters, the courier, the timer scanner, the watchdog, the gateway
//! and queries.

use crate::{
    announcements::Announcements,
    budget::{Budget, BudgetMetrics},
    call::Answer,
    cell::{CellEnv, CommitCounter, Generation},
    channels::{
        ChannelTracker,
        tracker::{ForwardRouter, TrackerParts},
    },
    courier::{self, CourierMetrics},
    depth::Depths,
    fatal::FatalError,
    gateway::{Forwarder, Gateway, GatewayMetrics},
    load::{CellFactory, StorageCells},
    query::Query,
    settings::ActorsSection,
    shard::{Input, ShardMetrics, ShardSettings},
    shell::{
        Clock, Inbox, Inboxes, Residency, ShardSinks, Shards, ShardsStart, courier::CourierTask,
        loaders::Loaders, supervise::supervise, timers::ScannerTask,
    },
    sys,
    timers::{self, TimerMetrics},
    work::{SystemWork, Work},
    world::{self, Worlds},
};
use okno_cluster::{
    ForwardHandler,
    api::{ApplyListener, Proposer},
};
use okno_domain::entity::Principal;
use okno_storage::{
    commit::{Message, MessageKey, Outcome, SystemOp, TimerKey},
    error::StorageError,
    state::{AppliedSlice, StateReader},
};
use parking_lot::Mutex;
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::sync::{mpsc, oneshot};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// The callback for fatal errors. Corrupt data closes the node; any other error ends the process, and the
/// callback does not return.
pub type Fatal = Arc<dyn Fn(FatalError) + Send + Sync>;

/// The maximum number of applied messages or timers queued for the courier or the scanner. On overflow that
/// task rescans storage.
const FEED_MAX: usize = 16_384;
/// The number of slices that a slow watcher may lag before it has to read the journal.
const WATCH_SLICES: usize = 1_024;
/// The number of seconds without a turn after which a shard counts as stuck and the process exits.
const STUCK_AFTER: u32 = 10;

#[derive(Clone)]
pub struct RuntimeSettings {
    pub node_id: u64,
    /// The cluster's generation, which increases after a restore or a recovery.
    pub generation: Generation,
    pub actors: ActorsSection,
    /// The settings of every shard. `idle_ms` and `resident_max` are overridden from `actors`; the latter is
    /// divided among the shards.
    pub shard: ShardSettings,
    pub fatal: Fatal,
}

impl RuntimeSettings {
    pub fn new(node_id: u64, fatal: Fatal) -> Self {
        Self {
            node_id,
            generation: Arc::new(|| 1),
            actors: ActorsSection::default(),
            shard: ShardSettings::default(),
            fatal,
        }
    }
}

/// An error that prevented the runtime from starting.
#[derive(Debug, thiserror::Error)]
pub enum RuntimeError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("cannot start the actor threads: {0}")]
    Threads(#[from] std::io::Error),
}

/// Submits system operations on behalf of the node itself, as the principal `node/<id>`.
#[derive(Clone)]
pub struct SystemClient {
    inboxes: Inboxes,
    principal: Principal,
    clock: Clock,
}

impl SystemClient {
    pub fn submit(&self, op: SystemOp) -> oneshot::Receiver<Answer> {
        let work = SystemWork::internal(op, self.principal.clone(), self.clock.now_ms());
        self.inboxes.internal(Arc::new(Work::System(work)))
    }
}

/// Metrics of all parts of the runtime.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RuntimeMetrics {
    pub gateway: GatewayMetrics,
    pub budget: BudgetMetrics,
    pub shards: Vec<ShardMetrics>,
    pub courier: CourierMetrics,
    pub timers: TimerMetrics,
    /// The number of entities with a message backlog, and the length of the longest backlog.
    pub message_depths: (usize, u32),
}

/// The node's handle to its running runtime.
pub struct RuntimeHandle {
    pub gateway: Gateway,
    pub query: Query,
    /// Manages delivery leases on the leader, and sends requests about them to the leader.
    pub channels: ChannelTracker,
    listener: Arc<Listener>,
    shards: Mutex<Shards>,
    system_client: SystemClient,
    courier: Arc<CourierTask>,
    scanner: Arc<ScannerTask>,
    depths: Arc<Depths>,
    stop: CancellationToken,
    tasks: TaskTracker,
}

pub struct Runtime;

impl Runtime {
    /// Starts the runtime. It must be called inside a multi-thread tokio runtime; the actors get their own
    /// threads. Register [`RuntimeHandle::listener`] and [`RuntimeHandle::forward_handler`] with the cluster
    /// immediately afterwards.
    pub fn start(
        settings: RuntimeSettings,
        proposer: Arc<dyn Proposer>,
        reader: StateReader,
        forwarder: Arc<dyn Forwarder>,
    ) -> Result<RuntimeHandle, RuntimeError> {
        let cells = Arc::new(StorageCells::new(reader.clone()));
        Self::start_with(settings, proposer, reader, forwarder, cells)
    }

    /// Starts the runtime like [`Runtime::start`], with a custom cell factory.
    pub fn start_with(
        settings: RuntimeSettings,
        proposer: Arc<dyn Proposer>,
        reader: StateReader,
        forwarder: Arc<dyn Forwarder>,
        cells: Arc<dyn CellFactory>,
    ) -> Result<RuntimeHandle, RuntimeError> {
        let clock = Clock::start();
        let worlds = Arc::new(Worlds::open(reader.clone())?);
        let depths = Arc::new(Depths::default());
        let node = Principal { kind: "node".into(), id: settings.node_id.to_string() };
        let actors = settings.actors;
        let shards = actors.shard_count();
        let shard_settings = ShardSettings {
            idle_ms: actors.idle_ms(),
            resident_max: (actors.resident_max / usize::from(shards)).max(1),
            ..settings.shard
        };
        let inboxes = Inboxes::new((0..shards).map(|_| Inbox::new()).collect());
        let system_client = SystemClient { inboxes: inboxes.clone(), principal: node.clone(), clock };
        let (courier_events, courier_queue) = mpsc::unbounded_channel();
        let (scanner_events, scanner_queue) = mpsc::unbounded_channel();
        let watchers = Announcements::new(WATCH_SLICES, reader.applied().0);
        let (budget, loaders) = (Arc::new(Budget::default()), Arc::new(Loaders::default()));

        let shards = Shards::start(ShardsStart {
            settings: shard_settings,
            arbiters: actors.thread_count(),
            inboxes: inboxes.clone(),
            proposer: Arc::clone(&proposer),
            reader: reader.clone(),
            cells,
            loaders: Arc::clone(&loaders),
            env: Arc::new(CellEnv {
                worlds: Arc::clone(&worlds),
                depths: Arc::clone(&depths),
                counter: CommitCounter::default(),
                node: node.clone(),
                generation: Arc::clone(&settings.generation),
            }),
            sinks: Arc::new(Sinks {
                courier: courier_events.clone(),
                scanner: scanner_events.clone(),
                system_client: system_client.clone(),
            }),
            clock,
            fatal: Arc::clone(&settings.fatal),
        })?;
        let courier = Arc::new(CourierTask {
            reader: reader.clone(),
            inboxes: inboxes.clone(),
            depths: Arc::clone(&depths),
            system_client: system_client.clone(),
            clock,
            proposer: Arc::clone(&proposer),
            feed: Feed::new(courier_events.clone()),
            queue: tokio::sync::Mutex::new(courier_queue),
            metrics: Arc::default(),
        });
        let scanner = Arc::new(ScannerTask {
            reader: reader.clone(),
            proposer: Arc::clone(&proposer),
            inboxes: inboxes.clone(),
            system_client: system_client.clone(),
            clock,
            budget: Arc::clone(&budget),
            marker_every_ms: actors.marker_every_ms(),
            feed: Feed::new(scanner_events.clone()),
            queue: tokio::sync::Mutex::new(scanner_queue),
            metrics: Mutex::default(),
        });
        let listener = Arc::new(Listener {
            proposer: Arc::clone(&proposer),
            worlds: Arc::clone(&worlds),
            watchers: watchers.clone(),
            courier: courier.feed.clone(),
            scanner: scanner.feed.clone(),
        });

        let gateway = Gateway::new(
            inboxes.clone(),
            Arc::clone(&proposer),
            Arc::clone(&forwarder),
            reader.clone(),
            clock,
            budget,
            Arc::clone(&courier.metrics),
        );
        let query = Query::new(reader, worlds, watchers).with_cache();
        let channels = ChannelTracker::new(TrackerParts {
            proposer: Arc::clone(&proposer),
            forwarder,
            gateway: gateway.clone(),
            query: query.clone(),
            clock,
            principal: node,
        });

        let stop = CancellationToken::new();
        let tasks = TaskTracker::new();
        let task = channels.clone();
        let run = move || task.clone().run();
        tasks.spawn(supervise("channel keeper", stop.clone(), Arc::clone(&settings.fatal), run));
        let task = Arc::clone(&courier);
        let run = move || Arc::clone(&task).run();
        tasks.spawn(supervise("courier", stop.clone(), Arc::clone(&settings.fatal), run));
        let task = Arc::clone(&scanner);
        let run = move || Arc::clone(&task).run();
        tasks.spawn(supervise("timer scanner", stop.clone(), Arc::clone(&settings.fatal), run));
        tasks.spawn(follow_roles(
            Arc::clone(&proposer),
            inboxes.clone(),
            courier_events,
            scanner_events,
            stop.clone(),
        ));
        tasks.spawn(watch_loaders(loaders, stop.clone(), Arc::clone(&settings.fatal)));
        tasks.spawn(watch_shards(inboxes.clone(), stop.clone(), settings.fatal));
        tasks.close();

        Ok(RuntimeHandle {
            gateway,
            query,
            channels,
            listener,
            shards: Mutex::new(shards),
            system_client,
            courier,
            scanner,
            depths,
            stop,
            tasks,
        })
    }
}

impl RuntimeHandle {
    /// Returns the listener that must be notified of every applied slice.
    pub fn listener(&self) -> Arc<dyn ApplyListener> {
        Arc::clone(&self.listener) as _
    }

    /// Returns a handle for submitting the node's own system operations.
    pub fn system_client(&self) -> SystemClient {
        self.system_client.clone()
    }

    /// Returns the handler for calls forwarded by other nodes.
    pub fn forward_handler(&self) -> Arc<dyn ForwardHandler> {
        Arc::new(ForwardRouter { tracker: self.channels.clone(), gateway: self.gateway.clone() })
    }

    pub fn residency(&self) -> Residency {
        self.shards.lock().residency.clone()
    }

    pub fn metrics(&self) -> RuntimeMetrics {
        RuntimeMetrics {
            budget: self.gateway.budget().metrics(),
            gateway: self.gateway.metrics(),
            shards: self.shards.lock().metrics(),
            courier: *self.courier.metrics.lock(),
            timers: *self.scanner.metrics.lock(),
            message_depths: self.depths.metrics(),
        }
    }

    /// Stops the runtime. Transfer leadership first, because callers that still wait get an unknown outcome.
    pub async fn shutdown(self) {
        self.stop.cancel();
        self.tasks.wait().await;
        let shards = self.shards;
        let stopped = tokio::task::spawn_blocking(move || shards.into_inner().stop()).await;
        if stopped.is_err() {
            tracing::error!("stopping the actors panicked");
        }
    }
}

struct Sinks {
    courier: mpsc::UnboundedSender<courier::Event>,
    scanner: mpsc::UnboundedSender<timers::Event>,
    system_client: SystemClient,
}

impl ShardSinks for Sinks {
    // The courier and the scanner stop before the shards only at shutdown, when the results no longer matter.
    fn delivered(&self, key: MessageKey, answer: Answer) {
        let _closed = self.courier.send(courier::Event::Delivered(key, answer));
    }

    fn fired(&self, key: TimerKey, answer: Answer) {
        let _closed = self.scanner.send(timers::Event::Fired(key, answer));
    }

    fn system(&self, op: SystemOp) {
        // If this request is lost, the entity's next failure repeats it.
        drop(self.system_client.submit(op));
    }
}

/// A bounded queue from the apply thread to a task. Beyond [`FEED_MAX`] it drops events and sends a single
/// "missed" event.
pub struct Feed<E> {
    pub events: mpsc::UnboundedSender<E>,
    state: Arc<FeedState>,
}

struct FeedState {
    waiting: AtomicUsize,
    missed: AtomicBool,
}

impl<E> Clone for Feed<E> {
    fn clone(&self) -> Self {
        Self { events: self.events.clone(), state: Arc::clone(&self.state) }
    }
}

impl<E> Feed<E> {
    fn new(events: mpsc::UnboundedSender<E>) -> Self {
        Self {
            events,
            state: Arc::new(FeedState { waiting: AtomicUsize::new(0), missed: AtomicBool::new(false) }),
        }
    }

    /// Queues an event that holds `count` items, or `missed` on overflow. Called on the apply thread.
    fn push(&self, count: usize, event: impl FnOnce() -> E, missed: E) {
        let before = self.state.waiting.fetch_add(count, Ordering::AcqRel);
        // The queue is closed only at shutdown.
        if before <= FEED_MAX {
            let _closed = self.events.send(event());
            return;
        }
        self.state.waiting.fetch_sub(count, Ordering::AcqRel);
        if !self.state.missed.swap(true, Ordering::AcqRel) {
            let _closed = self.events.send(missed);
        }
    }

    /// Releases the capacity of `count` items. The task calls it for each event that it receives.
    pub fn taken(&self, count: usize) {
        self.state.waiting.fetch_sub(count, Ordering::AcqRel);
    }

    /// Clears the overflow flag. The task calls it before it rescans storage.
    pub fn caught_up(&self) {
        self.state.missed.store(false, Ordering::Release);
    }
}

/// The changes in an applied slice that concern the leader's courier and timer scanner.
#[derive(Debug, Default)]
pub struct SliceChanges {
    pub sent: Vec<Message>,
    pub timers: Vec<TimerKey>,
    /// A quarantine began or ended.
    pub quarantine: bool,
}

/// Extracts the changes in an applied slice, and invalidates the cached catalogue and directory if the slice
/// changed them. It runs before callers get their responses, so no later read sees an older version.
pub fn slice_changes(slice: &AppliedSlice, leading: bool, worlds: &Worlds) -> SliceChanges {
    let mut out = SliceChanges::default();
    for entry in &slice.entries {
        let Some(entity) = entry.entity.as_ref().filter(|_| entry.outcome == Outcome::Applied) else {
            continue;
        };
        if entry.changed && world::is_world(entity.kind()) {
            worlds.require(entry.index);
        }
        if leading {
            out.sent.extend(entry.sent.iter().cloned());
            out.timers.extend(entry.timers.iter().cloned());
            out.quarantine |= entity.as_str() == sys::QUARANTINE_ENTITY;
        }
    }
    out
}

/// Passes the apply thread's notifications to the courier, the scanner and watchers.
struct Listener {
    proposer: Arc<dyn Proposer>,
    worlds: Arc<Worlds>,
    watchers: Arc<Announcements>,
    courier: Feed<courier::Event>,
    scanner: Feed<timers::Event>,
}

impl ApplyListener for Listener {
    fn applied(&self, slice: &Arc<AppliedSlice>) {
        let leading = self.proposer.role().leading_term().is_some();
        let SliceChanges { sent, timers, quarantine } = slice_changes(slice, leading, &self.worlds);
        if !sent.is_empty() {
            self.courier.push(sent.len(), || courier::Event::Sent(sent), courier::Event::Missed);
        }
        if !timers.is_empty() {
            self.scanner.push(timers.len(), || timers::Event::Set(timers), timers::Event::Missed);
        }
        if quarantine {
            // The queues are closed only at shutdown.
            let _closed = self.courier.events.send(courier::Event::QuarantineChanged);
            let _closed = self.scanner.events.send(timers::Event::QuarantineChanged);
        }
        self.watchers.send(slice);
    }

    fn installed(&self, index: u64) {
        // The courier and the scanner need no notification: they run only on a leader, which installs no
        // snapshots, and they scan storage when they start.
        self.worlds.require(index);
        let slice = AppliedSlice { first: index, last: index, ..AppliedSlice::default() };
        self.watchers.send(&Arc::new(slice));
    }
}

/// Notifies the shards, the courier and the scanner when leadership changes. Shards only get a tick and read
/// the role themselves.
async fn follow_roles(
    proposer: Arc<dyn Proposer>,
    inboxes: Inboxes,
    courier: mpsc::UnboundedSender<courier::Event>,
    scanner: mpsc::UnboundedSender<timers::Event>,
    stop: CancellationToken,
) {
    let mut roles = proposer.roles();
    let mut last = None;
    loop {
        let term = roles.borrow_and_update().leading_term();
        if last != Some(term) {
            last = Some(term);
            for inbox in inboxes.iter() {
                inbox.push(Input::Tick);
            }
            let _closed = courier.send(courier::Event::Role(term));
            let _closed = scanner.send(timers::Event::Role(term));
        }
        tokio::select! {
            () = stop.cancelled() => return,
            changed = roles.changed() => if changed.is_err() { return },
        }
    }
}

/// Ends the process if a shard stops making turns, as happens when entity code never returns and blocks its
/// arbiter. It counts checks rather than elapsed time, so that a suspended and resumed process does not look
/// stuck.
async fn watch_shards(inboxes: Inboxes, stop: CancellationToken, fatal: Fatal) {
    let mut seen: Vec<(u64, u32)> = inboxes.iter().map(|_| (0, 0)).collect();
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            () = tokio::time::sleep(Duration::from_secs(1)) => {}
        }
        for (place, (inbox, seen)) in inboxes.iter().zip(&mut seen).enumerate() {
            let turns = inbox.turns.load(Ordering::Relaxed);
            if turns == seen.0 {
                seen.1 += 1;
            } else {
                *seen = (turns, 0);
            }
            if seen.1 == STUCK_AFTER {
                fatal(FatalError::Failed(format!("shard {place} made no turn in {STUCK_AFTER} s")));
            }
            inbox.push(Input::Tick);
        }
    }
}

/// Ends the process if a load never returns, as happens on a hung disk. It counts checks, like [`watch_shards`].
async fn watch_loaders(loaders: Arc<Loaders>, stop: CancellationToken, fatal: Fatal) {
    let mut seen = loaders.running().map(|load| (load, 0));
    while stop.run_until_cancelled(tokio::time::sleep(Duration::from_secs(1))).await.is_some() {
        loaders.nudge();
        for (load, seen) in loaders.running().into_iter().zip(&mut seen) {
            *seen = (load, if load.is_some() && load == seen.0 { seen.1 + 1 } else { 0 });
            if seen.1 == STUCK_AFTER {
                fatal(FatalError::Failed(format!("an entity was not loaded in {STUCK_AFTER} s")));
            }
        }
    }
}
