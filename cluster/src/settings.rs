//! Timings and bounds of the cluster part. Every bound is named here with its reason (every queue has a bound).

use crate::core::{moved::Moved, retention::Retention};
use okno_settings::{Bytes, Wrong, at_least, at_most, section};
use std::time::Duration;

/// Highest replicated feature level this release knows (frozen formats); what this process knows is [`level::known`].
pub use okno_storage::level::{self, FEATURE_LEVEL};
/// Entries a member may lack and still count as one that has caught up: a moment's work.
pub const CAUGHT_UP: u64 = 1_000;
/// Version of the protocol between nodes; peers of another version are refused at the handshake.
pub const PROTOCOL: u32 = 1;

/// Proposals whose outcome is open. 16,384 commits are about a second of work at the aimed rate; their outcome
/// slots are what lets raft and apply deliver without ever blocking (raft and apply never wait).
pub const IN_FLIGHT_MAX: usize = 16_384;
/// Bytes of those proposals: they stand in memory until applied.
pub const IN_FLIGHT_BYTES_MAX: usize = 64 << 20;
/// Reads and waits for an index that are open; one slot is some 100 bytes.
pub const READS_MAX: usize = 65_536;
/// ReadIndex rounds under way: one travels, one is about to; more would only add heartbeats.
pub const READ_ROUNDS_MAX: usize = 2;
/// Committed entries not yet applied beyond which the leader admits nothing and a follower drops MsgAppend:
/// twice what may be in flight, so that a healthy leader never meets it.
pub const BACKLOG_MAX: u64 = 2 * IN_FLIGHT_MAX as u64;
/// Bytes of entries in one MsgAppend, and in one batch of proposals. Far below [`FRAME_BYTES_MAX`], because raft sends at
/// least one entry whatever this limit says.
pub const APPEND_BYTES_MAX: u64 = 1 << 20;
/// MsgAppends under way to one follower. At the largest size they are 24 MiB, which fits the peer's queue: raft reads and
/// sends them all in one turn when a follower lags. Load does not need more, because entries that wait for a slot leave
/// together in one larger message.
pub const APPENDS_IN_FLIGHT_MAX: usize = 24;
/// Bytes of entries that one MsgPropose may hold: a batch is one append and one fsync on every node.
pub const BATCH_BYTES_MAX: usize = 4 << 20;
/// What no commit waits for stays this long in a peer's queue, to leave with what comes next: news of the commit index, and entries for
/// a member that the quorum can do without. Each frame costs both sides a wake-up, each append a sync.
pub const LINGER: Duration = Duration::from_millis(3);
/// Apply rests this long after a slice while nobody waits for it, as on a follower: one large batch costs far less than many small.
pub const APPLY_REST: Duration = Duration::from_millis(5);
/// A copy of the database is kept this long after its last use, for the next member that needs it. After a copy that could
/// not be taken, the next attempt waits as long.
pub const COPY_KEPT_MS: u64 = 30_000;
/// Transfers of one copy in a row that may fail, as when a line breaks, before another copy is taken.
pub const COPY_FAILURES_MAX: u32 = 3;
/// Messages waiting for the raft thread; raft sends again what is dropped.
pub const INBOX_MESSAGES_MAX: usize = 16_384;
/// Entries in one apply batch: bounds the batch's memory and how long outcomes wait for it.
pub const SLICE_ENTRIES_MAX: u64 = 1_024;
/// Bytes of entries in one apply batch.
pub const SLICE_BYTES_MAX: usize = 2 << 20;
/// Distance of the indexes at which members compare their hash chains (one hash chain).
pub const CHAIN_EVERY: u64 = 1_024;
/// Messages waiting for one peer; raft sends again what is dropped.
pub const PEER_QUEUE_MESSAGES_MAX: usize = 4_096;
/// Bytes of entries waiting for one peer.
pub const PEER_QUEUE_BYTES_MAX: usize = 32 << 20;
/// Nodes that are no founders and were admitted by their certificate: as many as there can be members, and as many again
/// that were set up and not yet added.
pub const ADMITTED_MAX: usize = 62;
/// Alarms one member tells the others: kinds are few and fixed, so more are a fault of the sender.
pub const ALARMS_MAX: usize = 64;
/// Bytes of each text of an alarm that is told to other members: a sentence or two.
pub const ALARM_TEXT_BYTES_MAX: usize = 1_024;
/// Forwarded calls waiting for their answer, per peer and direction.
pub const FORWARDS_MAX: usize = 16_384;
/// A forwarded call's body: twice the largest client message.
pub const FORWARD_BYTES_MAX: usize = 2 << 20;
/// Bytes put into one frame; one message more may follow.
pub const FRAME_BYTES_MAX: usize = 4 << 20;
/// What a receiver takes: a full frame plus the largest single message.
pub const FRAME_RECEIVE_MAX: usize = 16 << 20;

