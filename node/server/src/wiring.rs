//! Small adapters that connect the cluster, the runtime, TLS and the API, so that these need not know each
//! other's implementations.

use crate::settings::Settings;
use bytes::Bytes;
use futures::future::BoxFuture;
use okno_api::features::{
    cluster::members, offices::servers::OfficeServers, workstations::attendance::Attendance,
};
use okno_cluster::{
    ClusterHandle, ClusterSettings, ConnectError, ForwardError, ForwardHandler, NodeId, PeerConnector,
    REMEDY_REBUILD, shell::fatal::EXIT_PANIC,
};
use okno_infra::{tls::PeerDialer, traces::Traces};
use okno_runtime::{
    FatalError, Forwarder, RuntimeMetrics, RuntimeSettings,
    codec::{WIRE_FORM_ATTENDANCE, WIRE_FORM_MEMBERS, WIRE_FORM_OFFICES, trace_of},
    intake::Intake,
};
use std::{sync::Arc, time::Instant};

/// Opens the cluster transport's outbound connections over mutual TLS.
pub struct Connector(pub PeerDialer);

impl PeerConnector for Connector {
    fn connect<'a>(
        &'a self,
        node: NodeId,
        address: &'a str,
    ) -> BoxFuture<'a, Result<tonic::transport::Channel, ConnectError>> {
        Box::pin(async move {
            let channel = self.0.channel(node, address).await;
            channel.map_err(|error| ConnectError::of(&error))
        })
    }

    fn connect_link<'a>(
        &'a self,
        node: NodeId,
        address: &'a str,
    ) -> BoxFuture<'a, Result<tonic::transport::Channel, ConnectError>> {
        Box::pin(async move { Self(self.0.for_links()).connect(node, address).await })
    }
}

/// Forwards the runtime's calls to the leader over the cluster's peer streams.
pub struct ClusterForwarder(pub Arc<ClusterHandle>);

impl Forwarder for ClusterForwarder {
    fn forward(
        &self,
        to: NodeId,
        payload: Bytes,
        deadline: Instant,
    ) -> BoxFuture<'static, Result<Bytes, ForwardError>> {
        let cluster = self.0.clone();
        Box::pin(async move { cluster.forward(to, payload, deadline).await })
    }
}

/// Dispatches the messages that other nodes forward to this one: workstation and office server reports,
/// membership changes, and calls. A call gets a span in its caller's trace.
pub struct ForwardDispatcher {
    pub cluster: Arc<ClusterHandle>,
    pub handler: Arc<dyn ForwardHandler>,
    pub attendance: Arc<Attendance>,
    pub offices: Arc<OfficeServers>,
    pub traces: Arc<Traces>,
}

impl ForwardHandler for ForwardDispatcher {
    fn handle(&self, from: NodeId, payload: Bytes) -> BoxFuture<'static, Bytes> {
        if let Some(report) = payload.strip_prefix(&[WIRE_FORM_ATTENDANCE]) {
            self.attendance.receive_report(from, report);
            return Box::pin(std::future::ready(Bytes::new()));
        }
        if let Some(report) = payload.strip_prefix(&[WIRE_FORM_OFFICES]) {
            self.offices.receive_report(from, report);
            return Box::pin(std::future::ready(Bytes::new()));
        }
        if payload.starts_with(&[WIRE_FORM_MEMBERS]) {
            let cluster = self.cluster.clone();
            return Box::pin(async move { members::execute_forwarded(&cluster, from, &payload[1..]).await });
        }
        let span = trace_of(&payload).and_then(|trace| self.traces.forwarded(from, trace));
        let (response, traces) = (self.handler.handle(from, payload), self.traces.clone());
        Box::pin(async move {
            let response = traces.observe("(forwarded)", span.as_ref(), response).await;
            if let Some(span) = span {
                span.done();
            }
            response
        })
    }
}

pub fn cluster_settings(settings: &Settings) -> ClusterSettings {
    // Seed from the cluster id, so that clusters on the same hosts have different election timeouts.
    let seed = settings.cluster.id.map_or(0, |id| id.as_u64_pair().1);
    ClusterSettings {
        raft: settings.raft.clone(),
        seed,
        certificate_cluster: Some(settings.cluster.name.clone()),
        is_archived: settings.backup.archive && settings.backup.has_target(),
        ..ClusterSettings::default()
    }
}

