//! Handlers of `okno.v1.QueueService`: an office's tickets, windows, bookings and queue statistics. The
//! streaming calls are implemented in `board` and `stream`.

pub mod board;
pub(crate) mod bookings;
pub(crate) mod convert;
pub(crate) mod external;
pub(crate) mod settings;
pub(crate) mod stream;
mod waits;

use self::bookings::BookingScope;
use crate::{
    backend::unexpected_reply,
    call::{Call, NodeWrite, ReadCall, WriteCall},
    failure::{Failure, Result},
    lookup,
    rpc::Routes,
    wire::{self, date, required},
};
use okno_domain::{
    entity::{Entity, EntityRef, Kind},
    queue::{Command, Purpose, Queue, Reply, Subset, Ticket},
    refusal::{SERVICE_UNKNOWN, refuse},
    time::local_date,
};
use okno_proto::v1;
use std::sync::Arc;

const PAGE: (u32, u32) = (100, 500);

impl WriteCall {
    /// Sends a command to an office's queue. `office` must be the code as it is written in the directory.
    async fn queue_command(&self, office: &str, command: Command) -> Result<(Reply, Option<v1::WriteMeta>)> {
        required("office", office)?;
        let command = lookup::resolve_windows(&self.query.world().directory, office, command);
        let target = EntityRef { kind: Kind::Queue, id: office.to_owned() };
        self.command_to::<Queue>(target, command).await
    }

    async fn ticket_command(
        &self,
        office: &str,
        command: Command,
    ) -> Result<(Option<v1::Ticket>, Option<v1::WriteMeta>)> {
        let (reply, meta) = self.queue_command(office, command).await?;
        let ticket = reply.ticket().ok_or_else(unexpected_reply)?;
        Ok((Some(convert::ticket_for(self.caller().kind, office, &ticket)), meta))
    }

    /// Sends a command about a window, and returns the window's new state.
    async fn window_command(
        &self,
        office: &str,
        command: Command,
    ) -> Result<(Option<v1::Desk>, Option<v1::WriteMeta>)> {
        match self.queue_command(office, command).await? {
            (Reply::Window(window), meta) => {
                Ok((Some(convert::desk(&window.window, window.day, Some(&window), None)), meta))
            }
            _ => Err(unexpected_reply()),
        }
    }

    pub(crate) async fn booking_command(
        &self,
        office: &str,
        command: Command,
    ) -> Result<(Option<v1::Booking>, Option<v1::WriteMeta>)> {
        match self.queue_command(office, command).await? {
            (Reply::Booking(booking), meta) => Ok((Some(convert::booking(office, &booking, None)), meta)),
            _ => Err(unexpected_reply()),
        }
    }
}

/// Parses a request's required `ticket` field.
fn named(ticket: Option<v1::TicketRef>) -> Result<okno_domain::queue::TicketRef> {
    wire::ticket_from("ticket", ticket.unwrap_or_default())
}

/// Registers the handlers of `okno.v1.QueueService`.
pub fn routes(routes: &mut Routes, public_address: &str) {
    routes
        .offline()
        .write(take_ticket)
        .write(call_next)
        .write(begin_service)
        .write(finish_service)
        .unary(list_tickets)
        .write(call_number)
        .write(call_again)
        .write(put_off_ticket)
        .write(redirect_ticket)
        .write(bind_ticket)
        .write(return_ticket)
        .write(leave_queue)
        .write(set_ticket_note)
        .write(record_consultation)
        .unary(list_consultations)
        .write(open_window)
        .write(close_window)
        .write(start_break)
        .unary(list_desks)
        .write(close_day)
        .write(book_slot)
        .write(cancel_booking)
        .write(check_in)
        .unary(bookings::list_bookings)
        .unary(list_slots)
        .unary(get_queue_statistics)
        .stream(watch_board)
        .stream(watch_queue);
    routes.offline().with(Arc::<str>::from(public_address)).unary(waits::get_waits);
    routes.online().write(tell_outside_event);
}

