//! `measure channel [MESSAGES]` measures the messages per second of one channel with eight connectors, in two
//! runs.
//!
//! - `backlog`: cases send requests while the channel is paused, and then it is resumed. Times run from
//!   resuming to the last accepted verdict (`completed`) and to the last answer seen in its case
//!   (`answered`).
//! - `flow`: connectors are already running when cases start sending. The time runs from the first request to
//!   the last answer seen in its case.
//!
//! Cases are opened and accepted beforehand. Each makes `ASKS` calls of `REQUESTS` messages. A connector is a
//! loop that takes up to 64 messages and settles them in the call that takes the next ones, so it needs no
//! separate acknowledgement. Eight cases at a time are polled every 100 ms, which is the resolution of
//! `answered`.
//!
//! The benchmark verifies that every message was answered exactly once: no verdict counts twice, every
//! request is `answered`, sampled answers have the body given for their message id, and the channel counts as
//! many ended messages as were sent.

use futures::StreamExt;
use okno_client::v1 as proto;
use okno_e2e::{
    cluster::Cluster,
    desk::{self, Desk},
    eventually, people,
    pki::{self, Leaf},
    queue,
};
use proto::advance_case_request::Step;
use serde_json::{Value, json};
use std::{
    cell::Cell,
    collections::BTreeSet,
    fmt::Write as _,
    time::{Duration, Instant},
};

const CHANNEL: &str = "measured";
const CONNECTORS: usize = 8;
/// Requests per call. With `ASKS` calls per case, this is the most requests that a case may have.
const REQUESTS: usize = 16;
const ASKS: usize = 4;
/// Bytes of a request's body, and of its answer.
const BODY: usize = 1_024;
/// Number of cases that send requests concurrently.
const SENDERS: usize = 32;
/// Messages per call, which is the maximum allowed.
const BATCH: usize = 64;
/// Number of cases polled concurrently, so that sequential polling does not delay seeing the last answers.
const POLLERS: usize = 8;
/// Interval between polls of a case.
const POLL_EVERY: Duration = Duration::from_millis(100);
/// A timeout far beyond the expected duration.
const WITHIN: Duration = Duration::from_secs(600);

fn module() -> String {
    let connectors: Vec<String> = (0..CONNECTORS).map(|n| format!("\"c-{n}\"")).collect();
    let mut text = format!(
        "format = 1\n[channel]\ncode = \"{CHANNEL}\"\ntitle = {{ ru = \"Замер\", en = \"Measured\" }}\nconnectors = [{}]\n\
         parallel = 1024\ndepth = 100000\n[[process]]\nservice = \"{}\"\n",
        connectors.join(", "),
        people::SERVICE
    );
    let requests = vec![format!("{{ channel = \"{CHANNEL}\", kind = \"k\" }}"); REQUESTS].join(", ");
    for n in 0..ASKS {
        // A string takes whatever is written to it.
        let _ = write!(
            text,
            "[[process.ask]]\ncode = \"ask-{n}\"\ntitle = {{ ru = \"Р\", en = \"R\" }}\nrequests = [{requests}]\n\
             blocking = false\n"
        );
    }
    text
}

pub async fn measure(messages: usize) -> Value {
    let cluster = Cluster::start(3).await;
    queue::wait_level(&cluster).await;
    let admin = cluster.admin();
    let install =
        proto::InstallModuleRequest { path: "measured.toml".into(), text: module(), ..Default::default() };
    admin.call(install).await.expect("the module is installed");
    let workers: Vec<Desk> = (0..CONNECTORS)
        .map(|n| {
            let uri = format!("okno://{}/connector/c-{n}", cluster.file.cluster);
            let leaf = Leaf::client(&uri, pki::fresh_serial());
            let pair = cluster.authority("clients").issue(cluster.scratch(), &format!("c-{n}"), &leaf);
            cluster.desk_with(&pair)
        })
        .collect();
    let count = u32::try_from(messages.div_ceil(REQUESTS * ASKS)).expect("a small number");
    let backlog = backlog(&cluster, &workers, &accepted(&cluster, 0..count).await).await;
    let flow = flow(&cluster, &workers, &accepted(&cluster, count..2 * count).await).await;
    json!({
        "measurement": "channel",
        "messages": count as usize * REQUESTS * ASKS,
        "connectors": CONNECTORS,
        "body_bytes": BODY,
        "backlog": backlog,
        "flow": flow,
    })
}

