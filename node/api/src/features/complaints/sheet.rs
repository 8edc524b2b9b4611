//! Renders the acknowledgement of a complaint and the answer to it.

use super::complaint_ref;
use crate::{
    call::NodeRead,
    failure::{Failure, Result},
    features::forms::sheets,
    written,
};
use okno_domain::{
    case::Stamp,
    complaint::{Complaint, DeadlineStatus, Ended, Outcome, Recipient, Recorded, Respondent},
    entity::{Principal, Refusal},
    refusal::{COMPLAINT_OPEN, refuse},
};
use okno_proto::v1;
use okno_runtime::world::World;
use okno_templates::{Form, complaint as form};

fn filled(complaint: &Complaint, world: &World, now_ms: i64) -> Result<form::Complaint, Refusal> {
    let (catalogue, directory) = (&world.catalogue, &world.directory);
    let Recorded { lodged, on, at_ms, by } = complaint.recorded()?;
    let act = |by: &Principal, at_ms| {
        let stamp = Stamp { at_ms, by: by.clone(), workstation: String::new(), window: String::new() };
        sheets::act(directory, &lodged.office, &stamp)
    };
    let decision = |ended: &Ended| form::Decision {
        outcome: ended.outcome.name(),
        on: written::day(Some(ended.on)),
        by: act(&ended.by, ended.at_ms),
        reference: ended.reference.clone(),
        answer: ended.answer.clone(),
        remedy_by: written::day(ended.remedy_by),
        forwarded_to: if let Outcome::Forwarded { to } = &ended.outcome { to.clone() } else { String::new() },
    };
    let last_day = |status: DeadlineStatus| written::day(status.deadline.map(|deadline| deadline.date));
    let details = directory.office(&lodged.office).map(|office| office.details.clone()).unwrap_or_default();
    let respondent = match lodged.respondent {
        None => "",
        Some(Respondent::Employee) => "работник МФЦ",
        Some(Respondent::Head) => "руководитель МФЦ",
        Some(Respondent::Centre) => "МФЦ",
        Some(Respondent::Authority) => "орган, предоставляющий услугу",
    };
    Ok(form::Complaint {
        office: sheets::office(directory, &lodged.office),
        legal_name: details.legal_name,
        founder: details.founder,
        number: complaint.number(),
        registered_on: written::day(Some(*on)),
        registered: act(by, *at_ms),
        complainant: lodged.complainant.clone(),
        contact: lodged.contact.clone(),
        against: written::joined([respondent.to_owned(), lodged.against.clone()]),
        case_number: lodged.case.as_ref().and_then(|case| Some(case.number?.to_string())).unwrap_or_default(),
        text: lodged.text.clone(),
        attachments: complaint.head().attachments.iter().map(|file| file.name.clone()).collect(),
        decide_by: last_day(complaint.deadline_status(catalogue, directory, now_ms)),
        recipient: match complaint.recipient(directory) {
            None => "",
            Some(Recipient::Founder) => "founder",
            Some(Recipient::Authority) => "authority",
        },
        forward_by: last_day(complaint.forwarding_status(catalogue, directory, now_ms)),
        decision: complaint.head().ended.as_ref().map(decision).unwrap_or_default(),
    })
}

pub(super) async fn render(
    call: NodeRead,
    message: v1::RenderComplaintRequest,
) -> Result<v1::RenderComplaintResponse> {
    let target = complaint_ref(&message.complaint_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let found = call.readable_complaint(&target)?;
    call.record_read(&target.to_string())?;
    if message.answer && found.value.head().ended.is_none() {
        return Err(Failure::Refused(refuse(COMPLAINT_OPEN)));
    }
    let mut data = filled(&found.value, &call.query.world(), call.wall_ms()).map_err(Failure::Refused)?;
    if !call.sees_contact(&found.value) {
        data.contact.clear();
    }
    let form = if message.answer { Form::ComplaintAnswer } else { Form::ComplaintReceipt };
    let sheet = call.render_form(form, "", data).await?.html;
    Ok(v1::RenderComplaintResponse { meta: call.read_meta_at(found.applied_index), sheet })
}
