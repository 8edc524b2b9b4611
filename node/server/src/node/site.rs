//! Starts the tasks that concern a second site, and puts their gate in front of the node's clients.

use super::{Arc, HeaderValue, Metrics, Node, NodeBackend, NodePhase, PeerDialer};
use crate::tasks::{
    erasure_ledger::repeat,
    site::{SiteGuard, announce},
    witness,
};
use anyhow::{Context, Result};
use okno_api::middleware::site::SiteIds;
use okno_ops::standby::{local::Promoted, watch::Watch};
use tokio::sync::watch;
use uuid::Uuid;

impl Node {
    /// Returns the node's phase as clients must see it, which is `phases` unless a standby may have taken over or the
    /// history has forked.
    pub(super) fn start_site(
        &self,
        backend: &Arc<NodeBackend>,
        metrics: &mut Metrics,
        mut phases: watch::Receiver<NodePhase>,
    ) -> Result<(watch::Receiver<NodePhase>, SiteIds)> {
        let (data, cluster) = (&self.settings.node.data_dir, self.cluster.status().cluster);
        let watch = Arc::new(Watch::open(data, cluster, self.settings.standby.clone())?);
        let history = (self.backups.clone(), self.fork.clone());
        let guard = SiteGuard::new(watch.clone(), self.cluster.clone(), self.alarms.clone(), history);
        let measured = guard.clone();
        metrics.add("standby", Box::new(move || measured.metrics()));
        // A quarantined node must not touch its data.
        if self.home.is_none() {
            return Ok((phases, SiteIds::default()));
        }
        let places = self.settings.backup.places()?;
        if !places.is_empty() || guard.knows_standby() || self.fork.lock().is_some() {
            for tasks in self.backups.iter().flat_map(|backups| backups.each()) {
                let (tasks, thread) = (tasks.clone(), std::thread::Builder::new().name("history".into()));
                thread
                    .spawn(move || tasks.run_history())
                    .context("starting the thread that compares histories")?;
            }
            if self.settings.standby.witness {
                let asking = witness::keep_asking(
                    watch,
                    self.cluster.clone(),
                    PeerDialer::new(
                        self.sides.peers.clone(),
                        okno_cluster::limits::Limits::of(&self.settings.raft),
                    ),
                    crate::tasks::progress(&self.alarms, "witness requests"),
                );
                self.tasks.spawn(self.stop_peers.clone().run_until_cancelled_owned(asking));
            }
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
            let late = repeat::follow_old_site(
                backend.clone(),
                place.clone(),
                promoted.clone(),
                self.alarms.clone(),
            );
            self.tasks.spawn(self.stop.clone().run_until_cancelled_owned(late));
            let task = announce(
                promoted,
                place,
                self.cluster.clone(),
                phases.clone(),
                self.alarms.clone(),
                self.settings.standby.target_wait(),
            );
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
