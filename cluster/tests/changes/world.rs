//! A virtual cluster with membership changes, driven by scripts and random steps. It has real logs, states,
//! identities and snapshots in memory, a network of queues, and manually advanced time.
//!
//! Unlike the one in `tests/world`, it applies real commits, because member tables and snapshots are built
//! from them.

mod members;

use super::show::{show_change, show_table};
use okno_cluster::{
    api::{Lane, NodeId, Proposal, ProposalOutcome, Role, Settled},
    core::{
        change::{Configured, PeerInfo},
        driver::{Driver, Timing},
        event::{Effects, Event, Persist},
        moved::AddressOverrides,
        open::open,
        retention::{self, Retention},
        steps::{self, ReachedChange},
        table::{Answers, Table},
    },
    settings::FEATURE_LEVEL,
};
use okno_storage::{
    commit::{Commit, CommitId, EntityKey},
    identity::{Identity, IdentityRecord, Member},
    log::{EntryKind, LogEntry, LogStore},
    members::MemberChange,
    memory::{MemoryEngine, MemoryIdentity},
    snapshot::{Candidate, DatabaseHome, MemoryDisk, MemoryHome, Receiver, SnapshotOrigin, Source},
    state::{AppliedSlice, StateStore},
};
use raft::eraftpb::{Message, MessageType};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt::Write as _,
    sync::Arc,
};
use uuid::Uuid;

pub const TICK_MS: u64 = 50;
/// The number of entries that a learner may lag and still be promoted.
pub const CAUGHT_UP: u64 = 8;
const CHUNK: usize = 4_096;

/// The in-memory state of a running node.
pub struct Process {
    pub driver: Driver,
    pub identity: Identity,
    pub log: LogStore,
    pub state: StateStore,
    home: MemoryHome,
    table: Table,
    watermark: u64,
    reached: Option<(LogEntry, ReachedChange)>,
    /// Raft's result for the reached change, held while the node is `late`.
    configured: Option<Configured>,
    source: Option<Arc<dyn Source>>,
    candidates: BTreeMap<u64, (Candidate, NodeId)>,
    founded: bool,
    held: Option<Persist>,
    known: PeerInfo,
    closed: bool,
}

pub struct Node {
    pub live: Option<Process>,
    disk: MemoryDisk,
    medium: MemoryIdentity,
    /// True if the node's appends are held.
    pub slow: bool,
    /// True if the node applies nothing until it restarts.
    pub lags: bool,
    /// True if applying a membership change is delayed after raft has adopted it.
    pub late: bool,
    /// Addresses given to the node while it was stopped.
    pub moved: AddressOverrides,
    /// The reason why the node did not start, or closed itself.
    pub why: Option<String>,
}

pub enum Packet {
    Raft(Message),
    Snapshot {
        message: Message,
        source: Arc<dyn Source>,
    },
    /// The result of a snapshot transfer.
    SnapshotResult {
        to: NodeId,
        about: NodeId,
        installed: bool,
    },
}

impl Packet {
    pub fn direction(&self) -> (NodeId, NodeId) {
        match self {
            Self::Raft(m) | Self::Snapshot { message: m, .. } => (m.from, m.to),
            Self::SnapshotResult { to, about, .. } => (*about, *to),
        }
    }

    fn is_commit_only(&self) -> bool {
        let Self::Raft(m) = self else { return false };
        match m.get_msg_type() {
            MessageType::MsgAppend => m.entries.is_empty(),
            kind => kind == MessageType::MsgHeartbeat,
        }
    }
}

#[derive(Default)]
pub struct World {
    pub nodes: BTreeMap<NodeId, Node>,
    pub net: VecDeque<Packet>,
    pub cuts: BTreeSet<(NodeId, NodeId)>,
    /// The (from, to) pairs that drop messages which carry only a commit index.
    pub commit_blocked: BTreeSet<(NodeId, NodeId)>,
    pub now_ms: u64,
    pub out: String,
    pub settled: Vec<(NodeId, Settled)>,
    /// The leader of each term.
    pub leaders: BTreeMap<u64, NodeId>,
    /// The hash chain at each index, as first applied.
    pub chains: BTreeMap<u64, [u8; 32]>,
    /// The number of log entries retained, or `None` to never truncate.
    pub tail: Option<u64>,
    /// True if reports of installed snapshots are lost, so that the sender sees a failure.
    pub lose_install_reports: bool,
    /// The (from, to) pairs of snapshots in transit.
    sending: BTreeSet<(NodeId, NodeId)>,
    /// The nodes that crash right after installing a snapshot, before reporting it.
    pub ends_after_install: BTreeSet<NodeId>,
    pub snapshots: u64,
    pub changes: u64,
    founders: Vec<Member>,
    proposed: u64,
    received: u64,
}

