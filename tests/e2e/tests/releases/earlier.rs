//! Programs that were written against earlier releases work, with the settings that the upgrade steps name.

use crate::{
    pages::{fill_all, find_service, officer},
    services::migration::oknoctl,
    support::centre::{cases, centre_with},
};
use okno_client::v1;
use okno_e2e::{
    desk,
    pages::Request,
    people::{self, QUIET_OFFICE as OFFICE},
    queue,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn settings_and_flags_bring_back_the_behaviour_of_the_second_version() {
    let cluster = centre_with(1, |cluster| {
        cluster.set("clients.earlier", "complete_corrections", true);
        cluster.set("clients.earlier", "unconfirmed_calendars", true);
        cluster.set("web", "accept_unacknowledged", true);
    })
    .await;
    queue::wait_level(&cluster).await;

    // A script posts the last form of a reception without the box, although the printed application is outdated.
    let clerk = officer(&cluster, 1, 1).await;
    clerk.go("/reception").await;
    find_service(&clerk, "поменять паспорт", "mvd.passport").await;
    clerk.click("[type=checkbox][name=undocumented]").await;
    fill_all(
        &clerk,
        &[
            ("last_name", "Примерова"),
            ("birth_date", "01.02.1990"),
            ("birth_place", "г. Первоместо"),
            ("address", "Примерск"),
        ],
    );
    clerk.proceed().await;
    clerk.choose("a.reason", "lost");
    for (loss, prints) in [("Уронила в реку", true), ("Уронила в пруд", false)] {
        clerk.fill("a.loss", loss);
        clerk.press("Дальше: документы").await;
        clerk.press("Дальше: проверка").await;
        if prints {
            clerk.press("Напечатать заявление и согласие").await;
            clerk.click("#answers .change").await;
        }
    }
    let form = clerk
        .page()
        .forms
        .into_iter()
        .find(|form| form.controls.iter().any(|own| own.name == "acknowledged"))
        .unwrap();
    clerk.send(form.request(form.controls.iter().find(|own| own.is_button()).unwrap())).await;
    assert_eq!(cases(&cluster).await[0].state(), v1::CaseState::Accepted);

    let (staff, admin) = (cluster.officer(), cluster.admin());
    let parties = |sex: v1::Sex| {
        let kind = Some(v1::applicant::Kind::Person(v1::Person { sex: sex.into(), ..people::person(1) }));
        vec![v1::Applicant { kind, role: String::new() }]
    };
    let case_id = staff
        .call(v1::OpenCaseRequest { applicants: parties(v1::Sex::Male), ..desk::open(OFFICE, 1) })
        .await
        .unwrap()
        .case_id;
    let cleared = v1::CorrectApplicantsRequest {
        case_id: case_id.clone(),
        applicants: parties(v1::Sex::Unspecified),
        ..Default::default()
    };
    staff.call(cleared).await.unwrap();
    let kind = staff.case(&case_id).await.unwrap().applicants.remove(0).kind;
    assert!(matches!(kind, Some(v1::applicant::Kind::Person(v1::Person { sex: 0, .. }))), "{kind:?}");

    let text = "format = 1\n[[calendar]]\nyear = 2027\nregion = '42'\nholidays = [{ date = 2027-05-12, name = 'П' }]\n\
                source = { act = 'Проба', checked = 2026-12-01, against = 'проба', verified = false }";
    let files = vec![v1::CatalogueFile { path: "a.toml".into(), text: text.into() }];
    assert!(
        !admin
            .call(v1::CheckCatalogueRequest { read: None, files: files.clone() })
            .await
            .unwrap()
            .risks
            .is_empty()
    );
    let folder = cluster.scratch().join("calendars");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("a.toml"), text).unwrap();
    let preview = oknoctl(&cluster, "--as auditor catalogue load calendars --dry-run", 0);
    assert!(preview["checked"] == false && preview["changes"].to_string().contains("calendar"), "{preview}");
    admin.call(v1::LoadCatalogueRequest { files, ..Default::default() }).await.unwrap();

    std::fs::write(
        cluster.scratch().join("garage.json"),
        r#"{"type": "object", "properties": {"area": {"type": "string"}}}"#,
    )
    .unwrap();
    oknoctl(&cluster, "catalogue import garage.json --authority fns --activate-unnamed", 0);
    staff.call(v1::OpenCaseRequest { service: "garage".into(), ..desk::open(OFFICE, 2) }).await.unwrap();
    let request =
        v1::GetPublicationRequest { part: v1::PublicationPart::Services.into(), ..Default::default() };
    let published = admin.call(request).await.unwrap().services;
    assert!(!published.is_empty() && published.iter().all(|service| service.code != "garage"));
}

