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
    BOOKINGS_MAX, Booking, BookingState, CASES_PER_TICKET_MAX, Closing, Consultation, Counted, Ending, Event,
    Move, Moved, Queue, TICKETS_PER_PREFIX_MAX, Ticket, TicketRef, TicketState, WORK_MAX, WindowRecord,
    builder::Builder,
    day::{CLOSE_TIMER, SWEEP_TIMER},
    restored,
};
use crate::{
    entity::{Context, Entity, EventMeta, Refusal, TimerChange},
    level,
    refusal::{BOOKINGS_LIMIT, refuse},
    replay::{
        ConflictKind, OfflineAction, Replay, SyncedEntry, Warning, expect, invalid_entry, is_name,
        is_timestamp, own_office,
    },
    time::{MINUTE_MS, local_date},
};
use jiff::civil::Date;
use std::{borrow::Cow, sync::Arc};

/// How far an office's clock may be ahead of the cluster's, in milliseconds. Entries for a new day are
/// accepted this long before the cluster reaches the office's midnight.
const AHEAD_MS: i64 = 5 * MINUTE_MS;
/// The maximum time, in milliseconds, between two otherwise identical tickets that count as one visit: the
/// visitor pressed the kiosk's button again after getting no answer.
const RETRY_MS: u64 = MINUTE_MS.unsigned_abs();
/// The maximum number of window records that synced entries may create.
const DESKS_MAX: usize = 1_000;
/// The number of bookings allowed beyond [`BOOKINGS_MAX`], since each side may have used the last places.
const BOOKINGS_OVER: usize = BOOKINGS_MAX / 4;

/// The state for replaying one event.
struct Replayer<'a> {
    draft: Builder<'a>,
    repeated: bool,
    /// If the entry takes a no-show back, the window at which that was counted.
    no_show_window: Option<&'a str>,
    /// The office's date according to the cluster's clock.
    today: Date,
    now_ms: i64,
    warning: Option<Warning>,
}

impl Queue {
    pub(super) fn replay_entry(
        &self,
        synced: &SyncedEntry<'_>,
        context: &Context<'_>,
    ) -> Result<Replay<Self>, Refusal> {
        let OfflineAction::Queue(done) = &synced.entry.deed else { return Err(invalid_entry("deed")) };
        own_office(&self.id, synced.office)?;
        let at = self.at_office(context.directory.office(&self.id), context);
        let today = local_date(synced.now_ms + AHEAD_MS, at.offset_minutes).max(at.day);
        let meta = EventMeta { time_ms: context.now_ms, origin: context.origin.clone() };
        let mut replay = Replay::<Self>::nothing(done.reply.as_ref());
        let no_show_window = done.events.iter().find_map(|event| match event {
            Event::Uncounted { counted, .. } if counted.ending == Ending::DidNotCome => {
                Some(counted.window.as_str())
            }
            _ => None,
        });
        expect(no_show_window.is_none_or(is_name), "ticket")?;
        // Most entries have one event and a queue is large, so copy it only if further events follow.
        let (mut queue, mut folded) = (Cow::Borrowed(self), 0);
        for event in &done.events {
            for taken in &replay.decision.events[folded..] {
                queue.to_mut().evolve(taken, &meta);
            }
            folded = replay.decision.events.len();
            let mut replayer = Replayer {
                draft: queue.draft(&at),
                repeated: synced.repeated,
                no_show_window,
                today,
                now_ms: synced.now_ms,
                warning: None,
            };
            replayer.take(event)?;
            replay.decision.events.append(&mut replayer.draft.events);
            replay = replay.with_warning(replayer.warning);
        }
        if !self.is_offline() && !replay.decision.events.is_empty() {
            // No message from the office sync entity will follow to set the timers, so set them now.
            for taken in &replay.decision.events[folded..] {
                queue.to_mut().evolve(taken, &meta);
            }
            let mut draft = queue.draft(&at);
            queue.set_timers(&mut draft);
            replay.decision.timers = draft.timers;
            // The day of a late entry must not end before the rest of the journal has arrived.
            for timer in &mut replay.decision.timers {
                if let TimerChange::Set { name, due_ms } = timer
                    && [CLOSE_TIMER, SWEEP_TIMER].contains(&name.as_str())
                {
                    *due_ms = (*due_ms).max(synced.now_ms + AHEAD_MS);
                }
            }
        }
        Ok(replay)
    }
}

