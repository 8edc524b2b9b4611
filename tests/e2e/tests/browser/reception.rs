//! Receptions of services with forms, parties, fees and routes, from the clerk's side.

use super::{at_window, centre, centre_with, home, officer};
use crate::support::centre::case_of_receipt;
use okno_client::v1 as proto;
use okno_e2e::{
    browser::{Browser, key},
    cluster::Cluster,
    people, queue,
};
use serde_json::{Value, json};

const SALE: &str = "rosreestr.rights.sale";
const CADASTRAL_NUMBER: &str = "77:01:0001001:1234";

/// Fills in the application of [`people::SERVICE`] and goes on to the documents.
pub async fn fill_application(clerk: &Browser) {
    clerk.see("#application", "").await;
    if clerk.value("a.object.cadastral_number").await.is_empty() {
        clerk.press("Объект недвижимости").await;
        clerk.fill("a.object.cadastral_number", CADASTRAL_NUMBER).await;
    }
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#documents", "Заявление").await;
}

pub async fn fill_all(clerk: &Browser, fields: &[(&str, &str)]) {
    for (name, text) in fields {
        clerk.fill(name, text).await;
    }
}

pub async fn find_service(clerk: &Browser, words: &str, code: &str) {
    // The strip has a hidden search box of the same name while a visitor is at the window.
    clerk.click("#q").await;
    clerk.keys(words).await;
    clerk.keys(key::ENTER).await;
    let found = "return document.querySelector('#applicant, .service[autofocus]') !== null";
    clerk.until("the search's answer", found, Vec::new()).await;
    // Enter takes the service itself if nothing else matches.
    if clerk.text("#applicant").await.is_empty() {
        clerk.click(&format!("[name=service][value='{code}']")).await;
    }
}

/// Writes an address register with one house, as `okno-smev addresses import` does.
fn address_register() -> tempfile::TempDir {
    let entry = |kind, name| json!({"record": 1, "guid": "00000000-0000-4000-8000-000000000001", "kind": kind, "name": name});
    let region = json!({
        "number": 42,
        "version": "2026.12.01",
        "places": {"1": entry("обл", "Примерная"), "2": entry("г", "Примерск"), "3": entry("ул", "Ленина")},
        "houses": {"4": entry("", "д. 7 к. 2")},
        "parents": {"2": [2, 1], "3": [3, 2], "4": [4, 3]},
        "postcodes": {"4": [1, 123]},
    });
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("addresses.json"), region.to_string()).expect("a file");
    folder
}

/// Returns the case whose receipt the browser shows, and its answers.
pub async fn stored(cluster: &Cluster, clerk: &Browser) -> (proto::Case, Value) {
    clerk.see("#case-number", "").await;
    case_of_receipt(cluster, &clerk.path().await).await
}

