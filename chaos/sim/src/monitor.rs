//! The invariant monitor. It observes a run from outside and immediately checks leaders, votes, applied
//! entries, messages, timers, resource limits and timestamps. Client histories are checked separately by
//! `okno-checks`.
//!
//! Invariant: `rows` holds, for every index after `base` and without gaps, the outcome on the first node that
//! applied it.

use crate::{
    office,
    services::{Facts, ServiceCheckers},
};
use okno_checks::{
    breaches::Breaches,
    invariants::{CheckResult, Invariant},
    office::Ledger,
};
use okno_storage::{
    commit::{Commit, MessageKey, Outcome, SystemOp, TimerChange, TimerKey},
    level,
    log::LogEntry,
    state::AppliedSlice,
};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, Copy)]
struct Row {
    term: u64,
    code: u8,
    chain: Option<[u8; 32]>,
}

#[derive(Debug, Default)]
pub struct Monitor {
    /// True if the run checked liveness under lasting faults.
    pub lasting: bool,
    /// True if the run included the check of failover.
    pub failover: bool,
    /// True if the run included the check of admission.
    pub flood: bool,
    /// The leader of each term.
    leaders: BTreeMap<u64, usize>,
    /// The candidate that each (node, term) voted for.
    votes: BTreeMap<(usize, u64), u64>,
    /// The last index that was already applied in the initial image.
    base: u64,
    rows: Vec<Row>,
    /// Replicated time, as derived from the applied entries.
    time_ms: i64,
    outbox: BTreeSet<MessageKey>,
    timers: BTreeSet<TimerKey>,
    /// The number of success responses for each acknowledged log index.
    acknowledged: BTreeMap<u64, u64>,
    violations: Breaches,
    broken: BTreeSet<Invariant>,
    pub stats: Stats,
    /// The checkers of the run's hall and channels, if it has any.
    pub services: Option<ServiceCheckers>,
    /// The checker of the run's office, if it has one.
    pub office: Option<Ledger>,
    /// File commits, with their indexes, that the world has not processed yet.
    pub file_commits: Vec<(u64, Commit)>,
    /// The highest size seen and the limit of each bounded resource, by name.
    peaks: BTreeMap<&'static str, (usize, usize)>,
}

/// Counters of internal events. Reports use them to show that runs reach the intended situations.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Stats {
    pub applied: u64,
    pub duplicates: u64,
    pub fenced: u64,
    pub terms: u64,
    pub sent: u64,
    pub consumed: u64,
    pub buried: u64,
    pub timers_set: u64,
    pub timers_fired: u64,
    pub timers_cleared: u64,
    pub quarantines: u64,
    pub markers: u64,
    pub acknowledged: u64,
    /// The number of log truncations.
    pub truncations: u64,
    /// The number of snapshots taken. `installed` counts those installed.
    pub snapshots: u64,
    pub installed: u64,
    /// The number of hellos rejected because they came from an abandoned cluster.
    pub foreign: u64,
    /// The number of membership changes that took effect.
    pub members: u64,
    /// The number of files committed. `files_removed` counts those removed by a commit.
    pub files_stored: u64,
    pub files_removed: u64,
    /// The number of file replicas that members fetched. The next two fields count replicas deleted, and
    /// unsynced replicas lost to a power failure.
    pub files_fetched: u64,
    pub files_dropped: u64,
    pub files_unsynced: u64,
    /// The number of cases erased. `discarded` counts the offline actions that reached them afterwards.
    pub erased: u64,
    pub discarded: u64,
}

impl Stats {
    pub fn add(&mut self, other: &Self) {
        self.applied += other.applied;
        self.duplicates += other.duplicates;
        self.fenced += other.fenced;
        self.terms += other.terms;
        self.sent += other.sent;
        self.consumed += other.consumed;
        self.buried += other.buried;
        self.timers_set += other.timers_set;
        self.timers_fired += other.timers_fired;
        self.timers_cleared += other.timers_cleared;
        self.quarantines += other.quarantines;
        self.markers += other.markers;
        self.acknowledged += other.acknowledged;
        self.truncations += other.truncations;
        self.snapshots += other.snapshots;
        self.installed += other.installed;
        self.foreign += other.foreign;
        self.members += other.members;
        self.files_stored += other.files_stored;
        self.files_removed += other.files_removed;
        self.files_fetched += other.files_fetched;
        self.files_dropped += other.files_dropped;
        self.files_unsynced += other.files_unsynced;
        self.erased += other.erased;
        self.discarded += other.discarded;
    }
}

