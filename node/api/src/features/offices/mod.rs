//! Handlers of `okno.v1.OfficeService`, which manages office servers and the tasks that conflicts from
//! offline work create.

pub mod convert;
pub mod link;
pub mod servers;

use crate::{
    access::scope::Scope,
    backend::{Backend, WriteRequest, unexpected_reply},
    call::{Call, NodeCall, NodeRead, NodeWrite, WriteCall},
    failure::{Failure, Result},
    offline::pass::{INVITATION_CHARACTERS, invitation_digest, normalize_invitation},
    rpc::Routes,
};
use okno_domain::{
    case::Case,
    directory::Role,
    entity::{Entity, EntityRef, Kind},
    office_sync::{Command, OfficeSync, OfflineAction, Reply},
    validators::expect_code,
};
use okno_infra::identity;
use okno_proto::v1::{self};

/// The default and maximum number of tasks on a page.
const PAGE: (u32, u32) = (50, 200);

/// Resolves and validates a user-typed office code.
fn office_code(backend: &Backend, typed: &str) -> Result<String> {
    let office = backend.resolve_office(typed);
    expect_code("office", &office, 32).map_err(Failure::Refused)?;
    Ok(office)
}

async fn sync_command(
    call: &WriteCall,
    office: &str,
    command: Command,
) -> Result<(Reply, Option<v1::WriteMeta>)> {
    let target = EntityRef { kind: Kind::Outpost, id: office_code(call, office)? };
    call.command_to::<OfficeSync>(target, command).await
}

/// Returns the offices whose servers the caller may see. Server records hold no personal data, so
/// administrators see all of them.
fn visible_offices(call: &Call) -> Result<Scope> {
    let (caller, world) = (call.caller(), call.query.world());
    let person = world.directory.person(&caller.id).filter(|_| caller.kind == identity::Kind::Operator);
    if caller.kind == identity::Kind::Admin || person.is_some_and(|person| person.role == Role::Administrator)
    {
        return Ok(Scope::All);
    }
    call.scope()
}

fn expect_visible(call: &Call, scope: &Scope, office: &str) -> Result<()> {
    call.check_scope(scope, office)
}

/// Registers the handlers of `okno.v1.OfficeService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .unary(invite_machine)
        .write(give_up_machine)
        .write(admit_machine)
        .unary(list_office_machines)
        .unary(list_office_tasks)
        .write(close_office_task);
}

async fn invite_machine(
    call: NodeCall,
    mut message: v1::InviteMachineRequest,
) -> Result<v1::InviteMachineResponse> {
    // Replace the secret with the cluster's digest of it, so that the stored request hash is not derived
    // directly from the secret.
    let typed = std::mem::take(&mut message.code);
    let (meta, code) = (message.meta.take(), invitation_digest(&typed));
    message.code = hex::encode(code);
    let request = WriteRequest::of(&call.context, meta, &message)?;
    if !INVITATION_CHARACTERS.contains(&normalize_invitation(&typed).chars().count()) {
        return Err(Failure::field(
            "code",
            "от 20 до 200 букв и цифр",
            "expected 20 to 200 letters and digits",
        ));
    }
    let command = Command::Invite { code, reserve: message.reserve };
    match sync_command(&call.with_request(request), &message.office, command).await? {
        (Reply::Generation(generation), meta) => Ok(v1::InviteMachineResponse { meta, generation }),
        (Reply::None, _) => Err(unexpected_reply()),
    }
}

async fn give_up_machine(
    call: NodeWrite,
    message: v1::GiveUpMachineRequest,
) -> Result<v1::GiveUpMachineResponse> {
    let (_, meta) = sync_command(&call, &message.office, Command::GiveUp).await?;
    Ok(v1::GiveUpMachineResponse { meta })
}

async fn admit_machine(
    call: NodeWrite,
    message: v1::AdmitMachineRequest,
) -> Result<v1::AdmitMachineResponse> {
    let command = Command::Admit { generation: message.generation };
    let (_, meta) = sync_command(&call, &message.office, command).await?;
    Ok(v1::AdmitMachineResponse { meta })
}

async fn list_office_machines(
    call: NodeRead,
    message: v1::ListOfficeMachinesRequest,
) -> Result<v1::ListOfficeMachinesResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let (scope, meta) = (visible_offices(&call)?, call.read_meta());
    let mut syncs = if message.office.trim().is_empty() {
        call.blocking_read(|| call.query.snapshot()?.office_syncs())?
    } else {
        let office = office_code(&call, &message.office)?;
        expect_visible(&call, &scope, &office)?;
        let sync = call.blocking_read(|| call.query.snapshot()?.office_sync(&office))?;
        if !sync.exists() {
            call.expect_office(&office).await?;
        }
        vec![sync]
    };
    syncs.retain(|sync| sync.exists() && scope.covers(sync.office()));
    let world = call.query.world();
    let offices = syncs.iter().map(|sync| convert::servers(sync, &world.directory)).collect();
    Ok(v1::ListOfficeMachinesResponse { meta, offices })
}

async fn list_office_tasks(
    call: NodeRead,
    message: v1::ListOfficeTasksRequest,
) -> Result<v1::ListOfficeTasksResponse> {
    let size = call.page(message.page_size, PAGE, &[], "")?.size;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let office = office_code(&call, &message.office)?;
    expect_visible(&call, &call.scope()?, &office)?;
    call.context.audit.access_granted();
    let (meta, world) = (call.read_meta(), call.query.world());
    let (sync, tasks) = call.blocking_read(|| {
        let snapshot = call.query.snapshot()?;
        let mut tasks = Vec::new();
        for task in snapshot.office_tasks(&office, message.after, size)? {
            let entry = &task.finding.entry;
            let case = match entry.deed {
                OfflineAction::Case(_) => snapshot.entity::<Case>(&entry.entity)?.map(|read| read.value),
                _ => None,
            };
            // An office server can report any case id, so ignore cases of other offices.
            let case = case.filter(|case| case.head().office == office);
            tasks.push(convert::task(&task, &office, case.as_ref(), &world, call.context.language));
        }
        Ok((snapshot.office_sync(&office)?, tasks))
    })?;
    if !sync.exists() {
        call.expect_office(&office).await?;
    }
    if let (Some(first), Some(last)) = (tasks.first(), tasks.last()) {
        call.record_read(&format!("outpost/{office} tasks {}-{}", first.number, last.number))?;
    } else {
        call.context.audit.nothing_disclosed()?;
    }
    Ok(v1::ListOfficeTasksResponse { meta, tasks, open: sync.head().tasks_open })
}

async fn close_office_task(
    call: NodeWrite,
    message: v1::CloseOfficeTaskRequest,
) -> Result<v1::CloseOfficeTaskResponse> {
    let command = Command::CloseTask { number: message.number, note: message.note };
    let (_, meta) = sync_command(&call, &message.office, command).await?;
    Ok(v1::CloseOfficeTaskResponse { meta })
}
