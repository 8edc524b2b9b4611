//! The state that members gossip about themselves: clocks, progress and hashes. It is under one lock, taken a
//! few times a second per member and briefly for each timestamp.

use crate::{
    api::NodeId,
    core::{
        agreement::{Agreement, Finding},
        clock::{ClockCheck, ClockGuard},
        health::Probe,
        latency::{Latency, LatencyReport},
        silence::Silence,
        transfer::{Fitness, Standing},
    },
    limits::Limits,
    status::{HashPoint, MemberAlarm, MemberAlarms, MemberDigests},
    transport::Gossip,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The number of hash chain points in one gossip message. At full load they cover about 1.3 s.
const GOSSIP_POINTS: usize = 16;

fn fitness(alarms: &[MemberAlarm]) -> Fitness {
    Fitness::of(alarms.iter().map(|alarm| alarm.kind.as_str()))
}

pub struct Peers {
    own: NodeId,
    pub probe: Probe,
    pub latency: Latency,
    pub silence: Silence,
    clocks: ClockGuard,
    chains: Agreement,
    digests: Agreement,
    newest_digest: BTreeMap<NodeId, HashPoint>,
    /// Each member's reported applied index, with the local monotonic time of the report.
    applied: BTreeMap<NodeId, (u64, u64)>,
    quarantined: BTreeSet<NodeId>,
    /// The members, whose reports count. If `None`, every node counts.
    members: Option<BTreeSet<NodeId>>,
    /// Each member's alarms, with the local monotonic time of the report.
    alarms: BTreeMap<NodeId, (u64, Arc<[MemberAlarm]>)>,
}

/// A hash mismatch, with the name of the hash series in which it was found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Disagreement {
    pub what: &'static str,
    pub finding: Finding,
}

impl Peers {
    pub fn new(own: NodeId, voters: usize, limits: &Limits) -> Self {
        Self {
            own,
            probe: Probe::new(limits),
            latency: Latency::new(own, *limits),
            silence: Silence::new(*limits),
            clocks: ClockGuard::new(voters),
            chains: Agreement::new(own, voters),
            digests: Agreement::new(own, voters),
            newest_digest: BTreeMap::new(),
            applied: BTreeMap::new(),
            quarantined: BTreeSet::new(),
            members: None,
            alarms: BTreeMap::new(),
        }
    }

    /// Updates the voters and drops the reports of former members.
    pub fn set_members(&mut self, voters: &BTreeSet<NodeId>, all: &BTreeSet<NodeId>) {
        self.clocks.set_voters(voters.clone());
        self.latency.voters.clone_from(voters);
        self.chains.set_voters(voters.clone());
        self.digests.set_voters(voters.clone());
        self.applied.retain(|node, _| all.contains(node));
        self.alarms.retain(|node, _| all.contains(node));
        self.quarantined.retain(|node| all.contains(node));
        self.members = Some(all.clone());
    }

    /// Returns the members heard from within `within_ms` that are not quarantined.
    pub fn reachable(&self, now_ms: u64, within_ms: u64) -> BTreeSet<NodeId> {
        let fresh = self.fresh(now_ms, within_ms).map(|(node, _)| node);
        fresh.filter(|node| !self.quarantined.contains(node)).collect()
    }

    /// Returns the applied indexes of the members heard from within `within_ms`.
    pub fn positions(&self, now_ms: u64, within_ms: u64) -> Vec<u64> {
        self.fresh(now_ms, within_ms).map(|(_, applied)| applied).collect()
    }

    /// Returns true if another member has not reported since this node started.
    pub fn has_unheard(&self) -> bool {
        self.members.iter().flatten().any(|node| *node != self.own && !self.applied.contains_key(node))
    }

