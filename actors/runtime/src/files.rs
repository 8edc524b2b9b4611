//! Queries about files stored outside the log, and the two rules for a node's blob store: when a file may be
//! committed, and when a replica may be deleted.

use crate::{query::Snapshot, work::entity_ref};
use okno_domain::{
    file::{Cold, Event, File, FileId, Reader},
    registry::{AnyEvent, Kind},
    rows::{self, Table},
};
use okno_storage::{
    commit::EntityKey,
    error::StorageError,
    mutants::{self, Mutant},
};
use std::collections::BTreeSet;

const PAGE: usize = 1_024;
/// The number of a file's first commits that are traced to cases. A file that more cases share describes no person.
const TRACED_MAX: usize = 64;
/// The distances, in log entries, within which the commit that asked for a hold is sought. It is usually the previous one.
const HOLD_DISTANCES: [u64; 3] = [8, 128, 4_096];

/// The status of a file in the replicated state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileStatus {
    Stored,
    /// A commit removed the file.
    Removed,
    /// No commit has ever referenced the file.
    Unknown,
}

/// Returns true if a majority of voters hold the file on disk, so that it may be committed. Learners do not
/// count.
pub fn is_on_quorum(voters: &[u64], holders: &[u64]) -> bool {
    let holding = voters.iter().filter(|voter| holders.contains(voter)).count();
    holding > voters.len() / 2 || (holding > 0 && mutants::is(Mutant::CommitBeforeQuorum))
}

/// Returns true if a local replica may be deleted. `status` must have been read after a ReadIndex.
/// `promised` means that a recent upload relies on the replica and may still commit. `old` means that the
/// replica is older than the retention period for orphans.
pub fn may_delete(status: FileStatus, promised: bool, old: bool) -> bool {
    !promised && (status == FileStatus::Removed || (status == FileStatus::Unknown && old))
}

/// The ids and sizes of stored files, and the cursor of the next page (`None` if no files were left).
pub type FilePage = (Vec<(FileId, u64)>, Option<EntityKey>);

/// Files in the bucket with their sizes, and the cursor of the next page (`None` if no files are left).
pub type ColdPage = (Vec<(FileId, u64, Cold)>, Option<EntityKey>);

/// A position among the files that are ordered by the time of their latest upload.
pub type AgeCursor = (bytes::Bytes, EntityKey);

impl Snapshot {
    /// Returns the ids of the cases that hold or once held a file. A file only counts its holds, so this looks in the
    /// journal before each hold for the events that name the file.
    pub fn cases_of_file(&self, id: FileId) -> Result<BTreeSet<String>, StorageError> {
        let (mut holders, mut searched) = (BTreeSet::new(), 0);
        for hold in self.history(&id.entity(), 0, TRACED_MAX)? {
            if !hold.events.iter().any(|event| matches!(event, AnyEvent::File(Event::Held { .. }))) {
                continue;
            }
            let known = holders.len();
            for distance in HOLD_DISTANCES {
                let after = hold.index.saturating_sub(distance).max(searched);
                for row in self.view.journal(after, (hold.index - after) as usize)? {
                    if row.events.iter().any(|event| event.body.windows(id.0.len()).any(|seen| seen == id.0))
                    {
                        holders.extend(row.entity.as_ref().and_then(entity_ref));
                    }
                }
                if holders.len() > known {
                    break;
                }
            }
            if holders.len() == known {
                searched = hold.index;
            }
        }
        Ok(holders.into_iter().filter(|holder| holder.kind == Kind::Case).map(|case| case.id).collect())
    }

    pub fn file_status(&self, id: FileId) -> Result<FileStatus, StorageError> {
        Ok(match self.entity::<File>(&id.to_string())? {
            Some(file) if file.value.head().kept.is_some() => FileStatus::Stored,
            // The file is still referenced, so whatever remains of it is retained.
            Some(file) if file.value.head().references > 0 => FileStatus::Stored,
            Some(_) => FileStatus::Removed,
            None => FileStatus::Unknown,
        })
    }

