//! Verifies a password within the limits on guessing, and counts a wrong one.
//!
//! A name without an account takes the same steps as one with an account: the same lock, a hash of the same
//! cost, and a commit. Neither the answer nor its timing reveals which names exist.

use super::{
    INTERNAL_COMMAND_TIMEOUT,
    checks::{Checks, Permit},
    credentials::{self, SecondFactor},
    locked, sign_in_wrong,
};
use crate::{
    attempts::{AttemptLimiter, address_key},
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
    middleware::office_proxy,
    sessions::Sessions,
    web::settings::WebSection,
};
use lru::LruCache;
use okno_domain::{
    account::{Account, Command, Lock, decoy_of},
    entity::{EntityRef, Kind},
    level,
    refusal::SIGN_IN_LOCKED,
    registry::AnyCommand,
};
use okno_runtime::call::CallResult;
use okno_storage::error::StorageError;
use parking_lot::Mutex;
use std::{
    num::NonZeroUsize,
    sync::Arc,
    time::{Duration, Instant},
};

/// The maximum number of wrong passwords per IP address per hour, from browsers that their account does not
/// know. An office of a hundred people may share one address.
const ATTEMPTS_PER_ADDRESS: u32 = 100;
/// The delay of a refusal for a lock. It keeps a guesser from repeating the attempt at full speed.
const REFUSAL_DELAY: Duration = Duration::from_millis(250);
/// The number of missing accounts whose locks are kept in memory.
const MISSING_MAX: NonZeroUsize = NonZeroUsize::new(16_384).expect("not zero");

pub struct Authenticator {
    pub sessions: Arc<Sessions>,
    pub idle_ms: i64,
    /// The number of former passwords that a new one must differ from.
    pub history: usize,
    pub replace_factor_by_password: bool,
    pub checks: Checks,
    attempts: AttemptLimiter,
    /// The locks of missing accounts while their decoys cannot be written: below feature level 9, and in an
    /// offline office.
    missing: Mutex<LruCache<String, Lock>>,
}

/// An account with its credential record (see [`credentials`]). `number` identifies the stored body that
/// holds the record.
pub struct Credentials {
    pub account: Account,
    pub number: u64,
    pub record: Vec<u8>,
}

/// Who presents a password.
#[derive(Clone, Copy)]
pub enum Claimant<'a> {
    /// A browser that signs in, with the digest of its secret, which may be empty.
    Browser(&'a str),
    /// The account's holder, who is signed in.
    Holder,
}

/// An attempt that has passed the locks and may check passwords until it is dropped.
pub struct Attempt<'a> {
    auth: &'a Authenticator,
    call: &'a Call,
    target: &'a EntityRef,
    /// The known browser whose lock applies, if any.
    browser: Option<String>,
    /// `None` if nobody can sign in to the account.
    pub stored: Option<Credentials>,
    pub permit: Permit,
}

fn account(backend: &Backend, id: &str) -> Result<Option<Account>> {
    let read = backend.query.snapshot().and_then(|snapshot| snapshot.entity::<Account>(id));
    Ok(read.map_err(|error| backend.storage_failure(error))?.map(|read| read.value))
}

/// Loads an account and its credential record. Returns `None` if either is missing.
pub fn stored(backend: &Backend, target: &EntityRef) -> Result<Option<Credentials>> {
    let read = || -> Result<Option<Credentials>, StorageError> {
        let snapshot = backend.query.snapshot()?;
        let Some(account) = snapshot.entity::<Account>(&target.id)? else { return Ok(None) };
        let Some(body) = account.value.head().record.clone() else { return Ok(None) };
        let record = snapshot.body(&body)?;
        Ok(record.map(|record| Credentials {
            account: account.value,
            number: body.number,
            record: record.to_vec(),
        }))
    };
    read().map_err(|error| backend.storage_failure(error))
}

impl Claimant<'_> {
    /// Returns the known browser whose lock applies. For the holder that is the browser of the last sign-in, so
    /// that a guesser cannot prevent a change of the password.
    fn known_browser(self, stored: Option<&Credentials>) -> Option<String> {
        let account = &stored?.account;
        match self {
            Self::Browser(browser) => account.lock_of(browser).map(|_| browser.to_owned()),
            Self::Holder => account.head().locks.first().map(|own| own.key.clone()),
        }
    }
}

impl Authenticator {
    pub fn new(sessions: Arc<Sessions>, web: &WebSection) -> Self {
        Self {
            sessions,
            idle_ms: i64::try_from(web.session_idle.as_millis()).unwrap_or(i64::MAX),
            history: web.password_history,
            replace_factor_by_password: web.replace_factor_by_password,
            checks: Checks::default(),
            attempts: AttemptLimiter::new(ATTEMPTS_PER_ADDRESS),
            missing: Mutex::new(LruCache::new(MISSING_MAX)),
        }
    }

