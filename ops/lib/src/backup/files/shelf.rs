//! A shelf: the files whose ids begin with one byte, for one set of recipients, and their index. All work goes shelf by shelf, so
//! that memory holds a 256th of the list.
//!
//! ```text
//! files/<recipients>/ab/<sha-256>[.age]
//!                      /index    a line a file: id, entry, state[, size and SHA-256 as stored]; last the SHA-256 of all lines
//!                      /lock     held while the index changes, and with it what it speaks of
//! ```
//! Invariant: a file has its line before it has its place, so that nothing lies there that pruning does not know.

use crate::backup::{
    BackupError,
    crypt::PLAIN,
    objects::Form,
    target::{Folder, make_folder, names, publish},
};
use okno_storage::files::Id;
use sha2::{Digest, Sha256};
use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

const INDEX: &str = "index";
/// Some 400,000 lines: a hundred million files on all shelves. A larger index is damaged.
const INDEX_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// What lies on the target of one file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Lies {
    /// Nothing yet: the node that noted it did not have it, or was interrupted.
    Wanted,
    Whole(Form),
    /// It was written in this form and is not found so.
    Damaged(Form),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Line {
    /// The last log entry at which the file was known to be named.
    pub named_at: u64,
    pub lies: Lies,
}

impl Line {
    pub const fn is_whole(&self) -> bool {
        matches!(self.lies, Lies::Whole(_))
    }
}

pub type Index = BTreeMap<Id, Line>;

pub struct Shelf {
    path: PathBuf,
    sealed: bool,
}

/// The sets of recipients that files were written for.
pub fn sets(folder: &Folder) -> Result<Vec<String>, BackupError> {
    let mut all = names(&folder.files())?;
    all.retain(|name| folder.files().join(name).is_dir());
    Ok(all)
}

/// Every shelf that is there.
pub fn all(folder: &Folder) -> Result<Vec<Shelf>, BackupError> {
    let sets = sets(folder)?;
    let shelves = sets.iter().flat_map(|set| (0..=u8::MAX).map(move |first| Shelf::of(folder, set, first)));
    Ok(shelves.filter(|shelf| shelf.path.is_dir()).collect())
}

impl Shelf {
    pub fn of(folder: &Folder, set: &str, first: u8) -> Self {
        Self { path: folder.files().join(set).join(hex::encode([first])), sealed: set != PLAIN }
    }

    pub fn is_of(&self, set: &str) -> bool {
        self.path.parent().is_some_and(|up| up.ends_with(set))
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn place(&self, id: &Id) -> PathBuf {
        self.path.join(format!("{}{}", hex::encode(id), if self.sealed { ".age" } else { "" }))
    }

    /// Empty if there is none.
    pub fn index(&self) -> Result<Index, BackupError> {
        let path = self.path.join(INDEX);
        let damaged = || BackupError::damaged(path.display().to_string(), "does not match its SHA-256");
        match path.metadata() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Index::new()),
            Ok(found) if found.len() > INDEX_BYTES_MAX => Err(damaged()),
            _ => decode(&fs::read(&path).map_err(BackupError::io(&path))?).ok_or_else(damaged),
        }
    }

    /// Changes the index, with nobody else at the shelf. `change` must be short: others wait for it. A damaged index is begun
    /// anew; the next backup then writes again the files that are still named, and the others stay for good.
    pub fn change<T>(
        &self,
        change: impl FnOnce(&mut Index) -> Result<T, BackupError>,
    ) -> Result<T, BackupError> {
        let upper: Vec<&Path> = self.path.ancestors().take(3).collect();
        upper.into_iter().rev().try_for_each(make_folder)?;
        let lock = self.path.join("lock");
        let held = File::options().create(true).truncate(false).write(true).open(&lock);
        let _held = held.and_then(|file| file.lock().map(|()| file)).map_err(BackupError::io(&lock))?;
        let before = match self.index() {
            Err(error @ BackupError::Damaged { .. }) => {
                tracing::warn!(%error, "the index of a shelf of files is begun anew");
                None
            }
            other => Some(other?),
        };
        let mut index = before.clone().unwrap_or_default();
        let changed = change(&mut index)?;
        if before.as_ref() != Some(&index) {
            publish(&self.path.join(".index.new"), &self.path.join(INDEX), encode(&index).as_bytes())?;
        }
        Ok(changed)
    }
}

fn encode(index: &Index) -> String {
    let mut text = String::new();
    for (id, Line { named_at, lies }) in index {
        let lies = match lies {
            Lies::Wanted => "wanted".to_owned(),
            Lies::Whole((size, sum)) => format!("whole {size} {sum}"),
            Lies::Damaged((size, sum)) => format!("damaged {size} {sum}"),
        };
        // A string takes whatever is written to it.
        let _ = writeln!(text, "{} {named_at} {lies}", hex::encode(id));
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
        let mut words = text.split(' ');
        let id = hex::decode(words.next()?).ok()?.try_into().ok()?;
        let (named_at, state) = (words.next()?.parse().ok()?, words.next()?);
        let mut form = || Some((words.next()?.parse().ok()?, words.next()?.to_owned()));
        let lies = match state {
            "wanted" => Lies::Wanted,
            "whole" => Lies::Whole(form()?),
            "damaged" => Lies::Damaged(form()?),
            _ => return None,
        };
        Some((id, Line { named_at, lies }))
    };
    std::str::from_utf8(lines).ok()?.lines().map(line).collect()
}
