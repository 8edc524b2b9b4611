//! The office's side of the link to the cluster. It decides which request to send next, when the office goes
//! offline, and when calls return to the cluster.
//!
//! Safety does not depend on clocks here: an office that goes offline too early only has more entries to
//! sync.

use super::{
    Now, Office,
    clock::{Change, ClockFault, SAME_TIME_MS},
    disk::{self, JOURNAL, PENDING, Phase},
    wire::{Frame, SyncRequest, SyncResponse, SyncStatus},
};
use crate::codec;
use okno_domain::{
    level,
    office_sync::{ENTRIES_MAX, Entry, HallOwner, OFFLINE_MAX_MS, PassStatus, SyncBatch},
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
const FINAL_BATCH_ENTRIES: u64 = 64;
/// The size limit of a sync batch, in bytes.
const SYNC_BATCH_BYTES: usize = 64 * 1024;

/// The destination of a call made at an office server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    Cluster,
    /// The office is offline, and its local services handle the call.
    Local,
    /// A reconnection is in progress, so retry shortly. It takes a few round trips and at most five seconds.
    Wait,
    /// The call is rejected, because this is not the office's active server.
    Fenced,
    /// The call is rejected, because there has been no contact with the cluster for ten days.
    OfflineTooLong,
}

/// The status of an office server, for its web pages and metrics.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    pub route: Route,
    /// The time at which the office went offline, in Unix milliseconds, or `None` if it is online.
    pub offline_since_ms: Option<i64>,
    /// True if the cluster has responded within [`SILENT_MS`].
    pub link_up: bool,
    /// True if the replica is complete, so that the office can work offline.
    pub ready: bool,
    /// True if the cluster writes formats that this program cannot read. Until it is upgraded, the office
    /// server only proxies calls.
    pub outdated: bool,
    /// The number of journal entries not yet synced. `actions` counts those of them that are user actions on
    /// a case or the queue.
    pub unsynced: u64,
    pub actions: u64,
    /// The number of unused case numbers in the office's blocks.
    pub numbers: u64,
    /// The number of open tasks, as last reported by the cluster.
    pub tasks_open: u32,
    pub clock: Option<ClockFault>,
}

/// The in-memory state of the link. It is lost on restart.
#[derive(Debug, Default)]
pub(super) struct Link {
    /// The monotonic time of the last valid response or received bytes; initially the start time.
    alive_ms: u64,
    sync_status: Option<SyncStatus>,
    attached: bool,
    /// True if the last frame brought the replica up to date, and no backlog of more than
    /// [`FINAL_BATCH_ENTRIES`] entries has been pushed since.
    caught_up: bool,
    /// True if the last sync request made no progress.
    stalled: bool,
    syncing: bool,
    /// Calls are held until this time while a reconnection completes.
    held_until_ms: Option<u64>,
    /// No reconnection is attempted before this time.
    retry_at_ms: u64,
    /// The cluster's time when the state was last saved. `cleaned_ms` is its time at the last cleanup.
    saved_ms: i64,
    cleaned_ms: i64,
}

impl Link {
    pub fn new(now: Now) -> Self {
        Self { alive_ms: now.monotonic_ms, ..Self::default() }
    }
}

impl Office {
    /// Returns the current destination for calls. Call [`Office::tick`] first.
    pub fn route(&self, now: Now) -> Route {
        match self.saved.phase {
            _ if self.saved.fenced => Route::Fenced,
            _ if self.link.held_until_ms.is_some_and(|until_ms| now.monotonic_ms < until_ms) => Route::Wait,
            Phase::Offline if self.time(now) - self.saved.heard_ms > OFFLINE_MAX_MS => Route::OfflineTooLong,
            Phase::Offline => Route::Local,
            Phase::Linked | Phase::Swapping => Route::Cluster,
        }
    }

