//! A load of cases that send requests to a channel, with a ledger of what each sent and which response it
//! must get. At the end, every node's own store is checked against the ledger byte for byte.
//!
//! Each requester has one case in progress at a time, and each case sends one request.

use crate::bench::Bench;
use crate::harness::channel;
use crate::harness::cluster::{CATCH_UP_WITHIN, Cluster};
use crate::harness::desk::{self, Desk};
use crate::harness::{in_time, people};
use okno_checks::invariants::Invariant;
use okno_client::{CallError, v1 as proto};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// The first visitor number of this load, far from those of the other loads.
const VISITORS_FROM: u32 = 500_000;
/// The interval at which a requester polls for its response.
const POLL_EVERY: Duration = Duration::from_millis(100);
/// The time within which a response must arrive, whatever happens to the connectors.
const ANSWERED_WITHIN: Duration = Duration::from_secs(60);

/// The maximum number of problems reported per invariant.
const REPORTED_MAX: usize = 4;

/// A case's outbound request, with the expected response and its timing.
#[derive(Debug, Clone)]
struct SentRequest {
    sent: Vec<u8>,
    expects: Vec<u8>,
    request_info: Instant,
    answered: Option<Duration>,
}

#[derive(Debug, Default)]
struct Ledger {
    cases: BTreeMap<String, SentRequest>,
    faults: Vec<String>,
}

type Shared = Arc<Mutex<Ledger>>;

fn locked(ledger: &Shared) -> MutexGuard<'_, Ledger> {
    ledger.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A group of simulated officers who send requests to the channel.
pub struct Requesters {
    officer: Desk,
    ledger: Shared,
    visitors: Arc<AtomicU32>,
    stop: Arc<AtomicBool>,
    tasks: Vec<JoinHandle<()>>,
}

impl Requesters {
    /// Creates the group with no requesters running. The channel must be installed.
    pub fn new(cluster: &Cluster) -> Self {
        Self {
            officer: cluster.officer(),
            ledger: Shared::default(),
            visitors: Arc::new(AtomicU32::new(VISITORS_FROM)),
            stop: Arc::default(),
            tasks: Vec::new(),
        }
    }

    /// Starts `count` requesters. Each repeatedly sends a request and waits for the response.
    pub fn work(&mut self, count: usize) {
        for _ in 0..count {
            let (officer, ledger) = (self.officer.clone(), Arc::clone(&self.ledger));
            let (visitors, stop) = (Arc::clone(&self.visitors), Arc::clone(&self.stop));
            self.tasks.push(tokio::spawn(async move {
                while !stop.load(Ordering::Relaxed) {
                    if let Err(problem) = request_and_wait(&officer, &ledger, &visitors).await {
                        locked(&ledger).faults.push(problem);
                    }
                }
            }));
        }
    }

    /// Sends one request from a new case, and returns the case id and body. `expects` computes the required
    /// response from the body.
    pub async fn send_request(&self, expects: impl Fn(&[u8]) -> Vec<u8>) -> (String, Vec<u8>) {
        let request_info = send_request(&self.officer, &self.ledger, &self.visitors, expects).await;
        request_info.expect("a case asks the channel")
    }

    /// Returns the number of answered requests sent after `moment`, and their longest wait.
    pub fn answered_since(&self, moment: Instant) -> (usize, Duration) {
        let ledger = locked(&self.ledger);
        let waits = ledger
            .cases
            .values()
            .filter(|request_info| request_info.request_info > moment)
            .filter_map(|request_info| request_info.answered);
        waits.fold((0, Duration::ZERO), |(count, longest), wait| (count + 1, longest.max(wait)))
    }

    /// Waits until `answers` requests sent from now on are answered, and returns their longest wait.
    pub async fn progress(&self, answers: usize, within: Duration) -> Duration {
        let from = Instant::now();
        crate::harness::eventually(&format!("{answers} more answers"), within, async || {
            let (have, longest) = self.answered_since(from);
            if have >= answers { Ok(longest) } else { Err(format!("{have} came")) }
        })
        .await
    }

    /// Stops the load, waits for every response, and verifies all of them on every node.
    pub async fn close(mut self, cluster: &Cluster) -> Findings {
        self.stop.store(true, Ordering::Relaxed);
        for task in std::mem::take(&mut self.tasks) {
            task.await.expect("no asker panics");
        }
        let ledger = std::mem::take(&mut *locked(&self.ledger));
        let mut findings = Findings {
            requests: ledger.cases.len(),
            longest: ledger
                .cases
                .values()
                .filter_map(|request_info| request_info.answered)
                .max()
                .unwrap_or_default(),
            unanswered: ledger.faults,
            mismatched: Vec::new(),
        };
        let until = Instant::now() + ANSWERED_WITHIN;
        for case in ledger.cases.keys() {
            let left = until.saturating_duration_since(Instant::now());
            findings.unanswered.extend(answered(&self.officer, case, left).await.err());
        }
        for node in cluster.running() {
            let desk = cluster.desk_at(node, "operator", people::OFFICER);
            for (case, request_info) in &ledger.cases {
                if let Err(problem) = verify_case(&desk, case, request_info).await {
                    findings.mismatched.push(format!("node {node}: case {case}: {problem}"));
                }
            }
        }
        findings.count(cluster).await;
        findings
    }
}

impl Drop for Requesters {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}

/// The results of the final check.
pub struct Findings {
    pub requests: usize,
    /// The longest time from a request to its response.
    pub longest: Duration,
    pub unanswered: Vec<String>,
    /// Descriptions of responses that went to the wrong case, have the wrong content, or are duplicated.
    pub mismatched: Vec<String>,
}

