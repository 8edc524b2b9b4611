//! One turn of the raft thread: its inputs and the order of its effects. Production and the simulator run
//! this code, each with its own [`Shell`], so the simulator tests the real ordering.
//!
//! 1. Collect the inputs. Pins come first, so that they are on disk before the node votes. Peer information
//!    precedes a membership change, and a tick follows the messages.
//! 2. Run the driver once.
//! 3. Execute its effects. Waiters are registered before their index can be applied. Then come messages, the
//!    apply watermark, the role, responses, members and snapshots. The synced watermark is recorded last.
//! 4. Perform the append, pass its result to the driver and repeat step 3. The turn ends when there is
//!    nothing to append.
//!
//! An append may be slow, so a turn pauses before each one, and the shell resumes it with [`TurnRunner::resume`].

use super::{
    change::{Configured, PeerInfo},
    clock::ClockCheck,
    driver::Driver,
    event::{Answer, Effects, Event, Install, Persist, Quarantine, ReadId},
    latency::Slowness,
    mailbox::Taken,
    retention::{self, Retention},
    steps,
    table::{Answers, Table},
    transfer::{Fitness, Reason, Yields},
};
use crate::{
    api::{Lane, NodeId, NotApplied, ProposalOutcome, ReadError, RoleState, StampError},
    status::{ChangeError, MembersChanged, REMEDY_NEWER_PROGRAM, REMEDY_REBUILD, TransferError},
};
use okno_storage::{
    error::StorageError, identity::Identity, log::LogStore, members::Members as MemberTable,
    snapshot::SnapshotError,
};
use raft::eraftpb::Message;
use std::sync::Arc;

/// The minimum interval between leadership transfers caused by a disk, a battery or a wrong clock. The next leader needs time
/// to report its own state.
const HAND_OVER_EVERY_MS: u64 = 10_000;
/// The number of ticks between measurements of the log's size.
const MEASURE_EVERY_TICKS: u64 = 10;
/// The number of ticks between attempts to raise the feature level. An attempt is applied within a few ticks
/// unless it is dropped.
const LEVEL_EVERY_TICKS: u64 = 10;

/// The threads, clocks and files that a turn needs from its environment. Any storage error is fatal.
pub trait Shell {
    /// Returns monotonic time in milliseconds.
    fn now_ms(&self) -> u64;
    /// Returns the applied replicated time, which is 0 before the first commit.
    fn replicated_ms(&self) -> i64;
    /// Returns the timestamp for a commit made now; see [`super::clock::stamp`].
    fn stamp(&self, replicated_ms: i64) -> Result<i64, StampError>;
    /// Compares this node's clock with the members'. Called on every tick.
    fn check_clocks(&mut self) -> ClockCheck;
    /// Returns the current information about other nodes.
    fn peer_info(&self) -> PeerInfo;
    /// Returns the evidence that this node is much slower than another voter.
    fn slowness(&self) -> Option<Slowness>;
    /// Returns the feature level to which the leader should raise the cluster, if any; see
    /// [`steps::auto_level`].
    fn auto_level(&self) -> Option<u32>;
    /// Returns the log retention limits, and the indexes up to which recently seen members have applied the
    /// log and the archiver has archived it.
    fn retention(&self) -> (Retention, Vec<u64>);
    /// Runs a storage operation. The implementation may put it under a watchdog, since the disk can hang.
    fn stores<T>(&mut self, work: impl FnOnce(&mut Identity, &LogStore) -> T) -> T;
    /// Performs an append with [`steps::persist`]. Returns true if the disk was slow.
    fn append(&mut self, persist: Persist) -> Result<bool, StorageError>;
    /// Installs a received snapshot with [`steps::install`] and notifies the apply listeners. Returns `None`
    /// if the snapshot is gone because the node was closed.
    fn install(
        &mut self,
        install: Install,
        persist: Persist,
    ) -> Result<Option<Arc<MemberTable>>, SnapshotError>;
    /// Runs a closure on the table of waiting proposals and reads.
    fn waiters<T>(&mut self, change: impl FnOnce(&mut Table) -> T) -> T;
    fn act(&mut self, action: Action);
    /// Publishes the driver's state. Called on every tick and role change.
    fn publish(&mut self, _driver: &Driver) {}
}

