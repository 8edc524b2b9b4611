//! [`ClusterHandle`], the interface to the running cluster layer: reads, proposals, membership, status and
//! metrics.

use crate::{
    api::{
        ApplyListener, Lane, NodeId, Proposal, ProposeError, Proposer, ReadError, Role, RoleState,
        ShardNotice, ShardPort, StampError, Unknown,
    },
    core::{
        event::{Event, ReadId, ReadRequest},
        latency::Slowness,
        table::Answers,
    },
    limits::{Limits, ms},
    shell::{
        hub::{APPEND_BOUNDS_US, Hub},
        system,
    },
    status::{
        ChangeError, ClusterStatus, MemberAlarm, MemberAlarms, MemberDigests, MemberStatus, MembersChanged,
        NodePhase, TransferError,
    },
    timeline,
    transport::{ForwardError, ForwardHandler},
};
use bytes::Bytes;
use okno_storage::{
    log::LogStore,
    members::{MemberChange, MemberRole, Members as MemberTable},
    state::StateReader,
};
use parking_lot::Mutex;
use std::{
    sync::{
        Arc,
        atomic::Ordering::{Acquire, Relaxed, Release},
    },
    thread::JoinHandle,
    time::Instant,
};
use tokio::sync::watch;
use uuid::Uuid;

/// Progress counters of the node's raft and apply threads. Compare two readings to see whether the threads
/// advance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Progress {
    /// True if the node is neither quarantined nor shutting down.
    pub running: bool,
    /// The number of raft thread turns. Ticks increase it even in an idle cluster.
    pub turns: u64,
    pub committed: u64,
    pub applied: u64,
}

/// The handle through which other crates use this node's running cluster layer.
pub struct ClusterHandle {
    hub: Arc<Hub>,
    cluster: Uuid,
    threads: Mutex<Vec<JoinHandle<()>>>,
}

impl ClusterHandle {
    pub(crate) fn new(hub: Arc<Hub>, cluster: Uuid, threads: Vec<JoinHandle<()>>) -> Self {
        Self { hub, cluster, threads: Mutex::new(threads) }
    }

    /// Performs a ReadIndex for a linearizable read. Returns an index that covers every commit acknowledged
    /// before this call, once it has been applied on this node.
    pub async fn read_index(&self, deadline: Instant) -> Result<u64, ReadError> {
        if !self.hub.is_open() {
            return Err(ReadError::Closed);
        }
        if !self.hub.reserve_read() {
            return Err(ReadError::Overloaded);
        }
        let (id, answer) = self.hub.await_call();
        let began = system::monotonic();
        // A node that cannot ask a leader leaves the caller time to try another node.
        let deadline =
            if self.reaches_leader() { deadline } else { deadline.min(began + self.hub.limits.leader_wait) };
        // The driver responds by the deadline even if the caller is gone, so the slot is always released.
        let request = ReadRequest { id: ReadId::Call(id), deadline_ms: self.hub.ms_of(deadline) };
        self.hub.push_read(Event::Read(request)).await;
        let answer = tokio::time::timeout_at(deadline.into(), answer).await;
        timeline::record("reading", began);
        match answer {
            Ok(Ok(result)) => result,
            Ok(Err(_)) => Err(ReadError::Closed),
            Err(_) => {
                self.hub.forget_call(id);
                Err(ReadError::TimedOut)
            }
        }
    }

    fn reaches_leader(&self) -> bool {
        match self.role().role {
            Role::Leader { .. } => true,
            Role::Follower { leader: Some(leader) } => {
                self.hub.transport.get().is_some_and(|t| t.connected(leader))
            }
            Role::Follower { leader: None } | Role::Candidate => false,
        }
    }

    /// Fails unless a linearizable read has recently succeeded on this node. The error has the cause, if it is known.
    pub fn check_reads(&self) -> Result<(), String> {
        let checked = self.hub.peers.lock().probe.check(self.hub.now_ms());
        checked.map_err(|failure| {
            if !self.reaches_leader() {
                return format!("{failure}: this node cannot connect to a leader");
            }
            let status = self.status();
            let furthest = status.members.iter().filter_map(|member| member.applied).max().unwrap_or(0);
            match (furthest.saturating_sub(status.applied), self.snapshot_progress()) {
                (_, Some(progress)) => format!("{failure}: {progress}"),
                (0, None) => failure,
                (behind, None) => format!("{failure}: this node is {behind} entries behind"),
            }
        })
    }

