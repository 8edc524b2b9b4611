//! The pure core of the timer scanner. It fires timers that are due by replicated time, commits the time when
//! needed, purges expired request records, and places the markers at which members compare their data.
//! [`crate::shell::timers`] runs it.
//!
//! Invariants:
//! - Every timer at or before `cursor` is in flight, parked, or gone.
//! - Inserting a timer at or before the cursor moves the cursor back to just before it.
//! - A timer is in flight at most once.

use crate::call::{Answer, Cause};
use okno_storage::{commit::TimerKey, error::StorageError};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of timers in flight. They share the raft thread's batches with callers.
pub const IN_FLIGHT_MAX: usize = 256;
/// Rows read at a time.
pub const PAGE: usize = 256;
/// The maximum number of parked timers: due timers that are set aside because their entity is quarantined.
/// Any beyond the limit are found again by the next scan.
pub const PARKED_MAX: usize = 4_096;
/// An idle cluster commits the time at least this often, so that replicated time advances.
pub const TIME_EVERY_MS: i64 = 60_000;
/// The interval between purges of expired request records.
pub const PURGE_EVERY_MS: i64 = 3_600_000;
/// The retention period of request records: one day longer than the deduplication window.
pub const REQUEST_ROWS_MS: i64 = 8 * 24 * 3_600 * 1_000;
/// The default interval between markers, at which all members digest and compare their rows. Each member
/// reads all its data, which takes about eight minutes per 100 GB at 200 MB/s. Once a day, that uses half a
/// percent of the disk's time and finds corruption long before the last good backup expires.
pub const MARKER_EVERY_MS: i64 = 24 * 3_600 * 1_000;
/// The polling interval when no timer is known to be due.
pub const IDLE_MS: u64 = 500;
/// The pause before retrying a timer that failed to fire.
const RETRY_MS: u64 = 1_000;
/// The pause before repeating a request for a time commit that has not completed.
const REPEAT_MS: u64 = 1_000;
/// The pause before repeating a request for a purge or a marker. It is long because nothing waits for them.
const REPEAT_RARE_MS: u64 = 60_000;

/// The scanner's read access to timers and time.
pub trait TimerReads {
    /// Timers with a key above `after`, due at or before `until_ms`, in order.
    fn timers(
        &self,
        after: Option<&TimerKey>,
        until_ms: i64,
        limit: usize,
    ) -> Result<Vec<TimerKey>, StorageError>;
    /// Returns the replicated time.
    fn replicated_ms(&self) -> i64;
    /// Returns the timestamp that the leader would give a commit now, or `None` if its clock has stepped and
    /// no majority of members agrees with it.
    fn stamp_ms(&self) -> Option<i64>;
    /// Returns the replicated time (Unix milliseconds) of the last marker, a commit at which all members
    /// compare digests of their data. Without one it returns the time of the founding, or `None` if the
    /// cluster is not founded.
    fn last_marker_ms(&self) -> Result<Option<i64>, StorageError>;
}

#[derive(Debug)]
pub enum Event {
    Role(Option<u64>),
    /// Applied commits set these timers.
    Set(Vec<TimerKey>),
    Fired(TimerKey, Answer),
    /// A time commit finished, successfully or not.
    TimeDone,
    /// A purge finished. The flag is true if it was applied.
    PurgeDone(bool),
    /// A marker commit finished. The flag is true if it was applied.
    MarkerDone(bool),
    QuarantineChanged,
    /// Notifications of new timers may have been missed, so storage must be rescanned.
    Missed,
    Tick,
}

#[derive(Debug, PartialEq)]
pub enum Effect {
    Fire(TimerKey),
    /// Propose a commit that only advances replicated time.
    Time,
    Purge {
        before_ms: i64,
    },
    /// Let all members digest their rows and compare the digests.
    Marker,
}

