//! Detects a leader that is frozen or whose host is lost. Neither closes a socket, so the only evidence is silence.
//!
//! A leader's network threads send a *pulse* every [`PULSE_EVERY`]. Raft's heartbeats would not do, because they pause during
//! every fsync. A follower that has had pulses from its leader, and then misses them, acts as if that leader were gone
//! ([`super::failover`]). A leader of an earlier release sends none, and so is never suspected.
//!
//! Silence can also be a short pause of a sound leader, and an election would then do harm. So a follower tolerates a multiple
//! of the longest gap that it has recently seen, and suspects rarely.

use crate::{
    Limits,
    api::{NodeId, Role, RoleState},
    limits::ms,
};
use okno_storage::mutants::{self, Mutant};
use std::{collections::BTreeMap, time::Duration};

/// The interval at which every node calls [`Silence::tick`].
pub const PULSE_EVERY: Duration = Duration::from_millis(25);
/// A follower tolerates this many times the longest gap between two pulses.
const GAP_FACTOR: u64 = 4;
/// The time for which a gap is remembered, in whole minutes.
const GAP_MINUTES: usize = 10;
const MINUTE_MS: u64 = 60_000;
/// The shortest time between two suspicions of one node.
const SUSPICIONS_APART_MS: u64 = 30_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Due {
    /// This node leads in this term, and must send a pulse.
    Pulse(u64),
    /// This leader has been silent for too long.
    Suspicion(NodeId),
}

#[derive(Debug)]
pub struct Silence {
    limits: Limits,
    /// The term and the time of each node's last pulse.
    pulses: BTreeMap<NodeId, (u64, u64)>,
    /// The number of each recent minute, with its longest gap.
    gaps: [(u64, u64); GAP_MINUTES],
    ticked_ms: u64,
    /// The Raft thread's number of turns, and when it last changed.
    turns: (u64, u64),
    next_suspicion_ms: u64,
}

impl Silence {
    pub fn new(limits: Limits) -> Self {
        let gaps = [(0, 0); GAP_MINUTES];
        Self { limits, pulses: BTreeMap::new(), gaps, ticked_ms: 0, turns: (0, 0), next_suspicion_ms: 0 }
    }

    /// Records a pulse. A leader that was replaced during a short pause sends one more, which makes that pause a known gap.
    pub fn on_pulse(&mut self, from: NodeId, term: u64, now_ms: u64) {
        let Some((last_term, last_ms)) = self.pulses.insert(from, (term, now_ms)) else { return };
        let gap_ms = now_ms.saturating_sub(last_ms);
        // After a longer gap, the election timers would have replaced the leader too.
        if last_term != term || gap_ms >= ms(self.limits.election_max) || mutants::is(Mutant::ForgetGaps) {
            return;
        }
        let minute = now_ms / MINUTE_MS;
        let slot = &mut self.gaps[minute as usize % GAP_MINUTES];
        *slot = (minute, if slot.0 == minute { slot.1.max(gap_ms) } else { gap_ms });
    }

    /// Records that a node has answered a new dial. Its pulses are then missing because its own link is broken too, so it is
    /// not suspected before the next one has come.
    pub fn on_connected(&mut self, node: NodeId) {
        self.pulses.remove(&node);
    }

    /// Returns the silence after which this node suspects its leader, or `None` if it leaves that to the election timers.
    pub fn tolerated_ms(&self, now_ms: u64) -> Option<u64> {
        let recent = self.gaps.iter().filter(|(minute, _)| now_ms / MINUTE_MS < minute + GAP_MINUTES as u64);
        let longest_ms = recent.map(|(_, gap_ms)| *gap_ms).max().unwrap_or(0);
        let tolerated_ms = ms(self.limits.silence?).max(GAP_FACTOR * longest_ms);
        (tolerated_ms < ms(self.limits.election_min)).then_some(tolerated_ms)
    }

