//! `oknoctl privacy request`: the register of people's requests.

use super::{erase, person_records, records, warn_without_operator};
use crate::cli::{Failure, Session, casework::complaints::due, documents::forms::OutputArgs, output};
use clap::Subcommand;
use okno_client::v1;

#[derive(Debug, Subcommand)]
pub enum RequestCommand {
    /// Register a request; a request to block, and a withdrawn consent, take effect at once
    Add {
        /// What the person asks for: access, correction, erasure, block or consent-withdrawal
        kind: String,
        /// The person, as for `privacy find`; the records that match by a number are included
        #[arg(long)]
        person: String,
        /// Also include this record, which matches only by name; may be repeated
        #[arg(long, value_name = "RECORD")]
        also: Vec<String>,
        /// Incoming number of the paper or letter
        #[arg(long)]
        reference: String,
        /// Date of arrival; defaults to today
        #[arg(long, default_value = "")]
        day: String,
    },
    /// List requests, newest first
    List {
        /// List only requests that are not answered yet
        #[arg(long)]
        open: bool,
    },
    /// Show a request and its records
    Show {
        /// Number of the request, such as 3/2026
        request: String,
    },
    /// Write what the request's records hold about the person, as HTML for printing
    Export {
        /// Number of the request
        request: String,
        /// Write JSON instead
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        to: OutputArgs,
    },
    /// Erase all records of a request for good
    Erase {
        /// Number of the request
        request: String,
        /// Erase even what is on legal hold or blocked
        #[arg(long)]
        despite_hold: bool,
    },
    /// Extend the term of a request for access by five working days
    Extend {
        /// Number of the request
        request: String,
        /// The reason, which the person must be told
        #[arg(long)]
        reason: String,
    },
    /// Record the answer, and end the blocking that the request began
    Close {
        /// Number of the request
        request: String,
        /// Outgoing number of the answer, and the reason of a refusal; do not name the person
        #[arg(long)]
        answer: String,
        /// The request was refused
        #[arg(long)]
        refused: bool,
    },
}

fn state(request: &v1::PrivacyRequest) -> String {
    if request.outcome.is_empty() { "open".to_owned() } else { request.outcome.clone() }
}

/// Warns about a request that could not take all of a person's records.
fn warn_if_full(request: &v1::PrivacyRequest) {
    if request.records as usize >= okno_domain::privacy::request::RECORDS_MAX {
        eprintln!(
            "oknoctl: warning: a request holds at most {} records, so THE PERSON MAY HAVE MORE. After an erasure, search again and register another request",
            request.records
        );
    }
}

fn is_named(one: &v1::PersonRecord, name: &str) -> bool {
    let name = name.trim();
    one.record
        .as_ref()
        .is_some_and(|record| record.record == name || (record.kind == "case" && record.number == name))
}

