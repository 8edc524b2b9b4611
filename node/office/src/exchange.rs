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
use okno_domain::level;
use okno_proto::{metadata, v1};
use okno_runtime::office::{Ask, Asked, SAID_BYTES_MAX, Said};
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

const PATH: &str = "/okno.v1.OfficeLineService/ExchangeWithOffice";
/// The minimum silence before the request is also sent to a second node. It covers a long poll and a round
/// trip. The delay grows on a link that is consistently slow.
const PATIENCE_MIN: Duration = Duration::from_millis(700);
const PATIENCE_MAX: Duration = Duration::from_millis(1_300);
/// The delay before the request is sent to each further node.
const NEXT_AFTER: Duration = Duration::from_millis(300);
/// The delay before a node that failed is tried again.
const AGAIN_AFTER: Duration = Duration::from_millis(150);
/// The silence after which no further node is tried, because the request may be out of date.
const ASKING_FOR: Duration = Duration::from_secs(2);
/// The initial silence after which a request fails. It doubles while nodes accept connections but are still
/// preparing the response.
const LIMIT_MIN: Duration = Duration::from_secs(3);
const LIMIT_MAX: Duration = Duration::from_secs(12);
/// The bandwidth of the slowest supported link, in bytes per second. Timeouts are extended by the request's
/// transfer time at this rate.
const SLOWEST_LINE: u64 = 16 * 1024;
/// How long the exchange avoids the leader after the preferred node failed to respond first.
const REST: Duration = Duration::from_secs(30);
/// The interval at which standby connections to the other nodes are opened, so that a failover needs no
/// handshake.
const SPARES_EVERY: Duration = Duration::from_secs(3);
/// An upper bound on the encoded size of a pull request, in bytes.
const PULL_BYTES_MAX: usize = 1024;

/// The reason why a sync request got no response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unanswered {
    /// True if a node rejected the certificate or the request, so that an immediate retry is pointless.
    pub refused: bool,
    /// A description for logs and operators, with the address of the node that failed.
    pub why: String,
}

struct Answer {
    said: Said,
    leader: u64,
    /// The time from sending the request to receiving the response headers.
    took: Duration,
}

/// The progress of one sync request, shared by its attempts at all nodes.
struct Progress {
    /// The start of the current silence, not counting the request's own transfer time.
    quiet: Mutex<Instant>,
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
    usual: Duration,
    limit: Duration,
    stays_until: Instant,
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
            usual: Duration::ZERO,
            limit: LIMIT_MIN,
            stays_until: Instant::now(),
            spares_at: Instant::now(),
        }
    }

    /// Encodes and sends a request. It is used before the office's store is open, when no `Office` exists to
    /// build requests.
    pub async fn plain(&mut self, ask: Ask) -> Result<Said, Unanswered> {
        let too_large = || Unanswered { refused: true, why: "the ask is too large".to_owned() };
        self.ask(ask.encode(level::OFFICES).ok_or_else(too_large)?).await
    }

    /// Sends an encoded request and returns the first response. Fails on the first refusal, or after several
    /// seconds of silence.
    pub async fn ask(&mut self, ask: Bytes) -> Result<Said, Unanswered> {
        let nodes = self.nodes.clone();
        let count = nodes.all.len();
        let first = self.towards_leader().unwrap_or(self.first);
        // The node that responded last is tried first or second.
        let mut order = vec![first];
        order.extend((0..count).map(|step| (self.first + step) % count).filter(|place| *place != first));
        let on_its_way = Duration::from_millis(ask.len() as u64 * 1_000 / SLOWEST_LINE);
        let began = Instant::now();
        let progress = Progress { quiet: Mutex::new(began + on_its_way), reached: AtomicBool::new(false) };
        let (arriving, newest, limit) = (self.arriving.clone(), self.newest, self.limit);
        let attempt = |place: usize, ask: Bytes| {
            let asking = Asking { nodes: &nodes, progress: &progress, arriving: &arriving, newest, limit };
            async move { (place, asking.at(place, ask).await) }
        };
        let mut under_way = FuturesUnordered::new();
        under_way.push(attempt(first, ask.clone()));
        // The earliest time at which each node may be tried, or `None` while a request to it is in flight.
        let mut free = vec![Some(began); count];
        free[first] = None;
        let mut patience = (self.usual * 5 / 4 + NEXT_AFTER / 2).clamp(PATIENCE_MIN, PATIENCE_MAX);
        let mut why = "no node answers".to_owned();
        let outcome = loop {
            let (now, quiet) = (Instant::now(), *progress.quiet.lock());
            let next =
                order.iter().filter_map(|place| Some((free[*place]?, *place))).min_by_key(|(at, _)| *at);
            let next = next
                .map(|(at, place)| (if under_way.is_empty() { at } else { at.max(quiet + patience) }, place))
                .filter(|(at, _)| (*at).max(now) < quiet + ASKING_FOR);
            if now >= quiet + limit || (next.is_none() && under_way.is_empty()) {
                break Err(Unanswered { refused: false, why });
            }
            if let Some((_, place)) = next.filter(|(at, _)| *at <= now) {
                free[place] = None;
                under_way.push(attempt(place, hurried(&ask)));
                patience = now.saturating_duration_since(quiet) + NEXT_AFTER + on_its_way;
                continue;
            }
            let (place, answer) = tokio::select! {
                biased;
                Some(ended) = under_way.next() => ended,
                () = sleep_until(next.map_or(quiet + limit, |(at, _)| at)) => continue,
            };
            free[place] = Some(Instant::now() + AGAIN_AFTER);
            match answer {
                Ok(answer) => break Ok((place, answer)),
                Err(unanswered) if unanswered.refused => break Err(unanswered),
                Err(unanswered) => why = unanswered.why,
            }
        };
        drop(under_way);
        let overtaken = free[first].is_none();
        match outcome {
            Ok((place, answer)) => {
                if place != first {
                    self.stays_until = Instant::now() + REST;
                }
                self.settle(place, &answer);
                if overtaken {
                    nodes.all[first].cut();
                }
                Ok(answer.said)
            }
            Err(unanswered) => {
                nodes.heard.send_replace(None);
                nodes.all.iter().for_each(Node::cut);
                let at_work = progress.reached.load(Relaxed) && free.contains(&None);
                self.limit = if at_work { (limit * 2).min(LIMIT_MAX) } else { LIMIT_MIN };
                (self.first, self.leader) = ((self.first + 1) % count, 0);
                Err(unanswered)
            }
        }
    }

    /// Returns the index of the leader if it is already connected and not being avoided. If no address is
    /// known to be the leader's, returns a connected node whose id is still unknown.
    fn towards_leader(&self) -> Option<usize> {
        let of = |id: u64| {
            self.nodes
                .all
                .iter()
                .position(|node| node.id.load(Relaxed) == id && node.is_connected(Lane::Exchange))
        };
        let known = self.nodes.all.iter().any(|node| node.id.load(Relaxed) == self.leader);
        let free = self.leader != 0 && Instant::now() >= self.stays_until;
        free.then(|| of(if known { self.leader } else { 0 })).flatten()
    }

    fn settle(&mut self, place: usize, answer: &Answer) {
        let standing = &answer.said.standing;
        (self.first, self.leader, self.newest) = (place, answer.leader, (standing.origin, standing.index));
        self.usual = (self.usual * 7 + answer.took.min(PATIENCE_MAX)) / 8;
        self.limit = (answer.took * 2).clamp(LIMIT_MIN, LIMIT_MAX);
        if self.nodes.heard.send_if_modified(|heard| heard.replace(place) != Some(place)) {
            tracing::info!(node = self.nodes.all[place].address(), "a node answers");
        }
        if Instant::now() < self.spares_at {
            return;
        }
        self.spares_at = Instant::now() + SPARES_EVERY;
        let spares =
            (0..self.nodes.all.len()).map(|spare| (spare, Lane::Exchange)).chain([(place, Lane::Calls)]);
        for (spare, lane) in spares.filter(|(spare, lane)| !self.nodes.all[*spare].is_connected(*lane)) {
            let nodes = self.nodes.clone();
            // A node that is unreachable now is retried in the next round.
            tokio::spawn(async move { drop(nodes.all[spare].open(lane).await) });
        }
    }
}

