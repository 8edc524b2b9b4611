//! Scrubbing: periodically rereads every stored byte on a target, so that corruption is found before the
//! backup is needed.
//!
//! A scrub needs no key. It compares each stored file with the hash in its manifest, index or sidecar, and a file of the
//! erasure ledger with its own checksum. Checks that need the key are left to [`verify`](super::verify).
//!
//! A scrub takes no lock, so backups may be taken and pruned concurrently. A file therefore counts as damaged
//! only if a manifest still references it after the scan.

use super::{
    BackupError, Observer, Phase, archive,
    files::inventory::{self, Check},
    format_time, ledger, lineage, manifest, now_ms,
    objects::{self, Progress, StoredForm, StoredForms},
    target::{Folder, Record, Target},
    throttle::Throttle,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Duration,
};

/// The maximum number of damaged files that the record describes. The rest are only counted.
const LISTED_MAX: usize = 20;
/// The maximum interval until the next scrub after damage was found.
const RECHECK_AFTER_DAMAGE: Duration = Duration::from_secs(24 * 3_600);
/// The maximum number of paths in the record. Earlier releases read at most 64 KiB of it.
const PLACES_MAX: usize = 300;

/// The result of a scrub, as recorded on the target.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScrubRecord {
    /// When the scrub ended, in milliseconds since the Unix epoch (`at_ms`) and as text (`at`).
    pub at_ms: i64,
    pub at: String,
    /// Files and bytes read.
    pub files: u64,
    pub bytes: u64,
    /// The number of damaged files, and descriptions of the first ones in `named`.
    pub damaged: u64,
    pub named: Vec<String>,
    /// The paths of the first damaged objects and segments, relative to the cluster's folder, and those in the ledger,
    /// relative to the target.
    #[serde(default)]
    pub places: Vec<PathBuf>,
}

/// Any node can tell from this file when the next scrub is due.
impl Record for ScrubRecord {
    const FILE: &'static str = "scrubbed.json";
}

/// What is known about the objects without reading them: their sizes, and which ones the last scrub found damaged.
#[derive(Debug, Default)]
pub struct Damage {
    at_ms: i64,
    places: Vec<PathBuf>,
    /// One listing of all objects. Asking a bucket for each object would take minutes.
    sizes: BTreeMap<PathBuf, u64>,
    /// The files of the backups' own folders, among which are the marks of failed verifications.
    beside_manifests: BTreeMap<PathBuf, u64>,
}

impl Damage {
    /// Examines a folder. Call it after listing the manifests, so that it knows all of their objects.
    pub fn on(folder: &Folder) -> Result<Self, BackupError> {
        Self::found_by(folder, folder.record()?.as_ref())
    }

    pub(super) fn found_by(folder: &Folder, scrub: Option<&ScrubRecord>) -> Result<Self, BackupError> {
        let sizes = folder.medium().sizes(&folder.objects())?;
        let beside_manifests = folder.medium().sizes(&folder.backups())?;
        let Some(ScrubRecord { at_ms, places, .. }) = scrub else {
            return Ok(Self { sizes, beside_manifests, ..Self::default() });
        };
        let target = Target::of(folder);
        let whole = |place: &PathBuf| {
            if place.starts_with(ledger::FOLDER) { target.root() } else { folder.path() }.join(place)
        };
        // The medium's own clock dates the files, so it must date the scrub too.
        let written = folder.medium().stat(&folder.path().join(ScrubRecord::FILE))?;
        let at_ms = written.map_or(*at_ms, |written| written.modified_ms);
        Ok(Self { at_ms, places: places.iter().map(whole).collect(), sizes, beside_manifests })
    }

    /// Returns a file of the erasure ledger that is still damaged.
    pub(super) fn of_ledger(&self, folder: &Folder) -> Option<&PathBuf> {
        let is_damaged = |place: &&PathBuf| ledger::read_file(&Target::of(folder), place).is_err();
        self.places.iter().filter(|place| !place.starts_with(folder.path())).find(is_damaged)
    }

    /// Returns true if the backup has failed a verification or a rehearsal.
    pub(super) fn is_marked(&self, folder: &Folder, id: &str) -> bool {
        self.beside_manifests.contains_key(&super::damage::path(folder, id))
    }

    /// Returns an object's size, or `None` if it is missing.
    pub fn size(&self, location: &Path) -> Option<u64> {
        self.sizes.get(location).copied()
    }

    /// Returns true if the last scrub found the object damaged, and it has not been rewritten since.
    pub fn has(&self, folder: &Folder, location: &Path) -> bool {
        self.places.iter().any(|damaged| damaged == location)
            && folder
                .medium()
                .stat(location)
                .ok()
                .flatten()
                .is_none_or(|found| found.modified_ms <= self.at_ms)
    }
}

impl ScrubRecord {
    /// Returns true if the scrub found this object damaged, or found more damaged objects than it could name.
    pub(super) fn suspects(&self, folder: &Folder, object: &Path) -> bool {
        self.places.len() >= LISTED_MAX || self.places.iter().any(|place| folder.path().join(place) == object)
    }

    /// Returns a one-line description of the damage for an alarm, or `None` if nothing is damaged.
    pub fn alarm_text(&self) -> Option<String> {
        let first = self.named.first()?;
        Some(format!("{} of {} files damaged, as {first}", self.damaged, self.files))
    }
}

