//! Decides the states of windows: opening, closing, breaks, lost workstations (R-R1) and automatic calls by
//! workload (R-C13).
//!
//! A window that was not opened or closed today is opened by its first call. A lost workstation does not
//! close its window: attendance is tracked separately, so the window's state is unchanged when the
//! workstation returns.

use super::{
    Command, Due, Event, Move, Moved, Queue, Reply, Ticket, TicketRef, TicketState,
    builder::{Builder, QueueContext},
};
use crate::{
    directory::Window,
    entity::{Decision, Entity, EventMeta, Refusal},
    refusal::{
        ATTENDANCE_STALE, FIELD_INVALID, WINDOW_BUSY, WINDOW_CLOSED, WINDOW_ON_BREAK, WINDOW_UNATTENDED,
        refuse,
    },
    time::MINUTE_MS,
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The maximum number of automatic calls per commit. The next command makes any remaining ones.
const CALLS_BY_LOAD_MAX: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum WindowState {
    Open,
    /// The window is on a break. After `until_ms`, the next call reopens it.
    Break {
        until_ms: i64,
    },
    Closed,
}

/// The state of a window whose workstation is lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unattended {
    pub since_ms: i64,
    /// The end of the grace period, until which a called visitor stays at the window.
    pub until_ms: i64,
    /// True once the grace period has ended and any called visitor has returned to the queue.
    pub over: bool,
}

/// The state of a window on one day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WindowRecord {
    pub window: String,
    /// The day on which the window was last opened, closed or called from. A record of another day is
    /// ignored.
    pub day: Date,
    pub state: WindowState,
    pub changed_ms: i64,
    /// The officer who works at the window. Empty if unknown.
    pub officer: String,
    pub unattended: Option<Unattended>,
    /// True if the workstation held a lease at the last report. Current leases are only in the leader's
    /// memory, so a new leader uses this to learn which workstations to expect.
    pub leased: bool,
}

impl WindowRecord {
    pub fn part_name(&self) -> String {
        format!("window:{}", self.window)
    }

    /// Returns the window's status name for lists.
    pub const fn name(&self) -> &'static str {
        match (self.unattended, self.state) {
            (Some(_), _) => "unattended",
            (None, WindowState::Open) => "open",
            (None, WindowState::Break { .. }) => "break",
            (None, WindowState::Closed) => "closed",
        }
    }
}

impl Command {
    /// Returns the window that issues the command, if any. A workstation may act only for its own.
    pub(super) fn window(&self) -> Option<&String> {
        match self {
            Self::CallNext { window }
            | Self::Begin { window, .. }
            | Self::Finish { window, .. }
            | Self::CallNumber { window, .. }
            | Self::CallAgain { window, .. }
            | Self::PutOff { window, .. }
            | Self::Redirect { window, .. }
            | Self::ReturnToQueue { window, .. }
            | Self::OpenWindow { window }
            | Self::CloseWindow { window }
            | Self::Vacate { window, .. }
            | Self::StartBreak { window, .. } => Some(window),
            Self::Consult { window, .. } => Some(window).filter(|window| !window.is_empty()),
            Self::TakeTicket { .. }
            | Self::Bind { .. }
            | Self::Leave { .. }
            | Self::Unattended { .. }
            | Self::Attended { .. }
            | Self::Book { .. }
            | Self::ImportBooking(_)
            | Self::Guest(_)
            | Self::ReviewBookings
            | Self::EraseVisitor(_)
            | Self::TakeBackBooking(_)
            | Self::Reinstate(_)
            | Self::CancelBooking { .. }
            | Self::CheckIn { .. }
            | Self::CloseDay
            | Self::Outside(_)
            | Self::SetNote { .. } => None,
        }
    }
}

impl Queue {
    pub(super) fn put_desk(&mut self, desk: Arc<WindowRecord>) {
        let grace = |desk: &WindowRecord| {
            let waits = desk.unattended.filter(|unattended| !unattended.over)?;
            Some((waits.until_ms, Due::Grace(desk.window.clone())))
        };
        if let Some(due) = self.desks.get(&desk.window).and_then(|old| grace(old)) {
            self.dues.remove(&due);
        }
        self.dues.extend(grace(&desk));
        self.desks.insert(desk.window.clone(), desk);
    }

    /// Returns the window's record for this day, if there is one.
    fn desk_of(&self, window: &str, day: Date) -> Option<&WindowRecord> {
        self.desk(window).filter(|desk| desk.day == day)
    }

