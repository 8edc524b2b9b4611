//! A shard's input queue. The gateway, the raft and apply threads, the courier, the scanner and the shard's
//! own actors push to it.
//!
//! A push takes an uncontended lock and wakes the shard once per batch. It never blocks or fails, so raft and
//! apply never wait. The senders bound the queue's length: calls by their places in admission, notices
//! by proposals and tickets, completions by their senders' in-flight limits, and outputs by deliveries.

use super::loaders::FinishedLoad;
use crate::{admission::Place, call::Answer, shard::Input};
use futures::{Stream, task::AtomicWaker};
use okno_cluster::{
    api::{ShardNotice, ShardPort},
    shell::gather::Gather,
};
use parking_lot::Mutex;
use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    task::{Context, Poll},
};
use tokio::sync::oneshot;

/// The response channel of a waiting caller. If it is dropped without a response, the caller sees an unknown
/// outcome.
pub struct Caller {
    answer: oneshot::Sender<Answer>,
    /// The work holds its place until it has ended, even if nobody waits for it any more.
    _place: Option<Place>,
}

impl Caller {
    fn new(place: Option<Place>) -> (Self, oneshot::Receiver<Answer>) {
        let (answer, receiver) = oneshot::channel();
        (Self { answer, _place: place }, receiver)
    }

    pub fn respond(self, answer: Answer) {
        // The caller may have stopped waiting.
        let _gone = self.answer.send(answer);
    }
}

/// A shard's queue of inputs.
pub struct Inbox {
    queue: Mutex<Vec<Input<Caller>>>,
    calls: Gather<Input<Caller>>,
    loaded: Mutex<Vec<FinishedLoad>>,
    waker: AtomicWaker,
    closed: AtomicBool,
    /// Monotonic time of the shard's last turn.
    pub last_turn_ms: AtomicU64,
    /// The number of turns so far, for the watchdog.
    pub turns: AtomicU64,
}

impl Inbox {
    pub fn new() -> Arc<Self> {
        Arc::new(Self {
            queue: Mutex::new(Vec::new()),
            calls: Gather::default(),
            loaded: Mutex::new(Vec::new()),
            waker: AtomicWaker::new(),
            closed: AtomicBool::new(false),
            last_turn_ms: AtomicU64::new(0),
            turns: AtomicU64::new(0),
        })
    }

    pub fn push(&self, input: Input<Caller>) {
        self.push_all([input]);
    }

    fn push_all(&self, inputs: impl IntoIterator<Item = Input<Caller>>) {
        if self.closed.load(Ordering::Acquire) {
            // The shard has stopped. Dropping the input notifies its caller, if any.
            return;
        }
        let first = {
            let mut queue = self.queue.lock();
            let first = queue.is_empty();
            queue.extend(inputs);
            first
        };
        if first {
            self.waker.wake();
        }
    }

    /// Queues a loader's result, and wakes the shard to collect it with [`Inbox::take_loaded`].
    pub fn push_loaded(&self, load: FinishedLoad) {
        self.loaded.lock().push(load);
        self.push(Input::Tick);
    }

    pub fn take_loaded(&self) -> Vec<FinishedLoad> {
        std::mem::take(&mut self.loaded.lock())
    }

    /// Ends the stream of batches once what is queued has been taken.
    pub fn close(&self) {
        self.closed.store(true, Ordering::Release);
        self.waker.wake();
    }
}

impl ShardPort for Inbox {
    fn deliver(&self, notice: ShardNotice) {
        self.push(Input::Notice(notice));
    }
}

/// A stream that yields all of an inbox's queued inputs as one batch.
pub struct Batches(pub Arc<Inbox>);

impl Stream for Batches {
    type Item = Vec<Input<Caller>>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let inbox = &self.0;
        inbox.waker.register(context.waker());
        let batch = std::mem::take(&mut *inbox.queue.lock());
        if !batch.is_empty() {
            Poll::Ready(Some(batch))
        } else if inbox.closed.load(Ordering::Acquire) {
            Poll::Ready(None)
        } else {
            Poll::Pending
        }
    }
}

/// The inboxes of all shards, addressed by entity key.
#[derive(Clone)]
pub struct Inboxes(Arc<[Arc<Inbox>]>);

impl Inboxes {
    pub fn new(inboxes: Vec<Arc<Inbox>>) -> Self {
        Self(inboxes.into())
    }

    pub fn iter(&self) -> impl Iterator<Item = &Arc<Inbox>> {
        self.0.iter()
    }

    pub fn of(&self, entity: &okno_storage::commit::EntityKey) -> &Arc<Inbox> {
        let shards = u16::try_from(self.0.len()).unwrap_or(u16::MAX);
        &self.0[usize::from(crate::work::shard_of(entity, shards))]
    }

    /// Submits an admitted call to its entity's shard and returns the receiver for the response.
    pub async fn call(
        &self,
        work: Arc<crate::work::Work>,
        attempt: u32,
        place: Place,
    ) -> oneshot::Receiver<Answer> {
        let (inbox, in_flight) = (self.of(work.entity()), place.in_flight());
        let (handle, receiver) = Caller::new(Some(place));
        inbox
            .calls
            .add(Input::Call { work, attempt, handle }, in_flight, |calls| inbox.push_all(calls))
            .await;
        receiver
    }

    /// Submits one of the cluster's own operations, which needs no admission.
    pub fn internal(&self, work: Arc<crate::work::Work>) -> oneshot::Receiver<Answer> {
        let (handle, receiver) = Caller::new(None);
        self.of(work.entity()).push(Input::Call { work, attempt: 1, handle });
        receiver
    }
}
