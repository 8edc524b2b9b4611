//! The query behind the quota of drafts.

use crate::query::Snapshot;
use okno_domain::{
    draft::{Draft, FINISHED_BYTES_MAX, OFFICE_QUOTA, SERVICE_QUOTA, is_finished},
    rows::{self, Table},
};
use okno_storage::error::StorageError;

impl Snapshot {
    /// Returns the sizes of the drafts that count against `person` when they save the draft `saved`. It stops just above the
    /// largest quota.
    ///
    /// A clerk has a short draft for each reception of the last month, and only its text shows that it is finished. Short drafts
    /// are therefore read only if `saved` is new and they could fill a quota.
    pub fn draft_sizes(&self, person: &str, saved: &str) -> Result<Vec<u64>, StorageError> {
        let within = |sizes: [u64; 2]| {
            let [from, to] = sizes.map(|size| rows::draft_by_author(person, size).key);
            let mut found =
                self.view.rows(Table::DraftByAuthor.number(), &from, &to, None, SERVICE_QUOTA.0 + 1)?;
            found.retain(|(_, draft)| draft.id() != saved);
            Ok::<_, StorageError>(found)
        };
        let mut counted = within([FINISHED_BYTES_MAX + 1, u64::MAX])?;
        let short =
            if self.is_unfinished_draft(saved)? { Vec::new() } else { within([1, FINISHED_BYTES_MAX + 1])? };
        if counted.len() + short.len() >= OFFICE_QUOTA.0 {
            for row in short {
                if self.is_unfinished_draft(row.1.id())? {
                    counted.push(row);
                }
            }
        }
        Ok(counted.iter().filter_map(|(key, _)| rows::draft_size(key)).collect())
    }

    fn is_unfinished_draft(&self, id: &str) -> Result<bool, StorageError> {
        let Some(text) = self.entity::<Draft>(id)?.and_then(|draft| draft.value.head().text.clone()) else {
            return Ok(false);
        };
        Ok(u64::from(text.bytes) > FINISHED_BYTES_MAX
            || self.body(&text)?.is_some_and(|text| !is_finished(&text)))
    }
}
