//! The connection to a running cluster, and the checks that decide whether it can afford a fault.

use super::{LiveError, Options, Role, console::poll};
use crate::harness::members::sum_of_metric;
use crate::promises::{Limits, Promises, Subject};
use futures::future::join_all;
use okno_client::{CallOptions, Client, Context, v1 as proto};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The smallest number of voters that retains a quorum without one of them.
const VOTERS_MIN: usize = 3;
/// The number of entries that a member may lag and still count as caught up, to allow for traffic in flight.
const BEHIND_MAX: u64 = 1_000;
const ANSWER_WITHIN: Duration = Duration::from_secs(2);
/// How long a check waits for the cluster to settle, for example after the previous drill.
const SETTLES_WITHIN: Duration = Duration::from_secs(3);
/// The time allowed for all members to digest their rows. A gigabyte takes a few seconds.
const DIGESTS_WITHIN: Duration = Duration::from_secs(3_600);
/// The alarms with which the remaining nodes may not carry the service, or a node may not start again.
const BLOCKING_ALARMS: &[&str] = &[
    "ON_BATTERY",
    "BATTERY_LOW",
    "DISK_FULL",
    "DISK_STOPPED",
    "SCRUB_DAMAGE",
    "FILES_CLOSED",
    "FILES_LACKING",
    "HASH_DIFFERS",
    "HASH_TIE",
    "CLOCK_STEP",
    "SECURITY_LOG",
    "SITE_CONFLICT",
    "TLS_CLIENTS_FILES",
    "TLS_CLIENTS_CERTIFICATE",
    "TLS_CLIENTS_REVOCATION_LISTS",
    "TLS_PEERS_FILES",
    // Connections outlive an expired certificate, but a node that has lost them cannot return.
    "TLS_PEERS_CERTIFICATE",
    "TLS_PEERS_REVOCATION_LISTS",
];

pub struct LiveCluster {
    pub(super) client: Client,
    name: String,
    context: PathBuf,
}

/// The state of the cluster at one moment.
#[derive(Debug, Clone)]
pub struct ClusterState {
    pub leader: u64,
    pub term: u64,
    /// The cluster's id.
    pub(super) id: String,
    pub(super) level: u32,
    pub(super) members: Vec<proto::Member>,
    /// The endpoint index and the status of each member that answered.
    pub(super) nodes: BTreeMap<u64, (usize, proto::GetStatusResponse)>,
    /// The members that write the archive. Only [`LiveCluster::can_lose_a_node`] looks for them.
    archivers: BTreeSet<u64>,
}

/// The result of asking one node for its status.
#[derive(Debug)]
pub(super) enum Seen {
    Status(Box<proto::GetStatusResponse>),
    /// The call failed at once, as it does when nothing listens.
    Failed(String),
    /// The call got no response in time.
    Hung,
}

/// Proof that the operator typed the confirmation.
pub struct Confirmed(());

impl LiveCluster {
    /// Opens a cluster from an `oknoctl` context file, which must have an administrator's certificate.
    pub fn open(file: &Path) -> Result<Self, LiveError> {
        let mut context = Context::load(file)?;
        context.assume("admin");
        let mut settings = context.settings()?;
        if settings.cluster.is_empty() {
            return Err(LiveError::Usage(
                "the context file names no cluster, so none can be confirmed".into(),
            ));
        }
        settings.language = Some("en".into());
        let name = settings.cluster.clone();
        Ok(Self { client: Client::new(settings)?, name, context: file.to_owned() })
    }

    /// Returns the cluster's name, which the operator must type to confirm.
    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn confirm(&self, typed: &str) -> Result<Confirmed, LiveError> {
        if typed.trim() == self.name {
            Ok(Confirmed(()))
        } else {
            Err(LiveError::NotConfirmed { expected: self.name.clone() })
        }
    }

