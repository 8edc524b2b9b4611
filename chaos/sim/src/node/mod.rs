//! A simulated host and the node that runs on it. The host, with its disk and clocks, outlives the process. A
//! running process is a [`Process`]: production stores and pure state machines, driven by virtual threads. Each
//! submodule replaces one of the production shells (threads, actors or tasks) around those state
//! machines.

mod admission;
mod apply;
mod gateway;
mod host;
mod leases;
mod offices;
mod raft;
pub(crate) mod shards;
mod snapshots;
mod streams;
mod tasks;

pub use gateway::CallSource;
pub use host::{Disk, Machine};
pub use shards::Handle;

use crate::{
    clock::Clock,
    config::Kind,
    core::{Core, Exit, ExitKind},
    queue::{SimEvent, Wakeup},
};
use gateway::Gateway;
use leases::LeaseTasks;
use okno_cluster::{
    ClusterSettings, RaftSection,
    api::{Role, RoleState},
    core::{
        clock::ClockCheck,
        driver::Timing,
        event::Event,
        log_view::LogReadError,
        mailbox::Mailbox,
        open::{OpenError, open},
        pins::Members,
        steps,
        table::Table,
        turn::{Append, TurnRunner},
    },
    limits::ms,
    shell::peers::Peers,
};
use okno_runtime::{
    cell::{CellEnv, CommitCounter},
    courier::{self, Courier},
    depth::Depths,
    office::Owners,
    timers::{self, Scanner},
    world::Worlds,
};
use okno_storage::{
    engine::Engine,
    error::StorageError,
    identity::Identity,
    log::{LogEntry, LogStore},
    members::{MemberChange, Members as MemberTable},
    snapshot::{DatabaseHome, MemoryHome},
    state::{StateReader, StateStore},
};
use shards::ShardHost;
use snapshots::Snapshots;
use std::{
    cell::Cell,
    collections::{BTreeMap, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};
use uuid::Uuid;

/// The number of entries that a learner may lag when it is promoted. It is small because runs are short.
pub const CAUGHT_UP: u64 = 20;

/// The mailbox and state of the virtual raft thread.
#[derive(Default)]
struct RaftThread {
    mail: Mailbox,
    tick_due: bool,
    wake: Wakeup,
    append: Option<Writing>,
    turns: u64,
    appends: u64,
    /// The time at which the last append began.
    began_us: u64,
    /// The number of membership changes requested here and not yet answered. A hung disk keeps them waiting.
    changes_requested: usize,
}

/// A log append in progress.
struct Writing {
    number: u64,
    append: Append,
    fails: bool,
}

#[derive(Default)]
struct ApplyThread {
    watermark: u64,
    wake: Wakeup,
    stopped: bool,
}

/// A background task with an inbox: the courier or the timer scanner.
struct Task<C, E> {
    core: C,
    inbox: VecDeque<E>,
    wake: Wakeup,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    Pinning,
    Serving,
    Quarantined,
}

/// A running node process.
pub struct Process {
    pub ix: usize,
    pub boot: u32,
    began_us: u64,
    pub clock: Clock,
    pub phase: Phase,
    /// True if the node's data was corrupted on purpose, so that its reactions are not violations.
    pub damaged: bool,
    identity: Identity,
    log: LogStore,
    state: StateStore,
    pub reader: StateReader,
    /// The raft thread's state. It is `None` during a turn and after the thread has ended.
    turns: Option<Box<TurnRunner>>,
    unreadable: LogReadError,
    founded: bool,
    /// True if this process applied the founding commit.
    founded_here: bool,
    table: Table,
    members: Members,
    /// The incarnation of each peer whose hello this process has accepted.
    greeted: BTreeMap<usize, Uuid>,
    peers: Peers,
    pub role: RoleState,
    intake_stopped: bool,
    /// The number of proposals in flight. `reads_open` counts open reads.
    proposals: usize,
    reads_open: usize,
    raft: RaftThread,
    apply: ApplyThread,
    shards: Vec<ShardHost>,
    env: Arc<CellEnv>,
    /// The cluster generation that cells see. Installing a snapshot may raise it.
    generation: Arc<AtomicU64>,
    worlds: Arc<Worlds>,
    panics: Arc<shards::Panics>,
    courier: Task<Courier, courier::Event>,
    scanner: Task<Scanner, timers::Event>,
    /// The leadership term last reported to the courier and the timer scanner.
    notified_term: Option<Option<u64>>,
    gateway: Gateway,
    admission: admission::Admission,
    lease_tasks: LeaseTasks,
    owners: Owners,
    streams: streams::Streams,
    home: Arc<MemoryHome>,
    snapshots: Snapshots,
    /// The number of snapshots that this process has installed.
    installs: u64,
    /// A membership change that apply has reached and that awaits the raft thread's response.
    reached: Option<(LogEntry, steps::ReachedChange)>,
}

/// The reason that a process failed to start.
#[derive(Debug)]
pub enum StartError {
    /// An I/O error, which a restart may clear.
    Io(String),
    /// The data on disk is invalid.
    InvalidData(String),
}

impl core::convert::From<StorageError> for StartError {
    fn from(error: StorageError) -> Self {
        match error {
            StorageError::Io { .. } | StorageError::Engine(_) => Self::Io(error.to_string()),
            _ => Self::InvalidData(error.to_string()),
        }
    }
}

fn set_members(peers: &mut Peers, table: &MemberTable) {
    let all = table.current.iter().map(|m| m.node_id).collect();
    peers.set_members(&table.voters().collect(), &all);
}

/// Converts a duration to the microseconds of virtual time.
pub fn us(span: std::time::Duration) -> u64 {
    ms(span) * 1_000
}

pub fn timing(seed: u64, raft: &RaftSection) -> Timing {
    let timing = Timing::from(&ClusterSettings { seed, raft: raft.clone(), ..ClusterSettings::default() });
    Timing { caught_up: CAUGHT_UP, ..timing }
}

impl Process {
    /// Starts a process from the contents of the host's disk.
    pub fn start(host: &Machine, boot: u32, seed: u64, w: &mut Core) -> Result<Self, StartError> {
        let identity = Identity::open(Box::new(host.medium.clone()))?;
        let record = identity.record().clone();
        let home = MemoryHome::new(&host.store, &record.live_directory).ok_or_else(|| {
            StartError::InvalidData("the database that `identity` names is not there".into())
        })?;
        let engine: Arc<dyn Engine> = home.engine();
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let opened = open(&engine, &record, timing(seed, &w.tune.raft), u64::from(boot), &logger).map_err(
            |error| match error {
                OpenError::Storage(error) => StartError::from(error),
                other => StartError::InvalidData(other.to_string()),
            },
        )?;
        let driver = opened.driver.map_err(|wrong| StartError::InvalidData(wrong.reason))?;
        let ix = usize::try_from(record.node_id - 1).unwrap_or(usize::MAX);
        if !host.damaged {
            w.watch.begins_with(ix, driver.term(), driver.vote());
        }
        let reader = opened.state.reader();
        let (applied, _) = reader.applied();
        let worlds = Arc::new(Worlds::open(reader.clone())?);
        let depths = Arc::new(Depths::default());
        let node = okno_domain::entity::Principal { kind: "node".into(), id: record.node_id.to_string() };
        let generation = Arc::new(AtomicU64::new(record.later.generation));
        let decided_in = Arc::clone(&generation);
        let members = Members::new(&record, opened.table.clone());
        let mut peers = Peers::new(record.node_id, opened.table.voters().count(), &w.tune.limits());
        set_members(&mut peers, &opened.table);
        let phase = if members.pinned() { Phase::Serving } else { Phase::Pinning };
        let mut live = Self {
            ix,
            boot,
            began_us: host.clock.mono_us(w.now),
            clock: host.clock,
            phase,
            damaged: host.damaged,
            identity,
            log: opened.log,
            state: opened.state,
            reader: reader.clone(),
            turns: Some(Box::new(TurnRunner::new(driver))),
            unreadable: opened.unreadable,
            founded: opened.founded,
            founded_here: false,
            table: Table::new(applied),
            members,
            greeted: BTreeMap::new(),
            peers,
            role: RoleState { term: record.term, role: Role::Follower { leader: None } },
            intake_stopped: false,
            proposals: 0,
            reads_open: 0,
            raft: RaftThread::default(),
            apply: ApplyThread { watermark: applied, ..ApplyThread::default() },
            shards: (0..w.tune.shards)
                .map(|id| ShardHost::new(id, w.tune.shard.clone(), w.tune.shards))
                .collect(),
            env: Arc::new(CellEnv {
                worlds: Arc::clone(&worlds),
                depths: Arc::clone(&depths),
                counter: CommitCounter::default(),
                node,
                generation: Arc::new(move || decided_in.load(Ordering::Relaxed)),
            }),
            generation,
            worlds,
            panics: Arc::clone(&host.panics),
            courier: Task { core: Courier::new(depths), inbox: VecDeque::new(), wake: Wakeup::default() },
            scanner: Task {
                core: Scanner::new(w.tune.marker_every_ms),
                inbox: VecDeque::new(),
                wake: Wakeup::default(),
            },
            notified_term: None,
            gateway: Gateway::default(),
            admission: admission::Admission::new(w.tune.admission),
            lease_tasks: LeaseTasks::default(),
            owners: Owners::default(),
            streams: streams::Streams::default(),
            home: Arc::new(home),
            snapshots: Snapshots::new(host.disk.armed == Some(Kind::CutCopy)),
            installs: 0,
            reached: None,
        };
        w.cluster_of[ix] = record.cluster;
        w.members(ix, live.members.table());
        live.notify_role(w);
        live.check_pins(w);
        let first = live.clock.span_us(us(w.tune.raft.tick));
        live.at(w, first, SimEvent::Tick);
        let gossip = 1 + w.wake_us(ix) * 50;
        live.at(w, gossip, SimEvent::Gossip);
        if w.tune.pulses {
            live.at(w, gossip, SimEvent::Pulse);
        }
        Ok(live)
    }

    // Time as this host sees it.

    /// Returns monotonic milliseconds since the process started, counting from 1.
    pub fn now_ms(&self, w: &Core) -> u64 {
        self.clock.mono_us(w.now).saturating_sub(self.began_us) / 1_000 + 1
    }

    pub fn wall_ms(&self, w: &Core) -> i64 {
        self.clock.wall_ms(w.now, w.global_jump_ms)
    }

    fn at(&self, w: &mut Core, after_us: u64, what: SimEvent) {
        w.at_node(self.ix, self.boot, after_us, what);
    }

    /// Schedules an event at a time on this host's monotonic clock.
    fn at_mono(&self, w: &mut Core, at_ms: u64, what: SimEvent) {
        let after = self.after_us(w, at_ms);
        self.at(w, after, what);
    }

    /// Returns the true time remaining until this host's monotonic clock reaches `at_ms`.
    fn after_us(&self, w: &Core, at_ms: u64) -> u64 {
        let left = at_ms.saturating_sub(self.now_ms(w)) * 1_000;
        self.clock.span_us(left).max(1)
    }

    /// Compares this node's clock with its peers' clocks.
    fn clock_status(&self, w: &Core) -> ClockCheck {
        self.peers.check_clocks(self.wall_ms(w), self.now_ms(w))
    }

    pub fn is_open(&self) -> bool {
        self.phase != Phase::Quarantined
    }

    /// Returns the result of production's readiness check.
    pub fn is_healthy(&self, w: &Core) -> bool {
        self.peers.probe.check(self.now_ms(w)).is_ok()
    }

    pub fn is_slow(&self, w: &Core) -> bool {
        self.peers.latency.slowness(self.now_ms(w)).is_some()
    }

    fn read_deadline_ms(&self, w: &Core) -> u64 {
        self.now_ms(w) + ms(w.tune.limits().exchange)
    }

    pub fn leads(&self) -> bool {
        self.role.leads()
    }

    pub fn ready(&self) -> bool {
        self.role.leading_term().is_some()
    }

    /// Returns the leader known to this node, which may be the node itself.
    pub fn leader(&self) -> Option<u64> {
        match self.role.role {
            Role::Leader { .. } => Some(self.ix as u64 + 1),
            Role::Follower { leader } => leader,
            Role::Candidate => None,
        }
    }

    /// Returns the member table as applied on this node.
    pub fn member_table(&self) -> &MemberTable {
        self.members.table()
    }

    /// Returns true if this process has accepted the hello of this incarnation of a node.
    pub fn has_greeted(&self, node: usize, incarnation: Uuid) -> bool {
        self.greeted.get(&node) == Some(&incarnation)
    }

    /// Records that the connections to a node were lost.
    pub fn disconnected(&mut self, node: usize) {
        self.greeted.remove(&node);
    }

    pub fn first_index(&self) -> u64 {
        self.log.first_index()
    }

    pub fn last_index(&self) -> u64 {
        self.log.last_index()
    }

    /// Returns true if a membership change is requested and unanswered, or is in the log and not yet applied.
    pub fn is_changing(&self) -> bool {
        let asked = self.raft.changes_requested > 0 && self.phase != Phase::Quarantined;
        asked || self.turns.as_ref().is_some_and(|turns| turns.driver.is_changing())
    }

    /// Returns true if this node has applied the removal of all these nodes.
    pub fn has_removed(&self, nodes: &[u64]) -> bool {
        let table = self.turns.as_ref().map(|turns| turns.driver.table());
        table.is_some_and(|table| nodes.iter().all(|node| table.is_removed(*node)))
    }

    /// Requests a membership change. The result is visible only in the member table.
    pub fn change(&mut self, w: &mut Core, change: MemberChange) {
        self.raft.changes_requested += 1;
        self.push(w, Event::Change { ticket: 0, change, dry_run: false });
    }

    pub fn applied(&self) -> u64 {
        self.state.position().index
    }

    pub fn watermark(&self) -> u64 {
        self.apply.watermark
    }

    /// Makes the process exit after the current event.
    fn exit(&self, w: &mut Core, how: ExitKind, reason: String, expected: bool) {
        let expected = expected || self.damaged;
        w.exits.push(Exit { node: self.ix, how, reason, expected });
    }

    /// Handles a storage error: an I/O error ends the process, and invalid data quarantines the node.
    fn failed(&mut self, w: &mut Core, what: &str, error: &StorageError) {
        match error {
            StorageError::Io { .. } | StorageError::Engine(_) => {
                self.exit(w, ExitKind::Killed, format!("{what}: {error}"), false);
            }
            _ => self.quarantine(w, &format!("{what}: {error}")),
        }
    }

    /// Closes the node to raft and clients.
    pub fn quarantine(&mut self, w: &mut Core, reason: &str) {
        if self.phase == Phase::Quarantined {
            return;
        }
        self.phase = Phase::Quarantined;
        w.watch_quarantine(self.ix, self.damaged, reason);
        self.push(w, Event::Close);
        self.at(w, 1, SimEvent::Gossip);
        self.apply.stopped = true;
        let mut answers = okno_cluster::core::table::Answers::default();
        self.table.close(okno_cluster::api::Unknown::Closed, &mut answers);
        self.deliver(w, answers);
    }

    /// Handles one event of this process. Returns false if the event was outdated and had no effect.
    pub fn on(&mut self, what: SimEvent, due: u64, w: &mut Core) -> bool {
        match what {
            SimEvent::Tick => self.tick(w),
            SimEvent::Raft => {
                if !self.raft.wake.take(due) {
                    return false;
                }
                self.raft_turn(w);
            }
            SimEvent::Disk => self.disk_done(w),
            SimEvent::Apply => {
                if !self.apply.wake.take(due) {
                    return false;
                }
                self.apply_turn(w);
            }
            SimEvent::Shard(shard) => {
                let shard = usize::from(shard);
                if !self.shards[shard].wake.take(due) {
                    return false;
                }
                self.shard_turn(w, shard);
            }
            SimEvent::Decide { shard, activation } => self.decide(w, usize::from(shard), activation),
            SimEvent::Courier => {
                if !self.courier.wake.take(due) {
                    return false;
                }
                self.courier_turn(w);
            }
            SimEvent::Scanner => {
                if !self.scanner.wake.take(due) {
                    return false;
                }
                self.scanner_turn(w);
            }
            SimEvent::Gossip => self.gossip(w),
            SimEvent::Call { call, round } => return self.call_again(w, call, round),
            SimEvent::Deadline(call) => return self.call_expired(w, call),
            SimEvent::Received(id) => return self.received_expired(w, id),
            SimEvent::Watchdog { append } => {
                if self.raft.append.as_ref().is_none_or(|a| a.number != append) {
                    return false;
                }
                self.exit(w, ExitKind::Killed, "the disk does not answer".into(), true);
            }
            SimEvent::Snapshot => self.take_snapshot(w),
            SimEvent::SnapshotTimeout(transfer) => self.check_transfer_timeout(w, transfer),
            SimEvent::Cut(how) => self.exit(w, how, "the end came during an append".into(), true),
            SimEvent::Halt => self.exit(w, ExitKind::Killed, "stopped".into(), true),
            SimEvent::Unreachable(node) => self.unreachable(w, node),
            SimEvent::Gone(node) => self.push(w, Event::Gone(node as u64 + 1)),
            SimEvent::Connected(node) => self.connected(w, node as u64 + 1),
            SimEvent::ReceivedEarly(own) => return self.end_early_wait(w, own),
            SimEvent::Patience(ticket) => return self.end_patience(w, ticket),
            SimEvent::Pulse => return self.pulse(w),
            SimEvent::Arrive(_)
            | SimEvent::Client { .. }
            | SimEvent::Start { .. }
            | SimEvent::Fault(_)
            | SimEvent::Office(_) => {
                return false;
            }
        }
        true
    }

    /// Samples the lengths of the node's queues for the bounded-memory invariant.
    pub fn sample(&self, w: &mut Core) {
        use okno_cluster::settings::INBOX_MESSAGES_MAX;
        let (proposals_max, reads_max) =
            (w.tune.in_flight_max.max(crate::params::TURN_MAX), w.tune.reads_max);
        let calls_max = okno_runtime::admission::Class::ALL.len() * w.tune.admission.most;
        w.watch.peak("admitted calls", self.admission.in_flight(), calls_max);
        w.watch.peak("raft messages waiting", self.raft.mail.messages_waiting(), INBOX_MESSAGES_MAX);
        w.watch.peak("proposals in flight", self.proposals, proposals_max);
        w.watch.peak("proposals in the table", self.table.waiting(), proposals_max);
        w.watch.peak("reads open", self.reads_open, reads_max);
        for host in &self.shards {
            w.watch.peak("mailbox of an entity", host.longest_mailbox(), 256);
        }
    }

    /// Returns the client attempts that this process has yet to answer.
    pub fn attempts(&self) -> Vec<(usize, u64)> {
        self.gateway.attempts()
    }
}

/// Records the timestamp given to a shard turn, so that it can be checked.
#[derive(Default)]
struct Stamped(Cell<Option<i64>>);

pub(crate) type Map<K, V> = BTreeMap<K, V>;
