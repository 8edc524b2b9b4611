//! Tests that no device can use up a day's ticket numbers.

use crate::entities::world::{World, origin};
use okno_domain::queue::{Command, Purpose, Shortage, TicketRef};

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
    assert_eq!(shortages(&world, day), [Shortage { prefix, device: Some("kiosk/kiosk-1".into()) }]);
    assert_eq!(shortages(&world, day.tomorrow().unwrap()), []);

    world.origin = origin("operator", "anna", "");
    for ticket in taken {
        world.queue(OFFICE, &Command::Leave { ticket }).expect("removed");
    }
    assert_eq!(shortages(&world, day), []);
    assert_eq!(take_all(&mut world, "kiosk", "kiosk-1").0.len(), 250);

    let (taken, reason) = take_all(&mut world, "operator", "anna");
    assert_eq!((taken.len(), reason.as_str()), (249, "TICKETS_EXHAUSTED"));
    assert_eq!(shortages(&world, day), [Shortage { prefix, device: None }]);
}
