//! The cluster's pure state machines. They use no I/O, clocks or threads, and only seeded randomness.
//!
//! - [`driver`]: wraps raft-rs as `on(events, now) → effects`, using [`proposals`], [`reads`] and
//!   [`transfer`].
//! - [`failover`]: elections that begin before the timeout. [`silence`]: the detection of a frozen leader.
//! - [`change`]: membership changes.
//! - [`snapshots`]: snapshots for members that lack truncated entries. [`retention`]: log truncation.
//! - [`check`]: validation of inbound raft messages.
//! - [`log_view`]: the raft-rs `Storage` adapter for the log.
//! - [`table`]: proposals and reads that wait for an index.
//! - [`turn`]: one turn of the raft thread, from its [`mailbox`] to the last effect, shared by production and
//!   the simulator.
//! - [`open`]: builds a driver from the stores. [`steps`]: storage operations shared by production and the
//!   simulator.
//! - [`clock`]: the leader's timestamps. [`agreement`]: hash comparison. [`pins`]: peer admission.
//! - [`health`]: readiness and the restart gate. [`latency`]: the comparison of the members' speeds.

pub mod agreement;
pub mod change;
pub mod check;
pub mod clock;
pub mod driver;
pub mod event;
pub mod failover;
pub mod health;
pub mod latency;
pub mod log_view;
pub mod mailbox;
pub mod moved;
pub mod open;
pub mod pins;
pub mod proposals;
pub mod reads;
pub mod retention;
pub mod silence;
pub mod snapshots;
pub mod steps;
pub mod table;
pub mod transfer;
pub mod turn;
