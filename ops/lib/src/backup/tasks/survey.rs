//! A node's regular look at what its target can restore. It raises the alarms, and tells the schedule which faults a new
//! backup repairs.

use super::{BackupAlarm, BackupTasks, Node};
use crate::backup::{
    BackupError, archive,
    coverage::{Fault, FaultKind, Live, Moment},
    format_time,
    inventory::Inventory,
    lineage,
    medium::Medium,
    planted::{self, Planted},
    rehearsal::Receipt,
    retention::{self, select_retained},
    target::{Folder, Target},
};
use std::time::{Duration, Instant};

/// The pause between surveys is this multiple of their duration, within these bounds. A fault is named within five minutes.
const PAUSE_FACTOR: u32 = 20;
const PAUSE: (Duration, Duration) = (Duration::from_secs(30), Duration::from_secs(240));
/// How long a node may know no backup at all without an alarm.
const FIRST_BACKUP_WITHIN: Duration = Duration::from_secs(240);
/// How long an alarm says that the backups have vanished. A new backup repairs the present, but not the past.
const VANISHED_SHOWN: Duration = Duration::from_secs(24 * 3_600);
/// A target is nearly full with less than one part in this many free.
const FREE_SHARE: u64 = 50;

/// The result of the last survey.
#[derive(Default)]
pub(super) struct Surveyed {
    /// The time of the survey and the pause until the next. `None` makes the next one due.
    pub done: Option<(i64, Duration)>,
    /// The ids and times of the usable backups.
    backups: Vec<(String, i64)>,
    vanished: Option<(i64, String)>,
    /// The faults that a new backup would repair, and (`answered`) those that one has failed to repair.
    pub due: Vec<String>,
    pub answered: Vec<String>,
    /// True once this process has seen its own recipients in force. Nodes with different settings then stop taking turns.
    pub keys_settled: bool,
    pub prune_error: Option<String>,
    pub unbroken: Option<(Moment, Moment)>,
    pub rehearsed: Option<Receipt>,
    pub free_bytes: Option<u64>,
}

impl<N: Node> BackupTasks<N> {
    /// Surveys the folder if that is due.
    pub(super) fn survey(&self, folder: &Folder) -> Result<(), BackupError> {
        let done = self.state().surveyed.done;
        let archived = self.state().archived;
        if done.is_some_and(|(at_ms, pause)| self.since(at_ms) < pause) {
            return Ok(());
        }
        let published = lineage::publish(&self.node.data(), folder);
        let (began, found, now_ms) = (Instant::now(), Inventory::of(folder)?, self.node.now_ms());
        let mut faults = found.faults(&Live { now_ms, archived, recipients: Some(self.recipients.name()) });
        let space = (!folder.medium().is_bucket()).then(|| self.node.space(self.target())).flatten();
        let mut others = self.remarks(folder, &found, space)?;
        others.extend(published.err().map(|error| format!("the lineage is not recorded: {error}")));
        let successors =
            lineage::successors(folder, &hex::encode(self.node.genesis()), self.node.generation())?;
        faults.extend(successors.iter().find(|other| other.is_recorded()).map(|other| Fault {
            kind: FaultKind::Obstacle,
            text: format!(
                "cluster {} has replaced this one on the target, so a node that restarts stays closed",
                other.cluster
            ),
        }));
        if found.backups.is_empty() && self.begun.elapsed() > FIRST_BACKUP_WITHIN {
            faults.push(Fault { kind: FaultKind::Obstacle, text: "there is no backup yet".to_owned() });
        }
        let mut state = self.state();
        let own = &mut state.surveyed;
        let backups = Vec::from_iter(found.usable().map(|one| (one.id.clone(), one.time_ms)));
        let retained = select_retained(&[&own.backups[..], &backups].concat(), &self.settings.policy());
        let is_listed = |(id, _): &(String, i64)| found.backups.iter().any(|(listed, _)| listed == id);
        if !own.backups.iter().any(is_listed) && own.backups.iter().any(|(id, _)| retained.contains(id)) {
            let text = format!(
                "all {} backups had vanished from the target at {}",
                own.backups.len(),
                format_time(now_ms)
            );
            own.vanished = Some((now_ms, text));
        }
        let vanished = own.vanished.clone().filter(|(at_ms, _)| self.since(*at_ms) < VANISHED_SHOWN);
        faults.extend(vanished.map(|(_, text)| Fault { kind: FaultKind::Obstacle, text }));
        own.keys_settled |= !backups.is_empty() && faults.iter().all(|fault| fault.kind != FaultKind::Keys);
        let is_repaired = |fault: &&Fault| match fault.kind {
            FaultKind::Loss | FaultKind::Future => !own.answered.contains(&fault.text),
            FaultKind::Keys => !own.keys_settled && !planted::is(Planted::NewKeysWait),
            FaultKind::Obstacle | FaultKind::Upkeep => false,
        };
        own.due = faults.iter().filter(is_repaired).map(|fault| fault.text.clone()).collect();
        own.answered.retain(|text| faults.iter().any(|fault| fault.text == *text));
        others.extend(own.prune_error.clone());
        let pause = (began.elapsed() * PAUSE_FACTOR).clamp(PAUSE.0.min(self.settings.every / 4), PAUSE.1);
        (own.done, own.backups, own.unbroken) = (Some((now_ms, pause)), backups, found.unbroken());
        (own.rehearsed, own.free_bytes) = (found.rehearsed, space.map(|(free, _)| free));
        drop(state);
        let (critical, warnings): (Vec<_>, Vec<_>) = faults.into_iter().partition(Fault::is_critical);
        let texts = |faults: Vec<Fault>| Vec::from_iter(faults.into_iter().map(|fault| fault.text));
        for (alarm, texts) in
            [(BackupAlarm::Gap, texts(critical)), (BackupAlarm::Upkeep, [texts(warnings), others].concat())]
        {
            self.node.alarm(alarm, (!texts.is_empty()).then(|| texts.join("; ")));
        }
        Ok(())
    }

    /// Returns the warnings that need more than the inventory.
    fn remarks(
        &self,
        folder: &Folder,
        found: &Inventory,
        space: Option<(u64, u64)>,
    ) -> Result<Vec<String>, BackupError> {
        let mut remarks =
            retention::expired(&Target::of(folder), &self.settings.policy(), self.node.now_ms())?;
        if let Medium::Bucket(bucket) = folder.medium() {
            remarks.extend(bucket.expect_unversioned().err().map(|error| error.to_string()));
        }
        let needed = found.usable().next_back().map_or(0, |newest| newest.new_bytes);
        if let Some((free, total)) = space.filter(|(free, total)| *free < needed.max(total / FREE_SHARE)) {
            remarks.push(format!(
                "the target has only {} MB of {} MB free",
                free / 1_000_000,
                total / 1_000_000
            ));
        }
        if let Some(receipt) =
            found.rehearsed.as_ref().filter(|one| (1..=self.node.applied()).contains(&one.index))
            && hex::encode(archive::position_at(&self.node, receipt.index)?.chain) != receipt.chain
        {
            remarks.push(format!(
                "the last rehearsal restored another history than this cluster's at entry {}",
                receipt.index
            ));
        }
        Ok(remarks)
    }
}
