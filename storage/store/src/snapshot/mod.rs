//! Snapshots: copies of one member's database for another member, from taking to installing them.
//!
//! A snapshot is the database at one applied index S, without the log and node-local keys. Its commit and
//! applied index are S, and its log counts as truncated at (S, term). It is sent as the files listed in a
//! [`Manifest`]. [`DatabaseHome`] hides what differs between a real and a simulated node: where databases are stored
//! and how they are copied. The rest is shared code, here and in `receive`.
//!
//! | step | sender | receiver |
//! |---|---|---|
//! | take | [`DatabaseHome::take`], on a dedicated thread | |
//! | send | [`Source::read`] in chunks | [`Receiver::begin`] (also resumes), [`Receiver::put`] |
//! | verify | | [`DatabaseHome::candidate`], once [`Receiver::wanted`] is `None` |
//! | install | | [`install`] on the raft thread, for the Ready that carries the snapshot |
//!
//! A single write of `identity` in [`install`] switches databases: before it the old one is complete and
//! live, and after it the new one. At the next start, [`DatabaseHome`]'s implementations remove any database that
//! `identity` does not name.

pub(crate) mod files;
mod manifest;
mod memory;
mod receive;
#[cfg(feature = "rocksdb")]
mod rocks;

#[cfg(feature = "rocksdb")]
pub use self::rocks::RocksHome;
pub use self::{
    files::{DirectoryStaging, Staging},
    manifest::{FILE_NAME_BYTES_MAX, FILES_MAX, Manifest, ManifestFile, SnapshotOrigin},
    memory::{MemoryDisk, MemoryHome},
    receive::{ChunkPosition, ChunkResult, Receiver},
};
use crate::{
    codec::corrupt,
    engine::{Batch, Cf, Engine, Read, Sync},
    error::StorageError,
    identity::{Identity, IdentityRecord},
    keys,
    log::{self, HardState, LogStore},
    rows::{self, MarkV1},
    scrub::Pass,
    state::StateStore,
    view,
};
use bytes::Bytes;
use std::{ops::ControlFlow, sync::Arc};

/// The maximum size of a chunk. It is small enough to let heartbeats through between chunks, and large enough
/// to keep their overhead low.
pub const CHUNK_BYTES_MAX: usize = 256 * 1024;

/// The number of bytes verified between two calls of the throttle.
const READ_BYTES: usize = 1024 * 1024;

/// An error from taking or installing a snapshot.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The caller's [`Throttle`] callback aborted the work.
    #[error("the copy was given up")]
    Aborted,
    /// The snapshot belongs to another cluster or generation.
    #[error("the copy is of {found}, this node of {own}")]
    Foreign { found: String, own: String },
    /// The snapshot is not ahead of this node's applied state and can be discarded.
    #[error("the copy is at {index}, this node has applied {applied}")]
    Old { index: u64, applied: u64 },
    /// The snapshot predates the entry that added this node.
    #[error("the copy at {index} does not know node {node_id}")]
    NotAMember { index: u64, node_id: u64 },
    /// The snapshot's feature level is higher than this release supports.
    #[error("the copy is at feature level {level}")]
    Newer { level: u32 },
    /// The snapshot's hash chain disagrees with this node's, so one of them is wrong. The caller quarantines
    /// the node.
    #[error("the copy's journal differs from this node's at index {index}")]
    Diverged { index: u64 },
    /// The files match their checksums, but the database in them does not match the manifest. The sender is
    /// at fault.
    #[error("the copy is not what its manifest says: {0}")]
    ManifestMismatch(String),
}

/// A throttle, called after each piece of work with its size in bytes. It may sleep to limit the rate, or
/// return `false` to abort.
pub type Throttle<'a> = &'a mut dyn FnMut(u64) -> bool;

