//! Services as data on three real nodes: an application with answers, parties and a fee goes from the kiosk to
//! the result, and every other route is followed once.

use crate::support::sale::{self, FEE_KOPECKS, SALE};
use okno_client::v1 as proto;
use okno_e2e::{
    PATIENCE, channel,
    cluster::{Cluster, bare, sibling},
    desk::{self, Desk},
    eventually,
    people::{self, QUIET_OFFICE as OFFICE},
    queue,
};
use proto::{CaseState as State, FeeStatus, Route, advance_case_request::Step};
use serde_json::{Value, json};
use std::{io::Write as _, process::Stdio};

#[tokio::test]
async fn a_sale_keeps_its_edition_through_a_failover_and_every_route_ends() {
    let mut cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let (admin, officer) = (cluster.admin(), cluster.officer());
    sale::publish_sale(&admin, FEE_KOPECKS, &[]).await;

    let (case, open) = a_sale_is_opened(&cluster).await;
    a_draft_follows_a_new_edition(&cluster, &case, open).await;
    it_is_paid_and_accepted(&officer, &case).await;
    let storeys = json!({"name": "storeys", "label": "Этажей в доме", "type": "integer", "required": true});
    sale::publish_sale(&admin, 2 * FEE_KOPECKS, &[floor(), storeys]).await;
    follow(&officer, &case, [(Step::SendToAuthority(Default::default()), State::AtAuthority)]).await;

    let leader = cluster.leader().await;
    cluster.kill(leader);
    it_is_corrected_and_issued(&cluster, &case).await;
    cluster.start_node(leader);
    cluster.wait_ready().await;

    the_other_routes_end(&admin, &officer).await;
    a_released_client_gets_warnings(&cluster).await;
    the_command_line_takes_an_example(&cluster).await;
    whole_applications_are_submitted(&cluster).await;
    cluster.assert_alike().await;
}

/// Takes the steps, and checks the state after each.
async fn follow(officer: &Desk, case: &str, steps: impl IntoIterator<Item = (Step, State)>) {
    for (step, state) in steps {
        let done = officer.step(case, step.clone()).await.unwrap_or_else(|error| panic!("{step:?}: {error}"));
        assert_eq!(done.state(), state, "{step:?}");
    }
}

fn issue() -> (Step, State) {
    (
        Step::Issue(proto::IssueStep {
            received_by: "Посетителев".into(), paper_copy: false, party_id: 0
        }),
        State::Issued,
    )
}

fn put(case: &str, answers: &Value, edition: u32) -> proto::PutAnswersRequest {
    proto::PutAnswersRequest {
        reason: String::new(),
        meta: None,
        case_id: case.into(),
        answers_json: answers.to_string(),
        edition,
    }
}

fn warns(warnings: &[String], code: &str) -> bool {
    warnings.iter().any(|warning| warning.starts_with(code))
}

/// Returns the case and the request that opened it.
async fn a_sale_is_opened(cluster: &Cluster) -> (String, proto::OpenCaseRequest) {
    let officer = cluster.officer();
    cluster.desk("kiosk", "hall-tikhaya").take_ticket(OFFICE, SALE).await.unwrap();
    let ticket = officer.call_next(OFFICE, "1").await.unwrap();
    officer.begin(&ticket, "1").await.unwrap();

    let wrong = json!({"flat": {"number": sale::CADASTRAL_NUMBER, "area": "много"}});
    let refused = officer.call(sale::open(&wrong, 1)).await.unwrap_err();
    let details = &refused.problem().details;
    assert_eq!((refused.reason(), details.len()), ("ANSWERS_INVALID", 2), "{details:?}");
    assert!(details["flat.area"].starts_with("Площадь: "), "{details:?}");
    assert!(details["signed_on"].starts_with("Дата договора: "), "{details:?}");
    let mut faults = refused.problem().violations.iter().map(|(_, text)| text.split_once(": ").unwrap().1);
    assert!(faults.len() == 2 && faults.all(str::is_ascii), "the client asked for English: {details:?}");

    let open = proto::OpenCaseRequest {
        ticket: Some(desk::reference(&ticket)),
        ..sale::open(&sale::typed("54,3"), 1)
    };
    let opened = officer.call(open.clone()).await.unwrap();
    assert_eq!(opened.warnings, Vec::<String>::new());
    assert_eq!(sale::answers(&officer, &opened.case_id).await, (sale::stored("54.3"), 1));
    let stranger = cluster.desk("operator", &people::writer(0));
    let read = proto::GetAnswersRequest { read: None, case_id: opened.case_id.clone() };
    assert_eq!(stranger.call(read).await.unwrap_err().reason(), "OFFICE_FOREIGN");
    (opened.case_id, open)
}

