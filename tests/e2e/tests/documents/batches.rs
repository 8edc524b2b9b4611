//! A batch's key is free text, so strangers may choose the same one. Their cases never meet.

use okno_client::v1::{self, advance_case_request::Step};
use okno_e2e::{
    cluster::Cluster,
    desk::{self, Desk},
    office,
    people::{self, QUIET_OFFICE as OFFICE},
    queue,
};
use std::time::Duration;

/// Submits an application in the batch "17", and has the officer accept it.
async fn accepted(opener: &Desk, officer: &Desk, people: &[v1::Person]) -> v1::Case {
    let applicant = |person: &v1::Person| v1::Applicant {
        kind: Some(v1::applicant::Kind::Person(person.clone())),
        role: String::new(),
    };
    let applicants = people.iter().map(applicant).collect();
    let application = Some(v1::OpenCaseRequest { applicants, ..desk::open(OFFICE, 0) });
    let submit = v1::SubmitApplicationRequest { application, batch: "17".into(), ..Default::default() };
    let id = opener.call(submit).await.unwrap().case_id;
    officer.step(&id, Step::Accept(v1::AcceptStep {})).await.unwrap();
    office::receipt(officer, &id, Duration::ZERO).await.unwrap().case
}

#[tokio::test]
async fn a_batch_has_only_the_cases_of_one_owner_and_one_applicant() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, head) =
        (cluster.officer(), cluster.desk_with(&okno_e2e::channel::issue(&cluster, "operator", people::HEAD)));
    let portal = cluster.desk("portal", "region");
    let other_portal = cluster.desk_with(&okno_e2e::channel::issue(&cluster, "portal", "other"));
    // Each case has the number of its batch. All visitors are namesakes with one birthday, and only their papers differ.
    let mut cases = Vec::new();
    for (batch, opener, visitor) in [
        (1, &portal, 1),
        (1, &portal, 1),
        (2, &portal, 2),
        (3, &other_portal, 1),
        (4, &other_portal, 3),
        (5, &officer, 1),
        (5, &head, 1),
        (6, &officer, 4),
    ] {
        cases.push((batch, accepted(opener, &officer, &[people::person(visitor)]).await));
    }

    for (batch, case) in &cases {
        let print = v1::PrintCaseFormRequest {
            case_id: case.case_id.clone(),
            form: "receipt".into(),
            ..Default::default()
        };
        let receipt = officer.call(print).await.unwrap().sheet.replace([' ', '\u{a0}'], "");
        let listed = officer.case(&case.case_id).await.unwrap().ledger.unwrap().batch;
        for (other_batch, other) in cases.iter().filter(|(_, other)| other.case_id != case.case_id) {
            let is_member = batch == other_batch;
            let places = format!("batches {batch} and {other_batch}");
            assert_eq!(receipt.contains(&other.number), is_member, "the receipt: {places}");
            assert_eq!(
                listed.iter().any(|one| one.case_id == other.case_id),
                is_member,
                "the list: {places}"
            );
        }
    }

    // A correction of the first batch reaches neither the other portal's case of that person, nor the staff's.
    let mut person = people::person(1);
    person.name.as_mut().unwrap().last_name = "Исправленцев".into();
    let applicants =
        vec![v1::Applicant { kind: Some(v1::applicant::Kind::Person(person)), role: String::new() }];
    let correction = v1::CorrectApplicantsRequest {
        case_id: cases[0].1.case_id.clone(),
        applicants,
        reason: "Опечатка".into(),
        ..Default::default()
    };
    officer.call(v1::CorrectBatchRequest { meta: None, correction: Some(correction) }).await.unwrap();
    for (batch, case) in &cases {
        let is_changed = officer.case(&case.case_id).await.unwrap().applicants != case.applicants;
        assert_eq!(is_changed, *batch == 1, "batch {batch}");
    }

    let advance = Some(desk::advance(&cases[0].1.case_id, Step::SendToAuthority(Default::default())));
    let with_case_ids = vec![cases[2].1.case_id.clone()];
    let refused = officer.call(v1::TakeStepRequest { advance, with_case_ids, ..Default::default() }).await;
    assert!(refused.unwrap_err().problem().details.contains_key("with_case_ids"));
}