    /// Returns the evidence that this node is much slower than another voter.
    pub fn slowness(&self) -> Option<Slowness> {
        self.hub.peers.lock().latency.slowness(self.hub.now_ms())
    }

    /// Describes the snapshot that this node prepares, receives or has no space for.
    pub fn snapshot_progress(&self) -> Option<String> {
        self.hub.snapshots.progress.lock().clone()
    }

    /// Waits until `index` has been applied on this node, and returns the applied index.
    pub async fn wait_applied(&self, index: u64, deadline: Instant) -> Result<u64, ReadError> {
        let applied = self.applied_index();
        if applied >= index {
            return Ok(applied);
        }
        if !self.hub.reserve_read() {
            return Err(ReadError::Overloaded);
        }
        let (id, answer) = self.hub.await_call();
        let waiting = WaitGuard { hub: &self.hub, index, id: ReadId::Call(id) };
        let request = ReadRequest { id: waiting.id, deadline_ms: u64::MAX };
        let mut answers = Answers::default();
        self.hub.waiters(|table| table.confirm(index, vec![request], &mut answers));
        self.hub.deliver(answers);
        match tokio::time::timeout_at(deadline.into(), answer).await {
            Ok(Ok(result)) => result.map(|_| self.applied_index()),
            Ok(Err(_)) => Err(ReadError::Closed),
            Err(_) => Err(ReadError::TimedOut),
        }
    }

    pub fn status(&self) -> ClusterStatus {
        let role = *self.hub.role.borrow();
        let facts = self.hub.raft_status.lock().clone();
        let (applied, time_ms) = self.hub.reader.applied();
        let (wall_ms, now_ms) = (self.hub.wall_ms(), self.hub.now_ms());
        let table = self.members();
        let members = table
            .current
            .iter()
            .map(|m| {
                let own = m.node_id == self.hub.own;
                let connected = own || self.hub.transport.get().is_some_and(|t| t.connected(m.node_id));
                let feature_level = self.hub.members.lock().level(m.node_id);
                let peers = self.hub.peers.lock();
                MemberStatus {
                    id: m.node_id,
                    address: m.peer_address.clone(),
                    connected,
                    match_index: facts.matches.iter().find(|(id, _)| *id == m.node_id).map(|(_, i)| *i),
                    applied: if own { Some(applied) } else { peers.applied(m.node_id) },
                    clock_offset_ms: peers.offset(m.node_id, wall_ms, now_ms),
                    feature_level,
                    quarantined: peers.is_quarantined(m.node_id),
                    learner: m.role == MemberRole::Learner,
                }
            })
            .collect();
        // Read the applied watermark once, consistently; `applied` above may be slightly older. The raft
        // thread's values can be a tick old while apply continues, so raise them to the watermark: whatever
        // is applied is committed and in the log.
        let mark = self.hub.reader.view().position().ok();
        let committed = mark.as_ref().map_or(applied, |m| m.commit.max(m.index));
        ClusterStatus {
            node_id: self.hub.own,
            cluster: self.cluster,
            term: role.term,
            // Take the leader from the same reading as the term. The raft thread's values may be from another
            // term.
            leader: match role.role {
                Role::Leader { .. } => Some(self.hub.own),
                Role::Follower { leader } => leader,
                Role::Candidate => None,
            },
            role: role.role,
            commit: facts.commit.max(committed),
            applied: mark.as_ref().map_or(applied, |m| m.index),
            last_index: facts.last_index.max(committed),
            members,
            time_ms: mark.as_ref().map_or(time_ms, |m| m.time_ms),
            chain: mark.map_or([0; 32], |m| m.chain),
            phase: self.hub.phase.borrow().clone(),
            level: self.level(),
            alarms: self.hub.alarms.lock().iter().cloned().collect(),
        }
    }

