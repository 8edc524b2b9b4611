//! Handlers that correct a complaint, change its attachments and record the sending of its answer.

use super::complaint_ref;
use crate::{
    call::NodeWrite,
    failure::{Failure, Result},
    features::scans::at_most,
    wire::{date_opt, file_id, from_wire},
};
use okno_domain::{
    complaint::{ATTACHMENTS_MAX, Command, Complaint, Lodged, Recorded},
    typed,
};
use okno_proto::v1;

pub(super) async fn correct(
    call: NodeWrite,
    message: v1::CorrectComplaintRequest,
) -> Result<v1::CorrectComplaintResponse> {
    let target = complaint_ref(&message.complaint_id)?;
    call.read_barrier(None).await?;
    let complaint = call.readable_complaint(&target)?.value;
    let Recorded { lodged: old, on, .. } = complaint.recorded().map_err(Failure::Refused)?.clone();
    let trimmed = |text: &str| text.trim().to_owned();
    let lodged = Lodged {
        office: old.office,
        complainant: message.complainant.as_deref().map_or(old.complainant, typed::line),
        contact: message.contact.as_deref().map_or(old.contact, trimmed),
        ground: if message.ground == 0 { old.ground } else { from_wire("ground", message.ground)? },
        against: message.against.as_deref().map_or(old.against, typed::line),
        text: message.text.as_deref().map_or(old.text, trimmed),
        case: match &message.case {
            Some(case) => call.resolve_case(case).await?,
            None => old.case,
        },
        respondent: from_wire::<Option<_>>("respondent", message.respondent)?.or(old.respondent),
    };
    let command = Command::Correct {
        lodged: Box::new(lodged),
        on: date_opt("registered_on", message.registered_on())?.unwrap_or(on),
        seen: message
            .seen_corrections
            .unwrap_or(complaint.corrections().last().map_or(0, |last| last.number)),
        reason: typed::line(&message.reason),
    };
    let ((), meta) = call.command_to::<Complaint>(target, command).await?;
    Ok(v1::CorrectComplaintResponse { meta })
}

pub(super) async fn revoke(
    call: NodeWrite,
    message: v1::RevokeComplaintDecisionRequest,
) -> Result<v1::RevokeComplaintDecisionResponse> {
    let target = complaint_ref(&message.complaint_id)?;
    let command = Command::Revoke { reason: typed::line(&message.reason) };
    let ((), meta) = call.command_to::<Complaint>(target, command).await?;
    Ok(v1::RevokeComplaintDecisionResponse { meta })
}

pub(super) async fn attach(
    call: NodeWrite,
    message: v1::AttachComplaintFilesRequest,
) -> Result<v1::AttachComplaintFilesResponse> {
    let target = complaint_ref(&message.complaint_id)?;
    at_most("files", message.files.len(), ATTACHMENTS_MAX)?;
    let command = Command::Attach(call.resolve_files(&message.files).await?);
    let ((), meta) = call.command_to::<Complaint>(target, command).await?;
    Ok(v1::AttachComplaintFilesResponse { meta })
}

pub(super) async fn remove_file(
    call: NodeWrite,
    message: v1::RemoveComplaintFileRequest,
) -> Result<v1::RemoveComplaintFileResponse> {
    let target = complaint_ref(&message.complaint_id)?;
    let command =
        Command::RemoveFile { file: file_id("file", &message.file)?, reason: typed::line(&message.reason) };
    let ((), meta) = call.command_to::<Complaint>(target, command).await?;
    Ok(v1::RemoveComplaintFileResponse { meta })
}

pub(super) async fn record_sent(
    call: NodeWrite,
    message: v1::RecordComplaintAnswerSentRequest,
) -> Result<v1::RecordComplaintAnswerSentResponse> {
    let target = complaint_ref(&message.complaint_id)?;
    let command = Command::RecordSent {
        means: typed::line(&message.means),
        on: date_opt("sent_on", &message.sent_on)?,
    };
    let ((), meta) = call.command_to::<Complaint>(target, command).await?;
    Ok(v1::RecordComplaintAnswerSentResponse { meta })
}
