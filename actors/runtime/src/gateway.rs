//! The gateway is the entry point for calls. It passes a call to a local shard if this node leads, forwards
//! it to the leader otherwise, and retries while that is safe.
//!
//! The shard owns a call once it is submitted, so dropping the client's future cancels nothing. An attempt
//! known not to have been applied may be repeated with the same attempt number. After an unknown outcome the
//! number increases, and a later "not applied" is reported as unknown (rule "three honest outcomes").

use crate::{
    admission::{self, Admission, CallerId, GateMetrics, Place},
    attempts::{self, Destination, RetryState, Step, WireIn},
    budget::{self, Budget, Priority},
    call::{self, Answer, Call, CallResult, Cause, SystemCall, SystemResult},
    codec,
    courier::CourierMetrics,
    shell::{Clock, Inboxes},
    sys,
    work::{SystemWork, Work, entity_ref},
};
use bytes::Bytes;
use futures::future::BoxFuture;
use okno_cluster::{ForwardError, ForwardHandler, NodeId, api::Proposer, timeline};
use okno_domain::entity::{EntityRef, Origin, Refusal};
use okno_storage::{commit::EntityKey, state::StateReader};
use parking_lot::Mutex;
use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::time::timeout_at;

/// Sends opaque calls to another node over the batched peer streams.
pub trait Forwarder: Send + Sync {
    /// Sends `payload` to node `to` and returns its response. `deadline` limits only the local wait; the
    /// receiver's deadline is part of the payload.
    fn forward(
        &self,
        to: NodeId,
        payload: Bytes,
        deadline: Instant,
    ) -> BoxFuture<'static, Result<Bytes, ForwardError>>;
}

/// Counters for metrics.
#[derive(Debug, Default)]
struct Counters {
    local: AtomicU64,
    forwarded: AtomicU64,
    received: AtomicU64,
    done: AtomicU64,
    refused: AtomicU64,
    not_applied: AtomicU64,
    unknown: AtomicU64,
    retries: AtomicU64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct GatewayMetrics {
    /// Calls passed to this node's shards.
    pub local: u64,
    /// Calls sent to the leader.
    pub forwarded: u64,
    /// Calls that other nodes forwarded to this one.
    pub received: u64,
    pub done: u64,
    pub refused: u64,
    pub not_applied: u64,
    pub unknown: u64,
    pub retries: u64,
    /// The leader's gate for commands.
    pub admission: GateMetrics,
}

struct Inner {
    inboxes: Inboxes,
    proposer: Arc<dyn Proposer>,
    forwarder: Arc<dyn Forwarder>,
    /// Provides the replicated feature level.
    reader: StateReader,
    clock: Clock,
    budget: Arc<Budget>,
    admission: Admission,
    courier: Arc<Mutex<CourierMetrics>>,
    counters: Counters,
}

/// The entry point for calls: routes each one to the leader's shard and retries while that is safe. Cheap to
/// clone.
#[derive(Clone)]
pub struct Gateway(Arc<Inner>);

impl Gateway {
    pub(crate) fn new(
        inboxes: Inboxes,
        proposer: Arc<dyn Proposer>,
        forwarder: Arc<dyn Forwarder>,
        reader: StateReader,
        clock: Clock,
        budget: Arc<Budget>,
        courier: Arc<Mutex<CourierMetrics>>,
    ) -> Self {
        Self(Arc::new(Inner {
            inboxes,
            proposer,
            forwarder,
            reader,
            clock,
            budget,
            admission: Admission::new(admission::Settings::LEADER),
            courier,
            counters: Counters::default(),
        }))
    }

    /// Returns the budget for background work. It limits nothing unless this node leads.
    pub fn budget(&self) -> &Budget {
        &self.0.budget
    }

