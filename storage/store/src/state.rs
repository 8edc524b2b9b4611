//! This node's applied state, with its single writer and its readers.
//!
//! Only the apply thread uses `StateStore`. All other code reads through `StateReader`, which is cheap to
//! clone.
//!
//! Invariant: the applied index, term, hash chain, replicated time and configuration state are written in the
//! same batch as the changes that they describe.

pub use crate::view::StateView;
use crate::{
    apply::{self, Overlay, Position, Step},
    cache::{ApplyCaches, RequestFilter},
    commit::{CommitId, EntityKey, Message, Outcome, Record, RequestKey, TimerKey},
    engine::{Batch, BatchOp, Cf, Engine, Read, Sync},
    error::StorageError,
    hash::sha256,
    keys,
    log::{EntryKind, LogEntry},
    members::{MemberChange, MemberRefusal, Members},
    mutants::{self, Mutant},
    rows::{self, MarkV1},
    validate::{Validity, require},
    view,
};
use bytes::Bytes;
use parking_lot::RwLock;
use std::sync::{
    Arc,
    atomic::{AtomicI64, AtomicU32, AtomicU64, Ordering},
};

/// The position of apply: the last applied entry and the values derived up to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppliedPosition {
    pub index: u64,
    pub term: u64,
    /// The hash chain value hᵢ at this index.
    pub chain: [u8; 32],
    /// Replicated time, in Unix milliseconds.
    pub time_ms: i64,
    /// Raft's encoded configuration state, which this crate does not interpret.
    pub conf_state: Bytes,
    /// Raft's commit index when the batch was written.
    pub commit: u64,
}

/// An entity's stored records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredEntity {
    pub key: EntityKey,
    /// The id of the entity's last commit.
    pub head: CommitId,
    /// The log index of the entity's last commit.
    pub head_index: u64,
    pub root: Record,
    /// The (name, record) pairs of the parts, sorted by name.
    pub parts: Vec<(Bytes, Record)>,
}

/// A journal row, which records one applied log entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JournalEntry {
    pub index: u64,
    pub term: u64,
    pub outcome_code: u8,
    /// Replicated time, which never decreases from one row to the next.
    pub time_ms: i64,
    /// The commit's own timestamp. It can be long before `time_ms` for an offline action, and equals it below
    /// feature level 8.
    pub decided_ms: i64,
    /// The id of the request that caused the events. It is stored from feature level 8 on.
    pub request: Option<uuid::Uuid>,
    pub entity: Option<EntityKey>,
    pub commit: CommitId,
    pub principal: String,
    pub workstation: String,
    pub events: Vec<Record>,
    /// The hash chain's input H(rest), which covers the commit without its events.
    pub rest: [u8; 32],
    pub(crate) hashed: HashedEvents,
    /// True if an erasure has replaced `events`. [`Self::events_hash`] is still that of the original ones.
    pub redacted: bool,
    pub chain: [u8; 32],
}

/// What a journal row holds of the events that the hash chain covers.
#[derive(Debug, Clone, Eq)]
pub(crate) enum HashedEvents {
    Section(Bytes),
    /// The commit had no events, was not applied or has been redacted.
    Hash([u8; 32]),
}

impl HashedEvents {
    fn digest(&self) -> [u8; 32] {
        match self {
            Self::Section(section) => sha256(&[section]),
            Self::Hash(hash) => *hash,
        }
    }
}

impl PartialEq for HashedEvents {
    fn eq(&self, other: &Self) -> bool {
        self.digest() == other.digest()
    }
}

impl JournalEntry {
    /// Returns the hash chain's input H(events). It is computed on demand, because only proofs and checks need it.
    pub fn events_hash(&self) -> [u8; 32] {
        self.hashed.digest()
    }
}

/// The result of applying one batch ("slice") of log entries, for waiting callers and watchers.
#[derive(Debug, Clone, Default)]
pub struct AppliedSlice {
    pub first: u64,
    pub last: u64,
    pub time_ms: i64,
    /// The result of each entry, in log order.
    pub entries: Vec<AppliedEntry>,
    /// The index of a marker, at which all rows must be digested. A marker always ends its slice.
    pub marker: Option<u64>,
}

