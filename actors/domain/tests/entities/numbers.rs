//! Tests case numbers across a region, with several offices, many blocks and restores.

use crate::entities::world::{World, origin};
use okno_domain::{
    case::{Command, Opening},
    level,
    number::{BLOCK, CaseNumber},
    people::{Applicant, Person},
};
use std::collections::BTreeMap;

const OFFICES: [&str; 2] = ["tikhaya", "shumnaya"];

/// Opens cases in each office in turn, and checks that each gets a number that no other case ever had.
fn open(world: &mut World, cases: u64, given: &mut BTreeMap<CaseNumber, String>) {
    let applicant = Applicant::Person(Person::default());
    for (_, office) in (0..cases).zip(OFFICES.into_iter().cycle()) {
        let (id, reply) = world.open(&Command::from(Opening::new(office, "paper", [applicant.clone()])));
        reply.expect("a good case");
        let number = world.cases[&id].state.head().number.expect("reserved when it is opened");
        assert_eq!(given.insert(number, id), None, "{number} was given twice");
    }
}

#[test]
fn no_number_is_given_twice_by_any_office_or_after_any_restore() {
    let mut world = World::with_office();
    world.origin = origin("admin", "root", "");
    world.put_office("shumnaya", &[]);
    world.level = level::NUMBERS;
    world.origin = origin("portal", "region", "");
    let mut given = BTreeMap::new();
    open(&mut world, 2 * BLOCK + 10, &mut given);
    let backup = world.clone();
    open(&mut world, 100, &mut given);
    for generation in 2..=3 {
        world = backup.clone();
        world.generation = generation;
        // Requests after a restore have new ids, and so do the cases that they open.
        world.forget_requests(generation);
        open(&mut world, 50, &mut given);
    }
    assert_eq!(world.queues["tikhaya"].state.numbers().waiting, Vec::<String>::new());
}