async fn take_ticket(call: WriteCall, mut message: v1::TakeTicketRequest) -> Result<v1::TakeTicketResponse> {
    message.office = call.resolve_office(&message.office);
    let command = Command::TakeTicket {
        purpose: convert::purpose_from(message.purpose)?,
        service: message.service,
        category: message.category,
    };
    let (reply, meta) = call.queue_command(&message.office, command).await?;
    let (ticket, ahead) = reply.given().ok_or_else(unexpected_reply)?;
    let ticket = Some(convert::ticket(&message.office, &ticket));
    Ok(v1::TakeTicketResponse { meta, ticket, ahead })
}

async fn call_next(call: WriteCall, message: v1::CallNextRequest) -> Result<v1::CallNextResponse> {
    let office = call.resolve_office(&message.office);
    required("window", &message.window)?;
    let command = Command::CallNext { window: message.window };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::CallNextResponse { meta, ticket })
}

async fn begin_service(
    call: WriteCall,
    message: v1::BeginServiceRequest,
) -> Result<v1::BeginServiceResponse> {
    let office = call.resolve_office(&message.office);
    let command = Command::Begin { ticket: named(message.ticket)?, window: message.window };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::BeginServiceResponse { meta, ticket })
}

async fn finish_service(
    call: WriteCall,
    message: v1::FinishServiceRequest,
) -> Result<v1::FinishServiceResponse> {
    let office = call.resolve_office(&message.office);
    let outcome = convert::outcome_from(message.outcome)?;
    let command = Command::Finish { ticket: named(message.ticket)?, window: message.window, outcome };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::FinishServiceResponse { meta, ticket })
}

async fn list_tickets(
    call: ReadCall,
    mut message: v1::ListTicketsRequest,
) -> Result<v1::ListTicketsResponse> {
    required("office", &message.office)?;
    message.office = call.resolve_office(&message.office);
    let mut states = message.states.clone();
    states.sort_unstable();
    states.dedup();
    if states.iter().any(|state| *state == 0 || v1::TicketState::try_from(*state).is_err()) {
        return Err(Failure::field("states", "неизвестное состояние", "expected states of TicketState"));
    }
    let filter = format!("{}\0{states:?}", message.office);
    let page = call.page(message.page_size, PAGE, filter.as_bytes(), &message.page_token)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.check_office(&message.office)?;
    let meta = call.read_meta();
    let queue = call.queue_of(&message.office, Subset::Tickets).await?;
    let queue = queue.as_ref().map(|read| &read.value);
    let wanted =
        |ticket: &&Ticket| states.is_empty() || states.contains(&i32::from(convert::state(&ticket.state)));
    let tickets = queue.into_iter().flat_map(Queue::tickets).filter(wanted);
    let (found, next_page_token) =
        call.page_by_text(&page, filter.as_bytes(), tickets, |ticket| &ticket.ticket.number);
    let reader = call.caller().kind;
    let shown = |ticket| convert::ticket_for(reader, &message.office, ticket);
    let tickets = found.into_iter().map(shown).collect();
    Ok(v1::ListTicketsResponse { meta, tickets, next_page_token })
}

async fn call_number(call: WriteCall, message: v1::CallNumberRequest) -> Result<v1::CallNumberResponse> {
    let office = call.resolve_office(&message.office);
    required("window", &message.window)?;
    let command = Command::CallNumber { ticket: named(message.ticket)?, window: message.window };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::CallNumberResponse { meta, ticket })
}

async fn call_again(call: WriteCall, message: v1::CallAgainRequest) -> Result<v1::CallAgainResponse> {
    let office = call.resolve_office(&message.office);
    let command = Command::CallAgain { ticket: named(message.ticket)?, window: message.window };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::CallAgainResponse { meta, ticket })
}

async fn put_off_ticket(
    call: WriteCall,
    message: v1::PutOffTicketRequest,
) -> Result<v1::PutOffTicketResponse> {
    let office = call.resolve_office(&message.office);
    let minutes = convert::minutes_from("minutes", message.minutes)?;
    let command = Command::PutOff { ticket: named(message.ticket)?, window: message.window, minutes };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::PutOffTicketResponse { meta, ticket })
}

