//! Takes a backup. The steps are:
//!
//! 1. Create a checkpoint of the live database, as hard links on the node's own disk.
//! 2. Open it read-only, and check its new tables. If they are a large part of it, compute the digest of all rows.
//! 3. Store those of its files that are not on the target yet. Unchanged ones are not read (`known`).
//! 4. Store the files outside the log (scans, signatures and forms) that it references.
//! 5. Write and sync the manifest, and rename it into place.
//!
//! Because the manifest comes last, a backup is either complete or absent. An interruption never affects
//! earlier backups.

use super::{
    BackupError, Observer, Phase,
    crypt::Recipients,
    files::copy::{Copier, FileSource},
    format_time,
    known::{Known, Stamp, is_table},
    lock::Writers,
    manifest::{
        FILE, FORMAT, FORMAT_WITH_APPENDS, FORMAT_WITH_DIGEST, FORMAT_WITHOUT_LISTS, FileEntry, Manifest,
        MemberEntry, SUM, TRAIL_PREFIX, readable,
    },
    medium::{Temporary, temporary_in},
    objects::{Progress, StoredForms, store},
    target::{Folder, WorkLock, names, remove, rename_durably, sync_folder},
    throttle::Throttle,
    verify::DbSnapshot,
};
use okno_storage::{error::StorageError, rocks::check_table};
use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

/// The names of the checkpoint in the work directory, for a backup to a directory and to a bucket.
pub const CHECKPOINTS: [&str; 2] = ["checkpoint", "checkpoint-bucket"];
/// The feature level from which every member reads a manifest without a digest.
const DIGEST_OPTIONAL_LEVEL: u32 = 9;
/// The digest reads the whole database, so it is computed only if at least one part in this many must be read anyway.
const DIGEST_SHARE: u64 = 4;

/// The database to back up.
pub trait Source {
    /// Creates a checkpoint in the new directory `into`: a copy of the database that is consistent at one
    /// applied index. It uses hard links, so `into` must be on the same file system.
    fn checkpoint(&self, into: &Path) -> Result<(), StorageError>;
}

impl<F: Fn(&Path) -> Result<(), StorageError>> Source for F {
    fn checkpoint(&self, into: &Path) -> Result<(), StorageError> {
        self(into)
    }
}

/// The information that a backup records besides the database.
#[derive(Clone)]
pub struct BackupInfo {
    pub cluster_name: String,
    pub generation: u64,
    /// The initial value h₀ of the hash chain, from the node's identity.
    pub genesis: [u8; 32],
    pub node: u64,
    pub version: String,
    /// The time with which the backup is dated.
    pub now_ms: i64,
    /// The program and settings files to include, as (name in the backup, path).
    pub software: Vec<(String, PathBuf)>,
}

impl BackupInfo {
    /// Adds the files of the audit trail, as (name in the trail's directory, path).
    pub fn add_trail(&mut self, files: Vec<(String, PathBuf)>) {
        self.software.extend(files.into_iter().map(|(name, path)| (format!("{TRAIL_PREFIX}{name}"), path)));
    }
}

pub struct Options<'a> {
    pub recipients: &'a Recipients,
    /// The I/O limit in bytes per second; 0 means unlimited.
    pub rate: u64,
    /// A directory for the checkpoint. It must belong to the node and be on the same file system as the data.
    pub work: &'a Path,
    /// The node's store of files outside the log; `None` while it is unavailable.
    pub store: Option<&'a dyn FileSource>,
    /// The time limit for copying those files. Any that remain are recorded as wanted, and the file archive
    /// copies them later.
    pub files_within: Duration,
}

/// Takes a backup and returns its manifest. The caller must hold the lock for
/// [`super::target::Work::Backup`].
pub fn take(
    folder: &Folder,
    lock: &WorkLock,
    source: &dyn Source,
    info: &BackupInfo,
    options: &Options<'_>,
    observer: &dyn Observer,
) -> Result<Manifest, BackupError> {
    let (begun, observer) = (Instant::now(), &lock.renewing(observer));
    // A node may back up to a directory and to a bucket at the same time.
    let checkpoint_dir = options.work.join(CHECKPOINTS[usize::from(folder.medium().is_bucket())]);
    // Remove the leftovers of an interrupted backup.
    remove(&checkpoint_dir)?;
    remove(&checkpoint_dir.with_extension("tmp"))?;
    observer.step("checkpoint")?;
    observer.progress(Phase::Copy, 0, 0);
    source.checkpoint(&checkpoint_dir)?;
    let taken = from_checkpoint(folder, lock, &checkpoint_dir, info, options, begun, observer);
    // Always remove the checkpoint, because its hard links would keep deleted tables on the node's disk.
    let removed = remove(&checkpoint_dir);
    let manifest = taken?;
    removed?;
    Ok(manifest)
}

