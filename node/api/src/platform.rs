//! The platform on which handlers run: a node of the cluster, or an office server that works offline (ADR 0021). It provides the
//! feature level, read barriers, the time and command execution on both.

use crate::{failure::Failure, node_backend::Member, offline::handle::OfficeHandle};
use okno_cluster::{
    Limits, REMEDY_REBUILD,
    api::{Proposer, ReadError, Role},
};
use okno_domain::refusal::{LINE_NEEDED, refuse};
use okno_runtime::call::{Call, CallResult};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

#[derive(Clone)]
pub enum Platform {
    Node(Member),
    Office(Arc<OfficeHandle>),
}

impl Platform {
    pub const fn office(&self) -> Option<&Arc<OfficeHandle>> {
        match self {
            Self::Node(_) => None,
            Self::Office(office) => Some(office),
        }
    }

    /// Returns the cluster's generation, which every restore raises. An office server needs none, because it erases nothing by term.
    pub fn generation(&self) -> u64 {
        match self {
            Self::Node(member) => member.cluster.origin().0,
            Self::Office(_) => 0,
        }
    }

    /// Returns the cluster's feature level, as known locally.
    pub fn level(&self) -> u32 {
        match self {
            Self::Node(member) => member.cluster.level(),
            Self::Office(office) => office.reader().level(),
        }
    }

    pub fn limits(&self) -> Limits {
        match self {
            Self::Node(member) => member.cluster.limits(),
            Self::Office(_) => Limits::default(),
        }
    }

    pub fn applied_index(&self) -> u64 {
        match self {
            Self::Node(member) => member.cluster.applied_index(),
            Self::Office(office) => office.reader().applied().0,
        }
    }

    /// Returns the time in milliseconds since the Unix epoch. A node uses its own clock, which the cluster
    /// monitors for skew. An office server uses its estimate of the cluster's time.
    pub fn now_ms(&self) -> i64 {
        match self {
            Self::Node(_) => crate::sessions::now_ms(),
            Self::Office(office) => office.time_ms(),
        }
    }

    /// Waits until the local store contains every write acknowledged before this call. An office server
    /// returns at once, because it decides all commands itself while it is offline.
    pub async fn read_index(&self, deadline: Instant) -> Result<(), ReadError> {
        match self {
            Self::Node(member) => member.cluster.read_index(deadline).await.map(drop),
            Self::Office(_) => Ok(()),
        }
    }

    pub async fn call(&self, call: Call) -> CallResult {
        match self {
            Self::Node(member) => member.gateway.call(call).await,
            // The future is boxed, so that it does not enlarge the future of a node's calls.
            Self::Office(office) => Box::pin(office.call(call)).await,
        }
    }

    /// Returns the leader known to this node, whose id is `local`. An office server returns `None`.
    pub fn leader(&self, local: u64) -> Option<u64> {
        let Self::Node(member) = self else { return None };
        match member.cluster.role().role {
            Role::Leader { .. } => Some(local),
            Role::Follower { leader } => leader,
            Role::Candidate => None,
        }
    }

    /// Waits until this node has known no leader for longer than an ordinary election, and returns the failure that ends a stream. Such a
    /// node may be cut off, and must not go on reporting that nothing changes. An office server waits for ever.
    pub async fn leader_lost(&self) -> Failure {
        let Self::Node(member) = self else { return std::future::pending().await };
        let is_led = |role: &Role| matches!(role, Role::Leader { .. } | Role::Follower { leader: Some(_) });
        let mut roles = member.cluster.roles();
        while roles.wait_for(|now| !is_led(&now.role)).await.is_ok()
            && tokio::time::timeout(self.limits().exchange, roles.wait_for(|now| is_led(&now.role)))
                .await
                .is_ok_and(|led| led.is_ok())
        {}
        Failure::not_applied(
            "NO_LEADER",
            Duration::from_millis(200),
            "this node knows no leader: resume on another",
        )
    }

    /// Returns the current term if commands are decided here, that is, on the leader or on an offline office
    /// server.
    pub fn deciding_term(&self) -> Option<u64> {
        match self {
            Self::Node(member) => member.cluster.role().leading_term(),
            Self::Office(office) => office.is_offline().then(|| office.term()),
        }
    }

    /// Handles a corrupt store: a node quarantines itself, and an office server exits.
    pub fn quarantine(&self, reason: &str) {
        match self {
            Self::Node(member) => member.cluster.quarantine(reason, REMEDY_REBUILD),
            Self::Office(_) => crate::offline::handle::exit_on_error(reason),
        }
    }

    /// Refuses the call if this is an office server and `office` is not the office that it replicates.
    pub fn expect_replicated(&self, office: &str) -> Result<(), Failure> {
        if self.office().is_some_and(|local| local.code() != office) { Err(link_needed()) } else { Ok(()) }
    }

    /// Returns the failure for a missing item. A node returns `not_found`, the not-found refusal. An office server
    /// knows only that its replica lacks the item, so it reports that the link is needed.
    pub fn not_found(&self, not_found: Failure) -> Failure {
        if self.office().is_some() { link_needed() } else { not_found }
    }
}

pub fn link_needed() -> Failure {
    Failure::Refused(refuse(LINE_NEEDED))
}

/// Like [`link_needed`], but with a message that says what is unavailable offline.
pub fn link_needed_for(russian: &str, english: &str) -> Failure {
    Failure::refused(LINE_NEEDED.class, LINE_NEEDED.code, russian, english)
}
