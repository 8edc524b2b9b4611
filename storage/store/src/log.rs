//! This node's raft log, stored in an [`crate::engine::Engine`].
//!
//! Indexes are contiguous from `first_index` to `last_index`. Recent entries are cached in memory and shared
//! between the raft thread, which appends, and the apply thread and senders, which read. In normal operation
//! nothing is read back from the engine.
//!
//! The log's prefix is truncated in steps. `truncated` is updated in memory first and then in the batch that
//! deletes the entries, so a reader that misses an entry can tell that it was truncated.

use crate::{
    codec::{self, corrupt, kind},
    commit::{COMMIT_BYTES_MAX, RecordTag},
    engine::{Batch, Cf, Engine, Read, Sync},
    error::StorageError,
    keys,
    mutants::{self, Mutant},
    rows,
};
use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{collections::VecDeque, ops::ControlFlow, sync::Arc};

/// The size of the cache of recent entries: about ten seconds at full load, far more than apply or a healthy
/// follower lags. Older entries are read from the engine.
pub const LOG_CACHE_BYTES_MAX: usize = 64 * 1024 * 1024;
/// The cache cost of an entry besides its data, so that empty entries count too.
const ENTRY_OVERHEAD: usize = 96;
/// The size of the tail that is checked and cached at startup. A crash can corrupt only the tail, and older
/// entries are checked when they are read.
const OPEN_CHECK_BYTES: usize = 16 * 1024 * 1024;
/// Bytes of entries read at a time by [`LogStore::verify`].
const VERIFY_BYTES: usize = 4 * 1024 * 1024;
/// The maximum number of entries that one [`LogStore::cut`] removes. This keeps a step at about a
/// millisecond, however long the log is.
pub const TRUNCATE_ENTRIES_MAX: u64 = 16_384;
const VERSION: u16 = 1;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum EntryKind {
    /// A commit, or empty for a new leader's first entry.
    Normal,
    /// A configuration change (raft's ConfChangeV2 bytes).
    Configuration,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEntry {
    pub index: u64,
    pub term: u64,
    pub kind: EntryKind,
    pub data: Bytes,
}

/// Raft's durable state: term, vote and commit index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct HardState {
    pub term: u64,
    pub vote: u64,
    pub commit: u64,
}

/// `HardState` as version 1 stores it: term, vote, commit.
#[derive(Serialize, Deserialize)]
struct HardStateV1(u64, u64, u64);

/// The stored index and term of the last truncated entry.
#[derive(Serialize, Deserialize)]
struct TruncatedV1(u64, u64);

/// The size of the term (8 bytes) and kind (1 byte) that precede the data in a stored entry's frame.
const ENTRY_PREFIX: usize = 9;

fn encode(entry: &LogEntry) -> Vec<u8> {
    let mut out = codec::open_frame(ENTRY_PREFIX + entry.data.len());
    out.extend_from_slice(&entry.term.to_be_bytes());
    out.push(match entry.kind {
        EntryKind::Normal => 0,
        EntryKind::Configuration => 1,
    });
    out.extend_from_slice(&entry.data);
    codec::finish_frame(&mut out, RecordTag { kind: kind::LOG_ENTRY, version: VERSION });
    out
}

fn decode(index: u64, bytes: &Bytes) -> Result<LogEntry, StorageError> {
    let (_version, payload) = codec::unframe_own("log entry", bytes, kind::LOG_ENTRY, VERSION)?;
    let (prefix, data) =
        payload.split_first_chunk::<ENTRY_PREFIX>().ok_or_else(|| corrupt("log entry", "too short"))?;
    let [term @ .., kind] = *prefix;
    let kind = match kind {
        0 => EntryKind::Normal,
        1 => EntryKind::Configuration,
        other => return Err(corrupt("log entry", format!("kind {other}"))),
    };
    Ok(LogEntry { index, term: u64::from_be_bytes(term), kind, data: bytes.slice_ref(data) })
}

fn cost(entry: &LogEntry) -> usize {
    entry.data.len() + ENTRY_OVERHEAD
}

