//! Decides the commands with which officers and kiosks issue tickets and move them between states.

use super::{
    CALLS_MAX, Command, Destination, Move, Purpose, Queue, REDIRECTS_MAX, Reply, Ticket, TicketRef,
    TicketState, VisitOutcome,
    bookings::BookingRef,
    builder::{Builder, QueueContext},
    consultations::NewConsultation,
    day, order, restored,
    types::{Closing, NOTE_MAX},
};
use crate::{
    entity::{Context, Decision, Refusal},
    level,
    mutants::{self, Fault},
    refusal::{
        CALLS_TOO_FEW, CATEGORY_UNKNOWN, FIELD_INVALID, KIOSK_REPEATS, OFFICE_CLOSED, QUEUE_EMPTY,
        SERVICE_UNKNOWN, TICKET_BOUND, TICKET_LIMIT, TICKET_STATE, TICKET_UNKNOWN, WINDOW_OTHER, refuse,
    },
    time::MINUTE_MS,
    validators::expect_line,
};
use jiff::civil::Date;
use std::sync::Arc;

/// The details of a visitor who is to get a ticket.
pub(super) struct Visitor<'a> {
    pub purpose: Purpose,
    pub service: &'a str,
    pub category: &'a str,
    /// An additional priority weight. The larger of this and the category's applies.
    pub weight: u8,
    /// The time from which the visitor's wait is counted. It is not before now.
    pub wait_from_ms: i64,
    /// The visitor's booking. A booked visitor is never turned away, whatever has changed since.
    pub booking: Option<BookingRef>,
}

impl Queue {
    pub(super) fn command(
        &self,
        command: &Command,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        match command {
            Command::TakeTicket { purpose, service, category } => {
                let visitor = Visitor {
                    purpose: *purpose,
                    service,
                    category,
                    weight: 0,
                    wait_from_ms: at.now_ms,
                    booking: None,
                };
                self.expect_no_repeat(&visitor, at)?;
                let mut draft = self.draft(at);
                let ticket = self.register(&visitor, &mut draft)?;
                Ok(self.given(ticket, draft))
            }
            Command::CallNext { window } => self.call_next(window, at),
            Command::Begin { ticket, window } => self.begin(ticket, window, at),
            Command::Finish { ticket, window, outcome } => self.finish(ticket, window, *outcome, at),
            Command::CallNumber { ticket, window } => self.call_number(ticket, window, at),
            Command::CallAgain { ticket, window } => self.call_again(ticket, window, at),
            Command::PutOff { ticket, window, minutes } => self.put_off(ticket, window, *minutes, at),
            Command::Redirect { ticket, window, to } => self.redirect(ticket, window, to, at),
            Command::Bind { ticket, window } => self.bind(ticket, window, at),
            Command::ReturnToQueue { ticket, window } => self.return_to_queue(ticket, window, at),
            Command::Reinstate(ticket) => self.reinstate(ticket, at),
            Command::Leave { ticket } => self.leave(ticket, at),
            Command::OpenWindow { window } => self.open_window(window, at),
            Command::CloseWindow { window } => self.close_window(window, at),
            Command::Vacate { ticket, window } => self.vacate(ticket, window, at),
            Command::StartBreak { window, minutes } => self.start_break(window, *minutes, at),
            Command::Unattended { window, term } => self.unattended(window, *term, at),
            Command::Attended { window, term } => self.attended(window, *term, at),
            Command::Book { purpose, service, category, slot_ms, reference } => {
                self.book(*purpose, service, category, *slot_ms, reference, at)
            }
            Command::ImportBooking(old) => self.import_booking(old, at),
            Command::TakeBackBooking(name) => self.take_back_booking(name, at.context),
            Command::Guest(command) => self.guest_command(command, at),
            Command::EraseVisitor(booking) => Ok(self.erase_visitor(booking)),
            Command::ReviewBookings => Ok(self.text_round(at)),
            Command::CancelBooking { booking } => self.cancel_booking(booking, at),
            Command::CheckIn { booking } => self.check_in(booking, at),
            Command::CloseDay => self.close_day(at),
            Command::Outside(event) => self.take_external(event, at),
            Command::SetNote { ticket, note } => self.set_note(ticket, note, at),
            Command::Consult { window, ticket, service, note, about } => {
                self.consult(&NewConsultation { window, ticket: ticket.as_ref(), service, note, about }, at)
            }
        }
    }