/// Opens and accepts cases, so that they can send requests.
async fn accepted(cluster: &Cluster, visitors: std::ops::Range<u32>) -> Vec<String> {
    let officer = cluster.officer();
    let opened = futures::stream::iter(visitors).map(async |visitor| {
        let case = officer.open(visitor).await.expect("a case");
        for (number, kind) in (1..).zip(["application", "passport", "title"]) {
            let mut document = desk::document(&case, &format!("д-{number}"));
            document.kind = kind.into();
            officer.call(document).await.expect("a document");
        }
        officer.step(&case, Step::Accept(proto::AcceptStep {})).await.expect("accepted");
        case
    });
    opened.buffer_unordered(SENDERS).collect().await
}

async fn backlog(cluster: &Cluster, workers: &[Desk], cases: &[String]) -> Value {
    let admin = cluster.admin();
    let pause = proto::PauseChannelRequest { channel: CHANNEL.into(), ..Default::default() };
    admin.call(pause).await.expect("paused");
    let before = wait_stats(cluster, |f| f.live == 0).await;
    let expected = cases.len() * REQUESTS * ASKS;
    let begun = Instant::now();
    ask_all(cluster, cases).await;
    wait_stats(cluster, |f| usize::try_from(f.live).is_ok_and(|live| live == expected)).await;
    let asked = begun.elapsed();

    let begun = Instant::now();
    let resume = proto::ResumeChannelRequest { channel: CHANNEL.into(), ..Default::default() };
    admin.call(resume).await.expect("resumed");
    let (worked, answered) = run_connectors(cluster, workers, cases, async || {}).await;
    let mut result = outcome(cluster, &before, &worked, expected).await;
    result["asked_per_second"] = rate(expected, asked);
    result["completed_per_second"] = rate(expected, worked.last.expect("something was done") - begun);
    result["answered_per_second"] = rate(expected, answered - begun);
    result
}

async fn flow(cluster: &Cluster, workers: &[Desk], cases: &[String]) -> Value {
    let before = wait_stats(cluster, |f| f.live == 0).await;
    let begun = Cell::new(Instant::now());
    let ask = async || {
        begun.set(Instant::now());
        ask_all(cluster, cases).await;
    };
    let (worked, answered) = run_connectors(cluster, workers, cases, ask).await;
    let expected = cases.len() * REQUESTS * ASKS;
    let mut result = outcome(cluster, &before, &worked, expected).await;
    result["answered_per_second"] = rate(expected, answered - begun.get());
    result
}

/// Runs the connectors alongside `beside` until every request is answered. Returns their work and the time
/// when the last answer was seen.
async fn run_connectors(
    cluster: &Cluster,
    workers: &[Desk],
    cases: &[String],
    beside: impl AsyncFnOnce(),
) -> (WorkDone, Instant) {
    let (officer, over) = (cluster.officer(), Cell::new(false));
    let working = futures::future::join_all(workers.iter().map(|desk| work(desk, &over)));
    let watching = async {
        let polls = futures::stream::iter(cases)
            .for_each_concurrent(POLLERS, async |case| drop(all_answered(&officer, case).await));
        tokio::join!(beside(), polls);
        over.set(true);
        Instant::now()
    };
    let (worked, answered) = tokio::join!(working, watching);
    for case in cases {
        check_answers(&officer, case).await;
    }
    let mut all = WorkDone::default();
    for one in worked {
        all.calls += one.calls;
        all.last = all.last.max(one.last);
        for id in one.completed {
            assert!(all.completed.insert(id.clone()), "two verdicts on {id} counted");
        }
    }
    (all, answered)
}

/// Verifies the counts of a run and returns the channel's statistics for it.
async fn outcome(
    cluster: &Cluster,
    before: &proto::ChannelFigures,
    worked: &WorkDone,
    expected: usize,
) -> Value {
    assert_eq!(worked.completed.len(), expected, "verdicts that counted");
    let after = wait_stats(cluster, |f| f.live == 0).await;
    assert_eq!(
        (after.ended_total - before.ended_total, after.dead),
        (expected as u64, 0),
        "ends, dead letters"
    );
    json!({
        "calls": worked.calls,
        "handed_out": after.handed_total - before.handed_total,
        "failed": after.failed_total - before.failed_total,
        "not_acknowledged": after.unheard_total - before.unheard_total,
        "answered_once": expected,
    })
}

fn rate(messages: usize, time: Duration) -> Value {
    json!((messages as f64 / time.as_secs_f64()).round())
}

async fn ask_all(cluster: &Cluster, cases: &[String]) {
    let officer = cluster.officer();
    futures::stream::iter(cases)
        .for_each_concurrent(SENDERS, async |case| {
            for n in 0..ASKS {
                let body = || proto::AskBody {
                    subject: "с".into(),
                    key: String::new(),
                    body: vec![b'q'; BODY].into(),
                };
                let request = proto::AskChannelsRequest {
                    case_id: case.clone(),
                    code: format!("ask-{n}"),
                    bodies: (0..REQUESTS).map(|_| body()).collect(),
                    ..Default::default()
                };
                officer.call(request).await.expect("asked");
            }
        })
        .await;
}

