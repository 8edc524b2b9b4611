//! Membership faults: hosts join, members are removed, a member is absent until it needs a snapshot, and
//! forced recovery creates a new cluster from the last survivor of the old one.
//!
//! Invariants:
//! - The voters are taken from the node that has applied the most. Changes and damage are chosen so that a
//!   majority of voters stays healthy, even if a pending change takes effect.
//! - A node id is never reused: a joining host gets an unused host index, and therefore an unused id.

use crate::{
    config::Kind,
    core::ExitKind,
    faults::FollowUp,
    image,
    node::{CAUGHT_UP, Machine, Process, timing},
    services::ServiceCheckers,
    world::World,
};
use okno_checks::invariants::Invariant;
use okno_cluster::{
    core::{open::open, steps},
    settings::level,
};
use okno_storage::{
    engine::Engine,
    identity::{FIRST_GENERATION, Identity, IdentityRecord, Member},
    log::{EntryKind, LogStore},
    members::{MemberChange, MemberRole},
    memory::MemoryEngine,
    recover::{PlannedMember, RecoverPlan, apply_rest, convert},
};
use rand::{Rng, seq::SliceRandom};
use rand_chacha::ChaCha8Rng;
use std::sync::Arc;
use uuid::Uuid;

/// The number of spare hosts that may join.
pub const SPARES: usize = 3;
/// The interval at which the simulated operators poll whether a change has taken effect.
const POLL_EVERY_US: u64 = 50_000;
/// The number of polls after which an absent member returns, even if the log was not truncated.
const AWAY_POLLS: u32 = 160;
/// The number of polls after which the fault stops waiting for a snapshot to be installed.
const BACK_POLLS: u32 = 200;
/// How long a host of an abandoned cluster runs after it comes back.
const GHOST_US: u64 = 1_500_000;

/// The state of a fault that stops a member until it needs a snapshot.
#[derive(Debug, Clone)]
pub struct Absence {
    node: usize,
    kind: Kind,
    polls: u32,
    /// Set once the member has returned, to the number of snapshots it had installed before.
    back: Option<u64>,
    /// The number of further absences to inject.
    again: u32,
}

/// The membership changes that the simulated operators have in progress.
#[derive(Debug, Default)]
pub struct MemberChanges {
    /// The founders of the current cluster.
    pub founders: Vec<Member>,
    /// The hosts waiting to join, each with the kind of fault that requested it.
    joining: Vec<(usize, Kind)>,
    /// The node ids to remove, each with the kind of fault and the host that must join first, if any.
    leaving: Vec<(u64, Kind, Option<usize>)>,
    recovered: bool,
}

impl World {
    /// Injects a membership, absence or recovery fault.
    pub fn member_fault(&mut self, kind: Kind, r: &mut ChaCha8Rng) -> Option<String> {
        match kind {
            Kind::Join => {
                let host = self.join(kind)?;
                self.log(format_args!("n{} is to join", host + 1));
                None
            }
            Kind::Leave => {
                let (leader, voters) = (self.ready_leader()?, self.w.voters());
                let few = if r.gen_bool(0.3) { 3 } else { 1 };
                let all = self.w.table.current.iter();
                let others: Vec<u64> = all.map(|m| m.node_id).filter(|id| *id != leader as u64 + 1).collect();
                let id = *others.choose(r)?;
                let votes = voters.contains(&(id as usize - 1));
                if self.member_changes.leaving.iter().any(|(known, ..)| *known == id)
                    || !self.may_lose(id as usize - 1)
                    || votes && voters.len() <= few
                {
                    return None;
                }
                self.member_changes.leaving.push((id, kind, None));
                self.log(format_args!("n{id} is to go"));
                self.schedule(1, FollowUp::MaintainMembers { rounds: 100 });
                None
            }
            Kind::Replace => {
                let node = *self.w.voters().choose(r)?;
                if self.w.voters().len() < 3 || !self.may_damage() || !self.is_healthy(node) {
                    return None;
                }
                let host = self.join(kind)?;
                self.stop(node, ExitKind::PowerLost);
                self.hosts[node].gone = true;
                self.member_changes.leaving.push((node as u64 + 1, kind, Some(host)));
                self.log(format_args!("n{} is lost, n{} is to replace it", node + 1, host + 1));
                None
            }
            Kind::Recover => self.recover(r),
            _ => self.absence(kind, r),
        }
    }

