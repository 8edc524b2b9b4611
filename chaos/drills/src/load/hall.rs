//! A load on the quiet office's hall, with its own ledger. Visitors take tickets at a kiosk, and windows call
//! and serve them. At the end, everything acknowledged is verified in every node's own store and in the
//! office's journal.
//!
//! The number of tickets fits within one day's numbers and one API page. Each user makes one call at a time.

use crate::bench::Bench;
use crate::harness::cluster::Cluster;
use crate::harness::desk::{self, Desk};
use crate::harness::{people, queue};
use crate::load::journal::{self, Journal};
use okno_checks::invariants::Invariant;
use okno_client::{Call, CallError, pager::Pager, v1 as proto};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

pub const OFFICE: &str = people::QUIET_OFFICE;
const KIOSK: &str = "hall-tikhaya";
/// The windows that the load uses. They have no workstation, so workstation faults do not affect them.
const WINDOWS: [&str; 2] = ["1", "2"];
const TICKETS_MAX: usize = 450;
/// The interval between visitors. They arrive slightly faster than they are served, so somebody is always
/// waiting.
const VISITOR_EVERY: Duration = Duration::from_millis(250);
const VISIT: Duration = Duration::from_millis(500);
/// The timeout for serving the remaining visitors at the end.
const EMPTY_WITHIN: Duration = Duration::from_secs(60);
const PAGE: u32 = 500;
/// The maximum number of problems reported per invariant.
const REPORTED_MAX: usize = 4;

/// A ticket's day and number, which identify it within its office.
pub type TicketKey = (String, String);

pub fn name(ticket: &proto::Ticket) -> TicketKey {
    (ticket.day.clone(), ticket.number.clone())
}

/// A record of the acknowledged calls.
#[derive(Debug, Default)]
pub struct Ledger {
    /// The number of times that each ticket was issued.
    pub taken: BTreeMap<TicketKey, u32>,
    /// The number of times that each ticket was acknowledged as finished.
    pub finished: BTreeMap<TicketKey, u32>,
    /// Each call of a visitor: the ticket, the window and the start time.
    pub called: Vec<(TicketKey, String, Instant)>,
    /// The longest duration of any call, including retries.
    pub slowest: Duration,
    pub index_highest: u64,
    /// Unexpected errors.
    pub faults: Vec<String>,
}

type Shared = Arc<Mutex<Ledger>>;

fn locked(ledger: &Shared) -> MutexGuard<'_, Ledger> {
    ledger.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A client whose calls are recorded in the ledger.
#[derive(Clone)]
pub struct Clerk {
    desk: Desk,
    ledger: Shared,
}

impl Clerk {
    pub fn desk(&self) -> &Desk {
        &self.desk
    }

    async fn write<C: Call>(&self, request: C) -> Result<C::Response, CallError> {
        let begun = Instant::now();
        let answer = self.desk.client.call(request).await;
        let mut ledger = locked(&self.ledger);
        ledger.slowest = ledger.slowest.max(begun.elapsed());
        let response = answer?.response;
        ledger.index_highest = ledger.index_highest.max(C::hints(&response).applied_index);
        Ok(response)
    }

    pub async fn take(&self) -> Result<proto::Ticket, CallError> {
        let request = proto::TakeTicketRequest {
            office: OFFICE.into(),
            purpose: proto::VisitPurpose::Apply.into(),
            service: people::SERVICE.into(),
            ..proto::TakeTicketRequest::default()
        };
        let ticket = self.write(request).await?.ticket.expect("a ticket");
        *locked(&self.ledger).taken.entry(name(&ticket)).or_default() += 1;
        Ok(ticket)
    }

    pub async fn call_next(&self, window: &str) -> Result<proto::Ticket, CallError> {
        let request = proto::CallNextRequest {
            office: OFFICE.into(),
            window: window.into(),
            ..proto::CallNextRequest::default()
        };
        self.call_next_as(request).await
    }

