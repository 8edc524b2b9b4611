//! The parts of combined features that are in the API's handlers, which the generated histories do not reach.

use crate::documents::registers::{accepted, oknoctl, why};
use base64::{Engine, engine::general_purpose::STANDARD};
use okno_client::v1::{self, advance_case_request::Step, applicant::Kind};
use okno_e2e::{
    PATIENCE, accounts,
    cluster::Cluster,
    desk, eventually,
    people::{self, BUSY_OFFICE, QUIET_OFFICE, SERVICE},
    queue, receipts,
};

fn issue(party_id: u32) -> Step {
    Step::Issue(v1::IssueStep { received_by: "Получатель".into(), paper_copy: false, party_id })
}

async fn parties_keep_their_fields_and_collect_their_own_copies(cluster: &Cluster) {
    let officer = cluster.officer();
    let party = |n, sex: v1::Sex| v1::Applicant {
        kind: Some(Kind::Person(v1::Person { sex: sex.into(), ..people::person(n) })),
        role: String::new(),
    };
    let applicants = vec![party(1, v1::Sex::Male), party(2, v1::Sex::Female)];
    let id = officer
        .call(v1::OpenCaseRequest { applicants, ..desk::open(QUIET_OFFICE, 1) })
        .await
        .unwrap()
        .case_id;
    let before = officer.case(&id).await.unwrap();

    // A released client swaps the parties, and does not know their sex.
    let applicants = [2, 1].map(|n| party(n, v1::Sex::Unspecified)).to_vec();
    let swap = v1::CorrectApplicantsRequest { case_id: id.clone(), applicants, ..Default::default() };
    let warnings = officer.call(swap.clone()).await.unwrap().warnings;
    assert!(warnings.iter().any(|one| one.starts_with("FIELDS_KEPT")), "{warnings:?}");
    let case = officer.case(&id).await.unwrap();
    assert_eq!((&case.applicants[0], &case.parties[0]), (&before.applicants[1], &before.parties[1]));
    officer.call(v1::CorrectApplicantsRequest { complete: true, ..swap }).await.unwrap();
    let cleared = officer.case(&id).await.unwrap().applicants.remove(0).kind;
    assert!(matches!(cleared, Some(Kind::Person(v1::Person { sex: 0, .. }))), "{cleared:?}");

    officer.step(&id, Step::Accept(Default::default())).await.unwrap();
    receipts::make_ready(&officer, &case).await;
    let [first, second] = [0, 1].map(|n| case.parties[n].party_id);
    assert_eq!(officer.step(&id, issue(second)).await.unwrap().state(), v1::CaseState::ReadyForIssue);
    assert_eq!(why(officer.step(&id, issue(second)).await), "COPY_COLLECTED");
    assert_eq!(officer.step(&id, issue(first)).await.unwrap().state(), v1::CaseState::Issued);
}

async fn an_overtyped_person_is_still_found(cluster: &Cluster) {
    let (officer, old) = (cluster.officer(), people::person(8));
    let case_id = accepted(&officer, 8).await;
    let name = Some(v1::PersonName {
        last_name: "Иная".into(),
        first_name: "Инна".into(),
        middle_name: String::new(),
    });
    let kind = Some(Kind::Person(v1::Person { name, snils: people::snils(9), ..old.clone() }));
    let applicants = vec![v1::Applicant { kind, role: String::new() }];
    let correction =
        v1::CorrectApplicantsRequest { case_id: case_id.clone(), applicants, ..Default::default() };
    let warnings = officer.call(correction).await.unwrap().warnings;
    assert!(warnings.contains(&"PARTY_REPLACED".to_owned()));
    let inherited = warnings.iter().find(|one| one.starts_with("DETAILS_INHERITED applicants[0]"));
    assert!(inherited.is_some_and(|one| one.contains("identity.number")), "{warnings:?}");
    oknoctl(cluster, "privacy request add consent-withdrawal --reference 1 --person", &[&old.snils]).unwrap();
    for (person, expected) in [(old.snils, (0, true)), (people::snils(9), (1, false))] {
        let found = cluster
            .admin()
            .call(v1::FindPersonRecordsRequest { read: None, person })
            .await
            .unwrap()
            .records
            .remove(0);
        assert_eq!((found.party, found.record.unwrap().consent_withdrawn), expected);
    }
    let replace = "--as operator case correct --replace --person";
    oknoctl(cluster, replace, &["Третья Тая", "--snils", &people::snils(10), &case_id]).unwrap();
    let request = v1::GetCaseRequest { read: None, case_id };
    let stored = officer.call(request).await.unwrap().case.unwrap().applicants.remove(0).kind;
    let Some(Kind::Person(new)) = stored else { panic!("{stored:?}") };
    assert_eq!((new.snils, new.identity, new.birth_date), (people::snils(10), None, String::new()));
}

