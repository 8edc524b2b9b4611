//! The virtual gateway, which handles client calls, forwarded calls and reads. Routing, retries and the
//! caller's result come from production code ([`retry_state`]). Two parts are simulated: waiting, which production
//! does in a future, and the reason codes of failed reads, which production defines in `okno-api`.

use super::{Map, Phase, Process, leases::LeaseCommand, shards::Handle};
use crate::{
    core::Core,
    office::TaggedResult,
    port::{self, CommandRequest, Query, ReadFailed},
    queue::SimEvent,
};
use bytes::Bytes;
use okno_cluster::{
    ForwardError,
    api::{ReadError, RoleState},
    core::event::{Event, ReadId, ReadRequest},
};
use okno_domain::{
    entity::{EntityRef, Origin},
    registry::{AnyCommand, Kind},
};
use okno_runtime::{
    attempts::{self, Destination, RetryState, Step, WireIn},
    call::{Answer, CallResult, Cause},
    codec,
    work::Work,
};
use okno_storage::commit::EntityKey;
use std::sync::Arc;
use uuid::Uuid;

/// The origin of a call, to which its result is returned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CallSource {
    Client {
        client: usize,
        attempt: port::AttemptId,
    },
    /// The world itself, for example when it loads fixtures.
    World,
    /// A lease task of this node.
    LeaseTask(LeaseCommand),
    /// The run's office simulation, which identifies the call by this tag.
    Office(u64),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CallStage {
    Shard,
    Forwarded { to: usize, id: u64 },
    Pausing,
}

struct Call {
    work: Arc<Work>,
    kind: Kind,
    retry_state: RetryState,
    deadline_ms: u64,
    from: CallSource,
    /// Incremented on every attempt and pause, so that events from earlier rounds can be ignored.
    round: u32,
    at: CallStage,
    /// This node's role at the last attempt.
    role: RoleState,
}

struct Read {
    client: usize,
    attempt: port::AttemptId,
    query: Box<dyn Query>,
}

#[derive(Default)]
pub(super) struct Gateway {
    calls: Map<u64, Call>,
    reads: Map<u64, Read>,
    /// The call id for each outstanding forward id.
    forwards: Map<u64, u64>,
    /// Calls forwarded to this node, mapping the local id to the sending node and its id.
    received: Map<u64, (usize, u64)>,
    /// Those of them that wait until this leader is ready, with their deadlines.
    early: Map<u64, (WireIn, u64)>,
    /// The entity most recently called on this node.
    last: Option<EntityKey>,
    /// The results of the world's own calls.
    pub world_done: Vec<CallResult>,
}

impl Gateway {
    pub fn attempts(&self) -> Vec<(usize, port::AttemptId)> {
        let calls = self.calls.values().filter_map(|call| match call.from {
            CallSource::Client { client, attempt } => Some((client, attempt)),
            CallSource::World | CallSource::LeaseTask(_) | CallSource::Office(_) => None,
        });
        calls.chain(self.reads.values().map(|read| (read.client, read.attempt))).collect()
    }
}

impl Process {
    /// Checks that the node is serving, as the server's middleware does for every call.
    fn serving(&self) -> Result<(), ReadFailed> {
        let reason = match self.phase {
            Phase::Serving => return Ok(()),
            Phase::Quarantined => "NODE_QUARANTINED",
            Phase::Pinning => "NODE_NOT_READY",
        };
        Err(ReadFailed { reason, retry_after_ms: 1_000 })
    }

    /// Handles a client's command.
    pub fn command(
        &mut self,
        w: &mut Core,
        client: usize,
        attempt: port::AttemptId,
        request: CommandRequest,
    ) {
        let from = CallSource::Client { client, attempt };
        if let Err(ReadFailed { reason, retry_after_ms }) = self.serving() {
            let result = CallResult::NotApplied { reason: reason.into(), retry_after_ms };
            return self.respond(w, from, result);
        }
        let origin = Origin { principal: request.principal, workstation: request.workstation };
        let deadline_ms = self.now_ms(w) + request.timeout_ms;
        let named = (request.request_id, request.hash);
        self.call(
            w,
            from,
            origin,
            named,
            &request.target,
            request.command,
            request.attempt_number,
            deadline_ms,
        );
    }

    /// Submits a command on behalf of the world.
    pub fn submit(
        &mut self,
        w: &mut Core,
        origin: Origin,
        id: Uuid,
        target: &EntityRef,
        command: AnyCommand,
    ) {
        let deadline_ms = self.now_ms(w) + 10_000;
        self.call(w, CallSource::World, origin, (id, [7; 32]), target, command, 1, deadline_ms);
    }

