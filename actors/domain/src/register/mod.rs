//! Registers (реестры, R-C12): lists that a region maintains, filled from the results of cases or by hand.
//!
//! - [`definition`]: a register's definition. It is stored in the catalogue, so every case can see which
//!   registers its result feeds.
//! - [`crate::entry`]: a register's entries. Each is a separate entity, so a register may have millions.
//! - This module: the counter entity `register/<name>`, which only assigns numbers. Its name is a register's
//!   code, or that of another numbered series such as an office's complaints of one year.
//!
//! Invariant: a counter's numbers run from 1 without gaps, because every message is delivered exactly once. Only a
//! yearly series skips ahead after a restore, because people hold the numbers that the restore has lost.

pub mod definition;
pub mod words;

pub use definition::{Column, Definition, Source, ValueKind};

use crate::{
    access,
    entity::{Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Refusal, Row, Send},
    entry::NewEntry,
    level,
    message::{Message, MessageRole},
    refusal::{FIELD_INVALID, MESSAGE_UNEXPECTED, TIMER_UNKNOWN, refuse},
    validators::{expect_len, expect_line},
};
use serde::{Deserialize, Serialize};

/// The count of a yearly series' numbers that each generation of the cluster has to itself.
const GENERATION_NUMBERS: u64 = 10_000;

/// A message between cases, register entries, complaints and the counters that number them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegisterMessage {
    /// Case → entry: creates the entry for the case's result. Answered by [`RegisterMessage::Entered`].
    Enter(Box<NewEntry>),
    /// Entry → case: the entry was created or changed.
    Entered,
    /// Entry or complaint → counter: requests the next number. Answered by [`RegisterMessage::PlaceGiven`].
    PlaceWanted,
    /// Counter → requester: the number assigned to it.
    PlaceGiven { number: u64 },
    /// Case → entry: the result was revoked. Answered by [`RegisterMessage::Entered`].
    Revoke,
    /// Case → entry: these columns have new values, which may be empty. Answered by [`RegisterMessage::Entered`].
    Correct(Vec<crate::entry::Value>),
}

impl RegisterMessage {
    pub const fn role(&self) -> MessageRole {
        match self {
            Self::Enter(_) | Self::Revoke | Self::Correct(_) | Self::PlaceWanted => MessageRole::Request,
            Self::Entered | Self::PlaceGiven { .. } => MessageRole::Answer,
        }
    }

    pub const fn name(&self) -> &'static str {
        match self {
            Self::Enter(_) => "enter",
            Self::Entered => "entered",
            Self::Revoke => "revoke-entry",
            Self::Correct(_) => "correct-entry",
            Self::PlaceWanted => "place-wanted",
            Self::PlaceGiven { .. } => "place-given",
        }
    }

    pub const fn level(&self) -> u32 {
        if matches!(self, Self::Revoke | Self::Correct(_)) { level::SERVICES } else { level::DOCUMENTS }
    }

    pub(crate) fn to(self, target: EntityRef) -> Send {
        Send { target, message: Message::Register(self) }
    }
}

/// Returns the message that asks a counter for its next number.
pub(crate) fn number_wanted(counter: String) -> Send {
    RegisterMessage::PlaceWanted.to(EntityRef { kind: Kind::Register, id: counter })
}

pub(crate) fn unexpected(source: &EntityRef, message: &Message) -> Refusal {
    refuse(MESSAGE_UNEXPECTED).with("message", message.name()).with("source", source.to_string())
}

/// Returns a decision without messages or timer changes.
pub(crate) fn decision_of<E: Entity>(events: Vec<E::Event>, reply: E::Reply) -> Decision<E> {
    Decision { events, reply, sends: Vec::new(), timers: Vec::new() }
}

/// Returns the refusal of an invalid field, with messages that the person who typed it can act on.
pub(crate) fn invalid_field(field: &str, russian: &str, english: &str) -> Refusal {
    let refusal = refuse(FIELD_INVALID).with(field, english);
    Refusal { text_ru: russian.to_owned(), text_en: format!("{field}: {english}"), ..refusal }
}

/// Checks that a text is not blank and has at most `max` characters. `label` is the field's Russian name for
/// users.
pub(crate) fn expect_text(field: &str, label: &str, text: &str, max: usize) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        return Err(invalid_field(field, &format!("Заполните поле «{label}»"), "not empty"));
    }
    expect_len(field, text, max).map_err(|refusal| named(refusal, label, max))
}

/// Checks that an optional text is one line of at most `max` characters.
pub(crate) fn allow_line(field: &str, label: &str, text: &str, max: usize) -> Result<(), Refusal> {
    expect_line(field, text, max).map_err(|refusal| named(refusal, label, max))
}

fn named(refusal: Refusal, label: &str, max: usize) -> Refusal {
    Refusal {
        text_ru: format!("{}: «{label}», не более {max} знаков", refusal.text_ru), ..refusal
    }
}

/// The counter of a register or another numbered series. It stores the last number assigned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Register {
    root: Root,
    /// True for a yearly series. Its name has a colon, which a register's code cannot contain.
    is_yearly: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    pub last: u64,
}

/// A counter has no commands.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {}

impl Command {
    pub const ROWS: &[crate::command::CommandSpec] = &[];

    pub const fn row(&self) -> crate::command::CommandSpec {
        match *self {}
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    PlaceGiven { number: u64 },
}

/// A counter has no parts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {}

impl Entity for Register {
    const KIND: Kind = Kind::Register;
    type Command = Command;
    type Event = Event;
    type Reply = ();
    type Root = Root;
    type Part = Part;

    fn empty(id: &str) -> Self {
        Self::load(id, Root::default(), Vec::new())
    }

    fn exists(&self) -> bool {
        self.root.last != 0
    }

    fn decide(&self, _command: &Command, context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        Err(access::denied(context))
    }

    fn receive(
        &self,
        source: &EntityRef,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let Message::Register(RegisterMessage::PlaceWanted) = message else {
            return Err(unexpected(source, message));
        };
        let generation = context.fence.generation;
        let skips = self.is_yearly && generation > 1 && level::allows(context.level, level::LIFE_CYCLE);
        let skipped = if skips { generation.saturating_mul(GENERATION_NUMBERS) } else { 0 };
        let number = self.root.last.max(skipped).saturating_add(1);
        let sends = vec![RegisterMessage::PlaceGiven { number }.to(source.clone())];
        Ok(Decision { sends, ..decision_of(vec![Event::PlaceGiven { number }], ()) })
    }

    fn fire(&self, timer: &str, _context: &Context<'_>) -> Result<Decision<Self>, Refusal> {
        Err(refuse(TIMER_UNKNOWN).with("timer", timer))
    }

    fn evolve(&mut self, Event::PlaceGiven { number }: &Event, _meta: &EventMeta) {
        self.root.last = *number;
    }

    fn touched(_event: &Event) -> Vec<PartName> {
        Vec::new()
    }

    fn level(_event: &Event) -> u32 {
        level::DOCUMENTS
    }

    fn root(&self) -> Root {
        self.root
    }

    fn part(&self, _name: &str) -> Option<Part> {
        None
    }

    fn load(id: &str, root: Root, _parts: Vec<(PartName, Part)>) -> Self {
        Self { root, is_yearly: id.contains(':') }
    }

    fn rows(&self, _part: Option<&str>) -> Vec<Row> {
        Vec::new()
    }

    fn no_reply() {}

    fn authorise(&self, _command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        Err(access::denied(context))
    }
}
