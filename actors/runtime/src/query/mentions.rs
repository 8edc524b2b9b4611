//! Finds the bookings and complaints that may name a person. Those from below feature level 11 are in no index, so they all count.

use super::{Snapshot, after_prefix, system_key};
use crate::load::load_partial;
use okno_domain::{
    directory,
    entity::{EntityRef, Kind},
    level,
    privacy::mentions,
    queue::Queue,
    rows::{self, Table},
    time::DAY_MS,
};
use okno_storage::{commit::EntityKey, error::StorageError};
use std::collections::{BTreeMap, BTreeSet};

/// The number of days after which every booking has been swept. One is made at most a year ahead.
const BOOKING_DAYS: i64 = 400;

impl Snapshot {
    /// Returns the time after which every new record is in the indexes of feature level 11, or `None` if all are.
    fn unindexed_until(&self) -> Result<Option<i64>, StorageError> {
        let raised = self.view.last_of(&system_key(crate::sys::LEVEL_ENTITY))?;
        let (Some(raised), true) = (raised, self.view.level()? >= level::LEDGERS) else {
            return Ok(Some(i64::MAX));
        };
        let directory = system_key(&format!("{}/{}", Kind::Directory.name(), directory::ENTITY_ID));
        let is_upgraded =
            self.view.history(&directory, 0, 1)?.pop().is_some_and(|first| first.index < raised.index);
        // The margin covers the commands that were decided while the level rose.
        Ok(is_upgraded.then_some(raised.time_ms + DAY_MS))
    }

    /// Returns true if those indexes have all records that last at most this many days.
    pub(crate) fn is_indexed_for(&self, days: i64) -> Result<bool, StorageError> {
        Ok(self.unindexed_until()?.is_none_or(|until_ms| until_ms < self.time_ms - days * DAY_MS))
    }

    /// Returns the ids of the entities of a kind that may have one of the terms, with the places in them.
    fn mentions(
        &self,
        kind: Kind,
        terms: Vec<String>,
    ) -> Result<BTreeMap<String, BTreeSet<String>>, StorageError> {
        let mut found = BTreeMap::<_, BTreeSet<_>>::new();
        for from in mentions::prefixes(terms) {
            let rows =
                self.view.rows(Table::Mention.number(), &from, &after_prefix(&from), None, usize::MAX)?;
            for (key, entity) in rows.iter().filter(|(_, entity)| entity.kind() == kind.name()) {
                found
                    .entry(entity.id().to_owned())
                    .or_default()
                    .insert(String::from_utf8_lossy(&key[mentions::HASH_BYTES..]).into_owned());
            }
        }
        Ok(found)
    }

    /// Returns offices and their queues, of which only the bookings that may have one of the terms are loaded.
    pub(crate) fn bookings_with(
        &self,
        terms: Vec<String>,
    ) -> Result<impl Iterator<Item = Result<(String, Queue), StorageError>>, StorageError> {
        let offices = if self.is_indexed_for(BOOKING_DAYS)? {
            self.mentions(Kind::Queue, terms)?
        } else {
            self.ids(Kind::Queue)?.into_iter().map(|id| (id, BTreeSet::new())).collect()
        };
        Ok(offices.into_iter().filter_map(|(id, parts)| {
            let this = EntityRef { kind: Kind::Queue, id };
            let loaded = load_partial::<Queue>(&self.view, &this, |root| match parts.is_empty() {
                true => okno_domain::queue::Subset::Bookings(None).ranges(root),
                false => parts.iter().map(|name| (name.clone(), format!("{name} "))).collect(),
            });
            Some(loaded.transpose()?.map(|(queue, _)| (this.id, queue)))
        }))
    }

    /// Returns the ids of the complaints that may have one of the terms.
    pub(crate) fn complaints_with(&self, terms: Vec<String>) -> Result<BTreeSet<String>, StorageError> {
        let mut ids = BTreeSet::from_iter(self.mentions(Kind::Complaint, terms)?.into_keys());
        if let Some(until_ms) = self.unindexed_until()? {
            self.view.visit_rows(
                Table::ComplaintByDay.number(),
                (&[], &after_prefix(&[])),
                false,
                |key, entity| {
                    if rows::last_time(key) <= Some(until_ms) {
                        ids.extend(
                            EntityKey::parse(&String::from_utf8_lossy(entity)).map(|key| key.id().to_owned()),
                        );
                    }
                    true
                },
            )?;
        }
        Ok(ids)
    }
}
