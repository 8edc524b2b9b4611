//! Receives a snapshot's files in chunks, in manifest order, and resumes an interrupted transfer.
//!
//! A file is accepted only if its SHA-256 matches the manifest; otherwise it is deleted and requested again.
//! Files left by an earlier transfer are reused: complete ones from any snapshot if name and hash match, and
//! a partial one only from the same snapshot.

use super::{CHUNK_BYTES_MAX, Manifest, SnapshotError, Staging, Throttle};
use crate::error::StorageError;
use sha2::{Digest, Sha256};

/// The name of the current transfer's manifest in the staging area. No snapshot file name starts with an
/// underscore.
const MANIFEST: &str = "_manifest";

/// The position of the next byte that a receiver needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChunkPosition {
    /// The index of the file in the manifest.
    pub file: usize,
    pub offset: u64,
}

/// The result of writing a chunk. In every case, [`Receiver::wanted`] shows what to send next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ChunkResult {
    Taken,
    /// The chunk was at the wrong position, had an invalid size or was corrupted in transit.
    Refused(String),
    /// The chunk completed a file whose hash does not match the manifest. The file is discarded and must be
    /// sent again.
    Damaged(String),
}

/// The receiving side of one snapshot transfer.
///
/// Invariants: the files before `file` are complete, verified and synced. `offset` bytes of `file` are
/// present, and `hash` is their running hash.
pub struct Receiver {
    manifest: Manifest,
    staging: Box<dyn Staging>,
    file: usize,
    offset: u64,
    hash: Sha256,
}

impl Receiver {
    /// Starts or resumes a transfer. It rehashes the files already present, throttled by `throttle`.
    pub fn begin(
        manifest: Manifest,
        mut staging: Box<dyn Staging>,
        throttle: Throttle<'_>,
    ) -> Result<Self, SnapshotError> {
        let encoded = manifest.encode()?;
        let same = staging.read(MANIFEST, 0, encoded.len() + 1).is_ok_and(|found| found == encoded);
        for name in staging.list()? {
            let wanted = manifest.files.iter().any(|f| f.name == name);
            if !(wanted || same && name == MANIFEST) {
                staging.remove(&name)?;
            }
        }
        if !same {
            staging.append(MANIFEST, &encoded)?;
            staging.sync(MANIFEST)?;
        }
        let mut receiver = Self { manifest, staging, file: 0, offset: 0, hash: Sha256::new() };
        receiver.skip_received(same, throttle)?;
        Ok(receiver)
    }

    /// Advances past files that are already complete and correct. The first incomplete file is resumed if
    /// `same` is set, which means that it belongs to this same snapshot, and is otherwise discarded.
    fn skip_received(&mut self, same: bool, throttle: Throttle<'_>) -> Result<(), SnapshotError> {
        while let Some(file) = self.manifest.files.get(self.file) {
            let name = file.name.clone();
            let mut left = match self.staging.size(&name)? {
                Some(size) if size > file.bytes || size < file.bytes && !same => {
                    self.staging.remove(&name)?;
                    0
                }
                Some(size) => size,
                None => 0,
            };
            (self.offset, self.hash) = (0, Sha256::new());
            while left > 0 {
                let bytes = self.staging.read(&name, self.offset, CHUNK_BYTES_MAX)?;
                if bytes.is_empty() {
                    break;
                }
                self.hash.update(&bytes);
                self.offset += bytes.len() as u64;
                left = left.saturating_sub(bytes.len() as u64);
                if !throttle(bytes.len() as u64) {
                    return Err(SnapshotError::Aborted);
                }
            }
            if self.offset < file.bytes {
                return Ok(());
            }
            if let Some(why) = self.finish_file()? {
                tracing::warn!(%why, "what an earlier transfer left is thrown away");
                return Ok(());
            }
        }
        Ok(())
    }

    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// Returns the position of the next byte needed, or `None` if the snapshot is complete.
    pub fn wanted(&self) -> Option<ChunkPosition> {
        (self.file < self.manifest.files.len())
            .then_some(ChunkPosition { file: self.file, offset: self.offset })
    }

    /// Returns the number of bytes received, for progress reports.
    pub fn received_bytes(&self) -> u64 {
        self.manifest.files[..self.file].iter().map(|f| f.bytes).sum::<u64>() + self.offset
    }

    /// Writes a chunk whose crc32c is `crc`. `Err` is a fatal disk error.
    pub fn put(&mut self, at: ChunkPosition, data: &[u8], crc: u32) -> Result<ChunkResult, SnapshotError> {
        let Some(wanted) = self.wanted() else {
            return Ok(ChunkResult::Refused("everything is here".into()));
        };
        if at != wanted {
            return Ok(ChunkResult::Refused(format!("{at:?} came, {wanted:?} is wanted")));
        }
        let file = &self.manifest.files[self.file];
        if data.len() > CHUNK_BYTES_MAX || self.offset + data.len() as u64 > file.bytes {
            return Ok(ChunkResult::Refused(format!("{} bytes are too many", data.len())));
        }
        if data.is_empty() && file.bytes > 0 {
            return Ok(ChunkResult::Refused("an empty chunk".into()));
        }
        if crc32c::crc32c(data) != crc {
            return Ok(ChunkResult::Refused("the chunk was damaged on the way".into()));
        }
        self.staging.append(&file.name, data)?;
        self.hash.update(data);
        self.offset += data.len() as u64;
        if self.offset < file.bytes {
            return Ok(ChunkResult::Taken);
        }
        if let Some(why) = self.finish_file()? {
            return Ok(ChunkResult::Damaged(why));
        }
        // The next files may be empty or left from an earlier transfer.
        self.skip_received(false, &mut |_| true)?;
        Ok(ChunkResult::Taken)
    }

    /// Verifies and syncs the current file once all its bytes are present. Returns the reason if it is
    /// discarded.
    fn finish_file(&mut self) -> Result<Option<String>, StorageError> {
        let file = &self.manifest.files[self.file];
        let found: [u8; 32] = std::mem::take(&mut self.hash).finalize().into();
        self.offset = 0;
        if found != file.sha256 {
            self.staging.remove(&file.name)?;
            return Ok(Some(format!("file {} is not what the manifest says", file.name)));
        }
        // Create the file, in case it is empty and no chunk was sent.
        self.staging.append(&file.name, &[])?;
        self.staging.sync(&file.name)?;
        self.file += 1;
        Ok(None)
    }

    /// Finishes a complete transfer and returns the manifest and the staging area, which then holds only the
    /// snapshot's files.
    pub(crate) fn into_parts(mut self) -> Result<(Manifest, Box<dyn Staging>), SnapshotError> {
        if let Some(wanted) = self.wanted() {
            return Err(SnapshotError::ManifestMismatch(format!("{wanted:?} has not come")));
        }
        self.staging.remove(MANIFEST)?;
        Ok((self.manifest, self.staging))
    }
}
