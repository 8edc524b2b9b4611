//! Tests that files survive the loss of hosts: backup and restore, new members and forced recovery (R-R6,
//! R-R7). Upgrades are covered in `released.rs` and `upgrade.rs`.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, okno},
    eventually,
    files::{PREFIX, TestFile},
    load::Load,
    members::oknoctl,
    people,
    plan::Plan,
    queue,
};
use serde_json::{Value, json};
use std::{collections::BTreeSet, fs, path::Path};
use uuid::Uuid;

/// A publicly known age key pair, for tests only.
const SECRET: &str = "AGE-SECRET-KEY-1GQ9778VQXMMJVE8SK7J6VT8UJ4HDQAJUVSFCWCM02D8GEWQ72PVQ2Y5J33";
const PUBLIC: &str = "age1t7rxyev2z3rw82stdlrrepyc39nvn86l5078zqkf5uasdy86jp6svpy7pa";

fn text(path: &Path) -> &str {
    path.to_str().expect("temporary folders have plain names")
}

async fn started(mut cluster: Cluster) -> Cluster {
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    cluster
}

async fn missing(cluster: &Cluster, node: u64) -> Value {
    oknoctl(cluster, &["--node", &node.to_string(), "backup", "missing-files"]).await.done()["missing"]
        .clone()
}

/// Waits until the newest backup and its archive cover the log and files up to `index`. Returns the backup's
/// own index.
async fn archived(cluster: &Cluster, target: &str, index: u64) -> u64 {
    eventually(&format!("log and files archived up to {index}"), PATIENCE, async || {
        let listed = oknoctl(cluster, &["backup", "list", "--target", target]).await.result()?;
        let newest = listed["backups"].as_array().and_then(|all| all.last()).cloned().unwrap_or_default();
        let reached = ["archived_to", "files_to"].map(|what| newest[what].as_u64());
        let own =
            newest["manifest"]["index"].as_u64().filter(|_| reached.iter().all(|to| *to >= Some(index)));
        own.ok_or(format!("{reached:?}"))
    })
    .await
}

/// Returns the kinds of the problems that `doctor` names.
async fn problems(cluster: &Cluster) -> BTreeSet<String> {
    let report = oknoctl(cluster, &["doctor"]).await.answer;
    let all = report["problems"].as_array().expect("a list");
    all.iter().map(|problem| problem["kind"].to_string()).collect()
}

async fn applied(cluster: &Cluster) -> u64 {
    cluster.status(cluster.leader().await).await.expect("it runs").applied_index
}

