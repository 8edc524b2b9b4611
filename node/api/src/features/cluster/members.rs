//! Membership changes for `okno.v1.ClusterService`. The leader makes one change at a time and responds once
//! it is in effect. A change that has already been made succeeds, so it is safe to repeat a call, even after
//! an unknown outcome.
//!
//! Any node accepts the call. A follower forwards it to the leader on the caller's behalf and relays the
//! result. The leader checks the caller's kind again and never forwards a change.

use crate::{
    call::NodeWrite,
    failure::{Failure, Result},
};
use bytes::Bytes;
use okno_cluster::{
    ChangeError, ClusterHandle, ForwardError, MembersChanged, NodeId, QuorumPlan,
    api::{Proposer, Role},
    core::clock::REPORT_TTL_MS,
    limits::ms,
    settings::GOSSIP_EVERY,
};
use okno_domain::{
    entity::{Principal, Refusal, RefusalClass},
    level,
};
use okno_infra::identity::Kind;
use okno_proto::{address::Address, v1};
use okno_runtime::{
    codec::{self, WIRE_FORM_MEMBERS},
    sys::level_unsupported,
};
use okno_storage::members::{MemberChange, MemberRefusal, MemberRole};
use prost::Message;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// The suggested retry delay when a change cannot be accepted now.
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// The time limit for probing a member's new address. It is short because the result is only advisory.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// A membership change that a follower forwards to the leader.
#[derive(Debug, Serialize, Deserialize)]
struct ChangeRequest {
    by: Principal,
    step: Step,
    dry_run: bool,
}

#[derive(Debug, Serialize, Deserialize)]
enum Step {
    Add { node_id: u64, address: String },
    Promote { node_id: u64 },
    Remove { node_id: u64 },
    Move { addresses: BTreeMap<u64, String> },
}

/// The leader's response to a forwarded membership change.
#[derive(Debug, Serialize, Deserialize)]
enum ChangeResponse {
    /// The change succeeded. The bytes are an encoded `okno.v1.MemberChange`.
    Changed(Vec<u8>),
    Refused(Refusal),
    NotApplied {
        reason: String,
        detail: String,
    },
    Unknown {
        reason: String,
    },
}

/// Validates and normalizes a peer address that a user typed, so that an invalid one is refused locally.
pub fn address(text: &str) -> Result<String> {
    let checked = Address::for_others(text);
    checked.map(String::from).map_err(|error| failure(ChangeError::Address(error)))
}

/// Performs one membership change, or only reports its effect if `dry_run` is set. A follower forwards it to
/// the leader.
pub async fn change(call: &NodeWrite, change: MemberChange, dry_run: bool) -> Result<v1::MemberChange> {
    crate::blobs::members::check(call, &change).await?;
    let caller = call.caller();
    let by = Principal { kind: caller.kind.name().to_owned(), id: caller.id.to_string() };
    match call.node.cluster.role().role {
        Role::Follower { leader: Some(leader) } => {
            // Below the feature level that introduced address moves, the leader's binary may be unable to
            // decode one, so refuse it here.
            let (level, needs) = (call.node.cluster.status().level, change.level());
            if matches!(change, MemberChange::Move { .. }) && level < needs {
                return Err(failure(ChangeError::LevelLow { level, needs }));
            }
            let request = ChangeRequest { by, step: step(change), dry_run };
            let payload = encode(&request)?;
            match call.node.cluster.forward(leader, payload, call.context.deadline).await {
                Ok(response) => decode_response(&response),
                Err(ForwardError::NotSent) => Err(Failure::not_applied(
                    "NO_LEADER",
                    RETRY_DELAY,
                    format!("node {leader} cannot be reached"),
                )),
                Err(ForwardError::Unknown) => Err(Failure::Unknown { reason: "OUTCOME_UNKNOWN".into() }),
            }
        }
        _ => execute(&call.node.cluster, &by, change, dry_run).await,
    }
}

