//! Streams for hall boards (R-Q3), which show which ticket is called to which window, as applied on this
//! node.
//!
//! While an office has watchers, one [`Hall`] follows its queue's journal. Like the queue, it holds the
//! current board and the latest entries by sequence number. Each watcher has its own sequence and is sent
//! what follows it. A slow watcher therefore costs no memory: its next frame has more entries, or the full
//! board. The queue's sequences are replicated, so a board can resume on any node.
//!
//! Invariants of a hall: `tail` has no gaps and ends at `last`, and `shown` is the result of applying all
//! entries so far.

use crate::{
    backend::Backend,
    call::Call,
    failure::{Failure, Result},
    journal_stream::{STALL_TIMEOUT, stopping},
    lookup::office_unknown,
    wire::{self, timestamp, to_wire, wire_enum},
};
use futures::{Stream, StreamExt};
use okno_domain::{
    entity::{Entity, EntityRef, Kind},
    queue::{BOARD_TAIL, BoardEntry, BoardState, Event, Queue, Subset, TicketRef},
    registry::AnyEvent,
};
use okno_proto::v1;
use okno_runtime::query::{HistoryEntry, Query};
use okno_storage::error::StorageError;
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, VecDeque},
    convert::Infallible,
    pin::Pin,
    sync::{
        Arc, Weak,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};
use tokio::{
    sync::{broadcast::error::RecvError, mpsc, oneshot, watch},
    time::Instant,
};
use tokio_stream::wrappers::ReceiverStream;

/// The maximum number of frames buffered for one board. Later changes wait in the journal, not in memory.
const QUEUE_MAX: usize = 2;
/// Changes within this interval are merged into one frame. People do not notice the delay.
const FRAME_EVERY: Duration = Duration::from_millis(200);
/// The average interval between frames across all boards of a node. With more boards each frame holds more,
/// so the total cost stays constant. A frame costs the node and the board a few hundred microseconds in
/// total.
const FRAME_GAP: Duration = Duration::from_millis(2);
/// The number of frames that may be sent in a burst after an idle period, which is enough for the boards of
/// one or two halls.
const BURST_FRAMES: u32 = 20;
/// Delayed frames are sent at multiples of this interval, so that one thread wake-up serves several.
const GRID: Duration = Duration::from_millis(10);
/// The maximum time that the [`Pacer`] delays a frame, even if boards reserved send times and then
/// disconnected. It is well below [`PROGRESS_EVERY`].
const DELAY_MAX: Duration = Duration::from_secs(5);
/// Pause before the journal is read, so that one read covers several commits.
const BATCH_DELAY: Duration = Duration::from_millis(50);
/// The maximum time without a frame, so that a board can tell that its node is alive.
const PROGRESS_EVERY: Duration = Duration::from_secs(10);
/// The maximum number of a queue's commits that are read in one batch.
const ROWS_MAX: usize = 256;
/// How long a board waits for its hall to catch up with this node's applied state.
const HALL_WAIT_MAX: Duration = Duration::from_secs(5);

/// A bit set in the sequence of frames from an office server. The cluster numbers the same calls differently,
/// so a board that reconnects to it must appear far ahead and get the full board.
const OFFICE_SEQUENCE_BIT: u64 = 1 << 62;

pub type BoardStream = Pin<Box<dyn Stream<Item = Result<v1::WatchBoardResponse, tonic::Status>> + Send>>;

/// The state of an office's board: the displayed tickets and the latest entries.
#[derive(Debug, Default)]
struct HallState {
    /// The state includes all commits up to this log index.
    index: u64,
    last: u64,
    tail: VecDeque<Arc<BoardEntry>>,
    shown: BTreeMap<TicketRef, DisplayedTicket>,
}

/// A ticket that is called to a window or being served there.
#[derive(Debug)]
struct DisplayedTicket {
    entry: Arc<BoardEntry>,
    /// A substitute for `entry`, derived from the ticket alone. It is displayed once `entry` is no longer
    /// among the latest entries (`tail`), so that all nodes show the same, even one that never saw `entry`.
    beyond_tail: Option<Arc<BoardEntry>>,
}

