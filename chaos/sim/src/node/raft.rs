//! The virtual raft thread. Its turns are production code ([`TurnRunner`],
//! [`Mailbox`](okno_cluster::core::mailbox::Mailbox)). Wake-ups, disk latency and the handling of gossip and
//! hellos are simulated, because links and alarms are.

use super::{Machine, Phase, Process, Writing, host::Disk, us};
use crate::{
    config::Kind,
    core::{Core, ExitKind},
    net::Packet,
    queue::SimEvent,
};
use okno_cluster::{
    api::{RoleState, ShardNotice, StampError},
    core::{
        agreement::Finding,
        change::PeerInfo,
        clock::{self, ClockCheck, REPORT_TTL_MS},
        event::{Event, Install, Persist, ReadId},
        latency::Slowness,
        retention::Retention,
        silence::{Due, PULSE_EVERY},
        steps,
        table::{Answers, Table, by_shard},
        turn::{self, Action, Append, Reply, Shell, TurnRunner},
    },
    settings::{ClusterSettings, GOSSIP_EVERY, level},
    shell::peers::Disagreement,
    transport::{Gossip, Hello, Refusal},
};
use okno_runtime::shard::Input;
use okno_storage::{
    error::StorageError, identity::Identity, log::LogStore, members::Members as MemberTable,
    snapshot::SnapshotError,
};
use raft::eraftpb::Message;
use rand::Rng;
use std::{
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::Arc,
};
use uuid::Uuid;

/// The simulated shell for raft turns, giving them access to the node and the world.
pub(super) struct RaftShell<'a> {
    live: &'a mut Process,
    w: &'a mut Core,
}

impl Shell for RaftShell<'_> {
    fn now_ms(&self) -> u64 {
        self.live.now_ms(self.w)
    }

    fn replicated_ms(&self) -> i64 {
        self.live.reader.applied().1
    }

    fn stamp(&self, replicated_ms: i64) -> Result<i64, StampError> {
        clock::stamp(&self.live.clock_status(self.w), self.live.wall_ms(self.w), replicated_ms)
    }

    fn check_clocks(&mut self) -> ClockCheck {
        self.live.clock_status(self.w)
    }

    fn peer_info(&self) -> PeerInfo {
        let heard = self.live.peers.reachable(self.now_ms(), REPORT_TTL_MS);
        let standings = self.live.peers.standings(&[]);
        PeerInfo { standings, ..PeerInfo::new(self.live.reader.level(), heard, &self.live.members) }
    }

    fn slowness(&self) -> Option<Slowness> {
        self.live.peers.latency.slowness(self.now_ms())
    }

    fn auto_level(&self) -> Option<u32> {
        steps::auto_level(&self.live.reader, &self.live.members, self.live.founded_here)
    }

    fn retention(&self) -> (Retention, Vec<u64>) {
        let (kept, within_ms) = self.w.retention;
        (kept, self.live.peers.positions(self.now_ms(), within_ms))
    }

    fn stores<T>(&mut self, work: impl FnOnce(&mut Identity, &LogStore) -> T) -> T {
        work(&mut self.live.identity, &self.live.log)
    }

    /// Performs the append. Its latency has already elapsed ([`Process::schedule_append`]).
    fn append(&mut self, persist: Persist) -> Result<bool, StorageError> {
        let vote = persist.vote();
        self.stores(|identity, log| steps::persist(identity, log, persist))?;
        if let Some(vote) = vote {
            // The vote is durable and about to be sent.
            self.w.watch.votes(self.live.ix, vote.term, vote.vote);
        }
        let took_us = self.w.now - self.live.raft.began_us;
        self.live.peers.latency.record_sync(took_us / 1_000);
        Ok(took_us >= us(self.w.tune.limits().disk_slow))
    }

    fn install(
        &mut self,
        install: Install,
        persist: Persist,
    ) -> Result<Option<Arc<MemberTable>>, SnapshotError> {
        self.live.install_snapshot(self.w, install, persist)
    }

    fn waiters<T>(&mut self, change: impl FnOnce(&mut Table) -> T) -> T {
        change(&mut self.live.table)
    }

    fn act(&mut self, action: Action) {
        let Self { live, w } = self;
        match action {
            Action::Pinned => {
                live.members.set_pinned();
                if live.phase == Phase::Pinning {
                    live.phase = Phase::Serving;
                }
            }
            Action::Send(_) if live.phase == Phase::Quarantined => {}
            Action::Send(messages) => w.send_raft(live.ix, messages),
            Action::Apply(watermark) => live.raise_watermark(w, watermark),
            Action::Role(role) => live.set_role(w, role),
            Action::Reply(reply) => live.reply(w, reply),
            Action::Members(table) => live.set_table(w, table),
            Action::Configured(configured) => live.configured(w, configured),
            Action::TakeSnapshot => live.begin_snapshot(w),
            Action::SendSnapshot(message) => live.send_snapshot(w, message),
            Action::DropSnapshot => live.drop_snapshot(),
            Action::Quarantine(why) => live.quarantine(w, &why.reason),
            Action::Push(event) => live.push(w, event),
            Action::Count(_) => {}
        }
    }
}

