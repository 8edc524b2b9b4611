//! Checks failover by evidence, in a cluster of its own that has load and a single fault.

use crate::{
    config::{Config, Kind},
    core::{ExitKind, stream},
    image,
    node::us,
    params::Params,
    world::World,
};
use okno_checks::invariants::Invariant;
use rand::{Rng, seq::SliceRandom};
use rand_chacha::ChaCha8Rng;

/// Among other kinds of fault, one seed in this many has this check.
const SEEDS_APART: u64 = 8;
/// With three voters, every survivor serves a read and a write within this time of the leader's end.
const FAILOVER_US: u64 = 100_000;
/// A frozen leader is replaced after the silence of 200 ms, one interval of the check, and a failover.
const FROZEN_US: u64 = 230_000 + FAILOVER_US;
/// A pause that is long enough for a suspicion, and too short for the election timers.
const SHORT_PAUSE_US: u64 = 280_000;
/// Where the timeouts decide, a quorum serves within this many of the longest.
const TIMEOUTS_MAX: u64 = 8;

#[derive(Debug, Clone, Copy)]
enum Fault {
    Crash,
    Quarantine,
    /// Too few followers for a quorum suspect a sound leader, again and again.
    Suspicion,
    /// Each follower in turn is refused by a sound leader and reaches it again, while the leader's own links stay half open.
    Resets,
    /// The leader crashes, and the best of four survivors is heard but hears nothing.
    DeafCandidate,
    Freeze,
    /// One of the leader's appends is slow.
    SlowSync,
    /// All nodes pause, as on one virtual machine, and the leader is the last to go on.
    HostPause,
    /// Whichever node leads has a short pause, twice, with more than the time between two suspicions in between.
    Stutter,
}

struct Trial {
    world: World,
    rng: ChaCha8Rng,
}

pub fn is_selected(config: &Config) -> bool {
    config.kinds.contains(&Kind::Failover) && config.seed % SEEDS_APART == SEEDS_APART / 2
}

/// Runs the check, and returns its world, whose monitor has any violation.
pub fn run(config: &Config) -> World {
    let mut rng = stream(config.seed, 74);
    let nodes = config.nodes.filter(|nodes| *nodes >= 3).unwrap_or(if rng.gen_bool(0.4) { 5 } else { 3 });
    let rarer = if nodes == 5 { Fault::DeafCandidate } else { Fault::Resets };
    let of_evidence = [Fault::Crash, Fault::Quarantine, Fault::Suspicion, rarer];
    let of_silence = [Fault::Freeze, Fault::SlowSync, Fault::HostPause, Fault::Stutter];
    let fault = [of_evidence, of_evidence, of_silence][rng.gen_range(0..3)][rng.gen_range(0..4)];
    let append_us = [(80, 400), (200, 1_500), (500, 5_000), (2_000, 8_000)][rng.gen_range(0..4)];
    let tune = Params { append_us, sure_evidence: true, from_scratch: false, ..Params::plain(nodes) };
    let world = World::quiet(tune, image::image(nodes).machines(), config.seed, config.trace);
    let mut trial = Trial { world, rng };
    if let Err(detail) = trial.check(fault) {
        trial
            .world
            .w
            .watch
            .violation(Invariant::FailsOver, format!("with {fault:?} among {nodes} voters, {detail}"));
    }
    trial.world.w.count(Kind::Failover);
    trial.world
}

