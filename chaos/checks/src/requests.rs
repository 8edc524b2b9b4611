//! Determines the outcome of each request across all calls that used its id. A request must have at most one
//! effect, get the same response every time, and never get a response that contradicts an earlier one.
//!
//! An operation is one call, and a request is identified by its id. A client may retry with the same id after
//! giving up, or even after succeeding. A request's calls yield at most one successful [`Effect`] for the
//! linearizability check, spanning from the start of the first call that may have caused it to the first
//! definite response. Every contradiction is a violation.

use crate::history::{Call, Entity, History, Operation, Outcome, RequestId};
use std::collections::BTreeMap;

/// The refusals issued before a request reaches its entity. No entity model can predict them, and the cluster
/// does not remember them.
const EARLY_REFUSALS: [&str; 4] =
    ["ENTITY_QUARANTINED", "REQUEST_ID_AHEAD", "REQUEST_ID_EXPIRED", "CALLER_NAME_TOO_LONG"];

/// An effect that a request had, or may have had, on an entity.
#[derive(Debug, Clone)]
pub struct Effect<'a> {
    pub operation: &'a Operation,
    pub begun: u64,
    /// The time of the first definite response, or `None` if the effect may still happen later or never.
    pub ended: Option<u64>,
    pub outcome: Option<&'a Outcome>,
    /// True if one of the request's calls ended with an unknown outcome before the definite response.
    pub doubtful: bool,
}

impl<'a> Effect<'a> {
    pub fn entity(&self) -> &'a Entity {
        &self.operation.entity
    }

    pub fn call(&self) -> &'a Call {
        &self.operation.call
    }

    /// Returns the log index that the cluster reported, or 0 if there is none.
    pub fn index(&self) -> u64 {
        match self.outcome {
            Some(Outcome::Done { index, .. }) => *index,
            _ => 0,
        }
    }

    pub fn is_done(&self) -> bool {
        matches!(self.outcome, Some(Outcome::Done { .. }))
    }

    /// Returns true if the request took effect or may have.
    pub fn may_have_happened(&self) -> bool {
        self.outcome.is_none() || self.is_done()
    }
}

/// The result of grouping a history's calls by request.
#[derive(Debug, Default)]
pub struct Requests<'a> {
    /// The effects of all requests, in no particular order.
    pub effects: Vec<Effect<'a>>,
    /// Descriptions of responses to one request that contradict each other.
    pub contradictions: Vec<String>,
    /// The number of requests that were sent in more than one call.
    pub retried: usize,
    /// The number of requests whose unknown outcome was resolved by a later response.
    pub resolved: usize,
}

/// Groups a history's operations by request, and determines each request's effect.
pub fn group(history: &History) -> Requests<'_> {
    let mut found = Requests::default();
    let mut calls: BTreeMap<(u32, RequestId), Vec<&Operation>> = BTreeMap::new();
    for operation in &history.operations {
        match (&operation.call, operation.request) {
            (Call::ReuseRequest, _) => found.must_be_refused(operation, "REQUEST_ID_REUSED"),
            (Call::MalformedRequest, _) => found.must_be_refused(operation, "REQUEST_ID_MALFORMED"),
            (call, _) if call.reads() => found.read(operation),
            (_, Some(request)) => calls.entry((operation.client, request)).or_default().push(operation),
            (_, None) => found.contradictions.push(format!("{} has no request id", show(operation))),
        }
    }
    for calls in calls.values() {
        found.request(calls);
    }
    found
}

fn show(operation: &Operation) -> String {
    let request = operation.request.map_or_else(String::new, |request| format!(" request {request}"));
    format!("client {}{request}, {}: {:?}", operation.client, operation.entity, operation.call)
}

impl<'a> Requests<'a> {
    fn must_be_refused(&mut self, operation: &Operation, reason: &str) {
        let wrong = |outcome: &Outcome| match outcome {
            // The only other allowed refusal is an expired id, which a clock step can cause. A deposed leader
            // must not refuse based on its own view of time or quarantines.
            Outcome::Refused(seen) => seen != reason && seen != "REQUEST_ID_EXPIRED",
            Outcome::Done { .. } => true,
            Outcome::NotApplied(_) | Outcome::Unknown(_) => false,
        };
        let late = operation.late.iter().map(|late| &late.outcome);
        if let Some(outcome) = std::iter::once(&operation.outcome).chain(late).find(|outcome| wrong(outcome))
        {
            self.contradictions.push(format!("{} must be {reason} and is {outcome:?}", show(operation)));
        }
    }

