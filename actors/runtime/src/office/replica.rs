//! The office's replica of its share of the cluster state. Received frames are stored as pending, and applied
//! to the entities once they have caught up with the cluster.
//!
//! While the office is offline, frames stay pending. When all its journal entries are synced, its local
//! changes are undone and the frames are applied, so the cluster's results replace the local ones.

use super::{
    Office,
    disk::{self, ERASED, JOURNAL, PENDING, Phase, UNDO},
    share::{BY_PARTS, CLOSED, STAFF_KINDS, body_of, is_own_person, kind_of},
    wire::{Frame, Piece},
};
use crate::{
    codec::{self, RecordKind, TIMERS_PART},
    load::{from_stored, unreadable},
    timers::REQUEST_ROWS_MS,
};
use okno_domain::{
    case,
    entity::{Entity, Kind, Row},
    erasure,
    rows::{self, Table},
    time::DAY_MS,
    with_kind,
};
use okno_storage::{
    codec::frame,
    commit::{CommitId, EntityKey},
    engine::{Batch, Cf, Sync},
    error::StorageError,
    keys, share,
    state::{AppliedPosition, RememberedRequest, StoredEntity},
};

/// The number of keys undone in one write. It bounds memory even after ten days offline.
const UNDO_BATCH: usize = 4_096;
/// How long a closed case stays in the replica, so that its last documents can still be printed.
const CLOSED_RETENTION_MS: i64 = 2 * DAY_MS;
/// How long synced journal entries are retained, so that they can be sent again to a cluster restored from a
/// backup.
const SYNCED_RETENTION_MS: i64 = 7 * DAY_MS;
/// The maximum number of closed cases per state, and of journal entries, examined in one cleanup.
const CLEANUP_MAX: usize = 2_048;

impl Office {
    /// Stores a frame as pending. The caller applies the pending frames once they have caught up.
    pub(super) fn store_frame(&mut self, frame: &Frame) -> Result<(), StorageError> {
        let mut batch = Batch::default();
        if frame.fresh {
            batch.delete_range(Cf::Log, vec![PENDING], vec![PENDING + 1]);
            self.saved.pending = 0;
            if self.saved.phase == Phase::Linked {
                self.saved.copied = None;
            }
        }
        (self.saved.origin, self.saved.place) = (frame.place.origin, Some(frame.place.clone()));
        if frame.fresh || !frame.pieces.is_empty() || !frame.answered.is_empty() {
            batch.put(Cf::Log, disk::key(PENDING, self.saved.pending), disk::encode(frame)?);
            self.saved.pending += 1;
            self.save(batch, Sync::No)?;
        }
        Ok(())
    }

    /// Undoes local changes and applies the pending frames, so that the entities match the cluster's. A
    /// restart can resume after any of its writes.
    pub(super) fn swap(&mut self) -> Result<(), StorageError> {
        let index = self.saved.place.as_ref().map(|place| place.index);
        if self.saved.phase == Phase::Linked && self.saved.pending == 0 {
            // Nothing changed for this office. The new index is persisted with the next change.
            self.saved.copied = index;
            return Ok(());
        }
        let was_offline = self.saved.phase != Phase::Linked;
        (self.saved.phase, self.queue) = (Phase::Swapping, None);
        if was_offline {
            self.undo()?;
        }
        let (mut directory, mut catalogue) = (was_offline, false);
        while let Some((key, bytes)) = disk::rows(&*self.engine, &[PENDING], &[PENDING + 1], 1)?.pop() {
            let frame: Frame = disk::decode(&bytes)?;
            directory |= frame.pieces.iter().any(|piece| kind_of(&piece.entity) == Kind::Directory);
            catalogue |= frame.pieces.iter().any(|piece| kind_of(&piece.entity) == Kind::Catalogue);
            if frame.fresh {
                self.save(clear_batch(), Sync::No)?;
            }
            let mut batch = self.frame_batch(&frame)?;
            batch.delete(Cf::Log, key);
            self.save(batch, Sync::No)?;
        }
        for (kind, changed) in [(Kind::Directory, directory), (Kind::Catalogue, catalogue)] {
            if changed {
                self.env.worlds.forget(kind);
            }
        }
        let mut batch = Batch::default();
        // Local indexes continue from the cluster's, so local decisions are newer than replicated data.
        let mark = self.state.reader().view().position()?;
        let mark = AppliedPosition {
            index: mark.index.max(index.unwrap_or(0)) + 1,
            time_ms: self.saved.heard_ms,
            ..mark
        };
        share::put_position(&mut batch, &mark, self.saved.level)?;
        self.save(batch, Sync::No)?;
        self.world_at = mark.index;
        if directory || catalogue {
            // The catalogue and directory are also read while the link is up.
            self.env.worlds.require(self.world_at);
        }
        let batch = if directory && index.is_some() { self.remove_former_staff()? } else { Batch::default() };
        (self.saved.phase, self.saved.pending, self.saved.copied, self.saved.offline_since_ms) =
            (Phase::Linked, 0, index, 0);
        self.save(batch, Sync::Yes)
    }

