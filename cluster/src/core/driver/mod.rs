//! The driver wraps raft-rs as `on(events, now) → effects`. It decides what to persist, send, apply and
//! report, and in which order. The raft thread and the simulator execute the effects; no other code calls
//! raft-rs.
//!
//! Invariants:
//! - Raft is not called between `ready` and `advance_append`. Input waits in `queue` until `Persisted`.
//! - A leader sends its messages before its own append is synced (Raft thesis, 10.2.1). Other messages wait
//!   for the sync, because they promise something that must survive a crash. These are the messages of other
//!   roles, and all messages of a turn that changed term or vote or committed a membership change.
//! - The watermark, up to which apply may run, is the last of raft's `committed_entries`, never the hard
//!   state's commit index.
//! - At most one append is in flight.
//! - The election timeout is a function of (seed, node, term), and is set again after every call into raft.

mod ready;
mod recover;
mod validate;

pub use ready::election_timeout;
pub use recover::{RecoverError, recover};

use super::{
    change::{ConfigEntry, PeerInfo, PendingChange},
    check::{self, CheckResult, LocalState},
    event::{Effects, Event, Quarantine},
    failover::Failover,
    log_view::{LogReadError, LogView},
    proposals::Proposals,
    reads::Reads,
    snapshots::{SnapshotSource, SnapshotState},
    transfer::Transfer,
};
use crate::{
    api::{NodeId, Role, RoleState},
    limits::Limits,
    settings::{APPEND_BYTES_MAX, APPENDS_IN_FLIGHT_MAX, BACKLOG_MAX, CAUGHT_UP_LAG_MAX, ClusterSettings},
    status::{ChangeError, TransferError},
};
use okno_storage::{
    log::{HardState, LogStore},
    members::Members as MemberTable,
};
use raft::{
    Config, RawNode, ReadOnlyOption, Ready,
    eraftpb::{ConfState, Entry, Message, MessageType},
};
use std::{collections::VecDeque, sync::Arc};

/// The maximum bytes of committed entries that raft returns in one turn. The entries are read without their
/// data.
const COMMITTED_BYTES_PER_TURN: u64 = 4 << 20;

/// The recovered state from which a [`Driver`] is created.
pub struct Start {
    pub id: NodeId,
    /// The applied member table or, before the founding commit, the list given to `okno init`.
    pub table: MemberTable,
    pub log: LogStore,
    /// The newer of the hard states in `identity` and in the database; see [`recover()`].
    pub hard_state: HardState,
    pub conf_state: ConfState,
    pub applied: u64,
    /// True if the founding commit is applied.
    pub founded: bool,
    /// True if `identity` records the incarnations of all founders, or this node joined later. While it is
    /// false, the node neither votes nor campaigns.
    pub pinned: bool,
    /// The (term, index) of the last synced entry, as recorded in `identity`.
    pub synced: (u64, u64),
    /// A value unique to this start of the node. It is part of every ReadIndex context.
    pub boot: u64,
    /// Set when raft could not read the log, just before it panics.
    pub unreadable: LogReadError,
}

/// The settings a driver needs.
#[derive(Debug, Clone)]
pub struct Timing {
    pub heartbeat_ticks: usize,
    pub election_ticks: (usize, usize),
    pub limits: Limits,
    /// The number of entries that a voter may lag and still count towards the quorum after a change. A
    /// learner within this lag is promoted.
    pub caught_up: u64,
    pub seed: u64,
}

impl From<&ClusterSettings> for Timing {
    fn from(s: &ClusterSettings) -> Self {
        let min = s.raft.ticks(s.raft.election_min);
        Self {
            heartbeat_ticks: s.raft.ticks(s.raft.heartbeat),
            election_ticks: (min, s.raft.ticks(s.raft.election_max).max(min + 1)),
            limits: Limits::of(&s.raft),
            caught_up: CAUGHT_UP_LAG_MAX,
            seed: s.seed,
        }
    }
}

