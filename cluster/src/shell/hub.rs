//! The state shared by the raft thread, the apply thread, the transport and the handle.
//!
//! There is no lock order. Do not hold one of these locks while taking another, or while calling a port, a
//! listener or the transport.

use super::{
    apply_signal::ApplySignal,
    fatal::Fatal,
    inbox::Inbox,
    peers::{Disagreement, Peers},
    snapshots::Snapshots,
};
use crate::{
    api::{ApplyListener, NodeId, ReadError, Role, RoleState, ShardNotice, ShardPort, StampError, Unknown},
    core::{
        agreement::Finding,
        change::PeerInfo,
        clock::{self, ClockCheck, REPORT_TTL_MS},
        event::{Event, ReadId, ReadRequest},
        pins::Members,
        steps,
        table::{Answers, Table, by_shard},
        turn::{self, Reply},
    },
    limits::Limits,
    settings::{ClusterSettings, IN_FLIGHT_BYTES_MAX, IN_FLIGHT_MAX, READS_MAX},
    status::{ChangeError, MemberAlarm, MembersChanged, NodePhase, TransferError},
    timeline::Marks,
    transport::{ForwardHandler, Gossip, Transport},
};
use okno_storage::{log::LogStore, members::Members as MemberTable, state::StateReader};
use parking_lot::{Mutex, RwLock};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{
        Arc, OnceLock,
        atomic::{
            AtomicBool, AtomicU64, AtomicUsize,
            Ordering::{AcqRel, Acquire, Relaxed, Release},
        },
    },
    time::Instant,
};
use tokio::sync::{oneshot, watch};

/// The raft state that the raft thread last published, for status reports.
#[derive(Debug, Clone, Default)]
pub struct RaftStatus {
    pub leader: Option<NodeId>,
    pub commit: u64,
    pub last_index: u64,
    pub first_index: u64,
    pub matches: Vec<(NodeId, u64)>,
}

/// The upper bounds of the append duration histogram, in microseconds. One more bucket holds longer appends.
pub const APPEND_BOUNDS_US: [u64; 12] =
    [250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 1_000_000, 5_000_000];

/// Monotonic counters for metrics.
#[derive(Default)]
pub struct Counters {
    pub turns: AtomicU64,
    pub fsyncs: AtomicU64,
    pub entries: AtomicU64,
    pub proposals: AtomicU64,
    pub persist_us: AtomicU64,
    pub apply_us: AtomicU64,
    pub apply_slices: AtomicU64,
    pub applied: AtomicU64,
    pub reads: AtomicU64,
    pub refused_messages: AtomicU64,
    pub dropped_messages: AtomicU64,
    pub forwards_received: AtomicU64,
    pub elections: AtomicU64,
    /// Appends that took longer than `disk_slow`.
    pub slow_appends: AtomicU64,
    /// The histogram of append durations; see [`APPEND_BOUNDS_US`].
    pub appends: [AtomicU64; APPEND_BOUNDS_US.len() + 1],
    /// Messages with entries that were dropped because the disk is full.
    pub disk_full_messages: AtomicU64,
    /// Markers that this node did not digest, because a newer one replaced them in the queue.
    pub markers_skipped: AtomicU64,
}

fn ids(table: &MemberTable) -> BTreeSet<NodeId> {
    table.current.iter().map(|m| m.node_id).collect()
}

/// The slots reserved by pending proposals and reads. Holding one guarantees that the outcome can be
/// delivered without blocking.
#[derive(Default)]
pub struct Slots {
    pub proposals: AtomicUsize,
    pub bytes: AtomicUsize,
    pub reads: AtomicUsize,
}

