//! The office server (R-R8, R-R10; ADR 0021), which lets an office keep working while its link to the cluster
//! is down. This crate connects `okno_runtime::office` to the network, the encrypted store and the pages. It
//! makes no business decisions.
//!
//! The server starts locked (`locked`), until the cluster or a recovery code provides the key. It then sends
//! sync requests continuously (`link`, `exchange`). The `switch` routes each gRPC call either to the cluster
//! or to the local `services`.
//!
//! Invariants:
//!
//! - Only sync responses renew the lease. Connections, pings and refusals do not.
//! - Sync requests have their own connections, and file transfers pause while a sync response is late.
//! - A call that may have reached the cluster is retried with a higher attempt number, and never ends as "not
//!   applied".

mod call;
pub mod cli;
mod exchange;
mod join;
mod link;
mod listeners;
mod locked;
mod nodes;
mod ops;
mod proxy;
mod report;
mod serve;
mod services;
pub mod settings;
mod switch;
