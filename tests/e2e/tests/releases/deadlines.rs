//! Recounts the deadlines of the cases that a release recorded. The tests of `released` call this on their clusters.

use super::erasure::cases;
use okno_client::v1;
use okno_e2e::{PATIENCE, cluster::Cluster, eventually, people};
use std::collections::BTreeMap;

/// Raises the feature level, and waits for the upgrade of the cases and for a recount by today's rules. No deadline, sum or holder
/// may change.
pub async fn survive_the_migrations(cluster: &Cluster) {
    let views = async || {
        let (admin, mut all) = (cluster.admin(), BTreeMap::new());
        for row in cases(cluster).await {
            let read = v1::GetCaseRequest { case_id: row.case_id.clone(), ..Default::default() };
            let case = admin.call(read).await.expect("a case").case.unwrap_or_default();
            all.insert(row.case_id, (row.deadline, case.obligations, case.fee, case.ledger, case.location));
        }
        all
    };
    let completed = |what| cluster.log(1).matches(&format!("every case has it what=\"{what}")).count();
    let (admin, before, recounts) = (cluster.admin(), views().await, completed("days"));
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
    assert_eq!(views().await, before);
}
