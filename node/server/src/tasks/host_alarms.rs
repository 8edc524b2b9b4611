//! Raises the alarms about what this node's host lacks for processing scans.

use okno_infra::alarms::{
    Alarms, Duty,
    kinds::{LANDLOCK_MISSING, SCAN_DECODER_UNFIT, SCAN_PROGRAM_MISSING},
};
use std::{sync::Arc, time::Duration};
use tokio_util::sync::CancellationToken;

/// The interval between checks. A package can be installed or removed while the node runs.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The interval between checks of decoders that have failed. A check takes about a second of processor time.
const DECODERS_INTERVAL: Duration = Duration::from_secs(60);

/// Updates the alarms until the node stops.
pub async fn run(alarms: Arc<Alarms>, stop: CancellationToken) {
    let exposed =
        "Landlock is unavailable, so the decoders of uploaded files can read the node's keys and data";
    alarms.set(LANDLOCK_MISSING, (!okno_scans::has_landlock()).then(|| exposed.to_owned()));
    let work = async {
        const DUTY: Duty = Duty::quick("host checks");
        alarms.progress(DUTY);
        // A folder in the PATH may be on a network volume.
        while let Ok(missing) = tokio::task::spawn_blocking(okno_scans::missing_programs).await {
            alarms.set(SCAN_PROGRAM_MISSING, (!missing.is_empty()).then(|| missing.join("; ")));
            alarms.sleep(DUTY, CHECK_INTERVAL).await;
        }
    };
    stop.run_until_cancelled(work).await;
}

/// Decodes a sample of each picture format, and repeats that until all of them work.
pub async fn check_decoders(alarms: Arc<Alarms>, stop: CancellationToken) {
    let check = || okno_scans::Worker::own(okno_scans::Limits::default()).undecodable_formats();
    let work = async {
        while let Ok(checked) = tokio::task::spawn_blocking(check).await {
            let problem = match checked {
                Ok(formats) if formats.is_empty() => return alarms.set(SCAN_DECODER_UNFIT, None),
                Ok(formats) => format!("the decoders fail on the samples of {}", formats.join(", ")),
                Err(error) => format!("the samples of pictures were not decoded: {error}"),
            };
            alarms.set(SCAN_DECODER_UNFIT, Some(problem));
            tokio::time::sleep(DECODERS_INTERVAL).await;
        }
    };
    stop.run_until_cancelled(work).await;
}
