//! Writes a test file in each directory that may be a volume of its own, so that one that hangs or fails is named.
//!
//! The data directory and `blobs/` have their probes in the disk task and in the blob store.

use crate::settings::Settings;
use okno_infra::alarms::{Alarms, Duty, Outcome};
use okno_storage::files::probe_directory;
use std::{io, os::unix::fs::MetadataExt, path::Path, sync::Arc, time::Duration};
use tokio_util::sync::CancellationToken;

const PROBE_EVERY: Duration = Duration::from_secs(5);

/// Probes the volumes until the node stops.
pub async fn run(settings: Settings, alarms: Arc<Alarms>, stop: CancellationToken) {
    let (data, security) = (&settings.node.data_dir, &settings.security);
    let volumes = [
        ("the volume of security.archive", security.archive_of(data, settings.node.id)),
        ("the volume of the audit trail", Some(data.join(okno_infra::security_log::trail::DIRECTORY))),
        ("the volume of figures", Some(data.join("figures"))),
    ];
    let watch = async |(name, directory): (&'static str, Option<std::path::PathBuf>)| {
        let Some(directory) = directory else { return };
        let duty = Duty::quick(name);
        loop {
            alarms.sleep(duty, PROBE_EVERY).await;
            let (data, directory) = (data.clone(), directory.clone());
            let probed = tokio::task::spawn_blocking(move || probe(&data, &directory)).await;
            alarms.report(duty, probed.unwrap_or_else(|error| Outcome::Failed(error.to_string())));
        }
    };
    stop.run_until_cancelled(futures::future::join_all(volumes.map(watch))).await;
}

fn probe(data: &Path, directory: &Path) -> Outcome {
    let device = |path: &Path| path.metadata().map(|found| found.dev());
    let probed = match device(directory) {
        // Its owner creates it when there is something to store, and reports if that fails.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Outcome::Idle,
        Ok(own) if device(data).is_ok_and(|data| data == own) => return Outcome::Idle,
        found => found.and_then(|_| probe_directory(directory)),
    };
    (&probed.map_err(|error| format!("{}: {error}", directory.display()))).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_directory_on_another_volume_is_probed() {
        let (directory, other_volume) = (tempfile::tempdir().unwrap(), Path::new("/proc"));
        let directory = directory.path();
        assert!(matches!(probe(other_volume, directory), Outcome::Done));
        assert!(matches!(probe(other_volume, &directory.join("absent")), Outcome::Idle));
        std::fs::create_dir(directory.join("probe")).unwrap();
        assert!(matches!(probe(other_volume, directory), Outcome::Failed(_)));
        assert!(matches!(probe(directory, directory), Outcome::Idle));
    }
}
