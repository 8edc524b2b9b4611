//! The gateway's pure logic, without networking: converting a call into work, the wire format between
//! gateways, the retry policy and the caller's final result. Both the gateway and the simulator run it.

use crate::{
    call::{self, Answer, CallResult, Cause},
    codec::{self, CodecError, RecordKind},
    shard::{REQUEST_ID_EXPIRED, check_request_id},
    sys,
    work::{CallWork, SystemWork, Work, entity_key},
};
use bytes::Bytes;
use okno_cluster::{ForwardError, Limits, NodeId, api::Role, limits::ms};
use okno_domain::{
    entity::{Entity, EntityRef, Origin, Principal, Refusal, RefusalClass},
    registry::{AnyCommand, AnyReply, Kind, Registered},
    with_kind,
};
use okno_storage::commit::{EntityKey, PRINCIPAL_BYTES_MAX, Record, RequestKey, RequestRef, SystemOp};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The initial pause before retrying on the same leader.
const PAUSE_MS: u64 = 20;
/// Longest pause between attempts.
const PAUSE_MAX_MS: u64 = 200;
/// The upper limit on the remaining time that a forwarded call may claim.
const LEFT_MAX_MS: u64 = 600_000;
/// The upper limit on the time reserved for the leader's response to travel back. The reserve is otherwise a
/// twentieth of the remaining time.
const RESPONSE_RESERVE_MAX_MS: u64 = 50;

/// The retry state of one call. An attempt that is known not to have been applied is repeated with the same
/// attempt number. After an unknown outcome the number increases, and any later "not applied" is reported as
/// unknown.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetryState {
    /// The number of the next attempt.
    pub attempt: u32,
    unknown: Option<String>,
    leaderless_since: Option<u64>,
    leader_wait_ms: u64,
    /// The reason why the last attempt was not applied.
    last_cause: Option<Cause>,
    /// The number of pauses so far. Each is twice as long as the one before.
    pauses: u32,
}

/// The action to take after an attempt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// The call ends with this answer.
    End(Answer),
    /// Try again after this pause, or as soon as the role changes.
    Again { pause_ms: u64 },
}

impl RetryState {
    pub fn new(first_attempt: u32, limits: &Limits) -> Self {
        Self {
            attempt: first_attempt.max(1),
            unknown: None,
            leaderless_since: None,
            leader_wait_ms: ms(limits.leader_wait),
            last_cause: None,
            pauses: 0,
        }
    }

    /// Records the result of an attempt and decides whether to retry. `now` is monotonic time in
    /// milliseconds.
    pub fn on_attempt(&mut self, answer: Answer, now: u64) -> Step {
        if let Answer::NotApplied(cause) = &answer {
            self.last_cause = Some(*cause);
        }
        match answer {
            Answer::NotApplied(Cause::NoLeader) => {
                let since = *self.leaderless_since.get_or_insert(now);
                if now.saturating_sub(since) >= self.leader_wait_ms {
                    return Step::End(self.end(Answer::NotApplied(Cause::NoLeader)));
                }
            }
            Answer::NotApplied(Cause::EntityRebuilding | Cause::TimeBehind) => self.leaderless_since = None,
            // An earlier attempt may have been applied, and its record has expired.
            Answer::Refused(refusal) if refusal.reason == REQUEST_ID_EXPIRED && self.unknown.is_some() => {
                return Step::End(Answer::Unknown(REQUEST_ID_EXPIRED.into()));
            }
            // A leader on the previous release reports an expired request id as an unknown outcome. A retry
            // cannot learn more.
            Answer::Unknown(reason) if reason == REQUEST_ID_EXPIRED => {
                return Step::End(Answer::Unknown(reason));
            }
            Answer::Unknown(reason) => {
                self.leaderless_since = None;
                // This attempt may still arrive. A higher attempt number makes the leader commit any refusal
                // of the retry, so that this attempt cannot be executed after it.
                self.attempt = self.attempt.saturating_add(1);
                self.unknown = Some(reason);
            }
            other => return Step::End(self.end(other)),
        }
        let pause_ms = okno_backoff::delay_ms(PAUSE_MS, PAUSE_MAX_MS, self.pauses);
        self.pauses = self.pauses.saturating_add(1);
        Step::Again { pause_ms }
    }

    /// Records that this node's role has changed, so that the pauses start short again.
    pub const fn on_role_change(&mut self) {
        self.pauses = 0;
    }

