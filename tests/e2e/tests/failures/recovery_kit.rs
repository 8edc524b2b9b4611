//! Tests a restore to an earlier moment from the backup alone: the software comes back, the dropped work is listed,
//! withdrawn access stays withdrawn, and authorities are asked again (R-R6).

use okno_client::v1;
use okno_e2e::{
    accounts, channel,
    cluster::{Cluster, sibling},
    desk::Desk,
    eventually,
    members::oknoctl,
    rig::{ANSWERED_WITHIN, CHANNEL, Rig},
    smev::SmevRequest,
};
use serde_json::{Value, json};
use std::path::Path;

const OPERATOR: v1::AccountKind = v1::AccountKind::Operator;

fn text(path: &Path) -> &str {
    path.to_str().expect("temporary folders have plain names")
}

async fn applied(cluster: &Cluster) -> u64 {
    cluster.status(cluster.leader().await).await.expect("the leader answers").applied_index
}

async fn wait_figures(cluster: &Cluster, awaiting: u32, dead: u32) {
    eventually(&format!("{awaiting} awaited and {dead} dead requests"), ANSWERED_WITHIN, async || {
        let request = v1::ShowChannelRequest { channel: CHANNEL.into(), read: None };
        let figures = cluster.admin().call(request).await.unwrap().figures.unwrap();
        if (figures.live, figures.awaiting, figures.dead) == (awaiting, awaiting, dead) {
            Ok(())
        } else {
            Err(figures)
        }
    })
    .await;
}

async fn accepted_number(officer: &Desk, visitor: u32) -> String {
    let case = channel::accepted_case(officer, visitor).await.unwrap();
    eventually("a case number", ANSWERED_WITHIN, async || {
        Some(officer.case(&case).await.unwrap().number).filter(|number| !number.is_empty()).ok_or("none yet")
    })
    .await
}

async fn signs_in(cluster: &Cluster, id: &str) -> bool {
    accounts::sign_in(&cluster.desk("web", "pages"), OPERATOR, id, accounts::PASSWORD).await.is_ok()
}

