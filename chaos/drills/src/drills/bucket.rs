//! The drill in which the buckets of backups and old files fail in every way, and the latter is then lost for good.

use crate::bench::Bench;
use crate::drill::{Drill, Need};
use crate::drills::process::{NEXT_WRITE_WITHIN, REDUNDANT_WITHIN, SOME_WRITES};
use crate::harness::bucket::{Fault, StandIn, arguments, has_object};
use crate::harness::files::TestFile;
use crate::harness::members::oknoctl;
use crate::harness::plan::Plan;
use crate::harness::{PATIENCE, eventually, in_time};
use crate::promises::Promise;
use okno_checks::invariants::Invariant;
use rand::Rng;

pub const BUCKET_LOST: Drill = Drill {
    name: "bucket-lost",
    faults: &[56],
    needs: &[Need::Oknoctl],
    scenario: "Under load the bucket of old files is down, slow, full, ignores conditional writes and returns wrong bytes, \
               and a file is uploaded each time. The leader is killed while the bucket hangs. Then the bucket of backups is \
               down for a while, and at last the bucket of old files loses all objects.",
    expected: "Reception goes on, an alarm names each cause, and the nodes keep a file until the bucket has it. The backups \
               catch up, and `restore-files` refills the lost bucket from them.",
    run: |bench| Box::pin(bucket_lost(bench)),
};

const FILE_BYTES: usize = 200_000;

async fn upload(bench: &mut Bench) -> TestFile {
    let number = bench.rng.r#gen();
    bench.cluster().test_file(number, FILE_BYTES).await
}

async fn check_alarm(bench: &mut Bench, kind: &str, cause: Option<&str>) {
    let seen = bench.cluster().wait_alarm_cause(kind, cause, PATIENCE).await;
    bench.check(Invariant::FilesKept, seen.is_ok(), format!("{kind} with the cause {cause:?}: {seen:?}"));
}

async fn check_downloads(bench: &mut Bench, files: &[TestFile]) {
    let mut failed = Vec::new();
    for node in bench.cluster().running() {
        for file in files {
            failed.extend(bench.cluster().check_download(node, file).await.err());
        }
    }
    bench.check(
        Invariant::FilesKept,
        failed.is_empty(),
        format!("{} files are served: {failed:?}", files.len()),
    );
}

async fn bucket_lost(bench: &mut Bench) {
    let (scans, backups) = (StandIn::start(), StandIn::start());
    let target = backups.section("backups");
    let cluster = bench.prepare(Plan::default().setting("backup", "rate", "0B"));
    cluster.move_files_at_once(&scans.section("scans"));
    cluster.set("files.bucket", "timeout", "3s");
    cluster.set_bucket("backup", &target);
    oknoctl(cluster, &[&["backup", "init"][..], &arguments("--target", &target)].concat()).await.done();
    bench.begin().await;
    let list = [&["backup", "list"][..], &arguments("--target", &target)].concat();
    wait_archived(bench, &list).await;

    let mut files = Vec::new();
    for (kind, cause) in [
        (Fault::Down, "unreachable"),
        (Fault::Slow, "too slow"),
        (Fault::Full, "is full"),
        (Fault::IgnoresConditions, "ignores conditional writes"),
        (Fault::WrongBytes, "wrong bytes"),
    ] {
        let fault = bench.fault(format!("the bucket of old files: {kind:?}"));
        scans.set_fault(kind);
        bench.injected("bucket-faults", 1);
        check_alarm(bench, "BUCKET_FAILS", Some(cause)).await;
        let file = [upload(bench).await];
        bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
        check_downloads(bench, &file).await;
        if kind == Fault::Slow {
            let leader = bench.cluster().leader().await;
            let killed = bench.fault(format!("the leader, node {leader}, is killed"));
            bench.cluster().kill(leader);
            bench.cluster().start_node(leader);
            bench.fault_ended(killed);
            bench.recovered(killed, NEXT_WRITE_WITHIN).await;
            bench.redundant(killed, REDUNDANT_WITHIN).await;
        }
        scans.set_fault(Fault::None);
        bench.fault_ended(fault);
        bench.cluster().wait_evicted(&file, PATIENCE).await;
        check_alarm(bench, "BUCKET_FAILS", None).await;
        check_downloads(bench, &file).await;
        files.extend(file);
    }

    let fault = bench.fault("the bucket of backups is down");
    bench.waive(fault, &[Promise::Archive], "the target is down");
    backups.set_fault(Fault::Down);
    check_alarm(bench, "BACKUP_TARGET", Some("unreachable")).await;
    files.push(upload(bench).await);
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
    // The file leaves the nodes first, so the archive has to read it from the other bucket.
    bench.cluster().wait_evicted(&files, PATIENCE).await;
    backups.set_fault(Fault::None);
    bench.fault_ended(fault);
    wait_archived(bench, &list).await;
    bench.cluster().wait_evicted(&files, PATIENCE).await;

    let fault = bench.fault("the bucket of old files loses all objects");
    scans.lose("");
    bench.injected("objects-lost", files.len() as u64);
    let lost = bench.cluster().check_download(1, &files[0]).await;
    let is_explained = lost.as_ref().is_err_and(|error| error.contains("FILE_OUT_OF_REACH"));
    bench.check(Invariant::FilesKept, is_explained, format!("a lost file: {lost:?}"));
    check_alarm(bench, "BUCKET_DAMAGED", Some("missing or damaged")).await;
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
    let restore = [&["restore-files"][..], &arguments("--from", &target)].concat();
    let restored = oknoctl(bench.cluster(), &restore).await.result();
    bench.check(Invariant::Restorable, restored.is_ok(), format!("restore-files: {restored:?}"));
    let refilled = in_time("the bucket is refilled", PATIENCE, async || {
        files.iter().find(|file| !has_object(&scans, file)).map_or(Ok(()), |file| Err(file.id.clone()))
    })
    .await;
    bench.check(Invariant::FilesKept, refilled.is_ok(), format!("the bucket is refilled: {refilled:?}"));
    bench.fault_ended(fault);
    check_alarm(bench, "BUCKET_DAMAGED", None).await;
    check_downloads(bench, &files).await;
    bench.cluster().assert_running();
    bench.retain((scans, backups));
}

/// Waits until the target has a backup, and the log and files up to the present.
async fn wait_archived(bench: &mut Bench, list: &[&str]) {
    let cluster = &*bench.cluster();
    let index = cluster.status(cluster.leader().await).await.expect("the leader runs").applied_index;
    eventually("the backups have caught up", PATIENCE, async || {
        let listed = oknoctl(cluster, list).await.result()?;
        let newest = listed["backups"].as_array().and_then(|all| all.last()).cloned().unwrap_or_default();
        let reached = ["archived_to", "files_to"].map(|what| newest[what].as_u64());
        if reached.iter().all(|to| *to >= Some(index)) {
            Ok(())
        } else {
            Err(format!("{reached:?} of {index}"))
        }
    })
    .await;
}
