//! The handlers that read and watch the history of cases.

use super::watch;
use crate::{
    access::outside::Outsider,
    call::{NodeCall, NodeRead},
    failure::{Failure, Language, Result},
    lookup::case_ref,
    rpc::Routes,
    wire::{self, actor},
};
use futures::Stream;
use okno_domain::registry::AnyEvent;
use okno_proto::v1;
use okno_runtime::{CaseFilter, HistoryEntry};
use std::pin::Pin;
use tonic::Status;

/// The default and maximum number of commits on a history page. Each commit has a few events.
const HISTORY_PAGE: (u32, u32) = (100, 500);

/// The size at which a page of history ends early, so that a stock gRPC client (4 MiB) can read every page.
const HISTORY_PAGE_BYTES: usize = 2 * 1024 * 1024;

async fn get_case_history(
    call: NodeRead,
    message: v1::GetCaseHistoryRequest,
) -> Result<v1::GetCaseHistoryResponse> {
    let target = case_ref(&message.case_id)?;
    let filter = target.id.as_bytes();
    let page = call.page(message.page_size, HISTORY_PAGE, filter, &message.page_token)?;
    let after = match page.after {
        None => 0,
        Some(position) => u64::from_be_bytes(position.try_into().map_err(|_| Failure::page_token_stale())?),
    };
    let call = call.read_barrier(message.read.as_ref()).await?;
    let meta = call.read_meta();
    call.readable_case(&target.id)?;
    // Reads one more than the page holds, to know whether there is another page.
    let found = call.blocking_read(|| call.query.history(&target, after, page.size + 1))?;
    let (mut events, mut bytes, mut shown) = (Vec::new(), 0, 0);
    while shown < found.len().min(page.size) && bytes < HISTORY_PAGE_BYTES {
        for event in journal_events(&found[shown], call.outsider(call.caller()), call.context.language) {
            bytes += prost::Message::encoded_len(&event);
            events.push(event);
        }
        shown += 1;
    }
    let next_page_token = match found[..shown].last() {
        Some(last) if shown < found.len() => call.next_page(filter, &last.index.to_be_bytes()),
        _ => String::new(),
    };
    Ok(v1::GetCaseHistoryResponse { meta, events, next_page_token })
}

async fn watch_cases(
    call: NodeCall,
    mut message: v1::WatchCasesRequest,
) -> Result<Pin<Box<dyn Stream<Item = Result<v1::WatchCasesResponse, Status>> + Send>>> {
    // A lagging node must not report a new case as unknown, or a newly assigned office as foreign. It
    // therefore first catches up with the resume token, or with all writes acknowledged before the call.
    let consistency = match message.resume_token.is_empty() {
        true => v1::Consistency::Linearizable,
        false => v1::Consistency::Local,
    };
    let options =
        v1::ReadOptions { consistency: consistency.into(), resume_token: message.resume_token.clone() };
    if message.case_id.is_empty() {
        call.read_barrier(Some(&options)).await?;
        if !message.office.is_empty() {
            message.office = call.resolve_office(&message.office);
            // An office that is not in the directory and has no cases would never produce an event.
            let of_office = CaseFilter::Office(message.office.clone());
            let found = call.blocking_read(|| call.query.list_cases(&of_office, None, 1))?;
            if found.cases.is_empty() {
                call.expect_office(&message.office).await?;
            }
        }
        // The stream checks the caller's scope when it starts and for each change.
        call.context.audit.access_granted();
        call.record_read(&format!("watch office={}", message.office))?;
    } else {
        let target = case_ref(&message.case_id)?;
        call.read_barrier(Some(&options)).await?;
        call.readable_case(&target.id)?;
        message.case_id = target.id;
    }
    watch::start(&call, &message)
}

/// Converts a commit's events into human-readable journal events.
fn journal_events(
    entry: &HistoryEntry,
    reader: Option<Outsider<'_>>,
    language: Language,
) -> impl Iterator<Item = v1::JournalEvent> {
    let is_shown = |(_, event): &(u32, &AnyEvent)| !matches!(event, AnyEvent::Case(own) if own.is_queueing());
    (0_u32..).zip(&entry.events).filter(is_shown).map(move |(number, event)| {
        let given = super::describe_for(reader.as_ref(), event, language);
        v1::JournalEvent {
            index: entry.index,
            number,
            time: wire::timestamp(entry.time_ms),
            actor: actor(&entry.origin.principal, &entry.origin.workstation, ""),
            kind: given.kind.to_owned(),
            text: given.text,
            details: given.details,
        }
    })
}

pub fn routes(routes: &mut Routes) {
    routes.online().unary(get_case_history).stream(watch_cases);
}