/// A snapshot that is ready to send. Dropping it deletes its files.
pub trait Source: Send + std::marker::Sync {
    fn manifest(&self) -> &Manifest;
    /// Reads up to `max` bytes from `offset` of the manifest's file number `file`. Returns no bytes at its
    /// end.
    fn read(&self, file: usize, offset: u64, max: usize) -> Result<Bytes, StorageError>;
}

/// The location of a node's databases: the live one, and snapshots being sent or received.
pub trait DatabaseHome: Send + std::marker::Sync + 'static {
    /// Returns the live database, through a slot that stays valid when a snapshot is installed. Open the log
    /// and the state on it.
    fn engine(&self) -> Arc<dyn Engine>;

    /// Takes a snapshot of the live database at its applied index. It reads every byte for the checksums, so
    /// keep it off the raft and apply threads. The live database is busy only briefly.
    fn take(&self, of: &SnapshotOrigin, pace: Throttle<'_>) -> Result<Arc<dyn Source>, SnapshotError>;

    /// Returns the staging area for received files, which still holds those of an interrupted transfer. Only
    /// one transfer may use it at a time.
    fn incoming(&self) -> Result<Box<dyn Staging>, StorageError>;

    /// Returns the free space for received files.
    fn free_bytes(&self) -> Result<u64, StorageError> {
        Ok(u64::MAX)
    }

    /// Moves the received files to their own directory, opens them as a database and checks it against the
    /// manifest. `receiver` must be complete. It is slow, so keep it off the raft and apply threads.
    fn candidate(&self, receiver: Receiver) -> Result<Candidate, SnapshotError>;
}

/// A received and verified database that is ready to install. If raft does not need it, dropping it deletes
/// it.
pub struct Candidate {
    manifest: Manifest,
    /// The name of the database's directory, to record in `identity`.
    directory: String,
    engine: Arc<dyn Engine>,
    /// Makes this the live database. The old one is removed when its last view is dropped.
    activate: Option<Box<dyn FnOnce() + Send>>,
    /// Deletes this database.
    discard: Option<Box<dyn FnOnce() + Send>>,
}

impl Candidate {
    fn new(
        manifest: Manifest,
        directory: String,
        engine: Arc<dyn Engine>,
        activate: Box<dyn FnOnce() + Send>,
        discard: Box<dyn FnOnce() + Send>,
    ) -> Result<Self, SnapshotError> {
        let candidate =
            Self { manifest, directory, engine, activate: Some(activate), discard: Some(discard) };
        candidate.check()?;
        Ok(candidate)
    }

    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    pub fn engine(&self) -> &Arc<dyn Engine> {
        &self.engine
    }

    /// Compares the database with its manifest.
    fn check(&self) -> Result<(), SnapshotError> {
        let (read, expected) = (&*self.engine, &self.manifest);
        let mismatch = |what: &str| Err(SnapshotError::ManifestMismatch(what.to_owned()));
        let Some(mark) = read.get(Cf::Meta, keys::MARK)? else { return mismatch("it has no applied mark") };
        let MarkV1(index, term, chain, time_ms) = rows::parse_mark(&mark)?;
        if (index, term, chain, time_ms) != (expected.index, expected.term, expected.chain, expected.time_ms)
        {
            return mismatch("index, term, chain or time");
        }
        let Some(node_mark) = read.get(Cf::Meta, keys::NODE_MARK)? else {
            return mismatch("it has no configuration state");
        };
        if rows::parse_node_mark(&node_mark)? != (index, expected.conf_state.clone()) {
            return mismatch("commit index or configuration state");
        }
        // A snapshot's log must be empty and truncated at the snapshot's index.
        let log = log::load(read)?;
        if log.truncated != (index, term) || log.last != index || log.hard_state != HardState::default() {
            return mismatch("it holds a log, or another node's vote");
        }
        if view::chain_at(read, index)? != Some(chain) {
            return mismatch("its journal does not end in its chain");
        }
        if view::members(read)? != expected.members || view::level(read)? != expected.level {
            return mismatch("members or feature level");
        }
        // Matching checksums prove only that these are the sender's files, which may already have been
        // corrupt. Read everything, so that corruption does not spread between members.
        for family in Cf::ALL {
            read.scan(family, &[], keys::END, &mut |_, _| ControlFlow::Continue(()))?;
        }
        Ok(())
    }
}

