//! Keeps a device from using up a day's ticket numbers, and tells which prefixes have run short.
//!
//! A kiosk that asks in a loop would take all numbers of a prefix in seconds. So a device gets another number only while more
//! remain than it has taken in vain. One that loops stops at half, and a second at half of the rest. A sound device reaches
//! the limit only on a day when the numbers are nearly gone anyway. People have no such limit, because they are the way out.

use super::{
    Closing, Queue, TICKETS_PER_PREFIX_MAX, Ticket, TicketState, builder::QueueContext, tickets::caller,
};
use crate::{
    entity::Refusal,
    refusal::{DEVICE_TICKETS_LIMIT, refuse},
};
use jiff::civil::Date;
use std::collections::BTreeMap;

/// A caller with fewer unserved tickets of a prefix, pending bookings or consultations has not had its share.
pub(super) const UNSERVED_ASSURED: u32 = 100;

/// A prefix of which somebody can get no more numbers today.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shortage {
    pub prefix: char,
    /// The device that has had its share, as `kind/id`. If no number is left, it is the caller that has taken the most.
    pub caller: String,
    pub is_none_left: bool,
}

/// The use of one prefix on one day.
#[derive(Default)]
struct Use<'a> {
    issued: u32,
    taken: BTreeMap<&'a str, u32>,
    unserved: BTreeMap<&'a str, u32>,
}

impl Use<'_> {
    fn has_had_share(&self, device: &str) -> bool {
        let left = TICKETS_PER_PREFIX_MAX.saturating_sub(self.issued);
        self.unserved.get(device).is_some_and(|unserved| *unserved >= left.max(UNSERVED_ASSURED))
    }
}

/// A connector counts too, because it reports the tickets of another system's kiosks.
fn is_device(caller: &str) -> bool {
    ["kiosk/", "workstation/", "connector/"].iter().any(|kind| caller.starts_with(kind))
}

/// Returns true if nobody has come to a window with the ticket. A kiosk's ticket that the staff have removed no longer counts,
/// so that a repaired kiosk can work again. A workstation can remove tickets by itself, so its removed ones count.
fn is_unserved(ticket: &Ticket) -> bool {
    match ticket.state {
        TicketState::InService { .. } => false,
        TicketState::Closed { why: Closing::Left, .. } => !ticket.taken_by.starts_with("kiosk/"),
        TicketState::Finished { begun_ms, .. } => begun_ms.is_none(),
        _ => true,
    }
}

impl Queue {
    /// Refuses a ticket with this prefix to a device that has had its share.
    pub(super) fn expect_share_left(&self, prefix: char, at: &QueueContext<'_>) -> Result<(), Refusal> {
        // Counting is skipped while over half of the numbers remain.
        if self.root.last_numbers.get(&prefix).is_none_or(|last| 2 * last < TICKETS_PER_PREFIX_MAX) {
            return Ok(());
        }
        let used = self.use_of(prefix, at.day);
        if used.issued < TICKETS_PER_PREFIX_MAX && used.has_had_share(&caller(at.context)) {
            return Err(refuse(DEVICE_TICKETS_LIMIT).with("letter", prefix.to_string()));
        }
        Ok(())
    }

    /// Returns the shortages of this day. It needs the tickets of [`super::Subset::Hall`].
    pub fn shortages(&self, day: Date) -> Vec<Shortage> {
        let mut found = Vec::new();
        for (&prefix, &last) in self.root.last_numbers.iter().filter(|_| self.root.day == Some(day)) {
            let used = self.use_of(prefix, day);
            // After a restore, the numbers that were skipped are issued last.
            let has_gap = self.root.resumed == Some(day) || self.root.hall_lost == Some(day);
            if used.issued >= TICKETS_PER_PREFIX_MAX || (last >= TICKETS_PER_PREFIX_MAX && !has_gap) {
                let most = used.taken.iter().max_by_key(|(_, taken)| **taken);
                let caller = most.map(|(caller, _)| (*caller).to_owned()).unwrap_or_default();
                found.push(Shortage { prefix, caller, is_none_left: true });
                continue;
            }
            let devices = used.unserved.keys().filter(|device| used.has_had_share(device));
            found.extend(devices.map(|device| Shortage {
                prefix,
                caller: (*device).to_owned(),
                is_none_left: false,
            }));
        }
        found
    }

    fn use_of(&self, prefix: char, day: Date) -> Use<'_> {
        let mut used = Use::default();
        for ticket in
            self.all_tickets().filter(|own| own.ticket.day == day && own.ticket.number.starts_with(prefix))
        {
            used.issued += 1;
            *used.taken.entry(&ticket.taken_by).or_default() += 1;
            if ticket.booking.is_none() && is_unserved(ticket) && is_device(&ticket.taken_by) {
                *used.unserved.entry(&ticket.taken_by).or_default() += 1;
            }
        }
        used
    }
}