    /// Returns true if a response that the cluster gave at `index` may be passed on to the client. A client
    /// must never see a result that the replica would lack if the link failed now. If the route becomes
    /// [`Route::Local`] first, repeat the call locally.
    pub fn has_replicated(&self, index: u64) -> bool {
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
            if saved.synced < saved.written { self.actions_before(saved.synced + 1)? } else { saved.things };
        Ok(Status {
            route: self.route(now),
            offline_since_ms: (saved.phase == Phase::Offline).then_some(saved.offline_since_ms),
            link_up: self.link.sync_status.is_some() && !self.is_silent(now),
            ready: self.is_ready(),
            outdated: self.is_outdated(),
            unsynced: saved.written - saved.synced,
            actions: saved.things - before,
            numbers: self.free_numbers().map(|(_, places)| places.end - places.start).sum(),
            tasks_open: self.link.sync_status.as_ref().map_or(0, |sync_status| sync_status.tasks_open),
            clock: self.clock.fault(),
        })
    }

    /// Advances time: goes offline if the link has timed out, and fires timers. Call it about every 100 ms.
    pub fn tick(&mut self, now: Now) -> Result<(), StorageError> {
        if self.observe_clock(now) != Change::None {
            self.save(Batch::default(), Sync::Yes)?;
        }
        let silent = self.is_silent(now);
        if self.link.held_until_ms.take_if(|until_ms| silent || now.monotonic_ms >= *until_ms).is_some() {
            self.link.retry_at_ms = if silent { 0 } else { now.monotonic_ms + HOLD_MS };
        }
        self.link.caught_up &= !silent;
        if silent && self.saved.phase == Phase::Linked && self.saved.copied.is_some() {
            self.go_offline(now)?;
        }
        if self.route(now) == Route::Local { self.fire(now) } else { Ok(()) }
    }

    /// Records that response bytes are arriving, so that a long response on a slow link does not count as
    /// silence.
    pub fn on_bytes(&mut self, now: Now) {
        self.link.alive_ms = now.monotonic_ms;
    }

    /// Returns the next encoded request to the cluster. Pass its response to [`Office::on_response`], or call this
    /// again if none arrives. Wait a second first if the route is [`Route::Fenced`] and all entries are
    /// synced.
    pub fn next_request(&mut self, now: Now) -> Result<bytes::Bytes, StorageError> {
        let next_request = self.choose_request(now)?;
        self.link.syncing = matches!(next_request, SyncRequest::Push(_));
        let encoded = next_request.encode(self.saved.level.max(level::OFFICES));
        encoded.ok_or_else(|| StorageError::Corrupt {
            what: "office's journal",
            detail: "an entry cannot be told".into(),
        })
    }

    fn choose_request(&mut self, now: Now) -> Result<SyncRequest, StorageError> {
        let pass = self.pass.clone();
        let Some(sync_status) = self.link.sync_status.as_ref().filter(|_| self.link.attached) else {
            return Ok(SyncRequest::Attach { pass, written: Some(self.saved.written) });
        };
        let (in_charge, hall_owner) = (sync_status.verdict == PassStatus::InCharge, sync_status.keeping);
        let unsynced = self.saved.written - self.saved.synced;
        let diverged = self.saved.phase == Phase::Offline || hall_owner != HallOwner::Cluster;
        let near = in_charge && self.link.caught_up && unsynced <= FINAL_BATCH_ENTRIES && !self.link.stalled;
        if diverged && near && now.monotonic_ms >= self.link.retry_at_ms {
            self.link.held_until_ms.get_or_insert(now.monotonic_ms + HOLD_MS);
        }
        let held = self.link.held_until_ms.is_some();
        let due = if held {
            unsynced > 0 || hall_owner == HallOwner::Office
        } else {
            unsynced > 0 && (unsynced > FINAL_BATCH_ENTRIES || self.link.caught_up || !in_charge)
        };
        if due && !std::mem::take(&mut self.link.stalled) {
            let entries = self.unsynced()?;
            let last = held && entries.len() as u64 == unsynced;
            self.link.caught_up &= unsynced <= FINAL_BATCH_ENTRIES;
            let (oldest, numbers_below) = (self.saved.synced == self.saved.removed, self.saved.number);
            let doubted = self.clock.doubted().filter(|_| level::allows(self.saved.level, level::INTAKE));
            let batch = SyncBatch { pass, entries, oldest, numbers_below, last, doubted };
            return Ok(SyncRequest::Push(Box::new(batch)));
        }
        self.link.stalled = false;
        let place = self.saved.place.clone();
        // `wait` renews the lease, so an offline office must set it only while responses arrive.
        Ok(SyncRequest::Pull { pass, place, wait: !held && (self.link.caught_up || !diverged) })
    }

