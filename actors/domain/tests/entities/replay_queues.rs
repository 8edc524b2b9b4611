//! Tests the cluster's queue while its office is offline, and the replay of the office's hall afterwards.

use crate::entities::{
    replay_cases::PORTAL,
    world::{Partition, World, moment},
};
use okno_domain::{
    directory::{self, DayHours, QueueSettings},
    entity::Kind,
    office_sync::{ConflictKind, Decided, OfflineAction},
    queue::{
        BookingRef, BookingState, Command, Event, Purpose, Queue, Reply, Tally, TicketRef, VisitOutcome,
    },
    time::{DAY_MS, HOUR_MS, MINUTE_MS},
};
use std::sync::Arc;

const OFFICE: &str = "tikhaya";
const NODE: (&str, &str) = ("node", "1");

/// Returns a world whose office is open from 8:00 to 20:00.
pub fn hall(auto_call: bool) -> World {
    let mut world = World::with_server();
    let hours =
        (1..=7).map(|weekday| DayHours { weekday, opens_minute: 480, closes_minute: 1_200 }).collect();
    let settings = QueueSettings { office: OFFICE.into(), hours, auto_call, ..QueueSettings::default() };
    let put = directory::Command::PutQueueSettings(Box::new(settings));
    world.by(("admin", "root"), |world| world.directory(&put)).unwrap();
    world
}

pub fn queue(world: &World) -> &Queue {
    &world.queues[OFFICE].state
}

pub fn counted(world: &World) -> Tally {
    queue(world).statistics("2026-03-01".parse().unwrap(), "2026-04-30".parse().unwrap()).unwrap().all
}

fn ticket(world: &mut World, command: &Command) -> TicketRef {
    world.queue(OFFICE, command).unwrap().ticket().unwrap().ticket.clone()
}

fn take(world: &mut World) -> TicketRef {
    take_for(world, "")
}

fn take_for(world: &mut World, service: &str) -> TicketRef {
    ticket(
        world,
        &Command::TakeTicket { purpose: Purpose::Other, service: service.into(), category: String::new() },
    )
}

fn call(world: &mut World) -> TicketRef {
    ticket(world, &Command::CallNext { window: "1".into() })
}

fn begin(world: &mut World, name: &TicketRef) {
    ticket(world, &Command::Begin { ticket: name.clone(), window: "1".into() });
}

fn finish(world: &mut World, name: &TicketRef) {
    ticket(
        world,
        &Command::Finish { ticket: name.clone(), window: "1".into(), outcome: VisitOutcome::Served },
    );
}

fn serve(world: &mut World) {
    let name = call(world);
    begin(world, &name);
    finish(world, &name);
}

fn consult(world: &mut World) {
    let (service, note) = Default::default();
    world
        .queue(
            OFFICE,
            &Command::Consult { about: Default::default(), window: "1".into(), ticket: None, service, note },
        )
        .unwrap();
}

fn book(world: &mut World, time: &str) -> BookingRef {
    let (service, category, reference) = Default::default();
    let book = Command::Book { purpose: Purpose::Apply, service, category, slot_ms: moment(time), reference };
    let Ok(Reply::Booking(booking)) = world.queue(OFFICE, &book) else { panic!("not booked") };
    booking.booking.clone()
}

fn states(world: &World) -> Vec<String> {
    queue(world)
        .all_tickets()
        .map(|ticket| format!("{} {}", ticket.ticket.number, ticket.state.name()))
        .collect()
}

fn timers(world: &World) -> Vec<String> {
    world
        .timers()
        .into_iter()
        .filter(|(_, entity, _)| entity.kind == Kind::Queue)
        .map(|(.., name)| name)
        .collect()
}