#[derive(Debug, Clone)]
pub struct AppliedEntry {
    pub index: u64,
    pub term: u64,
    pub outcome: Outcome,
    pub entity: Option<EntityKey>,
    /// Messages this entry put into the outbox, for the leader's courier.
    pub sent: Vec<Message>,
    /// Timers this entry set, for the leader's scanner.
    pub timers: Vec<TimerKey>,
    /// True if the entry had events, and so changed the entity's state.
    pub changed: bool,
}

/// The state shared between the store and its readers.
pub(crate) struct Shared {
    pub engine: Arc<dyn Engine>,
    pub genesis: Genesis,
    requests: RwLock<RequestFilter>,
    applied_index: AtomicU64,
    applied_time: AtomicI64,
    /// The replicated feature level.
    level: AtomicU32,
}

impl Genesis {
    /// Reads the stored applied position, or returns the initial one if nothing was ever applied.
    pub(crate) fn position(&self, read: &dyn Read) -> Result<AppliedPosition, StorageError> {
        let Some(bytes) = read.get(Cf::Meta, keys::MARK)? else {
            let Self { chain, conf_state } = self.clone();
            return Ok(AppliedPosition { index: 0, term: 0, chain, time_ms: 0, conf_state, commit: 0 });
        };
        let MarkV1(index, term, chain, time_ms) = rows::parse_mark(&bytes)?;
        let (commit, conf_state) = match read.get(Cf::Meta, keys::NODE_MARK)? {
            Some(bytes) => rows::parse_node_mark(&bytes)?,
            None => return Err(crate::codec::corrupt("commit mark", "missing beside the applied mark")),
        };
        Ok(AppliedPosition { index, term, chain, time_ms, conf_state, commit })
    }
}

/// The writer of the applied state, owned by the apply thread.
///
/// Invariant: `position` and the caches match the engine, unless `held` is set. `held` is the unwritten batch of
/// a configuration entry whose resulting configuration is not known yet. Both must be written together, or a
/// crash could leave a configuration older than the applied index.
pub struct StateStore {
    shared: Arc<Shared>,
    position: AppliedPosition,
    caches: ApplyCaches,
    held: Option<Batch>,
}

impl StateStore {
    /// Opens the state and rebuilds its caches: entity heads lazily, and the last 10 minutes of request ids
    /// eagerly. `genesis` is used if nothing was ever applied. It holds h₀ = H(cluster id ‖ initial member
    /// list) and the initial configuration state.
    pub fn open(engine: Arc<dyn Engine>, genesis: Genesis) -> Result<Self, StorageError> {
        let position = genesis.position(&*engine)?;
        let caches = ApplyCaches::load(&*engine)?;
        let requests = RwLock::new(RequestFilter::load(&*engine, position.time_ms)?);
        let (applied_index, applied_time) =
            (AtomicU64::new(position.index), AtomicI64::new(position.time_ms));
        let level = AtomicU32::new(0);
        let shared = Arc::new(Shared { engine, genesis, requests, applied_index, applied_time, level });
        let state = Self { shared, position, caches, held: None };
        let level = state.reader().view().level()?;
        state.shared.level.store(level, Ordering::Release);
        Ok(state)
    }

    pub fn position(&self) -> &AppliedPosition {
        &self.position
    }

