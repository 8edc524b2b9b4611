//! Searches an office's cases by any part of an applicant's name.
//!
//! The name index is ordered by last name, so the search has two passes. The first reads the range of the last
//! names that begin with the query. The second reads the keys of the whole office, and loads only the cases
//! whose key contains every word. The index of fragments spares it that scan, unless the words are short or all very common.

use crate::load::load_partial;
use crate::query::{CaseFilter, CasePage, ListCursor, SCAN_ROWS_MAX, Snapshot, after_prefix};
use bytes::Bytes;
use okno_domain::{
    case::Case,
    people::NameQuery,
    rows::{self, Table},
};
use okno_domain::{
    directory::{self, Directory},
    entity::{EntityRef, Kind},
    level,
};
use okno_storage::{commit::EntityKey, error::StorageError};
use std::collections::BTreeSet;

/// The maximum number of keys that the second pass reads for one page. A large office adds as many in two years.
const KEYS_MAX: usize = 128 * SCAN_ROWS_MAX;
/// Marks a masked cursor of the second pass. Its first byte is otherwise a row's position, which is below 128.
const SECOND_PASS: u8 = 0x80;

/// The numbers of one word's index rows that are read, first for a rare word and then to intersect common ones.
const WORD_ROWS_MAX: [usize; 2] = [32, 32_768];
/// The number of candidates above which the scan fills a page sooner.
const CANDIDATES_MAX: usize = 512;

impl Snapshot {
    /// Returns the cases that may have a word in a name, unless they are more than `limit`.
    fn cases_with(
        &self,
        office: &str,
        word: &str,
        limit: usize,
    ) -> Result<Option<BTreeSet<EntityKey>>, StorageError> {
        let mut found = BTreeSet::new();
        for from in rows::fragment_prefixes(office, word) {
            let rows =
                self.view.rows(Table::CaseByFragment.number(), &from, &after_prefix(&from), None, limit)?;
            if rows.len() == limit {
                return Ok(None);
            }
            found.extend(rows.into_iter().map(|(_, entity)| entity));
        }
        Ok(Some(found))
    }

    /// Returns the only rows of the name index that the second pass needs, if the index of fragments tells them.
    fn candidate_rows(
        &self,
        office: &str,
        name: &NameQuery,
    ) -> Result<Option<BTreeSet<(Bytes, EntityKey)>>, StorageError> {
        let directory = EntityRef { kind: Kind::Directory, id: directory::ENTITY_ID.to_owned() };
        if load_partial::<Directory>(&self.view, &directory, |_| Vec::new())?
            .is_none_or(|(own, _)| own.cases_level() < level::LEDGERS)
        {
            return Ok(None);
        }
        let mut cases = None::<BTreeSet<_>>;
        for limit in WORD_ROWS_MAX {
            for word in name.long_words() {
                if let Some(found) = self.cases_with(office, word, limit)? {
                    cases = Some(cases.map(|known| &known & &found).unwrap_or(found));
                }
            }
            if cases.is_some() {
                break;
            }
        }
        let (Some(mut cases), from) = (cases, rows::whole_names_prefix(office)) else { return Ok(None) };
        self.view.visit_rows(
            Table::CaseByFragment.number(),
            (&from, &after_prefix(&from)),
            false,
            |key, entity| {
                if is_candidate(name, &key[1..]) {
                    cases.extend(EntityKey::parse(&String::from_utf8_lossy(entity)));
                }
                cases.len() <= CANDIDATES_MAX
            },
        )?;
        if cases.len() > CANDIDATES_MAX {
            return Ok(None);
        }
        let (own, mut found) = (rows::case_by_office_prefix(office), BTreeSet::new());
        for entity in cases {
            let keys = self
                .entity::<Case>(entity.id())?
                .into_iter()
                .flat_map(|case| case.value.keys_in(Table::CaseByName));
            found.extend(keys.filter(|key| key.starts_with(&own)).map(|key| (key.into(), entity.clone())));
        }
        Ok(Some(found))
    }

    /// Returns the opening times and ids of the newest `limit` cases before a position that match one of the filters by name or telephone.
    pub fn newest_matches(
        &self,
        filters: &[CaseFilter],
        before: Option<&(i64, String)>,
        limit: usize,
    ) -> Result<BTreeSet<(i64, String)>, StorageError> {
        let mut newest = BTreeSet::<(i64, String)>::new();
        for filter in filters {
            let (table, from, to) = super::range(filter);
            self.view.visit_rows(table.number(), (&from, &to), false, |key, entity| {
                let opened = rows::opened_in(key).unwrap_or(0);
                if (newest.len() < limit || newest.first().is_some_and(|oldest| oldest.0 <= opened))
                    && super::matches(filter, key)
                {
                    newest.extend(
                        Some((opened, super::work_lists::case_id(entity)))
                            .filter(|own| before.is_none_or(|before| own < before)),
                    );
                    if newest.len() > limit {
                        newest.pop_first();
                    }
                }
                true
            })?;
        }
        Ok(newest)
    }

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
        let candidates = self.candidate_rows(office, name)?;
        loop {
            let start_after = place.as_ref().map(|(key, entity)| (key.as_slice(), entity));
            let batch = match &candidates {
                Some(all) => all
                    .iter()
                    .filter(|(key, entity)| Some((&key[..], entity)) > start_after)
                    .take(SCAN_ROWS_MAX)
                    .cloned()
                    .collect(),
                None => self.view.rows(Table::CaseByName.number(), &from, &to, start_after, SCAN_ROWS_MAX)?,
            };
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
