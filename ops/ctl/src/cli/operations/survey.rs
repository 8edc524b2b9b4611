//! Finds the real members of the cluster and asks each about its state, for `health` and `doctor`.
//!
//! The endpoints are only a starting point. They may lack a new member, and may name a removed one or the standby site.
//! All nodes are asked at once and without retries, so nodes that are down cost one time limit together.

use super::alarms;
use crate::cli::Session;
use futures::future::join_all;
use okno_client::{CallError, CallOptions, Client, Settings, reason, v1};
use std::time::Duration;

/// The time that a node has to answer, unless `--deadline` is given.
const ANSWER_WITHIN: Duration = Duration::from_secs(4);

/// What a node says about itself.
#[derive(Debug, Clone, Default)]
pub struct Node {
    pub status: v1::GetStatusResponse,
    pub health: v1::GetHealthResponse,
    pub alarms: v1::ListAlarmsResponse,
    /// The text of its metrics; empty unless they were asked for.
    pub metrics: String,
}

impl Node {
    pub fn is_ready(&self) -> bool {
        self.health.live && self.health.ready
    }

    /// Returns true if the node may be too slow to take part in an election.
    pub fn is_slow(&self) -> bool {
        self.has_alarm(reason::MEMBER_SLOW) || self.has_alarm(reason::DISK_SLOW)
    }

    /// Returns true if the node counts towards the quorum of disks that an upload needs.
    pub fn stores_files(&self) -> bool {
        !self.has_alarm(reason::FILES_CLOSED)
    }

    fn has_alarm(&self, kind: &str) -> bool {
        self.alarms.alarms.iter().any(|alarm| alarm.node_id == self.status.node_id && alarm.kind == kind)
    }

    /// Describes the health checks that fail.
    pub fn failing(&self) -> String {
        let checks = self.health.live_checks.iter().chain(&self.health.ready_checks);
        let failed =
            checks.filter(|check| !check.ok).map(|check| format!("{}: {}", check.name, check.reason));
        failed.collect::<Vec<_>>().join("; ")
    }
}

pub struct Probe {
    pub endpoint: String,
    /// False if the address is not among the endpoints and was learnt from the cluster.
    pub listed: bool,
    pub answer: Result<Node, CallError>,
}

/// The answers of all nodes that were asked.
pub struct Survey {
    pub probes: Vec<Probe>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Metrics {
    With,
    Without,
}

impl Survey {
    /// Asks every endpoint, or only that of `--node`.
    pub async fn of_endpoints(session: &Session, metrics: Metrics) -> Self {
        let wanted = (0..session.client.endpoints().len())
            .filter(|index| session.endpoint().is_none_or(|one| one == *index));
        Self { probes: join_all(wanted.map(|index| probe(session, &session.client, index, metrics))).await }
    }

    /// Asks every endpoint, and then the running members that were not among them.
    pub async fn of_members(session: &Session, metrics: Metrics) -> Self {
        let mut survey = Self::of_endpoints(session, metrics).await;
        let missing =
            survey.members().iter().filter(|member| member.connected && survey.of(member.node_id).is_none());
        let mut endpoints: Vec<String> = missing.filter_map(|member| survey.address_of(member)).collect();
        endpoints.retain(|address| survey.probes.iter().all(|probe| probe.endpoint != *address));
        // There is no client without endpoints, or for a malformed address. Such members stay unasked.
        if let Ok(client) = Client::new(Settings { endpoints, ..session.client.settings().clone() }) {
            let found =
                join_all((0..client.endpoints().len()).map(|index| probe(session, &client, index, metrics)));
            let found = found.await.into_iter().filter(|probe| probe.answer.is_ok());
            survey.probes.extend(found.map(|probe| Probe { listed: false, ..probe }));
        }
        survey
    }

    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        self.probes.iter().filter_map(|probe| probe.answer.as_ref().ok())
    }

    /// Returns the node whose view of the cluster is the most trustworthy.
    pub fn authority(&self) -> Option<&Node> {
        self.nodes().max_by_key(|node| {
            let status = &node.status;
            let serves = status.phase() == v1::NodePhase::Serving;
            (node.is_ready(), serves, status.term, status.leader == status.node_id, status.applied_index)
        })
    }

    pub fn members(&self) -> &[v1::Member] {
        self.authority().map_or(&[], |node| &node.status.members)
    }

    /// Returns true if the node belongs to the authority's cluster. The authority itself always does.
    pub fn is_member(&self, node: &Node) -> bool {
        let (id, cluster) = (node.status.node_id, &node.status.cluster);
        self.authority().map(|known| &known.status).is_some_and(|known| {
            known.cluster == *cluster
                && (known.node_id == id || known.members.iter().any(|one| one.node_id == id))
        })
    }

    /// Returns the members that answered, each once.
    pub fn member_nodes(&self) -> Vec<&Node> {
        let mut nodes: Vec<&Node> = self.nodes().filter(|node| self.is_member(node)).collect();
        nodes.sort_by_key(|node| node.status.node_id);
        nodes.dedup_by_key(|node| node.status.node_id);
        nodes
    }

