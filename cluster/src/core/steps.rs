//! The individual storage operations of the raft and apply threads, shared by production and the simulator.
//! [`super::turn`] defines the order of the raft thread's steps.

use super::{
    change::{self, ConfigEntry},
    event::{Effects, Event, Persist},
    mailbox::Pins,
    pins::Members,
    snapshots::SnapshotInfo,
    table::{Answers, Table},
};
use crate::{
    api::NodeId,
    settings::{CHAIN_EVERY, SLICE_BYTES_MAX, SLICE_ENTRIES_MAX, level},
};
use bytes::Bytes;
use okno_storage::{
    commit::{Commit, CommitId, EntityKey, MemberRecord, Origin, Outcome, SystemOp},
    error::StorageError,
    identity::{Identity, IdentityRecord},
    log::{EntryKind, LogEntry, LogStore},
    members::{MemberChange, Members as MemberTable},
    mutants::{self, Mutant},
    snapshot::{self, Candidate, Manifest, SnapshotError},
    state::{AppliedSlice, StateReader, StateStore},
};
use prost_raft::Message as _;
use raft::eraftpb::{ConfChangeV2, ConfState, Message};
use std::sync::Arc;
use uuid::Uuid;

/// The system entity whose single commit records the cluster's id and founders (rule "a cluster is founded
/// once").
pub const FOUNDING: &str = "sys/founding";

/// Performs an append. It first updates the identity file (lowered synced watermark, term and vote) and then
/// appends to the log with a sync. On return everything is durable. An error is fatal.
pub fn persist(identity: &mut Identity, log: &LogStore, persist: Persist) -> Result<(), StorageError> {
    write_vote(identity, &persist)?;
    log.persist(persist.entries, persist.hard_state, true)
}

/// Performs the first half of [`persist`]: the update of the identity file.
pub fn write_vote(identity: &mut Identity, persist: &Persist) -> Result<(), StorageError> {
    if persist.lower.is_none() && persist.vote().is_none() {
        return Ok(());
    }
    identity.update(|r| {
        if let Some((term, index)) = persist.lower {
            (r.synced_term, r.synced_index) = (term, index);
        }
        // The vote is also stored with the log. This mutant writes it to neither place.
        if let Some(write_vote) = persist.vote().filter(|_| !mutants::is(Mutant::ForgetVote)) {
            (r.term, r.vote) = (write_vote.term, write_vote.vote);
        }
    })
}

/// Records the last synced log entry in the identity file.
pub fn record_synced(identity: &mut Identity, (term, index): (u64, u64)) -> Result<(), StorageError> {
    identity.update(|r| (r.synced_term, r.synced_index) = (term, index))
}

/// Updates the waiter table after a turn. New proposals are registered before anything can be applied, those
/// left open by a loss of leadership become unknown, and confirmed reads wait for their index.
pub fn register(table: &mut Table, fx: &mut Effects) -> Answers {
    let mut answers = Answers { settled: std::mem::take(&mut fx.answers), reads: Vec::new() };
    if !fx.proposed.is_empty() {
        table.propose(std::mem::take(&mut fx.proposed), &mut answers);
    }
    if let Some(committed) = fx.lost.take() {
        table.lose(committed, &mut answers);
    }
    for (index, requests) in std::mem::take(&mut fx.reads) {
        table.confirm(index, requests, &mut answers);
    }
    answers.reads.extend(std::mem::take(&mut fx.reads_failed).into_iter().map(|(r, why)| (r, Err(why))));
    answers
}

/// Reads the entries of the next apply slice. The result is empty if apply has reached the watermark.
pub fn next_slice(state: &StateStore, log: &LogStore, watermark: u64) -> Result<Vec<LogEntry>, StorageError> {
    let next = state.position().index + 1;
    if watermark < next {
        return Ok(Vec::new());
    }
    // End the slice at the next index where members compare their hash chains.
    let compare = next.next_multiple_of(CHAIN_EVERY);
    let to = watermark.min(compare).min(next + SLICE_ENTRIES_MAX - 1);
    let mut entries = log.entries(next, to + 1, SLICE_BYTES_MAX)?;
    if entries.first().is_none_or(|first| first.index != next) {
        let detail = format!("entry {next} is to be applied and was cut away");
        return Err(StorageError::Corrupt { what: "log", detail });
    }
    // A configuration entry forms its own slice, because the raft thread changes the configuration between
    // slices.
    if let Some(at) = entries.iter().position(|e| e.kind == EntryKind::Configuration) {
        entries.truncate(at.max(1));
    }
    Ok(entries)
}

