//! Unlocking the encrypted store at startup. The secret comes from the cluster or from a recovery code that a
//! person enters, whichever is first.
//!
//! A recovery code does not unlock a server that the cluster has just reported as fenced, or one that has
//! been offline for ten days.

pub mod page;

use crate::{
    exchange::Exchange,
    report::{ServerStatus, State},
};
use anyhow::{Context as _, Result};
use okno_api::offline::handle::OfficeHandle;
use okno_domain::office_sync::{Pass, PassStatus};
use okno_runtime::office::{Office, Route, SyncRequest, SyncResponse};
use okno_sealed::{Keys, STORE_NAME, SealedEngine, SealedError, Secret, ServerIdentity};
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::{mpsc, oneshot, watch};

/// The delay before retrying a request for the secret. The next constant applies after a refusal.
const RETRY_DELAY: Duration = Duration::from_millis(250);
const REFUSED_DELAY: Duration = Duration::from_secs(3);
/// The maximum number of attempts per entry point within [`ATTEMPTS_WINDOW`]. Codes are too long to guess, so this
/// only limits log noise and load.
const ATTEMPTS_MAX: usize = 5;
const ATTEMPTS_WINDOW: Duration = Duration::from_secs(60);

/// The reason why a recovery code did not unlock the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnlockError {
    Mistyped,
    Wrong,
    RateLimited,
    Fenced,
    OfflineTooLong,
    /// The store could not be opened, and the program is exiting.
    Failed,
}

impl UnlockError {
    pub fn english(self) -> String {
        match self {
            Self::Mistyped => SealedError::CodeMistyped.to_string(),
            Self::Wrong => SealedError::CodeWrong.to_string(),
            Self::RateLimited => "too many wrong codes: try again in a minute".into(),
            Self::Fenced => "this machine is fenced: the cluster has given it up, and no code opens it".into(),
            Self::Failed => {
                "the disk could not be opened, and the program ends: see `journalctl -u okno-office`, and keep the disk".into()
            }
            Self::OfflineTooLong => {
                "this machine has been alone for ten days: what it holds is safe, and it opens when the line is back; if it has not been so long, set the host's clock and try again".into()
            }
        }
    }
}

/// An unlock request: the code as typed, and the channel for the result.
pub type UnlockRequest = (String, oneshot::Sender<Result<(), UnlockError>>);

/// An entry point for recovery codes. Each has its own rate limit, so that users of the web page cannot lock
/// out the `unlock` command.
pub struct Unlocker {
    requests: mpsc::Sender<UnlockRequest>,
    report: watch::Receiver<ServerStatus>,
    tries: Mutex<VecDeque<Instant>>,
}

impl Unlocker {
    pub fn new(requests: mpsc::Sender<UnlockRequest>, report: watch::Receiver<ServerStatus>) -> Self {
        Self { requests, report, tries: Mutex::default() }
    }

    /// Submits a recovery code. Returns `Ok` if the store is unlocked, whether by this code or earlier.
    pub async fn unlock(&self, entered: String) -> Result<(), UnlockError> {
        if !self.requests.is_closed() && !self.may_try(Instant::now()) {
            return Err(UnlockError::RateLimited);
        }
        let (outcome, reply) = oneshot::channel();
        // The receiver is gone once the store is unlocked.
        let _ = self.requests.send((entered, outcome)).await;
        if let Ok(Err(reason)) = reply.await {
            return Err(reason);
        }
        // A failing program sends no reply either, so only the status proves that the store is unlocked.
        self.report.clone().wait_for(|report| report.open).await.map(drop).map_err(|_| UnlockError::Failed)
    }

    fn may_try(&self, now: Instant) -> bool {
        let mut tries = self.tries.lock();
        tries.retain(|tried| now.duration_since(*tried) < ATTEMPTS_WINDOW);
        let may = tries.len() < ATTEMPTS_MAX;
        tries.extend(may.then_some(now));
        may
    }
}

/// An office whose store has been unlocked, with its keys.
pub struct Unlocked {
    pub office: Office,
    pub keys: Keys,
    /// True if the cluster provided the secret, and false if a recovery code did.
    pub by_cluster: bool,
}

pub fn pass_of(server: &ServerIdentity) -> Pass {
    Pass {
        generation: server.generation(),
        machine: server.id(),
        starts: server.starts(),
        start: server.start(),
    }
}

