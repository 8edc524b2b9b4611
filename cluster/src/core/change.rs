//! Membership changes. The leader proposes one change at a time, and it takes effect on a node when apply
//! reaches its entry.
//!
//! Invariants:
//! - A change is proposed only after all earlier ones are applied; otherwise raft-rs would silently replace
//!   it with an empty entry. It is therefore validated against the table that it will be applied to, and
//!   cannot be refused at apply time.
//! - A change of voters leaves a quorum that was heard from recently and has caught up (`Timing::caught_up`).
//! - `table` and raft's own configuration change together, in [`Driver::configure`].
//! - A node applies its own removal, and closes, only when others know that it is committed. A leader waits
//!   for a majority of the remaining voters to confirm that; any other node waits for a leader to report it.
//!   Until then the others may need its vote (Raft thesis, 4.2.2, where removed servers take part in
//!   elections for a similar reason).
//! - A leader that applies its own removal steps down before raft removes it.

use super::{driver::Driver, event::Effects, pins::Members, transfer::Standing};
use crate::{
    api::NodeId,
    limits::ms,
    status::{ChangeError, MemberPlan, MembersChanged, QuorumPlan},
};
use bytes::Bytes;
use okno_proto::address::Address;
use okno_storage::{
    members::{MemberChange, MemberRefusal, MemberRole, Members as MemberTable},
    mutants::{self, Mutant},
};
use prost_raft::Message as _;
use raft::{
    INVALID_ID,
    eraftpb::{ConfChangeSingle, ConfChangeType, ConfChangeV2, Entry, EntryType},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use uuid::Uuid;

/// The shell's knowledge of other nodes, passed to the driver whenever it changes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PeerInfo {
    /// The replicated feature level. No format of a higher level may be written.
    pub level: u32,
    /// The highest feature level that each node supports, from its handshake.
    pub levels: BTreeMap<NodeId, u32>,
    /// The members heard from within the last 2 s.
    pub reachable: BTreeSet<NodeId>,
    /// Nodes with a known incarnation that are not removed: their messages are accepted, unless they are barred.
    pub admitted: BTreeSet<NodeId>,
    /// The nodes whose messages are rejected, members or not, because the member table names another
    /// incarnation.
    pub barred: BTreeSet<NodeId>,
    /// The incarnation that this node has pinned for each node.
    pub incarnations: BTreeMap<NodeId, Uuid>,
    /// New addresses that are still to be committed to the member table.
    pub new_addresses: BTreeMap<NodeId, String>,
    /// The learners that hold all data stored outside the log. The leader promotes only these automatically.
    /// `None` means that there is no such data.
    pub complete: Option<BTreeSet<NodeId>>,
    /// How well each member, this one included, could lead. One that is not listed counts as sound.
    pub standings: BTreeMap<NodeId, Standing>,
}

impl PeerInfo {
    /// Collects the peer information. `level` is the replicated feature level, and `reachable` the members heard
    /// from within the last 2 s.
    pub fn new(level: u32, reachable: BTreeSet<NodeId>, members: &Members) -> Self {
        Self {
            level,
            levels: members.levels().clone(),
            reachable,
            admitted: members.admitted(),
            barred: members.barred().clone(),
            incarnations: members.incarnations().clone(),
            new_addresses: members.new_addresses(),
            complete: None,
            standings: BTreeMap::new(),
        }
    }
}

/// A membership change in progress.
#[derive(Debug)]
pub struct PendingChange {
    /// The caller's ticket, or `None` if the leader started the change itself or has already responded.
    ticket: Option<u64>,
    plan: MemberPlan,
    index: u64,
    term: u64,
    deadline_ms: u64,
}

/// A configuration entry that apply has reached.
#[derive(Debug, Clone)]
pub struct ConfigEntry {
    pub index: u64,
    pub term: u64,
    pub change: ConfChangeV2,
    /// The member table after this entry.
    pub table: Arc<MemberTable>,
}

/// The configuration that results from applying a configuration entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Configured {
    pub index: u64,
    /// Raft's encoded ConfState.
    pub conf_state: Bytes,
    pub table: Arc<MemberTable>,
}

/// Decodes a configuration entry into raft's change and the member change embedded in it. Unknown bytes are
/// an error (rule "frozen formats").
pub fn decode(data: &[u8]) -> Result<(ConfChangeV2, MemberChange), String> {
    // Raft's encoding is unversioned, but the embedded member change has a version.
    let change = ConfChangeV2::decode(data).map_err(|e| e.to_string())?;
    let ours = MemberChange::decode(&change.context).map_err(|e| e.to_string())?;
    if change != conf_change(&ours)? {
        return Err("raft's part of a change of members is not what ours says".into());
    }
    Ok((change, ours))
}

