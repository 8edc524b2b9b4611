//! Builds the system operations that redact the journal after an erasure. The code only reads, so that any node and
//! the simulator can run it.
//!
//! Invariants:
//!
//! - An operation fits in a commit, and records the [`Progress`] from which the next one continues.
//! - Repeating an operation, or applying an outdated one, only causes repeated work.

use super::PAGE;
use crate::{
    codec::{self, RecordKind},
    load::unreadable,
    query::{Snapshot, events, system_key},
    sys::REDACTION_ENTITY,
    work::entity_ref,
};
use okno_domain::{
    entity::{Entity, Kind},
    level, redact,
    registry::{AnyEvent, Registered},
    with_kind,
};
use okno_storage::{
    commit::{EntityKey, MessageKey, Record, Redaction, RequestKey, SystemOp},
    error::StorageError,
    mutants::{self, Mutant},
    state::JournalEntry,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// The size of the redactions above which an operation takes no further row. A single row may be larger, but is
/// smaller than the commit that wrote it.
const BYTES_MAX: usize = 64 * 1024;
/// The maximum number of journal rows read for one operation (some tens of milliseconds).
const SCANNED_MAX: usize = 16_384;
/// The maximum number of dead letters that one operation deletes.
const DEAD_LETTERS_MAX: usize = 64;

/// How far the journal is redacted. All fields are log indexes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The records erased up to this index are redacted.
    pub records: u64,
    /// The next record's rows up to this index are redacted.
    pub row: u64,
    /// The rows of shared entities up to this index are redacted.
    pub shared: u64,
}

/// The event of a redaction.
#[derive(Serialize, Deserialize)]
struct Note {
    progress: Progress,
    /// The SHA-256 of the redacted rows' indexes and events. The chain thereby covers what replaced the originals.
    digest: [u8; 32],
}

/// An operation under construction.
struct Builder<'a> {
    snapshot: &'a Snapshot,
    progress: Progress,
    rows: Vec<Redaction>,
    bytes: usize,
    scanned: usize,
}

impl Snapshot {
    pub fn redaction_progress(&self) -> Result<Progress, StorageError> {
        let key = system_key(REDACTION_ENTITY);
        let Some(record) = self.view.last_of(&key)?.and_then(|mut row| row.events.pop()) else {
            return Ok(Progress::default());
        };
        let note = codec::decode::<Note>(RecordKind::Redaction, &record);
        note.map(|note| note.progress).map_err(|error| unreadable(&key, &error))
    }

    /// Returns the next operation that redacts the erased records, and the shared entities up to the latest erasure
    /// or the index `through`, whichever is later. Returns `None` if none is needed, or nothing was ever erased.
    pub fn next_redaction(&self, through: u64) -> Result<Option<SystemOp>, StorageError> {
        let Some(last) = self.last_erasure()? else { return Ok(None) };
        let before = self.redaction_progress()?;
        let mut builder =
            Builder { snapshot: self, progress: before, rows: Vec::new(), bytes: 0, scanned: 0 };
        if builder.add_records()? {
            builder.add_shared(last.max(through).min(self.applied_index))?;
        }
        let Builder { progress, rows, bytes, .. } = builder;
        let dead_letters = if bytes <= BYTES_MAX { self.erased_dead_letters()? } else { Vec::new() };
        if progress == before && dead_letters.is_empty() {
            return Ok(None);
        }
        let mut digest = Sha256::new();
        for row in &rows {
            digest.update(row.index.to_be_bytes());
            digest.update((row.events.len() as u64).to_be_bytes());
            row.events
                .iter()
                .for_each(|event| digest.update(okno_storage::codec::frame(event.tag, &event.body)));
        }
        let note = encode(RecordKind::Redaction, &Note { progress, digest: digest.finalize().into() })?;
        Ok(Some(SystemOp::Redact { rows, dead_letters, note }))
    }

    /// Returns the undeliverable messages from or to an erased record.
    fn erased_dead_letters(&self) -> Result<Vec<MessageKey>, StorageError> {
        let (mut found, mut after) = (Vec::new(), None);
        while found.len() < DEAD_LETTERS_MAX
            && let Some((message, ..)) = self.view.dead_letters(after.as_ref(), 1)?.pop()
        {
            if self.is_erased(&message.key.source)? || self.is_erased(&message.key.target)? {
                found.push(message.key.clone());
            }
            after = Some(message.key);
        }
        Ok(found)
    }
}

