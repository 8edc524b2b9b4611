//! Finds imported cases by the number that they had in another system.

use crate::query::{Snapshot, after_prefix};
use okno_domain::{case::Case, rows};
use okno_storage::error::StorageError;

/// The maximum number of cases found. Each office may have used the same number.
const FOUND_MAX: usize = 500;

impl Snapshot {
    /// Returns the cases whose old number has the letters and digits of `text`.
    pub fn cases_by_old_number(&self, text: &str) -> Result<Vec<Case>, StorageError> {
        let row = rows::case_by_old_number(text);
        let mut cases = Vec::new();
        for (_, entity) in
            self.view.rows(row.table.number(), &row.key, &after_prefix(&row.key), None, FOUND_MAX)?
        {
            cases.extend(self.entity::<Case>(entity.id())?.map(|read| read.value));
        }
        Ok(cases)
    }
}
