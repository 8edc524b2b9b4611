//! The driver's inputs ([`Event`]) and outputs ([`Effects`]): the whole interface between raft logic and I/O.

use super::{
    change::{ConfigEntry, Configured, PeerInfo},
    snapshots::SnapshotInfo,
    transfer::Reason,
};
use crate::{
    api::{Lane, NodeId, Proposal, ProposalOutcome, ReadError, RoleState, Settled},
    status::{ChangeError, MembersChanged, TransferError},
};
use bytes::Bytes;
use okno_storage::{
    log::{HardState, LogEntry},
    members::{MemberChange, Members as MemberTable},
};
use raft::eraftpb::Message;
use std::sync::Arc;

/// An input to the driver. All pending events are passed in one call, which is called a turn and makes at
/// most one append.
#[derive(Debug)]
pub enum Event {
    /// One tick of raft's clock has passed.
    Tick,
    /// Raft messages from one peer, in order.
    Messages {
        from: NodeId,
        messages: Vec<Message>,
    },
    Propose(Vec<Proposal>),
    /// Closes a lane. It follows the lane's proposals in the queue.
    CloseLane(Lane),
    Read(ReadRequest),
    /// The append with this sequence number is on stable storage.
    Persisted(u64),
    /// Apply has reached `index`. `founded` is true once the founding commit has been applied.
    Applied {
        index: u64,
        founded: bool,
    },
    /// Requests a leadership transfer. The result appears in [`Effects::transfers`].
    Transfer {
        ticket: u64,
        why: Reason,
    },
    /// Requests a membership change or its dry run. The result appears in [`Effects::changes`].
    Change {
        ticket: u64,
        change: MemberChange,
        dry_run: bool,
    },
    /// Apply has reached a configuration entry and waits for raft to adopt it. The result appears in
    /// [`Effects::configured`].
    Configuration(Box<ConfigEntry>),
    /// Updated information about other nodes.
    PeerInfo(Box<PeerInfo>),
    /// The snapshot requested by [`Effects::take_snapshot`] is ready to send. `None` means that taking it failed.
    SnapshotTaken(Option<SnapshotInfo>),
    /// A snapshot transfer to `to` has ended. `installed` is true if it succeeded.
    SnapshotSent {
        to: NodeId,
        installed: bool,
    },
    /// A complete, verified snapshot was received and is staged for installation under the number `snapshot`.
    SnapshotReceived {
        from: NodeId,
        message: Box<Message>,
        snapshot: u64,
    },
    /// An offered snapshot was declined because this node has already applied its contents. `message`
    /// identifies the snapshot.
    SnapshotNotNeeded {
        from: NodeId,
        message: Box<Message>,
    },
    /// The member table of an installed snapshot. This event precedes the snapshot's `Persisted`.
    Installed {
        table: Arc<MemberTable>,
    },
    /// The encoded founding commit requested by [`Effects::found`].
    Found {
        term: u64,
        data: Bytes,
    },
    /// An internal commit of the leader, for which no caller waits. It is dropped unless this node leads in
    /// `term` and accepts proposals; its source then retries later.
    InternalCommit {
        term: u64,
        data: Bytes,
    },
    /// Messages to this peer were lost.
    Unreachable(NodeId),
    /// This peer has answered a new dial, so its process runs.
    Connected(NodeId),
    /// This peer's process has ended, or has closed itself. The event follows that peer's last message. It may be wrong.
    Gone(NodeId),
    /// The founders' incarnations are recorded in `identity`, so the node may vote and campaign.
    Pinned,
    /// No hash can reach a majority of members any more, so no further proposals are admitted.
    StopIntake,
    /// The node is closed permanently.
    Close,
}

/// Identifies a pending read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReadId {
    /// A shard's check that this node still leads. It succeeds only on the leader.
    Shard { shard: u16, ticket: u64 },
    /// A linearizable read on any node.
    Call(u64),
    /// The read that tests the node's readiness. It holds no slot, because there is at most one.
    Probe,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadRequest {
    pub id: ReadId,
    /// The time after which the read fails with `TimedOut`, in milliseconds of the driver's monotonic clock.
    pub deadline_ms: u64,
}

/// A proposal that is in the log and waits to be applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Waiter {
    pub index: u64,
    pub term: u64,
    pub lane: Lane,
    pub seq: u64,
    /// The encoded size, which is released from the in-flight budget when the proposal settles.
    pub bytes: usize,
}