fn timing() -> Timing {
    Timing {
        heartbeat_ticks: 2,
        election_ticks: (10, 20),
        limits: Default::default(),
        caught_up: CAUGHT_UP,
        seed: 7,
    }
}

fn cluster() -> Uuid {
    Uuid::from_u128(9)
}

fn address(id: NodeId) -> String {
    format!("n{id}.test:1")
}

/// Builds a commit that changes nothing, so that its log position does not matter.
fn commit(number: u64, term: u64) -> Commit {
    let entity = EntityKey::parse("case/one").expect("in the right form");
    Commit::bare(entity, CommitId { term, counter: 5_000 + number }, CommitId::NONE, 0)
}

impl World {
    pub fn found(&mut self, count: u64) {
        self.founders = (1..=count).map(|id| Member { node_id: id, peer_address: address(id) }).collect();
        for id in 1..=count {
            self.init(id, false);
        }
        for id in 1..=count {
            self.start(id);
        }
    }

    fn init(&mut self, id: NodeId, joined: bool) {
        let incarnation = |id: NodeId| Uuid::from_u128(u128::from(id));
        let pins = self.founders.iter().map(|m| (m.node_id, incarnation(m.node_id)));
        let mut record = IdentityRecord {
            pins: if joined { Vec::new() } else { pins.collect() },
            ..IdentityRecord::new(cluster(), id, incarnation(id), self.founders.clone())
        };
        record.later.joined = joined;
        let medium = MemoryIdentity::new();
        Identity::create(Box::new(medium.clone()), record).expect("memory");
        let disk = MemoryDisk::new("db", MemoryEngine::new());
        self.nodes.insert(
            id,
            Node {
                live: None,
                disk,
                medium,
                slow: false,
                lags: false,
                late: false,
                moved: AddressOverrides::default(),
                why: None,
            },
        );
    }

    /// Starts a node as if after `okno init --join`.
    pub fn join(&mut self, id: NodeId) {
        self.init(id, true);
        self.start(id);
    }

    pub fn start(&mut self, id: NodeId) {
        let boot = self.now_ms;
        let n = self.nodes.get_mut(&id).expect("known");
        let identity = Identity::open(Box::new(n.medium.clone())).expect("memory");
        let record = identity.record().clone();
        let home = MemoryHome::new(&n.disk, &record.live_directory).expect("what identity names is there");
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let opened = open(&home.engine(), &record, timing(), boot, &logger).expect("memory");
        let driver = match opened.driver {
            Ok(driver) => driver,
            Err(wrong) => {
                n.why = Some(wrong.reason);
                return;
            }
        };
        let applied = opened.state.position().index;
        n.live = Some(Process {
            driver,
            identity,
            log: opened.log,
            state: opened.state,
            home,
            table: Table::new(applied),
            watermark: applied,
            reached: None,
            configured: None,
            source: None,
            candidates: BTreeMap::new(),
            founded: opened.founded,
            held: None,
            known: PeerInfo::default(),
            closed: false,
        });
    }

    /// Crashes a node, losing its unsynced writes.
    pub fn crash(&mut self, id: NodeId) {
        let n = self.nodes.get_mut(&id).expect("known");
        let Some(live) = n.live.take() else { return };
        let directory = live.identity.record().live_directory.clone();
        // Leave staged snapshots behind as orphaned directories.
        live.candidates.into_values().for_each(std::mem::forget);
        (n.slow, n.lags, n.late) = (false, false, false);
        n.disk = n.disk.crash(&directory, 0, |loose| loose / 2);
        self.net.retain(|packet| packet.direction().1 != id);
        // A sender always learns that a transfer has ended.
        self.sending.retain(|(from, _)| *from != id);
        let broken: Vec<_> = self.sending.iter().copied().filter(|(_, to)| *to == id).collect();
        for (from, to) in broken {
            self.report_transfer(from, to, false);
        }
    }

