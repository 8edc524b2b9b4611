//! The rules across cases hold at every entrance, and a retry of a plan gets its first reply (ADR 0033).

use crate::documents::registers::{accepted, oknoctl, why};
use okno_client::v1::{self, FeeStatus, PaperHolder, advance_case_request::Step, applicant::Kind};
use okno_e2e::{
    cluster::Cluster,
    desk::{self, Desk},
    people::{self, QUIET_OFFICE},
    queue, receipts,
};

pub(super) const FEE: u64 = 400_000;

pub(super) fn head(cluster: &Cluster) -> Desk {
    cluster.desk_with(&okno_e2e::channel::issue(cluster, "operator", people::HEAD))
}

pub(super) fn withdraw() -> Step {
    Step::Withdraw(v1::WithdrawStep { reason: "Передумал".into() })
}

fn take_step(case: &str, step: Step, with: &[String]) -> v1::TakeStepRequest {
    v1::TakeStepRequest {
        advance: Some(desk::advance(case, step)),
        with_case_ids: with.to_vec(),
        ..Default::default()
    }
}

pub(super) fn record(case: &str, reference: &str) -> v1::RecordFeeRequest {
    v1::RecordFeeRequest {
        case_id: case.into(),
        reference: reference.into(),
        paid_kopecks: FEE,
        ..Default::default()
    }
}

pub(super) fn put(case: &str, reference: &str, paid_kopecks: u64) -> v1::PutPaymentRequest {
    let payment = Some(v1::CasePayment { reference: reference.into(), paid_kopecks, ..Default::default() });
    v1::PutPaymentRequest { case_id: case.into(), payment, ..Default::default() }
}

/// Accepts two cases that share a passport, and whose notices are the first one's.
pub(super) async fn batch(cluster: &Cluster, opener: &Desk, visitor: u32) -> [String; 2] {
    let (officer, mut ids) = (cluster.officer(), Vec::new());
    for _ in 0..2 {
        let application = Some(desk::open(QUIET_OFFICE, visitor));
        let submission = v1::SubmitApplicationRequest {
            application,
            batch: format!("batch-{visitor}"),
            ..Default::default()
        };
        let id = opener.call(submission).await.unwrap().case_id;
        let (kind, form) = ("title".into(), v1::DocumentForm::Original.into());
        officer.call(v1::AddDocumentRequest { kind, form, ..desk::document(&id, "77 АА 1") }).await.unwrap();
        ids.push(id);
    }
    let (case_id, email) = (ids[0].clone(), "visitor@mail.example".into());
    officer.call(v1::ChooseNoticesRequest { case_id, email, ..Default::default() }).await.unwrap();
    officer.call(take_step(&ids[0], Step::Accept(Default::default()), &ids[1..])).await.unwrap();
    ids.try_into().unwrap()
}

/// Returns who holds a case's original, whether it is listed for return, and where the notices go.
pub(super) async fn papers_and_notices(officer: &Desk, id: &str) -> (PaperHolder, bool, String) {
    let paper = officer.case(id).await.unwrap().obligations.unwrap().papers.remove(0);
    let listed = officer
        .call(v1::ListPaperWorkRequest { office: QUIET_OFFICE.into(), ..Default::default() })
        .await
        .unwrap();
    let notices =
        officer.call(v1::ListCaseNoticesRequest { case_id: id.into(), ..Default::default() }).await.unwrap();
    (
        paper.holder(),
        listed.cases.iter().any(|one| one.case_id == id),
        notices.choice.unwrap_or_default().email,
    )
}

async fn a_case_that_leaves_its_batch_passes_on_its_original_and_notices(cluster: &Cluster) {
    let (officer, head, portal) = (cluster.officer(), head(cluster), cluster.desk("portal", "region"));
    for (visitor, entrance) in (11..).zip(["TakeStep", "AdvanceCase", "AnnulCase", "oknoctl", "portal"]) {
        let [first, second] =
            batch(cluster, if entrance == "portal" { &portal } else { &officer }, visitor).await;
        match entrance {
            "TakeStep" => drop(officer.call(take_step(&first, withdraw(), &[])).await.unwrap()),
            "AdvanceCase" => drop(officer.step(&first, withdraw()).await.unwrap()),
            "AnnulCase" => {
                let annulment =
                    v1::AnnulCaseRequest {
                        meta: None, case_id: first.clone(), reason: "Ошибка".into()
                    };
                head.call(annulment).await.unwrap();
            }
            "oknoctl" => drop(
                oknoctl(
                    cluster,
                    "--as operator case advance",
                    &[&first, "withdraw", "--reason", "Передумал"],
                )
                .unwrap(),
            ),
            _ => drop(portal.step(&first, withdraw()).await.unwrap()),
        }
        assert!(
            !papers_and_notices(&officer, &first).await.1,
            "{entrance} lists an original that is still needed"
        );
        let expected = (PaperHolder::Centre, false, "visitor@mail.example".to_owned());
        assert_eq!(papers_and_notices(&officer, &second).await, expected, "{entrance}");
    }

    let [first, second] = batch(cluster, &officer, 19).await;
    receipts::make_ready(&officer, &officer.case(&first).await.unwrap()).await;
    let issue = v1::IssueStep { received_by: "Получатель".into(), ..Default::default() };
    officer.step(&first, Step::Issue(issue)).await.unwrap();
    assert_eq!(papers_and_notices(&officer, &second).await.2, "visitor@mail.example", "after a hand-out");
}

