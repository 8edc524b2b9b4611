//! A drill in which a person is erased under load, and a backup from before the erasure is restored.

use crate::bench::Bench;
use crate::drill::{Drill, Need};
use crate::drills::backups::begin;
use crate::drills::process::{NEXT_WRITE_WITHIN, REDUNDANT_WITHIN, SOME_WRITES};
use crate::harness::members::oknoctl;
use crate::harness::{erased, eventually};
use okno_checks::invariants::Invariant;
use okno_client::v1 as proto;
use rand::Rng;
use std::path::Path;
use std::time::{Duration, Instant};

pub const ERASE_AND_RESTORE: Drill = Drill {
    name: "erase-and-restore",
    faults: &[55],
    needs: &[Need::Oknoctl],
    scenario: "Under load, a case is erased and the leader is killed at once. A backup from before the erasure is restored \
               as a new cluster, whose node is killed while it repeats the erasure.",
    expected: "The erasure reaches the ledger. The restored node never shows the case, and no byte of its directory has \
               the person's name or passport number. The old cluster serves on.",
    run: |bench| Box::pin(erase_and_restore(bench)),
};

/// The id of the restored cluster's only node.
const RESTORED: u64 = 4;
const LEADS_WITHIN: Duration = Duration::from_secs(60);

async fn erase_and_restore(bench: &mut Bench) {
    bench.injected("restored-nodes", 0);
    let target = begin(bench, "0B").await;
    let case = erased::open(&bench.cluster().officer()).await;
    let leader = bench.cluster().leader().await;
    let opened = bench.cluster().status(leader).await.expect("the leader answers").applied_index;
    for node in bench.cluster().ids() {
        bench.cluster().wait_applied(node, opened).await;
    }
    let backup = bench.take_backup().await;

    let leader = bench.cluster().leader().await;
    erased::erase(bench.cluster(), &case).await;
    let (fault, erased_at) =
        (bench.fault(format!("a case is erased, and node {leader} is killed")), Instant::now());
    bench.cluster().kill(leader);
    erased::wait_recorded(Path::new(&target), &case).await;
    bench.measure("in_ledger_after_ms", erased_at.elapsed().as_secs_f64() * 1e3);
    bench.recovered(fault, NEXT_WRITE_WITHIN).await;
    bench.cluster().start_node(leader);
    bench.fault_ended(fault);
    bench.redundant(fault, REDUNDANT_WITHIN).await;

    bench.absent(RESTORED, "it is a cluster of its own");
    let pause = Duration::from_millis(bench.rng.gen_range(0..200));
    let cluster = bench.cluster();
    cluster.make_joiner(RESTORED);
    cluster.wipe(RESTORED);
    let (entry, id) = (cluster.entry(RESTORED).clone(), uuid::Uuid::new_v4().to_string());
    let (members, to) =
        (format!("{RESTORED}={}", entry.peers), format!("{RESTORED}={}", entry.data.display()));
    let from = ["restore", "--from", &target, "--backup", &backup, "--until", "backup"];
    let restore = [from.as_slice(), &["--members", &members, "--to", &to, "--new-cluster", &id]].concat();
    // A restore is refused while a node of the old cluster prunes the target.
    eventually("the restore", LEADS_WITHIN, async || oknoctl(cluster, &restore).await.result()).await;
    let in_backup = !erased::traces(&entry.data).is_empty();
    cluster.set_of(RESTORED, "cluster", "id", id.as_str());
    cluster.set_of(RESTORED, "backup", "target", "");
    cluster.start_node(RESTORED);
    let admin = cluster.desk_at(RESTORED, "admin", "dev");
    eventually("the restored node leads", LEADS_WITHIN, async || {
        let status = admin.once(proto::GetStatusRequest {}).await.map_err(|error| error.to_string())?;
        if status.leader == RESTORED { Ok(()) } else { Err("it does not".to_owned()) }
    })
    .await;
    tokio::time::sleep(pause).await;
    cluster.kill(RESTORED);
    cluster.start_node(RESTORED);
    let absent = erased::check_absent(cluster, RESTORED, &case).await;
    cluster.kill(RESTORED);
    cluster.retire(RESTORED);
    bench.injected("restored-nodes", u64::from(in_backup));
    bench.check(
        Invariant::Restorable,
        absent.is_ok(),
        format!("the erased person after the restore: {absent:?}"),
    );
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
}
