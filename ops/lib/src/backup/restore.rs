//! Restore (R-R7): creates the data directories of a new cluster from a backup and the log archive. It runs
//! offline and contacts no node.
//!
//! The database is assembled and verified in a work directory inside the first data directory: first the
//! files, the hash chain and the digest. Archived entries are then replayed with the normal apply code, and
//! the resulting hash chain is compared. Only verified data becomes a node.
//!
//! A directory that holds anything else is refused. The identity file is written last, so an interrupted
//! restore is never mistaken for a node.

use super::{
    BackupError, Observer, Phase,
    crypt::Identities,
    damage,
    dropped::{self, Review},
    files::referenced,
    generation,
    inventory::Inventory,
    ledger::{Ledger, Origin, PENDING, Pending},
    lineage::{self, Lineage},
    medium::Medium,
    member::{self, NewMember},
    objects::{Progress, StoredForms, fetch},
    outlook::{self, End, ledger_gap},
    route::Route,
    target::{Folder, Target, names, remove, rename_durably, sync_folder},
    verify::{
        assemble, check_against_manifest, check_software, digest_beside, low_memory_options, no_genesis,
        open_checked,
    },
};
use crate::volume;
use okno_storage::{
    engine::Engine,
    identity::Member,
    rocks::RocksEngine,
    state::{AppliedPosition, StateStore},
};
use std::{
    collections::BTreeMap,
    fs::{self, DirBuilder, File},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
    sync::Arc,
};
use uuid::Uuid;

/// The name of the work directory that holds an unfinished restore.
const WORK: &str = "restoring";
/// The directory of the audit trail in a data directory.
pub(crate) const TRAIL: &str = "trail";

/// The point up to which the archived log is replayed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Until {
    /// Replay the whole archive.
    End,
    /// Replay nothing, restoring the state of the backup itself.
    Backup,
    /// Replay up to and including this log index.
    Index(u64),
    /// Replay all entries stamped at or before this replicated time, in milliseconds since the Unix epoch.
    Time(i64),
}

impl std::str::FromStr for Until {
    type Err = String;

    /// Parses `end`, `backup`, a log index, or a time such as `2026-11-22T08:30:00+07:00`.
    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "end" => Ok(Self::End),
            "backup" => Ok(Self::Backup),
            _ => match (text.parse::<u64>(), text.parse::<jiff::Timestamp>()) {
                (Ok(index), _) => Ok(Self::Index(index)),
                (_, Ok(time)) => Ok(Self::Time(time.as_millisecond())),
                (_, Err(error)) => Err(format!(
                    "expected end, backup, a log index, or a moment with its offset such as \
                     2026-11-22T08:30:00+07:00: {error}"
                )),
            },
        }
    }
}

pub struct Plan<'a> {
    pub folder: &'a Folder,
    /// The id of the backup to start from. `None` picks the newest one that is not later than `until`. It may be a
    /// predecessor's ([`Route`]).
    pub backup: Option<&'a str>,
    pub until: Until,
    pub identities: &'a Identities,
    /// The new cluster's id, which must be the same on every host that restores it.
    pub cluster: Uuid,
    /// All members of the new cluster.
    pub members: Vec<Member>,
    /// The node id and data directory of each member to create on this host.
    pub into: Vec<(u64, PathBuf)>,
    /// True if the programs and settings are not verified. All backups share them, so one damaged file would otherwise
    /// prevent every restore.
    pub skip_software: bool,
    /// True if the restore may stop at a gap in the archive before it reaches `until`.
    pub accept_loss: bool,
}

/// The result of a successful restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restored {
    pub backup: String,
    /// The index of the last restored log entry. `term`, `time_ms` and `chain` describe the same entry.
    pub index: u64,
    pub term: u64,
    pub time_ms: i64,
    pub chain: [u8; 32],
    /// The digest of all rows at `index`, taken before the new cluster's identity replaced the old one. It
    /// equals the old cluster's digest at that index, unless its membership changed after the backup.
    pub digest: [u8; 32],
    pub from_cluster: Uuid,
    pub cluster: Uuid,
    pub generation: u64,
    /// True if the generation could not be recorded on the target. Another restore from it would then get the
    /// same generation and issue the same case numbers.
    pub unrecorded: bool,
    /// The cluster's feature level, which a restore does not change.
    pub level: u32,
    /// Entries applied from the archive.
    pub replayed: u64,
    /// The number of files stored outside the log that the restored state references. They are restored
    /// later, while the cluster is serving.
    pub blobs: u64,
    /// The number of further files that are in the bucket of old files, and need no restoring.
    pub in_bucket: u64,
    /// True if the archive ends before the requested time, so that any changes in between are missing.
    pub archive_ended: bool,
    /// The number of entries that are lost because the restore stopped at a gap in the archive.
    pub lost: u64,
    /// The numbers of records in the target's ledger that the restored data may still hold, by the cluster that erased
    /// them. The nodes erase them again before they serve.
    pub erasures: BTreeMap<Uuid, usize>,
    /// Which erasures the ledger has lost, if that loss was accepted.
    pub ledger_gap: Option<String>,
}

