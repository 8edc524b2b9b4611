//! Read-modify-write for directory entries, which the cluster can only replace as a whole.
//!
//! Fields that the command does not mention keep their values. Concurrent changes are never lost: the entry
//! is written with the version at which it was read, and the edit is retried if someone else changed it
//! first.

use super::{Failure, Session};
use clap::Args;
use okno_client::{Call, reason, v1::RequestMeta};

/// The maximum number of attempts when concurrent changes conflict with an edit.
const ATTEMPTS_MAX: usize = 8;

#[derive(Debug, Clone, Copy, Default, Args)]
pub struct SeenArgs {
    /// Refuse the change if the entry was modified after this directory version, as printed by `show -o json`
    #[arg(long, value_name = "VERSION")]
    pub seen_version: Option<u64>,
}

/// Runs the read-modify-write closure `put`, retrying it on `ENTRY_CHANGED`. `put` receives a function that
/// builds the request metadata from the directory version it read.
pub async fn edit<T>(
    session: &Session,
    seen: SeenArgs,
    put: impl AsyncFn(&dyn Fn(u64) -> Option<RequestMeta>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let meta = |read: u64| session.meta_seen(seen.seen_version.unwrap_or(read));
    // Do not retry if the user gave a version, since they want to see the conflict, or a request id, since a
    // repeated request must not change.
    let attempts = if seen.seen_version.is_some() || session.is_retry() { 1 } else { ATTEMPTS_MAX };
    for _ in 1..attempts {
        match put(&meta).await {
            Err(Failure::Call(error)) if error.reason() == reason::ENTRY_CHANGED => {}
            done => return done,
        }
    }
    put(&meta).await
}

/// Reads an entry that may not exist. The inner `Err` means that it is missing, and holds the directory
/// version at which it was.
pub async fn find<C: Call>(session: &Session, read: C) -> Result<Result<C::Response, u64>, Failure> {
    match session.call(read).await {
        Ok(found) => Ok(Ok(found)),
        Err(Failure::Call(error)) if error.reason() == reason::DIRECTORY_ENTRY_UNKNOWN => {
            let version = error.problem().details.get("version").and_then(|version| version.parse().ok());
            Ok(Err(version.unwrap_or_default()))
        }
        Err(failure) => Err(failure),
    }
}

/// Returns the trimmed, non-empty items of a list option, or `before` if the option was not given. An empty
/// value clears the list.
pub fn list(items: Option<Vec<String>>, before: Vec<String>) -> Vec<String> {
    let trimmed = |items: Vec<String>| {
        items.iter().map(|item| item.trim().to_owned()).filter(|item| !item.is_empty()).collect()
    };
    items.map_or(before, trimmed)
}