/// One update to a board: the changes since its sequence, or the full board if `full` is set.
#[derive(Debug, PartialEq, Eq)]
struct Frame {
    sequence: u64,
    full: bool,
    entries: Vec<Arc<BoardEntry>>,
}

impl HallState {
    fn of(queue: &Queue, index: u64) -> Self {
        let (last, shown) = queue.board();
        let tail = queue.board_tail().map(Arc::clone).collect();
        let shown = shown.into_iter().map(|entry| {
            let beyond_tail = queue.ticket(&entry.ticket).and_then(BoardEntry::beyond_tail).map(Arc::new);
            (entry.ticket.clone(), DisplayedTicket { entry, beyond_tail })
        });
        let shown = shown.collect();
        Self { index, last, tail, shown }
    }

    fn apply(&mut self, commit: HistoryEntry) {
        self.index = commit.index;
        for event in commit.events {
            let AnyEvent::Queue(Event::Moved(moved)) = event else { continue };
            let Some(entry) = BoardEntry::of(&moved, commit.time_ms) else { continue };
            let beyond_tail = BoardEntry::beyond_tail(&moved.ticket).map(Arc::new);
            self.put(DisplayedTicket { entry: Arc::new(entry), beyond_tail });
        }
    }

    fn put(&mut self, shown: DisplayedTicket) {
        let entry = Arc::clone(&shown.entry);
        self.last = entry.sequence;
        self.tail.push_back(Arc::clone(&entry));
        // Several entries can expire at once, if a restore skipped sequence numbers.
        while self.tail.front().is_some_and(|oldest| oldest.sequence + BOARD_TAIL <= self.last) {
            self.tail.pop_front();
        }
        match entry.state {
            BoardState::Called | BoardState::Serving => self.shown.insert(entry.ticket.clone(), shown),
            BoardState::Gone => self.shown.remove(&entry.ticket),
        };
    }

    /// Returns the entry that the full board displays for a ticket. It is the same on every node.
    fn displayed_entry(&self, shown: &DisplayedTicket) -> Arc<BoardEntry> {
        let old = shown.entry.sequence + BOARD_TAIL <= self.last;
        Arc::clone(shown.beyond_tail.as_ref().filter(|_| old).unwrap_or(&shown.entry))
    }

    /// Returns the changes after sequence `after`, which may be none. Returns the full board if `after` is
    /// `None` or outside the tail.
    fn since(&self, after: Option<u64>) -> Frame {
        let oldest = self.tail.front().map_or(self.last + 1, |entry| entry.sequence);
        match after {
            Some(after) if after <= self.last && after + 1 >= oldest => {
                let news: Vec<_> = self.tail.iter().filter(|entry| entry.sequence > after).collect();
                // Send only the last entry of each ticket, because a board displays only the current state.
                let newest: BTreeMap<&TicketRef, u64> =
                    news.iter().map(|entry| (&entry.ticket, entry.sequence)).collect();
                let entries = news
                    .into_iter()
                    .filter(|entry| newest.get(&entry.ticket) == Some(&entry.sequence))
                    .map(Arc::clone)
                    .collect();
                Frame { sequence: self.last, full: false, entries }
            }
            _ => {
                let mut entries: Vec<_> =
                    self.shown.values().map(|shown| self.displayed_entry(shown)).collect();
                entries.sort_by(|one, other| one.sort_key().cmp(&other.sort_key()));
                Frame { sequence: self.last, full: true, entries }
            }
        }
    }
}

/// One office's board state on this node, shared by its watchers.
struct Hall {
    picture: Mutex<HallState>,
    /// The state's last sequence and log index. The channel closes when the hall stops.
    position: watch::Receiver<(u64, u64)>,
}

