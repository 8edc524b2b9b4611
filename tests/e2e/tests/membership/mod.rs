//! Tests membership changes, snapshots and forced recovery with real processes under load. Nothing
//! acknowledged may be lost, all members must agree, and every refusal must give its reason.

mod changes;
mod moves;
mod recovery;
mod snapshots;

use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    eventually,
    load::{Ledger, Load},
    members::numbers,
    plan::Plan,
};
use serde_json::Value;
use std::time::Duration;

const WRITERS: usize = 4;
/// How long a node that must stay outside is watched.
const WATCHED: Duration = Duration::from_secs(3);

/// Returns a plan with such short log retention that a joining or returning node needs a snapshot.
fn short(nodes: usize) -> Plan {
    Plan::of(nodes).setting("raft", "keep_log_for", "1s").setting("raft", "keep_log_entries", 100)
}

/// Starts a cluster with test data and waits for the feature level that allows membership changes.
async fn start(plan: &Plan) -> Cluster {
    let mut cluster = Cluster::prepare_as(plan);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    let admin = cluster.admin();
    eventually("the new cluster has reached its level", PATIENCE, async || {
        let status = admin.status().await.map_err(|error| error.to_string())?;
        if status.level >= 2 { Ok(()) } else { Err(format!("level {}", status.level)) }
    })
    .await;
    cluster
}

/// Stops the load and checks that every acknowledged write is on every node and that all nodes agree.
async fn check(cluster: &mut Cluster, load: Load) -> Ledger {
    let ledger = load.finish().await;
    ledger.assert_on(cluster, &cluster.ids()).await;
    cluster.assert_alike().await;
    println!("{} writes acknowledged, {} attempts hidden", ledger.writes.len(), ledger.retries);
    ledger
}

async fn stop_and_verify(cluster: &mut Cluster) {
    for node in cluster.running() {
        assert!(cluster.terminate(node).await.success());
        cluster.assert_verified(node);
    }
}

/// Checks that a removed node reports its removal, then stops it and drops it from the harness.
async fn retire_removed(cluster: &mut Cluster, node: u64) {
    let (reason, remedy) = cluster.wait_closed(node, PATIENCE).await;
    assert!(reason.starts_with("removed") && remedy.contains("okno init --join"), "{reason}; {remedy}");
    cluster.terminate(node).await;
    cluster.retire(node);
}

fn quorum(change: &Value, when: &str) -> (Vec<u64>, Vec<u64>, u64) {
    let quorum = &change[when];
    (
        numbers(&quorum["voters"]),
        numbers(&quorum["learners"]),
        quorum["votes"].as_u64().expect("a number of votes"),
    )
}

/// Who votes, as the leader sees it.
async fn voters(cluster: &Cluster) -> Vec<u64> {
    let leader = cluster.leader().await;
    let status = cluster.status(leader).await.expect("the leader answers");
    status.members.iter().filter(|m| !m.learner).map(|m| m.node_id).collect()
}
