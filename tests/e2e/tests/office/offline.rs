//! Tests that a reception continues when the office's link breaks.

use okno_client::{Class, v1 as proto};
use okno_e2e::{
    PATIENCE,
    cluster::{Cluster, shipped_catalogue},
    desk::{self, Desk},
    eventually,
    office::{self, OfficeServer, Setup},
    people::{self, QUIET_OFFICE as OFFICE},
    queue,
};
use proto::advance_case_request::Step;
use std::time::{Duration, Instant};

/// The document that is being added when the line breaks.
const IN_DOUBT: &str = "договор";

fn tomorrow() -> String {
    okno_e2e::calendars::day(1).to_string()
}

async fn book(desk: &Desk, slot: prost_types::Timestamp, reference: &str) -> proto::Booking {
    let request = proto::BookSlotRequest {
        office: OFFICE.into(),
        purpose: proto::VisitPurpose::Apply.into(),
        service: people::SERVICE.into(),
        slot: Some(slot),
        reference: reference.into(),
        ..Default::default()
    };
    desk.call(request).await.expect("the slot is free").booking.unwrap()
}

/// A case whose result lies in the office.
async fn ready_for_issue(officer: &Desk) -> String {
    let case = office::apply(officer, OFFICE, 1).await.unwrap().case_id;
    for step in [
        Step::SendToAuthority(proto::SendToAuthorityStep { register_number: "Р-1".into() }),
        Step::ReceiveResult(proto::ReceiveResultStep { reference: "№ 7".into(), note: String::new() }),
        Step::MakeReady(proto::MakeReadyStep::default()),
    ] {
        officer.step(&case, step).await.unwrap();
    }
    case
}

async fn end_the_service(cluster: &Cluster) {
    let (mut files, code) = (shipped_catalogue(), format!("code = \"{}\"\n", people::SERVICE));
    let file = files.iter_mut().find(|file| file.text.contains(&code)).unwrap();
    file.text = file.text.replace(&code, &format!("{code}active = false\n"));
    cluster.admin().load_catalogue(&files).await.unwrap();
}

async fn is_offered(desk: &Desk) -> bool {
    let request = proto::GetServiceRequest { code: people::SERVICE.into(), ..Default::default() };
    desk.call(request).await.unwrap().service.unwrap().active
}

/// Submits the form on the page of a locked office server.
async fn type_code(server: &OfficeServer, code: &str) -> http::Response<String> {
    let request = http::Request::post("/unlock").header("content-type", "application/x-www-form-urlencoded");
    okno_e2e::http::send(server.web, request, &format!("code={code}"), PATIENCE).await.unwrap()
}

/// Extracts the fields of a case that a visitor's receipt and the legal deadlines depend on.
fn receipt_fields(case: &proto::Case) -> impl PartialEq + std::fmt::Debug {
    let mut case = case.clone();
    // Both sides applied this command, at different times; the cluster's time wins.
    for document in case.documents.iter_mut().filter(|document| document.reference == IN_DOUBT) {
        document.added_at = None;
    }
    (case.number, case.receipt_code, case.state, case.deadline, case.opened_at, case.documents, case.steps)
}

