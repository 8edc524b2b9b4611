//! Restores files from a backup to a running node (`oknoctl restore-files`). The node lists the files that it
//! lacks, and receives them in chunks.
//!
//! Invariant: a file is stored only if the state refers to it and its contents hash to its id. A restore
//! therefore needs no commit.

use okno_api::{failure::Failure, features::files::store::Shelf};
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
use std::{collections::BTreeSet, time::Duration};

const _: () = assert!(referenced::TABLE == Table::FileNamed.number(), "backups read the domain's table");

/// The maximum number of files that one `ListMissingFiles` call examines.
const LOOKED_AT_MAX: usize = 4_096;
/// The maximum number of chunks that are written concurrently.
const AT_ONCE_MAX: usize = 16;
/// The space reserved in a request for the fields other than the chunk's data.
const AROUND_BYTES: u64 = 1_024;

/// Lists missing files and receives their contents from a backup. Its methods block on disk I/O.
pub struct Returns {
    piece_bytes_max: u64,
    under_way: Mutex<BTreeSet<Id>>,
}

fn id(field: &str, text: &str) -> Result<Id, Failure> {
    let wrong =
        || Failure::field(field, "ожидаются 64 шестнадцатеричные цифры", "expected 64 hexadecimal digits");
    FileId::parse(text).map(|id| id.0).ok_or_else(wrong)
}

fn unreadable(error: StorageError) -> Failure {
    Failure::Internal { detail: error.to_string() }
}

fn unwritten(error: FileError) -> Failure {
    Failure::not_applied("BACKUP_FAILED", Duration::from_secs(5), error.to_string())
}

impl Returns {
    pub fn new(message_bytes_max: usize) -> Self {
        let piece_bytes_max = (message_bytes_max as u64).saturating_sub(AROUND_BYTES);
        Self { piece_bytes_max, under_way: Mutex::default() }
    }

    pub fn missing(
        &self,
        shelf: &Shelf,
        view: &StateView,
        after: &str,
    ) -> Result<v1::ListMissingFilesResponse, Failure> {
        let after = (!after.is_empty()).then(|| id("after", after)).transpose()?;
        let ids = referenced::page(view, after.as_ref(), LOOKED_AT_MAX).map_err(unreadable)?;
        let (store, mut files) = (shelf.store()?, Vec::new());
        for id in ids.iter().filter(|id| !store.has(id) || shelf.is_damaged(id)) {
            let index = referenced::touched_at(view, id).map_err(unreadable)?;
            files.push(v1::MissingFile { id: hex::encode(id), index });
        }
        Ok(v1::ListMissingFilesResponse {
            served_by: 0,
            files,
            looked_at: ids.len() as u64,
            next: ids.last().filter(|_| ids.len() == LOOKED_AT_MAX).map(hex::encode).unwrap_or_default(),
            piece_bytes_max: self.piece_bytes_max,
        })
    }

    /// Stores one chunk. Returns true if the file is now complete or is not needed.
    pub fn take(
        &self,
        shelf: &Shelf,
        view: &StateView,
        piece: &v1::ReturnFileRequest,
    ) -> Result<bool, Failure> {
        let (store, id) = (shelf.store()?, id("id", &piece.id)?);
        // The file may have outlived its seven-day retention period since it was listed.
        if (store.has(&id) && !shelf.is_damaged(&id)) || !referenced::is(view, &id).map_err(unreadable)? {
            return Ok(true);
        }
        {
            let mut under_way = self.under_way.lock();
            if under_way.len() >= AT_ONCE_MAX || !under_way.insert(id) {
                return Err(Failure::exhausted("BACKUP_BUSY", "other pieces are being written"));
            }
        }
        let written = Self::write(store, &id, piece);
        if written == Ok(true) {
            shelf.returned(&id);
        }
        self.under_way.lock().remove(&id);
        written
    }

    fn write(store: &Files, id: &Id, piece: &v1::ReturnFileRequest) -> Result<bool, Failure> {
        let name: [u8; 32] = Sha256::new().chain_update(b"returned").chain_update(id).finalize().into();
        if piece.offset == 0 {
            store.forget_partial(&name).map_err(unwritten)?;
        }
        let mut partial = store.partial(&name).map_err(unwritten)?;
        // Skip the bytes that were already received, so that a repeated chunk is harmless.
        let Some(known) = partial.size().checked_sub(piece.offset) else {
            return Err(Failure::field(
                "offset",
                "предыдущие байты файла не получены: начните его с 0",
                "the bytes before it have not come: begin the file at 0",
            ));
        };
        let new = usize::try_from(known).ok().and_then(|known| piece.data.get(known..)).unwrap_or_default();
        partial.append(new).map_err(unwritten)?;
        if !piece.last {
            return Ok(false);
        }
        let whole = partial.finish().map_err(unwritten)?;
        if whole.id() != id {
            store.forget_partial(&name).map_err(unwritten)?;
            return Err(Failure::field("data", "это байты другого файла", "the bytes have another SHA-256"));
        }
        store.keep(whole).map(|()| true).map_err(unwritten)
    }
}
