//! Tests backups of a running cluster, and restoring after all its nodes are lost (R-R6, R-R7).

use okno_client::{CallOptions, v1 as proto};
use okno_e2e::{PATIENCE, cluster::Cluster, desk, eventually, load::Load, members::names, people};
use serde_json::Value;
use sha2::{Digest, Sha256};
use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};
use uuid::Uuid;

/// A publicly known age key pair, for tests only.
const SECRET: &str = "AGE-SECRET-KEY-1GQ9778VQXMMJVE8SK7J6VT8UJ4HDQAJUVSFCWCM02D8GEWQ72PVQ2Y5J33";
const PUBLIC: &str = "age1t7rxyev2z3rw82stdlrrepyc39nvn86l5078zqkf5uasdy86jp6svpy7pa";
/// Time limit for archiving the log. The promise is 10 s; tests running in parallel get more.
const ARCHIVED_WITHIN: Duration = Duration::from_secs(40);

async fn oknoctl(cluster: &Cluster, arguments: &[&str]) -> Result<Value, String> {
    okno_e2e::members::oknoctl(cluster, arguments).await.result()
}

fn text(path: &Path) -> &str {
    path.to_str().expect("temporary folders have plain names")
}

/// A cluster whose nodes share a target, encrypted for the operator.
struct BackupCluster {
    cluster: Cluster,
    target: PathBuf,
    secret: PathBuf,
}

impl BackupCluster {
    async fn start() -> Self {
        let mut cluster = Cluster::prepare(3);
        let (target, secret) = (cluster.scratch().join("target"), cluster.scratch().join("operator.key"));
        fs::write(&secret, SECRET).expect("written");
        cluster.set("backup", "target", text(&target));
        cluster.set("backup", "recipients", vec![PUBLIC]);
        // The temporary target is on the same disk as the data.
        cluster.set("backup", "same_medium", true);
        // The log is compacted long before the first backup finishes; the archive must still continue from
        // that backup.
        cluster.set("raft", "keep_log_entries", 100);
        // The backup includes about 300 MB of programs, so disable throttling.
        cluster.set("backup", "rate", "0B");
        oknoctl(&cluster, &["backup", "init", "--target", text(&target)]).await.expect("prepared");
        cluster.start_all();
        cluster.wait_ready().await;
        cluster.fill().await;
        Self { cluster, target, secret }
    }

    /// Waits until the log is archived up to `index`.
    async fn archived(&self, index: u64) {
        eventually(&format!("the log archived up to {index}"), ARCHIVED_WITHIN, async || {
            let listed = oknoctl(&self.cluster, &["backup", "list", "--target", text(&self.target)]).await?;
            let reached = listed["backups"].as_array().and_then(|all| all.last()?["archived_to"].as_u64());
            if reached >= Some(index) { Ok(()) } else { Err(format!("{reached:?}")) }
        })
        .await;
    }
}

