//! A case's open tasks on the wire, and the handler that closes one.

use super::task_texts::{advice, sentence};
use crate::{
    call::NodeWrite,
    failure::{Failure, Result},
    lookup::case_ref,
    wire::date_text,
};
use okno_domain::{
    case::{
        Case, GroupState, StepKind,
        ledger::{Command, custody::Item},
        todo::{Closable, Owner, Task},
    },
    catalogue::Dated,
    typed,
};
use okno_proto::v1::{self, CaseTaskKind as Kind, CaseTaskOwner};

const fn kind(task: &Task<'_>) -> Kind {
    match task {
        Task::Dispute => Kind::Dispute,
        Task::CheckAnswers => Kind::CheckAnswers,
        Task::Correct { .. } => Kind::Correct,
        Task::Ask { .. } => Kind::Ask,
        Task::SignAgain => Kind::SignAgain,
        Task::Inform => Kind::Inform,
        Task::Duplicate => Kind::Duplicate,
        Task::Settle(_) => Kind::Settle,
        Task::Loss(_) => Kind::Loss,
        Task::Request(_) => Kind::Request,
        Task::Accept(_) => Kind::Accept,
        Task::SendOn(_) => Kind::SendOn,
        Task::Resume => Kind::Resume,
        Task::StopWaiting => Kind::StopWaiting,
        Task::Send => Kind::Send,
        Task::Decide => Kind::Decide,
        Task::SignDecision => Kind::SignDecision,
        Task::Forward(_) => Kind::Forward,
        Task::Prepare => Kind::Prepare,
        Task::Call => Kind::Call,
        Task::EndStorage { .. } => Kind::EndStorage,
        Task::HandOut => Kind::HandOut,
        Task::Return(_) => Kind::Return,
        Task::Archive => Kind::Archive,
        Task::MoveMoney(_) => Kind::MoveMoney,
        Task::Bring(_) => Kind::Bring,
        Task::Provide { .. } => Kind::Provide,
        Task::Provided | Task::Enquire { .. } => Kind::Enquire,
        Task::ComeToSign => Kind::ComeToSign,
        Task::Pay(_) => Kind::Pay,
        Task::Collect(_) => Kind::Collect,
        Task::Reclaim(_) => Kind::Reclaim,
        Task::Answer(_) => Kind::Answer,
        Task::AskChannels(_) => Kind::AskChannels,
        Task::TakeSet => Kind::TakeSet,
        Task::Consider => Kind::Consider,
        Task::Issue => Kind::Issue,
        Task::SendBack(_) => Kind::SendBack,
        Task::Deliver(_) => Kind::Deliver,
        Task::Precede => Kind::Precede,
        Task::Unblock => Kind::Unblock,
    }
}

const fn owner(owner: Owner) -> CaseTaskOwner {
    match owner {
        Owner::Head => CaseTaskOwner::Head,
        Owner::Clerk => CaseTaskOwner::Clerk,
        Owner::Applicant => CaseTaskOwner::Applicant,
        Owner::Authority => CaseTaskOwner::Authority,
        Owner::Other => CaseTaskOwner::Other,
    }
}

/// Returns the step by which a clerk does a task, or records that its owner has done it.
fn step(case: &Case, task: &Task<'_>) -> Option<StepKind> {
    Some(match task {
        Task::Accept(step) => *step,
        Task::Resume => StepKind::Resume,
        Task::Settle(_) => StepKind::InteragencyAnswered,
        Task::Send => StepKind::SendToAuthority,
        Task::Decide | Task::Consider => StepKind::ReceiveResult,
        Task::Prepare => StepKind::MakeReady,
        Task::EndStorage { to_authority: false } => StepKind::MarkUnclaimed,
        Task::HandOut | Task::Issue => StepKind::Issue,
        Task::Archive => StepKind::Archive,
        Task::Request(owed) if owed.obstacle.is_some() => StepKind::RequestInteragency,
        Task::Answer(request) if case.exchanges().all(|one| one.number != request.number) => {
            StepKind::InteragencyAnswered
        }
        _ => return None,
    })
}

/// Returns a task without its sentences, which may quote what people have typed. It is enough for a row of a list.
pub(crate) fn brief(case: &Case, task: &Task<'_>) -> v1::CaseTask {
    let papers: &[Item] = match task {
        Task::SendOn(items)
        | Task::Loss(items)
        | Task::Return(items)
        | Task::Collect(items)
        | Task::SendBack(items) => items,
        Task::Duplicate => &[Item::Result],
        _ => &[],
    };
    v1::CaseTask {
        kind: kind(task).into(),
        owner: owner(task.owner()).into(),
        last_day: date_text(case.last_day(task)),
        step: step(case, task).map_or("", StepKind::name).to_owned(),
        subject: match task {
            Task::Request(owed) => owed.kind.code.clone(),
            Task::AskChannels(group) => group.code.clone(),
            Task::Send
                if case.sending().is_some_and(|(_, state)| matches!(state, GroupState::Satisfied { .. })) =>
            {
                "channel".to_owned()
            }
            Task::Send | Task::EndStorage { .. } => case
                .placement()
                .filter(|own| own.stands.holds())
                .map(|own| own.transfer.clone())
                .unwrap_or_default(),
            Task::Ask { party, fact } => format!("applicants[{party}].{}", fact.field()),
            Task::Forward(office) | Task::Deliver(office) => (*office).to_owned(),
            _ => String::new(),
        },
        papers: papers.iter().map(|item| case.document_of(*item).map_or(0, |one| one.number)).collect(),
        closable: task.closable().is_some(),
        occasion: task.closable().map_or(0, |closable| case.closing(closable).occasion),
        text: None,
        advice: None,
    }
}

pub(crate) fn described(case: &Case, task: &Task<'_>, catalogue: Dated<'_>) -> v1::CaseTask {
    v1::CaseTask {
        text: Some(sentence(case, task, catalogue)),
        advice: advice(case, task, catalogue),
        ..brief(case, task)
    }
}

/// Leaves only what the applicant must do.
pub(crate) fn for_applicant(mut owed: v1::Obligations) -> v1::Obligations {
    owed.tasks.retain(|task| task.owner() == CaseTaskOwner::Applicant);
    owed
}

pub(super) async fn close(
    call: NodeWrite,
    message: v1::CloseCaseTaskRequest,
) -> Result<v1::CloseCaseTaskResponse> {
    let task = match message.kind() {
        Kind::Correct => Closable::Correct,
        Kind::Ask => Closable::Ask,
        Kind::SignAgain => Closable::SignAgain,
        Kind::Call => Closable::Call,
        Kind::Inform => Closable::Inform,
        Kind::Loss => Closable::Loss,
        _ => {
            return Err(Failure::field(
                "kind",
                "эта задача закроется сама, когда будет выполнена",
                "expected the kind of a closable task: any other ends when it is done",
            ));
        }
    };
    let command = Command::CloseTask { task, note: typed::line(&message.note), seen: message.occasion };
    let (_, meta) = call.command_to::<Case>(case_ref(&message.case_id)?, command.into()).await?;
    Ok(v1::CloseCaseTaskResponse { meta })
}
