//! A drill that offers more load than the cluster can handle.
//!
//! It asserts outcomes, with limits that hold in a development build on a shared host. `make bench` measures the speeds.

use crate::bench::Bench;
use crate::drill::Drill;
use crate::drills::process::{NEXT_WRITE_WITHIN, SOME_WRITES};
use crate::harness::desk::{self, Desk};
use crate::harness::people;
use crate::harness::plan::Plan;
use futures::future::{join, join_all};
use okno_checks::invariants::Invariant;
use okno_client::v1::{GetMetricsRequest, OpenCaseRequest, case_service_client::CaseServiceClient};
use okno_client::{Class, Effect, classify};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tonic::transport::Channel;

pub const OVERLOAD: Drill = Drill {
    name: "overload",
    faults: &[34],
    needs: &[],
    scenario: "After a measurement of what the cluster does when callers wait for their answers, a portal asks for once, \
               four times and ten times as much without waiting (open loop), beside a clerk who never retries. Then the \
               leader stands still for five seconds under a portal that retries.",
    expected: "What cannot be done is turned away as RESOURCE_EXHAUSTED with a hint when to come again; work goes on being \
               done; no call of the clerk fails; the nodes name the portal; two seconds after a flood or the pause, the \
               portal is served as before.",
    run: |bench| Box::pin(overload(bench)),
};

