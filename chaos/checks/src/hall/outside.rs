//! Checks an external queue system at an office (R-Q13, `docs/administrator/queue.md`). Each of its events
//! takes effect once, and only if an authorised caller sent it. The events sent to the system must suffice
//! for it to know every visitor's state.

use super::{Hall, Ticket, TicketStatus, show};
use crate::{
    history::{Day, TicketName},
    invariants::Invariant,
};
use std::collections::{BTreeMap, BTreeSet};

/// An external system's code, and the name of an event or a ticket in that system.
pub type Outside = (String, String);

/// An event that an external system submits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InboundEvent {
    /// The caller that submitted the event on the system's behalf.
    pub by: String,
    pub event: Outside,
    /// The ticket's name in the external system.
    pub ticket: String,
}

/// An external event that the queue accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Taken {
    pub day: Day,
    pub event: Outside,
    pub ticket: Option<TicketName>,
}

/// An event sent to an external system about one of our tickets, reduced to the visitor's state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutboundEvent {
    /// The event's id, of the form `office:day:number:revision`.
    pub id: String,
    pub ticket: TicketName,
    pub stand: TicketStatus,
}

#[derive(Debug, Default)]
pub(super) struct Records {
    /// The day and ticket of each acceptance of an event. There can be several, because an event is
    /// remembered only until the end of the next day.
    taken: BTreeMap<Outside, Vec<(Day, Option<TicketName>)>>,
    /// The tickets of external systems, by day and external name.
    tickets: BTreeMap<(Day, Outside), TicketName>,
    /// The ids of the events sent, in order. `believed` holds the ticket states that the external system
    /// would derive from them.
    sent: Vec<String>,
    ids: BTreeSet<String>,
    believed: BTreeMap<TicketName, TicketStatus>,
}

impl Hall {
    /// Returns true if the office's rules authorise the event's sender to act for its system.
    fn is_authorised(&self, inbound: &InboundEvent) -> bool {
        self.rules.outside.get(&inbound.event.0).is_some_and(|connectors| connectors.contains(&inbound.by))
    }

    /// Checks a queue commit. `inbound` is the external event that caused it, if any, and `taken` lists the
    /// events that it accepted.
    pub fn check_inbound(&mut self, inbound: Option<&InboundEvent>, taken: &[Taken]) {
        match (inbound, taken) {
            (None, []) => {}
            (Some(inbound), [one]) if one.event == inbound.event => self.took(inbound, one),
            _ => {
                let text = format!("{inbound:?} led to {taken:?}");
                self.breaches.add(Invariant::OutsideOnce, text);
            }
        }
    }

    fn took(&mut self, inbound: &InboundEvent, taken: &Taken) {
        if !self.is_authorised(inbound) {
            let text =
                format!("{} may not speak for {}, and {inbound:?} was taken", inbound.by, inbound.event.0);
            self.breaches.add(Invariant::Refused, text);
        }
        self.facts.outside += 1;
        let name = (inbound.event.0.clone(), inbound.ticket.clone());
        let known = taken.ticket.as_ref().and_then(|ticket| self.tickets.get(ticket));
        if known.and_then(|ticket| ticket.outside.as_ref()) != Some(&name) {
            let text = format!("{inbound:?} was taken for {:?}", taken.ticket);
            self.breaches.add(Invariant::OutsideOnce, text);
        }
        let own = self.outside.taken.entry(taken.event.clone()).or_default();
        let before = own.last().map(|(day, _)| *day);
        own.push((taken.day, taken.ticket.clone()));
        if let Some(day) = before
            && days(taken.day) - days(day) <= 1
        {
            let text = format!("{:?} was taken on {day} and again on {}", taken.event, taken.day);
            self.breaches.add(Invariant::OutsideOnce, text);
        }
    }

    /// Checks that a report leaves no window with two visitors.
    pub(super) fn check_reported(&mut self, ticket: &Ticket) {
        let window = |one: &Ticket| match &one.stand {
            TicketStatus::Called(at) | TicketStatus::InService(at) => Some((one.name.day, at.clone())),
            _ => None,
        };
        let shares = |other: &&Ticket| {
            other.name != ticket.name && window(other).is_some() && window(other) == window(ticket)
        };
        if let Some(other) = self.tickets.values().find(shares) {
            self.breaches.add(
                Invariant::TicketOnce,
                format!("{} and {} share a window", show(&ticket.name), show(&other.name)),
            );
        }
    }

    /// Checks that one registration does not give two open tickets. A system may use a name again later.
    pub(super) fn named_outside(&mut self, ticket: &Ticket) {
        let Some(outside) = ticket.outside.clone() else { return };
        let key = (ticket.name.day, outside);
        if let Some(other) = self.outside.tickets.insert(key, ticket.name.clone())
            && self
                .tickets
                .get(&other)
                .is_some_and(|own| own.since_ms == ticket.since_ms && own.stand != TicketStatus::Ended)
        {
            let text = format!("{:?} is {} and {}", ticket.outside, show(&other), show(&ticket.name));
            self.breaches.add(Invariant::OutsideOnce, text);
        }
    }

    /// Checks a response telling an external system that its event was accepted, now or earlier.
    pub fn answered_outside(&mut self, inbound: &InboundEvent, ticket: Option<&TicketName>) {
        let known = self.outside.taken.get(&inbound.event);
        // If the event was resubmitted days later, the responses may arrive in either order.
        let of_one = |(_, own): &(Day, Option<TicketName>)| ticket.is_none() || own.as_ref() == ticket;
        let fine = known.is_some_and(|taken| taken.iter().any(of_one));
        if !fine || !self.is_authorised(inbound) {
            let text = format!("{inbound:?} was told {ticket:?}, and is {known:?}");
            self.breaches.add(Invariant::OutsideOnce, text);
        }
    }

    /// Records an event sent to an external system, which must happen only once.
    pub fn record_outbound(&mut self, sent: OutboundEvent) {
        self.facts.sent_outside += 1;
        if !self.outside.ids.insert(sent.id.clone()) {
            self.breaches.add(Invariant::OutsideOnce, format!("{} was told twice", sent.id));
        }
        self.outside.sent.push(sent.id);
        self.outside.believed.insert(sent.ticket, sent.stand);
    }

    /// Checks the events that a node's journal would export from its beginning, once the run has quiesced.
    pub fn exported(&mut self, node: u64, ids: &[String]) {
        if ids != self.outside.sent {
            let (found, sent) = (ids.len(), self.outside.sent.len());
            let text =
                format!("node {node} would tell {found} events otherwise than the {sent} that were told");
            self.breaches.add(Invariant::OutsideOnce, text);
        }
        let believes = |ticket: &Ticket| match (self.outside.believed.get(&ticket.name), &ticket.stand) {
            (Some(TicketStatus::PutOff { .. }), TicketStatus::PutOff { .. }) => true,
            (believed, status) => believed == Some(status),
        };
        let wrong = self.tickets.values().find(|ticket| !believes(ticket));
        if let Some(wrong) = wrong {
            let believed = self.outside.believed.get(&wrong.name);
            let text = format!("{wrong:?} is believed to be {believed:?} by who was told all");
            self.breaches.add(Invariant::OutsideOnce, text);
        }
    }
}

/// Converts a date to a number of days since a fixed epoch.
const fn days(day: Day) -> i64 {
    let (year, month, of_month) = ((day / 10_000) as i64, (day / 100 % 100) as i64, (day % 100) as i64);
    // Count years from March, so that the leap day is the last day of the year.
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    year * 365 + year / 4 - year / 100 + year / 400 + (month * 153 + 2) / 5 + of_month
}