/// A proposal's outcome, with the bytes to release from the in-flight budget.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    pub settled: Settled,
    pub bytes: usize,
}

impl Answer {
    pub fn new(lane: Lane, seq: u64, bytes: usize, outcome: ProposalOutcome) -> Self {
        Self { settled: Settled { lane, seq, outcome }, bytes }
    }
}

/// An append for the shell to perform. In this order, it lowers the synced watermark in `identity`, writes
/// term and vote there, appends to the log with a sync, and sends [`Event::Persisted`]. A failed write ends
/// the process, because the disk's contents are then unknown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Persist {
    pub sequence: u64,
    /// A received snapshot to install, together with term and vote, before the entries are appended.
    pub install: Option<Install>,
    /// The new synced watermark for `identity`. It is lowered before a conflicting tail is truncated, so that
    /// the shorter log does not look like data loss.
    pub lower: Option<(u64, u64)>,
    /// The term, vote and commit index to store with the entries, if any of them changed. The commit index is
    /// written with every append, so a node that holds an entry also knows which membership changes its
    /// leader had applied by then. This prevents a node from campaigning with an obsolete configuration.
    pub hard_state: Option<HardState>,
    /// True if term or vote changed. They must then also be synced to `identity` before any message is sent.
    pub voted: bool,
    pub entries: Vec<LogEntry>,
}

impl Persist {
    /// Returns the hard state if term or vote changed.
    pub fn vote(&self) -> Option<HardState> {
        self.hard_state.filter(|_| self.voted)
    }
}

/// A received snapshot to install.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Install {
    pub snapshot: u64,
    pub index: u64,
    /// Raft's current term and vote.
    pub vote: (u64, u64),
}

/// The reason and remedy for closing the node to raft and clients (rule "stop on wrong data").
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quarantine {
    pub reason: String,
    pub remedy: String,
}

/// The actions that the shell must perform after a turn, in the order of the fields.
#[derive(Debug, Default)]
pub struct Effects {
    /// Proposals that are now in the log. Register them before anything can be applied.
    pub proposed: Vec<Waiter>,
    /// The commit index at which this node lost leadership, if it did in this turn. Proposals after this
    /// index have an unknown outcome.
    pub lost: Option<u64>,
    /// The outcomes of proposals that never reached the log.
    pub answers: Vec<Answer>,
    pub closed_lanes: Vec<(Lane, u64)>,
    /// Reads confirmed at an index. Respond to them once that index is applied.
    pub reads: Vec<(u64, Vec<ReadRequest>)>,
    pub reads_failed: Vec<(ReadRequest, ReadError)>,
    pub transfers: Vec<(u64, Result<NodeId, TransferError>)>,
    pub changes: Vec<(u64, Result<MembersChanged, ChangeError>)>,
    /// The new configuration, for which apply is waiting.
    pub configured: Option<Configured>,
    /// True if a member needs truncated entries. Take a snapshot and send [`Event::SnapshotTaken`].
    pub take_snapshot: bool,
    /// Snapshot messages. Send the snapshot with each message to its `to`, and report the result with
    /// [`Event::SnapshotSent`].
    pub send_snapshots: Vec<Message>,
    /// True if the snapshot that was taken can be deleted.
    pub drop_snapshot: bool,
    /// The numbers of received snapshots that can be deleted.
    pub discard: Vec<u64>,
    pub role: Option<RoleState>,
    /// Raft messages to send immediately.
    pub messages: Vec<Message>,
    /// The index up to which entries may be applied.
    pub watermark: Option<u64>,
    /// Set to the term if this node leads a cluster that has no first commit. Encode the founding commit and
    /// send [`Event::Found`].
    pub found: Option<u64>,
    /// The (term, index) of the last synced entry, to record in `identity`.
    pub synced: Option<(u64, u64)>,
    pub quarantine: Option<Quarantine>,
    /// The number of inbound messages that `check` rejected.
    pub refused: u64,
    /// The append. It comes last because it is slowest, and the next turn starts with its `Persisted`.
    pub persist: Option<Persist>,
}

impl Effects {
    /// Returns true if any effect concerns proposals or reads that wait for an index.
    pub fn concerns_waiters(&self) -> bool {
        !self.proposed.is_empty()
            || self.lost.is_some()
            || !self.answers.is_empty()
            || !self.reads.is_empty()
            || !self.reads_failed.is_empty()
    }
}
