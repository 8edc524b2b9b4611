//! Simulated officers, who concurrently work on a few shared entities: they open cases, add documents,
//! advance cases, and issue, call and finish tickets. `okno-client` decides how they retry. They sometimes
//! behave like unlucky or buggy clients: they repeat a successful request, give up and retry later, or reuse
//! a request id.
//!
//! Their behaviour is determined by the seed and the world's responses. Their observations form an
//! [`okno_checks::history::History`]. [`crowd`] combines them with the other clients of a run.
//!
//! Invariants:
//! - A client has at most one call in progress, and every call is in the history from its first attempt on.
//! - An attempt id is never reused. A late response to an abandoned attempt is recorded as evidence but does
//!   not affect the client.

pub mod caller;
pub mod crowd;
pub mod deliveries;
pub mod desks;
pub mod exchange;
pub mod fixtures;
pub mod hall;
pub mod places;
pub mod retry_state;
pub mod translate;
pub mod workload;

use crate::port::{Action, AttemptId, Clients, CommandRequest, Event, NodeId, Query};
use okno_checks::history::{
    Call, Entity as Subject, Final, History, Late, Operation, Outcome, Reply, RequestId, Seen,
};
use okno_checks::random::Random;
use okno_client::{Route, retry::REQUEST_ID_EXPIRED};
use retry_state::{AttemptEnd, Endpoints, Next, Payload, RetryState, Timeouts};
use std::collections::{BTreeMap, VecDeque};
use uuid::Uuid;
use workload::{Knowledge, NextCall, Workload};

/// The maximum number of settled requests, and of requests with an unknown outcome, that a client remembers
/// for resending.
const REMEMBERED_MAX: usize = 24;
/// The maximum deadline of an impatient call, which is abandoned almost at once.
const IMPATIENCE_US: u64 = 8_000;
/// The deadline of a call that must complete. It is longer than any run.
const PATIENT_US: u64 = u64::MAX / 2;

/// A past request, retained so that it can be resent.
#[derive(Debug, Clone)]
struct PastRequest {
    operation: usize,
    payload: Payload,
    /// The number of attempts made with this request id across all calls.
    attempts: u32,
}

#[derive(Debug)]
enum Activity {
    /// The client is idle until the given time.
    Rest { until: u64 },
    /// An attempt is in flight and times out at `until`.
    Wait { attempt: AttemptId, until: u64 },
    /// The client is backing off between two attempts.
    Pause { until: u64 },
    /// The client has finished.
    Over,
}

#[derive(Debug)]
struct Client {
    activity: Activity,
    retry_state: Option<RetryState>,
    endpoints: Endpoints,
    random: Random,
    /// Requests that succeeded or were refused.
    settled: VecDeque<PastRequest>,
    /// Requests whose outcome is unknown.
    open: VecDeque<PastRequest>,
    /// The entities that the client has yet to read before it finishes, or `None` if its final reads have not
    /// begun.
    last_reads: Option<VecDeque<Subject>>,
}

/// A group of simulated officers that share one workload and one history.
pub struct Population {
    workload: Workload,
    clients: Vec<Client>,
    beliefs: Knowledge,
    operations: Vec<Operation>,
    /// The operation index of each abandoned attempt whose response may still arrive.
    given_up: BTreeMap<AttemptId, usize>,
    next_attempt: AttemptId,
    /// The last timestamp assigned to the start or end of an operation. Timestamps increase strictly in the
    /// order of events.
    moment: u64,
    winding_down: bool,
}

impl Population {
    pub fn new(seed: u64, nodes: &[NodeId], workload: Workload) -> Self {
        Self::with(seed, nodes, workload, 0, Knowledge::new())
    }

    /// Creates officers who compete for the visitors of one office, using random streams from `stream` on.
    pub fn of_desks(seed: u64, nodes: &[NodeId], stream: u64) -> Self {
        Self::with(seed, nodes, desks::workload(seed, stream), stream + 1, Knowledge::of_desks())
    }

    fn with(seed: u64, nodes: &[NodeId], workload: Workload, stream: u64, beliefs: Knowledge) -> Self {
        let clients = (0..workload.clients)
            .map(|client| {
                let mut random = Random::new(seed, stream + client as u64);
                let route = [Route::Spread, Route::Follow, Route::Leader][client % 3];
                Client {
                    activity: Activity::Rest { until: 0 },
                    retry_state: None,
                    endpoints: Endpoints::new(nodes, random.index(nodes.len()), route),
                    random,
                    settled: VecDeque::new(),
                    open: VecDeque::new(),
                    last_reads: None,
                }
            })
            .collect();
        Self {
            workload,
            clients,
            beliefs,
            operations: Vec::new(),
            given_up: BTreeMap::new(),
            next_attempt: 1,
            moment: 0,
            winding_down: false,
        }
    }

