//! Reading files. If this node's replica is missing or damaged, the node first fetches one from a peer or the
//! bucket, and the caller only sees a delay.

use super::{BlobStore, disk_failure, known::FileInfo, peers};
use crate::{
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
    node_backend::NodeBackend,
};
use bytes::Bytes;
use okno_domain::file::{FileId, FileRef};
use okno_infra::shares::Place;
use okno_storage::files::{CHUNK_BYTES, FileError, Reader};
use std::{
    io::{Read, Seek, SeekFrom},
    sync::Arc,
    time::Duration,
};

/// The size of the largest file that [`Call::read_file_bytes`] loads into memory.
const IN_MEMORY_MAX: u64 = 16 * 1024 * 1024;

/// Reads up to `limit` bytes, and at most one piece. Returns no bytes at the end of the file.
pub(super) fn next_piece(mut reader: Reader, limit: u64) -> Result<(Reader, Bytes), FileError> {
    let mut piece = vec![0; limit.min(CHUNK_BYTES as u64) as usize];
    let read = reader.read(&mut piece)?;
    piece.truncate(read);
    Ok((reader, piece.into()))
}

/// A reader that streams a byte range of a file to a caller.
pub struct RangeReader {
    backend: Arc<Backend>,
    info: FileInfo,
    reader: Option<Reader>,
    /// The offset of the next byte to read.
    pub offset: u64,
    end: u64,
    _place: Place,
}

impl RangeReader {
    /// Starts a read at `offset`. A `length` of 0 reads to the end of the file. The read counts towards the share of
    /// `holder`, who is a caller or a task of the node.
    pub fn new(
        backend: Arc<Backend>,
        holder: &str,
        info: FileInfo,
        offset: u64,
        length: u64,
    ) -> Result<Self> {
        let size = info.file.size;
        if offset > size {
            return Err(Failure::field("offset", "дальше конца файла", &format!("expected at most {size}")));
        }
        backend.files.store()?;
        backend.files.cold.touch(&info.file.id.0);
        let place = backend.files.reads.take(holder);
        let _place =
            place.ok_or_else(|| Failure::exhausted("OVERLOADED", "too many files are being read"))?;
        let end = if length == 0 { size } else { size.min(offset.saturating_add(length)) };
        Ok(Self { backend, info, reader: None, offset, end, _place })
    }

    /// Returns the next piece, or `None` at the end of the range.
    pub async fn next(&mut self) -> Result<Option<Bytes>> {
        if self.offset >= self.end {
            return Ok(None);
        }
        let piece = match self.read().await? {
            Ok(piece) => piece,
            Err(_) => {
                self.backend.ensure_intact(&self.info).await?;
                self.read().await?.map_err(disk_failure)?
            }
        };
        self.offset += piece.len() as u64;
        Ok(Some(piece))
    }

    /// Reads the rest of the range into memory.
    pub(crate) async fn read_all(mut self) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        while let Some(piece) = self.next().await? {
            bytes.extend_from_slice(&piece);
        }
        Ok(bytes)
    }

    async fn read(&mut self) -> Result<Result<Bytes, FileError>> {
        let (open, id, offset, end) = (self.reader.take(), self.info.file.id.0, self.offset, self.end);
        let read = self.backend.files.with_store(move |files| {
            Ok(open.map_or_else(|| files.read(&id), Ok).and_then(|mut reader| {
                reader.seek(SeekFrom::Start(offset))?;
                next_piece(reader, end - offset)
            }))
        });
        Ok(read.await?.map(|(reader, piece)| {
            self.reader = Some(reader);
            piece
        }))
    }
}

impl Backend {
    /// Verifies this node's replica, and fetches a new one if it is missing or damaged.
    async fn ensure_intact(self: &Arc<Self>, info: &FileInfo) -> Result<()> {
        let backend = NodeBackend::of(self).ok_or_else(super::known::not_here)?;
        let (id, size, holders) = (info.file.id.0, info.file.size, info.holders.clone());
        let guard = self.files.locks.acquire(&id).await;
        let cold = info.cold.clone();
        let work = async move {
            if backend.files.is_intact(id).await? {
                return Ok(());
            }
            let Some(cold) = cold else {
                // A damaged replica is queued already, and is no miss.
                backend.files.found_absent(id, backend.query.applied().0);
                return Ok(peers::fetch(&backend, &guard, id, size, &holders).await?);
            };
            let Err(failure) = backend.files.fetch_cold(cold.clone()).await else { return Ok(()) };
            // Another member may still have the file in its cache.
            peers::fetch(&backend, &guard, id, size, &holders).await.map_err(|_| failure)?;
            backend.files.cold.cached(&cold);
            Ok(())
        };
        self.files.detached(work).await
    }
}

impl Call {
    /// Opens the decrypted content of a file that the caller may read. The handler must record the read in
    /// the audit log. The reader blocks, so use it in [`BlobStore::blocking`]. Damage in the middle of the
    /// replica fails this read, and the next read gets a repaired replica.
    pub async fn read_file(&self, id: FileId) -> Result<(FileRef, PlainReader)> {
        let info = self.file_readable(id).await?;
        self.files.cold.touch(&id.0);
        let opened = self.files.with_store(move |files| Ok(files.read(&id.0))).await?;
        let reader = match opened {
            Ok(reader) if !self.files.missing.needs_repair(&id.0) => reader,
            _ => {
                let repaired =
                    tokio::time::timeout_at(self.context.deadline.into(), self.ensure_intact(&info)).await;
                let pause = Duration::from_millis(200);
                repaired.map_err(|_| {
                    Failure::not_applied("FILE_IN_WORK", pause, "the file is being fetched")
                })??;
                self.files.with_store(move |files| files.read(&id.0)).await?
            }
        };
        Ok((info.file, PlainReader { reader, id, blobs: self.files.clone() }))
    }

    /// Reads a whole file into memory, if the caller may read it and it is at most 16 MiB.
    pub async fn read_file_bytes(&self, id: FileId) -> Result<(FileRef, Vec<u8>)> {
        let info = self.file_readable(id).await?;
        let file = info.file.clone();
        if file.size > IN_MEMORY_MAX {
            return Err(Failure::field(
                "id",
                "файл слишком велик для этого",
                "expected a file of at most 16 MiB",
            ));
        }
        Ok((
            file,
            RangeReader::new(self.backend.clone(), &self.caller().principal, info, 0, 0)?.read_all().await?,
        ))
    }
}

/// A blocking reader of a replica's decrypted content. A read error schedules the replica for repair.
pub struct PlainReader {
    reader: Reader,
    id: FileId,
    blobs: Arc<BlobStore>,
}

impl Read for PlainReader {
    fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
        self.reader.read(into).map_err(|error| {
            let error = FileError::from(error);
            self.blobs.found_damaged(self.id.0, &error);
            error.into()
        })
    }
}
