//! `okno.v1.QueueService`. Its streams are in `board` and `queue_stream`.

use super::{
    backend::{Backend, WriteRequest, wrong_reply},
    board,
    bookings::Among,
    places, queue_stream,
};
use crate::{
    convert::{self, date, required},
    failure::Failure,
    front::CallContext,
};
use okno_domain::{
    directory::Role,
    entity::{Entity, EntityRef, Kind, RefusalClass},
    queue::{Command, Queue, Reply, Share, Ticket},
    time::local_date,
};
use okno_proto::v1::{self, queue_service_server::QueueService};
use std::sync::Arc;
use tonic::{Request, Response, Status};

pub struct Queues(pub Arc<Backend>);

const PAGE: (u32, u32) = (100, 500);

impl Backend {
    /// A command to the queue of an office, which is named as the directory does.
    async fn queue_command(
        &self,
        context: &CallContext,
        request: WriteRequest,
        office: &str,
        command: Command,
    ) -> Result<(Reply, Option<v1::WriteMeta>), Failure> {
        required("office", office)?;
        let command = places::with_window_typed(&self.query.world().directory, office, command);
        let target = EntityRef { kind: Kind::Queue, id: office.to_owned() };
        self.command_to::<Queue>(context, request, target, command).await
    }

    async fn ticket_command(
        &self,
        context: &CallContext,
        request: WriteRequest,
        office: &str,
        command: Command,
    ) -> Result<(Option<v1::Ticket>, Option<v1::WriteMeta>), Failure> {
        let (reply, meta) = self.queue_command(context, request, office, command).await?;
        let ticket = reply.ticket().ok_or_else(wrong_reply)?;
        Ok((Some(convert::queue::ticket_for(context.caller().kind, office, &ticket)), meta))
    }

    pub(super) async fn booking_command(
        &self,
        context: &CallContext,
        request: WriteRequest,
        office: &str,
        command: Command,
    ) -> Result<(Option<v1::Booking>, Option<v1::WriteMeta>), Failure> {
        match self.queue_command(context, request, office, command).await? {
            (Reply::Booking(booking), meta) => {
                Ok((Some(convert::queue::booking(office, &booking, None)), meta))
            }
            _ => Err(wrong_reply()),
        }
    }

    /// Operators may read the figures of their own offices; the table of methods has checked everybody else. Ask it at
    /// the read point, so that an office assigned a moment ago counts.
    pub(super) fn check_office(&self, context: &CallContext, office: &str) -> Result<(), Failure> {
        if context.caller().kind != crate::identity::Kind::Operator {
            return Ok(());
        }
        let world = self.query.world();
        let person = world.directory.person(&context.caller().id);
        let may = person.is_some_and(|person| {
            matches!(person.role, Role::Administrator | Role::Auditor)
                || person.offices.iter().any(|own| own == office)
        });
        if may {
            return Ok(());
        }
        if world.directory.office(office).is_none() {
            return Err(places::office_unknown(&world.directory, office));
        }
        self.record_denial(context, "OFFICE_FOREIGN");
        Err(Failure::refused(
            RefusalClass::PermissionDenied,
            "OFFICE_FOREIGN",
            "Очередь другого офиса",
            "the queue is another office's",
        ))
    }
}

/// A method that moves a ticket: its command from the message, its response from the ticket.
macro_rules! moves {
    ($self:ident, $request:ident, $Request:ident => $Response:ident, $command:expr) => {{
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::$Request| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let office = backend.office_typed(&message.office);
            let command: fn(v1::$Request) -> Result<Command, Failure> = $command;
            let (ticket, meta) =
                backend.ticket_command(&context, request, &office, command(message)?).await?;
            Ok(v1::$Response { meta, ticket })
        };
        $self.0.handle($request, handler).await
    }};
}

/// A method that changes a window.
macro_rules! changes_window {
    ($self:ident, $request:ident, $Request:ident => $Response:ident, $command:expr) => {{
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::$Request| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            required("window", &message.window)?;
            let office = backend.office_typed(&message.office);
            let command: fn(v1::$Request) -> Result<Command, Failure> = $command;
            match backend.queue_command(&context, request, &office, command(message)?).await? {
                (Reply::Window(window), meta) => {
                    let shown = convert::queue::desk(&window.window, window.day, Some(&window), None);
                    Ok(v1::$Response { meta, desk: Some(shown) })
                }
                _ => Err(wrong_reply()),
            }
        };
        $self.0.handle($request, handler).await
    }};
}