/// The in-memory state of the log.
///
/// Invariants: `cache` holds contiguous entries that end at `last`. Their cost is at most
/// [`LOG_CACHE_BYTES_MAX`], but the last entry of a non-empty log is always cached. `truncated.0 <= last`.
/// Everything here is also in the engine.
pub(crate) struct Inner {
    pub last: u64,
    pub truncated: (u64, u64),
    cache: VecDeque<LogEntry>,
    cached_bytes: usize,
    pub hard_state: HardState,
}

impl Inner {
    fn push(&mut self, entry: LogEntry) {
        self.last = entry.index;
        self.cached_bytes += cost(&entry);
        self.cache.push_back(entry);
        while self.cached_bytes > LOG_CACHE_BYTES_MAX && self.cache.len() > 1 {
            if let Some(old) = self.cache.pop_front() {
                self.cached_bytes -= cost(&old);
            }
        }
    }

    /// Drops the entries from `index` on.
    fn cut(&mut self, index: u64) {
        while self.cache.back().is_some_and(|e| e.index >= index) {
            if let Some(entry) = self.cache.pop_back() {
                self.cached_bytes -= cost(&entry);
            }
        }
        self.last = self.last.min(index.saturating_sub(1));
    }

    /// Drops the entries up to and including `index`, whose term is `term`.
    fn drop_prefix(&mut self, index: u64, term: u64) {
        while self.cache.front().is_some_and(|e| e.index <= index) {
            if let Some(entry) = self.cache.pop_front() {
                self.cached_bytes -= cost(&entry);
            }
        }
        self.truncated = (index, term);
    }

    fn cached(&self, index: u64) -> Option<&LogEntry> {
        let first = self.cache.front()?.index;
        self.cache.get(usize::try_from(index.checked_sub(first)?).ok()?)
    }
}

struct Shared {
    engine: Arc<dyn Engine>,
    inner: Mutex<Inner>,
}

/// The raft log with its cache of recent entries. Clones share the same log. Only the raft thread may call
/// `persist`; the apply thread and senders read.
#[derive(Clone)]
pub struct LogStore(Arc<Shared>);

impl LogStore {
    /// Opens the log, checking that it starts at the truncation point and that its tail is contiguous. Older
    /// entries are checked when read, because reading a large log in full would slow every start.
    pub fn open(engine: Arc<dyn Engine>) -> Result<Self, StorageError> {
        let inner = Mutex::new(load(&*engine)?);
        Ok(Self(Arc::new(Shared { engine, inner })))
    }

    /// Reloads the log after the underlying engine was replaced.
    pub fn reload(&self) -> Result<(), StorageError> {
        let inner = load(&*self.0.engine)?;
        *self.0.inner.lock() = inner;
        Ok(())
    }

    /// Truncates the log's prefix up to and including `through`, by at most [`TRUNCATE_ENTRIES_MAX`] entries.
    /// Returns the new truncation index; call it again until that is `through`. Fails if `through` is not
    /// applied yet. The write is not synced, so a crash may restore entries but never loses more. Only the
    /// raft thread may call it.
    pub fn cut(&self, through: u64) -> Result<u64, StorageError> {
        let (from, _) = self.truncated();
        let through_now = through.min(from.saturating_add(TRUNCATE_ENTRIES_MAX));
        if through_now <= from {
            return Ok(from);
        }
        let applied = match self.0.engine.get(Cf::Meta, keys::MARK)? {
            Some(bytes) => rows::parse_mark(&bytes)?.0,
            None => 0,
        };
        if through > applied && !mutants::is(Mutant::CutLogTooFar) {
            return Err(corrupt("log", format!("cut up to {through} asked, applied is {applied}")));
        }
        let term = self.term(through_now)?.ok_or_else(|| {
            corrupt("log", format!("cut up to {through_now} asked, which it does not hold"))
        })?;
        let mut batch = Batch::default();
        batch.delete_range(Cf::Log, keys::log(from).to_vec(), keys::log(through_now + 1).to_vec());
        batch.put(Cf::Meta, keys::TRUNCATED.to_vec(), truncated_row((through_now, term))?);
        // Update memory first, so that a reader that then misses an entry sees that it was truncated.
        self.0.inner.lock().drop_prefix(through_now, term);
        self.0.engine.write(batch, Sync::No)?;
        Ok(through_now)
    }

