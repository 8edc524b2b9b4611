//! An office's machine beside three real nodes: with its line, without, and coming back.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod alone;
mod custody;
mod fencing;
mod lines;
mod papers;
