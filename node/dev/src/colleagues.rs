//! The two colleagues who work beside the person who tries the demo. Without them, no window would be open, and the visitors
//! would soon have waited beyond the norm.
//!
//! A colleague calls only a visitor who has waited for long, so the user can always be first. Another visitor then takes a ticket.

use crate::{
    client::DemoClient,
    cluster::DevCluster,
    fixtures::{self, COLLEAGUES, STORY_OFFICE},
    ledger::Ledger,
};
use anyhow::Result;
use okno_client::v1 as proto;
use std::time::Duration;

const POLL: Duration = Duration::from_secs(20);
/// The wait after which a colleague calls a visitor, and the length of the visit. Together they are within the norm.
const PATIENCE_S: i64 = 7 * 60;
const VISIT_S: i64 = 5 * 60;

pub struct Colleagues {
    kiosk: DemoClient,
    /// Each colleague's client and window.
    clerks: Vec<(DemoClient, &'static str)>,
}

impl Colleagues {
    /// Opens the colleagues' windows.
    pub async fn arrive(cluster: &DevCluster) -> Result<Self> {
        let mut clerks = Vec::new();
        for colleague in COLLEAGUES {
            let clerk = cluster.client("operator", colleague.id)?;
            clerk.open_window(STORY_OFFICE, colleague.window).await?;
            clerks.push((clerk, colleague.window));
        }
        Ok(Self { kiosk: cluster.client("kiosk", fixtures::STORY_KIOSK)?, clerks })
    }

    /// Serves visitors. It never returns, because a refusal only means that the user has closed a window or stopped a node.
    pub async fn work(&self) {
        loop {
            tokio::time::sleep(POLL).await;
            for (clerk, window) in &self.clerks {
                if let Err(error) = self.take_turn(clerk, window).await {
                    tracing::debug!(%error, window, "a colleague cannot work");
                }
            }
        }
    }

    async fn take_turn(&self, clerk: &DemoClient, window: &str) -> Result<()> {
        // The final check is over, so nobody reads this ledger.
        let (ledger, now_s) = (&Ledger::default(), jiff::Timestamp::now().as_second());
        if let Some(ticket) = clerk.window(STORY_OFFICE, window).await?.and_then(|desk| desk.ticket) {
            match ticket.begun_at {
                None => clerk.begin_service(ledger, &ticket, window).await?,
                Some(at) if now_s - at.seconds >= VISIT_S => {
                    clerk.finish_service(ledger, &ticket, window).await?
                }
                Some(_) => {}
            }
            return Ok(());
        }
        let states = vec![proto::TicketState::Waiting.into()];
        let waiting = clerk
            .read(proto::ListTicketsRequest { office: STORY_OFFICE.into(), states, ..Default::default() })
            .await?;
        if waiting
            .tickets
            .iter()
            .filter_map(|ticket| ticket.waits_from)
            .any(|from| now_s - from.seconds >= PATIENCE_S)
        {
            let called = clerk.call_next(ledger, STORY_OFFICE, window).await?;
            self.kiosk.take_ticket(ledger, STORY_OFFICE, &called.service).await?;
        }
        Ok(())
    }
}
