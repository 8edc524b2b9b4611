//! The platform on which handlers run: a node of the cluster, or an office server that works offline (ADR 0021). It provides the
//! feature level, read barriers, the time and command execution on both.

use crate::node_backend::Member;
use crate::{
    failure::Failure,
    features::{connectors::dispatch::Traffic, reports::facts::Figures},
    offline::handle::Shared,
};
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

#[derive(Clone)]
pub enum Platform {
    Node(Member),
    Office(Arc<Shared>),
}

impl Platform {
    pub const fn office(&self) -> Option<&Arc<Shared>> {
        match self {
            Self::Node(_) => None,
            Self::Office(office) => Some(office),
        }
    }

    /// The feature level.
    pub fn level(&self) -> u32 {
        match self {
            Self::Node(member) => member.cluster.level(),
            Self::Office(office) => office.reader().level(),
        }
    }

    pub fn applied_index(&self) -> u64 {
        match self {
            Self::Node(member) => member.cluster.applied_index(),
            Self::Office(office) => office.reader().applied().0,
        }
    }

    /// Milliseconds since the Unix epoch: by a node's clock, which the cluster watches; in an office by what it knows of that.
    pub fn now_ms(&self) -> i64 {
        match self {
            Self::Node(_) => crate::sessions::now_ms(),
            Self::Office(office) => office.time_ms(),
        }
    }

    /// Returns when the store has everything that was acknowledged before. An office's has, as long as it decides.
    pub async fn read_index(&self, deadline: Instant) -> Result<(), ReadError> {
        match self {
            Self::Node(member) => member.cluster.read_index(deadline).await.map(drop),
            Self::Office(_) => Ok(()),
        }
    }

    pub async fn call(&self, call: Call) -> CallResult {
        match self {
            Self::Node(member) => member.gateway.call(call).await,
            // Boxed, so that a node's calls do not carry its size.
            Self::Office(office) => Box::pin(office.call(call)).await,
        }
    }

    /// The node that leads, as far as node `own` knows. An office knows of none.
    pub fn leader(&self, own: u64) -> Option<u64> {
        let Self::Node(member) = self else { return None };
        match member.cluster.role().role {
            Role::Leader { .. } => Some(own),
            Role::Follower { leader } => leader,
            Role::Candidate => None,
        }
    }

    /// The term in which commands are decided here, if they are.
    pub fn deciding_term(&self) -> Option<u64> {
        match self {
            Self::Node(member) => member.cluster.role().leading_term(),
            Self::Office(office) => office.is_alone().then(|| office.term()),
        }
    }

    /// The store has rotted: a node closes itself, an office's program ends.
    pub fn quarantine(&self, reason: &str) {
        match self {
            Self::Node(member) => member.cluster.quarantine(reason, REMEDY_REBUILD),
            Self::Office(_) => crate::offline::handle::end(reason),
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
