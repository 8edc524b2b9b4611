//! Snapshot transfer between two members (`SendSnapshot`). It is chunked, resumable and rate-limited, and
//! uses its own connection so that it never delays raft messages.

use super::{
    Inlet, PeerConnector, PeerIdentity, Refusal, SnapshotLimits, SnapshotSink,
    link::{PEER_SILENT, refused, within},
    wire,
};
use crate::api::NodeId;
use bytes::Bytes;
use futures::stream::{BoxStream, StreamExt};
use okno_proto::okno::peer::v1::{
    SendSnapshotRequest, SendSnapshotResponse, SnapshotBegin, SnapshotChunk, SnapshotDone, SnapshotWanted,
    peer_service_client::PeerServiceClient,
};
use okno_storage::snapshot::{CHUNK_BYTES_MAX, ChunkPosition, Source};
use std::{sync::Arc, time::Duration};
use tokio::{sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

/// The interval of the receiver's keep-alives, which continue while it verifies the snapshot.
const KEEP_ALIVE: Duration = Duration::from_secs(2);
/// The number of chunks buffered between disk and network on each side, one megabyte in total.
const CHUNKS_WAITING: usize = 4;
/// The number of consecutive rejections without progress after which the sender gives up.
const REFUSED_MAX: u32 = 16;
/// The time allowed for raft to install or reject a complete snapshot, even on a slow disk.
const INSTALL_TIMEOUT: Duration = Duration::from_secs(60);

/// One outbound snapshot transfer.
pub struct SnapshotSender {
    pub to: NodeId,
    pub address: String,
    pub connector: Arc<dyn PeerConnector>,
    pub inlet: Arc<dyn Inlet>,
    pub source: Arc<dyn Source>,
    pub message: Bytes,
    pub limits: SnapshotLimits,
}

impl SnapshotSender {
    pub async fn run(self) -> Result<(), String> {
        self.transfer().await.map_err(|status| format!("{:?}: {}", status.code(), status.message()))?
    }

    async fn transfer(self) -> Result<Result<(), String>, Status> {
        let manifest = self.source.manifest().encode().map_err(|e| Status::internal(e.to_string()))?;
        let connecting = self.connector.connect(self.to, &self.address);
        let channel = within(self.inlet.limits().snapshot, connecting)
            .await?
            .map_err(|e| Status::unavailable(e.to_string()))?;
        let begin = SnapshotBegin {
            hello: Some(wire::hello_out(&self.inlet.hello(self.to))),
            manifest: manifest.into(),
            raft: self.message.clone(),
        };
        let (requests, outgoing) = mpsc::channel(CHUNKS_WAITING);
        let first = SendSnapshotRequest { begin: Some(begin), chunk: None };
        requests.send(first).await.map_err(|_| Status::internal("closed"))?;
        let mut client = PeerServiceClient::new(channel);
        let mut responses =
            within(self.inlet.limits().snapshot, client.send_snapshot(ReceiverStream::new(outgoing)))
                .await??
                .into_inner();
        let mut at: Option<ChunkPosition> = None;
        // The receiver's furthest position, and the number of its requests since that last advanced.
        let (mut furthest, mut refused) = (None, 0);
        loop {
            // The receiver may request a different position between two chunks.
            let response = match at {
                None => Some(within(self.inlet.limits().snapshot, responses.message()).await??),
                Some(_) => futures::FutureExt::now_or_never(responses.message()).transpose()?,
            };
            match response {
                Some(None) => return Err(Status::unavailable("the receiver ended the stream")),
                Some(Some(SendSnapshotResponse { done: Some(done), .. })) => {
                    return Ok(if done.installed { Ok(()) } else { Err(done.reason) });
                }
                Some(Some(SendSnapshotResponse { wanted: Some(wanted), .. })) => {
                    let file = usize::try_from(wanted.file).unwrap_or(usize::MAX);
                    let place = Some((file, wanted.offset));
                    // A request for a position beyond all earlier ones is progress, not a rejection: the
                    // receiver is skipping data that it has from an earlier transfer.
                    refused = if place > furthest { 0 } else { refused + 1 };
                    furthest = furthest.max(place);
                    if refused > REFUSED_MAX {
                        return Err(Status::data_loss("the receiver refuses the same chunk again and again"));
                    }
                    at = Some(ChunkPosition { file, offset: wanted.offset });
                }
                Some(Some(_)) | None => {}
            }
            let Some(from) = at else { continue };
            at = self.send_chunk(from, &requests).await?;
        }
    }

    /// Sends one chunk and returns the position of the next, or `None` after the last.
    async fn send_chunk(
        &self,
        at: ChunkPosition,
        requests: &mpsc::Sender<SendSnapshotRequest>,
    ) -> Result<Option<ChunkPosition>, Status> {
        let files = &self.source.manifest().files;
        let Some(file) = files.get(at.file).filter(|f| at.offset <= f.bytes) else {
            return Err(Status::invalid_argument("the receiver wants what is not there"));
        };
        let (bytes, source) = (file.bytes, self.source.clone());
        let read = move || source.read(at.file, at.offset, CHUNK_BYTES_MAX);
        let data = tokio::task::spawn_blocking(read)
            .await
            .map_err(|e| Status::internal(e.to_string()))?
            .map_err(|e| Status::internal(e.to_string()))?;
        let size = data.len() as u64;
        if size == 0 && at.offset < bytes {
            return Err(Status::data_loss("a file of the copy ends before its size"));
        }
        let chunk = SnapshotChunk {
            file: u32::try_from(at.file).unwrap_or(u32::MAX),
            offset: at.offset,
            crc: crc32c::crc32c(&data),
            data,
        };
        let sending = requests.send(SendSnapshotRequest { begin: None, chunk: Some(chunk) });
        within(self.inlet.limits().snapshot, sending)
            .await?
            .map_err(|_| Status::unavailable("the receiver ended the stream"))?;
        if let Some(micros) = (size * 1_000_000).checked_div(self.limits.bytes_per_second) {
            tokio::time::sleep(Duration::from_micros(micros)).await;
        }
        let offset = at.offset + size;
        if offset < bytes {
            return Ok(Some(ChunkPosition { file: at.file, offset }));
        }
        // The receiver creates empty files without a chunk.
        let next = files.iter().enumerate().skip(at.file + 1).find(|(_, file)| file.bytes > 0);
        Ok(next.map(|(file, _)| ChunkPosition { file, offset: 0 }))
    }
}

type Responses = BoxStream<'static, Result<SendSnapshotResponse, Status>>;

/// Serves one inbound snapshot transfer and returns its response stream.
pub async fn receive(
    inlet: Arc<dyn Inlet>,
    certificate: PeerIdentity,
    mut requests: Streaming<SendSnapshotRequest>,
) -> Result<Responses, Status> {
    let limit = inlet.limits().snapshot;
    let begin = within(limit, requests.message())
        .await??
        .and_then(|request| request.begin)
        .ok_or_else(|| refused(&Refusal::Malformed("no begin")))?;
    let hello = begin.hello.as_ref().ok_or_else(|| refused(&Refusal::Malformed("no hello")))?;
    let hello = wire::hello_in(hello).map_err(|r| refused(&r))?;
    inlet.on_hello(&hello, &certificate).map_err(|r| refused(&r))?;
    let from = hello.node;
    let (chunks, incoming) = mpsc::channel::<SnapshotChunk>(CHUNKS_WAITING);
    let (sender, responses) = mpsc::channel(CHUNKS_WAITING);
    // File I/O runs on a blocking thread.
    tokio::task::spawn_blocking(move || {
        let done = match inlet.receive_snapshot(from, &begin.manifest, &begin.raft) {
            Ok(mut sink) => receive_chunks(&mut *sink, incoming, &sender),
            Err(why) => Err(why),
        };
        let done = match done {
            Ok(()) => SnapshotDone { installed: true, reason: String::new() },
            Err(reason) => {
                tracing::warn!(from, %reason, "a copy was not installed");
                SnapshotDone { installed: false, reason }
            }
        };
        let _ = sender.blocking_send(SendSnapshotResponse { wanted: None, done: Some(done) });
    });
    tokio::spawn(async move {
        while let Ok(Ok(Some(request))) = timeout(limit, requests.message()).await {
            let Some(chunk) = request.chunk else { break };
            if chunks.send(chunk).await.is_err() {
                break;
            }
        }
    });
    let stream = futures::stream::unfold((responses, false), |(mut responses, ended)| async move {
        if ended {
            return None;
        }
        match timeout(KEEP_ALIVE, responses.recv()).await {
            Ok(Some(response)) => {
                let ended = response.done.is_some();
                Some((Ok(response), (responses, ended)))
            }
            Ok(None) => None,
            Err(_) => Some((Ok(SendSnapshotResponse::default()), (responses, false))),
        }
    });
    Ok(stream.boxed())
}

/// Writes chunks until the snapshot is complete, then waits for raft to install or reject it.
fn receive_chunks(
    sink: &mut dyn SnapshotSink,
    mut chunks: mpsc::Receiver<SnapshotChunk>,
    sender: &mpsc::Sender<SendSnapshotResponse>,
) -> Result<(), String> {
    let request = |wanted: ChunkPosition| {
        let file = u32::try_from(wanted.file).unwrap_or(u32::MAX);
        let wanted = SnapshotWanted { file, offset: wanted.offset };
        sender
            .blocking_send(SendSnapshotResponse { wanted: Some(wanted), done: None })
            .map_err(|_| "the sender is gone".to_owned())
    };
    let mut requested = sink.wanted();
    if let Some(wanted) = requested {
        request(wanted)?;
    }
    while let Some(wanted) = sink.wanted() {
        let chunk = chunks.blocking_recv().ok_or("the sender is gone")?;
        let at =
            ChunkPosition { file: usize::try_from(chunk.file).unwrap_or(usize::MAX), offset: chunk.offset };
        match sink.put(at, &chunk.data, chunk.crc)? {
            None => requested = None,
            // Ignore chunks that were already in flight when another position was requested.
            Some(_) if requested == Some(wanted) && at != wanted => {}
            Some(why) => {
                tracing::warn!(%why, "a chunk of a copy was not taken");
                requested = sink.wanted();
                if let Some(wanted) = requested {
                    request(wanted)?;
                }
            }
        }
    }
    let result = sink.finish()?;
    // Use a timeout, because the raft thread may have ended.
    let waiting = tokio::runtime::Handle::current().block_on(timeout(INSTALL_TIMEOUT, result));
    match waiting {
        Ok(Ok(result)) => result,
        Ok(Err(_)) => Err("the node closed before it was installed".into()),
        Err(_) => Err(PEER_SILENT.into()),
    }
}