/// Performs a change that the node `from` has forwarded, and returns the encoded response. `payload` excludes
/// the leading format byte.
pub async fn execute_forwarded(cluster: &ClusterHandle, from: NodeId, payload: &[u8]) -> Bytes {
    let outcome = match codec::decode_wire::<ChangeRequest>(payload) {
        Ok(ChangeRequest { by, .. }) if by.kind != Kind::Admin.name() => Err(Failure::Refused(denied())),
        Ok(ChangeRequest { by, step, dry_run }) => execute(cluster, &by, from_step(step), dry_run).await,
        Err(error) => {
            tracing::warn!(from, %error, "a change of members that a node was asked for cannot be read");
            Err(Failure::not_applied("NODE_CLOSED", RETRY_DELAY, "the leader cannot read the change"))
        }
    };
    // Encoding cannot fail, because a response is far below the size limit. An empty response would be read
    // as an unknown outcome.
    codec::encode_wire(&to_response(outcome)).unwrap_or_default()
}

fn encode(request: &ChangeRequest) -> Result<Bytes> {
    let body = codec::encode_wire(request);
    let body = body.ok_or_else(|| Failure::field("address", "слишком длинный", "it is too long"))?;
    Ok([&[WIRE_FORM_MEMBERS], body.as_ref()].concat().into())
}

fn to_response(outcome: Result<v1::MemberChange>) -> ChangeResponse {
    match outcome {
        Ok(changed) => ChangeResponse::Changed(changed.encode_to_vec()),
        Err(Failure::Refused(refusal)) => ChangeResponse::Refused(refusal),
        Err(Failure::NotApplied { reason, detail, .. }) => ChangeResponse::NotApplied { reason, detail },
        Err(other) => ChangeResponse::Unknown { reason: other.reason().to_owned() },
    }
}

fn decode_response(response: &[u8]) -> Result<v1::MemberChange> {
    let unknown = || Failure::Unknown { reason: "OUTCOME_UNKNOWN".into() };
    match codec::decode_wire::<ChangeResponse>(response).map_err(|_| unknown())? {
        ChangeResponse::Changed(changed) => v1::MemberChange::decode(&*changed).map_err(|_| unknown()),
        ChangeResponse::Refused(refusal) => Err(Failure::Refused(refusal)),
        ChangeResponse::NotApplied { reason, detail } => {
            Err(Failure::not_applied(&reason, RETRY_DELAY, detail))
        }
        ChangeResponse::Unknown { reason } => Err(Failure::Unknown { reason }),
    }
}

fn step(change: MemberChange) -> Step {
    match change {
        // The incarnation is omitted: the leader learns it from the handshake, and a caller must not choose
        // it.
        MemberChange::AddLearner { node_id, peer_address, .. } => {
            Step::Add { node_id, address: peer_address }
        }
        MemberChange::Promote { node_id } => Step::Promote { node_id },
        MemberChange::Remove { node_id } => Step::Remove { node_id },
        MemberChange::Move { addresses, .. } => Step::Move { addresses },
    }
}

fn from_step(step: Step) -> MemberChange {
    match step {
        Step::Add { node_id, address } => {
            MemberChange::AddLearner { node_id, peer_address: address, incarnation: None }
        }
        Step::Promote { node_id } => MemberChange::Promote { node_id },
        Step::Remove { node_id } => MemberChange::Remove { node_id },
        Step::Move { addresses } => MemberChange::Move { addresses, term: 0 },
    }
}

fn denied() -> Refusal {
    Refusal {
        class: RefusalClass::PermissionDenied,
        reason: "METHOD_NOT_ALLOWED".into(),
        text_ru: "Состав кластера меняет только администратор".into(),
        text_en: "only an administrator changes the members".into(),
        details: Default::default(),
    }
}

async fn execute(
    cluster: &ClusterHandle,
    by: &Principal,
    change: MemberChange,
    dry_run: bool,
) -> Result<v1::MemberChange> {
    let served_by = cluster.status().node_id;
    // Only the leader's view is current enough to report that the change has already been made.
    if cluster.role().leading_term().is_some() && is_applied(cluster, &change) {
        return Ok(v1::MemberChange {
            before: Some(current_quorum(cluster)),
            after: Some(current_quorum(cluster)),
            index: 0,
            already: true,
            served_by,
            absent: String::new(),
        });
    }
    if let MemberChange::Remove { node_id } = change {
        expect_quorum_without(cluster, node_id).await.map_err(failure)?;
    }
    let MembersChanged { index, plan } =
        cluster.change_members(change.clone(), dry_run).await.map_err(failure)?;
    if index.is_some() {
        tracing::info!(?change, by = by.id, "the members were changed by an administrator");
    }
    // The change has been made, so the probe must be short enough for the response to arrive before the
    // caller's deadline.
    let absent = unreachable_members(cluster, &change).await;
    Ok(v1::MemberChange {
        before: Some(quorum(&plan.before)),
        after: Some(quorum(&plan.after)),
        index: index.unwrap_or_default(),
        already: false,
        served_by,
        absent,
    })
}

