//! Timeouts and limits of the cluster layer. Each limit is defined here with its rationale (rule "every queue
//! has a bound").

use crate::core::{moved::AddressOverrides, retention::Retention};
use okno_settings::{Bytes, InvalidSetting, at_least, at_most, section};
use std::time::Duration;

/// The highest feature level that this release supports (rule "frozen formats"). [`level::known`] gives the
/// one in effect for this process.
pub use okno_storage::level::{self, FEATURE_LEVEL};
/// The number of entries that a member may lag and still count as caught up.
pub const CAUGHT_UP_LAG_MAX: u64 = 1_000;
/// The interval at which members gossip their clocks and hashes.
pub const GOSSIP_EVERY: Duration = Duration::from_millis(250);
/// The version of the peer protocol. The handshake rejects peers with another version.
pub const PROTOCOL: u32 = 1;

/// The maximum number of unsettled proposals, about one second of work at the target rate. Each reserves a
/// slot for its outcome, so that raft and apply can deliver it without blocking (rule "raft and apply never
/// wait").
pub const IN_FLIGHT_MAX: usize = 16_384;
/// The maximum total size of unsettled proposals, which stay in memory until they are applied.
pub const IN_FLIGHT_BYTES_MAX: usize = 64 << 20;
/// The maximum number of pending reads and waits for an index. Each takes about 100 bytes.
pub const READS_MAX: usize = 65_536;
/// The maximum number of ReadIndex rounds in flight: one in transit and one about to leave. More would only
/// add heartbeats. Overdue rounds do not count.
pub const READ_ROUNDS_MAX: usize = 2;
/// The number of committed but unapplied entries above which a leader admits no proposals and a follower
/// drops MsgAppend. It is twice the in-flight limit, so a healthy leader never reaches it.
pub const BACKLOG_MAX: u64 = 2 * IN_FLIGHT_MAX as u64;
/// The maximum bytes of entries in one MsgAppend and in one batch of proposals. It is far below
/// [`FRAME_BYTES_MAX`], because raft always sends at least one entry regardless of this limit.
pub const APPEND_BYTES_MAX: u64 = 1 << 20;
/// The maximum number of MsgAppends in flight to one follower. Raft may send them all in one turn to a
/// lagging follower, and at full size their 24 MiB fit in the peer's queue. High load needs no more, because
/// entries that wait for a slot are sent together in a larger message.
pub const APPENDS_IN_FLIGHT_MAX: usize = 24;
/// The maximum bytes of entries in one MsgPropose. Each batch costs one append and one fsync on every node.
pub const BATCH_BYTES_MAX: usize = 4 << 20;
/// How long a non-urgent message waits in a peer's queue to be batched with the next one. Commit index
/// updates, and entries for a member that the quorum does not need, are non-urgent. Batching helps because
/// each frame costs both sides a wake-up and each append costs a sync.
pub const LINGER: Duration = Duration::from_millis(3);
/// The pause after an apply slice while nobody waits for apply, as on a follower. One large batch costs far
/// less than many small ones.
pub const APPLY_PAUSE: Duration = Duration::from_millis(5);
/// How long a snapshot is retained after its last use, in case another member needs it. It is also the pause
/// after a failed attempt to take one.
pub const SNAPSHOT_RETENTION_MS: u64 = 30_000;
/// The number of consecutive failed transfers of a snapshot, for example over a broken link, after which a
/// new one is taken.
pub const SNAPSHOT_FAILURES_MAX: u32 = 3;
/// The maximum number of messages queued for the raft thread. Raft retransmits dropped ones.
pub const INBOX_MESSAGES_MAX: usize = 16_384;
/// The maximum number of entries in one apply batch. It bounds the batch's memory and the delay of its
/// outcomes.
pub const SLICE_ENTRIES_MAX: u64 = 1_024;
/// The maximum bytes of entries in one apply batch.
pub const SLICE_BYTES_MAX: usize = 2 << 20;
/// The interval, in log indexes, at which members compare their hash chains (rule "one hash chain").
pub const CHAIN_EVERY: u64 = 1_024;
/// The maximum number of messages queued for one peer. Raft retransmits dropped ones.
pub const PEER_QUEUE_MESSAGES_MAX: usize = 4_096;
/// The maximum bytes of entries queued for one peer.
pub const PEER_QUEUE_BYTES_MAX: usize = 32 << 20;
/// The maximum number of non-founding nodes admitted by certificate: the maximum member count, plus as many
/// nodes that are set up but not yet added.
pub const ADMITTED_MAX: usize = 62;
/// The maximum number of alarms that a member gossips. There are few alarm kinds, so more indicate a faulty
/// sender.
pub const ALARMS_MAX: usize = 64;
/// The maximum size of each text of a gossiped alarm, in bytes.
pub const ALARM_TEXT_BYTES_MAX: usize = 1_024;
/// The maximum number of forwarded calls awaiting a response, per peer and direction.
pub const FORWARDS_MAX: usize = 16_384;
/// The maximum size of a forwarded call: twice the largest client message.
pub const FORWARD_BYTES_MAX: usize = 2 << 20;
/// The target size of a frame. The last message added may exceed it.
pub const FRAME_BYTES_MAX: usize = 4 << 20;
/// The largest frame that a receiver accepts. It allows for a full frame plus the largest single message.
pub const FRAME_RECEIVE_MAX: usize = 16 << 20;

