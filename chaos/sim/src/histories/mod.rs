//! Generated histories of the whole domain, which test that features are right together.
//!
//! A seed enables a few features and applies random actions to three cases. The actions run through production's cells,
//! encodings, queries, report extraction and office server, without threads or Raft. After each one, the invariants are
//! judged by what receivers get. A failure shrinks to a [`Script`].

mod campaign;
mod checks;
mod cluster;
mod commands;
mod fields;
mod gate;
mod known;
mod region;
mod script;
mod services;
mod verbs;
mod world;

pub use campaign::Campaign;
pub use checks::{Invariant, Violation};
pub use known::KnownFault;
pub use script::Script;

use okno_checks::random::Random;
use okno_storage::level::FEATURE_LEVEL;
use script::Action;
use std::collections::BTreeSet;
use verbs::Feature;
use world::World;

const ACTIONS: usize = 40;
/// The number of actions that a history tries. Most of them do not apply to the state, and leave no trace.
const TRIES: usize = 12 * ACTIONS;
const CASES: usize = 3;
/// An action's choice selects its targets by the remainder of this number, and its optional details by the quotient.
const PLAIN: usize = 10_000;

/// What one history did and found.
#[derive(Debug, Default)]
pub struct Outcome {
    /// The actions that had an effect.
    pub script: Script,
    /// The different violations. None of them ends the history.
    pub violations: Vec<Violation>,
    /// The kinds of command that succeeded.
    commands: BTreeSet<&'static str>,
    /// The pairs of features that both succeeded on one case.
    pairs: BTreeSet<(Feature, Feature)>,
    /// The fields of the cases' services and of their commands that succeeded.
    fields: fields::Fields,
}

/// Generates and runs the history of a seed.
pub fn generate(seed: u64) -> Outcome {
    let mut random = Random::new(seed, 0);
    let level = if random.percent(75) {
        FEATURE_LEVEL
    } else {
        region::RELEASED[random.index(region::RELEASED.len())]
    };
    let mut enabled = BTreeSet::from([Feature::Progress, Feature::Upgrade]);
    enabled.extend((0..random.within(4, 9)).map(|_| Feature::ALL[random.index(Feature::ALL.len())]));
    // An upgrade has most to do for a case whose parties have changed.
    enabled.extend((level < FEATURE_LEVEL).then_some(Feature::Parties));
    let verbs: Vec<_> = verbs::all().filter(|verb| enabled.contains(&verb.feature)).collect();
    // Each history favours other verbs, so that some dwell on the early states and others reach the late ones.
    let weights: Vec<_> = verbs.iter().map(|verb| verb.weight << random.below(4)).collect();
    let (mut world, mut case) = (World::new(level), 0);
    for _ in 0..TRIES {
        if world.outcome.script.actions.len() == ACTIONS {
            break;
        }
        if random.percent(15) {
            case = random.index(CASES);
        }
        let (verb, offline) = (verbs[random.weighted(&weights)], world.cluster.is_cut && random.percent(50));
        world.act(Action { verb, case, choice: random.index(PLAIN * PLAIN), offline, note: String::new() });
    }
    world.finish()
}