pub fn runtime_settings(
    settings: &Settings,
    cluster: &Arc<ClusterHandle>,
    intake: Arc<Intake>,
) -> RuntimeSettings {
    let closed = cluster.clone();
    let fatal = Arc::new(move |end: FatalError| match end {
        FatalError::Corruption(reason) => closed.quarantine(&reason, REMEDY_REBUILD),
        FatalError::Failed(reason) => {
            tracing::error!(reason, "the process ends");
            okno_storage::exit::at_once(EXIT_PANIC);
        }
    });
    let mut runtime = RuntimeSettings::new(settings.node.id, fatal);
    let owned = cluster.clone();
    runtime.generation = Arc::new(move || owned.origin().0);
    runtime.actors = settings.actors.clone();
    runtime.shard.intake = intake;
    runtime
}

/// Flattens the runtime's counters into metric names and values, summed over all shards.
pub fn runtime_metrics(metrics: &RuntimeMetrics) -> Vec<(&'static str, f64)> {
    let mut values = vec![
        ("calls_local_total", metrics.gateway.local as f64),
        ("calls_forwarded_total", metrics.gateway.forwarded as f64),
        ("calls_received_total", metrics.gateway.received as f64),
        ("calls_done_total", metrics.gateway.done as f64),
        ("calls_refused_total", metrics.gateway.refused as f64),
        ("calls_not_applied_total", metrics.gateway.not_applied as f64),
        ("calls_unknown_total", metrics.gateway.unknown as f64),
        ("call_retries_total", metrics.gateway.retries as f64),
        ("admission_limit", metrics.gateway.admission.limit as f64),
        ("admission_waiting", metrics.gateway.admission.waiting as f64),
        ("admission_refused_total", metrics.gateway.admission.refused as f64),
        ("background_budget", metrics.budget.rate as f64),
        ("background_reference_seconds", metrics.budget.reference.as_secs_f64()),
        ("background_wait_seconds_total", metrics.budget.waited.as_secs_f64()),
        ("background_shed_total", metrics.budget.shed as f64),
        ("courier_in_flight", metrics.courier.in_flight as f64),
        ("courier_parked", metrics.courier.parked as f64),
        ("courier_delivered_total", metrics.courier.delivered as f64),
        ("courier_failed_total", metrics.courier.failed as f64),
        ("courier_buried_total", metrics.courier.dead_lettered as f64),
        ("timers_in_flight", metrics.timers.in_flight as f64),
        ("timers_parked", metrics.timers.parked as f64),
        ("timers_fired_total", metrics.timers.fired as f64),
        ("timers_overdue_ms", metrics.timers.overdue_ms as f64),
        ("message_targets", metrics.message_depths.0 as f64),
        ("message_depth_max", f64::from(metrics.message_depths.1)),
    ];
    let sum = |of: fn(&okno_runtime::shard::ShardMetrics) -> f64| metrics.shards.iter().map(of).sum::<f64>();
    values.extend([
        ("entities_resident", sum(|shard| shard.residents as f64)),
        ("callers_waiting", sum(|shard| shard.callers as f64)),
        ("activations_total", sum(|shard| shard.activations as f64)),
        ("passivations_total", sum(|shard| shard.passivations as f64)),
        ("rebuilds_total", sum(|shard| shard.rebuilds as f64)),
        ("panics_total", sum(|shard| shard.panics as f64)),
        ("proposals_total", sum(|shard| shard.proposals as f64)),
        ("refusals_total", sum(|shard| shard.refusals as f64)),
        ("remembered_total", sum(|shard| shard.remembered as f64)),
    ]);
    values
}

pub fn door_metrics(door: &okno_api::middleware::door::Door) -> Vec<(&'static str, f64)> {
    let gate = door.metrics();
    vec![
        ("delay_seconds", door.delay().as_secs_f64()),
        ("limit", gate.limit as f64),
        ("refused_total", gate.refused as f64),
        ("waiting", gate.waiting as f64),
    ]
}