fn conf_change(change: &MemberChange) -> Result<ConfChangeV2, String> {
    // An address change means nothing to raft. It rejects an empty change but ignores node 0, so use that.
    let node_id = change.node_id().unwrap_or_default();
    let mut single = ConfChangeSingle { node_id, ..ConfChangeSingle::default() };
    single.set_change_type(match change {
        MemberChange::AddLearner { .. } => ConfChangeType::AddLearnerNode,
        MemberChange::Promote { .. } | MemberChange::Move { .. } => ConfChangeType::AddNode,
        MemberChange::Remove { .. } => ConfChangeType::RemoveNode,
    });
    let context = change.encode().map_err(|e| e.to_string())?.to_vec();
    Ok(ConfChangeV2 { changes: vec![single], context, ..ConfChangeV2::default() })
}

impl Driver {
    pub(super) fn change(&mut self, ticket: u64, change: &MemberChange, dry_run: bool, fx: &mut Effects) {
        let change = &self.named(change.clone());
        // Append queued proposals first, because catching up is measured against the log that precedes the
        // change.
        self.flush(fx);
        match self.plan(change) {
            Ok(plan) if dry_run => fx.changes.push((ticket, Ok(MembersChanged { index: None, plan }))),
            Ok(plan) => self.propose_change(Some(ticket), change, plan, fx),
            Err(why) => fx.changes.push((ticket, Err(why))),
        }
    }

    /// Fills in the fields that only the leader knows: the term of an address change, and a new member's
    /// incarnation. The incarnation lets every member reject that id after a data loss, even if it has never
    /// met the node.
    fn named(&self, mut change: MemberChange) -> MemberChange {
        match &mut change {
            MemberChange::AddLearner { node_id, incarnation: incarnation @ None, .. } => {
                *incarnation = self.peer_info.incarnations.get(node_id).copied();
            }
            MemberChange::Move { term, .. } => *term = self.term(),
            _ => {}
        }
        change
    }

    /// Validates a change and returns its effect on the quorum.
    fn plan(&self, change: &MemberChange) -> Result<MemberPlan, ChangeError> {
        let other = self.leader().filter(|l| *l != self.id);
        let (_, first) = self.leading.ok_or(ChangeError::NotLeader { leader: other })?;
        if !self.is_founded() || self.applied() < first {
            return Err(ChangeError::NotReady);
        }
        if self.transferring() {
            return Err(ChangeError::Transferring);
        }
        // This is temporary: the level is raised within a second.
        let (level, needs) = (self.peer_info.level, change.level());
        if level < needs {
            return Err(ChangeError::LevelLow { level, needs });
        }
        if self.is_changing() {
            return Err(ChangeError::InFlight);
        }
        self.table.check(change).map_err(|why| match why {
            MemberRefusal::LastVoter(_) => {
                let before = self.quorum(&self.table);
                ChangeError::QuorumWouldBeLost(Box::new(MemberPlan { after: QuorumPlan::default(), before }))
            }
            why => ChangeError::Refused(why),
        })?;
        self.check_addresses(change)?;
        let after = self.table.with(change, 0).map_err(ChangeError::Refused)?;
        let plan = MemberPlan { before: self.quorum(&self.table), after: self.quorum(&after) };
        match change {
            MemberChange::AddLearner { .. } | MemberChange::Move { .. } => return Ok(plan),
            MemberChange::Remove { node_id } if *node_id == self.id => return Err(ChangeError::Leads),
            MemberChange::Remove { node_id }
                if self.table.get(*node_id).is_some_and(|m| m.role == MemberRole::Learner) =>
            {
                return Ok(plan);
            }
            MemberChange::Remove { .. } => {}
            MemberChange::Promote { node_id } => {
                let node = *node_id;
                let (level, needs) = (self.peer_info.levels.get(&node).copied(), self.peer_info.level);
                // A node that has never answered is behind, whatever its program is.
                if level.map_or(self.is_healthy(node), |level| level < needs) {
                    return Err(ChangeError::LevelUnsupported { node, level, needs });
                }
                let behind = self.behind(node);
                if !self.is_healthy(node) && !mutants::is(Mutant::PromoteTooEarly) {
                    return Err(self.unless_unknown(&[node], ChangeError::LearnerBehind { node, behind }));
                }
            }
        }
        if plan.after.healthy < plan.after.quorum && !mutants::is(Mutant::PromoteTooEarly) {
            let voters = plan.after.voters.clone();
            return Err(self.unless_unknown(&voters, ChangeError::QuorumWouldBeLost(Box::new(plan))));
        }
        Ok(plan)
    }