    /// Returns progress counters for watchdogs. It is cheap and takes no lock that the raft thread holds for
    /// long.
    pub fn progress(&self) -> Progress {
        let applied = self.hub.reader.applied().0;
        Progress {
            running: self.hub.is_open(),
            turns: self.hub.count.turns.load(Relaxed),
            committed: self.hub.raft_status.lock().commit.max(applied),
            applied,
        }
    }

    /// The hashes that every member last reported.
    pub fn digest_report(&self) -> Vec<MemberDigests> {
        let table = self.members();
        let peers = self.hub.peers.lock();
        table.current.iter().map(|m| peers.report(m.node_id)).collect()
    }

    /// Replaces this node's alarms, which every gossip message sends to the other members.
    pub fn set_alarms(&self, alarms: Vec<MemberAlarm>) {
        *self.hub.own_alarms.lock() = alarms.into();
    }

    /// Returns the alarms of each node: this node's own, and those that the others last reported.
    pub fn alarms(&self) -> Vec<MemberAlarms> {
        let mut all = self.hub.peers.lock().alarms(self.hub.now_ms());
        let alarms = self.hub.own_alarms.lock().to_vec();
        all.push(MemberAlarms { node: self.hub.own, age_ms: 0, alarms });
        all.sort_by_key(|reported| reported.node);
        all
    }

    /// Transfers leadership to `to`, or by default to the best successor. Returns the new leader once
    /// it is confirmed.
    pub async fn transfer_leader(&self, to: Option<NodeId>) -> Result<NodeId, TransferError> {
        let (ticket, answer) = self.hub.await_transfer();
        self.hub.push(Event::Transfer { ticket, why: to.into() });
        // The driver has its own timeout. This one covers a raft thread that is stuck in disk I/O.
        let timeout = self.hub.limits.exchange + self.hub.limits.disk_slow * 2;
        match tokio::time::timeout(timeout, answer).await {
            Ok(Ok(result)) => result,
            Ok(Err(_)) => Err(TransferError::Closed),
            Err(_) => Err(TransferError::TimedOut),
        }
    }

    /// Returns the member table as applied on this node.
    pub fn members(&self) -> Arc<MemberTable> {
        self.hub.members.lock().table().clone()
    }

    /// Returns the cluster's generation and the initial value of its hash chain. A node that joined learns
    /// both from its first snapshot.
    pub fn origin(&self) -> (u64, [u8; 32]) {
        let record = self.hub.snapshots.record();
        (record.later.generation, record.genesis_chain())
    }

    /// Makes one membership change, or with `dry_run` only reports its effect. Returns once the change is
    /// applied on this node. A node that does not lead returns `NotLeader` with a leader hint. To remove the
    /// leader itself, it transfers leadership and returns `NotLeader` with the new leader.
    pub async fn change_members(
        &self,
        change: MemberChange,
        dry_run: bool,
    ) -> Result<MembersChanged, ChangeError> {
        let (ticket, answer) = self.hub.await_change();
        self.hub.push(Event::Change { ticket, change: change.clone(), dry_run });
        // The driver has its own timeout. This one covers a raft thread that is stuck in disk I/O.
        let timeout = self.hub.limits.change + self.hub.limits.disk_slow * 2;
        let result = match tokio::time::timeout(timeout, answer).await {
            Ok(Ok(result)) => result,
            Ok(Err(_)) => Err(ChangeError::Closed),
            Err(_) => {
                self.hub.forget_change(ticket);
                Err(ChangeError::OutcomeUnknown)
            }
        };
        if result == Err(ChangeError::Leads) && !dry_run {
            return Err(match self.transfer_leader(None).await {
                Ok(leader) => ChangeError::NotLeader { leader: Some(leader) },
                Err(_) => ChangeError::Leads,
            });
        }
        result
    }