fn from_checkpoint(
    folder: &Folder,
    lock: &WorkLock,
    checkpoint_dir: &Path,
    info: &BackupInfo,
    options: &Options<'_>,
    begun: Instant,
    observer: &dyn Observer,
) -> Result<Manifest, BackupError> {
    observer.step("digest")?;
    observer.progress(Phase::Digest, 0, 0);
    let opened = DbSnapshot::open(checkpoint_dir)?;
    let (mark, level, (cluster, members)) = (opened.mark.clone(), opened.level, opened.founding.clone());
    // An idle cluster may be backed up twice in one second.
    let (mut created_ms, ids) = (info.now_ms, folder.backup_ids()?);
    while ids.contains(&Manifest::id_of(created_ms, mark.index)) {
        created_ms += 1_000;
    }
    if cluster != folder.cluster {
        return Err(BackupError::Refused(format!(
            "the data are of cluster {cluster}, the folder of cluster {}",
            folder.cluster
        )));
    }
    let mut stored = StoredForms::of(&readable(folder)?);
    let mut known = Known::load(options.work, folder, options.recipients)?;
    let mut plan = |name: String, path: PathBuf| -> Result<Planned, BackupError> {
        let stamp = Stamp::of(&name, &path)?;
        Ok(Planned { reused: known.reuse(&name, &stamp, &stored), name, path, stamp })
    };
    let database = names(checkpoint_dir)?.into_iter().filter(|name| is_data_file(name));
    let database: Vec<Planned> =
        database.map(|name| plan(name.clone(), checkpoint_dir.join(name))).collect::<Result<_, _>>()?;
    let software: Vec<Planned> = info
        .software
        .iter()
        .map(|(name, path)| plan(name.clone(), path.clone()))
        .collect::<Result<_, _>>()?;
    let progress = Progress::new(observer, options.rate, Phase::Digest);
    let digest = check_rows(&opened, &database, checkpoint_dir, progress)?;
    if digest.is_some() {
        // A journal row can be wrong in a sound block, and a restore refuses such a backup.
        opened.check_chain_at(info.genesis, Progress::new(observer, options.rate, Phase::Digest))?;
    }
    // A new file is read twice: once to hash it and once to copy it.
    let total = 2 * (unread_bytes(&database) + unread_bytes(&software));
    let mut progress =
        Progress { observer, throttle: Throttle::new(options.rate), phase: Phase::Store, done: 0, total };
    let mut new_bytes = 0;
    let mut put = |file: Planned| -> Result<FileEntry, BackupError> {
        if let Some(entry) = file.reused {
            return Ok(entry);
        }
        let source = (file.name.as_str(), file.path.as_path());
        let (entry, new) = store(folder, lock, options.recipients, &stored, source, &mut progress)?;
        if new {
            new_bytes += entry.stored_size;
            stored.note(&options.recipients.name(), &entry);
        }
        known.note(file.stamp, &entry);
        Ok(entry)
    };
    let database = database.into_iter().map(&mut put).collect::<Result<_, _>>()?;
    let software = software.into_iter().map(&mut put).collect::<Result<_, _>>()?;
    let (writers, progress) = (Writers::at_level(level), Progress::new(observer, options.rate, Phase::Blobs));
    let mut copier = Copier { folder, recipients: options.recipients, store: options.store, progress };
    let scans = copier.copy_referenced((&opened.view(), mark.index), writers, options.files_within)?;
    drop(opened);
    let manifest = Manifest {
        format: if writers == Writers::Current {
            FORMAT
        } else if level >= okno_storage::level::PARTIAL_UPKEEP {
            FORMAT_WITH_APPENDS
        } else if digest.is_some() {
            FORMAT_WITH_DIGEST
        } else {
            FORMAT_WITHOUT_LISTS
        },
        id: Manifest::id_of(created_ms, mark.index),
        cluster,
        cluster_name: info.cluster_name.clone(),
        generation: info.generation,
        genesis: hex::encode(info.genesis),
        node: info.node,
        created_ms,
        created: format_time(created_ms),
        index: mark.index,
        term: mark.term,
        chain: hex::encode(mark.chain),
        digest: digest.map(hex::encode).unwrap_or_default(),
        time_ms: mark.time_ms,
        time: format_time(mark.time_ms),
        level,
        members: members
            .into_iter()
            .map(|m| MemberEntry {
                node_id: m.node_id,
                peer_address: m.peer_address,
                incarnation: m.incarnation,
            })
            .collect(),
        version: info.version.clone(),
        recipients_name: options.recipients.name(),
        recipients: options.recipients.texts().to_vec(),
        database,
        software,
        scans: if writers == Writers::Current { scans.counts.clone() } else { Default::default() },
        new_bytes,
        seconds: begun.elapsed().as_secs_f64(),
    };
    publish(folder, lock, &manifest, observer)?;
    if writers == Writers::Current
        && let Err(error) = scans.remove_lists(folder, manifest.index)
    {
        tracing::warn!(%error, "the lists of new scans stay until the next backup");
    }
    if !scans.examples.is_empty()
        && let Err(error) = folder.put_record(&super::files::sample::Sample::new(&manifest, &scans.examples))
    {
        tracing::warn!(%error, "only a verification will notice a loss of this backup's scans");
    }
    if let Err(error) = known.save() {
        tracing::warn!(%error, "the next backup will read the unchanged files again");
    }
    Ok(manifest)
}

