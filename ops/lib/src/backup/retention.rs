//! Retention and pruning of backups.
//!
//! The policy retains the newest backup of each of the most recent days, weeks and months that have one. The
//! newest backup overall is always retained, as is everything that a retained backup needs.

use super::{
    BackupError, Observer, Phase, archive, files, inventory, lineage,
    manifest::{self, FileEntry, Manifest},
    objects::{self, StoredForms},
    planted::{self, Planted},
    scrub::Damage,
    sidecar::Sidecars,
    target::{Folder, Record, Target, WorkLock},
};
use jiff::{Timestamp, tz::TimeZone};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The file that stays in the archive of a generation without backups.
const PRUNED: &str = "pruned";

/// The number of recent, daily, weekly and monthly backups to retain. Days, weeks and months are in UTC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// The number of most recent backups to retain, regardless of their spacing.
    pub last: usize,
    pub daily: usize,
    pub weekly: usize,
    pub monthly: usize,
}

impl Default for Policy {
    fn default() -> Self {
        Self { last: 2, daily: 7, weekly: 5, monthly: 12 }
    }
}

/// A node records its policy with each backup, for `oknoctl backup prune`.
impl Record for Policy {
    const FILE: &'static str = "policy.json";
}

/// Describes each replaced cluster whose backups are older than any that the policy retains. Nobody prunes them, and they
/// hold people who were erased since.
pub fn expired(target: &Target, policy: &Policy, now_ms: i64) -> Result<Vec<String>, BackupError> {
    let days =
        (policy.monthly.saturating_mul(31)).max(policy.weekly.saturating_mul(7)).max(policy.daily).max(31);
    let (clusters, mut found) = (target.clusters()?, Vec::new());
    let latest = if clusters.len() > 1 { target.latest()? } else { return Ok(found) };
    for cluster in clusters.into_iter().filter(|cluster| latest.iter().all(|one| one.cluster != *cluster)) {
        let folder = target.folder(cluster);
        if oldest_ms(&folder)?.is_some_and(|oldest_ms| {
            usize::try_from((now_ms - oldest_ms) / 86_400_000).is_ok_and(|age| age > days + 31)
        }) {
            found.push(format!(
                "{} holds a former cluster's backups of over {days} days ago",
                folder.path().display()
            ));
        }
    }
    Ok(found)
}

/// Returns the time of a folder's oldest backup, or of its first segment if the cluster was replaced before it had a backup.
fn oldest_ms(folder: &Folder) -> Result<Option<i64>, BackupError> {
    if let Some(id) = folder.backup_ids()?.first() {
        return Ok(
            Manifest::load(folder, id).map_or(Manifest::created_ms_of(id), |oldest| Some(oldest.time_ms))
        );
    }
    for generation in archive::generations(folder)? {
        if let Some(first) = archive::segments(folder, generation)?.first() {
            let found = folder.medium().stat(&folder.archive(generation).join(first.text()))?;
            return Ok(found.map(|found| found.modified_ms));
        }
    }
    Ok(None)
}

/// Maps a date to a key that uniquely identifies its day, week or month.
type PeriodOf = fn(jiff::civil::Date) -> (i16, i16);

/// Returns the ids of the backups that the policy retains. `backups` holds (id, time) pairs, oldest first.
pub fn select_retained(backups: &[(String, i64)], policy: &Policy) -> BTreeSet<String> {
    let newest_first: Vec<&(String, i64)> = backups.iter().rev().collect();
    let mut retained: BTreeSet<String> =
        newest_first.iter().take(policy.last.max(1)).map(|(id, _)| id.clone()).collect();
    let day = |ms: i64| {
        let time = Timestamp::from_millisecond(ms).unwrap_or(Timestamp::UNIX_EPOCH);
        time.to_zoned_datetime(TimeZone::UTC).date()
    };
    let periods: [(usize, PeriodOf); 3] = [
        (policy.daily, |date| (date.year(), date.day_of_year())),
        (policy.weekly, |date| (date.iso_week_date().year(), date.iso_week_date().week().into())),
        (policy.monthly, |date| (date.year(), date.month().into())),
    ];
    for (count, period) in periods {
        let mut seen = BTreeSet::new();
        for (id, time) in &newest_first {
            if seen.len() < count && seen.insert(period(day(*time))) {
                retained.insert(id.clone());
            }
        }
    }
    retained
}

/// A summary of what [`prune`] deleted, or would delete in a dry run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Pruned {
    pub backups: Vec<String>,
    pub objects: u64,
    pub segments: u64,
    /// The number of deleted files that are stored outside the log (scans, signatures and forms).
    pub blobs: u64,
    pub bytes: u64,
    /// The id of an unreadable backup, if there is one. Unreferenced files were then not deleted, because
    /// that backup may need them.
    pub held_by: Option<String>,
    /// Why some scans were not deleted: it is not known which of them are needed.
    pub scans_held_by: Option<String>,
    /// A restored cluster that has no backup of its own yet. Nothing was deleted, because its restore needs these.
    pub needed_by: Option<Uuid>,
}