    /// Refuses a kiosk's request for the same kind of ticket that it has just been given.
    fn expect_no_repeat(&self, visitor: &Visitor<'_>, at: &QueueContext<'_>) -> Result<(), Refusal> {
        let pause_ms = i64::from(at.settings.kiosk_pause_seconds) * 1_000;
        if pause_ms == 0 || at.context.origin.principal.kind != "kiosk" {
            return Ok(());
        }
        let kiosk = caller(at.context);
        let of_kiosk = self.tickets.values().filter(|ticket| ticket.taken_by == kiosk);
        match of_kiosk.max_by_key(|ticket| ticket.sequence) {
            Some(last)
                if at.now_ms - last.taken_ms < pause_ms
                    && last.purpose == visitor.purpose
                    && last.service == visitor.service
                    && last.category == visitor.category =>
            {
                Err(refuse(KIOSK_REPEATS).with("ticket", last.ticket.number.clone()))
            }
            _ => Ok(()),
        }
    }

    /// Issues a ticket to a visitor.
    pub(super) fn register(
        &self,
        visitor: &Visitor<'_>,
        draft: &mut Builder<'_>,
    ) -> Result<Arc<Ticket>, Refusal> {
        let at = draft.at;
        let (group, weight) = if visitor.booking.is_some() {
            (
                self.prefix(visitor.purpose, visitor.service, at.day, at),
                self.weight(visitor.category, at).unwrap_or(0),
            )
        } else {
            let group = self.group(visitor.purpose, visitor.service, at.day, at)?;
            let weight = self.weight(visitor.category, at)?;
            self.open_now(at)?;
            self.expect_share_left(group, at)?;
            (group, weight)
        };
        let weight = weight.max(visitor.weight);
        let name = restored::name(group, self.next_number(group, at)?, at);
        let priority = weight > 0;
        let rank_ms = if priority && mutants::is_active(Fault::CallUnbounded) {
            i64::MIN
        } else {
            visitor.wait_from_ms - at.settings.head_start_ms(weight)
        };
        let sequence = restored::next_sequence(self.root.last_sequence, at.context);
        let ticket = Ticket {
            service: visitor.service.to_owned(),
            category: visitor.category.to_owned(),
            priority,
            wait_from_ms: visitor.wait_from_ms.max(at.now_ms),
            rank_ms,
            taken_by: caller(at.context),
            booking: visitor.booking.clone(),
            ..Ticket::new(name, visitor.purpose, sequence, at.now_ms)
        };
        let ticket = draft.moved(ticket, Move::Taken, "");
        self.ensure_timers(&ticket, draft);
        Ok(ticket)
    }

    /// Sets the timers that a new ticket needs.
    pub(super) fn ensure_timers(&self, ticket: &Ticket, draft: &mut Builder<'_>) {
        let at = draft.at;
        if self.is_bare() {
            draft.set_timer(day::SWEEP_TIMER, day::next_sweep_ms(at));
        }
        // The close timer is already set if a ticket of this day is open, and it reschedules itself. Legacy
        // tickets set none.
        let of_day = |open: &TicketRef| {
            let known = self.ticket(open).is_some_and(|ticket| !ticket.taken_by.is_empty());
            open.day == ticket.ticket.day && known
        };
        if !self.open.last().is_some_and(of_day) {
            let ends_ms = self.over_ms(ticket, at);
            // Open tickets of past days are closed first, without delay.
            let past = self.open.first().is_some_and(|open| open.day < at.day);
            let ends_ms = if past { at.now_ms } else { ends_ms };
            draft.set_timer(day::CLOSE_TIMER, ends_ms.max(at.now_ms + day::PAUSE_MS));
        }
    }

    /// Finishes the decision with the reply to a visitor who got a ticket.
    pub(super) fn given(&self, ticket: Arc<Ticket>, draft: Builder<'_>) -> Decision<Self> {
        let ahead = self.ahead(&ticket, draft.at);
        draft.done(Reply::Given { ticket, ahead })
    }

