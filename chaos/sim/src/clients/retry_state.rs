//! The retry state of one simulated call. Retry decisions and the final outcome come from the production
//! logic in [`okno_client::retry`]. This module translates the simulated nodes' responses into that logic's
//! types.

use super::translate;
use crate::port::{NodeId, ReadFailed};
use okno_checks::history::Outcome;
use okno_client::{
    CallError, Effect, Problem, Route,
    retry::{self, Code, Limits, Reading, Said},
};
use okno_domain::{entity::RefusalClass, registry::AnyCommand};
use okno_runtime::call::{CallResult, Cause};
use std::time::Duration;
use uuid::Uuid;

/// The nodes that a client knows, and its choice among them.
#[derive(Debug)]
pub struct Endpoints {
    nodes: Vec<NodeId>,
    known: retry::Endpoints,
}

impl Endpoints {
    pub fn new(nodes: &[NodeId], start: usize, route: Route) -> Self {
        Self { nodes: nodes.to_vec(), known: retry::Endpoints::new(nodes.len(), start, route) }
    }

    /// Returns the node that the next attempt would go to.
    pub fn pick(&self, now: u64) -> NodeId {
        self.nodes[self.known.pick(at(now))]
    }
}

/// Converts virtual time to the representation used by the retry logic.
fn at(us: u64) -> Duration {
    Duration::from_micros(us)
}

fn us(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

/// The payload of a call: a command or a read.
#[derive(Debug, Clone)]
#[allow(clippy::large_enum_variant, reason = "one a client")]
pub enum Payload {
    Command { command: AnyCommand, request: Uuid, hash: [u8; 32] },
    Read,
}

/// How one attempt ended.
#[derive(Debug)]
pub enum AttemptEnd {
    /// A node responded, with its hint about the leader.
    Answered(CallResult, Option<NodeId>),
    ReadFailed(ReadFailed, Option<NodeId>),
    /// The node was not listening.
    Unreachable,
    /// The connection broke, or the attempt timed out.
    Silence,
}

/// The next step after an attempt: finish with an outcome, or retry at a given time.
#[derive(Debug, PartialEq)]
pub enum Next {
    Over(Outcome),
    AgainAt(u64),
}

/// An attempt to be sent.
#[derive(Debug)]
pub struct Attempt {
    pub node: NodeId,
    pub number: u32,
    /// The timeout sent to the node.
    pub timeout_ms: u64,
    /// The time at which the client stops waiting for a response.
    pub until: u64,
}

/// The deadline of a call and the timeout of each attempt, in microseconds.
#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    pub deadline: u64,
    pub attempt: u64,
    /// If true, the caller disconnects exactly at the deadline, with no grace period for a response in
    /// flight.
    pub hangs_up: bool,
}

#[derive(Debug)]
pub struct RetryState {
    /// The index of the operation in the history.
    pub operation: usize,
    pub payload: Payload,
    pub first_attempt: u32,
    timeouts: Timeouts,
    /// If true, the attempt number grows with every attempt, as in a program that does not use `okno-client`.
    counts_all: bool,
    /// The endpoint of the current attempt.
    endpoint: usize,
    core: retry::Course,
}

impl RetryState {
    /// Creates the retry state of a call. `jitter` seeds its backoff delays.
    pub fn new(
        operation: usize,
        payload: Payload,
        first_attempt: u32,
        timeouts: Timeouts,
        jitter: u64,
    ) -> Self {
        let limits = Limits {
            deadline: at(timeouts.deadline),
            attempt_timeout: at(timeouts.attempt),
            endpoint: None,
            once: false,
        };
        Self {
            operation,
            payload,
            first_attempt,
            timeouts,
            counts_all: false,
            endpoint: 0,
            core: retry::Course::new(limits, first_attempt, Some(jitter)).of_change(),
        }
    }

    /// Sets whether the attempt number grows with every attempt.
    pub fn counting_all(mut self, counts_all: bool) -> Self {
        self.counts_all = counts_all;
        self
    }

    /// Returns the number of attempts made.
    pub fn attempts(&self) -> u32 {
        self.core.attempts()
    }

