//! Offline decisions. The office runs the same cells and apply code as the cluster, one command at a time,
//! and writes a journal entry for each commit that must be synced.
//!
//! Invariants:
//! - A commit and its journal entry are written atomically.
//! - A caller gets its response only after the commit and all its local follow-up commits are on disk.
//! - Nothing is decided for another office.

use super::{
    Now, Office, Route, SYNCED_KINDS,
    disk::{self, ExtraWrites, JOURNAL, Phase},
};
use crate::{
    attempts,
    call::{self, Answer, Call, CallResult, Cause},
    cell::{AnyCell, Cell, CellInput, CellOutput},
    codec::{self, RecordKind},
    load::{cell_of, unreadable},
    sys,
    work::{Work, entity_key, entity_ref},
};
use bytes::Bytes;
use okno_domain::{
    account::{self, Account},
    case::{self, Case},
    draft::Draft,
    entity::{EntityRef, Kind, Origin},
    file::File,
    ids::request_time_ms,
    message::Message as DomainMessage,
    number::CaseNumber,
    office_sync::{Decided, DeferredMessage, ENTRY_BYTES_MAX, Entry, OfflineAction, Request},
    queue::Queue,
    refusal::{LINE_NEEDED, WORK_LIMIT, refuse},
    registry::{AnyCommand, Registered},
    time::MINUTE_MS,
};
use okno_storage::{
    commit::{Commit, CommitId, EntityKey, Message, MessageKey, Outcome, SystemOp, TimerChange},
    engine::{Batch, Cf, Sync},
    error::StorageError,
    keys,
    log::{EntryKind, LogEntry},
    mutants::{self, Mutant},
};
use std::sync::Arc;

/// A request whose id was created up to this long after the last contact may still have reached the cluster,
/// because clocks differ.
const CLOCK_SKEW_MAX_MS: i64 = 10 * MINUTE_MS;
/// While offline, the office commits the current time at this interval, so that the replicated time that
/// readers see keeps advancing.
const TIME_EVERY_MS: i64 = 30_000;
/// The number of outbox messages read at a time.
const PAGE: usize = 256;

/// A commit proposed by a cell, with its encoding and its journal entry.
struct Proposal {
    commit: Commit,
    data: Bytes,
    entry: Option<Entry>,
}

impl Office {
    /// Decides a command offline. A command that needs the cluster is refused with `LINE_NEEDED`. Nothing is
    /// applied unless the route is [`Route::Local`]. `Err` is a fatal disk error.
    pub fn call(&mut self, call: Call, now: Now) -> Result<CallResult, StorageError> {
        let kind = call.target.kind;
        let answer = self.answer(call, now)?;
        self.publish()?;
        Ok(attempts::result(kind, answer))
    }

    fn answer(&mut self, call: Call, now: Now) -> Result<Answer, StorageError> {
        if self.route(now) != Route::Local {
            return Ok(Answer::NotApplied(Cause::NoLeader));
        }
        let origin = Origin { principal: call.principal, workstation: call.workstation };
        let named = (call.request_id, call.hash);
        let command = match call.command {
            AnyCommand::Case(command) => AnyCommand::Case(command.offline()),
            other => other,
        };
        let work = match attempts::call_work(origin, named, &call.target, command, u64::MAX) {
            Ok(work) => work,
            Err(refusal) => return Ok(Answer::Refused(*refusal)),
        };
        if let Work::Call(call) = &work {
            if let Some(known) = self.state.reader().view().request(&call.request.key)? {
                let same = known.hash == call.request.hash;
                let done = Answer::Done { reply: Some(known.reply), index: self.state.position().index };
                return Ok(if same { done } else { Answer::Refused(call::reused()) });
            }
            if !self.can_decide(&call.entity, &call.command) || self.lacks_paper(&call.entity)? {
                return Ok(Answer::Refused(refuse(LINE_NEEDED)));
            }
        }
        let now_ms = self.stamp(now);
        let answer = self.step(work, now_ms)?;
        self.deliver(now_ms)?;
        Ok(answer)
    }

