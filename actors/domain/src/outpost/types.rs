//! Commands, events and state of an outpost.

use super::{Entry, Finding};
use crate::{
    command::{Callers, KEEPERS, NODE, OPERATOR, completes, rows},
    exchange::{BodyRef, Content},
    level,
};
use serde::{Deserialize, Serialize};
use std::{fmt, sync::Arc};
use uuid::Uuid;

/// Certificates of offices' machines; the id is the office's code.
const OFFICE: Callers = &["office"];
const LINE: &[&str] = &["/okno.v1.OfficeLineService/ExchangeWithOffice"];

/// By what a running program shows that it is the office's machine.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pass {
    pub generation: u64,
    /// Random, made when the machine joined. The cluster keeps its SHA-256.
    pub machine: [u8; 32],
    /// Counts the starts that the cluster has confirmed, and this one. Of two copies of a disk the one that started last counts.
    pub starts: u64,
    /// Random for each value of `starts`.
    pub start: Uuid,
}

impl fmt::Debug for Pass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "generation {}, start {}", self.generation, self.starts)
    }
}

/// What a pass is worth.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Verdict {
    /// The office's machine.
    InCharge,
    /// Given up, and let in to tell its journal. It decides nothing.
    Admitted,
    /// It has started again, and has to attach.
    Unattached,
    Fenced,
}

/// A stretch of an office's journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Telling {
    pub pass: Pass,
    /// In order, without gaps; those that were told before are passed over.
    pub entries: Vec<Arc<Entry>>,
    /// The machine has no earlier entries any more.
    pub oldest: bool,
    /// It has given out all of its case numbers below this series and place.
    pub numbers_below: (u64, u64),
    /// Nothing follows: the office waits to work through the cluster again.
    pub last: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Begins a generation, and gives up the one before.
    Invite {
        /// SHA-256 of the one-time code.
        code: [u8; 32],
        /// Case numbers that the machine is to have at hand; 0: [`super::RESERVE`].
        reserve: u32,
    },
    /// Fences the office's machine; the cluster keeps the hall again.
    GiveUp,
    /// Lets a machine that was given up tell its journal, for a week.
    Admit {
        generation: u64,
    },
    /// A machine takes the invitation, and leaves the secret of its disk. The pass's generation is not looked at.
    Claim {
        code: [u8; 32],
        pass: Pass,
        secret: Content,
    },
    /// A machine has started, or has its line again.
    Attach {
        pass: Pass,
        /// Sequence of the last entry of its journal; `None`: it has not opened its disk yet.
        written: Option<u64>,
        /// The highest feature level that its program knows.
        knows: u32,
    },
    /// The leader has not heard of the machine for a lease.
    Lapse {
        generation: u64,
        /// [`Root::reunions`] when the silence began: a later reunion outdates it.
        reunions: u64,
        /// When it was heard last.
        since_ms: i64,
    },
    Tell(Box<Telling>),
    /// A person has dealt with a task.
    CloseTask {
        number: u64,
        note: String,
    },
}

// What an office has accepted is taken in, whatever the disks and the power do.
rows! { Command {
    Self::Invite { .. } => completes(&["/okno.v1.OfficeService/InviteMachine"], KEEPERS).since(level::OFFICES),
    Self::GiveUp => completes(&["/okno.v1.OfficeService/GiveUpMachine"], KEEPERS).since(level::OFFICES),
    Self::Admit { .. } => completes(&["/okno.v1.OfficeService/AdmitMachine"], KEEPERS).since(level::OFFICES),
    Self::Claim { .. } | Self::Attach { .. } | Self::Tell(_) => completes(LINE, OFFICE).since(level::OFFICES),
    Self::Lapse { .. } => completes(&[], NODE).since(level::OFFICES),
    Self::CloseTask { .. } => completes(&["/okno.v1.OfficeService/CloseOfficeTask"], OPERATOR).since(level::OFFICES),
} }

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// No machine has taken the invitation yet.
    Invited,
    InCharge,
    GivenUp,
    Admitted,
}

/// One generation of an office's machine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    pub generation: u64,
    pub stage: Stage,
    /// When it came to this stage.
    pub since_ms: i64,
    /// SHA-256 of the invitation's code, and once that is taken, of [`Pass::machine`].
    pub proof: [u8; 32],
    pub starts: u64,
    pub start: Uuid,
    /// What its disk's key is made from. It lies beside the state, because the journal keeps events for ever.
    pub secret: Option<BodyRef>,
    /// The highest feature level that its program knows; 0: it has never run, and has no lease.
    pub knows: u32,
    /// Sequence of the last entry that was taken.
    pub told: u64,
    /// The same when this start was first heard of: its disk must have had so many.
    pub told_before: u64,
    /// No later entry can be older.
    pub told_ms: i64,
    /// It was admitted and has not told since: its journal may be that of another copy of its disk.
    pub anew: bool,
}

/// Case numbers that only the office's machine gives: the places `from` to `to`, the last one excluded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    pub series: u64,
    pub from: u64,
    pub to: u64,
}

/// Who keeps the hall.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Keeping {
    #[default]
    Cluster,
    /// The office's machine.
    Office,
    /// The machine has told all, and entities still answer.
    Settling,
    /// The queue was told that the cluster keeps it again, and has not answered.
    Returning,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The last one; 0: the office never had a machine.
    pub generation: u64,
    pub keeping: Keeping,
    /// Since when the office is alone; 0: it is not.
    pub alone_ms: i64,
    /// Counts the times that the cluster got the hall back.
    pub reunions: u64,
    /// Entries whose entities have not answered.
    pub unsettled: u32,
    /// When an entity answered last, or was asked while none owed an answer.
    pub stirred_ms: i64,
    /// Of the last generation, in the order in which they are used.
    pub blocks: Vec<Block>,
    /// Numbers that they are to hold.
    pub reserve: u32,
    /// The directory was asked for a block.
    pub asked: bool,
    pub last_task: u64,
    pub tasks_open: u32,
}

/// Something that a person has to look at.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    /// Within the office, from 1.
    pub number: u64,
    pub found_ms: i64,
    pub finding: Arc<Finding>,
}

/// `TaskOpened` and `Part::Task` share their place in the encoding, so that a commit holds a task once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    TaskOpened(Arc<Task>),
    MachineChanged(Arc<Machine>),
    TaskClosed {
        number: u64,
        note: String,
    },
    /// The root as it is now.
    Stands(Arc<Root>),
}

/// Parts are named `task:<number>` and `machine:<generation>`, with twenty digits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Task(Arc<Task>),
    Machine(Arc<Machine>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    Generation(u64),
}
