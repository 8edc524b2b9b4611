//! The driver's output half. It turns raft's `Ready` into ordered effects and tracks the resulting role
//! changes.

use super::{Driver, PendingAppend};
use crate::{
    api::{NodeId, Role, RoleState},
    core::{
        event::{Effects, Install, Persist},
        log_view,
    },
};
use okno_storage::{
    log::HardState,
    mutants::{self, Mutant},
};
use raft::{
    Ready, StateRole,
    eraftpb::{Entry, EntryType, Message, MessageType},
};
use rand::{Rng, SeedableRng};

impl Driver {
    pub(super) fn handle_ready(&mut self, fx: &mut Effects) {
        let mut ready = self.node.ready();
        let snapshot = (!ready.snapshot().is_empty()).then(|| {
            let metadata = ready.snapshot().get_metadata();
            (metadata.term, metadata.index)
        });
        for state in ready.take_read_states() {
            self.read_confirmed(&state.request_ctx, state.index, fx);
        }
        let committed = ready.take_committed_entries();
        self.raise_watermark(committed.last(), fx);
        let members_change = committed.iter().any(changes_members);
        let voted = (self.node.raft.term, self.node.raft.vote) != (self.saved.term, self.saved.vote);
        let entries: Vec<_> = ready.take_entries().into_iter().map(log_view::to_log).collect();
        let mut messages = ready.take_messages();
        let mut after = ready.take_persisted_messages();
        let install = match (snapshot, self.snapshots.incoming.take()) {
            (Some((_, index)), Some(copy)) => {
                let raft = &self.node.raft;
                Some(Install { snapshot: copy, index, vote: (raft.term, raft.vote) })
            }
            (None, None) => None,
            // Raft dropped a snapshot that it had accepted.
            (None, Some(copy)) => {
                fx.discard.push(copy);
                None
            }
            (Some(_), None) => unreachable!("a snapshot is stepped with its copy, and by nobody else"),
        };
        if entries.is_empty() && !voted && install.is_none() && !members_change {
            // At most the commit index changed. Apply's batch stores that, so there is nothing to write.
            fx.messages.append(&mut messages);
            fx.messages.append(&mut after);
            self.advance(ready, fx);
            return;
        }
        if mutants::is(Mutant::SendBeforePersist) {
            fx.messages.append(&mut messages);
            fx.messages.append(&mut after);
        } else if voted || members_change {
            messages.append(&mut after);
            after = messages;
        } else {
            fx.messages.append(&mut messages);
        }
        let last = entries.last().map(|e| (e.term, e.index)).or(snapshot);
        // Installing a snapshot writes its own watermark and leaves no tail to truncate.
        let lower =
            entries.first().filter(|_| install.is_none()).and_then(|e| self.lowered_watermark(e.index));
        if let Some(mark) = lower {
            self.synced_recorded = mark;
            self.synced = self.synced.min(mark);
        }
        self.sequence += 1;
        let sequence = self.sequence;
        let installs = install.map(|i| i.index);
        self.waiting = Some(PendingAppend { ready: Some(ready), sequence, after, last, installs });
        let hard_state = self.unsaved();
        fx.persist = Some(Persist { sequence, install, lower, hard_state, voted, entries });
    }

    /// Returns raft's hard state if it differs from the saved one, and from then on treats it as saved.
    fn unsaved(&mut self) -> Option<HardState> {
        let raft = self.node.raft.hard_state();
        let now = HardState { term: raft.term, vote: raft.vote, commit: raft.commit };
        (std::mem::replace(&mut self.saved, now) != now).then_some(now)
    }

    /// Returns the (term, index) that `identity` must record as the last synced entry before the log is
    /// truncated from index `first` on, or `None` if its value need not change. A higher value would make the
    /// shorter log look like data loss after a crash.
    fn lowered_watermark(&self, first: u64) -> Option<(u64, u64)> {
        if first > self.log.last_index() {
            return None;
        }
        let before = first.saturating_sub(1);
        // Treat an unreadable term as 0. Such a watermark rejects no log, and the append will hit the error
        // anyway.
        let term = self.log.term(before).ok().flatten().unwrap_or(0);
        let mark = (term, before);
        (mark < self.synced_recorded).then_some(mark)
    }

    pub(super) fn persisted(&mut self, sequence: u64, fx: &mut Effects) {
        let Some(mut waiting) = self.waiting.take_if(|w| w.sequence == sequence) else {
            debug_assert!(self.closed, "an append is confirmed once");
            return;
        };
        if let Some(last) = waiting.last {
            self.synced = last;
        }
        if self.closed {
            return;
        }
        fx.messages.append(&mut waiting.after);
        let Some(index) = waiting.installs else {
            if let Some(ready) = waiting.ready {
                self.advance(ready, fx);
            }
            return self.after_raft(fx);
        };
        // The snapshot has replaced log and state. Its index counts as applied, so apply skips the earlier
        // entries.
        self.synced_recorded = self.synced;
        self.watermark = self.watermark.max(index);
        fx.watermark = Some(self.watermark);
        self.founded = true;
        self.installed(index);
        if let Some(ready) = waiting.ready {
            self.advance(ready, fx);
        }
        self.applied = self.applied.max(index);
        self.node.advance_apply_to(self.applied);
        self.settle_change(fx);
        self.after_raft(fx);
    }

    fn advance(&mut self, ready: Ready, fx: &mut Effects) {
        let mut light = self.node.advance_append(ready);
        let mut messages = light.take_messages();
        let committed = light.take_committed_entries();
        self.raise_watermark(committed.last(), fx);
        if !committed.iter().any(changes_members) {
            return fx.messages.append(&mut messages);
        }
        self.sequence += 1;
        let sequence = self.sequence;
        self.waiting =
            Some(PendingAppend { ready: None, sequence, after: messages, last: None, installs: None });
        let hard_state = self.unsaved();
        fx.persist = Some(Persist {
            sequence,
            install: None,
            lower: None,
            hard_state,
            voted: false,
            entries: Vec::new(),
        });
    }