    pub fn live(&self, id: NodeId) -> Option<&Process> {
        self.nodes.get(&id)?.live.as_ref().filter(|live| !live.closed)
    }

    fn live_mut(&mut self, id: NodeId) -> Option<&mut Process> {
        self.nodes.get_mut(&id)?.live.as_mut()
    }

    pub fn log_line(&mut self, text: std::fmt::Arguments<'_>) {
        writeln!(self.out, "{text}").expect("string");
    }

    /// Builds a node's peer information. It knows every level and hears every member not cut off.
    pub fn peer_info(&self, id: NodeId) -> Option<PeerInfo> {
        let live = self.live(id)?;
        let table = live.state.members().ok()?;
        let up: BTreeSet<NodeId> =
            self.nodes.keys().copied().filter(|n| *n != id && self.live(*n).is_some()).collect();
        let heard = up.iter().copied().filter(|n| !self.cuts.contains(&(*n, id)) && table.get(*n).is_some());
        Some(PeerInfo {
            complete: None,
            level: FEATURE_LEVEL,
            levels: self.nodes.keys().map(|n| (*n, FEATURE_LEVEL)).collect(),
            reachable: heard.collect(),
            new_addresses: self.nodes[&id].moved.pending(&table),
            admitted: self.nodes.keys().copied().filter(|n| !table.is_removed(*n)).collect(),
            ..PeerInfo::default()
        })
    }

    pub fn feed(&mut self, id: NodeId, events: Vec<Event>) {
        let now = self.now_ms;
        let Some(live) = self.live_mut(id).filter(|live| !live.closed) else { return };
        let fx = live.driver.on(events, now);
        assert_eq!(live.driver.validate(), Ok(()), "node {id}");
        self.perform(id, fx);
    }

    fn proposal(&mut self, id: NodeId) -> Event {
        self.proposed += 1;
        let number = self.proposed;
        let term = self.live(id).map_or(0, |live| live.driver.term());
        let data = commit(number, term).encode().expect("small");
        Event::Propose(vec![Proposal { lane: Lane { shard: 0, activation: number }, seq: 1, term, data }])
    }

    pub fn propose(&mut self, id: NodeId) -> u64 {
        let event = self.proposal(id);
        self.feed(id, vec![event]);
        self.proposed
    }

    /// Requests a change, preceded by `after` proposals in the same turn.
    pub fn change(&mut self, id: NodeId, change: MemberChange, dry_run: bool, after: u64) {
        let mut events: Vec<Event> = (0..after).map(|_| self.proposal(id)).collect();
        events.push(Event::Change { ticket: 1, change, dry_run });
        self.feed(id, events);
    }