    /// Checks that a change's addresses can be dialled and are not another member's address in a different
    /// spelling. The member table cannot check this, because existing logs may contain addresses that it
    /// accepted earlier.
    fn check_addresses(&self, change: &MemberChange) -> Result<(), ChangeError> {
        let named = match change {
            MemberChange::AddLearner { node_id, peer_address, .. } => {
                BTreeMap::from([(*node_id, peer_address)])
            }
            MemberChange::Move { addresses, .. } => addresses.iter().map(|(id, at)| (*id, at)).collect(),
            _ => return Ok(()),
        };
        for (node, address) in &named {
            let address = Address::for_others(address)?;
            let others = self.table.current.iter().filter(|m| m.node_id != *node);
            let mut after = others.map(|m| (m.node_id, *named.get(&m.node_id).unwrap_or(&&m.peer_address)));
            if let Some((other, _)) = after.find(|(_, at)| at.parse().is_ok_and(|at: Address| at == address))
            {
                return Err(MemberRefusal::AddressTaken(other).into());
            }
        }
        Ok(())
    }

    fn quorum(&self, table: &MemberTable) -> QuorumPlan {
        let voters: Vec<NodeId> = table.voters().collect();
        QuorumPlan {
            quorum: voters.len() / 2 + 1,
            healthy: voters.iter().filter(|id| self.is_healthy(**id)).count(),
            learners: table.learners().collect(),
            voters,
        }
    }

    /// Returns the number of entries that a member has not acknowledged.
    fn behind(&self, node: NodeId) -> u64 {
        let last = self.node.raft.raft_log.last_index();
        last - self.node.raft.prs().get(node).map_or(0, |p| p.matched.min(last))
    }

    /// Returns true if the member is reachable but has had no time to tell a new leader its log position.
    fn is_unknown(&self, node: NodeId) -> bool {
        let answered = || self.node.raft.prs().get(node).is_some_and(|p| p.matched > 0);
        self.now_ms < self.led_since_ms + ms(self.limits().exchange)
            && self.peer_info.reachable.contains(&node)
            && !answered()
    }

    /// Returns the error for a rejected change: `why`, or the temporary `NotReady` if a new leader does not
    /// know the log position of one of `nodes` yet.
    fn unless_unknown(&self, nodes: &[NodeId], why: ChangeError) -> ChangeError {
        if nodes.iter().any(|node| self.is_unknown(*node)) { ChangeError::NotReady } else { why }
    }

    /// Returns true if the member was heard from recently and has caught up, so that it can count towards a
    /// quorum at once.
    fn is_healthy(&self, node: NodeId) -> bool {
        node == self.id || self.peer_info.reachable.contains(&node) && self.behind(node) <= self.caught_up()
    }

    fn propose_change(
        &mut self,
        ticket: Option<u64>,
        change: &MemberChange,
        plan: MemberPlan,
        fx: &mut Effects,
    ) {
        let proposed = match conf_change(change) {
            Ok(change) => {
                let mut entry = Entry { data: change.encode_to_vec(), ..Entry::default() };
                entry.set_entry_type(EntryType::EntryConfChangeV2);
                self.append(vec![entry]).map_err(|_| ChangeError::Transferring)
            }
            // Only an overlong address fails to encode, and the table has already refused that.
            Err(_) => Err(ChangeError::Refused(MemberRefusal::Address)),
        };
        match proposed {
            Ok(index) => {
                debug_assert!(self.node.raft.has_pending_conf(), "raft took it for a change of members");
                let (term, deadline_ms) = (self.term(), self.now_ms + ms(self.limits().change));
                self.changing = Some(PendingChange { ticket, plan, index, term, deadline_ms });
            }
            Err(why) => fx.changes.extend(ticket.map(|ticket| (ticket, Err(why)))),
        }
        self.after_raft(fx);
    }

    /// Promotes a learner that has caught up. Called on every tick.
    pub(super) fn promote(&mut self, fx: &mut Effects) {
        if self.leading.is_none() || self.changing.is_some() {
            return;
        }
        let complete = |node: &NodeId| self.peer_info.complete.as_ref().is_none_or(|all| all.contains(node));
        let learners: Vec<NodeId> = self.table.learners().filter(complete).collect();
        if !learners.is_empty() {
            // Append queued proposals first, because a learner's lag is measured against the log that
            // precedes its promotion.
            self.flush(fx);
        }
        for node_id in learners {
            let change = MemberChange::Promote { node_id };
            if let Ok(plan) = self.plan(&change) {
                return self.propose_change(None, &change, plan, fx);
            }
        }
    }

