//! Resumable writing of a file that is still being received. Nothing is synced until it is complete. After a
//! power failure the file is cut back to the last chunk that authenticates, and the sender resumes from
//! there.

use super::{
    FileError, Id, Key, Reader,
    seal::{CHUNK, CHUNK_BYTES, CHUNK_OVERHEAD, HEADER, Sealed, length_for},
};
use crate::mutants::{self, Mutant};
use sha2::{Digest, Sha256};
use std::{fs::OpenOptions, os::unix::fs::OpenOptionsExt, path::PathBuf};

/// An incomplete encrypted file that can be appended to. Reopen it after any error.
pub struct Partial {
    path: PathBuf,
    sealed: Sealed,
    size: u64,
    /// The plaintext of the last chunk, while that is not full.
    tail: Vec<u8>,
}

impl Partial {
    pub(super) fn open(path: PathBuf, key: &Key) -> Result<Self, FileError> {
        let file =
            OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o600).open(&path)?;
        let sealed = match Sealed::open(file.try_clone()?, key) {
            Err(FileError::Damaged(_)) => Sealed::begin(file, key)?,
            other => other?,
        };
        let length = sealed.file.metadata()?.len();
        let (full, rest) =
            ((length - HEADER) / (CHUNK + CHUNK_OVERHEAD), (length - HEADER) % (CHUNK + CHUNK_OVERHEAD));
        let (mut size, mut tail) = (full * CHUNK + rest.saturating_sub(CHUNK_OVERHEAD), Vec::new());
        while size > 0 {
            let last = (size - 1) / CHUNK;
            match sealed.read_chunk(last, size, &mut tail) {
                Ok(()) => break,
                Err(FileError::Damaged(_)) => size = last * CHUNK,
                Err(error) => return Err(error),
            }
        }
        tail.truncate((size % CHUNK) as usize);
        if length != length_for(size) {
            sealed.file.set_len(length_for(size))?;
        }
        Ok(Self { path, sealed, size, tail })
    }

    /// Returns the number of plaintext bytes written so far.
    pub fn size(&self) -> u64 {
        self.size
    }

    pub fn append(&mut self, mut plain: &[u8]) -> Result<(), FileError> {
        while !plain.is_empty() {
            let (now, later) = plain.split_at(plain.len().min(CHUNK_BYTES - self.tail.len()));
            self.tail.extend_from_slice(now);
            self.sealed.write_chunk(self.size / CHUNK, &self.tail)?;
            self.size += now.len() as u64;
            if self.tail.len() == CHUNK_BYTES {
                self.tail.clear();
            }
            plain = later;
        }
        Ok(())
    }

    /// Reads the file back and computes its id. If a chunk is corrupt, it and all later ones are dropped and
    /// an error is returned.
    pub fn finish(mut self) -> Result<CompleteFile, FileError> {
        let mut hash = Sha256::new();
        for number in 0..self.size.div_ceil(CHUNK) {
            if let Err(error) = self.sealed.read_chunk(number, self.size, &mut self.tail) {
                self.sealed.file.set_len(length_for(number * CHUNK))?;
                return Err(error);
            }
            hash.update(&self.tail);
        }
        Ok(CompleteFile { id: hash.finalize().into(), partial: self })
    }
}

/// A complete file that is ready for [`Files::store`](super::Files::store). If it is dropped instead, it
/// remains a partial file.
pub struct CompleteFile {
    id: Id,
    partial: Partial,
}

impl CompleteFile {
    pub fn id(&self) -> &Id {
        &self.id
    }

    pub fn size(&self) -> u64 {
        self.partial.size
    }

    pub fn read(&self) -> Result<Reader, FileError> {
        Ok(Reader::new(self.partial.sealed.try_clone()?, self.size()))
    }

    /// Writes the trailer, syncs the file and returns its path.
    pub(super) fn close(self) -> Result<PathBuf, FileError> {
        self.partial.sealed.write_trailer(&self.id, self.size())?;
        if !mutants::is(Mutant::SkipFileFsync) {
            self.partial.sealed.file.sync_all()?;
        }
        Ok(self.partial.path)
    }
}
