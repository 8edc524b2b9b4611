//! A partition of the backed-up files: those of one recipient set whose ids start with the same byte,
//! together with their index. All operations work on one partition at a time, so only 1/256 of the file list
//! is in memory.
//!
//! ```text
//! files/<recipients>/ab/
//!     <sha-256>[.age]   one stored file
//!     index             one line per file: id, log entry, state[, stored size and SHA-256];
//!                       the last line is the SHA-256 of all the others
//!     new/<number>      later entries in the same form, which version 0.4.0 writes; a change merges them into the index
//!     lock lock.lease/  held while the index, and the files it describes, are changed
//! files/<recipients>/ab.used   the partition has an index, so a missing one is a loss; it also records such a loss
//! ```
//!
//! A file is written before it is recorded. One that no record knows counts as referenced (see `inventory`).

use crate::backup::{
    BackupError,
    crypt::PLAIN,
    lock::{WorkLock, Writers},
    medium::{self, Medium, Stat},
    objects::StoredForm,
    target::Folder,
};
use okno_storage::files::Id;
use sha2::{Digest, Sha256};
use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    path::PathBuf,
};

const INDEX: &str = "index";
const APPENDS: &str = "new";
const USED: &str = "used";
const USED_TEXT: &[u8] = b"This partition has an index.\n";
const LOST_TEXT: &[u8] = b"This partition lost its index, and the new one is incomplete.\n";

/// The state of one file on the target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FileState {
    /// The file is needed, and no stored form of it is known. Usually the node did not have it.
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
    writers: Writers,
    /// The entries of the folder's lists that belong here. They count as part of the index.
    added: Index,
}

pub fn is_set(name: &str) -> bool {
    name == PLAIN || !name.is_empty() && name.bytes().all(|b| b.is_ascii_hexdigit())
}

/// Returns the names of the recipient sets for which files have been written.
pub fn recipient_sets(folder: &Folder) -> Result<Vec<String>, BackupError> {
    let mut all = folder.medium().names(&folder.files())?;
    all.retain(|name| is_set(name));
    Ok(all)
}

/// Returns the first byte and the recipient set of every existing or lost partition.
pub fn all(folder: &Folder) -> Result<BTreeSet<(u8, String)>, BackupError> {
    let mut all = BTreeSet::new();
    for set in recipient_sets(folder)? {
        for name in folder.medium().names(&folder.files().join(&set))? {
            if let Ok([first]) = hex::decode(name.trim_end_matches(&format!(".{USED}"))).as_deref() {
                all.insert((*first, set.clone()));
            }
        }
    }
    Ok(all)
}

pub fn file_path(folder: &Folder, set: &str, id: &Id) -> PathBuf {
    Partition::of(folder, set, id[0], Writers::Current).file_path(id)
}

impl Partition {
    pub fn of(folder: &Folder, set: &str, first: u8, writers: Writers) -> Self {
        let path = folder.files().join(set).join(hex::encode([first]));
        Self { medium: folder.medium().clone(), path, encrypted: set != PLAIN, writers, added: Index::new() }
    }

    /// Adds entries to those of the stored index. The next change stores them.
    pub fn with(self, added: Index) -> Self {
        Self { added, ..self }
    }

    /// Returns the sizes of the stored files.
    pub fn listing(&self) -> Result<BTreeMap<Id, u64>, BackupError> {
        let id_of = |path: &PathBuf| {
            let name = path.file_name()?.to_str().filter(|_| path.parent() == Some(&self.path))?;
            let (digits, mut id) = (if self.encrypted { name.strip_suffix(".age")? } else { name }, [0; 32]);
            hex::decode_to_slice(digits, &mut id).ok().map(|()| id)
        };
        let sizes = self.medium.sizes(&self.path)?;
        Ok(sizes.into_iter().filter_map(|(path, size)| Some((id_of(&path)?, size))).collect())
    }

    pub fn remove_abandoned(&self) -> Result<(), BackupError> {
        self.medium.remove_abandoned(&self.path, medium::is_temporary)
    }

    pub fn file_path(&self, id: &Id) -> PathBuf {
        self.path.join(format!("{}{}", hex::encode(id), if self.encrypted { ".age" } else { "" }))
    }

    pub fn index_path(&self) -> PathBuf {
        self.path.join(INDEX)
    }

    /// Returns the size and time of the index file.
    pub fn stat(&self) -> Result<Option<Stat>, BackupError> {
        self.medium.stat(&self.index_path())
    }

    fn appends(&self) -> Result<Vec<PathBuf>, BackupError> {
        let names = self.medium.names(&self.path.join(APPENDS))?;
        let numbered = names.iter().filter(|name| name.parse::<u64>().is_ok());
        Ok(numbered.map(|name| self.path.join(APPENDS).join(name)).collect())
    }

    /// Reads the partition's index. It is empty if there never was one. It grows with the files, so no size means damage.
    pub fn index(&self) -> Result<Index, BackupError> {
        let mut index = self.stored()?;
        fill(&mut index, self.added.clone());
        Ok(index)
    }

    fn stored(&self) -> Result<Index, BackupError> {
        let mut later = Index::new();
        // The later entries come first, because a file of them that vanishes meanwhile is in the index by then.
        for path in self.appends()? {
            if let Some(bytes) = self.medium.read(&path, u64::MAX)? {
                let damaged =
                    || BackupError::damaged(path.display().to_string(), "does not match its SHA-256");
                merge(&mut later, decode(&bytes).ok_or_else(damaged)?);
            }
        }
        let mut index = self.merged()?;
        merge(&mut index, later);
        Ok(index)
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
    /// that are still referenced, and pruning records the others again.
    pub fn change<T>(
        &self,
        change: impl FnOnce(&mut Index, &WorkLock) -> Result<T, BackupError>,
    ) -> Result<T, BackupError> {
        self.medium.make_folder(&self.path)?;
        let held = WorkLock::wait_for(&self.medium, &self.path.join("lock"), self.writers)?;
        let mark = self.path.with_extension(USED);
        let before = match self.stored() {
            Err(error @ BackupError::Damaged { .. }) => {
                tracing::warn!(%error, "the index of a shelf of files is begun anew");
                self.medium.write(&mark, LOST_TEXT)?;
                None
            }
            other => Some(other?),
        };
        let mut index = before.clone().unwrap_or_default();
        let appends = self.appends()?;
        // Later entries that outlived the change would undo it.
        if !appends.is_empty() {
            held.confirm()?;
            self.medium.write(&self.path.join(INDEX), encode(&index).as_bytes())?;
            self.medium.remove(&appends)?;
        }
        fill(&mut index, self.added.clone());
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
pub fn merge(index: &mut Index, later: Index) {
    for (id, IndexEntry { referenced_at, state }) in later {
        let entry = index.entry(id).or_insert(IndexEntry { referenced_at, state: FileState::Wanted });
        entry.referenced_at = entry.referenced_at.max(referenced_at);
        if state != FileState::Wanted {
            entry.state = state;
        }
    }
}

/// Adds entries whose writer held no lock. They never replace a known state, because the file may have been written again since.
pub fn fill(index: &mut Index, added: Index) {
    for (id, IndexEntry { referenced_at, state }) in added {
        let entry = index.entry(id).or_insert(IndexEntry { referenced_at, state: FileState::Wanted });
        entry.referenced_at = entry.referenced_at.max(referenced_at);
        if entry.state == FileState::Wanted {
            entry.state = state;
        }
    }
}

pub fn encode(index: &Index) -> String {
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

pub fn decode(bytes: &[u8]) -> Option<Index> {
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
