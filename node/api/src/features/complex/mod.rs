//! Handlers of `okno.v1.ComplexRequestService`, which groups cases into complex requests.

mod convert;

pub(crate) use convert::describe;

use crate::{
    call::{Call, NodeRead, NodeWrite},
    failure::{Failure, Result},
    features::forms::{now, sheets},
    lookup::case_ref,
    rpc::Routes,
};
use okno_domain::{
    case::{Case, Command, complex, printable::not_due},
    time::local_date,
    typed,
};
use okno_proto::v1;
use okno_templates::{Form, pages};

/// Registers the handlers of `okno.v1.ComplexRequestService`.
pub fn routes(routes: &mut Routes) {
    routes.online().write(join).write(stop_waiting).unary(get).unary(render_receipt);
}

impl Call {
    /// Returns the accepted cases of the complex request that `case` belongs to. An office that only holds the paper
    /// of this case gets none, because it may not read the others.
    pub(crate) fn cases_beside(&self, case: &Case) -> Result<Vec<Case>> {
        if !self.scope()?.covers(&case.head().office) {
            return Ok(Vec::new());
        }
        self.blocking_read(|| self.query.snapshot()?.cases_beside(case))
    }
}

async fn join(
    call: NodeWrite,
    message: v1::JoinComplexRequestRequest,
) -> Result<v1::JoinComplexRequestResponse> {
    let id_of = |field, text: &str| {
        case_ref(text)
            .map(|case| case.id)
            .map_err(|_| Failure::field(field, "ожидается UUID дела", "expected a case's UUID"))
    };
    let (target, with) = (case_ref(&message.case_id)?, id_of("with_case_id", &message.with_case_id)?);
    let after =
        message.after_case_ids.iter().map(|id| id_of("after_case_ids", id)).collect::<Result<Vec<_>, _>>()?;
    call.read_barrier(None).await?;
    let case = call.unchecked_case(&target.id)?.value;
    call.check_case(&case)?;
    call.expect_officer(&case)?;
    call.check_case(&call.unchecked_case(&with)?.value)?;
    // The queue assigns the number shortly after a case is opened.
    call.wait_for_number::<Case>(&with, &mut None, |one| one.head().number.is_some()).await;
    let cases = call.cases_beside(&call.unchecked_case(&with)?.value)?;
    let is_first = case.links().membership.is_none() && call.cases_beside(&case)?.len() > 1;
    let offset = call
        .query
        .world()
        .directory
        .office(&case.head().office)
        .map_or(0, |office| office.utc_offset_minutes);
    let membership = case
        .membership_in(&cases, &after, is_first, local_date(call.wall_ms(), offset))
        .map_err(Failure::Refused)?;
    let number = membership.number.to_string();
    let command = Command::Complex(complex::Command::Join(Box::new(membership)));
    let (_, meta) = call.command_to::<Case>(target, command).await?;
    Ok(v1::JoinComplexRequestResponse { meta, number })
}

async fn stop_waiting(call: NodeWrite, message: v1::StopWaitingRequest) -> Result<v1::StopWaitingResponse> {
    let command = Command::Complex(complex::Command::StopWaiting { reason: typed::line(&message.reason) });
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command).await?;
    Ok(v1::StopWaitingResponse { meta })
}

async fn get(call: NodeRead, message: v1::GetComplexRequestRequest) -> Result<v1::GetComplexRequestResponse> {
    let target = case_ref(&message.case_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let case = call.readable_case(&target.id)?;
    let request = convert::request(&call.cases_beside(&case.value)?);
    Ok(v1::GetComplexRequestResponse { meta: call.read_meta_at(case.applied_index), request })
}

async fn render_receipt(
    call: NodeRead,
    message: v1::RenderComplexReceiptRequest,
) -> Result<v1::RenderComplexReceiptResponse> {
    let target = case_ref(&message.case_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (meta, case) = (call.read_meta(), call.readable_case(&target.id)?.value);
    call.expect_officer(&case)?;
    let (cases, world) = (call.cases_beside(&case)?, call.query.world());
    for one in &cases {
        one.restrictions().expect_unblocked().map_err(Failure::Refused)?;
        call.record_read(one.id())?;
    }
    let refused = |russian, english| Failure::Refused(not_due(russian, english));
    let mut receipt = convert::receipt(&cases, call.dated(&world))
        .ok_or_else(|| refused("Дело не входит в комплексный запрос", "a case of a complex request"))?;
    if cases.iter().any(|one| one.head().number.is_none()) {
        return Err(refused("Номер дела ещё присваивается", "cases that have got their numbers: try again"));
    }
    complex::expect_same_applicants(&cases).map_err(Failure::Refused)?;
    receipt.status_address = call.form_renderer.status_address();
    receipt.printed = sheets::act(&world.directory, &case.head().office, &now(&call));
    let number = receipt.number.clone();
    let rendered = call.render_form(Form::ComplexReceipt, "", receipt).await?;
    Ok(v1::RenderComplexReceiptResponse { meta, sheet: pages::numbered(&rendered.html, &number) })
}
