//! Replays an entry of an office's offline journal on its queue (ADR 0021). The office was the hall's only
//! owner, so its tickets, windows and bookings are adopted as they are. The cluster may still be slightly
//! ahead of the office's replica: through commands whose replies were lost, timers that fired before it knew
//! the office was offline, and the portal's bookings.
//!
//! Invariants, in addition to the queue's own:
//!
//! - Ticket and board sequences, revisions and consultation numbers are assigned by the cluster and only
//!   grow.
//! - A visit is counted once, even if its ticket ended in the cluster but continued in the office.
//! - An action performed on both sides is recorded once.
//! - The office's sweeps, timers and case numbers are not adopted, because the queue has its own.

use super::{
    BOOKINGS_MAX, Booking, BookingState, CASES_PER_TICKET_MAX, CONSULTATIONS_PER_DAY_MAX, Closing,
    Consultation, Desk, Event, Move, Moved, Queue, TICKETS_PER_LETTER_MAX, Ticket, TicketRef, TicketState,
    WORK_MAX, builder::Draft, restored,
};
use crate::{
    entity::{Context, Entity, EventMeta, Refusal},
    office_sync::{
        Deed, Doubt, Retelling, Told, Why,
        replay::{expect, is_moment, is_name, own_office, unsound},
    },
    refusal::{BOOKINGS_LIMIT, CONSULTATIONS_LIMIT, refuse},
    time::{MINUTE_MS, local_date},
};
use jiff::civil::Date;
use std::{borrow::Cow, sync::Arc};

/// How far an office's clock may be ahead of the cluster's when a day begins.
const AHEAD_MS: i64 = 5 * MINUTE_MS;
/// The time within which a visitor presses again after a kiosk gave no answer.
const AGAIN_MS: u64 = MINUTE_MS.unsigned_abs();
/// The maximum number of window records that synced entries may create.
const DESKS_MAX: usize = 1_000;
/// The number of bookings allowed beyond [`BOOKINGS_MAX`], since each side may have used the last places.
const BOOKINGS_OVER: usize = BOOKINGS_MAX / 4;

/// The state for replaying one event.
struct Taking<'a> {
    draft: Draft<'a>,
    repeated: bool,
    /// The office's date according to the cluster's clock.
    today: Date,
    doubt: Option<Doubt>,
}

impl Queue {
    pub(super) fn take_told(
        &self,
        told: &Told<'_>,
        context: &Context<'_>,
    ) -> Result<Retelling<Self>, Refusal> {
        let Deed::Queue(done) = &told.entry.deed else { return Err(unsound("deed")) };
        own_office(&self.id, told.office)?;
        let at = self.at_office(context.directory.office(&self.id), context);
        let today = local_date(told.now_ms + AHEAD_MS, at.offset_minutes).max(at.day);
        let meta = EventMeta { time_ms: context.now_ms, origin: context.origin.clone() };
        let mut retelling = Retelling::<Self>::nothing(done.reply.as_ref());
        // Most entries have one event and a queue is large, so copy it only if further events follow.
        let (mut queue, mut folded) = (Cow::Borrowed(self), 0);
        for event in &done.events {
            for taken in &retelling.decision.events[folded..] {
                queue.to_mut().evolve(taken, &meta);
            }
            folded = retelling.decision.events.len();
            let mut taking = Taking { draft: queue.draft(&at), repeated: told.repeated, today, doubt: None };
            taking.take(event)?;
            retelling.decision.events.append(&mut taking.draft.events);
            retelling = retelling.doubted(taking.doubt);
        }
        if !self.is_alone() && !retelling.decision.events.is_empty() {
            // No message from the office sync entity will follow to set the timers, so set them now.
            for taken in &retelling.decision.events[folded..] {
                queue.to_mut().evolve(taken, &meta);
            }
            let mut draft = queue.draft(&at);
            queue.set_timers(&mut draft);
            retelling.decision.timers = draft.timers;
        }
        Ok(retelling)
    }
}

