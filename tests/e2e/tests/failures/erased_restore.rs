//! Neither a restore to an earlier moment nor the recovery of a lagging node brings an erased person back, and the
//! history of another case stays provable (R-R7, R-S7, R-I21).

use okno_client::{Class, v1 as proto};
use okno_e2e::{PATIENCE, cluster::Cluster, desk, erased, eventually, members::oknoctl, people, queue};
use serde_json::Value;
use std::{collections::BTreeSet, fs, path::Path, time::Duration};
use uuid::Uuid;

/// The first backup copies the programs at the lowest priority, so it is slow on a busy host.
const BACKUP_WITHIN: Duration = Duration::from_secs(300);

fn text(path: &Path) -> &str {
    path.to_str().expect("temporary folders have plain names")
}

/// Waits until some node's alarm of this kind has a reason that contains `part`.
async fn wait_alarm(cluster: &Cluster, kind: &str, part: &str) {
    let admin = cluster.admin();
    eventually(kind, PATIENCE, async || {
        let listed = admin.call(proto::ListAlarmsRequest {}).await.map_err(|error| error.to_string())?;
        let raised = listed.alarms.iter().any(|alarm| alarm.kind == kind && alarm.reason.contains(part));
        raised.then_some(()).ok_or(format!("{listed:?}"))
    })
    .await;
}

/// Adds a document to a case, and returns the verified export of its history.
async fn extend_and_prove(cluster: &Cluster, case: &str, reference: &str) -> Value {
    cluster.officer().add(case, reference).await.expect("added");
    let export = ["case", "proof", case];
    let history = eventually("an export", PATIENCE, async || oknoctl(cluster, &export).await.result()).await;
    let file = cluster.scratch().join("history.json");
    fs::write(&file, history.to_string()).expect("written");
    oknoctl(cluster, &["proof", "verify", text(&file)]).await.done()
}

/// Checks a new cluster from its start: the cases are erased again, on every node and in every byte.
async fn assert_erased_again(cluster: &Cluster, cases: &[&str]) {
    for node in cluster.ids() {
        for case in cases {
            erased::check_absent(cluster, node, case).await.unwrap();
        }
    }
    let request = proto::ListErasuresRequest { sheets: true, ..Default::default() };
    let listed = cluster.admin().call(request).await.expect("listed");
    let reason = "Повторно после восстановления: прежде уничтожено ";
    let days: Vec<_> =
        listed.log_extract.split(reason).skip(1).filter_map(|rest| rest.split('<').next()).collect();
    assert!(days.len() == cases.len() && days.iter().all(|day| day.len() == "02.03.2026".len()), "{days:?}");
    let found: BTreeSet<_> = listed
        .records
        .iter()
        .map(|record| (record.case_id.as_str(), record.erasure.as_ref().map(|one| one.ground.as_str())))
        .collect();
    assert_eq!(found, cases.iter().map(|case| (*case, Some("restore"))).collect());
}

