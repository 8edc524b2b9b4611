//! Leadership transfer. It reports success only when the target has been observed to lead.
//!
//! Proposals are parked during a transfer. If it exceeds the configured time, they are refused as
//! `Transferring`.
//!
//! Only [`Driver::transfer_target`] chooses a successor. Its callers give a [`Reason`].

use super::{driver::Driver, event::Effects};
use crate::{api::NodeId, limits::ms, status::TransferError};
use raft::ProgressState;
use std::cmp::Reverse;

/// How long a member is passed over after a transfer to it has failed.
const FAILED_FOR_MS: u64 = 60_000;
/// The number of entries that a successor may lack. It must get them within one election timeout.
const LAG_MAX: u64 = 1_000;

/// Why leadership should move.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// An operator has named the successor.
    Named(NodeId),
    /// This node stops or must not lead, so any successor will do.
    Leaving,
    /// This node is at least so unfit, and yields to a fitter one.
    Unfit(Fitness),
    /// This node yields to one that is much faster and no less fit.
    Slower,
}

impl From<Option<NodeId>> for Reason {
    fn from(to: Option<NodeId>) -> Self {
        to.map_or(Self::Leaving, Self::Named)
    }
}

/// How well a member could lead, from best to worst.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fitness {
    #[default]
    Sound,
    OnBattery,
    Slow,
    /// It refuses new work.
    Full,
    /// It refuses all writes, or is about to shut down.
    Stopped,
    Quarantined,
}

impl Fitness {
    /// Returns the fitness of a member that has these kinds of alarm.
    pub fn of<'a>(alarms: impl IntoIterator<Item = &'a str>) -> Self {
        let of_one = |kind| match kind {
            "ON_BATTERY" => Self::OnBattery,
            "DISK_SLOW" => Self::Slow,
            "DISK_FULL" => Self::Full,
            "DISK_STOPPED" | "BATTERY_LOW" => Self::Stopped,
            _ => Self::Sound,
        };
        alarms.into_iter().map(of_one).max().unwrap_or_default()
    }
}

/// What a member's gossip says about it as a leader.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Standing {
    pub fitness: Fitness,
    /// Its estimate of a commit's time, if it has one.
    pub commit_ms: Option<u64>,
    /// True if this node is much slower than that.
    pub is_much_faster: bool,
}

/// A leadership transfer in progress.
#[derive(Debug)]
pub struct Transfer {
    pub(super) ticket: u64,
    to: NodeId,
    deadline_ms: u64,
}

impl Driver {
    /// Returns true during a leadership transfer, when raft accepts no proposals.
    pub(super) fn transferring(&self) -> bool {
        self.leading.is_some() && self.node.raft.lead_transferee.is_some()
    }

    pub(super) fn begin_transfer(&mut self, ticket: u64, why: Reason, fx: &mut Effects) {
        match self.transfer_target(why) {
            Ok(to) => {
                let deadline_ms = self.now_ms + ms(self.limits().exchange);
                self.transfer = Some(Transfer { ticket, to, deadline_ms });
                // Append queued proposals first, so that they are not parked needlessly.
                self.flush(fx);
                self.node.transfer_leader(to);
            }
            Err(error) => fx.transfers.push((ticket, Err(error))),
        }
    }

    pub(super) fn standing(&self, node: NodeId) -> Standing {
        self.peer_info.standings.get(&node).copied().unwrap_or_default()
    }