async fn a_reused_payment_warns(cluster: &Cluster) {
    let officer = cluster.officer();
    for (visitor, expected) in [(3, 0), (4, 1)] {
        let (case_id, reference) = (accepted(&officer, visitor).await, "чек 771".into());
        let paid = officer
            .call(v1::RecordFeeRequest { case_id, reference, paid_kopecks: 400_000, ..Default::default() })
            .await;
        assert_eq!(
            paid.unwrap().warnings.iter().filter(|one| one.starts_with("PAYMENT_REUSED")).count(),
            expected
        );
    }
}

async fn internal_texts_stay_inside(cluster: &Cluster) {
    const TEXT: &str = "for-staff-only";
    let (officer, portal) = (cluster.officer(), cluster.desk("portal", "region"));
    let case_id = portal.open(5).await.unwrap();
    officer.step(&case_id, Step::Accept(Default::default())).await.unwrap();
    let request = v1::RequestInteragencyStep {
        subject: TEXT.into(),
        addressee: Some(v1::Addressee { kind: v1::AddresseeKind::Head.into(), name: String::new() }),
        term: Some(v1::Term { days: 2, kind: v1::DayKind::Working.into() }),
        ..Default::default()
    };
    officer.step(&case_id, Step::RequestInteragency(request)).await.unwrap();
    officer
        .call(v1::AddCommentRequest { case_id: case_id.clone(), text: TEXT.into(), ..Default::default() })
        .await
        .unwrap();
    oknoctl(cluster, "privacy hold --reason", &[TEXT, &case_id]).unwrap();
    for (reader, sees) in [(&officer, true), (&portal, false)] {
        assert_eq!(format!("{:?}", reader.case(&case_id).await.unwrap()).contains(TEXT), sees);
    }
    let proof =
        officer.call(v1::GetCaseProofRequest { case_id, ..Default::default() }).await.unwrap().history_json;
    let stored: Vec<u8> = proof.split('"').filter_map(|text| STANDARD.decode(text).ok()).flatten().collect();
    let stored = String::from_utf8_lossy(&stored);
    assert!(stored.contains(SERVICE) && !stored.contains(TEXT) && !proof.contains(TEXT), "{proof}");
}

async fn the_trail_of_an_erased_case_has_its_handover(cluster: &Cluster) {
    let officer = cluster.officer();
    let id = accepted(&officer, 6).await;
    let number = eventually("the case's number", PATIENCE, async || {
        Some(officer.case(&id).await.unwrap().number).filter(|number| !number.is_empty()).ok_or("none yet")
    })
    .await;
    let (office, authority) = (QUIET_OFFICE.into(), "rosreestr".into());
    let purpose = v1::TransferPurpose::Sets.into();
    officer.call(v1::OpenTransferRequest { office, authority, purpose, ..Default::default() }).await.unwrap();
    let register = || format!("{QUIET_OFFICE}:1");
    officer
        .call(v1::AddToTransferRequest {
            meta: None,
            transfer_id: register(),
            case: id.clone(),
            reason: "срочно".into(),
            check_tasks: false,
        })
        .await
        .unwrap();
    officer.call(v1::PrintTransferRequest { meta: None, transfer_id: register() }).await.unwrap();
    let (given_by, taken_by) = ("Липова".into(), "Курьеров".into());
    officer
        .call(v1::HandOverTransferRequest {
            meta: None,
            transfer_id: register(),
            given_by,
            taken_by,
            check_tasks: false,
        })
        .await
        .unwrap();
    oknoctl(cluster, "--yes privacy erase --reason 1/2026", &[&id]).unwrap();
    eventually("the handover is in the trail", PATIENCE, async || {
        let trail = oknoctl(cluster, "-o json audit records --case", &[&number])?;
        trail.contains("HandOverTransfer").then_some(()).ok_or(trail)
    })
    .await;
}