/// The field that the second edition adds.
fn floor() -> Value {
    json!({"name": "floor", "label": "Этаж", "type": "integer", "required": true})
}

fn with_floor(mut answers: Value) -> Value {
    answers["floor"] = "3".into();
    answers
}

async fn a_draft_follows_a_new_edition(cluster: &Cluster, case: &str, open: proto::OpenCaseRequest) {
    let officer = cluster.officer();
    sale::publish_sale(&cluster.admin(), FEE_KOPECKS, &[floor()]).await;

    let mut retry = open;
    retry.meta.as_mut().unwrap().attempt = 2;
    assert_eq!(officer.call(retry).await.unwrap().case_id, case, "a retry gets the first reply");
    let late = officer.call(sale::open(&sale::typed("54,3"), 1)).await.unwrap_err();
    assert_eq!(late.reason(), "EDITION_CHANGED");
    let unnamed = officer.call(sale::open(&sale::typed("54,3"), 0)).await.unwrap_err();
    assert!(unnamed.problem().details.contains_key("floor"), "{unnamed}");

    // The draft keeps its answers, but is accepted only with answers to the new form.
    let early = officer.step(case, Step::Accept(Default::default())).await.unwrap_err();
    assert_eq!(early.reason(), "EDITION_CHANGED");
    assert_eq!(sale::answers(&officer, case).await, (sale::stored("54.3"), 1));
    let stranger = cluster.desk("operator", &people::writer(0));
    assert_eq!(stranger.call(put(case, &json!({}), 0)).await.unwrap_err().reason(), "OFFICE_FOREIGN");
    officer.call(put(case, &with_floor(sale::typed("54,3")), 2)).await.unwrap();

    let read = officer.case(case).await.unwrap();
    assert_eq!((read.edition, read.route(), read.has_answers), (2, Route::Authority, true));
    let roles: Vec<_> = read.applicants.iter().map(|party| party.role.as_str()).collect();
    assert_eq!(roles, ["seller", "buyer"]);
    let fee = read.fee.unwrap();
    assert_eq!((fee.kopecks, fee.status()), (FEE_KOPECKS, FeeStatus::Due));
}

async fn it_is_paid_and_accepted(officer: &Desk, case: &str) {
    let short = officer.call(sale::payment(case, FEE_KOPECKS - 1)).await.unwrap_err();
    assert_eq!(short.reason(), "FEE_UNDERPAID");
    let fee = officer.call(sale::payment(case, FEE_KOPECKS)).await.unwrap().fee.unwrap();
    assert_eq!((fee.kopecks, fee.status()), (FEE_KOPECKS, FeeStatus::Paid));
    let shown = proto::AddDocumentRequest {
        kind: "passport".into(),
        form: proto::DocumentForm::Original.into(),
        handling: proto::DocumentHandling::Shown.into(),
        ..desk::document(case, "")
    };
    officer.call(shown).await.unwrap();
    let warnings = officer.step(case, Step::Accept(Default::default())).await.unwrap().warnings;
    assert!(!warns(&warnings, "FEE_") && !warns(&warnings, "ANSWERS_"), "{warnings:?}");

    let read = officer.case(case).await.unwrap();
    assert_eq!((read.edition, read.documents[0].handling()), (2, proto::DocumentHandling::Shown));
    assert!(!read.transfer_due.is_empty() && read.transfer_due < read.deadline.unwrap().date);
    assert!(read.next_steps.contains(&"send-to-authority".to_owned()), "{:?}", read.next_steps);
    assert!(sale::printed(officer, case, "application").await.sheet.contains(sale::CADASTRAL_NUMBER));
}

