//! The queue model's ticket and window states: comparing them with observations, and changing them.

use super::{Decision, Expected, Place, State, Ticket, Window};
use crate::history::{Day, Office, Phase, TicketName, TicketSeen, WindowSeen, WindowStatus};
use std::ops::RangeInclusive;

impl Ticket<'_> {
    pub(super) fn is(&self, name: &TicketName) -> bool {
        let mut letters = name.number.chars();
        name.day == self.day
            && letters.next() == Some(self.letter)
            && letters.as_str().len() == 3
            && letters.as_str().parse() == Ok(self.number)
    }

    pub(super) fn matches(&self, seen: &TicketSeen) -> bool {
        let place = match (&seen.phase, self.place) {
            (Phase::Waiting, Place::Waiting) => true,
            // A postponed ticket may have returned by itself.
            (Phase::Waiting, Place::PutOff(_)) => true,
            (Phase::PutOff { until_ms }, Place::PutOff(own)) => own == 0 || own == *until_ms,
            (Phase::Called(window), Place::Called(at))
            | (Phase::InService(window), Place::InService(at))
            | (Phase::Finished(window), Place::Finished(at)) => window == at,
            _ => false,
        };
        self.is(&seen.name) && seen.priority == self.priority && seen.bound == self.bound && place
    }
}

impl Window<'_> {
    pub(super) fn matches(&self, seen: &WindowSeen) -> bool {
        let status = match (self.stand, seen.stand) {
            // The end of the break was never observed.
            (WindowStatus::Break { until_ms: 0 }, WindowStatus::Break { .. }) => true,
            (own, seen) => own == seen,
        };
        self.number == seen.number && self.day == seen.day && status
    }
}

impl<'a> State<'a> {
    pub(super) fn status(&self, window: &str, day: Day) -> Option<WindowStatus> {
        let known = self.windows.iter().find(|known| known.number == window && known.day == day);
        known.map(|known| known.stand)
    }

    /// Returns true if the window is staffed on this day, meaning open or on a break.
    pub(super) fn is_staffed(&self, window: &str, day: Day) -> bool {
        self.status(window, day).is_some_and(|status| status != WindowStatus::Closed)
    }

    pub(super) fn held_by(&self, window: &str, day: Day) -> bool {
        self.tickets.iter().any(|ticket| {
            ticket.day == day
                && matches!(ticket.place, Place::Called(at) | Place::InService(at) if at == window)
        })
    }

    pub(super) fn put(&mut self, window: Window<'a>) -> Window<'a> {
        match self.windows.iter_mut().find(|known| known.number == window.number) {
            Some(known) => *known = window,
            None => {
                self.windows.push(window);
                self.windows.sort_unstable_by_key(|known| known.number);
            }
        }
        window
    }
}

/// Checks that visitors may be sent to this window, and returns the refusal's reason otherwise.
pub(super) fn receives(
    state: &State<'_>,
    window: &str,
    day: Day,
    office: &Office,
) -> Result<(), &'static str> {
    if !office.windows.contains_key(window) {
        Err("WINDOW_UNKNOWN")
    } else if state.status(window, day) == Some(WindowStatus::Closed) {
        Err("WINDOW_CLOSED")
    } else {
        Ok(())
    }
}

/// Returns the possible range of visitors called before a new one, at the window that reaches it first.
/// `others` lists the tickets that may precede it, and whether each certainly does. Which windows are staffed
/// is unknown.
pub(super) fn ahead(
    office: &Office,
    new: &Ticket<'_>,
    others: &[(&Ticket<'_>, bool)],
) -> RangeInclusive<u32> {
    let serves =
        |letters: &[char], ticket: &Ticket<'_>| letters.is_empty() || letters.contains(&ticket.group);
    let count = |calls: &dyn Fn(&Ticket<'_>) -> (bool, bool)| {
        others.iter().fold((0, 0), |(least, most), (other, surely)| {
            let (always, sometimes) = calls(other);
            (least + u32::from(*surely && always), most + u32::from(sometimes))
        })
    };
    let able = office.windows.iter().filter(|(_, letters)| serves(letters, new));
    let mut counts: Vec<(u32, u32)> = able
        .map(|(number, letters)| {
            count(&|other| {
                let own = *number == other.bound;
                let always = own || other.bound.is_empty() && serves(letters, other);
                // A ticket bound to an unstaffed window is called by other windows.
                (always, own || serves(letters, other))
            })
        })
        .collect();
    if counts.is_empty() {
        counts.push(count(&|_| (true, true)));
    }
    let least = counts.iter().map(|(least, _)| *least).min().unwrap_or(0);
    least..=counts.iter().map(|(_, most)| *most).max().unwrap_or(0)
}

/// Calls a ticket to a window, which also opens the window.
pub(super) fn call<'a>(state: &State<'a>, ticket: Ticket<'a>, window: &'a str, day: Day) -> Decision<'a> {
    let mut open = state.clone();
    open.put(Window { number: window, day, stand: WindowStatus::Open });
    changed(&open, ticket, Ticket { calls: 1, place: Place::Called(window), ..ticket })
}

pub(super) fn changed<'a>(state: &State<'a>, before: Ticket<'a>, after: Ticket<'a>) -> Decision<'a> {
    let mut next = state.clone();
    for own in &mut next.tickets {
        if *own == before {
            *own = after;
        }
    }
    Decision::Done(next, Expected::Ticket(after))
}
