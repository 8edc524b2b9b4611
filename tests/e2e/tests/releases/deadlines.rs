//! Recounts the deadlines of the cases that a release recorded. The tests of `released` call this on their clusters.

use super::erasure::cases;
use okno_client::v1;
use okno_e2e::{PATIENCE, cluster::Cluster, eventually, people};
use std::collections::BTreeMap;

/// Raises the feature level, and waits for the backfill and for a recount by today's rules. Data that was
/// recorded at the newest level has nothing to backfill.
pub async fn survive_the_migrations(cluster: &Cluster, recorded_level: u32) {
    let deadlines = async || {
        BTreeMap::from_iter(cases(cluster).await.into_iter().map(|case| (case.case_id, case.deadline)))
    };
    let completed = |what| cluster.log(1).matches(&format!("every case has it what=\"{what}")).count();
    let (admin, before, recounts) = (cluster.admin(), deadlines().await, completed("days"));
    let status = cluster.status(1).await.expect("it serves");
    if status.level < status.members[0].feature_level {
        admin.call(v1::RaiseLevelRequest::default()).await.expect("the only member knows the level");
    }
    // A new office makes the leader recount all open cases.
    let office = Some(v1::Office { code: "new".into(), kiosks: Vec::new(), ..people::offices().remove(0) });
    admin.call(v1::PutOfficeRequest { office, ..Default::default() }).await.expect("an office");
    let is_newest = recorded_level == status.members[0].feature_level;
    eventually("both migrations end", PATIENCE, async || {
        (completed("days") > recounts && (is_newest || completed("what came") > 0))
            .then_some(())
            .ok_or_else(|| cluster.log(1))
    })
    .await;
    assert_eq!(deadlines().await, before);
}
