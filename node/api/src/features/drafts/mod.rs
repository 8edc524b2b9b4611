//! Handlers of `okno.v1.DraftService`, which stores an office's unfinished input as named drafts.

use crate::{
    backend::unexpected_reply,
    call::{ReadCall, WriteCall},
    failure::{Failure, Result},
    rpc::Routes,
    wire::{required, timestamp},
};
use okno_domain::{
    draft::{Command, Draft, Reply, draft_id, expect_quota, is_finished},
    entity::{EntityRef, Kind},
    exchange::Content,
    validators::expect_code,
};
use okno_proto::v1::{self};

/// The maximum length of a draft's name, in characters.
const NAME_MAX: usize = 64;

fn target(office: &str, name: &str) -> Result<EntityRef> {
    // The drafts of services belong to no office.
    if !office.is_empty() {
        expect_code("office", office, 32).map_err(Failure::Refused)?;
    }
    required("name", name)?;
    if name.chars().count() > NAME_MAX {
        return Err(Failure::field("name", "не длиннее 64 знаков", "expected at most 64 characters"));
    }
    Ok(EntityRef { kind: Kind::Draft, id: draft_id(office, name) })
}

/// Registers the handlers of `okno.v1.DraftService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().write(put_draft).unary(get_draft).write(remove_draft);
}

async fn put_draft(call: WriteCall, message: v1::PutDraftRequest) -> Result<v1::PutDraftResponse> {
    let target = target(&call.resolve_office(&message.office), &message.name)?;
    if call.query.world().directory.is_strict() && !is_finished(&message.text) {
        let others =
            call.blocking_read(|| call.query.snapshot()?.draft_sizes(&call.caller().id, &target.id))?;
        expect_quota(&message.office, &others, message.text.len() as u64).map_err(Failure::Refused)?;
    }
    let command = Command::Put { text: Content(message.text.to_vec()), revision: message.revision };
    match call.command_to::<Draft>(target, command).await? {
        (Reply::Revision(revision), meta) => Ok(v1::PutDraftResponse { meta, revision }),
        _ => Err(unexpected_reply()),
    }
}

async fn get_draft(call: ReadCall, mut message: v1::GetDraftRequest) -> Result<v1::GetDraftResponse> {
    message.office = call.resolve_office(&message.office);
    let target = target(&message.office, &message.name)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    if message.office.is_empty() {
        call.expect_service_editor()?;
        call.context.audit.access_granted();
    } else {
        call.check_scope(&call.scope()?, &message.office)?;
    }
    call.platform.expect_replicated(&message.office)?;
    let mut response = v1::GetDraftResponse { meta: call.read_meta(), ..Default::default() };
    let snapshot = call.query.snapshot().map_err(|error| call.storage_failure(error))?;
    let found = snapshot.entity::<Draft>(&target.id).map_err(|error| call.storage_failure(error))?;
    let Some(draft) = found else {
        call.context.audit.nothing_disclosed()?;
        return Ok(response);
    };
    let head = draft.value.head();
    response.revision = head.revision;
    if let Some(text) = &head.text {
        if message.office.is_empty() {
            call.context.audit.nothing_disclosed()?;
        } else {
            call.record_read(&target.to_string())?;
        }
        let text = snapshot.body(text).map_err(|error| call.storage_failure(error))?;
        response.text = text.unwrap_or_default();
        response.changed_at = timestamp(head.changed_ms);
        response.changed_by.clone_from(&head.changed_by);
    } else {
        call.context.audit.nothing_disclosed()?;
    }
    Ok(response)
}

async fn remove_draft(call: WriteCall, message: v1::RemoveDraftRequest) -> Result<v1::RemoveDraftResponse> {
    let target = target(&call.resolve_office(&message.office), &message.name)?;
    let (_, meta) = call.command_to::<Draft>(target, Command::Remove).await?;
    Ok(v1::RemoveDraftResponse { meta })
}
