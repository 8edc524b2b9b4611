//! Builds one decision of a channel. Pending changes are overlaid on the state without copying it, so each
//! verdict of a call sees the earlier ones, and dispatching sees all of them.

use super::{
    Channel, Ended, Event, FlowState, InboundRecord, MessageState, Move, Outgoing, RECEIVED_MAX, Reply,
    Settings, SubRequest, Take, Token, notes::Recent, policy, types::TAKE_MAX,
};
use crate::message::TOGETHER_MAX;
use crate::{
    entity::{Context, Decision, EntityRef, Kind, Origin, Refusal, Send, TimerChange},
    exchange::{BodyRef, ChannelAnswer, Content, LINE_MAX, OTHERS_MAX, Outcome},
    file::{self, FileId},
    message::Message,
    refusal::{CALL_FULL, CHANNEL_UNKNOWN, refuse},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The name of a channel's only timer.
pub(super) const ALARM: &str = "alarm";
/// The byte budget for one decision's output in a commit. The rest of the 256 KiB is for framing, the root
/// and rows.
const ROOM_BYTES: usize = 224 * 1024;
/// The estimated size of a message, ending or result in a commit, excluding its texts.
pub(super) const FRAME_BYTES: usize = 400;
/// The estimated size of a body reference in a commit.
const REF_BYTES: usize = 160;
/// The estimated size per file in a commit: one message to the file, plus every occurrence of its id.
pub(super) const FILE_BYTES: usize = 500;
/// An upper bound on the size of ending a message. The answer refers to bodies, and its one-line reason
/// appears in both the event and the answer.
const END_BYTES: usize = 2 * FRAME_BYTES + (OTHERS_MAX + RECEIVED_MAX) * REF_BYTES + 2 * 4 * LINE_MAX;

pub(super) struct Turn<'a> {
    pub channel: &'a Channel,
    pub settings: &'a Settings,
    pub context: &'a Context<'a>,
    pub now_ms: i64,
    pub events: Vec<Event>,
    pub sends: Vec<Send>,
    pub account: FlowState,
    pub recent: Recent,
    /// The new states of the messages changed so far. `None` means removed.
    changed: BTreeMap<u64, Option<Arc<Outgoing>>>,
    /// The number of messages in flight.
    out: usize,
    last_sequence: u64,
    last_token: u64,
    last_body: u64,
    last_inbound: u64,
    /// The earliest time at which a changed message expires or a changed inbound message is removed.
    soonest: Option<i64>,
    random_count: u32,
    room: usize,
}

/// The result of dispatching: the messages, and when to try again.
#[derive(Default)]
pub(super) struct Dispatched {
    pub messages: Vec<Arc<Outgoing>>,
    pub again_ms: Option<i64>,
}

impl<'a> Turn<'a> {
    /// Starts a decision. Refuses if the channel was never configured.
    pub fn begin(channel: &'a Channel, context: &'a Context<'a>) -> Result<Self, Refusal> {
        let settings = channel.settings.as_deref();
        let settings = settings.ok_or_else(|| refuse(CHANNEL_UNKNOWN).with("channel", channel.id.clone()))?;
        let root = &channel.root;
        Ok(Self {
            channel,
            settings,
            context,
            now_ms: context.now_ms,
            events: Vec::new(),
            sends: Vec::new(),
            account: root.account,
            recent: Recent::default(),
            changed: BTreeMap::new(),
            out: channel.index.out.len(),
            last_sequence: root.last_sequence,
            last_token: root.last_token,
            last_body: root.last_body,
            last_inbound: root.last_letter,
            soonest: None,
            random_count: 0,
            room: ROOM_BYTES,
        })
    }

    /// Returns a message, including this decision's changes.
    pub fn get(&self, sequence: u64) -> Option<&Arc<Outgoing>> {
        match self.changed.get(&sequence) {
            Some(changed) => changed.as_ref(),
            None => self.channel.messages.get(&sequence),
        }
    }

    pub fn by_id(&self, id: &str) -> Option<Arc<Outgoing>> {
        let sequence = self.channel.index.by_id.get(id)?;
        self.get(*sequence).cloned()
    }

