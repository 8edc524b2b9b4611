//! `measure standby [CASES]` measures the loss of a site under load, with the default settings.
//! It fails if more than 10 s of acknowledged work are lost or the service takes more than 2 minutes to return.
//!
//! It opens CASES cases (default 1,000,000) on three nodes, which a standby of three members follows. Under a steady load
//! it then samples the standby's lag, kills the three nodes and promotes the standby. `make measure-standby` builds and
//! runs it; `docs/operator/standby.md` has the results.

use okno_e2e::{
    cluster::Cluster,
    erased, queue,
    sites::{Openers, Site},
};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// The calls under way while the cases are opened: enough to fill the leader's batches.
const OPENERS: u32 = 128;
/// The steady load opens up to 200 cases a second, fifty times Moscow's average in working hours.
const STEADY_OPENERS: u32 = 20;
const STEADY_PAUSE: Duration = Duration::from_millis(100);
/// The number of lag samples, one a second. They take longer than the loss that is allowed.
const SAMPLES: u32 = 15;
const LOSS_MAX: Duration = Duration::from_secs(10);
const OUTAGE_MAX: Duration = Duration::from_secs(120);

/// Starts both sites and opens the cases. Returns the primary.
async fn fill(cluster: &mut Cluster, cases: usize) -> Site {
    let primary = cluster.prepare_primary().await;
    cluster.start_all();
    cluster.wait_ready().await;
    queue::wait_level(cluster).await;
    cluster.fill().await;
    // After an erasure, a restored node rewrites its whole database before it serves. A promoted one must not.
    erased::erase(cluster, &erased::open(&cluster.officer()).await).await;
    let standby = cluster.prepare_standby(&[11, 12, 13], &primary);
    cluster.start_site(&standby);
    let openers = Openers::start(&cluster.officer(), OPENERS, Duration::ZERO);
    while openers.count() < cases {
        cluster.assert_running();
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    drop(openers);
    cluster.wait_standby().await;
    primary
}

pub async fn measure(cases: usize) -> Value {
    let (mut cluster, began) = (Cluster::prepare(3), Instant::now());
    let primary = fill(&mut cluster, cases).await;
    let (officer, steady_from) = (cluster.officer(), Instant::now());
    eprintln!("{cases} cases are on both sites after {:.0?}", began.elapsed());

    let (openers, mut lag_max) = (Openers::start(&officer, STEADY_OPENERS, STEADY_PAUSE), 0.0_f64);
    for _ in 0..SAMPLES {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let lag = cluster.metric(primary.nodes[0], "okno_standby_lag_seconds").await;
        lag_max = lag_max.max(lag.expect("the primary knows its standby"));
    }
    let rate = openers.count() as f64 / steady_from.elapsed().as_secs_f64();
    cluster.kill_site(&primary);
    let lost_at = Instant::now();
    let promoted = cluster.standby(&["promote"]).await.done();
    // No answer of the old site arrives a second after its end, and the new one waits much longer for the lease.
    let silent_from = lost_at + Duration::from_secs(1);
    let outage = openers.first_after(silent_from).await - lost_at;
    let loss = openers.loss(&officer, (steady_from, silent_from), lost_at).await;
    json!({
        "measurement": "standby",
        "cases": cases,
        "cases_per_s_at_the_loss": rate,
        "lag_max_seconds": lag_max,
        "cases_checked": loss.checked,
        "cases_lost": loss.cases,
        "lost_seconds": loss.window.as_secs_f64(),
        "command_seconds": promoted["seconds"],
        "served_again_seconds": outage.as_secs_f64(),
        "targets_met": loss.checked > 0 && loss.window <= LOSS_MAX && outage <= OUTAGE_MAX,
    })
}
