//! Sends the rows of a plan to the cluster. A refused row does not stop the others.

use super::{Fate, Line, Plan, Report, Table};
use crate::{Catalogue, Message, Mode, publish::concerns_content};
use futures::{StreamExt as _, stream::FuturesUnordered};
use okno_client::{CallError, IMPORT_WORKSTATION, reason};
use okno_proto::v1::{
    self, ImportEffect, check_import_row_request::Row, take_back_import_request::Row as Taken,
};

/// The number of cases in flight. It fills the cluster's batches, and leaves officers most of the 64 places in which an
/// office's cases wait for a block of numbers.
const CASES_AT_ONCE: usize = 24;
/// The number of other rows in flight. They all go to the directory or to a few queues.
const OTHERS_AT_ONCE: usize = 4;

/// Imports a plan, or only checks it. Running it again continues an import that was interrupted. `progress` gets the
/// number of rows that are done, and their total.
pub async fn run(
    cluster: &impl Catalogue,
    plan: Plan,
    dry_run: bool,
    progress: impl Fn(usize, usize),
) -> Report {
    let mut report = Report { dry_run, ..plan.report };
    let at_once = if report.table == Table::Cases { CASES_AT_ONCE } else { OTHERS_AT_ONCE };
    let (mut rows, mut running, version, mode) =
        (plan.rows.into_iter(), FuturesUnordered::new(), plan.version, report.mode);
    loop {
        while running.len() < at_once && report.stopped.is_none() {
            let Some((at, row)) = rows.next() else { break };
            running.push(async move { (at, send_in(mode, cluster, row, version, dry_run).await) });
        }
        progress(report.lines.len() - rows.len() - running.len(), report.lines.len());
        let Some((at, answer)) = running.next().await else { return report };
        match answer {
            Ok(outcome) => record(&mut report.lines[at], outcome, report.table),
            Err(error) if concerns_content(&error) || error.problem().reason == reason::OWN_RIGHTS => {
                report.lines[at].reject(refusal(&error, report.table));
            }
            Err(error) => report.stopped = report.stopped.take().or(Some(error)),
        }
    }
}

async fn send_in(
    mode: Mode,
    cluster: &impl Catalogue,
    row: Row,
    version: u64,
    dry_run: bool,
) -> Result<v1::ImportOutcome, CallError> {
    let mut request =
        v1::TakeBackImportRequest { dry_run, replace: mode == Mode::Replace, ..Default::default() };
    match (mode, &row) {
        (Mode::Import, _) | (Mode::Replace, Row::Office(_) | Row::Person(_)) => {
            return send(cluster, row, version, dry_run).await;
        }
        (_, Row::Office(office)) => request.row = Some(Taken::Office(office.clone())),
        (_, Row::Person(person)) => request.row = Some(Taken::Person(person.clone())),
        (_, Row::OpenCase(case)) => request.row = Some(Taken::OpenCase(case.clone())),
        (_, Row::Booking(booking)) => request.row = Some(Taken::Booking(booking.clone())),
    }
    let taken = cluster.call(request).await?.outcome.unwrap_or_default();
    let effect = ImportEffect::Changed.into();
    match (mode, taken.effect()) {
        (Mode::Undo, _) => Ok(taken),
        (_, ImportEffect::TakenBack) if dry_run => Ok(v1::ImportOutcome { effect, ..taken }),
        (_, ImportEffect::TakenBack) => {
            Ok(v1::ImportOutcome { effect, ..send(cluster, row, version, dry_run).await? })
        }
        _ => send(cluster, row, version, dry_run).await,
    }
}

async fn send(
    cluster: &impl Catalogue,
    row: Row,
    seen_version: u64,
    dry_run: bool,
) -> Result<v1::ImportOutcome, CallError> {
    let outcome = match row {
        Row::OpenCase(row) if !dry_run => {
            cluster.call(v1::ImportCaseRequest { meta: None, row: Some(row) }).await?.outcome
        }
        Row::Booking(row) if !dry_run => {
            cluster.call(v1::ImportBookingRequest { meta: None, row: Some(row) }).await?.outcome
        }
        row => {
            let outcome =
                cluster.call(v1::CheckImportRowRequest { read: None, row: Some(row.clone()) }).await?.outcome;
            let writes =
                !dry_run && outcome.as_ref().is_some_and(|one| one.effect() != ImportEffect::Unchanged);
            // The row was merged with the entry as it was read, so a later change by somebody else must refuse it.
            let meta = Some(v1::RequestMeta {
                seen_version,
                workstation: IMPORT_WORKSTATION.to_owned(),
                ..Default::default()
            });
            match row {
                Row::Office(office) if writes => {
                    cluster.call(v1::PutOfficeRequest { meta, office: Some(office) }).await?;
                }
                Row::Person(person) if writes => {
                    cluster.call(v1::PutPersonRequest { meta, person: Some(person) }).await?;
                }
                _ => {}
            }
            outcome
        }
    };
    Ok(outcome.unwrap_or_default())
}

pub(super) fn record(line: &mut Line, outcome: v1::ImportOutcome, table: Table) {
    line.fate = match outcome.effect() {
        ImportEffect::Created => Fate::Created,
        ImportEffect::Changed => Fate::Changed,
        ImportEffect::Unchanged => Fate::Unchanged,
        ImportEffect::TakenBack => Fate::TakenBack,
        ImportEffect::Unspecified => Fate::Unconfirmed,
    };
    if line.fate == Fate::Unchanged {
        line.messages.clear();
    }
    line.number = outcome.number;
    line.messages.extend(outcome.remarks.iter().map(|remark| Message::plain(remark)));
    // A warning is a reason code, a field's path, a colon and what was expected.
    for warning in &outcome.warnings {
        let Some(path) = warning.split([' ', ':']).nth(1) else { continue };
        // A document's series and number get one remark, and an absent value is not an invalid one.
        let column =
            table.column(path.trim_end_matches(".series")).filter(|_| !warning.ends_with(": not empty"));
        line.messages.push(match column {
            Some(column) => Message::new(
                "не проходит проверку, переносится как есть",
                "the value is invalid, and is imported as it is",
            )
            .about(column),
            None => Message::new(
                "У заявителя не хватает документов или номеров: дополните их при выдаче",
                "The applicant lacks documents or identifiers: add them when the result is handed out",
            ),
        });
    }
    line.messages.dedup();
}

/// Returns the cluster's message, with the column that its details name.
fn refusal(error: &CallError, table: Table) -> Message {
    let problem = error.problem();
    let named = problem.details.iter().find_map(|(key, value)| match key.as_str() {
        "field" => Some((table.column(value)?, String::new())),
        _ => Some((table.column(key)?, format!(" ({value})"))),
    });
    let (column, expected) = named.unwrap_or_default();
    let unprefixed = problem.violations.iter().find_map(|(path, text)| {
        let appended = problem.message.ends_with(&format!("({path}: {text})")).then_some(text.as_str());
        problem.message.strip_prefix(&format!("{path}: ")).or(appended)
    });
    match unprefixed {
        Some(text) => Message::plain(text),
        None => Message::new(&problem.message, format!("{}{expected}", problem.message)),
    }
    .about(column)
}