    /// Probes `node` at `address` and returns the error if it does not respond. `None` means that it responds
    /// or that this node cannot check.
    pub async fn probe_address(&self, node: NodeId, address: &str) -> Option<String> {
        let transport = self.hub.transport.get().filter(|_| self.hub.is_open())?;
        transport.probe(node, address.to_owned()).await.err().map(|error| error.to_string())
    }

    /// Forwards a call to another node over the batched peer stream and returns its response.
    pub async fn forward(
        &self,
        to: NodeId,
        payload: Bytes,
        deadline: Instant,
    ) -> Result<Bytes, ForwardError> {
        match self.hub.transport.get() {
            Some(transport) if self.hub.is_open() => transport.forward(to, payload, deadline).await,
            _ => Err(ForwardError::NotSent),
        }
    }

    /// Registers the handler for calls forwarded to this node. Until then they fail as not sent. Only the
    /// first registration takes effect.
    pub fn set_forward_handler(&self, handler: Arc<dyn ForwardHandler>) {
        if self.hub.handler.set(handler).is_err() {
            tracing::error!("a forward handler is registered already");
        }
    }

    /// Adds an apply listener. It receives only later slices, so read the initial state after adding it.
    pub fn add_listener(&self, listener: Arc<dyn ApplyListener>) {
        self.hub.listeners.write().push(listener);
    }

    pub fn state(&self) -> StateReader {
        self.hub.reader.clone()
    }

    /// Returns the log for archiving, or `None` if the node started quarantined.
    pub fn log(&self) -> Option<LogStore> {
        self.hub.log.get().cloned()
    }

    pub fn phases(&self) -> watch::Receiver<NodePhase> {
        self.hub.phase.subscribe()
    }

    /// Returns the replicated feature level. No format of a higher level may be written.
    pub fn level(&self) -> u32 {
        self.hub.reader.level()
    }

    /// Returns the members that are not currently known to support `level`, each with the level that it last
    /// reported. The level may be raised only if there are none (rule "frozen formats"). An unreachable
    /// member is included, because it may be rolling back to an older release.
    pub fn below_level(&self, level: u32) -> Vec<(NodeId, Option<u32>)> {
        let reached =
            |node| node == self.hub.own || self.hub.transport.get().is_some_and(|t| t.connected(node));
        let members = self.hub.members.lock();
        let all = members.table().current.iter().map(|m| (m.node_id, members.level(m.node_id)));
        all.filter(|(node, reported)| !reached(*node) || reported.is_none_or(|reported| reported < level))
            .collect()
    }

    /// Records that the log is archived up to `index`. Later entries are retained for the archiver, within
    /// the byte limit for lagging members.
    pub fn set_archived(&self, index: u64) {
        self.hub.archived.store(index, Release);
    }

    /// Returns the index of [`Self::set_archived`], or `u64::MAX` if no archive needs the log.
    pub fn archived(&self) -> u64 {
        self.hub.archived.load(Acquire)
    }

    /// Asks for the log to be truncated through `index`, because it holds erased data. Entries that a recently seen
    /// member or the archiver still needs are retained. Returns true once the log starts after `index`.
    pub fn purge_log(&self, index: u64) -> bool {
        let done = self.log().is_none_or(|log| log.truncated().0 >= index);
        self.hub.purged.store(if done { 0 } else { index }, Release);
        done
    }

    /// Removes the files of an interrupted snapshot transfer, which may hold erased data. Returns false while a transfer
    /// runs. Blocks.
    pub fn discard_incoming_snapshot(&self) -> Result<bool, okno_storage::error::StorageError> {
        crate::shell::snapshots::discard_incoming(&self.hub)
    }

    /// Sets the free space that is left until the disk refuses new work. The log is kept no larger than that.
    pub fn set_disk_room(&self, bytes: u64) {
        self.hub.disk_room.store(bytes, Release);
    }

    /// Sets the learners that hold all data stored outside the log, and so may be promoted once their log has
    /// caught up. `None` means that there is no such data.
    pub fn set_complete(&self, learners: Option<std::collections::BTreeSet<NodeId>>) {
        *self.hub.complete.lock() = learners;
    }

