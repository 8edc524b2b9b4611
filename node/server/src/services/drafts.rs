//! `okno.v1.DraftService`.

use super::backend::{Backend, WriteRequest, wrong_reply};
use crate::{
    convert::{required, timestamp},
    failure::Failure,
    front::CallContext,
};
use okno_domain::{
    draft::{Command, Draft, Reply, draft_id},
    entity::{EntityRef, Kind},
    exchange::Content,
    validators::expect_code,
};
use okno_proto::v1::{self, draft_service_server::DraftService};
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Characters of a name.
const NAME_MAX: usize = 64;

pub struct Drafts(pub Arc<Backend>);

fn target(office: &str, name: &str) -> Result<EntityRef, Failure> {
    expect_code("office", office, 32).map_err(Failure::Refused)?;
    required("name", name)?;
    if name.chars().count() > NAME_MAX {
        return Err(Failure::field("name", "не длиннее 64 знаков", "expected at most 64 characters"));
    }
    Ok(EntityRef { kind: Kind::Draft, id: draft_id(office, name) })
}

#[tonic::async_trait]
impl DraftService for Drafts {
    async fn put_draft(
        &self,
        request: Request<v1::PutDraftRequest>,
    ) -> Result<Response<v1::PutDraftResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::PutDraftRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let target = target(&backend.office_typed(&message.office), &message.name)?;
            let command = Command::Put { text: Content(message.text.to_vec()), revision: message.revision };
            match backend.command_to::<Draft>(&context, request, target, command).await? {
                (Reply::Revision(revision), meta) => Ok(v1::PutDraftResponse { meta, revision }),
                _ => Err(wrong_reply()),
            }
        };
        self.0.handle(request, handler).await
    }

    async fn get_draft(
        &self,
        request: Request<v1::GetDraftRequest>,
    ) -> Result<Response<v1::GetDraftResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::GetDraftRequest| async move {
            message.office = backend.office_typed(&message.office);
            let target = target(&message.office, &message.name)?;
            backend.read_point(&context, message.read.as_ref()).await?;
            backend
                .scope(&context)?
                .check(&message.office)
                .inspect_err(|failure| backend.record_denial(&context, failure.reason()))?;
            backend.ground.holds(&message.office)?;
            let mut answer = v1::GetDraftResponse { meta: backend.read_meta(), ..Default::default() };
            let snapshot = backend.query.snapshot().map_err(|error| backend.unreadable(error))?;
            let found = snapshot.entity::<Draft>(&target.id).map_err(|error| backend.unreadable(error))?;
            let Some(draft) = found else { return Ok(answer) };
            let head = draft.value.head();
            answer.revision = head.revision;
            if let Some(text) = &head.text {
                backend.record_read(&context, &target.to_string())?;
                let text = snapshot.body(text).map_err(|error| backend.unreadable(error))?;
                answer.text = text.unwrap_or_default();
                answer.changed_at = timestamp(head.changed_ms);
                answer.changed_by.clone_from(&head.changed_by);
            }
            Ok(answer)
        };
        self.0.handle(request, handler).await
    }

    async fn remove_draft(
        &self,
        request: Request<v1::RemoveDraftRequest>,
    ) -> Result<Response<v1::RemoveDraftResponse>, Status> {
        let handler = |backend: Arc<Backend>, context: CallContext, mut message: v1::RemoveDraftRequest| async move {
            let meta = message.meta.take();
            let request = WriteRequest::of(&context, meta, &message)?;
            let target = target(&backend.office_typed(&message.office), &message.name)?;
            let (_, meta) = backend.command_to::<Draft>(&context, request, target, Command::Remove).await?;
            Ok(v1::RemoveDraftResponse { meta })
        };
        self.0.handle(request, handler).await
    }
}