    /// Applies the contiguous entries that follow the applied index, as one unsynced batch whose size the
    /// caller limits. `commit` is raft's commit index, at least the last entry's index.
    ///
    /// It stops early after a `SystemOp::Marker`, and before and after a configuration entry. If the returned
    /// `last` is not the last entry given, call it again with the rest. A configuration entry forms its own
    /// slice and is written only by the following [`StateStore::set_conf_state`]; nothing more can be applied
    /// until then.
    ///
    /// An error changes nothing and must stop apply, because skipping an entry would make this node diverge.
    pub fn apply(&mut self, entries: &[LogEntry], commit: u64) -> Result<AppliedSlice, StorageError> {
        if self.held.is_some() {
            return Err(crate::codec::corrupt(
                "apply order",
                "a configuration entry waits for its configuration state",
            ));
        }
        let at = Position {
            index: self.position.index,
            term: self.position.term,
            chain: self.position.chain,
            time_ms: self.position.time_ms,
            level: self.shared.level.load(Ordering::Acquire),
        };
        let engine = self.shared.engine.clone();
        let mut slice = AppliedSlice {
            first: at.index + 1,
            last: at.index,
            time_ms: at.time_ms,
            entries: Vec::with_capacity(entries.len()),
            marker: None,
        };
        let mut step = Step::new(&*engine, &mut self.caches, &self.shared.requests, at);
        let mut configuration = false;
        for entry in entries {
            configuration = entry.kind == EntryKind::Configuration;
            if configuration && !slice.entries.is_empty() {
                configuration = false;
                break;
            }
            let applied = step.apply(entry)?;
            slice.entries.push(applied.entry);
            if applied.marker {
                slice.marker = Some(entry.index);
            }
            if applied.marker || configuration {
                break;
            }
        }
        if slice.entries.is_empty() {
            return Ok(slice);
        }
        let Step { at, overlay, mut batch, .. } = step;
        (slice.last, slice.time_ms) = (at.index, at.time_ms);
        let position = AppliedPosition {
            index: at.index,
            term: at.term,
            chain: at.chain,
            time_ms: at.time_ms,
            conf_state: self.position.conf_state.clone(),
            commit: commit.max(at.index).max(self.position.commit),
        };
        batch.put(
            Cf::Meta,
            keys::MARK.to_vec(),
            rows::mark(&MarkV1(at.index, at.term, at.chain, at.time_ms))?,
        );
        if configuration {
            self.held = Some(batch);
            self.position = position;
            return Ok(slice);
        }
        batch.put(
            Cf::Meta,
            keys::NODE_MARK.to_vec(),
            rows::node_mark(position.commit, &position.conf_state)?,
        );
        self.write(batch, position, overlay, Sync::No)?;
        Ok(slice)
    }

    /// Writes the configuration entry just applied, together with the configuration state that raft computed
    /// for it.
    pub fn set_conf_state(&mut self, conf_state: Bytes) -> Result<(), StorageError> {
        self.set_configuration(conf_state, None)
    }

    /// Like [`StateStore::set_conf_state`], but also writes the member table after `change` in the same
    /// batch. A change that the table refuses is an error and changes nothing; check it against
    /// [`StateStore::members`] first and pass `None` instead.
    pub fn set_configuration(
        &mut self,
        conf_state: Bytes,
        change: Option<&MemberChange>,
    ) -> Result<(), StorageError> {
        let table = change
            .map(|change| {
                let refuse = |refusal: MemberRefusal| crate::codec::corrupt("members", refusal.to_string());
                self.members()?.with(change, self.position.index).map_err(refuse)?.encode()
            })
            .transpose()?;
        let mut batch = self.held.take().unwrap_or_default();
        if let Some(row) = table {
            batch.put(Cf::Meta, keys::MEMBERS.to_vec(), row);
        }
        let position = AppliedPosition { conf_state, ..self.position.clone() };
        batch.put(
            Cf::Meta,
            keys::NODE_MARK.to_vec(),
            rows::node_mark(position.commit, &position.conf_state)?,
        );
        if position.index == 0 {
            // Nothing was ever applied, so `MARK` does not exist yet. Write it too, because readers expect
            // both `MARK` and `NODE_MARK` or neither.
            let first = MarkV1(position.index, position.term, position.chain, position.time_ms);
            batch.put(Cf::Meta, keys::MARK.to_vec(), rows::mark(&first)?);
        }
        // Sync a membership change before anyone acts on it. A removed member closes itself, and if the
        // others lost the change in a power cut, they could never get its vote to commit it again.
        let sync = if change.is_some() { Sync::Yes } else { Sync::No };
        self.write(batch, position, Overlay::EMPTY, sync)
    }

    fn write(
        &mut self,
        batch: Batch,
        position: AppliedPosition,
        overlay: Overlay,
        sync: Sync,
    ) -> Result<(), StorageError> {
        if mutants::is(Mutant::SplitApplyBatch) {
            let (marks, rows) = batch.ops.into_iter().partition(is_position_row);
            self.shared.engine.write(Batch { ops: rows, bytes: 0 }, Sync::No)?;
            self.shared.engine.write(Batch { ops: marks, bytes: 0 }, Sync::No)?;
        } else {
            self.shared.engine.write(batch, sync)?;
        }
        self.position = position;
        if let Some(level) = overlay.level {
            self.shared.level.store(level, Ordering::Release);
        }
        apply::update_caches(overlay, self.position.time_ms, &mut self.caches, &self.shared.requests);
        self.publish();
        Ok(())
    }

