//! Checks admission, in a cluster of its own in which every commit has a cost. One caller asks for several times what the cluster
//! can do and waits for no reply, beside a clerk.

use crate::{
    clients::{fixtures, translate},
    config::{Config, Kind},
    core::stream,
    image,
    node::us,
    office::TaggedResult,
    params::Params,
    world::World,
};
use okno_checks::invariants::Invariant;
use okno_domain::{
    case,
    entity::{self, EntityRef, Principal},
    registry::AnyCommand,
};
use okno_runtime::call::CallResult;
use rand::Rng;
use rand_chacha::ChaCha8Rng;
use std::collections::{BTreeMap, BTreeSet};

/// Among other kinds of fault, one seed in this many has this check.
const SEEDS_APART: u64 = 128;
/// The flood lasts this long. The limit has the first part of it to settle.
const FLOOD_US: u64 = 3_000_000;
const SETTLING_US: u64 = 1_500_000;
/// A new case takes this many commits until it has its number.
const COMMITS_PER_CASE: u64 = 5;
/// The least share of the leader's time that must go into commits, in percent.
const GOODPUT_PERCENT: u64 = 85;
const CLERK_EVERY_US: u64 = 50_000;
/// Once the limit has settled, a clerk's command takes no longer than this many commits: two batches, each with the courier's
/// 256 messages and the admitted calls.
const CLERK_COMMITS_MAX: u64 = 700;
const TIMEOUT_MS: u64 = 3_000;
/// Within this time of the flood's end, the flooding caller is served again.
const NORMAL_WITHIN_US: u64 = 2_000_000;

struct Trial {
    world: World,
    rng: ChaCha8Rng,
    /// The calls without a result: when each began, whether it is the clerk's, and its case.
    open: BTreeMap<u64, (u64, bool, String)>,
    /// The cases that were acknowledged.
    done: BTreeSet<String>,
}

pub fn is_selected(config: &Config) -> bool {
    config.kinds.contains(&Kind::Flood) && config.seed % SEEDS_APART == 2
}

/// Runs the check, and returns its world, whose monitor has any violation.
pub fn run(config: &Config) -> World {
    let mut rng = stream(config.seed, 75);
    let nodes = config.nodes.filter(|nodes| *nodes >= 3).unwrap_or(3);
    let (commit_us, times) = (rng.gen_range(500..1_500), [4, 10][rng.gen_range(0..2)]);
    let portal = Principal { kind: "portal".into(), id: "portal".into() };
    let flooder = if rng.gen_bool(0.5) { portal } else { fixtures::officer(1) };
    let tune = Params { commit_us, from_scratch: false, ..Params::plain(nodes) };
    let world = World::quiet(tune, image::image(nodes).machines(), config.seed, config.trace);
    let mut trial = Trial { world, rng, open: BTreeMap::new(), done: BTreeSet::new() };
    if let Err(detail) = trial.check(&flooder, times) {
        let detail = format!(
            "with {} at {times} times the capacity and {commit_us} µs a commit, {detail}",
            flooder.kind
        );
        trial.world.w.watch.violation(Invariant::FloodContained, detail);
    }
    trial.world.w.count(Kind::Flood);
    trial.world
}

impl Trial {
    fn check(&mut self, flooder: &Principal, times: u64) -> Result<(), String> {
        self.world.pass(4 * us(self.world.w.tune.raft.election_max));
        let (began, commit_us) = (self.world.w.now, self.world.w.tune.commit_us);
        // Entries are applied in large batches, so the rate is taken between the moments at which batches end.
        let (mut sent, mut clerks, mut batches) = (0, 0, vec![(began, self.applied())]);
        while self.world.w.now < began + FLOOD_US {
            let elapsed = self.world.w.now - began;
            while sent < elapsed * times / (COMMITS_PER_CASE * commit_us) {
                self.open_case(flooder.clone(), false);
                sent += 1;
            }
            if clerks < elapsed / CLERK_EVERY_US {
                self.open_case(fixtures::officer(0), true);
                clerks += 1;
            }
            self.step(began + SETTLING_US)?;
            if batches.last().is_none_or(|(_, applied)| *applied < self.applied()) {
                batches.push((self.world.w.now, self.applied()));
            }
        }
        batches.retain(|(at, _)| *at >= began + SETTLING_US);
        let percent = match batches[..] {
            [first, .., last] => 100 * (last.1 - first.1) * commit_us / (last.0 - first.0).max(1),
            _ => 0,
        };
        if percent < GOODPUT_PERCENT {
            return Err(format!("the leader committed for only {percent} % of the time"));
        }
        while self.world.w.now < began + FLOOD_US + NORMAL_WITHIN_US {
            self.step(began + SETTLING_US)?;
        }
        if !self.open.is_empty() {
            return Err(format!("{} calls have no result 2 s after the flood", self.open.len()));
        }
        // The former flooder must now fare like the clerk.
        (0..8).for_each(|_| self.open_case(flooder.clone(), true));
        while !self.open.is_empty() {
            self.step(began)?;
        }
        self.world.pass(us(self.world.w.tune.raft.election_max));
        self.expect_stored()
    }

    /// Requires that every node has exactly the cases that were acknowledged, so that "not applied" was true.
    fn expect_stored(&self) -> Result<(), String> {
        for live in self.world.processes() {
            let stored = translate::final_state(0, &live.reader.view(), &fixtures::OFFICES[..1]);
            let stored = stored.map_err(|error| error.to_string())?.cases;
            if !stored.keys().eq(&self.done) {
                return Err(format!(
                    "n{} has {} cases, and {} were done",
                    live.ix + 1,
                    stored.len(),
                    self.done.len()
                ));
            }
        }
        Ok(())
    }

    fn applied(&self) -> u64 {
        self.world.processes().map(|live| live.applied()).max().unwrap_or(0)
    }

    fn open_case(&mut self, caller: Principal, is_clerks: bool) {
        let node = self.rng.gen_range(0..self.world.hosts.len());
        let id = uuid::Builder::from_random_bytes(self.rng.r#gen()).into_uuid();
        let target = EntityRef { kind: entity::Kind::Case, id: id.to_string() };
        let opening =
            case::Opening::new(fixtures::OFFICES[0], fixtures::SERVICES[0], [fixtures::applicant()]);
        let command = (target, AnyCommand::Case(opening.into()));
        let tag = self.world.command(node, caller, command, TIMEOUT_MS, &mut self.rng);
        self.open.insert(tag, (self.world.w.now, is_clerks, id.to_string()));
    }

    /// Takes a step, and judges the results that it brings. A clerk's call that began after `settled` must be quick.
    fn step(&mut self, settled: u64) -> Result<(), String> {
        self.world.step();
        let (now, slowest_us) = (self.world.w.now, CLERK_COMMITS_MAX * self.world.w.tune.commit_us);
        for (tag, result) in self.world.w.tagged_results.drain(..) {
            let (Some((began, is_clerks, case)), TaggedResult::Command(result)) =
                (self.open.remove(&tag), result)
            else {
                continue;
            };
            match result {
                CallResult::Done { .. } if is_clerks && began >= settled && now - began > slowest_us => {
                    return Err(format!("a clerk's call took {} ms", (now - began) / 1_000));
                }
                CallResult::Done { .. } => drop(self.done.insert(case)),
                CallResult::NotApplied { reason, .. } if reason == "OVERLOADED" && !is_clerks => {}
                other => {
                    return Err(format!(
                        "a call {}ended as {other:?}",
                        if is_clerks { "of the clerk " } else { "" }
                    ));
                }
            }
        }
        Ok(())
    }
}