#[tokio::test]
async fn all_hosts_are_lost_and_a_point_in_time_is_restored() {
    let mut room = BackupCluster::start().await;
    let officer = room.cluster.officer();
    let load = Load::start(&room.cluster, 8);
    load.progress(300).await;
    // The cluster's first scheduled backup may be under way, and then it holds the lease.
    let made = eventually("a backup under load", ARCHIVED_WITHIN, async || {
        let made = oknoctl(&room.cluster, &["backup", "now"]).await;
        assert!(made.as_ref().err().is_none_or(|error| error.contains("BACKUP_BUSY")), "{made:?}");
        made
    })
    .await;
    let backup = made["backup"]["id"].as_str().expect("an id").to_owned();
    assert_eq!(made["backup"]["encrypted"], true);
    load.progress(300).await;
    // Make a call whose remembered reply is only in the archive, not in the backup.
    let id = okno_client::new_request_id();
    let open = |number| {
        let mut request = desk::open(people::QUIET_OFFICE, number);
        request.meta =
            Some(proto::RequestMeta { request_id: id.to_string(), attempt: 1, ..Default::default() });
        request
    };
    let first = officer.client.call(open(1)).await.expect("opened").response;
    let ledger = load.finish().await;
    let placed = room.cluster.admin().call(proto::PlaceMarkerRequest { meta: None }).await.expect("placed");
    let moment = placed.marker_index;
    let digest = eventually("the digest at the chosen moment", ARCHIVED_WITHIN, async || {
        let digests =
            room.cluster.admin().call(proto::GetDigestsRequest {}).await.map_err(|e| e.to_string())?;
        let found = digests.members.into_iter().find(|m| m.marker_index == moment).map(|m| m.digest);
        found.ok_or("none yet".to_owned())
    })
    .await;
    // These changes follow the restore point and must not be restored.
    let later = officer.open(2).await.expect("opened");
    let on_paper = officer.take_ticket(people::QUIET_OFFICE, "").await.expect("given");
    let leader = room.cluster.leader().await;
    let end = room.cluster.status(leader).await.expect("answers").applied_index;
    room.archived(end).await;

    room.cluster.kill_all();
    for node in room.cluster.ids() {
        fs::remove_dir_all(&room.cluster.entry(node).data).expect("lost");
    }
    let (target, secret) = (text(&room.target).to_owned(), text(&room.secret).to_owned());
    let unread = oknoctl(&room.cluster, &["backup", "verify", "--target", &target]).await;
    assert!(unread.expect_err("sealed").contains("--identity"));
    let verify = ["backup", "verify", "--target", &target, "--identity", &secret, &backup];
    let verified = oknoctl(&room.cluster, &verify).await.expect("whole");
    assert!(verified["archived_to"].as_u64() >= Some(end), "{verified}");

    let cluster_id = Uuid::new_v4().to_string();
    let members: Vec<String> =
        room.cluster.file.nodes.iter().map(|node| format!("{}={}", node.id, node.peers)).collect();
    let (until, members) = (moment.to_string(), members.join(","));
    let to: Vec<String> = room
        .cluster
        .file
        .nodes
        .iter()
        .flat_map(|node| ["--to".to_owned(), format!("{}={}", node.id, text(&node.data))])
        .collect();
    let mut restore = vec!["restore", "--from", &target, "--identity", &secret, "--until", &until];
    restore.extend(["--members", &members, "--new-cluster", &cluster_id]);
    restore.extend(to.iter().map(String::as_str));
    let restored = oknoctl(&room.cluster, &restore).await.expect("restored");
    assert_eq!(restored["index"], moment);
    assert_eq!(restored["digest"], digest.as_str(), "what comes back is what was there");
    let again = oknoctl(&room.cluster, &restore).await.expect_err("a node lives there now");
    assert!(again.contains("is not empty"), "{again}");
    for node in room.cluster.ids() {
        room.cluster.assert_verified(node);
    }

    room.cluster.set("cluster", "id", cluster_id.as_str());
    room.cluster.start_all();
    room.cluster.wait_ready().await;
    ledger.assert_on(&room.cluster, &room.cluster.ids()).await;
    let officer = room.cluster.officer();
    assert!(officer.case(&later).await.is_err(), "what came behind the moment is not there");
    // Numbering skips ahead, so that a lost ticket's number is not given to another visitor.
    let ticket = officer.take_ticket(people::QUIET_OFFICE, "").await.expect("given");
    assert_ne!(ticket.number, on_paper.number);
    assert_eq!(ticket.number, "У501");
    // The same request is answered as before, and once.
    let options = CallOptions::default();
    let repeated = officer.client.call_with(open(1), options).await.expect("remembered").response;
    assert_eq!(repeated.case_id, first.case_id);
    // Clients go on.
    let load = Load::start(&room.cluster, 4);
    load.progress(100).await;
    let more = load.finish().await;
    more.assert_on(&room.cluster, &room.cluster.ids()).await;
    room.cluster.assert_alike().await;
}

#[tokio::test]
async fn a_follower_backs_up_by_itself_and_another_goes_on_with_the_archive() {
    let mut room = BackupCluster::start().await;
    // The first backup is due immediately.
    let made_by = eventually("a backup nobody asked for", ARCHIVED_WITHIN, async || {
        let listed = oknoctl(&room.cluster, &["backup", "list"]).await?;
        listed["backups"][0]["node_id"].as_u64().ok_or("none yet".to_owned())
    })
    .await;
    let leader = room.cluster.leader().await;
    println!("node {made_by} backed up, node {leader} leads");
    let officer = room.cluster.officer();
    let case = officer.open(1).await.expect("opened");
    officer.add(&case, "before").await.expect("added");
    let applied = room.cluster.status(leader).await.expect("answers").applied_index;
    room.archived(applied).await;
    // Whichever node is killed, the other two keep serving and archiving.
    for node in room.cluster.ids() {
        room.cluster.kill(node);
        officer.add(&case, &format!("while node {node} is away")).await.expect("added");
        let leader = room.cluster.leader().await;
        let applied = room.cluster.status(leader).await.expect("answers").applied_index;
        room.archived(applied).await;
        room.cluster.start_node(node);
        room.cluster.wait_ready().await;
    }
    let backups = oknoctl(&room.cluster, &["backup", "list"]).await.expect("listed");
    assert_eq!(backups["backups"].as_array().map(Vec::len), Some(1), "nobody made a second one: {backups}");
    let verify = ["backup", "verify", "--target", text(&room.target), "--identity", text(&room.secret)];
    oknoctl(&room.cluster, &verify).await.expect("whole, without a gap");
}

