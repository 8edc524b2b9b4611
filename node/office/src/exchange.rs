//! Sends a sync request to the cluster, hedging it across the nodes.
//!
//! Sync requests are idempotent. If a node is slow, the request is also sent to the next node, and the first
//! response wins. This leaves time for an election before the lease expires. The exchange stays with a node
//! while it responds, and moves to the leader when that is reachable. Proxied calls go to the same node, so
//! they save a hop.

use crate::{
    call::{framed, grpc_headers, unframed},
    nodes::{Lane, Node, Nodes},
};
use bytes::{Bytes, BytesMut};
use futures::{StreamExt, stream::FuturesUnordered};
use http_body_util::{BodyExt, Full};
use okno_client::{Class, Effect, classify};
use okno_domain::{level, method::Method};
use okno_proto::{metadata, v1};
use okno_runtime::office::{Asked, RESPONSE_BYTES_MAX, SyncRequest, SyncResponse};
use parking_lot::Mutex;
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::time::{Instant, sleep_until};
use tonic::{Code, Status, body::Body};

const PATH: &str = Method::ExchangeWithOffice.path;
/// The minimum silence before the request is also sent to a second node. It covers a long poll and a round
/// trip. The delay grows on a link that is consistently slow.
const HEDGE_DELAY_MIN: Duration = Duration::from_millis(700);
const HEDGE_DELAY_MAX: Duration = Duration::from_millis(1_300);
/// The delay before the request is sent to each further node.
const NEXT_HEDGE_DELAY: Duration = Duration::from_millis(300);
/// The delay before a node that failed is tried again.
const RETRY_DELAY: Duration = Duration::from_millis(150);
/// The time without response data after which the request is sent to no further node, because it may be out
/// of date.
const HEDGE_WINDOW: Duration = Duration::from_secs(2);
/// The initial time without response data after which a request fails. It doubles, up to `TIMEOUT_MAX`, after
/// each timeout in which a node accepted the connection but had not responded yet.
const TIMEOUT_MIN: Duration = Duration::from_secs(3);
const TIMEOUT_MAX: Duration = Duration::from_secs(12);
/// The bandwidth of the slowest supported link, in bytes per second. Timeouts are extended by the request's
/// transfer time at this rate.
const SLOWEST_LINK_RATE: u64 = 16 * 1024;
/// How long the exchange stops preferring the leader, after the node that it tried first was not the one to
/// respond.
const LEADER_BACKOFF: Duration = Duration::from_secs(30);
/// The interval at which standby connections to the other nodes are opened, so that a failover needs no
/// handshake.
const STANDBY_INTERVAL: Duration = Duration::from_secs(3);
/// An upper bound on the encoded size of a pull request, in bytes.
const PULL_BYTES_MAX: usize = 1024;

/// The reason why a sync request got no response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExchangeError {
    /// True if a node rejected the certificate or the request, so that an immediate retry is pointless.
    pub refused: bool,
    /// A description for logs and operators, with the address of the node that failed.
    pub why: String,
}

struct NodeResponse {
    sync_response: SyncResponse,
    leader: u64,
    /// The time from sending the request to receiving the response headers.
    took: Duration,
}

/// The progress of one sync request, shared by its attempts at all nodes.
struct Progress {
    /// The time from which the timeouts count: the last arrival of response data, or else the estimated end
    /// of the request's own transfer.
    silent_since: Mutex<Instant>,
    /// True if a node accepted a new connection for this request.
    reached: AtomicBool,
}

/// The client for sync requests. It chooses the node, hedges slow requests and adapts its timeouts to the
/// link.
pub struct Exchange {
    nodes: Arc<Nodes>,
    /// Set while parts of a response are arriving. The clock loop, which tracks the lease, resets it.
    pub arriving: Arc<AtomicBool>,
    /// The index of the node to try first.
    first: usize,
    /// The id of the last known leader, or 0 if it is unknown.
    leader: u64,
    /// The cluster generation and index of the newest response. A response from a node that is behind them is
    /// rejected.
    newest: (u64, u64),
    /// The smoothed time until the response headers arrive.
    latency: Duration,
    limit: Duration,
    avoid_leader_until: Instant,
    spares_at: Instant,
}

impl Exchange {
    pub fn new(nodes: Arc<Nodes>) -> Self {
        Self {
            first: rand::random::<usize>() % nodes.all.len(),
            nodes,
            arriving: Arc::default(),
            leader: 0,
            newest: (0, 0),
            latency: Duration::ZERO,
            limit: TIMEOUT_MIN,
            avoid_leader_until: Instant::now(),
            spares_at: Instant::now(),
        }
    }