/// An append in flight.
struct PendingAppend {
    /// Raft's `Ready` for this append, or `None` if only the commit index is being written.
    ready: Option<Ready>,
    sequence: u64,
    /// The messages to send once the append is synced.
    after: Vec<Message>,
    /// The (term, index) of the last entry appended.
    last: Option<(u64, u64)>,
    /// The index of the snapshot that is installed before the entries, if any.
    installs: Option<u64>,
}

pub struct Driver {
    pub(super) node: RawNode<LogView>,
    pub(super) id: NodeId,
    /// The members in raft's configuration, with their addresses, and the removed ids.
    pub(super) table: Arc<MemberTable>,
    pub(super) peer_info: PeerInfo,
    pub(super) changing: Option<PendingChange>,
    /// The (index, term) of the last configuration entry that took effect on this node.
    pub(super) configured: (u64, u64),
    /// This node's own removal, held back until others know that it is committed.
    pub(super) leaving: Option<ConfigEntry>,
    /// The highest commit index received from a leader since this process started.
    pub(super) leader_commit: u64,
    pub(super) snapshots: SnapshotState,
    log: LogStore,
    timing: Timing,
    pub(super) now_ms: u64,
    pinned: bool,
    founded: bool,
    closed: bool,
    pub(super) intake_stopped: bool,
    /// The current term and its election timeout in ticks, cached to avoid drawing it after every call into
    /// raft.
    election: (u64, usize),
    waiting: Option<PendingAppend>,
    queue: VecDeque<Event>,
    sequence: u64,
    /// Raft's hard state as it is on disk, or about to be.
    saved: HardState,
    /// The (term, index) of the last log entry that is synced to disk. `synced_recorded` is the value last
    /// written to `identity`, which may lag.
    synced: (u64, u64),
    synced_recorded: (u64, u64),
    synced_recorded_at_ms: u64,
    applied: u64,
    watermark: u64,
    /// The term this node leads in, and the index of that term's first entry.
    pub(super) leading: Option<(u64, u64)>,
    /// The time at which this node last became leader.
    pub(super) led_since_ms: u64,
    /// The term in which the founding commit was last requested.
    found_requested: u64,
    /// True if raft dropped the proposed founding commit, so that the next tick requests it again.
    found_dropped: bool,
    role: RoleState,
    pub(super) proposals: Proposals,
    pub(super) reads: Reads,
    pub(super) failover: Failover,
    pub(super) transfer: Option<Transfer>,
    /// When a transfer to each member last failed.
    pub(super) failed_transfers: std::collections::BTreeMap<NodeId, u64>,
}

/// The maximum delay before the synced watermark is recorded in `identity`. It avoids writing that file on
/// every append.
pub const SYNCED_EVERY_MS: u64 = 100;

impl Driver {
    pub fn new(start: Start, timing: Timing, logger: &slog::Logger) -> Result<Self, raft::Error> {
        let (min, max) = timing.election_ticks;
        let config = Config {
            id: start.id,
            election_tick: min,
            min_election_tick: min,
            max_election_tick: max,
            heartbeat_tick: timing.heartbeat_ticks,
            applied: start.applied,
            max_size_per_msg: APPEND_BYTES_MAX,
            max_inflight_msgs: APPENDS_IN_FLIGHT_MAX,
            check_quorum: true,
            pre_vote: true,
            read_only_option: ReadOnlyOption::Safe,
            // Uncommitted data is bounded at admission, where each proposal reserves a slot. Raft's own
            // accounting would need the data of committed entries, which it does not get.
            max_uncommitted_size: raft::NO_LIMIT,
            max_committed_size_per_ready: COMMITTED_BYTES_PER_TURN,
            // Batching would grow a single message without limit for a lagging follower.
            batch_append: false,
            ..Config::default()
        };
        let snapshot_source = SnapshotSource::default();
        let view = LogView::new(
            start.log.clone(),
            start.hard_state,
            start.conf_state,
            snapshot_source.clone(),
            start.unreadable,
        );
        let node = RawNode::new(&config, view, logger)?;
        let last_index = start.log.last_index();
        let last_term = node.raft.raft_log.last_term();
        let mut driver = Self {
            role: RoleState { term: node.raft.term, role: Role::Follower { leader: None } },
            node,
            id: start.id,
            table: Arc::new(start.table),
            peer_info: PeerInfo::default(),
            changing: None,
            configured: (0, 0),
            leaving: None,
            leader_commit: 0,
            snapshots: SnapshotState::new(snapshot_source),
            log: start.log,
            timing,
            now_ms: 0,
            pinned: start.pinned,
            founded: start.founded,
            closed: false,
            intake_stopped: false,
            election: (0, 0),
            waiting: None,
            queue: VecDeque::new(),
            sequence: 0,
            // Treat the commit index as unsaved: it may have come from an apply batch, which is not synced.
            saved: HardState { commit: 0, ..start.hard_state },
            synced: (last_term, last_index),
            synced_recorded: start.synced,
            synced_recorded_at_ms: 0,
            applied: start.applied,
            watermark: start.applied,
            leading: None,
            led_since_ms: 0,
            found_requested: 0,
            found_dropped: false,
            proposals: Proposals::default(),
            reads: Reads::new(start.id, start.boot),
            failover: Failover::default(),
            transfer: None,
            failed_transfers: Default::default(),
        };
        driver.set_election_timeout();
        Ok(driver)
    }