pub fn restore(plan: &Plan<'_>, observer: &dyn Observer) -> Result<Restored, BackupError> {
    run(plan, observer, false, None)
}

/// Restores, and calls `review` if the target holds entries after the restored one.
///
/// A `rehearsal` writes nothing to the target. It claims no generation, so the nodes must never do real work. It takes no
/// lock, so it delays no backup, and it fails if its backup is pruned meanwhile.
pub fn run(
    plan: &Plan<'_>,
    observer: &dyn Observer,
    rehearsal: bool,
    review: Option<&mut dyn Review>,
) -> Result<Restored, BackupError> {
    run_as(plan, observer, if rehearsal { Mode::Rehearsal } else { Mode::Verified }, review)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Verified,
    Rehearsal,
    /// A rehearsal that marks a damaged backup on the target, as a real restore does.
    RecordedRehearsal,
    /// Checks the hashes of all files, and leaves the rows and the hash chain to the running nodes. The digest is all zeros.
    VerifiedLater,
}

impl Mode {
    fn is_rehearsal(self) -> bool {
        matches!(self, Self::Rehearsal | Self::RecordedRehearsal)
    }
}

/// Restores like [`run`], in any mode.
pub fn run_as(
    plan: &Plan<'_>,
    observer: &dyn Observer,
    mode: Mode,
    review: Option<&mut dyn Review>,
) -> Result<Restored, BackupError> {
    check_members(plan)?;
    for (_, directory) in &plan.into {
        check_empty(directory)?;
    }
    let mut route = Route::choose(plan.folder, plan.backup, plan.until)?;
    let lock = if mode.is_rehearsal() { None } else { Some(route.source().lock_shared()?) };
    if lock.is_some() {
        // The backup may have been pruned before the lock was held.
        route = Route::choose(plan.folder, plan.backup, plan.until)?;
    }
    let renewing = lock.as_ref().map(|lock| lock.renewing(observer));
    let observer = renewing.as_ref().map_or(observer, |renewing| renewing as &dyn Observer);
    // What can be told now should not cost hours.
    ledger_gap(plan, &route, if plan.until == Until::Backup { route.backup.index } else { u64::MAX }, 0)?;
    let Some((_, first)) = plan.into.first() else {
        return Err(BackupError::Refused("no directory to restore into was named".into()));
    };
    for (_, directory) in &plan.into {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(directory)
            .map_err(BackupError::io(directory))?;
        remove(&directory.join(WORK))?;
    }
    let work = first.join(WORK);
    let restored = prepare(plan, &route, &work, observer, mode).and_then(|restored| {
        let last_erasure = review.map_or(Ok(0), |review| {
            dropped::review((&route, restored.index), &work, plan.identities, review, observer)
        })?;
        let ledger_gap = ledger_gap(plan, &route, restored.index, last_erasure)?;
        let erasures = finish(plan, &route, &restored, &work, observer, mode)?;
        Ok(Restored { erasures, ledger_gap, ..restored })
    });
    if restored.is_err() {
        // Clean up on a best-effort basis. A directory without an identity is never taken for a node anyway.
        for (_, directory) in &plan.into {
            if let Err(error) = remove(&directory.join(WORK)) {
                tracing::warn!(%error, "what was begun is not removed");
            }
        }
    }
    restored
}