    /// Encodes and sends a request. It is used before the office's store is open, when no `Office` exists to
    /// build requests.
    pub async fn send(&mut self, request: SyncRequest) -> Result<SyncResponse, ExchangeError> {
        let too_large = || ExchangeError { refused: true, why: "the ask is too large".to_owned() };
        self.request(request.encode(level::OFFICES).ok_or_else(too_large)?).await
    }

    /// Sends an encoded request and returns the first response. Fails on the first refusal, or after several
    /// seconds of silence.
    pub async fn request(&mut self, request: Bytes) -> Result<SyncResponse, ExchangeError> {
        let nodes = self.nodes.clone();
        let count = nodes.all.len();
        let first = self.leader_index().unwrap_or(self.first);
        // The node that responded last is tried first or second.
        let mut order = vec![first];
        order.extend((0..count).map(|step| (self.first + step) % count).filter(|index| *index != first));
        let transfer_time = Duration::from_millis(request.len() as u64 * 1_000 / SLOWEST_LINK_RATE);
        let began = Instant::now();
        let progress =
            Progress { silent_since: Mutex::new(began + transfer_time), reached: AtomicBool::new(false) };
        let (arriving, newest, limit) = (self.arriving.clone(), self.newest, self.limit);
        let attempt = |index: usize, request: Bytes| {
            let sending = Attempt { nodes: &nodes, progress: &progress, arriving: &arriving, newest, limit };
            async move { (index, sending.at(index, request).await) }
        };
        let mut in_flight = FuturesUnordered::new();
        in_flight.push(attempt(first, request.clone()));
        // The earliest time at which each node may be tried, or `None` while a request to it is in flight.
        let mut free = vec![Some(began); count];
        free[first] = None;
        let mut hedge_delay =
            (self.latency * 5 / 4 + NEXT_HEDGE_DELAY / 2).clamp(HEDGE_DELAY_MIN, HEDGE_DELAY_MAX);
        let mut why = "no node answers".to_owned();
        let outcome = loop {
            let (now, silent_since) = (Instant::now(), *progress.silent_since.lock());
            let next =
                order.iter().filter_map(|index| Some((free[*index]?, *index))).min_by_key(|(at, _)| *at);
            let next = next
                .map(|(at, index)| {
                    (if in_flight.is_empty() { at } else { at.max(silent_since + hedge_delay) }, index)
                })
                .filter(|(at, _)| (*at).max(now) < silent_since + HEDGE_WINDOW);
            if now >= silent_since + limit || (next.is_none() && in_flight.is_empty()) {
                break Err(ExchangeError { refused: false, why });
            }
            if let Some((_, index)) = next.filter(|(at, _)| *at <= now) {
                free[index] = None;
                in_flight.push(attempt(index, without_wait(&request)));
                hedge_delay = now.saturating_duration_since(silent_since) + NEXT_HEDGE_DELAY + transfer_time;
                continue;
            }
            let (index, reply) = tokio::select! {
                biased;
                Some(ended) = in_flight.next() => ended,
                () = sleep_until(next.map_or(silent_since + limit, |(at, _)| at)) => continue,
            };
            free[index] = Some(Instant::now() + RETRY_DELAY);
            match reply {
                Ok(reply) => break Ok((index, reply)),
                Err(error) if error.refused => break Err(error),
                Err(error) => why = error.why,
            }
        };
        drop(in_flight);
        let overtaken = free[first].is_none();
        match outcome {
            Ok((index, reply)) => {
                if index != first {
                    self.avoid_leader_until = Instant::now() + LEADER_BACKOFF;
                }
                self.record_response(index, &reply);
                if overtaken {
                    nodes.all[first].abort();
                }
                Ok(reply.sync_response)
            }
            Err(error) => {
                nodes.active.send_replace(None);
                nodes.all.iter().for_each(Node::abort);
                let busy = progress.reached.load(Relaxed) && free.contains(&None);
                self.limit = if busy { (limit * 2).min(TIMEOUT_MAX) } else { TIMEOUT_MIN };
                (self.first, self.leader) = ((self.first + 1) % count, 0);
                Err(error)
            }
        }
    }

    /// Returns the index of the leader if it is already connected and not being avoided. If no address is
    /// known to be the leader's, returns a connected node whose id is still unknown.
    fn leader_index(&self) -> Option<usize> {
        let of = |id: u64| {
            self.nodes
                .all
                .iter()
                .position(|node| node.id.load(Relaxed) == id && node.is_connected(Lane::Exchange))
        };
        let known = self.nodes.all.iter().any(|node| node.id.load(Relaxed) == self.leader);
        let free = self.leader != 0 && Instant::now() >= self.avoid_leader_until;
        free.then(|| of(if known { self.leader } else { 0 })).flatten()
    }

