//! The `okno` program. It wires storage, Raft, the runtime and the API together, and runs a node.
//!
//! [`cli`] is the entry point, `node` defines the startup and shutdown order, and `tasks` has the background
//! tasks. [`data`], `moves` and `verify` work on the data directory of a stopped node.

mod certificates;
pub mod cli;
pub mod data;
mod features;
mod metrics;
mod moves;
mod node;
mod pages;
#[cfg(feature = "test-faults")]
pub mod probe;
#[cfg(test)]
mod published;
mod quarantine;
#[cfg(test)]
mod reasons;
mod settings;
mod standby;
mod stores;
mod tasks;
mod verify;
mod wiring;