    /// Calls the next visitor with an explicit request, which the caller can then repeat.
    pub async fn call_next_as(&self, request: proto::CallNextRequest) -> Result<proto::Ticket, CallError> {
        let (begun, window) = (Instant::now(), request.window.clone());
        let ticket = self.write(request).await?.ticket.expect("a ticket");
        locked(&self.ledger).called.push((name(&ticket), window, begun));
        Ok(ticket)
    }

    pub async fn begin(&self, ticket: &proto::Ticket, window: &str) -> Result<proto::Ticket, CallError> {
        let request = proto::BeginServiceRequest {
            office: OFFICE.into(),
            ticket: Some(desk::reference(ticket)),
            window: window.into(),
            ..proto::BeginServiceRequest::default()
        };
        Ok(self.write(request).await?.ticket.expect("a ticket"))
    }

    pub async fn finish(&self, ticket: &proto::Ticket, window: &str) -> Result<proto::Ticket, CallError> {
        let request = proto::FinishServiceRequest {
            office: OFFICE.into(),
            ticket: Some(desk::reference(ticket)),
            window: window.into(),
            ..proto::FinishServiceRequest::default()
        };
        let ticket = self.write(request).await?.ticket.expect("a ticket");
        *locked(&self.ledger).finished.entry(name(&ticket)).or_default() += 1;
        Ok(ticket)
    }

    pub async fn window(&self, window: &str) -> proto::Desk {
        queue::window(&self.desk, OFFICE, window).await
    }

    /// Calls, serves and finishes one visitor. Returns `None` if the queue is empty.
    async fn serve_next(&self, window: &str) -> Result<Option<proto::Ticket>, CallError> {
        let ticket = match self.call_next(window).await {
            Ok(ticket) => ticket,
            Err(error) if error.reason() == "QUEUE_EMPTY" => return Ok(None),
            Err(error) => return Err(error),
        };
        self.begin(&ticket, window).await?;
        Ok(Some(self.finish(&ticket, window).await?))
    }

    fn fault(&self, what: String) {
        locked(&self.ledger).faults.push(what);
    }
}

/// A running hall load.
pub struct Hall {
    pub clerk: Clerk,
    stop: Arc<AtomicBool>,
    tasks: Vec<JoinHandle<()>>,
}

impl Hall {
    /// Starts the kiosk and the windows. The cluster must be at its newest feature level.
    pub fn open(cluster: &Cluster) -> Self {
        let ledger = Shared::default();
        let clerk = Clerk { desk: cluster.officer(), ledger: Arc::clone(&ledger) };
        let kiosk = Clerk { desk: cluster.desk("kiosk", KIOSK), ledger };
        let stop = Arc::new(AtomicBool::new(false));
        let mut tasks = vec![tokio::spawn(visitors(kiosk, Arc::clone(&stop)))];
        for window in WINDOWS {
            tasks.push(tokio::spawn(works(clerk.clone(), window, Arc::clone(&stop))));
        }
        Self { clerk, stop, tasks }
    }

    /// Returns the number of visitors called by requests begun after `moment`.
    pub fn called_since(&self, moment: Instant) -> usize {
        locked(&self.clerk.ledger).called.iter().filter(|(_, _, begun)| *begun > moment).count()
    }

    pub fn slowest(&self) -> Duration {
        locked(&self.clerk.ledger).slowest
    }

    /// Waits until `calls` more visitors have been called.
    pub async fn progress(&self, calls: usize, within: Duration) {
        let from = Instant::now();
        crate::harness::eventually(&format!("{calls} more visitors are called"), within, async || {
            let have = self.called_since(from);
            if have >= calls { Ok(()) } else { Err(format!("{have} were")) }
        })
        .await;
    }

