//! Recounts the deadlines of the cases that a release recorded. The tests of `released` call this on their clusters.

use super::erasure::cases;
use okno_client::v1;
use okno_e2e::{PATIENCE, cluster::Cluster, eventually, people};
use std::collections::BTreeMap;

/// Raises the feature level, and waits for the backfill and for a recount by today's rules.
pub async fn survive_the_migrations(cluster: &Cluster) {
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
    eventually("both migrations end", PATIENCE, async || {
        (completed("days") > recounts && completed("what came") > 0)
            .then_some(())
            .ok_or_else(|| cluster.log(1))
    })
    .await;
    assert_eq!(deadlines().await, before);
}