    /// Returns true for a case whose paper has left or is about to. Another office may be working on it.
    fn lacks_paper(&self, entity: &EntityKey) -> Result<bool, StorageError> {
        let Some(this) = entity_ref(entity).filter(|this| this.kind == Kind::Case) else { return Ok(false) };
        Ok(self.load::<Case>(this)?.is_some_and(|cell| {
            cell.state().location().is_some() && !cell.state().paper_lies_in(&self.office)
        }))
    }

    fn can_decide(&self, entity: &EntityKey, command: &AnyCommand) -> bool {
        use account::Command::{Fail, FailInBrowser, SignIn, SignOut, Use};
        match command {
            AnyCommand::Case(command) if let Some(opening) = command.opening() => {
                opening.office == *self.office
            }
            AnyCommand::Case(case::Command::ChooseIssuer { .. }) => false,
            // The replica contains no cases or accounts of other offices.
            AnyCommand::Case(_) | AnyCommand::File(_) => true,
            AnyCommand::Account(command) => {
                matches!(
                    command,
                    SignIn(_) | SignOut { .. } | Use { .. } | Fail { .. } | FailInBrowser { .. }
                )
            }
            AnyCommand::Queue(_) => entity.id() == &*self.office,
            AnyCommand::Draft(_) => {
                entity.id().split_once(':').is_some_and(|(office, _)| office == &*self.office)
            }
            _ => false,
        }
    }

    /// Switches to offline mode after the link has timed out, so that the office decides commands itself.
    pub(super) fn go_offline(&mut self, now: Now) -> Result<(), StorageError> {
        (self.saved.phase, self.saved.offline_since_ms) = (Phase::Offline, self.saved.heard_ms);
        self.resume()?;
        if self.route(now) != Route::Local {
            return self.save(Batch::default(), Sync::Yes);
        }
        // The replica may date from a moment when the cluster had suspended the queue's timers. This message
        // sets them all again.
        let (from, to) = (self.own_key(Kind::Outpost)?, self.own_key(Kind::Queue)?);
        let now_ms = self.stamp(now);
        let commit = self.bare(from, CommitId::NONE, now_ms);
        let commit = self.with_message(commit, to, None, &DomainMessage::Offline(false))?;
        self.apply(&commit, ExtraWrites::default())?;
        self.deliver(now_ms)?;
        self.publish()
    }

    /// Reloads the state that was written outside apply, and queues the local messages that a crash left
    /// undelivered.
    pub(super) fn resume(&mut self) -> Result<(), StorageError> {
        self.state.reload()?;
        self.env.worlds.require(self.world_at);
        self.generation.store(self.saved.origin, std::sync::atomic::Ordering::Relaxed);
        let (view, mut after) = (self.state.reader().view(), None);
        loop {
            let found = view.outbox(after.as_ref(), PAGE)?;
            let Some(last) = found.last() else { break };
            after = Some(last.key.clone());
            self.messages.extend(found.into_iter().filter(|message| is_local(&message.key)));
        }
        self.messages.make_contiguous().sort_by_key(|message| (message.key.commit, message.key.place));
        Ok(())
    }

    /// Fires the queue's due timers. Case timers are synced and fire in the cluster, because their actions
    /// need other entities.
    pub(super) fn fire(&mut self, now: Now) -> Result<(), StorageError> {
        let now_ms = self.stamp(now);
        self.deliver(now_ms)?;
        let set = self.with_queue(|_, queue| Ok(queue.timers().to_vec()))?;
        // The cluster sends the text messages to visitors, also while the office is offline.
        let own = set.into_iter().flatten().filter(|timer| timer.name != okno_domain::queue::TEXTS_TIMER);
        for timer in own.filter(|timer| timer.due_ms <= now_ms) {
            if self.engine.get(Cf::Timer, &keys::timer(&timer))?.is_some() {
                self.step(Work::Timer(timer), now_ms)?;
                self.deliver(now_ms)?;
            }
        }
        if now_ms - self.state.position().time_ms >= TIME_EVERY_MS {
            let commit = self.bare(sys::key_of(&SystemOp::Time), CommitId::NONE, now_ms);
            self.apply(&Commit { system: Some(SystemOp::Time), ..commit }, ExtraWrites::default())?;
        }
        self.publish()
    }

