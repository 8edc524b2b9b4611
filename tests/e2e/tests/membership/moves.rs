//! Members get new addresses: one while the cluster serves, and all of them at once, when no leader can be had.

use super::{WRITERS, check, start, stop_and_verify};
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, okno},
    eventually,
    load::Load,
    members::oknoctl,
    plan::Plan,
};
use std::net::{IpAddr, Ipv4Addr};

/// The feature level that allows members to change their addresses.
const MOVES_LEVEL: u32 = 4;

async fn start_three() -> Cluster {
    let cluster = start(&Plan::of(3)).await;
    eventually("members can be moved", PATIENCE, async || {
        let status = cluster.admin().status().await.map_err(|error| error.to_string())?;
        if status.level >= MOVES_LEVEL { Ok(()) } else { Err(format!("level {}", status.level)) }
    })
    .await;
    cluster
}

/// Simulates moving a stopped node to another network by giving it another loopback address with the same
/// port.
fn relocate(cluster: &mut Cluster, node: u64) -> String {
    let entry = cluster.file.nodes.iter_mut().find(|entry| entry.id == node).expect("a node");
    let last = u8::try_from(node).expect("a small number");
    entry.peers.set_ip(IpAddr::V4(Ipv4Addr::new(127, 0, 1, last)));
    let address = entry.peers.to_string();
    cluster.set_of(node, "peers", "listen", address.as_str());
    address
}

/// Waits until every node lists all members at their current addresses and is connected to each.
async fn wait_at(cluster: &Cluster) {
    let wanted: Vec<(u64, String)> =
        cluster.file.nodes.iter().map(|entry| (entry.id, entry.peers.to_string())).collect();
    eventually("all know and reach all", PATIENCE, async || {
        for node in cluster.running() {
            let status = cluster.status(node).await.map_err(|error| error.to_string())?;
            let found: Vec<_> = status.members.iter().map(|m| (m.node_id, m.address.clone())).collect();
            if found != wanted || status.members.iter().any(|m| !m.connected && !m.self_) {
                return Err(format!("as node {node} sees it: {:?}", status.members));
            }
        }
        Ok(())
    })
    .await;
}

#[tokio::test]
async fn a_member_moves_while_the_cluster_serves() {
    let mut cluster = start_three().await;
    let load = Load::start(&cluster, WRITERS);
    load.progress(50).await;
    let node = cluster.follower().await;
    assert!(cluster.terminate(node).await.success());
    let address = relocate(&mut cluster, node);
    let id = node.to_string();
    let moving = ["member", "move", &id, "--address", &address];
    let early = oknoctl(&cluster, &[&moving[..], &["--dry-run"]].concat()).await.done();
    assert!(early["absent"].as_str().is_some_and(|why| why.contains(&address)), "not started yet: {early}");
    cluster.start_node(node);
    let moved = oknoctl(&cluster, &moving).await.done();
    assert!(moved["index"].as_u64().is_some_and(|index| index > 0), "{moved}");
    assert_eq!(oknoctl(&cluster, &moving).await.done()["already"], true);
    wait_at(&cluster).await;
    load.progress(50).await;
    check(&mut cluster, load).await;
    stop_and_verify(&mut cluster).await;
}

#[tokio::test]
async fn all_members_move_while_they_are_stopped() {
    let mut cluster = start_three().await;
    let load = Load::start(&cluster, WRITERS);
    load.progress(50).await;
    check(&mut cluster, load).await;
    let data = |cluster: &Cluster, node: u64| {
        cluster.entry(node).data.to_str().expect("temporary folders have plain names").to_owned()
    };
    let used = okno(&["move", "--dir", &data(&cluster, 1), "--members", "1=127.0.0.1:1"]);
    assert_eq!(used.status.code(), Some(1), "a node that runs is not told: {used:?}");
    stop_and_verify(&mut cluster).await;
    let ids = cluster.ids();
    let list: Vec<String> = ids.iter().map(|id| format!("{id}={}", relocate(&mut cluster, *id))).collect();
    let list = list.join(",");
    for node in &ids {
        // The command is idempotent.
        for _ in 0..2 {
            let output = okno(&["move", "--dir", &data(&cluster, *node), "--members", &list]);
            assert!(output.status.success(), "{output:?}");
        }
    }
    cluster.start_all();
    cluster.wait_ready().await;
    wait_at(&cluster).await;

    // A joiner is initialised with the founders' original addresses, which are no longer in use.
    cluster.make_joiner(4);
    cluster.start_node(4);
    cluster.add_voter(4, PATIENCE).await;
    let load = Load::start(&cluster, WRITERS);
    load.progress(50).await;
    check(&mut cluster, load).await;
    stop_and_verify(&mut cluster).await;
}
