//! The context and the builder of a queue's decision.

use super::{
    Event, Move, Moved, Queue, Reply, Source, Ticket, TicketState, day, restored,
    statistics::{Counted, Ending},
    types::Closing,
};
use crate::{
    directory::{Office, QueueSettings, Timetable, Window},
    entity::{Context, Decision, Refusal, Send, TimerChange},
    level,
    refusal::{OFFICE_UNKNOWN, WINDOW_UNKNOWN, refuse},
    time::{HOUR_MS, MINUTE_MS, local_date, local_hour_ms},
};
use jiff::civil::Date;
use std::sync::Arc;

/// The context of a queue's decision, with the office's settings, hours and local date.
#[derive(Clone)]
pub(super) struct QueueContext<'a> {
    pub context: &'a Context<'a>,
    pub settings: &'a QueueSettings,
    pub timetable: Timetable<'a>,
    pub offset_minutes: i32,
    /// The office's date. It is never before the queue's day, so an office that changes its offset repeats no
    /// ticket number.
    pub day: Date,
    pub now_ms: i64,
}

impl Queue {
    /// Returns the context for deciding a command. Refuses if the office is not in the directory.
    pub(super) fn at<'a>(&self, context: &'a Context<'a>) -> Result<QueueContext<'a>, Refusal> {
        context.directory.expect_open(&self.id)?;
        let office = context.directory.office(&self.id);
        let office = office.ok_or_else(|| refuse(OFFICE_UNKNOWN).with("office", self.id.clone()))?;
        Ok(self.at_office(Some(office), context))
    }

    /// Returns the context for timers and messages, which are handled even if the office was removed from the
    /// directory.
    pub(super) fn at_office<'a>(
        &self,
        office: Option<&Office>,
        context: &'a Context<'a>,
    ) -> QueueContext<'a> {
        let offset_minutes = office.map_or(0, |office| office.utc_offset_minutes);
        let date = local_date(context.now_ms, offset_minutes);
        QueueContext {
            context,
            settings: context.directory.queue_settings(&self.id),
            timetable: context.directory.timetable(&self.id, context.catalogue, context.level),
            offset_minutes,
            day: self.root.day.map_or(date, |day| day.max(date)),
            now_ms: context.now_ms,
        }
    }

    pub(super) fn known_window<'a>(
        &self,
        window: &str,
        at: &QueueContext<'a>,
    ) -> Result<&'a Window, Refusal> {
        let known = at.context.directory.window(&self.id, window);
        known.ok_or_else(|| refuse(WINDOW_UNKNOWN).with("window", window))
    }

    pub(super) fn draft<'a>(&'a self, at: &'a QueueContext<'a>) -> Builder<'a> {
        Builder {
            queue: self,
            at,
            board: self.board_sequence(),
            due_ms: None,
            events: Vec::new(),
            sends: Vec::new(),
            timers: Vec::new(),
        }
    }
}

/// Builds one decision of a queue.
pub(super) struct Builder<'a> {
    pub queue: &'a Queue,
    pub at: &'a QueueContext<'a>,
    /// The latest board sequence, including this decision's entries.
    board: u64,
    /// The earliest due time among the items that this decision adds.
    due_ms: Option<i64>,
    pub events: Vec<Event>,
    pub sends: Vec<Send>,
    pub timers: Vec<TimerChange>,
}

