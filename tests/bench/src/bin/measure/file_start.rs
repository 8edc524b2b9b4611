//! `measure file-start [FILES]` times a node's start until it reports its files complete.
//! FILES must exceed 256, because a node with fewer saves no watermark.

use futures::StreamExt;
use okno_client::v1;
use okno_e2e::{PATIENCE, cluster::Cluster, eventually, queue};
use serde_json::{Value, json};
use std::time::Instant;

const STARTS: usize = 7;

async fn restart(cluster: &mut Cluster) -> f64 {
    cluster.kill(1);
    let began = Instant::now();
    cluster.start_node(1);
    cluster.wait_ready().await;
    eventually("the files are complete", PATIENCE, async || {
        match cluster.admin().call(v1::GetFilesStatusRequest::default()).await {
            Ok(status) if status.files > 0 && status.lacking == 0 => Ok(()),
            other => Err(other),
        }
    })
    .await;
    began.elapsed().as_secs_f64()
}

pub async fn measure(files: u64) -> Value {
    let (mut cluster, mut medians) = (Cluster::start(1).await, Vec::new());
    queue::wait_level(&cluster).await;
    for numbers in [0..files, files..10 * files] {
        futures::stream::iter(numbers)
            .for_each_concurrent(4, async |number| drop(cluster.test_file(number, 1_000).await))
            .await;
        restart(&mut cluster).await;
        let (index, path) = (
            cluster.status(1).await.expect("it runs").applied_index,
            cluster.entry(1).data.join("blobs/complete"),
        );
        eventually("the watermark", PATIENCE, async || {
            let saved: Value =
                serde_json::from_slice(&std::fs::read(&path).unwrap_or_default()).unwrap_or_default();
            if saved["index"].as_u64() >= Some(index) { Ok(()) } else { Err(saved) }
        })
        .await;
        let mut seconds = Vec::new();
        for _ in 0..STARTS {
            seconds.push(restart(&mut cluster).await);
        }
        seconds.sort_by(f64::total_cmp);
        medians.push(seconds[STARTS / 2]);
    }
    json!({ "measurement": "file-start", "files": [files, 10 * files], "median_seconds": medians, "ratio": medians[1] / medians[0] })
}
