//! The table of proposals and reads that wait for a log index to be applied. The raft and apply threads share
//! it under one lock.
//!
//! Invariants:
//! - Waiters are in ascending index order, and each gets exactly one outcome.
//! - A read at an index completes once `applied` has reached that index.
//! - After `close`, nothing is added; new arrivals fail immediately.

use super::event::{Answer, ReadId, ReadRequest, Waiter};
use crate::api::{NotApplied, ProposalOutcome, ReadError, Settled, Unknown};
use okno_storage::{commit::Outcome, state::AppliedSlice};
use std::collections::{BTreeMap, VecDeque};

/// Outcomes to deliver after the lock is released.
#[derive(Debug, Default)]
pub struct Answers {
    pub settled: Vec<Answer>,
    pub reads: Vec<(ReadRequest, Result<u64, ReadError>)>,
}

#[derive(Debug)]
pub struct Table {
    applied: u64,
    waiters: VecDeque<Waiter>,
    reads: BTreeMap<u64, Vec<ReadRequest>>,
    closed: Option<Unknown>,
}

impl Table {
    pub fn new(applied: u64) -> Self {
        Self { applied, waiters: VecDeque::new(), reads: BTreeMap::new(), closed: None }
    }

    pub fn applied(&self) -> u64 {
        self.applied
    }

    pub fn waiting(&self) -> usize {
        self.waiters.len()
    }

    /// Returns true if a proposal or a read is waiting for apply.
    pub fn is_awaited(&self) -> bool {
        !self.waiters.is_empty() || !self.reads.is_empty()
    }

    /// Registers proposals that are now in the log.
    pub fn propose(&mut self, waiters: Vec<Waiter>, out: &mut Answers) {
        if let Some(why) = self.closed {
            out.settled.extend(waiters.into_iter().map(|w| unknown(w, why)));
            return;
        }
        debug_assert!(
            self.waiters.back().zip(waiters.first()).is_none_or(|(last, first)| last.index < first.index),
            "waiters in order of index"
        );
        self.waiters.extend(waiters);
    }

    /// Handles the end of leadership. Proposals after `committed` may or may not be applied, so their outcome
    /// is unknown.
    pub fn lose(&mut self, committed: u64, out: &mut Answers) {
        let keep = self.waiters.partition_point(|w| w.index <= committed);
        out.settled.extend(self.waiters.drain(keep..).map(|w| unknown(w, Unknown::LeadershipLost)));
    }

    /// Settles the proposals and reads that an applied slice completes.
    pub fn settle(&mut self, slice: &AppliedSlice, out: &mut Answers) {
        self.applied = slice.last;
        for entry in &slice.entries {
            // Slices are contiguous, so no waiter's entry can be skipped.
            debug_assert!(self.waiters.front().is_none_or(|w| w.index >= entry.index));
            let Some(w) = self.waiters.pop_front_if(|w| w.index == entry.index) else { continue };
            let outcome = if w.term == entry.term {
                outcome_of(entry.index, &entry.outcome)
            } else {
                ProposalOutcome::NotApplied(NotApplied::Replaced)
            };
            out.settled.push(Answer::new(w.lane, w.seq, w.bytes, outcome));
        }
        self.answer_reads(out);
    }

    /// Advances to a snapshot installed at `index`. A snapshot does not reveal individual outcomes, so the
    /// proposals that it covers become unknown.
    pub fn jump(&mut self, index: u64, out: &mut Answers) {
        self.applied = self.applied.max(index);
        let passed = self.waiters.partition_point(|w| w.index <= index);
        out.settled.extend(self.waiters.drain(..passed).map(|w| unknown(w, Unknown::LeadershipLost)));
        self.answer_reads(out);
    }

    fn answer_reads(&mut self, out: &mut Answers) {
        while let Some(first) = self.reads.first_entry() {
            if *first.key() > self.applied {
                break;
            }
            let (index, requests) = first.remove_entry();
            out.reads.extend(requests.into_iter().map(|r| (r, Ok(index))));
        }
    }

    /// Registers reads that were confirmed at `index`. They complete once it is applied.
    pub fn confirm(&mut self, index: u64, requests: Vec<ReadRequest>, out: &mut Answers) {
        if self.closed.is_some() {
            out.reads.extend(requests.into_iter().map(|r| (r, Err(ReadError::Closed))));
        } else if index <= self.applied {
            out.reads.extend(requests.into_iter().map(|r| (r, Ok(index))));
        } else {
            self.reads.entry(index).or_default().extend(requests);
        }
    }

    /// Removes a read that waits at `index`. Returns false if it is not in the table.
    pub fn cancel(&mut self, index: u64, id: ReadId) -> bool {
        let Some(requests) = self.reads.get_mut(&index) else { return false };
        let Some(at) = requests.iter().position(|r| r.id == id) else { return false };
        requests.swap_remove(at);
        if requests.is_empty() {
            self.reads.remove(&index);
        }
        true
    }

    /// Closes the table, failing all current and future waiters.
    pub fn close(&mut self, why: Unknown, out: &mut Answers) {
        self.closed.get_or_insert(why);
        out.settled.extend(self.waiters.drain(..).map(|w| unknown(w, why)));
        for (_, requests) in std::mem::take(&mut self.reads) {
            out.reads.extend(requests.into_iter().map(|r| (r, Err(ReadError::Closed))));
        }
    }
}

/// Groups outcomes by shard, so that each shard gets a single notice.
pub fn by_shard(settled: Vec<Answer>) -> BTreeMap<u16, Vec<Settled>> {
    let mut all: BTreeMap<u16, Vec<Settled>> = BTreeMap::new();
    for answer in settled {
        all.entry(answer.settled.lane.shard).or_default().push(answer.settled);
    }
    all
}

fn unknown(w: Waiter, why: Unknown) -> Answer {
    Answer::new(w.lane, w.seq, w.bytes, ProposalOutcome::Unknown(why))
}

fn outcome_of(index: u64, outcome: &Outcome) -> ProposalOutcome {
    match outcome {
        Outcome::Applied => ProposalOutcome::Applied { index },
        Outcome::Duplicate(reply) => ProposalOutcome::Duplicate { index, reply: reply.clone() },
        Outcome::Fenced(reason) => ProposalOutcome::Fenced { index, reason: *reason },
        // Only an empty entry has this outcome, and the driver admits none.
        Outcome::NoCommit => ProposalOutcome::NotApplied(NotApplied::Replaced),
    }
}
