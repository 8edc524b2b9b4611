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
    archive::{self, Archived},
    crypt::Identities,
    dropped::{self, Review},
    files::referenced,
    generation,
    inventory::{Archive, Inventory},
    ledger::{self, Ledger, Origin, PENDING, Pending},
    lineage::{self, Lineage},
    manifest::{self, Manifest},
    medium::Medium,
    member::{self, NewMember},
    objects::{Progress, StoredForms, fetch},
    target::{Folder, Target, names, remove, rename_durably, sync_folder},
    throttle::Throttle,
    verify::{
        assemble, check_against_manifest, check_software, digest_beside, low_memory_options, no_genesis,
        open_checked,
    },
};
use crate::volume;
use okno_storage::{
    engine::Engine,
    identity::Member,
    log::EntryKind,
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
/// The number of entries applied per batch.
const BATCH_ENTRIES: usize = 512;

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
    /// The id of the backup to start from. `None` picks the newest one that is not later than `until`.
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
    review: Option<&mut Review<'_>>,
) -> Result<Restored, BackupError> {
    run_as(plan, observer, if rehearsal { Mode::Rehearsal } else { Mode::Verified }, review)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    Verified,
    Rehearsal,
    /// Checks the hashes of all files, and leaves the rows and the hash chain to the running nodes. The digest is all zeros.
    VerifiedLater,
}