    fn perform(&mut self, id: NodeId, mut fx: Effects) {
        let persist = fx.persist.take();
        let Some(live) = self.live_mut(id) else { return };
        let answers = steps::register(&mut live.table, &mut fx);
        self.settle(id, answers);
        if let Some(role) = fx.role
            && let Role::Leader { ready } = role.role
        {
            let other = *self.leaders.entry(role.term).or_insert(id);
            assert_eq!(other, id, "two leaders in term {}", role.term);
            if ready {
                self.log_line(format_args!("n{id} leads in term {}", role.term));
            }
        }
        for (_, result) in std::mem::take(&mut fx.changes) {
            let text = show_change(&result.map(|c| (c.index, c.plan)));
            self.log_line(format_args!("n{id} change: {text}"));
        }
        for (_, result) in std::mem::take(&mut fx.transfers) {
            self.log_line(format_args!("n{id} transfer: {result:?}"));
        }
        self.net.extend(std::mem::take(&mut fx.messages).into_iter().map(Packet::Raft));
        for copy in std::mem::take(&mut fx.discard) {
            let taken = self.live_mut(id).and_then(|live| live.candidates.remove(&copy));
            if let Some((_, from)) = taken {
                self.report_transfer(from, id, false);
            }
        }
        if fx.drop_snapshot
            && let Some(live) = self.live_mut(id)
        {
            live.source = None;
        }
        if fx.take_snapshot {
            self.take_snapshot(id);
        }
        for message in std::mem::take(&mut fx.send_snapshots) {
            self.send_snapshot(id, message);
        }
        if let Some(configured) = fx.configured.take() {
            let late = self.nodes[&id].late;
            match self.live_mut(id) {
                Some(live) if late => live.configured = Some(configured),
                _ => self.configured(id, configured),
            }
        }
        if let Some(why) = fx.quarantine.take() {
            self.close(id, &why.reason);
        }
        if let Some(mark) = fx.synced
            && let Some(live) = self.live_mut(id)
        {
            steps::record_synced(&mut live.identity, mark).expect("memory");
        }
        if let Some(watermark) = fx.watermark
            && let Some(live) = self.live_mut(id)
        {
            live.watermark = live.watermark.max(watermark);
        }
        self.apply(id);
        if let Some(term) = fx.found {
            let record = self.live(id).map(|live| live.identity.record().clone());
            let commit = record.and_then(|record| steps::founding_commit(&record, term, 0));
            if let Some(commit) = commit {
                let data = commit.encode().expect("small");
                self.feed(id, vec![Event::Found { term, data }]);
            }
        }
        if let Some(persist) = persist {
            let slow = self.nodes[&id].slow;
            let Some(live) = self.live_mut(id) else { return };
            if slow {
                assert!(live.held.is_none(), "one append at a time");
                live.held = Some(persist);
            } else {
                self.persist(id, persist);
            }
        }
    }

    /// Completes an append or a snapshot installation.
    fn persist(&mut self, id: NodeId, persist: Persist) {
        let sequence = persist.sequence;
        let Some(live) = self.live_mut(id) else { return };
        let Some(install) = persist.install else {
            steps::persist(&mut live.identity, &live.log, persist).expect("memory");
            return self.feed(id, vec![Event::Persisted(sequence)]);
        };
        let Some((candidate, from)) = live.candidates.remove(&install.snapshot) else { return };
        live.reached = None;
        let table = steps::install(candidate, &mut live.identity, &live.log, &mut live.state, persist);
        let table = table.expect("a copy that was checked");
        let mut answers = Answers::default();
        live.table.jump(install.index, &mut answers);
        live.founded = true;
        self.settle(id, answers);
        self.snapshots += 1;
        self.log_line(format_args!("n{id} is a copy of {}", install.index));
        let chain = self.live(id).map(|live| live.state.position().chain);
        self.check_chain(install.index, chain.expect("it is up"));
        if self.ends_after_install.remove(&id) {
            return self.crash(id);
        }
        self.report_transfer(from, id, true);
        self.feed(id, vec![Event::Installed { table }, Event::Persisted(sequence)]);
    }

    pub fn flush(&mut self, id: NodeId) {
        self.nodes.get_mut(&id).expect("known").slow = false;
        if let Some(persist) = self.live_mut(id).and_then(|live| live.held.take()) {
            self.persist(id, persist);
        }
    }

    fn close(&mut self, id: NodeId, why: &str) {
        self.log_line(format_args!("n{id} closes: {why}"));
        let n = self.nodes.get_mut(&id).expect("known");
        n.why = Some(why.to_owned());
        let Some(live) = n.live.as_mut() else { return };
        live.closed = true;
        let fx = live.driver.on([Event::Close], self.now_ms);
        let mut answers = steps::register(&mut live.table, &mut { fx });
        live.table.close(okno_cluster::api::Unknown::Closed, &mut answers);
        self.settle(id, answers);
    }

    /// Applies committed entries, stopping at a membership change that awaits the driver.
    fn apply(&mut self, id: NodeId) {
        if self.nodes[&id].lags {
            return;
        }
        loop {
            let Some(live) = self.live_mut(id).filter(|live| !live.closed && live.reached.is_none()) else {
                return;
            };
            let watermark = live.watermark;
            let entries = steps::next_slice(&live.state, &live.log, watermark).expect("the log holds it");
            let Some(first) = entries.first().cloned() else { return };
            if first.kind == EntryKind::Configuration {
                match steps::decode_change(&live.state, &first).expect("known bytes") {
                    Some(reached) => {
                        let event = reached.event();
                        live.reached = Some((first, reached));
                        self.feed(id, vec![event]);
                        continue;
                    }
                    None => {
                        let slice = steps::apply_configuration(&mut live.state, &first, watermark, None);
                        self.applied(id, &slice.expect("applies"));
                        continue;
                    }
                }
            }
            let slice = live.state.apply(&entries, watermark).expect("applies");
            self.applied(id, &slice);
        }
    }

