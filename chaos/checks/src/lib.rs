//! The invariants shared by the simulator and the drills: histories of what clients observed, the checks on
//! them, and the reports.
//!
//! - [`invariants`]: the catalogue of all invariants and their ids.
//! - [`breaches`]: collects the first violations found.
//! - [`history`]: the calls that clients made and their outcomes.
//! - [`examine`]: runs all checks on a history.
//! - [`requests`]: determines each request's outcome across all calls that used its id.
//! - [`survive`]: compares the nodes' final stores with what clients were told.
//! - [`linear`], [`models`]: search for an order of the operations in which a sequential model gives the same
//!   responses.
//! - [`hall`], [`exchange`]: check an office's queue and the channels, commit by commit.
//! - [`custody`]: checks paper that moves between offices.
//! - [`office`]: checks an office that keeps working while offline.
//! - [`report`]: a drill's report, as JSON.
//! - [`page`]: renders reports as an HTML page.
//! - [`random`], [`shrink`]: choose steps from a seed, and shrink the steps of a failure.

#![deny(clippy::iter_over_hash_type, reason = "checks visit things in an order that a seed repeats")]

pub mod breaches;
pub mod custody;
pub mod examine;
pub mod exchange;
pub mod hall;
pub mod history;
pub mod invariants;
pub mod linear;
pub mod models;
pub mod office;
pub mod page;
pub mod promises;
pub mod random;
pub mod report;
pub mod requests;
pub mod shrink;
pub mod survive;
