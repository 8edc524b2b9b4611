//! An integration channel (R-I1, R-I4, R-I18): the backlog of outgoing messages for one external system,
//! their deliveries to connectors, and the inbound messages from that system. Each integration is an entity
//! `channel/<code>`.
//!
//! - [`types`]: commands, events and state. [`settings`]: policies. `index`:
//!   derived indexes.
//! - `turn`: the builder of a decision. `work`: connectors' calls. `requests`: messages from other entities.
//! - `inbound`: inbound messages. `control`: operator commands and the timer. `policy`: rate limit, back-off
//!   and circuit breaker.
//! - [`notes`], `deferred`: external systems that answer asynchronously. `erase`: erased cases.
//! - `restored`: asking again after a restore.
//!
//! Invariants:
//!
//! - Every accepted request is answered exactly once, and stays in the backlog (`messages`) until then.
//! - A verdict is accepted only with the token of the message's latest delivery, from the connector that
//!   received it. An answer identified by an external id needs no token.
//! - Only the first message of a lane is dispatched (`index`), and no more messages are dispatched at once
//!   than the settings allow.
//! - Tokens, sequences, body numbers and inbound message numbers only grow.
//! - Bodies are stored in rows by number (`crate::entity::BodyWrite`), never in the state or in events.
//! - The only timer is due no later than the first expiry of a message or the first removal of an inbound
//!   message.

mod control;
mod deferred;
mod erase;
mod inbound;
mod index;
pub mod notes;
mod policy;
pub(crate) mod redact;
mod requests;
mod restored;
pub mod settings;
mod turn;
pub mod types;
mod work;

pub(crate) use requests::by_holder;
pub use settings::{BreakerSettings, Inbound, Order, Rate, Retry, Settings};
pub use types::{
    Breaker, CALL_BYTES_MAX, Command, Counts, Ended, Event, Exchanged, FlowState, ITEMS_MAX, InboundRecord,
    InboundState, Lapse, Lapsed, Lapses, MessageState, Mode, Move, NewInbound, NewSubRequest, Outgoing,
    PROGRESS_MAX, Part, RECEIVED_MAX, REDRIVE_MAX, Received, Reply, Root, Selection, Settled, SubAnswer,
    SubRequest, TAKE_MAX, Take, Token, UNACKED_MAX, Verdict, VerdictKind,
};

use crate::{
    access,
    entity::{
        BodyWrite, Context, Decision, Entity, EntityRef, EventMeta, Input, Kind, PartName, Refusal, Row,
    },
    exchange::{BodyRef, Content},
    level,
    message::Message,
    rows,
};
use index::{Index, Messages};
use notes::{EndedMessages, Note, Review};
use std::{collections::BTreeMap, sync::Arc};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Channel {
    id: String,
    root: Root,
    /// The settings, or `None` if the channel was never configured and so does not exist.
    settings: Option<Arc<Settings>>,
    /// The backlog, keyed by sequence.
    messages: Messages,
    /// The inbound messages, keyed by number.
    inbound: BTreeMap<u64, Arc<InboundRecord>>,
    pasts: EndedMessages,
    /// Indexes derived from the other fields.
    index: Index,
}

impl Channel {
    /// Returns the root: the channel's state without its parts.
    pub fn head(&self) -> &Root {
        &self.root
    }

    pub fn settings(&self) -> Option<&Settings> {
        self.settings.as_deref()
    }

    /// Returns the backlog in sequence order, including dead letters.
    pub fn messages(&self) -> impl Iterator<Item = &Outgoing> {
        self.messages.values().map(Arc::as_ref)
    }

    /// Looks up a backlog message by our message id.
    pub fn message(&self, id: &str) -> Option<&Outgoing> {
        self.index.by_id.get(id).and_then(|sequence| self.messages.get(sequence)).map(Arc::as_ref)
    }

    /// Returns the inbound messages that are parked, being routed, or remembered for deduplication.
    pub fn inbound(&self) -> impl Iterator<Item = &InboundRecord> {
        self.inbound.values().map(Arc::as_ref)
    }

    /// Returns the dead letters, oldest first.
    pub fn dead(&self) -> impl Iterator<Item = &Outgoing> {
        self.index.dead.iter().filter_map(|(_, sequence)| self.messages.get(sequence)).map(Arc::as_ref)
    }