pub struct Hub {
    pub own: NodeId,
    pub settings: ClusterSettings,
    pub limits: Limits,
    /// The times at which recent entries were synced here, and committed.
    pub synced: Mutex<Marks>,
    pub committed: Mutex<Marks>,
    pub inbox: Inbox,
    reads: super::gather::Gather<Event>,
    pub apply: ApplySignal,
    pub table: Mutex<Table>,
    pub slots: Slots,
    pub members: Mutex<Members>,
    pub peers: Mutex<Peers>,
    pub role: watch::Sender<RoleState>,
    pub phase: watch::Sender<NodePhase>,
    pub reader: StateReader,
    pub raft_status: Mutex<RaftStatus>,
    pub count: Counters,
    pub fatal: Arc<dyn Fatal>,
    pub transport: OnceLock<Arc<dyn Transport>>,
    /// The log, for the archiver to read. Only the raft thread writes it.
    pub log: OnceLock<LogStore>,
    pub handler: OnceLock<Arc<dyn ForwardHandler>>,
    pub listeners: RwLock<Vec<Arc<dyn ApplyListener>>>,
    ports: RwLock<BTreeMap<u16, Arc<dyn ShardPort>>>,
    /// The response channels of the handle's pending calls. The maps are never iterated.
    calls: Mutex<HashMap<u64, oneshot::Sender<Result<u64, ReadError>>>>,
    transfers: Mutex<HashMap<u64, oneshot::Sender<Result<NodeId, TransferError>>>>,
    changes: Mutex<HashMap<u64, oneshot::Sender<Result<MembersChanged, ChangeError>>>>,
    pub snapshots: Snapshots,
    /// The tokio runtime on which snapshot transfers run.
    pub runtime: tokio::runtime::Handle,
    next_id: AtomicU64,
    pub alarms: Mutex<BTreeSet<String>>,
    /// This node's alarms, which are gossiped to the other members.
    pub own_alarms: Mutex<Arc<[MemberAlarm]>>,
    pub stopped: AtomicBool,
    pub intake_stopped: AtomicBool,
    /// True if the founding commit was applied while this process ran, which means that the cluster is new.
    pub founded_here: AtomicBool,
    /// True while this node's disk is full. Entries from a leader are then dropped.
    pub disk_stopped: AtomicBool,
    /// The free space that is left until the disk refuses new work.
    pub disk_room: AtomicU64,
    /// The learners that hold all data stored outside the log and so may be promoted, or `None` if there is
    /// no such data.
    pub complete: Mutex<Option<BTreeSet<NodeId>>>,
    /// The index up to which the log is archived, or `u64::MAX` if there is no archiver.
    pub archived: AtomicU64,
    /// The index through which the log must be truncated, whatever tail the settings retain.
    pub purged: AtomicU64,
    /// True if the raft thread should be woken when apply advances.
    pub applied_wanted: AtomicBool,
    /// The time since which this leader has been unable to issue timestamps, or `u64::MAX` if it can or does
    /// not lead. Only the raft thread uses it.
    unstamped_since_ms: AtomicU64,
    /// The start time of the raft thread's current disk operation, or 0 if there is none.
    pub disk_busy_since_ms: AtomicU64,
    began: Instant,
}

/// The dependencies of [`Hub::new`].
pub struct HubParts {
    pub own: NodeId,
    pub settings: ClusterSettings,
    pub members: Members,
    pub reader: StateReader,
    pub fatal: Arc<dyn Fatal>,
    pub role: RoleState,
    pub phase: NodePhase,
    pub snapshots: Snapshots,
    pub runtime: tokio::runtime::Handle,
}

