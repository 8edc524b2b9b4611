//! A load of visitor receptions at offices, with a ledger of all tickets and receipts that visitors received.
//!
//! The ledger is unaware of links and office servers. It is compared with the cluster once everything is
//! synced. It must contain every case of the offices it has seen, because any other case there counts as a
//! duplicate.

use crate::harness::cluster::Cluster;
use crate::harness::desk::{self, Desk};
use crate::harness::office::{self, Receipt, Window};
use crate::harness::{PATIENCE, POLL, eventually, people};
use okno_checks::invariants::{CheckResult, Invariant};
use okno_client::{CallError, pager::Pager, v1 as proto};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// The maximum number of problems reported per invariant.
const REPORTED_MAX: usize = 4;

#[derive(Debug, Default)]
struct Issued {
    tickets: Vec<proto::Ticket>,
    receipts: Vec<Receipt>,
}

/// The tickets and receipts given to visitors. Clones share the same ledger.
#[derive(Debug, Clone, Default)]
pub struct Ledger {
    issued: Arc<Mutex<Issued>>,
    visitors: Arc<AtomicU32>,
}

impl Ledger {
    fn issued(&self) -> MutexGuard<'_, Issued> {
        self.issued.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns an unused visitor number.
    pub fn visitor(&self) -> u32 {
        self.visitors.fetch_add(1, Ordering::Relaxed) + 1
    }

    pub fn receipts(&self) -> usize {
        self.issued().receipts.len()
    }

    /// Records a receipt that was issued outside this ledger's methods.
    pub fn record(&self, receipt: &Receipt) {
        self.issued().receipts.push(receipt.clone());
    }

    /// Takes one visitor from the kiosk to the receipt.
    pub async fn receive(&self, window: &Window) -> Result<Receipt, CallError> {
        let ticket = window.kiosk.take_ticket(&window.office, people::SERVICE).await?;
        self.issued().tickets.push(ticket);
        let receipt = office::serve(&window.officer, &window.office, &window.number, self.visitor()).await?;
        self.record(&receipt);
        Ok(receipt)
    }

    /// Receives `each` visitors at every window, with all windows working concurrently.
    pub async fn receive_all(&self, windows: &[Window], each: usize) -> Vec<Receipt> {
        let serving = windows.iter().map(async |window| {
            let mut receipts = Vec::new();
            for _ in 0..each {
                receipts.push(self.receive(window).await.expect("a visitor is received"));
            }
            receipts
        });
        futures::future::join_all(serving).await.concat()
    }

    /// Submits an application for an office to the cluster through the portal.
    pub async fn apply_by_portal(&self, cluster: &Cluster, office: &str) -> Receipt {
        let receipt = office::apply_by_portal(cluster, office, self.visitor()).await;
        let receipt = receipt.expect("the portal's application is accepted");
        self.record(&receipt);
        receipt
    }

    /// Panics unless all checks of [`Ledger::check`] pass.
    pub async fn assert_on(&self, cluster: &Cluster) {
        let broken: Vec<CheckResult> =
            self.check(cluster).await.into_iter().filter(|one| !one.held).collect();
        assert!(broken.is_empty(), "{broken:#?}");
    }

    /// Checks every ticket and receipt against the cluster. The load must be stopped and every office server
    /// fully synced.
    pub async fn check(&self, cluster: &Cluster) -> Vec<CheckResult> {
        let (tickets, receipts) = {
            let issued = self.issued();
            (issued.tickets.clone(), issued.receipts.clone())
        };
        let auditor = cluster.desk("auditor", "revizor");
        let mut mismatched = Vec::new();
        for receipt in &receipts {
            match auditor.case(&receipt.case_id).await {
                Ok(case) => mismatched.extend(difference(receipt, &case)),
                Err(error) => mismatched.push(format!("case {} is not there: {error}", receipt.number)),
            }
        }
        let known: BTreeSet<&str> = receipts.iter().map(|receipt| receipt.case_id.as_str()).collect();
        let offices: BTreeSet<&str> = receipts.iter().map(|receipt| receipt.case.office.as_str()).collect();
        let (mut unexpected, mut lost) = (Vec::new(), Vec::new());
        for office in &offices {
            let others = cases(&auditor, office).await.into_iter().filter(|id| !known.contains(id.as_str()));
            unexpected.extend(others.map(|id| format!("nobody has a receipt for case {id} of {office}")));
            let held = auditor.tickets(office).await.expect("tickets are listed");
            lost.extend(lost_tickets(office, &tickets, &receipts, &held));
        }
        let mut twice = repeated(receipts.iter().map(|receipt| format!("case number {}", receipt.number)));
        twice.extend(repeated(tickets.iter().map(|ticket| format!("ticket {}", name(ticket)))));
        let called = receipts.iter().filter_map(|receipt| receipt.ticket.as_ref());
        let served_twice = repeated(called.map(|ticket| format!("the call of {}", name(ticket))));
        let (cases, given) = (receipts.len(), tickets.len());
        vec![
            verdict(Invariant::Acknowledged, &mismatched, format!("{cases} receipts are true")),
            verdict(
                Invariant::OnceARequest,
                &unexpected,
                format!("{} offices have no other case", offices.len()),
            ),
            verdict(Invariant::NumbersUnique, &twice, format!("{cases} case numbers and {given} tickets")),
            verdict(Invariant::TicketKept, &lost, "every visitor's ticket of the day is there".to_owned()),
            verdict(Invariant::TicketOnce, &served_twice, "no visitor was called twice".to_owned()),
        ]
    }
}