impl Replayer<'_> {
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
                expect(self.is_day(end.day) && is_timestamp(end.closed_ms), "day")?;
                !queue.ends.contains_key(&end.day)
            }
            // The move that follows takes back the cluster's own count.
            Event::Uncounted { .. } => false,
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
            | Event::NotesErased(_)
            | Event::CodeChanged(_)
            | Event::Texted(_)
            | Event::Alone(_) => return Err(invalid_entry("events")),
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
        expect(is_valid(&moved.ticket) && is_name(&moved.window), "ticket")?;
        let (queue, synced) = (self.draft.queue, &self.redated(&moved.ticket));
        let corrects =
            moved.what != Move::CaseLinked && level::allows(self.draft.at.context.level, level::PARTIES);
        if moved.what == Move::Taken {
            expect(self.is_day(synced.ticket.day) && synced.state == TicketState::Waiting, "ticket")?;
            let redated = synced.ticket != moved.ticket.ticket;
            let earlier = queue.ticket(&synced.ticket).filter(|_| redated);
            self.take_ticket(synced, redated);
            // The office's false day began its numbers again. That matters only if the earlier holder is still here.
            if let Some(earlier) = earlier {
                self.warning = (!earlier.state.is_final()).then(|| name_twice(earlier));
            }
            return Ok(());
        }
        let mut ticket = synced.clone();
        match queue.ticket(&synced.ticket) {
            Some(own) => {
                let more = own.cases.iter().filter(|case| !synced.cases.contains(case));
                ticket.cases.extend(more.cloned());
                ticket.cases.truncate(CASES_PER_TICKET_MAX);
                if same_progress(own, &ticket) {
                    return Ok(());
                }
                ticket.sequence = own.sequence;
                ticket.revision = own.revision;
                ticket.counted_before =
                    own.counted_before || (own.state.is_final() && moved.what != Move::CaseLinked);
                if corrects
                    && !own.counted_before
                    && matches!(
                        own.state,
                        TicketState::Closed { why: Closing::DayOver | Closing::DayOverInService, .. }
                    )
                {
                    self.uncount(own, moved);
                    ticket.counted_before = false;
                }
                if corrects && moved.what == Move::Returned && self.draft.take_back_no_show(own) {
                    ticket.counted_before = own.counted_before;
                }
                // In the cluster, the ticket is at a window that the office's move does not involve. Return
                // it to the queue first, so that the board stops showing it there.
                if let Some(window) = own
                    .state
                    .occupies()
                    .filter(|window| *window != moved.window && ticket.state.occupies() != Some(window))
                {
                    ticket.revision = self.send_back(own, window);
                }
            }
            // The ticket's day is over, and it was closed, counted and swept.
            None if synced.ticket.day != self.today && (!corrects || moved.what == Move::DayOver) => {
                return Ok(());
            }
            // The cluster has swept the ticket, or lost it in a restore, so it is issued again before the move.
            None => {
                if synced.ticket.day != self.today {
                    let was_uncalled = matches!(synced.state, TicketState::Called { called_ms, .. } if Some(called_ms) == synced.called_first_ms);
                    let uncalled = Ticket { called_first_ms: None, officer: String::new(), ..synced.clone() };
                    self.uncount(if was_uncalled { &uncalled } else { synced }, moved);
                }
                let taken = self.give(Ticket { state: TicketState::Waiting, ..synced.clone() }, 0);
                (ticket.sequence, ticket.revision, ticket.counted_before) =
                    (taken.sequence, taken.revision, false);
            }
        }
        if let Some(window) = synced.state.occupies() {
            if let Some(other) =
                queue.held_by(window, synced.ticket.day).filter(|held| held.ticket != synced.ticket)
            {
                self.send_back(other, window);
            }
            // The call shows that the window is attended.
            if let Some(desk) = queue.desk(window).filter(|desk| desk.unattended.is_some())
                && matches!(moved.what, Move::Called)
            {
                self.draft
                    .events
                    .push(Event::WindowChanged(Arc::new(WindowRecord { unattended: None, ..desk.clone() })));
            }
        }
        self.draft.moved(ticket, moved.what, &moved.window);
        Ok(())
    }

    /// Replays the issue of a ticket. Any ticket of the same name in the cluster was issued after the
    /// replica's last update, so its reply never reached the hall and the office's ticket takes the name.
    /// That does not hold for a `redated` ticket: today's tickets with its number or a later one belong to other
    /// visitors, so only a booking can identify one as the same visit.
    fn take_ticket(&mut self, synced: &Ticket, redated: bool) {
        let queue = self.draft.queue;
        let same_visit = |one: &Ticket, other| same_visit(one, other) && (!redated || one.booking.is_some());
        let own = queue.ticket(&synced.ticket);
        let again =
            |own: &Ticket| own.taken_ms.abs_diff(synced.taken_ms) <= RETRY_MS && same_progress(own, synced);
        if own.is_some_and(|own| {
            same_visit(own, synced) && !own.counted_before && (self.repeated || again(own))
        }) {
            return;
        }
        // The cluster may have executed the same request and issued a higher number. Find that duplicate
        // ticket, so that it does not count as a separate visit.
        let twice = self.repeated || synced.booking.is_some();
        let later = queue.tickets.range(synced.ticket.clone()..).map(|(_, ticket)| ticket);
        let mut later =
            later.take_while(|one| one.ticket.day == synced.ticket.day && one.prefix() == synced.prefix());
        let duplicate = later.find(|one| {
            twice
                && one.ticket != synced.ticket
                && same_visit(one, synced)
                && matches!(one.state, TicketState::Waiting | TicketState::Called { .. })
        });
        if let Some(duplicate) = duplicate {
            let state = TicketState::Closed { closed_ms: self.draft.at.now_ms, why: Closing::Left };
            self.draft.moved(
                Ticket { state, counted_before: true, ..Ticket::clone(duplicate) },
                Move::Left,
                duplicate.state.occupies().unwrap_or_default(),
            );
        }
        let mut revision = 0;
        if let Some(own) = own {
            let served = matches!(
                own.state,
                TicketState::InService { .. } | TicketState::Finished { begun_ms: Some(_), .. }
            );
            if served || !own.cases.is_empty() || own.outside.is_some() {
                self.warning = Some(name_twice(own));
            }
            revision = own.state.occupies().map_or(own.revision, |window| self.send_back(own, window));
        }
        self.give(synced.clone(), revision);
    }

    /// Takes back the count with which the cluster ended a visit that the office continued with `next`. The visit ended with
    /// its day, unless the office or the statistics know otherwise.
    fn uncount(&mut self, ticket: &Ticket, next: &Moved) {
        let closed =
            Ticket { state: TicketState::Closed { closed_ms: 0, why: Closing::DayOver }, ..ticket.clone() };
        let counted = match self.no_show_window.filter(|_| !ticket.state.is_final()) {
            Some(window) => self
                .draft
                .counted(&closed, window)
                .map(|counted| Counted { ending: Ending::DidNotCome, ..counted }),
            None => self.draft.counted(&closed, if next.what == Move::Called { "" } else { &next.window }),
        };
        let counted =
            counted.map(|counted| Counted { ending: self.draft.queue.ending_of(&counted), ..counted });
        self.draft.events.extend(
            counted.map(|counted| Event::Uncounted { ticket: closed.ticket, counted: Box::new(counted) }),
        );
    }

    /// Moves a ticket to today if the office's clock dated it later. Its visitor is in the hall, and must be called.
    fn redated(&self, ticket: &Ticket) -> Ticket {
        let mut ticket = ticket.clone();
        if ticket.ticket.day <= self.today {
            return ticket;
        }
        let ahead_ms = self.today.duration_until(ticket.ticket.day).as_secs() * 1_000;
        ticket.ticket.day = self.today;
        let of_state = match &mut ticket.state {
            TicketState::Waiting => Vec::new(),
            TicketState::Called { called_ms: at_ms, .. }
            | TicketState::PutOff { until_ms: at_ms }
            | TicketState::Closed { closed_ms: at_ms, .. } => vec![at_ms],
            TicketState::InService { called_ms, begun_ms, .. } => vec![called_ms, begun_ms],
            TicketState::Finished { called_ms, begun_ms, finished_ms, .. } => {
                [called_ms, finished_ms].into_iter().chain(begun_ms).collect()
            }
        };
        let times = [&mut ticket.taken_ms, &mut ticket.wait_from_ms, &mut ticket.rank_ms]
            .into_iter()
            .chain(&mut ticket.called_first_ms);
        times.chain(of_state).for_each(|at_ms| *at_ms = (*at_ms - ahead_ms).clamp(0, self.now_ms));
        ticket
    }

    fn give(&mut self, ticket: Ticket, revision: u32) -> Arc<Ticket> {
        let sequence = restored::next_sequence(self.draft.queue.root.last_sequence, self.draft.at.context);
        self.draft.moved(Ticket { sequence, revision, counted_before: false, ..ticket }, Move::Taken, "")
    }

    /// Returns a ticket to the queue because it is at `window` in the cluster but not in the office. Returns
    /// the ticket's new revision.
    fn send_back(&mut self, ticket: &Ticket, window: &str) -> u32 {
        let waits = Ticket { state: TicketState::Waiting, calls: 0, ..ticket.clone() };
        self.draft.moved(waits, Move::Returned, window).revision
    }

    fn take_desk(&mut self, synced: &WindowRecord) -> Result<(), Refusal> {
        let queue = self.draft.queue;
        let own = queue.desk(&synced.window);
        let room = own.is_some() || queue.desks.len() < DESKS_MAX;
        let grace_ms = synced.unattended.map_or(0, |unattended| unattended.until_ms);
        expect(
            room && is_name(&synced.window) && is_name(&synced.officer) && is_timestamp(grace_ms),
            "window",
        )?;
        // Only the cluster tracks leases. Ignore the office's "unattended" flag if the workstation holds one:
        // it is present, and no further report would clear the flag.
        let leased = own.is_some_and(|own| own.leased);
        let desk =
            WindowRecord { leased, unattended: synced.unattended.filter(|_| !leased), ..synced.clone() };
        if own.is_none_or(|own| WindowRecord { changed_ms: desk.changed_ms, ..own.clone() } != desk) {
            self.draft.events.push(Event::WindowChanged(Arc::new(desk)));
        }
        Ok(())
    }

    fn take_booking(&mut self, synced: &Booking) -> Result<(), Refusal> {
        let name = &synced.booking;
        let times = [synced.slot_ms, synced.lapses_ms, synced.booked_ms].into_iter().all(is_timestamp);
        let code = name.code.len() == 6 && name.code.bytes().all(|digit| digit.is_ascii_digit());
        expect(times && code && name.day.year() >= 1970 && is_name(&synced.service), "booking")?;
        let queue = self.draft.queue;
        let same = |own: &&Booking| {
            (own.slot_ms, &own.service, &own.booked_by, &own.reference)
                == (synced.slot_ms, &synced.service, &synced.booked_by, &synced.reference)
        };
        let renamed = || queue.bookings().filter(same).find(|own| own.booked_ms == synced.booked_ms);
        let own = match (queue.booking(name), &synced.state) {
            (Some(own), _) if same(&own) => own,
            (_, BookingState::Booked) => {
                let twin = queue.bookings().filter(same).find(|own| own.state == BookingState::Booked);
                return self.book(synced, twin.filter(|_| self.repeated));
            }
            (Some(_), _) => match renamed() {
                Some(own) => own,
                None => return Ok(()),
            },
            (None, _) => return Ok(()),
        };
        let came =
            |ticket: &TicketRef| queue.ticket(ticket).is_some_and(|own| own.booking.as_ref() == Some(name));
        match (&own.state, &synced.state) {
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
                let warning =
                    Warning::new(ConflictKind::BookingCancelled, true).with("booking", name.code.as_str());
                self.warning = Some(warning.with("at_ms", at_ms.to_string()));
            }
            _ => {}
        }
        self.draft
            .events
            .push(Event::BookingChanged(Arc::new(Booking { state: synced.state.clone(), ..own.clone() })));
        Ok(())
    }

    /// Adds a booking made offline, even if its slot or code was also given to somebody else. `twin` is the
    /// booking that the same request made in the cluster, under a code that nobody received.
    fn book(&mut self, synced: &Booking, twin: Option<&Booking>) -> Result<(), Refusal> {
        let queue = self.draft.queue;
        if queue.bookings.len() >= BOOKINGS_MAX + BOOKINGS_OVER {
            return Err(refuse(BOOKINGS_LIMIT).with("bookings", format!("at most {BOOKINGS_MAX}")));
        }
        let against = |why, other: &Booking| {
            Warning::new(why, true)
                .with("booking", other.booking.code.as_str())
                .with("slot_ms", other.slot_ms.to_string())
                .with("by", format!("{}/{}", other.booked_by.kind, other.booked_by.id))
                .with("reference", other.reference.as_str())
        };
        // Only the cluster takes bookings from the public pages.
        let mut booking = Booking { guest: None, ..synced.clone() };
        if let Some(other) = queue.booking(&synced.booking) {
            booking.booking = queue.free_name(synced.booking.day, self.draft.at)?;
            self.warning =
                Some(against(ConflictKind::NameTwice, other).with("new_code", booking.booking.code.as_str()));
        } else if let Some(other) =
            queue.slot_holder(&synced.service, synced.slot_ms).filter(|other| twin != Some(other))
        {
            self.warning = Some(against(ConflictKind::SlotTaken, other));
        }
        if let Some(twin) = twin {
            let state = BookingState::Cancelled { at_ms: self.draft.at.now_ms };
            self.draft.events.push(Event::BookingChanged(Arc::new(Booking { state, ..twin.clone() })));
        }
        self.draft.events.push(Event::BookingChanged(Arc::new(booking)));
        Ok(())
    }

    fn take_consultation(&mut self, synced: &Consultation) -> Result<(), Refusal> {
        expect(
            self.is_day(synced.day) && is_name(&synced.service) && is_name(&synced.officer),
            "consultation",
        )?;
        if self.repeated {
            return Ok(());
        }
        let queue = self.draft.queue;
        let number = queue.next_consultation(synced.day, &synced.officer)?;
        let consultation = Arc::new(Consultation { number, ..synced.clone() });
        self.draft.events.push(Event::Consulted { tallies: queue.tallies_of(&consultation), consultation });
        Ok(())
    }
}