    pub fn world_done(&mut self) -> Vec<CallResult> {
        std::mem::take(&mut self.gateway.world_done)
    }

    #[allow(clippy::too_many_arguments, reason = "what a call is")]
    pub(super) fn call(
        &mut self,
        w: &mut Core,
        from: CallSource,
        origin: Origin,
        named: (Uuid, [u8; 32]),
        target: &EntityRef,
        command: AnyCommand,
        attempt: u32,
        deadline_ms: u64,
    ) {
        let kind = target.kind;
        let work = match attempts::call_work(origin, named, target, command, deadline_ms) {
            Ok(work) => Arc::new(work),
            Err(refusal) => return self.respond(w, from, CallResult::Refused(*refusal)),
        };
        let id = w.next_id();
        let retry_state = RetryState::new(attempt, &w.tune.limits());
        self.gateway.calls.insert(
            id,
            Call {
                work,
                kind,
                retry_state,
                deadline_ms,
                from,
                round: 0,
                at: CallStage::Pausing,
                role: self.role,
            },
        );
        self.at_mono(w, deadline_ms, SimEvent::Deadline(id));
        self.attempt(w, id);
    }

    /// Returns the entity with the most waiting calls on this node or, if none is waiting, the one called
    /// last.
    pub fn busiest(&self) -> Option<EntityKey> {
        let mut waiting: Map<&EntityKey, usize> = Map::new();
        for call in self.gateway.calls.values().filter(|call| call.at == CallStage::Shard) {
            *waiting.entry(call.work.entity()).or_default() += 1;
        }
        let most = waiting.into_iter().max_by_key(|(_, count)| *count).map(|(entity, _)| entity.clone());
        most.or_else(|| self.gateway.last.clone())
    }

    /// Makes one attempt of a call.
    fn attempt(&mut self, w: &mut Core, id: u64) {
        let (now, is_open) = (self.now_ms(w), self.is_open());
        let Some(call) = self.gateway.calls.get_mut(&id) else { return };
        if now >= call.deadline_ms {
            let answer = call.retry_state.expired();
            return self.ended(w, id, answer);
        }
        call.round += 1;
        call.role = self.role;
        let (round, attempt, work, left) =
            (call.round, call.retry_state.attempt, Arc::clone(&call.work), call.deadline_ms - now);
        match attempts::destination(self.role.role, || is_open) {
            Ok(Destination::Here) => {
                call.at = CallStage::Shard;
                self.gateway.last = Some(work.entity().clone());
                self.admit(w, work, attempt, Handle::Call { call: id, round });
            }
            Ok(Destination::Leader(leader)) => {
                let payload = match attempts::encode(&work, self.reader.level(), attempt, left) {
                    Ok(payload) => payload,
                    Err(answer) => return self.call_answered(w, id, round, answer),
                };
                let to = usize::try_from(leader - 1).unwrap_or(0);
                let forward = w.next_id();
                if w.send_forward(self.ix, to, forward, payload) {
                    if let Some(call) = self.gateway.calls.get_mut(&id) {
                        call.at = CallStage::Forwarded { to, id: forward };
                    }
                    self.gateway.forwards.insert(forward, id);
                } else {
                    self.call_answered(w, id, round, attempts::forwarded(Err(ForwardError::NotSent)));
                }
            }
            Err(answer) => self.call_answered(w, id, round, answer),
        }
    }

    /// Handles the end of an attempt by finishing the call or scheduling a retry.
    pub(super) fn call_answered(&mut self, w: &mut Core, id: u64, round: u32, answer: Answer) {
        let now = self.now_ms(w);
        let Some(call) = self.gateway.calls.get_mut(&id).filter(|call| call.round == round) else { return };
        match call.retry_state.on_attempt(answer, now) {
            Step::End(answer) => self.ended(w, id, answer),
            Step::Again { pause_ms } => {
                call.at = CallStage::Pausing;
                call.round += 1;
                let round = call.round;
                let pause_ms = if call.role == self.role { pause_ms } else { 0 };
                let until = (now + pause_ms).min(call.deadline_ms);
                self.at_mono(w, until, SimEvent::Call { call: id, round });
            }
        }
    }

    /// Retries a call after its pause. Returns false if the event is outdated.
    pub(super) fn call_again(&mut self, w: &mut Core, id: u64, round: u32) -> bool {
        let waits = self
            .gateway
            .calls
            .get(&id)
            .is_some_and(|call| call.round == round && call.at == CallStage::Pausing);
        if waits {
            self.attempt(w, id);
        }
        waits
    }

