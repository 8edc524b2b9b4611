//! The gRPC peer transport (`okno.peer.v1.PeerService`), with one stream per ordered pair of members.

use super::{
    ConnectError, ForwardError, Gossip, Inlet, PeerConnector, PeerIdentity, Refusal, SnapshotLimits,
    Transport,
    addresses::PeerAddresses,
    link::{Link, refused},
    queue::{PeerQueue, ReplyQueue},
    snapshot::{self, SnapshotSender},
    wire,
};
use crate::{
    api::NodeId,
    settings::{FORWARD_BYTES_MAX, FORWARDS_MAX, FRAME_RECEIVE_MAX},
};
use bytes::Bytes;
use futures::{
    FutureExt,
    future::BoxFuture,
    stream::{BoxStream, StreamExt},
};
use okno_proto::okno::peer::v1::{
    LinkRequest, LinkResponse, SendSnapshotRequest, SendSnapshotResponse,
    peer_service_server::{PeerService as Rpc, PeerServiceServer},
};
use okno_storage::snapshot::Source;
use parking_lot::RwLock;
use raft::eraftpb::Message;
use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};
use tokio::{sync::Notify, time::timeout};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};
use uuid::Uuid;

/// The service for the node's peer listener. The TLS layer must insert [`PeerIdentity`] into the extensions
/// of every request.
pub type PeerService = PeerServiceServer<PeerEndpoint>;

/// The interval of keep-alives on an inbound link, which let the peer detect a dead connection.
const KEEP_ALIVE: Duration = Duration::from_secs(1);

/// The outbound link to one peer.
struct Peer {
    addresses_to_try: Arc<PeerAddresses>,
    queue: Arc<PeerQueue>,
    /// Ends the link's pause before its next dial.
    redial: Arc<Notify>,
    stop: CancellationToken,
}

type Peers = Arc<RwLock<BTreeMap<NodeId, Peer>>>;

pub struct GrpcTransport {
    own: NodeId,
    peers: Peers,
    connector: Arc<dyn PeerConnector>,
    inlet: Arc<dyn Inlet>,
    stop: CancellationToken,
    /// The runtime on which links run, whichever thread creates them.
    runtime: tokio::runtime::Handle,
}

impl GrpcTransport {
    /// Creates the transport on the current tokio runtime. It connects to nobody until
    /// [`Transport::set_peers`] is called.
    pub fn start(
        own: NodeId,
        connector: &Arc<dyn PeerConnector>,
        inlet: Arc<dyn Inlet>,
    ) -> (Arc<Self>, PeerService) {
        let (stop, peers) = (CancellationToken::new(), Peers::default());
        let endpoint = PeerEndpoint {
            peers: peers.clone(),
            newest: NewestLinks::default(),
            inlet: inlet.clone(),
            stop: stop.clone(),
            in_flight: Arc::new(AtomicUsize::new(0)),
        };
        let service = PeerServiceServer::new(endpoint)
            .max_decoding_message_size(FRAME_RECEIVE_MAX)
            .max_encoding_message_size(FRAME_RECEIVE_MAX);
        let transport = Self {
            own,
            peers,
            connector: connector.clone(),
            inlet,
            stop,
            runtime: tokio::runtime::Handle::current(),
        };
        (Arc::new(transport), service)
    }

    fn queue(&self, node: NodeId) -> Option<Arc<PeerQueue>> {
        self.peers.read().get(&node).map(|p| p.queue.clone())
    }
}

impl Transport for GrpcTransport {
    fn send(&self, messages: Vec<Message>) {
        // There are few peers, so one pass per peer is cheap and preserves the message order.
        let mut messages: Vec<Option<Message>> = messages.into_iter().map(Some).collect();
        for (node, peer) in &*self.peers.read() {
            let theirs = |m: &Option<Message>| m.as_ref().is_some_and(|m| m.to == *node);
            if messages.iter().any(theirs)
                && !peer.queue.push(messages.iter_mut().filter(|m| theirs(m)).filter_map(Option::take))
            {
                self.inlet.unreachable(*node);
            }
        }
    }

    fn set_spare(&self, members: &[NodeId]) {
        for (node, peer) in &*self.peers.read() {
            peer.queue.spare.store(members.contains(node), Relaxed);
        }
    }

    fn gossip(&self, gossip: &Gossip) {
        for peer in self.peers.read().values() {
            peer.queue.gossip(gossip.clone());
        }
    }

    fn pulse(&self, term: u64) {
        for peer in self.peers.read().values() {
            peer.queue.pulse(term);
        }
    }

