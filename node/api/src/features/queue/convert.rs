//! Converts tickets, bookings, windows and queue statistics between protobuf and domain types.

use crate::{
    failure::Failure,
    wire::{self, Converted, WireEnum, date, timestamp, to_wire, wire_enum},
};
use jiff::civil::Date;
use okno_domain::{
    queue::{
        Booking, BookingRef, BookingState, Closing, Consultation, Destination, Hindrance, Purpose,
        Statistics, Tally, Ticket, TicketState, VisitOutcome, WindowRecord, WindowState,
    },
    typed,
};
use okno_infra::identity::Kind;
use okno_proto::v1;
use prost_types::Timestamp;
use std::collections::BTreeMap;

pub fn purpose_from(value: i32) -> Converted<Purpose> {
    Purpose::from_number(value).ok_or_else(|| {
        Failure::field("purpose", "ожидается цель посещения", "expected a purpose of VisitPurpose")
    })
}

wire_enum! { Purpose = v1::VisitPurpose { Apply, AskStatus, CollectResult, Other } }

/// Parses a visit's outcome. An unspecified outcome means served, the usual end of a visit.
pub fn outcome_from(value: i32) -> Converted<VisitOutcome> {
    match v1::VisitOutcome::try_from(value) {
        Ok(v1::VisitOutcome::Served | v1::VisitOutcome::Unspecified) => Ok(VisitOutcome::Served),
        Ok(v1::VisitOutcome::NoShow) => Ok(VisitOutcome::NoShow),
        Err(_) => Err(Failure::field("outcome", "неизвестный исход", "expected an outcome of VisitOutcome")),
    }
}

/// Converts a number of minutes to `u16`. The queue checks the actual bounds.
pub fn minutes_from(path: &str, minutes: u32) -> Converted<u16> {
    u16::try_from(minutes)
        .map_err(|_| Failure::field(path, "ожидается не более 65535", "expected at most 65535"))
}

/// Converts a required timestamp to milliseconds since the Unix epoch.
pub fn moment_from(path: &str, at: Option<Timestamp>) -> Converted<i64> {
    let expected = || Failure::field(path, "ожидается момент времени", "expected a moment");
    let at = at.ok_or_else(expected)?;
    let nanos = i64::from(at.nanos);
    if !(0..1_000_000_000).contains(&nanos) {
        return Err(expected());
    }
    at.seconds.checked_mul(1_000).and_then(|ms| ms.checked_add(nanos / 1_000_000)).ok_or_else(expected)
}

pub fn destination_from(to: Option<v1::redirect_ticket_request::To>) -> Converted<Destination> {
    use v1::redirect_ticket_request::To;
    match to {
        Some(To::ToWindow(window)) => Ok(Destination::Window(window)),
        Some(To::ToService(service)) => Ok(Destination::Service(service)),
        None => Err(Failure::field("to", "ожидается окно или услуга", "expected a window or a service")),
    }
}

pub fn booking_from(booking: Option<v1::BookingRef>) -> Converted<BookingRef> {
    let booking = booking.unwrap_or_default();
    crate::wire::required("booking.code", &booking.code)?;
    Ok(BookingRef { day: date("booking.day", &booking.day)?, code: typed::digits(&booking.code) })
}

pub fn state(state: &TicketState) -> v1::TicketState {
    match state {
        TicketState::Waiting => v1::TicketState::Waiting,
        TicketState::PutOff { .. } => v1::TicketState::PutOff,
        TicketState::Called { .. } => v1::TicketState::Called,
        TicketState::InService { .. } => v1::TicketState::InService,
        TicketState::Finished { .. } => v1::TicketState::Finished,
        TicketState::Closed { .. } => v1::TicketState::Closed,
    }
}

fn closing(state: &TicketState) -> v1::TicketClosing {
    match state {
        TicketState::Closed { why: Closing::DayOver, .. } => v1::TicketClosing::DayOver,
        TicketState::Closed { why: Closing::DayOverInService, .. } => v1::TicketClosing::DayOverInService,
        TicketState::Closed { why: Closing::Left, .. } => v1::TicketClosing::Left,
        TicketState::Waiting
        | TicketState::Called { .. }
        | TicketState::InService { .. }
        | TicketState::Finished { .. }
        | TicketState::PutOff { .. } => v1::TicketClosing::Unspecified,
    }
}

