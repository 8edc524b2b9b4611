//! Property tests of random days in an office. The test world checks `load == fold` at every commit. A ledger
//! built from the events alone checks that no ticket is lost or served twice, numbers are unique, nobody is
//! overtaken by more than the fairness bound, the board has no gaps, and the statistics match the events.

use crate::entities::world::{OFFSET_MINUTES, World, origin};
use okno_domain::{
    case,
    directory::{self, DayHours, ExternalSystem, PriorityCategory, QueueSettings},
    entity::{Entity, EventMeta, Kind},
    queue::{
        BOARD_TAIL, BoardState, BoardUpdate, BookingRef, Command, Destination, Event, ExternalEvent,
        ExternalEventKind, Move, Part, Purpose, Queue, Reply, Subset, Tally, Ticket, TicketRef, TicketState,
        TicketV1, VisitOutcome,
        statistics::{bucket, upper_ms},
    },
    time::{MINUTE_MS, local_date, local_hour_ms, plus_days},
};
use proptest::prelude::*;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

const OFFICE: &str = "tikhaya";
const FAIRNESS_MINUTES: u16 = 20;
const FAIRNESS_MS: i64 = FAIRNESS_MINUTES as i64 * MINUTE_MS;
const NORM_MS: i64 = 15 * MINUTE_MS;
/// The operation in which an outside system reports a registration or a call.
const REPORT: u8 = 39;

fn settings(by_load: bool) -> QueueSettings {
    QueueSettings {
        office: OFFICE.into(),
        fairness_minutes: FAIRNESS_MINUTES,
        categories: vec![
            PriorityCategory { code: "family".into(), weight: 40 },
            PriorityCategory { code: "veterans".into(), weight: 100 },
        ],
        hours: (1..=7).map(|weekday| DayHours { weekday, opens_minute: 480, closes_minute: 1_200 }).collect(),
        auto_call: by_load,
        outside: vec![ExternalSystem { system: "eq".into(), connectors: vec!["eq".into()] }],
        ..QueueSettings::default()
    }
}

/// Returns a world with two officers and three windows, of which the third serves only one group.
fn world(by_load: bool) -> World {
    let mut world = World::with_office();
    world.origin = origin("admin", "root", "");
    let window = directory::Window {
        office: OFFICE.into(),
        number: "3".into(),
        ticket_groups: vec!["А".into()],
        workstation: "ws-3".into(),
        scanner: None,
    };
    world.directory(&directory::Command::PutWindow(window)).expect("a good entry");
    let person = directory::Person {
        id: "boris".into(),
        name: "Вымыслов Борис".into(),
        role: directory::Role::Head,
        offices: vec![OFFICE.into()],
        position: Default::default(),
    };
    world.directory(&directory::Command::PutPerson(person)).expect("a good entry");
    world
        .directory(&directory::Command::PutQueueSettings(Box::new(settings(by_load))))
        .expect("a good entry");
    world.origin = origin("operator", "anna", "ws-1");
    world
}

#[derive(Debug, Clone)]
struct Op {
    what: u8,
    which: usize,
    window: u8,
    /// The seconds until the next operation.
    pause_s: i64,
}

fn ops() -> impl Strategy<Value = Vec<Op>> {
    let pause = prop_oneof![6 => 0_i64..120, 3 => 120_i64..900, 1 => 900_i64..20_000];
    let op = (0_u8..42, 0_usize..16, 1_u8..4, pause).prop_map(|(what, which, window, pause_s)| Op {
        what,
        which,
        window,
        pause_s,
    });
    proptest::collection::vec(op, 1..90)
}

/// A model of the queue built from its events, independent of the queue's own code.
#[derive(Default)]
struct Ledger {
    read: usize,
    tickets: BTreeMap<TicketRef, Ticket>,
    ended: BTreeSet<TicketRef>,
    served: BTreeSet<TicketRef>,
    board: Vec<(u64, TicketRef, String, BoardState)>,
    ends: Vec<End>,
}

/// The ledger's record of how a visit ended.
struct End {
    name: TicketRef,
    /// The local hour at which the ticket was issued.
    hour: i64,
    wait_ms: Option<i64>,
    service_ms: Option<i64>,
    how: &'static str,
    window: String,
}

