//! Generated histories of three nodes, their target, a pulled copy and a standby, and trees of restores. The oracle is a real restore.
//!
//! `OKNO_RECOVERY_SEEDS=FIRST..END` chooses the seeds. A failure prints its seed and a shrunk list of steps.

mod nodes;
mod oracle;
mod steps;
mod trees;

use super::{host::Lone, standbys::Host, *};
use crate::backup::{
    BackupSection,
    planted::{ACTIVE, Planted},
    tasks::BackupTasks,
};
use okno_storage::files::Id;
use rand::{Rng, SeedableRng, seq::SliceRandom};
use rand_chacha::ChaCha8Rng;
use std::collections::{BTreeMap, BTreeSet};
use steps::{STEPS, Step};

const LENGTH: usize = 16;

/// What the cluster held after one entry.
#[derive(Clone)]
struct Entry {
    chain: [u8; 32],
    digest: [u8; 32],
    time_ms: i64,
    scans: BTreeSet<Id>,
}

struct World {
    host: Lone,
    settings: BackupSection,
    /// The nodes by their ids, without one that is frozen.
    nodes: BTreeMap<u64, nodes::Process>,
    _server: Option<okno_bucket::stand_in::StandIn>,
    standby: Option<Host>,
    copy: Option<Target>,
    /// The secret key of each recipient set.
    keys: BTreeMap<String, String>,
    /// The history that the target has, by index.
    model: BTreeMap<u64, Entry>,
    scans: BTreeSet<Id>,
    /// The scans that were removed from the cluster, and (`lost`) those that the target has lost.
    removed: BTreeSet<Id>,
    lost: BTreeSet<Id>,
    erasures: Vec<u64>,
    snapshot: Option<(u64, BTreeSet<Id>)>,
    /// True once the node was reverted to before something that the target has.
    is_reverted: bool,
    /// True if bytes were changed since the last scrub.
    needs_scrub: bool,
    /// True once a step may have cost the target a scan, or a list of scans that a copy needs.
    has_lost_scans: bool,
    restores: usize,
}

type Verdict = Result<(), String>;

fn ensure(holds: bool, what: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err(what()) }
}

fn history(seed: u64) -> Vec<(Step, usize)> {
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    // Each history has only some of the faults, so that it repeats and combines them.
    let enabled = Vec::from_iter(STEPS.iter().filter(|(_, weight)| *weight > 2 || random.gen_bool(0.45)));
    let mut step = || {
        (
            enabled.choose_weighted(&mut random, |(_, weight)| *weight).expect("some").0,
            random.gen_range(0..1_000),
        )
    };
    (0..LENGTH).map(|_| step()).collect()
}

/// Returns the number of real restores.
fn run(steps: &[(Step, usize)]) -> Result<usize, String> {
    let mut world = World::new(steps.first().map_or(1, |(_, choice)| *choice));
    for (step, choice) in steps {
        world.take(*step, *choice)?;
    }
    world.finish().map(|()| world.restores)
}

fn shrunk(mut steps: Vec<(Step, usize)>) -> Vec<(Step, usize)> {
    // The first step also chooses the world.
    for at in (1..steps.len()).rev() {
        let shorter = [&steps[..at], &steps[at + 1..]].concat();
        if run(&shorter).is_err() {
            steps = shorter;
        }
    }
    steps
}

#[test]
fn every_claimed_moment_really_restores() {
    let seeds = std::env::var("OKNO_RECOVERY_SEEDS").unwrap_or_else(|_| "0..30".to_owned());
    let [first, end] =
        <[_; 2]>::from(seeds.split_once("..").expect("FIRST..END")).map(|text| text.parse::<u64>().unwrap());
    let (mut restores, mut failures) = (0, Vec::new());
    for seed in first..end {
        let is_tree = seed % 6 == 5;
        match if is_tree { trees::run(seed) } else { run(&history(seed)) } {
            Ok(count) => restores += count,
            Err(why) if is_tree => failures.push(format!("seed {seed}: {why}")),
            Err(why) if failures.len() < 5 => {
                failures.push(format!("seed {seed}: {why}\n  {:?}", shrunk(history(seed))))
            }
            Err(_) => break,
        }
    }
    println!("{} histories, {restores} restores", end - first);
    assert!(failures.is_empty() && restores > 0, "{}", failures.join("\n"));
}

#[test]
fn each_planted_fault_is_found() {
    use Planted::*;
    for (fault, step, first, expected) in [
        (FutureIsFresh, Step::ClockAhead, 1, "no backup was taken"),
        (ForkIsLag, Step::Revert, 18, "the revert is not detected"),
        (GapIsSkipped, Step::DeleteSegment, 141, "does not restore"),
        (ForeignNameIsBackup, Step::AddForeignFiles, 55, "@eaDir"),
        (NewKeysWait, Step::ChangeKey, 23, "the key in the settings"),
        (SegmentIsUnchecked, Step::TruncateSegment, 13, "does not restore"),
        (UnreadableIsAbsent, Step::CutRecord, 4, "passes for absent"),
        (CopyTrustsSize, Step::DamageCopy, 46, "does not heal"),
        (NobodyStandsIn, Step::Freeze, 31, "the archive stays"),
        (LeaseIsLocal, Step::Freeze, 31, "without its files"),
        (LostListIsUnnoticed, Step::DeleteScan, 5, "no check notices"),
        (DamageIsKept, Step::DeleteObject, 4, "outlives the policy"),
    ] {
        ACTIVE.set(Some(fault));
        // Only to save time, the search begins at a seed that has found the fault, and skips histories without the step.
        let has_step = |seed: &u64| history(*seed).iter().filter(|(one, _)| *one == step).count() > 1;
        let seed = (first..first + 400)
            .filter(has_step)
            .find(|seed| run(&history(*seed)).is_err_and(|why| why.contains(expected)));
        println!("{fault:?} is found by seed {}", seed.unwrap_or_else(|| panic!("{fault:?} goes unnoticed")));
    }
    ACTIVE.set(Some(LaterClustersAreIgnored));
    assert!((0..20).any(|seed| trees::run(seed).is_err_and(|why| why.contains("returns"))));
}