    pub fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// Returns the clients' history. For `clocks` and `fastest` see [`fixtures::setting`]. `finals` is the
    /// final state of the nodes' stores, from [`translate::final_state`].
    pub fn history(self, clocks: &[(u64, i64)], fastest: &[(u64, i64)], finals: Vec<Final>) -> History {
        History { setting: fixtures::setting(clocks, fastest), operations: self.operations, finals }
    }

    fn moment(&mut self, now: u64) -> u64 {
        self.moment = now.max(self.moment + 1);
        self.moment
    }

    /// Starts an idle client's next call.
    fn begin(&mut self, client: usize, now: u64, wall_ms: i64, out: &mut Vec<Action>) {
        let Some((subject, call, payload, first_attempt)) = self.next_call(client, wall_ms) else {
            self.clients[client].activity = Activity::Over;
            return;
        };
        let ending = self.clients[client].last_reads.is_some();
        let impatient = !ending && self.clients[client].random.percent(self.workload.impatient);
        let deadline = match (ending, impatient) {
            (true, _) => now.saturating_add(PATIENT_US),
            (false, true) => now + 1 + self.clients[client].random.below(IMPATIENCE_US),
            (false, false) => now + self.workload.deadline_us,
        };
        let request = match &payload {
            Payload::Command { request, .. } => Some(RequestId(request.as_u128())),
            Payload::Read => None,
        };
        let begun = self.moment(now);
        self.operations.push(Operation {
            client: u32::try_from(client).unwrap_or(u32::MAX),
            entity: subject,
            request,
            call,
            begun,
            ended: None,
            first_attempt,
            attempts: 0,
            outcome: Outcome::Unknown("UNDER_WAY".into()),
            late: Vec::new(),
        });
        let operation = self.operations.len() - 1;
        let patience = Timeouts { deadline, attempt: self.workload.attempt_timeout_us, hangs_up: impatient };
        let jitter = self.clients[client].random.below(u64::MAX);
        let retry_state = RetryState::new(operation, payload, first_attempt, patience, jitter);
        // Half of the clients imitate third-party programs that increment the attempt number on every
        // attempt.
        self.clients[client].retry_state = Some(retry_state.counting_all(client % 2 == 1));
        self.attempt(client, now, out);
    }

    /// Chooses a client's next call, returning its entity, call, request and first attempt number, or `None`
    /// if the client has finished.
    fn next_call(&mut self, client: usize, wall_ms: i64) -> Option<(Subject, Call, Payload, u32)> {
        if self.winding_down {
            return self.last_call(client);
        }
        let Self { clients, workload, .. } = self;
        let Client { random, settled, open, .. } = &mut clients[client];
        if random.percent(workload.replays) {
            let from = if open.is_empty() || random.percent(30) { &mut *settled } else { &mut *open };
            let place = random.index(from.len());
            if let Some(past) = from.remove(place) {
                return Some(self.resend(past));
            }
        }
        if random.percent(workload.invalid) {
            let used = settled
                .iter()
                .find(|past| matches!(self.operations[past.operation].outcome, Outcome::Done { .. }));
            let (subject, call, request) = match used {
                Some(PastRequest { operation, payload: Payload::Command { request, .. }, .. })
                    if random.percent(60) =>
                {
                    (self.operations[*operation].entity.clone(), Call::ReuseRequest, *request)
                }
                _ => {
                    let subject = self.beliefs.subjects().next()?;
                    (
                        subject,
                        Call::MalformedRequest,
                        uuid::Builder::from_random_bytes(random.bytes()).into_uuid(),
                    )
                }
            };
            // Queues take no documents, so always address a case, whatever its id.
            let subject = match subject {
                Subject::Case(id) => Subject::Case(id),
                Subject::Queue(office) => Subject::Case(office),
            };
            let command = translate::command(&call)?;
            let hash = random.bytes();
            return Some((subject, call, Payload::Command { command, request, hash }, 1));
        }
        let millis = u64::try_from(wall_ms).unwrap_or(0);
        let request = uuid::Builder::from_unix_timestamp_millis(millis, &random.bytes()).into_uuid();
        let (subject, call) = match self.beliefs.next_call(workload, client, random) {
            NextCall::Of(subject, call) => (subject, call),
            NextCall::Open(call) => {
                let id = okno_domain::ids::case_id(&fixtures::officer(client), request);
                // Other clients may address the case before it exists.
                if random.percent(25) {
                    self.beliefs.heard_of(&id);
                }
                (Subject::Case(id), call)
            }
        };
        let payload = match translate::command(&call) {
            Some(command) => Payload::Command { command, request, hash: hash_of(request) },
            None => Payload::Read,
        };
        Some((subject, call, payload, 1))
    }

