//! A drill in which a whole site is lost, its standby takes over, and the work later returns.

use crate::bench::{Bench, WARM_UP_WRITES};
use crate::drill::{Drill, Need};
use crate::drills::process::SOME_WRITES;
use crate::harness::plan::Plan;
use crate::harness::sites::Openers;
use crate::harness::{PATIENCE, eventually, queue};
use crate::load::Staff;
use okno_checks::invariants::Invariant;
use std::time::{Duration, Instant};

pub const SITE_LOST: Drill = Drill {
    name: "site-lost",
    faults: &[57],
    needs: &[Need::Oknoctl],
    scenario: "While cases are opened, all nodes are killed and the standby is promoted; one of its members is killed \
               meanwhile. Under load, the old site then comes back, becomes the standby, and takes the work back.",
    expected: "At most 10 s of acknowledged work are lost, and the clients are served again within two minutes. The old \
               site answers no client. The failback loses nothing.",
    run: |bench| Box::pin(site_lost(bench)),
};

const LOSS_MAX: Duration = Duration::from_secs(10);
const OUTAGE_MAX: Duration = Duration::from_secs(120);
/// The load is light, because six nodes and their backups share the host.
const PAUSE: Duration = Duration::from_millis(200);

async fn site_lost(bench: &mut Bench) {
    bench.injected("sites-lost", 0);
    // Two standbys are seeded, and each is promoted.
    bench.allow(2 * (PATIENCE + OUTAGE_MAX));
    let cluster = bench.prepare(Plan::default().setting("standby", "lease", "8s"));
    let first = cluster.prepare_primary().await;
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(cluster).await;
    cluster.fill().await;
    let second = cluster.prepare_standby(&[11, 12, 13], &first);
    cluster.start_site(&second);
    let (officer, began) = (cluster.officer(), Instant::now());
    let case = officer.open(1).await.expect("a case is opened");
    let openers = Openers::start(&officer, 4, PAUSE);
    cluster.wait_standby().await;

    let fault = bench.fault("the site is lost, and its standby is promoted");
    let cluster = bench.cluster();
    cluster.kill_site(&first);
    let lost_at = Instant::now();
    // The command gives up at once, and the members go on without it.
    let begun = cluster.standby(&["promote", "--wait", "0s"]).await;
    assert!(begun.error.contains("the promotion goes on"), "{begun:?}");
    cluster.kill(second.nodes[0]);
    cluster.start_node(second.nodes[0]);
    let waited_from = Instant::now();
    cluster.standby(&["promote"]).await.done();
    let outage = openers.first_after(waited_from).await - lost_at;
    let loss = openers.loss(&officer, (began, waited_from), lost_at).await;
    drop(openers);
    bench.fault_ended(fault);
    bench.injected("sites-lost", 1);
    bench.measure("served_again_ms", outage.as_secs_f64() * 1e3);
    bench.measure("lost_cases", loss.cases as f64);
    bench.measure("lost_window_ms", loss.window.as_secs_f64() * 1e3);
    bench.check(Invariant::Progress, outage <= OUTAGE_MAX, format!("served again after {outage:?}"));
    bench.check(Invariant::Restorable, loss.checked > 0 && loss.window <= LOSS_MAX, format!("{loss:?}"));

    // From here on nothing may be lost, which the final checks of this load's history show. It has no queue,
    // because each promotion skips ticket numbers, and the history's model expects one unbroken series.
    bench.take_backup().await;
    bench.begin_load(Staff { pause: PAUSE, queue: false, ..Staff::default() }).await;
    bench.note("the old site comes back");
    bench.cluster().start_site(&first);
    for node in &first.nodes {
        let fenced = bench.cluster().check_fenced(*node, &case).await;
        bench.check(
            Invariant::StopsWhenWrong,
            fenced.is_ok(),
            format!("node {node} of the old site: {fenced:?}"),
        );
    }
    bench.progress(WARM_UP_WRITES, PATIENCE).await;

    let cluster = bench.cluster();
    cluster.kill_site(&first);
    let third = cluster.prepare_standby(&first.nodes, &second);
    cluster.start_site(&third);
    eventually("the new standby reports", PATIENCE, async || {
        let status = cluster.standby(&["status", "--of", &second.id.to_string()]).await;
        tokio::time::sleep(PAUSE).await;
        status.result()
    })
    .await;
    let fault = bench.outage("the work returns to the first site");
    let promoted = bench.cluster().standby(&["promote", "--switchover"]).await.result();
    // If the failback has failed, no site serves, and the final checks would take that for a loss.
    let promoted = promoted.inspect_err(|_| bench.load = None).expect("the failback");
    let is_whole = promoted["lossless"] == true && promoted["audit_trail_carried"] == true;
    bench.check(Invariant::Acknowledged, is_whole, format!("the failback: {promoted}"));
    bench.fault_ended(fault);
    bench.cluster().kill_site(&second);
    for node in &second.nodes {
        bench.absent(*node, "its site is fenced");
    }
    bench.progress(SOME_WRITES, OUTAGE_MAX).await;
    bench.redundant(fault, OUTAGE_MAX).await;
}