/// Returns the status of a case's fee, and whether the case is on the list of disputes.
pub(super) async fn standing(officer: &Desk, id: &str) -> (FeeStatus, bool) {
    let list = v1::ListPaperWorkRequest { office: QUIET_OFFICE.into(), disputed: true, ..Default::default() };
    let is_listed = officer.call(list).await.unwrap().cases.iter().any(|one| one.case_id == id);
    (officer.case(id).await.unwrap().fee.unwrap().status(), is_listed)
}

pub(super) async fn refund(officer: &Desk, id: &str) -> Result<String, okno_client::CallError> {
    let print = v1::PrintCaseFormRequest { case_id: id.into(), form: "refund".into(), ..Default::default() };
    Ok(officer.call(print).await?.sheet.replace('\u{a0}', " "))
}

async fn the_later_claim_on_a_payment_stays_unpaid_until_it_is_settled(cluster: &Cluster) {
    let (officer, head, portal) = (cluster.officer(), head(cluster), cluster.desk("portal", "region"));
    let first = accepted(&officer, 21).await;
    officer.call(record(&first, "КВ-21")).await.unwrap();
    let (recorded, added, reported) =
        (accepted(&officer, 22).await, accepted(&officer, 23).await, portal.open(24).await.unwrap());
    let reply = officer.call(record(&recorded, "КВ-21")).await.unwrap();
    assert_eq!(
        (reply.fee.unwrap().status(), reply.warnings),
        (FeeStatus::Due, vec!["PAYMENT_REUSED".to_owned()])
    );
    assert_eq!(officer.call(put(&added, "КВ-21", FEE)).await.unwrap().warnings, ["PAYMENT_REUSED"]);
    assert_eq!(portal.call(record(&reported, "КВ-21")).await.unwrap().warnings, [""; 0]);
    let (application, fee) = (Some(desk::open(QUIET_OFFICE, 25)), Some(record("", "КВ-21")));
    let submitted =
        officer.call(v1::SubmitApplicationRequest { application, fee, ..Default::default() }).await.unwrap();
    assert!(submitted.warnings.contains(&"PAYMENT_REUSED".to_owned()));
    for id in [&recorded, &added, &reported, &submitted.case_id] {
        assert_eq!(standing(&officer, id).await, (FeeStatus::Due, true));
    }
    assert_eq!(standing(&officer, &first).await, (FeeStatus::Unchecked, false));

    officer.step(&added, withdraw()).await.unwrap();
    assert_eq!(why(refund(&officer, &added).await), "FORM_NOT_DUE");
    officer.step(&first, withdraw()).await.unwrap();
    assert!(refund(&officer, &first).await.unwrap().contains("4 000,00"));

    let settle = |overrule| v1::SettleDisputeRequest {
        meta: None,
        case_id: recorded.clone(),
        reference: "КВ-21".into(),
        overrule,
    };
    assert_eq!(
        officer.call(settle(false)).await.unwrap().warnings,
        ["PAYMENT_REUSED"],
        "the money was refunded"
    );
    assert_eq!(why(officer.call(settle(true)).await), "HEAD_REQUIRED");
    head.call(settle(true)).await.unwrap();
    assert_eq!(standing(&officer, &recorded).await, (FeeStatus::Unchecked, false));
}

async fn of_racing_claims_at_most_one_wins(cluster: &Cluster) {
    let officer = cluster.officer();
    for round in 0..10 {
        let (ids, reference) =
            ([accepted(&officer, 26).await, accepted(&officer, 27).await], format!("race-{round}"));
        futures::future::try_join_all(ids.iter().map(|id| officer.call(record(id, &reference))))
            .await
            .unwrap();
        let both = [standing(&officer, &ids[0]).await, standing(&officer, &ids[1]).await];
        assert!(both.contains(&(FeeStatus::Due, true)), "{both:?}");
    }
}

