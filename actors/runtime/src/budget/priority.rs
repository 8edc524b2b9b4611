//! Classifies work for the budget. The leader derives the priority from the command and its caller, so no caller can
//! claim one, and a node of an earlier release needs to forward nothing more.

use crate::work::{CallWork, Work};
use okno_domain::{
    case,
    channel::{self, notes::Note},
    complaint, draft,
    entity::Kind,
    entry, queue,
    registry::AnyCommand,
};
use okno_storage::commit::TimerKey;

/// The cost of an inbound message, which is committed to its channel and then to its case.
pub(super) const INBOUND_MESSAGE: f64 = 2.0;
/// The cost of an erasure, which also redacts the journal.
const ERASURE: f64 = 2.0;
/// The cost of a case's timer. It is low, because the timers of halls fire in the same order and wait behind it.
const CASE_TIMER: f64 = 1.0 / 32.0;

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Priority {
    /// A person waits for the command. Its latency steers the budget.
    Interactive,
    /// The work can wait, and takes this many units of the budget.
    Background(f64),
    /// The work is rare or keeps a lease alive, so it is neither delayed nor measured.
    Exempt,
}

impl Priority {
    pub fn of(work: &Work) -> Self {
        match work {
            Work::Call(call) => Self::of_call(call),
            Work::Timer(timer) => Self::of_timer(timer),
            Work::System(_) | Work::Message(_) => Self::Exempt,
        }
    }

    pub fn of_timer(timer: &TimerKey) -> Self {
        if timer.entity.kind() == Kind::Case.name() { Self::Background(CASE_TIMER) } else { Self::Exempt }
    }

    fn of_call(call: &CallWork) -> Self {
        let caller = call.origin.principal.kind.as_str();
        let units = match &call.command {
            AnyCommand::Case(
                case::Command::Import(_) | case::Command::Recount | case::Command::BringUpToDate,
            )
            | AnyCommand::Queue(queue::Command::ImportBooking(_)) => 1.0,
            AnyCommand::Feed(_) if caller == "node" => 1.0,
            AnyCommand::Case(case::Command::Erase(_))
            | AnyCommand::Complaint(complaint::Command::Erase(_))
            | AnyCommand::Entry(entry::Command::Erase(_))
            | AnyCommand::Draft(draft::Command::Erase(_))
                if caller == "node" =>
            {
                ERASURE
            }
            AnyCommand::Channel(channel::Command::Exchange { verdicts, .. }) => verdicts.len() as f64,
            AnyCommand::Channel(channel::Command::Receive { letters }) => {
                letters.len() as f64 * INBOUND_MESSAGE
            }
            AnyCommand::Channel(channel::Command::Note { notes }) => notes.iter().map(units_of).sum(),
            _ => 0.0,
        };
        match caller {
            _ if units > 0.0 => Self::Background(units),
            "operator" | "workstation" | "kiosk" | "portal" | "web" => Self::Interactive,
            _ => Self::Exempt,
        }
    }
}

const fn units_of(note: &Note) -> f64 {
    match note {
        Note::Answer(_) | Note::Letter { .. } => INBOUND_MESSAGE,
        Note::Leaves { .. } => 1.0,
        Note::Find { .. } | Note::Poll { .. } | Note::Recovered { .. } => 0.0,
    }
}
