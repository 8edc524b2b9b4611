//! The program of an office's own machine (R-R8, R-R10; ADR 0021). It connects `okno_runtime::office` with the line, the sealed
//! disk and the pages, and decides nothing itself.
//!
//! Code map
//! - `cli` the command line · `settings` what it is told · `join` taking an invitation
//! - `serve` start and stop · `locked` the time before the disk is open, and its page · `listeners` the ways in
//! - `nodes` connections to the cluster · `exchange` one ask, at whichever node answers · `link` all asks, and the clock
//! - `switch` where a call goes · `call` one that can be made again · `passing` its way to a node
//! - `report` how the office gets on · `ops` the port that tells it
//!
//! Invariants
//! - Only answers keep the lease: no connection, ping or refusal does.
//! - The exchange has connections of its own, and files wait while it is late.
//! - A call that may have reached the cluster goes on under a higher attempt number, and never ends as "not applied".

mod call;
pub mod cli;
mod exchange;
mod join;
mod link;
mod listeners;
mod locked;
mod nodes;
mod ops;
mod passing;
mod report;
mod serve;
mod services;
pub mod settings;
mod switch;