    /// Builds a repeat of a past request, with the next attempt number.
    fn resend(&self, past: PastRequest) -> (Subject, Call, Payload, u32) {
        let operation = &self.operations[past.operation];
        (operation.entity.clone(), operation.call.clone(), past.payload, past.attempts + 1)
    }

    /// Chooses a client's next call during wind-down. The client resolves most of its unknown requests, then
    /// reads its share of the entities.
    fn last_call(&mut self, client: usize) -> Option<(Subject, Call, Payload, u32)> {
        while let Some(past) = self.clients[client].open.pop_front() {
            // Some requests stay unknown forever.
            if self.clients[client].random.percent(70) {
                return Some(self.resend(past));
            }
        }
        let clients = self.clients.len();
        if self.clients[client].last_reads.is_none() {
            let share = self.beliefs.subjects().enumerate();
            let share =
                share.filter(|(place, _)| place % clients == client).map(|(_, subject)| subject).collect();
            self.clients[client].last_reads = Some(share);
        }
        let subject = self.clients[client].last_reads.as_mut()?.pop_front()?;
        let call = match &subject {
            Subject::Case(_) => Call::ReadCase,
            Subject::Queue(_) => Call::ReadQueue,
        };
        Some((subject, call, Payload::Read, 1))
    }

    fn attempt(&mut self, client: usize, now: u64, out: &mut Vec<Action>) {
        let attempt = self.next_attempt;
        let Client { retry_state, endpoints, activity, .. } = &mut self.clients[client];
        let Some(retry_state) = retry_state else { return };
        let Some(retry_state::Attempt { node, number, timeout_ms, until }) =
            retry_state.attempt(endpoints, now)
        else {
            let outcome = retry_state.outcome();
            return self.finish_call(client, outcome, now, out);
        };
        self.next_attempt += 1;
        *activity = Activity::Wait { attempt, until };
        let operation = &self.operations[retry_state.operation];
        out.push(match &retry_state.payload {
            Payload::Command { command, request, hash } => Action::Command {
                attempt,
                node,
                request: Box::new(CommandRequest {
                    principal: fixtures::officer(client),
                    workstation: String::new(),
                    request_id: *request,
                    attempt_number: number,
                    hash: *hash,
                    target: translate::target(&operation.entity),
                    command: command.clone(),
                    timeout_ms,
                }),
            },
            Payload::Read => {
                let query: Box<dyn Query> = Box::new(translate::ReadEntity(operation.entity.clone()));
                Action::Read { attempt, node, query }
            }
        });
        out.push(Action::Wake { at_us: until });
    }

    /// Handles the end of the current attempt by retrying or finishing the call.
    fn end_attempt(&mut self, client: usize, end_attempt: AttemptEnd, now: u64, out: &mut Vec<Action>) {
        let Client { retry_state, endpoints, .. } = &mut self.clients[client];
        let Some(under_way) = retry_state else { return };
        match under_way.settle(end_attempt, now, endpoints) {
            Next::AgainAt(at) if at <= now => self.attempt(client, now, out),
            Next::AgainAt(at) => {
                self.clients[client].activity = Activity::Pause { until: at };
                out.push(Action::Wake { at_us: at });
            }
            Next::Over(outcome) => self.finish_call(client, outcome, now, out),
        }
    }

    /// Records the outcome of the current call and lets the client rest.
    fn finish_call(&mut self, client: usize, outcome: Outcome, now: u64, out: &mut Vec<Action>) {
        if let Some(retry_state) = self.clients[client].retry_state.take() {
            self.record(client, retry_state, outcome, now);
        }
        self.rest(client, now, out);
    }

    fn record(&mut self, client: usize, retry_state: RetryState, outcome: Outcome, now: u64) {
        let end_attempt = self.moment(now);
        let operation = &mut self.operations[retry_state.operation];
        operation.ended = Some(end_attempt);
        operation.attempts = retry_state.attempts();
        operation.outcome = outcome;
        self.beliefs.learn(operation);
        let Payload::Command { .. } = retry_state.payload else { return };
        if matches!(operation.call, Call::ReuseRequest | Call::MalformedRequest) {
            return;
        }
        let attempts = retry_state.first_attempt + retry_state.attempts() - 1;
        let past = PastRequest { operation: retry_state.operation, payload: retry_state.payload, attempts };
        let Client { settled, open, .. } = &mut self.clients[client];
        let list = match &operation.outcome {
            Outcome::Done { .. } | Outcome::Refused(_) => settled,
            Outcome::Unknown(reason) if reason != REQUEST_ID_EXPIRED => open,
            Outcome::Unknown(_) | Outcome::NotApplied(_) => return,
        };
        if list.len() >= REMEMBERED_MAX {
            list.pop_front();
        }
        list.push_back(past);
    }

