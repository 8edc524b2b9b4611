//! A partition of the backed-up files: those of one recipient set whose ids start with the same byte,
//! together with their index. All operations work on one partition at a time, so only 1/256 of the file list
//! is in memory.
//!
//! ```text
//! files/<recipients>/ab/
//!     <sha-256>[.age]   one stored file
//!     index             one line per file: id, log entry, state[, stored size and SHA-256];
//!                       the last line is the SHA-256 of all the others
//!     new/<number>      later entries in the same form, until the next change merges them into the index
//!     lock              held while the index, and the files it describes, are changed
//! files/<recipients>/ab.used   the partition has an index, so a missing one is a loss; it also records such a loss
//! ```
//!
//! Invariant: a file is added to the index before it is moved into place, so pruning knows about every stored
//! file.

use crate::backup::medium::Stat;
use crate::backup::{
    BackupError, crypt::PLAIN, lock::Held, medium::Medium, objects::StoredForm, target::Folder,
};
use okno_storage::files::Id;
use sha2::{Digest, Sha256};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    path::PathBuf,
};

const INDEX: &str = "index";
const LISTS: &str = "new";
/// The size up to which an index or its last list is rewritten for a new file. The tests' tiny indexes get lists too.
const REWRITTEN_BYTES_MAX: u64 = if cfg!(test) { 100 } else { 12_000 };
const USED: &str = "used";
const USED_TEXT: &[u8] = b"This partition has an index.\n";
const LOST_TEXT: &[u8] = b"This partition lost its index, and the new one is incomplete.\n";
/// For more files than this, one listing of the partition is cheaper than asking for each.
const ASKED_SINGLY_MAX: usize = 32;

/// The state of one file on the target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FileState {
    /// The file is needed but not stored yet, because the node did not have it or was interrupted.
    Wanted,
    Intact(StoredForm),
    /// The file was written in this form, but the stored bytes no longer match it.
    Damaged(StoredForm),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IndexEntry {
    /// The last log index at which the file was known to be referenced.
    pub referenced_at: u64,
    pub state: FileState,
}

impl IndexEntry {
    pub const fn is_intact(&self) -> bool {
        matches!(self.state, FileState::Intact(_))
    }
}

pub type Index = BTreeMap<Id, IndexEntry>;

pub struct Partition {
    medium: Medium,
    path: PathBuf,
    encrypted: bool,
}

/// Returns the names of the recipient sets for which files have been written.
pub fn recipient_sets(folder: &Folder) -> Result<Vec<String>, BackupError> {
    let mut all = folder.medium().names(&folder.files())?;
    all.retain(|name| name == PLAIN || name.bytes().all(|b| b.is_ascii_hexdigit()));
    Ok(all)
}

/// Returns every existing or lost partition of every recipient set.
pub fn all(folder: &Folder) -> Result<Vec<Partition>, BackupError> {
    let mut all = Vec::new();
    for set in recipient_sets(folder)? {
        let names = folder.medium().names(&folder.files().join(&set))?;
        for name in BTreeSet::from_iter(names.iter().map(|name| name.trim_end_matches(&format!(".{USED}")))) {
            if let Ok([first]) = hex::decode(name).as_deref() {
                all.push(Partition::of(folder, &set, *first));
            }
        }
    }
    Ok(all)
}

impl Partition {
    pub fn of(folder: &Folder, set: &str, first: u8) -> Self {
        let path = folder.files().join(set).join(hex::encode([first]));
        Self { medium: folder.medium().clone(), path, encrypted: set != PLAIN }
    }

    /// Returns the same partition in another folder than its `own`.
    pub fn twin_in(&self, own: &Folder, other: &Folder) -> Self {
        let path = other.path().join(self.path.strip_prefix(own.path()).unwrap_or(&self.path));
        Self { medium: other.medium().clone(), path, encrypted: self.encrypted }
    }

    pub fn is_of(&self, set: &str) -> bool {
        self.path.parent().is_some_and(|up| up.ends_with(set))
    }