#[test]
fn an_offline_offices_queue_accepts_only_bookings_and_pauses_timers() {
    let mut world = hall(true);
    world.set_offline(false);
    assert!(world.queue_events.is_empty(), "a queue that there is not needs nothing");
    take(&mut world);
    world.queue(OFFICE, &Command::OpenWindow { window: "1".into() }).unwrap();
    take(&mut world);
    let (lost, back) = (
        Command::Unattended { window: "1".into(), term: 1 },
        Command::Attended { window: "1".into(), term: 1 },
    );
    world.by(NODE, |world| world.queue(OFFICE, &lost)).unwrap();
    world.set_offline(true);
    let refusal = world.queue(OFFICE, &Command::OpenWindow { window: "2".into() }).unwrap_err();
    assert_eq!(refusal.reason, "OFFICE_ALONE");
    for word in [&back, &lost] {
        world.by(NODE, |world| world.queue(OFFICE, word)).expect("the keeper has said it, and goes on");
    }
    assert_eq!(queue(&world).desk("1").unwrap().name(), "open", "the line went, not the officer");
    let booking = world.by(PORTAL, |world| book(world, "2026-03-02T12:00"));
    world.advance_to(world.now_ms + 2 * DAY_MS);
    assert_eq!(states(&world), ["П001 called", "П002 waiting"]);
    assert_eq!(
        (&queue(&world).booking(&booking).unwrap().state, timers(&world)),
        (&BookingState::Booked, vec![])
    );

    world.set_offline(false);
    assert_eq!(timers(&world), ["due", "close", "sweep"]);
    world.advance_to(world.now_ms + MINUTE_MS);
    assert_eq!((states(&world), queue(&world).bookings().count(), counted(&world).unserved), (vec![], 0, 2));
}

#[test]
fn a_reinstated_no_show_keeps_its_place_and_counts_once_on_both_sides() {
    let miss = |world: &mut World| {
        let name = call(world);
        ticket(world, &Command::Finish { ticket: name, window: "1".into(), outcome: VisitOutcome::NoShow })
    };
    let mut world = hall(false);
    world.level = okno_domain::level::LEDGERS;
    take(&mut world);
    take(&mut world);
    let first = miss(&mut world);
    let mut apart = Partition::of(world);
    apart.cluster.set_offline(true);
    ticket(&mut apart.office, &Command::Reinstate(first.clone()));
    serve(&mut apart.office);
    assert_eq!(apart.conflicts(), []);
    for world in [&mut apart.office, &mut apart.cluster] {
        assert_eq!(states(world), ["П001 finished", "П002 waiting"]);
        let tally = counted(world);
        assert_eq!([tally.visits, tally.served, tally.did_not_come, tally.wait.count], [1, 1, 0, 1]);
        assert_eq!(
            world.queue(OFFICE, &Command::Reinstate(first.clone())).unwrap_err().reason,
            "TICKET_STATE"
        );
    }
    let second = miss(&mut apart.cluster);
    apart.wait(moment("2026-03-02T23:55") - apart.cluster.now_ms);
    assert_eq!(apart.cluster.queue(OFFICE, &Command::Reinstate(second)).unwrap_err().reason, "OFFICE_CLOSED");
}

#[test]
fn days_synced_late_are_counted_separately_and_numbering_continues() {
    let mut apart = Partition::of(hall(false));
    apart.cluster.set_offline(true);
    for _ in 0..3 {
        apart.wait(DAY_MS);
        take(&mut apart.office);
        take(&mut apart.office);
        serve(&mut apart.office);
        consult(&mut apart.office);
    }
    assert_eq!(apart.conflicts(), []);
    apart.wait(MINUTE_MS);
    assert_eq!(queue(&apart.cluster), &{
        // Compare everything except the case numbers, of which each side has its own.
        let mut there = queue(&apart.office).clone();
        let meta = okno_domain::entity::EventMeta { time_ms: 0, origin: apart.office.origin.clone() };
        okno_domain::entity::Entity::evolve(&mut there, &Event::NumbersChanged(Arc::default()), &meta);
        there
    });
    assert_eq!((counted(&apart.cluster).served, counted(&apart.cluster).unserved), (3, 2));
    assert_eq!(take(&mut apart.cluster).number, "П003");
}