    fn undo(&mut self) -> Result<(), StorageError> {
        loop {
            let mut batch = Batch::default();
            for (undo, held) in disk::rows(&*self.engine, &[UNDO], &[UNDO + 1], UNDO_BATCH)? {
                let cf = if undo[1] == Cf::Entity as u8 { Cf::Entity } else { Cf::Row };
                match held.split_first() {
                    Some((1, value)) => batch.put(cf, undo[2..].to_vec(), value.to_vec()),
                    _ => batch.delete(cf, undo[2..].to_vec()),
                }
                batch.delete(Cf::Log, undo);
            }
            if batch.is_empty() {
                for cf in [Cf::Journal, Cf::Outbox, Cf::Timer] {
                    batch.delete_range(cf, Vec::new(), keys::END.to_vec());
                }
                batch.delete_range(Cf::Row, keys::TABLE_RESERVED.to_be_bytes().to_vec(), keys::END.to_vec());
                return self.save(batch, Sync::No);
            }
            self.save(batch, Sync::No)?;
        }
    }

    fn frame_batch(&self, frame: &Frame) -> Result<Batch, StorageError> {
        let mut batch = Batch::default();
        for (at, piece) in frame.pieces.iter().enumerate() {
            // Skip a piece if a later one replaces the whole entity. The rows to delete are read from the
            // store, not the batch, so the skipped piece's rows would otherwise remain.
            if !frame.pieces[at + 1..].iter().any(|later| later.whole && later.entity == piece.entity) {
                self.put(piece, &mut batch)?;
            }
        }
        for answered in &frame.answered {
            let known = RememberedRequest { hash: answered.hash, reply: answered.reply.clone(), index: 0 };
            share::put_request(&mut batch, &answered.key, &known)?;
        }
        Ok(batch)
    }

    fn put(&self, piece: &Piece, batch: &mut Batch) -> Result<(), StorageError> {
        let entity = &piece.entity;
        if piece.whole {
            self.remove(entity, batch)?;
        }
        if piece.parts.iter().any(|(name, _)| name == erasure::PART) {
            batch.put(Cf::Log, [&[ERASED], entity.id().as_bytes()].concat(), Vec::new());
        }
        let Some((index, root)) = &piece.root else { return Ok(()) };
        share::put_root(batch, entity, *index, root);
        for (name, record) in &piece.parts {
            match record {
                Some(record) => {
                    batch.put(Cf::Entity, keys::part(entity, name), frame(record.tag, &record.body))
                }
                None => batch.delete(Cf::Entity, keys::part(entity, name)),
            }
        }
        for (number, record) in &piece.bodies {
            batch.put(Cf::Row, row_key(&rows::body(*number), entity), frame(record.tag, &record.body));
        }
        if !BY_PARTS.contains(&kind_of(entity)) {
            let parts = piece.parts.iter().filter_map(|(name, record)| Some((name.clone(), record.clone()?)));
            let (key, root, parts) = (entity.clone(), root.clone(), parts.collect());
            for row in rows_of(&StoredEntity { key, head: CommitId::NONE, head_index: *index, root, parts })?
            {
                batch.put(Cf::Row, row_key(&row, entity), Vec::new());
            }
        }
        Ok(())
    }

