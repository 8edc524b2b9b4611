//! What leaves with a decision, how a case ends without a clerk, and what an ended case leaves behind.

use super::entrances::{batch, papers_and_notices, withdraw};
use crate::{
    api::outside::grant,
    documents::registers::{oknoctl, why},
};
use okno_client::v1::{self, advance_case_request::Step};
use okno_e2e::{
    PATIENCE, channel,
    cluster::Cluster,
    desk::{self, Desk},
    eventually,
    people::{self, QUIET_OFFICE},
    queue, receipts,
};

fn head(cluster: &Cluster) -> Desk {
    cluster.desk_with(&channel::issue(cluster, "operator", people::HEAD))
}

fn authority(cluster: &Cluster) -> Desk {
    cluster.desk_with(&channel::issue(cluster, "connector", "authority"))
}

/// Returns a portal's case that is with the authority.
async fn ordered(cluster: &Cluster, visitor: u32) -> String {
    let id = cluster.desk("portal", "region").open(visitor).await.unwrap();
    for step in [Step::Accept(Default::default()), Step::SendToAuthority(Default::default())] {
        cluster.officer().step(&id, step).await.unwrap();
    }
    id
}

/// Adds a result with one file, and returns the document's number.
async fn attach(by: &Desk, case: &str, text: &str) -> u32 {
    let file = by
        .client
        .upload_file(QUIET_OFFICE, &format!("{text}.xml"), format!("<{text}/>").as_bytes())
        .await
        .unwrap();
    let document = by
        .call(v1::AddDocumentRequest { kind: "result".into(), ..desk::document(case, text) })
        .await
        .unwrap()
        .document_number;
    let files = vec![v1::NamedFile { id: file.id, name: file.name }];
    by.call(v1::AddScanRequest { meta: None, case_id: case.into(), document, files }).await.unwrap();
    document
}

/// Returns the names of the files that the portal can fetch.
async fn fetched(cluster: &Cluster, case: &str) -> Vec<String> {
    let request = v1::ListScansRequest { case_id: case.into(), ..Default::default() };
    let scans = cluster.desk("portal", "region").call(request).await.unwrap().scans;
    scans.into_iter().flat_map(|scan| scan.files).map(|file| file.name).collect()
}

async fn a_refusal_leaves_without_the_other_sides_result(cluster: &Cluster) {
    let (officer, authority) = (cluster.officer(), authority(cluster));
    let id = ordered(cluster, 1).await;
    let granted = attach(&officer, &id, "granted").await;
    let refused = attach(&authority, &id, "refused").await;
    let refusal = v1::ReceiveRefusalStep { reason: "Нет права".into(), ..Default::default() };
    authority.step(&id, Step::ReceiveRefusal(refusal)).await.unwrap();
    officer.step(&id, Step::MakeReady(Default::default())).await.unwrap();
    assert_eq!(fetched(cluster, &id).await, ["refused.xml"]);

    // A clerk who has scanned the refusal says so.
    let name = |documents| v1::NameResultRequest { meta: None, case_id: id.clone(), documents };
    officer.call(name(vec![granted])).await.unwrap();
    assert_eq!(fetched(cluster, &id).await, ["granted.xml"]);
    assert_eq!(why(officer.call(name(vec![99])).await), "DOCUMENT_UNKNOWN");

    // A portal confirms only the files that are current.
    let portal = cluster.desk("portal", "region");
    let confirm =
        |documents| v1::ConfirmDeliveryRequest { case_id: id.clone(), documents, ..Default::default() };
    assert_eq!(why(portal.call(confirm(vec![refused])).await), "RESULT_NOT_ELECTRONIC");
    for _ in 0..2 {
        portal.call(confirm(vec![granted])).await.unwrap();
        assert_eq!(officer.case(&id).await.unwrap().state(), v1::CaseState::Issued);
    }
    assert_eq!(fetched(cluster, &id).await, ["granted.xml"]);
}

async fn an_employees_refusal_leaves_without_earlier_files(cluster: &Cluster) {
    let person = v1::OfficePerson {
        person_id: "registrar".into(),
        name: "Примеров Пример".into(),
        role: "authority".into(),
        offices: Vec::new(),
        position: Some(v1::StaffPosition { authority: "rosreestr".into(), ..Default::default() }),
    };
    cluster.admin().call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    let id = ordered(cluster, 5).await;
    attach(&authority(cluster), &id, "granted").await;
    let refusal = v1::HandleAuthoritySetRequest {
        case_id: id.clone(),
        action: v1::AuthorityAction::Refusal.into(),
        reason: "Нет права".into(),
        ..Default::default()
    };
    cluster.desk_with(&channel::issue(cluster, "operator", "registrar")).call(refusal).await.unwrap();
    cluster.officer().step(&id, Step::MakeReady(Default::default())).await.unwrap();
    assert_eq!(fetched(cluster, &id).await, [""; 0]);
    assert!(cluster.officer().case(&id).await.unwrap().documents.iter().any(|one| one.unnamed));
}