    pub fn next_sequence(&mut self) -> u64 {
        self.last_sequence += 1;
        self.last_sequence
    }

    pub fn next_inbound(&mut self) -> u64 {
        self.last_inbound += 1;
        self.last_inbound
    }

    /// Assigns a number to a body, which the runtime then writes (`Entity::body_writes`).
    pub fn store_body(&mut self, content: &Content) -> BodyRef {
        self.last_body += 1;
        self.spend(content.0.len());
        BodyRef::of(&self.channel.this(), self.last_body, content)
    }

    /// Returns the message's received bodies plus this response to a failed attempt, which is retained like
    /// an answer (R-I2). Identical bytes are stored once. If the list is full, the new body replaces the
    /// last, whose hash and length remain in the journal.
    pub fn receive(&mut self, message: &Outgoing, content: &Content) -> Vec<BodyRef> {
        let mut received = message.received.clone();
        if received.iter().any(|have| have.verify(&content.0).is_ok()) {
            return received;
        }
        if received.len() >= RECEIVED_MAX
            && let Some(last) = received.pop()
        {
            self.events.push(Event::BodiesForgotten { numbers: vec![last.number] });
        }
        received.push(self.store_body(content));
        received
    }

    /// Holds these files on behalf of the channel. This grants no office read access.
    pub fn hold(&mut self, files: &[FileId]) {
        self.spend(files.len() * FILE_BYTES);
        self.sends.extend(files.iter().map(|id| file::held(*id, "")));
    }

    /// Releases these files. A case that is given them has at least a week to hold them itself.
    pub fn release(&mut self, files: &[FileId]) {
        self.spend(files.len() * FILE_BYTES);
        self.sends.extend(files.iter().map(|id| file::released(*id)));
    }

    /// Returns a pseudo-random number that is the same on a retry.
    pub fn random(&mut self) -> u64 {
        self.random_count += 1;
        self.context.random(self.random_count)
    }

    /// Refuses unless the commit has room for `bytes` more.
    pub fn expect_room(&self, bytes: usize) -> Result<(), Refusal> {
        if bytes <= self.room { Ok(()) } else { Err(refuse(CALL_FULL)) }
    }

    /// Returns true if the commit has room to change or end the message, with a one-line reason.
    pub fn has_room_for(&self, message: &Outgoing) -> bool {
        self.expect_room(weight(message) + END_BYTES).is_ok()
    }

    /// Deducts `bytes` from the commit's budget.
    pub fn spend(&mut self, bytes: usize) {
        self.room = self.room.saturating_sub(bytes);
    }

    pub fn put(&mut self, message: Outgoing, why: Move) -> Arc<Outgoing> {
        let message = Arc::new(message);
        self.spend(weight(&message));
        self.overlay(&message);
        self.events.push(Event::Moved { message: Arc::clone(&message), why });
        message
    }

    /// Requeues a dead letter under a new sequence. Returns false if this commit has no room for it.
    pub fn redrive(&mut self, mut message: Outgoing) -> bool {
        // The message is stored in both the event and the part. Only `Moved` events share their bytes with
        // the part.
        let bytes = 2 * weight(&message);
        if self.expect_room(bytes).is_err() {
            return false;
        }
        self.spend(bytes);
        // An operator who redrives a doubted message wants it sent again, which takes a new external id.
        if std::mem::take(&mut message.outside.doubted) {
            self.retire_id(&mut message);
        }
        let from = message.sequence;
        let sequence = self.next_sequence();
        let message = Arc::new(Outgoing { sequence, ..message });
        self.changed.insert(from, None);
        self.overlay(&message);
        self.events.push(Event::Redriven { from, message });
        true
    }

    fn overlay(&mut self, message: &Arc<Outgoing>) {
        self.leave(message.sequence);
        if matches!(message.state, MessageState::Out { .. }) {
            self.out += 1;
        }
        self.due(message.may_expire());
        self.changed.insert(message.sequence, Some(Arc::clone(message)));
    }

