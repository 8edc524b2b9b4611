//! Tests uploads against a real clamd, which listens on a private socket and knows one made-up signature.

use okno_client::v1 as proto;
use okno_e2e::{PATIENCE, cluster::Cluster, eventually, people::QUIET_OFFICE, plan::Plan, queue};
use std::{fs, path::Path, process::Stdio};
use tokio::process::{Child, Command};

const INFECTION: &str = "made-up infection";

/// Starts clamd with its files in `folder`. Its own limits are lower than the node's.
fn clamd(folder: &Path) -> Child {
    let program =
        ["/usr/local/lib/clamav/clamd", "/usr/sbin/clamd"].into_iter().find(|path| Path::new(path).exists());
    let pattern: Vec<_> = INFECTION.bytes().map(|byte| format!("{byte:02x}")).collect();
    fs::create_dir_all(folder.join("db")).expect("a folder");
    fs::write(folder.join("db/test.ndb"), format!("Okno.Test.Sample:0:*:{}\n", pattern.concat()))
        .expect("written");
    let home = folder.display();
    let settings = format!(
        "Foreground yes\nLocalSocket {home}/clamd.sock\nDatabaseDirectory {home}/db\nTemporaryDirectory {home}\n\
         StreamMaxLength 1M\nMaxFileSize 512K\nAlertExceedsMax yes\n"
    );
    fs::write(folder.join("clamd.conf"), settings).expect("written");
    Command::new(program.expect("clamd is there: make setup-test"))
        .arg("--config-file")
        .arg(folder.join("clamd.conf"))
        .stdout(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .expect("clamd starts")
}

async fn wait_alarm(cluster: &Cluster, kind: &str, expected: bool) {
    eventually(kind, PATIENCE, async || {
        let alarms = cluster.admin().call(proto::ListAlarmsRequest::default()).await.expect("alarms").alarms;
        if alarms.iter().any(|alarm| alarm.kind == kind) == expected { Ok(()) } else { Err(alarms) }
    })
    .await;
}

#[tokio::test]
async fn no_file_is_stored_unless_the_scanner_finds_it_clean() {
    let folder = tempfile::tempdir().unwrap();
    let socket = folder.path().join("clamd.sock").display().to_string();
    let plan = Plan::of(1).setting("files", "scanner", socket).setting("files", "scanner_bytes_max", "4MiB");
    let mut cluster = Cluster::prepare_as(&plan);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    queue::wait_level(&cluster).await;
    let (officer, portal) = (cluster.officer(), cluster.desk("portal", "region"));
    let upload =
        async |text: &str| officer.client.upload_file(QUIET_OFFICE, "paper.txt", text.as_bytes()).await;

    // The scanner has not started yet.
    wait_alarm(&cluster, "SCANNER_DOWN", true).await;
    assert_eq!(upload("a clean paper").await.unwrap_err().reason(), "SCANNER_UNAVAILABLE");
    let mut scanner = clamd(folder.path());
    wait_alarm(&cluster, "SCANNER_DOWN", false).await;
    let clean = upload("a clean paper").await.unwrap();

    // The signature lies beyond the first chunk.
    let infected = format!("{}{INFECTION}", "a line of a paper\n".repeat(20_000));
    let refused = upload(&infected).await.unwrap_err();
    assert_eq!(refused.reason(), "FILE_INFECTED");
    assert!(refused.to_string().contains("Okno.Test.Sample"), "{refused}");
    let sent = portal.client.upload_file("", "paper.txt", infected.as_bytes()).await;
    assert_eq!(sent.unwrap_err().reason(), "FILE_INFECTED");
    eventually("the record of the infected file", PATIENCE, async || {
        let log = fs::read_to_string(cluster.entry(1).data.join("security.log")).unwrap_or_default();
        if log.contains("FILE_INFECTED Okno.Test.Sample") { Ok(()) } else { Err(log) }
    })
    .await;

    // These sizes exceed clamd's limit for a file, its limit for a stream, and the node's limit.
    for size in [800_000, 3_000_000, 5_000_000] {
        assert_eq!(upload(&"a".repeat(size)).await.unwrap_err().reason(), "FILE_NOT_SCANNED", "{size}");
    }
    wait_alarm(&cluster, "SCANNER_LIMIT", true).await;

    scanner.kill().await.unwrap();
    assert_eq!(upload("another clean paper").await.unwrap_err().reason(), "SCANNER_UNAVAILABLE");
    wait_alarm(&cluster, "SCANNER_DOWN", true).await;
    officer.client.download_file(&clean.id).await.unwrap();
}
