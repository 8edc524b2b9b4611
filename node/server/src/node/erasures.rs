//! Starts the erasure ledger and the backups. A restored or recovered node holds its clients and its archive back until
//! it has repeated the ledger's erasures, and its backups until it has verified and purged its data.

use super::{Arc, Node, NodeBackend, NodePhase};
use crate::tasks::{
    backups,
    erasure_ledger::{self, repeat::Repeat},
};
use anyhow::{Context, Result};
use okno_ops::{
    backup::{ledger::Pending, lineage::Lineage},
    standby::{local::Promoted, site::Cut},
};
use tokio::sync::watch;

impl Node {
    /// Starts the tasks, and returns the node's phase as clients must see it.
    pub(super) fn start_backups(&self, backend: &Arc<NodeBackend>) -> Result<watch::Receiver<NodePhase>> {
        // A quarantined node must not touch its data.
        if self.home.is_none() {
            return Ok(self.cluster.phases());
        }
        let places = self.settings.backup.places()?;
        // The writers outlast the clients, so that they record an erasure from the node's last moments.
        let watch = erasure_ledger::start(backend, &places, self.alarms.clone(), &self.stop_peers);
        self.tasks.spawn(watch.context("starting the threads of the erasure ledger")?);
        if let Some(backups) = self.backups.clone() {
            self.tasks
                .spawn(self.stop_peers.clone().run_until_cancelled_owned(backups::watch_archives(backups)));
        }
        let Some(pending) = Pending::open(&self.settings.node.data_dir)? else {
            self.may_back_up.cancel();
            if let Some(backups) = &self.backups {
                let started = backups::start_archives(backups).and_then(|()| backups::start_backups(backups));
                started.context("starting the threads of backups")?;
            }
            return Ok(self.cluster.phases());
        };
        let repeated = self.may_back_up.clone();
        let promoted = Promoted::open(&self.settings.node.data_dir, self.cluster.status().cluster)?;
        let lossless = promoted.is_some_and(|promoted| matches!(promoted.cut, Cut::Lossless(_)));
        // If the record is unreadable, the terms stay paused, and the survey of the target names it.
        let lineage =
            Lineage::open(&self.settings.node.data_dir, self.cluster.status().cluster).unwrap_or_default();
        let repeat = Repeat::new(
            backend.clone(),
            pending,
            places,
            self.settings.standby.target_wait(),
            repeated.clone(),
        )
        .lossless(lossless, lineage.map(|own| own.replaces_generation));
        let (opened, archives) = (repeat.open.clone(), repeat.archives.clone());
        self.tasks.spawn(repeat.run(self.alarms.clone()));

        let (sender, phases) = watch::channel(NodePhase::Starting);
        if let Some(backups) = self.backups.clone() {
            let start = async move {
                archives.cancelled().await;
                let archiving = backups::start_archives(&backups);
                repeated.cancelled().await;
                if let Err(error) = archiving.and(backups::start_backups(&backups)) {
                    tracing::error!(%error, "the threads of backups cannot be started");
                }
            };
            self.tasks.spawn(self.stop_peers.clone().run_until_cancelled_owned(start));
        }
        let cluster = self.cluster.clone();
        let follow = async move {
            let mut own = cluster.phases();
            loop {
                let (phase, open) = (own.borrow_and_update().clone(), opened.is_cancelled());
                sender.send_replace(if phase.is_serving() && !open { NodePhase::Starting } else { phase });
                tokio::select! {
                    () = opened.cancelled(), if !open => {}
                    changed = own.changed() => if changed.is_err() { return },
                }
            }
        };
        self.tasks.spawn(self.stop_peers.clone().run_until_cancelled_owned(follow));
        Ok(phases)
    }
}
