//! The cluster's interface to the rest of the node. The runtime depends only on these traits. Production
//! implements them on the raft thread, and the simulator on virtual nodes.
//!
//! A *lane* is the ordered stream of proposals from one activation of one entity to the raft thread. Each
//! proposal gets exactly one [`Settled`] notice, sent to the shard that made it.

use crate::Limits;
use bytes::Bytes;
use okno_storage::commit::{FenceReason, Record};
use okno_storage::state::AppliedSlice;
use std::{sync::Arc, time::Instant};

pub type NodeId = u64;

/// Identifies the ordered stream of proposals from one activation of one entity. `activation` is never reused
/// within a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Lane {
    pub shard: u16,
    pub activation: u64,
}

/// An encoded commit submitted for appending to the log.
#[derive(Debug, Clone)]
pub struct Proposal {
    pub lane: Lane,
    /// The proposal's sequence number within its lane, starting at 1.
    pub seq: u64,
    /// The term the commit was decided in; the raft thread drops a proposal of another term.
    pub term: u64,
    pub data: Bytes,
}

/// The reason why a proposal did not and will not take effect. It is safe to retry (rule "three honest
/// outcomes").
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum NotApplied {
    /// This node does not lead, or leads in another term.
    NotLeader { leader: Option<NodeId> },
    /// The lane was already closed.
    LaneClosed,
    /// A different entry was committed at the proposal's index.
    Replaced,
    /// Apply lags too far for the leader to admit more proposals.
    Overloaded,
    /// A leadership transfer has lasted longer than proposals may be parked.
    Transferring,
    /// The node is shutting down or is quarantined.
    Closed,
}

/// The reason why a proposal's outcome is unknown. It may or may not take effect, so retry with the same
/// request id (rule "three honest outcomes").
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Unknown {
    LeadershipLost,
    /// The disk stopped responding, and the watchdog gave up waiting.
    DiskHung,
    Closed,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProposalOutcome {
    Applied { index: u64 },
    Duplicate { index: u64, reply: Record },
    Fenced { index: u64, reason: FenceReason },
    NotApplied(NotApplied),
    Unknown(Unknown),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settled {
    pub lane: Lane,
    pub seq: u64,
    pub outcome: ProposalOutcome,
}

/// A notification from the cluster to a shard. The outcomes of one apply batch are combined into one notice
/// per shard.
#[derive(Debug, Clone)]
pub enum ShardNotice {
    Settled(Vec<Settled>),
    /// The lane is closed, and none of its proposals has or will get an index above `last_index` (0 if there
    /// were none). The entity may be activated again once apply has passed that index (rule "one activation
    /// at a time").
    LaneClosed {
        lane: Lane,
        last_index: u64,
    },
    /// The result of a ReadIndex request. `Ok` means that leadership was confirmed after the ticket was
    /// submitted, and that apply has reached the commit index of that moment.
    ReadDone {
        ticket: u64,
        result: Result<u64, ReadError>,
    },
}

/// Receives a shard's notices. `deliver` is called on the raft and apply threads and must not block or fail.
/// Its queue is bounded because proposals and tickets are.
pub trait ShardPort: Send + Sync {
    fn deliver(&self, notice: ShardNotice);
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
pub enum ReadError {
    #[error("no leader confirmed the read in time")]
    TimedOut,
    #[error("this node does not lead")]
    NotLeader,
    #[error("too many reads wait")]
    Overloaded,
    #[error("the node is closed")]
    Closed,
}

/// This node's Raft role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Follower {
        leader: Option<NodeId>,
    },
    Candidate,
    /// `ready` becomes true once an entry of the current term has been applied here. Only then may actors
    /// activate.
    Leader {
        ready: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RoleState {
    pub term: u64,
    pub role: Role,
}

impl RoleState {
    /// Returns the current term if this node is a ready leader, on which entity actors may run.
    pub fn leading_term(self) -> Option<u64> {
        matches!(self.role, Role::Leader { ready: true }).then_some(self.term)
    }

    /// Returns true if this node is the leader, ready or not.
    pub fn leads(self) -> bool {
        matches!(self.role, Role::Leader { .. })
    }

    /// Returns true if this node is the leader but has not yet applied an entry of its term.
    pub fn waits_for_apply(self) -> bool {
        matches!(self.role, Role::Leader { ready: false })
    }
}

/// The reason why a batch of proposals was not accepted. None of them takes effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProposeError {
    Full,
    Closed,
}

/// The interface through which actors submit commits to the log. No method blocks.
pub trait Proposer: Send + Sync {
    /// Registers the port that receives a shard's notices. Call it once per shard, before the first proposal.
    fn register(&self, shard: u16, port: Arc<dyn ShardPort>);
    /// Submits proposals in lane order, accepting all or none. A lane's sequence numbers must have no gaps:
    /// resubmit rejected proposals with the same numbers, or close the lane. After a gap or a refusal, the
    /// lane's later proposals fail with [`NotApplied::LaneClosed`]. `data` must not be empty.
    fn propose(&self, proposals: Vec<Proposal>) -> Result<(), ProposeError>;
    /// Closes a lane after its earlier proposals. The response is [`ShardNotice::LaneClosed`].
    fn close_lane(&self, lane: Lane);
    /// Requests a ReadIndex that starts after this call. The response is [`ShardNotice::ReadDone`].
    fn confirm_leadership(&self, shard: u16, ticket: u64);
    /// Returns the current role. Use [`Proposer::roles`] to watch for changes.
    fn role(&self) -> RoleState;
    fn roles(&self) -> tokio::sync::watch::Receiver<RoleState>;
    /// Returns true unless the node is quarantined or shutting down, in which case it will never learn of a
    /// leader. Role watchers are notified when it becomes false.
    fn is_open(&self) -> bool;
    /// Returns the index of the last applied entry.
    fn applied_index(&self) -> u64;
    /// Returns the timestamp that the leader may give a commit now (rule "replicated time").
    fn stamp(&self) -> Result<i64, StampError>;
    fn limits(&self) -> Limits {
        Limits::default()
    }
    /// Returns the times at which a recent entry was synced on this node, and committed.
    fn commit_times(&self, _index: u64) -> Option<(Instant, Instant)> {
        None
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum StampError {
    /// The clock jumped by more than 10 minutes, and no majority of members' clocks agrees with it.
    #[error("the clock stepped and no majority of members agrees")]
    ClockStep,
}

/// Receives every applied slice on the apply thread. Implementations must not block or fail.
pub trait ApplyListener: Send + Sync {
    fn applied(&self, slice: &Arc<AppliedSlice>);
    /// Called when a snapshot as of `index` has replaced the state. Anything derived from earlier slices must
    /// be rebuilt.
    fn installed(&self, _index: u64) {}
}