    fn log(&mut self, what: std::fmt::Arguments<'_>) {
        if self.w.trace.is_enabled() {
            self.w.trace.log(self.w.now, what);
        }
    }

    fn is_healthy(&self, node: usize) -> bool {
        let machine = &self.hosts[node];
        !machine.damaged && !machine.gone
    }

    /// Returns true if the node is a voter with intact data.
    fn is_healthy_voter(&self, node: usize) -> bool {
        self.is_healthy(node) && self.w.voters().contains(&node)
    }

    /// Returns true if any running node knows of a pending membership change.
    fn is_changing(&self) -> bool {
        self.hosts.iter().any(|m| m.process.as_ref().is_some_and(Process::is_changing))
    }

    /// Returns true if a membership change may still take effect: one is pending, is not yet known to a
    /// majority, or is unapplied in the log of a member, which may be down.
    fn may_change(&self) -> bool {
        let applied = self.w.watch.last();
        let holds = |node: usize| {
            let is_member = self.w.table.get(node as u64 + 1).is_some();
            is_member && self.is_healthy(node) && self.hosts[node].holds_change_after(applied)
        };
        self.is_changing() || !self.is_removal_known() || (0..self.hosts.len()).any(holds)
    }

    /// Returns true if a majority of the remaining voters, and so any leader they elect, knows of all
    /// removals. Until then, losing one of them may leave the others needing the vote of a removed member (a
    /// known limit, see ADR 0012).
    fn is_removal_known(&self) -> bool {
        let voters = self.w.voters();
        let knows = |node: &usize| {
            let live = self.hosts[*node].process.as_ref();
            live.is_some_and(|live| live.has_removed(&self.w.table.removed))
        };
        voters.iter().filter(|node| knows(node)).count() > voters.len() / 2
    }

    /// Returns the number of voters whose data is lost or corrupt.
    fn unhealthy(&self) -> usize {
        self.w.voters().into_iter().filter(|node| !self.is_healthy(*node)).count()
    }

    /// Returns true if a majority stays intact when one more node's data is lost or corrupted.
    pub fn may_damage(&self) -> bool {
        !self.may_change() && self.unhealthy() < self.w.voters().len().saturating_sub(1) / 2
    }

    /// Returns true if the node may be removed: it is not a voter, or a healthy majority remains, all clocks
    /// are correct and no other change is pending.
    fn may_lose(&self, node: usize) -> bool {
        if !self.w.voters().contains(&node) {
            return true;
        }
        let left = self.w.voters().len() - 1;
        let unhealthy = self.unhealthy() - usize::from(!self.is_healthy(node));
        left > 0 && unhealthy <= (left - 1) / 2 && self.w.bad_clocks() == 0 && !self.may_change()
    }

    /// Returns the identity that `okno init` creates on a member that lost its data: the same id with a new
    /// incarnation.
    pub fn reinitialised(&self, node: usize, incarnation: u128) -> IdentityRecord {
        let founders = &self.member_changes.founders;
        let mut record = image::joining(node, self.w.cluster, founders);
        record.later.joined = !founders.iter().any(|m| m.node_id == record.node_id);
        record.incarnation = Uuid::from_u128(incarnation);
        record
    }

    /// Starts a spare host and returns its index. The operators then request its membership until it is a
    /// member.
    fn join(&mut self, kind: Kind) -> Option<usize> {
        let nodes = self.w.tune.nodes;
        let unused = |host: &usize| self.w.cluster_of[*host].is_nil();
        let host = (nodes..self.hosts.len()).find(unused)?;
        if self.w.tune.from_scratch && self.ready_leader().is_none() {
            return None;
        }
        let record = image::joining(host, self.w.cluster, &self.member_changes.founders);
        self.w.cluster_of[host] = record.cluster;
        self.hosts[host].init(record);
        self.start_later(host, (1, 50_000));
        self.member_changes.joining.push((host, kind));
        self.schedule(60_000, FollowUp::MaintainMembers { rounds: 400 });
        Some(host)
    }