/// The halls that have watchers on this node. There are at most as many as there are watch streams.
#[derive(Default)]
pub struct Boards {
    halls: Mutex<BTreeMap<String, Weak<Hall>>>,
    pacer: Pacer,
    sent: BoardMetrics,
}

/// Rate-limits frames across all boards with the generic cell rate algorithm (ITU-T I.371). A change on a
/// thousand boards does not cause a burst that delays commits, and a single change is still sent immediately.
///
/// A waiting board holds one slot, and reserves the next only after that has passed. It therefore waits for
/// at most one frame of every other board.
#[derive(Debug)]
struct Pacer {
    begun: Instant,
    /// The time when the last reserved slot would end if all frames were evenly spaced.
    through: Mutex<Instant>,
}

impl Default for Pacer {
    fn default() -> Self {
        let begun = Instant::now();
        Self { begun, through: Mutex::new(begun) }
    }
}

impl Pacer {
    /// Reserves a slot for a frame that is ready at `now`, and returns the time to send it.
    fn moment(&self, now: Instant) -> Instant {
        let ahead = {
            let mut through = self.through.lock();
            let ahead = through.saturating_duration_since(now).min(DELAY_MAX);
            *through = now + ahead + FRAME_GAP;
            ahead
        };
        let at_once = FRAME_GAP * (BURST_FRAMES - 1);
        if ahead <= at_once {
            return now;
        }
        let grid = GRID.as_nanos();
        let since = (now + (ahead - at_once)).saturating_duration_since(self.begun).as_nanos();
        let up = (grid - since % grid) % grid;
        now + (ahead - at_once) + Duration::from_nanos(u64::try_from(up).unwrap_or(0))
    }
}

/// Metrics of all board streams on this node.
#[derive(Debug, Default)]
struct BoardMetrics {
    streams: AtomicU64,
    frames: AtomicU64,
    entries: AtomicU64,
    /// The number of changes that were not sent, because a later change of the same ticket was in the same
    /// frame.
    coalesced: AtomicU64,
    cut: AtomicU64,
}

impl BoardMetrics {
    /// Counts a frame sent to a board whose sequence was `after`.
    fn frame(&self, after: Option<u64>, frame: &Frame) {
        let entries = frame.entries.len() as u64;
        let changes = after.filter(|_| !frame.full).map_or(entries, |after| frame.sequence - after);
        self.frames.fetch_add(1, Ordering::Relaxed);
        self.entries.fetch_add(entries, Ordering::Relaxed);
        self.coalesced.fetch_add(changes.saturating_sub(entries), Ordering::Relaxed);
    }
}

impl Boards {
    pub fn metrics(&self) -> Vec<(&'static str, f64)> {
        let halls = self.halls.lock().values().filter(|hall| hall.strong_count() > 0).count();
        let count = |of: &AtomicU64| of.load(Ordering::Relaxed) as f64;
        vec![
            ("halls", halls as f64),
            ("streams", count(&self.sent.streams)),
            ("frames_total", count(&self.sent.frames)),
            ("entries_total", count(&self.sent.entries)),
            ("entries_coalesced_total", count(&self.sent.coalesced)),
            ("cut_total", count(&self.sent.cut)),
        ]
    }

    /// Drops all cached halls, so that new watchers get state that is read afresh.
    pub fn clear(&self) {
        self.halls.lock().clear();
    }

    /// Returns an office's hall, and starts one if the office has no watchers yet.
    fn hall(&self, backend: &Arc<Backend>, office: &str) -> Result<Arc<Hall>, StorageError> {
        let mut halls = self.halls.lock();
        // Replace a hall that has stopped because its journal could not be read.
        let known = halls.get(office).and_then(Weak::upgrade);
        if let Some(hall) = known.filter(|hall| hall.position.has_changed().is_ok()) {
            return Ok(hall);
        }
        halls.retain(|_, hall| hall.strong_count() > 0);
        let slices = backend.query.subscribe();
        let picture = load_state(&backend.query, office)?;
        let (position, seen) = watch::channel((picture.last, picture.index));
        let hall = Arc::new(Hall { picture: Mutex::new(picture), position: seen });
        halls.insert(office.to_owned(), Arc::downgrade(&hall));
        tokio::spawn(follow(
            backend.query.clone(),
            office.to_owned(),
            Arc::downgrade(&hall),
            position,
            slices,
        ));
        Ok(hall)
    }
}

