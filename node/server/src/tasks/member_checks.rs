//! Raises alarms about a member that runs but does not do its part: it is slow, serves no reads, cannot log, or has an address
//! at which nobody answers.

use okno_api::node_backend::NodeBackend;
use okno_cluster::ClusterHandle;
use okno_infra::{
    alarms::{Duty, Outcome, kinds},
    logs,
};
use std::{collections::BTreeMap, sync::Arc, time::Duration};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// An operator checks the cluster right after a move.
const ADDRESSES: Duty = Duty { patience: Duration::ZERO, ..Duty::new("member addresses") };

pub async fn run(backend: Arc<NodeBackend>) {
    let (cluster, alarms) = (&backend.cluster, &backend.alarms);
    let work = async {
        let members = cluster.members();
        let mut tried = members.current.iter().map(|one| (one.node_id, one.peer_address.clone())).collect();
        loop {
            alarms.sleep(ADDRESSES, POLL_INTERVAL).await;
            alarms.set(kinds::MEMBER_SLOW, cluster.slowness().map(|slowness| slowness.to_string()));
            // The lack of a leader has its own alarm.
            let reads = backend.leader().map_or(Outcome::Idle, |_| (&cluster.check_reads()).into());
            alarms.report(Duty::new("reads"), reads);
            alarms.report(Duty::new("log"), &logs::check_output());
            alarms.report(ADDRESSES, &try_new_addresses(cluster, &mut tried).await);
        }
    };
    backend.stop.run_until_cancelled(work).await;
}

/// A link outlives a change of its member's address, so a wrong address would otherwise show only after a restart.
async fn try_new_addresses(cluster: &ClusterHandle, tried: &mut BTreeMap<u64, String>) -> Result<(), String> {
    for member in cluster.status().members {
        let (id, address) = (member.id, member.address);
        // A new member that does not answer has no link, and so has its own alarm.
        if id != cluster.node_id() && *tried.entry(id).or_insert_with(|| address.clone()) != address {
            if let Some(why) = cluster.probe_address(id, &address).await {
                return Err(format!(
                    "node {id} does not answer at {address}, which `oknoctl member move` corrects: {why}"
                ));
            }
            tried.insert(id, address);
        }
    }
    Ok(())
}