impl Ledger {
    /// Reads the new events. If they follow a `report`, their ends are assumed and have no service time.
    fn read(&mut self, world: &World, report: bool) {
        for (_, event) in &world.queue_events[self.read..] {
            if let Event::Uncounted { ticket, .. } = event {
                assert!(self.ended.remove(ticket) && self.tickets[ticket].outside.is_some());
                self.served.remove(ticket);
                self.ends.retain(|end| end.name != *ticket);
            }
            let Event::Moved(moved) = event else { continue };
            let ticket = &*moved.ticket;
            let name = &ticket.ticket;
            match self.tickets.get(name) {
                None => assert_eq!(moved.what, Move::Taken, "{name:?} came from nowhere"),
                Some(before) => {
                    assert_ne!(moved.what, Move::Taken, "{name:?} was given twice");
                    assert_eq!(ticket.revision, before.revision + 1);
                    assert_eq!((ticket.sequence, ticket.taken_ms), (before.sequence, before.taken_ms));
                    if moved.what != Move::CaseLinked {
                        assert!(
                            !self.ended.contains(name),
                            "{name:?} goes on after its end: {:?}",
                            moved.what
                        );
                    }
                }
            }
            if moved.what == Move::Finished {
                assert!(self.served.insert(name.clone()), "{name:?} was served twice");
            }
            if let (TicketState::Called { window, .. }, Move::Called) = (&ticket.state, moved.what) {
                let busy = self.tickets.values().any(|other| {
                    other.ticket.day == name.day
                        && other.ticket != *name
                        && other.state.occupies() == Some(window)
                });
                assert!(!busy, "window {window} has two visitors");
            }
            if moved.board > 0 {
                let state = match ticket.state {
                    TicketState::Called { .. } => BoardState::Called,
                    TicketState::InService { .. } => BoardState::Serving,
                    _ => BoardState::Gone,
                };
                self.board.push((moved.board, name.clone(), moved.window.clone(), state));
            }
            let counts = ticket.state.is_final() && moved.what != Move::CaseLinked;
            assert_eq!(counts, moved.counted.is_some(), "a visit is counted once, with its end");
            if ticket.state.is_final() && self.ended.insert(name.clone()) {
                let wait = ticket.called_first_ms.map(|called| (called - ticket.wait_from_ms).max(0));
                let (ending, service) = match &ticket.state {
                    TicketState::Finished { begun_ms: Some(begun), finished_ms, .. } => {
                        ("served", (!report).then(|| ticket.served_before_ms + finished_ms - begun))
                    }
                    TicketState::Finished { .. } => ("did-not-come", None),
                    TicketState::Closed { why: okno_domain::queue::Closing::Left, .. } => ("left", None),
                    _ => ("unserved", None),
                };
                let hour = (ticket.taken_ms - local_hour_ms(name.day, 0, OFFSET_MINUTES)) / 3_600_000;
                let window = moved.window.clone();
                self.ends.push(End {
                    name: name.clone(),
                    hour,
                    wait_ms: wait,
                    service_ms: service,
                    how: ending,
                    window,
                });
            }
            self.tickets.insert(name.clone(), ticket.clone());
        }
        self.read = world.queue_events.len();
    }

