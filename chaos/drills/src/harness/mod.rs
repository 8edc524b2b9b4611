//! A harness for clusters of real processes, shared by drills and tests. It starts nodes with the `okno`
//! binary, calls them through the public API, and injects faults through signals and files. Start with
//! [`cluster`] for the nodes and [`desk`] for calls.
//!
//! Rules:
//! - Wait for a condition with a deadline, never for a fixed time.
//! - A cluster reserves its share of the host first ([`slots`]).
//! - Query a node's state through that node's own endpoint.
//! - A failed expectation panics, which fails a test and is reported by the drill runner.

pub mod bucket;
pub mod channel;
pub mod cluster;
pub mod desk;
pub mod erased;
pub mod files;
pub mod http;
pub mod load;
pub mod members;
pub mod office;
pub mod people;
pub mod pki;
pub mod plan;
pub mod process;
pub mod queue;
pub mod rig;
pub mod sites;
pub mod slots;
pub mod smev;
pub mod station;
pub mod ups;
pub mod wire;

use std::fmt::Debug;
use std::time::{Duration, Instant};

/// The deadline for anything that must happen eventually, even on a busy host. A limit that the product promises
/// has its own constant.
pub const PATIENCE: Duration = Duration::from_secs(180);

/// The interval at which conditions are polled.
pub const POLL: Duration = Duration::from_millis(20);

/// Polls until the closure succeeds and returns its value. Panics with the last error after `within`.
pub async fn eventually<T, E: Debug, F>(what: &str, within: Duration, poll: F) -> T
where
    F: AsyncFnMut() -> Result<T, E>,
{
    in_time(what, within, poll).await.unwrap_or_else(|error| panic!("{error}"))
}

/// Like [`eventually`], but returns an error message on timeout instead of panicking.
pub async fn in_time<T, E: Debug, F>(what: &str, within: Duration, mut poll: F) -> Result<T, String>
where
    F: AsyncFnMut() -> Result<T, E>,
{
    let until = Instant::now() + within;
    loop {
        match poll().await {
            Ok(answer) => return Ok(answer),
            Err(error) if Instant::now() > until => {
                return Err(format!("{what}: not within {within:?}: {error:?}"));
            }
            Err(_) => tokio::time::sleep(POLL).await,
        }
    }
}
