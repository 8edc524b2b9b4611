//! Records what an external queue system reports. An event has happened already, so the office's rules for staff do
//! not apply: the queue adopts it at its own time, and infers what is missing. `docs/client-developer/queue-system.md`
//! lists the cases.

use super::{
    Closing, Destination, Event, ExternalEvent, ExternalEventKind, ExternalName, Move, Purpose, Queue,
    TICKETS_PER_PREFIX_MAX, Ticket, TicketState,
    builder::Builder,
    external::SKEW_MS,
    restored,
    tickets::{caller, wrong_state},
    timeline::{STEPS_MAX, Source, Timeline, is_end},
};
use crate::{
    entity::Refusal,
    level,
    refusal::{FIELD_INVALID, TICKET_LIMIT, TICKET_UNKNOWN, TICKETS_EXHAUSTED, refuse},
    time::{HOUR_MS, MINUTE_MS},
};
use std::sync::Arc;

/// A number that is registered again within this time, and before any call, is the same visit.
const REPEAT_MS: i64 = MINUTE_MS;
/// The longest pause between the events of a visit that lasts beyond midnight.
const OVERNIGHT_MS: i64 = 2 * HOUR_MS;

/// Applies one event. The context of `draft` has the event's day and time.
pub(super) struct Report<'a> {
    pub queue: &'a Queue,
    pub event: &'a ExternalEvent,
    pub draft: Builder<'a>,
    pub today: jiff::civil::Date,
}

impl<'a> Report<'a> {
    pub fn apply(&mut self) -> Result<Arc<Ticket>, Refusal> {
        let what = self.event.happened.as_move();
        let ticket = if what == Move::Taken {
            self.register()?
        } else {
            let may_infer = level::allows(self.draft.at.context.level, level::LEDGERS)
                && !matches!(what, Move::Left | Move::CameBack);
            let ticket = match self.find(may_infer)? {
                Some(known) => known.clone(),
                None if may_infer => Arc::unwrap_or_clone(self.issue()?),
                None => return Err(refuse(TICKET_UNKNOWN).with("ticket", &self.event.ticket)),
            };
            self.advance(ticket)?
        };
        if ticket.ticket.day < self.today && !ticket.state.is_final() {
            return Ok(self.draft.end_day(&ticket));
        }
        Ok(ticket)
    }

