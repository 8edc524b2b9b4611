//! Turns a decision into an encoded commit: folds the events, records what changed, deduplicates bodies and
//! checks the size.

use super::{Cell, CellEnv, CellOutput, HOPS_MAX};
use crate::{
    call::{self, Cause},
    codec::{self, RecordKind, TIMERS_PART},
    work::{CallWork, entity_key},
};
use bytes::Bytes;
use memchr::memmem;
use okno_domain::{
    entity::{Decision, EventMeta, Input, Origin, Refusal, RefusalClass, Row, TimerChange as DomainTimer},
    message::{Message as DomainMessage, MessageRole},
    registry::{AnyCommand, Registered},
    rows,
};
use okno_storage::{
    commit::{
        Body, COMMIT_BYTES_MAX, Commit, CommitId, EntityKey, Message, MessageKey, Origin as CommitOrigin,
        PartChange, Record, RememberedReply, RequestRef, RowChange, TimerChange, TimerKey, Value,
    },
    error::StorageError,
    level,
};
use std::collections::{BTreeMap, BTreeSet};

/// The minimum length of a body that is searched for in the commit's events instead of being written twice. A
/// reference costs about 8 bytes, and the search is cheap.
const DEDUP_BYTES_MIN: usize = 64;
/// The length of the body prefix that is searched for, and the number of prefix matches that are compared in
/// full. The limit stops an event full of zeros from making the search quadratic.
const DEDUP_PREFIX_BYTES: usize = 16;
const DEDUP_MATCHES_MAX: usize = 64;
/// The estimated size of a commit without its events. The final check uses the encoded size.
const FRAME_BYTES: usize = 512;

/// The input that caused a decision.
pub(super) enum Trigger<'a> {
    Call(&'a CallWork),
    Message {
        message: &'a Message,
        content: &'a DomainMessage,
        origin: &'a Origin,
    },
    Timer {
        timer: &'a TimerKey,
        origin: &'a Origin,
    },
    /// A replayed entry of an office's journal, with its original origin and request.
    Replay {
        message: &'a Message,
        origin: &'a Origin,
        request: Option<&'a RequestRef>,
        command: Option<&'a AnyCommand>,
    },
}

impl Trigger<'_> {
    fn origin(&self) -> &Origin {
        match self {
            Self::Call(call) => &call.origin,
            Self::Message { origin, .. } | Self::Timer { origin, .. } | Self::Replay { origin, .. } => origin,
        }
    }

    fn request(&self) -> Option<&RequestRef> {
        match self {
            Self::Call(call) => Some(&call.request),
            Self::Replay { request, .. } => *request,
            Self::Message { .. } | Self::Timer { .. } => None,
        }
    }

    fn hops(&self) -> u16 {
        match self {
            Self::Message { message, .. } => message.hops.saturating_add(1),
            // A replayed entry starts a new message chain, as its original call did.
            Self::Call(_) | Self::Timer { .. } | Self::Replay { .. } => 0,
        }
    }
}

/// Formats the caller as `<kind>/<id>`, the form used in commits and the journal.
pub fn principal_text(origin: &Origin) -> String {
    format!("{}/{}", origin.principal.kind, origin.principal.id)
}

/// Builds the part of a commit that is common to an accepted decision and a committed refusal.
fn frame(
    key: &EntityKey,
    term: u64,
    id: CommitId,
    base: CommitId,
    time_ms: i64,
    trigger: &Trigger<'_>,
    reply: Option<&Record>,
) -> Commit {
    let origin = trigger.origin();
    let replies = match (trigger.request(), reply) {
        (Some(request), Some(reply)) => {
            vec![RememberedReply { request: request.clone(), reply: reply.clone() }]
        }
        _ => Vec::new(),
    };
    Commit {
        entity: key.clone(),
        term,
        id,
        base,
        time_ms,
        origin: Some(CommitOrigin {
            principal: principal_text(origin),
            workstation: origin.workstation.clone(),
            request: trigger.request().cloned(),
        }),
        events: Vec::new(),
        root: None,
        parts: Vec::new(),
        rows: Vec::new(),
        sent: Vec::new(),
        consumed: match trigger {
            Trigger::Message { message, .. } | Trigger::Replay { message, .. } => vec![message.key.clone()],
            _ => Vec::new(),
        },
        timers: match trigger {
            Trigger::Timer { timer, .. } => vec![TimerChange::Fire((*timer).clone())],
            _ => Vec::new(),
        },
        replies,
        system: None,
    }
}