    fn applied(&mut self, id: NodeId, slice: &AppliedSlice) {
        let Some(live) = self.live_mut(id) else { return };
        let pins = live.identity.record().pins.clone();
        let pins = (!live.identity.record().later.joined).then_some(pins);
        let founding = steps::founded(&live.state, slice, cluster(), pins.as_deref()).expect("memory");
        if let Some(founding) = founding {
            assert!(founding.agrees);
            live.founded = true;
        }
        let mut answers = Answers::default();
        live.table.settle(slice, &mut answers);
        let (index, founded, chain) = (slice.last, live.founded, live.state.position().chain);
        self.settle(id, answers);
        self.check_chain(index, chain);
        self.feed(id, vec![Event::Applied { index, founded }]);
    }

    /// Asserts that all nodes have the same hash chain at this index.
    fn check_chain(&mut self, index: u64, chain: [u8; 32]) {
        let known = *self.chains.entry(index).or_insert(chain);
        assert_eq!(known, chain, "chains differ at {index}");
    }

    fn settle(&mut self, id: NodeId, answers: Answers) {
        for answer in answers.settled {
            let settled = answer.settled;
            match &settled.outcome {
                ProposalOutcome::Applied { index } => {
                    self.log_line(format_args!(
                        "n{id} proposal {}: applied at {index}",
                        settled.lane.activation
                    ));
                }
                other => self.log_line(format_args!("n{id} proposal {}: {other:?}", settled.lane.activation)),
            }
            self.settled.push((id, settled));
        }
    }

    // Snapshots.

    fn take_snapshot(&mut self, id: NodeId) {
        let Some(live) = self.live_mut(id) else { return };
        let genesis = live.identity.record().genesis_chain();
        let of = SnapshotOrigin { cluster: cluster(), generation: 1, genesis, node_id: id };
        let source = live.home.take(&of, &mut |_| true).expect("sound");
        let info = steps::snapshot_info(source.manifest()).expect("sound");
        live.source = Some(source);
        self.log_line(format_args!("n{id} takes a copy of {}", info.index));
        self.feed(id, vec![Event::SnapshotTaken(Some(info))]);
    }

    fn send_snapshot(&mut self, id: NodeId, message: Message) {
        let index = message.get_snapshot().get_metadata().index;
        let source = self.live(id).and_then(|live| live.source.clone());
        match source.filter(|s| s.manifest().index == index) {
            Some(source) => {
                self.sending.insert((id, message.to));
                self.net.push_back(Packet::Snapshot { message, source });
            }
            None => self.feed(id, vec![Event::SnapshotSent { to: message.to, installed: false }]),
        }
    }

    fn report_transfer(&mut self, to: NodeId, about: NodeId, installed: bool) {
        self.sending.remove(&(to, about));
        self.net.push_back(Packet::SnapshotResult {
            to,
            about,
            installed: installed && !self.lose_install_reports,
        });
    }

    fn receive_snapshot(&mut self, message: Message, source: &Arc<dyn Source>) {
        let (from, to) = (message.from, message.to);
        self.received += 1;
        let copy = self.received;
        let Some(live) = self.live_mut(to).filter(|live| !live.closed) else {
            return self.report_transfer(from, to, false);
        };
        let manifest = source.manifest().clone();
        let applied = live.state.position().index;
        let checked =
            okno_storage::snapshot::check(&manifest, live.identity.record(), applied, FEATURE_LEVEL);
        if let Err(why) = checked {
            self.log_line(format_args!("n{to} refuses a copy: {why}"));
            self.report_transfer(from, to, false);
            if matches!(why, okno_storage::snapshot::SnapshotError::Old { .. }) {
                self.feed(to, vec![Event::SnapshotNotNeeded { from, message: Box::new(message) }]);
            }
            return;
        }
        let place = live.home.incoming().expect("memory");
        let mut receiver = Receiver::begin(manifest, place, &mut |_| true).expect("memory");
        while let Some(at) = receiver.wanted() {
            let data = source.read(at.file, at.offset, CHUNK).expect("memory");
            receiver.put(at, &data, crc32c::crc32c(&data)).expect("memory");
        }
        let candidate = live.home.candidate(receiver).expect("sound");
        live.candidates.insert(copy, (candidate, from));
        self.feed(to, vec![Event::SnapshotReceived { from, message: Box::new(message), snapshot: copy }]);
    }