    /// Sets whether this node's disk is full. While it is, the node accepts no entries from a leader, but
    /// still votes, serves reads and maintains its peer links.
    pub fn set_disk_stopped(&self, stopped: bool) {
        self.hub.disk_stopped.store(stopped, Release);
    }

    /// Returns the number of appends that took longer than `disk_slow`, and whether the current append has
    /// already taken that long.
    pub fn disk_slow(&self) -> (u64, bool) {
        let since = self.hub.disk_busy_since_ms.load(Acquire);
        let limit = ms(self.hub.limits.disk_slow);
        let now = since != 0 && self.hub.now_ms().saturating_sub(since) > limit;
        (self.hub.count.slow_appends.load(Relaxed), now)
    }

    /// Returns a cumulative histogram of append durations as (upper bound in seconds, count), ending with an
    /// infinite bound, and the total duration in seconds.
    pub fn append_times(&self) -> (Vec<(f64, u64)>, f64) {
        let mut up_to = 0;
        let bounds = APPEND_BOUNDS_US.iter().map(|us| *us as f64 / 1e6).chain([f64::INFINITY]);
        let classes = bounds.zip(&self.hub.count.appends).map(|(bound, count)| {
            up_to += count.load(Relaxed);
            (bound, up_to)
        });
        (classes.collect(), self.hub.count.persist_us.load(Relaxed) as f64 / 1e6)
    }

    pub fn node_id(&self) -> NodeId {
        self.hub.own
    }

    /// Quarantines the node, closing it to raft and clients (rule "stop on wrong data"). Use it for faults
    /// detected outside this crate, such as by a scrub.
    pub fn quarantine(&self, reason: &str, remedy: &str) {
        self.hub.quarantine(reason, remedy);
    }

    /// Returns metrics as (name, value). Names that end in `_total` are counters.
    pub fn metrics(&self) -> Vec<(&'static str, f64)> {
        let c = &self.hub.count;
        let of = |n: &std::sync::atomic::AtomicU64| n.load(Relaxed) as f64;
        let (fsyncs, entries) = (of(&c.fsyncs), of(&c.entries));
        let mut out = vec![
            ("raft_turns_total", of(&c.turns)),
            ("raft_fsyncs_total", fsyncs),
            ("raft_entries_total", entries),
            ("raft_entries_per_fsync", if fsyncs > 0.0 { entries / fsyncs } else { 0.0 }),
            ("raft_proposals_total", of(&c.proposals)),
            ("raft_persist_seconds_total", of(&c.persist_us) / 1e6),
            ("raft_elections_total", of(&c.elections)),
            ("raft_slow_appends_total", of(&c.slow_appends)),
            ("raft_disk_full_messages_total", of(&c.disk_full_messages)),
            ("raft_reads_total", of(&c.reads)),
            ("raft_messages_refused_total", of(&c.refused_messages)),
            ("markers_passed_over_total", of(&c.markers_skipped)),
            ("raft_messages_dropped_total", of(&c.dropped_messages)),
            ("apply_slices_total", of(&c.apply_slices)),
            ("apply_entries_total", of(&c.applied)),
            ("apply_seconds_total", of(&c.apply_us) / 1e6),
            ("forwards_received_total", of(&c.forwards_received)),
            ("proposals_in_flight", self.hub.slots.proposals.load(Relaxed) as f64),
            ("proposals_in_flight_bytes", self.hub.slots.bytes.load(Relaxed) as f64),
            ("snapshots_taken_total", of(&self.hub.snapshots.taken)),
            ("snapshots_sent_total", of(&self.hub.snapshots.sent)),
            ("snapshots_failed_total", of(&self.hub.snapshots.sent_failed)),
            ("snapshots_installed_total", of(&self.hub.snapshots.installed)),
            ("raft_log_first_index", self.hub.raft_status.lock().first_index as f64),
            ("reads_in_flight", self.hub.slots.reads.load(Relaxed) as f64),
        ];
        if let Some(transport) = self.hub.transport.get() {
            out.extend(transport.metrics());
        }
        out
    }

