//! The time limits of waits for other members. All are multiples of one unit, which follows the election timeout. A
//! network and disks that can keep a leader therefore also meet these limits.

use crate::settings::RaftSection;
use std::time::Duration;

/// The unit at the default election timeout. Faster elections do not shorten the limits.
const UNIT_MIN: Duration = Duration::from_millis(500);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The bounds of the election timeout.
    pub election_min: Duration,
    pub election_max: Duration,
    /// The shortest silence after which a follower suspects its leader, or `None` if only the election timeout applies.
    pub silence: Option<Duration>,
    /// The time for which the candidates of an early election are ranked. A starting node listens as long for a leader.
    pub ranking: Duration,
    /// An unconfirmed ReadIndex is repeated after this time, since raft may have dropped it. A late answer still counts.
    pub read_round: Duration,
    /// A member whose sync and round trip take longer cannot be relied on in an election.
    pub vote: Duration,
    /// An append that takes longer makes a leader hand over at once.
    pub disk_slow: Duration,
    /// A link ends once its data has been unacknowledged for this long, so that a new one can replace it.
    pub unacknowledged: Duration,
    /// One exchange with other members: a confirmation of leadership, a report, or a leadership transfer.
    pub exchange: Duration,
    /// A call waits this long for a leader. It covers an election with one lost round.
    pub leader_wait: Duration,
    /// A command or read of the node's own.
    pub command: Duration,
    /// Each step of connecting to a peer, and the silence after which a link is closed.
    pub link: Duration,
    /// A change of members, or a command after a restore.
    pub change: Duration,
    /// The silence after which either side aborts the transfer of a snapshot.
    pub snapshot: Duration,
}

impl Limits {
    pub fn of(raft: &RaftSection) -> Self {
        let unit = raft.election_min.max(raft.election_max / 2).max(UNIT_MIN);
        let silence = raft.silence_min.unwrap_or(unit * 2 / 5);
        Self {
            election_min: raft.election_min,
            election_max: raft.election_max,
            silence: (!silence.is_zero() && silence < raft.election_min).then_some(silence),
            ranking: unit * 2 / 5,
            read_round: unit / 2,
            vote: unit,
            disk_slow: unit * 2,
            unacknowledged: unit * 2,
            exchange: unit * 4,
            leader_wait: unit * 8,
            command: unit * 10,
            link: unit * 10,
            change: unit * 20,
            snapshot: unit * 30,
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self::of(&RaftSection::default())
    }
}

/// Converts a limit to the milliseconds of the pure state machines.
pub fn ms(limit: Duration) -> u64 {
    u64::try_from(limit.as_millis()).unwrap_or(u64::MAX)
}
