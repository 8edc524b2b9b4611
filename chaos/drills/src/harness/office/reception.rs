//! Takes a visitor from the kiosk to the receipt, at an office server or at the cluster.

use super::Hall;
use crate::harness::cluster::Cluster;
use crate::harness::desk::{self, Desk};
use crate::harness::pki::{self, Leaf};
use crate::harness::{PATIENCE, POLL, people};
use okno_client::{CallError, v1 as proto};
use proto::advance_case_request::Step;
use std::time::{Duration, Instant};

const DOCUMENTS: u32 = 3;

/// The receipt that a visitor leaves with.
#[derive(Debug, Clone)]
pub struct Receipt {
    pub ticket: Option<proto::Ticket>,
    pub case_id: String,
    pub number: String,
    /// The document references, in the order in which they were submitted.
    pub documents: Vec<String>,
    /// The case as read right after its acceptance.
    pub case: proto::Case,
    /// The duration of the call that accepted the case.
    pub accepted_in: Duration,
}

/// Takes a ticket, calls the next visitor to a window, accepts an application with three documents, and
/// finishes the visit. The receipt has the called ticket, which may differ from the taken one if several
/// windows are working.
pub async fn receive(
    kiosk: &Desk,
    officer: &Desk,
    office: &str,
    window: &str,
    visitor: u32,
) -> Result<Receipt, CallError> {
    kiosk.take_ticket(office, people::SERVICE).await?;
    serve(officer, office, window, visitor).await
}

/// Like [`receive`], but for a visitor who already has a ticket.
pub async fn serve(officer: &Desk, office: &str, window: &str, visitor: u32) -> Result<Receipt, CallError> {
    let ticket = officer.call_next(office, window).await?;
    officer.begin(&ticket, window).await?;
    let receipt = accept(officer, officer, office, visitor, Some(ticket.clone())).await?;
    officer.finish(&ticket, window).await?;
    Ok(receipt)
}

/// Accepts an application with three documents, without a ticket.
pub async fn apply(officer: &Desk, office: &str, visitor: u32) -> Result<Receipt, CallError> {
    accept(officer, officer, office, visitor, None).await
}

/// Submits an application with three documents through the portal to the office of a [`Hall`], whose first
/// officer accepts it from the inbox. Both call the cluster directly.
pub async fn apply_by_portal(cluster: &Cluster, office: &str, visitor: u32) -> Result<Receipt, CallError> {
    let uri = format!("okno://{}/operator/{}", cluster.file.cluster, Hall::officer(office, 1));
    let leaf = Leaf::client(&uri, pki::fresh_serial());
    let pair = cluster.authority("clients").issue(cluster.scratch(), &format!("inbox-{visitor}"), &leaf);
    accept(&cluster.desk("portal", "region"), &cluster.desk_with(&pair), office, visitor, None).await
}

async fn accept(
    opener: &Desk,
    officer: &Desk,
    office: &str,
    visitor: u32,
    ticket: Option<proto::Ticket>,
) -> Result<Receipt, CallError> {
    let open = proto::OpenCaseRequest {
        ticket: ticket.as_ref().map(desk::reference),
        ..desk::open(office, visitor)
    };
    let case_id = opener.call(open).await?.case_id;
    let documents: Vec<String> = (1..=DOCUMENTS).map(|n| format!("бумага {visitor}/{n}")).collect();
    for reference in &documents {
        opener.add(&case_id, reference).await?;
    }
    let began = Instant::now();
    officer.step(&case_id, Step::Accept(proto::AcceptStep::default())).await?;
    Ok(Receipt { ticket, documents, ..receipt(officer, &case_id, began.elapsed()).await? })
}

/// Reads a newly accepted case and returns its receipt.
pub async fn receipt(officer: &Desk, case_id: &str, accepted_in: Duration) -> Result<Receipt, CallError> {
    let until = Instant::now() + PATIENCE;
    let mut case = officer.case(case_id).await?;
    // In the cluster, the case number arrives asynchronously in a message.
    while case.number.is_empty() {
        assert!(Instant::now() < until, "case {case_id} got no number within {PATIENCE:?}");
        tokio::time::sleep(POLL).await;
        case = officer.case(case_id).await?;
    }
    let documents = case.documents.iter().map(|document| document.reference.clone()).collect();
    let (case_id, number) = (case_id.to_owned(), case.number.clone());
    Ok(Receipt { ticket: None, case_id, number, documents, case, accepted_in })
}