/// The bucket bounds of [`Lateness`]. A healthy cluster fires a timer within a tick; a delay of hours means
/// that there was no leader.
pub const LATE_MS: [u64; 10] = [50, 100, 250, 500, 1_000, 5_000, 30_000, 300_000, 3_600_000, 86_400_000];

/// A histogram of timer delays by the leader's clock. It has one bucket per bound in [`LATE_MS`] and a final
/// overflow bucket.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Lateness {
    pub counts: [u64; LATE_MS.len() + 1],
    pub sum_ms: u64,
}

impl Lateness {
    fn count(&mut self, late_ms: i64) {
        let late_ms = u64::try_from(late_ms).unwrap_or(0);
        let place = LATE_MS.iter().position(|bound| late_ms <= *bound).unwrap_or(LATE_MS.len());
        self.counts[place] += 1;
        self.sum_ms = self.sum_ms.saturating_add(late_ms);
    }
}

/// Metrics of the timer scanner.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TimerMetrics {
    pub in_flight: usize,
    pub parked: usize,
    pub fired: u64,
    /// How long the oldest timer in flight is overdue, by the leader's clock.
    pub overdue_ms: i64,
    /// The delays of the timers that have fired.
    pub late: Lateness,
    pub time_commits: u64,
    pub purges: u64,
    pub markers: u64,
}

/// The leader's state machine that fires due timers and schedules time commits, purges and markers.
pub struct Scanner {
    marker_every_ms: i64,
    leading: bool,
    cursor: Option<TimerKey>,
    in_flight: BTreeSet<TimerKey>,
    /// The timers that were in flight when a quarantine last began or ended. A "quarantined" response for one
    /// of them may be stale.
    maybe_stale: BTreeSet<TimerKey>,
    /// Timers awaiting a retry, each with the earliest monotonic time for it.
    retries: BTreeMap<TimerKey, u64>,
    parked: BTreeSet<TimerKey>,
    /// True if the scan may have more due rows to read.
    more: bool,
    /// The due time of the first timer after the cursor, if known.
    next_due_ms: Option<i64>,
    time_requested_at: Option<u64>,
    purge_requested_at: Option<u64>,
    purged_ms: Option<i64>,
    marker_requested_at: Option<u64>,
    /// The cached time of the last marker. An operator may have placed a newer one since.
    last_marker_ms: Option<i64>,
    metrics: TimerMetrics,
}

impl Default for Scanner {
    fn default() -> Self {
        Self::new(MARKER_EVERY_MS)
    }
}

impl Scanner {
    /// Creates a scanner that places a marker every `marker_every_ms` of replicated time.
    pub fn new(marker_every_ms: i64) -> Self {
        Self {
            marker_every_ms,
            leading: false,
            cursor: None,
            in_flight: BTreeSet::new(),
            maybe_stale: BTreeSet::new(),
            retries: BTreeMap::new(),
            parked: BTreeSet::new(),
            more: false,
            next_due_ms: None,
            time_requested_at: None,
            purge_requested_at: None,
            purged_ms: None,
            marker_requested_at: None,
            last_marker_ms: None,
            metrics: TimerMetrics::default(),
        }
    }

    pub fn metrics(&self, reads: &dyn TimerReads) -> TimerMetrics {
        let oldest =
            self.in_flight.first().into_iter().chain(self.retries.keys().next()).map(|key| key.due_ms).min();
        let overdue_ms = oldest.zip(reads.stamp_ms()).map_or(0, |(due, now)| (now - due).max(0));
        TimerMetrics {
            in_flight: self.in_flight.len(),
            parked: self.parked.len(),
            overdue_ms,
            ..self.metrics
        }
    }

