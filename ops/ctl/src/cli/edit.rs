//! Changing a part of an entry that the cluster replaces as a whole: what is not named stays. Nobody's change is lost: the entry is
//! put with the version at which it was read, and read again if somebody else was quicker.

use super::{Failure, Session};
use clap::Args;
use okno_client::{Call, v1::RequestMeta};

/// How often somebody else may be quicker.
const TRIES: usize = 8;

#[derive(Debug, Clone, Copy, Default, Args)]
pub struct SeenArgs {
    /// Refuse if the entry has changed since this version of the directory, which `show -o json` tells
    #[arg(long, value_name = "VERSION")]
    pub seen_version: Option<u64>,
}

/// Reads an entry and puts it. `put` gets the identity of the call for the version that it has read.
pub async fn edit<T>(
    session: &Session,
    seen: SeenArgs,
    put: impl AsyncFn(&dyn Fn(u64) -> Option<RequestMeta>) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let meta = |read: u64| session.meta_seen(seen.seen_version.unwrap_or(read));
    // Whoever names a version wants to know; and a call that is repeated must stay the same.
    let tries = if seen.seen_version.is_some() || session.repeats() { 1 } else { TRIES };
    for _ in 1..tries {
        match put(&meta).await {
            Err(Failure::Call(error)) if error.reason() == "ENTRY_CHANGED" => {}
            done => return done,
        }
    }
    put(&meta).await
}

/// An entry that may be missing. `Err`: it is, and at which version of the directory.
pub async fn find<C: Call>(session: &Session, read: C) -> Result<Result<C::Response, u64>, Failure> {
    match session.call(read).await {
        Ok(found) => Ok(Ok(found)),
        Err(Failure::Call(error)) if error.reason() == "DIRECTORY_ENTRY_UNKNOWN" => {
            let version = error.problem().details.get("version").and_then(|version| version.parse().ok());
            Ok(Err(version.unwrap_or_default()))
        }
        Err(failure) => Err(failure),
    }
}

/// A list that was typed with commas; an empty one clears.
pub fn list(items: Option<Vec<String>>, before: Vec<String>) -> Vec<String> {
    let trimmed = |items: Vec<String>| {
        items.iter().map(|item| item.trim().to_owned()).filter(|item| !item.is_empty()).collect()
    };
    items.map_or(before, trimmed)
}
