//! Reads what a cluster's folder holds, from listings and small files. It needs no key, and decides nothing:
//! [`coverage`](super::coverage) says what can be restored.

use super::{
    BackupError, Observer, Phase,
    archive::{self, SegmentName},
    files::{
        inventory::{self as scans, Check, Findings},
        lists::Mark,
        sample,
    },
    generation, ledger,
    lineage::{self, Lineage},
    manifest::{self, Listed, Manifest},
    objects::{Progress, StoredForms},
    planted::{self, Planted},
    pull::Pulled,
    rehearsal::Receipt,
    retention::{self, BackupState, Policy},
    scrub::{Damage, ScrubRecord},
    sidecar::{Sidecar, Sidecars},
    target::Folder,
};
use std::collections::BTreeMap;

/// A backup's id with its manifest and state, or with the error from reading it.
pub type Backup = (String, Result<(Manifest, BackupState), BackupError>);

#[derive(Debug)]
pub struct Segment {
    pub name: SegmentName,
    pub sidecar: Option<Sidecar>,
    /// True if it has another size than was written, or the last scrub found it damaged.
    pub is_damaged: bool,
}

/// The log archive of one generation.
#[derive(Debug, Default)]
pub struct Archive {
    pub segments: Vec<Segment>,
    /// The last index that is known to have been archived, even if its segment is gone.
    pub end: u64,
}

#[derive(Debug, Default)]
pub struct Inventory {
    /// The backups, oldest first.
    pub backups: Vec<Backup>,
    pub archives: BTreeMap<u64, Archive>,
    /// The index up to which new scans and forms are archived.
    pub files_to: u64,
    /// A damaged file outside the cluster's folder that a restore reads.
    pub obstacle: Option<String>,
    /// What the lists of new scans and forms lack, or a sample of the newest backup's.
    pub scans_lost: Option<String>,
    /// The comparison of all scans and forms with a listing. Only [`Inventory::listed`] makes it.
    pub scans: Option<Findings>,
    /// True for a restored cluster whose archive continues a predecessor's backups, and that has had none of its own.
    pub continues: bool,
    /// A folder that holds a backup under another name than its id.
    pub renamed: Option<String>,
    pub scrubbed: Option<ScrubRecord>,
    pub rehearsed: Option<Receipt>,
    /// The status of each pulled copy, with the name of its file.
    pub pulled: Vec<(String, Pulled)>,
    /// Why the last scrub's record cannot be read. Any backup may then have damage that was known.
    pub scrub_unreadable: Option<String>,
    /// The errors of the other records that cannot be read.
    pub unreadable: Vec<String>,
}

/// Adds its state to each backup.
pub(super) fn backups(folder: &Folder, listed: Vec<Listed>, damage: &Damage) -> Vec<Backup> {
    let stored = StoredForms::of(listed.iter().filter_map(|(_, manifest)| manifest.as_ref().ok()));
    let with_state = |manifest| {
        let state = retention::state(folder, &manifest, &stored, damage);
        (manifest, state)
    };
    listed.into_iter().map(|(id, manifest)| (id, manifest.map(with_state))).collect()
}

/// Returns an index that the newest archive had reached, by the marks of the archive of scans, which never pass it.
fn witnessed_end(folder: &Folder) -> Result<u64, BackupError> {
    let (listed, indexed) = (Mark::Lists.read(folder)?, Mark::Indexes.read(folder)?);
    // In early releases, the older mark could pass the log, so it counts only if the whole archive is gone.
    Ok(if archive::generations(folder)?.is_empty() { listed.max(indexed) } else { listed })
}

/// Adds a file's error to `errors`, so that the rest of the folder is still surveyed.
fn noting<T: Default>(read: Result<T, BackupError>, errors: &mut Vec<String>) -> Result<T, BackupError> {
    match read {
        Err(error) if !error.is_of_bucket() => {
            errors.push(error.to_string());
            Ok(T::default())
        }
        read => read,
    }
}

impl Archive {
    /// Returns [`Archive::end`] alone.
    pub(super) fn end_of(folder: &Folder, generation: u64) -> Result<u64, BackupError> {
        let known = Sidecars::list(folder, generation)?.end().max(witnessed_end(folder)?);
        Ok(archive::last_segment(folder, generation, 0)?.map_or(0, |last| last.to).max(known))
    }

    fn read(folder: &Folder, generation: u64, damage: &Damage, witnessed: u64) -> Result<Self, BackupError> {
        // The sidecars are listed first, so each of their segments has been written by the second listing.
        let (sidecars, directory) = (Sidecars::list(folder, generation)?, folder.archive(generation));
        let sizes = folder.medium().sizes(&directory)?;
        let own = sizes.keys().filter(|path| path.parent() == Some(&directory));
        let (names, _) = archive::arrange(own.filter_map(|path| path.file_name()?.to_str()));
        let segment = |name: SegmentName| {
            let (path, written) = (directory.join(name.text()), sidecars.of(&name));
            let size = sizes.get(&path).copied().unwrap_or(0);
            let sidecar = written.iter().find(|one| one.stored.0 == size).cloned();
            let is_damaged =
                size == 0 || sidecar.is_none() && !written.is_empty() || damage.has(folder, &path);
            Segment { name, sidecar, is_damaged: is_damaged && !planted::is(Planted::SegmentIsUnchecked) }
        };
        let end = names.last().map_or(0, |last| last.to).max(sidecars.end()).max(witnessed);
        Ok(Self { segments: names.into_iter().map(segment).collect(), end })
    }
}

