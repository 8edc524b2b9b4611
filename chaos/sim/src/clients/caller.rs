//! A simulated program that calls the cluster, such as a kiosk, a workstation or a connector. It makes one
//! call at a time and retries it according to [`RetryState`]. Its owner chooses the calls.

use super::retry_state::{Attempt, AttemptEnd, Endpoints, Next, Payload, RetryState, Timeouts};
use crate::port::{Action, AttemptId, CommandRequest, Event, NodeId};
use okno_checks::history::Outcome;
use okno_checks::random::Random;
use okno_client::Route;
use okno_domain::{
    entity::{EntityRef, Principal},
    registry::{AnyCommand, AnyReply},
};
use okno_runtime::call::CallResult;
use uuid::Uuid;

/// The deadline of a call across all attempts. `ATTEMPT_US` is the range of timeouts for one attempt.
const DEADLINE_US: u64 = 6_000_000;
const ATTEMPT_US: (u64, u64) = (500_000, 2_000_000);

/// A call, with everything needed to resend it.
#[derive(Debug, Clone)]
pub struct CallRequest {
    pub principal: Principal,
    pub target: EntityRef,
    pub command: AnyCommand,
    pub request: Uuid,
    /// The number of attempts made with this request id.
    pub attempts: u32,
}

impl CallRequest {
    pub fn new(principal: Principal, target: EntityRef, command: AnyCommand, request: Uuid) -> Self {
        Self { principal, target, command, request, attempts: 0 }
    }
}

/// How a call ended.
#[derive(Debug)]
pub enum CallOutcome {
    Done { reply: AnyReply, index: u64 },
    Refused(String),
    NotApplied,
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Activity {
    Free,
    /// An attempt is in flight and times out at `until`.
    Wait {
        attempt: AttemptId,
        until: u64,
    },
    /// The caller is backing off between two attempts.
    Pause {
        until: u64,
    },
}

pub struct Caller {
    pub random: Random,
    endpoints: Endpoints,
    call: Option<(CallRequest, RetryState)>,
    activity: Activity,
    next_attempt: AttemptId,
    attempt_us: u64,
}

impl Caller {
    pub fn new(seed: u64, stream: u64, nodes: &[NodeId]) -> Self {
        let mut random = Random::new(seed, stream);
        let start = random.index(nodes.len());
        let attempt_us = random.within(ATTEMPT_US.0, ATTEMPT_US.1);
        Self {
            random,
            endpoints: Endpoints::new(nodes, start, Route::Spread),
            call: None,
            activity: Activity::Free,
            next_attempt: 1,
            attempt_us,
        }
    }

    pub const fn is_free(&self) -> bool {
        matches!(self.activity, Activity::Free)
    }

    /// Generates a new request id.
    pub fn request(&mut self, wall_ms: i64) -> Uuid {
        let millis = u64::try_from(wall_ms).unwrap_or(0);
        uuid::Builder::from_unix_timestamp_millis(millis, &self.random.bytes()).into_uuid()
    }

    /// Returns the node that the next attempt would go to.
    pub fn node(&self, now: u64) -> NodeId {
        self.endpoints.pick(now)
    }

    /// Starts a call. No other call may be in progress.
    pub fn call(&mut self, pending: CallRequest, now: u64, out: &mut Vec<Action>) {
        let payload = Payload::Command {
            command: pending.command.clone(),
            request: pending.request,
            hash: hash(pending.request),
        };
        let patience = Timeouts { deadline: now + DEADLINE_US, attempt: self.attempt_us, hangs_up: false };
        let retry_state =
            RetryState::new(0, payload, pending.attempts + 1, patience, self.random.below(u64::MAX));
        self.call = Some((pending, retry_state));
        // A new call always has time for its first attempt.
        let _ = self.attempt(now, out);
    }

    /// Simulates a crash of the program, dropping the call in progress.
    pub fn die(&mut self) {
        self.call = None;
        self.activity = Activity::Free;
    }

    /// Sends the next attempt. If the deadline has passed, returns the call's final outcome instead.
    fn attempt(&mut self, now: u64, out: &mut Vec<Action>) -> Option<Outcome> {
        let attempt = self.next_attempt;
        let (pending, retry_state) = self.call.as_mut()?;
        let Some(Attempt { node, number, timeout_ms, until }) = retry_state.attempt(&self.endpoints, now)
        else {
            return Some(retry_state.outcome());
        };
        self.next_attempt += 1;
        pending.attempts = number;
        self.activity = Activity::Wait { attempt, until };
        let request = Box::new(CommandRequest {
            principal: pending.principal.clone(),
            workstation: String::new(),
            request_id: pending.request,
            attempt_number: number,
            hash: hash(pending.request),
            target: pending.target.clone(),
            command: pending.command.clone(),
            timeout_ms,
        });
        out.push(Action::Command { attempt, node, request });
        out.push(Action::Wake { at_us: until });
        None
    }

    /// Applies an event to the call in progress. Returns the call and its outcome once it has ended.
    pub fn on(
        &mut self,
        event: Event,
        now: u64,
        out: &mut Vec<Action>,
    ) -> Option<(CallRequest, CallOutcome)> {
        let ended = match (event, self.activity) {
            (Event::Awake, Activity::Pause { until }) if now >= until => None,
            (Event::Awake, Activity::Wait { until, .. }) if now >= until => Some(AttemptEnd::Silence),
            (Event::Response { attempt, result, leader_hint }, Activity::Wait { attempt: current, .. })
                if current == attempt =>
            {
                Some(AttemptEnd::Answered(result, leader_hint))
            }
            (Event::Broken { attempt, sent }, Activity::Wait { attempt: current, .. })
                if current == attempt =>
            {
                Some(if sent { AttemptEnd::Silence } else { AttemptEnd::Unreachable })
            }
            _ => return None,
        };
        let (_, retry_state) = self.call.as_mut()?;
        let ending = match ended {
            Some(AttemptEnd::Answered(CallResult::Done { reply, index }, leader)) => {
                retry_state.heard(&self.endpoints, leader);
                CallOutcome::Done { reply, index }
            }
            ended => {
                let next = ended.map(|ended| retry_state.settle(ended, now, &self.endpoints));
                let outcome = match next {
                    Some(Next::AgainAt(at)) if at > now => {
                        self.activity = Activity::Pause { until: at };
                        out.push(Action::Wake { at_us: at });
                        return None;
                    }
                    Some(Next::Over(outcome)) => outcome,
                    Some(Next::AgainAt(_)) | None => self.attempt(now, out)?,
                };
                match outcome {
                    Outcome::Refused(reason) => CallOutcome::Refused(reason),
                    Outcome::NotApplied(_) => CallOutcome::NotApplied,
                    Outcome::Unknown(_) | Outcome::Done { .. } => CallOutcome::Unknown,
                }
            }
        };
        self.activity = Activity::Free;
        let (pending, _) = self.call.take()?;
        Some((pending, ending))
    }
}

/// Returns the content hash for a request id. Each id is used with only one content.
fn hash(request: Uuid) -> [u8; 32] {
    super::hash_of(request)
}
