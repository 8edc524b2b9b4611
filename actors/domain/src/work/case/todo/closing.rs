//! Ends a task whose work leaves no other trace in the case, such as a telephone call.

use super::Task;
use crate::{
    case::{
        Case, Reply,
        amend::explained,
        check,
        decide::done,
        ledger::{Entry, custody::Holder},
    },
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
    Inform,
    Loss,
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
            Self::Inform => Some(Closable::Inform),
            Self::Loss(_) => Some(Closable::Loss),
            _ => None,
        }
    }
}

impl Case {
    /// Returns the record that would close the present task of this kind.
    pub fn closing(&self, task: Closable) -> Closed {
        let occasion = match task {
            Closable::Correct => self.last_return().map_or(0, |record| record.number),
            // Whoever joins later is asked anew.
            Closable::Ask => self.parties().iter().map(|party| party.id).max().unwrap_or(0),
            Closable::Inform => self.ledger().late_changes.count,
            Closable::Loss => {
                let last = self.ledger().moves.iter().rposition(|one| one.to == Holder::Lost);
                last.map_or(0, |place| u32::try_from(place + 1).unwrap_or(u32::MAX))
            }
            Closable::SignAgain => u32::try_from(self.ledger().former_bases.len()).unwrap_or(u32::MAX),
            Closable::Call => self.missed_invitation().unwrap_or(0),
        };
        Closed { task, occasion }
    }

    pub(crate) fn is_closed(&self, task: Closable) -> bool {
        let closed = &self.ledger().closed;
        !closed.is_empty() && closed.contains(&self.closing(task))
    }

    pub(crate) fn close_task(
        &self,
        (task, seen): (Closable, Option<u32>),
        note: &str,
        context: &Context<'_>,
    ) -> Result<Decision<Self>, Refusal> {
        expect_text("note", "Пояснение", note, check::LINE_MAX)?;
        if !self.todo(context.dated()).iter().any(|open| open.closable() == Some(task)) {
            return Err(refuse(CASE_TASK_UNKNOWN));
        }
        if seen.is_some_and(|seen| seen != self.closing(task).occasion) {
            return Err(explained(
                CASE_TASK_UNKNOWN,
                "Пока страница была открыта, дело изменилось. Обновите её и прочтите задачу заново",
                "The case has changed, so this is another task: read it again",
            ));
        }
        if self.ledger().closed.len() >= CLOSED_MAX {
            return Err(refuse(CASE_LIMIT).with("tasks", format!("at most {CLOSED_MAX}")));
        }
        let entry = Entry::TaskClosed { closed: self.closing(task), note: note.to_owned() };
        Ok(done(vec![entry.into()], Reply::None))
    }
}