/// An action that a turn asks its shell to perform immediately. None of them blocks.
#[derive(Debug)]
pub enum Action {
    /// The founders' incarnations are pinned on disk, so the node may serve.
    Pinned,
    Send(Vec<Message>),
    /// Entries up to this index may be applied.
    Apply(u64),
    Role(RoleState),
    Reply(Reply),
    /// The new member table. It determines which peers to dial and whose clocks and hashes count.
    Members(Arc<MemberTable>),
    /// The new configuration, for which apply is waiting.
    Configured(Configured),
    /// Takes a snapshot and reports it with [`Event::SnapshotTaken`]. The next two actions send that snapshot
    /// to a member and delete it.
    TakeSnapshot,
    SendSnapshot(Message),
    DropSnapshot,
    Quarantine(Quarantine),
    /// Append this event to the mailbox.
    Push(Event),
    Count(Count),
}

/// A response for someone who waits on the raft thread.
#[derive(Debug)]
pub enum Reply {
    Outcomes(Answers),
    /// The lane is closed, and none of its proposals has a log index above the given one; see
    /// [`crate::api::ShardNotice::LaneClosed`].
    LaneClosed(Lane, u64),
    /// The result of a transfer with its ticket. Ticket 0 means that the node started the transfer itself.
    Transfer(u64, Result<NodeId, TransferError>),
    Change(u64, Result<MembersChanged, ChangeError>),
    /// Raft does not need this received snapshot.
    Discard(u64),
}

/// The counts of one turn, for metrics.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Count {
    /// Proposals appended to the log.
    pub proposals: u64,
    /// Reads confirmed.
    pub reads: u64,
    /// Messages refused by `check`.
    pub refused: u64,
}

/// The pending append at which a turn has paused.
#[derive(Debug)]
pub struct Append {
    pub persist: Persist,
    /// The term for which to propose the founding commit once this append is durable.
    found: Option<u64>,
}

/// Runs the raft thread's turns. It holds the driver and the state carried between turns.
pub struct TurnRunner {
    pub driver: Driver,
    /// The peer information last passed to the driver.
    peer_info: PeerInfo,
    ticks: u64,
    handed_over_ms: Option<u64>,
    yields: Yields,
    /// True if an append in the current turn was slow.
    slow: bool,
}

impl TurnRunner {
    pub fn new(driver: Driver) -> Self {
        Self {
            driver,
            peer_info: PeerInfo::default(),
            ticks: 0,
            handed_over_ms: None,
            yields: Yields::default(),
            slow: false,
        }
    }

    /// Starts a turn and drains `taken`. `tick` is true if a raft tick is due. Returns the pending append, or
    /// `None` if the turn is complete. After an error or a panic the driver must not be used again; see
    /// [`quarantine_for`].
    pub fn begin<S: Shell>(
        &mut self,
        shell: &mut S,
        taken: &mut Taken,
        tick: bool,
        now_ms: u64,
    ) -> Result<Option<Append>, StorageError> {
        let events = &mut taken.events;
        if let Some(pins) = taken.pins.take() {
            let written = shell.stores(|identity, _| {
                let first = identity.record().pins.is_empty();
                if first { identity.update(|r| r.pins = pins).map(|()| true) } else { Ok(false) }
            })?;
            if written {
                shell.act(Action::Pinned);
                events.push(Event::Pinned);
            }
        }
        if let Some(pins) = taken.later_pins.take() {
            shell.stores(|identity, _| identity.update(|r| r.later.pins = pins))?;
        }
        if taken.stop {
            events.push(Event::Close);
        }
        // Validate a membership change against current information, not the last tick's: the level may just
        // have been raised.
        if events.iter().any(|event| matches!(event, Event::Change { .. }))
            && let Some(peer_update) = self.peer_update(shell)
        {
            events.insert(0, peer_update);
        }
        if tick {
            self.tick(shell, events, now_ms)?;
        }
        let fx = self.driver.on(events.drain(..), now_ms);
        self.execute(shell, fx)
    }

