//! Prepares a node to run: opens the log and the state, reconciles the identity file with the database, and
//! checks that they belong together. Both production and the simulator start through it.

use super::{
    driver::{Driver, RecoverError, Start, Timing, recover},
    log_view::LogReadError,
    pins, steps,
};
use crate::{
    api::NodeId,
    status::{REASON_REMOVED, REMEDY_NEW_ID, REMEDY_NEWER_PROGRAM, REMEDY_REBUILD},
};
use okno_storage::{
    engine::Engine,
    error::StorageError,
    identity::IdentityRecord,
    log::LogStore,
    members::Members as MemberTable,
    state::{Genesis, StateStore},
};
use prost_raft::Message as _;
use raft::eraftpb::ConfState;
use std::sync::Arc;

/// An error that prevented the stores from being opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("identity: {0}")]
    Identity(String),
    #[error("raft: {0}")]
    Raft(String),
}

/// The reason why the node must not run: its stores do not belong together, or this release cannot read them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InvalidStores {
    pub reason: String,
    pub remedy: &'static str,
}

/// The opened and checked stores, before any thread has started.
pub struct Opened {
    pub log: LogStore,
    pub state: StateStore,
    pub founded: bool,
    /// The applied member table or, before the founding commit, the list given to `okno init`.
    pub table: Arc<MemberTable>,
    /// Set when raft panics because it could not read the log.
    pub unreadable: LogReadError,
    pub driver: Result<Driver, InvalidStores>,
}

/// Opens and checks the stores, and builds the raft driver. `boot` must be unique for each start of the node.
pub fn open(
    engine: &Arc<dyn Engine>,
    record: &IdentityRecord,
    timing: Timing,
    boot: u64,
    logger: &slog::Logger,
) -> Result<Opened, OpenError> {
    let voters: Vec<NodeId> = record.members.iter().map(|m| m.node_id).collect();
    let ascending = voters.windows(2).all(|w| w[0] < w[1]);
    let joined = record.later.joined;
    if !ascending || voters.contains(&record.node_id) == joined || voters.contains(&0) {
        return Err(OpenError::Identity(format!(
            "node {} must {}stand in its member list {voters:?}, ascending and without 0",
            record.node_id,
            if joined { "not " } else { "" }
        )));
    }
    let log = LogStore::open(engine.clone())?;
    let conf_state = ConfState { voters: voters.clone(), ..ConfState::default() };
    let genesis = Genesis { chain: record.genesis_chain(), conf_state: conf_state.encode_to_vec().into() };
    let state = StateStore::open(engine.clone(), genesis)?;
    let founding = state.reader().view().founding()?;
    let founded = founding.is_some();
    let synced = (record.synced_term, record.synced_index);
    let recovered =
        recover((record.term, record.vote), log.hard_state()?, state.position().commit, &log, synced);
    let mut invalid = None;
    // A restored or recovered cluster continues with another cluster's data, including its founding commit.
    if let Some((cluster, members)) = founding.filter(|_| record.later.genesis.is_none()) {
        let recorded = members.iter().map(|m| (m.node_id, m.incarnation));
        let pinned = !(joined && record.pins.is_empty());
        if cluster != record.cluster || pinned && !recorded.eq(record.pins.iter().copied()) {
            invalid = Some(
                "the data's first commit names another cluster or other members than `identity`".to_owned(),
            );
        }
    }
    let table = match state.members()? {
        none if none.current.is_empty() => pins::initial(record),
        table => table,
    };
    if table.is_removed(record.node_id) {
        return Ok(Opened::removed(log, state, founded));
    }
    let above = steps::level_above(&state.reader());
    let mut newer = above.is_some();
    if newer {
        invalid = above;
    }
    let hard_state = match recovered {
        Ok(hard_state) => Some(hard_state),
        Err(RecoverError::Storage(error @ (StorageError::Io { .. } | StorageError::Engine(_)))) => {
            return Err(error.into());
        }
        Err(error) => {
            newer |= matches!(error, RecoverError::Storage(StorageError::Newer { .. }));
            invalid.get_or_insert(error.to_string());
            None
        }
    };
    let unreadable = LogReadError::default();
    let driver = match (hard_state, invalid) {
        (Some(hard_state), None) => {
            let conf_state = ConfState::decode(&state.position().conf_state[..])
                .map_err(|e| OpenError::Raft(format!("configuration state: {e}")))?;
            let start = Start {
                id: record.node_id,
                table: table.clone(),
                log: log.clone(),
                hard_state,
                conf_state,
                applied: state.position().index,
                founded,
                pinned: !record.pins.is_empty() || joined,
                synced,
                boot,
                unreadable: unreadable.clone(),
            };
            Ok(Driver::new(start, timing, logger).map_err(|e| OpenError::Raft(e.to_string()))?)
        }
        (_, invalid) => Err(InvalidStores {
            reason: invalid.unwrap_or_else(|| "the stores do not belong together".to_owned()),
            remedy: if newer { REMEDY_NEWER_PROGRAM } else { REMEDY_REBUILD },
        }),
    };
    Ok(Opened { log, state, founded, table: Arc::new(table), unreadable, driver })
}

impl Opened {
    /// Builds the result for a node that has applied its own removal.
    fn removed(log: LogStore, state: StateStore, founded: bool) -> Self {
        let invalid = InvalidStores { reason: REASON_REMOVED.into(), remedy: REMEDY_NEW_ID };
        let (table, unreadable) = (Arc::default(), LogReadError::default());
        Self { log, state, founded, table, unreadable, driver: Err(invalid) }
    }
}
