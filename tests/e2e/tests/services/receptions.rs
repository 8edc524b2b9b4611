//! Receptions through the pages: a month of them, the move of a blocked case, and the slip for the rest of a fee.

use super::{entrances::put, migration::oknoctl};
use crate::support::sale;
use okno_client::v1::{self, CaseState, advance_case_request::Step};
use okno_e2e::{
    accounts, channel,
    cluster::Cluster,
    desk,
    pages::{Control, Page, Request, Tab},
    people::{self, QUIET_OFFICE as OFFICE},
    queue,
};

pub const SERVICE: &str = "test.plain";

pub async fn centre() -> (Cluster, Tab) {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let admin = cluster.admin();
    sale::publish(&admin, sale::plain(&admin, SERVICE, v1::Route::Authority).await, String::new()).await;
    accounts::open(&cluster, people::OFFICER).await;
    let clerk = Tab::open(&cluster, 1);
    clerk.sign_in(people::OFFICER).await;
    clerk.enrol(&cluster, "workstation", "ws-tikhaya-1").await;
    (cluster, clerk)
}

/// Submits the page's form for this path, with its required boxes ticked. `typed` replaces or adds fields.
pub async fn submit(clerk: &Tab, page: &Page, path: &str, typed: &[(&str, &str)]) -> Page {
    let form = page.forms.iter().find(|form| form.action.path() == path);
    let mut form = form.unwrap_or_else(|| panic!("no form {path}: {page:?}")).clone();
    form.controls.retain(|one| !one.is_button() && typed.iter().all(|(name, _)| *name != one.name));
    for one in &mut form.controls {
        one.checked |= one.kind == "checkbox" && one.has("required");
    }
    for &(name, value) in typed {
        let mut field = Control::default();
        (field.name, field.value) = (name.into(), value.into());
        form.controls.push(field);
    }
    clerk.send(form.request(&Control::default())).await
}

async fn press(clerk: &Tab, button: &str, ticket: &str) -> Page {
    let page = clerk
        .send(Request::post(
            &format!("/desk/{button}"),
            &[("request", &desk::request_id().to_string()), ("ticket", ticket)],
        ))
        .await;
    assert_eq!(page.status, 200, "{button} {ticket}: {page:?}");
    page
}

pub async fn enter_visitor(clerk: &Tab, page: &Page, n: u32) -> Page {
    let passport = format!("0000 {n:06}");
    let person = [
        ("last_name", "Образцова"),
        ("first_name", "Анна"),
        ("birth_date", "03.02.1981"),
        ("document", &passport),
        ("issued_on", "10.03.2026"),
        ("issued_by", "Вымышленным отделом"),
    ];
    submit(clerk, page, "/reception/applicant", &person).await
}