    fn leave(&mut self, sequence: u64) {
        if self.get(sequence).is_some_and(|old| matches!(old.state, MessageState::Out { .. })) {
            self.out = self.out.saturating_sub(1);
        }
    }

    fn due(&mut self, at_ms: Option<i64>) {
        self.soonest = [self.soonest, at_ms].into_iter().flatten().min();
    }

    /// Removes the message from the backlog and answers its requester.
    pub fn end(
        &mut self,
        message: &Outgoing,
        outcome: Outcome,
        summary: &str,
        body: Option<BodyRef>,
        connector: &str,
    ) {
        self.end_with(message, outcome, summary, (body, &[]), connector);
    }

    /// Ends a message like [`Self::end`], and passes on the files that the answer's body refers to.
    pub fn end_with(
        &mut self,
        message: &Outgoing,
        outcome: Outcome,
        summary: &str,
        (body, files): (Option<BodyRef>, &[FileId]),
        connector: &str,
    ) {
        self.remember(message);
        self.release(&message.outside.files);
        self.spend(size_of_val(files));
        self.spend(2 * FRAME_BYTES + summary.len() + 2 * outcome.reason().len());
        self.leave(message.sequence);
        self.changed.insert(message.sequence, None);
        let others = message
            .outside
            .left
            .iter()
            .chain(&message.received)
            .chain(message.subs.iter().flat_map(bodies_of));
        let others: Vec<_> = others.take(OTHERS_MAX).cloned().collect();
        self.spend((others.len() + message.received.len()) * REF_BYTES);
        self.send_answer(
            &message.source,
            ChannelAnswer {
                id: message.id.clone(),
                outcome: outcome.clone(),
                summary: summary.to_owned(),
                body: body.clone(),
                others,
                connector: connector.to_owned(),
                files: [files, &message.outside.files].concat(),
            },
        );
        self.events.push(Event::Ended(Box::new(Ended {
            sequence: message.sequence,
            id: message.id.clone(),
            outcome,
            body,
            attempts: message.attempts,
            received: message.received.clone(),
        })));
    }

    /// Answers a requester. A feed gets the answers of one decision in few messages.
    fn send_answer(&mut self, target: &EntityRef, answer: ChannelAnswer) {
        let message = match self.sends.iter_mut().rfind(|send| send.target == *target) {
            Some(Send { message: Message::ChannelAnswers(answers), .. }) if answers.len() < TOGETHER_MAX => {
                return answers.push(answer);
            }
            _ if target.kind == Kind::Feed
                && crate::level::allows(self.context.level, crate::level::LEDGERS) =>
            {
                Message::ChannelAnswers(vec![answer])
            }
            _ => Message::ChannelAnswer(Box::new(answer)),
        };
        self.sends.push(Send { target: target.clone(), message });
    }

    /// Ends the message if it was withdrawn or has expired, so that it is not requeued. Returns true if it
    /// ended.
    pub fn ends_instead(&mut self, message: &Outgoing) -> bool {
        let outcome = if message.withdrawn {
            Outcome::Withdrawn
        } else if message.expires_ms.is_some_and(|at| at <= self.now_ms) {
            Outcome::Expired
        } else {
            return false;
        };
        self.end(message, outcome, "", None, "");
        true
    }

    /// Records a failed attempt, after which the message is retried later or becomes a dead letter. If
    /// `external` is set, the external system is at fault and the circuit breaker counts the failure, unless
    /// the message was withdrawn.
    pub fn fail(&mut self, message: &Outgoing, reason: &str, not_before_ms: i64, external: bool) {
        if external && !message.withdrawn {
            self.account.failed(self.settings.breaker.as_ref(), self.now_ms);
        }
        let attempts = message.attempts.saturating_add(1);
        let failed = Outgoing { attempts, unheard: 0, failure: truncate(reason), ..message.clone() };
        if self.ends_instead(&failed) {
            return;
        }
        // Report the failure to the case, so that an officer can see why a notice did not arrive.
        if message.source.kind == Kind::Case && crate::notice::number_of(&message.id).is_some() {
            self.spend(FRAME_BYTES + failed.failure.len());
            let progress = Message::ChannelProgress { id: message.id.clone(), text: failed.failure.clone() };
            self.sends.push(Send { target: message.source.clone(), message: progress });
        }
        if attempts >= self.settings.retry.attempts {
            let state = MessageState::Dead { at_ms: self.now_ms };
            self.put(Outgoing { state, ..failed }, Move::Buried);
            return;
        }
        let random = self.random();
        let pause = policy::back_off(&self.settings.retry, attempts, random);
        let until_ms = self.now_ms.saturating_add(pause).max(not_before_ms);
        self.put(Outgoing { state: MessageState::Delayed { until_ms }, ..failed }, Move::Failed);
    }