/// A membership change that apply has reached. Raft must adopt it before the entry is applied.
#[derive(Debug, Clone)]
pub struct ReachedChange {
    pub index: u64,
    pub term: u64,
    pub raft: ConfChangeV2,
    pub change: MemberChange,
    /// The member table after the change.
    pub table: Arc<MemberTable>,
}

impl ReachedChange {
    pub fn event(&self) -> Event {
        let (change, table) = (self.raft.clone(), self.table.clone());
        Event::Configuration(Box::new(ConfigEntry { index: self.index, term: self.term, change, table }))
    }
}

/// Decodes a configuration entry and computes its effect. Returns `None` if the member table refuses the
/// change, which then happens on every node.
pub fn decode_change(state: &StateStore, entry: &LogEntry) -> Result<Option<ReachedChange>, StorageError> {
    let corrupt = |detail| StorageError::Corrupt { what: "configuration entry", detail };
    let (raft, change) = change::decode(&entry.data).map_err(corrupt)?;
    let table = match state.members()?.with(&change, entry.index) {
        Ok(table) => Arc::new(table),
        Err(why) => {
            tracing::warn!(index = entry.index, %why, "a change of members is not applied");
            return Ok(None);
        }
    };
    Ok(Some(ReachedChange { index: entry.index, term: entry.term, raft, change, table }))
}

/// Applies a configuration entry atomically with the resulting change. `result` is `None` if the entry
/// changed nothing.
pub fn apply_configuration(
    state: &mut StateStore,
    entry: &LogEntry,
    watermark: u64,
    result: Option<(&MemberChange, Bytes)>,
) -> Result<AppliedSlice, StorageError> {
    let before = state.position().conf_state.clone();
    let slice = state.apply(std::slice::from_ref(entry), watermark)?;
    match result {
        Some((change, conf_state)) => state.set_configuration(conf_state, Some(change))?,
        None => state.set_configuration(before, None)?,
    }
    Ok(slice)
}

/// Installs a received snapshot and appends the entries after it. It runs on the raft thread while apply is
/// paused.
pub fn install(
    candidate: Candidate,
    identity: &mut Identity,
    log: &LogStore,
    state: &mut StateStore,
    persist: Persist,
) -> Result<Arc<MemberTable>, SnapshotError> {
    let write_vote = persist.install.map_or((0, 0), |install| install.vote);
    snapshot::install(candidate, identity, log, state, write_vote, level::known())?;
    log.persist(persist.entries, persist.hard_state, true)?;
    Ok(Arc::new(state.members()?))
}

/// Decodes the manifest of a snapshot that `from` offers, and checks that the accompanying raft message
/// matches it.
pub fn check_offer(from: NodeId, manifest: &[u8], message: &Message) -> Result<Manifest, String> {
    let manifest = Manifest::decode(manifest).map_err(|e| e.to_string())?;
    let named = message.get_snapshot().get_metadata();
    if message.from != from || (named.index, named.term) != (manifest.index, manifest.term) {
        return Err("raft's message and the manifest differ".into());
    }
    let facts = snapshot_info(&manifest).map_err(|e| e.to_string())?;
    if named.get_conf_state() != &facts.conf_state {
        return Err("raft's message and the manifest name different configurations".into());
    }
    Ok(manifest)
}

/// Extracts the raft metadata from a snapshot's manifest.
pub fn snapshot_info(manifest: &Manifest) -> Result<SnapshotInfo, StorageError> {
    let conf_state = ConfState::decode(&manifest.conf_state[..])
        .map_err(|e| StorageError::Corrupt { what: "copy", detail: format!("configuration state: {e}") })?;
    Ok(SnapshotInfo { index: manifest.index, term: manifest.term, conf_state })
}

/// Returns true if members compare their hash chains at the end of this slice.
pub fn is_compare_point(state: &StateStore, slice: &AppliedSlice) -> bool {
    state.position().index.is_multiple_of(CHAIN_EVERY) || slice.marker.is_some()
}

/// The cluster's founding commit, as applied on this node.
pub struct Founding {
    /// True if the commit names this node's cluster and the incarnations pinned here.
    pub agrees: bool,
    /// The founders, with the incarnations that the commit names.
    pub table: Arc<MemberTable>,
}