/// `OKNO_RECEPTIONS` of the month's 600 receptions go through the pages. The others are stored as the released pages left them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_unfinished_receptions_count_towards_a_clerks_quota() {
    let (cluster, clerk) = centre().await;
    let (officer, kiosk) = (cluster.officer(), cluster.desk("kiosk", "hall-tikhaya"));
    let real = std::env::var("OKNO_RECEPTIONS").map_or(3, |count| count.parse().unwrap());
    let put = async |name: String, text: String| {
        officer
            .call(v1::PutDraftRequest {
                office: OFFICE.into(),
                name,
                text: text.into(),
                ..Default::default()
            })
            .await
    };
    for n in real..600 {
        let case = if n % 10 == 0 { String::new() } else { desk::request_id().to_string() };
        put(format!("earlier:{n}"), format!("base=0&case={case}")).await.unwrap();
    }
    press(&clerk, "open", "").await;
    // Visitor 0 only asks a question.
    for n in 0..=real {
        let ticket = kiosk.take_ticket(OFFICE, SERVICE).await.unwrap();
        let ticket = format!("{}:{}", ticket.day, ticket.number);
        press(&clerk, "call-next", "").await;
        let page = press(&clerk, "begin", &ticket).await;
        if n > 0 {
            let page = enter_visitor(&clerk, &page, n).await;
            let page = submit(&clerk, &page, "/reception/documents", &[]).await;
            let page = submit(&clerk, &page, "/reception/check", &[]).await;
            assert!(page.source().contains("Документы приняты"), "reception {n}: {page:?}");
            let case = officer.case(page.url.path().split('/').nth(2).unwrap()).await.unwrap();
            assert_eq!(case.state(), CaseState::Accepted);
        }
        press(&clerk, "finish", &ticket).await;
    }

    // The whole quota is still free, and it still holds for short drafts too.
    let unfinished = |n: usize| put(format!("open:{n}"), format!("base=0&note={}", "а".repeat(n)));
    for n in 0..500 {
        unfinished(n).await.unwrap();
    }
    assert_eq!(unfinished(500).await.unwrap_err().reason(), "QUOTA_EXCEEDED");
    unfinished(0).await.expect("an existing draft can be saved");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_blocked_case_is_not_moved_whenever_the_block_comes() {
    let (cluster, clerk) = centre().await;
    let officer = cluster.officer();
    let case_id = channel::accepted_case(&officer, 1).await.unwrap();
    let annul = v1::AnnulCaseRequest {
        meta: None, case_id: case_id.clone(), reason: "Не та услуга".into()
    };
    cluster.desk_with(&channel::issue(&cluster, "operator", people::HEAD)).call(annul).await.unwrap();
    let person = people::snils(1).replace(' ', "");
    // Each step is refused under a block, and succeeds once that is lifted.
    async fn step(cluster: &Cluster, person: &str, post: impl AsyncFn() -> Page) -> Page {
        let added =
            oknoctl(cluster, &format!("privacy request add block --person {person} --reference 1"), 0);
        let refused = post().await;
        assert!(refused.status == 422 && refused.source().contains("после снятия блокировки"), "{refused:?}");
        let request = added["request"]["id"].as_str().unwrap().into();
        let close =
            v1::ClosePrivacyRequestRequest {
                request, answer: "Данные верны".into(), ..Default::default()
            };
        cluster.admin().call(close).await.unwrap();
        post().await
    }
    let page = step(&cluster, &person, async || {
        clerk.send(Request::post("/reception/again", &[("case", &case_id), ("moving", "true")])).await
    })
    .await;
    let page = step(&cluster, &person, async || {
        submit(&clerk, &page, "/reception/service", &[("service", SERVICE)]).await
    })
    .await;
    let page = submit(&clerk, &page, "/reception/documents", &[]).await;
    let page = step(&cluster, &person, async || submit(&clerk, &page, "/reception/check", &[]).await).await;
    assert!(page.source().contains("Документы приняты"), "{page:?}");
}

