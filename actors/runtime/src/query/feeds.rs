//! Reads for feeds (`okno_domain::feed`): their root records, and the journal entries that they export.

use crate::{
    codec::{self, RecordKind},
    load::unreadable,
    query::{Snapshot, events},
    work::{entity_key, entity_ref},
};
use okno_domain::{
    case::Case,
    entity::{EntityRef, Kind},
    feed::{Batch, BatchBuilder, Held, Journal, Part, Root, Source, Stall, Visit, visit_part},
    registry::AnyEvent,
};
use okno_storage::error::StorageError;
use std::sync::Arc;

/// The number of commits read at a time from a case's history.
const HISTORY_PAGE: usize = 256;

impl Snapshot {
    /// Returns the feed's root record, or `None` if the feed has never been enabled.
    pub fn feed_head(&self, source: Source) -> Result<Option<Root>, StorageError> {
        let Ok(key) = entity_key(&source.entity()) else { return Ok(None) };
        let Some((_, record)) = self.view.root(&key)? else { return Ok(None) };
        codec::decode(RecordKind::Root(Kind::Feed), &record)
            .map(Some)
            .map_err(|error| unreadable(&key, &error))
    }

    /// Builds the feed's next batch from at most `limit` journal entries after the log index `passed`. The
    /// caller guarantees that no entry between the feed's cursor and `passed` concerns the feed. If an entry
    /// cannot be added, the batch ends there and is returned with the reason. Events of entities that the
    /// feed does not follow are not decoded.
    pub fn feed_batch(
        &self,
        (source, root): (Source, &Root),
        world: &crate::world::World,
        passed: u64,
        limit: usize,
    ) -> Result<(Batch, Option<Stall<StorageError>>), StorageError> {
        let mut gathering = BatchBuilder::new(source, root, self, &world.directory, &world.catalogue);
        gathering.pass(passed);
        let rows = self.view.journal(passed.max(root.cursor), limit)?;
        for row in &rows {
            let followed = row.entity.as_ref().and_then(|key| Some((key, entity_ref(key)?)));
            match followed.filter(|(_, entity)| source.follows(entity.kind)) {
                None => gathering.pass(row.index),
                Some((key, entity)) => {
                    let added =
                        gathering.add(row.index, row.decided_ms, &entity, &events(entity.kind, key, row)?);
                    if added.is_err() || gathering.is_full() {
                        return Ok((gathering.finish(), added.err()));
                    }
                }
            }
        }
        if rows.len() < limit {
            gathering.pass(self.applied_index);
        }
        Ok((gathering.finish(), None))
    }
}

impl Journal for Snapshot {
    type Error = StorageError;

    fn history(&self, case: &str, through: u64) -> Result<Vec<(u64, Vec<AnyEvent>)>, StorageError> {
        let case = EntityRef { kind: Kind::Case, id: case.to_owned() };
        let mut history: Vec<(u64, Vec<AnyEvent>)> = Vec::new();
        loop {
            let had = history.len();
            let page =
                Snapshot::history(self, &case, history.last().map_or(0, |(index, _)| *index), HISTORY_PAGE)?;
            history.extend(
                page.into_iter()
                    .map(|entry| (entry.index, entry.events))
                    .filter(|(index, _)| *index <= through),
            );
            if history.len() - had < HISTORY_PAGE {
                return Ok(history);
            }
        }
    }

    fn case(&self, id: &str) -> Result<Option<Case>, StorageError> {
        Ok(self.entity::<Case>(id)?.map(|read| read.value))
    }

    fn visit(&self, name: &str) -> Result<Option<Visit>, StorageError> {
        let Ok(key) = entity_key(&Source::Facts.entity()) else { return Ok(None) };
        let Some(record) = self.view.part(&key, visit_part(name).as_bytes())? else { return Ok(None) };
        match codec::decode(RecordKind::Part(Kind::Feed), &record)
            .map_err(|error| unreadable(&key, &error))?
        {
            Part::Visit(visit) => Ok(Some(visit)),
            Part::Held(_) => Ok(None),
        }
    }

    fn held_facts(&self) -> Result<Vec<Arc<Held>>, StorageError> {
        let Ok(key) = entity_key(&Source::Facts.entity()) else { return Ok(Vec::new()) };
        let mut found = Vec::new();
        // `;` follows `:` in byte order.
        for (_, record) in self.view.parts_between(&key, b"held:", b"held;")? {
            let part = codec::decode(RecordKind::Part(Kind::Feed), &record);
            if let Part::Held(held) = part.map_err(|error| unreadable(&key, &error))? {
                found.push(held);
            }
        }
        Ok(found)
    }
}
