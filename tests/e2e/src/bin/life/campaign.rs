//! Runs walks, shrinks their new failures, and holds them against the list of known faults.

use crate::{
    centre::Centre,
    goals,
    script::{self, Step},
    walk::{Outcome, Walk},
    walker,
};
use okno_checks::shrink::shrink;
use serde::Deserialize;
use std::{collections::BTreeMap, ops::Range, path::PathBuf, time::Instant};

/// An entry of `tests/known-faults.toml`.
#[derive(Deserialize)]
pub struct Fault {
    pub finding: String,
    found_by: String,
    pub says: String,
    #[serde(default)]
    pub script: String,
}

pub fn known_faults(found_by: &str) -> Vec<Fault> {
    let text = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../known-faults.toml"))
        .expect("the list of known faults");
    let list: BTreeMap<String, Vec<Fault>> = toml::from_str(&text).expect("the list of known faults");
    list.into_values().flatten().filter(|fault| fault.found_by == found_by).collect()
}

/// Returns the failures of a walk that are not on the list.
pub fn new_failures(walk: &Walk) -> Vec<String> {
    let known = known_faults("walker");
    walk.failures
        .keys()
        .filter(|failure| !known.iter().any(|fault| failure.contains(&fault.says)))
        .cloned()
        .collect()
}

/// Saves a walk's script and its responses, and returns the script's path.
pub fn save(walk: &Walk, name: &str) -> PathBuf {
    let folder = std::env::var_os("TEST_LOGS").map_or_else(std::env::temp_dir, PathBuf::from).join("walks");
    let path = folder.join(format!("{name}.txt"));
    std::fs::create_dir_all(&folder).expect("a folder for walks");
    std::fs::write(&path, script::text(&walk.steps)).expect("the script is saved");
    std::fs::write(path.with_extension("log"), walk.transcript.join("\n")).expect("the responses are saved");
    path
}

async fn replay(centre: &mut Centre, steps: &[Step]) -> Walk {
    centre.reset().await;
    let mut walk = Walk::default();
    for step in steps {
        walk.take(centre, step).await;
    }
    walk
}

/// Runs named scripts. One holds if it has steps, all of them succeed, and no oracle objects.
pub async fn scripts(centre: &mut Centre, scripts: &[(&str, Vec<Step>)]) -> bool {
    let mut verdicts = Vec::new();
    for (name, steps) in scripts {
        centre.reset().await;
        let (mut walk, mut problems) =
            (Walk::default(), Vec::from_iter(steps.is_empty().then(|| "it has no step".to_owned())));
        for step in steps {
            let outcome = walk.take(centre, step).await;
            // A planted fault may refuse a step.
            let is_taken =
                outcome == Outcome::Done || outcome == Outcome::Refused && centre.planted.is_some();
            problems.extend((!is_taken).then(|| format!("`{step}` was {outcome:?}")));
        }
        println!("==== {name}\n{}\n", walk.transcript.join("\n"));
        let new = new_failures(&walk);
        problems.extend(
            walk.failures
                .into_keys()
                .map(|failure| if new.contains(&failure) { failure } else { failure + " (known)" }),
        );
        verdicts.push((name, problems));
    }
    for (name, problems) in &verdicts {
        println!("{name} {}", if problems.is_empty() { "held" } else { "FAILED" });
        problems.iter().for_each(|problem| println!("  {problem}"));
    }
    verdicts.iter().all(|(_, problems)| problems.is_empty())
}

/// Runs walks. Those that `follow` the button stop at a random point, and must then bring their cases to an end.
pub async fn walks(centre: &mut Centre, seeds: Range<u64>, follow: bool) -> bool {
    let (began, mut steps, mut holds) = (Instant::now(), 0, true);
    let mut met = BTreeMap::<String, Vec<u64>>::new();
    for seed in seeds.clone() {
        centre.reset().await;
        let walk = walker::walk(centre, seed, follow).await;
        steps += walk.steps.len();
        let path = save(&walk, &seed.to_string());
        for failure in new_failures(&walk).into_iter().filter(|failure| !met.contains_key(failure)) {
            println!("{}:{}: {failure}", path.display(), walk.failures[&failure]);
            holds = false;
        }
        walk.failures.into_keys().for_each(|failure| met.entry(failure).or_default().push(seed));
    }
    centre.kill().await;
    if !follow {
        centre.coverage.print();
    }
    let is_complete = follow || goals::judge(&centre.coverage, seeds.count());
    for fault in known_faults("walker") {
        let seeds = Vec::from_iter(
            met.iter().filter(|(failure, _)| failure.contains(&fault.says)).flat_map(|(_, seeds)| seeds),
        );
        if !seeds.is_empty() {
            println!("Known fault {} in seeds {seeds:?}: {}", fault.finding, fault.says);
        }
    }
    println!("{steps} steps took {} s.", began.elapsed().as_secs());
    if !holds {
        println!("The walks FAILED. `life shrink FILE 'WORDS OF THE FAILURE'` shortens a script.");
    }
    holds && is_complete
}

/// Prints a short script that still fails with these words. It drops whole trips first, and then single steps.
pub async fn shorten(centre: &mut Centre, steps: &[Step], words: &str) -> bool {
    let mut failing = |steps: &[Step]| {
        let walk =
            tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(replay(centre, steps)));
        walk.failures
            .iter()
            .find(|(failure, _)| failure.contains(words))
            .map(|(_, length)| walk.steps[..*length].to_vec())
    };
    let Some(steps) = failing(steps) else {
        println!("The script does not fail with these words.");
        return false;
    };
    let trips = Vec::from_iter(steps.chunk_by(|_, next| ["press", "copy"].contains(&next.verb.as_str())));
    let mut verdicts = BTreeMap::new();
    let mut fails = |shorter: &[Step]| {
        shorter.last() == steps.last()
            && *verdicts.entry(script::text(shorter)).or_insert_with(|| failing(shorter).is_some())
    };
    let trips = shrink(trips, |trips| fails(&trips.concat()));
    print!("{}", script::text(&shrink(trips.concat(), fails)));
    true
}

/// Checks that each listed script still fails as the list says, and in no unlisted way.
pub async fn known(centre: &mut Centre) -> bool {
    let (mut holds, mut walks) = (true, BTreeMap::new());
    for (number, fault) in known_faults("walker").into_iter().enumerate() {
        if !walks.contains_key(&fault.script) {
            walks.insert(fault.script.clone(), replay(centre, &script::parse(&fault.script)).await);
        }
        let walk = &walks[&fault.script];
        let mut problems = new_failures(walk);
        if !walk.failures.keys().any(|failure| failure.contains(&fault.says)) {
            problems.push(format!(
                "the script no longer fails with {:?}; make it a journey, and remove the entry",
                fault.says
            ));
        }
        for problem in problems {
            println!("{} ({}): {problem}", fault.finding, save(walk, &format!("known-{number}")).display());
            holds = false;
        }
    }
    holds
}