    /// Returns the sizes of those of the given files that are stored, and possibly of others.
    pub fn sizes(
        &self,
        ids: impl ExactSizeIterator<Item = Id>,
    ) -> Result<BTreeMap<PathBuf, u64>, BackupError> {
        if ids.len() > ASKED_SINGLY_MAX {
            return self.medium.sizes(&self.path);
        }
        let mut sizes = BTreeMap::new();
        for path in ids.map(|id| self.file_path(&id)) {
            sizes.extend(self.medium.stat(&path)?.map(|found| (path, found.size)));
        }
        Ok(sizes)
    }

    pub fn file_path(&self, id: &Id) -> PathBuf {
        self.path.join(format!("{}{}", hex::encode(id), if self.encrypted { ".age" } else { "" }))
    }

    /// Returns the size and time of the index without its lists.
    pub fn stat(&self) -> Result<Option<Stat>, BackupError> {
        self.medium.stat(&self.path.join(INDEX))
    }

    fn lists(&self) -> Result<Vec<u64>, BackupError> {
        Ok(self.medium.names(&self.path.join(LISTS))?.iter().filter_map(|name| name.parse().ok()).collect())
    }

    fn list_path(&self, number: u64) -> PathBuf {
        self.path.join(LISTS).join(format!("{number:08}"))
    }

    /// Reads the partition's index with its lists. It is empty if there never was one. It grows with the files, so no size means damage.
    pub fn index(&self) -> Result<Index, BackupError> {
        let mut later = Index::new();
        // The lists come first, because one that vanishes meanwhile is in the index by then.
        for path in self.lists()?.into_iter().map(|number| self.list_path(number)) {
            if let Some(bytes) = self.medium.read(&path, u64::MAX)? {
                merge(
                    &mut later,
                    decode(&bytes).ok_or_else(|| {
                        BackupError::damaged(path.display().to_string(), "does not match its SHA-256")
                    })?,
                );
            }
        }
        let mut index = self.merged()?;
        merge(&mut index, later);
        Ok(index)
    }

    /// Takes the lock for [`Self::append`]. Returns `None` if the index is small or lost, which is a case for [`Self::change`].
    pub fn lock_if_large(&self) -> Result<Option<Held>, BackupError> {
        self.stat()?
            .filter(|index| index.size > REWRITTEN_BYTES_MAX)
            .map(|_| Held::wait_for(&self.medium, &self.path.join("lock")))
            .transpose()
    }

    /// Adds entries at a cost that does not depend on the size of the index.
    pub fn append(&self, held: &Held, entries: Index) -> Result<(), BackupError> {
        self.medium.make_folder(&self.path.join(LISTS))?;
        let last = self.lists()?.pop().unwrap_or(0);
        let open = self
            .medium
            .read(&self.list_path(last), u64::MAX)?
            .filter(|bytes| bytes.len() as u64 <= REWRITTEN_BYTES_MAX)
            .and_then(|bytes| decode(&bytes));
        let (path, mut list) = (self.list_path(last + u64::from(open.is_none())), open.unwrap_or_default());
        merge(&mut list, entries);
        held.confirm()?;
        self.medium.write(&path, encode(&list).as_bytes())
    }

    fn merged(&self) -> Result<Index, BackupError> {
        let path = self.path.join(INDEX);
        let damaged = || BackupError::damaged(path.display().to_string(), "does not match its SHA-256");
        let bytes = match self.medium.read(&path, u64::MAX)? {
            Some(bytes) => bytes,
            None if self.medium.stat(&self.path.with_extension(USED))?.is_none() => return Ok(Index::new()),
            // Another writer may have created both since the first read.
            None => self
                .medium
                .read(&path, u64::MAX)?
                .ok_or_else(|| BackupError::damaged(path.display().to_string(), "is missing"))?,
        };
        decode(&bytes).ok_or_else(damaged)
    }

    /// Describes the loss of an earlier index, until [`Self::mark_complete`] is called.
    pub fn loss(&self) -> Result<Option<BackupError>, BackupError> {
        let is_lost =
            self.medium.read(&self.path.with_extension(USED), u64::MAX)?.as_deref() == Some(LOST_TEXT);
        let path = self.path.join(INDEX).display().to_string();
        Ok(is_lost.then(|| BackupError::damaged(path, "is missing entries since a loss; take a backup")))
    }

