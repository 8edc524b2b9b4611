//! The one comparison of the scans that a folder should hold with those that it lists. Every command that vouches for
//! scans, copies them or deletes them takes its answer from here. It needs no key, and holds one partition at a time.
//!
//! The manifests, the indexes and the lists say what should exist. A verification adds what the state itself names.

use super::{
    lists::{self, Lists, Mark, Name},
    partition::{self, FileState, Index, Partition},
};
use crate::backup::{
    BackupError,
    lineage::Lineage,
    lock::Writers,
    manifest::{self, Manifest},
    objects::{self, Progress},
    planted::{self, Planted},
    target::Folder,
};
use okno_storage::files::Id;
use std::collections::{BTreeMap, BTreeSet};

/// The number of faults that [`Findings`] describes.
const NAMED_MAX: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The file is listed with the size that was written.
    Sound,
    /// The file is there, but no checksum of it is recorded: its writer has yet to list it, or a list or an index was lost.
    Unrecorded,
    /// The file is needed, and was never written.
    Lacking,
    /// The file was written, and is gone.
    Missing,
    Damaged,
    /// No restorable moment needs the file.
    Surplus,
}

impl Verdict {
    pub fn is_usable(self) -> bool {
        matches!(self, Self::Sound | Self::Unrecorded)
    }
}

/// What is known about one file of a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scan {
    /// The last log index at which it is known to have been referenced. A file that no record knows counts as referenced
    /// by the newest backup.
    pub referenced_at: u64,
    pub state: FileState,
    /// The size that the listing shows.
    pub size: Option<u64>,
    pub verdict: Verdict,
}

/// One partition's records, compared with its listing.
pub struct Compared {
    pub partition: Partition,
    pub scans: BTreeMap<Id, Scan>,
    /// Why the records may lack files that are needed.
    pub doubt: Option<BackupError>,
    pub is_index_readable: bool,
}

/// The records of a folder that concern all its partitions.
pub struct Scans<'a> {
    folder: &'a Folder,
    /// The ids of the backups when the records were read.
    backups: Vec<String>,
    /// The index of the oldest backup.
    oldest: u64,
    pub newest: Option<Manifest>,
    pub lists: Lists,
    /// The index up to which the folder has said that it holds all scans, even if it has lost a list since.
    pub claimed: u64,
    /// Describes a hole in the lists, or a damaged one after the newest backup.
    pub doubt: Option<String>,
    /// The first byte and the recipient set of each partition that exists, or should.
    partitions: BTreeSet<(u8, String)>,
}

/// Returns the index up to which a folder has the scans that were added after `base`, and describes lost lists.
pub fn coverage(folder: &Folder, base: u64) -> Result<(u64, Option<String>), BackupError> {
    // The mark is read first, because it is written last.
    let listed = Mark::Lists.read(folder)?;
    let floor = base.max(Mark::Indexes.read(folder)?);
    Ok(judge_lists(lists::names(folder)?.iter(), floor, listed))
}

fn judge_lists<'a>(names: impl Iterator<Item = &'a Name>, floor: u64, listed: u64) -> (u64, Option<String>) {
    let reached = lists::reach(names.map(Name::range), floor);
    let is_lost = reached < listed && !planted::is(Planted::LostListIsUnnoticed);
    let text = || format!("the list of the scans that were added after entry {reached} is lost or damaged");
    (reached, is_lost.then(text))
}

impl<'a> Scans<'a> {
    pub fn open(folder: &'a Folder) -> Result<Self, BackupError> {
        let scans = Self::read(folder, None)?;
        // A listing can miss a list that is being replaced.
        if scans.doubt.is_some() { Self::read(folder, None) } else { Ok(scans) }
    }

    /// Like [`Self::open`], as if the folder had only these backups.
    pub(super) fn with_backups(folder: &'a Folder, backups: &[&Manifest]) -> Result<Self, BackupError> {
        let scans = Self::read(folder, Some(backups))?;
        if scans.doubt.is_some() { Self::read(folder, Some(backups)) } else { Ok(scans) }
    }

    fn read(folder: &'a Folder, retained: Option<&[&Manifest]>) -> Result<Self, BackupError> {
        // Each record is read before the one that a backup writes before it deletes the first.
        let listed = Mark::Lists.read_or_restart(folder)?;
        let indexed = Mark::Indexes.read_or_restart(folder)?;
        let (lists, backups) = (Lists::read(folder)?, folder.backup_ids()?);
        let readable = if retained.is_some() { Vec::new() } else { manifest::readable(folder)? };
        let retained = retained.map_or_else(|| Vec::from_iter(&readable), <[_]>::to_vec);
        let newest = retained.iter().max_by_key(|one| (one.index, &one.id)).map(|one| (*one).clone());
        let oldest = retained.iter().map(|one| one.index).min().unwrap_or(0);
        let base = match &newest {
            Some(newest) => newest.index,
            // Without a backup, nothing is deleted, and the survey names a record that cannot be read.
            None => folder.record::<Lineage>().unwrap_or_default().map_or(u64::MAX, |own| own.after),
        };
        let (reached, doubt) = judge_lists(lists.sound.keys(), base.max(indexed), listed);
        let mut partitions = partition::all(folder)?;
        for (name, entries) in &lists.sound {
            partitions.extend(entries.keys().map(|id| (id[0], name.set.clone())));
        }
        if let Some(newest) = &newest {
            partitions.extend(newest.scans.keys().map(|first| (*first, newest.recipients_name.clone())));
        }
        Ok(Self { folder, backups, oldest, newest, lists, claimed: reached.max(listed), doubt, partitions })
    }