    /// Handles a role change. Paused calls are retried, and calls forwarded to a former leader stop waiting,
    /// although their requests may still be in flight.
    pub(super) fn retry_on_role_change(&mut self, w: &mut Core) {
        let role = self.role.role;
        self.forwards_end(w, |to| attempts::another_leads(role, to as u64 + 1));
        self.gateway.calls.values_mut().for_each(|call| call.retry_state.on_role_change());
        if !attempts::is_about_to_lead(role) {
            for own in Vec::from_iter(self.gateway.early.keys().copied()) {
                self.end_early_wait(w, own);
            }
        }
        let pausing: Vec<(u64, u32)> = self
            .gateway
            .calls
            .iter()
            .filter(|(_, call)| call.at == CallStage::Pausing)
            .map(|(id, call)| (*id, call.round))
            .collect();
        for (call, round) in pausing {
            let after = w.wake_us(self.ix);
            self.at(w, after, SimEvent::Call { call, round });
        }
    }

    /// Ends a call at its deadline. Returns false if it had already ended.
    pub(super) fn call_expired(&mut self, w: &mut Core, id: u64) -> bool {
        let Some(call) = self.gateway.calls.get_mut(&id) else { return false };
        let answer = match call.at {
            CallStage::Pausing => call.retry_state.expired(),
            CallStage::Shard => Answer::Unknown("DEADLINE".into()),
            CallStage::Forwarded { id: forward, .. } => {
                self.gateway.forwards.remove(&forward);
                attempts::forwarded(Err(ForwardError::Unknown))
            }
        };
        let answer = match answer {
            // As in production, check the deadline once more. It has passed.
            Answer::Unknown(reason) => match call.retry_state.on_attempt(Answer::Unknown(reason), u64::MAX) {
                Step::End(answer) => answer,
                Step::Again { .. } => call.retry_state.expired(),
            },
            other => other,
        };
        self.ended(w, id, answer);
        true
    }

    fn ended(&mut self, w: &mut Core, id: u64, answer: Answer) {
        let Some(call) = self.gateway.calls.remove(&id) else { return };
        let result = attempts::result(call.kind, answer);
        self.respond(w, call.from, result);
    }

    fn respond(&mut self, w: &mut Core, from: CallSource, result: CallResult) {
        w.outcome(&result);
        if let CallResult::Done { index, .. } = &result {
            w.watch.acknowledged(*index);
        }
        match from {
            CallSource::Client { client, attempt } => {
                self.stream_answered(client, &result);
                let event = port::Event::Response { attempt, result, leader_hint: self.leader() };
                w.send_to_client(self.ix, client, attempt, event);
            }
            CallSource::World => self.gateway.world_done.push(result),
            CallSource::LeaseTask(pending) => self.lease_command_done(pending, &result),
            CallSource::Office(tag) => w.tagged_results.push((tag, TaggedResult::Command(result))),
        }
    }

    // Forwarded calls.

    /// Handles a call that another gateway forwarded here, believing this node to be the leader.
    pub fn forwarded(&mut self, w: &mut Core, from: usize, id: u64, payload: &Bytes) {
        if !self.is_open() {
            return w.send_forwarded(self.ix, from, id, None);
        }
        let own = w.next_id();
        self.gateway.received.insert(own, (from, id));
        let Ok(wire) = WireIn::decode(payload) else {
            return self.received_answered(w, own, &Answer::NotApplied(Cause::Closed));
        };
        let deadline_ms = self.now_ms(w) + wire.left_ms();
        if attempts::is_about_to_lead(self.role.role) {
            let until_ms = self.now_ms(w) + wire.readiness_wait_ms(&w.tune.limits());
            self.gateway.early.insert(own, (wire, deadline_ms));
            return self.at_mono(w, until_ms, SimEvent::ReceivedEarly(own));
        }
        self.execute_received(w, own, wire, deadline_ms);
    }

    /// Ends a forwarded call's wait for this leader's readiness. Returns false if it had already ended.
    pub(super) fn end_early_wait(&mut self, w: &mut Core, own: u64) -> bool {
        let Some((wire, deadline_ms)) = self.gateway.early.remove(&own) else { return false };
        self.execute_received(w, own, wire, deadline_ms);
        true
    }

