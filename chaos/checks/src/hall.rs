//! Checks an office's queue, commit by commit (`docs/administrator/queue.md`). No visitor is lost or served
//! twice, ticket numbers and slots are unique, nobody is overtaken beyond the fairness bound, postponed
//! visitors come back, and visitors of an unattended window return to the queue. [`outside`] checks external
//! queue systems.
//!
//! Like [`crate::history`], the checker has its own types, into which the simulator translates. It builds its
//! own state of every ticket from the events, and compares it with the product's state only at the end.

pub mod outside;

use crate::{
    breaches::{Breach, Breaches},
    history::{Day, TicketName},
    invariants::Invariant,
};
use std::collections::{BTreeMap, BTreeSet};

/// How late a timer may fire. Timers pause for a second between batches, and replicated time advances only
/// with commits.
const SLACK_MS: i64 = 5_000;

/// The queue rules of the office being checked.
#[derive(Debug, Clone, Default)]
pub struct Rules {
    /// The fairness bound: nobody is called ahead of a visitor who arrived more than this much earlier.
    pub fairness_ms: i64,
    /// The ticket prefixes that each window serves. An empty list means all.
    pub windows: BTreeMap<String, Vec<char>>,
    /// The external queue systems, each with the callers authorised to act for it.
    pub outside: BTreeMap<String, BTreeSet<String>>,
}

/// The state of a ticket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TicketStatus {
    Waiting,
    Called(String),
    InService(String),
    PutOff { until_ms: i64 },
    Ended,
}

/// A ticket's state after an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ticket {
    pub name: TicketName,
    /// The prefix of the ticket group whose windows serve this ticket.
    pub group: char,
    /// The time from which the visitor's wait is counted.
    pub since_ms: i64,
    /// The only window that may call this ticket, or empty for any.
    pub bound: String,
    pub at_head: bool,
    pub revision: u32,
    pub stand: TicketStatus,
    /// The external system that registered the ticket and its name there, if any.
    pub outside: Option<outside::Outside>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Move {
    Taken,
    Called,
    CalledAgain,
    Begun,
    PutOff,
    CameBack,
    Redirected,
    Bound,
    Returned,
    ReturnedToHead,
    Finished,
    DidNotCome,
    Left,
    DayOver,
    /// The ticket's position and state are unchanged, because only a case was linked or a note written.
    Stayed,
    /// An external system's report put the ticket into its state, from any other.
    Reported,
}

/// The state of a window that has lost its workstation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Unattended {
    /// The end of the grace period, until which a called visitor stays with the window.
    pub until_ms: i64,
    /// True once the grace period has ended.
    pub over: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Window {
    pub number: String,
    pub unattended: Option<Unattended>,
    /// True if the window's workstation held a lease as of the last event.
    pub leased: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SlotStatus {
    Booked,
    Cancelled,
    Came(TicketName),
    Lapsed,
}

/// A booked appointment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Slot {
    pub booking: String,
    pub service: String,
    pub slot_ms: i64,
    pub stand: SlotStatus,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum QueueFact {
    Moved {
        ticket: Ticket,
        what: Move,
        /// True if the ticket was called by its number, out of turn.
        by_number: bool,
    },
    /// Tickets of past days were archived.
    Swept(Vec<TicketName>),
    Window(Window),
    Slot(Slot),
    /// Bookings of past days were deleted.
    SlotsForgotten(Vec<String>),
}

/// The queue state in one node's store at the end of a run.
#[derive(Debug, Clone, Default)]
pub struct FinalQueue {
    pub node: u64,
    pub tickets: Vec<Ticket>,
    /// The waiting tickets of the queue's current day, in call order.
    pub order: Vec<TicketName>,
    pub day: Day,
    pub windows: Vec<Window>,
}

/// Counts of the events that were checked, for reports.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    pub taken: u64,
    pub called: u64,
    pub served: u64,
    pub came_back: u64,
    pub to_head: u64,
    pub unattended: u64,
    pub slots: u64,
    pub reported: u64,
    /// The events accepted from external systems, followed by those sent to them.
    pub outside: u64,
    pub sent_outside: u64,
    /// The events refused because their sender may not act for the external system.
    pub foreign: u64,
}

impl Counts {
    pub fn add(&mut self, other: &Self) {
        self.taken += other.taken;
        self.called += other.called;
        self.served += other.served;
        self.came_back += other.came_back;
        self.to_head += other.to_head;
        self.unattended += other.unattended;
        self.slots += other.slots;
        self.reported += other.reported;
        self.outside += other.outside;
        self.sent_outside += other.sent_outside;
        self.foreign += other.foreign;
    }
}