async fn an_abandoned_draft_cannot_refund_what_another_case_has_taken(cluster: &Cluster) {
    let officer = cluster.officer();
    let (draft, case) = (officer.open(28).await.unwrap(), accepted(&officer, 28).await);
    officer.call(record(&draft, "КВ-28")).await.unwrap();
    officer.step(&draft, withdraw()).await.unwrap();
    assert_eq!(officer.call(record(&case, "КВ-28")).await.unwrap().warnings, [""; 0]);
    assert_eq!(officer.case(&draft).await.unwrap().obligations.unwrap().refundable_kopecks, 0);
    assert_eq!(why(refund(&officer, &draft).await), "FORM_NOT_DUE");
    assert!(!standing(&officer, &draft).await.1, "nobody needs to settle this");
}

async fn a_portal_replaces_only_its_own_report(cluster: &Cluster) {
    let (officer, portal) = (cluster.officer(), cluster.desk("portal", "region"));
    let id = portal.open(29).await.unwrap();
    for reference in ["КВ-29", "КВ-30"] {
        officer.call(put(&id, reference, 100_000)).await.unwrap();
    }
    for reference in ["КВ-31", "КВ-32"] {
        portal.call(record(&id, reference)).await.unwrap();
    }
    let case = officer.case(&id).await.unwrap();
    let references = Vec::from_iter(case.ledger.unwrap().payments.into_iter().map(|one| one.reference));
    assert_eq!(references, ["КВ-29", "КВ-30", "КВ-32"]);
    assert_eq!(case.obligations.unwrap().refundable_kopecks, 200_000);

    let id = portal.open(30).await.unwrap();
    officer.call(record(&id, "17")).await.unwrap();
    assert_eq!(why(portal.call(record(&id, "the same under its УИН")).await), "PAYMENT_CONFLICT");
}

async fn shares_of_one_payment_cause_no_dispute(cluster: &Cluster) {
    let (officer, head) = (cluster.officer(), head(cluster));
    let share = |case: &str, paid_kopecks, total_kopecks| {
        let (reference, replaces) = ("КВ-35".into(), "КВ-35".into());
        let payment = Some(v1::CasePayment { reference, paid_kopecks, total_kopecks, checked: true });
        v1::PutPaymentRequest { case_id: case.into(), payment, replaces, ..Default::default() }
    };
    let [first, second] = batch(cluster, &officer, 35).await;
    for (id, paid) in [(&second, 2 * FEE), (&first, FEE), (&second, FEE)] {
        officer.call(share(id, paid, 2 * FEE)).await.unwrap();
    }
    assert_eq!(
        standing(&officer, &first).await,
        (FeeStatus::Paid, false),
        "the second share has shrunk since"
    );

    let annul = async |id: &str| {
        head.call(v1::AnnulCaseRequest { meta: None, case_id: id.into(), reason: "Ошибка".into() })
            .await
            .unwrap();
    };
    let moving = |old: &str, draft: &str| v1::MoveCaseRequest {
        meta: None,
        case_id: old.into(),
        draft_id: draft.into(),
    };
    let ids = batch(cluster, &officer, 36).await;
    for id in &ids {
        officer.call(record(id, "КВ-36")).await.unwrap();
    }
    annul(&ids[0]).await;
    let draft = officer.open(36).await.unwrap();
    officer.call(moving(&ids[0], &draft)).await.unwrap();
    assert_eq!(
        standing(&officer, &draft).await,
        (FeeStatus::Unchecked, false),
        "a batch's share without a total has moved"
    );

    let (old, draft) = (accepted(&officer, 37).await, officer.open(37).await.unwrap());
    officer.call(put(&old, "КВ-37", FEE + 50_000)).await.unwrap();
    annul(&old).await;
    officer.call(put(&draft, "КВ-37", FEE)).await.unwrap();
    officer.call(moving(&old, &draft)).await.unwrap();
    assert!(
        refund(&officer, &old).await.unwrap().contains("<strong>500,00"),
        "the payment was typed before the move"
    );
}

