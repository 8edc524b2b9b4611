//! The log retention policy: retain what any recently seen member still needs, up to a size limit.
//!
//! Invariants: entries that are not applied on this node, or that the receiver of a snapshot will need, are
//! never truncated. A minimum tail is retained, so that a briefly absent member needs no snapshot. Only a purge of erased
//! data sets that tail aside.

use okno_storage::mutants::{self, Mutant};

/// The log retention limits from the node's settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Retention {
    /// The number of applied entries that are always retained.
    pub tail: u64,
    /// The maximum bytes of log retained for lagging members.
    pub bytes_max: u64,
}

/// The log positions from which the truncation point is computed.
#[derive(Debug, Clone, Copy)]
pub struct LogPositions<'a> {
    pub first_index: u64,
    pub last_index: u64,
    pub applied: u64,
    /// The applied indexes of recently seen members, and the archived index.
    pub others: &'a [u64],
    /// The index of a snapshot that is retained or being taken. Later entries must stay.
    pub pinned: Option<u64>,
    /// The index through which the log exceeds [`Retention::bytes_max`], or 0.
    pub too_large: u64,
}

/// The minimum number of entries per truncation, unless the configured tail is shorter.
pub const STEP_MIN: u64 = 1_024;

/// Returns the index through which the log may be truncated, or 0 if nothing may be.
pub fn truncate_through(retention: Retention, positions: LogPositions<'_>) -> u64 {
    if mutants::is(Mutant::CutLogTooFar) {
        return positions.last_index;
    }
    let wanted = positions.others.iter().copied().min().unwrap_or(u64::MAX);
    let through = wanted.max(positions.too_large);
    let own = positions.applied.saturating_sub(retention.tail);
    let through = through.min(own).min(positions.pinned.unwrap_or(u64::MAX));
    if through >= positions.first_index { through } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RETENTION: Retention = Retention { tail: 100, bytes_max: 1_000_000 };

    fn positions(others: &[u64]) -> LogPositions<'_> {
        LogPositions {
            first_index: 1,
            last_index: 5_000,
            applied: 4_900,
            others,
            pinned: None,
            too_large: 4_000,
        }
    }

    #[test]
    fn the_log_is_retained_for_live_followers_up_to_the_byte_limit() {
        assert_eq!(truncate_through(RETENTION, positions(&[4_500, 4_700])), 4_500);
        assert_eq!(truncate_through(RETENTION, positions(&[10, 4_700])), 4_000, "no more than the bytes");
        assert_eq!(
            truncate_through(RETENTION, positions(&[])),
            4_800,
            "nobody to keep it for: the tail stays"
        );
        assert_eq!(
            truncate_through(RETENTION, positions(&[9_000])),
            4_800,
            "never what is not applied here, nor the tail"
        );
    }

    #[test]
    fn a_snapshot_in_transit_pins_later_entries() {
        let pinned = LogPositions { pinned: Some(4_200), ..positions(&[4_700]) };
        assert_eq!(truncate_through(RETENTION, pinned), 4_200);
        let beyond_the_bytes = LogPositions { pinned: Some(300), ..positions(&[10]) };
        assert_eq!(truncate_through(RETENTION, beyond_the_bytes), 300);
    }

    #[test]
    fn truncation_never_repeats_and_skips_a_short_log() {
        let cut = LogPositions { first_index: 4_501, ..positions(&[4_500]) };
        assert_eq!(truncate_through(RETENTION, cut), 0);
        let short = LogPositions { last_index: 80, applied: 80, ..positions(&[80]) };
        assert_eq!(truncate_through(RETENTION, short), 0);
    }
}
