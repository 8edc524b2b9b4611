//! Copying of the audit trail between nodes (`okno.peer.v1.PeerAuditService`). Each node asks every other member
//! for all segments that it lacks, whoever wrote them, so the log of a lost node still reaches a new member.

use super::ClusterTrail;
use crate::blobs::calling_member;
use okno_cluster::MemberStatus;
use okno_domain::level;
use okno_infra::{
    alarms::kinds,
    security_log::trail::{Extended, Offer, SegmentName, Trail, Wanted},
};
use okno_proto::peer::v1::{
    self as wire,
    peer_audit_service_client::PeerAuditServiceClient,
    peer_audit_service_server::{PeerAuditService, PeerAuditServiceServer},
};
use std::{sync::Arc, time::Duration};
use tokio::sync::Semaphore;
use tonic::{Code, Request, Response, Status};

const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// The time that a node gives its writer when a peer asks for a flush.
const FLUSH_MAX: Duration = Duration::from_secs(1);
/// The pause between two reads of a backlog. With 1 MiB per read, it limits copying to 10 MiB per second.
const READ_PAUSE: Duration = Duration::from_millis(100);
/// The number of reads from one member per round, so that one backlog does not delay the other members' records.
const READS_PER_ROUND: usize = 32;
/// The number of calls that a node serves at once.
const CALLS_MAX: usize = 32;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pace {
    /// The background task is copying.
    Calm,
    /// A query is waiting. The source flushes its queue first.
    Urgent,
}

/// Returns whether a member can be asked. An older release would log each call as a denial.
pub fn serves_trail(member: &MemberStatus) -> bool {
    member.connected
        && !member.quarantined
        && member.feature_level.is_some_and(|known| known >= level::ACCESS)
}

impl ClusterTrail {
    /// Extends the local copies with what `node` has. A failed segment does not stop the others.
    pub(super) async fn copy_from(&self, node: u64, pace: Pace) -> Result<(), String> {
        if self.alarms.is_active(kinds::DISK_FULL) || self.alarms.is_active(kinds::DISK_STOPPED) {
            return Err("the disk of this node is full".to_owned());
        }
        let urgent = pace == Pace::Urgent;
        let heads = match self.call(node, String::new(), 0, urgent).await {
            Ok(response) => response.logs,
            Err(status) if status.code() == Code::Unimplemented && !urgent => return Ok(()),
            Err(status) => return Err(status.message().to_owned()),
        };
        let offer = |head: wire::AuditLogHead| {
            Some(Offer { name: SegmentName::parse(&head.log)?, last_sequence: head.last_sequence })
        };
        let offers = heads.into_iter().filter_map(offer).collect();
        let (mut outcome, mut reads) = (Ok(()), 0);
        for mut wanted in self.blocking(move |files| files.wanted(node, offers, urgent)).await? {
            loop {
                reads += 1;
                if reads > READS_PER_ROUND && !urgent {
                    return outcome;
                }
                match self.copy_once(wanted).await {
                    Ok(Extended::More(next)) => wanted = next,
                    Ok(Extended::Done) => break,
                    Err(reason) => {
                        outcome = Err(reason);
                        break;
                    }
                }
                if !urgent {
                    tokio::time::sleep(READ_PAUSE).await;
                }
            }
        }
        outcome
    }

    async fn copy_once(&self, wanted: Wanted) -> Result<Extended, String> {
        match self.call(wanted.source, wanted.name.to_string(), wanted.after_sequence(), false).await {
            Ok(response) => self.blocking(move |files| files.extend(&wanted, &response.lines)).await,
            // The source has removed or renamed the segment since it offered it.
            Err(status) if status.code() == Code::NotFound => Ok(Extended::Done),
            Err(status) => Err(status.message().to_owned()),
        }
    }

    async fn call(
        &self,
        node: u64,
        log: String,
        after_sequence: u64,
        flush: bool,
    ) -> Result<wire::ReadAuditLogResponse, Status> {
        let cluster_id = self.cluster.status().cluster.as_bytes().to_vec().into();
        let message = wire::ReadAuditLogRequest { cluster_id, log, after_sequence, flush };
        let call = async {
            let channel = self.links.channel(&self.cluster, node).await?;
            PeerAuditServiceClient::new(channel).read_audit_log(message).await.map(Response::into_inner)
        };
        let answer = tokio::time::timeout(CALL_TIMEOUT, call).await;
        answer.unwrap_or_else(|_| Err(Status::deadline_exceeded("the node does not answer")))
    }
}

/// Returns the gRPC service to register on the peer listener.
pub fn service(trail: Arc<ClusterTrail>) -> PeerAuditServiceServer<PeerAudit> {
    PeerAuditServiceServer::new(PeerAudit { trail, calls: Arc::new(Semaphore::new(CALLS_MAX)) })
}

pub struct PeerAudit {
    trail: Arc<ClusterTrail>,
    calls: Arc<Semaphore>,
}

#[tonic::async_trait]
impl PeerAuditService for PeerAudit {
    async fn read_audit_log(
        &self,
        request: Request<wire::ReadAuditLogRequest>,
    ) -> Result<Response<wire::ReadAuditLogResponse>, Status> {
        calling_member(&self.trail.cluster, &request, &request.get_ref().cluster_id)?;
        let wire::ReadAuditLogRequest { log, after_sequence, flush, .. } = request.into_inner();
        let permit = self.calls.clone().try_acquire_owned();
        let permit = permit.map_err(|_| Status::resource_exhausted("too many logs are being read"))?;
        let name = match log.as_str() {
            "" => None,
            log => Some(
                SegmentName::parse(log).ok_or_else(|| Status::invalid_argument("the name is malformed"))?,
            ),
        };
        if flush && !self.trail.log().flush(FLUSH_MAX).await {
            return Err(Status::unavailable("the node cannot write its security log"));
        }
        let read = move |files: &Trail| {
            let _permit = permit;
            let mut response = wire::ReadAuditLogResponse::default();
            if let Some(name) = name {
                let Some(lines) = files.read(&name, after_sequence)? else { return Ok(None) };
                response.lines = lines.into();
            }
            let head = |Offer { name, last_sequence }| wire::AuditLogHead {
                log: name.to_string(),
                first_sequence: name.first_sequence,
                last_sequence,
            };
            response.logs = files.offers()?.into_iter().map(head).collect();
            Ok(Some(response))
        };
        let response = self.trail.blocking(read).await.map_err(Status::unavailable)?;
        response.map(Response::new).ok_or_else(|| Status::not_found("the node does not have this log"))
    }
}
