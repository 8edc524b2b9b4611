//! What an office notes of files: those that lie here and wait to be carried, and what is known of those that the cluster has.
//!
//! Invariant: a file is noted as waiting, on the disk, before anybody is told that it is kept; its bytes go only after the
//! cluster has committed it.

use super::handle::sure;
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

/// Spaces of notes, both by a file's id.
const WAITING: u8 = 1;
const IN_CLUSTER: u8 = 2;
const PAGE: usize = 512;
/// Files that may wait: ten days of a large office. Each takes some 150 bytes of memory.
pub const WAITING_MAX: usize = 50_000;
/// How long a file of the cluster's may be named without asking: if nothing names it, it goes there after fourteen days,
/// which leaves ten alone and two for telling.
const KNOWN_FOR_MS: i64 = 2 * DAY_MS;

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Note {
    /// Without a name.
    file: FileRef,
    at_ms: i64,
}

#[derive(Debug, Clone, Copy)]
struct Waiting {
    size: u64,
    at_ms: i64,
    /// A command at the cluster waits for it.
    wanted: bool,
    /// The cluster has refused it: the others go first.
    rests_until: Option<Instant>,
}

/// See the module. What writes or reads a note blocks.
pub struct Papers {
    notes: Notes,
    waiting: Mutex<BTreeMap<FileId, Waiting>>,
}

fn damaged(error: &serde_json::Error) -> StorageError {
    StorageError::Corrupt { what: "note of a file", detail: error.to_string() }
}

fn read(bytes: &[u8]) -> Note {
    sure(serde_json::from_slice(bytes).map_err(|error| damaged(&error)))
}

impl Papers {
    pub fn open(notes: Notes) -> Self {
        let papers = Self { notes, waiting: Mutex::default() };
        papers.each(WAITING, |note| papers.remember(&note));
        papers
    }

    fn each(&self, space: u8, mut visit: impl FnMut(Note)) {
        let mut from = Vec::new();
        loop {
            let page = sure(self.notes.list(space, &from, PAGE));
            let Some((last, _)) = page.last() else { return };
            from = [last.as_slice(), &[0]].concat();
            page.iter().for_each(|(_, note)| visit(read(note)));
        }
    }

    fn remember(&self, Note { file, at_ms }: &Note) {
        let waiting = Waiting { size: file.size, at_ms: *at_ms, wanted: false, rests_until: None };
        self.waiting.lock().entry(file.id).or_insert(waiting);
    }

    fn write(&self, space: u8, file: &FileRef, at_ms: i64, sync: Sync) -> Note {
        let note = Note { file: FileRef { name: String::new(), ..file.clone() }, at_ms };
        let bytes = sure(serde_json::to_vec(&note).map_err(|error| damaged(&error)));
        sure(self.notes.put(space, &file.id.0, Some(&bytes), sync));
        note
    }

    /// The file lies here, and is to be carried.
    pub fn stored(&self, file: &FileRef, now_ms: i64) {
        self.remember(&self.write(WAITING, file, now_ms, Sync::Yes));
    }

    /// The cluster has the file: a reception that began with the line up can name it alone.
    pub fn in_cluster(&self, file: &FileRef, now_ms: i64) {
        self.write(IN_CLUSTER, file, now_ms, Sync::Yes);
    }

    /// The same for one that waited. Synced: its bytes go next.
    pub fn carried(&self, file: &FileRef, now_ms: i64) {
        self.write(IN_CLUSTER, file, now_ms, Sync::No);
        sure(self.notes.put(WAITING, &file.id.0, None, Sync::Yes));
        self.waiting.lock().remove(&file.id);
    }

    /// What a file of the cluster's is, if it went there through this office lately.
    pub fn known(&self, id: FileId, now_ms: i64) -> Option<FileRef> {
        let note = read(&sure(self.notes.get(IN_CLUSTER, &id.0))?);
        (now_ms - note.at_ms < KNOWN_FOR_MS).then_some(note.file)
    }

    pub fn forget_old(&self, now_ms: i64) {
        self.each(IN_CLUSTER, |note| {
            if now_ms - note.at_ms >= KNOWN_FOR_MS {
                sure(self.notes.put(IN_CLUSTER, &note.file.id.0, None, Sync::No));
            }
        });
    }

    /// A file that waits.
    pub fn file(&self, id: FileId) -> Option<FileRef> {
        sure(self.notes.get(WAITING, &id.0)).map(|note| read(&note).file)
    }

    pub fn count(&self) -> usize {
        self.waiting.lock().len()
    }

    pub fn waits(&self, id: FileId) -> bool {
        self.waiting.lock().contains_key(&id)
    }

    /// Lets a file go before the others; false: it does not wait.
    pub fn want(&self, id: FileId) -> bool {
        self.waiting.lock().get_mut(&id).map(|waiting| waiting.wanted = true).is_some()
    }

    pub fn rest(&self, id: FileId, until: Instant) {
        if let Some(waiting) = self.waiting.lock().get_mut(&id) {
            waiting.rests_until = Some(until);
        }
    }

    /// The file to carry now, and whether somebody waits for it: those first, then printed forms and other small ones, then the oldest.
    pub fn next(&self) -> Option<(FileId, bool)> {
        const SMALL: u64 = 64 * 1024;
        let (waiting, now) = (self.waiting.lock(), Instant::now());
        let due = waiting.iter().filter(|(_, one)| one.rests_until.is_none_or(|until| until <= now));
        due.min_by_key(|(_, one)| (!one.wanted, one.size > SMALL, one.at_ms))
            .map(|(id, one)| (*id, one.wanted))
    }
}
