//! Tests snapshots for nodes that lag behind the compacted log: after a long absence, twice in a row, and
//! interrupted at any point.

use super::{WRITERS, check, short, start, stop_and_verify};
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, okno},
    eventually,
    load::Load,
    members::names,
};
use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

/// A snapshot rate, in bytes per second, slow enough to interrupt a transfer. It limits reading, checksumming
/// and sending.
const SLOW: i64 = 1 << 20;
/// Pause between one writer's writes, so that a fast machine does not write faster than snapshots are sent.
const REST: Duration = Duration::from_millis(20);
const INSTALLED: &str = "okno_cluster_snapshots_installed_total";
/// Number of interrupted starts: one of each kind. The drills do more.
const KILLS: u64 = 4;

/// Keeps writing until the log is compacted past index `away_has`.
async fn outrun(cluster: &Cluster, load: &Load, away_has: u64) {
    load.progress(150).await;
    cluster.wait_truncated(away_has, PATIENCE).await;
}

#[tokio::test]
async fn a_lagging_node_gets_a_snapshot_twice_in_a_row() {
    let mut cluster = start(&short(3)).await;
    let load = Load::start(&cluster, WRITERS);
    load.progress(100).await;
    let away = cluster.follower().await;
    let mut lived_in = BTreeSet::from([cluster.databases(away)]);
    for round in 1..=2 {
        cluster.kill(away);
        // Read the last index from the node's disk, because an earlier status may be stale.
        let has = verified(&cluster, away);
        outrun(&cluster, &load, has).await;
        let began = Instant::now();
        cluster.start_node(away);
        cluster.wait_ready().await;
        let now = load.ledger().index_highest;
        cluster.wait_applied(away, now).await;
        println!("round {round}: caught up {:?} after its start", began.elapsed());
        cluster.wait_installed(away, PATIENCE).await;
        load.progress(50).await;
        // The old database goes as soon as nobody reads it any more.
        let left = eventually("one database is left", PATIENCE, async || {
            let left = cluster.databases(away);
            if left.len() == 1 { Ok(left) } else { Err(left) }
        })
        .await;
        assert!(lived_in.insert(left), "a copy has a directory of its own: {lived_in:?}");
    }
    // It counts again, and can lead.
    cluster
        .admin()
        .call(okno_client::v1::TransferLeaderRequest { meta: None, to: away })
        .await
        .expect("it leads");
    load.progress(50).await;
    check(&mut cluster, load).await;
    stop_and_verify(&mut cluster).await;
}

/// Moments of a transfer at which its receiver is killed.
#[derive(Debug, Clone, Copy)]
enum Moment {
    /// The given time after the node starts.
    After(Duration),
    /// While the snapshot's files are arriving.
    Incoming,
    /// The given time after all files have arrived, while they are opened, verified, recorded in `identity`
    /// and switched to.
    Whole(Duration),
}

/// Returns a random duration below the bound. The test prints it with the result.
fn at_random(below_ms: u64) -> Duration {
    Duration::from_millis(uuid::Uuid::new_v4().as_u64_pair().0 % below_ms)
}

async fn reach(cluster: &Cluster, node: u64, moment: Moment) {
    let data = cluster.entry(node).data.clone();
    match moment {
        Moment::After(time) => tokio::time::sleep(time).await,
        Moment::Incoming => {
            eventually("files come in", PATIENCE, async || {
                let files = names(&data.join("incoming"));
                if files.len() > 2 { Ok(()) } else { Err(files) }
            })
            .await;
        }
        Moment::Whole(time) => {
            // Once the node responds, it has cleaned up after the previous kill.
            eventually("it is up", PATIENCE, async || cluster.metric(node, INSTALLED).await).await;
            eventually("all files are here", PATIENCE, async || {
                let (now, installed) = (cluster.databases(node), cluster.metric(node, INSTALLED).await);
                if now.len() > 1 || installed == Ok(1.0) { Ok(()) } else { Err(now) }
            })
            .await;
            tokio::time::sleep(time).await;
        }
    }
}

/// The last index in a stopped node's log, which `okno verify` finds whole.
fn verified(cluster: &Cluster, node: u64) -> u64 {
    let data = cluster.entry(node).data.display().to_string();
    let output = okno(&["verify", "--dir", &data]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).expect("a report");
    report["log_last"].as_u64().expect("an index")
}

#[tokio::test]
async fn a_snapshot_receiver_killed_at_any_moment_stays_intact_and_finishes() {
    let plan = short(3).setting("raft", "snapshot_bytes_per_second", SLOW);
    let mut cluster = start(&plan).await;
    let load = Load::start_unhurried(&cluster, WRITERS, REST);
    load.progress(100).await;
    let node = cluster.follower().await;
    let mut has = cluster.status(node).await.expect("it runs").last_index;
    cluster.kill(node);
    outrun(&cluster, &load, has).await;
    let mut met = 0;
    for round in 0..KILLS {
        let moment = match round % 4 {
            0 => Moment::After(at_random(4_000)),
            1 => Moment::Incoming,
            2 => Moment::Whole(Duration::ZERO),
            _ => Moment::Whole(at_random(1_000)),
        };
        cluster.start_node(node);
        reach(&cluster, node, moment).await;
        cluster.kill(node);
        // The node has either the old database or the new one, intact.
        let last = verified(&cluster, node);
        println!("killed {moment:?}: it had {has}, has {last}; {:?}", names(&cluster.entry(node).data));
        if last == has {
            met += 1;
            load.progress(20).await;
        } else {
            assert!(last > has, "what was here is here");
            has = last;
            outrun(&cluster, &load, has).await;
        }
    }
    assert!(met >= KILLS / 4, "only {met} of {KILLS} kills met a transfer");
    cluster.start_node(node);
    cluster.wait_ready().await;
    let now = load.ledger().index_highest;
    cluster.wait_applied(node, now).await;
    cluster.wait_installed(node, PATIENCE).await;
    load.progress(50).await;
    check(&mut cluster, load).await;
    assert_eq!(cluster.databases(node).len(), 1, "nothing is left behind");
    stop_and_verify(&mut cluster).await;
}
