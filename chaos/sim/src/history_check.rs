//! Checks the clients' history of a run with `okno-checks`.

use okno_checks::{examine::examine, history::History, invariants::CheckResult};

/// Returns one result for each invariant that is checked on histories.
pub fn check_history(history: &History) -> Vec<CheckResult> {
    examine(history).verdicts
}