/// Returns the time until the next scrub is due.
pub fn due_in(last: Option<&ScrubRecord>, every: Duration, now_ms: i64) -> Duration {
    let Some(last) = last else { return Duration::ZERO };
    // The next backup will probably fix the damage, so check again soon instead of reporting it for a week.
    let every = if last.damaged > 0 { every.min(RECHECK_AFTER_DAMAGE) } else { every };
    // A record from the future comes from a wrong clock: do not wait for it.
    let since = Duration::from_millis(u64::try_from(now_ms - last.at_ms).unwrap_or(u64::MAX));
    every.saturating_sub(since)
}

/// The acceptable stored forms of each object, by path.
type Files = BTreeMap<PathBuf, Vec<StoredForm>>;

/// Returns every object that a manifest references, and descriptions of the manifests that cannot be read.
fn named(folder: &Folder) -> Result<(Files, Vec<String>), BackupError> {
    let listed = manifest::list(folder)?;
    let stored = StoredForms::of(listed.iter().filter_map(|(_, manifest)| manifest.as_ref().ok()));
    let (mut files, mut unread) = (Files::new(), Vec::new());
    for (id, manifest) in &listed {
        match manifest {
            Ok(manifest) => {
                let by = &manifest.recipients_name;
                files.extend(manifest.files().map(|file| {
                    let location = objects::path(folder, by, manifest.encrypted(), &file.sha256);
                    (location, stored.forms(by, &file.sha256).to_vec())
                }));
            }
            // A newer binary wrote this backup, so this one cannot check it.
            Err(BackupError::Newer { .. }) => {}
            // The backup was pruned after it was listed.
            Err(_) if !folder.backup_ids()?.contains(id) => {}
            Err(error) => unread.push(format!("backup {id}: {error}")),
        }
    }
    Ok((files, unread))
}

/// Reads everything in the folder at up to `rate` bytes per second (0 means unlimited), and records the
/// result on the target. A restored cluster without a backup depends on its predecessor's folder, so that is read too.
pub fn scrub(folder: &Folder, rate: u64, observer: &dyn Observer) -> Result<ScrubRecord, BackupError> {
    let mut inherited = ScrubRecord::default();
    for earlier in lineage::needed_predecessors(folder)?.iter().rev() {
        inherited = scrub_after(earlier, &inherited, rate, observer)?;
    }
    scrub_after(folder, &inherited, rate, observer)
}

/// Scrubs one folder. Its record includes the counts and the faults of `inherited`.
fn scrub_after(
    folder: &Folder,
    inherited: &ScrubRecord,
    rate: u64,
    observer: &dyn Observer,
) -> Result<ScrubRecord, BackupError> {
    let (files, mut damaged) = named(folder)?;
    let total = files.values().filter_map(|forms| forms.last()).map(|(size, _)| *size).sum();
    let mut progress =
        Progress { observer, throttle: Throttle::new(rate), phase: Phase::Read, done: 0, total };
    let (mut suspects, mut places) = (Vec::new(), Vec::new());
    let mut read = files.len() as u64;
    for (location, forms) in &files {
        if let Err(detail) = objects::read_stored(folder, location, &mut progress)?.and_then(|found| {
            if forms.contains(&found) { Ok(()) } else { Err("does not match its SHA-256 as stored".into()) }
        }) {
            suspects.push((location, format!("{}: {detail}", location.display())));
        }
    }
    let (target, mut others) = (Target::of(folder), Vec::new());
    for path in ledger::files(&target)? {
        match ledger::read_file(&target, &path) {
            Err(error @ BackupError::Damaged { .. }) => others.push((path, error.to_string())),
            other => read += u64::from(other?.is_some()),
        }
    }
    if let Some(oldest) = manifest::readable(folder)?.into_iter().min_by_key(|one| one.index) {
        damaged.extend(ledger::gap(folder, &oldest, oldest.index, 0)?);
    }
    for generation in archive::generations(folder)?.into_iter().rev() {
        let (segments, found) = archive::scrub(folder, generation, &mut progress)?;
        read += segments;
        others.extend(found);
    }
    let scans = inventory::check(folder, Check::SCRUB, &mut progress)?;
    let unnamed = scans.faults - scans.named.len() as u64;
    read += scans.files;
    damaged.extend(scans.named);
    if !suspects.is_empty() {
        let (still, _) = named(folder)?;
        for (location, detail) in suspects.into_iter().filter(|(location, _)| still.contains_key(*location)) {
            places.extend(location.strip_prefix(folder.path()).ok().map(Path::to_owned));
            damaged.push(detail);
        }
    }
    for (path, detail) in others {
        places.extend(
            path.strip_prefix(folder.path()).or(path.strip_prefix(target.root())).map(Path::to_owned),
        );
        damaged.push(detail);
    }
    places.truncate(PLACES_MAX);
    let at_ms = now_ms();
    let scrubbed = ScrubRecord {
        at_ms,
        at: format_time(at_ms),
        files: inherited.files + read,
        bytes: inherited.bytes + progress.done,
        damaged: inherited.damaged + damaged.len() as u64 + unnamed,
        named: damaged.into_iter().chain(inherited.named.iter().cloned()).take(LISTED_MAX).collect(),
        places,
    };
    observer.step("scrubbed")?;
    folder.put_record(&scrubbed)?;
    Ok(scrubbed)
}