/// Converts a ticket for a caller of the given kind. Only staff and their workstations get the ticket's note.
pub fn ticket_for(reader: Kind, office: &str, view: &Ticket) -> v1::Ticket {
    let note = match reader {
        Kind::Operator | Kind::Workstation | Kind::Auditor | Kind::Admin => view.note.clone(),
        Kind::Peer
        | Kind::Kiosk
        | Kind::Board
        | Kind::Connector
        | Kind::Portal
        | Kind::Web
        | Kind::Telephone
        | Kind::Partner
        | Kind::Office => String::new(),
    };
    v1::Ticket { note, ..ticket(office, view) }
}

/// Converts a ticket without its note, so that any caller may see it.
pub fn ticket(office: &str, ticket: &Ticket) -> v1::Ticket {
    let (called, begun, finished) = match &ticket.state {
        TicketState::Waiting | TicketState::PutOff { .. } => (None, None, None),
        TicketState::Closed { closed_ms, .. } => (None, None, Some(*closed_ms)),
        TicketState::Called { called_ms, .. } => (Some(*called_ms), None, None),
        TicketState::InService { called_ms, begun_ms, .. } => (Some(*called_ms), Some(*begun_ms), None),
        TicketState::Finished { called_ms, begun_ms, finished_ms, .. } => {
            (Some(*called_ms), *begun_ms, Some(*finished_ms))
        }
    };
    let back = match &ticket.state {
        TicketState::PutOff { until_ms } => Some(*until_ms),
        TicketState::Waiting
        | TicketState::Called { .. }
        | TicketState::InService { .. }
        | TicketState::Finished { .. }
        | TicketState::Closed { .. } => None,
    };
    let (outside_system, outside_number) = match &ticket.outside {
        Some(name) => (name.system.clone(), name.number.clone()),
        None => Default::default(),
    };
    v1::Ticket {
        office: office.to_owned(),
        day: ticket.ticket.day.to_string(),
        number: ticket.ticket.number.clone(),
        purpose: to_wire(&ticket.purpose),
        service: ticket.service.clone(),
        category: ticket.category.clone(),
        state: state(&ticket.state).into(),
        window: ticket.state.window().unwrap_or_default().to_owned(),
        case_ids: ticket.cases.clone(),
        taken_at: timestamp(ticket.taken_ms),
        called_at: called.and_then(timestamp),
        begun_at: begun.and_then(timestamp),
        finished_at: finished.and_then(timestamp),
        priority: ticket.priority,
        group: ticket.group.to_string(),
        bound_window: ticket.bound.clone(),
        waits_from: timestamp(ticket.wait_from_ms),
        calls: u32::from(ticket.calls),
        put_offs: u32::from(ticket.put_offs),
        redirects: u32::from(ticket.redirects),
        first_called_at: ticket.called_first_ms.and_then(timestamp),
        back_at: back.and_then(timestamp),
        officer: ticket.officer.clone(),
        closing: closing(&ticket.state).into(),
        booking: ticket.booking.as_ref().map(booking_ref),
        outside_system,
        outside_number,
        revision: ticket.revision,
        taken_by: ticket.taken_by.clone(),
        served_before_ms: u64::try_from(ticket.served_before_ms).unwrap_or_default(),
        note: String::new(),
    }
}

pub fn booking_ref(booking: &BookingRef) -> v1::BookingRef {
    v1::BookingRef { day: booking.day.to_string(), code: booking.code.clone() }
}

wire_enum! { Hindrance = v1::BookingHindrance { Closed, ServiceEnded, NoWindow, OfficeRemoved } }

/// Converts a booking. `hindrance` is the reason why the visit cannot currently take place, if any.
pub fn booking(office: &str, booking: &Booking, hindrance: Option<Hindrance>) -> v1::Booking {
    let (state, ticket) = match &booking.state {
        BookingState::Booked => (v1::BookingState::Booked, None),
        BookingState::Cancelled { .. } => (v1::BookingState::Cancelled, None),
        BookingState::Came { ticket, .. } => (v1::BookingState::Came, Some(wire::ticket(ticket))),
        BookingState::Lapsed { .. } => (v1::BookingState::Lapsed, None),
    };
    v1::Booking {
        office: office.to_owned(),
        booking: Some(booking_ref(&booking.booking)),
        purpose: to_wire(&booking.purpose),
        service: booking.service.clone(),
        category: booking.category.clone(),
        slot: timestamp(booking.slot_ms),
        kept_until: timestamp(booking.lapses_ms),
        reference: booking.reference.clone(),
        booked_at: timestamp(booking.booked_ms),
        state: state.into(),
        ticket,
        hindrance: to_wire(&hindrance),
        link: String::new(),
    }
}