    /// Returns the prefix of the group that serves a visitor. Refuses a service that the office does not offer
    /// on the day of the visit.
    pub(super) fn group(
        &self,
        purpose: Purpose,
        service: &str,
        day: Date,
        at: &QueueContext<'_>,
    ) -> Result<char, Refusal> {
        if !service.is_empty() {
            if purpose == Purpose::Apply {
                at.context.catalogue.offered(service, (at.context.directory, &self.id), day)?;
            } else if at.context.catalogue.service(service).is_none() {
                return Err(refuse(SERVICE_UNKNOWN).with("service", service));
            }
        }
        Ok(self.prefix(purpose, service, day, at))
    }

    /// Returns the prefix of the group that serves a visitor, even if the service was removed after the visit
    /// was booked.
    pub(super) fn prefix(&self, purpose: Purpose, service: &str, day: Date, at: &QueueContext<'_>) -> char {
        let general = purpose.prefix();
        // A visitor who wants a status or a result goes to the windows for that purpose, regardless of the
        // service.
        if purpose != Purpose::Apply {
            return general;
        }
        let edition = at.context.catalogue.service_on(service, day);
        let catalogue = || edition?.group.chars().next();
        let own = at.settings.prefix(service).or_else(catalogue).unwrap_or(general);
        // Older catalogues may give a service a prefix that is reserved for a purpose, so that e.g. the
        // results window would call its visitors. Give them the prefix for applicants without a service
        // instead, if a window serves it. This depends on the feature level, because older leaders use the
        // service's own prefix.
        let moved = level::allows(at.context.level, level::CALENDARS) && Purpose::has_prefix(own);
        if moved && self.is_served(general, at) { general } else { own }
    }

    /// Returns true if some window of the office serves this group.
    pub(super) fn is_served(&self, group: char, at: &QueueContext<'_>) -> bool {
        at.context.directory.windows(&self.id).any(|window| order::serves(window, group))
    }

    /// Returns the weight of a priority category, or 0 if none is given.
    pub(super) fn weight(&self, category: &str, at: &QueueContext<'_>) -> Result<u8, Refusal> {
        if category.is_empty() {
            return Ok(0);
        }
        let weighed = at.settings.categories.iter().find(|known| known.code == category);
        if let Some(known) = weighed {
            return Ok(known.weight);
        }
        let office = at.context.directory.office(&self.id);
        let named = office.map_or(&[][..], |office| &office.priority_categories);
        if named.iter().any(|known| known == category) {
            return Ok(100);
        }
        let mut known: Vec<_> = at.settings.categories.iter().map(|known| known.code.as_str()).collect();
        known.extend(named.iter().map(String::as_str));
        known.sort_unstable();
        known.dedup();
        Err(refuse(CATEGORY_UNKNOWN).with("category", known.join(", ")))
    }

    pub(super) fn call_next(&self, window: &str, at: &QueueContext<'_>) -> Result<Decision<Self>, Refusal> {
        let mut draft = self.draft(at);
        let place = self.ready(window, &mut draft)?;
        let next = self.next_for(place, at.day);
        let next = next.ok_or_else(|| refuse(QUEUE_EMPTY).with("window", window))?;
        let ticket = self.call(next, window, &mut draft);
        Ok(draft.reply_ticket(ticket))
    }

    /// Calls a ticket to a window.
    pub(super) fn call(&self, ticket: &Ticket, window: &str, draft: &mut Builder<'_>) -> Arc<Ticket> {
        let now_ms = draft.at.now_ms;
        let mut ticket = ticket.clone();
        ticket.state = TicketState::Called { window: window.to_owned(), called_ms: now_ms };
        ticket.calls = 1;
        ticket.at_head = false;
        ticket.called_first_ms.get_or_insert(now_ms);
        ticket.officer = self.officer_at(window, draft.at);
        draft.moved(ticket, Move::Called, window)
    }

