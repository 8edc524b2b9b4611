//! Maps a filter of cases to the index rows that serve it.

use super::{CaseFilter, ListCursor, SCAN_ROWS_MAX, Snapshot, after_prefix};
use okno_domain::{
    case::{Case, State},
    rows::{self, Table},
};
use okno_storage::error::StorageError;
use std::collections::BTreeSet;

impl Snapshot {
    /// Merges ranges that are ordered by opening time, and returns their first cases after a position. A position
    /// holds that time as the index has it, and the case's id.
    pub fn oldest_matches(
        &self,
        filters: &[CaseFilter],
        after: &ListCursor,
        limit: usize,
    ) -> Result<BTreeSet<ListCursor>, StorageError> {
        let mut oldest = BTreeSet::<ListCursor>::new();
        for (table, prefix, to) in filters.iter().map(range) {
            let from = [prefix.as_slice(), &after.key].concat();
            self.view.visit_rows(table.number(), (&from, &to), false, |key, entity| {
                let key = Vec::from_iter(key.iter().copied().skip(prefix.len()).take(size_of::<i64>()));
                if oldest.len() == limit && oldest.last().is_some_and(|last| last.key < key) {
                    return false;
                }
                let position = ListCursor { key, entity: super::work_lists::case_id(entity) };
                if position > *after && oldest.insert(position) && oldest.len() > limit {
                    oldest.pop_last();
                }
                true
            })?;
        }
        Ok(oldest)
    }

    /// Counts an office's cases in a state by their index rows.
    pub fn count_cases(&self, office: &str, state: State) -> Result<usize, StorageError> {
        let (table, from, to) = range(&CaseFilter::State { state, office: Some(office.to_owned()) });
        let (mut count, mut rows) = (0, self.view.rows(table.number(), &from, &to, None, SCAN_ROWS_MAX)?);
        while let Some((key, entity)) = rows.last() {
            count += rows.len();
            rows = self.view.rows(table.number(), &from, &to, Some((key, entity)), SCAN_ROWS_MAX)?;
        }
        Ok(count)
    }
}

/// Returns the index table and key range that serve a filter.
pub(super) fn range(filter: &CaseFilter) -> (Table, Vec<u8>, Vec<u8>) {
    let prefix = |table, from: Vec<u8>| {
        let to = after_prefix(&from);
        (table, from, to)
    };
    match filter {
        CaseFilter::Applicant(key) => prefix(Table::CaseByApplicant, rows::case_by_applicant_prefix(key)),
        CaseFilter::Office(office) => prefix(Table::CaseByOffice, rows::case_by_office_prefix(office)),
        CaseFilter::State { state, office } => {
            prefix(Table::CaseByState, rows::case_by_state_prefix(*state, office.as_deref()))
        }
        CaseFilter::Deadline { from, to, .. } => (
            Table::CaseByDeadline,
            rows::case_by_deadline_from(*from),
            after_prefix(&rows::case_by_deadline_from(*to)),
        ),
        CaseFilter::Number(number) => prefix(Table::CaseByNumber, rows::case_by_number(*number).key),
        CaseFilter::Name { office, name } => {
            prefix(Table::CaseByName, rows::case_by_name_prefix(office, name.first()))
        }
        CaseFilter::Phone { office, phone } => {
            prefix(Table::CaseByPhone, rows::case_by_phone_prefix(office, phone))
        }
        CaseFilter::Held { office, state } => prefix(Table::CaseHeld, rows::case_held_prefix(office, *state)),
        CaseFilter::ToForward(office) => prefix(Table::CaseToForward, rows::case_by_office_prefix(office)),
        CaseFilter::Officer(officer) => prefix(Table::CaseByOfficer, rows::case_by_officer_prefix(officer)),
    }
}

/// Applies the conditions of a filter that its key range does not enforce.
pub(super) fn matches(filter: &CaseFilter, key: &[u8]) -> bool {
    match filter {
        CaseFilter::Deadline { office: Some(office), .. } => {
            rows::case_by_deadline_office(key).is_some_and(|own| own == office)
        }
        CaseFilter::Name { name, .. } => rows::case_by_name_parts(key).is_some_and(|parts| name.finds(parts)),
        CaseFilter::Applicant(_)
        | CaseFilter::Office(_)
        | CaseFilter::State { .. }
        | CaseFilter::Number(_)
        | CaseFilter::Phone { .. }
        | CaseFilter::Officer(_)
        | CaseFilter::Held { .. }
        | CaseFilter::ToForward(_)
        | CaseFilter::Deadline { office: None, .. } => true,
    }
}

/// Returns true if `key` is the case's first matching row. A case whose applicants share a name or telephone
/// number has several matching rows but must be listed only once.
pub(super) fn is_first(
    case: &Case,
    table: Table,
    (from, to): (&[u8], &[u8]),
    filter: &CaseFilter,
    key: &[u8],
) -> bool {
    let places = case.keys_in(table);
    let mut found =
        places.iter().filter(|place| (from..to).contains(&place.as_slice()) && matches(filter, place));
    found.next().is_some_and(|first| first == key)
}
