//! `oknoctl bench overload`: one portal asks for several times what the cluster can do, beside a clerk.
//!
//! The portal behaves like a stock gRPC client that waits for no reply and never retries. It opens cases, or puts new keys into
//! etcd. The clerk adds a document to one case and reads it, in turns, and does not retry either. The clerk has a thread of its own, so
//! that its times are those of the cluster and not of the portal's queue.

use super::{
    Caller, Site, document,
    link::{Link, Server, framed},
    meta, milliseconds, rounded,
};
use crate::cli::{self, Connection, Failure};
use clap::Args;
use hdrhistogram::Histogram;
use okno_client::{
    Call, Class,
    v1::{AddDocumentRequest, GetCaseRequest, OpenCaseRequest},
};
use prost::Message;
use serde::Serialize;
use std::{
    cell::RefCell,
    rc::Rc,
    time::{Duration, Instant},
};
use tokio::task::{JoinHandle, JoinSet, LocalSet};

/// The capacity is the best rate of these numbers of callers that wait for their replies.
const WAITING_CALLERS: [usize; 2] = [32, 128];
const TIMEOUT: Duration = Duration::from_secs(3);
/// The calls that are due are sent at this interval.
const SLICE: Duration = Duration::from_millis(2);
const CLERK_EVERY: Duration = Duration::from_millis(20);
/// The clerk has a new case after this many calls, because a case holds at most 500 documents.
const CALLS_PER_CASE: u32 = 800;
/// After a flood, the portal goes on at this share of the capacity for [`AFTERMATH`]. The cluster is normal once no call
/// fails or takes longer than [`NORMAL`].
const CALM_SHARE: f64 = 0.3;
const AFTERMATH: Duration = Duration::from_secs(5);
const NORMAL: Duration = Duration::from_millis(250);

#[derive(Debug, Clone, Args)]
pub struct OverloadArgs {
    /// Multiples of the capacity to offer; each gets its own run
    #[arg(long, value_delimiter = ',', default_value = "1,4,10", value_parser = clap::value_parser!(u32).range(1..=20))]
    times: Vec<u32>,
    /// Duration of each run, in seconds
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=120))]
    seconds: u32,
    /// Number of the portal's connections
    #[arg(long, default_value_t = 6, value_parser = clap::value_parser!(u32).range(1..=32))]
    connections: u32,
    /// Spread the portal's connections over all nodes, instead of sending them to the leader
    #[arg(long)]
    spread: bool,
    /// Run the same load against these etcd members instead
    #[arg(long, value_delimiter = ',', value_name = "HOST:PORT")]
    etcd: Vec<String>,
}

#[derive(Debug, Serialize)]
struct Flood {
    times: u32,
    capacity_per_s: f64,
    offered_per_s: f64,
    /// The calls that succeeded in time, as a share of the capacity.
    goodput: f64,
    /// The shares of the portal's calls.
    not_applied: f64,
    unknown: f64,
    refused: f64,
    clerk_calls: u64,
    clerk_failed: u64,
    clerk_p99_ms: f64,
    normal_after_ms: u128,
}

type ClerkThread = JoinHandle<Result<Tally, Failure>>;

/// The outcomes of one caller's calls.
#[derive(Clone)]
struct Tally {
    latencies: Histogram<u64>,
    not_applied: u64,
    unknown: u64,
    refused: u64,
    /// When the last call that failed or was slow began.
    last_abnormal: Option<Instant>,
}

impl Tally {
    fn new() -> Rc<RefCell<Self>> {
        let latencies = Histogram::new(3).expect("three digits are allowed");
        Rc::new(RefCell::new(Self { latencies, not_applied: 0, unknown: 0, refused: 0, last_abnormal: None }))
    }

    fn failed(&self) -> u64 {
        self.not_applied + self.unknown + self.refused
    }
}

