//! The office's side of the link to the cluster. It decides which request to send next, when the office goes
//! offline, and when calls return to the cluster.
//!
//! Safety does not depend on clocks here: an office that goes offline too early only has more entries to
//! sync.

use super::{
    Now, Office,
    disk::{self, JOURNAL, PENDING, Phase},
    wire::{Ask, Frame, Said, Standing},
};
use crate::codec;
use okno_domain::{
    level,
    office_sync::{ALONE_MAX_MS, ENTRIES_MAX, Entry, Keeping, Telling, Verdict},
    time::{HOUR_MS, MINUTE_MS},
};
use okno_storage::{
    engine::{Batch, Cf, Sync},
    error::StorageError,
    mutants::{self, Mutant},
};
use std::sync::Arc;

/// How long a node delays its response to a pull when there are no changes (long polling).
pub const PULL_WAIT_MS: u64 = 400;
/// The silence after which an office goes offline. It is longer than an election, and one second less than
/// the 3 s that a clerk may have to wait.
pub const SILENT_MS: u64 = 2_000;
/// The silence after which the leader considers an office offline. It is longer than the office's own
/// timeout; an office that went offline earlier reports that when it syncs.
pub const LEASE_MS: u64 = 5_000;
/// How long calls are held during a reconnection. If it has not completed by then, the office stays offline
/// for the same time before it tries again.
const HOLD_MS: u64 = 5_000;
/// The maximum number of unsynced entries at which the office starts to hold calls for a reconnection. They
/// fit in one sync batch.
const LAST_ENTRIES: u64 = 64;
/// The size limit of a sync batch, in bytes.
const TELLING_BYTES: usize = 64 * 1024;
/// Clocks that differ by less than this count as equal, because the difference includes the response's
/// transit time.
const SAME_TIME_MS: i64 = 2_000;

/// The destination of a call made at an office server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    Cluster,
    /// The office is offline, and its local services handle the call.
    Here,
    /// A reconnection is in progress, so retry shortly. It takes a few round trips and at most five seconds.
    Wait,
    /// The call is rejected, because this is not the office's active server.
    Fenced,
    /// The call is rejected, because there has been no contact with the cluster for ten days.
    TooLong,
}

/// The status of an office server, for its web pages and metrics.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    pub route: Route,
    /// The time at which the office went offline, in Unix milliseconds, or `None` if it is online.
    pub alone_since_ms: Option<i64>,
    /// True if the cluster has responded within [`SILENT_MS`].
    pub line_up: bool,
    /// True if the replica is complete, so that the office can work offline.
    pub ready: bool,
    /// True if the cluster writes formats that this program cannot read. Until it is upgraded, the office
    /// server only proxies calls.
    pub outdated: bool,
    /// The number of journal entries not yet synced. `things` counts those that are user actions on a case or
    /// the queue.
    pub untold: u64,
    pub things: u64,
    /// The number of unused case numbers in the office's blocks.
    pub numbers: u64,
    /// The number of open tasks, as last reported by the cluster.
    pub tasks_open: u32,
}

/// The in-memory state of the link. It is lost on restart.
#[derive(Debug, Default)]
pub(super) struct Line {
    /// The monotonic time of the last valid response or received bytes; initially the start time.
    alive_ms: u64,
    standing: Option<Standing>,
    attached: bool,
    /// True if the last frame had caught up with the cluster and no long sync has followed it.
    level: bool,
    /// True if the last sync request made no progress.
    stalled: bool,
    telling: bool,
    /// Calls are held until this time while a reconnection completes.
    held_until_ms: Option<u64>,
    /// No reconnection is attempted before this time.
    rests_until_ms: u64,
    /// The last timestamp issued, and the monotonic time at which it was issued.
    stamped: Option<(i64, u64)>,
    /// The cluster's time when the state was last saved. `tidied_ms` is its time at the last cleanup.
    noted_ms: i64,
    tidied_ms: i64,
}

impl Line {
    pub fn new(now: Now) -> Self {
        Self { alive_ms: now.steady_ms, ..Self::default() }
    }
}

impl Office {
    /// Returns the current destination for calls. Call [`Office::tick`] first.
    pub fn route(&self, now: Now) -> Route {
        match self.saved.phase {
            _ if self.saved.fenced => Route::Fenced,
            _ if self.line.held_until_ms.is_some_and(|until_ms| now.steady_ms < until_ms) => Route::Wait,
            Phase::Alone if self.time(now) - self.saved.heard_ms > ALONE_MAX_MS => Route::TooLong,
            Phase::Alone => Route::Here,
            Phase::Linked | Phase::Swapping => Route::Cluster,
        }
    }