fn name_twice(earlier: &Ticket) -> Warning {
    Warning::new(ConflictKind::NameTwice, true)
        .with("ticket", earlier.ticket.number.as_str())
        .with("state", earlier.state.name())
        .with("by", earlier.taken_by.as_str())
}

/// Returns true if both tickets were issued for the same request of a visitor.
fn same_visit(one: &Ticket, other: &Ticket) -> bool {
    (one.purpose, &one.service, &one.category, &one.booking)
        == (other.purpose, &other.service, &other.category, &other.booking)
        && (one.booking.is_some() || one.taken_by == other.taken_by)
}

/// Returns true if two tickets have the same state, window, counters and note, ignoring timestamps. Every
/// move changes one of these, so a match means that the cluster has already made the office's move.
fn same_progress(one: &Ticket, other: &Ticket) -> bool {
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
fn is_valid(ticket: &Ticket) -> bool {
    let mut letters = ticket.ticket.number.chars();
    let named = letters.next().is_some_and(char::is_alphabetic)
        && letters.as_str().len() == 3
        && letters.as_str().parse().is_ok_and(|number| (1..=TICKETS_PER_PREFIX_MAX).contains(&number));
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
        && times.into_iter().chain(of_state).all(is_timestamp)
        && is_timestamp(ticket.rank_ms.saturating_abs())
        && [&ticket.service, &ticket.officer, ticket.state.window().unwrap_or_default()]
            .into_iter()
            .all(is_name)
        && ticket.cases.len() <= CASES_PER_TICKET_MAX
}
