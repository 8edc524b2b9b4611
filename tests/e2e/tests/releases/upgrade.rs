//! Tests rolling upgrade and downgrade under load; clients must notice nothing. Once the feature level is
//! raised, only the newer program can read the data, and the older one refuses to serve and reports why.
//!
//! The newer program is `okno-faulty`, acting as the next release (`OKNO_NEXT_RELEASE`). The older one is
//! this release, or the program that `OKNO_BIN` names, so that an upgrade from any earlier release can be
//! tested.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, binary},
    eventually,
    files::TestFile,
    load::Load,
    plan::Launch,
};
use std::{
    path::Path,
    time::{Duration, Instant},
};

const WRITERS: usize = 4;

fn start_with(cluster: &mut Cluster, node: u64, program: &Path, next: bool) {
    let launch = if next { Launch::default().env("OKNO_NEXT_RELEASE", "1") } else { Launch::default() };
    cluster.set_binary(program);
    cluster.set_launch(node, launch);
    cluster.start_node(node);
}

/// Restarts each node in turn with `program`, uploading a file while it is down. Returns the longest pause
/// between acknowledged writes.
async fn roll(
    cluster: &mut Cluster,
    load: &Load,
    files: &mut Vec<TestFile>,
    program: &Path,
    next: bool,
) -> Duration {
    let mut longest = Duration::ZERO;
    for node in cluster.ids() {
        let began = Instant::now();
        let status = cluster.terminate(node).await;
        assert!(status.success(), "SIGTERM is a clean end: node {node} ended with {status}");
        files.push(cluster.test_file(files.len() as u64, 100_000).await);
        start_with(cluster, node, program, next);
        longest = longest.max(load.first_write_after(began, PATIENCE).await);
        cluster.wait_ready().await;
        load.progress(50).await;
    }
    longest
}

/// Waits until every member has reported its supported feature level, and returns the levels.
async fn member_levels(cluster: &Cluster) -> Vec<u32> {
    eventually("every member has said what it understands", PATIENCE, async || {
        let status = cluster.status(1).await.map_err(|error| error.to_string())?;
        let levels: Vec<u32> = status.members.iter().map(|member| member.feature_level).collect();
        if levels.iter().all(|level| *level > 0) { Ok(levels) } else { Err(format!("{levels:?}")) }
    })
    .await
}

fn raise(to: u32, dry_run: bool) -> proto::RaiseLevelRequest {
    proto::RaiseLevelRequest { meta: None, to, dry_run }
}

#[tokio::test]
async fn a_cluster_is_upgraded_rolled_back_and_upgraded_for_good() {
    let (older, newer) = (binary(), okno_e2e::faulty());
    let mut cluster = Cluster::start(3).await;
    let admin = cluster.admin();
    // A new cluster is at its release's level by itself.
    let level = eventually("the new cluster has reached its level", PATIENCE, async || {
        let status = admin.status().await.map_err(|error| error.to_string())?;
        let known = status.members.iter().map(|member| member.feature_level).max().unwrap_or_default();
        if known > 0 && status.level == known {
            Ok(known)
        } else {
            Err(format!("level {} of {known}", status.level))
        }
    })
    .await;
    let refused = admin.once(raise(level + 1, false)).await;
    let refused = match refused {
        // The called node may not be the leader; with retries, the client finds it.
        Err(error) if error.reason() == "NOT_LEADER" => admin.call(raise(level + 1, false)).await,
        other => other,
    };
    assert_eq!(refused.expect_err("nobody knows that level").reason(), "FEATURE_LEVEL_UNSUPPORTED");

    let load = Load::start(&cluster, WRITERS);
    load.progress(100).await;
    let mut files = Vec::new();
    let up = roll(&mut cluster, &load, &mut files, &newer, true).await;
    let newest = member_levels(&cluster).await[0];
    assert!(newest > level, "{newest} after {level}");
    let down = roll(&mut cluster, &load, &mut files, &older, false).await;
    assert_eq!(member_levels(&cluster).await, [level; 3]);
    roll(&mut cluster, &load, &mut files, &newer, true).await;
    println!("longest wait for a write: {up:?} upgrading, {down:?} downgrading");

    let dry = admin.call(raise(0, true)).await.expect("a dry run");
    assert_eq!((dry.from, dry.to, dry.meta), (level, newest, None));
    let raised = admin.call(raise(0, false)).await.expect("every member knows it");
    assert_eq!((raised.from, raised.to), (level, newest));
    load.progress(100).await;
    for node in cluster.ids() {
        eventually("the level is raised everywhere", PATIENCE, async || {
            let status = cluster.status(node).await.map_err(|error| error.to_string())?;
            if status.level == newest { Ok(()) } else { Err(format!("level {}", status.level)) }
        })
        .await;
    }

    // The older program cannot read what is written now, notably the directory. It closes itself and names
    // the level needed, but does not persist the quarantine.
    okno_e2e::queue::configure(&cluster, |_| {}).await;
    let node = cluster.follower().await;
    cluster.terminate(node).await;
    start_with(&mut cluster, node, &older, false);
    let status = eventually("the older program has closed itself", PATIENCE, async || {
        let status = cluster.status(node).await.map_err(|error| error.to_string())?;
        if status.phase() == proto::NodePhase::Quarantined { Ok(status) } else { Err(format!("{status:?}")) }
    })
    .await;
    let expected = format!("install a version that knows level {newest}");
    assert!(status.reason.contains(&expected), "{status:?}");
    load.progress(50).await;
    cluster.terminate(node).await;
    start_with(&mut cluster, node, &newer, true);
    cluster.wait_ready().await;
    load.progress(50).await;

    let ledger = load.finish().await;
    assert!(ledger.faults.is_empty(), "the client library hides all of it: {:?}", ledger.faults);
    cluster.wait_applied(node, ledger.index_highest).await;
    ledger.assert_on(&cluster, &cluster.ids()).await;
    cluster.assert_alike().await;
    cluster.assert_files(&files).await;
}