#[tokio::test]
async fn a_reception_continues_when_the_link_fails_and_syncs_exactly_once() {
    let (cluster, time) = office::cluster(3).await;
    let day = tomorrow();
    queue::configure(&cluster, |settings| {
        let open = proto::OpenDay { day: day.clone(), opens_minute: 0, closes_minute: 1_440 };
        settings.special_days = Some(proto::SpecialDays { days: vec![open] });
    })
    .await;
    let (at_centre, portal) = (cluster.officer(), cluster.desk("portal", "region"));
    let ready = ready_for_issue(&at_centre).await;
    let head = office::account_with_factor(&cluster, people::HEAD).await;
    let (clerk, kiosk) = (office::officer(&cluster).await, office::kiosk(&cluster).await);
    let mut server =
        OfficeServer::start(&cluster, Setup { time: Some(time.clone()), ..Setup::default() }).await;
    let (officer, kiosk) = (server.sign_in(&clerk).await.unwrap(), server.sign_in(&kiosk).await.unwrap());

    // It begins through the cluster.
    kiosk.take_ticket(OFFICE, people::SERVICE).await.unwrap();
    let ticket = officer.call_next(OFFICE, "1").await.unwrap();
    officer.begin(&ticket, "1").await.unwrap();
    let open = proto::OpenCaseRequest {
        meta: desk::meta(desk::request_id(), 1),
        ticket: Some(desk::reference(&ticket)),
        ..desk::open(OFFICE, 2)
    };
    let case = officer.call(open.clone()).await.unwrap().case_id;
    assert_eq!(officer.add(&case, "паспорт").await.unwrap(), 1);
    server.settled().await;
    eventually("the cluster has the case", PATIENCE, async || at_centre.case(&case).await).await;

    // The worst moment: the cluster gets the next command, and its answer never comes.
    server.link.deafen();
    let broken = Instant::now();
    let add = proto::AddDocumentRequest {
        meta: desk::meta(desk::request_id(), 1),
        ..desk::document(&case, IN_DOUBT)
    };
    assert_eq!(officer.call(add.clone()).await.unwrap().document_number, 2);
    println!("from the broken line to the next accepted command: {:?}", broken.elapsed());
    server.link.cut();
    assert!(server.wait("alone").await.alone_since_ms.is_some());
    assert_eq!(
        officer.call(open.clone()).await.unwrap().case_id,
        case,
        "the office knows the cluster's requests"
    );

    let accept = desk::advance(&case, Step::Accept(proto::AcceptStep::default()));
    let accept = proto::AdvanceCaseRequest { meta: desk::meta(desk::request_id(), 1), ..accept };
    let accepted = officer.call(accept.clone()).await.unwrap();
    let first = officer.case(&case).await.unwrap();
    assert!(!first.number.is_empty() && first.deadline.is_some(), "{first:?}");
    let print =
        proto::PrintCaseFormRequest { case_id: case.clone(), form: "receipt".into(), ..Default::default() };
    let receipt = officer.call(print).await.unwrap();
    let letters = |text: &str| text.replace(|letter: char| !letter.is_alphanumeric(), "");
    assert!(
        letters(&receipt.sheet).contains(&letters(&first.number)) && receipt.print.is_some(),
        "{receipt:?}"
    );
    officer.finish(&ticket, "1").await.unwrap();

    // The head signs in, with the second factor and not without, and receives a visitor from the kiosk on.
    let without = office::Account { factor: None, ..head.clone() };
    assert_eq!(server.sign_in(&without).await.err().unwrap().class(), Class::Refused);
    let head = server.sign_in(&head).await.unwrap();
    let second = office::receive(&kiosk, &head, OFFICE, "2", 3).await.unwrap();
    assert_ne!(second.number, first.number);
    assert_ne!(second.ticket.as_ref().unwrap().number, ticket.number);
    let issue =
        proto::IssueStep { received_by: "Посетителев".into(), paper_copy: false, party_id: 0 };
    officer.step(&ready, Step::Issue(issue)).await.unwrap();
    let issued = officer.case(&ready).await.unwrap();
    let history = proto::GetCaseHistoryRequest { case_id: case.clone(), ..Default::default() };
    assert_eq!(officer.call(history).await.unwrap_err().reason(), "LINE_NEEDED");

    // Both sides book one slot, and the service ends.
    let slots = proto::ListSlotsRequest {
        read: None,
        office: OFFICE.into(),
        service: people::SERVICE.into(),
        day: day.clone(),
    };
    let slot = officer.call(slots).await.unwrap().slots[20];
    let bookings = [book(&officer, slot, "у окна").await, book(&portal, slot, "портал").await];
    end_the_service(&cluster).await;
    assert!(is_offered(&officer).await);
    assert!(server.status().await.unwrap().things > 0);
    assert_eq!(at_centre.case(&second.case_id).await.unwrap_err().class(), Class::Refused);

    // Less than a session's idle time.
    time.forward(Duration::from_secs(20 * 60));
    server.link.restore();
    server.settled().await;
    for paper in [&first, &second.case, &issued] {
        eventually("the case as the office gave it", PATIENCE, async || {
            let stored = at_centre.case(&paper.case_id).await.map_err(|error| error.to_string())?;
            if receipt_fields(&stored) == receipt_fields(paper) {
                Ok(())
            } else {
                Err(format!("{stored:?}\nis not\n{paper:?}"))
            }
        })
        .await;
    }
    assert_eq!(first.documents.len(), 2);
    let tickets = at_centre.tickets(OFFICE).await.unwrap();
    let states: Vec<_> = tickets.iter().map(proto::Ticket::state).collect();
    assert_eq!(states, [proto::TicketState::Finished; 2], "{tickets:?}");
    let listed = proto::ListBookingsRequest { office: OFFICE.into(), day, ..Default::default() };
    let stored = at_centre.call(listed).await.unwrap().bookings;
    assert_eq!(stored.len(), 2, "{stored:?}");
    assert!(
        bookings.iter().all(|own| stored.iter().any(|stored| stored.booking == own.booking)),
        "{stored:?}"
    );

    // Both conflicts become tasks for staff, and the session that began offline stays valid.
    let tasks = eventually("tasks", PATIENCE, async || {
        let request = proto::ListOfficeTasksRequest { office: OFFICE.into(), ..Default::default() };
        let tasks = head.call(request).await.map_err(|error| error.to_string())?.tasks;
        if tasks.len() >= 3 { Ok(tasks) } else { Err(format!("{tasks:?}")) }
    })
    .await;
    let mut found: Vec<_> =
        tasks.iter().map(|task| (task.why.as_str(), task.case_id.as_str(), task.stands)).collect();
    let mut expected =
        [("SERVICE_ENDED", &*case, true), ("SERVICE_ENDED", &second.case_id, true), ("SLOT_TAKEN", "", true)];
    found.sort_unstable();
    expected.sort_unstable();
    assert_eq!(found, expected, "{tasks:?}");
    assert!(tasks.iter().all(|task| !task.in_office.is_empty() && !task.in_cluster.is_empty()), "{tasks:?}");

    // Retries of commands made offline get the same responses from the cluster.
    server.settled().await;
    let again = officer.call(accept).await.unwrap();
    assert_eq!((again.step_number, again.deadline), (accepted.step_number, accepted.deadline));
    assert_eq!(officer.call(add).await.unwrap().document_number, 2);
    assert_eq!(officer.call(open).await.unwrap().case_id, case);
    assert_eq!(receipt_fields(&at_centre.case(&case).await.unwrap()), receipt_fields(&first));
    assert!(!is_offered(&officer).await, "the copy has followed");

    let log = server.log();
    assert!(
        !log.contains(&server.recovery) && !log.contains("Посетителев") && !log.contains(&people::snils(2)),
        "{log}"
    );
    assert!(server.terminate().await.success());
    cluster.assert_alike().await;
}

