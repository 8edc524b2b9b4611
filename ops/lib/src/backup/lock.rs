//! Locks on a target. A directory uses `flock`, which the kernel releases when the holder exits. A bucket uses leases,
//! which expire, so the holder must [`confirm`](WorkLock::confirm) its lock before each change.

use super::{
    BackupError,
    medium::{Medium, create_new, key},
    target::{Folder, Work, names, remove},
};
use okno_bucket::{
    Bucket, BucketError,
    lease::{self, Lease, Request},
};
use std::{
    fs::{self, File, OpenOptions},
    io::{self, Write},
    os::fd::AsRawFd,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// The pause between attempts to get a lease that another process holds briefly.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A held lock. It is released on drop.
#[derive(Debug)]
pub(crate) enum Held {
    File { _file: File },
    Lease(Lease, PathBuf),
}

impl Held {
    /// Waits for the exclusive lock `path`, which is held only for short changes.
    pub(super) fn wait_for(medium: &Medium, path: &Path) -> Result<Self, BackupError> {
        let Medium::Bucket(bucket) = medium else {
            let file = open(path).and_then(|file| file.lock().map(|()| file));
            return Ok(Self::File { _file: file.map_err(BackupError::io(path))? });
        };
        // The lease of a dead holder ends within this time.
        let until = Instant::now() + 2 * lease::TERM + bucket.timeout();
        loop {
            let holder = format!("process {}", std::process::id());
            match Self::lease(bucket, path, Request { holder, exclusive: true, grace: bucket.timeout() }) {
                Err(BackupError::Busy { .. }) if Instant::now() < until => std::thread::sleep(POLL_INTERVAL),
                other => return other,
            }
        }
    }

    fn lease(bucket: &Bucket, path: &Path, request: Request) -> Result<Self, BackupError> {
        match Lease::acquire(bucket, &key(bucket, path), request) {
            Ok(lease) => Ok(Self::Lease(lease, path.to_owned())),
            Err(BucketError::Held(who)) => {
                Err(BackupError::Busy { holder: format!("{} ({who})", path.display()) })
            }
            Err(error) => Err(BackupError::bucket(path)(error)),
        }
    }

    #[allow(unsafe_code)]
    fn file(path: &Path, holder: &str, exclusive: bool) -> Result<Self, BackupError> {
        let mut file = open(path).map_err(BackupError::io(path))?;
        let how = if exclusive { libc::LOCK_EX } else { libc::LOCK_SH };
        // SAFETY: flock takes a descriptor, which `file` keeps open, and touches no memory.
        if unsafe { libc::flock(file.as_raw_fd(), how | libc::LOCK_NB) } != 0 {
            let who = fs::read_to_string(path).unwrap_or_default();
            let who = if who.trim().is_empty() { "another process" } else { who.trim() };
            return Err(BackupError::Busy { holder: format!("{} ({who})", path.display()) });
        }
        if exclusive {
            // The holder's name is only for error messages. The kernel enforces the lock itself.
            file.set_len(0)
                .and_then(|()| file.write_all(holder.as_bytes()))
                .map_err(BackupError::io(path))?;
        }
        Ok(Self::File { _file: file })
    }

    pub(super) fn confirm(&self) -> Result<(), BackupError> {
        match self {
            Self::File { .. } => Ok(()),
            Self::Lease(lease, path) => lease.confirm().map_err(BackupError::bucket(path)),
        }
    }
}

fn open(path: &Path) -> io::Result<File> {
    match create_new(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            OpenOptions::new().read(true).write(true).open(path)
        }
        created => created,
    }
}

/// A lock on one kind of [`Work`] in a folder. It is released on drop.
#[derive(Debug)]
pub struct WorkLock {
    held: Held,
    temporary: PathBuf,
    work: Work,
    count: u64,
}

impl WorkLock {
    /// Returns a unique path for a temporary file.
    pub fn temporary(&mut self) -> PathBuf {
        self.count += 1;
        self.temporary.join(format!("{}-{}", self.work.name(), self.count))
    }

    /// Fails if the lock is a lease that has expired.
    pub fn confirm(&self) -> Result<(), BackupError> {
        self.held.confirm()
    }
}

impl Folder {
    /// Acquires the exclusive lock for `work`, recording `holder` in it, and deletes the temporary files of an
    /// interrupted holder.
    pub fn lock_exclusive(&self, work: Work, holder: &str) -> Result<WorkLock, BackupError> {
        if self.medium().is_bucket() {
            return self.lock(work, holder, true);
        }
        for folder in [self.path().to_owned(), self.backups(), self.objects(), self.tmp()] {
            self.medium().make_folder(&folder)?;
        }
        let guard = self.lock(work, holder, true)?;
        for name in names(&self.tmp())? {
            if name.starts_with(work.name()) {
                remove(&self.tmp().join(name))?;
            }
        }
        Ok(guard)
    }

    /// Acquires a shared lock that blocks backup writers while backups are being read. Returns `None` on a read-only
    /// medium or a full bucket, which must not prevent a restore.
    pub fn lock_shared(&self) -> Result<Option<WorkLock>, BackupError> {
        let is_unwritable = |error: &io::Error| {
            matches!(error.raw_os_error(), Some(libc::EROFS | libc::EACCES | libc::EPERM))
                || matches!(BucketError::within(error), Some(BucketError::Denied(_) | BucketError::Full(_)))
        };
        match self.lock(Work::Backup, &format!("a reader, process {}", std::process::id()), false) {
            Err(BackupError::Io { source, .. }) if is_unwritable(&source) => Ok(None),
            other => other.map(Some),
        }
    }

    fn lock(&self, work: Work, holder: &str, exclusive: bool) -> Result<WorkLock, BackupError> {
        let path = self.path().join(format!("{}.lock", work.name()));
        let held = match self.medium() {
            Medium::Directory => Held::file(&path, holder, exclusive)?,
            Medium::Bucket(bucket) => {
                // Only the writer of backups deletes what a successor may need, so the successor waits for its last
                // request. A late write of an archive only repeats data.
                let grace = if work == Work::Backup && exclusive { bucket.timeout() } else { Duration::ZERO };
                Held::lease(bucket, &path, Request { holder: holder.to_owned(), exclusive, grace })?
            }
        };
        Ok(WorkLock { held, temporary: self.tmp(), work, count: 0 })
    }
}