async fn timed(tally: Rc<RefCell<Tally>>, call: impl Future<Output = Result<(), Class>>) {
    let began = Instant::now();
    let result = call.await;
    let (took, mut tally) = (began.elapsed(), tally.borrow_mut());
    match result {
        Ok(()) => drop(tally.latencies.record(u64::try_from(took.as_micros()).unwrap_or(u64::MAX))),
        Err(Class::NotApplied) => tally.not_applied += 1,
        Err(Class::Unknown) => tally.unknown += 1,
        Err(Class::Refused) => tally.refused += 1,
    }
    if result.is_err() || took > NORMAL {
        tally.last_abnormal = tally.last_abnormal.max(Some(began));
    }
}

/// Opens a case, or puts a new key if there is no `opening`, and returns its id.
async fn create(link: &Link, opening: Option<&[u8]>) -> Result<String, Class> {
    let Some(opening) = opening else {
        let key = okno_client::new_request_id().to_string();
        return super::etcd::put(link, &key, TIMEOUT).await.map(|()| key);
    };
    let request = framed(opening, &OpenCaseRequest { meta: meta(), ..Default::default() });
    let opened: <OpenCaseRequest as Call>::Response =
        link.send(OpenCaseRequest::PATH, OpenCaseRequest::EFFECT, request, TIMEOUT).await?;
    Ok(opened.case_id)
}

/// Makes the clerk's calls for `span`, without waiting for replies, and returns their tally.
async fn clerk(server: Server, opening: Option<Vec<u8>>, span: Duration) -> Result<Tally, Failure> {
    let link = Caller::connect(&[server], 1).await?.remove(0);
    let broken = |class: Class| Failure::Broken(format!("the clerk's case: {}", class.name()));
    let (calls, mut cases) = (span.div_duration_f64(CLERK_EVERY) as u32, Vec::new());
    for _ in 0..calls.div_ceil(CALLS_PER_CASE) {
        cases.push(create(&link, opening.as_deref()).await.map_err(broken)?);
    }
    let (tally, began) = (Tally::new(), Instant::now());
    let call = async |number: u32| {
        let case_id = cases[(number / CALLS_PER_CASE) as usize].clone();
        match (number.is_multiple_of(2), opening.is_some()) {
            (true, true) => {
                link.call(AddDocumentRequest { meta: meta(), case_id, ..document() }, TIMEOUT).await.map(drop)
            }
            (false, true) => link.call(GetCaseRequest { read: None, case_id }, TIMEOUT).await.map(drop),
            (true, false) => super::etcd::put(&link, &case_id, TIMEOUT).await,
            (false, false) => super::etcd::get(&link, &case_id, TIMEOUT).await,
        }
    };
    let in_turn = async |number: u32| {
        tokio::time::sleep_until((began + number * CLERK_EVERY).into()).await;
        timed(tally.clone(), call(number)).await;
    };
    futures::future::join_all((0..calls).map(in_turn)).await;
    Ok(tally.borrow().clone())
}

struct Callers {
    portal: Vec<Rc<Link>>,
    /// The server that the clerk calls.
    clerks: Server,
    /// The request that opens a case, or `None` for etcd. It is encoded once, because the flood shares the nodes' cores.
    opening: Option<Vec<u8>>,
}

impl Callers {
    async fn portal_call(self: Rc<Self>, number: usize) -> Result<(), Class> {
        create(&self.portal[number % self.portal.len()], self.opening.as_deref()).await.map(drop)
    }

    async fn capacity(self: &Rc<Self>, span: Duration) -> f64 {
        let mut best = 0.0_f64;
        for callers in WAITING_CALLERS {
            let (tally, began) = (Tally::new(), Instant::now());
            let caller = async |number| {
                while began.elapsed() < span {
                    timed(tally.clone(), self.clone().portal_call(number)).await;
                }
            };
            futures::future::join_all((0..callers).map(caller)).await;
            best = best.max(tally.borrow().latencies.len() as f64 / began.elapsed().as_secs_f64());
        }
        best
    }

