//! A new edition of a service reaches a draft everywhere, and an earlier case nowhere.

use super::migration::oknoctl;
use crate::support::sale;
use okno_client::v1::{self, advance_case_request::Step};
use okno_e2e::{
    calendars,
    cluster::Cluster,
    desk::{self, Desk},
    people::{self, QUIET_OFFICE},
    queue,
};
use serde_json::json;

async fn publish(admin: &Desk, code: &str, kopecks: u64, change: impl FnOnce(&mut v1::Service)) {
    let fee =
        v1::Fee {
            name: sale::text("Пошлина"), kopecks, payee: Some(sale::payee()), ..Default::default()
        };
    let mut service = sale::plain(admin, code, v1::Route::Authority).await;
    service.fee = (kopecks > 0).then_some(fee);
    change(&mut service);
    sale::publish(admin, service, String::new()).await;
}

async fn draft(officer: &Desk, code: &str) -> String {
    let open = v1::OpenCaseRequest { service: code.into(), ..desk::open(QUIET_OFFICE, 1) };
    officer.call(open).await.unwrap().case_id
}

async fn sheet(officer: &Desk, id: &str, form: &str) -> String {
    sale::printed(officer, id, form).await.sheet.replace('\u{a0}', " ")
}

async fn a_draft_asks_for_the_fee_that_it_will_owe(cluster: &Cluster) {
    let (admin, officer) = (cluster.admin(), cluster.officer());
    publish(&admin, "test.dearer", 400_000, |_| ()).await;
    let (id, paid) = (draft(&officer, "test.dearer").await, draft(&officer, "test.dearer").await);
    publish(&admin, "test.dearer", 500_000, |_| ()).await;
    assert!(sheet(&officer, &id, "fee").await.contains("5 000,00"), "the slip");
    assert_eq!(officer.case(&id).await.unwrap().obligations.unwrap().unpaid_kopecks, 500_000);

    // Whoever has paid by an earlier slip still gets that payment recorded.
    officer.call(sale::payment(&paid, 400_000)).await.unwrap();
    assert_eq!(officer.case(&paid).await.unwrap().obligations.unwrap().unpaid_kopecks, 100_000);
}

async fn a_draft_is_offered_the_steps_of_the_route_that_it_will_take(cluster: &Cluster) {
    let (admin, officer) = (cluster.admin(), cluster.officer());
    publish(&admin, "test.rerouted", 0, |_| ()).await;
    let id = draft(&officer, "test.rerouted").await;
    let on_the_spot = sale::plain(&admin, "test.rerouted", v1::Route::OnTheSpot).await;
    sale::publish(&admin, on_the_spot, String::new()).await;
    let (old, new) = (officer.case(&id).await.unwrap(), draft(&officer, "test.rerouted").await);
    assert_eq!(old.route(), v1::Route::OnTheSpot);
    assert_eq!(old.next_steps, officer.case(&new).await.unwrap().next_steps);
}

async fn a_fee_that_is_abolished_is_refunded(cluster: &Cluster) {
    let (admin, officer) = (cluster.admin(), cluster.officer());
    publish(&admin, "test.free", 400_000, |_| ()).await;
    let id = draft(&officer, "test.free").await;
    publish(&admin, "test.free", 0, |_| ()).await;
    officer
        .call(v1::RecordFeeRequest { reference: "КВ-2".into(), ..sale::payment(&id, 400_000) })
        .await
        .unwrap();
    officer.step(&id, Step::Accept(Default::default())).await.unwrap();
    let refund = sheet(&officer, &id, "refund").await;
    assert!(refund.contains("4 000,00") && refund.contains("КВ-2"), "{refund}");
}

async fn a_repeated_order_finds_its_case(cluster: &Cluster) {
    let (admin, officer, portal) = (cluster.admin(), cluster.officer(), cluster.desk("portal", "region"));
    sale::publish_sale(&admin, sale::FEE_KOPECKS, &[]).await;
    let order = |area| v1::SubmitApplicationRequest {
        application: Some(sale::open(&sale::typed(area), 0)),
        key: "order-7".into(),
        keep_existing: true,
        ..Default::default()
    };
    let id = portal.call(order("40")).await.unwrap().case_id;
    officer.step(&id, Step::Accept(Default::default())).await.unwrap();
    let floor = json!({"name": "floor", "label": "Этаж", "type": "number", "required": true});
    sale::publish_sale(&admin, sale::FEE_KOPECKS, &[floor]).await;
    assert_eq!(portal.call(order("40")).await.unwrap().case_id, id);
    assert_eq!(portal.call(order("41")).await.unwrap_err().reason(), "KEY_REUSED");
}

async fn an_import_takes_no_later_edition(cluster: &Cluster) {
    let (admin, officer) = (cluster.admin(), cluster.officer());
    publish(&admin, "test.old", 400_000, |_| ()).await;
    publish(&admin, "test.old", 500_000, |service| service.in_force_from = calendars::day(0).to_string())
        .await;
    let row = v1::CaseRow {
        old_number: "Р-1".into(),
        office: QUIET_OFFICE.into(),
        service: "test.old".into(),
        applicant: Some(people::visitor(3)),
        accepted_on: calendars::day(-2).to_string(),
        state: v1::CaseState::Accepted.into(),
        deadline: calendars::day(20).to_string(),
        ..Default::default()
    };
    admin.call(v1::ImportCaseRequest { row: Some(row), ..Default::default() }).await.unwrap();
    let id =
        oknoctl(cluster, "--as operator case show Р-1", 0)["case"]["case_id"].as_str().unwrap().to_owned();
    assert_eq!(officer.case(&id).await.unwrap().fee.unwrap().kopecks, 400_000);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_reader_of_a_case_uses_the_same_edition() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    a_draft_asks_for_the_fee_that_it_will_owe(&cluster).await;
    a_draft_is_offered_the_steps_of_the_route_that_it_will_take(&cluster).await;
    a_fee_that_is_abolished_is_refunded(&cluster).await;
    a_repeated_order_finds_its_case(&cluster).await;
    an_import_takes_no_later_edition(&cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_load_warns_of_a_required_request_that_the_agreement_forbids() {
    let (cluster, _rig) = okno_e2e::rig::Rig::start(1).await;
    let text = r#"
        format = 1
        [[authority]]
        code = "test"
        name = { ru = "Учебное ведомство" }
        short = { ru = "Учебное" }
        agreement = { number = "1", kinds = ["egrn.extract"] }
        [[service]]
        code = "test.checked"
        name = { ru = "Учебная услуга" }
        authority = "test"
        group = "Н"
        receivers = ["person"]
        execution = { days = 5, kind = "working" }
        source = { checked = 2026-12-01, verified = false }
        delivery = { days = 0, kind = "working", source = { checked = 2026-12-01, verified = false } }
        documents_source = { checked = 2026-12-01, verified = false }
        documents = [{ code = "passport", name = { ru = "Паспорт" }, need = "when_applies", form = "original" }]
        rules = [{ code = "inn", name = { ru = "Нужен ИНН" }, when = ["applicant.kind=person"], requests = ["inn.by-document"] }]
    "#;
    let files = vec![v1::CatalogueFile { path: "test.toml".into(), text: text.into() }];
    let loaded =
        cluster.admin().call(v1::LoadCatalogueRequest { files, ..Default::default() }).await.unwrap();
    let is_about_it = |text: &String| text.starts_with("test.checked") && text.ends_with("inn.by-document");
    assert!(loaded.warnings.iter().any(is_about_it), "{:?}", loaded.warnings);
}