    /// Performs the operators' next pending membership change. Returns true if none remains.
    pub fn maintain_members(&mut self) -> bool {
        let table = self.w.table.clone();
        let Some(leader) = self.ready_leader() else { return self.member_changes.is_done() };
        let Some(live) = self.hosts[leader].process.as_mut() else { return false };
        if live.is_changing() {
            return false;
        }
        let is_pending = |(host, _): &&(usize, Kind)| {
            let id = *host as u64 + 1;
            table.get(id).is_none() && !table.is_removed(id)
        };
        if !self.member_changes.is_done() && live.reader.level() < level::BASE {
            return false;
        }
        if let Some((host, _)) = self.member_changes.joining.iter().find(is_pending) {
            let (node_id, peer_address) = (*host as u64 + 1, image::address(*host));
            live.change(&mut self.w, MemberChange::AddLearner { node_id, peer_address, incarnation: None });
            return false;
        }
        let Some(node_id) =
            self.member_changes.leaving.iter().find(|l| self.is_removal_due(l)).map(|(id, ..)| *id)
        else {
            return self.member_changes.is_done();
        };
        let Some(live) = self.hosts[leader].process.as_mut() else { return false };
        if node_id == leader as u64 + 1 {
            live.transfer(&mut self.w, None);
        } else {
            live.change(&mut self.w, MemberChange::Remove { node_id });
        }
        false
    }

    /// Records the membership changes that have taken effect, and checks that promoted learners had caught
    /// up.
    pub fn observe_members(&mut self) {
        while let Some((node, index)) = self.w.promoted.pop() {
            self.w.watch.stats.members += 1;
            let last = match &self.hosts[node].process {
                Some(live) => live.last_index(),
                None => self.hosts[node].log_end().map_or(0, |(_, last)| last),
            };
            if last + CAUGHT_UP + 1 < index && self.is_healthy(node) {
                let detail = format!("node {} was promoted at {index} with a log up to {last}", node + 1);
                self.w.watch.violation(Invariant::Progress, detail);
            }
        }
        if self.member_changes.is_done() {
            return;
        }
        let table = self.w.table.clone();
        let w = &mut self.w;
        self.member_changes.joining.retain(|(host, kind)| {
            let id = *host as u64 + 1;
            let joined = table.get(id).is_some_and(|m| m.role == MemberRole::Voter);
            if joined && *kind == Kind::Join {
                w.count(*kind);
            }
            !joined && !table.is_removed(id)
        });
        self.member_changes.leaving.retain(|(id, kind, _)| {
            let gone = table.is_removed(*id);
            if gone {
                w.watch.stats.members += 1;
                w.count(*kind);
            }
            !gone
        });
    }

    /// Performs one operator step and schedules the next poll if work remains.
    pub fn poll_members(&mut self, polls: u32) {
        if !self.maintain_members() && polls > 0 {
            self.schedule(POLL_EVERY_US, FollowUp::MaintainMembers { rounds: polls - 1 });
        }
    }

    /// Shuts down removed members and hosts of an abandoned cluster. Called when faults end.
    pub fn end_members(&mut self) {
        for node in 0..self.hosts.len() {
            self.hosts[node].held = false;
            if self.w.table.is_removed(node as u64 + 1) || self.is_foreign(node) {
                self.hosts[node].gone = true;
                self.stop(node, ExitKind::Killed);
            }
        }
    }

    /// Returns true if the node's `identity` file names an abandoned cluster.
    pub fn is_foreign(&self, node: usize) -> bool {
        self.w.cluster_of[node] != self.w.cluster && !self.w.cluster_of[node].is_nil()
    }

    /// Returns true if every healthy joining host is a voter and every removal that can be made is complete.
    pub fn members_settled(&self) -> bool {
        let learners = self.w.table.learners().filter(|id| self.is_healthy(*id as usize - 1)).count();
        let joining = self.member_changes.joining.iter().filter(|(host, _)| self.is_healthy(*host)).count();
        let leaving = self.member_changes.leaving.iter().any(|leaving| self.is_removal_due(leaving));
        learners + joining == 0 && !leaving && !self.is_changing()
    }

    /// Returns true if a planned removal can proceed: the node is still a member, losing it is safe, and its
    /// replacement has joined.
    fn is_removal_due(&self, (id, _, once): &(u64, Kind, Option<usize>)) -> bool {
        let votes =
            |host: usize| self.w.table.get(host as u64 + 1).is_some_and(|m| m.role == MemberRole::Voter);
        once.is_none_or(votes) && self.w.table.get(*id).is_some() && self.may_lose(*id as usize - 1)
    }