impl Builder<'_> {
    /// Records a move, given the ticket's new state. `window` is the window that has or just had the visitor,
    /// in which case the move appears on the board. It is empty if the visitor is only waiting.
    pub fn moved(&mut self, mut ticket: Ticket, what: Move, window: &str) -> Arc<Ticket> {
        if let Some(timeline) = &mut ticket.timeline {
            timeline.add_own(self.at.now_ms, what);
        }
        self.moved_by(ticket, what, window, Source::Own)
    }

    pub fn moved_by(&mut self, mut ticket: Ticket, what: Move, window: &str, source: Source) -> Arc<Ticket> {
        ticket.revision += 1;
        ticket.measure();
        // A case may be linked after the visit has ended and was already counted.
        let counted =
            self.counted(&ticket, window).filter(|_| what != Move::CaseLinked && !ticket.counted_before);
        ticket.timeline.take_if(|_| !level::allows(self.at.context.level, level::LEDGERS));
        if let Some(timeline) = &mut ticket.timeline {
            timeline.source = source;
            if what != Move::CaseLinked {
                timeline.counted.clone_from(&counted);
            }
        }
        let ticket = Arc::new(ticket);
        let board = if !window.is_empty() {
            self.board = restored::next_sequence(self.board, self.at.context);
            self.board
        } else {
            0
        };
        let moved = Moved {
            what,
            window: window.to_owned(),
            board,
            counted: counted.map(Box::new),
            ticket: Arc::clone(&ticket),
        };
        self.events.push(Event::Moved(Box::new(moved)));
        ticket
    }

    /// Removes a no-show from the statistics. Returns false if the ticket is none.
    pub fn take_back_no_show(&mut self, ticket: &Ticket) -> bool {
        let TicketState::Finished { window, begun_ms: None, .. } = &ticket.state else { return false };
        let counted = self.counted(ticket, window).filter(|_| !ticket.counted_before).map(Box::new);
        self.events
            .extend(counted.map(|counted| Event::Uncounted { ticket: ticket.ticket.clone(), counted }));
        true
    }

    /// Closes an open ticket because its day has ended.
    pub fn end_day(&mut self, ticket: &Ticket) -> Arc<Ticket> {
        let is_served = matches!(ticket.state, TicketState::InService { .. });
        let why = if is_served { Closing::DayOverInService } else { Closing::DayOver };
        let state = TicketState::Closed { closed_ms: self.at.now_ms, why };
        self.moved(
            Ticket { state, ..ticket.clone() },
            Move::DayOver,
            ticket.state.occupies().unwrap_or_default(),
        )
    }

    /// Returns the statistics record of a ticket, if it has reached its final state.
    pub fn counted(&self, ticket: &Ticket, window: &str) -> Option<Counted> {
        let (ending, service_ms) = match &ticket.state {
            TicketState::Finished { begun_ms: Some(begun_ms), finished_ms, .. } => {
                (Ending::Served, Some(ticket.served_before_ms + (finished_ms - begun_ms).max(0)))
            }
            TicketState::Finished { begun_ms: None, .. } => (Ending::DidNotCome, None),
            TicketState::Closed { why: Closing::Left, .. } => (Ending::Left, None),
            TicketState::Closed { why: Closing::DayOver | Closing::DayOverInService, .. } => {
                (Ending::Unserved, None)
            }
            TicketState::Waiting
            | TicketState::Called { .. }
            | TicketState::InService { .. }
            | TicketState::PutOff { .. } => return None,
        };
        let day = ticket.ticket.day;
        // If the office changed its offset, the time may fall outside the ticket's day. Use the nearest hour.
        let since_midnight = ticket.taken_ms - local_hour_ms(day, 0, self.at.offset_minutes);
        let hour = i8::try_from((since_midnight / HOUR_MS).clamp(0, 23)).unwrap_or(0);
        let wait_ms = ticket.wait_ms();
        let norm_ms = i64::from(self.at.settings.norm_minutes) * MINUTE_MS;
        Some(Counted {
            day,
            hour,
            service: self.queue.counted_as(day, "service", &ticket.service),
            window: self.queue.counted_as(day, "window", window),
            officer: self.queue.counted_as(day, "officer", &ticket.officer),
            ending,
            wait_ms,
            service_ms: service_ms.filter(|_| !ticket.is_unmeasured()),
            in_norm: wait_ms.is_some_and(|wait_ms| wait_ms <= norm_ms),
        })
    }

    /// Registers a due time. The timer is set for it unless something else is due earlier.
    pub fn due(&mut self, due_ms: i64) {
        self.due_ms = Some(self.due_ms.map_or(due_ms, |earlier| earlier.min(due_ms)));
    }

    pub fn set_timer(&mut self, name: &str, due_ms: i64) {
        self.timers.push(TimerChange::Set { name: name.to_owned(), due_ms });
    }

    pub fn done(mut self, reply: Reply) -> Decision<Queue> {
        // If an earlier item is due, the timer is already set for it or before.
        let earliest = self.queue.dues.first().map(|(due_ms, _)| *due_ms);
        if let Some(due_ms) = self.due_ms.filter(|due_ms| earliest.is_none_or(|earliest| *due_ms < earliest))
        {
            self.set_timer(day::DUE_TIMER, due_ms);
        }
        Decision { events: self.events, reply, sends: self.sends, timers: self.timers }
    }

    /// Finishes the decision with a reply that holds the ticket.
    pub fn reply_ticket(self, ticket: Arc<Ticket>) -> Decision<Queue> {
        self.done(Reply::Shown(ticket))
    }
}
