//! The replicated member table and the changes that can be made to it.
//!
//! A membership change is a raft configuration entry whose context is a framed [`MemberChange`]. When apply
//! reaches it, [`crate::state::StateStore::set_configuration`] writes the table and raft's configuration
//! state in one batch. The table is included in the digest. Until the first change it has no row and is
//! derived from the founding commit.
//!
//! Invariants of [`Members`]: `current` and `removed` are sorted by node id and disjoint, and a removed id
//! stays removed forever.

use crate::{
    codec::{self, corrupt, kind},
    commit::MemberRecord,
    error::StorageError,
    level,
};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use uuid::Uuid;

/// The newest format version of changes and of the table. It is used only for address changes, which version
/// 1 cannot hold, from level [`MOVES`](crate::level::MOVES) on.
const VERSION: u16 = 2;
/// The maximum number of members, including learners. Raft's traffic grows with each, and the table is a
/// single row.
pub const MEMBERS_MAX: usize = 31;
/// The maximum length of a peer address in bytes, enough for a 253-byte host name, a colon and a port.
pub const PEER_ADDRESS_BYTES_MAX: usize = 260;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemberRole {
    Voter,
    /// A member that receives the log but does not vote. It is promoted when it has caught up.
    Learner,
}

/// A current member of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberEntry {
    pub node_id: u64,
    pub peer_address: String,
    /// The id of the member's data directory. A founder's comes from the founding commit. A later member has
    /// one only if it was known when the member was added; otherwise each node pins it at the first
    /// handshake.
    pub incarnation: Option<Uuid>,
    pub role: MemberRole,
    /// The log index of the entry that added the member, or 0 for a founder.
    pub added_index: u64,
}

/// A single membership change, carried as the context of a raft configuration entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberChange {
    AddLearner {
        node_id: u64,
        peer_address: String,
        incarnation: Option<Uuid>,
    },
    Promote {
        node_id: u64,
    },
    Remove {
        node_id: u64,
    },
    /// Changes the addresses of several members atomically, so that one may take over another's.
    Move {
        addresses: BTreeMap<u64, String>,
        /// The term of the leader that proposed the change, or 0 before it is proposed.
        term: u64,
    },
}

/// A log position as (term, index). A later entry compares greater.
pub type LogPosition = (u64, u64);

/// The reason why a membership change is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum MemberRefusal {
    #[error("node ids begin at 1")]
    IdZero,
    #[error("node id {0} was a member before: an id dies with its data, take a new one")]
    IdUsed(u64),
    #[error("node {0} is a member already")]
    Already(u64),
    #[error("node {0} is not a member")]
    Unknown(u64),
    #[error("node {0} is a voter already")]
    Voter(u64),
    #[error("node {0} is the last voter")]
    LastVoter(u64),
    #[error("the address is another member's, node {0}")]
    AddressTaken(u64),
    #[error("the address is empty or longer than {PEER_ADDRESS_BYTES_MAX} bytes")]
    Address,
    #[error("there are {MEMBERS_MAX} members, as many as can be")]
    Full,
}

/// The replicated table of current and removed members.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Members {
    pub current: Vec<MemberEntry>,
    /// The ids of former members, which can never be reused.
    pub removed: Vec<u64>,
    /// The log index of the last change, or 0 if there has been none since founding.
    pub changed_index: u64,
    /// The position of the last address change, or (0, 0) if there has been none.
    pub moved_at: LogPosition,
}

impl MemberChange {
    /// Returns the node that is added, promoted or removed, or `None` for an address change.
    pub fn node_id(&self) -> Option<u64> {
        match self {
            Self::AddLearner { node_id, .. } | Self::Promote { node_id } | Self::Remove { node_id } => {
                Some(*node_id)
            }
            Self::Move { .. } => None,
        }
    }

    /// Returns the feature level that this change requires.
    pub fn level(&self) -> u32 {
        if self.node_id().is_some() { level::BASE } else { level::MOVES }
    }

    /// Encodes the change as the context of a configuration entry. Propose it only from [`Self::level`] on.
    pub fn encode(&self) -> Result<Bytes, StorageError> {
        let v1 = match self {
            Self::Move { addresses, term } => {
                let v2 = MoveV2(addresses.iter().map(|(id, at)| (*id, &**at)).collect(), *term);
                return codec::frame_own(kind::MEMBER_CHANGE, 2, &v2).map(Bytes::from);
            }
            Self::AddLearner { node_id, peer_address, incarnation } => {
                ChangeV1::AddLearner(*node_id, peer_address, incarnation.map(Uuid::into_bytes))
            }
            Self::Promote { node_id } => ChangeV1::Promote(*node_id),
            Self::Remove { node_id } => ChangeV1::Remove(*node_id),
        };
        codec::frame_own(kind::MEMBER_CHANGE, 1, &v1).map(Bytes::from)
    }

