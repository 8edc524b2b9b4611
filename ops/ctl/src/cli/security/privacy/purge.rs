//! `oknoctl privacy purge`: purges one node after another, so that only one disk is busy at a time.

use crate::cli::{
    Failure, Session,
    output::{self, Format},
};
use okno_client::{CallError, CallOptions, reason, v1};
use serde_json::json;

/// Purges the node behind an endpoint and returns its id. Each call waits on the node for some seconds.
async fn purge(session: &Session, endpoint: usize) -> Result<u64, CallError> {
    let mut ticket = 0;
    loop {
        let options = CallOptions { endpoint: Some(endpoint), ..CallOptions::default() };
        let response = session.client.call_with(v1::PurgeNodeRequest { ticket }, options).await?.response;
        if response.done {
            return Ok(response.node_id);
        }
        ticket = response.ticket;
    }
}

pub async fn run(session: &Session) -> Result<(), Failure> {
    let members = session.call(v1::ListMembersRequest::default()).await?.members;
    for away in members.iter().filter(|member| !member.connected && !member.self_) {
        let node = away.node_id;
        eprintln!(
            "oknoctl: warning: node {node} is not connected; each other node waits up to a minute for it, and may then fail"
        );
    }
    let endpoints: Vec<String> = session.client.endpoints().map(str::to_owned).collect();
    let wanted = session.endpoint().map_or(0..endpoints.len().max(1), |only| only..only + 1);
    let (mut purged, mut first_error) = (Vec::new(), None);
    for index in wanted {
        match purge(session, index).await {
            Ok(node) => {
                purged.push(node);
                if session.format == Format::Table {
                    output::line(&format!("node {node} is purged"));
                }
            }
            Err(error) => {
                eprintln!(
                    "{}: {}",
                    endpoints.get(index).map_or("", String::as_str),
                    output::error_text(&error)
                );
                first_error = first_error.or(Some(error));
            }
        }
    }
    let missed = members.iter().map(|member| member.node_id).filter(|node| !purged.contains(node));
    let missed: Vec<_> = missed.filter(|_| session.endpoint().is_none()).collect();
    if session.format == Format::Json {
        output::line(&format!("{:#}", json!({ "purged": purged, "not_purged": missed })));
    }
    match first_error {
        // An endpoint of a removed member does not matter.
        _ if missed.is_empty() && !purged.is_empty() => Ok(()),
        Some(error) if purged.is_empty() && error.reason() != reason::PURGE_UNFINISHED => Err(error.into()),
        _ if missed.is_empty() => Err(Failure::NotDone("the node is not purged".to_owned())),
        Some(_) => Err(Failure::NotDone(format!(
            "nodes {missed:?} are not purged: remove the cause above, and run the command again"
        ))),
        None => Err(Failure::NotDone(format!(
            "nodes {missed:?} are not purged: run the command again when they answer at one of the endpoints"
        ))),
    }
}