impl Drop for Candidate {
    fn drop(&mut self) {
        if let Some(discard) = self.discard.take() {
            discard();
        }
    }
}

/// Returns an unused directory name for a snapshot's database, or `None` if the live database is already a
/// snapshot at this index. A number is appended if the name is taken, since another snapshot at this index
/// may still await installation on a hung disk.
pub(crate) fn free_name(manifest: &Manifest, live: &str, is_taken: impl Fn(&str) -> bool) -> Option<String> {
    let name = format!("db-{}-{}", manifest.term, manifest.index);
    if live.strip_prefix(&name).is_some_and(|rest| rest.is_empty() || rest.starts_with('-')) {
        return None;
    }
    let names = std::iter::once(name.clone()).chain((2u64..).map(|n| format!("{name}-{n}")));
    names.into_iter().find(|name| !is_taken(name))
}

/// Checks that a snapshot may replace this node's state. It needs only the manifest, so also call it before a
/// transfer.
pub fn check(
    manifest: &Manifest,
    record: &IdentityRecord,
    applied: u64,
    level_known: u32,
) -> Result<(), SnapshotError> {
    // A newly joined node adopts the snapshot's generation. That is safe, because each generation has its own
    // cluster id.
    let generation =
        if record.later.joined && applied == 0 { manifest.generation } else { record.later.generation };
    if (manifest.cluster, manifest.generation) != (record.cluster, generation) {
        return Err(SnapshotError::Foreign {
            found: format!("cluster {} generation {}", manifest.cluster, manifest.generation),
            own: format!("cluster {} generation {}", record.cluster, record.later.generation),
        });
    }
    if manifest.level > level_known {
        return Err(SnapshotError::Newer { level: manifest.level });
    }
    if manifest.index <= applied {
        return Err(SnapshotError::Old { index: manifest.index, applied });
    }
    if manifest.members.get(record.node_id).is_none() {
        return Err(SnapshotError::NotAMember { index: manifest.index, node_id: record.node_id });
    }
    Ok(())
}

/// Installs a verified snapshot. Call it on the raft thread while apply is paused, with raft's current term
/// and vote in `vote`. On success the log and the state are the snapshot's. A storage error is fatal; any
/// other error changes nothing and deletes the candidate.
///
/// 1. Check that this node may use the snapshot, and that its journal has this node's hash at the applied
///    index.
/// 2. Write term and vote into it, with a sync.
/// 3. Record it in `identity`, with (S, term) as the synced watermark, in one synced write.
/// 4. Switch the log, the state and readers over to it.
pub fn install(
    mut candidate: Candidate,
    identity: &mut Identity,
    log: &LogStore,
    state: &mut StateStore,
    vote: (u64, u64),
    level_known: u32,
) -> Result<(), SnapshotError> {
    let mark = state.position().clone();
    check(&candidate.manifest, identity.record(), mark.index, level_known)?;
    if mark.index > 0 && view::chain_at(&*candidate.engine, mark.index)? != Some(mark.chain) {
        return Err(SnapshotError::Diverged { index: mark.index });
    }
    prepare(&candidate, vote)?;
    // Never delete it from here on. `identity` may name it even if the write fails, and only the next start
    // can tell.
    candidate.discard = None;
    name(&candidate, identity, vote)?;
    activate(candidate, log, state)
}

