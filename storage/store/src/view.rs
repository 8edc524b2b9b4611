//! Point-in-time reads of the applied state.

use crate::{
    codec::{self, corrupt},
    commit::{EntityKey, MemberRecord, Message, MessageKey, Record, RequestKey, TimerKey},
    engine::{Cf, Read},
    error::StorageError,
    keys,
    members::Members,
    rows,
    state::{AppliedPosition, JournalEntry, RememberedRequest, Shared, StoredEntity},
};
use bytes::Bytes;
use sha2::{Digest, Sha256};
use std::{ops::ControlFlow, sync::Arc};
use uuid::Uuid;

pub(crate) fn members(read: &dyn Read) -> Result<Members, StorageError> {
    if let Some(row) = read.get(Cf::Meta, keys::MEMBERS)? {
        return Members::decode(&row);
    }
    let founding = read.get(Cf::Meta, keys::FOUNDING)?.map(|row| rows::parse_founding(&row)).transpose()?;
    Ok(founding.map(|(_, members)| Members::founded(&members)).unwrap_or_default())
}

pub(crate) fn level(read: &dyn Read) -> Result<u32, StorageError> {
    read.get(Cf::Meta, keys::LEVEL)?.map_or(Ok(0), |bytes| rows::parse_level(&bytes))
}

pub(crate) fn chain_at(read: &dyn Read, index: u64) -> Result<Option<[u8; 32]>, StorageError> {
    let row = read.get(Cf::Journal, &keys::journal(index))?;
    row.map(|bytes| Ok(rows::parse_journal(index, &bytes)?.chain)).transpose()
}

/// Lists the families that a digest covers.
fn digested() -> impl Iterator<Item = Cf> {
    Cf::ALL.into_iter().filter(|cf| *cf != Cf::Log)
}

fn digest_of_families<E>(digests: impl Iterator<Item = Result<[u8; 32], E>>) -> Result<[u8; 32], E> {
    let mut all = Sha256::new();
    for (cf, digest) in digested().zip(digests) {
        all.update([cf as u8]);
        all.update(digest?);
    }
    Ok(all.finalize().into())
}

/// A consistent point-in-time view of the applied state. It pins engine resources, so hold it briefly.
pub struct StateView {
    read: Arc<dyn Read>,
    shared: Arc<Shared>,
}

impl StateView {
    pub(crate) fn new(read: Arc<dyn Read>, shared: Arc<Shared>) -> Self {
        Self { read, shared }
    }

    pub fn position(&self) -> Result<AppliedPosition, StorageError> {
        self.shared.genesis.position(&*self.read)
    }

    /// Returns the index and time of [`StateView::position`], with one read instead of two.
    pub fn applied(&self) -> Result<(u64, i64), StorageError> {
        let mark = self.read.get(Cf::Meta, keys::MARK)?.map(|row| rows::parse_mark(&row)).transpose()?;
        Ok(mark.map_or((0, 0), |rows::MarkV1(index, _, _, time_ms)| (index, time_ms)))
    }

    pub fn entity(&self, key: &EntityKey) -> Result<Option<StoredEntity>, StorageError> {
        let (from, to) = keys::entity_range(key);
        let mut root = None;
        let parts = self.collect(Cf::Entity, &from, &to, usize::MAX, |stored, value| {
            let value = keys::owned(value);
            match keys::part_name(key, stored)? {
                None => {
                    root = Some(rows::parse_root(&value)?);
                    Ok(None)
                }
                Some(name) => Ok(Some((keys::owned(name), codec::unframe(&value)?))),
            }
        })?;
        match root {
            Some((head, root)) => Ok(Some(StoredEntity {
                key: key.clone(),
                head: head.id,
                head_index: head.index,
                root,
                parts,
            })),
            None if parts.is_empty() => Ok(None),
            None => Err(corrupt("entity", format!("{key} has parts and no root"))),
        }
    }

    /// Reads only an entity's root, with the log index of its last commit. This is much cheaper than loading
    /// an entity with many parts.
    pub fn root(&self, key: &EntityKey) -> Result<Option<(u64, Record)>, StorageError> {
        let stored = self.read.get(Cf::Entity, &keys::root(key))?;
        stored.map(|bytes| rows::parse_root(&bytes).map(|(head, root)| (head.index, root))).transpose()
    }

