//! Detects a forked history: the target or a standby has entries of this cluster's generation that the cluster lacks. That
//! happens when the nodes are reverted to snapshots, or when a clone of them writes to the same target.
//!
//! The target is read first, and then the cluster is asked how far it has committed. In the other order, a healthy cluster
//! that has gone on would be accused.

use super::{BackupTasks, Node, Sign, Task};
use crate::{
    backup::{
        BackupError, archive,
        ledger::Ledger,
        lineage::successors,
        planted::{self, Planted},
        sidecar::Sidecars,
        target::{Folder, Target},
    },
    standby::site::Site,
};
use std::time::Duration;
use uuid::Uuid;

/// The interval between comparisons, and (`RETRY_AFTER`) the pause while the cluster has no leader.
const INTERVAL: Duration = Duration::from_secs(3);
const RETRY_AFTER: Duration = Duration::from_millis(100);
/// The number of the newest segments that are compared.
const SEGMENTS_MAX: usize = 200;

/// An entry that somebody has seen in this cluster's history.
struct Mark {
    index: u64,
    /// The beginning of the hash chain after the entry; empty if it is unknown.
    chain: String,
    witness: String,
}

/// How far the comparisons have got.
#[derive(Default)]
pub(super) struct Compared {
    /// True once a comparison has ended, or has failed to read the target.
    is_tried: bool,
    /// The first index of the newest segment, and the end of the ledger, as last compared.
    segment: u64,
    ledger: u64,
    /// True once no successor was found. A cluster that is running is not the one that was replaced.
    is_current: bool,
    /// True once a comparison has found nothing but this cluster's history.
    pub is_own: bool,
}

impl<N: Node> BackupTasks<N> {
    /// Compares the histories until stopped.
    pub fn run_history(&self) {
        self.node.report(0, Task::History, Sign::Alive);
        loop {
            // An unavailable target has its own alarm.
            let outcome = self.folder().map(|folder| self.compare_history(&folder));
            let is_waiting = matches!(outcome, Ok(Ok(false))) && !self.node.is_forked();
            self.state().compared.is_tried |= !is_waiting;
            let failure = outcome.ok().and_then(Result::err);
            let failure = failure.map(|error| format!("{error}, so a revert would go unnoticed"));
            self.node.report(0, Task::History, Sign::Turn(failure));
            if !self.pause(Task::History, if is_waiting { RETRY_AFTER } else { INTERVAL }) {
                return;
            }
        }
    }

    pub fn has_compared(&self) -> bool {
        self.state().compared.is_tried
    }

    /// Returns true if the target holds nothing but this cluster's history. Tells the node if it proves the opposite.
    pub(crate) fn compare_history(&self, folder: &Folder) -> Result<bool, BackupError> {
        if self.node.is_forked() {
            return Ok(false);
        }
        let is_current = self.state().compared.is_current;
        if !is_current && let Some(successor) = self.successor(folder)? {
            let place = self.target().display();
            self.node.fork(format!(
                "cluster {successor} was restored or recovered in this one's place (on {place})"
            ));
            return Ok(false);
        }
        self.state().compared.is_current = true;
        let (marks, segment, ledger) = self.marks(folder)?;
        let mut known = self.node.applied();
        if marks.iter().any(|mark| mark.index > known) {
            let Some(committed) = self.node.read_index() else { return Ok(false) };
            known = committed;
        }
        for Mark { index, chain, witness } in
            marks.into_iter().filter(|mark| mark.index > 0 && !planted::is(Planted::ForkIsLag))
        {
            let proof = if index > known {
                format!("{witness} has entry {index}, but the cluster has only {known} entries")
            } else if !hex::encode(archive::position_at(&self.node, index)?.chain).starts_with(&chain) {
                format!("{witness} has another entry {index} than the cluster")
            } else {
                continue;
            };
            self.node.fork(format!("{proof} (on {})", self.target().display()));
            return Ok(false);
        }
        let compared = &mut self.state().compared;
        (compared.segment, compared.ledger, compared.is_own) = (segment, ledger, true);
        Ok(true)
    }

    /// Returns a cluster that has replaced this one. A promoted standby has a fence instead.
    fn successor(&self, folder: &Folder) -> Result<Option<Uuid>, BackupError> {
        let generation = self.node.generation();
        let later = successors(folder, &hex::encode(self.node.genesis()), generation)?;
        if later.is_empty() || Site(folder.clone()).read()?.fence().is_some() {
            return Ok(None);
        }
        let archived_ms = match (
            Sidecars::list(folder, generation)?.all().last(),
            archive::last_segment(folder, generation, 0)?,
        ) {
            (Some(sidecar), _) => Some(sidecar.last_ms),
            (None, Some(last)) => folder
                .medium()
                .stat(&folder.archive(generation).join(last.text()))?
                .map(|found| found.modified_ms),
            (None, None) => None,
        };
        let written_ms = archived_ms.max(folder.newest()?.map(|own| own.created_ms));
        // Without an archive, the target does not show until when this cluster has worked.
        let mut known = later.iter().filter(|other| other.is_recorded() || self.settings.archive);
        Ok(known.find(|other| other.replaces(written_ms)).map(|other| other.cluster))
    }

    /// Returns the marks, and the new values of [`Compared`].
    fn marks(&self, folder: &Folder) -> Result<(Vec<Mark>, u64, u64), BackupError> {
        let (generation, cluster) = (self.node.generation(), self.node.cluster());
        let (segment, ledger) = {
            let compared = &self.state().compared;
            (compared.segment, compared.ledger)
        };
        let (current, shorter) = archive::list(folder, generation, segment)?;
        let segment = current.last().map_or(0, |last| last.from);
        let newest =
            [current, shorter].into_iter().flat_map(|names| names.into_iter().rev().take(SEGMENTS_MAX));
        let mut marks = Vec::from_iter(newest.map(|name| Mark {
            index: name.to,
            chain: name.chain,
            witness: "the archive".to_owned(),
        }));
        self.refresh(folder)?;
        let backup = self.state().newest.clone().filter(|newest| newest.generation == generation);
        marks.extend(backup.map(|one| Mark {
            index: one.index,
            chain: one.chain,
            witness: format!("backup {}", one.id),
        }));
        let ledger = Ledger::on(&Target::of(folder), &self.node.genesis()).reached(cluster, ledger)?;
        marks.push(Mark { index: ledger, chain: String::new(), witness: "the erasure ledger".to_owned() });
        let sites = Site(folder.clone()).read()?;
        // A standby that has taken over has a history of its own.
        for report in sites.reports.iter().filter(|_| sites.cut().is_none()) {
            let witness = format!("member {} of standby {}", report.node, report.standby);
            marks.push(Mark { index: report.index, chain: report.chain.clone(), witness });
        }
        Ok((marks, segment, ledger))
    }
}
