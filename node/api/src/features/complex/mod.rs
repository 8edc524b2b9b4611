//! Handlers of `okno.v1.ComplexRequestService`, which groups cases into complex requests.

mod convert;

pub(crate) use convert::describe;

use crate::{
    backend::{Backend, WriteRequest},
    failure::Failure,
    features::forms::{now, sheets},
    lookup::case_ref,
    middleware::CallContext,
    node_backend::NodeBackend,
    rpc::Routes,
};
use okno_domain::{
    case::{Case, Command, complex, printable::not_due},
    time::local_date,
    typed,
};
use okno_proto::v1;
use okno_templates::{Form, pages};
use std::sync::Arc;

/// Registers the handlers of `okno.v1.ComplexRequestService`.
pub fn routes(routes: &mut Routes) {
    routes.online().write(join).write(stop_waiting).unary(get).unary(render_receipt);
}

impl Backend {
    /// Returns the accepted cases of the complex request that `case` belongs to. An office that only holds the paper
    /// of this case gets none, because it may not read the others.
    fn cases_beside(&self, context: &CallContext, case: &Case) -> Result<Vec<Case>, Failure> {
        if !self.scope(context)?.covers(&case.head().office) {
            return Ok(Vec::new());
        }
        self.blocking_read(|| self.query.snapshot()?.cases_beside(case))
    }
}

async fn join(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::JoinComplexRequestRequest,
) -> Result<v1::JoinComplexRequestResponse, Failure> {
    let id_of = |field, text: &str| {
        case_ref(text)
            .map(|case| case.id)
            .map_err(|_| Failure::field(field, "ожидается UUID дела", "expected a case's UUID"))
    };
    let (target, with) = (case_ref(&message.case_id)?, id_of("with_case_id", &message.with_case_id)?);
    let after =
        message.after_case_ids.iter().map(|id| id_of("after_case_ids", id)).collect::<Result<Vec<_>, _>>()?;
    backend.read_barrier(&context, None).await?;
    let case = backend.unchecked_case(&context, &target.id)?.value;
    backend.check_case(&context, &case)?;
    backend.expect_officer(&context, &case)?;
    backend.check_case(&context, &backend.unchecked_case(&context, &with)?.value)?;
    // The queue assigns the number shortly after a case is opened.
    backend.wait_for_number::<Case>(&context, &with, &mut None, |one| one.head().number.is_some()).await;
    let cases = backend.cases_beside(&context, &backend.unchecked_case(&context, &with)?.value)?;
    let is_first = case.links().membership.is_none() && backend.cases_beside(&context, &case)?.len() > 1;
    let offset = backend
        .query
        .world()
        .directory
        .office(&case.head().office)
        .map_or(0, |office| office.utc_offset_minutes);
    let membership = case
        .membership_in(&cases, &after, is_first, local_date(backend.wall_ms(), offset))
        .map_err(Failure::Refused)?;
    let number = membership.number.to_string();
    let command = Command::Complex(complex::Command::Join(Box::new(membership)));
    let (_, meta) = backend.command_to::<Case>(&context, request, target, command).await?;
    Ok(v1::JoinComplexRequestResponse { meta, number })
}

async fn stop_waiting(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::StopWaitingRequest,
) -> Result<v1::StopWaitingResponse, Failure> {
    let command = Command::Complex(complex::Command::StopWaiting { reason: typed::line(&message.reason) });
    let (_, meta) =
        backend.command_to::<Case>(&context, request, case_ref(&message.case_id)?, command).await?;
    Ok(v1::StopWaitingResponse { meta })
}

async fn get(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::GetComplexRequestRequest,
) -> Result<v1::GetComplexRequestResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let case = backend.readable_case(&context, &target.id)?;
    let request = convert::request(&backend.cases_beside(&context, &case.value)?);
    Ok(v1::GetComplexRequestResponse { meta: backend.read_meta_at(case.applied_index), request })
}

async fn render_receipt(
    backend: Arc<NodeBackend>,
    context: CallContext,
    message: v1::RenderComplexReceiptRequest,
) -> Result<v1::RenderComplexReceiptResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let (meta, case) = (backend.read_meta(), backend.readable_case(&context, &target.id)?.value);
    backend.expect_officer(&context, &case)?;
    let (cases, world) = (backend.cases_beside(&context, &case)?, backend.query.world());
    for one in &cases {
        one.restrictions().expect_unblocked().map_err(Failure::Refused)?;
        backend.record_read(&context, one.id())?;
    }
    let refused = |russian, english| Failure::Refused(not_due(russian, english));
    let mut receipt = convert::receipt(&cases, &world)
        .ok_or_else(|| refused("Дело не входит в комплексный запрос", "a case of a complex request"))?;
    if cases.iter().any(|one| one.head().number.is_none()) {
        return Err(refused("Номер дела ещё присваивается", "cases that have got their numbers: try again"));
    }
    receipt.status_address = backend.form_renderer.status_address();
    receipt.printed = sheets::act(&world.directory, &case.head().office, &now(&backend, &context));
    let number = receipt.number.clone();
    let rendered = backend.render_form(Form::ComplexReceipt, "", receipt).await?;
    Ok(v1::RenderComplexReceiptResponse { meta, sheet: pages::numbered(&rendered.html, &number) })
}