section! {
    /// Timings of consensus, and how much of the log is kept.
    pub struct RaftSection {
        /// One tick of raft's logical clock.
        tick: Duration = Duration::from_millis(50), at_most(Duration::from_secs(1));
        /// A leader's heartbeat, rounded up to ticks; at least one tick.
        heartbeat: Duration = Duration::from_millis(100);
        /// Election timeouts are drawn from here, rounded to ticks; at least three heartbeats.
        election_min: Duration = Duration::from_millis(500);
        /// Election timeouts are drawn up to here; at least two ticks more than `election_min`.
        election_max: Duration = Duration::from_millis(1_000);
        /// The log is kept for a member that was heard within this; who is away longer is sent a copy of the database.
        keep_log_for: Duration = Duration::from_secs(600);
        /// Log kept for members that lag, about.
        keep_log_bytes: Bytes = Bytes(4 << 30);
        /// Log kept in any case.
        keep_log_entries: u64 ["entries"] = 10_000, at_least(1);
        /// How fast a copy is sent to another member.
        snapshot_bytes_per_second: Bytes ["size, a second"] = Bytes(64 << 20),
            at_least(Bytes(64 << 10)).or(Bytes(0), "as fast as the network takes them");
    }
    check = in_proportion;
}

fn in_proportion(raft: &RaftSection) -> Result<(), Wrong> {
    if raft.tick.is_zero() {
        return Err(Wrong::new("tick", "expected more than 0s"));
    }
    if raft.heartbeat < raft.tick {
        return Err(Wrong::new("heartbeat", "expected at least raft.tick"));
    }
    if raft.election_min < raft.heartbeat * 3 {
        return Err(Wrong::new("election_min", "expected at least three heartbeats"));
    }
    if raft.election_max < raft.election_min + raft.tick * 2 {
        return Err(Wrong::new("election_max", "expected at least two ticks more than raft.election_min"));
    }
    Ok(())
}

impl RaftSection {
    /// How much of the log is kept.
    pub fn retention(&self) -> Retention {
        Retention { tail: self.keep_log_entries, bytes_max: self.keep_log_bytes.0 }
    }

    /// A duration in ticks, rounded up, at least one.
    pub fn ticks(&self, span: Duration) -> usize {
        let tick = self.tick.as_micros().max(1);
        usize::try_from(span.as_micros().div_ceil(tick)).unwrap_or(usize::MAX).max(1)
    }
}

/// Everything about a node's cluster part that may differ.
#[derive(Debug, Clone)]
pub struct ClusterSettings {
    pub raft: RaftSection,
    /// Makes the election timeouts differ between clusters; the same seed gives the same timeouts.
    pub seed: u64,
    /// Cluster name a peer's certificate must carry; `None` checks the node id alone.
    pub certificate_cluster: Option<String>,
    /// Proposals are parked at most this long while leadership is handed over.
    pub transfer_park: Duration,
    /// A ReadIndex round that is not confirmed by then is asked again, under a new context: raft may have dropped it.
    pub read_round: Duration,
    /// A shard's question whether this node still leads is answered "timed out" after this.
    pub read_timeout: Duration,
    /// The watchdog gives up on a disk that has not returned by then.
    pub disk_hung: Duration,
    /// A disk slower than this for one append hands leadership over.
    pub disk_slow: Duration,
    /// New addresses of members that this node was told while it was stopped.
    pub moved: Moved,
}

impl Default for ClusterSettings {
    fn default() -> Self {
        Self {
            raft: RaftSection::default(),
            seed: 0,
            certificate_cluster: None,
            transfer_park: Duration::from_secs(2),
            read_round: Duration::from_millis(250),
            read_timeout: Duration::from_secs(2),
            disk_hung: Duration::from_secs(10),
            disk_slow: Duration::from_secs(1),
            moved: Moved::default(),
        }
    }
}
