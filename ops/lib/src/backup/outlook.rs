//! Says where a restore ends, and refuses one that would not reach the moment asked for. `restore --plan` asks before
//! anything is restored, so that all hosts can restore the same entry at once.

use super::{
    BackupError, Observer, Phase,
    archive::Archived,
    cutoff, format_time,
    inventory::Inventory,
    ledger, lineage,
    manifest::Manifest,
    objects::{Progress, StoredForms, fetch},
    restore::{self, Plan, Until},
    retention::{self, BackupState},
    route::{Ended, Route, Sink},
    scrub::Damage,
};
use uuid::Uuid;

/// The last entry of a restore, and what it falls short of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct End {
    pub index: u64,
    pub time_ms: i64,
    /// True if the archive ends before the requested time, so that any changes in between are missing.
    pub archive_ended: bool,
    /// The number of entries that are lost because the restore stops at a gap in the archive.
    pub lost: u64,
}

/// What a restore would do.
#[derive(Debug)]
pub struct Outlook {
    pub backup: Manifest,
    pub end: End,
    /// The clusters that came later, whose work the restore drops and lists.
    pub later: Vec<Uuid>,
    pub warnings: Vec<String>,
}

/// A sink that only notes how far the archive goes.
struct Skim {
    index: u64,
    chain: String,
    time_ms: i64,
}

impl Sink for Skim {
    fn reached(&self) -> (u64, String) {
        (self.index, self.chain.clone())
    }

    fn take(&mut self, entries: Vec<Archived>, chain: Option<&str>) -> Result<(), BackupError> {
        if let Some(last) = entries.last() {
            *self = Self {
                index: last.entry.index,
                chain: chain.unwrap_or_default().to_owned(),
                time_ms: last.time_ms,
            };
        }
        Ok(())
    }
}

/// Reads the archive that a restore would replay, and lists the backup's files. It writes nothing.
pub fn outlook(plan: &Plan<'_>, observer: &dyn Observer) -> Result<Outlook, BackupError> {
    restore::check_members(plan)?;
    let route = Route::choose(plan.folder, plan.backup, plan.until)?;
    let (backup, source) = (&route.backup, route.source());
    let (stored, mut warnings) = (StoredForms::on(source)?, Vec::new());
    let needed =
        if plan.skip_software { Manifest { software: Vec::new(), ..backup.clone() } } else { backup.clone() };
    match retention::state(source, &needed, &stored, &Damage::on(source)?) {
        BackupState::Complete => {}
        BackupState::Damaged => {
            warnings.push(format!("backup {} has failed a check, and may not restore", backup.id))
        }
        BackupState::FilesMissing => {
            let missing = BackupError::damaged(format!("backup {}", backup.id), "is missing files");
            return Err(restore::with_advice(&route, missing));
        }
    }
    // One small file shows that the key fits.
    if let Some(file) = backup.database.iter().min_by_key(|file| file.size) {
        let (keys, mut progress) =
            (backup.encrypted().then_some(plan.identities), Progress::new(observer, 0, Phase::Read));
        fetch(source, keys, &backup.recipients_name, file, &stored, None, &mut progress)?;
    }
    let mut skim = Skim { index: backup.index, chain: backup.chain.clone(), time_ms: backup.time_ms };
    let end = replay(plan, &route, &mut skim, |skim| skim.time_ms, observer)?;
    warnings.extend(ledger_gap(plan, &route, end.index, 0)?);
    let own = route.stretch_of(end.index);
    let later = lineage::later(&own.folder, &backup.genesis, own.generation)?;
    warnings.extend(cutoff::all_set_aside(own, &later)?);
    let keys = plan.identities.recipients();
    for cluster in &later {
        if let Some(loss) = Inventory::of(&cluster.folder)?.loss_of_entries(0) {
            warnings.push(format!(
                "the work of the later cluster {} may not be listed whole: {loss}",
                cluster.folder.cluster
            ));
        }
        let newest = cluster.folder.newest()?;
        if newest.is_some_and(|one| one.encrypted() && !one.recipients.iter().any(|key| keys.contains(key))) {
            let cluster = cluster.folder.cluster;
            warnings.push(format!(
                "no given key opens the later cluster {cluster}, so its work cannot be listed"
            ));
        }
    }
    let later = later.iter().map(|cluster| cluster.folder.cluster).collect();
    Ok(Outlook { backup: backup.clone(), end, later, warnings })
}

/// Replays a route up to the plan's moment, and fails unless it gets there or the plan accepts the loss.
pub(super) fn replay<S: Sink>(
    plan: &Plan<'_>,
    route: &Route,
    sink: &mut S,
    time_ms: impl Fn(&S) -> i64,
    observer: &dyn Observer,
) -> Result<End, BackupError> {
    let refuse = |text: String| Err(BackupError::Refused(text));
    let id = &route.backup.id;
    match plan.until {
        Until::Index(index) if index < route.backup.index => {
            return refuse(format!("backup {id} is later than entry {index}"));
        }
        Until::Time(ms) if ms < route.backup.time_ms => {
            return refuse(format!("backup {id} is later than the moment asked for"));
        }
        _ => {}
    }
    // The end is read first, because a running archiver moves it.
    let archived = match route.end() {
        Err(BackupError::Damaged { .. })
            if plan.accept_loss || matches!(plan.until, Until::Backup | Until::Index(_)) =>
        {
            0
        }
        archived => archived?,
    };
    let ended = route.replay(sink, plan.until, plan.identities, observer)?;
    let (index, time_ms) = (sink.reached().0, time_ms(sink));
    let is_at_end = match ended {
        Ended::Limit => false,
        Ended::Damage(BackupError::Damaged { place, detail }) if !plan.accept_loss => {
            let advice = format!("--accept-loss restores up to entry {index} ({})", format_time(time_ms));
            return Err(BackupError::damaged(place, format!("{detail}; {advice}")));
        }
        Ended::Archive | Ended::Damage(_) => true,
    };
    if let Until::Index(requested) = plan.until
        && index < requested
    {
        let gap = if archived > index { "; it continues after a gap" } else { "" };
        return refuse(format!("the archive reaches to entry {index}, {requested} was asked for{gap}"));
    }
    let lost = if is_at_end { archived.saturating_sub(index) } else { 0 };
    if lost > 0 && !plan.accept_loss {
        let next = route.stretch_of(index + 1);
        return refuse(format!(
            "the archive has a gap after entry {index} ({}), so entries {} to {archived} cannot be restored. Put the missing \
             segment back into {}, or pass --accept-loss to restore up to the gap",
            format_time(time_ms),
            index + 1,
            next.folder.archive(next.generation).display()
        ));
    }
    Ok(End { index, time_ms, archive_ended: is_at_end && matches!(plan.until, Until::Time(_)), lost })
}

/// Refuses a ledger that has lost erasures which the data at `index` lacks, unless the plan accepts a loss.
pub(super) fn ledger_gap(
    plan: &Plan<'_>,
    route: &Route,
    index: u64,
    last_erasure: u64,
) -> Result<Option<String>, BackupError> {
    match ledger::gap(&route.stretch_of(index).folder, &route.backup, index, last_erasure)? {
        Some(gap) if !plan.accept_loss => Err(BackupError::Refused(format!(
            "{gap}, so erased people would come back. Copy its files from another target, restore a later moment, or pass --accept-loss and erase them again from the acts"
        ))),
        gap => Ok(gap),
    }
}
