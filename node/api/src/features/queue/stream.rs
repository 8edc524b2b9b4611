//! Streams an office's ticket events from the journal in the format of the universal interface (R-Q13),
//! either live to an external queue system or as an export of past events.
//!
//! The journal is the buffer, as for cases (`features::cases::watch`). A slow reader costs no memory, and can
//! resume by log index on any node. A reader that stalls for too long is disconnected and must resume.
//!
//! Hindered bookings are computed from the current state, not from the journal. A live stream sends all of
//! them at its start, and then the changes.

use super::{
    bookings::{is_own, may_see, sees_visits},
    convert, external,
};
use crate::{
    access::grants::is_outside,
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
    journal_stream::{self, Subscriber, Wakeup},
    lookup::office_unknown,
    middleware::CallContext,
    platform::link_needed,
    wire,
};
use futures::Stream;
use okno_domain::{
    catalogue, directory,
    entity::{EntityRef, Kind},
    queue::{BookingRef, BookingState, Event, ExternalEvent, Hindrance, Subset},
    registry::AnyEvent,
};
use okno_proto::v1;
use okno_runtime::query::HistoryEntry;
use std::{collections::BTreeMap, pin::Pin, sync::Arc};

/// The maximum number of a queue's commits that are read in one batch.
const ROWS_MAX: usize = 256;

pub type QueueStream = Pin<Box<dyn Stream<Item = Result<v1::WatchQueueResponse, tonic::Status>> + Send>>;

/// Starts a stream of an office's queue events.
pub fn start(call: &Call, message: &v1::WatchQueueRequest) -> Result<QueueStream> {
    let directory = call.query.world().directory.clone();
    if directory.office(&message.office).is_none() {
        return Err(office_unknown(&directory, &message.office));
    }
    let permit = call.take_watch()?;
    let after = match message.resume_token.as_str() {
        "" if message.follow => call.query.applied().0,
        "" => 0,
        token => call.tokens.decode_resume(token).map_err(|_| Failure::page_token_stale())?,
    };
    if let Some(office) = call.platform.office() {
        call.platform.expect_replicated(&message.office)?;
        // An office server's journal starts at the point where it went offline.
        match message.resume_token.as_str() {
            "" if message.follow => {}
            "" => return Err(link_needed()),
            _ if office.knows_since(after) => {}
            _ => return Err(Failure::page_token_stale()),
        }
    }
    let mut missed_settings = false;
    if !message.resume_token.is_empty() && is_outside(call.context.caller()) {
        for (kind, id) in [(Kind::Directory, directory::ENTITY_ID), (Kind::Catalogue, catalogue::ENTITY_ID)] {
            let entity = EntityRef { kind, id: id.to_owned() };
            missed_settings |= !call.blocking_read(|| call.query.history(&entity, after, 1))?.is_empty();
        }
    }
    let streamer = |reader| {
        let streamer = QueueStreamer {
            backend: call.backend.clone(),
            queue: EntityRef { kind: Kind::Queue, id: message.office.clone() },
            follow: message.follow,
            after,
            through: call.query.applied().0,
            hindered: BTreeMap::new(),
            checked_versions: None,
            missed_settings,
            context: call.context.clone(),
            reader,
        };
        streamer.run()
    };
    Ok(journal_stream::stream(permit, call.context.language, streamer))
}

struct QueueStreamer {
    backend: Arc<Backend>,
    queue: EntityRef,
    follow: bool,
    /// All events up to this log index have been sent.
    after: u64,
    /// The log index at which an export ends.
    through: u64,
    /// The bookings that have been reported to the reader as hindered.
    hindered: BTreeMap<BookingRef, Hindrance>,
    /// The directory and catalogue versions from which `hindered` was computed. It is `None` at the start,
    /// and after the office's day is closed.
    checked_versions: Option<(u64, u64)>,
    /// True if a conflict may have cleared while the reader was away, so that it must get all its own bookings once.
    missed_settings: bool,
    context: CallContext,
    reader: Subscriber<v1::WatchQueueResponse>,
}