/// Sends the corrected set through a channel, whose connector confirms it.
async fn its_set_reaches_the_authority(cluster: &Cluster, case: &str) {
    let module = channel::module(&channel::Policy::default())
        .replace(people::SERVICE, SALE)
        .replace("kind = \"extract\"", "kind = \"document-set\"");
    cluster.admin().call(channel::install(&module)).await.unwrap();
    let officer = cluster.officer();
    let send = proto::SendDocumentSetRequest {
        case_id: case.into(),
        reason: "без сканов".into(),
        ..Default::default()
    };
    officer.call(send).await.unwrap();
    let connector = channel::connector(cluster, channel::CONNECTORS[0]);
    let delivery = channel::pulled(&connector).await;
    let body: Value = serde_json::from_slice(&delivery.body).unwrap();
    assert_eq!(body["answers"], with_floor(sale::stored("45.3")));
    assert_eq!(
        json!([body["edition"], body["department"], body["applicants"][1]["role"], body["fee"]["status"]]),
        json!([2, "Учебный отдел", "buyer", "paid"])
    );
    connector.call(channel::settle(vec![channel::complete(&delivery, b"{}")])).await.unwrap();
    eventually("the authority has the case", PATIENCE, async || {
        let state = officer.case(case).await.map_err(|error| error.to_string())?.state();
        if state == State::AtAuthority { Ok(()) } else { Err(format!("{state:?}")) }
    })
    .await;
}

async fn it_is_corrected_and_issued(cluster: &Cluster, case: &str) {
    let officer = &cluster.officer();
    let corrected = with_floor(sale::typed("45,3"));
    assert_eq!(officer.call(put(case, &corrected, 2)).await.unwrap_err().reason(), "ANSWERS_FIXED");
    let returned = proto::ReturnForCorrectionStep { reason: "Неверная площадь".into() };
    follow(officer, case, [(Step::ReturnForCorrection(returned), State::Accepted)]).await;
    assert_eq!(officer.case(case).await.unwrap().returned.unwrap().reason, "Неверная площадь");

    // The case stays on the second edition, although the third is in force.
    assert_eq!(officer.call(put(case, &corrected, 3)).await.unwrap_err().reason(), "EDITION_CHANGED");
    let correction =
        proto::PutAnswersRequest { meta: desk::meta(desk::request_id(), 1), ..put(case, &corrected, 0) };
    officer.call(correction.clone()).await.unwrap();
    its_set_reaches_the_authority(cluster, case).await;
    let steps = [
        (Step::ReceiveResult(Default::default()), State::ResultReceived),
        (Step::MakeReady(Default::default()), State::ReadyForIssue),
        issue(),
    ];
    follow(officer, case, steps).await;
    officer.call(correction).await.expect("a retry gets the first reply");
    assert_eq!(sale::answers(officer, case).await, (with_floor(sale::stored("45.3")), 2));
    let read = officer.case(case).await.unwrap();
    let fee = read.fee.unwrap();
    assert_eq!(
        (read.edition, read.returned, fee.kopecks, fee.status()),
        (2, None, FEE_KOPECKS, FeeStatus::Paid)
    );

    let request = proto::GetCaseHistoryRequest { case_id: case.into(), ..Default::default() };
    let events = officer.call(request).await.unwrap().events;
    assert!(events.iter().any(|event| event.kind == "fee_recorded"), "{events:#?}");
    assert!(events.iter().any(|event| event.kind == "answers_put"), "{events:#?}");
    assert!(!format!("{events:?}").contains(sale::CADASTRAL_NUMBER), "the history never has answers");
}