    fn check(&self, world: &World) {
        let Some(queue) = world.queues.get(OFFICE).map(|stored| &stored.state) else { return };
        // The board has no gaps, its tail holds the latest entries, and it displays exactly the tickets at
        // windows.
        let sequences: Vec<u64> = self.board.iter().map(|(sequence, ..)| *sequence).collect();
        assert_eq!(sequences, (1..).take(sequences.len()).collect::<Vec<_>>());
        assert_eq!(queue.board_sequence(), sequences.len() as u64);
        let tail = self.board.len().saturating_sub(BOARD_TAIL as usize);
        let BoardUpdate::Entries(entries) = queue.board_since(tail as u64) else {
            panic!("the tail is there")
        };
        let entries: Vec<_> = entries
            .iter()
            .map(|entry| (entry.sequence, entry.ticket.clone(), entry.window.clone(), entry.state))
            .collect();
        assert_eq!(entries, self.board[tail..]);
        if tail > 0 {
            assert_eq!(queue.board_since(tail as u64 - 1), BoardUpdate::StartAnew);
        }
        let shown: BTreeSet<_> = queue.board().1.iter().map(|entry| entry.ticket.clone()).collect();
        let at_windows = self.tickets.values().filter(|ticket| ticket.state.occupies().is_some());
        assert_eq!(shown, at_windows.map(|ticket| ticket.ticket.clone()).collect());
        // Every due item has a timer set no later than its due time.
        let due = |name: &str| {
            let timers = world.timers();
            timers
                .into_iter()
                .find(|(_, entity, timer)| entity.kind == Kind::Queue && timer == name)
                .map(|(due, ..)| due)
        };
        let earliest = queue.all_tickets().filter_map(|ticket| match ticket.state {
            TicketState::PutOff { until_ms } => Some(until_ms),
            _ => None,
        });
        if let Some(earliest) = earliest.min() {
            assert!(
                due("due").is_some_and(|due| due <= earliest.max(world.now_ms + 1_000)),
                "a visitor who was put off is lost"
            );
        }
        if queue.all_tickets().any(|ticket| !ticket.state.is_final()) {
            assert!(due("close").is_some() && due("sweep").is_some(), "an open ticket without its timers");
        }
    }

    /// Checks that the statistics match the totals of the events.
    fn check_statistics(&self, queue: &Queue) {
        let (from, to) = ("2026-03-01".parse().expect("a date"), "2026-04-30".parse().expect("a date"));
        let found = queue.statistics(from, to).expect("a good period");
        let compare = |tally: &Tally, hour: Option<i64>, window: Option<&str>| {
            let mine: Vec<_> = self
                .ends
                .iter()
                .filter(|end| hour.is_none_or(|hour| hour == end.hour))
                .filter(|end| window.is_none_or(|window| window == end.window))
                .collect();
            let count = |ending: &str| mine.iter().filter(|end| end.how == ending).count() as u32;
            assert_eq!(tally.visits, mine.len() as u32);
            assert_eq!(
                [tally.served, tally.did_not_come, tally.unserved, tally.left],
                ["served", "did-not-come", "unserved", "left"].map(count)
            );
            let mut waits: Vec<i64> = mine.iter().filter_map(|end| end.wait_ms).collect();
            let mut services: Vec<i64> = mine.iter().filter_map(|end| end.service_ms).collect();
            assert_eq!(tally.in_norm, waits.iter().filter(|wait| **wait <= NORM_MS).count() as u32);
            for (spread, times) in [(&tally.wait, &mut waits), (&tally.service, &mut services)] {
                assert_eq!(spread.count as usize, times.len());
                assert_eq!(spread.sum_ms, times.iter().sum::<i64>() as u64);
                times.sort_unstable();
                let exact = (!times.is_empty()).then(|| times[(times.len() * 9).div_ceil(10) - 1]);
                assert_eq!(spread.percentile_ms(90), exact.map(|exact| upper_ms(bucket(exact))));
            }
        };
        compare(&found.all, None, None);
        for (hour, tally) in &found.hours {
            compare(tally, Some(i64::from(*hour)), None);
        }
        for (window, tally) in &found.windows {
            compare(tally, None, Some(window));
        }
        assert_eq!(found.hours.values().map(|tally| tally.visits).sum::<u32>(), found.all.visits);
    }
}

/// Returns the tickets that a window could call now, derived from the test's settings rather than the queue's
/// own code.
fn could_call(world: &World, window: &str) -> Vec<Ticket> {
    let Some(queue) = world.queues.get(OFFICE).map(|stored| &stored.state) else { return Vec::new() };
    let today = local_date(world.now_ms, OFFSET_MINUTES);
    let serves = |ticket: &Ticket| window != "3" || ticket.group == 'А';
    let mine = |ticket: &Ticket| ticket.bound == window || (ticket.bound.is_empty() && serves(ticket));
    queue
        .all_tickets()
        .filter(|ticket| ticket.state == TicketState::Waiting && ticket.ticket.day == today && mine(ticket))
        .cloned()
        .collect()
}