    /// Chooses the successor. A candidate is a connected voter that is not quarantined, has a current log, and to which no
    /// transfer has lately failed. The fittest one wins, and then the fastest.
    pub(super) fn transfer_target(&self, why: Reason) -> Result<NodeId, TransferError> {
        if self.leading.is_none() {
            return Err(TransferError::NotLeader { leader: self.leader() });
        }
        if self.transfer.is_some() {
            return Err(TransferError::Busy);
        }
        if let Reason::Named(to) = why {
            let voter = to != self.id && self.table.voters().any(|id| id == to);
            return if voter { Ok(to) } else { Err(TransferError::BadTarget) };
        }
        let (own, log) = (self.standing(self.id).fitness, &self.node.raft.raft_log);
        let rank = |id: NodeId| {
            let (progress, standing) = (self.node.raft.prs().get(id)?, self.standing(id));
            // Raft resets its activity flags on every election timeout, so gossip counts too.
            let is_connected = progress.recent_active || self.peer_info.reachable.contains(&id);
            let is_current = progress.state != ProgressState::Snapshot
                && progress.next_idx >= log.first_index()
                && progress.matched + LAG_MAX >= log.committed;
            let has_failed =
                self.failed_transfers.get(&id).is_some_and(|at| self.now_ms < at + FAILED_FOR_MS);
            let is_better = match why {
                // Even one that has failed is better than an election.
                Reason::Named(_) | Reason::Leaving => true,
                Reason::Unfit(least) => !has_failed && standing.fitness < own.max(least),
                Reason::Slower => !has_failed && standing.fitness <= own && standing.is_much_faster,
            };
            // A member that has just died still has its last figures.
            let keeps_up = progress.state == ProgressState::Replicate && progress.matched >= log.committed;
            let latency = standing.commit_ms.unwrap_or(u64::MAX);
            (is_connected && is_current && is_better && standing.fitness != Fitness::Quarantined).then_some((
                has_failed,
                standing.fitness,
                !keeps_up,
                latency,
                Reverse(progress.matched),
                id,
            ))
        };
        let best = self.table.voters().filter(|id| *id != self.id).filter_map(rank).min();
        best.map(|(.., id)| id).ok_or(TransferError::NoTarget)
    }

    pub(super) fn observe_transfer(&mut self, fx: &mut Effects) {
        let Some(transfer) = &self.transfer else { return };
        let result = match (self.leading, self.leader()) {
            // Raft aborted the transfer after an election timeout. This node still leads, and parked
            // proposals continue.
            (Some(_), _) if self.node.raft.lead_transferee.is_none() => Err(TransferError::TimedOut),
            (None, Some(leader)) if leader == transfer.to => Ok(leader),
            (None, Some(leader)) if leader != self.id => Err(TransferError::Elsewhere { leader }),
            _ => return,
        };
        if result.is_err() {
            self.failed_transfers.insert(transfer.to, self.now_ms);
        }
        fx.transfers.push((transfer.ticket, result));
        self.transfer = None;
    }

    pub(super) fn expire_transfer(&mut self, fx: &mut Effects) {
        let now = self.now_ms;
        let Some(transfer) = self.transfer.take_if(|t| now >= t.deadline_ms) else { return };
        if self.leading.is_some() {
            self.refuse_parked(fx);
            self.node.raft.abort_leader_transfer();
        }
        self.failed_transfers.insert(transfer.to, now);
        fx.transfers.push((transfer.ticket, Err(TransferError::TimedOut)));
    }
}

/// Spaces the transfers to faster members. The pause doubles while a node keeps turning out slower than its followers, because
/// leading may be what slows it.
#[derive(Debug, Default)]
pub(super) struct Yields {
    at_ms: u64,
    pause_ms: u64,
}

impl Yields {
    const PAUSE_MIN_MS: u64 = 30_000;
    const PAUSE_MAX_MS: u64 = 3_600_000;

    pub fn is_due(&self, now_ms: u64) -> bool {
        now_ms >= self.at_ms + self.pause_ms
    }

    pub fn record(&mut self, now_ms: u64) {
        let doubled_ms = if now_ms < self.at_ms + 4 * self.pause_ms { 2 * self.pause_ms } else { 0 };
        *self = Self { at_ms: now_ms, pause_ms: doubled_ms.clamp(Self::PAUSE_MIN_MS, Self::PAUSE_MAX_MS) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_is_slow_whenever_it_leads_hands_over_less_and_less_often() {
        let mut yields = Yields::default();
        let yields_at =
            |second: &u64| yields.is_due(second * 1_000).then(|| yields.record(second * 1_000)).is_some();
        let at = Vec::from_iter((0..600).chain(9_000..9_040).filter(yields_at));
        assert_eq!(at, [0, 30, 90, 210, 450, 9_000, 9_030]);
    }
}