impl Monitor {
    /// Initialises the monitor from a state that has applied up to `base`.
    pub fn begin(&mut self, base: u64, time_ms: i64, outbox: Vec<MessageKey>, timers: Vec<TimerKey>) {
        (self.base, self.time_ms) = (base, time_ms);
        self.outbox = outbox.into_iter().collect();
        self.timers = timers.into_iter().collect();
    }

    pub fn violation(&mut self, id: Invariant, detail: String) {
        self.broken.insert(id);
        self.violations.add(id, detail);
    }

    pub fn broken(&self) -> bool {
        !self.broken.is_empty()
    }

    pub fn leads(&mut self, node: usize, term: u64) {
        if let Some(services) = &mut self.services {
            services.leads(term);
        }
        let known = *self.leaders.entry(term).or_insert_with(|| {
            self.stats.terms += 1;
            node
        });
        if known != node {
            let detail = format!("nodes {} and {} both led in term {term}", known + 1, node + 1);
            self.violation(Invariant::OneLeader, detail);
        }
    }

    /// Checks a vote that is about to be sent, and which the node believes is durable. A node must vote once
    /// per term.
    pub fn votes(&mut self, node: usize, term: u64, vote: u64) {
        if vote == 0 {
            return;
        }
        let known = *self.votes.entry((node, term)).or_insert(vote);
        if known != vote {
            let detail = format!("node {} voted for {known} and for {vote} in term {term}", node + 1);
            self.violation(Invariant::OneLeader, detail);
        }
    }

    /// Checks that a restarted process has not forgotten the last term and vote that it sent to its peers.
    pub fn begins_with(&mut self, node: usize, term: u64, vote: u64) {
        let reported = self.votes.range((node, 0)..=(node, u64::MAX)).next_back();
        let Some((&(_, reported), &given)) = reported else { return };
        if term < reported || (term == reported && vote != given) {
            let detail = format!(
                "node {} begins in term {term} with a vote for {vote}: it forgot its vote for {given} in term {reported}",
                node + 1
            );
            self.violation(Invariant::OneLeader, detail);
        }
    }

    /// Checks that a node applied a slice of log entries with the same outcomes as the other nodes. `chain`
    /// is the node's chain hash at the end of the slice.
    pub fn applied(&mut self, node: usize, entries: &[LogEntry], slice: &AppliedSlice, chain: [u8; 32]) {
        for (entry, applied) in entries.iter().zip(&slice.entries) {
            let Some(offset) = applied.index.checked_sub(self.base + 1) else { continue };
            let offset = usize::try_from(offset).unwrap_or(usize::MAX);
            let code = applied.outcome.code();
            match self.rows.get(offset) {
                Some(row) if row.term == applied.term && row.code == code => {}
                Some(row) => {
                    let detail = format!(
                        "entry {}: node {} applied it as {code} of term {}, before it was {} of term {}",
                        applied.index,
                        node + 1,
                        applied.term,
                        row.code,
                        row.term
                    );
                    self.violation(Invariant::SameState, detail);
                }
                None => {
                    if offset != self.rows.len() {
                        let detail = format!(
                            "node {} applied entry {} though {} was applied by nobody",
                            node + 1,
                            applied.index,
                            self.base + 1 + self.rows.len() as u64
                        );
                        self.violation(Invariant::SameState, detail);
                        return;
                    }
                    self.rows.push(Row { term: applied.term, code, chain: None });
                    self.first_applied(entry, &applied.outcome);
                }
            }
        }
        let Some(offset) = slice.last.checked_sub(self.base + 1) else { return };
        if let Some(row) = self.rows.get_mut(usize::try_from(offset).unwrap_or(usize::MAX)) {
            match row.chain {
                None => row.chain = Some(chain),
                Some(known) if known != chain => {
                    let detail = format!("node {}'s hash chain differs at {}", node + 1, slice.last);
                    self.violation(Invariant::SameState, detail);
                }
                Some(_) => {}
            }
        }
        self.stats.markers += u64::from(slice.marker.is_some());
    }