    pub fn decode(context: &[u8]) -> Result<Self, StorageError> {
        const WHAT: &str = "member change";
        let (version, payload) = codec::unframe_own(WHAT, context, kind::MEMBER_CHANGE, VERSION)?;
        if version > 1 {
            let MoveV2(addresses, term) = codec::decode(WHAT, payload)?;
            let addresses = addresses.into_iter().map(|(id, at)| (id, at.to_owned())).collect();
            return Ok(Self::Move { addresses, term });
        }
        Ok(match codec::decode(WHAT, payload)? {
            ChangeV1::AddLearner(node_id, address, incarnation) => Self::AddLearner {
                node_id,
                peer_address: address.to_owned(),
                incarnation: incarnation.map(Uuid::from_bytes),
            },
            ChangeV1::Promote(node_id) => Self::Promote { node_id },
            ChangeV1::Remove(node_id) => Self::Remove { node_id },
        })
    }
}

impl Members {
    /// Builds the table from the founding commit's members, all of whom are voters.
    pub fn founded(members: &[MemberRecord]) -> Self {
        let mut current: Vec<MemberEntry> = members
            .iter()
            .map(|m| MemberEntry {
                node_id: m.node_id,
                peer_address: m.peer_address.clone(),
                incarnation: Some(m.incarnation),
                role: MemberRole::Voter,
                added_index: 0,
            })
            .collect();
        current.sort_by_key(|m| m.node_id);
        Self { current, ..Self::default() }
    }

    pub fn get(&self, node_id: u64) -> Option<&MemberEntry> {
        self.current.binary_search_by_key(&node_id, |m| m.node_id).ok().map(|at| &self.current[at])
    }

    pub fn is_removed(&self, node_id: u64) -> bool {
        self.removed.binary_search(&node_id).is_ok()
    }

