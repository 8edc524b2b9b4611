//! Checks the invariants of the driver between two turns.

use super::{Driver, election_timeout};
use okno_storage::validate::{Validity, require};
use raft::StateRole;

impl Driver {
    pub fn validate(&self) -> Validity {
        if self.closed {
            return require(
                self.leading.is_none() && self.queue.is_empty(),
                "a closed driver neither leads nor queues",
            );
        }
        let raft = &self.node.raft;
        require(self.applied <= self.watermark, "apply stays below the watermark")?;
        require(self.watermark <= raft.raft_log.committed, "the watermark covers only committed entries")?;
        let led = (raft.state == StateRole::Leader).then_some(raft.term);
        require(self.leading.map(|(term, _)| term) == led, "the driver leads exactly when raft does")?;
        let timeout = election_timeout(self.timing.seed, self.id, raft.term, self.timing.election_ticks);
        require(
            raft.randomized_election_timeout() == timeout,
            "the election timeout follows seed, node and term",
        )?;
        require(
            (self.saved.term, self.saved.vote) == (raft.term, raft.vote),
            "term and vote are saved, or being saved",
        )?;
        self.validate_proposals()?;
        self.validate_reads()?;
        match &self.waiting {
            Some(append) => require(append.sequence == self.sequence, "only the newest append is in flight"),
            None => self.validate_at_rest(),
        }
    }

    /// Checks what holds while no append is in flight.
    fn validate_at_rest(&self) -> Validity {
        let log = &self.node.raft.raft_log;
        require(self.queue.is_empty(), "input waits only for an append")?;
        require(!self.node.has_ready(), "raft has nothing left to hand over")?;
        require(self.synced.1 == log.last_index(), "the whole log is synced")?;
        require(self.synced_recorded <= self.synced, "`identity` names no entry beyond the synced ones")?;
        require(self.role == self.current_role(), "the reported role is raft's")
    }
}
