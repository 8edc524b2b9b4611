//! Opens, accepts, prints and completes cases of imported services.

use crate::{
    oknoctl,
    pages::{visible_text, without_spaces},
};
use okno_application::Form;
use okno_client::v1::{
    self, CaseState, DocumentNeed, ReceiverKind, advance_case_request::Step, applicant::Kind,
};
use okno_e2e::{
    PATIENCE,
    cluster::Cluster,
    desk::{self, Desk},
    in_time,
    people::{self, QUIET_OFFICE},
};
use std::fmt::Display;

const WINDOW: &str = "1";

fn failed<E: Display>(what: &str) -> impl Fn(E) -> String {
    move |error| format!("{what}: {error}")
}

/// Returns a made-up applicant of a kind that the service takes.
fn applicant(service: &v1::Service, visitor: u32) -> v1::Applicant {
    let (takes, name) = (|kind| service.receivers().any(|one| one == kind), people::person(visitor).name);
    let kind = if takes(ReceiverKind::Person) {
        Kind::Person(people::person(visitor))
    } else if takes(ReceiverKind::LegalEntity) {
        Kind::LegalEntity(v1::LegalEntity {
            name: "ООО «Учебный пример»".into(),
            inn: "9900000017".into(),
            kpp: "990001001".into(),
            ogrn: "1159900000028".into(),
            head: name,
            ..Default::default()
        })
    } else {
        Kind::SoleTrader(v1::SoleTrader {
            name,
            inn: "990000000115".into(),
            ogrnip: "315990000000015".into(),
            contact: None,
        })
    };
    v1::Applicant { kind: Some(kind), role: String::new() }
}

/// Returns one party for each required role, or one applicant. Only the first may be an organisation.
fn parties(service: &v1::Service, visitor: u32) -> Vec<v1::Applicant> {
    let mut roles: Vec<&str> =
        service.roles.iter().filter(|role| role.min > 0).map(|role| role.code.as_str()).collect();
    if roles.is_empty() {
        roles.push(service.roles.first().map_or("", |role| &role.code));
    }
    let party = |(n, role): (u32, &str)| {
        let party = if n == 0 { applicant(service, visitor) } else { people::visitor(visitor + n * 10_000) };
        v1::Applicant { role: role.to_owned(), ..party }
    };
    (0..).zip(roles).map(party).collect()
}

/// Opens a case with the example that `oknoctl` prints, adds the required documents, and accepts it.
pub async fn accept(
    cluster: &Cluster,
    officer: &Desk,
    definition: &v1::ServiceDefinition,
    visitor: u32,
    ticket: Option<&v1::Ticket>,
) -> Result<String, String> {
    let service = definition.service.as_ref().ok_or("no service")?;
    let example = oknoctl(cluster, &["catalogue", "form", &service.code, "--example"])?;
    let open = v1::OpenCaseRequest {
        office: QUIET_OFFICE.to_owned(),
        service: service.code.clone(),
        applicants: parties(service, visitor),
        ticket: ticket.map(desk::reference),
        answers_json: example.to_string(),
        edition: service.edition,
        ..Default::default()
    };
    let case = officer.call(open).await.map_err(failed("opening"))?.case_id;
    let required = service.documents.iter().filter(|one| one.need() == DocumentNeed::Required);
    let mut kinds: Vec<&v1::DocumentKind> = required.collect();
    if kinds.is_empty() {
        kinds.extend(service.documents.first());
    }
    for kind in kinds {
        let document = v1::AddDocumentRequest { kind: kind.code.clone(), ..desk::document(&case, "") };
        officer.call(document).await.map_err(failed("adding a document"))?;
    }
    officer.step(&case, Step::Accept(v1::AcceptStep::default())).await.map_err(failed("accepting"))?;
    // The number arrives in a message after the acceptance.
    in_time("the case's number", PATIENCE, async || match officer.case(&case).await {
        Ok(found) if !found.number.is_empty() => Ok(()),
        other => Err(other.map(|found| found.state())),
    })
    .await?;
    Ok(case)
}

/// Prints a case's application, and checks that the sheet has every stored answer.
pub async fn print(officer: &Desk, case: &str) -> Result<(), String> {
    let request = v1::GetAnswersRequest { read: None, case_id: case.to_owned() };
    let stored = officer.call(request).await.map_err(failed("reading the answers"))?;
    let form = Form::parse(&stored.form_json).map_err(|problems| format!("{problems:?}"))?;
    let answers = okno_application::parse_answers(&stored.answers_json).map_err(|problem| problem.en)?;
    let request = v1::PrintCaseFormRequest {
        case_id: case.to_owned(),
        form: "application".to_owned(),
        ..Default::default()
    };
    let sheet = visible_text(&officer.call(request).await.map_err(failed("printing"))?.sheet);
    let lines = okno_application::lines(&form, &answers, false);
    let is_missing = |value: &String| !sheet.contains(&without_spaces(value));
    match lines.iter().find(|line| line.value.as_ref().is_some_and(is_missing)) {
        Some(line) => Err(format!("the printed application lacks {}", line.path)),
        None if lines.is_empty() => Err("the case has no answers".to_owned()),
        None => Ok(()),
    }
}

/// Serves a visitor of the largest form, from a kiosk ticket to the issued result. The leader is killed after the
/// acceptance, while the visitor is still at the window.
pub async fn from_kiosk_to_result(
    cluster: &mut Cluster,
    services: &[v1::ServiceDefinition],
) -> Result<(), String> {
    let definition = services.iter().max_by_key(|one| one.form_json.len()).ok_or("no form was imported")?;
    let code = &definition.service.as_ref().ok_or("no service")?.code;
    let (kiosk, officer) = (cluster.desk("kiosk", "hall-tikhaya"), cluster.officer());
    kiosk.take_ticket(QUIET_OFFICE, code).await.map_err(failed("taking a ticket"))?;
    let ticket = officer.call_next(QUIET_OFFICE, WINDOW).await.map_err(failed("calling"))?;
    officer.begin(&ticket, WINDOW).await.map_err(failed("beginning"))?;
    let case = accept(cluster, &officer, definition, 2, Some(&ticket)).await?;

    let leader = cluster.leader().await;
    cluster.kill(leader);
    print(&officer, &case).await?;
    officer.finish(&ticket, WINDOW).await.map_err(failed("finishing"))?;
    let issue =
        v1::IssueStep { received_by: "Посетителев П. В.".to_owned(), ..Default::default() };
    for step in [
        Step::SendToAuthority(Default::default()),
        Step::ReceiveResult(Default::default()),
        Step::MakeReady(Default::default()),
        Step::Issue(issue),
    ] {
        officer.step(&case, step).await.map_err(failed("a step"))?;
    }
    cluster.start_node(leader);
    cluster.wait_ready().await;
    cluster.alike(&cluster.ids()).await?;
    match officer.case(&case).await.map_err(failed("reading the case"))?.state() {
        CaseState::Issued => Ok(()),
        other => Err(format!("the case ended as {other:?}")),
    }
}