/// Returns the request with long polling turned off, for hedged attempts that have no time to wait.
fn hurried(ask: &Bytes) -> Bytes {
    let asked = (ask.len() <= PULL_BYTES_MAX).then(|| Asked::decode(ask).ok()).flatten();
    let at_once = match asked {
        Some(Asked { ask: Ask::Pull { pass, place, wait: true }, .. }) => {
            Ask::Pull { pass, place, wait: false }.encode(level::OFFICES)
        }
        _ => None,
    };
    at_once.unwrap_or_else(|| ask.clone())
}

/// One attempt to send a sync request to one node.
struct Asking<'a> {
    nodes: &'a Nodes,
    progress: &'a Progress,
    arriving: &'a AtomicBool,
    newest: (u64, u64),
    limit: Duration,
}

impl Asking<'_> {
    async fn at(self, place: usize, ask: Bytes) -> Result<Answer, Unanswered> {
        let node = &self.nodes.all[place];
        let failed = |refused, why: String| Unanswered { refused, why: format!("{}: {why}", node.address()) };
        let new = !node.is_connected(Lane::Exchange);
        let sender = node.open(Lane::Exchange).await.map_err(|error| failed(false, error.to_string()))?;
        self.progress.reached.fetch_or(new, Relaxed);
        let within = self.limit + self.progress.quiet.lock().saturating_duration_since(Instant::now());
        let body = Body::new(Full::new(framed(&v1::ExchangeWithOfficeRequest { ask })));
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
            if bytes.len() as u64 > SAID_BYTES_MAX + 64 {
                return Err(failed(true, "the answer is too large".to_owned()));
            }
            let whole =
                bytes.get(1..).and_then(<[u8]>::first_chunk).map(|length| u32::from_be_bytes(*length));
            if whole.is_some_and(|length| bytes.len() - 5 < length as usize) {
                *self.progress.quiet.lock() = Instant::now();
                self.arriving.store(true, Relaxed);
                self.nodes.note_bytes();
            }
        }
        let response: v1::ExchangeWithOfficeResponse =
            unframed(&bytes.freeze()).ok_or_else(|| failed(false, "the answer broke off".to_owned()))?;
        let said = Said::decode(&response.said).map_err(|error| failed(true, error.to_string()))?;
        if (said.standing.origin, said.standing.index) < self.newest {
            return Err(failed(false, "the node lags".to_owned()));
        }
        self.nodes.note_bytes();
        Ok(Answer { said, leader: number(metadata::LEADER).unwrap_or_default(), took })
    }
}
