//! The commands, events and state of the office sync entity.

use super::{Conflict, Entry};
use crate::{
    command::{completes, rows},
    exchange::{BodyRef, Content},
    level,
    method::Method,
    since::Since,
};
use serde::{Deserialize, Serialize};
use std::{fmt, sync::Arc};
use uuid::Uuid;

/// The credential with which a running process proves that it is the office's server.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pass {
    pub generation: u64,
    /// A random secret created when the server joined. The cluster stores only its SHA-256.
    pub machine: [u8; 32],
    /// The number of starts that the cluster has confirmed, plus this one. Of two copies of a disk, the one
    /// that started last wins.
    pub starts: u64,
    /// A random id, created anew for each value of `starts`.
    pub start: Uuid,
}

impl fmt::Debug for Pass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "generation {}, start {}", self.generation, self.starts)
    }
}

/// The result of checking an office server's pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PassStatus {
    /// The server is the office's current one.
    InCharge,
    /// The server was abandoned, but is admitted to sync its journal. It may decide nothing.
    Admitted,
    /// The server has restarted and must attach first.
    Unattached,
    Fenced,
}

/// A batch of entries from an office's journal, sent for syncing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncBatch {
    pub pass: Pass,
    /// The entries, in order and without gaps. Those already synced are skipped.
    pub entries: Vec<Arc<Entry>>,
    /// True if the batch starts at the oldest entry that the server still has. A gap before it is then
    /// reported as lost entries rather than refused.
    pub oldest: bool,
    /// The (series, position) below which the server has used all of its case numbers.
    pub numbers_below: (u64, u64),
    /// True if this is the final batch, and the office is waiting to work through the cluster again.
    pub last: bool,
    /// The sequences of the first and the last entry that the server dated while its clock was wrong.
    #[serde(with = "Since::<9>")]
    pub doubted: Option<(u64, u64)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Starts a new server generation and abandons the previous one.
    Invite {
        /// The SHA-256 of the one-time invitation code.
        code: [u8; 32],
        /// The reserve of case numbers for the server, or 0 for [`super::RESERVE`].
        reserve: u32,
    },
    /// Fences the office's server and returns the hall to the cluster.
    GiveUp,
    /// Allows an abandoned server to sync its journal for a week.
    Admit {
        generation: u64,
    },
    /// A server accepts the invitation and deposits its disk secret. The pass's generation is ignored.
    Claim {
        code: [u8; 32],
        pass: Pass,
        secret: Content,
    },
    /// A server reports that it has started, or that its link is back.
    Attach {
        pass: Pass,
        /// The sequence of the last entry in its journal. `None` if it has not unlocked its disk yet.
        written: Option<u64>,
        /// The highest feature level that the server's binary supports.
        knows: u32,
    },
    /// The leader reports that the server's lease has expired.
    Lapse {
        generation: u64,
        /// The value of [`Root::reunions`] when contact was lost. A later reconnection invalidates the
        /// report.
        reunions: u64,
        /// The time of the last contact with the server.
        since_ms: i64,
    },
    Tell(Box<SyncBatch>),
    /// A person marks a task as resolved.
    CloseTask {
        number: u64,
        note: String,
    },
}

// All of these are allowed while new work is blocked, so that an office's offline work is synced even when
// disks are full or power fails.
rows! { Command {
    Self::Invite { .. } => completes(&[Method::InviteMachine]).since(level::OFFICES),
    Self::GiveUp => completes(&[Method::GiveUpMachine]).since(level::OFFICES),
    Self::Admit { .. } => completes(&[Method::AdmitMachine]).since(level::OFFICES),
    Self::Claim { .. } | Self::Attach { .. } | Self::Tell(_) => completes(&[Method::ExchangeWithOffice]).since(level::OFFICES),
    Self::Lapse { .. } => completes(&[]).since(level::OFFICES),
    Self::CloseTask { .. } => completes(&[Method::CloseOfficeTask]).since(level::OFFICES),
} }

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    /// No server has accepted the invitation yet.
    Invited,
    InCharge,
    GivenUp,
    Admitted,
}

/// One generation of an office's server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Server {
    pub generation: u64,
    pub stage: Stage,
    /// When the server entered its current stage.
    pub since_ms: i64,
    /// The SHA-256 of the invitation code or, once that is claimed, of [`Pass::machine`].
    pub proof: [u8; 32],
    pub starts: u64,
    pub start: Uuid,
    /// The secret from which the server's disk key is derived. It is stored as a body, because the journal
    /// retains events forever.
    pub secret: Option<BodyRef>,
    /// The highest feature level that the server's binary supports. If 0, it has never run and has no lease.
    pub knows: u32,
    /// The sync cursor: the sequence of the last entry accepted.
    pub told: u64,
    /// The cursor when this start first attached. The server's disk must hold at least that many entries.
    pub told_before: u64,
    /// The time of the latest entry accepted, which is the lower bound for later entries.
    pub told_ms: i64,
    /// True if the server was admitted and has not synced since. Its journal may then be that of another copy
    /// of its disk.
    pub anew: bool,
}

/// A block of case numbers that only the office's server assigns: the positions `from..to` of a series.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    pub series: u64,
    pub from: u64,
    pub to: u64,
}

/// The owner of an office's hall, i.e. the side that runs its queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum HallOwner {
    #[default]
    Cluster,
    /// The office's server runs the queue offline.
    Office,
    /// The server has synced all its entries, but some entities have not answered yet.
    Settling,
    /// The queue was notified that the cluster owns the hall again, and has not answered yet.
    Returning,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Root {
    /// The latest server generation, or 0 if the office never had a server.
    pub generation: u64,
    pub keeping: HallOwner,
    /// When the office went offline, or 0 if it is online.
    pub alone_ms: i64,
    /// The number of times the hall has returned to the cluster.
    pub reunions: u64,
    /// The number of forwarded entries that their entities have not answered.
    pub unsettled: u32,
    /// The start of the answer timeout: the latest answer, or the latest message sent while none was
    /// outstanding.
    pub stirred_ms: i64,
    /// The case number blocks of the latest generation, in order of use.
    pub blocks: Vec<Block>,
    /// The count of case numbers that the blocks should hold.
    pub reserve: u32,
    /// True while a request to the directory for a block is outstanding.
    pub asked: bool,
    pub last_task: u64,
    pub tasks_open: u32,
}

/// A sync conflict that a person must review.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    /// The task's number within the office, from 1.
    pub number: u64,
    pub found_ms: i64,
    pub finding: Arc<Conflict>,
}

/// An event of the office sync entity. `TaskOpened` and `Part::Task` have the same variant index, so a commit
/// stores a task once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    TaskOpened(Arc<Task>),
    MachineChanged(Arc<Server>),
    TaskClosed {
        number: u64,
        note: String,
    },
    /// The root changed. Holds its new state.
    Stands(Arc<Root>),
}

/// A part, named `task:<number>` or `machine:<generation>` with twenty digits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    Task(Arc<Task>),
    Machine(Arc<Server>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    None,
    Generation(u64),
}
