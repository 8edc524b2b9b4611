//! Handlers of `okno.v1.ClusterService`, with which administrators inspect and manage the cluster (R-O1).

pub(crate) mod leader_transfers;
pub mod members;
pub mod notices;

use self::leader_transfers::LeaderTransfers;
use super::history::describe_system;
use crate::{
    call::{NodeCall, NodeRead, NodeWrite},
    failure::{Failure, Language, Result},
    journal_stream::stopping,
    node_backend::NodeBackend,
    rpc::Routes,
    wire::{actor, required, timestamp},
};
use futures::Stream;
use okno_cluster::{
    ClusterStatus, MemberStatus, NodePhase, TransferError,
    api::{Proposer, Role},
};
use okno_domain::entity::RefusalClass;
use okno_infra::alarms::kinds;
use okno_proto::v1::{self, watch_notices_response::Update};
use okno_runtime::{query::SystemHistoryEntry, shard::check_request_id, sys::level_unsupported};
use okno_storage::{
    commit::{EntityKey, SystemOp},
    members::MemberChange,
};
use std::{
    pin::Pin,
    sync::Arc,
    time::{Duration, SystemTime},
};
use tokio::sync::{broadcast::error::RecvError, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// The default and maximum page size of the system event list.
const EVENTS_PAGE: (u32, u32) = (50, 200);
/// The maximum number of notices queued for one client.
const QUEUE_MAX: usize = 64;
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// The time after which a client that reads nothing is treated as disconnected.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

fn member(status: &ClusterStatus, member: &MemberStatus) -> v1::Member {
    v1::Member {
        node_id: member.id,
        address: member.address.clone(),
        connected: member.connected,
        match_index: member.match_index.unwrap_or_default(),
        clock_offset_ms: member.clock_offset_ms.unwrap_or_default(),
        leader: status.leader == Some(member.id),
        self_: member.id == status.node_id,
        feature_level: member.feature_level.unwrap_or_default(),
        learner: member.learner,
    }
}

fn status_response(
    status: &ClusterStatus,
    started_at: SystemTime,
    snapshot: Option<String>,
) -> v1::GetStatusResponse {
    let (reason, remedy) = match &status.phase {
        NodePhase::Quarantined { reason, remedy } => (reason.clone(), remedy.clone()),
        NodePhase::Pinning { .. } => {
            status.phase.waiting_for().map(|(why, remedy)| (why, remedy.to_owned())).unwrap_or_default()
        }
        NodePhase::Starting | NodePhase::Serving | NodePhase::Closed { .. } | NodePhase::Stopping => {
            (status.alarms.join("; "), String::new())
        }
    };
    let phase = match &status.phase {
        NodePhase::Starting | NodePhase::Closed { .. } => v1::NodePhase::Starting,
        NodePhase::Pinning { .. } => v1::NodePhase::Pinning,
        NodePhase::Serving => v1::NodePhase::Serving,
        NodePhase::Quarantined { .. } => v1::NodePhase::Quarantined,
        NodePhase::Stopping => v1::NodePhase::Stopping,
    };
    let role = match status.role {
        Role::Follower { .. } => v1::MemberRole::Follower,
        Role::Candidate => v1::MemberRole::Candidate,
        Role::Leader { .. } => v1::MemberRole::Leader,
    };
    v1::GetStatusResponse {
        node_id: status.node_id,
        cluster: status.cluster.to_string(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        phase: phase.into(),
        reason,
        remedy,
        term: status.term,
        leader: status.leader.unwrap_or_default(),
        role: role.into(),
        commit_index: status.commit,
        applied_index: status.applied,
        last_index: status.last_index,
        cluster_time: timestamp(status.time_ms),
        chain: hex::encode(status.chain),
        members: status.members.iter().map(|one| member(status, one)).collect(),
        level: status.level,
        started_at: Some(started_at.into()),
        snapshot: snapshot.unwrap_or_default(),
    }
}

fn entity_from(entity: Option<v1::EntityRef>) -> Result<(v1::EntityRef, EntityKey)> {
    let entity = entity.unwrap_or_default();
    required("entity.kind", &entity.kind)?;
    required("entity.id", &entity.id)?;
    let key = EntityKey::parse(&format!("{}/{}", entity.kind, entity.id)).map_err(|_| {
        Failure::field("entity", "не имя объекта", "expected a kind and an id such as case and a UUID")
    })?;
    Ok((entity, key))
}

/// Registers the handlers of `okno.v1.ClusterService`.
pub fn routes(routes: &mut Routes) {
    routes
        .online()
        .unary(get_status)
        .unary(list_members)
        .write(add_member)
        .write(move_member)
        .write(promote_member)
        .write(remove_member)
        .unary(show_entity)
        .write(release_entity)
        .write(place_marker)
        .write(raise_level)
        .unary(get_digests)
        .unary(list_system_events)
        .stream(watch_notices);
    routes.online().with(Arc::<LeaderTransfers>::default()).write(transfer_leader);
}

async fn get_status(call: NodeCall, _: v1::GetStatusRequest) -> Result<v1::GetStatusResponse> {
    let mut response =
        status_response(&call.node.cluster.status(), call.started_at, call.node.cluster.snapshot_progress());
    let own = call.node.cluster.alarms().into_iter().filter(|member| member.node == response.node_id);
    let forked = own.flat_map(|member| member.alarms).find(|alarm| alarm.kind == kinds::HISTORY_FORKED);
    if let Some(alarm) = forked.filter(|_| response.phase() == v1::NodePhase::Serving) {
        response.set_phase(v1::NodePhase::Quarantined);
        (response.reason, response.remedy) = (alarm.text_en, "follow the runbook history-forked".to_owned());
    }
    Ok(response)
}

async fn list_members(call: NodeCall, _: v1::ListMembersRequest) -> Result<v1::ListMembersResponse> {
    let status = call.node.cluster.status();
    let members = status.members.iter().map(|one| member(&status, one)).collect();
    Ok(v1::ListMembersResponse { members, served_by: call.node_id })
}

async fn transfer_leader(
    call: NodeWrite,
    transfers: Arc<LeaderTransfers>,
    message: v1::TransferLeaderRequest,
) -> Result<v1::TransferLeaderResponse> {
    check_request_id(call.request.request_id).map_err(Failure::Refused)?;
    let to = Some(message.to).filter(|to| *to != 0);
    let leads = matches!(call.node.cluster.role().role, Role::Leader { .. });
    let leader = match transfers.lookup(&call.request)? {
        Some(leader) => leader,
        // The target node is already the leader, usually because this is a retry of a transfer that another
        // node performed.
        None if leads && to == Some(call.node_id) => call.node_id,
        None => {
            let leader = call.node.cluster.transfer_leader(to).await.map_err(transfer_failure)?;
            transfers.record(call.request.clone(), leader);
            tracing::info!(leader, "leadership was handed over by an operator");
            leader
        }
    };
    let term = call.node.cluster.status().term;
    Ok(v1::TransferLeaderResponse { leader, term, served_by: call.node_id })
}

async fn add_member(call: NodeWrite, message: v1::AddMemberRequest) -> Result<v1::AddMemberResponse> {
    check_request_id(call.request.request_id).map_err(Failure::Refused)?;
    if call.node.is_rehearsal {
        return Err(Failure::field(
            "node_id",
            "в пробный кластер нельзя добавить узел: он не знал бы, что это проба",
            "a rehearsal takes no new member, because that node could pass for a real one",
        ));
    }
    let v1::AddMemberRequest { node_id, address, dry_run, .. } = message;
    let peer_address = members::address(&address)?;
    let change = MemberChange::AddLearner { node_id, peer_address, incarnation: None };
    let change = Some(members::change(&call, change, dry_run).await?);
    Ok(v1::AddMemberResponse { change })
}

async fn move_member(call: NodeWrite, message: v1::MoveMemberRequest) -> Result<v1::MoveMemberResponse> {
    check_request_id(call.request.request_id).map_err(Failure::Refused)?;
    let addresses = [(message.node_id, members::address(&message.address)?)].into();
    let change = MemberChange::Move { addresses, term: 0 };
    let change = Some(members::change(&call, change, message.dry_run).await?);
    Ok(v1::MoveMemberResponse { change })
}

async fn promote_member(
    call: NodeWrite,
    message: v1::PromoteMemberRequest,
) -> Result<v1::PromoteMemberResponse> {
    check_request_id(call.request.request_id).map_err(Failure::Refused)?;
    let change = MemberChange::Promote { node_id: message.node_id };
    let change = Some(members::change(&call, change, message.dry_run).await?);
    Ok(v1::PromoteMemberResponse { change })
}

async fn remove_member(
    call: NodeWrite,
    message: v1::RemoveMemberRequest,
) -> Result<v1::RemoveMemberResponse> {
    check_request_id(call.request.request_id).map_err(Failure::Refused)?;
    let change = MemberChange::Remove { node_id: message.node_id };
    let change = Some(members::change(&call, change, message.dry_run).await?);
    Ok(v1::RemoveMemberResponse { change })
}

async fn show_entity(call: NodeRead, message: v1::ShowEntityRequest) -> Result<v1::ShowEntityResponse> {
    let (entity, key) = entity_from(message.entity)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    // The method's rule admits only auditors and administrators, who may see every entity.
    call.context.audit.access_granted();
    call.record_read(key.as_str())?;
    let info = call.query.entity_info(&key).map_err(|error| call.storage_failure(error))?;
    let parts =
        match call.node.cluster.state().view().entity(&key).map_err(|error| call.storage_failure(error))? {
            Some(stored) => {
                stored.parts.iter().map(|(name, _)| String::from_utf8_lossy(name).into_owned()).collect()
            }
            None => Vec::new(),
        };
    let (head, head_index) = info.head.unwrap_or_default();
    Ok(v1::ShowEntityResponse {
        meta: call.read_meta_at(info.applied_index),
        entity: Some(entity),
        exists: info.head.is_some(),
        head_term: head.term,
        head_counter: head.counter,
        parts,
        quarantined: info.quarantine.is_some(),
        quarantine_reason: info.quarantine.unwrap_or_default(),
        quarantined_at: info.quarantined_ms.and_then(timestamp),
        parked_messages: u32::try_from(info.waiting.len()).unwrap_or(u32::MAX),
        state: format!(
            "last commit at index {head_index}; {} bytes; {} timers",
            info.bytes,
            info.timers.len()
        ),
    })
}

async fn release_entity(
    call: NodeWrite,
    message: v1::ReleaseEntityRequest,
) -> Result<v1::ReleaseEntityResponse> {
    let (_, entity) = entity_from(message.entity)?;
    let meta = call.system(SystemOp::Release { entity }).await?;
    Ok(v1::ReleaseEntityResponse { meta })
}

async fn place_marker(call: NodeWrite, _: v1::PlaceMarkerRequest) -> Result<v1::PlaceMarkerResponse> {
    let meta = call.system(SystemOp::Marker).await?;
    let marker_index = meta.as_ref().map(|meta| meta.applied_index).unwrap_or_default();
    Ok(v1::PlaceMarkerResponse { meta, marker_index })
}

async fn raise_level(call: NodeWrite, message: v1::RaiseLevelRequest) -> Result<v1::RaiseLevelResponse> {
    check_request_id(call.request.request_id).map_err(Failure::Refused)?;
    // Only the leader may raise the level, because only it is sure to know which level every member supports,
    // and only it would write in the new format.
    if !matches!(call.node.cluster.role().role, Role::Leader { .. }) {
        let pause = Duration::from_millis(200);
        return Err(Failure::not_applied("NOT_LEADER", pause, "only the leader raises the level"));
    }
    let (from, known) = (call.platform.level(), okno_cluster::level::known());
    let to = if message.to == 0 { known } else { message.to };
    let unsupported = call.node.cluster.below_level(to);
    if !unsupported.is_empty() {
        let who = unsupported.iter().map(|(node, level)| match level {
            Some(level) if *level < to => format!("node {node}: level {level}"),
            _ => format!("node {node}: not connected"),
        });
        let refusal = level_unsupported(to, &who.collect::<Vec<_>>().join(", "));
        return Err(Failure::Refused(refusal));
    }
    // An office server that cannot read the cluster's data formats could not work offline.
    let offices = call.blocking_read(|| call.query.snapshot()?.office_syncs())?;
    let outdated = offices.iter().filter_map(|sync| {
        let known_level = sync
            .in_charge()
            .map(|server| server.knows)
            .filter(|known_level| (1..to).contains(known_level))?;
        Some(format!("office {}: level {known_level}", sync.office()))
    });
    let outdated: Vec<_> = outdated.collect();
    if to > from && !outdated.is_empty() {
        return Err(Failure::Refused(level_unsupported(to, &outdated.join(", "))));
    }
    let status = call.node.cluster.status();
    let members = status.members.iter().map(|member| v1::MemberLevel {
        node_id: member.id,
        level: member.feature_level.unwrap_or_default(),
        connected: member.connected,
    });
    let members = members.collect();
    let meta = if message.dry_run || to <= from {
        None
    } else {
        let meta = call.system(SystemOp::Level { level: to }).await?;
        tracing::info!(from, to, "the feature level was raised by an operator");
        meta
    };
    Ok(v1::RaiseLevelResponse { meta, from, to, members })
}

async fn get_digests(call: NodeCall, _: v1::GetDigestsRequest) -> Result<v1::GetDigestsResponse> {
    let members = call.node.cluster.digest_report().into_iter().map(|member| {
        let (chain_index, chain) = member.chains.last().copied().unwrap_or_default();
        v1::MemberDigest {
            node_id: member.node,
            chain_index,
            chain: if chain_index == 0 { String::new() } else { hex::encode(chain) },
            marker_index: member.digest.map_or(0, |(index, _)| index),
            digest: member.digest.map(|(_, digest)| hex::encode(digest)).unwrap_or_default(),
        }
    });
    Ok(v1::GetDigestsResponse { served_by: call.node_id, members: members.collect() })
}

async fn list_system_events(
    call: NodeRead,
    message: v1::ListSystemEventsRequest,
) -> Result<v1::ListSystemEventsResponse> {
    let page = call.page(message.page_size, EVENTS_PAGE, b"", &message.page_token)?;
    let before = match page.after {
        None => u64::MAX,
        Some(position) => u64::from_be_bytes(position.try_into().map_err(|_| Failure::page_token_stale())?),
    };
    let call = call.read_barrier(message.read.as_ref()).await?;
    let meta = call.read_meta();
    // Reads one more than the page holds, to know whether there is another page.
    let mut found = call.blocking_read(|| call.query.system_history(before, page.size + 1))?;
    let more = found.len() > page.size;
    found.truncate(page.size);
    let next_page_token = match found.last() {
        Some(last) if more => call.next_page(b"", &last.index.to_be_bytes()),
        _ => String::new(),
    };
    let events = found.iter().flat_map(|entry| system_events(entry, call.context.language)).collect();
    Ok(v1::ListSystemEventsResponse { meta, events, next_page_token })
}

async fn watch_notices(
    call: NodeCall,
    _: v1::WatchNoticesRequest,
) -> Result<Pin<Box<dyn Stream<Item = Result<v1::WatchNoticesResponse, Status>> + Send>>> {
    let permit = call.take_watch()?;
    let (sender, received) = mpsc::channel(QUEUE_MAX);
    tokio::spawn(async move {
        let _permit = permit;
        if let Some(failure) = send_notices(&call.node, &sender).await {
            // The client may already have disconnected.
            let _ =
                sender.send_timeout(Err(failure.status(call.context.language)), Duration::from_secs(1)).await;
        }
    });
    Ok(Box::pin(ReceiverStream::new(received)))
}

fn system_events(entry: &SystemHistoryEntry, language: Language) -> impl Iterator<Item = v1::JournalEvent> {
    (0_u32..).zip(&entry.events).map(move |(number, event)| {
        let described = describe_system(event, language);
        v1::JournalEvent {
            index: entry.index,
            number,
            time: timestamp(entry.time_ms),
            actor: actor(&entry.origin.principal, &entry.origin.workstation, ""),
            kind: described.kind.to_owned(),
            text: described.text,
            details: described.details,
        }
    })
}

/// Sends notices and keep-alives until the client disconnects (`None`) or the node stops.
async fn send_notices(
    backend: &NodeBackend,
    sender: &mpsc::Sender<Result<v1::WatchNoticesResponse, Status>>,
) -> Option<Failure> {
    let response = |update| Ok(v1::WatchNoticesResponse { served_by: backend.node_id, update: Some(update) });
    let (mut pending, mut notices) = backend.notices.subscribe();
    loop {
        for notice in pending.drain(..) {
            sender.send_timeout(response(Update::Notice(notice)), STALL_TIMEOUT).await.ok()?;
        }
        tokio::select! {
            notice = notices.recv() => match notice {
                Ok(notice) => pending.push(notice),
                Err(RecvError::Lagged(_)) => (pending, notices) = backend.notices.subscribe(),
                Err(RecvError::Closed) => return Some(stopping()),
            },
            () = tokio::time::sleep(KEEPALIVE_INTERVAL) => {
                sender.send_timeout(response(Update::Alive(SystemTime::now().into())), STALL_TIMEOUT).await.ok()?;
            }
            () = sender.closed() => return None,
            () = backend.stop.cancelled() => return Some(stopping()),
        }
    }
}

fn transfer_failure(error: TransferError) -> Failure {
    let pause = Duration::from_millis(500);
    let refused = |reason, russian: &str| {
        let russian = format!("Передача не выполнена: {russian}");
        Failure::refused(RefusalClass::FailedPrecondition, reason, &russian, &error.to_string())
    };
    match error {
        TransferError::NotLeader { .. } => Failure::not_applied("NOT_LEADER", pause, error.to_string()),
        TransferError::NoTarget => {
            refused("TRANSFER_NO_TARGET", "ни один другой узел не готов стать лидером")
        }
        TransferError::BadTarget => {
            refused("TRANSFER_BAD_TARGET", "указанный узел не голосует или уже лидер")
        }
        TransferError::Busy => Failure::not_applied("TRANSFER_BUSY", pause, error.to_string()),
        TransferError::TimedOut => Failure::not_applied("TRANSFER_TIMED_OUT", pause, error.to_string()),
        TransferError::Elsewhere { .. } => refused("TRANSFER_ELSEWHERE", "лидером стал другой узел"),
        TransferError::Closed => Failure::not_applied("NODE_CLOSED", pause, error.to_string()),
    }
}