impl<E: Registered> Cell<E> {
    /// Folds a decision into the speculative state and encodes its commit.
    pub(super) fn propose(
        &mut self,
        decision: Decision<E>,
        trigger: Trigger<'_>,
        now_ms: i64,
        env: &CellEnv,
        commit_refusal: bool,
    ) -> CellOutput {
        let sets_timer = decision.timers.iter().any(|change| matches!(change, DomainTimer::Set { .. }));
        if decision.events.is_empty() && sets_timer {
            // Only commits with events write the timer list, so a later change would not find this timer.
            return CellOutput::Failed { reason: "a timer was set by a decision without events".into() };
        }
        let level = env.worlds.level();
        if let Some(refusal) = level_needed::<E>(&decision, level) {
            return self.refuse(refusal, &trigger, now_ms, env, commit_refusal);
        }
        let id = CommitId { term: self.term, counter: env.counter.next() };
        let sent = match self.messages(&decision, &trigger, id, level, env) {
            Ok(sent) => sent,
            Err(SendError::Refused(refusal)) => {
                return self.refuse(refusal, &trigger, now_ms, env, commit_refusal);
            }
            Err(SendError::NotNow(cause)) => return CellOutput::NotNow(cause),
        };
        let mut bytes = FRAME_BYTES;
        let mut events = Vec::with_capacity(decision.events.len());
        for event in &decision.events {
            let record = match codec::encode_at(RecordKind::Event(E::KIND), level, event) {
                Ok(record) => record,
                Err(why) => {
                    let refusal = call::unwritable(why, level);
                    return self.refuse(refusal, &trigger, now_ms, env, commit_refusal);
                }
            };
            bytes += record.body.len();
            events.push(record);
        }
        if bytes > COMMIT_BYTES_MAX || events.len() > usize::from(u16::MAX) {
            return self.refuse(call::too_large(), &trigger, now_ms, env, commit_refusal);
        }
        let reply = match trigger.request() {
            Some(_) => match codec::encode_at(RecordKind::Reply(E::KIND), level, &decision.reply) {
                Ok(reply) => Some(reply),
                Err(why) => {
                    let refusal = call::unwritable(why, level);
                    return self.refuse(refusal, &trigger, now_ms, env, commit_refusal);
                }
            },
            None => None,
        };
        let mut commit = frame(&self.key, self.term, id, self.head, now_ms, &trigger, reply.as_ref());
        commit.sent = sent;

        commit.rows = self.payload_rows(&decision, &trigger);

        // The speculative state changes from here on, so any failure invalidates the cell.
        let fired = match &trigger {
            Trigger::Timer { timer, .. } => Some(*timer),
            _ => None,
        };
        let timers_changed = self.change_timers(&decision.timers, fired, id, &mut commit.timers);
        if !events.is_empty()
            && !self.fold(&decision, &trigger, (now_ms, level), timers_changed, &events, &mut commit)
        {
            return self.refuse_and_rebuild();
        }
        let changed = !events.is_empty();
        commit.events = events;
        if changed {
            self.head = id;
        }
        self.last_ms = now_ms;
        match self.encode_commit(&commit, reply, env) {
            Err(StorageError::TooLarge(_)) => self.refuse_and_rebuild(),
            encoded => encoded.unwrap_or_else(invalid_commit),
        }
    }