    pub(super) fn address(&self, endpoint: usize) -> &str {
        self.client.endpoints().nth(endpoint).unwrap_or_default()
    }

    /// Asks each member of `state` for its status.
    pub(super) async fn look(&self, state: &ClusterState) -> BTreeMap<u64, Seen> {
        let asked = state.nodes.values().map(|(endpoint, _)| status(&self.client, *endpoint));
        state.nodes.keys().copied().zip(join_all(asked).await).collect()
    }

    /// Returns the cluster's state, with the reasons why endpoints did not answer. An endpoint that is no member, such as
    /// one of the standby site, is ignored.
    async fn state(&self) -> Result<(ClusterState, Vec<String>), String> {
        let asked = (0..self.client.endpoints().len()).map(|endpoint| status(&self.client, endpoint));
        let (mut nodes, mut silent) = (BTreeMap::new(), Vec::new());
        for (endpoint, seen) in join_all(asked).await.into_iter().enumerate() {
            let address = self.address(endpoint);
            match seen {
                Seen::Status(status) => drop(nodes.insert(status.node_id, (endpoint, *status))),
                Seen::Failed(why) => silent.push(format!("{address} does not answer: {why}")),
                Seen::Hung => silent.push(format!("{address} does not answer within {ANSWER_WITHIN:?}")),
            }
        }
        let serving = nodes.values().map(|(_, status)| status).filter(|status| serves(status));
        let ids: BTreeSet<&String> = serving.clone().map(|status| &status.cluster).collect();
        if ids.len() > 1 {
            return Err(format!("the context's endpoints belong to several clusters: {ids:?}"));
        }
        let Some(newest) = serving.max_by_key(|status| (status.term, status.applied_index)).cloned() else {
            silent.insert(0, "no node serves and knows a leader".to_owned());
            return Err(silent.join("; "));
        };
        nodes.retain(|id, _| newest.members.iter().any(|member| member.node_id == *id));
        let proto::GetStatusResponse { leader, term, cluster: id, level, members, .. } = newest;
        Ok((ClusterState { leader, term, id, level, members, nodes, archivers: BTreeSet::new() }, silent))
    }

    /// Returns the state of a cluster that has a leader, which is all that a rehearsal needs.
    pub async fn serving(&self) -> Result<ClusterState, LiveError> {
        let found = poll(SETTLES_WITHIN, async || self.state().await).await;
        found.map(|(state, _)| state).map_err(LiveError::Unsafe)
    }

    /// Returns the state if every member serves, is connected and has caught up. The error names the obstacle.
    pub(super) async fn whole(&self) -> Result<ClusterState, String> {
        let (state, silent) = self.state().await?;
        state.obstacle(&silent).map_or(Ok(state), Err)
    }

    /// Checks that the service would survive the loss of one node now.
    pub(super) async fn can_lose_a_node(&self) -> Result<ClusterState, LiveError> {
        let state = poll(SETTLES_WITHIN, async || self.whole().await).await.map_err(LiveError::Unsafe)?;
        let voters = state.members.iter().filter(|member| !member.learner).count();
        if voters < VOTERS_MIN {
            return Err(LiveError::Unsafe(format!(
                "{voters} voting members: without one of them no quorum is left"
            )));
        }
        let listed = self.client.call(proto::ListAlarmsRequest {}).await;
        let listed =
            listed.map_err(|error| LiveError::Unsafe(format!("the alarms cannot be read: {error}")))?;
        match listed.response.alarms.iter().find(|alarm| BLOCKING_ALARMS.contains(&alarm.kind.as_str())) {
            Some(alarm) => Err(LiveError::Unsafe(format!(
                "node {} has the alarm {}: {}",
                alarm.node_id, alarm.kind, alarm.reason
            ))),
            None => Ok(ClusterState { archivers: self.archivers(&state).await?, ..state }),
        }
    }

