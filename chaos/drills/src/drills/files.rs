//! Drills for files stored outside the log: power loss between upload and commit, and corrupt or missing
//! replicas.

use crate::bench::Bench;
use crate::disk::volume::{Journal, PowerCut};
use crate::drill::Drill;
use crate::drills::power::{self, NEEDS};
use crate::drills::process::{NEXT_WRITE_WITHIN, SOME_WRITES};
use crate::harness::files::TestFile;
use crate::harness::plan::Plan;
use okno_checks::invariants::Invariant;
use okno_client::v1 as proto;
use rand::Rng;
use std::time::{Duration, Instant};

pub const FILES_POWER_LOSS: Drill = Drill {
    name: "files-power-loss",
    faults: &[4],
    needs: NEEDS,
    scenario: "Under load all nodes lose their power three times during an upload: when the file lies on one disk, when it \
               lies on two, and right after it was acknowledged.",
    expected: "Before any node runs again, every file that a commit names is on the disks of a quorum. A file without a \
               commit is unknown, and is taken when it comes again. In the end every node gives every file, byte for byte.",
    run: |bench| Box::pin(files_power_loss(bench)),
};

pub const FILES_ROT: Drill = Drill {
    name: "files-rot",
    faults: &[50],
    needs: &[],
    scenario: "Under load a bit flips in one node's copy of a file, and another node's copy of it is removed.",
    expected: "Both give the right bytes all the same, have a copy again, and go on serving.",
    run: |bench| Box::pin(files_rot(bench)),
};

/// A file size for which replicating and committing takes longer than cutting the power.
const LARGE: usize = 8 << 20;
const SMALL: usize = 300_000;
const UPLOADED_WITHIN: Duration = Duration::from_secs(120);
const RESUMES_WITHIN: Duration = Duration::from_secs(60);
const POLL_EVERY: Duration = Duration::from_millis(1);

async fn files_power_loss(bench: &mut Bench) {
    bench.injected("cuts-between-file-and-commit", 0);
    let (plan, disks) = power::plan(bench, power::VOLUME_MEBIBYTES, Journal::Ordered);
    bench.start(plan).await;
    let (nodes, officer) = (bench.cluster().ids(), bench.cluster().officer());
    let mut files = Vec::new();
    // Each value is the number of disks that hold the file when power fails. `None` means after
    // acknowledgement.
    for moment in [Some(1), Some(2), None] {
        let numbers: [u64; 2] = bench.rng.r#gen();
        files.push(bench.cluster().test_file(numbers[0], SMALL).await);
        let file = TestFile::new(numbers[1], LARGE);
        let replicas = |bench: &mut Bench, file: &TestFile| {
            nodes.iter().filter(|node| bench.cluster().has_replica(**node, file)).count()
        };
        let (sent, desk) = (file.clone(), officer.clone());
        let upload = tokio::spawn(async move { sent.upload(&desk).await });
        let until = Instant::now() + UPLOADED_WITHIN;
        while !upload.is_finished() && moment.is_none_or(|disks| replicas(bench, &file) < disks) {
            assert!(Instant::now() < until, "the upload did not come so far within {UPLOADED_WITHIN:?}");
            tokio::time::sleep(POLL_EVERY).await;
        }
        // Abort the upload, or it would resume when power returns.
        upload.abort();
        let when =
            moment.map_or("is acknowledged".to_owned(), |disks| format!("lies on {disks} of the disks"));
        let fault = bench.outage(format!("every node loses its power when a file {when}"));
        let canaries = power::lose_power(bench, &disks, &nodes, PowerCut::EverythingUnsynced).await;
        let acknowledged =
            upload.await.is_ok_and(|ended| ended.map(|()| true).expect("a sound cluster takes a file"));
        power::mount_again(bench, &disks, &nodes, &canaries);
        // Count the replicas now, before the members repair each other.
        let (left, fewest) =
            (replicas(bench, &file), files.iter().map(|file| replicas(bench, file)).min().unwrap_or(0));
        let text = format!("each of {} acknowledged files is on {fewest} disks or more", files.len());
        bench.check(Invariant::FilesKept, fewest >= 2, text);
        let back = Instant::now();
        bench.cluster().start_all();
        bench.fault_ended(fault);
        bench.served_since(back, RESUMES_WITHIN).await;
        match officer.call(proto::GetFileRequest { id: file.id.clone(), ..Default::default() }).await {
            Ok(_) => bench.check(
                Invariant::FilesKept,
                left >= 2,
                format!("a file that was committed is on {left} disks"),
            ),
            Err(error) => {
                assert_eq!(error.reason(), "FILE_UNKNOWN", "{error}");
                let text = format!("a file on {left} disks is unknown; acknowledged: {acknowledged}");
                bench.check(Invariant::FilesKept, !acknowledged, text);
                bench.injected("cuts-between-file-and-commit", 1);
                file.upload(&officer).await.expect("it is taken when it comes again");
            }
        }
        files.push(file);
        bench.redundant(fault, RESUMES_WITHIN).await;
    }
    bench.cluster().assert_files(&files).await;
    bench.check(Invariant::FilesKept, true, format!("every node gives {} files byte for byte", files.len()));
}

async fn files_rot(bench: &mut Bench) {
    bench.start(Plan::default()).await;
    let (number, at) = (bench.rng.r#gen(), bench.rng.gen_range(0..SMALL));
    let files = [bench.cluster().test_file(number, SMALL).await];
    bench.cluster().assert_files(&files).await;
    let fault = bench.fault("node 1's copy of a file rots, and node 2's is removed");
    let [corrupt, removed] = [1, 2].map(|node| bench.cluster().replica_path(node, &files[0]));
    let mut bytes = std::fs::read(&corrupt).expect("it was seen there");
    bytes[at] ^= 0x10;
    std::fs::write(&corrupt, &bytes).expect("the drill's own folder");
    std::fs::remove_file(&removed).expect("it was seen there");
    bench.injected("copies-hurt", 2);
    for node in [1, 2] {
        let given = bench.cluster().check_download(node, &files[0]).await;
        let text = given.clone().err().unwrap_or_else(|| format!("node {node} gives the right bytes"));
        bench.check(Invariant::FilesKept, given.is_ok(), text);
    }
    let repaired = std::fs::read(&corrupt).is_ok_and(|now| now != bytes) && removed.is_file();
    bench.check(Invariant::FilesKept, repaired, "both have a new copy");
    bench.fault_ended(fault);
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
    bench.cluster().assert_running();
}