impl Findings {
    /// Records on the bench whether every request was answered once, to its own case, byte for byte.
    pub fn record(&self, bench: &mut Bench) {
        let summarise =
            |problems: &[String]| problems.iter().take(REPORTED_MAX).cloned().collect::<Vec<_>>().join("; ");
        let fine = format!("{} requests, {} ms at most", self.requests, self.longest.as_millis());
        let detail = if self.unanswered.is_empty() { fine } else { summarise(&self.unanswered) };
        let request_info = self.requests > 0;
        bench.check(Invariant::AnsweredOnce, request_info && self.unanswered.is_empty(), detail);
        let fine = format!("{} answers, each its own case's, on every node", self.requests);
        let detail = if self.mismatched.is_empty() { fine } else { summarise(&self.mismatched) };
        bench.check(Invariant::BodiesKept, self.mismatched.is_empty(), detail);
        bench.measure("channel_requests", self.requests as f64);
        bench.measure("channel_answer_max_ms", self.longest.as_secs_f64() * 1e3);
    }

    /// Checks the channel's own statistics: every request must have ended once, with no message left.
    async fn count(&mut self, cluster: &Cluster) {
        let stats = match channel::stats(&cluster.admin()).await {
            Ok(stats) => stats,
            Err(error) => {
                self.unanswered.push(format!("the channel does not tell its figures: {error}"));
                return;
            }
        };
        if (stats.live, stats.dead) != (0, 0) {
            self.unanswered.push(format!("{} messages are left, {} dead", stats.live, stats.dead));
        }
        if stats.ended_total != self.requests as u64 {
            self.mismatched.push(format!("{} requests, {} of them ended", self.requests, stats.ended_total));
        }
    }
}

async fn send_request(
    officer: &Desk,
    ledger: &Shared,
    visitors: &AtomicU32,
    expects: impl Fn(&[u8]) -> Vec<u8>,
) -> Result<(String, Vec<u8>), String> {
    let visitor = visitors.fetch_add(1, Ordering::Relaxed);
    let problem = |error: CallError| format!("visitor {visitor}: {error}");
    let case = channel::accepted_case(officer, visitor).await.map_err(problem)?;
    let sent = channel::body_of(&case);
    let expects = expects(&sent);
    // Record the request before the call, so that it is checked even if the call's response is lost.
    let request_info =
        SentRequest { sent: sent.clone(), expects, request_info: Instant::now(), answered: None };
    locked(ledger).cases.insert(case.clone(), request_info);
    officer.call(channel::outbound_request(&case, "extract", &sent)).await.map_err(problem)?;
    Ok((case, sent))
}

async fn request_and_wait(officer: &Desk, ledger: &Shared, visitors: &AtomicU32) -> Result<(), String> {
    let (case, _) = send_request(officer, ledger, visitors, channel::answer_to).await?;
    answered(officer, &case, ANSWERED_WITHIN).await?;
    if let Some(request_info) = locked(ledger).cases.get_mut(&case) {
        request_info.answered = Some(request_info.request_info.elapsed());
    }
    Ok(())
}

/// Waits until a case's request is answered.
async fn answered(officer: &Desk, case: &str, within: Duration) -> Result<(), String> {
    let until = Instant::now() + within;
    loop {
        let found =
            channel::exchanges(officer, case).await.map_err(|error| format!("case {case}: {error}"))?;
        let states: Vec<&str> = found.exchanges.iter().map(|exchange| exchange.state.as_str()).collect();
        match states[..] {
            ["answered"] => return Ok(()),
            ["sent"] if Instant::now() < until => tokio::time::sleep(POLL_EVERY).await,
            _ => return Err(format!("case {case}: its requests are {states:?} after {within:?}")),
        }
    }
}

/// Verifies one case's request and response in a node's own store.
async fn verify_case(desk: &Desk, case: &str, request_info: &SentRequest) -> Result<(), String> {
    let found = in_time("the answer arrives at the node", CATCH_UP_WITHIN, async || {
        let request = proto::ListExchangesRequest { case_id: case.into(), read: desk::local() };
        let found = desk.call(request).await.map_err(|error| error.to_string())?;
        if found.exchanges.iter().all(|exchange| exchange.state == "answered") {
            Ok(found)
        } else {
            Err(format!("{:?}", found.exchanges))
        }
    })
    .await?;
    let [exchange] = &found.exchanges[..] else { return Err(format!("{:?}", found.exchanges)) };
    if exchange.message_id != format!("{case}.1") || !found.letters.is_empty() {
        return Err(format!("{} and {} letters", exchange.message_id, found.letters.len()));
    }
    for (which, reference, expected) in [
        ("sent", &exchange.sent, &request_info.sent),
        ("received", &exchange.received, &request_info.expects),
    ] {
        let request = proto::GetMessageBodyRequest {
            case_id: case.into(),
            body: reference.clone(),
            read: desk::local(),
        };
        let body = desk.call(request).await.map_err(|error| format!("what was {which}: {error}"))?.body;
        if body != expected[..] {
            return Err(format!("{} bytes {which} are not the {} expected", body.len(), expected.len()));
        }
    }
    let (_, case) = desk.case_local(case).await.map_err(|error| error.to_string())?;
    let answers = case.steps.iter().filter(|step| step.step == "interagency-answered").count();
    let requests: Vec<bool> =
        case.interagency_requests.iter().map(|request| request.answered_at.is_some()).collect();
    if answers != 1 || requests != [true] {
        return Err(format!("{answers} steps tell of an answer; requests answered: {requests:?}"));
    }
    Ok(())
}
