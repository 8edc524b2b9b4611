//! `oknoctl journal`: lists the cluster's own events from the replicated journal, both automatic ones and
//! those caused by operators.

use crate::cli::{
    Failure, Session,
    output::{self, table, timestamp},
};
use clap::Args;
use okno_client::v1::ListSystemEventsRequest;

/// The number of events per page, which is the server's maximum.
const PAGE_SIZE: u32 = 200;

#[derive(Debug, Args)]
pub struct JournalArgs {
    /// Number of most recent events to show
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    last: u32,
}

pub async fn run(session: &Session, args: JournalArgs) -> Result<(), Failure> {
    let request =
        ListSystemEventsRequest { read: session.read(), page_size: PAGE_SIZE, page_token: String::new() };
    let response = session.list_at_most(request, args.last).await?;
    output::print(session.format, &response, |r| {
        let rows = r.events.iter().map(|event| {
            let by =
                event.actor.as_ref().map(|actor| format!("{}/{}", actor.kind, actor.id)).unwrap_or_default();
            [
                event.index.to_string(),
                timestamp(event.time.as_ref()),
                by,
                event.kind.clone(),
                event.text.clone(),
            ]
        });
        if r.events.is_empty() {
            "nothing is in the journal of the cluster itself".to_owned()
        } else {
            table(["INDEX", "TIME", "BY", "EVENT", "WHAT"], rows)
        }
    });
    Ok(())
}
