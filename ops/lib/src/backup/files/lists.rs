//! The lists of the scans that were added between backups, from feature level 12.
//!
//! ```text
//! scan-lists/<from>-<to>-<recipients>   the files that these log entries name, in the form of a partition's index
//! scans-listed.json                     an index that the lists have reached
//! ```
//!
//! A list never changes, any node writes one without a lock, and ranges may overlap. Entries without a file are covered
//! too, so a lost list leaves a hole. A backup merges the lists into the indexes, and then deletes those before it.
//!
//! Below level 12, new scans go straight into the indexes, and `files/archived` says how far that has got.

use super::partition::{self, Index};
use crate::backup::{
    BackupError,
    target::{Folder, Record},
};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, path::PathBuf};

/// The number of attempts to read lists that their writers replace by longer ones meanwhile.
const ATTEMPTS: usize = 10;

/// A range of log entries, both ends included.
pub type Range = (u64, u64);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name {
    pub from: u64,
    pub to: u64,
    /// The name of the recipient set for which the files were written.
    pub set: String,
}

fn directory(folder: &Folder) -> PathBuf {
    folder.path().join("scan-lists")
}

impl Name {
    fn parse(text: &str) -> Option<Self> {
        let [from, to, set] = Vec::from_iter(text.split('-'))[..] else { return None };
        let name = Self { from: from.parse().ok()?, to: to.parse().ok()?, set: set.to_owned() };
        (partition::is_set(set) && name.from <= name.to).then_some(name)
    }

    pub fn path(&self, folder: &Folder) -> PathBuf {
        directory(folder).join(format!("{:020}-{:020}-{}", self.from, self.to, self.set))
    }

    pub fn range(&self) -> Range {
        (self.from, self.to)
    }

    /// Writes the list. Returns false if another writer has one for the same entries.
    pub fn create(&self, folder: &Folder, entries: &Index) -> Result<bool, BackupError> {
        folder.medium().create(&self.path(folder), partition::encode(entries).as_bytes())
    }
}

pub fn names(folder: &Folder) -> Result<Vec<Name>, BackupError> {
    Ok(folder.medium().names(&directory(folder))?.iter().filter_map(|name| Name::parse(name)).collect())
}

/// Returns the parts of the entries after `after` and up to `through` that no range covers, in order.
pub fn holes(ranges: impl IntoIterator<Item = Range>, after: u64, through: u64) -> Vec<Range> {
    let mut ranges = Vec::from_iter(ranges);
    ranges.sort_unstable();
    let (mut reached, mut holes) = (after, Vec::new());
    for (from, to) in ranges.into_iter().filter(|(from, _)| *from <= through) {
        if from > reached.saturating_add(1) {
            holes.push((reached + 1, from - 1));
        }
        reached = reached.max(to);
    }
    if reached < through {
        holes.push((reached + 1, through));
    }
    holes
}

/// Returns the index up to which the ranges cover the entries after `after` without a hole.
pub fn reach(ranges: impl IntoIterator<Item = Range>, after: u64) -> u64 {
    holes(ranges, after, u64::MAX).first().map_or(u64::MAX, |(from, _)| from - 1)
}

/// An index that the lists and the log archive have both reached. It lies outside the lists, so that a lost end is noticed.
#[derive(Serialize, Deserialize)]
struct Listed(u64);

impl Record for Listed {
    const FILE: &'static str = "scans-listed.json";
}

/// The two files that say how far the archive of scans has got. Neither passes the log archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    Lists,
    /// The indexes have every file that was added up to this entry.
    Indexes,
}

impl Mark {
    pub(super) fn path(self, folder: &Folder) -> PathBuf {
        match self {
            Self::Lists => folder.path().join(Listed::FILE),
            Self::Indexes => folder.files().join("archived"),
        }
    }

    /// Returns 0 if the mark was never written.
    pub fn read(self, folder: &Folder) -> Result<u64, BackupError> {
        Ok(folder.medium().read_json(&self.path(folder))?.unwrap_or(0))
    }

    /// Like [`Self::read`], for a writer, who begins anew after damage.
    pub(super) fn read_or_restart(self, folder: &Folder) -> Result<u64, BackupError> {
        match self.read(folder) {
            Err(BackupError::Damaged { .. }) => Ok(0),
            read => read,
        }
    }

    /// Raises the mark to `index`. A writer that has slept may lower it again, which only claims less.
    pub(super) fn raise(self, folder: &Folder, index: u64) -> Result<(), BackupError> {
        if index <= self.read_or_restart(folder)? {
            return Ok(());
        }
        folder.medium().make_folder(&folder.files())?;
        folder.medium().write(&self.path(folder), format!("{index}\n").as_bytes())
    }
}

/// The contents of a folder's lists.
#[derive(Debug, Default)]
pub struct Lists {
    pub sound: BTreeMap<Name, Index>,
    pub damaged: Vec<Name>,
}

impl Lists {
    pub fn read(folder: &Folder) -> Result<Self, BackupError> {
        let mut lists = Self::default();
        for _ in 0..ATTEMPTS {
            let mut is_complete = true;
            for name in names(folder)? {
                if lists.sound.contains_key(&name) || lists.damaged.contains(&name) {
                    continue;
                }
                match folder.medium().read(&name.path(folder), u64::MAX)?.map(|text| partition::decode(&text))
                {
                    Some(Some(entries)) => drop(lists.sound.insert(name, entries)),
                    Some(None) => lists.damaged.push(name),
                    None => is_complete = false,
                }
            }
            if is_complete {
                return Ok(lists);
            }
        }
        Err(BackupError::Busy {
            holder: format!("{} (its lists keep changing)", directory(folder).display()),
        })
    }

    /// Returns the entries of one partition that the log entries from `oldest` on have named.
    pub(super) fn of(&self, set: &str, first: u8, oldest: u64) -> Index {
        let (mut low, mut high, mut all) = ([0; 32], [u8::MAX; 32], Index::new());
        (low[0], high[0]) = (first, first);
        for (_, entries) in self.sound.iter().filter(|(name, _)| name.set == set) {
            let own = entries.range(low..=high).filter(|(_, entry)| entry.referenced_at >= oldest);
            partition::merge(&mut all, own.map(|(id, entry)| (*id, entry.clone())).collect());
        }
        all
    }

    /// Deletes those of these lists, and an earlier mark, that a backup at `index` has taken over.
    pub(super) fn remove_through(&self, folder: &Folder, index: u64) -> Result<(), BackupError> {
        let merged = self.sound.keys().chain(&self.damaged).filter(|name| name.to <= index);
        let mut paths = Vec::from_iter(merged.map(|name| name.path(folder)));
        if Mark::Indexes.read_or_restart(folder)? <= index {
            paths.push(Mark::Indexes.path(folder));
        }
        folder.medium().remove(&paths)?;
        folder.medium().remove_abandoned(&directory(folder), crate::backup::medium::is_temporary)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holes_are_what_no_range_covers() {
        let ranges = [(12, 14), (1, 6), (4, 9), (30, 40)];
        assert_eq!(holes(ranges, 5, 20), [(10, 11), (15, 20)]);
        assert_eq!(holes(ranges, 12, 35), [(15, 29)]);
        assert_eq!(holes(ranges, 9, 9), []);
        assert_eq!([0, 10, 11, 50].map(|after| reach(ranges, after)), [9, 10, 14, 50]);
    }
}
