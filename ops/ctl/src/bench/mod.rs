//! `oknoctl bench`: a closed-loop benchmark of N clients through the public API, over mutual TLS.
//!
//! Each client has one operation in flight at a time. `write` adds a document entry of about 1 KB to a case
//! and succeeds once it is durable on a quorum and applied. `read` gets a case with linearizable consistency.
//! Cases are opened in advance, four per client, so that clients do not contend for entities.
//!
//! The load generator shares the host with the cluster it measures, so it runs on one thread with lightweight
//! connections. It never retries; a failed operation is counted by error class. Like the client library, it
//! sends writes to the leader and reads to all nodes. With `--transport library` it calls through the library
//! itself, which carries concurrent small calls on one stream.

mod day;
mod etcd;
mod gaps;
mod link;
mod overload;
mod report;

pub use report::{Errors, Report, Run};

use crate::{
    cli::{self, Connection, Failure, Format},
    sample,
};
use clap::{Args, Subcommand, ValueEnum};
use futures::{StreamExt, TryStreamExt};
use hdrhistogram::Histogram;
use link::{Link, Server};
use okno_client::{
    Call, CallOptions, Class, Client, Connector, Settings,
    v1::{
        AddDocumentRequest, DocumentForm, GetCaseRequest, GetSessionRequest, ListOfficesRequest,
        ListServicesRequest, OpenCaseRequest, ReadOptions, ReceiverKind, RequestMeta, Service,
    },
};
use std::{
    cell::RefCell,
    rc::Rc,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::task::LocalSet;

/// The number of cases that each client cycles through. Commits of one entity are serialized, so a single
/// case would measure only latency.
const CASES_PER_CLIENT: usize = 4;
/// The number of documents after which a case is replaced by a new one, outside the measurement. A case holds
/// at most 500.
const DOCUMENTS_PER_CASE: u32 = 490;
/// The number of concurrent calls that open cases during setup.
const SETUP_CONCURRENCY: usize = 128;
/// The timeout of one operation, after which its outcome counts as unknown.
const OPERATION_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause after a failed operation, so that an unreachable node does not cause a busy loop.
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(20);
/// The upper bound of the latency histogram: one minute, in microseconds. Values have three significant
/// digits.
const LATENCY_MAX_US: u64 = 60_000_000;

/// Options of the benchmark.
#[derive(Debug, Clone, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct BenchArgs {
    #[command(subcommand)]
    pub other: Option<Workload>,
    /// Numbers of concurrent clients; each number gets its own run
    #[arg(long, value_delimiter = ',', default_value = "1,16,64,256", value_parser = clap::value_parser!(u32).range(1..=4096))]
    pub clients: Vec<u32>,
    /// Duration of each run, in seconds
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=3600))]
    pub seconds: u32,
    /// Seconds of load before the measurement starts
    #[arg(long, default_value_t = 2)]
    pub warm_up: u32,
    /// Operations to measure
    #[arg(long, value_enum, value_delimiter = ',', default_value = "write,read")]
    pub op: Vec<Op>,
    /// How the clients call the cluster
    #[arg(long, value_enum, default_value = "unary", conflicts_with = "etcd")]
    pub transport: Transport,
    /// Maximum number of connections for unary calls; additional clients share them
    #[arg(long, default_value_t = 64, value_parser = clap::value_parser!(u32).range(1..=1024))]
    pub connections: u32,
    /// Send reads as well as writes to the leader only
    #[arg(long, conflicts_with = "node")]
    pub leader_only: bool,
    /// Spread writes as well as reads over all nodes
    #[arg(long, conflicts_with_all = ["leader_only", "node"])]
    pub spread: bool,
    /// Open this many cases first and cycle through all of them; a run that needs more opens four per client
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=10_000_000))]
    pub cases: Option<u32>,
    /// Run the same load against these etcd members instead, using the same certificates
    #[arg(long, value_delimiter = ',', value_name = "HOST:PORT", conflicts_with_all = ["cases", "node"])]
    pub etcd: Vec<String>,
    /// Office in which to open cases; defaults to the first one in which the officer works
    #[arg(long)]
    pub office: Option<String>,
    /// Service for which to open cases; defaults to the first active service for citizens
    #[arg(long)]
    pub service: Option<String>,
}