    /// Records that the index lists every needed file again.
    pub fn mark_complete(&self) -> Result<(), BackupError> {
        self.loss()?.map_or(Ok(()), |_| self.medium.write(&self.path.with_extension(USED), USED_TEXT))
    }

    /// Updates the index while holding the partition's lock. `change` must be quick, because other writers
    /// wait for it, and it must confirm the lock before it changes a file.
    ///
    /// A damaged index is replaced by an empty one, and the loss is recorded. The next backup then rewrites the files
    /// that are still referenced; the others are never pruned.
    pub fn change<T>(
        &self,
        change: impl FnOnce(&mut Index, &Held) -> Result<T, BackupError>,
    ) -> Result<T, BackupError> {
        self.medium.make_folder(&self.path)?;
        let held = Held::wait_for(&self.medium, &self.path.join("lock"))?;
        let mark = self.path.with_extension(USED);
        let before = match self.index() {
            Err(error @ BackupError::Damaged { .. }) => {
                tracing::warn!(%error, "the index of a shelf of files is begun anew");
                self.medium.write(&mark, LOST_TEXT)?;
                None
            }
            other => Some(other?),
        };
        let mut index = before.clone().unwrap_or_default();
        let lists = Vec::from_iter(self.lists()?.into_iter().map(|number| self.list_path(number)));
        // A list that outlived the change would undo it.
        if !lists.is_empty() {
            held.confirm()?;
            self.medium.write(&self.path.join(INDEX), encode(&index).as_bytes())?;
            self.medium.remove(&lists)?;
        }
        let changed = change(&mut index, &held)?;
        if before.as_ref() != Some(&index) {
            held.confirm()?;
            self.medium.write(&self.path.join(INDEX), encode(&index).as_bytes())?;
        }
        if !index.is_empty()
            && !matches!(self.medium.read(&mark, u64::MAX)?.as_deref(), Some(USED_TEXT | LOST_TEXT))
        {
            self.medium.write(&mark, USED_TEXT)?;
        }
        Ok(changed)
    }
}

/// Applies later entries. One that only wants a file leaves its state as it is.
fn merge(index: &mut Index, later: Index) {
    for (id, IndexEntry { referenced_at, state }) in later {
        let entry = index.entry(id).or_insert(IndexEntry { referenced_at, state: FileState::Wanted });
        entry.referenced_at = entry.referenced_at.max(referenced_at);
        if state != FileState::Wanted {
            entry.state = state;
        }
    }
}

fn encode(index: &Index) -> String {
    let mut text = String::new();
    for (id, IndexEntry { referenced_at, state }) in index {
        let state = match state {
            FileState::Wanted => "wanted".to_owned(),
            FileState::Intact((size, sum)) => format!("whole {size} {sum}"),
            FileState::Damaged((size, sum)) => format!("damaged {size} {sum}"),
        };
        // Writing to a `String` cannot fail.
        let _ = writeln!(text, "{} {referenced_at} {state}", hex::encode(id));
    }
    let sum = hex::encode(Sha256::digest(&text));
    text + &sum + "\n"
}

fn decode(bytes: &[u8]) -> Option<Index> {
    let (lines, sum) = bytes.split_at_checked(bytes.len().checked_sub(65)?)?;
    if sum.strip_suffix(b"\n")? != hex::encode(Sha256::digest(lines)).as_bytes() {
        return None;
    }
    let line = |text: &str| {
        let mut fields = text.split(' ');
        let id = hex::decode(fields.next()?).ok()?.try_into().ok()?;
        let (referenced_at, state) = (fields.next()?.parse().ok()?, fields.next()?);
        let mut form = || Some((fields.next()?.parse().ok()?, fields.next()?.to_owned()));
        let lies = match state {
            "wanted" => FileState::Wanted,
            "whole" => FileState::Intact(form()?),
            "damaged" => FileState::Damaged(form()?),
            _ => return None,
        };
        Some((id, IndexEntry { referenced_at, state: lies }))
    };
    std::str::from_utf8(lines).ok()?.lines().map(line).collect()
}