    /// Returns the result of a call whose deadline passed between attempts. It reports the cause that delayed
    /// the call.
    pub fn expired(&self) -> Answer {
        self.end(Answer::NotApplied(self.last_cause.unwrap_or(Cause::DeadlinePassed)))
    }

    fn end(&self, answer: Answer) -> Answer {
        match (&self.unknown, answer) {
            (Some(reason), Answer::NotApplied(_)) => Answer::Unknown(reason.clone()),
            (_, answer) => answer,
        }
    }
}

/// The destination of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Destination {
    /// A shard on this node.
    Here,
    /// The leader's gateway.
    Leader(NodeId),
}

/// Chooses the destination of an attempt from this node's role. `Err` holds the result of an attempt that
/// fails immediately.
pub fn destination(role: Role, is_open: impl FnOnce() -> bool) -> Result<Destination, Answer> {
    match role {
        Role::Leader { ready: true } => Ok(Destination::Here),
        Role::Follower { leader: Some(leader) } => Ok(Destination::Leader(leader)),
        // A closed node never learns of a leader, so the caller should try another node at once.
        _ if !is_open() => Err(Answer::NotApplied(Cause::Closed)),
        Role::Follower { leader: None } | Role::Candidate | Role::Leader { ready: false } => {
            Err(Answer::NotApplied(Cause::NoLeader))
        }
    }
}

/// Returns true if a forwarded call should wait here. Followers forward as soon as they hear a new leader, which is
/// ready only after its first commit.
pub const fn is_about_to_lead(role: Role) -> bool {
    matches!(role, Role::Leader { ready: false })
}

/// Returns true if a node other than `former` is known to lead, so that waiting for a response from `former`
/// is pointless.
pub fn another_leads(role: Role, former: NodeId) -> bool {
    match role {
        Role::Follower { leader: Some(leader) } => leader != former,
        Role::Leader { ready } => ready,
        Role::Follower { leader: None } | Role::Candidate => false,
    }
}

/// Converts the result of forwarding an attempt to the leader into an [`Answer`].
pub fn forwarded(result: Result<Bytes, ForwardError>) -> Answer {
    match result {
        Ok(bytes) => codec::decode_wire(&bytes)
            .unwrap_or_else(|error| Answer::Unknown(format!("FORWARD_UNREADABLE: {error}"))),
        Err(ForwardError::NotSent) => Answer::NotApplied(Cause::NoLeader),
        Err(ForwardError::Unknown) => Answer::Unknown("FORWARD_LOST".into()),
    }
}

/// A call between two gateways, as sent.
#[derive(Serialize)]
struct WireOut<'a> {
    principal: &'a Principal,
    workstation: &'a str,
    request_id: Uuid,
    hash: &'a [u8; 32],
    attempt: u32,
    left_ms: u64,
    target: WireTarget<'a>,
}

#[derive(Serialize)]
enum WireTarget<'a> {
    Entity { key: &'a EntityKey, command: &'a AnyCommand },
    System { op: &'a SystemOp },
}

/// A call between two gateways, as received. Its fields must match those of [`WireOut`].
#[derive(Deserialize)]
pub struct WireIn {
    principal: Principal,
    workstation: String,
    request_id: Uuid,
    hash: [u8; 32],
    pub attempt: u32,
    left_ms: u64,
    target: WireInTarget,
}

#[derive(Deserialize)]
enum WireInTarget {
    Entity { key: EntityKey, command: AnyCommand },
    System { op: SystemOp },
}

/// Encodes a call for forwarding, in the format of the given feature level. The leader gets slightly less
/// time than `left_ms`, so that its response arrives while the sender still waits. If the call cannot be
/// forwarded, `Err` holds the result for the caller.
pub fn encode(work: &Work, level: u32, attempt: u32, left_ms: u64) -> Result<Bytes, Answer> {
    let (origin, target) = match work {
        Work::Call(call) => (&call.origin, WireTarget::Entity { key: &call.entity, command: &call.command }),
        Work::System(system) => (&system.origin, WireTarget::System { op: &system.op }),
        // Only callers' requests are forwarded.
        Work::Message(_) | Work::Timer(_) => return Err(Answer::NotApplied(Cause::Closed)),
    };
    let request = work.request().ok_or(Answer::NotApplied(Cause::Closed))?;
    let call = WireOut {
        principal: &origin.principal,
        workstation: &origin.workstation,
        request_id: request.key.id,
        hash: &request.hash,
        attempt,
        left_ms: left_ms - (left_ms / 20).min(RESPONSE_RESERVE_MAX_MS),
        target,
    };
    codec::encode_wire_at(level, &call).map_err(|why| Answer::Refused(call::unwritable(why, level)))
}