/// Checks that the backup gives back the programs and the connector's files, and no key.
async fn check_software(cluster: &Cluster, rig: &Rig, target: &str) {
    let kit = cluster.scratch().join("kit");
    let extracted =
        oknoctl(cluster, &["backup", "extract", "--target", target, "--to", text(&kit)]).await.done();
    let copy = |path: &Path| kit.join("files").join(path.strip_prefix("/").unwrap());
    for program in ["okno", "oknoctl", "okno-signer"] {
        let size = |path: &Path| path.metadata().expect(program).len();
        assert_eq!(size(&kit.join("programs").join(program)), size(&sibling(program)));
    }
    assert_eq!(std::fs::read_to_string(copy(&rig.keys.join("smev.toml"))).unwrap(), rig.settings.to_string());
    let files: Vec<&str> = extracted["files"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
    for end in ["okno.toml", "/signer.toml", "/gmp/module.toml", "/mfc/result.xsd"] {
        assert!(files.iter().any(|file| file.ends_with(end)), "{end} is not among {files:?}");
    }
    for file in files.iter().filter(|file| !file.starts_with("programs/")) {
        assert!(
            !String::from_utf8_lossy(&std::fs::read(kit.join(file)).unwrap()).contains("PRIVATE KEY"),
            "{file}"
        );
    }
    let left_out = extracted["left_out"].to_string();
    assert!(
        left_out.contains("system.key") && left_out.contains(rig.settings["okno"]["key"].as_str().unwrap()),
        "{left_out}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_to_a_moment_lists_its_losses_keeps_access_closed_and_asks_again() {
    let mut cluster = Cluster::prepare(3);
    let target = text(&cluster.scratch().join("target")).to_owned();
    let mut rig = Rig::prepare(&cluster, &[]).await;
    cluster.set("backup", "target", target.as_str());
    cluster.set("backup", "same_medium", true);
    cluster.set("backup", "rate", "0B");
    cluster.set(
        "backup",
        "more_files",
        vec![text(&rig.keys.join("smev.toml")), text(&rig.keys.join("signer.toml"))],
    );
    oknoctl(&cluster, &["backup", "init", "--target", &target]).await.done();
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    rig.connect(&cluster).await;
    let (officer, admin) = (cluster.officer(), cluster.admin());
    for id in ["leaver", "stayer"] {
        accounts::hire(&cluster, id, "Примерова Анна", "officer").await;
    }
    let session = accounts::sign_in(&cluster.desk("web", "pages"), OPERATOR, "stayer", accounts::PASSWORD)
        .await
        .unwrap();
    eventually("a backup", ANSWERED_WITHIN, async || oknoctl(&cluster, &["backup", "now"]).await.result())
        .await;

    // At the moment, a question and a delivery of a result wait for their answers.
    rig.order(json!({"do": "hold"})).await;
    let question = SmevRequest::charge(&officer, 1).await;
    let values = [("to", "MFC99"), ("outcome", "result"), ("text", "Справка № 1")];
    let case = channel::accepted_case(&officer, 2).await.unwrap();
    let delivery = SmevRequest::kind(&officer, &case, "mfc.result", &values).await;
    wait_figures(&cluster, 2, 0).await;
    let moment = applied(&cluster).await.to_string();

    rig.order(json!({"do": "release"})).await;
    wait_figures(&cluster, 0, 0).await;
    rig.drained().await;
    let lost = accepted_number(&officer, 3).await;
    admin
        .call(v1::CloseAccountRequest { meta: None, kind: OPERATOR.into(), id: "leaver".into() })
        .await
        .unwrap();
    admin.call(v1::RemovePersonRequest { meta: None, person_id: "leaver".into() }).await.unwrap();
    session.call(v1::SignOutRequest::default()).await.unwrap();
    accounts::hire(&cluster, "newcomer", "Образцов Пётр", "officer").await;
    let end = applied(&cluster).await;
    eventually("the archive", ANSWERED_WITHIN, async || {
        let listed = oknoctl(&cluster, &["backup", "list", "--target", &target]).await.result()?;
        let reached = listed["backups"].as_array().and_then(|all| all.last()?["archived_to"].as_u64());
        if reached >= Some(end) { Ok(()) } else { Err(format!("{reached:?}")) }
    })
    .await;
    rig.kill_connector();
    cluster.kill_all();
    cluster.ids().into_iter().for_each(|node| cluster.wipe(node));
    check_software(&cluster, &rig, &target).await;

    let restore = async |node: u64, more: &[&str]| {
        let to = format!("{node}={}", text(&cluster.entry(node).data));
        let line =
            ["restore", "--from", &target, "--until", &moment, "--members", cluster.founders(), "--to", &to];
        oknoctl(&cluster, &[&line[..], more].concat()).await.result()
    };
    let early = restore(2, &[]).await.expect_err("the first host has not run");
    assert!(early.contains("second cluster") && early.contains("node 1"), "{early}");
    let restored = restore(1, &[]).await.unwrap();
    let id = restored["cluster"].as_str().unwrap();
    for node in [2, 3] {
        let forgotten = restore(node, &[]).await.expect_err("it would be another cluster");
        assert!(forgotten.contains(&format!("--new-cluster {id} --until {moment}")), "{forgotten}");
        assert_eq!(restore(node, &["--new-cluster", id]).await.unwrap()["dropped"], restored["dropped"]);
    }
    let list = std::fs::read_to_string(cluster.entry(3).data.join("dropped.csv")).unwrap();
    println!("{list}");
    for line in [
        &format!("case,{lost},"),
        "account,operator:newcomer,",
        "access,operator:leaver,",
        "access,operator:stayer,",
    ] {
        assert!(list.contains(line), "{line}");
    }
    assert_eq!(
        (&restored["dropped"]["counts"]["answer"], &restored["dropped"]["incomplete"]),
        (&json!(2), &Value::Null)
    );

    cluster.set("cluster", "id", id);
    for node in [1, 2] {
        cluster.start_node(node);
    }
    eventually("a sign-in", ANSWERED_WITHIN, async || {
        signs_in(&cluster, "stayer").await.then_some(()).ok_or("refused")
    })
    .await;
    assert!(!signs_in(&cluster, "leaver").await);
    assert_eq!(session.call(v1::SignOutRequest::default()).await.unwrap_err().reason(), "SESSION_OVER");
    assert_ne!(accepted_number(&officer, 4).await, lost);

    // The question is asked under a new id. The result is not delivered twice unless an operator says so.
    rig.start_connector();
    question.check_answer(&officer).await.unwrap();
    wait_figures(&cluster, 0, 1).await;
    assert_eq!(rig.counts().await["requests"], 3);
    rig.order(json!({"do": "hold"})).await;
    let redrive = v1::RedriveDeadLettersRequest { channel: CHANNEL.into(), oldest: 1, ..Default::default() };
    admin.call(redrive).await.unwrap();
    wait_figures(&cluster, 1, 0).await;

    // A node that starts late repeats neither the withdrawals nor the asking.
    accounts::hire(&cluster, "leaver", "Примерова Анна", "officer").await;
    cluster.start_node(3);
    cluster.wait_ready().await;
    assert!(signs_in(&cluster, "leaver").await);
    wait_figures(&cluster, 1, 0).await;
    rig.order(json!({"do": "release"})).await;
    assert_eq!(delivery.ended(&officer).await.0.state, "answered");
    let counts = rig.counts().await;
    assert!(counts["requests"] == 4 && counts["faults"]["MessageIsAlreadySent"].is_null(), "{counts}");
    let unknown = oknoctl(&cluster, &["case", "show", &lost]).await.result().expect_err("it was dropped");
    assert!(!unknown.contains("UUID"), "{unknown}");
    cluster.assert_alike().await;
}