/// Waits for the secret from the cluster or for a valid recovery code, and opens the store. Any error is
/// fatal.
pub async fn open(
    server: &mut ServerIdentity,
    directory: &Path,
    exchange: &mut Exchange,
    mut requests: mpsc::Receiver<UnlockRequest>,
    report: &watch::Sender<ServerStatus>,
) -> Result<Unlocked> {
    let fetching = secret(exchange, pass_of(server), report);
    tokio::pin!(fetching);
    loop {
        let (entered, outcome) = tokio::select! {
            (verdict, secret) = &mut fetching => {
                if verdict == PassStatus::InCharge {
                    server.confirm_start()?;
                }
                tracing::info!("the cluster has given the key");
                return unseal(server, &secret?, directory, true).await;
            }
            Some(knock) = requests.recv() => knock,
        };
        let fenced = report.borrow().state == State::Fenced;
        let shut = match server.open_with(&entered) {
            Ok(_) if fenced => UnlockError::Fenced,
            Ok(secret) => {
                let opened = unseal(server, &secret, directory, false).await?;
                if opened.office.route(OfficeHandle::now()) != Route::OfflineTooLong {
                    tracing::warn!("the recovery code has opened the disk");
                    let _ = outcome.send(Ok(()));
                    return Ok(opened);
                }
                report.send_modify(|report| report.state = State::TooLong);
                UnlockError::OfflineTooLong
            }
            Err(SealedError::CodeMistyped) => UnlockError::Mistyped,
            Err(SealedError::CodeWrong) => UnlockError::Wrong,
            Err(error) => return Err(error.into()),
        };
        tracing::warn!(why = ?shut, "a recovery code did not open the disk");
        // The requester may have disconnected.
        let _ = outcome.send(Err(shut));
    }
}

/// Requests the secret until a node provides it. A fenced server keeps trying, because an administrator may
/// admit it.
async fn secret(
    exchange: &mut Exchange,
    pass: Pass,
    report: &watch::Sender<ServerStatus>,
) -> (PassStatus, Result<Secret, SealedError>) {
    loop {
        let (verdict, trouble, pause) =
            match exchange.send(SyncRequest::Attach { pass: pass.clone(), written: None }).await {
                Ok(SyncResponse { standing, secret: Some(secret), .. }) => {
                    return (standing.verdict, Secret::from_bytes(&secret.0));
                }
                Ok(response) if response.standing.verdict == PassStatus::Fenced => {
                    (Some(PassStatus::Fenced), String::new(), REFUSED_DELAY)
                }
                Ok(response) => (Some(response.standing.verdict), String::new(), RETRY_DELAY),
                Err(error) => (None, error.why, if error.refused { REFUSED_DELAY } else { RETRY_DELAY }),
            };
        report.send_modify(|report| {
            if verdict == Some(PassStatus::Fenced) && report.state != State::Fenced {
                tracing::error!("this machine is fenced: it stays locked unless an administrator admits it");
                report.state = State::Fenced;
            } else if verdict.is_none() && report.trouble.is_empty() {
                tracing::warn!(
                    trouble,
                    "the cluster does not give the key; the recovery code opens the disk"
                );
            }
            (report.line_up, report.trouble) = (verdict.is_some(), trouble);
        });
        tokio::time::sleep(pause).await;
    }
}

async fn unseal(
    server: &ServerIdentity,
    secret: &Secret,
    directory: &Path,
    by_cluster: bool,
) -> Result<Unlocked> {
    let (keys, pass, code) = (Keys::of(server, secret), pass_of(server), server.office().to_owned());
    let path = directory.join(STORE_NAME);
    let opening = move || {
        let engine = Arc::new(SealedEngine::open(&path, keys.store())?);
        let office =
            Office::open(engine, &code, pass, OfficeHandle::now()).context("opening the office's store")?;
        Ok(Unlocked { office, keys, by_cluster })
    };
    tokio::task::spawn_blocking(opening).await?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_unanswered_unlock_succeeds_only_if_the_disk_is_open() {
        for (open, outcome) in [(true, Ok(())), (false, Err(UnlockError::Failed))] {
            let unlocker = Unlocker::new(
                mpsc::channel(1).0,
                watch::channel(ServerStatus { open, ..ServerStatus::default() }).1,
            );
            assert_eq!(unlocker.unlock("code".into()).await, outcome);
        }
    }

    #[test]
    fn unlocking_allows_five_attempts_a_minute() {
        let (unlocker, now) =
            (Unlocker::new(mpsc::channel(1).0, watch::channel(ServerStatus::default()).1), Instant::now());
        assert_eq!((0..8).filter(|_| unlocker.may_try(now)).count(), ATTEMPTS_MAX);
        assert!(!unlocker.may_try(now + ATTEMPTS_WINDOW / 2));
        assert!(unlocker.may_try(now + ATTEMPTS_WINDOW));
    }
}