impl QueueStreamer {
    /// Sends events until the reader disconnects or the export completes (`None`), or the stream fails.
    async fn run(mut self) -> Option<Failure> {
        let mut slices = self.backend.query.subscribe();
        if self.follow {
            // Send a resume token immediately, in case the stream breaks before the first event.
            if let Err(end) = self.send(self.after, v1::WatchQueueResponse::default()).await {
                return end;
            }
        }
        loop {
            loop {
                let through = self.backend.query.applied().0;
                let found = self
                    .backend
                    .blocking_read(|| self.backend.query.history(&self.queue, self.after, ROWS_MAX));
                let found = match found {
                    Ok(found) => found,
                    Err(failure) => return Some(failure),
                };
                let full = found.len() == ROWS_MAX;
                for commit in found {
                    if !self.follow && commit.index > self.through {
                        return None;
                    }
                    if let Err(end) = self.send_commit(commit).await {
                        return end;
                    }
                }
                if !full {
                    self.after = self.after.max(through);
                    break;
                }
                match self.reader.pause().await {
                    Ok(false) => {}
                    Ok(true) => {
                        if let Err(end) = self.send(self.after, v1::WatchQueueResponse::default()).await {
                            return end;
                        }
                    }
                    Err(end) => return end,
                }
            }
            if !self.follow {
                return None;
            }
            if let Err(end) = self.send_hindered().await {
                return end;
            }
            match self.reader.wait(&self.backend, &mut slices, journal_stream::BATCH_DELAY).await {
                Ok(Wakeup::Applied) => {}
                Ok(Wakeup::Idle) => {
                    if let Err(end) = self.send(self.after, v1::WatchQueueResponse::default()).await {
                        return end;
                    }
                }
                Err(end) => return end,
            }
        }
    }

    async fn send_commit(&mut self, commit: HistoryEntry) -> Result<(), Option<Failure>> {
        if commit.events.iter().any(|event| matches!(event, AnyEvent::Queue(Event::DayClosed(_)))) {
            self.checked_versions = None;
        }
        let (caller, directory) = (self.context.caller(), self.backend.query.world().directory.clone());
        let sends_changes = is_outside(caller) && !self.backend.earlier.watch_only_booking_conflicts;
        let follows = |event: &Event| match event {
            Event::BookingChanged(booking) => sends_changes && is_own(&self.context, booking),
            Event::Moved(moved) => sees_visits(&self.context, &directory, &moved.ticket.service),
            _ => false,
        };
        for (through, response) in responses(&self.queue.id, &commit, follows) {
            self.send(through, response).await?;
        }
        self.after = commit.index;
        Ok(())
    }

    /// Sends the bookings whose hindrance has appeared, changed or disappeared.
    async fn send_hindered(&mut self) -> Result<(), Option<Failure>> {
        let (backend, office) = (self.backend.clone(), self.queue.id.clone());
        let directory = backend.query.world().directory.clone();
        let versions = (directory.version(), backend.query.world().catalogue.version());
        if self.checked_versions.replace(versions) == Some(versions) {
            return Ok(());
        }
        let sends_all = std::mem::take(&mut self.missed_settings);
        let queue =
            backend.blocking_read(|| backend.query.queue(&office, Subset::Bookings(None))).map_err(Some)?;
        let Some(queue) = queue else { return Ok(()) };
        let expected = queue.value.bookings().filter(|booking| booking.state == BookingState::Booked);
        let mut changed = Vec::new();
        let now: BTreeMap<BookingRef, Hindrance> = backend.with_queue_context(&office, &directory, |seen| {
            let seen_by_reader = expected.filter(|booking| may_see(&self.context, &directory, booking));
            let hindrances = seen_by_reader.filter_map(|booking| {
                let hindrance = queue.value.hindrance(booking, seen);
                if hindrance != self.hindered.get(&booking.booking).copied()
                    || sends_all && is_own(&self.context, booking)
                {
                    let mut told = convert::booking(&office, booking, hindrance);
                    if !is_own(&self.context, booking) {
                        told.reference.clear();
                    }
                    changed.push(told);
                }
                Some((booking.booking.clone(), hindrance?))
            });
            hindrances.collect()
        });
        self.hindered = now;
        for booking in changed {
            let response = v1::WatchQueueResponse { booking: Some(booking), ..Default::default() };
            self.send(self.after, response).await?;
        }
        Ok(())
    }

