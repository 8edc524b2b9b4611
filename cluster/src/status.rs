//! Status types that describe a node and its cluster, for health checks, the admin service and `oknoctl`.

use crate::api::{NodeId, Role};
use okno_proto::address::AddressError;
use okno_storage::members::MemberRefusal;
use uuid::Uuid;

/// The remedy for a quarantine caused by intact data that a newer release wrote.
pub const REMEDY_NEWER_PROGRAM: &str = "start the newer program";
/// The remedy for corrupt data.
pub const REMEDY_REBUILD: &str = "this node's data are damaged: remove them and add the node as a new member";

/// The quarantine reason of a node that was removed from the cluster.
pub const REASON_REMOVED: &str = "removed: this node is not a member of the cluster any more";
/// The remedy that returns a removed node's host to the cluster.
pub const REMEDY_NEW_ID: &str = "remove this node's data, run `okno init --join` under an id that was never used, and add it as a new member";

/// The remedy for a node that lost its data while other members have its old incarnation pinned.
pub const REMEDY_DISOWNED: &str = "keep this directory closed; bring the old data directory back, or add this machine as a new member \
                                   under a node id that was never used";

/// The lifecycle phase of a node. Watch it with [`crate::ClusterHandle::phases`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NodePhase {
    /// The node is opening its stores.
    Starting,
    /// The node waits until all founders have accepted its handshake, so that all incarnations (ids of the
    /// nodes' data directories) are known. Until then it neither votes nor serves. `refused_by` lists those
    /// that never will, because they have pinned another incarnation of this node.
    Pinning { missing: Vec<NodeId>, refused_by: Vec<NodeId> },
    /// The node takes part in the cluster. Its role shows whether it leads and whether a leader exists.
    Serving,
    /// The node is closed to raft and clients. Health and admin services stay available (rule "stop on wrong
    /// data").
    Quarantined { reason: String, remedy: String },
    /// The node takes part in the cluster but serves no clients, because a standby has or may have taken over. Only
    /// the clients' listener has this phase.
    Closed { reason: String },
    /// The node is shutting down.
    Stopping,
}

impl NodePhase {
    pub fn is_serving(&self) -> bool {
        matches!(self, Self::Serving)
    }
    /// In the `Pinning` phase, returns a description of what the node waits for, and a remedy that may be
    /// empty.
    pub fn waiting_for(&self) -> Option<(String, &'static str)> {
        let Self::Pinning { missing, refused_by } = self else { return None };
        if refused_by.is_empty() {
            return Some((format!("waiting for nodes {missing:?} before the first commit"), ""));
        }
        let why = format!(
            "waiting for nodes {missing:?}; nodes {refused_by:?} have pinned another incarnation of this node: its id died \
             with its old data"
        );
        Some((why, REMEDY_DISOWNED))
    }

    /// Returns a one-line description of the phase, with its reason and remedy if it has them.
    pub fn summary(&self) -> String {
        if let Self::Quarantined { reason, remedy } = self {
            return format!("quarantined: {reason}. {remedy}");
        }
        if let Self::Closed { reason } = self {
            return format!("closed: {reason}");
        }
        match self.waiting_for() {
            Some((why, "")) => why,
            Some((why, remedy)) => format!("{why}. {remedy}"),
            None => self.name().to_owned(),
        }
    }

    /// Returns the phase's one-word name, for metrics and tables.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Starting => "starting",
            Self::Pinning { .. } => "pinning",
            Self::Serving => "serving",
            Self::Quarantined { .. } => "quarantined",
            Self::Closed { .. } => "closed",
            Self::Stopping => "stopping",
        }
    }
}

/// One member as this node sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberStatus {
    pub id: NodeId,
    /// The `host:port` at which other nodes reach the member.
    pub address: String,
    /// True if this node's stream to the member is up. Always true for the node itself.
    pub connected: bool,
    /// The highest log index known to be on the member's disk. Only a leader knows it.
    pub match_index: Option<u64>,
    /// The applied index that the member last reported.
    pub applied: Option<u64>,
    /// The member's clock minus this node's, if it reported within the last 2 s. It is 0 for this node.
    pub clock_offset_ms: Option<i64>,
    /// The highest feature level that the member's binary supports, known after its handshake.
    pub feature_level: Option<u32>,
    /// True if the member reported that it has quarantined itself.
    pub quarantined: bool,
    /// True if the member is a learner, which receives the log but does not vote.
    pub learner: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterStatus {
    pub node_id: NodeId,
    pub cluster: Uuid,
    pub term: u64,
    pub leader: Option<NodeId>,
    pub role: Role,
    /// Highest index known to be committed and handed to apply.
    pub commit: u64,
    pub applied: u64,
    pub last_index: u64,
    pub members: Vec<MemberStatus>,
    /// Replicated time: the largest applied timestamp.
    pub time_ms: i64,
    /// The value of the hash chain over all log entries up to `applied`. It must be equal on all members at
    /// that index.
    pub chain: [u8; 32],
    pub phase: NodePhase,
    /// The replicated feature level. No format of a higher level may be written.
    pub level: u32,
    /// Problems that need an operator's attention. Empty on a healthy node.
    pub alarms: Vec<String>,
}