async fn a_wrong_import_is_repaired_and_outlives_its_office(cluster: &Cluster) {
    let import = |table: &str, text: String| {
        let file = cluster.scratch().join("table.csv");
        std::fs::write(&file, text).unwrap();
        let report = oknoctl(cluster, "-o json import", &[table, file.to_str().unwrap()]).unwrap();
        serde_json::from_str::<serde_json::Value>(&report).unwrap()["new"].as_u64().unwrap()
    };
    let day = okno_e2e::calendars::day(-3);
    let row = |number: &str, office: &str, name: &str| {
        let header = "Номер дела;Офис;Услуга;Дата приёма;Состояние;Заявитель";
        import("cases", format!("{header}\n{number};{office};{SERVICE};{day};готово к выдаче;Пробный {name}"))
    };
    let id_of = |number| {
        let shown = oknoctl(cluster, "-o json case show", &[number]).unwrap();
        serde_json::from_str::<serde_json::Value>(&shown).unwrap()["case"]["case_id"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    assert_eq!(["Пётр", "Пётр"].map(|name| row("А-1", QUIET_OFFICE, name)), [1, 0]);
    let annul = v1::AnnulCaseRequest { meta: None, case_id: id_of("А-1"), reason: "ошибка".into() };
    assert_eq!(why(cluster.officer().call(annul.clone()).await), "HEAD_REQUIRED");
    let head = people::writer(1);
    accounts::hire(cluster, &head, "Заместителев Пример", "head").await;
    cluster.desk("operator", &head).call(annul.clone()).await.unwrap();
    assert!(cluster.officer().case(&annul.case_id).await.unwrap().annulled);
    let receipt = v1::PrintCaseFormRequest {
        case_id: annul.case_id.clone(),
        form: "receipt".into(),
        ..Default::default()
    };
    assert!(cluster.officer().call(receipt).await.is_err());
    // The wrong row stays annulled, and the corrected one is imported once.
    assert_eq!(["Пётр", "Павел", "Павел"].map(|name| row("А-1", QUIET_OFFICE, name)), [0, 1, 0]);
    assert_ne!(id_of("А-1"), annul.case_id);
    let by_old = Some(v1::CaseFilter { by: Some(v1::case_filter::By::Number("А-1".into())) });
    let listed = cluster.officer().call(v1::ListCasesRequest { filter: by_old, ..Default::default() }).await;
    let annulled = listed.unwrap().cases.into_iter().filter(|case| case.annulled).map(|case| case.case_id);
    assert_eq!(Vec::from_iter(annulled), [annul.case_id.as_str()]);

    import("offices", "Название;Код;Часовой пояс\nСтарый офис;old;МСК+4".into());
    row("Б-1", "old", "Пётр");
    let visit = day + jiff::Span::new().days(10);
    import("bookings", format!("Офис;Дата;Время;Код записи\nold;{visit};10:00;123456"));
    assert!(oknoctl(cluster, "--yes directory office remove old", &[]).unwrap_err().contains("successor"));
    oknoctl(cluster, "--yes directory office remove old --successor", &[BUSY_OFFICE]).unwrap();
    let heir = cluster.desk("operator", &people::writer(0));
    assert_eq!(why(heir.call(desk::open("old", 7)).await), "OFFICE_CLOSED");
    let subject =
        v1::AppointmentSubject { office: "old".into(), service: SERVICE.into(), ..Default::default() };
    let times = v1::ListAppointmentTimesRequest { subject: Some(subject), ..Default::default() };
    assert_eq!(cluster.desk("web", "pages").call(times).await.unwrap().office.unwrap().code, BUSY_OFFICE);
    let booking = Some(v1::BookingRef { day: visit.to_string(), code: "123456".into() });
    heir.call(v1::CancelBookingRequest { meta: None, office: "old".into(), booking }).await.unwrap();
    let filter = Some(v1::CaseFilter { by: Some(v1::case_filter::By::Number("Б-1".into())) });
    let found = heir.call(v1::ListCasesRequest { filter, ..Default::default() }).await.unwrap().cases;
    let (office, complainant, text, case) =
        (BUSY_OFFICE.into(), "Примеров".into(), "Долго".into(), "Б-1".into());
    let ground = v1::ComplaintGround::Other.into();
    let complaint =
        v1::RecordComplaintRequest { office, complainant, ground, text, case, ..Default::default() };
    let complaint_id = heir.call(complaint).await.unwrap().complaint_id;
    let stored = heir.call(v1::GetComplaintRequest { read: None, complaint_id }).await.unwrap();
    assert_eq!(stored.complaint.unwrap().case_id, found[0].case_id);
    assert_eq!(heir.step(&found[0].case_id, issue(0)).await.unwrap().state(), v1::CaseState::Issued);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn features_are_right_together() {
    let cluster = Cluster::start(1).await;
    queue::wait_level(&cluster).await;
    parties_keep_their_fields_and_collect_their_own_copies(&cluster).await;
    an_overtyped_person_is_still_found(&cluster).await;
    a_reused_payment_warns(&cluster).await;
    internal_texts_stay_inside(&cluster).await;
    the_trail_of_an_erased_case_has_its_handover(&cluster).await;
    a_wrong_import_is_repaired_and_outlives_its_office(&cluster).await;
}