impl Pruned {
    /// Says what stays although the policy would delete it.
    pub fn leftovers(&self) -> Option<String> {
        let needed = self.needed_by.map(|cluster| {
            format!("nothing is pruned: the restored cluster {cluster} needs this, until it has a backup of its own; if it will never run again, delete its folder")
        });
        needed.or_else(|| self.scans_held_by.as_ref().map(|why| format!("some scans are not pruned: {why}")))
    }
}

/// The state of a backup, as far as it can be determined without reading its files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BackupState {
    /// All its files are present with an expected size. Only [`super::verify`] checks their content.
    Complete,
    FilesMissing,
    /// The last scrub found some of its files damaged, or it has failed a verification.
    Damaged,
}

impl BackupState {
    /// Returns the label for this state in a list of backups.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Complete => "complete",
            Self::FilesMissing => "FILES MISSING",
            Self::Damaged => "DAMAGED",
        }
    }

    pub const fn text(self) -> &'static str {
        match self {
            Self::Complete => "complete",
            Self::FilesMissing => "missing files",
            Self::Damaged => "damaged",
        }
    }
}

pub fn state(folder: &Folder, manifest: &Manifest, stored: &StoredForms, damage: &Damage) -> BackupState {
    let location =
        |sha256: &str| objects::path(folder, &manifest.recipients_name, manifest.encrypted(), sha256);
    let is_there = |file: &FileEntry| {
        let forms = stored.forms(&manifest.recipients_name, &file.sha256);
        let right = |size| size == file.stored_size || forms.iter().any(|(other, _)| size == *other);
        damage.size(&location(&file.sha256)).is_some_and(right)
    };
    if !manifest.files().all(is_there) {
        BackupState::FilesMissing
    } else if damage.is_marked(folder, &manifest.id)
        || manifest.files().any(|file| damage.has(folder, &location(&file.sha256)))
    {
        BackupState::Damaged
    } else {
        BackupState::Complete
    }
}

/// Deletes the backups that the policy does not retain, then the files and archive segments that no remaining
/// backup needs.
pub fn prune(
    folder: &Folder,
    held: &WorkLock,
    policy: &Policy,
    dry_run: bool,
    observer: &dyn Observer,
) -> Result<Pruned, BackupError> {
    prune_by(folder, held, |backups| select_retained(backups, policy), dry_run, observer)
}

/// Returns the ids of the backups that stay. A damaged backup never displaces a sound one. It expires when a sound one of its
/// date would, once there is a newer sound one.
fn retained(
    found: &inventory::Inventory,
    choose: impl Fn(&[(String, i64)]) -> BTreeSet<String>,
) -> BTreeSet<String> {
    // The replicated time dates a backup, because the clock of the node that took it may have been wrong.
    let sound = Vec::from_iter(found.usable().map(|one| (one.id.clone(), one.time_ms)));
    let dated = |(id, read): &inventory::Backup| match read {
        Ok((manifest, _)) => Some((id.clone(), manifest.time_ms)),
        Err(BackupError::Damaged { .. }) => Some((id.clone(), Manifest::created_ms_of(id)?)),
        Err(BackupError::Io { source, .. }) if source.kind() == std::io::ErrorKind::NotFound => {
            Some((id.clone(), Manifest::created_ms_of(id)?))
        }
        // It may be sound, and only this program or this read has failed.
        Err(_) => None,
    };
    let by_date = choose(&Vec::from_iter(found.backups.iter().filter_map(dated)));
    let (mut retained, mut has_newer_sound) = (choose(&sound), false);
    for backup @ (id, read) in found.backups.iter().rev() {
        let is_sound = matches!(read, Ok((_, BackupState::Complete)));
        let has_expired = has_newer_sound && dated(backup).is_some() && !by_date.contains(id);
        if !is_sound && (!has_expired || planted::is(Planted::DamageIsKept)) {
            retained.insert(id.clone());
        }
        has_newer_sound |= is_sound;
    }
    retained
}

/// Like [`prune`]. `choose` gets the ids and times of backups, oldest first, and returns the ids of those that stay.
pub(super) fn prune_by(
    folder: &Folder,
    held: &WorkLock,
    choose: impl Fn(&[(String, i64)]) -> BTreeSet<String>,
    dry_run: bool,
    observer: &dyn Observer,
) -> Result<Pruned, BackupError> {
    // Each deletion follows a step, which confirms the lock.
    let observer = &held.renewing(observer);
    let listed = manifest::list(folder)?;
    let found = inventory::Inventory {
        backups: inventory::backups(folder, listed, &Damage::on(folder)?),
        ..Default::default()
    };
    let needed_by = match found.readable().next_back() {
        Some((newest, _)) => lineage::dependent(folder, newest)?,
        // An archive without any backup may continue a predecessor's, even if the record of that is lost.
        None if found.backups.is_empty() => lineage::has_segments(folder)?.then_some(folder.cluster),
        None => None,
    };
    if needed_by.is_some() {
        return Ok(Pruned { needed_by, ..Pruned::default() });
    }
    let retained = retained(&found, choose);
    let (mut pruned, mut needed) =
        (Pruned { held_by: folder.renamed_backup()?, ..Pruned::default() }, Vec::new());
    for (id, manifest) in &found.backups {
        match manifest {
            _ if !retained.contains(id) => {
                observer.step("backup removed")?;
                if !dry_run {
                    folder.remove_backup(id)?;
                }
                pruned.backups.push(id.clone());
            }
            Ok((manifest, _)) => needed.push(manifest),
            Err(_) => pruned.held_by = Some(id.clone()),
        }
    }
    if !dry_run {
        folder.remove_abandoned()?;
    }
    if pruned.held_by.is_none() {
        remove_objects(folder, &needed, dry_run, &mut pruned, observer)?;
        remove_segments(folder, &needed, dry_run, &mut pruned, observer)?;
        files::prune::prune(folder, &needed, dry_run, &mut pruned, observer)?;
    }
    Ok(pruned)
}

