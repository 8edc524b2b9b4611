//! The final phase of a run: faults stop, clients finish, the cluster settles, and all stores are compared
//! with each other and with the observed history.

use crate::{
    clients::{exchange::Exchange, hall::StationStatus, places, translate},
    core::Core,
    node::Process,
    port::Clients,
    services::{ServiceCheckers, channels_settled},
    world::World,
};
use okno_checks::{history::Final, invariants::Invariant};
use okno_storage::{chain_step, error::StorageError, state::JournalEntry};
use std::collections::BTreeSet;

/// The virtual time within which, after faults stop, all calls must be answered and all nodes must catch up.
/// It covers an election, the courier's longest backoff (30 s), a shard's query and a client's timeout.
pub const SETTLE_US: u64 = 120_000_000;
/// The time after faults stop within which every window must know whether its workstation is connected.
const ATTENDED_US: u64 = 30_000_000;
/// The final clock jump, long enough for all postponed visitors to be due and all grace periods to expire.
const LATER_MS: i64 = (places::PUT_OFF_MINUTES_MAX as i64 + 3) * 60_000;
/// How far beyond the latest applied timestamp the clocks are advanced when they catch up with it. It exceeds
/// a channel's pacing, retry and circuit breaker delays.
const PAUSES_MS: i64 = 5_000;
/// The allowed lag of replicated time behind the clocks, which is up to a minute in an idle cluster.
const LAG_MS: i64 = 62_000;
/// The interval between checks of whether the cluster has settled.
const POLL_EVERY_US: u64 = 100_000;
/// The outcome codes of entries that may have been acknowledged to a caller: applied and duplicate.
const ACKNOWLEDGED: [u8; 2] = [1, 2];
const PAGE: usize = 4_096;
/// The maximum number of clock jumps to catch up with future timestamps. Such timestamps come from leaders of
/// the fault phase, so this allows one per leader plus a margin. A cluster that keeps running ahead of
/// correct clocks exceeds the limit and fails to settle.
const CATCH_UPS_MAX: u32 = 16;

impl World {
    /// Runs until the cluster has settled. Returns false, and records a violation, on timeout.
    pub fn settle(&mut self) -> bool {
        self.clients.wind_down();
        let (until, attended) = (self.w.now + SETTLE_US, self.w.now + ATTENDED_US);
        if self.clients.hall.is_some() {
            self.advance_clocks(LATER_MS);
        }
        let (mut next_poll, mut caught_up) = (self.w.now, 0);
        while self.w.now < until {
            self.step();
            if self.w.now >= next_poll {
                next_poll = self.w.now + POLL_EVERY_US;
                if caught_up < CATCH_UPS_MAX && self.catch_up() {
                    caught_up += 1;
                }
                self.maintain_members();
                self.maintain_files();
                self.check_stations(attended);
                if !self.release() && self.is_settled() {
                    return true;
                }
            }
        }
        let why = self.unsettled_reason();
        self.w.watch.violation(
            Invariant::Progress,
            format!("not at rest {} s after the faults ended: {why}", SETTLE_US / 1_000_000),
        );
        false
    }

    /// Advances the clocks past the latest applied timestamp, and returns true if that was necessary.
    ///
    /// A leader that heard fewer than three clocks may have stamped times far in the future, and such an
    /// entry may be applied after the faults stop. Channel pauses and grace periods then last until the
    /// clocks reach that time.
    fn catch_up(&mut self) -> bool {
        let behind_ms = self.stamped_ms() - self.w.true_ms();
        let waits = behind_ms > 0 && (self.clients.hall.is_some() || self.clients.exchange.is_some());
        if waits {
            self.advance_clocks(behind_ms + PAUSES_MS);
        }
        waits
    }

    /// Returns the latest timestamp that any node has applied.
    fn stamped_ms(&self) -> i64 {
        let lives = self.hosts.iter().filter_map(|machine| machine.process.as_ref());
        lives.map(|live| live.reader.applied().1).max().unwrap_or_default()
    }

    fn is_settled(&self) -> bool {
        self.clients.idle()
            && self.all_caught_up()
            && self.members_settled()
            && self.files_settled()
            && self.office_unsettled_reason().is_none()
            && self.ready_leader().is_some_and(|leader| self.drained(leader) && self.services_settled(leader))
    }