fn load_state(query: &Query, office: &str) -> Result<HallState, StorageError> {
    let snapshot = query.snapshot()?;
    let queue = snapshot.queue(office, Subset::Board)?;
    let queue = queue.map_or_else(|| Queue::empty(office), |read| read.value);
    Ok(HallState::of(&queue, snapshot.applied_index))
}

/// Updates a hall's state from the queue's journal until the hall has no watchers.
async fn follow(
    query: Query,
    office: String,
    hall: Weak<Hall>,
    position: watch::Sender<(u64, u64)>,
    mut slices: tokio::sync::broadcast::Receiver<Arc<okno_storage::state::AppliedSlice>>,
) {
    let queue = EntityRef { kind: Kind::Queue, id: office.clone() };
    loop {
        // Read the commits applied before the subscription, and all since.
        loop {
            let Some(hall) = hall.upgrade() else { return };
            let after = hall.picture.lock().index;
            let through = query.applied().0;
            let (reader, of) = (query.clone(), queue.clone());
            // `block_in_place` would move the network thread's other tasks to another thread, twenty times a
            // second.
            let found = tokio::task::spawn_blocking(move || reader.history(&of, after, ROWS_MAX)).await;
            let commits = match found {
                Ok(Ok(commits)) => commits,
                // The runtime is shutting down, or the read panicked, which is already logged.
                Err(_) => return,
                Ok(Err(error)) => {
                    // The watchers get an error and reconnect. Their next read then reports the storage
                    // error.
                    tracing::error!(office, error = okno_infra::error_chain(&error), "a board ends");
                    return;
                }
            };
            let full = commits.len() == ROWS_MAX;
            let mut picture = hall.picture.lock();
            for commit in commits {
                picture.apply(commit);
            }
            if !full {
                picture.index = picture.index.max(through);
            }
            // Cannot fail: the hall itself holds a receiver.
            let _ = position.send((picture.last, picture.index));
            if !full {
                break;
            }
        }
        tokio::select! {
            slice = slices.recv() => match slice {
                Ok(_) | Err(RecvError::Lagged(_)) => {
                    tokio::time::sleep(BATCH_DELAY).await;
                    slices = slices.resubscribe();
                }
                Err(RecvError::Closed) => return,
            },
            // Wake up periodically, so that an idle office's hall notices that it has no watchers.
            () = tokio::time::sleep(PROGRESS_EVERY) => {}
        }
    }
}

/// Starts a stream of an office's board.
pub fn start(call: &Call, message: &v1::WatchBoardRequest) -> Result<BoardStream> {
    let directory = call.query.world().directory.clone();
    if directory.office(&message.office).is_none() {
        return Err(office_unknown(&directory, &message.office));
    }
    call.platform.expect_replicated(&message.office)?;
    let permit = call.take_watch()?;
    let hall = call.blocking_read(|| call.boards.hall(call, &message.office))?;
    let (frames, received) = mpsc::channel(QUEUE_MAX);
    let (ended, end) = oneshot::channel();
    let position = hall.position.clone();
    let board = Board {
        backend: call.backend.clone(),
        hall,
        position,
        // On an office server, always start with the full board. The cluster may have sent entries that the
        // replica lacks.
        after: message.after.filter(|_| call.platform.office().is_none()),
        from_index: call.query.applied().0,
        frames,
        _permit: permit,
    };
    let language = call.context.language;
    call.boards.sent.streams.fetch_add(1, Ordering::Relaxed);
    let counted = Arc::clone(call);
    tokio::spawn(async move {
        let failure = board.run().await;
        counted.boards.sent.streams.fetch_sub(1, Ordering::Relaxed);
        // The board may have disconnected.
        let _ = ended.send(failure);
    });
    let end = futures::stream::once(end).filter_map(move |end| async move {
        end.ok().flatten().map(|failure: Failure| Err(failure.status(language)))
    });
    Ok(Box::pin(ReceiverStream::new(received).map(Ok).chain(end)))
}