#[test]
fn every_request_in_flight_at_link_loss_is_recorded_once() {
    let calls: [fn(&mut World); 6] = [
        |world| drop(take(world)),
        |world| drop(call(world)),
        |world| begin(world, &queue(world).at_window("1").unwrap().ticket.clone()),
        |world| finish(world, &queue(world).at_window("1").unwrap().ticket.clone()),
        |world| drop(book(world, "2026-03-03T12:00")),
        consult,
    ];
    let mut world = hall(false);
    for call in calls {
        let mut apart = Partition::of(world);
        apart.cross(call);
        let before = queue(&apart.cluster).clone();
        assert_eq!(apart.conflicts(), []);
        assert_eq!(queue(&apart.cluster), &before);
        world = apart.cluster;
    }
    assert_eq!(counted(&world).served, 1);
}

#[test]
fn undisclosed_tickets_yield_to_printed_ones() {
    let mut apart = Partition::of(hall(false));
    apart.lose(|world| take_for(world, "paper"));
    let second = apart.lose(take);
    apart.lose(call);
    assert_eq!(apart.repeat(second, take).number, "П001");
    assert_eq!(apart.conflicts(), []);
    assert_eq!(states(&apart.cluster), ["П001 waiting", "П002 closed"]);
    assert_eq!(queue(&apart.cluster).ticket(&call(&mut apart.office)).unwrap().service, "");
    assert_eq!((queue(&apart.cluster).board().1.len(), counted(&apart.cluster).visits), (0, 0));
    assert_eq!(take(&mut apart.cluster).number, "П003", "counters do not go back");
}

#[test]
fn a_window_has_the_visitor_whom_the_office_called() {
    let mut world = hall(false);
    let (_, second) = (take(&mut world), take(&mut world));
    let mut apart = Partition::of(world);
    apart.lose(call);
    ticket(&mut apart.office, &Command::CallNumber { ticket: second, window: "1".into() });
    assert_eq!(apart.conflicts(), []);
    assert_eq!(states(&apart.cluster), ["П001 waiting", "П002 called"]);
    let board = queue(&apart.cluster).board_tail().map(|entry| (entry.sequence, entry.state.name()));
    assert_eq!(Vec::from_iter(board), [(1, "called"), (2, "gone"), (3, "called")]);
}

#[test]
fn a_ticket_ended_in_the_cluster_follows_the_office_and_counts_once() {
    let mut world = hall(false);
    let name = take(&mut world);
    let mut apart = Partition::of(world);
    apart.lose(|world| ticket(world, &Command::Leave { ticket: name.clone() }));
    call(&mut apart.office);
    begin(&mut apart.office, &name);
    assert_eq!(apart.conflicts(), []);
    finish(&mut apart.cluster, &name);
    assert_eq!((states(&apart.cluster), counted(&apart.cluster).visits), (vec!["П001 finished".into()], 1));
}

#[test]
fn a_reissued_number_of_a_served_ticket_creates_a_task() {
    let mut apart = Partition::of(hall(false));
    take(&mut apart.cluster);
    serve(&mut apart.cluster);
    take(&mut apart.office);
    serve(&mut apart.office);
    assert_eq!(apart.conflicts(), [(ConflictKind::NameTwice, true)]);
    assert_eq!(counted(&apart.cluster).served, 2);
}

#[test]
fn two_bookings_of_one_slot_both_stay_valid_and_hold_it_until_both_end() {
    let mut apart = Partition::of(hall(false));
    apart.cluster.set_offline(true);
    let theirs = apart.cluster.by(PORTAL, |world| book(world, "2026-03-03T12:00"));
    let ours = book(&mut apart.office, "2026-03-03T12:00");
    let tasks = apart.reunite();
    assert_eq!((tasks.len(), tasks[0].why, tasks[0].stands), (1, ConflictKind::SlotTaken, true));
    assert_eq!(tasks[0].there["booking"], theirs.code);
    for booking in [ours, theirs] {
        assert!(queue(&apart.cluster).slot_taken("", moment("2026-03-03T12:00")));
        apart.cluster.queue(OFFICE, &Command::CancelBooking { booking }).unwrap();
    }
    assert!(!queue(&apart.cluster).slot_taken("", moment("2026-03-03T12:00")));
}

