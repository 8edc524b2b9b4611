//! The disk space policy: classifies free space into a [`Level`], and derives from all members' levels how
//! much work a leader admits. The module is pure; a background task of the
//! node reads the file system and acts on the results.
//!
//! Levels have hysteresis. A level starts when free space falls below its threshold, and ends only when free
//! space is well above it again ([`CLEARS_AT_PERCENT`]). Otherwise a disk near a threshold would start and
//! stop accepting work every second.

use okno_settings::{ByteSize, InvalidSetting, plain, section};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The free space at which a level ends, as a percentage of the level's threshold.
const CLEARS_AT_PERCENT: u128 = 120;

/// How full a disk is, ordered from the most free space to the least.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Level {
    #[default]
    Fine,
    /// Space is low, and an operator should free some.
    Low,
    /// New work is refused. Work in progress can be finished, and reads still work.
    StopNew,
    /// All writes are refused. The remaining space is reserved for flushing, compaction and log truncation.
    Stop,
}

impl Level {
    /// Returns the level for a file system's inodes. The last ones are left to the database.
    pub fn of_inodes(free: u64, total: u64) -> Self {
        let thresholds = [(Self::StopNew, (total / 50).min(1_000)), (Self::Low, (total / 10).min(100_000))];
        thresholds.into_iter().find(|(_, least)| free < *least).map_or(Self::Fine, |(level, _)| level)
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::Fine => "fine",
            Self::Low => "low",
            Self::StopNew => "stop-new",
            Self::Stop => "stop",
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The free space below which a [`Level`] starts: the smaller of a percentage of the file system and an
/// absolute size. This way a large disk does not stop with hundreds of gigabytes free, and a small disk does
/// not stop immediately. If the settings file omits a field, the node uses that level's default.
#[derive(Debug, Clone, Copy, PartialEq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Threshold {
    /// The threshold as a percentage of the file system's size.
    pub percent: f64,
    #[serde(with = "okno_settings::form")]
    pub bytes: ByteSize,
}

plain! { Threshold: "percent (0 to 100) of the file system and bytes: the smaller counts"; }

impl Threshold {
    /// Returns the threshold in bytes for a file system of `total` bytes.
    pub fn of(&self, total: u64) -> u64 {
        #[allow(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            clippy::cast_precision_loss,
            reason = "a share of a size, exact enough to the page"
        )]
        let share = (total as f64 * self.percent / 100.0) as u64;
        share.min(self.bytes.as_u64())
    }
}

section! {
    /// Free-space thresholds for the disk that holds the data directory.
    pub struct DiskSection {
        /// Free space below which an alarm is raised.
        warn: Threshold = Threshold { percent: 10.0, bytes: ByteSize::gib(20) };
        /// Free space below which new work is refused: new cases, tickets and bookings, catalogue and module
        /// loads, and inbound messages. Work in progress can be finished. At most `warn`.
        stop_new: Threshold = Threshold { percent: 5.0, bytes: ByteSize::gib(5) };
        /// Free space below which all writes are refused; reads continue. At most `stop_new`.
        stop: Threshold = Threshold { percent: 2.0, bytes: ByteSize::gib(1) };
        /// Size of a reserve file that is deleted at the `stop` threshold, to make room for compaction and
        /// log truncation. Capped at 1 % of the file system; 0 disables it.
        reserve: ByteSize = ByteSize::mib(64);
    }
    check = check_thresholds;
}

fn check_thresholds(disk: &DiskSection) -> Result<(), InvalidSetting> {
    for (threshold, key) in [(disk.warn, "warn"), (disk.stop_new, "stop_new"), (disk.stop, "stop")] {
        if !(0.0..=100.0).contains(&threshold.percent) {
            return Err(InvalidSetting::new(key, "expected percent of 0 to 100"));
        }
    }
    let below = |low: Threshold, high: Threshold| low.percent <= high.percent && low.bytes <= high.bytes;
    if !below(disk.stop_new, disk.warn) {
        return Err(InvalidSetting::new("stop_new", "expected at most disk.warn, in percent and in bytes"));
    }
    if !below(disk.stop, disk.stop_new) {
        return Err(InvalidSetting::new("stop", "expected at most disk.stop_new, in percent and in bytes"));
    }
    Ok(())
}

/// A measurement of a file system's free and total space, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DiskSpace {
    /// The bytes available to the node.
    pub free: u64,
    pub total: u64,
}

/// Tracks the [`Level`] of one disk across measurements, with hysteresis.
#[derive(Debug, Clone)]
pub struct LevelTracker {
    settings: DiskSection,
    level: Level,
}

impl LevelTracker {
    pub fn new(settings: DiskSection) -> Self {
        Self { settings, level: Level::Fine }
    }

    pub fn level(&self) -> Level {
        self.level
    }

    /// Records a new measurement and returns the resulting level.
    pub fn update(&mut self, space: DiskSpace) -> Level {
        let DiskSection { warn, stop_new, stop, .. } = self.settings;
        let steps = [(Level::Stop, stop), (Level::StopNew, stop_new), (Level::Low, warn)];
        let below = |bound: u128| u128::from(space.free) * 100 < bound;
        let next = steps.into_iter().find(|(level, threshold)| {
            let bound = u128::from(threshold.of(space.total));
            // Hysteresis: an active level ends only above a higher bound.
            below(bound * if self.level >= *level { CLEARS_AT_PERCENT } else { 100 })
        });
        self.level = next.map_or(Level::Fine, |(level, _)| level);
        self.level
    }
}