#[tokio::test]
async fn the_slip_asks_only_for_the_unpaid_rest_of_a_fee() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    let (admin, officer) = (cluster.admin(), cluster.officer());
    let found = admin
        .call(v1::GetServiceRequest {
            code: "mvd.passport".into(),
            with_form: true,
            with_schema: true,
            ..Default::default()
        })
        .await
        .unwrap();
    let mut service = found.service.unwrap();
    service.fee.as_mut().unwrap().payee = Some(sale::payee());
    sale::publish(&admin, service.clone(), found.form_json.clone()).await;
    let answers = |reason: &str| {
        let mut all: serde_json::Value = serde_json::from_str(&found.example_json).unwrap();
        all["reason"] = reason.into();
        all.to_string()
    };
    let open = v1::OpenCaseRequest {
        service: "mvd.passport".into(),
        answers_json: answers("age"),
        ..desk::open(OFFICE, 1)
    };
    let case_id = officer.call(open.clone()).await.unwrap().case_id;
    let payment = v1::RecordFeeRequest {
        case_id: case_id.clone(),
        reference: "17".into(),
        paid_kopecks: 30_000,
        checked: true,
        ..Default::default()
    };
    officer.call(payment).await.unwrap();
    officer.step(&case_id, Step::Accept(Default::default())).await.unwrap();
    let correction = v1::PutAnswersRequest {
        case_id: case_id.clone(),
        answers_json: answers("damaged"),
        reason: "Ошибка".into(),
        ..Default::default()
    };
    officer.call(correction).await.unwrap();
    let print = async |case: &str, form: &str| {
        let request =
            v1::PrintCaseFormRequest { case_id: case.into(), form: form.into(), ..Default::default() };
        officer.call(request).await.unwrap().sheet
    };
    let slip = print(&case_id, "fee").await;
    let text = slip.replace(char::is_whitespace, "");
    assert!(text.matches(">1200").count() == 2 && text.contains("уплачено300"), "{slip}");
    assert!(print(&case_id, "receipt").await.replace(char::is_whitespace, "").contains(">1500"));

    // The QR code is that of a whole fee of 1,200.
    service.fee.as_mut().unwrap().kopecks = 120_000;
    sale::publish(&admin, service, found.form_json.clone()).await;
    let whole = print(&officer.call(open).await.unwrap().case_id, "fee").await;
    let [code, expected] =
        [&slip, &whole].map(|sheet| sheet.split("<path d=").nth(1).unwrap().split('>').next());
    assert_eq!(code, expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reception_prints_no_slip_that_ignores_a_typed_payment() {
    let (cluster, clerk) = centre().await;
    let admin = cluster.admin();
    let plain = sale::plain(&admin, SERVICE, v1::Route::Authority).await;
    let fee = v1::Fee {
        name: plain.name.clone(),
        kopecks: 150_000,
        payee: Some(sale::payee()),
        ..Default::default()
    };
    sale::publish(&admin, v1::Service { fee: Some(fee), ..plain }, String::new()).await;
    let page = clerk.send(Request::post("/reception/service", &[("base", "0"), ("service", SERVICE)])).await;
    enter_visitor(&clerk, &page, 1).await;
    for (reference, paid, status, words) in
        [("7", "триста", 422, "Квитанция не напечатана"), ("7", "300", 200, "К оплате 1 200,00")]
    {
        let typed = [("base", "0"), ("go", "print"), ("fee_reference", reference), ("fee_paid", paid)];
        let page = clerk.send(Request::post("/reception/fee", &typed)).await;
        assert!(
            page.status == status
                && format!("{} {}", page.source(), page.printed_text())
                    .replace('\u{a0}', " ")
                    .contains(words),
            "{page:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_charges_payment_document_counts_the_payment_recorded_under_its_uin() {
    let (cluster, _rig) = okno_e2e::rig::Rig::start(1).await;
    let (officer, uin) = (cluster.officer(), "18810000000000000001");
    let open = v1::OpenCaseRequest { service: "mvd.passport".into(), ..desk::open(OFFICE, 1) };
    let case_id = officer.call(open).await.unwrap().case_id;
    let request = v1::KindRequest {
        kind: "gmp.charges-by-uin".into(),
        values: [("uin".into(), uin.into())].into(),
        ..Default::default()
    };
    officer
        .call(v1::AskKindsRequest { case_id: case_id.clone(), requests: vec![request], ..Default::default() })
        .await
        .unwrap();
    let print = v1::PrintPaymentDocumentRequest {
        case_id: case_id.clone(),
        number: 1,
        uin: uin.into(),
        ..Default::default()
    };
    okno_e2e::eventually("the charge", okno_e2e::PATIENCE, async || officer.call(print.clone()).await).await;
    for (reference, paid_kopecks, sum) in
        [("7", 30_000, Some(">2000")), (uin, 30_000, Some(">1700")), (uin, 200_000, None)]
    {
        let payment = v1::RecordFeeRequest {
            case_id: case_id.clone(),
            reference: reference.into(),
            paid_kopecks,
            ..Default::default()
        };
        officer.call(payment).await.unwrap();
        match (officer.call(print.clone()).await, sum) {
            (Ok(made), Some(sum)) => {
                assert!(made.sheet.replace(char::is_whitespace, "").contains(sum), "{sum}")
            }
            (Err(error), None) => assert!(format!("{error:?}").contains("not paid"), "{error:?}"),
            other => panic!("{other:?}"),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slip_has_todays_account_and_a_payment_outlives_its_fee() {
    let (cluster, clerk) = centre().await;
    let (admin, officer) = (cluster.admin(), cluster.officer());
    let plain = sale::plain(&admin, SERVICE, v1::Route::Authority).await;
    let publish = async |payee: Option<v1::FeePayee>| {
        let fee = payee.map(|payee| v1::Fee {
            name: plain.name.clone(),
            kopecks: 100,
            payee: Some(payee),
            ..Default::default()
        });
        sale::publish(&admin, v1::Service { fee, ..plain.clone() }, String::new()).await;
    };
    let open = async |visitor| {
        let open = v1::OpenCaseRequest { service: SERVICE.into(), ..desk::open(OFFICE, visitor) };
        officer.call(open).await.unwrap().case_id
    };
    publish(Some(sale::payee())).await;
    let (unpaid, paid) = (open(1).await, open(2).await);
    officer.step(&unpaid, Step::Accept(Default::default())).await.unwrap();
    officer.call(put(&paid, "КВ-1", 100)).await.unwrap();
    publish(Some(v1::FeePayee { bank: "Новый банк".into(), ..sale::payee() })).await;
    assert!(sale::printed(&officer, &unpaid, "fee").await.sheet.contains("Новый банк"));

    publish(None).await;
    officer.step(&paid, Step::Accept(Default::default())).await.unwrap();
    let page = clerk.send(Request::get(&format!("/cases/{paid}"))).await;
    submit(&clerk, &page, &format!("/cases/{paid}/fee"), &[("reference", "КВ-2")]).await;
    assert!(sale::printed(&officer, &paid, "refund").await.sheet.contains("КВ-2"));
}
