//! Slows down someone who guesses passwords, without keeping the account's holder out.
//!
//! An account has one lock for all unknown browsers, and one for each browser in which its holder has signed
//! in. A name without an account gets the same lock, so that the answers do not reveal which names exist.
//! Those locks are stored in a fixed number of decoys, which are account entities without a holder.

use super::{Account, Event};
use crate::{
    entity::{Context, Refusal},
    level,
    refusal::{SIGN_IN_LOCKED, refuse},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// The number of wrong passwords allowed before a lockout, since people mistype.
const FREE_FAILURES: u32 = 3;
/// The duration of the first lockout. Each further failure doubles it.
const FIRST_LOCK_MS: i64 = 5_000;
/// The longest lockout. It limits a guesser to about 24 guesses a day.
const LOCK_MAX_MS: i64 = 60 * 60 * 1_000;
/// The number of failures at which the lockout reaches [`LOCK_MAX_MS`]. Further ones are not counted.
const FAILURES_MAX: u32 = 14;
/// One failure is forgotten for each such period after a lockout. It equals the longest lockout, so waiting
/// gains a guesser nothing.
const DECAY_MS: i64 = LOCK_MAX_MS;
/// The number of browsers that an account remembers. A clerk moves between the windows of a hall.
pub const BROWSERS_MAX: usize = 16;
/// The number of names that each of the 256 decoys remembers.
const NAMES_MAX: usize = 64;
/// The start of a decoy's entity id. It sorts after every kind of holder, so lists can stop at the first decoy.
pub const DECOY_PREFIX: &str = "wrong:";

/// A count of wrong passwords, and the lockout that they caused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Lock {
    pub failures: u32,
    /// The end of the lockout, or the time of the last failure if it caused none.
    pub until_ms: i64,
}

impl Lock {
    /// Returns the lock after one more wrong password.
    #[must_use]
    pub fn after_failure(self, now_ms: i64) -> Self {
        let failures = (self.failures_at(now_ms) + 1).min(FAILURES_MAX);
        let lock_ms = match failures.checked_sub(FREE_FAILURES + 1) {
            Some(doublings) => (FIRST_LOCK_MS << doublings).min(LOCK_MAX_MS),
            None => 0,
        };
        Self { failures, until_ms: now_ms + lock_ms }
    }

    /// Returns true if attempts are refused at `now_ms`.
    pub const fn holds(self, now_ms: i64) -> bool {
        self.failures > FREE_FAILURES && now_ms < self.until_ms
    }

    /// Refuses with the seconds to wait if the lock holds.
    pub fn expect_open(self, now_ms: i64) -> Result<(), Refusal> {
        if !self.holds(now_ms) {
            return Ok(());
        }
        let seconds = (self.until_ms - now_ms + 999) / 1_000;
        Err(refuse(SIGN_IN_LOCKED).with("seconds", seconds.to_string()))
    }

    fn failures_at(self, now_ms: i64) -> u32 {
        let forgotten = u32::try_from((now_ms - self.until_ms).max(0) / DECAY_MS).unwrap_or(u32::MAX);
        self.failures.min(FAILURES_MAX).saturating_sub(forgotten)
    }
}

/// The lock of a known browser or, in a decoy, of a name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyedLock {
    /// The digest of the browser's secret or of the name.
    pub key: String,
    pub lock: Lock,
}

/// Returns the entity id of the decoy that takes the place of a missing account, and the account's key in it. The
/// key is a digest, because people type passwords into the name field.
pub fn decoy_of(account: &str) -> (String, String) {
    let digest = Sha256::digest(account.as_bytes());
    let key = digest[1..5].iter().fold(0_u32, |key, byte| key << 8 | u32::from(*byte));
    (format!("{DECOY_PREFIX}{:02x}", digest[0]), format!("{key:08x}"))
}

impl Account {
    /// Returns the lock that applies to attempts from all unknown browsers.
    pub const fn common_lock(&self) -> Lock {
        Lock { failures: self.root.failures, until_ms: self.root.locked_until_ms }
    }

    /// Returns the lock of a browser in which the holder has signed in or, in a decoy, of a name.
    pub fn lock_of(&self, key: &str) -> Option<Lock> {
        self.root.locks.iter().find(|own| own.key == key).map(|own| own.lock)
    }

    /// Returns the end of the last lockout that holds at `now_ms`, in any browser.
    pub fn locked_until_ms(&self, now_ms: i64) -> Option<i64> {
        let locks = self.root.locks.iter().map(|own| own.lock).chain([self.common_lock()]);
        locks.filter(|lock| lock.holds(now_ms)).map(|lock| lock.until_ms).max()
    }

    pub(super) fn is_decoy(&self) -> bool {
        self.id.starts_with(DECOY_PREFIX)
    }

    /// Counts a wrong password from `browser`, which may be empty. It is ignored if the password has since been
    /// replaced or the lock already holds.
    pub(super) fn fail(&self, record: u64, browser: &str, now_ms: i64) -> Vec<Event> {
        let own = self.lock_of(browser);
        let lock = own.unwrap_or_else(|| self.common_lock());
        if lock.holds(now_ms) || self.root.record.as_ref().is_none_or(|own| own.number != record) {
            return Vec::new();
        }
        let lock = lock.after_failure(now_ms);
        vec![match own {
            Some(_) => Event::KeyFailed { key: browser.to_owned(), lock, evicted: None },
            None => Event::Failed { failures: lock.failures, locked_until_ms: lock.until_ms },
        }]
    }

    /// Counts an attempt at a missing account. A full decoy forgets the name with the fewest failures.
    pub(super) fn fail_unknown(&self, key: &str, now_ms: i64) -> Vec<Event> {
        let own = self.lock_of(key);
        if !self.is_decoy() || own.is_some_and(|lock| lock.holds(now_ms)) {
            return Vec::new();
        }
        let full = own.is_none() && self.root.locks.len() >= NAMES_MAX;
        let least = self.root.locks.iter().min_by_key(|other| other.lock.failures_at(now_ms));
        let evicted = least.filter(|_| full).map(|other| other.key.clone());
        vec![Event::KeyFailed {
            key: key.to_owned(),
            lock: own.unwrap_or_default().after_failure(now_ms),
            evicted,
        }]
    }

    /// Returns the event that remembers the browser of a sign-in. It must follow [`Event::SignedIn`].
    pub(super) fn remember(&self, browser: &str, context: &Context<'_>) -> Option<Event> {
        if browser.is_empty() || self.is_device() || context.level < level::ACCESS {
            return None;
        }
        // The holder's daily sign-in must not give a guesser new attempts.
        let common = self.lock_of(browser).map(|_| self.common_lock()).unwrap_or_default();
        Some(Event::BrowserRemembered { browser: browser.to_owned(), common })
    }
}
