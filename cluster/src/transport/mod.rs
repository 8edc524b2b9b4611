//! The transport between nodes. [`Transport`] is what the raft thread and the handle need. Production
//! implements it with gRPC streams ([`grpc`]), and the simulator with virtual links.
//!
//! Nothing here may block. Queues are bounded: a raft message that does not fit is dropped (raft
//! retransmits), and a forwarded call that does not fit fails as not sent.

pub mod addresses;
pub mod grpc;
pub mod link;
pub mod queue;
pub mod snapshot;
pub mod wire;

use crate::{Limits, api::NodeId, core::latency::LatencyReport, status::MemberAlarm};
use bytes::Bytes;
use futures::future::BoxFuture;
use okno_storage::snapshot::{ChunkPosition, Source};
use raft::eraftpb::Message;

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind},
    sync::Arc,
    time::Instant,
};
use tokio::sync::oneshot;
use uuid::Uuid;

/// The identity in the certificate of an inbound connection. The node's TLS layer puts it into the request's
/// extensions, and a request without it is rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerIdentity {
    pub cluster: String,
    pub node_id: NodeId,
}

/// A failure to connect to a peer.
#[derive(Debug, thiserror::Error)]
#[error("{text}")]
pub struct ConnectError {
    pub text: String,
    /// True if the peer's host has said that no process serves the port. A dying process may still take a connection into
    /// its backlog, which is then reset.
    pub is_refused: bool,
}

impl ConnectError {
    fn silent() -> Self {
        Self { text: "nobody answers in time".into(), is_refused: false }
    }

    pub fn of(error: &(dyn std::error::Error + 'static)) -> Self {
        let causes = || std::iter::successors(Some(error), |error| error.source());
        let mut texts = Vec::from_iter(causes().map(ToString::to_string));
        texts.dedup();
        let is_refused = causes().filter_map(|cause| cause.downcast_ref::<io::Error>()).any(|cause| {
            matches!(
                cause.kind(),
                ErrorKind::ConnectionRefused | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe
            )
        });
        Self { text: texts.join(": "), is_refused }
    }
}

/// Opens outbound connections to peers. The node layer implements it, including TLS and the check that the
/// peer's certificate names `node`. The channel should use keep-alives and a connect timeout.
pub trait PeerConnector: Send + Sync {
    fn connect<'a>(
        &'a self,
        node: NodeId,
        address: &'a str,
    ) -> BoxFuture<'a, Result<tonic::transport::Channel, ConnectError>>;

    /// Connects for a link, which should end after [`Limits::unacknowledged`].
    fn connect_link<'a>(
        &'a self,
        node: NodeId,
        address: &'a str,
    ) -> BoxFuture<'a, Result<tonic::transport::Channel, ConnectError>> {
        self.connect(node, address)
    }
}

/// The reason why a forwarded call has no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ForwardError {
    /// The other node never started the call, so it is safe to retry.
    #[error("not sent")]
    NotSent,
    /// The call was sent but no response arrived, so its outcome is unknown.
    #[error("sent, and not answered")]
    Unknown,
}

/// Executes calls that other nodes forward to this one. The runtime registers it once.
pub trait ForwardHandler: Send + Sync {
    /// Executes a call and returns its encoded response. The future runs to completion even if the sender
    /// disconnects.
    fn handle(&self, from: NodeId, payload: Bytes) -> BoxFuture<'static, Bytes>;
}

/// The handshake message. Both sides send one and validate the other's (rule "a cluster is founded once").
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hello {
    pub cluster: Uuid,
    pub node: NodeId,
    pub incarnation: Uuid,
    /// The initial value h₀ of the hash chain, which covers the cluster id and the initial member list.
    pub members_hash: [u8; 32],
    pub feature_level: u32,
    pub protocol: u32,
    /// The id of the intended recipient.
    pub to: NodeId,
    /// The sender's `host:port`, or empty if it does not know it.
    pub address: String,
}

/// The reason why a handshake was refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    #[error("wrong cluster: {0}")]
    Cluster(String),
    #[error("unknown node {0}")]
    UnknownNode(NodeId),
    #[error("wrong incarnation of node {0}: its id died with its old data")]
    Incarnation(NodeId),
    #[error("node {0} was removed: its id is used up")]
    Removed(NodeId),
    #[error("the member lists differ")]
    Members,
    #[error("protocol {theirs}, expected {ours}")]
    Protocol { theirs: u32, ours: u32 },
    #[error(
        "its program knows feature level {theirs}, the cluster is at {needed}: install a version that knows level \
         {needed}"
    )]
    Level { theirs: u32, needed: u32 },
    #[error("meant for node {0}")]
    NotMe(NodeId),
    #[error("certificate: {0}")]
    Certificate(String),
    #[error("the node is closed")]
    Closed,
    #[error("malformed: {0}")]
    Malformed(&'static str),
}

/// The status that each member periodically sends to the others.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Gossip {
    /// The sender's wall clock, set by the transport when the frame is sent.
    pub clock_ms: i64,
    pub applied: u64,
    pub chains: Vec<crate::status::HashPoint>,
    pub digest: Option<crate::status::HashPoint>,
    pub quarantined: bool,
    pub pinned: bool,
    /// The sender's alarms.
    pub alarms: Arc<[MemberAlarm]>,
    pub latency: LatencyReport,
}

/// The reason why a receiver rejected a forwarded call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ForwardRefusal {
    Full,
    Closed,
}

