//! Decisions for external systems that answer asynchronously (R-I1). A message gets an external id before it
//! is sent, then waits without a slot or lease. Whichever connector finds its answer ends it.
//!
//! Invariants:
//!
//! - An external id belongs to one message, either in the backlog or remembered after it ended.
//! - An answer with a body is stored with its message or as an inbound message, unless it is a duplicate.
//! - The channel holds a message's files until the message ends, and an inbound message's files until a case
//!   accepts it or it is removed.

use super::{
    Channel, Event, InboundState, MessageState, Move, NewInbound, Outgoing, PROGRESS_MAX, RECEIVED_MAX,
    Reply, Token,
    inbound::is_case,
    notes::{
        ANSWERS_MAX, AsyncAnswer, Effect, EndedMessage, IDS_MAX, Note, NoteResult, PASTS_MAX, POLL_MAX_MS,
        Poller, Postponed,
    },
    policy,
    turn::{FILE_BYTES, FRAME_BYTES, Turn, truncate, weight},
    types::RETRY_AFTER_MAX_MS,
    work::{VERDICT_BYTES, expect_body, expect_call},
};
use crate::{
    entity::{Context, Decision, Kind, Refusal, Send},
    exchange::{CODE_MAX, Content, FILES_MAX, LINE_MAX, Outcome, TEXT_MAX, sha256},
    file::FileId,
    level,
    message::Message,
    refusal::{ANSWER_UNASKED, CHANNEL_FULL, FIELD_INVALID, OUTSIDE_ID_TAKEN, POLLER_OTHER, refuse},
    validators::{expect_len, expect_line},
};
use std::sync::Arc;

/// The maximum number of old records of ended messages that are evicted when a new one is added. It exceeds
/// one, so that the number of records can shrink.
const FORGET_MAX: usize = 2;
/// The bytes reserved for one result in the reply.
const RESULT_BYTES: usize = 320;

impl Channel {
    /// Decides a connector's notes. Refusing one does not affect the others.
    pub(super) fn note(&self, notes: &[Note], context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        if notes.is_empty() {
            return Err(refuse(FIELD_INVALID).with("notes", "at least one"));
        }
        expect_call(notes.len(), notes.iter().filter_map(Note::body))?;
        turn.spend(notes.len() * RESULT_BYTES);
        let refused = |refusal: Refusal| NoteResult { reason: refusal.reason, ..NoteResult::default() };
        let results = notes.iter().map(|note| turn.note(note).unwrap_or_else(refused)).collect();
        Ok(turn.finish(Reply::Noted(results)))
    }
}

fn expect_id(field: &str, id: &str, max: usize) -> Result<(), Refusal> {
    if id.trim().is_empty() {
        return Err(refuse(FIELD_INVALID).with(field, "not empty"));
    }
    expect_line(field, id, max)
}

/// Returns the fingerprint of an answer id, used to detect duplicates.
fn fingerprint(answer_id: &str) -> u64 {
    let digest = sha256(answer_id.as_bytes());
    u64::from_be_bytes(std::array::from_fn(|at| digest[at]))
}

