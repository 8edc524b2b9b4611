//! A reception's money follows its service, its objects and its payer.

use super::{
    entrances::{FEE, head, put},
    receptions::{centre, enter_visitor, submit},
};
use crate::{documents::registers::oknoctl, support::sale};
use okno_client::v1::{self, CaseState, advance_case_request::Step};
use okno_e2e::{
    cluster::Cluster,
    desk,
    pages::{Page, Request, Tab},
    people::{self, QUIET_OFFICE},
};

const RIGHTS: &str = "rosreestr.rights";
const OTHER_KBK: &str = "18810807100018034110";
const SECOND_OBJECT: (&str, &str) = ("objects", "42:00:0000001:2");

async fn post(clerk: &Tab, step: &str, typed: &[(&str, &str)]) -> Page {
    let path = format!("/reception/{step}");
    let page = submit(clerk, &clerk.send(Request::get(&path)).await, &path, typed).await;
    assert_eq!(page.status, 200, "{page:?}");
    page
}

/// Begins a reception of a service with a fee. `test.same` has the same payee, and `test.other` another one.
async fn begin(objects: &[(&str, &str)]) -> (Cluster, Tab) {
    let (cluster, clerk) = centre().await;
    let admin = cluster.admin();
    let request = v1::GetServiceRequest { code: RIGHTS.into(), with_form: true, ..Default::default() };
    let found = admin.call(request).await.unwrap();
    let mut rights = found.service.unwrap();
    rights.fee.as_mut().unwrap().payee = Some(sale::payee());
    sale::publish(&admin, rights, found.form_json).await;
    for (code, kbk) in [("test.same", sale::payee().kbk), ("test.other", OTHER_KBK.into())] {
        let payee = Some(v1::FeePayee { kbk, ..sale::payee() });
        let fee =
            Some(v1::Fee { name: sale::text("Пошлина"), kopecks: FEE, payee, ..Default::default() });
        let service = v1::Service { fee, ..sale::plain(&admin, code, v1::Route::Authority).await };
        sale::publish(&admin, service, String::new()).await;
    }
    enter_visitor(&clerk, &post(&clerk, "service", &[("service", RIGHTS)]).await, 1).await;
    post(&clerk, "application", &[&[("a.object.cadastral_number", "42:00:0000001:1")], objects].concat())
        .await;
    post(&clerk, "documents", &[]).await;
    (cluster, clerk)
}

/// Records a part of the fee, and prints the slip for the rest.
async fn pay_in_part(clerk: &Tab) {
    post(clerk, "fee", &[("fee_reference", "КВ-1"), ("fee_paid", "3000"), ("go", "print")]).await;
}

async fn cases(cluster: &Cluster, state: CaseState) -> Vec<v1::CaseSummary> {
    let by = v1::case_filter::OfficeFilter { office: QUIET_OFFICE.into(), state: state.into() };
    let filter = Some(v1::CaseFilter { by: Some(v1::case_filter::By::Office(by)) });
    cluster.officer().call(v1::ListCasesRequest { filter, ..Default::default() }).await.unwrap().cases
}

