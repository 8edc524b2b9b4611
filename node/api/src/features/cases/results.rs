//! The handlers that name a decision's files, confirm their delivery, and waive a required request.

use crate::{call::NodeWrite, failure::Result, lookup::case_ref};
use okno_domain::{
    case::{Case, ledger::Command},
    typed,
};
use okno_proto::v1;

pub(super) async fn name(call: NodeWrite, message: v1::NameResultRequest) -> Result<v1::NameResultResponse> {
    let command = Command::NameResult { documents: message.documents };
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command.into()).await?;
    Ok(v1::NameResultResponse { meta })
}

pub(super) async fn confirm_delivery(
    call: NodeWrite,
    message: v1::ConfirmDeliveryRequest,
) -> Result<v1::ConfirmDeliveryResponse> {
    let command = Command::ConfirmDelivery { party: message.party_id, documents: message.documents };
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command.into()).await?;
    Ok(v1::ConfirmDeliveryResponse { meta })
}

pub(super) async fn waive_request(
    call: NodeWrite,
    message: v1::WaiveRequestRequest,
) -> Result<v1::WaiveRequestResponse> {
    let command =
        Command::WaiveRequest { kind: typed::line(&message.kind), reason: typed::line(&message.reason) };
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command.into()).await?;
    Ok(v1::WaiveRequestResponse { meta })
}