async fn a_reused_id_changes_nothing_and_a_retry_gets_the_first_reply(cluster: &Cluster) {
    let (officer, head) = (cluster.officer(), head(cluster));
    let [first, second] = batch(cluster, &officer, 31).await;
    let meta = desk::meta(desk::request_id(), 1);
    let rename = |name: &str| {
        let mut person = people::person(31);
        person.name.as_mut().unwrap().first_name = name.into();
        let applicants = vec![v1::Applicant { kind: Some(Kind::Person(person)), role: String::new() }];
        let correction =
            Some(v1::CorrectApplicantsRequest { case_id: first.clone(), applicants, ..Default::default() });
        v1::CorrectBatchRequest { meta: meta.clone(), correction }
    };
    officer.call(rename("Пётр")).await.unwrap();
    assert_eq!(why(officer.call(rename("Павел")).await), "REQUEST_ID_REUSED");
    assert!(officer.case(&second).await.unwrap().parties[0].name.contains("Пётр"));

    let old = accepted(&officer, 32).await;
    let part =
        v1::PutPaymentRequest { meta: desk::meta(desk::request_id(), 1), ..put(&old, "КВ-33", 100_000) };
    officer.call(part.clone()).await.unwrap();
    officer.call(put(&old, "КВ-34", 300_000)).await.unwrap();
    assert_eq!(officer.call(part).await.unwrap().paid_kopecks, 100_000);
    head.call(v1::AnnulCaseRequest { meta: None, case_id: old.clone(), reason: "Ошибка".into() })
        .await
        .unwrap();
    let draft_id = officer.open(32).await.unwrap();
    let moving = v1::MoveCaseRequest {
        meta: desk::meta(desk::request_id(), 1),
        case_id: old.clone(),
        draft_id: draft_id.clone(),
    };
    assert_eq!(officer.call(moving.clone()).await.unwrap().paid_kopecks, FEE);
    officer.step(&draft_id, withdraw()).await.unwrap();
    assert_eq!(officer.call(moving).await.unwrap().paid_kopecks, FEE);
    assert!(refund(&officer, &old).await.unwrap().contains("4 000,00"), "the draft has given the money back");
}

/// Returns what a visitor gets who asks for their data.
pub(super) async fn export(cluster: &Cluster, visitor: u32) -> String {
    let (admin, person) = (cluster.admin(), people::snils(visitor));
    let records = admin.call(v1::FindPersonRecordsRequest { read: None, person }).await.unwrap().records;
    let request = v1::RegisterPrivacyRequestRequest {
        kind: "access".into(),
        reference: "1".into(),
        records,
        ..Default::default()
    };
    let request = admin.call(request).await.unwrap().request.unwrap().id;
    admin.call(v1::GetPersonExportRequest { read: None, request }).await.unwrap().json
}

async fn a_payment_is_exported_only_to_its_payer(cluster: &Cluster) {
    let officer = cluster.officer();
    let id = accepted(&officer, 33).await;
    officer.call(record(&id, "paid-by-33")).await.unwrap();
    oknoctl(
        cluster,
        "--as operator case correct --replace --person",
        &["Иная Инна", "--snils", &people::snils(34), &id],
    )
    .unwrap();
    for (visitor, is_payer) in [(33, true), (34, false)] {
        let export = export(cluster, visitor).await;
        assert_eq!([export.contains("paid-by-33"), export.contains("4000,00")], [is_payer; 2], "{export}");
    }

    let id = accepted(&officer, 35).await;
    officer.call(put(&id, "paid-by-35", FEE + 123_400)).await.unwrap();
    refund(&officer, &id).await.unwrap();
    let export = export(cluster, 35).await;
    assert!(export.contains("5234,00") && export.contains("1234,00"), "the sum and its refund: {export}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rules_across_cases_hold_at_every_entrance() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    crate::api::outside::grant(&cluster, ("portal", "region"), None, "open-cases report-payments withdraw")
        .await;
    a_case_that_leaves_its_batch_passes_on_its_original_and_notices(&cluster).await;
    the_later_claim_on_a_payment_stays_unpaid_until_it_is_settled(&cluster).await;
    of_racing_claims_at_most_one_wins(&cluster).await;
    an_abandoned_draft_cannot_refund_what_another_case_has_taken(&cluster).await;
    a_portal_replaces_only_its_own_report(&cluster).await;
    shares_of_one_payment_cause_no_dispute(&cluster).await;
    a_reused_id_changes_nothing_and_a_retry_gets_the_first_reply(&cluster).await;
    a_payment_is_exported_only_to_its_payer(&cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_original_that_comes_back_after_a_withdrawal_goes_to_the_case_that_needs_it() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    let [first, second] = batch(&cluster, &officer, 1).await;
    officer.step(&first, Step::SendToAuthority(Default::default())).await.unwrap();
    officer.step(&first, withdraw()).await.unwrap();
    let moved = |id: &str, to: PaperHolder| v1::MovePapersRequest {
        case_id: id.into(),
        papers: vec![1],
        to: to.into(),
        note: "Заявитель".into(),
        ..Default::default()
    };
    officer.call(moved(&first, PaperHolder::Centre)).await.unwrap();
    assert_eq!(why(officer.call(moved(&first, PaperHolder::Recipient)).await), "PAPER_CONFLICT");

    officer.call(moved(&second, PaperHolder::Centre)).await.unwrap();
    let (holder, is_listed, _) = papers_and_notices(&officer, &first).await;
    assert_eq!((holder, is_listed), (PaperHolder::Case, false));
    assert_eq!(papers_and_notices(&officer, &second).await.0, PaperHolder::Centre);
}
