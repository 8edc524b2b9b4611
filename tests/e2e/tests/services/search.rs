//! What officers do all day besides the main job, on three real nodes: they find a case by a name or a telephone, put right what
//! was written down wrongly, and record consultations (R-C6, R-C9).

use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, bare, sibling},
    desk::{self, Desk},
    eventually, people,
};
use proto::{CaseFilter, applicant::Kind, case_filter::By};
use std::fs;

fn by_name(office: &str, text: &str) -> By {
    By::Name(proto::case_filter::TextFilter { office: office.into(), text: text.into() })
}

fn by_phone(text: &str) -> By {
    By::Phone(proto::case_filter::TextFilter { office: people::QUIET_OFFICE.into(), text: text.into() })
}

fn by_officer(officer: &str) -> By {
    By::Officer(proto::case_filter::OfficerFilter { officer: officer.into() })
}

/// Every page of a list, two cases at a time.
async fn list(desk: &Desk, by: By) -> Result<Vec<String>, okno_client::CallError> {
    let filter = Some(CaseFilter { by: Some(by) });
    let mut request = proto::ListCasesRequest { filter, page_size: 2, ..Default::default() };
    let mut found = Vec::new();
    loop {
        let page = desk.call(request.clone()).await?;
        found.extend(page.cases.into_iter().map(|case| case.case_id));
        if page.next_page_token.is_empty() {
            return Ok(found);
        }
        request.page_token = page.next_page_token;
    }
}

