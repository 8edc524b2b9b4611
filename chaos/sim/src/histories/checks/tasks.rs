//! A case's list of tasks is true: it is never silent, a clerk can do each of theirs, and the queues have the same cases.

use super::Invariant::Tasks;
use crate::histories::{cluster::IN_MEMORY, world::World};
use okno_domain::{
    case::{
        Case, Command, DocumentForm, State, Step,
        ledger::{self, custody::Holder},
        todo::{Queue, Task},
    },
    level,
};

/// Returns the command by which a clerk does a task, if one command does it.
fn act(case: &Case, task: &Task<'_>) -> Option<Command> {
    let text = || "сделано".to_owned();
    let step = |step| Some(Command::Advance { step });
    let moving = |items: &[_], to| {
        Some(ledger::Command::Move { items: items.to_vec(), to, note: text(), seen: None, twin: 0 }.into())
    };
    match task {
        Task::SignAgain if case.documents().len().is_multiple_of(2) => {
            let (reference, note, handling) = Default::default();
            let (kind, form) = ("application".to_owned(), DocumentForm::Original);
            Some(Command::AddDocument { kind, form, sheets: 1, reference, note, handling })
        }
        _ if let Some(task) = task.closable() => {
            Some(ledger::Command::CloseTask { task, note: text(), seen: None }.into())
        }
        Task::SendOn(items) => moving(items, Holder::Authority),
        Task::Duplicate => moving(&[ledger::custody::Item::Result], Holder::Centre),
        Task::Return(items) => moving(items, Holder::Recipient),
        Task::Resume => step(Step::Resume { note: text() }),
        Task::Send => step(Step::SendToAuthority { register_number: text() }),
        Task::Decide => step(Step::ReceiveResult { reference: text(), note: text() }),
        Task::Prepare => step(Step::MakeReady { note: text() }),
        Task::HandOut => step(Step::Issue { received_by: text(), paper_copy: false }),
        Task::Archive => step(Step::Archive),
        _ => None,
    }
}

impl World {
    pub(super) fn check_tasks(&mut self, before: Option<&Case>, case: &Case) {
        if self.cluster.level() < level::TASKS || case.head().opened.is_none() {
            return;
        }
        let world = self.cluster.world();
        let dated = world.at(self.cluster.now_ms);
        let tasks = case.todo(dated);
        let is_silent = tasks.is_empty() && case.state() != State::Archived;
        self.expect(!is_silent, Tasks, "an unfinished case has no task", &(case.route(), case.state()));
        // The first task is the one that the button offers. A register's own page hands over a listed case.
        let is_listed =
            case.placement().is_some_and(|own| own.stands == okno_domain::transfer::LineStatus::Listed);
        let first = tasks.iter().find(|task| !matches!(task, Task::Dispute)).filter(|_| !is_listed);
        if let Some((task, command)) = first.and_then(|task| Some((task, act(case, task)?))) {
            let kind = std::mem::discriminant(task);
            match self.applied_by(self.head_of(case.holding_office()), case, &command) {
                Ok(after) => {
                    let stays = after.todo(dated).iter().any(|open| std::mem::discriminant(open) == kind);
                    self.expect(!stays, Tasks, "a task stays after it is done", task);
                }
                Err(reason) => self.expect(false, Tasks, "the first task is refused", &(task, reason)),
            }
        }
        // Only a change gives a case from before the raise its rows.
        if before.is_some_and(|before| before.head().steps_last != case.head().steps_last)
            || !before.unwrap_or(case).lacks_list(dated, self.cluster.level())
        {
            let snapshot = self.cluster.snapshot();
            let has_row = |queue: &Queue| {
                let ids = snapshot.queued(*queue, case.holding_office(), usize::MAX).expect(IN_MEMORY);
                ids.iter().any(|id| id == case.id())
            };
            let (stored, mut computed) =
                (Vec::from_iter(Queue::ALL.into_iter().filter(has_row)), case.queues());
            computed.sort();
            let are_read = computed.iter().all(|queue| queue.may_have(case.state()));
            self.expect(
                are_read,
                Tasks,
                "a queue's list passes over a case's state",
                &(&computed, case.state()),
            );
            self.expect(stored == computed, Tasks, "the queues differ from the tasks", &(&stored, &computed));
        }
    }
}