impl Inventory {
    pub fn of(folder: &Folder) -> Result<Self, BackupError> {
        let found = Self::read(folder)?;
        // A listing can miss a file that is being replaced or pruned.
        if found.loss(0).is_some() { Self::read(folder) } else { Ok(found) }
    }

    /// Like [`Self::of`], and also lists every scan. That takes minutes for millions of them. A restored cluster
    /// without a backup is shown with those of its predecessor, as a restore would use them.
    pub fn listed(folder: &Folder, observer: &dyn Observer) -> Result<Self, BackupError> {
        let mut inherited = None;
        for earlier in lineage::needed_predecessors(folder)?.iter().rev() {
            inherited = Some(Self::listed_after(earlier, inherited, observer)?);
        }
        Self::listed_after(folder, inherited, observer)
    }

    fn listed_after(
        folder: &Folder,
        predecessor: Option<Self>,
        observer: &dyn Observer,
    ) -> Result<Self, BackupError> {
        let scans = scans::check(folder, Check::LISTING, &mut Progress::new(observer, 0, Phase::Blobs))?;
        let mut found = Self { scans: Some(scans), ..Self::of(folder)? };
        if found.continues
            && let Some(earlier) = predecessor
            && let Some(lineage) = folder.record::<Lineage>()?
        {
            found.inherit(folder, earlier, lineage)?;
        }
        Ok(found)
    }

    /// Makes the predecessor's backups this folder's, with its archive up to the entry where they part and then this one's.
    fn inherit(&mut self, folder: &Folder, mut earlier: Self, lineage: Lineage) -> Result<(), BackupError> {
        let after = lineage.after;
        earlier.backups.retain(|(id, _)| Manifest::order(id).0 <= after);
        let Some(generation) = earlier.readable().next_back().map(|(newest, _)| newest.generation) else {
            return Ok(());
        };
        let damage = Damage::found_by(folder, self.scrubbed.as_ref())?;
        let own = Archive::read(folder, lineage::generation_of(folder)?, &damage, witnessed_end(folder)?)?;
        let mut segments = earlier.archives.remove(&generation).unwrap_or_default().segments;
        segments.retain(|one| one.name.from <= after);
        if let Some(last) = segments.last_mut().filter(|last| last.name.to > after) {
            let next = own.segments.first().and_then(|first| first.sidecar.as_ref());
            (last.name.to, last.name.chain) =
                (after, next.map(|next| next.chain_before.clone()).unwrap_or_default());
        }
        segments.extend(own.segments);
        self.archives.insert(generation, Archive { segments, end: own.end.max(after) });
        self.files_to = scans::coverage(folder, after)?.0;
        self.scans_lost = earlier.scans_lost.or(earlier.scans.and_then(|scans| scans.loss()));
        self.obstacle = self.obstacle.take().or(earlier.obstacle);
        self.backups = earlier.backups;
        Ok(())
    }

    fn read(folder: &Folder) -> Result<Self, BackupError> {
        let (mut of_scrub, mut obstacles, mut unreadable) = (Vec::new(), Vec::new(), Vec::new());
        let (listed, scrubbed) = (manifest::list(folder)?, noting(folder.record(), &mut of_scrub)?);
        let damage = Damage::found_by(folder, scrubbed.as_ref())?;
        let (backups, mut archives) = (backups(folder, listed, &damage), BTreeMap::new());
        let witnessed = noting(witnessed_end(folder), &mut obstacles)?;
        for (manifest, _) in backups.iter().filter_map(|(_, read)| read.as_ref().ok()) {
            if let std::collections::btree_map::Entry::Vacant(place) = archives.entry(manifest.generation) {
                place.insert(Archive::read(folder, manifest.generation, &damage, witnessed)?);
            }
        }
        noting(generation::highest_claim(folder), &mut obstacles)?;
        noting(folder.record::<Policy>(), &mut unreadable)?;
        let continues = match noting(folder.record::<Lineage>(), &mut unreadable)? {
            Some(Lineage { after, .. }) if backups.is_empty() => {
                let segments = archive::segments(folder, lineage::generation_of(folder)?)?;
                segments.first().is_none_or(|first| first.from <= after + 1)
            }
            _ => false,
        };
        let mut pulled = Vec::new();
        for name in folder.medium().names(folder.path())? {
            pulled.extend(noting(Pulled::read(folder, &name), &mut unreadable)?.map(|one| (name, one)));
        }
        let mut ledger = damage.of_ledger(folder).map(|path| format!("{} is damaged", path.display()));
        let (mut files_to, mut scans_lost) = (0, None);
        if let Some((newest, _)) = backups.iter().rev().find_map(|(_, read)| read.as_ref().ok()) {
            (files_to, scans_lost) = noting(scans::coverage(folder, newest.index), &mut unreadable)?;
            scans_lost = scans_lost.or(noting(sample::loss(folder, newest), &mut unreadable)?);
            ledger = ledger.or(noting(ledger::gap(folder, newest, newest.index, 0), &mut obstacles)?);
        }
        Ok(Self {
            scans_lost,
            scans: None,
            continues,
            renamed: folder.renamed_backup()?,
            backups,
            archives,
            files_to,
            obstacle: obstacles.pop().or(ledger),
            scrubbed,
            rehearsed: noting(folder.record(), &mut unreadable)?,
            pulled,
            scrub_unreadable: of_scrub.pop(),
            unreadable,
        })
    }
}