    /// Returns the index through which the log must be cut to take at most `bytes_max`, or 0 if it does already.
    pub fn beyond(&self, bytes_max: u64) -> Result<u64, StorageError> {
        // The cache knows the newest entries, which the engine's estimate may lack.
        let (truncated, cached_from, left) = {
            let inner = self.0.inner.lock();
            let Some(left) = bytes_max.checked_sub(inner.cached_bytes as u64) else {
                let mut bytes = 0;
                let over = inner.cache.iter().rev().find(|entry| {
                    bytes += cost(entry) as u64;
                    bytes > bytes_max
                });
                return Ok(over.map_or(0, |entry| entry.index));
            };
            (inner.truncated.0, inner.cache.front().map_or(inner.last + 1, |entry| entry.index), left)
        };
        let fits_after = |index: u64| {
            let bytes = self.0.engine.bytes(Cf::Log, &keys::log(index + 1), &keys::log(cached_from));
            bytes.map(|bytes| bytes <= left)
        };
        if truncated + 1 >= cached_from || fits_after(truncated)? {
            return Ok(0);
        }
        let (mut too_early, mut enough) = (truncated, cached_from - 1);
        while too_early + 1 < enough {
            let middle = too_early.midpoint(enough);
            *(if fits_after(middle)? { &mut enough } else { &mut too_early }) = middle;
        }
        Ok(enough)
    }

