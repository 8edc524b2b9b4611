//! Raises the alarms about what this node's host lacks for processing scans.

use okno_infra::alarms::{
    Alarms,
    kinds::{LANDLOCK_MISSING, SCAN_PROGRAM_MISSING},
};
use std::{sync::Arc, time::Duration};
use tokio_util::sync::CancellationToken;

/// The interval between checks. A package can be installed or removed while the node runs.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Updates the alarms until the node stops.
pub async fn run(alarms: Arc<Alarms>, stop: CancellationToken) {
    let exposed =
        "Landlock is unavailable, so the decoders of uploaded files can read the node's keys and data";
    alarms.set(LANDLOCK_MISSING, (!okno_scans::has_landlock()).then(|| exposed.to_owned()));
    let work = async {
        // A folder in the PATH may be on a network volume.
        while let Ok(missing) = tokio::task::spawn_blocking(okno_scans::missing_programs).await {
            alarms.set(SCAN_PROGRAM_MISSING, (!missing.is_empty()).then(|| missing.join("; ")));
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    };
    stop.run_until_cancelled(work).await;
}
