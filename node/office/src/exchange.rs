//! One ask, at whichever node answers.
//!
//! Giving an ask twice does no harm. So a node that is late is not waited for: the next one is asked beside it, and the first
//! answer counts. That leaves time for an election before the lease ends. The exchange stays with a node while it answers, and
//! goes to the leader when that is within reach: calls follow it, and save a hop there.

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
/// After this silence the next node is asked as well: a held answer and a round trip, more on a line that is always slower.
const PATIENCE_MIN: Duration = Duration::from_millis(700);
const PATIENCE_MAX: Duration = Duration::from_millis(1_300);
/// The same for each further node.
const NEXT_AFTER: Duration = Duration::from_millis(300);
/// Before a node is asked again that had no answer.
const AGAIN_AFTER: Duration = Duration::from_millis(150);
/// After this silence no further node is asked: what is to be asked may have changed.
const ASKING_FOR: Duration = Duration::from_secs(2);
/// After this silence the ask is given up. It doubles while nodes take connections and are still at work on the answer.
const LIMIT_MIN: Duration = Duration::from_secs(3);
const LIMIT_MAX: Duration = Duration::from_secs(12);
/// Bytes a second of the slowest line: an ask gets the time that it takes there.
const SLOWEST_LINE: u64 = 16 * 1024;
/// How long the exchange stays away from a leader that did not answer.
const REST: Duration = Duration::from_secs(30);
/// How often connections to the other nodes are made, so that the loss of one costs no handshake.
const SPARES_EVERY: Duration = Duration::from_secs(3);
/// No pull is longer, in bytes.
const PULL_BYTES_MAX: usize = 1024;

/// Why an ask has no answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unanswered {
    /// A node has refused the certificate or the ask: asking again soon changes nothing.
    pub refused: bool,
    /// For the log and for people; it names the node.
    pub why: String,
}

struct Answer {
    said: Said,
    leader: u64,
    /// From the ask to the head of its answer.
    took: Duration,
}

/// How one ask gets on, over all its nodes.
struct Progress {
    /// Since when nothing was heard, not counting the ask's own way.
    quiet: Mutex<Instant>,
    /// A node has taken a new connection and the ask.
    reached: AtomicBool,
}

/// See the module.
pub struct Exchange {
    nodes: Arc<Nodes>,
    /// Set while parts of an answer arrive; whoever counts the lease takes it back.
    pub arriving: Arc<AtomicBool>,
    /// Asked first.
    first: usize,
    /// Node that leads, as last heard; 0: unknown.
    leader: u64,
    /// Generation of the cluster and index of the newest answer: a node that is behind it has nothing to say.
    newest: (u64, u64),
    /// What an answer takes to begin, smoothed.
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

    /// For asks that are made before there is an office to make them.
    pub async fn plain(&mut self, ask: Ask) -> Result<Said, Unanswered> {
        let too_large = || Unanswered { refused: true, why: "the ask is too large".to_owned() };
        self.ask(ask.encode(level::OFFICES).ok_or_else(too_large)?).await
    }

    /// Fails after some seconds of silence, or with the first refusal.
    pub async fn ask(&mut self, ask: Bytes) -> Result<Said, Unanswered> {
        let nodes = self.nodes.clone();
        let count = nodes.all.len();
        let first = self.towards_leader().unwrap_or(self.first);
        // The node that answered last comes second, if not first.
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
        // From when on each node may be asked; `None`: it is being asked.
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

    /// The leader's place, or one that may turn out to be it, if an ask would leave for it at once.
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
            // A node that is away now is tried again with the next ones.
            tokio::spawn(async move { drop(nodes.all[spare].open(lane).await) });
        }
    }
}

/// The same ask, not to be held back: time is short by now.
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

/// An ask on its way to one node.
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
