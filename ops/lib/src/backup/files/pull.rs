//! Brings the scans of a pulled copy up to date with the [inventory](super::inventory) of its source.

use super::{
    inventory::{Scans, Verdict},
    lists::{self, Lists, Mark, Name},
    partition::{FileState, Index, IndexEntry, Partition},
};
use crate::backup::{BackupError, lock::Writers, objects::StoredForm, pull::Puller, target::Folder};
use std::collections::BTreeMap;

/// Copies the files that were referenced from the entry `oldest` on. The copy's indexes keep their own stored forms, and no
/// reference is ever lowered.
pub(in crate::backup) fn files(
    source: &mut Scans<'_>,
    copy: &Folder,
    oldest: u64,
    puller: &mut Puller<'_>,
) -> Result<(), BackupError> {
    for (first, set) in source.partitions() {
        let theirs = source.compare_twice(&set, first)?;
        if let Some(doubt) = &theirs.doubt {
            puller.problem(doubt.to_string());
        }
        if !theirs.is_index_readable {
            continue;
        }
        // The copy has no other writer, so the lock may be held while files are copied.
        let to = Partition::of(copy, &set, first, Writers::Current);
        let sizes = to.listing()?;
        puller.healed(to.index().is_err());
        to.change(|own, held| {
            for (id, scan) in theirs.scans.iter().filter(|(_, scan)| scan.referenced_at >= oldest) {
                let referenced_at = scan.referenced_at;
                let entry = own.entry(*id).or_insert(IndexEntry { referenced_at, state: FileState::Wanted });
                entry.referenced_at = entry.referenced_at.max(referenced_at);
                if let FileState::Intact(form) = &entry.state
                    && sizes.get(id) != Some(&form.0)
                {
                    entry.state = FileState::Damaged(form.clone());
                }
                if entry.is_intact() || scan.size.is_none() || scan.verdict == Verdict::Damaged {
                    continue;
                }
                held.confirm()?;
                let is_right = |found: &StoredForm| match &scan.state {
                    FileState::Intact(form) | FileState::Damaged(form) => found == form,
                    FileState::Wanted => true,
                };
                if let Some(form) = puller.copy(&theirs.partition.file_path(id), copy, is_right)? {
                    puller.healed(entry.state != FileState::Wanted);
                    entry.state = FileState::Intact(form);
                }
            }
            Ok(())
        })?;
        if theirs.doubt.is_none() {
            to.mark_complete()?;
        }
    }
    Ok(())
}

/// The source's lists and marks, as they were before its files were copied.
pub(in crate::backup) struct Coverage {
    pub marks: [(Mark, u64); 2],
    pub lists: BTreeMap<Name, Index>,
}

impl Coverage {
    /// Repeats them in the copy, whose log archive ends at `archived`, and deletes the lists that it no longer needs.
    pub fn write(&self, copy: &Folder, archived: u64) -> Result<(), BackupError> {
        let (own, backup) = (Lists::read(copy)?, copy.newest()?.map_or(0, |newest| newest.index));
        copy.medium().remove(&Vec::from_iter(own.damaged.iter().map(|name| name.path(copy))))?;
        let mut outdated = Vec::new();
        for (name, entries) in self.lists.iter().filter(|(name, _)| name.to > backup) {
            if !own.sound.contains_key(name) {
                name.create(copy, entries)?;
            }
        }
        // The copy's indexes have the entries of all its lists.
        for name in own.sound.keys() {
            let theirs = self.lists.keys().map(Name::range);
            let is_replaced =
                !self.lists.contains_key(name) && lists::reach(theirs, name.from - 1) >= name.to;
            if name.to <= backup || is_replaced {
                outdated.push(name.clone());
            }
        }
        copy.medium().remove(&Vec::from_iter(outdated.iter().map(|name| name.path(copy))))?;
        self.marks.iter().try_for_each(|(mark, index)| mark.raise(copy, archived.min(*index)))
    }
}