/// The limits for sending a snapshot.
#[derive(Debug, Clone, Copy)]
pub struct SnapshotLimits {
    /// The rate limit. 0 means unlimited.
    pub bytes_per_second: u64,
}

/// Receives the files of an incoming snapshot. Its methods block, so call them on a dedicated thread.
pub trait SnapshotSink: Send {
    /// Returns the position of the next byte needed, or `None` if the snapshot is complete.
    fn wanted(&self) -> Option<ChunkPosition>;
    /// Writes a chunk. `Ok(Some(reason))` means that it was rejected, and [`SnapshotSink::wanted`] shows what
    /// to send next. `Err` aborts the transfer.
    fn put(&mut self, at: ChunkPosition, data: &Bytes, crc: u32) -> Result<Option<String>, String>;
    /// Verifies the complete snapshot and offers it to raft. The returned receiver yields the result of the
    /// installation.
    fn finish(&mut self) -> Result<oneshot::Receiver<Result<(), String>>, String>;
}

/// The sending side of a node's peer transport, used by the raft thread and the handle.
pub trait Transport: Send + Sync {
    /// Sends raft messages, each to its `to`; may drop any of them.
    fn send(&self, messages: Vec<Message>);
    /// Sets the members that the quorum does not need. Their entries may be delayed briefly for batching.
    fn set_spare(&self, _members: &[NodeId]) {}
    /// Sends gossip to every peer.
    fn gossip(&self, gossip: &Gossip);
    /// Tells every peer that this node still leads in `term`.
    fn pulse(&self, term: u64);
    fn forward(
        &self,
        to: NodeId,
        payload: Bytes,
        deadline: Instant,
    ) -> BoxFuture<'static, Result<Bytes, ForwardError>>;
    /// Connects to exactly these nodes. Each has one or more `host:port` addresses, which are tried in order.
    fn set_peers(&self, peers: BTreeMap<NodeId, Vec<String>>);
    /// Checks that `node` responds at `address`. The error describes what was found instead.
    fn probe(&self, node: NodeId, address: String) -> BoxFuture<'static, Result<(), ConnectError>>;
    /// Dials `node` once more, and resolves to true if its host refuses that. A timeout proves nothing.
    fn is_gone(&self, node: NodeId) -> BoxFuture<'static, bool>;
    /// Sends a snapshot with its encoded raft message. Resolves to `Ok` once the receiver has installed it.
    fn send_snapshot(
        &self,
        to: NodeId,
        source: Arc<dyn Source>,
        message: Bytes,
        limits: SnapshotLimits,
    ) -> BoxFuture<'static, Result<(), String>>;
    /// Returns true if the stream to `node` is up.
    fn connected(&self, node: NodeId) -> bool;
    /// Closes all streams permanently.
    fn close(&self);
    /// Returns the transport's counters as (name, value).
    fn metrics(&self) -> Vec<(&'static str, f64)>;
}

/// The receiving side of a node, to which the transport delivers inbound traffic.
pub trait Inlet: Send + Sync {
    /// Builds this node's hello for the peer `to`.
    fn hello(&self, to: NodeId) -> Hello;
    /// Validates the hello of an inbound connection against its certificate and the known members.
    fn on_hello(&self, hello: &Hello, certificate: &PeerIdentity) -> Result<(), Refusal>;
    /// Validates a peer's reply to our hello, which implies that the peer accepted ours. The connector has
    /// already checked the certificate.
    fn on_hello_reply(&self, hello: &Hello) -> Result<(), Refusal>;
    /// Reports that an inbound peer continued sending after our reply, which means that it accepted our
    /// hello.
    fn on_accepted(&self, by: NodeId, incarnation: Uuid);
    /// Reports that two processes send as `node`, or that one of them has stopped.
    fn on_clone(&self, _node: NodeId, _is_running: bool) {}
    fn messages(&self, from: NodeId, messages: Vec<Message>);
    /// Delivers a leader's pulse.
    fn pulse(&self, _from: NodeId, _term: u64) {}
    /// Delivers a peer's gossip. `Err` means that the peer is no longer accepted and its link must end.
    fn gossip(&self, from: NodeId, gossip: Gossip) -> Result<(), Refusal>;
    fn forward(&self, from: NodeId, payload: Bytes) -> Result<BoxFuture<'static, Bytes>, ForwardRefusal>;
    /// Reports that messages to `node` were dropped or that its stream ended.
    fn unreachable(&self, node: NodeId);
    /// Reports that the stream to `node` is up.
    fn on_outbound_link(&self, _node: NodeId) {}
    /// Reports that the stream from `node` has ended. All its messages have been delivered.
    fn on_inbound_link_ended(self: Arc<Self>, _node: NodeId) {}
    /// Reports that a member rejects this node because it has pinned another incarnation of it.
    fn on_rejected(&self, by: NodeId);
    /// Reports that a member rejects this node because it was removed from the cluster.
    fn removed(&self, by: NodeId);
    /// Starts receiving a snapshot, given its encoded manifest and raft message.
    fn receive_snapshot(
        self: Arc<Self>,
        from: NodeId,
        manifest: &[u8],
        message: &[u8],
    ) -> Result<Box<dyn SnapshotSink>, String>;
    /// Returns the wall clock time to put into gossip.
    fn clock_ms(&self) -> i64;
    fn limits(&self) -> Limits {
        Limits::default()
    }
}
