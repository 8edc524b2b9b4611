//! A reception follows what others do to its draft case, and outlives its office.

use super::receptions::{SERVICE, centre, enter_visitor, submit};
use crate::{documents::registers::oknoctl, support::sale};
use okno_client::v1::{self, CaseState};
use okno_e2e::{
    cluster::Cluster,
    pages::{Page, Request, Tab},
    people::{self, QUIET_OFFICE as OFFICE},
};

async fn get(clerk: &Tab, path: &str) -> Page {
    clerk.send(Request::get(path)).await
}

/// Goes to the check, and returns its page.
async fn begin(clerk: &Tab, visitor: u32, typed: &[(&str, &str)]) -> Page {
    let page =
        submit(clerk, &get(clerk, "/reception").await, "/reception/service", &[("service", SERVICE)]).await;
    let page = enter_visitor(clerk, &page, visitor).await;
    submit(clerk, &page, "/reception/documents", typed).await
}

async fn the_draft(cluster: &Cluster) -> v1::Case {
    let by = v1::case_filter::OfficeFilter { office: OFFICE.into(), state: CaseState::Draft.into() };
    let filter = Some(v1::CaseFilter { by: Some(v1::case_filter::By::Office(by)) });
    let officer = cluster.officer();
    let drafts = officer.call(v1::ListCasesRequest { filter, ..Default::default() }).await.unwrap().cases;
    officer.case(&drafts[0].case_id).await.unwrap()
}