#[test]
fn a_visitor_who_came_with_a_cancelled_booking_keeps_the_ticket_and_one_who_did_not_stays_cancelled() {
    let mut world = hall(false);
    let [came, stayed] =
        ["2026-03-02T14:00", "2026-03-02T13:00"].map(|time| world.by(PORTAL, |world| book(world, time)));
    let mut apart = Partition::of(world);
    apart.cluster.set_offline(true);
    for booking in [came.clone(), stayed.clone()] {
        apart.cluster.by(PORTAL, |world| world.queue(OFFICE, &Command::CancelBooking { booking })).unwrap();
    }
    apart.wait(4 * HOUR_MS);
    ticket(&mut apart.office, &Command::CheckIn { booking: came.clone() });
    assert_eq!(apart.conflicts(), [(ConflictKind::BookingCancelled, true)]);
    assert_eq!(
        [came, stayed].map(|name| queue(&apart.cluster).booking(&name).unwrap().state.name()),
        ["came", "cancelled"]
    );
    assert_eq!(states(&apart.cluster), ["У001 waiting"]);
}

#[test]
fn booking_codes_issued_after_a_known_link_loss_differ_from_the_offices() {
    let mut apart = Partition::of(hall(false));
    apart.cluster.set_offline(true);
    let (mut theirs, mut ours) = (Vec::new(), Vec::new());
    for hour in 10..18 {
        // The same request ids give the same random numbers.
        let request = apart.lose(|_| ());
        theirs.push(apart.cluster.by(PORTAL, |world| book(world, &format!("2026-03-03T{hour}:00"))).code);
        ours.push(apart.repeat(request, |world| book(world, &format!("2026-03-04T{hour}:00"))).code);
    }
    assert!(theirs.iter().all(|code| code.as_str() < "124993"), "{theirs:?}");
    assert!(ours.iter().all(|code| code.as_str() >= "124993"), "{ours:?}");
}

#[test]
fn a_booking_made_on_both_sides_keeps_the_visitors_code() {
    let mut apart = Partition::of(hall(false));
    // Simulate a recovery of the cluster, after which it issues different codes.
    apart.cluster.generation = 2;
    let ours = apart.cross(|world| book(world, "2026-03-03T12:00"));
    assert_eq!(apart.conflicts(), []);
    let booked = queue(&apart.cluster).bookings().filter(|booking| booking.state == BookingState::Booked);
    assert_eq!(booked.map(|booking| &booking.booking).collect::<Vec<_>>(), [&ours]);
    assert_eq!(queue(&apart.cluster).bookings().count(), 2);
}

#[test]
fn a_code_that_was_given_twice_keeps_both_slots() {
    let mut apart = Partition::of(hall(false));
    // Booking codes are derived from request ids.
    let request = apart.lose(|_| ());
    let theirs = apart.cluster.by(PORTAL, |world| book(world, "2026-03-03T12:00"));
    assert_eq!(apart.repeat(request, |world| book(world, "2026-03-03T15:00")), theirs);
    let journal = apart.journal();
    let task = apart.cluster.replay(OFFICE, &journal[0], false).unwrap();
    assert_eq!((task.why, task.stands), (ConflictKind::NameTwice, true));
    let ours = BookingRef { code: task.there["new_code"].clone(), ..theirs.clone() };
    apart.office.queue(OFFICE, &Command::CancelBooking { booking: theirs.clone() }).unwrap();
    assert_eq!(apart.conflicts(), []);
    assert_eq!(
        [theirs, ours].map(|name| queue(&apart.cluster).booking(&name).unwrap().state.name()),
        ["booked", "cancelled"]
    );
}