/// The answer to a message, which no other message has.
fn answer_to(message_id: &str) -> Vec<u8> {
    let mut body = message_id.as_bytes().to_vec();
    body.resize(BODY, b'.');
    body
}

/// Waits until all requests of a case are answered.
async fn all_answered(officer: &Desk, case: &str) -> Vec<proto::CaseExchange> {
    let until = Instant::now() + WITHIN;
    loop {
        let request = proto::ListExchangesRequest { case_id: case.into(), read: None };
        let exchanges = officer.call(request).await.expect("its exchanges").exchanges;
        let answered = exchanges.iter().filter(|exchange| exchange.state == "answered").count();
        if answered == REQUESTS * ASKS {
            return exchanges;
        }
        assert!(Instant::now() < until, "{case}: {answered} answers within {WITHIN:?}");
        tokio::time::sleep(POLL_EVERY).await;
    }
}

/// Every request of a case is there once, and its first and its last have their own answers.
async fn check_answers(officer: &Desk, case: &str) {
    let exchanges = all_answered(officer, case).await;
    let ids: BTreeSet<&str> = exchanges.iter().map(|exchange| exchange.message_id.as_str()).collect();
    assert_eq!((ids.len(), exchanges.len()), (REQUESTS * ASKS, REQUESTS * ASKS), "{case}: each once");
    for exchange in exchanges.iter().take(1).chain(exchanges.last()) {
        let request = proto::GetMessageBodyRequest {
            case_id: case.into(),
            body: exchange.received.clone(),
            read: None,
        };
        let read = officer.call(request).await.expect("the answer is kept");
        assert_eq!(read.body, answer_to(&exchange.message_id), "{}: its own answer", exchange.message_id);
    }
}

/// The work done by one connector, or by all of them.
#[derive(Default)]
struct WorkDone {
    calls: u64,
    /// When the last verdict counted.
    last: Option<Instant>,
    /// Messages whose verdict counted.
    completed: BTreeSet<String>,
}

/// Pulls and completes messages until `over` is set.
async fn work(desk: &Desk, over: &Cell<bool>) -> WorkDone {
    let mut worked = WorkDone::default();
    let mut held = Vec::new();
    while !over.get() || !held.is_empty() {
        worked.calls += 1;
        if held.is_empty() {
            let pull = proto::PullMessagesRequest {
                channel: CHANNEL.into(),
                instance: "m".into(),
                messages: BATCH as u32,
                wait_ms: 500,
                ..Default::default()
            };
            held = desk.call(pull).await.expect("a pull").deliveries;
            continue;
        }
        let sent: Vec<proto::Delivery> = held.drain(..held.len().min(BATCH)).collect();
        let verdicts = sent.iter().map(|delivery| proto::Verdict {
            message_id: delivery.message_id.clone(),
            token: delivery.token.clone(),
            said: Some(proto::verdict::Said::Complete(proto::CompleteMessage {
                summary: String::new(),
                body: Some(answer_to(&delivery.message_id).into()),
            })),
        });
        let settle = proto::SettleMessagesRequest {
            channel: CHANNEL.into(),
            instance: "m".into(),
            verdicts: verdicts.collect(),
            take_messages: BATCH as u32,
            ..Default::default()
        };
        let settled = desk.call(settle).await.expect("settled");
        for result in &settled.results {
            match result.reason.as_str() {
                "" => {
                    worked.last = Some(Instant::now());
                    let id = result.message_id.clone();
                    assert!(worked.completed.insert(id), "two verdicts on {} counted", result.message_id);
                }
                // Retry this verdict in the next call.
                "CALL_FULL" => {
                    held.extend(sent.iter().filter(|one| one.message_id == result.message_id).cloned());
                }
                // The message was dispatched again, to another connector; the channel's statistics count
                // this.
                "DELIVERY_LOST" | "LEASE_FOREIGN" | "MESSAGE_UNKNOWN" => {}
                other => panic!("{}: {other}", result.message_id),
            }
        }
        held.extend(settled.deliveries);
    }
    worked
}

async fn wait_stats(
    cluster: &Cluster,
    holds: impl Fn(&proto::ChannelFigures) -> bool,
) -> proto::ChannelFigures {
    let admin = cluster.admin();
    eventually("the channel is so far", WITHIN, async || {
        let request = proto::ShowChannelRequest { channel: CHANNEL.into(), read: None };
        let view = admin.call(request).await.map_err(|error| error.to_string())?;
        let wait_stats = view.figures.ok_or("no figures")?;
        if holds(&wait_stats) { Ok(wait_stats) } else { Err(format!("{wait_stats:?}")) }
    })
    .await
}
