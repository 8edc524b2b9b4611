//! Checks that a target has the scans that a state names. The state says what must exist, and the
//! [inventory](super::inventory) what does, so no lost index or list can hide a missing file.

use super::{
    inventory::{Compared, Scans, Verdict},
    open,
    partition::FileState,
    referenced,
};
use crate::backup::{
    BackupError,
    crypt::Identities,
    manifest::Manifest,
    medium,
    objects::{self, CopyError, HashingWriter, Progress, sum},
    target::{Folder, Target},
};
use okno_storage::{files::Id, state::StateView};
use std::{collections::BTreeSet, io, path::PathBuf};

/// How long before the archive's end a file may have arrived, and still be on its way to the target.
const UNDER_WAY_MS: i64 = 30_000;

/// Totals for the files that were checked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VerifiedFiles {
    /// The number of files that were decrypted and compared with their ids, and their total plaintext size.
    pub files: u64,
    pub bytes: u64,
    /// The number of files that the backup references but that were never written, because the node did not
    /// have them or the archive has not copied them yet.
    pub lacking: u64,
    /// The number of files that are in the bucket of old files and have no copy for these recipients. They are not checked.
    pub in_bucket: u64,
    /// The number of files from the archive's last seconds that had not reached the target.
    pub under_way: u64,
}

/// The listed copies of the files with one first byte, for all recipient sets of a folder.
struct Copies(Vec<(String, Compared)>);

impl Copies {
    fn of(scans: &mut Scans<'_>, first: u8) -> Result<Self, BackupError> {
        let sets = scans.sets_of(first);
        let compare = |set: String| scans.compare_twice(&set, first).map(|found| (set, found));
        sets.into_iter().map(compare).collect::<Result<_, _>>().map(Self)
    }

    fn verdicts(&self, id: &Id) -> impl Iterator<Item = Verdict> {
        self.0.iter().filter_map(move |(_, found)| found.scans.get(id)).map(|scan| scan.verdict)
    }

    /// Returns the paths of a file's copies that are listed, and for which `accepts` is true.
    fn places(&self, id: &Id, accepts: impl Fn(Verdict) -> bool) -> Vec<PathBuf> {
        let is_there = |found: &Compared| {
            found.scans.get(id).is_some_and(|scan| scan.size.is_some() && accepts(scan.verdict))
        };
        self.0
            .iter()
            .filter(|(_, found)| is_there(found))
            .map(|(_, found)| found.partition.file_path(id))
            .collect()
    }
}

/// Returns true if a file arrived so shortly before the state's end that the archive of scans does not claim it yet.
fn is_under_way(end: &StateView, id: &Id, covered: u64) -> Result<bool, BackupError> {
    let at = referenced::touched_at(end, id)?;
    if at <= covered {
        return Ok(false);
    }
    let end_ms = end.position()?.time_ms;
    Ok(end.journal(at - 1, 1)?.first().is_some_and(|row| end_ms - row.time_ms <= UNDER_WAY_MS))
}

fn missing(id: &Id) -> BackupError {
    BackupError::damaged(format!("file {}", hex::encode(id)), "is missing")
}

/// Decrypts every file that a backup's state names, those of the state at the archive's `end`, and all that were added in
/// between. Each is verified against its id.
pub fn read_all(
    folder: &Folder,
    (manifest, backup): (&Manifest, &StateView),
    end: Option<&StateView>,
    identities: &Identities,
    progress: &mut Progress<'_>,
) -> Result<VerifiedFiles, BackupError> {
    let (mut scans, mut read) = (Scans::open(folder)?, VerifiedFiles::default());
    let covered = scans.claimed;
    for first in 0..=u8::MAX {
        let referenced::InPartition { local, mut cold } = referenced::in_partition(backup, first)?;
        let (mut ids, mut copies) = (BTreeSet::from_iter(local), Copies::of(&mut scans, first)?);
        for (set, found) in &mut copies.0 {
            found.doubt.take().map_or(Ok(()), Err)?;
            let written = found.scans.iter().filter(|(_, scan)| scan.state != FileState::Wanted);
            for (id, scan) in written.filter(|_| *set == manifest.recipients_name) {
                if cold.remove(id) || scan.referenced_at > manifest.index {
                    ids.insert(*id);
                }
            }
        }
        read.in_bucket += cold.len() as u64;
        if let Some(end) = end {
            for id in referenced::in_partition(end, first)?
                .local
                .into_iter()
                .filter(|id| !ids.contains(id))
                .collect::<Vec<_>>()
            {
                if !copies.places(&id, |_| true).is_empty() || referenced::touched_at(end, &id)? <= covered {
                    ids.insert(id);
                } else if is_under_way(end, &id, covered)? {
                    read.under_way += 1;
                } else {
                    read.lacking += 1;
                }
            }
        }
        for id in ids {
            let places = copies.places(&id, |_| true);
            if places.is_empty() && copies.verdicts(&id).any(|verdict| verdict == Verdict::Lacking) {
                read.lacking += 1;
            } else {
                read.bytes += plain_size(folder, &places, &id, identities, progress)?;
                read.files += 1;
            }
        }
    }
    Ok(read)
}