    pub fn voters(&self) -> impl Iterator<Item = u64> + '_ {
        self.current.iter().filter(|m| m.role == MemberRole::Voter).map(|m| m.node_id)
    }

    pub fn learners(&self) -> impl Iterator<Item = u64> + '_ {
        self.current.iter().filter(|m| m.role == MemberRole::Learner).map(|m| m.node_id)
    }

    /// Validates a change. It depends only on the table, so the result is the same at proposal and at apply.
    /// The leader separately checks that a live quorum remains.
    pub fn check(&self, change: &MemberChange) -> Result<(), MemberRefusal> {
        let node_id = match (change, change.node_id()) {
            (MemberChange::Move { addresses, .. }, _) => return self.check_move(addresses),
            (_, node_id) => node_id.unwrap_or_default(),
        };
        if self.is_removed(node_id) {
            return Err(MemberRefusal::IdUsed(node_id));
        }
        let member = self.get(node_id);
        match (change, member) {
            (MemberChange::AddLearner { .. }, _) if node_id == 0 => Err(MemberRefusal::IdZero),
            (MemberChange::AddLearner { .. }, Some(_)) => Err(MemberRefusal::Already(node_id)),
            (MemberChange::AddLearner { peer_address, .. }, None) => {
                if peer_address.is_empty() || peer_address.len() > PEER_ADDRESS_BYTES_MAX {
                    return Err(MemberRefusal::Address);
                }
                if let Some(other) = self.current.iter().find(|m| m.peer_address == *peer_address) {
                    return Err(MemberRefusal::AddressTaken(other.node_id));
                }
                if self.current.len() >= MEMBERS_MAX {
                    return Err(MemberRefusal::Full);
                }
                Ok(())
            }
            (_, None) => Err(MemberRefusal::Unknown(node_id)),
            (MemberChange::Promote { .. }, Some(m)) if m.role == MemberRole::Voter => {
                Err(MemberRefusal::Voter(node_id))
            }
            (MemberChange::Remove { .. }, Some(m))
                if m.role == MemberRole::Voter && self.voters().count() == 1 =>
            {
                Err(MemberRefusal::LastVoter(node_id))
            }
            (_, Some(_)) => Ok(()),
        }
    }

    fn check_move(&self, addresses: &BTreeMap<u64, String>) -> Result<(), MemberRefusal> {
        let mut taken = BTreeMap::new();
        for (node_id, address) in addresses {
            if self.is_removed(*node_id) {
                return Err(MemberRefusal::IdUsed(*node_id));
            }
            if self.get(*node_id).is_none() {
                return Err(MemberRefusal::Unknown(*node_id));
            }
            if address.is_empty() || address.len() > PEER_ADDRESS_BYTES_MAX {
                return Err(MemberRefusal::Address);
            }
        }
        for member in &self.current {
            let address = addresses.get(&member.node_id).unwrap_or(&member.peer_address);
            if let Some(other) = taken.insert(address, member.node_id) {
                return Err(MemberRefusal::AddressTaken(other));
            }
        }
        Ok(())
    }

    /// Returns the table that results from the change at log index `index`.
    pub fn with(&self, change: &MemberChange, index: u64) -> Result<Self, MemberRefusal> {
        self.check(change)?;
        let mut next = Self { changed_index: index, ..self.clone() };
        match change {
            MemberChange::AddLearner { node_id, peer_address, incarnation } => {
                next.current.push(MemberEntry {
                    node_id: *node_id,
                    peer_address: peer_address.clone(),
                    incarnation: *incarnation,
                    role: MemberRole::Learner,
                    added_index: index,
                })
            }
            MemberChange::Promote { node_id } => {
                for member in next.current.iter_mut().filter(|m| m.node_id == *node_id) {
                    member.role = MemberRole::Voter;
                }
            }
            MemberChange::Remove { node_id } => {
                next.current.retain(|m| m.node_id != *node_id);
                next.removed.push(*node_id);
            }
            MemberChange::Move { addresses, term } => {
                for member in &mut next.current {
                    if let Some(address) = addresses.get(&member.node_id) {
                        member.peer_address.clone_from(address);
                    }
                }
                next.moved_at = (*term, index);
            }
        }
        next.current.sort_by_key(|m| m.node_id);
        next.removed.sort_unstable();
        Ok(next)
    }

    pub(crate) fn encode(&self) -> Result<Vec<u8>, StorageError> {
        let current = self
            .current
            .iter()
            .map(|m| MemberV1 {
                node_id: m.node_id,
                peer_address: &m.peer_address,
                incarnation: m.incarnation.map(Uuid::into_bytes),
                learner: m.role == MemberRole::Learner,
                added_index: m.added_index,
            })
            .collect();
        let v1 = MembersV1 { current, removed: self.removed.clone(), changed_index: self.changed_index };
        if self.moved_at == LogPosition::default() {
            return codec::frame_own(kind::MEMBERS, 1, &v1);
        }
        codec::frame_own(kind::MEMBERS, 2, &MembersV2 { v1, moved_at: self.moved_at })
    }

    pub(crate) fn decode(row: &[u8]) -> Result<Self, StorageError> {
        const WHAT: &str = "members";
        let (version, payload) = codec::unframe_own(WHAT, row, kind::MEMBERS, VERSION)?;
        let MembersV2 { v1, moved_at } = match version {
            1 => MembersV2 { v1: codec::decode(WHAT, payload)?, moved_at: LogPosition::default() },
            _ => codec::decode(WHAT, payload)?,
        };
        let ascending = v1.current.windows(2).all(|w| w[0].node_id < w[1].node_id)
            && v1.removed.windows(2).all(|w| w[0] < w[1]);
        if !ascending {
            return Err(corrupt(WHAT, "node ids do not ascend"));
        }
        let current = v1
            .current
            .iter()
            .map(|m| MemberEntry {
                node_id: m.node_id,
                peer_address: m.peer_address.to_owned(),
                incarnation: m.incarnation.map(Uuid::from_bytes),
                role: if m.learner { MemberRole::Learner } else { MemberRole::Voter },
                added_index: m.added_index,
            })
            .collect();
        Ok(Self { current, removed: v1.removed, changed_index: v1.changed_index, moved_at })
    }
}

/// The frozen version 1 format of [`MemberChange`].
#[derive(Serialize, Deserialize)]
enum ChangeV1<'a> {
    AddLearner(u64, &'a str, Option<[u8; 16]>),
    Promote(u64),
    Remove(u64),
}

/// The frozen version 2 format of [`MemberChange::Move`]: (node id, address) pairs and the term.
#[derive(Serialize, Deserialize)]
struct MoveV2<'a>(#[serde(borrow)] Vec<(u64, &'a str)>, u64);

/// The frozen version 1 format of [`MemberEntry`].
#[derive(Serialize, Deserialize)]
struct MemberV1<'a> {
    node_id: u64,
    peer_address: &'a str,
    incarnation: Option<[u8; 16]>,
    learner: bool,
    added_index: u64,
}

/// The frozen version 1 format of [`Members`].
#[derive(Serialize, Deserialize)]
struct MembersV1<'a> {
    #[serde(borrow)]
    current: Vec<MemberV1<'a>>,
    removed: Vec<u64>,
    changed_index: u64,
}

/// The frozen version 2 format of [`Members`]: version 1 plus the position of the last address change.
#[derive(Serialize, Deserialize)]
struct MembersV2<'a> {
    #[serde(borrow)]
    v1: MembersV1<'a>,
    moved_at: LogPosition,
}
