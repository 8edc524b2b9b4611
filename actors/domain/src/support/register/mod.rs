//! Registers (реестры, R-C12): lists that a region maintains, filled from the results of cases or by hand.
//!
//! - [`Definition`]: a register's definition. It is stored in the catalogue, so every case can see which
//!   registers its result feeds.
//! - [`crate::entry`]: a register's entries. Each is a separate entity, so a register may have millions.
//! - This module: the counter entity `register/<name>`, which only assigns numbers. Its name is a register's
//!   code, or that of another numbered series such as an office's complaints of one year.
//!
//! Invariant: a counter's numbers run from 1 without gaps, because every message is delivered exactly once. Only a
//! yearly series skips ahead after a restore, because people hold the numbers that the restore has lost.

pub mod words;

pub use crate::catalogue::register::{Column, Definition, Source, ValueKind};

use crate::{
    access,
    entity::{
        Context, Decision, Entity, EntityRef, EventMeta, Kind, PartName, Refusal, decision_of, unexpected,
    },
    level,
    message::Message,
};
use serde::{Deserialize, Serialize};

pub use crate::message::register::RegisterMessage;

/// The count of a yearly series' numbers that each generation of the cluster has to itself.
const GENERATION_NUMBERS: u64 = 10_000;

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

    fn evolve(&mut self, Event::PlaceGiven { number }: &Event, _meta: &EventMeta) {
        self.root.last = *number;
    }

    fn level(_event: &Event) -> u32 {
        level::DOCUMENTS
    }

    fn root(&self) -> Root {
        self.root
    }

    fn load(id: &str, root: Root, _parts: Vec<(PartName, Part)>) -> Self {
        Self { root, is_yearly: id.contains(':') }
    }

    fn no_reply() {}

    fn authorise(&self, _command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        Err(access::denied(context))
    }
}