    /// Checks that no log entry uses an encoding above the feature level in force at the end of its slice.
    pub fn encoded(&mut self, entries: &[LogEntry], level: u32) {
        for entry in entries {
            let needed = level::needed_by(&entry.data);
            if needed > level {
                let detail = format!(
                    "entry {} is in a form of level {needed}, and the cluster is at level {level}",
                    entry.index
                );
                self.violation(Invariant::LevelFirst, detail);
            }
        }
    }

    /// Tracks and checks an entry's effects, such as messages and timers, when the first node applies it.
    fn first_applied(&mut self, entry: &LogEntry, outcome: &Outcome) {
        match outcome {
            Outcome::Applied => self.stats.applied += 1,
            Outcome::Duplicate(_) => self.stats.duplicates += 1,
            Outcome::Fenced(_) => self.stats.fenced += 1,
            Outcome::NoCommit => {}
        }
        if *outcome != Outcome::Applied {
            return;
        }
        let commit = match Commit::decode(&entry.data) {
            Ok(commit) => commit,
            Err(error) => {
                let detail = format!("entry {} applied and cannot be decoded: {error}", entry.index);
                return self.violation(Invariant::SameState, detail);
            }
        };
        self.time_ms = self.time_ms.max(commit.time_ms);
        for key in &commit.consumed {
            self.stats.consumed += 1;
            if !self.outbox.remove(key) {
                let detail = format!("entry {} consumes {key:?}, which is not there", entry.index);
                self.violation(Invariant::MessagesOnce, detail);
            }
        }
        match &commit.system {
            Some(SystemOp::BuryMessage { message, .. }) => {
                self.stats.buried += 1;
                if !self.outbox.remove(message) {
                    let detail = format!("entry {} buries {message:?}, which is not there", entry.index);
                    self.violation(Invariant::MessagesOnce, detail);
                }
            }
            Some(SystemOp::Quarantine { .. }) => self.stats.quarantines += 1,
            _ => {}
        }
        for message in &commit.sent {
            self.stats.sent += 1;
            if !self.outbox.insert(message.key.clone()) {
                let detail = format!("entry {} sends {:?} again", entry.index, message.key);
                self.violation(Invariant::MessagesOnce, detail);
            }
        }
        for change in &commit.timers {
            self.timer(entry.index, change);
        }
        office::erasure::count(&mut self.stats, &commit);
        if let Some(services) = &mut self.services {
            services.committed(entry.index, &commit, self.time_ms);
            self.check_services();
        }
        if let Some(Err(error)) = self.office.as_mut().map(|ledger| office::check::committed(ledger, &commit))
        {
            self.violation(Invariant::SameState, format!("entry {} cannot be read: {error}", entry.index));
        }
        self.check_office();
        if commit.entity.kind() == okno_domain::entity::Kind::File.name() {
            self.file_commits.push((entry.index, commit));
        }
    }

    /// Collects the violations found by the hall and channel checkers.
    pub fn check_services(&mut self) {
        let found = self.services.as_mut().map(ServiceCheckers::take_violations).unwrap_or_default();
        for (id, detail) in found {
            self.violation(id, detail);
        }
    }

    /// Collects the violations found by the office checker.
    pub fn check_office(&mut self) {
        for (id, detail) in self.office.as_mut().map(Ledger::take_breaches).unwrap_or_default() {
            self.violation(id, detail);
        }
    }

    pub fn facts(&self) -> Facts {
        let office = self.office.as_ref().map(Ledger::facts).unwrap_or_default();
        Facts { office, ..self.services.as_ref().map(ServiceCheckers::facts).unwrap_or_default() }
    }

