//! The portal has no pages. It does what its views of the API offer.

use crate::{
    catalogue,
    centre::Centre,
    oracles::markers,
    walk::{Outcome, Walk},
};
use okno_client::v1::{self, CaseState, advance_case_request::Step};
use okno_e2e::{desk, people};

pub const VERBS: [&str; 9] =
    ["repeat", "amend", "pay", "pay ?oldest", "attach", "scan", "fetch", "confirm", "withdraw"];

impl Walk {
    pub async fn portal(&mut self, centre: &mut Centre, verb: &str, argument: &str) -> Option<Outcome> {
        let portal = centre.desk("portal/region");
        let result = if ["order", "draft"].contains(&verb) {
            let service = argument;
            let listed =
                portal.call(v1::ListServicesRequest::default()).await.expect("the services").services;
            listed.iter().find(|one| one.code == service && one.active)?;
            let person = self.new_person(centre);
            self.markers.searchable.insert(person);
            let application = v1::OpenCaseRequest {
                service: service.into(),
                applicants: vec![markers::applicant(person)],
                answers_json: catalogue::example(&portal, service).await,
                ..desk::open(people::QUIET_OFFICE, person)
            };
            let order = v1::SubmitApplicationRequest {
                application: Some(application.clone()),
                key: person.to_string(),
                ..Default::default()
            };
            if verb == "draft" {
                portal.call(application).await.map(drop)
            } else {
                portal.call(order.clone()).await.map(|placed| {
                    self.order = Some(v1::SubmitApplicationRequest { case_id: placed.case_id, ..order })
                })
            }
        } else {
            let mut order = self.order.clone()?;
            let case_id = std::mem::take(&mut order.case_id);
            let case = portal.case(&case_id).await.ok()?;
            let is_draft = case.state() == CaseState::Draft;
            match verb {
                "repeat" => portal.call(order).await.map(drop),
                "amend" if is_draft => {
                    let Some(v1::applicant::Kind::Person(person)) =
                        &mut order.application.as_mut()?.applicants[0].kind
                    else {
                        return None;
                    };
                    person.contact.get_or_insert_default().email = "new@mail.example".into();
                    portal
                        .call(order.clone())
                        .await
                        .map(|_| self.order = Some(v1::SubmitApplicationRequest { case_id, ..order }))
                }
                "pay" => {
                    let paid_kopecks = Some(case.obligations?.unpaid_kopecks).filter(|sum| *sum > 0)?;
                    let reference = self.ledger.reference(centre, argument, &self.cases);
                    // The rest of a fee is another payment, with a number of its own.
                    case.fee.is_none_or(|fee| !fee.reference.contains(&reference)).then_some(())?;
                    let payment = v1::RecordFeeRequest {
                        case_id,
                        reference: reference.clone(),
                        paid_kopecks,
                        ..Default::default()
                    };
                    portal.call(payment).await.map(|_| self.ledger.note_payment(&reference, paid_kopecks))
                }
                "attach" if is_draft => {
                    let kind = case.obligations?.missing_documents.first()?.code.clone();
                    portal
                        .call(v1::AddDocumentRequest { kind, ..desk::document(&case_id, "") })
                        .await
                        .map(drop)
                }
                "scan" if is_draft => {
                    let scans = v1::ListScansRequest { case_id: case_id.clone(), read: None };
                    let is_own =
                        |one: &&v1::Document| one.added_by.as_ref().is_some_and(|by| by.kind == "portal");
                    let (scans, document) =
                        (portal.call(scans).await.ok()?.scans, case.documents.iter().rfind(is_own)?.number);
                    scans.iter().all(|scan| scan.document != document).then_some(())?;
                    let (name, content) = self.new_file(centre);
                    let file = portal.client.upload_file(people::QUIET_OFFICE, &name, &content[..]).await;
                    let files = vec![v1::NamedFile { id: file.expect("an upload").id, name }];
                    portal.call(v1::AddScanRequest { meta: None, case_id, document, files }).await.map(drop)
                }
                "withdraw" if case.next_steps.contains(&verb.to_owned()) => portal
                    .step(&case_id, Step::Withdraw(v1::WithdrawStep { reason: "Передумал".into() }))
                    .await
                    .map(drop),
                "confirm"
                    if case.state() == CaseState::ReadyForIssue && case.service == catalogue::AUTOMATIC =>
                {
                    portal.call(v1::ConfirmDeliveryRequest { case_id, ..Default::default() }).await.map(drop)
                }
                "fetch" => {
                    let scans = portal.call(v1::ListScansRequest { case_id, read: None }).await.ok()?.scans;
                    portal.client.download_file(&scans.last()?.files.first()?.id).await.map(drop)
                }
                _ => return None,
            }
        };
        let Err(error) = result else { return Some(Outcome::Done) };
        self.refused(&format!("portal {verb}"), &format!("{} {}", error.reason(), error.problem().message));
        Some(Outcome::Refused)
    }
}
