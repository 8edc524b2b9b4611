//! Batched ReadIndex. All requests that arrive while a round is in flight share the next round.
//!
//! Invariants:
//! - A request joins only a round whose context was created after it arrived. Contexts {node, boot, counter}
//!   are never reused.
//! - A shard's leadership check succeeds only on a node that has led throughout, in one term.
//! - Raft silently drops a ReadIndex if there is no leader or the leader has committed nothing in its term.
//!   Such requests wait, and an overdue round is followed by another with a new context.
//! - An answer, however late, serves its own round and all earlier ones, whose requests arrived earlier still.
//! - An overdue round stays only while it or an earlier round has a request, so deadlines bound their number.

use super::{
    driver::Driver,
    event::{Effects, ReadId, ReadRequest},
};
use crate::{
    api::{NodeId, ReadError},
    limits::ms,
    settings::READ_ROUNDS_MAX,
};
use okno_storage::{
    mutants::{self, Mutant},
    validate::{Validity, require},
};
use raft::eraftpb::{Message, MessageType};
use std::collections::VecDeque;

#[derive(Debug)]
struct Round {
    context: [u8; 24],
    sent_at_ms: u64,
    requests: Vec<ReadRequest>,
}

#[derive(Debug)]
pub struct Reads {
    node: NodeId,
    boot: u64,
    counter: u64,
    waiting: Vec<ReadRequest>,
    rounds: VecDeque<Round>,
}

impl Reads {
    pub(super) fn new(node: NodeId, boot: u64) -> Self {
        Self { node, boot, counter: 0, waiting: Vec::new(), rounds: VecDeque::new() }
    }

    fn context(&mut self) -> [u8; 24] {
        self.counter += 1;
        let mut context = [0; 24];
        context[..8].copy_from_slice(&self.node.to_be_bytes());
        context[8..16].copy_from_slice(&self.boot.to_be_bytes());
        context[16..].copy_from_slice(&self.counter.to_be_bytes());
        context
    }

    /// Requeues the requests of rounds in flight, after raft has dropped those rounds.
    pub(super) fn restart(&mut self) {
        for round in self.rounds.drain(..) {
            self.waiting.extend(round.requests);
        }
    }

    /// Removes and returns the pending requests for which `gone` returns true.
    fn take_if(&mut self, gone: impl Fn(&ReadRequest) -> bool) -> Vec<ReadRequest> {
        let mut out = Vec::new();
        let rounds = self.rounds.iter_mut().map(|r| &mut r.requests);
        for requests in rounds.chain(std::iter::once(&mut self.waiting)) {
            requests.retain(|r| {
                let gone = gone(r);
                if gone {
                    out.push(*r);
                }
                !gone
            });
        }
        out
    }
}

impl Driver {
    pub(super) fn validate_reads(&self) -> Validity {
        let Reads { waiting, rounds, .. } = &self.reads;
        require(
            rounds.iter().is_sorted_by(|a, b| a.context < b.context),
            "no ReadIndex context is used twice",
        )?;
        let mut pending = rounds.iter().flat_map(|round| &round.requests).chain(waiting);
        let has_check = pending.any(|read| matches!(read.id, ReadId::Shard { .. }));
        require(!has_check || self.leading.is_some(), "only a leader holds a shard's check of leadership")
    }

    pub(super) fn read(&mut self, request: ReadRequest, fx: &mut Effects) {
        if matches!(request.id, ReadId::Shard { .. }) && self.leading.is_none() {
            fx.reads_failed.push((request, ReadError::NotLeader));
        } else {
            self.reads.waiting.push(request);
        }
    }

    /// Starts a ReadIndex round for the waiting and overdue requests, if raft can serve one now.
    pub(super) fn start_read_round(&mut self, fx: &mut Effects) {
        let (now, timeout) = (self.now_ms, ms(self.limits().read_round));
        let recent = self.reads.rounds.iter().rev().take_while(|r| now < r.sent_at_ms + timeout).count();
        let must_retry = recent == 0 && self.reads.rounds.iter().any(|r| !r.requests.is_empty());
        if (self.reads.waiting.is_empty() && !must_retry) || recent >= READ_ROUNDS_MAX {
            return;
        }
        // A follower knows from its own commit index that a new leader would no longer drop the request.
        if self.leader().is_none() || !self.node.raft.commit_to_current_term() {
            return;
        }
        let context = self.reads.context();
        let requests = std::mem::take(&mut self.reads.waiting);
        self.reads.rounds.push_back(Round { context, sent_at_ms: self.now_ms, requests });
        self.node.read_index(context.to_vec());
        self.after_raft(fx);
    }

    /// Answers a follower's ReadIndex without a round of heartbeats, if the two nodes are a quorum. Returns false if raft
    /// must handle the message.
    ///
    /// The follower sent it after its reads arrived, and to the leader of its own term. So neither node had voted in a
    /// later term when they arrived, and no other node can have committed anything newer.
    pub(super) fn confirm_with_sender(&mut self, request: &Message) -> bool {
        let raft = &mut self.node.raft;
        let is_confirmed = request.get_msg_type() == MessageType::MsgReadIndex
            && self.leading.is_some()
            && raft.commit_to_current_term()
            && raft.prs().has_quorum(&[self.id, request.from].into_iter().collect());
        if is_confirmed {
            let (from, to, term, index) = (self.id, request.from, raft.term, raft.raft_log.committed);
            let mut response =
                Message { from, to, term, index, entries: request.entries.clone(), ..Message::default() };
            response.set_msg_type(MessageType::MsgReadIndexResp);
            raft.msgs.push(response);
        }
        is_confirmed
    }

    pub(super) fn read_confirmed(&mut self, context: &[u8], index: u64, fx: &mut Effects) {
        if let Some(at) = self.reads.rounds.iter().position(|r| r.context == context) {
            if mutants::is(Mutant::IgnoreLateRead)
                && self.now_ms >= self.reads.rounds[at].sent_at_ms + ms(self.limits().read_round)
            {
                return;
            }
            let is_probe = |round: &Round| round.requests.iter().all(|read| read.id == ReadId::Probe);
            let unapplied =
                mutants::is(Mutant::ReadyWhileBehind) && self.reads.rounds.range(..=at).all(is_probe);
            let index = if unapplied { 0 } else { index };
            let served = self.reads.rounds.drain(..=at).filter(|r| !r.requests.is_empty());
            fx.reads.extend(served.map(|r| (index, r.requests)));
        }
    }

    pub(super) fn expire_reads(&mut self, fx: &mut Effects) {
        let now = self.now_ms;
        let late = self.reads.take_if(|r| r.deadline_ms <= now);
        fx.reads_failed.extend(late.into_iter().map(|r| (r, ReadError::TimedOut)));
        let timeout = ms(self.limits().read_round);
        let is_useless = |r: &mut Round| r.requests.is_empty() && now >= r.sent_at_ms + timeout;
        while self.reads.rounds.pop_front_if(is_useless).is_some() {}
    }

    pub(super) fn fail_shard_reads(&mut self, fx: &mut Effects) {
        let gone = self.reads.take_if(|r| matches!(r.id, ReadId::Shard { .. }));
        fx.reads_failed.extend(gone.into_iter().map(|r| (r, ReadError::NotLeader)));
    }

    pub(super) fn close_reads(&mut self, fx: &mut Effects) {
        let gone = self.reads.take_if(|_| true);
        fx.reads_failed.extend(gone.into_iter().map(|r| (r, ReadError::Closed)));
    }
}
