//! Asks each node for its status. This shows who leads, and which members are away, so that `doctor` has something to be
//! compared with.

use super::{Shared, Span};
use okno_client::{CallOptions, Client, v1 as proto};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

const PAUSE: Duration = Duration::from_millis(100);
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// A period in which a member did not answer, did not serve or knew no leader.
#[derive(Debug)]
pub(super) struct Absence {
    pub node: u64,
    pub endpoint: String,
    pub span: Span,
}

#[derive(Debug, Default)]
pub(super) struct Members {
    /// The id of the cluster that serves. A forced recovery or a promotion changes it.
    pub cluster_id: String,
    /// The members, as a leader last listed them.
    pub current: BTreeSet<u64>,
    /// The leaders reported for each term.
    pub leaders: BTreeMap<u64, BTreeSet<u64>>,
    pub absences: Vec<Absence>,
}

pub(super) async fn watch(client: Client, endpoint: usize, record: Shared) {
    let options = CallOptions { deadline: Some(ANSWER_WITHIN), endpoint: Some(endpoint), once: true };
    let address = client.endpoints().nth(endpoint).unwrap_or_default().to_owned();
    // The node that last answered here, and the place of its current absence.
    let (mut node, mut absence) = (0, None::<usize>);
    loop {
        let asked = Instant::now();
        let status =
            client.call_with(proto::GetStatusRequest {}, options).await.map(|answer| answer.response);
        {
            let members = &mut record.lock().members;
            let mut serves = false;
            if let Ok(status) = status {
                node = status.node_id;
                serves = status.phase() == proto::NodePhase::Serving && status.leader != 0;
                if status.leader != 0 {
                    members.leaders.entry(status.term).or_default().insert(status.leader);
                }
                if serves && status.leader == node {
                    members.current = status.members.iter().map(|member| member.node_id).collect();
                    members.cluster_id = status.cluster;
                }
            }
            match absence {
                _ if serves || !members.current.contains(&node) => absence = None,
                Some(at) => members.absences[at].span.to = asked,
                None => {
                    absence = Some(members.absences.len());
                    let span = Span { from: asked, to: asked };
                    members.absences.push(Absence { node, endpoint: address.clone(), span });
                }
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}