/// Returns the level at which a leader admits work. It is the worse of the leader's own level and the level
/// that a majority of voters reaches, because a leader must not accept what a majority cannot store.
///
/// `voters` holds the levels of all voting members, including the leader. Pass a silent member as
/// [`Level::Fine`], since Raft already waits for a quorum.
pub fn cluster_level(own: Level, voters: &[Level]) -> Level {
    let majority = voters.len() / 2 + 1;
    let of_others = [Level::Stop, Level::StopNew]
        .into_iter()
        .find(|level| voters.iter().filter(|one| *one < level).count() < majority);
    let own = if own >= Level::StopNew { own } else { Level::Fine };
    own.max(of_others.unwrap_or(Level::Fine))
}

/// Detects a slow disk from the duration of log appends, with hysteresis. The disk is slow as soon as one
/// append takes too long, and fast again after [`FAST_AFTER_CHECKS`] checks without a slow append.
#[derive(Debug, Clone, Default)]
pub struct SlowDiskDetector {
    /// The total number of slow appends at the previous check.
    seen: u64,
    /// The number of clean checks remaining until the disk counts as fast.
    left: u32,
}

/// The number of clean checks after which a slow disk counts as fast again. At one check per second this is a
/// minute, so a disk that stalls intermittently stays slow in between.
pub const FAST_AFTER_CHECKS: u32 = 60;

impl SlowDiskDetector {
    /// Records one check and returns true if the disk counts as slow. `slow` is the total number of slow
    /// appends since startup, and `now` is true if an append in progress has already taken too long.
    pub fn update(&mut self, slow: u64, now: bool) -> bool {
        if slow > self.seen || now {
            self.left = FAST_AFTER_CHECKS;
        } else {
            self.left = self.left.saturating_sub(1);
        }
        self.seen = slow;
        self.left > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    fn settings() -> DiskSection {
        let at = |percent, gib| Threshold { percent, bytes: ByteSize::gib(gib) };
        DiskSection { warn: at(10.0, 20), stop_new: at(5.0, 10), stop: at(2.0, 4), ..DiskSection::default() }
    }

    fn update(tracker: &mut LevelTracker, free: u64) -> Level {
        tracker.update(DiskSpace { free: free * GIB, total: 100 * GIB })
    }

    #[test]
    fn levels_come_one_by_one_and_go_with_hysteresis() {
        let mut tracker = LevelTracker::new(settings());
        let levels: Vec<Level> = [50, 10, 9, 5, 4, 2, 1, 2, 3, 5, 6, 11, 12, 10]
            .into_iter()
            .map(|free| update(&mut tracker, free))
            .collect();
        use Level::{Fine, Low, Stop, StopNew};
        assert_eq!(
            levels,
            [Fine, Fine, Low, Low, StopNew, StopNew, Stop, Stop, StopNew, StopNew, Low, Low, Fine, Fine]
        );
    }

    #[test]
    fn a_disk_may_fill_up_between_two_checks() {
        let mut tracker = LevelTracker::new(settings());
        assert_eq!(update(&mut tracker, 0), Level::Stop);
        assert_eq!(update(&mut tracker, 90), Level::Fine);
    }

    #[test]
    fn a_threshold_is_the_smaller_of_share_and_size() {
        let threshold = Threshold { percent: 10.0, bytes: ByteSize::gib(20) };
        assert_eq!(threshold.of(100 * GIB), 10 * GIB);
        assert_eq!(threshold.of(4_000 * GIB), 20 * GIB);
        assert_eq!(threshold.of(0), 0);
    }

    #[test]
    fn a_leader_goes_on_while_a_majority_has_room() {
        use Level::{Fine, Low, Stop, StopNew};
        let check =
            |own, voters: &[Level], expected| assert_eq!(cluster_level(own, voters), expected, "{voters:?}");
        check(Fine, &[Fine, Fine, Fine], Fine);
        check(Fine, &[Fine, Stop, Fine], Fine);
        check(Fine, &[Fine, Stop, StopNew], StopNew);
        check(Fine, &[Fine, Stop, Stop], Stop);
        check(Low, &[Low, Low, Low], Fine);
        check(StopNew, &[StopNew, Fine, Fine], StopNew);
        check(Stop, &[Stop], Stop);
        check(Fine, &[Fine, Fine, Fine, Stop, Stop], Fine);
        check(Fine, &[Fine, Fine, Low, StopNew, Stop], Fine);
        check(Fine, &[Fine, Fine, Stop, StopNew, Stop], StopNew);
    }

    #[test]
    fn a_disk_stays_slow_for_a_while() {
        let mut detector = SlowDiskDetector::default();
        assert!(!detector.update(0, false));
        assert!(detector.update(1, false));
        for _ in 1..FAST_AFTER_CHECKS {
            assert!(detector.update(1, false));
        }
        assert!(!detector.update(1, false));
        assert!(detector.update(1, true), "one that has not returned yet");
    }
}