    fn timer(&mut self, index: u64, change: &TimerChange) {
        match change {
            TimerChange::Set(key) => {
                self.stats.timers_set += 1;
                if !self.timers.insert(key.clone()) {
                    self.violation(Invariant::TimersOnce, format!("entry {index} sets {key:?} again"));
                }
            }
            TimerChange::Clear(key) => {
                self.stats.timers_cleared += u64::from(self.timers.remove(key));
            }
            TimerChange::Fire(key) => {
                self.stats.timers_fired += 1;
                if !self.timers.remove(key) {
                    self.violation(
                        Invariant::TimersOnce,
                        format!("entry {index} fires {key:?}, which is not set"),
                    );
                } else if self.time_ms < key.due_ms {
                    let early = key.due_ms - self.time_ms;
                    self.violation(
                        Invariant::TimersOnce,
                        format!("entry {index} fires {key:?} {early} ms early"),
                    );
                }
            }
        }
    }

    /// Checks a leader's timestamp `time_ms` against `bound_ms`, the latest time that the clocks it hears can
    /// justify.
    pub fn stamped(&mut self, node: usize, time_ms: i64, bound_ms: i64) {
        if time_ms > bound_ms.max(self.time_ms) {
            let ahead = time_ms - bound_ms;
            let detail =
                format!("node {} stamps {ahead} ms beyond the median of the clocks it hears", node + 1);
            self.violation(Invariant::TimersOnce, detail);
        }
    }

    /// Records that a caller received a success response for the entry at `index`.
    pub fn acknowledged(&mut self, index: u64) {
        self.stats.acknowledged += 1;
        *self.acknowledged.entry(index).or_default() += 1;
    }

    /// Records the current size of a bounded resource and checks it against its limit.
    pub fn peak(&mut self, name: &'static str, value: usize, bound: usize) {
        let peak = self.peaks.entry(name).or_insert((0, bound));
        if value > peak.0 {
            *peak = (value, bound);
            if value > bound {
                self.violation(Invariant::MemoryBounded, format!("{name}: {value}, bounded by {bound}"));
            }
        }
    }

    pub fn peaks(&self) -> impl Iterator<Item = (&'static str, usize, usize)> {
        self.peaks.iter().map(|(name, (value, bound))| (*name, *value, *bound))
    }

    // The expected state, with which the stores are compared at the end.

    pub fn outbox(&self) -> &BTreeSet<MessageKey> {
        &self.outbox
    }
    pub fn timers(&self) -> &BTreeSet<TimerKey> {
        &self.timers
    }
    pub fn time_ms(&self) -> i64 {
        self.time_ms
    }
    pub fn base(&self) -> u64 {
        self.base
    }
    /// The highest index any node applied.
    pub fn last(&self) -> u64 {
        self.base + self.rows.len() as u64
    }
    /// Returns the log indexes that were acknowledged to callers.
    pub fn acknowledged_indexes(&self) -> impl Iterator<Item = u64> {
        self.acknowledged.keys().copied()
    }