/// Step 2 of [`install`]: writes term and vote into the candidate.
pub(crate) fn prepare(candidate: &Candidate, (term, vote): (u64, u64)) -> Result<(), StorageError> {
    let hard_state = HardState { term, vote, commit: candidate.manifest.index };
    let mut batch = Batch::default();
    batch.put(Cf::Meta, keys::HARD_STATE.to_vec(), log::hard_state_row(hard_state)?);
    candidate.engine.write(batch, Sync::Yes)
}

/// Step 3 of [`install`]: makes the candidate the live database in `identity`. A joining node also pins the
/// founders from its founding commit.
pub(crate) fn name(
    candidate: &Candidate,
    identity: &mut Identity,
    (term, vote): (u64, u64),
) -> Result<(), StorageError> {
    let founding = candidate.engine.get(Cf::Meta, keys::FOUNDING)?;
    let founders = founding.map(|row| rows::parse_founding(&row)).transpose()?.map(|(_, members)| members);
    identity.update(|r| {
        r.live_directory.clone_from(&candidate.directory);
        (r.synced_term, r.synced_index) = (candidate.manifest.term, candidate.manifest.index);
        (r.term, r.vote) = (term, vote);
        r.later.generation = candidate.manifest.generation;
        // A joining node knows the initial member list, but not whether the hash chain began in an earlier
        // cluster.
        if r.later.joined && r.genesis_chain() != candidate.manifest.genesis {
            r.later.genesis = Some(candidate.manifest.genesis);
        }
        if let Some(founders) = founders.filter(|_| r.pins.is_empty()) {
            r.pins = founders.iter().map(|m| (m.node_id, m.incarnation)).collect();
        }
    })
}

/// Step 4 of [`install`]: switches the log, the state and readers to the candidate.
pub(crate) fn activate(
    mut candidate: Candidate,
    log: &LogStore,
    state: &mut StateStore,
) -> Result<(), SnapshotError> {
    if let Some(activate) = candidate.activate.take() {
        activate();
    }
    log.reload()?;
    state.reload()?;
    Ok(())
}

/// Verifies a fresh checkpoint, and returns its manifest (without files) and a batch that removes its
/// node-local keys. The caller removes the log in a way that suits its engine.
///
/// It scrubs all data first, because file checksums do not validate the contents and corruption would spread
/// to a healthy member. An error means that this node's own data is corrupt.
fn strip(
    read: &dyn Read,
    origin: &SnapshotOrigin,
    throttle: Throttle<'_>,
) -> Result<(Manifest, Batch), SnapshotError> {
    let mut pass = Pass::for_snapshot();
    let mut done = false;
    while !done {
        let before = pass.stats().bytes;
        done = pass.step(read, READ_BYTES)?;
        if !throttle(pass.stats().bytes - before) {
            return Err(SnapshotError::Aborted);
        }
    }
    let mark = read.get(Cf::Meta, keys::MARK)?.ok_or_else(|| corrupt("copy", "nothing was ever applied"))?;
    let MarkV1(index, term, chain, time_ms) = rows::parse_mark(&mark)?;
    let node_mark =
        read.get(Cf::Meta, keys::NODE_MARK)?.ok_or_else(|| corrupt("copy", "no configuration state"))?;
    let (_, conf_state) = rows::parse_node_mark(&node_mark)?;
    let mut batch = Batch::default();
    let (from, to) = keys::META_NODE;
    batch.delete_range(Cf::Meta, from.to_vec(), to.to_vec());
    batch.put(Cf::Meta, keys::NODE_MARK.to_vec(), rows::node_mark(index, &conf_state)?);
    batch.put(Cf::Meta, keys::TRUNCATED.to_vec(), log::truncated_row((index, term))?);
    let manifest = Manifest {
        cluster: origin.cluster,
        generation: origin.generation,
        genesis: origin.genesis,
        taken_by: origin.node_id,
        index,
        term,
        chain,
        time_ms,
        conf_state,
        members: view::members(read)?,
        level: view::level(read)?,
        files: Vec::new(),
    };
    Ok((manifest, batch))
}
