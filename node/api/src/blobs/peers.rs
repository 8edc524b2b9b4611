//! File transfer between nodes (`okno.peer.v1.PeerFileService`). The node that needs a file fetches it, over
//! a connection used only for files. An interrupted transfer resumes at its last offset, from any member.

use super::{READS_MAX, disk_failure, locks::KeyGuard, read::next_piece, unavailable};
use crate::{failure::Failure, node_backend::NodeBackend};
use futures::{
    StreamExt,
    stream::{self, BoxStream, FuturesUnordered},
};
use okno_cluster::{ClusterHandle, PeerIdentity};
use okno_infra::tls::PeerDialer;
use okno_proto::peer::v1::{
    self as wire,
    peer_file_service_client::PeerFileServiceClient,
    peer_file_service_server::{PeerFileService, PeerFileServiceServer},
};
use okno_storage::files::{FileError, Id};
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    io::{Seek, SeekFrom},
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};
use tokio::{sync::Semaphore, time::timeout};
use tonic::{Code, Request, Response, Status, transport::Channel};

/// HTTP/2 flow-control windows for one file and for all files from one member. They bound the memory used by
/// data that is in flight or not yet written.
const STREAM_WINDOW: u32 = 512 * 1024;
const CONNECTION_WINDOW: u32 = 4 * 1024 * 1024;
/// If a member sends nothing for this long, the fetch moves on to another member.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// The time that a member gets to fetch a file, plus one second per MiB.
const REPLICATE_TIMEOUT: Duration = Duration::from_secs(40);
/// The time that a member gets to count its files, including the time to connect.
const COUNT_TIMEOUT: Duration = Duration::from_secs(2);

/// This node's connections to other members for bulk transfers, apart from those of Raft.
pub struct PeerConnections {
    /// `None` on an office server.
    dialer: Option<PeerDialer>,
    open: Mutex<BTreeMap<u64, (String, Channel)>>,
}

impl PeerConnections {
    pub fn new(dialer: Option<PeerDialer>) -> Self {
        Self { dialer, open: Mutex::default() }
    }

    /// Returns the channel to a member, connecting if necessary.
    pub async fn channel(&self, cluster: &ClusterHandle, node: u64) -> Result<Channel, Status> {
        let members = cluster.members();
        let address = &members.get(node).ok_or_else(|| Status::unavailable("it is no member"))?.peer_address;
        let known = {
            let mut open = self.open.lock();
            open.retain(|id, (at, _)| members.get(*id).is_some_and(|member| member.peer_address == *at));
            open.get(&node).map(|(_, channel)| channel.clone())
        };
        if let Some(channel) = known {
            return Ok(channel);
        }
        let dialer = self.dialer.as_ref().ok_or_else(|| Status::unavailable("there are no peers"))?;
        let made = dialer.channel_with(node, address, STREAM_WINDOW, CONNECTION_WINDOW).await;
        let channel = made.map_err(|error| Status::unavailable(okno_infra::error_chain(&error)))?;
        self.open.lock().insert(node, (address.clone(), channel.clone()));
        Ok(channel)
    }
}

/// Why a file was not fetched.
#[derive(Debug)]
pub enum FetchError {
    /// Every reachable member reports that it has no intact replica.
    Lost,
    Failed(Failure),
}

impl From<Failure> for FetchError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl From<FetchError> for Failure {
    fn from(why: FetchError) -> Self {
        match why {
            FetchError::Lost => Self::not_applied(
                "FILE_OUT_OF_REACH",
                Duration::from_secs(5),
                "no node within reach has a sound copy of the file",
            ),
            FetchError::Failed(failure) => failure,
        }
    }
}

/// Returns a client for a member, connecting if necessary. Call it on the file threads, so that they drive
/// the connection.
async fn client(backend: &NodeBackend, node: u64) -> Result<PeerFileServiceClient<Channel>, Status> {
    Ok(PeerFileServiceClient::new(backend.files.links.channel(&backend.cluster, node).await?))
}

fn cluster_id(backend: &NodeBackend) -> bytes::Bytes {
    backend.cluster.status().cluster.as_bytes().to_vec().into()
}

fn peer_failure(node: u64, status: &Status) -> Failure {
    unavailable(format!("node {node}: {}", status.message()))
}