    /// Returns the probe that this member answered.
    pub fn of(&self, member: u64) -> Option<&Probe> {
        let is_it = |node: &Node| node.status.node_id == member && self.is_member(node);
        self.probes.iter().find(|probe| probe.answer.as_ref().is_ok_and(is_it))
    }

    pub fn unanswered(&self) -> impl Iterator<Item = &v1::Member> {
        self.members().iter().filter(|member| self.of(member.node_id).is_none())
    }

    /// Returns a member's address for clients: the one in a node's settings, or else the member's host with the port at
    /// which the authority answered.
    pub fn address_of(&self, member: &v1::Member) -> Option<String> {
        let nodes = self.member_nodes();
        if let Some(address) = nodes.iter().find_map(|node| node.health.client_addresses.get(&member.node_id))
        {
            return Some(address.clone());
        }
        let (_, port) = self.of(self.authority()?.status.node_id)?.endpoint.rsplit_once(':')?;
        Some(format!("{}:{port}", member.address.rsplit_once(':')?.0))
    }

    /// Returns true if the endpoint is known to be no member's: it answers as another node, or every member answered
    /// elsewhere.
    pub fn is_outsider(&self, probe: &Probe) -> bool {
        match &probe.answer {
            Ok(node) => !self.is_member(node),
            Err(_) => !self.members().is_empty() && self.unanswered().next().is_none(),
        }
    }

    pub fn voters(&self) -> impl Iterator<Item = u64> {
        self.members().iter().filter(|member| !member.learner).map(|member| member.node_id)
    }

    /// Returns how many voters may fail besides `stopped`, or `None` if the others are no quorum to rely on.
    pub fn failures_tolerated(&self, stopped: Option<u64>) -> Option<usize> {
        let able = self.voters().filter(|id| Some(*id) != stopped).filter_map(|id| {
            let node = self.of(id)?.answer.as_ref().ok()?;
            let reached = node.status.members.iter().filter(|member| member.connected);
            (node.is_ready() && !node.is_slow() && node.stores_files())
                .then(|| (id, reached.map(|member| member.node_id).collect()))
        });
        okno_cluster::core::health::failures_tolerated(self.voters().count(), able.collect())
    }

    /// Returns the alarms of all members.
    pub fn alarms(&self) -> v1::ListAlarmsResponse {
        alarms::merge(&self.member_nodes().iter().map(|node| node.alarms.clone()).collect::<Vec<_>>())
    }
}

async fn probe(session: &Session, client: &Client, index: usize, metrics: Metrics) -> Probe {
    let deadline = session.connection.deadline.or(Some(ANSWER_WITHIN));
    let options = CallOptions { endpoint: Some(index), once: true, deadline };
    let figures = async {
        match metrics {
            Metrics::With => client.call_with(v1::GetMetricsRequest {}, options).await.ok(),
            Metrics::Without => None,
        }
    };
    let (status, health, alarms, figures) = tokio::join!(
        client.call_with(v1::GetStatusRequest {}, options),
        client.call_with(v1::GetHealthRequest {}, options),
        client.call_with(v1::ListAlarmsRequest {}, options),
        figures,
    );
    let metrics = figures.map(|answer| answer.response.text).unwrap_or_default();
    let answer = health.and_then(|health| {
        Ok(Node { health: health.response, status: status?.response, alarms: alarms?.response, metrics })
    });
    Probe { endpoint: client.endpoints().nth(index).unwrap_or_default().to_owned(), listed: true, answer }
}

/// Builders of surveys for the tests of `health` and `doctor`.
#[cfg(test)]
pub mod samples {
    use super::*;
    use okno_client::Problem;

    /// A ready node of a cluster that has these members, with node 1 as its leader. All are connected except `down`.
    pub fn node(id: u64, members: &[u64], down: &[u64]) -> Probe {
        let member = |id: &u64| v1::Member {
            node_id: *id,
            address: format!("node{id}.example:7401"),
            connected: !down.contains(id),
            ..v1::Member::default()
        };
        let status = v1::GetStatusResponse {
            node_id: id,
            cluster: "a".into(),
            leader: 1,
            members: members.iter().map(member).collect(),
            ..Default::default()
        };
        let health = v1::GetHealthResponse { served_by: id, live: true, ready: true, ..Default::default() };
        let alarms = v1::ListAlarmsResponse { served_by: id, unheard: down.to_vec(), ..Default::default() };
        let answer = Ok(Node { status, health, alarms, metrics: String::new() });
        Probe { endpoint: format!("node{id}.example:7400"), listed: true, answer }
    }

    pub fn silent(id: u64) -> Probe {
        let problem = Problem::local(tonic::Code::Unavailable, "UNREACHABLE", "connection refused");
        Probe { answer: Err(CallError::NotApplied(Box::new(problem))), ..node(id, &[], &[]) }
    }

    pub fn changed(mut probe: Probe, change: impl FnOnce(&mut Node)) -> Probe {
        change(probe.answer.as_mut().expect("a node that answers"));
        probe
    }
}
