//! The background task that manages delivery leases on the leader. It follows applied channel commits,
//! reports expired leases and serves other nodes' requests. It is supervised like the courier and the timer
//! scanner.
//!
//! Invariants:
//! - Its state belongs to one term. It is dropped when leadership ends, and the next leader grants every
//!   delivery a full work timeout.
//! - A response reflects all commits applied before the request, so an applied delivery is always known.
//! - At most one `Lapse` command per channel is in flight.
//! - No rows are read while the state is locked. Data is merged after reading, and only if it belongs to the
//!   same term and is newer than the state.

use super::{
    leases::{Leases, Phase},
    presence::Presence,
    wire::{self, LeaderRequest, LeaderResponse},
};
use crate::{
    call::{Call, CallResult},
    fatal::FatalError,
    gateway::{Forwarder, Gateway},
    query::{Query, Read},
    shell::Clock,
};
use bytes::Bytes;
use futures::future::BoxFuture;
use okno_cluster::{
    ForwardHandler, NodeId,
    api::{Proposer, Role},
};
use okno_domain::{
    channel::{Channel, Command, Lapsed},
    entity::{EntityRef, Principal},
    registry::{AnyCommand, AnyEvent, Kind},
};
use okno_storage::{error::StorageError, state::AppliedSlice};
use parking_lot::Mutex;
use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::broadcast::{self, error::RecvError};

/// The interval between checks for expired leases: a fifth of the shortest allowed acknowledgement timeout.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The pause before retrying a request to the leader.
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// Commits of one channel read at a time.
const HISTORY_PAGE: usize = 256;
/// Channels listed at a time.
const LIST_PAGE: usize = 256;

struct State {
    /// The leadership term that this state belongs to.
    term: Option<u64>,
    leases: Leases,
    presence: Presence,
    lapsing: BTreeSet<String>,
}

struct Inner {
    proposer: Arc<dyn Proposer>,
    forwarder: Arc<dyn Forwarder>,
    gateway: Gateway,
    query: Query,
    clock: Clock,
    principal: Principal,
    state: Mutex<State>,
}

/// A handle to the task that tracks delivery leases and attached connectors on the leader. Cheap to clone.
#[derive(Clone)]
pub struct ChannelTracker(Arc<Inner>);

/// The dependencies of a [`ChannelTracker`].
pub(crate) struct TrackerParts {
    pub proposer: Arc<dyn Proposer>,
    pub forwarder: Arc<dyn Forwarder>,
    pub gateway: Gateway,
    pub query: Query,
    pub clock: Clock,
    /// This node's principal, `node/<id>`.
    pub principal: Principal,
}

/// Delivery counts of one channel, for metrics.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DeliveryMetrics {
    pub channel: String,
    /// Deliveries that are not acknowledged yet. `working` counts the acknowledged ones.
    pub delivered: usize,
    pub working: usize,
}

impl ChannelTracker {
    pub(crate) fn new(parts: TrackerParts) -> Self {
        let TrackerParts { proposer, forwarder, gateway, query, clock, principal } = parts;
        let state = State {
            term: None,
            leases: Leases::default(),
            presence: Presence::default(),
            lapsing: BTreeSet::new(),
        };
        let state = Mutex::new(state);
        Self(Arc::new(Inner { proposer, forwarder, gateway, query, clock, principal, state }))
    }