fn play(world: &mut World, op: &Op) {
    let window = op.window.to_string();
    let queue = world.queues.get(OFFICE).map(|stored| stored.state.clone());
    let tickets: Vec<TicketRef> =
        queue.iter().flat_map(|queue| queue.tickets().map(|ticket| ticket.ticket.clone())).collect();
    let any = (!tickets.is_empty()).then(|| tickets[op.which * 7 % tickets.len()].clone());
    // Most of the time an officer acts on the ticket at the window.
    let held = queue.as_ref().and_then(|queue| queue.at_window(&window)).map(|ticket| ticket.ticket.clone());
    let ticket = if op.which < 13 { held.or(any.clone()) } else { any.clone() };
    let bookings: Vec<BookingRef> =
        queue.iter().flat_map(|queue| queue.bookings().map(|booking| booking.booking.clone())).collect();
    let booking = (!bookings.is_empty()).then(|| bookings[op.which % bookings.len()].clone());
    let command = match op.what {
        0..=8 => Some(Command::TakeTicket {
            purpose: Purpose::ALL[op.which % 4],
            service: ["paper", "in-person", ""][op.which % 3].into(),
            category: if op.which > 11 { ["veterans", "family"][op.which % 2] } else { "" }.into(),
        }),
        9..=14 => {
            let before = could_call(world, &window);
            let reply = world.queue(OFFICE, &Command::CallNext { window: window.clone() });
            match reply {
                Ok(reply) => {
                    let called = reply.ticket().expect("a call shows its ticket");
                    let was = before.iter().find(|ticket| ticket.ticket == called.ticket);
                    if let Some(was) = was.filter(|was| !was.at_head) {
                        for other in &before {
                            assert!(
                                was.wait_from_ms - other.wait_from_ms <= FAIRNESS_MS,
                                "{:?} overtook {:?}",
                                was.ticket,
                                other.ticket
                            );
                            assert!(!other.at_head, "the head of the queue was passed over");
                            // Of two tickets with the same weight, the earlier one must be called first.
                            let start = |ticket: &Ticket| ticket.wait_from_ms - ticket.rank_ms;
                            if start(other) == start(was) {
                                assert!(
                                    (was.wait_from_ms, was.sequence) <= (other.wait_from_ms, other.sequence)
                                );
                            }
                        }
                    }
                }
                Err(refusal) => {
                    let others = ["WINDOW_BUSY", "WINDOW_CLOSED", "WINDOW_ON_BREAK", "WINDOW_UNATTENDED"];
                    assert!(
                        others.contains(&refusal.reason.as_str())
                            || (refusal.reason == "QUEUE_EMPTY" && before.is_empty()),
                        "{refusal:?} with {before:?}"
                    );
                }
            }
            None
        }
        15..=17 => ticket.map(|ticket| Command::Begin { ticket, window }),
        18..=20 => ticket.map(|ticket| Command::Finish { ticket, window, outcome: VisitOutcome::Served }),
        21 => ticket.map(|ticket| Command::Finish { ticket, window, outcome: VisitOutcome::NoShow }),
        22 => any.map(|ticket| Command::CallNumber { ticket, window }),
        23 => ticket.map(|ticket| Command::CallAgain { ticket, window }),
        24..=25 => ticket.map(|ticket| Command::PutOff { ticket, window, minutes: 1 + op.which as u16 * 4 }),
        26 => ticket.map(|ticket| Command::Redirect {
            ticket,
            window,
            to: Destination::Window((1 + op.which % 3).to_string()),
        }),
        27 => ticket.map(|ticket| Command::Redirect {
            ticket,
            window,
            to: Destination::Service("paper".into()),
        }),
        28 => any.map(|ticket| Command::Bind {
            ticket,
            window: if op.which.is_multiple_of(3) { String::new() } else { window },
        }),
        29 => ticket.map(|ticket| Command::ReturnToQueue { ticket, window }),
        30 => any.map(|ticket| Command::Leave { ticket }),
        31 => Some(Command::OpenWindow { window }),
        32 => Some(if op.which.is_multiple_of(3) {
            Command::CloseWindow { window }
        } else {
            Command::StartBreak { window, minutes: 10 }
        }),
        33 => {
            let caller = std::mem::replace(&mut world.origin, origin("node", "1", ""));
            let term = world.term;
            let _ = world.queue(OFFICE, &Command::Unattended { window, term });
            world.origin = caller;
            None
        }
        34 => {
            let caller = std::mem::replace(&mut world.origin, origin("node", "1", ""));
            let term = world.term;
            let _ = world.queue(OFFICE, &Command::Attended { window, term });
            world.origin = caller;
            None
        }
        35..=36 => {
            let open = local_hour_ms(local_date(world.now_ms, OFFSET_MINUTES), 8, OFFSET_MINUTES);
            let step = (world.now_ms - open) / (15 * MINUTE_MS) + 1 + (op.which % 6) as i64;
            Some(Command::Book {
                purpose: Purpose::Apply,
                service: ["paper", ""][op.which % 2].into(),
                category: String::new(),
                slot_ms: open + step * 15 * MINUTE_MS,
                reference: String::new(),
            })
        }
        37 => booking.map(|booking| Command::CheckIn { booking }),
        38 => booking.map(|booking| {
            if op.which.is_multiple_of(4) {
                Command::CancelBooking { booking }
            } else {
                Command::CheckIn { booking }
            }
        }),
        40..=41 => {
            // The case may be opened before or after the visit ends, since an officer may be slow to enter
            // it.
            if let Some(ticket) = ticket {
                let opening = case::Opening::new(OFFICE, "paper", [crate::entities::laws::person()]);
                let opening = case::Opening { ticket: Some(ticket.clone()), ..opening };
                let (id, opened) = world.open(&opening.into());
                opened.expect("a good case");
                let linked = world.queues[OFFICE].state.ticket(&ticket).expect("known").cases.contains(&id);
                let answer = &world.cases[&id].state.head().ticket.as_ref().expect("a link").answer;
                assert_ne!(answer, &case::LinkAnswer::Pending, "nobody answered");
                assert_eq!(linked, *answer == case::LinkAnswer::Linked);
            }
            None
        }
        _ => {
            let caller = std::mem::replace(&mut world.origin, origin("connector", "eq", ""));
            let at_ms = world.now_ms;
            let outside = |happened| {
                Command::Outside(ExternalEvent {
                    system: "eq".into(),
                    id: format!("{}-{}", op.window, op.which),
                    ticket: op.which.to_string(),
                    at_ms,
                    happened,
                })
            };
            let registered = ExternalEventKind::Registered {
                purpose: Purpose::Apply,
                service: String::new(),
                category: String::new(),
            };
            let event =
                outside(if op.window == 1 { registered } else { ExternalEventKind::Called { window } });
            let first = world.queue(OFFICE, &event);
            let events = world.queue_events.len();
            let again = world.queue(OFFICE, &event);
            assert_eq!(events, world.queue_events.len(), "an outside event was taken twice");
            if let (Ok(first), Ok(again)) = (&first, &again) {
                assert_eq!(
                    first.ticket().map(|t| t.ticket.clone()),
                    again.ticket().map(|t| t.ticket.clone())
                );
            }
            assert_eq!(first.is_ok(), again.is_ok());
            world.origin = caller;
            None
        }
    };
    if let Some(command) = command {
        let before = world.queues.get(OFFICE).map(|stored| stored.state.clone());
        match world.queue(OFFICE, &command) {
            Ok(Reply::None) => panic!("commands are answered"),
            Ok(_) => {}
            Err(refusal) => {
                let after = world.queues.get(OFFICE).map(|stored| stored.state.clone());
                assert_eq!(before, after, "refused with {} and yet changed", refusal.reason);
            }
        }
    }
    let later = world.now_ms + op.pause_s * 1_000;
    world.advance_to(later);
}