    /// Stops the arrivals, serves the remaining visitors, and verifies the ledger.
    pub async fn close(mut self, cluster: &Cluster) -> Findings {
        self.stop.store(true, Ordering::Relaxed);
        for task in std::mem::take(&mut self.tasks) {
            task.await.expect("nobody at work panics");
        }
        let until = Instant::now() + EMPTY_WITHIN;
        loop {
            match self.clerk.serve_next(WINDOWS[0]).await {
                Ok(Some(_)) if Instant::now() < until => {}
                Ok(Some(_)) => {
                    self.clerk.fault(format!("somebody still waited after {EMPTY_WITHIN:?}"));
                    break;
                }
                Ok(None) => break,
                Err(error) => {
                    self.clerk.fault(format!("serving whoever waits: {error}"));
                    break;
                }
            }
        }
        let ledger = std::mem::take(&mut *locked(&self.clerk.ledger));
        verify(cluster, ledger).await
    }
}

impl Drop for Hall {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}

async fn visitors(kiosk: Clerk, stop: Arc<AtomicBool>) {
    for _ in 0..TICKETS_MAX {
        if stop.load(Ordering::Relaxed) {
            return;
        }
        if let Err(error) = kiosk.take().await {
            kiosk.fault(format!("taking a ticket: {error}"));
        }
        tokio::time::sleep(VISITOR_EVERY).await;
    }
}

async fn works(clerk: Clerk, window: &'static str, stop: Arc<AtomicBool>) {
    while !stop.load(Ordering::Relaxed) {
        if let Err(error) = clerk.serve_next(window).await {
            clerk.fault(format!("window {window}: {error}"));
        }
        tokio::time::sleep(VISIT).await;
    }
}

/// The results of the final check.
pub struct Findings {
    pub journal: Journal,
    pub tickets: usize,
    pub slowest: Duration,
    /// Descriptions of acknowledged changes that are missing or altered.
    pub lost: Vec<String>,
    /// Descriptions of events that happened twice.
    pub twice: Vec<String>,
    /// Descriptions of ticket numbers that were issued twice.
    pub numbers: Vec<String>,
}

impl Findings {
    /// Records on the bench whether every ticket is stored once, was served once, and has a unique number.
    pub fn enter(&self, bench: &mut Bench) {
        let fine = format!("{} tickets on every node and in the journal", self.tickets);
        for (invariant, problems) in [
            (Invariant::TicketKept, &self.lost),
            (Invariant::TicketOnce, &self.twice),
            (Invariant::NumbersUnique, &self.numbers),
        ] {
            let reported: Vec<&str> = problems.iter().take(REPORTED_MAX).map(String::as_str).collect();
            let held = problems.is_empty() && self.tickets > 0;
            bench.check(
                invariant,
                held,
                if problems.is_empty() { fine.clone() } else { reported.join("; ") },
            );
        }
        bench.measure("hall_tickets", self.tickets as f64);
        bench.measure("hall_call_max_ms", self.slowest.as_secs_f64() * 1e3);
    }
}

async fn verify(cluster: &Cluster, ledger: Ledger) -> Findings {
    let mut lost = ledger.faults;
    let mut twice = Vec::new();
    let given_twice = ledger.taken.iter().filter(|(_, times)| **times > 1);
    let mut numbers: Vec<String> =
        given_twice.map(|(name, times)| format!("{name:?} was given {times} times")).collect();
    for (name, times) in ledger.finished.iter().filter(|(_, times)| **times > 1) {
        twice.push(format!("{name:?} was finished {times} times"));
    }
    for node in cluster.running() {
        if let Err(problem) = crate::watch::applied(cluster, node, ledger.index_highest).await {
            lost.push(problem);
            continue;
        }
        match local(&cluster.desk_at(node, "auditor", "revizor")).await {
            Ok(tickets) => {
                let mut seen = BTreeMap::new();
                for ticket in &tickets {
                    if seen.insert(name(ticket), ticket.state()).is_some() {
                        numbers.push(format!("node {node} lists {:?} twice", name(ticket)));
                    }
                }
                lost.extend(compare_tickets(node, &seen, &ledger.taken, &ledger.finished));
            }
            Err(error) => lost.push(format!("node {node} does not list its tickets: {error}")),
        }
    }
    let journal = match journal::read(&cluster.desk("auditor", "revizor"), OFFICE).await {
        Ok(journal) => journal,
        Err(error) => {
            lost.push(format!("the office's journal cannot be read: {error}"));
            Journal::default()
        }
    };
    let reported = journal.check();
    twice.extend(reported.twice);
    numbers.extend(reported.numbers);
    let registered: BTreeSet<&TicketKey> = journal.registered().collect();
    for name in ledger.taken.keys().filter(|name| !registered.contains(name)) {
        lost.push(format!("the journal knows nothing of {name:?}"));
    }
    for name in registered.iter().filter(|name| !ledger.taken.contains_key(**name)) {
        lost.push(format!("nobody was given {name:?}, and the journal has it"));
    }
    Findings { tickets: ledger.taken.len(), slowest: ledger.slowest, journal, lost, twice, numbers }
}