    /// Starts the portal's calls at `rate` and the clerk's beside them. The portal's may still be running afterwards.
    async fn offer(
        self: &Rc<Self>,
        rate: f64,
        span: Duration,
        calls: &mut JoinSet<()>,
    ) -> (Rc<RefCell<Tally>>, ClerkThread) {
        let (server, opening) = (self.clerks.clone(), self.opening.clone());
        let clerk = tokio::task::spawn_blocking(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime
                .map_err(|error| Failure::Broken(error.to_string()))?
                .block_on(clerk(server, opening, span))
        });
        let (portal, began, mut sent) = (Tally::new(), Instant::now(), 0);
        while began.elapsed() < span {
            while (sent as f64) < began.elapsed().min(span).as_secs_f64() * rate {
                calls.spawn_local(timed(portal.clone(), self.clone().portal_call(sent)));
                sent += 1;
            }
            while calls.try_join_next().is_some() {}
            tokio::time::sleep(SLICE).await;
        }
        (portal, clerk)
    }

    async fn flood(self: &Rc<Self>, times: u32, capacity: f64, span: Duration) -> Result<Flood, Failure> {
        let mut calls = JoinSet::new();
        let (portal, clerk) = self.offer(capacity * f64::from(times), span, &mut calls).await;
        let (ended, done_in_time) = (Instant::now(), portal.borrow().latencies.len());
        let (portal_after, clerk_after) = self.offer(capacity * CALM_SHARE, AFTERMATH, &mut calls).await;
        calls.join_all().await;
        let tally_of =
            async |thread: ClerkThread| thread.await.map_err(|error| Failure::Broken(error.to_string()))?;
        let (clerk, clerk_after) = (tally_of(clerk).await?, tally_of(clerk_after).await?);
        let (portal, last_abnormal) =
            (portal.borrow(), portal_after.borrow().last_abnormal.max(clerk_after.last_abnormal));
        let offered = (portal.latencies.len() + portal.failed()) as f64;
        let share = |calls: u64| rounded(calls as f64 / offered.max(1.0), 4);
        Ok(Flood {
            times,
            capacity_per_s: rounded(capacity, 0),
            offered_per_s: rounded(offered / span.as_secs_f64(), 0),
            goodput: rounded(done_in_time as f64 / span.as_secs_f64() / capacity, 3),
            not_applied: share(portal.not_applied),
            unknown: share(portal.unknown),
            refused: share(portal.refused),
            clerk_calls: clerk.latencies.len() + clerk.failed(),
            clerk_failed: clerk.failed(),
            clerk_p99_ms: milliseconds(clerk.latencies.value_at_quantile(0.99)),
            normal_after_ms: last_abnormal.map_or(0, |at| at.saturating_duration_since(ended).as_millis()),
        })
    }
}

/// Prints one line of JSON for each flood.
pub async fn run(connection: &Connection, args: &OverloadArgs) -> Result<(), Failure> {
    let clerks = Site::find(&connection.client(Some("operator"))?, &args.etcd).await?;
    let leader = clerks.leader.ok_or_else(|| Failure::Broken("no endpoint is known to lead".to_owned()))?;
    let portals: Vec<Server> = match args.etcd.is_empty() {
        true => Site::servers(&connection.client(Some("portal"))?)?,
        false => clerks.servers.clone(),
    };
    let portals = if args.spread { &portals[..] } else { &portals[leader..=leader] };
    let callers = Rc::new(Callers {
        portal: Caller::connect(portals, args.connections as usize).await?,
        clerks: clerks.servers[leader].clone(),
        opening: clerks
            .place
            .as_ref()
            .map(|place| OpenCaseRequest { meta: None, ..place.opening(0) }.encode_to_vec()),
    });
    let span = Duration::from_secs(args.seconds.into());
    let floods = async {
        for times in &args.times {
            // The host's speed and the database's size change, so each flood is compared with a capacity of its own.
            let capacity = callers.capacity(span / 2).await;
            if capacity == 0.0 {
                return Err(Failure::Broken(
                    "no call of the portal succeeds: check its identity and grant".to_owned(),
                ));
            }
            let flood = callers.flood(*times, capacity, span).await?;
            cli::line(&serde_json::to_string(&flood).expect("numbers have a JSON form"));
        }
        Ok(())
    };
    LocalSet::new().run_until(floods).await
}