async fn the_other_routes_end(admin: &Desk, officer: &Desk) {
    let open = async |code: &str, route: Route| {
        sale::publish(admin, sale::plain(admin, code, route).await, String::new()).await;
        let request = proto::OpenCaseRequest { service: code.into(), ..desk::open(OFFICE, 3) };
        officer.call(request).await.unwrap().case_id
    };
    let accept = || (Step::Accept(Default::default()), State::Accepted);
    let result = || (Step::ReceiveResult(Default::default()), State::ResultReceived);
    let ready = || (Step::MakeReady(Default::default()), State::ReadyForIssue);

    let case = open("test.issued-by-authority", Route::IssuedByAuthority).await;
    let sent = (Step::SendToAuthority(Default::default()), State::AtAuthority);
    follow(officer, &case, [accept(), sent, result(), issue()]).await;

    let case = open("test.centre", Route::Centre).await;
    follow(officer, &case, [accept()]).await;
    let offered = officer.case(&case).await.unwrap().next_steps;
    assert!(
        offered.contains(&"receive-result".to_owned()) && !offered.contains(&"send-to-authority".to_owned()),
        "{offered:?}"
    );
    an_internal_request_is_answered(officer, &case).await;
    follow(officer, &case, [result(), ready(), issue()]).await;

    let case = open("test.on-the-spot", Route::OnTheSpot).await;
    let done = proto::CompleteOnTheSpotStep {
        reference: "№ 1".into(), received_by: "Посетителев".into()
    };
    follow(officer, &case, [(Step::CompleteOnTheSpot(done), State::Issued)]).await;
    let read = officer.case(&case).await.unwrap();
    assert_eq!(
        (read.outcome(), &*read.reference, &*read.received_by),
        (proto::CaseOutcome::Result, "№ 1", "Посетителев")
    );

    let case = open("test.automatic", Route::Automatic).await;
    // The service has no mandatory requests, so an officer decides.
    follow(officer, &case, [accept(), result(), ready(), issue()]).await;

    let case = open("test.result-only", Route::ResultOnly).await;
    let registered = proto::RegisterResultStep { reference: "1000000017".into(), note: String::new() };
    follow(officer, &case, [(Step::RegisterResult(registered), State::ReadyForIssue), issue()]).await;
    let read = officer.case(&case).await.unwrap();
    assert_eq!(
        (read.route(), read.outcome(), &*read.reference),
        (Route::ResultOnly, proto::CaseOutcome::Result, "1000000017")
    );
}

async fn an_internal_request_is_answered(officer: &Desk, case: &str) {
    let addressee = Some(proto::Addressee { kind: proto::AddresseeKind::Head.into(), name: String::new() });
    let request = proto::RequestInteragencyStep {
        authority: String::new(),
        subject: "Согласовать решение".into(),
        addressee: addressee.clone(),
        term: Some(proto::Term { days: 2, kind: proto::DayKind::Calendar.into() }),
    };
    let number = officer.step(case, Step::RequestInteragency(request)).await.unwrap().interagency_number;
    let list = proto::ListInternalRequestsRequest { read: None, office: OFFICE.into() };
    let waiting = officer.call(list.clone()).await.unwrap().requests;
    let [proto::OpenInternalRequest { case: Some(summary), request: Some(request) }] = &waiting[..] else {
        panic!("{waiting:?}")
    };
    assert_eq!((&*summary.case_id, request.number, &request.addressee), (case, number, &addressee));
    assert!(request.due.parse::<jiff::civil::Date>().is_ok(), "{request:?}");
    let answer = proto::InteragencyAnsweredStep { number, answer: "Согласовано".into() };
    follow(officer, case, [(Step::InteragencyAnswered(answer), State::Accepted)]).await;
    assert_eq!(officer.call(list).await.unwrap().requests, []);
}