impl WireIn {
    /// Returns how long the call may wait for a leader that [`is_about_to_lead`]. Half of its time is left for the response,
    /// which would otherwise arrive too late to say "not applied".
    pub fn readiness_wait_ms(&self, limits: &Limits) -> u64 {
        ms(limits.vote).min(self.left_ms() / 2)
    }

    pub fn decode(payload: &[u8]) -> Result<Self, CodecError> {
        codec::decode_wire(payload)
    }

    /// Returns how much longer the sender waits, in milliseconds.
    pub fn left_ms(&self) -> u64 {
        self.left_ms.min(LEFT_MAX_MS)
    }

    /// Converts the call into work that must start by `expires_ms`.
    pub fn into_work(self, expires_ms: u64) -> Result<Work, Box<Refusal>> {
        let origin = Origin { principal: self.principal, workstation: self.workstation };
        let request = request(&origin, self.request_id, self.hash)?;
        Ok(match self.target {
            WireInTarget::Entity { key, command } => Work::Call(CallWork {
                decided: Default::default(),
                entity: key,
                origin,
                request,
                command,
                expires_ms,
            }),
            WireInTarget::System { op } => {
                let entity = sys::key_of(&op);
                Work::System(SystemWork { entity, op, origin, request: Some(request), expires_ms })
            }
        })
    }
}

/// Validates a caller's command and converts it into work.
pub fn call_work(
    origin: Origin,
    (request_id, hash): (Uuid, [u8; 32]),
    target: &EntityRef,
    command: AnyCommand,
    expires_ms: u64,
) -> Result<Work, Box<Refusal>> {
    let entity = entity_key(target).map_err(|_| {
        Box::new(call::with_detail(
            call::refusal(
                RefusalClass::InvalidArgument,
                "ENTITY_ID_MALFORMED",
                "Идентификатор объекта указан неверно",
                "The id of the entity is malformed",
            ),
            "id",
            target.id.chars().take(128).collect::<String>(),
        ))
    })?;
    let request = request(&origin, request_id, hash)?;
    Ok(Work::Call(CallWork { decided: Default::default(), entity, origin, request, command, expires_ms }))
}

/// Builds the request's identity, after the checks that need no state: the id format and the name lengths.
pub fn request(origin: &Origin, id: Uuid, hash: [u8; 32]) -> Result<RequestRef, Box<Refusal>> {
    check_request_id(id).map_err(Box::new)?;
    let principal = crate::cell::principal_text(origin);
    if principal.len() > PRINCIPAL_BYTES_MAX || origin.workstation.len() > PRINCIPAL_BYTES_MAX {
        return Err(Box::new(call::refusal(
            RefusalClass::InvalidArgument,
            "CALLER_NAME_TOO_LONG",
            "Имя вызывающего или рабочего места слишком длинное",
            "The name of the caller or of the workstation is too long",
        )));
    }
    Ok(RequestRef { key: RequestKey { id, principal }, hash })
}

/// Decodes a stored reply that is a refusal. Returns `None` for any other reply.
pub fn refusal_in(record: &Record) -> Option<Result<Refusal, String>> {
    (record.tag.kind == RecordKind::Refusal.number()).then(|| {
        codec::decode(RecordKind::Refusal, record).map_err(|error| format!("REPLY_UNREADABLE: {error}"))
    })
}

/// Converts an internal [`Answer`] into the caller's result.
pub fn result(kind: Kind, answer: Answer) -> CallResult {
    match answer {
        Answer::Done { reply: Some(record), index } => match refusal_in(&record) {
            Some(Ok(refusal)) => CallResult::Refused(refusal),
            Some(Err(reason)) => CallResult::Unknown { reason },
            None => match reply(kind, &record) {
                Ok(reply) => CallResult::Done { reply, index },
                Err(error) => CallResult::Unknown { reason: format!("REPLY_UNREADABLE: {error}") },
            },
        },
        Answer::Refused(refusal) => CallResult::Refused(refusal),
        Answer::Quarantined(reason) => CallResult::Refused(call::quarantined(&reason)),
        Answer::NotApplied(cause) => {
            CallResult::NotApplied { reason: cause.code().into(), retry_after_ms: cause.retry_after_ms() }
        }
        Answer::Unknown(reason) => CallResult::Unknown { reason },
        // A call always has a reply and never consumes a message or timer.
        Answer::Done { reply: None, .. } | Answer::Gone => {
            CallResult::Unknown { reason: "OUTCOME_LOST".into() }
        }
    }
}