    /// Returns the index of the first retained entry. A new log has first index 1 and last index 0.
    pub fn first_index(&self) -> u64 {
        self.0.inner.lock().truncated.0 + 1
    }
    pub fn last_index(&self) -> u64 {
        self.0.inner.lock().last
    }
    /// Returns the index and term of the entry just before `first_index`.
    pub fn truncated(&self) -> (u64, u64) {
        self.0.inner.lock().truncated
    }
    /// Returns the term of an entry in `[truncated index, last]`, or `None` outside that range.
    pub fn term(&self, index: u64) -> Result<Option<u64>, StorageError> {
        {
            let inner = self.0.inner.lock();
            if index == inner.truncated.0 {
                return Ok(Some(inner.truncated.1));
            }
            if index < inner.truncated.0 || index > inner.last {
                return Ok(None);
            }
            if let Some(entry) = inner.cached(index) {
                return Ok(Some(entry.term));
            }
        }
        match self.0.engine.get(Cf::Log, &keys::log(index))? {
            Some(bytes) => Ok(Some(decode(index, &bytes)?.term)),
            None => match self.truncated() {
                // The entry was truncated concurrently.
                (at, term) if index <= at => Ok((index == at).then_some(term)),
                _ => Err(corrupt("log", format!("entry {index} is missing"))),
            },
        }
    }
    /// Returns the entries in `[from, to)` that the log holds, up to `bytes_max` in total but at least one if
    /// any exist.
    pub fn entries(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<LogEntry>, StorageError> {
        loop {
            let (cut, _) = self.truncated();
            let read = self.entries_once(from, to, bytes_max);
            // The missing entries were truncated during the read, so retry after the new truncation point.
            // This terminates, because truncation never passes apply.
            if read.is_err() && self.truncated().0 > cut.max(from.saturating_sub(1)) {
                continue;
            }
            return read;
        }
    }

    fn entries_once(&self, from: u64, to: u64, bytes_max: usize) -> Result<Vec<LogEntry>, StorageError> {
        let mut out = Vec::new();
        let mut budget = ReadBudget { bytes: 0, max: bytes_max };
        let (from, to, cached_from) = {
            let inner = self.0.inner.lock();
            let from = from.max(inner.truncated.0 + 1);
            let to = to.min(inner.last + 1);
            let cached_from = inner.cache.front().map_or(inner.last + 1, |e| e.index);
            if from >= cached_from {
                take_cached(&inner, from, to, &mut budget, &mut out);
                return Ok(out);
            }
            (from, to, cached_from)
        };
        self.read(from, to.min(cached_from), &mut budget, &mut out)?;
        if !budget.full() && to > cached_from {
            // Between the two locks, the cache can only have evicted entries from its front.
            let missing = {
                let inner = self.0.inner.lock();
                let now_from = inner.cache.front().map_or(inner.last + 1, |e| e.index);
                if now_from <= cached_from {
                    take_cached(&inner, cached_from, to, &mut budget, &mut out);
                }
                now_from > cached_from
            };
            if missing {
                self.read(cached_from, to, &mut budget, &mut out)?;
            }
        }
        Ok(out)
    }

    /// Reads the whole log from the engine, verifying checksums and contiguity. It is slow and meant for
    /// offline checks.
    pub fn verify(&self) -> Result<(), StorageError> {
        let (mut next, last) = (self.first_index(), self.last_index());
        while next <= last {
            let mut budget = ReadBudget { bytes: 0, max: VERIFY_BYTES };
            let mut entries = Vec::new();
            self.read(next, last + 1, &mut budget, &mut entries)?;
            next += entries.len() as u64;
        }
        Ok(())
    }

    fn read(
        &self,
        from: u64,
        to: u64,
        budget: &mut ReadBudget,
        out: &mut Vec<LogEntry>,
    ) -> Result<(), StorageError> {
        let mut next = from;
        let mut failed = None;
        self.0.engine.scan(Cf::Log, &keys::log(from), &keys::log(to), &mut |key, value| {
            let entry = keys::log_index(key).and_then(|index| {
                if index == next {
                    decode(index, &keys::owned(value))
                } else {
                    Err(corrupt("log", format!("entry {next} is missing")))
                }
            });
            match entry {
                Ok(entry) if budget.take(&entry) => out.push(entry),
                Ok(_) => return ControlFlow::Break(()),
                Err(error) => {
                    failed = Some(error);
                    return ControlFlow::Break(());
                }
            }
            next += 1;
            ControlFlow::Continue(())
        })?;
        match failed {
            Some(error) => Err(error),
            None if next < to && !budget.full() => Err(corrupt("log", format!("entry {next} is missing"))),
            None => Ok(()),
        }
    }

    pub fn hard_state(&self) -> Result<HardState, StorageError> {
        Ok(self.0.inner.lock().hard_state)
    }
    /// Appends entries and writes the hard state in one batch, first removing a conflicting tail if `entries`
    /// starts at or before `last_index`. With `sync`, everything is on stable storage on return. An error is
    /// fatal, because the log's contents are unknown until a restart.
    pub fn persist(
        &self,
        entries: Vec<LogEntry>,
        hard_state: Option<HardState>,
        sync: bool,
    ) -> Result<(), StorageError> {
        let mut batch = Batch::default();
        let cut_from = self.stage(&entries, &mut batch)?;
        let hard_state = hard_state.filter(|_| !mutants::is(Mutant::ForgetVote));
        if let Some(hard_state) = hard_state {
            batch.put(Cf::Meta, keys::HARD_STATE.to_vec(), hard_state_row(hard_state)?);
        }
        if batch.is_empty() {
            return Ok(());
        }
        let sync = sync && !mutants::is(Mutant::SkipLogFsync);
        self.0.engine.write(batch, if sync { Sync::Yes } else { Sync::No })?;
        let mut inner = self.0.inner.lock();
        if let Some(index) = cut_from {
            inner.cut(index);
        }
        for entry in entries {
            inner.push(entry);
        }
        if let Some(hard_state) = hard_state {
            inner.hard_state = hard_state;
        }
        Ok(())
    }

    /// Adds the entries to the batch, after deleting the tail that they replace. Returns the first replaced
    /// index, if any.
    fn stage(&self, entries: &[LogEntry], batch: &mut Batch) -> Result<Option<u64>, StorageError> {
        let Some(first) = entries.first() else { return Ok(None) };
        let (last, truncated) = {
            let inner = self.0.inner.lock();
            (inner.last, inner.truncated.0)
        };
        if first.index > last + 1 || first.index <= truncated {
            return Err(corrupt(
                "log",
                format!("entry {} does not follow ({truncated}, {last}]", first.index),
            ));
        }
        let cut_from = (first.index <= last).then_some(first.index);
        if let Some(index) = cut_from {
            batch.delete_range(Cf::Log, keys::log(index).to_vec(), keys::log(last + 1).to_vec());
        }
        for (entry, index) in entries.iter().zip(first.index..) {
            if entry.index != index {
                return Err(corrupt("log", format!("entry {} stands where {index} belongs", entry.index)));
            }
            if entry.data.len() > 2 * COMMIT_BYTES_MAX {
                return Err(StorageError::TooLarge(format!("log entry of {} bytes", entry.data.len())));
            }
            batch.put(Cf::Log, keys::log(index).to_vec(), encode(entry));
        }
        Ok(cut_from)
    }
}

/// The byte budget of one read. The first entry always fits.
struct ReadBudget {
    bytes: usize,
    max: usize,
}

impl ReadBudget {
    fn take(&mut self, entry: &LogEntry) -> bool {
        if self.bytes > 0 && self.bytes + cost(entry) > self.max {
            self.bytes = self.max.max(self.bytes);
            return false;
        }
        self.bytes += cost(entry);
        true
    }

