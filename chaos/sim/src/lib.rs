//! A deterministic simulator that runs whole clusters of production code on one thread in virtual time.
//!
//! A [`Run`] is fully determined by its [`Config`]: the seed chooses the workload, the faults and all
//! timings, so any failure can be reproduced. The [`world`] delivers events to simulated nodes and clients
//! and injects [`faults`], while [`monitor`] checks invariants. At the end the faults stop, the cluster must
//! settle, and the nodes' stores and the clients' histories are checked. [`batch()`] runs many seeds, and
//! [`minimise`] shrinks a failing run.

#![deny(
    clippy::iter_over_hash_type,
    reason = "replicated and simulated code visits things in an order that a seed repeats"
)]

pub mod batch;
pub mod clients;
pub mod clock;
pub mod config;
pub mod core;
pub mod failover;
pub mod faults;
pub mod files;
pub mod finish;
pub mod flood;
pub mod histories;
pub mod history_check;
pub mod image;
pub mod liveness;
pub mod members;
pub mod minimise;
pub mod monitor;
pub mod net;
pub mod node;
pub mod office;
pub mod params;
pub mod port;
pub mod queue;
pub mod run;
pub mod services;
pub mod trace;
mod trial;
pub mod world;

pub use batch::{BatchConfig, BatchReport, batch};
pub use config::{Config, Kind};
pub use okno_storage::mutants::{self, Mutant};
pub use run::{Failure, Run, RunReport};