impl Process {
    // Inputs.

    /// Puts an event into the raft thread's inbox.
    pub(super) fn push(&mut self, w: &mut Core, event: Event) {
        match self.raft.mail.push(event) {
            Ok(()) => self.wake_raft(w),
            Err(event) => self.answer_unseen(w, event),
        }
    }

    pub fn messages(&mut self, w: &mut Core, from: u64, messages: Vec<Message>) {
        if self.is_open() && self.raft.mail.messages(from, messages) {
            self.wake_raft(w);
        }
    }

    pub(super) fn wake_raft(&mut self, w: &mut Core) {
        let after = w.wake_us(self.ix);
        if self.raft.wake.want(w.now + after) {
            self.at(w, after, SimEvent::Raft);
        }
    }

    pub(super) fn tick(&mut self, w: &mut Core) {
        self.raft.tick_due = true;
        // The turn that consumes this tick schedules the next one, so ticks missed during a long append are
        // skipped.
        self.wake_raft(w);
    }

    pub(super) fn unreachable(&mut self, w: &mut Core, node: usize) {
        self.push(w, Event::Unreachable(node as u64 + 1));
        self.forwards_lost(w, node);
    }

    pub(super) fn connected(&mut self, w: &mut Core, node: u64) {
        self.peers.silence.on_connected(node);
        self.push(w, Event::Connected(node));
    }

    /// Reports the applied index to the raft thread.
    pub(super) fn report_applied(&mut self, w: &mut Core, index: u64) {
        self.raft.mail.applied(index, self.founded);
        if self.role.waits_for_apply() {
            self.wake_raft(w);
        }
    }

    // Turns.

    pub(super) fn raft_turn(&mut self, w: &mut Core) {
        // The thread is blocked in an append, and checks its mailbox when that returns.
        if self.raft.append.is_some() || self.turns.is_none() {
            return;
        }
        self.raft.turns += 1;
        let mut taken = self.raft.mail.take(Vec::new());
        let tick = std::mem::take(&mut self.raft.tick_due);
        if tick {
            let next = self.clock.span_us(us(w.tune.raft.tick));
            self.at(w, next, SimEvent::Tick);
        }
        let (first, now) = (self.log.first_index(), self.now_ms(w));
        self.run_turn(w, |turns, shell| turns.begin(shell, &mut taken, tick, now));
        w.watch.stats.truncations += u64::from(self.log.first_index() > first);
    }

