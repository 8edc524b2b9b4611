//! What the services stand on: a member of the cluster, or an office's own machine that works alone (ADR 0021). They ask it
//! for the level, a point to read from, the time, who leads and the outcome of a command, and know nothing else of the difference.

use super::hand_out::Traffic;
use crate::{failure::Failure, keepers::reports::Figures, office::Shared};
use okno_cluster::{
    ClusterHandle, REMEDY_REBUILD,
    api::{Proposer, ReadError, Role},
};
use okno_domain::refusal::{LINE_NEEDED, refuse};
use okno_runtime::{
    call::{Call, CallResult},
    gateway::Gateway,
};
use std::{sync::Arc, time::Instant};

/// What only a member of the cluster has.
#[derive(Clone)]
pub struct Member {
    pub cluster: Arc<ClusterHandle>,
    pub gateway: Gateway,
    /// Traffic of channels' messages through this node.
    pub traffic: Arc<Traffic>,
    /// The facts that reports count.
    pub figures: Arc<Figures>,
}

#[derive(Clone)]
pub enum Ground {
    Member(Member),
    Office(Arc<Shared>),
}

impl Ground {
    /// For the keepers of a node, and for methods that no office serves (`office::methods`). Panics in an office.
    pub fn member(&self) -> &Member {
        match self {
            Self::Member(member) => member,
            Self::Office(_) => unreachable!("an office serves nothing that needs a member"),
        }
    }

    pub const fn office(&self) -> Option<&Arc<Shared>> {
        match self {
            Self::Member(_) => None,
            Self::Office(office) => Some(office),
        }
    }

    /// The feature level.
    pub fn level(&self) -> u32 {
        match self {
            Self::Member(member) => member.cluster.level(),
            Self::Office(office) => office.reader().level(),
        }
    }

    pub fn applied_index(&self) -> u64 {
        match self {
            Self::Member(member) => member.cluster.applied_index(),
            Self::Office(office) => office.reader().applied().0,
        }
    }

    /// Milliseconds since the Unix epoch: by a node's clock, which the cluster watches; in an office by what it knows of that.
    pub fn now_ms(&self) -> i64 {
        match self {
            Self::Member(_) => crate::sessions::now_ms(),
            Self::Office(office) => office.time_ms(),
        }
    }

    /// Returns when the store has everything that was acknowledged before. An office's has, as long as it decides.
    pub async fn read_index(&self, deadline: Instant) -> Result<(), ReadError> {
        match self {
            Self::Member(member) => member.cluster.read_index(deadline).await.map(drop),
            Self::Office(_) => Ok(()),
        }
    }

    pub async fn call(&self, call: Call) -> CallResult {
        match self {
            Self::Member(member) => member.gateway.call(call).await,
            // Boxed, so that a node's calls do not carry its size.
            Self::Office(office) => Box::pin(office.call(call)).await,
        }
    }

    /// The node that leads, as far as node `own` knows. An office knows of none.
    pub fn leader(&self, own: u64) -> Option<u64> {
        let Self::Member(member) = self else { return None };
        match member.cluster.role().role {
            Role::Leader { .. } => Some(own),
            Role::Follower { leader } => leader,
            Role::Candidate => None,
        }
    }

    /// The term in which commands are decided here, if they are.
    pub fn deciding_term(&self) -> Option<u64> {
        match self {
            Self::Member(member) => member.cluster.role().leading_term(),
            Self::Office(office) => office.is_alone().then(|| office.term()),
        }
    }

    /// The store has rotted: a node closes itself, an office's program ends.
    pub fn quarantine(&self, reason: &str) {
        match self {
            Self::Member(member) => member.cluster.quarantine(reason, REMEDY_REBUILD),
            Self::Office(_) => crate::office::end(reason),
        }
    }

    /// Refuses what is about another office than the one whose copy this is.
    pub fn holds(&self, office: &str) -> Result<(), Failure> {
        if self.office().is_some_and(|own| own.code() != office) { Err(line_needed()) } else { Ok(()) }
    }

    /// `none` says that there is no such thing. An office only knows that its copy has none.
    pub fn absent(&self, none: Failure) -> Failure {
        if self.office().is_some() { line_needed() } else { none }
    }
}

pub fn line_needed() -> Failure {
    Failure::Refused(refuse(LINE_NEEDED))
}

/// The same in words that say what is missing.
pub fn line_needed_for(russian: &str, english: &str) -> Failure {
    Failure::refused(LINE_NEEDED.class, LINE_NEEDED.code, russian, english)
}
