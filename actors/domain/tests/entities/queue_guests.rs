//! Tests slots that follow the windows, and the bookings that visitors make themselves.

use crate::entities::world::{World, moment, origin};
use okno_domain::{
    catalogue,
    directory::{self, PlannedBreak, QueueSettings},
    level,
    notice::{Occasion, Rules},
    queue::{
        Booking, BookingState, Command, Event, GuestBooking, GuestCommand, Purpose, Recipient, Reply,
        TextState,
        guests::{
            CODES_PER_PHONE_MAX, GUESSES_MAX, MOVES_MAX, PENDING_PER_ADDRESS_MAX, PENDING_PER_PHONE_MAX,
        },
    },
    time::{HOUR_MS, MINUTE_MS},
};
use std::sync::Arc;

const OFFICE: &str = "tikhaya";
const PHONE: &str = "+79000000001";

/// Returns an office with two windows whose slots follow them, as the public pages reach it.
fn office(change: impl FnOnce(&mut QueueSettings)) -> World {
    let mut world = World::with_office();
    world.level = level::VISITORS;
    let mut settings = QueueSettings { office: OFFICE.into(), ..QueueSettings::default() };
    settings.booking.capacity.by_windows = true;
    change(&mut settings);
    world.origin = origin("admin", "root", "");
    world.directory(&directory::Command::PutQueueSettings(Box::new(settings))).unwrap();
    world.origin = origin("node", "1", "");
    world.directory(&directory::Command::CreateKey([7; 32].into())).unwrap();
    world.origin = origin("portal", "receipt", "");
    world
}

fn with_gateway() -> World {
    let mut world = office(|_| ());
    let rules = Rules::read(include_str!("../../../../ops/notices/rules.toml")).unwrap();
    let visitor = std::mem::replace(&mut world.origin, origin("admin", "root", ""));
    world.load(catalogue::Command::LoadNotices(Arc::new(rules))).unwrap();
    world.origin = visitor;
    world
}

/// Returns the slot that begins `hours` after noon on Thursday.
fn slot(hours: usize) -> i64 {
    moment("2026-03-05T12:00") + hours as i64 * HOUR_MS
}

/// Runs a command. The error is the exceeded limit, or else the reason.
fn run(world: &mut World, command: GuestCommand) -> Result<Reply, String> {
    let reply = world.queue(OFFICE, &Command::Guest(command));
    reply.map_err(|refusal| refusal.details.get("limit").unwrap_or(&refusal.reason).clone())
}

fn recipient() -> Recipient {
    Recipient { phone: PHONE.into(), page: String::new() }
}

fn book(world: &mut World, address: &str, slot_ms: i64, code: &str) -> Result<Reply, String> {
    let booking = GuestBooking {
        purpose: Purpose::Apply,
        service: "paper".into(),
        slot_ms,
        case_number: String::new(),
        address: address.into(),
        code: code.into(),
        to: recipient(),
    };
    run(world, GuestCommand::Book(Box::new(booking)))
}

fn booked(reply: Result<Reply, String>) -> Arc<Booking> {
    match reply {
        Ok(Reply::Booking(booking)) => booking,
        other => panic!("{other:?} is no booking"),
    }
}

/// Asks for a code two minutes later, and returns it.
fn code(world: &mut World) -> Result<String, String> {
    world.advance_to(world.now_ms + 2 * MINUTE_MS);
    run(world, GuestCommand::SendCode { phone: "8 900 000-00-01".into(), address: "one".into() })?;
    let key = world.directory.state.key().unwrap();
    Ok(key.phone_code(OFFICE, key.visitor_hash(PHONE), world.now_ms))
}

#[test]
fn slots_follow_the_windows_the_breaks_and_the_walk_in_share() {
    let seats = |by_windows, walk_in_percent, resting: &[&str]| {
        let pause = |window: &&str| PlannedBreak {
            window: (*window).into(),
            from_minute: 12 * 60,
            until_minute: 13 * 60,
        };
        let breaks = resting.iter().map(pause).collect();
        let mut world = office(|settings| {
            settings.booking.capacity = directory::Capacity { by_windows, walk_in_percent, breaks }
        });
        (0..4).filter(|n| book(&mut world, &n.to_string(), slot(0), "").is_ok()).count()
    };
    assert_eq!([seats(true, 0, &[]), seats(true, 50, &[]), seats(false, 0, &[])], [2, 1, 1]);
    assert_eq!([seats(true, 0, &["1"]), seats(true, 0, &["1", "2"])], [1, 0]);
}