const PORTAL: (&str, &str) = ("portal", "region");
/// The number of the portal's connections per node. Each carries a few hundred concurrent calls.
const CONNECTIONS: usize = 4;
/// The number of closed-loop callers used to measure capacity.
const CALLERS: usize = 32;
const MEASURED: Duration = Duration::from_secs(2);
const OVERLOADED: Duration = Duration::from_secs(5);
/// Each multiple of the capacity that is offered, with the least share of the capacity that must be done. The drill's own
/// calls and the refusals take much of the host that the nodes need for the work.
const FLOODS: [(u32, f64); 3] = [(1, 0.5), (4, 0.3), (10, 0.1)];
/// The flood whose figures have no suffix in the report.
const MAIN_FLOOD: u32 = 4;
/// The largest share of the portal's calls that may end without a known outcome.
const UNKNOWN_MAX: f64 = 0.01;
const ATTEMPT: Duration = Duration::from_secs(5);
const CLERK_PAUSE: Duration = Duration::from_millis(50);
/// The interval at which due calls are sent in a batch.
const SLICE: Duration = Duration::from_millis(10);
/// The time within which the portal must be served as before.
const NORMAL_WITHIN: Duration = Duration::from_secs(2);
/// The share of the capacity that the portal asks for while the leader stands still, and the part of that which must then be
/// done each second.
const RETRYING_SHARE: f64 = 0.8;
const RETRYING_DONE_MIN: f64 = 0.5;
/// The part of the first capacity that must be left after the floods.
const CAPACITY_KEPT_MIN: f64 = RETRYING_SHARE * RETRYING_DONE_MIN;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Ending {
    Done,
    /// `RESOURCE_EXHAUSTED` with a retry hint.
    TurnedAway,
    /// Any other error, with its class and reason.
    Other(&'static str, String),
}

/// The endings of some calls, each with its time.
struct Endings(Vec<(Instant, Ending)>);

impl Endings {
    fn count(&self, is_counted: impl Fn(&Ending) -> bool) -> usize {
        self.0.iter().filter(|(_, ending)| is_counted(ending)).count()
    }

    fn done_per_second(&self, from: Instant, span: Duration) -> f64 {
        let done =
            self.0.iter().filter(|(at, ending)| *ending == Ending::Done && (from..from + span).contains(at));
        done.count() as f64 / span.as_secs_f64()
    }
}

async fn overload(bench: &mut Bench) {
    bench.injected("calls-beyond-capacity", 0);
    bench.injected("turned-away", 0);
    bench.start(Plan::default()).await;
    let cluster = &*bench.cluster();
    let nodes = cluster.ids().into_iter().cycle().take(CONNECTIONS * cluster.ids().len());
    let pair = cluster.identity(PORTAL.0, PORTAL.1);
    let channels = Vec::from_iter(nodes.map(|node| desk::channel(&cluster.file, pair, cluster.entry(node))));
    let stock_call = |number: usize| open_case(channels[number % channels.len()].clone());

    let capacity = measure_capacity(bench, stock_call).await;
    bench.measure("waiting_callers_per_second", capacity);

    for (times, done_min) in FLOODS {
        bench.allow(OVERLOADED + ATTEMPT + NORMAL_WITHIN);
        let clerk = bench.cluster().officer();
        let fault = bench.fault(format!("{times} times as many calls as can be done"));
        let (endings, clerks) =
            join(offer(capacity * f64::from(times), OVERLOADED, stock_call), serve(&clerk)).await;
        bench.fault_ended(fault);
        judge_flood(bench, (times, done_min * capacity), fault.began, &endings);
        judge_clerk(bench, times, clerks);
        if times == MAIN_FLOOD {
            expect_named(bench).await;
        }
        tokio::time::sleep_until((fault.began + OVERLOADED + NORMAL_WITHIN).into()).await;
        let after = join_all((0..channels.len()).map(stock_call)).await;
        let is_normal = after.iter().all(|ending| *ending == Ending::Done);
        bench.check(
            Invariant::FloodContained,
            is_normal,
            format!("2 s after {times} times, the portal got {after:?}"),
        );
    }
    // The first measurement is half a minute old, and the speed of a shared host can halve in that time.
    let (first, capacity) = (capacity, measure_capacity(bench, stock_call).await);
    bench.measure("waiting_callers_per_second_before_the_pause", capacity);
    let detail =
        format!("after the floods, the capacity was {capacity:.0} of its first {first:.0} calls a second");
    bench.check(Invariant::FloodContained, capacity >= CAPACITY_KEPT_MIN * first, detail);
    pause_leader(bench, capacity * RETRYING_SHARE).await;
    bench.served_since(Instant::now(), NEXT_WRITE_WITHIN).await;
    bench.progress(SOME_WRITES, NEXT_WRITE_WITHIN).await;
}

/// Returns how many calls a second are done for callers who wait for their answers.
async fn measure_capacity<F: Future<Output = Ending>>(bench: &mut Bench, call: impl Fn(usize) -> F) -> f64 {
    bench.note("callers who wait");
    bench.allow(MEASURED);
    let began = Instant::now();
    let callers = (0..CALLERS).map(async |number| {
        let mut endings = Vec::new();
        while began.elapsed() < MEASURED {
            let ending = call(number).await;
            endings.push((Instant::now(), ending));
        }
        endings
    });
    Endings(join_all(callers).await.concat()).done_per_second(began, MEASURED).max(1.0)
}

/// Makes one call as a stock gRPC client does, without the library's retries and restraint.
async fn open_case(channel: Channel) -> Ending {
    let meta = desk::meta(desk::request_id(), 1);
    let mut request = tonic::Request::new(OpenCaseRequest { meta, ..desk::open(people::QUIET_OFFICE, 1) });
    request.set_timeout(ATTEMPT);
    let Err(status) = CaseServiceClient::new(channel).open_case(request).await else { return Ending::Done };
    let reading = classify(&status, Effect::Mutates);
    match (reading.class, status.code(), reading.problem.retry_after) {
        (Class::NotApplied, tonic::Code::ResourceExhausted, Some(_)) => Ending::TurnedAway,
        (class, ..) => Ending::Other(class.name(), reading.problem.reason.to_lowercase()),
    }
}

/// Starts calls at `rate` for `span`, and waits until all have ended.
async fn offer<F: Future<Output = Ending> + Send + 'static>(
    rate: f64,
    span: Duration,
    call: impl Fn(usize) -> F,
) -> Endings {
    let (began, mut calls) = (Instant::now(), JoinSet::new());
    while began.elapsed() < span {
        while (calls.len() as f64) < began.elapsed().min(span).as_secs_f64() * rate {
            let call = call(calls.len());
            calls.spawn(async move {
                let ending = call.await;
                (Instant::now(), ending)
            });
        }
        tokio::time::sleep(SLICE).await;
    }
    Endings(calls.join_all().await)
}

/// Opens a case and reads it, again and again for the time of a flood. Returns the time or the error of each call.
async fn serve(clerk: &Desk) -> Vec<Result<Duration, String>> {
    let (began, mut calls) = (Instant::now(), Vec::new());
    while began.elapsed() < OVERLOADED {
        let called = Instant::now();
        let opened = clerk.once(desk::open(people::QUIET_OFFICE, 2)).await;
        calls.push(opened.as_ref().map(|_| called.elapsed()).map_err(ToString::to_string));
        if let Ok(opened) = opened {
            let (request, called) =
                (okno_client::v1::GetCaseRequest { read: None, case_id: opened.case_id }, Instant::now());
            calls
                .push(clerk.once(request).await.map(|_| called.elapsed()).map_err(|error| error.to_string()));
        }
        tokio::time::sleep(CLERK_PAUSE).await;
    }
    calls
}

fn figure(name: &str, times: u32) -> String {
    if times == MAIN_FLOOD { name.to_owned() } else { format!("at_{times}_times_{name}") }
}