    /// Returns the windows that do not yet know whether their workstations are connected.
    fn stale_stations(&self) -> Vec<StationStatus> {
        match (&self.w.watch.services, &self.clients.hall) {
            (Some(services), Some(hall)) => services.stale_stations(hall.stations()),
            _ => Vec::new(),
        }
    }

    /// Checks that windows learn the connection status of their workstations by the deadline `by` (R-R1).
    fn check_stations(&mut self, by: u64) {
        if self.w.now < by || self.w.watch.broken() {
            return;
        }
        let stale_stations = self.stale_stations();
        if !stale_stations.is_empty() {
            let seconds = ATTENDED_US / 1_000_000;
            let detail =
                format!("{seconds} s after the faults ended the queue does not know of {stale_stations:?}");
            self.w.watch.violation(Invariant::WindowAttended, detail);
        }
    }

    /// Returns true if postponed visitors are back in the queue, every window is attended or vacated, and
    /// channels are empty.
    fn services_settled(&self, leader: usize) -> bool {
        let Some(live) = self.hosts[leader].process.as_ref().filter(|_| self.w.watch.services.is_some())
        else {
            return true;
        };
        let later = self.clients.hall.is_none() || live.reader.applied().1 >= self.w.true_ms() - LAG_MS;
        let channels =
            self.clients.exchange.as_ref().is_none_or(|exchange| {
                channels_settled(&live.reader.view(), exchange.cases()).unwrap_or(false)
            });
        let graces = self.w.watch.services.as_ref().is_none_or(ServiceCheckers::graces_over);
        later && channels && graces && self.stale_stations().is_empty()
    }

    fn services_unsettled_reason(&self, leader: usize) -> String {
        let applied_ms = self.hosts[leader].process.as_ref().map_or(0, |live| live.reader.applied().1);
        let graces = self.w.watch.services.as_ref().is_none_or(ServiceCheckers::graces_over);
        let running = if graces { "" } else { ", a grace time runs" };
        let behind = self.w.true_ms() - applied_ms;
        format!("not heard of {:?}, replicated time {behind} ms behind{running}", self.stale_stations())
    }

    /// Returns true if the node has no pending message and no due timer.
    fn drained(&self, node: usize) -> bool {
        let Some(live) = &self.hosts[node].process else { return false };
        let view = live.reader.view();
        let messages = view.outbox(None, 1).map_or(0, |all| all.len());
        let timers = view.timers(None, live.reader.applied().1, 1).map_or(0, |all| all.len());
        messages + timers == 0
    }

    fn unsettled_reason(&self) -> String {
        let mut why = Vec::new();
        if !self.clients.idle() {
            why.push("clients wait".to_owned());
        }
        if !self.members_settled() {
            let (voters, learners): (Vec<_>, Vec<_>) =
                (self.w.table.voters().collect(), self.w.table.learners().collect());
            why.push(format!("members change: voters {voters:?}, learners {learners:?}"));
        }
        if !self.files_settled() {
            why.push("members lack files".to_owned());
        }
        why.extend(self.office_unsettled_reason());
        match self.ready_leader() {
            None => why.push("nobody leads".to_owned()),
            Some(leader) if !self.drained(leader) => why.push("messages or due timers wait".to_owned()),
            Some(leader) if !self.services_settled(leader) => {
                why.push(format!("hall or channels: {}", self.services_unsettled_reason(leader)));
            }
            Some(_) => {}
        }
        for (node, machine) in self.hosts.iter().enumerate() {
            let state = match &machine.process {
                None if machine.gone => "is out".to_owned(),
                None => "is down".to_owned(),
                Some(live) => {
                    format!("{:?} applied {} of {}", live.role.role, live.applied(), live.watermark())
                }
            };
            why.push(format!("n{} {state}", node + 1));
        }
        why.join(", ")
    }

    /// Compares the stores of all running members with each other and with the observed history.
    pub fn compare(&mut self) {
        let mut digests = BTreeSet::new();
        let members: Vec<bool> = (0..self.hosts.len()).map(|node| self.is_member(node)).collect();
        for machine in &mut self.hosts {
            let Some(live) = machine.process.as_mut().filter(|live| members[live.ix]) else { continue };
            match check_store(live, &mut self.w) {
                Ok(digest) => {
                    digests.insert((live.applied(), digest));
                }
                Err(error) => self.w.watch_unreadable(live.ix, &error.to_string()),
            }
        }
        self.compare_services();
        self.compare_office();
        if digests.len() > 1 {
            let lines: Vec<String> = digests
                .iter()
                .map(|(index, digest)| format!("{index}: {}", hex::encode(&digest[..6])))
                .collect();
            self.w.watch.violation(Invariant::SameState, format!("rows differ: {}", lines.join(", ")));
        }
    }