/// Restores like [`run`], in any mode.
pub fn run_as(
    plan: &Plan<'_>,
    observer: &dyn Observer,
    mode: Mode,
    review: Option<&mut Review<'_>>,
) -> Result<Restored, BackupError> {
    check_members(plan)?;
    for (_, directory) in &plan.into {
        check_empty(directory)?;
    }
    let _still = if mode == Mode::Rehearsal { None } else { plan.folder.lock_shared()? };
    let manifest = choose(plan)?;
    // What can be told now should not cost hours.
    ledger_gap(plan, &manifest, if plan.until == Until::Backup { manifest.index } else { u64::MAX }, 0)?;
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
    let restored = prepare(plan, &manifest, &work, observer, mode).and_then(|restored| {
        let last_erasure = review.map_or(Ok(0), |review| {
            dropped::review(plan, (manifest.generation, restored.index), &work, review, observer)
        })?;
        let ledger_gap = ledger_gap(plan, &manifest, restored.index, last_erasure)?;
        let erasures = finish(plan, &manifest, &restored, &work, observer, mode)?;
        Ok(Restored { erasures, ledger_gap, ..restored })
    });
    let restored = restored.map_err(|error| with_advice(plan, &manifest, error));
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

/// Refuses a ledger that has lost erasures which the data at `index` lacks, unless the plan accepts a loss.
fn ledger_gap(
    plan: &Plan<'_>,
    manifest: &Manifest,
    index: u64,
    last_erasure: u64,
) -> Result<Option<String>, BackupError> {
    match ledger::gap(plan.folder, manifest, index, last_erasure)? {
        Some(gap) if !plan.accept_loss => Err(BackupError::Refused(format!(
            "{gap}, so erased people would come back. Copy its files from another target, restore a later moment, or pass --accept-loss and erase them again from the acts"
        ))),
        gap => Ok(gap),
    }
}

/// Adds to the damage in a backup which older one can take its place.
fn with_advice(plan: &Plan<'_>, failed: &Manifest, error: BackupError) -> BackupError {
    let BackupError::Damaged { place, detail } = error else { return error };
    let is_in_backup = place.starts_with(&*plan.folder.objects().to_string_lossy());
    let advice = Inventory::of(plan.folder).ok().filter(|_| is_in_backup).and_then(|found| {
        let older = found.usable().rfind(|one| one.index < failed.index)?;
        Some(format!("; --backup {} should restore up to {}", older.id, found.reach(older)))
    });
    BackupError::damaged(place, detail + &advice.unwrap_or_default())
}

fn check_members(plan: &Plan<'_>) -> Result<(), BackupError> {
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

/// Returns the backup named in the plan, or else the newest one that is not later than `until`. An unreadable
/// newer backup is an error, so that it is never silently skipped.
fn choose(plan: &Plan<'_>) -> Result<Manifest, BackupError> {
    if let Some(id) = plan.backup {
        return Manifest::load(plan.folder, id);
    }
    for (id, manifest) in manifest::list(plan.folder)?.into_iter().rev() {
        if matches!(plan.until, Until::Index(index) if Manifest::order(&id).0 > index) {
            continue;
        }
        let manifest = manifest.map_err(|error| {
            BackupError::damaged(
                format!("backup {id}"),
                format!("{error}; name an older one with --backup to do without it"),
            )
        })?;
        let before = match plan.until {
            Until::End | Until::Backup | Until::Index(_) => true,
            Until::Time(ms) => manifest.time_ms <= ms,
        };
        if before {
            return Ok(manifest);
        }
    }
    Err(BackupError::Refused("there is no backup, or none before the moment asked for".into()))
}

/// Assembles the database in `work`, verifies it, replays the archive up to `until`, and claims a generation.
fn prepare(
    plan: &Plan<'_>,
    manifest: &Manifest,
    work: &Path,
    observer: &dyn Observer,
    mode: Mode,
) -> Result<Restored, BackupError> {
    assemble(plan.folder, manifest, plan.identities, work, observer)?;
    if !plan.skip_software {
        check_software(plan.folder, manifest, plan.identities, observer).map_err(|error| match error {
            BackupError::Damaged { place, detail } => BackupError::damaged(
                place,
                format!(
                    "{detail}; if it is a program or a setting, --skip-software restores the data without it"
                ),
            ),
            other => other,
        })?;
    }
    let mut digest = match mode {
        Mode::VerifiedLater => open_checked(work, manifest).map(|_| [0; 32])?,
        _ => check_against_manifest(work, manifest, observer)?,
    };
    let engine = RocksEngine::open(work, &low_memory_options())?;
    let shared: Arc<dyn Engine> = Arc::new(engine.clone());
    let mut state = StateStore::open(shared, no_genesis())?;
    // The end is read first, because a running archiver moves it.
    let end = match Archive::end_of(plan.folder, manifest.generation) {
        Err(BackupError::Damaged { .. })
            if plan.accept_loss || matches!(plan.until, Until::Backup | Until::Index(_)) =>
        {
            0
        }
        end => end?,
    };
    let reached = replay(plan, manifest, &mut state, observer)?;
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
    let archive_ended = match plan.until {
        Until::Index(requested) if requested < manifest.index => {
            return Err(BackupError::Refused(format!(
                "backup {} is later than entry {requested}",
                manifest.id
            )));
        }
        Until::Time(ms) if ms < manifest.time_ms => {
            return Err(BackupError::Refused(format!(
                "backup {} is later than the moment asked for",
                manifest.id
            )));
        }
        Until::End | Until::Backup => false,
        Until::Index(requested) if index < requested => {
            let gap = if end > index { "; it continues after a gap" } else { "" };
            return Err(BackupError::Refused(format!(
                "the archive reaches to entry {index}, {requested} was asked for{gap}"
            )));
        }
        Until::Index(_) => false,
        Until::Time(_) => reached == Reached::End,
    };
    let lost = match plan.until {
        Until::End | Until::Time(_) if reached == Reached::End => end.saturating_sub(index),
        _ => 0,
    };
    if lost > 0 && !plan.accept_loss {
        return Err(BackupError::Refused(format!(
            "the archive has a gap after entry {index} ({}), so entries {} to {end} cannot be restored. Put the missing \
             segment back into {}, or pass --accept-loss to restore up to the gap",
            super::format_time(time_ms),
            index + 1,
            plan.folder.archive(manifest.generation).display()
        )));
    }
    let claimed = if mode == Mode::Rehearsal {
        generation::next(plan.folder, manifest.generation)?
    } else {
        generation::claim(plan.folder, manifest.generation, plan.cluster, index)?
    };
    Ok(Restored {
        backup: manifest.id.clone(),
        index,
        term,
        time_ms,
        chain,
        digest,
        from_cluster: manifest.cluster,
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

#[derive(PartialEq, Eq)]
enum Reached {
    /// Replay stopped at an entry beyond the requested point.
    Limit,
    /// Replay reached the end of the archive, or a gap in it.
    End,
}

fn replay(
    plan: &Plan<'_>,
    manifest: &Manifest,
    state: &mut StateStore,
    observer: &dyn Observer,
) -> Result<Reached, BackupError> {
    let wanted = |archived: &Archived| match plan.until {
        Until::Backup => false,
        Until::End => true,
        Until::Index(index) => archived.entry.index <= index,
        Until::Time(ms) => archived.time_ms <= ms,
    };
    if plan.until == Until::Backup || plan.until == Until::Index(manifest.index) {
        return Ok(Reached::Limit);
    }
    let (mut reached, mut is_applying) = (Reached::End, false);
    let from = (manifest.index, manifest.chain.as_str());
    let read = archive::read(
        plan.folder,
        manifest.generation,
        from,
        plan.identities,
        observer,
        |header, entries| {
            is_applying = true;
            let all = entries.len();
            let applied = state.position().index;
            // The first segment may begin before the backup.
            let entries: Vec<_> =
                entries.into_iter().take_while(wanted).map(|archived| archived.entry).collect();
            let whole = entries.len() == all;
            let rest = &entries[entries.iter().take_while(|e| e.index <= applied).count()..];
            apply(state, rest)?;
            if whole && hex::encode(state.position().chain) != header.chain {
                return Err(BackupError::damaged(
                    format!("archive segment up to entry {}", header.to),
                    "applying it gives another hash chain than the cluster had",
                ));
            }
            // The next segment may be damaged, or need another key.
            if !whole || plan.until == Until::Index(header.to) {
                reached = Reached::Limit;
            }
            is_applying = false;
            Ok(reached == Reached::End)
        },
    );
    match read {
        Err(BackupError::Damaged { .. }) if !is_applying && plan.accept_loss => Ok(reached),
        Err(BackupError::Damaged { place, detail }) if !is_applying => {
            let AppliedPosition { index, time_ms, .. } = state.position();
            let advice =
                format!("--accept-loss restores up to entry {index} ({})", super::format_time(*time_ms));
            Err(BackupError::damaged(place, format!("{detail}; {advice}")))
        }
        read => read.map(|_| reached),
    }
}

pub(crate) fn apply(
    state: &mut StateStore,
    entries: &[okno_storage::log::LogEntry],
) -> Result<(), BackupError> {
    let mut rest = entries;
    while !rest.is_empty() {
        let slice = &rest[..rest.len().min(BATCH_ENTRIES)];
        let last = slice.last().map_or(0, |entry| entry.index);
        let applied = state.apply(slice, last)?;
        let done = usize::try_from(applied.last + 1 - applied.first).unwrap_or(usize::MAX);
        if done == 1 && slice[0].kind == EntryKind::Configuration {
            // Ignore the old cluster's membership changes. The new cluster's members are written at the end.
            let conf_state = state.position().conf_state.clone();
            state.set_conf_state(conf_state)?;
        }
        rest = rest.get(done..).unwrap_or_default();
    }
    Ok(())
}

/// Creates the nodes from the prepared database. It is copied for the additional nodes first, and then the
/// work directory itself becomes the first node's database. Returns the erasures that the nodes must repeat.
fn finish(
    plan: &Plan<'_>,
    manifest: &Manifest,
    restored: &Restored,
    work: &Path,
    observer: &dyn Observer,
    mode: Mode,
) -> Result<BTreeMap<Uuid, usize>, BackupError> {
    let genesis = manifest.chain_start()?;
    let new = NewMember {
        cluster: plan.cluster,
        generation: restored.generation,
        from: (manifest.cluster, manifest.generation),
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
        fetch_trail(plan, manifest, &directory.join(WORK).join(TRAIL), observer)?;
    }
    let ledger = Ledger::on(&Target::of(plan.folder), &genesis);
    let origin = Origin { cluster: manifest.cluster, index: restored.index, has_ledger: true };
    let mut erasures = BTreeMap::new();
    for (_, directory) in &plan.into {
        let pending = Pending::create(&directory.join(WORK), origin)?;
        pending.add(&ledger)?;
        if mode == Mode::VerifiedLater {
            pending.set_unverified(true)?;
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
        if mode == Mode::Rehearsal {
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
    manifest: &Manifest,
    into: &Path,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    DirBuilder::new().mode(0o700).create(into).map_err(BackupError::io(into))?;
    let total = manifest.trail().map(|(_, file)| file.size).sum();
    let mut progress = Progress { observer, throttle: Throttle::new(0), phase: Phase::Write, done: 0, total };
    let (sealed, stored) = (manifest.encrypted().then_some(plan.identities), StoredForms::on(plan.folder)?);
    for (name, file) in manifest.trail() {
        let path = into.join(name);
        fetch(plan.folder, sealed, &manifest.recipients_name, file, &stored, Some(&path), &mut progress)?;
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
