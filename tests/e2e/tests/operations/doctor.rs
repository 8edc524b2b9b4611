//! An operator finds out with `oknoctl doctor` what is wrong with connectors, signers and members, and repairs it. The
//! administrator's page and the metrics show the same (R-O1).

use okno_e2e::{
    accounts,
    browser::Browser,
    channel,
    cluster::{Cluster, bare, sibling},
    eventually, http,
    rig::{self, Rig},
    signer,
};
use serde_json::Value;
use std::{process::Output, time::Duration};

const SEEN_WITHIN: Duration = Duration::from_secs(90);
const ADMIN: &str = "berezina";

async fn oknoctl(cluster: &Cluster, arguments: &[&str]) -> Output {
    let mut command = tokio::process::Command::from(bare(&sibling("oknoctl")));
    command.arg("--config").arg(&cluster.file.context).args(arguments);
    command.output().await.expect("oknoctl runs")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Waits until the problems of one check are exactly `kinds`, each in `places` places, and returns them as text.
async fn finds(cluster: &Cluster, flags: &[&str], check: &str, kinds: &[&str], places: usize) -> String {
    eventually(&format!("{check}: {kinds:?}"), SEEN_WITHIN, async || {
        let output = oknoctl(cluster, &[&["doctor", "-o", "json"], flags].concat()).await;
        let report: Value = serde_json::from_slice(&output.stdout).expect("JSON");
        let all = report["problems"].as_array().expect("a list");
        let own: Vec<&Value> = all.iter().filter(|problem| problem["check"] == check).collect();
        let found: Vec<&str> = own.iter().filter_map(|problem| problem["kind"].as_str()).collect();
        let is_everywhere =
            own.iter().all(|problem| problem["places"].as_array().map(Vec::len) >= Some(places));
        if found != kinds || !is_everywhere || report["cluster"].is_null() {
            return Err(report.to_string());
        }
        assert_eq!(output.status.code(), Some(i32::from(!all.is_empty())), "{report}");
        Ok(format!("{own:?}"))
    })
    .await
}

/// Saves the connector's settings with this certificate.
fn configure(cluster: &Cluster, rig: &mut Rig, id: &str, without_schemas: bool) {
    let pair = channel::certificate(cluster, id);
    rig.set("okno", "cert", pair.certificate.to_str().expect("a plain name"));
    rig.set("okno", "key", pair.key.to_str().expect("a plain name"));
    rig.set("kinds", "without_schemas", without_schemas);
    std::fs::write(rig.keys.join("smev.toml"), rig.settings.to_string()).expect("written");
}

async fn restart_connector(cluster: &Cluster) {
    let restarted = oknoctl(cluster, &["connector", "restart", "smev"]).await;
    assert!(restarted.status.success(), "{restarted:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn doctor_names_each_fault_until_it_is_repaired() {
    let mut cluster = Cluster::prepare(3);
    let mut rig = Rig::prepare(&cluster, &[]).await;
    configure(&cluster, &mut rig, "smev-4", false);
    let [program, file] =
        [sibling("okno-smev"), rig.keys.join("smev.toml")].map(|path| path.display().to_string());
    cluster.add_connector(1, "smev", vec![program, "--config".into(), file.clone()]);
    cluster.set_of(3, "ops", "accepted_alarms", vec!["CONNECTOR_ABSENT"]);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    rig::install(&cluster).await;
    assert!(finds(&cluster, &[], "backups", &["BACKUP_ABSENT"], 1).await.contains("node 3"));

    connectors(&cluster, &mut rig, &file).await;
    signers(&cluster, &mut rig).await;

    // The members are found although the operator names only one of them.
    let first = cluster.entry(1).clients.to_string();
    let unlisted = finds(&cluster, &["--endpoints", &first], "members", &["ENDPOINT_MISSING"], 2).await;
    assert!(unlisted.contains(&format!("it answers at {}", cluster.entry(3).clients)), "{unlisted}");
    cluster.kill(3);
    let kinds = ["NODE_SILENT", "ENDPOINT_MISSING", "MEMBER_DOWN"];
    let lost = finds(&cluster, &["--endpoints", &first], "members", &kinds, 1).await;
    assert!(lost.contains("systemctl start okno"), "{lost}");

    let unknown = oknoctl(&cluster, &["case", "show", "10000000027"]).await;
    assert!(text(&unknown.stderr).contains("CASE_UNKNOWN"), "{unknown:?}");
    cluster.kill_all();
    let nobody = oknoctl(&cluster, &["doctor"]).await;
    assert_eq!(nobody.status.code(), Some(3), "{nobody:?}");
    let says = |state: &str| text(&nobody.stdout).split_whitespace().any(|word| word == state);
    assert!(says("unknown") && !says("ok"), "{nobody:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_that_was_off_for_eleven_days_raises_no_false_alarm() {
    let mut cluster = Cluster::prepare(3);
    let time = okno_e2e::office::Time::of(&mut cluster);
    // A boot shows as an uptime that went back.
    time.forward(Duration::from_secs(3_600));
    cluster.start_all();
    cluster.wait_ready().await;
    okno_e2e::queue::wait_level(&cluster).await;
    cluster.fill().await;
    cluster.kill_all();
    time.forward(Duration::from_secs(11 * 24 * 3_600));
    time.reboot();
    cluster.start_all();
    cluster.wait_ready().await;
    let officer = cluster.officer();
    for visitor in 0..50 {
        officer.open(visitor).await.expect("opened");
    }
    // A failing duty would raise its alarm after 45 s.
    tokio::time::sleep(Duration::from_secs(50)).await;
    finds(&cluster, &[], "members", &[], 0).await;
    // Only `oknoctl` itself is still in the past.
    finds(&cluster, &[], "clocks", &["OWN_CLOCK"], 1).await;
    for log in cluster.ids().into_iter().map(|node| cluster.log(node)) {
        assert!(!log.contains("DUTY_FAILS"), "{log}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_gate_does_not_count_a_slow_disk_in_an_idle_cluster() {
    let mut cluster = Cluster::start_empty(3).await;
    okno_e2e::queue::wait_level(&cluster).await;
    let slow = cluster.follower().await;
    let gate = ["health", "--without", &(slow % 3 + 1).to_string()];
    eventually("an open gate", SEEN_WITHIN, async || {
        oknoctl(&cluster, &gate).await.status.success().then_some(()).ok_or(())
    })
    .await;
    cluster.kill(slow);
    let strace =
        "strace -f --seccomp-bpf -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_enter=400000";
    cluster.set_launch(slow, okno_e2e::plan::Launch::by(strace.split(' ')));
    cluster.start_node(slow);
    cluster.wait_for_alarm(slow, "DISK_SLOW", okno_e2e::PATIENCE).await;
    let refused = oknoctl(&cluster, &gate).await;
    assert_eq!(refused.status.code(), Some(1), "{refused:?}");
    assert!(text(&refused.stderr).contains(&format!("; node {slow} ")), "{refused:?}");
}

async fn connectors(cluster: &Cluster, rig: &mut Rig, file: &str) {
    // The channel does not list this connector.
    let refused = finds(cluster, &[], "connectors", &["CONNECTOR_REFUSED"], 1).await;
    assert!(refused.contains("smev-4 on channel smev"), "{refused}");
    eventually("the connector's warning", SEEN_WITHIN, async || {
        let log = cluster.log(1);
        let is_it = |line: &str| {
            line.contains("WARN okno::connector") && line.contains("does not take this connector")
        };
        log.lines().any(is_it).then_some(()).ok_or(log.clone())
    })
    .await;

    configure(cluster, rig, "smev-1", false);
    let checked = bare(&sibling("okno-smev")).args(["--check", "--config", file]).output().expect("it runs");
    assert_eq!(checked.status.code(), Some(2), "{checked:?}");
    assert!(text(&checked.stderr).contains("have no schema") && checked.stdout.is_empty(), "{checked:?}");
    restart_connector(cluster).await;
    eventually("the missing schemas", SEEN_WITHIN, async || {
        let report = text(&oknoctl(cluster, &["doctor"]).await.stdout);
        (report.contains("CONNECTOR_PROBLEM") && report.contains("have no schema"))
            .then_some(())
            .ok_or(report)
    })
    .await;

    configure(cluster, rig, "smev-1", true);
    restart_connector(cluster).await;
    finds(cluster, &[], "connectors", &[], 0).await;
    let mistyped = oknoctl(cluster, &["connector", "restart", "smew", "--node", "1", "--lang", "en"]).await;
    assert_eq!(mistyped.status.code(), Some(1), "{mistyped:?}");
    assert!(text(&mistyped.stderr).contains("they have: smev"), "{mistyped:?}");
}

async fn signers(cluster: &Cluster, rig: &mut Rig) {
    finds(cluster, &[], "signers", &[], 0).await;
    rig.kill_signer();
    assert!(
        finds(cluster, &[], "signers", &["SIGNER_DOWN"], 3).await.contains("systemctl status okno-signer")
    );
    assert!(text(&oknoctl(cluster, &["health"]).await.stdout).contains("SIGNER_DOWN"));
    let metrics = http::get(cluster.entry(2).health, "/metrics").await.expect("metrics");
    assert!(metrics.contains("okno_alarm{kind=\"SIGNER_DOWN\",severity=\"alarm\"} 1"));

    accounts::hire(cluster, ADMIN, "Березина Анна Примеровна", "administrator").await;
    let browser = Browser::open().await;
    browser.sign_in(&cluster.entry(1).pages, ADMIN).await;
    browser.press("Система").await;
    browser.see("[data-kind=SIGNER_DOWN]", "серверы 1, 2, 3").await;
    browser.see("[data-check=signers]", "срочно").await;
    browser.click("[data-kind=SIGNER_DOWN] summary").await;
    browser.see("[data-kind=SIGNER_DOWN]", "systemctl status okno-signer").await;
    browser.is_accessible().await;
    drop(browser);

    signer::revoke(rig, "officer");
    let outdated =
        bare(&sibling("okno-signer")).args(["trial", "--list-days", "-1", "--dir"]).arg(&rig.keys).output();
    assert!(outdated.expect("it runs").status.success());
    rig.start_signer().await;
    let found = finds(cluster, &[], "signers", &["SIGNER_KEY_INVALID", "SIGNER_NEEDS_RENEWAL"], 3).await;
    assert!(found.contains("key `officer`: revoked") && found.contains("outdated"), "{found}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_restart_gate_does_not_count_a_node_that_cannot_store_files() {
    let mut cluster = Cluster::start(3).await;
    let scan = cluster.test_file(1, 1_000).await;
    eventually("the scan", okno_e2e::PATIENCE, async || {
        cluster.has_replica(3, &scan).then_some(()).ok_or(())
    })
    .await;
    cluster.kill(3);
    std::fs::remove_file(cluster.entry(3).data.with_file_name("files.key")).unwrap();
    cluster.start_node(3);
    cluster.wait_for_alarm(3, "FILES_CLOSED", okno_e2e::PATIENCE).await;
    let gate = async |node| okno_e2e::members::oknoctl(&cluster, &["health", "--without", node]).await;
    eventually("the gate's reason", okno_e2e::PATIENCE, async || {
        let refused = gate("1").await;
        assert_eq!(refused.code, 1, "{refused:?}");
        if refused.error.contains("node 3 cannot store files") { Ok(()) } else { Err(refused) }
    })
    .await;
    eventually("the gate opens for that node", okno_e2e::PATIENCE, async || gate("3").await.result()).await;
}
