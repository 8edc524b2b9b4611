//! The queries behind retention terms, holds and people's requests.

use super::registers::ListPage;
use crate::{
    personal::{Content, Record},
    query::{ListCursor, Snapshot, after_prefix},
    work::entity_ref,
};
use okno_domain::{
    case::State,
    entity::EntityRef,
    privacy::{Age, Policy, RecordClass, request::PrivacyRequest},
    rows::{self, Table},
};
use okno_storage::{commit::EntityKey, error::StorageError};

/// The number of index rows that one step of a [`RetentionScan`] reads. It takes some tens of milliseconds at most.
const SCAN_ROWS: usize = 500;

/// A record that a [`RetentionScan`] has found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgedRecord {
    pub entity: EntityRef,
    class: RecordClass,
    scope: String,
    since_ms: i64,
    /// True if a hold or a block suspends the term.
    pub suspended: bool,
}

impl AgedRecord {
    pub fn age(&self) -> Age<'_> {
        Age { class: self.class, scope: &self.scope, since_ms: self.since_ms }
    }
}

/// A scan for the records whose retention term is over. Each step may read a newer snapshot.
#[derive(Debug)]
pub struct RetentionScan {
    /// The index ranges that remain, the current one last.
    ranges: Vec<(RecordClass, Table, Vec<u8>, Vec<u8>)>,
    after: Option<(Vec<u8>, EntityKey)>,
}

impl RetentionScan {
    /// Starts a scan of those of `classes` that have a term.
    pub fn new(policy: &Policy, classes: &[RecordClass]) -> Self {
        let states = |first, last| {
            (rows::case_by_state_prefix(first, None), after_prefix(&rows::case_by_state_prefix(last, None)))
        };
        let ranges = classes.iter().filter(|class| policy.shortest(**class).is_some()).map(|&class| {
            let (table, (from, to)) = match class {
                // The states in which a case has ended are adjacent in the index.
                RecordClass::Case => (Table::CaseByState, states(State::Issued, State::Archived)),
                RecordClass::Draft => (Table::CaseByState, states(State::Draft, State::Draft)),
                RecordClass::Complaint => (Table::ComplaintByDay, (Vec::new(), after_prefix(&[]))),
                RecordClass::Entry => (Table::EntryByNumber, (Vec::new(), after_prefix(&[]))),
            };
            (class, table, from, to)
        });
        Self { ranges: ranges.collect(), after: None }
    }

    pub fn is_done(&self) -> bool {
        self.ranges.is_empty()
    }

    /// Reads the next rows, and returns those of their records whose term is over at `now_ms`.
    pub fn step(
        &mut self,
        snapshot: &Snapshot,
        policy: &Policy,
        now_ms: i64,
    ) -> Result<Vec<AgedRecord>, StorageError> {
        let Some((class, table, from, to)) = self.ranges.last() else { return Ok(Vec::new()) };
        let after = self.after.as_ref().map(|(key, entity)| (key.as_slice(), entity));
        let rows = snapshot.view.rows(table.number(), from, to, after, SCAN_ROWS)?;
        let shortest = policy.shortest(*class);
        let (mut found, mut rest) = (Vec::new(), None);
        for (key, entity) in &rows {
            // Most records need not be loaded. A case's or complaint's key ends with a time before its term began.
            let may_be_over = match class {
                RecordClass::Entry => entity
                    .id()
                    .split_once(':')
                    .is_some_and(|(register, _)| policy.period(*class, register).is_some()),
                _ => rows::last_time(key)
                    .and_then(|ms| shortest?.over_ms(ms))
                    .is_some_and(|over_ms| over_ms <= now_ms),
            };
            // The later cases of this state and office are younger still.
            rest = (!may_be_over && *table == Table::CaseByState)
                .then(|| after_prefix(&key[..key.len() - size_of::<i64>()]));
            if let Some(entity) = entity_ref(entity).filter(|_| may_be_over) {
                found.extend(snapshot.aged(entity)?.filter(|record| policy.is_over(record.age(), now_ms)));
            }
        }
        self.after = rows
            .last()
            .filter(|_| rows.len() == SCAN_ROWS)
            .map(|(key, entity)| (key.to_vec(), entity.clone()));
        if self.after.is_none() {
            self.ranges.pop();
        } else if let Some((range, rest)) = self.ranges.last_mut().zip(rest) {
            range.2 = rest;
        }
        Ok(found)
    }
}

impl Snapshot {
    fn aged(&self, entity: EntityRef) -> Result<Option<AgedRecord>, StorageError> {
        let Some(record) = Record::load(self, entity.clone())? else { return Ok(None) };
        let age = match &record.content {
            Content::Case(case) => case.age(),
            Content::Complaint(complaint) => complaint.age(),
            Content::Entry(entry) => entry.age(),
            Content::Erased(_) => None,
        };
        let Some(Age { class, scope, since_ms }) = age else { return Ok(None) };
        Ok(Some(AgedRecord {
            entity,
            class,
            scope: scope.to_owned(),
            since_ms,
            suspended: record.is_held(self)?,
        }))
    }

    /// Lists the ids of all entities of a kind that has few.
    pub fn ids(&self, kind: okno_domain::entity::Kind) -> Result<Vec<String>, StorageError> {
        Ok(self.view.entities(kind.name(), None, usize::MAX)?.iter().map(|key| key.id().to_owned()).collect())
    }

    /// Lists the records that are on hold or blocked, after the one with the entity key `after`.
    pub fn restricted_records(
        &self,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Vec<EntityRef>, StorageError> {
        self.entities_in(Table::Restricted, after, limit)
    }

    /// Lists the entities that have a row in a table whose keys are empty. `after` is an entity's name.
    pub fn entities_in(
        &self,
        table: Table,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Vec<EntityRef>, StorageError> {
        let after = after.and_then(|after| EntityKey::parse(after).ok());
        let after = after.as_ref().map(|entity| (&[][..], entity));
        let rows = self.view.rows(table.number(), &[], &[], after, limit)?;
        Ok(rows.iter().filter_map(|(_, entity)| entity_ref(entity)).collect())
    }

    /// Returns the log index after which [`Snapshot::erased_records`] lists the erasures from `from_ms` on.
    pub fn erasures_from(&self, from_ms: i64) -> Result<u64, StorageError> {
        let (mut low, mut high) = (0, self.applied_index);
        while low < high {
            let middle = low + (high - low) / 2;
            match self.erased_records(middle, 1)?.pop() {
                Some(next) if next.tombstone.at_ms < from_ms => low = next.index,
                _ => high = middle,
            }
        }
        Ok(low)
    }

    /// Lists people's requests, newest first.
    pub fn privacy_requests(
        &self,
        open_only: bool,
        after: Option<&ListCursor>,
        limit: usize,
    ) -> Result<ListPage<PrivacyRequest>, StorageError> {
        self.found(
            (Table::PrivacyRequest, &[], &after_prefix(&[])),
            after,
            limit,
            |_, one: &PrivacyRequest| !open_only || one.head().closed.is_none(),
        )
    }

    /// Looks up a person's request by its number, and returns it with its id.
    pub fn privacy_request(
        &self,
        year: i16,
        number: u64,
    ) -> Result<Option<(String, PrivacyRequest)>, StorageError> {
        let key = rows::privacy_request(year, number).key;
        Ok(self.found((Table::PrivacyRequest, &key, &after_prefix(&key)), None, 1, |_, _| true)?.items.pop())
    }
}