/// Adds to the damage in a backup which older one can take its place.
pub(super) fn with_advice(route: &Route, error: BackupError) -> BackupError {
    let BackupError::Damaged { place, detail } = error else { return error };
    let last = &route.stretch_of(u64::MAX).folder;
    let own = Inventory::of(last).ok().and_then(|found| {
        let older = found.usable().rfind(|one| one.index < route.backup.index)?;
        Some(format!("; --backup {} should restore up to {}", older.id, found.reach(older)))
    });
    let advice = own.or_else(|| {
        let older = Route::older(last, route.backup.index).ok()??.backup;
        (older.cluster != last.cluster)
            .then(|| format!("; try --backup {}, which is a predecessor's", older.id))
    });
    BackupError::damaged(place, detail + &advice.unwrap_or_default())
}

pub(super) fn check_members(plan: &Plan<'_>) -> Result<(), BackupError> {
    let refuse = |detail: String| Err(BackupError::Refused(detail));
    if !(1..=5).contains(&plan.members.len()) {
        return refuse(format!("a restored cluster has one to five members, not {}", plan.members.len()));
    }
    for (at, (id, directory)) in plan.into.iter().enumerate() {
        if !plan.members.iter().any(|m| m.node_id == *id) {
            return refuse(format!("node {id} is not among the members"));
        }
        if plan.into[..at].iter().any(|(other, path)| other == id || path == directory) {
            return refuse(format!("node {id} or its directory is named twice"));
        }
    }
    Ok(())
}

/// Fails if the directory contains anything other than the leftovers of an interrupted restore.
fn check_empty(directory: &Path) -> Result<(), BackupError> {
    let names = volume::contents(directory).map_err(BackupError::io(directory))?;
    match names.iter().find(|name| *name != WORK) {
        None => Ok(()),
        Some(name) => Err(BackupError::Refused(format!(
            "{} is not empty (it holds {name:?}): a restore never writes into a directory that holds data",
            directory.display()
        ))),
    }
}

/// Assembles the backup's database in `work`, and verifies it as far as the mode asks. Returns its digest.
fn read_backup(
    plan: &Plan<'_>,
    route: &Route,
    work: &Path,
    observer: &dyn Observer,
    mode: Mode,
) -> Result<[u8; 32], BackupError> {
    let (folder, manifest) = (route.source(), &route.backup);
    assemble(folder, manifest, plan.identities, work, observer)?;
    if !plan.skip_software {
        check_software(folder, manifest, plan.identities, observer).map_err(|error| match error {
            BackupError::Damaged { place, detail } => BackupError::damaged(
                place,
                format!(
                    "{detail}; if it is a program or a setting, --skip-software restores the data without it"
                ),
            ),
            other => other,
        })?;
    }
    match mode {
        Mode::VerifiedLater => open_checked(work, manifest).map(|_| [0; 32]),
        _ => check_against_manifest(work, manifest, observer),
    }
}

/// Assembles the database in `work`, verifies it, replays the archive up to `until`, and claims a generation.
fn prepare(
    plan: &Plan<'_>,
    route: &Route,
    work: &Path,
    observer: &dyn Observer,
    mode: Mode,
) -> Result<Restored, BackupError> {
    let (manifest, read) = (&route.backup, read_backup(plan, route, work, observer, mode));
    // Only a whole check can clear a mark.
    let is_whole = mode != Mode::VerifiedLater && !plan.skip_software;
    if mode != Mode::Rehearsal && (is_whole || read.is_err()) {
        damage::note(route.source(), &manifest.id, &read);
    }
    let mut digest = read.map_err(|error| with_advice(route, error))?;
    let engine = RocksEngine::open(work, &low_memory_options())?;
    let shared: Arc<dyn Engine> = Arc::new(engine.clone());
    let mut state = StateStore::open(shared, no_genesis())?;
    let End { archive_ended, lost, .. } =
        outlook::replay(plan, route, &mut state, |state| state.position().time_ms, observer)?;
    observer.step("digest")?;
    let AppliedPosition { index, term, chain, time_ms, .. } = state.position().clone();
    if index != manifest.index && mode != Mode::VerifiedLater {
        digest = digest_beside(&state.reader().view(), observer, || Ok(()))?;
    }
    let level = state.reader().level();
    let mut blobs = 0;
    let in_bucket = referenced::for_each(&state.reader().view(), |_| blobs += 1)?;
    drop(state);
    engine.flush()?;
    let own = route.stretch_of(index);
    let claimed = if mode.is_rehearsal() {
        generation::next(&own.folder, own.generation)?
    } else {
        generation::claim(&own.folder, own.generation, plan.cluster, index)?
    };
    Ok(Restored {
        backup: manifest.id.clone(),
        index,
        term,
        time_ms,
        chain,
        digest,
        from_cluster: own.folder.cluster,
        cluster: plan.cluster,
        generation: claimed.generation,
        unrecorded: claimed.unrecorded,
        level,
        replayed: index - manifest.index,
        blobs,
        in_bucket,
        archive_ended,
        lost,
        erasures: BTreeMap::new(),
        ledger_gap: None,
    })
}

