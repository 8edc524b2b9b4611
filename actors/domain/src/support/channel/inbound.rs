//! Inbound messages from the external system. They are deduplicated by external id, then routed to a case or
//! parked for a person.

use super::{
    Channel, Event, InboundRecord, InboundState, NewInbound, Received, Reply,
    turn::{FILE_BYTES, Turn},
    work::{expect_body, expect_call},
};
use crate::{
    access,
    entity::{Context, Decision, Refusal},
    exchange::{CODE_MAX, InboundMessage, LINE_MAX, case_of},
    file::FileId,
    message::Message,
    refusal::{
        CHANNEL_FULL, FIELD_INVALID, LETTER_ID_REUSED, LETTER_STATE, LETTER_UNADDRESSED, LETTER_UNKNOWN,
        refuse,
    },
    validators::{expect_len, expect_line},
};
use std::{collections::BTreeMap, sync::Arc};

/// An upper bound on an inbound message's size in a commit, excluding its body: three copies of its text
/// fields at up to four bytes per character.
const INBOUND_BYTES: usize = 12 * 1024;
/// The maximum length of the case id or message id that an inbound message refers to, in characters.
const ABOUT_MAX: usize = 128;

impl Channel {
    /// Decides the inbound messages that a connector submits. Refusing one does not affect the others; if it
    /// is the only one, the call is refused.
    pub(super) fn receive_inbound(
        &self,
        letters: &[NewInbound],
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        if letters.is_empty() {
            return Err(refuse(FIELD_INVALID).with("letters", "at least one"));
        }
        expect_call(letters.len(), letters.iter().map(|letter| &letter.body))?;
        let mut fresh = BTreeMap::new();
        let mut results = Vec::with_capacity(letters.len());
        for letter in letters {
            let taken = self.accept_inbound(letter, (&[], None), &mut turn, &mut fresh);
            if let (Err(refusal), 1) = (&taken, letters.len()) {
                return Err(refusal.clone());
            }
            let outside_id = letter.outside_id.chars().take(LINE_MAX).collect();
            results.push(match taken {
                Ok((number, duplicate)) => Received { outside_id, number, duplicate, reason: String::new() },
                Err(refusal) => Received { outside_id, number: 0, duplicate: false, reason: refusal.reason },
            });
        }
        Ok(turn.finish(Reply::Received { results }))
    }

    /// Accepts one inbound message. Returns its number and whether it is a duplicate. If `state` is given,
    /// the message gets that state instead of being routed.
    pub(super) fn accept_inbound(
        &self,
        new: &NewInbound,
        (files, state): (&[FileId], Option<InboundState>),
        turn: &mut Turn<'_>,
        fresh: &mut BTreeMap<String, (u64, [u8; 32])>,
    ) -> Result<(u64, bool), Refusal> {
        if new.outside_id.trim().is_empty() {
            return Err(refuse(FIELD_INVALID).with("outside_id", "not empty"));
        }
        expect_line("outside_id", &new.outside_id, LINE_MAX)?;
        expect_line("about", &new.about, ABOUT_MAX)?;
        expect_line("kind", &new.kind, CODE_MAX)?;
        expect_line("subject", &new.subject, LINE_MAX)?;
        expect_body(&new.body)?;
        let known = self.index.inbound_by_id.get(&new.outside_id).and_then(|number| self.inbound.get(number));
        let known = known.map(|letter| (letter.number, letter.body.sha256));
        if let Some((number, sha256)) = known.or_else(|| fresh.get(new.outside_id.as_str()).copied()) {
            if sha256 == new.body.sha256() {
                return Ok((number, true));
            }
            return Err(refuse(LETTER_ID_REUSED).with("outside_id", new.outside_id.clone()));
        }
        let depth = turn.settings.inbound.depth;
        let is_settled = |state: &InboundState| matches!(state, InboundState::Dropped { .. });
        let pending = turn
            .events
            .iter()
            .filter(|event| matches!(event, Event::LetterMoved { letter } if !is_settled(&letter.state)))
            .count()
            + self.inbound.len()
            - self.index.inbound_due.len();
        if !state.as_ref().is_some_and(is_settled)
            && u32::try_from(pending).map_or(true, |have| have >= depth)
        {
            return Err(refuse(CHANNEL_FULL).with("inbound.depth", format!("at most {depth}")));
        }
        turn.expect_room(new.body.0.len() + INBOUND_BYTES + files.len() * FILE_BYTES)?;
        let displaced = self
            .index
            .taken
            .iter()
            .nth(fresh.len())
            .filter(|_| self.index.inbound_due.len() >= super::settings::REMEMBERED_MAX);
        turn.events.extend(
            displaced.map(|number| Event::LettersForgotten { numbers: vec![*number], bodies: Vec::new() }),
        );
        let case = case_of(&new.about);
        let state = if let Some(state) = state {
            state
        } else if is_case(case) {
            InboundState::Routing { case: case.to_owned() }
        } else {
            InboundState::Parked { reason: LETTER_UNADDRESSED.code.to_owned(), since_ms: turn.now_ms }
        };
        let letter = InboundRecord {
            number: turn.next_inbound(),
            outside_id: new.outside_id.clone(),
            about: new.about.clone(),
            kind: new.kind.clone(),
            subject: new.subject.clone(),
            body: turn.store_body(&new.body),
            received_ms: turn.now_ms,
            connector: turn.context.origin.principal.id.clone(),
            state,
            files: files.to_vec(),
        };
        turn.hold(files);
        fresh.insert(new.outside_id.clone(), (letter.number, letter.body.sha256));
        let limited = access::rights(turn.context).is_some();
        send(turn, &letter, limited);
        Ok((turn.put_inbound(letter).number, false))
    }