    /// Runs one turn: processes the events and returns the effects to execute. `now_ms` is monotonic.
    pub fn on(&mut self, events: impl IntoIterator<Item = Event>, now_ms: u64) -> Effects {
        self.now_ms = self.now_ms.max(now_ms);
        let mut fx = Effects::default();
        for event in events {
            match event {
                Event::Persisted(sequence) => self.persisted(sequence, &mut fx),
                Event::Close => self.close(&mut fx),
                event if self.waiting.is_some() && !self.closed => self.queue.push_back(event),
                event => self.handle(event, &mut fx),
            }
        }
        while self.waiting.is_none() && !self.closed {
            while let Some(event) = self.queue.pop_front() {
                self.handle(event, &mut fx);
            }
            self.leave_if_known(&mut fx);
            self.flush(&mut fx);
            self.close_lanes(&mut fx);
            self.start_read_round(&mut fx);
            self.observe(&mut fx);
            if !self.node.has_ready() {
                break;
            }
            self.handle_ready(&mut fx);
        }
        if !self.closed {
            self.poll_snapshots(&mut fx);
        }
        if !fx.messages.is_empty() {
            ready::drop_superseded(&mut fx.messages);
        }
        fx
    }

    fn handle(&mut self, event: Event, fx: &mut Effects) {
        if self.closed {
            return self.handle_closed(event, fx);
        }
        match event {
            Event::Tick => self.tick(fx),
            Event::Messages { from, messages } => {
                if self.pinned {
                    for message in messages {
                        self.step(from, message, fx);
                    }
                }
            }
            Event::Propose(proposals) => self.propose(proposals, fx),
            Event::CloseLane(lane) => self.proposals.closing.push(lane),
            Event::Read(request) => self.read(request, fx),
            Event::Applied { index, founded } => {
                self.founded |= founded;
                if index > self.applied {
                    self.applied = index;
                    self.node.advance_apply_to(index);
                }
                self.settle_change(fx);
            }
            Event::Change { ticket, change, dry_run } => self.change(ticket, &change, dry_run, fx),
            Event::Configuration(entry) => self.configure(*entry, fx),
            Event::PeerInfo(peer_info) => self.peer_info = *peer_info,
            Event::SnapshotTaken(snapshot) => self.on_snapshot_taken(snapshot),
            Event::SnapshotSent { to, installed } => self.on_snapshot_sent(to, installed, fx),
            Event::SnapshotReceived { from, message, snapshot } => {
                self.on_snapshot_received(from, *message, snapshot, fx)
            }
            Event::SnapshotNotNeeded { from, message } => self.on_snapshot_not_needed(from, *message, fx),
            Event::Installed { table } => self.table = table,
            Event::Transfer { ticket, why } => self.begin_transfer(ticket, why, fx),
            Event::Found { term, data } => {
                let wanted = self.leading.is_some_and(|(t, _)| t == term) && !self.founded;
                if wanted && self.append(vec![Entry { data: data.into(), ..Entry::default() }]).is_err() {
                    // Raft dropped it, for example during a transfer. Retry on the next tick.
                    self.found_dropped = true;
                }
            }
            Event::InternalCommit { term, data } => {
                let leads = self.leading.is_some_and(|(t, _)| t == term) && self.founded;
                if leads && !self.intake_stopped && !self.backlogged() {
                    // Raft may drop it, for example during a transfer. Its source retries.
                    let _ = self.append(vec![Entry { data: data.into(), ..Entry::default() }]);
                }
            }
            Event::Unreachable(node) => self.node.report_unreachable(node),
            Event::Connected(node) => self.on_connected(node),
            Event::Gone(node) => self.on_gone(node),
            Event::Pinned => self.pinned = true,
            Event::StopIntake => self.intake_stopped = true,
            Event::Persisted(_) | Event::Close => {}
        }
        self.after_raft(fx);
    }