impl Trial {
    fn check(&mut self, fault: Fault) -> Result<(), String> {
        let (nodes, timeouts_us) =
            (self.world.hosts.len(), TIMEOUTS_MAX * us(self.world.w.tune.raft.election_max));
        self.expect_service(&Vec::from_iter(0..nodes), timeouts_us)?;
        // The followers get the first pulses.
        self.world.pass(FAILOVER_US);
        self.load();
        let (leader, term) = (self.world.ready_leader().ok_or("there is no leader")?, self.term());
        let mut others = Vec::from_iter((0..nodes).filter(|node| *node != leader));
        self.world
            .w
            .trace
            .log(self.world.w.now, format_args!("FAULT failover: {fault:?} at n{}", leader + 1));
        match fault {
            Fault::Crash => self.world.stop(leader, ExitKind::Killed),
            Fault::Quarantine => self.quarantine(leader),
            Fault::Suspicion => {
                let minority = Vec::from_iter(others.choose_multiple(&mut self.rng, nodes / 2).copied());
                for _ in 0..10 {
                    minority
                        .iter()
                        .for_each(|node| self.world.w.gone(*node, leader, self.rng.gen_range(1..2_000)));
                    self.load();
                }
                self.expect_service(&others, timeouts_us)?;
                return self.expect_term(term);
            }
            Fault::Resets => {
                for node in &others {
                    self.world.w.net.link(leader, *node).cut = Some(self.world.w.now);
                    self.world.w.gone(*node, leader, 5_000);
                    self.world.w.connected(*node, leader, 100_000);
                    self.world.pass(150_000);
                }
                self.world.w.net.heal();
                self.expect_service(&others, timeouts_us)?;
                return self.expect_term(term);
            }
            Fault::Freeze => self.pause(leader, 2 * timeouts_us),
            Fault::SlowSync | Fault::HostPause => {
                if matches!(fault, Fault::SlowSync) {
                    self.world.hosts[leader].disk.hang_us = Some(SHORT_PAUSE_US + 40_000);
                    self.load();
                } else {
                    others.iter().for_each(|node| self.pause(*node, SHORT_PAUSE_US));
                    self.pause(leader, SHORT_PAUSE_US + 15_000);
                }
                self.world.pass(2 * SHORT_PAUSE_US);
                self.expect_service(&others, timeouts_us)?;
                return self.expect_term(term);
            }
            Fault::Stutter => {
                self.pause(leader, SHORT_PAUSE_US);
                self.world.pass(31_000_000);
                let (leader, term) = (self.world.ready_leader().ok_or("there is no leader")?, self.term());
                self.pause(leader, SHORT_PAUSE_US);
                self.world.pass(2 * SHORT_PAUSE_US);
                return self.expect_term(term);
            }
            Fault::DeafCandidate => {
                // Once the logs are equal, the lowest id is the best candidate.
                self.world.pass(FAILOVER_US);
                self.world.stop(leader, ExitKind::Killed);
                let deaf = others.remove(0);
                for from in &others {
                    self.world.w.net.link(*from, deaf).cut = Some(self.world.w.now);
                }
            }
        }
        // More than two candidates can still split the vote.
        if nodes > 3 {
            return self.expect_service(&others, timeouts_us);
        }
        self.expect_service(&others, if matches!(fault, Fault::Freeze) { FROZEN_US } else { FAILOVER_US })?;
        self.expect_term(term + 1)
    }

    fn pause(&mut self, node: usize, span_us: u64) {
        self.world.hosts[node].paused_until = self.world.w.now + span_us;
    }

    fn quarantine(&mut self, node: usize) {
        let World { w, hosts, .. } = &mut self.world;
        if let Some(live) = &mut hosts[node].process {
            (live.damaged, w.damaged[node]) = (true, true);
            live.quarantine(w, "staged");
        }
    }

    /// Makes calls at random moments, and leaves the last ones in flight.
    fn load(&mut self) {
        for _ in 0..self.rng.gen_range(1..8) {
            self.world.call_all(&mut self.rng);
            self.world.pass(self.rng.gen_range(0..3_000));
        }
    }

    fn term(&self) -> u64 {
        self.world.processes().map(|live| live.role.term).max().unwrap_or(0)
    }

    fn expect_term(&self, expected: u64) -> Result<(), String> {
        let term = self.term();
        if term == expected { Ok(()) } else { Err(format!("the term is {term}, and not {expected}")) }
    }

    /// Requires that each of these nodes serves a read and a write that begin now. They are repeated after their deadline.
    fn expect_service(&mut self, nodes: &[usize], within_us: u64) -> Result<(), String> {
        let (began, mut served) = (self.world.w.now, vec![(0, 0); self.world.hosts.len()]);
        let (mut tags, mut called_at) = (self.world.call_all(&mut self.rng), began);
        while nodes.iter().any(|node| served[*node].0 == 0 || served[*node].1 == 0) {
            self.world.step();
            if self.world.w.now > began + within_us {
                return Err(format!(
                    "the nodes served {served:?} reads and writes in {} ms",
                    within_us / 1_000
                ));
            }
            if self.world.w.now > called_at + us(self.world.w.tune.limits().command) {
                tags.extend(self.world.call_all(&mut self.rng));
                called_at = self.world.w.now;
            }
            for (sum, (reads, writes)) in served.iter_mut().zip(self.world.count_served(&tags)) {
                *sum = (sum.0 + reads, sum.1 + writes);
            }
        }
        Ok(())
    }
}