    /// Returns true if a response that the cluster gave at `index` may be passed on to the client. A client
    /// must never see a result that the replica would lack if the link failed now. If the route becomes
    /// [`Route::Here`] first, repeat the call locally.
    pub fn has_copied(&self, index: u64) -> bool {
        let index = if mutants::is(Mutant::AnswerBeforeCopy) { 0 } else { index };
        self.saved.phase == Phase::Linked && self.saved.copied.is_none_or(|copied| copied >= index)
    }

    /// Returns true if the replica is complete, so that the office can work offline.
    pub const fn is_ready(&self) -> bool {
        self.saved.copied.is_some()
    }

    /// Returns the office's status. In this and the following methods, `Err` is a fatal disk error.
    pub fn status(&self, now: Now) -> Result<Status, StorageError> {
        let saved = &self.saved;
        let before =
            if saved.told < saved.written { self.things_before(saved.told + 1)? } else { saved.things };
        Ok(Status {
            route: self.route(now),
            alone_since_ms: (saved.phase == Phase::Alone).then_some(saved.alone_ms),
            line_up: self.line.standing.is_some() && !self.is_silent(now),
            ready: self.is_ready(),
            outdated: self.is_outdated(),
            untold: saved.written - saved.told,
            things: saved.things - before,
            numbers: self.free_numbers().map(|(_, places)| places.end - places.start).sum(),
            tasks_open: self.line.standing.as_ref().map_or(0, |standing| standing.tasks_open),
        })
    }

    /// Advances time: goes offline if the link has timed out, and fires timers. Call it about every 100 ms.
    pub fn tick(&mut self, now: Now) -> Result<(), StorageError> {
        let silent = self.is_silent(now);
        if self.line.held_until_ms.take_if(|until_ms| silent || now.steady_ms >= *until_ms).is_some() {
            self.line.rests_until_ms = if silent { 0 } else { now.steady_ms + HOLD_MS };
        }
        self.line.level &= !silent;
        if silent && self.saved.phase == Phase::Linked && self.saved.copied.is_some() {
            self.go_alone(now)?;
        }
        if self.route(now) == Route::Here { self.fire(now) } else { Ok(()) }
    }

    /// Records that response bytes are arriving, so that a long response on a slow link does not count as
    /// silence.
    pub fn hears(&mut self, now: Now) {
        self.line.alive_ms = now.steady_ms;
    }

    /// Returns the next encoded request to the cluster. Pass its response to [`Office::heard`], or call this
    /// again if none arrives. Wait a second first if the route is [`Route::Fenced`] and all entries are
    /// synced.
    pub fn ask(&mut self, now: Now) -> Result<bytes::Bytes, StorageError> {
        let ask = self.choose(now)?;
        self.line.telling = matches!(ask, Ask::Tell(_));
        let encoded = ask.encode(self.saved.level.max(level::OFFICES));
        encoded.ok_or_else(|| StorageError::Corrupt {
            what: "office's journal",
            detail: "an entry cannot be told".into(),
        })
    }

    fn choose(&mut self, now: Now) -> Result<Ask, StorageError> {
        let pass = self.pass.clone();
        let Some(standing) = self.line.standing.as_ref().filter(|_| self.line.attached) else {
            return Ok(Ask::Attach { pass, written: Some(self.saved.written) });
        };
        let (in_charge, keeping) = (standing.verdict == Verdict::InCharge, standing.keeping);
        let untold = self.saved.written - self.saved.told;
        let apart = self.saved.phase == Phase::Alone || keeping != Keeping::Cluster;
        let near = in_charge && self.line.level && untold <= LAST_ENTRIES && !self.line.stalled;
        if apart && near && now.steady_ms >= self.line.rests_until_ms {
            self.line.held_until_ms.get_or_insert(now.steady_ms + HOLD_MS);
        }
        let held = self.line.held_until_ms.is_some();
        let due = if held {
            untold > 0 || keeping == Keeping::Office
        } else {
            untold > 0 && (untold > LAST_ENTRIES || self.line.level || !in_charge)
        };
        if due && !std::mem::take(&mut self.line.stalled) {
            let entries = self.untold()?;
            let last = held && entries.len() as u64 == untold;
            self.line.level &= untold <= LAST_ENTRIES;
            let (oldest, numbers_below) = (self.saved.told == self.saved.removed, self.saved.number);
            return Ok(Ask::Tell(Box::new(Telling { pass, entries, oldest, numbers_below, last })));
        }
        self.line.stalled = false;
        let place = self.saved.place.clone();
        Ok(Ask::Pull { pass, place, wait: !held && (self.line.level || !apart) })
    }

