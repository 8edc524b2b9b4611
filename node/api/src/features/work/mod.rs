//! Handlers of `okno.v1.WorkService`: work lists, assignment and comments (R-C13).

pub(crate) mod convert;
mod list;
mod queues;

use super::cases::convert::summary;
use crate::{
    backend::{Backend, unexpected_reply},
    call::{NodeWrite, ReadCall},
    failure::Result,
    lookup::case_ref,
    rpc::Routes,
    wire::required,
};
use okno_domain::{
    case::{Case, Command, Reply, work},
    time::local_date,
    typed,
};
use okno_proto::v1;
use std::cmp::Reverse;

/// The maximum number of unread comments in a list.
const UNREAD_MAX: usize = 20;

/// Registers the handlers of `okno.v1.WorkService`.
pub fn routes(routes: &mut Routes) {
    routes
        .offline()
        .unary(list::list_work)
        .unary(queues::count_work)
        .unary(list_comments)
        .unary(list_unread_comments);
    routes.online().write(assign_case).write(add_comment).write(mark_comment_read);
}

/// Resolves a person's id as it was typed. An empty id stays empty.
fn person_id(backend: &Backend, text: &str) -> String {
    if text.trim().is_empty() { String::new() } else { backend.resolve_person(&typed::code(text)) }
}

async fn assign_case(call: NodeWrite, message: v1::AssignCaseRequest) -> Result<v1::AssignCaseResponse> {
    let target = case_ref(&message.case_id)?;
    let command = Command::Work(Box::new(work::Command::Assign {
        officer: person_id(&call, required("officer", &message.officer)?),
        expected: message.expected_officer.map(|id| person_id(&call, &id)),
        even_if_absent: message.even_if_absent,
    }));
    match call.command_to::<Case>(target, command).await? {
        (Reply::TakenOver { officer, before }, meta) => {
            Ok(v1::AssignCaseResponse { meta, officer, officer_before: before })
        }
        _ => Err(unexpected_reply()),
    }
}

async fn add_comment(call: NodeWrite, message: v1::AddCommentRequest) -> Result<v1::AddCommentResponse> {
    let target = case_ref(&message.case_id)?;
    let addressee = person_id(&call, &message.addressee);
    let command = Command::Work(Box::new(work::Command::Comment { text: message.text, addressee }));
    let (_, meta) = call.command_to::<Case>(target, command).await?;
    Ok(v1::AddCommentResponse { meta })
}

async fn mark_comment_read(
    call: NodeWrite,
    message: v1::MarkCommentReadRequest,
) -> Result<v1::MarkCommentReadResponse> {
    let target = case_ref(&message.case_id)?;
    let command = Command::Work(Box::new(work::Command::MarkRead { comment: message.number }));
    let (_, meta) = call.command_to::<Case>(target, command).await?;
    Ok(v1::MarkCommentReadResponse { meta })
}

async fn list_comments(call: ReadCall, message: v1::ListCommentsRequest) -> Result<v1::ListCommentsResponse> {
    let target = case_ref(&message.case_id)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let case = call.readable_case(&target.id)?;
    let world = call.query.world();
    let comments = case.value.comments().map(|comment| convert::comment(comment, &world.directory)).collect();
    Ok(v1::ListCommentsResponse { meta: call.read_meta_at(case.applied_index), comments })
}

async fn list_unread_comments(
    call: ReadCall,
    message: v1::ListUnreadCommentsRequest,
) -> Result<v1::ListUnreadCommentsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let scope = call.scope()?;
    let readable = |case: &Case| scope.covers_case(case);
    call.context.audit.access_granted();
    let (meta, world, caller) = (call.read_meta(), call.query.world(), &*call.caller().id);
    let directory = &world.directory;
    let office = directory.person(caller).and_then(|person| directory.office(person.offices.first()?));
    let today = local_date(call.platform.now_ms(), office.map_or(0, |office| office.utc_offset_minutes));
    let mut found = Vec::new();
    for addressee in directory.substituted_by(caller, today).chain([caller]) {
        found.extend(
            call.blocking_read(|| {
                call.query.snapshot()?.unread_comments(addressee, UNREAD_MAX + 1, readable)
            })?,
        );
    }
    if found.is_empty() {
        call.context.audit.nothing_disclosed()?;
    } else {
        call.record_read("list unread comments")?;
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