    fn forward(
        &self,
        to: NodeId,
        payload: Bytes,
        deadline: Instant,
    ) -> BoxFuture<'static, Result<Bytes, ForwardError>> {
        let Some(queue) = self.queue(to).filter(|_| payload.len() <= FORWARD_BYTES_MAX) else {
            return futures::future::ready(Err(ForwardError::NotSent)).boxed();
        };
        async move {
            let (id, answer) = queue.forward(payload)?;
            match tokio::time::timeout_at(deadline.into(), answer).await {
                Ok(Ok(result)) => result,
                Ok(Err(_)) => Err(ForwardError::Unknown),
                Err(_) => Err(queue.abandon(id)),
            }
        }
        .boxed()
    }

    fn set_peers(&self, wanted: BTreeMap<NodeId, Vec<String>>) {
        let mut peers = self.peers.write();
        if self.stop.is_cancelled() {
            return;
        }
        peers.retain(|node, peer| {
            let stays = wanted.contains_key(node);
            if !stays {
                peer.stop.cancel();
            }
            stays
        });
        for (node, addresses) in wanted {
            if node == self.own {
                continue;
            }
            if let Some(peer) = peers.get(&node) {
                peer.addresses_to_try.set(addresses);
                continue;
            }
            let addresses_to_try = Arc::new(PeerAddresses::new(addresses));
            let (queue, stop) = (Arc::new(PeerQueue::default()), self.stop.child_token());
            let redial = Arc::new(Notify::new());
            let link = Link {
                node,
                addresses: addresses_to_try.clone(),
                connector: self.connector.clone(),
                inlet: self.inlet.clone(),
                queue: queue.clone(),
                redial: redial.clone(),
                stop: stop.clone(),
            };
            self.runtime.spawn(link.run());
            peers.insert(node, Peer { addresses_to_try, queue, redial, stop });
        }
    }

    fn send_snapshot(
        &self,
        to: NodeId,
        source: Arc<dyn Source>,
        message: Bytes,
        limits: SnapshotLimits,
    ) -> BoxFuture<'static, Result<(), String>> {
        let Some(address) = self.peers.read().get(&to).map(|p| p.addresses_to_try.current()) else {
            return futures::future::ready(Err("no such peer".to_owned())).boxed();
        };
        let (connector, inlet) = (self.connector.clone(), self.inlet.clone());
        let sending = SnapshotSender { to, address, connector, inlet, source, message, limits };
        let stop = self.stop.clone();
        async move {
            stop.run_until_cancelled(sending.run()).await.unwrap_or_else(|| Err("the node is closing".into()))
        }
        .boxed()
    }

    fn probe(&self, node: NodeId, address: String) -> BoxFuture<'static, Result<(), ConnectError>> {
        let (connector, limit) = (self.connector.clone(), self.inlet.limits().link);
        async move {
            match timeout(limit, connector.connect(node, &address)).await {
                Ok(reached) => reached.map(|_| ()),
                Err(_) => Err(ConnectError::silent()),
            }
        }
        .boxed()
    }

    fn is_gone(&self, node: NodeId) -> BoxFuture<'static, bool> {
        let Some(address) = self.peers.read().get(&node).map(|peer| peer.addresses_to_try.current()) else {
            return futures::future::ready(false).boxed();
        };
        self.probe(node, address).map(|reached| reached.is_err_and(|error| error.is_refused)).boxed()
    }

    fn connected(&self, node: NodeId) -> bool {
        self.queue(node).is_some_and(|q| q.is_up())
    }

    fn close(&self) {
        self.stop.cancel();
    }

    fn metrics(&self) -> Vec<(&'static str, f64)> {
        let sum =
            |of: fn(&PeerQueue) -> u64| self.peers.read().values().map(|p| of(&p.queue)).sum::<u64>() as f64;
        vec![
            ("peer_frames_total", sum(|q| q.frames.load(Relaxed))),
            ("peer_messages_total", sum(|q| q.messages.load(Relaxed))),
            ("peer_messages_dropped_total", sum(|q| q.dropped.load(Relaxed))),
            ("forwards_sent_total", sum(|q| q.forwards.load(Relaxed))),
        ]
    }
}

/// Serves the inbound links.
pub struct PeerEndpoint {
    peers: Peers,
    inlet: Arc<dyn Inlet>,
    stop: CancellationToken,
    /// The number of forwarded calls being executed, across all links.
    in_flight: Arc<AtomicUsize>,
    newest: NewestLinks,
}

/// For each peer, the time at which its newest open link began.
type NewestLinks = Arc<parking_lot::Mutex<std::collections::BTreeMap<NodeId, std::time::Instant>>>;

#[tonic::async_trait]
impl Rpc for PeerEndpoint {
    type LinkStream = BoxStream<'static, Result<LinkResponse, Status>>;
    type SendSnapshotStream = BoxStream<'static, Result<SendSnapshotResponse, Status>>;

    async fn send_snapshot(
        &self,
        request: Request<Streaming<SendSnapshotRequest>>,
    ) -> Result<Response<Self::SendSnapshotStream>, Status> {
        let Some(certificate) = request.extensions().get::<PeerIdentity>().cloned() else {
            return Err(refused(&Refusal::Certificate("none".into())));
        };
        let responses = snapshot::receive(self.inlet.clone(), certificate, request.into_inner()).await?;
        Ok(Response::new(responses))
    }

