//! A queue's statistics (R-Q11, R-P2, R-P3), stored in bounded parts called tallies and updated as tickets
//! reach their final state.
//!
//! A ticket is counted once, on the day it was issued, in five tallies: overall, its local hour of issue, its
//! service, and the window and officer that ended it. Daily tallies are retained for [`RETENTION_DAYS`] days and
//! then folded into monthly ones, which are retained for [`RETENTION_MONTHS`] months. Older data is only in the
//! journal.
//!
//! Consultations are counted on the day they were recorded, in separate tallies: overall, by service and by
//! officer. These use only the `visits` field.
//!
//! Durations are stored as histograms with fixed buckets, so tallies of any days can be added exactly.
//! Averages are exact. A percentile is the upper end of its bucket ([`upper_ms`]), which is accurate to 10 s
//! below 10 minutes, 30 s below an hour, and 2 minutes below four hours.

use super::{Queue, types::Part};
use crate::{
    entity::Refusal,
    refusal::{FIELD_INVALID, PERIOD_UNAVAILABLE, refuse},
    time::{HOUR_MS, MINUTE_MS},
};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};

/// The number of days for which daily tallies are retained, enough for the current and the previous month.
pub const RETENTION_DAYS: i32 = 62;
/// The number of months for which monthly tallies are retained, enough to compare this year with the last.
pub const RETENTION_MONTHS: i32 = 25;
/// The maximum number of distinct services, windows or officers per day. Further ones are counted under
/// [`OTHERS`].
pub const KEYS_PER_DAY_MAX: usize = 250;
/// The key that collects the services, windows or officers beyond [`KEYS_PER_DAY_MAX`].
pub const OTHERS: &str = "…";
/// The maximum number of tallies folded per sweep, which keeps its commit below 256 KiB.
pub const FOLD_PARTS_MAX: usize = 64;

/// The histogram's consecutive ranges, as (end of range, bucket width) in milliseconds.
const RANGES: [(i64, i64); 3] = [(10 * MINUTE_MS, 10_000), (HOUR_MS, 30_000), (4 * HOUR_MS, 2 * MINUTE_MS)];

/// Returns the histogram bucket of a duration.
pub fn bucket(duration_ms: i64) -> u16 {
    let (mut from, mut first) = (0, 0_i64);
    for (end, width) in RANGES {
        if duration_ms < end {
            return u16::try_from(first + (duration_ms.max(0) - from) / width).unwrap_or(u16::MAX);
        }
        first += (end - from) / width;
        from = end;
    }
    // The last bucket holds four hours and more.
    u16::try_from(first).unwrap_or(u16::MAX)
}

/// Returns the duration in milliseconds at which a histogram bucket ends. For the last, unbounded bucket,
/// returns its start.
pub fn upper_ms(bucket: u16) -> i64 {
    let mut left = i64::from(bucket);
    let mut from = 0;
    for (end, width) in RANGES {
        let buckets = (end - from) / width;
        if left < buckets {
            return from + (left + 1) * width;
        }
        left -= buckets;
        from = end;
    }
    from
}

/// A histogram of durations.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Histogram {
    pub count: u32,
    pub sum_ms: u64,
    /// Maps each non-empty bucket to its count.
    pub buckets: BTreeMap<u16, u32>,
}

impl Histogram {
    fn add(&mut self, duration_ms: i64) {
        self.count += 1;
        self.sum_ms += u64::try_from(duration_ms).unwrap_or(0);
        *self.buckets.entry(bucket(duration_ms)).or_default() += 1;
    }

    /// Removes a duration. Returns false if there is none, or its bucket is empty.
    fn remove(&mut self, duration_ms: Option<i64>) -> bool {
        let Some(duration_ms) = duration_ms else { return false };
        let Some(count) = self.buckets.get_mut(&bucket(duration_ms)) else { return false };
        (*count, self.count) = (*count - 1, self.count - 1);
        self.buckets.retain(|_, count| *count > 0);
        self.sum_ms = self.sum_ms.saturating_sub(duration_ms.unsigned_abs());
        true
    }

