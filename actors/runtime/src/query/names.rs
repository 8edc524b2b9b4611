//! Searches an office's cases by any part of an applicant's name.
//!
//! The name index is ordered by last name, so the search has two passes. The first reads the range of the last
//! names that begin with the query. The second reads the keys of the whole office, and loads only the cases
//! whose key contains every word. It needs no rows of its own, so it also finds the cases of earlier releases.

use crate::query::{CaseFilter, CasePage, ListCursor, SCAN_ROWS_MAX, Snapshot, after_prefix};
use okno_domain::{
    case::Case,
    people::NameQuery,
    rows::{self, Table},
};
use okno_storage::{commit::EntityKey, error::StorageError};

/// The maximum number of keys that the second pass reads for one page. A large office adds as many in two years.
const KEYS_MAX: usize = 128 * SCAN_ROWS_MAX;
/// Marks a masked cursor of the second pass. Its first byte is otherwise a row's position, which is below 64.
const SECOND_PASS: u8 = 0x80;

impl Snapshot {
    pub(crate) fn list_by_any_name(
        &self,
        office: &str,
        name: &NameQuery,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<CasePage, StorageError> {
        let mut page =
            CasePage { cases: Vec::new(), next: None, cursor_lost: false, applied_index: self.applied_index };
        let mut place = None;
        if let Some(masked) =
            after.filter(|after| after.key.first().is_some_and(|first| first & SECOND_PASS != 0))
        {
            let row = self.unmask_cursor(Table::CaseByName, &with_pass_toggled(masked.clone()))?;
            place = row.and_then(|row| Some((row.key, EntityKey::parse(&row.entity).ok()?)));
            page.cursor_lost = place.is_none();
        } else {
            page = self.list_range(
                &CaseFilter::Name { office: office.to_owned(), name: name.clone() },
                after,
                limit,
            )?;
        }
        if page.cursor_lost || page.next.is_some() {
            return Ok(page);
        }
        let from = rows::case_by_office_prefix(office);
        let to = after_prefix(&from);
        let (mut keys, mut loaded) = (0, 0);
        loop {
            let start_after = place.as_ref().map(|(key, entity)| (key.as_slice(), entity));
            let batch = self.view.rows(Table::CaseByName.number(), &from, &to, start_after, SCAN_ROWS_MAX)?;
            for (key, entity) in &batch {
                keys += 1;
                if is_candidate(name, key) {
                    loaded += 1;
                    let case = self.entity::<Case>(entity.id())?;
                    page.cases.extend(case.filter(|case| is_listed_at(&case.value, &from, name, key)));
                }
                if page.cases.len() >= limit || loaded == SCAN_ROWS_MAX || keys == KEYS_MAX {
                    let row = ListCursor { key: key.to_vec(), entity: entity.to_string() };
                    page.next = self.mask_cursor(Table::CaseByName, &row)?.map(with_pass_toggled);
                    page.cursor_lost = page.next.is_none();
                    return Ok(page);
                }
            }
            match batch.last() {
                Some((key, entity)) if batch.len() == SCAN_ROWS_MAX => {
                    place = Some((key.to_vec(), entity.clone()))
                }
                _ => return Ok(page),
            }
        }
    }
}

fn with_pass_toggled(mut masked: ListCursor) -> ListCursor {
    if let Some(first) = masked.key.first_mut() {
        *first ^= SECOND_PASS;
    }
    masked
}

fn is_candidate(name: &NameQuery, key: &[u8]) -> bool {
    rows::case_by_name_parts(key).is_some_and(|parts| name.may_find_in_any_part(parts))
}

/// Returns true if the second pass lists the case at this row: the case matches, the first pass did not list
/// it, and this is its first candidate row.
fn is_listed_at(case: &Case, office_prefix: &[u8], name: &NameQuery, key: &[u8]) -> bool {
    let mut keys = case.keys_in(Table::CaseByName);
    keys.retain(|own| own.starts_with(office_prefix));
    let in_first_pass = |parts: [&str; 3]| parts[0].starts_with(name.first()) && name.finds(parts);
    !keys.iter().any(|own| rows::case_by_name_parts(own).is_some_and(in_first_pass))
        && keys.iter().find(|own| is_candidate(name, own)).is_some_and(|first| first == key)
        && case.applicants().any(|applicant| name.finds_in_any_part(applicant))
}