    fn tick(&mut self, fx: &mut Effects) {
        if std::mem::take(&mut self.found_dropped) {
            self.found_requested = 0;
        }
        if self.pinned {
            self.node.tick();
            self.after_raft(fx);
            self.tick_failover(fx);
        }
        self.promote(fx);
        self.propose_new_addresses(fx);
        self.expire_change(fx);
        self.expire_transfer(fx);
        self.expire_reads(fx);
        if self.synced != self.synced_recorded && self.now_ms >= self.synced_recorded_at_ms + SYNCED_EVERY_MS
        {
            self.record_synced(fx);
        }
    }

    fn record_synced(&mut self, fx: &mut Effects) {
        self.synced_recorded = self.synced;
        self.synced_recorded_at_ms = self.now_ms;
        fx.synced = Some(self.synced);
    }

    fn step(&mut self, from: NodeId, message: Message, fx: &mut Effects) {
        if self.closed {
            return;
        }
        let local = LocalState {
            own: self.id,
            term: self.node.raft.term,
            last_index: self.node.raft.raft_log.last_index(),
            leads: self.leading.is_some(),
            admitted: self.admits(from),
            backlog: self.backlogged(),
        };
        match check::check(from, &message, local) {
            CheckResult::Step if self.confirm_with_sender(&message) => {}
            CheckResult::Step if !self.supports(&message) => self.after_raft(fx),
            CheckResult::Step => {
                let (term, commit) = (message.term, carries_commit(&message).then_some(message.commit));
                // `step` fails only for dropped proposals and responses from unknown nodes. Both can be
                // ignored.
                let _ = self.node.step(message);
                if term == self.node.raft.term {
                    self.leader_commit = self.leader_commit.max(commit.unwrap_or(0));
                }
                self.after_raft(fx);
            }
            CheckResult::Drop(_) => fx.refused += 1,
            CheckResult::Quarantine(why) => self.quarantine(why, fx),
        }
    }

    pub(super) fn quarantine(&mut self, why: Quarantine, fx: &mut Effects) {
        fx.quarantine = Some(why);
        fx.messages.clear();
        self.close(fx);
    }

    /// Returns true if messages from this node are accepted. Members are, and so are nodes that completed a
    /// handshake, since new members may not be in the local table yet. Removed and barred nodes are not.
    pub(super) fn admits(&self, from: NodeId) -> bool {
        let peer_info = self.table.get(from).is_some() || self.peer_info.admitted.contains(&from);
        peer_info && !self.table.is_removed(from) && !self.peer_info.barred.contains(&from)
    }

    pub(super) fn is_pinned(&self) -> bool {
        self.pinned
    }

    pub(super) fn seed(&self) -> u64 {
        self.timing.seed
    }

    pub(super) fn is_founded(&self) -> bool {
        self.founded
    }

    /// Returns true if apply lags so far that a leader must admit no proposals and a follower no entries.
    /// This is the only backpressure, because raft never waits for apply.
    pub(super) fn backlogged(&self) -> bool {
        self.watermark - self.applied > BACKLOG_MAX
    }