    /// Transfers leadership, stops the threads and peer links, and syncs the identity file. Returns when all
    /// threads have ended.
    pub async fn shutdown(&self) {
        if self.hub.leads() && self.members().voters().count() > 1 {
            match self.transfer_leader(None).await {
                Ok(to) => tracing::info!(to, "leadership handed over"),
                Err(error) => tracing::warn!(%error, "leadership was not handed over"),
            }
        }
        self.hub.phase.send_if_modified(|phase| {
            let change = !matches!(phase, NodePhase::Quarantined { .. });
            if change {
                *phase = NodePhase::Stopping;
            }
            change
        });
        self.hub.inbox.stop();
        self.hub.apply.stop();
        self.hub.stopped.store(true, Release);
        let threads = std::mem::take(&mut *self.threads.lock());
        let joined = tokio::task::spawn_blocking(move || {
            for thread in threads {
                // A thread that panicked has already reported it.
                let _ = thread.join();
            }
        });
        let _ = joined.await;
        self.hub.close_table(Unknown::Closed);
        if let Some(transport) = self.hub.transport.get() {
            transport.close();
        }
    }
}

/// Cancels a wait for an index when dropped, since that index may never be applied.
struct WaitGuard<'a> {
    hub: &'a Hub,
    index: u64,
    id: ReadId,
}

impl Drop for WaitGuard<'_> {
    fn drop(&mut self) {
        if self.hub.table.lock().cancel(self.index, self.id) {
            self.hub.release_read();
        }
        if let ReadId::Call(id) = self.id {
            self.hub.forget_call(id);
        }
    }
}

impl Proposer for ClusterHandle {
    fn register(&self, shard: u16, port: Arc<dyn ShardPort>) {
        self.hub.register(shard, port);
    }

    fn propose(&self, proposals: Vec<Proposal>) -> Result<(), ProposeError> {
        if proposals.is_empty() {
            return Ok(());
        }
        if !self.hub.is_open() {
            return Err(ProposeError::Closed);
        }
        let bytes = proposals.iter().map(|p| p.data.len()).sum();
        let count = proposals.len();
        if !self.hub.reserve(count, bytes) {
            return Err(ProposeError::Full);
        }
        self.hub.inbox.push(Event::Propose(proposals)).map_err(|_| {
            self.hub.release(count, bytes);
            ProposeError::Closed
        })
    }

    fn close_lane(&self, lane: Lane) {
        self.hub.push(Event::CloseLane(lane));
    }

    fn confirm_leadership(&self, shard: u16, ticket: u64) {
        let id = ReadId::Shard { shard, ticket };
        let timeout = self.hub.limits.exchange;
        let request = ReadRequest { id, deadline_ms: self.hub.ms_of(system::monotonic() + timeout) };
        if self.hub.reserve_read() {
            self.hub.push(Event::Read(request));
        } else {
            self.hub.notify(shard, ShardNotice::ReadDone { ticket, result: Err(ReadError::Overloaded) });
        }
    }

    fn role(&self) -> RoleState {
        *self.hub.role.borrow()
    }

    fn roles(&self) -> watch::Receiver<RoleState> {
        self.hub.role.subscribe()
    }

    fn is_open(&self) -> bool {
        self.hub.is_open()
    }

    fn applied_index(&self) -> u64 {
        self.hub.reader.applied().0
    }

    fn limits(&self) -> Limits {
        self.hub.limits
    }

    fn commit_times(&self, index: u64) -> Option<(Instant, Instant)> {
        let synced = self.hub.synced.lock().reached(index);
        synced.zip(self.hub.committed.lock().reached(index))
    }

    fn stamp(&self) -> Result<i64, StampError> {
        self.hub.stamp(self.hub.reader.applied().1)
    }
}

impl Drop for ClusterHandle {
    /// Stops the threads without waiting if the handle is dropped without `shutdown`, as when a test
    /// simulates a crash.
    fn drop(&mut self) {
        if !self.hub.stopped.load(Acquire) {
            self.hub.inbox.stop();
            self.hub.apply.stop();
            self.hub.stopped.store(true, Release);
            if let Some(transport) = self.hub.transport.get() {
                transport.close();
            }
        }
    }
}
