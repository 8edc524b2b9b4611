//! The section `[backup]` of a node's settings.

use super::{BackupError, crypt::Recipients, retention::Policy, target::Place};
use okno_bucket::{Bucket, BucketSection};
use okno_settings::{ByteSize, InvalidSetting, at_least, between, section};
use std::{path::PathBuf, time::Duration};

section! {
    /// Backups of data and software, and the log archive between them.
    pub struct BackupSection {
        /// Absolute path of the backup directory, on a separate medium and initialized with `oknoctl backup
        /// init`. Several nodes may share one directory. Without it and without `bucket`, this node takes no backups.
        target: PathBuf = PathBuf::new();
        /// Interval between backups: the next one is due when the newest reaches this age.
        every: Duration = Duration::from_secs(12 * 3_600),
            between(Duration::from_secs(5), Duration::from_secs(23 * 3_600))
                .because("a backup older than 24 hours is an alarm");
        /// Public keys (age1…) to encrypt backups for. Never put the secret keys on a node. If empty, backups
        /// are not encrypted.
        recipients: Vec<String> = Vec::new();
        /// Maximum number of bytes that backups read and write per second.
        rate: ByteSize = ByteSize::mib(32), at_least(ByteSize::kib(64)).or(ByteSize(0), "unbounded");
        /// Archive the log between backups, so that the cluster can be restored to any point in time.
        archive: bool = true;
        /// How often the log is archived.
        archive_every: Duration = Duration::from_secs(2),
            between(Duration::from_millis(100), Duration::from_secs(8)).because("the archive lags at most 10 s");
        /// How often everything on the target is reread and verified against its checksums.
        scrub_every: Duration = Duration::from_secs(7 * 24 * 3_600),
            at_least(Duration::from_secs(60)).or(Duration::ZERO, "never");
        /// Allow the target to be on the same medium as the data. Losing that disk then loses both, so an
        /// alarm stays active while this is the case.
        same_medium: bool = false;
        /// Number of most recent backups to keep, regardless of their spacing. At least one is always kept.
        keep_last: usize ["backups"] = Policy::default().last;
        /// Number of days for which each day's newest backup is kept. Days, weeks and months are in UTC.
        keep_daily: usize ["days"] = Policy::default().daily;
        /// Number of weeks for which each week's newest backup is kept.
        keep_weekly: usize ["weeks"] = Policy::default().weekly;
        /// Number of months for which each month's newest backup is kept.
        keep_monthly: usize ["months"] = Policy::default().monthly;
        /// Additional files and directories to include in each backup. The programs, settings and modules of the node
        /// and its connectors are found without it. Keys and passwords are left out, unless they are listed here one by one
        /// and the backup is encrypted.
        more_files: Vec<PathBuf> = Vec::new();
        /// A bucket for backups, instead of the directory or in addition to it. It is initialized with `oknoctl backup
        /// init` too, and gets backups and a log archive of its own.
        bucket: BucketSection = BucketSection::default();
    }
    check = validate;
}

fn validate(backup: &BackupSection) -> Result<(), InvalidSetting> {
    Recipients::parse(&backup.recipients)
        .map_err(|error| InvalidSetting::new("recipients", error.to_string()))?;
    if backup.target.to_string_lossy().contains("://") {
        return Err(InvalidSetting::new(
            "target",
            "expected an absolute path; a bucket belongs in backup.bucket.url",
        ));
    }
    if !backup.target.as_os_str().is_empty() && !backup.target.is_absolute() {
        return Err(InvalidSetting::new("target", "expected an absolute path"));
    }
    Ok(())
}

impl BackupSection {
    /// Returns true if the node takes backups.
    pub fn has_target(&self) -> bool {
        !self.target.as_os_str().is_empty() || self.bucket.is_set()
    }

    /// Returns the places of the configured targets: the directory first, then the bucket.
    pub fn places(&self) -> Result<Vec<Place>, BackupError> {
        let directory = (!self.target.as_os_str().is_empty()).then(|| Place::from(&self.target));
        let bucket = self.bucket.is_set().then(|| Bucket::new(&self.bucket)).transpose();
        let bucket = bucket.map_err(|error| BackupError::Refused(format!("backup.bucket: {error}")))?;
        Ok(directory.into_iter().chain(bucket.map(Place::from)).collect())
    }

    /// Returns the retention policy defined by the `keep_*` settings.
    pub fn policy(&self) -> Policy {
        let Self { keep_last, keep_daily, keep_weekly, keep_monthly, .. } = *self;
        Policy { last: keep_last, daily: keep_daily, weekly: keep_weekly, monthly: keep_monthly }
    }
}