    fn execute_received(&mut self, w: &mut Core, own: u64, wire: WireIn, deadline_ms: u64) {
        if !self.ready() {
            return self.received_answered(w, own, &Answer::NotApplied(Cause::NoLeader));
        }
        let attempt = wire.attempt;
        let work = match wire.into_work(deadline_ms) {
            Ok(work) => Arc::new(work),
            Err(refusal) => return self.received_answered(w, own, &Answer::Refused(*refusal)),
        };
        self.admit(w, work, attempt, Handle::Received(own));
        self.at_mono(w, deadline_ms, SimEvent::Received(own));
    }

    pub(super) fn received_answered(&mut self, w: &mut Core, own: u64, answer: &Answer) {
        if let Some((from, id)) = self.gateway.received.remove(&own) {
            w.send_forwarded(self.ix, from, id, Some(codec::encode_wire(answer).unwrap_or_default()));
        }
    }

    pub(super) fn received_expired(&mut self, w: &mut Core, own: u64) -> bool {
        let waits = self.gateway.received.contains_key(&own);
        self.received_answered(w, own, &Answer::Unknown("DEADLINE".into()));
        waits
    }

    /// Handles the response to a forwarded call.
    pub fn forward_answered(&mut self, w: &mut Core, id: u64, result: Option<&Bytes>) {
        self.forward_ended(w, id, attempts::forwarded(result.cloned().ok_or(ForwardError::NotSent)));
    }

    fn forward_ended(&mut self, w: &mut Core, id: u64, answer: Answer) {
        let Some(call) = self.gateway.forwards.remove(&id) else { return };
        if let Some(round) = self.gateway.calls.get(&call).map(|call| call.round) {
            self.call_answered(w, call, round, answer);
        }
    }

    /// Handles a lost connection to a node. Calls forwarded on it have an unknown outcome.
    pub(super) fn forwards_lost(&mut self, w: &mut Core, node: usize) {
        self.forwards_end(w, |to| to == node);
    }

    fn forwards_end(&mut self, w: &mut Core, ended: impl Fn(usize) -> bool) {
        let lost: Vec<u64> = self
            .gateway
            .calls
            .values()
            .filter_map(|call| match call.at {
                CallStage::Forwarded { to, id } if ended(to) => Some(id),
                _ => None,
            })
            .collect();
        for id in lost {
            self.forward_ended(w, id, attempts::forwarded(Err(ForwardError::Unknown)));
        }
    }

    // Reads.

    /// Handles a client's linearizable read.
    pub fn read(&mut self, w: &mut Core, client: usize, attempt: port::AttemptId, query: Box<dyn Query>) {
        if let Err(why) = self.serving() {
            return self.respond_read(w, client, attempt, Err(why));
        }
        if self.reads_open >= w.tune.reads_max {
            return self.respond_read(w, client, attempt, Err(failed(ReadError::Overloaded)));
        }
        self.reads_open += 1;
        let id = w.next_id();
        self.gateway.reads.insert(id, Read { client, attempt, query });
        let deadline_ms = self.read_deadline_ms(w);
        self.push(w, Event::Read(ReadRequest { id: ReadId::Call(id), deadline_ms }));
    }

    pub(super) fn read_answered(&mut self, w: &mut Core, id: u64, result: Result<u64, ReadError>) {
        let Some(read) = self.gateway.reads.remove(&id) else {
            return w.tagged_results.push((id, TaggedResult::Read(result.is_ok())));
        };
        let respond_read = match result {
            Err(error) => Err(failed(error)),
            Ok(_) => match read.query.run(&self.reader.view()) {
                Ok(respond_read) => Ok(respond_read),
                Err(error) => {
                    if !self.damaged {
                        w.watch_unreadable(self.ix, &error.to_string());
                    }
                    Err(ReadFailed { reason: "INTERNAL", retry_after_ms: 0 })
                }
            },
        };
        self.respond_read(w, read.client, read.attempt, respond_read);
    }

    fn respond_read(
        &mut self,
        w: &mut Core,
        client: usize,
        attempt: port::AttemptId,
        result: Result<port::Observed, ReadFailed>,
    ) {
        w.read_outcome(result.is_ok());
        let event = port::Event::ReadResponse { attempt, result, leader_hint: self.leader() };
        w.send_to_client(self.ix, client, attempt, event);
    }
}

/// Converts a read error to the reason and retry delay that the server reports.
fn failed(error: ReadError) -> ReadFailed {
    let (reason, retry_after_ms) = match error {
        ReadError::TimedOut | ReadError::NotLeader => ("NO_LEADER", 200),
        ReadError::Overloaded => ("OVERLOADED", 200),
        ReadError::Closed => ("NODE_CLOSED", 1_000),
    };
    ReadFailed { reason, retry_after_ms }
}
