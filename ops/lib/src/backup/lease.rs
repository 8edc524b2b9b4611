//! A lease: a lock that ends without its holder's consent, and that needs neither a lock service nor agreeing clocks.
//!
//! A lease is a small record that lists its holders, and every change of it is a conditional write. In a bucket it is
//! one object. In a directory it is the highest of some numbered files, and a change creates the next number.
//!
//! A holder renews its lease only when its work calls [`Lease::confirm`], so work that hangs loses it. The holder trusts
//! a renewal for [`TERM`]. Another process takes the lease away once it has watched it stay unchanged for longer than
//! that. Both measure with their own monotonic clocks.

use super::{
    BackupError, Observer,
    medium::{Medium, create_unsynced, key},
    now_ms,
    planted::{self, Planted},
    system,
};
use okno_bucket::{BucketError, Condition};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};
use uuid::Uuid;

pub const TERM: Duration = Duration::from_secs(30);
const RENEW_EVERY: Duration = Duration::from_secs(2);
/// The time for which a holder's last change of a directory may still be under way. A bucket has its time-out instead.
const GRACE: Duration = Duration::from_secs(5);
/// The pause between two looks at a lease that another process holds.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The number of attempts to change a lease that others change at the same time.
const ATTEMPTS: usize = 20;
const BYTES_MAX: u64 = 1024 * 1024;

/// The terms on which a lease is requested.
pub struct Request<'a> {
    /// The description of the holder, for error messages.
    pub holder: &'a str,
    /// An exclusive lease has one holder, and a shared lease any number.
    pub exclusive: bool,
    /// How long another holder may be silent before it loses the lease. It always has [`TERM`].
    pub patience: Duration,
    /// It can cancel the wait.
    pub observer: &'a dyn Observer,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Holder {
    token: Uuid,
    name: String,
    exclusive: bool,
    /// Each renewal changes it. Version 0.4.0 removes the holder of a bucket's lease at this time.
    until_ms: i64,
    #[serde(default)]
    process: Option<Process>,
}

/// A process on one host. Others on that host need not wait for it once it has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Process {
    /// The kernel's boot id and the namespace of process ids.
    host: String,
    id: i32,
}

impl Process {
    fn own() -> Option<Self> {
        let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
        let namespace = fs::read_link("/proc/self/ns/pid").ok()?;
        let host = format!("{} {}", boot.trim(), namespace.display());
        Some(Self { host, id: i32::try_from(std::process::id()).ok()? })
    }

    #[allow(unsafe_code)]
    fn has_ended(&self) -> bool {
        if self.id <= 0 || Self::own().is_none_or(|own| own.host != self.host) {
            return false;
        }
        // SAFETY: signal 0 only asks whether the process exists, and kill touches no memory.
        let failed = unsafe { libc::kill(self.id, 0) } != 0;
        failed && std::io::Error::last_os_error().raw_os_error() == Some(libc::ESRCH)
    }
}

/// One state of the record, and what a write needs in order to replace exactly that state.
enum Version {
    Number(u64),
    Object(Condition),
}

/// The place of a lease.
#[derive(Debug)]
struct Record {
    medium: Medium,
    /// The object, or the folder of the numbered files.
    path: PathBuf,
}

impl Record {
    fn file(&self, number: u64) -> PathBuf {
        self.path.join(format!("{number:012}.lock"))
    }

    fn numbers(&self) -> Result<Vec<u64>, BackupError> {
        let names = self.medium.names(&self.path)?;
        Ok(names.iter().filter_map(|name| name.strip_suffix(".lock")?.parse().ok()).collect())
    }

    /// Returns `None` if the record was replaced while it was read.
    fn read(&self) -> Result<Option<(Vec<Holder>, Version)>, BackupError> {
        let (bytes, version) = match &self.medium {
            Medium::Bucket(bucket) => {
                match bucket.get(&key(bucket, &self.path)).map_err(BackupError::bucket(&self.path))? {
                    None => return Ok(Some((Vec::new(), Version::Object(Condition::Absent)))),
                    Some((bytes, _, tag)) => (bytes.to_vec(), Version::Object(Condition::Unchanged(tag))),
                }
            }
            Medium::Directory => {
                let Some(number) = self.numbers()?.pop() else {
                    return Ok(Some((Vec::new(), Version::Number(0))));
                };
                let Some(bytes) = self.medium.read(&self.file(number), BYTES_MAX)? else { return Ok(None) };
                (bytes, Version::Number(number))
            }
        };
        // An unreadable record may be anybody's, so it expires as a holder does.
        let unknown = || Holder {
            token: Uuid::nil(),
            name: "an unreadable lease".to_owned(),
            exclusive: true,
            until_ms: 0,
            process: None,
        };
        let holders = serde_json::from_slice(&bytes).unwrap_or_else(|_| vec![unknown()]);
        Ok(Some((holders, version)))
    }

    /// Returns false if the record is no longer in that version.
    fn write(&self, holders: &[Holder], version: Version) -> Result<bool, BackupError> {
        let text = serde_json::to_vec(holders).expect("plain values have a JSON form");
        match (&self.medium, version) {
            (Medium::Bucket(bucket), Version::Object(condition)) => {
                match bucket.put(&key(bucket, &self.path), text, condition) {
                    Err(BucketError::Conflict) => Ok(false),
                    other => other.map(|_| true).map_err(BackupError::bucket(&self.path)),
                }
            }
            (_, Version::Number(number)) => {
                // The older files go first, which leaves room for the new one on a full disk.
                let older = self.numbers()?.into_iter().filter(|older| *older < number);
                self.medium.remove(&Vec::from_iter(older.map(|older| self.file(older))))?;
                // A process that has slept can create a number that others have used and removed since.
                Ok(create_unsynced(&self.file(number + 1), &text)?
                    && self.numbers()?.pop() == Some(number + 1))
            }
            (Medium::Directory, Version::Object(_)) => Ok(false),
        }
    }

