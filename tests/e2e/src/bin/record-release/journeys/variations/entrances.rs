//! Two entrances: the journeys that are called `INTENT, through ENTRANCE` must leave the same cases.

use crate::journeys::{
    Sent, Step,
    coverage::{Unrecorded, changing_methods},
    facts::{self, Facts},
};
use okno_e2e::released::UNRELEASED;
use std::collections::{BTreeMap, BTreeSet};

const THROUGH: &str = ", through ";

/// Returns the facts of a journey's cases at its end, and the texts that it has looked for in sheets, lists and pages.
fn outcome(journey: &[Step]) -> Facts {
    let mut facts = Facts::new();
    for step in journey {
        facts.extend(step.stored.clone());
        facts.extend(step.response.clone().into_iter().filter(|(name, _)| name.starts_with("shows(")));
    }
    facts.retain(|_, value| !value.is_empty());
    facts
}

/// Compares each entrance of an intent with its first one.
pub fn compare(steps: &[Step]) -> Vec<String> {
    let (mut firsts, mut findings, mut count) = (BTreeMap::new(), Vec::new(), 0);
    for journey in steps.chunk_by(|one, next| one.journey == next.journey) {
        let name = &journey[0].journey;
        let Some((intent, _)) = name.split_once(THROUGH) else { continue };
        let own = outcome(journey);
        let first = firsts.entry(intent).or_insert_with(|| own.clone());
        for (fact, value) in facts::changes(first, &own) {
            let was = first.get(&fact).map_or("nothing", String::as_str);
            let value = if value.is_empty() { "nothing" } else { &value };
            findings.push(format!("entrances [{name}] {fact}: {was} -> {value}"));
        }
        count += 1;
    }
    println!("entrances: {} intents through {count} entrances", firsts.len());
    findings
}

/// Checks that each method that changes a case is either an entrance of a journey's name, or listed as the only one of its intent.
pub fn unlisted_methods(steps: &[Step], only_entrance: &BTreeSet<String>) -> Vec<String> {
    let mut compared = BTreeSet::new();
    for step in steps {
        if let (Sent::Call(call), Some((_, entrance))) = (&step.sent, step.journey.split_once(THROUGH))
            && entrance.split(' ').any(|word| call.method.ends_with(&format!("/{word}")))
        {
            compared.insert(&call.method);
        }
    }
    let (unrecorded, mut methods) = (Unrecorded::read(), changing_methods(UNRELEASED));
    methods.retain(|method| unrecorded.may_change_case(method) && !compared.contains(method));
    let names = BTreeSet::from_iter(methods.iter().filter_map(|one| Some(one.split_once('/')?.1.to_owned())));
    let unlisted = names
        .difference(only_entrance)
        .map(|name| format!("{name} needs a journey `INTENT{THROUGH}{name}`, or a place in `only_entrance`"));
    unlisted
        .chain(only_entrance.difference(&names).map(|name| format!("`only_entrance` no longer needs {name}")))
        .collect()
}