/// A script may leave out the blank fields of 0.4.0, or send those of 0.3.0. Neither may cost the case a payment or its total.
#[tokio::test]
async fn a_further_payment_keeps_the_earlier_ones_in_the_form_of_either_release() {
    let cluster = centre_with(1, |_| {}).await;
    queue::wait_level(&cluster).await;
    let (staff, clerk) = (cluster.officer(), officer(&cluster, 1, 1).await);
    let of_third_version = [("earlier_reference", "Т-2"), ("earlier_kopecks", "300000"), ("checked", "1")];
    for (visitor, more, checked) in [(1, &[][..], false), (2, &of_third_version[..], true)] {
        let case_id = staff.open(visitor).await.unwrap();
        let first = v1::CasePayment {
            reference: format!("Т-{visitor}"),
            paid_kopecks: 300_000,
            total_kopecks: 700_000,
            checked: false,
        };
        let put = v1::PutPaymentRequest {
            case_id: case_id.clone(),
            payment: Some(first.clone()),
            ..Default::default()
        };
        staff.call(put).await.unwrap();

        let (id, reference) = (desk::request_id().to_string(), format!("Д-{visitor}"));
        let fields = [("request", id.as_str()), ("further_reference", &reference), ("further_paid", "1000")];
        clerk.send(Request::post(&format!("/cases/{case_id}/fee"), &[&fields[..], more].concat())).await;
        let further = v1::CasePayment { reference, paid_kopecks: 100_000, total_kopecks: 0, checked };
        let payments = staff.case(&case_id).await.unwrap().ledger.unwrap().payments;
        assert_eq!(payments, [v1::CasePayment { checked, ..first }, further]);
    }
}

#[tokio::test]
async fn an_event_that_counts_at_its_arrival_is_a_repeat_after_hours() {
    let mut cluster = okno_e2e::cluster::Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    queue::configure(&cluster, |settings| {
        settings.outside = vec![v1::OutsideSystem { system: "hall".into(), connectors: vec!["smev".into()] }];
    })
    .await;
    let event = v1::OutsideEvent {
        system: "hall".into(),
        id: "1".into(),
        ticket: "B-12".into(),
        at: Some((std::time::SystemTime::now() - std::time::Duration::from_mins(90)).into()),
        kind: v1::OutsideKind::Registered.into(),
        purpose: v1::VisitPurpose::Apply.into(),
        service: people::SERVICE.into(),
        ..Default::default()
    };
    let report = v1::TellOutsideEventRequest { meta: None, office: OFFICE.into(), event: Some(event) };
    // Without the setting, the event is stored with its own time, as if it had arrived then.
    let first = cluster.desk("connector", "smev").call(report.clone()).await.unwrap().ticket;
    assert!(first.is_some());

    assert!(cluster.terminate(1).await.success());
    cluster.set("clients.earlier", "outside_events_at_arrival", true);
    cluster.start_node(1);
    cluster.wait_ready().await;
    assert_eq!(cluster.desk("connector", "smev").call(report).await.unwrap().ticket, first);
}
