//! Checks that the places which hold personal data or keys are encrypted, and raises an alarm if one is not (R-S4).

use crate::settings::{Settings, key_path};
use okno_infra::alarms::{Alarms, Duty, kinds};
use okno_ops::encryption::{Host, resolve};
use okno_settings::{InvalidSetting, section};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};
use tokio_util::sync::CancellationToken;

/// The interval between checks. Swap can be switched on, and a volume mounted, while the node runs.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

section! {
    /// The check that the data, the security archive, the files' key, swap and backups are encrypted
    /// (docs/operator/install.md).
    pub struct EncryptionSection {
        /// Whether an unencrypted place raises an alarm. It is logged in any case. If not set, it does, except in the
        /// cluster `dev`, which `okno dev` creates.
        alarm: Option<bool> = None;
        /// Directories and swap areas that are encrypted in a way that the node cannot see, for example by ZFS, a
        /// storage array or a hypervisor. They and everything under them are not checked.
        trusted: Vec<PathBuf> = Vec::new();
        /// Refuse settings that have a backup target but no `backup.recipients`. The settings file of a new
        /// installation turns this on.
        backups: bool = false;
    }
}

fn backups_are_plain(settings: &Settings) -> bool {
    settings.backup.has_target() && settings.backup.recipients.is_empty()
}

pub fn check_backups(settings: &Settings) -> Result<(), InvalidSetting> {
    if settings.encryption.backups && backups_are_plain(settings) {
        let detail = "required, because backups must be encrypted: list the public key from `age-keygen`, or set \
                      encryption.backups = false";
        return Err(InvalidSetting::new("backup.recipients", detail));
    }
    Ok(())
}

/// Describes each place that is not known to be encrypted.
fn findings(settings: &Settings, host: &Host) -> Vec<String> {
    let trusted: Vec<PathBuf> = settings.encryption.trusted.iter().map(|path| resolve(path)).collect();
    let is_checked = |path: &Path| !trusted.iter().any(|trusted| path.starts_with(trusted));
    let places = [
        ("node.data_dir", settings.node.data_dir.clone()),
        ("security.archive", settings.security.archive.clone()),
        ("files.key", key_path(settings)),
    ];
    let places = places.into_iter().filter(|(_, path)| !path.as_os_str().is_empty());
    let places = places.filter_map(|(name, path)| {
        let path = resolve(&path);
        host.check(&path).err().map(|reason| (name, path, reason))
    });
    let swap = host.unencrypted_swap().into_iter().map(|(path, reason)| ("swap", path, reason));
    let mut found: Vec<String> = places
        .chain(swap)
        .filter(|(_, path, _)| is_checked(path))
        .map(|(name, path, reason)| format!("{name} {}: {reason}", path.display()))
        .collect();
    if backups_are_plain(settings)
        && (settings.backup.bucket.is_set() || is_checked(&resolve(&settings.backup.target)))
    {
        found.push("backup.recipients is empty: backups are not encrypted".to_owned());
    }
    found
}

/// Checks at start and then periodically, until the node stops.
pub async fn run(settings: Settings, alarms: Arc<Alarms>, stop: CancellationToken) {
    let raises = settings.encryption.alarm.unwrap_or(settings.cluster.name != okno_dev::CLUSTER);
    let (settings, mut logged) = (Arc::new(settings), None);
    let work = async {
        loop {
            alarms.progress(Duty::new("encryption checks"));
            let settings = settings.clone();
            // Resolving a path on a network volume may block.
            let check = tokio::task::spawn_blocking(move || findings(&settings, &Host::at(Path::new("/"))));
            let reason = check.await.ok().filter(|found| !found.is_empty()).map(|found| found.join("; "));
            if let Some(places) = reason.as_ref().filter(|_| reason != logged) {
                tracing::info!(places, "not encrypted at rest");
            }
            alarms.set(kinds::DATA_UNENCRYPTED, reason.clone().filter(|_| raises));
            logged = reason;
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    };
    stop.run_until_cancelled(work).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_place_is_checked_unless_it_is_trusted() {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(root.path().join("proc/self")).unwrap();
        std::fs::write(root.path().join("proc/self/mountinfo"), "1 1 0:9 / / rw - zfs pool rw\n").unwrap();
        std::fs::write(root.path().join("proc/swaps"), "Filename Type\n/absent/swap file 1 0 -2\n").unwrap();
        let mut settings = Settings::default();
        settings.node.data_dir = "/absent/data".into();
        settings.security.archive = "/absent/archive".into();
        settings.files.key = Some("/absent/tls/files.key".into());
        settings.backup.target = "/absent/backup".into();
        let named = |settings: &Settings| {
            let found = findings(settings, &Host::at(root.path()));
            found.iter().map(|text| text.split(' ').next().unwrap().to_owned()).collect::<Vec<_>>()
        };
        assert_eq!(
            named(&settings),
            ["node.data_dir", "security.archive", "files.key", "swap", "backup.recipients"]
        );
        settings.encryption.trusted =
            vec!["/absent/data".into(), "/absent/tls".into(), "/absent/arch".into()];
        settings.backup.recipients = vec!["age1".into()];
        assert_eq!(named(&settings), ["security.archive", "swap"]);
    }
}