fn reply(kind: Kind, record: &Record) -> Result<AnyReply, CodecError> {
    with_kind!(kind, E => {
        codec::decode::<<E as Entity>::Reply>(RecordKind::Reply(kind), record).map(<E as Registered>::reply_into)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_outcome_increments_the_attempt_and_affects_later_results() {
        let mut retry = RetryState::new(1, &Limits::default());
        assert_eq!(retry.on_attempt(Answer::NotApplied(Cause::NoLeader), 10), Step::Again { pause_ms: 20 });
        assert_eq!(retry.attempt, 1, "what did not happen is asked again under the same number");
        assert_eq!(
            retry.on_attempt(Answer::Unknown("LEADERSHIP_LOST".into()), 20),
            Step::Again { pause_ms: 40 }
        );
        assert_eq!(retry.attempt, 2);
        let end = retry.on_attempt(Answer::NotApplied(Cause::Overloaded), 30);
        assert_eq!(end, Step::End(Answer::Unknown("LEADERSHIP_LOST".into())));
        assert_eq!(retry.expired(), Answer::Unknown("LEADERSHIP_LOST".into()));
    }

    #[test]
    fn a_timeout_reports_what_it_waited_for() {
        let mut retry = RetryState::new(1, &Limits::default());
        assert_eq!(retry.expired(), Answer::NotApplied(Cause::DeadlinePassed));
        assert!(matches!(retry.on_attempt(Answer::NotApplied(Cause::NoLeader), 10), Step::Again { .. }));
        assert_eq!(retry.expired(), Answer::NotApplied(Cause::NoLeader));
    }

    /// Between two attempts of one call, the clocks advance by more than the request retention period.
    #[test]
    fn a_request_id_that_expires_in_flight_settles_nothing() {
        let refusal = crate::call::refusal(
            okno_domain::entity::RefusalClass::FailedPrecondition,
            REQUEST_ID_EXPIRED,
            "",
            "",
        );
        let too_old = || Answer::Refused(refusal.clone());
        assert_eq!(RetryState::new(1, &Limits::default()).on_attempt(too_old(), 10), Step::End(too_old()));
        let mut retry = RetryState::new(1, &Limits::default());
        assert!(matches!(
            retry.on_attempt(Answer::Unknown("LEADERSHIP_LOST".into()), 10),
            Step::Again { .. }
        ));
        assert_eq!(retry.on_attempt(too_old(), 20), Step::End(Answer::Unknown(REQUEST_ID_EXPIRED.into())));
    }

    #[test]
    fn a_call_that_waits_for_a_new_leader_keeps_time_to_say_not_applied() {
        let wait_ms = |left_ms| {
            let wire = WireIn {
                principal: Principal { kind: "admin".into(), id: "root".into() },
                workstation: String::new(),
                request_id: Uuid::nil(),
                hash: [0; 32],
                attempt: 1,
                left_ms,
                target: WireInTarget::System { op: SystemOp::Time },
            };
            wire.readiness_wait_ms(&Limits::default())
        };
        assert_eq!([100, 30_000].map(wait_ms), [50, 500]);
    }

    #[test]
    fn nobody_waits_for_a_leader_for_ever() {
        let mut retry = RetryState::new(0, &Limits::default());
        let no_leader = || Answer::NotApplied(Cause::NoLeader);
        assert!(matches!(retry.on_attempt(no_leader(), 1_000), Step::Again { .. }));
        assert!(matches!(retry.on_attempt(no_leader(), 4_999), Step::Again { .. }));
        assert_eq!(retry.on_attempt(no_leader(), 5_000), Step::End(no_leader()));
        assert_eq!(retry.on_attempt(Answer::Unknown(REQUEST_ID_EXPIRED.into()), 5_001), {
            Step::End(Answer::Unknown(REQUEST_ID_EXPIRED.into()))
        });
    }
}
