//! Offline recovery: builds a new cluster from one surviving node's directory or from a backup.
//!
//! The rows, the journal and the hash chain are preserved. The cluster id, the members and their incarnations
//! are new, and the generation is higher, so no member, lease or vote of the old cluster can be mistaken for
//! the new one's. The chain continues because the journal must also prove earlier history; `identity` retains
//! its original h₀.
//!
//! All entries in a survivor's log are applied, even those not known to be committed, because an acknowledged
//! entry may exist only there. The caller of an unacknowledged entry got an unknown outcome, which allows
//! either result.

use crate::{
    codec::corrupt,
    engine::{Batch, Cf, Engine, Sync},
    error::StorageError,
    identity::{IdentityExt, IdentityRecord, Member},
    keys,
    log::{self, EntryKind, HardState, LogStore},
    members::{MEMBERS_MAX, Members},
    rows::{self, MarkV1},
    state::{Genesis, StateStore},
    view,
};
use bytes::Bytes;
use std::collections::BTreeSet;
use uuid::Uuid;

/// Returns the generation of a cluster recovered from this node's data. It differs for each node of the old
/// cluster, so two separate recoveries never issue the same per-generation values, such as case numbers.
pub const fn recovered_generation(generation: u64, node_id: u64) -> u64 {
    generation + node_id
}

/// The number of terms skipped between the old cluster and the new one. Commit ids and the keys of external
/// messages start with the term, and those of lost entries must not be reused. It far exceeds the number of
/// elections between a backup and the cluster's loss.
pub const TERM_GAP: u64 = 1 << 20;
/// Bytes of log entries applied at a time.
const SLICE_BYTES: usize = 4 * 1024 * 1024;

/// A member of the new cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PlannedMember {
    pub node_id: u64,
    pub peer_address: String,
    /// A new random incarnation. All members get the same plan, so they have each other pinned from the
    /// start.
    pub incarnation: Uuid,
}

/// The description of the new cluster. It is identical for all members except for `node_id`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecoverPlan {
    pub cluster: Uuid,
    /// The new generation, which must be higher than the old cluster's.
    pub generation: u64,
    pub members: Vec<PlannedMember>,
    /// The member for which this database is prepared.
    pub node_id: u64,
}

/// The initial state of a recovered cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovered {
    /// The new member's identity. Its sequence is 0, and the caller must set `live_directory`.
    pub identity: IdentityRecord,
    /// The last recovered index. `term` and `chain` are as of this index.
    pub index: u64,
    pub term: u64,
    pub chain: [u8; 32],
    /// The replicated time at that index, in Unix milliseconds.
    pub time_ms: i64,
    /// The cluster's feature level, which recovery does not change.
    pub level: u32,
}

impl RecoverPlan {
    fn check(&self, old: &IdentityRecord) -> Result<(), StorageError> {
        let refuse = |detail: &str| Err(corrupt("plan of recovery", detail));
        let ids: BTreeSet<u64> = self.members.iter().map(|m| m.node_id).collect();
        if ids.len() != self.members.len() || self.members.is_empty() || self.members.len() > MEMBERS_MAX {
            return refuse("members are none, too many, or stand twice");
        }
        if ids.contains(&0) || !ids.contains(&self.node_id) {
            return refuse("node id 0, or the member itself is not among the members");
        }
        if self.cluster == old.cluster || self.generation <= old.later.generation {
            return refuse("cluster id and generation must be new");
        }
        Ok(())
    }
}

/// Encodes raft's `ConfState` with these voters, as an unpacked repeated field 1, which every protobuf reader
/// accepts.
fn conf_state(voters: impl Iterator<Item = u64>) -> Bytes {
    let mut out = Vec::new();
    for mut voter in voters {
        out.push(0x08);
        while voter >= 0x80 {
            out.push((voter & 0x7F) as u8 | 0x80);
            voter >>= 7;
        }
        out.push(voter as u8);
    }
    out.into()
}