    // Absences.

    fn absence(&mut self, kind: Kind, r: &mut ChaCha8Rng) -> Option<String> {
        let leader = self.ready_leader()?;
        let all: Vec<usize> =
            self.w.voters().into_iter().filter(|n| *n != leader && self.is_healthy(*n)).collect();
        let node = *all.choose(r)?;
        // With two of three members away there is no quorum, and the log does not grow.
        if self.w.voters().len() < 3 || self.is_somebody_away() || self.hosts[node].disk.armed.is_some() {
            return None;
        }
        self.shorten_retention(r);
        let again = u32::from(kind == Kind::TwoCopies);
        self.go_away(Absence { node, kind, polls: AWAY_POLLS, back: None, again });
        None
    }

    fn shorten_retention(&mut self, r: &mut ChaCha8Rng) {
        let kept = okno_cluster::core::retention::Retention { tail: r.gen_range(1..=4), bytes_max: 2_000 };
        self.w.retention = (kept, r.gen_range(100..=500));
    }

    fn go_away(&mut self, absence: Absence) {
        self.log(format_args!("n{} is away until it needs a copy: {}", absence.node + 1, absence.kind));
        self.hosts[absence.node].held = true;
        self.stop(absence.node, ExitKind::Killed);
        self.schedule(POLL_EVERY_US, FollowUp::Absent(absence));
    }

    /// Polls a member that is absent or has just returned.
    pub fn poll_absence(&mut self, mut absence: Absence) {
        let node = absence.node;
        if self.w.table.get(node as u64 + 1).is_none() || !self.is_healthy(node) || self.is_foreign(node) {
            self.hosts[node].held = false;
            self.hosts[node].disk.armed = None;
            return;
        }
        let before = match absence.back {
            None => return self.still_away(absence),
            Some(before) => before,
        };
        let installs = self.hosts[node].snapshots_installed();
        absence.polls = absence.polls.saturating_sub(1);
        if installs == before && absence.polls > 0 {
            return self.schedule(POLL_EVERY_US, FollowUp::Absent(absence));
        }
        self.hosts[node].disk.armed = None;
        if installs == before || absence.kind != Kind::TwoCopies {
            return;
        }
        if absence.again == 0 {
            return self.w.count(absence.kind);
        }
        self.go_away(Absence { polls: AWAY_POLLS, back: None, again: absence.again - 1, ..absence });
    }

    fn still_away(&mut self, mut absence: Absence) {
        let node = absence.node;
        let Some((_, last)) = self.hosts[node].log_end() else { return };
        let live = self.ready_leader().and_then(|leader| self.hosts[leader].process.as_ref());
        let needs = live.is_some_and(|live| live.first_index() > last + 1);
        absence.polls = absence.polls.saturating_sub(1);
        if !needs && absence.polls > 0 {
            return self.schedule(POLL_EVERY_US, FollowUp::Absent(absence));
        }
        self.hosts[node].held = false;
        if needs {
            match absence.kind {
                Kind::Away => self.w.count(Kind::Away),
                Kind::TwoCopies => {}
                kind => self.hosts[node].disk.armed = Some(kind),
            }
        }
        self.start_later(node, (1, 20_000));
        if needs {
            let back = Some(self.hosts[node].snapshots_installed());
            self.schedule(POLL_EVERY_US, FollowUp::Absent(Absence { polls: BACK_POLLS, back, ..absence }));
        }
    }

    // Forced recovery.