/// Takes the steps of the client manual's "After a restore".
async fn assert_resynchronises(cluster: &Cluster, own: proto::OpenCaseResponse) {
    let portal = cluster.desk("portal", "region");
    let watch = |resume_token| {
        let request = proto::WatchCasesRequest { resume_token, ..Default::default() };
        okno_client::CaseWatch::new(portal.client.clone(), request)
    };
    assert_eq!(
        watch(own.meta.expect("a token").resume_token).next().await.unwrap_err().reason(),
        "PAGE_TOKEN_STALE"
    );
    let listed = portal.call(proto::ListCasesRequest::default()).await.expect("listed");
    assert_eq!(Vec::from_iter(listed.cases.iter().map(|case| &case.case_id)), [&own.case_id]);
    cluster.officer().add(&own.case_id, "after the restore").await.expect("added");
    let mut watch = watch(listed.meta.expect("a token").resume_token);
    loop {
        if let Some(proto::watch_cases_response::Change::Changed(one)) =
            watch.next().await.expect("an update").change
            && one.event.is_some_and(|event| event.kind == "document_added")
        {
            return assert_eq!(one.case_id, own.case_id);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_restore_and_no_recovery_brings_an_erased_person_back() {
    let mut cluster = Cluster::prepare(3);
    let target = cluster.scratch().join("target");
    cluster.set("backup", "target", text(&target));
    cluster.set("backup", "same_medium", true);
    cluster.set("backup", "rate", "0B");
    cluster.set("encryption", "alarm", true);
    oknoctl(&cluster, &["backup", "init", "--target", text(&target)]).await.done();
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    wait_alarm(&cluster, "DATA_UNENCRYPTED", "backup.recipients").await;

    let officer = cluster.officer();
    let (kept, early) = (officer.open(1).await.expect("opened"), erased::open(&officer).await);
    extend_and_prove(&cluster, &kept, "before the backup").await;
    officer.add(&kept, "after the first checkpoint").await.expect("added");
    let portal = cluster.desk("portal", "region");
    let own = portal.call(okno_e2e::desk::open(okno_e2e::people::QUIET_OFFICE, 2)).await.expect("opened");
    let survivor = cluster.follower().await;
    let moment = cluster.status(cluster.leader().await).await.expect("a status").applied_index;
    cluster.wait_applied(survivor, moment).await;
    let backup = ["--node", &survivor.to_string(), "backup", "now"];
    let made =
        eventually("a backup", BACKUP_WITHIN, async || oknoctl(&cluster, &backup).await.result()).await;
    let backup = made["backup"]["id"].as_str().expect("an id");

    // The survivor and the backup know neither the second case nor any erasure.
    cluster.kill(survivor);
    let late = erased::open(&officer).await;
    erased::erase(&cluster, &early).await;
    erased::wait_recorded(&target, &early).await;
    let unmounted = cluster.scratch().join("unmounted");
    fs::rename(&target, &unmounted).expect("moved");
    erased::erase(&cluster, &late).await;
    wait_alarm(&cluster, "ERASURE_LEDGER_BEHIND", "not a backup target").await;
    // A writer that had the target open may have made its directories again.
    drop(fs::remove_dir_all(&target));
    fs::rename(&unmounted, &target).expect("moved");
    erased::wait_recorded(&target, &late).await;
    assert_eq!(erased::traces(&target.join("erasures")), Vec::<std::path::PathBuf>::new());
    extend_and_prove(&cluster, &kept, "after the erasures").await;

    cluster.kill_all();
    let (survivors_data, aside) = (cluster.entry(survivor).data.clone(), cluster.scratch().join("aside"));
    fs::rename(&survivors_data, &aside).expect("moved");
    let (old_id, new_id) = (cluster.file.cluster_id.to_string(), Uuid::new_v4().to_string());
    let mut restore = ["restore", "--from", text(&target), "--backup", backup, "--until", "backup"]
        .map(String::from)
        .to_vec();
    restore.extend(["--members", cluster.founders(), "--new-cluster", &new_id].map(String::from));
    for node in cluster.ids() {
        if node != survivor {
            cluster.wipe(node);
        }
        restore.extend(["--to".to_owned(), format!("{node}={}", text(&cluster.entry(node).data))]);
    }
    let restored = oknoctl(&cluster, &restore.iter().map(String::as_str).collect::<Vec<_>>()).await.done();
    assert_eq!(restored["erasures_pending"], true);
    assert!(!erased::traces(&survivors_data).is_empty(), "the search finds the person in the backup's data");
    // The new cluster has no target, so the restore itself must have brought the ledger.
    cluster.set("cluster", "id", new_id.as_str());
    cluster.set("backup", "target", "");
    cluster.start_all();
    assert_erased_again(&cluster, &[&early, &late]).await;
    assert_resynchronises(&cluster, own).await;
    let proved = extend_and_prove(&cluster, &kept, "after the restore").await;
    let checkpoints = proved["checkpoints"].as_array().expect("checkpoints");
    assert!(checkpoints.iter().any(|one| one["restored_after"][0] == restored["index"]), "{proved}");
    cluster.assert_alike().await;

    cluster.kill_all();
    cluster.wipe(survivor);
    fs::rename(&aside, &survivors_data).expect("moved");
    let recover = ["recover", "--data-dir", text(&survivors_data), "--confirm", &old_id];
    let recovered = oknoctl(&cluster, &recover).await.done();
    assert!(
        !erased::traces(&survivors_data).is_empty(),
        "the search finds the person in the survivor's data"
    );
    cluster.refound(survivor, recovered["cluster"].as_str().expect("an id").parse().expect("a UUID"));
    cluster.set("backup", "target", text(&target));
    // The node only reads the ledger. The purge below would wait for a first backup, which copies the programs again.
    cluster.set("backup", "same_medium", false);
    cluster.set("backup", "archive", false);
    // The survivor's data has no erasure, but without the ledger it cannot know that there was none.
    fs::rename(&target, &unmounted).expect("moved");
    cluster.start_node(survivor);
    eventually("the node waits for the ledger", PATIENCE, async || {
        cluster.log(survivor).contains("the ledger cannot be read").then_some(()).ok_or("it does not")
    })
    .await;
    let read = proto::GetCaseRequest { read: desk::local(), case_id: early.clone() };
    let closed = cluster.desk_at(survivor, "operator", people::OFFICER).once(read).await.unwrap_err();
    assert_eq!(closed.class(), Class::NotApplied, "{closed}");
    fs::rename(&unmounted, &target).expect("moved");
    erased::check_hidden(&cluster, survivor, &early).await.unwrap();
    // The database that the recovery set aside stays for a day, unless an operator purges the node.
    let kept_aside = survivors_data.join(format!("before-recovery-{}", recovered["last_index"]));
    assert!(kept_aside.is_dir(), "{recovered}");
    oknoctl(&cluster, &["--node", &survivor.to_string(), "privacy", "purge"]).await.done();
    assert_erased_again(&cluster, &[&early, &late]).await;
    extend_and_prove(&cluster, &kept, "after the recovery").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_verifies_what_its_restore_has_not_before_any_backup() {
    use okno_storage::{
        engine::{Batch, Cf, Engine, Sync},
        keys,
        rocks::RocksEngine,
    };
    let mut cluster = Cluster::prepare(1);
    let (target, data) = (cluster.scratch().join("target"), cluster.entry(1).data.clone());
    cluster.set("backup", "target", text(&target));
    cluster.set("backup", "same_medium", true);
    cluster.set("backup", "rate", "0B");
    oknoctl(&cluster, &["backup", "init", "--target", text(&target)]).await.done();
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    let (kept, gone) = (cluster.officer().open(1).await.unwrap(), erased::open(&cluster.officer()).await);
    let made =
        eventually("a backup", BACKUP_WITHIN, async || oknoctl(&cluster, &["backup", "now"]).await.result())
            .await;
    erased::erase(&cluster, &gone).await;
    erased::wait_recorded(&target, &gone).await;

    eventually("a backup", BACKUP_WITHIN, async || oknoctl(&cluster, &["backup", "now"]).await.result())
        .await;
    cluster.kill_all();
    let (founders, aside, to) =
        (cluster.founders().to_owned(), cluster.scratch().join("aside"), format!("1={}", text(&data)));
    let restore = [
        "restore",
        "--from",
        text(&target),
        "--backup",
        made["backup"]["id"].as_str().unwrap(),
        "--until",
        "backup",
        "--verify-later",
        "--members",
        &founders,
        "--to",
        &to,
    ];
    fs::rename(target.join("erasures"), &aside).unwrap();
    cluster.wipe(1);
    let refused = async |arguments: &[&str]| {
        let said = oknoctl(&cluster, arguments).await.result().unwrap_err();
        assert!(said.contains("lacks the erasures"), "{said}");
    };
    refused(&[&restore[..], &["--later", "ignore"]].concat()).await;
    // On a target of an earlier release, only the later history shows the loss.
    fs::remove_file(target.join(cluster.file.cluster_id.to_string()).join("erased.json")).unwrap();
    refused(&restore).await;
    fs::rename(&aside, target.join("erasures")).unwrap();

    let first = cluster.file.cluster_id.to_string();
    for is_damaged in [true, false] {
        cluster.kill_all();
        cluster.wipe(1);
        let restored = oknoctl(&cluster, &[&restore[..], &["--of", &first]].concat()).await.done();
        assert_eq!(restored["digest"], Value::Null);
        if is_damaged {
            let mut batch = Batch::default();
            batch.delete(Cf::Journal, keys::journal(1).to_vec());
            RocksEngine::open(data.join("db"), &Default::default()).unwrap().write(batch, Sync::Yes).unwrap();
        }
        cluster.set("cluster", "id", restored["cluster"].as_str().unwrap());
        cluster.start_all();
        erased::check_hidden(&cluster, 1, &gone).await.unwrap();
        cluster.officer().case(&kept).await.unwrap();
        let backup = async || oknoctl(&cluster, &["backup", "now"]).await.result();
        if is_damaged {
            wait_alarm(&cluster, "RESTORE_DAMAGED", "rows between 0 and 2 are missing").await;
            assert!(backup().await.unwrap_err().contains("BACKUP_BUSY"));
            // The way out keeps the work that the damaged cluster has done.
            let new = cluster.officer().open(2).await.unwrap();
            super::lineage::archived(&cluster).await;
            let way_out = ["--of", restored["cluster"].as_str().unwrap(), "--backup", restore[4]];
            super::lineage::restore(&mut cluster, text(&target), &way_out).await;
            cluster.officer().case(&new).await.unwrap();
            erased::check_hidden(&cluster, 1, &gone).await.unwrap();
        } else {
            eventually("a backup", BACKUP_WITHIN, backup).await;
        }
    }
}