    /// Delivers pending messages between cases and the queue. The cell's hop limit bounds every chain.
    fn deliver(&mut self, now_ms: i64) -> Result<(), StorageError> {
        while let Some(message) = self.messages.pop_front() {
            if codec::decode(RecordKind::Message, &message.record) == Ok(DomainMessage::NumberWanted) {
                self.assign_number(&message, now_ms)?;
            } else {
                self.step(Work::Message(message), now_ms)?;
            }
        }
        Ok(())
    }

    /// Responds to a request for a case number from the office's own blocks. The queue's numbers cannot be
    /// used, because the cluster continues to issue them for portal cases.
    fn assign_number(&mut self, wanted: &Message, now_ms: i64) -> Result<(), StorageError> {
        let Some(base) = self.with_queue(|_, queue| Ok(queue.head()))? else { return Ok(()) };
        let next = self.free_numbers().next().map(|(series, places)| (series, places.start));
        let answer = match next.and_then(|(series, place)| CaseNumber::of(series, place).zip(next)) {
            Some((number, (series, place))) => {
                self.saved.number = (series, place + 1);
                DomainMessage::NumberGiven { number }
            }
            None => DomainMessage::Refused {
                reason: WORK_LIMIT.code.to_owned(),
                of: Box::new(DomainMessage::NumberWanted),
            },
        };
        let commit = Commit {
            consumed: vec![wanted.key.clone()],
            ..self.bare(wanted.key.target.clone(), base, now_ms)
        };
        let commit =
            self.with_message(commit, wanted.key.source.clone(), Some(wanted.key.clone()), &answer)?;
        self.apply(&commit, ExtraWrites::default()).map(drop)
    }

    /// Returns the unused case numbers of each block that the cluster has reserved for this office, as
    /// (series, range of positions in the series), in the order in which they are issued.
    pub(super) fn free_numbers(&self) -> impl Iterator<Item = (u64, std::ops::Range<u64>)> {
        let next = self.saved.number;
        let left = self.saved.blocks.iter().filter(move |block| (block.series, block.to) > next);
        left.map(move |block| (block.series, (block.series, block.from).max(next).1..block.to))
    }

    fn step(&mut self, work: Work, now_ms: i64) -> Result<Answer, StorageError> {
        let input = CellInput { work: Arc::new(work), stamp_ms: now_ms, commit_refusal: false };
        let Some(this) = entity_ref(input.work.entity()) else { return Ok(Answer::Gone) };
        let answer = match this.kind {
            Kind::Queue => self.with_queue(|office, queue| office.run(queue, &input))?,
            Kind::Case => self.run_once::<Case>(this, &input)?,
            Kind::Draft => self.run_once::<Draft>(this, &input)?,
            Kind::Account => self.run_once::<Account>(this, &input)?,
            Kind::File => self.run_once::<File>(this, &input)?,
            _ => Some(Answer::Refused(refuse(LINE_NEEDED))),
        };
        Ok(answer.unwrap_or(Answer::NotApplied(Cause::EntityFailed)))
    }

    fn load<E: Registered>(&self, this: EntityRef) -> Result<Option<Cell<E>>, StorageError> {
        let loaded = cell_of::<E>(&self.state.reader().view(), this.clone(), self.term)?;
        Ok(loaded
            .inspect_err(|reason| tracing::error!(entity = %this, reason, "an entity cannot be loaded"))
            .ok())
    }

    fn run_once<E: Registered>(
        &mut self,
        this: EntityRef,
        input: &CellInput,
    ) -> Result<Option<Answer>, StorageError> {
        self.load::<E>(this)?.map(|mut cell| self.run(&mut cell, input)).transpose()
    }

    /// Runs a closure on the queue's cell, which is cached because it is large. Returns `None` if the queue
    /// cannot be loaded.
    fn with_queue<T>(
        &mut self,
        with: impl FnOnce(&mut Self, &mut Cell<Queue>) -> Result<T, StorageError>,
    ) -> Result<Option<T>, StorageError> {
        let queue = match self.queue.take() {
            Some(queue) => Some(queue),
            None => self.load(EntityRef { kind: Kind::Queue, id: self.office.to_string() })?.map(Box::new),
        };
        let Some(mut queue) = queue else { return Ok(None) };
        self.needs_rebuild = false;
        let result = with(self, &mut queue)?;
        self.queue = (!self.needs_rebuild).then_some(queue);
        Ok(Some(result))
    }