#[tokio::test]
async fn files_are_restored_after_the_state_when_all_hosts_and_keys_are_lost() {
    let cluster = Cluster::prepare(3);
    let (target, secret) = (cluster.scratch().join("target"), cluster.scratch().join("operator.key"));
    let (target, secret) = (text(&target), text(&secret));
    fs::write(secret, SECRET).expect("written");
    cluster.set("backup", "target", target);
    cluster.set("backup", "recipients", vec![PUBLIC]);
    cluster.set("backup", "same_medium", true);
    cluster.set("backup", "rate", "0B");
    let mut cluster = started(cluster).await;
    // One file spans several pieces, and one ends exactly at a piece boundary.
    let mut files = vec![cluster.test_file(1, 1_300_000).await, cluster.test_file(2, 512 * 1024).await];
    cluster.assert_files(&files).await;
    let case_id = cluster.officer().open(9).await.expect("opened");
    let read = proto::GetCaseRequest { case_id: case_id.clone(), ..Default::default() };
    for node in cluster.ids() {
        cluster.desk_at(node, "operator", people::OFFICER).call(read.clone()).await.expect("shown");
    }
    // Only now, so that the first backup has these two files and the reads.
    let before = applied(&cluster).await;
    oknoctl(&cluster, &["backup", "init", "--target", target]).await.done();
    let backup = archived(&cluster, target, before).await;
    files.push(cluster.test_file(3, 70_000).await);
    let moment = applied(&cluster).await;
    let later = cluster.test_file(4, 100).await;
    assert_eq!(archived(&cluster, target, applied(&cluster).await).await, backup, "there is no later backup");
    // The tests' host has problems of its own, such as a target on the disk of the data.
    let of_the_host = problems(&cluster).await;

    cluster.kill_all();
    for node in cluster.ids() {
        cluster.wipe(node);
        fs::remove_file(cluster.entry(node).peer.key.with_file_name("files.key"))
            .expect("the node had a key");
    }
    let stored: Vec<_> = (walkdir::WalkDir::new(target)
        .into_iter()
        .flatten()
        .map(walkdir::DirEntry::into_path))
    .filter(|path| path.file_stem().is_some_and(|name| files.iter().any(|file| name == file.id.as_str())))
    .collect();
    assert_eq!(stored.len(), 3, "each once: {stored:?}");
    for path in &stored {
        let bytes = fs::read(path).expect("readable");
        assert!(memchr::memmem::find(&bytes, PREFIX).is_none(), "{} is plain", path.display());
    }
    let verified =
        oknoctl(&cluster, &["backup", "verify", "--target", target, "--identity", secret]).await.done();
    assert_eq!((&verified["blobs"], &verified["whole"]), (&json!(4), &json!(true)), "{verified}");

    let (id, until) = (Uuid::new_v4().to_string(), moment.to_string());
    let mut restore = vec!["restore", "--from", target, "--identity", secret, "--until", &until];
    restore.extend(["--members", cluster.founders(), "--new-cluster", &id]);
    let to: Vec<String> =
        cluster.file.nodes.iter().map(|node| format!("--to={}={}", node.id, text(&node.data))).collect();
    restore.extend(to.iter().map(String::as_str));
    assert_eq!(oknoctl(&cluster, &restore).await.done()["blobs"], 3);
    cluster.set("cluster", "id", id.as_str());
    cluster.start_all();
    cluster.wait_ready().await;

    // The backup brought the audit trail of all three lost nodes.
    let inquiry = proto::ListAuditRecordsRequest { case: case_id, ..Default::default() };
    let records = cluster.desk("auditor", "revizor").call(inquiry).await.expect("searched").records;
    let reads = records.iter().filter(|record| record.method.ends_with("/GetCase"));
    assert_eq!(reads.map(|record| record.node).collect::<BTreeSet<_>>(), BTreeSet::from([1, 2, 3]));

    // Offices keep working, including with new files; reading an old file reports that it is not yet
    // restored.
    let officer = cluster.officer();
    officer.open(1).await.expect("opened");
    let new = cluster.test_file(5, 1_000).await;
    let early = officer.client.download_file(&files[2].id).await.expect_err("it is not back yet");
    assert_eq!(early.reason(), "FILE_OUT_OF_REACH", "{early}");
    let newest_first: Vec<&str> = files.iter().rev().map(|file| file.id.as_str()).collect();
    cluster.assert_files(std::slice::from_ref(&new)).await;
    assert_eq!(missing(&cluster, 2).await, json!(newest_first));
    let other =
        proto::ReturnFileRequest { id: files[2].id.clone(), offset: 0, data: "other".into(), last: true };
    assert_eq!(
        cluster.admin().call(other.clone()).await.expect_err("not its bytes").reason(),
        "FIELD_INVALID"
    );
    assert_eq!(officer.call(other).await.expect_err("no administrator").reason(), "METHOD_NOT_ALLOWED");
    let keyless = oknoctl(&cluster, &["restore-files", "--from", target]).await;
    assert!(keyless.code == 1 && keyless.error.contains("--identity"), "{keyless:?}");

    // One file is damaged in the backup. The others are restored, and it follows once it is repaired.
    let damaged = stored.iter().find(|path| text(path).contains(&files[0].id)).expect("it lies there");
    let whole = fs::read(damaged).expect("readable");
    fs::write(damaged, &whole[..whole.len() - 1]).expect("written");
    let restore_files = ["--node", "2", "restore-files", "--from", target, "--identity", secret];
    let output = oknoctl(&cluster, &restore_files).await;
    assert_eq!((output.code, &output.answer["brought"]), (1, &json!(2)), "{output:?}");
    assert_eq!(output.answer["left"][0]["id"], files[0].id.as_str());
    fs::write(damaged, whole).expect("written");
    assert_eq!(oknoctl(&cluster, &restore_files).await.done()["brought"], 1);
    files.push(new);
    cluster.assert_files(&files).await;
    let gone = officer.client.download_file(&later.id).await.expect_err("it came behind the moment");
    assert_eq!(gone.reason(), "FILE_UNKNOWN");

    // The new cluster's own folder soon has everything, and the restore leaves no alarm behind.
    let verify = ["backup", "verify", "--target", target, "--of", &id, "--identity", secret];
    eventually("a whole backup, and no new problem", 2 * PATIENCE, async || {
        let (_, found) = (oknoctl(&cluster, &verify).await.result()?, problems(&cluster).await);
        if found.is_subset(&of_the_host) { Ok(()) } else { Err(format!("{found:?}")) }
    })
    .await;
}

