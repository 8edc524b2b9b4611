//! Tests backups and old files in buckets on real nodes. The drill `bucket-lost` covers every fault of a bucket.

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    bucket::{Fault, StandIn, arguments, empty_place, has_object},
    cluster::Cluster,
    erased, eventually,
    files::{PREFIX, TestFile},
    members::oknoctl,
    people::QUIET_OFFICE,
    queue,
};
use serde_json::json;

const SCAN: &[u8] = include_bytes!("../../samples/page.jpg");

/// Waits until the target has a backup, and the log and files up to the present.
async fn wait_archived(cluster: &Cluster, target: [&str; 4]) {
    let index = cluster.status(cluster.leader().await).await.expect("it runs").applied_index;
    eventually("the backups have caught up", PATIENCE, async || {
        let listed = oknoctl(cluster, &[&["backup", "list"][..], &target].concat()).await.result()?;
        let reached = ["archived_to", "files_to"].map(|what| listed["backups"][0][what].as_u64());
        if reached.iter().all(|to| *to >= Some(index)) {
            Ok(())
        } else {
            Err(format!("{reached:?} of {index}"))
        }
    })
    .await;
}

/// Opens a case with one scan, and returns the case's id and the scan. `number` makes the scan unique.
async fn case_with_scan(cluster: &Cluster, number: u8) -> (String, TestFile) {
    let (officer, name, bytes) = (cluster.officer(), "page.jpg".to_owned(), [SCAN, &[number]].concat());
    let case_id = erased::open(&officer).await;
    let document = officer.add(&case_id, "passport").await.expect("added");
    let id = officer.client.upload_file(QUIET_OFFICE, &name, &bytes).await.expect("uploaded").id;
    let files = vec![proto::NamedFile { id: id.clone(), name }];
    officer
        .call(proto::AddScanRequest { meta: None, case_id: case_id.clone(), document, files })
        .await
        .expect("added");
    (case_id, TestFile { id, bytes })
}

