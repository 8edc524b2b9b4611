//! A visitor's way from the kiosk to the receipt, at a machine or at the cluster.

use super::{Hall, WITHIN};
use crate::harness::cluster::Cluster;
use crate::harness::desk::{self, Desk};
use crate::harness::pki::{self, Leaf};
use crate::harness::{POLL, people};
use okno_client::{CallError, v1 as proto};
use proto::advance_case_request::Step;
use std::time::{Duration, Instant};

const DOCUMENTS: u32 = 3;

/// What a visitor leaves with.
#[derive(Debug, Clone)]
pub struct Receipt {
    pub ticket: Option<proto::Ticket>,
    pub case_id: String,
    pub number: String,
    /// References, in the order in which they were handed in.
    pub documents: Vec<String>,
    /// As it was read right after the acceptance.
    pub case: proto::Case,
    /// How long the call that accepted it took.
    pub accepted_in: Duration,
}

/// Takes a ticket, calls the next one to a window, accepts an application with three documents, and ends the service. The
/// receipt has the ticket that was called: with several windows at work that may be another than was taken.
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

/// As [`receive`], of somebody who has a ticket already.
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

/// The portal sends an application with three documents to the office of a [`Hall`], whose first officer accepts it from the
/// inbox. Both call the cluster itself.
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

/// The receipt of a case that has just been accepted, as it is shown.
pub async fn receipt(officer: &Desk, case_id: &str, accepted_in: Duration) -> Result<Receipt, CallError> {
    let until = Instant::now() + WITHIN;
    let mut case = officer.case(case_id).await?;
    // In the cluster the number comes by a message.
    while case.number.is_empty() {
        assert!(Instant::now() < until, "case {case_id} got no number within {WITHIN:?}");
        tokio::time::sleep(POLL).await;
        case = officer.case(case_id).await?;
    }
    let documents = case.documents.iter().map(|document| document.reference.clone()).collect();
    let (case_id, number) = (case_id.to_owned(), case.number.clone());
    Ok(Receipt { ticket: None, case_id, number, documents, case, accepted_in })
}