    /// Reads up to `limit` parts of an entity in name order, starting at the name `from`.
    pub fn parts(
        &self,
        key: &EntityKey,
        from: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Record)>, StorageError> {
        self.parts_in(key, &keys::part(key, from), &keys::entity_range(key).1, limit)
    }

    /// Reads the parts of an entity whose names are in `[from, to)`, in name order.
    pub fn parts_between(
        &self,
        key: &EntityKey,
        from: &[u8],
        to: &[u8],
    ) -> Result<Vec<(Bytes, Record)>, StorageError> {
        self.parts_in(key, &keys::part(key, from), &keys::part(key, to), usize::MAX)
    }

    fn parts_in(
        &self,
        key: &EntityKey,
        first: &[u8],
        last: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Record)>, StorageError> {
        self.collect(Cf::Entity, first, last, limit, |stored, value| match keys::part_name(key, stored)? {
            Some(name) => Ok(Some((keys::owned(name), codec::unframe(&keys::owned(value))?))),
            None => Ok(None),
        })
    }

    /// Lists up to `limit` entities of a kind after `after`, in id order. It seeks from one to the next
    /// without reading their parts.
    pub fn entities(
        &self,
        kind: &str,
        after: Option<&EntityKey>,
        limit: usize,
    ) -> Result<Vec<EntityKey>, StorageError> {
        let (mut from, to) = keys::kind_range(kind);
        if let Some(after) = after {
            from = from.max(keys::entity_range(after).1);
        }
        let mut found: Vec<EntityKey> = Vec::new();
        while found.len() < limit {
            let next = self.collect(Cf::Entity, &from, &to, 1, |stored, _| {
                keys::entity_of(stored).map(|(entity, _)| Some(entity))
            })?;
            let Some(entity) = next.into_iter().next() else { break };
            from = keys::entity_range(&entity).1;
            found.push(entity);
        }
        Ok(found)
    }

    pub fn part(&self, key: &EntityKey, part: &[u8]) -> Result<Option<Record>, StorageError> {
        self.read.get(Cf::Entity, &keys::part(key, part))?.map(|bytes| codec::unframe(&bytes)).transpose()
    }

    /// Returns the reason for an entity's quarantine, or `None` if it is not quarantined.
    pub fn quarantined(&self, key: &EntityKey) -> Result<Option<String>, StorageError> {
        self.read
            .get(Cf::Meta, &keys::quarantine(key))?
            .map(|bytes| rows::parse_quarantine(&bytes))
            .transpose()
    }

    pub fn quarantines(&self, limit: usize) -> Result<Vec<(EntityKey, String)>, StorageError> {
        let (from, to) = keys::QUARANTINES;
        self.collect(Cf::Meta, from, to, limit, |key, value| {
            Ok(Some((keys::parse_quarantine(key)?, rows::parse_quarantine(value)?)))
        })
    }

    /// Lists the (key, entity) pairs of a table's rows with keys in `[from, to)`, in order. An empty `to`
    /// means the end of the table. `after` resumes after a previously returned row.
    ///
    /// The entity follows the row key without a separator, so a table's keys must be prefix-free: of fixed
    /// length, or terminated by a byte that they do not contain.
    pub fn rows(
        &self,
        table: u16,
        from: &[u8],
        to: &[u8],
        after: Option<(&[u8], &EntityKey)>,
        limit: usize,
    ) -> Result<Vec<(Bytes, EntityKey)>, StorageError> {
        let mut first = keys::table_key(table, from);
        if let Some((key, entity)) = after {
            first = first.max(keys::successor(keys::row(table, key, entity)));
        }
        let last = if to.is_empty() { keys::table_end(table) } else { keys::table_key(table, to) };
        self.collect(Cf::Row, &first, &last, limit, |stored, _| {
            let (key, entity) = keys::row_parts(stored)?;
            Ok((key >= from).then(|| (keys::owned(key), entity)))
        })
    }