    fn this(&self) -> EntityRef {
        EntityRef { kind: Kind::Channel, id: self.id.clone() }
    }

    fn count(&self) -> Counts {
        let count = |len: usize| u32::try_from(len).unwrap_or(u32::MAX);
        Counts {
            live: count(self.messages.len() - self.index.dead.len()),
            out: count(self.index.out.len()),
            asking: count(self.index.asking.len()),
            dead: count(self.index.dead.len()),
            letters: count(self.inbound.len()),
            parked: count(self.index.parked.len()),
            oldest_ms: self.index.ages.first().map(|(at, _)| *at),
            awaiting: count(self.index.awaiting.len()),
        }
    }

    fn put(&mut self, message: &Arc<Outgoing>) {
        self.take_out(message.sequence);
        self.root.last_sequence = self.root.last_sequence.max(message.sequence);
        if let MessageState::Out { token, .. } = &message.state {
            self.root.last_token = self.root.last_token.max(token.sequence);
        }
        for body in
            message.subs.iter().map(|sub| &sub.body).chain(&message.received).chain(&message.outside.left)
        {
            self.count_body(body);
        }
        self.messages.insert(message.sequence, Arc::clone(message));
        self.index.insert(&self.messages, message);
    }

    fn take_out(&mut self, sequence: u64) {
        if let Some(old) = self.messages.remove(&sequence) {
            self.index.remove(&self.messages, &old);
        }
    }

    fn put_inbound(&mut self, letter: &Arc<InboundRecord>) {
        if let Some(old) = self.inbound.get(&letter.number) {
            self.index.remove_inbound(old);
        }
        self.root.last_letter = self.root.last_letter.max(letter.number);
        self.count_body(&letter.body);
        self.index.insert_inbound(letter);
        self.inbound.insert(letter.number, Arc::clone(letter));
    }

    /// Advances the last body number past `body`, if this channel stores it.
    fn count_body(&mut self, body: &BodyRef) {
        if body.holder.kind == Kind::Channel && body.holder.id == self.id {
            self.root.last_body = self.root.last_body.max(body.number);
        }
    }

    fn reindex(&mut self) {
        self.index = Index::of(self.settings.as_deref(), &self.messages, &self.inbound);
    }
}

/// Returns the name of a backlog message's part. Twenty digits fit any `u64` and sort in numeric order.
pub fn message_part(sequence: u64) -> PartName {
    format!("message:{sequence:020}")
}

/// Returns the name of an inbound message's part.
pub fn inbound_part(number: u64) -> PartName {
    format!("letter:{number:020}")
}

fn past_part(number: u64) -> PartName {
    format!("past:{number:020}")
}

const SETTINGS_PART: &str = "settings";