    /// Executes a command on its entity and returns the result no later than `call.deadline`.
    pub async fn call(&self, call: Call) -> CallResult {
        let kind = call.target.kind;
        let deadline = call.deadline;
        let attempt = call.attempt.max(1);
        let trace = call.trace.clone();
        let work = match self.call_work(call) {
            Ok(work) => Arc::new(work),
            Err(refusal) => return self.count(CallResult::Refused(*refusal)),
        };
        let answer = self.run(&work, attempt, deadline, &trace).await;
        self.count(attempts::result(kind, answer))
    }

    /// Executes a system operation, with the routing and retries of [`Gateway::call`].
    pub async fn system(&self, call: SystemCall) -> SystemResult {
        let entity = sys::key_of(&call.op);
        let origin = Origin { principal: call.principal, workstation: call.workstation };
        let request = match attempts::request(&origin, call.request_id, call.hash) {
            Ok(request) => request,
            Err(refusal) => return SystemResult::Refused(*refusal),
        };
        let expires_ms = self.0.clock.at_ms(call.deadline);
        let work = Arc::new(Work::System(SystemWork {
            entity,
            op: call.op,
            origin,
            request: Some(request),
            expires_ms,
        }));
        match self.run(&work, call.attempt.max(1), call.deadline, &call.trace).await {
            Answer::Done { reply: Some(record), index } => match attempts::refusal_in(&record) {
                None => SystemResult::Done { index },
                Some(Ok(refusal)) => SystemResult::Refused(refusal),
                Some(Err(reason)) => SystemResult::Unknown { reason },
            },
            Answer::Done { reply: None, index } => SystemResult::Done { index },
            Answer::Refused(refusal) => SystemResult::Refused(refusal),
            Answer::Quarantined(reason) => SystemResult::Refused(call::quarantined(&reason)),
            Answer::NotApplied(cause) => SystemResult::NotApplied {
                reason: cause.code().into(),
                retry_after_ms: cause.retry_after_ms(),
            },
            Answer::Unknown(reason) => SystemResult::Unknown { reason },
            Answer::Gone => SystemResult::Unknown { reason: "OUTCOME_LOST".into() },
        }
    }

    /// Returns each shard's turn counter. Every shard is woken once a second, so a counter that stops
    /// advancing indicates a stuck shard.
    pub fn shard_turns(&self) -> Vec<u64> {
        self.0.inboxes.iter().map(|inbox| inbox.turns.load(Ordering::Relaxed)).collect()
    }

    pub fn metrics(&self) -> GatewayMetrics {
        let counters = &self.0.counters;
        let get = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        GatewayMetrics {
            local: get(&counters.local),
            forwarded: get(&counters.forwarded),
            received: get(&counters.received),
            done: get(&counters.done),
            refused: get(&counters.refused),
            not_applied: get(&counters.not_applied),
            unknown: get(&counters.unknown),
            retries: get(&counters.retries),
            admission: self.0.admission.metrics(),
        }
    }

    fn call_work(&self, call: Call) -> Result<Work, Box<Refusal>> {
        let origin = Origin { principal: call.principal, workstation: call.workstation };
        let expires_ms = self.0.clock.at_ms(call.deadline);
        let named = (call.request_id, call.hash);
        let work = attempts::call_work(origin, named, &call.target, call.command, expires_ms)?;
        if !call.trace.is_empty() {
            tracing::debug!(entity = %work.entity(), request = %call.request_id, trace = call.trace, "call");
        }
        Ok(work)
    }

