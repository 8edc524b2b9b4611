//! Polls one `upsd` periodically and forwards each result.

use super::{
    nut::{Login, Session, UpsAddress},
    reading::{PollError, PollOutcome, Reading},
};
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// The result of one poll, with the index of the UPS in the settings.
pub type PollResult = (usize, PollOutcome);

/// Polls a UPS at the interval `every` and sends each result to `results`, until the receiver is dropped.
///
/// A failed connection is reopened at the next poll, so a server that refuses connections gets at most one
/// attempt per interval. The client logs in only while `should_log_in` is true. Otherwise the UPS primary
/// would wait in vain for a node that has already shut down and been restarted.
pub async fn poll(
    index: usize,
    address: UpsAddress,
    login: Option<Login>,
    should_log_in: watch::Receiver<bool>,
    every: Duration,
    results: mpsc::Sender<PollResult>,
) {
    let mut ticker = tokio::time::interval(every);
    ticker.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut session = None;
    loop {
        ticker.tick().await;
        let login = login.as_ref().filter(|_| *should_log_in.borrow());
        let outcome = match read_ups(&mut session, &address, login).await {
            Ok(reading) => PollOutcome::Reading(reading),
            Err(error) => {
                // Keep the connection and its login if `upsd` itself responded and only its driver has a
                // problem.
                if !matches!(error, PollError::Stale | PollError::DriverGone) {
                    session = None;
                }
                PollOutcome::PollError(error)
            }
        };
        if results.send((index, outcome)).await.is_err() {
            return;
        }
    }
}

async fn read_ups(
    session: &mut Option<Session>,
    address: &UpsAddress,
    login: Option<&Login>,
) -> Result<Reading, PollError> {
    let open = match session {
        Some(open) => open,
        None => session.insert(Session::open(address).await?),
    };
    if let Some(login) = login {
        open.log_in(login).await?;
    }
    Ok(Reading::of(&open.variables().await?))
}