#[test]
fn an_address_holds_few_bookings_and_a_booking_moves_few_times() {
    let mut world = office(|_| ());
    let first = booked(book(&mut world, "one", slot(0), ""));
    for hours in 1..PENDING_PER_ADDRESS_MAX {
        booked(book(&mut world, "one", slot(hours), ""));
    }
    assert_eq!(book(&mut world, "one", slot(6), ""), Err("address".into()));
    assert_eq!(book(&mut world, "two", slot(0), ""), Err("SLOT_TAKEN".into()));

    let id = first.guest.unwrap().id;
    let to = |slot_ms| GuestCommand::Move { id, slot_ms, to: Recipient::default() };
    assert_eq!(run(&mut world, to(slot(1))), Err("SLOT_TAKEN".into()));
    assert_eq!(
        world.queues[OFFICE].state.guest_booking(id),
        Some(&*first),
        "a refused move keeps the booking"
    );
    for moves in 0..usize::from(MOVES_MAX) {
        booked(run(&mut world, to(slot(24 + moves))));
    }
    assert_eq!(run(&mut world, to(slot(7))), Err("moves".into()));
    booked(book(&mut world, "two", slot(0), ""));

    run(&mut world, GuestCommand::Cancel { id }).unwrap();
    let state = &world.queues[OFFICE].state.guest_booking(id).unwrap().state;
    assert!(matches!(state, BookingState::Cancelled { .. }), "{state:?}");
    booked(book(&mut world, "one", slot(6), ""));
}

#[test]
fn codes_guesses_and_bookings_of_a_number_are_bounded() {
    let mut world = with_gateway();
    assert_eq!(book(&mut world, "one", slot(0), "123456"), Err("PHONE_CODE_VOID".into()));
    let right = code(&mut world).unwrap();
    for guesses_left in (0..GUESSES_MAX).rev() {
        assert_eq!(book(&mut world, "one", slot(0), "1"), Ok(Reply::CodeWrong { guesses_left }));
    }
    assert_eq!(book(&mut world, "one", slot(0), &right), Err("PHONE_CODE_VOID".into()));

    for hours in 0..PENDING_PER_PHONE_MAX {
        let right = code(&mut world).unwrap();
        booked(book(&mut world, &hours.to_string(), slot(hours), &right));
        assert_eq!(
            book(&mut world, "one", slot(8), &right),
            Err("PHONE_CODE_VOID".into()),
            "a code works once"
        );
    }
    let right = code(&mut world).unwrap();
    assert_eq!(book(&mut world, "another", slot(8), &right), Err("phone".into()));
    assert_eq!(usize::from(CODES_PER_PHONE_MAX), PENDING_PER_PHONE_MAX + 2);
    assert_eq!(code(&mut world), Err("codes".into()));
    run(&mut world, GuestCommand::SendCode { phone: PHONE.into(), address: "account clerk".into() })
        .expect("staff get more codes");
}

#[test]
fn only_a_standing_booking_is_reminded_and_the_number_does_not_stay() {
    let mut world = with_gateway();
    let [kept, cancelled] = [0, 1].map(|hours| {
        let right = code(&mut world).unwrap();
        booked(book(&mut world, "one", slot(hours), &right))
    });
    run(&mut world, GuestCommand::Cancel { id: cancelled.guest.unwrap().id }).unwrap();
    world.advance_to(slot(2));
    let reminded: Vec<_> = world
        .queue_events
        .iter()
        .filter_map(|(at_ms, event)| {
            let Event::Texted(texted) = event else { return None };
            let text = &texted.text;
            let is_sent = text.occasion == Occasion::BookingReminder && text.state == TextState::Sending;
            is_sent.then(|| (*at_ms, text.booking.clone()))
        })
        .collect();
    assert_eq!(reminded, [(slot(0) - 24 * HOUR_MS, kept.booking.code.clone())]);

    let has_number = |bytes: &Vec<u8>| bytes.windows(10).any(|digits| digits == b"9000000001");
    assert!(!has_number(&bincode::serialize(&world.queue_events).unwrap()), "the journal has the number");
    assert!(world.bodies.values().any(has_number));
    world.advance_to(slot(72));
    assert!(!world.bodies.values().any(has_number));
}
