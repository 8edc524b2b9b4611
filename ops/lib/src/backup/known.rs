//! A node's memory of what its last backup has read, which makes the next one cost in proportion to what changed.
//!
//! A backup does not read a file if the file is as it was when it was hashed, and its object is as it was when it was
//! written or checked. The scrub finds damage that changes neither an object's size nor its time.
//!
//! The memory is only a cache. Without it, a backup reads every file and every object that it shares.

use super::{
    BackupError,
    crypt::Recipients,
    ledger,
    manifest::{FileEntry, TRAIL_PREFIX},
    medium::Stat,
    now_ms,
    objects::{self, StoredForms},
    scrub::ScrubRecord,
    target::Folder,
};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

/// The names of the memory's file in the work directory, for a backup to a directory and to a bucket.
const FILES: [&str; 2] = ["backup-known", "backup-known-bucket"];
/// How long an object is trusted after a backup or a scrub has read it. It allows for one missed weekly scrub.
const TRUSTED_MS: i64 = 15 * 24 * 3_600 * 1_000;
/// A file that changed more recently than this is not remembered, because its next change might get the same time.
const SETTLED_MS: i64 = 2_000;

/// The attributes that change with a file's content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    inode: u64,
    size: u64,
    modified: (i64, i64),
    /// The time of the inode's last change, which `cp -p` and `touch` cannot set back. It is absent for tables and audit
    /// logs: every backup links them anew, and they are never rewritten.
    changed: Option<(i64, i64)>,
}

impl Stamp {
    pub fn of(name: &str, path: &Path) -> Result<Self, BackupError> {
        let found = path.metadata().map_err(BackupError::io(path))?;
        let linked = name.starts_with(TRAIL_PREFIX) || (is_table(name) && !name.contains(':'));
        Ok(Self {
            inode: found.ino(),
            size: found.len(),
            modified: (found.mtime(), found.mtime_nsec()),
            changed: (!linked).then(|| (found.ctime(), found.ctime_nsec())),
        })
    }

    pub fn size(&self) -> u64 {
        self.size
    }
}

/// Returns true if a file of the database is a table, which RocksDB never changes.
pub fn is_table(name: &str) -> bool {
    name.ends_with(".sst")
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Remembered {
    stamp: Stamp,
    entry: FileEntry,
    object: PathBuf,
    /// The object's time on the target, by the target's clock.
    modified_ms: i64,
    /// When this node last wrote or checked the object.
    read_ms: i64,
}

/// The memory of one target during a backup.
pub struct Known<'a> {
    folder: &'a Folder,
    recipients: &'a Recipients,
    file: PathBuf,
    begun_ms: i64,
    /// The files of the last backup, and (`now`) those of this one, by name.
    before: BTreeMap<String, Remembered>,
    now: BTreeMap<String, Remembered>,
    objects: BTreeMap<PathBuf, Stat>,
    scrubbed: ScrubRecord,
}

impl<'a> Known<'a> {
    pub fn load(work: &Path, folder: &'a Folder, recipients: &'a Recipients) -> Result<Self, BackupError> {
        let file = work.join(FILES[usize::from(folder.medium().is_bucket())]);
        // If the known damage is unreadable, every object is read again.
        let scrubbed = folder.record();
        // A failed verification does not say which object is damaged.
        let is_suspect = scrubbed.is_err() || super::damage::is_newest_marked(folder)?;
        Ok(Self {
            before: ledger::read(&file).ok().flatten().filter(|_| !is_suspect).unwrap_or_default(),
            now: BTreeMap::new(),
            objects: folder.medium().stats(&folder.objects())?,
            scrubbed: scrubbed.ok().flatten().unwrap_or_default(),
            begun_ms: now_ms(),
            folder,
            recipients,
            file,
        })
    }

    fn object(&self, entry: &FileEntry) -> PathBuf {
        objects::path(self.folder, &self.recipients.name(), !self.recipients.is_empty(), &entry.sha256)
    }

    /// Returns a file's entry if neither the file nor its object needs to be read.
    pub fn reuse(&mut self, name: &str, stamp: &Stamp, stored: &StoredForms) -> Option<FileEntry> {
        let known = self.before.get(name).filter(|known| known.stamp == *stamp)?;
        let (entry, object) = (&known.entry, self.object(&known.entry));
        let is_recent = |at_ms: i64| (0..TRUSTED_MS).contains(&(self.begun_ms - at_ms));
        let form = stored.forms(&self.recipients.name(), &entry.sha256).last()?;
        let trusted = known.object == object
            && (form.0, &form.1) == (entry.stored_size, &entry.stored_sha256)
            && self.objects.get(&object) == Some(&Stat { size: form.0, modified_ms: known.modified_ms })
            && !self.scrubbed.suspects(self.folder, &object)
            && (is_recent(known.read_ms) || is_recent(self.scrubbed.at_ms));
        trusted.then(|| {
            self.now.insert(name.to_owned(), known.clone());
            entry.clone()
        })
    }

    /// Notes that a file was read, and its object written or checked. `stamp` must be from before the reading.
    pub fn note(&mut self, stamp: Stamp, entry: &FileEntry) {
        let settled =
            stamp.changed.is_none_or(|(seconds, _)| (seconds + 1) * 1_000 + SETTLED_MS <= self.begun_ms);
        if settled && stamp.size == entry.size {
            let (object, read_ms) = (self.object(entry), self.begun_ms);
            let known = Remembered { stamp, entry: entry.clone(), object, modified_ms: 0, read_ms };
            self.now.insert(entry.name.clone(), known);
        }
    }

    /// Replaces the node's memory by that of this backup.
    pub fn save(mut self) -> Result<(), BackupError> {
        let objects = self.folder.medium().stats(&self.folder.objects())?;
        for known in self.now.values_mut().filter(|known| known.modified_ms == 0) {
            known.modified_ms = objects.get(&known.object).map_or(0, |found| found.modified_ms);
        }
        self.now.retain(|_, known| known.object.to_str().is_some());
        ledger::write(&self.file, &self.now)
    }
}
