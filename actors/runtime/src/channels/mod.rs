//! The leader's in-memory state for integration channels: delivery leases, attached connectors, and the
//! requests that nodes send about them (`docs/client-developer/channels.md`, ADR 0014).
//!
//! - [`leases`]: lease timeouts (pure).
//! - [`presence`]: attached connectors (pure).
//! - [`wire`]: requests between nodes.
//! - [`tracker`]: the background task that drives these.
//! - [`reads`]: channel reads that do not load the backlog.
//!
//! Dispatching a message is a commit; only the lease timeout lives in memory. Leases follow applied commits,
//! so every delivery gets one however it started, and loses it however it ended.

pub mod leases;
pub mod presence;
pub mod reads;
pub mod tracker;
pub mod wire;

pub use presence::{Session, SessionName};
pub use reads::{ChannelHead, PollHint};
pub use tracker::{ChannelTracker, DeliveryMetrics};
pub use wire::{DeliveryRef, LeaderRequest, LeaderResponse};