    /// Changes the holders, unless `change` returns false. Returns that answer. `change` may be called several times.
    fn change(&self, mut change: impl FnMut(&mut Vec<Holder>) -> bool) -> Result<bool, BackupError> {
        for _ in 0..ATTEMPTS {
            let Some((mut holders, version)) = self.read()? else { continue };
            if !change(&mut holders) {
                return Ok(false);
            }
            if self.write(&holders, version)? {
                return Ok(true);
            }
        }
        Err(self.busy("other processes keep changing the lease"))
    }

    fn busy(&self, who: &str) -> BackupError {
        BackupError::Busy { holder: format!("{} ({who})", self.path.display()) }
    }

    /// Returns the time after its last renewal from which a holder changes nothing any more.
    fn term(&self) -> Duration {
        match &self.medium {
            Medium::Directory => TERM + GRACE,
            Medium::Bucket(bucket) => TERM + bucket.timeout(),
        }
    }
}

/// A held lease. It is released on drop.
#[derive(Debug)]
pub struct Lease {
    record: Record,
    own: Holder,
    renewals: Mutex<Renewals>,
}

/// When the last attempt to renew began, and the last one that succeeded.
#[derive(Debug)]
struct Renewals {
    tried: Instant,
    succeeded: Option<Instant>,
}

impl Lease {
    /// Acquires the lease `path`, whose name ends in `lock`. If another holder excludes this one, it waits until that
    /// holder has left or stayed silent, and fails with [`BackupError::Busy`] as soon as it shows that it is at work.
    pub fn acquire(medium: &Medium, path: &Path, request: &Request<'_>) -> Result<Self, BackupError> {
        let path = if medium.is_bucket() { path.to_owned() } else { path.with_extension("lease") };
        medium.make_folder(&path)?;
        let record = Record { medium: medium.clone(), path };
        let own = Holder {
            token: Uuid::new_v4(),
            name: request.holder.to_owned(),
            exclusive: request.exclusive,
            until_ms: 0,
            process: Process::own(),
        };
        let (patience, waited) = (request.patience.max(record.term()), system::now());
        // The other holders as they were first seen, and when that was.
        let mut seen: BTreeMap<Uuid, (i64, Instant)> = BTreeMap::new();
        loop {
            let (begun, mut working) = (system::now(), None);
            let is_held = record.change(|holders| {
                let now = system::now();
                let excludes = |other: &Holder| {
                    other.token != own.token
                        && (own.exclusive || other.exclusive)
                        && !planted::is(Planted::LeaseIsLocal)
                };
                holders.retain(|other| other.process.as_ref().is_none_or(|process| !process.has_ended()));
                let mut is_free = true;
                for other in holders.iter().filter(|other| excludes(other)) {
                    let (until_ms, since) = *seen.entry(other.token).or_insert((other.until_ms, now));
                    // Holders that keep taking turns are at work too.
                    if until_ms != other.until_ms || now - waited > 2 * patience {
                        working = Some(other.name.clone());
                    }
                    is_free &= working.is_none() && now - since >= patience;
                }
                holders.retain(|other| other.token != own.token && !excludes(other));
                holders.push(Holder { until_ms: until_ms(&record), ..own.clone() });
                is_free
            })?;
            if is_held {
                let renewals = Mutex::new(Renewals { tried: begun, succeeded: Some(begun) });
                return Ok(Self { record, own, renewals });
            }
            if let Some(who) = working {
                return Err(record.busy(&who));
            }
            request.observer.step("lease")?;
            system::sleep(POLL_INTERVAL);
        }
    }

    /// Renews the lease if that is due, and fails unless it is still held. Call it at each step of the work, and right
    /// before each change that depends on the lease.
    pub fn confirm(&self) -> Result<(), BackupError> {
        let mut renewals = self.renewals.lock().unwrap_or_else(PoisonError::into_inner);
        let is_trusted = |renewals: &Renewals| renewals.succeeded.is_some_and(|at| system::now() < at + TERM);
        if renewals.succeeded.is_some() && system::now() >= renewals.tried + RENEW_EVERY {
            renewals.tried = system::now();
            let renewed = self.record.change(|holders| {
                let own = holders.iter_mut().find(|holder| holder.token == self.own.token);
                own.map(|own| own.until_ms = until_ms(&self.record).max(own.until_ms + 1)).is_some()
            });
            match renewed {
                Ok(is_held) => renewals.succeeded = is_held.then_some(renewals.tried),
                Err(error) if is_trusted(&renewals) => tracing::debug!(%error, "a lease was not renewed"),
                Err(error) => return Err(error),
            }
        }
        if is_trusted(&renewals) {
            Ok(())
        } else {
            Err(self.record.busy("this process made no progress for too long, and lost the lease"))
        }
    }
}

/// Returns the time at which version 0.4.0 may take a lease that is renewed now. It allows for clocks that differ.
fn until_ms(record: &Record) -> i64 {
    now_ms() + (record.term() + GRACE).as_millis() as i64
}

impl Drop for Lease {
    fn drop(&mut self) {
        let released = self.record.change(|holders| {
            let count = holders.len();
            holders.retain(|holder| holder.token != self.own.token);
            holders.len() < count
        });
        // A lease that cannot be released expires.
        if let Err(error) = released {
            tracing::debug!(%error, "a lease was not released");
        }
    }
}