#[tokio::test]
async fn old_files_live_in_a_bucket_through_a_fault_an_erasure_a_new_member_a_restore_and_its_loss() {
    let (scans, (backups, _server)) = (StandIn::start(), empty_place());
    let (target, from) = (arguments("--target", &backups), arguments("--from", &backups));
    let mut cluster = Cluster::prepare(3);
    cluster.move_files_at_once(&scans.section("scans"));
    cluster.set_bucket("backup", &backups);
    cluster.set("backup", "rate", "0B");

    scans.set_fault(Fault::IgnoresConditions);
    let careless = scans.section("backups");
    let refused =
        oknoctl(&cluster, &[&["backup", "init"][..], &arguments("--target", &careless)].concat()).await;
    assert!(refused.code == 1 && refused.error.contains("ignores conditional writes"), "{refused:?}");
    let keyless = oknoctl(&cluster, &["backup", "init", "--target", &backups.url]).await;
    assert!(keyless.code == 2 && keyless.error.contains("--bucket-credentials"), "{keyless:?}");
    oknoctl(&cluster, &[&["backup", "init"][..], &target].concat()).await.done();

    // While the bucket is full, files are received and stay on the nodes.
    scans.set_fault(Fault::Full);
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    wait_archived(&cluster, target).await;
    let files = [cluster.test_file(1, 700_000).await, cluster.test_file(2, 100).await];
    let (case, scan) = case_with_scan(&cluster, 1).await;
    let (later_case, later_scan) = case_with_scan(&cluster, 2).await;
    cluster.wait_alarm_cause("BUCKET_FAILS", Some("is full"), PATIENCE).await.expect("raised");
    cluster.assert_files(&files).await;

    scans.set_fault(Fault::None);
    cluster.wait_evicted(&files, PATIENCE).await;
    cluster.wait_alarm_cause("BUCKET_FAILS", None, PATIENCE).await.expect("cleared");
    assert!(files.iter().all(|file| has_object(&scans, file)));
    for (key, bytes) in scans.objects("") {
        assert!(memchr::memmem::find(&bytes, PREFIX).is_none(), "{key} is plain");
    }

    // An erasure deletes its file from the bucket at once, although a backup names it.
    for one in [&scan, &later_scan] {
        cluster.wait_evicted(std::slice::from_ref(one), PATIENCE).await;
        assert!(has_object(&scans, one));
    }
    let before_erasure =
        cluster.status(cluster.leader().await).await.expect("it runs").applied_index.to_string();
    erased::erase(&cluster, &case).await;
    eventually("the object is deleted", PATIENCE, async || {
        (!has_object(&scans, &scan)).then_some(()).ok_or("not yet")
    })
    .await;

    // A new member votes without the files, and serves them from the bucket.
    cluster.make_joiner(4);
    cluster.start_node(4);
    cluster.add_voter(4, PATIENCE).await;
    assert_eq!(cluster.metric(4, "okno_files_fetched_total").await, Ok(0.0));
    for file in &files {
        cluster.check_download(4, file).await.expect("it is served");
    }

    // A restore from the other bucket needs no files either. Its state still names the erased scan.
    wait_archived(&cluster, target).await;
    cluster.kill_all();
    cluster.retire(4);
    cluster.ids().into_iter().for_each(|node| cluster.wipe(node));
    let id = uuid::Uuid::new_v4().to_string();
    let to: Vec<String> =
        cluster.file.nodes.iter().map(|node| format!("--to={}={}", node.id, node.data.display())).collect();
    let mut restore =
        [&["restore", "--members", cluster.founders(), "--new-cluster", &id][..], &from].concat();
    restore.extend(["--until", before_erasure.as_str()]);
    restore.extend(to.iter().map(String::as_str));
    // A killed node may have held the lease for a backup, which then has to expire.
    let restored =
        eventually("a restore", PATIENCE, async || oknoctl(&cluster, &restore).await.result()).await;
    assert_eq!((&restored["blobs"], &restored["blobs_in_bucket"]), (&json!(0), &json!(4)), "{restored}");
    cluster.set("cluster", "id", id.as_str());
    // A backup of the new cluster would only take time.
    cluster.set("backup.bucket", "url", "");
    // The old cluster then owns the bucket for an hour.
    cluster.set("files", "orphans_kept", "7d");
    cluster.start_all();
    cluster.wait_ready().await;
    assert_eq!(oknoctl(&cluster, &["backup", "missing-files"]).await.done()["missing"], json!([]));
    cluster.check_download(2, &files[1]).await.expect("it is served");

    // A purge does not report success while an erased scan has to stay in the bucket.
    erased::erase(&cluster, &later_case).await;
    let purge = oknoctl(&cluster, &["--node", "1", "privacy", "purge"]).await;
    assert!(purge.code == 3 && purge.error.contains("прежний кластер"), "{purge:?}");
    assert!(has_object(&scans, &later_scan) && !has_object(&scans, &scan));
    for node in cluster.ids() {
        assert!(!cluster.log(node).contains("BUCKET_DAMAGED"), "node {node} missed the erased scan");
    }

    // The bucket loses a file that no node has. The copy that the backups kept refills it.
    scans.lose(&format!("scans/files/{}/{}", &files[0].id[..2], files[0].id));
    let lost = cluster.check_download(1, &files[0]).await.expect_err("it is lost");
    assert!(lost.contains("FILE_OUT_OF_REACH"), "{lost}");
    cluster.wait_alarm_cause("BUCKET_DAMAGED", Some(&files[0].id), PATIENCE).await.expect("raised");
    assert_eq!(oknoctl(&cluster, &[&["restore-files"][..], &from].concat()).await.done()["brought"], 1);
    cluster.wait_alarm_cause("BUCKET_DAMAGED", None, PATIENCE).await.expect("cleared");
    eventually("the object is back", PATIENCE, async || {
        has_object(&scans, &files[0]).then_some(()).ok_or("not yet")
    })
    .await;
    cluster.check_download(3, &files[0]).await.expect("it is served");
}