    /// Stops all nodes, makes the member with the most advanced log a new cluster, and abandons the others.
    /// Nothing applied or acknowledged is lost: an acknowledged entry is on a majority, and therefore in the
    /// most advanced log.
    fn recover(&mut self, r: &mut ChaCha8Rng) -> Option<String> {
        self.ready_leader()?;
        if self.member_changes.recovered || self.w.bad_clocks() > 0 || self.w.tune.from_scratch {
            return None;
        }
        let how = if r.gen_bool(0.5) { ExitKind::Killed } else { ExitKind::PowerLost };
        for node in 0..self.hosts.len() {
            self.stop(node, how);
        }
        let furthest = |node: &usize| self.hosts[*node].log_end();
        let survivor =
            (0..self.hosts.len()).filter(|n| self.is_healthy_voter(*n)).max_by_key(|n| furthest(n))?;
        let applied = self.w.watch.last();
        let cluster = Uuid::from_u128(0x0c1_0000 + u128::from(r.r#gen::<u32>()));
        let incarnation = Uuid::from_u128(0xC000 + u128::from(r.r#gen::<u32>()));
        if r.gen_bool(0.3) {
            // A recovery interrupted before `identity` is written must change nothing.
            let before = self.hosts[survivor].identity();
            self.recover_at(survivor, cluster, incarnation, true);
            if self.hosts[survivor].identity() != before {
                let detail = "a recovery that was broken off has changed the survivor".to_owned();
                self.w.watch.violation(Invariant::StopsWhenWrong, detail);
            }
        }
        let index = self.recover_at(survivor, cluster, incarnation, false)?;
        self.member_changes.recovered = true;
        self.w.watch.services.iter_mut().for_each(ServiceCheckers::recovered);
        self.member_changes.joining.clear();
        self.member_changes.leaving.clear();
        self.member_changes.founders =
            vec![Member { node_id: survivor as u64 + 1, peer_address: image::address(survivor) }];
        (self.w.cluster, self.w.cluster_of[survivor]) = (cluster, cluster);
        self.w.net.forget();
        let was: Vec<usize> =
            (0..self.hosts.len()).filter(|n| *n != survivor && !self.w.cluster_of[*n].is_nil()).collect();
        for node in &was {
            self.hosts[*node].gone |= true;
            self.hosts[*node].held = false;
        }
        let engine = self.hosts[survivor].engine()?;
        match LogStore::open(Arc::new(engine)) {
            Ok(log) if log.last_index() == index => {}
            _ => {
                let detail = format!("what was recovered does not end at {index}, as was said");
                self.w.watch.violation(Invariant::Acknowledged, detail);
            }
        }
        self.start_later(survivor, (1, 50_000));
        // An undamaged host of the abandoned cluster may come back, since it is not a majority by itself. It
        // must not if its log may contain a membership change, because it could then legitimately continue as
        // the old cluster.
        let may_come = |n: &&usize| !self.hosts[**n].damaged && !self.hosts[**n].holds_change_after(applied);
        if let Some(ghost) = was.iter().find(may_come).copied() {
            self.schedule(300_000, FollowUp::Ghost { node: ghost, over: false });
        }
        for _ in 0..2 {
            self.join(Kind::Recover);
        }
        Some(format!("n{} is what is left, up to {index}", survivor + 1))
    }

    /// Returns true if a forced recovery happened in this run.
    pub fn was_recovered(&self) -> bool {
        let generations = self.hosts.iter().filter_map(|machine| machine.identity());
        generations.map(|record| record.later.generation).any(|generation| generation > FIRST_GENERATION)
    }

    /// Recovers a node as `oknoctl recover` does: on a copy of the database, followed by one write of
    /// `identity`. Returns the last recovered index. With `interrupted`, stops before that write.
    fn recover_at(
        &mut self,
        node: usize,
        cluster: Uuid,
        incarnation: Uuid,
        interrupted: bool,
    ) -> Option<u64> {
        let old = self.hosts[node].identity()?;
        let live = self.hosts[node].engine()?;
        let generation = old.later.generation + 1;
        let copy = live.crash(live.unsynced());
        let shadow = self.observe_log_tail(node, &old, &copy)?;
        let recovered = apply_log_tail(&copy, &old).and_then(|term| {
            let own = PlannedMember { node_id: old.node_id, peer_address: image::address(node), incarnation };
            let plan = RecoverPlan { cluster, generation, members: vec![own], node_id: old.node_id };
            convert(&copy, &plan, &IdentityRecord { term, ..old.clone() })
        });
        let recovered = match recovered {
            Ok(recovered) => recovered,
            Err(error) => {
                let detail = format!("sound node {} cannot be recovered: {error}", node + 1);
                self.w.watch.violation(Invariant::StopsWhenWrong, detail);
                return None;
            }
        };
        if (recovered.index, recovered.chain) != shadow {
            let detail = format!("recovery ends at {}, applying ends at {}", recovered.index, shadow.0);
            self.w.watch.violation(Invariant::SameState, detail);
        }
        if recovered.index < self.w.watch.last() {
            let detail =
                format!("{} entries were applied, {} recovered", self.w.watch.last(), recovered.index);
            self.w.watch.violation(Invariant::Acknowledged, detail);
        }
        let name = format!("db-recovered-{generation}");
        self.hosts[node].store.put(&name, copy);
        if interrupted {
            return None;
        }
        let mut new = recovered.identity;
        new.live_directory = name;
        let mut identity = Identity::open(Box::new(self.hosts[node].medium.clone())).ok()?;
        identity.update(|r| *r = IdentityRecord { sequence: r.sequence, ..new }).ok()?;
        self.hosts[node].incarnation = incarnation;
        Some(recovered.index)
    }

    /// Applies the unapplied log tail to a copy of the database, so that the invariant monitor sees these
    /// entries too. Returns the last index and its chain hash.
    fn observe_log_tail(
        &mut self,
        node: usize,
        old: &IdentityRecord,
        engine: &MemoryEngine,
    ) -> Option<(u64, [u8; 32])> {
        let shadow: Arc<dyn Engine> = Arc::new(engine.crash(engine.unsynced()));
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let mut opened = open(&shadow, old, timing(0, &Default::default()), 0, &logger).ok()?;
        let last = opened.log.last_index();
        while opened.state.position().index < last {
            let entries = steps::next_slice(&opened.state, &opened.log, last).ok()?;
            let slice = match entries.first().map(|e| e.kind) {
                Some(EntryKind::Configuration) => {
                    steps::apply_configuration(&mut opened.state, &entries[0], last, None)
                }
                _ => opened.state.apply(&entries, last),
            };
            let slice = slice.ok()?;
            self.w.watch.applied(node, &entries, &slice, opened.state.position().chain);
        }
        let mark = opened.state.position();
        Some((mark.index, mark.chain))
    }

    /// Starts a host of the abandoned cluster or, if `over` is true, shuts it down again.
    pub fn toggle_ghost(&mut self, node: usize, over: bool) {
        if !self.is_foreign(node) {
            return;
        }
        self.hosts[node].gone = over;
        if over {
            return self.stop(node, ExitKind::Killed);
        }
        self.log(format_args!("n{} comes back from the cluster that was given up", node + 1));
        self.start(node);
        self.schedule(GHOST_US, FollowUp::Ghost { node, over: true });
    }
}

impl MemberChanges {
    pub fn new(founders: Vec<Member>) -> Self {
        Self { founders, ..Self::default() }
    }

    fn is_done(&self) -> bool {
        self.joining.is_empty() && self.leaving.is_empty()
    }
}

/// Applies the rest of the log, as recovery does, and returns the highest term that the node may have taken
/// part in.
fn apply_log_tail(
    engine: &MemoryEngine,
    old: &IdentityRecord,
) -> Result<u64, okno_storage::error::StorageError> {
    use okno_storage::state::{Genesis, StateStore};
    let shared: Arc<dyn Engine> = Arc::new(engine.clone());
    let log = LogStore::open(shared.clone())?;
    log.verify()?;
    let genesis = Genesis { chain: old.genesis_chain(), conf_state: bytes::Bytes::new() };
    let mut state = StateStore::open(shared, genesis)?;
    apply_rest(&log, &mut state)?;
    Ok(log.hard_state()?.term.max(old.term))
}

impl Machine {
    /// Returns the term and index of the last log entry on the host's disk.
    pub fn log_end(&self) -> Option<(u64, u64)> {
        let log = LogStore::open(Arc::new(self.engine()?)).ok()?;
        let last = log.last_index();
        Some((log.term(last).ok().flatten()?, last))
    }

    /// Returns true if the log on the host's disk contains a membership change after `index`.
    fn holds_change_after(&self, index: u64) -> bool {
        let Some(Ok(log)) = self.engine().map(|engine| LogStore::open(Arc::new(engine))) else {
            return false;
        };
        let from = log.first_index().max(index + 1);
        let entries = if from <= log.last_index() {
            log.entries(from, log.last_index() + 1, usize::MAX).unwrap_or_default()
        } else {
            Vec::new()
        };
        entries.iter().any(|e| e.kind == EntryKind::Configuration)
    }
}
