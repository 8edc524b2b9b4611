//! The timeline of a visit on which an external queue system reports. Its wait and its time in service follow from
//! the timeline, so they do not depend on when, or in which order, the events arrive.

use super::{Closing, Counted, Move, Ticket, TicketState};
use serde::{Deserialize, Serialize};

/// The number of steps after which only a visit's end is accepted.
pub(super) const STEPS_MAX: usize = 32;

/// The origin of a ticket's move.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Source {
    /// Staff or a timer made the move.
    #[default]
    Own,
    /// An external system reported that the move happened at this time.
    Reported(i64),
    /// The queue inferred the visit's end. A later report replaces it.
    Assumed,
    /// A late report changed the ticket's times, and its state stays.
    Amended,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Timeline {
    /// The moves that are known to have happened, ordered by time.
    pub steps: Vec<(i64, Move)>,
    /// The origin of the ticket's latest move.
    pub source: Source,
    /// How the visit was counted, so that a late report can take that back.
    pub counted: Option<Counted>,
    /// The window of the events that came out of order. They may prove to be another visit with the same number.
    pub late_window: String,
}

impl Timeline {
    /// Returns the ticket's timeline, or starts one with what its state shows.
    pub(super) fn of(ticket: &Ticket) -> Self {
        if let Some(own) = &ticket.timeline {
            return (**own).clone();
        }
        let mut steps = vec![(ticket.taken_ms, Move::Taken)];
        if let Some(called_ms) = ticket.called_first_ms.filter(|_| ticket.served_before_ms > 0) {
            steps.extend([(called_ms, Move::Begun), (called_ms + ticket.served_before_ms, Move::Redirected)]);
        }
        match ticket.state {
            TicketState::InService { begun_ms, .. } => steps.push((begun_ms, Move::Begun)),
            TicketState::Finished { begun_ms: Some(begun_ms), finished_ms, .. } => {
                steps.extend([(begun_ms, Move::Begun), (finished_ms, Move::Finished)]);
            }
            _ => {}
        }
        Self { steps, ..Self::default() }
    }

    pub(super) fn last(&self) -> (i64, Move) {
        self.steps.last().copied().unwrap_or((i64::MIN, Move::Taken))
    }

    /// Returns the state after the last step, if that happened at this window.
    pub(super) fn state(&self, window: &str) -> TicketState {
        let ((ms, what), window) = (self.last(), window.to_owned());
        match what {
            Move::Left => TicketState::Closed { closed_ms: ms, why: Closing::Left },
            _ if window.is_empty() => TicketState::Waiting,
            Move::Called | Move::CalledAgain => TicketState::Called { window, called_ms: ms },
            Move::Begun => TicketState::InService { window, called_ms: ms, begun_ms: ms },
            Move::Finished | Move::DidNotCome => TicketState::Finished {
                window,
                called_ms: ms,
                begun_ms: (what == Move::Finished).then_some(ms),
                finished_ms: ms,
            },
            _ => TicketState::Waiting,
        }
    }

    pub(super) fn is_registered(&self) -> bool {
        self.steps.iter().any(|step| step.1 == Move::Taken)
    }

    /// Adds a step. Among steps of the same time, a `late` one goes first.
    pub(super) fn add(&mut self, (at_ms, what): (i64, Move), late: bool) {
        let place = self.steps.partition_point(|own| own.0 < at_ms || own.0 == at_ms && !late);
        self.steps.insert(place, (at_ms, what));
    }

    /// Records a move of staff. A call or a no-show is left out: during the system's outage, its visitor may have
    /// been served already.
    pub(super) fn add_own(&mut self, now_ms: i64, what: Move) {
        let (last_ms, last) = self.last();
        if last != what && matches!(what, Move::Begun | Move::Redirected | Move::Finished) {
            self.steps.push((now_ms.max(last_ms), what));
        } else if (last, what) == (Move::Begun, Move::ReturnedToHead) {
            self.steps.push((now_ms.max(last_ms), Move::Returned));
        }
    }