#[tokio::test]
async fn a_receipt_has_no_code_of_a_case_to_which_one_of_its_readers_is_a_stranger() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, portal, person) = (cluster.officer(), cluster.desk("portal", "region"), people::person);
    let without_snils = |n| v1::Person { snils: String::new(), ..person(n) };
    let twin_passport =
        v1::Person { snils: people::snils(99), birth_date: "1955-05-05".into(), ..person(31) };
    let corrected_birth = v1::Person { birth_date: "1980-02-28".into(), ..person(41) };
    // The two cases' parties, whether they are a batch, and whether each one's receipt lists the other.
    for (parties, is_batch, lists) in [
        ([vec![person(1), person(2)], vec![person(1), person(3)]], false, [false, false]),
        ([vec![person(11)], vec![person(12), person(11)]], true, [true, false]),
        ([vec![without_snils(21)], vec![without_snils(22)]], false, [false, false]),
        ([vec![person(31)], vec![twin_passport]], false, [false, false]),
        ([vec![person(41)], vec![corrected_birth]], true, [true, true]),
    ] {
        let cases =
            [accepted(&portal, &officer, &parties[0]).await, accepted(&portal, &officer, &parties[1]).await];
        for (own, other) in [(0, 1), (1, 0)] {
            let case_id = cases[own].case_id.clone();
            assert_eq!(
                officer.case(&case_id).await.unwrap().ledger.unwrap().batch.len(),
                usize::from(is_batch),
                "{parties:?}"
            );
            let print = v1::PrintCaseFormRequest { case_id, form: "receipt".into(), ..Default::default() };
            let receipt = officer.call(print).await.unwrap().sheet.replace([' ', '\u{a0}'], "");
            assert_eq!(receipt.contains(&cases[other].number), lists[own], "{own} of {parties:?}");
        }
    }
}

#[tokio::test]
async fn a_withdrawn_case_passes_its_original_to_one_whose_parties_have_changed() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (officer, mut ids) = (cluster.officer(), Vec::new());
    for applicants in [vec![people::visitor(1)], vec![people::visitor(2), people::visitor(1)]] {
        let entry = v1::AddDocumentRequest {
            kind: "title".into(),
            form: v1::DocumentForm::Original.into(),
            ..desk::document("", "Договор 1")
        };
        let submit = v1::SubmitApplicationRequest {
            application: Some(v1::OpenCaseRequest { applicants, ..desk::open(OFFICE, 0) }),
            documents: vec![v1::SubmittedDocument { entry: Some(entry), files: Vec::new() }],
            batch: "17".into(),
            ..Default::default()
        };
        ids.push(officer.call(submit).await.unwrap().case_id);
    }
    let take = async |step, with_case_ids| {
        let advance = Some(desk::advance(&ids[0], step));
        officer.call(v1::TakeStepRequest { advance, with_case_ids, ..Default::default() }).await.unwrap();
    };
    take(Step::Accept(v1::AcceptStep {}), vec![ids[1].clone()]).await;
    // The second case leaves the batch, and still refers to the first one's original.
    let correction = v1::CorrectApplicantsRequest {
        case_id: ids[1].clone(),
        applicants: vec![people::visitor(2)],
        reason: "Лишний участник".into(),
        ..Default::default()
    };
    officer.call(correction).await.unwrap();
    assert_eq!(officer.case(&ids[0]).await.unwrap().ledger.unwrap().batch, []);
    take(Step::Withdraw(v1::WithdrawStep { reason: "Передумал".into() }), Vec::new()).await;
    let mut holders = Vec::new();
    for id in &ids {
        let paper = officer.case(id).await.unwrap().obligations.unwrap().papers.remove(0);
        holders.push((paper.holder(), paper.held_by));
    }
    assert_eq!(holders, [(v1::PaperHolder::Case, ids[1].clone()), (v1::PaperHolder::Centre, String::new())]);
}