    /// Compares the stored state of the hall and the channels with their observed events.
    fn compare_services(&mut self) {
        let Some(mut services) = self.w.watch.services.take() else { return };
        for node in 0..self.hosts.len() {
            let Some(live) = self.hosts[node].process.as_ref().filter(|_| self.is_member(node)) else {
                continue;
            };
            let cases = self.clients.exchange.iter().flat_map(Exchange::cases);
            let time_ms = live.reader.applied().1;
            if let Err(error) = services.check_store(node as u64 + 1, &live.reader.view(), time_ms, cases) {
                self.w.watch_unreadable(node, &error.to_string());
            }
        }
        self.w.watch.services = Some(services);
        self.w.watch.check_services();
    }

    /// Returns each running member's stored state for these offices, in the checkers' format.
    pub fn finals(&mut self, offices: &[&str]) -> Vec<Final> {
        let mut finals = Vec::new();
        for machine in &self.hosts {
            let Some(live) = machine.process.as_ref().filter(|live| self.is_member(live.ix)) else {
                continue;
            };
            match translate::final_state(live.ix as u64 + 1, &live.reader.view(), offices) {
                Ok(last) => finals.push(last),
                Err(error) => self.w.watch_unreadable(live.ix, &error.to_string()),
            }
        }
        finals
    }
}

/// Checks one node's store against the observed history and returns its digest.
fn check_store(live: &Process, w: &mut Core) -> Result<[u8; 32], StorageError> {
    let view = live.reader.view();
    let name = live.ix + 1;
    let journal = journal(live)?;
    check_chain(&journal, w, name);
    let codes: Vec<(u64, u8)> = journal.iter().map(|row| (row.index, row.outcome_code)).collect();
    let lost: Vec<u64> = w
        .watch
        .acknowledged_indexes()
        .filter(|index| {
            codes
                .binary_search_by_key(index, |(at, _)| *at)
                .map_or(true, |at| !ACKNOWLEDGED.contains(&codes[at].1))
        })
        .collect();
    if !lost.is_empty() {
        w.watch.violation(
            Invariant::Acknowledged,
            format!("node {name}: acknowledged at {lost:?} and not there"),
        );
    }
    let outbox: BTreeSet<_> = view.outbox(None, usize::MAX)?.into_iter().map(|message| message.key).collect();
    if outbox != *w.watch.outbox() {
        let detail =
            format!("node {name}: {} messages wait, {} should", outbox.len(), w.watch.outbox().len());
        w.watch.violation(Invariant::MessagesOnce, detail);
    }
    let timers: BTreeSet<_> = view.timers(None, i64::MAX, usize::MAX)?.into_iter().collect();
    if timers != *w.watch.timers() {
        let detail =
            format!("node {name}: {} timers are set, {} should be", timers.len(), w.watch.timers().len());
        w.watch.violation(Invariant::TimersOnce, detail);
    }
    view.digest()
}

fn journal(live: &Process) -> Result<Vec<JournalEntry>, StorageError> {
    let view = live.reader.view();
    let mut all = Vec::new();
    loop {
        let after = all.last().map_or(0, |row: &JournalEntry| row.index);
        let page = view.journal(after, PAGE)?;
        let full = page.len() == PAGE;
        all.extend(page);
        if !full {
            return Ok(all);
        }
    }
}

/// Checks the journal's hash chain: every row must follow from the previous one.
fn check_chain(journal: &[JournalEntry], w: &mut Core, name: usize) {
    for pair in journal.windows(2) {
        let [before, row] = pair else { continue };
        let chain =
            chain_step(&before.chain, row.index, row.term, row.outcome_code, &row.events_hash(), &row.rest);
        if row.index != before.index + 1 || chain != row.chain {
            let detail = format!("node {name}: row {} does not follow from {}", row.index, before.index);
            return w.watch.violation(Invariant::JournalWhole, detail);
        }
    }
}