/// Publishes an edition of the sale that has bank details and no field for the area.
async fn publish_new_edition(cluster: &Cluster) {
    let admin = cluster.admin();
    let request = proto::GetServiceRequest { code: SALE.into(), with_form: true, ..Default::default() };
    let found = admin.call(request).await.expect("the sale");
    let mut service = found.service.clone().expect("a service");
    service.fee.as_mut().expect("a fee").payee = Some(crate::support::sale::payee());
    let mut form: Value = serde_json::from_str(&found.form_json).expect("JSON");
    form["fields"].as_array_mut().expect("fields").retain(|field| field["name"] != "area");
    let definition = proto::ServiceDefinition {
        service: Some(service),
        form_json: form.to_string(),
        ..Default::default()
    };
    let request = proto::PublishServicesRequest { services: vec![definition], ..Default::default() };
    let published = admin.call(request).await.expect("an edition");
    assert_eq!(published.changed, 1, "{:?}", published.problems);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flat_is_sold_and_the_parties_come_back_after_paying() {
    let cluster = centre(3).await;
    queue::wait_level(&cluster).await;
    cluster
        .desk("kiosk", "hall-tikhaya")
        .take_ticket(people::QUIET_OFFICE, people::SERVICE)
        .await
        .expect("a ticket");
    let clerk = officer(&cluster, 1, 1).await;
    clerk.keys(key::F8).await;
    clerk.see("#strip [data-key=F2]", "").await;
    clerk.keys(key::F2).await;
    clerk.see("#strip .ticket[data-state=called]", "").await;
    clerk.keys(key::F8).await;
    clerk.see("#q-hint", "Государственная регистрация прав").await;
    find_service(&clerk, "продажа квартиры", SALE).await;

    // The page asks for the buyer by itself.
    fill_all(&clerk, &[("document", "0000 000001"), ("last_name", "Образцова"), ("first_name", "Анна")])
        .await;
    assert_eq!(clerk.value("role").await, "seller");
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("nav.states [aria-current]", "Покупатель").await;
    fill_all(&clerk, &[("document", "0000 000002"), ("last_name", "Примеров"), ("issuer_code", "770001")])
        .await;
    clerk.is_accessible().await;
    clerk.keys(key::CTRL_ENTER).await;

    // A field appears when its condition holds, and a problem links to its field.
    fill_all(
        &clerk,
        &[
            ("a.cadastral_number", CADASTRAL_NUMBER),
            ("a.address.locality", "г. Примерск"),
            ("a.area", "54,3"),
        ],
    )
    .await;
    clerk.see_not("[name='a.lender']").await;
    clerk.choose("a.mortgage", "true").await;
    clerk.fill("a.lender", "<b>Примерный банк</b>").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see(".problems", "Цена по договору").await;
    clerk.is_accessible().await;
    clerk.click(".problems a").await;
    clerk.see("[name='a.price']:focus", "").await;
    clerk.keys("5 400 000").await;

    // An edition is published while she types.
    publish_new_edition(&cluster).await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.see("#left-out", "54,3").await;
    assert_eq!(clerk.value("a.price").await, "5 400 000");
    clerk.keys(key::CTRL_ENTER).await;
    clerk.choose("doc.title.form", "both").await;
    clerk.press("Дальше: проверка").await;
    clerk.see("#answers td", "<b>Примерный банк</b>").await;
    clerk.see(".verdict .note", "Не оплачено").await;
    clerk.is_accessible().await;

    // They take the slip and go to pay, which frees the window.
    clerk.click("#payment .button").await;
    clerk.see("#fee", "").await;
    clerk.count_prints().await;
    clerk.keys(key::F9).await;
    clerk.has_printed(1).await;
    let slip = clerk.printed_text().await;
    assert!(
        slip.contains("Примерное казначейство") && slip.contains("Примеров") && !slip.contains("Образцова"),
        "{slip}"
    );
    clerk.is_accessible().await;
    clerk.press("Отложить приём").await;
    clerk.see("#parked", "Образцова Анна, Примеров").await;
    clerk.see("#strip [data-key=F2]", "").await;
    clerk.is_accessible().await;
    drop(clerk);

    // A colleague goes on at another window, on another node.
    let colleague = at_window(&cluster, 2, 2, people::HEAD).await;
    colleague.go(&format!("{}/reception", home(&cluster, 2))).await;
    colleague.press("Отложенные приёмы").await;
    colleague.press("Образцова Анна").await;
    fill_all(&colleague, &[("fee_reference", "77-1"), ("fee_paid", "400")]).await;
    colleague.keys(key::CTRL_ENTER).await;
    colleague.see("main", "Не хватает").await;
    colleague.click("#payment .button").await;
    colleague.fill("fee_paid", "4 000").await;
    colleague.click("[type=checkbox][name=fee_checked]").await;
    colleague.keys(key::CTRL_ENTER).await;
    colleague.see("#payment", "Оплачено").await;
    colleague.click("#accept button").await;
    let (case, answers) = stored(&cluster, &colleague).await;
    assert_eq!(case.state(), proto::CaseState::Accepted);
    assert_eq!(case.applicants.iter().map(|one| one.role.as_str()).collect::<Vec<_>>(), ["seller", "buyer"]);
    assert_eq!(case.fee.as_ref().map(proto::CaseFee::status), Some(proto::FeeStatus::Paid));
    assert_eq!(answers["price"], "5400000.00");
    let title = case.documents.iter().find(|one| one.kind == "title").expect("the contract");
    assert_eq!(title.handling(), proto::DocumentHandling::OriginalAndCopy);

    colleague.count_prints().await;
    colleague.keys(key::F7).await;
    colleague.has_printed(1).await;
    let papers = colleague.printed_text().await;
    for part in ["Расписка о приёме", "Покупатель: Примеров", CADASTRAL_NUMBER, "персональных данных"]
    {
        assert!(papers.contains(part), "{part} is missing from {papers}");
    }
    colleague.go(&format!("{}/reception/parked", home(&cluster, 2))).await;
    colleague.see(".nothing", "Отложенных приёмов нет").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mother_applies_for_her_child_and_gets_a_portal_account_on_the_spot() {
    let register = address_register();
    let folder = register.path().to_str().expect("a path");
    let cluster = centre_with(1, |cluster| cluster.set("web", "address_register", folder)).await;
    queue::wait_level(&cluster).await;
    let (clerk, begin) = (officer(&cluster, 1, 1).await, format!("{}/reception", home(&cluster, 1)));
    clerk.go(&begin).await;
    find_service(&clerk, "зелёная карточка", "sfr.snils").await;
    clerk.choose("document_kind", "birth_certificate").await;
    clerk.choose("sex", "female").await;
    let child = [
        ("document", "IV-АИ 123456"),
        ("last_name", "Образцова"),
        ("first_name", "Вера"),
        ("birth_date", "01.02.2025"),
        ("birth_place", "г. Примерск"),
        ("address", "примерск ленина 7"),
    ];
    fill_all(&clerk, &child).await;
    clerk.see("#suggested button", "Примерная обл, г Примерск, ул Ленина, д. 7 к. 2").await;
    clerk.is_accessible().await;
    clerk.keys(key::DOWN).await;
    clerk.keys(key::ENTER).await;
    clerk.see("[name=address]:focus", "").await;
    assert_eq!(clerk.value("address").await, "000123, Примерная обл, г Примерск, ул Ленина, д. 7 к. 2");
    clerk.keys(key::CTRL_ENTER).await;
    clerk.choose("a.purpose", "first").await;
    assert_eq!(clerk.value("a.birth_place").await, "г. Примерск");
    for (part, text) in
        [("postcode", "000123"), ("locality", "г Примерск"), ("house", "7"), ("building", "к. 2")]
    {
        assert_eq!(clerk.value(&format!("a.address.{part}")).await, text);
    }
    clerk.press("Дальше: документы").await;
    clerk.press("Дальше: проверка").await;
    clerk.see(".note", "нет 18 лет").await;

    // The mother needs no power of attorney.
    clerk.click(".steps a[href*=applicant]").await;
    clerk.press("За заявителя пришёл представитель").await;
    clerk.choose("rep_basis", "parent").await;
    let mother = [
        ("rep_document", "0000 000001"),
        ("rep_last_name", "Образцова"),
        ("rep_first_name", "Анна"),
        ("rep_phone", "8 900 000-00-01"),
    ];
    fill_all(&clerk, &mother).await;
    clerk.is_accessible().await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.press("Дальше: документы").await;
    clerk.press("Дальше: проверка").await;
    clerk.see(".check dd", "Родитель").await;
    assert!(!clerk.text("main").await.contains("нет 18 лет"));
    clerk.click("#accept button").await;
    let (case, answers) = stored(&cluster, &clerk).await;
    let Some(proto::applicant::Kind::AuthorisedRepresentative(mother)) = &case.applicants[0].kind else {
        panic!("{:?}", case.applicants)
    };
    assert_eq!(mother.basis(), proto::RepresentationBasis::Parent);
    assert_eq!(answers["purpose"], "first");
    let kinds: Vec<&str> = case.documents.iter().map(|one| one.kind.as_str()).collect();
    assert!(kinds.contains(&"birth-certificate") && !kinds.contains(&"power-of-attorney"), "{kinds:?}");

    // Her own portal account takes one button, and her telephone is known by now.
    clerk.go(&begin).await;
    find_service(&clerk, "забыл пароль", "portal.account").await;
    clerk.fill("document", "0000 000001").await;
    clerk.see("#known", "Заполнено по прошлому делу").await;
    clerk.keys(key::CTRL_ENTER).await;
    clerk.choose("a.action", "restore").await;
    clerk.press("Дальше: документы").await;
    clerk.press("Дальше: проверка").await;
    // No module for ESIA is installed here.
    clerk.click("[name=done_elsewhere]").await;
    clerk.click("#accept button").await;
    clerk.see(".after", "Услуга оказана").await;
    let (case, answers) = stored(&cluster, &clerk).await;
    assert_eq!((case.state(), case.received_by.as_str()), (proto::CaseState::Issued, "Образцова Анна"));
    assert_eq!(answers["action"], "restore");
    assert_eq!(case.reference, "Выполнено в программе ведомства");
    assert!(answers["phone"].as_str().is_some_and(|phone| phone.contains("900")), "{answers}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn earlier_answers_are_offered_to_their_subject_and_not_to_the_representative() {
    const SERVICE: &str = "mvd.no-criminal-record";
    let cluster = centre(1).await;
    queue::wait_level(&cluster).await;
    let represented = proto::AuthorisedRepresentative {
        name: people::person(2).name,
        identity: people::person(2).identity,
        principal: Some(Box::new(people::visitor(1))),
        authority: Some(proto::PowerOfAttorney {
            number: "1".into(),
            issued_on: okno_e2e::calendars::day(-2).to_string(),
            certified_by: "Нотариус Примеров".into(),
            ..Default::default()
        }),
        ..Default::default()
    };
    let kind = Some(proto::applicant::Kind::AuthorisedRepresentative(Box::new(represented)));
    let address = json!({"locality": "Примерск"});
    let answers = json!({"birth_place": "г. Первоместо", "address": address, "regions": "42", "copies": 1});
    let earlier = proto::OpenCaseRequest {
        service: SERVICE.into(),
        applicants: vec![proto::Applicant { kind, ..Default::default() }],
        answers_json: answers.to_string(),
        ..okno_e2e::desk::open(people::QUIET_OFFICE, 1)
    };
    cluster.officer().call(earlier).await.expect("a case");
    for (visitor, id, expected) in [(1, people::OFFICER, "г. Первоместо"), (2, people::HEAD, "")] {
        let clerk = at_window(&cluster, 1, visitor, id).await;
        clerk.go(&format!("{}/reception", home(&cluster, 1))).await;
        find_service(&clerk, "судимости", SERVICE).await;
        clerk.fill("document", &format!("0000 00000{visitor}")).await;
        clerk.see("[name=last_name].filled", "").await;
        clerk.fill("birth_date", "29.02.1980").await;
        clerk.keys(key::CTRL_ENTER).await;
        clerk.see("#application", "").await;
        assert_eq!(clerk.value("a.birth_place").await, expected);
    }
}