    fn raise_watermark(&mut self, last: Option<&Entry>, fx: &mut Effects) {
        if let Some(entry) = last {
            debug_assert!(entry.index > self.watermark, "the watermark only rises");
            self.watermark = entry.index;
            fx.watermark = Some(entry.index);
        }
    }

    /// Must follow every call that can change raft's state. It overrides raft's own random election timeout,
    /// and detects a leadership change before anything else is processed.
    pub(in crate::core) fn after_raft(&mut self, fx: &mut Effects) {
        if self.closed {
            return;
        }
        self.set_election_timeout();
        let raft = &self.node.raft;
        let leads = raft.state == StateRole::Leader;
        if let Some((term, _)) = self.leading
            && (!leads || raft.term != term)
        {
            self.leading = None;
            fx.lost = Some(raft.raft_log.committed);
            self.lose_leadership(fx);
        }
        if leads && self.leading.is_none() {
            let raft = &self.node.raft;
            self.leading = Some((raft.term, raft.raft_log.last_index()));
            self.led_since_ms = self.now_ms;
            self.proposals.begin_term();
        }
    }

    fn lose_leadership(&mut self, fx: &mut Effects) {
        self.drop_queued(fx);
        self.fail_shard_reads(fx);
        self.reads.restart();
    }

    pub(super) fn observe(&mut self, fx: &mut Effects) {
        let role = self.current_role();
        if role.term != self.role.term {
            // Raft ignores the answers of an earlier term.
            self.reads.restart();
        }
        if role != self.role {
            self.role = role;
            fx.role = Some(role);
        }
        self.observe_transfer(fx);
        // Wait until all entries of earlier terms are applied, because the founding commit may be among them.
        if let Some((term, first)) = self.leading
            && !self.founded
            && self.applied >= first
            && self.found_requested < term
        {
            self.found_requested = term;
            fx.found = Some(term);
        }
    }

    pub(super) fn current_role(&self) -> RoleState {
        let raft = &self.node.raft;
        let role = match raft.state {
            StateRole::Leader => Role::Leader {
                ready: self.founded
                    && (self.leading.is_some_and(|(_, first)| self.applied >= first)
                        || mutants::is(Mutant::ActivateEarly)),
            },
            StateRole::Follower => Role::Follower { leader: self.leader() },
            StateRole::Candidate | StateRole::PreCandidate => Role::Candidate,
        };
        RoleState { term: raft.term, role }
    }

    /// Returns the known leader, which may be this node.
    pub fn leader(&self) -> Option<NodeId> {
        Some(self.node.raft.leader_id).filter(|id| *id != 0)
    }

    pub(super) fn set_election_timeout(&mut self) {
        let raft = &mut self.node.raft;
        let (term, ticks) = self.election;
        let ticks = if term == raft.term && ticks > 0 {
            ticks
        } else {
            election_timeout(self.timing.seed, self.id, raft.term, self.timing.election_ticks)
        };
        self.election = (raft.term, ticks);
        if raft.randomized_election_timeout() != ticks {
            raft.set_randomized_election_timeout(ticks);
        }
    }
}

/// Returns true for a configuration entry. Its commitment must be persisted before any peer learns of it: a
/// removed node closes itself on that news, and after a crash this node might need its vote to learn it
/// again.
fn changes_members(committed: &Entry) -> bool {
    committed.get_entry_type() != EntryType::EntryNormal
}

/// Returns the election timeout in ticks, in `[min, max)`. It is a deterministic function of (seed, node,
/// term), and differs between nodes with high probability.
pub fn election_timeout(seed: u64, node: NodeId, term: u64, (min, max): (usize, usize)) -> usize {
    let mut key = [0u8; 32];
    key[..8].copy_from_slice(&seed.to_le_bytes());
    key[8..16].copy_from_slice(&node.to_le_bytes());
    key[16..24].copy_from_slice(&term.to_le_bytes());
    rand_chacha::ChaCha8Rng::from_seed(key).gen_range(min..max)
}

/// Removes empty appends (commit index updates) and acknowledgements that a later message to the same node
/// supersedes. Raft tolerates lost messages, and these kinds make up two thirds of a busy leader's traffic.
pub(super) fn drop_superseded(messages: &mut Vec<Message>) {
    if messages.len() < 2 {
        return;
    }
    let superseded = |m: &Message, later: &[Message]| match m.get_msg_type() {
        MessageType::MsgAppend if m.entries.is_empty() => later.iter().any(|l| {
            l.to == m.to
                && l.term == m.term
                && l.get_msg_type() == MessageType::MsgAppend
                && l.commit >= m.commit
                && l.index >= m.index
        }),
        MessageType::MsgAppendResponse if !m.reject => later.iter().any(|l| {
            l.to == m.to
                && l.term == m.term
                && l.get_msg_type() == MessageType::MsgAppendResponse
                && !l.reject
                && l.index >= m.index
                && l.commit >= m.commit
        }),
        _ => false,
    };
    // Go backwards, so that each message is compared with the later ones that were retained.
    let mut kept: Vec<Message> = Vec::with_capacity(messages.len());
    while let Some(m) = messages.pop() {
        // Check only the next few, because a superseding message follows closely.
        if !superseded(&m, &kept[kept.len().saturating_sub(8)..]) {
            kept.push(m);
        }
    }
    kept.reverse();
    *messages = kept;
}
