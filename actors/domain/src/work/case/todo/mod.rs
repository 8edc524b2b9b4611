//! What a case still needs, and from whom (ADR 0034).
//!
//! [`Case::todo`] is the only place that decides this. Buttons, tags, "complete", the applicant's advice and the queues read it.
//!
//! Invariants:
//!
//! - The list is computed from the case and the catalogue. Only the end of a task that leaves no other trace is stored (`closing`).
//! - Tasks add no refusal. A step that skips one succeeds with the warning `TASK_SKIPPED`.
//! - A case that is not archived has a task.

mod centre;
mod closing;
mod others;
mod queues;

pub use closing::{Closable, Closed};
pub use queues::{Queue, Queued};

use crate::{
    case::{Case, InteragencyRequest, State, StepKind, ledger::custody::Item, required::Owed, set::Medium},
    catalogue::{Dated, DocumentKind, GroupSpec},
    entity::Context,
    level,
    refusal::TASK_SKIPPED,
    transfer::LineStatus,
};
use jiff::civil::Date;
use okno_application::rules::PartyFact;

/// Who must act.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner {
    Head,
    Clerk,
    Applicant,
    Authority,
    /// A courier, a colleague, a program or another case.
    Other,
}

/// One thing that a case needs. [`Case::todo`] lists the centre's tasks first, then the applicant's, and then those of others.
#[derive(Debug, Clone)]
pub enum Task<'a> {
    /// Decide whose a payment is that another case has too.
    Dispute,
    /// Save the answers again, because they may be about a party that has left.
    CheckAnswers,
    /// Put right what the authority has returned the case for.
    Correct {
        reason: &'a str,
    },
    /// Ask the party at this position, from 0, for a fact that the service's rules use.
    Ask {
        party: usize,
        fact: PartyFact,
    },
    /// Have the application signed again, because its data has changed since.
    SignAgain,
    /// Tell the authority, or check its decision, because the data has changed since the signed application left.
    Inform,
    /// Get another copy of a result that is lost.
    Duplicate,
    /// Tell the applicant that these originals are lost, and agree on their replacement.
    Loss(Vec<Item>),
    /// Record the applicant's answer to this request, if the document that has come since is enough.
    Settle(&'a InteragencyRequest),
    /// Send a request that the service's rules require.
    Request(Owed<'a>),
    /// End the draft with this step.
    Accept(StepKind),
    /// Send these papers after their set.
    SendOn(Vec<Item>),
    Resume,
    /// Go on without an earlier case of a complex request, which has ended without a result, or withdraw this one.
    StopWaiting,
    /// Pass the set to the authority.
    Send,
    /// Make the centre's own decision.
    Decide,
    SignDecision,
    /// Put the papers on a register to this office.
    Forward(&'a str),
    /// Make the result ready for its hand-out.
    Prepare,
    /// Telephone the applicant, whom no invitation has reached.
    Call,
    /// End the storage of a result that nobody has collected. With `to_authority`, it goes back on a register.
    EndStorage {
        to_authority: bool,
    },
    HandOut,
    /// Give these originals back.
    Return(Vec<Item>),
    Archive,
    /// Move an annulled case's money to the right case, or refund it.
    MoveMoney(u64),

    Bring(Vec<&'a DocumentKind>),
    /// Do what a suspension, a review or a request names. `what` is empty if a suspension names nothing.
    Provide {
        what: &'a str,
        until: Option<Date>,
    },
    /// A document has come since the applicant was asked for something. Nobody has said yet whether it is enough.
    Provided,
    /// Ask the office what a returned or blocked case needs. There is no reason if it was written for the centre alone.
    Enquire {
        reason: Option<&'a str>,
    },
    ComeToSign,
    Pay(u64),
    /// Come for the result, for originals, or for both.
    Collect(Vec<Item>),
    /// Apply for the refund of this sum.
    Reclaim(u64),

    /// Answer this request.
    Answer(&'a InteragencyRequest),
    /// Send a mandatory group of requests, which only a program can do.
    AskChannels(&'a GroupSpec),
    /// Confirm the set that a channel is delivering.
    TakeSet,
    /// Decide the case, or correct a misprinted result.
    Consider,
    /// Hand out the decision, which the authority does itself on this route.
    Issue,
    /// Send these papers to the centre. Without any, it is the folder.
    SendBack(Vec<Item>),
    /// Carry the papers to this office.
    Deliver(&'a str),
    /// Finish the earlier cases of a complex request.
    Precede,
    /// Settle the person's request that blocks the case.
    Unblock,
}

impl Task<'_> {
    pub const fn owner(&self) -> Owner {
        match self {
            Self::Dispute => Owner::Head,
            Self::CheckAnswers
            | Self::Correct { .. }
            | Self::Ask { .. }
            | Self::SignAgain
            | Self::Inform
            | Self::Duplicate
            | Self::Loss(_)
            | Self::Settle(_)
            | Self::Request(_)
            | Self::Accept(_)
            | Self::SendOn(_)
            | Self::Resume
            | Self::StopWaiting
            | Self::Send
            | Self::Decide
            | Self::SignDecision
            | Self::Forward(_)
            | Self::Prepare
            | Self::Call
            | Self::EndStorage { .. }
            | Self::HandOut
            | Self::Return(_)
            | Self::Archive
            | Self::MoveMoney(_) => Owner::Clerk,
            Self::Bring(_)
            | Self::Provide { .. }
            | Self::Provided
            | Self::Enquire { .. }
            | Self::ComeToSign
            | Self::Pay(_)
            | Self::Collect(_)
            | Self::Reclaim(_) => Owner::Applicant,
            Self::Answer(request) if request.internal.is_some() => Owner::Other,
            Self::Answer(_) | Self::TakeSet | Self::Consider | Self::Issue | Self::SendBack(_) => {
                Owner::Authority
            }
            Self::AskChannels(_) | Self::Deliver(_) | Self::Precede | Self::Unblock => Owner::Other,
        }
    }

    /// Returns the name of a task that must be done before the case is passed on or decided, and `None` for any other.
    /// A disputed payment counts as unpaid, and an unpaid fee holds no case back.
    const fn precondition(&self) -> Option<&'static str> {
        match self {
            Self::CheckAnswers => Some("check-answers"),
            Self::Correct { .. } => Some("correct"),
            Self::Ask { .. } => Some("ask"),
            Self::SignAgain => Some("sign-again"),
            Self::Request(_) => Some("request"),
            _ => None,
        }
    }
}

impl Case {
    /// Returns the open tasks. Each owner's come in the order in which they are to be done.
    pub fn todo<'a>(&'a self, catalogue: Dated<'a>) -> Vec<Task<'a>> {
        if self.root.opened.is_none() {
            return Vec::new();
        }
        let mut tasks = self.centres_tasks(catalogue);
        tasks.extend(self.applicants_tasks(catalogue));
        tasks.extend(self.others_tasks(catalogue));
        if self.is_blocked() {
            // A blocked case allows nothing but the return of its papers.
            tasks.retain(|task| matches!(task, Task::Return(_)) || task.owner() == Owner::Applicant);
            let count = tasks.len();
            tasks.retain(|task| match task {
                Task::Collect(papers) => !papers.contains(&Item::Result),
                _ => matches!(task, Task::Return(_) | Task::Reclaim(_)),
            });
            // The applicant would come in vain for anything else.
            tasks.extend((tasks.len() < count).then_some(Task::Enquire { reason: None }));
            tasks.push(Task::Unblock);
        }
        tasks
    }

    /// Returns the tasks that keep the case from being complete for a register, apart from the gaps of its set.
    /// Below feature level 12 nobody can close a task, so one that may need this holds nothing up.
    pub fn tasks_before_sending<'a>(&'a self, catalogue: Dated<'a>, level: u32) -> Vec<Task<'a>> {
        let mut tasks = self.centres_tasks(catalogue);
        tasks.retain(|task| self.awaits_transfer() && task.precondition().is_some());
        tasks.retain(|task| level::allows(level, level::TASKS) || task.closable().is_none());
        tasks
    }

    /// Returns the task to bring documents, if the case is on a register as complete, and has lacked one since.
    pub fn gap_since_listing<'a>(&'a self, catalogue: Dated<'a>) -> Option<Task<'a>> {
        self.placement().filter(|own| own.stands == LineStatus::Listed && own.reason.is_empty())?;
        let service = self.service(catalogue)?;
        let gaps = self.set(service, Medium::Paper).gaps;
        let kinds = Vec::from_iter(gaps.iter().filter_map(|gap| service.document(&gap.kind)));
        (!kinds.is_empty()).then_some(Task::Bring(kinds))
    }

    /// Returns the last day for a task, if it has one.
    pub fn last_day(&self, task: &Task<'_>) -> Option<Date> {
        let decision_day = self.root.due.as_ref().map(|due| due.deadlines.execution.date);
        match task {
            Task::Provide { until, .. } => *until,
            Task::Bring(_) | Task::ComeToSign => self.documents_due(),
            Task::Send => self.transfer_due(),
            _ if task.precondition().is_some() && self.state().term_runs() => self.documents_due(),
            Task::Decide | Task::Consider => decision_day.filter(|_| self.state().term_runs()),
            Task::SignDecision | Task::Forward(_) | Task::Prepare if self.state().term_runs() => {
                self.root.deadline().map(|deadline| deadline.date)
            }
            Task::Answer(request) => request.internal.as_ref().map(|internal| internal.due),
            _ => None,
        }
    }

    /// Returns a warning for each task that a step leaves undone.
    pub(crate) fn skipped_tasks(&self, step: StepKind, context: &Context<'_>) -> Vec<String> {
        if !level::allows(context.level, level::TASKS) {
            return Vec::new();
        }
        let mut names = match (self.state(), step) {
            (State::Accepted, StepKind::SendToAuthority | StepKind::ReceiveResult) => Vec::from_iter(
                self.tasks_before_sending(context.dated(), context.level)
                    .iter()
                    .filter_map(Task::precondition),
            ),
            (_, StepKind::Issue | StepKind::HandOut) if self.has_left_outdated() => vec!["inform"],
            (State::Issued | State::Withdrawn, StepKind::Archive)
                if !self.originals_to_return().is_empty() =>
            {
                vec!["return"]
            }
            _ => Vec::new(),
        };
        names.dedup();
        names.into_iter().map(|name| format!("{} {name}", TASK_SKIPPED.code)).collect()
    }
}