/// The stream to one board.
struct Board {
    backend: Arc<Backend>,
    hall: Arc<Hall>,
    position: watch::Receiver<(u64, u64)>,
    /// The last sequence that the board has received, if any.
    after: Option<u64>,
    /// The hall must reach this log index before the first frame, so that a board never goes back in time
    /// when it changes nodes.
    from_index: u64,
    frames: mpsc::Sender<v1::WatchBoardResponse>,
    _permit: crate::backend::WatchPermit,
}

/// Awaits futures, but stops early if the board disconnects, or the node stops or has no leader.
struct StreamGuard {
    frames: mpsc::Sender<v1::WatchBoardResponse>,
    backend: Arc<Backend>,
}
impl StreamGuard {
    async fn wait<T>(&self, what: impl Future<Output = T>) -> Result<T, Option<Failure>> {
        tokio::select! {
            came = what => Ok(came),
            () = self.frames.closed() => Err(None),
            () = self.backend.stop.cancelled() => Err(Some(stopping())),
            failure = self.backend.platform.leader_lost() => Err(Some(failure)),
        }
    }
}

impl Board {
    /// Sends frames until the board disconnects (`None`) or the stream fails.
    async fn run(mut self) -> Option<Failure> {
        match self.send_frames().await {
            Err(end) => end,
            Ok(never) => match never {},
        }
    }

    async fn send_frames(&mut self) -> Result<Infallible, Option<Failure>> {
        let from_index = self.from_index;
        let read = self.position.wait_for(|(_, index)| *index >= from_index);
        match tokio::time::timeout(HALL_WAIT_MAX, read).await {
            Ok(Ok(_)) => {}
            Ok(Err(_)) | Err(_) => return Err(Some(behind())),
        }
        let guard = StreamGuard { frames: self.frames.clone(), backend: self.backend.clone() };
        loop {
            let frame = {
                let (sequence, _) = *self.position.borrow_and_update();
                let frame = self.hall.picture.lock().since(self.after);
                debug_assert!(frame.sequence >= sequence, "a picture is no older than its mark");
                frame
            };
            let sent_at = Instant::now();
            self.backend.boards.sent.frame(self.after, &frame);
            self.after = Some(frame.sequence);
            self.send(frame).await?;
            let sent = self.after.unwrap_or_default();
            let news = self.position.wait_for(|(last, _)| *last > sent);
            let progress = sent_at + PROGRESS_EVERY;
            match guard.wait(tokio::time::timeout_at(progress, news)).await? {
                Ok(Ok(_)) => {}
                Ok(Err(_)) => return Err(Some(behind())),
                // Nothing has changed, so send an empty frame as a keep-alive.
                Err(_) => continue,
            }
            // Changes that arrive before the frame's slot are included in it.
            guard.wait(tokio::time::sleep_until(sent_at + FRAME_EVERY)).await?;
            let moment = self.backend.boards.pacer.moment(Instant::now());
            guard.wait(tokio::time::sleep_until(moment)).await?;
        }
    }

