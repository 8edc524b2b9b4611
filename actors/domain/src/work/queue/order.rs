//! Determines who is called next (R-Q4, R-Q12), with a bound on unfairness (ADR 0013).
//!
//! A ticket's rank is a time: the start of its wait, minus the head start of its category or booking. The
//! head start never exceeds the office's fairness bound B. The lowest rank is called first, and a rank never
//! changes while the ticket waits. So a called visitor arrived at most B later than anybody else the same
//! window could have called, and once a visitor has waited for B, no newcomer can overtake them.
//!
//! The only exception is a visitor who was called to an unattended window and returned to the head of the
//! queue.
//!
//! Tickets wait in lanes, one per combination of bound window and group. A call examines only the first
//! ticket of each lane, so its cost depends on the number of lanes, not of visitors.

use super::{Queue, Ticket, TicketRef, builder::QueueContext};
use crate::directory::Window;
use jiff::civil::Date;

/// Identifies a lane: the waiting tickets that the same windows may call. It consists of the window that they
/// are bound to (empty if none) and their group's prefix.
pub(super) type Lane = (String, char);

/// The sort key of a waiting ticket within its lane.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    pub day: Date,
    pub behind_head: bool,
    pub rank_ms: i64,
    pub sequence: u64,
    pub ticket: TicketRef,
}

pub(super) fn lane(ticket: &Ticket) -> Lane {
    (ticket.bound.clone(), ticket.group)
}

pub(super) fn rank(ticket: &Ticket) -> Rank {
    Rank {
        day: ticket.ticket.day,
        behind_head: !ticket.at_head,
        rank_ms: ticket.rank_ms,
        sequence: ticket.sequence,
        ticket: ticket.ticket.clone(),
    }
}

pub(super) fn serves(window: &Window, group: char) -> bool {
    window.ticket_groups.is_empty() || window.ticket_groups.iter().any(|prefix| prefix.chars().eq([group]))
}

/// Returns a sort key below that of every ticket of the day.
fn first_of(day: Date) -> Rank {
    let ticket = TicketRef { day, number: String::new() };
    Rank { day, behind_head: false, rank_ms: i64::MIN, sequence: 0, ticket }
}

impl Queue {
    /// Returns true if this window may call tickets from the lane. It may always call those bound to it. It
    /// may call those bound to another window only if nobody works there, so that nobody waits for a closed
    /// window.
    pub(super) fn calls_from(&self, window: &Window, (bound, group): &Lane, day: Date) -> bool {
        *bound == window.number || (serves(window, *group) && (bound.is_empty() || !self.works(bound, day)))
    }

    /// Returns the ticket that a window would call next on a day.
    pub(super) fn next_for(&self, window: &Window, day: Date) -> Option<&Ticket> {
        let first = first_of(day);
        self.waiting
            .iter()
            .filter(|(lane, _)| self.calls_from(window, lane, day))
            .filter_map(|(_, ranks)| ranks.range(&first..).next())
            .filter(|rank| rank.day == day)
            .min()
            .and_then(|rank| self.ticket(&rank.ticket))
    }

    /// Returns how many tickets are ahead of this one at the window that would reach it first. Only staffed
    /// windows count, unless there are none. Tickets that this window does not call are not counted.
    pub(super) fn ahead(&self, ticket: &Ticket, at: &QueueContext<'_>) -> u32 {
        let (own_lane, day) = (lane(ticket), ticket.ticket.day);
        let (first, own) = (first_of(day), rank(ticket));
        let before = self.waiting.iter().map(|(lane, ranks)| (lane, ranks.range(&first..&own).count()));
        let before: Vec<(&Lane, usize)> = before.filter(|(_, count)| *count > 0).collect();
        let all = at.context.directory.windows(&self.id);
        let mut windows: Vec<&Window> =
            all.filter(|window| self.calls_from(window, &own_lane, day)).collect();
        if windows.iter().any(|window| self.works(&window.number, day)) {
            windows.retain(|window| self.works(&window.number, day));
        }
        let of = |window: &&Window| {
            let called = before.iter().filter(|(lane, _)| self.calls_from(window, lane, day));
            called.map(|(_, count)| count).sum::<usize>()
        };
        // If no window serves the ticket yet, any might later, so count everybody ahead.
        let ahead =
            windows.iter().map(of).min().unwrap_or_else(|| before.iter().map(|(_, count)| count).sum());
        u32::try_from(ahead).unwrap_or(u32::MAX)
    }

    /// Returns the number of waiting tickets of the queue's day.
    pub fn waiting_count(&self) -> usize {
        let Some(day) = self.root.day else { return 0 };
        self.waiting.values().map(|ranks| ranks.iter().filter(|rank| rank.day == day).count()).sum()
    }

    /// Returns the waiting tickets of the queue's day, in the order in which a single window serving
    /// everything would call them.
    pub fn in_order(&self) -> Vec<&Ticket> {
        let Some(day) = self.root.day else { return Vec::new() };
        let mut ranks: Vec<_> = self.waiting.values().flatten().filter(|rank| rank.day == day).collect();
        ranks.sort();
        ranks.into_iter().filter_map(|rank| self.ticket(&rank.ticket)).collect()
    }
}
