//! Polls one `upsd` periodically and forwards each result.

use super::{
    nut::{Login, Session, UpsAddress},
    reading::{Heard, Reading, Silence},
};
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// The result of one poll, with the index of the UPS in the settings.
pub type Polled = (usize, Heard);

/// Polls a UPS at the interval `every` and sends each result to `tell`, until the receiver is dropped.
///
/// A failed connection is reopened at the next poll, so a server that refuses connections gets at most one
/// attempt per interval. The client logs in only while `worth_waiting` is true. Otherwise the UPS primary
/// would wait in vain for a node that has already shut down and been restarted.
pub async fn poll(
    place: usize,
    address: UpsAddress,
    login: Option<Login>,
    worth_waiting: watch::Receiver<bool>,
    every: Duration,
    tell: mpsc::Sender<Polled>,
) {
    let mut turns = tokio::time::interval(every);
    turns.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut session = None;
    loop {
        turns.tick().await;
        let login = login.as_ref().filter(|_| *worth_waiting.borrow());
        let heard = match ask(&mut session, &address, login).await {
            Ok(reading) => Heard::Reading(reading),
            Err(silence) => {
                // Keep the connection and its login if `upsd` itself responded and only its driver has a
                // problem.
                if !matches!(silence, Silence::Stale | Silence::DriverGone) {
                    session = None;
                }
                Heard::Silence(silence)
            }
        };
        if tell.send((place, heard)).await.is_err() {
            return;
        }
    }
}

async fn ask(
    session: &mut Option<Session>,
    address: &UpsAddress,
    login: Option<&Login>,
) -> Result<Reading, Silence> {
    let open = match session {
        Some(open) => open,
        None => session.insert(Session::open(address).await?),
    };
    if let Some(login) = login {
        open.log_in(login).await?;
    }
    Ok(Reading::of(&open.variables().await?))
}
