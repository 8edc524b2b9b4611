//! The `oknoctl case` subcommands for integration channels: they send a case's outbound requests and show the
//! messages it exchanged.

use super::bodies;
use crate::cli::{
    Failure, Session,
    casework::cases,
    output::{self, table, timestamp},
};
use bytes::Bytes;
use clap::Subcommand;
use okno_client::v1::{
    AskBody, AskChannelsRequest, BodyReference, GetMessageBodyRequest, GiveUpAskRequest,
    ListExchangesRequest, ListExchangesResponse,
};
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum ExchangeCommand {
    /// Send the outbound request that the process of the case's service defines under a code
    Ask {
        /// Case id, or the case number on the receipt
        case: String,
        code: String,
        /// Subject and body file of each message, in the defined order, e.g. "Сведения о браке=request.xml"
        #[arg(long = "body", value_name = "SUBJECT=FILE", required = true)]
        bodies: Vec<String>,
    },
    /// Stop waiting for an outbound request
    GiveUp {
        /// Case id, or the case number on the receipt
        case: String,
        /// Number of the outbound request, as listed by exchanges
        ask: u32,
    },
    /// List a case's outbound requests, their messages, and its inbound messages
    Exchanges {
        /// Case id, or the case number on the receipt
        case: String,
    },
    /// Show a message body exactly as it was sent or received; the read is logged
    Message {
        /// Case id, or the case number on the receipt
        case: String,
        /// Name of the body, as listed by exchanges
        body: String,
        /// Write the raw bytes to this new file
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
}

pub async fn run(session: &Session, command: ExchangeCommand) -> Result<(), Failure> {
    match command {
        ExchangeCommand::Ask { case, code, bodies } => {
            let bodies = bodies.iter().map(|text| body_of(text)).collect::<Result<_, _>>()?;
            let case_id = cases::resolve_case_id(session, case).await?;
            let response =
                session.call(AskChannelsRequest { meta: session.meta(), case_id, code, bodies }).await?;
            output::print(session.format, &response, |r| format!("ask {}; case is {}", r.asking, r.state));
        }
        ExchangeCommand::GiveUp { case, ask } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let response =
                session.call(GiveUpAskRequest { meta: session.meta(), case_id, asking: ask }).await?;
            output::print(session.format, &response, |r| format!("given up; case is {}", r.state));
        }
        ExchangeCommand::Exchanges { case } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let response = session.call(ListExchangesRequest { case_id, read: session.read() }).await?;
            output::print(session.format, &response, exchanges);
        }
        ExchangeCommand::Message { case, body, out } => {
            let case_id = cases::resolve_case_id(session, case).await?;
            let request = ListExchangesRequest { case_id: case_id.clone(), read: session.read() };
            let found = references(&session.call(request).await?).into_iter().find(|one| name(one) == body);
            let body = found.unwrap_or_else(|| unlisted(&body));
            let request = GetMessageBodyRequest { case_id, body: Some(body), read: session.read() };
            let response = session.call(request).await?;
            let sha256 = response.sha256.clone();
            bodies::show(session.format, response, |response| &mut response.body, &sha256, out)?;
        }
    }
    Ok(())
}

fn body_of(text: &str) -> Result<AskBody, Failure> {
    let (subject, path) = text
        .rsplit_once('=')
        .ok_or_else(|| Failure::Usage(format!("--body {text:?}: expected SUBJECT=FILE")))?;
    let body = std::fs::read(path).map_err(|error| Failure::Usage(format!("{path}: {error}")))?;
    Ok(AskBody { subject: subject.to_owned(), key: String::new(), body: Bytes::from(body) })
}

/// Returns the name of a body on the command line: `<holder>#<number>`.
fn name(body: &BodyReference) -> String {
    format!("{}#{}", body.holder, body.number)
}

/// Builds a reference for a name that the case does not list, so that the error comes from the cluster.
fn unlisted(name: &str) -> BodyReference {
    let (holder, number) = name.split_once('#').unwrap_or((name, ""));
    let number = number.parse().unwrap_or_default();
    BodyReference { holder: holder.to_owned(), number, ..BodyReference::default() }
}

fn references(response: &ListExchangesResponse) -> Vec<BodyReference> {
    let of_requests =
        response.exchanges.iter().flat_map(|one| one.sent.iter().chain(&one.received).chain(&one.others));
    of_requests.chain(response.letters.iter().flat_map(|letter| &letter.body)).cloned().collect()
}

fn exchanges(response: &ListExchangesResponse) -> String {
    let named = |body: &Option<BodyReference>| body.as_ref().map(name).unwrap_or_default();
    let asks = response.askings.iter().map(|ask| {
        let requests: Vec<String> = ask.requests.iter().map(u32::to_string).collect();
        [
            ask.number.to_string(),
            ask.code.clone(),
            ask.state.clone(),
            timestamp(ask.asked_at.as_ref()),
            requests.join(","),
        ]
    });
    let requests = response.exchanges.iter().map(|one| {
        [
            one.number.to_string(),
            one.channel.clone(),
            one.kind.clone(),
            one.state.clone(),
            timestamp(one.state_since.as_ref()),
            named(&one.sent),
            named(&one.received),
            format!("{}{}", one.reason, one.progress),
        ]
    });
    let letters = response.letters.iter().map(|letter| {
        [
            letter.number.to_string(),
            letter.channel.clone(),
            letter.kind.clone(),
            letter.subject.clone(),
            timestamp(letter.received_at.as_ref()),
            named(&letter.body),
        ]
    });
    [
        table(["ASK", "CODE", "STATE", "ASKED", "REQUESTS"], asks),
        table(["REQUEST", "CHANNEL", "KIND", "STATE", "SINCE", "SENT", "RECEIVED", "TOLD"], requests),
        table(["LETTER", "CHANNEL", "KIND", "SUBJECT", "RECEIVED", "BODY"], letters),
    ]
    .join("\n\n")
}