/// A ticket that is named.
fn named(ticket: Option<v1::TicketRef>) -> Result<okno_domain::queue::TicketRef, Failure> {
    convert::cases::ticket_from("ticket", ticket.unwrap_or_default())
}

#[tonic::async_trait]
impl QueueService for Queues {
    async fn take_ticket(
        &self,
        request: Request<v1::TakeTicketRequest>,
    ) -> Result<Response<v1::TakeTicketResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::TakeTicketRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            message.office = backend.office_typed(&message.office);
            let command = Command::TakeTicket {
                purpose: convert::queue::purpose_from(message.purpose)?,
                service: message.service,
                category: message.category,
            };
            let (reply, meta) = backend.queue_command(&context, request, &message.office, command).await?;
            let (ticket, ahead) = reply.given().ok_or_else(wrong_reply)?;
            let ticket = Some(convert::queue::ticket(&message.office, &ticket));
            Ok(v1::TakeTicketResponse { meta, ticket, ahead })
        };
        self.0.handle(request, handler).await
    }

    async fn call_next(
        &self,
        request: Request<v1::CallNextRequest>,
    ) -> Result<Response<v1::CallNextResponse>, Status> {
        moves!(self, request, CallNextRequest => CallNextResponse, |message| {
            required("window", &message.window)?;
            Ok(Command::CallNext { window: message.window })
        })
    }

    async fn begin_service(
        &self,
        request: Request<v1::BeginServiceRequest>,
    ) -> Result<Response<v1::BeginServiceResponse>, Status> {
        moves!(self, request, BeginServiceRequest => BeginServiceResponse, |message| {
            Ok(Command::Begin { ticket: named(message.ticket)?, window: message.window })
        })
    }

    async fn finish_service(
        &self,
        request: Request<v1::FinishServiceRequest>,
    ) -> Result<Response<v1::FinishServiceResponse>, Status> {
        moves!(self, request, FinishServiceRequest => FinishServiceResponse, |message| {
            let outcome = convert::queue::outcome_from(message.outcome)?;
            Ok(Command::Finish { ticket: named(message.ticket)?, window: message.window, outcome })
        })
    }

    async fn list_tickets(
        &self,
        request: Request<v1::ListTicketsRequest>,
    ) -> Result<Response<v1::ListTicketsResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::ListTicketsRequest| async move {
            required("office", &message.office)?;
            message.office = backend.office_typed(&message.office);
            let mut states = message.states.clone();
            states.sort_unstable();
            states.dedup();
            if states.iter().any(|state| *state == 0 || v1::TicketState::try_from(*state).is_err()) {
                return Err(Failure::field(
                    "states",
                    "неизвестное состояние",
                    "expected states of TicketState",
                ));
            }
            let filter = format!("{}\0{states:?}", message.office);
            let page =
                backend.page(&context, message.page_size, PAGE, filter.as_bytes(), &message.page_token)?;
            backend.read_point(&context, message.read.as_ref()).await?;
            let meta = backend.read_meta();
            let queue = backend.queue_of(&context, &message.office, Share::Tickets).await?;
            let queue = queue.as_ref().map(|read| &read.value);
            let wanted = |ticket: &&Ticket| {
                states.is_empty() || states.contains(&i32::from(convert::queue::state(&ticket.state)))
            };
            let tickets = queue.into_iter().flat_map(Queue::tickets).filter(wanted);
            let (found, next_page_token) =
                backend.page_by_text(&context, &page, filter.as_bytes(), tickets, |ticket| {
                    &ticket.ticket.number
                });
            let reader = context.caller().kind;
            let shown = |ticket| convert::queue::ticket_for(reader, &message.office, ticket);
            let tickets = found.into_iter().map(shown).collect();
            Ok(v1::ListTicketsResponse { meta, tickets, next_page_token })
        };
        self.0.handle(request, handler).await
    }

    async fn call_number(
        &self,
        request: Request<v1::CallNumberRequest>,
    ) -> Result<Response<v1::CallNumberResponse>, Status> {
        moves!(self, request, CallNumberRequest => CallNumberResponse, |message| {
            required("window", &message.window)?;
            Ok(Command::CallNumber { ticket: named(message.ticket)?, window: message.window })
        })
    }

    async fn call_again(
        &self,
        request: Request<v1::CallAgainRequest>,
    ) -> Result<Response<v1::CallAgainResponse>, Status> {
        moves!(self, request, CallAgainRequest => CallAgainResponse, |message| {
            Ok(Command::CallAgain { ticket: named(message.ticket)?, window: message.window })
        })
    }

    async fn put_off_ticket(
        &self,
        request: Request<v1::PutOffTicketRequest>,
    ) -> Result<Response<v1::PutOffTicketResponse>, Status> {
        moves!(self, request, PutOffTicketRequest => PutOffTicketResponse, |message| {
            let minutes = convert::queue::minutes_from("minutes", message.minutes)?;
            Ok(Command::PutOff { ticket: named(message.ticket)?, window: message.window, minutes })
        })
    }

    async fn redirect_ticket(
        &self,
        request: Request<v1::RedirectTicketRequest>,
    ) -> Result<Response<v1::RedirectTicketResponse>, Status> {
        moves!(self, request, RedirectTicketRequest => RedirectTicketResponse, |message| {
            let to = convert::queue::destination_from(message.to)?;
            Ok(Command::Redirect { ticket: named(message.ticket)?, window: message.window, to })
        })
    }

    async fn bind_ticket(
        &self,
        request: Request<v1::BindTicketRequest>,
    ) -> Result<Response<v1::BindTicketResponse>, Status> {
        moves!(self, request, BindTicketRequest => BindTicketResponse, |message| {
            Ok(Command::Bind { ticket: named(message.ticket)?, window: message.window })
        })
    }

    async fn return_ticket(
        &self,
        request: Request<v1::ReturnTicketRequest>,
    ) -> Result<Response<v1::ReturnTicketResponse>, Status> {
        moves!(self, request, ReturnTicketRequest => ReturnTicketResponse, |message| {
            Ok(Command::ReturnToQueue { ticket: named(message.ticket)?, window: message.window })
        })
    }

    async fn leave_queue(
        &self,
        request: Request<v1::LeaveQueueRequest>,
    ) -> Result<Response<v1::LeaveQueueResponse>, Status> {
        moves!(self, request, LeaveQueueRequest => LeaveQueueResponse, |message| {
            Ok(Command::Leave { ticket: named(message.ticket)? })
        })
    }

    async fn set_ticket_note(
        &self,
        request: Request<v1::SetTicketNoteRequest>,
    ) -> Result<Response<v1::SetTicketNoteResponse>, Status> {
        moves!(self, request, SetTicketNoteRequest => SetTicketNoteResponse, |message| {
            Ok(Command::SetNote { ticket: named(message.ticket)?, note: message.note })
        })
    }

    async fn record_consultation(
        &self,
        request: Request<v1::RecordConsultationRequest>,
    ) -> Result<Response<v1::RecordConsultationResponse>, Status> {
        let handler = |backend: Arc<Backend>,
                       context: CallContext,
                       mut message: v1::RecordConsultationRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            message.office = backend.office_typed(&message.office);
            let command = Command::Consult {
                window: message.window,
                ticket: message.ticket.map(|ticket| named(Some(ticket))).transpose()?,
                service: message.service,
                note: message.note,
            };
            match backend.queue_command(&context, request, &message.office, command).await? {
                (Reply::Consultation(consultation), meta) => {
                    let consultation = Some(convert::queue::consultation(&consultation));
                    Ok(v1::RecordConsultationResponse { meta, consultation })
                }
                _ => Err(wrong_reply()),
            }
        };
        self.0.handle(request, handler).await
    }

    async fn list_consultations(
        &self,
        request: Request<v1::ListConsultationsRequest>,
    ) -> Result<Response<v1::ListConsultationsResponse>, Status> {
        let handler = |backend: Arc<Backend>,
                       context: CallContext,
                       mut message: v1::ListConsultationsRequest| async move {
            required("office", &message.office)?;
            message.office = backend.office_typed(&message.office);
            let day = date("day", &message.day)?;
            let filter = format!("{}\0{day}", message.office);
            let page =
                backend.page(&context, message.page_size, PAGE, filter.as_bytes(), &message.page_token)?;
            backend.read_point(&context, message.read.as_ref()).await?;
            backend.check_office(&context, &message.office)?;
            backend.record_read(&context, &format!("consultations of {} on {day}", message.office))?;
            let meta = backend.read_meta();
            let queue = backend.queue_of(&context, &message.office, Share::Consultations(day)).await?;
            let consultations = queue.as_ref().into_iter().flat_map(|read| read.value.consultations(day));
            let named = consultations.map(|consultation| (consultation.part_name(), consultation));
            let (found, next_page_token) =
                backend.page_by_text(&context, &page, filter.as_bytes(), named, |(name, _)| name);
            let consultations = found.iter().map(|(_, one)| convert::queue::consultation(one)).collect();
            Ok(v1::ListConsultationsResponse { meta, consultations, next_page_token })
        };
        self.0.handle(request, handler).await
    }

    async fn open_window(
        &self,
        request: Request<v1::OpenWindowRequest>,
    ) -> Result<Response<v1::OpenWindowResponse>, Status> {
        changes_window!(self, request, OpenWindowRequest => OpenWindowResponse, |message| {
            Ok(Command::OpenWindow { window: message.window })
        })
    }

    async fn close_window(
        &self,
        request: Request<v1::CloseWindowRequest>,
    ) -> Result<Response<v1::CloseWindowResponse>, Status> {
        changes_window!(self, request, CloseWindowRequest => CloseWindowResponse, |message| {
            Ok(Command::CloseWindow { window: message.window })
        })
    }

    async fn start_break(
        &self,
        request: Request<v1::StartBreakRequest>,
    ) -> Result<Response<v1::StartBreakResponse>, Status> {
        changes_window!(self, request, StartBreakRequest => StartBreakResponse, |message| {
            let minutes = convert::queue::minutes_from("minutes", message.minutes)?;
            Ok(Command::StartBreak { window: message.window, minutes })
        })
    }

    async fn list_desks(
        &self,
        request: Request<v1::ListDesksRequest>,
    ) -> Result<Response<v1::ListDesksResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::ListDesksRequest| async move {
            required("office", &message.office)?;
            message.office = backend.office_typed(&message.office);
            backend.read_point(&context, message.read.as_ref()).await?;
            let meta = backend.read_meta();
            let queue = backend.queue_of(&context, &message.office, Share::Hall).await?;
            let queue = queue.as_ref().map(|read| &read.value);
            let world = backend.query.world();
            let offset =
                world.directory.office(&message.office).map_or(0, |office| office.utc_offset_minutes);
            let asked = places::window_typed(&world.directory, &message.office, &message.window);
            let date = local_date(backend.query.applied().1, offset);
            let today = queue.and_then(Queue::day).map_or(date, |day| day.max(date));
            let reader = context.caller().kind;
            let desks = world
                .directory
                .windows(&message.office)
                .filter(|window| asked.is_empty() || window.number == asked)
                .map(|window| {
                    let number = &window.number;
                    let known = queue.and_then(|queue| queue.desk(number));
                    let held = queue.and_then(|queue| queue.at_window(number));
                    let held = held.filter(|ticket| ticket.ticket.day == today);
                    let held = held.map(|ticket| convert::queue::ticket_for(reader, &message.office, ticket));
                    convert::queue::desk(number, today, known, held)
                })
                .collect();
            Ok(v1::ListDesksResponse { meta, desks })
        };
        self.0.handle(request, handler).await
    }

    async fn close_day(
        &self,
        request: Request<v1::CloseDayRequest>,
    ) -> Result<Response<v1::CloseDayResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::CloseDayRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            message.office = backend.office_typed(&message.office);
            match backend.queue_command(&context, request, &message.office, Command::CloseDay).await? {
                (Reply::DayClosed { left }, meta) => {
                    let today = Among::Today(&message.office);
                    let hindered_bookings = backend.hindered_after(&context, meta.as_ref(), today).await;
                    Ok(v1::CloseDayResponse { meta, left, hindered_bookings })
                }
                _ => Err(wrong_reply()),
            }
        };
        self.0.handle(request, handler).await
    }

    async fn book_slot(
        &self,
        request: Request<v1::BookSlotRequest>,
    ) -> Result<Response<v1::BookSlotResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::BookSlotRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let office = backend.office_typed(&message.office);
            let command = Command::Book {
                purpose: convert::queue::purpose_from(message.purpose)?,
                slot_ms: convert::queue::moment_from("slot", message.slot)?,
                service: message.service,
                category: message.category,
                reference: message.reference,
            };
            let (booking, meta) = backend.booking_command(&context, request, &office, command).await?;
            Ok(v1::BookSlotResponse { meta, booking })
        };
        self.0.handle(request, handler).await
    }

    async fn cancel_booking(
        &self,
        request: Request<v1::CancelBookingRequest>,
    ) -> Result<Response<v1::CancelBookingResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::CancelBookingRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            message.office = backend.office_typed(&message.office);
            let command = Command::CancelBooking { booking: convert::queue::booking_from(message.booking)? };
            let (booking, meta) =
                backend.booking_command(&context, request, &message.office, command).await?;
            Ok(v1::CancelBookingResponse { meta, booking })
        };
        self.0.handle(request, handler).await
    }

    async fn check_in(
        &self,
        request: Request<v1::CheckInRequest>,
    ) -> Result<Response<v1::CheckInResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::CheckInRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            message.office = backend.office_typed(&message.office);
            let command = Command::CheckIn { booking: convert::queue::booking_from(message.booking)? };
            let (reply, meta) = backend.queue_command(&context, request, &message.office, command).await?;
            let (ticket, ahead) = reply.given().ok_or_else(wrong_reply)?;
            let ticket = Some(convert::queue::ticket(&message.office, &ticket));
            Ok(v1::CheckInResponse { meta, ticket, ahead })
        };
        self.0.handle(request, handler).await
    }

    async fn list_bookings(
        &self,
        request: Request<v1::ListBookingsRequest>,
    ) -> Result<Response<v1::ListBookingsResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::ListBookingsRequest| async move {
            backend.list_bookings(&context, message).await
        };
        self.0.handle(request, handler).await
    }

    async fn list_slots(
        &self,
        request: Request<v1::ListSlotsRequest>,
    ) -> Result<Response<v1::ListSlotsResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::ListSlotsRequest| async move {
            required("office", &message.office)?;
            message.office = backend.office_typed(&message.office);
            let day = date("day", &message.day)?;
            backend.read_point(&context, message.read.as_ref()).await?;
            let meta = backend.read_meta();
            let queue = backend.queue_of(&context, &message.office, Share::Slots).await?;
            let queue = queue.map_or_else(|| Queue::empty(&message.office), |read| read.value);
            let slots = backend.free_slots(&queue, &message.service, day);
            Ok(v1::ListSlotsResponse {
                meta,
                slots: slots.into_iter().filter_map(convert::timestamp).collect(),
            })
        };
        self.0.handle(request, handler).await
    }

    async fn get_queue_statistics(
        &self,
        request: Request<v1::GetQueueStatisticsRequest>,
    ) -> Result<Response<v1::GetQueueStatisticsResponse>, Status> {
        let handler = |backend: Arc<Backend>,
                       context: CallContext,
                       mut message: v1::GetQueueStatisticsRequest| async move {
            required("office", &message.office)?;
            message.office = backend.office_typed(&message.office);
            let (from, to) = (date("from", &message.from)?, date("to", &message.to)?);
            backend.read_point(&context, message.read.as_ref()).await?;
            backend.check_office(&context, &message.office)?;
            let meta = backend.read_meta();
            let queue = backend.queue_of(&context, &message.office, Share::Statistics(from, to)).await?;
            let queue = queue.map_or_else(|| Queue::empty(&message.office), |read| read.value);
            let statistics = queue.statistics(from, to).map_err(Failure::Refused)?;
            Ok(convert::queue::statistics(meta, &statistics))
        };
        self.0.handle(request, handler).await
    }

    type WatchBoardStream = board::BoardStream;

    async fn watch_board(
        &self,
        request: Request<v1::WatchBoardRequest>,
    ) -> Result<Response<Self::WatchBoardStream>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::WatchBoardRequest| async move {
            required("office", &message.office)?;
            message.office = backend.office_typed(&message.office);
            backend.read_point(&context, message.read.as_ref()).await?;
            board::start(&backend, &context, &message)
        };
        self.0.handle(request, handler).await
    }

    async fn tell_outside_event(
        &self,
        request: Request<v1::TellOutsideEventRequest>,
    ) -> Result<Response<v1::TellOutsideEventResponse>, Status> {
        let handler = |backend: Arc<Backend>,
                       context: CallContext,
                       mut message: v1::TellOutsideEventRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let office = backend.office_typed(&message.office);
            let command = Command::Outside(convert::outside::event_from(message.event)?);
            match backend.queue_command(&context, request, &office, command).await? {
                (Reply::Outside(ticket), meta) => {
                    let ticket = ticket.map(|ticket| convert::queue::ticket(&office, &ticket));
                    Ok(v1::TellOutsideEventResponse { meta, ticket })
                }
                _ => Err(wrong_reply()),
            }
        };
        self.0.handle(request, handler).await
    }

    type WatchQueueStream = queue_stream::QueueStream;

    async fn watch_queue(
        &self,
        request: Request<v1::WatchQueueRequest>,
    ) -> Result<Response<Self::WatchQueueStream>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::WatchQueueRequest| async move {
            required("office", &message.office)?;
            message.office = backend.office_typed(&message.office);
            // An export contains everything that was acknowledged before it began.
            backend.read_point(&context, None).await?;
            backend.check_office(&context, &message.office)?;
            queue_stream::start(&backend, &context, &message)
        };
        self.0.handle(request, handler).await
    }
}