impl Turn<'_> {
    fn note(&mut self, note: &Note) -> Result<NoteResult, Refusal> {
        note.body().map_or(Ok(()), expect_body)?;
        if note.files().len() > FILES_MAX {
            return Err(refuse(FIELD_INVALID).with("files", format!("at most {FILES_MAX}")));
        }
        match note {
            Note::Leaves { id, token, outside_id, body, file } => {
                self.prepare_send((id, token), outside_id, body, *file)
            }
            Note::Find { outside_id, answer_id } => Ok(self.find(outside_id, answer_id)),
            Note::Answer(answer) => self.answer(answer),
            Note::Letter { letter, files, parked, settled } => {
                expect_line("parked", parked, CODE_MAX)?;
                let state = if !parked.is_empty() {
                    Some(InboundState::Parked { reason: parked.clone(), since_ms: self.now_ms })
                } else if *settled && !is_case(&letter.about) {
                    let by = self.context.origin.principal.clone();
                    Some(InboundState::Dropped { reason: truncate(&letter.subject), by, at_ms: self.now_ms })
                } else {
                    None
                };
                let duplicate = self.knows_inbound(&letter.outside_id);
                // These stay for a year, and must leave room for the ids of those that cases have taken.
                let (have, half) = (
                    self.channel.index.inbound_due.len() - self.channel.index.taken.len(),
                    super::settings::REMEMBERED_MAX / 2,
                );
                if !duplicate && matches!(state, Some(InboundState::Dropped { .. })) && have >= half {
                    return Err(refuse(CHANNEL_FULL).with("inbound.depth", format!("at most {half} settled")));
                }
                if !duplicate {
                    self.letter(letter, files, state)?;
                }
                Ok(NoteResult { duplicate, ..NoteResult::default() })
            }
            Note::Poll { queue, holder, for_ms } => self.poll(queue, holder, *for_ms),
            Note::Recovered { letter } => self.recovered(*letter),
        }
    }

    /// Removes a parked inbound message with its body, so that no copy outlives the case that now has it.
    fn recovered(&mut self, number: u64) -> Result<NoteResult, Refusal> {
        self.context.require_level(level::RECHECKS)?;
        let channel = self.channel;
        if !channel.inbound.contains_key(&number) || self.recent.recovered.contains(&number) {
            return Ok(NoteResult { duplicate: true, ..NoteResult::default() });
        }
        let letter = channel.parked(number)?;
        self.expect_room(FRAME_BYTES + letter.files.len() * FILE_BYTES)?;
        self.spend(FRAME_BYTES);
        self.release(&letter.files);
        self.recent.recovered.push(number);
        self.events.push(Event::LettersForgotten { numbers: vec![number], bodies: vec![letter.body.number] });
        Ok(NoteResult::default())
    }

    fn is_dropped(&self, outside_id: &str) -> bool {
        let number = self.channel.index.inbound_by_id.get(outside_id);
        let letter = number.and_then(|number| self.channel.inbound.get(number));
        letter.is_some_and(|letter| matches!(letter.state, InboundState::Dropped { .. }))
    }

    fn by_external_id(&self, outside_id: &str) -> Option<Arc<Outgoing>> {
        let sequence = self
            .recent
            .by_external_id
            .get(outside_id)
            .or_else(|| self.channel.index.by_external_id.get(outside_id))?;
        self.get(*sequence).cloned()
    }

    fn past(&self, outside_id: &str) -> Option<&EndedMessage> {
        let recent = self.recent.pasts.iter().find(|past| past.ids.iter().any(|id| id == outside_id));
        let pasts = &self.channel.pasts;
        recent.or_else(|| pasts.by_number.get(pasts.by_external_id.get(outside_id)?)).map(Arc::as_ref)
    }

    fn knows_inbound(&self, outside_id: &str) -> bool {
        self.channel.index.inbound_by_id.contains_key(outside_id)
            || self.recent.inbound.contains_key(outside_id)
    }

    fn letter(
        &mut self,
        letter: &NewInbound,
        files: &[FileId],
        state: Option<InboundState>,
    ) -> Result<(), Refusal> {
        let (channel, mut fresh) = (self.channel, std::mem::take(&mut self.recent.inbound));
        let taken = channel.accept_inbound(letter, (files, state), self, &mut fresh);
        self.recent.inbound = fresh;
        taken.map(|_| ())
    }

    fn find(&self, outside_id: &str, answer_id: &str) -> NoteResult {
        let live = self.by_external_id(outside_id);
        let (id, kind, heard, ended) = match (&live, self.past(outside_id)) {
            (Some(message), _) => {
                (message.id.as_str(), message.kind.as_str(), &message.outside.heard[..], false)
            }
            (None, Some(past)) => (past.id.as_str(), past.kind.as_str(), &past.heard[..], true),
            (None, None) => ("", "", &[][..], self.is_dropped(answer_id)),
        };
        let duplicate = heard.contains(&fingerprint(answer_id)) || self.knows_inbound(answer_id);
        NoteResult { reason: String::new(), duplicate, id: id.to_owned(), kind: kind.to_owned(), ended }
    }

    fn prepare_send(
        &mut self,
        (id, token): (&str, &Token),
        outside_id: &str,
        body: &Content,
        file: Option<FileId>,
    ) -> Result<NoteResult, Refusal> {
        expect_id("outside_id", outside_id, CODE_MAX)?;
        let message = self.held(id, token)?;
        let known = message.outside.ids.iter().any(|own| own == outside_id);
        if !known && (self.by_external_id(outside_id).is_some() || self.past(outside_id).is_some()) {
            return Err(refuse(OUTSIDE_ID_TAKEN).with("outside_id", outside_id));
        }
        self.expect_room(body.0.len() + weight(&message) + 4 * FRAME_BYTES + 3 * FILE_BYTES)?;
        let mut leaving = message.as_ref().clone();
        self.retire_id(&mut leaving);
        leaving.outside.doubted = false;
        let ids = &mut leaving.outside.ids;
        ids.retain(|own| own != outside_id);
        if ids.len() >= IDS_MAX {
            ids.remove(1);
        }
        ids.push(outside_id.to_owned());
        leaving.outside.left = Some(self.store_body(body));
        self.add_files(&mut leaving, file.as_slice());
        self.recent.by_external_id.insert(outside_id.to_owned(), leaving.sequence);
        self.put(leaving, Move::Leaving);
        Ok(NoteResult::default())
    }

    /// Retires the message's current external id, so its body is not sent again. That body is retained like
    /// the response to a failed attempt.
    pub(super) fn retire_id(&mut self, message: &mut Outgoing) {
        let Some(left) = message.outside.left.take() else { return };
        if message.received.len() >= RECEIVED_MAX
            && let Some(last) = message.received.pop()
        {
            self.events.push(Event::BodiesForgotten { numbers: vec![last.number] });
        }
        message.received.push(left);
    }

    /// Adds files to the message, releasing the oldest if it has too many.
    fn add_files(&mut self, message: &mut Outgoing, files: &[FileId]) {
        let own = &mut message.outside.files;
        for file in files {
            if own.contains(file) {
                continue;
            }
            if own.len() >= FILES_MAX {
                self.release(&[own.remove(0)]);
            }
            own.push(*file);
            self.hold(&[*file]);
        }
    }

    /// Records that the external system accepted the message, which now awaits its answer.
    pub(super) fn wait(&mut self, message: &Outgoing) -> Result<(), Refusal> {
        if message.outside.current().is_none() {
            return Err(refuse(FIELD_INVALID).with("awaited", "only with an outside id"));
        }
        self.account.succeeded();
        if self.ends_instead(message) {
            return Ok(());
        }
        if message.outside.postponed > 0 {
            self.report_progress(message, "");
        }
        let state = MessageState::Awaiting { since_ms: self.now_ms };
        let mut awaited = Outgoing { state, unheard: 0, failure: String::new(), ..message.clone() };
        awaited.outside.postponed = 0;
        self.put(awaited, Move::Awaiting);
        Ok(())
    }

    pub(super) fn postpone(&mut self, message: &Outgoing, postponement: &Postponed) -> Result<(), Refusal> {
        self.context.require_level(level::STATE)?;
        expect_len("reason", &postponement.reason, TEXT_MAX)?;
        let mut later = Outgoing { unheard: 0, failure: truncate(&postponement.reason), ..message.clone() };
        if postponement.anew {
            self.retire_id(&mut later);
        }
        if let Some(body) = &postponement.body {
            later.received = self.receive(&later, body);
        }
        if !postponement.dead && !later.withdrawn {
            self.account.failed(self.settings.breaker.as_ref(), self.now_ms);
        }
        if self.ends_instead(&later) {
            return Ok(());
        }
        if later.failure != message.failure {
            self.report_progress(&later, &later.failure);
        }
        later.outside.postponed = later.outside.postponed.saturating_add(1);
        if postponement.dead {
            self.put(Outgoing { state: MessageState::Dead { at_ms: self.now_ms }, ..later }, Move::Buried);
            return Ok(());
        }
        let chance = self.random();
        let pause = policy::back_off(&self.settings.retry, later.outside.postponed, chance);
        let asked_ms =
            self.now_ms.saturating_add_unsigned(postponement.retry_after_ms.min(RETRY_AFTER_MAX_MS));
        let until_ms = self.now_ms.saturating_add(pause).max(asked_ms);
        self.put(Outgoing { state: MessageState::Delayed { until_ms }, ..later }, Move::Failed);
        Ok(())
    }

    fn report_progress(&mut self, message: &Outgoing, text: &str) {
        if message.source.kind == Kind::Case {
            let text = truncate(text);
            self.spend(FRAME_BYTES + text.len());
            let progress = Message::ChannelProgress { id: message.id.clone(), text };
            self.sends.push(Send { target: message.source.clone(), message: progress });
        }
    }

    fn answer(&mut self, answer: &AsyncAnswer) -> Result<NoteResult, Refusal> {
        expect_id("answer_id", &answer.answer_id, LINE_MAX)?;
        expect_len("text", &answer.text, TEXT_MAX)?;
        let found = self.find(&answer.outside_id, &answer.answer_id);
        if found.duplicate {
            return Ok(found);
        }
        // A message with open subrequests must wait for them, so an answer that arrives meanwhile goes to the
        // case.
        match self.by_external_id(&answer.outside_id).filter(|message| message.state != MessageState::Asking)
        {
            Some(message) => self.answered(&message, answer)?,
            None => self.late(answer, &found)?,
        }
        Ok(found)
    }

    /// Handles an answer that no message is waiting for. If it has a body, it becomes an inbound message.
    fn late(&mut self, answer: &AsyncAnswer, found: &NoteResult) -> Result<(), Refusal> {
        let Some(body) = answer.body.clone() else { return Ok(()) };
        let case = self.past(&answer.outside_id).map(|past| past.case.clone());
        let about =
            case.or_else(|| self.by_external_id(&answer.outside_id).map(|message| message.case.clone()));
        let parked = InboundState::Parked { reason: ANSWER_UNASKED.code.to_owned(), since_ms: self.now_ms };
        let state = about.is_none().then_some(parked);
        let letter = NewInbound {
            outside_id: answer.answer_id.clone(),
            about: about.unwrap_or_default(),
            kind: found.kind.clone(),
            subject: truncate(&answer.text)
                .replace(|c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}'), " "),
            body,
        };
        self.letter(&letter, &answer.files, state)
    }

    fn answered(&mut self, before: &Outgoing, answer: &AsyncAnswer) -> Result<(), Refusal> {
        let bytes = answer.body.as_ref().map_or(0, |body| body.0.len());
        self.expect_room(VERDICT_BYTES + bytes + weight(before) + 3 * answer.files.len() * FILE_BYTES)?;
        let mut message = before.clone();
        if message.outside.heard.len() >= ANSWERS_MAX {
            message.outside.heard.remove(0);
        }
        message.outside.heard.push(fingerprint(&answer.answer_id));
        // The failure of an earlier attempt says nothing about the latest one, so it counts only as progress.
        let current = message.outside.current() == Some(answer.outside_id.as_str());
        let effect =
            if current || answer.effect == Effect::Complete { answer.effect } else { Effect::Progress };
        if matches!(effect, Effect::Complete | Effect::Reject) {
            let (outcome, summary) = match effect {
                Effect::Complete => (Outcome::Answered, answer.text.as_str()),
                _ => (Outcome::Rejected { reason: answer.text.clone() }, ""),
            };
            let body = answer.body.as_ref().map(|body| self.store_body(body));
            let connector = &self.context.origin.principal.id;
            self.end_with(&message, outcome, summary, (body, &answer.files), connector);
            return Ok(());
        }
        if effect != Effect::Progress {
            self.retire_id(&mut message);
        }
        if let Some(body) = &answer.body {
            message.received = self.receive(&message, body);
        }
        self.add_files(&mut message, &answer.files);
        if effect != Effect::Progress || message.progress < PROGRESS_MAX {
            self.report_progress(&message, &answer.text);
        }
        match effect {
            Effect::Again => self.fail(&message, &answer.text, self.now_ms, false),
            Effect::Bury if self.ends_instead(&message) => {}
            Effect::Bury => {
                let state = MessageState::Dead { at_ms: self.now_ms };
                self.put(Outgoing { state, failure: truncate(&answer.text), ..message }, Move::Buried);
            }
            Effect::Progress | Effect::Complete | Effect::Reject => {
                self.put(
                    Outgoing { progress: message.progress.saturating_add(1), ..message },
                    Move::Progressed,
                );
            }
        }
        Ok(())
    }

    /// Remembers the external ids of a message that has ended.
    pub(super) fn remember(&mut self, message: &Outgoing) {
        if message.outside.ids.is_empty() {
            return;
        }
        let (pasts, recent) = (&self.channel.pasts.by_number, &mut self.recent);
        let last = recent.pasts.last().or_else(|| pasts.values().next_back()).map_or(0, |past| past.number);
        let past = Arc::new(EndedMessage {
            number: last + 1,
            id: message.id.clone(),
            case: message.case.clone(),
            kind: message.kind.clone(),
            ids: message.outside.ids.clone(),
            heard: message.outside.heard.clone(),
            ended_ms: self.now_ms,
        });
        recent.pasts.push(Arc::clone(&past));
        let over = (pasts.len() + recent.pasts.len() - recent.forgotten).saturating_sub(PASTS_MAX);
        let since_ms = self.now_ms.saturating_sub(self.channel.index.remember_ms);
        let oldest = pasts.values().skip(recent.forgotten).take(FORGET_MAX).enumerate();
        let gone = oldest.take_while(|(place, old)| *place < over || old.ended_ms < since_ms);
        let forgotten: Vec<u64> = gone.map(|(_, old)| old.number).collect();
        recent.forgotten += forgotten.len();
        // The data is stored twice: in the event and in the part.
        self.spend(FRAME_BYTES + 2 * (message.id.len() + message.kind.len()) + message.outside.weight());
        self.events.push(Event::Remembered { past, forgotten });
    }

    fn poll(&mut self, queue: &str, holder: &str, for_ms: u32) -> Result<NoteResult, Refusal> {
        expect_id("queue", queue, CODE_MAX)?;
        expect_id("holder", holder, CODE_MAX)?;
        let connector = &self.context.origin.principal.id;
        let now = self.recent.poller.as_ref().unwrap_or(&self.channel.root.poller).as_ref();
        let other = now.filter(|now| {
            now.until_ms > self.now_ms && (now.holder != holder || now.connector != *connector)
        });
        if let Some(other) = other {
            return Err(refuse(POLLER_OTHER).with("connector", other.connector.clone()));
        }
        self.expect_room(4 * FRAME_BYTES)?;
        self.spend(4 * FRAME_BYTES);
        let poller = (for_ms > 0).then(|| Poller {
            queue: queue.to_owned(),
            connector: connector.clone(),
            holder: holder.to_owned(),
            until_ms: self.now_ms.saturating_add(for_ms.min(POLL_MAX_MS).into()),
        });
        self.recent.poller = Some(poller.clone());
        self.events.push(Event::Polled(poller));
        Ok(NoteResult::default())
    }
}