impl Taking<'_> {
    fn take(&mut self, event: &Event) -> Result<(), Refusal> {
        let queue = self.draft.queue;
        let new = match event {
            Event::Moved(moved) => return self.take_move(moved),
            Event::WindowChanged(desk) => return self.take_desk(desk),
            Event::BookingChanged(booking) => return self.take_booking(booking),
            Event::Consulted { consultation, .. } => return self.take_consultation(consultation),
            Event::CaseGiven(work) => {
                expect(is_name(&work.case) && is_name(&work.officer), "case")?;
                queue.officer_of(&work.case).map_or(queue.work.len() < WORK_MAX, |own| own != work.officer)
            }
            Event::CaseLeft { case } => queue.work.contains_key(case),
            Event::DayClosed(end) => {
                expect(self.is_day(end.day) && is_moment(end.closed_ms), "day")?;
                !queue.ends.contains_key(&end.day)
            }
            Event::Swept { .. }
            | Event::Cleared { .. }
            | Event::StatisticsFolded { .. }
            | Event::Woke
            | Event::NumbersChanged(_) => false,
            Event::TicketTaken(_)
            | Event::TicketCalled(_)
            | Event::ServiceBegun(_)
            | Event::TicketFinished(_)
            | Event::CaseLinked(_)
            | Event::OutsideTaken(_)
            | Event::HallLost(_)
            | Event::Alone(_) => return Err(unsound("events")),
        };
        self.draft.events.extend(new.then(|| event.clone()));
        Ok(())
    }

    /// Returns true if the day is valid and has begun. A queue's day never goes back, so a future day would
    /// block it.
    fn is_day(&self, day: Date) -> bool {
        day.year() >= 1970 && day <= self.today
    }

    fn take_move(&mut self, moved: &Moved) -> Result<(), Refusal> {
        expect(is_sound(&moved.ticket) && is_name(&moved.window), "ticket")?;
        let (queue, told) = (self.draft.queue, &*moved.ticket);
        if moved.what == Move::Taken {
            expect(self.is_day(told.ticket.day) && told.state == TicketState::Waiting, "ticket")?;
            self.take_ticket(told);
            return Ok(());
        }
        let mut ticket = told.clone();
        match queue.ticket(&told.ticket) {
            Some(own) => {
                let more = own.cases.iter().filter(|case| !told.cases.contains(case));
                ticket.cases.extend(more.cloned());
                ticket.cases.truncate(CASES_PER_TICKET_MAX);
                if is_as(own, &ticket) {
                    return Ok(());
                }
                ticket.sequence = own.sequence;
                ticket.revision = own.revision;
                ticket.counted_before =
                    own.counted_before || (own.state.is_final() && moved.what != Move::CaseLinked);
                // The cluster's board shows the ticket at a window that the office never sent it away from.
                if let Some(window) = own
                    .state
                    .occupies()
                    .filter(|window| *window != moved.window && ticket.state.occupies() != Some(window))
                {
                    ticket.revision = self.send_back(own, window);
                }
            }
            // Either the ticket's day is over and it was closed, counted and swept, or its issue was refused
            // and a task reports that.
            None if told.ticket.day != self.today => return Ok(()),
            // A restore has lost the ticket's issue.
            None => {
                let taken = self.give(Ticket { state: TicketState::Waiting, ..told.clone() }, 0);
                (ticket.sequence, ticket.revision, ticket.counted_before) =
                    (taken.sequence, taken.revision, false);
            }
        }
        if let Some(window) = told.state.occupies() {
            if let Some(other) =
                queue.held_by(window, told.ticket.day).filter(|held| held.ticket != told.ticket)
            {
                self.send_back(other, window);
            }
            // The call shows that the window is attended.
            if let Some(desk) = queue.desk(window).filter(|desk| desk.unattended.is_some())
                && matches!(moved.what, Move::Called)
            {
                self.draft
                    .events
                    .push(Event::WindowChanged(Arc::new(Desk { unattended: None, ..desk.clone() })));
            }
        }
        self.draft.moved(ticket, moved.what, &moved.window);
        Ok(())
    }

    /// Replays the issue of a ticket. Any ticket of the same name in the cluster was issued after the
    /// replica's last update, so its reply never reached the hall and the office's ticket takes the name.
    fn take_ticket(&mut self, told: &Ticket) {
        let queue = self.draft.queue;
        let own = queue.ticket(&told.ticket);
        let again = |own: &Ticket| own.taken_ms.abs_diff(told.taken_ms) <= AGAIN_MS && is_as(own, told);
        if own.is_some_and(|own| is_visit(own, told) && !own.counted_before && (self.repeated || again(own)))
        {
            return;
        }
        // The same request may have got a later number in the cluster. That ticket is not a separate visit.
        let twice = self.repeated || told.booking.is_some();
        let later = queue.tickets.range(told.ticket.clone()..).map(|(_, ticket)| ticket);
        let mut later =
            later.take_while(|one| one.ticket.day == told.ticket.day && one.letter() == told.letter());
        let unheard = later.find(|one| {
            twice
                && one.ticket != told.ticket
                && is_visit(one, told)
                && matches!(one.state, TicketState::Waiting | TicketState::Called { .. })
        });
        if let Some(unheard) = unheard {
            let state = TicketState::Closed { closed_ms: self.draft.at.now_ms, why: Closing::Left };
            self.draft.moved(
                Ticket { state, counted_before: true, ..Ticket::clone(unheard) },
                Move::Left,
                unheard.state.occupies().unwrap_or_default(),
            );
        }
        let mut revision = 0;
        if let Some(own) = own {
            let served = matches!(
                own.state,
                TicketState::InService { .. } | TicketState::Finished { begun_ms: Some(_), .. }
            );
            if served || !own.cases.is_empty() || own.outside.is_some() {
                let doubt = Doubt::new(Why::NameTwice, true).with("ticket", own.ticket.number.as_str());
                self.doubt = Some(doubt.with("state", own.state.name()).with("by", own.taken_by.as_str()));
            }
            revision = own.state.occupies().map_or(own.revision, |window| self.send_back(own, window));
        }
        self.give(told.clone(), revision);
    }

    fn give(&mut self, ticket: Ticket, revision: u32) -> Arc<Ticket> {
        let sequence = restored::next_sequence(self.draft.queue.root.last_sequence, self.draft.at.context);
        self.draft.moved(Ticket { sequence, revision, counted_before: false, ..ticket }, Move::Taken, "")
    }

    /// Returns a ticket to the queue from a window where the office does not have it. Returns its new
    /// revision.
    fn send_back(&mut self, ticket: &Ticket, window: &str) -> u32 {
        let waits = Ticket { state: TicketState::Waiting, calls: 0, ..ticket.clone() };
        self.draft.moved(waits, Move::Returned, window).revision
    }

    fn take_desk(&mut self, told: &Desk) -> Result<(), Refusal> {
        let queue = self.draft.queue;
        let own = queue.desk(&told.window);
        let room = own.is_some() || queue.desks.len() < DESKS_MAX;
        let grace_ms = told.unattended.map_or(0, |unattended| unattended.until_ms);
        expect(room && is_name(&told.window) && is_name(&told.officer) && is_moment(grace_ms), "window")?;
        // Leases belong to the cluster. A workstation that holds one is present, and the attendance task will
        // not report that again.
        let leased = own.is_some_and(|own| own.leased);
        let desk = Desk { leased, unattended: told.unattended.filter(|_| !leased), ..told.clone() };
        if own.is_none_or(|own| Desk { changed_ms: desk.changed_ms, ..own.clone() } != desk) {
            self.draft.events.push(Event::WindowChanged(Arc::new(desk)));
        }
        Ok(())
    }

    fn take_booking(&mut self, told: &Booking) -> Result<(), Refusal> {
        let name = &told.booking;
        let times = [told.slot_ms, told.lapses_ms, told.booked_ms].into_iter().all(is_moment);
        let code = name.code.len() == 6 && name.code.bytes().all(|digit| digit.is_ascii_digit());
        expect(times && code && name.day.year() >= 1970 && is_name(&told.service), "booking")?;
        let queue = self.draft.queue;
        let same = |own: &&Booking| {
            (own.slot_ms, &own.service, &own.booked_by, &own.reference)
                == (told.slot_ms, &told.service, &told.booked_by, &told.reference)
        };
        let renamed = || queue.bookings().filter(same).find(|own| own.booked_ms == told.booked_ms);
        let own = match (queue.booking(name), &told.state) {
            (Some(own), _) if same(&own) => own,
            (_, BookingState::Booked) => {
                let twin = queue.bookings().filter(same).find(|own| own.state == BookingState::Booked);
                return self.book(told, twin.filter(|_| self.repeated));
            }
            (Some(_), _) => match renamed() {
                Some(own) => own,
                None => return Ok(()),
            },
            (None, _) => return Ok(()),
        };
        let came =
            |ticket: &TicketRef| queue.ticket(ticket).is_some_and(|own| own.booking.as_ref() == Some(name));
        match (&own.state, &told.state) {
            (_, BookingState::Booked)
            | (
                BookingState::Cancelled { .. },
                BookingState::Cancelled { .. } | BookingState::Lapsed { .. },
            )
            | (BookingState::Lapsed { .. }, BookingState::Lapsed { .. }) => return Ok(()),
            (BookingState::Came { ticket, .. }, BookingState::Lapsed { .. }) if came(ticket) => return Ok(()),
            (BookingState::Came { ticket, .. }, BookingState::Came { ticket: given, .. })
                if ticket == given =>
            {
                return Ok(());
            }
            (BookingState::Cancelled { at_ms }, BookingState::Came { .. }) => {
                let doubt = Doubt::new(Why::BookingCancelled, true).with("booking", name.code.as_str());
                self.doubt = Some(doubt.with("at_ms", at_ms.to_string()));
            }
            _ => {}
        }
        self.draft
            .events
            .push(Event::BookingChanged(Arc::new(Booking { state: told.state.clone(), ..own.clone() })));
        Ok(())
    }

    /// Adds a booking made offline, even if its slot or code was also given to somebody else. `twin` is the
    /// booking that the same request made in the cluster, under a code that nobody received.
    fn book(&mut self, told: &Booking, twin: Option<&Booking>) -> Result<(), Refusal> {
        let queue = self.draft.queue;
        if queue.bookings.len() >= BOOKINGS_MAX + BOOKINGS_OVER {
            return Err(refuse(BOOKINGS_LIMIT).with("bookings", format!("at most {BOOKINGS_MAX}")));
        }
        let against = |why, other: &Booking| {
            Doubt::new(why, true)
                .with("booking", other.booking.code.as_str())
                .with("slot_ms", other.slot_ms.to_string())
                .with("by", format!("{}/{}", other.booked_by.kind, other.booked_by.id))
                .with("reference", other.reference.as_str())
        };
        let mut booking = told.clone();
        if let Some(other) = queue.booking(&told.booking) {
            booking.booking = queue.free_name(told.booking.day, self.draft.at)?;
            self.doubt = Some(against(Why::NameTwice, other).with("new_code", booking.booking.code.as_str()));
        } else if let Some(other) =
            queue.slot_holder(&told.service, told.slot_ms).filter(|other| twin != Some(other))
        {
            self.doubt = Some(against(Why::SlotTaken, other));
        }
        if let Some(twin) = twin {
            let state = BookingState::Cancelled { at_ms: self.draft.at.now_ms };
            self.draft.events.push(Event::BookingChanged(Arc::new(Booking { state, ..twin.clone() })));
        }
        self.draft.events.push(Event::BookingChanged(Arc::new(booking)));
        Ok(())
    }

    fn take_consultation(&mut self, told: &Consultation) -> Result<(), Refusal> {
        expect(self.is_day(told.day) && is_name(&told.service) && is_name(&told.officer), "consultation")?;
        if self.repeated {
            return Ok(());
        }
        let queue = self.draft.queue;
        let number = queue.consultations(told.day).last().map_or(0, |last| last.number) + 1;
        if number > CONSULTATIONS_PER_DAY_MAX {
            return Err(refuse(CONSULTATIONS_LIMIT)
                .with("consultations", format!("at most {CONSULTATIONS_PER_DAY_MAX}")));
        }
        let consultation = Arc::new(Consultation { number, ..told.clone() });
        self.draft.events.push(Event::Consulted { tallies: queue.consulted_as(&consultation), consultation });
        Ok(())
    }
}

