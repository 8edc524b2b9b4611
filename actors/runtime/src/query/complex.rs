//! The query for the cases of a complex request.

use crate::query::{Snapshot, after_prefix};
use okno_domain::{case::Case, rows};
use okno_storage::error::StorageError;

impl Snapshot {
    /// Returns the accepted cases of the complex request that begins with the case `first`, in order of acceptance.
    /// If no case has joined it, that is only the case itself.
    pub fn complex_request(&self, first: &str) -> Result<Vec<Case>, StorageError> {
        let row = rows::case_by_complex_request(first);
        let joined =
            self.found::<Case>((row.table, &row.key, &after_prefix(&row.key)), None, usize::MAX, |_, _| {
                true
            })?;
        let mut cases: Vec<_> = self.entity::<Case>(first)?.map(|read| read.value).into_iter().collect();
        cases.extend(joined.items.into_iter().map(|(_, case)| case));
        cases.retain(|case| case.head().due.is_some());
        cases.sort_by_key(|case| case.head().due.as_ref().map(|due| due.accepted_ms));
        Ok(cases)
    }

    /// Returns the cases of the complex request that may be shown together with `case`. A correction may have made one of them
    /// a stranger's.
    pub fn cases_beside(&self, case: &Case) -> Result<Vec<Case>, StorageError> {
        let mut cases = self.complex_request(case.first_case())?;
        cases.retain(|other| other.shares_party_with(case));
        Ok(cases)
    }
}
