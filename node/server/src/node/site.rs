//! Starts the tasks that concern a second site, and puts their gate in front of the node's clients.

use super::{Arc, HeaderValue, Metrics, Node, NodeBackend, NodePhase};
use crate::tasks::{
    erasure_ledger::repeat,
    site::{SiteGuard, announce},
};
use anyhow::{Context, Result};
use okno_api::middleware::site::SiteIds;
use okno_ops::standby::{local::Promoted, watch::Watch};
use tokio::sync::watch;
use uuid::Uuid;

impl Node {
    /// Returns the node's phase as clients must see it, which is `phases` unless a standby may have taken over.
    pub(super) fn start_site(
        &self,
        backend: &Arc<NodeBackend>,
        metrics: &mut Metrics,
        mut phases: watch::Receiver<NodePhase>,
    ) -> Result<(watch::Receiver<NodePhase>, SiteIds)> {
        let (data, cluster) = (&self.settings.node.data_dir, self.cluster.status().cluster);
        let watch = Watch::open(data, cluster, self.settings.standby.clone())?;
        let guard = SiteGuard::new(watch, self.cluster.clone(), self.alarms.clone());
        let measured = guard.clone();
        metrics.add("standby", Box::new(move || measured.metrics()));
        // A quarantined node must not touch its data.
        if self.home.is_none() {
            return Ok((phases, SiteIds::default()));
        }
        let places = self.settings.backup.places()?;
        if !places.is_empty() || guard.knows_standby() {
            for place in places {
                guard
                    .read(place, self.stop_peers.clone())
                    .context("starting the thread that watches for a standby")?;
            }
            let task;
            (phases, task) = guard.gate(phases);
            self.tasks.spawn(self.stop_peers.clone().run_until_cancelled_owned(task));
        }
        let promoted = Promoted::open(data, cluster)?;
        if let Some((promoted, place)) = promoted.clone().zip(crate::standby::followed(&self.settings)?) {
            let late = repeat::follow_old_site(backend.clone(), place.clone(), promoted.clone());
            self.tasks.spawn(self.stop.clone().run_until_cancelled_owned(late));
            let task = announce(promoted, place, self.cluster.clone(), phases.clone(), self.alarms.clone());
            self.tasks.spawn(self.stop.clone().run_until_cancelled_owned(task));
        }
        let header = |id: Uuid| HeaderValue::try_from(id.to_string()).ok();
        Ok((
            phases,
            SiteIds {
                own: header(cluster),
                replaces: promoted.and_then(|promoted| header(promoted.seat.of)),
            },
        ))
    }
}
