//! Avoids reissuing the ticket numbers, booking codes and board sequences that a restore has lost.
//!
//! A cluster that is restored, or recovered from one survivor, continues from an earlier state. Tickets,
//! booking codes and calls issued after that state still exist on paper and on screens, but no node knows
//! them. They must not be issued again to somebody else. The cluster's generation separates them:
//!
//! - Ticket and board sequences continue in a range of the generation's own, so a reconnecting board reloads
//!   in full.
//! - On the day of a queue's first ticket in a generation, numbers continue after a gap. Numbers in the gap
//!   are used last, from the top, when a prefix has no others: a possible duplicate is better than no ticket.
//! - Booking codes have the same remainder within a generation, and a different one in the next.
//!
//! An office server that is abandoned while it runs the hall also leaves unknown tickets, and causes the same
//! gap.

use super::{
    Queue, TICKETS_PER_PREFIX_MAX, TicketRef,
    builder::QueueContext,
    types::{Root, Ticket},
};
use crate::{
    entity::{Context, Refusal},
    level,
    refusal::{TICKETS_EXHAUSTED, refuse},
};
use jiff::civil::Date;

/// The number of ticket or board sequences reserved for each cluster generation.
const SEQUENCES: u64 = 1 << 32;
/// The highest ticket number that a prefix is assumed to have reached earlier on the day of a restore.
/// Numbering resumes above it. The busiest prefixes of a large office reach about 300 a day.
const DAY_USED: u32 = 500;
/// How much higher ticket numbering resumes after each further restore, in a cycle of four, so that several
/// restores in one day do not issue the same numbers.
const RESTORE_SPACING: u32 = 125;
/// The count of ticket numbers skipped if a prefix is already past the number at which it would resume after
/// a restore.
const SKIPPED: u32 = 100;
/// The modulus whose remainder distinguishes the booking codes of different generations. It is prime, so few
/// generation differences collide.
const REMAINDERS: u32 = 11;
/// One in this many booking codes, about 11,000 a day, is reserved for the cluster while the office is
/// offline.
const RESERVED_SHARE: u32 = 8;

/// Returns the value just before the current generation's first sequence. It is 0 in a cluster that was never
/// restored.
fn place(context: &Context<'_>) -> u64 {
    let restored = if level::allows(context.level, level::CALENDARS) { context.fence.generation } else { 0 };
    restored.saturating_sub(1).saturating_mul(SEQUENCES)
}

/// Returns the sequence that follows `last` in the current generation.
pub(super) fn next_sequence(last: u64, context: &Context<'_>) -> u64 {
    last.max(place(context)) + 1
}

/// Derives a booking code below `codes` from a random number. `offline` selects the range reserved for the
/// cluster while the office server independently issues codes too.
pub(super) fn code(random: u32, codes: u32, offline: bool, context: &Context<'_>) -> u32 {
    let remainder = u32::try_from(context.fence.generation % u64::from(REMAINDERS)).unwrap_or(0);
    let places = codes / REMAINDERS;
    let reserved = if level::allows(context.level, level::OFFICES) { places / RESERVED_SHARE } else { 0 };
    let place =
        if offline && reserved > 0 { random % reserved } else { reserved + random % (places - reserved) };
    place * REMAINDERS + remainder
}

impl Root {
    /// Skips the ticket numbers that an abandoned office server may have issued on `day`. If numbers were
    /// already skipped that day, it skips more.
    pub(super) fn skip_numbers(&mut self, day: Date) {
        self.hall_lost = Some(day);
        let of_day = self
            .last_numbers
            .values_mut()
            .filter(|last| self.day == Some(day) && **last + SKIPPED > DAY_USED);
        of_day.for_each(|last| *last = (*last + SKIPPED).min(TICKETS_PER_PREFIX_MAX));
    }

    /// Records the day of a new ticket if it is the queue's first in this generation.
    pub(super) fn note_generation(&mut self, ticket: &TicketRef, sequence: u64) {
        if sequence / SEQUENCES != self.last_sequence / SEQUENCES {
            self.resumed = Some(ticket.day);
        }
    }
}

impl Queue {
    /// Returns the next ticket number for a prefix.
    pub(super) fn next_number(&self, prefix: char, at: &QueueContext<'_>) -> Result<u32, Refusal> {
        let counted = self.root.day == Some(at.day);
        let last = if counted { self.root.last_numbers.get(&prefix).copied().unwrap_or(0) } else { 0 };
        let place = place(at.context);
        let resumed = self.root.last_sequence < place || (place > 0 && self.root.resumed == Some(at.day));
        let known = |number: u32| -> Option<&Ticket> { self.ticket(&name(prefix, number, at)) };
        let behind_gap = !resumed || known(last).is_some_and(|ticket| ticket.sequence > place);
        let last = if behind_gap { last } else { gap(last, at.context.fence.generation) };
        let lost = self.root.hall_lost == Some(at.day);
        let last = if lost { last.max(DAY_USED) } else { last };
        if last < TICKETS_PER_PREFIX_MAX {
            return Ok(last + 1);
        }
        let mut left = (1..=TICKETS_PER_PREFIX_MAX).rev().filter(|_| resumed || lost);
        let free = left.find(|number| known(*number).is_none());
        free.ok_or_else(|| refuse(TICKETS_EXHAUSTED).with("letter", prefix.to_string()))
    }
}

/// Returns the reference of a ticket issued today with this prefix and number.
pub(super) fn name(prefix: char, number: u32, at: &QueueContext<'_>) -> TicketRef {
    TicketRef { day: at.day, number: format!("{prefix}{number:03}") }
}

/// Returns the number after which a prefix continues following a restore, given its last known number.
fn gap(last: u32, generation: u64) -> u32 {
    let turn = u32::try_from(generation.saturating_sub(2) % 4).unwrap_or(0);
    let begins = DAY_USED + turn * RESTORE_SPACING;
    if last < begins { begins } else { (last + SKIPPED).min(TICKETS_PER_PREFIX_MAX) }
}
