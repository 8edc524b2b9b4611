//! The durable state of one node: storage engines, the raft log, the applied state and the node's identity.
//!
//! Modules:
//! - `engine`: the engine trait. `rocks`, `memory`: its implementations. `slot`: a replaceable engine.
//! - `keys`: all key formats. `codec`: record headers and encoding. `hash`: SHA-256.
//! - `commit`: the unit of replication. `schema`, `rows`: the frozen formats of replicated and stored data.
//! - `apply`: the pure step (state, entry) → outcome. `cache`: its in-memory cache.
//! - `state`: the applied state, with its writer and readers. `view`: point-in-time reads.
//! - `log`: the raft log. `identity`: the double-slot identity file. `members`: the member table.
//! - `snapshot`: taking, transferring and installing snapshots.
//! - `files`: scans and other files stored beside the database.
//! - `recover`: builds a new cluster from a surviving node.
//! - `priority`: lowers the priority of background work.

#![deny(
    clippy::iter_over_hash_type,
    reason = "replicated and simulated code visits things in an order that a seed repeats"
)]

mod apply;
mod cache;
pub mod codec;
pub mod commit;
pub mod engine;
pub mod error;
pub mod exit;
pub mod files;
pub mod hash;
pub mod identity;
pub mod keys;
pub mod level;
pub mod log;
pub mod members;
pub mod memory;
pub mod mutants;
pub mod priority;
pub mod read_faults;
pub mod recover;
#[cfg(feature = "rocksdb")]
pub mod rocks;
mod rows;
mod schema;
pub mod scrub;
pub mod share;
pub mod slot;
pub mod snapshot;
pub mod state;
pub mod validate;
mod view;

pub use apply::chain_step;