    pub fn on(
        &mut self,
        event: Event,
        now: u64,
        reads: &dyn TimerReads,
        fx: &mut Vec<Effect>,
    ) -> Result<(), StorageError> {
        match event {
            Event::Role(term) => {
                let metrics = self.metrics;
                let begun = Self::new(self.marker_every_ms);
                *self = Self { leading: term.is_some(), more: true, metrics, ..begun };
            }
            Event::Missed => self.start_over(),
            Event::QuarantineChanged => {
                self.maybe_stale.clone_from(&self.in_flight);
                if !self.parked.is_empty() {
                    self.start_over();
                }
            }
            Event::Set(keys) => {
                for key in keys {
                    self.inserted(&key);
                }
            }
            Event::Fired(key, answer) => {
                let late_ms = reads.stamp_ms().map(|stamp| stamp - key.due_ms);
                self.on_fired(key, &answer, now, late_ms);
            }
            Event::TimeDone => {
                self.metrics.time_commits += 1;
                self.time_requested_at = None;
            }
            Event::PurgeDone(applied) => {
                if applied {
                    self.metrics.purges += 1;
                    self.purged_ms = Some(reads.replicated_ms());
                    self.purge_requested_at = None;
                }
            }
            Event::MarkerDone(applied) => {
                if applied {
                    self.metrics.markers += 1;
                    self.marker_requested_at = None;
                }
            }
            Event::Tick => {}
        }
        if !self.leading {
            return Ok(());
        }
        self.retry(now, fx);
        self.scan(reads, fx)?;
        self.tick_time_and_purge(now, reads, fx);
        self.place_marker(now, reads, fx)
    }

    /// Returns when the next [`Event::Tick`] is due, or `None` if this node does not lead.
    pub fn next_wake(&self, now: u64) -> Option<u64> {
        if !self.leading {
            return None;
        }
        let retry = self.retries.values().min().map(|at| (*at).max(now + 1));
        Some(retry.map_or(now + IDLE_MS, |at| at.min(now + IDLE_MS)))
    }

    /// Restarts the scan from the first row. Timers in flight stay in flight.
    fn start_over(&mut self) {
        self.cursor = None;
        self.parked.clear();
        self.retries.clear();
        self.more = true;
        self.next_due_ms = None;
    }

    fn inserted(&mut self, key: &TimerKey) {
        if !self.leading {
            return;
        }
        if self.cursor.as_ref().is_some_and(|cursor| key <= cursor) {
            // The timers in between are in flight, parked or gone. The first two groups are tracked, so
            // rescanning fires nothing twice.
            self.cursor = predecessor(key);
            self.more = true;
        }
        self.next_due_ms = Some(self.next_due_ms.map_or(key.due_ms, |known| known.min(key.due_ms)));
    }

    fn on_fired(&mut self, key: TimerKey, answer: &Answer, now: u64, late_ms: Option<i64>) {
        if !self.in_flight.remove(&key) {
            return;
        }
        let maybe_stale = self.maybe_stale.remove(&key);
        match answer {
            Answer::Done { .. } => {
                self.metrics.fired += 1;
                if let Some(late_ms) = late_ms {
                    self.metrics.late.count(late_ms);
                }
            }
            Answer::Gone => {}
            // The reported quarantine may have ended already.
            Answer::Quarantined(_) if maybe_stale => {
                self.retries.insert(key, now + RETRY_MS);
            }
            Answer::Quarantined(_) => {
                if self.parked.len() < PARKED_MAX {
                    self.parked.insert(key);
                }
            }
            Answer::NotApplied(cause) => {
                let pause = if *cause == Cause::EntityFailed { 5 * RETRY_MS } else { cause.retry_after_ms() };
                self.retries.insert(key, now + pause);
            }
            Answer::Unknown(_) | Answer::Refused(_) => {
                self.retries.insert(key, now + RETRY_MS);
            }
        }
    }

    fn retry(&mut self, now: u64, fx: &mut Vec<Effect>) {
        let due: Vec<TimerKey> = self
            .retries
            .iter()
            .filter(|(_, at)| **at <= now)
            .map(|(key, _)| key.clone())
            .take(PAGE)
            .collect();
        for key in due {
            if self.in_flight.len() >= IN_FLIGHT_MAX {
                return;
            }
            self.retries.remove(&key);
            self.in_flight.insert(key.clone());
            fx.push(Effect::Fire(key));
        }
    }

