//! The locks on a target. Each is a [`Lease`]. The archives of the log and of new scans need none.
//!
//! Programs up to 0.4.0 lock a directory only with `flock`. Wherever one of them may write, a lock takes that too.

use super::{
    BackupError, NoObserver, Observer, Phase,
    lease::{Lease, Request, TERM},
    manifest::{FORMAT, Manifest},
    medium::{Medium, create_new},
    system,
    target::Folder,
};
use okno_bucket::BucketError;
use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io::{self, Write},
    path::Path,
    time::Duration,
};

/// The pause between attempts to get a lock that another process holds briefly, and (`BRIEF_MAX`) the longest wait.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const BRIEF_MAX: Duration = Duration::from_secs(120);

/// The kinds of write access to a cluster's folder. Each has its own lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// Writing backups and removing them.
    Backup,
    /// Handing the audit trail over to a standby.
    Trail,
}

/// The programs that may write to a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Writers {
    /// Only those that know leases in a directory, and lists of new scans.
    Current,
    /// Also programs up to 0.4.0.
    Earlier,
}

impl Writers {
    pub fn at_level(level: u32) -> Self {
        if level >= okno_storage::level::SCAN_LISTS { Self::Current } else { Self::Earlier }
    }

    /// Earlier programs delete no file beside a backup that they cannot read.
    pub fn beside(newest: Option<&Manifest>) -> Self {
        if newest.is_some_and(|newest| newest.format < FORMAT) { Self::Earlier } else { Self::Current }
    }
}

/// A held lock. It is released on drop.
#[derive(Debug)]
pub struct WorkLock {
    lease: Lease,
    _flock: Option<File>,
}

impl WorkLock {
    fn acquire(
        medium: &Medium,
        path: &Path,
        writers: Writers,
        request: &Request<'_>,
    ) -> Result<Self, BackupError> {
        let lease = Lease::acquire(medium, path, request)?;
        let needs_flock = writers == Writers::Earlier && !medium.is_bucket();
        let _flock = match needs_flock.then(|| flock(path, request)).transpose() {
            // A share without locks must not prevent a restore.
            Err(BackupError::Unfit { .. }) if !request.exclusive => None,
            locked => locked?,
        };
        Ok(Self { lease, _flock })
    }

    /// Waits for the exclusive lock `path`, which is held only for short changes.
    pub(super) fn wait_for(medium: &Medium, path: &Path, writers: Writers) -> Result<Self, BackupError> {
        let (holder, until) = (format!("process {}", std::process::id()), system::now() + BRIEF_MAX);
        let request = Request { holder: &holder, exclusive: true, patience: TERM, observer: &NoObserver };
        loop {
            match Self::acquire(medium, path, writers, &request) {
                Err(BackupError::Busy { .. }) if system::now() < until => system::sleep(POLL_INTERVAL),
                other => return other,
            }
        }
    }

    /// Fails if another process may have taken the lock over. Call it right before each change that depends on the lock.
    pub fn confirm(&self) -> Result<(), BackupError> {
        self.lease.confirm()
    }

    /// Returns an observer that keeps the lock at each step, and stops the work if it is lost.
    pub fn renewing<'a>(&'a self, inner: &'a dyn Observer) -> impl Observer + 'a {
        Renewing { lock: Some(self), is_needed: true, inner }
    }
}

/// A lock that keeps backups from being pruned while they are read, if the medium allows one.
#[derive(Debug)]
pub struct ReadLock(pub(super) Option<WorkLock>);

impl ReadLock {
    /// Returns an observer that keeps the lock at each step. If it is lost, the reader goes on, and notices any missing file.
    pub fn renewing<'a>(&'a self, inner: &'a dyn Observer) -> impl Observer + 'a {
        Renewing { lock: self.0.as_ref(), is_needed: false, inner }
    }
}

struct Renewing<'a> {
    lock: Option<&'a WorkLock>,
    is_needed: bool,
    inner: &'a dyn Observer,
}

impl Observer for Renewing<'_> {
    fn step(&self, step: &'static str) -> Result<(), BackupError> {
        self.inner.step(step)?;
        let confirmed = self.lock.map_or(Ok(()), WorkLock::confirm);
        if self.is_needed { confirmed } else { Ok(()) }
    }

    fn progress(&self, phase: Phase, done: u64, total: u64) {
        self.inner.progress(phase, done, total);
    }
}

fn flock(path: &Path, request: &Request<'_>) -> Result<File, BackupError> {
    let opened = match create_new(path) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            OpenOptions::new().read(true).write(true).open(path)
        }
        created => created,
    };
    let mut file = opened.map_err(BackupError::io(path))?;
    match system::try_lock(&file, request.exclusive) {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            let who = fs::read_to_string(path).unwrap_or_default();
            let who = if who.trim().is_empty() { "another process" } else { who.trim() };
            return Err(BackupError::Busy { holder: format!("{} ({who})", path.display()) });
        }
        Err(TryLockError::Error(error)) => {
            let path = path.display();
            return Err(BackupError::Unfit {
                english: format!(
                    "{path} cannot be locked: {error}. Repair the share's locks, or run `oknoctl level raise`: from \
                     feature level 12, backups need none"
                ),
                russian: format!(
                    "{path} не удаётся заблокировать: {error}. Восстановите блокировки в хранилище или выполните \
                     `oknoctl level raise`: с уровня 12 они не нужны"
                ),
            });
        }
    }
    if request.exclusive {
        // The holder's name is only for the error messages of earlier programs.
        file.set_len(0)
            .and_then(|()| file.write_all(request.holder.as_bytes()))
            .map_err(BackupError::io(path))?;
    }
    Ok(file)
}

impl Folder {
    /// Acquires the exclusive lock for `work` on behalf of a command, which knows the cluster only from its backups.
    pub fn lock_exclusive(&self, work: Work, holder: &str) -> Result<WorkLock, BackupError> {
        let request = Request { holder, exclusive: true, patience: TERM, observer: &NoObserver };
        self.lock(work, Writers::beside(self.newest()?.as_ref()), &request)
    }

    /// Acquires a shared lock that keeps the writers of backups away. A medium that is read-only or full must not prevent
    /// a restore, so it gives a lock that holds nothing.
    pub fn lock_shared(&self) -> Result<ReadLock, BackupError> {
        let is_unwritable = |error: &io::Error| {
            matches!(
                error.raw_os_error(),
                Some(libc::EROFS | libc::EACCES | libc::EPERM | libc::ENOSPC | libc::EDQUOT)
            ) || matches!(BucketError::within(error), Some(BucketError::Denied(_) | BucketError::Full(_)))
        };
        let holder = format!("a reader, process {}", std::process::id());
        let request = Request { holder: &holder, exclusive: false, patience: TERM, observer: &NoObserver };
        match self.lock(Work::Backup, Writers::beside(self.newest()?.as_ref()), &request) {
            Err(BackupError::Io { source, .. }) if is_unwritable(&source) => Ok(ReadLock(None)),
            other => other.map(|lock| ReadLock(Some(lock))),
        }
    }

    pub(super) fn lock(
        &self,
        work: Work,
        writers: Writers,
        request: &Request<'_>,
    ) -> Result<WorkLock, BackupError> {
        if request.exclusive {
            self.prepare()?;
        }
        let name = match work {
            Work::Backup => "backup.lock",
            Work::Trail => "trail.lock",
        };
        WorkLock::acquire(self.medium(), &self.path().join(name), writers, request)
    }
}
