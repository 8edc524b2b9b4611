//! Drills in which all nodes are reverted to snapshots, or their backups are destroyed.

use crate::bench::{Bench, WARM_UP_WRITES};
use crate::drill::{Drill, Need};
use crate::drills::backups::{BACKUP_WITHIN, begin, members, oknoctl};
use crate::drills::process::{NEXT_WRITE_WITHIN, REDUNDANT_WITHIN, SOME_WRITES};
use crate::harness::cluster::Cluster;
use crate::harness::plan::Plan;
use crate::harness::{channel, erased, eventually, queue};
use crate::load::Staff;
use crate::promises::Promise;
use crate::tools;
use okno_checks::invariants::Invariant;
use std::path::Path;
use std::time::Duration;

pub const SNAPSHOTS_REVERTED: Drill = Drill {
    name: "snapshots-reverted",
    faults: &[59],
    needs: &[Need::Oknoctl],
    scenario: "The data directories of all nodes are copied. A case is accepted and another one is erased, and then the \
               copies are put back.",
    expected: "Every node closes before it serves. One restore brings the case back with its number, the erased person \
               stays erased, and no number is given twice.",
    run: |bench| Box::pin(reverted(bench)),
};

pub const BACKUPS_DESTROYED: Drill = Drill {
    name: "backups-destroyed",
    faults: &[60],
    needs: &[Need::Oknoctl],
    scenario: "Under load, a copy of the target is pulled. Then every file on the target is overwritten, a pull runs again, \
               and the cluster's folder is deleted.",
    expected: "An alarm says that the backups have vanished, and the nodes take a new one. The copy still restores all that \
               it had.",
    run: |bench| Box::pin(destroyed(bench)),
};

/// The time within which `doctor` must name a fault of the backups.
const NAMED_WITHIN: Duration = Duration::from_secs(300);

/// Opens and accepts a case, and returns its id and number.
async fn numbered(cluster: &Cluster, visitor: u32) -> (String, String) {
    let case = channel::accepted_case(&cluster.officer(), visitor).await.expect("a case is accepted");
    (case.clone(), number_of(cluster, &case).await)
}

async fn number_of(cluster: &Cluster, case: &str) -> String {
    eventually("the case has a number", NEXT_WRITE_WITHIN, async || {
        let number = cluster.officer().case(case).await.map_err(|error| error.to_string())?.number;
        if number.is_empty() { Err("it has none".to_owned()) } else { Ok(number) }
    })
    .await
}

async fn stop_all(cluster: &mut Cluster) {
    for node in cluster.ids() {
        cluster.terminate(node).await;
    }
}

async fn reverted(bench: &mut Bench) {
    bench.allow(3 * BACKUP_WITHIN);
    let cluster = bench.prepare(Plan::default());
    cluster.prepare_primary().await;
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(cluster).await;
    cluster.fill().await;
    let (person, target) =
        (erased::open(&cluster.officer()).await, cluster.shared_target().display().to_string());
    bench.take_backup().await;
    let cluster = bench.cluster();
    stop_all(cluster).await;
    let copy = |cluster: &Cluster, node: u64| cluster.scratch().join(format!("snapshot-{node}"));
    for node in cluster.ids() {
        tools::run("cp", [Path::new("-a"), &cluster.entry(node).data, &copy(cluster, node)]);
    }
    cluster.start_all();
    cluster.wait_ready().await;
    let (case, number) = numbered(cluster, 1).await;
    erased::erase(cluster, &person).await;
    let last = cluster.status(cluster.leader().await).await.expect("the leader answers").applied_index;
    eventually("the archive has it all", BACKUP_WITHIN, async || {
        let listed = oknoctl(cluster, &["backup", "list", "--target", &target]).await?;
        let reached = listed["restorable"].as_array().and_then(|all| all.last()?["to"]["index"].as_u64());
        if reached >= Some(last) { Ok(()) } else { Err(format!("it reaches {reached:?}")) }
    })
    .await;

    let fault = bench.fault("all nodes are reverted");
    let cluster = bench.cluster();
    cluster.kill_all();
    for node in cluster.ids() {
        cluster.wipe(node);
        std::fs::rename(copy(cluster, node), &cluster.entry(node).data).expect("both stand in one folder");
    }
    cluster.start_all();
    let officer = cluster.officer();
    let served = tokio::time::timeout(Duration::from_secs(10), officer.open(2)).await;
    for node in cluster.ids() {
        cluster.wait_for_alarm(node, "HISTORY_FORKED", REDUNDANT_WITHIN).await;
    }
    bench.injected("reverted-nodes", 3);
    bench.check(
        Invariant::StopsWhenWrong,
        !matches!(served, Ok(Ok(_))),
        format!("a call after the revert: {served:?}"),
    );

    let (cluster, id) = (bench.cluster(), uuid::Uuid::new_v4());
    cluster.kill_all();
    let mut restore =
        ["restore", "--from", &target, "--members", &members(cluster), "--new-cluster", &id.to_string()]
            .map(str::to_owned)
            .to_vec();
    for node in cluster.ids() {
        cluster.wipe(node);
        restore.push(format!("--to={node}={}", cluster.entry(node).data.display()));
    }
    oknoctl(cluster, &Vec::from_iter(restore.iter().map(String::as_str)))
        .await
        .expect("the target's history is restored");
    cluster.file.cluster_id = id;
    cluster.set("cluster", "id", id.to_string());
    cluster.start_all();
    cluster.wait_ready().await;
    let hidden = erased::check_hidden(cluster, 1, &person).await;
    let (kept, (_, next)) = (number_of(cluster, &case).await, numbered(cluster, 3).await);
    bench.fault_ended(fault);
    bench.check(Invariant::Restorable, hidden.is_ok(), format!("the erased person: {hidden:?}"));
    bench.check(
        Invariant::Acknowledged,
        kept == number && next != number,
        format!("case {number} is {kept}, and the next is {next}"),
    );
    bench.take_backup().await;
    bench.begin_load(Staff { queue: false, ..Staff::default() }).await;
    bench.progress(WARM_UP_WRITES, BACKUP_WITHIN).await;
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}