    /// Processes the response to the last request.
    pub fn heard(
        &mut self,
        Said { mut standing, mut frame, .. }: Said,
        now: Now,
    ) -> Result<(), StorageError> {
        let newer = |known: &Standing| (known.origin, known.index) > (standing.origin, standing.index);
        if self.line.standing.as_ref().is_some_and(newer) {
            // The response comes from a lagging node.
            return Ok(());
        }
        if standing.verdict == Verdict::InCharge
            && standing.told.is_some_and(|told| told > self.saved.written)
        {
            // This server was restored from an old image and kept its start id. Its next entries would be
            // mistaken for synced ones.
            (standing.verdict, frame) = (Verdict::Fenced, None);
        }
        let before = self.saved.clone();
        self.hears(now);
        self.line.attached = matches!(standing.verdict, Verdict::InCharge | Verdict::Admitted);
        if standing.verdict != Verdict::Unattached {
            self.saved.fenced = standing.verdict != Verdict::InCharge;
        }
        if self.line.attached {
            self.take_standing(&standing, now);
        }
        self.line.stalled =
            self.line.telling && self.saved.told == before.told && self.saved.told < self.saved.written;
        let (keeping, in_charge) = (standing.keeping, standing.verdict == Verdict::InCharge);
        self.line.standing = Some(standing);
        let saved = &self.saved;
        let changed =
            (saved.fenced, saved.told, &saved.blocks) != (before.fenced, before.told, &before.blocks);
        if changed || saved.heard_ms.abs_diff(self.line.noted_ms) >= MINUTE_MS.unsigned_abs() {
            self.line.noted_ms = saved.heard_ms;
            self.save(Batch::default(), Sync::Yes)?;
        }
        if in_charge
            && self.saved.told < self.saved.written
            && self.saved.phase == Phase::Linked
            && self.saved.copied.is_some()
        {
            // The cluster was restored from a backup and lacks entries that had been synced.
            self.go_alone(now)?;
        }
        match frame {
            Some(frame) => self.take_frame(&frame, keeping),
            None => Ok(()),
        }
    }

    fn take_standing(&mut self, standing: &Standing, now: Now) {
        let counted_ms = self.counted(now).unwrap_or(0);
        let saved = &mut self.saved;
        let offset_ms = standing.now_ms - now.wall_ms;
        saved.offset_ms = if offset_ms.abs() < SAME_TIME_MS { 0 } else { offset_ms };
        saved.heard_ms = standing.now_ms;
        if saved.stamp_ms.max(counted_ms) > standing.now_ms + MINUTE_MS {
            // This server's clock had run ahead.
            (saved.stamp_ms, self.line.stamped) = (standing.now_ms, None);
        }
        saved.told = standing.told.map_or(saved.told, |told| told.clamp(saved.removed, saved.written));
        if standing.verdict == Verdict::InCharge {
            saved.blocks.clone_from(&standing.blocks);
            saved.blocks.sort_by_key(|block| (block.series, block.from));
        }
        if standing.level <= okno_storage::level::known() {
            saved.level = standing.level;
        }
    }

    fn take_frame(&mut self, frame: &Frame, keeping: Keeping) -> Result<(), StorageError> {
        let outdated = self.is_outdated();
        if !outdated {
            self.keep(frame)?;
        } else if self.saved.phase == Phase::Linked {
            // Advance the position anyway, so that the share is not fetched repeatedly. An upgraded program
            // starts from scratch.
            self.forget_copy()?;
            self.saved.place = Some(frame.place.clone());
        }
        self.line.level = frame.level || outdated;
        let told = self.saved.told == self.saved.written && keeping == Keeping::Cluster;
        let reunited = self.line.level && told && self.line.held_until_ms.take().is_some();
        if outdated {
            return if reunited { self.forget_copy() } else { Ok(()) };
        }
        if reunited || (frame.level && self.saved.phase == Phase::Linked) {
            self.swap()?;
            if self.saved.heard_ms - self.line.tidied_ms >= HOUR_MS {
                self.line.tidied_ms = self.saved.heard_ms;
                self.tidy(self.saved.heard_ms)?;
            }
        }
        Ok(())
    }