async fn redirect_ticket(
    call: WriteCall,
    message: v1::RedirectTicketRequest,
) -> Result<v1::RedirectTicketResponse> {
    let office = call.resolve_office(&message.office);
    let to = convert::destination_from(message.to)?;
    let command = Command::Redirect { ticket: named(message.ticket)?, window: message.window, to };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::RedirectTicketResponse { meta, ticket })
}

async fn bind_ticket(call: WriteCall, message: v1::BindTicketRequest) -> Result<v1::BindTicketResponse> {
    let office = call.resolve_office(&message.office);
    let command = Command::Bind { ticket: named(message.ticket)?, window: message.window };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::BindTicketResponse { meta, ticket })
}

async fn return_ticket(
    call: WriteCall,
    message: v1::ReturnTicketRequest,
) -> Result<v1::ReturnTicketResponse> {
    let office = call.resolve_office(&message.office);
    let (ticket, window) = (named(message.ticket)?, message.window);
    let command =
        if message.no_show { Command::Reinstate(ticket) } else { Command::ReturnToQueue { ticket, window } };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::ReturnTicketResponse { meta, ticket })
}

async fn leave_queue(call: WriteCall, message: v1::LeaveQueueRequest) -> Result<v1::LeaveQueueResponse> {
    let office = call.resolve_office(&message.office);
    let command = Command::Leave { ticket: named(message.ticket)? };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::LeaveQueueResponse { meta, ticket })
}

async fn set_ticket_note(
    call: WriteCall,
    message: v1::SetTicketNoteRequest,
) -> Result<v1::SetTicketNoteResponse> {
    let office = call.resolve_office(&message.office);
    let command = Command::SetNote { ticket: named(message.ticket)?, note: message.note };
    let (ticket, meta) = call.ticket_command(&office, command).await?;
    Ok(v1::SetTicketNoteResponse { meta, ticket })
}

