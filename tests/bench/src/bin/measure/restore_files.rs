//! `measure restore-files [MEGABYTES]` measures how fast files are restored after all three hosts are lost.
//!
//! It uploads MEGABYTES (default 2,000) in files of 2 MB and waits for the encrypted archive. Then it removes
//! all data and keys, restores the state, starts the nodes and restores the files. It needs four times that
//! space in the temporary folder. `make measure-operations` builds and runs it; `docs/operator/operations.md`
//! has the results.

use futures::StreamExt;
use okno_e2e::{cluster::Cluster, eventually, members::oknoctl, queue};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// A publicly known age key pair, for tests only.
const SECRET: &str = "AGE-SECRET-KEY-1GQ9778VQXMMJVE8SK7J6VT8UJ4HDQAJUVSFCWCM02D8GEWQ72PVQ2Y5J33";
const PUBLIC: &str = "age1t7rxyev2z3rw82stdlrrepyc39nvn86l5078zqkf5uasdy86jp6svpy7pa";
const FILE_BYTES: usize = 2_000_000;
const UPLOADERS: usize = 4;
/// The time allowed for a restore (R-R7).
const FOUR_HOURS: Duration = Duration::from_secs(4 * 3_600);
/// Polling interval. Polling more often would take CPU time from what is measured.
const POLL_EVERY: Duration = Duration::from_millis(500);

/// Repeats a command until its answer is the one waited for.
async fn until(cluster: &Cluster, arguments: &[&str], done: impl Fn(&Value) -> bool) {
    eventually(&arguments.join(" "), FOUR_HOURS, async || {
        let answer = oknoctl(cluster, arguments).await.answer;
        if done(&answer) {
            return Ok(());
        }
        tokio::time::sleep(POLL_EVERY).await;
        Err(answer)
    })
    .await;
}

pub async fn measure(files: u64) -> Value {
    let mut cluster = Cluster::prepare(3);
    let [target, secret] =
        ["target", "operator.key"].map(|name| cluster.scratch().join(name).display().to_string());
    std::fs::write(&secret, SECRET).expect("written");
    cluster.set("backup", "target", target.as_str());
    cluster.set("backup", "recipients", vec![PUBLIC]);
    cluster.set("backup", "same_medium", true);
    oknoctl(&cluster, &["backup", "init", "--target", &target]).await.done();
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    let begun = Instant::now();
    let upload = async |number| drop(cluster.test_file(number, FILE_BYTES).await);
    futures::stream::iter(0..files).for_each_concurrent(UPLOADERS, upload).await;
    let uploaded = begun.elapsed();
    let end = cluster.status(cluster.leader().await).await.expect("it runs").applied_index;
    until(&cluster, &["backup", "list", "--target", &target], |listed| {
        ["archived_to", "files_to"].iter().all(|what| listed["backups"][0][what].as_u64() >= Some(end))
    })
    .await;
    let archived = begun.elapsed();

    cluster.kill_all();
    for node in cluster.ids() {
        cluster.wipe(node);
        std::fs::remove_file(cluster.entry(node).peer.key.with_file_name("files.key")).expect("it had a key");
    }
    let id = uuid::Uuid::new_v4().to_string();
    let to: Vec<String> =
        cluster.file.nodes.iter().map(|node| format!("--to={}={}", node.id, node.data.display())).collect();
    let mut restore = vec!["restore", "--from", &target, "--identity", &secret];
    restore.extend(["--members", cluster.founders(), "--new-cluster", &id]);
    restore.extend(to.iter().map(String::as_str));
    let begun = Instant::now();
    oknoctl(&cluster, &restore).await.done();
    cluster.set("cluster", "id", id.as_str());
    cluster.set("backup", "target", "");
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.officer().open(1).await.expect("the offices work");
    let open = begun.elapsed();

    let begun = Instant::now();
    let brought =
        oknoctl(&cluster, &["restore-files", "--from", &target, "--identity", &secret]).await.done();
    let on_one = begun.elapsed();
    assert_eq!(brought["brought"], files, "{brought}");
    for node in cluster.ids() {
        let ask = ["--node", &node.to_string(), "backup", "missing-files"];
        until(&cluster, &ask, |answer| answer["missing"] == json!([])).await;
    }
    let on_all = begun.elapsed();

    let bytes = files as f64 * FILE_BYTES as f64;
    let each = |took: Duration| {
        let rate = bytes / took.as_secs_f64();
        json!({"seconds": took.as_secs_f64(), "mb_per_s": rate / 1e6, "hours_for_100_gb": 100e9 / rate / 3_600.0})
    };
    json!({
        "measurement": "restore-files",
        "files": files,
        "bytes": bytes,
        "uploaded": each(uploaded),
        "uploaded_and_archived": each(archived),
        "seconds_until_offices_work": open.as_secs_f64(),
        "back_on_one_node": each(on_one),
        "back_on_all_nodes": each(on_all),
    })
}
