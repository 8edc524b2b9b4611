//! The model of an office's queue: who waits, who is at which window, which windows are open, and which
//! number comes next.
//!
//! Visitors are called in order of waiting time. Priority gives a head start of exactly the office's fairness
//! bound (R-Q12). Times come from any observation of a ticket, and an unobserved ticket may be called in
//! either order.
//!
//! The office's date and time are only bounded, not observed. An operation may run on the queue's day or on
//! any later day possible by then, and a day that may be over may have had its tickets closed and removed. A
//! postponement or a break may end once some clock may have reached its end, but not before.

use self::outcomes::{days_of, tickets_of};
use super::{Op, works_in};
use crate::{
    history::{
        Call, Day, Destination, Office, Outcome, Phase, Purpose, QueueSeen, Reply, Seen, Setting, TicketName,
        TicketSeen, WindowStatus,
    },
    linear::Model,
};
use status::{ahead, call, changed, receives};
use std::{collections::BTreeMap, ops::RangeInclusive};

mod outcomes;
mod status;

/// The maximum number of tickets per prefix and day.
const NUMBERS_MAX: u16 = 999;
/// The ticket numbers up to which a prefix's numbering may have been skipped: 0 (no gap) normally, and any of
/// them after a forced recovery.
const GAPS: &[u16] = &[0, 500, 625, 750, 875];

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct State<'a> {
    /// The day of the latest ticket, or 0 if there is none yet.
    day: Day,
    /// The last number issued for each prefix on that day.
    last: Vec<(char, u16)>,
    /// The tickets, in the order in which they were taken.
    tickets: Vec<Ticket<'a>>,
    /// The windows that were ever opened, closed or called from, sorted by number.
    windows: Vec<Window<'a>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Window<'a> {
    number: &'a str,
    /// The day to which the state applies. On any other day the window has no state.
    day: Day,
    stand: WindowStatus,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Ticket<'a> {
    day: Day,
    letter: char,
    number: u16,
    priority: bool,
    /// The prefix that determines which windows serve the ticket.
    group: char,
    /// The only window that may call the ticket, or empty for any.
    bound: &'a str,
    /// The number of calls to the ticket's current or last window.
    calls: u8,
    put_offs: u8,
    redirects: u8,
    place: Place<'a>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Place<'a> {
    Waiting,
    Called(&'a str),
    InService(&'a str),
    Finished(&'a str),
    /// The ticket is postponed until this time, which is 0 if it was never observed.
    PutOff(i64),
}

/// The sequential model of one office's queue.
pub struct QueueModel<'a> {
    setting: &'a Setting,
    code: &'a str,
    office: Option<&'a Office>,
    /// The possible or observed dates, sorted. Slower clocks may show dates that the setting does not list.
    days: Vec<Day>,
    /// The observed start of each ticket's wait.
    waits: BTreeMap<&'a TicketName, Wait>,
}

#[derive(Debug, Clone, Copy)]
struct Wait {
    since_ms: i64,
    before_all: bool,
}

enum Decision<'a> {
    Refused(&'static str),
    Done(State<'a>, Expected<'a>),
}

/// The reply that the model expects for a successful call.
enum Expected<'a> {
    /// A new ticket, with the possible range of visitors ahead of it.
    Taken(Ticket<'a>, RangeInclusive<u32>),
    Ticket(Ticket<'a>),
    Window(Window<'a>),
}

impl<'a> QueueModel<'a> {
    /// Creates the model. `seen` must contain every observed outcome of this queue.
    pub fn new(setting: &'a Setting, office: &'a str, seen: impl Iterator<Item = &'a Outcome>) -> Self {
        let mut days: Vec<Day> = setting.days.iter().map(|(_, day)| *day).collect();
        let mut waits = BTreeMap::new();
        for outcome in seen {
            days.extend(days_of(outcome));
            for ticket in tickets_of(outcome).iter().filter(|ticket| ticket.since_ms != 0) {
                let wait = Wait { since_ms: ticket.since_ms, before_all: ticket.before_all };
                waits.insert(&ticket.name, wait);
            }
        }
        days.sort_unstable();
        days.dedup();
        Self { setting, code: office, office: setting.offices.get(office), days, waits }
    }

    fn wait(&self, ticket: &Ticket<'_>) -> Option<Wait> {
        let name = TicketName { day: ticket.day, number: format!("{}{:03}", ticket.letter, ticket.number) };
        self.waits.get(&name).copied()
    }

    /// Returns whether a priority ticket is called before an earlier ordinary one, or `None` if that is
    /// unknown.
    fn overtakes(&self, later: &Ticket<'_>, earlier: &Ticket<'_>, office: &Office) -> Option<bool> {
        let later = self.wait(later)?;
        if later.before_all {
            return Some(true);
        }
        Some(later.since_ms - office.fairness_ms < self.wait(earlier)?.since_ms)
    }

    fn take(
        &self,
        state: &State<'a>,
        (day, left_out): (Day, u16),
        letter: char,
        priority: bool,
        latest_ms: i64,
        office: &Office,
    ) -> Decision<'a> {
        let mut next = state.clone();
        if day != state.day {
            next.day = day;
            next.last.clear();
        }
        let place = match next.last.iter().position(|(known, _)| *known == letter) {
            Some(place) => place,
            None => {
                next.last.push((letter, 0));
                next.last.sort_unstable();
                next.last.iter().position(|(known, _)| *known == letter).unwrap_or(0)
            }
        };
        let last = next.last[place].1.max(left_out);
        if last >= NUMBERS_MAX {
            return Decision::Refused("TICKETS_EXHAUSTED");
        }
        next.last[place].1 = last + 1;
        let ticket = Ticket {
            day,
            letter,
            number: next.last[place].1,
            priority,
            group: letter,
            bound: "",
            calls: 0,
            put_offs: 0,
            redirects: 0,
            place: Place::Waiting,
        };
        let mut others = Vec::new();
        for other in state.tickets.iter().filter(|other| other.day == day) {
            let back = match other.place {
                Place::Waiting => Some(true),
                Place::PutOff(until_ms) if until_ms <= latest_ms => None,
                _ => Some(false),
            };
            let overtaken = if priority && !other.priority {
                self.overtakes(&ticket, other, office)
            } else {
                Some(false)
            };
            let surely = back == Some(true) && overtaken == Some(false);
            if back != Some(false) && overtaken != Some(true) {
                others.push((other, surely));
            }
        }
        next.tickets.push(ticket);
        Decision::Done(next, Expected::Taken(ticket, ahead(office, &ticket, &others)))
    }

    /// Returns whether `one` is called before `other`, or `None` if that is unknown. Each comes with its
    /// index in the order of taking, which decides between tickets of equal priority.
    fn goes_before(
        &self,
        one: (usize, &Ticket<'_>),
        other: (usize, &Ticket<'_>),
        office: &Office,
    ) -> Option<bool> {
        let ((place, one), (other_place, other)) = (one, other);
        match (one.priority, other.priority) {
            (true, false) if place > other_place => self.overtakes(one, other, office),
            (false, true) if place < other_place => {
                self.overtakes(other, one, office).map(|overtakes| !overtakes)
            }
            _ => Some(place < other_place),
        }
    }

    /// Returns the possible results of a free and open window calling its next visitor.
    fn call_next(
        &self,
        state: &State<'a>,
        day: Day,
        window: &'a str,
        latest_ms: i64,
        office: &Office,
    ) -> Vec<Decision<'a>> {
        let letters = office.windows.get(window).map_or(&[][..], Vec::as_slice);
        let serves = |letter: char| letters.is_empty() || letters.contains(&letter);
        let calls = |ticket: &Ticket<'_>| {
            let free = ticket.bound.is_empty() || !state.is_staffed(ticket.bound, day);
            ticket.day == day && (ticket.bound == window || serves(ticket.group) && free)
        };
        // Collect the waiting tickets, and the postponed ones that may be back.
        let eligible: Vec<(usize, &Ticket<'a>, bool)> = state
            .tickets
            .iter()
            .enumerate()
            .filter(|(_, ticket)| calls(ticket))
            .filter_map(|(place, ticket)| match ticket.place {
                Place::Waiting => Some((place, ticket, true)),
                Place::PutOff(until_ms) if until_ms <= latest_ms => Some((place, ticket, false)),
                _ => None,
            })
            .collect();
        let mut all: Vec<Decision<'a>> = eligible
            .iter()
            .filter(|(place, ticket, _)| {
                let passed = |(other_place, other, waits): &(usize, &Ticket<'a>, bool)| {
                    let before = || self.goes_before((*other_place, other), (*place, ticket), office);
                    *waits && other_place != place && before() == Some(true)
                };
                !eligible.iter().any(passed)
            })
            .map(|(_, ticket, _)| call(state, **ticket, window, day))
            .collect();
        if !eligible.iter().any(|(_, _, waits)| *waits) {
            all.push(Decision::Refused("QUEUE_EMPTY"));
        }
        all
    }

    /// Returns the refusal that this window may get when it calls a visitor on this day, and whether it may
    /// succeed. Both are possible if its break may have ended by `latest_ms`.
    fn ready(state: &State<'_>, window: &str, day: Day, latest_ms: i64) -> (Option<&'static str>, bool) {
        if state.held_by(window, day) {
            return (Some("WINDOW_BUSY"), false);
        }
        match state.status(window, day) {
            Some(WindowStatus::Closed) => (Some("WINDOW_CLOSED"), false),
            Some(WindowStatus::Break { until_ms }) => (Some("WINDOW_ON_BREAK"), until_ms <= latest_ms),
            Some(WindowStatus::Open) | None => (None, true),
        }
    }

    /// Returns the possible results of an existing window calling a visitor, over all days on which `op` may
    /// have run. `then` gives the results for a day on which the window may be free to call.
    fn calls(
        &self,
        state: &State<'a>,
        op: &Op<'a>,
        window: &'a str,
        then: impl Fn(Day) -> Vec<Decision<'a>>,
    ) -> Vec<Decision<'a>> {
        let mut all = Vec::new();
        for day in self.days(state, op.latest_day) {
            let (refused, may) = Self::ready(state, window, day, op.latest_ms);
            all.extend(refused.map(Decision::Refused));
            if may {
                all.extend(then(day));
            }
        }
        all
    }

    fn call_number(
        &self,
        state: &State<'a>,
        op: &Op<'a>,
        name: &TicketName,
        window: &'a str,
    ) -> Vec<Decision<'a>> {
        self.calls(state, op, window, |day| {
            self.with_ticket(state, name, op.latest_day, |known| {
                let elsewhere =
                    !known.bound.is_empty() && known.bound != window && state.is_staffed(known.bound, day);
                vec![match known.place {
                    _ if known.day != day => Decision::Refused("TICKET_STATE"),
                    Place::Waiting | Place::PutOff(_) if elsewhere => Decision::Refused("TICKET_BOUND"),
                    Place::Waiting | Place::PutOff(_) => call(state, known, window, day),
                    Place::Called(_) | Place::InService(_) => Decision::Refused("WINDOW_OTHER"),
                    Place::Finished(_) => Decision::Refused("TICKET_STATE"),
                }]
            })
        })
    }

    /// Decides an operation that needs a ticket of the current day. It may be refused if the ticket's day is
    /// or may be over.
    fn of_today(
        &self,
        state: &State<'a>,
        op: &Op<'a>,
        name: &TicketName,
        decide: impl Fn(Ticket<'a>) -> Decision<'a>,
    ) -> Vec<Decision<'a>> {
        self.with_ticket(state, name, op.latest_day, |known| {
            let mut decisions = Vec::new();
            if known.day != state.day || op.latest_day > known.day {
                decisions.push(Decision::Refused("TICKET_STATE"));
            }
            if known.day == state.day {
                decisions.push(decide(known));
            }
            decisions
        })
    }

    /// Like `of_today`, for a ticket that the window has called but not begun to serve.
    fn called_at(
        &self,
        state: &State<'a>,
        op: &Op<'a>,
        (name, window): (&TicketName, &str),
        decide: impl Fn(Ticket<'a>) -> Decision<'a>,
    ) -> Vec<Decision<'a>> {
        self.of_today(state, op, name, |known| match known.place {
            Place::Called(at) if at == window => decide(known),
            Place::Called(_) => Decision::Refused("WINDOW_OTHER"),
            _ => Decision::Refused("TICKET_STATE"),
        })
    }

    fn redirect(
        &self,
        state: &State<'a>,
        known: Ticket<'a>,
        window: &str,
        to: &'a Destination,
        office: &Office,
    ) -> Decision<'a> {
        match known.place {
            Place::Called(at) | Place::InService(at) if at == window => {}
            Place::Called(_) | Place::InService(_) => return Decision::Refused("WINDOW_OTHER"),
            _ => return Decision::Refused("TICKET_STATE"),
        }
        if known.redirects >= Office::REDIRECTS_MAX {
            return Decision::Refused("TICKET_LIMIT");
        }
        let (group, bound) = match to {
            Destination::Window(other) if other == window => return Decision::Refused("FIELD_INVALID"),
            Destination::Window(other) => match receives(state, other, known.day, office) {
                Ok(()) => (known.group, other.as_str()),
                Err(reason) => return Decision::Refused(reason),
            },
            Destination::Service(service) => match self.letter(Purpose::Apply, service) {
                Ok(letter) => (letter, ""),
                Err(reason) => return Decision::Refused(reason),
            },
        };
        let redirects = known.redirects + 1;
        changed(state, known, Ticket { group, bound, redirects, calls: 0, place: Place::Waiting, ..known })
    }

    /// Decides an opening, closing or break of a window, over all possible days.
    fn window(
        &self,
        state: &State<'a>,
        op: &Op<'a>,
        window: &'a str,
        decide: impl Fn(Day) -> Result<WindowStatus, &'static str>,
    ) -> Vec<Decision<'a>> {
        let on = |day| match decide(day) {
            Ok(status) => {
                let mut next = state.clone();
                let after = next.put(Window { number: window, day, stand: status });
                Decision::Done(next, Expected::Window(after))
            }
            Err(reason) => Decision::Refused(reason),
        };
        self.days(state, op.latest_day).into_iter().map(on).collect()
    }

    /// Returns the dates on which an operation may have run: the queue's own and later ones.
    fn days(&self, state: &State<'a>, latest: Day) -> Vec<Day> {
        let own = (state.day != 0).then_some(state.day);
        let later = self.days.iter().copied().filter(|day| *day > state.day && *day <= latest);
        own.into_iter().chain(later).collect()
    }

    fn decide(&self, state: &State<'a>, op: &Op<'a>) -> Vec<Decision<'a>> {
        let refused = |reason| vec![Decision::Refused(reason)];
        if !works_in(self.setting, op.client, self.code) {
            return refused("OFFICE_FOREIGN");
        }
        let Some(office) = self.office else { return refused("OFFICE_UNKNOWN") };
        match op.call {
            Call::TakeTicket { purpose, service, category } => {
                let letter = match self.letter(*purpose, service) {
                    Ok(letter) => letter,
                    Err(reason) => return refused(reason),
                };
                let priority = !category.is_empty();
                if priority && !office.categories.contains(category) {
                    return refused("CATEGORY_UNKNOWN");
                }
                let gaps = if self.setting.recovered { GAPS } else { &GAPS[..1] };
                let days = self.days(state, op.latest_day).into_iter();
                days.flat_map(|day| gaps.iter().map(move |gap| (day, *gap)))
                    .map(|day| self.take(state, day, letter, priority, op.latest_ms, office))
                    .collect()
            }
            Call::CallNext { window } if self.days(state, op.latest_day).is_empty() => {
                refused(if office.windows.contains_key(window) { "QUEUE_EMPTY" } else { "WINDOW_UNKNOWN" })
            }
            Call::CallNext { window }
            | Call::CallNumber { window, .. }
            | Call::CallAgain { window, .. }
            | Call::Begin { window, .. }
            | Call::Finish { window, .. }
            | Call::PutOff { window, .. }
            | Call::Redirect { window, .. }
            | Call::ReturnToQueue { window, .. }
            | Call::OpenWindow { window }
            | Call::CloseWindow { window }
            | Call::StartBreak { window, .. }
                if !office.windows.contains_key(window) =>
            {
                refused("WINDOW_UNKNOWN")
            }
            Call::CallNext { window } => {
                self.calls(state, op, window, |day| self.call_next(state, day, window, op.latest_ms, office))
            }
            Call::CallNumber { ticket, window } => self.call_number(state, op, ticket, window),
            Call::CallAgain { ticket, window } => {
                self.called_at(state, op, (ticket, window), |known| match known.calls {
                    calls if calls >= Office::CALLS_MAX => Decision::Refused("TICKET_LIMIT"),
                    calls => changed(state, known, Ticket { calls: calls + 1, ..known }),
                })
            }
            Call::Begin { ticket, window } => self.called_at(state, op, (ticket, window), |known| {
                changed(state, known, Ticket { place: Place::InService(window), ..known })
            }),
            Call::PutOff { ticket, window, .. } => {
                // Take the end of the postponement from the reply, or 0 if it is unknown.
                let until_ms = match op.seen {
                    Some(Outcome::Done { reply: Reply::Ticket(seen), .. }) => match seen.phase {
                        Phase::PutOff { until_ms } => until_ms,
                        _ => 0,
                    },
                    _ => 0,
                };
                self.called_at(state, op, (ticket, window), |known| match known.put_offs {
                    put_offs if put_offs >= Office::PUT_OFFS_MAX => Decision::Refused("TICKET_LIMIT"),
                    put_offs => {
                        let (calls, put_offs, place) = (0, put_offs + 1, Place::PutOff(until_ms));
                        changed(state, known, Ticket { calls, put_offs, place, ..known })
                    }
                })
            }
            Call::ReturnToQueue { ticket, window } => self.called_at(state, op, (ticket, window), |known| {
                changed(state, known, Ticket { calls: 0, place: Place::Waiting, ..known })
            }),
            Call::Redirect { ticket, window, to } => {
                self.of_today(state, op, ticket, |known| self.redirect(state, known, window, to, office))
            }
            Call::Bind { ticket, window } => self.of_today(state, op, ticket, |known| match known.place {
                Place::Waiting | Place::PutOff(_) if window.is_empty() => {
                    changed(state, known, Ticket { bound: "", ..known })
                }
                Place::Waiting | Place::PutOff(_) => match receives(state, window, known.day, office) {
                    Ok(()) => changed(state, known, Ticket { bound: window, ..known }),
                    Err(reason) => Decision::Refused(reason),
                },
                _ => Decision::Refused("TICKET_STATE"),
            }),
            Call::Leave { ticket } => self.with_ticket(state, ticket, op.latest_day, |known| {
                vec![match known.place {
                    Place::Waiting | Place::PutOff(_) | Place::Called(_) => {
                        changed(state, known, Ticket { place: Place::Finished(""), ..known })
                    }
                    Place::InService(_) | Place::Finished(_) => Decision::Refused("TICKET_STATE"),
                }]
            }),
            Call::Finish { ticket, window, served } => {
                self.with_ticket(state, ticket, op.latest_day, |known| {
                    vec![match (known.place, served) {
                        (Place::InService(at), true) | (Place::Called(at), false) => {
                            if at != window {
                                Decision::Refused("WINDOW_OTHER")
                            } else if !served && known.calls < office.calls_before_no_show {
                                Decision::Refused("CALLS_TOO_FEW")
                            } else {
                                changed(state, known, Ticket { place: Place::Finished(at), ..known })
                            }
                        }
                        _ => Decision::Refused("TICKET_STATE"),
                    }]
                })
            }
            Call::OpenWindow { window } => self.window(state, op, window, |_| Ok(WindowStatus::Open)),
            Call::CloseWindow { window } => self.window(state, op, window, |day| {
                if state.held_by(window, day) { Err("WINDOW_BUSY") } else { Ok(WindowStatus::Closed) }
            }),
            Call::StartBreak { window, .. } => {
                let until_ms = match op.seen {
                    Some(Outcome::Done { reply: Reply::Window(seen), .. }) => match seen.stand {
                        WindowStatus::Break { until_ms } => until_ms,
                        _ => 0,
                    },
                    _ => 0,
                };
                self.window(state, op, window, |day| {
                    if state.held_by(window, day) {
                        return Err("WINDOW_BUSY");
                    }
                    receives(state, window, day, office).map(|()| WindowStatus::Break { until_ms })
                })
            }
            // Case calls and invalid requests can never be applied to a queue.
            _ => Vec::new(),
        }
    }

    fn letter(&self, purpose: Purpose, service: &str) -> Result<char, &'static str> {
        let own = match purpose {
            Purpose::Apply => 'У',
            Purpose::AskStatus => 'С',
            Purpose::CollectResult => 'Р',
            Purpose::Other => 'П',
        };
        if service.is_empty() {
            return Ok(own);
        }
        let known = self.setting.services.get(service).ok_or("SERVICE_UNKNOWN")?;
        match purpose {
            Purpose::Apply if !known.active => Err("SERVICE_INACTIVE"),
            Purpose::Apply => Ok(known.letter),
            _ => Ok(own),
        }
    }

    fn with_ticket(
        &self,
        state: &State<'a>,
        name: &TicketName,
        latest: Day,
        decide: impl FnOnce(Ticket<'a>) -> Vec<Decision<'a>>,
    ) -> Vec<Decision<'a>> {
        let Some(known) = state.tickets.iter().copied().find(|ticket| ticket.is(name)) else {
            return vec![Decision::Refused("TICKET_UNKNOWN")];
        };
        let mut decisions = decide(known);
        // The day may have ended, which closes open tickets and later removes them.
        if latest > known.day {
            decisions.push(Decision::Refused("TICKET_STATE"));
            decisions.push(Decision::Refused("TICKET_UNKNOWN"));
        }
        decisions
    }

    fn matches(&self, state: &State<'a>, seen: &Seen) -> bool {
        match seen {
            Seen::Absent => state.day == 0,
            Seen::Queue(QueueSeen { day, tickets, windows, .. }) => {
                let of_day = state.tickets.iter().filter(|ticket| ticket.day == state.day).count();
                // A sweep after midnight removes all tickets, if none of the new day was taken yet.
                let all = tickets.len() == of_day || (tickets.is_empty() && self.later_than(state.day));
                let shown = windows.as_ref().is_none_or(|windows| {
                    windows.len() == state.windows.len()
                        && state.windows.iter().all(|own| windows.iter().any(|seen| own.matches(seen)))
                });
                *day == state.day
                    && all
                    && shown
                    && tickets.windows(2).all(|pair| pair[0].name < pair[1].name)
                    && tickets.iter().all(|seen| {
                        state
                            .tickets
                            .iter()
                            .find(|ticket| ticket.is(&seen.name))
                            .is_some_and(|own| own.matches(seen) || self.closed_by_its_day(own, seen))
                    })
            }
            Seen::Case(_) => false,
        }
    }

    /// Returns true if the observed ticket may have been closed by the end of its day.
    fn closed_by_its_day(&self, own: &Ticket<'_>, seen: &TicketSeen) -> bool {
        let open = !matches!(own.place, Place::Finished(_));
        let closed = matches!(&seen.phase, Phase::Finished(window) if window.is_empty());
        open && closed && seen.priority == own.priority && self.later_than(own.day)
    }

    fn later_than(&self, day: Day) -> bool {
        self.days.last().is_some_and(|last| *last > day)
    }
}

