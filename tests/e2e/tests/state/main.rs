//! Messages to the state on three real nodes, with signer, connector and emulator.

#![allow(
    clippy::unwrap_used,
    reason = "helpers of tests: a panic is the failure of the test that calls them"
)]

mod desk;
mod feeds;
mod kinds;
mod lies;
mod signatures;
mod smev;
