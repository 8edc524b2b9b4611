//! The bidirectional stream of a connector. The node sends messages as far as the connector's credit allows,
//! the connector sends acknowledgements and verdicts (results), and both sides send heartbeats.
//!
//! Invariants:
//! - Open deliveries plus unused credit never exceed [`IN_FLIGHT_MAX`], so a stream buffers a bounded number
//!   of bodies however slowly its client reads.
//! - A client that reads nothing or sends nothing for three heartbeats is considered lost. Its unacknowledged
//!   deliveries are dispatched again at once, and it keeps the acknowledged ones until their leases expire.
//! - After the client's goodbye, the stream leases no more messages, and it ends when no delivery is open.

use super::dispatch::{Dispatched, SessionSlot};
use crate::{
    backend::WriteRequest,
    call::NodeCall,
    failure::{Failure, Language, Result},
    features::channels::{self, convert::WITHDRAWN},
    journal_stream::stopping,
    node_backend::NodeBackend,
    sessions::now_ms,
};
use futures::{Stream, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use okno_domain::{
    channel::{Lapse, MessageState, Outgoing, Take, Token},
    method::Method,
    refusal::{DELIVERY_LOST, MESSAGE_UNKNOWN},
};
use okno_proto::v1::{
    self, attach_connector_request::Message as Up, attach_connector_response::Message as Down,
};
use okno_runtime::channels::DeliveryRef;
use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

/// The maximum of open deliveries plus unused credit on one stream. With the largest bodies this is 4 MiB.
const IN_FLIGHT_MAX: u32 = 64;
/// The maximum number of responses queued for the client: one per delivery, and a few others.
const QUEUE_MAX: usize = IN_FLIGHT_MAX as usize + 16;
/// The maximum number of verdict and acknowledgement calls in progress on one stream. Further ones stay
/// unread in the connection.
const ACTIONS_MAX: usize = 8;
/// The time limit for the client's hello message.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval at which a stream checks the state of its deliveries.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The minimum interval between channel state messages, which tell the client why it receives nothing.
const STATE_INTERVAL: Duration = Duration::from_secs(1);
/// The delay before a dispatch is retried after a transient failure.
const RETRY_DELAY: Duration = Duration::from_millis(300);

/// The maximum wait for a dispatch that was in progress when its stream ended.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(12);

pub type DownStream = Pin<Box<dyn Stream<Item = Result<v1::AttachConnectorResponse, Status>> + Send>>;

/// Starts a connector's stream. The first message must be a hello.
pub async fn attach(call: NodeCall, mut up: Streaming<v1::AttachConnectorRequest>) -> Result<DownStream> {
    let connector = call.caller().id.to_string();
    let own = call.node.traffic.stream_permit(&connector)?;
    let permit = call.node.traffic.streams.clone().try_acquire_owned();
    let permit = permit.map_err(|_| Failure::exhausted("CONNECTORS_FULL", "too many attached connectors"))?;
    let hello = read_hello(&mut up).await?;
    channels::convert::channel_ref(&hello.channel)?;
    let instance = channels::convert::instance_from(&hello.instance)?;
    // A channel installed a moment ago may not have been applied here yet.
    call.read_barrier(None).await?;
    call.node.note_admission(&hello.channel, &connector);
    let head = call
        .node
        .connector_channel(&hello.channel, &connector)
        .inspect_err(|failure| call.record_denial(failure.reason()))?;
    if let Some(holds) = hello.holds {
        let holds = channels::convert::delivered_from(holds.deliveries)?;
        call.node.resume(&connector, &hello.channel, &instance, holds).await;
    }
    let slot = call.node.traffic.attach(
        &hello.channel,
        &connector,
        &instance,
        &channels::convert::software_from(&hello.software),
    );
    let (down, received) = mpsc::channel(QUEUE_MAX);
    let session = Session {
        idle_timeout: call.node.traffic.heartbeat * 3,
        language: call.context.language,
        call: call.clone(),
        connector,
        channel: hello.channel,
        instance,
        slot,
        down,
        credit: Arc::default(),
        credit_bytes: Arc::default(),
        held: BTreeMap::new(),
        goodbye: false,
        last_state: None,
        _permits: (permit, own),
    };
    let welcome = Down::Welcome(v1::ConnectorWelcome {
        heartbeat_interval_ms: u32::try_from(call.node.traffic.heartbeat.as_millis()).unwrap_or(u32::MAX),
        acknowledge_within_ms: head.settings.ack_ms,
        work_within_ms: head.settings.work_ms,
        served_by: call.node.node_id,
        leader: call.node.leader().unwrap_or_default(),
    });
    tokio::spawn(session.run(up, welcome));
    Ok(Box::pin(ReceiverStream::new(received)))
}

async fn read_hello(up: &mut Streaming<v1::AttachConnectorRequest>) -> Result<v1::ConnectorHello> {
    match tokio::time::timeout(HELLO_TIMEOUT, up.message()).await {
        Ok(Ok(Some(v1::AttachConnectorRequest { message: Some(Up::Hello(hello)) }))) => Ok(hello),
        _ => Err(Failure::field(
            "hello",
            "ожидается первым сообщением",
            "expected as the first message, within 5 s",
        )),
    }
}

/// A delivery that was sent to the client and is not known to have ended.
struct OpenDelivery {
    message: Arc<Outgoing>,
    token: Token,
    acknowledged: bool,
    withdrawal_sent: bool,
}

/// The context of a verdict submission that is in progress.
struct Settling {
    /// The message id, if the submission has exactly one verdict.
    single: Option<String>,
    /// The ids of the messages whose deliveries these verdicts end.
    ending: Vec<String>,
    /// The number of new messages that the client requested with the verdicts.
    wanted: u32,
}

/// The outcome of a call that the stream made on its client's behalf.
enum ActionResult {
    Acknowledged(Vec<DeliveryRef>, Result<Vec<String>>),
    Settled(Settling, Result<(Dispatched, Option<v1::WriteMeta>)>),
}

/// The reason why a stream ends.
enum End {
    /// The client has disconnected or finished, so no error is sent.
    Closed,
    Failed(Failure),
}

struct Session {
    call: NodeCall,
    language: Language,
    connector: String,
    channel: String,
    instance: String,
    slot: SessionSlot,
    down: mpsc::Sender<Result<v1::AttachConnectorResponse, Status>>,
    /// The maximum time that the client may be silent, or may leave a response unread.
    idle_timeout: Duration,
    /// The number of further messages that the client has room for. `credit_bytes` limits the total body size
    /// of one dispatch. The dispatcher reads both when it serves this stream.
    credit: Arc<AtomicU32>,
    credit_bytes: Arc<AtomicU32>,
    /// The open deliveries, by message id.
    held: BTreeMap<String, OpenDelivery>,
    goodbye: bool,
    /// The channel state that was last sent to the client.
    last_state: Option<v1::ChannelState>,
    /// The permits that count this stream against the node's limit and the certificate's limit.
    _permits: (OwnedSemaphorePermit, OwnedSemaphorePermit),
}

type PendingDispatch = BoxFuture<'static, Result<Option<Dispatched>>>;
type Action = BoxFuture<'static, ActionResult>;

impl Session {
    async fn run(mut self, up: Streaming<v1::AttachConnectorRequest>, welcome: Down) {
        let mut pending = None;
        let end = match self.send(welcome).await {
            Ok(()) => self.serve(up, &mut pending).await,
            Err(end) => end,
        };
        // Stops leasing. Messages from a dispatch in progress are returned as soon as its result is known.
        self.credit.store(0, Ordering::Relaxed);
        if let Some(pending) = pending {
            tokio::spawn(release_dispatched(
                self.call.node.clone(),
                self.connector.clone(),
                self.channel.clone(),
                pending,
            ));
        }
        // Collects the deliveries to return: the unacknowledged ones, or all of them after a goodbye.
        let left: Vec<DeliveryRef> = self
            .held
            .values()
            .filter(|held| self.goodbye || !held.acknowledged)
            .map(|held| DeliveryRef { id: held.message.id.clone(), token: held.token })
            .collect();
        if let End::Failed(failure) = &end {
            let status = Err(failure.status(self.language));
            // The client may already have disconnected.
            let _gone = self.down.send_timeout(status, Duration::from_secs(1)).await;
        }
        self.call.node.release(&self.connector, &self.channel, left, self.goodbye).await;
    }

    async fn serve(
        &mut self,
        mut up: Streaming<v1::AttachConnectorRequest>,
        pending: &mut Option<PendingDispatch>,
    ) -> End {
        let mut look = tokio::time::interval(POLL_INTERVAL);
        look.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut actions: FuturesUnordered<Action> = FuturesUnordered::new();
        let mut heard = Instant::now();
        let mut state_sent_at = Instant::now();
        let platform = self.call.node.platform.clone();
        let mut leader_lost = std::pin::pin!(platform.leader_lost());
        loop {
            if pending.is_none() && !self.goodbye && self.room() > 0 {
                *pending = Some(self.start_dispatch());
            }
            let replaced = self.slot.replaced.clone();
            let stop = self.call.node.stop.clone();
            let turn = tokio::select! {
                () = replaced.cancelled() => return End::Failed(replaced_by_newer()),
                () = stop.cancelled() => return End::Failed(stopping()),
                failure = &mut leader_lost => return End::Failed(failure),
                message = up.message(), if actions.len() < ACTIONS_MAX => {
                    let Some(message) = message.ok().flatten().and_then(|request| request.message) else {
                        return End::Closed;
                    };
                    heard = Instant::now();
                    self.slot.stats.heard_ms.store(now_ms(), Ordering::Relaxed);
                    self.on_message(message, &mut actions).await
                }
                taken = wait_for_dispatch(pending) => {
                    *pending = None;
                    self.on_dispatched(taken).await
                }
                Some(done) = actions.next() => self.on_done(done).await,
                _ = look.tick() => {
                    if actions.len() >= ACTIONS_MAX {
                        // The client's silence does not count while this node is not reading from it.
                        heard = Instant::now();
                    }
                    if heard.elapsed() > self.idle_timeout {
                        return End::Failed(silent());
                    }
                    let tell = state_sent_at.elapsed() >= STATE_INTERVAL;
                    if tell {
                        state_sent_at = Instant::now();
                    }
                    self.poll(tell).await
                }
            };
            if let Err(end) = turn {
                return end;
            }
            self.update_stats();
            if self.goodbye && self.held.is_empty() && actions.is_empty() {
                return End::Closed;
            }
        }
    }

    /// Returns the number of messages that may be sent now.
    fn room(&self) -> u32 {
        let in_flight = u32::try_from(self.held.len()).unwrap_or(u32::MAX);
        self.credit.load(Ordering::Relaxed).min(IN_FLIGHT_MAX.saturating_sub(in_flight))
    }

    fn start_dispatch(&self) -> PendingDispatch {
        let (backend, connector, channel) =
            (self.call.node.clone(), self.connector.clone(), self.channel.clone());
        let instance = self.instance.clone();
        let (credit, bytes) = (self.credit.clone(), self.credit_bytes.clone());
        let most = IN_FLIGHT_MAX.saturating_sub(u32::try_from(self.held.len()).unwrap_or(u32::MAX));
        Box::pin(async move {
            let want = || Take {
                messages: u16::try_from(credit.load(Ordering::Relaxed).min(most)).unwrap_or(u16::MAX),
                bytes: bytes.load(Ordering::Relaxed),
            };
            match backend.take((&connector, &instance), &channel, want, (None, None)).await {
                // The leader is changing or a limit was reached. The stream stays open and retries.
                Err(Failure::NotApplied { .. } | Failure::Unknown { .. }) => {
                    tokio::time::sleep(RETRY_DELAY).await;
                    Ok(None)
                }
                other => other,
            }
        })
    }

    async fn on_dispatched(&mut self, taken: Result<Option<Dispatched>>) -> Result<(), End> {
        match taken {
            Ok(Some(dispatched)) => {
                let count = u32::try_from(dispatched.exchanged.handed.len()).unwrap_or(u32::MAX);
                self.spend(count);
                self.deliver(&dispatched).await
            }
            Ok(None) => Ok(()),
            Err(failure) => Err(End::Failed(failure)),
        }
    }

    fn spend(&self, count: u32) {
        // There is no race, because only this task changes the credit.
        self.credit.store(self.credit.load(Ordering::Relaxed).saturating_sub(count), Ordering::Relaxed);
    }

    /// Adds credit, capped so that credit plus open deliveries stay within [`IN_FLIGHT_MAX`].
    fn give_credit(&self, messages: u32) {
        let most = IN_FLIGHT_MAX.saturating_sub(u32::try_from(self.held.len()).unwrap_or(u32::MAX));
        let credit = self.credit.load(Ordering::Relaxed).saturating_add(messages).min(most);
        self.credit.store(credit, Ordering::Relaxed);
    }

    async fn deliver(&mut self, dispatched: &Dispatched) -> Result<(), End> {
        let found = self.call.node.deliveries(&self.connector, &self.channel, dispatched).await;
        let mut deliveries = Vec::new();
        for (message, token, delivery) in found.map_err(End::Failed)? {
            let held = OpenDelivery { message, token, acknowledged: false, withdrawal_sent: false };
            self.held.insert(held.message.id.clone(), held);
            deliveries.push(delivery);
        }
        // All deliveries are recorded as held before the first is sent, so that unsent ones are also returned
        // if the stream breaks.
        for delivery in deliveries {
            self.send(Down::Delivery(delivery)).await?;
        }
        Ok(())
    }

    async fn on_message(&mut self, message: Up, actions: &mut FuturesUnordered<Action>) -> Result<(), End> {
        match message {
            Up::Hello(_) => {
                let again = Failure::field("hello", "только первым сообщением", "expected once, first");
                return Err(End::Failed(again));
            }
            Up::Credit(credit) => {
                let bytes = if credit.bytes == 0 { channels::convert::TAKE_BYTES_MAX } else { credit.bytes };
                self.credit_bytes.store(bytes.min(channels::convert::TAKE_BYTES_MAX), Ordering::Relaxed);
                if !self.goodbye {
                    self.give_credit(credit.messages);
                }
            }
            Up::Heartbeat(mut beat) => {
                self.slot.stats.set_problem(&std::mem::take(&mut beat.problem));
                self.send(Down::Heartbeat(beat)).await?;
            }
            Up::Acknowledgement(names) => {
                let deliveries = channels::convert::delivered_from(names.deliveries).map_err(End::Failed)?;
                let (backend, connector, channel) =
                    (self.call.node.clone(), self.connector.clone(), self.channel.clone());
                actions.push(Box::pin(async move {
                    let heard = backend.acknowledge(&connector, &channel, deliveries.clone()).await;
                    ActionResult::Acknowledged(deliveries, heard)
                }));
            }
            Up::Settle(settle) => actions.push(self.settle(settle).map_err(End::Failed)?),
            Up::Goodbye(_) => {
                self.goodbye = true;
                self.credit.store(0, Ordering::Relaxed);
            }
        }
        Ok(())
    }

    fn settle(&self, mut message: v1::SettleMessagesRequest) -> Result<Action> {
        if message.channel != self.channel {
            return Err(Failure::field(
                "settle.channel",
                "ожидается канал этого потока",
                "expected the channel of this stream",
            ));
        }
        let meta = message.meta.take();
        let mut request = WriteRequest::of_method(&self.call.context, SETTLE, meta, &message)?;
        request.workstation.clone_from(&self.instance);
        let mut take = channels::convert::take_from(message.take_messages, message.take_bytes)?;
        let wanted = u32::from(take.messages);
        let ending = message.verdicts.iter().filter(|verdict| ends_delivery(verdict));
        let ending: Vec<String> = ending.map(|verdict| verdict.message_id.clone()).collect();
        let single = match message.verdicts.as_slice() {
            [verdict] => Some(verdict.message_id.clone()),
            _ => None,
        };
        // Deliveries that these verdicts end make room for those leased in the same commit.
        let gone = ending.iter().filter(|id| self.held.contains_key(*id)).count();
        // The subtraction saturates because a connector may name a message twice.
        let staying = self.held.len().saturating_sub(gone);
        let reserved =
            u32::try_from(staying).unwrap_or(u32::MAX).saturating_add(self.credit.load(Ordering::Relaxed));
        let most = IN_FLIGHT_MAX.saturating_sub(reserved);
        take.messages = take.messages.min(u16::try_from(most).unwrap_or(u16::MAX));
        if self.goodbye {
            take.messages = 0;
        }
        let verdicts = channels::convert::verdicts_from(message.verdicts)?;
        let (call, channel) = (self.call.clone(), self.channel.clone());
        Ok(Box::pin(async move {
            // The call needs a new deadline, because that of the call that opened the stream has passed.
            let call = NodeCall { call: call.with_timeout(SETTLE_TIMEOUT), node: call.node };
            let settled = call.with_request(request).exchange(&channel, (verdicts, take)).await;
            ActionResult::Settled(Settling { single, ending, wanted }, settled)
        }))
    }

    async fn on_done(&mut self, done: ActionResult) -> Result<(), End> {
        match done {
            ActionResult::Acknowledged(deliveries, Ok(reasons)) => {
                for (delivered, reason) in deliveries.into_iter().zip(reasons) {
                    let held = self.held.get_mut(&delivered.id).filter(|held| held.token == delivered.token);
                    match (held, reason.as_str()) {
                        (Some(held), "") => held.acknowledged = true,
                        (None, "") => {}
                        _ => {
                            self.held.remove(&delivered.id);
                            self.send(ended(&delivered.id, delivered.token, &reason)).await?;
                        }
                    }
                }
                Ok(())
            }
            // The acknowledgement failed because no leader is tracking delivery leases. This is harmless,
            // because the next leader restarts every lease.
            ActionResult::Acknowledged(_, Err(_)) => Ok(()),
            ActionResult::Settled(Settling { ending, wanted, .. }, Ok((dispatched, meta))) => {
                let results = dispatched.exchanged.results.clone();
                for result in &results {
                    let gone = [DELIVERY_LOST.code, MESSAGE_UNKNOWN.code].contains(&result.reason.as_str());
                    if gone || (result.reason.is_empty() && ending.contains(&result.id)) {
                        self.held.remove(&result.id);
                    }
                }
                self.deliver(&dispatched).await?;
                let short =
                    wanted.saturating_sub(u32::try_from(dispatched.exchanged.handed.len()).unwrap_or(0));
                if !self.goodbye {
                    self.give_credit(short);
                }
                self.send(Down::Settled(v1::SettleMessagesResponse {
                    results: results.into_iter().map(channels::convert::result).collect(),
                    deliveries: Vec::new(),
                    state: None,
                    meta,
                }))
                .await
            }
            ActionResult::Settled(
                Settling { single: Some(message_id), wanted, .. },
                Err(Failure::Refused(refusal)),
            ) => {
                // The refusal of a single verdict, even a progress report, is sent as that verdict's result,
                // as it would be in a batch.
                if [DELIVERY_LOST.code, MESSAGE_UNKNOWN.code].contains(&refusal.reason.as_str()) {
                    self.held.remove(&message_id);
                }
                if !self.goodbye {
                    self.give_credit(wanted);
                }
                let result = v1::VerdictResult { message_id, reason: refusal.reason, withdrawn: false };
                let settled = v1::SettleMessagesResponse { results: vec![result], ..Default::default() };
                self.send(Down::Settled(settled)).await
            }
            // A batch that is refused as a whole has no effect and ends the stream with the reason. After any
            // other failure, the client resends its verdicts with the same request id on a new stream.
            ActionResult::Settled(_, Err(failure)) => Err(End::Failed(failure)),
        }
    }

    /// Notifies the client of deliveries that have ended or were withdrawn. If `send_state` is set and the
    /// client has room for messages, also sends the channel's state if it has changed.
    async fn poll(&mut self, send_state: bool) -> Result<(), End> {
        let view = self
            .call
            .node
            .query
            .snapshot()
            .map_err(|error| End::Failed(self.call.node.storage_failure(error)))?;
        let mut over = Vec::new();
        for held in self.held.values_mut() {
            let now = view
                .channel_message(&self.channel, held.message.sequence)
                .map_err(|error| End::Failed(self.call.node.storage_failure(error)))?;
            let Some(now) = now else {
                // The message has been settled, and by this connector, because nobody else had its token.
                over.push((held.message.id.clone(), held.token, None));
                continue;
            };
            let still = matches!(now.state, MessageState::Out { token, .. } if token == held.token);
            if !still {
                over.push((held.message.id.clone(), held.token, Some(end_reason(&now, held))));
            } else if now.withdrawn && !held.withdrawal_sent {
                held.withdrawal_sent = true;
                over.push((held.message.id.clone(), held.token, Some(WITHDRAWN)));
            }
        }
        drop(view);
        for (id, token, reason) in over {
            if reason != Some(WITHDRAWN) {
                self.held.remove(&id);
            }
            if let Some(reason) = reason.filter(|reason| !reason.is_empty()) {
                self.send(ended(&id, token, reason)).await?;
            }
        }
        if send_state && self.room() > 0 {
            let head =
                self.call.node.connector_channel(&self.channel, &self.connector).map_err(End::Failed)?;
            let state = channels::convert::state(&head, None);
            if self.last_state.as_ref() != Some(&state) {
                self.last_state = Some(state);
                self.send(Down::State(state)).await?;
            }
        }
        Ok(())
    }

    /// Updates the session's statistics.
    fn update_stats(&self) {
        let count = |acknowledged: bool| {
            let held = self.held.values().filter(|held| held.acknowledged == acknowledged).count();
            u32::try_from(held).unwrap_or(u32::MAX)
        };
        self.slot.stats.unacknowledged.store(count(false), Ordering::Relaxed);
        self.slot.stats.working.store(count(true), Ordering::Relaxed);
    }

    /// Sends a message to the client. Fails if the client has disconnected or does not read in time.
    async fn send(&self, message: Down) -> Result<(), End> {
        let response = Ok(v1::AttachConnectorResponse { message: Some(message) });
        self.down.send_timeout(response, self.idle_timeout).await.map_err(|_| End::Closed)
    }
}

/// The method under which verdicts on a stream are hashed, so that they count as the same request as the
/// unary call.
const SETTLE: &str = Method::SettleMessages.path;
/// The time limit for submitting verdicts from a stream. It is longer than a leader election.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(15);

/// Waits for the dispatch in progress. Never completes if there is none.
async fn wait_for_dispatch(pending: &mut Option<PendingDispatch>) -> Result<Option<Dispatched>> {
    match pending {
        Some(pending) => pending.await,
        None => std::future::pending().await,
    }
}

/// Returns messages that were dispatched to a stream that has ended, without waiting for their
/// acknowledgement to time out. The wait is bounded: a dispatch that is still queued finds no credit, and one
/// in progress has a deadline.
async fn release_dispatched(
    backend: Arc<NodeBackend>,
    connector: String,
    channel: String,
    pending: PendingDispatch,
) {
    let Ok(Ok(Some(dispatched))) = tokio::time::timeout(RELEASE_TIMEOUT, pending).await else { return };
    let of = |message: &Arc<Outgoing>| match message.state {
        MessageState::Out { token, .. } => Some(DeliveryRef { id: message.id.clone(), token }),
        _ => None,
    };
    let deliveries = dispatched.exchanged.handed.iter().filter_map(of).collect();
    backend.release(&connector, &channel, deliveries, false).await;
}

/// Returns true if the verdict ends its delivery when it is accepted.
fn ends_delivery(verdict: &v1::Verdict) -> bool {
    !matches!(verdict.said, Some(v1::verdict::Said::Progress(_)) | None)
}

/// Returns the reason why a delivery is no longer valid, derived from the message's current state. An empty
/// string means that its own connector ended it.
fn end_reason(now: &Outgoing, held: &OpenDelivery) -> &'static str {
    let lapses = [Lapse::Unheard, Lapse::Overdue, Lapse::Gone].map(Lapse::name);
    if now.unheard > held.message.unheard {
        return Lapse::Unheard.name();
    }
    if now.attempts > held.message.attempts
        && let Some(lapse) = lapses.into_iter().find(|lapse| now.failure == *lapse)
    {
        return lapse;
    }
    ""
}

fn ended(id: &str, token: Token, reason: &str) -> Down {
    Down::End(v1::DeliveryEnd {
        message_id: id.to_owned(),
        token: token.to_string(),
        reason: reason.to_owned(),
    })
}

fn replaced_by_newer() -> Failure {
    Failure::not_applied(
        "CONNECTOR_REPLACED",
        Duration::from_secs(5),
        "another stream of this instance has taken the place",
    )
}

fn silent() -> Failure {
    Failure::not_applied(
        "CONNECTOR_SILENT",
        Duration::from_millis(100),
        "nothing was heard for three heartbeats: attach again",
    )
}