    async fn send(
        &mut self,
        through: u64,
        mut response: v1::WatchQueueResponse,
    ) -> Result<(), Option<Failure>> {
        response.resume_token = self.backend.tokens.resume(through);
        response.served_by = self.backend.node_id;
        self.reader.send(response).await
    }
}

/// Returns the messages for a commit, each with the log index up to which the reader has then received
/// everything.
fn responses(
    office: &str,
    commit: &HistoryEntry,
    follows: impl Fn(&Event) -> bool,
) -> Vec<(u64, v1::WatchQueueResponse)> {
    let told = commit.events.iter().enumerate().filter_map(|(number, event)| {
        let AnyEvent::Queue(event) = event else { return None };
        let change = match Some(event).filter(|event| follows(event))? {
            Event::BookingChanged(booking) => v1::WatchQueueResponse {
                booking: Some(convert::booking(office, booking, None)),
                ..Default::default()
            },
            Event::Moved(moved) => v1::WatchQueueResponse {
                event: Some(external::event(&ExternalEvent::of(office, event, commit.time_ms)?)),
                ticket: Some(convert::ticket(office, &moved.ticket)),
                window: moved.window.clone(),
                ..Default::default()
            },
            _ => return None,
        };
        let response = v1::WatchQueueResponse {
            index: commit.index,
            number: u32::try_from(number).unwrap_or(u32::MAX),
            actor: wire::actor(&commit.origin.principal, &commit.origin.workstation, ""),
            ..change
        };
        // Resuming before a commit's last message repeats the whole commit, because duplicates are better
        // than losses.
        Some((commit.index - 1, response))
    });
    let mut told: Vec<_> = told.collect();
    if let Some((through, _)) = told.last_mut() {
        *through = commit.index;
    }
    told
}

#[cfg(test)]
mod tests {
    use super::*;
    use okno_domain::{
        entity::{Origin, Principal},
        queue::{
            Move, Moved, Purpose, Ticket, TicketRef, TicketState, TicketV1, WindowRecord as Window,
            WindowState,
        },
    };
    use okno_storage::commit::CommitId;

    fn moved(number: &str, what: Move) -> AnyEvent {
        let ticket = Ticket::from(&TicketV1 {
            ticket: TicketRef { day: jiff::civil::date(2026, 3, 2), number: number.into() },
            purpose: Purpose::Other,
            service: String::new(),
            category: String::new(),
            priority: false,
            sequence: 1,
            taken_ms: 0,
            state: TicketState::Waiting,
            cases: Vec::new(),
        });
        let moved = Moved { ticket: Arc::new(ticket), what, window: String::new(), board: 0, counted: None };
        AnyEvent::Queue(Event::Moved(Box::new(moved)))
    }

    /// A reader that has all messages of a commit does not get them again, whatever else the commit holds.
    #[test]
    fn the_last_streamed_event_carries_its_commits_position() {
        let window = AnyEvent::Queue(Event::WindowChanged(Arc::new(Window {
            window: "1".into(),
            day: jiff::civil::date(2026, 3, 2),
            state: WindowState::Open,
            changed_ms: 0,
            officer: String::new(),
            unattended: None,
            leased: false,
        })));
        let mut commit = HistoryEntry {
            index: 40,
            time_ms: 0,
            commit: CommitId::NONE,
            origin: Origin {
                principal: Principal { kind: "node".into(), id: "1".into() },
                workstation: String::new(),
            },
            events: vec![moved("П001", Move::Taken), moved("П002", Move::Taken), window.clone()],
        };
        let told = responses("tikhaya", &commit, |_| true);
        let shown: Vec<_> = told.iter().map(|(through, told)| (*through, told.number)).collect();
        assert_eq!(shown, [(39, 0), (40, 1)]);
        commit.events = vec![window];
        assert!(responses("tikhaya", &commit, |_| true).is_empty());
    }
}
