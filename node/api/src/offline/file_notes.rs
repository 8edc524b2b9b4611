//! An office server's notes about files: which ones are stored locally and wait for upload, and the metadata
//! of those that the cluster has.
//!
//! Invariant: a file is durably noted as waiting before any caller learns that it is stored, and its content
//! is removed only after the cluster has committed it.

use super::handle::or_exit;
use okno_domain::{
    file::{FileId, FileRef},
    time::DAY_MS,
};
use okno_runtime::office::Notes;
use okno_storage::{engine::Sync, error::StorageError};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tokio::time::Instant;

/// The two key spaces of notes. Both are keyed by file id.
const WAITING: u8 = 1;
const IN_CLUSTER: u8 = 2;
const PAGE: usize = 512;
/// The maximum number of files waiting for upload, which covers ten days of a large office. Each uses about
/// 150 bytes of memory.
pub const WAITING_MAX: usize = 50_000;
/// How long a file in the cluster may be referred to without checking with the cluster. The cluster removes
/// an unreferenced file after fourteen days, which leaves ten days for offline work and two for syncing.
const KNOWN_FOR_MS: i64 = 2 * DAY_MS;

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Note {
    /// The file's reference, with an empty name.
    file: FileRef,
    at_ms: i64,
}

#[derive(Debug, Clone, Copy)]
struct Waiting {
    size: u64,
    at_ms: i64,
    /// True if a command to the cluster is waiting for this file.
    wanted: bool,
    /// The time before which the upload is not retried, after the cluster refused it. Other files go first.
    retry_at: Option<Instant>,
}

/// An office server's durable notes about files, with an in-memory upload queue. Methods that read or write a
/// note block.
pub struct FileNotes {
    notes: Notes,
    waiting: Mutex<BTreeMap<FileId, Waiting>>,
}

fn damaged(error: &serde_json::Error) -> StorageError {
    StorageError::Corrupt { what: "note of a file", detail: error.to_string() }
}

fn read(bytes: &[u8]) -> Note {
    or_exit(serde_json::from_slice(bytes).map_err(|error| damaged(&error)))
}

impl FileNotes {
    pub fn open(notes: Notes) -> Self {
        let file_notes = Self { notes, waiting: Mutex::default() };
        file_notes.each(WAITING, |note| file_notes.remember(&note));
        file_notes
    }

    fn each(&self, space: u8, mut visit: impl FnMut(Note)) {
        let mut from = Vec::new();
        loop {
            let page = or_exit(self.notes.list(space, &from, PAGE));
            let Some((last, _)) = page.last() else { return };
            from = [last.as_slice(), &[0]].concat();
            page.iter().for_each(|(_, note)| visit(read(note)));
        }
    }

    fn remember(&self, Note { file, at_ms }: &Note) {
        let waiting = Waiting { size: file.size, at_ms: *at_ms, wanted: false, retry_at: None };
        self.waiting.lock().entry(file.id).or_insert(waiting);
    }

    fn write(&self, space: u8, file: &FileRef, at_ms: i64, sync: Sync) -> Note {
        let note = Note { file: FileRef { name: String::new(), ..file.clone() }, at_ms };
        let bytes = or_exit(serde_json::to_vec(&note).map_err(|error| damaged(&error)));
        or_exit(self.notes.put(space, &file.id.0, Some(&bytes), sync));
        note
    }

    /// Notes that a file is stored locally and must be uploaded.
    pub fn stored(&self, file: &FileRef, now_ms: i64) {
        self.remember(&self.write(WAITING, file, now_ms, Sync::Yes));
    }

    /// Notes that the cluster has a file, so that a reception that began online can still refer to it
    /// offline.
    pub fn in_cluster(&self, file: &FileRef, now_ms: i64) {
        self.write(IN_CLUSTER, file, now_ms, Sync::Yes);
    }

    /// Notes that a waiting file has been uploaded. The write is synced to disk, because the local content is
    /// removed next.
    pub fn uploaded(&self, file: &FileRef, now_ms: i64) {
        self.write(IN_CLUSTER, file, now_ms, Sync::No);
        or_exit(self.notes.put(WAITING, &file.id.0, None, Sync::Yes));
        self.waiting.lock().remove(&file.id);
    }

    /// Returns the metadata of a file that was recently uploaded to the cluster through this office.
    pub fn known(&self, id: FileId, now_ms: i64) -> Option<FileRef> {
        let note = read(&or_exit(self.notes.get(IN_CLUSTER, &id.0))?);
        (now_ms - note.at_ms < KNOWN_FOR_MS).then_some(note.file)
    }

    pub fn forget_old(&self, now_ms: i64) {
        self.each(IN_CLUSTER, |note| {
            if now_ms - note.at_ms >= KNOWN_FOR_MS {
                or_exit(self.notes.put(IN_CLUSTER, &note.file.id.0, None, Sync::No));
            }
        });
    }

    /// Returns the metadata of a file that is waiting for upload.
    pub fn file(&self, id: FileId) -> Option<FileRef> {
        or_exit(self.notes.get(WAITING, &id.0)).map(|note| read(&note).file)
    }

    pub fn count(&self) -> usize {
        self.waiting.lock().len()
    }

    pub fn is_waiting(&self, id: FileId) -> bool {
        self.waiting.lock().contains_key(&id)
    }

    /// Gives a file priority in the upload queue. Returns false if it is not waiting.
    pub fn prioritize(&self, id: FileId) -> bool {
        self.waiting.lock().get_mut(&id).map(|waiting| waiting.wanted = true).is_some()
    }

    pub fn defer(&self, id: FileId, until: Instant) {
        if let Some(waiting) = self.waiting.lock().get_mut(&id) {
            waiting.retry_at = Some(until);
        }
    }

    /// Returns the next file to upload, and whether a command is waiting for it. Such files go first, then
    /// small files such as printed forms, and otherwise the oldest.
    pub fn next(&self) -> Option<(FileId, bool)> {
        const SMALL: u64 = 64 * 1024;
        let (waiting, now) = (self.waiting.lock(), Instant::now());
        let due = waiting.iter().filter(|(_, one)| one.retry_at.is_none_or(|until| until <= now));
        due.min_by_key(|(_, one)| (!one.wanted, one.size > SMALL, one.at_ms))
            .map(|(id, one)| (*id, one.wanted))
    }
}
