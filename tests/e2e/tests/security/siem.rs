//! Tests the security log's output to a real rsyslog, which runs with the configuration from the manual.

use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, Pair},
    desk, eventually,
    pki::{self, Leaf},
    process::Process,
};
use std::{
    collections::BTreeSet,
    net::TcpListener,
    path::{Path, PathBuf},
    process::Command,
};

/// The folder into which `scripts/setup.sh` unpacks rsyslog on a host that does not have it.
const UNPACKED: &str = "/usr/local/lib/rsyslog";

/// Writes the manual's configuration with the test's files and port.
fn configure(folder: &Path, ca: &Path, pair: &Pair, port: u16) -> PathBuf {
    let manual = include_str!("../../../../docs/operator/siem.md");
    let text = manual.split("```text\n").find(|block| block.starts_with("global(")).unwrap();
    let mut text = text.split("```").next().unwrap().to_owned();
    let received = folder.join("received.log");
    for (from, to) in [
        ("/etc/rsyslog.d/okno-ca.pem", ca),
        ("/etc/rsyslog.d/siem.pem", pair.certificate.as_path()),
        ("/etc/rsyslog.d/siem.key", pair.key.as_path()),
        ("/var/log/okno-security.log", received.as_path()),
    ] {
        text = text.replace(from, to.to_str().unwrap());
    }
    let path = folder.join("rsyslog.conf");
    std::fs::write(&path, text.replace("port=\"6514\"", &format!("address=\"127.0.0.1\" port=\"{port}\"")))
        .unwrap();
    path
}

fn start_rsyslog(configuration: &Path) -> Process {
    let installed = Path::new("/usr/sbin/rsyslogd");
    let mut command = if installed.exists() {
        Command::new(installed)
    } else {
        let mut command = Command::new(format!("{UNPACKED}/rsyslogd"));
        command.env("RSYSLOG_MODDIR", format!("{UNPACKED}/"));
        command
    };
    command.args(["-n", "-i", "NONE", "-f"]).arg(configuration);
    Process::start(command, "rsyslogd").expect("rsyslog is installed: run make setup-test")
}

/// Returns the node and sequence number of a message in either format, or `None` if it is incomplete.
fn identify(message: &str) -> Option<(u64, u64)> {
    let Some(cef) = message.strip_prefix("CEF:0|Okno|Okno|") else {
        let json: serde_json::Value = serde_json::from_str(message).ok()?;
        return json["node"].as_u64().zip(json["sequence"].as_u64());
    };
    let extension = cef.splitn(5, '|').nth(4).filter(|extension| extension.contains(" cs5="))?;
    let number =
        |key: &str| extension.split(' ').find_map(|pair| pair.strip_prefix(key)?.parse::<u64>().ok());
    number("cn1=").zip(number("externalId="))
}

/// Reads a case at every node, which records the read. Waits until each log has `reads` such records.
async fn read_everywhere(cluster: &Cluster, case: &str, reads: usize) {
    for node in cluster.ids() {
        cluster.desk_at(node, "auditor", "revizor").case(case).await.unwrap();
        eventually("the read in the log", PATIENCE, async || {
            let log = std::fs::read_to_string(cluster.entry(node).data.join("security.log")).unwrap();
            let found = log.lines().filter(|line| line.contains("revizor") && line.contains(case)).count();
            if found >= reads { Ok(()) } else { Err(found) }
        })
        .await;
    }
}

/// Waits until rsyslog has every record that the nodes' logs have now, and returns all that it received.
async fn all_received(cluster: &Cluster) -> String {
    let mut wanted = BTreeSet::new();
    for node in cluster.ids() {
        let log = std::fs::read_to_string(cluster.entry(node).data.join("security.log")).unwrap();
        wanted.extend((1..=log.matches('\n').count() as u64).map(|sequence| (node, sequence)));
    }
    eventually("every record at rsyslog", PATIENCE, async || {
        let text = std::fs::read_to_string(cluster.scratch().join("received.log")).unwrap_or_default();
        let received: BTreeSet<_> = text.lines().filter_map(identify).collect();
        let missing: Vec<_> = wanted.difference(&received).copied().collect();
        if missing.is_empty() { Ok(text) } else { Err(missing) }
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn rsyslog_gets_every_record_although_it_is_killed() {
    let mut cluster = Cluster::prepare(3);
    let (authority, folder) = (cluster.authority("clients"), cluster.scratch().to_owned());
    let siem = authority.issue(&folder, "siem", &Leaf::server("urn:test:siem", pki::fresh_serial()));
    let sender = authority.issue(&folder, "sender", &Leaf::client("urn:test:node", pki::fresh_serial()));
    let files = desk::tls(&cluster.file, &sender);
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    cluster.set("security.siem", "address", format!("127.0.0.1:{port}"));
    for (key, path) in [("ca", &files.ca), ("certificate", &files.cert), ("key", &files.key)] {
        cluster.set("security.siem", key, path.to_str().unwrap());
    }
    cluster.set_of(2, "security.siem", "format", "cef");
    let configuration = configure(&folder, &files.ca, &siem, port);
    let mut rsyslog = start_rsyslog(&configuration);
    cluster.start_all();
    cluster.wait_ready().await;
    cluster.fill().await;
    let case = cluster.officer().open(1).await.unwrap();
    read_everywhere(&cluster, &case, 1).await;
    let received = all_received(&cluster).await;
    for start in ["{", "CEF:0|"] {
        let is_read =
            |line: &str| line.starts_with(start) && line.contains("revizor") && line.contains(&case);
        assert!(received.lines().any(is_read), "{received}");
    }

    // A frozen rsyslog accepts records into its socket, and loses them when it is killed.
    rsyslog.signal(libc::SIGSTOP);
    read_everywhere(&cluster, &case, 2).await;
    rsyslog.kill();

    // Without the SIEM the nodes keep serving, and one of them restarts.
    read_everywhere(&cluster, &case, 3).await;
    cluster.kill(3);
    cluster.start_node(3);
    cluster.wait_ready().await;
    let _rsyslog = start_rsyslog(&configuration);
    all_received(&cluster).await;
}