/// Workloads other than the closed-loop benchmark.
#[derive(Debug, Clone, Subcommand)]
pub enum Workload {
    /// Simulate a region's working day at high speed, to size hosts; its fictional offices and cases are
    /// never removed, so use a trial cluster
    Day(day::DayArgs),
    /// Flood the cluster as the identity `portal` beside a clerk; for `make bench`
    #[command(hide = true)]
    Overload(overload::OverloadArgs),
    /// Report the longest time without an acknowledged write; for `make bench`
    #[command(hide = true)]
    Gaps(gaps::GapsArgs),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Transport {
    /// Plain unary gRPC calls, as a client in any language makes them
    Unary,
    /// One shared instance of the client library, which carries concurrent commands on one stream
    Library,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Op {
    /// Add a document of about 1 KB, durable on a quorum
    Write,
    /// Get a case with a linearizable read
    Read,
}

impl Op {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Write => "write",
            Self::Read => "read",
        }
    }
}

/// Runs every requested combination of operation and client count, and prints the report.
pub async fn run(connection: &Connection, args: BenchArgs, format: Format) -> Result<(), Failure> {
    let client = connection.client(Some("operator"))?;
    match &args.other {
        Some(Workload::Day(day)) => return day::run(&connection.client(None)?, &client, day, format).await,
        Some(Workload::Overload(overload)) => return overload::run(connection, overload).await,
        Some(Workload::Gaps(gaps)) => return gaps::run(connection, gaps).await,
        None => {}
    }
    let chosen = connection.endpoint(&client).await?;
    let Site { servers, leader, place } =
        Site::find_at(&client, &args.etcd, (&args.office, &args.service)).await?;
    if args.leader_only && leader.is_none() {
        return Err(Failure::Usage("--leader-only: no endpoint is known to lead".to_owned()));
    }
    let mut bench = Bench { client: &client, args: &args, place, shared_cases: Vec::new() };
    if let Some(cases) = args.cases {
        eprintln!("opening {cases} cases");
        bench.shared_cases = bench.open_cases(cases as usize, false).await?;
        // Sort by the random end of the id, so that consecutively requested cases are far apart on disk.
        bench.shared_cases.sort_by(|a, b| a.bytes().rev().cmp(b.bytes().rev()));
    }
    let mut runs = Vec::new();
    for op in &args.op {
        let leader = leader.filter(|_| args.leader_only || (*op == Op::Write && !args.spread));
        let servers = chosen.or(leader).map_or(&servers[..], |only| &servers[only..=only]);
        for clients in &args.clients {
            eprintln!("{} with {clients} clients: {} s", op.name(), args.seconds);
            let run = bench.measure(*op, *clients, servers).await?;
            let failed = run.errors.refused + run.errors.not_applied + run.errors.unknown;
            if failed > 0 {
                eprintln!(
                    "oknoctl: warning: {failed} calls failed; the rate and the latencies cover only the others"
                );
            }
            runs.push(run);
        }
    }
    let tls = if args.etcd.is_empty() { "mutual TLS 1.3" } else { "mutual TLS" };
    let report = Report { profile: env!("OKNO_PROFILE").to_owned(), tls: tls.to_owned(), runs };
    match format {
        Format::Json => cli::line(&report.to_json()),
        Format::Table => cli::line(&report.to_table()),
    }
    Ok(())
}

/// The cluster that is measured.
struct Site {
    servers: Vec<Server>,
    /// The leader's position among `servers`.
    leader: Option<usize>,
    /// It is `None` for etcd.
    place: Option<CaseScope>,
}

/// The office and the service that the user has chosen, if any.
type Chosen<'a> = (&'a Option<String>, &'a Option<String>);

impl Site {
    async fn find(client: &Client, etcd: &[String]) -> Result<Self, Failure> {
        Self::find_at(client, etcd, (&None, &None)).await
    }