    /// Scans the next `limit` files in id order and returns those that are stored.
    pub fn files_by_id(&self, after: Option<&EntityKey>, limit: usize) -> Result<FilePage, StorageError> {
        let mut keys = self.view.entities(Kind::File.name(), after, limit)?;
        let mut stored = Vec::with_capacity(keys.len());
        for key in &keys {
            let size =
                self.entity::<File>(key.id())?.and_then(|file| Some(file.value.head().kept.as_ref()?.size));
            stored.extend(FileId::parse(key.id()).zip(size));
        }
        Ok((stored, keys.pop()))
    }

    /// Returns a file's size and its place in the bucket, or `None` if it has not been moved there.
    pub fn cold_file(&self, id: FileId) -> Result<Option<(u64, Cold)>, StorageError> {
        Ok(self.entity::<File>(&id.to_string())?.and_then(|file| {
            let head = file.value.head();
            Some((head.kept.as_ref()?.size, head.cold.clone()?))
        }))
    }

    /// Returns the next `limit` files that are in the bucket, in id order.
    pub fn cold_files(&self, after: Option<&EntityKey>, limit: usize) -> Result<ColdPage, StorageError> {
        let after = after.map(|entity| (&[][..], entity));
        let mut rows = self.view.rows(Table::FileCold.number(), &[], &[], after, limit)?;
        let mut files = Vec::with_capacity(rows.len());
        for id in rows.iter().filter_map(|(_, entity)| FileId::parse(entity.id())) {
            files.extend(self.cold_file(id)?.map(|(size, cold)| (id, size, cold)));
        }
        let is_full = rows.len() == limit;
        Ok((files, rows.pop().filter(|_| is_full).map(|(_, entity)| entity)))
    }

    /// Returns the next `limit` files that are not in the bucket and were last uploaded before `before_ms`, oldest
    /// first, and the cursor of the next page (`None` if no files are left).
    pub fn files_stored_before(
        &self,
        before_ms: i64,
        after: Option<&AgeCursor>,
        limit: usize,
    ) -> Result<(Vec<FileId>, Option<AgeCursor>), StorageError> {
        let [from, to] = [i64::MIN, before_ms].map(|at| rows::file_stored(at).key);
        let after = after.map(|(key, entity)| (&key[..], entity));
        let mut rows = self.view.rows(Table::FileKept.number(), &from, &to, after, limit)?;
        let ids = rows.iter().filter_map(|(_, entity)| FileId::parse(entity.id())).collect();
        let is_full = rows.len() == limit;
        Ok((ids, rows.pop().filter(|_| is_full)))
    }

    /// Returns the total size of the files that were last uploaded for `reader` at or after `since_ms`.
    pub fn bytes_uploaded(&self, reader: &Reader, since_ms: i64) -> Result<u64, StorageError> {
        let [from, to] = [since_ms, i64::MAX].map(|at| rows::file_uploaded(&reader.part(), at, 0).key);
        let (mut bytes, mut last) = (0_u64, None::<(bytes::Bytes, EntityKey)>);
        loop {
            let after = last.as_ref().map(|(key, entity)| (&key[..], entity));
            let mut page = self.view.rows(Table::FileUploaded.number(), &from, &to, after, PAGE)?;
            bytes = page
                .iter()
                .filter_map(|(key, _)| rows::file_uploaded_size(key))
                .fold(bytes, u64::saturating_add);
            if page.len() < PAGE {
                return Ok(bytes);
            }
            last = page.pop();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_placed_on_most_voters() {
        assert!(is_on_quorum(&[1], &[1]) && is_on_quorum(&[1, 2, 3], &[3, 1]));
        assert!(!is_on_quorum(&[1, 2], &[1]) && !is_on_quorum(&[1, 2, 3], &[1, 1, 4]));
    }

    #[test]
    fn a_replica_is_deleted_after_its_commit_or_as_an_old_orphan_unless_an_upload_needs_it() {
        assert!(
            may_delete(FileStatus::Removed, false, false) && may_delete(FileStatus::Unknown, false, true)
        );
        assert!(
            !may_delete(FileStatus::Stored, false, true) && !may_delete(FileStatus::Unknown, false, false)
        );
        assert!(!may_delete(FileStatus::Removed, true, true) && !may_delete(FileStatus::Unknown, true, true));
    }
}