    /// Checks the invariant of this type.
    pub fn validate(&self) -> Validity {
        if self.held.is_some() {
            return Ok(());
        }
        let (engine, unread) = (&*self.shared.engine, |error: StorageError| error.to_string());
        let stored = self.shared.genesis.position(engine).map_err(unread)?;
        require(stored == self.position, "the applied position is the stored one")?;
        require(stored.index <= stored.commit, "only committed entries are applied")?;
        require(
            self.reader().applied() == (stored.index, stored.time_ms),
            "readers see the stored position",
        )?;
        require(
            self.shared.level.load(Ordering::Acquire) == view::level(engine).map_err(unread)?,
            "readers see the stored feature level",
        )?;
        self.caches.validate(engine)
    }

    /// Returns the member table as of the last write.
    pub fn members(&self) -> Result<Members, StorageError> {
        view::members(&*self.shared.engine)
    }

    /// Reloads the state after the underlying engine was replaced. Readers then see the new state, and
    /// existing views are unaffected.
    pub fn reload(&mut self) -> Result<(), StorageError> {
        if self.held.is_some() {
            return Err(crate::codec::corrupt(
                "apply order",
                "a configuration entry waits for its configuration state",
            ));
        }
        let engine = &*self.shared.engine;
        let position = self.shared.genesis.position(engine)?;
        let caches = ApplyCaches::load(engine)?;
        *self.shared.requests.write() = RequestFilter::load(engine, position.time_ms)?;
        // A snapshot may have a higher feature level than the state that it replaces, and new records must
        // use it.
        self.shared.level.store(view::level(engine)?, Ordering::Release);
        (self.position, self.caches) = (position, caches);
        self.publish();
        Ok(())
    }

    /// Publishes the applied index and time. Call it last, so that a reader of the index finds rows and
    /// caches at least as new.
    fn publish(&self) {
        self.shared.applied_time.store(self.position.time_ms, Ordering::Release);
        self.shared.applied_index.store(self.position.index, Ordering::Release);
    }

    pub fn reader(&self) -> StateReader {
        StateReader { shared: self.shared.clone() }
    }
}

/// Returns true if `op` writes one of the two position rows. Only a mutant uses this.
fn is_position_row(op: &BatchOp) -> bool {
    matches!(op, BatchOp::Put(Cf::Meta, key, _) if key == keys::MARK || key == keys::NODE_MARK)
}

/// The initial hash chain value and raft configuration of a state to which nothing has been applied.
#[derive(Debug, Clone)]
pub struct Genesis {
    pub chain: [u8; 32],
    pub conf_state: Bytes,
}

/// A reader of the applied state. It is cheap to clone and usable from any thread. Use a view for multi-row
/// reads.
#[derive(Clone)]
pub struct StateReader {
    shared: Arc<Shared>,
}

/// The stored record of an executed request: its hash, its reply and the index at which it was applied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RememberedRequest {
    pub hash: [u8; 32],
    pub reply: Record,
    pub index: u64,
}

impl StateReader {
    pub fn view(&self) -> StateView {
        StateView::new(self.shared.engine.view(), self.shared.clone())
    }
    /// Returns a view that sees each write at once. It is cheaper than [`StateReader::view`], but consistent only for
    /// a single row.
    pub fn latest(&self) -> StateView {
        StateView::new(self.shared.engine.clone(), self.shared.clone())
    }
    /// Returns the applied index and replicated time without locking. The time belongs to that index or a
    /// later one.
    pub fn applied(&self) -> (u64, i64) {
        let index = self.shared.applied_index.load(Ordering::Acquire);
        (index, self.shared.applied_time.load(Ordering::Acquire))
    }
    /// Returns the applied feature level without locking. It determines which formats may be written.
    pub fn level(&self) -> u32 {
        self.shared.level.load(Ordering::Acquire).max(1)
    }
    /// Looks up a request's stored record, using the request filter to avoid most reads.
    pub fn request(&self, key: &RequestKey) -> Result<Option<RememberedRequest>, StorageError> {
        apply::lookup_request(&*self.shared.engine, &self.shared.requests, &keys::request(key))
    }
    /// Returns the undecoded rows, for tests that count or search them.
    #[cfg(feature = "mutants")]
    pub fn raw(&self) -> Arc<dyn crate::engine::Read> {
        self.shared.engine.view()
    }
    /// Removes deleted and replaced values from the engine's files; see [`Engine::purge`].
    pub fn purge(&self) -> Result<(), StorageError> {
        self.shared.engine.purge()
    }
}
