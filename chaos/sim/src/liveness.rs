//! Checks liveness while faults last. A cluster of its own, with Raft times from the seed, gets slow links and disks that a
//! quorum must bear. The other nodes also get a fault that never heals.
//!
//! Every node is then called without failover. Those calls are the truth with which production's readiness and restart
//! gate are compared.

use crate::{
    config::{Config, Kind},
    core::{ExitKind, stream},
    image,
    node::us,
    params::Params,
    trial::Served,
    world::World,
};
use okno_checks::invariants::Invariant;
use okno_cluster::{
    RaftSection,
    core::{health::failures_tolerated, retention::Retention},
};
use rand::{Rng, seq::SliceRandom};
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeSet;

/// Among other kinds of fault, one seed in this many has lasting ones.
const SEEDS_APART: u64 = 8;
/// The number of reads, and of writes, that each node gets in one observation.
const ROUNDS: usize = 4;
/// The cluster must come to rest within this many observations, each of 22 election timeouts.
const OBSERVATIONS_MAX: usize = 6;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Lasting {
    Nothing,
    Cuts,
    SlowDisk,
    SlowLinks,
    StalledSnapshot,
}

type Violation = (Invariant, String);

struct Trial {
    world: World,
    rng: ChaCha8Rng,
    election_us: u64,
    fault: Lasting,
    /// The minority that has the fault.
    faulty: Vec<usize>,
}

pub fn is_selected(config: &Config) -> bool {
    config.kinds.contains(&Kind::Lasting) && config.seed.is_multiple_of(SEEDS_APART)
}

/// Runs the check, and returns its world, whose monitor has any violation.
pub fn run(config: &Config) -> World {
    let mut rng = stream(config.seed, 73);
    let nodes = config.nodes.filter(|nodes| *nodes >= 3).unwrap_or(if rng.gen_bool(0.2) { 5 } else { 3 });
    let (mut raft, factor) = (RaftSection::default(), [1, 1, 1, 2, 4][rng.gen_range(0..5)]);
    for time in [&mut raft.tick, &mut raft.heartbeat, &mut raft.election_min, &mut raft.election_max] {
        *time *= factor;
    }
    let election_us = us(raft.election_min);
    let tune = Params { raft, probes: true, from_scratch: false, ..Params::plain(nodes) };
    let world = World::quiet(tune, image::image(nodes).machines(), config.seed, config.trace);
    let faults = [
        Lasting::Nothing,
        Lasting::Cuts,
        Lasting::Cuts,
        Lasting::SlowDisk,
        Lasting::SlowLinks,
        Lasting::StalledSnapshot,
    ];
    let fault = faults[rng.gen_range(0..faults.len())];
    let faulty = Vec::from_iter(0..nodes).choose_multiple(&mut rng, (nodes - 1) / 2).copied().collect();
    let mut trial = Trial { world, rng, election_us, fault, faulty };
    if let Err((invariant, detail)) = trial.check() {
        let ids = Vec::from_iter(trial.faulty.iter().map(|node| node + 1));
        trial.world.w.watch.violation(invariant, format!("with {fault:?} at nodes {ids:?}, {detail}"));
    }
    trial.world.w.count(Kind::Lasting);
    trial.world
}

impl Trial {
    fn check(&mut self) -> Result<(), Violation> {
        self.world.pass(3 * self.election_us);
        self.inject()?;
        let served = self.come_to_rest()?;
        for live in self.world.processes() {
            let ((reads, writes), is_ready) = (served[live.ix], live.is_healthy(&self.world.w));
            // A slow node's calls may end on either side of the limit.
            let is_wrong = if is_ready { reads.min(writes) == 0 } else { reads.min(writes) == ROUNDS };
            if is_wrong && !self.is_slowed(live.ix) {
                let detail = format!(
                    "node {} served {reads} reads and {writes} writes, and its readiness is {is_ready}",
                    live.ix + 1
                );
                return Err((Invariant::HealthTrue, detail));
            }
        }
        self.restart_one()
    }

    fn is_slowed(&self, node: usize) -> bool {
        matches!(self.fault, Lasting::SlowDisk | Lasting::SlowLinks) && self.faulty.contains(&node)
    }

