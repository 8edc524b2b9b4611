//! Builds a feed's batch from journal entries. The same snapshot produces the same messages on any leader.

use super::{BATCH_MAX, Batch, Held, Root, Source, Visit, facts, hall, statuses};
use crate::{
    case::{self, Case, StepRecord},
    directory::Directory,
    entity::{EntityRef, Kind},
    registry::AnyEvent,
    time::MINUTE_MS,
};
use std::sync::Arc;

/// The number of changed visits at which gathering stops. The end of a day closes several hundred in one
/// entry.
const VISITS_ENOUGH: usize = 256;
/// The total body size at which gathering stops, well below a commit's 256 KiB.
const BYTES_ENOUGH: usize = 48 * 1024;

/// The data that a feed reads in addition to the current entry, all from one snapshot.
pub trait Journal {
    type Error;
    /// Returns a case's events up to and including index `through`, grouped by commit index.
    fn history(&self, case: &str, through: u64) -> Result<Vec<(u64, Vec<AnyEvent>)>, Self::Error>;
    /// Returns a case's current state.
    fn case(&self, id: &str) -> Result<Option<Case>, Self::Error>;
    /// Returns a visit's state in the facts feed, as of that feed's cursor.
    fn visit(&self, name: &str) -> Result<Option<Visit>, Self::Error>;
    /// Returns the messages that the facts feed holds, oldest first.
    fn held_facts(&self) -> Result<Vec<Arc<Held>>, Self::Error>;
}

/// The reason a journal entry cannot be added now. The batch then contains nothing of it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Stall<E> {
    #[error("the journal cannot be read: {0}")]
    Unreadable(#[from] E),
    /// The case has no number yet. It normally arrives from the office's queue long before acceptance.
    #[error("case {0} has no number yet")]
    NoNumber(String),
}

/// Builds one batch of a feed.
pub struct BatchBuilder<'a, J> {
    source: Source,
    pub(super) root: &'a Root,
    pub(super) journal: &'a J,
    pub(super) directory: &'a Directory,
    pub(super) catalogue: &'a crate::catalogue::Catalogue,
    pub(super) batch: Batch,
}

impl<'a, J: Journal> BatchBuilder<'a, J> {
    /// Starts a batch at the feed's cursor.
    pub fn new(
        source: Source,
        root: &'a Root,
        journal: &'a J,
        directory: &'a Directory,
        catalogue: &'a crate::catalogue::Catalogue,
    ) -> Self {
        let batch = Batch { after: root.cursor, through: root.cursor, ..Batch::default() };
        Self { source, root, journal, directory, catalogue, batch }
    }

    /// Returns true if no further entry may be added.
    pub fn is_full(&self) -> bool {
        let Batch { items, visits, .. } = &self.batch;
        items.len() >= BATCH_MAX / 2
            || visits.len() >= VISITS_ENOUGH
            || items.iter().map(|item| item.body.0.len()).sum::<usize>() >= BYTES_ENOUGH
    }

    /// Adds the next journal entry that concerns the feed. `time_ms` is when it was decided, which may be
    /// days before an office synced it.
    pub fn add(
        &mut self,
        index: u64,
        time_ms: i64,
        entity: &EntityRef,
        events: &[AnyEvent],
    ) -> Result<(), Stall<J::Error>> {
        let before = self.batch.items.len();
        let relevant = case_events(events).any(|event| {
            matches!(event, case::Event::Stepped(_) | case::Event::Asked(_) | case::Event::Exchanged(_))
        });
        let added = match (self.source, entity.kind) {
            (Source::Statuses, Kind::Case) => statuses::add(self, &entity.id, index, events),
            (Source::Facts, Kind::Case) if relevant => {
                facts::of_case(self, &entity.id, index).map_err(Stall::from)
            }
            (Source::Facts, Kind::Queue) => {
                hall::of_queue(self, &entity.id, (index, time_ms), events).map_err(Stall::from)
            }
            _ => Ok(()),
        };
        match added {
            Ok(()) => self.batch.through = index,
            Err(_) => self.batch.items.truncate(before),
        }
        added
    }

    /// Advances the batch to `through`, when no other entry up to that index concerns the feed.
    pub fn pass(&mut self, through: u64) {
        self.batch.through = self.batch.through.max(through);
    }

    pub fn finish(self) -> Batch {
        self.batch
    }

    pub(super) fn offset_minutes(&self, office: &str) -> i32 {
        self.directory.office(office).map_or(0, |office| office.utc_offset_minutes)
    }

    /// Formats a time in the office's local time, e.g. `2026-12-01T10:00:00.000+03:00`.
    pub(super) fn moment(&self, at_ms: i64, office: &str) -> String {
        let minutes = self.offset_minutes(office);
        let local =
            jiff::Timestamp::from_millisecond(at_ms + i64::from(minutes) * MINUTE_MS).unwrap_or_default();
        let (sign, minutes) = (if minutes < 0 { '-' } else { '+' }, minutes.abs());
        format!(
            "{:.3}{sign}{:02}:{:02}",
            jiff::tz::Offset::UTC.to_datetime(local),
            minutes / 60,
            minutes % 60
        )
    }
}

pub(super) fn case_events(events: &[AnyEvent]) -> impl Iterator<Item = &case::Event> {
    events.iter().filter_map(|event| match event {
        AnyEvent::Case(event) => Some(event),
        _ => None,
    })
}

/// Returns the steps that an event records.
pub(super) fn steps(event: &case::Event) -> &[Arc<StepRecord>] {
    match event {
        case::Event::Stepped(stepped) => std::slice::from_ref(&stepped.record),
        case::Event::Asked(update) | case::Event::Exchanged(update) => &update.records,
        _ => &[],
    }
}