/// The checker for one office's queue.
#[derive(Debug, Default)]
pub struct Hall {
    rules: Rules,
    tickets: BTreeMap<TicketName, Ticket>,
    archived: BTreeMap<TicketName, u32>,
    last: BTreeMap<(Day, char), u32>,
    day: Day,
    /// True after a forced recovery of the cluster, which may leave gaps in ticket numbers.
    recovered: bool,
    windows: BTreeMap<String, Window>,
    slots: BTreeMap<String, Slot>,
    outside: outside::Records,
    facts: Counts,
    breaches: Breaches,
}

impl Hall {
    pub fn new(rules: Rules) -> Self {
        Self { rules, ..Self::default() }
    }

    pub fn facts(&self) -> Counts {
        self.facts
    }

    /// Records a forced recovery of the cluster, after which ticket numbers may have gaps.
    pub fn recovered(&mut self) {
        self.recovered = true;
    }

    /// Removes and returns the breaches found since the last call.
    pub fn take_breaches(&mut self) -> Vec<Breach> {
        self.breaches.take()
    }

    /// Checks an event that was committed at replicated time `time_ms`.
    pub fn happened(&mut self, time_ms: i64, what: QueueFact) {
        match what {
            QueueFact::Moved { ticket, what, by_number } => self.moved(time_ms, ticket, what, by_number),
            QueueFact::Swept(names) => {
                for name in names {
                    self.swept(&name);
                }
            }
            QueueFact::Window(window) => self.window(window),
            QueueFact::Slot(slot) => self.slot(slot),
            QueueFact::SlotsForgotten(names) => {
                for name in names {
                    self.slots.remove(&name);
                }
            }
        }
    }

    fn swept(&mut self, name: &TicketName) {
        match self.tickets.remove(name) {
            Some(ticket) => {
                if ticket.stand != TicketStatus::Ended {
                    let text = format!("{} left as {:?}, without a final state", show(name), ticket.stand);
                    self.breaches.add(Invariant::TicketKept, text);
                }
                self.archived.insert(name.clone(), ticket.revision);
            }
            None => {
                self.breaches.add(Invariant::TicketKept, format!("{} left and was not there", show(name)))
            }
        }
    }

    fn moved(&mut self, time_ms: i64, ticket: Ticket, what: Move, by_number: bool) {
        let name = ticket.name.clone();
        if what == Move::Taken {
            return self.taken(ticket);
        }
        let Some(before) = self.tickets.get(&name).cloned() else {
            let text = format!("{what:?} happened to {}, which is not there", show(&name));
            return self.breaches.add(Invariant::TicketKept, text);
        };
        if ticket.revision != before.revision + 1 {
            let text = format!(
                "{what:?} of {} made revision {} of {}",
                show(&name),
                ticket.revision,
                before.revision
            );
            self.breaches.add(Invariant::TicketKept, text);
        }
        if !is_allowed(&before.stand, what, &ticket.stand) {
            let text = format!("{what:?} took {} from {:?} to {:?}", show(&name), before.stand, ticket.stand);
            self.breaches.add(Invariant::TicketOnce, text);
        }
        match (what, &before.stand) {
            (Move::Called, _) => self.called(&before, &ticket, by_number),
            (Move::Reported, _) => self.check_reported(&ticket),
            (Move::Finished, _) => self.facts.served += 1,
            (Move::CameBack, TicketStatus::PutOff { until_ms }) => {
                self.facts.came_back += 1;
                if time_ms < *until_ms {
                    let early = until_ms - time_ms;
                    self.breaches
                        .add(Invariant::DeferredBack, format!("{} came back {early} ms early", show(&name)));
                }
            }
            (Move::ReturnedToHead, TicketStatus::Called(window)) => {
                self.goes_to_head(time_ms, &ticket, &window.clone());
            }
            _ => {}
        }
        self.tickets.insert(name, ticket);
    }

    fn taken(&mut self, ticket: Ticket) {
        self.facts.taken += 1;
        let name = ticket.name.clone();
        if self.tickets.contains_key(&name) || self.archived.contains_key(&name) {
            self.breaches.add(Invariant::NumbersUnique, format!("{} was given out twice", show(&name)));
        }
        // An external system may report a visit of a past day, whose counters are gone.
        let is_late = name.day < self.day && ticket.outside.is_some();
        if name.day < self.day && !is_late {
            self.breaches
                .add(Invariant::NumbersUnique, format!("{} is of a day before {}", show(&name), self.day));
        }
        self.named_outside(&ticket);
        self.day = self.day.max(name.day);
        let mut letters = name.number.chars();
        let letter = letters.next().unwrap_or('?');
        let number: u32 = letters.as_str().parse().unwrap_or(0);
        let last = self.last.entry((name.day, letter)).or_default();
        let expected = *last + 1;
        *last = number.max(*last);
        if number != expected && !is_late && !(self.recovered && number > expected) {
            self.breaches.add(
                Invariant::NumbersUnique,
                format!("{} follows {letter}{:03}", show(&name), expected - 1),
            );
        }
        if ticket.stand != TicketStatus::Waiting || ticket.revision != 1 {
            let text = format!("{} begins as {:?}, {}", show(&name), ticket.stand, ticket.revision);
            self.breaches.add(Invariant::TicketKept, text);
        }
        self.tickets.insert(name, ticket);
    }