    fn inject(&mut self) -> Result<(), Violation> {
        if self.fault == Lasting::StalledSnapshot {
            self.world.w.retention = (Retention { tail: 1, bytes_max: 1 }, 300);
            self.faulty.iter().for_each(|node| self.world.stop(*node, ExitKind::Killed));
            self.expect_write().map_err(|detail| (Invariant::QuorumServes, detail))?;
            self.faulty.iter().for_each(|node| self.world.start(*node));
        }
        let (nodes, now) = (self.world.hosts.len(), self.world.w.now);
        let usual_us = self.rng.gen_range(1_000..=self.election_us * 8 / 10);
        let trip_us = self.rng.gen_range(0..usual_us);
        let slow_us = self.rng.gen_range(self.election_us * 8 / 10..3 * self.election_us);
        for from in 0..nodes {
            let is_slow = self.fault == Lasting::SlowDisk && self.faulty.contains(&from);
            let sync_us = if is_slow { slow_us } else { usual_us - trip_us };
            self.world.hosts[from].disk.slow_us = Some((sync_us, sync_us));
            for to in 0..nodes {
                let has =
                    |fault| self.fault == fault && (self.faulty.contains(&from) || self.faulty.contains(&to));
                let link = self.world.w.net.link(from, to);
                let delay_us = if has(Lasting::SlowLinks) { slow_us } else { trip_us } / 2;
                link.delay_us = (delay_us, delay_us + 100);
                link.cut = (has(Lasting::Cuts) && self.rng.gen_bool(0.4)).then_some(now);
                link.stalls_snapshots = has(Lasting::StalledSnapshot);
            }
        }
        self.world
            .w
            .trace
            .log(now, format_args!("FAULT lasting: trip {trip_us} of {usual_us} µs, slow {slow_us} µs"));
        Ok(())
    }

    /// Waits for an observation without an election or a slow leader, in which a quorum serves every call.
    fn come_to_rest(&mut self) -> Result<Vec<Served>, Violation> {
        let term = |trial: &Self| trial.world.processes().map(|live| live.role.term).max();
        // Nodes need one observation to notice that they are slow.
        let first = usize::from(self.is_slowed(self.faulty[0]));
        let mut detail = String::new();
        for observation in 0..OBSERVATIONS_MAX {
            let (before, mut tags) = (term(self), Vec::new());
            for _ in 0..ROUNDS {
                self.world.pass(3 * self.election_us);
                tags.extend(self.world.call_all(&mut self.rng));
            }
            self.world.pass(us(self.world.w.tune.limits().command));
            let (served, after) = (self.world.count_served(&tags), term(self));
            let is_quorum = served.iter().filter(|one| **one == (ROUNDS, ROUNDS)).count() > served.len() / 2;
            let is_slow = self.world.processes().any(|live| live.leads() && live.is_slow(&self.world.w));
            if observation >= first && is_quorum && before == after && !is_slow {
                return Ok(served);
            }
            detail = format!(
                "the nodes served {served:?} reads and writes in terms {before:?} to {after:?}; slow leader: {is_slow}"
            );
        }
        Err((Invariant::QuorumServes, detail))
    }

    fn expect_write(&mut self) -> Result<(), String> {
        let mut tags = Vec::new();
        for _ in 0..OBSERVATIONS_MAX * 2 * ROUNDS {
            tags.extend(self.world.call_all(&mut self.rng));
            self.world.pass(3 * self.election_us);
            if self.world.count_served(&tags).iter().any(|(_, writes)| *writes > 0) {
                return Ok(());
            }
        }
        Err("no write succeeds".to_owned())
    }

    /// Stops a node if the gate allows that, and then requires a write.
    fn restart_one(&mut self) -> Result<(), Violation> {
        let (nodes, w) = (self.world.hosts.len(), &self.world.w);
        let (stopped, id) = (self.rng.gen_range(0..nodes), |node: usize| node as u64 + 1);
        let able = self
            .world
            .processes()
            .filter(|live| live.ix != stopped && live.is_healthy(w) && !live.is_slow(w));
        let able = Vec::from_iter(able.map(|live| live.ix));
        let net = &mut self.world.w.net;
        let links = |from| {
            (id(from), BTreeSet::from_iter((0..nodes).filter(|to| net.link(from, *to).cut.is_none()).map(id)))
        };
        let checked = match failures_tolerated(nodes, able.into_iter().map(links).collect()) {
            Some(_) => {
                self.world.stop(stopped, ExitKind::Killed);
                self.expect_write()
                    .map_err(|why| format!("the gate lets node {} stop, and then {why}", id(stopped)))
            }
            None if self.fault == Lasting::Nothing => Err("the gate refuses in a sound cluster".to_owned()),
            None => Ok(()),
        };
        checked.map_err(|detail| (Invariant::HealthTrue, detail))
    }
}