    fn call_number(
        &self,
        name: &TicketRef,
        window: &str,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut draft = self.draft(at);
        self.ready(window, &mut draft)?;
        let ticket = self.ticket_of_today(name, at)?;
        match &ticket.state {
            TicketState::Waiting | TicketState::PutOff { .. } => {}
            TicketState::Called { window: other, .. } | TicketState::InService { window: other, .. } => {
                return Err(refuse(WINDOW_OTHER).with("window", other));
            }
            other @ (TicketState::Finished { .. } | TicketState::Closed { .. }) => {
                return Err(wrong_state(other, "waiting, put-off"));
            }
        }
        if !ticket.bound.is_empty() && ticket.bound != window && self.works(&ticket.bound, at.day) {
            return Err(refuse(TICKET_BOUND).with("window", ticket.bound.clone()));
        }
        let ticket = self.call(ticket, window, &mut draft);
        Ok(draft.reply_ticket(ticket))
    }

    fn call_again(
        &self,
        name: &TicketRef,
        window: &str,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut ticket = self.called_at(name, window, at)?.clone();
        if ticket.calls >= CALLS_MAX {
            return Err(refuse(TICKET_LIMIT).with("calls", format!("at most {CALLS_MAX}")));
        }
        ticket.calls += 1;
        let mut draft = self.draft(at);
        let ticket = draft.moved(ticket, Move::CalledAgain, window);
        Ok(draft.reply_ticket(ticket))
    }

    pub(super) fn begin(
        &self,
        name: &TicketRef,
        window: &str,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut ticket = self.called_at(name, window, at)?.clone();
        let TicketState::Called { window: place, called_ms } = &ticket.state else {
            return Err(wrong_state(&ticket.state, "called"));
        };
        ticket.state =
            TicketState::InService { window: place.clone(), called_ms: *called_ms, begun_ms: at.now_ms };
        ticket.officer = self.officer_at(window, at);
        let mut draft = self.draft(at);
        let ticket = draft.moved(ticket, Move::Begun, window);
        Ok(draft.reply_ticket(ticket))
    }

    pub(super) fn finish(
        &self,
        name: &TicketRef,
        window: &str,
        outcome: VisitOutcome,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.known_window(window, at)?;
        let ticket = self.known_ticket(name)?;
        let (place, called_ms, begun_ms, what) = match (&ticket.state, outcome) {
            (TicketState::InService { window, called_ms, begun_ms }, VisitOutcome::Served) => {
                (window, *called_ms, Some(*begun_ms), Move::Finished)
            }
            (TicketState::Called { window, called_ms }, VisitOutcome::NoShow) => {
                (window, *called_ms, None, Move::DidNotCome)
            }
            (state, VisitOutcome::Served) => return Err(wrong_state(state, "in-service")),
            (state, VisitOutcome::NoShow) => return Err(wrong_state(state, "called")),
        };
        same_window(place, window)?;
        let calls = at.settings.calls_before_no_show;
        if outcome == VisitOutcome::NoShow && ticket.calls < calls {
            return Err(refuse(CALLS_TOO_FEW)
                .with("calls", ticket.calls.to_string())
                .with("needed", calls.to_string()));
        }
        let mut ended = ticket.clone();
        ended.state =
            TicketState::Finished { window: place.clone(), called_ms, begun_ms, finished_ms: at.now_ms };
        let mut draft = self.draft(at);
        let ticket = draft.moved(ended, what, window);
        Ok(draft.reply_ticket(ticket))
    }

    fn put_off(
        &self,
        name: &TicketRef,
        window: &str,
        minutes: u16,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut ticket = self.called_at(name, window, at)?.clone();
        let longest = at.settings.put_off_minutes_max;
        if !(1..=longest).contains(&minutes) {
            return Err(refuse(FIELD_INVALID).with("minutes", format!("1 to {longest}")));
        }
        let max = at.settings.put_offs_max;
        if ticket.put_offs >= max {
            return Err(refuse(TICKET_LIMIT).with("put_offs", format!("at most {max}")));
        }
        let until_ms = at.now_ms + i64::from(minutes) * MINUTE_MS;
        ticket.put_offs += 1;
        ticket.calls = 0;
        ticket.state = TicketState::PutOff { until_ms };
        let mut draft = self.draft(at);
        if !mutants::is_active(Fault::LoseDeferredTimer) {
            draft.due(until_ms);
        }
        let ticket = draft.moved(ticket, Move::PutOff, window);
        Ok(draft.reply_ticket(ticket))
    }

