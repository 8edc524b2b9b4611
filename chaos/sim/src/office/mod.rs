//! An office with a machine of its own, which loses and regains its line (R-R8, R-R10; ADR 0021). Such a run has no other clients,
//! and lasts [`LONGER`] times its steps: a lease takes seconds.
//!
//! The machine runs production's [`okno_runtime::office::Office`], and nodes answer it by production's `Source`. What
//! `okno-office` and `okno-node` do around these in tasks is the simulator's own.
//!
//! | module | holds |
//! |---|---|
//! | [`machine`] | a machine: disk, clock, program, its asks |
//! | [`calls`] | a call from its first attempt to its answer: passed on, held, made again alone |
//! | [`line`] | the line, what nodes do with what comes over it, the lease |
//! | [`people`], [`region`] | who asks for what, in the office and elsewhere; where they do |
//! | [`faults`] | what goes wrong |
//! | [`judge`] | commits and stores in the words of the ledger; the end |

pub mod calls;
pub mod faults;
pub mod judge;
pub mod line;
pub mod machine;
pub mod people;
pub mod region;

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

/// So many times longer than others is a run with an office.
pub const LONGER: u64 = 3;
/// Share of the seeds that have one.
const SHARE: f64 = 1.0 / 16.0;
/// As often as the program lets time pass.
const TICK_US: u64 = 100_000;
/// Streams of randomness.
const DRAW: u64 = 1 << 17;
const OWN: u64 = DRAW + 1;

/// Has this run an office?
pub fn is_in(config: &Config) -> bool {
    let drawn =
        || config.kinds.iter().any(|kind| kind.is_of_office()) && stream(config.seed, DRAW).gen_bool(SHARE);
    config.office.unwrap_or_else(drawn)
}

impl Kind {
    /// It happens only in runs with an office.
    pub fn is_of_office(self) -> bool {
        (Self::LineCut..=Self::DiskCopied).contains(&self)
    }
}

/// What happens in an office's part of the world.
#[derive(Debug)]
pub enum Happening {
    Tick,
    /// Somebody looks what to do next.
    Person(usize),
    /// It comes to a node, from a machine or from somebody in the cluster's own network.
    Up {
        machine: Option<usize>,
        node: usize,
        tag: u64,
        up: line::Up,
    },
    Down {
        machine: Option<usize>,
        tag: u64,
        down: line::Down,
    },
    Fault(faults::Later),
}

/// What a node has come to with a tag.
#[derive(Debug)]
pub enum Told {
    Command(CallResult),
    /// Whether the ReadIndex succeeded.
    Read(bool),
}

/// See the module.
pub struct Offices {
    rng: ChaCha8Rng,
    /// Every machine that there was; the last that is not stolen is the office's.
    machines: Vec<machine::Machine>,
    people: people::People,
    /// What nodes work on, by its tag there.
    jobs: BTreeMap<u64, line::Job>,
    lease: line::Lease,
    /// A fault has given the cluster cause to fence a machine.
    may_fence: bool,
    /// The faults have ended.
    healed: bool,
}

impl Offices {
    /// The office's machine, once there is one.
    fn current(&self) -> Option<usize> {
        self.machines.iter().rposition(|machine| !machine.stolen)
    }
}

impl World {
    /// Gives the run its office.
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

    /// Lends the office to what needs it and the world together.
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

    /// After every event: nodes go on with what they do for the office.
    pub fn look_at_office(&mut self) {
        if self.office.as_ref().is_some_and(|office| !office.jobs.is_empty()) {
            self.with_office(|world, office| office.work(world));
        }
        self.w.told.clear();
    }

    /// A line of the readable trace.
    fn note(&mut self, what: impl FnOnce() -> String) {
        if self.w.trace.on() {
            self.w.trace.say(self.w.now, format_args!("OFFICE {}", what()));
        }
    }
}
