//! Disk faults for drills. [`volume`] gives a node its own ext4 file system, which can lose power, freeze,
//! fill up or be copied while in use (needs root). [`corrupt`] corrupts, truncates, removes and restores a
//! stopped node's files (does not need root).

pub mod corrupt;
pub mod volume;

use crate::cleanup::{self, Guard};
use std::path::Path;
use tempfile::TempDir;

/// A temporary directory that is deleted when dropped or when the drill is interrupted.
#[derive(Debug)]
pub struct Folder {
    directory: TempDir,
    _guard: Guard,
}

impl Folder {
    pub fn new() -> Self {
        let directory = tempfile::Builder::new().prefix("okno-disk-").tempdir().expect("a temporary folder");
        let path = directory.path().to_owned();
        let guard = cleanup::register(format!("folder {}", path.display()), move || {
            // The directory may already be gone.
            let _ = std::fs::remove_dir_all(path);
        });
        Self { directory, _guard: guard }
    }

    pub fn path(&self) -> &Path {
        self.directory.path()
    }
}

impl Default for Folder {
    fn default() -> Self {
        Self::new()
    }
}
