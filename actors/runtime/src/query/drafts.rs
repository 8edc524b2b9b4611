//! The query behind the quota of drafts.

use crate::query::Snapshot;
use okno_domain::{
    draft::SERVICE_QUOTA,
    rows::{self, Table},
};
use okno_storage::error::StorageError;

impl Snapshot {
    /// Returns the sizes of the drafts that `person` changed last, other than the draft `except`. It stops just
    /// above the largest quota.
    pub fn draft_sizes(&self, person: &str, except: &str) -> Result<Vec<u64>, StorageError> {
        let [from, to] = [0, u64::MAX].map(|size| rows::draft_by_author(person, size).key);
        let found = self.view.rows(Table::DraftByAuthor.number(), &from, &to, None, SERVICE_QUOTA.0 + 1)?;
        let others = found.iter().filter(|(_, draft)| draft.id() != except);
        Ok(others.filter_map(|(key, _)| rows::draft_size(key)).collect())
    }
}
