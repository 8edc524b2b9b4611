//! Tests of the emulator itself, against recorded samples and through its ports.
//!
//! If `OKNO_VECTORS` names the folder of the public government schemas, the emulator validates requests
//! against them and `xmllint` validates its answers.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod esia;
mod providers;
mod samples;
mod smev;
mod support;
