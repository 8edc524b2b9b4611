//! The `oknoctl queue` subcommands for appointments: listing free slots, booking, cancelling and checking in.
//! Times are entered and displayed in the office's time zone.

use super::Purpose;
use crate::cli::{
    Failure, Session,
    output::{self, enum_name, table},
};
use clap::{Args, Subcommand};
use jiff::{Timestamp, civil, tz::Offset};
use okno_client::reason;
use okno_client::v1::{
    BookSlotRequest, Booking, BookingHindrance, BookingRef, CancelBookingRequest, CheckInRequest,
    GetOfficeRequest, ListBookingsRequest, ListSlotsRequest, VisitPurpose,
};

#[derive(Debug, Subcommand)]
pub enum BookingCommand {
    /// List the free slots on a day
    Slots {
        #[arg(long)]
        office: String,
        /// Code of the service in the catalogue
        #[arg(long, default_value = "")]
        service: String,
        #[arg(long, value_name = "YYYY-MM-DD")]
        day: String,
    },
    /// Book a slot
    Book {
        #[arg(long)]
        office: String,
        /// Start of the slot in the office's local time, e.g. "2026-12-24 10:30"
        #[arg(long, value_name = "TIME")]
        at: String,
        #[arg(long, value_enum, default_value_t = Purpose::Apply)]
        purpose: Purpose,
        /// Code of the service in the catalogue
        #[arg(long, default_value = "")]
        service: String,
        /// Category of citizens with calling priority
        #[arg(long, default_value = "")]
        category: String,
        /// Your own reference for the booking; it must not contain names
        #[arg(long, default_value = "")]
        reference: String,
    },
    /// Cancel a booking
    CancelBooking(BookingArgs),
    /// Check in a visitor who has arrived, issuing a ticket for the booking
    CheckIn(BookingArgs),
    /// List an office's bookings
    Bookings {
        #[arg(long)]
        office: String,
        /// Day of the slots; defaults to all retained bookings
        #[arg(long, default_value = "", value_name = "YYYY-MM-DD")]
        day: String,
        /// List only visits that cannot take place as booked, because the office is closed, the service has
        /// ended, or no window serves it
        #[arg(long)]
        hindered: bool,
    },
}

#[derive(Debug, Args)]
pub struct BookingArgs {
    /// The six-digit booking code
    code: String,
    /// Day of the slot
    #[arg(long, value_name = "YYYY-MM-DD")]
    day: String,
    #[arg(long)]
    office: String,
}

pub async fn run(session: &Session, command: BookingCommand) -> Result<(), Failure> {
    let meta = session.meta();
    match command {
        BookingCommand::Slots { office, service, day } => {
            let offset = offset(session, &office).await?;
            let response =
                session.call(ListSlotsRequest { read: session.read(), office, service, day }).await?;
            output::print(session.format, &response, |r| {
                table(["FREE"], r.slots.iter().map(|slot| [local(Some(slot), offset)]))
            });
        }
        BookingCommand::Book { office, at, purpose, service, category, reference } => {
            let offset = offset(session, &office).await?;
            let moment = moment(&at, offset).ok_or_else(|| {
                Failure::Usage(format!("--at {at:?}: expected a time such as \"2026-12-24 10:30\""))
            })?;
            let slot = Some(prost_types::Timestamp { seconds: moment.as_second(), nanos: 0 });
            let purpose = VisitPurpose::from(purpose).into();
            let request = BookSlotRequest { meta, office, purpose, service, category, slot, reference };
            let response = session.call(request).await?;
            output::print(session.format, &response, |r| bookings(r.booking.as_slice(), offset));
        }
        BookingCommand::CancelBooking(BookingArgs { code, day, office }) => {
            let booking = Some(BookingRef { day, code });
            let response = session.call(CancelBookingRequest { meta, office, booking }).await?;
            output::print(session.format, &response, |_| "cancelled".to_owned());
        }
        BookingCommand::CheckIn(BookingArgs { code, day, office }) => {
            let booking = Some(BookingRef { day, code });
            let response = session.call(CheckInRequest { meta, office, booking }).await?;
            output::print(session.format, &response, |r| {
                let ticket = r.ticket.clone().unwrap_or_default();
                format!("ticket {} of {}; {} before it", ticket.number, ticket.day, r.ahead)
            });
        }
        BookingCommand::Bookings { office, day, hindered } => {
            let offset = match offset(session, &office).await {
                // Bookings outlive a removed office, whose time zone is then unknown.
                Err(Failure::Call(error)) if error.reason() == reason::DIRECTORY_ENTRY_UNKNOWN => None,
                found => Some(found?),
            };
            let read = session.read();
            let request =
                ListBookingsRequest { read, office, day, hindered, ..ListBookingsRequest::default() };
            let response = session.list(request).await?;
            output::print(session.format, &response, |r| match offset {
                Some(offset) => bookings(&r.bookings, offset),
                None => {
                    format!("{}\nthe office was removed: times are UTC", bookings(&r.bookings, Offset::UTC))
                }
            });
        }
    }
    Ok(())
}