    /// Returns the first byte and the recipient set of each partition, in that order.
    pub fn partitions(&self) -> Vec<(u8, String)> {
        self.partitions.iter().cloned().collect()
    }

    /// Returns the recipient sets that have a partition for this first byte.
    pub fn sets_of(&self, first: u8) -> Vec<String> {
        let from = self.partitions.range((first, String::new())..);
        from.take_while(|(own, _)| *own == first).map(|(_, set)| set.clone()).collect()
    }

    pub fn writers(&self) -> Writers {
        Writers::beside(self.newest.as_ref())
    }

    /// Returns the entries that the lists add to a partition.
    pub(super) fn added(&self, set: &str, first: u8) -> Index {
        self.lists.of(set, first, self.oldest)
    }

    /// Returns true if a file of this set belongs to the newest backup, or came after it.
    pub(super) fn is_current(&self, set: &str, scan: &Scan) -> bool {
        self.newest.as_ref().is_none_or(|newest| {
            scan.referenced_at > newest.index
                || scan.referenced_at == newest.index && newest.recipients_name == set
        })
    }

    pub fn compare(&self, set: &str, first: u8) -> Result<Compared, BackupError> {
        let partition = Partition::of(self.folder, set, first, self.writers()).with(self.added(set, first));
        // A file is written before it is recorded, so the records are read first.
        let (index, mut doubt, is_index_readable) = match partition.index() {
            Err(error @ BackupError::Damaged { .. }) => (Index::new(), Some(error), false),
            index => (index?, partition.loss()?, true),
        };
        let now = self.newest.as_ref().map_or(0, |newest| newest.index);
        if let Some(newest) = self.newest.as_ref().filter(|newest| newest.recipients_name == set) {
            let (recorded, counted) = (
                index.values().filter(|entry| entry.referenced_at >= now).count(),
                newest.scans.get(&first).copied().unwrap_or(0),
            );
            if recorded < counted && doubt.is_none() {
                let detail =
                    format!("has {recorded} of the {counted} entries of backup {}; take a backup", newest.id);
                doubt = Some(BackupError::damaged(partition.index_path().display().to_string(), detail));
            }
        }
        let (mut sizes, mut scans) = (partition.listing()?, BTreeMap::new());
        for (id, entry) in index {
            let size = sizes.remove(&id);
            let verdict = match (&entry.state, size) {
                _ if entry.referenced_at < self.oldest => Verdict::Surplus,
                (FileState::Wanted, None) => Verdict::Lacking,
                (FileState::Wanted, Some(_)) => Verdict::Unrecorded,
                (_, None) => Verdict::Missing,
                (FileState::Intact(form), Some(size)) if size == form.0 => Verdict::Sound,
                (_, Some(_)) => Verdict::Damaged,
            };
            scans.insert(id, Scan { referenced_at: entry.referenced_at, state: entry.state, size, verdict });
        }
        for (id, size) in sizes {
            let (state, verdict) = (FileState::Wanted, Verdict::Unrecorded);
            scans.insert(id, Scan { referenced_at: now, state, size: Some(size), verdict });
        }
        Ok(Compared { partition, scans, doubt, is_index_readable })
    }

    /// Compares a partition. A fault counts only if a second look shows it too, because others write and prune meanwhile.
    pub fn compare_twice(&mut self, set: &str, first: u8) -> Result<Compared, BackupError> {
        let found = self.compare(set, first)?;
        if found.doubt.is_none() && found.faulty().next().is_none() {
            return Ok(found);
        }
        drop(found);
        self.look_again(set, first)
    }

    fn look_again(&mut self, set: &str, first: u8) -> Result<Compared, BackupError> {
        if self.folder.backup_ids()? != self.backups {
            *self = Self::open(self.folder)?;
        }
        self.compare(set, first)
    }
}

impl Compared {
    fn faulty(&self) -> impl Iterator<Item = (&Id, &Scan)> {
        self.scans.iter().filter(|(_, scan)| matches!(scan.verdict, Verdict::Missing | Verdict::Damaged))
    }

    /// Reads the files that have a checksum. Returns those whose bytes contradict their verdict, each with its problem.
    fn read(&self, folder: &Folder, progress: &mut Progress<'_>) -> Result<Vec<Reading>, BackupError> {
        let mut readings = Vec::new();
        for (id, scan) in &self.scans {
            let (FileState::Intact(form) | FileState::Damaged(form)) = &scan.state else { continue };
            if !matches!(scan.verdict, Verdict::Sound | Verdict::Damaged) {
                continue;
            }
            progress.total += form.0;
            let found = objects::read_stored(folder, &self.partition.file_path(id), progress)?;
            let verdict = if found.as_ref() == Ok(form) { Verdict::Sound } else { Verdict::Damaged };
            if verdict != scan.verdict {
                readings.push(Reading { id: *id, state: scan.state.clone(), verdict });
            }
        }
        Ok(readings)
    }