    /// Returns one result for each invariant that the monitor checks.
    pub fn results(&self) -> Vec<CheckResult> {
        let f = &self.stats;
        let Facts { hall, exchange, office, custody } = self.facts();
        let summary = |id: Invariant| match id {
            Invariant::OneLeader => Some(format!("{} terms had a leader", f.terms)),
            Invariant::SameState => Some(format!("{} entries applied, the same everywhere", self.rows.len())),
            Invariant::MessagesOnce => {
                Some(format!("{} sent, {} consumed, {} buried", f.sent, f.consumed, f.buried))
            }
            Invariant::TimersOnce => {
                Some(format!("{} set, {} fired, {} cleared", f.timers_set, f.timers_fired, f.timers_cleared))
            }
            Invariant::MemoryBounded => Some(format!("{} bounds watched", self.peaks.len())),
            Invariant::Acknowledged => Some(format!("{} answers of success", f.acknowledged)),
            Invariant::JournalWhole => Some("every node's chain recomputed".into()),
            Invariant::Progress => Some("everybody was answered and all nodes are equally far".into()),
            Invariant::QuorumServes | Invariant::HealthTrue if self.lasting => {
                Some("every node was called under lasting faults".into())
            }
            Invariant::FailsOver if self.failover => Some("a leader ended, froze or was suspected".into()),
            Invariant::FloodContained if self.flood => {
                Some("a caller flooded the cluster beside a clerk".into())
            }
            Invariant::CoreValid => Some("every turn was validated".into()),
            Invariant::StopsWhenWrong => Some("no sound node stopped, no damaged one served".into()),
            Invariant::LevelFirst => Some(format!("{} entries in forms their level allows", self.rows.len())),
            Invariant::NeighboursUnharmed => Some("no panic ended a process".into()),
            Invariant::TicketKept => Some(format!("{} tickets, {} times told of", hall.taken, hall.reported)),
            Invariant::TicketOnce => Some(format!("{} calls, {} visits", hall.called, hall.served)),
            Invariant::NumbersUnique => Some(format!("{} numbers", hall.taken)),
            Invariant::SlotOnce => Some(format!("{} slots booked", hall.slots)),
            Invariant::FairTurn => Some(format!("{} calls", hall.called)),
            Invariant::DeferredBack => Some(format!("{} came back", hall.came_back)),
            Invariant::WindowAttended => {
                Some(format!("{} windows left, {} visitors returned", hall.unattended, hall.to_head))
            }
            Invariant::OutsideOnce => Some(format!(
                "{} events taken, {} told, {} refused to strangers",
                hall.outside, hall.sent_outside, hall.foreign
            )),
            Invariant::AnsweredOnce => {
                Some(format!("{} requests, {} answered", exchange.asked, exchange.answered))
            }
            Invariant::TokenNewest => Some(format!(
                "{} deliveries, {} lapsed, {} old tokens refused",
                exchange.handed, exchange.lapsed, exchange.old_tokens
            )),
            Invariant::BodiesKept => Some(format!("{} bodies", exchange.bodies)),
            Invariant::LeaseKept => Some(format!(
                "{} acknowledged, {} given back, {} lapsed unheard, {} overdue ({} of an earlier leader), {} gone",
                exchange.acknowledged,
                exchange.given_back,
                exchange.unheard,
                exchange.overdue,
                exchange.overdue_anew,
                exchange.gone
            )),
            Invariant::AsksBounded => Some(format!(
                "{} requests within requests, {} told back, {} of them expired, {} beyond a bound",
                exchange.within, exchange.within_answered, exchange.within_expired, exchange.impossible
            )),
            Invariant::LetterOnce => {
                Some(format!("{} letters, {} came again", exchange.letters, exchange.letters_again))
            }
            Invariant::PaperHeld => Some(format!(
                "{} arrivals, {} results issued elsewhere",
                custody.arrivals, custody.issued_elsewhere
            )),
            Invariant::FilesKept => Some(format!(
                "{} files committed, {} removed; {} copies fetched, {} dropped, {} lost unsynced",
                f.files_stored, f.files_removed, f.files_fetched, f.files_dropped, f.files_unsynced
            )),
            Invariant::OfficeKept | Invariant::OfficeOrder => Some(format!(
                "{} done by the cluster, {} alone, {} on both sides; {} tasks",
                office.linked, office.offline, office.crossed, office.tasks
            )),
            Invariant::ReceiptTrue | Invariant::CaseNumberOnce => {
                Some(format!("{} receipts, {} given alone", office.receipts, office.receipts_offline))
            }
            Invariant::OfficeGoesOn => {
                Some(format!("{} waited, {} ms at most", office.waits, office.wait_max_ms))
            }
            Invariant::OfficeReturns | Invariant::OneHallOwner => {
                Some(format!("{} reunions", office.reunions))
            }
            Invariant::ErasedStays | Invariant::ErasedGone => {
                Some(format!("{} cases erased, {} reports on them discarded", f.erased, f.discarded))
            }
            Invariant::OfficeFenced => Some(format!("{} papers of machines given up", office.admitted)),
            _ => None,
        };
        Invariant::ALL
            .iter()
            .filter_map(|id| {
                let reported: Vec<&str> = self
                    .violations
                    .iter()
                    .filter(|(of, _)| of == id)
                    .map(|(_, detail)| detail.as_str())
                    .collect();
                if self.broken.contains(id) {
                    return Some(CheckResult { id: *id, held: false, detail: reported.join("; ") });
                }
                summary(*id).map(|detail| CheckResult { id: *id, held: true, detail })
            })
            .collect()
    }
}