impl Entity for Channel {
    const KIND: Kind = Kind::Channel;
    type Command = Command;
    type Event = Event;
    type Reply = Reply;
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            root: Root::default(),
            settings: None,
            messages: BTreeMap::new(),
            inbound: BTreeMap::new(),
            pasts: EndedMessages::default(),
            index: Index::default(),
        }
    }

    fn exists(&self) -> bool {
        self.settings.is_some()
    }

    fn decide(&self, command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        match command {
            Command::Configure { settings } => self.configure(settings, context),
            Command::Exchange { verdicts, take } => self.exchange(verdicts, *take, context),
            Command::Lapse { lapsed, term } => self.lapse(lapsed, *term, context),
            Command::Receive { letters: inbound } => self.receive_inbound(inbound, context),
            Command::Steer { mode, reason } => self.set_mode(*mode, reason, context),
            Command::Redrive { which } => self.redrive(which, context),
            Command::Discard { which, reason } => self.discard(which, reason, context),
            Command::AssignLetter { letter, case } => self.assign_inbound(*letter, case, context),
            Command::DropLetter { letter, reason } => self.drop_inbound(*letter, reason, context),
            Command::Note { notes } => self.note(notes, context),
            Command::AskAgain => self.ask_again(context),
            Command::RecheckLetters => self.recheck_inbound(context),
        }
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.take_message(source, message, context)
    }

    fn fire(&self, timer: &str, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        self.alarm(timer, context)
    }

    fn evolve(&mut self, event: &Event, meta: &EventMeta) {
        match event {
            Event::Moved { message, why } => {
                self.put(message);
                match why {
                    Move::HandedOut => self.root.handed_total += 1,
                    Move::Failed | Move::Buried => self.root.failed_total += 1,
                    Move::Accepted
                    | Move::Unheard
                    | Move::Progressed
                    | Move::Asked
                    | Move::SubAnswered
                    | Move::Withdrawn
                    | Move::Leaving
                    | Move::Awaiting
                    | Move::Doubted => {}
                }
            }
            Event::Configured { settings, version } => {
                self.settings = Some(Arc::clone(settings));
                self.root.version = *version;
                self.reindex();
            }
            Event::Ended(ended) => {
                self.take_out(ended.sequence);
                for body in ended.body.iter().chain(&ended.received) {
                    self.count_body(body);
                }
                self.root.ended_total += 1;
            }
            Event::Redriven { from, message } => {
                self.take_out(*from);
                self.put(message);
            }
            Event::LetterMoved { letter } => self.put_inbound(letter),
            Event::LettersForgotten { numbers, .. } => {
                for number in numbers {
                    if let Some(old) = self.inbound.remove(number) {
                        self.index.remove_inbound(&old);
                    }
                }
            }
            Event::BodiesForgotten { .. } => {}
            Event::Steered { mode, reason } => {
                self.root.mode = *mode;
                self.root.mode_reason.clone_from(reason);
                self.root.mode_since_ms = meta.time_ms;
            }
            Event::Accounted(account) => self.root.account = *account,
            Event::Remembered { past, forgotten } => self.pasts.put(past, forgotten),
            Event::Polled(poller) => self.root.poller.clone_from(poller),
            Event::Reviewed(review) => self.root.review = *review,
            Event::RecheckAsked => self.root.rechecks += 1,
        }
        self.root.changed_ms = meta.time_ms;
        self.root.counts = self.count();
    }

    fn touched(event: &Event) -> Vec<PartName> {
        match event {
            Event::Moved { message, .. } => vec![message_part(message.sequence)],
            Event::Configured { .. } => vec![SETTINGS_PART.to_owned()],
            Event::Ended(ended) => vec![message_part(ended.sequence)],
            Event::Redriven { from, message } => vec![message_part(*from), message_part(message.sequence)],
            Event::LetterMoved { letter } => vec![inbound_part(letter.number)],
            Event::LettersForgotten { numbers, .. } => numbers.iter().copied().map(inbound_part).collect(),
            Event::Remembered { past, forgotten } => {
                forgotten.iter().copied().chain([past.number]).map(past_part).collect()
            }
            Event::BodiesForgotten { .. }
            | Event::Steered { .. }
            | Event::Accounted(_)
            | Event::Polled(_)
            | Event::Reviewed(_)
            | Event::RecheckAsked => Vec::new(),
        }
    }

    fn level(event: &Event) -> u32 {
        match event {
            Event::Remembered { .. }
            | Event::Polled(_)
            | Event::Moved { why: Move::Leaving | Move::Awaiting, .. } => level::STATE,
            Event::Reviewed(_) | Event::Moved { why: Move::Doubted, .. } => level::RECOVERY,
            Event::RecheckAsked => level::RECHECKS,
            _ => level::BASE,
        }
    }

    fn root(&self) -> Root {
        self.root.clone()
    }

    fn part(&self, name: &str) -> Option<Part> {
        if name == SETTINGS_PART {
            return self.settings.clone().map(Part::Settings);
        }
        let (kind, number) = name.split_once(':')?;
        let number: u64 = number.parse().ok()?;
        match kind {
            "message" => self.messages.get(&number).cloned().map(Part::Message),
            "letter" => self.inbound.get(&number).cloned().map(Part::Letter),
            "past" => self.pasts.by_number.get(&number).cloned().map(Part::Past),
            _ => None,
        }
    }

    fn load(id: &str, root: Root, parts: Vec<(PartName, Part)>) -> Self {
        let mut channel = Self { root, ..Self::empty(id) };
        for (_, part) in parts {
            match part {
                Part::Message(message) => {
                    channel.messages.insert(message.sequence, message);
                }
                Part::Letter(letter) => {
                    channel.inbound.insert(letter.number, letter);
                }
                Part::Settings(settings) => channel.settings = Some(settings),
                Part::Past(past) => channel.pasts.put(&past, &[]),
            }
        }
        channel.reindex();
        channel
    }

    fn rows(&self, part: Option<&str>) -> Vec<Row> {
        let Some((kind, number)) = part.and_then(|part| part.split_once(':')) else { return Vec::new() };
        let Ok(number) = number.parse::<u64>() else { return Vec::new() };
        let row = match kind {
            "message" => match self.messages.get(&number).map(|message| &message.state) {
                Some(MessageState::Dead { at_ms }) => Some(rows::channel_dead(*at_ms, number)),
                _ => None,
            },
            "letter" => match self.inbound.get(&number).map(|letter| &letter.state) {
                Some(InboundState::Parked { since_ms, .. }) => Some(rows::channel_parked(*since_ms, number)),
                _ => None,
            },
            _ => None,
        };
        row.into_iter().collect()
    }

    /// Returns the bodies to write and delete. A call's bodies are matched by SHA-256 to the numbers that its
    /// events assign.
    fn body_writes<'a>(&self, input: &Input<'a, Self>, events: &[Event]) -> Vec<BodyWrite<'a>> {
        let submitted: Vec<&'a Content> = match input {
            Input::Command(Command::Exchange { verdicts, .. }) => {
                verdicts.iter().flat_map(|verdict| verdict.said.bodies()).collect()
            }
            Input::Command(Command::Receive { letters: inbound }) => {
                inbound.iter().map(|letter| &letter.body).collect()
            }
            Input::Command(Command::Note { notes }) => notes.iter().filter_map(Note::body).collect(),
            Input::Command(_) | Input::Message(_) | Input::Timer => Vec::new(),
        };
        let digests: Vec<[u8; 32]> = submitted.iter().map(|content| content.sha256()).collect();
        let mut body_writes: BTreeMap<u64, BodyWrite<'a>> = BTreeMap::new();
        let mut put = |body: &BodyRef| {
            let own = body.holder.kind == Kind::Channel && body.holder.id == self.id;
            if own
                && body.number > self.root.last_body
                && let Some(at) = digests.iter().position(|digest| *digest == body.sha256)
            {
                body_writes
                    .insert(body.number, BodyWrite { number: body.number, body: Some(&submitted[at].0) });
            }
        };
        for event in events {
            match event {
                Event::Ended(ended) => ended.body.iter().chain(&ended.received).for_each(&mut put),
                Event::Moved {
                    message,
                    why: Move::Failed | Move::Buried | Move::Leaving | Move::Progressed,
                } => {
                    message.received.iter().chain(&message.outside.left).for_each(&mut put);
                }
                Event::Moved { message, why: Move::Asked } => {
                    message.subs.iter().map(|sub| &sub.body).for_each(&mut put);
                }
                Event::LetterMoved { letter } => put(&letter.body),
                Event::Moved { .. }
                | Event::Configured { .. }
                | Event::Redriven { .. }
                | Event::LettersForgotten { .. }
                | Event::BodiesForgotten { .. }
                | Event::Steered { .. }
                | Event::Accounted(_)
                | Event::Remembered { .. }
                | Event::Polled(_)
                | Event::Reviewed(_)
                | Event::RecheckAsked => {}
            }
        }
        for event in events {
            if let Event::LettersForgotten { bodies: gone, .. } | Event::BodiesForgotten { numbers: gone } =
                event
            {
                body_writes
                    .extend(gone.iter().map(|number| (*number, BodyWrite { number: *number, body: None })));
            }
        }
        body_writes.into_values().collect()
    }

    fn no_reply() -> Reply {
        Reply::None
    }

    fn authorise(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        command.row().check(context)?;
        match command {
            Command::Configure { .. }
            | Command::Steer { .. }
            | Command::Redrive { .. }
            | Command::Discard { .. }
            | Command::RecheckLetters => access::administrator(context),
            Command::AssignLetter { .. } | Command::DropLetter { .. } => access::staff(context),
            Command::Exchange { .. } | Command::Receive { .. } | Command::Note { .. } => {
                self.own_connector(context)
            }
            Command::Lapse { .. } | Command::AskAgain => Ok(()),
        }
    }
}
