//! Sends a release's recorded requests to today's node, and compares the responses and what was stored.
//!
//! A request is sent as it was recorded. Only a value that the node chose at random is replaced by the one that it has
//! chosen now, as any client would do.

use super::{
    REPLAYED_AT, Record, Sent, Step,
    corrections::Corrections,
    facts::{self, Facts, Seen},
    player::{Player, Response},
    signer, start,
};
use okno_client::v1;
use okno_e2e::{cluster::Cluster, queue, released};
use regex_lite::Regex;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

/// The pass at the release's own feature level.
const BEFORE: &str = "before the raise";
/// The pass after `oknoctl level raise`.
const AFTER: &str = "after the raise";

/// A fact that is not as it was recorded.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Difference {
    /// The step's line in `steps.jsonl.gz`.
    pub line: usize,
    pub journey: String,
    /// `REQUEST | FACT: RECORDED -> NOW`
    pub text: String,
}

pub async fn all_releases() -> Result<(), String> {
    let mut failures = Vec::new();
    for name in super::releases() {
        failures.extend(release(&name, &Corrections::of(&name)).await.err());
    }
    if failures.is_empty() { Ok(()) } else { Err(failures.join("\n\n")) }
}

/// Replays a release before and after the level is raised. Only the corrections may differ, and all of them must.
pub async fn release(name: &str, corrections: &Corrections) -> Result<(), String> {
    let mut found = BTreeMap::<Difference, Vec<&str>>::new();
    for pass in [BEFORE, AFTER] {
        let output = tempfile::NamedTempFile::new().expect("a temporary file");
        let (settings, path) = (corrections.settings.to_string(), output.path().to_string_lossy());
        crate::again_at(REPLAYED_AT, &["pass", name, pass, &settings, &path]).await?;
        let differences: Vec<Difference> =
            serde_json::from_str(&super::read(output.path())).expect("a pass writes its differences");
        for difference in differences {
            found.entry(difference).or_default().push(pass);
        }
    }
    let mut problems = corrections.unused(&found);
    found.retain(|difference, passes| !corrections.explain(difference, passes));
    for (Difference { line, journey, text }, passes) in found {
        let when = if let [only] = passes[..] { format!(" ({only})") } else { String::new() };
        problems.push(format!("{line} [{journey}] {text}{when}"));
    }
    if problems.is_empty() {
        return Ok(());
    }
    let advice = "docs/contributor/releases.md says what to do";
    Err(format!("{}\nThe replay of {name} has {} problems; {advice}.", problems.join("\n"), problems.len()))
}

/// Plays all steps on a copy of the release's data, and writes the differences to a file. `settings` is in TOML.
pub async fn pass(name: &str, pass: &str, settings: &str, output: &Path) -> Result<(), String> {
    let mut cluster = unpacked(name);
    for (setting, value) in settings.parse::<toml::Table>().expect("settings") {
        let (section, key) = setting.rsplit_once('.').expect("a setting has a section");
        cluster.set(section, key, value);
    }
    let _signer = signer::start(&cluster).await;
    cluster.start_all();
    cluster.wait_ready().await;
    let status = cluster.status(1).await.expect("the node serves");
    let mut found = Vec::new();
    if pass == AFTER && status.level == status.members[0].feature_level {
        println!("{name} has today's feature level, so there is nothing to raise");
    } else {
        if pass == AFTER {
            cluster
                .admin()
                .call(v1::RaiseLevelRequest::default())
                .await
                .expect("the only member knows the level");
            queue::wait_level(&cluster).await;
        }
        let steps = super::read_steps(name);
        found = play(Player::new(&cluster, name).await, &steps, async |player, sent| player.send(sent).await)
            .await;
        println!("{name}, {pass}: {} steps, {} facts differ", steps.len(), found.len());
    }
    assert!(cluster.terminate(1).await.success());
    cluster.verified(1)?;
    fs::write(output, serde_json::to_string(&found).expect("JSON")).map_err(|error| error.to_string())
}

fn unpacked(name: &str) -> Cluster {
    let cluster = start::prepare();
    let (data, packed) = (&cluster.entry(1).data, super::recording(name).join("data.tar.gz"));
    fs::remove_dir_all(data).expect("what was prepared goes");
    let into = data.parent().expect("a node has a folder");
    okno_drills::tools::run("tar", [Path::new("-xzf"), &packed, Path::new("-C"), into]);
    cluster.set_of(1, "cluster", "id", Record::of(name).cluster);
    cluster
}

/// Plays recorded steps through `send`, and returns how their outcomes differ.
pub(super) async fn play<'a>(
    mut player: Player<'a>,
    steps: &[Step],
    mut send: impl AsyncFnMut(&mut Player<'a>, &Sent) -> (Response, Seen),
) -> Vec<Difference> {
    let (mut found, mut line) = (Vec::new(), 0);
    for journey in steps.chunk_by(|one, next| one.journey == next.journey) {
        player.begin_journey();
        let (mut stored, mut replacements, mut reported) = (Facts::new(), Facts::new(), BTreeSet::new());
        for step in journey {
            line += 1;
            let (response, mut seen) = send(&mut player, &with_replacements(&step.sent, &replacements)).await;
            if let Some(pattern) = &step.pick {
                seen.pick(pattern);
            }
            for (place, recorded) in &step.chosen {
                if let Some(now) = seen.chosen.get(place) {
                    replacements.insert(recorded.clone(), now.clone());
                }
            }
            for name in step.response.keys() {
                if let Some(text) = name.strip_prefix("shows(").and_then(|rest| rest.strip_suffix(')')) {
                    seen.note(name, response.text().contains(text));
                }
            }
            let mut texts = facts::differences(&step.response, &seen.facts);
            // With another status, the rest of the response differs too, which says nothing new.
            if step.response["status"] != seen.facts["status"] {
                texts.retain(|text| text.starts_with("status: "));
                let said = String::from_iter(response.summary().chars().take(300));
                texts[0] += &format!(" «{said}»");
            }
            stored.extend(step.stored.clone());
            stored.retain(|_, value| !value.is_empty());
            // A stored fact stays different, and counts only for the step that caused it.
            let lasting = facts::differences(&stored, &player.stored());
            texts.extend(lasting.into_iter().filter(|text| reported.insert(text.clone())));
            for text in texts {
                found.push(Difference {
                    line,
                    journey: step.journey.clone(),
                    text: format!("{} | {text}", step.sent),
                });
            }
        }
    }
    assert!(released::now().strftime("%H").to_string() == "03", "the replay has left its hour");
    found
}

/// Replaces all random values in one go, because a case may now have the number that another one had.
fn with_replacements(sent: &Sent, replacements: &Facts) -> Sent {
    let text = serde_json::to_string(sent).expect("JSON");
    let quoted = replacements.iter().filter(|(recorded, now)| recorded != now && text.contains(*recorded));
    let mut patterns = Vec::new();
    for (recorded, _) in quoted {
        // A number must not match a part of a longer one.
        let start = if recorded.parse::<u64>().is_ok() { r"\b" } else { "" };
        let end = if recorded.ends_with(|last: char| last.is_ascii_digit()) { r"\b" } else { "" };
        patterns.push(format!("{start}{}{end}", regex_lite::escape(recorded)));
    }
    if patterns.is_empty() {
        return sent.clone();
    }
    let pattern = Regex::new(&patterns.join("|")).expect("a pattern");
    let text = pattern.replace_all(&text, |found: &regex_lite::Captures<'_>| replacements[&found[0]].clone());
    serde_json::from_str(&text).expect("the same request with other values")
}
