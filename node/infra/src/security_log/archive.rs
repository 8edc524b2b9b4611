//! Archiving and retention of the security log's rotated files.
//!
//! The archiver has its own thread, because the archive may be slow or unavailable and recording must not
//! wait for it. A file is deleted locally only after its copy is synced to the archive. If no archive is
//! configured, the oldest files above the size limit are deleted, but only after an alarm has been active for
//! [`GRACE_PERIOD`]. The marker file [`WARNING_MARKER`] preserves the alarm's start time across restarts.

use super::{SecurityLogError, SecuritySection, chain::rotated_files};
use crate::error_chain;
use okno_pki::atomic;
use parking_lot::Mutex;
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        mpsc::{Receiver, RecvTimeoutError},
    },
    time::Duration,
};

/// The interval at which the archiver runs without a rotation, for example to retry an unavailable archive.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// The time that operators have to move rotated files away before any is deleted.
pub(super) const GRACE_PERIOD: Duration = Duration::from_secs(14 * 24 * 3_600);
/// The name of a marker file whose modification time is when the size alarm was raised.
pub(super) const WARNING_MARKER: &str = "security.warned";

/// The current warning about rotated files, or `None` if there is no problem.
pub(super) type SharedWarning = Arc<Mutex<Option<String>>>;

pub(super) struct Archiver {
    pub directory: PathBuf,
    /// The directory to which rotated files are moved. If `None`, they stay in place.
    pub archive: Option<PathBuf>,
    /// The maximum total size of the rotated files that stay in place, or `None` for no limit.
    pub bytes_max: Option<u64>,
    pub warning: SharedWarning,
}

impl Archiver {
    pub fn new(directory: &Path, node: u64, settings: &SecuritySection, warning: SharedWarning) -> Self {
        let bytes_max = Some(settings.closed_max.as_u64()).filter(|limit| *limit > 0);
        Self {
            directory: directory.to_owned(),
            archive: settings.archive_of(directory, node),
            bytes_max,
            warning,
        }
    }

    /// Calls [`Self::tidy`] after each rotation and every [`RETRY_INTERVAL`], until the log's writer exits.
    pub fn run(self, rotations: &Receiver<()>) {
        loop {
            let warning = self.tidy().unwrap_or_else(|error| Some(error_chain(&error)));
            *self.warning.lock() = warning;
            if rotations.recv_timeout(RETRY_INTERVAL) == Err(RecvTimeoutError::Disconnected) {
                return;
            }
        }
    }

    /// Moves rotated files to the archive. Without an archive, deletes the oldest files above the size limit
    /// once the grace period has passed. Returns a warning if a move fails or the files exceed three quarters
    /// of the limit.
    pub fn tidy(&self) -> Result<Option<String>, SecurityLogError> {
        let files = rotated_files(&self.directory)?;
        if let Some(archive) = &self.archive {
            for path in &files {
                if let Err(error) = move_to_archive(path, archive) {
                    let (path, archive) = (path.display(), archive.display());
                    return Ok(Some(format!("{path} cannot be taken to {archive}: {error}")));
                }
            }
            return Ok(None);
        }
        let Some(limit) = self.bytes_max else { return Ok(None) };
        let io = |path: &Path| {
            let path = path.to_owned();
            move |source| SecurityLogError::Io { path, source }
        };
        let mut sizes = Vec::new();
        for path in &files {
            sizes.push(fs::metadata(path).map_err(io(path))?.len());
        }
        let mut total: u64 = sizes.iter().sum();
        let warned = self.directory.join(WARNING_MARKER);
        if total <= limit / 4 * 3 {
            return match fs::remove_file(&warned) {
                Err(error) if error.kind() != io::ErrorKind::NotFound => Err(io(&warned)(error)),
                _ => Ok(None),
            };
        }
        if !warned.exists() {
            File::create(&warned).map_err(io(&warned))?;
        }
        let since = fs::metadata(&warned).and_then(|file| file.modified()).map_err(io(&warned))?;
        let grace_over = since.elapsed().is_ok_and(|elapsed| elapsed >= GRACE_PERIOD);
        for (path, size) in files.iter().zip(sizes).filter(|_| grace_over) {
            if total <= limit {
                break;
            }
            fs::remove_file(path).map_err(io(path))?;
            total -= size;
            tracing::warn!(file = %path.display(), "a full file of the security log was removed: security.closed_max");
        }
        let days = GRACE_PERIOD.as_secs() / 86_400;
        Ok(Some(format!(
            "full files take {total} of {limit} bytes; beyond that the oldest are removed once this alarm has stood for {days} days: \
             set security.archive, or take them away"
        )))
    }
}

/// Moves a file into `archive`, which may be on another file system. Creates `archive` but not its parent,
/// because a missing parent means that the volume is not mounted.
fn move_to_archive(path: &Path, archive: &Path) -> io::Result<()> {
    match fs::create_dir(archive) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    let name = path.file_name().unwrap_or_default();
    let (target, partial) = (archive.join(name), archive.join(format!("{}.part", name.to_string_lossy())));
    if target.exists() {
        // A crash may have happened between the copy and the removal.
        if fs::read(&target)? != fs::read(path)? {
            let detail = "there is another file of this name, perhaps of another cluster";
            return Err(io::Error::new(io::ErrorKind::AlreadyExists, detail));
        }
    } else {
        atomic::write_through(&partial, &target, 0o600, |copy| {
            io::copy(&mut File::open(path)?, copy).map(drop)
        })?;
        File::open(archive)?.sync_all()?;
    }
    fs::remove_file(path)
}