    /// Runs one call, retrying while that is safe and the deadline has not passed.
    async fn run(&self, work: &Arc<Work>, first_attempt: u32, deadline: Instant, trace: &str) -> Answer {
        let inner = &*self.0;
        let mut retry_state = RetryState::new(first_attempt, &inner.proposer.limits());
        let mut roles = inner.proposer.roles();
        loop {
            if Instant::now() >= deadline {
                return retry_state.expired();
            }
            let role = roles.borrow_and_update().role;
            let answer = match attempts::destination(role, || inner.proposer.is_open()) {
                Ok(Destination::Here) => self.local(work, retry_state.attempt, deadline).await,
                Ok(Destination::Leader(leader)) => {
                    self.forward(leader, work, (retry_state.attempt, trace), deadline).await
                }
                Err(answer) => answer,
            };
            match retry_state.on_attempt(answer, inner.clock.now_ms()) {
                Step::End(answer) => return answer,
                Step::Again { pause_ms } => {
                    inner.counters.retries.fetch_add(1, Ordering::Relaxed);
                    let began = Instant::now();
                    let until = (began + Duration::from_millis(pause_ms)).min(deadline);
                    // A change during the attempt also ends the pause.
                    if let Ok(Ok(())) = timeout_at(until.into(), roles.changed()).await {
                        retry_state.on_role_change();
                    }
                    timeline::record("retrying", began);
                }
            }
        }
    }

    /// Admits work by its priority and its caller, and passes it to its shard.
    async fn local(&self, work: &Arc<Work>, attempt: u32, deadline: Instant) -> Answer {
        let inner = &*self.0;
        let (priority, arrived) = (Priority::of(work), Instant::now());
        if let Priority::Background(units) = priority {
            // Half of the time is left for the work itself, so that its outcome does not become unknown.
            let left = deadline.saturating_duration_since(arrived);
            let Some(wait) = inner.budget.reserve(units, budget::WAIT_MAX.min(left / 2)) else {
                inner.budget.count_shed();
                return Answer::NotApplied(Cause::Overloaded);
            };
            if !wait.is_zero() {
                tokio::time::sleep(wait).await;
            }
        }
        let place = match inner.admission.arrive(CallerId::of(work, priority)) {
            Some(arrival) => arrival.place(deadline).await,
            None => None,
        };
        let (began, (applied, _)) = (Instant::now(), inner.reader.applied());
        let answer = match place {
            Some(place) => self.submit(work, attempt, place, deadline).await,
            None => Answer::NotApplied(Cause::Overloaded),
        };
        self.record_steps(work, &answer, arrived);
        if admission::shows_delay(&answer, applied, began.elapsed()) {
            let backlog = inner.courier.lock().backlog();
            inner.admission.on_command(began, backlog);
        }
        match answer {
            Answer::NotApplied(Cause::Overloaded) => inner.budget.overloaded(),
            Answer::Done { .. } if priority == Priority::Interactive => inner.budget.observe(began),
            _ => {}
        }
        answer
    }

    fn record_steps(&self, work: &Work, answer: &Answer, arrived: Instant) {
        let decided = if let Work::Call(call) = work { call.decided.get() } else { None };
        let (index, last) = match answer {
            Answer::Done { index, .. } => (Some(*index), "apply"),
            _ => (None, if decided.is_some() { "confirming" } else { "waiting" }),
        };
        let ends = || {
            let decided = decided.map(|(began, ended)| [("waiting", *began), ("deciding", *ended)]);
            let times = index.and_then(|index| self.0.proposer.commit_times(index));
            let committed = times.map(|(synced, committed)| [("syncing", synced), ("quorum", committed)]);
            decided.into_iter().chain(committed).flatten().collect()
        };
        timeline::record_parts(arrived, ends, last);
    }

    async fn submit(&self, work: &Arc<Work>, attempt: u32, place: Place, deadline: Instant) -> Answer {
        self.0.counters.local.fetch_add(1, Ordering::Relaxed);
        let receiver = self.0.inboxes.call(Arc::clone(work), attempt, place).await;
        match timeout_at(deadline.into(), receiver).await {
            Ok(Ok(answer)) => answer,
            Ok(Err(_)) => Answer::Unknown("NODE_CLOSED".into()),
            Err(_) => Answer::Unknown("DEADLINE".into()),
        }
    }