/// What `oknoctl` prints as an officer.
fn oknoctl(cluster: &Cluster, arguments: &[&str]) -> String {
    let command =
        bare(&sibling("oknoctl")).arg("--config").arg(&cluster.file.context).args(arguments).output();
    let output = command.expect("oknoctl can be started");
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

/// A visitor with this name and telephone.
fn visitor(n: u32, last_name: &str, phone: &str) -> proto::Applicant {
    let mut person = people::person(n);
    person.name = Some(proto::PersonName { last_name: last_name.into(), ..person.name.unwrap_or_default() });
    person.contact = Some(proto::Contact { phone: phone.into(), ..Default::default() });
    proto::Applicant { kind: Some(Kind::Person(person)), ..Default::default() }
}

#[tokio::test]
async fn a_case_is_found_by_name_and_its_applicant_corrected() {
    let cluster = Cluster::start(3).await;
    let officer = cluster.officer();
    let mut cases = Vec::new();
    for n in 0..3 {
        let applicants = vec![visitor(n, "Семёнава", "+7 900 000-00-01")];
        let request = proto::OpenCaseRequest { applicants, ..desk::open(people::QUIET_OFFICE, n) };
        cases.push(officer.call(request).await.unwrap().case_id);
    }
    let newest: Vec<_> = cases.iter().rev().cloned().collect();
    // One that was opened in the first second of the cluster is brought up to date in the background.
    eventually("all cases are found by name", PATIENCE, async || {
        match list(&officer, by_name(people::QUIET_OFFICE, "семен")).await {
            Ok(found) if found == newest => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
    assert_eq!(list(&officer, by_phone("89000000001")).await.unwrap(), newest);
    assert_eq!(list(&officer, by_officer(people::OFFICER)).await.unwrap(), cases);

    // Correct the misspelt name. The only warning left is that the case was opened without answers.
    let applicants = vec![visitor(0, "Семёнова", "+7 900 000-00-01")];
    let correct = proto::CorrectApplicantsRequest {
        case_id: cases[0].clone(),
        applicants,
        reason: "опечатка".into(),
        ..Default::default()
    };
    assert_eq!(officer.call(correct.clone()).await.unwrap().warnings, ["ANSWERS_MISSING"]);
    assert_eq!(list(&officer, by_name(people::QUIET_OFFICE, "Cеменова")).await.unwrap(), [cases[0].clone()]);
    let request = proto::GetCaseHistoryRequest { case_id: cases[0].clone(), ..Default::default() };
    let events = officer.call(request).await.unwrap().events;
    let reported =
        events.iter().find(|event| event.kind == "applicants_corrected").expect("it stands in the history");
    assert!(reported.text.contains("last name Семёнава → Семёнова (reason: опечатка)"), "{}", reported.text);

    // The same from the command line, where only what is given changes.
    oknoctl(&cluster, &["case", "correct", &cases[1], "--phone", "89000000002", "--reason", "новый номер"]);
    let found =
        oknoctl(&cluster, &["case", "list", "--office", people::QUIET_OFFICE, "--phone", "+79000000002"]);
    assert!(found.contains(&cases[1]) && found.contains("Семёнава"), "{found}");
    let found = oknoctl(&cluster, &["case", "list", "--officer", people::OFFICER]);
    assert!(cases.iter().all(|case| found.contains(case)), "{found}");

    // Another office finds and changes nothing here.
    let stranger = cluster.desk("operator", &people::writer(0));
    assert_eq!(stranger.call(correct).await.unwrap_err().reason(), "OFFICE_FOREIGN");
    let foreign = list(&stranger, by_name(people::QUIET_OFFICE, "семен")).await.unwrap_err();
    assert_eq!(foreign.reason(), "OFFICE_FOREIGN");
    assert_eq!(list(&stranger, by_officer(people::OFFICER)).await.unwrap(), Vec::<String>::new());
    assert_eq!(list(&officer, by_phone("нет")).await.unwrap_err().reason(), "FIELD_INVALID");

    // The security log records who searched, but not the names searched for.
    let logs = eventually("the reads are recorded", PATIENCE, async || {
        let log =
            |node| fs::read_to_string(cluster.entry(node).data.join("security.log")).unwrap_or_default();
        let logs: String = cluster.ids().into_iter().map(log).collect();
        let recorded = logs.contains("list name=") && logs.contains("list phone=");
        recorded.then_some(logs).ok_or("not yet")
    })
    .await;
    for text in ["СЕМЕН", "семен", "Семён", "9000000001"] {
        assert!(!logs.contains(text), "{text} stands in the security log");
    }
    cluster.assert_alike().await;
}

#[tokio::test]
async fn an_applicants_whole_history_comes_in_pages() {
    let cluster = Cluster::start(1).await;
    let (officer, mut opened) = (cluster.officer(), Vec::new());
    for at in 0..45 {
        let (own, office) = if at % 9 == 8 {
            (cluster.desk("operator", &people::writer(0)), people::BUSY_OFFICE)
        } else {
            (cluster.officer(), people::QUIET_OFFICE)
        };
        opened.insert(0, own.call(desk::open(office, 1)).await.unwrap().case_id);
    }
    for by in [By::Applicant(people::snils(1)), by_name("", &people::person(1).name.unwrap().last_name)] {
        let mut request = proto::SearchRegionRequest {
            filter: Some(proto::CaseFilter { by: Some(by) }),
            ..Default::default()
        };
        let mut found = Vec::new();
        for _ in 0..3 {
            let page = officer.call(request.clone()).await.unwrap();
            found.extend(page.cases.into_iter().map(|case| case.case_id));
            request.page_token = page.next_page_token;
        }
        assert_eq!((found, request.page_token), (opened.clone(), String::new()));
    }
}

#[tokio::test]
async fn a_report_gives_the_topics_and_lengths_of_consultations() {
    let cluster = Cluster::start(1).await;
    okno_e2e::queue::wait_level(&cluster).await;
    for (topic, minutes) in [
        ("topic-fee", "4"),
        ("topic-fee", "5"),
        ("topic-fee", "2"),
        ("topic-fee", "15"),
        ("topic-terms", "1"),
    ] {
        oknoctl(
            &cluster,
            &["queue", "consult", "--office", people::QUIET_OFFICE, "--topic", topic, "--minutes", minutes],
        );
    }
    eventually("the report", PATIENCE, async || {
        let text = oknoctl(&cluster, &["report", "show", "consultations"]);
        let row = text.lines().find(|line| line.contains("topic-fee")).unwrap_or_default();
        let numbers = Vec::from_iter(row.split_whitespace().filter_map(|word| word.parse::<f64>().ok()));
        if numbers == [4.0, 15.0, 50.0, 25.0] { Ok(()) } else { Err(text) }
    })
    .await;
}

#[tokio::test]
async fn consultations_are_recorded_listed_and_counted() {
    let cluster = Cluster::start(3).await;
    let officer = cluster.officer();
    let request = |note: &str| proto::RecordConsultationRequest {
        office: people::QUIET_OFFICE.into(),
        window: "3".into(),
        service: people::SERVICE.into(),
        note: note.into(),
        ..Default::default()
    };
    eventually("the cluster has reached its level", PATIENCE, async || {
        officer.call(request("сроки")).await.map(drop).map_err(|error| error.to_string())
    })
    .await;
    let second = officer.call(request("документы")).await.unwrap().consultation.expect("recorded");
    assert_eq!((second.number, second.officer.as_str()), (2, people::OFFICER));
    let ticket =
        cluster.desk("kiosk", "hall-tikhaya").take_ticket(people::QUIET_OFFICE, people::SERVICE).await;
    let ticket = desk::reference(&ticket.unwrap());
    let day = ticket.day.clone();
    let with_ticket = proto::RecordConsultationRequest { ticket: Some(ticket.clone()), ..request("") };
    officer.call(with_ticket).await.unwrap();

    let office = people::QUIET_OFFICE;
    let reported = oknoctl(&cluster, &["queue", "consult", "--office", office, "--note", "по телефону"]);
    assert_eq!(reported.trim(), "consultation 4 recorded");
    let reported = oknoctl(&cluster, &["queue", "consultations", "--office", office, "--day", &day]);
    assert!(reported.contains("сроки") && reported.contains("по телефону"), "{reported}");

    let list = proto::ListConsultationsRequest {
        office: people::QUIET_OFFICE.into(),
        day: day.clone(),
        page_size: 2,
        ..Default::default()
    };
    let first = officer.call(list.clone()).await.unwrap();
    let notes: Vec<_> = first.consultations.iter().map(|one| one.note.as_str()).collect();
    assert_eq!(notes, ["сроки", "документы"]);
    let rest = officer
        .call(proto::ListConsultationsRequest { page_token: first.next_page_token, ..list.clone() })
        .await
        .unwrap();
    assert_eq!((rest.consultations.len(), rest.next_page_token.as_str()), (2, ""));
    assert_eq!(rest.consultations[0].ticket, Some(ticket));
    let stranger = cluster.desk("operator", &people::writer(0));
    assert_eq!(stranger.call(list).await.unwrap_err().reason(), "OFFICE_FOREIGN");

    let request = proto::GetQueueStatisticsRequest {
        office: people::QUIET_OFFICE.into(),
        from: day.clone(),
        to: day,
        ..Default::default()
    };
    let reported = officer.call(request).await.unwrap();
    assert_eq!(reported.all.expect("all").consultations, 4);
    assert_eq!(
        (reported.services[people::SERVICE].consultations, reported.officers[people::OFFICER].consultations),
        (3, 4)
    );
}

#[tokio::test]
async fn an_incoming_telephone_request_gets_a_due_day_and_a_recorded_answer() {
    use proto::advance_case_request::Step;
    let cluster = Cluster::start(1).await;
    okno_e2e::queue::wait_level(&cluster).await;
    oknoctl(
        &cluster,
        &["catalogue", "load", concat!(env!("CARGO_MANIFEST_DIR"), "/../../ops/optional-services")],
    );
    let sender =
        proto::LegalEntity {
            name: "Учебный архив".into(), inn: "9900000024".into(), ..Default::default()
        };
    let (officer, open) = (
        cluster.officer(),
        proto::OpenCaseRequest {
            service: "mfc.incoming-request".into(),
            applicants: vec![proto::Applicant {
                kind: Some(proto::applicant::Kind::LegalEntity(sender)),
                ..Default::default()
            }],
            answers_json: r#"{"means":"telephone","caller":"Примеров, 00-01","subject":"Число дел"}"#.into(),
            ..okno_e2e::desk::open(people::QUIET_OFFICE, 1)
        },
    );
    let id = officer.call(open).await.unwrap().case_id;
    officer
        .call(proto::AddDocumentRequest { kind: "request".into(), ..okno_e2e::desk::document(&id, "") })
        .await
        .unwrap();
    officer.step(&id, Step::Accept(Default::default())).await.unwrap();
    assert!(officer.case(&id).await.unwrap().deadline.is_some());
    let answer = proto::ReceiveResultStep { reference: "исх. 7".into(), note: String::new() };
    officer.step(&id, Step::ReceiveResult(answer)).await.unwrap();
    let case = officer.case(&id).await.unwrap();
    assert!(
        case.state() == proto::CaseState::ResultReceived && format!("{case:?}").contains("исх. 7"),
        "{case:?}"
    );
}
