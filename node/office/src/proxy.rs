//! Proxies calls to the active node, with the office server's pass (its credential) attached.

use crate::{
    call::{Call, UnaryResponse, framed, unframed},
    nodes::{Lane, Nodes, SendError},
};
use http::{HeaderValue, Response};
use http_body_util::Full;
use okno_client::Call as _;
use okno_domain::method::Method;
use okno_proto::{metadata, v1};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{sync::Mutex, time::Instant};
use tonic::body::Body;

pub const FILE_CONTENT: &str = Method::GetFileContent.path;
/// The minimum size of an upload slice, the part of an upload that is in flight at one time. The size is
/// halved or doubled so that a slice takes about [`SLICE_TIME`], which bounds how long it delays sync
/// requests and commands.
const SLICE_MIN: usize = 8 * 1024;
const SLICE_MAX: usize = 256 * 1024;
const SLICE_TIME: Duration = Duration::from_millis(400);

/// A node's response to a proxied call, either buffered or streaming.
pub enum Proxied {
    Unary(UnaryResponse),
    Stream(Response<Body>),
}

/// Forwards calls to the cluster, and paces uploads so that they do not saturate the link.
pub struct Proxy {
    pub nodes: Arc<Nodes>,
    pass: HeaderValue,
    /// The size of the next upload slice. The lock is held while a slice is sent, so only one is in flight.
    slice: Mutex<usize>,
}

impl Proxy {
    pub fn new(nodes: Arc<Nodes>, pass: HeaderValue) -> Self {
        Self { nodes, pass, slice: Mutex::new(SLICE_MIN) }
    }

    /// Makes one attempt at a call, first waiting for an active node. Returns `None` if the connection fails.
    /// `sent` records whether a node may have received the request, and is valid even if the future is
    /// dropped.
    pub async fn pass(&self, call: &Call, sent: &AtomicBool) -> Option<Proxied> {
        if call.path == v1::UploadPieceRequest::PATH
            && let Some(piece) = unframed(&call.message)
        {
            return self.upload(call, piece, sent).await.map(Proxied::Unary);
        }
        let bulky = [FILE_CONTENT, v1::GetPictureRequest::PATH].contains(&call.path.as_str());
        let response = self.send(call, if bulky { Lane::Files } else { Lane::Calls }, None, sent).await?;
        match call.effect {
            Some(_) => UnaryResponse::read(response).await.map(Proxied::Unary),
            None => Some(Proxied::Stream(response)),
        }
    }

    async fn send(
        &self,
        call: &Call,
        lane: Lane,
        body: Option<Body>,
        sent: &AtomicBool,
    ) -> Option<Response<Body>> {
        let node = self.nodes.wait_active().await;
        let answered = async {
            let sender =
                node.open(lane).await.map_err(|error| SendError { sent: false, why: error.to_string() })?;
            let mut headers = call.headers();
            headers.insert(metadata::PASS, self.pass.clone());
            sent.store(true, Relaxed);
            node.send(sender, &call.path, headers, body.unwrap_or_else(|| call.body())).await
        };
        match answered.await {
            Ok(response) => Some(response.map(Body::new)),
            Err(broken) => {
                tracing::debug!(method = call.path, node = node.address(), why = broken.why, "a call broke");
                sent.store(broken.sent, Relaxed);
                None
            }
        }
    }

    /// Uploads a piece in slices, with one slice in flight across all uploads. Data that the node already has
    /// is skipped.
    async fn upload(
        &self,
        call: &Call,
        piece: v1::UploadPieceRequest,
        sent: &AtomicBool,
    ) -> Option<UnaryResponse> {
        let mut from = 0;
        loop {
            let mut size = self.slice.lock().await;
            self.nodes.wait_for_capacity().await;
            let to = piece.data.len().min(from + *size);
            let slice = v1::UploadPieceRequest {
                upload: piece.upload.clone(),
                offset: piece.offset.saturating_add(from as u64),
                data: piece.data.slice(from..to),
            };
            let began = Instant::now();
            let body = Body::new(Full::new(framed(&slice)));
            let reply = UnaryResponse::read(self.send(call, Lane::Files, Some(body), sent).await?).await?;
            if began.elapsed() > SLICE_TIME {
                *size = (*size / 2).max(SLICE_MIN);
            } else if began.elapsed() < SLICE_TIME / 2 && to - from == *size {
                *size = (*size * 2).min(SLICE_MAX);
            }
            let received = unframed::<v1::UploadPieceResponse>(&reply.message).map(|taken| taken.received);
            let next =
                received.and_then(|received| usize::try_from(received.checked_sub(piece.offset)?).ok());
            match next {
                Some(next) if (to..piece.data.len()).contains(&next) => from = next,
                _ => return Some(reply),
            }
        }
    }
}
