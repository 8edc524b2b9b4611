//! `oknoctl connector restart`: restarts a connector that nodes supervise.

use crate::cli::{
    Failure, Session,
    operations::fan_out,
    output::{self, Format, table},
};
use clap::Subcommand;
use okno_client::reason;
use okno_client::v1::RestartConnectorRequest;
use serde_json::json;

#[derive(Debug, Subcommand)]
pub enum ConnectorCommand {
    /// Restart a connector on every node that runs it, or on the one given by --node, so that it reads its files anew
    Restart {
        /// The name in the node's settings, such as smev for the table connectors.smev
        name: String,
    },
}

pub async fn run(session: &Session, command: ConnectorCommand) -> Result<(), Failure> {
    let ConnectorCommand::Restart { name } = command;
    let (mut rows, mut nodes, mut errors) = (Vec::new(), Vec::new(), Vec::new());
    let replies = fan_out::call_all(session, RestartConnectorRequest { name }).await;
    let restarted = replies.iter().any(|reply| reply.answer.is_ok());
    for reply in replies {
        let (node, result) = match &reply.answer {
            Ok(answer) => (Some(answer.served_by), "restarting"),
            Err(error) => (None, error.reason()),
        };
        rows.push([
            reply.endpoint.clone(),
            node.map(|id| id.to_string()).unwrap_or_default(),
            result.to_owned(),
        ]);
        nodes.push(json!({"endpoint": reply.endpoint, "node_id": node, "result": result}));
        // A connector need not run on every node.
        errors.extend(
            reply.answer.err().filter(|error| !(restarted && error.reason() == reason::CONNECTOR_UNKNOWN)),
        );
    }
    match session.format {
        Format::Json => output::line(&format!("{:#}", json!({"nodes": nodes}))),
        Format::Table => output::line(&table(["ENDPOINT", "NODE", "RESULT"], rows)),
    }
    errors.into_iter().next().map_or(Ok(()), |error| Err(error.into()))
}