    /// Passes the key and entity of each row in `[from, to)` to `visit` without copying them, until it returns false.
    pub fn visit_rows(
        &self,
        table: u16,
        (from, to): (&[u8], &[u8]),
        backwards: bool,
        mut visit: impl FnMut(&[u8], &[u8]) -> bool,
    ) -> Result<(), StorageError> {
        if from >= to {
            return Ok(());
        }
        let (first, last) = (keys::table_key(table, from), keys::table_key(table, to));
        let mut outcome = Ok(true);
        let mut each = |stored: &[u8], _: &[u8]| {
            outcome = keys::row_bytes(stored).map(|(key, entity)| visit(key, entity));
            if matches!(outcome, Ok(true)) { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        };
        if backwards {
            self.read.scan_back(Cf::Row, &first, &last, &mut each)?;
        } else {
            self.read.scan(Cf::Row, &first, &last, &mut each)?;
        }
        outcome.map(drop)
    }

    /// Returns the key of a table's last row.
    pub fn last_row(&self, table: u16) -> Result<Option<Bytes>, StorageError> {
        let mut last = None;
        self.read.scan_back(
            Cf::Row,
            &keys::table_key(table, &[]),
            &keys::table_end(table),
            &mut |stored, _| {
                last = Some(keys::row_parts(stored).map(|(key, _)| keys::owned(key)));
                ControlFlow::Break(())
            },
        )?;
        last.transpose()
    }

    /// Reads one row. Returns `None` if it does not exist, and `Some(None)` if it has only a key.
    pub fn row(
        &self,
        table: u16,
        key: &[u8],
        entity: &EntityKey,
    ) -> Result<Option<Option<Record>>, StorageError> {
        match self.read.get(Cf::Row, &keys::row(table, key, entity))? {
            Some(bytes) if bytes.is_empty() => Ok(Some(None)),
            Some(bytes) => Ok(Some(Some(codec::unframe(&bytes)?))),
            None => Ok(None),
        }
    }

    /// Looks up a request's stored record in this view.
    pub fn request(&self, key: &RequestKey) -> Result<Option<RememberedRequest>, StorageError> {
        self.read.get(Cf::Request, &keys::request(key))?.map(|row| rows::parse_request(&row)).transpose()
    }

    /// Returns an entity's journal rows after the index `after`, oldest first.
    pub fn history(
        &self,
        key: &EntityKey,
        after: u64,
        limit: usize,
    ) -> Result<Vec<JournalEntry>, StorageError> {
        let from = keys::journal_of_entity(key, after.saturating_add(1));
        let to = keys::journal_of_entity(key, u64::MAX);
        let indexes =
            self.collect(Cf::Row, &from, &to, limit, |key, _| Ok(Some(keys::journal_index(key)?)))?;
        indexes.into_iter().map(|index| self.journal_row(key, index)).collect()
    }

    /// Returns an entity's journal rows before the index `before`, newest first.
    pub fn recent(
        &self,
        key: &EntityKey,
        before: u64,
        limit: usize,
    ) -> Result<Vec<JournalEntry>, StorageError> {
        let indexes = self.history_indexes(key, before, limit)?;
        indexes.into_iter().map(|index| self.journal_row(key, index)).collect()
    }

    /// Returns the indexes of an entity's journal rows before the index `before`, newest first.
    pub fn history_indexes(
        &self,
        key: &EntityKey,
        before: u64,
        limit: usize,
    ) -> Result<Vec<u64>, StorageError> {
        let (from, to) = (keys::journal_of_entity(key, 0), keys::journal_of_entity(key, before));
        let mut indexes = Vec::new();
        if limit > 0 {
            self.read.scan_back(Cf::Row, &from, &to, &mut |key, _| {
                indexes.push(keys::journal_index(key));
                if indexes.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            })?;
        }
        indexes.into_iter().collect()
    }

    /// Returns an entity's newest journal row.
    pub fn last_of(&self, key: &EntityKey) -> Result<Option<JournalEntry>, StorageError> {
        Ok(self.recent(key, u64::MAX, 1)?.pop())
    }

    fn journal_row(&self, key: &EntityKey, index: u64) -> Result<JournalEntry, StorageError> {
        match self.read.get(Cf::Journal, &keys::journal(index))? {
            Some(bytes) => rows::parse_journal(index, &bytes),
            None => Err(corrupt("journal", format!("row {index} of {key} is missing"))),
        }
    }

    /// Returns the bytes whose hash is a row's H(events), or `None` if the journal does not hold them.
    pub fn stored_events(&self, index: u64) -> Result<Option<Bytes>, StorageError> {
        let row = self.read.get(Cf::Journal, &keys::journal(index))?;
        row.map_or(Ok(None), |bytes| rows::hashed_events(index, &bytes))
    }

    /// Returns the journal rows of all entities after the log index `after`, oldest first.
    pub fn journal(&self, after: u64, limit: usize) -> Result<Vec<JournalEntry>, StorageError> {
        let from = keys::journal(after.saturating_add(1));
        self.collect(Cf::Journal, &from, keys::END, limit, |key, value| {
            Ok(Some(rows::parse_journal(keys::journal_index(key)?, &keys::owned(value))?))
        })
    }

    /// Returns the outbox messages after the key `after`, ordered by (target, source, commit, place).
    pub fn outbox(&self, after: Option<&MessageKey>, limit: usize) -> Result<Vec<Message>, StorageError> {
        let from = after.map(|key| keys::successor(keys::message(key))).unwrap_or_default();
        self.messages(&from, keys::END, limit)
    }

    /// Returns the outbox messages for one target, ordered by (source, commit, place).
    pub fn outbox_of(&self, target: &EntityKey, limit: usize) -> Result<Vec<Message>, StorageError> {
        let (from, to) = keys::outbox_of(target);
        self.messages(&from, &to, limit)
    }

    fn messages(&self, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Message>, StorageError> {
        self.collect(Cf::Outbox, from, to, limit, |key, value| {
            Ok(Some(rows::parse_message(keys::parse_message(key)?, &keys::owned(value))?))
        })
    }

    pub fn message(&self, key: &MessageKey) -> Result<Option<Message>, StorageError> {
        let row = self.read.get(Cf::Outbox, &keys::message(key))?;
        row.map(|bytes| rows::parse_message(key.clone(), &bytes)).transpose()
    }

    /// Returns the dead letters after the key `after`, each with its reason and the replicated time at which
    /// it was moved.
    pub fn dead_letters(
        &self,
        after: Option<&MessageKey>,
        limit: usize,
    ) -> Result<Vec<(Message, String, i64)>, StorageError> {
        let (first, to) = keys::DEAD_LETTERS;
        let from = after.map_or_else(|| first.to_vec(), |key| keys::successor(keys::dead_letter(key)));
        self.collect(Cf::Meta, &from, to, limit, |key, value| {
            Ok(Some(rows::parse_dead_letter(keys::parse_dead_letter(key)?, &keys::owned(value))?))
        })
    }

    /// Returns the timers after the key `after` that are due at or before `until_ms`, in order of due time.
    pub fn timers(
        &self,
        after: Option<&TimerKey>,
        until_ms: i64,
        limit: usize,
    ) -> Result<Vec<TimerKey>, StorageError> {
        let from = after.map(|key| keys::successor(keys::timer(key))).unwrap_or_default();
        self.collect(Cf::Timer, &from, &keys::timer_after(until_ms), limit, |key, _| {
            Ok(Some(keys::parse_timer(key)?))
        })
    }

    /// Computes a digest of all replicated rows, which excludes the log and node-local metadata. It reads
    /// everything, so keep it off the raft and apply threads.
    ///
    /// Each column family is hashed separately, over the length and bytes of every key and value in key
    /// order. The results are then hashed in family order, so families can be digested in parallel
    /// ([`StateView::parallel_digest`]).
    pub fn digest(&self) -> Result<[u8; 32], StorageError> {
        self.digest_with(&mut |_| Ok(()))
    }

    /// Computes the digest like [`StateView::digest`], calling `on_row` with each row's size. The callback
    /// may sleep to throttle the scan, or return an error to abort it.
    pub fn digest_with<E: From<StorageError>>(
        &self,
        on_row: &mut dyn FnMut(usize) -> Result<(), E>,
    ) -> Result<[u8; 32], E> {
        let families = digested().map(|cf| self.digest_family(cf, on_row));
        digest_of_families(families)
    }

    /// Computes the digest that the marker at the applied index asks for. The cluster's own periodic marker covers only one stripe
    /// of the journal in thirty, and the next one on the next day. The members compare the journal's hash chain anyway.
    pub fn marker_digest<E: From<StorageError>>(
        &self,
        on_row: &mut dyn FnMut(usize) -> Result<(), E>,
    ) -> Result<[u8; 32], E> {
        const STRIPE_ROWS: u64 = 4_096;
        const STRIPES: u64 = 30;
        let (index, time_ms) = self.applied()?;
        let is_routine =
            self.journal(index.saturating_sub(1), 1)?.iter().all(|row| row.principal.starts_with("node/"));
        if !is_routine || index < STRIPES * STRIPE_ROWS || self.level()? < crate::level::PARTIAL_UPKEEP {
            return self.digest_with(on_row);
        }
        let mut journal = Sha256::new();
        for first in (time_ms.unsigned_abs() / 86_400_000 % STRIPES * STRIPE_ROWS..=index)
            .step_by((STRIPES * STRIPE_ROWS) as usize)
        {
            journal.update(self.digest_range(
                Cf::Journal,
                (&keys::journal(first), &keys::journal(first + STRIPE_ROWS)),
                on_row,
            )?);
        }
        let journal = journal.finalize().into();
        digest_of_families(
            digested().map(|cf| if cf == Cf::Journal { Ok(journal) } else { self.digest_family(cf, on_row) }),
        )
    }

    /// Computes the digest like [`StateView::digest_with`], with a thread for each family.
    pub fn parallel_digest<E: From<StorageError> + Send>(
        &self,
        on_row: &(dyn Fn(usize) -> Result<(), E> + Sync),
    ) -> Result<[u8; 32], E> {
        std::thread::scope(|scope| {
            let start = |cf| scope.spawn(move || self.digest_family(cf, &mut |bytes| on_row(bytes)));
            let threads: Vec<_> = digested().map(start).collect();
            digest_of_families(
                threads
                    .into_iter()
                    .map(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))),
            )
        })
    }