    /// Fires the timers that are due by replicated time, up to the in-flight limit.
    fn scan(&mut self, reads: &dyn TimerReads, fx: &mut Vec<Effect>) -> Result<(), StorageError> {
        let replicated = reads.replicated_ms();
        loop {
            let room = IN_FLIGHT_MAX
                .saturating_sub(self.in_flight.len() + self.retries.len().min(IN_FLIGHT_MAX / 2));
            let due = self.more || self.next_due_ms.is_some_and(|due| due <= replicated);
            if room == 0 || !due {
                return Ok(());
            }
            let page = reads.timers(self.cursor.as_ref(), replicated, room.min(PAGE))?;
            let full = page.len() == room.min(PAGE);
            for key in page {
                self.cursor = Some(key.clone());
                if self.parked.contains(&key) || self.retries.contains_key(&key) {
                    continue;
                }
                if self.in_flight.insert(key.clone()) {
                    fx.push(Effect::Fire(key));
                }
            }
            self.more = full;
            if !full {
                let next = reads.timers(self.cursor.as_ref(), i64::MAX, 1)?;
                self.next_due_ms = next.first().map(|key| key.due_ms);
                return Ok(());
            }
        }
    }

    /// Requests a time commit or a purge when one is due.
    fn tick_time_and_purge(&mut self, now: u64, reads: &dyn TimerReads, fx: &mut Vec<Effect>) {
        let Some(stamp) = reads.stamp_ms() else { return };
        let replicated = reads.replicated_ms();
        let due = self.next_due_ms.is_some_and(|due| replicated < due && due <= stamp);
        let old = stamp.saturating_sub(replicated) >= TIME_EVERY_MS;
        let requested = self.time_requested_at.is_some_and(|at| now < at + REPEAT_MS);
        if (due || old) && !requested {
            self.time_requested_at = Some(now);
            fx.push(Effect::Time);
        }
        let last = self.purged_ms.is_some_and(|at| replicated - at < PURGE_EVERY_MS);
        let requested = self.purge_requested_at.is_some_and(|at| now < at + REPEAT_RARE_MS);
        if !last && !requested && replicated > REQUEST_ROWS_MS {
            self.purge_requested_at = Some(now);
            fx.push(Effect::Purge { before_ms: replicated - REQUEST_ROWS_MS });
        }
    }

    /// Requests a marker (a comparison of all members' data) once the last one is `marker_every_ms` old. Its
    /// time is read from storage, so neither a leader change nor a restart shifts the schedule.
    fn place_marker(
        &mut self,
        now: u64,
        reads: &dyn TimerReads,
        fx: &mut Vec<Effect>,
    ) -> Result<(), StorageError> {
        if self.marker_requested_at.is_some_and(|at| now < at + REPEAT_RARE_MS) {
            return Ok(());
        }
        let replicated = reads.replicated_ms();
        let every = self.marker_every_ms;
        let due = |marked: i64| replicated.saturating_sub(marked) >= every;
        if self.last_marker_ms.is_none_or(due) {
            self.last_marker_ms = reads.last_marker_ms()?;
            if self.last_marker_ms.is_some_and(due) {
                self.marker_requested_at = Some(now);
                fx.push(Effect::Marker);
            }
        }
        Ok(())
    }
}

/// Returns a cursor just before `key`, at the preceding millisecond. `None` means the start of the table.
fn predecessor(key: &TimerKey) -> Option<TimerKey> {
    // Earlier rows with the same due time are read again and skipped if already tracked.
    let due_ms = key.due_ms.checked_sub(1)?;
    Some(TimerKey {
        due_ms,
        entity: key.entity.clone(),
        name: "\u{10ffff}".into(),
        generation: okno_storage::commit::CommitId { term: u64::MAX, counter: u64::MAX },
    })
}