    /// Resumes a turn: performs its append and the following effects. Returns the next append, or `None` if
    /// the turn is complete.
    pub fn resume<S: Shell>(
        &mut self,
        shell: &mut S,
        append: Append,
    ) -> Result<Option<Append>, StorageError> {
        let Append { persist, found } = append;
        let sequence = persist.sequence;
        let installed = match persist.install {
            Some(install) => match self.install(shell, install, persist)? {
                Some(table) => Some(Event::Installed { table }),
                // The node is closed.
                None => return Ok(None),
            },
            None => {
                self.slow |= shell.append(persist)?;
                None
            }
        };
        let found = found.and_then(|term| founding(shell, term));
        let events = installed.into_iter().chain([Event::Persisted(sequence)]).chain(found);
        let fx = self.driver.on(events, shell.now_ms());
        self.execute(shell, fx)
    }

    fn tick<S: Shell>(
        &mut self,
        shell: &mut S,
        events: &mut Vec<Event>,
        now_ms: u64,
    ) -> Result<(), StorageError> {
        // The tick goes after the messages, so that they are processed before any timeout.
        events.extend(self.peer_update(shell));
        events.push(Event::Tick);
        if shell.check_clocks().outlier() {
            events.extend(self.hand_over(now_ms, Reason::Leaving, &"this leader's clock is an outlier"));
        }
        let fitness = self.driver.standing(self.driver.id).fitness;
        if fitness != Fitness::Sound {
            events.extend(self.hand_over(
                now_ms,
                Reason::Unfit(fitness),
                &format_args!("this node is {fitness:?}"),
            ));
        }
        events
            .extend(shell.slowness().and_then(|slowness| self.hand_over(now_ms, Reason::Slower, &slowness)));
        self.ticks += 1;
        if self.ticks.is_multiple_of(LEVEL_EVERY_TICKS) {
            events.extend(self.raise_level(shell));
        }
        shell.publish(&self.driver);
        self.truncate_log(shell)
    }

    /// Returns an event with the peer information if it has changed.
    fn peer_update<S: Shell>(&mut self, shell: &S) -> Option<Event> {
        let peer_info = shell.peer_info();
        (peer_info != self.peer_info).then(|| {
            self.peer_info = peer_info.clone();
            Event::PeerInfo(Box::new(peer_info))
        })
    }

    /// Returns an event that transfers leadership, if there is a successor and the last attempt is not recent.
    fn hand_over(&mut self, now_ms: u64, why: Reason, cause: &dyn std::fmt::Display) -> Option<Event> {
        let is_due = match why {
            Reason::Slower => self.yields.is_due(now_ms),
            _ => self.handed_over_ms.is_none_or(|at| now_ms.saturating_sub(at) >= HAND_OVER_EVERY_MS),
        };
        let to = self.driver.transfer_target(why).ok().filter(|_| is_due)?;
        match why {
            Reason::Slower => self.yields.record(now_ms),
            _ => self.handed_over_ms = Some(now_ms),
        }
        tracing::warn!(why = %cause, to, "handing leadership over");
        Some(Event::Transfer { ticket: 0, why })
    }

    /// Returns the commit that raises the feature level, if [`steps::auto_level`] calls for one.
    fn raise_level<S: Shell>(&self, shell: &S) -> Option<Event> {
        let term = self.driver.role().leading_term()?;
        let level = shell.auto_level()?;
        let time_ms = shell.stamp(shell.replicated_ms()).ok()?;
        let commit =
            steps::level_commit(self.driver.id, term, time_ms, level, self.ticks / LEVEL_EVERY_TICKS);
        tracing::info!(level, "raising the feature level");
        commit.encode().ok().map(|data| Event::InternalCommit { term, data })
    }

    /// Truncates the log prefix that nobody needs, one bounded step at a time.
    fn truncate_log<S: Shell>(&self, shell: &mut S) -> Result<(), StorageError> {
        if self.driver.is_waiting() {
            return Ok(());
        }
        let (retention, others) = shell.retention();
        shell.stores(|_, log| {
            let (truncated, _) = log.truncated();
            let mut positions = retention::LogPositions {
                first_index: truncated + 1,
                last_index: self.driver.last_index(),
                applied: self.driver.applied(),
                others: &others,
                pinned: self.driver.pinned_from(),
                too_large: 0,
            };
            // The size matters only while somebody holds back more than the tail.
            let is_held =
                others.iter().any(|index| *index < positions.applied.saturating_sub(retention.tail));
            if is_held && self.ticks.is_multiple_of(MEASURE_EVERY_TICKS) {
                positions.too_large = log.beyond(retention.bytes_max)?;
            }
            let through = retention::truncate_through(retention, positions);
            // Each truncation leaves a range tombstone in the database, so wait until enough entries can be
            // removed at once.
            if through.saturating_sub(truncated) >= retention::STEP_MIN.min(retention.tail) {
                log.cut(through)?;
            }
            Ok(())
        })
    }