    fn run<E: Registered>(&mut self, cell: &mut Cell<E>, input: &CellInput) -> Result<Answer, StorageError> {
        let command = match &*input.work {
            Work::Call(call) => E::command_of(&call.command),
            _ => None,
        };
        let precondition = cell.state().precondition(command);
        let output = cell.handle(input, &self.env);
        // The cell is ahead of the disk until its proposal is applied.
        self.needs_rebuild = !matches!(output, CellOutput::Refused { needs_rebuild: false, .. });
        let (data, reply) = match output {
            CellOutput::Proposed { data, reply, .. } => (data, reply),
            CellOutput::Refused { refusal, .. } => return Ok(Answer::Refused(refusal)),
            CellOutput::NotNow(cause) => return Ok(Answer::NotApplied(cause)),
            CellOutput::Fatal { end } => {
                return Err(StorageError::Corrupt { what: "office's copy", detail: format!("{end:?}") });
            }
            CellOutput::Failed { reason } => {
                tracing::error!(entity = %input.work.entity(), reason, "a decision failed");
                return Ok(Answer::NotApplied(Cause::EntityFailed));
            }
        };
        let commit = Commit::decode(&data)?;
        let entry =
            self.entry_of::<E>(&commit, &input.work)?.map(|entry| Entry { footing: precondition, ..entry });
        let Some(index) = self.persist(Proposal { commit, data, entry })? else {
            return Ok(Answer::Refused(call::too_large()));
        };
        self.needs_rebuild = false;
        Ok(Answer::Done { reply, index })
    }

    /// Builds the journal entry for a commit, or `None` if there is nothing to sync. Files are synced by
    /// uploading their bytes.
    fn entry_of<E: Registered>(&self, commit: &Commit, work: &Work) -> Result<Option<Entry>, StorageError> {
        let from_office_sync =
            matches!(work, Work::Message(message) if message.key.source.kind() == Kind::Outpost.name());
        if commit.events.is_empty() || !SYNCED_KINDS.contains(&E::KIND) || from_office_sync {
            return Ok(None);
        }
        let damaged = |error| unreadable(&commit.entity, &error);
        let events = commit
            .events
            .iter()
            .map(|record| codec::decode(RecordKind::Event(E::KIND), record).map(E::event_into));
        let reply = commit
            .replies
            .first()
            .map(|known| codec::decode(RecordKind::Reply(E::KIND), &known.reply).map(E::reply_into));
        let call = if let Work::Call(call) = work { Some(call) } else { None };
        let done = Decided {
            command: call.map(|call| call.command.clone()),
            events: events.collect::<Result<_, _>>().map_err(damaged)?,
            reply: reply.transpose().map_err(damaged)?,
        };
        let mut sends = Vec::new();
        for sent in commit.sent.iter().filter(|sent| !is_local(&sent.key)) {
            let message = codec::decode(RecordKind::Message, &sent.record).map_err(damaged)?;
            sends.extend(entity_ref(&sent.key.target).zip(DeferredMessage::of(message)));
        }
        let timers = commit.timers.iter().filter_map(|change| match change {
            TimerChange::Set(timer) => Some((timer.name.clone(), Some(timer.due_ms))),
            TimerChange::Clear(timer) => Some((timer.name.clone(), None)),
            TimerChange::Fire(_) => None,
        });
        let may_have_arrived = |made_ms: i64| made_ms <= self.saved.offline_since_ms + CLOCK_SKEW_MAX_MS;
        Ok(OfflineAction::of(E::KIND, done).map(|action| Entry {
            sequence: self.saved.written + 1,
            at_ms: commit.time_ms,
            entity: commit.entity.id().to_owned(),
            origin: call.map_or_else(
                || Origin { principal: self.env.node.clone(), workstation: String::new() },
                |call| call.origin.clone(),
            ),
            request: call.map(|call| Request {
                id: call.request.key.id,
                hash: call.request.hash,
                perhaps_after: self
                    .saved
                    .copied
                    .filter(|_| request_time_ms(call.request.key.id).is_some_and(may_have_arrived)),
            }),
            footing: Default::default(),
            deed: action,
            sends,
            timers: timers.collect(),
        }))
    }

