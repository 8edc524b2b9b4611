//! Checks of the repository itself. They need no cluster and are part of `make check`.

mod alarms;
mod caps;
mod layers;
mod requirements;
mod rules;
mod tidy;
mod units;

use std::path::{Path, PathBuf};

/// Returns the root folder of the workspace.
fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .expect("the crate is in the workspace")
        .to_path_buf()
}
