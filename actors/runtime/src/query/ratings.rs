//! Reads the quality ratings of a period from their index, without loading entities.

use crate::query::{Snapshot, after_prefix};
use jiff::civil::Date;
use okno_domain::{rating::RatingRow, rows::Table};
use okno_storage::error::StorageError;

/// The number of index rows held in memory at a time.
const BATCH: usize = 4_096;

impl Snapshot {
    /// Calls `visit` for each rating given for an office's cases between two dates, inclusive.
    pub fn each_rating(
        &self,
        office: &str,
        (from, to): (Date, Date),
        mut visit: impl FnMut(RatingRow<'_>),
    ) -> Result<(), StorageError> {
        let (from, to) = (RatingRow::prefix(office, from), after_prefix(&RatingRow::prefix(office, to)));
        let mut rows = self.view.rows(Table::MarkByDay.number(), &from, &to, None, BATCH)?;
        loop {
            rows.iter().filter_map(|(key, _)| RatingRow::read(office, key)).for_each(&mut visit);
            let Some((key, entity)) = rows.get(BATCH - 1) else { return Ok(()) };
            rows = self.view.rows(Table::MarkByDay.number(), &from, &to, Some((&key[..], entity)), BATCH)?;
        }
    }
}