/// Applies all log entries after the applied index. Membership changes are skipped, because the new cluster
/// has its own members.
pub fn apply_rest(log: &LogStore, state: &mut StateStore) -> Result<(), StorageError> {
    let last = log.last_index();
    while state.position().index < last {
        let next = state.position().index + 1;
        let entries = log.entries(next, last + 1, SLICE_BYTES)?;
        let slice = state.apply(&entries, last)?;
        let conf = entries.iter().find(|e| e.index == slice.last && e.kind == EntryKind::Configuration);
        if conf.is_some() {
            let unchanged = state.position().conf_state.clone();
            state.set_conf_state(unchanged)?;
        }
        if slice.entries.is_empty() {
            return Err(corrupt("log", format!("entry {next} cannot be read")));
        }
    }
    Ok(())
}

/// Converts the database in `engine` into the initial state of the planned cluster, with one synced write.
/// The caller must have exclusive access. `old` is the identity of the source member or backup, and its term
/// must be the highest that may have been used. The operation is idempotent.
pub fn convert(
    engine: &dyn Engine,
    plan: &RecoverPlan,
    old: &IdentityRecord,
) -> Result<Recovered, StorageError> {
    plan.check(old)?;
    let mark = engine.get(Cf::Meta, keys::MARK)?;
    let mark = mark.ok_or_else(|| corrupt("recovery", "nothing was ever applied here"))?;
    let MarkV1(index, term, chain, time_ms) = rows::parse_mark(&mark)?;
    let mut members = plan.members.clone();
    members.sort();
    let founders: Vec<_> = members
        .iter()
        .map(|m| crate::commit::MemberRecord {
            node_id: m.node_id,
            incarnation: m.incarnation,
            peer_address: m.peer_address.clone(),
        })
        .collect();
    let before = view::members(engine)?;
    let mut table = Members { changed_index: index, ..Members::founded(&founders) };
    let gone: BTreeSet<u64> =
        before.removed.iter().copied().chain(before.current.iter().map(|m| m.node_id)).collect();
    table.removed = gone.into_iter().filter(|id| table.get(*id).is_none()).collect();
    let known = old.term.max(term);
    let new_term = known.checked_add(TERM_GAP).ok_or_else(|| corrupt("recovery", "no terms are left"))?;

    let mut batch = Batch::default();
    let (from, to) = keys::META_NODE;
    batch.delete_range(Cf::Meta, from.to_vec(), to.to_vec());
    batch.delete_range(Cf::Log, Vec::new(), keys::END.to_vec());
    batch.put(Cf::Meta, keys::FOUNDING.to_vec(), rows::founding(plan.cluster, &founders)?);
    batch.put(Cf::Meta, keys::MEMBERS.to_vec(), table.encode()?);
    let voters = conf_state(members.iter().map(|m| m.node_id));
    batch.put(Cf::Meta, keys::NODE_MARK.to_vec(), rows::node_mark(index, &voters)?);
    batch.put(Cf::Meta, keys::TRUNCATED.to_vec(), log::truncated_row((index, term))?);
    let hard_state = HardState { term: new_term, vote: 0, commit: index };
    batch.put(Cf::Meta, keys::HARD_STATE.to_vec(), log::hard_state_row(hard_state)?);
    engine.write(batch, Sync::Yes)?;

    let own = members.iter().find(|m| m.node_id == plan.node_id);
    let own = own.ok_or_else(|| corrupt("plan of recovery", "the member itself is not among them"))?;
    let identity = IdentityRecord {
        cluster: plan.cluster,
        node_id: plan.node_id,
        incarnation: own.incarnation,
        members: members
            .iter()
            .map(|m| Member { node_id: m.node_id, peer_address: m.peer_address.clone() })
            .collect(),
        pins: members.iter().map(|m| (m.node_id, m.incarnation)).collect(),
        term: new_term,
        vote: 0,
        synced_term: term,
        synced_index: index,
        live_directory: String::new(),
        sequence: 0,
        later: IdentityExt {
            generation: plan.generation,
            genesis: Some(old.genesis_chain()),
            pins: Vec::new(),
            joined: false,
        },
    };
    Ok(Recovered { identity, index, term, chain, time_ms, level: view::level(engine)? })
}

