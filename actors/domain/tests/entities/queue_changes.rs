//! Tests how queues handle catalogue changes after visits were booked, and older catalogues whose services
//! use a prefix reserved for a purpose.

use crate::entities::world::{World, origin};
use okno_domain::{
    catalogue::{self, Calendar, Holiday},
    entity::{Context, Entity, EntityRef, EventMeta, Kind},
    level,
    queue::{Command, Hindrance, Purpose, Queue, Reply},
    time::local_hour_ms,
};
use std::sync::Arc;

const OFFICE: &str = "tikhaya";

fn put(world: &mut World, part: catalogue::Part) {
    let meta = EventMeta { time_ms: world.now_ms, origin: world.origin.clone() };
    world.catalogue.evolve(&catalogue::Event::Put(part), &meta);
}

fn hindrances(world: &World) -> Vec<Hindrance> {
    let this = EntityRef { kind: Kind::Queue, id: OFFICE.into() };
    let context = Context {
        this: &this,
        now_ms: world.now_ms,
        origin: &world.origin,
        request_id: uuid::Uuid::nil(),
        catalogue: &world.catalogue,
        directory: &world.directory.state,
        level: world.level,
        fence: Default::default(),
    };
    let queue: &Queue = &world.queues[OFFICE].state;
    queue.hindered(None, &context).into_iter().map(|(_, why)| why).collect()
}

#[test]
fn a_later_calendar_or_catalogue_flags_affected_bookings() {
    let mut world = World::with_office();
    world.level = level::CALENDARS;
    let day = jiff::civil::date(2026, 3, 5);
    let book = Command::Book {
        purpose: Purpose::Apply,
        service: "paper".into(),
        category: String::new(),
        slot_ms: local_hour_ms(day, 12, crate::entities::world::OFFSET_MINUTES),
        reference: String::new(),
    };
    world.queue(OFFICE, &book).expect("a working day");
    assert_eq!(hindrances(&world), []);

    let before = world.catalogue.calendar(2026, "").expect("the fixture has it").clone();
    let mut later: Calendar = before.clone();
    later.holidays.push(Holiday { date: day, name: "День города".into() });
    put(&mut world, catalogue::Part::Calendar(Arc::new(later)));
    assert_eq!(hindrances(&world), [Hindrance::Closed]);
    put(&mut world, catalogue::Part::Calendar(Arc::new(before)));

    let mut service = world.catalogue.service("paper").expect("the fixture has it").clone();
    service.active = false;
    put(&mut world, catalogue::Part::Service(Arc::new(service)));
    assert_eq!(hindrances(&world), [Hindrance::ServiceEnded]);
}

/// An earlier release accepted services with the prefix reserved for collecting results.
#[test]
fn a_results_window_calls_visitors_collecting_results() {
    let mut world = World::with_office();
    world.level = level::CALENDARS;
    let mut service = world.catalogue.service("paper").expect("the fixture has it").clone();
    service.group = Purpose::CollectResult.prefix().into();
    put(&mut world, catalogue::Part::Service(Arc::new(service)));
    let window = |number: &str, groups: &[char]| okno_domain::directory::Window {
        office: OFFICE.into(),
        number: number.into(),
        ticket_groups: groups.iter().map(char::to_string).collect(),
        workstation: String::new(),
        scanner: None,
    };
    let put_window = |world: &mut World, window| {
        let officer = std::mem::replace(&mut world.origin, origin("admin", "root", ""));
        world.directory(&okno_domain::directory::Command::PutWindow(window)).expect("a good window");
        world.origin = officer;
    };
    put_window(&mut world, window("1", &['Р']));
    let take = |purpose| Command::TakeTicket { purpose, service: "paper".into(), category: String::new() };
    let ticket = |reply: Reply| reply.ticket().expect("a ticket").ticket.number.clone();
    let call = |window: &str| Command::CallNext { window: window.into() };

    let applies = ticket(world.queue(OFFICE, &take(Purpose::Apply)).expect("open"));
    let collects = ticket(world.queue(OFFICE, &take(Purpose::CollectResult)).expect("open"));
    assert_eq!((applies.as_str(), collects.as_str()), ("У001", "Р001"));
    assert_eq!(ticket(world.queue(OFFICE, &call("1")).expect("somebody waits")), collects);
    assert_eq!(ticket(world.queue(OFFICE, &call("2")).expect("somebody waits")), applies);

    // If no window serves visitors without a service, the old prefix is the only way to be called.
    put_window(&mut world, window("2", &['Б']));
    assert_eq!(ticket(world.queue(OFFICE, &take(Purpose::Apply)).expect("open")), "Р002");
}