    /// Records the verdicts in the index, so that the next node that has a faulty file writes it again.
    pub(super) fn mark(&self) -> Result<(), BackupError> {
        let marked = |scan: &Scan| match (&scan.state, scan.verdict) {
            (FileState::Intact(form), Verdict::Missing | Verdict::Damaged) => {
                Some(FileState::Damaged(form.clone()))
            }
            (FileState::Damaged(form), Verdict::Sound) => Some(FileState::Intact(form.clone())),
            _ => None,
        };
        let changes =
            Vec::from_iter(self.scans.iter().filter_map(|(id, scan)| Some((id, scan, marked(scan)?))));
        if changes.is_empty() {
            return Ok(());
        }
        self.partition.change(|index, _| {
            for (id, scan, state) in changes {
                if let Some(entry) = index.get_mut(id).filter(|entry| entry.state == scan.state) {
                    entry.state = state;
                }
            }
            Ok(())
        })
    }
}

/// The verdict on a file's bytes, which holds for as long as the file is recorded in this state.
struct Reading {
    id: Id,
    state: FileState,
    verdict: Verdict,
}

/// How far a [`check`] goes.
#[derive(Debug, Clone, Copy)]
pub struct Check {
    /// True if it reads every file, and false if it only lists them.
    pub reads: bool,
    /// True if it records faulty files in their indexes.
    pub marks: bool,
    /// It may stop once it has counted this many lacking files.
    pub lacking_max: u64,
}

impl Check {
    pub const LISTING: Self = Self { reads: false, marks: false, lacking_max: u64::MAX };
    pub const SCRUB: Self = Self { reads: true, marks: true, lacking_max: u64::MAX };
}

/// The result of a [`check`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Findings {
    /// The number of needed files that have a checksum, and (`unrecorded`) of those that have none.
    pub files: u64,
    pub unrecorded: u64,
    /// The number of files that the newest moment may need, and that are not on the target in a sound form.
    pub lacking: u64,
    /// The number of missing or damaged files and records, and descriptions of the first ones.
    pub faults: u64,
    pub named: Vec<String>,
    /// Why it is not known which files should exist.
    pub doubt: Option<String>,
}

impl Findings {
    fn fault(&mut self, text: impl FnOnce() -> String) {
        self.faults += 1;
        if self.named.len() < NAMED_MAX {
            self.named.push(text());
        }
    }

    fn doubt(&mut self, text: String) {
        self.doubt.get_or_insert_with(|| text.clone());
        self.fault(|| text);
    }

    /// Says why a restore of the newest moment may lack scans.
    pub fn loss(&self) -> Option<String> {
        let lacking = (self.lacking > 0)
            .then(|| format!("{} scans and forms of the newest moment are missing or damaged", self.lacking));
        lacking.or_else(|| self.doubt.clone())
    }
}

/// Compares all partitions of a folder.
pub fn check(folder: &Folder, check: Check, progress: &mut Progress<'_>) -> Result<Findings, BackupError> {
    let (mut scans, mut findings) = (Scans::open(folder)?, Findings::default());
    if let Some(doubt) = scans.doubt.clone() {
        findings.doubt(doubt);
    } else if let Some(name) = scans.lists.damaged.first() {
        findings.fault(|| format!("{}: does not match its SHA-256", name.path(folder).display()));
    }
    for (first, set) in scans.partitions() {
        progress.observer.step("partition")?;
        let mut found = scans.compare_twice(&set, first)?;
        let readings = if check.reads { found.read(folder, progress)? } else { Vec::new() };
        if !readings.is_empty() {
            // A file may have been pruned or rewritten while the others were read.
            found = scans.look_again(&set, first)?;
            for Reading { id, state, verdict } in readings {
                let scan = found.scans.get_mut(&id).filter(|scan| scan.state == state);
                if let Some(scan) =
                    scan.filter(|scan| matches!(scan.verdict, Verdict::Sound | Verdict::Damaged))
                {
                    scan.verdict = verdict;
                }
            }
        }
        if check.marks {
            found.mark()?;
        }
        if let Some(doubt) = &found.doubt {
            findings.doubt(doubt.to_string());
        }
        for (id, scan) in found.scans.iter().filter(|(_, scan)| scan.verdict != Verdict::Surplus) {
            findings.files += u64::from(scan.state != FileState::Wanted);
            findings.unrecorded += u64::from(scan.verdict == Verdict::Unrecorded);
            findings.lacking += u64::from(!scan.verdict.is_usable() && scans.is_current(&set, scan));
            let detail = match scan.verdict {
                Verdict::Missing => "is missing",
                Verdict::Damaged => "does not match its SHA-256 as stored",
                _ => continue,
            };
            findings.fault(|| format!("{}: {detail}", found.partition.file_path(id).display()));
        }
        if findings.lacking >= check.lacking_max {
            break;
        }
    }
    Ok(findings)
}