    fn digest_family<E: From<StorageError>>(
        &self,
        cf: Cf,
        on_row: &mut dyn FnMut(usize) -> Result<(), E>,
    ) -> Result<[u8; 32], E> {
        self.digest_range(cf, if cf == Cf::Meta { keys::META_REPLICATED } else { (&[], keys::END) }, on_row)
    }

    fn digest_range<E: From<StorageError>>(
        &self,
        cf: Cf,
        (from, to): (&[u8], &[u8]),
        on_row: &mut dyn FnMut(usize) -> Result<(), E>,
    ) -> Result<[u8; 32], E> {
        let mut hash = Sha256::new();
        let mut ended = None;
        self.read.scan(cf, from, to, &mut |key, value| {
            for bytes in [key, value] {
                hash.update((bytes.len() as u64).to_be_bytes());
                hash.update(bytes);
            }
            match on_row(key.len() + value.len()) {
                Ok(()) => ControlFlow::Continue(()),
                Err(why) => {
                    ended = Some(why);
                    ControlFlow::Break(())
                }
            }
        })?;
        ended.map_or_else(|| Ok(hash.finalize().into()), Err)
    }

    /// Returns the cluster id and founders, once the founding commit is applied.
    pub fn founding(&self) -> Result<Option<(Uuid, Vec<MemberRecord>)>, StorageError> {
        self.read.get(Cf::Meta, keys::FOUNDING)?.map(|bytes| rows::parse_founding(&bytes)).transpose()
    }

