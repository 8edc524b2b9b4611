//! What visitors and boards hold from the time that a restore has lost.
//!
//! A cluster that is restored, or recovered from one survivor, goes on from an earlier moment. Tickets, codes of bookings and
//! calls that were given out after that moment are on paper and on screens, and no node knows them. They must not come again
//! for somebody else. The cluster's generation tells the times apart:
//!
//! - sequences of tickets and of the board go on at a place of the generation's own, so that a board that comes back is shown
//!   the whole picture;
//! - on the day of a queue's first ticket in a generation, numbers go on behind a gap. Those within the gap come last, from
//!   the top, when a letter has no others: a visitor without a ticket is worse off than one whose number was perhaps lost;
//! - codes of bookings leave the same remainder within a generation, and another one in the next.
//!
//! An office's machine that is given up while it keeps the hall leaves such tickets too, and the same gap.

use super::{
    Queue, TICKETS_PER_LETTER_MAX, TicketRef,
    draft::At,
    types::{Root, Ticket},
};
use crate::{
    entity::{Context, Refusal},
    level,
    refusal::{TICKETS_EXHAUSTED, refuse},
};
use jiff::civil::Date;

/// Sequences that a generation has for itself.
const SEQUENCES: u64 = 1 << 32;
/// Numbers of a letter that a day before its restore is thought to have used at the most. The busiest letters of a large
/// office come to some 300 a day.
const DAY_USED: u32 = 500;
/// Distance between the first numbers after one restore and after the next, should a day see several.
const APART: u32 = 125;
/// Numbers left out where a letter had used more than is expected.
const LEFT_OUT: u32 = 100;
/// Codes of bookings by the remainder that tells generations apart. Prime, so that few differences of generations share one.
const REMAINDERS: u32 = 11;
/// One code in so many is the cluster's while an office is alone: some 11,000 a day.
const APART_SHARE: u32 = 8;

/// The place before the first sequence of the present generation; 0 in a cluster that was never restored.
fn place(context: &Context<'_>) -> u64 {
    let restored = if level::allows(context.level, level::CALENDARS) { context.fence.generation } else { 0 };
    restored.saturating_sub(1).saturating_mul(SEQUENCES)
}

/// The sequence that follows `last`.
pub(super) fn next_sequence(last: u64, context: &Context<'_>) -> u64 {
    last.max(place(context)) + 1
}

/// A code for a booking, below `codes`, from a random number. `apart`: the office's machine gives codes too, and neither side
/// sees the other's.
pub(super) fn code(random: u32, codes: u32, apart: bool, context: &Context<'_>) -> u32 {
    let remainder = u32::try_from(context.fence.generation % u64::from(REMAINDERS)).unwrap_or(0);
    let places = codes / REMAINDERS;
    let kept_apart = if level::allows(context.level, level::OFFICES) { places / APART_SHARE } else { 0 };
    let place = if apart && kept_apart > 0 {
        random % kept_apart
    } else {
        kept_apart + random % (places - kept_apart)
    };
    place * REMAINDERS + remainder
}

impl Root {
    /// Numbers of this day go on behind a gap, also where they are behind one already.
    pub(super) fn leave_out(&mut self, day: Date) {
        self.hall_lost = Some(day);
        let of_day = self
            .last_numbers
            .values_mut()
            .filter(|last| self.day == Some(day) && **last + LEFT_OUT > DAY_USED);
        of_day.for_each(|last| *last = (*last + LEFT_OUT).min(TICKETS_PER_LETTER_MAX));
    }

    /// A ticket was taken: notes the day if it is the queue's first in a generation.
    pub(super) fn note_generation(&mut self, ticket: &TicketRef, sequence: u64) {
        if sequence / SEQUENCES != self.last_sequence / SEQUENCES {
            self.resumed = Some(ticket.day);
        }
    }
}

impl Queue {
    /// The number of the next ticket of a letter.
    pub(super) fn next_number(&self, letter: char, at: &At<'_>) -> Result<u32, Refusal> {
        let counted = self.root.day == Some(at.day);
        let last = if counted { self.root.last_numbers.get(&letter).copied().unwrap_or(0) } else { 0 };
        let place = place(at.context);
        let resumed = self.root.last_sequence < place || (place > 0 && self.root.resumed == Some(at.day));
        let known = |number: u32| -> Option<&Ticket> { self.ticket(&name(letter, number, at)) };
        let behind_gap = !resumed || known(last).is_some_and(|ticket| ticket.sequence > place);
        let last = if behind_gap { last } else { gap(last, at.context.fence.generation) };
        let lost = self.root.hall_lost == Some(at.day);
        let last = if lost { last.max(DAY_USED) } else { last };
        if last < TICKETS_PER_LETTER_MAX {
            return Ok(last + 1);
        }
        let mut left = (1..=TICKETS_PER_LETTER_MAX).rev().filter(|_| resumed || lost);
        let free = left.find(|number| known(*number).is_none());
        free.ok_or_else(|| refuse(TICKETS_EXHAUSTED).with("letter", letter.to_string()))
    }
}

/// The name of a ticket given out now.
pub(super) fn name(letter: char, number: u32, at: &At<'_>) -> TicketRef {
    TicketRef { day: at.day, number: format!("{letter}{number:03}") }
}

/// The number behind which a letter goes on whose last known one is `last`.
fn gap(last: u32, generation: u64) -> u32 {
    let turn = u32::try_from(generation.saturating_sub(2) % 4).unwrap_or(0);
    let begins = DAY_USED + turn * APART;
    if last < begins { begins } else { (last + LEFT_OUT).min(TICKETS_PER_LETTER_MAX) }
}