/// Checks that each subset of parts answers its queries like the whole queue, and loads no unneeded parts.
fn check_subsets(world: &World) {
    let Some(stored) = world.queues.get(OFFICE) else { return };
    let whole = &stored.state;
    let of = |share: Subset, kinds: &[&str]| {
        let (queue, names) = stored.subset(OFFICE, &share.ranges(&whole.root()));
        let foreign = names.iter().find(|name| !kinds.iter().any(|kind| name.starts_with(kind)));
        assert_eq!(foreign, None, "{share:?} reads it");
        queue
    };
    let hall = of(Subset::Hall, &["window:", "ticket:"]);
    assert!(hall.desks().eq(whole.desks()) && hall.tickets().eq(whole.tickets()));
    for window in ["1", "2", "3"] {
        assert_eq!(hall.at_window(window), whole.at_window(window));
        assert_eq!(hall.desk(window), whole.desk(window));
    }
    assert!(of(Subset::Windows, &["window:"]).desks().eq(whole.desks()));
    let day = whole.day().map_or("ticket:".to_owned(), |day| format!("ticket:{day}:"));
    assert!(of(Subset::Tickets, &[&day]).tickets().eq(whole.tickets()));
    let board = of(Subset::Board, &["board:", "ticket:"]);
    assert_eq!(board.board(), whole.board());
    let last = whole.board().0;
    for sequence in [0, last.saturating_sub(BOARD_TAIL), last.saturating_sub(1), last, last + 1] {
        assert_eq!(board.board_since(sequence), whole.board_since(sequence));
    }
    assert!(of(Subset::Bookings(None), &["booking:"]).bookings().eq(whole.bookings()));
    let today = local_date(world.now_ms, OFFSET_MINUTES);
    let slots = of(Subset::Slots, &["booking:", "day:"]);
    for day in [today, plus_days(today, 1)] {
        let booked = of(Subset::Bookings(Some(day)), &[&format!("booking:{day}:")]);
        assert!(booked.bookings().eq(whole.bookings().filter(|booking| booking.booking.day == day)));
        world.in_queue(OFFICE, |context| {
            assert_eq!(slots.free_slots("", day, context), whole.free_slots("", day, context));
        });
    }
    let before = plus_days(today, -40);
    for (from, to) in [(today, today), (before, today), (today, before), (before, plus_days(today, 40))] {
        let statistics = of(Subset::Statistics(from, to), &["stats:"]);
        assert_eq!(statistics.statistics(from, to), whole.statistics(from, to));
    }
    let (_, one_day) = stored.subset(OFFICE, &Subset::Statistics(today, today).ranges(&whole.root()));
    let month = today.strftime("stats:m:%Y-%m:").to_string();
    let other = one_day
        .iter()
        .find(|name| !name.starts_with(&format!("stats:d:{today}:")) && !name.starts_with(&month));
    assert_eq!(other, None, "of one day's statistics");
}

