//! Takes a backup. The steps are:
//!
//! 1. Create a checkpoint of the live database, as hard links on the node's own disk.
//! 2. Open it read-only, and recompute its index and digest.
//! 3. Store those of its files that are not on the target yet.
//! 4. Store the files outside the log (scans, signatures and forms) that it references.
//! 5. Write and sync the manifest, and rename it into place.
//!
//! Because the manifest comes last, a backup is either complete or absent. An interruption never affects
//! earlier backups.

use super::{
    BackupError, Observer, Phase,
    crypt::Recipients,
    files::copy::Copier,
    format_time,
    manifest::{FILE, FORMAT, FileEntry, Manifest, MemberEntry, SUM, TRAIL_PREFIX, readable},
    now_ms,
    objects::{Progress, StoredForms, store},
    target::{Folder, WorkLock, names, remove, rename_durably, sync_folder},
    throttle::Throttle,
    verify::DbSnapshot,
};
use okno_storage::{error::StorageError, files::Files};
use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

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
    pub store: Option<&'a Files>,
    /// The time limit for copying those files. Any that remain are recorded as wanted, and the file archive
    /// copies them later.
    pub files_within: Duration,
}

/// Takes a backup and returns its manifest. The caller must hold the lock for
/// [`super::target::Work::Backup`].
pub fn take(
    folder: &Folder,
    lock: &mut WorkLock,
    source: &dyn Source,
    info: &BackupInfo,
    options: &Options<'_>,
    observer: &dyn Observer,
) -> Result<Manifest, BackupError> {
    let begun = Instant::now();
    let checkpoint_dir = options.work.join("checkpoint");
    // Remove the leftovers of an interrupted backup.
    remove(&checkpoint_dir)?;
    remove(&options.work.join("checkpoint.tmp"))?;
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
    lock: &mut WorkLock,
    checkpoint_dir: &Path,
    info: &BackupInfo,
    options: &Options<'_>,
    begun: Instant,
    observer: &dyn Observer,
) -> Result<Manifest, BackupError> {
    let created_ms = now_ms();
    observer.step("digest")?;
    observer.progress(Phase::Digest, 0, 0);
    let opened = DbSnapshot::open(checkpoint_dir)?;
    let progress =
        Progress { observer, throttle: Throttle::new(options.rate), phase: Phase::Digest, done: 0, total: 0 };
    let (mark, digest) = (opened.mark.clone(), opened.digest(progress)?);
    let (level, (cluster, members)) = (opened.level, opened.founding.clone());
    if cluster != folder.cluster {
        return Err(BackupError::Refused(format!(
            "the data are of cluster {cluster}, the folder of cluster {}",
            folder.cluster
        )));
    }
    let earlier = readable(folder)?;
    let mut stored = StoredForms::of(&earlier);
    let database: Vec<(String, PathBuf)> = names(checkpoint_dir)?
        .into_iter()
        .filter(|name| is_data_file(name))
        .map(|name| (name.clone(), checkpoint_dir.join(name)))
        .collect();
    let mut total = 0;
    for (_, path) in database.iter().chain(&info.software) {
        // A new file is read twice: once to hash it and once to copy it.
        total += path.metadata().map_err(BackupError::io(path))?.len();
    }
    let mut progress =
        Progress { observer, throttle: Throttle::new(options.rate), phase: Phase::Store, done: 0, total };
    let mut new_bytes = 0;
    let mut put = |files: &[(String, PathBuf)],
                   progress: &mut Progress<'_>|
     -> Result<Vec<FileEntry>, BackupError> {
        let mut entries = Vec::new();
        for (name, path) in files {
            let (entry, new) =
                store(folder, lock, options.recipients, &stored, (name.as_str(), path.as_path()), progress)?;
            if new {
                new_bytes += entry.stored_size;
                stored.note(&options.recipients.name(), &entry);
            }
            entries.push(entry);
        }
        Ok(entries)
    };
    let database = put(&database, &mut progress)?;
    let software = put(&info.software, &mut progress)?;
    let progress =
        Progress { observer, throttle: Throttle::new(options.rate), phase: Phase::Blobs, done: 0, total: 0 };
    let mut copier = Copier { folder, lock, recipients: options.recipients, store: options.store, progress };
    copier.copy_referenced(&opened.view(), mark.index, options.files_within)?;
    drop(opened);
    let manifest = Manifest {
        format: FORMAT,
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
        digest: hex::encode(digest),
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
        new_bytes,
        seconds: begun.elapsed().as_secs_f64(),
    };
    publish(folder, lock, &manifest, observer)?;
    Ok(manifest)
}

/// Returns true if a file of the checkpoint belongs in the backup. RocksDB's info log and lock file do not.
fn is_data_file(name: &str) -> bool {
    name != "LOCK" && name != "LOG" && !name.starts_with("LOG.old")
}

fn publish(
    folder: &Folder,
    lock: &mut WorkLock,
    manifest: &Manifest,
    observer: &dyn Observer,
) -> Result<(), BackupError> {
    observer.step("manifest")?;
    let location = folder.backups().join(&manifest.id);
    if location.exists() {
        return Err(BackupError::Refused(format!("{} is there already", location.display())));
    }
    let temporary = lock.temporary();
    fs::create_dir(&temporary).map_err(BackupError::io(&temporary))?;
    let (text, sum) = manifest.encode();
    for (name, bytes) in [(FILE, text), (SUM, sum)] {
        let path = temporary.join(name);
        fs::write(&path, bytes)
            .and_then(|()| fs::File::open(&path)?.sync_all())
            .map_err(BackupError::io(&path))?;
    }
    sync_folder(&temporary)?;
    observer.step("manifest written")?;
    rename_durably(&temporary, &location)
}