fn remove_objects(
    folder: &Folder,
    needed: &[&Manifest],
    dry_run: bool,
    pruned: &mut Pruned,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    let needed: BTreeSet<std::path::PathBuf> = needed
        .iter()
        .flat_map(|m| m.files().map(|f| objects::path(folder, &m.recipients_name, m.encrypted(), &f.sha256)))
        .collect();
    for (path, size) in folder.medium().sizes(&folder.objects())? {
        // An object is named by its SHA-256. Other files are not Okno's.
        let name = path.file_stem().unwrap_or_default().as_encoded_bytes();
        if needed.contains(&path) || hex::decode_to_slice(name, &mut [0; 32]).is_err() {
            continue;
        }
        observer.step("object removed")?;
        (pruned.objects, pruned.bytes) = (pruned.objects + 1, pruned.bytes + size);
        observer.progress(Phase::Prune, pruned.objects, 0);
        if !dry_run {
            folder.medium().remove(&[path])?;
        }
    }
    Ok(())
}

/// Deletes the segments that end at or before the oldest remaining backup of their generation, and all
/// those of a generation without a backup, since no restore can use them.
fn remove_segments(
    folder: &Folder,
    needed: &[&Manifest],
    dry_run: bool,
    pruned: &mut Pruned,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    let mut oldest: BTreeMap<u64, u64> = BTreeMap::new();
    for manifest in needed {
        let index = oldest.entry(manifest.generation).or_insert(manifest.index);
        *index = manifest.index.min(*index);
    }
    for generation in archive::generations(folder)? {
        let (path, oldest) = (folder.archive(generation), oldest.get(&generation).copied());
        let mut useless = archive::all_segments(folder, generation)?;
        useless.retain(|name| oldest.is_none_or(|oldest| name.to <= oldest));
        if oldest.is_none() && !useless.is_empty() && !dry_run {
            // A bucket has no empty folders, and a restore must still see that this generation has issued case numbers.
            observer.step("generation marked")?;
            folder.medium().write(&path.join(PRUNED), b"")?;
        }
        if !dry_run {
            let sidecars = Sidecars::list(folder, generation)?;
            let old =
                sidecars.all().iter().filter(|one| oldest.is_none_or(|oldest| one.segment.to <= oldest));
            folder.medium().remove(&Vec::from_iter(old.map(|one| one.path(folder, generation))))?;
        }
        for name in useless {
            observer.step("segment removed")?;
            let path = path.join(name.text());
            pruned.bytes += folder.medium().stat(&path)?.map_or(0, |found| found.size);
            pruned.segments += 1;
            if !dry_run {
                folder.medium().remove(&[path])?;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400_000;

    fn daily(days: i64) -> Vec<(String, i64)> {
        (0..days).map(|day| (format!("b{day:04}"), day * DAY + 3_600_000)).collect()
    }

    #[test]
    fn days_weeks_and_months_are_kept() {
        let backups = daily(400);
        let retained = select_retained(&backups, &Policy { last: 1, daily: 7, weekly: 4, monthly: 12 });
        for day in 393..400 {
            assert!(retained.contains(&format!("b{day:04}")), "day {day}");
        }
        assert!((7 + 2..=7 + 4 + 12).contains(&retained.len()), "{retained:?}");
        assert!(select_retained(&backups, &Policy { last: 1, daily: 0, weekly: 0, monthly: 13 }).len() == 13);
    }

    #[test]
    fn the_newest_stays_whatever_the_policy() {
        let none = Policy { last: 0, daily: 0, weekly: 0, monthly: 0 };
        assert_eq!(select_retained(&daily(3), &none), BTreeSet::from(["b0002".to_owned()]));
        assert!(select_retained(&[], &none).is_empty());
    }

    #[test]
    fn several_a_day_count_once() {
        let backups: Vec<(String, i64)> = (0..48).map(|n| (format!("b{n:02}"), n * DAY / 24)).collect();
        let retained = select_retained(&backups, &Policy { last: 1, daily: 7, weekly: 0, monthly: 0 });
        assert_eq!(retained, BTreeSet::from(["b23".to_owned(), "b47".to_owned()]));
    }
}