async fn a_portal_cannot_deliver_a_paper_result(cluster: &Cluster) {
    let (officer, id) = (cluster.officer(), ordered(cluster, 2).await);
    officer.step(&id, Step::ReceiveResult(Default::default())).await.unwrap();
    attach(&officer, &id, "scanned").await;
    officer.step(&id, Step::MakeReady(Default::default())).await.unwrap();
    let confirm = v1::ConfirmDeliveryRequest { case_id: id.clone(), ..Default::default() };
    assert_eq!(why(cluster.desk("portal", "region").call(confirm).await), "RESULT_NOT_ELECTRONIC");
}

async fn a_delivery_leaves_a_shared_original_to_the_rest_of_its_batch(cluster: &Cluster) {
    let (officer, portal) = (cluster.officer(), cluster.desk("portal", "region"));
    let [first, second] = batch(cluster, &portal, 3).await;
    officer.step(&first, Step::SendToAuthority(Default::default())).await.unwrap();
    attach(&officer, &first, "refused").await;
    let refusal = v1::ReceiveRefusalStep { reason: "Нет права".into(), ..Default::default() };
    officer.step(&first, Step::ReceiveRefusal(refusal)).await.unwrap();
    officer.step(&first, Step::MakeReady(Default::default())).await.unwrap();
    portal.call(v1::ConfirmDeliveryRequest { case_id: first.clone(), ..Default::default() }).await.unwrap();
    assert!(
        !papers_and_notices(&officer, &first).await.1,
        "an original that is still needed is listed for return"
    );
    assert_eq!(papers_and_notices(&officer, &second).await.0, v1::PaperHolder::Centre);
}

async fn a_successor_lists_the_originals_that_a_closed_office_owes(cluster: &Cluster) {
    let (admin, officer) = (cluster.admin(), cluster.officer());
    let person = with_new_office(cluster, "closing").await;
    let id = officer.call(desk::open("closing", 4)).await.unwrap().case_id;
    let (kind, form) = ("title".into(), v1::DocumentForm::Original.into());
    officer.call(v1::AddDocumentRequest { kind, form, ..desk::document(&id, "77 АА 1") }).await.unwrap();
    officer.step(&id, Step::Accept(Default::default())).await.unwrap();
    officer.step(&id, withdraw()).await.unwrap();
    admin.call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    oknoctl(cluster, "--yes directory office remove closing --successor", &[QUIET_OFFICE]).unwrap();
    let list = v1::ListPaperWorkRequest { office: QUIET_OFFICE.into(), ..Default::default() };
    assert!(officer.call(list).await.unwrap().cases.iter().any(|one| one.case_id == id));

    // The applicant books the visit for them there too.
    let (pages, receipt) =
        (cluster.desk("web", "pages"), receipts::receipt(&officer.case(&id).await.unwrap()));
    let slots = v1::ListVisitSlotsRequest { read: None, receipt: receipt.clone(), day: "2026-12-17".into() };
    let slot = pages.call(slots).await.unwrap().slots.first().copied();
    let booked =
        pages.call(v1::BookVisitRequest { meta: None, receipt: receipt.clone(), slot }).await.unwrap();
    assert_eq!(booked.booking.unwrap().office, QUIET_OFFICE);
    assert_eq!(pages.call(v1::GetProgressRequest { read: None, receipt }).await.unwrap().visits.len(), 1);
}

