//! An outside system is told when it gets less than it asked for, and never a false "none" or "ok".

use super::{
    outside::{attach, grant},
    third_party::context,
};
use futures::{StreamExt, TryStreamExt};
use okno_client::v1;
use okno_e2e::{
    cluster::{Cluster, bare, sibling},
    desk,
    people::{BUSY_OFFICE, QUIET_OFFICE as OFFICE, SERVICE},
    queue,
};
use std::path::Path;

const PORTAL: (&str, &str) = ("portal", "region");

#[tokio::test]
async fn a_portal_learns_of_withheld_files_and_lists_only_its_own_cases() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, portal) = (cluster.officer(), cluster.desk(PORTAL.0, PORTAL.1));
    grant(&cluster, PORTAL, Some(SERVICE), "open-cases add-documents read-cases").await;
    let (foreign, own) = (officer.open(1).await.unwrap(), portal.open(2).await.unwrap());
    let upload = attach(&portal, &own, "own").await;
    attach(&officer, &own, "staff").await;

    let listed = portal.call(v1::ListScansRequest { read: None, case_id: own.clone() }).await.unwrap();
    let files = Vec::from_iter(listed.scans.iter().flat_map(|scan| &scan.files).map(|file| &file.id));
    assert_eq!((files, &listed.withheld_documents[..]), (vec![&upload], &[2][..]));

    for (only_own, expected) in [(false, vec![foreign, own.clone()]), (true, vec![own])] {
        let cases = portal.call(v1::ListCasesRequest { only_own, ..Default::default() }).await.unwrap().cases;
        let ids = std::collections::BTreeSet::from_iter(cases.into_iter().map(|case| case.case_id));
        assert_eq!(ids, expected.into_iter().collect());
    }

    let windows = v1::ListWindowsRequest { workstations: vec!["ws-tikhaya-1".into()], ..Default::default() };
    assert_eq!(portal.call(windows.clone()).await.unwrap_err().reason(), "ACCESS_DENIED");
    assert_eq!(cluster.admin().call(windows).await.unwrap().windows.len(), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oknoctl_finds_a_case_behind_an_empty_page() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let portal = cluster.desk(PORTAL.0, PORTAL.1);
    // A page ends after the node has read 2,000 cases.
    let others = futures::stream::iter(0..2_100).map(|visitor| portal.call(desk::open(BUSY_OFFICE, visitor)));
    others.buffer_unordered(16).try_for_each(async |_| Ok(())).await.unwrap();
    let wanted = portal.open(3_000).await.unwrap();
    let output = bare(&sibling("oknoctl"))
        .args(["-o", "json", "case", "list", "--office", OFFICE, "--config"])
        .arg(context(&cluster, PORTAL, 1))
        .output()
        .unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    let listed: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(listed["cases"][0]["case_id"], wanted, "{listed}");
}

#[tokio::test]
async fn a_json_post_gets_415_and_advice_even_if_its_body_is_late() {
    use std::{io::Write, process::Stdio};
    let cluster = Cluster::start_empty(1).await;
    let tls = desk::tls(&cluster.file, cluster.identity(PORTAL.0, PORTAL.1));
    let mut curl = bare(Path::new("curl"))
        .args(["--silent", "--show-error", "--noproxy", "*", "--http2", "--write-out", "%{http_code}"])
        .args(["--header", "content-type: application/json", "--request", "POST", "--upload-file", "-"])
        .arg("--cacert")
        .arg(&tls.ca)
        .arg("--cert")
        .arg(&tls.cert)
        .arg("--key")
        .arg(&tls.key)
        .arg(format!("https://{}/okno.v1.CaseService/GetCase", cluster.entry(1).clients))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // The pause is the fault: a node that answers before the body's end resets the stream.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    curl.stdin.take().unwrap().write_all(b"{}").unwrap();
    let output = curl.wait_with_output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(printed.contains("use a gRPC client") && printed.ends_with("\n415"), "{output:?}");
}
