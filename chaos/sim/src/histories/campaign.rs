//! Runs many seeds, and reports what they failed to cover.

use super::{KnownFault, Violation, commands, fields::Fields, generate, verbs::Feature};
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

#[derive(Debug, Default)]
pub struct Campaign {
    pub actions: usize,
    /// The violations of each clause, by seed.
    pub failures: BTreeMap<&'static str, BTreeMap<u64, Violation>>,
    /// The seeds that met each known fault, by its finding and its message.
    pub known: BTreeMap<(String, String), BTreeSet<u64>>,
    fields: Fields,
    commands: BTreeSet<&'static str>,
    pairs: BTreeSet<(Feature, Feature)>,
}

impl Campaign {
    pub fn run(seeds: Range<u64>, threads: usize, known: &[KnownFault]) -> Self {
        let (seeds, all) = (Mutex::new(seeds), Mutex::new(Self::default()));
        let work = || {
            for seed in std::iter::from_fn(|| seeds.lock().next()) {
                let (outcome, mut all) = (generate(seed), all.lock());
                all.actions += outcome.script.actions.len();
                all.commands.extend(outcome.commands);
                all.pairs.extend(outcome.pairs);
                all.fields.merge(outcome.fields);
                for violation in outcome.violations {
                    if let Some(fault) = violation.among(known) {
                        all.known
                            .entry((fault.finding.clone(), fault.says.clone()))
                            .or_default()
                            .insert(seed);
                    } else {
                        all.failures.entry(violation.clause).or_default().entry(seed).or_insert(violation);
                    }
                }
            }
        };
        std::thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
        all.into_inner()
    }

    /// Returns the numbers of the kinds of command that succeeded, and of the pairs of features that met.
    pub fn coverage(&self) -> (usize, usize) {
        (self.commands.len(), self.pairs.len())
    }

    /// Describes the commands that never succeeded, the pairs of features that never met, and the fields that never varied.
    pub fn gaps(&self) -> Vec<String> {
        let commands = commands::generated().filter(|name| !self.commands.contains(name));
        let pairs = Feature::pairs(Feature::ALL).filter(|pair| !self.pairs.contains(pair));
        let pairs = pairs.map(|(one, other)| format!("{one:?} never met {other:?}"));
        commands
            .map(|name| format!("{name} never succeeded"))
            .chain(pairs)
            .chain(self.fields.gaps())
            .collect()
    }
}
