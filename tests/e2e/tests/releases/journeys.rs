//! Replays the calls and posts that were recorded with each release's own programs (docs/contributor/releases.md).

use okno_e2e::{cluster::sibling, process::Process};
use std::process::Command;

fn record_release(command: &str) {
    let mut program = Command::new(sibling("record-release"));
    program.args(command.split(' '));
    let status = Process::start(program, "record-release").unwrap().wait();
    assert!(status.success(), "record-release {command} failed");
}

#[test]
fn released_calls_and_posts_keep_their_meaning() {
    record_release("replay");
}

#[test]
fn every_released_method_and_post_that_changes_a_case_is_recorded() {
    record_release("coverage");
}

/// Changes and failing reads meet a sample of the journeys here, and all of them in `make variations` (docs/contributor/variations.md).
#[test]
fn journeys_hold_at_every_entrance_among_changes_and_with_failing_reads() {
    record_release("vary 31");
}
