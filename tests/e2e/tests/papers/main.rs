//! Files, forms, registers and notices on three real nodes, through the public contract.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod documents;
mod files;
mod forms;
mod handover;
mod keeping;
mod notices;
mod registers;
mod scans;
