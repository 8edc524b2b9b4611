//! Ends a task whose work leaves no other trace in the case, such as a telephone call.

use super::Task;
use crate::{
    case::{Case, Reply, StepKind, check, decide::done, ledger::Entry},
    entity::{Context, Decision, Refusal},
    refusal::{CASE_LIMIT, CASE_TASK_UNKNOWN, refuse},
    validators::expect_text,
};
use serde::{Deserialize, Serialize};

/// The number of tasks that clerks may close in one case.
const CLOSED_MAX: usize = 100;

/// The tasks that a clerk closes with a note.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Closable {
    Correct,
    /// The fact cannot be learnt.
    Ask,
    /// The paper that was signed already has the right data.
    SignAgain,
    Call,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Closed {
    pub task: Closable,
    /// Tells this task from a later one of its kind, such as that of a second return.
    pub occasion: u32,
}

impl Task<'_> {
    pub const fn closable(&self) -> Option<Closable> {
        match self {
            Self::Correct { .. } => Some(Closable::Correct),
            Self::Ask { .. } => Some(Closable::Ask),
            Self::SignAgain => Some(Closable::SignAgain),
            Self::Call => Some(Closable::Call),
            _ => None,
        }
    }
}

impl Case {
    /// Returns the record that would close the present task of this kind.
    pub(crate) fn closing(&self, task: Closable) -> Closed {
        let occasion = match task {
            Closable::Correct => {
                let returned =
                    self.history().rfind(|record| record.step.kind() == StepKind::ReturnForCorrection);
                returned.map_or(0, |record| record.number)
            }
            // Whoever joins later is asked anew.
            Closable::Ask => self.parties().iter().map(|party| party.id).max().unwrap_or(0),
            Closable::SignAgain => u32::try_from(self.ledger().former_bases.len()).unwrap_or(u32::MAX),
            Closable::Call => self.failed_invitation().map_or(0, |notice| notice.number),
        };
        Closed { task, occasion }
    }

    pub(crate) fn is_closed(&self, task: Closable) -> bool {
        let closed = &self.ledger().closed;
        !closed.is_empty() && closed.contains(&self.closing(task))
    }

    pub(crate) fn close_task(
        &self,
        task: Closable,
        note: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        expect_text("note", "Пояснение", note, check::LINE_MAX)?;
        if !self.todo(context.dated()).iter().any(|open| open.closable() == Some(task)) {
            return Err(refuse(CASE_TASK_UNKNOWN));
        }
        if self.ledger().closed.len() >= CLOSED_MAX {
            return Err(refuse(CASE_LIMIT).with("tasks", format!("at most {CLOSED_MAX}")));
        }
        let entry = Entry::TaskClosed { closed: self.closing(task), note: note.to_owned() };
        Ok(done(vec![entry.into()], Reply::None))
    }
}
