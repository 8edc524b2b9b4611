//! List queries for register entries, complaints and guides. Each scans an index range and loads the entities
//! that it points to.

use crate::query::{ListCursor, Snapshot, after_prefix};
use okno_domain::{
    complaint::Complaint,
    entry::Entry,
    guide::Guide,
    register::words::Asked,
    registry::Registered,
    rows::{self, Table},
};
use okno_storage::{commit::EntityKey, error::StorageError};

/// The maximum number of entities scanned for one page (some tens of milliseconds). A selective filter may
/// therefore give a short page.
const SCANNED_MAX: usize = 1_000;

/// One page of register entries, complaints or guides.
#[derive(Debug, Clone, PartialEq)]
pub struct ListPage<E> {
    /// The matching entities, each with its id.
    pub items: Vec<(String, E)>,
    /// The cursor of the next page, or `None` on the last page.
    pub next: Option<ListCursor>,
}

/// A filter that selects an office's complaints by registration date. Both bounds are inclusive.
#[derive(Debug, Clone, Copy)]
pub struct ComplaintFilter<'a> {
    /// The office, or `None` for all offices, one after another.
    pub office: Option<&'a str>,
    pub from: jiff::civil::Date,
    pub to: jiff::civil::Date,
    pub open_only: bool,
    /// Selects the complaints that are open or whose answer has yet to be sent.
    pub pending_only: bool,
}

impl Snapshot {
    pub(crate) fn found<E: Registered>(
        &self,
        (table, from, to): (Table, &[u8], &[u8]),
        after: Option<&ListCursor>,
        limit: usize,
        filter: impl Fn(&[u8], &E) -> bool,
    ) -> Result<ListPage<E>, StorageError> {
        let after =
            after.and_then(|after| Some((after.key.as_slice(), EntityKey::parse(&after.entity).ok()?)));
        let start_after = after.as_ref().map(|(key, entity)| (*key, entity));
        // One extra row shows whether there is a next page.
        let rows = self.view.rows(table.number(), from, to, start_after, SCANNED_MAX + 1)?;
        let mut found = ListPage { items: Vec::new(), next: None };
        for (place, (key, entity)) in rows.iter().enumerate() {
            if let Some(read) = self.entity::<E>(entity.id())?.filter(|read| filter(key, &read.value)) {
                found.items.push((entity.id().to_owned(), read.value));
            }
            let seen = place + 1;
            if seen < rows.len() && (found.items.len() >= limit || seen == SCANNED_MAX) {
                found.next = Some(ListCursor { key: key.to_vec(), entity: entity.to_string() });
                break;
            }
        }
        Ok(found)
    }

    /// Looks up a register entry by its number and returns it with its id.
    pub fn register_entry(
        &self,
        register: &str,
        number: u64,
    ) -> Result<Option<(String, Entry)>, StorageError> {
        let key = rows::entry_by_number(register, number).key;
        Ok(self.found((Table::EntryByNumber, &key, &after_prefix(&key)), None, 1, |_, _| true)?.items.pop())
    }

    /// Searches a register. Returns the entries that pass `filter` and contain a word that starts with the
    /// longest search term. Without search terms it scans all entries, newest first. Returns `None` if the
    /// entry that ended the previous page has since been corrected; the caller must then restart the list.
    ///
    /// Index keys contain the entries' text, and page tokens are not encrypted. The cursor therefore
    /// identifies a word by its position in the entry and the entry's revision.
    pub fn register_entries(
        &self,
        register: &str,
        terms: &Asked,
        after: Option<&ListCursor>,
        limit: usize,
        filter: impl Fn(&Entry) -> bool,
    ) -> Result<Option<ListPage<Entry>>, StorageError> {
        let Some(beginning) = terms.longest() else {
            let from = rows::entry_prefix(register, "");
            let range = (Table::EntryByNumber, from.as_slice(), &after_prefix(&from)[..]);
            return self.found(range, after, limit, |_, entry| filter(entry)).map(Some);
        };
        let key_of = |entry: &Entry, word: &str| rows::entry_by_word(register, word, entry.head().number).key;
        let entry_at = |place: &ListCursor| match EntityKey::parse(&place.entity) {
            Ok(key) => Ok(self.entity::<Entry>(key.id())?.map(|read| read.value)),
            Err(_) => Ok::<_, StorageError>(None),
        };
        let mut revealed = None;
        if let Some(hidden) = after {
            let (Some(entry), &[word, revision]) = (entry_at(hidden)?, hidden.key.as_slice()) else {
                return Ok(None);
            };
            let word =
                entry.words().get(usize::from(word)).filter(|_| entry.head().revision == u64::from(revision));
            let Some(word) = word else { return Ok(None) };
            revealed = Some(ListCursor { key: key_of(&entry, word), entity: hidden.entity.clone() });
        }
        let from = rows::entry_prefix(register, beginning);
        let range = (Table::EntryByWord, from.as_slice(), &after_prefix(&from)[..]);
        let mut found = self.found(range, revealed.as_ref(), limit, |key, entry: &Entry| {
            // An entry with several matching words is listed only under the first.
            let first = entry.words().iter().find(|word| word.starts_with(beginning));
            first.is_some_and(|word| key_of(entry, word) == key) && filter(entry)
        })?;
        if let Some(next) = &mut found.next {
            let hidden = entry_at(next)?.and_then(|entry| {
                let word = entry.words().iter().position(|word| key_of(&entry, word) == next.key)?;
                Some(vec![u8::try_from(word).ok()?, u8::try_from(entry.head().revision).ok()?])
            });
            let Some(hidden) = hidden else { return Ok(None) };
            next.key = hidden;
        }
        Ok(Some(found))
    }

    /// Lists complaints in order of registration.
    pub fn complaints(
        &self,
        which: ComplaintFilter<'_>,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<ListPage<Complaint>, StorageError> {
        let table =
            if which.open_only || which.pending_only { Table::ComplaintOpen } else { Table::ComplaintByDay };
        let prefix = |day| which.office.map(|office| rows::complaint_prefix(office, day)).unwrap_or_default();
        let (from, to) = (prefix(which.from), after_prefix(&prefix(which.to)));
        self.found((table, &from, &to), after, limit, |_, one: &Complaint| {
            one.recorded().is_ok_and(|recorded| (which.from..=which.to).contains(&recorded.on))
                && !(which.open_only && one.head().ended.is_some())
        })
    }

    /// Lists guides by service code, with the general guide first.
    pub fn guides(
        &self,
        after: Option<&ListCursor>,
        limit: usize,
        filter: impl Fn(&Guide) -> bool,
    ) -> Result<ListPage<Guide>, StorageError> {
        self.found((Table::Guide, &[], &[]), after, limit, |_, guide| filter(guide))
    }
}
