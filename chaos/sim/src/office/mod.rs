//! Simulates an office with its own server, which loses and regains its WAN link (R-R8, R-R10; ADR 0021).
//! Such a run has no other clients, and lasts [`STEPS_FACTOR`] times its configured steps, because a lease takes
//! seconds to expire.
//!
//! The office server runs production's [`okno_runtime::office::Office`], and nodes respond using production's
//! `Source`. The tasks that `okno-office` and `okno-node` run around these are simulated.

pub mod calls;
pub mod check;
pub mod erasure;
pub mod faults;
pub mod link;
pub mod owners;
pub mod people;
pub mod region;
pub mod server;

use crate::{
    config::{Config, Kind},
    core::stream,
    queue::{Recipient, SimEvent},
    world::World,
};
use okno_runtime::call::CallResult;
use rand::Rng;
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeMap;

/// The factor by which a run with an office is longer than other runs.
pub const STEPS_FACTOR: u64 = 3;
/// The fraction of seeds that have an office.
const SHARE: f64 = 1.0 / 16.0;
/// The tick interval of the office program.
const TICK_US: u64 = 100_000;
/// The numbers of the seed's random streams: `DRAW` decides whether a run has an office, and `OWN` drives the
/// office simulation.
const DRAW: u64 = 1 << 17;
const OWN: u64 = DRAW + 1;

/// Returns true if this run has an office.
pub fn has_office(config: &Config) -> bool {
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
pub enum OfficeEvent {
    Tick,
    /// This person chooses their next call.
    Person(usize),
    /// A request arrives at a node, from an office server or from a client in the cluster's own network.
    Up {
        server: Option<usize>,
        node: usize,
        tag: u64,
        up: link::Up,
    },
    Down {
        server: Option<usize>,
        tag: u64,
        down: link::Down,
    },
    Fault(faults::OfficeFollowUp),
}

/// A node's result for a tagged request.
#[derive(Debug)]
pub enum TaggedResult {
    Command(CallResult),
    /// The result of a ReadIndex request: true if it succeeded.
    Read(bool),
}

/// The state of the office simulation: its servers, its people, and the nodes' work for it.
pub struct OfficeSim {
    rng: ChaCha8Rng,
    /// Every office server created so far. The current one is the last that was not started from a cloned
    /// disk.
    servers: Vec<server::OfficeServer>,
    people: people::People,
    /// The requests that nodes are processing, by their tag on the node.
    jobs: BTreeMap<u64, link::Job>,
    lease: link::Lease,
    owners: owners::OwnerCheck,
    erasures: Option<erasure::Erasures>,
    /// True once a fault has given the cluster a legitimate reason to fence an office server.
    may_fence: bool,
    /// True once the faults have ended.
    healed: bool,
}

impl OfficeSim {
    /// Returns the index of the current office server, if there is one yet.
    fn current(&self) -> Option<usize> {
        self.servers.iter().rposition(|server| !server.stolen)
    }
}

impl World {
    /// Creates the run's office and schedules its first events.
    pub fn begin_office(&mut self, erasure: bool) {
        let mut rng = stream(self.seed, OWN);
        let people = people::People::draw(&mut rng);
        for person in 0..people.all.len() {
            self.office_later(rng.gen_range(1..200_000), OfficeEvent::Person(person));
        }
        self.office_later(TICK_US, OfficeEvent::Tick);
        self.w.watch.office = Some(Default::default());
        let (servers, jobs, lease, owners) = Default::default();
        self.office = Some(Box::new(OfficeSim {
            rng,
            servers,
            people,
            jobs,
            lease,
            owners,
            erasures: erasure.then(erasure::Erasures::default),
            may_fence: false,
            healed: false,
        }));
    }

    fn office_later(&mut self, after_us: u64, event: OfficeEvent) {
        self.w.queue.push(self.w.now + after_us, Recipient::World, SimEvent::Office(Box::new(event)));
    }

    /// Calls `with` with mutable access to both the world and the office, then collects the office checker's
    /// violations.
    fn with_office<T>(&mut self, with: impl FnOnce(&mut Self, &mut OfficeSim) -> T) -> Option<T> {
        let mut office = self.office.take()?;
        let result = with(self, &mut office);
        self.office = Some(office);
        self.w.watch.check_office();
        Some(result)
    }

    pub fn in_office(&mut self, event: OfficeEvent) {
        self.with_office(|world, office| {
            match event {
                OfficeEvent::Tick => {
                    world.office_later(TICK_US, OfficeEvent::Tick);
                    (0..office.servers.len()).for_each(|server| office.tick(world, server));
                    office.check_lease(world);
                    office.erase(world);
                }
                OfficeEvent::Person(person) => office.start_call(world, person),
                OfficeEvent::Up { server, node, tag, up } => office.at_node(world, (server, tag), node, up),
                OfficeEvent::Down { server, tag, down } => office.on_response(world, server, tag, down),
                OfficeEvent::Fault(later) => office.continue_fault(world, later),
            }
            (0..office.people.all.len()).for_each(|person| office.advance_call(world, person));
        });
    }

    /// Lets the nodes continue their work for the office. Called after every event.
    pub fn poll_office(&mut self) {
        if self.office.as_ref().is_some_and(|office| !office.jobs.is_empty()) {
            self.with_office(|world, office| office.work(world));
        }
        if self.office.is_some() {
            self.w.tagged_results.clear();
        }
    }

    /// Writes a line to the readable trace.
    fn log_office(&mut self, what: impl FnOnce() -> String) {
        if self.w.trace.is_enabled() {
            self.w.trace.log(self.w.now, format_args!("OFFICE {}", what()));
        }
    }
}
