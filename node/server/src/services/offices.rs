//! `okno.v1.OfficeService`: offices' own machines, and the tasks that their work alone has left.

use super::{
    backend::{Backend, WriteRequest, wrong_reply},
    scope::Scope,
};
use crate::{
    convert::offices,
    failure::Failure,
    front::CallContext,
    identity,
    office::{INVITATION_CHARACTERS, invitation, invitation_letters},
};
use okno_domain::{
    case::Case,
    directory::Role,
    entity::{Entity, EntityRef, Kind},
    outpost::{Command, Deed, Outpost, Reply},
    validators::expect_code,
};
use okno_proto::v1::{self, office_service_server::OfficeService};
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Tasks on a page: unless asked otherwise, and at most.
const PAGE: (u32, u32) = (50, 200);

pub struct Offices(pub Arc<Backend>);

/// The code of an office as somebody typed it.
fn code_of(backend: &Backend, typed: &str) -> Result<String, Failure> {
    let office = backend.office_typed(typed);
    expect_code("office", &office, 32).map_err(Failure::Refused)?;
    Ok(office)
}

async fn give(
    backend: &Backend,
    context: &CallContext,
    request: WriteRequest,
    office: &str,
    command: Command,
) -> Result<(Reply, Option<v1::WriteMeta>), Failure> {
    let target = EntityRef { kind: Kind::Outpost, id: code_of(backend, office)? };
    backend.command_to::<Outpost>(context, request, target, command).await
}

/// Whose machines the caller sees. They hold nothing personal, so administrators see them, too.
fn sight(backend: &Backend, context: &CallContext) -> Result<Scope, Failure> {
    let (caller, world) = (context.caller(), backend.query.world());
    let person = world.directory.person(&caller.id).filter(|_| caller.kind == identity::Kind::Operator);
    if person.is_some_and(|person| person.role == Role::Administrator) {
        return Ok(Scope::All);
    }
    backend.scope(context)
}

fn expect_seen(backend: &Backend, context: &CallContext, scope: &Scope, office: &str) -> Result<(), Failure> {
    scope.check(office).inspect_err(|failure| backend.record_denial(context, failure.reason()))
}

#[tonic::async_trait]
impl OfficeService for Offices {
    async fn invite_machine(
        &self,
        request: Request<v1::InviteMachineRequest>,
    ) -> Result<Response<v1::InviteMachineResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::InviteMachineRequest| async move {
            // The secret stays out of the digest by which the request is remembered; the cluster's own digest of it is in.
            let typed = std::mem::take(&mut message.code);
            let (meta, code) = (message.meta.take(), invitation(&typed));
            message.code = hex::encode(code);
            let request = WriteRequest::of(&context, meta, &message)?;
            if !INVITATION_CHARACTERS.contains(&invitation_letters(&typed).chars().count()) {
                return Err(Failure::field(
                    "code",
                    "от 20 до 200 букв и цифр",
                    "expected 20 to 200 letters and digits",
                ));
            }
            let command = Command::Invite { code, reserve: message.reserve };
            match give(&backend, &context, request, &message.office, command).await? {
                (Reply::Generation(generation), meta) => Ok(v1::InviteMachineResponse { meta, generation }),
                (Reply::None, _) => Err(wrong_reply()),
            }
        };
        self.0.handle(request, handler).await
    }

    async fn give_up_machine(
        &self,
        request: Request<v1::GiveUpMachineRequest>,
    ) -> Result<Response<v1::GiveUpMachineResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::GiveUpMachineRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let (_, meta) = give(&backend, &context, request, &message.office, Command::GiveUp).await?;
            Ok(v1::GiveUpMachineResponse { meta })
        };
        self.0.handle(request, handler).await
    }

    async fn admit_machine(
        &self,
        request: Request<v1::AdmitMachineRequest>,
    ) -> Result<Response<v1::AdmitMachineResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::AdmitMachineRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let command = Command::Admit { generation: message.generation };
            let (_, meta) = give(&backend, &context, request, &message.office, command).await?;
            Ok(v1::AdmitMachineResponse { meta })
        };
        self.0.handle(request, handler).await
    }

    async fn list_office_machines(
        &self,
        request: Request<v1::ListOfficeMachinesRequest>,
    ) -> Result<Response<v1::ListOfficeMachinesResponse>, Status> {
        let handler = |backend: Arc<Backend>,
                       context: CallContext,
                       message: v1::ListOfficeMachinesRequest| async move {
            backend.read_point(&context, message.read.as_ref()).await?;
            let (scope, meta) = (sight(&backend, &context)?, backend.read_meta());
            let mut outposts = if message.office.trim().is_empty() {
                backend.long_read(|| backend.query.snapshot()?.outposts())?
            } else {
                let office = code_of(&backend, &message.office)?;
                expect_seen(&backend, &context, &scope, &office)?;
                let outpost = backend.long_read(|| backend.query.snapshot()?.outpost(&office))?;
                if !outpost.exists() {
                    backend.expect_office(&context, &office).await?;
                }
                vec![outpost]
            };
            outposts.retain(|outpost| outpost.exists() && scope.covers(outpost.office()));
            let world = backend.query.world();
            let offices =
                outposts.iter().map(|outpost| offices::machines(outpost, &world.directory)).collect();
            Ok(v1::ListOfficeMachinesResponse { meta, offices })
        };
        self.0.handle(request, handler).await
    }

    async fn list_office_tasks(
        &self,
        request: Request<v1::ListOfficeTasksRequest>,
    ) -> Result<Response<v1::ListOfficeTasksResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, message: v1::ListOfficeTasksRequest| async move {
            let size = backend.page(&context, message.page_size, PAGE, &[], "")?.size;
            backend.read_point(&context, message.read.as_ref()).await?;
            let office = code_of(&backend, &message.office)?;
            expect_seen(&backend, &context, &backend.scope(&context)?, &office)?;
            let (meta, world) = (backend.read_meta(), backend.query.world());
            let (outpost, tasks) = backend.long_read(|| {
                let snapshot = backend.query.snapshot()?;
                let mut tasks = Vec::new();
                for task in snapshot.office_tasks(&office, message.after, size)? {
                    let entry = &task.finding.entry;
                    let case = match entry.deed {
                        Deed::Case(_) => snapshot.entity::<Case>(&entry.entity)?.map(|read| read.value),
                        _ => None,
                    };
                    // A machine may name any id.
                    let case = case.filter(|case| case.head().office == office);
                    tasks.push(offices::task(&task, &office, case.as_ref(), &world, context.language));
                }
                Ok((snapshot.outpost(&office)?, tasks))
            })?;
            if !outpost.exists() {
                backend.expect_office(&context, &office).await?;
            }
            if let (Some(first), Some(last)) = (tasks.first(), tasks.last()) {
                backend.record_read(
                    &context,
                    &format!("outpost/{office} tasks {}-{}", first.number, last.number),
                )?;
            }
            Ok(v1::ListOfficeTasksResponse { meta, tasks, open: outpost.head().tasks_open })
        };
        self.0.handle(request, handler).await
    }

    async fn close_office_task(
        &self,
        request: Request<v1::CloseOfficeTaskRequest>,
    ) -> Result<Response<v1::CloseOfficeTaskResponse>, Status> {
        let handler = |backend: Arc<Backend>,
                       context: CallContext,
                       mut message: v1::CloseOfficeTaskRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let command = Command::CloseTask { number: message.number, note: message.note };
            let (_, meta) = give(&backend, &context, request, &message.office, command).await?;
            Ok(v1::CloseOfficeTaskResponse { meta })
        };
        self.0.handle(request, handler).await
    }
}
