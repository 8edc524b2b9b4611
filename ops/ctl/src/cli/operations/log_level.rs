//! `oknoctl log-level`: shows and changes the log filters of running nodes.

use super::fan_out;
use crate::cli::{
    Failure, Session,
    output::{self, Format, table, timestamp},
};
use clap::Subcommand;
use okno_client::v1::{GetLogFilterRequest, SetLogFilterRequest};
use serde_json::json;
use std::time::Duration;

#[derive(Debug, Subcommand)]
pub enum LogLevelCommand {
    /// Show the current log filter of every node
    Get,
    /// Set the log filter on every node, or only on the one given by --node
    Set {
        /// Directives such as info,okno_cluster=debug
        filter: String,
        /// Revert to the configured filter after this time, e.g. 10m
        #[arg(long = "for", value_name = "DURATION", value_parser = humantime::parse_duration)]
        lasts: Option<Duration>,
    },
    /// Restore the filter configured in the node's settings
    Reset,
}

pub async fn run(session: &Session, command: LogLevelCommand) -> Result<(), Failure> {
    let set = |filter: String, lasts: Option<Duration>| {
        let lasts = lasts.map(|lasts| lasts.try_into()).transpose();
        lasts
            .map(|lasts| SetLogFilterRequest { filter, lasts })
            .map_err(|_| Failure::Usage("--for: too long".into()))
    };
    let request = match command {
        LogLevelCommand::Get => None,
        LogLevelCommand::Set { filter, lasts } => Some(set(filter, lasts)?),
        LogLevelCommand::Reset => Some(set(String::new(), None)?),
    };
    let mut first_error = None;
    if let Some(request) = request {
        for reply in fan_out::call_all(session, request).await {
            if let Err(error) = reply.answer {
                eprintln!("{}: {}", reply.endpoint, output::error_text(&error));
                first_error = first_error.or(Some(error));
            }
        }
    }
    let mut rows = Vec::new();
    let mut nodes = Vec::new();
    for reply in fan_out::call_all(session, GetLogFilterRequest {}).await {
        match reply.answer {
            Ok(answer) => {
                rows.push([
                    reply.endpoint.clone(),
                    answer.served_by.to_string(),
                    answer.filter.clone(),
                    timestamp(answer.until.as_ref()),
                ]);
                nodes.push(json!({"endpoint": reply.endpoint, "log": output::to_json(&answer)}));
            }
            Err(error) => {
                rows.push([reply.endpoint, String::new(), error.reason().to_owned(), String::new()]);
                first_error = first_error.or(Some(error));
            }
        }
    }
    match session.format {
        Format::Json => output::line(&format!("{:#}", json!({"nodes": nodes}))),
        Format::Table => output::line(&table(["ENDPOINT", "NODE", "FILTER", "UNTIL"], rows)),
    }
    first_error.map_or(Ok(()), |error| Err(error.into()))
}
