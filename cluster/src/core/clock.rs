//! Computes the timestamp that a leader may give a commit, from the clocks that members report (rule
//! "replicated time").
//!
//! Each report is stored with its monotonic arrival time and extrapolated from there. The local wall clock is
//! read for every check, so a jump affects the very next timestamp without waiting for new reports. Network
//! delay makes a peer's clock look slow, so it can only hold timestamps back, never push them ahead.

use crate::api::{NodeId, StampError};
use okno_storage::mutants::{self, Mutant};
use std::collections::{BTreeMap, BTreeSet};

/// A clock report older than this is ignored.
pub const REPORT_TTL_MS: u64 = 2_000;
/// How far a leader's timestamp may exceed the lower median of the members' clocks.
pub const TOLERANCE_MS: i64 = 500;
/// A larger forward jump of replicated time needs a majority of agreeing clocks.
pub const STEP_MS: i64 = 10 * 60 * 1_000;
/// Clocks within this distance agree. A leader that is farther from the median transfers leadership.
pub const AGREE_MS: i64 = 10_000;
/// With fewer clocks than this, a deviation only raises an alarm.
pub const CLOCKS_MIN: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ClockReport {
    reported_ms: i64,
    at_ms: u64,
}

impl ClockReport {
    /// Extrapolates the reported time to the monotonic time `now_ms`.
    fn extrapolate(&self, now_ms: u64) -> i64 {
        let since = i64::try_from(now_ms.saturating_sub(self.at_ms)).unwrap_or(i64::MAX);
        self.reported_ms.saturating_add(since)
    }
}

/// Tracks the members' reported clocks. `at_ms` and `now_ms` are monotonic.
#[derive(Debug)]
pub struct ClockGuard {
    voters: usize,
    /// The voters, whose clocks count besides this node's. If `None`, every node counts.
    voter_ids: Option<BTreeSet<NodeId>>,
    reports: BTreeMap<NodeId, ClockReport>,
}

/// The result of comparing this node's clock with the members'. It is valid only for the wall clock reading
/// that produced it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClockCheck {
    /// How far a commit's timestamp may be ahead of this node's clock, in milliseconds. If it is negative,
    /// timestamps are held back by that much. `None` means no limit, because fewer than [`CLOCKS_MIN`] clocks
    /// are known.
    pub ceiling_ms: Option<i64>,
    /// A majority of voters is within [`AGREE_MS`] of each other.
    pub agreed: bool,
    /// This node's clock minus the lower median.
    pub ahead_ms: i64,
    pub clocks: usize,
}

impl ClockCheck {
    /// Returns the result for a node that has no reports yet.
    pub fn initial(voters: usize) -> Self {
        Self { ceiling_ms: None, agreed: voters == 1, ahead_ms: 0, clocks: 1 }
    }
    /// Returns true if this node's clock deviates so much that it should not lead.
    pub fn outlier(&self) -> bool {
        self.clocks >= CLOCKS_MIN && self.ahead_ms.saturating_abs() > AGREE_MS
    }
    /// Returns true if this node's clock deviates enough to raise an alarm.
    pub fn alarm(&self) -> bool {
        self.ahead_ms.saturating_abs() > TOLERANCE_MS && self.clocks > 1
    }
}

impl ClockGuard {
    pub fn new(voters: usize) -> Self {
        Self { voters, voter_ids: None, reports: BTreeMap::new() }
    }

    /// Updates the voters after a membership change.
    pub fn set_voters(&mut self, voters: BTreeSet<NodeId>) {
        self.voters = voters.len();
        self.voter_ids = Some(voters);
    }

    /// Records a member's reported wall clock. Times at or before the Unix epoch are ignored.
    pub fn record(&mut self, node: NodeId, theirs_ms: i64, now_ms: u64) {
        if theirs_ms > 0 {
            self.reports.insert(node, ClockReport { reported_ms: theirs_ms, at_ms: now_ms });
        }
    }

    /// Returns a member's clock minus this node's, if it has reported recently.
    pub fn offset(&self, node: NodeId, wall_ms: i64, now_ms: u64) -> Option<i64> {
        let reports = self.reports.get(&node).filter(|h| fresh(h, now_ms))?;
        Some(reports.extrapolate(now_ms).saturating_sub(wall_ms))
    }

    /// Compares this node's current wall clock `wall_ms` with the voters' recent reports.
    pub fn check(&self, wall_ms: i64, now_ms: u64) -> ClockCheck {
        let voters =
            self.reports.iter().filter(|(node, _)| self.voter_ids.as_ref().is_none_or(|o| o.contains(node)));
        let fresh = voters.filter(|(_, h)| fresh(h, now_ms));
        let mut offsets: Vec<i64> =
            fresh.map(|(_, h)| h.extrapolate(now_ms).saturating_sub(wall_ms)).collect();
        offsets.push(0);
        offsets.sort_unstable();
        let clocks = offsets.len();
        let median = offsets[(clocks - 1) / 2];
        let majority = self.voters / 2 + 1;
        let agreed = offsets.windows(majority).any(|w| w[majority - 1].saturating_sub(w[0]) <= AGREE_MS);
        ClockCheck {
            ceiling_ms: (clocks >= CLOCKS_MIN).then(|| median.saturating_add(TOLERANCE_MS)),
            agreed,
            ahead_ms: median.saturating_neg(),
            clocks,
        }
    }
}

fn fresh(reports: &ClockReport, now_ms: u64) -> bool {
    now_ms.saturating_sub(reports.at_ms) <= REPORT_TTL_MS
}

/// Returns the timestamp for a commit. `wall_ms` must be the reading that produced `check`. `replicated_ms`
/// is replicated time; it is 0 before the first commit, which is exempt from the jump check.
pub fn stamp(check: &ClockCheck, wall_ms: i64, replicated_ms: i64) -> Result<i64, StampError> {
    let capped = match check.ceiling_ms.filter(|_| !mutants::is(Mutant::FastClockExpires)) {
        Some(ceiling) => wall_ms.min(wall_ms.saturating_add(ceiling)),
        None => wall_ms,
    };
    let time = capped.max(replicated_ms);
    if replicated_ms > 0 && time - replicated_ms > STEP_MS && !check.agreed {
        return Err(StampError::ClockStep);
    }
    Ok(time)
}