    /// Runs a turn up to its next append. An error ends the thread, as in production.
    fn run_turn(
        &mut self,
        w: &mut Core,
        part: impl FnOnce(&mut TurnRunner, &mut RaftShell<'_>) -> Result<Option<Append>, StorageError>,
    ) {
        let Some(mut turns) = self.turns.take() else { return };
        let mut shell = RaftShell { live: self, w };
        match catch_unwind(AssertUnwindSafe(|| part(&mut turns, &mut shell))) {
            Ok(Ok(append)) => {
                w.watch_valid(self.ix, "the driver", turns.driver.validate());
                self.turns = Some(turns);
                if let Some(append) = append {
                    self.raft.appends += 1;
                    self.raft.began_us = w.now;
                    self.raft.append = Some(Writing { number: self.raft.appends, append, fails: false });
                    w.appends.push(self.ix);
                }
            }
            Ok(Err(error)) => self.raft_ends(w, &error),
            // The panic left raft-rs in an inconsistent state, and its driver is dropped with the turn.
            Err(panic) => match self.unreadable.clone().get() {
                Some(error) => self.raft_ends(w, error),
                None => resume_unwind(panic),
            },
        }
    }

    fn raft_ends(&mut self, w: &mut Core, error: &StorageError) {
        match turn::quarantine_for(error) {
            Some(why) => self.quarantine(w, &why.reason),
            None => self.exit(w, ExitKind::Killed, format!("raft thread: {error}"), false),
        }
        for event in self.raft.mail.close() {
            self.answer_unseen(w, event);
        }
    }

    /// Draws the latency and faults of the current append from the host's disk, and schedules its completion.
    pub fn schedule_append(&mut self, w: &mut Core, disk: &mut Disk) {
        let Some(writing) = &mut self.raft.append else { return };
        writing.fails = std::mem::take(&mut disk.fail);
        let (low, high) = disk.slow_us.unwrap_or(w.tune.append_us);
        let mut takes =
            w.rng.disk.gen_range(low..=high) + w.tune.commit_us * writing.append.persist.entries.len() as u64;
        if let Some(hang) = disk.hang_us.take() {
            takes += hang;
        }
        let number = writing.number;
        let installs = writing.append.persist.install.is_some();
        let armed = disk.armed.is_some_and(|kind| kind != Kind::CutCopy);
        if let Some(how) = disk.cut.take().or((installs && armed).then_some(ExitKind::PowerLost)) {
            let after = w.rng.disk.gen_range(0..takes.max(1));
            self.at(w, after, SimEvent::Cut(how));
        }
        let hung_us = us(ClusterSettings::default().disk_hung);
        if takes > hung_us {
            self.at(w, hung_us, SimEvent::Watchdog { append: number });
        }
        self.at(w, takes, SimEvent::Disk);
    }

    /// Completes the current append and continues the turn.
    pub(super) fn disk_done(&mut self, w: &mut Core) {
        let Some(writing) = self.raft.append.take() else { return };
        if writing.fails {
            self.raft.append = Some(writing);
            return self.exit(w, ExitKind::FsyncFailed, "fsync failed".into(), true);
        }
        self.run_turn(w, |turns, shell| turns.resume(shell, writing.append));
        let waits = self.raft.tick_due || self.raft.mail.has_input(self.role.waits_for_apply());
        if self.raft.append.is_none() && waits {
            self.wake_raft(w);
        }
    }

    fn set_role(&mut self, w: &mut Core, role: RoleState) {
        if role.leads() {
            w.watch.leads(self.ix, role.term);
        }
        w.trace.mix(role.term << 8 | role.leading_term().is_some() as u64);
        if w.trace.is_enabled() {
            let line = format!("n{} {:?} in term {}", self.ix + 1, role.role, role.term);
            w.trace.log(w.now, format_args!("{line}"));
        }
        self.role = role;
        for shard in 0..self.shards.len() {
            self.wake_shard(w, shard);
        }
        self.notify_role(w);
        self.retry_on_role_change(w);
    }

    // Outputs.

    pub(super) fn notice(&mut self, w: &mut Core, shard: u16, notice: ShardNotice) {
        self.input(w, usize::from(shard), Input::Notice(notice));
    }

    /// Delivers results, one notice per shard, and frees their in-flight slots.
    pub(super) fn deliver(&mut self, w: &mut Core, answers: Answers) {
        self.proposals = self.proposals.saturating_sub(answers.settled.len());
        for (shard, settled) in by_shard(answers.settled) {
            self.notice(w, shard, ShardNotice::Settled(settled));
        }
        for (request, result) in answers.reads {
            self.reads_open = self.reads_open.saturating_sub(usize::from(request.id != ReadId::Probe));
            match request.id {
                ReadId::Probe => self.peers.probe.answered(result.is_ok(), self.now_ms(w)),
                ReadId::Shard { shard, ticket } => {
                    self.notice(w, shard, ShardNotice::ReadDone { ticket, result });
                }
                ReadId::Call(id) => self.read_answered(w, id, result),
            }
        }
    }

    /// Delivers a reply of the raft thread to its waiters.
    fn reply(&mut self, w: &mut Core, reply: Reply) {
        match reply {
            Reply::Outcomes(answers) => self.deliver(w, answers),
            Reply::LaneClosed(lane, last_index) => {
                self.notice(w, lane.shard, ShardNotice::LaneClosed { lane, last_index });
            }
            // Nobody waits for the result of a leadership transfer in the simulator.
            Reply::Transfer(..) => {}
            Reply::Change(_, result) => {
                self.raft.changes_requested -= 1;
                if let Err(why) = result
                    && w.trace.is_enabled()
                {
                    w.trace
                        .log(w.now, format_args!("n{} is asked for a change of members: {why}", self.ix + 1));
                }
            }
            Reply::Discard(copy) => self.discard_snapshot(w, copy),
        }
    }

    /// Answers a request that the raft thread will never process.
    fn answer_unseen(&mut self, w: &mut Core, event: Event) {
        if let Some(reply) = turn::reply_closed(event) {
            self.reply(w, reply);
        }
    }

    /// Sends a pulse or checks for one. Returns true if the leader has come under suspicion.
    pub(super) fn pulse(&mut self, w: &mut Core) -> bool {
        self.at(w, self.clock.span_us(us(PULSE_EVERY)), SimEvent::Pulse);
        let now_ms = self.now_ms(w);
        match self.peers.silence.tick(self.role, self.raft.turns, now_ms) {
            Some(Due::Pulse(term)) => {
                for to in self.greeted.keys() {
                    w.send_lossy(self.ix, *to, Packet::Pulse(term));
                }
                false
            }
            Some(Due::Suspicion(leader)) => {
                self.push(w, Event::Gone(leader));
                true
            }
            None => false,
        }
    }

    pub fn on_pulse(&mut self, w: &Core, from: u64, term: u64) {
        let now_ms = self.now_ms(w);
        self.peers.silence.on_pulse(from, term, now_ms);
    }

    // Gossip: members, clocks and hashes.

    pub(super) fn gossip(&mut self, w: &mut Core) {
        if w.watch.services.is_some() {
            self.run_lease_tasks(w);
        }
        let now_ms = self.now_ms(w);
        if w.tune.probes
            && let Some(read) = self.peers.probe.due(now_ms)
        {
            self.push(w, Event::Read(read));
        }
        let (chains, digest) = self.peers.own_points();
        let gossip = Gossip {
            clock_ms: self.wall_ms(w),
            applied: self.reader.applied().0,
            chains,
            digest,
            quarantined: self.phase == Phase::Quarantined,
            pinned: self.members.pinned(),
            alarms: Default::default(),
            latency: self.peers.latency_report(&[], now_ms),
        };
        for node in self.members.dial().into_keys() {
            let to = Self::index_of(node);
            // There is no connection until the peer has sent its hello, so keep retrying.
            if self.phase == Phase::Pinning || !self.greeted.contains_key(&to) {
                self.send_hello(w, to, None);
            }
            let (gossip, taken) = (Box::new(gossip.clone()), self.greeted.get(&to).copied());
            w.send_lossy(self.ix, to, Packet::Gossip { gossip, taken });
        }
        if self.phase != Phase::Quarantined {
            let next = self.clock.span_us(us(GOSSIP_EVERY));
            self.at(w, next, SimEvent::Gossip);
        }
    }

    /// Handles a member's report that it has pinned another incarnation of this node.
    pub fn disowned(&mut self, w: &mut Core, by: u64) {
        if self.members.rejected_by(by) {
            self.quarantine(w, "the other members have pinned another incarnation of this node");
        }
    }

    fn send_hello(&self, w: &mut Core, to: usize, answers: Option<Uuid>) {
        let hello = Box::new(self.members.hello(to as u64 + 1));
        w.send_lossy(self.ix, to, Packet::Hello { hello, answers });
    }

    /// Handles gossip from a peer. `taken` is the incarnation of this node whose hello the peer has accepted.
    pub fn on_gossip(&mut self, w: &mut Core, from: u64, gossip: &Gossip, taken: Option<Uuid>) {
        if self.members.table().is_removed(from) {
            return w.send_lossy(self.ix, Self::index_of(from), Packet::Removed);
        }
        if self.members.barred().contains(&from) {
            self.greeted.remove(&Self::index_of(from));
            return w.send_lossy(self.ix, Self::index_of(from), Packet::Disowned);
        }
        if taken == Some(self.members.hello(from).incarnation)
            && let Some(speaker) = self.greeted.get(&Self::index_of(from))
        {
            self.members.on_accepted(from, *speaker);
            self.check_pins(w);
        }
        if gossip.quarantined {
            self.push(w, Event::Gone(from));
        }
        let now = self.now_ms(w);
        let found = self.peers.on_gossip(from, gossip, now);
        self.handle_disagreements(w, found);
    }

    pub(super) fn handle_disagreements(&mut self, w: &mut Core, found: Vec<Disagreement>) {
        for Disagreement { what, finding } in found {
            match finding {
                Finding::OwnMinority { index } => {
                    self.quarantine(w, &format!("{what} at index {index} differs from that of a majority"));
                }
                Finding::Differs { index, node } => {
                    w.watch_differs(usize::try_from(node - 1).unwrap_or(0), what, index);
                }
                Finding::Tie { index } => {
                    w.watch_tie(what, index);
                    if !std::mem::replace(&mut self.intake_stopped, true) {
                        self.push(w, Event::StopIntake);
                    }
                }
            }
        }
    }

    /// Handles a hello on a new connection, and responds with this node's own. A response addressed to an
    /// earlier incarnation is ignored, because its connection would no longer exist.
    pub fn greeted(&mut self, w: &mut Core, hello: &Hello, answers: Option<Uuid>) {
        if !self.is_open() {
            return;
        }
        let from = Self::index_of(hello.node);
        let level = self.reader.level();
        let own = self.members.hello(hello.node).incarnation;
        let taken = match answers {
            None => self.members.on_hello(hello, level),
            Some(asked) if asked == own => self.members.on_hello_reply(hello, level),
            Some(_) => return,
        };
        match taken {
            Ok(news) => {
                if w.cluster_of[from] != w.cluster_of[self.ix] {
                    w.watch_foreign(self.ix, from);
                }
                let named = self.members.table().get(hello.node).and_then(|m| m.incarnation);
                if w.wiped[from] && named.is_some_and(|named| named != hello.incarnation) {
                    w.watch_wiped(self.ix, from);
                }
                self.greeted.insert(from, hello.incarnation);
                if news {
                    self.raft.mail.later_pins(self.members.later_pins());
                    self.wake_raft(w);
                }
                if answers.is_none() {
                    self.send_hello(w, from, Some(hello.incarnation));
                }
                self.check_pins(w);
            }
            Err(Refusal::Incarnation(node)) => {
                w.send_lossy(self.ix, Self::index_of(node), Packet::Disowned);
            }
            Err(Refusal::Removed(node)) => w.send_lossy(self.ix, Self::index_of(node), Packet::Removed),
            Err(Refusal::Cluster(_)) if w.cluster_of[from] != w.cluster_of[self.ix] => {
                w.watch.stats.foreign += 1
            }
            // The joining node will be accepted once this node's feature level allows membership changes.
            Err(Refusal::UnknownNode(_)) if from >= w.tune.nodes && self.reader.level() < level::BASE => {}
            Err(refusal) => w.watch_refused_hello(self.ix, &refusal.to_string()),
        }
    }

    /// Handles a member's report that this node was removed.
    pub fn on_removed(&mut self, w: &mut Core) {
        self.leave(w);
    }

    /// Has the raft thread persist the pins (the incarnation that each member must have) once all are known.
    pub(super) fn check_pins(&mut self, w: &mut Core) {
        if !self.members.pinned()
            && let Some(pins) = self.members.pins()
        {
            self.raft.mail.pins(pins);
            self.wake_raft(w);
        }
    }

    /// Requests a leadership transfer.
    pub fn transfer(&mut self, w: &mut Core, to: Option<u64>) {
        self.push(w, Event::Transfer { ticket: 0, why: to.into() });
    }
}

impl Machine {
    /// Schedules the completion of an append that began during the last event.
    pub fn begin_appends(&mut self, w: &mut Core) {
        if let Some(live) = &mut self.process {
            live.schedule_append(w, &mut self.disk);
        }
    }
}