/// A problem on one node, shown to operators for as long as it lasts. Members gossip their alarms, so that
/// any member can report all of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberAlarm {
    /// Stable name, such as `DISK_LOW`.
    pub kind: String,
    /// The severity: 1 needs attention, 2 means that something does not work, and 3 means that service is at
    /// risk.
    pub severity: u8,
    /// The time at which the alarm was raised, in Unix milliseconds by the clock of the node that raised it.
    pub since_ms: i64,
    pub text_ru: String,
    pub text_en: String,
}

/// The alarms that a member last reported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberAlarms {
    pub node: NodeId,
    /// The age of the report in milliseconds. It is 0 for this node.
    pub age_ms: u64,
    pub alarms: Vec<MemberAlarm>,
}

/// The voters and quorum before or after a membership change.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct QuorumPlan {
    pub voters: Vec<NodeId>,
    pub learners: Vec<NodeId>,
    /// The number of votes that make a majority.
    pub quorum: usize,
    /// The number of voters that have caught up and were heard from within the last 2 s.
    pub healthy: usize,
}

/// The quorum before and after a membership change.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct MemberPlan {
    pub before: QuorumPlan,
    pub after: QuorumPlan,
}

/// The result of a membership change or of its dry run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MembersChanged {
    /// The log index of the change, or `None` for a dry run.
    pub index: Option<u64>,
    pub plan: MemberPlan,
}

/// An error from a membership change.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    #[error("this node does not lead")]
    NotLeader { leader: Option<NodeId> },
    #[error("this node has only begun to lead, and does not know yet how far all members are")]
    NotReady,
    #[error("leadership is being handed over")]
    Transferring,
    #[error("another change of members is under way")]
    InFlight,
    #[error(transparent)]
    Refused(#[from] MemberRefusal),
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error(
        "{} of {} voters would be able to carry a quorum of {}",
        .0.after.healthy, .0.after.voters.len(), .0.after.quorum
    )]
    QuorumWouldBeLost(Box<MemberPlan>),
    #[error("node {node} lacks {behind} entries, or was not heard within 2 s")]
    LearnerBehind { node: NodeId, behind: u64 },
    /// The cluster's feature level is too low for this change.
    #[error("feature level {level}, needed is {needs}")]
    LevelLow { level: u32, needs: u32 },
    /// The node's binary does not support the cluster's feature level, or has not reported its own.
    #[error("node {node} is not known to understand feature level {needs}")]
    LevelUnsupported { node: NodeId, level: Option<u32>, needs: u32 },
    /// The member to be removed is the leader, so leadership must be transferred first.
    #[error("the member to be removed leads")]
    Leads,
    /// Another leader overwrote the change, so it had no effect.
    #[error("another leader replaced the change before it was committed")]
    NotApplied,
    #[error("the change may or may not take effect: look at the members")]
    OutcomeUnknown,
    #[error("the node is closed")]
    Closed,
}

/// A log index and a hash that must be the same on every member at that index.
pub type HashPoint = (u64, [u8; 32]);

/// The hashes that a member reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberDigests {
    pub node: NodeId,
    /// The last 16 hash chain values, taken at multiples of 1,024 and at markers, oldest first.
    pub chains: Vec<HashPoint>,
    /// The digest of all rows at the newest marker that the member has processed.
    pub digest: Option<HashPoint>,
}

/// An error from a leadership transfer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TransferError {
    #[error("this node does not lead")]
    NotLeader { leader: Option<NodeId> },
    #[error("no other member is near enough to take over")]
    NoTarget,
    #[error("the target is not a voting member other than the leader")]
    BadTarget,
    #[error("another transfer is under way")]
    Busy,
    #[error("the target did not take over in time")]
    TimedOut,
    /// A node other than the requested one became leader.
    #[error("another member took over")]
    Elsewhere { leader: NodeId },
    #[error("the node is closed")]
    Closed,
}
