//! One-for-one supervision of tasks. A task that panics is restarted with exponential backoff. If it keeps
//! panicking, the process exits and systemd restarts it.

use crate::{cell::panic_text, fatal::FatalError, runtime::Fatal};
use futures::FutureExt;
use std::{
    future::Future,
    panic::AssertUnwindSafe,
    time::{Duration, Instant},
};
use tokio_util::sync::CancellationToken;

/// The process exits if a task is restarted more often than this within [`WINDOW`].
const RESTARTS_MAX: usize = 8;
const WINDOW: Duration = Duration::from_secs(60);
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// Runs a task until it returns or `stop` is cancelled, restarting it after a panic. `make` builds it from
/// scratch each time, so it must be able to recover its state from storage.
pub async fn supervise<F, T>(name: &'static str, stop: CancellationToken, fatal: Fatal, mut make: F)
where
    F: FnMut() -> T,
    T: Future<Output = Result<(), FatalError>>,
{
    let mut restarts: Vec<Instant> = Vec::new();
    loop {
        let ended = tokio::select! {
            () = stop.cancelled() => return,
            ended = AssertUnwindSafe(make()).catch_unwind() => ended,
        };
        match ended {
            Ok(Ok(())) => return,
            // Storage has failed, which a restart of the task cannot fix.
            Ok(Err(end)) => return fatal(end),
            Err(panic) => tracing::error!(task = name, panic = panic_text(&*panic), "task panicked"),
        }
        restarts.retain(|at| at.elapsed() < WINDOW);
        restarts.push(Instant::now());
        if restarts.len() > RESTARTS_MAX {
            let text = format!("{name} panicked {} times within {WINDOW:?}", restarts.len());
            return fatal(FatalError::Failed(text));
        }
        let doublings = u32::try_from(restarts.len() - 1).unwrap_or(0);
        tokio::select! {
            () = stop.cancelled() => return,
            () = tokio::time::sleep(okno_backoff::delay(PAUSE_MIN, PAUSE_MAX, doublings)) => {}
        }
    }
}
