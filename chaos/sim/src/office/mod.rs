//! Simulates an office with its own server, which loses and regains its WAN link (R-R8, R-R10; ADR 0021).
//! Such a run has no other clients, and lasts [`LONGER`] times its configured steps, because a lease takes
//! seconds to expire.
//!
//! The office server runs production's [`okno_runtime::office::Office`], and nodes respond using production's
//! `Source`. The tasks that `okno-office` and `okno-node` run around these are simulated.

pub mod calls;
pub mod check;
pub mod faults;
pub mod link;
pub mod people;
pub mod region;
pub mod server;

use crate::{
    config::{Config, Kind},
    core::stream,
    queue::{To, What},
    world::World,
};
use okno_runtime::call::CallResult;
use rand::Rng;
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeMap;

/// The factor by which a run with an office is longer than other runs.
pub const LONGER: u64 = 3;
/// The fraction of seeds that have an office.
const SHARE: f64 = 1.0 / 16.0;
/// The tick interval of the office program.
const TICK_US: u64 = 100_000;
/// Random stream numbers.
const DRAW: u64 = 1 << 17;
const OWN: u64 = DRAW + 1;

/// Returns true if this run has an office.
pub fn is_in(config: &Config) -> bool {
    let drawn =
        || config.kinds.iter().any(|kind| kind.is_of_office()) && stream(config.seed, DRAW).gen_bool(SHARE);
    config.office.unwrap_or_else(drawn)
}

impl Kind {
    /// Returns true if this kind of fault occurs only in runs with an office.
    pub fn is_of_office(self) -> bool {
        (Self::LineCut..=Self::DiskCopied).contains(&self)
    }
}

/// An event of the office simulation.
#[derive(Debug)]
pub enum Happening {
    Tick,
    /// This person chooses their next call.
    Person(usize),
    /// A request arrives at a node, from an office server or from a client in the cluster's own network.
    Up {
        machine: Option<usize>,
        node: usize,
        tag: u64,
        up: link::Up,
    },
    Down {
        machine: Option<usize>,
        tag: u64,
        down: link::Down,
    },
    Fault(faults::Later),
}

/// A node's result for a tagged request.
#[derive(Debug)]
pub enum Told {
    Command(CallResult),
    /// The result of a ReadIndex request: true if it succeeded.
    Read(bool),
}

/// The state of the office simulation: its servers, its people, and the nodes' work for it.
pub struct Offices {
    rng: ChaCha8Rng,
    /// Every office server created so far. The last one that is not stolen is the current one.
    machines: Vec<server::Machine>,
    people: people::People,
    /// The requests that nodes are processing, by their tag on the node.
    jobs: BTreeMap<u64, link::Job>,
    lease: link::Lease,
    /// True once a fault has given the cluster a legitimate reason to fence an office server.
    may_fence: bool,
    /// True once the faults have ended.
    healed: bool,
}

impl Offices {
    /// Returns the index of the current office server, if there is one yet.
    fn current(&self) -> Option<usize> {
        self.machines.iter().rposition(|machine| !machine.stolen)
    }
}

impl World {
    /// Creates the run's office and schedules its first events.
    pub fn begin_office(&mut self) {
        let mut rng = stream(self.seed, OWN);
        let people = people::People::draw(&mut rng);
        for person in 0..people.all.len() {
            self.office_later(rng.gen_range(1..200_000), Happening::Person(person));
        }
        self.office_later(TICK_US, Happening::Tick);
        self.w.watch.office = Some(Default::default());
        let (machines, jobs, lease) = Default::default();
        self.office =
            Some(Box::new(Offices { rng, machines, people, jobs, lease, may_fence: false, healed: false }));
    }

    fn office_later(&mut self, after_us: u64, happening: Happening) {
        self.w.queue.push(self.w.now + after_us, To::World, What::Office(Box::new(happening)));
    }

    /// Calls `with` with mutable access to both the world and the office, then collects the office checker's
    /// violations.
    fn with_office<T>(&mut self, with: impl FnOnce(&mut Self, &mut Offices) -> T) -> Option<T> {
        let mut office = self.office.take()?;
        let result = with(self, &mut office);
        self.office = Some(office);
        self.w.watch.judge_office();
        Some(result)
    }

    pub fn in_office(&mut self, happening: Happening) {
        self.with_office(|world, office| {
            match happening {
                Happening::Tick => {
                    world.office_later(TICK_US, Happening::Tick);
                    (0..office.machines.len()).for_each(|machine| office.tick(world, machine));
                    office.keep_lease(world);
                }
                Happening::Person(person) => office.think(world, person),
                Happening::Up { machine, node, tag, up } => office.at_node(world, (machine, tag), node, up),
                Happening::Down { machine, tag, down } => office.came_down(world, machine, tag, down),
                Happening::Fault(later) => office.go_on(world, later),
            }
            (0..office.people.all.len()).for_each(|person| office.carry_on(world, person));
        });
    }

    /// Lets the nodes continue their work for the office. Called after every event.
    pub fn look_at_office(&mut self) {
        if self.office.as_ref().is_some_and(|office| !office.jobs.is_empty()) {
            self.with_office(|world, office| office.work(world));
        }
        self.w.told.clear();
    }

    /// Writes a line to the readable trace.
    fn note(&mut self, what: impl FnOnce() -> String) {
        if self.w.trace.on() {
            self.w.trace.say(self.w.now, format_args!("OFFICE {}", what()));
        }
    }
}
