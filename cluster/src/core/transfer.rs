//! Leadership transfer. It reports success only when the target has been observed to lead.
//!
//! Proposals are parked during a transfer. If it exceeds the configured time, they are refused as
//! `Transferring`.

use super::{driver::Driver, event::Effects};
use crate::{api::NodeId, limits::ms, status::TransferError};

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

    pub(super) fn begin_transfer(&mut self, ticket: u64, to: Option<NodeId>, fx: &mut Effects) {
        match self.transfer_target(to) {
            Ok(to) => {
                let deadline_ms = self.now_ms + ms(self.limits().exchange);
                self.transfer = Some(Transfer { ticket, to, deadline_ms });
                // Append queued proposals first, so that they are not parked needlessly.
                self.flush(fx);
                self.node.transfer_leader(to);
            }
            Err(why) => fx.transfers.push((ticket, Err(why))),
        }
    }

    fn transfer_target(&self, to: Option<NodeId>) -> Result<NodeId, TransferError> {
        if self.leading.is_none() {
            return Err(TransferError::NotLeader { leader: self.leader() });
        }
        if self.transfer.is_some() {
            return Err(TransferError::Busy);
        }
        if let Some(to) = to {
            let voter = to != self.id && self.table.voters().any(|id| id == to);
            return if voter { Ok(to) } else { Err(TransferError::BadTarget) };
        }
        // Choose the most up-to-date of the recently active voters, and the lowest id on a tie. Raft resets
        // its activity flags on every election timeout, so fall back to voters heard from by gossip.
        let progress = self.node.raft.prs();
        self.table
            .voters()
            .filter(|id| *id != self.id)
            .filter_map(|id| progress.get(id).map(|p| (p.recent_active, p.matched, id)))
            .filter(|(active, _, id)| *active || self.peer_info.reachable.contains(id))
            .max_by_key(|(active, matched, id)| (*active, *matched, std::cmp::Reverse(*id)))
            .map(|(.., id)| id)
            .ok_or(TransferError::NoTarget)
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
        fx.transfers.push((transfer.ticket, Err(TransferError::TimedOut)));
    }
}
