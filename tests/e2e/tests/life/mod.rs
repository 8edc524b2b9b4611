//! Walks through the pages, and the counts of their work (docs/contributor/life.md).

use okno_e2e::{cluster::sibling, process::Process};
use std::process::Command;

fn life(arguments: &[&str]) {
    let mut command = Command::new(sibling("life"));
    command.args(arguments);
    assert!(Process::start(command, "life").unwrap().wait().success(), "life {arguments:?} failed");
}

/// Each seed begins with another journey. The seeds stay fixed while `tests/known-faults.toml` has entries.
#[test]
fn eight_walks_meet_only_known_faults() {
    life(&["walk", "0", "8"]);
}

#[test]
fn eight_more_walks_meet_only_known_faults() {
    life(&["walk", "8", "8"]);
}

#[test]
fn the_script_of_each_known_fault_still_fails() {
    life(&["known"]);
}

#[test]
fn requests_cost_the_same_in_a_tenfold_region() {
    life(&["work"]);
}
