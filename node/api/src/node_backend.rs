//! The backend of handlers that need the cluster. Only a node has one, so an office server cannot run such a handler.

use crate::{
    backend::{Backend, not_applied, unknown},
    call::NodeWrite,
    failure::{Failure, Result},
    features::{connectors::dispatch::Dispatcher, reports::facts::ReportFacts},
    platform::Platform,
    trail::ClusterTrail,
};
use okno_cluster::ClusterHandle;
use okno_domain::entity::Principal;
use okno_infra::{alarms::Alarms, time_guard::TimeGuard};
use okno_proto::v1;
use okno_runtime::{
    call::{SystemCall, SystemResult},
    gateway::Gateway,
};
use okno_storage::commit::SystemOp;
use sha2::{Digest, Sha256};
use std::{ops::Deref, sync::Arc, time::Instant};

/// The parts that only a member of the cluster has.
#[derive(Clone)]
pub struct Member {
    pub cluster: Arc<ClusterHandle>,
    pub gateway: Gateway,
    /// The channel messages that pass through this node.
    pub traffic: Arc<Dispatcher>,
    /// The facts from which reports are computed.
    pub reports: Arc<ReportFacts>,
    /// The audit trail of all nodes.
    pub trail: Arc<ClusterTrail>,
    pub time: Arc<TimeGuard>,
    pub alarms: Arc<Alarms>,
    pub is_rehearsal: bool,
}

/// A [`Backend`] that is known to belong to a node, with the parts of its [`Member`]. It dereferences to the `Backend`.
pub struct NodeBackend {
    shared: Arc<Backend>,
    pub cluster: Arc<ClusterHandle>,
    pub gateway: Gateway,
    pub traffic: Arc<Dispatcher>,
    pub reports: Arc<ReportFacts>,
    pub trail: Arc<ClusterTrail>,
    pub time: Arc<TimeGuard>,
    pub alarms: Arc<Alarms>,
    pub is_rehearsal: bool,
}

impl Deref for NodeBackend {
    type Target = Arc<Backend>;

    fn deref(&self) -> &Arc<Backend> {
        &self.shared
    }
}

impl NodeBackend {
    /// Creates a node's backend. `build` receives the platform that the shared part must use.
    pub fn new(member: Member, build: impl FnOnce(Platform) -> Backend) -> Arc<Self> {
        Self::join(Arc::new(build(Platform::Node(member.clone()))), member)
    }

    /// Returns the node's view of `backend`, or `None` in an office server.
    pub fn of(backend: &Arc<Backend>) -> Option<Arc<Self>> {
        match &backend.platform {
            Platform::Node(member) => Some(Self::join(backend.clone(), member.clone())),
            Platform::Office(_) => None,
        }
    }

    fn join(
        shared: Arc<Backend>,
        Member { cluster, gateway, traffic, reports, trail, time, alarms, is_rehearsal }: Member,
    ) -> Arc<Self> {
        Arc::new(Self { shared, cluster, gateway, traffic, reports, trail, time, alarms, is_rehearsal })
    }

    /// Returns the part that nodes and office servers have in common.
    pub fn shared(&self) -> Arc<Backend> {
        self.shared.clone()
    }

    /// Sends a system operation in the node's own name. Each call uses a new request id.
    pub async fn internal_system(&self, op: SystemOp, deadline: Instant) -> SystemResult {
        let request_id = self.query.request_id();
        let call = SystemCall {
            principal: Principal { kind: "node".to_owned(), id: self.node_id.to_string() },
            workstation: String::new(),
            request_id,
            attempt: 1,
            hash: Sha256::digest(request_id.as_bytes()).into(),
            op,
            deadline,
            trace: String::new(),
        };
        self.gateway.system(call).await
    }
}

impl NodeWrite {
    /// Sends an administrator's system operation, such as raising the feature level, to the leader and waits
    /// for its outcome.
    pub async fn system(&self, op: SystemOp) -> Result<Option<v1::WriteMeta>> {
        let request_id = self.request.request_id;
        self.context.audit.note_attempt();
        let call = SystemCall {
            principal: self.request.principal.clone(),
            workstation: self.request.workstation.clone(),
            request_id,
            attempt: self.request.attempt,
            hash: self.request.hash,
            op,
            deadline: self.context.deadline,
            trace: self.context.trace(),
        };
        match self.node.gateway.system(call).await {
            SystemResult::Done { index } => {
                self.context.audit.note_commit();
                Ok(self.write_meta(index))
            }
            SystemResult::Refused(refusal) => Err(Failure::Refused(refusal)),
            SystemResult::NotApplied { reason, retry_after_ms } => Err(not_applied(reason, retry_after_ms)),
            SystemResult::Unknown { reason } => Err(unknown(&self.context, request_id, reason)),
        }
    }
}