#[cfg(feature = "rocksdb")]
pub use self::survivor::{Survivor, SurvivorReport};

#[cfg(feature = "rocksdb")]
mod survivor {
    //! Forced recovery: builds a single-node cluster from the data directory of the only surviving member.

    use super::{
        Genesis, IdentityRecord, LogStore, PlannedMember, RecoverPlan, Recovered, StateStore, StorageError,
        Uuid, apply_rest, convert, view,
    };
    use crate::{
        engine::Engine,
        identity::{FileIdentityMedium, Identity},
        log,
        rocks::{RocksEngine, RocksOptions},
        snapshot::files,
    };
    use std::{
        fs::{self, File, OpenOptions},
        os::fd::AsRawFd,
        path::{Path, PathBuf},
        sync::Arc,
    };

    /// A stopped node's data directory, locked in the same way as by a running node.
    pub struct Survivor {
        path: PathBuf,
        identity: Identity,
        options: RocksOptions,
        _lock: File,
    }

    /// The result of [`Survivor::inspect`]: the state from which a recovery would start.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct SurvivorReport {
        pub cluster: Uuid,
        pub node_id: u64,
        pub generation: u64,
        pub applied: u64,
        /// The last index that would be recovered, and its term.
        pub log_last: u64,
        pub log_last_term: u64,
        /// The node ids of the other members, whose data is abandoned.
        pub abandoned: Vec<u64>,
    }

    impl Survivor {
        pub fn open(path: &Path, options: &RocksOptions) -> Result<Self, StorageError> {
            let refuse =
                |detail: &str| StorageError::Directory { path: path.to_owned(), detail: detail.into() };
            if !path.join("identity").exists() {
                return Err(refuse("there is no identity: this is no node's data"));
            }
            let lock = path.join("lock");
            let lock = OpenOptions::new()
                .create(true)
                .truncate(false)
                .write(true)
                .open(&lock)
                .map_err(files::io_error(&lock))?;
            if !lock_now(&lock) {
                return Err(refuse("it is in use: stop the node first"));
            }
            let identity = Identity::open(Box::new(FileIdentityMedium::new(path.join("identity"))?))?;
            Ok(Self { path: path.to_owned(), identity, options: options.clone(), _lock: lock })
        }

        pub fn record(&self) -> &IdentityRecord {
            self.identity.record()
        }

        fn live(&self) -> PathBuf {
            self.path.join(&self.record().live_directory)
        }

        /// Reports the state from which a recovery would start, without changing anything.
        pub fn inspect(&self) -> Result<SurvivorReport, StorageError> {
            let record = self.record();
            let engine: Arc<dyn Engine> = Arc::new(RocksEngine::open_read_only(self.live(), &self.options)?);
            let log = LogStore::open(engine.clone())?;
            let (state, last) = (self.state(engine.clone())?, log.last_index());
            let members = view::members(&*engine)?;
            Ok(SurvivorReport {
                cluster: record.cluster,
                node_id: record.node_id,
                generation: record.later.generation,
                applied: state.position().index,
                log_last: last,
                log_last_term: log.term(last)?.unwrap_or_default(),
                abandoned: members
                    .current
                    .iter()
                    .map(|m| m.node_id)
                    .filter(|id| *id != record.node_id)
                    .collect(),
            })
        }

        fn state(&self, engine: Arc<dyn Engine>) -> Result<StateStore, StorageError> {
            let genesis = Genesis { chain: self.record().genesis_chain(), conf_state: bytes::Bytes::new() };
            StateStore::open(engine, genesis)
        }

        /// Turns this node into a single-node cluster. It works on a copy of the database and commits with
        /// one write of `identity`; nothing changes before that. The old database remains in
        /// `before-recovery-<index>` until an operator removes it.
        pub fn recover(
            &mut self,
            cluster: Uuid,
            incarnation: Uuid,
            peer_address: Option<String>,
        ) -> Result<Recovered, StorageError> {
            let generation =
                super::recovered_generation(self.record().later.generation, self.record().node_id);
            self.recover_as((cluster, generation), incarnation, peer_address)
        }

        /// Like [`Self::recover`], with a generation that the caller has made sure is unused.
        pub fn recover_as(
            &mut self,
            (cluster, generation): (Uuid, u64),
            incarnation: Uuid,
            peer_address: Option<String>,
        ) -> Result<Recovered, StorageError> {
            let old = self.record().clone();
            let live = RocksEngine::open(self.live(), &self.options)?;
            self.check_log_complete(&live, &old)?;
            let name = format!("db-recovered-{generation}");
            let into = self.path.join(&name);
            // Remove the leftovers of an interrupted attempt.
            files::remove_directory(&into)?;
            files::remove_directory(&self.path.join(format!("{name}.tmp")))?;
            live.checkpoint(&into)?;
            drop(live);
            let engine = RocksEngine::open(&into, &self.options)?;
            let slot: Arc<dyn Engine> = Arc::new(engine.clone());
            let log = LogStore::open(slot.clone())?;
            log.verify()?;
            let mut state = self.state(slot)?;
            apply_rest(&log, &mut state)?;
            let known = view::members(&engine)?.get(old.node_id).map(|m| m.peer_address.clone());
            let listed =
                old.members.iter().find(|m| m.node_id == old.node_id).map(|m| m.peer_address.clone());
            let address = peer_address.or(known).or(listed).unwrap_or_default();
            let own = PlannedMember { node_id: old.node_id, peer_address: address, incarnation };
            let plan = RecoverPlan { cluster, generation, members: vec![own], node_id: old.node_id };
            // The term is stored in both the database and `identity`, and the larger wins.
            let term = log.hard_state()?.term.max(old.term);
            let mut recovered = convert(&engine, &plan, &IdentityRecord { term, ..old.clone() })?;
            engine.flush()?;
            drop((log, state, engine));
            recovered.identity.live_directory.clone_from(&name);
            let new = recovered.identity.clone();
            self.identity.update(|r| *r = IdentityRecord { sequence: r.sequence, ..new })?;
            recovered.identity = self.identity.record().clone();
            let backup_dir = self.path.join(format!("before-recovery-{}", recovered.index));
            let old_dir = self.path.join(&old.live_directory);
            fs::rename(&old_dir, &backup_dir).map_err(files::io_error(&old_dir))?;
            files::sync_directory(&self.path)?;
            Ok(recovered)
        }

        /// Checks that the log reaches the last synced entry. A survivor that has lost its log's tail must
        /// not be recovered.
        fn check_log_complete(&self, live: &RocksEngine, old: &IdentityRecord) -> Result<(), StorageError> {
            let found = log::load(live)?;
            let last_term = LogStore::open(Arc::new(live.clone()))?.term(found.last)?.unwrap_or_default();
            if (last_term, found.last) < (old.synced_term, old.synced_index) {
                return Err(StorageError::LogLost {
                    found_term: last_term,
                    found_index: found.last,
                    expected_term: old.synced_term,
                    expected_index: old.synced_index,
                });
            }
            Ok(())
        }
    }

    #[expect(unsafe_code, reason = "flock has no safe form here")]
    fn lock_now(file: &File) -> bool {
        // SAFETY: flock takes a descriptor, which `file` keeps open, and touches no memory.
        unsafe { libc::flock(file.as_raw_fd(), libc::LOCK_EX | libc::LOCK_NB) == 0 }
    }
}