/// Fails unless a quorum of the remaining voters is heard after this call began, and can be reached. Raft's own check still
/// counts a voter that has just stopped, and a removal cannot be undone.
async fn expect_quorum_without(cluster: &ClusterHandle, node_id: NodeId) -> Result<(), ChangeError> {
    let began = Instant::now();
    loop {
        let mut plan = match cluster.change_members(MemberChange::Remove { node_id }, true).await {
            // The next leader makes this check.
            Err(ChangeError::Leads) => return Ok(()),
            planned => planned?.plan,
        };
        let (waited_ms, members) = (ms(began.elapsed()), cluster.status().members);
        let heard =
            cluster.alarms().into_iter().filter(|report| report.age_ms < waited_ms).map(|report| report.node);
        let reached = heard.filter(|id| members.iter().any(|member| member.id == *id && member.connected));
        plan.after.healthy = reached.filter(|id| plan.after.voters.contains(id)).count();
        if plan.after.healthy >= plan.after.quorum || plan.after.voters == plan.before.voters {
            return Ok(());
        }
        if waited_ms > REPORT_TTL_MS {
            return Err(ChangeError::QuorumWouldBeLost(Box::new(plan)));
        }
        tokio::time::sleep(GOSSIP_EVERY / 4).await;
    }
}