/// Requests the other voters to fetch a file from this node. Returns the nodes that have the file as soon as
/// they form a quorum of voters. The remaining voters continue in the background.
pub async fn replicate(backend: &Arc<NodeBackend>, id: Id, size: u64) -> Result<Vec<u64>, Failure> {
    let voters: Vec<u64> = backend.cluster.members().voters().collect();
    let within = REPLICATE_TIMEOUT + Duration::from_secs(size >> 20);
    let (mut holders, others): (Vec<u64>, Vec<u64>) = voters.iter().partition(|id| **id == backend.node_id);
    let call = |node: u64| async move {
        let message = wire::KeepFileRequest { cluster_id: cluster_id(backend), id: id.to_vec().into(), size };
        let mut request = Request::new(message);
        request.set_timeout(within);
        let stored = async { client(backend, node).await?.keep_file(request).await };
        stored.await.map(|_| node).map_err(|status| format!("node {node}: {}", status.message()))
    };
    let (mut pending, mut reasons) = (FuturesUnordered::new(), Vec::new());
    for node in others {
        pending.push(call(node));
    }
    while !okno_runtime::files::is_on_quorum(&voters, &holders) {
        match pending.next().await {
            Some(Ok(node)) => holders.push(node),
            Some(Err(reason)) => reasons.push(reason),
            None => {
                return Err(Failure::not_applied(
                    "FILE_NO_QUORUM",
                    Duration::from_secs(1),
                    reasons.join("; "),
                ));
            }
        }
    }
    holders.sort_unstable();
    Ok(holders)
}

/// Fetches a file and replaces any local replica. Tries the nodes in `preferred` before other reachable members.
/// Call it on the file threads, with the file's lock held.
pub async fn fetch(
    backend: &NodeBackend,
    _turn: &KeyGuard,
    id: Id,
    size: u64,
    preferred: &[u64],
) -> Result<(), FetchError> {
    backend.files.check_space(false)?;
    let members = backend.cluster.status().members;
    let mut sources: Vec<u64> = members
        .iter()
        .filter(|member| member.id != backend.node_id && member.connected && !member.quarantined)
        .map(|member| member.id)
        .collect();
    sources.sort_by_key(|node| !preferred.contains(node));
    let isolated = sources.is_empty() && members.len() > 1;
    let mut why =
        if isolated { unavailable("no other node is within reach").into() } else { FetchError::Lost };
    for node in sources {
        match fetch_from(backend, node, id, size).await {
            Ok(()) => {
                backend.files.metrics.fetched.fetch_add(1, Relaxed);
                return Ok(());
            }
            Err(FetchError::Lost) => {}
            Err(failed) => why = failed,
        }
    }
    Err(why)
}

async fn fetch_from(backend: &NodeBackend, node: u64, id: Id, size: u64) -> Result<(), FetchError> {
    let blobs = &backend.files;
    let failed = |status: Status| match status.code() {
        Code::NotFound => FetchError::Lost,
        _ => peer_failure(node, &status).into(),
    };
    let silent = |_| FetchError::from(unavailable(format!("node {node} has fallen silent")));
    // Do not create a partial file until a member is known to have the file.
    let begun = blobs.with_store(move |files| files.has_partial(&id).then(|| files.partial(&id)).transpose());
    let begun = begun.await?;
    let offset = begun.as_ref().map_or(0, okno_storage::files::Partial::size);
    let request = wire::ReadFileRequest { cluster_id: cluster_id(backend), id: id.to_vec().into(), offset };
    let opened = async { client(backend, node).await?.read_file(request).await };
    let mut pieces = timeout(IDLE_TIMEOUT, opened).await.map_err(silent)?.map_err(failed)?.into_inner();
    let mut partial = match begun {
        Some(partial) => partial,
        None => blobs.with_store(move |files| files.partial(&id)).await?,
    };
    while partial.size() < size {
        let piece = timeout(IDLE_TIMEOUT, pieces.message()).await.map_err(silent)?.map_err(failed)?;
        let piece = piece.ok_or_else(|| unavailable(format!("node {node} sent too little")))?;
        partial = blobs.with_store(move |_| partial.append(&piece.data).map(|()| partial)).await?;
    }
    let stored = blobs.with_store(move |files| {
        let whole = partial.finish()?;
        if *whole.id() != id {
            files.forget_partial(&id)?;
            return Err(FileError::Mismatch { found: *whole.id() });
        }
        files.store(whole)
    });
    Ok(stored.await?)
}

/// Returns the log index up to which a member has all obtainable files, and the number of files that it
/// lacks.
pub async fn count(backend: &Arc<NodeBackend>, node: u64) -> Result<wire::CountFilesResponse, Failure> {
    if node == backend.node_id {
        return own_count(backend);
    }
    let caller = backend.clone();
    let call = async move {
        let request = wire::CountFilesRequest { cluster_id: cluster_id(&caller) };
        let counted = async { client(&caller, node).await?.count_files(request).await };
        let silent = |_| unavailable(format!("node {node} does not answer"));
        timeout(COUNT_TIMEOUT, counted)
            .await
            .map_err(silent)?
            .map(Response::into_inner)
            .map_err(|status| peer_failure(node, &status))
    };
    backend.files.detached(call).await
}

fn own_count(backend: &NodeBackend) -> Result<wire::CountFilesResponse, Failure> {
    backend.files.store()?;
    // A change of members relies on this answer, so a sample is not enough.
    let (is_proven, counted) = (backend.files.missing.prove(), backend.files.missing.counts());
    Ok(wire::CountFilesResponse {
        compared_index: if is_proven { counted.complete_up_to } else { 0 },
        lacking: counted.lacking - counted.lost,
    })
}

