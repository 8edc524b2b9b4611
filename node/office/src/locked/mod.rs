//! Unlocking the encrypted store at startup. The secret comes from the cluster or from a recovery code that a
//! person enters, whichever is first.
//!
//! A recovery code does not unlock a server that the cluster has just reported as fenced, or one that has
//! been offline for ten days.

pub mod page;

use crate::{
    exchange::Exchange,
    report::{Report, State},
};
use anyhow::{Context as _, Result};
use okno_api::offline::handle::Shared;
use okno_domain::office_sync::{Pass, Verdict};
use okno_runtime::office::{Ask, Office, Route, Said};
use okno_sealed::{Keys, Machine, STORE_NAME, SealedEngine, SealedError, Secret};
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::{mpsc, oneshot, watch};

/// The delay before retrying a request for the secret. The next constant applies after a refusal.
const AGAIN_AFTER: Duration = Duration::from_millis(250);
const REFUSED_FOR: Duration = Duration::from_secs(3);
/// The maximum number of attempts per entry point within [`TRIES_FOR`]. Codes are too long to guess, so this
/// only limits log noise and load.
const TRIES_MAX: usize = 5;
const TRIES_FOR: Duration = Duration::from_secs(60);

/// The reason why a recovery code did not unlock the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shut {
    Mistyped,
    Wrong,
    TooOften,
    Fenced,
    TooLong,
    /// The store could not be opened, and the program is exiting.
    Failed,
}

impl Shut {
    pub fn english(self) -> String {
        match self {
            Self::Mistyped => SealedError::CodeMistyped.to_string(),
            Self::Wrong => SealedError::CodeWrong.to_string(),
            Self::TooOften => "too many wrong codes: try again in a minute".into(),
            Self::Fenced => "this machine is fenced: the cluster has given it up, and no code opens it".into(),
            Self::Failed => {
                "the disk could not be opened, and the program ends: see `journalctl -u okno-office`, and keep the disk".into()
            }
            Self::TooLong => {
                "this machine has been alone for ten days: what it holds is safe, and it opens when the line is back".into()
            }
        }
    }
}

/// An unlock request: the code as typed, and the channel for the result.
pub type Knock = (String, oneshot::Sender<Result<(), Shut>>);

/// An entry point for recovery codes. Each has its own rate limit, so that users of the web page cannot lock
/// out the `unlock` command.
pub struct Door {
    knocks: mpsc::Sender<Knock>,
    report: watch::Receiver<Report>,
    tries: Mutex<VecDeque<Instant>>,
}

impl Door {
    pub fn new(knocks: mpsc::Sender<Knock>, report: watch::Receiver<Report>) -> Self {
        Self { knocks, report, tries: Mutex::default() }
    }

    /// Submits a recovery code. Returns `Ok` if the store is unlocked, whether by this code or earlier.
    pub async fn knock(&self, typed: String) -> Result<(), Shut> {
        if !self.knocks.is_closed() && !self.may_try(Instant::now()) {
            return Err(Shut::TooOften);
        }
        let (outcome, told) = oneshot::channel();
        // The receiver is gone once the store is unlocked.
        let _ = self.knocks.send((typed, outcome)).await;
        if let Ok(Err(shut)) = told.await {
            return Err(shut);
        }
        // A failing program sends no reply either, so only the status proves that the store is unlocked.
        self.report.clone().wait_for(|report| report.open).await.map(drop).map_err(|_| Shut::Failed)
    }

    fn may_try(&self, now: Instant) -> bool {
        let mut tries = self.tries.lock();
        tries.retain(|tried| now.duration_since(*tried) < TRIES_FOR);
        let may = tries.len() < TRIES_MAX;
        tries.extend(may.then_some(now));
        may
    }
}

/// An office whose store has been unlocked, with its keys.
pub struct Opened {
    pub office: Office,
    pub keys: Keys,
    /// True if the cluster provided the secret, and false if a recovery code did.
    pub by_cluster: bool,
}