    fn merge(&mut self, other: &Self) {
        self.count += other.count;
        self.sum_ms += other.sum_ms;
        for (bucket, count) in &other.buckets {
            *self.buckets.entry(*bucket).or_default() += count;
        }
    }

    /// Returns the mean duration, or `None` if nothing was counted.
    pub fn average_ms(&self) -> Option<u64> {
        self.sum_ms.checked_div(u64::from(self.count))
    }

    /// Returns the given percentile, rounded up to the end of its bucket.
    pub fn percentile_ms(&self, percent: u32) -> Option<i64> {
        let wanted = (u64::from(self.count) * u64::from(percent.min(100))).div_ceil(100).max(1);
        let mut seen = 0;
        self.buckets.iter().find_map(|(bucket, count)| {
            seen += u64::from(*count);
            (seen >= wanted).then(|| upper_ms(*bucket))
        })
    }
}

/// The outcome of a visit in the statistics.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Ending {
    Served,
    DidNotCome,
    /// The day ended before the visitor was served.
    Unserved,
    Left,
}

/// The statistics record of a ticket that reached its final state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counted {
    /// The day on which the ticket was issued.
    pub day: Date,
    /// The local hour at which the ticket was issued.
    pub hour: i8,
    /// The service code. Empty if none was given.
    pub service: String,
    /// The window that ended the visit. Empty if there was none.
    pub window: String,
    pub officer: String,
    pub ending: Ending,
    /// The wait until the first call, or `None` if the ticket was never called.
    pub wait_ms: Option<i64>,
    /// The total time in service, across all windows.
    pub service_ms: Option<i64>,
    /// True if the wait was within the office's norm.
    pub in_norm: bool,
}

impl Counted {
    fn hour_part(&self) -> String {
        format!("stats:d:{}:hour:{:02}", self.day, self.hour)
    }

    /// Returns the names of the tallies that count this ticket.
    pub(super) fn parts(&self) -> Vec<String> {
        let day = self.day;
        let mut parts = vec![format!("stats:d:{day}:all"), self.hour_part()];
        for (what, key) in [("service", &self.service), ("window", &self.window), ("officer", &self.officer)]
        {
            if !key.is_empty() {
                parts.push(format!("stats:d:{day}:{what}:{key}"));
            }
        }
        parts
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Tally {
    pub visits: u32,
    pub served: u32,
    pub did_not_come: u32,
    pub unserved: u32,
    pub left: u32,
    /// The number of called visitors whose wait was within the norm.
    pub in_norm: u32,
    pub wait: Histogram,
    pub service: Histogram,
}

impl Tally {
    const fn ended(&mut self, ending: Ending) -> &mut u32 {
        match ending {
            Ending::Served => &mut self.served,
            Ending::DidNotCome => &mut self.did_not_come,
            Ending::Unserved => &mut self.unserved,
            Ending::Left => &mut self.left,
        }
    }

    pub fn count(&mut self, counted: &Counted) {
        self.visits += 1;
        *self.ended(counted.ending) += 1;
        if let Some(wait_ms) = counted.wait_ms {
            self.wait.add(wait_ms);
            self.in_norm += u32::from(counted.in_norm);
        }
        if let Some(service_ms) = counted.service_ms {
            self.service.add(service_ms);
        }
    }

    pub fn merge(&mut self, other: &Self) {
        self.visits += other.visits;
        self.served += other.served;
        self.did_not_come += other.did_not_come;
        self.unserved += other.unserved;
        self.left += other.left;
        self.in_norm += other.in_norm;
        self.wait.merge(&other.wait);
        self.service.merge(&other.service);
    }

    /// Returns the share of called visitors whose wait was within the norm, per ten thousand.
    pub fn in_norm_per_10_000(&self) -> Option<u32> {
        let share = u64::from(self.in_norm) * 10_000;
        share.checked_div(u64::from(self.wait.count)).and_then(|share| u32::try_from(share).ok())
    }
}

/// The consultation counts of a period.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Consulted {
    pub all: u32,
    pub services: BTreeMap<String, u32>,
    pub officers: BTreeMap<String, u32>,
}

impl Consulted {
    pub(super) const ALL: &str = "consulted";
    pub(super) const SERVICE: &str = "consulted-service";
    pub(super) const OFFICER: &str = "consulted-officer";
}

/// The statistics of a period.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Statistics {
    pub all: Tally,
    pub hours: BTreeMap<i8, Tally>,
    pub services: BTreeMap<String, Tally>,
    pub windows: BTreeMap<String, Tally>,
    pub officers: BTreeMap<String, Tally>,
    pub consultations: Consulted,
}

