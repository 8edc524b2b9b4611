//! One payment pays once and is refunded once, whatever is typed beside it, and it stays its payer's.

use super::entrances::{FEE, batch, head, put, record, refund, standing, withdraw};
use crate::documents::registers::{accepted, oknoctl, why};
use okno_client::v1::{self, FeeStatus, advance_case_request::Step};
use okno_e2e::{
    PATIENCE, channel,
    cluster::Cluster,
    desk::{self, Desk},
    eventually,
    people::{self, QUIET_OFFICE},
    queue, receipts,
};

async fn centre() -> (Cluster, Desk) {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let officer = cluster.officer();
    (cluster, officer)
}

fn share(case: &str, reference: &str, total_kopecks: u64) -> v1::PutPaymentRequest {
    let mut request = put(case, reference, FEE);
    request.payment.as_mut().unwrap().total_kopecks = total_kopecks;
    request
}

async fn annul(cluster: &Cluster, id: &str) {
    head(cluster)
        .call(v1::AnnulCaseRequest { meta: None, case_id: id.into(), reason: "Ошибка".into() })
        .await
        .unwrap();
}

async fn move_to(officer: &Desk, old: &str, draft: &str) -> u64 {
    let request = v1::MoveCaseRequest { meta: None, case_id: old.into(), draft_id: draft.into() };
    officer.call(request).await.unwrap().paid_kopecks
}

/// Returns an annulled case and the draft that has taken its payment.
async fn moved(cluster: &Cluster, visitor: u32) -> (String, String) {
    let officer = cluster.officer();
    let (old, draft) = (accepted(&officer, visitor).await, officer.open(visitor).await.unwrap());
    officer.call(share(&old, &format!("moved-{visitor}"), FEE)).await.unwrap();
    annul(cluster, &old).await;
    assert_eq!(move_to(&officer, &old, &draft).await, FEE);
    (old, draft)
}

async fn refundable(officer: &Desk, id: &str) -> u64 {
    officer.case(id).await.unwrap().obligations.unwrap_or_default().refundable_kopecks
}