impl<'a> Model for QueueModel<'a> {
    type State = State<'a>;
    type Op = Op<'a>;

    fn initial(&self) -> State<'a> {
        State { day: 0, last: Vec::new(), tickets: Vec::new(), windows: Vec::new() }
    }

    fn step(&self, state: &State<'a>, op: &Op<'a>, next: &mut Vec<State<'a>>) {
        if let (Call::ReadQueue, Some(Outcome::Done { reply: Reply::Read(seen), .. })) = (op.call, op.seen) {
            if self.matches(state, seen) {
                next.push(state.clone());
            }
            return;
        }
        let before = next.len();
        for decision in self.decide(state, op) {
            let after = match (decision, op.seen) {
                (Decision::Done(state, _), None) => state,
                (Decision::Done(state, expected), Some(Outcome::Done { reply, .. }))
                    if expected.is(reply) =>
                {
                    state
                }
                (Decision::Refused(reason), Some(Outcome::Refused(seen))) if reason == seen => state.clone(),
                // Skip mismatches. A refusal that nobody observed is equivalent to the call never happening.
                _ => continue,
            };
            if !next[before..].contains(&after) {
                next.push(after);
            }
        }
    }

    fn reads(&self, op: &Op<'a>) -> bool {
        op.reads()
    }

    fn show_op(&self, op: &Op<'a>) -> String {
        op.show()
    }

    fn show_state(&self, state: &State<'a>) -> String {
        format!("{state:?}")
    }
}

impl Expected<'_> {
    fn is(&self, reply: &Reply) -> bool {
        match (self, reply) {
            (Self::Taken(own, before), Reply::TicketTaken { ticket, ahead }) => {
                own.matches(ticket) && before.contains(ahead)
            }
            (Self::Ticket(own), Reply::Ticket(ticket)) => own.matches(ticket),
            (Self::Window(own), Reply::Window(window)) => own.matches(window),
            _ => false,
        }
    }
}