    /// Yields the members heard from within `within_ms`, with their applied index. Nodes that are about to
    /// join also gossip, but are excluded.
    fn fresh(&self, now_ms: u64, within_ms: u64) -> impl Iterator<Item = (NodeId, u64)> + '_ {
        let reported = self.applied.iter().map(|(node, (applied, at))| (*node, *applied, *at));
        let members =
            reported.filter(|(node, ..)| self.members.as_ref().is_none_or(|all| all.contains(node)));
        members
            .filter(move |(.., at)| now_ms.saturating_sub(*at) <= within_ms)
            .map(|(node, applied, _)| (node, applied))
    }

    /// Records a member's gossip, received at the monotonic time `now_ms`, and returns any hash mismatches.
    pub fn on_gossip(&mut self, from: NodeId, gossip: &Gossip, now_ms: u64) -> Vec<Disagreement> {
        self.clocks.record(from, gossip.clock_ms, now_ms);
        self.latency.on_report(from, &gossip.latency, now_ms);
        self.applied.insert(from, (gossip.applied, now_ms));
        if gossip.quarantined {
            self.quarantined.insert(from);
        } else {
            self.quarantined.remove(&from);
        }
        self.alarms.insert(from, (now_ms, gossip.alarms.clone()));
        let mut found: Vec<_> = gossip.chains.iter().filter_map(|p| self.chain(from, *p)).collect();
        if let Some(point) = gossip.digest {
            found.extend(self.digest(from, point));
        }
        found
    }

    /// Returns how well each member could lead. `own` are this node's alarms.
    pub fn standings(&self, own: &[MemberAlarm]) -> BTreeMap<NodeId, Standing> {
        let of_other = |(node, (_, alarms)): (&NodeId, &(u64, Arc<[MemberAlarm]>))| {
            let fitness =
                if self.quarantined.contains(node) { Fitness::Quarantined } else { fitness(alarms) };
            let (commit_ms, is_much_faster) = self.latency.of(*node);
            (*node, Standing { fitness, commit_ms, is_much_faster })
        };
        let own = (self.own, Standing { fitness: fitness(own), ..Standing::default() });
        self.alarms.iter().map(of_other).chain([own]).collect()
    }

    /// Returns the report for this node's next gossip.
    pub fn latency_report(&mut self, alarms: &[MemberAlarm], now_ms: u64) -> LatencyReport {
        // A node that would hand leadership on at once does not offer to lead.
        let is_fit = fitness(alarms) == Fitness::Sound;
        self.latency.report(is_fit && self.probe.check(now_ms).is_ok(), now_ms)
    }

    /// Returns true if this node's clock deviates by more than a slow link explains.
    pub fn clock_deviates(&self, check: ClockCheck) -> bool {
        let delay_ms = i64::try_from(self.latency.delay_max_ms()).unwrap_or(i64::MAX);
        ClockCheck { ahead_ms: check.ahead_ms - check.ahead_ms.clamp(0, delay_ms), ..check }.alarm()
    }

    pub fn chain(&mut self, node: NodeId, point: HashPoint) -> Option<Disagreement> {
        self.chains.record(node, point).map(|finding| Disagreement { what: "hash chain", finding })
    }

    pub fn digest(&mut self, node: NodeId, point: HashPoint) -> Option<Disagreement> {
        let newest = self.newest_digest.entry(node).or_insert(point);
        if newest.0 <= point.0 {
            *newest = point;
        }
        self.digests.record(node, point).map(|finding| Disagreement { what: "row digest", finding })
    }

    pub fn own_points(&self) -> (Vec<HashPoint>, Option<HashPoint>) {
        let mut chains = self.chains.reported(self.own);
        chains.drain(..chains.len().saturating_sub(GOSSIP_POINTS));
        (chains, self.newest_digest.get(&self.own).copied())
    }

    pub fn report(&self, node: NodeId) -> MemberDigests {
        let mut chains = self.chains.reported(node);
        chains.drain(..chains.len().saturating_sub(GOSSIP_POINTS));
        MemberDigests { node, chains, digest: self.newest_digest.get(&node).copied() }
    }

    pub fn check_clocks(&self, wall_ms: i64, now_ms: u64) -> ClockCheck {
        self.clocks.check(wall_ms, now_ms)
    }

    pub fn offset(&self, node: NodeId, wall_ms: i64, now_ms: u64) -> Option<i64> {
        if node == self.own { Some(0) } else { self.clocks.offset(node, wall_ms, now_ms) }
    }

    pub fn applied(&self, node: NodeId) -> Option<u64> {
        self.applied.get(&node).map(|(applied, _)| *applied)
    }

    /// The alarms that members last reported, by node.
    pub fn alarms(&self, now_ms: u64) -> Vec<MemberAlarms> {
        let reported = self.alarms.iter();
        reported
            .map(|(node, (at_ms, alarms))| MemberAlarms {
                node: *node,
                age_ms: now_ms.saturating_sub(*at_ms),
                alarms: alarms.to_vec(),
            })
            .collect()
    }

    pub fn is_quarantined(&self, node: NodeId) -> bool {
        self.quarantined.contains(&node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_waits_ten_hours_and_200_000_commits_unless_a_purge_or_a_setting_says_otherwise() {
        use crate::core::retention::{LogPositions, truncate_through};
        let (mut peers, mut raft) =
            (Peers::new(1, 3, &Limits::default()), crate::settings::ClusterSettings::default().raft);
        peers.on_gossip(2, &Gossip { applied: 5_000, ..Default::default() }, 0);
        let cuts = [(None, false), (None, true), (Some(std::time::Duration::from_mins(10)), false)].map(
            |(set, is_purging)| {
                raft.keep_log_for = set;
                let others = &peers.positions(36_000_000, crate::limits::ms(raft.absence(is_purging)));
                truncate_through(
                    raft.retention(0, u64::MAX),
                    LogPositions {
                        first_index: 1,
                        last_index: 205_000,
                        applied: 205_000,
                        others,
                        pinned: None,
                        too_large: 0,
                    },
                )
            },
        );
        assert_eq!(cuts, [5_000, 195_000, 195_000]);
        let bytes_max = |room| raft.retention(6 << 30, room).bytes_max;
        assert_eq!(
            [u64::MAX, 1 << 30, 0].map(bytes_max),
            [4 << 30, 1 << 30, 0],
            "it yields to a filling disk"
        );
    }

    #[test]
    fn a_slow_link_is_not_a_wrong_clock() {
        let deviates = |behind_ms: i64, trip_ms: u64| {
            let mut peers = Peers::new(1, 3, &Limits::default());
            let latency = LatencyReport { echoes: [(1, 9_000 - trip_ms)].into(), ..Default::default() };
            peers.on_gossip(
                2,
                &Gossip { clock_ms: 50_000 - behind_ms, latency, ..Default::default() },
                9_000,
            );
            peers.clock_deviates(peers.check_clocks(50_000, 9_000))
        };
        assert_eq!([deviates(900, 1_800), deviates(900, 2), deviates(5_000, 1_800)], [false, true, true]);
    }
}
