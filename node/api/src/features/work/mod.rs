//! Handlers of `okno.v1.WorkService`: work lists, assignment and comments (R-C13).

pub(crate) mod convert;
mod list;

use super::cases::convert::summary;
use crate::{
    backend::{Backend, WriteRequest, unexpected_reply},
    failure::Failure,
    lookup::case_ref,
    middleware::CallContext,
    node_backend::NodeBackend,
    rpc::Routes,
    wire::required,
};
use okno_domain::{
    case::{Case, Command, Reply, work},
    time::local_date,
    typed,
};
use okno_proto::v1;
use std::{cmp::Reverse, sync::Arc};

/// The maximum number of unread comments in a list.
const UNREAD_MAX: usize = 20;

/// Registers the handlers of `okno.v1.WorkService`.
pub fn routes(routes: &mut Routes) {
    routes.offline().unary(list::list_work).unary(list_comments).unary(list_unread_comments);
    routes.online().write(assign_case).write(add_comment).write(mark_comment_read);
}

/// Resolves a person's id as it was typed. An empty id stays empty.
fn person_id(backend: &Backend, text: &str) -> String {
    if text.trim().is_empty() { String::new() } else { backend.resolve_person(&typed::code(text)) }
}

async fn assign_case(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::AssignCaseRequest,
) -> Result<v1::AssignCaseResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    let command = Command::Work(Box::new(work::Command::Assign {
        officer: person_id(&backend, required("officer", &message.officer)?),
        expected: message.expected_officer.map(|id| person_id(&backend, &id)),
        even_if_absent: message.even_if_absent,
    }));
    match backend.command_to::<Case>(&context, request, target, command).await? {
        (Reply::TakenOver { officer, before }, meta) => {
            Ok(v1::AssignCaseResponse { meta, officer, officer_before: before })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn add_comment(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::AddCommentRequest,
) -> Result<v1::AddCommentResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    let addressee = person_id(&backend, &message.addressee);
    let command = Command::Work(Box::new(work::Command::Comment { text: message.text, addressee }));
    let (_, meta) = backend.command_to::<Case>(&context, request, target, command).await?;
    Ok(v1::AddCommentResponse { meta })
}

async fn mark_comment_read(
    backend: Arc<NodeBackend>,
    context: CallContext,
    request: WriteRequest,
    message: v1::MarkCommentReadRequest,
) -> Result<v1::MarkCommentReadResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    let command = Command::Work(Box::new(work::Command::MarkRead { comment: message.number }));
    let (_, meta) = backend.command_to::<Case>(&context, request, target, command).await?;
    Ok(v1::MarkCommentReadResponse { meta })
}

async fn list_comments(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::ListCommentsRequest,
) -> Result<v1::ListCommentsResponse, Failure> {
    let target = case_ref(&message.case_id)?;
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let case = backend.readable_case(&context, &target.id)?;
    let world = backend.query.world();
    let comments = case.value.comments().map(|comment| convert::comment(comment, &world.directory)).collect();
    Ok(v1::ListCommentsResponse { meta: backend.read_meta_at(case.applied_index), comments })
}

async fn list_unread_comments(
    backend: Arc<Backend>,
    context: CallContext,
    message: v1::ListUnreadCommentsRequest,
) -> Result<v1::ListUnreadCommentsResponse, Failure> {
    backend.read_barrier(&context, message.read.as_ref()).await?;
    let scope = backend.scope(&context)?;
    let readable = |case: &Case| scope.covers_case(case);
    context.audit.access_granted();
    let (meta, world, caller) = (backend.read_meta(), backend.query.world(), &*context.caller().id);
    let directory = &world.directory;
    let office = directory.person(caller).and_then(|person| directory.office(person.offices.first()?));
    let today = local_date(backend.platform.now_ms(), office.map_or(0, |office| office.utc_offset_minutes));
    let mut found = Vec::new();
    for addressee in directory.substituted_by(caller, today).chain([caller]) {
        found.extend(backend.blocking_read(|| {
            backend.query.snapshot()?.unread_comments(addressee, UNREAD_MAX + 1, readable)
        })?);
    }
    if found.is_empty() {
        context.audit.nothing_disclosed()?;
    } else {
        backend.record_read(&context, "list unread comments")?;
    }
    found.sort_by_key(|(_, comment)| Reverse(comment.at_ms));
    let comments = found.iter().take(UNREAD_MAX).map(|(case, comment)| v1::UnreadComment {
        case: Some(summary(case)),
        comment: Some(convert::comment(comment, directory)),
    });
    Ok(v1::ListUnreadCommentsResponse {
        meta,
        comments: comments.collect(),
        truncated: found.len() > UNREAD_MAX,
    })
}
