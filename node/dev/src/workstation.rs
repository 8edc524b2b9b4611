//! The simulated workstation at the story's window. It stays attached while the window works, as in a real
//! office. A window that lost its workstation, perhaps at the end of an earlier run in the same directory,
//! cannot call visitors until the workstation returns.

use crate::{
    client::DemoClient,
    cluster::DevCluster,
    fixtures::{STORY_OFFICE, STORY_WINDOW, STORY_WORKSTATION},
};
use anyhow::{Context, Result, bail};
use okno_client::v1 as proto;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// How long to wait for a window's state to change. It exceeds the 30 s within which a window is marked
/// unattended.
const WINDOW_TIMEOUT: Duration = Duration::from_secs(45);
const POLL: Duration = Duration::from_millis(100);

/// An attached workstation. Dropping it simulates a crash: it disconnects without notifying the cluster.
pub struct Workstation(JoinHandle<()>);

impl Workstation {
    /// Attaches the workstation, and waits until its window can call visitors. It reattaches whenever its
    /// node is lost.
    pub async fn attach(cluster: &DevCluster, officer: &DemoClient) -> Result<Self> {
        let desk = cluster.client("workstation", STORY_WORKSTATION)?;
        let station = Self(tokio::task::spawn_local(async move {
            loop {
                if let Err(error) = desk.attach(STORY_WORKSTATION).await {
                    tracing::debug!(%error, "the workstation attaches again");
                }
                tokio::time::sleep(POLL).await;
            }
        }));
        wait_for_window(officer, "the workstation's window", |desk| desk.attached && !desk.unattended)
            .await?;
        Ok(station)
    }
}

impl Drop for Workstation {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Waits until the story's window satisfies `wanted`. `what` describes the wait in errors.
pub async fn wait_for_window(
    officer: &DemoClient,
    what: &str,
    wanted: impl Fn(&proto::Desk) -> bool,
) -> Result<()> {
    let deadline = Instant::now() + WINDOW_TIMEOUT;
    loop {
        let desk = officer.window(STORY_OFFICE, STORY_WINDOW).await;
        let desk = desk.with_context(|| format!("reading {what}"))?;
        if desk.as_ref().is_some_and(&wanted) {
            return Ok(());
        }
        if Instant::now() >= deadline {
            bail!("{what}: not within {WINDOW_TIMEOUT:?}: {desk:?}");
        }
        tokio::time::sleep(POLL).await;
    }
}