/// Returns the unpaid and the refundable roubles of each case in this state.
async fn sums(cluster: &Cluster, state: CaseState) -> Vec<(u64, u64)> {
    let mut all = Vec::new();
    for row in cases(cluster, state).await {
        let owed = cluster.officer().case(&row.case_id).await.unwrap().obligations.unwrap();
        all.push((owed.unpaid_kopecks / 100, owed.refundable_kopecks / 100));
    }
    all
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_part_payment_follows_the_objects() {
    let (cluster, clerk) = begin(&[]).await;
    pay_in_part(&clerk).await;
    post(&clerk, "application", &[SECOND_OBJECT]).await;
    post(&clerk, "fee", &[("fee_reference", "КВ-2"), ("fee_paid", "5000")]).await;
    post(&clerk, "check", &[]).await;
    assert_eq!(sums(&cluster, CaseState::Accepted).await, [(0, 0), (0, 0)]);
    assert_eq!(sums(&cluster, CaseState::Withdrawn).await, [(0, 0)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_carried_payment_counts_once_although_it_is_typed_again_in_other_words() {
    let (cluster, clerk) = begin(&[]).await;
    post(&clerk, "fee", &[("fee_reference", "чек 771"), ("fee_paid", "2000"), ("go", "print")]).await;
    post(&clerk, "service", &[("service", "test.same")]).await;
    post(&clerk, "documents", &[]).await;
    let check = post(&clerk, "fee", &[("fee_reference", "771"), ("fee_paid", "2000")]).await;
    assert!(check.has("main", "Уплачено меньше"), "{check:?}");
    post(&clerk, "check", &[]).await;
    assert_eq!(sums(&cluster, CaseState::Accepted).await, [(2000, 0)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payments_follow_a_new_service_only_to_the_same_payee() {
    for (services, accepted, dropped) in [
        (&["test.same"][..], (0, 0), (0, 0)),
        (&["test.other"], (4000, 0), (0, 4000)),
        (&["test.other", "test.same"], (0, 0), (0, 0)),
    ] {
        let (cluster, clerk) = begin(&[]).await;
        pay_in_part(&clerk).await;
        let page = post(&clerk, "fee", &[("fee_reference", "КВ-2"), ("fee_checked", "1")]).await;
        submit(&clerk, &page, "/reception/print", &[]).await;
        for service in services {
            post(&clerk, "service", &[("service", service)]).await;
        }
        let page = post(&clerk, "documents", &[]).await;
        assert_eq!(page.source().contains("здесь не зачтена"), dropped.1 > 0, "{page:?}");
        post(&clerk, "check", &[]).await;
        assert_eq!(sums(&cluster, CaseState::Accepted).await, [accepted], "{services:?}");
        assert_eq!(sums(&cluster, CaseState::Withdrawn).await, [dropped], "{services:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_spreads_its_money_by_what_each_case_lacks() {
    for (recorded, slips, rest) in [(FEE, 1, "К оплате 4 000,00"), (FEE + 100_000, 2, "К оплате 1 500,00")]
    {
        let (cluster, clerk) = begin(&[SECOND_OBJECT]).await;
        submit(&clerk, &clerk.send(Request::get("/reception/check")).await, "/reception/print", &[]).await;
        let draft = cases(&cluster, CaseState::Draft).await.remove(0).case_id;
        cluster.officer().call(put(&draft, "КВ-1", recorded)).await.unwrap();
        let slip = post(&clerk, "fee", &[("go", "print")]).await;
        let text = slip.printed_text().replace('\u{a0}', " ");
        // A slip has two halves.
        assert_eq!([text.matches("К оплате").count(), text.matches(rest).count()], [2 * slips; 2], "{text}");
        post(&clerk, "fee", &[("fee_reference", "КВ-2")]).await;
        post(&clerk, "check", &[]).await;
        assert_eq!(sums(&cluster, CaseState::Accepted).await, [(0, 0), (0, 0)], "{recorded}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exemption_survives_a_correction_of_its_payer_but_not_a_replacement() {
    let corrected = [("first_name", "Инна"), ("document", "0000 000001")];
    let replaced = [("first_name", "Инна"), ("document", "0000 000002")];
    for (typed, unpaid) in [(corrected, 0), (replaced, 4000)] {
        let (cluster, clerk) = begin(&[]).await;
        post(&clerk, "fee", &[("fee_exemption", "low-income")]).await;
        post(&clerk, "applicant", &typed).await;
        for step in ["application", "documents", "check"] {
            post(&clerk, step, &[]).await;
        }
        assert_eq!(sums(&cluster, CaseState::Accepted).await, [(unpaid, 0)], "{typed:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_moved_payment_is_never_shown_as_unpaid() {
    let (cluster, clerk) = begin(&[]).await;
    post(&clerk, "fee", &[("fee_reference", "КВ-1")]).await;
    post(&clerk, "check", &[]).await;
    let case_id = cases(&cluster, CaseState::Accepted).await.remove(0).case_id;
    let annul = v1::AnnulCaseRequest {
        meta: None, case_id: case_id.clone(), reason: "Не та услуга".into()
    };
    head(&cluster).call(annul).await.unwrap();
    clerk.send(Request::post("/reception/again", &[("case", &case_id), ("moving", "true")])).await;
    post(&clerk, "service", &[("service", "test.same")]).await;
    let before = clerk.send(Request::get("/reception/check")).await;
    let after = post(&clerk, "documents", &[]).await;
    for (page, words) in [(before, "ещё не учтена"), (after, "Уже зачтено")] {
        assert!(page.source().contains(words) && !page.source().contains("Не оплачено"), "{page:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_carried_payment_can_be_typed_again_with_another_sum() {
    let (cluster, clerk) = begin(&[]).await;
    pay_in_part(&clerk).await;
    post(&clerk, "service", &[("service", "test.same")]).await;
    post(&clerk, "documents", &[("fee_reference", "КВ-1"), ("fee_paid", "4000")]).await;
    post(&clerk, "check", &[]).await;
    assert_eq!(sums(&cluster, CaseState::Accepted).await, [(0, 0)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_clerk_sees_before_the_acceptance_that_a_payment_stays_behind() {
    for is_refunded in [true, false] {
        let (cluster, clerk) = begin(&[]).await;
        pay_in_part(&clerk).await;
        post(&clerk, "service", &[("service", "test.same")]).await;
        if is_refunded {
            let dropped = cases(&cluster, CaseState::Withdrawn).await.remove(0).case_id;
            sale::printed(&cluster.officer(), &dropped, "refund").await;
        } else {
            post(&clerk, "applicant", &[("first_name", "Инна"), ("document", "0000 000002")]).await;
        }
        let mut page = post(&clerk, "documents", &[]).await;
        // Only the submission finds that the applicant is another one.
        if !is_refunded {
            page = post(&clerk, "check", &[]).await;
        }
        assert!(page.url.path() == "/reception/check" && !page.source().contains("Уже зачтено"), "{page:?}");
        post(&clerk, "check", &[]).await;
        assert_eq!(sums(&cluster, CaseState::Accepted).await, [(4000, 0)]);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_correction_in_a_dropped_case_reaches_the_new_one() {
    for (button, reference) in [("print", "КВ-1"), ("", "КВ-7")] {
        let (cluster, clerk) = begin(&[]).await;
        post(&clerk, "fee", &[("fee_reference", "КВ-1"), ("fee_paid", "3000"), ("go", button)]).await;
        submit(&clerk, &clerk.send(Request::get("/reception/check")).await, "/reception/print", &[]).await;
        post(&clerk, "service", &[("service", "test.same")]).await;
        let dropped = cases(&cluster, CaseState::Withdrawn).await.remove(0).case_id;
        let correction =
            v1::PutPaymentRequest { replaces: "КВ-1".into(), ..put(&dropped, reference, 30_000) };
        cluster.officer().call(correction).await.unwrap();
        post(&clerk, "documents", &[]).await;
        post(&clerk, "check", &[]).await;
        assert_eq!(sums(&cluster, CaseState::Accepted).await, [(3700, 0)], "{reference}");
        assert_eq!(sums(&cluster, CaseState::Withdrawn).await, [(0, 0)], "{reference}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_object_that_comes_back_leaves_no_draft_behind() {
    let (cluster, clerk) = begin(&[SECOND_OBJECT]).await;
    for objects in ["42:00:0000001:3", "42:00:0000001:4;42:00:0000001:2"] {
        submit(&clerk, &clerk.send(Request::get("/reception/check")).await, "/reception/print", &[]).await;
        post(&clerk, "application", &[("objects", objects)]).await;
    }
    post(&clerk, "check", &[]).await;
    assert_eq!(cases(&cluster, CaseState::Accepted).await.len(), 3);
    assert_eq!(cases(&cluster, CaseState::Draft).await, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn money_moves_to_the_payee_that_its_slip_named() {
    for (has_slip, service, moved) in
        [(true, "test.other", FEE), (true, "test.same", 0), (false, "test.same", FEE)]
    {
        let (cluster, _) = begin(&[]).await;
        let (admin, officer) = (cluster.admin(), cluster.officer());
        let open = async |service: &str| {
            let request = v1::OpenCaseRequest { service: service.into(), ..desk::open(QUIET_OFFICE, 1) };
            officer.call(request).await.unwrap().case_id
        };
        let plain = sale::plain(&admin, "test.moving", v1::Route::Authority).await;
        let publish = async |kbk: String| {
            let payee = Some(v1::FeePayee { kbk, ..sale::payee() });
            let fee =
                Some(v1::Fee {
                    name: sale::text("Пошлина"), kopecks: FEE, payee, ..Default::default()
                });
            sale::publish(&admin, v1::Service { fee, ..plain.clone() }, String::new()).await;
        };
        publish(sale::payee().kbk).await;
        let case_id = open("test.moving").await;
        officer.step(&case_id, Step::Accept(Default::default())).await.unwrap();
        publish(OTHER_KBK.into()).await;
        if has_slip {
            sale::printed(&officer, &case_id, "fee").await;
        }
        officer.call(put(&case_id, "КВ-1", FEE)).await.unwrap();
        let annul =
            v1::AnnulCaseRequest { meta: None, case_id: case_id.clone(), reason: "Ошибка".into() };
        head(&cluster).call(annul).await.unwrap();
        let request = v1::MoveCaseRequest { meta: None, case_id, draft_id: open(service).await };
        assert_eq!(officer.call(request).await.unwrap().paid_kopecks, moved, "{service}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_successor_adds_an_object_to_a_reception_that_it_has_inherited() {
    let (cluster, clerk) = begin(&[]).await;
    pay_in_part(&clerk).await;
    submit(&clerk, &clerk.send(Request::get("/reception/check")).await, "/reception/park", &[]).await;
    let admin = cluster.admin();
    for person_id in [people::OFFICER, people::HEAD].map(String::from) {
        let request = v1::GetPersonRequest { person_id, ..Default::default() };
        let person = admin.call(request).await.unwrap().person.unwrap();
        let moved = v1::OfficePerson { offices: vec![people::BUSY_OFFICE.into()], ..person };
        admin.call(v1::PutPersonRequest { meta: None, person: Some(moved) }).await.unwrap();
    }
    for window in people::windows().into_iter().filter(|window| window.office == QUIET_OFFICE) {
        let removal = v1::RemoveWindowRequest { meta: None, office: window.office, number: window.number };
        admin.call(removal).await.unwrap();
    }
    let successor = [QUIET_OFFICE, "--successor", people::BUSY_OFFICE];
    oknoctl(&cluster, "--yes directory office remove", &successor).unwrap();

    let clerk = Tab::open(&cluster, 1);
    clerk.sign_in(people::OFFICER).await;
    let of = super::following::resume(&clerk).await.url.query().unwrap_or_default().to_owned();
    let page = clerk.send(Request::get(&format!("/reception/application?{of}"))).await;
    let page = submit(&clerk, &page, "/reception/application", &[SECOND_OBJECT]).await;
    let page = submit(&clerk, &page, "/reception/documents", &[]).await;
    let page = submit(&clerk, &page, "/reception/check", &[]).await;
    let id =
        page.url.path().split('/').nth(2).filter(|id| *id != "check").unwrap_or_else(|| panic!("{page:?}"));
    let case = cluster.officer().case(id).await.unwrap();
    assert_eq!((case.state(), case.fee.unwrap().paid_kopecks), (CaseState::Accepted, 150_000));
}