    /// Runs until the node stops. Returns `Err` if storage fails.
    pub(crate) async fn run(self) -> Result<(), FatalError> {
        let mut slices = self.0.query.subscribe();
        // A restarted task has missed commits, so it reloads everything.
        let known = self.0.state.lock().term.take();
        self.follow_role(known)?;
        let mut roles = self.0.proposer.roles();
        let mut poll = tokio::time::interval(POLL_INTERVAL);
        poll.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                changed = roles.changed() => if changed.is_err() { return Ok(()) },
                slice = slices.recv() => match slice {
                    Ok(slice) => self.applied(&slice, &mut slices)?,
                    Err(RecvError::Lagged(_)) => self.reload_all()?,
                    Err(RecvError::Closed) => return Ok(()),
                },
                _ = poll.tick() => self.report_expired(),
            }
            self.follow_role(None)?;
        }
    }

    /// Builds or drops the state when leadership changes. `known` is the term in which the task tracked
    /// leases before it was restarted.
    fn follow_role(&self, known: Option<u64>) -> Result<(), FatalError> {
        let term = self.0.proposer.role().leading_term();
        if self.0.state.lock().term == term {
            return Ok(());
        }
        let mut leases = Leases::default();
        if let Some(term) = term {
            let take_up = |code: &str, read: &Read<Channel>| {
                let now_ms = self.0.clock.now_ms();
                if known == Some(term) {
                    // The task was restarted within this term. Treat the deliveries as acknowledged, because
                    // a connector that has acknowledged one does not do so again.
                    leases.reload(code, &read.value, read.head_index, Phase::Working, now_ms);
                } else {
                    leases.begin(code, &read.value, read.head_index, term, now_ms);
                }
            };
            blocking(|| self.each_channel(take_up)).map_err(fatal_error)?;
        }
        let mut state = self.0.state.lock();
        *state = State { term, leases, presence: Presence::default(), lapsing: BTreeSet::new() };
        Ok(())
    }

    /// Loads every channel with its backlog and passes it to the callback.
    fn each_channel(&self, mut with: impl FnMut(&str, &Read<Channel>)) -> Result<(), StorageError> {
        let snapshot = self.0.query.snapshot()?;
        let mut after: Option<String> = None;
        loop {
            let codes = snapshot.channels(after.as_deref(), LIST_PAGE)?;
            let ended = codes.len() < LIST_PAGE;
            for code in &codes {
                if let Some(read) = snapshot.entity::<Channel>(code)? {
                    with(code, &read);
                }
            }
            after = codes.into_iter().next_back();
            if ended {
                return Ok(());
            }
        }
    }

    /// Merges a freshly read channel into the state. Unknown deliveries are new, so they count as
    /// unacknowledged.
    fn merge(&self, term: u64, code: &str, read: &Read<Channel>) {
        let mut state = self.0.state.lock();
        // A concurrent request may have advanced the state meanwhile.
        let newer = state.leases.through(code).is_none_or(|through| through < read.head_index);
        if state.term == Some(term) && newer {
            let now_ms = self.0.clock.now_ms();
            state.leases.reload(code, &read.value, read.head_index, Phase::Delivered, now_ms);
        }
    }

    /// Reloads all channels after missed commits.
    fn reload_all(&self) -> Result<(), FatalError> {
        let Some(term) = self.0.state.lock().term else { return Ok(()) };
        blocking(|| self.each_channel(|code, read| self.merge(term, code, read))).map_err(fatal_error)
    }

    /// Catches up on the channels changed by this slice and by any slices queued after it.
    fn applied(
        &self,
        slice: &AppliedSlice,
        slices: &mut broadcast::Receiver<Arc<AppliedSlice>>,
    ) -> Result<(), FatalError> {
        let mut changed = BTreeSet::new();
        collect_changed(slice, &mut changed);
        loop {
            match slices.try_recv() {
                Ok(slice) => collect_changed(&slice, &mut changed),
                Err(broadcast::error::TryRecvError::Lagged(_)) => return self.reload_all(),
                Err(_) => break,
            }
        }
        if changed.is_empty() {
            return Ok(());
        }
        let Some(term) = self.0.state.lock().term else { return Ok(()) };
        blocking(|| changed.iter().try_for_each(|code| self.catch_up(term, code))).map_err(fatal_error)
    }

    /// Processes one channel's newly applied commits. Concurrent calls are safe: each starts reading no later
    /// than the state's position, so every commit is processed once and in order.
    fn catch_up(&self, term: u64, code: &str) -> Result<(), StorageError> {
        let through = self.0.state.lock().leases.through(code);
        let snapshot = self.0.query.snapshot()?;
        let Some(mut after) = through else {
            if let Some(read) = snapshot.entity::<Channel>(code)? {
                self.merge(term, code, &read);
            }
            return Ok(());
        };
        let this = EntityRef { kind: Kind::Channel, id: code.to_owned() };
        loop {
            let commits = snapshot.history(&this, after, HISTORY_PAGE)?;
            let mut state = self.0.state.lock();
            if state.term != Some(term) {
                return Ok(());
            }
            for commit in &commits {
                let events: Vec<_> = commit
                    .events
                    .iter()
                    .filter_map(|event| match event {
                        AnyEvent::Channel(event) => Some(event.clone()),
                        _ => None,
                    })
                    .collect();
                state.leases.on_commit(code, commit.index, &events, self.0.clock.now_ms());
                after = commit.index;
            }
            drop(state);
            if commits.len() < HISTORY_PAGE {
                return Ok(());
            }
        }
    }

    fn report_expired(&self) {
        let mut state = self.0.state.lock();
        let State { term: Some(term), leases, lapsing, .. } = &mut *state else { return };
        for (code, lapsed) in leases.due(self.0.clock.now_ms(), lapsing) {
            lapsing.insert(code.clone());
            tokio::spawn(self.clone().lapse(code, lapsed, *term));
        }
    }

    /// Proposes a `Lapse` command for expired leases. If it is not applied, it is proposed again later. A
    /// late command is harmless: its token is void once the delivery has ended, and its term is void once
    /// another node leads.
    async fn lapse(self, code: String, lapsed: Vec<Lapsed>, term: u64) {
        let count = lapsed.len();
        let call = Call {
            principal: self.0.principal.clone(),
            workstation: String::new(),
            request_id: self.0.query.request_id(),
            attempt: 1,
            // No hash is needed, because the request id is never reused.
            hash: [0; 32],
            target: EntityRef { kind: Kind::Channel, id: code.clone() },
            command: AnyCommand::Channel(Command::Lapse { lapsed, term }),
            deadline: Instant::now() + self.0.proposer.limits().command,
            trace: String::new(),
        };
        match self.0.gateway.call(call).await {
            CallResult::Done { .. } => tracing::debug!(channel = code, count, "deliveries lapsed"),
            other => tracing::info!(channel = code, count, ?other, "deliveries did not lapse; said again"),
        }
        self.0.state.lock().lapsing.remove(&code);
    }

    /// Sends a request to the current leader, with retries. Returns `None` if no leader responds by the
    /// deadline.
    pub async fn request(&self, request: LeaderRequest, deadline: Instant) -> Option<LeaderResponse> {
        loop {
            let response = match self.0.proposer.role().role {
                Role::Leader { ready: true } => self.respond(request.clone()),
                Role::Follower { leader: Some(leader) } => self.forward(leader, &request, deadline).await,
                Role::Follower { leader: None } | Role::Candidate | Role::Leader { ready: false } => {
                    LeaderResponse::NotLeading
                }
            };
            if response != LeaderResponse::NotLeading {
                return Some(response);
            }
            if Instant::now() + RETRY_PAUSE >= deadline {
                return None;
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }

    async fn forward(&self, to: NodeId, request: &LeaderRequest, deadline: Instant) -> LeaderResponse {
        let Some(payload) = wire::encode_request(request) else { return LeaderResponse::NotLeading };
        let respond = self.0.forwarder.forward(to, payload, deadline).await;
        respond.ok().and_then(|bytes| wire::decode_response(&bytes)).unwrap_or(LeaderResponse::NotLeading)
    }

    /// Serves a request on the leader.
    fn respond(&self, request: LeaderRequest) -> LeaderResponse {
        let leading = || self.0.proposer.role().leading_term();
        let Some(term) = self.0.state.lock().term.filter(|term| leading() == Some(*term)) else {
            return LeaderResponse::NotLeading;
        };
        let current = match &request {
            LeaderRequest::Acknowledge { channel, .. }
            | LeaderRequest::Lost { channel, .. }
            | LeaderRequest::Resumed { channel, .. }
            | LeaderRequest::Holds { channel, .. } => blocking(|| self.catch_up(term, channel)),
            LeaderRequest::Present { .. } | LeaderRequest::Attached { .. } => Ok(()),
        };
        if let Err(error) = current {
            // The task's main loop will hit the same error and handle it.
            tracing::error!(%error, "a channel cannot be read");
            return LeaderResponse::NotLeading;
        }
        let now_ms = self.0.clock.now_ms();
        let mut state = self.0.state.lock();
        if state.term != Some(term) || leading() != Some(term) {
            return LeaderResponse::NotLeading;
        }
        match request {
            LeaderRequest::Present { node, sessions } => {
                LeaderResponse::Replaced(state.presence.report(node, sessions, now_ms))
            }
            LeaderRequest::Attached { channel } => {
                LeaderResponse::Attached(state.presence.of(&channel, now_ms))
            }
            request => state.leases.respond(&request, now_ms),
        }
    }

    /// Returns delivery counts for all channels on the leader, and an empty list on other nodes.
    pub fn metrics(&self) -> Vec<DeliveryMetrics> {
        let state = self.0.state.lock();
        let count = |code: &str| {
            let (delivered, working) = state.leases.count(code);
            DeliveryMetrics { channel: code.to_owned(), delivered, working }
        };
        state.leases.codes().map(count).collect()
    }
}

/// Routes forwarded payloads: requests about deliveries go to the [`ChannelTracker`], all others to the gateway.
pub(crate) struct ForwardRouter {
    pub tracker: ChannelTracker,
    pub gateway: Gateway,
}

impl ForwardHandler for ForwardRouter {
    fn handle(&self, from: NodeId, payload: Bytes) -> BoxFuture<'static, Bytes> {
        match wire::decode_request(&payload) {
            None => self.gateway.handle(from, payload),
            Some(Ok(request)) => {
                let tracker = self.tracker.clone();
                Box::pin(async move { wire::encode_response(&tracker.respond(request)) })
            }
            Some(Err(error)) => {
                tracing::warn!(from, %error, "a question about deliveries cannot be read");
                Box::pin(async { wire::encode_response(&LeaderResponse::NotLeading) })
            }
        }
    }
}

/// Collects the codes of the channels that changed in a slice.
fn collect_changed(slice: &AppliedSlice, changed: &mut BTreeSet<String>) {
    let entities =
        slice.entries.iter().filter(|entry| entry.changed).filter_map(|entry| entry.entity.as_ref());
    for entity in entities.filter(|entity| entity.kind() == Kind::Channel.name()) {
        if !changed.contains(entity.id()) {
            changed.insert(entity.id().to_owned());
        }
    }
}

/// Runs a blocking read. On a multi-thread runtime, the thread's other tasks move to another worker
/// meanwhile.
fn blocking<T>(read: impl FnOnce() -> T) -> T {
    match tokio::runtime::Handle::try_current().map(|handle| handle.runtime_flavor()) {
        Ok(tokio::runtime::RuntimeFlavor::MultiThread) => tokio::task::block_in_place(read),
        _ => read(),
    }
}

fn fatal_error(error: StorageError) -> FatalError {
    FatalError::of("channel keeper", &error)
}