    /// Returns the start and the end of each service that ended with one of these moves.
    fn services(&self, ends: &[Move]) -> impl DoubleEndedIterator<Item = (i64, i64)> {
        let mut steps = self.steps.clone();
        steps.retain(|step| !matches!(step.1, Move::Taken | Move::Called | Move::CalledAgain));
        let served = steps.windows(2).filter(|pair| pair[0].1 == Move::Begun && ends.contains(&pair[1].1));
        Vec::from_iter(served.map(|pair| (pair[0].0, pair[1].0))).into_iter()
    }
}

impl Ticket {
    pub fn source(&self) -> Source {
        self.timeline.as_ref().map_or(Source::Own, |timeline| timeline.source)
    }

    /// Returns the number on the visitor's paper if an external system printed it, or else an empty text.
    pub fn outside_number(&self) -> &str {
        self.outside.as_ref().map_or("", |name| &name.number)
    }

    /// Returns true if the visit has finished, and the report of its service's start or end is missing.
    pub fn is_unmeasured(&self) -> bool {
        matches!(self.state, TicketState::Finished { .. })
            && self.timeline.as_ref().is_some_and(|own| own.services(&[Move::Finished]).next().is_none())
    }

    /// Returns true if the visit has ended, but an external system has yet to report how.
    pub fn awaits_report(&self) -> bool {
        self.state.is_final() && self.timeline.as_ref().is_some_and(|own| !is_end(own.last().1))
    }

    /// Returns an open ticket, or a reported one as it was before the end of its day closed it.
    pub(super) fn before_day_end(&self) -> Option<Self> {
        let state = match (self.ending(), &self.timeline) {
            (None, _) => self.state.clone(),
            (Some(Move::DayOver), Some(timeline)) => timeline.state(&timeline.counted.as_ref()?.window),
            _ => return None,
        };
        Some(Self { state, ..self.clone() })
    }

    /// Returns the move that led to the ticket's final state.
    pub(super) fn ending(&self) -> Option<Move> {
        match self.state {
            TicketState::Finished { begun_ms: Some(_), .. } => Some(Move::Finished),
            TicketState::Finished { .. } => Some(Move::DidNotCome),
            TicketState::Closed { why: Closing::Left, .. } => Some(Move::Left),
            TicketState::Closed { .. } => Some(Move::DayOver),
            _ => None,
        }
    }

    /// Derives the first call and the times in service from the timeline.
    pub(super) fn measure(&mut self) {
        let Some(timeline) = &self.timeline else { return };
        let call = timeline
            .steps
            .iter()
            .find(|step| matches!(step.1, Move::Called | Move::CalledAgain | Move::Begun));
        let first_ms = call.map(|step| step.0).into_iter().chain(self.called_first_ms).min();
        self.called_first_ms = first_ms.filter(|_| timeline.is_registered());
        let earlier = timeline.services(&[Move::Redirected, Move::PutOff, Move::Returned]);
        self.served_before_ms = earlier.map(|(from_ms, to_ms)| to_ms - from_ms).sum();
        if let TicketState::Finished { begun_ms: Some(begun_ms), called_ms, .. } = &mut self.state
            && let Some((from_ms, _)) = timeline.services(&[Move::Finished]).next_back()
        {
            (*begun_ms, *called_ms) = (from_ms, from_ms.min(*called_ms));
        }
    }
}

pub(super) const fn is_end(what: Move) -> bool {
    matches!(what, Move::Finished | Move::DidNotCome | Move::Left)
}

impl TicketState {
    /// Returns when the ticket came to its window, began its service or ended.
    pub(super) const fn since_ms(&self) -> Option<i64> {
        match *self {
            Self::Called { called_ms: ms, .. }
            | Self::InService { begun_ms: ms, .. }
            | Self::Finished { finished_ms: ms, .. }
            | Self::Closed { closed_ms: ms, .. } => Some(ms),
            Self::Waiting | Self::PutOff { .. } => None,
        }
    }
}