#[tokio::test]
async fn a_new_member_gets_every_file_and_as_the_only_one_left_lists_what_it_lacks() {
    let mut cluster =
        started(Cluster::prepare_as(&Plan::default().setting("raft", "keep_log_entries", 100))).await;
    let mut files = Vec::new();
    for number in 0..5 {
        files.push(cluster.test_file(number, 1_000 + 60_000 * number as usize).await);
    }
    // The files' commits are compacted out of the log, so the new member learns of them only from a snapshot.
    let (named, load) = (applied(&cluster).await, Load::start(&cluster, 4));
    cluster.wait_truncated(named, PATIENCE).await;
    load.finish().await;
    cluster.make_joiner(4);
    cluster.start_node(4);
    cluster.add_voter(4, PATIENCE).await;
    cluster.wait_installed(4, PATIENCE).await;
    cluster.assert_files(&files).await;

    // All others are lost before it has fetched the newest one.
    let newest = [cluster.test_file(9, 5_000).await];
    cluster.assert_files(&newest).await;
    assert!(cluster.terminate(4).await.success());
    cluster.kill_all();
    let [lacking] = newest;
    fs::remove_file(cluster.replica_path(4, &lacking)).expect("it had one");
    let (data, old) = (cluster.entry(4).data.clone(), cluster.file.cluster_id.to_string());
    let inspected = oknoctl(&cluster, &["recover", "--data-dir", text(&data)]).await.done();
    let made = oknoctl(&cluster, &["recover", "--data-dir", text(&data), "--confirm", &old]).await.done();
    assert_eq!([&inspected["missing_files"], &made["missing_files"]], [&json!([lacking.id]); 2]);
    verify_reports_files(&cluster, &files[3]);

    cluster.refound(4, made["cluster"].as_str().and_then(|id| id.parse().ok()).expect("a cluster id"));
    cluster.start_node(4);
    cluster.wait_ready().await;
    cluster.assert_files(&files).await;
    assert_eq!(missing(&cluster, 4).await, json!([lacking.id]));
    // The document is scanned and uploaded again.
    lacking.upload(&cluster.officer()).await.expect("taken");
    cluster.assert_files(&[lacking]).await;

    // The only replica is corrupted. It counts as missing, and an intact upload replaces it.
    let TestFile { id, bytes } = files[3].clone();
    corrupt(&cluster, &files[3]);
    cluster.check_download(4, &files[3]).await.expect_err("no wrong byte is given");
    assert_eq!(missing(&cluster, 4).await, json!([id]));
    let back = proto::ReturnFileRequest { id, offset: 0, data: bytes.into(), last: true };
    assert!(cluster.admin().call(back).await.expect("taken").done);
    assert_eq!(missing(&cluster, 4).await, json!([]));
    cluster.assert_files(&files).await;
}

/// Flips a bit of node 4's replica; a second call restores it.
fn corrupt(cluster: &Cluster, file: &TestFile) {
    let path = cluster.replica_path(4, file);
    let mut bytes = fs::read(&path).expect("readable");
    bytes[100_000] ^= 1;
    fs::write(&path, bytes).expect("written");
}

/// `okno verify` of the stopped node 4, which lacks one of six files.
fn verify_reports_files(cluster: &Cluster, file: &TestFile) {
    let verify = || {
        let output = okno(&["verify", "--config", text(&cluster.entry(4).settings)]);
        (output.status.success(), serde_json::from_slice::<Value>(&output.stdout).expect("a report"))
    };
    let (sound, report) = verify();
    assert_eq!((sound, &report["files"]), (true, &json!({"named": 6, "lacking": 1, "read": 5})), "{report}");
    corrupt(cluster, file);
    let (sound, report) = verify();
    assert!(!sound && report["faults"].to_string().contains(&file.id), "{report}");
    corrupt(cluster, file);
}
