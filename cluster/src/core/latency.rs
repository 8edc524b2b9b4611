//! Estimates how long a commit would take with each voter as the leader, and finds out whether this node is much slower
//! than another. An estimate is the node's sync time plus its round trip to a quorum.

use crate::{
    api::NodeId,
    limits::{Limits, ms},
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The number of samples in a median.
const SAMPLES: usize = 5;
/// A node's sync time is the 90th percentile of this many syncs, so that a disk that often stalls counts as slow.
const SYNCS: usize = 50;
/// Older syncs are forgotten, because an idle node would take an hour to replace them.
const SYNC_COUNTS_FOR_MS: u64 = 60_000;
/// A node is much slower if its estimate exceeds this multiple of another's, plus the margin. The margin alone suffices
/// for a node that is too slow to vote in time.
const SLOWER_FACTOR: u64 = 3;
const SLOWER_MARGIN_MS: u64 = 150;
/// A shorter slowness is not worth a change of leader or an alarm.
const SLOWER_FOR_MS: u64 = 10_000;

/// The part of the gossip that measures latency. Times are milliseconds of monotonic clocks.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LatencyReport {
    /// The sender's clock, or 0 from a release that does not report it.
    pub sent_ms: u64,
    /// Each member's last `sent_ms`, plus the time for which the sender has held it.
    pub echoes: BTreeMap<NodeId, u64>,
    /// The sender's estimate, or `None` if it should not lead.
    pub commit_ms: Option<u64>,
}

#[derive(Debug, Default)]
struct Samples(VecDeque<u64>);

impl Samples {
    fn push(&mut self, sample: u64) {
        self.0.truncate(SAMPLES - 1);
        self.0.push_front(sample);
    }

    /// Missing samples count as 0.
    fn median(&self) -> u64 {
        let mut sorted: [u64; SAMPLES] = std::array::from_fn(|at| self.0.get(at).copied().unwrap_or(0));
        sorted.sort_unstable();
        sorted[SAMPLES / 2]
    }
}

#[derive(Debug, Default)]
struct Peer {
    heard_ms: u64,
    sent_ms: u64,
    commit_ms: Option<u64>,
    round_trips: Samples,
}

/// The evidence that this node is much slower than `faster`, which need not be the one to take over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Slowness {
    pub sync_ms: u64,
    pub round_trip_ms: u64,
    pub faster: NodeId,
    pub faster_ms: u64,
}

impl std::fmt::Display for Slowness {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { sync_ms, round_trip_ms, faster, faster_ms } = self;
        write!(
            f,
            "a sync takes {sync_ms} ms and a round trip to a quorum {round_trip_ms} ms; node {faster} needs {faster_ms} ms for both"
        )
    }
}

#[derive(Debug, Default)]
pub struct Latency {
    own: NodeId,
    limits: Limits,
    pub voters: BTreeSet<NodeId>,
    /// The recent syncs, newest first: the time of the report before each, and its duration.
    syncs: VecDeque<(u64, u64)>,
    /// The newest syncs, however old.
    last_syncs: Samples,
    reported_ms: u64,
    peers: BTreeMap<NodeId, Peer>,
    slower: Option<(u64, Slowness)>,
}

impl Latency {
    pub fn new(own: NodeId, limits: Limits) -> Self {
        Self { own, limits, ..Self::default() }
    }

    pub fn record_sync(&mut self, took_ms: u64) {
        self.last_syncs.push(took_ms);
        self.syncs.truncate(SYNCS - 1);
        self.syncs.push_front((self.reported_ms, took_ms));
    }

    /// Missing samples count as 0. A disk that is always slow may make too few syncs for the percentile, so the median of
    /// the newest ones counts too.
    fn sync_ms(&self) -> u64 {
        let mut sorted = Vec::from_iter(self.syncs.iter().map(|(_, took_ms)| *took_ms));
        sorted.sort_unstable();
        sorted.into_iter().nth_back(SYNCS / 10).unwrap_or(0).max(self.last_syncs.median())
    }

    fn is_much_slower(&self, own_ms: u64, other_ms: u64) -> bool {
        let factor = if own_ms > ms(self.limits.vote) { 1 } else { SLOWER_FACTOR };
        // Votes split again and again beyond the supported 80 % of the election timeout.
        let percent = |time_ms: u64| time_ms.saturating_mul(100) / ms(self.limits.vote);
        let splits_votes = percent(own_ms) > 83 && percent(other_ms) <= 80;
        splits_votes || own_ms.saturating_sub(SLOWER_MARGIN_MS) / factor > other_ms
    }

    /// Returns a member's estimate, and whether this node is much slower than that.
    pub fn of(&self, node: NodeId) -> (Option<u64>, bool) {
        let commit_ms = self.peers.get(&node).and_then(|peer| peer.commit_ms);
        let own_ms = self.slower.map(|(_, own)| own.sync_ms + own.round_trip_ms);
        (
            commit_ms,
            own_ms.zip(commit_ms).is_some_and(|(own_ms, other_ms)| self.is_much_slower(own_ms, other_ms)),
        )
    }