    fn forget_copy(&mut self) -> Result<(), StorageError> {
        if self.saved.copied.is_none() && self.saved.origin == 0 {
            return Ok(());
        }
        (self.saved.place, self.saved.origin, self.saved.phase) = (None, 0, Phase::Swapping);
        let mut batch = Batch::default();
        batch.delete_range(Cf::Log, vec![PENDING], vec![PENDING + 1]);
        self.save(batch, Sync::No)?;
        self.swap()
    }

    fn is_outdated(&self) -> bool {
        self.line.standing.as_ref().is_some_and(|standing| standing.level > okno_storage::level::known())
    }

    const fn is_silent(&self, now: Now) -> bool {
        now.steady_ms.saturating_sub(self.line.alive_ms) >= SILENT_MS
    }

    /// Estimates the cluster's time, in Unix milliseconds. The estimate keeps advancing even if the server's
    /// clock is set back.
    pub fn time(&self, now: Now) -> i64 {
        let clock_ms = now.wall_ms + self.offset(now);
        let floor_ms = self.saved.stamp_ms.max(self.saved.heard_ms);
        // Use the monotonic estimate only if it is clearly ahead, because a host's two clocks drift slightly.
        let steady_ms = self.counted(now).filter(|steady_ms| *steady_ms > clock_ms + SAME_TIME_MS);
        steady_ms.unwrap_or(clock_ms).max(floor_ms)
    }

    /// Returns the last timestamp plus the monotonic time elapsed since.
    fn counted(&self, now: Now) -> Option<i64> {
        let (stamp_ms, steady_ms) = self.line.stamped?;
        Some(stamp_ms.saturating_add_unsigned(now.steady_ms.saturating_sub(steady_ms)))
    }

    /// Returns the correction to add to the server's clock. It becomes 0 once somebody has corrected a wrong
    /// clock.
    fn offset(&self, now: Now) -> i64 {
        let near = |counted_ms: i64| counted_ms.abs_diff(now.wall_ms) < MINUTE_MS.unsigned_abs();
        let set_right = self.saved.offset_ms.abs() > 2 * MINUTE_MS && self.counted(now).is_some_and(near);
        if set_right { 0 } else { self.saved.offset_ms }
    }

    pub(super) fn stamp(&mut self, now: Now) -> i64 {
        self.saved.offset_ms = self.offset(now);
        let stamp_ms = self.time(now);
        self.line.stamped = Some((stamp_ms, now.steady_ms));
        stamp_ms
    }

    /// Reads a journal entry and returns its size in bytes with it.
    pub(super) fn entry(&self, sequence: u64) -> Result<Option<(usize, Entry)>, StorageError> {
        let Some(row) = self.engine.get(Cf::Log, &disk::key(JOURNAL, sequence))? else { return Ok(None) };
        let entry =
            codec::decode_wire(row.get(8..).unwrap_or_default()).map_err(|error| disk::damaged(&error))?;
        Ok(Some((row.len(), entry)))
    }

    /// Returns the next batch of unsynced journal entries.
    pub fn untold(&self) -> Result<Vec<Arc<Entry>>, StorageError> {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        for sequence in (self.saved.told + 1..=self.saved.written).take(ENTRIES_MAX) {
            let missing = || StorageError::Corrupt {
                what: "office's journal",
                detail: format!("entry {sequence} is missing"),
            };
            let (size, entry) = self.entry(sequence)?.ok_or_else(missing)?;
            bytes += size;
            if bytes > TELLING_BYTES && !entries.is_empty() {
                break;
            }
            entries.push(Arc::new(entry));
        }
        Ok(entries)
    }

    /// Returns the running count of user actions before the entry `sequence`.
    fn things_before(&self, sequence: u64) -> Result<u64, StorageError> {
        let row = self.engine.get(Cf::Log, &disk::key(JOURNAL, sequence.max(self.saved.removed + 2) - 1))?;
        let counted =
            row.as_ref().and_then(|row| row.first_chunk()).map_or(0, |things| u64::from_be_bytes(*things));
        Ok(if sequence == 1 { 0 } else { counted })
    }
}