#[test]
fn a_ticket_of_another_office_or_without_a_name_is_not_taken() {
    let mut apart = Partition::of(hall(false));
    take(&mut apart.office);
    let entry = apart.journal().remove(0);
    let with = |change: fn(&mut okno_domain::queue::Ticket)| {
        let mut entry = entry.clone();
        let OfflineAction::Queue(Decided { events, .. }) = &mut entry.deed else { panic!("of the queue") };
        let Event::Moved(moved) = &mut events[0] else { panic!("a move") };
        change(Arc::make_mut(&mut moved.ticket));
        (OFFICE, entry)
    };
    for (office, entry) in [
        ("dalnyaya", entry.clone()),
        with(|ticket| ticket.ticket.number = "П".repeat(300)),
        with(|ticket| ticket.wait_from_ms = i64::MIN),
        with(|ticket| ticket.service = "\0".into()),
    ] {
        assert!(apart.cluster.replay(office, &entry, false).is_some_and(|doubt| !doubt.stands), "{entry:?}");
    }
    assert!(apart.cluster.queue_events.is_empty());
}

#[test]
fn a_ticket_that_a_wrong_clock_dated_later_is_called_today() {
    let mut apart = Partition::of(hall(false));
    let first = take(&mut apart.office);
    serve(&mut apart.office);
    apart.office.now_ms += 3 * DAY_MS;
    take(&mut apart.office);
    for mut entry in apart.journal() {
        // The sync never dates an entry later than the cluster's clock.
        entry.at_ms = entry.at_ms.min(apart.cluster.now_ms);
        assert_eq!(apart.cluster.replay(OFFICE, &entry, false), None);
    }
    let called = call(&mut apart.cluster);
    assert_eq!((called.day, counted(&apart.cluster).served), (first.day, 1));
}

#[test]
fn a_misdated_ticket_opens_a_task_if_its_number_still_waits_in_the_cluster() {
    let mut apart = Partition::of(hall(false));
    take(&mut apart.cluster);
    apart.office.now_ms += 3 * DAY_MS;
    take(&mut apart.office);
    let mut entry = apart.journal().pop().unwrap();
    entry.at_ms = apart.cluster.now_ms;
    let warning = apart.cluster.replay(OFFICE, &entry, false).unwrap();
    assert_eq!((warning.why, warning.stands), (ConflictKind::NameTwice, true));
}

#[test]
fn a_misdated_ticket_of_a_repeated_request_is_not_taken_for_an_earlier_visitors() {
    let mut apart = Partition::of(hall(false));
    let [first, second] = [(); 2].map(|()| take(&mut apart.cluster));
    serve(&mut apart.cluster);
    apart.office.now_ms += 3 * DAY_MS;
    take(&mut apart.office);
    let mut entry = apart.journal().pop().unwrap();
    entry.at_ms = apart.cluster.now_ms;
    apart.cluster.replay(OFFICE, &entry, true);
    let states = [first, second].map(|name| queue(&apart.cluster).ticket(&name).unwrap().state.name());
    assert_eq!(states, ["waiting", "waiting"]);
}

#[test]
fn a_visit_that_syncs_after_its_day_has_closed_counts_as_served() {
    for late_ms in [13 * HOUR_MS, 3 * DAY_MS] {
        let mut world = hall(false);
        world.level = okno_domain::level::PARTIES;
        take(&mut world);
        let mut apart = Partition::of(world);
        serve(&mut apart.office);
        apart.cluster.advance_to(apart.cluster.now_ms + late_ms);
        assert_eq!(counted(&apart.cluster).unserved, 1);
        assert_eq!(apart.conflicts(), []);
        assert_eq!(counted(&apart.cluster), counted(&apart.office));
    }
}
