//! The section `[backup]` of a node's settings.

use super::{crypt::Recipients, retention::Policy};
use okno_settings::{ByteSize, Wrong, at_least, between, section};
use std::{path::PathBuf, time::Duration};

section! {
    /// Backups of data and software, and the log archive between them (R-R6).
    pub struct BackupSection {
        /// Directory on another medium, by its full path, prepared by `oknoctl backup init`; empty: this node makes no backups.
        /// Several nodes may share one.
        target: PathBuf = PathBuf::new();
        /// Age of the newest backup at which the next one is due.
        every: Duration = Duration::from_secs(12 * 3_600),
            between(Duration::from_secs(5), Duration::from_secs(23 * 3_600))
                .because("a backup older than 24 hours is an alarm");
        /// Public keys (age1…) that can read the backups; the secret ones never come near a node. Empty: not encrypted.
        recipients: Vec<String> = Vec::new();
        /// Read and written in a second at most.
        rate: ByteSize = ByteSize::mib(32), at_least(ByteSize::kib(64)).or(ByteSize(0), "unbounded");
        /// Archive the log between backups, so that any moment can be restored.
        archive: bool = true;
        /// How often the log is archived.
        archive_every: Duration = Duration::from_secs(2),
            between(Duration::from_millis(100), Duration::from_secs(8)).because("the archive lags at most 10 s");
        /// How often everything on the target is read again and compared with its sums.
        scrub_every: Duration = Duration::from_secs(7 * 24 * 3_600),
            at_least(Duration::from_secs(60)).or(Duration::ZERO, "never");
        /// Allow a target on the medium that holds the data (a lost disk then takes both); an alarm says so for as long.
        same_medium: bool = false;
        /// Newest backups kept, however close together; at least one is.
        keep_last: usize ["backups"] = Policy::default().last;
        /// Of how many days the newest backup is kept. Days, weeks and months are those of UTC.
        keep_daily: usize ["days"] = Policy::default().daily;
        /// The same for weeks.
        keep_weekly: usize ["weeks"] = Policy::default().weekly;
        /// The same for months.
        keep_monthly: usize ["months"] = Policy::default().monthly;
        /// Files kept with the data beside the programs and the settings. No keys: whoever reads a backup has them.
        more_files: Vec<PathBuf> = Vec::new();
    }
    check = usable;
}

fn usable(backup: &BackupSection) -> Result<(), Wrong> {
    Recipients::parse(&backup.recipients).map_err(|error| Wrong::new("recipients", error.to_string()))?;
    if !backup.target.as_os_str().is_empty() && !backup.target.is_absolute() {
        return Err(Wrong::new("target", "expected an absolute path"));
    }
    Ok(())
}

impl BackupSection {
    /// Which backups are kept.
    pub fn policy(&self) -> Policy {
        let Self { keep_last, keep_daily, keep_weekly, keep_monthly, .. } = *self;
        Policy { last: keep_last, daily: keep_daily, weekly: keep_weekly, monthly: keep_monthly }
    }
}