    /// Connects to the members of etcd if any are given, and otherwise to the client's cluster.
    async fn find_at(client: &Client, etcd: &[String], chosen: Chosen<'_>) -> Result<Self, Failure> {
        if !etcd.is_empty() {
            let (servers, leader) = etcd::members(etcd, &client.settings().tls).await?;
            return Ok(Self { servers, leader: Some(leader), place: None });
        }
        let (servers, place) = (Self::servers(client)?, place(client, chosen).await?);
        Ok(Self { servers, leader: client.find_leader().await, place: Some(place) })
    }

    fn servers(client: &Client) -> Result<Vec<Server>, Failure> {
        let (settings, files) = (client.settings(), Arc::new(client.settings().tls.clone()));
        let server =
            |address| Connector::new(address, Arc::clone(&files), &settings.cluster).map(Server::Okno);
        Ok(client.endpoints().map(server).collect::<Result<_, _>>()?)
    }
}

/// The office and service for which the benchmark opens cases.
struct CaseScope {
    office: String,
    service: String,
}

impl CaseScope {
    /// Returns the request that opens a case for the made-up applicant with this number.
    fn opening(&self, applicant: usize) -> OpenCaseRequest {
        OpenCaseRequest {
            office: self.office.clone(),
            service: self.service.clone(),
            applicants: vec![sample::applicant(u32::try_from(applicant).unwrap_or(u32::MAX))],
            ..Default::default()
        }
    }
}

async fn place(client: &Client, (office, service): Chosen<'_>) -> Result<CaseScope, Failure> {
    let chosen = match office {
        Some(office) => Some(office.clone()),
        // GetSession refuses an identity that cannot have an account. Other failures recur in the next call.
        None => {
            client.call(GetSessionRequest {}).await.ok().and_then(|me| me.response.offices.into_iter().min())
        }
    };
    let office = match chosen {
        Some(office) => office,
        None => {
            let offices =
                client.call(ListOfficesRequest { page_size: 1, ..ListOfficesRequest::default() }).await?;
            let first = offices.response.offices.into_iter().next();
            first.ok_or_else(|| Failure::Usage("the directory has no office: give --office".to_owned()))?.code
        }
    };
    let service = match service {
        Some(service) => service.clone(),
        None => {
            let services =
                client.call(ListServicesRequest { page_size: 200, ..ListServicesRequest::default() }).await?;
            let first = services.response.services.into_iter().find(is_for_citizens);
            first
                .ok_or_else(|| {
                    Failure::Usage("the catalogue has no service for citizens: load it first".to_owned())
                })?
                .code
        }
    };
    Ok(CaseScope { office, service })
}

fn is_for_citizens(service: &Service) -> bool {
    let receivers = &service.receivers;
    service.active && (receivers.is_empty() || receivers.contains(&ReceiverKind::Person.into()))
}

struct Bench<'a> {
    client: &'a Client,
    args: &'a BenchArgs,
    /// The office and service for new cases, or `None` when benchmarking etcd.
    place: Option<CaseScope>,
    /// The cases shared by all runs (`--cases`). If empty, each run opens its own.
    shared_cases: Vec<String>,
}

/// The combined measurements of all clients in one run.
struct Measurements {
    latencies: Histogram<u64>,
    errors: Errors,
    /// The start of the measurement window. Only operations that start and end between `from` and `until`
    /// count.
    from: Instant,
    until: Instant,
}

impl Measurements {
    fn done(&mut self, began: Instant, ended: Instant) {
        if began >= self.from && ended <= self.until {
            let micros = u64::try_from((ended - began).as_micros()).unwrap_or(u64::MAX);
            self.latencies.saturating_record(micros.max(1));
        }
    }

    fn failed(&mut self, began: Instant, class: Class) {
        if began >= self.from {
            match class {
                Class::Refused => self.errors.refused += 1,
                Class::NotApplied => self.errors.not_applied += 1,
                Class::Unknown => self.errors.unknown += 1,
            }
        }
    }
}