impl Hub {
    pub fn new(parts: HubParts) -> Arc<Self> {
        let table = parts.members.table().clone();
        let voters = table.voters().count();
        let limits = Limits::of(&parts.settings.raft);
        let mut peers = Peers::new(parts.own, voters, &limits);
        peers.set_members(&table.voters().collect(), &ids(&table));
        let (applied, _) = parts.reader.applied();
        let archived = if parts.settings.is_archived { 0 } else { u64::MAX };
        Arc::new(Self {
            own: parts.own,
            settings: parts.settings,
            limits,
            synced: Mutex::default(),
            committed: Mutex::default(),
            inbox: Inbox::default(),
            reads: Default::default(),
            apply: ApplySignal::default(),
            table: Mutex::new(Table::new(applied)),
            slots: Slots::default(),
            members: Mutex::new(parts.members),
            peers: Mutex::new(peers),
            role: watch::Sender::new(parts.role),
            phase: watch::Sender::new(parts.phase),
            reader: parts.reader,
            raft_status: Mutex::new(RaftStatus::default()),
            count: Counters::default(),
            fatal: parts.fatal,
            transport: OnceLock::new(),
            log: OnceLock::new(),
            handler: OnceLock::new(),
            listeners: RwLock::new(Vec::new()),
            ports: RwLock::new(BTreeMap::new()),
            calls: Mutex::new(HashMap::new()),
            transfers: Mutex::new(HashMap::new()),
            changes: Mutex::new(HashMap::new()),
            snapshots: parts.snapshots,
            runtime: parts.runtime,
            next_id: AtomicU64::new(1),
            alarms: Mutex::new(BTreeSet::new()),
            own_alarms: Mutex::default(),
            stopped: AtomicBool::new(false),
            intake_stopped: AtomicBool::new(false),
            founded_here: AtomicBool::new(false),
            disk_stopped: AtomicBool::new(false),
            disk_room: AtomicU64::new(u64::MAX),
            complete: Mutex::default(),
            archived: AtomicU64::new(archived),
            purged: AtomicU64::new(0),
            applied_wanted: AtomicBool::new(false),
            unstamped_since_ms: AtomicU64::new(u64::MAX),
            disk_busy_since_ms: AtomicU64::new(0),
            began: super::system::monotonic(),
        })
    }

    /// Returns monotonic milliseconds since the hub was created, starting at 1.
    pub fn now_ms(&self) -> u64 {
        self.ms_of(super::system::monotonic())
    }
    pub fn ms_of(&self, at: Instant) -> u64 {
        u64::try_from(at.saturating_duration_since(self.began).as_millis())
            .unwrap_or(u64::MAX)
            .saturating_add(1)
    }
    pub fn wall_ms(&self) -> i64 {
        super::system::wall_ms()
    }
    pub fn next_id(&self) -> u64 {
        self.next_id.fetch_add(1, Relaxed)
    }

    pub fn is_open(&self) -> bool {
        !matches!(*self.phase.borrow(), NodePhase::Quarantined { .. } | NodePhase::Stopping)
    }

    // Slots.

    /// Reserves slots for `count` proposals of `bytes` in total. Returns false, reserving nothing, if they do
    /// not fit.
    pub fn reserve(&self, count: usize, bytes: usize) -> bool {
        let taken = self.slots.proposals.fetch_add(count, AcqRel) + count;
        let size = self.slots.bytes.fetch_add(bytes, AcqRel) + bytes;
        let fits = taken <= IN_FLIGHT_MAX && size <= IN_FLIGHT_BYTES_MAX;
        if !fits {
            self.release(count, bytes);
        }
        fits
    }
    pub fn release(&self, count: usize, bytes: usize) {
        self.slots.proposals.fetch_sub(count, AcqRel);
        self.slots.bytes.fetch_sub(bytes, AcqRel);
    }
    pub fn reserve_read(&self) -> bool {
        if self.slots.reads.fetch_add(1, AcqRel) < READS_MAX {
            return true;
        }
        self.slots.reads.fetch_sub(1, AcqRel);
        false
    }
    pub fn release_read(&self) {
        self.slots.reads.fetch_sub(1, AcqRel);
    }

    // Responses.

    pub fn register(&self, shard: u16, port: Arc<dyn ShardPort>) {
        self.ports.write().insert(shard, port);
    }

    pub fn notify(&self, shard: u16, notice: ShardNotice) {
        let port = self.ports.read().get(&shard).cloned();
        match port {
            Some(port) => port.deliver(notice),
            None => tracing::error!(shard, "an answer for a shard that never registered"),
        }
    }

