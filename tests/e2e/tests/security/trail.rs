//! The audit trail outlives a node, and a node's log cannot be cut unnoticed.

use okno_client::v1 as proto;
use okno_e2e::{PATIENCE, cluster::Cluster, eventually, members::oknoctl, people, queue};
use std::{collections::BTreeSet, fs};

async fn read_case(cluster: &Cluster, node: u64, case: &str) {
    let request = proto::GetCaseRequest { case_id: case.into(), ..Default::default() };
    cluster.desk_at(node, "operator", people::OFFICER).call(request).await.expect("the case is shown");
}

/// Waits until `node` finds that the case was read through each of the three nodes.
async fn finds_all_reads(cluster: &Cluster, node: u64, case: &str) {
    let auditor = cluster.desk_at(node, "auditor", "revizor");
    eventually(&format!("node {node} finds the reads of all nodes"), PATIENCE, async || {
        let request = proto::ListAuditRecordsRequest {
            case: case.into(),
            actions: vec!["read".into()],
            ..Default::default()
        };
        let records = auditor.call(request).await.map_err(|error| error.to_string())?.records;
        let reads = records.iter().filter(|record| record.method.ends_with("/GetCase"));
        let writers: BTreeSet<u64> = reads.map(|record| record.node).collect();
        (writers == BTreeSet::from([1, 2, 3])).then_some(()).ok_or(format!("{records:?}"))
    })
    .await;
}

async fn check(cluster: &Cluster, node: u64) -> Result<Vec<proto::AuditLogStatus>, String> {
    let checked = cluster
        .desk_at(node, "auditor", "revizor")
        .call(proto::CheckAuditTrailRequest { verify: true })
        .await;
    checked.map(|response| response.logs).map_err(|error| error.to_string())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_trail_outlives_a_node_and_a_cut_tail_is_detected() {
    let mut cluster = Cluster::prepare(3);
    cluster.set("security", "commit_interval", "1s");
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(&cluster).await;
    cluster.fill().await;
    // An earlier record makes sure that the cut removes only the tail of node 3's log.
    read_case(&cluster, 3, &cluster.officer().open(2).await.expect("a case")).await;
    let case = cluster.officer().open(1).await.expect("a case");
    for node in cluster.ids() {
        read_case(&cluster, node, &case).await;
    }
    finds_all_reads(&cluster, 1, &case).await;

    let path = cluster.entry(3).data.join("security.log");
    let text = fs::read_to_string(&path).expect("the log is readable");
    let is_read = |line: &str| line.contains("/GetCase\"") && line.contains(&case);
    let before_read = text.lines().position(is_read).expect("the read is recorded");
    eventually("the read is committed, and nothing is wrong", PATIENCE, async || {
        let logs = check(&cluster, 1).await?;
        let committed = logs.iter().any(|log| log.node == 3 && log.committed_sequence > before_read as u64);
        let sound = logs.len() == 3 && logs.iter().all(|log| log.problems.is_empty());
        (committed && sound).then_some(()).ok_or(format!("{logs:?}"))
    })
    .await;

    cluster.kill(3);
    finds_all_reads(&cluster, 1, &case).await;
    finds_all_reads(&cluster, 2, &case).await;

    // The remaining lines are a valid hash chain, so the node starts.
    fs::write(&path, text.split_inclusive('\n').take(before_read).collect::<String>())
        .expect("the log is cut");
    cluster.start_node(3);
    cluster.wait_ready().await;
    for node in [3, 1] {
        eventually(&format!("node {node} reports the loss"), PATIENCE, async || {
            let logs = check(&cluster, node).await?;
            let says =
                |log: &proto::AuditLogStatus, what| log.problems.iter().any(|problem| problem.contains(what));
            let cut = |log: &&proto::AuditLogStatus| {
                says(log, "the committed record") && says(log, "their copy is")
            };
            let reported: Vec<u64> = logs.iter().filter(cut).map(|log| log.node).collect();
            (reported == [3]).then_some(()).ok_or(format!("{logs:?}"))
        })
        .await;
    }
    eventually("the alarm is raised", PATIENCE, async || {
        let alarms = format!("{:?}", oknoctl(&cluster, &["alarm", "list"]).await);
        alarms.contains("AUDIT_TRAIL_CUT").then_some(()).ok_or(alarms)
    })
    .await;
    finds_all_reads(&cluster, 3, &case).await;
}