/// Advances the clock past the nights for which an external system's tickets are kept.
fn night_after(world: &mut World) {
    let day = plus_days(local_date(world.now_ms, OFFSET_MINUTES), 5);
    world.advance_to(local_hour_ms(day, 4, OFFSET_MINUTES));
}

/// Checks that the nightly sweep closes and removes all remaining tickets.
fn end(world: &mut World, ledger: &mut Ledger) {
    night_after(world);
    ledger.read(world, false);
    ledger.check(world);
    let Some(queue) = world.queues.get(OFFICE).map(|stored| &stored.state) else { return };
    let taken: BTreeSet<_> = ledger.tickets.keys().cloned().collect();
    assert_eq!(taken, ledger.ended, "a ticket was lost");
    assert_eq!(queue.all_tickets().count(), 0, "the archive keeps nothing back");
    assert_eq!(queue.bookings().count(), 0);
    ledger.check_statistics(queue);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 160, ..ProptestConfig::default() })]

    #[test]
    fn days_of_an_office(history in ops(), by_load in any::<bool>(), is_raised in any::<bool>()) {
        let mut world = world(by_load);
        if is_raised {
            world.level = okno_domain::level::LEDGERS;
        }
        let mut ledger = Ledger::default();
        for op in &history {
            play(&mut world, op);
            ledger.read(&world, op.what == REPORT);
            ledger.check(&world);
            check_subsets(&world);
        }
        end(&mut world, &mut ledger);
    }

    /// A queue that was stopped with legacy tickets reads the same from storage and from the journal, and
    /// finishes its day in the current format.
    #[test]
    fn a_day_continues_from_version_1_events(old in old_tickets(), after in ops()) {
        let mut world = World::with_office();
        let meta = EventMeta { time_ms: world.now_ms, origin: world.origin.clone() };
        let mut folded = Queue::empty(OFFICE);
        for ticket in &old {
            let taken = TicketV1 { state: TicketState::Waiting, cases: Vec::new(), ..TicketV1::clone(ticket) };
            folded.evolve(&Event::TicketTaken(taken.into()), &meta);
            folded.evolve(&Event::TicketCalled(Arc::clone(ticket)), &meta);
        }
        let parts = old.iter().map(|ticket| (ticket.ticket.part_name(), Part::Ticket(Arc::clone(ticket))));
        let loaded = Queue::load(OFFICE, folded.root(), parts.collect());
        prop_assert_eq!(&loaded, &folded);
        prop_assert_eq!(loaded.all_tickets().count(), old.len());
        let sweep_ms = local_hour_ms(plus_days(local_date(world.now_ms, OFFSET_MINUTES), 1), 3, OFFSET_MINUTES);
        world.take_up(loaded, old.iter().map(|ticket| ticket.ticket.part_name()), ("sweep", sweep_ms));
        for op in &after {
            play_loosely(&mut world, op);
        }
        night_after(&mut world);
        prop_assert_eq!(world.queues[OFFICE].state.all_tickets().count(), 0);
        let old = |event: &Event| matches!(
            event,
            Event::TicketTaken(_) | Event::TicketCalled(_) | Event::ServiceBegun(_) | Event::TicketFinished(_)
                | Event::CaseLinked(_)
        );
        prop_assert!(!world.queue_events.iter().any(|(_, event)| old(event)), "the old form is written");
    }
}