    fn record_response(&mut self, index: usize, reply: &NodeResponse) {
        let status = &reply.sync_response.standing;
        (self.first, self.leader, self.newest) = (index, reply.leader, (status.origin, status.index));
        self.latency = (self.latency * 7 + reply.took.min(HEDGE_DELAY_MAX)) / 8;
        self.limit = (reply.took * 2).clamp(TIMEOUT_MIN, TIMEOUT_MAX);
        if self.nodes.active.send_if_modified(|heard| heard.replace(index) != Some(index)) {
            tracing::info!(node = self.nodes.all[index].address(), "a node answers");
        }
        if Instant::now() < self.spares_at {
            return;
        }
        self.spares_at = Instant::now() + STANDBY_INTERVAL;
        let spares =
            (0..self.nodes.all.len()).map(|spare| (spare, Lane::Exchange)).chain([(index, Lane::Calls)]);
        for (spare, lane) in spares.filter(|(spare, lane)| !self.nodes.all[*spare].is_connected(*lane)) {
            let nodes = self.nodes.clone();
            // A node that is unreachable now is retried in the next round.
            tokio::spawn(async move { drop(nodes.all[spare].open(lane).await) });
        }
    }
}

/// Returns the request with long polling turned off, for hedged attempts that have no time to wait.
fn without_wait(request: &Bytes) -> Bytes {
    let decoded = (request.len() <= PULL_BYTES_MAX).then(|| Asked::decode(request).ok()).flatten();
    let at_once = match decoded {
        Some(Asked { ask: SyncRequest::Pull { pass, place: index, wait: true }, .. }) => {
            SyncRequest::Pull { pass, place: index, wait: false }.encode(level::OFFICES)
        }
        _ => None,
    };
    at_once.unwrap_or_else(|| request.clone())
}

/// One attempt to send a sync request to one node.
struct Attempt<'a> {
    nodes: &'a Nodes,
    progress: &'a Progress,
    arriving: &'a AtomicBool,
    newest: (u64, u64),
    limit: Duration,
}

impl Attempt<'_> {
    async fn at(self, index: usize, request: Bytes) -> Result<NodeResponse, ExchangeError> {
        let node = &self.nodes.all[index];
        let failed =
            |refused, why: String| ExchangeError { refused, why: format!("{}: {why}", node.address()) };
        let new = !node.is_connected(Lane::Exchange);
        let sender = node.open(Lane::Exchange).await.map_err(|error| failed(false, error.to_string()))?;
        self.progress.reached.fetch_or(new, Relaxed);
        let within = self.limit + self.progress.silent_since.lock().saturating_duration_since(Instant::now());
        let body = Body::new(Full::new(framed(&v1::ExchangeWithOfficeRequest { ask: request })));
        let began = Instant::now();
        let sent = node.send(sender, PATH, grpc_headers(within), body).await;
        let (head, mut body) = sent.map_err(|broken| failed(false, broken.why))?.into_parts();
        let took = began.elapsed();
        let number = |name| head.headers.get(name).and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
        node.id.store(number(metadata::SERVED_BY).unwrap_or_default(), Relaxed);
        if let Some(status) =
            Status::from_header_map(&head.headers).filter(|status| status.code() != Code::Ok)
        {
            let reading = classify(&status, Effect::Reads);
            return Err(failed(reading.class == Class::Refused, reading.problem.to_string()));
        }
        let mut bytes = BytesMut::new();
        while let Some(frame) = body.frame().await {
            let Ok(data) = frame.map_err(|error| failed(false, error.to_string()))?.into_data() else {
                break;
            };
            bytes.extend_from_slice(&data);
            if bytes.len() as u64 > RESPONSE_BYTES_MAX + 64 {
                return Err(failed(true, "the answer is too large".to_owned()));
            }
            let whole =
                bytes.get(1..).and_then(<[u8]>::first_chunk).map(|length| u32::from_be_bytes(*length));
            if whole.is_some_and(|length| bytes.len() - 5 < length as usize) {
                *self.progress.silent_since.lock() = Instant::now();
                self.arriving.store(true, Relaxed);
                self.nodes.record_activity();
            }
        }
        let response: v1::ExchangeWithOfficeResponse =
            unframed(&bytes.freeze()).ok_or_else(|| failed(false, "the answer broke off".to_owned()))?;
        let sync_response =
            SyncResponse::decode(&response.said).map_err(|error| failed(true, error.to_string()))?;
        if (sync_response.standing.origin, sync_response.standing.index) < self.newest {
            return Err(failed(false, "the node lags".to_owned()));
        }
        self.nodes.record_activity();
        Ok(NodeResponse { sync_response, leader: number(metadata::LEADER).unwrap_or_default(), took })
    }
}
