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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_correction_warns_until_every_case_of_its_complex_request_has_it() {
    let cluster = Cluster::start(1).await;
    okno_e2e::queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let first = okno_e2e::receipts::accepted(&officer, 1, "").await;
    let open = v1::OpenCaseRequest {
        applicants: first.applicants.clone(),
        ..okno_e2e::desk::open(&first.office, 1)
    };
    let second = officer.call(open).await.unwrap().case_id;
    let join = v1::JoinComplexRequestRequest {
        case_id: second.clone(),
        with_case_id: first.case_id.clone(),
        ..Default::default()
    };
    officer.call(join).await.unwrap();
    officer.step(&second, v1::advance_case_request::Step::Accept(Default::default())).await.unwrap();
    let mut applicants = first.applicants;
    let Some(v1::applicant::Kind::Person(person)) = &mut applicants[0].kind else { panic!("{applicants:?}") };
    person.name.as_mut().unwrap().first_name = "Алла".into();
    let receipt = v1::RenderComplexReceiptRequest { read: None, case_id: second.clone() };
    for (case_id, is_warned) in [(second, true), (first.case_id, false)] {
        let correction =
            v1::CorrectApplicantsRequest { case_id, applicants: applicants.clone(), ..Default::default() };
        let warnings = officer.call(correction).await.unwrap().warnings;
        assert_eq!(warnings.contains(&"COMPLEX_UNCORRECTED".to_owned()), is_warned, "{warnings:?}");
        // Until then, the request's receipt would name one person as two applicants.
        match officer.call(receipt.clone()).await {
            Ok(printed) => assert!(!is_warned && printed.sheet.contains("Алла"), "{}", printed.sheet),
            Err(error) => assert_eq!((is_warned, error.reason()), (true, "FORM_NOT_DUE")),
        }
    }
}
