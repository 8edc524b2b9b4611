//! Carries concurrent small calls to one endpoint on a single stream (`okno.multiplex.v1`).
//!
//! The stream is only an optimisation. It is opened in the background once calls overlap and the node has offered
//! it, and a call that finds no open stream, or a full one, is sent as a unary call.

use crate::{Answer, Call, Client, client::transfer_time};
use futures::Stream;
use http::uri::PathAndQuery;
use okno_proto::multiplex::{
    PATH,
    v1::{CallRequest, CallResponse, Error, call_response::Result as Outcome},
};
use prost::{Message as _, bytes::Bytes};
use std::{
    collections::HashMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, Weak,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};
use tokio::sync::{mpsc, oneshot};
use tonic::{
    Request, Status, Streaming,
    client::Grpc,
    metadata::{MetadataKey, MetadataMap},
    transport::Channel,
};
use tonic_prost::ProstCodec;

/// The number of overlapping unary calls at which the stream is opened. Fewer gain nothing from it.
const OVERLAP_MIN: usize = 4;
/// The maximum number of calls that wait to be written to the stream.
const UNSENT_MAX: usize = 1_024;
const OPEN_TIMEOUT: Duration = Duration::from_secs(3);
/// The time for which calls stay unary after a stream has failed.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(5);

/// Yields the items of a queue. After waiting for one, it lets the other ready tasks run first, so that their items
/// share a write.
pub fn coalesced<T: Send>(queue: mpsc::Receiver<T>) -> impl Stream<Item = T> + Send {
    futures::stream::unfold(queue, |mut queue| async move {
        if let Ok(item) = queue.try_recv() {
            return Some((item, queue));
        }
        let item = queue.recv().await?;
        tokio::task::yield_now().await;
        Some((item, queue))
    })
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The calls of one stream that have no response yet, by id.
type Waiters = Mutex<HashMap<u64, oneshot::Sender<Result<Bytes, Error>>>>;

enum State {
    Closed { until: Instant },
    Opening,
    Open { requests: mpsc::Sender<CallRequest>, waiters: Arc<Waiters> },
}

/// One endpoint's stream, and the conditions for opening it.
pub(crate) struct Multiplexer {
    state: Mutex<State>,
    /// True if the endpoint's latest unary response offered the stream.
    offered: AtomicBool,
    unary_calls: AtomicUsize,
    next_id: AtomicU64,
}

impl Default for Multiplexer {
    fn default() -> Self {
        Self {
            state: Mutex::new(State::Closed { until: Instant::now() }),
            offered: AtomicBool::new(false),
            unary_calls: AtomicUsize::new(0),
            next_id: AtomicU64::new(1),
        }
    }
}

impl Multiplexer {
    pub fn set_offered(&self, offered: bool) {
        self.offered.store(offered, Relaxed);
    }

    pub fn is_offered(&self) -> bool {
        self.offered.load(Relaxed)
    }

    pub fn is_open(&self) -> bool {
        matches!(*lock(&self.state), State::Open { .. })
    }

    /// Queues a call on the stream. Returns `None` if it was not queued, and so must be sent as a unary call.
    pub fn send(&self, mut request: CallRequest) -> Option<SentCall> {
        let state = lock(&self.state);
        let State::Open { requests, waiters } = &*state else { return None };
        let slot = requests.try_reserve().ok()?;
        let (id, (sender, response)) = (self.next_id.fetch_add(1, Relaxed), oneshot::channel());
        lock(waiters).insert(id, sender);
        request.id = id;
        slot.send(request);
        Some(SentCall { id, response, waiters: Arc::clone(waiters) })
    }

    /// Counts a unary call until the result is dropped, and starts to open the stream if enough of them overlap.
    pub fn count_unary(self: &Arc<Self>, grpc: impl FnOnce() -> Grpc<Channel>) -> UnaryCall<'_> {
        if self.unary_calls.fetch_add(1, Relaxed) + 1 >= OVERLAP_MIN && self.is_offered() {
            let mut state = lock(&self.state);
            if matches!(*state, State::Closed { until } if until <= Instant::now()) {
                *state = State::Opening;
                drop(state);
                tokio::spawn(Reader { owner: Arc::downgrade(self), waiters: Arc::default() }.run(grpc()));
            }
        }
        UnaryCall(self)
    }
}

pub(crate) struct UnaryCall<'a>(&'a Multiplexer);

impl Drop for UnaryCall<'_> {
    fn drop(&mut self) {
        self.0.unary_calls.fetch_sub(1, Relaxed);
    }
}

/// A call that is on the stream. Dropping it abandons the response, but does not cancel the call.
pub(crate) struct SentCall {
    id: u64,
    response: oneshot::Receiver<Result<Bytes, Error>>,
    waiters: Arc<Waiters>,
}