impl Founding {
    /// Returns the founders' incarnations, which a joining node pins.
    pub fn pins(&self) -> Pins {
        self.table.current.iter().filter_map(|m| m.incarnation.map(|i| (m.node_id, i))).collect()
    }
}

/// Returns the founding commit if the slice just applied contains it. `pins` holds the incarnations pinned
/// here, and is `None` on a joining node.
pub fn founded(
    state: &StateStore,
    slice: &AppliedSlice,
    cluster: Uuid,
    pins: Option<&[(u64, Uuid)]>,
) -> Result<Option<Founding>, StorageError> {
    let here = slice
        .entries
        .iter()
        .any(|e| e.outcome == Outcome::Applied && e.entity.as_ref().is_some_and(|k| k.as_str() == FOUNDING));
    if !here {
        return Ok(None);
    }
    let Some((named_cluster, members)) = state.reader().view().founding()? else { return Ok(None) };
    let named = members.iter().map(|m| (m.node_id, m.incarnation));
    let agrees = named_cluster == cluster && pins.is_none_or(|pins| named.eq(pins.iter().copied()));
    Ok(Some(Founding { agrees, table: Arc::new(state.members()?) }))
}

/// Builds the founding commit, which records the cluster's id and founders. Returns `None` while any founder
/// is unpinned.
pub fn founding_commit(record: &IdentityRecord, term: u64, time_ms: i64) -> Option<Commit> {
    let incarnation = |id| record.pins.iter().find(|(node, _)| *node == id).map(|(_, i)| *i);
    let members = record
        .members
        .iter()
        .map(|m| {
            Some(MemberRecord {
                node_id: m.node_id,
                incarnation: incarnation(m.node_id)?,
                peer_address: m.peer_address.clone(),
            })
        })
        .collect::<Option<Vec<_>>>()?;
    Some(Commit {
        system: Some(SystemOp::Found { cluster: record.cluster, members }),
        ..bare(record.node_id, term, time_ms)
    })
}

/// Returns a quarantine reason if the cluster's feature level is higher than this release supports, so that
/// it could not read new entries. The node stays up but closed, because a process that exited would be
/// restarted forever.
pub fn level_above(reader: &StateReader) -> Option<String> {
    let (level, known) = (reader.level(), level::known());
    (level > known).then(|| {
        format!(
            "the cluster's feature level is {level} and this program knows level {known}: install a version that knows \
             level {level}"
        )
    })
}

/// The commit counters reserved for the leader's internal commits other than the founding one. The runtime's
/// counters start after them.
const INTERNAL_COUNTERS: std::ops::Range<u64> = 1..1_024;

/// Returns the feature level to which the leader should raise the cluster automatically, if any.
/// `founded_here` means that this process saw the founding commit.
///
/// A cluster below [`level::BASE`] has decided nothing yet, and is raised to that level, which every member
/// supports. A new cluster is then raised to its release's level once every member is known to support it.
/// Later raises are up to an operator, because they prevent a rollback to the previous release.
pub fn auto_level(reader: &StateReader, members: &Members, founded_here: bool) -> Option<u32> {
    let (level, known) = (reader.level(), level::known());
    if level < level::BASE {
        return Some(level::BASE);
    }
    (founded_here && level < known && members.below(known).is_empty()).then_some(known)
}

/// Builds the commit with which the leader raises the feature level. `attempt` counts this process's attempts.
pub fn level_commit(node: u64, term: u64, time_ms: i64, level: u32, attempt: u64) -> Commit {
    let counters = INTERNAL_COUNTERS.end - INTERNAL_COUNTERS.start;
    Commit {
        entity: EntityKey::parse("sys/level").expect("a constant in the right form"),
        id: CommitId { term, counter: INTERNAL_COUNTERS.start + attempt % counters },
        system: Some(SystemOp::Level { level }),
        ..bare(node, term, time_ms)
    }
}

/// Builds an empty internal commit.
fn bare(node: u64, term: u64, time_ms: i64) -> Commit {
    let entity = EntityKey::parse(FOUNDING).expect("a constant in the right form");
    // Counter 0 is reserved for founding. The runtime starts at 1,024.
    let id = CommitId { term, counter: 0 };
    let origin = Origin { principal: format!("node/{node}"), workstation: String::new(), request: None };
    Commit { origin: Some(origin), ..Commit::bare(entity, id, CommitId::NONE, time_ms) }
}
