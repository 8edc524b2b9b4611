//! Reports, marks, telephone and publication on three real nodes.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod day;
mod marks;
mod publication;
mod reports;
mod signs;
mod telephone;