    async fn send(&self, frame: Frame) -> Result<(), Option<Failure>> {
        let response = v1::WatchBoardResponse {
            sequence: frame.sequence | self.backend.platform.office().map_or(0, |_| OFFICE_SEQUENCE_BIT),
            anew: frame.full,
            entries: frame.entries.iter().map(|entry| shown(entry, &self.backend.earlier)).collect(),
            served_by: self.backend.node_id,
        };
        match self.frames.send_timeout(response, STALL_TIMEOUT).await {
            Ok(()) => Ok(()),
            Err(mpsc::error::SendTimeoutError::Timeout(_)) => {
                self.backend.boards.sent.cut.fetch_add(1, Ordering::Relaxed);
                Err(Some(Failure::exhausted(
                    "WATCH_TOO_SLOW",
                    "nothing was taken for 30 s: resume with the last sequence",
                )))
            }
            Err(mpsc::error::SendTimeoutError::Closed(_)) => Err(None),
        }
    }
}

wire_enum! { BoardState = v1::BoardState { Called, Serving, Gone } }

/// Converts a board entry. The announcement is always in Russian, which is the language of the hall's
/// loudspeakers.
fn shown(entry: &BoardEntry, earlier: &crate::settings::EarlierSection) -> v1::BoardEntry {
    let mut entry = entry.clone();
    if earlier.outside_events_at_arrival {
        entry.outside_number.clear();
    }
    v1::BoardEntry {
        sequence: entry.sequence,
        ticket: Some(wire::ticket(&entry.ticket)),
        window: entry.window.clone(),
        state: to_wire(&entry.state),
        calls: u32::from(entry.calls),
        at: timestamp(entry.at_ms),
        outside_number: entry.outside_number.clone(),
        spoken: entry.spoken().unwrap_or_default(),
    }
}