/// Starts one node that keeps 30 unencrypted backups. Returns it, its target, and its folder there.
async fn single_node() -> (Cluster, PathBuf, PathBuf) {
    let mut cluster = Cluster::prepare(1);
    let target = cluster.scratch().join("target");
    cluster.set("backup", "target", text(&target));
    cluster.set("backup", "same_medium", true);
    cluster.set("backup", "rate", "0B");
    cluster.set("backup", "keep_last", 30);
    oknoctl(&cluster, &["backup", "init", "--target", text(&target)]).await.expect("prepared");
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    let folder = target.join(cluster.file.cluster_id.to_string());
    (cluster, target, folder)
}

async fn back_up(cluster: &Cluster) {
    eventually("a backup", PATIENCE, async || oknoctl(cluster, &["backup", "now"]).await).await;
}

#[tokio::test]
async fn nothing_is_pruned_while_the_policy_is_unreadable() {
    let (mut cluster, target, folder) = single_node().await;
    for visitor in 0..4 {
        cluster.officer().open(visitor).await.unwrap();
        back_up(&cluster).await;
    }
    cluster.terminate(1).await;
    let (policy, copy) = (folder.join("policy.json"), cluster.scratch().join("copy"));
    oknoctl(&cluster, &["backup", "init", "--target", text(&copy)]).await.unwrap();
    let backups = names(&folder.join("backups"));
    let assert_refused = async || {
        let prune = ["backup", "prune", "--target", text(&target)];
        let swapped = ["backup", "pull", "--from", text(&copy), "--to", text(&target)];
        for command in [&prune[..], &swapped] {
            let error = oknoctl(&cluster, command).await.unwrap_err();
            assert!(error.contains(text(&policy)), "{error}");
            assert_eq!(names(&folder.join("backups")), backups);
        }
    };
    fs::write(&policy, &fs::read(&policy).unwrap()[..20]).unwrap();
    assert_refused().await;
    // Reading a folder fails even for root.
    fs::remove_file(&policy).unwrap();
    fs::create_dir(&policy).unwrap();
    assert_refused().await;

    // A record that is missing, or wrong but readable, deletes nothing until the operator states a policy.
    fs::remove_dir(&policy).unwrap();
    let prune = ["backup", "prune", "--target", text(&target)];
    assert!(oknoctl(&cluster, &prune).await.unwrap_err().contains("policy.json"));
    oknoctl(&cluster, &[&prune[..], &["--keep-monthly", "24"]].concat()).await.unwrap_err();
    fs::write(&policy, r#"{"last": 0, "daily": 7, "weekly": 5, "monthly": 12}"#).unwrap();
    assert!(oknoctl(&cluster, &prune).await.unwrap_err().contains("policy.json"));
    assert_eq!(names(&folder.join("backups")), backups);
    oknoctl(&cluster, &[&prune[..], &["--keep-last", "3"]].concat()).await.unwrap();
    assert_eq!(names(&folder.join("backups")).len(), 3);
}

#[tokio::test]
async fn a_large_index_of_files_keeps_its_entries() {
    let (cluster, _, folder) = single_node().await;
    let content = "Заявление".as_bytes();
    let id = hex::encode(Sha256::digest(content));
    let partition = folder.join("files/plain").join(&id[..2]);
    // Leading zeros give two entries the size of half a million, at a fraction of the cost.
    let old = [1, 2].map(|n| format!("{}{n:062}", &id[..2]));
    let lines =
        old.each_ref().map(|id| format!("{id} {}1000000 whole 1 {id}\n", "0".repeat(33 << 20))).concat();
    fs::create_dir_all(&partition).unwrap();
    let (staged, index) = (cluster.scratch().join("index"), partition.join("index"));
    fs::write(&staged, format!("{lines}{}\n", hex::encode(Sha256::digest(&lines)))).unwrap();
    fs::rename(staged, &index).unwrap();

    cluster.officer().client.upload_file(people::QUIET_OFFICE, "1.txt", content).await.unwrap();
    back_up(&cluster).await;
    let index = fs::read_to_string(index).unwrap();
    assert_eq!([&old[0], &old[1], &id].map(|id| index.contains(id)), [true; 3]);
}
