//! The standing alarm of a cluster that is in the legacy access mode. The leader raises it.

use okno_api::backend::Backend;
use okno_cluster::{ClusterHandle, api::Proposer};
use okno_domain::level;
use okno_infra::alarms::{Alarms, Duty, kinds::ACCESS_LEGACY};
use std::{sync::Arc, time::Duration};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Updates the alarm until the node stops. Below the feature level of grants there is no alarm, because nobody could
/// act on it.
pub async fn run(backend: Arc<Backend>, cluster: Arc<ClusterHandle>, alarms: Arc<Alarms>) {
    loop {
        alarms.progress(Duty::quick("access checks"));
        tokio::select! {
            () = backend.stop.cancelled() => return,
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
        let level = backend.platform.level();
        let legacy = cluster.role().leading_term().is_some()
            && level::allows(level, level::ACCESS)
            && !backend.query.world().directory.is_strict_at(level);
        let text = "portals and connectors without a grant reach every case: see `oknoctl grant list`";
        alarms.set(ACCESS_LEGACY, legacy.then(|| text.to_owned()));
    }
}