    /// Handles a refusal. If `commit_refusal` is set, it proposes a commit that only consumes the message,
    /// timer or request. Otherwise the refusal is returned once the state it depends on is applied and
    /// leadership is confirmed (rule "refusals are reads").
    pub(super) fn refuse(
        &mut self,
        refusal: Refusal,
        trigger: &Trigger<'_>,
        now_ms: i64,
        env: &CellEnv,
        commit_refusal: bool,
    ) -> CellOutput {
        // Replay turns a refusal into a task for staff and stores no reply for the request.
        if !commit_refusal || matches!(trigger, Trigger::Replay { .. }) {
            return CellOutput::Refused {
                refusal,
                decided_on: self.seq,
                immediate: false,
                needs_rebuild: false,
            };
        }
        let id = CommitId { term: self.term, counter: env.counter.next() };
        let reply = codec::encode(RecordKind::Refusal, &refusal);
        let mut commit = frame(&self.key, self.term, id, self.head, now_ms, trigger, reply.as_ref());
        match trigger {
            // Never respond to a response, or two entities could refuse each other forever.
            Trigger::Message { message, content, .. } if content.role() == MessageRole::Request => {
                let answer = DomainMessage::Refused {
                    reason: refusal.reason.clone(),
                    of: Box::new((*content).clone()),
                };
                let Ok(record) = codec::encode_at(RecordKind::Message, env.worlds.level(), &answer) else {
                    return CellOutput::Failed { reason: "a refusal cannot be encoded".into() };
                };
                commit.sent.push(Message {
                    key: MessageKey {
                        target: message.key.source.clone(),
                        source: self.key.clone(),
                        commit: id,
                        place: 0,
                    },
                    hops: trigger.hops(),
                    answers: Some(message.key.clone()),
                    record,
                });
            }
            Trigger::Timer { timer, .. } => self.timers.retain(|known| known != *timer),
            Trigger::Message { .. } | Trigger::Call(_) | Trigger::Replay { .. } => {}
        }
        self.last_ms = now_ms;
        let reply = trigger.request().and(reply);
        self.encode_commit(&commit, reply, env).unwrap_or_else(invalid_commit)
    }

    /// Proposes a commit that deletes the row of a timer that is no longer set.
    pub(super) fn clear_timer(
        &mut self,
        timer: &TimerKey,
        origin: &Origin,
        now_ms: i64,
        env: &CellEnv,
    ) -> CellOutput {
        let trigger = Trigger::Timer { timer, origin };
        let id = CommitId { term: self.term, counter: env.counter.next() };
        let mut commit = frame(&self.key, self.term, id, self.head, now_ms, &trigger, None);
        commit.timers = vec![TimerChange::Clear(timer.clone())];
        self.last_ms = now_ms;
        self.encode_commit(&commit, None, env).unwrap_or_else(invalid_commit)
    }

    /// Encodes a commit and gives it the next `seq`. Fails if the commit is too large or invalid.
    fn encode_commit(
        &mut self,
        commit: &Commit,
        reply: Option<Record>,
        env: &CellEnv,
    ) -> Result<CellOutput, StorageError> {
        let data = commit.encode_at(env.worlds.level())?;
        self.seq += 1;
        Ok(CellOutput::Proposed { seq: self.seq, data, reply })
    }

    /// Builds the output for a commit that proved too large after the state had changed. The refusal is
    /// valid, but the cell must be rebuilt.
    fn refuse_and_rebuild(&self) -> CellOutput {
        CellOutput::Refused {
            refusal: call::too_large(),
            decided_on: self.seq,
            immediate: false,
            needs_rebuild: true,
        }
    }

    /// Builds the outbox rows of a decision. A response uses the slot reserved when its request was sent; a
    /// request needs room in its target's backlog now.
    fn messages(
        &self,
        decision: &Decision<E>,
        trigger: &Trigger<'_>,
        id: CommitId,
        level: u32,
        env: &CellEnv,
    ) -> Result<Vec<Message>, SendError> {
        let mut sent = Vec::with_capacity(decision.sends.len());
        let mut answered = false;
        for (place, send) in decision.sends.iter().enumerate().filter(|(_, send)| !send.message.is_unread()) {
            let target = entity_key(&send.target).map_err(|_| {
                SendError::Refused(call::with_detail(
                    call::refusal(
                        RefusalClass::InvalidArgument,
                        "MESSAGE_TARGET_MALFORMED",
                        "Получатель сообщения указан неверно",
                        "The target of a message cannot be an entity",
                    ),
                    "target",
                    send.target.to_string(),
                ))
            })?;
            let hops = trigger.hops();
            if hops > HOPS_MAX {
                return Err(SendError::Refused(call::refusal(
                    RefusalClass::FailedPrecondition,
                    "MESSAGE_HOPS_EXCEEDED",
                    "Слишком длинная цепочка сообщений",
                    "Too many messages led to this one",
                )));
            }
            let answers = match trigger {
                Trigger::Message { message, content, .. }
                    if !answered
                        && content.role() == MessageRole::Request
                        && send.message.role() == MessageRole::Answer
                        && message.key.source == target =>
                {
                    answered = true;
                    Some(message.key.clone())
                }
                Trigger::Replay { message, .. } if matches!(send.message, DomainMessage::Replayed(_)) => {
                    Some(message.key.clone())
                }
                _ => None,
            };
            // Only requests need room in the target's backlog. A response that is sent later than its request
            // was consumed needs none, because the responding entity limits how many requests it holds.
            let needs_room = answers.is_none() && send.message.role() == MessageRole::Request;
            if needs_room && !env.depths.has_room(&self.key, &target) {
                if send.message.is_droppable() {
                    continue;
                }
                return Err(SendError::NotNow(Cause::TargetBacklog));
            }
            let record = codec::encode_at(RecordKind::Message, level, &send.message)
                .map_err(|why| SendError::Refused(call::unwritable(why, level)))?;
            let place = u16::try_from(place).map_err(|_| SendError::Refused(call::too_large()))?;
            let key = MessageKey { target, source: self.key.clone(), commit: id, place };
            sent.push(Message { key, hops, answers, record });
        }
        Ok(sent)
    }