pub(super) async fn resume(clerk: &Tab) -> Page {
    let list = get(clerk, "/reception/parked").await;
    let source = list.source();
    let link =
        source.split("href=\"/reception?of=").nth(1).unwrap_or_else(|| panic!("none is parked: {list:?}"));
    get(clerk, &format!("/reception?of={}", link.split('"').next().unwrap())).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reception_keeps_what_a_colleague_has_corrected_in_its_case() {
    let (cluster, clerk) = centre().await;
    let (admin, colleague) = (cluster.admin(), cluster.officer());
    let fee = v1::Fee { name: sale::text("Пошлина"), kopecks: 400_000, ..Default::default() };
    let service = v1::Service { fee: Some(fee), ..sale::plain(&admin, SERVICE, v1::Route::Authority).await };
    sale::publish(&admin, service, String::new()).await;
    let typed = [
        ("fee_reference", "КВ-1"),
        ("fee_paid", "4000"),
        ("own.0.name", "Справка"),
        ("own.1.name", "Выписка"),
    ];
    let page = submit(&clerk, &begin(&clerk, 1, &typed).await, "/reception/print", &[]).await;

    let case = the_draft(&cluster).await;
    let (case_id, mut applicants) = (case.case_id.clone(), case.applicants.clone());
    let Some(v1::applicant::Kind::Person(person)) = &mut applicants[0].kind else { panic!("{case:?}") };
    person.name.as_mut().unwrap().first_name = "Инна".into();
    colleague
        .call(v1::CorrectApplicantsRequest { case_id: case_id.clone(), applicants, ..Default::default() })
        .await
        .unwrap();
    let payment =
        Some(v1::CasePayment { reference: "КВ-1".into(), paid_kopecks: 300_000, ..Default::default() });
    let replaces = "КВ-1".into();
    colleague
        .call(v1::PutPaymentRequest { case_id: case_id.clone(), payment, replaces, ..Default::default() })
        .await
        .unwrap();
    let number = |note: &str| case.documents.iter().find(|one| one.note == note).unwrap().number;
    let removal = v1::RemoveDocumentRequest {
        meta: None,
        case_id: case_id.clone(),
        document_number: number("Справка"),
    };
    colleague.call(removal).await.unwrap();
    let added = colleague.add(&case_id, "0000 000777").await.unwrap();

    let stale = submit(&clerk, &page, "/reception/check", &[]).await;
    assert!(
        stale.source().contains("проверьте их ещё раз"),
        "the clerk has not seen the corrections: {stale:?}"
    );
    let page = get(&clerk, "/reception/applicant").await;
    let page = submit(&clerk, &page, "/reception/applicant", &[("middle_name", "Ильинична")]).await;
    let page = submit(&clerk, &page, "/reception/documents", &[]).await;
    submit(&clerk, &page, "/reception/park", &[]).await;
    let page = submit(&clerk, &resume(&clerk).await, "/reception/check", &[]).await;
    assert!(page.source().contains("Документы приняты"), "{page:?}");

    let accepted = colleague.case(&case_id).await.unwrap();
    assert_eq!(accepted.parties[0].name, "Образцова Инна Ильинична");
    assert_eq!(accepted.fee.unwrap().paid_kopecks, 300_000);
    let numbers = |case: &v1::Case| Vec::from_iter(case.documents.iter().map(|one| one.number));
    let kept = numbers(&case).into_iter().filter(|own| *own != number("Справка"));
    assert_eq!(
        Vec::from_iter(accepted.documents.iter().map(|one| one.number)),
        Vec::from_iter(kept.chain([added]))
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_successor_of_an_office_finishes_its_parked_receptions() {
    let (cluster, _) = centre().await;
    let admin = cluster.admin();
    let request = v1::GetOfficeRequest { code: OFFICE.into(), ..Default::default() };
    let office = v1::Office {
        code: "old".into(),
        name: "Старый офис".into(),
        kiosks: Vec::new(),
        boards: None,
        ..admin.call(request).await.unwrap().office.unwrap()
    };
    admin.call(v1::PutOfficeRequest { meta: None, office: Some(office) }).await.unwrap();
    let request = v1::GetPersonRequest { person_id: people::OFFICER.into(), ..Default::default() };
    let person = admin.call(request).await.unwrap().person.unwrap();
    let moved = v1::OfficePerson { offices: vec!["old".into()], ..person.clone() };
    admin.call(v1::PutPersonRequest { meta: None, person: Some(moved) }).await.unwrap();
    let clerk = Tab::open(&cluster, 1);
    clerk.sign_in(people::OFFICER).await;
    submit(&clerk, &begin(&clerk, 1, &[]).await, "/reception/park", &[]).await;
    let printed = submit(&clerk, &begin(&clerk, 2, &[]).await, "/reception/print", &[]).await;
    submit(&clerk, &printed, "/reception/park", &[]).await;

    admin.call(v1::PutPersonRequest { meta: None, person: Some(person) }).await.unwrap();
    oknoctl(&cluster, "--yes directory office remove old --successor", &[OFFICE]).unwrap();
    let clerk = Tab::open(&cluster, 1);
    clerk.sign_in(people::OFFICER).await;
    for _ in 0..2 {
        let page = submit(&clerk, &resume(&clerk).await, "/reception/check", &[]).await;
        let case = cluster
            .officer()
            .case(page.url.path().split('/').nth(2).unwrap_or_else(|| panic!("{page:?}")))
            .await
            .unwrap();
        assert_eq!(case.state(), CaseState::Accepted);
        assert_eq!(case.location.map_or(case.office, |own| own.issuing_office), OFFICE);
    }
    assert!(get(&clerk, "/reception/parked").await.source().contains("Отложенных приёмов нет"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_correction_of_a_replaced_applicant_does_not_reach_the_new_one() {
    let (cluster, clerk) = centre().await;
    let colleague = cluster.officer();
    submit(&clerk, &begin(&clerk, 1, &[("own.0.name", "Справка")]).await, "/reception/print", &[]).await;
    let v1::Case { case_id, mut applicants, .. } = the_draft(&cluster).await;
    let other = [("document", "0000 000999"), ("first_name", "Ольга")];
    submit(&clerk, &get(&clerk, "/reception/applicant").await, "/reception/applicant", &other).await;

    let Some(v1::applicant::Kind::Person(person)) = &mut applicants[0].kind else { panic!("{applicants:?}") };
    person.name.as_mut().unwrap().first_name = "Инна".into();
    colleague.call(v1::CorrectApplicantsRequest { case_id, applicants, ..Default::default() }).await.unwrap();
    let page = get(&clerk, "/reception/applicant").await;
    assert!(page.source().contains("Ольга") && !page.source().contains("Инна"), "{page:?}");
}