/// Returns the gRPC service to register on the peer listener.
pub fn service(backend: Arc<NodeBackend>) -> PeerFileServiceServer<PeerFiles> {
    PeerFileServiceServer::new(PeerFiles { backend, reads: Arc::new(Semaphore::new(READS_MAX)) })
}

pub struct PeerFiles {
    backend: Arc<NodeBackend>,
    reads: Arc<Semaphore>,
}

/// Returns the caller's node id if it is a current member of this cluster. The certificate alone is not enough: it
/// outlives the membership, and a cluster restored from this one has the same certificate authority.
pub fn calling_member<M>(
    cluster: &ClusterHandle,
    request: &Request<M>,
    claimed: &[u8],
) -> Result<u64, Status> {
    let node = request.extensions().get::<PeerIdentity>().map(|peer| peer.node_id);
    node.filter(|node| cluster.members().get(*node).is_some())
        .filter(|_| cluster.status().cluster.as_bytes() == claimed)
        .ok_or_else(|| Status::permission_denied("the caller is no member of this cluster"))
}

fn id_of(bytes: &[u8]) -> Result<Id, Status> {
    bytes.try_into().map_err(|_| Status::invalid_argument("an id has 32 bytes"))
}

fn to_status(failure: Failure) -> Status {
    Status::unavailable(match failure {
        Failure::NotApplied { reason, detail, .. } => format!("{reason}: {detail}"),
        other => other.reason().to_owned(),
    })
}

/// Converts a read error into the status for a peer. Schedules a damaged replica for repair.
fn read_error_status(backend: &NodeBackend, id: Id, error: FileError) -> Status {
    match error {
        FileError::Missing => Status::not_found("it is not here"),
        FileError::Damaged(_) => {
            backend.files.found_damaged(id, &error);
            Status::not_found("it is damaged here")
        }
        other => to_status(disk_failure(other)),
    }
}

#[tonic::async_trait]
impl PeerFileService for PeerFiles {
    type ReadFileStream = BoxStream<'static, Result<wire::ReadFileResponse, Status>>;

    async fn keep_file(
        &self,
        request: Request<wire::KeepFileRequest>,
    ) -> Result<Response<wire::KeepFileResponse>, Status> {
        let from = calling_member(&self.backend.cluster, &request, &request.get_ref().cluster_id)?;
        let (id, size, backend) =
            (id_of(&request.get_ref().id)?, request.get_ref().size, self.backend.clone());
        let guard = backend.files.locks.acquire(&id).await;
        let work = async move {
            backend.files.pin(&id);
            if backend.files.is_intact(id).await? {
                // The replica's time stands for the pin after a restart.
                backend.files.with_store(move |files| files.touch(&id, std::time::SystemTime::now())).await?;
            } else {
                fetch(&backend, &guard, id, size, &[from]).await?;
            }
            Ok(())
        };
        self.backend.files.detached(work).await.map_err(to_status)?;
        Ok(Response::new(wire::KeepFileResponse {}))
    }

    async fn read_file(
        &self,
        request: Request<wire::ReadFileRequest>,
    ) -> Result<Response<Self::ReadFileStream>, Status> {
        calling_member(&self.backend.cluster, &request, &request.get_ref().cluster_id)?;
        let (id, offset, backend) =
            (id_of(&request.get_ref().id)?, request.get_ref().offset, self.backend.clone());
        let permit = self.reads.clone().try_acquire_owned();
        let permit = permit.map_err(|_| Status::resource_exhausted("too many files are being read"))?;
        let opened = backend.files.with_store(move |files| {
            Ok(files
                .read(&id)
                .and_then(|mut reader| Ok(reader.seek(SeekFrom::Start(offset)).map(|_| reader)?)))
        });
        let reader =
            opened.await.map_err(to_status)?.map_err(|error| read_error_status(&backend, id, error))?;
        let pieces =
            stream::try_unfold((backend, reader, permit), move |(backend, reader, permit)| async move {
                let read =
                    backend.files.blocking(move || next_piece(reader, u64::MAX)).await.map_err(to_status)?;
                let (reader, data) = read.map_err(|error| read_error_status(&backend, id, error))?;
                Ok((!data.is_empty()).then_some((wire::ReadFileResponse { data }, (backend, reader, permit))))
            });
        Ok(Response::new(pieces.boxed()))
    }

    async fn count_files(
        &self,
        request: Request<wire::CountFilesRequest>,
    ) -> Result<Response<wire::CountFilesResponse>, Status> {
        calling_member(&self.backend.cluster, &request, &request.get_ref().cluster_id)?;
        own_count(&self.backend).map(Response::new).map_err(to_status)
    }
}