    /// Builds the row changes for the payloads that a decision stores or deletes.
    fn payload_rows(&self, decision: &Decision<E>, trigger: &Trigger<'_>) -> Vec<RowChange> {
        let input = match trigger {
            Trigger::Call(call) => match E::command_of(&call.command) {
                Some(command) => Input::Command(command),
                // Unreachable in practice: a command of another kind is refused before it is decided.
                None => return Vec::new(),
            },
            Trigger::Message { content, .. } => Input::Message(content),
            Trigger::Timer { .. } => Input::Timer,
            Trigger::Replay { command, .. } => {
                command.and_then(E::command_of).map_or(Input::Timer, Input::Command)
            }
        };
        let payload_rows = self.state.body_writes(&input, &decision.events);
        let tag = RecordKind::Body.tag();
        payload_rows
            .into_iter()
            .map(|payload_rows| {
                let Row { table, key } = rows::body(payload_rows.number);
                let body = payload_rows.body.map(|body| Body::Inline(codec::encode_payload(body)));
                let value = body.map(|body| Some(Value { tag, body }));
                RowChange { table: table.number(), key: Bytes::from(key), value }
            })
            .collect()
    }

    /// Applies timer changes to `self.timers` and appends them to `out`. Returns true if the reserved timers
    /// part changed.
    fn change_timers(
        &mut self,
        changes: &[DomainTimer],
        fired: Option<&TimerKey>,
        id: CommitId,
        out: &mut Vec<TimerChange>,
    ) -> bool {
        let before = self.timers.len();
        if let Some(fired) = fired {
            self.timers.retain(|known| known != fired);
        }
        let mut changed = self.timers.len() != before;
        // The last change of each name wins, because a commit may set a name only once.
        let mut last: BTreeMap<&str, Option<i64>> = BTreeMap::new();
        for change in changes {
            match change {
                DomainTimer::Set { name, due_ms } => last.insert(name, Some(*due_ms)),
                DomainTimer::Clear { name } => last.insert(name, None),
            };
        }
        for (name, due) in last {
            if let Some(at) = self.timers.iter().position(|known| known.name == name) {
                out.push(TimerChange::Clear(self.timers.swap_remove(at)));
                changed = true;
            }
            if let Some(due_ms) = due {
                let key =
                    TimerKey { due_ms, entity: self.key.clone(), name: name.to_owned(), generation: id };
                out.push(TimerChange::Set(key.clone()));
                self.timers.push(key);
                changed = true;
            }
        }
        self.timers.sort_by(|a, b| a.name.cmp(&b.name));
        changed
    }

