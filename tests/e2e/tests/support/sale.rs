//! A made-up service with a form, two party roles, a fee and lists of grounds: the sale of a flat.

use okno_client::v1 as proto;
use okno_e2e::{desk, desk::Desk, people};
use serde_json::{Value, json};

pub const SALE: &str = "test.sale";
pub const FEE_KOPECKS: u64 = 400_000;
pub const CADASTRAL_NUMBER: &str = "42:00:0000001:17";

pub fn text(russian: &str) -> Option<proto::Text> {
    Some(proto::Text { ru: russian.into(), en: String::new() })
}

/// Returns a service with the terms and documents of the shipped test service, and nothing else.
pub async fn plain(admin: &Desk, code: &str, route: proto::Route) -> proto::Service {
    let request = proto::GetServiceRequest { code: people::SERVICE.into(), ..Default::default() };
    let shipped = admin.call(request).await.unwrap().service.unwrap();
    proto::Service {
        code: code.into(),
        name: text("Учебная услуга"),
        route: route.into(),
        authority: shipped.authority,
        ticket_group: shipped.ticket_group,
        active: true,
        execution: shipped.execution,
        source: shipped.source,
        delivery: shipped.delivery,
        delivery_source: shipped.delivery_source,
        receivers: shipped.receivers,
        representative: true,
        documents: shipped.documents,
        documents_source: shipped.documents_source,
        ..Default::default()
    }
}

/// Publishes an edition of a service.
pub async fn publish(admin: &Desk, service: proto::Service, form_json: String) {
    let definition = proto::ServiceDefinition { service: Some(service), form_json, ..Default::default() };
    let request = proto::PublishServicesRequest { services: vec![definition], ..Default::default() };
    let published = admin.call(request).await.unwrap();
    assert_eq!((published.problems, published.changed), (Vec::new(), 1));
}

/// Publishes an edition of the sale. Its form has the `extra` fields after the usual ones.
pub async fn publish_sale(admin: &Desk, kopecks: u64, extra: &[Value]) {
    let role = |code: &str, name| proto::PartyRole { code: code.into(), name: text(name), min: 1, max: 0 };
    let ground = |code: &str, name| proto::Ground { code: code.into(), name: text(name) };
    let veteran = proto::FeeExemption { code: "veteran".into(), name: text("Ветеран"), kopecks: 0 };
    let service = proto::Service {
        name: text("Учебная продажа квартиры"),
        department: "Учебный отдел".into(),
        roles: vec![role("seller", "Продавец"), role("buyer", "Покупатель")],
        fee: Some(proto::Fee {
            name: text("Учебная пошлина"),
            kopecks,
            exemptions: vec![veteran],
            ..Default::default()
        }),
        acceptance_grounds: vec![ground("incomplete", "Представлены не все документы")],
        refusal_grounds: vec![ground("no-right", "Право не подтверждено")],
        transfer: Some(proto::Term { days: 2, kind: proto::DayKind::Working.into() }),
        ..plain(admin, SALE, proto::Route::Authority).await
    };
    let mut fields = vec![
        json!({"name": "flat", "label": "Квартира", "type": "group", "required": true, "fields": [
            {"name": "number", "label": "Кадастровый номер", "type": "cadastral_number", "required": true},
            {"name": "area", "label": "Площадь", "type": "number", "required": true},
        ]}),
        json!({"name": "signed_on", "label": "Дата договора", "type": "date", "required": true}),
    ];
    fields.extend_from_slice(extra);
    publish(admin, service, json!({ "fields": fields }).to_string()).await;
}

/// Returns answers as a clerk types them.
pub fn typed(area: &str) -> Value {
    json!({"flat": {"number": format!(" {CADASTRAL_NUMBER} "), "area": area}, "signed_on": "01.03.2020"})
}

/// Returns answers as the cluster stores them.
pub fn stored(area: &str) -> Value {
    json!({"flat": {"number": CADASTRAL_NUMBER, "area": area}, "signed_on": "2020-03-01"})
}

/// Builds the request that opens a sale between two parties, with a request id of its own.
pub fn open(answers: &Value, edition: u32) -> proto::OpenCaseRequest {
    let name = proto::PersonName {
        last_name: "Покупателева".into(),
        first_name: "Проба".into(),
        ..Default::default()
    };
    let buyer = proto::Person { name: Some(name), sex: proto::Sex::Female.into(), ..people::person(2) };
    proto::OpenCaseRequest {
        meta: desk::meta(desk::request_id(), 1),
        office: people::QUIET_OFFICE.into(),
        service: SALE.into(),
        applicants: vec![
            proto::Applicant { role: "seller".into(), ..people::visitor(1) },
            proto::Applicant { role: "buyer".into(), kind: Some(proto::applicant::Kind::Person(buyer)) },
        ],
        answers_json: answers.to_string(),
        edition,
        ..Default::default()
    }
}

/// Builds the request that records a checked payment.
pub fn payment(case: &str, paid_kopecks: u64) -> proto::RecordFeeRequest {
    proto::RecordFeeRequest {
        case_id: case.into(),
        reference: "0000017".into(),
        paid_kopecks,
        checked: true,
        ..Default::default()
    }
}

/// Returns a case's answers and their edition.
pub async fn answers(officer: &Desk, case: &str) -> (Value, u32) {
    let read = officer.call(proto::GetAnswersRequest { read: None, case_id: case.into() }).await.unwrap();
    assert!(read.form_json.contains("Кадастровый номер"), "{read:?}");
    (serde_json::from_str(&read.answers_json).unwrap(), read.edition)
}

pub async fn printed(officer: &Desk, case: &str, form: &str) -> proto::PrintCaseFormResponse {
    let request =
        proto::PrintCaseFormRequest { case_id: case.into(), form: form.into(), ..Default::default() };
    officer.call(request).await.unwrap()
}

pub fn payee() -> proto::FeePayee {
    proto::FeePayee {
        name: "Примерное казначейство".into(),
        inn: "7700000009".into(),
        kpp: "770001001".into(),
        account: "03100643000000010000".into(),
        bank: "Примерный банк".into(),
        bik: "019900001".into(),
        bank_account: "40102810000000000099".into(),
        kbk: "32110807020018000110".into(),
        oktmo: "45000000".into(),
    }
}
