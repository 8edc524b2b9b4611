//! The hall board (R-Q3), which shows which ticket goes to which window, in calling order.
//!
//! Every change to the board has a sequence number. It grows forever, without gaps except for one at each
//! restore. The last [`BOARD_TAIL`] entries are stored in a ring of parts, so a reader can resume from any
//! node after a disconnect. A reader that was away for longer starts again from the current board.

use super::{
    Queue, Source,
    external::SKEW_MS,
    types::{Moved, Ticket, TicketRef, TicketState},
};
use crate::since::Since;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The number of entries retained for readers that reconnect. It covers a quarter of a second at 500 changes
/// a second, or about 25 minutes at an office's real rate of 5 a minute.
pub const BOARD_TAIL: u64 = 128;

/// A ticket's state on the hall board.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum BoardState {
    /// The visitor should go to the window. The entry blinks and is announced.
    Called,
    Serving,
    /// The ticket is no longer at the window.
    Gone,
}

impl BoardState {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Called => "called",
            Self::Serving => "serving",
            Self::Gone => "gone",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BoardEntry {
    /// The entry's sequence number, from 1.
    pub sequence: u64,
    pub ticket: TicketRef,
    pub window: String,
    pub state: BoardState,
    /// The number of times the ticket was called to this window.
    pub calls: u8,
    pub at_ms: i64,
    /// See [`Ticket::outside_number`].
    #[serde(default, with = "Since::<11>", skip_serializing_if = "Since::<11>::is_absent")]
    pub outside_number: String,
    /// True if the move was reported too late to be announced.
    #[serde(default, with = "Since::<11>", skip_serializing_if = "Since::<11>::is_absent")]
    pub late: bool,
}

impl BoardEntry {
    /// Returns the board entry for a ticket's move, or `None` if the move is not displayed.
    pub fn of(moved: &Moved, at_ms: i64) -> Option<Self> {
        let state = match moved.ticket.state {
            TicketState::Called { .. } => BoardState::Called,
            TicketState::InService { .. } => BoardState::Serving,
            TicketState::Waiting
            | TicketState::Finished { .. }
            | TicketState::PutOff { .. }
            | TicketState::Closed { .. } => BoardState::Gone,
        };
        let late_ms = match moved.ticket.source() {
            Source::Reported(happened_ms) if happened_ms < at_ms - SKEW_MS => Some(happened_ms),
            _ => None,
        };
        (moved.board > 0).then(|| Self {
            sequence: moved.board,
            ticket: moved.ticket.ticket.clone(),
            window: moved.window.clone(),
            state,
            calls: moved.ticket.calls,
            at_ms: late_ms.unwrap_or(at_ms),
            // Only tickets of feature level 11 have a timeline.
            outside_number: moved
                .ticket
                .timeline
                .as_ref()
                .map_or("", |_| moved.ticket.outside_number())
                .to_owned(),
            late: late_ms.is_some(),
        })
    }

    /// Returns an entry for a ticket at a window whose real entry has left the tail. It has no sequence and
    /// is derived from the ticket alone, so every node displays the same.
    pub fn beyond_tail(ticket: &Ticket) -> Option<Self> {
        let (state, window, at_ms) = match &ticket.state {
            TicketState::Called { window, called_ms } => (BoardState::Called, window, *called_ms),
            TicketState::InService { window, begun_ms, .. } => (BoardState::Serving, window, *begun_ms),
            TicketState::Waiting
            | TicketState::Finished { .. }
            | TicketState::PutOff { .. }
            | TicketState::Closed { .. } => return None,
        };
        Some(Self {
            sequence: 0,
            ticket: ticket.ticket.clone(),
            window: window.clone(),
            state,
            calls: ticket.calls,
            at_ms,
            outside_number: ticket.outside_number().to_owned(),
            late: false,
        })
    }

    /// Returns the entry's sort key on the board. Entries beyond the tail come first, ordered by time.
    pub fn sort_key(&self) -> (u64, i64, &TicketRef) {
        (self.sequence, self.at_ms, &self.ticket)
    }

    /// Returns the announcement for this entry. Only calls are announced.
    pub fn spoken(&self) -> Option<String> {
        let number = if self.outside_number.is_empty() { &self.ticket.number } else { &self.outside_number };
        (self.state == BoardState::Called && !self.late).then(|| super::spoken::call(number, &self.window))
    }
}

/// The board's changes after a given sequence number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BoardUpdate {
    /// All later entries, oldest first. Empty if there is nothing new.
    Entries(Vec<Arc<BoardEntry>>),
    /// The sequence is too old or not from this queue. The reader must reload [`Queue::board`] and continue
    /// from its sequence.
    StartAnew,
}

pub(super) fn part_name(sequence: u64) -> String {
    format!("board:{:03}", sequence % BOARD_TAIL)
}

impl Queue {
    /// Returns the sequence of the latest board entry, or 0 if there is none.
    pub fn board_sequence(&self) -> u64 {
        self.board.keys().next_back().copied().unwrap_or(0)
    }

    /// Returns the current sequence and board: the latest entry of every ticket at a window, in calling
    /// order.
    pub fn board(&self) -> (u64, Vec<Arc<BoardEntry>>) {
        let mut shown: Vec<_> = self
            .windows
            .values()
            .filter_map(|name| {
                let beyond = BoardEntry::beyond_tail(self.ticket(name)?)?;
                let last = self.board_tail().rev().find(|entry| entry.ticket == *name).cloned();
                Some(last.unwrap_or_else(|| Arc::new(beyond)))
            })
            .collect();
        shown.sort_by(|one, other| one.sort_key().cmp(&other.sort_key()));
        (self.board_sequence(), shown)
    }

    /// Returns the retained entries, oldest first and without gaps. Entries from before a restore are
    /// excluded.
    pub fn board_tail(&self) -> impl DoubleEndedIterator<Item = &Arc<BoardEntry>> {
        let oldest = (self.board_sequence() + 1).saturating_sub(BOARD_TAIL);
        self.board.range(oldest..).map(|(_, entry)| entry)
    }

    /// Returns the board's changes after `sequence`.
    pub fn board_since(&self, sequence: u64) -> BoardUpdate {
        let last = self.board_sequence();
        let oldest = self.board_tail().next().map_or(1, |entry| entry.sequence);
        if sequence > last || sequence + 1 < oldest {
            return BoardUpdate::StartAnew;
        }
        BoardUpdate::Entries(self.board.range(sequence + 1..).map(|(_, entry)| Arc::clone(entry)).collect())
    }

    pub(super) fn put_on_board(&mut self, entry: Arc<BoardEntry>) {
        let sequence = entry.sequence;
        let before = sequence.checked_sub(BOARD_TAIL).and_then(|old| self.board.remove(&old));
        if before.is_none() {
            // After a gap, the entry in this ring slot is not exactly `BOARD_TAIL` older, so search for it.
            self.board.retain(|old, _| old % BOARD_TAIL != sequence % BOARD_TAIL);
        }
        self.board.insert(sequence, entry);
    }

    pub(super) fn board_part(&self, slot: &str) -> Option<Arc<BoardEntry>> {
        let slot: u64 = slot.parse().ok().filter(|slot| *slot < BOARD_TAIL)?;
        self.board.values().find(|entry| entry.sequence % BOARD_TAIL == slot).cloned()
    }
}