    /// Returns the tickets with the event's number in its system, oldest first.
    fn namesakes(&self) -> Vec<&'a Ticket> {
        let (at, event) = (self.draft.at, self.event);
        let is_named = |name: &ExternalName| name.number == event.ticket && name.system == event.system;
        let is_overnight = |one: &Ticket| {
            let (timeline, (last_ms, last)) = (Timeline::of(one), Timeline::of(one).last());
            if one.ticket.day < at.day {
                return at.now_ms <= last_ms || !is_end(last) && at.now_ms - last_ms < OVERNIGHT_MS;
            }
            // The events of the next day may have arrived first.
            one.taken_ms <= at.now_ms || !timeline.is_registered() && one.taken_ms - at.now_ms < OVERNIGHT_MS
        };
        let named = self.queue.all_tickets().filter(|one| one.outside.as_ref().is_some_and(is_named));
        let mut found = Vec::from_iter(named.filter(|one| one.ticket.day == at.day || is_overnight(one)));
        found.sort_by_key(|one| (one.taken_ms, one.sequence));
        found
    }

    /// Returns the ticket that had the event's number at that time, in the system or else in Okno. If `may_infer`,
    /// the event may instead belong to a visit that is not known yet.
    fn find(&self, may_infer: bool) -> Result<Option<&'a Ticket>, Refusal> {
        let (at_ms, what, named) = (self.draft.at.now_ms, self.event.happened.as_move(), self.namesakes());
        let is_over = |one: &&Ticket| {
            let (last_ms, last) = Timeline::of(one).last();
            // Without a call, a start or an end so soon is more likely a stray event of the finished visit.
            let is_anew = what == Move::Called && at_ms > last_ms
                || matches!(what, Move::Begun | Move::Finished) && at_ms - last_ms >= SKEW_MS;
            // The system may not know that a clerk has served its visitor.
            may_infer && is_anew && last == Move::Finished && one.source() != Source::Own
        };
        let existed = |one: &&Ticket| one.taken_ms <= at_ms + SKEW_MS || !Timeline::of(one).is_registered();
        let (earlier, later) = named.split_at(named.partition_point(|one| one.taken_ms <= at_ms));
        if let Some(known) = earlier.last().copied().filter(|one| !is_over(one)) {
            return Ok(Some(known));
        }
        let Some(next) = later.first().copied().filter(existed) else {
            let own = super::TicketRef { day: self.draft.at.day, number: self.event.ticket.clone() };
            let own = self.queue.ticket(&own).filter(|one| one.outside.is_none() && earlier.is_empty());
            return Ok(own.filter(|one| existed(one) && !is_over(one)));
        };
        // The event precedes a registration. Either the kiosk's clock is ahead, or the number has had another holder.
        let timeline = Timeline::of(next);
        match timeline.steps.iter().find(|step| step.1 != Move::Taken) {
            _ if !may_infer || !timeline.is_registered() || what == Move::Called => Ok(Some(next)),
            None if is_end(what) => {
                Err(wrong_state(&next.state, "a visit whose earlier events have arrived"))
            }
            Some(&(ms, first)) if ms > next.taken_ms && (first == Move::Called || is_end(what)) => Ok(None),
            _ => Ok(Some(next)),
        }
    }

    fn register(&mut self) -> Result<Arc<Ticket>, Refusal> {
        let (at_ms, named) = (self.draft.at.now_ms, self.namesakes());
        // The clock of a kiosk may be ahead of a window's.
        let lacks_it = |one: &Ticket| {
            let (timeline, (last_ms, last)) = (Timeline::of(one), Timeline::of(one).last());
            !timeline.is_registered() && one.taken_ms + SKEW_MS >= at_ms && (last_ms > at_ms || !is_end(last))
        };
        if let Some(next) =
            named.iter().find(|one| one.taken_ms >= at_ms || lacks_it(one)).filter(|one| lacks_it(one))
        {
            let mut ticket = Ticket::clone(next);
            self.describe(&mut ticket)?;
            return Ok(self.amend(ticket));
        }
        if let Some(earlier) = named.iter().rfind(|one| one.taken_ms <= at_ms) {
            let (last_ms, last) = Timeline::of(earlier).last();
            let is_waiting = last == Move::Taken && earlier.called_first_ms.is_none();
            if at_ms - earlier.taken_ms < REPEAT_MS && (is_waiting || last_ms > at_ms) {
                return Ok(Arc::new(Ticket::clone(earlier)));
            }
            if last_ms > at_ms {
                return self.split(earlier);
            }
            if let Some(open) = earlier.before_day_end() {
                self.uncount(&open);
                self.assume_end(&open);
            }
        }
        self.issue()
    }

    /// Registers a visit whose events came first, and were taken for those of its number's earlier holder.
    fn split(&mut self, earlier: &Ticket) -> Result<Arc<Ticket>, Refusal> {
        let (mut timeline, mut ticket) = (Timeline::of(earlier), Arc::unwrap_or_clone(self.issue()?));
        let later =
            timeline.steps.split_off(timeline.steps.partition_point(|step| step.0 <= ticket.taken_ms));
        let counted_at = self.uncount(earlier);
        let window = earlier.state.window().unwrap_or(&counted_at);
        let mut first = earlier.clone();
        if earlier.state.occupies().is_some() {
            let off_board = Ticket { state: TicketState::Waiting, ..first };
            first =
                Arc::unwrap_or_clone(self.draft.moved_by(off_board, Move::Returned, window, Source::Amended));
        }
        let state =
            timeline.state(if timeline.late_window.is_empty() { window } else { &timeline.late_window });
        self.assume_end(&Ticket {
            state,
            called_first_ms: None,
            timeline: Some(Box::new(timeline)),
            ..first
        });
        let what = match earlier.state {
            TicketState::Called { .. } => Move::Called,
            TicketState::InService { .. } => Move::Begun,
            TicketState::PutOff { .. } => Move::PutOff,
            _ => earlier.ending().unwrap_or(Move::Noted),
        };
        ticket.timeline.get_or_insert_default().steps.extend(later);
        (ticket.state, ticket.calls, ticket.officer) =
            (earlier.state.clone(), earlier.calls, earlier.officer.clone());
        Ok(self.draft.moved_by(ticket, what, window, Source::Amended))
    }

    /// Fills in what a registration says, if the event is one.
    fn describe(&self, ticket: &mut Ticket) -> Result<(), Refusal> {
        let (at, timeline) = (self.draft.at, ticket.timeline.get_or_insert_default());
        let ExternalEventKind::Registered { purpose, service, category } = &self.event.happened else {
            return Ok(());
        };
        let at_ms = at.now_ms.min(ticket.taken_ms);
        timeline.add((at_ms, Move::Taken), true);
        let (group, weight) =
            (self.queue.group(*purpose, service, at.day, at)?, self.queue.weight(category, at)?);
        // A redirection that arrived earlier has the newer service.
        if ticket.service.is_empty() {
            (ticket.group, ticket.service) = (group, service.clone());
        }
        (ticket.purpose, ticket.category, ticket.priority) = (*purpose, category.clone(), weight > 0);
        (ticket.taken_ms, ticket.wait_from_ms) = (at_ms, at_ms);
        ticket.rank_ms = at_ms - at.settings.head_start_ms(weight);
        Ok(())
    }

    fn issue(&mut self) -> Result<Arc<Ticket>, Refusal> {
        let (at, queue, event) = (self.draft.at, self.queue, self.event);
        let sequence = restored::next_sequence(queue.root.last_sequence, at.context);
        let mut ticket = Ticket {
            taken_by: caller(at.context),
            outside: Some(ExternalName { system: event.system.clone(), number: event.ticket.clone() }),
            ..Ticket::new(restored::name(Purpose::Other.prefix(), 0, at), Purpose::Other, sequence, at.now_ms)
        };
        self.describe(&mut ticket)?;
        let name = |number| restored::name(ticket.group, number, at);
        // The counters of a past day are gone, so its numbers are taken from the top.
        ticket.ticket = if queue.root.day > Some(at.day) {
            let free = (1..=TICKETS_PER_PREFIX_MAX).rev().map(name).find(|name| queue.ticket(name).is_none());
            free.ok_or_else(|| refuse(TICKETS_EXHAUSTED).with("letter", ticket.group))?
        } else {
            queue.expect_share_left(ticket.group, at)?;
            name(queue.next_number(ticket.group, at)?)
        };
        Ok(self.draft.moved_by(ticket, Move::Taken, "", Source::Reported(at.now_ms)))
    }

    /// Applies any event but a registration.
    fn advance(&mut self, mut ticket: Ticket) -> Result<Arc<Ticket>, Refusal> {
        let (at, what, mut timeline) = (self.draft.at, self.event.happened.as_move(), Timeline::of(&ticket));
        // Okno may have issued the ticket by a clock that is ahead of the system's.
        let at_ms = if timeline.is_registered() { at.now_ms.max(ticket.taken_ms) } else { at.now_ms };
        let (last_ms, last) = timeline.last();
        let is_call = matches!(what, Move::Called | Move::CalledAgain);
        let late = at_ms < last_ms || at_ms == last_ms && (is_end(last) || last == Move::Begun && is_call);
        let window = self.window(&ticket, late)?;
        let repeats = last == what
            && (0..SKEW_MS).contains(&(at_ms - last_ms))
            && (is_end(what) || what == Move::Begun && ticket.state.occupies() == Some(&window));
        if repeats || (late || last == what && !is_call) && timeline.steps.contains(&(at_ms, what)) {
            return Ok(Arc::new(ticket));
        }
        let may_correct = level::allows(at.context.level, level::LEDGERS);
        if !late && last == Move::Finished || !may_correct && (late || ticket.state.is_final()) {
            return Err(wrong_state(&ticket.state, "a visit that has not finished"));
        }
        // The system's call goes unanswered while a clerk serves the visitor.
        let is_with_clerk =
            matches!(ticket.state, TicketState::InService { .. }) && ticket.source() == Source::Own;
        let takes_away = is_call || is_end(what) || ticket.state.occupies() != Some(&window);
        if may_correct
            && !late
            && is_with_clerk
            && takes_away
            && !matches!(what, Move::Begun | Move::Finished)
        {
            return Err(wrong_state(&ticket.state, "a visitor whom no clerk is serving"));
        }
        if timeline.steps.len() >= STEPS_MAX && (late || !is_end(what) || is_end(last)) {
            return Err(refuse(TICKET_LIMIT).with("events", format!("at most {STEPS_MAX}")));
        }
        if let ExternalEventKind::Redirected { to, .. } = &self.event.happened {
            ticket.redirects += 1;
            match to {
                _ if timeline.steps.iter().any(|step| step.1 == what && step.0 > at_ms) => {}
                Destination::Window(other) => {
                    ticket.bound.clone_from(&self.queue.known_window(other, at)?.number)
                }
                Destination::Service(service) => {
                    ticket.group = self.queue.group(Purpose::Apply, service, at.day, at)?;
                    (ticket.service, ticket.bound) = (service.clone(), String::new());
                }
            }
        }
        ticket.put_offs = ticket.put_offs.saturating_add((what == Move::PutOff).into());
        ticket.taken_ms = ticket.taken_ms.min(at_ms);
        if late || !(is_call && last == Move::CalledAgain) {
            timeline.add((at_ms, what), late);
        }
        if late && (is_end(what) || timeline.late_window.is_empty()) {
            timeline.late_window.clone_from(&window);
        }
        ticket.timeline = Some(Box::new(timeline));
        if late {
            return Ok(self.amend(ticket));
        }
        self.uncount(&ticket);
        self.enter(&mut ticket, &window, at_ms);
        let others = self
            .queue
            .all_tickets()
            .filter(|one| one.ticket.day == ticket.ticket.day && one.ticket != ticket.ticket);
        let mut open =
            others.filter(|_| ticket.state.occupies().is_some()).filter_map(Ticket::before_day_end);
        let holder = ticket.state.occupies().and_then(|window| self.queue.held_by(window, ticket.ticket.day));
        let holder = holder.filter(|one| one.ticket != ticket.ticket).cloned();
        match holder.or_else(|| open.find(|one| one.state.occupies() == Some(&window))) {
            // The window has gone on to another visitor since.
            Some(held) if held.state.since_ms() > Some(at_ms) => return Ok(self.assume_end(&ticket)),
            Some(held) => {
                self.uncount(&held);
                self.assume_end(&held);
            }
            // A call opens its window, unless staff have closed it.
            None if is_call && at.day == self.today => drop(self.queue.ready(&window, &mut self.draft)),
            None => {}
        }
        Ok(self.draft.moved_by(ticket, what, &window, Source::Reported(at_ms)))
    }

    /// Returns the event's window, or else the ticket's.
    fn window(&self, ticket: &Ticket, late: bool) -> Result<String, Refusal> {
        let mut happened = self.event.happened.clone();
        let needs_one = !late
            && matches!(
                happened.as_move(),
                Move::Called | Move::CalledAgain | Move::Begun | Move::Finished | Move::DidNotCome
            );
        if let Some(window) = happened.window_mut().filter(|window| !window.is_empty()) {
            return Ok(self.queue.known_window(window, self.draft.at)?.number.clone());
        }
        let counted = ticket.timeline.as_ref().and_then(|own| own.counted.as_ref());
        match ticket.state.window().or(counted.map(|own| own.window.as_str())).unwrap_or_default() {
            "" if needs_one => Err(refuse(FIELD_INVALID).with("event.window", "not empty")),
            window => Ok(window.to_owned()),
        }
    }

    /// Puts the ticket into the state that follows the event.
    fn enter(&mut self, ticket: &mut Ticket, window: &str, at_ms: i64) {
        let (called_ms, calls) = match ticket.state {
            TicketState::Called { called_ms, .. } | TicketState::InService { called_ms, .. }
                if ticket.state.occupies() == Some(window) =>
            {
                (called_ms.min(at_ms), ticket.calls)
            }
            _ => (at_ms, 0),
        };
        let window = window.to_owned();
        (ticket.state, ticket.calls) = match self.event.happened {
            ExternalEventKind::Called { .. } | ExternalEventKind::CalledAgain { .. } => {
                (TicketState::Called { window, called_ms }, calls.saturating_add(1))
            }
            ExternalEventKind::Begun { .. } => {
                (TicketState::InService { window, called_ms, begun_ms: at_ms }, calls)
            }
            ExternalEventKind::Finished { .. } | ExternalEventKind::DidNotCome { .. } => {
                let begun_ms = (self.event.happened.as_move() == Move::Finished).then_some(at_ms);
                (TicketState::Finished { window, called_ms, begun_ms, finished_ms: at_ms }, calls)
            }
            ExternalEventKind::PutOff { minutes, .. } => {
                let minutes = if minutes == 0 { self.draft.at.settings.put_off_minutes_max } else { minutes };
                let until_ms = at_ms + i64::from(minutes) * MINUTE_MS;
                self.draft.due(until_ms);
                (TicketState::PutOff { until_ms }, 0)
            }
            ExternalEventKind::Left => (TicketState::Closed { closed_ms: at_ms, why: Closing::Left }, calls),
            _ => (TicketState::Waiting, 0),
        };
        ticket.at_head = false;
        if let Some(window) = ticket.state.window() {
            // Somebody else may have worked at the window before its last change.
            let is_earlier = self.queue.desk(window).is_some_and(|desk| at_ms + SKEW_MS < desk.changed_ms);
            ticket.officer =
                if is_earlier { String::new() } else { self.queue.officer_at(window, self.draft.at) };
        }
    }

    /// Ends a visit whose window or number has gone to somebody else.
    fn assume_end(&mut self, ticket: &Ticket) -> Arc<Ticket> {
        let (finished_ms, at) = (self.draft.at.now_ms, ticket.state.window().unwrap_or_default());
        let window = at.to_owned();
        let state = match ticket.state {
            // A visitor whom Okno's own staff called keeps the place in the queue.
            TicketState::Called { .. } if ticket.outside.is_none() && ticket.timeline.is_none() => {
                let waits = Ticket { state: TicketState::Waiting, calls: 0, ..ticket.clone() };
                return self.draft.moved(waits, Move::Returned, at);
            }
            TicketState::Called { called_ms, .. } => {
                TicketState::Finished { window, called_ms, begun_ms: None, finished_ms }
            }
            TicketState::InService { called_ms, begun_ms, .. } => {
                TicketState::Finished { window, called_ms, begun_ms: Some(begun_ms), finished_ms }
            }
            _ if ticket.state.is_final() => ticket.state.clone(),
            _ => TicketState::Closed { closed_ms: finished_ms, why: Closing::Left },
        };
        let ended = Ticket { state, timeline: Some(Box::new(Timeline::of(ticket))), ..ticket.clone() };
        let what = ended.ending().unwrap_or(Move::Left);
        self.draft.moved_by(ended, what, at, Source::Assumed)
    }

    /// Stores a ticket whose past has changed, and counts it again if it has ended.
    fn amend(&mut self, ticket: Ticket) -> Arc<Ticket> {
        let (window, what) = (self.uncount(&ticket), ticket.ending().unwrap_or(Move::Noted));
        self.draft.moved_by(ticket, what, &window, Source::Amended)
    }

    /// Takes back the count of the stored ticket, if it has one. Returns the window that it was counted for.
    fn uncount(&mut self, ticket: &Ticket) -> String {
        let stored =
            self.queue.ticket(&ticket.ticket).filter(|own| own.state.is_final() && !own.counted_before);
        let counted = stored.and_then(|own| match &own.timeline {
            Some(timeline) => timeline.counted.clone(),
            None => self.draft.counted(own, own.state.window().unwrap_or_default()),
        });
        let Some(counted) = counted.map(Box::new) else { return String::new() };
        let window = counted.window.clone();
        self.draft.events.push(Event::Uncounted { ticket: ticket.ticket.clone(), counted });
        window
    }
}