/// Probes the addresses that a change adds or moves, and describes those that are unreachable. Returns an
/// empty string if all respond.
async fn unreachable_members(cluster: &ClusterHandle, change: &MemberChange) -> String {
    let named: Vec<(u64, &String)> = match change {
        MemberChange::AddLearner { node_id, peer_address, .. } => vec![(*node_id, peer_address)],
        MemberChange::Move { addresses, .. } => addresses.iter().map(|(id, at)| (*id, at)).collect(),
        MemberChange::Promote { .. } | MemberChange::Remove { .. } => Vec::new(),
    };
    let probes = named.into_iter().map(async |(node, address)| {
        let probe = tokio::time::timeout(PROBE_TIMEOUT, cluster.probe_address(node, address)).await;
        let why =
            probe.unwrap_or_else(|_| Some("nobody is there, or a firewall lets nothing through".into()))?;
        Some(format!("node {node} does not answer at {address}: {why}"))
    });
    futures::future::join_all(probes).await.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

/// Returns true if the change is already reflected in this node's applied state.
fn is_applied(cluster: &ClusterHandle, change: &MemberChange) -> bool {
    let table = cluster.members();
    match change {
        MemberChange::AddLearner { node_id, peer_address, .. } => {
            table.get(*node_id).is_some_and(|m| m.peer_address == *peer_address)
        }
        MemberChange::Promote { node_id } => table.get(*node_id).is_some_and(|m| m.role == MemberRole::Voter),
        MemberChange::Remove { node_id } => table.is_removed(*node_id),
        MemberChange::Move { addresses, .. } => {
            addresses.iter().all(|(id, at)| table.get(*id).is_some_and(|m| m.peer_address == *at))
        }
    }
}

fn current_quorum(cluster: &ClusterHandle) -> v1::Quorum {
    let table = cluster.members();
    let voters: Vec<u64> = table.voters().collect();
    v1::Quorum { votes: number(voters.len() / 2 + 1), voters, learners: table.learners().collect(), able: 0 }
}

fn quorum(plan: &QuorumPlan) -> v1::Quorum {
    v1::Quorum {
        voters: plan.voters.clone(),
        learners: plan.learners.clone(),
        votes: number(plan.quorum),
        able: number(plan.healthy),
    }
}

fn number(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

fn failure(error: ChangeError) -> Failure {
    let text = error.to_string();
    let refused = |reason, ru: &str| {
        Failure::refused(RefusalClass::FailedPrecondition, reason, &format!("{ru}: {text}"), &text)
    };
    match &error {
        ChangeError::NotLeader { .. } | ChangeError::Leads => {
            Failure::not_applied("NOT_LEADER", RETRY_DELAY, text)
        }
        ChangeError::NotReady | ChangeError::Transferring | ChangeError::NotApplied => {
            Failure::not_applied("MEMBER_CHANGE_LATER", RETRY_DELAY, text)
        }
        ChangeError::InFlight => Failure::not_applied("MEMBER_CHANGE_IN_FLIGHT", RETRY_DELAY, text),
        ChangeError::Closed => Failure::not_applied("NODE_CLOSED", RETRY_DELAY, text),
        ChangeError::OutcomeUnknown => Failure::Unknown { reason: "OUTCOME_UNKNOWN".into() },
        ChangeError::QuorumWouldBeLost(_) => {
            refused("QUORUM_WOULD_BE_LOST", "Без этого узла кластер потеряет кворум")
        }
        ChangeError::LearnerBehind { .. } => refused("LEARNER_BEHIND", "Узел ещё не догнал кластер"),
        ChangeError::LevelLow { level, needs } => Failure::Refused(level::too_low(*level, *needs)),
        ChangeError::LevelUnsupported { node, level, needs } => {
            let who = match level {
                Some(level) => format!("node {node}: level {level}"),
                None => format!("node {node}: not connected"),
            };
            Failure::Refused(level_unsupported(*needs, &who))
        }
        ChangeError::Address(_) => refused("MEMBER_INVALID", "Узел указан неверно"),
        ChangeError::Refused(why) => match why {
            MemberRefusal::IdUsed(_) => refused("MEMBER_ID_USED", "Номер узла уже использован"),
            MemberRefusal::Already(_) | MemberRefusal::Voter(_) => {
                refused("MEMBER_ALREADY", "Узел уже состоит в кластере")
            }
            MemberRefusal::Unknown(_) => refused("MEMBER_UNKNOWN", "Узел не состоит в кластере"),
            MemberRefusal::LastVoter(_) => {
                refused("QUORUM_WOULD_BE_LOST", "Без этого узла кластер потеряет кворум")
            }
            MemberRefusal::AddressTaken(_) => refused("MEMBER_ADDRESS_TAKEN", "Адрес занят другим узлом"),
            MemberRefusal::IdZero | MemberRefusal::Address => {
                refused("MEMBER_INVALID", "Узел указан неверно")
            }
            MemberRefusal::Full => refused("MEMBERS_FULL", "В кластере больше нет места"),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_change_outcome_is_forwarded_unchanged() {
        let changed = v1::MemberChange { index: 7, served_by: 2, ..v1::MemberChange::default() };
        let outcomes = [
            Ok(changed),
            Err(address("node4").expect_err("it has no port")),
            Err(failure(ChangeError::LearnerBehind { node: 4, behind: 2_000 })),
            Err(failure(ChangeError::LevelLow { level: 1, needs: 2 })),
            Err(failure(ChangeError::LevelUnsupported { node: 4, level: Some(1), needs: 2 })),
            Err(failure(ChangeError::NotLeader { leader: None })),
            Err(failure(ChangeError::InFlight)),
            Err(failure(ChangeError::OutcomeUnknown)),
        ];
        for outcome in outcomes {
            let response = codec::encode_wire(&to_response(outcome.clone())).expect("small");
            assert_eq!(decode_response(&response), outcome);
        }
        let unknown = Err(Failure::Unknown { reason: "OUTCOME_UNKNOWN".into() });
        assert_eq!(decode_response(b""), unknown);
        assert_eq!(decode_response(&[9, 9]), unknown);
    }

    #[test]
    fn every_member_change_step_is_forwarded_unchanged() {
        for change in [
            MemberChange::AddLearner { node_id: 4, peer_address: "node4:7401".into(), incarnation: None },
            MemberChange::Promote { node_id: 4 },
            MemberChange::Remove { node_id: 3 },
            MemberChange::Move { addresses: [(3, "new3:7401".into())].into(), term: 0 },
        ] {
            let by = Principal { kind: "admin".into(), id: "root".into() };
            let payload =
                encode(&ChangeRequest { by, step: step(change.clone()), dry_run: true }).expect("small");
            let rest = payload.strip_prefix(&[WIRE_FORM_MEMBERS]).expect("its form");
            let request = codec::decode_wire::<ChangeRequest>(rest).expect("as it was encoded");
            assert!(request.dry_run && request.by.id == "root");
            assert_eq!(from_step(request.step), change);
        }
    }
}