pub fn pass_of(machine: &Machine) -> Pass {
    Pass {
        generation: machine.generation(),
        machine: machine.id(),
        starts: machine.starts(),
        start: machine.start(),
    }
}

/// Waits for the secret from the cluster or for a valid recovery code, and opens the store. Any error is
/// fatal.
pub async fn open(
    machine: &mut Machine,
    directory: &Path,
    exchange: &mut Exchange,
    mut knocks: mpsc::Receiver<Knock>,
    report: &watch::Sender<Report>,
) -> Result<Opened> {
    let asking = secret(exchange, pass_of(machine), report);
    tokio::pin!(asking);
    loop {
        let (typed, outcome) = tokio::select! {
            (verdict, secret) = &mut asking => {
                if verdict == Verdict::InCharge {
                    machine.confirm_start()?;
                }
                tracing::info!("the cluster has given the key");
                return unseal(machine, &secret?, directory, true).await;
            }
            Some(knock) = knocks.recv() => knock,
        };
        let fenced = report.borrow().state == State::Fenced;
        let shut = match machine.open_with(&typed) {
            Ok(_) if fenced => Shut::Fenced,
            Ok(secret) => {
                let opened = unseal(machine, &secret, directory, false).await?;
                if opened.office.route(Shared::now()) != Route::TooLong {
                    tracing::warn!("the recovery code has opened the disk");
                    let _ = outcome.send(Ok(()));
                    return Ok(opened);
                }
                report.send_modify(|report| report.state = State::TooLong);
                Shut::TooLong
            }
            Err(SealedError::CodeMistyped) => Shut::Mistyped,
            Err(SealedError::CodeWrong) => Shut::Wrong,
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
    report: &watch::Sender<Report>,
) -> (Verdict, Result<Secret, SealedError>) {
    loop {
        let (verdict, trouble, pause) =
            match exchange.plain(Ask::Attach { pass: pass.clone(), written: None }).await {
                Ok(Said { standing, secret: Some(secret), .. }) => {
                    return (standing.verdict, Secret::from_bytes(&secret.0));
                }
                Ok(said) if said.standing.verdict == Verdict::Fenced => {
                    (Some(Verdict::Fenced), String::new(), REFUSED_FOR)
                }
                Ok(said) => (Some(said.standing.verdict), String::new(), AGAIN_AFTER),
                Err(none) => (None, none.why, if none.refused { REFUSED_FOR } else { AGAIN_AFTER }),
            };
        report.send_modify(|report| {
            if verdict == Some(Verdict::Fenced) && report.state != State::Fenced {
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

async fn unseal(machine: &Machine, secret: &Secret, directory: &Path, by_cluster: bool) -> Result<Opened> {
    let (keys, pass, code) = (Keys::of(machine, secret), pass_of(machine), machine.office().to_owned());
    let path = directory.join(STORE_NAME);
    let opening = move || {
        let engine = Arc::new(SealedEngine::open(&path, keys.store())?);
        let office =
            Office::open(engine, &code, pass, Shared::now()).context("opening the office's store")?;
        Ok(Opened { office, keys, by_cluster })
    };
    tokio::task::spawn_blocking(opening).await?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_knock_without_an_answer_is_good_only_if_the_disk_is_open() {
        for (open, outcome) in [(true, Ok(())), (false, Err(Shut::Failed))] {
            let door = Door::new(mpsc::channel(1).0, watch::channel(Report { open, ..Report::default() }).1);
            assert_eq!(door.knock("code".into()).await, outcome);
        }
    }

    #[test]
    fn a_door_takes_five_tries_a_minute() {
        let (door, now) =
            (Door::new(mpsc::channel(1).0, watch::channel(Report::default()).1), Instant::now());
        assert_eq!((0..8).filter(|_| door.may_try(now)).count(), TRIES_MAX);
        assert!(!door.may_try(now + TRIES_FOR / 2));
        assert!(door.may_try(now + TRIES_FOR));
    }
}
