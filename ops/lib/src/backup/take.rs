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
    BackupError, Phase, Watch,
    crypt::Recipients,
    files::copy::Copier,
    manifest::{FILE, FORMAT, FileEntry, Manifest, MemberEntry, SUM, readable},
    moment, now_ms,
    objects::{Course, Stored, store},
    target::{Folder, Held, names, put_in_place, remove, sync_folder},
    throttle::Pace,
    verify::Copy,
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
pub struct Facts {
    pub cluster_name: String,
    pub generation: u64,
    /// The initial value h₀ of the hash chain, from the node's identity.
    pub genesis: [u8; 32],
    pub node: u64,
    pub version: String,
    /// The program and settings files to include, as (name in the backup, path).
    pub software: Vec<(String, PathBuf)>,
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
    held: &mut Held,
    source: &dyn Source,
    facts: &Facts,
    options: &Options<'_>,
    watch: &dyn Watch,
) -> Result<Manifest, BackupError> {
    let begun = Instant::now();
    let copy = options.work.join("checkpoint");
    // Remove the leftovers of an interrupted backup.
    remove(&copy)?;
    remove(&options.work.join("checkpoint.tmp"))?;
    watch.step("checkpoint")?;
    watch.progress(Phase::Copy, 0, 0);
    source.checkpoint(&copy)?;
    let taken = from_copy(folder, held, &copy, facts, options, begun, watch);
    // Always remove the checkpoint, because its hard links would keep deleted tables on the node's disk.
    let removed = remove(&copy);
    let manifest = taken?;
    removed?;
    Ok(manifest)
}

fn from_copy(
    folder: &Folder,
    held: &mut Held,
    copy: &Path,
    facts: &Facts,
    options: &Options<'_>,
    begun: Instant,
    watch: &dyn Watch,
) -> Result<Manifest, BackupError> {
    let created_ms = now_ms();
    watch.step("digest")?;
    watch.progress(Phase::Digest, 0, 0);
    let opened = Copy::open(copy)?;
    let course = Course { watch, pace: Pace::new(options.rate), phase: Phase::Digest, done: 0, total: 0 };
    let (mark, digest) = (opened.mark.clone(), opened.digest(course)?);
    let (level, (cluster, members)) = (opened.level, opened.founding.clone());
    if cluster != folder.cluster {
        return Err(BackupError::Refused(format!(
            "the data are of cluster {cluster}, the folder of cluster {}",
            folder.cluster
        )));
    }
    let earlier = readable(folder)?;
    let mut stored = Stored::of(&earlier);
    let database: Vec<(String, PathBuf)> = names(copy)?
        .into_iter()
        .filter(|name| belongs(name))
        .map(|name| (name.clone(), copy.join(name)))
        .collect();
    let mut total = 0;
    for (_, path) in database.iter().chain(&facts.software) {
        // A new file is read twice: once to hash it and once to copy it.
        total += path.metadata().map_err(BackupError::io(path))?.len();
    }
    let mut course = Course { watch, pace: Pace::new(options.rate), phase: Phase::Store, done: 0, total };
    let mut new_bytes = 0;
    let mut put = |files: &[(String, PathBuf)],
                   course: &mut Course<'_>|
     -> Result<Vec<FileEntry>, BackupError> {
        let mut entries = Vec::new();
        for (name, path) in files {
            let (entry, new) =
                store(folder, held, options.recipients, &stored, (name.as_str(), path.as_path()), course)?;
            if new {
                new_bytes += entry.stored_size;
                stored.note(&options.recipients.name(), &entry);
            }
            entries.push(entry);
        }
        Ok(entries)
    };
    let database = put(&database, &mut course)?;
    let software = put(&facts.software, &mut course)?;
    let course = Course { watch, pace: Pace::new(options.rate), phase: Phase::Blobs, done: 0, total: 0 };
    let mut copier = Copier { folder, held, recipients: options.recipients, store: options.store, course };
    copier.all(&opened.view(), mark.index, options.files_within)?;
    drop(opened);
    let manifest = Manifest {
        format: FORMAT,
        id: Manifest::id_of(created_ms, mark.index),
        cluster,
        cluster_name: facts.cluster_name.clone(),
        generation: facts.generation,
        genesis: hex::encode(facts.genesis),
        node: facts.node,
        created_ms,
        created: moment(created_ms),
        index: mark.index,
        term: mark.term,
        chain: hex::encode(mark.chain),
        digest: hex::encode(digest),
        time_ms: mark.time_ms,
        time: moment(mark.time_ms),
        level,
        members: members
            .into_iter()
            .map(|m| MemberEntry {
                node_id: m.node_id,
                peer_address: m.peer_address,
                incarnation: m.incarnation,
            })
            .collect(),
        version: facts.version.clone(),
        recipients_name: options.recipients.name(),
        recipients: options.recipients.texts().to_vec(),
        database,
        software,
        new_bytes,
        seconds: begun.elapsed().as_secs_f64(),
    };
    publish(folder, held, &manifest, watch)?;
    Ok(manifest)
}

/// Returns true if a file of the checkpoint belongs in the backup. RocksDB's info log and lock file do not.
fn belongs(name: &str) -> bool {
    name != "LOCK" && name != "LOG" && !name.starts_with("LOG.old")
}

fn publish(
    folder: &Folder,
    held: &mut Held,
    manifest: &Manifest,
    watch: &dyn Watch,
) -> Result<(), BackupError> {
    watch.step("manifest")?;
    let place = folder.backups().join(&manifest.id);
    if place.exists() {
        return Err(BackupError::Refused(format!("{} is there already", place.display())));
    }
    let temporary = held.temporary();
    fs::create_dir(&temporary).map_err(BackupError::io(&temporary))?;
    let (text, sum) = manifest.encode();
    for (name, bytes) in [(FILE, text), (SUM, sum)] {
        let path = temporary.join(name);
        fs::write(&path, bytes)
            .and_then(|()| fs::File::open(&path)?.sync_all())
            .map_err(BackupError::io(&path))?;
    }
    sync_folder(&temporary)?;
    watch.step("manifest written")?;
    put_in_place(&temporary, &place)
}