impl Bench<'_> {
    async fn measure(&self, op: Op, clients: u32, servers: &[Server]) -> Result<Run, Failure> {
        let count = clients as usize;
        let callers = match self.args.transport {
            Transport::Unary => {
                let links = Caller::connect(servers, count.min(self.args.connections as usize)).await?;
                links.into_iter().map(Caller::Link).collect()
            }
            Transport::Library => Caller::library(servers, self.client.settings())?,
        };
        let own = count * CASES_PER_CLIENT;
        let cases = match &self.place {
            // Read in reverse order, because the preceding writes left the first cases in memory.
            Some(_) if self.shared_cases.len() >= own && op == Op::Read => {
                self.shared_cases.iter().rev().cloned().collect()
            }
            Some(_) if self.shared_cases.len() >= own => self.shared_cases.clone(),
            Some(_) => self.open_cases(own, op == Op::Read).await?,
            None => create_etcd_keys(&callers[0], own).await?,
        };
        let from = Instant::now() + Duration::from_secs(self.args.warm_up.into());
        let until = from + Duration::from_secs(self.args.seconds.into());
        let latencies = Histogram::new_with_bounds(1, LATENCY_MAX_US, 3)
            .map_err(|error| Failure::Broken(format!("histogram: {error}")))?;
        let measurements =
            Rc::new(RefCell::new(Measurements { latencies, errors: Errors::default(), from, until }));
        let local = LocalSet::new();
        for (n, own) in cases.chunks_exact(cases.len() / count).take(count).enumerate() {
            let worker = Worker {
                caller: callers[n % callers.len()].clone(),
                measurements: Rc::clone(&measurements),
                cases: own.iter().map(|id| Target { case_id: id.clone(), documents: 0 }).collect(),

                open: self.open_request(n),
            };
            local.spawn_local(worker.run(op, until));
        }
        local.await;
        let measurements = measurements.borrow();
        let percentile = |p: f64| milliseconds(measurements.latencies.value_at_quantile(p));
        Ok(Run {
            op: op.name().to_owned(),
            clients,
            seconds: self.args.seconds,
            ops_per_s: rounded(measurements.latencies.len() as f64 / f64::from(self.args.seconds), 1),
            p50_ms: percentile(0.5),
            p99_ms: percentile(0.99),
            p999_ms: percentile(0.999),
            errors: measurements.errors,
        })
    }

    /// Opens `count` cases through the retrying client. Cases for read runs get one document, since most real
    /// cases have few.
    async fn open_cases(&self, count: usize, for_reading: bool) -> Result<Vec<String>, Failure> {
        futures::stream::iter((0..count).map(|n| async move {
            let case_id = self.client.call(self.open_request(n).unwrap_or_default()).await?.response.case_id;
            if for_reading {
                self.client.call(AddDocumentRequest { case_id: case_id.clone(), ..document() }).await?;
            }
            Ok::<_, Failure>(case_id)
        }))
        .buffered(SETUP_CONCURRENCY)
        .try_collect()
        .await
    }

    fn open_request(&self, n: usize) -> Option<OpenCaseRequest> {
        self.place.as_ref().map(|place| place.opening(n))
    }
}

/// Creates the etcd equivalent of cases: `count` keys as long as a case id, each with a value.
async fn create_etcd_keys(caller: &Caller, count: usize) -> Result<Vec<String>, Failure> {
    futures::stream::iter((0..count).map(|_| async move {
        let key = okno_client::new_request_id().to_string();
        let put = caller.etcd(Op::Write, &key).await;
        put.map(|()| key).map_err(|class| Failure::Broken(format!("etcd takes no key: {}", class.name())))
    }))
    .buffered(SETUP_CONCURRENCY)
    .try_collect()
    .await
}

fn document() -> AddDocumentRequest {
    AddDocumentRequest {
        meta: None,
        case_id: String::new(),
        kind: "application".to_owned(),
        form: DocumentForm::Original.into(),
        sheets: 2,
        reference: "0000 000000".to_owned(),
        note: sample::note(),
        ..Default::default()
    }
}

fn milliseconds(micros: u64) -> f64 {
    rounded(micros as f64 / 1000.0, 3)
}

fn rounded(value: f64, digits: i32) -> f64 {
    let scale = 10_f64.powi(digits);
    (value * scale).round() / scale
}

/// The way from a client to one server.
#[derive(Clone)]
enum Caller {
    Link(Rc<Link>),
    Library { client: Client, endpoint: usize },
}