fn verdict(id: Invariant, problems: &[String], fine: String) -> CheckResult {
    let told = problems[..problems.len().min(REPORTED_MAX)].join("; ");
    let detail = if problems.is_empty() { fine } else { format!("{} in all: {told}", problems.len()) };
    CheckResult { id, held: problems.is_empty(), detail }
}

fn name(ticket: &proto::Ticket) -> String {
    format!("{} of {} in {}", ticket.number, ticket.day, ticket.office)
}

fn repeated(names: impl Iterator<Item = String>) -> Vec<String> {
    let mut times = BTreeMap::<String, u32>::new();
    for name in names {
        *times.entry(name).or_default() += 1;
    }
    times.into_iter().filter(|(_, n)| *n > 1).map(|(name, n)| format!("{name} was given {n} times")).collect()
}

/// Returns the times at which a case was accepted, in Unix milliseconds. There must be exactly one.
fn acceptances(case: &proto::Case) -> Vec<i64> {
    let times = case.steps.iter().filter(|step| step.step == "accept").filter_map(|step| step.time);
    times.map(|time| time.seconds * 1_000 + i64::from(time.nanos) / 1_000_000).collect()
}

/// Returns the first difference between a receipt and the stored case.
fn difference(receipt: &Receipt, case: &proto::Case) -> Option<String> {
    let printed = |case: &proto::Case| {
        let deadline = case.deadline.as_ref().map(|deadline| deadline.date.clone());
        (case.number.clone(), case.receipt_code.clone(), deadline, case.office.clone(), case.ticket.clone())
    };
    let (on_receipt, stored) = (printed(&receipt.case), printed(case));
    if on_receipt != stored || on_receipt.2.is_none() || case.applicants != receipt.case.applicants {
        return Some(format!(
            "the receipt says {on_receipt:?}, the cluster {stored:?}, or their applicants differ"
        ));
    }
    let documents: Vec<_> = case.documents.iter().map(|one| (one.number, one.reference.as_str())).collect();
    if !documents.iter().copied().eq((1..).zip(receipt.documents.iter().map(String::as_str))) {
        return Some(format!("case {} has {documents:?} for {:?}", receipt.number, receipt.documents));
    }
    // A call made while the link broke may be decided on both sides, so the times may differ by up to its
    // duration.
    match (&acceptances(&receipt.case)[..], &acceptances(case)[..]) {
        ([on_receipt], [stored])
            if u128::from(on_receipt.abs_diff(*stored)) <= receipt.accepted_in.as_millis() =>
        {
            None
        }
        (on_receipt, stored) => {
            Some(format!("case {} was accepted at {on_receipt:?}, not {stored:?}", receipt.number))
        }
    }
}

/// Returns problems with the tickets of the last day on which the office issued any. Earlier tickets have
/// left its queue.
fn lost_tickets(
    office: &str,
    given: &[proto::Ticket],
    receipts: &[Receipt],
    held: &[proto::Ticket],
) -> Vec<String> {
    let last_day = given.iter().filter(|ticket| ticket.office == office).map(|ticket| &ticket.day).max();
    let counts = |ticket: &proto::Ticket| ticket.office == office && Some(&ticket.day) == last_day;
    let find =
        |ticket: &proto::Ticket| held.iter().find(|one| desk::reference(one) == desk::reference(ticket));
    let missing = given.iter().filter(|ticket| counts(ticket) && find(ticket).is_none());
    let mut problems: Vec<String> = missing.map(|ticket| format!("{} is not there", name(ticket))).collect();
    for receipt in receipts {
        let Some(stored) = receipt.ticket.as_ref().filter(|ticket| counts(ticket)).and_then(find) else {
            continue;
        };
        if stored.finished_at.is_none() || stored.case_ids != [receipt.case_id.as_str()] {
            problems.push(format!(
                "{} is {:?} with cases {:?}",
                name(stored),
                stored.state(),
                stored.case_ids
            ));
        }
    }
    problems
}