    async fn archivers(&self, state: &ClusterState) -> Result<BTreeSet<u64>, LiveError> {
        let mut found = BTreeSet::new();
        for (node, (endpoint, _)) in &state.nodes {
            let options = CallOptions { endpoint: Some(*endpoint), ..CallOptions::default() };
            let answer = self.client.call_with(proto::GetMetricsRequest {}, options).await;
            let unread =
                |error| LiveError::Unsafe(format!("the metrics of node {node} cannot be read: {error}"));
            if sum_of_metric(&answer.map_err(unread)?.response.text, "okno_archive_writes") > Some(0.0) {
                found.insert(*node);
            }
        }
        Ok(found)
    }

    /// Starts to check the standing promises. The calls begin at `node`, because its clients wait longest if it fails.
    pub(super) async fn promises(
        &self,
        state: &ClusterState,
        node: u64,
        options: &Options,
    ) -> Result<Promises, LiveError> {
        let subject = Subject {
            client: self.client.clone(),
            context: self.context.clone(),
            cluster_id: state.id.clone(),
            level: state.level,
            first_endpoint: state.nodes.get(&node).map_or(0, |(endpoint, _)| *endpoint),
            target: options.target.clone(),
            usual_problems: BTreeSet::new(),
        };
        let limits = Limits { wait: options.max_downtime, lag: options.max_rpo };
        Promises::start(subject, limits).await.map_err(LiveError::Unsafe)
    }

    /// Commits a marker and compares all members' row digests at it.
    pub(super) async fn compare_members(&self, state: &ClusterState) -> Result<String, String> {
        let placed = self.client.call(proto::PlaceMarkerRequest { meta: None }).await;
        let marker = placed.map_err(|error| format!("no marker: {error}"))?.response.marker_index;
        let digests = poll(DIGESTS_WITHIN, async || {
            let (mut markers, mut digests) = (BTreeSet::new(), BTreeMap::new());
            for (node, (endpoint, _)) in &state.nodes {
                let answer = self.client.call_with(proto::GetDigestsRequest {}, once_at(*endpoint)).await;
                let members = answer.map_err(|error| format!("node {node}: {error}"))?.response.members;
                let own = members.into_iter().find(|own| own.node_id == *node && own.marker_index >= marker);
                let own = own.ok_or_else(|| format!("node {node} has not digested its rows at {marker}"))?;
                markers.insert(own.marker_index);
                digests.insert(*node, own.digest);
            }
            // A later marker may have replaced this one.
            if markers.len() == 1 {
                Ok(digests)
            } else {
                Err(format!("the nodes are at markers {markers:?}"))
            }
        })
        .await?;
        if digests.values().collect::<BTreeSet<_>>().len() == 1 {
            Ok(format!("{} nodes have the same digest of their rows", digests.len()))
        } else {
            Err(format!("the digests differ: {digests:?}"))
        }
    }
}

impl ClusterState {
    /// Returns the first reason why the cluster lacks its full redundancy.
    fn obstacle(&self, silent: &[String]) -> Option<String> {
        let ahead = self.nodes.values().map(|(_, status)| status.commit_index).max().unwrap_or(0);
        let absent = self.members.iter().find(|member| !self.nodes.contains_key(&member.node_id));
        if let Some(proto::Member { node_id, .. }) = absent {
            return Some(match silent {
                [] => format!("member {node_id} is not among the context's endpoints"),
                _ => format!("member {node_id} was not reached; {}", silent.join("; ")),
            });
        }
        self.nodes.iter().find_map(|(node, (_, status))| {
            if status.phase() != proto::NodePhase::Serving {
                Some(format!("node {node} does not serve: {:?} {}", status.phase(), status.reason))
            } else if (status.leader, status.term) != (self.leader, self.term) {
                Some(format!("node {node} does not follow node {} in term {}", self.leader, self.term))
            } else if status.applied_index + BEHIND_MAX < ahead {
                Some(format!("node {node} is {} entries behind", ahead - status.applied_index))
            } else {
                let away = status.members.iter().find(|other| !other.connected && !other.self_)?;
                Some(format!("node {node} is not connected to node {}", away.node_id))
            }
        })
    }

