//! Times a sync of the data disk at every check, so that a slow disk also shows while nothing is written.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::FileExt,
    path::Path,
    time::{Duration, Instant},
};
use tokio::task::JoinHandle;

/// The disk is slow after this many checks in a row found a sync that was slow or had not returned.
const SLOW_CHECKS: u32 = 3;

#[derive(Default)]
pub struct SyncProbe {
    running: Option<JoinHandle<io::Result<(File, Duration)>>>,
    slow_checks: u32,
}

impl SyncProbe {
    /// Takes the result of the last sync, and starts the next one. It never waits for the disk.
    pub async fn check(&mut self, directory: &Path, limit: Duration) -> io::Result<()> {
        let (mut file, mut outcome) = (None, Ok(()));
        if let Some(ended) = self.running.take_if(|running| running.is_finished()) {
            outcome = ended.await?.map(|(open, took)| {
                (file, self.slow_checks) = (Some(open), if took > limit { self.slow_checks + 1 } else { 0 });
            });
        } else if self.running.is_some() {
            self.slow_checks += 1;
            return Ok(());
        }
        let path = directory.join("sync-probe");
        self.running = Some(tokio::task::spawn_blocking(move || {
            let create = || File::create(&path).and_then(|file| fs::remove_file(&path).map(|()| file));
            let (file, began) = (file.map_or_else(create, Ok)?, Instant::now());
            file.write_all_at(&[0], 0).and_then(|()| file.sync_data())?;
            Ok((file, began.elapsed()))
        }));
        outcome
    }

    pub fn is_slow(&self) -> bool {
        self.slow_checks >= SLOW_CHECKS
    }
}