    /// Executes effects, and those that follow from them, until an append is needed or none remain.
    fn execute<S: Shell>(&mut self, shell: &mut S, mut fx: Effects) -> Result<Option<Append>, StorageError> {
        loop {
            let (persist, found) = (fx.persist.take(), fx.found);
            self.emit(shell, fx)?;
            if let Some(persist) = persist {
                return Ok(Some(Append { persist, found }));
            }
            let Some(found) = found.and_then(|term| founding(shell, term)) else { break };
            fx = self.driver.on([found], shell.now_ms());
        }
        if std::mem::take(&mut self.slow)
            && let Some(event) =
                self.hand_over(shell.now_ms(), Reason::Unfit(Fitness::Slow), &"the disk is slow")
        {
            shell.act(Action::Push(event));
        }
        Ok(None)
    }

    /// Executes all effects except the append.
    fn emit<S: Shell>(&self, shell: &mut S, mut fx: Effects) -> Result<(), StorageError> {
        let count = Count {
            proposals: fx.proposed.len() as u64,
            reads: fx
                .reads
                .iter()
                .flat_map(|(_, reads)| reads)
                .filter(|read| read.id != ReadId::Probe)
                .count() as u64,
            refused: fx.refused,
        };
        if count != Count::default() {
            shell.act(Action::Count(count));
        }
        let answers = fx.concerns_waiters().then(|| shell.waiters(|table| steps::register(table, &mut fx)));
        if !fx.messages.is_empty() {
            shell.act(Action::Send(fx.messages));
        }
        if let Some(watermark) = fx.watermark {
            shell.act(Action::Apply(watermark));
        }
        if let Some(role) = fx.role {
            shell.act(Action::Role(role));
            shell.publish(&self.driver);
        }
        if let Some(answers) = answers {
            shell.act(Action::Reply(Reply::Outcomes(answers)));
        }
        for (lane, last_index) in fx.closed_lanes {
            shell.act(Action::Reply(Reply::LaneClosed(lane, last_index)));
        }
        for (ticket, result) in fx.transfers {
            shell.act(Action::Reply(Reply::Transfer(ticket, result)));
        }
        for (ticket, result) in fx.changes {
            shell.act(Action::Reply(Reply::Change(ticket, result)));
        }
        if let Some(configured) = fx.configured {
            shell.act(Action::Members(configured.table.clone()));
            shell.act(Action::Configured(configured));
        }
        for snapshot in fx.discard {
            shell.act(Action::Reply(Reply::Discard(snapshot)));
        }
        if fx.drop_snapshot {
            shell.act(Action::DropSnapshot);
        }
        if fx.take_snapshot {
            shell.act(Action::TakeSnapshot);
        }
        for message in fx.send_snapshots {
            shell.act(Action::SendSnapshot(message));
        }
        if let Some(why) = fx.quarantine {
            shell.act(Action::Quarantine(why));
        }
        if let Some(mark) = fx.synced {
            shell.stores(|identity, _| steps::record_synced(identity, mark))?;
        }
        Ok(())
    }

    /// Installs a snapshot. Returns `None` if that failed, in which case the node is closed and the disk is
    /// unchanged.
    fn install<S: Shell>(
        &self,
        shell: &mut S,
        install: Install,
        persist: Persist,
    ) -> Result<Option<Arc<MemberTable>>, StorageError> {
        match shell.install(install, persist) {
            Ok(Some(table)) => {
                let mut answers = Answers::default();
                shell.waiters(|waiters| waiters.jump(install.index, &mut answers));
                shell.act(Action::Reply(Reply::Outcomes(answers)));
                shell.act(Action::Members(table.clone()));
                Ok(Some(table))
            }
            Ok(None) => Ok(None),
            Err(SnapshotError::Storage(error)) => Err(error),
            Err(error) => {
                // Raft has already accepted the snapshot and cannot undo that.
                let newer = matches!(error, SnapshotError::Newer { .. });
                let remedy = if newer { REMEDY_NEWER_PROGRAM } else { REMEDY_REBUILD };
                let why = Quarantine { reason: error.to_string(), remedy: remedy.into() };
                shell.act(Action::Quarantine(why));
                Ok(None)
            }
        }
    }
}

