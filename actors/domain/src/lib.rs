//! The pure domain logic: the decisions of cases, queues, the catalogue, the directory and other entities,
//! and how events change their state. This crate knows nothing about replication and uses no I/O, clock or
//! randomness.
//!
//! The folders are layers, and each imports only earlier ones: `base`, `values`, `contract`, `region`, `protection`,
//! `support`, `work` and `overall`. `tests/repo/tests/layers.rs` checks that and lists the exceptions. Paths omit the layer.
//!
//! Start with [`entity`], the contract between an entity and its runtime, and [`registry`], the list of entity kinds.

#![deny(
    clippy::iter_over_hash_type,
    reason = "replicated and simulated code visits things in an order that a seed repeats"
)]

mod base;
mod contract;
mod overall;
mod protection;
mod region;
mod support;
mod values;
mod work;

pub use self::{base::*, contract::*, overall::*, protection::*, region::*, support::*, values::*, work::*};
