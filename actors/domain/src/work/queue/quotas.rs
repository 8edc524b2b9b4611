//! Applies a portal's or connector's grant to its commands in a queue: its offices and services, and its share of
//! the bookings. A kiosk or workstation that books in a loop gets the default share too.

use super::{
    Booking, BookingState, Command, GuestCommand, Queue, builder::QueueContext, shortage::UNSERVED_ASSURED,
};
use crate::{
    access,
    directory::OpeningHours,
    entity::{Context, Refusal},
    grant::{Grant, Grantee, Quotas, RECEIPT_PORTAL},
    refusal::{QUOTA_EXCEEDED, refuse},
    time::MINUTE_MS,
};
use jiff::civil::Date;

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

    /// Refuses a booking that would give the caller more than its share of the service's slots on that day, or too
    /// many pending bookings under one reference.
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
            None => return Ok(()),
        };
        let most = u64::from(quotas.bookings_per_reference());
        let pending =
            |booking: &Booking| booking.state == BookingState::Booked && booking.reference == reference;
        if !reference.is_empty() && count(&pending) >= most {
            return Err(refuse(QUOTA_EXCEEDED).with("bookings_per_reference", format!("at most {most}")));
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