    /// Checks a call to a window: the window must be free and attended, and nobody may be skipped unfairly.
    fn called(&mut self, before: &Ticket, after: &Ticket, by_number: bool) {
        self.facts.called += 1;
        let TicketStatus::Called(window) = &after.stand else { return };
        let name = &after.name;
        let others = || self.tickets.values().filter(|other| other.name.day == name.day);
        let held = others().find(|other| {
            other.name != *name
                && matches!(&other.stand, TicketStatus::Called(at) | TicketStatus::InService(at) if at == window)
        });
        let mut broken = Vec::new();
        if let Some(held) = held {
            let text = format!("window {window} calls {} and has {}", show(name), show(&held.name));
            broken.push((Invariant::TicketOnce, text));
        }
        if self.windows.get(window).is_some_and(|known| known.unattended.is_some()) {
            let text = format!("{} is called to window {window}, where nobody is", show(name));
            broken.push((Invariant::WindowAttended, text));
        }
        if !by_number {
            let serves = |group: char| match self.rules.windows.get(window) {
                Some(letters) => letters.is_empty() || letters.contains(&group),
                None => false,
            };
            // A ticket bound to another window may be called only there, or anywhere if that window is
            // unstaffed. The checker allows both.
            let could_be = |other: &&Ticket| {
                other.name != *name
                    && other.stand == TicketStatus::Waiting
                    && (other.bound == *window || other.bound.is_empty() && serves(other.group))
            };
            for passed in others().filter(could_be) {
                if passed.at_head && !before.at_head {
                    let text =
                        format!("{} is called before {}, who is at the head", show(name), show(&passed.name));
                    broken.push((Invariant::WindowAttended, text));
                }
                let later_ms = before.since_ms - passed.since_ms;
                if !before.at_head && later_ms > self.rules.fairness_ms {
                    let text = format!(
                        "{} is called to window {window} before {}, who came {later_ms} ms earlier; the bound is {} ms",
                        show(name),
                        show(&passed.name),
                        self.rules.fairness_ms
                    );
                    broken.push((Invariant::FairTurn, text));
                }
            }
        }
        for (id, text) in broken {
            self.breaches.add(id, text);
        }
    }

    fn goes_to_head(&mut self, time_ms: i64, ticket: &Ticket, window: &str) {
        self.facts.to_head += 1;
        let left = self.windows.get(window).and_then(|known| known.unattended);
        let due = left.is_some_and(|left| left.over && time_ms >= left.until_ms);
        if !due || !ticket.at_head {
            let text = format!(
                "{} returns from window {window} ({left:?}) at {time_ms}, at the head: {}",
                show(&ticket.name),
                ticket.at_head
            );
            self.breaches.add(Invariant::WindowAttended, text);
        }
    }

    fn window(&mut self, window: Window) {
        let known = self.windows.get(&window.number).and_then(|known| known.unattended);
        self.facts.unattended += u64::from(known.is_none() && window.unattended.is_some());
        if let (Some(before), Some(now)) = (known, window.unattended)
            && now.until_ms != before.until_ms
        {
            let text = format!("the grace time of window {} began anew", window.number);
            self.breaches.add(Invariant::WindowAttended, text);
        }
        self.windows.insert(window.number.clone(), window);
    }

    fn slot(&mut self, slot: Slot) {
        let known = self.slots.get(&slot.booking).map(|known| known.stand.clone());
        let fine = match (&known, &slot.stand) {
            (None, SlotStatus::Booked) => {
                self.facts.slots += 1;
                let taken = self.slots.values().find(|other| {
                    other.stand != SlotStatus::Cancelled
                        && (other.slot_ms, &other.service) == (slot.slot_ms, &slot.service)
                });
                taken.is_none()
            }
            (Some(SlotStatus::Booked), SlotStatus::Cancelled | SlotStatus::Lapsed) => true,
            (Some(SlotStatus::Booked | SlotStatus::Lapsed), SlotStatus::Came(ticket)) => {
                self.tickets.contains_key(ticket)
            }
            _ => false,
        };
        if !fine {
            let text = format!(
                "booking {} of {} at {} went from {known:?} to {:?}",
                slot.booking, slot.service, slot.slot_ms, slot.stand
            );
            self.breaches.add(Invariant::SlotOnce, text);
        }
        self.slots.insert(slot.booking.clone(), slot);
    }

