//! Walks through the pages, and the counts of their work (docs/contributor/life.md).

use okno_e2e::{cluster::sibling, process::Process};
use std::process::Command;

fn life(arguments: &[&str]) {
    let mut command = Command::new(sibling("life"));
    command.args(arguments);
    assert!(Process::start(command, "life").unwrap().wait().success(), "life {arguments:?} failed");
}

/// Each seed begins with another journey. The seeds stay fixed while `tests/known-faults.toml` has entries.
/// They share one run, so that the later walks do not repeat the errands that the earlier ones have finished.
#[test]
fn sixteen_walks_meet_only_known_faults() {
    life(&["walk", "0", "16"]);
}

#[test]
fn staff_who_follow_the_button_end_every_case_rightly() {
    life(&["follow", "0", "16"]);
}

#[test]
fn the_script_of_each_known_fault_still_fails() {
    life(&["known"]);
}

/// Replays every other journey, from this one on. All of them would take one test too long on a busy host.
fn replay_half(first: usize) {
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/life/journeys")).unwrap();
    let files =
        std::collections::BTreeSet::from_iter(files.map(|file| file.unwrap().path().display().to_string()));
    let half = files.iter().map(String::as_str).skip(first).step_by(2);
    life(&Vec::from_iter(["replay"].into_iter().chain(half)));
}

#[test]
fn the_odd_journeys_of_papers_and_money_hold() {
    replay_half(0);
}

#[test]
fn the_even_journeys_of_papers_and_money_hold() {
    replay_half(1);
}

#[test]
fn each_oracle_catches_its_planted_faults() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/life");
    life(&["replay", &format!("{folder}/planted.txt"), &format!("{folder}/planted-duties.txt")]);
}

#[test]
fn requests_cost_the_same_in_a_tenfold_region() {
    life(&["work"]);
}

#[test]
fn a_mistyped_script_does_not_hold() {
    let folder = tempfile::tempdir().unwrap();
    let scripts = [
        ("right", "clerk open /reception\nclerk press «Найти» | q=паспорт"),
        ("field", "clerk open /reception\nclerk press «Найти» | qq=паспорт"),
        ("option", "clerk open /reception\nclerk press «Найти» | topic=absent"),
        ("path", "clerk open /casez"),
        ("mark", "\u{feff}clerk open /cases\r\n"),
        ("nothing", "clerk miss Дело"),
        (
            "empty",
            "clerk open /reception/service?q=ЕГРН\nclerk press «Выписка из ЕГРН\nclerk press Дальше: | last_name=",
        ),
        ("text", "clerk open /cases\nclerk see Этого нет"),
        ("try", "clerk open /reception\nclerk try «Найти» | q=паспорт"),
        ("status", "use start part paid\nuse views\napplicant see Результат будет готов"),
    ];
    scripts.iter().for_each(|(name, text)| std::fs::write(folder.path().join(name), text).unwrap());
    let output = Command::new(sibling("life"))
        .arg("replay")
        .args(scripts.map(|(name, _)| name))
        .current_dir(&folder)
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    let verdicts =
        Vec::from_iter(text.lines().filter(|line| line.ends_with(" held") || line.ends_with(" FAILED")));
    assert_eq!(
        (output.status.code(), verdicts),
        (
            Some(1),
            vec![
                "right held",
                "field FAILED",
                "option FAILED",
                "path FAILED",
                "mark held",
                "nothing FAILED",
                "empty FAILED",
                "text FAILED",
                "try FAILED",
                "status held"
            ]
        ),
        "{output:?}"
    );
}