    pub fn deliver_packet(&mut self, packet: Packet) {
        match packet {
            Packet::Raft(m) => {
                let (from, to) = (m.from, m.to);
                // A node that has applied a removal has no link to the removed node.
                let removed = self.live(to).and_then(|l| l.state.members().ok());
                if !removed.is_some_and(|table| table.is_removed(from)) {
                    self.feed(to, vec![Event::Messages { from, messages: vec![m] }]);
                }
            }
            Packet::Snapshot { message, source } => self.receive_snapshot(message, &source),
            Packet::SnapshotResult { to, about, installed } => {
                self.feed(to, vec![Event::SnapshotSent { to: about, installed }]);
            }
        }
    }

    /// Delivers packets until the network is empty.
    pub fn deliver(&mut self) {
        while let Some(packet) = self.net.pop_front() {
            if !self.cuts.contains(&packet.direction()) {
                if !(self.commit_blocked.contains(&packet.direction()) && packet.is_commit_only()) {
                    self.deliver_packet(packet);
                }
            } else if let Packet::Snapshot { message, .. } = packet {
                self.feed(message.from, vec![Event::SnapshotSent { to: message.to, installed: false }]);
            }
        }
    }

    pub fn tick_one(&mut self, id: NodeId) {
        let known = self.peer_info(id);
        let tail = self.tail;
        let Some(live) = self.live_mut(id).filter(|live| !live.closed) else { return };
        let mut events = Vec::new();
        if let Some(known) = known.filter(|known| *known != live.known) {
            live.known = known.clone();
            events.push(Event::PeerInfo(Box::new(known)));
        }
        events.push(Event::Tick);
        if let Some(tail) = tail.filter(|_| !live.driver.is_waiting()) {
            let info = retention::LogPositions {
                first_index: live.log.first_index(),
                last_index: live.driver.last_index(),
                applied: live.driver.applied(),
                others: &[],
                pinned: live.driver.pinned_from(),
                too_large: 0,
            };
            let through = retention::truncate_through(Retention { tail, bytes_max: u64::MAX }, info);
            live.log.cut(through).expect("it is applied");
        }
        self.feed(id, events);
    }

    pub fn tick(&mut self, only: Option<NodeId>) {
        self.now_ms += TICK_MS;
        let ids: Vec<NodeId> =
            self.nodes.keys().copied().filter(|id| only.is_none_or(|o| o == *id)).collect();
        for id in ids {
            self.tick_one(id);
        }
        self.deliver();
    }

    pub fn status(&self) -> String {
        let mut out = String::new();
        for (id, n) in &self.nodes {
            let Some(live) = self.live(*id) else {
                let why = n.why.as_deref().unwrap_or("down");
                writeln!(out, "n{id} is out: {why}").expect("string");
                continue;
            };
            let role = match live.driver.role().role {
                Role::Leader { .. } => "leads".to_owned(),
                Role::Follower { leader: Some(l) } => format!("follows n{l}"),
                Role::Follower { leader: None } => "follows nobody".to_owned(),
                Role::Candidate => "campaigns".to_owned(),
            };
            let table = show_table(live.driver.table());
            let (first, last, applied) =
                (live.log.first_index(), live.log.last_index(), live.state.position().index);
            writeln!(out, "n{id} {role}; log {first}..={last}, applied {applied}; {table}").expect("string");
        }
        out
    }
}

/// Builds the change that `oknoctl member add` requests.
pub fn add(id: NodeId) -> MemberChange {
    MemberChange::AddLearner { node_id: id, peer_address: address(id), incarnation: None }
}
