//! A node's reads of office sync state. Tasks are large and may number in the thousands, so they are read
//! separately, in pages.

use crate::{
    codec::{self, RecordKind},
    load::{load_partial, unreadable},
    query::Snapshot,
    work::entity_key,
};
use okno_domain::{
    entity::{Entity, EntityRef, Kind},
    office_sync::{OfficeSync, Part, Task},
};
use okno_storage::error::StorageError;
use std::sync::Arc;

/// The maximum number of offices listed, far more than a region has.
const OFFICES_MAX: usize = 10_000;

fn this(office: &str) -> EntityRef {
    EntityRef { kind: Kind::Outpost, id: office.to_owned() }
}

impl Snapshot {
    /// Loads an office's sync state without its tasks. It is empty if the office has never had a server.
    pub fn office_sync(&self, office: &str) -> Result<OfficeSync, StorageError> {
        let (from, to) = OfficeSync::SERVERS;
        let loaded = load_partial::<OfficeSync>(&self.view, &this(office), |_| {
            vec![(from.to_owned(), to.to_owned())]
        })?;
        Ok(loaded.map_or_else(|| OfficeSync::empty(office), |(office_sync, _)| office_sync))
    }

    /// Loads the sync state, without tasks, of every office that has or had a server.
    pub fn office_syncs(&self) -> Result<Vec<OfficeSync>, StorageError> {
        let keys = self.view.entities(Kind::Outpost.name(), None, OFFICES_MAX)?;
        let mut office_syncs =
            keys.iter().map(|key| self.office_sync(key.id())).collect::<Result<Vec<_>, _>>()?;
        office_syncs.retain(OfficeSync::exists);
        office_syncs.sort_by(|one, other| one.office().cmp(other.office()));
        Ok(office_syncs)
    }

    /// Returns up to `limit` open tasks of an office with numbers above `after`, oldest first.
    pub fn office_tasks(
        &self,
        office: &str,
        after: u64,
        limit: usize,
    ) -> Result<Vec<Arc<Task>>, StorageError> {
        let (Ok(key), Some(first)) = (entity_key(&this(office)), after.checked_add(1)) else {
            return Ok(Vec::new());
        };
        let mut tasks = Vec::new();
        for (name, record) in self.view.parts(&key, format!("task:{first:020}").as_bytes(), limit)? {
            if name.starts_with(b"task:")
                && let Part::Task(task) = codec::decode(RecordKind::Part(Kind::Outpost), &record)
                    .map_err(|error| unreadable(&key, &error))?
            {
                tasks.push(task);
            }
        }
        Ok(tasks)
    }
}