impl Caller {
    /// Opens `count` connections, spread over the servers.
    async fn connect(servers: &[Server], count: usize) -> Result<Vec<Rc<Link>>, Failure> {
        let mut links = Vec::new();
        for server in servers.iter().cycle().take(count) {
            let link = Link::new(server.clone()).map_err(|error| Failure::Usage(error.to_string()))?;
            link.connect().await.map_err(|error| Failure::Broken(format!("{}: {error}", link.address())))?;
            links.push(Rc::new(link));
        }
        Ok(links)
    }

    /// Creates one instance of the client library, and returns a caller for each server.
    fn library(servers: &[Server], settings: &Settings) -> Result<Vec<Self>, Failure> {
        let client = Client::new(Settings {
            endpoints: servers.iter().map(|server| server.address().to_owned()).collect(),
            deadline: OPERATION_TIMEOUT,
            attempt_timeout: OPERATION_TIMEOUT,
            ..settings.clone()
        })?;
        Ok((0..servers.len()).map(|endpoint| Self::Library { client: client.clone(), endpoint }).collect())
    }

    /// Calls an Okno method once, without retries.
    async fn call<C: Call>(&self, request: C) -> Result<C::Response, Class> {
        match self {
            Self::Link(link) => link.call(request, OPERATION_TIMEOUT).await,
            Self::Library { client, endpoint } => {
                let options = CallOptions { endpoint: Some(*endpoint), once: true, ..CallOptions::default() };
                let answer = client.call_with(request, options).await;
                answer.map(|answer| answer.response).map_err(|error| error.class())
            }
        }
    }

    async fn etcd(&self, op: Op, key: &str) -> Result<(), Class> {
        match (self, op) {
            (Self::Link(link), Op::Write) => etcd::put(link, key, OPERATION_TIMEOUT).await,
            (Self::Link(link), Op::Read) => etcd::get(link, key, OPERATION_TIMEOUT).await,
            (Self::Library { .. }, _) => unreachable!("--transport conflicts with --etcd"),
        }
    }
}

/// A case a client writes to or reads.
struct Target {
    case_id: String,
    documents: u32,
}

/// One client of the closed loop.
struct Worker {
    caller: Caller,
    measurements: Rc<RefCell<Measurements>>,
    cases: Vec<Target>,

    /// The request that opens a replacement case, or `None` if the targets are etcd keys.
    open: Option<OpenCaseRequest>,
}

impl Worker {
    async fn run(mut self, op: Op, until: Instant) {
        let mut index = 0;
        while Instant::now() < until {
            index = (index + 1) % self.cases.len();
            let began = Instant::now();
            let result = match op {
                _ if self.open.is_none() => self.caller.etcd(op, &self.cases[index].case_id).await,
                Op::Write => self.write(index).await,
                Op::Read => self.read(index).await,
            };
            match result {
                Ok(()) => self.measurements.borrow_mut().done(began, Instant::now()),
                Err(class) => {
                    self.measurements.borrow_mut().failed(began, class);
                    tokio::time::sleep(PAUSE_AFTER_ERROR).await;
                }
            }
            if self.cases[index].documents >= DOCUMENTS_PER_CASE {
                self.replace(index).await;
            }
        }
    }

    async fn write(&mut self, index: usize) -> Result<(), Class> {
        let target = &mut self.cases[index];
        let request = AddDocumentRequest { meta: meta(), case_id: target.case_id.clone(), ..document() };
        let response = self.caller.call(request).await?;
        target.documents = response.document_number;
        Ok(())
    }

    async fn read(&self, index: usize) -> Result<(), Class> {
        let request =
            GetCaseRequest { read: Some(ReadOptions::default()), case_id: self.cases[index].case_id.clone() };
        self.caller.call(request).await.map(drop)
    }

    /// Replaces a full case with a new one. On failure, it is retried the next time the case comes up.
    async fn replace(&mut self, index: usize) {
        let Some(mut request) = self.open.clone() else { return };
        request.meta = meta();
        if let Ok(response) = self.caller.call(request).await {
            self.cases[index] = Target { case_id: response.case_id, documents: 0 };
        }
    }
}

fn meta() -> Option<RequestMeta> {
    Some(RequestMeta {
        request_id: okno_client::new_request_id().to_string(),
        attempt: 1,
        ..Default::default()
    })
}