    /// Returns a ticket that this window has called or is serving, with the time of that service added to its earlier ones.
    pub(super) fn released_by(
        &self,
        name: &TicketRef,
        window: &str,
        at: &QueueContext<'_>,
    ) -> Result<Ticket, Refusal> {
        self.known_window(window, at)?;
        let mut ticket = self.ticket_of_today(name, at)?.clone();
        match &ticket.state {
            TicketState::Called { window: place, .. } => same_window(place, window)?,
            TicketState::InService { window: place, begun_ms, .. } => {
                same_window(place, window)?;
                ticket.served_before_ms += (at.now_ms - begun_ms).max(0);
            }
            other @ (TicketState::Waiting
            | TicketState::PutOff { .. }
            | TicketState::Finished { .. }
            | TicketState::Closed { .. }) => return Err(wrong_state(other, "called, in-service")),
        }
        Ok(ticket)
    }

    fn redirect(
        &self,
        name: &TicketRef,
        window: &str,
        to: &Destination,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut ticket = self.released_by(name, window, at)?;
        if ticket.redirects >= REDIRECTS_MAX {
            return Err(refuse(TICKET_LIMIT).with("redirects", format!("at most {REDIRECTS_MAX}")));
        }
        match to {
            Destination::Window(other) if other == window => {
                return Err(refuse(FIELD_INVALID).with("to.window", "another window"));
            }
            Destination::Window(other) => {
                self.not_closed(other, at)?;
                ticket.bound.clone_from(other);
            }
            Destination::Service(service) => {
                if service.is_empty() {
                    return Err(refuse(FIELD_INVALID).with("to.service", "not empty"));
                }
                ticket.group = self.group(Purpose::Apply, service, at.day, at)?;
                ticket.service.clone_from(service);
                ticket.bound.clear();
            }
        }
        ticket.redirects += 1;
        ticket.calls = 0;
        ticket.state = TicketState::Waiting;
        let mut draft = self.draft(at);
        let ticket = draft.moved(ticket, Move::Redirected, window);
        Ok(draft.reply_ticket(ticket))
    }

    fn bind(&self, name: &TicketRef, window: &str, at: &QueueContext<'_>) -> Result<Decision<Self>, Refusal> {
        let mut ticket = self.waiting_ticket(name, at)?.clone();
        if !window.is_empty() {
            self.not_closed(window, at)?;
        }
        let mut draft = self.draft(at);
        if ticket.bound == window {
            return Ok(draft.reply_ticket(Arc::new(ticket)));
        }
        window.clone_into(&mut ticket.bound);
        let ticket = draft.moved(ticket, Move::Bound, "");
        Ok(draft.reply_ticket(ticket))
    }

    fn set_note(
        &self,
        name: &TicketRef,
        note: &str,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let note = note.trim();
        expect_line("note", note, NOTE_MAX)?;
        let mut ticket = self.waiting_ticket(name, at)?.clone();
        let mut draft = self.draft(at);
        if ticket.note == note {
            return Ok(draft.reply_ticket(Arc::new(ticket)));
        }
        note.clone_into(&mut ticket.note);
        let ticket = draft.moved(ticket, Move::Noted, "");
        Ok(draft.reply_ticket(ticket))
    }

    fn return_to_queue(
        &self,
        name: &TicketRef,
        window: &str,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut ticket = self.called_at(name, window, at)?.clone();
        ticket.state = TicketState::Waiting;
        ticket.calls = 0;
        let mut draft = self.draft(at);
        let ticket = draft.moved(ticket, Move::Returned, window);
        Ok(draft.reply_ticket(ticket))
    }