    /// Delivers outcomes, one notice per shard, and releases their slots.
    pub fn deliver(&self, answers: Answers) {
        if !answers.settled.is_empty() {
            self.release(answers.settled.len(), answers.settled.iter().map(|answer| answer.bytes).sum());
            for (shard, settled) in by_shard(answers.settled) {
                self.notify(shard, ShardNotice::Settled(settled));
            }
        }
        for (request, result) in answers.reads {
            self.complete_read(request, result);
        }
    }

    pub fn complete_read(&self, request: ReadRequest, result: Result<u64, ReadError>) {
        if request.id != ReadId::Probe {
            self.release_read();
        }
        match request.id {
            ReadId::Probe => self.peers.lock().probe.answered(result.is_ok(), self.now_ms()),
            ReadId::Shard { shard, ticket } => self.notify(shard, ShardNotice::ReadDone { ticket, result }),
            ReadId::Call(id) => {
                if let Some(waiting) = self.calls.lock().remove(&id) {
                    // The caller may have given up.
                    let _ = waiting.send(result);
                }
            }
        }
    }

    /// Routes a response from the raft thread to whoever waits for it.
    pub fn reply(&self, reply: Reply) {
        match reply {
            Reply::Outcomes(answers) => self.deliver(answers),
            Reply::LaneClosed(lane, last_index) => {
                self.notify(lane.shard, ShardNotice::LaneClosed { lane, last_index });
            }
            Reply::Transfer(ticket, result) => self.complete_transfer(ticket, result),
            Reply::Change(ticket, result) => self.complete_change(ticket, result),
            Reply::Discard(snapshot) => self.snapshots.discard(snapshot),
        }
    }

    /// Fails an event that the raft thread will never process because it has ended.
    pub fn reject_event(&self, event: Event) {
        if let Some(reply) = turn::reply_closed(event) {
            self.reply(reply);
        }
    }

    pub fn push(&self, event: Event) {
        if let Err(event) = self.inbox.push(event) {
            self.reject_event(event);
        }
    }

    /// Queues a caller's read together with those that arrive beside it, so that they share a ReadIndex.
    pub async fn push_read(&self, read: Event) {
        let pass = |reads| self.inbox.push_all(reads).into_iter().for_each(|read| self.reject_event(read));
        self.reads.add(read, self.slots.reads.load(Relaxed), pass).await;
    }

    /// Modifies the waiter table, and ends apply's pause if anyone is waiting afterwards.
    pub fn waiters<T>(&self, change: impl FnOnce(&mut Table) -> T) -> T {
        let mut table = self.table.lock();
        let (changed, awaited) = (change(&mut table), table.is_awaited());
        drop(table);
        if awaited {
            self.apply.hurry();
        }
        changed
    }

    /// Closes the waiter table, failing all current and future waiters.
    pub fn close_table(&self, why: Unknown) {
        let mut answers = Answers::default();
        self.table.lock().close(why, &mut answers);
        self.deliver(answers);
    }

    /// Registers a response channel for a read and returns its id. `forget_call` removes it.
    pub fn await_call(&self) -> (u64, oneshot::Receiver<Result<u64, ReadError>>) {
        let id = self.next_id();
        let (notify, receiver) = oneshot::channel();
        self.calls.lock().insert(id, notify);
        (id, receiver)
    }
    pub fn forget_call(&self, id: u64) {
        self.calls.lock().remove(&id);
    }

    pub fn await_transfer(&self) -> (u64, oneshot::Receiver<Result<NodeId, TransferError>>) {
        let id = self.next_id();
        let (notify, receiver) = oneshot::channel();
        self.transfers.lock().insert(id, notify);
        (id, receiver)
    }
    fn complete_transfer(&self, ticket: u64, result: Result<NodeId, TransferError>) {
        match self.transfers.lock().remove(&ticket) {
            Some(waiting) => {
                let _ = waiting.send(result);
            }
            // The node started this transfer itself.
            None => tracing::info!(?result, "leadership transfer ended"),
        }
    }