impl SentCall {
    pub async fn response(mut self) -> Result<Bytes, Status> {
        match (&mut self.response).await {
            Ok(result) => result.map_err(status_of),
            // The stream's own status says nothing about this call. A status without details means an unknown outcome.
            Err(_) => Err(Status::unavailable("the stream ended before the node had answered")),
        }
    }
}

impl Drop for SentCall {
    fn drop(&mut self) {
        lock(&self.waiters).remove(&self.id);
    }
}

/// A stream for consecutive calls that must reach one node, even through a balancer.
pub(crate) struct Pinned {
    endpoint: usize,
    /// It opens with the first call, because nginx holds back the headers until there is a response.
    stream: Option<(mpsc::Sender<CallRequest>, Streaming<CallResponse>)>,
}

impl Pinned {
    pub fn new(client: &Client, endpoint: usize) -> Option<Self> {
        client.offers_multiplex(endpoint).then_some(Self { endpoint, stream: None })
    }

    async fn exchange(&mut self, client: &Client, call: CallRequest) -> Option<Outcome> {
        if let Some((requests, _)) = &self.stream {
            requests.send(call).await.ok()?;
        } else {
            let (requests, queue) = mpsc::channel(1);
            requests.send(call).await.ok()?;
            self.stream = Some((requests, open(client.grpc(self.endpoint), queue).await?));
        }
        self.stream.as_mut()?.1.message().await.ok()??.result
    }

    /// Makes one attempt. After a status that is not the node's own, the stream must be dropped.
    pub async fn call<C: Call>(
        &mut self,
        client: &Client,
        mut request: C,
    ) -> Result<Answer<C::Response>, Status> {
        if let Some(meta) = request.request_meta() {
            meta.attempt = client.complete(meta);
        }
        let timeout = client.settings().attempt_timeout + transfer_time(request.encoded_len());
        let exchange = self.exchange(client, client.wrap(C::PATH, request.encode_to_vec(), timeout));
        match tokio::time::timeout(timeout, exchange).await {
            Ok(Some(Outcome::Message(message))) => {
                let response =
                    C::Response::decode(message).map_err(|error| Status::internal(error.to_string()))?;
                Ok(Answer { response, attempts: 1, endpoint: self.endpoint })
            }
            Ok(Some(Outcome::Error(error))) => Err(status_of(error)),
            _ => Err(Status::unavailable("the stream ended before the node had answered")),
        }
    }
}

async fn open(
    mut grpc: Grpc<Channel>,
    queue: mpsc::Receiver<CallRequest>,
) -> Option<Streaming<CallResponse>> {
    grpc.ready().await.ok()?;
    let (request, path) = (Request::new(coalesced(queue)), PathAndQuery::from_static(PATH));
    Some(grpc.streaming(request, path, ProstCodec::default()).await.ok()?.into_inner())
}

fn status_of(error: Error) -> Status {
    let mut metadata = MetadataMap::new();
    for (name, value) in error.metadata {
        if let (Ok(name), Ok(value)) = (MetadataKey::from_bytes(name.as_bytes()), value.parse()) {
            metadata.insert(name, value);
        }
    }
    Status::with_details_and_metadata(error.code.into(), error.message, error.details, metadata)
}

/// The task that opens a stream and passes its responses to the waiting calls.
struct Reader {
    /// The multiplexer, until this stream takes no more calls. It is weak, so that dropping the client closes the stream.
    owner: Weak<Multiplexer>,
    waiters: Arc<Waiters>,
}

impl Reader {
    async fn run(mut self, grpc: Grpc<Channel>) {
        let Ok(Some(mut responses)) = tokio::time::timeout(OPEN_TIMEOUT, self.open(grpc)).await else {
            return;
        };
        while let Ok(Some(CallResponse { id, result })) = responses.message().await {
            let result = match result {
                Some(Outcome::Message(message)) => Ok(message),
                Some(Outcome::Error(error)) => Err(error),
                Some(Outcome::Closing(_)) => {
                    self.retire(Duration::ZERO);
                    continue;
                }
                None => continue,
            };
            let waiter = lock(&self.waiters).remove(&id);
            if let Some(waiter) = waiter {
                // The caller may have stopped waiting.
                let _gone = waiter.send(result);
            }
        }
    }

    async fn open(&self, grpc: Grpc<Channel>) -> Option<Streaming<CallResponse>> {
        let (requests, queue) = mpsc::channel(UNSENT_MAX);
        let responses = open(grpc, queue).await?;
        let owner = self.owner.upgrade()?;
        *lock(&owner.state) = State::Open { requests, waiters: Arc::clone(&self.waiters) };
        Some(responses)
    }

    /// Closes the client's side after the calls that are already queued. Another stream may open after `pause`.
    fn retire(&mut self, pause: Duration) {
        if let Some(owner) = std::mem::take(&mut self.owner).upgrade() {
            owner.set_offered(false);
            *lock(&owner.state) = State::Closed { until: Instant::now() + pause };
        }
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.retire(PAUSE_AFTER_FAILURE);
        lock(&self.waiters).clear();
    }
}
