//! The simulated workstation at the story's window. It stays attached while the window works, as in a real
//! office. A window that lost its workstation, perhaps at the end of an earlier run in the same directory,
//! cannot call visitors until the workstation returns.

use crate::{
    client::Desk,
    cluster::DevCluster,
    fixtures::{STORY_OFFICE, STORY_WINDOW, STORY_WORKSTATION},
};
use anyhow::{Context, Result, bail};
use okno_client::v1 as proto;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// How long to wait for a window's state to change. It exceeds the 30 s within which a window is marked
/// unattended.
const MARKED_WITHIN: Duration = Duration::from_secs(45);
const POLL: Duration = Duration::from_millis(100);

/// An attached workstation. Dropping it simulates a crash: it disconnects without notifying the cluster.
pub struct Station(JoinHandle<()>);

impl Station {
    /// Attaches the workstation, and waits until its window can call visitors. It reattaches whenever its
    /// node is lost.
    pub async fn attach(cluster: &DevCluster, officer: &Desk) -> Result<Self> {
        let desk = cluster.desk("workstation", STORY_WORKSTATION)?;
        let station = Self(tokio::task::spawn_local(async move {
            loop {
                if let Err(error) = desk.attach(STORY_WORKSTATION).await {
                    tracing::debug!(%error, "the workstation attaches again");
                }
                tokio::time::sleep(POLL).await;
            }
        }));
        window_is(officer, "the workstation's window", |desk| desk.attached && !desk.unattended).await?;
        Ok(station)
    }
}

impl Drop for Station {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Waits until the story's window satisfies `wanted`. `what` describes the wait in errors.
pub async fn window_is(officer: &Desk, what: &str, wanted: impl Fn(&proto::Desk) -> bool) -> Result<()> {
    let until = Instant::now() + MARKED_WITHIN;
    loop {
        let desk = officer.window(STORY_OFFICE, STORY_WINDOW).await;
        let desk = desk.with_context(|| format!("reading {what}"))?;
        if desk.as_ref().is_some_and(&wanted) {
            return Ok(());
        }
        if Instant::now() >= until {
            bail!("{what}: not within {MARKED_WITHIN:?}: {desk:?}");
        }
        tokio::time::sleep(POLL).await;
    }
}