/// Fetches an office's offset from UTC.
async fn offset(session: &Session, office: &str) -> Result<Offset, Failure> {
    let request = GetOfficeRequest { read: session.read(), code: office.to_owned() };
    let minutes = session.call(request).await?.office.unwrap_or_default().utc_offset_minutes;
    Offset::from_seconds(minutes * 60).map_err(|error| Failure::Broken(error.to_string()))
}

fn local(moment: Option<&prost_types::Timestamp>, offset: Offset) -> String {
    let moment = moment.and_then(|moment| Timestamp::from_second(moment.seconds).ok());
    moment.map(|moment| offset.to_datetime(moment).strftime("%Y-%m-%d %H:%M").to_string()).unwrap_or_default()
}

/// Parses a time such as `2026-12-24 10:30` or `24.12.2026 10:30` at the office's `offset`, or a timestamp
/// with an explicit offset.
fn moment(text: &str, offset: Offset) -> Option<Timestamp> {
    let text = text.trim();
    if let Ok(moment) = text.parse() {
        return Some(moment);
    }
    let (day, time) = text.split_once([' ', 'T'])?;
    let (hour, minute) = time.trim().split_once(':')?;
    let day = match day.split('.').collect::<Vec<_>>()[..] {
        [day, month, year] if year.len() == 4 => {
            civil::Date::new(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?).ok()?
        }
        _ => day.parse().ok()?,
    };
    let time = civil::Time::new(hour.parse().ok()?, minute.parse().ok()?, 0, 0).ok()?;
    offset.to_timestamp(day.to_datetime(time)).ok()
}

fn bookings(bookings: &[Booking], offset: Offset) -> String {
    let rows = bookings.iter().map(|booking| {
        [
            booking.booking.as_ref().map(|name| name.code.clone()).unwrap_or_default(),
            local(booking.slot.as_ref(), offset),
            enum_name(booking.state().as_str_name(), "BOOKING_STATE_"),
            match booking.hindrance() {
                BookingHindrance::Unspecified => String::new(),
                hindrance => enum_name(hindrance.as_str_name(), "BOOKING_HINDRANCE_"),
            },
            booking.service.clone(),
            booking.ticket.as_ref().map(|ticket| ticket.number.clone()).unwrap_or_default(),
            booking.reference.clone(),
        ]
    });
    table(["CODE", "SLOT", "STATE", "HINDERED BY", "SERVICE", "TICKET", "REFERENCE"], rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_by_the_offices_clock() {
        let offset = Offset::constant(7);
        for text in ["2026-12-24 10:30", "24.12.2026 10:30", "2026-12-24T10:30", "2026-12-24T10:30:00+07:00"]
        {
            let found = moment(text, offset).map(|moment| moment.to_string());
            assert_eq!(found.as_deref(), Some("2026-12-24T03:30:00Z"), "{text}");
        }
        for text in ["", "10:30", "2026-12-24", "24.12.26 10:30", "2026-12-24 25:00"] {
            assert_eq!(moment(text, offset), None, "{text}");
        }
        let slot = prost_types::Timestamp { seconds: 1_798_083_000, nanos: 0 };
        assert_eq!(local(Some(&slot), offset), "2026-12-24 10:30");
    }
}
