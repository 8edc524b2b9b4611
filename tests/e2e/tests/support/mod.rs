//! Fixtures that tests of several areas share.

pub mod clerk;
pub mod region;
pub mod sale;
#[path = "../../../../node/connectors/sdk/tests/notify/servers.rs"]
pub mod servers;
pub mod submission;
