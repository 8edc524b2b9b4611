//! Queries about erased records (ADR 0024). `redaction` builds the commits that redact the journal.

mod redaction;

pub use redaction::Progress;
pub(crate) use redaction::redacted_reply;

use crate::{
    codec::{self, RecordKind},
    load::load_partial,
    query::{Snapshot, after_prefix, events},
    work::{entity_key, entity_ref},
};
use okno_domain::{
    case::Case,
    complaint::Complaint,
    draft::Draft,
    entity::{EntityRef, Kind},
    entry::Entry,
    erasure::{self, Tombstone},
    file::{self, FileId},
    message::Message,
    registry::{AnyEvent, Registered},
    rows::{self, Table},
};
use okno_storage::{commit::EntityKey, error::StorageError, keys};
use std::collections::BTreeMap;

const _: () = assert!(Table::Erased.number() == keys::TABLE_BY_INDEX, "storage orders this table by the log");

const PAGE: usize = 256;

/// An erased record. It holds no personal data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ErasedRecord {
    /// The log index of the erasure, which is the cursor for the records after it.
    pub index: u64,
    pub entity: EntityRef,
    pub tombstone: Tombstone,
}

impl Snapshot {
    /// Returns the tombstone of a case, complaint or register entry, or `None` if it is not erased.
    pub fn tombstone(&self, entity: &EntityRef) -> Result<Option<Tombstone>, StorageError> {
        match entity.kind {
            Kind::Case => self.tombstone_of::<Case>(entity),
            Kind::Complaint => self.tombstone_of::<Complaint>(entity),
            Kind::Entry => self.tombstone_of::<Entry>(entity),
            _ => Ok(None),
        }
    }

    fn tombstone_of<E: Registered>(&self, entity: &EntityRef) -> Result<Option<Tombstone>, StorageError> {
        let part = |_: &E::Root| vec![(erasure::PART.to_owned(), format!("{}\0", erasure::PART))];
        Ok(load_partial::<E>(&self.view, entity, part)?.and_then(|(record, _)| record.tombstone().cloned()))
    }

    pub(crate) fn is_erased(&self, key: &EntityKey) -> Result<bool, StorageError> {
        Ok(self.view.part(key, erasure::PART.as_bytes())?.is_some())
    }

    /// Lists up to `limit` records that were erased after the log index `after`, in the order of their erasure. A
    /// later erasure always has a higher index.
    pub fn erased_records(&self, after: u64, limit: usize) -> Result<Vec<ErasedRecord>, StorageError> {
        let mut found = Vec::new();
        for (index, key) in self.erasures(after, limit)? {
            let missing =
                || StorageError::Corrupt { what: "erased record", detail: format!("{key} has no tombstone") };
            let entity = entity_ref(&key).ok_or_else(missing)?;
            let tombstone = self.tombstone(&entity)?.ok_or_else(missing)?;
            found.push(ErasedRecord { index, entity, tombstone });
        }
        Ok(found)
    }

    fn erasures(&self, after: u64, limit: usize) -> Result<Vec<(u64, EntityKey)>, StorageError> {
        let from = keys::journal(after.saturating_add(1));
        let rows = self.view.rows(Table::Erased.number(), &from, &[], None, limit)?;
        rows.into_iter().map(|(key, entity)| Ok((keys::journal_index(&key)?, entity))).collect()
    }

    /// Returns the log index of the latest erasure, or `None` if nothing was ever erased.
    pub fn last_erasure(&self) -> Result<Option<u64>, StorageError> {
        self.view.last_row(Table::Erased.number())?.map(|key| keys::journal_index(&key)).transpose()
    }

    /// Finds an erased record by its number as printed. `register` is empty for a case.
    pub fn erased_by_number(&self, register: &str, number: &str) -> Result<Option<EntityRef>, StorageError> {
        if register.contains('\0') || number.contains('\0') {
            return Ok(None);
        }
        let from = rows::erased_by_number(register, number).key;
        let found = self.view.rows(Table::ErasedByNumber.number(), &from, &after_prefix(&from), None, 1)?;
        Ok(found.first().and_then(|(_, key)| entity_ref(key)))
    }

    /// Returns the drafts that may hold personal data, with their texts, by office.
    pub fn drafts(&self) -> Result<BTreeMap<String, Vec<(EntityRef, String)>>, StorageError> {
        // The drafts from before the index have no rows, until they expire.
        let is_indexed = self.is_indexed_for(okno_domain::draft::RETENTION_DAYS)?;
        let (mut after, mut found) = (None::<EntityKey>, BTreeMap::<_, Vec<_>>::new());
        loop {
            let mut page = if is_indexed {
                let rows = self.view.rows(
                    Table::DraftOpen.number(),
                    &[],
                    &[],
                    after.as_ref().map(|last| (&[][..], last)),
                    PAGE,
                )?;
                rows.into_iter().map(|(_, key)| key).collect()
            } else {
                self.view.entities(Kind::Draft.name(), after.as_ref(), PAGE)?
            };
            for key in &page {
                if let Some((office, _)) = key.id().split_once(':').filter(|(office, _)| !office.is_empty())
                    && let Some(text) =
                        self.entity::<Draft>(key.id())?.and_then(|draft| draft.value.head().text.clone())
                    && let Some(text) =
                        self.body(&text)?.filter(|text| !okno_domain::draft::is_finished(text))
                {
                    found.entry(office.to_owned()).or_default().extend(
                        entity_ref(key).map(|draft| (draft, String::from_utf8_lossy(&text).into_owned())),
                    );
                }
            }
            after = page.pop();
            if after.is_none() {
                return Ok(found);
            }
        }
    }

    /// Returns true if an erased case has yet to release something, or another entity has yet to act on its notice.
    pub fn is_erasing(&self) -> Result<bool, StorageError> {
        let timers = self.view.timers(None, self.time_ms, 16 * PAGE)?;
        if timers.iter().any(|timer| timer.name == erasure::TIMER) {
            return Ok(true);
        }
        for sent in self.view.outbox(None, 16 * PAGE)? {
            let message = codec::decode(RecordKind::Message, &sent.record);
            if matches!(message, Ok(Message::Erased(_) | Message::FileErased | Message::ForgetBodies { .. }))
                || self.is_erased(&sent.key.target)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns when a file was last stored, if an erasure has removed it since.
    pub fn erased_file_stored_ms(&self, id: FileId) -> Result<Option<i64>, StorageError> {
        let Ok(key) = entity_key(&id.entity()) else { return Ok(None) };
        let mut erased = false;
        for row in self.view.recent(&key, u64::MAX, PAGE)? {
            for event in events(Kind::File, &key, &row)? {
                match event {
                    AnyEvent::File(file::Event::Erased) => erased = true,
                    AnyEvent::File(file::Event::Stored { .. }) => return Ok(erased.then_some(row.time_ms)),
                    _ => {}
                }
            }
        }
        Ok(None)
    }
}