    /// Evolves the state and fills in the commit's root, parts and rows. Returns false if something cannot be
    /// encoded.
    fn fold(
        &mut self,
        decision: &Decision<E>,
        trigger: &Trigger<'_>,
        (now_ms, level): (i64, u32),
        timers_changed: bool,
        events: &[Record],
        commit: &mut Commit,
    ) -> bool {
        let touched: BTreeSet<String> = decision.events.iter().flat_map(E::touched).collect();
        let existed: Vec<bool> = touched.iter().map(|part| self.state.part(part).is_some()).collect();
        let before = self.rows(&touched);
        let meta = EventMeta { time_ms: now_ms, origin: trigger.origin().clone() };
        for event in &decision.events {
            self.state.evolve(event, &meta);
        }
        let after = self.rows(&touched);

        // Encoding does not fail for lack of a feature level here: an event that introduces data of a higher
        // level has already been refused.
        let stored = |record: Record| Value { tag: record.tag, body: dedup_body(record.body, events) };
        let Ok(root) = codec::encode_at(RecordKind::Root(E::KIND), level, &self.state.root()) else {
            return false;
        };
        commit.root = Some(stored(root));
        for (part, existed) in touched.into_iter().zip(existed) {
            let value = match self.state.part(&part) {
                Some(content) => {
                    let Ok(part) = codec::encode_at(RecordKind::Part(E::KIND), level, &content) else {
                        return false;
                    };
                    Some(stored(part))
                }
                None if existed => None,
                None => continue,
            };
            commit.parts.push(PartChange { part: Bytes::from(part.into_bytes()), value });
        }
        if timers_changed {
            let value = if self.timers.is_empty() {
                None
            } else {
                let Some(record) = codec::encode_timers(&self.timers) else { return false };
                Some(Value { tag: record.tag, body: Body::Inline(record.body) })
            };
            commit.parts.push(PartChange { part: Bytes::from_static(TIMERS_PART), value });
        }
        for gone in before.difference(&after) {
            commit.rows.push(RowChange {
                table: gone.table.number(),
                key: Bytes::from(gone.key.clone()),
                value: None,
            });
        }
        for new in after.difference(&before).filter(|row| row.table.level() <= level) {
            commit.rows.push(RowChange {
                table: new.table.number(),
                key: Bytes::from(new.key.clone()),
                value: Some(None),
            });
        }
        true
    }

    /// Returns the index rows of the root and the touched parts. Rows of other parts cannot have changed.
    fn rows(&self, touched: &BTreeSet<String>) -> BTreeSet<Row> {
        let parts = touched.iter().map(|part| Some(part.as_str()));
        std::iter::once(None).chain(parts).flat_map(|part| self.state.rows(part)).collect()
    }
}

const _: () = assert!(okno_domain::level::BASE == level::BASE, "the domain and storage count levels alike");

/// Returns a refusal if the decision needs a higher feature level than the cluster has, since some member
/// might be unable to read it.
fn level_needed<E: Registered>(decision: &Decision<E>, level: u32) -> Option<Refusal> {
    let events = decision.events.iter().map(E::level);
    let sends = decision.sends.iter().map(|send| send.message.level());
    let needed = events.chain(sends).max().unwrap_or(okno_domain::level::BASE);
    (!okno_domain::level::allows(level, needed)).then(|| okno_domain::level::too_low(level, needed))
}

/// The reason why a decision's messages could not be built.
enum SendError {
    Refused(Refusal),
    NotNow(Cause),
}

/// Deduplicates a body within a commit: returns a reference into an event that already contains it, or else
/// the body inline.
fn dedup_body(body: Bytes, events: &[Record]) -> Body {
    if body.len() >= DEDUP_BYTES_MIN {
        // Search only for the prefix and compare the rest. Building a searcher for the whole body would cost
        // more than running it.
        let head = memmem::Finder::new(&body[..DEDUP_PREFIX_BYTES]);
        for (place, event) in events.iter().enumerate() {
            for start in head.find_iter(&event.body).take(DEDUP_MATCHES_MAX) {
                if event.body[start..].starts_with(&body) {
                    // The casts cannot overflow: a commit has at most 65,535 events and 256 KiB.
                    return Body::OfEvent {
                        event: place as u16,
                        start: start as u32,
                        len: body.len() as u32,
                    };
                }
            }
        }
    }
    Body::Inline(body)
}

/// Reports an invalid commit, such as one with an overlong part name or an unnamed timer. It indicates a bug
/// in the domain.
fn invalid_commit(error: StorageError) -> CellOutput {
    CellOutput::Failed { reason: format!("not a commit: {error}") }
}
