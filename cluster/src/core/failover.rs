//! Starts an election before the timeout, on evidence that there is no leader.
//!
//! A follower whose leader is gone forgets that leader, keeps its term and vote, and asks for pre-votes. This is safe, because
//! no read depends on a lease. A mistake costs no term, because a quorum must forget independently, and the next heartbeat
//! or a new link undoes it. A member of an earlier release does not forget, so beside it the timeouts apply.
//!
//! The followers learn of a death at the same moment, and raft-rs would grant them each other's pre-votes, so that the vote
//! splits. For a short time, each node therefore supports only the best candidate that it knows. Afterwards plain Raft
//! applies, so that a candidate which cannot win blocks nobody.

use super::{
    driver::{Driver, election_timeout},
    event::Effects,
};
use crate::{api::NodeId, limits::ms};
use okno_storage::mutants::{self, Mutant};
use raft::{
    INVALID_ID, StateRole,
    eraftpb::{Message, MessageType},
};
use std::cmp::Reverse;

/// A candidate's last term, last index and id. The greatest has the most complete log, and then the lowest id.
type Rank = (u64, u64, Reverse<NodeId>);

#[derive(Debug, Default)]
pub struct Failover {
    election: Option<EarlyElection>,
    start: Start,
}

/// The first moments of an election that began on evidence.
#[derive(Debug)]
struct EarlyElection {
    /// The term without a leader.
    term: u64,
    /// The leader that this node has forgotten. A starting node has none.
    forgotten: Option<NodeId>,
    /// The best candidate so far, which may be this node.
    best: Option<Rank>,
    ranked_until_ms: u64,
    /// When the pre-vote is repeated, in case a request came before its receiver had forgotten the leader.
    retry_at_ms: Option<u64>,
}

/// How far a starting node has come in looking for a leader.
#[derive(Debug, Default, Clone, Copy)]
enum Start {
    #[default]
    Connecting,
    /// It has heard a quorum since this time, but no leader.
    Listening(u64),
    Over,
}

impl Driver {
    /// Handles evidence that the process of `node` has ended, or has closed itself.
    pub(super) fn on_gone(&mut self, node: NodeId) {
        if self.node.raft.state == StateRole::Follower && self.leader() == Some(node) {
            self.node.raft.leader_id = INVALID_ID;
            self.begin_early_election(Some(node));
        }
    }

    /// Takes back a suspicion that a new link disproves. The leader's own link to this node can stay half open for another
    /// second, and a fault on the other follower's link in that time would cost a term.
    pub(super) fn on_connected(&mut self, node: NodeId) {
        // If this node leads, the peer may be the one that has a suspicion.
        self.node.ping();
        if mutants::is(Mutant::KeepSuspicion) {
            return;
        }
        self.end_early_election_if_decided();
        if let Some(election) = self.failover.election.take_if(|election| election.forgotten == Some(node)) {
            self.node.raft.become_follower(election.term, node);
        }
    }

    fn begin_early_election(&mut self, forgotten: Option<NodeId>) {
        let (term, ranked_ms) = (self.term(), ms(self.limits().ranking));
        let best = self.ask_for_pre_votes();
        let later_half = (ranked_ms as usize / 2, ranked_ms as usize);
        let retry_ms = election_timeout(self.seed(), self.id, term, later_half) as u64;
        let (ranked_until_ms, retry_at_ms) = (self.now_ms + ranked_ms, Some(self.now_ms + retry_ms));
        self.failover.election = Some(EarlyElection { term, forgotten, best, ranked_until_ms, retry_at_ms });
    }

    /// Starts or repeats this node's pre-vote, and returns its rank. Returns `None` if it cannot be a candidate.
    fn ask_for_pre_votes(&mut self) -> Option<Rank> {
        // Unlike raft's timer, `campaign` does not check that this node is a voter.
        if !self.is_pinned() || !self.node.raft.promotable() {
            return None;
        }
        if mutants::is(Mutant::ForceCampaign) {
            self.node.raft.campaign(raft::CAMPAIGN_TRANSFER);
        } else {
            // This never fails, but does nothing while a committed change of members is not applied.
            let _ = self.node.campaign();
        }
        let raft = &self.node.raft;
        let rank = (raft.raft_log.last_term(), raft.raft_log.last_index(), Reverse(self.id));
        (raft.state == StateRole::PreCandidate).then_some(rank)
    }

    /// Returns false for a request for a pre-vote that must be dropped, because a better candidate is known.
    pub(super) fn supports(&mut self, request: &Message) -> bool {
        if request.get_msg_type() != MessageType::MsgRequestPreVote || mutants::is(Mutant::SkipRanking) {
            return true;
        }
        let (now_ms, term) = (self.now_ms, self.term());
        self.end_early_election_if_decided();
        let Some(election) = &mut self.failover.election else { return true };
        let is_ranked = now_ms < election.ranked_until_ms || mutants::is(Mutant::RankForever);
        if !is_ranked || request.term != term + 1 {
            return true;
        }
        let rank = Some((request.log_term, request.index, Reverse(request.from)));
        let is_candidate = self.node.raft.state == StateRole::PreCandidate;
        if rank < election.best {
            if is_candidate && election.best.is_some_and(|(.., best)| best.0 == self.id) {
                // The sender has ignored this node's request if it still had a leader then.
                self.ask_for_pre_votes();
            }
            return false;
        }
        election.best = rank;
        if is_candidate {
            self.node.raft.become_follower(term, INVALID_ID);
        }
        true
    }

    fn end_early_election_if_decided(&mut self) {
        let (term, has_leader) = (self.term(), self.leader().is_some());
        self.failover.election.take_if(|election| election.term != term || has_leader);
    }

    pub(super) fn tick_failover(&mut self, fx: &mut Effects) {
        self.look_for_first_leader();
        self.end_early_election_if_decided();
        let now_ms = self.now_ms;
        if let Some(election) = &mut self.failover.election
            && election.retry_at_ms.take_if(|at| *at <= now_ms).is_some()
        {
            self.ask_for_pre_votes();
        }
        self.after_raft(fx);
    }

    /// Lets a starting node begin an election once it has heard a quorum for longer than a leader would stay silent.
    fn look_for_first_leader(&mut self) {
        if matches!(self.failover.start, Start::Over) {
            return;
        }
        let heard = self.peer_info.reachable.iter().copied().chain([self.id]).collect();
        let has_quorum =
            self.is_pinned() && self.node.raft.promotable() && self.node.raft.prs().has_quorum(&heard);
        self.failover.start = match self.failover.start {
            _ if self.leader().is_some() || self.node.raft.state != StateRole::Follower => Start::Over,
            _ if !has_quorum => Start::Connecting,
            Start::Connecting => Start::Listening(self.now_ms),
            Start::Listening(since_ms) if self.now_ms >= since_ms + ms(self.limits().ranking) => {
                self.begin_early_election(None);
                Start::Over
            }
            listening => listening,
        };
    }
}