section! {
    /// Raft timeouts and log retention.
    pub struct RaftSection {
        /// The length of one tick of Raft's logical clock. Heartbeat and election timeouts are counted in
        /// ticks.
        tick: Duration = Duration::from_millis(50), at_most(Duration::from_secs(1));
        /// The interval between a leader's heartbeats, rounded up to whole ticks. It must be at least one
        /// tick.
        heartbeat: Duration = Duration::from_millis(100);
        /// The lower bound of the randomised election timeout, rounded to ticks. It must be at least three
        /// heartbeats. Keep a round trip plus a sync below 0.8 of it. A longer one also extends the limits of waits
        /// for other members.
        election_min: Duration = Duration::from_millis(500);
        /// The upper bound of the randomised election timeout. It must be at least two ticks more than
        /// `election_min`.
        election_max: Duration = Duration::from_millis(1_000);
        /// A follower starts an election early if it hears nothing from the leader for this long, or for four times
        /// the longest such gap of the last ten minutes if that is more. Unless it is set, it is 200 ms with the default
        /// election timeout, and grows with that. It must be at least 200 ms; `0s` leaves a frozen leader to the
        /// election timeout.
        silence_min: Option<Duration> = None;
        /// How long the log is retained for an unreachable member. A member that is away for longer catches
        /// up from a snapshot of the database. Unless it is set, it is a week, and ten minutes during a purge.
        keep_log_for: Option<Duration> = None;
        /// The approximate maximum size of the log retained for lagging members. Unless it is set, it is a tenth
        /// of the disk's free space, and at least 4 GiB. It never exceeds the free space above `disk.stop_new`.
        keep_log_bytes: Option<Bytes> = None;
        /// The number of most recent log entries that are always retained.
        keep_log_entries: u64 ["entries"] = 10_000, at_least(1);
        /// The rate limit for sending a database snapshot to another member.
        snapshot_bytes_per_second: Bytes ["size, a second"] = Bytes(64 << 20),
            at_least(Bytes(64 << 10)).or(Bytes(0), "as fast as the network takes them");
    }
    check = check_timings;
}

fn check_timings(raft: &RaftSection) -> Result<(), InvalidSetting> {
    if raft.tick.is_zero() {
        return Err(InvalidSetting::new("tick", "expected more than 0s"));
    }
    if raft.heartbeat < raft.tick {
        return Err(InvalidSetting::new("heartbeat", "expected at least raft.tick"));
    }
    if raft.election_min < raft.heartbeat * 3 {
        return Err(InvalidSetting::new("election_min", "expected at least three heartbeats"));
    }
    if raft.election_max < raft.election_min + raft.tick * 2 {
        return Err(InvalidSetting::new(
            "election_max",
            "expected at least two ticks more than raft.election_min",
        ));
    }
    if raft.silence_min.is_some_and(|silence| !silence.is_zero() && silence < Duration::from_millis(200)) {
        let expected = "expected 0s, or at least 200ms, which TCP takes to send a lost packet again";
        return Err(InvalidSetting::new("silence_min", expected));
    }
    Ok(())
}

impl RaftSection {
    /// Returns the log retention limits on a disk with this much free space, of which `room` is left until it refuses new work.
    /// The log never takes more than it leaves of that, so an absent member cannot close the others.
    pub fn retention(&self, free_bytes: u64, room: u64) -> Retention {
        Retention {
            tail: self.keep_log_entries,
            bytes_max: self.keep_log_bytes.map_or((free_bytes / 10).max(4 << 30), |bytes| bytes.0).min(room),
        }
    }

    /// Returns how long the log waits for an absent member.
    pub fn absence(&self, is_purging: bool) -> Duration {
        self.keep_log_for.unwrap_or(if is_purging {
            Duration::from_mins(10)
        } else {
            Duration::from_hours(7 * 24)
        })
    }

    /// Converts a duration to ticks, rounding up, with a minimum of one.
    pub fn ticks(&self, span: Duration) -> usize {
        let tick = self.tick.as_micros().max(1);
        usize::try_from(span.as_micros().div_ceil(tick)).unwrap_or(usize::MAX).max(1)
    }
}

/// The configuration of a node's cluster layer.
#[derive(Debug, Clone)]
pub struct ClusterSettings {
    pub raft: RaftSection,
    /// The seed for election timeouts. The same seed gives the same timeouts.
    pub seed: u64,
    /// The cluster name that a peer's certificate must carry. If `None`, only the node id is checked.
    pub certificate_cluster: Option<String>,
    /// The time after which the watchdog treats a pending disk operation as hung.
    pub disk_hung: Duration,
    /// New member addresses that were given to this node while it was stopped.
    pub moved: AddressOverrides,
    pub time_limit: Option<std::sync::Arc<dyn TimeLimit>>,
    /// True if the log is archived. It is then retained from the start, until the archiver says how far it has got.
    pub is_archived: bool,
}

/// Limits the step that replicated time may take even if all clocks agree on it.
pub trait TimeLimit: std::fmt::Debug + Send + Sync {
    /// Returns the latest timestamp that a commit may get now.
    fn latest_ms(&self) -> i64;
}

impl Default for ClusterSettings {
    fn default() -> Self {
        Self {
            raft: RaftSection::default(),
            seed: 0,
            certificate_cluster: None,
            disk_hung: Duration::from_secs(10),
            moved: AddressOverrides::default(),
            time_limit: None,
            is_archived: false,
        }
    }
}
