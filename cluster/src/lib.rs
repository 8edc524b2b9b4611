//! The Raft layer. It orders commits and reports when they are durable, and knows nothing about the domain.
//!
//! Modules:
//! - `api`: the traits and types through which the runtime uses the cluster.
//! - `core`: pure state machines: the driver around raft-rs, pending proposals, the clock guard, hash
//!   agreement and identity pins. They use no I/O, clocks or threads, so the simulator runs them in virtual
//!   time.
//! - `shell`: the raft thread, the apply thread and the watchdog, which execute the core's effects in order.
//! - `transport`: the peer transport trait, and its gRPC implementation over connections made by the node
//!   layer.
//! - `start`: [`Cluster::start`], which opens the stores and starts the threads and peer links.
//! - `handle`: [`ClusterHandle`], the only object that other layers hold.
//!
//! Membership changes one node at a time (`core::change`). The log is truncated (`core::retention`), and a
//! member that lacks truncated entries is sent a snapshot of the database (`core::snapshots`,
//! `shell::snapshots`, `transport::snapshot`).

#![deny(
    clippy::iter_over_hash_type,
    reason = "replicated and simulated code visits things in an order that a seed repeats"
)]

pub mod api;
pub mod core;
pub mod handle;
pub mod limits;
pub mod settings;
pub mod shell;
pub mod start;
pub mod status;
pub mod timeline;
pub mod transport;

pub use crate::core::{event::Quarantine, moved::AddressOverrides};
pub use api::NodeId;
pub use handle::ClusterHandle;
pub use limits::Limits;
pub use settings::{ClusterSettings, FEATURE_LEVEL, RaftSection, TimeLimit, level};
pub use shell::fatal::{Fatal, ProcessExit};
pub use start::{Cluster, ClusterError, ClusterParts};
pub use status::{
    ChangeError, ClusterStatus, MemberAlarm, MemberAlarms, MemberDigests, MemberPlan, MemberStatus,
    MembersChanged, NodePhase, QuorumPlan, REMEDY_NEWER_PROGRAM, REMEDY_REBUILD, TransferError,
};
pub use transport::{
    ConnectError, ForwardError, ForwardHandler, PeerConnector, PeerIdentity, Transport, grpc::PeerService,
};
