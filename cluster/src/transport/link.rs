//! The outbound stream to one peer. It connects, performs the handshake, sends frames, and reconnects after a
//! failure.

use super::{ConnectError, Inlet, PeerConnector, Refusal, addresses::PeerAddresses, queue::PeerQueue, wire};
use crate::{
    api::NodeId,
    settings::{FRAME_BYTES_MAX, FRAME_RECEIVE_MAX},
    shell::system,
};
use futures::{
    Stream,
    stream::{BoxStream, StreamExt},
};
use okno_backoff::Backoff;
use okno_proto::okno::peer::v1::{LinkRequest, peer_service_client::PeerServiceClient};
use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};
use tokio::{
    sync::Notify,
    time::{Instant, timeout},
};
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status, metadata::MetadataValue, transport::Channel};

/// The initial and maximum reconnection backoff. Half of each pause is random, so that nodes do not retry in
/// lockstep.
const RETRY_FIRST: Duration = Duration::from_millis(50);
const RETRY_LAST: Duration = Duration::from_secs(1);
/// The maximum backoff while the network or a missing process is at fault. Only a peer's own refusal is repeated less often.
const RETRY_LAST_UNANSWERED: Duration = Duration::from_millis(250);
/// For this long after a link is lost, a refused dial is repeated after a short pause. A follower
/// forgets its leader until their link is back, so a reset of the other follower's link in that time would cost a term.
const HURRY_FOR: Duration = Duration::from_secs(1);
const RETRY_HURRIED: Duration = Duration::from_millis(10);

pub struct Link {
    pub node: NodeId,
    pub addresses: Arc<PeerAddresses>,
    pub connector: Arc<dyn PeerConnector>,
    pub inlet: Arc<dyn Inlet>,
    pub queue: Arc<PeerQueue>,
    /// Notified when the peer has connected to this node, and so is worth a dial at once.
    pub redial: Arc<Notify>,
    pub stop: CancellationToken,
}

impl Link {
    /// Keeps the link up until it is stopped.
    pub async fn run(self) {
        // This completes only when the link is stopped.
        let _ = self
            .stop
            .run_until_cancelled(futures::future::join(self.maintain(), self.queue.run_linger_timer()))
            .await;
        self.queue.close();
    }

    async fn maintain(&self) {
        let mut backoff = Backoff::new(RETRY_FIRST, RETRY_LAST);
        // The last error logged for each address, to avoid repeating it while they are tried in turn.
        let mut logged = BTreeMap::new();
        let mut lost_at = None;
        for number in 1..=u64::MAX {
            let began = Instant::now();
            let address = self.addresses.current();
            let (why, is_port_closed) = match self.connect(&address).await {
                Err(error) => (error.text, error.is_refused),
                Ok(channel) => match self.run_connection(number, channel).await {
                    Ok(()) => ("the other side ended the stream".to_owned(), false),
                    Err(status) => (format!("{:?}: {}", status.code(), status.message()), false),
                },
            };
            let was_up = self.queue.is_up();
            self.queue.down();
            self.inlet.unreachable(self.node);
            if was_up {
                tracing::warn!(node = self.node, %why, "link to peer lost");
                logged.clear();
                lost_at = Some(Instant::now());
            } else {
                if logged.get(&address) != Some(&why) {
                    tracing::warn!(node = self.node, address, %why, "no link to peer");
                    logged.insert(address.clone(), why);
                }
                self.addresses.mark_failed(&address);
            }
            if began.elapsed() > if was_up { RETRY_FIRST } else { self.inlet.limits().link } {
                backoff.reset();
            }
            let longest = if is_port_closed && lost_at.is_some_and(|at| at.elapsed() < HURRY_FOR) {
                RETRY_HURRIED
            } else if was_up || is_port_closed {
                RETRY_LAST_UNANSWERED
            } else {
                RETRY_LAST
            };
            let retry = backoff.next_delay().min(longest);
            let jitter = retry.mul_f64(system::jitter() / 2.0);
            // Either end of the pause leads to the next dial.
            let _ = timeout(retry / 2 + jitter, self.redial.notified()).await;
        }
    }

    async fn connect(&self, address: &str) -> Result<Channel, ConnectError> {
        let connecting = self.connector.connect_link(self.node, address);
        timeout(self.inlet.limits().link, connecting).await.unwrap_or_else(|_| Err(ConnectError::silent()))
    }

