//! Handlers of `okno.v1.CorrectionService`, which revokes steps, extends terms, and corrects document rows and results.

pub(crate) mod history;

use super::cases::convert;
use crate::{
    backend::unexpected_reply,
    call::NodeWrite,
    failure::{Failure, Result},
    lookup::case_ref,
    rpc::Routes,
    wire::{date, date_text, term_from, to_wire},
};
use okno_domain::{
    case::{
        Case, Reply,
        amend::{Action, DocumentEdit, Length},
    },
    typed,
};
use okno_proto::v1::{self, extend_term_request::Length as WireLength};

/// Registers the handlers of `okno.v1.CorrectionService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .write(revoke_step)
        .write(extend_term)
        .write(annul_case)
        .write(correct_document)
        .write(strike_document)
        .write(correct_result);
}

async fn revoke_step(call: NodeWrite, message: v1::RevokeStepRequest) -> Result<v1::RevokeStepResponse> {
    let command = Action::Revoke { step: message.step_number }.because(typed::line(&message.reason));
    match call.command_to::<Case>(case_ref(&message.case_id)?, command).await? {
        (Reply::Advanced(done), meta) => Ok(v1::RevokeStepResponse { meta, state: to_wire(&done.state) }),
        _ => Err(unexpected_reply()),
    }
}

async fn extend_term(call: NodeWrite, message: v1::ExtendTermRequest) -> Result<v1::ExtendTermResponse> {
    let length = match &message.length {
        Some(WireLength::Term(term)) => Length::By(term_from("term", term)?),
        Some(WireLength::Until(until)) => Length::Until(date("until", until)?),
        None => {
            return Err(Failure::field("term", "укажите число дней или дату", "expected `term` or `until`"));
        }
    };
    let command = Action::Extend(length).because(typed::line(&message.ground));
    match call.command_to::<Case>(case_ref(&message.case_id)?, command).await? {
        (Reply::Advanced(done), meta) => {
            Ok(v1::ExtendTermResponse { meta, deadline: date_text(done.deadline) })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn correct_document(
    call: NodeWrite,
    message: v1::CorrectDocumentRequest,
) -> Result<v1::CorrectDocumentResponse> {
    let edit = DocumentEdit {
        kind: message.kind.as_deref().map(typed::line),
        form: (message.form != 0).then(|| convert::form_from(message.form, message.handling)).transpose()?,
        sheets: message.sheets,
        reference: message.reference,
        note: message.note,
    };
    let action = Action::CorrectDocument { document: message.document_number, edit };
    let command = action.because(typed::line(&message.reason));
    match call.command_to::<Case>(case_ref(&message.case_id)?, command).await? {
        (Reply::DocumentDoubted { warnings, .. }, meta) => Ok(v1::CorrectDocumentResponse { meta, warnings }),
        _ => Err(unexpected_reply()),
    }
}

async fn strike_document(
    call: NodeWrite,
    message: v1::StrikeDocumentRequest,
) -> Result<v1::StrikeDocumentResponse> {
    let command =
        Action::StrikeDocument { document: message.document_number }.because(typed::line(&message.reason));
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command).await?;
    Ok(v1::StrikeDocumentResponse { meta })
}

async fn correct_result(
    call: NodeWrite,
    message: v1::CorrectResultRequest,
) -> Result<v1::CorrectResultResponse> {
    let action = Action::CorrectResult {
        reference: message.reference.as_deref().map(typed::line),
        text: message.text,
    };
    let command = action.because(typed::line(&message.reason));
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command).await?;
    Ok(v1::CorrectResultResponse { meta })
}

async fn annul_case(call: NodeWrite, message: v1::AnnulCaseRequest) -> Result<v1::AnnulCaseResponse> {
    let command = Action::Annul.because(typed::line(&message.reason));
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command).await?;
    Ok(v1::AnnulCaseResponse { meta })
}