fn behind() -> Failure {
    Failure::not_applied(
        "NODE_BEHIND",
        Duration::from_millis(500),
        "this node cannot show the board: resume on another",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{cmp::Reverse, collections::BinaryHeap};

    fn entry(sequence: u64, number: u64, state: BoardState) -> Arc<BoardEntry> {
        let ticket = TicketRef { day: jiff::civil::date(2026, 3, 2), number: format!("А{number:03}") };
        Arc::new(BoardEntry {
            sequence,
            ticket,
            window: "1".into(),
            state,
            calls: 1,
            at_ms: 0,
            outside_number: String::new(),
            late: false,
        })
    }

    fn picture(entries: Vec<Arc<BoardEntry>>) -> HallState {
        let mut picture = HallState::default();
        for entry in entries {
            let beyond_tail = Some(Arc::new(BoardEntry { sequence: 0, at_ms: 7, ..(*entry).clone() }));
            picture.put(DisplayedTicket { entry, beyond_tail });
        }
        picture
    }

    /// A hall that has followed the queue all along must show the same as one that starts now.
    #[test]
    fn a_visitor_beyond_the_tail_is_shown_alike_on_every_node() {
        let called = |sequence, number| entry(sequence, number, BoardState::Called);
        let mut all = vec![called(1, 1), called(2, 2)];
        all.extend((3..=BOARD_TAIL).map(|sequence| called(sequence, 3)));
        let mut board = picture(all);
        let sequences = |board: &HallState| -> Vec<u64> {
            board.since(None).entries.iter().map(|entry| entry.sequence).collect()
        };
        assert_eq!(sequences(&board), [1, 2, BOARD_TAIL], "all are in the tail");
        // After two more entries, the first two have left the tail and are derived from their tickets.
        for sequence in BOARD_TAIL + 1..=BOARD_TAIL + 2 {
            board.put(DisplayedTicket { entry: called(sequence, 3), beyond_tail: None });
        }
        assert_eq!(sequences(&board), [0, 0, BOARD_TAIL + 2]);
        let shown = board.since(None).entries;
        assert!(shown[..2].iter().all(|entry| entry.at_ms == 7), "{shown:?}");
        assert_eq!(board.tail.front().map(|entry| entry.sequence), Some(3));
    }

    #[test]
    fn a_frame_is_a_delta_or_a_full_snapshot() {
        let called = |sequence, number| entry(sequence, number, BoardState::Called);
        let all = vec![called(4, 1), called(5, 2), entry(6, 1, BoardState::Gone), called(7, 3)];
        let board = picture(all.clone());
        // Only the first ticket's removal is sent.
        let frame = board.since(Some(3));
        assert_eq!((frame.sequence, frame.full), (7, false));
        assert_eq!(frame.entries, [all[1].clone(), all[2].clone(), all[3].clone()]);
        assert_eq!(board.since(Some(6)).entries, [all[3].clone()]);
        assert_eq!(board.since(Some(7)), Frame { sequence: 7, full: false, entries: vec![] });
        // A sequence that is too old, too new or absent gets the full board.
        for after in [Some(2), Some(8), None] {
            let frame = board.since(after);
            assert!(frame.full, "{after:?}");
            assert_eq!(frame.entries, [all[1].clone(), all[3].clone()]);
        }
    }

    #[test]
    fn sent_board_frames_are_counted() {
        let called = |sequence, number| entry(sequence, number, BoardState::Called);
        let board = picture(vec![called(4, 1), called(5, 2), entry(6, 1, BoardState::Gone), called(7, 3)]);
        let boards = Boards::default();
        for after in [None, Some(3), Some(7)] {
            boards.sent.frame(after, &board.since(after));
        }
        let shown = boards.metrics();
        let value = |name: &str| shown.iter().find(|(known, _)| *known == name).expect("shown").1;
        // The full board has two entries. Three of the four changes are sent, because the first ticket is
        // gone again.
        assert_eq!((value("frames_total"), value("entries_total")), (3.0, 5.0));
        assert_eq!(value("entries_coalesced_total"), 1.0);
        for (name, _) in shown {
            let family = format!("okno_board_{name}");
            assert!(okno_infra::metrics::catalogue::find(&family).is_some(), "{family}");
        }
    }

    #[test]
    fn a_single_board_updates_at_once_and_a_thousand_are_paced() {
        let pacer = Pacer::default();
        let ms = |moment: Instant| (moment - pacer.begun).as_millis();
        let at = |ms| pacer.begun + Duration::from_millis(ms);
        // Quiet halls never have more than a few frames at once.
        for now in (0..10_000).step_by(40).map(at) {
            for _ in 0..BURST_FRAMES {
                assert_eq!(pacer.moment(now), now);
            }
        }
        // Of a thousand boards, the first get their frames at once, and the rest evenly, on the grid, within
        // two seconds.
        let moments: Vec<u128> = (0..1_000).map(|_| ms(pacer.moment(at(20_003))) - 20_003).collect();
        assert!(moments.is_sorted());
        assert_eq!(moments.iter().filter(|wait| **wait == 0).count(), BURST_FRAMES as usize);
        for (number, wait) in moments.iter().enumerate().skip(BURST_FRAMES as usize) {
            let even = 2 * (number as u128 + 1 - u128::from(BURST_FRAMES));
            assert!((even..even + 10).contains(wait), "{number}: {wait}");
            assert_eq!((wait + 20_003) % 10, 0);
        }
        // Abandoned slots do not delay other boards for long.
        let left_behind = (0..10_000).map(|_| ms(pacer.moment(at(21_000)))).max();
        assert_eq!(left_behind, Some(21_000 + 5_000 - 38 + 8), "on the grid");
        // Each board reserves again after its frame is sent. None waits for more than one frame of each other
        // board.
        let mut waits = BinaryHeap::from_iter((0..1_000).map(|_| Reverse(pacer.moment(at(30_000)))));
        for _ in 0..5_000 {
            let Reverse(now) = waits.pop().expect("a thousand");
            let next = pacer.moment(now);
            assert!(next - now <= FRAME_GAP * 1_000 + GRID, "{:?}", next - now);
            waits.push(Reverse(next));
        }
    }

    #[test]
    fn an_empty_board_has_no_past() {
        let board = HallState::default();
        assert_eq!(board.since(Some(0)), Frame { sequence: 0, full: false, entries: vec![] });
        assert_eq!(board.since(None), Frame { sequence: 0, full: true, entries: vec![] });
    }
}