    async fn forward(
        &self,
        to: NodeId,
        work: &Work,
        (attempt, trace): (u32, &str),
        deadline: Instant,
    ) -> Answer {
        let began = Instant::now();
        let left = deadline.saturating_duration_since(began);
        let left_ms = u64::try_from(left.as_millis()).unwrap_or(u64::MAX);
        let mut payload = match attempts::encode(work, self.0.reader.level(), attempt, left_ms) {
            Ok(payload) => payload,
            Err(answer) => return answer,
        };
        if !trace.is_empty() {
            payload = codec::with_trace(payload, trace);
        }
        self.0.counters.forwarded.fetch_add(1, Ordering::Relaxed);
        let answer = tokio::select! {
            answer = self.0.forwarder.forward(to, payload, deadline) => answer,
            // A hung leader keeps its connections open. Stop waiting, and retry on the new leader with the
            // same request id.
            () = self.another_leads(to) => Err(ForwardError::Unknown),
        };
        timeline::record("forwarding", began);
        attempts::forwarded(answer)
    }

    /// Waits until a node other than `former` is known to lead.
    async fn another_leads(&self, former: NodeId) {
        let mut roles = self.0.proposer.roles();
        loop {
            if attempts::another_leads(roles.borrow_and_update().role, former) {
                return;
            }
            if roles.changed().await.is_err() {
                // The node is shutting down. Keep waiting, because the forwarded call may still get a
                // response.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Handles a call forwarded by a gateway that believes this node is the leader. It is never forwarded
    /// again.
    async fn handle_forward(self, from: NodeId, payload: Bytes) -> Bytes {
        self.0.counters.received.fetch_add(1, Ordering::Relaxed);
        let answer = match WireIn::decode(&payload) {
            Ok(wire) => self.received(wire).await,
            Err(error) => {
                tracing::warn!(from, %error, "a forwarded call cannot be read");
                // A newer node uses a newer format. Nothing was applied here.
                Answer::NotApplied(Cause::Closed)
            }
        };
        // A response is far below the size limit. A peer that cannot decode it reports an unknown outcome.
        codec::encode_wire(&answer).unwrap_or_default()
    }

    async fn received(&self, wire: WireIn) -> Answer {
        let (proposer, arrived) = (&self.0.proposer, Instant::now());
        let deadline = arrived + Duration::from_millis(wire.left_ms());
        if attempts::is_about_to_lead(proposer.role().role) {
            let (mut roles, until) = (
                proposer.roles(),
                arrived + Duration::from_millis(wire.readiness_wait_ms(&proposer.limits())),
            );
            let settled = roles.wait_for(|now| !attempts::is_about_to_lead(now.role));
            // The role is read again below, however the wait ends.
            drop(timeout_at(until.into(), settled).await);
        }
        if proposer.role().leading_term().is_none() {
            return Answer::NotApplied(Cause::NoLeader);
        }
        let attempt = wire.attempt;
        match wire.into_work(self.0.clock.at_ms(deadline)) {
            Ok(work) => self.local(&Arc::new(work), attempt, deadline).await,
            Err(refusal) => Answer::Refused(*refusal),
        }
    }

    fn count(&self, result: CallResult) -> CallResult {
        let counters = &self.0.counters;
        let counter = match &result {
            CallResult::Done { .. } => &counters.done,
            CallResult::Refused(_) => &counters.refused,
            CallResult::NotApplied { .. } => &counters.not_applied,
            CallResult::Unknown { .. } => &counters.unknown,
        };
        counter.fetch_add(1, Ordering::Relaxed);
        result
    }
}

impl ForwardHandler for Gateway {
    fn handle(&self, from: NodeId, payload: Bytes) -> BoxFuture<'static, Bytes> {
        Box::pin(self.clone().handle_forward(from, payload))
    }
}

/// Parses a storage key such as `case/<id>` into an entity reference.
pub fn parse_entity(text: &str) -> Option<EntityRef> {
    entity_ref(&EntityKey::parse(text).ok()?)
}