pub async fn run(session: &Session, command: RequestCommand) -> Result<(), Failure> {
    let (format, meta, read) = (session.format, session.meta(), session.read());
    match command {
        RequestCommand::Add { kind, person, also, reference, day } => {
            let found = super::find(session, person).await?;
            if let Some(unknown) =
                also.iter().find(|name| !found.records.iter().any(|one| is_named(one, name)))
            {
                return Err(Failure::Usage(format!(
                    "--also {unknown}: `privacy find` does not list it for this person"
                )));
            }
            let (records, left_out): (Vec<_>, Vec<_>) = found
                .records
                .into_iter()
                .partition(|one| !one.doubtful || also.iter().any(|name| is_named(one, name)));
            let mut doubts = Vec::new();
            doubts.extend(
                found.partial.then(|| "The search is incomplete, so records may be missing.".to_owned()),
            );
            doubts.extend(records.is_empty().then(|| "The request will have no record.".to_owned()));
            if !left_out.is_empty() {
                let table = person_records(&left_out);
                doubts.push(format!(
                    "{table}\nThese match only by name and are left out; --also RECORD includes one."
                ));
            }
            if !doubts.is_empty() {
                session.confirm_strictly(&doubts.join("\n"))?;
                if found.partial {
                    eprintln!("oknoctl: warning: the search is incomplete, so the request may lack records");
                }
            }
            let request =
                v1::RegisterPrivacyRequestRequest { meta, kind, reference, received_on: day, records };
            output::print(format, &session.call(request).await?, |r| {
                let one = r.request.clone().unwrap_or_default();
                format!(
                    "request {} has {} records and is due {}",
                    one.number,
                    one.records,
                    due(one.deadline.as_ref())
                )
            });
        }
        RequestCommand::List { open } => {
            let request = v1::ListPrivacyRequestsRequest {
                read,
                open_only: open,
                page_size: 200,
                page_token: String::new(),
            };
            output::print(format, &session.list(request).await?, |r| {
                let row = |one: &v1::PrivacyRequest| {
                    let v1::PrivacyRequest { number, kind, reference, received_on, .. } = one.clone();
                    [number, kind, reference, received_on, due(one.deadline.as_ref()), state(one)]
                };
                output::table(
                    ["NUMBER", "KIND", "REFERENCE", "RECEIVED", "DUE", "STATE"],
                    r.requests.iter().map(row),
                )
            });
        }
        RequestCommand::Show { request } => {
            let found = session.call(v1::GetPrivacyRequestRequest { read, request }).await?;
            found.request.iter().for_each(warn_if_full);
            output::print(format, &found, |r| {
                let one = r.request.clone().unwrap_or_default();
                let facts = output::key_values([
                    ("number", one.number.clone()),
                    ("state", state(&one)),
                    ("kind", one.kind),
                    ("incoming number", one.reference),
                    ("received", one.received_on),
                    ("due", due(one.deadline.as_ref())),
                    ("extended because", one.extension_reason),
                    ("closed", one.closed_on),
                    ("answer", one.answer),
                ]);
                format!("{facts}\n\n{}", person_records(&r.records))
            });
        }
        RequestCommand::Export { request, json, to } => {
            let mut response = session.call(v1::GetPersonExportRequest { read, request }).await?;
            warn_without_operator(session).await?;
            if json {
                response.sheet.clear();
                to.write(session, response, |response| &mut response.json)?;
            } else {
                response.json.clear();
                to.write(session, response, |response| &mut response.sheet)?;
            }
        }
        RequestCommand::Erase { request, despite_hold } => erase_all(session, request, despite_hold).await?,
        RequestCommand::Extend { request, reason } => {
            let response = session.call(v1::ExtendPrivacyRequestRequest { meta, request, reason }).await?;
            output::print(format, &response, |_| "the term is extended by five working days".to_owned());
        }
        RequestCommand::Close { request, answer, refused } => {
            session
                .call(v1::GetPrivacyRequestRequest { read, request: request.clone() })
                .await?
                .request
                .iter()
                .for_each(warn_if_full);
            session.confirm("Close the request? It cannot be opened again.")?;
            let response =
                session.call(v1::ClosePrivacyRequestRequest { meta, request, refused, answer }).await?;
            output::print(format, &response, |_| "the request is closed".to_owned());
        }
    }
    Ok(())
}

async fn erase_all(session: &Session, request: String, despite_hold: bool) -> Result<(), Failure> {
    let show = v1::GetPrivacyRequestRequest { read: session.read(), request };
    let found = session.call(show.clone()).await?;
    let request = found.request.unwrap_or_default();
    if !request.outcome.is_empty() || matches!(request.kind.as_str(), "access" | "correction") {
        return Err(Failure::Declined(
            "nothing was erased: the request is closed, or asks for no erasure".to_owned(),
        ));
    }
    let names: Vec<_> =
        found.records.iter().filter_map(|one| Some(one.record.as_ref()?.record.clone())).collect();
    if names.is_empty() {
        return Err(Failure::Declined(
            "nothing was erased: the request names no record. If the person has only a booking or a parked reception, its office must delete it".to_owned(),
        ));
    }
    let mut all = Vec::<v1::PrivacyRecord>::new();
    for record in names.iter().cloned() {
        let v1::PreviewErasureResponse { records: mut more, copies, .. } =
            session.call(v1::PreviewErasureRequest { read: session.read(), record }).await?;
        copies.iter().filter(|copy| !copy.kept).for_each(|copy| eprintln!("Goes with it: {}", copy.text));
        more.retain(|one| all.iter().all(|known| known.record != one.record));
        all.append(&mut more);
    }
    let shared = found.records.iter().filter(|one| one.shared).filter_map(|one| one.record.as_ref());
    let warning: Vec<_> =
        shared.map(|one| format!("CASE {} ALSO BELONGS TO OTHER PEOPLE.\n", one.record)).collect();
    let confirm_open = erase::confirm(session, &all, despite_hold, &warning.concat())?;
    for record in names {
        // Erasing twice is harmless, so each record's call takes a request id of its own.
        let (meta, reason) = (session.preliminary().meta(), format!("Обращение № {}", request.number));
        let erased = session
            .call(v1::EraseRecordRequest { meta, record, reason, confirm_open, confirm_hold: despite_hold })
            .await?;
        erased.copies.iter().filter(|copy| copy.kept).for_each(|copy| eprintln!("Stays: {}", copy.text));
    }
    warn_if_full(&request);
    output::print(session.format, &session.call(show).await?, |r| {
        records(&r.records.iter().filter_map(|one| one.record.clone()).collect::<Vec<_>>())
    });
    Ok(())
}