/// A file that goes into the backup.
struct Planned {
    name: String,
    path: PathBuf,
    stamp: Stamp,
    /// The file's entry, if the target has the file already.
    reused: Option<FileEntry>,
}

fn unread_bytes(files: &[Planned]) -> u64 {
    files.iter().filter(|file| file.reused.is_none()).map(|file| file.stamp.size()).sum()
}

/// Reads the rows of every table that the backup may copy, so that it never takes in a corrupt one. Returns the digest if
/// it has read all rows.
fn check_rows(
    opened: &DbSnapshot,
    database: &[Planned],
    checkpoint_dir: &Path,
    mut progress: Progress<'_>,
) -> Result<Option<[u8; 32]>, BackupError> {
    let (unread, all) = (unread_bytes(database), database.iter().map(|file| file.stamp.size()).sum::<u64>());
    if opened.level < DIGEST_OPTIONAL_LEVEL || unread.saturating_mul(DIGEST_SHARE) >= all {
        return opened.digest(progress).map(Some);
    }
    progress.total = unread;
    for table in database.iter().filter(|file| file.reused.is_none() && is_table(&file.name)) {
        progress.observer.step("table")?;
        check_table(&table.path, &checkpoint_dir.join("checked"))?;
        progress.advance(usize::try_from(table.stamp.size()).unwrap_or(usize::MAX));
    }
    Ok(None)
}

/// Returns true if a file of the checkpoint belongs in the backup. RocksDB's info log and lock file do not.
fn is_data_file(name: &str) -> bool {
    name != "LOCK" && name != "LOG" && !name.starts_with("LOG.old")
}

pub(super) fn publish(
    folder: &Folder,
    lock: &WorkLock,
    manifest: &Manifest,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    observer.step("manifest")?;
    let location = folder.backups().join(&manifest.id);
    if folder.backup_ids()?.contains(&manifest.id) {
        return Err(BackupError::Refused(format!("{} is there already", location.display())));
    }
    let (text, sum) = manifest.encode();
    if folder.medium().is_bucket() {
        folder.medium().write(&location.join(SUM), &sum)?;
        observer.step("manifest written")?;
        lock.confirm()?;
        return folder.medium().write(&location.join(FILE), &text);
    }
    let work = Temporary(temporary_in(&folder.tmp()));
    let temporary = &work.0;
    folder.medium().make_folder(temporary)?;
    for (name, bytes) in [(FILE, text), (SUM, sum)] {
        let path = temporary.join(name);
        fs::write(&path, bytes)
            .and_then(|()| fs::File::open(&path)?.sync_all())
            .map_err(BackupError::io(&path))?;
    }
    sync_folder(temporary)?;
    observer.step("manifest written")?;
    lock.confirm()?;
    rename_durably(temporary, &location)
}
