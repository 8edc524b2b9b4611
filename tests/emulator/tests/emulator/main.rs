//! The emulator by itself: against recorded samples, and spoken to over its ports.
//!
//! With `OKNO_VECTORS` naming the folder of the state's public schemas, it checks requests against them, and `xmllint` checks its answers.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod esia;
mod providers;
mod samples;
mod smev;
mod support;
