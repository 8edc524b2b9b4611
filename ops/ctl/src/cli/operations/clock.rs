//! `oknoctl clock`: confirms a step of the nodes' clocks.

use super::fan_out;
use crate::cli::{
    Failure, Session,
    output::{self, Format, table, timestamp},
};
use clap::Subcommand;
use okno_client::v1::AcceptClockRequest;
use serde_json::json;

#[derive(Debug, Subcommand)]
pub enum ClockCommand {
    /// Confirm that the nodes' clocks are right after a step: writes go on at once, and the step counts for erasures
    ///
    /// A node refuses if its clock differs from this host's, so check this host's clock first.
    Accept,
}

pub async fn run(session: &Session, ClockCommand::Accept: ClockCommand) -> Result<(), Failure> {
    let now = jiff::Timestamp::now();
    session.confirm(&format!(
        "It is {now:.0} by this host's clock. Whatever has expired by then is erased for good."
    ))?;
    let (mut rows, mut nodes, mut first_error) = (Vec::new(), Vec::new(), None);
    for reply in
        fan_out::call_all(session, AcceptClockRequest { now: Some(std::time::SystemTime::now().into()) })
            .await
    {
        match reply.answer {
            Ok(answer) => {
                let state = if answer.changed { "accepted" } else { "no step was in doubt" };
                rows.push([reply.endpoint.clone(), timestamp(answer.time.as_ref()), state.to_owned()]);
                nodes.push(json!({"endpoint": reply.endpoint, "clock": output::to_json(&answer)}));
            }
            Err(error) => {
                rows.push([reply.endpoint, String::new(), error.reason().to_owned()]);
                first_error = first_error.or(Some(error));
            }
        }
    }
    match session.format {
        Format::Json => output::line(&format!("{:#}", json!({"nodes": nodes}))),
        Format::Table => output::line(&table(["ENDPOINT", "CLOCK", "STATE"], rows)),
    }
    first_error.map_or(Ok(()), |error| Err(error.into()))
}