impl Statistics {
    /// Adds a tally. `what` is the part of its name after the period, e.g. `hour:10`.
    fn add(&mut self, what: &str, tally: &Tally) {
        let (dimension, key) = what.split_once(':').unwrap_or((what, ""));
        let consulted = &mut self.consultations;
        let number = match dimension {
            Consulted::ALL => Some(&mut consulted.all),
            Consulted::SERVICE => Some(consulted.services.entry(key.to_owned()).or_default()),
            Consulted::OFFICER => Some(consulted.officers.entry(key.to_owned()).or_default()),
            _ => None,
        };
        if let Some(number) = number {
            *number += tally.visits;
            return;
        }
        let of = match dimension {
            "hour" => self.hours.entry(key.parse().unwrap_or_default()).or_default(),
            "service" => self.services.entry(key.to_owned()).or_default(),
            "window" => self.windows.entry(key.to_owned()).or_default(),
            "officer" => self.officers.entry(key.to_owned()).or_default(),
            _ => &mut self.all,
        };
        of.merge(tally);
    }
}

/// Returns the name of a daily tally. An empty `key` gives the overall one.
pub(super) fn day_part(day: Date, what: &str, key: &str) -> String {
    if key.is_empty() { format!("stats:d:{day}:{what}") } else { format!("stats:d:{day}:{what}:{key}") }
}

/// Splits a tally name into period and subject: `stats:d:2026-11-21:hour:10` → (`2026-11-21`, `hour:10`).
fn split(part: &str) -> Option<(&str, &str)> {
    part.strip_prefix("stats:d:").or_else(|| part.strip_prefix("stats:m:"))?.split_once(':')
}

/// Returns the name of the monthly tally that a daily one is folded into.
pub(super) fn month_part(day_part: &str) -> Option<String> {
    let (day, what) = day_part.strip_prefix("stats:d:")?.split_once(':')?;
    Some(format!("stats:m:{}:{what}", day.get(..day.len().checked_sub(3)?)?))
}

fn month_of(day: Date) -> String {
    let text = day.to_string();
    text[..text.len() - 3].to_owned()
}

/// Returns the name ranges `[from, to)` of a period's daily and monthly tallies.
pub(super) fn name_ranges(from: Date, to: Date) -> [(String, String); 2] {
    [
        (format!("stats:d:{from}:"), format!("stats:d:{to};")),
        (format!("stats:m:{}:", month_of(from)), format!("stats:m:{};", month_of(to))),
    ]
}

impl Queue {
    /// Returns the statistics of the days `from` to `to` inclusive. A month that was already folded can only
    /// be counted whole, so a period that covers part of it is refused.
    pub fn statistics(&self, from: Date, to: Date) -> Result<Statistics, Refusal> {
        if to < from {
            return Err(refuse(FIELD_INVALID).with("to", "not before from"));
        }
        let mut found = Statistics::default();
        let [days, months] = name_ranges(from, to);
        for (name, tally) in self.tallies.range(days.0..days.1) {
            if let Some((_, what)) = split(name) {
                found.add(what, tally);
            }
        }
        for (name, tally) in self.tallies.range(months.0..months.1) {
            let Some((month, what)) = split(name) else { continue };
            let begins = format!("{month}-01").parse::<Date>().ok();
            let whole = begins.is_some_and(|begins| begins >= from && begins.last_of_month() <= to);
            if !whole {
                return Err(refuse(PERIOD_UNAVAILABLE).with("month", month));
            }
            found.add(what, tally);
        }
        Ok(found)
    }