/// Generates legacy tickets, of which the first two are at windows.
fn old_tickets() -> impl Strategy<Value = Vec<Arc<TicketV1>>> {
    let ticket = (any::<bool>(), any::<bool>());
    proptest::collection::vec(ticket, 1..20).prop_map(|all| {
        let at_ms = World::new().now_ms - 60_000;
        let ticket = |(n, (priority, done)): (usize, (bool, bool))| {
            let window = (n + 1).to_string();
            let state = match n {
                0 => TicketState::Called { window, called_ms: at_ms },
                1 => TicketState::InService { window, called_ms: at_ms, begun_ms: at_ms },
                _ if done => {
                    let (begun_ms, finished_ms) = (Some(at_ms), at_ms);
                    TicketState::Finished { window: "1".into(), called_ms: at_ms, begun_ms, finished_ms }
                }
                _ => TicketState::Waiting,
            };
            Arc::new(TicketV1 {
                ticket: TicketRef {
                    day: local_date(at_ms, OFFSET_MINUTES),
                    number: format!("П{:03}", n + 1),
                },
                purpose: Purpose::Other,
                service: String::new(),
                category: if priority { "veterans" } else { "" }.into(),
                priority,
                sequence: n as u64 + 1,
                taken_ms: at_ms,
                state,
                cases: if done { vec!["1dda53ae".into()] } else { Vec::new() },
            })
        };
        all.into_iter().enumerate().map(ticket).collect()
    })
}

/// Issues one of a few commands and ignores its outcome.
fn play_loosely(world: &mut World, op: &Op) {
    let window = op.window.to_string();
    let queue = world.queues.get(OFFICE).map(|stored| stored.state.clone());
    let held = queue.as_ref().and_then(|queue| queue.at_window(&window)).map(|ticket| ticket.ticket.clone());
    let command = match (op.what % 6, held) {
        (0 | 1, _) => Command::TakeTicket {
            purpose: Purpose::ALL[op.which % 4],
            service: String::new(),
            category: if op.which > 12 { "veterans" } else { "" }.into(),
        },
        (2, _) | (_, None) => Command::CallNext { window },
        (3, Some(ticket)) => Command::Begin { ticket, window },
        (4, Some(ticket)) => Command::PutOff { ticket, window, minutes: 5 },
        (_, Some(ticket)) => Command::Finish { ticket, window, outcome: VisitOutcome::Served },
    };
    let _ = world.queue(OFFICE, &command);
    let later = world.now_ms + op.pause_s * 1_000;
    world.advance_to(later);
}