    /// Proposes entries to raft as one batch and returns the index of the first.
    pub(super) fn append(&mut self, entries: Vec<Entry>) -> Result<u64, raft::Error> {
        let mut m = Message { from: self.id, entries, ..Message::default() };
        m.set_msg_type(MessageType::MsgPropose);
        let first = self.node.raft.raft_log.last_index() + 1;
        self.node.raft.step(m)?;
        Ok(first)
    }
    /// Closes the driver on quarantine or shutdown. All pending requests fail, and so do later ones.
    fn close(&mut self, fx: &mut Effects) {
        if self.closed {
            return;
        }
        self.closed = true;
        self.leading = None;
        self.close_proposals(fx);
        self.close_lanes(fx);
        self.close_reads(fx);
        self.close_change(fx);
        self.close_snapshots(fx);
        if let Some(t) = self.transfer.take() {
            fx.transfers.push((t.ticket, Err(TransferError::Closed)));
        }
        self.record_synced(fx);
        self.role = RoleState { term: self.node.raft.term, role: Role::Follower { leader: None } };
        fx.role = Some(self.role);
        for event in std::mem::take(&mut self.queue) {
            self.handle_closed(event, fx);
        }
    }

    fn handle_closed(&mut self, event: Event, fx: &mut Effects) {
        match event {
            Event::Propose(proposals) => self.refuse_closed(proposals, fx),
            Event::CloseLane(lane) => fx.closed_lanes.push((lane, 0)),
            Event::Read(request) => fx.reads_failed.push((request, crate::api::ReadError::Closed)),
            Event::Transfer { ticket, .. } => fx.transfers.push((ticket, Err(TransferError::Closed))),
            Event::Change { ticket, .. } => fx.changes.push((ticket, Err(ChangeError::Closed))),
            Event::SnapshotReceived { snapshot, .. } => fx.discard.push(snapshot),
            _ => {}
        }
    }

    // Accessors for status reports and tests.

    pub fn role(&self) -> RoleState {
        self.role
    }
    pub fn term(&self) -> u64 {
        self.node.raft.term
    }
    pub fn vote(&self) -> u64 {
        self.node.raft.vote
    }
    pub fn watermark(&self) -> u64 {
        self.watermark
    }
    pub fn applied(&self) -> u64 {
        self.applied
    }
    pub fn last_index(&self) -> u64 {
        self.node.raft.raft_log.last_index()
    }
    /// Returns true while an append is in flight, during which input is queued.
    pub fn is_waiting(&self) -> bool {
        self.waiting.is_some()
    }
    /// Returns true if a membership change is in the log but not yet applied.
    pub fn is_changing(&self) -> bool {
        self.changing.is_some() || self.node.raft.has_pending_conf()
    }
    pub(super) fn caught_up(&self) -> u64 {
        self.timing.caught_up
    }
    pub(super) fn limits(&self) -> &Limits {
        &self.timing.limits
    }
    /// Returns each member's match index, or an empty list if this node does not lead.
    pub fn matches(&self) -> Vec<(NodeId, u64)> {
        if self.leading.is_none() {
            return Vec::new();
        }
        let progress = self.node.raft.prs();
        let members = self.table.current.iter().map(|m| m.node_id);
        members.filter_map(|id| progress.get(id).map(|p| (id, p.matched))).collect()
    }
    /// Returns the voters that the quorum does not currently need: those with the shortest logs. If a needed
    /// voter falls behind a spare one, they swap roles. The list is empty if this node does not lead.
    pub fn spare(&self) -> Vec<NodeId> {
        let mut others = self.matches();
        others.retain(|(id, _)| *id != self.id && self.table.voters().any(|voter| voter == *id));
        others.sort_by_key(|(_, matched)| std::cmp::Reverse(*matched));
        others.iter().skip(self.table.voters().count() / 2).map(|(id, _)| *id).collect()
    }
}

/// Returns true if the message carries a leader's commit index. The leader has persisted committed membership
/// changes before sending it.
fn carries_commit(message: &Message) -> bool {
    matches!(message.get_msg_type(), MessageType::MsgAppend | MessageType::MsgHeartbeat)
}