impl Builder<'_> {
    /// Adds the histories of the records that were erased since. Returns false if some remain.
    fn add_records(&mut self) -> Result<bool, StorageError> {
        while let Some((index, key)) = self.snapshot.erasures(self.progress.records, 1)?.pop() {
            loop {
                let page = self.snapshot.view.history(&key, self.progress.row, PAGE)?;
                for row in &page {
                    let skipped = self.progress.row == 0 && mutants::is(Mutant::KeepErasedEvents);
                    if !skipped && !self.add(row, |_| true)? {
                        return Ok(false);
                    }
                    self.progress.row = row.index;
                }
                if page.len() < PAGE {
                    break;
                }
            }
            (self.progress.records, self.progress.row) = (index, 0);
        }
        Ok(true)
    }

    fn add_shared(&mut self, through: u64) -> Result<(), StorageError> {
        while self.progress.shared < through {
            let page = self.snapshot.view.journal(self.progress.shared, PAGE)?;
            if page.is_empty() {
                break;
            }
            for row in page.iter().take_while(|row| row.index <= through) {
                // A commit without events is in no record's history, but its reply is remembered.
                if !self.add(row, |kind| redact::is_shared(kind) || row.events.is_empty())? {
                    return Ok(());
                }
                self.progress.shared = row.index;
            }
        }
        Ok(())
    }

    /// Adds a row's redaction if its kind is `wanted` and something changes. Returns false if there is no room.
    fn add(&mut self, row: &JournalEntry, wanted: impl Fn(Kind) -> bool) -> Result<bool, StorageError> {
        self.scanned += 1;
        if self.scanned > SCANNED_MAX {
            return Ok(false);
        }
        let entity = row.entity.as_ref().and_then(|key| Some((key, entity_ref(key)?.kind)));
        let Some((key, kind)) = entity.filter(|(_, kind)| wanted(*kind)) else { return Ok(true) };
        let Some(redaction) = with_kind!(kind, E => self.redaction::<E>(key, row))? else { return Ok(true) };
        let records = redaction.events.iter().chain(&redaction.reply);
        let bytes = 16 + records.map(|record| 8 + record.body.len()).sum::<usize>();
        if !self.rows.is_empty() && self.bytes + bytes > BYTES_MAX {
            return Ok(false);
        }
        self.bytes += bytes;
        self.rows.push(redaction);
        Ok(true)
    }

    fn redaction<E: Registered>(
        &self,
        key: &EntityKey,
        row: &JournalEntry,
    ) -> Result<Option<Redaction>, StorageError> {
        let original = events(E::KIND, key, row)?;
        let redacted: Vec<AnyEvent> = original.iter().filter_map(redact::event).collect();
        let reply = self.reply::<E>(row)?;
        if redacted == original && reply.is_none() {
            return Ok(None);
        }
        let typed = redacted.into_iter().filter_map(|event| E::event_from(event).ok());
        let events =
            typed.map(|event| encode(RecordKind::Event(E::KIND), &event)).collect::<Result<_, _>>()?;
        Ok(Some(Redaction { index: row.index, events, reply }))
    }

    /// Returns the replacement for the remembered reply to a row's request, if it needs one.
    fn reply<E: Registered>(&self, row: &JournalEntry) -> Result<Option<Record>, StorageError> {
        let Some(id) = row.request else { return Ok(None) };
        let known = self.snapshot.view.request(&RequestKey { id, principal: row.principal.clone() })?;
        Ok(known.and_then(|known| redacted_reply::<E>(&known.reply)))
    }
}

/// Returns a remembered reply without its free text, or `None` if it has none or is not a reply of `E`.
pub(crate) fn redacted_reply<E: Registered>(record: &Record) -> Option<Record> {
    let original =
        E::reply_into(codec::decode::<<E as Entity>::Reply>(RecordKind::Reply(E::KIND), record).ok()?);
    let redacted = Some(redact::reply(&original)).filter(|redacted| *redacted != original)?;
    encode(RecordKind::Reply(E::KIND), &E::reply_from(redacted).ok()?).ok()
}

/// Encodes a record at the level that an erasure needs, or at the higher one that its original had.
fn encode(kind: RecordKind, value: &impl Serialize) -> Result<Record, StorageError> {
    let needed = |why| match why {
        codec::Unwritable::Level { needed } => codec::encode_at(kind, needed, value),
        other => Err(other),
    };
    codec::encode_at(kind, level::LIFE_CYCLE, value)
        .or_else(needed)
        .map_err(|why| StorageError::TooLarge(format!("a redacted record cannot be encoded: {why:?}")))
}