    /// Returns true if the window is staffed on this day or will be again soon. Tickets bound to it then wait
    /// for it.
    pub(super) fn works(&self, window: &str, day: Date) -> bool {
        self.desk_of(window, day).is_some_and(|desk| {
            desk.state != WindowState::Closed && desk.unattended.is_none_or(|unattended| !unattended.over)
        })
    }

    /// Refuses a window that is unknown or closed, so that nobody is sent to it.
    pub(super) fn not_closed(&self, window: &str, at: &QueueContext<'_>) -> Result<(), Refusal> {
        self.known_window(window, at)?;
        match self.desk_of(window, at.day) {
            Some(WindowRecord { state: WindowState::Closed, .. }) => {
                Err(refuse(WINDOW_CLOSED).with("window", window))
            }
            _ => Ok(()),
        }
    }

    /// Returns the officer at a window: the calling operator, or else whoever opened it.
    pub(super) fn officer_at(&self, window: &str, at: &QueueContext<'_>) -> String {
        let principal = &at.context.origin.principal;
        match principal.kind.as_str() {
            "operator" => principal.id.clone(),
            _ => self.desk_of(window, at.day).map_or_else(String::new, |desk| desk.officer.clone()),
        }
    }

    /// Checks that a window can call: it must be known, free, open and attended. Opens it if it was not
    /// opened today or its break is over.
    pub(super) fn ready<'a>(&self, window: &str, draft: &mut Builder<'a>) -> Result<&'a Window, Refusal> {
        let at = draft.at;
        let place = self.known_window(window, at)?;
        self.free(window, at)?;
        let desk = self.desk(window);
        if desk.is_some_and(|desk| desk.unattended.is_some()) {
            return Err(refuse(WINDOW_UNATTENDED).with("window", window));
        }
        let officer = self.officer_at(window, at);
        match desk.filter(|desk| desk.day == at.day) {
            Some(WindowRecord { state: WindowState::Closed, .. }) => {
                return Err(refuse(WINDOW_CLOSED).with("window", window));
            }
            Some(WindowRecord { state: WindowState::Break { until_ms }, .. }) if *until_ms > at.now_ms => {
                return Err(refuse(WINDOW_ON_BREAK).with("until_ms", until_ms.to_string()));
            }
            Some(desk) if desk.state == WindowState::Open && desk.officer == officer => {}
            Some(_) | None => {
                let opened = Arc::new(self.desk_in(window, WindowState::Open, at));
                draft.events.push(Event::WindowChanged(opened));
            }
        }
        Ok(place)
    }

    /// Refuses a window that holds a ticket.
    fn free(&self, window: &str, at: &QueueContext<'_>) -> Result<(), Refusal> {
        self.held_by(window, at.day).map_or(Ok(()), |held| {
            Err(refuse(WINDOW_BUSY)
                .with("ticket", held.ticket.number.clone())
                .with("state", held.state.name()))
        })
    }

    /// Returns the window's record with a new state and unchanged attendance.
    fn desk_in(&self, window: &str, state: WindowState, at: &QueueContext<'_>) -> WindowRecord {
        WindowRecord {
            window: window.to_owned(),
            day: at.day,
            state,
            changed_ms: at.now_ms,
            officer: self.officer_at(window, at),
            unattended: self.desk(window).and_then(|desk| desk.unattended),
            leased: self.desk(window).is_some_and(|desk| desk.leased),
        }
    }

    fn set_desk(&self, desk: WindowRecord, at: &QueueContext<'_>) -> Decision<Self> {
        let mut draft = self.draft(at);
        match self.desks.get(&desk.window) {
            // A repeated command changes nothing, including the time of the last change.
            Some(known) if WindowRecord { changed_ms: known.changed_ms, ..desk.clone() } == **known => {
                draft.done(Reply::Window(Arc::clone(known)))
            }
            _ => {
                let desk = Arc::new(desk);
                draft.events.push(Event::WindowChanged(Arc::clone(&desk)));
                draft.done(Reply::Window(desk))
            }
        }
    }

    pub(super) fn open_window(&self, window: &str, at: &QueueContext<'_>) -> Result<Decision<Self>, Refusal> {
        self.known_window(window, at)?;
        // Opening also marks the window as attended, since a workstation that was removed from the directory
        // would never report back.
        let desk = WindowRecord { unattended: None, ..self.desk_in(window, WindowState::Open, at) };
        Ok(self.set_desk(desk, at))
    }

    pub(super) fn close_window(
        &self,
        window: &str,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.known_window(window, at)?;
        self.free(window, at)?;
        Ok(self.set_desk(self.desk_in(window, WindowState::Closed, at), at))
    }

    /// Closes a window together with returning its visitor, so that no automatic call comes between the two.
    pub(super) fn vacate(
        &self,
        name: &TicketRef,
        window: &str,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        let mut draft = self.draft(at);
        return_to_head(self.released_by(name, window, at)?, window, &mut draft);
        let desk = Arc::new(self.desk_in(window, WindowState::Closed, at));
        draft.events.push(Event::WindowChanged(Arc::clone(&desk)));
        Ok(draft.done(Reply::Window(desk)))
    }

    pub(super) fn start_break(
        &self,
        window: &str,
        minutes: u16,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.known_window(window, at)?;
        let longest = at.settings.break_minutes_max;
        if !(1..=longest).contains(&minutes) {
            return Err(refuse(FIELD_INVALID).with("minutes", format!("1 to {longest}")));
        }
        self.free(window, at)?;
        self.not_closed(window, at)?;
        let until_ms = at.now_ms + i64::from(minutes) * MINUTE_MS;
        Ok(self.set_desk(self.desk_in(window, WindowState::Break { until_ms }, at), at))
    }

    /// Records that the window's workstation is lost. A called visitor stays for the grace period and then
    /// returns to the head of the queue, while a visitor being served stays. A repeated report does not
    /// restart the grace period.
    pub(super) fn unattended(
        &self,
        window: &str,
        term: u64,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.known_window(window, at)?;
        expect_term(term, at)?;
        let mut draft = self.draft(at);
        let mut desk = self.desk_or_new(window, at);
        let leased = std::mem::take(&mut desk.leased);
        let receives = desk.day == at.day && desk.state != WindowState::Closed;
        let lost = desk.unattended.is_none() && (receives || self.held_by(window, at.day).is_some());
        if !lost && !leased {
            return Ok(draft.done(Reply::Window(Arc::new(desk))));
        }
        if lost {
            let grace_ms = i64::from(at.settings.unattended_grace_seconds) * 1_000;
            let until_ms = at.now_ms + grace_ms;
            desk.unattended = Some(Unattended { since_ms: at.now_ms, until_ms, over: false });
            draft.due(until_ms);
        }
        let desk = Arc::new(desk);
        draft.events.push(Event::WindowChanged(Arc::clone(&desk)));
        Ok(draft.done(Reply::Window(desk)))
    }

    /// Records that the window's workstation is present or back. Within the grace period its visitor is still
    /// there; after it, the window is free.
    pub(super) fn attended(
        &self,
        window: &str,
        term: u64,
        at: &QueueContext<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        self.known_window(window, at)?;
        expect_term(term, at)?;
        let mut draft = self.draft(at);
        let mut desk = self.desk_or_new(window, at);
        let missed = desk.unattended.take().is_some();
        if missed || !std::mem::replace(&mut desk.leased, true) {
            desk.leased = true;
            draft.events.push(Event::WindowChanged(Arc::new(desk.clone())));
        }
        Ok(draft.done(Reply::Window(Arc::new(desk))))
    }

    fn desk_or_new(&self, window: &str, at: &QueueContext<'_>) -> WindowRecord {
        // A window that holds a legacy ticket may have no record, and is treated as open. Any other is
        // treated as closed yesterday, so its first call opens it.
        let works = self.held_by(window, at.day).is_some();
        let yesterday = || at.day.yesterday().unwrap_or(at.day);
        self.desk(window).cloned().unwrap_or_else(|| WindowRecord {
            window: window.to_owned(),
            day: if works { at.day } else { yesterday() },
            state: if works { WindowState::Open } else { WindowState::Closed },
            changed_ms: at.now_ms,
            officer: String::new(),
            unattended: None,
            leased: false,
        })
    }

    /// Ends a window's grace period, and returns its called visitor to the head of the queue.
    pub(super) fn grace_over(&self, window: &str, draft: &mut Builder<'_>) {
        let Some(desk) = self.desk(window) else { return };
        let mut desk = desk.clone();
        if let Some(unattended) = &mut desk.unattended {
            unattended.over = true;
        }
        draft.events.push(Event::WindowChanged(Arc::new(desk)));
        let held = self.held_by(window, draft.at.day);
        if let Some(held) = held.filter(|held| matches!(held.state, TicketState::Called { .. })) {
            return_to_head(held.clone(), window, draft);
        }
    }

    /// If the office enables automatic calls, gives free windows their next visitors in the same commit. The
    /// window that has served the fewest today goes first.
    pub(super) fn with_calls_by_load(
        &self,
        mut decision: Decision<Self>,
        at: &QueueContext<'_>,
    ) -> Decision<Self> {
        if !at.settings.auto_call || !self.may_call_by_load(&decision.events, at) {
            return decision;
        }
        let meta = EventMeta { time_ms: at.now_ms, origin: at.context.origin.clone() };
        let mut next = self.clone();
        for event in &decision.events {
            next.evolve(event, &meta);
        }
        for _ in 0..CALLS_BY_LOAD_MAX {
            let Some(events) = next.call_by_load(at) else { break };
            for event in &events {
                next.evolve(event, &meta);
            }
            decision.events.extend(events);
        }
        decision
    }

    /// Returns true if a visitor may be waiting and a window may be free after these events. This cheap check
    /// spares most commands in a busy hall from copying the queue.
    fn may_call_by_load(&self, events: &[Event], at: &QueueContext<'_>) -> bool {
        let moved = |event: &Event, that: fn(&Moved) -> bool| match event {
            Event::Moved(moved) => that(moved),
            _ => false,
        };
        let waits = |moved: &Moved| moved.ticket.state == TicketState::Waiting;
        let leaves = |moved: &Moved| !moved.window.is_empty() && moved.ticket.state.occupies().is_none();
        let desk_changed = |event: &Event| matches!(event, Event::WindowChanged(_));
        let waiting = !self.waiting.is_empty() || events.iter().any(|event| moved(event, waits));
        let free = || {
            self.desks.values().any(|desk| self.is_free(desk, at))
                || events.iter().any(|event| desk_changed(event) || moved(event, leaves))
        };
        !events.is_empty() && waiting && free()
    }

    /// Returns true if the window is ready for a visitor. An expired break counts as ended.
    fn is_free(&self, desk: &WindowRecord, at: &QueueContext<'_>) -> bool {
        let receives = match desk.state {
            WindowState::Open => true,
            WindowState::Break { until_ms } => until_ms <= at.now_ms,
            WindowState::Closed => false,
        };
        receives
            && desk.day == at.day
            && desk.unattended.is_none()
            && self.held_by(&desk.window, at.day).is_none()
    }

    fn call_by_load(&self, at: &QueueContext<'_>) -> Option<Vec<Event>> {
        let visits = |desk: &WindowRecord| {
            self.tally(at.day, &format!("window:{}", desk.window)).map_or(0, |tally| tally.visits)
        };
        let mut free: Vec<_> = self
            .desks
            .values()
            .filter(|desk| self.is_free(desk, at))
            .map(|desk| (visits(desk), desk))
            .collect();
        free.sort_by_key(|(visits, desk)| (*visits, desk.changed_ms, desk.window.clone()));
        free.into_iter().find_map(|(_, desk)| {
            let place = self.known_window(&desk.window, at).ok()?;
            let ticket = self.next_for(place, at.day)?.clone();
            let mut draft = self.draft(at);
            let mut called = ticket;
            called.state = TicketState::Called { window: desk.window.clone(), called_ms: at.now_ms };
            called.calls = 1;
            called.at_head = false;
            called.called_first_ms.get_or_insert(at.now_ms);
            called.officer.clone_from(&desk.officer);
            if desk.state != WindowState::Open {
                let goes_on =
                    WindowRecord { state: WindowState::Open, changed_ms: at.now_ms, ..(**desk).clone() };
                draft.events.push(Event::WindowChanged(Arc::new(goes_on)));
            }
            draft.moved(called, Move::Called, &desk.window);
            Some(draft.events)
        })
    }
}

/// Returns the visitor of a window that no longer works to the head of the queue. Even if the ticket is bound to that
/// window, any window that serves its group may now call it.
fn return_to_head(ticket: Ticket, window: &str, draft: &mut Builder<'_>) {
    let ticket = Ticket { state: TicketState::Waiting, at_head: true, calls: 0, ..ticket };
    draft.moved(ticket, Move::ReturnedToHead, window);
}

/// Refuses an attendance report from a former leader. If it was paused, it has missed workstations'
/// heartbeats and considers some lost that the new leader knows are present.
fn expect_term(term: u64, at: &QueueContext<'_>) -> Result<(), Refusal> {
    let own = at.context.fence.term;
    if term == own {
        return Ok(());
    }
    Err(refuse(ATTENDANCE_STALE).with("term", term.to_string()).with("expected", own.to_string()))
}
