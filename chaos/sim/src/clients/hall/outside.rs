//! The simulated external queue system of a hall (R-Q13). It registers its own visitors and reports their
//! events, mostly in order. It also repeats events (sometimes with different content), skips some, reports
//! others late or from the future, reuses numbers, and reports to offices that do not allow it. Unauthorised
//! connectors pose as it.

use super::Hall;
use crate::{
    clients::{caller::CallRequest, fixtures, places},
    port::Action,
};
use okno_domain::{
    entity::Principal,
    queue::{
        Command, Destination, ExternalEvent, ExternalEventKind, Purpose, TicketState, external::ExternalName,
    },
    registry::AnyCommand,
    time::{DAY_MS, HOUR_MS},
};

/// The maximum number of external visitors in a run.
const VISITORS_MAX: u64 = 24;
const REPORTED_MAX: usize = 24;

#[derive(Default)]
pub(super) struct OutsideState {
    visitors: u64,
    events: u64,
    /// The events reported so far, oldest first, retained for repeating.
    reported: Vec<ExternalEvent>,
}

impl Hall {
    /// Reports the next event, which is either new or a repeat.
    pub(super) fn report_outside(&mut self, at: usize, now: u64, wall_ms: i64, out: &mut Vec<Action>) {
        let again = self.actors[at].caller.random.percent(20);
        let known = self.actors[at].caller.random.one_of(&self.outside.reported).cloned();
        let mut event = match known.filter(|_| again) {
            Some(event) => event,
            None => self.new_event(at, wall_ms),
        };
        let random = &mut self.actors[at].caller.random;
        let (mut speaker, mut office) = (places::OUTSIDE.1, self.office);
        match random.below(40) {
            0 | 1 => speaker = places::STRANGER,
            2 | 3 => office = fixtures::OFFICES[random.index(fixtures::OFFICES.len())],
            4 => "another".clone_into(&mut event.system),
            // A repeated id identifies the same event, whatever its content.
            5 | 6 if again => event.happened = ExternalEventKind::Left,
            _ => {}
        }
        if !again {
            if self.outside.reported.len() >= REPORTED_MAX {
                self.outside.reported.remove(0);
            }
            self.outside.reported.push(event.clone());
        }
        let caller = &mut self.actors[at].caller;
        let principal = Principal { kind: "connector".into(), id: speaker.into() };
        let request = caller.request(wall_ms);
        let command = AnyCommand::Queue(Command::Outside(event));
        caller.call(CallRequest::new(principal, places::queue(office), command, request), now, out);
    }

    fn new_event(&mut self, at: usize, at_ms: i64) -> ExternalEvent {
        self.outside.events += 1;
        let random = &mut self.actors[at].caller.random;
        let at_ms = match random.below(20) {
            0 => at_ms + HOUR_MS,
            1 => at_ms - DAY_MS,
            2..=5 => at_ms - random.below(HOUR_MS.unsigned_abs()).cast_signed(),
            _ => at_ms,
        };
        let more = self.outside.visitors < VISITORS_MAX && random.percent(30);
        let (ticket, happened) = if self.outside.visitors == 0 || more {
            self.outside.visitors += 1;
            let service = fixtures::SERVICES[random.index(2)].to_owned();
            let category = if random.percent(20) { fixtures::CATEGORY } else { "" };
            let happened = ExternalEventKind::Registered {
                purpose: Purpose::Apply,
                service,
                category: category.to_owned(),
            };
            let visitor = if random.percent(15) {
                random.within(1, self.outside.visitors)
            } else {
                self.outside.visitors
            };
            (format!("v{visitor}"), happened)
        } else {
            let visitor = random.within(1, self.outside.visitors);
            let ticket = format!("v{visitor}");
            let happened = self.next_of(at, &ticket);
            (ticket, happened)
        };
        let id = format!("e{}", self.outside.events);
        ExternalEvent { system: places::OUTSIDE.0.to_owned(), id, ticket, at_ms, happened }
    }

    /// Chooses a visitor's next event, usually one that fits the ticket's known state.
    fn next_of(&mut self, at: usize, ticket: &str) -> ExternalEventKind {
        let named = |name: &ExternalName| name.system == places::OUTSIDE.0 && name.number == ticket;
        let known = self.tickets.iter().rev().find(|known| known.outside.as_ref().is_some_and(named));
        let state = known.map(|known| known.state.clone());
        let random = &mut self.actors[at].caller.random;
        let some = places::WINDOWS[random.index(places::WINDOWS.len())].to_owned();
        let window = match state.as_ref().and_then(TicketState::occupies) {
            Some(window) if !random.percent(5) => window.to_owned(),
            _ => some.clone(),
        };
        let draw = random.below(100);
        let odd = random.percent(12);
        match state {
            Some(TicketState::Called { .. }) if !odd => match draw {
                0..=49 => ExternalEventKind::Begun { window },
                50..=61 => ExternalEventKind::PutOff { window, minutes: 1 },
                62..=71 => ExternalEventKind::CalledAgain { window },
                72..=79 => ExternalEventKind::DidNotCome { window },
                80..=87 => ExternalEventKind::Redirected { window, to: Destination::Window(some) },
                88..=95 => ExternalEventKind::Returned { window },
                _ => ExternalEventKind::Left,
            },
            Some(TicketState::InService { .. }) if !odd => ExternalEventKind::Finished { window },
            Some(TicketState::PutOff { .. }) if !odd => ExternalEventKind::CameBack,
            _ => match draw {
                0..=69 => ExternalEventKind::Called { window },
                70..=79 => ExternalEventKind::Begun { window },
                80..=89 => ExternalEventKind::Finished { window },
                90..=94 => ExternalEventKind::CameBack,
                _ => ExternalEventKind::Left,
            },
        }
    }
}