    fn reinstate(&self, name: &TicketRef, at: &QueueContext<'_>) -> Result<Decision<Self>, Refusal> {
        let (ticket, mut draft) = (self.ticket_of_today(name, at)?, self.draft(at));
        // An outside system reports the return of its own visitors.
        if ticket.outside.is_some() || ticket.timeline.is_some() || !draft.take_back_no_show(ticket) {
            return Err(wrong_state(&ticket.state, "finished as a no-show by this queue"));
        }
        if at.now_ms >= self.over_ms(ticket, at) {
            return Err(refuse(OFFICE_CLOSED).with("day", at.day.to_string()));
        }
        let waiting = Ticket { state: TicketState::Waiting, calls: 0, ..ticket.clone() };
        let ticket = draft.moved(waiting, Move::Returned, "");
        self.ensure_timers(&ticket, &mut draft);
        Ok(draft.reply_ticket(ticket))
    }

    pub(super) fn leave(&self, name: &TicketRef, at: &QueueContext<'_>) -> Result<Decision<Self>, Refusal> {
        let ticket = self.known_ticket(name)?;
        let window = match &ticket.state {
            TicketState::Waiting | TicketState::PutOff { .. } => "",
            TicketState::Called { window, .. } => window,
            other @ (TicketState::InService { .. }
            | TicketState::Finished { .. }
            | TicketState::Closed { .. }) => {
                return Err(wrong_state(other, "waiting, put-off, called"));
            }
        };
        let mut left = ticket.clone();
        left.state = TicketState::Closed { closed_ms: at.now_ms, why: Closing::Left };
        let mut draft = self.draft(at);
        let ticket = draft.moved(left, Move::Left, window);
        Ok(draft.reply_ticket(ticket))
    }

    pub(super) fn known_ticket(&self, ticket: &TicketRef) -> Result<&Ticket, Refusal> {
        let unknown = || refuse(TICKET_UNKNOWN).with("ticket", format!("{} {}", ticket.day, ticket.number));
        self.ticket(ticket).ok_or_else(unknown)
    }

    /// Returns a ticket of the current day. Tickets of past days can no longer be called.
    fn ticket_of_today(&self, name: &TicketRef, at: &QueueContext<'_>) -> Result<&Ticket, Refusal> {
        let ticket = self.known_ticket(name)?;
        if ticket.ticket.day == at.day {
            Ok(ticket)
        } else {
            Err(wrong_state(&ticket.state, &format!("a ticket of {}", at.day)))
        }
    }

    /// Returns a ticket that is waiting or deferred.
    fn waiting_ticket(&self, name: &TicketRef, at: &QueueContext<'_>) -> Result<&Ticket, Refusal> {
        let ticket = self.ticket_of_today(name, at)?;
        match &ticket.state {
            TicketState::Waiting | TicketState::PutOff { .. } => Ok(ticket),
            other @ (TicketState::Called { .. }
            | TicketState::InService { .. }
            | TicketState::Finished { .. }
            | TicketState::Closed { .. }) => Err(wrong_state(other, "waiting, put-off")),
        }
    }

    /// Returns a ticket that this window has called but not begun to serve.
    fn called_at(&self, name: &TicketRef, window: &str, at: &QueueContext<'_>) -> Result<&Ticket, Refusal> {
        self.known_window(window, at)?;
        let ticket = self.ticket_of_today(name, at)?;
        match &ticket.state {
            TicketState::Called { window: place, .. } => same_window(place, window).map(|()| ticket),
            other @ (TicketState::Waiting
            | TicketState::InService { .. }
            | TicketState::Finished { .. }
            | TicketState::PutOff { .. }
            | TicketState::Closed { .. }) => Err(wrong_state(other, "called")),
        }
    }
}

/// Returns the caller as `kind/id`.
pub(super) fn caller(context: &Context<'_>) -> String {
    let principal = &context.origin.principal;
    format!("{}/{}", principal.kind, principal.id)
}

fn same_window(place: &str, window: &str) -> Result<(), Refusal> {
    if place == window { Ok(()) } else { Err(refuse(WINDOW_OTHER).with("window", place)) }
}

pub(super) fn wrong_state(state: &TicketState, expected: &str) -> Refusal {
    refuse(TICKET_STATE).with("state", state.name()).with("expected", expected)
}