    /// Checks that a ticket revision which a caller received was committed.
    pub fn reported(&mut self, name: &TicketName, revision: u32) {
        self.facts.reported += 1;
        let known = self.tickets.get(name).map(|ticket| ticket.revision);
        let known = known.or_else(|| self.archived.get(name).copied());
        if known.is_none_or(|known| known < revision) {
            let text =
                format!("{} was told with revision {revision}, and is there with {known:?}", show(name));
            self.breaches.add(Invariant::TicketKept, text);
        }
    }

    /// Returns true if no window's grace period is still running.
    pub fn graces_over(&self) -> bool {
        self.windows.values().all(|window| window.unattended.is_none_or(|left| left.over))
    }

    /// Returns a window's state as of its last event.
    pub fn window_now(&self, number: &str) -> Option<&Window> {
        self.windows.get(number)
    }

    /// Compares a node's store with the checker's state, once the run has quiesced at replicated time
    /// `time_ms`.
    pub fn held(&mut self, held: &FinalQueue, time_ms: i64) {
        let node = held.node;
        let mut broken = Vec::new();
        let found: BTreeMap<_, _> = held.tickets.iter().map(|ticket| (&ticket.name, ticket)).collect();
        for (name, own) in &self.tickets {
            if found.get(name) != Some(&own) {
                let text =
                    format!("node {node}: {} should be {own:?} and is {:?}", show(name), found.get(name));
                broken.push((Invariant::TicketKept, text));
            }
            if let TicketStatus::PutOff { until_ms } = own.stand
                && until_ms + SLACK_MS <= time_ms
            {
                let text =
                    format!("{} was put off until {until_ms} and is not back at {time_ms}", show(name));
                broken.push((Invariant::DeferredBack, text));
            }
        }
        for name in found.keys().filter(|name| !self.tickets.contains_key(**name)) {
            broken.push((Invariant::TicketKept, format!("node {node}: {} is there unasked", show(name))));
        }
        let waiting: BTreeSet<_> = self
            .tickets
            .values()
            .filter(|ticket| ticket.stand == TicketStatus::Waiting && ticket.name.day == held.day)
            .map(|ticket| &ticket.name)
            .collect();
        if held.order.len() != waiting.len() || !held.order.iter().all(|name| waiting.contains(name)) {
            let text = format!("node {node}: {} would be called, {} wait", held.order.len(), waiting.len());
            broken.push((Invariant::TicketKept, text));
        }
        for window in &held.windows {
            if self.windows.get(&window.number) != Some(window) {
                let text = format!("node {node}: window {} is not as it was last changed", window.number);
                broken.push((Invariant::WindowAttended, text));
            }
            if let Some(left) = window.unattended
                && !left.over
                && left.until_ms + SLACK_MS <= time_ms
            {
                let text = format!("the grace time of window {} is over and nothing followed", window.number);
                broken.push((Invariant::WindowAttended, text));
            }
        }
        for (id, text) in broken {
            self.breaches.add(id, text);
        }
    }
}

fn show(name: &TicketName) -> String {
    format!("{} of {}", name.number, name.day)
}

/// Returns true if the event `what` may take a ticket from `before` to `after`.
fn is_allowed(before: &TicketStatus, what: Move, after: &TicketStatus) -> bool {
    use TicketStatus::{Called, Ended, InService, PutOff, Waiting};
    match (what, before, after) {
        (Move::Reported, _, _)
        | (Move::Called, Waiting | PutOff { .. }, Called(_))
        | (Move::PutOff, Called(_), PutOff { .. })
        | (Move::CameBack, PutOff { .. }, Waiting)
        | (Move::Redirected, Called(_) | InService(_), Waiting)
        | (Move::Returned | Move::ReturnedToHead, Called(_), Waiting)
        | (Move::Finished, InService(_), Ended)
        | (Move::DidNotCome, Called(_), Ended)
        | (Move::Left, Waiting | PutOff { .. } | Called(_), Ended)
        | (Move::DayOver, Waiting | PutOff { .. } | Called(_) | InService(_), Ended) => true,
        (Move::Begun, Called(at), InService(window)) => at == window,
        (Move::CalledAgain, Called(_), _)
        | (Move::Bound, Waiting | PutOff { .. }, _)
        | (Move::Stayed, _, _) => before == after,
        _ => false,
    }
}

#[cfg(test)]
mod tests;
