//! Released methods accept expired documents as before, and warn about what the pages warn about or refuse.

use okno_client::{
    fields::Fields,
    v1::{self, advance_case_request::Step, applicant::Kind, check_import_row_request::Row},
};
use okno_e2e::{cluster::Cluster, desk, people, queue};

fn expired(warnings: &[String]) -> Vec<&str> {
    warnings
        .iter()
        .filter_map(|one| one.strip_prefix("DOCUMENT_EXPIRED applicants[0].")?.split(':').next())
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn steps_corrections_and_imports_warn_about_expired_documents() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let of = |kind| v1::Applicant { kind: Some(kind), role: String::new() };
    let principal = Some(Box::new(of(Kind::Person(people::person(1)))));
    let mut party = of(Kind::AuthorisedRepresentative(Box::new(v1::AuthorisedRepresentative {
        principal,
        ..Default::default()
    })));
    for (path, text) in [
        ("name.last_name", "Поверенный"),
        ("authority.number", "1"),
        ("authority.issued_on", "2020-01-01"),
        ("principal.identity.issued_on", "2010-03-01"),
    ] {
        assert!(party.set_field(path, text));
    }
    let open = v1::OpenCaseRequest { applicants: vec![party.clone()], ..desk::open(people::QUIET_OFFICE, 1) };
    let opened = officer.call(open).await.unwrap();
    assert_eq!(expired(&opened.warnings), ["authority"]);
    let accepted = officer.step(&opened.case_id, Step::Accept(Default::default())).await.unwrap();
    assert_eq!(expired(&accepted.warnings), ["authority", "principal.identity"]);

    // An import takes no representatives.
    let Some(Kind::AuthorisedRepresentative(one)) = &party.kind else { unreachable!() };
    let row = v1::CaseRow {
        old_number: "1".into(),
        office: people::QUIET_OFFICE.into(),
        service: people::SERVICE.into(),
        applicant: one.principal.as_deref().cloned(),
        accepted_on: "2026-12-01".into(),
        state: v1::CaseState::Accepted.into(),
        ..Default::default()
    };
    let checked =
        cluster.admin().call(v1::CheckImportRowRequest { read: None, row: Some(Row::OpenCase(row)) }).await;
    assert_eq!(expired(&checked.unwrap().outcome.unwrap().warnings), ["identity"]);

    party.set_field("principal.identity.issued_on", "2025-03-03");
    let correct = v1::CorrectApplicantsRequest {
        case_id: opened.case_id.clone(),
        applicants: vec![party],
        ..Default::default()
    };
    assert_eq!(expired(&officer.call(correct).await.unwrap().warnings), ["authority"]);

    for step in [
        Step::SendToAuthority(Default::default()),
        Step::ReceiveResult(Default::default()),
        Step::MakeReady(Default::default()),
    ] {
        officer.step(&opened.case_id, step).await.unwrap();
    }
    let issue = Step::Issue(v1::IssueStep {
        received_by: "Поверенный, паспорт 0000 000002".into(),
        paper_copy: false,
        party_id: 0,
    });
    assert_eq!(expired(&officer.step(&opened.case_id, issue).await.unwrap().warnings), ["authority"]);
}
