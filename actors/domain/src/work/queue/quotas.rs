//! Applies a portal's or connector's grant to its commands in a queue: its offices and services, and its share of
//! the bookings. A kiosk, a workstation or an officer's program that books in a loop gets the default share too.

use super::{
    BOOKINGS_MAX, Booking, BookingState, Command, GuestCommand, Queue, builder::QueueContext,
    shortage::UNSERVED_ASSURED,
};
use crate::{
    access,
    directory::OpeningHours,
    entity::{Context, Principal, Refusal},
    grant::{Grant, Grantee, Quotas, RECEIPT_PORTAL},
    refusal::{QUOTA_EXCEEDED, refuse},
    time::MINUTE_MS,
};
use jiff::civil::Date;

/// No person makes [`UNSERVED_ASSURED`] bookings in this time.
const FASTER_THAN_A_PERSON_MS: i64 = 10 * MINUTE_MS;
/// The share of [`BOOKINGS_MAX`] that a caller may hold however small its share of each day is.
const STORED_PERCENT_MIN: u32 = 50;

impl Queue {
    /// Refuses a command for an office, or a booking of a service, that the caller's grant does not list.
    pub(super) fn expect_granted(&self, command: &Command, context: &Context<'_>) -> Result<(), Refusal> {
        let covers = |grant: &Grant| match command {
            Command::Book { service, .. } => grant.covers(&self.id, service),
            Command::Guest(GuestCommand::Book(request)) => grant.covers(&self.id, &request.service),
            _ => grant.covers_office(&self.id),
        };
        if access::rights(context).is_none_or(covers) { Ok(()) } else { Err(access::not_granted(context)) }
    }

    /// Returns whether the caller made a run of its pending bookings for other days faster than a person can. The day
    /// itself does not count, so that an officer's program can still move the visitors of a closed day to it.
    fn has_booked_in_a_loop(&self, by: &Principal, day: Date) -> bool {
        let own = self.bookings().filter(|booking| {
            booking.booked_by == *by && booking.state == BookingState::Booked && booking.booking.day != day
        });
        let mut times: Vec<i64> = own.map(|booking| booking.booked_ms).collect();
        times.sort_unstable();
        let run_ends = times.iter().skip(UNSERVED_ASSURED as usize - 1);
        times.iter().zip(run_ends).any(|(first, last)| last - first <= FASTER_THAN_A_PERSON_MS)
    }

    /// Refuses a booking that would give the caller more than its share of the service's slots on that day or of the
    /// office's stored bookings, or too many pending bookings under one reference.
    pub(super) fn expect_booking_quota(
        &self,
        (service, group, day): (&str, char, Date),
        reference: &str,
        at: &QueueContext<'_>,
    ) -> Result<(), Refusal> {
        let by = &at.context.origin.principal;
        let count = |counts: &dyn Fn(&Booking) -> bool| {
            let own = self.bookings().filter(|booking| booking.booked_by == *by && counts(booking));
            u64::try_from(own.count()).unwrap_or(u64::MAX)
        };
        let holds_many =
            || count(&|booking| booking.state == BookingState::Booked) >= u64::from(UNSERVED_ASSURED);
        let grant = access::rights(at.context);
        let quotas = match grant {
            // Visitors who book for themselves share one identity, and have their own bounds.
            Some(grant)
                if grant.kind == Grantee::Portal && by.id == RECEIPT_PORTAL && grant.id.is_empty() =>
            {
                return Ok(());
            }
            Some(grant) => grant.quotas,
            None if matches!(by.kind.as_str(), "kiosk" | "workstation") && holds_many() => Quotas::default(),
            None if by.kind == "operator" && self.has_booked_in_a_loop(by, day) => Quotas::default(),
            None => return Ok(()),
        };
        let most = u64::from(quotas.bookings_per_reference());
        let pending =
            |booking: &Booking| booking.state == BookingState::Booked && booking.reference == reference;
        if !reference.is_empty() && count(&pending) >= most {
            return Err(refuse(QUOTA_EXCEEDED).with("bookings_per_reference", format!("at most {most}")));
        }
        // A share of each service's slots adds up to all the room for bookings when the office has many services.
        let most = BOOKINGS_MAX as u64 * u64::from(quotas.bookings_percent().max(STORED_PERCENT_MIN)) / 100;
        if count(&|booking| !matches!(booking.state, BookingState::Cancelled { .. })) >= most {
            return Err(refuse(QUOTA_EXCEEDED)
                .with("bookings_percent", format!("at most {most} bookings in an office")));
        }
        let OpeningHours::Hours { opens_ms, closes_ms } = at.timetable.opening(day) else { return Ok(()) };
        // All services then share the windows, so a caller that loops over them could otherwise take every slot.
        if at.settings.booking.capacity.by_windows && holds_many() {
            let own = self.day_plan_with(|booking| booking.booked_by == *by, group, day, at);
            let percent = quotas.bookings_percent();
            if own.is_booked_to(i64::from(percent), (opens_ms, closes_ms)) {
                return Err(refuse(QUOTA_EXCEEDED).with("bookings_percent", format!("at most {percent} %")));
            }
            if grant.is_none() {
                return Ok(());
            }
        }
        let step_ms = i64::from(at.settings.step_minutes(service)) * MINUTE_MS;
        let slots = u64::try_from((closes_ms - opens_ms) / step_ms.max(1)).unwrap_or(0);
        let most = (slots * u64::from(quotas.bookings_percent())).div_ceil(100);
        let holds = |booking: &Booking| {
            booking.booking.day == day
                && booking.service == service
                && !matches!(booking.state, BookingState::Cancelled { .. })
        };
        if count(&holds) >= most {
            return Err(
                refuse(QUOTA_EXCEEDED).with("bookings_percent", format!("at most {most} of {slots} slots"))
            );
        }
        Ok(())
    }
}
