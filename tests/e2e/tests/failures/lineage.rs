//! A restore reviews every cluster that came after the restored one (R-R7).

use okno_client::v1;
use okno_e2e::{PATIENCE, accounts, channel, cluster::Cluster, eventually, members::oknoctl, queue};
use serde_json::Value;

const OPERATOR: v1::AccountKind = v1::AccountKind::Operator;

/// Waits until the archive of the running single node has all that it has applied. Returns that index.
pub(super) async fn archived(cluster: &Cluster) -> u64 {
    let applied = cluster.status(1).await.expect("the node answers").applied_index;
    eventually("the archive", PATIENCE, async || {
        let index = cluster.metric(1, "okno_archive_index").await;
        if index.as_ref().is_ok_and(|index| *index >= applied as f64) {
            Ok(applied)
        } else {
            Err(format!("{index:?}"))
        }
    })
    .await
}

/// Restores the single node by the plan that the command makes of `choice`, and starts it.
pub(super) async fn restore(cluster: &mut Cluster, target: &str, choice: &[&str]) -> Value {
    cluster.kill_all();
    cluster.wipe(1);
    let (members, to) = (cluster.founders().to_owned(), format!("1={}", cluster.entry(1).data.display()));
    let common = ["restore", "--from", target, "--members", &members];
    let plan = oknoctl(cluster, &[&common[..], choice, &["--plan"]].concat()).await.done();
    assert!(std::fs::read_dir(&cluster.entry(1).data).map_or(true, |mut all| all.next().is_none()));
    let ([id, of, backup], index) =
        (["cluster", "of", "backup"].map(|key| plan[key].as_str().unwrap()), plan["index"].to_string());
    let planned = ["--of", of, "--backup", backup, "--until", &index, "--new-cluster", id, "--to", &to];
    let restored = oknoctl(cluster, &[&common[..], &planned].concat()).await.done();
    cluster.set("cluster", "id", id);
    cluster.start_all();
    cluster.wait_ready().await;
    restored
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_restore_keeps_the_withdrawals_of_the_first_restored_cluster_and_lists_its_work() {
    let mut cluster = Cluster::prepare(1);
    let (target, first) =
        (cluster.scratch().join("target").display().to_string(), cluster.file.cluster_id.to_string());
    cluster.set("backup", "target", target.as_str());
    cluster.set("backup", "same_medium", true);
    cluster.set("backup", "rate", "0B");
    cluster.set("backup", "archive_every", "200ms");
    oknoctl(&cluster, &["backup", "init", "--target", &target]).await.done();
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    for id in ["leaver", "stayer"] {
        accounts::hire(&cluster, id, "Примерова Анна", "officer").await;
    }
    eventually("a backup", PATIENCE, async || oknoctl(&cluster, &["backup", "now"]).await.result()).await;
    cluster.officer().open(1).await.unwrap();
    let moment = archived(&cluster).await.to_string();

    let second = restore(&mut cluster, &target, &[]).await["cluster"].as_str().unwrap().to_owned();
    let admin = cluster.admin();
    admin
        .call(v1::CloseAccountRequest { meta: None, kind: OPERATOR.into(), id: "leaver".into() })
        .await
        .unwrap();
    admin.call(v1::RemovePersonRequest { meta: None, person_id: "leaver".into() }).await.unwrap();
    channel::accepted_case(&cluster.officer(), 2).await.unwrap();
    archived(&cluster).await;

    let third = restore(&mut cluster, &target, &["--of", &first, "--until", &moment]).await;
    assert_eq!(third["dropped"]["incomplete"], Value::Null);
    let list = std::fs::read_to_string(cluster.entry(1).data.join("dropped.csv")).unwrap();
    for start in ["case,", "access,operator:leaver,"] {
        assert!(list.lines().any(|line| line.starts_with(start) && line.ends_with(&second)), "{list}");
    }
    for (id, may) in [("leaver", false), ("stayer", true)] {
        let session =
            accounts::sign_in(&cluster.desk("web", "pages"), OPERATOR, id, accounts::PASSWORD).await;
        assert_eq!(session.is_ok(), may, "{id}");
    }
}