    /// Returns what this node must do now. `raft_turns` counts the turns of its Raft thread.
    pub fn tick(&mut self, role: RoleState, raft_turns: u64, now_ms: u64) -> Option<Due> {
        let is_late = now_ms > std::mem::replace(&mut self.ticked_ms, now_ms) + 2 * ms(PULSE_EVERY);
        if self.turns.0 != raft_turns {
            self.turns = (raft_turns, now_ms);
        }
        match role.role {
            Role::Leader { .. } => {
                let stuck_after = if mutants::is(Mutant::PulseFromRaft) {
                    3 * PULSE_EVERY
                } else {
                    self.limits.election_min
                };
                let is_stuck = now_ms >= self.turns.1 + ms(stuck_after);
                (self.limits.silence.is_some() && !is_stuck).then_some(Due::Pulse(role.term))
            }
            // This node was paused itself, so pulses may still wait in its socket.
            Role::Follower { .. } if is_late && !mutants::is(Mutant::SuspectWhenLate) => None,
            Role::Follower { leader: Some(leader) } => {
                let (_, heard_ms) = self.pulses.get(&leader).filter(|(term, _)| *term == role.term)?;
                if now_ms < self.next_suspicion_ms || now_ms < heard_ms + self.tolerated_ms(now_ms)? {
                    return None;
                }
                self.next_suspicion_ms = now_ms + SUSPICIONS_APART_MS;
                Some(Due::Suspicion(leader))
            }
            Role::Follower { leader: None } | Role::Candidate => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RaftSection;

    const FOLLOWER: RoleState = RoleState { term: 3, role: Role::Follower { leader: Some(2) } };

    /// Ticks from `from_ms` for a second without pulses, and returns how long it takes until a suspicion.
    fn suspects_after(silence: &mut Silence, from_ms: u64) -> Option<u64> {
        (0..1_000).step_by(25).find(|after| silence.tick(FOLLOWER, 0, from_ms + after).is_some())
    }

    #[test]
    fn only_a_leader_that_has_sent_pulses_in_its_term_is_suspected_and_at_most_every_30_seconds() {
        let mut silence = Silence::new(Limits::default());
        assert_eq!(suspects_after(&mut silence, 0), None, "a leader of an earlier release");
        silence.on_pulse(2, 1, 1_000);
        assert_eq!(suspects_after(&mut silence, 1_000), None, "it may have been rolled back since");
        let after = [2_000, 4_000, 33_000].map(|at_ms| {
            silence.on_pulse(2, 3, at_ms);
            suspects_after(&mut silence, at_ms)
        });
        assert_eq!(after, [Some(200), None, Some(200)]);
    }

    #[test]
    fn a_leader_that_has_answered_a_dial_is_not_suspected_before_its_next_pulse() {
        let mut silence = Silence::new(Limits::default());
        silence.on_pulse(2, 3, 0);
        silence.on_connected(2);
        assert_eq!(suspects_after(&mut silence, 0), None);
        silence.on_pulse(2, 3, 1_000);
        assert_eq!(suspects_after(&mut silence, 1_000), Some(200));
    }

    #[test]
    fn gaps_raise_the_threshold_for_ten_minutes() {
        let mut silence = Silence::new(Limits::default());
        let thresholds = [0, 25, 125, 325].map(|at_ms| {
            silence.on_pulse(2, 3, at_ms);
            silence.tolerated_ms(at_ms)
        });
        assert_eq!(thresholds, [Some(200), Some(200), Some(400), None]);
        assert_eq!([599_000, 600_000].map(|at_ms| silence.tolerated_ms(at_ms)), [None, Some(200)]);
    }

    #[test]
    fn the_setting_turns_it_off_and_longer_election_timers_lengthen_it() {
        let off = RaftSection { silence_min: Some(Duration::ZERO), ..RaftSection::default() };
        let leader = RoleState { term: 3, role: Role::Leader { ready: true } };
        assert_eq!(Silence::new(Limits::default()).tick(leader, 1, 0), Some(Due::Pulse(3)));
        let mut silence = Silence::new(Limits::of(&off));
        assert_eq!((silence.tick(leader, 1, 0), silence.tolerated_ms(0)), (None, None));
        let [election_min, election_max] = [5, 10].map(Duration::from_secs);
        let patient = RaftSection { election_min, election_max, ..RaftSection::default() };
        assert_eq!(Silence::new(Limits::of(&patient)).tolerated_ms(0), Some(2_000));
    }
}