    pub fn on_report(&mut self, from: NodeId, report: &LatencyReport, now_ms: u64) {
        let peer = self.peers.entry(from).or_default();
        (peer.heard_ms, peer.sent_ms, peer.commit_ms) = (now_ms, report.sent_ms, report.commit_ms);
        match report.echoes.get(&self.own) {
            Some(echo_ms) => peer.round_trips.push(now_ms.saturating_sub(*echo_ms)),
            None => peer.round_trips.0.clear(),
        }
    }

    /// Compares the estimates, and returns this node's next report.
    pub fn report(&mut self, may_lead: bool, now_ms: u64) -> LatencyReport {
        self.reported_ms = now_ms;
        self.syncs.retain(|(at_ms, _)| now_ms <= at_ms + SYNC_COUNTS_FOR_MS);
        self.peers.retain(|_, peer| now_ms.saturating_sub(peer.heard_ms) <= ms(self.limits.exchange));
        let linked =
            self.peers.iter().filter(|(id, peer)| self.voters.contains(id) && !peer.round_trips.0.is_empty());
        let mut trips: Vec<u64> =
            linked.clone().map(|(_, peer)| peer.round_trips.median()).chain([0]).collect();
        trips.sort_unstable();
        let (sync_ms, round_trip_ms) = (self.sync_ms(), trips.get(self.voters.len() / 2).copied());
        let fastest = linked.filter_map(|(id, peer)| Some((peer.commit_ms?, *id))).min();
        self.slower = round_trip_ms.zip(fastest).and_then(|(round_trip_ms, (faster_ms, faster))| {
            let is_slower = self.is_much_slower(sync_ms + round_trip_ms, faster_ms);
            let since_ms = self.slower.map_or(now_ms, |(since_ms, _)| since_ms);
            is_slower.then_some((since_ms, Slowness { sync_ms, round_trip_ms, faster, faster_ms }))
        });
        let echo = |peer: &Peer| peer.sent_ms.saturating_add(now_ms.saturating_sub(peer.heard_ms));
        LatencyReport {
            sent_ms: now_ms,
            echoes: self.peers.iter().map(|(id, peer)| (*id, echo(peer))).collect(),
            commit_ms: round_trip_ms.filter(|_| may_lead).map(|trip_ms| sync_ms + trip_ms),
        }
    }

    pub fn slowness(&self, now_ms: u64) -> Option<Slowness> {
        self.slower.filter(|(since_ms, _)| now_ms >= since_ms + SLOWER_FOR_MS).map(|(_, slowness)| slowness)
    }

    /// Returns the longest recent round trip. A peer's clock may seem behind by that much.
    pub fn delay_max_ms(&self) -> u64 {
        self.peers.values().flat_map(|peer| &peer.round_trips.0).copied().max().unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns node 1's slowness after some seconds in which node 2 reports this estimate over a link with this round trip.
    fn after(seconds: u64, sync_ms: u64, trip_ms: u64, commit_ms: Option<u64>) -> Option<NodeId> {
        let mut latency = Latency { voters: [1, 2, 3].into(), ..Latency::new(1, Limits::default()) };
        for now_ms in (1..=seconds).map(|second| second * 1_000) {
            latency.record_sync(sync_ms);
            let report = LatencyReport { sent_ms: 7, echoes: [(1, now_ms - trip_ms)].into(), commit_ms };
            latency.on_report(2, &report, now_ms);
            latency.report(true, now_ms);
        }
        latency.slowness(seconds * 1_000).map(|slowness| slowness.faster)
    }

    #[test]
    fn a_disk_that_often_stalls_is_slow_until_that_is_a_minute_ago() {
        let slow_seconds = |stalls_every: u64| {
            let mut latency = Latency { voters: [1, 2, 3].into(), ..Latency::new(1, Limits::default()) };
            let is_slow = |second: &u64| {
                let now_ms = second * 1_000;
                for sync in (2 * second..2 * second + 2).filter(|_| *second <= 60) {
                    latency.record_sync(if sync % stalls_every == 0 { 800 } else { 2 });
                }
                let report =
                    LatencyReport { sent_ms: 7, echoes: [(1, now_ms - 1)].into(), commit_ms: Some(3) };
                latency.on_report(2, &report, now_ms);
                latency.report(true, now_ms);
                latency.slowness(now_ms).is_some()
            };
            Vec::from_iter((1..200).filter(is_slow))
        };
        assert_eq!(slow_seconds(4), Vec::from_iter(22..110));
        assert!(slow_seconds(20).is_empty());
    }

    #[test]
    fn only_a_large_and_lasting_difference_counts() {
        assert_eq!(after(15, 400, 1, Some(5)), Some(2));
        assert_eq!(after(15, 1, 300, Some(5)), Some(2));
        assert_eq!(after(9, 400, 1, Some(5)), None, "it is brief");
        assert_eq!(after(15, 90, 1, Some(1)), None, "it is small");
        assert_eq!(after(15, 100, 300, Some(300)), None, "all are slow");
        assert_eq!(after(15, 17, 451, Some(161)), Some(2), "its votes would split");
        assert_eq!(after(15, 400, 300, Some(300)), Some(2), "it would vote too late");
        assert_eq!(after(15, 400, 1, None), None, "the other node should not lead");
    }
}
