//! Converts complaints between protobuf and domain types.

use crate::{
    failure::Failure,
    wire::{Converted, actor, deadline, from_wire, invalid_enum, timestamp, to_wire},
};
use okno_domain::{
    complaint::{Complaint, DeadlineStatus, Ground, Outcome},
    typed,
};
use okno_proto::v1;

const GROUNDS: [(v1::ComplaintGround, Ground); 11] = [
    (v1::ComplaintGround::RegistrationLate, Ground::RegistrationLate),
    (v1::ComplaintGround::ServiceLate, Ground::ServiceLate),
    (v1::ComplaintGround::ExtraDocuments, Ground::ExtraDocuments),
    (v1::ComplaintGround::DocumentsRefused, Ground::DocumentsRefused),
    (v1::ComplaintGround::ServiceRefused, Ground::ServiceRefused),
    (v1::ComplaintGround::ExtraPayment, Ground::ExtraPayment),
    (v1::ComplaintGround::CorrectionRefused, Ground::CorrectionRefused),
    (v1::ComplaintGround::IssueWrong, Ground::IssueWrong),
    (v1::ComplaintGround::Suspended, Ground::Suspended),
    (v1::ComplaintGround::NewDemands, Ground::NewDemands),
    (v1::ComplaintGround::Other, Ground::Other),
];

pub fn ground_from(number: i32) -> Converted<Ground> {
    from_wire("ground", &GROUNDS, number)
}

pub fn ground(ground: Ground) -> i32 {
    to_wire(&GROUNDS, &ground)
}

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

pub fn complaint(id: &str, complaint: &Complaint, status: DeadlineStatus) -> v1::Complaint {
    let Some(recorded) = &complaint.head().recorded else { return v1::Complaint::default() };
    let lodged = &recorded.lodged;
    let case = lodged.case.as_ref();
    let mut message = v1::Complaint {
        complaint_id: id.to_owned(),
        number: complaint.number(),
        office: lodged.office.clone(),
        complainant: lodged.complainant.clone(),
        contact: lodged.contact.clone(),
        ground: ground(lodged.ground),
        against: lodged.against.clone(),
        text: lodged.text.clone(),
        case_id: case.map(|case| case.id.clone()).unwrap_or_default(),
        case_number: case.and_then(|case| case.number).map(|number| number.to_string()).unwrap_or_default(),
        registered_on: recorded.on.to_string(),
        registered_by: actor(&recorded.by, "", ""),
        deadline: status.deadline.map(|last| deadline(last, status.overdue)),
        overdue: status.overdue,
        ..Default::default()
    };
    if let Some(ended) = &complaint.head().ended {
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
    }
    message
}
