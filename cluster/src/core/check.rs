//! Validates inbound raft messages before raft-rs sees them, because invalid input makes it panic. A message
//! that a correct peer would never send is dropped. One that proves local data loss quarantines the node.

use super::event::Quarantine;
use crate::{api::NodeId, settings::FRAME_RECEIVE_MAX};
use okno_storage::commit::COMMIT_BYTES_MAX;
use raft::eraftpb::{EntryType, Message, MessageType};

/// The maximum size of a read or vote context.
const CONTEXT_BYTES_MAX: usize = 64;

#[derive(Debug, PartialEq, Eq)]
pub enum CheckResult {
    Step,
    Drop(&'static str),
    Quarantine(Quarantine),
}

/// The state of this node that validation needs.
#[derive(Debug, Clone, Copy)]
pub struct LocalState {
    pub own: NodeId,
    pub term: u64,
    pub last_index: u64,
    pub leads: bool,
    /// True if the sender is a member, or has completed a handshake and is not removed. The latter covers new
    /// members that this node does not know yet.
    pub admitted: bool,
    /// True if apply lags so far that no more entries are accepted.
    pub backlog: bool,
}

pub fn check(from: NodeId, m: &Message, local: LocalState) -> CheckResult {
    use CheckResult::{Drop, Step};
    if m.from != from || m.to != local.own || from == local.own {
        return Drop("sender or receiver is not the link's");
    }
    if !local.admitted {
        return Drop("sender is not a member");
    }
    let Some(kind) = MessageType::from_i32(m.msg_type) else {
        return Drop("unknown kind");
    };
    if m.request_snapshot != 0 || m.snapshot.as_ref().is_some_and(|s| !s.is_empty()) {
        return Drop("snapshots do not travel in messages");
    }
    if kind != MessageType::MsgAppend && m.entries.len() > 1 {
        return Drop("entries where none belong");
    }
    if m.context.len() > CONTEXT_BYTES_MAX {
        return Drop("context too long");
    }
    // Terms grow by at most one per tick, so such a number is invalid. Rejecting it prevents overflow.
    if m.term > u64::MAX / 2 || m.index > u64::MAX / 2 || m.commit > u64::MAX / 2 {
        return Drop("number out of range");
    }
    // raft-rs treats a message without a term as local and skips its checks. Only reads are sent without one.
    if m.term == 0 && kind != MessageType::MsgReadIndex {
        return Drop("without a term");
    }
    match kind {
        MessageType::MsgAppend => {
            if local.backlog {
                return Drop("apply is behind");
            }
            let mut size = 0usize;
            for (entry, index) in m.entries.iter().zip(m.index + 1..) {
                if entry.index != index || entry.term > m.term || entry.term < m.log_term {
                    return Drop("entries are not contiguous");
                }
                if EntryType::from_i32(entry.entry_type).is_none() {
                    return Drop("entry of an unknown type");
                }
                if entry.data.len() > 2 * COMMIT_BYTES_MAX {
                    return Drop("entry too large");
                }
                size += entry.data.len();
            }
            if size > FRAME_RECEIVE_MAX {
                return Drop("entries too large");
            }
            Step
        }
        MessageType::MsgHeartbeat => {
            // A leader never sends a commit index beyond what the follower has acknowledged. If this log is
            // shorter, it has lost synced entries, and raft-rs would panic.
            if m.term >= local.term && m.commit > local.last_index {
                return CheckResult::Quarantine(Quarantine {
                    reason: format!(
                        "the leader (node {from}) knows entry {} to be on this node's disk, but its log ends at {}",
                        m.commit, local.last_index
                    ),
                    remedy: "this node's log lost synced entries: remove its data and add it as a new member"
                        .into(),
                });
            }
            Step
        }
        MessageType::MsgAppendResponse => {
            if local.leads && m.term == local.term && !m.reject && m.index > local.last_index {
                return Drop("confirms entries that were never sent");
            }
            Step
        }
        MessageType::MsgReadIndex | MessageType::MsgReadIndexResp => {
            if m.entries.len() != 1
                || m.entries[0].data.is_empty()
                || m.entries[0].data.len() > CONTEXT_BYTES_MAX
            {
                return Drop("read without a context");
            }
            Step
        }
        MessageType::MsgRequestVote
        | MessageType::MsgRequestVoteResponse
        | MessageType::MsgRequestPreVote
        | MessageType::MsgRequestPreVoteResponse
        | MessageType::MsgHeartbeatResponse
        | MessageType::MsgTimeoutNow => Step,
        // Proposals are never forwarded, transfers are requested on the leader, and snapshots are sent as
        // files. The other kinds are local.
        MessageType::MsgPropose
        | MessageType::MsgTransferLeader
        | MessageType::MsgSnapshot
        | MessageType::MsgHup
        | MessageType::MsgBeat
        | MessageType::MsgUnreachable
        | MessageType::MsgSnapStatus
        | MessageType::MsgCheckQuorum => Drop("kind does not travel"),
    }
}