    pub fn put_inbound(&mut self, letter: InboundRecord) -> Arc<InboundRecord> {
        // The data is stored three times: in the event, the part and the message to the case.
        let texts = letter.subject.len() + letter.outside_id.len() + letter.about.len() + letter.kind.len();
        self.spend(3 * (FRAME_BYTES + REF_BYTES + texts));
        self.due(self.channel.index.removal_ms(&letter));
        let letter = Arc::new(letter);
        self.events.push(Event::LetterMoved { letter: Arc::clone(&letter) });
        letter
    }

    /// Dispatches the next messages to a connector, as far as ordering, rate limit, circuit breaker and free
    /// slots allow. The origin's workstation identifies the connector's process.
    pub fn dispatch(&mut self, take: Take, to: &Origin) -> Dispatched {
        let mut dispatched = Dispatched::default();
        if take.messages == 0 || self.channel.root.mode == super::Mode::Paused {
            return dispatched;
        }
        let mut again = Vec::new();
        let permits = self.account.permits(self.settings, self.now_ms).unwrap_or_else(|until_ms| {
            again.push(until_ms);
            0
        });
        let free = self.settings.slots().min(permits).saturating_sub(self.out);
        let limit = usize::from(take.messages.min(TAKE_MAX)).min(free);
        let mut bytes = 0_u64;
        for sequence in if limit > 0 { self.candidates(limit) } else { BTreeSet::new() } {
            let Some(message) = self.get(sequence).cloned() else { continue };
            if dispatched.messages.len() >= limit {
                break;
            }
            if !self.has_room_for(&message) {
                again.push(self.now_ms);
                break;
            }
            // The timer that ends expired messages may not have fired yet.
            if self.ends_instead(&message) {
                again.push(self.now_ms);
                continue;
            }
            bytes += u64::from(message.body.bytes);
            // The message is stored twice: in the event and in the reply.
            if (!dispatched.messages.is_empty() && bytes > u64::from(take.bytes))
                || 2 * weight(&message) > self.room
            {
                break;
            }
            match policy::pace(self.settings.rate.as_ref(), self.account.paced_us, self.now_ms) {
                Ok(paced_us) => self.account.paced_us = paced_us,
                Err(at_ms) => {
                    again.push(at_ms);
                    break;
                }
            }
            self.account.probe();
            self.last_token += 1;
            let fence = self.context.fence;
            let token = Token { generation: fence.generation, term: fence.term, sequence: self.last_token };
            let state = MessageState::Out {
                token,
                connector: to.principal.id.clone(),
                instance: to.workstation.clone(),
                since_ms: self.now_ms,
            };
            let deliveries = message.deliveries.saturating_add(1);
            let message = self.put(
                Outgoing { state, deliveries, progress: 0, ..message.as_ref().clone() },
                Move::HandedOut,
            );
            self.spend(weight(&message));
            dispatched.messages.push(message);
        }
        again.extend(self.first_delayed());
        dispatched.again_ms = again.into_iter().min();
        dispatched
    }

