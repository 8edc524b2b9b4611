//! Snapshots of a real node, stored as directories in its data directory.
//!
//! ```text
//! <data>/db, <data>/db-<term>-<index>   databases; `identity` names the live one.
//!                                       A suffix such as `-2` marks another snapshot at the same index.
//! <data>/incoming/                      files of a snapshot being received
//! <data>/copies/<n>/                    snapshots being sent
//! ```

use super::{
    Candidate, DatabaseHome, DirectoryStaging, Manifest, ManifestFile, Receiver, SnapshotError,
    SnapshotOrigin, Source, Staging, Throttle, files,
};
use crate::{
    engine::Engine,
    error::StorageError,
    rocks::{RocksEngine, RocksOptions},
    slot::EngineSlot,
};
use bytes::Bytes;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

const INCOMING: &str = "incoming";
const OUTGOING: &str = "copies";
/// The prefix of database directory names.
const DATABASE: &str = "db";
/// The read size for hashing a file.
const SUM_BYTES: usize = 1024 * 1024;

/// The live database. Invariant: `engine` is the engine in `slot`.
struct Live {
    slot: EngineSlot,
    engine: Mutex<RocksEngine>,
}

/// The RocksDB databases in a node's data directory.
pub struct RocksHome {
    data: PathBuf,
    options: RocksOptions,
    live: Arc<Live>,
    outgoing: AtomicU64,
}

impl RocksHome {
    /// Creates the home for `live`, the open database in `data` that `identity` names. It removes outgoing
    /// snapshots and all other databases, which are left by interrupted removals or installations. Incoming
    /// files are retained, so that a transfer can resume.
    pub fn new(
        data: impl Into<PathBuf>,
        live: RocksEngine,
        options: &RocksOptions,
    ) -> Result<Self, StorageError> {
        let data = data.into();
        for name in files::names(&data)? {
            let path = data.join(&name);
            let database = name == DATABASE || name.starts_with("db-");
            if name == OUTGOING || database && path != live.path() && path.is_dir() {
                tracing::info!(path = %path.display(), "what `identity` does not name is removed");
                files::remove_directory(&path)?;
            }
        }
        let live = Live { slot: EngineSlot::new(Arc::new(live.clone())), engine: Mutex::new(live) };
        Ok(Self { data, options: options.clone(), live: Arc::new(live), outgoing: AtomicU64::new(0) })
    }

    /// Returns the live database as a `RocksEngine`, for checkpoints or its path.
    pub fn live(&self) -> RocksEngine {
        self.live.engine.lock().clone()
    }
}

impl DatabaseHome for RocksHome {
    fn engine(&self) -> Arc<dyn Engine> {
        Arc::new(self.live.slot.clone())
    }

    fn take(
        &self,
        origin: &SnapshotOrigin,
        throttle: Throttle<'_>,
    ) -> Result<Arc<dyn Source>, SnapshotError> {
        let outgoing = self.data.join(OUTGOING);
        fs::create_dir_all(&outgoing).map_err(files::io_error(&outgoing))?;
        let path = outgoing.join(self.outgoing.fetch_add(1, Ordering::Relaxed).to_string());
        let checkpoint = Directory { path: path.clone() };
        self.live().checkpoint(&path)?;
        let (mut manifest, names) = RocksEngine::strip_checkpoint(&path, &self.options, |checkpoint| {
            super::strip(checkpoint, origin, &mut *throttle)
        })?;
        manifest.files = hash_files(&path, &names, throttle)?;
        if manifest.files.len() > super::FILES_MAX {
            return Err(StorageError::TooLarge(format!("a copy of {} files", manifest.files.len())).into());
        }
        Ok(Arc::new(RocksSource { manifest, checkpoint }))
    }

    fn incoming(&self) -> Result<Box<dyn Staging>, StorageError> {
        Ok(Box::new(DirectoryStaging::new(self.data.join(INCOMING))?))
    }

    fn free_bytes(&self) -> Result<u64, StorageError> {
        crate::rocks::free_bytes(&self.data).map_err(files::io_error(&self.data))
    }

    fn candidate(&self, receiver: Receiver) -> Result<Candidate, SnapshotError> {
        let (manifest, staging) = receiver.into_parts()?;
        drop(staging);
        let live = self.live();
        let live = live.path().file_name().unwrap_or_default().to_string_lossy();
        let name = super::free_name(&manifest, &live, |name| self.data.join(name).exists())
            .ok_or(SnapshotError::Old { index: manifest.index, applied: manifest.index })?;
        let path = self.data.join(&name);
        fs::rename(self.data.join(INCOMING), &path).map_err(files::io_error(&path))?;
        files::sync_directory(&self.data)?;
        let engine = match RocksEngine::open(&path, &self.options) {
            Ok(engine) => engine,
            Err(error) => {
                // Remove the unusable directory now. A later snapshot at this index gets another name, so
                // this one would stay on disk until a restart.
                files::remove_directory(&path)?;
                return Err(error.into());
            }
        };
        let (live, installed) = (self.live.clone(), engine.clone());
        let enter = move || {
            let old = std::mem::replace(&mut *live.engine.lock(), installed.clone());
            live.slot.exchange(Arc::new(installed));
            old.remove_when_closed();
        };
        let discarded = engine.clone();
        let discard = move || discarded.remove_when_closed();
        Candidate::new(manifest, name, Arc::new(engine), Box::new(enter), Box::new(discard))
    }
}

/// Computes the size and SHA-256 of each of a snapshot's files.
fn hash_files(
    path: &Path,
    names: &[String],
    throttle: Throttle<'_>,
) -> Result<Vec<ManifestFile>, SnapshotError> {
    let mut out = Vec::with_capacity(names.len());
    for name in names {
        let (mut hash, mut bytes) = (Sha256::new(), 0);
        loop {
            let piece = files::read_at(&path.join(name), bytes, SUM_BYTES)?;
            if piece.is_empty() {
                break;
            }
            hash.update(&piece);
            bytes += piece.len() as u64;
            if !throttle(piece.len() as u64) {
                return Err(SnapshotError::Aborted);
            }
        }
        out.push(ManifestFile { name: name.clone(), bytes, sha256: hash.finalize().into() });
    }
    Ok(out)
}

pub(crate) fn remove_or_warn(path: &Path) {
    if let Err(error) = files::remove_directory(path) {
        // This is harmless, because the next start removes the directory.
        tracing::warn!(path = %path.display(), %error, "an old database is not removed");
    }
}

/// A directory that is removed on drop.
struct Directory {
    path: PathBuf,
}

impl Drop for Directory {
    fn drop(&mut self) {
        remove_or_warn(&self.path);
    }
}

struct RocksSource {
    manifest: Manifest,
    checkpoint: Directory,
}

impl Source for RocksSource {
    fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    fn read(&self, file: usize, offset: u64, max: usize) -> Result<Bytes, StorageError> {
        let Some(file) = self.manifest.files.get(file) else { return Ok(Bytes::new()) };
        files::read_at(&self.checkpoint.path.join(&file.name), offset, max)
    }
}