    fn remove(&self, entity: &EntityKey, batch: &mut Batch) -> Result<(), StorageError> {
        let kind = kind_of(entity);
        if !BY_PARTS.contains(&kind)
            && let Some(stored) = self.state.reader().view().entity(entity)?
        {
            for row in
                rows_of(&stored)?.into_iter().chain(body_of(kind, entity, &stored.root)?.map(rows::body))
            {
                batch.delete(Cf::Row, row_key(&row, entity));
            }
        }
        let (from, to) = keys::entity_range(entity);
        batch.delete_range(Cf::Entity, from, to);
        Ok(())
    }

    /// Builds a batch that removes the accounts and signatories of people who no longer work at this office.
    fn remove_former_staff(&self) -> Result<Batch, StorageError> {
        let (world, mut batch) = (self.env.worlds.current()?, Batch::default());
        for kind in STAFF_KINDS {
            for entity in self.state.reader().view().entities(kind.name(), None, usize::MAX)? {
                if !is_own_person(&world.directory, &self.office, &entity) {
                    self.remove(&entity, &mut batch)?;
                }
            }
        }
        Ok(batch)
    }

    /// Removes a locally stored file's entity once the cluster has the file. Call it only while calls are
    /// routed to the cluster.
    pub fn forget_file(&mut self, id: &str) -> Result<(), StorageError> {
        let mut batch = Batch::default();
        if let Ok(entity) = EntityKey::parse(&format!("{}/{id}", Kind::File.name())) {
            self.remove(&entity, &mut batch)?;
        }
        self.engine.write(batch, Sync::No)
    }

    /// Removes expired data: closed cases, old request records and journal entries that were synced long ago.
    pub(super) fn clean_up(&mut self, now_ms: i64) -> Result<(), StorageError> {
        let (view, mut batch) = (self.state.reader().view(), Batch::default());
        for state in CLOSED {
            let (from, to) = ([state.number()], [state.number() + 1]);
            for (_, entity) in view.rows(Table::CaseByState.number(), &from, &to, None, CLEANUP_MAX)? {
                let Some((_, root)) = view.root(&entity)? else { continue };
                let root: case::Root = codec::decode(RecordKind::Root(Kind::Case), &root)
                    .map_err(|error| unreadable(&entity, &error))?;
                if root.changed_ms < now_ms - CLOSED_RETENTION_MS {
                    self.remove(&entity, &mut batch)?;
                }
            }
        }
        drop(view);
        batch.delete_range(Cf::Request, Vec::new(), keys::request_from(now_ms - REQUEST_ROWS_MS));
        let last = self.saved.synced.min(self.saved.removed + CLEANUP_MAX as u64);
        if last > self.saved.removed
            && self.entry(last)?.is_some_and(|(_, entry)| entry.at_ms < now_ms - SYNCED_RETENTION_MS)
        {
            batch.delete_range(Cf::Log, vec![JOURNAL], disk::key(JOURNAL, last + 1));
            self.saved.removed = last;
        }
        self.save(batch, Sync::No)
    }
}

/// Builds a batch that clears the replica. Files are retained, because the cluster may not have them yet.
fn clear_batch() -> Batch {
    let (mut batch, (files, after_files)) = (Batch::default(), keys::kind_range(Kind::File.name()));
    batch.delete_range(Cf::Entity, Vec::new(), files);
    batch.delete_range(Cf::Entity, after_files, keys::END.to_vec());
    for cf in [Cf::Row, Cf::Request] {
        batch.delete_range(cf, Vec::new(), keys::END.to_vec());
    }
    batch
}

fn row_key(row: &Row, entity: &EntityKey) -> Vec<u8> {
    keys::row(row.table.number(), &row.key, entity)
}

/// Computes an entity's index rows.
fn rows_of(stored: &StoredEntity) -> Result<Vec<Row>, StorageError> {
    let names = stored.parts.iter().filter(|(name, _)| name.as_ref() != TIMERS_PART);
    let names: Vec<_> =
        names.filter_map(|(name, _)| std::str::from_utf8(name).ok()).map(Some).chain([None]).collect();
    let found = with_kind!(kind_of(&stored.key), E => from_stored::<E>(stored.key.id(), stored)
        .map(|loaded| names.iter().flat_map(|name| loaded.state.rows(*name)).collect()));
    found.map_err(|error| unreadable(&stored.key, &error))
}