/// Returns the ids of all cases of an office.
async fn cases(auditor: &Desk, office: &str) -> Vec<String> {
    let filter = proto::case_filter::OfficeFilter { office: office.to_owned(), state: 0 };
    let filter = Some(proto::CaseFilter { by: Some(proto::case_filter::By::Office(filter)) });
    let request = proto::ListCasesRequest { filter, page_size: 200, ..Default::default() };
    let cases = Pager::new(request).all(|request| auditor.call(request)).await.expect("cases are listed");
    cases.into_iter().map(|case| case.case_id).collect()
}

/// Windows that receive visitors one after another. A window stops at its first error.
pub struct Receptions {
    ledger: Ledger,
    /// The pause between two visitors at a window. `None` stops the windows.
    pause: watch::Sender<Option<Duration>>,
    windows: JoinSet<Result<Duration, String>>,
}

impl Receptions {
    pub fn start(ledger: &Ledger, windows: Vec<Window>, pause: Duration) -> Self {
        let (pause, told) = watch::channel(Some(pause));
        let windows = windows.into_iter().map(|window| work(ledger.clone(), window, told.clone())).collect();
        Self { ledger: ledger.clone(), pause, windows }
    }

    /// Sets the pause between visitors, starting with the next one.
    pub fn pace(&self, pause: Duration) {
        self.pause.send_replace(Some(pause));
    }

    /// Waits until the ledger has `receipts` more receipts.
    pub async fn more(&mut self, receipts: usize) {
        let target = self.ledger.receipts() + receipts;
        eventually(&format!("{receipts} more receipts"), PATIENCE, async || {
            if let Some(ended) = self.windows.try_join_next() {
                panic!("a window has stopped: {ended:?}");
            }
            let have = self.ledger.receipts();
            if have >= target { Ok(()) } else { Err(format!("{} missing", target - have)) }
        })
        .await;
    }

    /// Stops every window after its current visitor, and returns the longest duration of a reception.
    pub async fn finish(self) -> Duration {
        self.pause.send_replace(None);
        let ended = self.windows.join_all().await.into_iter();
        ended.map(|end| end.unwrap_or_else(|problem| panic!("{problem}"))).max().unwrap_or_default()
    }
}

async fn work(
    ledger: Ledger,
    window: Window,
    told: watch::Receiver<Option<Duration>>,
) -> Result<Duration, String> {
    let mut longest = Duration::ZERO;
    while told.borrow().is_some() {
        let began = Instant::now();
        if let Err(error) = ledger.receive(&window).await {
            return Err(format!(
                "window {} of {}: {}: {error}",
                window.number,
                window.office,
                error.reason()
            ));
        }
        longest = longest.max(began.elapsed());
        let ended = Instant::now();
        while told.borrow().is_some_and(|pause| ended.elapsed() < pause) {
            tokio::time::sleep(POLL).await;
        }
    }
    Ok(longest)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn receipt() -> Receipt {
        let document = |number, reference: &str| proto::Document {
            number,
            reference: reference.to_owned(),
            ..Default::default()
        };
        let step = proto::StepRecord {
            step: "accept".to_owned(),
            time: Some(std::time::SystemTime::now().into()),
            ..Default::default()
        };
        let case = proto::Case {
            number: "10000000017".to_owned(),
            deadline: Some(proto::Deadline { date: "2026-12-30".to_owned(), ..Default::default() }),
            documents: vec![document(1, "a"), document(2, "b")],
            steps: vec![step],
            ..Default::default()
        };
        let (number, documents) = (case.number.clone(), vec!["a".to_owned(), "b".to_owned()]);
        let accepted_in = Duration::from_millis(20);
        Receipt { ticket: None, case_id: "c".to_owned(), number, documents, case, accepted_in }
    }

    #[test]
    fn every_receipt_field_is_compared() {
        let receipt = receipt();
        assert_eq!(difference(&receipt, &receipt.case), None);
        let changes: [fn(&mut proto::Case); 7] = [
            |case| case.number.push('1'),
            |case| case.receipt_code.push('1'),
            |case| case.deadline = None,
            |case| case.documents.reverse(),
            |case| case.documents.push(case.documents[1].clone()),
            |case| case.steps.push(case.steps[0].clone()),
            |case| case.steps[0].time.as_mut().expect("made with one").seconds += 1,
        ];
        for (n, change) in changes.into_iter().enumerate() {
            let mut case = receipt.case.clone();
            change(&mut case);
            assert!(difference(&receipt, &case).is_some(), "change {n} goes unnoticed");
        }
        assert_eq!(repeated(["a", "b", "a"].map(str::to_owned).into_iter()), ["a was given 2 times"]);
    }
}
