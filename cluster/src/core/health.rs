//! Says whether a node does its work, and how many more failures the cluster tolerates. Nodes, `oknoctl` and the simulator
//! all run this code.

use super::event::{ReadId, ReadRequest};
use crate::{
    api::NodeId,
    limits::{Limits, ms},
};
use okno_storage::mutants::{self, Mutant};
use std::collections::{BTreeMap, BTreeSet};

/// The pause after a successful probe.
const PROBE_PAUSE_MS: u64 = 1_000;

/// Makes linearizable reads through this node, one at a time. A read needs the link to the leader, the leader's quorum,
/// the log and apply, so it fails whichever of them is stuck.
#[derive(Debug)]
pub struct Probe {
    limit_ms: u64,
    pending_since_ms: Option<u64>,
    served_ms: Option<u64>,
}

impl Probe {
    pub fn new(limits: &Limits) -> Self {
        Self { limit_ms: ms(limits.command), pending_since_ms: None, served_ms: None }
    }

    /// Returns the next read if it is due. Its result must be passed to [`Self::answered`].
    pub fn due(&mut self, now_ms: u64) -> Option<ReadRequest> {
        if self.pending_since_ms.is_some() || self.served_ms.is_some_and(|at| now_ms < at + PROBE_PAUSE_MS) {
            return None;
        }
        self.pending_since_ms = Some(now_ms);
        Some(ReadRequest { id: ReadId::Probe, deadline_ms: now_ms + self.limit_ms })
    }

    pub fn answered(&mut self, is_served: bool, now_ms: u64) {
        // A read that waited long for apply says nothing about the entries that came meanwhile.
        let in_time = self.pending_since_ms.take().is_some_and(|since| now_ms <= since + self.limit_ms);
        if (is_served && in_time) || mutants::is(Mutant::ReadyWithoutRead) {
            self.served_ms = Some(now_ms);
        }
    }

    /// Fails unless a read has recently succeeded.
    pub fn check(&self, now_ms: u64) -> Result<(), String> {
        match self.served_ms.map(|at| now_ms.saturating_sub(at)) {
            Some(age_ms) if age_ms <= PROBE_PAUSE_MS + self.limit_ms => Ok(()),
            Some(age_ms) => Err(format!("no read has succeeded for {} s", age_ms / 1_000)),
            None => Err("no read has succeeded since the start".to_owned()),
        }
    }
}

/// Returns how many more voters may fail, or `None` if the ready ones are no quorum. `ready` maps each voter that is ready and
/// not slow to the members that it can send to. Only voters that all reach each other count, because any of them may have to lead.
pub fn failures_tolerated(voters: usize, mut ready: BTreeMap<NodeId, BTreeSet<NodeId>>) -> Option<usize> {
    loop {
        let is_cut = |a: &NodeId, b: &NodeId| a != b && !(ready[a].contains(b) && ready[b].contains(a));
        let cuts = ready.keys().map(|a| (ready.keys().filter(|b| is_cut(a, b)).count(), *a));
        match cuts.max().filter(|_| !mutants::is(Mutant::GateIgnoresLinks)) {
            Some((1.., worst)) => ready.remove(&worst),
            _ => return ready.len().checked_sub(voters / 2 + 1),
        };
    }
}