    fn read(&mut self, operation: &'a Operation) {
        if let (Outcome::Done { .. }, Some(ended)) = (&operation.outcome, operation.ended) {
            self.effects.push(Effect {
                operation,
                begun: operation.begun,
                ended: Some(ended),
                outcome: Some(&operation.outcome),
                doubtful: false,
            });
        }
    }

    /// Processes all calls of one request, given in order of their start.
    fn request(&mut self, calls: &[&'a Operation]) {
        self.retried += usize::from(calls.len() > 1);
        let mut done: Option<&'a Outcome> = None;
        let mut open: Option<Effect<'a>> = None;
        let mut first_success: Option<Effect<'a>> = None;
        // For each refusal reason, the start time of the first call refused with it. The cluster stores the
        // refusal of a retried attempt, and nodes retry by themselves, so a later call may get the same
        // refusal even after the entity has changed.
        let mut refused: BTreeMap<&str, u64> = BTreeMap::new();
        for call in calls.iter().copied() {
            if call.call != calls[0].call || call.entity != calls[0].entity {
                self.contradictions.push(format!("{} goes on as {}", show(calls[0]), show(call)));
            }
            let answered = call.ended.filter(|_| !matches!(call.outcome, Outcome::Unknown(_)));
            let own = answered.map(|at| (at, &call.outcome));
            let late = call.late.iter().map(|late| (late.at, &late.outcome));
            for (_, outcome) in own.into_iter().chain(late.clone()) {
                if matches!(outcome, Outcome::Done { .. }) {
                    if done.is_some_and(|before| before != outcome) {
                        self.contradictions.push(format!("{} is told {done:?} and {outcome:?}", show(call)));
                    }
                    done = Some(outcome);
                }
            }
            match &call.outcome {
                Outcome::Refused(reason) => {
                    if let Some(done) = done {
                        let refused = format!("{} is refused as {reason}", show(call));
                        self.contradictions.push(format!("{refused} and told {done:?}"));
                    }
                    // No attempt of this call can take effect any more, but a later call may be decided
                    // afresh.
                    let before = open.take();
                    if !EARLY_REFUSALS.contains(&reason.as_str()) {
                        self.resolved += usize::from(before.is_some());
                        let begun = before.as_ref().map_or(call.begun, |before| before.begun);
                        let begun = *refused.entry(reason).or_insert(begun);
                        self.effects.push(Effect {
                            operation: call,
                            begun,
                            ended: call.ended,
                            outcome: Some(&call.outcome),
                            doubtful: before.is_some(),
                        });
                    }
                }
                Outcome::NotApplied(reason) => {
                    if let Some(late) =
                        call.late.iter().find(|late| matches!(late.outcome, Outcome::Done { .. }))
                    {
                        let answered = format!("{} is not applied ({reason})", show(call));
                        self.contradictions.push(format!("{answered} and told {:?}", late.outcome));
                    }
                }
                Outcome::Done { .. } | Outcome::Unknown(_) => {
                    let effect = open.get_or_insert(Effect {
                        operation: call,
                        begun: call.begun,
                        ended: None,
                        outcome: None,
                        doubtful: false,
                    });
                    let answer = own
                        .into_iter()
                        .chain(late)
                        .filter(|(_, outcome)| matches!(outcome, Outcome::Done { .. }))
                        .min_by_key(|(at, _)| *at);
                    match answer {
                        Some((at, outcome)) => {
                            self.resolved += usize::from(effect.doubtful || call.ended != Some(at));
                            effect.ended = Some(at);
                            effect.outcome = Some(outcome);
                            let answered = open.take();
                            if first_success.is_none() {
                                first_success = answered;
                            }
                        }
                        None => effect.doubtful = true,
                    }
                }
            }
        }
        match first_success {
            // Calls after the first success add nothing.
            Some(effect) => self.effects.push(effect),
            None => self.effects.extend(open),
        }
    }
}