    /// Returns a daily tally by the part of its name after the day.
    pub(super) fn tally(&self, day: Date, what: &str) -> Option<&Tally> {
        self.tallies.get(&format!("stats:d:{day}:{what}")).map(Arc::as_ref)
    }

    pub(super) fn tally_part(&self, name: &str) -> Option<Part> {
        self.tallies.get(name).cloned().map(Part::Tally)
    }

    pub(super) fn count(&mut self, counted: &Counted) {
        for part in counted.parts() {
            Arc::make_mut(self.tallies.entry(part).or_default()).count(counted);
        }
    }

    pub(super) fn fold_tallies(&mut self, parts: &[String]) {
        for part in parts {
            if let (Some(month), Some(tally)) = (month_part(part), self.tallies.remove(part)) {
                Arc::make_mut(self.tallies.entry(month).or_default()).merge(&tally);
            }
        }
    }

    /// Returns the key under which a service, window or officer is counted: its own, or [`OTHERS`] if the day
    /// has too many.
    pub(super) fn counted_as(&self, day: Date, what: &str, key: &str) -> String {
        let name = format!("stats:d:{day}:{what}:{key}");
        if key.is_empty() || self.tallies.contains_key(&name) {
            return key.to_owned();
        }
        let (first, after) = (format!("stats:d:{day}:{what}:"), format!("stats:d:{day}:{what};"));
        let known = self.tallies.range(first..after).count();
        if known < KEYS_PER_DAY_MAX { key.to_owned() } else { OTHERS.to_owned() }
    }

    /// Returns a batch of the daily tallies from before `before`.
    pub(super) fn tallies_to_fold(&self, before: Date) -> Vec<String> {
        let range = "stats:d:".to_owned()..format!("stats:d:{before}:");
        self.tallies.range(range).take(FOLD_PARTS_MAX).map(|(name, _)| name.clone()).collect()
    }

    /// Returns a batch of the monthly tallies from before the month of `before`.
    pub(super) fn tallies_to_clear(&self, before: Date) -> Vec<String> {
        let range = "stats:m:".to_owned()..format!("stats:m:{}:", month_of(before));
        self.tallies.range(range).take(FOLD_PARTS_MAX).map(|(name, _)| name.clone()).collect()
    }

    /// Returns the ending under which a swept ticket was counted. That is the presumed one, unless its hour has no such visit: a
    /// command whose reply the office never got has then ended it.
    pub(super) fn ending_of(&self, presumed: &Counted) -> Ending {
        let Some(hour) = self.tallies.get(&presumed.hour_part()) else { return presumed.ending };
        let counts = [
            (Ending::Unserved, hour.unserved),
            (Ending::DidNotCome, hour.did_not_come),
            (Ending::Served, hour.served),
            (Ending::Left, hour.left),
        ];
        let mut present = counts.into_iter().filter(|(_, count)| *count > 0).map(|(ending, _)| ending);
        if present.clone().any(|ending| ending == presumed.ending) {
            return presumed.ending;
        }
        present.next().unwrap_or(presumed.ending)
    }

    /// Takes back the count of a visit.
    pub(super) fn uncount(&mut self, counted: &Counted) {
        for part in counted.parts() {
            let Some(tally) = self.tallies.get_mut(&part).map(Arc::make_mut) else { continue };
            let ended = tally.ended(counted.ending);
            if *ended == 0 {
                continue;
            }
            *ended -= 1;
            tally.visits -= 1;
            if tally.wait.remove(counted.wait_ms) {
                tally.in_norm = tally.in_norm.saturating_sub(counted.in_norm.into());
            }
            tally.service.remove(counted.service_ms);
            if tally.visits == 0 {
                self.tallies.remove(&part);
            }
        }
    }
}
