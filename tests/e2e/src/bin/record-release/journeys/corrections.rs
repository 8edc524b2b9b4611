//! The one list of intended differences from the releases, `tests/e2e/data/journeys/corrections.toml`.

use super::{fits, replay::Difference};
use serde::Deserialize;
use std::collections::BTreeMap;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct List {
    settings: BTreeMap<String, toml::Table>,
    correction: Vec<Entry>,
}

/// A wrong result of some releases that today's node no longer gives.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    releases: Vec<String>,
    reason: String,
    differences: Vec<String>,
}

/// What the list says about one release. By default, nothing may differ.
#[derive(Debug, Default)]
pub struct Corrections {
    /// The settings that the upgrade steps name for the release's programs.
    pub settings: toml::Table,
    /// Patterns for `[JOURNEY] REQUEST | FACT: RECORDED -> NOW`, as a replay prints it. One that ends in the name of a pass, such as
    /// `(after the raise)`, explains only what differs in that pass alone.
    patterns: Vec<String>,
}

impl Corrections {
    pub fn of(release: &str) -> Self {
        let text = super::read(&super::data().join("journeys/corrections.toml"));
        let mut list: List =
            toml::from_str(&text).unwrap_or_else(|error| panic!("corrections.toml: {error}"));
        let recorded = super::releases();
        for name in list.settings.keys().chain(list.correction.iter().flat_map(|entry| &entry.releases)) {
            assert!(recorded.contains(name), "corrections.toml: {name} has no recording");
        }
        let mut patterns = Vec::new();
        for entry in list.correction {
            let is_whole =
                !entry.reason.is_empty() && !entry.releases.is_empty() && !entry.differences.is_empty();
            assert!(is_whole, "a correction needs releases, a reason and differences: {entry:?}");
            if entry.releases.iter().any(|name| name == release) {
                patterns.extend(entry.differences);
            }
        }
        Self { settings: list.settings.remove(release).unwrap_or_default(), patterns }
    }

    pub fn explain(&self, difference: &Difference, passes: &[&str]) -> bool {
        self.patterns.iter().any(|pattern| matches(pattern, difference, passes))
    }

    /// Describes each pattern that matches none of the differences.
    pub fn unused(&self, found: &BTreeMap<Difference, Vec<&str>>) -> Vec<String> {
        let unused = self
            .patterns
            .iter()
            .filter(|pattern| !found.iter().any(|(one, passes)| matches(pattern, one, passes)));
        unused
            .map(|pattern| format!("corrections.toml expects a difference that is absent: {pattern}"))
            .collect()
    }
}

fn matches(pattern: &str, difference: &Difference, passes: &[&str]) -> bool {
    let line = format!("[{}] {}", difference.journey, difference.text);
    fits(pattern, &line) || matches!(passes, [only] if fits(pattern, &format!("{line} ({only})")))
}
