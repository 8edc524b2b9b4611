//! An office's queues of work. From feature level 12, a case has an index row in each queue for which it has a task.
//!
//! The rows are written when the case changes, so a queue follows only the tasks that do not depend on the catalogue or the date.

use super::Task;
use crate::{
    case::{
        Case, Event, State,
        ledger::{Entry, List},
    },
    level,
    rows::ApplicantKey,
};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Queue {
    /// Electronic applications.
    Inbox,
    /// Receptions that a clerk has not finished.
    Accept,
    Correct,
    /// Sets and further papers for an authority, and papers for another office.
    Send,
    Decide,
    Prepare,
    Call,
    /// Results that are still offered although their storage term is over.
    EndStorage,
    Dispute,
    /// Ended cases whose papers have yet to reach their owners.
    Return,
}

impl Queue {
    pub const ALL: [Self; 10] = [
        Self::Inbox,
        Self::Accept,
        Self::Correct,
        Self::Send,
        Self::Decide,
        Self::Prepare,
        Self::Call,
        Self::EndStorage,
        Self::Dispute,
        Self::Return,
    ];

    pub const fn list(self) -> List {
        match self {
            Self::Inbox => List::Inbox,
            Self::Accept => List::ToAccept,
            Self::Correct => List::ToCorrect,
            Self::Send => List::ToPassOn,
            Self::Decide => List::ToDecide,
            Self::Prepare => List::ToPrepare,
            Self::Call => List::ToCall,
            Self::EndStorage => List::StorageOver,
            Self::Dispute => List::Disputed,
            Self::Return => List::ToReturn,
        }
    }

    /// Returns false for a state in which no case stands in the queue, so that a list need not read those cases.
    pub const fn may_have(self, state: State) -> bool {
        match self {
            Self::Inbox | Self::Accept => matches!(state, State::Draft),
            Self::Correct => !matches!(state, State::Draft),
            Self::Decide => matches!(state, State::Accepted | State::Interagency | State::Suspended),
            Self::Prepare => matches!(state, State::ResultReceived | State::Refused),
            Self::Call | Self::EndStorage => matches!(state, State::ReadyForIssue),
            Self::Send | Self::Dispute | Self::Return => true,
        }
    }

    /// Returns true if the queue's rows are among the lists of feature level 11, which `Case::relist` keeps.
    pub const fn is_listed(self) -> bool {
        matches!(self, Self::Dispute | Self::Return)
    }
}

/// The queues of an office in which a case has rows.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Queued {
    pub office: String,
    pub queues: Vec<Queue>,
}

impl Queued {
    pub(crate) fn keys(&self) -> Vec<ApplicantKey> {
        self.queues.iter().map(|queue| queue.list().key(&self.office)).collect()
    }
}

impl Case {
    /// Returns the entry that puts the case into the queues in which it belongs, unless it stands there.
    pub(crate) fn requeue(&self, level: u32) -> Option<Event> {
        if !level::allows(level, level::TASKS) || self.erased.is_some() {
            return None;
        }
        let mut queues = self.queues();
        queues.retain(|queue| !queue.is_listed());
        let office = if queues.is_empty() { "" } else { self.holding_office() };
        let stored = &self.ledger().queued;
        let is_same = stored.queues == queues && stored.office == office;
        (!is_same).then(|| Entry::Queued(Queued { office: office.to_owned(), queues }).into())
    }

    /// Returns true if the case has ended, and a paper has yet to reach its owner.
    pub(crate) fn owes_papers(&self) -> bool {
        self.state().is_over() && self.papers().any(|(item, _)| self.is_owed(item))
    }

    /// Returns the queues of the holding office in which the case stands.
    pub fn queues(&self) -> Vec<Queue> {
        let mut queues = Vec::from_iter(self.needs_disputed_payment().then_some(Queue::Dispute));
        queues.extend(self.owes_papers().then_some(Queue::Return));
        if self.state() == State::ReadyForIssue
            && self.root.marks.storage_over_ms.is_some()
            && !self.is_result_lost()
        {
            queues.push(Queue::EndStorage);
        }
        if self.state().is_over() && !self.is_blocked() && !self.unsettled_losses().is_empty() {
            queues.push(Queue::Correct);
        }
        if self.state().is_over() || self.is_blocked() || self.root.opened.is_none() {
            return queues;
        }
        if self.state() == State::Draft {
            queues.push(if self.is_in_inbox() { Queue::Inbox } else { Queue::Accept });
        } else if !self.corrections_without_rules().is_empty() {
            // It joins the next queue once it is corrected.
            queues.push(Queue::Correct);
        } else {
            queues.extend(self.onward_tasks().iter().find_map(|task| match task {
                Task::Send | Task::SendOn(_) | Task::Forward(_) => Some(Queue::Send),
                Task::Decide | Task::Resume | Task::Settle(_) | Task::StopWaiting => Some(Queue::Decide),
                Task::Prepare => Some(Queue::Prepare),
                Task::Call => Some(Queue::Call),
                _ => None,
            }));
        }
        queues
    }
}