    /// Processes the response to the last request.
    pub fn on_response(
        &mut self,
        SyncResponse { standing: mut sync_status, mut frame, .. }: SyncResponse,
        now: Now,
    ) -> Result<(), StorageError> {
        let newer =
            |known: &SyncStatus| (known.origin, known.index) > (sync_status.origin, sync_status.index);
        if self.link.sync_status.as_ref().is_some_and(newer) {
            // The response comes from a lagging node.
            return Ok(());
        }
        if sync_status.verdict == PassStatus::InCharge
            && sync_status.synced.is_some_and(|synced| synced > self.saved.written)
        {
            // This server was restored from an old image and kept its start id. Its next entries would be
            // mistaken for synced ones.
            (sync_status.verdict, frame) = (PassStatus::Fenced, None);
        }
        let before = self.saved.clone();
        self.on_bytes(now);
        self.link.attached = matches!(sync_status.verdict, PassStatus::InCharge | PassStatus::Admitted);
        if sync_status.verdict != PassStatus::Unattached {
            self.saved.fenced = sync_status.verdict != PassStatus::InCharge;
        }
        if self.link.attached {
            self.apply_status(&sync_status, now);
        }
        self.link.stalled =
            self.link.syncing && self.saved.synced == before.synced && self.saved.synced < self.saved.written;
        let (hall_owner, in_charge) = (sync_status.keeping, sync_status.verdict == PassStatus::InCharge);
        self.link.sync_status = Some(sync_status);
        let saved = &self.saved;
        let changed =
            (saved.fenced, saved.synced, &saved.blocks) != (before.fenced, before.synced, &before.blocks);
        if changed || saved.heard_ms.abs_diff(self.link.saved_ms) >= MINUTE_MS.unsigned_abs() {
            self.link.saved_ms = saved.heard_ms;
            self.save(Batch::default(), Sync::Yes)?;
        }
        if in_charge
            && self.saved.synced < self.saved.written
            && self.saved.phase == Phase::Linked
            && self.saved.copied.is_some()
        {
            // The cluster was restored from a backup and lacks entries that had been synced.
            self.go_offline(now)?;
        }
        match frame {
            Some(frame) => self.apply_frame(&frame, hall_owner),
            None => Ok(()),
        }
    }

    fn apply_status(&mut self, sync_status: &SyncStatus, now: Now) {
        self.clock.confirm(now, sync_status.now_ms, self.saved.written);
        let saved = &mut self.saved;
        let offset_ms = sync_status.now_ms - now.wall_ms;
        saved.offset_ms = if offset_ms.abs() < SAME_TIME_MS { 0 } else { offset_ms };
        saved.heard_ms = sync_status.now_ms;
        if saved.stamp_ms > sync_status.now_ms + MINUTE_MS {
            // This server's clock had run ahead.
            saved.stamp_ms = sync_status.now_ms;
        }
        saved.synced =
            sync_status.synced.map_or(saved.synced, |synced| synced.clamp(saved.removed, saved.written));
        self.clock.synced(saved.synced);
        if sync_status.verdict == PassStatus::InCharge {
            saved.blocks.clone_from(&sync_status.blocks);
            saved.blocks.sort_by_key(|block| (block.series, block.from));
        }
        if sync_status.level <= okno_storage::level::known() {
            saved.level = sync_status.level;
        }
    }