    pub fn await_change(&self) -> (u64, oneshot::Receiver<Result<MembersChanged, ChangeError>>) {
        let id = self.next_id();
        let (notify, receiver) = oneshot::channel();
        self.changes.lock().insert(id, notify);
        (id, receiver)
    }
    fn complete_change(&self, ticket: u64, result: Result<MembersChanged, ChangeError>) {
        if let Some(waiting) = self.changes.lock().remove(&ticket) {
            let _ = waiting.send(result);
        }
    }
    pub fn forget_change(&self, ticket: u64) {
        self.changes.lock().remove(&ticket);
    }

    // Members, clocks, hashes.

    /// Adopts a new member table, which determines the peers to dial and whose clocks and hashes count.
    pub fn set_table(&self, table: Arc<MemberTable>) {
        self.peers.lock().set_members(&table.voters().collect(), &ids(&table));
        self.members.lock().set_table(table);
        self.dial();
    }

    /// Connects to exactly the currently known peers.
    pub fn dial(&self) {
        let peers = self.members.lock().dial();
        if let Some(transport) = self.transport.get().filter(|_| self.is_open()) {
            transport.set_peers(peers);
        }
    }

    /// Collects the peer information that the driver needs.
    pub fn peer_info(&self) -> PeerInfo {
        let now_ms = self.now_ms();
        let reachable = self.peers.lock().reachable(now_ms, REPORT_TTL_MS);
        let complete = self.complete.lock().clone();
        let alarms = self.own_alarms.lock().clone();
        let standings = self.peers.lock().standings(&alarms);
        PeerInfo {
            complete,
            standings,
            ..PeerInfo::new(self.reader.level(), reachable, &self.members.lock())
        }
    }

    /// Returns the log indexes after which entries are still needed: the applied index of each recently seen
    /// member, and the archived index.
    pub fn positions(&self, is_purging: bool) -> Vec<u64> {
        let (within, now_ms, peers) =
            (crate::limits::ms(self.settings.raft.absence(is_purging)), self.now_ms(), self.peers.lock());
        let mut all = peers.positions(now_ms, within);
        // A restart forgets how far an absent member has come.
        all.extend((!is_purging && now_ms <= within && peers.has_unheard()).then_some(0));
        all.extend(Some(self.archived.load(Acquire)).filter(|archived| *archived != u64::MAX));
        all
    }

    pub fn gossip(&self) -> Gossip {
        let (chains, digest) = self.peers.lock().own_points();
        let alarms = self.own_alarms.lock().clone();
        let latency = self.peers.lock().latency_report(&alarms, self.now_ms());
        Gossip {
            clock_ms: 0,
            applied: self.reader.applied().0,
            chains,
            digest,
            quarantined: matches!(*self.phase.borrow(), NodePhase::Quarantined { .. }),
            pinned: self.members.lock().pinned(),
            alarms,
            latency,
        }
    }

    /// Returns the timestamp for a commit made now. The clocks are compared on every call, because the local
    /// one may have jumped.
    pub fn stamp(&self, replicated_ms: i64) -> Result<i64, StampError> {
        let (wall_ms, now_ms) = (self.wall_ms(), self.now_ms());
        let mut clock_check = self.peers.lock().check_clocks(wall_ms, now_ms);
        // Clocks that have one time server agree on its errors too.
        clock_check.agreed &=
            self.settings.time_limit.as_ref().is_none_or(|limit| wall_ms <= limit.latest_ms());
        clock::stamp(&clock_check, wall_ms, replicated_ms)
    }

    /// Compares the clocks and updates the clock alarms. Called on every tick.
    pub fn check_clocks(&self) -> ClockCheck {
        let clock_check = self.peers.lock().check_clocks(self.wall_ms(), self.now_ms());
        let deviates = self.peers.lock().clock_deviates(clock_check);
        self.alarm(
            "CLOCK_DEVIATES: this node's clock is off the other members' by more than 500 ms",
            deviates,
        );
        // After an outage, allow time for the others' clock reports to arrive before raising the alarm.
        let (now_ms, since) = (self.now_ms(), &self.unstamped_since_ms);
        let refuses = self.leads() && self.stamp(self.reader.applied().1).is_err();
        let since_ms = match (refuses, since.load(Relaxed)) {
            (false, _) => u64::MAX,
            (true, u64::MAX) => now_ms,
            (true, before_ms) => before_ms,
        };
        since.store(since_ms, Relaxed);
        self.alarm(
            "CLOCK_STEP: clocks went more than 10 minutes ahead, and they disagree or the step is not accepted yet: changes are refused",
            now_ms.saturating_sub(since_ms) > REPORT_TTL_MS,
        );
        clock_check
    }

