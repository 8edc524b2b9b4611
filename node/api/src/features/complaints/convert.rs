//! Converts complaints between protobuf and domain types.

use crate::{
    failure::Failure,
    wire::{Converted, actor, date_text, deadline, file_ref, invalid_enum, timestamp, to_wire, wire_enum},
};
use okno_domain::{
    complaint::{
        Complaint, Correction, DeadlineStatus, Ended, Ground, Outcome, Recipient, Recorded, Respondent,
        Superseded,
    },
    typed,
};
use okno_proto::v1;
use okno_runtime::world::World;

wire_enum! {
    Ground = v1::ComplaintGround {
        RegistrationLate, ServiceLate, ExtraDocuments, DocumentsRefused, ServiceRefused, ExtraPayment,
        CorrectionRefused, IssueWrong, Suspended, NewDemands, Other,
    }
}

wire_enum! { Respondent = v1::ComplaintRespondent { Employee, Head, Centre, Authority } }

pub fn outcome_from(request: &v1::EndComplaintRequest) -> Converted<Outcome> {
    let to = typed::line(&request.forwarded_to);
    Ok(match request.outcome() {
        v1::ComplaintOutcome::Unspecified => return Err(invalid_enum("outcome")),
        v1::ComplaintOutcome::Forwarded => Outcome::Forwarded { to },
        _ if !to.is_empty() => {
            let russian = "только для жалобы, направленной в другой орган";
            return Err(Failure::field("forwarded_to", russian, "only for a complaint that is forwarded"));
        }
        v1::ComplaintOutcome::Upheld => Outcome::Upheld,
        v1::ComplaintOutcome::PartlyUpheld => Outcome::PartlyUpheld,
        v1::ComplaintOutcome::Rejected => Outcome::Rejected,
        v1::ComplaintOutcome::Unanswered => Outcome::Unanswered,
    })
}

fn record(recorded: &Recorded) -> v1::Complaint {
    let lodged = &recorded.lodged;
    let case = lodged.case.as_ref();
    v1::Complaint {
        office: lodged.office.clone(),
        complainant: lodged.complainant.clone(),
        contact: lodged.contact.clone(),
        ground: to_wire(&lodged.ground),
        against: lodged.against.clone(),
        text: lodged.text.clone(),
        case_id: case.map(|case| case.id.clone()).unwrap_or_default(),
        case_number: case.and_then(|case| case.number).map(|number| number.to_string()).unwrap_or_default(),
        registered_on: recorded.on.to_string(),
        registered_by: actor(&recorded.by, "", ""),
        respondent: to_wire(&lodged.respondent),
        ..Default::default()
    }
}

fn add_decision(message: &mut v1::Complaint, ended: &Ended) {
    let outcome = match &ended.outcome {
        Outcome::Upheld => v1::ComplaintOutcome::Upheld,
        Outcome::PartlyUpheld => v1::ComplaintOutcome::PartlyUpheld,
        Outcome::Rejected => v1::ComplaintOutcome::Rejected,
        Outcome::Unanswered => v1::ComplaintOutcome::Unanswered,
        Outcome::Forwarded { to } => {
            message.forwarded_to.clone_from(to);
            v1::ComplaintOutcome::Forwarded
        }
    };
    message.outcome = outcome.into();
    message.answer.clone_from(&ended.answer);
    message.reference.clone_from(&ended.reference);
    message.ended_on = ended.on.to_string();
    message.end_recorded_at = timestamp(ended.at_ms);
    message.ended_by = actor(&ended.by, "", "");
    message.remedy_by = date_text(ended.remedy_by);
}

wire_enum! { Recipient = v1::ComplaintRecipient { Founder, Authority } }

pub fn complaint(id: &str, complaint: &Complaint, world: &World, now_ms: i64) -> v1::Complaint {
    let (root, catalogue, directory) = (complaint.head(), &world.catalogue, &world.directory);
    let due = |status: DeadlineStatus| status.deadline.map(|last| deadline(last, status.overdue));
    let status = complaint.deadline_status(catalogue, directory, now_ms);
    let mut message = v1::Complaint {
        complaint_id: id.to_owned(),
        number: complaint.number(),
        overdue: status.overdue,
        deadline: due(status),
        against_head: complaint.is_against_head(directory),
        recipient: to_wire(&complaint.recipient(directory)),
        forwarding_deadline: due(complaint.forwarding_status(catalogue, directory, now_ms)),
        answer_deadline: due(complaint.answer_status(directory, now_ms)),
        attachments: root.attachments.iter().map(file_ref).collect(),
        ..root.recorded.as_ref().map(record).unwrap_or_default()
    };
    if let Some(ended) = &root.ended {
        add_decision(&mut message, ended);
    }
    if let Some(sent) = &root.sent {
        message.sent_on = sent.on.to_string();
        message.sent_means.clone_from(&sent.means);
        message.sent_by = actor(&sent.by, "", "");
    }
    message
}

pub fn correction(correction: &Correction, with_contact: bool) -> v1::ComplaintCorrection {
    let mut before = v1::Complaint::default();
    match &correction.before {
        Superseded::Record(recorded) => before = record(recorded),
        Superseded::Decision(ended) => add_decision(&mut before, ended),
        Superseded::Attachment(file) => before.attachments.push(file_ref(file)),
    }
    if !with_contact {
        before.contact.clear();
    }
    v1::ComplaintCorrection {
        reason: correction.reason.clone(),
        by: actor(&correction.by, "", ""),
        at: timestamp(correction.at_ms),
        before: Some(before),
    }
}