    fn rest(&mut self, client: usize, now: u64, out: &mut Vec<Action>) {
        let (from, to) = if self.winding_down { (0, 1_000) } else { self.workload.think_us };
        let until = now + 1 + self.clients[client].random.within(from, to);
        self.clients[client].activity = Activity::Rest { until };
        out.push(Action::Wake { at_us: until });
    }

    /// Handles the end of an attempt. A response to an abandoned attempt is only recorded as late.
    fn answered(
        &mut self,
        client: usize,
        attempt: AttemptId,
        end_attempt: AttemptEnd,
        now: u64,
        out: &mut Vec<Action>,
    ) {
        match self.clients[client].activity {
            Activity::Wait { attempt: current, .. } if current == attempt => {
                self.end_attempt(client, end_attempt, now, out)
            }
            _ => {
                if let (Some(operation), AttemptEnd::Answered(result, _)) =
                    (self.given_up.remove(&attempt), end_attempt)
                {
                    let at = self.moment(now);
                    let late = Late { at, outcome: translate::outcome(result) };
                    self.operations[operation].late.push(late);
                }
            }
        }
    }

    fn read_seen(
        &mut self,
        client: usize,
        seen: Seen,
        leader: Option<NodeId>,
        now: u64,
        out: &mut Vec<Action>,
    ) {
        let Client { retry_state, endpoints, .. } = &self.clients[client];
        if let Some(retry_state) = retry_state {
            retry_state.heard(endpoints, leader);
        }
        let index = match &seen {
            Seen::Absent => 0,
            Seen::Case(case) => case.index,
            Seen::Queue(queue) => queue.index,
        };
        self.finish_call(client, Outcome::Done { reply: Reply::Read(seen), index }, now, out);
    }
}

impl Clients for Population {
    fn count(&self) -> usize {
        self.clients.len()
    }

    fn on(&mut self, client: usize, event: Event, now_us: u64, wall_ms: i64, out: &mut Vec<Action>) {
        match event {
            Event::Awake => match self.clients[client].activity {
                Activity::Rest { until } if now_us >= until => self.begin(client, now_us, wall_ms, out),
                Activity::Pause { until } if now_us >= until => self.attempt(client, now_us, out),
                Activity::Wait { attempt, until } if now_us >= until => {
                    if let Some(retry_state) = &self.clients[client].retry_state {
                        self.given_up.insert(attempt, retry_state.operation);
                    }
                    self.end_attempt(client, AttemptEnd::Silence, now_us, out);
                }
                // An outdated wake-up, requested before another event changed the state.
                Activity::Rest { .. } | Activity::Pause { .. } | Activity::Wait { .. } | Activity::Over => {}
            },
            Event::Response { attempt, result, leader_hint } => {
                self.answered(client, attempt, AttemptEnd::Answered(result, leader_hint), now_us, out);
            }
            Event::ReadResponse { attempt, result: Ok(seen), leader_hint } => {
                if matches!(self.clients[client].activity, Activity::Wait { attempt: current, .. } if current == attempt)
                {
                    self.read_seen(client, seen, leader_hint, now_us, out);
                }
            }
            Event::ReadResponse { attempt, result: Err(why), leader_hint } => {
                self.answered(client, attempt, AttemptEnd::ReadFailed(why, leader_hint), now_us, out);
            }
            Event::Broken { attempt, sent } => {
                let end_attempt = if sent { AttemptEnd::Silence } else { AttemptEnd::Unreachable };
                self.answered(client, attempt, end_attempt, now_us, out);
            }
        }
    }

    fn wind_down(&mut self) {
        self.winding_down = true;
    }

    fn idle(&self) -> bool {
        self.winding_down && self.clients.iter().all(|client| matches!(client.activity, Activity::Over))
    }
}

/// Returns a stand-in for the hash of a request's method and body. It differs exactly when the request ids
/// differ.
pub(crate) fn hash_of(request: Uuid) -> [u8; 32] {
    let mut hash = [0; 32];
    hash[..16].copy_from_slice(request.as_bytes());
    hash
}
