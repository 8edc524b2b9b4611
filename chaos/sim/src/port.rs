//! The interface between simulated clients and the simulated cluster.
//!
//! The world owns time, the network and the nodes. Clients (`clients/`) own their requests, their knowledge
//! of the state and their retries. A client receives one [`Event`] at a time and responds with [`Action`]s.
//! It has no access to the world.

use okno_runtime::call::CallResult;
use okno_storage::state::StateView;
use uuid::Uuid;

/// Identifies one attempt of one client. It is never reused within a run.
pub type AttemptId = u64;
pub type NodeId = u64;

/// An action that a client asks the world to perform.
pub enum Action {
    /// Sends one attempt of a command to a node. The network may lose or arbitrarily delay the request or the
    /// response, but never duplicates them. Only the client resends.
    Command { attempt: AttemptId, node: NodeId, request: Box<CommandRequest> },
    /// Performs a linearizable read at a node: a ReadIndex request, then `query` on that node's own store.
    Read { attempt: AttemptId, node: NodeId, query: Box<dyn Query> },
    /// Sends a one-way message to a node, which may be lost like an attempt. If nothing is listening, the
    /// client may get [`Event::Broken`] for the attempt [`NOTICE_ATTEMPT`].
    Notify { node: NodeId, notice: Notice },
    /// Advances all clocks, including the clients', by `ms` milliseconds.
    AdvanceClocks { ms: i64 },
    /// Requests an [`Event::Awake`] at this virtual time.
    Wake { at_us: u64 },
}

/// The reserved attempt id that stands for one-way messages.
pub const NOTICE_ATTEMPT: AttemptId = 0;

/// A one-way message to a node from an attached program. It does not directly cause a commit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    /// A workstation's heartbeat.
    Heartbeat { workstation: String },
    /// A message on a connector's stream.
    Stream { channel: &'static str, connector: &'static str, up: StreamMessage },
}

/// A message from a connector on its stream. The first message attaches the connector.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StreamMessage {
    Heartbeat,
    /// Acknowledges receipt of these deliveries.
    Acknowledgement(Vec<okno_runtime::channels::DeliveryRef>),
    /// The connection ends. With `goodbye`, the connector will not return to finish the deliveries it holds.
    End {
        goodbye: bool,
    },
}

/// A command as a workstation sends it. The node adds only its own time.
#[derive(Debug, Clone)]
pub struct CommandRequest {
    pub principal: okno_domain::entity::Principal,
    pub workstation: String,
    pub request_id: Uuid,
    /// The attempt number, starting at 1.
    pub attempt_number: u32,
    pub hash: [u8; 32],
    pub target: okno_domain::entity::EntityRef,
    pub command: okno_domain::registry::AnyCommand,
    /// How long the client waits, in milliseconds. The node does not start the command after that.
    pub timeout_ms: u64,
}

/// A read that runs on a node's state once its applied index has reached the read index.
pub trait Query: Send {
    /// Runs the read. An error is a storage error, and the world decides its effect on the node.
    fn run(&self, view: &StateView) -> Result<Observed, okno_storage::error::StorageError>;
}

/// The result of a read, in the checkers' format.
pub type Observed = okno_checks::history::Seen;

/// An event delivered to a client.
#[derive(Debug)]
pub enum Event {
    /// The run has started, or a requested wake-up time has come.
    Awake,
    /// The response to a command attempt. It may arrive long after the client gave up.
    Response { attempt: AttemptId, result: CallResult, leader_hint: Option<NodeId> },
    /// The response to a read attempt. A failed read has no effect.
    ReadResponse { attempt: AttemptId, result: Result<Observed, ReadFailed>, leader_hint: Option<NodeId> },
    /// The connection broke, the node died, or it closed the stream. If `sent` is true, the outcome is
    /// unknown. Otherwise nothing was listening and the attempt was never sent.
    Broken { attempt: AttemptId, sent: bool },
}

/// The reason that a node gives for a failed read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadFailed {
    pub reason: &'static str,
    pub retry_after_ms: u64,
}

/// The simulated clients of a run, as the world drives them.
pub trait Clients {
    fn count(&self) -> usize;
    /// Delivers an event to a client. `now_us` is virtual time, and `wall_ms` is the client's own clock, from
    /// which it derives UUIDv7 request ids.
    fn on(&mut self, client: usize, event: Event, now_us: u64, wall_ms: i64, out: &mut Vec<Action>);
    /// Stops starting new operations. Operations in progress continue until their outcome is known.
    fn wind_down(&mut self);
    /// Returns true once no operation is in progress.
    fn idle(&self) -> bool;
}
