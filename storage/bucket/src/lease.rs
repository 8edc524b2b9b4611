//! Leases, which take the place of file locks in a bucket. A lease is one object that lists its holders, and every
//! change of it is a conditional write.
//!
//! A holder trusts its lease for [`TERM`] after it began the last renewal, by its monotonic clock. Others wait longer,
//! by their wall clocks: for the term, for the holder's last request to end, and for a difference between the clocks.

use crate::{Bucket, BucketError, Condition, now_ms};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError},
    },
    time::{Duration, Instant},
};
use uuid::Uuid;

pub const TERM: Duration = Duration::from_secs(10);
const RENEW_EVERY: Duration = Duration::from_secs(3);
/// The tolerated difference between the wall clocks of two holders.
const CLOCK_MARGIN: Duration = Duration::from_secs(5);
/// The age at which an unreadable lease is replaced. No holder can have renewed it for that long.
const UNREADABLE_KEPT_MS: i64 = 15 * 60_000;
/// The number of attempts to change a lease that others change at the same time.
const ATTEMPTS: usize = 5;

/// The terms on which a lease is requested.
#[derive(Debug, Clone)]
pub struct Request {
    /// The description of the holder, for error messages.
    pub holder: String,
    /// An exclusive lease has one holder, and a shared lease any number.
    pub exclusive: bool,
    /// The time for which a request of the holder may still take effect, and would harm a successor.
    pub grace: Duration,
}

#[derive(Serialize, Deserialize)]
struct Holder {
    token: Uuid,
    name: String,
    exclusive: bool,
    /// The time from which others may remove this holder.
    until_ms: i64,
}

/// A held lease. A thread renews it until it is dropped.
#[derive(Debug)]
pub struct Lease {
    state: Arc<State>,
    /// Dropping the sender ends the thread.
    _renewing: mpsc::SyncSender<()>,
}

#[derive(Debug)]
struct State {
    bucket: Bucket,
    key: String,
    token: Uuid,
    request: Request,
    trusted_until: Mutex<Instant>,
    /// Held while this process changes the lease, so that its own threads do not conflict.
    changing: Mutex<()>,
}

impl Lease {
    /// Acquires the lease `key`. Fails with [`BucketError::Held`] if another holder excludes this one.
    pub fn acquire(bucket: &Bucket, key: &str, request: Request) -> Result<Self, BucketError> {
        let state = Arc::new(State {
            bucket: bucket.clone(),
            key: key.to_owned(),
            token: Uuid::new_v4(),
            request,
            trusted_until: Mutex::new(Instant::now()),
            changing: Mutex::new(()),
        });
        state.extend(true)?;
        let (renewing, dropped) = mpsc::sync_channel(0);
        let lease = Self { state: state.clone(), _renewing: renewing };
        let renew = move || {
            while dropped.recv_timeout(RENEW_EVERY) == Err(RecvTimeoutError::Timeout) {
                if let Err(error) = state.extend(false) {
                    tracing::debug!(key = state.key, %error, "a lease was not renewed");
                }
            }
        };
        let started = std::thread::Builder::new().name("bucket-lease".into()).spawn(renew);
        started.map_err(|error| BucketError::Failed(format!("a lease cannot be renewed: {error}")))?;
        Ok(lease)
    }

    /// Fails unless the lease is still held. Call it before each request that depends on the lease.
    pub fn confirm(&self) -> Result<(), BucketError> {
        let is_trusted = || Instant::now() < *self.state.trusted_until.lock();
        if !is_trusted() {
            self.state.extend(false)?;
        }
        if is_trusted() { Ok(()) } else { Err(BucketError::Slow(TERM)) }
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let state = &self.state;
        // A lease that cannot be released expires.
        if let Err(error) = state.change(|holders| {
            holders.retain(|holder| holder.token != state.token);
            Ok(())
        }) {
            tracing::debug!(key = state.key, %error, "a lease was not released");
        }
    }
}

impl State {
    /// Adds this holder if it is `new`, and otherwise renews it.
    fn extend(&self, new: bool) -> Result<(), BucketError> {
        let (begun, Request { holder: name, exclusive, grace }) = (Instant::now(), &self.request);
        self.change(|holders| {
            if !new && !holders.iter().any(|holder| holder.token == self.token) {
                return Err(BucketError::Held("the lease expired, and another process took it".into()));
            }
            let now = now_ms();
            holders.retain(|holder| holder.token != self.token && holder.until_ms > now);
            if let Some(other) = holders.iter().find(|holder| *exclusive || holder.exclusive) {
                let seconds = (other.until_ms - now) / 1_000 + 1;
                return Err(BucketError::Held(format!(
                    "{}; its lease ends in {seconds} s unless renewed",
                    other.name
                )));
            }
            let until_ms = now + (TERM + *grace + CLOCK_MARGIN).as_millis() as i64;
            holders.push(Holder { token: self.token, name: name.clone(), exclusive: *exclusive, until_ms });
            Ok(())
        })?;
        let mut trusted_until = self.trusted_until.lock();
        *trusted_until = (begun + TERM).max(*trusted_until);
        Ok(())
    }

    fn change(
        &self,
        change: impl Fn(&mut Vec<Holder>) -> Result<(), BucketError>,
    ) -> Result<(), BucketError> {
        let _changing = self.changing.lock();
        for _ in 0..ATTEMPTS {
            let (mut holders, condition) = match self.bucket.get(&self.key)? {
                None => (Vec::new(), Condition::Absent),
                Some((bytes, object, version)) => match serde_json::from_slice(&bytes) {
                    Ok(holders) => (holders, Condition::Unchanged(version)),
                    Err(_) if now_ms() - object.modified_ms > UNREADABLE_KEPT_MS => {
                        (Vec::new(), Condition::Unchanged(version))
                    }
                    Err(_) => return Err(BucketError::WrongBytes("a lease is unreadable")),
                },
            };
            change(&mut holders)?;
            let text = serde_json::to_vec(&holders).expect("plain values have a JSON form");
            match self.bucket.put(&self.key, text, condition) {
                Err(BucketError::Conflict) => {}
                other => return other.map(drop),
            }
        }
        Err(BucketError::Held("other processes keep changing the lease".into()))
    }
}