#[tokio::test]
async fn an_office_server_reports_its_faults_and_survives_a_node_loss() {
    let (mut cluster, _time) = office::cluster(3).await;
    let clerk = office::officer(&cluster).await;
    let mut server = OfficeServer::prepare(&cluster, Setup::default()).await;
    let said = async |server: &OfficeServer, arguments: &[&str], code: i32| {
        let output = server.command(arguments).await;
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{said}");
        said
    };
    // This address accepts connections, and says nothing.
    let mute = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let wrong_node = format!("cluster.nodes=[\"{}\"]", mute.local_addr().unwrap());
    for (arguments, code, words) in [
        (&["check"][..], 0, "code = \"tikhaya\""),
        (&["check", "--nodes"], 0, "answers as a node of"),
        (&["--set", &wrong_node, "check"], 0, "does not answer"),
        (&["--set", &wrong_node, "check", "--nodes"], 1, "1 of 1 nodes do not answer"),
        (&["--set", "cluster.nodes=[\"node1\"]", "check"], 2, "cluster.nodes: \"node1\" is not host:port"),
        (&["--set", "office.cod=x", "check"], 2, "unknown field `cod`"),
        (&["--set", "office.code=rechnaya", "check"], 1, "/office/rechnaya, found"),
        (&["serve"], 1, "has not joined"),
        (&["status"], 1, "does it run?"),
        (&["join", "--code", "AAAAA-BBBBB-CCCCC-DDDDD"], 1, "the invitation was not taken"),
    ] {
        let said = said(&server, arguments, code).await;
        assert!(said.contains(words), "{arguments:?}: {said}");
    }
    let lost = server.join(&office::invite(&cluster, OFFICE, 0).await.0.to_lowercase()).await.unwrap();
    server.recovery = said(&server, &["new-recovery-code"], 0).await.lines().last().unwrap().to_owned();
    server.run();
    server.settled().await;
    assert!(said(&server, &["status"], 0).await.contains("\"state\": \"linked\""));
    let pair = cluster.identity("operator", people::OFFICER);
    let stranger =
        Desk::at(&cluster.file.cluster, desk::tls(&cluster.file, pair), vec![server.clients.to_string()]);
    assert_eq!(stranger.open(1).await.unwrap_err().reason(), "CERTIFICATE_WRONG_KIND");

    // The leader falls silent in the middle of work: no call fails, and none is done twice.
    let officer = server.sign_in(&clerk).await.unwrap();
    let case = officer.open(1).await.unwrap();
    assert!(is_offered(&officer).await);
    let leader = cluster.leader().await;
    cluster.pause(leader);
    let began = Instant::now();
    for number in 1..=5 {
        assert_eq!(officer.add(&case, &format!("бумага {number}")).await.unwrap(), number);
    }
    let went_offline = server.log().contains("it works alone");
    println!(
        "five commands over a silent leader: {:?}; the office went alone: {went_offline}",
        began.elapsed()
    );
    cluster.kill(leader);
    server.settled().await;
    eventually("the cluster has every document once", PATIENCE, async || {
        match cluster.officer().case(&case).await {
            Ok(case) if case.documents.len() == 5 => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
    eventually("the catalogue is read from the copy", PATIENCE, async || {
        is_offered(&officer).await;
        server
            .metrics()
            .await
            .contains("okno_office_calls_total{way=\"copy\"}")
            .then_some(())
            .ok_or("not yet")
    })
    .await;

    // Upload and download a file over a slow link while commands run alongside.
    server.link.narrow(256, Duration::from_millis(20));
    let bytes: Vec<u8> =
        (0..128 * 1024_u32).map(|place| place.wrapping_mul(2_654_435_761).to_be_bytes()[0]).collect();
    let there_and_back = async {
        let file = officer.client.upload_file(OFFICE, "данные.bin", &bytes).await.unwrap();
        officer.client.download_file(&file.id).await.unwrap().1
    };
    let (other, mut slowest) = (officer.open(2).await.unwrap(), Duration::ZERO);
    let beside = async {
        for number in 1..=12 {
            let began = Instant::now();
            assert_eq!(officer.add(&other, &format!("бумага {number}")).await.unwrap(), number);
            slowest = slowest.max(began.elapsed());
        }
    };
    let spells = server.log().matches("it works alone").count();
    assert!(tokio::join!(there_and_back, beside).0 == bytes);
    let spells = server.log().matches("it works alone").count() - spells;
    println!("the slowest command beside a file: {slowest:?}; spells alone: {spells}");

    // After a power cut while offline, every page explains that the server is locked and reloads itself.
    server.link.cut();
    server.kill();
    server.run();
    server.wait("locked").await;
    let page = okno_e2e::http::get_response(server.web, "/board").await.unwrap();
    assert!(page.headers()["refresh"].as_bytes().starts_with(b"3"), "{page:?}");
    assert!(page.body().contains("Офисный сервер заперт"), "{page:?}");
    assert!(server.unlock(&lost).await.unwrap_err().contains("was replaced"));
    assert!(type_code(&server, "AAAAA").await.body().contains("В коде опечатка"));
    let opened = type_code(&server, &server.recovery).await;
    assert_eq!(opened.status(), 303, "{opened:?}");
    server.wait("alone").await;
    eventually("the pages are back", PATIENCE, async || {
        match okno_e2e::http::get_response(server.web, "/nodes").await {
            Ok(page) if page.status() == 200 => Ok(()),
            other => Err(format!("{other:?}")),
        }
    })
    .await;
    assert_eq!(officer.add(&case, "бумага 6").await.unwrap(), 6);
}