    /// Runs one connection, from the handshake until it ends.
    async fn run_connection(&self, number: u64, channel: Channel) -> Result<(), Status> {
        // The peer sends something at least every second.
        let limit = self.inlet.limits().link;
        let mut client = PeerServiceClient::new(channel)
            .max_decoding_message_size(FRAME_RECEIVE_MAX)
            .max_encoding_message_size(FRAME_RECEIVE_MAX.max(FRAME_BYTES_MAX));
        let hello = LinkRequest {
            hello: Some(wire::hello_out(&self.inlet.hello(self.node))),
            ..LinkRequest::default()
        };
        let frames = frames(self.queue.clone(), self.inlet.clone(), number, hello);
        let response = within(limit, client.link(Frames(frames))).await?;
        if let Err(status) = &response
            && let Some(refusal) = status.metadata().get(REFUSAL)
        {
            if refusal == REFUSAL_INCARNATION {
                self.inlet.on_rejected(self.node);
            } else if refusal == REFUSAL_REMOVED {
                self.inlet.removed(self.node);
            }
        }
        let mut responses = response?.into_inner();
        let first = within(limit, responses.message()).await??;
        let theirs = first.and_then(|f| f.hello).ok_or_else(|| refused(&Refusal::Malformed("no hello")))?;
        let theirs = wire::hello_in(&theirs).map_err(|r| refused(&r))?;
        if theirs.node != self.node {
            return Err(refused(&Refusal::UnknownNode(theirs.node)));
        }
        self.inlet.on_hello_reply(&theirs).map_err(|r| refused(&r))?;
        self.queue.up(number);
        self.inlet.on_outbound_link(self.node);
        tracing::info!(node = self.node, "link to peer is up");
        while let Some(frame) = within(limit, responses.message()).await?? {
            for reply in frame.replies {
                self.queue.answer(reply);
            }
        }
        Ok(())
    }
}

/// A named wrapper for the frame stream. With the bare trait object, the compiler cannot prove that the
/// future is `Send`.
struct Frames(BoxStream<'static, LinkRequest>);

impl Stream for Frames {
    type Item = LinkRequest;
    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<LinkRequest>> {
        self.0.poll_next_unpin(cx)
    }
}

/// Returns the outbound stream: the hello, followed by frames until the link ends.
fn frames(
    queue: Arc<PeerQueue>,
    inlet: Arc<dyn Inlet>,
    number: u64,
    hello: LinkRequest,
) -> BoxStream<'static, LinkRequest> {
    futures::stream::unfold((Some(hello), queue, inlet), move |(first, queue, inlet)| async move {
        let frame = match first {
            Some(hello) => hello,
            None => queue.next_frame(number, &*inlet).await?,
        };
        Some((frame, (None, queue, inlet)))
    })
    .boxed()
}

/// The error text for a silent peer.
pub const PEER_SILENT: &str = "the peer is silent";

pub async fn within<T>(limit: Duration, what: impl Future<Output = T>) -> Result<T, Status> {
    timeout(limit, what).await.map_err(|_| Status::deadline_exceeded(PEER_SILENT))
}

/// The metadata key of a handshake refusal on which the peer must act, and its value for a wrong incarnation.
const REFUSAL: &str = "okno-refusal";
const REFUSAL_INCARNATION: &str = "incarnation";
/// The [`REFUSAL`] value for a node that was removed.
const REFUSAL_REMOVED: &str = "removed";

/// Converts a handshake refusal into a gRPC status.
pub fn refused(refusal: &Refusal) -> Status {
    let code = match refusal {
        Refusal::Certificate(_) => Code::PermissionDenied,
        Refusal::Closed => Code::Unavailable,
        Refusal::Malformed(_) => Code::InvalidArgument,
        _ => Code::FailedPrecondition,
    };
    let mut status = Status::new(code, refusal.to_string());
    let reason = match refusal {
        Refusal::Incarnation(_) => Some(REFUSAL_INCARNATION),
        Refusal::Removed(_) => Some(REFUSAL_REMOVED),
        _ => None,
    };
    if let Some(reason) = reason {
        status.metadata_mut().insert(REFUSAL, MetadataValue::from_static(reason));
    }
    status
}
