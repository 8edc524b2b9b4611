//! A case's history is exported from any node and verified without the cluster (R-I21).

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    eventually,
    members::{CtlOutput, names, oknoctl},
    people, queue,
};
use serde_json::{Value, json};
use std::{fs, path::Path};

fn text(path: &Path) -> &str {
    path.to_str().expect("temporary folders have plain names")
}

async fn export(cluster: &Cluster, node: u64, case: &str) -> Value {
    let arguments = ["--node", &node.to_string(), "case", "proof", case];
    eventually("an export", PATIENCE, async || oknoctl(cluster, &arguments).await.result()).await
}

async fn verify(cluster: &Cluster, history: &Value, realm: &str, more: &[&str]) -> CtlOutput {
    let file = cluster.scratch().join("history.json");
    fs::write(&file, history.to_string()).expect("written");
    let authority = text(&cluster.file.authorities[realm].certificate);
    oknoctl(cluster, &[&["proof", "verify", text(&file), "--ca", authority], more].concat()).await
}

fn entries(history: &mut Value) -> &mut Vec<Value> {
    history["entries"].as_array_mut().expect("entries")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_history_is_proved_to_an_outsider() {
    let mut cluster = Cluster::prepare(3);
    // There is no signer, and checkpoints must not depend on one.
    cluster.set("proof", "signer_key", "region");
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    let officer = cluster.officer();
    let (case, other) = (officer.open(1).await.expect("a case"), officer.open(2).await.expect("a case"));

    // In each round, all nodes find rows without a checkpoint at the same time.
    let mut history = Value::Null;
    for reference in ["first", "second", "third"] {
        officer.add(&case, reference).await.expect("added");
        officer.add(&other, "foreign").await.expect("added");
        (history, _, _) =
            tokio::join!(export(&cluster, 1, &case), export(&cluster, 2, &case), export(&cluster, 3, &case));
    }
    assert!(history["checkpoints"].as_array().expect("checkpoints").len() >= 3, "{history}");
    assert!(!history.to_string().contains(&other), "another case shows through: {history}");

    let deposit = cluster.scratch().join("deposit");
    let unmounted = oknoctl(&cluster, &["proof", "deposit", text(&deposit.join("2026"))]).await;
    assert!(unmounted.code == 2 && unmounted.error.contains("deposit does not exist"), "{unmounted:?}");
    let pull = ["--as", "auditor", "proof", "deposit", text(&deposit)];
    let first = oknoctl(&cluster, &pull).await.done();
    assert!(first["added"].as_u64() >= Some(3) && first["added"] == first["newest"], "{first}");
    assert_eq!(oknoctl(&cluster, &pull).await.done()["added"], 0);

    // Only the leader raises the alarm, and only for a checkpoint of its own.
    let mut signed_by = 0;
    eventually("the alarm for the missing GOST signature", PATIENCE, async || {
        let leader = cluster.leader().await;
        if std::mem::replace(&mut signed_by, leader) != leader {
            officer.add(&other, "more").await.expect("added");
            export(&cluster, leader, &other).await;
        }
        let listed =
            cluster.admin().call(proto::ListAlarmsRequest {}).await.map_err(|error| error.to_string())?;
        let raised = listed.alarms.iter().any(|alarm| alarm.kind == "CHECKPOINTS_FAIL");
        raised.then_some(()).ok_or(format!("{listed:?}"))
    })
    .await;

    cluster.kill_all();
    let with_deposit = ["--deposit", text(&deposit)];
    let mut verified = verify(&cluster, &history, "clients", &with_deposit).await.done();
    assert_eq!(verified["subject"]["entity"], format!("case/{case}"));
    assert_eq!(verified["deposited"], verified["checkpoints"].as_array().expect("checkpoints").len());
    let added: Vec<_> = entries(&mut verified)
        .iter()
        .filter(|entry| entry["events"][0]["kind"] == "document_added")
        .map(|entry| {
            json!([entry["row"]["principal"], entry["events"][0]["details"]["reference"], entry["erased"]])
        })
        .collect();
    let author = format!("operator/{}", people::OFFICER);
    assert_eq!(added, ["first", "second", "third"].map(|reference| json!([author, reference, false])));

    type Edit = fn(&mut Vec<Value>);
    let edits: [Edit; 6] = [
        |rows| rows[0]["row"]["principal"] = "operator/sosnin".into(),
        |rows| rows[0]["row"]["time"] = "2020-01-01T00:00:00.000Z".into(),
        |rows| rows[0]["events"][0]["text"] = "Отказано".into(),
        |rows| rows[0]["stored"] = rows[1]["stored"].clone(),
        |rows| drop(rows.remove(1)),
        |rows| drop(rows.pop()),
    ];
    for edit in edits {
        let mut changed = history.clone();
        edit(entries(&mut changed));
        let refused = verify(&cluster, &changed, "clients", &[]).await;
        assert!(refused.code == 1 && refused.error.starts_with("NOT VERIFIED"), "{refused:?}");
    }
    assert_eq!(verify(&cluster, &history, "peers", &[]).await.code, 1, "another authority");
    for name in names(&deposit).iter().filter(|name| name.ends_with(".json")) {
        fs::write(deposit.join(name), "{}").expect("written");
    }
    let refused = verify(&cluster, &history, "clients", &with_deposit).await;
    assert!(refused.code == 1 && refused.error.contains("differs from the deposited one"), "{refused:?}");
}