async fn destroyed(bench: &mut Bench) {
    bench.allow(2 * NAMED_WITHIN);
    let target = begin(bench, "0B").await;
    let (copy, scratch) =
        ["copy", "scratch"].map(|name| bench.scratch().join(name).display().to_string()).into();
    let cluster = bench.cluster();
    let folder = Path::new(&target).join(cluster.file.cluster_id.to_string());
    // A node can miss only the backups that it has seen.
    eventually("node 1 knows the backup", NAMED_WITHIN, async || {
        cluster.metric(1, "okno_backup_restorable_to_timestamp_seconds").await
    })
    .await;
    oknoctl(cluster, &["backup", "init", "--target", &copy]).await.expect("the copy is prepared");
    let pull = ["backup", "pull", "--from", &target, "--to", &copy];
    oknoctl(cluster, &pull).await.expect("the copy is pulled");
    let listed = oknoctl(cluster, &["backup", "list", "--target", &copy]).await.expect("the copy is listed");
    let pulled = listed["restorable"].as_array().and_then(|all| all.last()?["to"]["index"].as_u64());

    let fault = bench.fault("the backups are overwritten and deleted");
    bench.waive(fault, &[Promise::Archive], "the target has no backup");
    bench.leave_alarm("BACKUP_GAP", "it says for a day that the backups had vanished");
    let files =
        walkdir::WalkDir::new(&folder).into_iter().flatten().filter(|entry| entry.file_type().is_file());
    let overwritten = files.filter(|file| std::fs::write(file.path(), "ransom").is_ok()).count();
    // It may report the damage, and it must not copy it.
    drop(oknoctl(bench.cluster(), &pull).await);
    std::fs::rename(&folder, bench.scratch().join("deleted")).expect("both stand in one folder");
    bench.injected("destroyed-files", overwritten as u64);
    let reason = bench.cluster().wait_for_alarm(1, "BACKUP_GAP", NAMED_WITHIN).await;
    bench.note(format!("the alarm says: {reason}"));
    let rehearsed =
        oknoctl(bench.cluster(), &["backup", "rehearse", "--target", &copy, "--scratch", &scratch]).await;
    let is_whole =
        pulled.is_some() && rehearsed.as_ref().is_ok_and(|receipt| receipt["index"].as_u64() >= pulled);
    bench.check(
        Invariant::Restorable,
        is_whole,
        format!("the copy had entry {pulled:?}, and restores {rehearsed:?}"),
    );
    let cluster = bench.cluster();
    eventually("a new backup", NAMED_WITHIN, async || {
        tokio::time::sleep(Duration::from_secs(2)).await;
        oknoctl(cluster, &["backup", "scrub", "--target", &target]).await
    })
    .await;
    bench.fault_ended(fault);
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
    bench.redundant(fault, REDUNDANT_WITHIN).await;
}
