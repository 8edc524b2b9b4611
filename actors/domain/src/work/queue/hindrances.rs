//! Finds booked visits that can no longer take place as booked, because the day was closed, hours were
//! shortened, or a service or window was removed.
//!
//! Hindrances are not stored but computed on every read. They therefore reflect any change to settings,
//! calendar, catalogue or directory, and disappear when it is reverted. The booking remains, and a visitor
//! who arrives still gets a ticket ([`Queue::check_in`](super::Queue)).

use super::{Booking, BookingState, Purpose, Queue, builder::QueueContext};
use crate::{directory::OpeningHours, entity::Context};
use jiff::civil::Date;

/// The reason a booked visit cannot take place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Hindrance {
    /// The office was removed from the directory.
    OfficeRemoved,
    /// The office is closed on that day or at that hour.
    Closed,
    /// The service is no longer offered.
    ServiceEnded,
    /// No window serves the booking's ticket group.
    NoWindow,
}

impl Hindrance {
    pub const fn name(self) -> &'static str {
        match self {
            Self::OfficeRemoved => "office-removed",
            Self::Closed => "closed",
            Self::ServiceEnded => "service-ended",
            Self::NoWindow => "no-window",
        }
    }
}

impl Queue {
    /// Returns what hinders a booking, if anything. Bookings that are no longer expected have no hindrance.
    pub fn hindrance(&self, booking: &Booking, context: &Context<'_>) -> Option<Hindrance> {
        if booking.state != BookingState::Booked {
            return None;
        }
        let Some(office) = context.directory.office(&self.id).filter(|own| own.details.successor.is_empty())
        else {
            return Some(Hindrance::OfficeRemoved);
        };
        self.hindrance_at(booking, &self.at_office(Some(office), context))
    }

    /// Returns the expected visits that are hindered, ordered by day and code, optionally for one day only.
    pub fn hindered(&self, day: Option<Date>, context: &Context<'_>) -> Vec<(&Booking, Hindrance)> {
        let of_day = self.bookings().filter(|booking| day.is_none_or(|day| booking.booking.day == day));
        of_day.filter_map(|booking| Some((booking, self.hindrance(booking, context)?))).collect()
    }

    /// Returns what hinders a booking, regardless of its state.
    pub(super) fn hindrance_at(&self, booking: &Booking, at: &QueueContext<'_>) -> Option<Hindrance> {
        let (day, slot_ms) = (booking.booking.day, booking.slot_ms);
        let ended = self.ends.get(&day).is_some_and(|end| end.closed_ms <= slot_ms);
        let open = match at.timetable.opening(day) {
            OpeningHours::Hours { opens_ms, closes_ms } => (opens_ms..closes_ms).contains(&slot_ms),
            OpeningHours::Closed => false,
        };
        if ended || !open {
            return Some(Hindrance::Closed);
        }
        let offered = booking.service.is_empty()
            || at.context.catalogue.offered(&booking.service, (at.context.directory, &self.id), day).is_ok();
        if booking.purpose == Purpose::Apply && !offered {
            return Some(Hindrance::ServiceEnded);
        }
        let group = self.prefix(booking.purpose, &booking.service, day, at);
        (!self.is_served(group, at)).then_some(Hindrance::NoWindow)
    }
}