    /// Returns the sequences of the next messages that may be dispatched.
    fn candidates(&self, limit: usize) -> BTreeSet<u64> {
        let index = &self.channel.index;
        let untouched = |sequence: &u64| !self.changed.contains_key(sequence);
        let mut found: BTreeSet<u64> =
            index.ready.iter().filter(|at| untouched(at)).take(limit).copied().collect();
        let due = index.delayed.range(..=(self.now_ms, u64::MAX)).map(|(_, sequence)| sequence);
        found.extend(due.filter(|at| untouched(at)).take(limit));
        // The index does not reflect this decision's changes, so find the current head of each changed lane.
        for (sequence, message) in &self.changed {
            let lane = self.channel.messages.get(sequence).and_then(|old| index.lane(old));
            let head = match lane.and_then(|lane| index.lanes.get(lane)) {
                Some(lane) => lane.iter().find(|at| self.get(**at).is_some_and(|m| in_lane(m))).copied(),
                None => message.as_ref().map(|message| message.sequence),
            };
            let head = head.filter(|head| {
                self.get(*head).is_some_and(|message| match message.state {
                    MessageState::Ready => true,
                    MessageState::Delayed { until_ms } => until_ms <= self.now_ms,
                    MessageState::Out { .. }
                    | MessageState::Asking
                    | MessageState::Dead { .. }
                    | MessageState::Awaiting { .. } => false,
                })
            });
            found.extend(head);
        }
        found
    }

    /// Returns when the next delayed message becomes due for a retry.
    fn first_delayed(&self) -> Option<i64> {
        let after = (self.now_ms.saturating_add(1), 0);
        let base = self.channel.index.delayed.range(after..).next().map(|(at, _)| *at);
        let changed = self.changed.values().flatten().filter_map(|message| match message.state {
            MessageState::Delayed { until_ms } if until_ms > self.now_ms => Some(until_ms),
            _ => None,
        });
        base.into_iter().chain(changed).min()
    }

    /// Returns the decision, moving the timer earlier if something is now due before it.
    pub fn finish(mut self, reply: Reply) -> Decision<Channel> {
        let late = |at: i64| self.account.alarm_ms.is_none_or(|alarm| at < alarm);
        let alarm = self.soonest.filter(|at| late(*at));
        if alarm.is_some() {
            self.account.alarm_ms = alarm;
        }
        self.finish_with(alarm, reply)
    }

    /// Returns the decision, setting the timer to `alarm` if given.
    pub fn finish_with(mut self, alarm: Option<i64>, reply: Reply) -> Decision<Channel> {
        if self.account != self.channel.root.account {
            self.events.push(Event::Accounted(self.account));
        }
        let timers = alarm.map(|due_ms| TimerChange::Set { name: ALARM.to_owned(), due_ms });
        Decision { events: self.events, reply, sends: self.sends, timers: timers.into_iter().collect() }
    }

    /// Sends a message to a case.
    pub fn send_to_case(&mut self, case: &str, message: Message) {
        self.sends.push(Send { target: EntityRef { kind: Kind::Case, id: case.to_owned() }, message });
    }
}

/// Returns true if the message is still in its lane, i.e. is not a dead letter.
fn in_lane(message: &Outgoing) -> bool {
    !matches!(message.state, MessageState::Dead { .. })
}

/// Returns all bodies of a subrequest: its own, its answer's, and those that the answer refers to.
fn bodies_of(sub: &SubRequest) -> impl Iterator<Item = &BodyRef> {
    let answer = sub.answer.as_ref();
    let others = answer.map_or(&[][..], |answer| answer.others.as_slice());
    std::iter::once(&sub.body).chain(answer.and_then(|answer| answer.body.as_ref())).chain(others)
}

/// Returns an upper bound on a message's size in a commit.
pub(super) fn weight(message: &Outgoing) -> usize {
    let subs = message.subs.iter().map(|sub| {
        let answer = sub.answer.as_ref();
        let answer = answer.map_or(0, |answer| {
            REF_BYTES + answer.summary.len() + answer.outcome.reason().len() + answer.others.len() * REF_BYTES
        });
        FRAME_BYTES + sub.kind.len() + answer
    });
    FRAME_BYTES
        + (1 + message.received.len()) * REF_BYTES
        + 2 * message.id.len()
        + message.key.len()
        + message.kind.len()
        + message.subject.len()
        + message.failure.len()
        + subs.sum::<usize>()
        + message.outside.weight()
}

/// Truncates a text to the one-line limit used for texts stored with a message.
pub(super) fn truncate(text: &str) -> String {
    text.chars().take(LINE_MAX).collect()
}
