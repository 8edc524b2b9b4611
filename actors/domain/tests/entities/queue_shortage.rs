//! Tests that no device can use up a day's ticket numbers, or its slots.

use crate::entities::world::{World, moment, origin};
use okno_domain::{
    directory::{self, DayHours, ExternalSystem, QueueSettings},
    entity::Entity,
    queue::{
        Booking, BookingRef, BookingState, Command, ExternalEvent, ExternalEventKind, Part, Purpose, Queue,
        Root, SeenEvent, Shortage, TicketRef,
    },
    time::MINUTE_MS,
};
use std::sync::Arc;

const OFFICE: &str = "tikhaya";

/// Takes tickets as this caller until it is refused, and returns them with the reason.
fn take_all(world: &mut World, kind: &str, id: &str) -> (Vec<TicketRef>, String) {
    world.origin = origin(kind, id, "");
    let command =
        Command::TakeTicket { purpose: Purpose::Apply, service: String::new(), category: String::new() };
    let mut taken = Vec::new();
    loop {
        match world.queue(OFFICE, &command) {
            Ok(reply) => taken.push(reply.ticket().expect("a ticket").ticket.clone()),
            Err(refusal) => return (taken, refusal.reason),
        }
    }
}

#[test]
fn a_looping_kiosk_leaves_half_of_the_numbers_and_works_again_once_its_tickets_are_removed() {
    let mut world = World::with_office();
    let (taken, reason) = take_all(&mut world, "kiosk", "kiosk-1");
    assert_eq!((taken.len(), reason.as_str()), (500, "DEVICE_TICKETS_LIMIT"));
    let (day, prefix) = (taken[0].day, taken[0].number.chars().next().unwrap());
    let shortages = |world: &World, day| world.queues[OFFICE].state.shortages(day);
    assert_eq!(
        shortages(&world, day),
        [Shortage { prefix, caller: "kiosk/kiosk-1".into(), is_none_left: false }]
    );
    assert_eq!(shortages(&world, day.tomorrow().unwrap()), []);

    world.origin = origin("operator", "anna", "");
    for ticket in taken {
        world.queue(OFFICE, &Command::Leave { ticket }).expect("removed");
    }
    assert_eq!(shortages(&world, day), []);
    assert_eq!(take_all(&mut world, "kiosk", "kiosk-1").0.len(), 250);

    let (taken, reason) = take_all(&mut world, "operator", "anna");
    assert_eq!((taken.len(), reason.as_str()), (249, "TICKETS_EXHAUSTED"));
    assert_eq!(
        shortages(&world, day),
        [Shortage { prefix, caller: "kiosk/kiosk-1".into(), is_none_left: true }]
    );
}

#[test]
fn a_workstation_that_removes_each_ticket_it_takes_leaves_half_of_the_numbers_too() {
    let mut world = World::with_office();
    world.origin = origin("workstation", "ws-1", "");
    let take =
        Command::TakeTicket { purpose: Purpose::Apply, service: String::new(), category: String::new() };
    let mut taken = 0;
    while let Ok(reply) = world.queue(OFFICE, &take) {
        let ticket = reply.ticket().expect("a ticket").ticket.clone();
        world.queue(OFFICE, &Command::Leave { ticket }).expect("removed");
        taken += 1;
    }
    assert_eq!(taken, 500);
}

/// Lets a caller of this kind ask for every slot of these services on four days, and returns how many it gets on each.
/// It pauses for `pause_ms` before each call.
fn book_all(kind: &str, by_windows: bool, services: &[&str], pause_ms: i64) -> [usize; 4] {
    let mut world = World::with_office();
    // Twelve hours have 48 slots of 15 minutes. Half of the time of two windows holds as many visits.
    let hours =
        (1..=7).map(|weekday| DayHours { weekday, opens_minute: 480, closes_minute: 1_200 }).collect();
    let mut settings = QueueSettings { office: OFFICE.into(), hours, ..QueueSettings::default() };
    settings.booking.capacity.by_windows = by_windows;
    world.origin = origin("admin", "root", "");
    world.directory(&directory::Command::PutQueueSettings(Box::new(settings))).unwrap();
    world.level = okno_domain::level::ACCESS;
    world.directory(&directory::Command::SetMode { strict: kind == "portal" }).unwrap();
    let id = if kind == "operator" { "anna".to_owned() } else { format!("{kind}-1") };
    world.origin = origin(kind, &id, "");
    [3, 4, 5, 6].map(|day| {
        let slots = (0..48).map(|slot| moment(&format!("2026-03-0{day}T08:00")) + slot * 15 * MINUTE_MS);
        let book = |(service, slot_ms): (&&str, i64)| {
            let (category, reference) = Default::default();
            Command::Book {
                purpose: Purpose::Apply,
                service: (*service).into(),
                category,
                slot_ms,
                reference,
            }
        };
        let wishes = services.iter().flat_map(|service| slots.clone().map(move |slot_ms| (service, slot_ms)));
        let booked = wishes.filter(|wish| {
            world.now_ms += pause_ms;
            world.queue(OFFICE, &book(*wish)).is_ok()
        });
        booked.count()
    })
}

