//! The threads that execute the core's effects, and their shared state.
//!
//! - [`raft_thread`]: owns the driver and `identity`, and runs a turn for each batch of input.
//! - [`apply_thread`]: owns the state, applies the log in slices up to the watermark, and reports outcomes.
//! - [`hub`]: the state shared by both threads and the handle. [`inbox`]: the raft thread's mailbox.
//! - [`peers`]: the members' gossip. [`pulse`]: detects a frozen leader. [`watchdog`]: detects a hung disk.
//! - [`snapshots`]: snapshots for members that lack truncated entries.
//! - [`digests`]: passes state views to the digest thread.
//! - [`fatal`]: process exit. [`raft_log`]: log output of raft-rs.
//!
//! The threads never wait for each other (rule "raft and apply never wait"), with two exceptions: apply waits
//! at a configuration entry until raft adopts it, and raft locks the state to install a snapshot.

pub mod apply_signal;
pub mod apply_thread;
pub mod digests;
pub mod fatal;
pub mod gather;
pub mod hub;
pub mod inbox;
pub mod inlet;
pub mod pace;
pub mod peers;
pub mod pulse;
pub mod raft_log;
pub mod raft_thread;
pub mod snapshots;
pub mod system;
pub mod watchdog;
