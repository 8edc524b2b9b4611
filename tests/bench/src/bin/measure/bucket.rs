//! `measure bucket [MEGABYTES]` measures the cold tier on three nodes.
//!
//! It replaces a member, moves MEGABYTES (default 2,000) to the bucket in files of 2 MB, opens some of them, and replaces
//! a member again. The exit code is 1 if a target is missed. `make measure-bucket` runs it against SeaweedFS; without a
//! real server it holds the bucket in memory.

use futures::StreamExt;
use okno_e2e::{bucket::empty_place, cluster::Cluster, eventually, files::TestFile, queue};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

const FILE_BYTES: usize = 2_000_000;
const UPLOADERS: usize = 4;
/// The number of files that are opened from the bucket.
const OPENED: u64 = 20;
const OPENS_WITHIN: Duration = Duration::from_secs(1);
/// The difference between two replacements that counts as noise: the promotion of a learner waits for polls.
const REPLACEMENT_NOISE: Duration = Duration::from_secs(2);
const WITHIN: Duration = Duration::from_secs(3_600);
const POLL_EVERY: Duration = Duration::from_millis(500);

/// Replaces a follower by the new node `id`, and returns the time from its start until it votes.
async fn replace(cluster: &mut Cluster, id: u64) -> Duration {
    let old = cluster.follower().await;
    cluster.make_joiner(id);
    let begun = Instant::now();
    cluster.start_node(id);
    cluster.add_voter(id, WITHIN).await;
    let took = begun.elapsed();
    cluster.kill(old);
    let running = &*cluster;
    eventually("the old member is removed", WITHIN, async || running.remove_member(old).await.result()).await;
    cluster.retire(old);
    took
}

pub async fn measure(files: u64) -> Value {
    let (bucket, stand_in) = empty_place();
    let mut cluster = Cluster::prepare(3);
    cluster.move_files_at_once(&bucket);
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    let with_none = replace(&mut cluster, 4).await;

    let begun = Instant::now();
    let upload = async |number| drop(cluster.test_file(number, FILE_BYTES).await);
    futures::stream::iter(0..files).for_each_concurrent(UPLOADERS, upload).await;
    eventually("all files have left the nodes", WITHIN, async || {
        tokio::time::sleep(POLL_EVERY).await;
        let (mut moved, mut cached) = (0.0, 0.0);
        for node in cluster.running() {
            moved += cluster.metric(node, "okno_files_bucket_moved_total").await?;
            cached += cluster.metric(node, "okno_files_cache_bytes").await?;
        }
        if moved >= files as f64 && cached == 0.0 {
            Ok(())
        } else {
            Err(format!("{moved} moved, {cached} bytes cached"))
        }
    })
    .await;
    let moved = begun.elapsed();

    let (node, mut opened) = (cluster.follower().await, Vec::new());
    for file in (0..files.min(OPENED)).map(|number| TestFile::new(number, FILE_BYTES)) {
        assert!(!cluster.has_replica(node, &file), "the file must come from the bucket");
        let begun = Instant::now();
        cluster.check_download(node, &file).await.expect("the file opens");
        opened.push(begun.elapsed());
    }
    opened.sort();
    let with_files = replace(&mut cluster, 5).await;
    let copied = cluster.metric(5, "okno_files_fetched_total").await.expect("a metric")
        + cluster.metric(5, "okno_files_bucket_fetched_total").await.expect("a metric");
    let slowest = opened[opened.len() - 1];
    json!({
        "measurement": "bucket",
        "server": if stand_in.is_some() { "stand-in" } else { "real" },
        "files": files,
        "bytes": files * FILE_BYTES as u64,
        "seconds_to_upload_and_move": moved.as_secs_f64(),
        "open_median_ms": opened[opened.len() / 2].as_secs_f64() * 1e3,
        "open_slowest_ms": slowest.as_secs_f64() * 1e3,
        "replace_with_none_seconds": with_none.as_secs_f64(),
        "replace_with_files_seconds": with_files.as_secs_f64(),
        "files_copied_to_new_member": copied,
        "targets_met": slowest <= OPENS_WITHIN && with_files <= with_none + REPLACEMENT_NOISE && copied == 0.0,
    })
}
