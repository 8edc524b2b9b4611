//! Erases some of the office's cases while the office works on them offline, and checks that nothing of their
//! applicants remains (ADR 0024).
//!
//! These cases are apart from the people's, whose work the office checker expects to find. Each has a secret: a
//! name that appears nowhere else, and that the check searches for in the bytes of every row.

use super::{
    OfficeSim,
    region::{self, OFFICE, SERVICES},
};
use crate::{
    monitor::Stats,
    node::{Process, shards::Handle},
    world::World,
};
use okno_checks::invariants::Invariant;
use okno_domain::{
    case::{self, DocumentForm, Opening},
    entity::{Kind, Origin},
    erasure::{Ground, Order},
    people::{Applicant, Person, PersonName},
    registry::AnyCommand,
};
use okno_runtime::{call::Call, office::Route, query::Snapshot, work::entity_key};
use okno_storage::{
    commit::{Commit, SystemOp},
    engine::{Cf, Read},
    error::StorageError,
    keys,
};
use rand::{Rng, seq::SliceRandom};
use std::{collections::BTreeMap, ops::ControlFlow, time::Instant};

const PREFIX: &str = "erasable-";
/// The number of erasable cases in a run. Each secret ends in its own letter.
const CASES: u8 = 24;

#[derive(Default)]
pub struct Erasures {
    opened: u8,
    /// The erased cases, each with an index at which the leader had its tombstone.
    erased: BTreeMap<u8, u64>,
}

pub fn is_erasable(id: &str) -> bool {
    id.starts_with(PREFIX)
}

fn id(case: u8) -> String {
    format!("{PREFIX}{case}")
}

/// Returns a case's secret in capitals, as index keys hold names.
fn secret(case: u8) -> String {
    let letter = "АБВГДЕЖЗИКЛМНОПРСТУФХЦЧШ".chars().nth(case.into()).unwrap_or('Я');
    format!("СТИРАЕМОВ{letter}")
}

/// Counts erasures, and the offline actions that an erased case consumed.
pub fn count(stats: &mut Stats, commit: &Commit) {
    if is_erasable(commit.entity.id()) && commit.entity.kind() == Kind::Case.name() {
        let to_sync =
            commit.sent.iter().filter(|sent| sent.key.target.kind() == Kind::Outpost.name()).count();
        stats.erased += u64::from(commit.rows.iter().any(|row| row.table == keys::TABLE_BY_INDEX));
        stats.discarded += u64::from(commit.events.is_empty() && to_sync == 2);
    }
}

/// Returns the next redaction. Like a purge, it also covers the tasks that late reports opened.
fn next_redaction(live: &Process) -> Result<Option<SystemOp>, StorageError> {
    let view = live.reader.view();
    let sync = entity_key(&region::entity(Kind::Outpost, OFFICE)).ok();
    let through = sync.map(|key| view.last_of(&key)).transpose()?.flatten().map_or(0, |row| row.index);
    Snapshot::of(view)?.next_redaction(through)
}

/// Returns the first column family in which a key or value holds the text.
fn find(read: &dyn Read, families: impl IntoIterator<Item = Cf>, text: &str) -> Option<Cf> {
    let holds = |bytes: &[u8]| bytes.windows(text.len()).any(|window| window == text.as_bytes());
    families.into_iter().find(|cf| {
        let mut found = false;
        // Other checks report a store that cannot be read.
        drop(read.scan(*cf, &[], keys::END, &mut |key, value| {
            found = holds(key) || holds(value);
            if found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        }));
        found
    })
}

impl OfficeSim {
    /// Runs one tick: works on an erasable case in the office and on the leader, and continues the redaction.
    pub(super) fn erase(&mut self, world: &mut World) {
        let Some(mut erasures) = self.erasures.take() else { return };
        let recent: Vec<u8> = (erasures.opened.saturating_sub(3)..erasures.opened).collect();
        let offline = self.current().filter(|at| self.servers[*at].route(&world.w) == Some(Route::Local));
        if let (Some(at), Some(case), false) = (offline, recent.choose(&mut self.rng), self.healed) {
            self.add_document(world, at, *case);
        }
        if let Some(node) = world.ready_leader() {
            self.on_leader(world, node, &mut erasures, offline.is_some());
        }
        self.erasures = Some(erasures);
    }