async fn a_kept_complaint_is_found_by_its_persons_number(cluster: &Cluster) {
    let (officer, admin) = (cluster.officer(), cluster.admin());
    let name =
        v1::PersonName {
            last_name: "Жалобина".into(), first_name: "Проба".into(), ..Default::default()
        };
    let second = v1::Person { name: Some(name), ..people::person(12) };
    let applicants = vec![
        people::visitor(11),
        v1::Applicant { role: String::new(), kind: Some(v1::applicant::Kind::Person(second)) },
    ];
    let case = officer
        .call(v1::OpenCaseRequest { applicants, ..desk::open(QUIET_OFFICE, 11) })
        .await
        .unwrap()
        .case_id;
    officer.step(&case, Step::Accept(Default::default())).await.unwrap();
    let complaint = v1::RecordComplaintRequest {
        office: QUIET_OFFICE.into(),
        complainant: "Жалобина Проба".into(),
        ground: v1::ComplaintGround::Other.into(),
        text: "Долго".into(),
        case: case.clone(),
        ..Default::default()
    };
    let complaint = officer.call(complaint).await.unwrap().complaint_id;
    let erasure = v1::EraseRecordRequest {
        record: format!("case/{case}"),
        reason: "Обращение".into(),
        confirm_open: true,
        ..Default::default()
    };
    admin.call(erasure).await.unwrap();
    for (visitor, expected) in [(11, 0), (12, 1)] {
        let search = v1::FindPersonRecordsRequest { read: None, person: people::snils(visitor) };
        let found = admin.call(search).await.unwrap().records;
        assert_eq!(
            found.iter().filter(|one| format!("{one:?}").contains(&complaint)).count(),
            expected,
            "{found:?}"
        );
    }
}

async fn an_annulled_case_loses_its_rating(cluster: &Cluster) {
    let (officer, head, kiosk) = (cluster.officer(), head(cluster), cluster.desk("kiosk", "hall-tikhaya"));
    let count = async || {
        head.call(receipts::rating_summary(QUIET_OFFICE)).await.unwrap().total.unwrap_or_default().cases
    };
    let (rated, unrated) =
        (receipts::accepted(&officer, 21, "").await, receipts::accepted(&officer, 22, "").await);
    kiosk.call(receipts::rating(&rated, [1; 5], "")).await.unwrap();
    assert_eq!(count().await, 1);
    for case in [&rated, &unrated] {
        head.call(v1::AnnulCaseRequest {
            meta: None,
            case_id: case.case_id.clone(),
            reason: "Ошибка".into(),
        })
        .await
        .unwrap();
    }
    assert_eq!(why(kiosk.call(receipts::rating(&unrated, [1; 5], "")).await), "MARK_CASE_UNKNOWN");
    eventually(
        "the rating's removal",
        PATIENCE,
        async || if count().await == 0 { Ok(()) } else { Err("it counts") },
    )
    .await;
}

/// Opens an office, and moves the officer there. Returns the officer as they were.
async fn with_new_office(cluster: &Cluster, code: &str) -> v1::OfficePerson {
    let admin = cluster.admin();
    let request = v1::GetOfficeRequest { code: QUIET_OFFICE.into(), ..Default::default() };
    let office = v1::Office {
        code: code.into(),
        name: format!("Офис {code}"),
        kiosks: Vec::new(),
        boards: None,
        ..admin.call(request).await.unwrap().office.unwrap()
    };
    admin.call(v1::PutOfficeRequest { meta: None, office: Some(office) }).await.unwrap();
    let request = v1::GetPersonRequest { person_id: people::OFFICER.into(), ..Default::default() };
    let person = admin.call(request).await.unwrap().person.unwrap();
    let moved = v1::OfficePerson { offices: vec![code.into()], ..person.clone() };
    admin.call(v1::PutPersonRequest { meta: None, person: Some(moved) }).await.unwrap();
    person
}

async fn an_office_with_a_complaint_needs_a_successor(cluster: &Cluster) {
    let (admin, person) = (cluster.admin(), with_new_office(cluster, "old").await);
    let complaint = v1::RecordComplaintRequest {
        office: "old".into(),
        complainant: "Примеров".into(),
        ground: v1::ComplaintGround::Other.into(),
        text: "Долго".into(),
        ..Default::default()
    };
    cluster.officer().call(complaint).await.unwrap();
    admin.call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    assert!(oknoctl(cluster, "--yes directory office remove old", &[]).unwrap_err().contains("есть жалобы"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_ended_case_leaves_the_right_things_behind() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    grant(&cluster, ("portal", "region"), None, "open-cases read-cases read-results confirm-delivery").await;
    let actions = "read-cases add-documents enter-result enter-refusal";
    grant(&cluster, ("connector", "authority"), Some(people::SERVICE), actions).await;
    a_refusal_leaves_without_the_other_sides_result(&cluster).await;
    an_employees_refusal_leaves_without_earlier_files(&cluster).await;
    a_portal_cannot_deliver_a_paper_result(&cluster).await;
    a_delivery_leaves_a_shared_original_to_the_rest_of_its_batch(&cluster).await;
    a_successor_lists_the_originals_that_a_closed_office_owes(&cluster).await;
    a_kept_complaint_is_found_by_its_persons_number(&cluster).await;
    an_annulled_case_loses_its_rating(&cluster).await;
    an_office_with_a_complaint_needs_a_successor(&cluster).await;
}
