//! A simulated program that calls the cluster, such as a kiosk, a workstation or a connector. It makes one
//! call at a time and retries it according to [`Course`]. Its owner chooses the calls.

use super::{
    random::Random,
    retry_state::{Ask, Attempt, Course, Ended, Endpoints, Next, Patience},
};
use crate::port::{Action, AttemptId, CommandRequest, Event, NodeId};
use okno_checks::history::Outcome;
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
pub struct Asked {
    pub principal: Principal,
    pub target: EntityRef,
    pub command: AnyCommand,
    pub request: Uuid,
    /// The number of attempts made with this request id.
    pub attempts: u32,
}

impl Asked {
    pub fn new(principal: Principal, target: EntityRef, command: AnyCommand, request: Uuid) -> Self {
        Self { principal, target, command, request, attempts: 0 }
    }
}

/// How a call ended.
#[derive(Debug)]
pub enum Ending {
    Done { reply: AnyReply, index: u64 },
    Refused(String),
    NotApplied,
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Doing {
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
    call: Option<(Asked, Course)>,
    doing: Doing,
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
            doing: Doing::Free,
            next_attempt: 1,
            attempt_us,
        }
    }

    pub const fn is_free(&self) -> bool {
        matches!(self.doing, Doing::Free)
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
    pub fn call(&mut self, asked: Asked, now: u64, out: &mut Vec<Action>) {
        let ask = Ask::Command {
            command: asked.command.clone(),
            request: asked.request,
            hash: hash(asked.request),
        };
        let patience = Patience { deadline: now + DEADLINE_US, attempt: self.attempt_us, hangs_up: false };
        let course = Course::new(0, ask, asked.attempts + 1, patience, self.random.below(u64::MAX));
        self.call = Some((asked, course));
        // A new call always has time for its first attempt.
        let _ = self.attempt(now, out);
    }

    /// Simulates a crash of the program, dropping the call in progress.
    pub fn die(&mut self) {
        self.call = None;
        self.doing = Doing::Free;
    }

    /// Sends the next attempt. If the deadline has passed, returns the call's final outcome instead.
    fn attempt(&mut self, now: u64, out: &mut Vec<Action>) -> Option<Outcome> {
        let attempt = self.next_attempt;
        let (asked, course) = self.call.as_mut()?;
        let Some(Attempt { node, number, timeout_ms, until }) = course.attempt(&self.endpoints, now) else {
            return Some(course.outcome());
        };
        self.next_attempt += 1;
        asked.attempts = number;
        self.doing = Doing::Wait { attempt, until };
        let request = Box::new(CommandRequest {
            principal: asked.principal.clone(),
            workstation: String::new(),
            request_id: asked.request,
            attempt_number: number,
            hash: hash(asked.request),
            target: asked.target.clone(),
            command: asked.command.clone(),
            timeout_ms,
        });
        out.push(Action::Command { attempt, node, request });
        out.push(Action::Wake { at_us: until });
        None
    }

    /// Applies an event to the call in progress. Returns the call and its outcome once it has ended.
    pub fn on(&mut self, event: Event, now: u64, out: &mut Vec<Action>) -> Option<(Asked, Ending)> {
        let ended = match (event, self.doing) {
            (Event::Awake, Doing::Pause { until }) if now >= until => None,
            (Event::Awake, Doing::Wait { until, .. }) if now >= until => Some(Ended::Silence),
            (Event::Answer { attempt, result, leader_hint }, Doing::Wait { attempt: current, .. })
                if current == attempt =>
            {
                Some(Ended::Answered(result, leader_hint))
            }
            (Event::Broken { attempt, sent }, Doing::Wait { attempt: current, .. }) if current == attempt => {
                Some(if sent { Ended::Silence } else { Ended::Unreachable })
            }
            _ => return None,
        };
        let (_, course) = self.call.as_mut()?;
        let ending = match ended {
            Some(Ended::Answered(CallResult::Done { reply, index }, leader)) => {
                course.heard(&self.endpoints, leader);
                Ending::Done { reply, index }
            }
            ended => {
                let next = ended.map(|ended| course.settle(ended, now, &self.endpoints));
                let outcome = match next {
                    Some(Next::AgainAt(at)) if at > now => {
                        self.doing = Doing::Pause { until: at };
                        out.push(Action::Wake { at_us: at });
                        return None;
                    }
                    Some(Next::Over(outcome)) => outcome,
                    Some(Next::AgainAt(_)) | None => self.attempt(now, out)?,
                };
                match outcome {
                    Outcome::Refused(reason) => Ending::Refused(reason),
                    Outcome::NotApplied(_) => Ending::NotApplied,
                    Outcome::Unknown(_) | Outcome::Done { .. } => Ending::Unknown,
                }
            }
        };
        self.doing = Doing::Free;
        let (asked, _) = self.call.take()?;
        Some((asked, ending))
    }
}

/// Returns the content hash for a request id. Each id is used with only one content.
fn hash(request: Uuid) -> [u8; 32] {
    super::hash_of(request)
}