/// Compares one node's tickets with the ledger. Every ticket must be finished by now.
fn compare_tickets(
    node: u64,
    seen: &BTreeMap<TicketKey, proto::TicketState>,
    taken: &BTreeMap<TicketKey, u32>,
    finished: &BTreeMap<TicketKey, u32>,
) -> Vec<String> {
    let mut lost = Vec::new();
    for name in taken.keys() {
        match seen.get(name) {
            None => lost.push(format!("{name:?} is missing at node {node}")),
            Some(proto::TicketState::Finished) => {
                if !finished.contains_key(name) {
                    lost.push(format!("nobody finished {name:?}, and node {node} has it so"));
                }
            }
            Some(state) => lost.push(format!("{name:?} is {state:?} at node {node} after all were served")),
        }
    }
    for name in seen.keys().filter(|name| !taken.contains_key(*name)) {
        lost.push(format!("nobody was given {name:?}, and node {node} has it"));
    }
    lost
}

/// Lists all tickets of the office from the called node's own store.
async fn local(auditor: &Desk) -> Result<Vec<proto::Ticket>, CallError> {
    let request = proto::ListTicketsRequest {
        read: desk::local(),
        office: OFFICE.into(),
        page_size: PAGE,
        ..proto::ListTicketsRequest::default()
    };
    Pager::new(request).all(|request| auditor.call(request)).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::TicketState::{Finished, Waiting};

    fn names(numbers: &[&str]) -> BTreeMap<TicketKey, u32> {
        numbers.iter().map(|number| (("2026-11-22".to_owned(), (*number).to_owned()), 1)).collect()
    }

    fn seen(states: &[(&str, proto::TicketState)]) -> BTreeMap<TicketKey, proto::TicketState> {
        states
            .iter()
            .map(|(number, state)| (("2026-11-22".to_owned(), (*number).to_owned()), *state))
            .collect()
    }

    #[test]
    fn missing_unserved_and_unrequested_tickets_are_reported() {
        let taken = names(&["А001", "А002"]);
        let fine = seen(&[("А001", Finished), ("А002", Finished)]);
        assert_eq!(compare_tickets(1, &fine, &taken, &taken), Vec::<String>::new());
        let missing = compare_tickets(1, &seen(&[("А001", Finished)]), &taken, &taken);
        assert!(missing.len() == 1 && missing[0].contains("is missing"), "{missing:?}");
        let waits = compare_tickets(1, &seen(&[("А001", Finished), ("А002", Waiting)]), &taken, &taken);
        assert!(waits.len() == 1 && waits[0].contains("Waiting"), "{waits:?}");
        let unfinished = compare_tickets(1, &fine, &taken, &names(&["А001"]));
        assert!(unfinished.len() == 1 && unfinished[0].contains("nobody finished"), "{unfinished:?}");
        let unasked = compare_tickets(1, &fine, &names(&["А001"]), &taken);
        assert!(unasked.len() == 1 && unasked[0].contains("nobody was given"), "{unasked:?}");
    }
}
