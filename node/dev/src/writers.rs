//! The background load of the demo: officers at sixteen windows of another office, each serving its own
//! visitors. Their acknowledged writes are recorded in the ledger.

use crate::{client::DemoClient, fixtures, ledger::Ledger, residents::Resident};
use anyhow::{Context, Result};
use okno_client::{CallError, v1 as proto};
use proto::advance_case_request::Step;
use rand::{Rng, SeedableRng, rngs::StdRng};
use std::{cell::Cell, rc::Rc, time::Duration};

/// The range of think times between calls. It limits the load, since the nodes share this host.
const THINK_MS: std::ops::Range<u64> = 2..12;
/// The share of visitors who take a ticket. A ticket prefix has only 999 numbers a day, and these clients
/// serve hundreds of visitors in seconds.
const TICKETS_SHARE: f64 = 0.2;
/// The range of the number of documents in a case.
const DOCUMENTS: std::ops::Range<u32> = 3..9;

/// A background client that acts as one officer.
pub struct Writer {
    pub number: usize,
    pub officer: DemoClient,
    pub kiosk: Rc<DemoClient>,
    pub ledger: Ledger,
    pub service: Rc<proto::Service>,
    pub seed: u64,
    /// Set to stop the client. The call in flight finishes first.
    pub stop: Rc<Cell<bool>>,
    /// A prefix that distinguishes this run's document references from those of earlier runs in the same
    /// directory.
    pub run: Rc<str>,
}

impl Writer {
    /// Serves visitors until stopped, and returns their number. Every call must succeed: the client library
    /// retries "not applied" and unknown outcomes under the same request id, and no request breaks a business
    /// rule.
    pub async fn work(self) -> Result<usize> {
        let mut random = StdRng::seed_from_u64(self.seed.wrapping_add(self.number as u64));
        let office = fixtures::BUSY_OFFICE;
        let window = (self.number + 1).to_string();
        self.officer
            .clear_window(office, &window, &self.ledger)
            .await
            .with_context(|| format!("client {}: clearing its window", self.number + 1))?;
        let mut visitors = 0_u32;
        while !self.stop.get() {
            self.serve_one(&mut random, office, &window, visitors)
                .await
                .with_context(|| format!("client {}, visitor {}", self.number + 1, visitors + 1))?;
            visitors += 1;
        }
        Ok(visitors as usize)
    }

    async fn serve_one(
        &self,
        random: &mut StdRng,
        office: &str,
        window: &str,
        visitor: u32,
    ) -> Result<(), CallError> {
        let (client, ledger) = (&self.officer, &self.ledger);
        let ticket = self.ticket(random, office, window).await?;
        let applicant = Resident::new((self.number as u32 + 1) * 10_000 + visitor).in_call();
        let case =
            client.open_case(ledger, office, &self.service.code, applicant, ticket.as_ref(), "").await?;
        let documents = random.gen_range(DOCUMENTS);
        for document in 0..documents {
            if self.stop.get() {
                break;
            }
            let reference = format!("{}-{}-{visitor}-{document}", self.run, self.number);
            client.add_document(ledger, &case, "other", &reference).await?;
            self.think(random).await;
        }
        for next in [
            Step::Accept(proto::AcceptStep {}),
            Step::SendToAuthority(Default::default()),
            Step::ReceiveResult(proto::ReceiveResultStep {
                reference: "результат".into(),
                note: String::new(),
            }),
            Step::MakeReady(proto::MakeReadyStep { note: String::new() }),
        ] {
            if self.stop.get() {
                break;
            }
            client.advance(ledger, &case, next).await?;
            self.think(random).await;
        }
        if let Some(ticket) = &ticket {
            client.finish_service(ledger, ticket, window).await?;
        }
        Ok(())
    }

    /// Takes a ticket, calls the next visitor and begins serving them. Returns `None` if this visitor has no
    /// ticket, or if the day's numbers are used up.
    async fn ticket(
        &self,
        random: &mut StdRng,
        office: &str,
        window: &str,
    ) -> Result<Option<proto::Ticket>, CallError> {
        if !random.gen_bool(TICKETS_SHARE) {
            return Ok(None);
        }
        match self.kiosk.take_ticket(&self.ledger, office, &self.service.code).await {
            Ok(_) => {}
            Err(error) if ["TICKETS_EXHAUSTED", "DEVICE_TICKETS_LIMIT"].contains(&error.reason()) => {
                return Ok(None);
            }
            Err(error) => return Err(error),
        }
        self.think(random).await;
        // The next ticket may not be the one just taken, since another window may have been faster. Someone
        // is always waiting, because every client takes a ticket before it calls one.
        let ticket = self.officer.call_next(&self.ledger, office, window).await?;
        self.officer.begin_service(&self.ledger, &ticket, window).await?;
        Ok(Some(ticket))
    }

    async fn think(&self, random: &mut StdRng) {
        tokio::time::sleep(Duration::from_millis(random.gen_range(THINK_MS))).await;
    }
}
