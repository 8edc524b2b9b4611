//! The security log of an office (R-S3): its events wait in the sealed store until a node's log has them.

use okno_api::offline::handle::{Shared, sure};
use okno_infra::security_log::{Event, EventKind, SecurityLog, Taken};
use okno_proto::v1;
use okno_runtime::office::Notes;
use okno_storage::{engine::Sync, error::StorageError};
use prost::Message;
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

/// Space of notes; each is some events, under a number that counts up.
const RECORDS: u8 = 3;
/// Events in a note.
const NOTED_AT_ONCE: usize = 32;
/// Bytes at which a call to the cluster ends: a quarter of a second at 256 kbit/s.
const CARRIED_BYTES: usize = 8 * 1024;
/// Bytes that may wait: over a million events. Beyond it nothing that must be recorded is served. Denials, which anybody
/// can cause, get half of it.
const BYTES_MAX: u64 = 256 * 1024 * 1024;
/// What gathers in this time is synced together, as at a node.
const SYNC_EVERY: Duration = Duration::from_millis(200);
/// Events in a call: the bound of the contract.
const EVENTS_MAX: usize = 256;
const PAGE: usize = 256;

/// See the module. Its methods block.
pub(super) struct Records {
    notes: Notes,
    bytes: AtomicU64,
}

/// Events that wait, and their notes' keys and sizes.
#[derive(Default)]
pub(super) struct Oldest {
    pub events: Vec<v1::OfficeEvent>,
    pub notes: Vec<(Vec<u8>, u64)>,
}

impl Records {
    /// Starts the thread that writes; it ends with the last clone of the log.
    pub fn open(shared: &Arc<Shared>) -> std::io::Result<(Arc<Self>, SecurityLog)> {
        let (notes, mut next, mut bytes) = (shared.notes(), 0_u64, 0);
        loop {
            let page = sure(notes.list(RECORDS, &next.to_be_bytes(), PAGE));
            let Some(last) = page.last().and_then(|(key, _)| key.first_chunk()) else { break };
            next = u64::from_be_bytes(*last) + 1;
            bytes += page.iter().map(|(_, note)| note.len() as u64).sum::<u64>();
        }
        let records = Arc::new(Self { notes, bytes: AtomicU64::new(bytes) });
        let (log, taken) = SecurityLog::kept_elsewhere();
        let (own, shared) = (Arc::clone(&records), Arc::clone(shared));
        std::thread::Builder::new()
            .name("security-log".into())
            .spawn(move || own.write(&taken, &shared, next))?;
        Ok((records, log))
    }

    fn write(&self, taken: &Taken, shared: &Shared, mut next: u64) {
        while let Some(mut events) = taken.next(Duration::from_secs(1)) {
            let bytes = self.bytes.load(Relaxed);
            taken.set_full(bytes >= BYTES_MAX);
            events.retain(|event| event.kind != EventKind::Denied || bytes < BYTES_MAX / 2);
            let (at_ms, mut notes) = (shared.time_ms(), events.chunks(NOTED_AT_ONCE).peekable());
            while let Some(some) = notes.next() {
                let events = some.iter().map(|event| told(event, at_ms)).collect();
                let note = v1::RecordOfficeEventsRequest { events }.encode_to_vec();
                let sync = if notes.peek().is_none() { Sync::Yes } else { Sync::No };
                self.bytes.fetch_add(note.len() as u64, Relaxed);
                sure(self.notes.put(RECORDS, &next.to_be_bytes(), Some(&note), sync));
                next += 1;
            }
            std::thread::sleep(SYNC_EVERY);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.bytes.load(Relaxed) == 0
    }

    /// What one call carries.
    pub fn oldest(&self) -> Oldest {
        let (mut oldest, mut bytes) = (Oldest::default(), 0);
        for (key, note) in sure(self.notes.list(RECORDS, &[], PAGE / 4)) {
            bytes += note.len();
            let full = bytes > CARRIED_BYTES || oldest.events.len() + NOTED_AT_ONCE > EVENTS_MAX;
            if full && !oldest.notes.is_empty() {
                break;
            }
            let read = v1::RecordOfficeEventsRequest::decode(&*note).map_err(|error| StorageError::Corrupt {
                what: "note of the security log",
                detail: error.to_string(),
            });
            oldest.events.extend(sure(read).events);
            oldest.notes.push((key, note.len() as u64));
        }
        oldest
    }

    /// A node's log has them. After a crash they may be told twice, never not at all.
    pub fn carried(&self, notes: &[(Vec<u8>, u64)]) {
        for (key, bytes) in notes {
            sure(self.notes.put(RECORDS, key, None, Sync::No));
            self.bytes.fetch_sub(*bytes, Relaxed);
        }
    }
}

fn told(event: &Event, at_ms: i64) -> v1::OfficeEvent {
    let kind = match event.kind {
        EventKind::Denied => "denied",
        EventKind::PersonalRead => "personal_read",
        EventKind::Operated | EventKind::Power => "operated",
    };
    v1::OfficeEvent {
        at: okno_api::wire::timestamp(at_ms),
        kind: kind.to_owned(),
        principal: event.principal.clone(),
        remote: event.remote.clone(),
        method: event.method.clone(),
        subject: event.subject.clone(),
    }
}
