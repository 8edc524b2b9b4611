//! Plays the journeys on today's node, to find a rule that stands at one entrance, a failure that counts as fine, or a copied fact
//! that has got old (docs/contributor/variations.md).
//!
//! The journeys must use every method and post of today's node that changes a case, so none of them can be forgotten here.

mod changes;
mod entrances;
mod reads;

use super::{
    coverage::{self, Unrecorded},
    data, fits, read,
    stage::Stage,
};
use okno_e2e::released::UNRELEASED;
use serde::Deserialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

/// The contents of `variations.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Expected {
    /// The methods that are the only ones for their intent.
    only_entrance: BTreeSet<String>,
    /// The findings that are right, by the reason why.
    right: BTreeMap<String, Vec<String>>,
}

/// Runs the three checks. Changes disturb only every `stride`-th journey, and reads fail only in every `stride`-th request.
pub async fn check(stride: usize) -> Result<(), String> {
    let expected: Expected = toml::from_str(&read(&data().join("journeys/variations.toml")))
        .map_err(|error| format!("variations.toml: {error}"))?;
    let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut stage = Stage::set_up(UNRELEASED, &sources, folder.path()).await?;

    let mut recorder = stage.recorder().await;
    let mut problems = recorder.journeys(&stage.scripts, &stage.scripts.journeys()).await;
    let (steps, posts) = (recorder.steps, coverage::posts_of(&stage.cluster, &sources).await);
    drop(recorder.player);
    problems.extend(Unrecorded::read().missing(UNRELEASED, &posts, &steps).0);
    problems.extend(entrances::unlisted_methods(&steps, &expected.only_entrance));

    let mut findings = entrances::compare(&steps);
    stage.reset().await;
    findings.extend(changes::play(&stage, stride).await);
    stage.reset().await;
    findings.extend(reads::play(stage.player().await, &steps, stride).await);

    for pattern in expected.right.values().flatten() {
        let count = findings.len();
        findings.retain(|finding| !fits(pattern, finding));
        let is_sampled = stride > 1 && !pattern.starts_with("entrances");
        if findings.len() == count && !is_sampled {
            problems.push(format!("variations.toml no longer needs {pattern}"));
        }
    }
    problems.extend(findings);
    if problems.is_empty() {
        return Ok(());
    }
    Err(format!(
        "{}\n{} problems; docs/contributor/variations.md says what to do.",
        problems.join("\n"),
        problems.len()
    ))
}