    fn apply_frame(&mut self, frame: &Frame, hall_owner: HallOwner) -> Result<(), StorageError> {
        let outdated = self.is_outdated();
        if !outdated {
            self.store_frame(frame)?;
        } else if self.saved.phase == Phase::Linked {
            // This program cannot read the cluster's formats, so it drops its replica. It still advances the
            // position, so that the same data is not fetched repeatedly. An upgraded program fetches
            // everything again.
            self.drop_replica()?;
            self.saved.place = Some(frame.place.clone());
        }
        self.link.caught_up = frame.level || outdated;
        let synced = self.saved.synced == self.saved.written && hall_owner == HallOwner::Cluster;
        let reconnected = self.link.caught_up && synced && self.link.held_until_ms.take().is_some();
        if outdated {
            return if reconnected { self.drop_replica() } else { Ok(()) };
        }
        if reconnected || (frame.level && self.saved.phase == Phase::Linked) {
            self.swap()?;
            if self.saved.heard_ms - self.link.cleaned_ms >= HOUR_MS {
                self.link.cleaned_ms = self.saved.heard_ms;
                self.clean_up(self.saved.heard_ms)?;
            }
            self.purge_erased()?;
        }
        Ok(())
    }

    fn drop_replica(&mut self) -> Result<(), StorageError> {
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
        self.link
            .sync_status
            .as_ref()
            .is_some_and(|sync_status| sync_status.level > okno_storage::level::known())
    }

    const fn is_silent(&self, now: Now) -> bool {
        now.monotonic_ms.saturating_sub(self.link.alive_ms) >= SILENT_MS
    }

    /// Estimates the cluster's time, in Unix milliseconds. Setting the host's clock does not change it.
    pub fn time(&self, now: Now) -> i64 {
        self.clock.time(now).max(self.saved.stamp_ms).max(self.saved.heard_ms)
    }

    fn observe_clock(&mut self, now: Now) -> Change {
        let change = self.clock.observe(now, self.saved.written);
        if change == Change::Corrected {
            self.saved.stamp_ms = self.saved.stamp_ms.min(self.clock.time(now));
        }
        change
    }

    /// Returns the time of a decision.
    pub(super) fn stamp(&mut self, now: Now) -> i64 {
        self.observe_clock(now);
        self.time(now)
    }

    /// Reads a journal entry and returns its size in bytes with it.
    pub(super) fn entry(&self, sequence: u64) -> Result<Option<(usize, Entry)>, StorageError> {
        let Some(row) = self.engine.get(Cf::Log, &disk::key(JOURNAL, sequence))? else { return Ok(None) };
        let entry =
            codec::decode_wire(row.get(8..).unwrap_or_default()).map_err(|error| disk::corrupt(&error))?;
        Ok(Some((row.len(), entry)))
    }

    /// Returns the next batch of unsynced journal entries.
    pub fn unsynced(&self) -> Result<Vec<Arc<Entry>>, StorageError> {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        for sequence in (self.saved.synced + 1..=self.saved.written).take(ENTRIES_MAX) {
            let missing = || StorageError::Corrupt {
                what: "office's journal",
                detail: format!("entry {sequence} is missing"),
            };
            let (size, entry) = self.entry(sequence)?.ok_or_else(missing)?;
            bytes += size;
            if bytes > SYNC_BATCH_BYTES && !entries.is_empty() {
                break;
            }
            entries.push(Arc::new(entry));
        }
        Ok(entries)
    }

    /// Returns the running count of user actions before the entry `sequence`.
    fn actions_before(&self, sequence: u64) -> Result<u64, StorageError> {
        let row = self.engine.get(Cf::Log, &disk::key(JOURNAL, sequence.max(self.saved.removed + 2) - 1))?;
        let counted =
            row.as_ref().and_then(|row| row.first_chunk()).map_or(0, |actions| u64::from_be_bytes(*actions));
        Ok(if sequence == 1 { 0 } else { counted })
    }
}