/// Creates the nodes from the prepared database. It is copied for the additional nodes first, and then the
/// work directory itself becomes the first node's database. Returns the erasures that the nodes must repeat.
fn finish(
    plan: &Plan<'_>,
    route: &Route,
    restored: &Restored,
    work: &Path,
    observer: &dyn Observer,
    mode: Mode,
) -> Result<BTreeMap<Uuid, usize>, BackupError> {
    let (manifest, own) = (&route.backup, route.stretch_of(restored.index));
    let genesis = manifest.chain_start()?;
    let new = NewMember {
        cluster: plan.cluster,
        generation: restored.generation,
        from: (own.folder.cluster, own.generation),
        genesis,
        node_id: plan.into[0].0,
        members: plan.members.clone(),
    };
    let first = member::rewrite(work, &new)?;
    for (_, directory) in plan.into.iter().skip(1) {
        observer.step("copy")?;
        observer.progress(Phase::Write, 0, manifest.bytes());
        copy_folder(work, &directory.join(WORK), observer)?;
    }
    let has_trail = manifest.trail().next().is_some();
    for (_, directory) in plan.into.iter().filter(|_| has_trail) {
        fetch_trail(plan, route, &directory.join(WORK).join(TRAIL), observer)?;
    }
    let ledger = Ledger::on(&Target::of(plan.folder), &genesis);
    let origin = Origin { cluster: own.folder.cluster, index: restored.index, has_ledger: true };
    let mut erasures = BTreeMap::new();
    for (_, directory) in &plan.into {
        let pending = Pending::create(&directory.join(WORK), origin)?;
        pending.add(&ledger)?;
        if mode == Mode::VerifiedLater {
            pending.set_unverified(Some(&manifest.id))?;
        }
        erasures = pending.counts()?;
    }
    for (node_id, directory) in &plan.into {
        observer.step("identity")?;
        if has_trail {
            rename_durably(&directory.join(WORK).join(TRAIL), &directory.join(TRAIL))?;
        }
        dropped::install(&directory.join(WORK), directory)?;
        rename_durably(&directory.join(WORK).join(PENDING), &directory.join(PENDING))?;
        let (replaces, replaces_generation) = new.from;
        Lineage { cluster: plan.cluster, replaces, replaces_generation, after: restored.index }
            .save(directory)?;
        if mode.is_rehearsal() {
            lineage::mark_rehearsal(&Medium::Directory, directory)?;
        }
        member::install(directory, &directory.join(WORK), *node_id, &first)?;
    }
    Ok(erasures)
}

/// Writes the backup's audit trail to the new directory `into`. The new nodes treat all of it as copies, and start
/// logs of their own.
fn fetch_trail(
    plan: &Plan<'_>,
    route: &Route,
    into: &Path,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    let (folder, manifest) = (route.source(), &route.backup);
    DirBuilder::new().mode(0o700).create(into).map_err(BackupError::io(into))?;
    let total = manifest.trail().map(|(_, file)| file.size).sum();
    let mut progress = Progress { total, ..Progress::new(observer, 0, Phase::Write) };
    let (sealed, stored) = (manifest.encrypted().then_some(plan.identities), StoredForms::on(folder)?);
    for (name, file) in manifest.trail() {
        let path = into.join(name);
        fetch(folder, sealed, &manifest.recipients_name, file, &stored, Some(&path), &mut progress)?;
        File::open(&path).and_then(|file| file.sync_all()).map_err(BackupError::io(&path))?;
    }
    sync_folder(into)
}

fn copy_folder(from: &Path, to: &Path, observer: &dyn Observer) -> Result<(), BackupError> {
    fs::create_dir(to).map_err(BackupError::io(to))?;
    for name in names(from)? {
        observer.step("file copied")?;
        let (source, target) = (from.join(&name), to.join(&name));
        fs::copy(&source, &target)
            .and_then(|_| File::open(&target)?.sync_all())
            .map_err(BackupError::io(&target))?;
    }
    sync_folder(to)
}