#[test]
fn a_caller_with_a_hundred_pending_bookings_leaves_half_of_each_further_day() {
    assert_eq!(book_all("kiosk", false, &[""], 0), [48, 48, 24, 24]);
    assert_eq!(book_all("kiosk", true, &["", "paper"], 0), [48, 48, 24, 24]);
    assert_eq!(book_all("portal", true, &["", "paper"], 0), [48, 48, 24, 24]);
}

#[test]
fn an_officer_may_book_every_slot_but_a_loop_with_the_same_certificate_may_not() {
    assert_eq!(book_all("operator", false, &[""], 10_000), [48, 48, 48, 48]);
    assert_eq!(book_all("operator", false, &[""], 1_000), [48, 48, 48, 24]);
}

#[test]
fn a_kiosk_that_books_every_service_leaves_half_of_the_room_for_bookings() {
    let mut world = World::with_office();
    let mut answer = |held: usize, id: &str| {
        let parts = (0..held).map(|n| {
            let booking = Booking {
                booking: BookingRef { day: "2026-03-03".parse().unwrap(), code: format!("{n:06}") },
                purpose: Purpose::Apply,
                service: format!("service-{n}"),
                category: String::new(),
                slot_ms: moment("2026-03-03T12:00"),
                lapses_ms: moment("2026-03-03T12:15"),
                reference: String::new(),
                booked_ms: world.now_ms,
                booked_by: origin("kiosk", "kiosk-1", "").principal,
                state: BookingState::Booked,
                guest: None,
            };
            (booking.booking.part_name(), Part::Booking(Arc::new(booking)))
        });
        let queue = Queue::load(OFFICE, Root::default(), parts.collect());
        let (service, category, reference) = Default::default();
        let slot_ms = moment("2026-03-04T12:00");
        let book = Command::Book { purpose: Purpose::Apply, service, category, slot_ms, reference };
        world.origin = origin("kiosk", id, "");
        world.in_queue(OFFICE, |context| queue.decide(&book, context).err().map(|refusal| refusal.reason))
    };
    assert_eq!(answer(9_999, "kiosk-1"), None);
    assert_eq!(answer(10_000, "kiosk-1").as_deref(), Some("QUOTA_EXCEEDED"));
    assert_eq!(answer(10_000, "kiosk-2"), None);
}

#[test]
fn a_queue_system_that_reports_in_a_loop_does_not_stop_another() {
    let mut world = World::with_office();
    let system = |name: &str| ExternalSystem { system: name.into(), connectors: vec![name.into()] };
    let outside = ["looping", "second", "sound"].map(system).to_vec();
    let settings = QueueSettings { office: OFFICE.into(), outside, ..QueueSettings::default() };
    world.origin = origin("admin", "root", "");
    world.directory(&directory::Command::PutQueueSettings(Box::new(settings))).unwrap();
    let mut answer = |reported: &[(&str, usize)], system: &str| {
        let (day, at_ms) = ("2026-03-02".parse().unwrap(), world.now_ms);
        let earlier = reported.iter().flat_map(|&(system, count)| (0..count).map(move |n| (system, n)));
        let parts = earlier.map(|(system, n)| {
            let seen =
                SeenEvent { day, system: system.into(), id: n.to_string(), ticket: None, happened_ms: at_ms };
            (seen.part_name(), Part::Seen(Arc::new(seen)))
        });
        let queue = Queue::load(OFFICE, Root::default(), parts.collect());
        let (service, category) = Default::default();
        let happened = ExternalEventKind::Registered { purpose: Purpose::Apply, service, category };
        let event =
            ExternalEvent { system: system.into(), id: "new".into(), ticket: "N1".into(), at_ms, happened };
        world.origin = origin("connector", system, "");
        let report = Command::Outside(event);
        world.in_queue(OFFICE, |context| queue.decide(&report, context).err().map(|refusal| refusal.reason))
    };
    assert_eq!(answer(&[("looping", 19_999)], "looping"), None);
    assert_eq!(answer(&[("looping", 20_000)], "looping").as_deref(), Some("OUTSIDE_LIMIT"));
    assert_eq!(answer(&[("looping", 20_000), ("sound", 9_999)], "sound"), None);
    assert_eq!(answer(&[("looping", 20_000), ("second", 10_000)], "sound").as_deref(), Some("OUTSIDE_LIMIT"));
}

#[test]
fn a_looping_workstation_does_not_stop_the_consultations_of_an_officer() {
    let mut world = World::with_office();
    world.level = okno_domain::level::NUMBERS;
    let (about, window, service, note) = Default::default();
    let consult = Command::Consult { about, window, ticket: None, service, note };
    let recorded = [("workstation", "ws-1"), ("operator", "anna")].map(|(kind, id)| {
        world.origin = origin(kind, id, "");
        std::iter::from_fn(|| world.queue(OFFICE, &consult).ok()).count()
    });
    assert_eq!(recorded, [1_000, 100]);
}