fn judge_flood(bench: &mut Bench, (times, done_min): (u32, f64), began: Instant, endings: &Endings) {
    let (sent, second) = (endings.0.len(), Duration::from_secs(1));
    let (done, turned_away) =
        (endings.done_per_second(began, OVERLOADED), endings.count(|one| *one == Ending::TurnedAway));
    let seconds =
        (0..OVERLOADED.as_secs() as u32).map(|at| endings.done_per_second(began + at * second, second));
    let slowest_second = seconds.fold(f64::MAX, f64::min);
    let of_class =
        |class: Class| endings.count(|one| matches!(one, Ending::Other(own, _) if *own == class.name()));
    let (refused, unknown, not_applied) =
        (of_class(Class::Refused), of_class(Class::Unknown), of_class(Class::NotApplied));
    bench.injected("calls-beyond-capacity", (sent - endings.count(|one| *one == Ending::Done)) as u64);
    bench.injected("turned-away", turned_away as u64);
    let mut figures = BTreeMap::from([
        ("asked_per_second".to_owned(), sent as f64 / OVERLOADED.as_secs_f64()),
        ("done_per_second".to_owned(), done),
        ("done_in_the_slowest_second".to_owned(), slowest_second),
        ("turned_away".to_owned(), turned_away as f64),
        ("refused_by_a_rule".to_owned(), refused as f64),
    ]);
    for (_, ending) in &endings.0 {
        if let Ending::Other(_, reason) = ending {
            *figures.entry(format!("ended_as_{reason}")).or_default() += 1.0;
        }
    }
    figures.iter().for_each(|(name, value)| bench.measure(&figure(name, times), *value));
    let is_known = refused + not_applied == 0 && (unknown as f64) < UNKNOWN_MAX * sent as f64;
    let detail =
        format!("at {times} times, of {sent} calls: {figures:.0?}; {done_min:.0} a second must be done");
    bench.check(Invariant::FloodContained, is_known && done >= done_min && slowest_second > 0.0, detail);
}

fn judge_clerk(bench: &mut Bench, times: u32, calls: Vec<Result<Duration, String>>) {
    let slowest = calls.iter().flatten().max().copied().unwrap_or_default();
    bench.measure(&figure("clerk_slowest_ms", times), slowest.as_secs_f64() * 1e3);
    let failed = Vec::from_iter(calls.iter().filter_map(|call| call.as_ref().err()));
    let detail = format!("at {times} times, of the clerk's {} calls these failed: {failed:?}", calls.len());
    bench.check(Invariant::FloodContained, failed.is_empty(), detail);
}

async fn expect_named(bench: &mut Bench) {
    let metrics = bench.cluster().admin().call(GetMetricsRequest {}).await.expect("a node gives its metrics");
    let busiest = metrics.busiest_callers.first();
    let is_named =
        busiest.is_some_and(|one| one.caller == "portal/region" && one.turned_away_per_second > 0.0);
    bench.check(Invariant::FloodContained, is_named, format!("the busiest caller is {busiest:?}"));
}

/// The calls that pile up while the leader stands still, and their retries, must not keep the cluster overloaded afterwards.
async fn pause_leader(bench: &mut Bench, rate: f64) {
    let (before, judged) = (Duration::from_secs(1), Duration::from_secs(2));
    let span = before + OVERLOADED + NORMAL_WITHIN + judged;
    bench.allow(span + desk::CALL_WITHIN);
    let (portal, leader) = (bench.cluster().desk(PORTAL.0, PORTAL.1), bench.cluster().leader().await);
    let retrying = |_| {
        let portal = portal.clone();
        async move {
            let failed = |error: okno_client::CallError| {
                Ending::Other(error.class().name(), error.reason().to_owned())
            };
            portal.open(1).await.map_or_else(failed, |_| Ending::Done)
        }
    };
    let pausing = async {
        tokio::time::sleep(before).await;
        let fault = bench.fault(format!("node {leader}, the leader, stands still"));
        bench.cluster().pause(leader);
        tokio::time::sleep(OVERLOADED).await;
        bench.cluster().resume(leader);
        bench.fault_ended(fault);
        Instant::now()
    };
    let (endings, resumed) = join(offer(rate, span, retrying), pausing).await;
    let done = endings.done_per_second(resumed + NORMAL_WITHIN, judged);
    bench.measure("done_per_second_after_the_pause", done);
    let second = Duration::from_secs(1);
    let first = resumed - OVERLOADED - before;
    let seconds = Vec::from_iter(
        (0..span.as_secs() as u32).map(|at| endings.done_per_second(first + at * second, second)),
    );
    let detail = format!(
        "2 s after the pause, {done:.0} of the {rate:.0} calls a second were done; by seconds: {seconds:.0?}"
    );
    bench.check(Invariant::FloodContained, done >= RETRYING_DONE_MIN * rate, detail);
}
