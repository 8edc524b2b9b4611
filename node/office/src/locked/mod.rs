//! The time before the disk is open. The cluster gives the secret, or a person the recovery code, whichever comes first.
//!
//! The code does not open a machine that the cluster has just called fenced, or one that has been alone for ten days.

pub mod page;

use crate::{
    exchange::Exchange,
    report::{Report, State},
};
use anyhow::{Context as _, Result};
use okno_api::offline::handle::Shared;
use okno_domain::outpost::{Pass, Verdict};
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

/// Between asks that nobody answered, and between those that were refused.
const AGAIN_AFTER: Duration = Duration::from_millis(250);
const REFUSED_FOR: Duration = Duration::from_secs(3);
/// Wrong codes within [`TRIES_FOR`], at each door. Nobody guesses a code; this keeps the log and the machine calm.
const TRIES_MAX: usize = 5;
const TRIES_FOR: Duration = Duration::from_secs(60);

/// Why a code did not open the disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shut {
    Mistyped,
    Wrong,
    TooOften,
    Fenced,
    TooLong,
    /// The program ends without having opened it.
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

/// A code as it was typed, and where its outcome goes.
pub type Knock = (String, oneshot::Sender<Result<(), Shut>>);

/// A way by which codes come, with its own count of tries: whoever reaches the page cannot keep the command out.
pub struct Door {
    knocks: mpsc::Sender<Knock>,
    report: watch::Receiver<Report>,
    tries: Mutex<VecDeque<Instant>>,
}

impl Door {
    pub fn new(knocks: mpsc::Sender<Knock>, report: watch::Receiver<Report>) -> Self {
        Self { knocks, report, tries: Mutex::default() }
    }

    /// `Ok`: the disk is open, by this code or before it.
    pub async fn knock(&self, typed: String) -> Result<(), Shut> {
        if !self.knocks.is_closed() && !self.may_try(Instant::now()) {
            return Err(Shut::TooOften);
        }
        let (outcome, told) = oneshot::channel();
        // Nobody listens once the disk is open.
        let _ = self.knocks.send((typed, outcome)).await;
        if let Ok(Err(shut)) = told.await {
            return Err(shut);
        }
        // No answer comes from a program that fails, either: only its report shows that the disk is open.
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

/// An office whose disk is open.
pub struct Opened {
    pub office: Office,
    pub keys: Keys,
    /// The cluster has just been heard.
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

/// Waits until the disk can be opened, and opens it. An error is final.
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
        // Whoever typed it may have left.
        let _ = outcome.send(Err(shut));
    }
}

/// Asks until a node gives the secret. A fenced machine goes on asking: it may be admitted.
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