    /// Returns the node that a drill acts on. Of the followers, the archive's writer has most to lose.
    pub(super) fn choose(&self, role: Role, wanted: Option<u64>) -> Result<u64, LiveError> {
        if role == Role::Leader {
            return Ok(self.leader);
        }
        let voters = self.members.iter().filter(|member| !member.learner).map(|member| member.node_id);
        let followers: Vec<u64> = voters.filter(|node| *node != self.leader).collect();
        let allowed = followers.iter().copied().filter(|node| wanted.is_none_or(|wanted| wanted == *node));
        let chosen = allowed.max_by_key(|node| (self.archivers.contains(node), *node));
        chosen.ok_or_else(|| LiveError::Unsafe(format!("--node must be one of the followers {followers:?}")))
    }
}

fn serves(status: &proto::GetStatusResponse) -> bool {
    status.phase() == proto::NodePhase::Serving && status.leader != 0
}

fn once_at(endpoint: usize) -> CallOptions {
    CallOptions { deadline: Some(ANSWER_WITHIN), endpoint: Some(endpoint), once: true }
}

async fn status(client: &Client, endpoint: usize) -> Seen {
    let began = Instant::now();
    match client.call_with(proto::GetStatusRequest {}, once_at(endpoint)).await {
        Ok(answer) => Seen::Status(Box::new(answer.response)),
        Err(_) if began.elapsed() >= ANSWER_WITHIN / 2 => Seen::Hung,
        Err(error) => Seen::Failed(error.problem().to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a whole cluster of three voters, led by node 1, and a learner.
    fn state() -> ClusterState {
        let member =
            |node_id| proto::Member { node_id, connected: true, learner: node_id == 4, ..Default::default() };
        let members: Vec<_> = (1..=4).map(member).collect();
        let status = proto::GetStatusResponse {
            phase: proto::NodePhase::Serving.into(),
            leader: 1,
            term: 2,
            commit_index: 5_000,
            applied_index: 5_000,
            members: members.clone(),
            ..Default::default()
        };
        let nodes = (1..=4).map(|node| (node, (0, status.clone()))).collect();
        ClusterState {
            leader: 1,
            term: 2,
            id: String::new(),
            level: 9,
            members,
            nodes,
            archivers: BTreeSet::new(),
        }
    }

    #[test]
    fn each_obstacle_is_named() {
        let with = |change: fn(&mut proto::GetStatusResponse)| {
            let mut state = state();
            change(&mut state.nodes.get_mut(&2).unwrap().1);
            state.obstacle(&[]).unwrap_or_default()
        };
        assert_eq!(state().obstacle(&["standby.example:7400 does not answer".into()]), None);
        assert_eq!(with(|node| node.applied_index = 1), "node 2 is 4999 entries behind");
        assert_eq!(with(|node| node.leader = 0), "node 2 does not follow node 1 in term 2");
        assert_eq!(with(|node| node.members[2].connected = false), "node 2 is not connected to node 3");
        assert!(with(|node| node.phase = 0).starts_with("node 2 does not serve"));
        let mut short = state();
        short.nodes.remove(&3);
        assert_eq!(short.obstacle(&[]).unwrap(), "member 3 is not among the context's endpoints");
    }

    #[test]
    fn a_follower_is_a_voter_that_does_not_lead() {
        let choose = |wanted| state().choose(Role::Follower, wanted).ok();
        assert_eq!([None, Some(2), Some(1), Some(4)].map(choose), [Some(3), Some(2), None, None]);
        let archiving = ClusterState { archivers: [2].into(), ..state() };
        assert_eq!(archiving.choose(Role::Follower, None).ok(), Some(2));
    }
}