    fn full(&self) -> bool {
        self.bytes > 0 && self.bytes >= self.max
    }
}

fn take_cached(inner: &Inner, from: u64, to: u64, budget: &mut ReadBudget, out: &mut Vec<LogEntry>) {
    for index in from..to {
        match inner.cached(index) {
            Some(entry) if budget.take(entry) => out.push(entry.clone()),
            _ => return,
        }
    }
}

/// Reads raft's stored hard state, which is all zeros if none was written.
pub(crate) fn stored_hard_state(read: &dyn Read) -> Result<HardState, StorageError> {
    let Some(bytes) = read.get(Cf::Meta, keys::HARD_STATE)? else { return Ok(HardState::default()) };
    let (_version, payload) = codec::unframe_own("hard state", &bytes, kind::HARD_STATE, VERSION)?;
    let HardStateV1(term, vote, commit) = codec::decode("hard state", payload)?;
    Ok(HardState { term, vote, commit })
}

/// Encodes the row that holds the log's truncation point.
pub(crate) fn truncated_row((index, term): (u64, u64)) -> Result<Vec<u8>, StorageError> {
    codec::frame_own(kind::TRUNCATED, VERSION, &TruncatedV1(index, term))
}

/// Encodes the row that holds raft's hard state.
pub(crate) fn hard_state_row(HardState { term, vote, commit }: HardState) -> Result<Vec<u8>, StorageError> {
    codec::frame_own(kind::HARD_STATE, VERSION, &HardStateV1(term, vote, commit))
}

/// Loads the log's in-memory state from an engine, with the checks of [`LogStore::open`].
pub(crate) fn load(engine: &dyn Read) -> Result<Inner, StorageError> {
    let hard_state = stored_hard_state(engine)?;
    let truncated = match engine.get(Cf::Meta, keys::TRUNCATED)? {
        Some(bytes) => {
            let (_version, payload) = codec::unframe_own("truncated mark", &bytes, kind::TRUNCATED, VERSION)?;
            let TruncatedV1(index, term) = codec::decode("truncated mark", payload)?;
            (index, term)
        }
        None => (0, 0),
    };
    let first = first_key(engine)?;
    if first.is_some_and(|first| first != truncated.0 + 1) {
        return Err(corrupt("log", format!("begins at {first:?}, was cut up to {}", truncated.0)));
    }
    let mut inner =
        Inner { last: truncated.0, truncated, cache: VecDeque::new(), cached_bytes: 0, hard_state };
    for entry in tail(engine)? {
        inner.push(entry);
    }
    Ok(inner)
}

fn first_key(engine: &dyn Read) -> Result<Option<u64>, StorageError> {
    let mut first = None;
    engine.scan(Cf::Log, &[], keys::END, &mut |key, _| {
        first = Some(keys::log_index(key));
        ControlFlow::Break(())
    })?;
    first.transpose()
}

/// Reads and checks the log's last entries, oldest first.
fn tail(engine: &dyn Read) -> Result<Vec<LogEntry>, StorageError> {
    let mut entries: Vec<LogEntry> = Vec::new();
    let mut bytes = 0;
    let mut failed = None;
    engine.scan_back(Cf::Log, &[], keys::END, &mut |key, value| {
        let entry = keys::log_index(key).and_then(|index| match entries.last() {
            Some(newer) if newer.index != index + 1 => {
                Err(corrupt("log", format!("between entries {index} and {} some are missing", newer.index)))
            }
            _ => decode(index, &keys::owned(value)),
        });
        match entry {
            Ok(entry) => {
                bytes += cost(&entry);
                entries.push(entry);
            }
            Err(error) => failed = Some(error),
        }
        if failed.is_some() || bytes > OPEN_CHECK_BYTES {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    })?;
    entries.reverse();
    failed.map_or(Ok(entries), Err)
}
