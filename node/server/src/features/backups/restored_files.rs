//! Restores files from a backup to a running node (`oknoctl restore-files`). The node lists the files that it
//! lacks, and receives them in chunks.
//!
//! Invariant: a file is stored only if the state refers to it and its contents hash to its id. A restore
//! therefore needs no commit.

use okno_api::{blobs::BlobStore, failure::Failure};
use okno_domain::{file::FileId, rows::Table};
use okno_ops::backup::files::referenced;
use okno_proto::v1;
use okno_storage::{
    error::StorageError,
    files::{FileError, Files, Id},
    state::StateView,
};
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

const _: () = assert!(referenced::TABLE == Table::FileNamed.number(), "backups read the domain's table");
const _: () = assert!(referenced::COLD_TABLE == Table::FileCold.number(), "backups read the domain's table");

/// The maximum number of files that one `ListMissingFiles` call examines.
const PAGE_SIZE: usize = 4_096;
/// The maximum number of chunks that are written concurrently.
const CONCURRENT_MAX: usize = 16;
/// The space reserved in a request for the fields other than the chunk's data.
const OVERHEAD_BYTES: u64 = 1_024;

/// Lists missing files and receives their contents from a backup. Its methods block on disk I/O.
pub struct FileRestorer {
    chunk_bytes_max: u64,
    in_progress: Mutex<BTreeSet<Id>>,
}

fn id(field: &str, text: &str) -> Result<Id, Failure> {
    let invalid =
        || Failure::field(field, "ожидаются 64 шестнадцатеричные цифры", "expected 64 hexadecimal digits");
    FileId::parse(text).map(|id| id.0).ok_or_else(invalid)
}

fn read_failure(error: StorageError) -> Failure {
    Failure::Internal { detail: error.to_string() }
}

fn write_failure(error: FileError) -> Failure {
    Failure::not_applied("BACKUP_FAILED", Duration::from_secs(5), error.to_string())
}

impl FileRestorer {
    pub fn new(message_bytes_max: usize) -> Self {
        let chunk_bytes_max = (message_bytes_max as u64).saturating_sub(OVERHEAD_BYTES);
        Self { chunk_bytes_max, in_progress: Mutex::default() }
    }

    pub fn missing(
        &self,
        blobs: &BlobStore,
        view: StateView,
        after: &str,
    ) -> Result<v1::ListMissingFilesResponse, Failure> {
        let after = (!after.is_empty()).then(|| id("after", after)).transpose()?;
        let ids = referenced::page(&view, after.as_ref(), PAGE_SIZE).map_err(read_failure)?;
        let (store, mut absent) = (blobs.store()?, BTreeMap::new());
        for id in ids.iter().filter(|id| !store.has(id) || blobs.is_damaged(id)) {
            absent.insert(*id, referenced::touched_at(&view, id).map_err(read_failure)?);
        }
        let (applied, _) = view.applied().map_err(read_failure)?;
        let in_bucket = blobs.held_by_bucket(view, &absent.keys().copied().collect::<Vec<_>>())?;
        absent.retain(|id, _| !in_bucket.contains(id));
        absent.keys().filter(|id| !store.has(id)).for_each(|id| blobs.found_absent(*id, applied));
        let files =
            absent.into_iter().map(|(id, index)| v1::MissingFile { id: hex::encode(id), index }).collect();
        Ok(v1::ListMissingFilesResponse {
            served_by: 0,
            files,
            looked_at: ids.len() as u64,
            next: ids.last().filter(|_| ids.len() == PAGE_SIZE).map(hex::encode).unwrap_or_default(),
            piece_bytes_max: self.chunk_bytes_max,
        })
    }

    /// Stores one chunk. Returns true if the file is now complete or is not needed.
    pub fn receive(
        &self,
        blobs: &BlobStore,
        view: &StateView,
        chunk: &v1::ReturnFileRequest,
    ) -> Result<bool, Failure> {
        let (store, id) = (blobs.store()?, id("id", &chunk.id)?);
        // The file may have outlived its seven-day retention period since it was listed.
        if (store.has(&id) && !blobs.is_damaged(&id))
            || !referenced::contains(view, &id).map_err(read_failure)?
        {
            return Ok(true);
        }
        {
            let mut in_progress = self.in_progress.lock();
            if in_progress.len() >= CONCURRENT_MAX || !in_progress.insert(id) {
                return Err(Failure::exhausted("BACKUP_BUSY", "other pieces are being written"));
            }
        }
        let written = Self::write(store, &id, chunk);
        if written == Ok(true) {
            blobs.mark_restored(&id);
        }
        self.in_progress.lock().remove(&id);
        written
    }

    fn write(store: &Files, id: &Id, chunk: &v1::ReturnFileRequest) -> Result<bool, Failure> {
        let name: [u8; 32] = Sha256::new().chain_update(b"returned").chain_update(id).finalize().into();
        if chunk.offset == 0 {
            store.forget_partial(&name).map_err(write_failure)?;
        }
        let mut partial = store.partial(&name).map_err(write_failure)?;
        // Skip the bytes that were already received, so that a repeated chunk is harmless.
        let Some(overlap) = partial.size().checked_sub(chunk.offset) else {
            return Err(Failure::field(
                "offset",
                "предыдущие байты файла не получены: начните его с 0",
                "the bytes before it have not come: begin the file at 0",
            ));
        };
        let new =
            usize::try_from(overlap).ok().and_then(|overlap| chunk.data.get(overlap..)).unwrap_or_default();
        partial.append(new).map_err(write_failure)?;
        if !chunk.last {
            return Ok(false);
        }
        let whole = partial.finish().map_err(write_failure)?;
        if whole.id() != id {
            store.forget_partial(&name).map_err(write_failure)?;
            return Err(Failure::field("data", "это байты другого файла", "the bytes have another SHA-256"));
        }
        store.store(whole).map(|()| true).map_err(write_failure)
    }
}