    /// Applies a commit together with its journal entry and returns its index. Returns `None` if the entry
    /// cannot be encoded or is too large to sync.
    fn persist(&mut self, Proposal { commit, data, entry }: Proposal) -> Result<Option<u64>, StorageError> {
        let mut extra =
            ExtraWrites { batch: Batch::default(), undoable: commit.entity.kind() != Kind::File.name() };
        if let Some(entry) = entry {
            let bytes = codec::encode_wire_at(self.env.worlds.level(), &entry).ok();
            let Some(bytes) = bytes.filter(|bytes| bytes.len() <= ENTRY_BYTES_MAX) else { return Ok(None) };
            let counts = entry.request.is_some()
                && matches!(entry.deed, OfflineAction::Case(_) | OfflineAction::Queue(_));
            self.saved.things += u64::from(counts);
            (self.saved.written, self.saved.stamp_ms) = (entry.sequence, entry.at_ms);
            self.clock.record(entry.sequence);
            let row = [&self.saved.things.to_be_bytes()[..], &bytes].concat();
            extra.batch.put(Cf::Log, disk::key(JOURNAL, entry.sequence), row);
        }
        self.apply_bytes(data, extra).map(Some)
    }

    fn own_key(&self, kind: Kind) -> Result<EntityKey, StorageError> {
        let key = entity_key(&EntityRef { kind, id: self.office.to_string() });
        key.map_err(|error| StorageError::Corrupt { what: "office's code", detail: error.to_string() })
    }

    fn bare(&self, entity: EntityKey, base: CommitId, now_ms: i64) -> Commit {
        Commit::bare(entity, CommitId { term: self.term, counter: self.env.counter.next() }, base, now_ms)
    }

    fn with_message(
        &self,
        mut commit: Commit,
        target: EntityKey,
        answers: Option<MessageKey>,
        message: &DomainMessage,
    ) -> Result<Commit, StorageError> {
        let record = codec::encode_at(RecordKind::Message, self.env.worlds.level(), message)
            .map_err(|why| StorageError::Corrupt { what: "message", detail: format!("{why:?}") })?;
        let key = MessageKey { target, source: commit.entity.clone(), commit: commit.id, place: 0 };
        commit.sent.push(Message { key, hops: 1, answers, record });
        Ok(commit)
    }

    fn apply(&mut self, commit: &Commit, extra: ExtraWrites) -> Result<u64, StorageError> {
        self.apply_bytes(commit.encode()?, extra)
    }

    fn apply_bytes(&mut self, data: Bytes, mut extra: ExtraWrites) -> Result<u64, StorageError> {
        extra.batch.put(Cf::Log, disk::SAVED.to_vec(), disk::encode(&self.saved)?);
        *self.recorder.extra.lock() = extra;
        let index = self.state.position().index + 1;
        let slice =
            self.state.apply(&[LogEntry { index, term: self.term, kind: EntryKind::Normal, data }], index)?;
        for applied in &slice.entries {
            if applied.outcome != Outcome::Applied {
                return Err(StorageError::Corrupt {
                    what: "office's copy",
                    detail: format!("{applied:?} came to nothing"),
                });
            }
            self.messages.extend(applied.sent.iter().filter(|sent| is_local(&sent.key)).cloned());
        }
        self.unpublished.push(Arc::new(slice));
        Ok(index)
    }

    /// Syncs the applied commits to disk and then notifies watchers.
    fn publish(&mut self) -> Result<(), StorageError> {
        if !self.unpublished.is_empty() && !mutants::is(Mutant::SkipOfficeFsync) {
            self.save(Batch::default(), Sync::Yes)?;
        }
        for slice in self.unpublished.drain(..) {
            self.watchers.broadcast(&slice);
        }
        Ok(())
    }
}

/// Returns true if the message is delivered within the office. Any other travels to the cluster in a journal
/// entry.
fn is_local(key: &MessageKey) -> bool {
    matches!((key.source.kind(), key.target.kind()), ("case" | "outpost", "queue") | ("queue", "case"))
}