/// Looks for every file that a restored state names in the listings, and decrypts one of each partition. As `restore-files`
/// does, it also takes a file from another cluster's folder.
pub fn list_and_sample(
    folder: &Folder,
    end: &StateView,
    identities: &Identities,
    progress: &mut Progress<'_>,
) -> Result<VerifiedFiles, BackupError> {
    let target = Target::of(folder);
    let others = target.clusters()?.into_iter().filter(|cluster| *cluster != folder.cluster);
    let folders = Vec::from_iter([folder.cluster].into_iter().chain(others).map(|id| target.folder(id)));
    let own = Scans::open(folder)?;
    let covered = own.claimed;
    let mut inventories = Vec::from_iter([Some(own)].into_iter().chain(folders[1..].iter().map(|_| None)));
    let (mut read, mut example) = (VerifiedFiles::default(), None);
    for first in 0..=u8::MAX {
        progress.observer.step("partition")?;
        let mut ids = referenced::in_partition(end, first)?.local;
        let choice = (uuid::Uuid::new_v4().as_u128() as usize).checked_rem(ids.len());
        let sample = choice.map(|at| ids[at]);
        for (folder, scans) in folders.iter().zip(&mut inventories) {
            if ids.is_empty() {
                break;
            }
            let scans = match scans {
                Some(scans) => scans,
                None => scans.insert(Scans::open(folder)?),
            };
            let copies = Copies::of(scans, first)?;
            let places = |id: &Id| copies.places(id, |verdict| verdict != Verdict::Damaged);
            if let Some(id) = sample.filter(|id| ids.contains(id) && !places(id).is_empty()) {
                read.bytes += plain_size(folder, &places(&id), &id, identities, progress)?;
                read.files += 1;
            }
            ids.retain(|id| places(id).is_empty());
        }
        for id in ids {
            if is_under_way(end, &id, covered)? {
                read.under_way += 1;
            } else {
                (read.lacking, example) = (read.lacking + 1, example.or(Some(id)));
            }
        }
    }
    match example {
        Some(id) => Err(BackupError::damaged(
            format!("file {}", hex::encode(id)),
            format!("is missing or damaged; the restored data lacks {} scans and forms in all", read.lacking),
        )),
        None => Ok(read),
    }
}

/// Returns the plaintext size of the first of a file's copies that matches its id.
fn plain_size(
    folder: &Folder,
    places: &[PathBuf],
    id: &Id,
    identities: &Identities,
    progress: &mut Progress<'_>,
) -> Result<u64, BackupError> {
    let mut read = |place: &PathBuf| {
        let damaged = |detail: String| BackupError::damaged(place.display().to_string(), detail);
        let mut plain = HashingWriter::new(io::sink());
        match objects::copy(open(folder, place, identities)?, &mut plain, progress) {
            Err(CopyError::Read(error)) if !medium::is_failure(&error) => {
                Err(damaged(format!("cannot be decrypted: {error}")))
            }
            Err(cut) => Err(cut.into_error(place, place)),
            Ok(()) if sum(plain.hash) == hex::encode(id) => Ok(plain.bytes),
            Ok(()) => Err(damaged("does not match its SHA-256".into())),
        }
    };
    let mut size = Err(missing(id));
    for place in places {
        size = size.or_else(|_| read(place));
    }
    size
}