    /// Returns the table of current and removed members. It is empty before the founding commit.
    pub fn members(&self) -> Result<Members, StorageError> {
        members(&*self.read)
    }

    /// Returns the hash chain value hᵢ at an applied index, or `None` if the journal has no such row.
    pub fn chain_at(&self, index: u64) -> Result<Option<[u8; 32]>, StorageError> {
        chain_at(&*self.read, index)
    }

    /// Returns the replicated feature level, or 0 if none has been set.
    pub fn level(&self) -> Result<u32, StorageError> {
        level(&*self.read)
    }

    /// Scans a range in order and collects up to `limit` results of `take`.
    fn collect<T>(
        &self,
        cf: Cf,
        from: &[u8],
        to: &[u8],
        limit: usize,
        mut take: impl FnMut(&[u8], &[u8]) -> Result<Option<T>, StorageError>,
    ) -> Result<Vec<T>, StorageError> {
        let mut out = Vec::new();
        let mut failed = None;
        if limit == 0 {
            return Ok(out);
        }
        self.read.scan(cf, from, to, &mut |key, value| {
            match take(key, value) {
                Ok(found) => out.extend(found),
                Err(error) => failed = Some(error),
            }
            if failed.is_some() || out.len() >= limit {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        })?;
        failed.map_or(Ok(out), Err)
    }
}