    /// Starts an attempt. Returns `None` if the call is over; see [`Self::outcome`].
    pub fn attempt(&mut self, endpoints: &Endpoints, now: u64) -> Option<Attempt> {
        let attempt = self.core.begin(&endpoints.known, at(now))?;
        self.endpoint = attempt.endpoint;
        let until = now.saturating_add(us(attempt.patience));
        Some(Attempt {
            node: endpoints.nodes[attempt.endpoint],
            number: if self.counts_all {
                self.first_attempt + self.core.attempts() - 1
            } else {
                attempt.number
            },
            timeout_ms: us(attempt.timeout).div_ceil(1_000),
            until: if self.timeouts.hangs_up { until.min(self.timeouts.deadline) } else { until },
        })
    }

    /// Records that the current attempt's endpoint responded, along with its hint about the leader.
    pub fn heard(&self, endpoints: &Endpoints, leader: Option<NodeId>) {
        endpoints.known.learn(self.endpoint, endpoints.nodes[self.endpoint], leader.unwrap_or(0));
    }

    /// Records how the current attempt ended and returns the next step.
    pub fn settle(&mut self, ended: AttemptEnd, now: u64, endpoints: &Endpoints) -> Next {
        if let AttemptEnd::Answered(_, leader) | AttemptEnd::ReadFailed(_, leader) = &ended {
            self.heard(endpoints, *leader);
        }
        let (problem, source) = match ended {
            AttemptEnd::Answered(done @ CallResult::Done { .. }, _) => {
                return Next::Over(translate::outcome(done));
            }
            AttemptEnd::Answered(CallResult::Refused(refusal), _) => {
                let code = match refusal.class {
                    RefusalClass::InvalidArgument => Code::InvalidArgument,
                    RefusalClass::NotFound => Code::NotFound,
                    RefusalClass::FailedPrecondition => Code::FailedPrecondition,
                    RefusalClass::PermissionDenied => Code::PermissionDenied,
                };
                (Problem::local(code, &refusal.reason, ""), Said::ByNode)
            }
            AttemptEnd::Answered(CallResult::NotApplied { reason, retry_after_ms }, _) => {
                (not_applied(&reason, retry_after_ms), Said::ByNode)
            }
            AttemptEnd::Answered(CallResult::Unknown { reason }, _) => {
                let mut problem = Problem::local(Code::Aborted, "OUTCOME_UNKNOWN", "");
                problem.details.insert("cause".into(), reason);
                (problem, Said::ByNode)
            }
            AttemptEnd::ReadFailed(why, _) => (not_applied(why.reason, why.retry_after_ms), Said::ByNode),
            AttemptEnd::Unreachable => (Problem::local(Code::Unavailable, "UNREACHABLE", ""), Said::Unsent),
            AttemptEnd::Silence => (Problem::local(Code::DeadlineExceeded, "NO_ANSWER", ""), Said::Between),
        };
        let effect = match self.payload {
            Payload::Command { .. } => Effect::Mutates,
            Payload::Read => Effect::Reads,
        };
        match self.core.failed(Reading::new(problem, source, effect), &endpoints.known, at(now)) {
            retry::Next::Again(pause) => Next::AgainAt(now + us(pause)),
            retry::Next::Over => Next::Over(self.outcome()),
        }
    }

    pub fn outcome(&self) -> Outcome {
        match self.core.error(None) {
            CallError::Refused(problem) => Outcome::Refused(problem.reason),
            CallError::NotApplied(problem) => Outcome::NotApplied(problem.reason),
            CallError::Unknown(mut problem) => {
                Outcome::Unknown(problem.details.remove("cause").unwrap_or(problem.reason))
            }
        }
    }
}

fn not_applied(reason: &str, retry_after_ms: u64) -> Problem {
    let full = Cause::code_is_exhaustion(reason);
    let code = if full { Code::ResourceExhausted } else { Code::Unavailable };
    let retry_after = Some(Duration::from_millis(retry_after_ms));
    Problem { retry_after, ..Problem::local(code, reason, "") }
}
