//! Erases the cases that a release recorded. The tests of `released` call this on their clusters.

use okno_client::v1 as proto;
use okno_e2e::{PATIENCE, cluster::Cluster, eventually, people};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The issuer and the date of the passports in the recorded cases. Compression splits the longer text in most tables.
const PASSPORT: [&str; 2] = ["Вымышленным отделом", "2010-03-01"];

fn traces(path: &Path) -> Vec<PathBuf> {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().flat_map(|entry| traces(&entry.path())).collect();
    }
    let bytes = fs::read(path).expect("a stopped node's file");
    Vec::from_iter(
        PASSPORT
            .iter()
            .any(|text| memchr::memmem::find(&bytes, text.as_bytes()).is_some())
            .then(|| path.to_owned()),
    )
}

pub async fn cases(cluster: &Cluster) -> Vec<proto::CaseSummary> {
    let mut all = Vec::new();
    for office in [people::QUIET_OFFICE, people::BUSY_OFFICE] {
        let by = proto::case_filter::OfficeFilter { office: office.into(), ..Default::default() };
        let filter = Some(proto::CaseFilter { by: Some(proto::case_filter::By::Office(by)) });
        let request = proto::ListCasesRequest { filter, page_size: 200, ..Default::default() };
        all.extend(cluster.admin().call(request).await.expect("listed").cases);
    }
    all
}

/// Starts the stopped node, erases the ended cases by a term and the others on request, and checks the disk.
pub async fn every_case_can_be_erased(cluster: &mut Cluster) {
    assert!(!traces(&cluster.entry(1).data).is_empty(), "the search finds the people before they are erased");
    cluster.start_all();
    cluster.wait_ready().await;
    let admin = cluster.admin();
    // The clock has moved by weeks, and no term counts those until an operator confirms them.
    let now = Some(std::time::SystemTime::now().into());
    admin.call(proto::AcceptClockRequest { now }).await.expect("the clock is right");

    let policy = admin.call(proto::GetPrivacyPolicyRequest::default()).await.expect("the policy");
    assert_eq!(policy.terms, [], "an upgrade sets no term");

    let before = cases(cluster).await;
    let issued =
        before.iter().find(|case| case.state() == proto::CaseState::Issued).expect("the release left one");
    let term = Some(proto::RetentionTerm { kind: "case".into(), term: "0d".into(), ..Default::default() });
    admin.call(proto::PutRetentionTermRequest { meta: None, term, confirmed: true }).await.expect("a term");
    eventually("the term erases an issued case", PATIENCE, async || {
        match cluster.officer().case(&issued.case_id).await {
            Err(error) if error.reason() == "RECORD_ERASED" => Ok(()),
            other => Err(other.map(|case| case.state())),
        }
    })
    .await;
    for case in &before {
        let (record, reason) = (case.case_id.clone(), "Проверка".to_owned());
        let request = proto::EraseRecordRequest { record, reason, confirm_open: true, ..Default::default() };
        admin.call(request).await.expect("erased");
    }
    assert_eq!(cases(cluster).await, []);

    let mut purge = proto::PurgeNodeResponse::default();
    while !purge.done {
        purge =
            admin.call(proto::PurgeNodeRequest { ticket: purge.ticket }).await.expect("the purge goes on");
    }
    assert!(cluster.terminate(1).await.success());
    cluster.assert_verified(1);
    assert_eq!(traces(&cluster.entry(1).data), Vec::<PathBuf>::new());
}