    /// Routes a parked inbound message to the case that a person has identified.
    pub(super) fn assign_inbound(
        &self,
        number: u64,
        case: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if !is_case(case) {
            return Err(refuse(FIELD_INVALID).with("case", "the id of a case"));
        }
        let mut turn = Turn::begin(self, context)?;
        let letter = InboundRecord {
            state: InboundState::Routing { case: case.to_owned() },
            about: case.to_owned(),
            ..self.parked(number)?.clone()
        };
        send(&mut turn, &letter, false);
        let letter = turn.put_inbound(letter);
        Ok(turn.finish(Reply::Letter(letter)))
    }

    pub(super) fn drop_inbound(
        &self,
        number: u64,
        reason: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        if reason.trim().is_empty() {
            return Err(refuse(FIELD_INVALID).with("reason", "not empty"));
        }
        expect_len("reason", reason, LINE_MAX)?;
        let mut turn = Turn::begin(self, context)?;
        let by = context.origin.principal.clone();
        let state = InboundState::Dropped { reason: reason.to_owned(), by, at_ms: turn.now_ms };
        let letter: Arc<InboundRecord> =
            turn.put_inbound(InboundRecord { state, ..self.parked(number)?.clone() });
        Ok(turn.finish(Reply::Letter(letter)))
    }

    /// Records that the connectors must check the parked messages again. The reply counts those messages.
    pub(super) fn recheck_inbound(&self, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        let mut turn = Turn::begin(self, context)?;
        turn.events.push(Event::RecheckAsked);
        Ok(turn.finish(Reply::Moved { count: 0, left: self.root.counts.parked }))
    }

    pub(super) fn parked(&self, number: u64) -> Result<&InboundRecord, Refusal> {
        let letter = self.inbound.get(&number);
        let letter = letter.ok_or_else(|| refuse(LETTER_UNKNOWN).with("letter", number.to_string()))?;
        match &letter.state {
            InboundState::Parked { .. } => Ok(letter),
            other => Err(refuse(LETTER_STATE).with("state", other.name()).with("expected", "parked")),
        }
    }
}

/// Sends an inbound message to its case, if it is in the routing state.
fn send(turn: &mut Turn<'_>, letter: &InboundRecord, limited: bool) {
    let InboundState::Routing { case } = &letter.state else { return };
    let message = InboundMessage {
        number: letter.number,
        outside_id: letter.outside_id.clone(),
        kind: letter.kind.clone(),
        subject: letter.subject.clone(),
        body: letter.body.clone(),
        received_ms: letter.received_ms,
        connector: letter.connector.clone(),
        files: letter.files.clone(),
        limited,
    };
    turn.send_to_case(case, Message::ChannelLetter(Box::new(message)));
}

/// Returns true if `id` has the form of a case id, a hyphenated UUID.
pub(super) fn is_case(id: &str) -> bool {
    uuid::Uuid::try_parse(id).is_ok_and(|uuid| uuid.hyphenated().to_string() == id)
}
