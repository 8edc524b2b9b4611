//! Helpers for tests and drills of queues.

use crate::harness::cluster::Cluster;
use crate::harness::desk::Desk;
use crate::harness::{eventually, people};
use okno_client::v1 as proto;
use std::time::Duration;

const LEVEL_WITHIN: Duration = Duration::from_secs(30);

/// Waits until a new cluster has automatically raised its feature level to that of its binary.
pub async fn wait_level(cluster: &Cluster) {
    for node in cluster.ids().into_iter().filter(|node| !cluster.is_standby(*node)) {
        eventually("the level of the program", LEVEL_WITHIN, async || {
            let status = cluster.status(node).await.map_err(|error| error.to_string())?;
            let newest = status.members.iter().map(|member| member.feature_level).max();
            if newest.is_some_and(|newest| newest > 0 && status.level >= newest) {
                Ok(())
            } else {
                Err(format!("level {} of {newest:?}", status.level))
            }
        })
        .await;
    }
}

/// Waits for the feature level, then sets the quiet office's queue settings.
pub async fn configure(cluster: &Cluster, change: impl FnOnce(&mut proto::QueueSettings)) {
    wait_level(cluster).await;
    let mut settings =
        proto::QueueSettings { office: people::QUIET_OFFICE.into(), ..proto::QueueSettings::default() };
    change(&mut settings);
    let request = proto::PutQueueSettingsRequest { meta: None, settings: Some(settings) };
    cluster.admin().call(request).await.expect("the settings are good");
}

/// Returns the current state of a window.
pub async fn window(desk: &Desk, office: &str, window: &str) -> proto::Desk {
    let request = proto::ListDesksRequest { read: None, office: office.into(), window: window.into() };
    let mut desks = desk.call(request).await.expect("windows are listed").desks;
    assert_eq!(desks.len(), 1, "window {window} of {office}");
    desks.remove(0)
}
