//! Handlers of `okno.v1.ProofService`, which proves a case's history to an outsider (R-I21, ADR 0026).

mod journal;
pub mod notary;

use self::{
    journal::Range,
    notary::{Notary, signed, signing_failure},
};
use crate::{
    access::outside::describe_for_anybody,
    call::NodeRead,
    failure::{Failure, Language, Result},
    features::history::{describe, is_internal},
    lookup::{case_ref, case_unknown},
    node_backend::NodeBackend,
    rpc::Routes,
};
use okno_domain::{entity::EntityRef, level};
use okno_proof::{Base64, Entry, EventText, History, Signed, Subject, Time};
use okno_proto::v1;
use okno_runtime::{checkpoints, query::Snapshot, work::entity_key};
use okno_storage::{error::StorageError, state::StateView};
use std::sync::Arc;

/// The maximum number of checkpoints in a list.
const CHECKPOINTS_PAGE: usize = 32;
/// The maximum number of rows on a page of a history.
const ROWS_PAGE: usize = 200;
/// The maximum number of checkpoints on a page of a history. Each costs a pass over all its rows.
const TREES_PAGE: usize = 4;
/// The size of stored events at which a page ends early, so that a stock gRPC client (4 MiB) can read every page.
const STORED_BYTES_PAGE: usize = 512 * 1024;

pub fn routes(routes: &mut Routes, notary: Arc<Notary>) {
    routes.online().with(notary).unary(get_case_proof);
    routes.online().unary(list_checkpoints);
}

async fn get_case_proof(
    call: NodeRead,
    notary: Arc<Notary>,
    message: v1::GetCaseProofRequest,
) -> Result<v1::GetCaseProofResponse> {
    let target = case_ref(&message.case_id)?;
    let key = entity_key(&target).map_err(|_| case_unknown())?;
    let page = call.page(0, (0, 0), target.id.as_bytes(), &message.page_token)?;
    let call = call.read_barrier(message.read.as_ref()).await?;
    let number = call.readable_case(&target.id)?.value.head().public_number();
    call.require_level(level::LIFE_CYCLE).await?;
    // The first page fixes the subject, so that later changes of the case do not alter it.
    let (subject, after): (Subject, u64) = match page.after {
        Some(position) => serde_json::from_slice(&position).map_err(|_| Failure::page_token_stale())?,
        None => {
            let newest =
                call.blocking_read(|| notary::view(&call.node).history_indexes(&key, u64::MAX, 1))?;
            let subject = Subject {
                cluster: call.node.cluster.status().cluster.to_string(),
                entity: key.to_string(),
                number: number.map(|number| number.to_string()).unwrap_or_default(),
                last: newest.first().copied().ok_or_else(case_unknown)?,
            };
            (subject, 0)
        }
    };
    notary.cover(&call.node, subject.last, call.context.deadline).await?;
    let meta = call.read_meta();
    let (entries, checkpoints) =
        call.blocking_read(|| read_page(&call.node, &target, (after, subject.last), call.context.language))?;
    let next_page_token = match entries.last().map(|entry| entry.row.index) {
        Some(reached) if reached < subject.last => {
            let position =
                serde_json::to_vec(&(&subject, reached)).expect("numbers and texts have a JSON form");
            call.next_page(target.id.as_bytes(), &position)
        }
        _ => String::new(),
    };
    let history = History::page(subject, entries, checkpoints, &notary.key()?, Time(call.platform.now_ms()));
    let history_json =
        history.and_then(|history| history.to_json()).map_err(|error| signing_failure(&error))?;
    Ok(v1::GetCaseProofResponse { meta, history_json, next_page_token })
}

/// Reads the entity's next rows in `(after, last]`, and the checkpoints that cover them.
fn read_page(
    backend: &NodeBackend,
    target: &EntityRef,
    (after, last): (u64, u64),
    language: Language,
) -> Result<(Vec<Entry>, Vec<Signed>), StorageError> {
    // This view is the later one, so it never holds events that the descriptions show as erased.
    let rows = Snapshot::of(notary::view(backend))?.history(target, after, ROWS_PAGE)?;
    let view = notary::view(backend);
    let (mut entries, mut signed_ranges, mut bytes) = (Vec::new(), Vec::new(), 0);
    let mut current: Option<Range> = None;
    for row in rows.iter().take_while(|row| row.index <= last) {
        if current.as_ref().is_none_or(|range| range.last() < row.index) {
            if signed_ranges.len() == TREES_PAGE {
                break;
            }
            let (range, checkpoint) = covering(&view, row.index)?;
            signed_ranges.push(checkpoint);
            current = Some(range);
        }
        let proved = current.as_ref().and_then(|range| range.prove(row.index));
        let (leaf, path) = proved.ok_or_else(|| unproved(row.index, "is outside its checkpoint"))?;
        // A proof is meant for outsiders, so a row with an internal text is proved by its hash alone.
        let stored = view
            .stored_events(row.index)?
            .filter(|_| !row.events.iter().any(is_internal))
            .map(|section| Base64(section.to_vec()));
        bytes += stored.as_ref().map_or(0, |section| section.0.len());
        let events = row.events.iter().map(|event| {
            let described = if is_internal(event) {
                describe_for_anybody(event, language)
            } else {
                describe(event, language)
            };
            EventText { kind: described.kind.to_owned(), text: described.text, details: described.details }
        });
        entries.push(Entry { row: leaf, events: events.collect(), stored, path });
        if bytes >= STORED_BYTES_PAGE {
            break;
        }
    }
    Ok((entries, signed_ranges))
}

/// Rebuilds the tree of the checkpoint that covers a row.
fn covering(view: &StateView, index: u64) -> Result<(Range, Signed), StorageError> {
    let found = checkpoints::first_that(view, |note| note.last >= index)?;
    let checkpoint = signed(found.ok_or_else(|| unproved(index, "has no checkpoint"))?.note);
    let content: okno_proof::Checkpoint = checkpoint
        .read()
        .map_err(|error| unproved(index, &format!("has an unreadable checkpoint: {error}")))?;
    let range = Range::read(view, content.first, content.last)?;
    if range.root() != content.root {
        let detail = format!("is among rows that differ from their checkpoint {}", content.number);
        return Err(unproved(index, &detail));
    }
    Ok((range, checkpoint))
}

fn unproved(index: u64, detail: &str) -> StorageError {
    StorageError::Corrupt { what: "checkpoint", detail: format!("row {index} {detail}") }
}

async fn list_checkpoints(
    call: NodeRead,
    message: v1::ListCheckpointsRequest,
) -> Result<v1::ListCheckpointsResponse> {
    let call = call.read_barrier(message.read.as_ref()).await?;
    let meta = call.read_meta();
    let found = call.blocking_read(|| {
        let view = notary::view(&call.node);
        match checkpoints::first_that(&view, |note| note.number > message.after)? {
            Some(first) => checkpoints::starting_at(&view, first.index, CHECKPOINTS_PAGE),
            None => Ok(Vec::new()),
        }
    })?;
    let checkpoints = found.into_iter().map(|checkpoints::Committed { note, .. }| v1::SignedCheckpoint {
        number: note.number,
        text: note.text,
        signature: note.signature.into(),
        certificates: note.certificates.into_iter().map(Into::into).collect(),
        gost: note.gost.unwrap_or_default().into(),
    });
    Ok(v1::ListCheckpointsResponse { meta, checkpoints: checkpoints.collect() })
}
