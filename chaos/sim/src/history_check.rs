//! Checks the clients' history of a run with `okno-checks`.

use okno_checks::{examine::examine, history::History, invariants::Verdict};

/// Returns one result for each invariant that is checked on histories.
pub fn judge(history: &History) -> Vec<Verdict> {
    examine(history).verdicts
}