pub fn consultation(consultation: &Consultation) -> v1::Consultation {
    v1::Consultation {
        number: consultation.number,
        at: timestamp(consultation.at_ms),
        service: consultation.service.clone(),
        note: consultation.note.clone(),
        topic: consultation.about.topic.clone(),
        seconds: consultation.about.seconds,
        officer: consultation.officer.clone(),
        window: consultation.window.clone(),
        ticket: consultation.ticket.as_ref().map(wire::ticket),
    }
}

/// Converts a window's state for the day `today`. A window that was not opened on that day is closed,
/// whatever its earlier state. Its attendance does not depend on the day.
pub fn desk(
    window: &str,
    today: Date,
    desk: Option<&WindowRecord>,
    at_window: Option<v1::Ticket>,
) -> v1::Desk {
    let mut view = v1::Desk {
        window: window.to_owned(),
        state: v1::DeskState::Closed.into(),
        ticket: at_window,
        ..v1::Desk::default()
    };
    let Some(desk) = desk else { return view };
    view.attached = desk.leased;
    if let Some(unattended) = desk.unattended {
        view.unattended = true;
        view.unattended_since = timestamp(unattended.since_ms);
        view.unattended_until = timestamp(unattended.until_ms);
    }
    if desk.day == today {
        let (state, break_until) = match desk.state {
            WindowState::Open => (v1::DeskState::Open, None),
            WindowState::Break { until_ms } => (v1::DeskState::Break, timestamp(until_ms)),
            WindowState::Closed => (v1::DeskState::Closed, None),
        };
        view.state = state.into();
        view.break_until = break_until;
        view.changed_at = timestamp(desk.changed_ms);
        view.officer.clone_from(&desk.officer);
    }
    view
}

/// The percentile that is reported with each average.
const PERCENTILE: u32 = 90;

fn tally(tally: &Tally) -> v1::QueueTally {
    let percentile = |ms: Option<i64>| ms.and_then(|ms| u64::try_from(ms).ok());
    v1::QueueTally {
        visits: tally.visits,
        served: tally.served,
        did_not_come: tally.did_not_come,
        unserved: tally.unserved,
        left: tally.left,
        called: tally.wait.count,
        in_norm: tally.in_norm,
        wait_average_ms: tally.wait.average_ms(),
        wait_p90_ms: percentile(tally.wait.percentile_ms(PERCENTILE)),
        service_average_ms: tally.service.average_ms(),
        service_p90_ms: percentile(tally.service.percentile_ms(PERCENTILE)),
        consultations: 0,
    }
}

/// Merges visit tallies and consultation counts by key. A key may have consultations only.
fn with_consultations(
    tallies: &BTreeMap<String, Tally>,
    consultations: &BTreeMap<String, u32>,
) -> BTreeMap<String, v1::QueueTally> {
    let mut view: BTreeMap<_, _> = tallies.iter().map(|(key, of)| (key.clone(), tally(of))).collect();
    for (key, number) in consultations {
        view.entry(key.clone()).or_default().consultations = *number;
    }
    view
}

pub fn statistics(meta: Option<v1::ReadMeta>, statistics: &Statistics) -> v1::GetQueueStatisticsResponse {
    let consultations = &statistics.consultations;
    v1::GetQueueStatisticsResponse {
        meta,
        all: Some(v1::QueueTally { consultations: consultations.all, ..tally(&statistics.all) }),
        hours: statistics.hours.iter().map(|(hour, of)| (format!("{hour:02}"), tally(of))).collect(),
        services: with_consultations(&statistics.services, &consultations.services),
        windows: with_consultations(&statistics.windows, &BTreeMap::new()),
        officers: with_consultations(&statistics.officers, &consultations.officers),
    }
}
