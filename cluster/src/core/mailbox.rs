//! The raft thread's input queue. Each turn takes all of it, so batches grow with load. Production wraps it
//! in a lock (`shell::inbox`); the simulator uses it directly.
//!
//! The queue is bounded: proposals and reads reserve slots before they arrive, there is at most one lane
//! closure per activation, raft messages beyond [`INBOX_MESSAGES_MAX`] are dropped, and the other inputs are
//! coalesced.

use super::event::Event;
use crate::{api::NodeId, settings::INBOX_MESSAGES_MAX};
use okno_storage::mutants::{self, Mutant};
use raft::eraftpb::Message;
use uuid::Uuid;

/// Nodes with their incarnations.
pub type Pins = Vec<(NodeId, Uuid)>;

#[derive(Debug, Default)]
pub struct Mailbox {
    events: Vec<Event>,
    messages: usize,
    applied: Option<(u64, bool)>,
    pins: Option<Pins>,
    later_pins: Option<Pins>,
    stop: bool,
    closed: bool,
}

/// The inputs taken from the mailbox for one turn.
#[derive(Debug, Default)]
pub struct Taken {
    pub events: Vec<Event>,
    /// The founders' incarnations to write to `identity`.
    pub pins: Option<Pins>,
    /// The incarnations of later members to write to `identity`.
    pub later_pins: Option<Pins>,
    pub stop: bool,
}

impl Mailbox {
    /// Queues an event, or returns it if the raft thread has ended.
    pub fn push(&mut self, event: Event) -> Result<(), Event> {
        if self.closed {
            return Err(event);
        }
        let is_misplaced = mutants::is(Mutant::GoneBeforeMessages) && matches!(event, Event::Gone(_));
        self.events.insert(if is_misplaced { 0 } else { self.events.len() }, event);
        Ok(())
    }

    /// Queues raft messages from a peer. Returns false if they were dropped because the mailbox is full or
    /// closed.
    pub fn messages(&mut self, from: NodeId, messages: Vec<Message>) -> bool {
        if self.closed || self.messages + messages.len() > INBOX_MESSAGES_MAX {
            return false;
        }
        self.messages += messages.len();
        self.events.push(Event::Messages { from, messages });
        true
    }

    /// Returns the number of queued raft messages.
    pub fn messages_waiting(&self) -> usize {
        self.messages
    }

    /// Records apply's progress, replacing any earlier value.
    pub fn applied(&mut self, index: u64, founded: bool) {
        self.applied = Some((index, founded));
    }

    pub fn pins(&mut self, pins: Pins) {
        self.pins = Some(pins);
    }

    pub fn later_pins(&mut self, pins: Pins) {
        self.later_pins = Some(pins);
    }

    pub fn stop(&mut self) {
        self.stop = true;
    }

    /// Closes the mailbox and returns the events still queued.
    pub fn close(&mut self) -> Vec<Event> {
        self.closed = true;
        std::mem::take(&mut self.events)
    }

    /// Returns true if there is input that should start a turn. Apply progress counts only if `wanted`;
    /// otherwise it can wait for the next turn.
    pub fn has_input(&self, wanted: bool) -> bool {
        !self.events.is_empty()
            || self.pins.is_some()
            || self.later_pins.is_some()
            || self.stop
            || wanted && self.applied.is_some()
    }

    /// Takes all queued input. `spare` becomes the new event buffer.
    pub fn take(&mut self, spare: Vec<Event>) -> Taken {
        self.messages = 0;
        let mut events = std::mem::replace(&mut self.events, spare);
        if let Some((index, founded)) = self.applied.take() {
            events.push(Event::Applied { index, founded });
        }
        Taken { events, pins: self.pins.take(), later_pins: self.later_pins.take(), stop: self.stop }
    }
}
