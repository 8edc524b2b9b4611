//! Fixtures that tests of several areas share.

pub mod centre;
pub mod region;
pub mod sale;
#[path = "../../../../node/connectors/sdk/tests/notify/servers.rs"]
pub mod servers;
pub mod submission;

use std::path::{Path, PathBuf};

/// Returns the path of a sample scan.
pub fn sample(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("samples").join(name)
}