/// A client of the last release sends no answers, roles or payment.
async fn whole_applications_are_submitted(cluster: &Cluster) {
    let officer = cluster.officer();
    let file = officer.client.upload_file(OFFICE, "scan.png", &crate::documents::files::png()).await.unwrap();
    let files = vec![proto::NamedFile { id: file.id, name: "scan.png".into() }];
    let case_id = crate::support::submission::converges(&officer, OFFICE, files).await.case_id;
    let scans = officer.call(proto::ListScansRequest { case_id, ..Default::default() }).await.unwrap().scans;
    assert_eq!(Vec::from_iter(scans.iter().map(|scan| (scan.document, scan.pages.len()))), [(2, 1), (3, 1)]);

    let answers = json!({"reason": "lost", "loss": "Украден", "birth_place": "Примерск", "address": {"locality": "Примерск"}});
    let submit = format!(
        "case submit --office {OFFICE} --service mvd.passport --person Примеров --snils 11223344595 --answers -"
    );
    let done = oknoctl(
        cluster,
        &format!("{submit} --document application --payment 7 --paid 1500 --checked --accept"),
        &answers.to_string(),
    );
    assert!(
        done.contains("accepted") && done.contains("DOCUMENT_MISSING photo") && !done.contains("passport"),
        "{done}"
    );
    let fee = officer.case(done.split(' ').nth(1).unwrap()).await.unwrap().fee.unwrap();
    assert_eq!((fee.kopecks, fee.status()), (150_000, FeeStatus::Paid));
}

async fn a_released_client_gets_warnings(cluster: &Cluster) {
    let officer = cluster.officer();
    let request = proto::OpenCaseRequest { service: SALE.into(), ..desk::open(OFFICE, 4) };
    let opened = officer.call(request.clone()).await.unwrap();
    assert!(warns(&opened.warnings, "ANSWERS_MISSING"), "{opened:?}");
    let accepted = officer.step(&opened.case_id, Step::Accept(Default::default())).await.unwrap();
    assert!(accepted.state() == State::Accepted && warns(&accepted.warnings, "FEE_UNPAID"), "{accepted:?}");
    let read = officer.case(&opened.case_id).await.unwrap();
    assert_eq!((read.edition, read.has_answers), (3, false));

    // It sees a refusal to accept as a withdrawn case with a reason.
    let case = officer.call(request).await.unwrap().case_id;
    let refusal = proto::RefuseAcceptanceStep { grounds: vec!["incomplete".into()], reason: String::new() };
    follow(&officer, &case, [(Step::RefuseAcceptance(refusal), State::Withdrawn)]).await;
    let read = officer.case(&case).await.unwrap();
    assert!(read.acceptance_refused && read.reason.contains("Представлены не все документы"), "{read:?}");
    assert_eq!(read.grounds.iter().map(|ground| &*ground.code).collect::<Vec<_>>(), ["incomplete"]);
    assert!(read.missing_documents.contains(&"passport".to_owned()), "{read:?}");
}

/// Runs `oknoctl`, which must succeed, with the words of `line` and with `input` on its standard input.
fn oknoctl(cluster: &Cluster, line: &str, input: &str) -> String {
    let mut command = bare(&sibling("oknoctl"));
    command.arg("--config").arg(&cluster.file.context).args(line.split(' '));
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

async fn the_command_line_takes_an_example(cluster: &Cluster) {
    let example = oknoctl(cluster, &format!("catalogue form {SALE} --example"), "");
    let open = format!("case open --office {OFFICE} --service {SALE} --person Примеров --snils 11223344595");
    let opened = oknoctl(cluster, &format!("{open} --answers -"), &example);
    let case = opened.split(' ').nth(1).unwrap();
    let fee = oknoctl(cluster, &format!("case fee {case} --exemption veteran"), "");
    assert!(fee.contains("exempt; exemption veteran"), "{fee}");
    eventually("the number is reserved", PATIENCE, async || {
        let request = proto::GetCaseHistoryRequest { case_id: case.into(), ..Default::default() };
        let events = cluster.officer().call(request).await.map_err(|error| error.to_string())?.events;
        if events.iter().any(|event| event.kind == "number_given") {
            Ok(())
        } else {
            Err(format!("{events:?}"))
        }
    })
    .await;
    let accepted = oknoctl(cluster, &format!("case advance {case} accept"), "");
    let number = cluster.officer().case(case).await.unwrap().number;
    assert!(number.len() == 11 && accepted.contains(&format!("\nnumber {number}")), "{accepted}");
    assert!(oknoctl(cluster, &format!("case list --office {OFFICE}"), "").contains(&number));
    let shown = oknoctl(cluster, &format!("case show {number}"), "");
    assert!(shown.contains("answers to edition 3") && shown.contains("Этаж: "), "{shown}");
}