    async fn link(
        &self,
        request: Request<Streaming<LinkRequest>>,
    ) -> Result<Response<Self::LinkStream>, Status> {
        let refuse = |refusal: Refusal| {
            tracing::warn!(reason = %refusal, "refused a peer");
            refused(&refusal)
        };
        let Some(certificate) = request.extensions().get::<PeerIdentity>().cloned() else {
            return Err(refuse(Refusal::Certificate("none".into())));
        };
        let mut frames = request.into_inner();
        let first = timeout(self.inlet.limits().link, frames.message())
            .await
            .map_err(|_| Status::deadline_exceeded("no hello"))??
            .and_then(|frame| frame.hello)
            .ok_or_else(|| refuse(Refusal::Malformed("no hello")))?;
        let hello = wire::hello_in(&first).map_err(refuse)?;
        self.inlet.on_hello(&hello, &certificate).map_err(refuse)?;
        if let Some(peer) = self.peers.read().get(&hello.node) {
            peer.redial.notify_waiters();
        }
        let replies = Arc::new(ReplyQueue::default());
        let reader = Reader {
            from: hello.node,
            incarnation: hello.incarnation,
            inlet: self.inlet.clone(),
            replies: replies.clone(),
            in_flight: self.in_flight.clone(),
            opened: crate::shell::system::monotonic(),
            newest: self.newest.clone(),
        };
        self.newest.lock().insert(reader.from, reader.opened);
        let stop = self.stop.clone();
        tokio::spawn(async move {
            tokio::select! {
                () = stop.cancelled() => {}
                end = reader.run(frames) => {
                    tracing::debug!(node = reader.from, ?end, "inbound link ended");
                    reader.inlet.clone().on_inbound_link_ended(reader.from);
                }
            }
            reader.replies.end();
            reader.newest.lock().retain(|node, opened| (*node, *opened) != (reader.from, reader.opened));
            reader.inlet.on_clone(reader.from, false);
        });
        let ours = LinkResponse {
            hello: Some(wire::hello_out(&self.inlet.hello(hello.node))),
            ..LinkResponse::default()
        };
        let responses = futures::stream::unfold((Some(ours), replies), |(first, replies)| async move {
            if let Some(hello) = first {
                return Some((Ok(hello), (None, replies)));
            }
            // On timeout, send an empty frame as a keep-alive.
            let _ = timeout(KEEP_ALIVE, replies.changed()).await;
            let waiting = replies.take()?;
            Some((Ok(LinkResponse { hello: None, replies: waiting }), (None, replies)))
        });
        Ok(Response::new(responses.boxed()))
    }
}

/// Reads one inbound link.
struct Reader {
    from: NodeId,
    incarnation: Uuid,
    inlet: Arc<dyn Inlet>,
    replies: Arc<ReplyQueue>,
    in_flight: Arc<AtomicUsize>,
    opened: std::time::Instant,
    newest: NewestLinks,
}

/// A guard that releases a forwarded call's slot, even if its handler panics.
struct Slot(Arc<AtomicUsize>);

impl Drop for Slot {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Relaxed);
    }
}

impl Reader {
    async fn run(&self, mut frames: Streaming<LinkRequest>) -> Result<(), Status> {
        // A live link carries at least gossip, and its sender gives up first.
        let silence = self.inlet.limits().link * 2;
        let mut first = true;
        loop {
            let frame = timeout(silence, frames.message())
                .await
                .map_err(|_| Status::deadline_exceeded("the peer is silent"))??;
            let Some(frame) = frame else { return Ok(()) };
            // A process has one link to each peer, and a link that it has left falls silent.
            let newest = self.newest.lock().get(&self.from).copied();
            if newest.is_some_and(|opened| {
                opened > self.opened
                    && crate::shell::system::monotonic().duration_since(opened) > silence + KEEP_ALIVE
            }) {
                self.inlet.on_clone(self.from, true);
            }
            if std::mem::take(&mut first) {
                self.inlet.on_accepted(self.from, self.incarnation);
            }
            if frame.pulse_term != 0 {
                self.inlet.pulse(self.from, frame.pulse_term);
            }
            if !frame.raft.is_empty() {
                let messages = wire::messages_in(&frame.raft).map_err(|r| refused(&r))?;
                self.inlet.messages(self.from, messages);
            }
            for forward in frame.forwards {
                self.handle_forward(forward.id, forward.payload);
            }
            if let Some(gossip) = &frame.gossip {
                self.inlet.gossip(self.from, wire::gossip_in(gossip)).map_err(|r| refused(&r))?;
            }
        }
    }

    fn handle_forward(&self, id: u64, payload: Bytes) {
        let slot = Slot(self.in_flight.clone());
        if self.in_flight.fetch_add(1, Relaxed) >= FORWARDS_MAX {
            return self.replies.push(id, Err(super::ForwardRefusal::Full));
        }
        match self.inlet.forward(self.from, payload) {
            Ok(work) => {
                let replies = self.replies.clone();
                // Spawn it apart from the link, so that a started call completes even if the sender
                // disconnects.
                tokio::spawn(async move {
                    let _slot = slot;
                    replies.push(id, Ok(work.await));
                });
            }
            Err(refusal) => self.replies.push(id, Err(refusal)),
        }
    }
}