    /// Proposes the member addresses that were given to this node while it was stopped. Called on every tick.
    pub(super) fn propose_new_addresses(&mut self, fx: &mut Effects) {
        if self.leading.is_none() || self.changing.is_some() || self.peer_info.new_addresses.is_empty() {
            return;
        }
        let change =
            self.named(MemberChange::Move { addresses: self.peer_info.new_addresses.clone(), term: 0 });
        if let Ok(plan) = self.plan(&change) {
            self.propose_change(None, &change, plan, fx);
        }
    }

    /// Switches raft to the configuration of an entry that apply has reached. Apply is blocked until this is
    /// done.
    pub(super) fn configure(&mut self, entry: ConfigEntry, fx: &mut Effects) {
        let ConfigEntry { index, term, ref change, ref table } = entry;
        // A snapshot has replaced this entry or is about to. Raft uses the snapshot's configuration, and
        // installing it unblocks apply.
        if index <= self.applied() || self.node.raft.raft_log.unstable_snapshot().is_some() {
            return;
        }
        if table.is_removed(self.id) && !self.others_know(index, table) {
            self.leaving = Some(entry);
            return;
        }
        if table.is_removed(self.id) && self.leading.is_some() {
            // raft-rs would keep leading without a progress record for itself, and panic at its next commit.
            self.node.raft.become_follower(self.term(), INVALID_ID);
            self.after_raft(fx);
        }
        match self.node.apply_conf_change(change) {
            Ok(conf_state) => {
                self.configured = (index, term);
                self.table = table.clone();
                let conf_state = conf_state.encode_to_vec().into();
                fx.configured = Some(Configured { index, conf_state, table: table.clone() });
            }
            // The member table accepted the change and raft refuses it: the two have diverged.
            Err(error) => {
                let why = super::event::Quarantine {
                    reason: format!("entry {index} changes the members, and raft refuses it: {error}"),
                    remedy: crate::status::REMEDY_REBUILD.into(),
                };
                self.quarantine(why, fx);
            }
        }
    }

    /// Retries applying this node's own removal, since the others may have learned of it by now.
    pub(super) fn leave_if_known(&mut self, fx: &mut Effects) {
        if let Some(entry) = self.leaving.take() {
            self.configure(entry, fx);
        }
    }

    /// Returns true if the remaining members can learn without this node that `index` is committed.
    fn others_know(&self, index: u64, table: &MemberTable) -> bool {
        if self.leading.is_none() {
            return self.leader_commit >= index;
        }
        let progress = self.node.raft.prs();
        let knows = |id: &NodeId| progress.get(*id).is_some_and(|p| p.committed_index >= index);
        let (know, all) =
            table.voters().fold((0, 0), |(know, all), id| (know + usize::from(knows(&id)), all + 1));
        know > all / 2
    }

    /// Reports the outcome of the pending change once apply has reached its index.
    pub(super) fn settle_change(&mut self, fx: &mut Effects) {
        let applied = self.applied();
        let Some(change) = self.changing.take_if(|c| c.index <= applied) else { return };
        let Some(ticket) = change.ticket else { return };
        let result = if self.configured == (change.index, change.term) {
            Ok(MembersChanged { index: Some(change.index), plan: change.plan })
        } else if self.applied_by_snapshot(change.index) {
            Err(ChangeError::OutcomeUnknown)
        } else {
            Err(ChangeError::NotApplied)
        };
        fx.changes.push((ticket, result));
    }

    pub(super) fn expire_change(&mut self, fx: &mut Effects) {
        let log = &self.node.raft.raft_log;
        let cut_off = |c: &mut PendingChange| log.term(c.index).ok() != Some(c.term);
        if let Some(change) = self.changing.take_if(cut_off) {
            // Another leader's log, possibly shorter, replaced the entry here. Another node may still hold
            // it.
            fx.changes.extend(change.ticket.map(|ticket| (ticket, Err(ChangeError::OutcomeUnknown))));
            return;
        }
        let now = self.now_ms;
        // Respond to the caller but keep tracking the entry. It will be applied or replaced, and no other
        // change may be proposed until then.
        let Some(change) = self.changing.as_mut().filter(|c| now >= c.deadline_ms) else { return };
        if let Some(ticket) = change.ticket.take() {
            fx.changes.push((ticket, Err(ChangeError::OutcomeUnknown)));
        }
    }

    pub(super) fn close_change(&mut self, fx: &mut Effects) {
        if let Some(ticket) = self.changing.take().and_then(|c| c.ticket) {
            fx.changes.push((ticket, Err(ChangeError::OutcomeUnknown)));
        }
    }

    /// Returns the member table as applied on this node.
    pub fn table(&self) -> &MemberTable {
        &self.table
    }
}