fn replace_applicant(cluster: &Cluster, id: &str, visitor: u32) {
    let arguments = ["Иная Инна", "--snils", &people::snils(visitor), id];
    oknoctl(cluster, "--as operator case correct --replace --person", &arguments).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refunded_money_is_not_spent_under_a_larger_total_or_in_its_batch() {
    let (cluster, officer) = centre().await;
    let (first, stranger) = (accepted(&officer, 1).await, accepted(&officer, 2).await);
    officer.call(share(&first, "КВ-1", FEE)).await.unwrap();
    officer.step(&first, withdraw()).await.unwrap();
    refund(&officer, &first).await.unwrap();
    assert_eq!(why(officer.call(share(&stranger, "КВ-1", 2 * FEE)).await), "PAYMENT_CONFLICT");

    let [first, second] = batch(&cluster, &officer, 3).await;
    officer.call(put(&first, "КВ-3", FEE)).await.unwrap();
    officer.step(&first, withdraw()).await.unwrap();
    refund(&officer, &first).await.unwrap();
    assert_eq!(why(officer.call(put(&second, "КВ-3", FEE)).await), "PAYMENT_CONFLICT");
    officer.call(share(&second, "КВ-3", 2 * FEE)).await.unwrap();
    assert_eq!(standing(&officer, &second).await, (FeeStatus::Unchecked, false), "the receipt was for both");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_annulled_case_gives_up_only_what_its_own_party_needs() {
    let (cluster, officer) = centre().await;
    let (old, stranger) = (accepted(&officer, 1).await, accepted(&officer, 2).await);
    officer.call(put(&old, "КВ-1", 2 * FEE + 30_000)).await.unwrap();
    annul(&cluster, &old).await;
    assert_eq!(officer.call(put(&stranger, "КВ-1", FEE)).await.unwrap().warnings, ["PAYMENT_REUSED"]);
    assert_eq!(refundable(&officer, &old).await, 2 * FEE + 30_000);

    let ids = batch(&cluster, &officer, 1).await;
    for id in &ids {
        assert_eq!(officer.call(put(id, "КВ-1", FEE)).await.unwrap().warnings, [""; 0]);
        assert_eq!(refundable(&officer, &old).await, 0, "the annulled case's sum may be mistyped");
    }
    officer.call(share(&ids[0], "КВ-1", 2 * FEE + 30_000)).await.unwrap();
    assert_eq!(standing(&officer, &ids[0]).await, (FeeStatus::Unchecked, false));
    assert!(refund(&officer, &old).await.unwrap().contains("<strong>300,00"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_date_after_a_comma_belongs_to_its_receipt() {
    let (_cluster, officer) = centre().await;
    let (first, second) = (accepted(&officer, 1).await, accepted(&officer, 2).await);
    officer.call(put(&first, "25341, 29.11.2026", FEE / 2)).await.unwrap();
    assert_eq!(officer.call(put(&first, "25342, 29.11.2026", FEE / 2)).await.unwrap().paid_kopecks, FEE);
    for (reference, is_reused) in
        [("777, 29.11.2026", false), ("25341, 30.11.2026", false), ("25342 от 29.11.2026", true)]
    {
        let warnings = officer.call(record(&second, reference)).await.unwrap().warnings;
        assert_eq!(!warnings.is_empty(), is_reused, "{reference}");
    }
    officer.call(record(&first, "18810000000000000001 от 29.11.2026")).await.unwrap();
    assert_eq!(
        officer.call(record(&second, "18810000000000000001")).await.unwrap().warnings,
        ["PAYMENT_REUSED"]
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn record_fee_refuses_what_put_payment_refuses() {
    let (cluster, officer) = centre().await;
    let id = accepted(&officer, 1).await;
    let mistyped = v1::RecordFeeRequest { paid_kopecks: 200_000_000_000, ..record(&id, "КВ-1") };
    assert_eq!(why(officer.call(mistyped).await), "FIELD_INVALID");
    assert_eq!(why(officer.call(record(&id, ",")).await), "FIELD_INVALID");
    let (_, draft) = moved(&cluster, 2).await;
    officer.step(&draft, Step::Accept(Default::default())).await.unwrap();
    let grown = v1::RecordFeeRequest { paid_kopecks: 900_000, ..record(&draft, "moved-2") };
    assert_eq!(why(officer.call(grown).await), "PAYMENT_CONFLICT");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moved_money_goes_back_when_its_draft_is_erased_or_becomes_a_strangers() {
    let (cluster, officer) = centre().await;
    // The leader judges claims four times a second, so it meets some of these erasures halfway.
    for visitor in 10..70 {
        let (old, draft) = moved(&cluster, visitor).await;
        let (record, reason) = (format!("case/{draft}"), "Обращение".into());
        cluster
            .admin()
            .call(v1::EraseRecordRequest { record, reason, confirm_open: true, ..Default::default() })
            .await
            .unwrap();
        assert_eq!(refundable(&officer, &old).await, FEE, "{visitor}");
    }

    let (old, draft) = moved(&cluster, 2).await;
    replace_applicant(&cluster, &draft, 3);
    assert_eq!(refundable(&officer, &old).await, FEE);
    assert_eq!(standing(&officer, &draft).await.0, FeeStatus::Due);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_draft_that_has_refunded_moved_money_can_end() {
    let (cluster, officer) = centre().await;
    let (old, draft) = moved(&cluster, 1).await;
    let exemption = Some("low-income".into());
    officer
        .call(v1::PutPaymentRequest { case_id: draft.clone(), exemption, ..Default::default() })
        .await
        .unwrap();
    refund(&officer, &draft).await.unwrap();
    officer.step(&draft, withdraw()).await.unwrap();
    assert_eq!([refundable(&officer, &old).await, refundable(&officer, &draft).await], [0, 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payment_does_not_become_another_partys() {
    let (cluster, officer) = centre().await;
    let id = accepted(&officer, 1).await;
    officer.call(put(&id, "paid-by-1", FEE)).await.unwrap();
    replace_applicant(&cluster, &id, 2);
    officer
        .call(v1::PutPaymentRequest { replaces: "paid-by-1".into(), ..put(&id, "paid-by-01", FEE) })
        .await
        .unwrap();
    assert!(!super::entrances::export(&cluster, 2).await.contains("paid-by-01"));

    let applicants = vec![people::visitor(3), people::visitor(4)];
    let old = officer
        .call(v1::OpenCaseRequest { applicants, ..desk::open(QUIET_OFFICE, 3) })
        .await
        .unwrap()
        .case_id;
    officer.call(put(&old, "paid-by-3", FEE)).await.unwrap();
    officer.step(&old, Step::Accept(Default::default())).await.unwrap();
    annul(&cluster, &old).await;
    assert_eq!(move_to(&officer, &old, &officer.open(4).await.unwrap()).await, FEE);
    assert!(!super::entrances::export(&cluster, 4).await.contains("paid-by-3"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dispute_names_only_the_cases_that_its_reader_may_see() {
    let (cluster, officer) = centre().await;
    let neighbour = cluster.desk_with(&channel::issue(&cluster, "operator", "officer-01"));
    let foreign = neighbour.call(desk::open(people::BUSY_OFFICE, 1)).await.unwrap().case_id;
    neighbour.step(&foreign, Step::Accept(Default::default())).await.unwrap();
    let own = receipts::accepted(&officer, 2, "").await;
    for (holder, first, named) in
        [(&neighbour, &foreign, Vec::new()), (&officer, &own.case_id, vec![own.number.clone()])]
    {
        let later = accepted(&officer, 3).await;
        holder.call(put(first, first, FEE)).await.unwrap();
        officer.call(put(&later, first, FEE)).await.unwrap();
        assert_eq!(officer.case(&later).await.unwrap().ledger.unwrap().disputes[0].case_numbers, named);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moved_money_goes_back_when_its_drafts_term_ends() {
    let (cluster, officer) = centre().await;
    let (old, draft) = moved(&cluster, 1).await;
    oknoctl(&cluster, "privacy term draft 0d --yes", &[]).unwrap();
    let is_erased = async || {
        officer.case(&draft).await.err().filter(|error| error.reason() == "RECORD_ERASED").ok_or("it exists")
    };
    eventually("the draft's erasure", PATIENCE, is_erased).await;
    assert_eq!(officer.case(&old).await.unwrap().ledger.unwrap().moved_kopecks, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_whole_record_may_add_a_receipt_to_a_moved_share() {
    let (cluster, officer) = centre().await;
    let (_, id) = moved(&cluster, 1).await;
    officer.step(&id, Step::Accept(Default::default())).await.unwrap();
    officer
        .call(v1::RecordFeeRequest { paid_kopecks: FEE + 100, ..record(&id, "moved-1, КВ-2") })
        .await
        .unwrap();
    assert_eq!(refundable(&officer, &id).await, 100);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_receipts_with_one_number_and_other_dates_cause_no_dispute() {
    let (_cluster, officer) = centre().await;
    for n in 0..210 {
        let (id, date) = (officer.open(n).await.unwrap(), format!("{}.{}.2026", 1 + n % 28, 1 + n / 28));
        assert_eq!(
            officer.call(put(&id, &format!("15 от {date}"), FEE)).await.unwrap().warnings,
            [""; 0],
            "{date}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_number_without_a_date_is_any_receipt_that_existed_then() {
    let (_cluster, officer) = centre().await;
    let (first, second) = (accepted(&officer, 1).await, accepted(&officer, 2).await);
    officer.call(put(&first, "25341", FEE)).await.unwrap();
    for (reference, is_reused) in [("25341 от 29.11.2020", true), ("25341 от 29.11.2099", false)] {
        let warnings = officer.call(record(&second, reference)).await.unwrap().warnings;
        assert_eq!(!warnings.is_empty(), is_reused, "{reference}");
    }
    assert_eq!(officer.call(put(&first, "25341, 29.11.2020", FEE)).await.unwrap().paid_kopecks, FEE);
    assert_eq!(officer.call(put(&first, "25341, 30.11.2020", FEE)).await.unwrap().paid_kopecks, 2 * FEE);
    assert_eq!(why(officer.call(put(&first, "25341", FEE)).await), "FIELD_INVALID");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refund_states_the_whole_of_a_shared_payment() {
    let (_cluster, officer) = centre().await;
    let id = accepted(&officer, 1).await;
    officer.call(share(&id, "КВ-1", 2 * FEE)).await.unwrap();
    officer.step(&id, withdraw()).await.unwrap();
    let sheet = refund(&officer, &id).await.unwrap();
    assert!(sheet.contains("на общую сумму 8 000,00") && sheet.contains("Эта часть платежа"), "{sheet}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revived_draft_is_judged_before_the_revocation_returns() {
    let (_cluster, officer) = centre().await;
    let (first, draft) = (accepted(&officer, 1).await, officer.open(2).await.unwrap());
    for id in [&first, &draft] {
        officer.call(put(id, "КВ-1", FEE)).await.unwrap();
    }
    officer.step(&draft, withdraw()).await.unwrap();
    let revoke =
        v1::RevokeStepRequest { case_id: draft.clone(), reason: "Ошибка".into(), ..Default::default() };
    officer.call(revoke).await.unwrap();
    assert_eq!(standing(&officer, &draft).await, (FeeStatus::Due, true));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refund_binds_the_number_that_it_names_until_it_is_cancelled() {
    let (cluster, officer) = centre().await;
    let (first, stranger) = (accepted(&officer, 1).await, accepted(&officer, 2).await);
    officer.call(put(&first, "КВ-1", FEE)).await.unwrap();
    officer.step(&first, withdraw()).await.unwrap();
    refund(&officer, &first).await.unwrap();
    for (old, new) in [("КВ-1", "КВ-1 от 15.12.2026"), ("КВ-1", "КВ-7"), ("КВ-7", "КВ-8")] {
        officer.call(v1::PutPaymentRequest { replaces: old.into(), ..put(&first, new, FEE) }).await.unwrap();
    }
    for reference in ["КВ-1", "КВ-8"] {
        assert_eq!(
            why(officer.call(put(&stranger, reference, FEE)).await),
            "PAYMENT_CONFLICT",
            "{reference}"
        );
        assert_eq!(why(officer.call(record(&stranger, reference)).await), "PAYMENT_CONFLICT", "{reference}");
    }

    let print = officer.case(&first).await.unwrap().ledger.unwrap().refunds[0];
    head(&cluster).call(v1::CancelRefundRequest { meta: None, case_id: first.clone(), print }).await.unwrap();
    assert!(refund(&officer, &first).await.unwrap().contains("КВ-8"));
    officer.call(put(&stranger, "КВ-1", FEE)).await.unwrap();
    assert_eq!(standing(&officer, &stranger).await, (FeeStatus::Unchecked, false));
}
