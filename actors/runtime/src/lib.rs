//! The runtime that executes domain entities on the leader: cells, shards, courier, timers, gateway and
//! queries.
//!
//! Modules, in reading order:
//! - `call`: requests and results as callers see them. `work`: their internal form. `codec`: domain types ↔
//!   records.
//! - `cell`: the pure core of one entity, which turns work into commits. `sys`: system entities. `load`:
//!   builds cells from storage.
//! - `shard`: the pure core that owns many entities and handles activations, request deduplication, refusals
//!   and panics.
//! - `courier`, `timers`: the cores of message delivery and of the timer scanner. `depth`: limits on message
//!   backlogs.
//! - `admission`: which calls run under overload. `budget`: the pace of background work. `intake`: which work is accepted
//!   when disk space or power runs short. `fatal`: fatal errors.
//! - `world`: the applied catalogue and directory. `announcements`: what readers hear of applied slices.
//! - `attendance`: workstation presence. `channels`: delivery leases and attached connectors.
//! - `office`: an office server's replica, journal and link, and the cluster's side of that link.
//! - `shell`: actix actors and tasks around the cores; the only module that imports actix.
//! - `gateway`: the entry point for calls. `attempts`: its pure retry logic.
//! - `query`: reads, with one file for each feature. `erasure`: erased records, and the redaction of the journal.
//! - `personal`: the search, export and erasure of one person's data.
//! - `runtime`: assembles all of the above. `solo`: runs the cells without it, in virtual time.
//!
//! The cores are pure, so the simulator runs the production code in virtual time.

#![deny(
    clippy::iter_over_hash_type,
    reason = "replicated and simulated code visits things in an order that a seed repeats"
)]

pub mod admission;
mod announcements;
pub mod attempts;
pub mod attendance;
pub mod budget;
pub mod call;
pub mod cell;
pub mod channels;
pub mod checkpoints;
pub mod codec;
pub mod courier;
mod delivery;
pub mod depth;
pub mod erasure;
pub mod fatal;
pub mod files;
pub mod gateway;
pub mod intake;
pub mod load;
pub mod office;
pub mod personal;
pub mod query;
pub mod runtime;
mod settings;
pub mod shard;
mod shell;
pub mod solo;
pub mod sys;
pub mod timers;
pub mod work;
pub mod world;

pub use call::{Answer, Call, CallResult, Cause, REASONS, SystemCall, SystemResult};
pub use fatal::FatalError;
pub use gateway::{Forwarder, Gateway};
pub use query::{
    CaseFilter, CasePage, Change, Changes, EntityInfo, HistoryEntry, ListCursor, Query, Read, Snapshot,
};
pub use runtime::{Fatal, Runtime, RuntimeError, RuntimeHandle, RuntimeMetrics, RuntimeSettings};
pub use settings::ActorsSection;
pub use shard::ShardSettings;
pub use shell::Residency;