/// Builds the founding commit. It is exempt from the clock jump check, because no replicated time precedes
/// it.
fn founding<S: Shell>(shell: &mut S, term: u64) -> Option<Event> {
    let time_ms = shell.stamp(0).ok()?;
    let commit = shell.stores(|identity, _| steps::founding_commit(identity.record(), term, time_ms))?;
    match commit.encode() {
        Ok(data) => Some(Event::Found { term, data }),
        Err(error) => {
            // This needs a member list larger than a commit, which `okno init` prevents.
            tracing::error!(%error, "the founding commit cannot be encoded");
            None
        }
    }
}

/// Classifies an error that ended the raft thread. Corrupt or too-new data gives a quarantine. `None` means a
/// disk failure, on which the process exits (rule "stop on wrong data").
pub fn quarantine_for(error: &StorageError) -> Option<Quarantine> {
    let remedy = match error {
        StorageError::Corrupt { .. } => REMEDY_REBUILD,
        StorageError::Newer { .. } => REMEDY_NEWER_PROGRAM,
        _ => return None,
    };
    Some(Quarantine { reason: format!("the log cannot be read: {error}"), remedy: remedy.into() })
}

/// Builds the response to an event that the raft thread will never process because it has ended. Returns
/// `None` if nobody waits for one.
pub fn reply_closed(event: Event) -> Option<Reply> {
    let mut answers = Answers::default();
    match event {
        Event::Propose(proposals) => answers.settled.extend(proposals.into_iter().map(|p| {
            Answer::new(p.lane, p.seq, p.data.len(), ProposalOutcome::NotApplied(NotApplied::Closed))
        })),
        Event::Read(request) => answers.reads.push((request, Err(ReadError::Closed))),
        Event::CloseLane(lane) => return Some(Reply::LaneClosed(lane, 0)),
        Event::Transfer { ticket, .. } => return Some(Reply::Transfer(ticket, Err(TransferError::Closed))),
        Event::Change { ticket, .. } => return Some(Reply::Change(ticket, Err(ChangeError::Closed))),
        Event::SnapshotReceived { snapshot, .. } => return Some(Reply::Discard(snapshot)),
        _ => return None,
    }
    Some(Reply::Outcomes(answers))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        ClusterSettings,
        api::Proposal,
        core::{driver::Timing, mailbox::Mailbox, open::open},
    };
    use okno_storage::{
        engine::Engine,
        identity::{IdentityRecord, Member},
        memory::{MemoryEngine, MemoryIdentity},
        state::StateStore,
    };
    use uuid::Uuid;

    /// A test shell that records the actions requested of it.
    struct Recorder {
        identity: Identity,
        log: LogStore,
        state: StateStore,
        table: Table,
        mail: Mailbox,
        now_ms: u64,
        watermark: u64,
        slow: bool,
        recorded: Vec<String>,
    }

    impl Shell for Recorder {
        fn now_ms(&self) -> u64 {
            self.now_ms
        }
        fn replicated_ms(&self) -> i64 {
            self.state.reader().applied().1
        }
        fn stamp(&self, replicated_ms: i64) -> Result<i64, StampError> {
            Ok(replicated_ms + 1)
        }
        fn check_clocks(&mut self) -> ClockCheck {
            ClockCheck::initial(1)
        }
        fn peer_info(&self) -> PeerInfo {
            PeerInfo::default()
        }
        fn slowness(&self) -> Option<Slowness> {
            None
        }
        fn auto_level(&self) -> Option<u32> {
            None
        }
        fn retention(&self) -> (Retention, Vec<u64>) {
            (Retention { tail: 1_000, bytes_max: u64::MAX }, Vec::new())
        }
        fn stores<T>(&mut self, work: impl FnOnce(&mut Identity, &LogStore) -> T) -> T {
            work(&mut self.identity, &self.log)
        }
        fn append(&mut self, persist: Persist) -> Result<bool, StorageError> {
            self.recorded.push(format!("append {}", persist.entries.len()));
            self.stores(|identity, log| steps::persist(identity, log, persist))?;
            Ok(self.slow)
        }
        fn install(&mut self, _: Install, _: Persist) -> Result<Option<Arc<MemberTable>>, SnapshotError> {
            Ok(None)
        }
        fn waiters<T>(&mut self, change: impl FnOnce(&mut Table) -> T) -> T {
            change(&mut self.table)
        }
        fn act(&mut self, action: Action) {
            match action {
                Action::Pinned => self.recorded.push("pinned".into()),
                Action::Apply(watermark) => {
                    self.recorded.push("apply".into());
                    self.watermark = watermark;
                }
                Action::Push(event) => {
                    self.recorded.push("hand over".into());
                    self.mail.push(event).expect("open");
                }
                _ => {}
            }
        }
    }

    struct SingleNode {
        turns: TurnRunner,
        shell: Recorder,
    }

    impl SingleNode {
        /// Creates a single-founder cluster and runs it until it leads.
        fn new() -> Self {
            let record = IdentityRecord::new(
                Uuid::from_u128(1),
                1,
                Uuid::from_u128(2),
                vec![Member { node_id: 1, peer_address: "n1.test:1".into() }],
            );
            let engine: Arc<dyn Engine> = Arc::new(MemoryEngine::new());
            let timing = Timing::from(&ClusterSettings::default());
            let logger = slog::Logger::root(slog::Discard, slog::o!());
            let opened = open(&engine, &record, timing, 1, &logger).expect("memory");
            let mut mail = Mailbox::default();
            mail.pins(vec![(1, record.incarnation)]);
            let shell = Recorder {
                identity: Identity::create(Box::new(MemoryIdentity::new()), record).expect("memory"),
                log: opened.log,
                state: opened.state,
                table: Table::new(0),
                mail,
                now_ms: 1,
                watermark: 0,
                slow: false,
                recorded: Vec::new(),
            };
            let mut one = Self { turns: TurnRunner::new(opened.driver.expect("sound")), shell };
            for _ in 0..50 {
                one.turn();
            }
            assert_eq!(one.turns.driver.role().leading_term(), Some(1), "{:?}", one.shell.recorded);
            one
        }

        /// Runs a turn with a tick, and then apply.
        fn turn(&mut self) {
            let Self { turns, shell } = self;
            shell.now_ms += 50;
            let mut taken = shell.mail.take(Vec::new());
            let mut append = turns.begin(shell, &mut taken, true, shell.now_ms).expect("memory");
            while let Some(due) = append {
                append = turns.resume(shell, due).expect("memory");
            }
            let entries = steps::next_slice(&shell.state, &shell.log, shell.watermark).expect("memory");
            if !entries.is_empty() {
                let slice = shell.state.apply(&entries, shell.watermark).expect("applies");
                let mut answers = Answers::default();
                shell.table.settle(&slice, &mut answers);
                shell.recorded.extend(answers.settled.iter().map(|_| "answer".into()));
                let founded = shell.state.reader().view().founding().expect("memory").is_some();
                shell.mail.applied(slice.last, founded);
            }
        }

        /// Submits a proposal and returns the actions recorded during that turn.
        fn propose(&mut self, seq: u64) -> Vec<String> {
            self.shell.recorded.clear();
            let data = steps::level_commit(1, 1, 1, 1, seq).encode().expect("small");
            let lane = Lane { shard: 0, activation: 1 };
            self.shell.mail.push(Event::Propose(vec![Proposal { lane, seq, term: 1, data }])).expect("open");
            self.turn();
            self.shell.recorded.clone()
        }
    }

    #[test]
    fn pins_votes_and_entries_are_on_disk_before_anything_follows_from_them() {
        let mut one = SingleNode::new();
        assert_eq!(one.shell.recorded[0], "pinned", "before the first vote");
        assert_eq!(one.shell.identity.record().pins.len(), 1);
        assert!(one.shell.state.reader().view().founding().expect("memory").is_some(), "it founds itself");
        assert_eq!(one.propose(1), ["append 1", "apply", "answer"]);
    }

    #[test]
    fn a_slow_disk_hands_nothing_over_without_a_successor() {
        let mut one = SingleNode::new();
        one.shell.slow = true;
        assert_eq!(one.propose(1), ["append 1", "apply", "answer"]);
    }
}