/// Returns true if both tickets were issued for the same request of a visitor.
fn is_visit(one: &Ticket, other: &Ticket) -> bool {
    (one.purpose, &one.service, &one.category, &one.booking)
        == (other.purpose, &other.service, &other.category, &other.booking)
        && (one.booking.is_some() || one.taken_by == other.taken_by)
}

/// Returns true if the tickets' progress differs only in times. Every move changes something else, so both
/// have then had the same move.
fn is_as(one: &Ticket, other: &Ticket) -> bool {
    let ending = |ticket: &Ticket| match ticket.state {
        TicketState::Finished { begun_ms, .. } => (begun_ms.is_some(), None),
        TicketState::Closed { why, .. } => (false, Some(why)),
        _ => (false, None),
    };
    let counts = |ticket: &Ticket| {
        (ticket.calls, ticket.put_offs, ticket.redirects, ticket.at_head, ticket.cases.len())
    };
    (one.state.name(), one.state.window(), ending(one), counts(one), &one.bound, &one.note)
        == (other.state.name(), other.state.window(), ending(other), counts(other), &other.bound, &other.note)
}

/// Returns true if a synced ticket has a valid number, texts usable in tally names, and times and counts
/// within range.
fn is_sound(ticket: &Ticket) -> bool {
    let mut letters = ticket.ticket.number.chars();
    let named = letters.next().is_some_and(char::is_alphabetic)
        && letters.as_str().len() == 3
        && letters.as_str().parse().is_ok_and(|number| (1..=TICKETS_PER_LETTER_MAX).contains(&number));
    let of_state = match ticket.state {
        TicketState::Waiting => [0; 3],
        TicketState::Called { called_ms, .. } => [called_ms, 0, 0],
        TicketState::InService { called_ms, begun_ms, .. } => [called_ms, begun_ms, 0],
        TicketState::Finished { called_ms, begun_ms, finished_ms, .. } => {
            [called_ms, begun_ms.unwrap_or(0), finished_ms]
        }
        TicketState::PutOff { until_ms: at_ms } | TicketState::Closed { closed_ms: at_ms, .. } => {
            [at_ms, 0, 0]
        }
    };
    let times =
        [ticket.taken_ms, ticket.wait_from_ms, ticket.called_first_ms.unwrap_or(0), ticket.served_before_ms];
    named
        && times.into_iter().chain(of_state).all(is_moment)
        && is_moment(ticket.rank_ms.saturating_abs())
        && [&ticket.service, &ticket.officer, ticket.state.window().unwrap_or_default()]
            .into_iter()
            .all(is_name)
        && ticket.cases.len() <= CASES_PER_TICKET_MAX
}