    pub fn alarm(&self, text: &str, on: bool) {
        let changed = {
            let mut alarms = self.alarms.lock();
            if on { alarms.insert(text.to_owned()) } else { alarms.remove(text) }
        };
        if changed {
            tracing::warn!(alarm = text, on, "alarm");
        }
    }

    pub fn handle_disagreements(&self, found: Vec<Disagreement>) {
        for Disagreement { what, finding } in found {
            match finding {
                Finding::OwnMinority { index } => self.quarantine(
                    &format!("{what} at index {index} differs from that of a majority of members"),
                    "this node's data are wrong: remove them and add the node as a new member",
                ),
                Finding::Differs { index, node } => {
                    self.alarm(&format!("HASH_DIFFERS: node {node}, {what} at index {index}"), true);
                }
                Finding::Tie { index } => {
                    self.alarm(
                        &format!("HASH_TIE: {what} at index {index}: intake is stopped everywhere"),
                        true,
                    );
                    if !self.intake_stopped.swap(true, AcqRel) {
                        self.push(Event::StopIntake);
                    }
                }
            }
        }
    }

    /// Closes the node to raft and clients (rule "stop on wrong data"). Only the first reason is recorded.
    pub fn quarantine(&self, reason: &str, remedy: &str) {
        let entered = self.phase.send_if_modified(|phase| {
            let open = !matches!(phase, NodePhase::Quarantined { .. } | NodePhase::Stopping);
            if open {
                *phase = NodePhase::Quarantined { reason: reason.to_owned(), remedy: remedy.to_owned() };
            }
            open
        });
        if entered {
            tracing::error!(reason, remedy, "the node quarantines itself");
            self.push(Event::Close);
            self.apply.stop();
            self.close_table(Unknown::Closed);
        }
    }

    /// Asks the raft thread to persist the pins once they are complete. Until then, publishes the missing
    /// founders in the node's phase.
    pub fn check_pins(&self) {
        let (pins, missing, refused_by) = {
            let members = self.members.lock();
            if members.pinned() {
                return;
            }
            (members.pins(), members.missing(), members.refused_by())
        };
        match pins {
            Some(pins) => self.inbox.pins(pins),
            None => {
                self.phase.send_if_modified(|phase| {
                    let pinning = matches!(phase, NodePhase::Starting | NodePhase::Pinning { .. });
                    let next = NodePhase::Pinning { missing, refused_by };
                    let changed = pinning && *phase != next;
                    if changed {
                        *phase = next;
                    }
                    changed
                });
            }
        }
    }

    pub fn set_serving(&self) {
        self.phase.send_if_modified(|phase| {
            let change = matches!(phase, NodePhase::Starting | NodePhase::Pinning { .. });
            if change {
                *phase = NodePhase::Serving;
            }
            change
        });
    }

    pub fn set_role(&self, role: RoleState) {
        self.applied_wanted.store(role.waits_for_apply(), Release);
        if matches!(role.role, Role::Candidate) {
            self.count.elections.fetch_add(1, Relaxed);
        }
        tracing::info!(term = role.term, role = ?role.role, "role");
        self.role.send_replace(role);
    }

    /// Returns the feature level to which the leader should raise the cluster, if any; see
    /// [`steps::auto_level`].
    pub fn auto_level(&self) -> Option<u32> {
        steps::auto_level(&self.reader, &self.members.lock(), self.founded_here.load(Acquire))
    }

    pub fn leads(&self) -> bool {
        self.role.borrow().leads()
    }

    pub fn is_stopping(&self) -> bool {
        self.stopped.load(Acquire)
    }
}