    fn add_document(&mut self, world: &mut World, at: usize, case: u8) {
        let command = AnyCommand::Case(case::Command::AddDocument {
            kind: "passport".to_owned(),
            form: DocumentForm::Original,
            sheets: 1,
            reference: String::new(),
            note: secret(case),
            handling: Default::default(),
        });
        let request =
            self.request(region::clerk(0), region::entity(Kind::Case, &id(case)), command, world.w.true_ms());
        #[allow(
            clippy::disallowed_methods,
            reason = "a call has a deadline, and an office does not look at it"
        )]
        let call = Call {
            principal: request.principal,
            workstation: request.workstation,
            request_id: request.request_id,
            attempt: 1,
            hash: request.hash,
            target: request.target,
            command: request.command,
            deadline: Instant::now(),
            trace: String::new(),
        };
        self.run(world, at, |office, now| office.call(call, now));
    }

    fn on_leader(&mut self, world: &mut World, node: usize, erasures: &mut Erasures, offline: bool) {
        let Some(live) = world.hosts[node].process.as_mut() else { return };
        let view = live.reader.view();
        for case in 0..erasures.opened {
            let stored = entity_key(&region::entity(Kind::Case, &id(case))).map(|key| view.entity(&key));
            let Ok(Ok(stored)) = stored else { continue };
            let names: Vec<_> =
                stored.iter().flat_map(|stored| &stored.parts).map(|(name, _)| name).collect();
            let only_tombstone = matches!(names[..], [name] if name.starts_with(b"erased:"));
            match erasures.erased.get(&case) {
                None if only_tombstone => drop(erasures.erased.insert(case, live.applied())),
                Some(index) if live.applied() >= *index && !only_tombstone => {
                    world
                        .w
                        .watch
                        .violation(Invariant::ErasedStays, format!("{} has the parts {names:?}", id(case)));
                }
                _ => {}
            }
        }
        if let Ok(Some(op)) = next_redaction(live) {
            live.submit_system_op(&mut world.w, op, Handle::Nobody);
        }
        let alive: Vec<u8> =
            (0..erasures.opened).filter(|case| !erasures.erased.contains_key(case)).collect();
        let (case, principal, command) = if self.healed || self.servers.is_empty() {
            return;
        } else if !offline && alive.len() < 3 && erasures.opened < CASES {
            let name = PersonName {
                last_name: secret(erasures.opened),
                first_name: "Анна".into(),
                ..Default::default()
            };
            let applicant =
                Applicant::Person(Person { name, snils: "112-233-445 95".into(), ..Person::default() });
            erasures.opened += 1;
            (erasures.opened - 1, region::clerk(0), Opening::new(OFFICE, SERVICES[0], [applicant]).into())
        } else if let Some(case) = alive.choose(&mut self.rng).copied()
            && self.rng.gen_bool(if offline { 0.15 } else { 0.03 })
        {
            // The ground of a restore also erases a case whose opening was lost.
            let ground = if self.rng.gen_bool(0.3) { Ground::Restore } else { Ground::Request };
            let order = Order { open: true, ..Order::new(ground, "", "") };
            (case, region::principal("node", &(node + 1).to_string()), case::Command::Erase(Box::new(order)))
        } else {
            return;
        };
        let target = region::entity(Kind::Case, &id(case));
        let request = self.request(principal, target, AnyCommand::Case(command), live.wall_ms(&world.w));
        let origin = Origin { principal: request.principal, workstation: String::new() };
        live.submit(&mut world.w, origin, request.request_id, &request.target, request.command);
    }

    pub(super) fn erasure_unsettled_reason(&self, leader: &Process) -> Option<String> {
        self.erasures.as_ref()?;
        let purging = self.current().and_then(|at| self.servers[at].program.as_ref()?.awaits_purge().ok());
        if purging == Some(true) {
            return Some("the office is not purged".to_owned());
        }
        next_redaction(leader).ok()?.map(|_| "the journal is not redacted".to_owned())
    }

    /// Searches the stores of the members and of the current office server. A member's log is left to its purge.
    pub(super) fn check_erasures(&self, world: &mut World) {
        for case in self.erasures.iter().flat_map(|erasures| erasures.erased.keys().copied()) {
            let members = (0..world.hosts.len()).filter(|node| world.is_member(*node));
            let running = members.filter(|node| world.hosts[*node].process.is_some());
            let replicated = Cf::ALL.into_iter().filter(|cf| *cf != Cf::Log);
            let mut places: Vec<_> = running
                .filter_map(|node| {
                    let cf = find(&world.hosts[node].engine()?, replicated.clone(), &secret(case))?;
                    Some(format!("{cf:?} of node {}", node + 1))
                })
                .collect();
            let office = self.current().and_then(|at| find(self.servers[at].disk(), Cf::ALL, &secret(case)));
            places.extend(office.map(|cf| format!("{cf:?} of the office server")));
            if !places.is_empty() {
                world
                    .w
                    .watch
                    .violation(Invariant::ErasedGone, format!("{} is still in {places:?}", id(case)));
            }
        }
    }
}