async fn record_consultation(
    call: WriteCall,
    mut message: v1::RecordConsultationRequest,
) -> Result<v1::RecordConsultationResponse> {
    message.office = call.resolve_office(&message.office);
    let command = Command::Consult {
        window: message.window,
        ticket: message.ticket.map(|ticket| named(Some(ticket))).transpose()?,
        service: message.service,
        note: message.note,
        about: okno_domain::queue::About { topic: message.topic, seconds: message.seconds },
    };
    match call.queue_command(&message.office, command).await? {
        (Reply::Consultation(consultation), meta) => {
            let consultation = Some(convert::consultation(&consultation));
            Ok(v1::RecordConsultationResponse { meta, consultation })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn list_consultations(
    call: ReadCall,
    mut message: v1::ListConsultationsRequest,
) -> Result<v1::ListConsultationsResponse> {
    required("office", &message.office)?;
    message.office = call.resolve_office(&message.office);
    let day = date("day", &message.day)?;
    let filter = format!("{}\0{day}", message.office);
    let page = call.page(message.page_size, PAGE, filter.as_bytes(), &message.page_token)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.check_office(&message.office)?;
    call.record_read(&format!("consultations of {} on {day}", message.office))?;
    let meta = call.read_meta();
    let queue = call.queue_of(&message.office, Subset::Consultations(day)).await?;
    let consultations = queue.as_ref().into_iter().flat_map(|read| read.value.consultations(day));
    let named = consultations.map(|consultation| (consultation.part_name(), consultation));
    let (found, next_page_token) = call.page_by_text(&page, filter.as_bytes(), named, |(name, _)| name);
    let consultations = found.iter().map(|(_, one)| convert::consultation(one)).collect();
    Ok(v1::ListConsultationsResponse { meta, consultations, next_page_token })
}

async fn open_window(call: WriteCall, message: v1::OpenWindowRequest) -> Result<v1::OpenWindowResponse> {
    required("window", &message.window)?;
    let office = call.resolve_office(&message.office);
    let command = Command::OpenWindow { window: message.window };
    let (desk, meta) = call.window_command(&office, command).await?;
    Ok(v1::OpenWindowResponse { meta, desk })
}

async fn close_window(call: WriteCall, message: v1::CloseWindowRequest) -> Result<v1::CloseWindowResponse> {
    required("window", &message.window)?;
    let office = call.resolve_office(&message.office);
    let window = message.window;
    let command = match message.returned_ticket {
        Some(ticket) => Command::Vacate { ticket: wire::ticket_from("returned_ticket", ticket)?, window },
        None => Command::CloseWindow { window },
    };
    let (desk, meta) = call.window_command(&office, command).await?;
    Ok(v1::CloseWindowResponse { meta, desk })
}

async fn start_break(call: WriteCall, message: v1::StartBreakRequest) -> Result<v1::StartBreakResponse> {
    required("window", &message.window)?;
    let office = call.resolve_office(&message.office);
    let minutes = convert::minutes_from("minutes", message.minutes)?;
    let command = Command::StartBreak { window: message.window, minutes };
    let (desk, meta) = call.window_command(&office, command).await?;
    Ok(v1::StartBreakResponse { meta, desk })
}

async fn list_desks(call: ReadCall, mut message: v1::ListDesksRequest) -> Result<v1::ListDesksResponse> {
    required("office", &message.office)?;
    message.office = call.resolve_office(&message.office);
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.check_office(&message.office)?;
    let meta = call.read_meta();
    let queue = call.queue_of(&message.office, Subset::Hall).await?;
    let queue = queue.as_ref().map(|read| &read.value);
    let world = call.query.world();
    let offset = world.directory.office(&message.office).map_or(0, |office| office.utc_offset_minutes);
    let asked = lookup::resolve_window(&world.directory, &message.office, &message.window);
    let date = local_date(call.query.applied().1, offset);
    let today = queue.and_then(Queue::day).map_or(date, |day| day.max(date));
    let reader = call.caller().kind;
    let desks = world
        .directory
        .windows(&message.office)
        .filter(|window| asked.is_empty() || window.number == asked)
        .map(|window| {
            let number = &window.number;
            let known = queue.and_then(|queue| queue.desk(number));
            let held = queue.and_then(|queue| queue.at_window(number));
            let held = held.filter(|ticket| ticket.ticket.day == today);
            let held = held.map(|ticket| convert::ticket_for(reader, &message.office, ticket));
            convert::desk(number, today, known, held)
        })
        .collect();
    Ok(v1::ListDesksResponse { meta, desks })
}

async fn close_day(call: WriteCall, mut message: v1::CloseDayRequest) -> Result<v1::CloseDayResponse> {
    message.office = call.resolve_office(&message.office);
    match call.queue_command(&message.office, Command::CloseDay).await? {
        (Reply::DayClosed { left }, meta) => {
            let today = BookingScope::Today(&message.office);
            let hindered_bookings = call.hindered_after(meta.as_ref(), today).await;
            Ok(v1::CloseDayResponse { meta, left, hindered_bookings })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn book_slot(call: WriteCall, message: v1::BookSlotRequest) -> Result<v1::BookSlotResponse> {
    let office = call.resolve_office(&message.office);
    call.expect_booking_here(&office)?;
    let command = Command::Book {
        purpose: convert::purpose_from(message.purpose)?,
        slot_ms: convert::moment_from("slot", message.slot)?,
        service: message.service,
        category: message.category,
        reference: message.reference,
    };
    let (booking, meta) = call.booking_command(&office, command).await?;
    Ok(v1::BookSlotResponse { meta, booking })
}

async fn cancel_booking(
    call: WriteCall,
    mut message: v1::CancelBookingRequest,
) -> Result<v1::CancelBookingResponse> {
    message.office = call.resolve_office(&message.office);
    let command = Command::CancelBooking { booking: convert::booking_from(message.booking)? };
    let (booking, meta) = call.booking_command(&message.office, command).await?;
    Ok(v1::CancelBookingResponse { meta, booking })
}

async fn check_in(call: WriteCall, mut message: v1::CheckInRequest) -> Result<v1::CheckInResponse> {
    message.office = call.resolve_office(&message.office);
    let command = Command::CheckIn { booking: convert::booking_from(message.booking)? };
    let (reply, meta) = call.queue_command(&message.office, command).await?;
    let (ticket, ahead) = reply.given().ok_or_else(unexpected_reply)?;
    let ticket = Some(convert::ticket(&message.office, &ticket));
    Ok(v1::CheckInResponse { meta, ticket, ahead })
}

async fn list_slots(call: ReadCall, mut message: v1::ListSlotsRequest) -> Result<v1::ListSlotsResponse> {
    required("office", &message.office)?;
    message.office = call.resolve_office(&message.office);
    let day = date("day", &message.day)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.check_device(&message.office)?;
    call.expect_booking_here(&message.office)?;
    if !message.service.is_empty() && call.query.world().catalogue.service(&message.service).is_none() {
        return Err(Failure::Refused(refuse(SERVICE_UNKNOWN).with("service", message.service)));
    }
    let meta = call.read_meta();
    let queue = call.queue_of(&message.office, Subset::Slots).await?;
    let queue = queue.map_or_else(|| Queue::empty(&message.office), |read| read.value);
    let slots = call.free_slots(&queue, (Purpose::Apply, &message.service), day);
    Ok(v1::ListSlotsResponse { meta, slots: slots.into_iter().filter_map(wire::timestamp).collect() })
}

async fn get_queue_statistics(
    call: ReadCall,
    mut message: v1::GetQueueStatisticsRequest,
) -> Result<v1::GetQueueStatisticsResponse> {
    required("office", &message.office)?;
    message.office = call.resolve_office(&message.office);
    let (from, to) = (date("from", &message.from)?, date("to", &message.to)?);
    let call = call.read_barrier(message.read.as_ref()).await?;
    call.check_office(&message.office)?;
    let meta = call.read_meta();
    let queue = call.queue_of(&message.office, Subset::Statistics(from, to)).await?;
    let queue = queue.map_or_else(|| Queue::empty(&message.office), |read| read.value);
    let statistics = queue.statistics(from, to).map_err(Failure::Refused)?;
    Ok(convert::statistics(meta, &statistics))
}

async fn watch_board(call: ReadCall, mut message: v1::WatchBoardRequest) -> Result<board::BoardStream> {
    required("office", &message.office)?;
    message.office = call.resolve_office(&message.office);
    let call = call.read_barrier(message.read.as_ref()).await?;
    if call.caller().kind == okno_infra::identity::Kind::Board {
        call.check_device(&message.office)?;
    } else {
        call.check_office(&message.office)?;
    }
    board::start(&call, &message)
}

async fn tell_outside_event(
    call: NodeWrite,
    message: v1::TellOutsideEventRequest,
) -> Result<v1::TellOutsideEventResponse> {
    let office = call.resolve_office(&message.office);
    let mut event = external::event_from(message.event)?;
    if call.earlier.outside_events_at_arrival {
        // A repeat keeps its first time, because the queue takes an id with another hour for a new event.
        call.read_barrier(None).await?;
        let today = call.office_day(&office);
        let queue = call.blocking_read(|| call.query.queue(&office, Subset::OutsideEvents(today)))?;
        let first_ms = queue.and_then(|queue| queue.value.counted_at(&event, today));
        event.at_ms = first_ms.unwrap_or_else(|| call.platform.now_ms());
    }
    let command = Command::Outside(event);
    match call.queue_command(&office, command).await? {
        (Reply::Outside(ticket), meta) => {
            let ticket = ticket.map(|ticket| convert::ticket(&office, &ticket));
            Ok(v1::TellOutsideEventResponse { meta, ticket })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn watch_queue(call: Call, mut message: v1::WatchQueueRequest) -> Result<stream::QueueStream> {
    required("office", &message.office)?;
    message.office = call.resolve_office(&message.office);
    // An export contains everything that was acknowledged before it began.
    call.read_barrier(None).await?;
    call.check_office(&message.office)?;
    stream::start(&call, &message)
}