    /// Waits for a permit and reads the account's current state. Refuses if the account or the caller's address
    /// is locked. The caller must have passed a read barrier.
    pub async fn attempt<'a>(
        &'a self,
        call: &'a Call,
        target: &'a EntityRef,
        claimant: Claimant<'_>,
    ) -> Result<Attempt<'a>> {
        let mut permit = None;
        // The locks are checked before the wait, so that a locked guesser takes no turn, and again after it.
        loop {
            // To an office server, other offices' accounts do not exist, so that it cannot test their passwords.
            let is_own = office_proxy::is_own_account(&call.query.world().directory, &target.id);
            let stored = stored(call, target)?.filter(|_| is_own);
            let browser = claimant.known_browser(stored.as_ref());
            let stranger = browser.is_none() && matches!(claimant, Claimant::Browser(_));
            let lock = match &stored {
                Some(Credentials { account, .. }) => {
                    browser.as_ref().and_then(|key| account.lock_of(key)).unwrap_or(account.common_lock())
                }
                None => self.lock_of_missing(call, &target.id)?,
            };
            if let Err(refusal) = self.expect_unlocked(call, target, lock, stranger) {
                drop(permit);
                tokio::time::sleep(REFUSAL_DELAY).await;
                return Err(refusal);
            }
            if let Some(permit) = permit {
                return Ok(Attempt { auth: self, call, target, browser, stored, permit });
            }
            permit = Some(match stranger {
                true => self.checks.for_stranger(&address_key(&call.context)).await?,
                false => self.checks.for_known().await?,
            });
            call.read_barrier(None).await?;
        }
    }

    fn expect_unlocked(&self, call: &Call, target: &EntityRef, lock: Lock, stranger: bool) -> Result<()> {
        if stranger && let Err(wait) = self.attempts.check(&address_key(&call.context), Instant::now()) {
            call.record_denial(SIGN_IN_LOCKED.code);
            return Err(locked(wait.as_secs() + 1));
        }
        lock.expect_open(call.platform.now_ms())
            .map_err(Failure::Refused)
            .inspect_err(|_| call.record_denial(&denial(call, "SIGN_IN_LOCKED", target)))
    }

    fn lock_of_missing(&self, backend: &Backend, id: &str) -> Result<Lock> {
        let (decoy, key) = decoy_of(id);
        let replicated = account(backend, &decoy)?.and_then(|decoy| decoy.lock_of(&key));
        let local = self.missing.lock().get(id).copied();
        Ok(replicated.into_iter().chain(local).max_by_key(|lock| lock.until_ms).unwrap_or_default())
    }
}

/// Returns the subject of a failed sign-in's record. A name that is no account is left out, because it may be a password.
fn denial(backend: &Backend, reason: &str, target: &EntityRef) -> String {
    match account(backend, &target.id) {
        Ok(Some(_)) => format!("{reason} {}", target.id),
        _ => reason.to_owned(),
    }
}

impl Attempt<'_> {
    /// Verifies a password, and returns the credentials and the second factor, if any.
    pub async fn verify(&self, password: &str) -> Result<(&Credentials, Option<SecondFactor>)> {
        let record = self.stored.as_ref().map(|stored| stored.record.clone());
        let password = password.to_owned();
        let check = move || match record {
            Some(record) => credentials::open(&record, &password),
            None => {
                credentials::dummy_check(&password);
                None
            }
        };
        match (self.permit.check(check).await?, &self.stored) {
            (Some(factor), Some(stored)) => Ok((stored, factor)),
            _ => Err(self.fail().await),
        }
    }

    /// Counts a wrong password or code against the address and the account, and returns the refusal. The refusal
    /// is the same even if the account cannot be written.
    pub async fn fail(&self) -> Failure {
        let Self { auth, call, target, .. } = *self;
        auth.attempts.record_failure(&address_key(&call.context), Instant::now());
        call.record_denial(&denial(call, "SIGN_IN_WRONG", target));
        let report = |target, command| {
            call.internal_command(target, AnyCommand::Account(command), "", INTERNAL_COMMAND_TIMEOUT)
        };
        if let Some(Credentials { number: record, .. }) = self.stored {
            let command = match self.browser.clone() {
                Some(browser) => Command::FailInBrowser { record, browser },
                None => Command::Fail { record },
            };
            report(target.clone(), command).await;
            return sign_in_wrong();
        }
        let (id, key) = decoy_of(&target.id);
        let replicated = call.platform.level() >= level::ACCESS
            && matches!(
                report(EntityRef { kind: Kind::Account, id }, Command::FailUnknown { key }).await,
                CallResult::Done { .. }
            );
        if !replicated {
            let mut missing = auth.missing.lock();
            let lock = missing.get_or_insert_mut(target.id.clone(), Lock::default);
            *lock = lock.after_failure(call.platform.now_ms());
        }
        sign_in_wrong()
    }
}
