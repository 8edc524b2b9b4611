//! Opens the blob store, and then keeps testing that it can take an upload. `FILES_CLOSED` is active while it cannot.
//!
//! The test runs on the file threads, so it also fails when they are all stuck.

use super::{BlobStore, unavailable};
use crate::{failure::Failure, node_backend::NodeBackend};
use okno_infra::alarms::{Duty, Outcome, kinds};
use okno_storage::files::FileError;
use std::{io::ErrorKind, time::Duration};

const OPEN_EVERY: Duration = Duration::from_secs(2);
const PROBE_EVERY: Duration = Duration::from_secs(3);
const DUTY: Duty = Duty {
    name: "the volume of files",
    alarm: kinds::FILES_CLOSED,
    patience: Duration::from_secs(5),
    within: Duration::from_secs(10),
};

/// Returns when the store is open.
pub(super) async fn open(backend: &NodeBackend) {
    let blobs = &backend.files;
    blobs.alarms.progress(DUTY);
    loop {
        let own = blobs.clone();
        if blobs.blocking(move || own.open()).await == Ok(true) {
            return blobs.alarms.report(DUTY, Outcome::Done);
        }
        // Below this feature level there are no files, so the key is not needed.
        let needed = backend.platform.level() >= okno_domain::level::DOCUMENTS;
        let reason = blobs.closed_reason.lock().clone();
        blobs.alarms.report(DUTY, if needed { Outcome::Paused(reason) } else { Outcome::Idle });
        blobs.alarms.sleep(DUTY, OPEN_EVERY).await;
    }
}

pub(super) async fn run(blobs: &BlobStore) {
    loop {
        blobs.alarms.sleep(DUTY, PROBE_EVERY).await;
        let outcome = match blobs.with_store(|files| Ok(files.probe())).await {
            Ok(Ok(())) => Outcome::Done,
            // A full data disk has its own alarm, and its own refusal of uploads.
            Ok(Err(FileError::Io(error)))
                if error.kind() == ErrorKind::StorageFull && blobs.is_disk_full(true) =>
            {
                Outcome::Idle
            }
            Ok(Err(error)) => Outcome::Failed(format!("a test file cannot be written: {error}")),
            Err(failure) => Outcome::Failed(failure.to_string()),
        };
        blobs.alarms.report(DUTY, outcome);
    }
}

impl BlobStore {
    /// Fails while the store is known to take no files, so that a caller turns to another node and no more threads get stuck.
    pub(super) fn check_writable(&self) -> Result<(), Failure> {
        self.closed().map_or(Ok(()), |reason| Err(unavailable(reason)))
    }

    /// Returns the reason why the store takes no files.
    pub(super) fn closed(&self) -> Option<String> {
        if self.store.get().is_none() {
            return Some(self.closed_reason.lock().clone());
        }
        self.alarms.reason(kinds::FILES_CLOSED)
    }
}
